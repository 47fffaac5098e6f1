/* SPDX-License-Identifier: MIT */
/*
 * ordeal-queue: delays, drops or paces the packets of a netfilter queue, for the agent
 * (faults/network/packet_queue.h).
 *
 *     check                whether it can work on this node
 *     check-xt             the same, for a kernel without nft_queue
 *     add-xt QUEUE TABLE   add the queue rule on such a kernel
 *     run QUEUE DELAY_MS JITTER_MS LOSS RATE LIMIT   until SIGTERM, with a board at descriptor 3
 */
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include "faults/network/nft.h"
#include "faults/network/packet_queue.h"
#include "faults/network/queue/resend.h"
#include "faults/network/queue/shaper.h"
#include "lib/base/units.h"

enum { BOARD_FD = 3, HIGHEST_NICE = -20 };

static enum status open_queue(const char *text, struct queue *queue, struct error *err)
{
    int64_t number = 0;

    TRY(units_integer(text, &number, err));
    if (number > UINT16_MAX)
        return error_set(err, STATUS_INVALID, "queue number %s is out of range", text);
    queue->number = (uint16_t) number;
    return queue_connect(queue, err);
}

static enum status check(struct queue *queue, char **, struct error *err)
{
    TRY(queue_connect(queue, err));
    TRY(queue_check(queue, err));
    return resend_check(err);
}

static enum status check_xt(struct queue *queue, char **arguments, struct error *err)
{
    TRY(check(queue, arguments, err));
    return queue_check_xt(queue, err);
}

static enum status add_xt(struct queue *queue, char **arguments, struct error *err)
{
    TRY(nft_check_name(arguments[1], err));
    TRY(open_queue(arguments[0], queue, err));
    return queue_add_xt(queue, arguments[1], err);
}

static enum status read_settings(char **arguments, struct shaper_settings *settings,
                                 struct error *err)
{
    bool valid = units_integer(arguments[0], &settings->delay_ms, err) == STATUS_OK &&
                 units_integer(arguments[1], &settings->jitter_ms, err) == STATUS_OK &&
                 units_percentage(arguments[2], &settings->loss_percent, err) == STATUS_OK &&
                 units_integer(arguments[3], &settings->rate, err) == STATUS_OK &&
                 units_integer(arguments[4], &settings->limit, err) == STATUS_OK;

    return valid ? STATUS_OK : STATUS_INVALID;
}

/* A busy or swapping node must not add to the delay. Each step is done where it is permitted. */
static void be_punctual(void)
{
    prctl(PR_SET_TIMERSLACK, 1UL);
    mlockall(MCL_CURRENT | MCL_ONFAULT);
    if (sched_setscheduler(0, SCHED_FIFO, &(struct sched_param){.sched_priority = 1}) != 0)
        setpriority(PRIO_PROCESS, 0, HIGHEST_NICE);
}

static int open_stop_signal(void)
{
    sigset_t signals;

    sigemptyset(&signals);
    sigaddset(&signals, SIGTERM);
    sigprocmask(SIG_BLOCK, &signals, NULL);
    return signalfd(-1, &signals, SFD_CLOEXEC);
}

static enum status shape(struct queue *queue, char **arguments, struct burden_board *board,
                         struct error *err)
{
    struct shaper_settings settings = {0};

    TRY(read_settings(arguments + 1, &settings, err));
    TRY(open_queue(arguments[0], queue, err));
    TRY(queue_bind(queue, settings.delay_ms > 0, err));
    int stop_fd = open_stop_signal();
    if (stop_fd < 0)
        return error_system(err, "could not create a signalfd");
    be_punctual();
    board->numbers[QUEUE_READY] = 1;
    shaper_run(queue, &settings, board, stop_fd);
    return STATUS_OK;
}

/* After an error it stays until the undo, because the board with the message ends with it. */
static enum status run(struct queue *queue, char **arguments, struct error *err)
{
    struct burden_board *board =
        mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED, BOARD_FD, 0);

    if (board == MAP_FAILED)
        return error_system(err, "could not map the shared counters");
    enum status status = shape(queue, arguments, board, err);
    if (status != STATUS_OK) {
        burden_put_text(&board->numbers[QUEUE_ERROR], err->message);
        pause();
    }
    return status;
}

static const struct command {
    const char *name;
    int arguments;
    enum status (*run)(struct queue *queue, char **arguments, struct error *err);
} commands[] = {
    {"check", 0, check}, {"check-xt", 0, check_xt}, {"add-xt", 2, add_xt}, {"run", 6, run}};

int main(int argc, char **argv)
{
    static struct queue queue;
    struct error err = {0};

    for (size_t i = 0; i < countof(commands); i++) {
        if (argc != commands[i].arguments + 2 || strcmp(argv[1], commands[i].name) != 0)
            continue;
        if (commands[i].run(&queue, argv + 2, &err) == STATUS_OK)
            return 0;
        fprintf(stderr, "%s\n", err.message);
        return 1;
    }
    fputs("ordeal-queue is a helper of ordeald and is not meant to be run by hand\n", stderr);
    return 2;
}

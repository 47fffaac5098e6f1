/* SPDX-License-Identifier: MIT */
#include "faults/network/packet_queue.h"

#include <inttypes.h>
#include <limits.h>
#include <signal.h>
#include <string.h>

#include "faults/common/burden.h"
#include "faults/network/nft.h"
#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"

#define PROGRAM "ordeal-queue"

enum {
    PRIORITY = -440, /* after a partition, before connection tracking and the host's rules */
    FIRST_NUMBER = 40000,
    NUMBERS_PER_KIND = 8000,
    PACE_MS = 2,
    RELEASE_MS = 300
};

static const struct burden *burden_of(const struct impairment *impairment)
{
    return &impairment->record->queue->burden;
}

static const char *number_of(struct arena *arena, const struct queue_plan *plan)
{
    return arena_printf(arena, "%d", (int) plan->number);
}

static enum status run_program(const char *command, const char *number, const char *table,
                               int64_t deadline_ns, struct error *err)
{
    char program[PATH_MAX];
    const char *const argv[] = {program, command, number, table, NULL};
    const struct process_spec spec = {.argv = argv, .timeout_ms = deadline_left_ms(deadline_ns)};

    TRY(own_program_beside(program, sizeof program, PROGRAM, err));
    return process_run(&spec, NULL, err);
}

/* --- the plan -------------------------------------------------------------------------------- */

static bool has_nft_queue(const struct impairment *impairment)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *script =
        arena_printf(arena, "table inet %s {\nchain c {\nqueue bypass\n}\n}\n", impairment->table);

    return nft_check(script, impairment->deadline_ns, NULL) == STATUS_OK;
}

static enum status plan(const struct fault_context *context, const struct impairment *impairment,
                        struct undo_record *record, struct error *err)
{
    uint32_t hash = crc32c(context->uid, strlen(context->uid));
    int number =
        FIRST_NUMBER + (int) impairment->kind * NUMBERS_PER_KIND + (int) (hash % NUMBERS_PER_KIND);
    bool native = has_nft_queue(impairment);
    /* beside the agent's cgroup, not PostgreSQL's, which other faults freeze or empty */
    const struct fault_context agent = {.uid = context->uid, .arena = context->arena};
    struct queue_plan *queue = arena_alloc(context->arena, sizeof *queue);

    TRY(run_program(native ? "check" : "check-xt", NULL, NULL, context->deadline_ns, err));
    TRY(burden_record(&agent, BURDEN_NODE, &queue->burden, err));
    queue->number = number;
    queue->xt = !native;
    record->queue = queue;
    return STATUS_OK;
}

/* --- start ----------------------------------------------------------------------------------- */

/* The board stays open across exec. */
static int execute(void *argument, struct burden_board *)
{
    char *const *argv = argument;

    execv(argv[0], argv);
    return 1;
}

static enum status await_reader(const struct impairment *impairment, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t numbers[BURDEN_NUMBERS] = {0};

    for (;;) {
        if (burden_read_board(burden_of(impairment), numbers, err) != STATUS_OK)
            return error_set(err, STATUS_FAILED, PROGRAM " exited during startup");
        if (numbers[QUEUE_READY] > 0)
            return STATUS_OK;
        if (numbers[QUEUE_ERROR] != 0)
            return error_set(err, STATUS_FAILED, "%s", burden_text(arena, &numbers[QUEUE_ERROR]));
        if (!wait_more(impairment->deadline_ns, PACE_MS))
            return error_set(err, STATUS_TIMEOUT, PROGRAM " did not start in time");
    }
}

static enum status start_reader(struct arena *arena, const struct impairment *impairment,
                                struct error *err)
{
    char program[PATH_MAX];
    const char *argv[] = {program,
                          "run",
                          number_of(arena, impairment->record->queue),
                          arena_printf(arena, "%" PRId64, impairment->delay_ms),
                          arena_printf(arena, "%" PRId64, impairment->jitter_ms),
                          arena_printf(arena, "%.9f%%", impairment->loss_percent),
                          arena_printf(arena, "%" PRId64, impairment->rate),
                          arena_printf(arena, "%" PRId64, impairment->limit),
                          NULL};

    TRY(own_program_beside(program, sizeof program, PROGRAM, err));
    TRY(burden_start(burden_of(impairment), PROGRAM, execute, argv, impairment->deadline_ns, err));
    return await_reader(impairment, err);
}

static enum status start(const struct impairment *impairment, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    TRY(start_reader(arena, impairment, err));
    const char *number = number_of(arena, impairment->record->queue), *rules = "";
    bool xt = impairment->record->queue->xt;
    if (impairment->kind == IMPAIR_DELAY)
        rules = arena_printf(arena, "meta skgid %d accept\n", QUEUE_GROUP);
    if (!xt)
        rules = arena_printf(arena, "%squeue num %s bypass\n", rules, number);
    TRY(impairment_select(impairment, "output", PRIORITY, rules, err));
    if (!xt)
        return STATUS_OK;
    /* The nft command cannot write a rule with an xtables target, so ordeal-queue adds that one. */
    return run_program("add-xt", number, impairment->table, impairment->deadline_ns, err);
}

/* --- count and stop -------------------------------------------------------------------------- */

static enum status count(const struct impairment *impairment, struct impairment_counts *ret_counts,
                         struct error *err)
{
    int64_t numbers[BURDEN_NUMBERS] = {0};
    enum status status = burden_read_board(burden_of(impairment), numbers, err);
    int64_t sent = numbers[QUEUE_SENT];

    *ret_counts = (struct impairment_counts){
        .exists = status == STATUS_OK,
        .works = numbers[QUEUE_READY] > 0,
        .sent = sent,
        .bytes = numbers[QUEUE_BYTES],
        .dropped = numbers[QUEUE_DROPPED],
        .waiting = numbers[QUEUE_WAITING],
        .delay_ms = sent > 0 ? (double) numbers[QUEUE_HELD_US] / 1000 / (double) sent : 0};
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    return STATUS_OK;
}

/* On SIGTERM it sends what it holds. If that fails, those packets are lost, and nothing else. */
static void release_packets(const struct impairment *impairment)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t members = 0;
    struct process_id reader;

    if (burden_members(arena, burden_of(impairment), &pids, &members, NULL) != STATUS_OK ||
        members == 0 || process_identify(pids[0], &reader, NULL) != STATUS_OK ||
        process_signal(reader, SIGTERM, NULL) != STATUS_OK)
        return;
    (void) process_wait_gone(reader, deadline_in_ms(RELEASE_MS), NULL);
}

/* The table goes last, because the kernel drops queued packets when a hook is removed. */
static enum status stop(const struct impairment *impairment, struct error *err)
{
    release_packets(impairment);
    enum status ended = burden_end(burden_of(impairment), impairment->deadline_ns, err);
    enum status removed = impairment_deselect(impairment, ended == STATUS_OK ? err : NULL);

    return ended == STATUS_OK ? removed : ended;
}

const struct impairment_backend packet_queue_backend = {.name = "queue",
                                                        .worker = "the process " PROGRAM,
                                                        .plan = plan,
                                                        .start = start,
                                                        .count = count,
                                                        .stop = stop};

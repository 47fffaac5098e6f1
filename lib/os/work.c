/* SPDX-License-Identifier: MIT */
#include "lib/os/work.h"

#include <inttypes.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/kernel/proc_work.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"

enum { REPORT_INTERVAL_MS = 250, MEASURE_INTERVAL_MS = 1000, MIB = 1024 * 1024 };

static int output = -1;

static struct stage {
    char what[WORK_TEXT_SIZE / 2];
    const char *unit;
    int64_t total, done, io_bytes, next_report_ns;
    int64_t (*measure)(void *argument);
    void *argument;
    pid_t followed;
    struct process monitor;
} stage;

/* A single write, so that the lines of the job and of its monitor do not mix. */
static void send_line(const char *line)
{
    if (output >= 0 && !file_write_all(output, line, strlen(line)))
        output = -1;
}

static void report(const char *amount)
{
    char line[WORK_TEXT_SIZE];

    snprintf(line, sizeof line, "%s%.90s\n", stage.what, amount);
    send_line(line);
    stage.next_report_ns = deadline_in_ms(REPORT_INTERVAL_MS);
}

void work_report_to(int fd)
{
    process_kill(&stage.monitor);
    output = fd;
}

void work_begin(const char *what, int64_t total, const char *unit)
{
    process_kill(&stage.monitor);
    stage = (struct stage){.total = total, .unit = unit};
    snprintf(stage.what, sizeof stage.what, "%.*s", (int) strcspn(what, "\n"), what);
    report("");
}

void work_warn(const char *text)
{
    char line[WORK_TEXT_SIZE];
    int length = (int) MIN(strcspn(text, "\n"), sizeof line - sizeof WORK_WARNING - 1);

    snprintf(line, sizeof line, WORK_WARNING "%.*s\n", length, text);
    send_line(line);
}

void work_reached(int64_t done)
{
    int64_t scale = stage.unit != NULL ? 1 : MIB;
    char total[32] = "", amount[WORK_TEXT_SIZE / 2];

    if (done <= stage.done || !deadline_passed(stage.next_report_ns))
        return;
    stage.done = done;
    if (stage.total >= done)
        snprintf(total, sizeof total, " of %" PRId64, stage.total / scale);
    snprintf(amount, sizeof amount, ", %" PRId64 "%s %s", done / scale, total,
             stage.unit != NULL ? stage.unit : "MiB");
    report(amount);
}

/* Whole MiB only: a program that retries and logs has some I/O, too. */
static void measure_followed(struct proc_work *last)
{
    const struct proc_work now = proc_work_of_tree(stage.followed);
    char amount[WORK_TEXT_SIZE / 2];

    if (now.bytes >= last->bytes + MIB) {
        stage.io_bytes += now.bytes - last->bytes;
        snprintf(amount, sizeof amount, ", %" PRId64 " MiB of I/O", stage.io_bytes / MIB);
        report(amount);
    } else if (now.sync_cpu_ns > last->sync_cpu_ns) {
        report(", listing or syncing files");
    }
    if (now.bytes >= last->bytes + MIB || now.bytes < last->bytes)
        last->bytes = now.bytes;
    last->sync_cpu_ns = now.sync_cpu_ns;
}

/* It must not keep the job's locks and connections open. */
static int run_monitor(void *)
{
    struct proc_work last = {0};

    output = dup2(output, STDOUT_FILENO);
    own_descriptors_close(3U, UINT_MAX, CLOSE_NOW);
    if (stage.followed != 0)
        last = proc_work_of_tree(stage.followed);
    while (output >= 0) {
        sleep_ms(MEASURE_INTERVAL_MS);
        if (stage.measure != NULL)
            work_reached(stage.measure(stage.argument));
        if (stage.followed != 0)
            measure_followed(&last);
    }
    return 0;
}

static void start_monitor(void)
{
    struct error error = {0};

    process_kill(&stage.monitor);
    if (output >= 0 && process_fork(run_monitor, NULL, &stage.monitor, &error) != STATUS_OK)
        log_line(LOG_WARNING, "could not measure the progress of %s: %s", stage.what,
                 error.message);
}

void work_poll(int64_t (*measure)(void *argument), void *argument)
{
    stage.measure = measure;
    stage.argument = argument;
    start_monitor();
}

void work_follow(pid_t pid)
{
    stage.followed = pid;
    start_monitor();
}

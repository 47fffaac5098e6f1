/* SPDX-License-Identifier: MIT */
/*
 * WAL-G logs each file that it cannot read or decrypt, sleeps for 1 to 5 minutes, and tries again,
 * 15 times. So its stderr is read while it runs. The first error is reported at once, and a retry
 * has failed when the same text, apart from its time, comes again after a pause.
 */
#include "agents/postgres/copy/backup_fetch.h"

#include <string.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/program_output.h"
#include "lib/os/work.h"

enum { RETRY_PAUSE_MS = 2000, LINE_BYTES = 4096 };

struct error_watch {
    struct arena *arena;
    enum fetch_retries retries;
    struct buffer *line; /* as far as it has arrived */
    const char *first;   /* NULL: no error so far */
    int64_t retry_ns;    /* an earlier line belongs to the same attempt */
    bool gave_up;
};

static void take_line(struct error_watch *watch, const char *line)
{
    static const char mark[] = "ERROR:";
    const char *text = strstr(line, mark);
    struct error shown = {0};

    if (text == NULL)
        return;
    text += strlen(mark);
    text += strspn(text, " 0123456789/:.");
    if (watch->first != NULL) {
        watch->gave_up |= watch->retries == FETCH_ONE_RETRY && strcmp(text, watch->first) == 0 &&
                          deadline_passed(watch->retry_ns);
        return;
    }
    watch->first = arena_strdup(watch->arena, text);
    watch->retry_ns = deadline_in_ms(RETRY_PAUSE_MS);
    error_set(&shown, STATUS_FAILED, "the archiver reports an error");
    program_explain("", text, &shown);
    work_warn(shown.message);
}

static bool take_errors(void *argument, const char *text)
{
    struct error_watch *watch = argument;

    for (const char *end; (end = strchr(text, '\n')) != NULL; text = end + 1) {
        buffer_append(watch->line, text, (size_t) (end - text));
        take_line(watch, buffer_text(watch->line));
        buffer_reset(watch->line);
    }
    buffer_puts(watch->line, text);
    return !watch->gave_up;
}

enum status backup_fetch(const struct session *session, const char *const *argv,
                         enum fetch_retries retries, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer line = BUFFER(LINE_BYTES);
    struct error_watch watch = {.arena = arena, .retries = retries, .line = &line};
    const struct process_spec spec = {
        .argv = argv, .watch_errors = take_errors, .argument = &watch};
    enum status status = postgres_run_spec(session, spec, NULL, deadline_ns, NULL, err);

    if (status != STATUS_TIMEOUT || !watch.gave_up)
        return status;
    error_set(err, status, "the archiver only repeats an error");
    program_explain("", watch.first, err);
    return status;
}

/* SPDX-License-Identifier: MIT */
#include "faults/node/wal_pages.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/kernel/proc.h"
#include "lib/os/container.h"
#include "lib/os/container_data.h"
#include "lib/os/owner.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"

#define RECORDS_MAX "2000" /* some 200 bytes of text each: below what process_run() keeps */

enum status wal_programs(struct arena *arena, const char *data_directory, const char **ret_folder,
                         struct error *err)
{
    char path[PATH_MAX];
    pid_t pid = pg_postmaster(data_directory);

    if (pid == 0)
        return error_set(err, STATUS_NOT_FOUND, "no server is running in %s", data_directory);
    if (!proc_link(pid, "exe", path))
        return error_system(err, "could not read /proc/%d/exe", (int) pid);
    *ret_folder = arena_strndup(arena, path, (size_t) (strrchr(path, '/') - path));
    return STATUS_OK;
}

static const char *inner_data(const struct fault_context *context)
{
    return container_inner_data(context->data_directory, context->container_data);
}

static enum status run(const char *const *argv, const struct fault_context *context,
                       int64_t deadline_ns, struct process_result *ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *env[] = {"LC_ALL=C", NULL};

    return process_run(&(struct process_spec){.argv = argv,
                                              .env = env,
                                              .user = owner_of(arena, context->data_directory),
                                              .container = container_for_programs(
                                                  context->data_directory, context->container_data),
                                              .timeout_ms = deadline_left_ms(deadline_ns)},
                       ret_result, err);
}

/* What stands behind that label up to the end of its line, "" without one. */
static const char *value_of(struct arena *arena, const char *text, const char *label)
{
    const char *at = strstr(text, label);

    if (at == NULL)
        return "";
    at += strlen(label);
    at += strspn(at, " ");
    return arena_strndup(arena, at, strcspn(at, "\n"));
}

enum status wal_control_read(struct arena *arena, const char *programs,
                             const struct fault_context *context, int64_t deadline_ns,
                             struct wal_control *ret_control, struct error *err)
{
    const char *argv[] = {arena_printf(arena, "%s/pg_controldata", programs), "-D",
                          inner_data(context), NULL};
    OWNED_RESULT struct process_result result = {0};

    TRY(run(argv, context, deadline_ns, &result, err));
    const char *text = buffer_text(&result.output);
    struct wal_control control = {
        .redo = value_of(arena, text, "checkpoint's REDO location:"),
        .timeline = value_of(arena, text, "checkpoint's TimeLineID:"),
        .full_page_writes =
            strcmp(value_of(arena, text, "checkpoint's full_page_writes:"), "on") == 0,
        .page_bytes = strtoll(value_of(arena, text, "Database block size:"), NULL, 10),
        .segment_blocks =
            strtoll(value_of(arena, text, "Blocks per segment of large relation:"), NULL, 10),
    };
    if (control.redo[0] == '\0' || control.timeline[0] == '\0' || control.page_bytes <= 0 ||
        control.segment_blocks <= 0)
        return error_set(err, STATUS_PROTOCOL, "pg_controldata reports no checkpoint for %s",
                         context->data_directory);
    *ret_control = control;
    return STATUS_OK;
}

/* --- the text of pg_waldump ------------------------------------------------------------------ */

/* The number behind that word, which must come next; moves on behind it. */
static bool take_number(const char **at, const char *word, uint32_t *ret_number)
{
    char *end = NULL;

    if (strncmp(*at, word, strlen(word)) != 0)
        return false;
    const char *digits = *at + strlen(word);
    *ret_number = (uint32_t) strtoul(digits, &end, 10);
    *at = end;
    return end != digits;
}

/* " rel 1663/5/16384 blk 3 FPW"; another fork of the relation is named before "blk". */
static bool parse_reference(const char *at, const char *table, struct wal_page *ret_page)
{
    char before_block[64];
    struct wal_page page = {0};

    snprintf(before_block, sizeof before_block, " rel %s blk ", table);
    if (!take_number(&at, before_block, &page.block))
        return false;
    /* an image "for WAL verification" is compared, and not written */
    page.anew = strncmp(at, " FPW", 4) == 0 && strncmp(at, " FPW for", 8) != 0;
    *ret_page = page;
    return true;
}

static struct wal_page *find_page(const struct wal_pages *pages, const struct wal_page *wanted)
{
    for (size_t i = 0; i < pages->count; i++) {
        struct wal_page *page = &pages->items[i];
        if (page->block == wanted->block)
            return page;
    }
    return NULL;
}

/* "INSERT+INIT": the first page that the record names was new, and begins with it. */
static bool begins_page(const char *line, const char *end)
{
    const char *mark = strstr(line, "+INIT ");

    return mark != NULL && mark < end;
}

static void take_line(struct arena *arena, const char *line, const char *end,
                      struct wal_pages *pages)
{
    static const char mark[] = "blkref #", heap[] = "rmgr: Heap";
    bool of_table = strncmp(line, heap, strlen(heap)) == 0;
    bool begins = of_table && begins_page(line, end);

    for (const char *at = line; (at = strstr(at, mark)) != NULL && at < end;) {
        struct wal_page page;
        bool first = at[strlen(mark)] == '0';
        at += strcspn(at, ":\n");
        if (*at != ':' || !parse_reference(++at, pages->table, &page))
            continue;
        page.anew |= first && begins;
        struct wal_page *known = find_page(pages, &page);
        if (known == NULL) {
            known = LIST_ADD(arena, *pages);
            *known = page;
        }
        known->of_table |= of_table;
    }
}

/* ", lsn: 0/35BE850, prev": the position of the last record that has one. */
static void take_position(struct arena *arena, const char *text, struct wal_pages *pages)
{
    static const char mark[] = ", lsn: ";
    const char *last = NULL;

    for (const char *at = text; (at = strstr(at, mark)) != NULL;)
        last = at += strlen(mark);
    const char *position = last == NULL ? "" : arena_strndup(arena, last, strcspn(last, ","));
    pages->complete = last == NULL || (pages->last != NULL && strcmp(pages->last, position) == 0);
    if (last != NULL)
        pages->last = position;
}

void wal_pages_parse(struct arena *arena, const char *text, struct wal_pages *pages)
{
    for (const char *line = text; *line != '\0';) {
        const char *end = line + strcspn(line, "\n");
        take_line(arena, line, end, pages);
        line = end + (*end == '\n');
    }
    take_position(arena, text, pages);
}

enum status wal_pages_read(struct arena *arena, const char *programs,
                           const struct fault_context *context, const struct wal_control *control,
                           int64_t deadline_ns, struct wal_pages *pages, struct error *err)
{
    const char *argv[] = {arena_printf(arena, "%s/pg_waldump", programs),
                          "--path",
                          arena_printf(arena, "%s/pg_wal", inner_data(context)),
                          "--timeline",
                          control->timeline,
                          "--start",
                          pages->last != NULL ? pages->last : control->redo,
                          "--limit",
                          RECORDS_MAX,
                          NULL};
    OWNED_RESULT struct process_result result = {0};
    enum status status = run(argv, context, deadline_ns, &result, err);

    /* it complains of the end of the WAL, after all that there is */
    if (status != STATUS_OK && (status != STATUS_FAILED || result.output.length == 0))
        return status;
    wal_pages_parse(arena, buffer_text(&result.output), pages);
    return STATUS_OK;
}

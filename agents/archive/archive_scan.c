/* SPDX-License-Identifier: MIT */
/*
 * archive.scan: every object of the repository's folder for WAL, from a segment on: is it there,
 * can it be unpacked, is it whole, and what does it say of itself? Nobody's word is taken but that
 * of the bytes.
 */
#include <dirent.h>
#include <limits.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "agents/archive/scan_fetch.h"
#include "agents/archive/scratch.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"

enum { DEPTH_MAX = 4, CLEAN_MS = 20000 };

/* --- the folder ------------------------------------------------------------------------------- */

/* Every file below, each folder in the order of its names; `visit` says when it is enough. */
static bool walk(const struct scan *scan, const char *below, int depth,
                 bool (*visit)(void *argument, const char *object), void *argument)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct dirent **entries = NULL;
    int count =
        scandir(arena_printf(arena, "%s/%s", scan->folder, below), &entries, NULL, alphasort);
    bool enough = false;

    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        const char *object = below[0] != '\0' ? arena_printf(arena, "%s/%s", below, name) : name;
        if (name[0] != '.' && !enough)
            enough = entries[i]->d_type != DT_DIR ? visit(argument, object)
                     : depth < DEPTH_MAX          ? walk(scan, object, depth + 1, visit, argument)
                                                  : false;
        free(entries[i]);
    }
    free(entries);
    return enough;
}

static bool scan_object(void *argument, const char *object)
{
    struct scan *scan = argument;
    json_t *line = scan_examine(scan, object);

    while (line != NULL && scan_await_writer(scan, line)) {
        json_decref(line);
        line = scan_examine(scan, object);
    }
    if (line != NULL)
        scan_put(scan, line);
    return false;
}

/*
 * What lies in a bucket is copied into the folder first, by a program that knows buckets.
 * STATUS_INVALID: the archiver's configuration leads it to none, however often it is asked.
 */
static enum status bring(const struct scan *scan, struct error *err)
{
    const json_t *store = json_object_get(scan->call->params, "store");
    char program[PATH_MAX];
    OWNED_RESULT struct process_result result = {0};

    if (store == NULL)
        return STATUS_OK;
    enum status status = own_program_beside(program, sizeof program, "ordeal-s3", err);
    const char *const argv[] = {program,
                                "copy",
                                json_string_value(json_array_get(store, 0)),
                                json_string_value(json_array_get(store, 1)),
                                json_string_value(json_array_get(store, 2)),
                                scan->first,
                                scan->folder,
                                NULL};
    if (status == STATUS_OK)
        status =
            postgres_run(scan->call->session, argv, NULL, scan->call->deadline_ns, &result, err);
    return status == STATUS_FAILED && result.exit_code == EX_CONFIG ? STATUS_INVALID : status;
}

/* `argument` has the names of those that were not seen yet as its members. */
static bool strike_off(void *argument, const char *object)
{
    char name[256];

    scan_name_of(object, name, sizeof name);
    json_object_del(argument, name);
    return json_object_size(argument) == 0;
}

/*
 * Each by its name: archivers send several at once, and a deposed primary may have sent others for
 * the same places.
 */
static size_t count_missing(const struct scan *scan)
{
    OWNED_JSON json_t *missing = json_object();
    const json_t *name;
    size_t i;

    json_array_foreach(json_object_get(scan->call->params, "names"), i, name)
        json_object_set_new(missing, json_string_value(name), json_true());
    walk(scan, "", 0, strike_off, missing);
    return json_object_size(missing);
}

/*
 * Archiving goes on behind the server: what it has finished comes soon, or there is a backlog. A
 * store that does not answer now is asked again until then. A place that has none of the names is
 * probably not the archive, and gets little time. `ret_waited_ms` is -1: not all came.
 */
static enum status wait_for(const struct scan *scan, int64_t *ret_waited_ms, struct error *err)
{
    int64_t begun_ns = clock_boot_ns(), until_ns = deadline_in_ms(scan->wait_ms);
    int64_t any_ns = deadline_in_ms(scan_settle_ms(scan));
    size_t wanted = json_array_size(json_object_get(scan->call->params, "names"));

    for (;;) {
        struct error why = {0};
        enum status status = bring(scan, &why);
        size_t missing = count_missing(scan);
        *ret_waited_ms = missing == 0 ? (clock_boot_ns() - begun_ns) / NS_PER_MS : -1;
        if (status == STATUS_OK && (missing == 0 || (missing == wanted && deadline_passed(any_ns))))
            return STATUS_OK;
        if (status == STATUS_INVALID || deadline_passed(until_ns) ||
            deadline_passed(scan->call->deadline_ns)) {
            if (status != STATUS_OK && err != NULL)
                *err = why;
            return status;
        }
        poll(NULL, 0, SCAN_POLL_MS);
    }
}

static enum status read_folder(struct scan *scan, int64_t *ret_waited_ms, struct error *err)
{
    enum status status = wait_for(scan, ret_waited_ms, err);

    if (status == STATUS_OK && access(scan->folder, R_OK) != 0)
        status = error_system(err, "could not read directory %s", scan->folder);
    if (status == STATUS_OK)
        walk(scan, "", 0, scan_object, scan);
    return status;
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum status scan_all(struct scan *scan, json_t **ret_result, struct error *err)
{
    static const char name[] = "archive.jsonl";
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", scan->call->session->spool, name);
    int64_t waited_ms = -1;
    OWNED_FILE FILE *file = fopen(path, "we");

    if (file == NULL)
        return error_system(err, "could not create %s", path);
    scan->content = arena_alloc(arena, scan->segment_bytes);
    scan->file = file;
    scan->arena = arena;
    scan->intact = json_own(arena, json_object());
    enum status status =
        scan->fetched ? scan_fetch_all(scan, &waited_ms, err) : read_folder(scan, &waited_ms, err);
    if (status == STATUS_OK && fflush(file) != 0)
        status = error_system(err, "could not write %s", path);
    if (status != STATUS_OK)
        return status;
    *ret_result = json_pack(
        "{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "file", name, "segments", scan->segments,
        "histories", scan->histories, "wrong", scan->wrong, "foreign", scan->foreign, "bytes",
        scan->bytes, "waited_ms", waited_ms, "intact", scan_intact(scan), "damaged", scan->damaged);
    return STATUS_OK;
}

/* A name becomes part of a path and of a shell command. */
static enum status check_name(const json_t *name, struct error *err)
{
    const char *text = json_is_string(name) ? json_string_value(name) : "";
    size_t digits = strspn(text, "0123456789ABCDEF");

    if (digits > 0 && (text[digits] == '\0' || strcmp(text + digits, ".history") == 0))
        return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     "archive.scan: \"%.64s\" is not the name of a WAL segment or history file",
                     text);
}

static enum status check_names(const json_t *params, struct error *err)
{
    const json_t *names = json_object_get(params, "names");
    const json_t *stranger = json_object_get(params, "stranger");
    enum status status = json_is_string(stranger) ? check_name(stranger, err) : STATUS_OK;

    for (size_t i = 0; status == STATUS_OK && i < json_array_size(names); i++)
        status = check_name(json_array_get(names, i), err);
    return status;
}

enum status archive_scan(const struct method_call *call, json_t **ret_result, struct error *err)
{
    struct scan scan = {.call = call,
                        .folder = json_text(call->params, "folder", ""),
                        .first = json_text(call->params, "first", ""),
                        .wait_ms = json_number(call->params, "wait_ms", 0),
                        .fetched = json_object_get(call->params, "fetch") != NULL,
                        .segment_bytes = (size_t) json_number(call->params, "segment_bytes", 0)};
    bool copied = scan.fetched || json_object_get(call->params, "store") != NULL;
    enum status status = check_names(call->params, err);

    if (status != STATUS_OK)
        return status;
    if (strlen(scan.first) != WAL_NAME_SIZE - 1 || scan.segment_bytes < SCAN_HISTORY_MAX)
        return error_set(err, STATUS_INVALID, "archive.scan: \"%s\" is not a WAL segment name",
                         scan.first);
    if (copied)
        status = scratch_create(call->session, scan.folder, call->deadline_ns, err);
    if (status == STATUS_OK)
        status = scan_all(&scan, ret_result, err);
    struct error removal = {0};
    if (copied &&
        scratch_remove(call->session, scan.folder, deadline_in_ms(CLEAN_MS), &removal) != STATUS_OK)
        log_error(&removal);
    return status;
}

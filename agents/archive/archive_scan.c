/* SPDX-License-Identifier: MIT */
/*
 * archive.scan: every object of the repository's folder for WAL, from a segment on: is it there,
 * can it be unpacked, is it whole, and what does it say of itself? Nobody's word is taken but that
 * of the bytes.
 */
#include <dirent.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sysexits.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "agents/archive/scan_objects.h"
#include "agents/archive/scratch.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/pg/pg_version.h"

enum { DEPTH_MAX = 4, CLEAN_MS = 20000, STORE_WORDS = 3 };

/* --- the folder ------------------------------------------------------------------------------- */

/* Every file below, each folder in the order of its names; `visit` says when it is enough. */
static bool walk(const struct scan *scan, const char *below, int depth,
                 bool (*visit)(void *argument, const char *object), void *argument)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct dirent **entries = NULL;
    int count = scandir(arena_printf(arena, "%s/%s", scan->request->folder, below), &entries, NULL,
                        alphasort);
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
    const struct archive_scan_request *request = scan->request;
    const char *const *store = request->store.items;
    char program[PATH_MAX];
    OWNED_RESULT struct process_result result = {0};

    if (store == NULL)
        return STATUS_OK;
    TRY(own_program_beside(program, sizeof program, "ordeal-s3", err));
    const char *const argv[] = {program,  "copy",         store[0],        store[1],
                                store[2], request->first, request->folder, NULL};
    enum status status =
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

    EACH (name, scan->request->names)
        json_object_set_new(missing, *name, json_true());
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
    int64_t begun_ns = clock_boot_ns(), until_ns = deadline_in_ms(scan->request->wait_ms);
    int64_t any_ns = deadline_in_ms(scan_settle_ms(scan));
    size_t wanted = scan->request->names.count;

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
        sleep_ms(SCAN_POLL_MS);
    }
}

static enum status read_folder(struct scan *scan, int64_t *ret_waited_ms, struct error *err)
{
    TRY(wait_for(scan, ret_waited_ms, err));
    if (access(scan->request->folder, R_OK) != 0)
        return error_system(err, "could not read directory %s", scan->request->folder);
    walk(scan, "", 0, scan_object, scan);
    return STATUS_OK;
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
    TRY((scan->request->fetch != NULL ? scan_fetch_all : read_folder)(scan, &waited_ms, err));
    if (fflush(file) != 0)
        return error_system(err, "could not write %s", path);
    *ret_result = json_pack(
        "{s:s, s:I, s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "file", name, "segments", scan->segments,
        "histories", scan->histories, "wrong", scan->wrong, "foreign", scan->foreign, "bytes",
        scan->bytes, "waited_ms", waited_ms, "intact", scan_intact(scan), "damaged", scan->damaged);
    return STATUS_OK;
}

/* A name becomes part of a path and of a shell command. */
static enum status check_name(const char *text, struct error *err)
{
    size_t digits = strspn(text, "0123456789ABCDEF");

    if (digits > 0 && (text[digits] == '\0' || strcmp(text + digits, ".history") == 0))
        return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     "archive.scan: \"%.64s\" is not the name of a WAL segment or history file",
                     text);
}

static enum status check_request(const struct archive_scan_request *request, struct error *err)
{
    if (request->stranger != NULL)
        TRY(check_name(request->stranger, err));
    EACH (name, request->names)
        TRY(check_name(*name, err));
    if (strlen(request->first) != WAL_NAME_SIZE - 1 || request->segment_bytes < SCAN_HISTORY_MAX)
        return error_set(err, STATUS_INVALID, "archive.scan: \"%s\" is not a WAL segment name",
                         request->first);
    if (request->store.items != NULL && request->store.count != STORE_WORDS)
        return error_set(err, STATUS_INVALID, "archive.scan: store must have %d items",
                         STORE_WORDS);
    return STATUS_OK;
}

enum status archive_scan(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct archive_scan_request *request = call->request;
    struct scan scan = {
        .call = call, .request = request, .segment_bytes = (size_t) request->segment_bytes};
    struct error removal = {0};

    TRY(check_request(request, err));
    TRY(pg_version_check_format(call->session->database.version, "WAL", err));
    if (request->fetch == NULL && request->store.items == NULL)
        return scan_all(&scan, ret_result, err);
    enum status status = scratch_create(call->session, request->folder, call->deadline_ns, err);
    if (status == STATUS_OK)
        status = scan_all(&scan, ret_result, err);
    if (scratch_remove(call->session, request->folder, deadline_in_ms(CLEAN_MS), &removal) !=
        STATUS_OK)
        log_error(&removal);
    return status;
}

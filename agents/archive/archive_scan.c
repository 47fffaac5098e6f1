/* SPDX-License-Identifier: MIT */
/*
 * archive.scan: every object of the repository's folder for WAL, from a segment on: is it there,
 * can it be unpacked, is it whole, and what does it say of itself? Nobody's word is taken but that
 * of the bytes.
 */
#include <dirent.h>
#include <errno.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sysexits.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "agents/archive/scan_objects.h"
#include "agents/archive/scratch.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/os/own_process.h"
#include "lib/os/work.h"
#include "lib/pg/newest_object.h"
#include "lib/pg/pg_version.h"

enum { DEPTH_MAX = 4, CLEAN_MS = 20000, STORE_WORDS = 3, NAMES_MAX = 1 << 24 };

/* --- the folder ------------------------------------------------------------------------------- */

/* Only the objects that are to be read, so that older ones cost no memory. */
struct listing {
    struct arena *arena;
    const char **items;
    size_t count;
};

/* A directory that does not exist may still come, or has expired. */
static enum status list_folder(const struct scan *scan, const char *below, int depth,
                               struct listing *listing, struct error *err)
{
    struct arena *arena = listing->arena;
    const char *path = arena_printf(arena, "%s/%s", scan->request->folder, below);
    OWNED_DIR DIR *folder = opendir(path);

    while (folder != NULL) {
        errno = 0;
        const struct dirent *entry = readdir(folder);
        if (entry == NULL)
            break;
        const char *name = entry->d_name;

        if (name[0] == '.' || object_precedes(name, scan->request->first))
            continue;
        if (entry->d_type != DT_DIR && scan_wants(scan, name))
            LIST_ADD(arena, *listing, arena_printf(arena, "%s%s", below, name));
        else if (entry->d_type == DT_DIR && depth < DEPTH_MAX)
            TRY(list_folder(scan, arena_printf(arena, "%s%s/", below, name), depth + 1, listing,
                            err));
    }
    return errno == 0 || errno == ENOENT ? STATUS_OK
                                         : error_system(err, "could not read directory %s", path);
}

static const char *download_path(struct arena *arena, const struct scan *scan)
{
    return arena_printf(arena, "%s/%s", scan->request->folder, scan->download);
}

/*
 * Runs ordeal-s3, whose result replaces the last download. STATUS_INVALID: the archiver's
 * configuration leads it to no bucket, however often it is asked.
 */
static enum status ask_store(const struct scan *scan, const char *command, const char *name,
                             const char *first, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const *store = scan->request->store.items;
    char program[PATH_MAX];
    OWNED_RESULT struct process_result result = {0};

    TRY(own_program_beside(program, sizeof program, "ordeal-s3", err));
    const char *const argv[] = {
        program, command, store[0], store[1], name, download_path(arena, scan), first, NULL};
    enum status status =
        postgres_run(scan->call->session, argv, NULL, scan->call->deadline_ns, &result, err);
    return status == STATUS_FAILED && result.exit_code == EX_CONFIG ? STATUS_INVALID : status;
}

static enum status list_store(const struct scan *scan, struct listing *listing, struct error *err)
{
    struct arena *arena = listing->arena;
    char line[PATH_MAX];

    TRY(ask_store(scan, "wal", scan->request->store.items[2], scan->request->first, err));
    OWNED_FILE FILE *file = fopen(download_path(arena, scan), "re");
    while (file != NULL && fgets(line, sizeof line, file) != NULL) {
        line[strcspn(line, "\n")] = '\0';
        if (scan_wants(scan, line))
            LIST_ADD(arena, *listing, arena_strdup(arena, line));
    }
    if (file == NULL || ferror(file))
        return error_system(err, "could not read %s", download_path(arena, scan));
    return STATUS_OK;
}

static enum status list(const struct scan *scan, struct listing *listing, struct error *err)
{
    arena_free(listing->arena);
    *listing = (struct listing){.arena = arena_new()};
    if (scan->download != NULL)
        return list_store(scan, listing, err);
    return list_folder(scan, "", 0, listing, err);
}

/*
 * Each by its name: archivers send several at once, and a deposed primary may have sent others for
 * the same places.
 */
static size_t count_missing(const struct scan *scan, const struct listing *listing)
{
    OWNED_JSON json_t *missing = json_object();
    char found[NAME_MAX + 1];

    EACH (name, scan->request->names)
        json_object_set_new(missing, *name, json_true());
    EACH (object, *listing) {
        scan_name_of(*object, found, sizeof found);
        json_object_del(missing, found);
    }
    return json_object_size(missing);
}

/*
 * The primary has reported its segments as archived, so one listing is the rule. Those of a former
 * primary may still come: it is repeated, ever more rarely, until none has arrived for wait_ms. So
 * is one that fails. A place that has none of the names is probably not the archive, and gets
 * little time. `ret_waited_ms` is -1: not all came.
 */
static enum status wait_for(const struct scan *scan, struct listing *listing,
                            int64_t *ret_waited_ms, struct error *err)
{
    int64_t begun_ns = clock_boot_ns(), until_ns = deadline_in_ms(scan->request->wait_ms);
    int64_t any_ns = deadline_in_ms(scan_settle_ms(scan));
    size_t wanted = scan->request->names.count, fewest = wanted;

    work_begin("listing the archive", (int64_t) wanted, "files");
    work_follow(getpid());
    for (int64_t pause_ms = SCAN_POLL_MS;; pause_ms *= 2) {
        struct error why = {0};
        enum status status = list(scan, listing, &why);
        size_t missing = count_missing(scan, listing);
        *ret_waited_ms = missing == 0 ? (clock_boot_ns() - begun_ns) / NS_PER_MS : -1;
        if (status == STATUS_OK && (missing == 0 || (missing == wanted && deadline_passed(any_ns))))
            return STATUS_OK;
        if (missing < fewest) {
            fewest = missing;
            until_ns = deadline_in_ms(scan->request->wait_ms);
            work_reached((int64_t) (wanted - missing));
        }
        if (status == STATUS_INVALID || deadline_passed(until_ns) ||
            deadline_passed(scan->call->deadline_ns)) {
            if (status != STATUS_OK && err != NULL)
                *err = why;
            return status;
        }
        pause_ms = MIN(pause_ms, deadline_left_ms(until_ns) + 1);
        sleep_ms(pause_ms);
    }
}

static enum status download(const struct scan *scan, const char *object, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = arena_printf(arena, "%s/%s", scan->request->store.items[2], object);
    int64_t until_ns = deadline_in_ms(scan->request->wait_ms);
    enum status status;

    do {
        error_clear(err);
        status = ask_store(scan, "get", name, NULL, err);
    } while (status == STATUS_FAILED && wait_more(until_ns, SCAN_POLL_MS));
    return status;
}

static enum status read_object(struct scan *scan, const char *object, struct error *err)
{
    for (;;) {
        if (scan->download != NULL)
            TRY(download(scan, object, err));
        OWNED_JSON json_t *line = scan_examine(scan, object);
        if (!scan_await_writer(scan, line)) {
            scan_put(scan, json_incref(line));
            return STATUS_OK;
        }
    }
}

static enum status read_listed(struct scan *scan, struct listing *listing, struct error *err)
{
    if (access(scan->request->folder, R_OK) != 0)
        return error_system(err, "could not read directory %s", scan->request->folder);
    if (listing->count > 1)
        qsort(listing->items, listing->count, sizeof *listing->items, text_compare);
    work_begin("reading the archive", (int64_t) listing->count, "files");
    EACH (object, *listing)
        TRY(read_object(scan, *object, err));
    return STATUS_OK;
}

static enum status read_folder(struct scan *scan, int64_t *ret_waited_ms, struct error *err)
{
    struct listing listing = {.arena = arena_new()};

    scan->download = scan->request->store.items != NULL ? "download" : NULL;
    enum status status = wait_for(scan, &listing, ret_waited_ms, err);
    if (status == STATUS_OK)
        status = read_listed(scan, &listing, err);
    arena_free(listing.arena);
    return status;
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum status scan_all(struct scan *scan, json_t **ret_result, struct error *err)
{
    static const char name[] = "archive.jsonl";
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", scan->call->session->spool, name);
    OWNED_FILE FILE *file = fopen(path, "we");

    if (file == NULL)
        return error_system(err, "could not create %s", path);
    scan->content = arena_alloc(arena, scan->segment_bytes);
    scan->reply = (struct archive_scan_reply){.file = name, .waited_ms = -1};
    scan->file = file;
    scan->arena = arena;
    scan->intact = json_own(arena, json_object());
    TRY((scan->request->fetch != NULL ? scan_fetch_all : read_folder)(scan, &scan->reply.waited_ms,
                                                                      err));
    if (fflush(file) != 0)
        return error_system(err, "could not write %s", path);
    scan->reply.intact = scan_intact(scan);
    *ret_result = JSON_FROM(archive_scan_reply, &scan->reply);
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
    if (strlen(request->first) != WAL_NAME_SIZE - 1 || request->segment_bytes < SCAN_HISTORY_MAX)
        return error_set(err, STATUS_INVALID, "archive.scan: \"%s\" is not a WAL segment name",
                         request->first);
    if (request->store.items != NULL && request->store.count != STORE_WORDS)
        return error_set(err, STATUS_INVALID, "archive.scan: store must have %d items",
                         STORE_WORDS);
    return STATUS_OK;
}

/* Appends a name, or those of a range "FIRST-LAST" on one timeline. */
static enum status add_names(struct listing *names, const char *text, uint64_t bytes,
                             struct error *err)
{
    char name[WAL_NAME_SIZE];
    uint32_t timeline, last_timeline;
    uint64_t first, last;

    snprintf(name, sizeof name, "%s", text);
    if (!wal_name_parse(name, bytes, &timeline, &first) || text[WAL_NAME_SIZE - 1] != '-' ||
        !wal_name_parse(text + WAL_NAME_SIZE, bytes, &last_timeline, &last)) {
        LIST_ADD(names->arena, *names, text);
        return check_name(text, err);
    }
    if (timeline != last_timeline || last < first ||
        names->count + (last - first) / bytes > NAMES_MAX)
        return error_set(err, STATUS_INVALID,
                         "archive.scan: %s is not a valid range of WAL segments", text);
    for (uint64_t i = 0; i <= (last - first) / bytes; i++) {
        wal_name(timeline, first + i * bytes, bytes, name);
        LIST_ADD(names->arena, *names, arena_strdup(names->arena, name));
    }
    return STATUS_OK;
}

enum status archive_scan(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct archive_scan_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    struct archive_scan_request expanded = *request;
    struct listing names = {.arena = arena};
    struct scan scan = {
        .call = call, .request = &expanded, .segment_bytes = (size_t) request->segment_bytes};
    struct error removal = {0};

    TRY(check_request(request, err));
    EACH (name, request->names)
        TRY(add_names(&names, *name, scan.segment_bytes, err));
    expanded.names = (struct texts){.items = names.items, .count = names.count};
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

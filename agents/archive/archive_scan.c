/* SPDX-License-Identifier: MIT */
/*
 * archive.scan: every object of the repository's folder for WAL, from a segment on: is it there,
 * can it be unpacked, is it whole, and what does it say of itself? Nobody's word is taken but that
 * of the bytes.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <limits.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sysexits.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/pg/unpack.h"
#include "lib/pg/wal_segment.h"

enum { LOOK_MS = 200, TIMELINE_DIGITS = 8, SHA1_DIGITS = 40, HISTORY_MAX = 65536, DEPTH_MAX = 4 };
enum { CLEAN_MS = 20000, FAILING_MS = 10000 };

static const char history_end[] = ".history";

struct scan {
    const struct method_call *call;
    const char *folder, *first;
    size_t segment_bytes;
    unsigned char *content;
    FILE *file;
    int64_t segments, histories, wrong, foreign, bytes;
    struct arena *arena;
    size_t open_count, open_room;
    struct wal_segment *open; /* whole ones whose last record goes on in the next file */
    int64_t waited_ns;        /* for those that an archiver did not have at once */
};

/* --- objects ---------------------------------------------------------------------------------- */

/*
 * "00000001000000000000000A-SHA1.lz4" without what the packing and the archiver have added. One
 * that is still being written has more behind it, and is not known by that name.
 */
static void name_of(const char *object, char *name, size_t size)
{
    const char *slash = strrchr(object, '/');

    object = slash != NULL ? slash + 1 : object;
    snprintf(name, size, "%.*s", (int) (strlen(object) - unpack_suffix(object)), object);
    if (strlen(name) == WAL_NAME_SIZE + SHA1_DIGITS && name[WAL_NAME_SIZE - 1] == '-')
        name[WAL_NAME_SIZE - 1] = '\0';
}

static bool is_history(const char *name)
{
    return strlen(name) == TIMELINE_DIGITS + strlen(history_end) &&
           strcmp(name + TIMELINE_DIGITS, history_end) == 0;
}

/* On any timeline, from the first one's position on. */
static bool is_wanted_segment(const struct scan *scan, const char *name)
{
    uint32_t timeline;
    uint64_t lsn;

    return wal_name_parse(name, scan->segment_bytes, &timeline, &lsn) &&
           strcmp(name + TIMELINE_DIGITS, scan->first + TIMELINE_DIGITS) >= 0;
}

static enum status read_object(struct scan *scan, const char *object, size_t room,
                               size_t *ret_length, struct error *err)
{
    char path[4096];
    struct stat info;

    snprintf(path, sizeof path, "%s/%s", scan->folder, object);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &info) != 0)
        return error_system(err, "could not open %s", path);
    OWNED_MEMORY unsigned char *packed = malloc((size_t) info.st_size + 1);
    ssize_t length = packed == NULL ? -1 : read(fd, packed, (size_t) info.st_size);
    if (length != info.st_size)
        return error_system(err, "could not read %s", path);
    scan->bytes += length;
    return unpack(object, packed, (size_t) length, scan->content, room, ret_length, err);
}

static void put(struct scan *scan, json_t *line)
{
    OWNED_MEMORY char *text = json_dumps(line, JSON_COMPACT);

    fprintf(scan->file, "%s\n", text != NULL ? text : "{}");
    json_decref(line);
}

static json_t *describe(const struct wal_segment *segment)
{
    char lsn[PG_LSN_TEXT_SIZE], end[PG_LSN_TEXT_SIZE], system[24];

    pg_lsn_text(segment->lsn, lsn);
    pg_lsn_text(segment->end_lsn, end);
    snprintf(system, sizeof system, "%" PRIu64, segment->system);
    return json_pack("{s:I, s:s, s:s, s:s, s:I, s:I, s:I, s:b, s:b}", "timeline",
                     (json_int_t) segment->timeline, "lsn", lsn, "end_lsn", end, "system", system,
                     "records", (json_int_t) segment->records, "carried",
                     (json_int_t) segment->carried, "owed", (json_int_t) segment->owed,
                     "overwritten", segment->overwritten, "switched", segment->switched);
}

/* Objects come in the order of their names: of several for that place, the newest timeline's. */
static const struct wal_segment *open_before(const struct scan *scan, const char *name)
{
    uint32_t timeline;
    uint64_t lsn = 0;

    if (!wal_name_parse(name, scan->segment_bytes, &timeline, &lsn))
        return NULL;
    for (size_t i = scan->open_count; i-- > 0;)
        if (scan->open[i].lsn + scan->segment_bytes == lsn && scan->open[i].timeline <= timeline)
            return &scan->open[i];
    return NULL;
}

static void keep_open(struct scan *scan, const struct wal_segment *segment)
{
    if (scan->open_count == scan->open_room) {
        size_t room = 2 * scan->open_room + 1;
        scan->open = arena_grow(scan->arena, scan->open, scan->open_room, room, sizeof *scan->open);
        scan->open_room = room;
    }
    scan->open[scan->open_count++] = *segment;
}

static void scan_segment(struct scan *scan, const char *object, const char *name)
{
    struct wal_segment segment = {0};
    struct error error = {0};
    size_t length = 0;
    enum status status = read_object(scan, object, scan->segment_bytes, &length, &error);

    if (status == STATUS_OK)
        status = wal_segment_check_after(open_before(scan, name), name, scan->content, length,
                                         &segment, &error);
    if (status == STATUS_OK && segment.owed > 0)
        keep_open(scan, &segment);
    uint32_t crc = status == STATUS_OK ? wal_segment_sum(&segment, scan->content) : 0;
    json_t *line = status == STATUS_OK ? describe(&segment)
                                       : json_pack("{s:s, s:b}", "problem", error.message,
                                                   "foreign", status == STATUS_PROTOCOL);
    json_object_set_new(line, "name", json_string(name));
    json_object_set_new(line, "object", json_string(object));
    json_object_set_new(line, "crc", json_integer(crc));
    put(scan, line);
    scan->segments++;
    scan->wrong += status != STATUS_OK;
    scan->foreign += status == STATUS_PROTOCOL;
}

static void scan_history(struct scan *scan, const char *object, const char *name)
{
    struct error error = {0};
    size_t length = 0;
    enum status status = read_object(scan, object, HISTORY_MAX, &length, &error);
    json_t *text = status == STATUS_OK ? json_stringn((const char *) scan->content, length) : NULL;

    if (status == STATUS_OK && text == NULL)
        status = error_set(&error, STATUS_PROTOCOL, "the file is not valid text");
    put(scan, status == STATUS_OK
                  ? json_pack("{s:s, s:s, s:o}", "name", name, "object", object, "history", text)
                  : json_pack("{s:s, s:s, s:s, s:b}", "name", name, "object", object, "problem",
                              error.message, "foreign", status == STATUS_PROTOCOL));
    scan->histories++;
    scan->wrong += status != STATUS_OK;
}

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
    char name[256];

    name_of(object, name, sizeof name);
    if (is_wanted_segment(scan, name))
        scan_segment(scan, object, name);
    else if (is_history(name))
        scan_history(scan, object, name);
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

    name_of(object, name, sizeof name);
    json_object_del(argument, name);
    return json_object_size(argument) == 0;
}

/*
 * Each by its name: archivers send several at once, and a deposed primary may have sent others for
 * the same places.
 */
static bool all_there(const struct scan *scan)
{
    OWNED_JSON json_t *missing = json_object();
    const json_t *name;
    size_t i;

    json_array_foreach(json_object_get(scan->call->params, "names"), i, name)
        json_object_set_new(missing, json_string_value(name), json_true());
    return json_object_size(missing) == 0 || walk(scan, "", 0, strike_off, missing);
}

/*
 * Archiving goes on behind the server: what it has finished comes soon, or there is a backlog. A
 * store that does not answer now is asked again until then. `ret_waited_ms` is -1: not all came.
 */
static enum status wait_for(const struct scan *scan, int64_t wait_ms, int64_t *ret_waited_ms,
                            struct error *err)
{
    int64_t begun_ns = clock_boot_ns(), until_ns = deadline_in_ms(wait_ms);

    for (;;) {
        struct error why = {0};
        enum status status = bring(scan, &why);
        bool there = all_there(scan);
        *ret_waited_ms = there ? (clock_boot_ns() - begun_ns) / NS_PER_MS : -1;
        if (status == STATUS_OK && there)
            return STATUS_OK;
        if (status == STATUS_INVALID || deadline_passed(until_ns) ||
            deadline_passed(scan->call->deadline_ns)) {
            if (status != STATUS_OK && err != NULL)
                *err = why;
            return status;
        }
        poll(NULL, 0, LOOK_MS); /* the pace of looking */
    }
}

static enum status read_folder(struct scan *scan, int64_t wait_ms, int64_t *ret_waited_ms,
                               struct error *err)
{
    enum status status = wait_for(scan, wait_ms, ret_waited_ms, err);

    if (status == STATUS_OK && access(scan->folder, R_OK) != 0)
        status = error_system(err, "could not read directory %s", scan->folder);
    if (status == STATUS_OK)
        walk(scan, "", 0, scan_object, scan);
    return status;
}

/* --- through the archiver --------------------------------------------------------------------- */

/* STATUS_NOT_FOUND: it says that there is no such file, which is more than that it failed. */
static enum status fetch(const struct scan *scan, const char *name, const char *path,
                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const json_t *params = scan->call->params;
    const char *command = postgres_command(arena, json_text(params, "fetch", ""), path, name);
    const char *const argv[] = {"sh", "-c", command, NULL};
    enum status status =
        postgres_run(scan->call->session, argv, NULL, scan->call->deadline_ns, &result, err);

    if (status == STATUS_FAILED && result.exit_code == json_number(params, "missing", 1))
        return error_set(err, STATUS_NOT_FOUND, "%s is not in the archive", name);
    if (status == STATUS_OK && access(path, R_OK) != 0)
        return error_set(err, STATUS_FAILED, "the archiver reported success but did not fetch %s",
                         name);
    return status;
}

/* Again until it is there; a failure has its own time, a missing one all of them together. */
static enum status await(struct scan *scan, const char *name, const char *path, int64_t until_ns,
                         struct error *err)
{
    int64_t failing_ns = deadline_in_ms(FAILING_MS), first_ns = 0;

    for (;;) {
        int64_t now_ns = clock_boot_ns();
        enum status status = fetch(scan, name, path, err);
        if (first_ns == 0)
            first_ns = now_ns;
        else if (status == STATUS_OK)
            scan->waited_ns += now_ns - first_ns;
        if (status == STATUS_OK ||
            deadline_passed(status == STATUS_NOT_FOUND ? until_ns : failing_ns) ||
            deadline_passed(scan->call->deadline_ns))
            return status;
        poll(NULL, 0, LOOK_MS); /* the pace of asking */
    }
}

static enum status read_one(struct scan *scan, const char *name, int64_t until_ns,
                            struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", scan->folder, name);
    enum status status = await(scan, name, path, until_ns, err);

    if (status != STATUS_OK)
        return status;
    scan_object(scan, name);
    return unlink(path) == 0 ? STATUS_OK : error_system(err, "could not remove %s", path);
}

/*
 * What nobody else can read comes one by one, is looked at, and goes again: there may be no room
 * for all of them. An archiver that fails, or brings none, has not shown that any is missing.
 */
static enum status read_through(struct scan *scan, int64_t wait_ms, int64_t *ret_waited_ms,
                                struct error *err)
{
    const json_t *params = scan->call->params, *names = json_object_get(params, "names"), *one;
    const char *stranger = json_text(params, "stranger", NULL);
    int64_t until_ns = deadline_in_ms(wait_ms);
    size_t i, came = 0;
    enum status status = STATUS_OK;

    json_array_foreach(names, i, one)
    {
        status = read_one(scan, json_string_value(one), until_ns, err);
        if (status != STATUS_OK && status != STATUS_NOT_FOUND)
            return status;
        came += status == STATUS_OK;
    }
    if (came == 0)
        return status;
    *ret_waited_ms = came == json_array_size(names) ? scan->waited_ns / NS_PER_MS : -1;
    /* a history that this cluster does not have, and a restore would follow */
    status = stranger != NULL ? read_one(scan, stranger, clock_boot_ns(), err) : STATUS_OK;
    if (status != STATUS_NOT_FOUND)
        return status;
    error_clear(err);
    return STATUS_OK;
}

/* --- all of it -------------------------------------------------------------------------------- */

static enum status scan_all(struct scan *scan, json_t **ret_result, struct error *err)
{
    static const char name[] = "archive.jsonl";
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", scan->call->session->spool, name);
    int64_t waited_ms = -1, wait_ms = json_number(scan->call->params, "wait_ms", 0);
    OWNED_FILE FILE *file = fopen(path, "we");

    if (file == NULL)
        return error_system(err, "could not create %s", path);
    scan->content = arena_alloc(arena, scan->segment_bytes);
    scan->file = file;
    scan->arena = arena;
    enum status status = json_object_get(scan->call->params, "fetch") != NULL
                             ? read_through(scan, wait_ms, &waited_ms, err)
                             : read_folder(scan, wait_ms, &waited_ms, err);
    if (status == STATUS_OK && fflush(file) != 0)
        status = error_system(err, "could not write %s", path);
    if (status != STATUS_OK)
        return status;
    *ret_result = json_pack("{s:s, s:I, s:I, s:I, s:I, s:I, s:I}", "file", name, "segments",
                            scan->segments, "histories", scan->histories, "wrong", scan->wrong,
                            "foreign", scan->foreign, "bytes", scan->bytes, "waited_ms", waited_ms);
    return STATUS_OK;
}

enum status archive_scan(const struct method_call *call, json_t **ret_result, struct error *err)
{
    struct scan scan = {.call = call,
                        .folder = json_text(call->params, "folder", ""),
                        .first = json_text(call->params, "first", ""),
                        .segment_bytes = (size_t) json_number(call->params, "segment_bytes", 0)};
    bool copied = json_object_get(call->params, "store") != NULL ||
                  json_object_get(call->params, "fetch") != NULL;
    enum status status = STATUS_OK;

    if (strlen(scan.first) != WAL_NAME_SIZE - 1 || scan.segment_bytes < HISTORY_MAX)
        return error_set(err, STATUS_INVALID, "archive.scan: \"%s\" is not a WAL segment name",
                         scan.first);
    if (copied)
        status = postgres_files_remove(call->session, scan.folder, call->deadline_ns, err);
    if (copied && status == STATUS_OK)
        status = postgres_files_create(call->session, scan.folder, err);
    if (status == STATUS_OK)
        status = scan_all(&scan, ret_result, err);
    struct error removal = {0};
    if (copied && postgres_files_remove(call->session, scan.folder, deadline_in_ms(CLEAN_MS),
                                        &removal) != STATUS_OK)
        log_error(&removal);
    return status;
}

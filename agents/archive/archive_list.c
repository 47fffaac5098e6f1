/* SPDX-License-Identifier: MIT */
/*
 * archive.list: reduces the names and times of all WAL files to three for each timeline, and omits
 * the timelines that ended before since_s. With segment_bytes it also names all files, as ranges.
 * It reads no file, so it needs no key of an encrypted archive.
 */
#include <errno.h>
#include <fcntl.h>
#include <fts.h>
#include <limits.h>
#include <search.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include "agents/archive/archive_methods.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/timestamp.h"
#include "lib/data/list.h"
#include "lib/os/container.h"
#include "lib/os/own_process.h"
#include "lib/os/program_output.h"
#include "lib/pg/newest_object.h"
#include "lib/pg/wal_segment.h"

enum { TIMELINE_DIGITS = 8, STORE_WORDS = 3 };

/* --- the summary ------------------------------------------------------------------------------ */

struct wal_file {
    char name[WAL_NAME_SIZE]; /* "": none */
    int64_t written_s;
};

struct timeline {
    struct wal_file oldest, newest, highest;
};

struct summary {
    struct arena *arena;
    int64_t since_s;
    void *timelines; /* a tree of tsearch() */
    bool keeps_all;
    LIST_OF(struct wal_file) all;
    struct archive_list_reply reply;
};

/* Without the archiver's suffixes; 0 unless it is a complete segment or a history file. */
static size_t name_length(const char *base)
{
    static const char history[] = ".history";
    static const char *const others[] = {".partial", ".backup", ".json", ".tmp", "_", OBJECT_KEPT};
    size_t digits = strspn(base, "0123456789ABCDEF");

    for (size_t i = 0; i < countof(others); i++)
        if (strstr(base + digits, others[i]) != NULL)
            return 0;
    if (digits == TIMELINE_DIGITS && strncmp(base + digits, history, strlen(history)) == 0)
        return digits + strlen(history);
    return digits == WAL_NAME_SIZE - 1 ? digits : 0;
}

static int by_timeline(const void *left, const void *right)
{
    const struct timeline *a = left, *b = right;

    return memcmp(a->oldest.name, b->oldest.name, TIMELINE_DIGITS);
}

static struct timeline *timeline_of(struct summary *summary, const struct wal_file *file)
{
    const struct timeline wanted = {.oldest = *file, .newest = *file};
    struct timeline **known = tfind(&wanted, &summary->timelines, by_timeline);

    if (known != NULL)
        return *known;
    struct timeline *added = arena_alloc(summary->arena, sizeof *added);
    *added = wanted;
    if (tsearch(added, &summary->timelines, by_timeline) == NULL)
        abort(); /* out of memory, as in an arena */
    return added;
}

static void free_tree(struct summary *summary)
{
    while (summary->timelines != NULL)
        tdelete(*(void **) summary->timelines, &summary->timelines, by_timeline);
}

static void consider(struct summary *summary, const char *object, int64_t written_s)
{
    const char *base = path_base(object);
    size_t length = name_length(base);
    struct wal_file file = {.written_s = written_s};

    if (length == 0)
        return;
    memcpy(file.name, base, length);
    if (summary->keeps_all)
        *LIST_ADD(summary->arena, summary->all) = file;
    struct timeline *timeline = timeline_of(summary, &file);
    if (written_s < timeline->oldest.written_s)
        timeline->oldest = file;
    if (written_s >= timeline->newest.written_s)
        timeline->newest = file;
    if (length == WAL_NAME_SIZE - 1 && written_s >= summary->since_s &&
        strcmp(file.name, timeline->highest.name) > 0)
        timeline->highest = file;
}

static void append(struct summary *summary, const struct wal_file *file)
{
    if (file->name[0] != '\0')
        LIST_ADD(summary->arena, summary->reply.files, .name = file->name,
                 .written_s = file->written_s);
}

static void append_timeline(const void *node, VISIT visit, void *argument)
{
    const struct timeline *timeline = *(struct timeline *const *) node;
    struct summary *summary = argument;

    if ((visit != postorder && visit != leaf) || timeline->newest.written_s < summary->since_s)
        return;
    append(summary, &timeline->oldest);
    append(summary, &timeline->newest);
    append(summary, &timeline->highest);
}

static int by_name(const void *left, const void *right)
{
    const struct wal_file *a = left, *b = right;

    return strcmp(a->name, b->name);
}

/* A file may be there twice, in different compressions. */
static bool continues(const char *before, const char *name, uint64_t segment_bytes)
{
    char next[WAL_NAME_SIZE] = "";
    uint32_t timeline;
    uint64_t lsn;

    if (wal_name_parse(before, segment_bytes, &timeline, &lsn))
        wal_name(timeline, lsn + segment_bytes, segment_bytes, next);
    return strcmp(name, next) == 0 || strcmp(name, before) == 0;
}

static void append_ranges(struct summary *summary, uint64_t segment_bytes)
{
    struct wal_file *all = summary->all.items;

    if (summary->all.count > 1)
        qsort(all, summary->all.count, sizeof *all, by_name);
    for (size_t first = 0, i = 0; i < summary->all.count; i++) {
        if (i + 1 < summary->all.count && continues(all[i].name, all[i + 1].name, segment_bytes))
            continue;
        LIST_ADD(summary->arena, summary->reply.ranges, all[first].name, all[i].name);
        first = i + 1;
    }
}

/* --- a program's listing ---------------------------------------------------------------------- */

/* Of WAL-G: obj 4096 2026-12-23 04:36:13.05 +0100 CET NAME. ordeal-s3 prints TIME in one word. */
static bool read_row(struct summary *summary, char *row)
{
    int64_t written_s;
    int start = 0;

    sscanf(row, "obj %*s %n", &start);
    if (start == 0)
        return true;
    if (!timestamp_parse(row + start, &written_s))
        return false;
    for (char *rest = row + start; rest != NULL;)
        consider(summary, strsep(&rest, " \n"), written_s);
    return true;
}

/* Of pgBackRest: ,"NAME":{"type":"file","size":4096,"time":1798000000} */
static bool read_member(struct summary *summary, char *member)
{
    static const char key[] = "\"time\":";
    const char *time = strstr(member, key);

    if (time == NULL)
        return strstr(member, "\"file\"") == NULL;
    int64_t written_s = strtoll(time + strlen(key), NULL, 10);
    strsep(&member, "\"");
    consider(summary, strsep(&member, "\""), written_s);
    return true;
}

static enum status read_listing(struct summary *summary, FILE *file, struct error *err)
{
    OWNED_MEMORY char *entry = NULL;
    size_t size = 0;

    if (fseek(file, 0, SEEK_SET) != 0)
        return error_system(err, "could not read the listing");
    bool is_json = ungetc(getc(file), file) == '{';
    while (getdelim(&entry, &size, is_json ? '}' : '\n', file) > 0)
        if (!(is_json ? read_member : read_row)(summary, entry))
            return error_set(err, STATUS_FAILED, "the listing has a file without a valid time");
    return ferror(file) ? error_system(err, "could not read the listing") : STATUS_OK;
}

/* The listing of a large archive exceeds what process_run() keeps. */
static enum status list_by(const struct method_call *call, const char *const *argv, pid_t container,
                           struct summary *summary, struct error *err)
{
    const struct process_spec spec = {
        .argv = argv, .user = call->session->database.owner, .container = container};
    OWNED_FD int null = open("/dev/null", O_RDONLY | O_CLOEXEC);
    OWNED_FD int errors = memfd_create("errors", MFD_CLOEXEC);
    OWNED_FILE FILE *output = fdopen(memfd_create("listing", MFD_CLOEXEC), "r");
    struct process process;
    int ending = 0;

    if (null < 0 || errors < 0 || output == NULL)
        return error_system(err, "could not create a file for the listing");
    TRY(process_start_on(&spec, (const int[]){null, fileno(output), errors}, &process, err));
    enum status status = process_reap(&process, call->deadline_ns, &ending, NULL);
    process_kill(&process);
    if (status == STATUS_OK && ending == 0)
        return read_listing(summary, output, err);
    status = status == STATUS_OK ? error_set(err, STATUS_FAILED, "%s failed", argv[0])
                                 : error_set(err, status, "%s did not finish in time", argv[0]);
    program_explain_file(errors, 0, err);
    return status;
}

/* --- without the archiver --------------------------------------------------------------------- */

static enum status list_store(const struct method_call *call, const char *const *store,
                              struct summary *summary, struct error *err)
{
    char program[PATH_MAX];
    const char *const argv[] = {program, "ends", store[0], store[1], store[2], NULL};

    TRY(own_program_beside(program, sizeof program, "ordeal-s3", err));
    return list_by(call, argv, 0, summary, err);
}

/* The archiver may have removed an entry meanwhile. */
static bool is_unreadable(const FTSENT *entry)
{
    return (entry->fts_info == FTS_DNR || entry->fts_info == FTS_NS ||
            entry->fts_info == FTS_ERR) &&
           (entry->fts_errno != ENOENT || entry->fts_level == 0);
}

static enum status list_directory(const char *path, struct summary *summary, struct error *err)
{
    char *const roots[] = {arena_strdup(summary->arena, path), NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_COMFOLLOW | FTS_NOCHDIR, NULL);
    enum status status = STATUS_OK;

    if (tree == NULL)
        return error_system(err, "could not read directory %s", path);
    for (const FTSENT *entry; status == STATUS_OK && (entry = fts_read(tree)) != NULL;) {
        if (entry->fts_info == FTS_F)
            consider(summary, entry->fts_path, entry->fts_statp->st_mtime);
        else if (is_unreadable(entry))
            status = error_set(err, STATUS_SYSTEM, "could not read %s: %s", entry->fts_path,
                               strerror(entry->fts_errno));
    }
    fts_close(tree);
    return status;
}

enum status archive_list(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct archive_list_request *request = call->request;
    const struct session_database *database = &call->session->database;
    OWNED_ARENA struct arena *arena = arena_new();
    __attribute__((cleanup(free_tree))) struct summary summary = {
        .arena = arena, .since_s = request->since_s, .keeps_all = request->segment_bytes.known};

    if (summary.keeps_all && request->segment_bytes.value < WAL_SEGMENT_LEAST)
        return error_set(err, STATUS_INVALID, "archive.list: segment_bytes is less than 1 MiB");
    archive_learn_secrets(call->session, request->argv.items);
    if (request->argv.count > 0)
        TRY(list_by(call, request->argv.items,
                    container_for_programs(database->data, database->container_data), &summary,
                    err));
    else if (request->store.count == STORE_WORDS)
        TRY(list_store(call, request->store.items, &summary, err));
    else if (request->folder != NULL)
        TRY(list_directory(request->folder, &summary, err));
    else
        return error_set(err, STATUS_INVALID, "archive.list: argv, store or folder is required");
    twalk_r(summary.timelines, append_timeline, &summary);
    append_ranges(&summary, (uint64_t) request->segment_bytes.value);
    *ret_result = JSON_FROM(archive_list_reply, &summary.reply);
    return STATUS_OK;
}

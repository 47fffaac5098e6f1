/* SPDX-License-Identifier: MIT */
/*
 * Several processes first sort out the valid files (page_readers.h). The others are read again
 * here.
 *
 * A read that overlaps a write can return a mix of the old and the new page, and the kernel can
 * hold a writer in the middle of a page for any time. So an invalid page is damaged only if it has
 * the same bytes after every write that was in progress has ended. The server's wait events show
 * those writes, on a standby too.
 *
 * Files and blocks that disappear were dropped or truncated. The catalogs are asked only about
 * a file with damage, which stands unless they show that it belongs to no relation.
 *
 * The owner of the data directory decides where its links lead, so all is read as that user.
 */
#include "agents/verify/page_scan.h"

#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/stat.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_local.h"
#include "agents/verify/orphan_file.h"
#include "agents/verify/page_readers.h"
#include "agents/verify/postgres_checks.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/os/work.h"

#define DIGITS "0123456789"

struct reader {
    struct page_scan *scan;
    unsigned char *pages, *earlier; /* a chunk, and its previous reading */
    int root;                       /* of the container, within which all paths lie; -1: none */
    struct acting *acting;
    bool *has_version; /* set when the tablespace being listed has this server's directory */
    struct arena *arena;
    struct relation_files *listed;
};

struct open_file {
    const char *path;
    int fd;
    uint32_t first_block;
};

/* 0 if there is no such entry. */
static mode_t type_of(const struct reader *reader, const char *path)
{
    OWNED_FD int fd = page_readers_open(reader->root, path, O_PATH | O_NOFOLLOW);
    struct stat info;

    return fd >= 0 && fstat(fd, &info) == 0 ? info.st_mode & S_IFMT : 0;
}

/* ---- the running server ---- */

/*
 * An index build writes pages before their WAL is flushed. A standby can write a page in the middle
 * of a record, but first advances its minimum recovery point.
 */
static enum status update_wal_end(struct page_scan *scan, struct error *err)
{
    static const char sql[] =
        "SELECT CASE WHEN pg_is_in_recovery() THEN greatest(pg_last_wal_replay_lsn(),"
        " (pg_control_recovery()).min_recovery_end_lsn) ELSE pg_current_wal_insert_lsn() END";
    char text[PG_LSN_TEXT_SIZE];

    if (scan->connection == NULL)
        return STATUS_OK;
    TRY(pg_query_text(scan->connection, sql, scan->deadline_ns, text, sizeof text, err));
    scan->rules.wal_end = pg_lsn_parse(text);
    return STATUS_OK;
}

/* Until each process that is changing a relation file now has been seen doing something else. */
static enum status await_writes(const struct page_scan *scan, struct error *err)
{
    static const char sql[] =
        "SELECT array_agg(pid) FROM pg_stat_get_activity(NULL)"
        " WHERE wait_event ~ '^(DataFile(Write|Extend|Truncate)|CopyFile(Write|Copy))$'"
        " AND ($1::int[] IS NULL OR pid = ANY ($1))";
    OWNED_ARENA struct arena *arena = arena_new();
    const char *writers = NULL;

    if (scan->connection == NULL)
        return STATUS_OK;
    do {
        OWNED_PG_RESULT PGresult *result = NULL;

        TRY(pg_query_params(scan->connection, sql, 1, &writers, scan->deadline_ns, &result, err));
        if (PQgetisnull(result, 0, 0))
            return STATUS_OK;
        writers = arena_strdup(arena, PQgetvalue(result, 0, 0));
    } while (postgres_wait_turn(scan->deadline_ns));
    return error_set(err, STATUS_TIMEOUT, "the writes of server processes %s did not end", writers);
}

/* ---- one file ---- */

static bool is_unlogged(const struct reader *reader, const char *path)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = path_base(path);
    int length = (int) (name - path) + (int) strspn(name, DIGITS);

    return type_of(reader, arena_printf(arena, "%.*s_init", length, path)) != 0;
}

/* The LSNs of an unlogged index come from a counter that has nothing to do with the WAL. */
static const char *problem_of(const struct reader *reader, const struct open_file *file,
                              const unsigned char *page, uint32_t block)
{
    struct data_page_rules rules = reader->scan->rules;
    const char *problem = data_page_problem(page, file->first_block + block, &rules);

    if (problem == NULL || !is_unlogged(reader, file->path))
        return problem;
    rules.wal_end = UINT64_MAX;
    return data_page_problem(page, file->first_block + block, &rules);
}

static const char *relative_name(const struct page_scan *scan, const char *path)
{
    return path + strlen(postgres_inner_data(scan->session)) + 1;
}

static void report(struct page_scan *scan, const char *path, uint32_t block, const char *problem)
{
    if (scan->bad++ >= POSTGRES_PROBLEMS_MAX)
        return;
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text =
        arena_printf(arena, "%s block %u %s", relative_name(scan, path), block, problem);
    json_array_append_new(scan->problems, json_lossy_string(text));
}

static enum status read_chunk(const struct reader *reader, const struct open_file *file,
                              uint32_t block, size_t *ret_length, struct error *err)
{
    size_t bytes = reader->scan->rules.bytes, length = 0;

    if (deadline_passed(reader->scan->deadline_ns))
        return error_set(err, STATUS_TIMEOUT, "timed out at block %u of %s", block, file->path);
    for (ssize_t got = 1; got > 0 && length < CHUNK_PAGES * bytes; length += (size_t) got) {
        got = pread(file->fd, reader->pages + length, CHUNK_PAGES * bytes - length,
                    (off_t) (block * bytes + length));
        if (got < 0)
            return error_system(err, "could not read block %zu of %s", block + length / bytes,
                                file->path);
    }
    *ret_length = length;
    return STATUS_OK;
}

/*
 * Returns those of the `suspects`, a bit for each page of the chunk, that are still undecided.
 * `settled`: the writes that overlapped the earlier reading have ended.
 */
static uint32_t check_pages(const struct reader *reader, const struct open_file *file,
                            uint32_t block, size_t length, uint32_t suspects, bool settled)
{
    size_t bytes = reader->scan->rules.bytes;
    uint32_t undecided = 0;

    for (uint32_t i = 0; i * bytes < length; i++) {
        const unsigned char *page = reader->pages + i * bytes;
        size_t present = length - i * bytes < bytes ? length - i * bytes : bytes;

        if ((suspects >> i & 1) == 0)
            continue;
        const char *problem = present < bytes ? data_page_part_problem(page, present)
                                              : problem_of(reader, file, page, block + i);
        if (problem != NULL && settled && memcmp(page, reader->earlier + i * bytes, present) == 0)
            report(reader->scan, file->path, block + i, problem);
        else if (problem != NULL)
            undecided |= 1U << i;
    }
    return undecided;
}

/* Most suspects are only newer than the known end of the WAL, so the first round does not wait. */
static enum status scan_chunk(const struct reader *reader, const struct open_file *file,
                              uint32_t block, struct error *err)
{
    struct page_scan *scan = reader->scan;
    size_t length = 0;

    TRY(read_chunk(reader, file, block, &length, err));
    scan->blocks += (json_int_t) (length / scan->rules.bytes);
    uint32_t suspects = check_pages(reader, file, block, length, UINT32_MAX, false);
    for (bool waits = false; suspects != 0; waits = true) {
        size_t earlier_length = length;

        if (waits)
            TRY(await_writes(scan, err));
        memcpy(reader->earlier, reader->pages, length);
        TRY(read_chunk(reader, file, block, &length, err));
        TRY(update_wal_end(scan, err));
        suspects =
            check_pages(reader, file, block, length, suspects, waits && length == earlier_length);
    }
    work_reached(scan->blocks * (int64_t) scan->rules.bytes);
    return STATUS_OK;
}

/* After a failure to open `path`. A link that leads nowhere was not dropped. */
static enum status fail_unless_dropped(const struct reader *reader, const char *path,
                                       struct error *err)
{
    int cause = errno;

    if (cause == ENOENT && type_of(reader, path) != S_IFLNK)
        return STATUS_OK;
    errno = cause;
    return error_system(err, "could not open %s", path);
}

/* "16384", "16384.2", "16384_vm.1": the segment's number, -1 for any other file. */
static long segment_of(const char *name)
{
    static const char *const forks[] = {"_fsm", "_vm", "_init"};
    size_t digits = strspn(name, DIGITS);
    const char *rest = name + digits;

    if (digits == 0)
        return -1;
    for (size_t i = 0; i < countof(forks); i++)
        if (strncmp(name + digits, forks[i], strlen(forks[i])) == 0)
            rest += strlen(forks[i]);
    if (*rest == '\0')
        return 0;
    if (*rest != '.' || rest[1] < '1' || rest[1 + strspn(rest + 1, DIGITS)] != '\0')
        return -1;
    return strtol(rest + 1, NULL, 10);
}

/* `earlier` is the count of problems before this file. */
static enum status forget_if_orphan(const struct reader *reader, const char *path,
                                    json_int_t earlier, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct page_scan *scan = reader->scan;
    json_t *first = json_array_get(scan->problems, (size_t) earlier);
    struct error doubt = {0};
    bool orphan = false;

    acting_end(reader->acting); /* the owner cannot read the agent's password files */
    enum status status =
        orphan_file_check(scan->session, scan->connection, relative_name(scan, path),
                          scan->deadline_ns, &orphan, &doubt);
    if (status == STATUS_OK && orphan) {
        scan->bad = earlier;
        while (json_array_size(scan->problems) > (size_t) earlier)
            json_array_remove(scan->problems, (size_t) earlier);
        if (scan->orphans != NULL && json_array_size(scan->orphans) < POSTGRES_PROBLEMS_MAX)
            json_array_append_new(scan->orphans, json_lossy_string(relative_name(scan, path)));
    } else if (status != STATUS_OK && first != NULL) {
        const char *text =
            arena_printf(arena, "%s (could not tell whether a relation uses the file: %s)",
                         json_string_value(first), doubt.message);
        json_array_set_new(scan->problems, (size_t) earlier, json_lossy_string(text));
    }
    return acting_begin(scan->session, reader->acting, err);
}

static enum status scan_file(const struct reader *reader, const struct relation_file *listed,
                             struct error *err)
{
    const char *path = listed->path;
    off_t bytes = (off_t) reader->scan->rules.bytes;
    json_int_t earlier = reader->scan->bad;
    struct stat info;

    OWNED_FD int fd = page_readers_open(reader->root, path, O_RDONLY | O_NONBLOCK | O_NOCTTY);
    if (fd < 0 || fstat(fd, &info) != 0)
        return fail_unless_dropped(reader, path, err);
    off_t blocks = info.st_size / bytes;
    if (!S_ISREG(info.st_mode) || blocks > reader->scan->segment_blocks)
        return error_set(err, STATUS_INVALID, "%s is not a regular file of at most segment_size",
                         path);
    const struct open_file file = {path, fd, listed->first_block};
    posix_fadvise(fd, 0, 0, POSIX_FADV_SEQUENTIAL);
    for (off_t block = 0; block * bytes < info.st_size; block += CHUNK_PAGES)
        TRY(scan_chunk(reader, &file, (uint32_t) block, err));
    if (reader->scan->bad > earlier && reader->scan->connection != NULL)
        return forget_if_orphan(reader, path, earlier, err);
    return STATUS_OK;
}

/* `listing` is how the search for the files has ended. Damage in those that it found comes first.
 */
static enum status scan_listed(const struct reader *reader, enum status listing, struct error *err)
{
    struct relation_files suspects = {0};

    TRY(page_readers_run(reader->arena, reader->scan, reader->root, *reader->listed, update_wal_end,
                         &suspects, err));
    *reader->listed = (struct relation_files){0};
    if (suspects.count > 0)
        work_begin("verifying pages again", 0, NULL);
    EACH (file, suspects)
        TRY(scan_file(reader, file, err));
    return listing;
}

/* ---- directories ---- */

static enum status list_file(const struct reader *reader, const char *path, struct error *)
{
    long segment = segment_of(path_base(path));

    if (segment >= 0)
        LIST_ADD(reader->arena, *reader->listed, arena_strdup(reader->arena, path),
                 (uint32_t) segment * reader->scan->segment_blocks);
    return STATUS_OK;
}

static enum status list_entries(const struct reader *reader, const char *directory,
                                enum status (*visit)(const struct reader *reader, const char *path,
                                                     struct error *err),
                                struct error *err)
{
    int fd = page_readers_open(reader->root, directory, O_RDONLY | O_DIRECTORY);
    OWNED_DIR DIR *entries = fd >= 0 ? fdopendir(fd) : NULL;

    if (entries == NULL)
        return fail_unless_dropped(reader, directory, err);
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();

        errno = 0;
        const struct dirent *entry = readdir(entries);
        if (entry == NULL)
            return errno == 0 ? STATUS_OK : error_system(err, "could not list %s", directory);
        TRY(visit(reader, tree_path(arena, directory, entry->d_name), err));
    }
}

static bool is_oid(const char *name)
{
    return name[strspn(name, DIGITS)] == '\0';
}

static enum status list_database(const struct reader *reader, const char *path, struct error *err)
{
    if (!is_oid(path_base(path)))
        return STATUS_OK;
    return list_entries(reader, path, list_file, err);
}

static int major_version(const struct page_scan *scan)
{
    return scan->connection != NULL ? PQserverVersion(scan->connection) / 10000
                                    : scan->session->database.version;
}

/* Servers of other major versions may share a tablespace's directory. */
static enum status list_version(const struct reader *reader, const char *path, struct error *err)
{
    char own[32];

    snprintf(own, sizeof own, "PG_%d_", major_version(reader->scan));
    if (strncmp(path_base(path), own, strlen(own)) != 0)
        return STATUS_OK;
    *reader->has_version = true;
    return list_entries(reader, path, list_database, err);
}

static enum status list_tablespace(const struct reader *reader, const char *path, struct error *err)
{
    if (!is_oid(path_base(path)))
        return STATUS_OK;
    *reader->has_version = false;
    TRY(list_entries(reader, path, list_version, err));
    if (*reader->has_version || type_of(reader, path) == 0)
        return STATUS_OK;
    return error_set(err, STATUS_NOT_FOUND, "tablespace %s has no directory PG_%d_*", path,
                     major_version(reader->scan));
}

enum status page_scan_run(struct page_scan *scan, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_ACTING struct acting acting = {0};
    const char *data = postgres_inner_data(scan->session);
    pid_t container = container_for_programs(scan->session->database.data,
                                             scan->session->database.container_data);
    OWNED_FD int root = container != 0 ? container_root(container) : -1;
    bool has_version = false;
    struct relation_files listed = {0};
    const struct reader reader = {scan,
                                  arena_array(arena, CHUNK_PAGES, scan->rules.bytes),
                                  arena_array(arena, CHUNK_PAGES, scan->rules.bytes),
                                  root,
                                  &acting,
                                  &has_version,
                                  arena,
                                  &listed};

    if (container != 0 && root < 0)
        return error_set(err, STATUS_NOT_FOUND, "the container of PostgreSQL is not running");
    work_begin("verifying pages", 0, NULL);
    TRY(acting_begin(scan->session, &acting, err));
    enum status status = list_entries(&reader, tree_path(arena, data, "base"), list_database, err);
    if (status == STATUS_OK)
        status = list_entries(&reader, tree_path(arena, data, "pg_tblspc"), list_tablespace, err);
    TRY(scan_listed(&reader, status, err));
    if (scan->blocks == 0)
        return error_set(err, STATUS_NOT_FOUND, "found no files of a database in %s", data);
    status = list_entries(&reader, tree_path(arena, data, "global"), list_file, err);
    TRY(scan_listed(&reader, status, err));
    /* A container that ends takes its mounts along, and all files then look dropped. */
    if (type_of(&reader, tree_path(arena, data, "base")) == 0)
        return error_set(err, STATUS_NOT_FOUND, "%s disappeared during the check", data);
    if (type_of(&reader, tree_path(arena, data, "pg_tblspc")) == 0)
        return error_set(err, STATUS_NOT_FOUND, "%s/pg_tblspc is missing", data);
    return STATUS_OK;
}

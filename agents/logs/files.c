/* SPDX-License-Identifier: MIT */
#include "agents/logs/files.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <glob.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"

enum { FILES_MAX = 900 }; /* all are open at once, within the usual limit of 1024 */
enum { MARKED_FILES = 64, CHECKED_BYTES = 1024, CHUNK_BYTES = 64 * 1024 };

struct log_file {
    const char *path;
    int fd;
    struct stat info;
};

/* The most recently modified files that may be read, oldest first. */
struct log_files {
    size_t count, most;
    struct log_file items[FILES_MAX + 1];
    struct error problem; /* why the last of the others may not */
};

#define OWNED_FILES __attribute__((cleanup(close_files)))

static void close_files(struct log_files *files)
{
    for (size_t i = 0; i < files->count; i++)
        close(files->items[i].fd);
}

static int64_t modified_ns(const struct log_file *file)
{
    return file->info.st_mtim.tv_sec * NS_PER_SECOND + file->info.st_mtim.tv_nsec;
}

/* Within one tick of the clock, "x.log.1" is older than "x.log". */
static int by_age(const void *left, const void *right)
{
    const struct log_file *a = left, *b = right;

    if (modified_ns(a) != modified_ns(b))
        return modified_ns(a) < modified_ns(b) ? -1 : 1;
    return strcmp(b->path, a->path);
}

static void keep(struct log_files *files, struct log_file file)
{
    for (size_t i = 0; i < files->count; i++) {
        if (files->items[i].info.st_dev == file.info.st_dev &&
            files->items[i].info.st_ino == file.info.st_ino) {
            close(file.fd);
            return;
        }
    }
    files->items[files->count++] = file;
    qsort(files->items, files->count, sizeof file, by_age);
    if (files->count > files->most) {
        close(files->items[0].fd);
        memmove(files->items, files->items + 1, --files->count * sizeof file);
    }
}

static void open_matches(const struct log_access *access, const char *pattern, const char *written,
                         struct log_files *files)
{
    glob_t matches = {0};

    if (glob(pattern, 0, NULL, &matches) != 0 && files->problem.code == STATUS_OK)
        error_set(&files->problem, STATUS_NOT_FOUND, "no file matches %s", pattern);
    for (size_t i = 0; i < matches.gl_pathc; i++) {
        struct log_file file = {.path = arena_strdup(access->arena, matches.gl_pathv[i])};
        if (log_access_open(access, file.path, written, &file.fd, &file.info, &files->problem) ==
            STATUS_OK)
            keep(files, file);
        else
            error_context(&files->problem, "%s", pattern);
    }
    globfree(&matches);
}

static void open_files(const struct log_access *access, json_t *patterns, struct log_files *files)
{
    const char *pattern;
    const json_t *written;

    json_object_foreach(patterns, pattern, written)
    {
        open_matches(access, pattern, json_string_value(written), files);
    }
}

/* -1 when the file is shorter. */
static int64_t checksum_before(const struct log_file *file, int64_t offset)
{
    char bytes[CHECKED_BYTES];
    int64_t length = offset < CHECKED_BYTES ? offset : CHECKED_BYTES;

    if (length < 0 || pread(file->fd, bytes, (size_t) length, offset - length) != length)
        return -1;
    return crc32c(bytes, (size_t) length);
}

static json_t *position_of(const struct log_file *file)
{
    return json_pack("{s:s, s:I, s:I}", "path", file->path, "size", (json_int_t) file->info.st_size,
                     "crc", (json_int_t) checksum_before(file, file->info.st_size));
}

/* Each start overwrites postmaster.opts, and a rewind or rebuild removes it. Zeros: it is gone. */
struct server {
    int64_t created; /* that file's time of birth, or its inode if the file system keeps none */
    int64_t started_ns, pid;
};

static int64_t ns_of(struct statx_timestamp time)
{
    return time.tv_sec * NS_PER_SECOND + time.tv_nsec;
}

static struct server server_of(const struct log_reader *reader)
{
    struct statx info;

    if (reader->data == NULL ||
        statx(AT_FDCWD, arena_printf(reader->access->arena, "%s/postmaster.opts", reader->data),
              AT_SYMLINK_NOFOLLOW, STATX_BASIC_STATS | STATX_BTIME, &info) != 0)
        return (struct server){0};
    return (struct server){(info.stx_mask & STATX_BTIME) != 0 ? ns_of(info.stx_btime)
                                                              : (int64_t) info.stx_ino,
                           ns_of(info.stx_mtime), pg_postmaster(reader->data)};
}

static void set_mark(json_t *mark, const struct log_files *files, struct server server)
{
    json_t *positions = json_array();

    for (size_t i = 0; i < files->count; i++)
        if (files->items[i].info.st_size > 0)
            json_array_append_new(positions, position_of(&files->items[i]));
    json_object_set_new(mark, "positions", positions);
    json_object_set_new(mark, "started_ns", json_integer(server.started_ns));
    if (server.created != 0)
        json_object_set_new(mark, "created", json_integer(server.created));
    json_object_set_new(mark, "pid", json_integer(server.pid));
}

void log_files_mark(const struct log_reader *reader, json_t *mark)
{
    OWNED_FILES struct log_files files = {.most = MARKED_FILES};
    struct server server = server_of(reader);

    open_files(reader->access, json_object_get(mark, "files"), &files);
    set_mark(mark, &files, server);
}

bool log_is_inside(struct arena *arena, const char *path, const char *data)
{
    return path_is_within(path, data) || path_is_within(path, path_resolved(arena, data));
}

/* --- reading --------------------------------------------------------------------------------- */

static bool has_position(const struct log_file *file, const json_t *position)
{
    int64_t checksum = checksum_before(file, json_number(position, "size", -1));

    return checksum >= 0 && checksum == json_number(position, "crc", -1);
}

static int64_t start_of(const struct log_file *file, const json_t *positions)
{
    int64_t start = 0;

    for (size_t i = 0; i < json_array_size(positions); i++) { /* most files have not changed */
        const json_t *position = json_array_get(positions, i);
        if (json_number(position, "size", 0) == file->info.st_size && has_position(file, position))
            return file->info.st_size;
    }
    for (size_t i = 0; i < json_array_size(positions); i++) {
        const json_t *position = json_array_get(positions, i);
        if (json_number(position, "size", 0) > start && has_position(file, position))
            start = json_number(position, "size", 0);
    }
    return start;
}

/* The rest of a line that began before the run could be the second half of a secret. */
static int64_t next_line(const struct log_file *file, int64_t offset)
{
    char byte = '\0';

    while (offset > 0 && pread(file->fd, &byte, 1, offset - 1) == 1 && byte != '\n')
        offset++;
    return offset;
}

/* The end of the last `text` between `start` and `end`, or 0. */
static int64_t after_last(const struct log_file *file, const char *text, int64_t start, int64_t end)
{
    char chunk[CHECKED_BYTES * 4];
    int64_t length = (int64_t) strlen(text);

    while (end - start >= length) {
        int64_t from = end - start > (int64_t) sizeof chunk ? end - (int64_t) sizeof chunk : start;

        if (pread(file->fd, chunk, (size_t) (end - from), from) != end - from)
            return 0;
        for (; end - length >= from; end--)
            if (memcmp(chunk + (end - length - from), text, (size_t) length) == 0)
                return end;
    }
    return 0;
}

/* The version in "starting PostgreSQL 17.2 on x86_64, compiled by gcc" is never translated. */
static const char start_sign[] = ", compiled by ";

static int64_t latest_start(const struct log_file *file)
{
    int64_t found = after_last(file, start_sign, 0, file->info.st_size);

    return found > 0 ? after_last(file, "\n", 0, found) : file->info.st_size;
}

static bool is_compressed(const char *path)
{
    static const char *const names[] = {"*.gz", "*.xz", "*.bz2", "*.zst", "*.lz4"};

    for (size_t i = 0; i < countof(names); i++)
        if (fnmatch(names[i], path, 0) == 0)
            return true;
    return false;
}

static void note(const struct log_reader *reader, const char *path, const char *text)
{
    reader->take(reader->argument,
                 (struct log_part){.path = arena_printf(reader->access->arena, "%s %s", path, text),
                                   .fd = -1});
}

static void read_from(const struct log_reader *reader, const struct log_file *file, int64_t start)
{
    start = next_line(file, start);
    if (start >= file->info.st_size)
        return;
    if (is_compressed(file->path))
        note(reader, file->path, "is compressed and was not read");
    else
        reader->take(reader->argument,
                     (struct log_part){file->path, file->fd, start, file->info.st_size});
}

static void read_new(const struct log_reader *reader, const struct log_file *file,
                     const json_t *mark)
{
    int64_t start = start_of(file, json_object_get(mark, "positions"));

    /* some file systems keep whole seconds only */
    if (start > 0 || modified_ns(file) >= json_number(mark, "wall_ns", 0) - NS_PER_SECOND)
        read_from(reader, file, start);
}

static const struct log_file *file_with(const struct log_files *files, const json_t *position)
{
    for (size_t i = files->count; i > 0; i--)
        if (has_position(&files->items[i - 1], position))
            return &files->items[i - 1];
    return NULL;
}

/*
 * While the server is down, pg_rewind may be adding files. It may also extend the newest one, if
 * the source was cloned from this node: those lines begin with the start of the source.
 */
static void read_last_lines(const struct log_reader *reader, const struct log_file *own,
                            json_t *position)
{
    int64_t start = json_number(position, "size", 0);

    if (own == NULL || after_last(own, start_sign, start, own->info.st_size) > 0)
        return;
    OWNED_JSON json_t *end = position_of(own);
    read_from(reader, own, start);
    json_object_update(position, end);
}

static void read_files(const struct log_reader *reader, const struct log_files *files,
                       struct server server, json_t *mark)
{
    json_t *positions = json_object_get(mark, "positions");
    json_t *newest = json_array_get(positions, json_array_size(positions) - 1);
    const struct log_file *own = file_with(files, newest);
    bool same_start = server.started_ns == json_number(mark, "started_ns", 0);
    bool was_stopped = reader->data != NULL && (!same_start || server.pid == 0 ||
                                                server.pid != json_number(mark, "pid", 0));
    bool restarted = !same_start && server.started_ns != 0 &&
                     modified_ns(&files->items[files->count - 1]) >= server.started_ns;
    bool lost = (newest != NULL && own == NULL) ||
                server.created != json_number(mark, "created", server.created);

    if (reader->again && was_stopped && !restarted) {
        read_last_lines(reader, own, newest);
        return;
    }
    if (lost && was_stopped)
        note(reader, reader->data,
             "was rewound, rebuilt or damaged; the log continues at the server's next start");
    else if (lost)
        note(reader, json_text(newest, "path", ""),
             "was truncated or removed during the run; lines may be missing");
    for (size_t i = 0; i < files->count; i++) {
        const struct log_file *file = &files->items[i];

        if (!lost || !was_stopped ||
            !log_is_inside(reader->access->arena, file->path, reader->data))
            read_new(reader, file, mark);
        else if (restarted && modified_ns(file) >= server.started_ns)
            read_from(reader, file, latest_start(file));
    }
    set_mark(mark, files, server);
}

enum status log_files_read(const struct log_reader *reader, json_t *mark, struct error *err)
{
    OWNED_FILES struct log_files files = {.most = FILES_MAX};
    struct server server = server_of(reader);

    open_files(reader->access, json_object_get(mark, "files"), &files);
    if (files.count == 0)
        return error_set(err, files.problem.code, "%s", files.problem.message);
    if (!reader->again && files.count == FILES_MAX &&
        modified_ns(&files.items[0]) >= json_number(mark, "wall_ns", 0))
        note(reader, files.items[0].path, "is the oldest file that was read: there are too many");
    for (size_t i = 0; reader->again && i < files.count; i++)
        if (!is_compressed(files.items[i].path))
            files.items[i].info.st_size =
                after_last(&files.items[i], "\n", 0, files.items[i].info.st_size);
    read_files(reader, &files, server, mark);
    return STATUS_OK;
}

/* --- into an excerpt -------------------------------------------------------------------------- */

void log_copy_to_excerpt(struct excerpt *excerpt, struct log_part part, int64_t offset, bool csv)
{
    char chunk[CHUNK_BYTES];

    excerpt_note(excerpt, "%s from byte %lld", part.path, (long long) part.from);
    if (excerpt->filter != NULL)
        *excerpt->filter = (struct log_filter){.csv = csv,
                                               .of_manager = excerpt->filter->of_manager,
                                               .of_dcs = excerpt->filter->of_dcs};
    for (int64_t left = part.to - part.from; left > 0;) {
        ssize_t length =
            pread(part.fd, chunk, (size_t) (left < CHUNK_BYTES ? left : CHUNK_BYTES), offset);
        if (length <= 0) {
            excerpt_note(excerpt, "could not read %s beyond byte %lld", part.path,
                         (long long) (part.to - left));
            return;
        }
        excerpt_add(excerpt, chunk, (size_t) length);
        offset += length;
        left -= length;
    }
}

void log_part_to_excerpt(void *excerpt, struct log_part part)
{
    if (part.fd < 0)
        excerpt_note(excerpt, "%s", part.path);
    else
        log_copy_to_excerpt(excerpt, part, part.from, log_file_is_csv(part.path, part.fd));
}

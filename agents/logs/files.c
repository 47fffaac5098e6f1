/* SPDX-License-Identifier: MIT */
#include "agents/logs/files.h"

#include <fnmatch.h>
#include <glob.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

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

json_t *log_files_mark(const struct log_access *access, json_t *patterns)
{
    OWNED_FILES struct log_files files = {.most = MARKED_FILES};
    json_t *positions = json_array();

    open_files(access, patterns, &files);
    for (size_t i = 0; i < files.count; i++) {
        const struct log_file *file = &files.items[i];
        json_array_append_new(positions,
                              json_pack("{s:s, s:I, s:I}", "path", file->path, "size",
                                        (json_int_t) file->info.st_size, "crc",
                                        (json_int_t) checksum_before(file, file->info.st_size)));
    }
    return positions;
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

static void copy(const struct log_file *file, int64_t from, int64_t to, struct excerpt *excerpt)
{
    char chunk[CHUNK_BYTES];

    while (from < to) {
        ssize_t length = pread(file->fd, chunk,
                               (size_t) (to - from < CHUNK_BYTES ? to - from : CHUNK_BYTES), from);
        if (length <= 0) {
            excerpt_note(excerpt, "could not read %s beyond byte %lld", file->path,
                         (long long) from);
            return;
        }
        excerpt_add(excerpt, chunk, (size_t) length);
        from += length;
    }
}

static bool is_compressed(const char *path)
{
    static const char *const names[] = {"*.gz", "*.xz", "*.bz2", "*.zst", "*.lz4"};

    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (fnmatch(names[i], path, 0) == 0)
            return true;
    return false;
}

static void read_from(const struct log_file *file, int64_t start, struct excerpt *excerpt)
{
    int64_t end = file->info.st_size;

    if (start >= end)
        return;
    if (is_compressed(file->path)) {
        excerpt_note(excerpt, "%s is compressed and was not read", file->path);
        return;
    }
    excerpt_note(excerpt, "%s from byte %lld", file->path, (long long) start);
    if (excerpt->filter != NULL)
        *excerpt->filter = (struct log_filter){.csv = log_file_is_csv(file->path, file->fd)};
    copy(file, start, end, excerpt);
}

/* The newest file at the start is the one that the first lines of the run went to. */
static void note_loss(const struct log_files *files, const json_t *positions,
                      struct excerpt *excerpt)
{
    const json_t *newest = json_array_get(positions, json_array_size(positions) - 1);

    for (size_t i = 0; i < files->count; i++)
        if (has_position(&files->items[i], newest))
            return;
    if (newest != NULL)
        excerpt_note(excerpt, "%s was truncated or removed during the run; lines may be missing",
                     json_text(newest, "path", ""));
}

enum status log_files_read(const struct log_access *access, json_t *patterns,
                           const json_t *positions, int64_t since_wall_ns, struct excerpt *excerpt,
                           struct error *err)
{
    OWNED_FILES struct log_files files = {.most = FILES_MAX};

    open_files(access, patterns, &files);
    if (files.count == 0)
        return error_set(err, files.problem.code, "%s", files.problem.message);
    if (files.count == FILES_MAX && modified_ns(&files.items[0]) >= since_wall_ns)
        excerpt_note(excerpt, "only the newest %d files were read", FILES_MAX);
    note_loss(&files, positions, excerpt);
    for (size_t i = 0; i < files.count; i++) {
        const struct log_file *file = &files.items[i];
        int64_t start = start_of(file, positions);
        /* some file systems keep whole seconds only */
        if (start > 0 || modified_ns(file) >= since_wall_ns - NS_PER_SECOND)
            read_from(file, next_line(file, start), excerpt);
    }
    return STATUS_OK;
}

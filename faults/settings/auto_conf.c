/* SPDX-License-Identifier: MIT */
#include "faults/settings/auto_conf.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <strings.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"

#define FILE_NAME "postgresql.auto.conf"
enum { TURN_MS = 10 };

static const char blank[] = " \t\r";

/* --- text ------------------------------------------------------------------------------------ */

/* Is this line one of that name? Then `ret_value` is where its value begins. */
static bool line_is_of(const char *line, const char *name, const char **ret_value)
{
    size_t length = strlen(name);
    const char *at = line + strspn(line, blank);

    if (strncasecmp(at, name, length) != 0 || strchr(" \t=", at[length]) == NULL)
        return false;
    at += length + strspn(at + length, blank);
    at += *at == '=';
    *ret_value = at + strspn(at, blank);
    return at[0] != '\0';
}

static size_t line_length(const char *line)
{
    size_t length = strcspn(line, "\n");

    return length + (line[length] == '\n');
}

/* The character that the backslash at `*at` stands for; `*at` moves to the escape's last byte. */
static char unescape(const char **at)
{
    static const char letters[] = "bfnrt", meant[] = "\b\f\n\r\t";
    const char *letter = strchr(letters, *++*at);
    unsigned code = 0;
    size_t digits = 0;

    if (letter != NULL)
        return meant[letter - letters];
    for (; digits < 3 && (*at)[digits] >= '0' && (*at)[digits] <= '7'; digits++)
        code = code * 8 + (unsigned) ((*at)[digits] - '0');
    if (digits == 0)
        return **at;
    *at += digits - 1;
    return (char) code;
}

/* Without the quotes around it, and those inside single again. */
static const char *unquote(struct arena *arena, const char *value)
{
    char *text = arena_strndup(arena, value, strcspn(value, "\n"));
    char *to = text;

    if (text[0] != '\'') {
        text[strcspn(text, " \t\r#")] = '\0';
        return text;
    }
    for (const char *from = text + 1; *from != '\0'; from++) {
        if (from[0] == '\'' && from[1] != '\'')
            break;
        if (from[0] == '\\' && from[1] != '\0') {
            *to++ = unescape(&from);
            continue;
        }
        from += from[0] == '\'';
        *to++ = *from;
    }
    *to = '\0';
    return text;
}

const char *auto_conf_value(struct arena *arena, const char *text, const char *name)
{
    const char *found = NULL, *value = NULL;

    for (const char *line = text; *line != '\0'; line += line_length(line))
        if (line_is_of(line, name, &value))
            found = value;
    return found == NULL ? NULL : unquote(arena, found);
}

void auto_conf_replace(const char *text, const char *name, const char *value,
                       struct buffer *ret_text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *unused = NULL;

    for (const char *line = text; *line != '\0'; line += line_length(line))
        if (!line_is_of(line, name, &unused))
            buffer_append(ret_text, line, line_length(line));
    if (value == NULL)
        return;
    if (ret_text->length > 0 && ret_text->data[ret_text->length - 1] != '\n')
        buffer_puts(ret_text, "\n");
    buffer_printf(ret_text, "%s = %s\n", name, quote_setting(arena, value));
}

/* --- the file -------------------------------------------------------------------------------- */

static enum status open_folder(const char *data_directory, int *ret_fd, struct error *err)
{
    OWNED_FD int folder = open(data_directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (folder >= 0 && faccessat(folder, "PG_VERSION", F_OK, 0) == 0) {
        *ret_fd = take_fd(&folder);
        return STATUS_OK;
    }
    return error_set(err, errno == ENOENT ? STATUS_NOT_FOUND : STATUS_SYSTEM,
                     "no PostgreSQL data directory in %s: %s", data_directory, strerror(errno));
}

enum status auto_conf_read(const char *data_directory, struct buffer *text, struct error *err)
{
    OWNED_FD int folder = -1;
    char chunk[4096];
    ssize_t count;

    TRY(open_folder(data_directory, &folder, err));
    OWNED_FD int fd = openat(folder, FILE_NAME, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT)
        return STATUS_OK;
    while ((count = read(fd, chunk, sizeof chunk)) > 0)
        buffer_append(text, chunk, (size_t) count);
    if (fd < 0 || count < 0)
        return error_system(err, "could not read %s/" FILE_NAME, data_directory);
    return text->overflow ? error_set(err, STATUS_INVALID, "%s/" FILE_NAME " is longer than %zu",
                                      data_directory, text->maximum)
                          : STATUS_OK;
}

enum status auto_conf_write(const char *data_directory, const struct buffer *text,
                            struct error *err)
{
    /* ALTER SYSTEM's own name for it: what a death leaves there PostgreSQL writes over */
    static const char temporary[] = FILE_NAME ".tmp";
    OWNED_FD int folder = -1;
    struct stat before;

    TRY(open_folder(data_directory, &folder, err));
    if (fstatat(folder, FILE_NAME, &before, AT_SYMLINK_NOFOLLOW) != 0 &&
        fstatat(folder, "PG_VERSION", &before, AT_SYMLINK_NOFOLLOW) != 0)
        return error_system(err, "could not stat %s/" FILE_NAME, data_directory);
    /* the folder belongs to another user: never follow what that user may have put there */
    unlinkat(folder, temporary, 0);
    OWNED_FD int fd =
        openat(folder, temporary, O_WRONLY | O_CREAT | O_EXCL | O_NOFOLLOW | O_CLOEXEC, 0600);
    if (fd < 0 || fchown(fd, before.st_uid, before.st_gid) != 0 ||
        fchmod(fd, before.st_mode & 0777) != 0 || !file_write_all(fd, text->data, text->length) ||
        fsync(fd) != 0 || renameat(folder, temporary, folder, FILE_NAME) != 0 || fsync(folder) != 0)
        return error_system(err, "could not write %s/" FILE_NAME, data_directory);
    return STATUS_OK;
}

/* On the folder around the data, which is the same one before and after a copy was put in place. */
enum status auto_conf_lock(const char *data_directory, int64_t deadline_ns, int *ret_fd,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *parent = arena_strdup(arena, data_directory);

    for (size_t length = strlen(parent); length > 1 && parent[length - 1] == '/'; length--)
        parent[length - 1] = '\0';
    char *slash = strrchr(parent, '/');
    if (slash == NULL)
        return error_set(err, STATUS_INVALID, "%s is not an absolute path", data_directory);
    slash[slash == parent] = '\0';
    OWNED_FD int fd = open(parent, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_system(err, "could not open %s", parent);
    while (flock(fd, LOCK_EX | LOCK_NB) != 0) {
        if (errno != EWOULDBLOCK && errno != EINTR)
            return error_system(err, "could not lock %s", parent);
        if (!wait_more(deadline_ns, TURN_MS))
            return error_set(err, STATUS_CONFLICT, "the server in %s is being copied or started",
                             data_directory);
    }
    *ret_fd = take_fd(&fd);
    return STATUS_OK;
}

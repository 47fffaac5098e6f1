/* SPDX-License-Identifier: MIT */
#include "agents/core/halt_file.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/protocol/protocol.h"

static const char file_name[] = "halt";

/* --- reading --------------------------------------------------------------------------------- */

/* The file is anybody's, and its text goes into messages and JSON. */
static void take_text(char *target, size_t size, const char *text, size_t length)
{
    if (length >= size)
        length = size - 1;
    memcpy(target, text, length);
    target[length] = '\0';
    for (char *c = target; *c != '\0'; c++)
        if ((unsigned char) *c < ' ' || *c == 0x7f)
            *c = ' ';
    OWNED_JSON json_t *valid = json_string(target);
    for (char *c = target; valid == NULL && *c != '\0'; c++)
        if ((unsigned char) *c >= 0x80)
            *c = '?';
}

static void read_lines(int fd, struct halt *halt)
{
    char text[sizeof halt->reason + sizeof halt->by] = "";
    ssize_t count = read(fd, text, sizeof text - 1);

    if (count <= 0)
        return;
    size_t length = strcspn(text, "\n");
    take_text(halt->reason, sizeof halt->reason, text, length);
    const char *second = text[length] == '\n' ? text + length + 1 : "";
    if (strncmp(second, "by ", 3) == 0)
        take_text(halt->by, sizeof halt->by, second + 3, strcspn(second + 3, "\n"));
}

static void name_owner(uid_t uid, struct halt *halt)
{
    const struct passwd *entry = getpwuid(uid);

    if (entry != NULL)
        take_text(halt->by, sizeof halt->by, entry->pw_name, strlen(entry->pw_name));
    else
        snprintf(halt->by, sizeof halt->by, "user %u", (unsigned) uid);
}

bool halt_read(const char *state_folder, struct halt *ret_halt)
{
    OWNED_FD int folder = open(state_folder, O_PATH | O_DIRECTORY | O_CLOEXEC);
    struct halt halt = {0};
    struct stat info = {0};

    if (folder >= 0 && fstatat(folder, file_name, &info, AT_SYMLINK_NOFOLLOW) != 0 &&
        errno == ENOENT)
        return false;
    clock_wall_text(info.st_mtim.tv_sec * NS_PER_SECOND + info.st_mtim.tv_nsec, halt.since);
    OWNED_FD int fd =
        S_ISREG(info.st_mode) ? openat(folder, file_name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC) : -1;
    if (fd >= 0)
        read_lines(fd, &halt);
    if (halt.by[0] == '\0')
        name_owner(info.st_uid, &halt);
    *ret_halt = halt;
    return true;
}

json_t *halt_json(const struct halt *halt)
{
    return JSON_OF(emergency_stop, .reason = halt->reason, .by = halt->by, .since = halt->since);
}

/* --- writing --------------------------------------------------------------------------------- */

static enum status sync_names(int folder, const char *state_folder, struct error *err)
{
    return fsync(folder) == 0 ? STATUS_OK
                              : error_system(err, "could not sync directory %s", state_folder);
}

static enum status write_text(int folder, const char *reason, const char *by, struct error *err)
{
    struct halt halt;
    OWNED_FD int fd =
        openat(folder, file_name, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0600);

    if (fd < 0)
        return error_system(err, "could not create the emergency stop file %s", file_name);
    take_text(halt.reason, sizeof halt.reason, reason, strlen(reason));
    take_text(halt.by, sizeof halt.by, by, strlen(by));
    if (dprintf(fd, "%s\nby %s\n", halt.reason, halt.by) < 0)
        return error_system(err, "could not write the emergency stop file %s", file_name);
    return STATUS_OK;
}

enum status halt_write(const char *state_folder, const char *reason, const char *by,
                       struct error *err)
{
    OWNED_FD int folder = open(state_folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (folder < 0)
        return error_system(err, "could not open directory %s", state_folder);
    enum status status = write_text(folder, reason, by, err);
    if (status != STATUS_OK)
        return error_context(err, "directory %s", state_folder);
    /* closed before, so that whoever waits for its text does not wait for the disk */
    OWNED_FD int fd = openat(folder, file_name, O_RDONLY | O_NOFOLLOW | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0)
        return error_system(err, "could not sync %s/%s", state_folder, file_name);
    return sync_names(folder, state_folder, err);
}

enum status halt_remove(const char *state_folder, struct error *err)
{
    OWNED_FD int folder = open(state_folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (folder < 0)
        return error_system(err, "could not open directory %s", state_folder);
    if (unlinkat(folder, file_name, 0) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s/%s", state_folder, file_name);
    return sync_names(folder, state_folder, err);
}

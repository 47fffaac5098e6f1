/* SPDX-License-Identifier: MIT */
#include "lib/os/owner.h"

#include <libgen.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/kernel/proc.h"

const char owner_sh[] = {
#embed "owner.sh"
    , 0};

static uid_t uid_of(const char *path)
{
    struct stat info;

    return stat(path, &info) == 0 ? info.st_uid : 0;
}

const char *owner_of(struct arena *arena, const char *data_directory)
{
    uid_t uid = uid_of(data_directory);

    if (uid == 0) /* an ordinary user cannot become any other */
        uid = geteuid();
    if (uid == 0)
        return "postgres";
    const struct passwd *entry = getpwuid(uid);
    return entry != NULL ? arena_strdup(arena, entry->pw_name) : arena_printf(arena, "#%u", uid);
}

const char *owner_in_container(struct arena *arena, const char *data_directory)
{
    uid_t uid = uid_of(data_directory);

    if (uid == 0) /* the HA manager removes the directory when it rebuilds a member */
        uid = uid_of(dirname(arena_strdup(arena, data_directory)));
    return arena_printf(arena, "#%u", uid != 0 ? uid : NOBODY);
}

const struct passwd *owner_account(const char *user)
{
    static char home[] = "/nonexistent";
    static struct passwd unnamed = {.pw_gid = NOBODY, .pw_dir = home};

    if (user[0] != '#')
        return getpwnam(user);
    unnamed.pw_uid = (uid_t) strtoul(user + 1, NULL, 10);
    return unnamed.pw_uid != 0 ? &unnamed : NULL;
}

/* The kernel escapes line breaks in the process's name, which comes first. */
bool process_user(pid_t pid, uid_t *ret_user)
{
    char text[1024];
    unsigned real = 0, effective = 0, saved = 0;

    proc_read(pid, "status", text, sizeof text);
    const char *line = strstr(text, "\nUid:");
    if (line == NULL || sscanf(line, " Uid: %u %u %u", &real, &effective, &saved) != 3 ||
        real != effective || real != saved)
        return false;
    *ret_user = real;
    return true;
}

bool process_is_trusted(pid_t pid, uid_t owner)
{
    uid_t user = 0;

    return process_user(pid, &user) && (user == owner || user == 0);
}

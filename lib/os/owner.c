/* SPDX-License-Identifier: MIT */
#include "lib/os/owner.h"

#include <pwd.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/embed.h"
#include "lib/kernel/proc.h"

EMBED_TEXT(owner_sh, "lib/os/owner.sh");

const char *owner_of(struct arena *arena, const char *data_directory)
{
    struct stat info;
    const struct passwd *entry = stat(data_directory, &info) == 0 ? getpwuid(info.st_uid) : NULL;

    return entry == NULL || entry->pw_uid == 0 ? "postgres" : arena_strdup(arena, entry->pw_name);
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

/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/backend.h"

#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

const char *ssh_home_file(struct arena *arena, const char *name)
{
    const char *home = getenv("HOME");

    if (home == NULL || home[0] == '\0') {
        const struct passwd *account = getpwuid(getuid());

        home = account != NULL ? account->pw_dir : "";
    }
    return arena_printf(arena, "%s/.ssh/%s", home, name);
}

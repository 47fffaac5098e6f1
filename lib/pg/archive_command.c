/* SPDX-License-Identifier: MIT */
#include "lib/pg/archive_command.h"

#include <string.h>

bool archive_command_discards(const char *command)
{
    static const char *const idle[] = {"true", "/bin/true", "/usr/bin/true", ":", "cd .", "exit 0"};

    for (size_t i = 0; command != NULL && i < sizeof idle / sizeof *idle; i++)
        if (strcmp(command, idle[i]) == 0)
            return true;
    return false;
}

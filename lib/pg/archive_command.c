/* SPDX-License-Identifier: MIT */
#include "lib/pg/archive_command.h"

#include "lib/base/text.h"

bool archive_command_discards(const char *command)
{
    static const char *const idle[] = {"true",   "/bin/true", "/usr/bin/true", ":", "cd .",
                                       "exit 0", NULL};

    return command != NULL && text_is_one_of(command, idle);
}

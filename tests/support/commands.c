/* SPDX-License-Identifier: MIT */
#include "tests/support/commands.h"

#include <check.h>
#include <stdarg.h>
#include <stdio.h>

#include "lib/os/process.h"

void must_shell(const char *format, ...)
{
    char command[1024];
    const char *argv[] = {"sh", "-ec", command, NULL};
    struct error err = {0};
    va_list args;

    va_start(args, format);
    int length = vsnprintf(command, sizeof command, format, args);
    va_end(args);
    ck_assert_int_lt(length, (int) sizeof command);
    ck_assert_msg(process_run(&(struct process_spec){.argv = argv, .timeout_ms = 60000}, NULL,
                              &err) == STATUS_OK,
                  "%s: %s", command, err.message);
}

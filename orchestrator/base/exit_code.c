/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/exit_code.h"

#include <stdio.h>

int exit_code_of(enum status status)
{
    switch (status) {
    case STATUS_USAGE:
        return EXIT_USAGE;
    case STATUS_ABORTED:
        return EXIT_ABORTED;
    case STATUS_INTERNAL:
        return EXIT_INTERNAL;
    default: /* nothing was changed, or it was put back */
        return EXIT_REFUSED;
    }
}

int command_fail(const struct error *err)
{
    fprintf(stderr, "ordeal: %s\n", err->message);
    if (err->detail[0] != '\0')
        fprintf(stderr, "  detail: %s\n", err->detail);
    if (err->hint[0] != '\0')
        fprintf(stderr, "  hint: %s\n", err->hint);
    return exit_code_of(err->code);
}

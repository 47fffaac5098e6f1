/* SPDX-License-Identifier: MIT */
/* The command line of ordeald. */
#ifndef ORDEAL_AGENTS_CORE_OPTIONS_H
#define ORDEAL_AGENTS_CORE_OPTIONS_H

#include "lib/rpc/tls.h"

struct agent_options {
    const char *node, *address;
    int port;
    struct tls_files files;
    const char *state;
    const char *const *protect; /* NULL-terminated: file systems that are no one's target */
};

#endif

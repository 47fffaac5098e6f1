/* SPDX-License-Identifier: MIT */
/* "[USER@]HOST[:PORT]". An IPv6 address needs brackets only before a port. */
#ifndef ORDEAL_TOPOLOGIES_SSH_DESTINATION_H
#define ORDEAL_TOPOLOGIES_SSH_DESTINATION_H

#include <stdint.h>

#include "lib/base/arena.h"

struct ssh_destination {
    const char *user; /* NULL: not given */
    const char *host; /* without brackets */
    int64_t port;     /* 0: not given */
};

/* Refuses what ssh could take for an option, or a shell for anything but a word. */
enum status ssh_destination_parse(struct arena *arena, const char *text,
                                  struct ssh_destination *ret_destination, struct error *err);
bool ssh_user_is_valid(const char *user);

#endif

/* SPDX-License-Identifier: MIT */
/* One remote command with this process's stdin, stdout and stderr. */
#ifndef ORDEAL_TOPOLOGIES_SSH_RELAY_H
#define ORDEAL_TOPOLOGIES_SSH_RELAY_H

#include "topologies/ssh/client/transport.h"

enum { EXIT_SSH_FAILURE = 255 }; /* as ssh */

/* Returns the command's exit code, or EXIT_SSH_FAILURE. */
int relay_command(struct transport *transport, const char *command);

#endif

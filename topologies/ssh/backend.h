/* SPDX-License-Identifier: MIT */
/* What ordeal-ssh, the configuration of the system's ssh and the reader of their logs agree on. */
#ifndef ORDEAL_TOPOLOGIES_SSH_BACKEND_H
#define ORDEAL_TOPOLOGIES_SSH_BACKEND_H

#include "lib/base/arena.h"

enum { SSH_CONNECT_SECONDS = 10, SSH_KEEPALIVE_SECONDS = 15, SSH_KEEPALIVE_COUNT = 4 };

/* In ~/.ssh, in the order in which they are tried. */
#define SSH_DEFAULT_KEYS "id_ed25519", "id_ecdsa", "id_rsa", "id_ed25519_sk", "id_ecdsa_sk"

/*
 * Names a file in memory with pairs of NUL-terminated strings: the path of a key, or "" for every
 * key, and its passphrase.
 */
#define SSH_PASSPHRASES_VARIABLE "ORDEAL_SSH_PASSPHRASES_FILE"

/* Parts of lines that OpenSSH logs. ordeal-ssh logs the same, so that there is one reader. */
#define SSH_LOG_HOP "debug1: Authenticating to " /* HOST:PORT as 'USER' */
#define SSH_LOG_HOST_KEY "debug1: Server host key: "
#define SSH_LOG_UNKNOWN "host key is known for "
#define SSH_LOG_CHANGED " has changed and you have requested strict checking"
#define SSH_LOG_REVOKED " revoked "
#define SSH_LOG_OFFENDING "Offending " /* TYPE key in FILE:LINE */
#define SSH_LOG_ACCEPTED "debug1: Server accepts key: "
#define SSH_LOG_DENIED "Permission denied ("
#define SSH_LOG_AUTHENTICATED "Authenticated to "
#define SSH_LOG_UNRESOLVED "ssh: Could not resolve hostname "
#define SSH_LOG_UNCONNECTED "ssh: connect to host "
#define SSH_LOG_COMMAND "debug1: Sending command: "
/* Lines of ordeal-ssh only. */
#define SSH_LOG_NO_PASSPHRASE "ordeal-ssh: no passphrase for "
#define SSH_LOG_PASSPHRASE "ordeal-ssh: using the passphrase of "
#define SSH_LOG_NEEDS_OPENSSH "ordeal-ssh: ssh is needed for "

/* "$HOME/.ssh/NAME". Without HOME, the account's home directory. */
const char *ssh_home_file(struct arena *arena, const char *name);

#endif

/* SPDX-License-Identifier: MIT */
/* Reads the configuration of a running HAProxy or etcd, for `ordeal init` and for the agent. */
#ifndef ORDEAL_LIB_OS_DAEMON_CONFIG_H
#define ORDEAL_LIB_OS_DAEMON_CONFIG_H

#include "lib/base/arena.h"

/* `script` after the functions of owner.sh, container.sh and daemon_config.sh. */
const char *daemon_config_script(struct arena *arena, const char *script);

#endif

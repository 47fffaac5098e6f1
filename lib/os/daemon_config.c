/* SPDX-License-Identifier: MIT */
#include "lib/os/daemon_config.h"

#include "lib/os/container.h"
#include "lib/os/owner.h"

static const char daemon_config_sh[] = {
#embed "daemon_config.sh"
    , 0};

const char *daemon_config_script(struct arena *arena, const char *script)
{
    return arena_printf(arena, "%s%s%s%s", owner_sh, container_sh, daemon_config_sh, script);
}

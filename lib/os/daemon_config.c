/* SPDX-License-Identifier: MIT */
#include "lib/os/daemon_config.h"

#include "lib/base/embed.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"

EMBED_TEXT(daemon_config_sh, "lib/os/daemon_config.sh");

const char *daemon_config_script(struct arena *arena, const char *script)
{
    return arena_printf(arena, "%s%s%s%s", owner_sh, container_sh, daemon_config_sh, script);
}

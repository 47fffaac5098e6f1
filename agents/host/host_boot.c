/* SPDX-License-Identifier: MIT */
/* Will this agent be started after a reboot? It knows the ways in which deploy installs it. */
#include <glob.h>
#include <string.h>

#include "agents/host/host_facts.h"
#include "agents/service/supervisor.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/unit.h"

#define CRONTAB "/etc/cron.d/ordeald" /* orchestrator/deploy/service.sh writes it */

static json_t *answer(json_t *starts, const char *reason)
{
    return json_pack("{s:o, s:o}", "starts", starts, "reason", json_lossy_string(reason));
}

/* `systemctl enable` makes such a link. One below /run does not survive a reboot. */
static bool is_enabled(struct arena *arena, const char *root, const char *unit)
{
    const char *pattern = arena_printf(
        arena, "%s/{etc,usr/lib,lib}/systemd/system/*.{wants,requires}/%s", root, unit);
    glob_t found;
    bool enabled = glob(pattern, GLOB_BRACE | GLOB_NOESCAPE, NULL, &found) == 0;

    globfree(&found);
    return enabled;
}

static bool exists(struct arena *arena, const char *root, const char *path)
{
    return access(arena_printf(arena, "%s%s", root, path), F_OK) == 0;
}

json_t *host_boot_facts(const char *root, const char *state, pid_t pid)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *unit = unit_name_of(arena, root, pid);

    if (strstr(unit, "ordeal") != NULL)
        return is_enabled(arena, root, unit)
                   ? answer(json_true(), arena_printf(arena, "%s is enabled", unit))
                   : answer(json_false(), arena_printf(arena, "%s is not enabled", unit));
    if (exists(arena, root, CRONTAB))
        return answer(json_true(), "cron starts it");
    if (exists(arena, root, arena_printf(arena, "%s/" SUPERVISOR_PID_FILE, state)))
        return answer(json_false(), "it runs under `ordeald --supervise`, without " CRONTAB);
    if (strncmp(unit, "session-", strlen("session-")) == 0)
        return answer(json_false(), "it was started from a login session");
    return answer(json_null(), "the agent has neither a systemd unit nor " CRONTAB);
}

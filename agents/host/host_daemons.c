/* SPDX-License-Identifier: MIT */
/* How the proxy or the DCS member on this host is configured. */
#include <string.h>

#include "agents/host/host_facts.h"
#include "agents/host/host_proxy.h"
#include "faults/common/daemons.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/base/utf8.h"
#include "lib/os/daemon_config.h"
#include "lib/os/process.h"
#include "lib/os/unit.h"
#include "lib/protocol/protocol.h"
#include "lib/rpc/keyed_hash.h"

json_t *host_daemon_config(const char *program, const struct session *session, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    struct daemon_processes found = {0};
    struct daemon_config config = {.lines.items = schema_no_items};
    struct proxy_sockets sockets = {0};
    struct unit unit;

    if (daemon_find(arena, program, &found, NULL) != STATUS_OK)
        return NULL;
    config.restarts = unit_of(arena, found.items[0].pid, &unit, NULL) == STATUS_OK &&
                      unit_restarts(&unit, UNIT_KILLED);
    const char *call = arena_printf(arena, "describe_%s %d", program, found.items[0].pid);
    const char *const argv[] = {"sh", "-c", daemon_config_script(arena, call), NULL};
    const struct process_spec spec = {.argv = argv,
                                      .timeout_ms = deadline_left_ms(deadline_ns) + 1};
    if (process_run(&spec, &result, NULL) != STATUS_OK)
        return NULL;
    char *rest = arena_strdup(arena, buffer_text(&result.output));
    for (char *text; (text = strsep(&rest, "\n")) != NULL;) {
        const char *kind = strsep(&text, "\t");

        if (text != NULL && strcmp(kind, "secret") == 0)
            config.digest =
                keyed_hash(arena, config.digest != NULL ? config.digest : program, text);
        else if (text != NULL && strcmp(kind, program) == 0)
            LIST_ADD(arena, config.lines, utf8_repair(redact_text(arena, text, NULL)));
        else if (text != NULL && (strcmp(kind, "stats") == 0 || strcmp(kind, "master") == 0))
            *LIST_ADD(arena, sockets) = (struct proxy_socket){text, strcmp(kind, "master") == 0};
    }
    if (strcmp(program, "haproxy") == 0 && session->endpoint_address != NULL)
        config.state = host_proxy_state(arena, session, &found, sockets, deadline_ns);
    return JSON_FROM(daemon_config, &config);
}

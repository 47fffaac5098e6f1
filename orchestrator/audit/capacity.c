/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/capacity.h"

#include <math.h>
#include <stdlib.h>

#include "lib/base/units.h"
#include "orchestrator/audit/wal_times.h"

static void lower(struct opt_real *base, bool known, double value)
{
    if (known && (!base->known || value < base->value))
        *base = (struct opt_real) KNOWN(value);
}

static void lower_to(struct opt_real *base, struct opt_int number)
{
    lower(base, number.known, (double) number.value);
}

static struct opt_int setting(const char *text)
{
    struct opt_int number = {0};

    number.known = text != NULL && units_integer(text, &number.value, NULL) == STATUS_OK;
    return number;
}

static int64_t own_connections(const struct scenario *scenario)
{
    enum { OF_AGENTS = 16 }; /* direct probes, new connections, samplers and observations */
    const struct values loads = {scenario->loads};
    int64_t count = OF_AGENTS + values_int((struct values){scenario->workload}, "clients").value +
                    values_int((struct values){scenario->probes}, "connections").value;

    for (size_t i = 0; i < values_count(loads); i++)
        count += values_int(values_at(loads, i), "pgbench.clients").value;
    return count;
}

static void add_primary(const struct postgres_preflight_reply *server,
                        const struct scenario *scenario, struct opt_real *of)
{
    enum { PAGE_BYTES = 8192 };
    struct opt_int pages = setting(server->settings.shared_buffers);
    struct opt_int slots = setting(server->settings.max_connections);
    int64_t taken = setting(server->settings.superuser_reserved_connections).value +
                    server->sessions + own_connections(scenario);

    lower_to(&of[SHARE_CORES], server->cores);
    lower(&of[SHARE_CORES], server->core_limit.known, server->core_limit.value);
    lower_to(&of[SHARE_MEMORY], server->memory_bytes);
    lower_to(&of[SHARE_MEMORY], server->memory_limit_bytes);
    lower_to(&of[SHARE_MAX_CONNECTIONS], slots);
    lower(&of[SHARE_FREE_CONNECTIONS], slots.known, fmax((double) (slots.value - taken), 0));
    lower(&of[SHARE_SHARED_BUFFERS], pages.known, (double) pages.value * PAGE_BYTES);
    lower_to(&of[SHARE_RECYCLED_WAL], server->recycled_wal_bytes);
    lower(&of[SHARE_WAL_SEGMENT], true, (double) server->wal_segment_bytes);
}

static void add_checkpoints(const struct postgres_preflight_reply *server,
                            struct capacity *capacity)
{
    const char *target = server->settings.checkpoint_completion_target;

    if (target == NULL)
        return;
    capacity->redo_ms = 1000 * (double) setting(server->settings.checkpoint_timeout).value *
                        (1 + strtod(target, NULL));
    capacity->redo_bytes = 0x1p20 * (double) setting(server->settings.max_wal_size).value;
}

struct capacity capacity_of(const struct facts *facts, const struct scenario *scenario)
{
    struct capacity capacity = {0};
    double logins = facts->topology->service.logins;

    lower(&capacity.of[SHARE_PROMISED_LOGINS], logins > 0, logins);
    lower_to(&capacity.of[SHARE_FREE_WAL_SPACE], wal_queue_max(facts));
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct topology_node *node = facts->nodes[i].node;
        const struct postgres_preflight_reply *server = facts_preflight(facts, node);
        const struct hello_reply *hello =
            REPLY_OF(facts->arena, hello, facts->nodes[i].facts[FACT_GREETING].json);

        if (hello != NULL && (node->roles & ROLE_CLIENT) != 0)
            lower_to(&capacity.of[SHARE_CLIENT_CORES], hello->cores);
        if (server != NULL && server->volumes.count > 0) { /* the first has the data directory */
            lower(&capacity.of[SHARE_FREE_SPACE], true,
                  (double) server->volumes.items[0].free_bytes);
            lower(&capacity.of[SHARE_FREE_WAL_SPACE], true,
                  (double) wal_volume_of(server)->free_bytes);
        }
        if (server != NULL && node == facts->state.primary) {
            add_primary(server, scenario, capacity.of);
            add_checkpoints(server, &capacity);
        }
    }
    return capacity;
}

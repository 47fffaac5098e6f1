/* SPDX-License-Identifier: MIT */
/* The load behind a pooler that the application needs too (agents/load/pool.h). */
#include <inttypes.h>
#include <sys/param.h>

#include "orchestrator/engine/workload/workload_state.h"

enum { ASK_MS = 15000, FEW_CLIENTS = 3, FEW_PROBES = 2 };
enum { RESTART_MS = 3000 };  /* after an outage, Pgpool-II restarts its processes */
enum { USUAL_CLIENTS = 16 }; /* a scenario that asks for more is about their number */

static int64_t lower(json_t *object, const char *key, int64_t most)
{
    int64_t value = MIN(values_int((struct values){object}, key).value, most);

    json_object_set_new(object, key, json_integer(value));
    return value;
}

void pooler_fit_load(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    const struct load_pool_reply *pool = NULL;
    struct error error = {0};

    if (engine->topology->endpoint.address == NULL)
        return;
    if (CLUSTER_CALL(engine->arena, engine->cluster, load_first_node(engine), load_pool, ASK_MS,
                     &pool, &error, .run = engine->run) != STATUS_OK) {
        self->may_yield = true; /* the pool may be full already */
        engine_routine_note(engine, "could not look for a pooler: %s", error.message);
        return;
    }
    self->may_yield = pool->pooler;
    if (!pool->by_session ||
        values_int((struct values){self->workload}, "clients").value > USUAL_CLIENTS)
        return;
    lower(self->probes, "connections", FEW_PROBES);
    journal_note(engine->journal,
                 "the endpoint is a pooler in session mode, so the workload has %" PRId64
                 " clients",
                 lower(self->workload, "clients", MAX(FEW_CLIENTS, (int64_t) self->count)));
}

/* What a fault does to the logins is under test. */
void pooler_make_room(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    const struct load_node *first = &self->nodes[0];

    if (first->returned_ns != 0 && first->now_ns - first->returned_ns < RESTART_MS * NS_PER_MS)
        return;
    EACH_INJECTION (injection, engine)
        if (life_cycle_may_be_active(injection->state))
            return;
    if (!self->may_yield || self->stopping)
        return;
    self->may_yield = false;
    for (size_t i = 0; i < self->count; i++)
        cluster_post(engine->cluster, self->nodes[i].node->name,
                     REQUEST_OF(load_yield, .run = engine->run), ASK_MS, NULL, NULL);
    JOURNAL(engine->journal, load_reduced, .stopped = false, .yielded = true,
            .text = "the pooler admitted no new logins, so Ordeal gave its connections "
                    "back: from then on it wrote less, and tested no open sessions");
}

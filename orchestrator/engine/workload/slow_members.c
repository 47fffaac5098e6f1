/* SPDX-License-Identifier: MIT */
/* Measures the members before the load, and reduces the load to what the slowest can bear. */
#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "lib/data/json.h"
#include "orchestrator/engine/workload/workload_state.h"
#include "orchestrator/scenario/load_fit.h"

enum { MEASURE_MS = 30000 };
enum { TRIPS_PER_LOGIN = 9 }; /* TCP, TLS, SCRAM and the first query */

struct slowest {
    const char *node;
    int64_t login_ms, statement_us;
    int64_t work_ms; /* of that login without the network: a distant server bears the same probes */
};

/* A standby whose logins alone are slow is far away, and the load does it no harm. */
static void take_speed(struct slowest *slowest, const char *node, bool primary,
                       const struct load_measure_reply *speed)
{
    int64_t login_ms = load_fit_login_ms(primary ? speed->login_ms : 0, speed->statement_us);

    slowest->statement_us = MAX(slowest->statement_us, speed->statement_us);
    if (login_ms <= slowest->login_ms)
        return;
    slowest->node = node;
    slowest->login_ms = login_ms;
    slowest->work_ms =
        load_fit_login_ms(login_ms - TRIPS_PER_LOGIN * speed->trip_ms.value, speed->statement_us);
}

/* A client node may not reach the members directly. */
static struct slowest measure_members(struct engine *engine, const char *primary)
{
    size_t nodes = engine->topology->node_count, count = 0;
    struct cluster_request *requests = arena_array(engine->arena, nodes, sizeof *requests);
    const char **names = arena_array(engine->arena, nodes, sizeof *names);
    struct slowest slowest = {.node = primary};

    for (size_t i = 0; i < nodes; i++) {
        const struct topology_node *node = &engine->topology->nodes[i];

        if ((node->roles & ROLE_DATABASE) == 0)
            continue;
        names[count] = node->name;
        requests[count++] = (struct cluster_request){
            .node = workload_of(engine)->nodes[0].node->name,
            REQUEST_OF(load_measure, .run = engine->run, .host = node->name),
            .timeout_ms = MEASURE_MS};
    }
    cluster_call_all(engine->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        if (requests[i].status == STATUS_OK)
            take_speed(&slowest, names[i], strcmp(names[i], primary) == 0,
                       REPLY_OF(engine->arena, load_measure, requests[i].result));
        else
            engine_routine_note(engine, "the load is not fitted to %s: %s", names[i],
                                requests[i].error.message);
        json_decref(requests[i].result);
    }
    return slowest;
}

static void journal_reduced(struct engine *engine, const struct slowest *slowest)
{
    struct workload_run *self = workload_of(engine);
    const struct values workload = {self->workload}, probes = {self->probes};
    const char *text = arena_printf(
        engine->arena,
        "%s is slow (a new connection costs %" PRId64 " ms, a simple query %.2f ms), so Ordeal "
        "reduced its load: the workload has %" PRId64 " clients at %.3g/s, and the probes write "
        "every %" PRId64 " ms",
        slowest->node, slowest->login_ms, (double) slowest->statement_us / 1000,
        values_int(workload, "clients").value, values_real(workload, "rate").value,
        values_int(probes, "interval_ms").value);

    JOURNAL(engine->journal, load_reduced, .stopped = false, .text = text);
}

void load_fit_to_members(struct engine *engine, const char *primary)
{
    struct workload_run *self = workload_of(engine);
    const struct slowest slowest = measure_members(engine, primary);

    self->workload = json_own(engine->arena, json_deep_copy(engine->scenario->workload));
    self->probes = json_own(engine->arena, json_deep_copy(engine->scenario->probes));
    self->login_ms = slowest.login_ms;
    self->slow = load_fit_timeout_ms(self->login_ms) > load_fit_timeout_ms(0);
    if (!self->slow)
        return;
    engine->ha.pace = (struct pace){load_fit_timeout_ms(self->login_ms)};
    if (!load_fit_probes(self->probes, slowest.work_ms))
        return;
    load_fit_workload(self->workload, slowest.statement_us, self->count);
    journal_reduced(engine, &slowest);
}

/* SPDX-License-Identifier: MIT */
/*
 * A scenario as it runs through a connection string: within the connections that it may use, and
 * without what needs agents.
 *
 * A backend that waits for a standby stays after its client has given up. The load leaves at most
 * one for each persistent client, and two for each probe that connects anew (agents/load/client.c).
 */
#include <inttypes.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/scenario/plan.h"

enum {
    OF_CONTROL = 2,      /* the agent's questions, and the sampler */
    OF_CLIENT = 2,       /* its connection, and the write that it has left */
    OF_NEW = 4,          /* two logins, and two writes */
    NEW_PER_SECOND = 2,  /* through the endpoint; one more goes to each member */
    PARTS_WITH_FAULT = 3 /* the load gets one of them */
};

static int64_t lower(struct arena *arena, json_t **object, const char *key, int64_t most)
{
    int64_t value = MIN(values_int((struct values){*object}, key).value, MAX(most, 1));

    *object = json_own(arena, json_deep_copy(*object));
    json_object_set_new(*object, key, json_integer(value));
    return value;
}

static void note_reduced(struct arena *arena, struct scenario *scenario, const char *owner,
                         const json_t *before, const json_t *now)
{
    const struct values old = {before}, new = {now};

    EACH_KEY (key, new)
        if (values_real(new, key).value != values_real(old, key).value)
            scenario->reduced =
                arena_printf(arena, "%s%s%s.%s from %g to %g",
                             scenario->reduced != NULL ? scenario->reduced : "",
                             scenario->reduced != NULL ? ", " : "", owner, key,
                             values_real(old, key).value, values_real(new, key).value);
}

/* All hosts of the string may be proxies of one server. */
static void fit_load(struct arena *arena, const struct topology_url *url, bool has_fault,
                     struct scenario *scenario)
{
    const json_t *workload = scenario->workload;
    int64_t hosts = (int64_t) url->url.count;
    int64_t fixed = OF_CONTROL + OF_NEW + (url->members.count > 0 ? OF_NEW + OF_CLIENT : 0);
    int64_t clients = (url->connections - fixed) / (has_fault ? PARTS_WITH_FAULT : 1) / OF_CLIENT;
    int64_t probes = hosts * lower(arena, &scenario->probes, "connections", clients / 2 / hosts);

    clients = lower(arena, &scenario->workload, "clients", clients - probes);
    scenario->connections = fixed + OF_CLIENT * (probes + clients);
    note_reduced(arena, scenario, "workload", workload, scenario->workload);
}

/* The length of an action is not known, so beside one all faults count as simultaneous. */
static int64_t faults_beside(const struct scenario *scenario, const struct plan_span *spans,
                             size_t index)
{
    int64_t all = 1, planned = 1;
    bool has_action = false;

    for (size_t i = 0; i < scenario->step_count; i++) {
        has_action = has_action || scenario->steps[i].action != NULL;
        if (i == index || scenario->steps[i].kind != STEP_FAULT)
            continue;
        all++;
        planned +=
            spans[i].start_ms < spans[index].end_ms && spans[index].start_ms < spans[i].end_ms;
    }
    return has_action ? all : planned;
}

static void fit_fault(struct arena *arena, struct scenario *scenario, struct step *step,
                      int64_t connections)
{
    json_t *params = json_own(arena, json_deep_copy(step->params));
    struct error why = {0};

    if (step->fault->fit_url == NULL) {
        step->lack =
            arena_printf(arena, "%s needs agents on the database hosts", step->fault->name);
    } else if (step->end->needs_agents != NULL) {
        step->lack = step->end->needs_agents;
    } else if (fault_fit_url(step->fault, params, connections, &why) != STATUS_OK) {
        step->lack = error_with_hint(arena, &why);
    } else {
        note_reduced(arena, scenario, step->name, step->params, params);
        scenario->fault_reduced |= !json_equal(step->params, params);
        step->params = params;
    }
}

/* The fewest connections, up to `most`, with which its parameters stay as they are. */
static int64_t needed_by(const struct step *step, int64_t most)
{
    for (int64_t count = 1; count < most; count++) {
        OWNED_JSON json_t *params = json_deep_copy(step->params);

        if (fault_fit_url(step->fault, params, count, NULL) == STATUS_OK &&
            json_equal(params, step->params))
            return count;
    }
    return most;
}

/* Without a promise the outage is only reported. */
static void fit_checks(struct arena *arena, const struct topology *topology,
                       struct scenario *scenario)
{
    const struct probe_use *steady = scenario->steady;
    size_t count = scenario->steady_count;

    scenario->steady = arena_array(arena, count + 1, sizeof *steady);
    scenario->steady_count = 0;
    for (size_t i = 0; i < count; i++)
        if (!steady[i].probe->needs_state)
            scenario->steady[scenario->steady_count++] = steady[i];
    for (size_t i = 0; topology->promise.failover_ms == 0 && i < LIMITED_CHECKS; i++)
        if (scenario->check_max[i].name != LIMIT_NONE)
            json_object_del(json_object_get(scenario->checks, scenario_limited_checks[i]), "max");
}

void scenario_fit_url(struct arena *arena, const struct topology *topology,
                      struct scenario *scenario)
{
    struct plan_span *spans = NULL;
    bool has_fault = false;

    for (size_t i = 0; i < scenario->step_count; i++)
        has_fault = has_fault || scenario->steps[i].kind == STEP_FAULT;
    fit_checks(arena, topology, scenario);
    fit_load(arena, topology->url, has_fault, scenario);
    if (!has_fault || plan_spans(arena, scenario, &spans, NULL) != STATUS_OK)
        return;
    int64_t left = MAX(topology->url->connections - scenario->connections, 0);
    for (size_t i = 0; i < scenario->step_count; i++) {
        struct step *step = &scenario->steps[i];
        int64_t faults = faults_beside(scenario, spans, i);

        if (step->kind != STEP_FAULT)
            continue;
        fit_fault(arena, scenario, step, left / faults);
        int64_t needed = step->lack != NULL
                             ? 0
                             : scenario->connections + faults * needed_by(step, left / faults);
        scenario->peak_connections = MAX(scenario->peak_connections, needed);
    }
    scenario->connections += left;
}

double scenario_writes_per_second(const struct scenario *scenario, const struct topology_url *url)
{
    const struct values probes = {scenario->probes};
    double rate = values_real((struct values){scenario->workload}, "rate").value;
    double direct = 1 + 1000 / values_real(probes, "direct_interval_ms").value;

    return rate == 0 ? 0
                     : rate + 1000 / values_real(probes, "interval_ms").value + NEW_PER_SECOND +
                           (url == NULL || url->members.count > 0 ? direct : 0);
}

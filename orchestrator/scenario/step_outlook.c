/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/step_outlook.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "topologies/ha/quorum.h"

/* ---- what the topology lacks ---- */

static const char *role_lack(const struct target *target, const struct topology *topology,
                             bool peers)
{
    if (target_has_role(target, "proxy") && topology_first(topology, ROLE_PROXY) == NULL)
        return "the topology has no node with the role proxy";
    if (target_has_role(target, "client-or-proxy") && topology->endpoint.address != NULL &&
        topology_first(topology, ROLE_PROXY) == NULL)
        return "clients connect through an endpoint address, and no node has the role proxy";
    if (!target_has_role(target, "dcs") || topology_first(topology, ROLE_DCS) != NULL)
        return NULL;
    if (!peers)
        return "the topology has no node with the role dcs";
    return topology_dcs_hosts(topology) > 0
               ? NULL
               : "the topology has no node with the role dcs and no hosts under ha.dcs";
}

const char *outlook_action(const struct step *step)
{
    static const char *const names[] = {[STEP_POWER] = "power",
                                        [STEP_PAUSE] = "pause",
                                        [STEP_SWITCHOVER] = "switchover",
                                        [STEP_ACTION] = "action"};

    return step->kind == STEP_FAULT ? step->fault->name : names[step->kind];
}

bool outlook_has_own_target(const struct step *action)
{
    return !target_has_role(&action->target, "primary") || action->target.as_of_start;
}

const char *outlook_lack(const struct step *step, const struct topology *topology,
                         const struct ha_driver *driver)
{
    const char *lack = role_lack(&step->target, topology, false);

    if (step->lack != NULL)
        return step->lack;
    if (step->kind == STEP_SWITCHOVER && driver->switchover == NULL && step->action == NULL)
        return "Ordeal cannot request a switchover from this HA manager without an action named "
               "switchover";
    for (size_t i = 0; lack == NULL && i < step->node_count; i++)
        lack = role_lack(&step->nodes[i].target, topology, true);
    return lack;
}

bool outlook_lacks_standby(const struct step *step, const struct ha_state *state)
{
    int64_t usable = -1; /* without the primary */

    if (step->turn == 0 || state == NULL)
        return false;
    for (size_t i = 0; i < state->count; i++)
        usable += !state->members[i].delayed;
    return step->turn > usable;
}

const char *outlook_state_lack(const struct step *step, const struct ha_state *state)
{
    if (outlook_lacks_standby(step, state))
        return "the remaining standby is delayed, and is left out";
    return step->optional && target_has_role(&step->target, "spare-standby") && state != NULL &&
                   !target_has_spare_standby(state)
               ? "commits need every standby"
               : NULL;
}

/* ---- the kind of failure ---- */

static enum fault_failure own_failure(const struct step *step, const json_t *params)
{
    if (step->kind == STEP_SWITCHOVER)
        return FAILURE_SWITCHOVER;
    return step->kind == STEP_FAULT ? fault_failure_kind(step->fault, params) : FAILURE_OTHER;
}

unsigned outlook_impact(const struct step *step)
{
    return step->kind == STEP_FAULT ? fault_impact(step->fault, step->params) : 0;
}

static bool cuts_links(const struct step *step)
{
    return (outlook_impact(step) & (IMPACT_LINKS | IMPACT_DCS_LINK)) != 0;
}

bool outlook_resets(const struct step *step, const struct ha_settings *settings)
{
    enum fault_failure failure = own_failure(step, step->params);
    /* A leader without its DCS sends no keepalive, and may need too long to demote itself. */
    bool loses_dcs = cuts_links(step) && (failure == FAILURE_NODE || failure == FAILURE_DCS_LINK);

    return settings->watchdog_ms > 0 &&
           (loses_dcs || failure == FAILURE_HANG || failure == FAILURE_PARTIAL_HANG ||
            failure == FAILURE_MANAGER || failure == FAILURE_MANAGER_EXIT) &&
           (step->target.as_of_start || !(target_has_role(&step->target, "standby") ||
                                          target_has_role(&step->target, "sync-standby") ||
                                          target_has_role(&step->target, "spare-standby")));
}

enum status outlook_params(struct arena *arena, const struct step *step,
                           const struct target_scope *scope, const struct target_nodes *nodes,
                           json_t **ret_params, struct error *err)
{
    OWNED_JSON json_t *params = step->params != NULL ? json_deep_copy(step->params) : json_object();

    for (size_t i = 0; i < step->node_count; i++) {
        json_t *names = NULL;
        enum status status = target_peers(arena, &step->nodes[i].target, scope, nodes, &names, err);

        if (status != STATUS_OK)
            return error_context(err, "%s", step->nodes[i].name);
        json_object_set_new(params, step->nodes[i].name, names);
    }
    *ret_params = json_incref(params);
    return STATUS_OK;
}

/* A partition does not know the roles of its peers. FAILURE_OTHER: it is neither of the two. */
static enum fault_failure partition_failure(const json_t *params, const struct topology *topology,
                                            const struct topology_node *primary)
{
    const unsigned serving = ROLE_DATABASE | ROLE_CLIENT | ROLE_DCS | ROLE_PROXY;
    const json_t *peers = json_object_get(params, "peers");
    int64_t port = json_number(params, "port", 0);
    size_t dcs = topology_dcs_hosts(topology);
    bool all_dcs = dcs == 0 || json_flag(params, "dcs-hosts", false);
    bool all = all_dcs, only_dcs = true;

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];
        bool cut = json_lists(peers, node->name), is_dcs = (node->roles & ROLE_DCS) != 0;

        if (node == primary || (node->roles & serving) == 0)
            continue;
        dcs += is_dcs;
        all = all && cut;
        all_dcs = all_dcs && (cut || !is_dcs);
        only_dcs = only_dcs && (is_dcs || !cut);
    }
    if (all && port == 0)
        return FAILURE_NODE;
    return dcs > 0 && all_dcs && (port == 0 ? only_dcs : port == topology->ha.dcs_port)
               ? FAILURE_DCS_LINK
               : FAILURE_OTHER;
}

enum fault_failure outlook_failure(const struct step *step, const json_t *params,
                                   const struct topology *topology,
                                   const struct topology_node *primary)
{
    enum fault_failure failure = own_failure(step, params);

    return failure == FAILURE_OTHER && cuts_links(step)
               ? partition_failure(params, topology, primary)
               : failure;
}

const char *outlook_failure_name(enum fault_failure failure)
{
    static const char *const names[] = {[FAILURE_OTHER] = "other",
                                        [FAILURE_NODE] = "node",
                                        [FAILURE_POSTGRES] = "postgres",
                                        [FAILURE_HANG] = "hang",
                                        [FAILURE_MANAGER] = "manager",
                                        [FAILURE_MANAGER_EXIT] = "manager-exit",
                                        [FAILURE_DCS_LINK] = "dcs-link",
                                        [FAILURE_SWITCHOVER] = "switchover",
                                        [FAILURE_PARTIAL_HANG] = "partial-hang"};

    return names[failure];
}

/* ---- writes: auto ---- */

/* Where the DCS shares the standbys' hosts, its quorum goes with them and the primary demotes. */
static bool takes_dcs_quorum(const struct step *step, const struct ha *ha,
                             const struct target_nodes *taken)
{
    size_t members = topology_dcs_hosts(ha->topology), lost = 0;

    if (!ha->driver->uses_dcs ||
        (!cuts_links(step) && own_failure(step, step->params) != FAILURE_NODE))
        return false;
    for (size_t i = 0; i < ha->topology->node_count; i++) {
        const struct topology_node *node = &ha->topology->nodes[i];

        members += (node->roles & ROLE_DCS) != 0;
        lost += (node->roles & ROLE_DCS) != 0 && target_includes(taken, node);
    }
    return lost > 0 && 2 * lost >= members;
}

bool outlook_stops_replication(const struct step *step)
{
    enum fault_failure failure = own_failure(step, step->params);

    return failure == FAILURE_NODE || failure == FAILURE_POSTGRES || failure == FAILURE_HANG ||
           failure == FAILURE_PARTIAL_HANG || cuts_links(step);
}

enum expect_writes outlook_writes(const struct step *step, const struct ha *ha,
                                  const struct ha_state *state, const struct target_nodes *taken)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t remaining = 0, synchronous = 0;
    bool waits = false;
    struct quorum_set set;
    struct error ignored;

    if (step->kind != STEP_FAULT || state->primary == NULL ||
        quorum_parse(arena, state->sync_set, &set, &ignored) != STATUS_OK)
        return WRITES_ANY;
    for (size_t i = 0; i < taken->count; i++)
        if (taken->nodes[i] == state->primary || (taken->nodes[i]->roles & ROLE_DATABASE) == 0)
            return WRITES_ANY;
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        /* under FIRST a potential standby takes over only once the primary misses this one */
        waits = waits || (set.method == QUORUM_FIRST && member->sync &&
                          target_includes(taken, member->node));
        if (member->primary || target_includes(taken, member->node))
            continue;
        remaining++;
        synchronous += member->streaming && quorum_names(&set, member->node->application_name);
    }
    if (synchronous >= set.k)
        return waits || takes_dcs_quorum(step, ha, taken) ? WRITES_ANY : WRITES_CONTINUE;
    if (!outlook_stops_replication(step))
        return WRITES_ANY;
    /* a manager that owns the setting may lower its number, down to one */
    size_t needed = ha_owns_setting(ha->driver, "synchronous_standby_names") ? 1 : set.k;
    return remaining < needed && strcmp(ha->topology->promise.durability, "quorum") == 0
               ? WRITES_STALL
               : WRITES_ANY;
}

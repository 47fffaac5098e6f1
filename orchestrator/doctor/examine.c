/* SPDX-License-Identifier: MIT */
/*
 * Collects the facts. It first looks without a session: a session would take a node away from a
 * run whose connection to it is down for a moment.
 */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/rpc/tls.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/audit/origin_facts.h"
#include "orchestrator/audit/production.h"
#include "orchestrator/doctor/doctor.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/scenario_reading.h"

enum { CONNECT_MS = 10000, PERMIT_MS = 20000 }; /* as a run */

static const char no_agent[] = "the agent does not answer";

/* ---- what cannot be asked ---- */

static void skip(struct fact *facts, enum fact_source first, enum fact_source last, const char *why)
{
    for (enum fact_source source = first; source <= last; source++)
        if (facts[source].state == FACT_NOT_ASKED && facts[source].problem == NULL)
            facts[source] = fact_not_asked(why);
}

static void skip_node(struct node_facts *node, const char *why)
{
    if (node->no_session == NULL)
        node->no_session = why;
    skip(node->facts, FACT_FAULTS, FACT_SERVER, why);
}

static void skip_all(struct facts *facts, const char *why)
{
    skip(facts->facts, FACT_MANAGER, FACT_CLOCKS, why);
    for (size_t i = 0; i < facts->topology->node_count; i++)
        skip_node(&facts->nodes[i], why);
}

/* ---- connections ---- */

static struct fact read_certificate(struct arena *arena, const char *path)
{
    struct error error = {0};
    int64_t days = 0;
    enum status status = pki_days_left(path, &days, &error);
    struct fact fact = fact_of_status(arena, status, &error);

    fact.number = days;
    return fact;
}

static bool dial(struct facts *facts, const struct cluster_options *options)
{
    struct error error = {0};
    enum status status = cluster_new(facts->topology, options, &facts->ha->cluster, &error);

    if (status == STATUS_OK)
        return true;
    facts->facts[FACT_CONNECTION] = fact_of_status(facts->arena, status, &error);
    skip_all(facts, "there is no control connection");
    return false;
}

static void hang_up(struct facts *facts)
{
    cluster_free(facts->ha->cluster);
    facts->ha->cluster = NULL;
}

/* A failure becomes the node's fact of `source`. Returns whether all nodes are connected. */
static bool await_each(struct facts *facts, int64_t deadline_ns, enum fact_source source,
                       const char *otherwise)
{
    bool all = true;

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        struct node_facts *node = &facts->nodes[i];
        struct error error = {0};
        enum status status =
            node->no_session != NULL
                ? STATUS_OK
                : cluster_wait_connected(facts->ha->cluster, node->node->name, deadline_ns, &error);

        if (status == STATUS_OK)
            continue;
        node->facts[source] = fact_of_status(facts->arena, status, &error);
        skip_node(node, otherwise);
        all = false;
    }
    return all;
}

/* The wait for all nodes ends early when one refuses; the others still get their time. */
static void await_agents(struct facts *facts)
{
    struct cluster *cluster = facts->ha->cluster;
    struct error error = {0};
    enum status status = cluster_wait_connected(cluster, NULL, deadline_in_ms(CONNECT_MS), &error);
    int64_t deadline_ns = deadline_in_ms(status == STATUS_UNREACHABLE ? 0 : CONNECT_MS);

    if (await_each(facts, deadline_ns, FACT_FAULTS, no_agent))
        facts->facts[FACT_CONNECTION] = fact_of_status(
            facts->arena, cluster_wait_connected(cluster, NULL, clock_boot_ns(), &error), &error);
    else
        facts->facts[FACT_CONNECTION] = fact_not_asked("not all agents answer");
}

/* ---- without a session ---- */

static const char *why_no_sessions(const struct facts *facts)
{
    const char *why = "no agent answers";

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct fault_list_reply *list =
            REPLY_OF(facts->arena, fault_list, facts->nodes[i].facts[FACT_FAULTS].json);

        if (list != NULL && list->run != NULL)
            return "a run is in progress";
        if (list != NULL)
            why = NULL;
    }
    return why;
}

/* Returns whether sessions may be opened. */
static bool look(struct facts *facts, const char *run)
{
    if (!dial(facts, &(struct cluster_options){.run = run, .no_session = true}))
        return false;
    await_agents(facts);
    facts_ask_nodes(facts, FACT_FAULTS, "fault.list");
    facts_ask_nodes(facts, FACT_GREETING, "hello");
    hang_up(facts);
    const char *why = why_no_sessions(facts);
    if (why != NULL)
        skip_all(facts, why);
    return why == NULL;
}

/* ---- with sessions ---- */

static void on_refused(void *argument, const struct owner_refusal *refusal)
{
    struct facts *facts = argument;
    size_t index =
        (size_t) (topology_node(facts->topology, refusal->node) - facts->topology->nodes);
    struct node_facts *node = &facts->nodes[index];

    if (node->no_session == NULL && !production_allows_no_run(facts, node->node))
        node->facts[FACT_CONSENT] =
            (struct fact){.state = FACT_FAILED,
                          .problem = arena_strdup(facts->arena, refusal->text),
                          .hint = refusal->hint[0] != '\0' ? refusal->hint : NULL};
}

/* `what` needs the request, which the node must accept before any run. Takes `params`. */
static void ask_for_load(struct facts *facts, const struct topology_node *node, const char *what,
                         const char *method, json_t *params)
{
    OWNED_JSON json_t *request = params;
    OWNED_JSON json_t *reply = NULL;
    struct error error = {0};

    if (node == NULL || production_allows_no_run(facts, node))
        return;
    struct fact *consent = &facts->nodes[node - facts->topology->nodes].facts[FACT_CONSENT];
    if (consent->state != FACT_KNOWN)
        return;
    enum status status = cluster_call(facts->ha->cluster, node->name, method, json_incref(request),
                                      PERMIT_MS, &reply, &error);
    if (status == STATUS_OK && strcmp(method, "node.permits") == 0)
        status = owners_answer(reply, &error);
    if (status != STATUS_OK)
        *consent = fact_of_status(facts->arena, error_context(&error, "%s", what), &error);
}

/* Every run has the topology's load, so a client that refuses it refuses every run. */
static void ask_for_loads(struct facts *facts)
{
    const struct topology *topology = facts->topology;
    const char *run = cluster_run(facts->ha->cluster);
    const struct values loads = {scenario_check_programs(
        topology, &(struct yaml_errors){.arena = facts->arena, .file = ""})};
    const struct planned_fault generator = {.fault = "postgres.write-load",
                                            .params = {json_own(facts->arena, json_object())}};

    if (scenario_generates_wal(&(struct scenario){0}, topology))
        ask_for_load(facts, topology_first(topology, ROLE_CLIENT), "load.wal-rate",
                     REQUEST_OF(node_permits, .run = run, .faults = {1, &generator}));
    for (size_t i = 0; i < values_count(loads); i++) {
        const struct values load = values_at(loads, i);
        json_t *spec = values_json(load);

        json_object_del(spec, "node");
        ask_for_load(facts, scenario_load_node(load.json, topology),
                     arena_printf(facts->arena, "load %s", values_text(load, "name")),
                     "user-load.check", json_pack("{s:s, s:o}", "run", run, "load", spec));
    }
}

static void ask_consent(struct facts *facts)
{
    for (size_t i = 0; i < facts->topology->node_count; i++)
        if (facts->nodes[i].no_session == NULL)
            facts->nodes[i].facts[FACT_CONSENT].state = FACT_KNOWN;
    owners_ask(facts->arena, facts->ha->cluster, facts->topology, &(struct scenario){0}, on_refused,
               facts);
    ask_for_loads(facts);
}

/*
 * An agent whose policy does not allow the session refuses every question, which says nothing about
 * its node. Without one of the members, nothing is known about the cluster as a whole either.
 * Returns whether all members may be asked.
 */
static bool ask_hosts(struct facts *facts)
{
    const char *hidden = NULL;

    facts_ask_nodes(facts, FACT_HOST, "node.facts");
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        struct node_facts *node = &facts->nodes[i];

        if (node->facts[FACT_HOST].failure != STATUS_REFUSED)
            continue;
        node->facts[FACT_HOST] = fact_not_asked(NULL);
        skip_node(node, "the node's policy does not allow the question");
        if ((node->node->roles & ROLE_DATABASE) != 0)
            hidden = "the policy of a member does not allow the question";
    }
    if (hidden == NULL)
        return true;
    skip(facts->facts, FACT_MANAGER, FACT_APPLICATION, hidden);
    for (size_t i = 0; i < facts->topology->node_count; i++)
        skip(facts->nodes[i].facts, FACT_REWIND, FACT_SERVER, hidden);
    return false;
}

static void ask_cluster(struct facts *facts)
{
    struct error error = {0};

    if (facts_ask_manager(facts, facts->arena, &error) == STATUS_OK &&
        facts_ask_members(facts, &error) == STATUS_OK)
        facts_ask_servers(facts);
    else
        skip(facts->facts, FACT_MANAGER, FACT_PAUSE, arena_strdup(facts->arena, error.message));
}

/* The heartbeats relate a node's boot clock to ours, and its greeting its wall clock to that. */
static void read_clocks(struct facts *facts)
{
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        struct node_facts *node = &facts->nodes[i];
        const struct hello_reply *hello =
            REPLY_OF(facts->arena, hello, node->facts[FACT_GREETING].json);

        node->clock.known =
            hello != NULL &&
            cluster_clock(facts->ha->cluster, node->node->name, &node->clock.offset_ns,
                          &node->clock.error_ns, NULL) == STATUS_OK;
        if (node->clock.known)
            node->clock.offset_ns += hello->wall_ns - hello->boot_ns;
    }
    facts->facts[FACT_CLOCKS].state = FACT_KNOWN;
}

static void ask_with_sessions(struct facts *facts)
{
    await_each(facts, deadline_in_ms(CONNECT_MS), FACT_CONSENT, "the agent refused a session");
    ask_consent(facts);
    if (facts->topology->url == NULL && !ask_hosts(facts))
        return;
    ask_cluster(facts);
    members_ask(facts);
    members_ask_application(facts);
    facts_ask_origin(facts);
    facts_ask_scratch(facts);
    facts_ask_restorer(facts);
}

/* Where no run can begin anyway, the questions need no --production. */
static bool is_only_examined(const struct facts *facts)
{
    for (size_t i = 0; i < facts->topology->node_count; i++)
        if ((facts->nodes[i].node->roles & ROLE_DATABASE) != 0 &&
            production_allows_no_run(facts, facts->nodes[i].node))
            return true;
    return false;
}

struct diagnosis *doctor_examine(struct arena *arena, const struct topology *topology,
                                 const char *run, bool production)
{
    struct ha *ha = arena_alloc(arena, sizeof *ha);

    *ha = (struct ha){.driver = ha_of(topology, false), .topology = topology};
    struct facts *facts = facts_new(arena, ha);
    struct diagnosis *diagnosis = diagnosis_new(facts);
    if (topology->url == NULL) {
        facts->facts[FACT_CA] = read_certificate(arena, topology->control.ca);
        facts->facts[FACT_CERTIFICATE] = read_certificate(arena, topology->control.certificate);
    }
    if (look(facts, run) &&
        dial(facts, &(struct cluster_options){.run = run,
                                              .production = production || is_only_examined(facts),
                                              .purge = true})) {
        ask_with_sessions(facts);
        diagnosis_ask_faults(diagnosis);
        read_clocks(facts);
        hang_up(facts);
    } else {
        diagnosis_ask_faults(diagnosis); /* asks nobody, and records why */
    }
    diagnosis->findings = audit_all(facts);
    return diagnosis;
}

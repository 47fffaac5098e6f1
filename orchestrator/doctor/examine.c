/* SPDX-License-Identifier: MIT */
/*
 * Collects the facts. It first looks without a session: a session would take a node away from a
 * run whose connection to it is down for a moment.
 */
#include "lib/base/clock.h"
#include "lib/rpc/tls.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/audit/origin_facts.h"
#include "orchestrator/doctor/doctor.h"
#include "orchestrator/scenario/owners.h"

enum { CONNECT_MS = 10000 /* as a run */ };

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

    if (node->no_session == NULL)
        node->facts[FACT_CONSENT] =
            (struct fact){.state = FACT_FAILED,
                          .problem = arena_strdup(facts->arena, refusal->text),
                          .hint = refusal->hint[0] != '\0' ? refusal->hint : NULL};
}

static void ask_consent(struct facts *facts)
{
    for (size_t i = 0; i < facts->topology->node_count; i++)
        if (facts->nodes[i].no_session == NULL)
            facts->nodes[i].facts[FACT_CONSENT].state = FACT_KNOWN;
    owners_ask(facts->arena, facts->ha->cluster, facts->topology, &(struct scenario){0}, on_refused,
               facts);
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

static void ask_for_description(struct facts *facts)
{
    await_each(facts, deadline_in_ms(CONNECT_MS), FACT_CONSENT, "the agent refused a session");
    ask_consent(facts);
    ask_cluster(facts);
    if (facts->topology->url == NULL)
        facts_ask_nodes(facts, FACT_HOST, "node.facts");
    members_ask(facts);
}

static void ask_for_rules(struct facts *facts, struct diagnosis *diagnosis)
{
    members_ask_application(facts);
    facts_ask_origin(facts);
    facts_ask_scratch(facts);
    facts_ask_restorer(facts);
    diagnosis_ask_faults(diagnosis);
    read_clocks(facts);
}

static void drop_event(void *argument, const char *event, const char *node, json_t *details)
{
    (void) argument;
    (void) event;
    (void) node;
    json_decref(details);
}

struct diagnosis *doctor_examine(struct arena *arena, const struct topology *topology,
                                 const char *run, bool production)
{
    struct ha *ha = arena_alloc(arena, sizeof *ha);

    *ha = (struct ha){.driver = ha_of(topology, false), .topology = topology, .event = drop_event};
    struct facts *facts = facts_new(arena, ha);
    struct diagnosis *diagnosis = diagnosis_new(facts);
    if (topology->url == NULL) {
        facts->facts[FACT_CA] = read_certificate(arena, topology->control.ca);
        facts->facts[FACT_CERTIFICATE] = read_certificate(arena, topology->control.certificate);
    }
    if (look(facts, run) && dial(facts, &(struct cluster_options){
                                            .run = run, .production = production, .purge = true})) {
        ask_for_description(facts);
        ask_for_rules(facts, diagnosis);
        hang_up(facts);
    } else {
        diagnosis_ask_faults(diagnosis); /* asks nobody, and records why */
    }
    diagnosis->findings = audit_all(facts);
    return diagnosis;
}

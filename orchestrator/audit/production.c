/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/production.h"

#include "lib/pg/pg_production.h"
#include "topologies/lab/lab.h"

/* ---- the comment ---- */

/* The primary decides if it has answered, since a standby may not have replayed a change yet. */
const struct topology_node *production_marked_on(const struct facts *facts)
{
    const struct topology_node *primary = facts->state.primary;

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct topology_node *node = facts->nodes[i].node;
        const struct postgres_preflight_reply *server = facts_preflight(facts, node);

        if (server != NULL && server->production != NULL &&
            (node == primary || facts_preflight(facts, primary) == NULL))
            return node;
    }
    return NULL;
}

/* A member whose PostgreSQL runs, if no member has answered; otherwise NULL. */
static const struct node_facts *unread_member(const struct facts *facts)
{
    const struct node_facts *unread = NULL;

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct node_facts *of = &facts->nodes[i];
        const struct ha_member *member = ha_member_of(&facts->state, of->node);

        if (of->facts[FACT_SERVER].state == FACT_KNOWN)
            return NULL;
        if (unread == NULL && member != NULL && (member->running || member->server.running))
            unread = of;
    }
    return unread;
}

enum status production_refuse(const struct facts *facts, struct error *err)
{
    const struct topology_node *marked = production_marked_on(facts);
    const struct node_facts *unread = unread_member(facts);

    if (marked != NULL)
        return pg_refuse_production(marked->name, facts_preflight(facts, marked)->production, err);
    if (unread == NULL || lab_owns(facts->topology))
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "could not read whether %s is marked as production: %s",
              unread->node->name, unread->facts[FACT_SERVER].problem);
    error_hint(err, "See `ordeal doctor`. To go on even if it is production, pass --production.");
    return STATUS_REFUSED;
}

static void marked_database(const struct audit *audit)
{
    if (production_marked_on(audit->facts) == audit->node)
        audit_found(audit, "database %s is marked as production, so a run needs --production",
                    audit->server->production);
}

/* ---- the policy ---- */

bool production_allows_no_run(const struct facts *facts, const struct topology_node *node)
{
    const struct hello_reply *hello = REPLY_OF(
        facts->arena, hello, facts->nodes[node - facts->topology->nodes].facts[FACT_GREETING].json);

    return hello != NULL && hello->policy != NULL && hello->policy->production &&
           !hello->policy->target;
}

static void no_target(const struct audit *audit)
{
    if ((audit->node->roles & ROLE_DATABASE) != 0 &&
        production_allows_no_run(audit->facts, audit->node))
        audit_found(audit, "this is a production node, and its policy allows no run or fault");
}

const struct audit_rule production_rules[] = {
    {.id = PRODUCTION_RULE,
     .when = "A database is marked as production.",
     .source = FACT_SERVER,
     .access = WITH_EITHER,
     .why = "Stresses and failovers affect every client of the server.",
     .fix = "Test a copy, and remove \"ordeal: production\" from the database's comment there.",
     .check = marked_database},
    {.id = "production-node",
     .when = "The policy of a production node allows no run or fault.",
     .source = FACT_GREETING,
     .why = "Its agent only answers the questions of `ordeal doctor` and `ordeal verify`.",
     .fix = "Test a copy. To test production itself, run "
            "`ordeal deploy --production --allow-faults`.",
     .check = no_target},
    {0},
};

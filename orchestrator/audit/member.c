/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/member.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/rpc/keyed_hash.h"
#include "orchestrator/scenario/scenario_reading.h"

enum { NEEDS_MS = 60000, LOGINS_MS = 65000 };

bool member_may_lead(const struct ha_member *member)
{
    return member != NULL && (member->primary || !(member->never_promoted || member->delayed));
}

static struct texts running_leaders(const struct facts *facts)
{
    struct texts names = {.items = schema_no_items};

    for (size_t i = 0; i < facts->state.count; i++)
        if (member_may_lead(&facts->state.members[i]) && facts->state.members[i].running)
            LIST_ADD(facts->arena, names, facts->state.members[i].node->name);
    return names;
}

/* ---- hidden values ---- */

static const char *secret_of(const struct facts *facts)
{
    return keyed_hash_key(facts->arena, facts->topology->control.key);
}

const char *member_key_id(const struct facts *facts)
{
    const char *secret = secret_of(facts);

    return secret != NULL ? keyed_hash_key_id(facts->arena, secret) : "none";
}

const char *member_hidden(const struct facts *facts, const char *value)
{
    const char *secret = secret_of(facts);

    return secret != NULL ? arena_printf(facts->arena, MEMBER_HIDDEN " %.16s]",
                                         keyed_hash(facts->arena, secret, value))
                          : NULL;
}

/* ---- asking ---- */

static void take_needs(struct facts *facts, const struct cluster_request *request, json_t *needs)
{
    const struct postgres_needs_reply *reply =
        REPLY_OF(facts->arena, postgres_needs, json_own(facts->arena, request->result));

    facts->unread_databases += reply->unread;
    EACH (need, reply->needs) {
        const char *key =
            arena_printf(facts->arena, "%s %s", need_kind_words[need->kind], need->name);

        if (need->written || !values_has((struct values){needs}, key))
            json_object_set_new(needs, key, JSON_FROM(member_need, need));
    }
}

/* The members share the databases. If one of them cannot take part, the others do it again. */
static enum status ask_needs(struct facts *facts, struct texts nodes, json_t *needs,
                             struct error *err)
{
    struct cluster_request *requests = arena_array(facts->arena, nodes.count + 1, sizeof *requests);
    struct texts able = {0};

    for (size_t i = 0; i < nodes.count; i++)
        requests[i] = (struct cluster_request){
            .node = nodes.items[i],
            REQUEST_OF(postgres_needs, .parts = (int64_t) nodes.count, .part = (int64_t) i),
            .timeout_ms = NEEDS_MS};
    cluster_call_all(facts->ha->cluster, requests, nodes.count);
    facts->unread_databases = 0;
    for (size_t i = 0; i < nodes.count; i++) {
        if (requests[i].status != STATUS_OK) {
            *err = requests[i].error;
            continue;
        }
        take_needs(facts, &requests[i], needs);
        LIST_ADD(facts->arena, able, nodes.items[i]);
    }
    if (able.count == 0)
        return err->code;
    return able.count == nodes.count ? STATUS_OK : ask_needs(facts, able, needs, err);
}

static json_t *describe_request(struct facts *facts, const char *secret, struct texts leaders,
                                struct values needs)
{
    const struct texts nobody = {0};
    json_t *list = json_array();
    json_t *request = JSON_OF(postgres_describe_request, .secret = secret,
                              .replicate_from = facts_manager_rewinds(facts) ? nobody : leaders,
                              .as_standby = !ha_may(facts->ha->driver, HA_REPOINT) &&
                                            facts->topology->database.replication_user == NULL);

    EACH_KEY (key, needs)
        json_array_append_new(list, values_member_json(needs, key));
    return schema_with(request, "needs", list);
}

void members_ask(struct facts *facts)
{
    const struct texts leaders = running_leaders(facts);
    const char *secret = secret_of(facts);
    json_t *needs = json_own(facts->arena, json_object());
    struct error error = {0};

    if (facts_manager_rewinds(facts))
        facts_ask_nodes(facts, FACT_REWIND, "ha.rewind-logins");
    if (secret == NULL || leaders.count == 0) {
        facts->facts[FACT_SERVERS] = fact_not_asked("no member could be described");
        return;
    }
    enum status status = ask_needs(facts, leaders, needs, &error);
    facts->facts[FACT_SERVERS] = fact_of_status(facts->arena, status, &error);
    if (facts->facts[FACT_SERVERS].state == FACT_KNOWN)
        facts_ask_nodes_with(facts, FACT_MEMBER, "postgres.describe",
                             describe_request(facts, secret, leaders, (struct values){needs}));
}

/* A load without a user or a database has Ordeal's own login, which the preflight tries. */
void members_ask_application(struct facts *facts)
{
    const struct values loads = {scenario_check_programs(
        facts->topology, &(struct yaml_errors){.arena = facts->arena, .file = ""})};
    json_t *replies = json_own(facts->arena, json_object());

    facts->facts[FACT_APPLICATION] = (struct fact){.state = FACT_KNOWN, .json = replies};
    for (size_t i = 0; i < values_count(loads); i++) {
        const struct values load = values_at(loads, i);
        const struct topology_node *node = scenario_load_node(load.json, facts->topology);
        json_t *spec = NULL, *reply = NULL;
        struct error error = {0};

        if (node == NULL || !(values_has(load, "user") || values_has(load, "database")))
            continue;
        spec = values_json(load);
        json_object_del(spec, "node");
        enum status status = cluster_call(facts->ha->cluster, node->name, "user-load.logins",
                                          json_pack("{s:o, s:o}", "load", spec, "nodes",
                                                    json_from_argv(running_leaders(facts).items)),
                                          LOGINS_MS, &reply, &error);
        json_object_set_new(replies, values_text(load, "name"),
                            status == STATUS_OK ? reply : json_lossy_string(error.message));
    }
}

/* ---- the description ---- */

static void add_host(const struct facts *facts, const struct node_facts *node, json_t *description)
{
    const struct postgres_preflight_reply *server = facts_preflight(facts, node->node);
    const struct node_facts_reply *host =
        REPLY_OF(facts->arena, node_facts, node->facts[FACT_HOST].json);

    if (server != NULL && server->memory_limit_bytes.known)
        json_object_set_new(
            description, "memory.limit",
            json_sprintf("%" PRId64 " MiB", server->memory_limit_bytes.value >> 20));
    for (size_t i = 0; host != NULL && i < host->units.count; i++) {
        const struct host_unit *unit = &host->units.items[i];

        json_object_set_new(description, arena_printf(facts->arena, "unit.%s", unit->program),
                            json_sprintf("Restart=%s OOMPolicy=%s KillMode=%s", unit->restart,
                                         unit->oom_policy, unit->kill_mode));
    }
}

struct values member_description(const struct facts *facts, const struct node_facts *node)
{
    const struct postgres_describe_reply *reply =
        REPLY_OF(facts->arena, postgres_describe, node->facts[FACT_MEMBER].json);

    if (reply == NULL)
        return (struct values){0};
    json_t *description = json_own(facts->arena, json_object());
    EACH_KEY (name, reply->facts) {
        const char *dot = strchr(name, '.');

        if (dot != NULL && (member_kind_of(name, NULL)->traits & TRAIT_ROLE) == 0 &&
            !ha_owns_setting(facts->ha->driver, dot + 1))
            json_object_set_new(description, name, values_member_json(reply->facts, name));
    }
    add_host(facts, node, description);
    return (struct values){description};
}

static struct values described(const struct facts *facts, const struct topology_node *node)
{
    return member_description(facts, &facts->nodes[node - facts->topology->nodes]);
}

bool member_answers_as_primary(const struct audit *audit, const struct topology_node *node)
{
    static const char rules[] = "logins.pg_hba.conf";
    const struct topology_node *primary = audit->facts->state.primary;
    const struct values own = described(audit->facts, node);

    if (node == primary || values_text(own, "logins.pg_hba.conf" MEMBER_OF_STANDBY) == NULL)
        return true;
    if (primary == NULL ||
        !text_equals(values_text(own, rules), values_text(described(audit->facts, primary), rules)))
        audit_unchecked(audit, "%s has other pg_hba rules as a standby than as the primary",
                        node->name);
    return false;
}

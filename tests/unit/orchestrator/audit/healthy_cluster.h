/* SPDX-License-Identifier: MIT */
/* The facts of a healthy cluster, and the means to change them. The test creates `arena`. */
#ifndef ORDEAL_TESTS_UNIT_ORCHESTRATOR_AUDIT_HEALTHY_CLUSTER_H
#define ORDEAL_TESTS_UNIT_ORCHESTRATOR_AUDIT_HEALTHY_CLUSTER_H

#include <string.h>

#include "lib/base/version.h"
#include "lib/data/json.h"
#include "orchestrator/audit/audit.h"
#include "tests/support/postgres/preflight_reply.h"
#include "tests/support/postgres/state_reply.h"
#include "tests/support/suite.h"
#include "topologies/ha/patroni/patroni_config.h"

enum { PRIMARY, STANDBY, OTHER_STANDBY, CLIENT, NODES };

static struct arena *arena;
static struct topology_node nodes[NODES];
static struct topology topology;
static struct ha ha;
static struct facts *facts;

/* JSON with single quotes. */
static inline json_t *parse(const char *text)
{
    char *copy = arena_strdup(arena, text);

    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_t *json = json_loads(copy, 0, NULL);
    ck_assert_msg(json != NULL, "not JSON: %s", text);
    return json_own(arena, json);
}

/* Merges `text` into a node's answer. */
static inline void answer(size_t node, enum fact_source source, const char *text)
{
    struct fact *fact = &facts->nodes[node].facts[source];
    json_t *json = json_own(arena, fact->json != NULL ? json_deep_copy(fact->json) : json_object());

    json_object_update_recursive(json, parse(text));
    *fact = (struct fact) {.state = FACT_KNOWN, .json = json};
}

static inline void set(size_t node, const char *name, const char *value)
{
    answer(node, FACT_SERVER, arena_printf(arena, "{'settings': {'%s': '%s'}}", name, value));
}

static inline void patroni(const char *changes)
{
    json_t *values = parse("{'ttl': 20, 'loop_wait': 5, 'retry_timeout': 5, 'version': '5.0.0',"
                           "'primary_start_timeout': 0, 'synchronous_mode': 'quorum',"
                           "'synchronous_mode_strict': true}");

    json_object_update(values, parse(changes));
    const struct patroni_config config = patroni_config_read(values, "5.0.0");
    ha.settings = patroni_settings(arena, &config, &topology);
    ha.settings.values = values;
    ha.settings.watchdog_known = true;
    ha.settings.watchdog_ms = 15000;
}

static inline void use_driver(const char *name)
{
    ha.driver = ha_find(name);
    ha.settings = (struct ha_settings) {0};
}

#define LOGIN(member) "{'member': '" member "', 'error': null, 'denied': null"

static inline void add_member(size_t i)
{
    struct ha_member *member = &facts->state.members[facts->state.count++];
    json_t *state = parse("{'accepting': true, 'receiver': {'status': 'streaming'},"
                          "'standbys': [{'name': 'n2', 'state': 'streaming'},"
                          "{'name': 'n3', 'state': 'streaming'}]}");

    json_object_set_new(state, "in_recovery", json_boolean(i != PRIMARY));
    *member = (struct ha_member) {.node = &nodes[i], .sync = i != PRIMARY};
    ck_assert_int_eq(ha_read_member(arena, state_reply(state), member, NULL), STATUS_OK);
    answer(i, FACT_SERVER, preflight_reply);
    answer(i, FACT_SERVER, "{'version': '17.12', 'version_number': 170012}");
    answer(i, FACT_MEMBER, "{'facts': {}, 'logins': []}");
    answer(i, FACT_REWIND,
           "{'user': 'rw', 'database': 'postgres', 'entry': 'rewind', 'use_pg_rewind': true,"
           "'credential': 'password', 'hba_source': 'local', 'rebuilds': false,"
           "'logins': [" LOGIN("n1") "}, " LOGIN("n2") "}, " LOGIN("n3") "}]}");
}

static inline void add_node(size_t i)
{
    facts->nodes[i].clock.known = true;
    facts->nodes[i].facts[FACT_CONSENT].state = FACT_KNOWN;
    answer(i, FACT_FAULTS, "{'faults': [], 'run': null, 'halted': null}");
    answer(i, FACT_GREETING,
           "{'node': 'n', 'protocol': 1, 'boot_id': 'b', 'boot_ns': 1, 'wall_ns': 1}");
    answer(i, FACT_GREETING,
           arena_printf(arena,
                        "{'version': '%s', 'certificate_days': 800,"
                        "'policy': {'allow': [{'ha-process': 'patroni'}]}}",
                        ordeal_version));
    answer(i, FACT_HOST,
           "{'mounts': [], 'dcs': {'program': 'etcd'}, 'boot': {'starts': true, 'reason': ''},"
           "'units': [], 'kernel': null}");
    if (i != CLIENT)
        add_member(i);
}

static inline void make_topology(void)
{
    static const char *const names[] = {"n1", "n2", "n3", "c1"};

    for (size_t i = 0; i < NODES; i++)
        nodes[i] =
            (struct topology_node) {.name = names[i],
                                    .application_name = names[i],
                                    .address = names[i],
                                    .zone = names[i],
                                    .roles = i == CLIENT ? ROLE_CLIENT : ROLE_DATABASE | ROLE_DCS};
    topology = (struct topology) {.name = "test",
                                  .promise = {"quorum", 45000},
                                  .ha = {.manager = "patroni", .fence = "none", .detect_ms = 1000},
                                  .node_count = NODES,
                                  .nodes = nodes};
}

/* All findings but the notes on defects, of which every release has some. */
static inline struct audit_findings audit_without_inactive_defects(void)
{
    struct audit_findings all = audit_all(facts), kept = {.items = all.items};

    EACH (finding, all)
        if (strcmp(finding->rule->id, "inactive-defect") != 0)
            kept.items[kept.count++] = *finding;
    return kept;
}

/* A cluster under Patroni about which the audit has nothing else to say. */
static inline void make_healthy(void)
{
    make_topology();
    ha = (struct ha) {.driver = ha_find("patroni"), .topology = &topology};
    facts = facts_new(arena, &ha);
    for (enum fact_source source = 0; !fact_is_of_nodes(source); source++)
        facts->facts[source].state = FACT_KNOWN;
    facts->facts[FACT_CA].number = facts->facts[FACT_CERTIFICATE].number = 800;
    facts->facts[FACT_RESTORER].json =
        parse("{'missing_locales': [], 'missing_libraries': [], 'lacks_icu': false,"
              "'locale_sources': false, 'apt': true}");
    facts->state =
        (struct ha_state) {.primary = &nodes[PRIMARY],
                           .primary_count = 1,
                           .sync_set = "ANY 1 (n2, n3)",
                           .members = arena_array(arena, NODES, sizeof(struct ha_member))};
    for (size_t i = 0; i < NODES; i++)
        add_node(i);
    patroni("{}");
}

#endif

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* A fault on a proxy, a pooler or a DCS member goes to one that is in use, whatever the seed. */
#include <check.h>

#include "lib/data/json.h"
#include "orchestrator/scenario/target.h"
#include "tests/support/runs/model_cluster.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct target_scope scope;
static json_t *connections;
static uint64_t seed;

static json_t *inside(json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL)
        json_object_set_new(object, key, json_object());
    return json_object_get(object, key);
}

static void has(const char *node, const char *daemon, const char *side, const char *end)
{
    const char *const names[] = {daemon, "all"};

    for (size_t i = 0; i < 2; i++) {
        json_t *sides = inside(inside(connections, node), names[i]);

        inside(sides, "accepted");
        json_object_set_new(inside(sides, side), end, json_integer(2));
    }
}

/* The HAProxy of n3 has the virtual IP and also serves readers; that of lb is only monitored. */
static void setup(void)
{
    arena = arena_new();
    struct model_cluster *cluster = model_cluster_new(arena, "patroni", "ANY 1 (n2, n3)");

    for (size_t i = 0; i < 3; i++)
        cluster->nodes[i].roles |= ROLE_PROXY;
    cluster->topology.endpoint.address = "db.example";
    cluster->topology.endpoint.port = 5000;
    cluster->topology.ha.dcs_port = 2379;
    connections = json_own(arena, json_object());
    scope = (struct target_scope){.topology = &cluster->topology,
                                  .state = &cluster->state,
                                  .connections = connections,
                                  .random = &seed};
    has("c1", "all", "opened", "10.0.0.100 5000");
    has("n3", "haproxy", "accepted", "10.0.0.100 5000");
    has("n3", "haproxy", "opened", "10.0.0.1 6432");
    has("n3", "haproxy", "opened", "10.0.0.2 6432");
    has("lb", "haproxy", "accepted", "10.0.0.8 7000");
    has("n1", "pgbouncer", "accepted", "10.0.0.1 6432");
    has("n2", "pgbouncer", "accepted", "10.0.0.2 6432");
}

static void teardown(void)
{
    arena_free(arena);
}

static void expect(const char *text, const char *names, bool used)
{
    struct target target;
    struct target_nodes nodes;

    ck_assert_int_eq(target_parse(arena, text, scope.topology, &target, NULL), STATUS_OK);
    for (int i = 0; i < 10; i++) {
        const char *found = "";

        ck_assert_int_eq(target_resolve(arena, &target, &scope, &nodes, NULL), STATUS_OK);
        for (size_t j = 0; j < nodes.count; j++)
            found = arena_printf(arena, "%s %s", found, nodes.nodes[j]->name);
        ck_assert_str_eq(found + 1, names);
        ck_assert_int_eq(usage_lack(&target, &scope, &nodes) == NULL, used);
    }
}

START_TEST(the_clients_proxy_and_the_primarys_pooler)
{
    expect("role=proxy,process=haproxy", "n3", true);
    expect("role=proxy", "n3", true);
    expect("role=proxy,process=pgbouncer", "n1", true);
    expect("role=proxy,process=haproxy,mode=all", "n3 lb", true);
    expect("node=lb,process=haproxy", "lb", false);
}
END_TEST

START_TEST(an_endpoint_that_bypasses_every_proxy)
{
    json_object_clear(inside(connections, "n3"));
    has("n1", "all", "accepted", "10.0.0.100 5000");
    expect("role=proxy,process=haproxy", "lb", false);
}
END_TEST

START_TEST(behind_a_load_balancer_that_is_no_node)
{
    json_object_clear(inside(connections, "n3"));
    expect("role=proxy,process=pgbouncer", "n1", true);
}
END_TEST

START_TEST(silent_agents_do_not_show_which_proxy_is_used)
{
    json_object_del(connections, "lb");
    json_object_clear(inside(connections, "n3"));
    expect("role=proxy,process=haproxy", "lb", false);
    expect("node=lb,process=haproxy", "lb", true);
}
END_TEST

START_TEST(the_etcd_member_of_the_primary)
{
    has("n1", "manager", "opened", "10.0.0.12 2379");
    has("n2", "manager", "opened", "10.0.0.11 2379");
    has("n3", "manager", "opened", "10.0.0.11 2379");
    has("e1", "etcd", "accepted", "10.0.0.11 2379");
    has("e2", "etcd", "accepted", "10.0.0.12 2379");
    has("e2", "etcd", "opened", "10.0.0.13 2380");
    has("e3", "etcd", "accepted", "10.0.0.13 2380");
    expect("role=dcs,process=etcd", "e2", true);
    expect("node=e3,process=etcd", "e3", false);
}
END_TEST

START_TEST(the_server_behind_a_consul_agent)
{
    has("n1", "manager", "opened", "n1 2379");
    has("n1", "consul", "accepted", "n1 2379");
    has("n1", "consul", "opened", "10.0.0.13 8300");
    has("e1", "consul", "accepted", "10.0.0.11 8300");
    has("e2", "consul", "accepted", "10.0.0.12 8300");
    has("e3", "consul", "accepted", "10.0.0.13 8300");
    expect("role=dcs,process=etcd", "e3", true);
}
END_TEST

TEST_MAIN("usage", 10, setup, teardown, silent_agents_do_not_show_which_proxy_is_used,
          the_clients_proxy_and_the_primarys_pooler, an_endpoint_that_bypasses_every_proxy,
          behind_a_load_balancer_that_is_no_node, the_etcd_member_of_the_primary,
          the_server_behind_a_consul_agent)

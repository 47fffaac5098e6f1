/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Partitions of a node whose control connection goes through SSH. */
#include <stdcountof.h>
#include <string.h>
#include <unistd.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/net_lab.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_node_isolate, fault_network_partition;

enum { AGENT_PORT = 7432, DATABASE_PORT = 5432, SSH_PORT = 22 };

static const struct fault *const isolate = &fault_node_isolate;
static const struct fault *const partition = &fault_network_partition;
static const struct fault_peer peers[] = {{.name = "n1", .address = "10.9.0.1"},
                                          {.name = "n2", .address = "10.9.0.2"}};
static struct fault_context context;
static struct net_node n2, runner;
static int sshd, agent;
static json_t *tunnels;

static void setup(void)
{
    net_node_up(&n2, 2);
    net_node_up(&runner, 254);
    sshd = net_listen(NULL, SSH_PORT);
    agent = net_listen(NULL, AGENT_PORT);
    net_listen(&n2, SSH_PORT);
    tunnels = json_array();
    context = (struct fault_context){.node = "n1",
                                     .uid = "test-hops",
                                     .deadline_ns = deadline_in_ms(30000),
                                     .database_port = DATABASE_PORT,
                                     .control_address = "10.9.0.1",
                                     .control_port = AGENT_PORT,
                                     .tunnels = tunnels,
                                     .peer_count = 2,
                                     .peers = peers};
}

static void teardown(void)
{
    drive_done();
    net_node_down(&n2);
    net_node_down(&runner);
    close(sshd);
    close(agent);
    json_decref(tunnels);
}

static void add_tunnel(const char *node, const char *client, const char *server)
{
    json_array_append_new(tunnels, json_pack("{s:s, s:s, s:s, s:i}", "node", node, "client", client,
                                             "server", server, "port", SSH_PORT));
}

static json_t *inject(const struct fault *fault, const char *params)
{
    json_t *record = drive_prepare(fault, &context, params);

    drive_inject(fault, &context, record);
    return record;
}

static void expect_witness(const struct fault *fault, const json_t *record, enum effect effect)
{
    struct fault_context other = context;
    int back = net_enter(&n2);

    other.node = "n2";
    drive_expect_witness(fault, &other, record, effect);
    net_leave(back);
}

static void close_all_but_ssh(const struct net_node *node)
{
    const char *argv[] = {"nft",
                          "table inet firewall { chain in { type filter hook input priority 0; "
                          "tcp dport != 22 drop; }; }",
                          NULL};
    int back = net_enter(node);

    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 5000}, NULL, NULL),
        STATUS_OK);
    net_leave(back);
}

START_TEST(only_the_runner_logs_in_to_an_isolated_node)
{
    add_tunnel("n1", "10.9.0.254", "10.9.0.1");
    add_tunnel("n2", "fd09::254", "fd09::2");
    OWNED_JSON json_t *record = inject(isolate, "{}");

    drive_expect(isolate, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(net_call(&runner, "10.9.0.1", SSH_PORT), TCP_CONNECTED);
    ck_assert_int_eq(net_call(NULL, "10.9.0.1", AGENT_PORT), TCP_CONNECTED);
    expect_witness(isolate, record, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), "port 22: silent"));
    drive_undo(isolate, &context, record);
    expect_witness(isolate, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(a_jump_host_keeps_its_hops_in_one_direction)
{
    add_tunnel("n1", "10.9.0.254", "10.9.0.1");
    add_tunnel("n2", "10.9.0.1", "10.9.0.2");
    OWNED_JSON json_t *record = inject(partition, "{'peers': ['n2'], 'action': 'reject'}");

    drive_expect(partition, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", SSH_PORT), TCP_CONNECTED);
    ck_assert_int_eq(net_call(&n2, "10.9.0.1", SSH_PORT), TCP_REFUSED);
    drive_undo(partition, &context, record);
}
END_TEST

START_TEST(a_jump_host_does_not_testify_by_its_exempt_hop)
{
    add_tunnel("n1", "10.9.0.2", "10.9.0.1");
    OWNED_JSON json_t *record = inject(isolate, "{}");

    ck_assert_int_eq(net_call(&n2, "10.9.0.1", SSH_PORT), TCP_CONNECTED);
    expect_witness(isolate, record, EFFECT_UNKNOWN);
    drive_undo(isolate, &context, record);
}
END_TEST

START_TEST(incoming_loss_is_measured_behind_a_firewall)
{
    add_tunnel("n2", "10.9.0.254", "10.9.0.2");
    close_all_but_ssh(&n2);
    OWNED_JSON json_t *record = inject(partition, "{'peers': ['n2'], 'direction': 'in'}");

    drive_expect(partition, &context, record, EFFECT_ACTIVE);
    drive_undo(partition, &context, record);
}
END_TEST

START_TEST(a_peer_on_the_same_host_leaves_the_relay_alone)
{
    const struct fault_peer together[] = {peers[0], {.name = "c1", .address = "10.9.0.1"}};

    context.peers = together;
    add_tunnel("n1", "10.9.0.254", "10.9.0.1");
    OWNED_JSON json_t *record = inject(isolate, "{}");

    ck_assert_int_eq(net_call(NULL, "10.9.0.1", AGENT_PORT), TCP_CONNECTED);
    drive_expect(isolate, &context, record, EFFECT_ACTIVE);
    drive_undo(isolate, &context, record);
}
END_TEST

START_TEST(a_connection_of_unknown_addresses_is_not_cut)
{
    json_array_append_new(tunnels, json_pack("{s:s}", "node", "n1"));
    drive_expect_unsupported(isolate, &context, "{}", "SSH connection to n1");
}
END_TEST

START_TEST(a_damaged_hop_never_reaches_nft)
{
    struct error err = {0};

    add_tunnel("n1", "10.9.0.254", "10.9.0.1");
    OWNED_JSON json_t *record = drive_prepare(isolate, &context, "{}");
    json_object_set_new(json_array_get(json_object_get(record, "hops"), 0), "client",
                        json_string("0.0.0.0/0"));
    ck_assert_int_eq(fault_call_inject(isolate, &context, record, &err), STATUS_INVALID);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {only_the_runner_logs_in_to_an_isolated_node,
                                  a_jump_host_keeps_its_hops_in_one_direction,
                                  a_jump_host_does_not_testify_by_its_exempt_hop,
                                  incoming_loss_is_measured_behind_a_firewall,
                                  a_peer_on_the_same_host_leaves_the_relay_alone,
                                  a_connection_of_unknown_addresses_is_not_cut,
                                  a_damaged_hop_never_reaches_nft};

    if (why == NULL)
        net_hub_up();
    return run_suite_unless(why, "SSH hops", 60, setup, teardown, tests, countof(tests));
}

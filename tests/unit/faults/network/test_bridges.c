/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Network faults on a host with two containers behind a bridge, with DNAT and masquerade. */
#include <poll.h>
#include <sched.h>
#include <stdcountof.h>
#include <sys/socket.h>

#include "agents/core/method.h"
#include "faults/database.h"
#include "faults/network/nft.h"
#include "faults/network/partition.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "tests/support/commands.h"
#include "tests/support/container.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/net_traffic.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { AGENT = 7432, DATABASE = 5432, DCS = 2379, PROXY = 5000, INNER = 10000 };
enum { SILENCE_MS = 40, ARRIVAL_MS = 10000, DELAY_MS = 60 };

#define HOST "10.9.0.1"
#define PEER "10.9.0.2"
#define GATEWAY "172.17.0.1"
#define SERVICES "172.17.0.3"

static const struct fault_peer peers[] = {{.name = "n1", .address = HOST},
                                          {.name = "n2", .address = PEER}};
static struct fault_context context;
static struct net_node n2, outsider, member, services;
static struct test_container container;
static struct arena *arena;
static const struct fault *fault;
static json_t *record;

static void shell_in(const struct net_node *node, const char *commands)
{
    int back = net_enter(node);

    must_shell("%s", commands);
    net_leave(back);
}

/* A namespace with the address NET.NUMBER, whose router is NET.1. */
static void attach(struct net_node *node, const char *bridge, const char *net, int number)
{
    int back = net_enter(NULL);

    ck_assert_int_eq(unshare(CLONE_NEWNET), 0);
    *node = (struct net_node){.netns = net_enter(NULL)};
    net_leave(back);
    must_shell("ip link add %s%d up master %s type veth peer name eth0 netns /proc/%d/fd/%d",
               strcmp(bridge, "br0") == 0 ? "port" : "veth", number, bridge, (int) getpid(),
               node->netns);
    shell_in(node, arena_printf(arena,
                                "ip -b - <<E\nlink set lo up\nlink set eth0 up\n"
                                "addr add %s.%d/24 dev eth0\nroute add default via %s.1\nE",
                                net, number, net));
    for (int64_t end = deadline_in_ms(ARRIVAL_MS);
         net_call(node, arena_printf(arena, "%s.1", net), 1) != TCP_REFUSED;)
        ck_assert(!deadline_passed(end));
}

static void start_engine(const char *bridge, int number)
{
    must_shell("ip link add %s up address 02:00:00:00:11:01 type bridge && ip addr add " GATEWAY
               "/24 dev %s && nft -f - <<E\n"
               "table ip nat\ndelete table ip nat\ntable ip nat {\n"
               "chain published {\n"
               "tcp dport 5432 dnat to 172.17.0.%d:5432\n"
               "tcp dport 5000 dnat to " SERVICES ":15000\n"
               "ip daddr " HOST " tcp dport 2379 dnat to " SERVICES ":12379\n}\n"
               "chain pre {\ntype nat hook prerouting priority -100\n"
               "fib daddr type local jump published\n}\n"
               "chain out {\ntype nat hook output priority -100\n"
               "fib daddr type local jump published\n}\n"
               "chain post {\ntype nat hook postrouting priority 100\n"
               "ip saddr 172.17.0.0/24 ip daddr != 172.17.0.0/24 masquerade\n"
               "ip saddr 172.17.0.0/24 ct status dnat masquerade\n}\n}\nE",
               bridge, bridge, number);
    attach(&member, bridge, "172.17.0", number);
}

static void setup(void)
{
    static const struct fault_database database = {.endpoint_port = PROXY};

    arena = arena_new();
    ck_assert_int_eq(unshare(CLONE_NEWNET), 0);
    must_shell("ip link set lo up && echo 1 >/proc/sys/net/ipv4/ip_forward");
    net_hub_up();
    attach(&n2, "br0", "10.9.0", 2);
    attach(&outsider, "br0", "10.9.0", 3);
    start_engine("docker0", 2);
    attach(&services, "docker0", "172.17.0", 3);
    context = (struct fault_context){
        .node = "n1",
        .uid = arena_printf(arena, "bridges-%lld", (long long) clock_boot_ns()),
        .deadline_ns = deadline_in_ms(60000),
        .container_data = "/volume/data",
        .database = &database,
        .database_port = DATABASE,
        .ha.dcs_port = DCS,
        .control_address = "10.9.0.3",
        .control_port = AGENT,
        .peer_count = 2,
        .peers = peers};
}

static void teardown(void)
{
    if (container.init != 0) {
        test_container_stop(&container);
        test_container_remove(&container);
    }
    drive_done();
    arena_free(arena);
}

static void disable_br_netfilter(void)
{
    must_shell("f=/proc/sys/net/bridge/bridge-nf-call-iptables; [ ! -e $f ] || echo 0 >$f");
}

static void start_daemon(void)
{
    int back = net_enter(&member);

    test_container_create(&container);
    test_container_start(&container, "cp /usr/bin/sleep /tmp/haproxy; /tmp/haproxy 60; :");
    net_leave(back);
    for (int64_t end = deadline_in_ms(ARRIVAL_MS); networks_find(arena, NULL, NULL).count != 2;)
        ck_assert_msg(wait_more(end, 20), "the container's network was not found");
}

static void inject(const char *name, const char *params)
{
    fault = fault_find(name);
    record = drive_prepare(fault, &context, params);
    drive_inject(fault, &context, record);
}

static void undo(void)
{
    drive_undo(fault, &context, record);
    json_decref(record);
    must_shell("! nft list tables | grep ordeal");
}

static void expect_witness(enum effect effect)
{
    struct fault_context witness = context;
    int back = net_enter(&n2);

    witness.node = "n2";
    drive_expect_witness(fault, &witness, record, effect);
    net_leave(back);
}

/* Its sender is the client. The listener is closed again. */
static struct net_flow flow(const struct net_node *from, const char *address, int port,
                            struct net_node *to, int inner_port)
{
    int back = net_enter(to);
    OWNED_FD int listener = net_listen(NULL, inner_port);

    net_leave(back);
    int client = net_connect(from, address, port);
    return (struct net_flow){client, accept4(listener, NULL, NULL, SOCK_CLOEXEC)};
}

static struct net_flow reversed(struct net_flow one)
{
    return (struct net_flow){one.receiver, one.sender};
}

static bool arrives(struct net_flow one, int timeout_ms)
{
    char bytes[8];

    return send(one.sender, "x", 1, MSG_NOSIGNAL) == 1 &&
           poll(&(struct pollfd){.fd = one.receiver, .events = POLLIN}, 1, timeout_ms) == 1 &&
           recv(one.receiver, bytes, sizeof bytes, 0) > 0;
}

/* Does the client's data arrive, and the server's? */
#define EXPECT(one, there, back)                                                                   \
    do {                                                                                           \
        ck_assert_int_eq(arrives(one, (there) ? ARRIVAL_MS : SILENCE_MS), there);                  \
        ck_assert_int_eq(arrives(reversed(one), (back) ? ARRIVAL_MS : SILENCE_MS), back);          \
    } while (0)

START_TEST(established_connections_are_cut_in_each_direction)
{
    static const char *const directions[] = {"in", "out", "both"};
    struct net_flow spared = flow(&outsider, HOST, DATABASE, &member, DATABASE);

    for (int i = 0; i < 3; i++) {
        struct net_flow served = flow(&n2, HOST, DATABASE, &member, DATABASE);
        struct net_flow opened = flow(&member, PEER, DATABASE, &n2, DATABASE);

        inject("network.partition",
               arena_printf(arena, "{'peers': ['n2'], 'direction': '%s'}", directions[i]));
        EXPECT(served, i == 1, i == 0);
        EXPECT(opened, i == 0, i == 1);
        EXPECT(spared, true, true);
        undo();
        EXPECT(served, true, true);
    }
}
END_TEST

START_TEST(a_rejection_survives_a_restart_with_another_bridge_and_address)
{
    inject("network.partition", "{'peers': ['n2'], 'action': 'reject'}");
    must_shell("ip link del docker0");
    start_engine("podman1", 9);
    net_listen(&member, DATABASE);
    net_listen(&n2, DATABASE);
    ck_assert_int_eq(net_call(&member, PEER, DATABASE), TCP_REFUSED);
    ck_assert_int_ne(net_call(&n2, HOST, DATABASE), TCP_CONNECTED);
    disable_br_netfilter(); /* with it, a reset that leaves by a bridge skips NAT */
    ck_assert_int_eq(net_call(&n2, HOST, DATABASE), TCP_REFUSED);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    undo();
    ck_assert_int_eq(net_call(&n2, HOST, DATABASE), TCP_CONNECTED);
    ck_assert_int_eq(net_call(&member, PEER, DATABASE), TCP_CONNECTED);
}
END_TEST

START_TEST(a_port_is_the_published_one)
{
    struct net_flow proxy = flow(&n2, HOST, PROXY, &services, INNER + PROXY);
    struct net_flow database = flow(&n2, HOST, DATABASE, &member, DATABASE);

    net_listen(&services, INNER + PROXY);
    inject("network.partition", "{'peers': ['n2'], 'port': 5000}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    expect_witness(EFFECT_ACTIVE);
    EXPECT(proxy, false, false);
    EXPECT(database, true, true);
    undo();
}
END_TEST

START_TEST(isolation_spares_local_traffic_control_and_other_hosts)
{
    context.control_address = SERVICES;
    const struct net_flow spared[] = {
        flow(NULL, HOST, DATABASE, &member, DATABASE),
        flow(&member, HOST, DCS, &services, INNER + DCS), flow(&services, HOST, AGENT, NULL, AGENT),
        flow(&services, PEER, AGENT, &n2, AGENT), flow(&outsider, PEER, DATABASE, &n2, DATABASE)};
    struct net_flow stranger = flow(&outsider, HOST, DATABASE, &member, DATABASE);

    inject("node.isolate", "{}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    EXPECT(stranger, false, false);
    for (size_t i = 0; i < countof(spared); i++)
        EXPECT(spared[i], true, true);
    undo();
}
END_TEST

START_TEST(a_bridge_to_other_hosts_is_not_local)
{
    struct net_flow storage = flow(NULL, SERVICES, PROXY, &services, PROXY);

    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    must_shell("ip link add eth1 master docker0 type veth && mount -t sysfs sysfs /sys");
    inject("node.isolate", "{}");
    EXPECT(storage, false, false);
    undo();
}
END_TEST

START_TEST(every_way_to_the_dcs_is_cut)
{
    disable_br_netfilter();
    start_daemon();
    const struct net_flow cut[] = {flow(&member, PEER, DCS, &n2, DCS),
                                   flow(&member, GATEWAY, DCS, NULL, DCS),
                                   flow(&member, HOST, DCS, &services, INNER + DCS),
                                   flow(&member, SERVICES, DCS, &services, DCS),
                                   flow(NULL, HOST, DCS, &services, INNER + DCS),
                                   flow(NULL, SERVICES, DCS, &services, DCS)};
    struct net_flow of_peer = flow(&n2, HOST, DCS, &services, INNER + DCS);

    net_listen(&services, DCS);
    net_listen(&services, INNER + DCS);
    inject("network.partition", "{'peers': ['n2'], 'only': 'dcs'}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("established_cut"), 6);
    for (size_t i = 0; i < countof(cut); i++)
        EXPECT(cut[i], false, false);
    EXPECT(of_peer, true, true);
    flow(&member, "127.0.0.1", DCS, &member, DCS);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    ck_assert_ptr_nonnull(strstr(drive_text(), "within a container"));
    undo();
}
END_TEST

START_TEST(dcs_hosts_outside_the_topology_are_cut)
{
    struct net_flow remote = flow(&member, "10.9.0.3", DCS, &outsider, DCS);
    struct net_flow relayed = flow(&member, GATEWAY, DCS, NULL, DCS);

    context.ha.process = "patroni";
    inject("network.partition", "{'peers': ['n2'], 'dcs-hosts': true}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    EXPECT(remote, false, false);
    EXPECT(relayed, false, false);
    undo();
}
END_TEST

START_TEST(a_cut_that_misses_the_containers_has_no_effect)
{
    static const int ports[][2] = {
        {PROXY, INNER + PROXY}, {DCS, INNER + DCS}, {DATABASE, DATABASE}};

    start_daemon();
    net_listen(&n2, DATABASE);
    inject("network.partition", "{'peers': ['n2']}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    json_object_del(record, "bridges"); /* the record and the rules of release 1.1 */
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_ptr_nonnull(strstr(drive_text(), "a container's traffic bypasses"));
    for (size_t i = 0; i < 3; i++) {
        int listener = net_listen(ports[i][0] == DATABASE ? &member : &services, ports[i][1]);

        expect_witness(EFFECT_ABSENT);
        ck_assert_ptr_nonnull(
            strstr(drive_text(), arena_printf(arena, "port %d: connected", ports[i][0])));
        close(listener);
    }
    undo();
}
END_TEST

START_TEST(a_containers_connections_are_listed_as_their_clients_know_them)
{
    extern const struct method host_methods[];
    const struct method *method = host_methods;
    struct session session = {.node = "n1", .peer_count = 2, .peers = peers};
    OWNED_JSON json_t *reply = NULL;

    start_daemon();
    flow(&n2, HOST, DATABASE, &member, DATABASE);
    flow(&member, PEER, DCS, &n2, DCS);
    net_listen(&member, DATABASE);
    while (strcmp(method->name, "node.connections") != 0)
        method++;
    ck_assert_int_eq(method->call(&(struct method_call){.session = &session}, &reply, NULL),
                     STATUS_OK);
    struct values all = values_in((struct values){reply}, "all");
    ck_assert_int_eq(values_int(values_in(all, "accepted"), HOST " 5432").value, 1);
    ck_assert_int_eq(values_int(values_in(all, "opened"), PEER " 2379").value, 1);
}
END_TEST

static void expect_delay(struct net_flow one)
{
    ck_assert_double_ge(net_flow_median_ms(&one, 1), DELAY_MS);
}

START_TEST(a_containers_link_is_slow_and_lossy)
{
    struct net_flow served = reversed(flow(&n2, HOST, PROXY, &services, INNER + PROXY));

    inject("network.delay", "{'peers': ['n2'], 'port': 5000, 'delay': 60}");
    expect_delay(served);
    expect_delay(flow(&member, PEER, PROXY, &n2, PROXY));
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    undo();
    inject("network.delay", "{'peers': ['n2'], 'only': 'dcs', 'delay': 60}");
    expect_delay(flow(&member, GATEWAY, DCS, NULL, DCS));
    expect_delay(flow(&member, HOST, DCS, &services, INNER + DCS));
    expect_delay(flow(NULL, HOST, DCS, &services, INNER + DCS));
    undo();
    inject("network.rate", "{'peers': ['n2'], 'rate': 200000}");
    ck_assert_double_ge(net_flow_transfer(&served, 40000), 0.19);
    undo();
    inject("network.loss", "{'peers': ['n2'], 'loss': 100.0}");
    EXPECT(served, false, true);
    undo();
}
END_TEST

/* With a verdict that needs no netem. */
START_TEST(netems_hook_selects_containers_but_no_other_hosts)
{
    struct net_flow served = flow(&n2, HOST, PROXY, &services, INNER + PROXY);
    struct net_flow foreign = flow(&outsider, PEER, PROXY, &n2, PROXY);
    const struct partition_order order = {
        .names = {1, (const char *[]){"n2"}}, .direction = "out", .action = "drop", .port = PROXY};
    const struct partition_chain chain = {"postrouting", "drop", 1000};
    OWNED_BUFFER struct buffer script = BUFFER(65536);
    struct partition selection;

    shell_in(&outsider, "ip route add " PEER " via " HOST);
    context.arena = arena;
    ck_assert_int_eq(partition_record(&context, &order, &selection, NULL), STATUS_OK);
    buffer_puts(&script, "table inet selection {\n");
    ck_assert_int_eq(partition_write_selection(&selection, &chain, &script, NULL), STATUS_OK);
    buffer_puts(&script, "}\n");
    ck_assert_int_eq(nft_apply(buffer_text(&script), context.deadline_ns, NULL), STATUS_OK);
    EXPECT(served, true, false);
    EXPECT(foreign, true, true);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {established_connections_are_cut_in_each_direction,
                                  a_rejection_survives_a_restart_with_another_bridge_and_address,
                                  a_port_is_the_published_one,
                                  isolation_spares_local_traffic_control_and_other_hosts,
                                  a_bridge_to_other_hosts_is_not_local,
                                  every_way_to_the_dcs_is_cut,
                                  dcs_hosts_outside_the_topology_are_cut,
                                  a_cut_that_misses_the_containers_has_no_effect,
                                  a_containers_connections_are_listed_as_their_clients_know_them,
                                  a_containers_link_is_slow_and_lossy,
                                  netems_hook_selects_containers_but_no_other_hosts};

    net_link_queue_program();
    return run_suite_unless(throwaway_isolate(), "containers on a bridge", 60, setup, teardown,
                            tests, countof(tests));
}

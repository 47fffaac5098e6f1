/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * network.delay, network.loss and network.rate on real traffic, with the backend that this kernel
 * has: `make vm` runs it with netem.
 */
#include <check.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>

#include "faults/common/burden.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/commands.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/net_traffic.h"
#include "tests/support/postgres/throwaway_postgres.h"

enum { AGENT_PORT = 7432, PORT = 5432, OTHER_PORT = 6000, DCS_PORT = 2379, ACTIVE_MAX = 4 };

#define STATE                                                                                      \
    "{ nft -s list ruleset; tc qdisc show; tc class show dev br0; tc filter show dev br0; "        \
    "tc filter show dev br0 egress; ip -br link; }"
#define SAME_STATE "[ \"$(" STATE ")\" = \"$(cat /tmp/before)\" ]"

static const struct fault_peer peers[] = {{.name = "n1", .address = "10.9.0.1"},
                                          {.name = "n2", .address = "10.9.0.2"},
                                          {.name = "n3", .address = "10.9.0.3"},
                                          {.name = "s2", .address = "fd09::2"}};
static const struct fault_peer *const families[] = {&peers[1], &peers[3]};
static const struct {
    const char *name, *params;
} kinds[] = {{"network.delay", "{'peers': ['n2'], 'delay': 20}"},
             {"network.loss", "{'peers': ['n2'], 'loss': 30.0}"},
             {"network.rate", "{'peers': ['n2'], 'rate': 1000000}"}};
enum { KINDS = countof(kinds) };

static struct fault_context context;
static struct net_node n2, n3;
static struct arena *arena;
static struct active {
    const struct fault *fault;
    json_t *record;
} active[ACTIVE_MAX];
static size_t active_count;

static void setup(void)
{
    arena = arena_new();
    net_node_up(&n2, 2);
    net_node_up(&n3, 3);
    context = (struct fault_context){.node = "n1",
                                     .deadline_ns = deadline_in_ms(120000),
                                     .control_address = "10.9.0.3",
                                     .control_port = AGENT_PORT,
                                     .ha.dcs_port = DCS_PORT,
                                     .peer_count = countof(peers),
                                     .peers = peers};
}

static void expect(const struct active *one, enum effect effect)
{
    drive_expect(one->fault, &context, one->record, effect);
}

/* From the record alone. */
static void undo(const struct active *one)
{
    const struct fault_context bare = {.deadline_ns = context.deadline_ns};

    drive_undo(one->fault, &bare, one->record);
    expect(one, EFFECT_ABSENT);
}

static void teardown(void)
{
    while (active_count > 0)
        undo(&active[--active_count]);
    drive_done();
    net_node_down(&n2);
    net_node_down(&n3);
    arena_free(arena);
}

static const struct active *prepare(const char *name, const char *params)
{
    struct active *one = &active[active_count];

    context.uid = arena_printf(arena, "test-%d-%zu", (int) getpid(), active_count++);
    one->fault = fault_find(name);
    one->record = json_own(arena, drive_prepare(one->fault, &context, params));
    return one;
}

static const struct active *inject(const char *name, const char *params)
{
    const struct active *one = prepare(name, params);

    drive_inject(one->fault, &context, one->record);
    return one;
}

static const char *to(const struct fault_peer *peer, const char *params)
{
    return arena_printf(arena, "{'peers': ['%s'], %s}", peer->name, params);
}

/* The shortest of a few: a busy host only adds to it. */
static double delay_ms(const struct net_node *node, int type, const char *address, int port)
{
    struct net_flow flow = net_flow_open(node, type, address, port);
    double times_ms[5];

    net_flow_times(&flow, 5, times_ms);
    net_flow_close(&flow);
    return times_ms[0];
}

#define EXPECT_WITHIN(value, low, high)                                                            \
    do {                                                                                           \
        double seen = (value);                                                                     \
        ck_assert_msg(seen >= (low) && seen <= (high), "%s is %.3f", #value, seen);                \
    } while (0)

/* --- parameters ------------------------------------------------------------------------------ */

START_TEST(wrong_parameters_are_refused)
{
    const struct fault *delay = fault_find("network.delay"), *loss = fault_find("network.loss");

    drive_expect_invalid(delay, "{'peers': ['n2'], 'delay': 0}", "delay");
    drive_expect_invalid(delay, "{'peers': ['n2'], 'delay': 5, 'jitter': 6}", "jitter");
    drive_expect_invalid(delay, "{'peers': [], 'delay': 5}", "peers");
    drive_expect_invalid(loss, "{'peers': ['n2'], 'loss': 0.0}", "loss");
    drive_expect_invalid(loss, "{'peers': ['n2'], 'loss': 100.5}", "loss");
    drive_expect_invalid(fault_find("network.rate"),
                         "{'peers': ['n2'], 'rate': 9000, 'only': 'dcs', 'port': 1}", "port");
}
END_TEST

/* --- the effect ------------------------------------------------------------------------------ */

START_TEST(only_packets_to_the_peer_are_delayed)
{
    const struct fault_peer *peer = families[_i];
    const struct active *delay = inject("network.delay", to(peer, "'delay': 50"));

    EXPECT_WITHIN(delay_ms(&n3, SOCK_STREAM, "10.9.0.3", PORT), 0, 25);
    expect(delay, EFFECT_PARTIAL);
    EXPECT_WITHIN(delay_ms(&n2, SOCK_STREAM, peer->address, PORT), 50, 55);
    EXPECT_WITHIN(delay_ms(&n2, SOCK_DGRAM, peer->address, PORT), 50, 55);
    expect(delay, EFFECT_ACTIVE);
    ck_assert(drive_knows("delay_ms"));
    printf("summary: %s\n", drive_text());
    fflush(stdout);
    undo(delay);
    EXPECT_WITHIN(delay_ms(&n2, SOCK_STREAM, peer->address, PORT), 0, 25);
}
END_TEST

START_TEST(a_port_selects)
{
    const struct active *delay =
        inject("network.delay", to(&peers[1], "'delay': 50, 'port': 5432"));

    EXPECT_WITHIN(delay_ms(&n2, SOCK_STREAM, "10.9.0.2", OTHER_PORT), 0, 25);
    expect(delay, EFFECT_PARTIAL);
    EXPECT_WITHIN(delay_ms(&n2, SOCK_STREAM, "10.9.0.2", PORT), 50, 55);
}
END_TEST

START_TEST(only_the_dcs_includes_loopback)
{
    inject("network.delay", to(&peers[1], "'delay': 50, 'only': 'dcs'"));
    EXPECT_WITHIN(delay_ms(NULL, SOCK_STREAM, "127.0.0.1", DCS_PORT), 50, 55);
    EXPECT_WITHIN(delay_ms(NULL, SOCK_STREAM, "10.9.0.1", DCS_PORT), 50, 55);
    EXPECT_WITHIN(delay_ms(NULL, SOCK_STREAM, "fd09::1", DCS_PORT), 50, 55);
    EXPECT_WITHIN(delay_ms(&n2, SOCK_STREAM, "10.9.0.2", DCS_PORT), 50, 55);
    EXPECT_WITHIN(delay_ms(&n2, SOCK_STREAM, "10.9.0.2", PORT), 0, 25);
}
END_TEST

START_TEST(the_control_connection_is_exempt)
{
    OWNED_FD int agent = net_listen(NULL, AGENT_PORT), other = net_listen(NULL, PORT);

    context.tunnels = json_own(arena, json_pack("[{s:s, s:s, s:s, s:i}]", "node", "n1", "client",
                                                "10.9.0.2", "server", "10.9.0.1", "port", 22));
    inject("network.loss", "{'peers': ['n2', 'n3'], 'loss': 100.0}");
    ck_assert_int_eq(net_call(&n3, "10.9.0.1", AGENT_PORT), TCP_CONNECTED);
    ck_assert_int_eq(net_call(&n2, "10.9.0.1", 22), TCP_REFUSED);
    ck_assert_int_eq(net_call(&n2, "10.9.0.1", AGENT_PORT), TCP_SILENT);
    ck_assert_int_eq(net_call(&n3, "10.9.0.1", PORT), TCP_SILENT);
}
END_TEST

START_TEST(an_orchestrator_on_the_target_keeps_its_other_agents)
{
    context.control_address = "10.9.0.1";
    context.database_port = PORT;
    net_listen(&n2, AGENT_PORT);
    const struct active *one = _i == 0 ? inject("network.loss", to(&peers[1], "'loss': 100.0"))
                                       : inject("network.partition", "{'peers': ['n2']}");

    ck_assert_int_eq(net_call(NULL, "10.9.0.2", AGENT_PORT), TCP_CONNECTED);
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", PORT), TCP_SILENT);
    ck_assert_int_eq(net_call(&n2, "10.9.0.1", AGENT_PORT), TCP_SILENT);
    expect(one, EFFECT_ACTIVE);
}
END_TEST

/* With three segments in flight, as TCP Small Queues would allow, this would take minutes. */
START_TEST(a_delay_does_not_limit_the_window)
{
    const struct active *delay = inject("network.delay", to(families[_i], "'delay': 200"));
    struct net_flow flow = net_flow_open(&n2, SOCK_STREAM, families[_i]->address, PORT);

    EXPECT_WITHIN(net_flow_transfer(&flow, 8 << 20), 0.2, 10);
    expect(delay, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("dropped"), 0);
    net_flow_close(&flow);
}
END_TEST

START_TEST(jitter_varies_the_delay_and_keeps_the_order)
{
    struct net_flow flow = net_flow_open(&n2, SOCK_DGRAM, "10.9.0.2", PORT);
    double times_ms[60];

    inject("network.delay", to(&peers[1], "'delay': 20, 'jitter': 10"));
    net_flow_times(&flow, 60, times_ms);
    EXPECT_WITHIN(times_ms[0], 10, 17);
    EXPECT_WITHIN(times_ms[55], 23, 100);
    EXPECT_WITHIN(net_flow_datagrams_lost(&flow, 500), 0, 0);
    net_flow_close(&flow);
}
END_TEST

/* Of 23000 segments; the limits are six standard deviations away. */
START_TEST(loss_applies_to_each_segment)
{
    struct net_flow flow = net_flow_open(&n2, SOCK_STREAM, families[_i]->address, PORT);
    const struct active *loss = inject("network.loss", to(families[_i], "'loss': 2.0"));

    net_flow_transfer(&flow, 32 << 20);
    EXPECT_WITHIN(net_flow_segments_lost(&flow), 1.45, 2.55);
    expect(loss, EFFECT_ACTIVE);
    ck_assert_int_gt(drive_number("packets"), (32 << 20) / 1500);
    net_flow_close(&flow);
}
END_TEST

START_TEST(the_rate_is_met)
{
    struct net_flow flow = net_flow_open(&n2, SOCK_STREAM, families[_i]->address, PORT);
    const struct active *rate = inject("network.rate", to(families[_i], "'rate': 1000000"));

    EXPECT_WITHIN(net_flow_transfer(&flow, 2000000), 2.05, 2.6);
    expect(rate, EFFECT_ACTIVE);
    EXPECT_WITHIN((double) drive_number("bytes"), 2050000, 2400000);
    net_flow_close(&flow);
}
END_TEST

/* --- beside others --------------------------------------------------------------------------- */

START_TEST(faults_add_up_and_end_in_any_order)
{
    struct net_flow flow = net_flow_open(&n2, SOCK_DGRAM, "10.9.0.2", PORT);

    for (int i = 0; i < KINDS; i++)
        inject(kinds[(i + _i) % KINDS].name, kinds[(i + _i) % KINDS].params);
    const struct active *partition = inject("network.partition", "{'peers': ['n3']}");
    EXPECT_WITHIN(net_flow_datagrams_lost(&flow, 2000), 24, 36);
    for (size_t i = 0; i < active_count; i++)
        expect(&active[i], EFFECT_ACTIVE);
    undo(&active[(KINDS + 1 - _i) % KINDS]); /* the loss */
    undo(partition);
    EXPECT_WITHIN(delay_ms(&n2, SOCK_STREAM, "10.9.0.2", PORT), 20, 25);
    net_flow_close(&flow);
}
END_TEST

/* The host classifies by a priority that its firewall sets, and drops packets with other marks. */
START_TEST(the_hosts_rules_keep_working_and_stay)
{
    must_shell(
        "tc qdisc add dev br0 root handle 1: htb default 1 && tc qdisc add dev br0 clsact && "
        "for c in 1 2; do tc class add dev br0 parent 1: classid 1:$c htb rate 1gbit; done "
        "&& nft 'table inet host { chain out { type filter hook output priority 0; "
        "tcp dport 5432 meta priority set 1:2 meta mark set 7; }; }; "
        "table netdev host { chain out { type filter hook egress device br0 priority 0; "
        "tcp dport 5432 meta mark != 7 drop; }; }' && " STATE " >/tmp/before");
    const struct active *one = inject(kinds[_i].name, kinds[_i].params);
    struct net_flow flow = net_flow_open(&n2, SOCK_STREAM, "10.9.0.2", PORT);

    net_flow_transfer(&flow, 50000);
    net_flow_close(&flow);
    expect(one, EFFECT_ACTIVE);
    must_shell("tc -s class show dev br0 classid 1:2 | grep -E 'Sent [5-8][0-9]{4} bytes'");
    undo(one);
    must_shell(SAME_STATE " && nft flush ruleset && "
                          "tc qdisc del dev br0 root && tc qdisc del dev br0 clsact");
}
END_TEST

/* The queue follows a route to another device. netem does not, and must say so. */
START_TEST(packets_that_escape_make_the_fault_partial)
{
    const struct active *delay = inject("network.delay", to(&peers[1], "'delay': 50"));

    delay_ms(&n2, SOCK_STREAM, "10.9.0.2", PORT);
    expect(delay, EFFECT_ACTIVE);
    must_shell("ip link add second type veth peer name second-port && ip link set second up && "
               "ip link set second-port master br0 up && "
               "ip route add 10.9.0.2 dev second src 10.9.0.1");
    double took_ms = delay_ms(&n2, SOCK_STREAM, "10.9.0.2", PORT);
    must_shell("ip link delete second");
    expect(delay, took_ms >= 50 ? EFFECT_ACTIVE : EFFECT_PARTIAL);
}
END_TEST

START_TEST(a_copy_that_cannot_be_sent_counts_as_dropped)
{
    const struct active *delay =
        inject("network.delay", to(&peers[1], "'delay': 1, 'only': 'dcs'"));

    must_shell("nft 'table inet host { chain out { type filter hook output priority 0; "
               "meta skgid != 0 drop; }; }'");
    enum tcp_outcome outcome = net_call(NULL, "10.9.0.2", DCS_PORT);
    must_shell("nft delete table inet host");
    ck_assert_int_eq(outcome, TCP_SILENT);
    expect(delay, EFFECT_PARTIAL);
    ck_assert_int_gt(drive_number("dropped"), 0);
}
END_TEST

/* --- deaths ---------------------------------------------------------------------------------- */

START_TEST(packets_pass_when_the_queue_dies)
{
    const struct active *loss =
        inject("network.loss", to(&peers[1], "'loss': 100.0, 'only': 'dcs'"));
    const json_t *burden = json_object_get(json_object_get(loss->record, "queue"), "burden");
    pid_t *pids = NULL;
    size_t count = 0;

    ck_assert_int_eq(net_call(NULL, "10.9.0.2", DCS_PORT), TCP_SILENT);
    ck_assert_int_eq(
        burden_members(arena, drive_read(arena, burden_schema(), burden), &pids, &count, NULL),
        STATUS_OK);
    ck_assert(count == 1 && kill(pids[0], SIGKILL) == 0 && waitpid(pids[0], NULL, 0) == pids[0]);
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", DCS_PORT), TCP_REFUSED);
    expect(loss, EFFECT_PARTIAL);
    ck_assert_ptr_nonnull(strstr(drive_text(), "gone"));
}
END_TEST

/* In a process that is killed before it runs its nth program. False if it needed fewer. */
static bool dies(const struct active *one, bool injects, int nth)
{
    int ended = 0;

    must_shell("echo %d >/tmp/fatal/left", nth);
    pid_t pid = fork();
    if (pid == 0) {
        setenv("PATH", arena_printf(arena, "/tmp/fatal:%s", getenv("PATH")), 1);
        _exit((int) (injects ? fault_call_inject : fault_call_undo)(one->fault, &context,
                                                                    one->record, NULL));
    }
    ck_assert(waitpid(pid, &ended, 0) == pid && (ended == 0 || WIFSIGNALED(ended)));
    return ended != 0;
}

static void kill_at_each_step(const struct active *one, bool injects)
{
    int nth = 0;

    for (bool died = true; died; nth++) {
        if (!injects)
            drive_inject(one->fault, &context, one->record);
        died = dies(one, injects, nth);
        undo(one);
        must_shell(SAME_STATE);
    }
    ck_assert_int_gt(nth, 1);
}

START_TEST(undo_completes_after_a_death_at_any_step)
{
    const struct active *one = prepare(kinds[_i].name, kinds[_i].params);

    must_shell("mkdir -p /tmp/fatal && cd /tmp/fatal && printf '%%s\\n' '#!/bin/sh' "
               "'read -r left </tmp/fatal/left; echo $((left - 1)) >/tmp/fatal/left' "
               "'[ $left != 0 ] || { kill -9 $PPID; exit 1; }' "
               "'PATH=${PATH#*:}; exec ${0##*/} \"$@\"' >nft && chmod +x nft && cp nft ip && "
               "cp nft tc && " STATE " >/tmp/before");
    kill_at_each_step(one, true);
    kill_at_each_step(one, false);
}
END_TEST

static TCase *real_cases(void)
{
    TCase *real = tcase_create("real network");

    tcase_add_checked_fixture(real, setup, teardown);
    tcase_set_timeout(real, 120);
    tcase_add_loop_test(real, only_packets_to_the_peer_are_delayed, 0, 2);
    tcase_add_test(real, a_port_selects);
    tcase_add_test(real, only_the_dcs_includes_loopback);
    tcase_add_test(real, the_control_connection_is_exempt);
    tcase_add_loop_test(real, an_orchestrator_on_the_target_keeps_its_other_agents, 0, 2);
    tcase_add_loop_test(real, a_delay_does_not_limit_the_window, 0, 2);
    tcase_add_test(real, jitter_varies_the_delay_and_keeps_the_order);
    tcase_add_loop_test(real, loss_applies_to_each_segment, 0, 2);
    tcase_add_loop_test(real, the_rate_is_met, 0, 2);
    tcase_add_loop_test(real, faults_add_up_and_end_in_any_order, 0, KINDS);
    tcase_add_test(real, packets_that_escape_make_the_fault_partial);
    tcase_add_test(real, a_copy_that_cannot_be_sent_counts_as_dropped);
    tcase_add_test(real, packets_pass_when_the_queue_dies);
    tcase_add_loop_test(real, undo_completes_after_a_death_at_any_step, 0, KINDS);
    tcase_add_loop_test(real, the_hosts_rules_keep_working_and_stay, 0, KINDS);
    return real;
}

int main(void)
{
    Suite *suite = suite_create("slow and lossy links");
    TCase *pure = tcase_create("parameters");

    net_link_queue_program();
    const char *skip_reason = throwaway_isolate();
    tcase_add_test(pure, wrong_parameters_are_refused);
    suite_add_tcase(suite, pure);
    if (skip_reason == NULL) {
        net_hub_up();
        suite_add_tcase(suite, real_cases());
    } else {
        printf("not run in a real network: %s\n", skip_reason);
    }
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

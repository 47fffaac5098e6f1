/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* What node.isolate adds to the rules of network.partition, which has a test of its own. */
#include <arpa/inet.h>
#include <check.h>
#include <poll.h>
#include <stdcountof.h>
#include <stdio.h>
#include <unistd.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/net_lab.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_node_isolate;

enum { AGENT_PORT = 7432, DATABASE_PORT = 5432 };

static const struct fault *const fault = &fault_node_isolate;
static const struct fault_peer peers[] = {{.name = "n1", .address = "10.9.0.1"},
                                          {.name = "n2", .address = "10.9.0.2"},
                                          {.name = "p1", .address = "10.9.0.254"}};
static struct fault_context context = {.node = "n1",
                                       .uid = "test-isolate-1",
                                       .database_port = DATABASE_PORT,
                                       .control_address = "10.9.0.254",
                                       .control_port = AGENT_PORT,
                                       .peer_count = countof(peers),
                                       .peers = peers};
static struct net_node n2, stranger, control;
static int agent, database;

static void setup(void)
{
    net_node_up(&n2, 2);
    net_node_up(&stranger, 9);
    net_node_up(&control, 254);
    agent = net_listen(NULL, AGENT_PORT);
    database = net_listen(NULL, DATABASE_PORT);
    net_listen(&n2, DATABASE_PORT);
    net_listen(&stranger, DATABASE_PORT);
    context.deadline_ns = deadline_in_ms(30000);
}

static void teardown(void)
{
    drive_done();
    net_node_down(&n2);
    net_node_down(&stranger);
    net_node_down(&control);
    close(agent);
    close(database);
}

/* Both ways, between the node and one that the topology knows, and one that it does not. */
static void expect_outside(enum tcp_outcome outcome)
{
    ck_assert_int_eq(net_call(&n2, "10.9.0.1", DATABASE_PORT), outcome);
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", DATABASE_PORT), outcome);
    ck_assert_int_eq(net_call(&stranger, "10.9.0.1", DATABASE_PORT), outcome);
    ck_assert_int_eq(net_call(NULL, "10.9.0.9", DATABASE_PORT), outcome);
    ck_assert_int_eq(net_call(NULL, "fd09::9", DATABASE_PORT), outcome);
}

START_TEST(nobody_is_seen_but_the_orchestrator)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    expect_outside(TCP_CONNECTED);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("peers"), 2);
    expect_outside(TCP_SILENT);
    ck_assert_int_eq(net_call(&control, "10.9.0.1", AGENT_PORT), TCP_CONNECTED);
    ck_assert_int_eq(net_call(&control, "10.9.0.1", DATABASE_PORT), TCP_SILENT);
    ck_assert_int_eq(net_call(NULL, "127.0.0.1", DATABASE_PORT), TCP_CONNECTED);
    ck_assert_int_eq(net_call(NULL, "10.9.0.1", DATABASE_PORT), TCP_CONNECTED);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    expect_outside(TCP_CONNECTED);
}
END_TEST

static bool succeeds_on(const struct net_node *node, const char *script, const char *address)
{
    const char *const argv[] = {"sh", "-c", script, address, NULL};
    int back = net_enter(node);
    enum status status =
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 10000}, NULL, NULL);

    net_leave(back);
    return status == STATUS_OK;
}

static bool is_announced(const char *address)
{
    ck_assert(succeeds_on(&n2, "ip neighbor flush to $0", address));
    net_call(&n2, address, DATABASE_PORT);
    return succeeds_on(&n2, "ip neighbor show to $0 | grep -q lladdr", address);
}

static bool hears_vrrp(void)
{
    const struct sockaddr_in to = {.sin_family = AF_INET, .sin_addr = {inet_addr("10.9.0.1")}};
    OWNED_FD int receiver = socket(AF_INET, SOCK_RAW, 112);
    int back = net_enter(&n2);
    OWNED_FD int sender = socket(AF_INET, SOCK_RAW, 112);

    net_leave(back);
    ck_assert_int_eq(sendto(sender, "x", 1, 0, (const struct sockaddr *) &to, sizeof to), 1);
    return poll(&(struct pollfd){.fd = receiver, .events = POLLIN}, 1, 400) == 1;
}

START_TEST(the_holder_stops_announcing_the_virtual_ip)
{
    const char *const addresses[] = {"10.9.0.100", "fd09::100"};

    for (size_t i = 0; i < 2; i++) {
        context.endpoint = addresses[i];
        ck_assert(succeeds_on(NULL, "ip address add $0 dev br0 nodad", addresses[i]));
        OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
        drive_inject(fault, &context, record);
        drive_expect(fault, &context, record, EFFECT_ACTIVE);
        ck_assert(!is_announced(addresses[i]));
        ck_assert(is_announced("10.9.0.1"));
        ck_assert(i == 1 || !hears_vrrp());
        drive_undo(fault, &context, record);
        ck_assert(is_announced(addresses[i]));
        ck_assert(!succeeds_on(NULL, "nft list tables | grep -q $0", "ordeal"));
    }
}
END_TEST

START_TEST(a_backup_still_hears_the_holder)
{
    context.endpoint = "10.9.0.101";
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert(hears_vrrp());
    drive_undo(fault, &context, record);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {nobody_is_seen_but_the_orchestrator,
                                  the_holder_stops_announcing_the_virtual_ip,
                                  a_backup_still_hears_the_holder};

    if (why == NULL)
        net_hub_up();
    return run_suite_unless(why, "fault node.isolate", 60, setup, teardown, tests, 3);
}

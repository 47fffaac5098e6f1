/* SPDX-License-Identifier: MIT */
/*
 * How exactly network.delay, network.loss and network.rate do what is asked, as the receiver sees
 * it, between two network namespaces. Exits 1 if a median delay is off by more than 10 % and 0.5
 * ms, or a loss or a rate by more than a tenth.
 *
 * usage: bench_network
 */
#include <check.h>
#include <math.h>
#include <stdcountof.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/net_traffic.h"
#include "tests/support/postgres/throwaway_postgres.h"

enum {
    PORT = 5432,
    MESSAGES = 21,
    LOSSES = 1600, /* expected: a tenth of it is four standard deviations */
    SEGMENT_BYTES = 1448,
    PACKET_BYTES = 1500,
    RATE_SECONDS = 3
};

static const struct fault_peer peers[] = {{.name = "n1", .address = "10.9.0.1"},
                                          {.name = "n2", .address = "10.9.0.2"},
                                          {.name = "s2", .address = "fd09::2"}};
static struct net_node n2;

static double delay_ms(const struct net_flow *flow, double)
{
    return net_flow_median_ms(flow, MESSAGES);
}

static double datagram_loss(const struct net_flow *flow, double asked)
{
    return net_flow_datagrams_lost(flow, (int) (LOSSES * 100 / asked));
}

static double segment_loss(const struct net_flow *flow, double asked)
{
    net_flow_transfer(flow, (int64_t) (LOSSES * 100 / asked) * SEGMENT_BYTES);
    return net_flow_segments_lost(flow);
}

/* With the headers, which the limit counts too. */
static double packet_rate(const struct net_flow *flow, double asked)
{
    double bytes = asked * RATE_SECONDS;

    return bytes * PACKET_BYTES / SEGMENT_BYTES / net_flow_transfer(flow, (int64_t) bytes);
}

static const struct series {
    const char *param, *unit, *traffic;
    int type, peer;
    double (*measure)(const struct net_flow *flow, double asked);
    double slack; /* allowed even if it is more than a tenth */
    double asked[9];
} series[] = {
    {"delay", "ms", "TCP, IPv4", SOCK_STREAM, 1, delay_ms, 0.5, {1, 2, 5, 10, 20, 50, 100, 200}},
    {"delay", "ms", "TCP, IPv6", SOCK_STREAM, 2, delay_ms, 0.5, {1, 200}},
    {"loss", "%", "UDP, IPv4", SOCK_DGRAM, 1, datagram_loss, 0, {1, 5, 20, 50}},
    {"loss", "%", "UDP, IPv6", SOCK_DGRAM, 2, datagram_loss, 0, {10}},
    {"loss", "%", "bulk TCP, IPv4", SOCK_STREAM, 1, segment_loss, 0, {1}},
    {"rate", "B/s", "bulk TCP, IPv4", SOCK_STREAM, 1, packet_rate, 0, {125000, 1250000, 12500000}},
};

static double measure(const struct series *one, double asked)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault *fault = fault_find(arena_printf(arena, "network.%s", one->param));
    const struct fault_context context = {.node = "n1",
                                          .uid = arena_printf(arena, "bench-%d", (int) getpid()),
                                          .deadline_ns = deadline_in_ms(300000),
                                          .control_address = "10.9.0.254",
                                          .control_port = 7432,
                                          .peer_count = countof(peers),
                                          .peers = peers};
    struct net_flow flow = net_flow_open(&n2, one->type, peers[one->peer].address, PORT);
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context,
                      arena_printf(arena, "{'peers': ['%s'], '%s': %.0f}", peers[one->peer].name,
                                   one->param, asked));

    drive_inject(fault, &context, record);
    double seen = one->measure(&flow, asked);
    drive_undo(fault, &context, record);
    net_flow_close(&flow);
    printf("%-5s %-5s %-14s asked %8.0f %-3s measured %11.3f (%+.1f %%)\n", one->param,
           json_object_get(record, "netem") != NULL ? "netem" : "queue", one->traffic, asked,
           one->unit, seen, 100 * (seen - asked) / asked);
    fflush(stdout);
    return seen;
}

START_TEST(it_is_as_asked)
{
    int missed = 0;

    net_node_up(&n2, 2);
    for (const double *asked = series[_i].asked; *asked > 0; asked++)
        missed += fabs(measure(&series[_i], *asked) - *asked) > fmax(*asked / 10, series[_i].slack);
    net_node_down(&n2);
    ck_assert_int_eq(missed, 0);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("accuracy of network faults");
    TCase *cases = tcase_create("series");

    net_link_queue_program();
    const char *skip_reason = throwaway_isolate();
    if (skip_reason != NULL) {
        fprintf(stderr, "%s\n", skip_reason);
        return 1;
    }
    net_hub_up();
    tcase_set_timeout(cases, 600);
    tcase_add_loop_test(cases, it_is_as_asked, 0, (int) countof(series));
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

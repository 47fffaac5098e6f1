/* SPDX-License-Identifier: MIT */
/* tier: fast */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "tests/support/faults/fake_power.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/net_lab.h"
#include "tests/support/postgres/throwaway_postgres.h"

extern const struct fault fault_node_crash, fault_node_power_loss;

enum { AGENT_PORT = 7432, DATABASE_PORT = 5432 };

static const struct fault *const fault = &fault_node_crash, *const loss = &fault_node_power_loss;
static const struct fault_peer peers[] = {{.name = "p1", .address = "10.9.0.1"},
                                          {.name = "n2", .address = "10.9.0.2"},
                                          {.name = "c1", .address = "10.9.0.3"}};
static struct net_node n2, c1;
static struct fake_power power;
static struct fault_context context = {.node = "p1",
                                       .uid = "test-crash",
                                       .control_port = AGENT_PORT,
                                       .database_port = DATABASE_PORT,
                                       .peer_count = 3,
                                       .peers = peers,
                                       .power = fake_power,
                                       .argument = &power,
                                       .power_cuts = true};
static const struct fault_context client = {.node = "c1", .uid = "test-crash"};

static void setup(void)
{
    net_node_up(&n2, 2);
    net_node_up(&c1, 3);
    net_listen(&n2, AGENT_PORT);
    power = (struct fake_power){.node = &n2, .name = "n2", .port = AGENT_PORT};
    context.deadline_ns = deadline_in_ms(20000);
}

static void teardown(void)
{
    drive_done();
    net_node_down(&n2);
    net_node_down(&c1);
}

static void expect_witness(const json_t *record, enum effect effect)
{
    int back = net_enter(&c1);

    drive_expect_witness(fault, &client, record, effect);
    net_leave(back);
}

START_TEST(wrong_parameters_are_refused)
{
    static const char *const wrong[] = {"{\"cut\": true}", "{\"node\": 3}", "{\"nod\": \"n2\"}"};
    struct error err = {0};

    for (size_t i = 0; i < countof(wrong); i++) {
        OWNED_JSON json_t *params = json_loads(wrong[i], 0, NULL);
        ck_assert_ptr_nonnull(params);
        ck_assert_int_eq(fault_validate(fault, params, &err), STATUS_INVALID);
    }
}
END_TEST

static void expect_prepare_fails(const char *params_text, enum status expected, const char *word)
{
    OWNED_JSON json_t *params = drive_params(fault, params_text);
    struct error err = {0};
    json_t *record = NULL;

    ck_assert_int_eq(fault_call_prepare(fault, &context, params, &record, &err), expected);
    ck_assert_msg(strstr(err.message, word) != NULL, "%s", err.message);
    ck_assert_ptr_null(record);
}

START_TEST(impossible_nodes_are_refused)
{
    expect_prepare_fails("{}", STATUS_INVALID, "node");
    expect_prepare_fails("{'node': 'n9'}", STATUS_INVALID, "n9");
    expect_prepare_fails("{'node': 'p1'}", STATUS_REFUSED, "p1");
}
END_TEST

START_TEST(no_power_driver_is_unsupported)
{
    OWNED_JSON json_t *params = drive_params(fault, "{'node': 'n2'}");
    struct fault_context without = context;
    struct error err = {0};

    without.power = NULL;
    ck_assert_int_eq(fault_call_supported(fault, &without, params, &err), STATUS_UNSUPPORTED);
    ck_assert_ptr_nonnull(strstr(err.hint, "power"));
}
END_TEST

/* A driver may know off and on alone: that is a crash, and no loss of power. */
START_TEST(a_driver_that_cannot_cut)
{
    OWNED_JSON json_t *params = drive_params(loss, "{'node': 'n2'}");
    struct fault_context without = context;
    struct error err = {0};

    without.power_cuts = false;
    ck_assert_int_eq(fault_call_supported(loss, &without, params, &err), STATUS_UNSUPPORTED);
    ck_assert_ptr_nonnull(strstr(err.hint, "power.cut"));
    ck_assert_int_eq(fault_call_supported(fault, &without, params, &err), STATUS_OK);
}
END_TEST

START_TEST(off_and_on_again)
{
    bool cut = _i == 1;
    const struct fault *one = cut ? loss : fault;
    OWNED_JSON json_t *record = drive_prepare(one, &context, "{'node': 'n2'}");

    drive_expect(fault, &context, record, EFFECT_ABSENT);
    expect_witness(record, EFFECT_ABSENT);
    drive_inject(fault, &context, record);
    ck_assert_int_eq(power.offs, cut ? 0 : 1);
    ck_assert_int_eq(power.cuts, cut ? 1 : 0);
    drive_expect(one, &context, record, EFFECT_ACTIVE);
    expect_witness(record, EFFECT_ACTIVE);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    expect_witness(record, EFFECT_ABSENT);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(a_node_with_only_ssh_open_is_seen)
{
    static const char firewall[] =
        "table inet firewall { chain in { type filter hook input priority "
        "0; tcp dport != 22 drop; }; }";
    const char *argv[] = {"nft", firewall, NULL};
    OWNED_JSON json_t *tunnels = json_pack("[{s:s, s:i}]", "node", "n2", "port", 22);
    int back = net_enter(&n2);

    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 5000}, NULL, NULL),
        STATUS_OK);
    net_leave(back);
    expect_prepare_fails("{'node': 'n2'}", STATUS_REFUSED, "already down");
    context.tunnels = tunnels;
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'node': 'n2'}");
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    context.tunnels = NULL;
}
END_TEST

START_TEST(undo_without_inject_takes_nothing_away)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'node': 'n2'}");

    drive_undo(fault, &context, record);
    ck_assert_int_eq(power.offs + power.cuts, 0);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* The node answers when the undo begins, and the driver has yet to carry out what it was told. */
START_TEST(a_late_off_does_not_outlive_the_undo)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'node': 'n2'}");

    power.slow = true;
    drive_inject(fault, &context, record);
    ck_assert(power.pending);
    drive_undo(fault, &context, record);
    ck_assert(!power.pending);
    ck_assert_int_eq(power.ons, 1);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* The agent is dead and the machine is not: its kernel refuses, and that is no crash. */
START_TEST(a_refusal_is_a_sign_of_life)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'node': 'n2'}");

    drive_inject(fault, &context, record);
    net_plug(&n2, true);
    while (net_call(NULL, "10.9.0.2", AGENT_PORT) != TCP_REFUSED)
        ck_assert(!deadline_passed(context.deadline_ns));
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(a_driver_that_fails_is_reported)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'node': 'n2'}");
    struct error err = {0};

    power.broken = true;
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_FAILED);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    power.broken = false;
    drive_inject(fault, &context, record);
    power.broken = true;
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_FAILED);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
}
END_TEST

static Suite *suite(const char *skip_reason)
{
    Suite *result = suite_create("faults node.crash, node.power-loss");
    TCase *pure = tcase_create("parameters");
    TCase *real = tcase_create("real network");

    tcase_add_test(pure, wrong_parameters_are_refused);
    tcase_add_test(pure, impossible_nodes_are_refused);
    tcase_add_test(pure, no_power_driver_is_unsupported);
    tcase_add_test(pure, a_driver_that_cannot_cut);
    suite_add_tcase(result, pure);
    tcase_add_checked_fixture(real, setup, teardown);
    tcase_set_timeout(real, 60);
    tcase_add_loop_test(real, off_and_on_again, 0, 2);
    tcase_add_test(real, a_node_with_only_ssh_open_is_seen);
    tcase_add_test(real, undo_without_inject_takes_nothing_away);
    tcase_add_test(real, a_late_off_does_not_outlive_the_undo);
    tcase_add_test(real, a_refusal_is_a_sign_of_life);
    tcase_add_test(real, a_driver_that_fails_is_reported);
    if (skip_reason == NULL)
        suite_add_tcase(result, real);
    else
        printf("not run in a real network: %s\n", skip_reason);
    return result;
}

int main(void)
{
    const char *skip_reason = throwaway_isolate();

    if (skip_reason == NULL)
        net_hub_up();
    SRunner *runner = srunner_create(suite(skip_reason));
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What Patroni's answers to GET /cluster and POST /switchover mean. */
#include <stdcountof.h>

#include "tests/support/suite.h"
#include "tests/unit/topologies/ha/patroni_answers.h"
#include "topologies/ha/patroni/patroni_calls.h"
#include "topologies/ha/patroni/patroni_cluster.h"

static struct topology_node nodes[] = {
    {.name = "host-1", .application_name = "n1", .roles = ROLE_DATABASE},
    {.name = "host-2", .application_name = "n2", .roles = ROLE_DATABASE | ROLE_DCS},
    {.name = "host-3", .application_name = "n3", .roles = ROLE_DATABASE},
    {.name = "c1", .application_name = "c1", .roles = ROLE_CLIENT},
};
static const struct topology topology = {.node_count = 4, .nodes = nodes};
static struct ha_member members[] = {{.node = &nodes[0], .primary = true},
                                     {.node = &nodes[1], .streaming = true, .sync = true},
                                     {.node = &nodes[2], .streaming = true, .sync = true}};
static const struct ha_state state = {.primary = &nodes[0], .count = 3, .members = members};
static struct patroni_config config = {.synchronous_mode = PATRONI_SYNC_QUORUM,
                                       .synchronous_node_count = 1};
static bool by_site;
static struct arena *arena;
static json_t *cluster;
static struct error err;

static const char *problem(void)
{
    return patroni_problem(arena, cluster, &config, by_site, &state);
}

static enum status match(void)
{
    return patroni_match_members(cluster, &topology, &err);
}

/* Every test begins with a healthy cluster in quorum mode. */
static void setup(void)
{
    arena = arena_new();
    cluster = cluster_answer("leader", "quorum_standby", "quorum_standby");
    ck_assert_pstr_eq(problem(), NULL);
    ck_assert_int_eq(match(), STATUS_OK);
}

static void teardown(void)
{
    json_decref(cluster);
    arena_free(arena);
}

START_TEST(the_leader_of_a_standby_cluster_is_no_leader)
{
    ck_assert_pstr_eq(patroni_leader(cluster), "n1");
    change_member(cluster, 0, "{'role':'standby_leader'}");
    ck_assert_ptr_null(patroni_leader(cluster));
    ck_assert_ptr_null(patroni_leader(NULL));
}
END_TEST

START_TEST(a_node_that_is_no_member_is_refused)
{
    change_member(cluster, 2, "{'name':'pg_3'}");
    ck_assert_int_eq(match(), STATUS_REFUSED);
    ck_assert_str_eq(err.message, "Patroni has no member n3; its members are: n1, n2, pg_3");
    assert_contains(err.hint, "host-3");
    assert_contains(problem(), "host-3: Patroni reports it as no member");
    nodes[2].application_name = "pg_3";
    ck_assert_int_eq(match(), STATUS_OK);
    ck_assert_pstr_eq(problem(), NULL);
}
END_TEST

START_TEST(a_member_outside_the_topology_must_not_be_promotable)
{
    static const struct {
        const char *change;
        enum status status;
    } cases[] = {
        {"{}", STATUS_REFUSED},
        {"{'tags':{'nofailover':true}}", STATUS_OK},
        {"{'tags':{'nosync':true}}", STATUS_REFUSED},
        {"{'tags':{'failover_priority':0}}", STATUS_OK},
        {"{'tags':{'failover_priority':2,'nofailover':false}}", STATUS_REFUSED},
        {"{'tags':{'failover_priority':2,'nofailover':true}}", STATUS_OK},
        {"{'name':'c1','tags':{}}", STATUS_REFUSED},
    };

    add_member(cluster, "reports", "replica");
    for (size_t i = 0; i < countof(cases); i++) {
        change_member(cluster, 3, cases[i].change);
        ck_assert_msg(match() == cases[i].status, "%s", cases[i].change);
    }
    assert_contains(err.message, "may promote its member c1");
    assert_contains(err.hint, "nofailover");
}
END_TEST

START_TEST(a_pause_is_a_problem)
{
    json_object_set_new(cluster, "pause", json_true());
    ck_assert_pstr_eq(problem(), "Patroni is paused");
}
END_TEST

START_TEST(the_primary_must_hold_the_lock)
{
    change_member(cluster, 0, "{'role':'replica'}");
    ck_assert_pstr_eq(problem(), "host-1 is primary, but no member holds Patroni's leader lock");
    change_member(cluster, 1, "{'role':'leader','state':'running'}");
    ck_assert_pstr_eq(problem(), "host-1 is primary, but n2 holds Patroni's leader lock");
}
END_TEST

START_TEST(every_member_must_run)
{
    static const char *const states[] = {"stopped",    "starting",         "crashed",
                                         "restarting", "creating replica", "in archive recovery"};

    for (size_t member = 0; member < 3; member++) {
        for (size_t i = 0; i < countof(states); i++) {
            change_member(cluster, member, arena_printf(arena, "{'state':'%s'}", states[i]));
            ck_assert_pstr_eq(problem(), arena_printf(arena, "%s: Patroni reports it as %s",
                                                      nodes[member].name, states[i]));
        }
        /* Patroni 3.0.2 has no state `streaming` */
        change_member(cluster, member, "{'state':'running','lag':'unknown'}");
        ck_assert_pstr_eq(problem(), NULL);
    }
}
END_TEST

START_TEST(in_quorum_mode_every_eligible_standby_must_be_in_the_quorum)
{
    static const char *const excuses[] = {"'nosync':true",        "'nofailover':true",
                                          "'sync_priority':0",    "'failover_priority':0",
                                          "'replicatefrom':'n2'", "'nostream':true"};

    change_member(cluster, 2, "{'role':'replica','tags':{'noloadbalance':true}}");
    ck_assert_pstr_eq(problem(), "Patroni has made 1 of 2 standbys synchronous");
    for (size_t i = 0; i < countof(excuses); i++) {
        change_member(cluster, 2, arena_printf(arena, "{'tags':{%s}}", excuses[i]));
        ck_assert_msg(problem() == NULL, "%s: %s", excuses[i], problem());
    }
}
END_TEST

START_TEST(the_dcs_and_the_primary_must_count_the_same_standby)
{
    config.synchronous_mode = PATRONI_SYNC_ON;
    change_member(cluster, 1, "{'role':'sync_standby'}");
    change_member(cluster, 2, "{'role':'replica'}");
    ck_assert_pstr_eq(problem(), NULL);
    members[1].sync = false;
    ck_assert_pstr_eq(problem(), "Patroni has made 0 of 1 standbys synchronous");
    config.synchronous_mode = PATRONI_SYNC_OFF;
    ck_assert_pstr_eq(problem(), NULL);
}
END_TEST

START_TEST(synchronous_node_count_is_limited_by_the_standbys_there_are)
{
    config =
        (struct patroni_config){.synchronous_mode = PATRONI_SYNC_ON, .synchronous_node_count = 5};
    change_member(cluster, 1, "{'role':'sync_standby'}");
    change_member(cluster, 2, "{'role':'replica'}");
    ck_assert_pstr_eq(problem(), "Patroni has made 1 of 2 standbys synchronous");
    change_member(cluster, 2, "{'role':'sync_standby'}");
    ck_assert_pstr_eq(problem(), NULL);
}
END_TEST

static const struct topology_node *switched(int status, const char *body)
{
    OWNED_JSON json_t *result = json_pack("{s:i, s:s}", "status", status, "body", body);

    error_clear(&err);
    return patroni_switched_to(&topology, result, &err);
}

START_TEST(a_switchover_names_the_member_that_took_the_lock)
{
    ck_assert_ptr_eq(switched(200, "Successfully switched over to \"n2\""), &nodes[1]);
    ck_assert_ptr_eq(switched(200, "Switched over to \"n3\" instead of \"n2\""), &nodes[2]);
}
END_TEST

/* STATUS_REFUSED: nothing has changed. STATUS_TIMEOUT: the lock may have moved. */
START_TEST(a_refusal_differs_from_an_unclear_answer)
{
    static const struct {
        int code;
        enum status status;
        const char *body;
        bool hint;
    } cases[] = {
        {412, STATUS_REFUSED, "candidate name does not match with sync_standby", false},
        {400, STATUS_REFUSED, "Switchover target and source are the same", false},
        {401, STATUS_REFUSED, "no auth header received", true},
        {403, STATUS_REFUSED, "Access is denied", true},
        {503, STATUS_TIMEOUT, "Switchover status unknown", false},
        {503, STATUS_TIMEOUT, "no answer from \"n2\"", false},
        {200, STATUS_TIMEOUT, "Successfully switched over to \"stranger\"", false},
        {200, STATUS_TIMEOUT, "", false},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        ck_assert_ptr_null(switched(cases[i].code, cases[i].body));
        ck_assert_msg(err.code == cases[i].status, "%s", err.message);
        assert_contains(err.message, arena_printf(arena, "%d: %s", cases[i].code, cases[i].body));
        ck_assert_int_eq(strstr(err.hint, "ha.password-file") != NULL, cases[i].hint);
    }
}
END_TEST

START_TEST(nofailover_goes_before_failover_priority)
{
    add_member(cluster, "reports", "replica");
    change_member(cluster, 3, "{'tags':{'nofailover':false,'failover_priority':0}}");
    ck_assert_int_eq(match(), STATUS_REFUSED);
}
END_TEST

START_TEST(a_priority_may_be_quoted)
{
    add_member(cluster, "reports", "replica");
    change_member(cluster, 3, "{'tags':{'failover_priority':'0'}}");
    ck_assert_int_eq(match(), STATUS_OK);
}
END_TEST

START_TEST(tags_rule_out_promotion_and_synchronous_replication)
{
    struct ha_state tagged = state;

    change_member(cluster, 1, "{'tags':{'nosync':true}}");
    change_member(cluster, 2, "{'tags':{'nofailover':true}}");
    patroni_read_tags(cluster, &tagged);
    ck_assert(!members[0].never_synchronous && !members[0].never_promoted);
    ck_assert(members[1].never_synchronous && !members[1].never_promoted);
    ck_assert(members[2].never_synchronous && members[2].never_promoted);
}
END_TEST

START_TEST(a_member_holds_the_lock_while_it_is_promoted)
{
    change_member(cluster, 0, "{'role':'replica'}");
    change_member(cluster, 1, "{'role':'promoted','state':'running'}");
    ck_assert_pstr_eq(patroni_leader(cluster), "n2");
}
END_TEST

START_TEST(by_site_the_standbys_that_patroni_has_named_are_enough)
{
    change_member(cluster, 1, "{'role':'replica'}");
    members[1].sync = false;
    ck_assert_pstr_eq(problem(), "Patroni has made 1 of 2 standbys synchronous");
    by_site = true;
    ck_assert_pstr_eq(problem(), NULL);
    members[1].sync = true; /* the DCS does not have it yet */
    ck_assert_pstr_eq(problem(), "Patroni has made 1 of 2 standbys synchronous");
    change_member(cluster, 2, "{'role':'replica'}");
    members[1].sync = members[2].sync = false;
    ck_assert_pstr_eq(problem(), "Patroni has made 0 of 1 standbys synchronous");
}
END_TEST

TEST_MAIN("patroni_cluster", 10, setup, teardown, the_leader_of_a_standby_cluster_is_no_leader,
          a_node_that_is_no_member_is_refused, a_member_outside_the_topology_must_not_be_promotable,
          a_pause_is_a_problem, the_primary_must_hold_the_lock, every_member_must_run,
          in_quorum_mode_every_eligible_standby_must_be_in_the_quorum,
          the_dcs_and_the_primary_must_count_the_same_standby,
          synchronous_node_count_is_limited_by_the_standbys_there_are,
          a_switchover_names_the_member_that_took_the_lock,
          a_refusal_differs_from_an_unclear_answer, nofailover_goes_before_failover_priority,
          a_priority_may_be_quoted, tags_rule_out_promotion_and_synchronous_replication,
          a_member_holds_the_lock_while_it_is_promoted,
          by_site_the_standbys_that_patroni_has_named_are_enough)

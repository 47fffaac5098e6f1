/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/scenario/step_outlook.h"
#include "tests/support/runs/model_cluster.h"
#include "tests/support/suite.h"
#include "topologies/ha/blast_radius.h"

#define ANY_1 "ANY 1 (n2, n3)"

static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

/* "NODE FAULT KEY=VALUE ...; NODE FAULT ..." */
static struct blast_radius radius_of(const struct model_cluster *model, const char *text)
{
    struct active_fault faults[4];
    char *rest = NULL;
    size_t count = 0;

    for (char *one = strtok_r(arena_strdup(arena, text), ";", &rest); one != NULL;
         one = strtok_r(NULL, ";", &rest)) {
        char *pairs = NULL;
        const struct topology_node *node =
            topology_node(&model->topology, strtok_r(one, " ", &pairs));
        const struct fault *fault = fault_find(strtok_r(NULL, " ", &pairs));
        struct error err = {0};
        json_t *params = NULL;

        ck_assert_msg(fault_parse_params(fault, pairs, (struct example_nodes){0}, &params, &err) ==
                          STATUS_OK,
                      "%s: %s", text, err.message);
        faults[count++] =
            (struct active_fault){node, fault_impact(fault, params), json_own(arena, params)};
    }
    return blast_radius_of(arena, &model->ha, &model->state, faults, count);
}

START_TEST(writes_and_data)
{
    static const struct {
        const char *manager, *sync_set, *faults, *writes;
        bool at_risk;
    } cases[] = {
        {"manual", ANY_1, "n2 node.crash", "continue", false},
        {"manual", ANY_1, "n2 node.crash; n3 process.freeze process=walreceiver", "stop", false},
        {"manual", ANY_1, "n1 process.kill process=postmaster", "resume", false},
        {"manual", ANY_1, "n1 node.isolate", "resume", false},
        {"manual", ANY_1, "n1 node.crash; n3 disk.freeze", "stop", false},
        {"manual", ANY_1, "n1 node.crash; n2 network.partition peers=n3", "stop", false},
        {"manual", ANY_1, "n1 node.crash; n2 network.partition peers=n1", "resume", false},
        {"manual", ANY_1, "n1 network.partition peers=n2,n3", "stop", false},
        {"manual", ANY_1, "n1 network.partition peers=n2,n3 port=22", "continue", false},
        {"manual", ANY_1, "n1 network.partition peers=c1 direction=in", "stop", false},
        {"manual", ANY_1, "n1 network.delay peers=n2,n3 delay=1s; n2 cpu.limit cpu=5%", "continue",
         false},
        {"manual", ANY_1, "n1 network.loss peers=n2,n3 loss=100%", "stop", false},
        {"manual", ANY_1, "n1 node.erase", "resume", false},
        {"manual", ANY_1, "n1 node.erase; n2 node.erase", "stop", true},
        {"manual", ANY_1, "n2 node.erase; n3 node.erase", "stop", false},
        {"manual", "ANY 2 (n2, n3)", "n2 node.crash", "stop", false},
        {"manual", "FIRST 1 (n2)", "n3 node.crash", "continue", false},
        {"manual", "FIRST 1 (n2)", "n2 node.crash", "stop", false},
        {"manual", "", "n2 node.crash; n3 node.crash", "continue", false},
        {"manual", "", "n1 node.crash", "stop", false},
        {"manual", "ANY 1 (*)", "n1 node.crash", "stop", false},
        {"manual", "FIRST 1 (n2)", "n1 node.crash; n2 network.partition peers=c1", "stop", false},
        {"observe", "ANY 1 (*)", "n1 node.crash", "resume", false},
        {"patroni", "", "n1 node.crash", "resume", true},
        {"patroni", ANY_1, "n1 network.partition peers=e1 only=dcs", "continue", false},
        {"patroni", ANY_1, "e1 node.crash; n2 node.crash", "continue", false},
        {"patroni", ANY_1, "e1 node.isolate; e2 process.freeze process=etcd", "stop", false},
        {"patroni", ANY_1, "n1 process.freeze process=manager", "resume", false},
        {"patroni", ANY_1, "n1 network.partition peers=e1,e2", "continue", false},
        {"patroni", ANY_1, "n1 network.partition peers=e1,e2,e3 only=dcs", "resume", false},
        {"patroni", ANY_1, "n1 node.crash; n2 process.freeze process=manager", "stop", false},
        {"patroni", ANY_1, "n1 network.partition peers=n2,n3,lb", "stop", false},
        {"patroni", ANY_1, "lb process.kill process=haproxy", "stop", false},
        {"patroni", "n2", "n2 node.crash", "continue", false},
        {"patroni", "n2", "n1 node.crash", "resume", false},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        struct blast_radius radius = radius_of(
            model_cluster_new(arena, cases[i].manager, cases[i].sync_set), cases[i].faults);

        ck_assert_msg(strcmp(blast_writes_name(radius.writes), cases[i].writes) == 0 &&
                          radius.data_at_risk == cases[i].at_risk,
                      "%s, %s: %s", cases[i].manager, cases[i].faults,
                      blast_radius_text(arena, &radius));
    }
}
END_TEST

START_TEST(the_promise_and_the_state_count)
{
    struct model_cluster *model = model_cluster_new(arena, "manual", "");

    model->topology.ha.allow_loss = true;
    ck_assert(radius_of(model, "n1 node.crash").survivable);
    model->topology.promise.durability = "no-loss";
    ck_assert(!radius_of(model, "n1 node.crash").survivable);

    model = model_cluster_new(arena, "patroni", ANY_1);
    model->members[2].running = false;
    ck_assert_int_eq(radius_of(model, "n2 node.crash").writes, BLAST_STOP);
    model->topology.promise.durability = "no-loss";
    ck_assert_int_eq(radius_of(model, "n2 node.crash").writes, BLAST_CONTINUE);

    model = model_cluster_new(arena, "manual", ANY_1);
    model->topology.ha.allow_loss = true;
    ck_assert(radius_of(model, "n1 node.crash; n2 node.crash").data_at_risk);
    ck_assert(!radius_of(model, "n1 node.crash").data_at_risk);
}
END_TEST

START_TEST(standbys_that_cannot_confirm_or_lead_do_not_count)
{
    struct model_cluster *model = model_cluster_new(arena, "patroni", "n2");

    model->members[2].never_synchronous = true;
    ck_assert_int_eq(radius_of(model, "n2 node.crash").writes, BLAST_STOP);

    model = model_cluster_new(arena, "patroni", "n2");
    model->members[2].cascading = true;
    model->members[2].upstream = &model->members[1];
    ck_assert_int_eq(radius_of(model, "n2 node.crash").writes, BLAST_STOP);
    ck_assert_int_eq(radius_of(model, "n1 node.crash").writes, BLAST_RESUME);

    model = model_cluster_new(arena, "patroni", "");
    model->members[2].never_promoted = true;
    ck_assert_int_eq(radius_of(model, "n1 node.crash; n2 node.crash").writes, BLAST_STOP);
}
END_TEST

START_TEST(without_a_primary_it_is_unknown)
{
    struct model_cluster *model = model_cluster_new(arena, "manual", ANY_1);

    model->state.primary = NULL;
    const struct blast_radius radius = radius_of(model, "n2 node.crash");
    ck_assert(!radius.survivable);
    ck_assert_str_eq(blast_radius_text(arena, &radius),
                     "unknown (no single primary answers at this moment)");
}
END_TEST

static const char *resolved(const struct model_cluster *now, const struct ha_state *at_start,
                            const char *text)
{
    const struct target_scope scope = {
        .topology = &now->topology, .state = &now->state, .at_start = at_start};
    struct error *err = arena_alloc(arena, sizeof *err);
    struct target_nodes nodes;
    struct target target;

    if (target_parse(arena, text, &now->topology, &target, err) != STATUS_OK ||
        target_resolve(arena, &target, &scope, &nodes, err) != STATUS_OK)
        return err->message;
    return nodes.nodes[0]->name;
}

START_TEST(targets_by_number_and_by_their_roles_at_the_start)
{
    struct model_cluster *model = model_cluster_new(arena, "manual", "n3");
    struct ha_member members[3];
    struct ha_state at_start = model->state;

    at_start.members = memcpy(members, model->members, sizeof members);
    ck_assert_str_eq(resolved(model, NULL, "role=standby,nth=1"), "n3");
    ck_assert_str_eq(resolved(model, NULL, "role=standby,nth=2"), "n2");
    ck_assert_ptr_nonnull(
        strstr(resolved(model, NULL, "role=standby,nth=3"), "only 2 nodes match"));
    ck_assert_ptr_nonnull(strstr(resolved(model, NULL, "role=standby,nth=0"), "nth must be"));
    ck_assert_ptr_nonnull(
        strstr(resolved(model, NULL, "role=standby,as-of=then"), "as-of must be"));
    model->members[0].primary = model->members[0].running = false;
    model->members[2].primary = true;
    ck_assert_str_eq(resolved(model, &at_start, "role=primary"), "n3");
    ck_assert_str_eq(resolved(model, &at_start, "role=primary,as-of=start"), "n1");
    ck_assert_str_eq(resolved(model, &at_start, "role=standby,nth=1,as-of=start"), "n3");
}
END_TEST

START_TEST(a_spare_standby_is_one_that_commits_do_not_wait_for)
{
    struct model_cluster *model = model_cluster_new(arena, "manual", "FIRST 1 (n2, n3)");
    const struct step step = {.optional = true, .target.role = "spare-standby"};

    model->members[2].potential = true;
    ck_assert_str_eq(resolved(model, NULL, "role=spare-standby,nth=1"), "n3");
    ck_assert_ptr_null(outlook_state_lack(&step, &model->state));
    ck_assert_ptr_null(
        outlook_state_lack(&step, &model_cluster_new(arena, "manual", ANY_1)->state));
    model = model_cluster_new(arena, "manual", "ANY 2 (n2, n3)");
    ck_assert_str_eq(resolved(model, NULL, "role=spare-standby,nth=1"), "n2");
    ck_assert_pstr_eq(outlook_state_lack(&step, &model->state), "commits need every standby");
}
END_TEST

TEST_MAIN("blast radius", 20, setup, teardown, writes_and_data, the_promise_and_the_state_count,
          standbys_that_cannot_confirm_or_lead_do_not_count, without_a_primary_it_is_unknown,
          targets_by_number_and_by_their_roles_at_the_start,
          a_spare_standby_is_one_that_commits_do_not_wait_for)

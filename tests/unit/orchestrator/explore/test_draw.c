/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 40 s */
/* Schedules without a cluster: what is drawn, how it is written, shrunk and counted. */
#include <stdcountof.h>
#include <string.h>
#include <sys/mman.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/explore/coverage.h"
#include "orchestrator/explore/draw.h"
#include "orchestrator/explore/effect.h"
#include "orchestrator/explore/exploration.h"
#include "orchestrator/scenario/plan.h"
#include "tests/support/runs/model_cluster.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct model_cluster *model;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

/* Every fault works on every node, but `lacking` on n3. */
static struct catalog *catalog_for(const char *manager, const char *const *only,
                                   const char *lacking)
{
    model = model_cluster_new(arena, manager, "ANY 1 (n2, n3)");
    struct diagnosis *diagnosis = diagnosis_new(facts_new(arena, &model->ha));

    for (size_t node = 0; node < model->topology.node_count; node++)
        for (size_t i = 0; i < diagnosis->fault_count; i++)
            *diagnosis_support(diagnosis, node, i) =
                node == 2 && strcmp(fault_list()[i]->name, lacking) == 0
                    ? (struct support){SUPPORT_UNAVAILABLE, "not by its policy", ""}
                    : (struct support){SUPPORT_WORKS, "", ""};
    return catalog_of(arena, diagnosis, only);
}

static struct drawing drawing_for(const struct catalog *catalog, bool beyond_quorum, uint64_t seed)
{
    return (struct drawing){catalog, beyond_quorum, seed, json_own(arena, json_object())};
}

static struct schedule next(struct drawing *drawing)
{
    struct schedule schedule;

    ck_assert(draw_schedule(drawing, &model->state, &schedule));
    return schedule;
}

static const char *yaml_of(const struct schedule *schedule)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    schedule_yaml(schedule, schedule_checks(arena, &model->topology, false), "a \"title\": #", NULL,
                  &text);
    return arena_strdup(arena, buffer_text(&text));
}

/* By way of the scenario file, so that what is written is what was drawn. */
static const char *plan_of(const struct schedule *schedule)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    OWNED_FD int fd = memfd_create("scenario", 0);
    const char *yaml = yaml_of(schedule);
    struct yaml_errors errors = {.arena = arena};
    struct scenario_file file = {0};
    struct error err = {0};

    ck_assert(file_write_all(fd, yaml, strlen(yaml)));
    ck_assert_msg(scenario_load(arena, arena_printf(arena, "/proc/self/fd/%d", fd),
                                &model->topology, &file, &errors, &err) == STATUS_OK,
                  "%s\n%s", errors.count > 0 ? errors.texts[0] : err.message, yaml);
    ck_assert_uint_eq(file.scenario->step_count, schedule->count);
    ck_assert_msg(plan_text(arena, file.scenario, &model->topology, &model->state, 1, &text,
                            &err) == STATUS_OK,
                  "%s\n%s", err.message, yaml);
    return arena_strdup(arena, buffer_text(&text));
}

START_TEST(every_variant_is_valid_and_unusable_ones_are_left_out)
{
    const struct catalog *catalog = catalog_for("patroni", NULL, "node.crash");
    size_t wanted = 0;

    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        for (const struct fault_variant *one = (*fault)->variants; one != NULL && one->role != NULL;
             one++)
            wanted += strcmp(one->role, "database") == 0 ? 2 : 1;
    ck_assert_uint_eq(catalog->count, wanted - 2);
    catalog =
        catalog_for("manual", (const char *const[]){"node.*", "process.kill", NULL}, "node.crash");
    ck_assert(catalog_has(catalog, fault_find("node.isolate")));
    ck_assert(!catalog_has(catalog, fault_find("node.crash")) &&
              !catalog_has(catalog, fault_find("process.freeze")));
    EACH (choice, *catalog)
        ck_assert(choice->impact != IMPACT_MANAGER && strcmp(choice->role, "dcs") != 0);
}
END_TEST

static void check_within(const char *manager)
{
    struct drawing drawing = drawing_for(catalog_for(manager, NULL, ""), false, 7);
    unsigned moments = 0;

    for (size_t i = 0; i < 20; i++) {
        const struct schedule schedule = next(&drawing);
        const char *plan = plan_of(&schedule);

        ck_assert_msg(strstr(plan, "writes stop") == NULL &&
                          strstr(plan, "commits can be lost") == NULL,
                      "%s", plan);
        for (size_t j = 0; j < schedule.count; j++) {
            const struct schedule smaller = schedule_without(&schedule, j);

            ck_assert_ptr_null(strstr(plan_of(&smaller), "writes stop"));
            moments |= 1U << schedule.items[j].moment;
        }
    }
    ck_assert_uint_eq(moments, 15);
}

START_TEST(schedules_stay_within_the_promise)
{
    check_within("manual");
    check_within("patroni");
}
END_TEST

START_TEST(beyond_the_quorum_they_do_not_and_a_seed_repeats_them)
{
    const struct catalog *catalog = catalog_for("manual", NULL, "");
    struct drawing one = drawing_for(catalog, true, 1), same = drawing_for(catalog, true, 1),
                   other = drawing_for(catalog, true, 2);
    size_t stops = 0;

    for (size_t i = 0; i < 4; i++) {
        const struct schedule schedules[] = {next(&one), next(&same), next(&other)};

        ck_assert_str_eq(yaml_of(&schedules[0]), yaml_of(&schedules[1]));
        ck_assert_str_ne(yaml_of(&schedules[0]), yaml_of(&schedules[2]));
        stops += strstr(plan_of(&schedules[0]), "writes stop") != NULL;
    }
    ck_assert_uint_gt(stops, 0);
}
END_TEST

/* The order of `nth` follows the synchronous standbys, which change when the primary is lost. */
START_TEST(a_fault_hits_the_node_for_which_it_was_drawn)
{
    struct drawing drawing =
        drawing_for(catalog_for("patroni", (const char *const[]){"process.*", NULL}, ""), false, 5);
    size_t on_dcs = 0;

    for (size_t i = 0; i < 6; i++) {
        const struct schedule schedule = next(&drawing);

        EACH (fault, schedule) {
            ck_assert(fault->target.as_of_start);
            on_dcs += target_has_role(&fault->target, "dcs");
        }
    }
    ck_assert_uint_gt(on_dcs, 0);
}
END_TEST

/* "FAULT [PARAMETERS] @NODE [>PEERS]"; each begins during the one before, or with ^ after it. */
static struct scheduled scheduled_from(const struct catalog *catalog, const char *text, int other)
{
    const char *node = strchr(text, '@') + 1, *peers = strchr(text, '>');
    struct scheduled fault = {.target = {.role = node[1] == '1' ? "primary" : "standby",
                                         .nth = node[1] - '1',
                                         .as_of_start = true},
                              .other = other,
                              .moment = strchr(text, '^') != NULL ? MOMENT_REJOIN : MOMENT_ANY};

    if (peers != NULL && peers[1] == 'n')
        fault.peers = (struct target){.role = peers[2] == '1' ? "primary" : "standby",
                                      .nth = peers[2] - '1',
                                      .as_of_start = true};
    else if (peers != NULL)
        fault.peers = (struct target){.role = peers + 1, .mode = TARGET_ALL};
    EACH (choice, *catalog) {
        const char *name = arena_printf(arena, "%s %s", choice->fault->name, choice->with);

        if (fault.choice == NULL && strncmp(name, text, (size_t) (node - 2 - text)) == 0)
            fault.choice = choice;
    }
    ck_assert_msg(fault.choice != NULL, "%s", text);
    return fault;
}

static const struct {
    bool expected;
    const char *faults[SCHEDULE_MOST];
    const char *manager, *fence, *sync_set;
} effects[] = {
    {true, .faults = {"network.loss @n2 >n1", "node.crash @n1"}},
    {false, .faults = {"node.crash @n1", "network.loss @n2 >n1"}},
    {false, .faults = {"network.loss @n2 >n3"}},
    {true, .faults = {"node.crash @n2", "network.rate @n1 >n3"}},
    {false, .faults = {"node.crash @n2", "network.rate @n1 >n2"}},
    {false, .faults = {"network.partition @n2 >n1", "network.delay @n1 >n2 ^"}},
    {true, .faults = {"node.crash @n2", "network.loss @n1 >client-or-proxy"}},
    {false, .faults = {"node.crash @n2", "node.crash @n3", "network.loss @n1 >client-or-proxy"}},
    {false, .faults = {"disk.limit @n1", "network.loss @n2 >n1"}},
    {true, .faults = {"disk.limit @n3", "network.loss @n2 >n1"}},
    {false, .faults = {"disk.limit @n3", "node.crash @n1"}},
    {false, .faults = {"network.delay @n1 >others", "cpu.limit @n1"}},
    {false, .faults = {"process.kill @n2", "process.freeze process=walreceiver @n2"}},
    {false, .faults = {"node.crash @n1", "process.freeze process=walreceiver @n2"}},
    {true, .faults = {"node.crash @n2", "process.freeze process=walsender @n1"}},
    {false, .faults = {"node.isolate @n1", "process.kill @n1"}},
    {false, .faults = {"network.partition @n1 >standby", "process.kill @n1"}},
    {true, .faults = {"node.crash @n2", "node.crash @n3", "process.kill @n1"}},
    {false, .faults = {"disk.freeze @n2", "process.kill @n2"}},
    {true, .faults = {"disk.freeze @n2", "process.kill @n2 ^"}},
    {false, .faults = {"disk.freeze @n1", "process.kill @n1 ^"}},
    {false, .faults = {"node.crash @n1", "network.partition @n2 >n1"}},
    {false, .faults = {"node.isolate @n1", "network.partition @n2 >n1"}},
    {true, .faults = {"node.crash @n1", "network.partition @n2 >others"}},
    {false, .faults = {"node.crash @n1", "network.partition direction=in @n2 >others"}},
    {true, .faults = {"process.kill @n1", "node.isolate @n1"}, .fence = "control"},
    {false, .faults = {"process.kill @n1", "node.isolate @n1"}, .fence = "power"},
    {false, .faults = {"network.loss @n1 >dcs"}, .manager = "patroni"},
    {true, .faults = {"process.freeze process=manager @n1", "process.kill @n1"},
     .manager = "patroni"},
    {false, .faults = {"node.crash @n2", "network.loss @n1 >n3"}, .manager = "patroni",
     .sync_set = "n2"}};

START_TEST(a_fault_needs_what_the_others_leave_of_processes_peers_and_load)
{
    for (size_t i = 0; i < countof(effects); i++) {
        const struct catalog *catalog =
            catalog_for(effects[i].manager != NULL ? effects[i].manager : "manual", NULL, "");
        struct placement placement = {arena, catalog, &model->state, {{0}}};
        struct schedule schedule = {0};

        model->topology.ha.fence = effects[i].fence;
        if (effects[i].sync_set != NULL) {
            model->state.sync_set = effects[i].sync_set;
            model->members[2].sync = false;
        }
        for (const char *const *text = effects[i].faults; *text != NULL; text++) {
            schedule.items[schedule.count] =
                scheduled_from(catalog, *text, (int) schedule.count - 1);
            ck_assert_msg(placement_add(&placement, &schedule, schedule.count++), "%s", *text);
        }
        ck_assert_msg(effect_is_expected(&placement, &schedule) == effects[i].expected,
                      "case %zu, which ends with %s", i, effects[i].faults[schedule.count - 1]);
    }
}
END_TEST

/* Replays the faults that it is timed from, without the rules of effect.c. */
static void check_not_idle(const struct placement *placement, const struct schedule *schedule,
                           size_t index)
{
    const struct scheduled *fault = &schedule->items[index];
    const struct topology_node *node = placement->faults[index].node;
    unsigned earlier = 0;

    for (int at = fault->other; at >= 0; at = schedule->items[at].other)
        earlier |= 1U << at;
    const struct blast_radius radius = placement_radius(placement, earlier);
    bool loaded = fault->choice->fault->needs & (NEEDS_WRITE_LOAD | NEEDS_CPU_LOAD);
    bool idle = loaded && radius.writes != BLAST_CONTINUE;

    if (loaded || fault->choice->impact == IMPACT_REPLICATION) {
        idle |= radius.primary_lost || target_has_role(&fault->peers, "dcs");
        if (node != model->state.primary)
            idle |= radius.members[node - model->nodes] != STANDBY_STREAMING;
        else if (fault->peers.nth > 0)
            idle |= radius.members[fault->peers.nth] != STANDBY_STREAMING;
    }
    ck_assert_msg(!idle, "fault-%zu of\n%s", index + 1, yaml_of(schedule));
}

START_TEST(no_seed_slows_down_what_is_idle_and_every_fault_is_still_drawn)
{
    json_t *drawn = json_own(arena, json_object());
    const struct catalog *catalog = NULL;

    for (uint64_t seed = 0; seed < 16; seed++) {
        catalog = catalog_for(seed % 4 == 0 ? "patroni" : "manual", NULL, "");
        struct drawing drawing = drawing_for(catalog, seed % 3 == 0, seed);

        for (size_t round = 0; round < 4; round++) {
            const struct schedule schedule = next(&drawing);
            struct placement placement = {arena, catalog, &model->state, {{0}}};

            for (size_t i = 0; i < schedule.count; i++) {
                ck_assert(placement_add(&placement, &schedule, i));
                check_not_idle(&placement, &schedule, i);
                json_object_set_new(drawn, schedule.items[i].choice->fault->name, json_true());
            }
        }
    }
    EACH (choice, *catalog)
        ck_assert_msg(json_object_get(drawn, choice->fault->name) != NULL, "%s",
                      choice->fault->name);
}
END_TEST

static void check_reaches(const char *manager, bool beyond_quorum, const char *state)
{
    struct drawing drawing = drawing_for(catalog_for(manager, NULL, ""), beyond_quorum, 1);

    for (size_t i = 0; json_object_get(drawing.tried, state) == NULL; i++) {
        ck_assert_msg(i < 10, "%s: no %s", manager, state);
        next(&drawing);
    }
}

/* The states in which the clusters of tests/lab/explore/weaknesses.sh fail. */
START_TEST(the_states_that_expose_weak_clusters_come_early)
{
    check_reaches("manual", false, "state lost");
    check_reaches("manual", true, "state behind down lost");
    check_reaches("patroni", true, "state behind behind lost");
}
END_TEST

START_TEST(exit_codes)
{
    static const struct {
        struct exploration exploration;
        int code;
    } cases[] = {{{.passed = 2, .inconclusive = 2}, 0},
                 {{.passed = 1, .inconclusive = 2}, 2},
                 {{.passed = 0}, 2},
                 {{.passed = 9, .found.check = "durability", .ending.code = STATUS_ABORTED}, 1},
                 {{.passed = 9, .ending.code = STATUS_ABORTED}, 3},
                 {{.passed = 9, .ending.code = STATUS_REFUSED}, 4},
                 {{.passed = 9, .unrestored = true}, 5}};

    for (size_t i = 0; i < countof(cases); i++)
        ck_assert_int_eq(exploration_exit_code(&cases[i].exploration), cases[i].code);
}
END_TEST

START_TEST(no_fault_is_longer_than_a_policy_allows)
{
    struct catalog *catalog = catalog_for("manual", NULL, "");
    struct drawing drawing = drawing_for(catalog, false, 3);

    EACH (choice, *catalog)
        choice->longest_ms = 5000;
    for (size_t i = 0; i < 3; i++) {
        const struct schedule schedule = next(&drawing);

        EACH (fault, schedule)
            ck_assert(fault->hold_ms <= 5000 && !fault->until_failover);
    }
}
END_TEST

START_TEST(a_limit_below_the_reaction_time_still_allows_short_faults)
{
    struct catalog *catalog =
        catalog_for("patroni", (const char *const[]){"process.freeze", "node.isolate", NULL}, "");
    struct drawing drawing = drawing_for(catalog, true, 3);
    const int64_t limit_ms = catalog->reaction_ms / 2;

    EACH (choice, *catalog)
        choice->longest_ms = limit_ms;
    const struct schedule schedule = next(&drawing);
    ck_assert_uint_ge(schedule.count, 2);
    EACH (fault, schedule)
        ck_assert(fault->hold_ms > 0 && fault->hold_ms <= limit_ms);
}
END_TEST

START_TEST(removing_a_fault_keeps_the_times_of_the_others)
{
    const struct schedule schedule = {4,
                                      {{.other = -1, .hold_ms = 4000},
                                       {.other = 0, .offset_ms = 1000, .hold_ms = 2000},
                                       {.other = 1, .moment = MOMENT_REJOIN, .offset_ms = 500},
                                       {.other = 1, .moment = MOMENT_ELECTION, .offset_ms = 5000}}};

    for (size_t gone = 0; gone < 4; gone++) {
        const struct schedule rest = schedule_without(&schedule, gone);

        ck_assert_uint_eq(rest.count, 3);
        for (size_t i = 0; i < 3; i++)
            ck_assert_int_eq(schedule_earliest_ms(&rest, i),
                             schedule_earliest_ms(&schedule, i + (i >= gone)));
    }
}
END_TEST

START_TEST(a_pair_counts_when_both_were_in_effect_together)
{
    static const int64_t s = 1000000000;
    const struct part_fault faults[] = {
        {.fault = "process.kill", .effective = true, .from_ns = 1 * s},
        {.fault = "node.isolate", .effective = true, .from_ns = 2 * s, .until_ns = 30 * s},
        {.fault = "node.crash", .from_ns = 3 * s, .until_ns = 30 * s},
        {.fault = "process.freeze", .effective = true, .from_ns = 20 * s, .until_ns = 25 * s}};
    struct coverage coverage = coverage_of(arena, catalog_for("manual", NULL, ""));
    const char *covered = "";
    const json_t *pair;
    size_t i;

    coverage_add(&coverage, &(struct part){.fault_count = 4, .faults = faults});
    const json_t *pairs = json_own(arena, coverage_json(&coverage));
    json_array_foreach(pairs, i, pair)
    {
        const json_t *names = json_object_get(pair, "faults");

        if (json_number(pair, "runs", 0) > 0)
            covered = arena_printf(arena, "%s%s+%s ", covered,
                                   json_string_value(json_array_get(names, 0)),
                                   json_string_value(json_array_get(names, 1)));
    }
    ck_assert_str_eq(covered, "process.kill+node.isolate process.freeze+node.isolate ");
}
END_TEST

TEST_MAIN("draw", 120, setup, teardown, every_variant_is_valid_and_unusable_ones_are_left_out,
          schedules_stay_within_the_promise, beyond_the_quorum_they_do_not_and_a_seed_repeats_them,
          a_fault_hits_the_node_for_which_it_was_drawn,
          a_fault_needs_what_the_others_leave_of_processes_peers_and_load,
          no_seed_slows_down_what_is_idle_and_every_fault_is_still_drawn,
          the_states_that_expose_weak_clusters_come_early, exit_codes,
          no_fault_is_longer_than_a_policy_allows,
          a_limit_below_the_reaction_time_still_allows_short_faults,
          removing_a_fault_keeps_the_times_of_the_others,
          a_pair_counts_when_both_were_in_effect_together)

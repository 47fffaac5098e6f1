/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* No fault costs data without its proof or consent. Each run must also keep a usable copy. */
#include <glob.h>
#include <stdcountof.h>
#include <sys/param.h>

#include "lib/base/file.h"
#include "orchestrator/record/record.h"
#include "orchestrator/replay/replay.h"
#include "orchestrator/scenario/data_risk.h"
#include "tests/support/sim/sim_run.h"

#define ALL "{ role: database, mode: all }"
#define ERASE(target) "{ fault: node.erase, target: " target " }"
#define CUT(target) "{ fault: node.power-loss, for: 2s, target: " target " }"
#define METHOD_OF(steps) "method: [" steps "]\n"
#define BACKED_UP(steps) METHOD_OF(steps) "checks: { recovery: {}, archive: {} }\n"
#define KILL_STANDBYS "{ fault: process.kill, target: [n2, n3], with: { process: everything } }"
#define LAST_COPY "it could cost the last usable copy of the data, and "

static int injections_of(const char *fault)
{
    char members[128];

    snprintf(members, sizeof members, "{'fault':'%s'}", fault);
    return sim_count(sim_run.events, "event", "fault.inject", members);
}

/* ---- the restore ---- */

START_TEST(the_last_erase_follows_a_restore_on_the_member_that_will_restore)
{
    sim_prepare(WITH_ARCHIVE "ha: { manager: manual, fence: control, management-network: yes }\n",
                BACKED_UP(KILL_PRIMARY ", { pause: 10s }, { pause: until-healthy }, " ERASE(ALL)));
    ASSERT_PASSES();
    const json_t *trial = sim_sent("archive.trial", "{'node':'n1', 'phase':'prepare'}");
    const json_t *real = sim_sent("postgres.restore", "{'node':'n1'}");
    ck_assert(json_equal(json_object_get(json_object_get(trial, "params"), "argv"),
                         json_object_get(json_object_get(real, "params"), "argv")));
    ASSERT_SENT(2, "fault.inject", "{'params':{'copy_kept':true}}");
    ASSERT_SENT(1, "archive.trial", "{'params':{'missing':74}}");
    ASSERT_SENT(1, "postgres.restore", "{'params':{'missing':74}}");

    sim_prepare(WITH_ARCHIVE, BACKED_UP(ERASE("n3")));
    ASSERT_PASSES();
    ASSERT_SENT(0, "archive.trial", NULL);
}
END_TEST

START_TEST(a_failed_restore_is_followed_by_no_erase)
{
    static const struct {
        struct sim_rule rule;
        const char *reason;
    } cases[] = {
        {{.method = "archive.trial", .status = STATUS_FAILED, .error = "no key"}, "no key"},
        {{.method = "archive.trial", .reply = "{'history':[{'timeline':1, 'lsn':'0/10'}]}"},
         "it ended at 0/10"},
        {{.method = "archive.trial", .reply = "{'history':[{'timeline':7, 'lsn':'F/0'}]}"},
         "on timeline 7"},
        {{.method = "archive.trial", .reply = "{'history':[]}"}, "no timeline history"},
        {{.method = "archive.switch", .phase = "prepare", .status = STATUS_FAILED},
         "has not archived its WAL"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        sim_prepare(WITH_ARCHIVE, BACKED_UP(ERASE(ALL)));
        sim_rule(&cases[i].rule);
        ASSERT_RUN(EXIT_INCONCLUSIVE, LAST_COPY "the trial restore failed");
        ASSERT_SAYS(cases[i].reason);
        ASSERT_SENT(0, "fault.inject", NULL);
        ck_assert(!sim_run.result.unsupported); /* which a profile could skip */
    }
}
END_TEST

START_TEST(an_interrupted_trial_is_removed)
{
    sim_prepare(WITH_ARCHIVE, METHOD_OF(ERASE(ALL)));
    SIM_RULE(.method = "archive.trial", .lose = true, .then = sim_interrupt);
    ASSERT_RUN(EXIT_ABORTED, "interrupted");
    ASSERT_SENT(1, "archive.backup", NULL);
    ASSERT_SENT(1, "archive.clean", "{'node':'n1'}");
}
END_TEST

START_TEST(a_member_that_is_down_with_its_data_rules_the_restore_out)
{
    sim_prepare(WITH_ARCHIVE,
                BACKED_UP("{ fault: disk.shutdown, target: n3, for: 1s }, " ERASE("[n1, n2]")));
    SIM_RULE(.method = "postgres.state", .node = "n3", .phase = "method",
             .reply = "{'receiver':null}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "no other member is healthy");
    ASSERT_EVENTS(1, "restore.trial", "{'passed':true}");
    ck_assert_int_eq(injections_of("node.erase"), 0);
}
END_TEST

START_TEST(an_optional_step_that_lacks_its_proof_does_not_pass)
{
    sim_prepare(WITH_ARCHIVE,
                BACKED_UP(FREEZE_STANDBY("for: 1s") ", " ERASE(ALL ", optional: yes")));
    sim.unrestorable = true;
    ASSERT_RUN(EXIT_INCONCLUSIVE, LAST_COPY);
}
END_TEST

START_TEST(members_that_are_erased_one_by_one_count_together)
{
    static const char *const scenarios[] = {
        BACKED_UP(ERASE("n3") ", { pause: 1s }, " ERASE("n2") ", { pause: 1s }, " ERASE("n1")),
        BACKED_UP(ERASE("n3, at: 0s") ", " ERASE("n2, at: 0s") ", " ERASE("n1, at: 0s"))};

    for (size_t i = 0; i < 4; i++) {
        sim_prepare(WITH_ARCHIVE, scenarios[i / 2]);
        sim.unrestorable = i % 2 == 1;
        ck_assert_int_eq(sim_execute(), sim.unrestorable ? EXIT_INCONCLUSIVE : EXIT_PASS);
        ck_assert_int_eq(injections_of("node.erase"), 2);
        ASSERT_SENT(sim.unrestorable ? 0 : 1, "postgres.set-aside", "{'node':'n1'}");
    }
}
END_TEST

START_TEST(damage_to_the_archive_voids_the_trial)
{
    sim_prepare(WITH_ARCHIVE, BACKED_UP("{ name: lie, fault: archive.command, target: n1, for: 2s, "
                                        "with: { kind: lie } }, " ERASE(ALL)));
    ASSERT_RUN(EXIT_INCONCLUSIVE, "step lie can change the archive");
    ck_assert_int_eq(injections_of("node.erase"), 0);
}
END_TEST

START_TEST(only_a_disk_fault_needs_another_healthy_member)
{
    sim_prepare("", METHOD_OF(KILL_STANDBYS ", { fault: disk.shutdown, target: n1, for: 1s }"));
    ASSERT_RUN(EXIT_INCONCLUSIVE, LAST_COPY "no other member is healthy");
    ck_assert_int_eq(injections_of("disk.shutdown"), 0);

    sim_prepare("", METHOD_OF(KILL_STANDBYS ", " CUT("n1")));
    sim_execute();
    ck_assert_int_eq(injections_of("node.power-loss"), 1);
}
END_TEST

/* ---- the successor ---- */

START_TEST(the_primary_is_erased_only_if_a_standby_could_be_promoted)
{
    static const char *const topologies[] = {
        "promise: { durability: local }\nha: { manager: manual, promote: safe }\n",
        "promise: { durability: local }\nha: { manager: manual, promote: allow-loss }\n"};

    for (int allowed = 0; allowed <= 1; allowed++) {
        sim_prepare(topologies[allowed], METHOD_OF(ERASE("n1")));
        for (size_t i = 0; i < MODEL_NODES; i++)
            model[i].sync_set = "";
        sim_execute();
        ck_assert_msg(injections_of("node.erase") == allowed, "%s", sim_run.output);
        ck_assert(sim_says("no member could be promoted in place of n1") != allowed);
    }

    sim_prepare("", METHOD_OF(ERASE("[n1, n2]")));
    ASSERT_RUN(EXIT_INCONCLUSIVE, "no member could be promoted in place of n1");
    ck_assert_int_eq(injections_of("node.erase"), 0);
}
END_TEST

START_TEST(the_agent_learns_if_commits_would_wait_for_the_rebuild)
{
    static const char *const scenarios[] = {METHOD_OF(ERASE("n1")), METHOD_OF(ERASE("[n2, n3]"))};

    for (int both = 0; both <= 1; both++) {
        sim_prepare("", scenarios[both]);
        sim_execute();
        ASSERT_SENT(2 * both, "fault.supported", "{'params':{'holds_quorum':true}}");
        ASSERT_SENT(2 * both, "fault.inject", "{'params':{'holds_quorum':true}}");
        ASSERT_SENT(0, "fault.inject", "{'params':{'copy_kept':true}}");
    }
}
END_TEST

START_TEST(an_action_waits_until_the_erased_member_may_be_rebuilt)
{
    sim_prepare(WITH_ACTION, METHOD_OF(ERASE("n3") ", { action: move, target: n3 }"));
    const struct sim_rule *blocked =
        SIM_RULE(.method = "postgres.state", .node = "n3", .phase = "method",
                 .reply = "{'blocked':true}", .until_ns = deadline_in_ms(10000));
    sim_execute();
    ck_assert_int_gt(json_number(sim_event("step.start", NULL), "t", 0), blocked->until_ns);
}
END_TEST

START_TEST(a_member_that_got_its_data_back_is_no_pass)
{
    sim_prepare("", METHOD_OF(ERASE("n1")));
    SIM_RULE(.method = "fault.undo", .reply = "{'numbers':{'rolled_back':true}}");
    ASSERT_RUN(EXIT_INCONCLUSIVE, "it got its old data back");
}
END_TEST

/* ---- the power driver ---- */

static void erase_others(void *)
{
    model_erase(&model[1]);
    model_erase(&model[0]);
}

START_TEST(each_period_of_a_flap_passes_the_gate)
{
    static const char scenario[] = METHOD_OF("{ fault: node.power-loss, target: n3, for: 50s, "
                                             "flap: { active: 1s, pause: 20s } }");

    sim_prepare("", scenario);
    sim_execute();
    ck_assert_int_gt(injections_of("node.power-loss"), 2);

    sim_prepare("", scenario);
    SIM_RULE(.method = "fault.undo", .times = 1, .then = erase_others);
    sim_execute();
    ASSERT_SAYS(LAST_COPY);
    ck_assert_int_eq(injections_of("node.power-loss"), 1);
}
END_TEST

START_TEST(all_members_lose_power_only_after_one_has_kept_its_data)
{
    static const char *const scenarios[] = {
        METHOD_OF(CUT(ALL)), METHOD_OF(CUT("[n2, n3], at: 0s") ", " CUT("n1, at: 1s"))};

    for (size_t i = 0; i < 2; i++) {
        sim_prepare("", scenarios[i]);
        ASSERT_PASSES();
        ASSERT_SENT(1 + MODEL_NODES, "fault.inject", NULL);

        sim_prepare("", scenarios[i]);
        sim.power_erases = true;
        ASSERT_RUN(EXIT_INCONCLUSIVE, "has not returned from node.power-loss with its own data");
        ASSERT_SENT(1, "fault.inject", NULL);
    }
}
END_TEST

START_TEST(members_that_lose_power_one_by_one_need_no_trial)
{
    sim_prepare("", METHOD_OF(CUT("n3") ", " CUT("n2") ", " CUT("n1")));
    sim.power_erases = true;
    ASSERT_RUN(EXIT_INCONCLUSIVE, LAST_COPY);
    ASSERT_SENT(2, "fault.inject", NULL);

    sim_prepare("", METHOD_OF(CUT("n3") ", " CUT("n2") ", " CUT("n1")));
    sim_execute();
    ASSERT_SENT(3, "fault.inject", NULL);
}
END_TEST

START_TEST(a_cut_that_the_driver_lacks_is_unsupported)
{
    sim_prepare("", METHOD_OF(CUT(ALL)));
    SIM_RULE(.method = "fault.supported", .reply = "{'supported':false, 'reason':'no cut'}");
    ASSERT_RUN(EXIT_REFUSED, "no cut");
    ck_assert(sim_run.result.unsupported);
}
END_TEST

START_TEST(a_replay_makes_its_own_trial_outside_the_schedule)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct record *record = NULL;
    struct error err = {0};
    char scenario[8192], first[2048], second[2048];

    sim_prepare("", METHOD_OF(CUT(ALL ", name: cut, at: 700ms")));
    ASSERT_PASSES();
    ck_assert_int_eq(record_load_journal(arena, "run", &record, &err), STATUS_OK);
    const struct replay replay = {.record = record, .topology = sim_run.topology};
    ck_assert_int_eq(replay_write(&replay, "replay.yaml", &err), STATUS_OK);
    ck_assert_int_gt(file_read_text("replay.yaml", scenario, sizeof scenario), 0);
    ck_assert_int_gt(file_read_text("run/schedule.txt", first, sizeof first), 0);
    ck_assert_ptr_eq(strstr(first, "700 cut inject"), first);

    sim_prepare("", scenario);
    ASSERT_PASSES();
    ASSERT_SENT(1 + MODEL_NODES, "fault.inject", NULL);
    ck_assert_int_gt(file_read_text("run/schedule.txt", second, sizeof second), 0);
    ck_assert_str_eq(first, second);
}
END_TEST

/* ---- consent ---- */

/* A policy that lists no fault which can harm the application's data or the archive. */
static void refuse_harm(struct sim_message *message)
{
    const json_t *faults = json_object_get(message->params, "faults");

    for (size_t i = 0; i < json_array_size(faults); i++) {
        const json_t *planned = json_array_get(faults, i);

        if (fault_cost(fault_find(json_text(planned, "fault", "")),
                       json_object_get(planned, "params")) >= COST_APPLICATION_DATA)
            json_array_append_new(json_object_get(message->reply, "refusals"),
                                  sim_json("{'fault':%zu, 'message':'not listed', 'hint':''}", i));
    }
}

/* No way back works, and n2 consents to no harm. */
static void prepare_broken(const char *scenario)
{
    sim_prepare(WITH_ARCHIVE, scenario);
    sim.unrestorable = sim.power_erases = true;
    sim_run.options.risk_all_data = true;
    SIM_RULE(.method = "node.permits", .node = "n2", .edit = refuse_harm);
}

START_TEST(an_optional_fault_without_consent_is_skipped)
{
    prepare_broken(METHOD_OF(FREEZE_STANDBY(
        "for: 1s") ", { fault: postgres.cancel-commit, target: c1, for: 9s, optional: yes,"
                   " with: { sessions: all } }"));
    ASSERT_RUN(EXIT_PASS, "skipped: n2: not listed");
    ck_assert_int_eq(injections_of("postgres.cancel-commit"), 0);
}
END_TEST

/* ---- every fault ---- */

static const char *worst_params(const struct fault *fault)
{
    static const char *const worst[][2] = {{"node.torn-write", "irreparable: yes"},
                                           {"postgres.locks", "table: app.orders"},
                                           {"postgres.cancel-commit", "sessions: all"},
                                           {"postgres.settings", "settings: fsync=off"},
                                           {"patroni.config", "settings: synchronous_mode=false"},
                                           {"archive.command", "kind: cut"},
                                           {"archive.store", "kind: damage"},
                                           {"archive.object", "object: backup, kind: missing"},
                                           {"postgres.connect-storm", "query: TRUNCATE t"},
                                           {"postgres.connections", "query: TRUNCATE t"}};

    for (size_t i = 0; i < countof(worst); i++)
        if (strcmp(worst[i][0], fault->name) == 0)
            return worst[i][1];
    return "";
}

static void assert_declared(const struct fault *fault)
{
    bool takes_copy = fault->destroys == DESTROYS_DATA || fault->executor == EXECUTE_POWER ||
                      (fault_causes(fault, NULL, NULL) & CAUSES_DRIVE_FAILURE) != 0;

    ck_assert_msg(!takes_copy || fault->cost == COST_MEMBER_COPY, "%s", fault->name);
    ck_assert_msg((fault->cost != COST_NOTHING) == (fault->application_data != NULL), "%s",
                  fault->name);
    ck_assert_msg(param_find(fault->params, "volume") == NULL || fault->touches != NULL, "%s",
                  fault->name);
}

/* `protected` can bind only what the fault names. */
static void assert_names_paths(const struct step *step)
{
    const struct fault_context context = {.data_directory = "/data",
                                          .archive = &(struct fault_archive){.files = "/archive"},
                                          .volume_count = 1,
                                          .volumes = &(struct fault_volume){"data", "/proc"}};
    OWNED_JSON json_t *paths = json_array();

    ck_assert_int_eq(fault_call_touches(step->fault, &context, step->params, paths, NULL),
                     STATUS_OK);
    OWNED_MEMORY char *text = json_dumps(paths, 0);
    ck_assert_msg(strstr(text, step->fault->cost == COST_ARCHIVE            ? "\"/archive\""
                               : step->fault->cost == COST_APPLICATION_DATA ? "\"/data\""
                                                                            : "\"/") != NULL,
                  "%s touches %s", step->fault->name, text);
}

START_TEST(no_fault_costs_data_without_passing_the_gate)
{
    for (const struct fault *const *each = fault_list(); *each != NULL; each++) {
        const struct fault *fault = *each;
        bool takes_copy = fault->cost == COST_MEMBER_COPY;
        char scenario[512];

        assert_declared(fault);
        if (fault->cost == COST_NOTHING)
            continue;
        snprintf(scenario, sizeof scenario,
                 METHOD_OF("{ name: it, fault: %s, target: %s, with: { %s }%s }"), fault->name,
                 takes_copy ? ALL : fault->example.target, worst_params(fault),
                 fault->holds ? ", for: 5m" : "");
        prepare_broken(scenario);
        SIM_RULE(.method = "postgres.state", .reply = "{'birth_times':null}");
        assert_names_paths(&sim_run.options.scenario->steps[0]);
        ASSERT_RUN(takes_copy ? EXIT_INCONCLUSIVE : EXIT_REFUSED,
                   takes_copy ? LAST_COPY : "step it affects this node: not listed");
        ASSERT_EVENTS(0, "fault.inject", "{'step':'it'}");
    }
}
END_TEST

/* ---- every shipped scenario ---- */

static const char *read_text(struct arena *arena, const char *path)
{
    enum { TEXT_MAX = 65536 };
    char *text = arena_alloc(arena, TEXT_MAX);

    ck_assert_msg(file_read_text(path, text, TEXT_MAX) > 0, "%s", path);
    return text;
}

/* On three members in three zones, and a node that stores the archive. */
static enum fault_cost worst_cost(struct arena *arena, const struct scenario *written)
{
    enum fault_cost worst = COST_NOTHING;

    sim_prepare(WITH_ARCHIVE, SHORT_FAULT);
    struct topology topology = *sim_run.topology;
    struct topology_node *nodes =
        arena_copy(arena, topology.nodes, topology.node_count, sizeof *nodes);
    nodes[topology.node_count++] =
        (struct topology_node){.name = "a1", .zone = "d", .roles = ROLE_ARCHIVE};
    topology.nodes = nodes;
    const struct scenario *scenario = scenario_resolve(arena, written, &topology, NULL);
    for (size_t i = 0; i < scenario->step_count; i++)
        worst = MAX(worst, scenario->steps[i].cost);
    return worst;
}

static void assert_documented(struct arena *arena, const char *page, const struct profile *profile)
{
    enum fault_cost worst = COST_NOTHING;
    const char *unnamed = NULL;

    for (size_t i = 0; i < profile->count; i++) {
        const char *name = arena_printf(arena, "`%s`", profile->scenarios[i]->name);
        enum fault_cost cost = worst_cost(arena, profile->scenarios[i]);

        if (cost > worst)
            unnamed = NULL;
        worst = MAX(worst, cost);
        if (cost == worst && cost != COST_NOTHING && strstr(page, name) == NULL)
            unnamed = name;
    }
    ck_assert_msg(unnamed == NULL, "docs/which-test.md lacks the damage of %s", unnamed);

    const char *section = strstr(page, "\n## Worst damage\n");
    ck_assert_ptr_nonnull(section);
    const char *row = strstr(section, arena_printf(arena, "\n| `%s` |", profile->name));
    ck_assert_msg(row != NULL, "docs/which-test.md lacks the profile %s", profile->name);
    row = arena_strndup(arena, row + 1, strcspn(row + 1, "\n"));
    ck_assert_msg(strstr(row, arena_printf(arena, "| %s |", fault_cost_text(worst))) != NULL,
                  "docs/which-test.md: %s puts %s at risk", profile->name, fault_cost_text(worst));
}

/* The simulation itself fails a run that loses the last copy. */
static void assert_gated(const char *text, const struct scenario *scenario, enum fault_cost cost)
{
    const json_t *event;
    size_t i;

    prepare_broken(text);
    ck_assert_msg(sim_execute() != EXIT_PASS || cost == COST_MEMBER_COPY, "%s", scenario->name);
    json_array_foreach(sim_run.events, i, event)
    {
        if (strcmp(json_text(event, "event", ""), "fault.inject") == 0)
            ck_assert_int_le(fault_cost(fault_find(json_text(event, "fault", "")),
                                        json_object_get(event, "params")),
                             COST_MEMBER_COPY);
    }
    if (cost == COST_EVERY_COPY)
        ASSERT_EVENTS(1, "step.skipped", NULL);
}

static void assert_cancels_only_own_sessions(const struct scenario *scenario)
{
    for (const struct step *step = scenario->steps; step < scenario->steps + scenario->step_count;
         step++)
        if (step->kind == STEP_FAULT && (step->fault == fault_find("postgres.terminate") ||
                                         step->fault == fault_find("postgres.cancel-commit")))
            ck_assert_msg(fault_cost(step->fault, step->params) == COST_NOTHING, "%s",
                          scenario->name);
}

START_TEST(no_shipped_scenario_costs_data_without_passing_the_gate)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_MEMORY char *top = get_current_dir_name();
    const char *page = read_text(arena, "docs/which-test.md"), *every_copy = "";
    glob_t files;

    ck_assert_int_eq(glob(arena_printf(arena, "%s/scenarios/*.yaml", top), 0, NULL, &files), 0);
    for (char **path = files.gl_pathv; *path != NULL; path++) {
        struct scenario_file file = {0};
        struct error err = {0};

        ck_assert_msg(scenario_load(arena, *path, NULL, &file,
                                    &(struct yaml_errors){.arena = arena}, &err) == STATUS_OK,
                      "%s", *path);
        if (file.profile != NULL) {
            assert_documented(arena, page, file.profile);
            continue;
        }
        assert_cancels_only_own_sessions(file.scenario);
        enum fault_cost cost = worst_cost(arena, file.scenario);
        if (cost != COST_NOTHING)
            assert_gated(read_text(arena, *path), file.scenario, cost);
        if (cost == COST_EVERY_COPY)
            every_copy = arena_printf(arena, "%s %s", every_copy, file.scenario->name);
    }
    globfree(&files);
    ck_assert_str_eq(every_copy, " disaster flushes power-loss-all");
}
END_TEST

TEST_MAIN("data gate", 120, NULL, sim_remove, an_interrupted_trial_is_removed,
          a_member_that_is_down_with_its_data_rules_the_restore_out,
          the_last_erase_follows_a_restore_on_the_member_that_will_restore,
          a_failed_restore_is_followed_by_no_erase,
          an_optional_step_that_lacks_its_proof_does_not_pass,
          members_that_are_erased_one_by_one_count_together, damage_to_the_archive_voids_the_trial,
          only_a_disk_fault_needs_another_healthy_member,
          the_primary_is_erased_only_if_a_standby_could_be_promoted,
          the_agent_learns_if_commits_would_wait_for_the_rebuild,
          an_action_waits_until_the_erased_member_may_be_rebuilt,
          a_member_that_got_its_data_back_is_no_pass, each_period_of_a_flap_passes_the_gate,
          all_members_lose_power_only_after_one_has_kept_its_data,
          members_that_lose_power_one_by_one_need_no_trial,
          a_cut_that_the_driver_lacks_is_unsupported,
          a_replay_makes_its_own_trial_outside_the_schedule,
          an_optional_fault_without_consent_is_skipped,
          no_fault_costs_data_without_passing_the_gate,
          no_shipped_scenario_costs_data_without_passing_the_gate)

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The scenarios that the profile full runs only where they are possible, in simulated runs. */
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/backup_mark.h"
#include "orchestrator/certificate/parts.h"
#include "orchestrator/certificate/preview.h"
#include "tests/support/sim/sim_run.h"

#define FROM_EARLIER "checks: { restore: { from: earlier } }\n"
#define ONLY_RESTORE "method: [{ pause: 1s }]\n" FROM_EARLIER
#define DCS(n) "  - { name: e" #n ", address: 10.0.1." #n ", zone: a, roles: [dcs] }\n"
#define FREEZE_DCS                                                                                 \
    "method: [{ fault: process.freeze, target: { role: dcs, process: etcd }, for: 1s }]\n"
#define SWITCHOVER "method: [{ switchover: yes, expect: { failover: yes } }]\n"

static struct ha_driver manager;

static void prepare(const char *topology, const char *text)
{
    static struct scenario scenario;

    sim_prepare(topology, text);
    scenario = *sim_run.options.scenario;
    scenario.where_possible = true;
    sim_run.options.scenario = &scenario;
}

static void use_manager(void)
{
    manager = *ha_find("observe");
    manager.uses_dcs = true;
    sim_run.driver = &manager;
}

/* A profile goes by the result, and a certificate by the journal. */
static void expect_unsupported(const char *reason)
{
    ASSERT_RUN(EXIT_REFUSED, reason);
    ck_assert(sim_run.result.unsupported);
    ASSERT_EVENTS(1, "run.end", "{'unsupported':true}");
}

START_TEST(they_stand_for_no_other_part)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct yaml_errors errors = {.arena = arena};
    struct scenario_file file = {0};
    uint64_t aims = 0;

    ck_assert_int_eq(scenario_load(arena, "scenarios/full.yaml", NULL, &file, &errors, NULL),
                     STATUS_OK);
    for (size_t i = 0; i < file.profile->count; i++)
        if (file.profile->scenarios[i]->where_possible)
            aims |= parts_aimed_at(file.profile->scenarios[i]);
    /* --without archive must leave out the restore, which alone does not test that part. The
     * stresses and the archive's outage add to parts that `standard` has. */
    ck_assert_uint_eq(aims, TESTS_WHERE_POSSIBLE | TESTS_RESTORE | TESTS_ARCHIVE |
                                CAUSES_CONNECTION_STORM | CAUSES_MULTIXACT_CONTENTION);
}
END_TEST

START_TEST(what_a_host_cannot_or_may_not_do_is_unsupported)
{
    static const char forbidden[] = "{'refusals':[{'fault':0, 'message':'forbidden', 'hint':''}]}";

    prepare("", SHORT_FAULT);
    ASSERT_PASSES();
    prepare("", SHORT_FAULT);
    SIM_RULE(.method = "fault.supported", .reply = "{'supported':false, 'reason':'no volume'}");
    expect_unsupported("on n3, no volume");
    prepare("", SHORT_FAULT);
    SIM_RULE(.method = "fault.supported", .status = STATUS_INVALID, .error = "unknown parameter");
    expect_unsupported("unknown parameter");
    prepare("", SHORT_FAULT);
    SIM_RULE(.method = "node.permits", .node = "n3", .reply = forbidden);
    expect_unsupported("forbidden");
    sim_prepare("", SHORT_FAULT);
    SIM_RULE(.method = "node.permits", .node = "n3", .reply = forbidden);
    ASSERT_RUN(EXIT_REFUSED, "forbidden");
    ck_assert(!sim_run.result.unsupported);
}
END_TEST

START_TEST(a_dcs_member_must_be_spare_and_a_target)
{
    prepare("", FREEZE_DCS);
    expect_unsupported("no node with the role dcs");
    ASSERT_SAYS("or another test from `ordeal scenarios`");
    prepare(OBSERVED "power:\n" SIM_NODES(DCS(1)), FREEZE_DCS);
    expect_unsupported("knows of no DCS");
    prepare(OBSERVED "power:\n" SIM_NODES(DCS(1)), FREEZE_DCS);
    use_manager();
    expect_unsupported("fewer than three DCS members");
    prepare(OBSERVED "power:\n" SIM_NODES(DCS(1) DCS(2) DCS(3)), FREEZE_DCS);
    use_manager();
    SIM_RULE(.method = "node.permits", .node = "e2",
             .reply = "{'refusals':[{'message':'not a target', 'hint':''}]}");
    expect_unsupported("not a target");
}
END_TEST

static void deny(struct ha *, const struct topology_node *, const struct topology_node *,
                 ha_switched *done, void *argument)
{
    done(argument, NULL,
         &(struct error){.code = STATUS_REFUSED, .message = "status 401", .detail = HA_DENIED});
}

START_TEST(a_switchover_needs_a_manager_that_accepts_it)
{
    prepare(OBSERVED, SWITCHOVER);
    expect_unsupported("cannot request a switchover");
    prepare(OBSERVED, SWITCHOVER);
    use_manager();
    manager.switchover = deny;
    ASSERT_RUN(EXIT_INCONCLUSIVE, "status 401");
    ck_assert(sim_run.result.unsupported);
    ASSERT_EVENTS(1, "step.skipped", NULL);
}
END_TEST

/* ---- the cluster's own backup ---- */

static void mark_newest(struct sim_message *message)
{
    char sentinel[80];

    snprintf(sentinel, sizeof sentinel, "basebackups_005/base_%d_backup_stop_sentinel.json",
             sim.backups);
    if (values_lists((struct values){message->params}, "argv", sentinel))
        json_object_set_new(message->reply, "text",
                            json_string("{\"UserData\":{\"" BACKUP_MARK "\":true}}"));
}

static void prepare_marked(const char *scenario, int backups)
{
    sim_prepare(WITH_ARCHIVE, scenario);
    sim.backups = backups;
    SIM_RULE(.method = "archive.ask", .edit = mark_newest);
}

static void expect_restored(const char *backup)
{
    ck_assert(
        values_lists((struct values){sim_sent("archive.restore", NULL)}, "params.argv", backup));
    ASSERT_SENT(0, "archive.backup", NULL);
}

START_TEST(a_marked_backup_is_passed_over)
{
    prepare_marked(ONLY_RESTORE, 3);
    ASSERT_RUN(EXIT_PASS, "MiB of WAL to replay");
    expect_restored("base_2");
    ASSERT_EVENTS(1, "backup", "{'cluster_backup':'base_2'}");
    prepare_marked(ONLY_RESTORE, 1);
    expect_unsupported("no base backup that the cluster took itself");
    prepare_marked(SHORT_FAULT FROM_EARLIER, 1);
    ASSERT_RUN(EXIT_PASS, "even if Ordeal took it");
    expect_restored("base_1");
    ASSERT_EVENTS(0, "backup", "{'cluster_backup':'base_1'}");
    sim_prepare(WITH_ARCHIVE, ONLY_RESTORE);
    SIM_RULE(.method = "archive.ask", .status = STATUS_REFUSED);
    expect_unsupported("could not find the cluster's own base backup");
}
END_TEST

START_TEST(that_restore_gets_no_generated_load)
{
    prepare(WITH_ARCHIVE "load: { wal-rate: 2MB/s }\n", ONLY_RESTORE);
    sim.backups = 1;
    ASSERT_PASSES();
    ASSERT_SENT(0, "fault.inject", NULL);
}
END_TEST

/* As if that run had begun its backup when the first simulated one ended. */
static void write_journal(const json_t *events)
{
    enum { FIRST_BACKUP_S = 1767225601 };
    OWNED_FILE FILE *file =
        mkdir("before", 0755) == 0 ? fopen("before/journal.ndjson", "we") : NULL;

    ck_assert_ptr_nonnull(file);
    for (size_t i = 0; i < json_array_size(events); i++) {
        json_t *event = json_array_get(events, i);

        if (json_object_get(event, "now_s") != NULL)
            json_object_set_new(event, "now_s", json_integer(FIRST_BACKUP_S));
        json_dumpf(event, file, JSON_COMPACT);
        fputc('\n', file);
    }
}

START_TEST(an_unmarked_backup_is_known_by_its_run)
{
    sim_prepare(WITH_ARCHIVE, SHORT_FAULT "checks: { archive: { earlier: 1 } }\n");
    sim.backups = 1;
    ASSERT_PASSES();
    OWNED_JSON json_t *events = json_deep_copy(sim_run.events);
    for (int backups = 2; backups <= 3; backups++) {
        sim_prepare(WITH_ARCHIVE, ONLY_RESTORE);
        sim.backups = backups;
        write_journal(events);
        ASSERT_PASSES();
        expect_restored(backups == 2 ? "base_1" : "base_3");
    }
}
END_TEST

START_TEST(a_manager_that_would_stay_down_is_warned_of)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (int lasting = 0; lasting < 2; lasting++) {
        prepare("",
                "method: [{ fault: process.kill, target: { node: n3, process: postmaster } }]\n");
        SIM_RULE(.method = "fault.forecast",
                 .reply = arena_printf(arena, "{'impact':%d, 'text':'its unit'}",
                                       IMPACT_MANAGER | (lasting ? IMPACT_LASTING : 0)));
        ASSERT_PASSES();
        ck_assert_int_eq(sim_says("hits n3: its unit"), lasting);
    }
    OWNED_BUFFER struct buffer text = BUFFER(4096);
    preview_text(&(struct entries){.count = 1, .items = &(struct entry){.name = "patroni-kill"}},
                 &(struct dry_run){.scenario = json_null(), .warning = "its unit"}, &text);
    ck_assert_ptr_nonnull(strstr(buffer_text(&text), "patroni-kill: its unit"));
}
END_TEST

START_TEST(the_preview_names_what_will_be_erased)
{
    sim_prepare("", "method: [{ fault: node.erase, target: { role: primary } }]\n");
    const struct sequence sequence = {
        .wanted = 1, .planned = &(struct planned_part){.scenario = sim_run.options.scenario}};

    for (int possible = 0; possible < 2; possible++) {
        OWNED_BUFFER struct buffer text = BUFFER(4096);
        const struct dry_run run = {.scenario = json_null(), .obstacle = possible ? NULL : "no"};

        ck_assert_int_eq(preview_erasures(&sequence, sim_run.topology, &run, &text), possible);
        ck_assert_int_eq(strstr(buffer_text(&text), "the data of role primary") != NULL, possible);
    }
}
END_TEST

START_TEST(a_kill_of_patroni_needs_patroni)
{
    prepare("", "method: [{ fault: process.kill, target: { role: primary, process: patroni } }]\n");
    expect_unsupported("ha.manager in the topology");
}
END_TEST

TEST_MAIN("where possible", 60, NULL, sim_remove, they_stand_for_no_other_part,
          what_a_host_cannot_or_may_not_do_is_unsupported, a_dcs_member_must_be_spare_and_a_target,
          a_switchover_needs_a_manager_that_accepts_it, a_marked_backup_is_passed_over,
          that_restore_gets_no_generated_load, an_unmarked_backup_is_known_by_its_run,
          a_kill_of_patroni_needs_patroni, a_manager_that_would_stay_down_is_warned_of,
          the_preview_names_what_will_be_erased)

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Commits whose settings are right, compared with what the standbys of n1 had flushed. */
#include <check.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/ledger_server.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/runs/run_more.h"
#include "tests/support/suite.h"

enum { SERVER = 77, SAMPLES = 6 };

/*
 * A letter for each sample of a standby:
 *   f  has flushed everything               w  all but the commits that may still wait
 *   s  stands still                         r  the same, with another WAL sender
 *   -  away, and its slot stands still      m  away, and its slot has moved
 *   x  away, without a slot
 */
static const struct scene {
    enum verdict verdict;
    const char *names, *n2, *n3;
    const char *reloads, *sessions; /* a digit for each sample; NULL: no change */
    int64_t clock_error_ms, other_server;
} scenes[] = {
    {VERDICT_FAIL, "ANY 1 (n2,n3)", "fffsff", .n3 = "fffsff"},
    {VERDICT_PASS, "ANY 1 (n2,n3)", "ssssss", .n3 = "ffffff"},
    {VERDICT_PASS, "FIRST 1 (n2,n3)", "ssssss", .n3 = "ffffff"},
    {VERDICT_FAIL, "ANY 2 (n2,n3)", "ssssss", .n3 = "ffffff"},
    {VERDICT_FAIL, "N2", "fffsff", .n3 = "ffffff"},
    {VERDICT_FAIL, "nowhere", "ffffff", .n3 = "ffffff"},
    {VERDICT_PASS, "n2", "wwwwww", "ffffff", .clock_error_ms = 900},
    {VERDICT_PASS, "n2", "ffffrr", .n3 = "ffffff"},
    {VERDICT_PASS, "n2", "----rr", "ffffff", .sessions = "001111"},
    {VERDICT_PASS, "n2", "ss--ff", .n3 = "ffffff"},
    {VERDICT_FAIL, "n2", "f---ff", .n3 = "ffffff"},
    {VERDICT_PASS, "n2", "fmmmmm", .n3 = "ffffff"},
    {VERDICT_PASS, "n2", "fxxxxx", .n3 = "ffffff"},
    {VERDICT_PASS, "n2", "------", .n3 = "ffffff"}, /* it may not use that slot */
    {VERDICT_PASS, "n2", "fffsff", "ffffff", .reloads = "001111"},
    {VERDICT_PASS, "n2", "fffsff", "ffffff", .reloads = "000011"},
    {VERDICT_FAIL, "n2", "fffsff", "fffsff", .reloads = "012345"},
    {VERDICT_PASS, "", "ssssss", .n3 = "ffffff"}, /* the sampler has lost the file */
    {VERDICT_PASS, "n2", "fffsff", "fffsff", .sessions = "001111"},
    {VERDICT_PASS, "n2", "ssssss", "ssssss", .other_server = 1},
};

static json_t *lsn_json(int64_t ms)
{
    return json_sprintf("0/%" PRIX64, run_lsn(ms));
}

static void add_standby(json_t *views, const char *name, char letter, int64_t ms)
{
    int64_t flushed_ms = strchr("fm", letter) != NULL ? ms : letter == 'w' ? ms - 4 : 0;
    int pid = strchr("-mx", letter) != NULL ? 0 : name[1] + (letter == 'r' ? 100 : 0);

    if (pid != 0)
        json_array_append_new(json_object_get(views, "standbys"),
                              json_pack("{s:s, s:i, s:o}", "name", name, "pid", pid, "flush_lsn",
                                        lsn_json(flushed_ms)));
    if (letter != 'x')
        json_object_set_new(json_object_get(views, "slots"), name,
                            json_pack("{s:s, s:i, s:o}", "slot_type", "physical", "active_pid", pid,
                                      "restart_lsn", lsn_json(flushed_ms)));
}

static void add_sample(struct run_builder *run, const struct scene *scene, int64_t i)
{
    int64_t ms = 800 * (i + 1);
    char text[1024] = "\"took_us\":1,\"views\":";
    OWNED_JSON json_t *views =
        json_pack("{s:[], s:{}, s:{s:b, s:o, s:s, s:I, s:i, s:i}}", "standbys", "slots", "server",
                  "recovery", false, "lsn", lsn_json(ms), "sync_set", scene->names, "identity",
                  (json_int_t) SERVER + scene->other_server, "session",
                  scene->sessions != NULL ? scene->sessions[i] : 0, "reloaded",
                  scene->reloads != NULL ? scene->reloads[i] : 0);

    add_standby(views, "n2", scene->n2[i], ms);
    add_standby(views, "n3", scene->n3[i], ms);
    json_dumpb(views, text + strlen(text), sizeof text - strlen(text) - 1, JSON_COMPACT);
    run_sample(run, "n1", "postgres", ms + scene->clock_error_ms, text);
}

#define EACH_RECORD(at, run)                                                                       \
    for (size_t file = 0; file < (run)->ledger_count; file++)                                      \
        for (struct ledger_record *at = (run)->ledgers[file].records;                              \
             (at) < (run)->ledgers[file].records + (run)->ledgers[file].count; (at)++)

static struct run_builder *build(const struct scene *scene, struct run_plan plan,
                                 enum ledger_sync_set sync_set)
{
    struct run_builder *run = run_standard(&plan);

    EACH_RECORD(at, run)
    {
        if (at->kind == LEDGER_SESSION && at->node == 0) {
            at->lsn = SERVER;
            at->seq = sync_set;
        }
    }
    run_sample(run, "n1", "postgres", 0,
               "\"samples\":1,\"stream\":\"postgres\",\"node\":\"n1\",\"period_ms\":800");
    for (int i = 0; i < SAMPLES; i++)
        add_sample(run, scene, i);
    return run;
}

START_TEST(only_a_proof_fails_whatever_the_session_read)
{
    for (size_t i = 0; i < countof(scenes); i++) {
        struct run_builder *run = build(&scenes[i], (struct run_plan){0},
                                        i % 2 == 0 ? LEDGER_SYNC_NAMED : LEDGER_SYNC_FILE_LOST);
        struct judged judged = run_judge(run, "durability", NULL);
        bool named = strstr(judged.result.text, "not yet flushed by the standbys") != NULL;

        ck_assert_msg(judged.result.verdict == scenes[i].verdict &&
                          named == (scenes[i].verdict == VERDICT_FAIL),
                      "%zu: %s", i, judged.result.text);
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

static void expect_one_warning(struct run_builder *run, const char *part)
{
    struct judged judged = run_judge(run, "durability", json_pack("{s:i}", "minimum-exposure", 0));
    const json_t *warnings = json_object_get(judged.result.details, "warnings");

    ck_assert_msg(judged.result.verdict == VERDICT_PASS, "%s", judged.result.text);
    ck_assert_uint_eq(json_array_size(warnings), 1);
    ck_assert_ptr_nonnull(strstr(json_string_value(json_array_get(warnings, 0)), part));
    judged_free(&judged);
    run_free(run);
}

START_TEST(warnings_name_their_evidence)
{
    struct run_plan plan = {.promise = "no-loss", .no_fault = true};

    expect_one_warning(build(&scenes[0], plan, LEDGER_SYNC_NAMED), "not yet flushed");
    expect_one_warning(build(&scenes[1], plan, LEDGER_SYNC_FILE_LOST), "an empty postgresql.conf");
    plan.level = LEDGER_REMOTE_WRITE;
    expect_one_warning(build(&scenes[0], plan, LEDGER_SYNC_NAMED), "remote_write");
}
END_TEST

START_TEST(canceled_waits_are_not_early)
{
    struct run_builder *run = build(&scenes[0], (struct run_plan){0}, LEDGER_SYNC_NAMED);

    EACH_RECORD(at, run)
    {
        if (at->kind == LEDGER_OUTCOME && at->class == LEDGER_ACKED && at->lsn < run_lsn(3500))
            at->class = LEDGER_WEAK;
    }
    expect_verdict(run, "durability", NULL, VERDICT_PASS, "canceled wait");
}
END_TEST

TEST_MAIN("early commits", 60, NULL, NULL, only_a_proof_fails_whatever_the_session_read,
          warnings_name_their_evidence, canceled_waits_are_not_early)

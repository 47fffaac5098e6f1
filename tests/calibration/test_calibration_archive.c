/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* takes: 20 s */
/*
 * Damage to an archive that a real server filled, through a failover: the reader and the check must
 * find and name it. Beside it stands what a second server archived on the same timeline.
 */
#include <check.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"

enum { SEGMENT = 16 * 1024 * 1024 };

#define SPOOL "/tmp/spool"
#define ARCHIVE "/tmp/archive" /* as it should be */
#define FOLDER "/tmp/wal"      /* its damaged copy */
#define OTHER "/tmp/other"     /* of the second server */
#define TARGET "/tmp/target"   /* leads to one of them */
#define FIRST "000000010000000000000002"
#define LAST "000000020000000000000005"

static struct throwaway server;

static const struct {
    const char *planted, *command, *words; /* in FOLDER; NULL: nothing is to be found */
} rows[] = {
    {"nothing", ":", NULL},
    {"a segment is missing", "rm 000000010000000000000003", "000000010000000000000003 is missing"},
    {"an object of 0 bytes", ": > 000000010000000000000003",
     "is damaged: the file has only 0 bytes"},
    {"a truncated object", "truncate -s 20000 " FIRST ".lz4", "the data is truncated"},
    {"a flipped byte", "printf X | dd of=000000010000000000000003 bs=1 seek=5000000 conv=notrunc",
     "000000010000000000000003 is damaged"},
    {"one in a record over two segments",
     "printf X | dd of=000000010000000000000003 bs=1 seek=40 conv=notrunc",
     "the record continued from the previous segment has a wrong checksum"},
    {"the history file is missing", "rm 00000002.history", "00000002.history is missing"},
    {"the fork only on the old timeline", "mv 000000020000000000000004 000000010000000000000004",
     "000000020000000000000004 is missing"},
    {"a branch has left its history", "cp 00000002.history 00000003.history",
     "00000003.history belongs to a timeline that this cluster never had"},
    {"another primary archived over it", "cp " OTHER "/" LAST " .",
     LAST " differs from the primary's copy"},
    {"an archive_command that is /bin/true", "rm 0000000200000000000000*",
     "000000020000000000000004 is missing"},
};

static void say(const char *sql)
{
    OWNED_PG PGconn *session = throwaway_connect(&server);
    struct error err = {0};

    ck_assert_msg(pg_query(session, sql, deadline_in_ms(20000), NULL, &err) == STATUS_OK, "%s",
                  err.message);
}

static void end_server(void)
{
    ck_assert_int_eq(kill(pg_postmaster(server.data), SIGINT), 0);
    while (pg_postmaster(server.data) != 0)
        continue;
}

/* Up again as the primary of a new timeline, with rows of its own. */
static void fail_over(const char *word)
{
    char sql[200];

    must_shell("install -o postgres /dev/null %s/standby.signal", server.data);
    throwaway_restart(&server);
    say("SELECT pg_promote()");
    snprintf(sql, sizeof sql,
             "INSERT INTO t SELECT i, repeat('%s', 200) FROM generate_series(1, 20000) AS i", word);
    say(sql);
    say("SELECT pg_switch_wal()");
    say("INSERT INTO t VALUES (0, 'more')");
    say("SELECT pg_switch_wal()");
}

static bool is_archived(const char *name)
{
    char path[80];

    snprintf(path, sizeof path, ARCHIVE "/%s", name);
    return access(path, F_OK) == 0;
}

/* Timeline 1 ends in segment 4. */
static void setup(void)
{
    must_shell("mkdir " SPOOL "; install -d -o postgres " ARCHIVE " " OTHER "; ln -s " ARCHIVE
               " " TARGET);
    throwaway_start(&server);
    say("ALTER SYSTEM SET archive_command = 'cp %p " TARGET "/%f'");
    say("SELECT pg_reload_conf()");
    say("SELECT pg_switch_wal()");
    say("CREATE TABLE t AS SELECT i, repeat('x', 900) AS x FROM generate_series(1, 30000) AS i");
    end_server();
    must_shell("cp -a %s /tmp/before; ln -sfn " OTHER " " TARGET, server.data);
    fail_over("b");
    end_server();
    must_shell("rm -rf %s; mv /tmp/before %s; ln -sfn " ARCHIVE " " TARGET, server.data,
               server.data);
    fail_over("a");
    while (!is_archived(LAST))
        continue;
    must_shell("cd " ARCHIVE "; lz4 -q --rm " FIRST " " FIRST ".lz4");
}

static void teardown(void)
{
    throwaway_stop(&server);
}

static json_t *call(const char *method, json_t *members)
{
    struct session session = {
        .run = "r", .node = "n1", .spool = SPOOL, .database = {.data = server.data}};
    OWNED_JSON json_t *params =
        json_pack("{s:s, s:i, s:s}", "run", "r", "segment_bytes", (int) SEGMENT, "first", FIRST);
    struct method_call asked = {
        .session = &session, .params = params, .deadline_ns = deadline_in_ms(20000)};
    json_t *result = NULL;
    struct error err = {0};

    json_object_update_new(params, members);
    ck_assert_msg(direct_call(method_find(method), asked, &result, &err) == STATUS_OK, "%s",
                  err.message);
    return result;
}

/* A run in which that was the archive, and this server the primary at its end. */
static struct run_builder *record(void)
{
    struct session session = {.database = {.data = server.data}};
    struct run_builder *run = run_standard(&(struct run_plan){0});
    json_t *timeline = run_find(run, "timeline"),
           *event = call("archive.scan",
                         json_pack("{s:s, s:[], s:i}", "folder", FOLDER, "names", "wait_ms", 0));
    json_object_del(event, "intact"); /* these two are not journaled */
    json_object_del(event, "damaged");
    OWNED_JSON json_t *own = call("archive.wal", json_pack("{s:s}", "last", LAST));

    json_object_set_new(timeline, "timeline", json_integer(2));
    OWNED_ARENA struct arena *scratch = arena_new();
    json_object_set_new(
        timeline, "history",
        json_pack("[o]", JSON_FROM(server_timeline, postgres_history(scratch, &session, 2).items)));
    run_event_in_time(run, 100, "backup", json_pack("{s:s, s:s}", "node", "n1", "first", FIRST));
    json_object_update_new(event, json_pack("{s:s, s:s, s:i, s:O}", "first", FIRST, "last", LAST,
                                            "segment_bytes", (int) SEGMENT, "server",
                                            json_object_get(own, "segments")));
    run_event_in_time(run, 11900, "archive", event);
    run_write(run);
    must_shell("cp " SPOOL "/archive.jsonl %s/ledger/", run->folder);
    return run;
}

START_TEST(damage_is_found_and_named)
{
    fprintf(stderr, "table: %-40s %s\n", "PLANTED INTO AN ARCHIVE", "FOUND AS");
    for (size_t i = 0; i < countof(rows); i++) {
        must_shell("rm -rf " FOLDER "; cp -a " ARCHIVE " " FOLDER "; cd " FOLDER "; %s",
                   rows[i].command);
        struct run_builder *run = record();
        struct judged judged = run_judge(run, "archive", NULL);
        const char *text = judged.result.text;
        enum verdict expected = rows[i].words == NULL ? VERDICT_PASS : VERDICT_FAIL;
        fprintf(stderr, "table: %-40s %s: %s\n", rows[i].planted,
                verdict_name(judged.result.verdict), text);
        ck_assert_msg(judged.result.verdict == expected, "%s: %s", rows[i].planted, text);
        ck_assert_msg(rows[i].words == NULL || strstr(text, rows[i].words) != NULL,
                      "%s: no \"%s\" in: %s", rows[i].planted, rows[i].words, text);
        judged_free(&judged);
        run_free(run);
    }
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {damage_is_found_and_named};

    return run_suite_unless(throwaway_isolate(), "archive calibration", 120, setup, teardown, tests,
                            1);
}

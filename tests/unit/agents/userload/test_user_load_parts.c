/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What is counted in a load's output, which scripts run a shell, and pgbench's command line. */
#include <stdcountof.h>
#include <string.h>

#include "agents/userload/pgbench.h"
#include "agents/userload/tally.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/suite.h"

static struct arena *arena;
static struct tally tally;

static void setup(void)
{
    arena = arena_new();
    tally = (struct tally){0};
    tally_start(&tally, 0);
}

static void teardown(void)
{
    arena_free(arena);
}

static enum tally_news say(const char *line)
{
    return tally_line(&tally, line, line, 2 * NS_PER_SECOND);
}

/* -1: unknown. */
static int64_t count(const char *name)
{
    return json_number(json_own(arena, tally_json(&tally, 0)), name, -1);
}

START_TEST(progress_lines_add_up)
{
    say("progress: 1.0 s, 100.0 tps, lat 2.000 ms stddev 0.3, 0 failed, lag 0.1 ms");
    say("progress: 3.0 s, 50.0 tps, lat 4.000 ms stddev 0.3, 7 failed, 2 retried, 9 retries");
    ck_assert_int_eq(count("transactions"), 200);
    ck_assert_int_eq(count("errors"), 7);
    ck_assert_double_eq(tally.latency_sum_ms / tally.timed, 3);
}
END_TEST

START_TEST(before_version_15_errors_are_unknown)
{
    say("progress: 1.0 s, 100.0 tps, lat 2.000 ms stddev 0.3, lag 0.1 ms, 4 skipped");
    say("progress: 2.0 s, 0.0 tps, lat -nan ms stddev -nan");
    ck_assert_int_eq(count("transactions"), 100);
    ck_assert_int_eq(count("errors"), -1);
    ck_assert_double_eq(tally.latency_sum_ms, 200);
}
END_TEST

START_TEST(a_timestamp_is_not_a_duration)
{
    say("progress: 1798314000.250 s, 10.0 tps, lat 1.0 ms stddev 0.3");
    say("progress: 1798314001.250 s, 30.0 tps, lat 1.0 ms stddev 0.3");
    ck_assert_int_eq(count("transactions"), 50);
}
END_TEST

START_TEST(the_summary_completes_each_execution)
{
    say("progress: 1.0 s, 100.0 tps, lat 2.000 ms stddev 0.3, 1 failed");
    say("number of transactions actually processed: 130");
    say("number of failed transactions: 2 (1.5%)");
    say(" - number of failed transactions: 2 (1.5%)");
    tally_start(&tally, 0);
    say("progress: 1.0 s, 10.0 tps, lat 2.000 ms stddev 0.3, 0 failed");
    say("number of transactions actually processed: 15/20");
    ck_assert_int_eq(count("transactions"), 145);
    ck_assert_int_eq(count("errors"), 2);
    ck_assert_int_eq(count("starts"), 2);
}
END_TEST

START_TEST(aborts_keep_their_cause)
{
    ck_assert_int_eq(say("pgbench: pgbench: error: error: client 1 aborted in command 0 (SQL) of "
                         "script 0; client 2 aborted in command 0 (SQL) of script 0"),
                     TALLY_ABORT);
    say("pgbench: error: client 0 script 0 aborted in command 0 query 0: ERROR:  no such table");
    say("LINE 1: SELECT * FROM nothing");
    ck_assert_int_eq(say("pgbench: error: could not create connection for client 3"),
                     TALLY_NOTHING);
    say("pgbench: error: Run was aborted; the above results are incomplete.");
    tally_failure(&tally, "exited with code 2");
    ck_assert_int_eq(count("aborts"), 3);
    ck_assert_ptr_nonnull(strstr(tally.last_error, "no such table"));
}
END_TEST

START_TEST(a_command_reports_what_it_knows)
{
    say("starting");
    ck_assert_int_eq(count("transactions"), -1);
    say("ordeal: transactions=10");
    ck_assert_int_eq(count("errors"), -1);
    say("ordeal: errors=2 latency_ms=1.5 transactions=4");
    ck_assert_int_eq(count("transactions"), 14);
    ck_assert_int_eq(count("errors"), 2);
    ck_assert_int_eq(count("aborts"), -1);
    ck_assert_double_eq(tally.latency_sum_ms / tally.timed, 1.5);
    say("giving up");
    tally_failure(&tally, "exited with code 3");
    ck_assert_str_eq(tally.last_error, "exited with code 3: giving up");
}
END_TEST

START_TEST(malformed_reports_count_nothing)
{
    static const char *const lines[] = {"ordeal: transactions=-5",
                                        "ordeal: transactions=1e300",
                                        "ordeal: transactions=nan",
                                        "ordeal: transactions=5k",
                                        "ordeal: transactions=",
                                        "my ordeal: transactions=5",
                                        "progress: 1.0 s, inf tps",
                                        "progress: 50 %",
                                        "progress: "};

    for (size_t i = 0; i < countof(lines); i++)
        ck_assert_msg(say(lines[i]) == TALLY_NOTHING, "%s", lines[i]);
    ck_assert_int_eq(count("transactions"), -1);
}
END_TEST

START_TEST(every_spelling_of_a_shell_command_is_found)
{
    ck_assert_int_eq(load_script_shell_line("\\shell true"), 1);
    ck_assert_int_eq(load_script_shell_line("SELECT 1;\n  \\SetShell x echo 1\n"), 2);
    ck_assert_int_eq(load_script_shell_line("SELECT 1; \\ \tshell true"), 1);
    ck_assert_int_eq(load_script_shell_line("\\\\\r\n shell true"), 2);
    ck_assert_int_eq(load_script_shell_line("\\set shell 1\nSELECT :shell, 'shell';"), 0);
    ck_assert_int_eq(load_script_shell_line("\\sleep 1 ms\nSELECT '\\shellfish'"), 0);
}
END_TEST

static enum status read_spec(const char *text, struct user_load_spec *spec, struct error *err)
{
    OWNED_JSON json_t *json = json_loads(text, 0, NULL);

    TRY(schema_load(arena, user_load_spec_schema(), json, "load", true, spec, err));
    return load_spec_check(spec, err);
}

START_TEST(bad_requests_are_refused)
{
    static const char *const requests[] = {
        "{\"name\": \"../x\", \"command\": [\"/bin/true\"]}", "{\"name\": \"x\"}",
        "{\"name\": \"x\", \"command\": []}", "{\"name\": \"x\", \"command\": [\"/bin/true\", 1]}",
        "{\"name\": \"x\", \"pgbench\": {}}"};
    struct user_load_spec spec;

    for (size_t i = 0; i < countof(requests); i++)
        ck_assert_msg(read_spec(requests[i], &spec, NULL) == STATUS_INVALID, "%s", requests[i]);
}
END_TEST

START_TEST(names_stay_names_on_the_command_line)
{
    struct user_load_spec spec;
    const char *line = "";

    ck_assert_int_eq(
        read_spec("{\"name\": \"x\", \"pgbench\": {\"clients\": 4, \"threads\": 2, \"rate\": 0.5, "
                  "\"protocol\": \"prepared\", \"connect\": true, \"variables\": [\"n=1\"], "
                  "\"scripts\": [{\"name\": \"../a@b.sql\", \"sql\": \"\", \"weight\": 9}, "
                  "{\"name\": \"select-only\", \"weight\": 1}]}}",
                  &spec, NULL),
        STATUS_OK);
    for (const char *const *word = pgbench_argv(arena, "pgbench", spec.pgbench, "it's");
         *word != NULL; word++)
        line = arena_printf(arena, "%s|%s", line, *word);
    ck_assert_msg(strstr(line, "|--client=4|--jobs=2|--protocol=prepared|--rate=0.500000|--connect|"
                               "--define=n=1|--file=0-a_b.sql@9|--builtin=select-only@1|"
                               "dbname='it\\'s' ") != NULL,
                  "%s", line);
}
END_TEST

TEST_MAIN("user load parts", 20, setup, teardown, progress_lines_add_up,
          before_version_15_errors_are_unknown, a_timestamp_is_not_a_duration,
          the_summary_completes_each_execution, aborts_keep_their_cause,
          a_command_reports_what_it_knows, malformed_reports_count_nothing,
          every_spelling_of_a_shell_command_is_found, bad_requests_are_refused,
          names_stay_names_on_the_command_line)

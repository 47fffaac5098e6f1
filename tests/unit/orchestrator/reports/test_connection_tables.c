/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Tables of what connections cost, in the summary of a run. */
#include <check.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/reports/report.h"
#include "tests/support/runs/run_builder.h"
#include "tests/support/suite.h"

/* The fault of a run becomes another one, with these parameters and numbers. */
static struct run_builder *measured(const char *fault, const char *params, const char *numbers)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});
    json_t *event = run_find(run, "fault.injected"), *json = NULL;
    struct error err = {0};

    json_object_set_new(event, "fault", json_string(fault));
    ck_assert_int_eq(json_parse_text(params, strlen(params), &json, &err), STATUS_OK);
    json_object_set_new(event, "params", json);
    ck_assert_int_eq(json_parse_text(numbers, strlen(numbers), &json, &err), STATUS_OK);
    json_object_set_new(json_object_get(event, "effect"), "numbers", json);
    return run;
}

static void expect(struct run_builder *run, const char *part, const char *absent)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);
    struct report *report = NULL;
    struct error err = {0};

    run_write(run);
    ck_assert_msg(report_new(arena, run->folder, &report, &err) == STATUS_OK, "%s", err.message);
    report_text(report, false, &text);
    ck_assert_msg(strstr(buffer_text(&text), part) != NULL, "no \"%s\" in:\n%s", part,
                  buffer_text(&text));
    ck_assert_msg(strstr(buffer_text(&text), absent) == NULL, "\"%s\" in:\n%s", absent,
                  buffer_text(&text));
    report_free(report);
    run_free(run);
}

START_TEST(a_ramp_is_a_table)
{
    const char *const part =
        "\nconnections in step kill\n"
        "  phase     connections  available MiB  swap MiB  swap-in MiB  group MiB   own MiB"
        "  page tables MiB  contexts MiB  asked/s   p50 ms   p99 ms\n"
        "  before              0           2048       1.0            -       40.0         -"
        "                -             -        -        -        -\n"
        "  step               60           1900     129.5          2.0      160.0     110.0"
        "             30.0          1.25     98.4     0.31     4.20\n"
        "  then the server crashed, errors 57P02: 60\n"
        "  each costs, in MiB: by the host 2.47, of its own 1.83\n"
        "  each gave back, in MiB: by the host 2.10\n";

    expect(measured("postgres.connections", "{}",
                    "{\"crashed\": true, \"errors\": {\"57P02\": 60}, \"mib_per_connection\":"
                    " {\"available\": 2.4666, \"group\": -1.0, \"own\": 1.8333},"
                    " \"mib_given_back\": {\"available\": 2.1}, \"steps\": [{\"phase\": \"before\","
                    " \"connections\": 0, \"available_bytes\": 2147483648, \"swap_used_bytes\":"
                    " 1048576, \"group_bytes\": 41943040, \"own_bytes\": null,"
                    " \"page_table_bytes\": -1, \"p50_us\": 0, \"p99_us\": 0}, {\"phase\":"
                    " \"step\", \"connections\": 60, \"available_bytes\": 1992294400,"
                    " \"swap_used_bytes\": 135790592, \"swapped_in_bytes\": 2097152,"
                    " \"group_bytes\": 167772160, \"own_bytes\": 115343360,"
                    " \"page_table_bytes\": 31457280, \"fresh_context_bytes\": 1310720,"
                    " \"questions_per_second\": 98.4, \"p50_us\": 310, \"p99_us\": 4200}]}"),
           part, "\nstorms\n");
}
END_TEST

START_TEST(a_storm_is_a_row)
{
    const char *const part =
        "\nstorms\n"
        "  step          kind             clients   conn/s    p50 ms    p90 ms    p99 ms    max ms"
        "   open  back s  server CPU ms  client CPU ms  behind  failed\n"
        "  kill          reconnect             60    213.4     280.0     310.5     402.0    1203.0"
        "      -       -           8.70           1.40     850      12  53300: 12\n";

    expect(measured("postgres.connect-storm", "{\"kind\": \"reconnect\", \"clients\": 60}",
                    "{\"connections_per_second\": 213.42, \"p50_us\": 280000, \"p90_us\":"
                    " 310500, \"p99_us\": 402000, \"slowest_us\": 1203000,"
                    " \"server_us_per_connection\": 8700, \"client_us_per_connection\": 1400,"
                    " \"behind\": 850, \"failed\": 12, \"errors\": {\"53300\": 12}}"),
           part, "connections in step");
}
END_TEST

/* Of an open loop the rate counts, and not how many places it has. */
START_TEST(an_open_loop_is_named_by_its_rate)
{
    const char *const part = "  kill          reconnect          400/s     90.0";

    expect(measured("postgres.connect-storm",
                    "{\"kind\": \"reconnect\", \"clients\": 60, \"rate\": 400}",
                    "{\"connections_per_second\": 90}"),
           part, "connections in step");
}
END_TEST

/* Clients who stay come once: that is no rate. */
START_TEST(who_stays_has_no_rate)
{
    const char *const part = "  kill          hold                 120        -      80.0";

    expect(measured("postgres.connect-storm", "{\"kind\": \"hold\", \"clients\": 120}",
                    "{\"connections_per_second\": 90, \"p50_us\": 80000}"),
           part, "connections in step");
}
END_TEST

TEST_MAIN("connection tables", 60, NULL, NULL, a_ramp_is_a_table, a_storm_is_a_row,
          an_open_loop_is_named_by_its_rate, who_stays_has_no_rate)

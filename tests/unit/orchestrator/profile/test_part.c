/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The table at the end of a profile: what each scenario did, what it cost, and how wide that is. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/profile/part.h"
#include "orchestrator/reports/report.h"
#include "tests/support/runs/run_builder.h"
#include "tests/support/suite.h"

enum { WIDTH = 100 };

static struct arena *arena;

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

/* result.json as `ordeal run` leaves it, and what the table makes of it. */
static struct part part_of(struct run_builder *run)
{
    struct part part = {.name = "primary-kill", .folder = arena_strdup(arena, run->folder)};
    OWNED_JSON json_t *result = NULL;
    struct report *report = NULL;
    struct error err = {0};

    run_write(run);
    ck_assert_msg(report_new(arena, run->folder, &report, &err) == STATUS_OK, "%s", err.message);
    OWNED_JSON json_t *written = report_json(report);
    const char *path = arena_printf(arena, "%s/result.json", run->folder);
    ck_assert_int_eq(json_dump_file(written, path, 0), 0);
    part.exit_code = report->exit_code;
    part_read(arena, &part, &result);
    ck_assert_ptr_nonnull(result);
    report_free(report);
    run_free(run);
    return part;
}

static void expect(const struct buffer *text, const char *wanted)
{
    ck_assert_msg(strstr(buffer_text(text), wanted) != NULL, "no \"%s\" in:\n%s", wanted,
                  buffer_text(text));
}

static void expect_width(const struct buffer *text)
{
    for (const char *line = buffer_text(text); *line != '\0'; line += strcspn(line, "\n") + 1)
        ck_assert_msg(strcspn(line, "\n") <= WIDTH, "%.*s", (int) strcspn(line, "\n"), line);
}

START_TEST(a_row_has_effect_outage_recovery_and_loss)
{
    struct run_builder *run = run_standard(&(struct run_plan){.outage_ms = 1800});
    struct part part = part_of(run);
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    ck_assert_msg(part.outage.known && part.outage.ms > 1700 && part.outage.ms < 1900, "%f ms",
                  part.outage.ms);
    ck_assert(part.recovery.known && part.has_lost);
    part_table(&part, 1, &text);
    expect(&text, "outage resolution failover recovery  lost");
    expect(&text, arena_printf(arena, " %.3f s ", part.outage.ms / 1000));
    expect(&text, arena_printf(arena, " %.3f s     0 ", part.recovery.ms / 1000));
    expect(&text, "\n    process.kill on n1: 7 of 7 processes\n");
    expect_width(&text);
}
END_TEST

START_TEST(a_loss_is_in_the_table)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});

    run_absent(run, NULL, 1, 100);
    struct part part = part_of(run);
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    part_table(&part, 1, &text);
    ck_assert_int_eq(part.lost, 1);
    expect(&text, " s     1 ");
    expect(&text, "primary-kill: see ");
}
END_TEST

START_TEST(writes_that_went_on_are_no_outage)
{
    struct run_plan plan = {.no_fault = true, .no_failover = true};
    struct part part = part_of(run_standard(&plan));
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    part_table(&part, 1, &text);
    ck_assert(part.outage.known && part.uninterrupted);
    expect(&text, " none ");
}
END_TEST

START_TEST(nodes_share_a_line_and_long_ones_are_folded)
{
    static const struct part_fault faults[] = {
        {"node.power-loss", "n1", "active", "the node is silent"},
        {"node.power-loss", "n2", "active", "the node is silent"},
        {"memory.pressure", "n3", "partial",
         "3.1 MiB/s from swap where 10.0 MiB/s were asked for, as a mean of the last 10 s before "
         "the end"},
    };
    const struct part part = {
        .name = "lagging-standby-and-primary-kill",
        .verdict = "not-recovered",
        .folder = "runs/x",
        .outage = {true, 12345.6},
        .resolution = {true, 12345.6},
        .failover = {true, 12345.6},
        .recovery = {true, 12345.6},
        .has_lost = true,
        .lost = 12345,
        .seconds = 12345,
        .exit_code = 5,
        .fault_count = 3,
        .faults = faults,
    };
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    part_table(&part, 1, &text);
    expect(&text, "\n    node.power-loss on n1, n2: the node is silent\n");
    expect(&text, "\n    memory.pressure on n3: partial, 3.1 MiB/s from swap");
    expect_width(&text);
}
END_TEST

START_TEST(what_came_back_from_the_archive_is_told)
{
    struct run_builder *run =
        run_standard(&(struct run_plan){.checks = json_pack("{s:{}}", "restore")});
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    run_event_in_time(run, 11900, "restore",
                      json_pack("{s:s, s:{s:s, s:s}}", "node", "c1", "error", "code", "failed",
                                "message", "no backup"));
    struct part part = part_of(run);
    part_table(&part, 1, &text);
    expect(&text, "\n    restore: no backup\n");
}
END_TEST

START_TEST(restores_have_a_table)
{
    OWNED_JSON json_t *figures = json_pack("{s:i, s:{s:i, s:i, s:i}}", "took_ms", 2500, "lost",
                                           "transactions", 70, "bytes", 1 << 19, "ms", 1200);
    const struct part part = {.name = "disaster", .verdict = "pass", .restore = figures};
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    part_table(&part, 1, &text);
    expect(&text, " 2.5         70     0.5     1.2          -       -       -\n");
    expect_width(&text);
}
END_TEST

START_TEST(a_run_without_a_result_is_unknown)
{
    struct part part = {.name = "x", .folder = "/nowhere"};
    json_t *result = NULL;

    part_read(arena, &part, &result);
    ck_assert_ptr_null(result);
    ck_assert_str_eq(part.verdict, "unknown");
    OWNED_JSON json_t *list = part_json(&part, 1);
    ck_assert(json_is_null(json_object_get(json_array_get(list, 0), "outage_ms")));
    ck_assert_int_eq(json_array_size(json_object_get(json_array_get(list, 0), "faults")), 0);
}
END_TEST

TEST_MAIN("part", 30, setup, teardown, a_row_has_effect_outage_recovery_and_loss,
          a_loss_is_in_the_table, writes_that_went_on_are_no_outage,
          nodes_share_a_line_and_long_ones_are_folded, what_came_back_from_the_archive_is_told,
          restores_have_a_table, a_run_without_a_result_is_unknown)

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What repeats of a run say together. */
#include <check.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/profile/spread.h"
#include "tests/support/runs/run_result.h"
#include "tests/support/suite.h"

enum { RUNS = 4 };

static struct arena *kept;
static struct part parts[RUNS];

/* A run in which a connection cost so much; < 0: it is not known. */
static void build(size_t index, double mib, double failover_ms)
{
    struct run_builder *run = run_standard(&(struct run_plan){0});
    json_t *event = run_find(run, "fault.injected");

    json_object_set_new(event, "fault", json_string("postgres.connections"));
    json_object_set_new(event, "step", json_string("ramp"));
    json_object_set_new(json_object_get(event, "effect"), "numbers",
                        json_pack("{s:{s:f}}", "mib_per_connection", "own", mib));
    parts[index] = (struct part){.failover = {failover_ms > 0, failover_ms},
                                 .measures = measures_of(kept, run_result(kept, run))};
    run_free(run);
}

static void setup(void)
{
    kept = arena_new();
    build(0, 1.9, 800);
    build(1, 1.5, 0);
    build(2, -1, 900);
    build(3, 1.6, 700);
}

static void teardown(void)
{
    arena_free(kept);
}

START_TEST(each_figure_has_a_line)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *spread = spread_json(arena, parts, RUNS);
    OWNED_BUFFER struct buffer text = BUFFER(1 << 16);

    spread_text(arena, parts, RUNS, &text);
    ck_assert_str_eq(buffer_text(&text),
                     "failover time of 3 runs: min 700.0 ms, median 800.0 ms, p95 900.0 ms, max "
                     "900.0 ms\n"
                     "resolution: none was measured\n"
                     "ramp.memory-own of 3 runs: min 1.50 MiB, median 1.60 MiB, max 1.90 MiB\n");
    const json_t *own = json_object_get(json_object_get(spread, "measures"), "ramp.memory-own");
    ck_assert_str_eq(json_text(own, "unit", ""), "MiB");
    ck_assert_int_eq(json_number(own, "runs", 0), 3);
    ck_assert(json_real_value(json_object_get(own, "median")) == 1.6);
}
END_TEST

/* As one that was refused, or whose orchestrator was killed. */
START_TEST(a_run_without_a_record_is_left_out)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct part lost[] = {parts[0], {.folder = "/nowhere"}};
    OWNED_JSON json_t *spread = spread_json(arena, lost, 2);
    const json_t *own = json_object_get(json_object_get(spread, "measures"), "ramp.memory-own");

    ck_assert_int_eq(json_number(own, "runs", 0), 1);
}
END_TEST

START_TEST(runs_inside_their_window_are_counted)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(1 << 16);

    for (size_t i = 0; i < 3; i++) { /* the fourth has no prediction */
        parts[i].predicted = true;
        parts[i].inside = i != 1;
    }
    spread_text(arena, parts, RUNS, &text);
    ck_assert_ptr_nonnull(strstr(buffer_text(&text), "inside the predicted window: 2 of 3 runs\n"));
}
END_TEST

TEST_MAIN("spread", 60, setup, teardown, each_figure_has_a_line,
          runs_inside_their_window_are_counted, a_run_without_a_record_is_left_out)

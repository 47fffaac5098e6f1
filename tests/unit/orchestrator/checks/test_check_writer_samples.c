/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which samples of a node's processes close a gap in its direct probes. */
#include <stdcountof.h>

#include "lib/base/clock.h"
#include "tests/unit/orchestrator/checks/stalled_runs.h"

/* n3 is a standby, except that its samples show something else for a while. */
static struct run_builder *n3_shows(int64_t from_ms, int64_t until_ms, const char *members)
{
    struct run_builder *run = stalled();

    PROCESSES(run, "n3", {from_ms, STANDBY}, {until_ms, members}, {12000, STANDBY});
    return run;
}

START_TEST(processes_that_cannot_write)
{
    passes(n3_shows(8700, 9000, STANDBY));
    passes(n3_shows(8700, 12000, NO_SERVER));
    passes(n3_shows(8700, 9000, NO_SERVER));
    passes(n3_shows(8700, 9000, "\"pg\":{\"postmaster\":[1],\"logger\":[1]}"));
    passes(n3_shows(8700, 9000, "\"pg\":{\"bgwriter\":[1]},\"searched_us\":0"));
}
END_TEST

START_TEST(processes_that_may_write)
{
    static const char *const members[] = {
        PRIMARY,
        "\"pg\":{" UP "}",
        "\"pg\":{\"postmaster\":[1],\"walwriter\":[1]}",
        "\"pg\":{" UP ",\"walwriter\":[1],\"startup\":[1]}",
        NO_SERVER ",\"incomplete\":1",
        NOT_SEARCHED, /* as agents of earlier releases have it */
        NOT_SEARCHED ",\"searched_us\":300001",
        "\"took_us\":1",
    };

    for (size_t i = 0; i < countof(members); i++)
        undecided(n3_shows(8800, 8900, members[i]), "accepted writes for 201 ms");
}
END_TEST

START_TEST(orphans_are_what_their_server_was)
{
    static const char orphans[] = "\"pg\":{\"backend\":[3]},\"searched_us\":0";
    struct run_builder *run = stalled();

    passes(n3_shows(8700, 12000, orphans));
    PROCESSES(run, "n3", {8000, PRIMARY}, {12000, orphans});
    n3_could_write(run);
    run = stalled();
    PROCESSES(run, "n3", {7000, STANDBY}, {8000, NULL}, {12000, orphans});
    n3_could_write(run);
    run = stalled();
    PROCESSES(run, "n3", {8000, PRIMARY}, {12000, NO_SERVER});
    passes(run);
}
END_TEST

/* A standby's startup process and background writer can exit before its backends do. */
START_TEST(a_standby_stays_in_recovery_while_it_stops)
{
    static const char *const stopping[] = {
        "\"pg\":{\"postmaster\":[1],\"checkpointer\":[1],\"backend\":[2]}",
        "\"pg\":{\"postmaster\":[1],\"other\":[1]}",
    };
    static const char *const not_a_standby[] = {PRIMARY, NO_SERVER, NULL};

    for (size_t i = 0; i < countof(stopping); i++) {
        passes(n3_shows(8700, 9000, stopping[i]));
        for (size_t j = 0; j < countof(not_a_standby); j++) {
            struct run_builder *run = stalled();

            PROCESSES(run, "n3", {7000, STANDBY}, {8000, not_a_standby[j]}, {12000, stopping[i]});
            n3_could_write(run);
        }
    }
}
END_TEST

START_TEST(missing_samples_prove_nothing)
{
    struct run_builder *run = stalled();

    n3_could_write(n3_shows(8600, 9000, NULL));
    n3_could_write(n3_shows(9000, 12000, NULL));
    PROCESSES(run, "n3", {12000, NO_SERVER});
    n3_could_write(run);
}
END_TEST

static struct run_builder *n3_shows_after_a_gap(const char *members)
{
    struct run_builder *run = stalled();

    PROCESSES(run, "n3", {8400, STANDBY}, {9300, NULL}, {9400, members}, {12000, NO_SERVER});
    return run;
}

START_TEST(a_later_sample_covers_a_gap)
{
    passes(n3_shows_after_a_gap(STANDBY ",\"unwritable_us\":1000000"));
    passes(n3_shows_after_a_gap(NOT_SEARCHED ",\"searched_us\":0,\"unwritable_us\":1000000"));
    n3_could_write(n3_shows_after_a_gap(STANDBY ",\"unwritable_us\":500000"));
    n3_could_write(n3_shows_after_a_gap(NO_SERVER ",\"unwritable_us\":1000000"));
    n3_could_write(n3_shows_after_a_gap(STANDBY ",\"unwritable_us\":1000000,\"incomplete\":1"));
}
END_TEST

static struct run_builder *n3_starts(const char *first, const char *then)
{
    struct run_builder *run = stalled();

    PROCESSES(run, "n3", {6000, STANDBY}, {8700, NO_SERVER}, {9000, first}, {12000, then});
    return run;
}

/* PostgreSQL 18 forks its I/O workers before its startup process. */
START_TEST(a_server_that_starts_in_recovery)
{
    static const char workers[] = "\"pg\":{\"postmaster\":[1],\"other\":[3]}";

    passes(n3_starts(workers, STANDBY));
    passes(n3_starts("\"pg\":{" UP ",\"other\":[4]}", STANDBY));
    n3_could_write(n3_starts("\"pg\":{\"postmaster\":[1],\"backend\":[1]}", STANDBY));
    n3_could_write(n3_starts("\"pg\":{" UP ",\"walwriter\":[1]}", STANDBY));
    n3_could_write(n3_starts(workers, PRIMARY));
    n3_could_write(n3_starts(workers, NO_SERVER));
}
END_TEST

START_TEST(a_new_server_is_found_late)
{
    struct run_builder *run = stalled();

    PROCESSES(run, "n3", {6000, STANDBY}, {9500, NO_SERVER}, {12000, PRIMARY});
    n3_could_write(run);
    run = stalled();
    PROCESSES(run, "n3", {6000, STANDBY}, {9700, NO_SERVER}, {12000, PRIMARY});
    passes(run);
}
END_TEST

START_TEST(the_time_of_a_sample_is_uncertain)
{
    struct run_builder *run = n3_shows(9400, 12000, PRIMARY);

    passes(run);
    run = n3_shows(9400, 12000, PRIMARY);
    json_object_set_new(run_find_where(run, "clock", "node", "n3"), "error_ns",
                        json_integer(150 * NS_PER_MS));
    n3_could_write(run);
    run = stalled();
    PROCESSES(run, "n3", {8400, PRIMARY}, {12000, STANDBY ",\"took_us\":90000"});
    n3_could_write(run);
}
END_TEST

TEST_MAIN("samples in gaps of single-writer", 60, NULL, NULL, processes_that_cannot_write,
          processes_that_may_write, orphans_are_what_their_server_was,
          a_standby_stays_in_recovery_while_it_stops, missing_samples_prove_nothing,
          a_later_sample_covers_a_gap, a_server_that_starts_in_recovery, a_new_server_is_found_late,
          the_time_of_a_sample_is_uncertain)

/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* What a sample proves about the time since the previous one, beside a real server. */
#include <fcntl.h>
#include <poll.h>
#include <sys/stat.h>

#include "agents/sampler/processes.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { GAP_MS = 400, LINE_BYTES = 65536, MAY_BE_WRITABLE = -1 };

static struct throwaway server;
static struct arena *arena;
static struct kernel kernel;
static struct processes processes;

static void setup(void)
{
    arena = arena_new();
    throwaway_start(&server);
    kernel_open(&kernel, arena);
    processes_open(&processes, arena, server.data);
}

static void teardown(void)
{
    throwaway_stop(&server);
    arena_free(arena);
}

static void pg_ctl(const char *command)
{
    const char *argv[] = {test_postgres_program("pg_ctl"), command, "-sD", server.data, nullptr};
    struct process_spec spec = {.argv = argv, .user = "postgres", .timeout_ms = 60000};
    struct error err = {0};

    ck_assert_msg(process_run(&spec, nullptr, &err) == STATUS_OK, "%s", err.message);
}

static int64_t unwritable_us(void)
{
    struct line line = {.data = arena_alloc(arena, LINE_BYTES), .size = LINE_BYTES};
    OWNED_JSON json_t *sample = nullptr;

    processes_search(&processes);
    line_open(&line, '{');
    processes_sample(&processes, &kernel, &line);
    line_close(&line, '}');
    ck_assert_int_eq(json_parse_text(line.data, line.length, &sample, nullptr), STATUS_OK);
    return json_number(sample, "unwritable_us", MAY_BE_WRITABLE);
}

static void begins_now_and_covers_a_gap(void)
{
    ck_assert_int_eq(unwritable_us(), 0);
    poll(nullptr, 0, GAP_MS);
    ck_assert_int_ge(unwritable_us(), GAP_MS * INT64_C(1000));
}

START_TEST(a_server_that_came_and_went_between_two_samples)
{
    ck_assert_int_eq(unwritable_us(), MAY_BE_WRITABLE);
    pg_ctl("stop");
    begins_now_and_covers_a_gap();
    throwaway_restart(&server);
    pg_ctl("stop");
    begins_now_and_covers_a_gap();
}
END_TEST

START_TEST(other_work_in_the_data_directory_is_no_start)
{
    pg_ctl("stop");
    begins_now_and_covers_a_gap();
    ck_assert_int_eq(mkdir(arena_printf(arena, "%s/log", server.data), 0700), 0);
    ck_assert_int_ge(unwritable_us(), GAP_MS * INT64_C(1000));
}
END_TEST

START_TEST(an_erased_data_directory)
{
    pg_ctl("stop");
    begins_now_and_covers_a_gap();
    ck_assert(file_remove_tree(server.data));
    begins_now_and_covers_a_gap();
}
END_TEST

static void restart_as_standby(void)
{
    pg_ctl("stop");
    OWNED_FD int file = creat(arena_printf(arena, "%s/standby.signal", server.data), 0666);
    ck_assert_int_ge(file, 0);
    ck_assert_int_eq(fchmod(file, 0666), 0);
    throwaway_restart(&server);
}

START_TEST(a_standby_that_was_a_primary_between_two_samples)
{
    restart_as_standby();
    begins_now_and_covers_a_gap();
    pg_ctl("promote");
    restart_as_standby();
    begins_now_and_covers_a_gap();
    pg_ctl("promote");
    poll(nullptr, 0, GAP_MS); /* the startup process exits after the promotion */
    ck_assert_int_eq(unwritable_us(), MAY_BE_WRITABLE);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_server_that_came_and_went_between_two_samples,
                                  other_work_in_the_data_directory_is_no_start,
                                  an_erased_data_directory,
                                  a_standby_that_was_a_primary_between_two_samples};

    return run_suite_unless(throwaway_isolate(), "unwritable servers", 120, setup, teardown, tests,
                            countof(tests));
}

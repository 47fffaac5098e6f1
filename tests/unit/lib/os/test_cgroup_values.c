/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* What a group uses and what happened to it, against processes whose use is known. */
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/process.h"
#include "tests/support/suite.h"

enum { MIB = 1024 * 1024, HELD_MIB = 40, LIMIT_MIB = 60, LIMIT_MS = 5000 };

static char group[64];

static void setup(void)
{
    snprintf(group, sizeof group, "ordeal-test-%d", (int) getpid());
    ck_assert_int_eq(cgroup_create(group, NULL), STATUS_OK);
}

static void teardown(void)
{
    ck_assert_int_eq(cgroup_kill(group, deadline_in_ms(LIMIT_MS), NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_remove(group, deadline_in_ms(LIMIT_MS), NULL), STATUS_OK);
}

struct order {
    int mib, ready; /* ready: a pipe that is closed once the memory is there */
};

static int hold_memory(void *argument)
{
    const struct order *order = argument;
    size_t size = (size_t) order->mib * MIB;
    char *held = mmap(NULL, size, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);

    if (held == MAP_FAILED || cgroup_join(group, getpid(), NULL) != STATUS_OK)
        return 1;
    memset(held, 1, size);
    ssize_t ignored = write(order->ready, "+", 1);
    (void) ignored;
    for (;;)
        pause();
}

/* Returns when it holds that much, or is dead. */
static struct process holder(int mib)
{
    struct process child = {.pidfd = -1};
    int ends[2];
    char word = 0;

    ck_assert_int_eq(pipe(ends), 0);
    struct order order = {.mib = mib, .ready = ends[1]};
    ck_assert_int_eq(process_fork(hold_memory, &order, &child, NULL), STATUS_OK);
    close(ends[1]);
    ck_assert_int_ge(read(ends[0], &word, 1), 0);
    close(ends[0]);
    return child;
}

START_TEST(memory_is_counted)
{
    struct process child = holder(HELD_MIB);
    struct cgroup_memory memory;
    struct error err;

    ck_assert_msg(cgroup_memory(group, &memory, &err) == STATUS_OK, "%s", err.message);
    ck_assert_int_ge(memory.usage_bytes, (int64_t) HELD_MIB * MIB);
    ck_assert_int_lt(memory.usage_bytes, (int64_t) 2 * HELD_MIB * MIB);
    ck_assert_int_eq(memory.limit_bytes, INT64_MAX);
    ck_assert_int_eq(memory.oom_kills, 0);
    ck_assert_int_eq(memory.at_limit, 0);
    process_kill(&child);
    ck_assert_int_eq(cgroup_memory("ordeal-test-none", &memory, &err), STATUS_NOT_FOUND);
}
END_TEST

START_TEST(a_kill_for_memory_is_counted)
{
    struct cgroup_limits limits = {.memory_bytes = (int64_t) LIMIT_MIB * MIB,
                                   .memory_swap_bytes = (int64_t) LIMIT_MIB * MIB};
    struct cgroup_memory memory;
    int wait_status = 0;

    ck_assert_int_eq(cgroup_limit(group, &limits, NULL), STATUS_OK);
    struct process child = holder(2 * LIMIT_MIB);
    ck_assert_int_eq(process_reap(&child, deadline_in_ms(LIMIT_MS), &wait_status, NULL), STATUS_OK);
    ck_assert(WIFSIGNALED(wait_status));
    ck_assert_int_eq(cgroup_memory(group, &memory, NULL), STATUS_OK);
    ck_assert_int_eq(memory.limit_bytes, limits.memory_bytes);
    ck_assert_int_eq(memory.oom_kills, 1);
}
END_TEST

/* With swap it lives on, without it dies. */
START_TEST(who_wants_more_than_the_limit_is_counted)
{
    struct cgroup_limits limits = {.memory_bytes = (int64_t) LIMIT_MIB * MIB};
    struct cgroup_memory memory;

    ck_assert_int_eq(cgroup_limit(group, &limits, NULL), STATUS_OK);
    struct process child = holder(2 * LIMIT_MIB);
    ck_assert_int_eq(cgroup_memory(group, &memory, NULL), STATUS_OK);
    ck_assert_int_gt(memory.at_limit, 0);
    ck_assert(memory.swap_bytes > 0 || memory.oom_kills == 1);
    process_kill(&child);
}
END_TEST

static int spin(void *)
{
    for (volatile uint64_t turns = 0;; turns = turns + 1)
        ;
    return 0;
}

START_TEST(a_quota_that_is_used_up_is_counted)
{
    struct process child = {.pidfd = -1};
    struct cgroup_cpu cpu = {0};
    int64_t deadline_ns = deadline_in_ms(LIMIT_MS);

    if (!cgroup_has("cpu"))
        return;
    ck_assert_int_eq(cgroup_limit(group, &(struct cgroup_limits){.cpu_percent = 10}, NULL),
                     STATUS_OK);
    ck_assert_int_eq(process_fork(spin, NULL, &child, NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_join(group, child.pid, NULL), STATUS_OK);
    while (cpu.throttled < 3 && !deadline_passed(deadline_ns))
        ck_assert_int_eq(cgroup_cpu(group, &cpu, NULL), STATUS_OK);
    ck_assert_int_ge(cpu.throttled, 3);
    /* The kernel prints the periods first and without a lock, so they need a later reading. */
    int64_t throttled = cpu.throttled;
    ck_assert_int_eq(cgroup_cpu(group, &cpu, NULL), STATUS_OK);
    ck_assert_int_ge(cpu.periods, throttled);
    ck_assert_int_gt(cpu.throttled_us, 0);
    process_kill(&child);
}
END_TEST

START_TEST(a_setting_goes_back_as_it_was)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *file = cgroup_version() == CGROUP_V1 ? "memory.limit_in_bytes" : "memory.high";
    const char *before = NULL, *now = NULL;
    struct error err;

    ck_assert_int_eq(cgroup_get(arena, "memory", group, file, &before, NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_set("memory", group, file, "8388608", NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_get(arena, "memory", group, file, &now, NULL), STATUS_OK);
    ck_assert_str_ne(before, now);
    ck_assert_int_eq(cgroup_set("memory", group, file, before, NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_get(arena, "memory", group, file, &now, NULL), STATUS_OK);
    ck_assert_str_eq(before, now);
    ck_assert_int_eq(cgroup_get(arena, "memory", group, "no.such", &now, &err), STATUS_NOT_FOUND);
}
END_TEST

START_TEST(pressure_is_told_or_refused_with_the_reason)
{
    struct cgroup_pressure pressure = {.some_us = -1, .full_us = -1};
    struct error err = {0};
    enum status status = cgroup_pressure(group, "memory", &pressure, &err);

    if (access("/proc/pressure/memory", R_OK) == 0 &&
        (cgroup_version() == CGROUP_V2 || cgroup_has("unified"))) {
        ck_assert_msg(status == STATUS_OK, "%s", err.message);
        ck_assert_int_ge(pressure.some_us, pressure.full_us);
        ck_assert_int_ge(pressure.full_us, 0);
    } else {
        ck_assert_int_eq(status, STATUS_UNSUPPORTED);
        ck_assert_int_ne(err.hint[0], '\0');
    }
}
END_TEST

TEST_MAIN("cgroup values", 30, setup, teardown, memory_is_counted, a_kill_for_memory_is_counted,
          who_wants_more_than_the_limit_is_counted, a_quota_that_is_used_up_is_counted,
          a_setting_goes_back_as_it_was, pressure_is_told_or_refused_with_the_reason)

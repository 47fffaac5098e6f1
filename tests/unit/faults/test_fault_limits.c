/* SPDX-License-Identifier: MIT */
/* tier: full */
/* memory.limit, cpu.limit and cpu.burn: what they say when nobody feels them, and what they put
 * back. */
#include <check.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/process.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { CACHE_MIB = 40, MIB = 1024 * 1024, PAGE = 4096 };

static struct throwaway server;
static struct fault_context context;
static const char *group;

static void setup(void)
{
    throwaway_start(&server);
    group = throwaway_own_group(&server, CACHE_MIB);
    context = (struct fault_context){.node = "n1",
                                     .uid = "test-limits",
                                     .deadline_ns = deadline_in_ms(30000),
                                     .data_directory = server.data};
}

static void teardown(void)
{
    drive_done();
    throwaway_stop(&server);
}

static void expect_refused(const char *name, const char *params, const char *word)
{
    const struct fault *fault = fault_find(name);
    OWNED_JSON json_t *values = drive_params(fault, params);
    json_t *record = NULL;
    struct error err = {0};

    ck_assert_int_eq(fault_call_prepare(fault, &context, values, &record, &err), STATUS_REFUSED);
    ck_assert_msg(strstr(err.message, word) != NULL, "%s", err.message);
}

START_TEST(a_limit_that_is_not_reached_is_partial)
{
    const struct fault *fault = fault_find("memory.limit");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'memory': 4294967296}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    expect_refused("memory.limit", "{'memory': 4294967296}", "not below the current limit");
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(limits_go_back_to_what_they_were)
{
    const struct fault *fault = fault_find("memory.limit");
    struct cgroup_limits limits = {.memory_bytes = (int64_t) 300 * MIB,
                                   .memory_swap_bytes = (int64_t) 400 * MIB};
    struct cgroup_memory before = {0}, now = {0};

    ck_assert_int_eq(cgroup_limit(group, &limits, NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_memory(group, &before, NULL), STATUS_OK);
    OWNED_JSON json_t *record =
        drive_prepare(fault, &context, "{'memory': 31457280, 'swap': 10485760}");
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(cgroup_memory(group, &now, NULL), STATUS_OK);
    ck_assert_int_eq(now.limit_bytes, 30 * MIB);
    ck_assert_int_le(now.usage_bytes, 30 * MIB);
    /* Without its prior value the memory limit stays, and the swap limit is still restored. */
    OWNED_JSON json_t *damaged = drive_damage(
        json_deep_copy(record),
        cgroup_version() == CGROUP_V1 ? "limits/settings/0/prior" : "limits/settings/1/prior",
        true);
    ck_assert_int_eq(fault_call_undo(fault, &context, damaged, NULL), STATUS_INVALID);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    ck_assert_int_eq(cgroup_memory(group, &now, NULL), STATUS_OK);
    ck_assert_int_eq(now.limit_bytes, 30 * MIB);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(cgroup_memory(group, &now, NULL), STATUS_OK);
    ck_assert_int_eq(now.limit_bytes, before.limit_bytes);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(a_server_above_high_was_slowed_down)
{
    const struct fault *fault = fault_find("memory.limit");
    static const char given[] = "{'memory': 4294967296, 'high': 31457280}";

    if (cgroup_version() != CGROUP_V2) {
        drive_expect_unsupported(fault, &context, given, "high");
        return;
    }
    OWNED_JSON json_t *record = drive_prepare(fault, &context, given);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* systemd passes cpu and io only to units that need them. */
START_TEST(a_controller_that_the_group_lacks_is_named)
{
    static const struct {
        const char *word, *fault, *params;
    } cases[] = {{"-cpu", "cpu.limit", "{'cpu': 50}"},
                 {"-cpu", "cpu.burn", "{'scope': 'server'}"},
                 {"-io", "memory.limit", "{'memory': 31457280, 'swap-reads': 77}"},
                 {"-memory", "memory.limit", "{'memory': 31457280}"}};
    OWNED_ARENA struct arena *arena = arena_new();
    const char *above = arena_strndup(arena, group, (size_t) (strrchr(group, '/') - group));

    for (size_t i = 0; i < countof(cases); i++) {
        if (cgroup_version() != CGROUP_V2)
            return; /* there a controller is everywhere or nowhere */
        ck_assert_int_eq(cgroup_set("memory", above, "cgroup.subtree_control", cases[i].word, NULL),
                         STATUS_OK);
        drive_expect_unsupported(fault_find(cases[i].fault), &context, cases[i].params,
                                 "does not have the controller");
    }
}
END_TEST

/* The server's own swap is of no concern: this one is hidden, and on the way to it only "/" is
 * mounted. */
static void show_swap(void)
{
    static const char own[] = "/tmp/swaps", text[] = "Filename Type Size Used Priority\n"
                                                     "/hidden/swap\\040file file 1024 0 -2\n";
    OWNED_FD int fd = open(own, O_WRONLY | O_CREAT | O_CLOEXEC, 0444);

    ck_assert_int_eq(write(fd, text, sizeof text - 1), sizeof text - 1);
    ck_assert_int_eq(mount(own, "/proc/swaps", NULL, MS_BIND, NULL), 0);
}

static const char *limited_reads(struct arena *arena)
{
    const char *text = "";

    ck_assert_int_eq(
        cgroup_get(arena, "blkio", group,
                   cgroup_version() == CGROUP_V1 ? "blkio.throttle.read_iops_device" : "io.max",
                   &text, NULL),
        STATUS_OK);
    return text;
}

/* What a record has the disk's rate of reads set to. */
static const char *reads_set(const json_t *record)
{
    const json_t *settings = json_object_get(json_object_get(record, "reads"), "settings");

    return json_string_value(json_object_get(json_array_get(settings, 0), "value"));
}

/* One of the server's group that waits for the disk of "/" and for nothing else. */
static int read_on(void *argument)
{
    void *page = NULL;
    OWNED_FD int fd = open(test_postgres_program("postgres"), O_RDONLY | O_DIRECT | O_CLOEXEC);

    if (cgroup_join(argument, getpid(), NULL) != STATUS_OK ||
        posix_memalign(&page, PAGE, PAGE) != 0)
        return 1;
    while (pread(fd, page, PAGE, 0) == PAGE)
        continue;
    return 1;
}

/* Limits alone are no effect: an idle server reads nothing, and does not stand still. */
static void expect_felt(const char *given, enum effect effect)
{
    const struct fault *fault = fault_find("memory.limit");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, given);

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, effect);
    ck_assert_msg(strstr(drive_text(), "its swap disk did") != NULL, "%s", drive_text());
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}

START_TEST(swap_of_a_slow_disk)
{
    static const char given[] = "{'memory': 31457280, 'swap-reads': 77}";
    const struct fault *fault = fault_find("memory.limit");
    OWNED_ARENA struct arena *arena = arena_new();
    struct process reader;
    struct error err = {0};

    show_swap();
    OWNED_JSON json_t *params = drive_params(fault, given);
    if (fault_call_supported(fault, &context, params, &err) ==
        STATUS_UNSUPPORTED) { /* "/" of a container */
        ck_assert_msg(strstr(err.message, "swap is not on a disk") != NULL, "%s", err.message);
        return;
    }
    const char *before = limited_reads(arena);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, given);
    drive_inject(fault, &context, record);
    ck_assert_ptr_nonnull(strstr(limited_reads(arena), "77"));
    OWNED_JSON json_t *looser =
        drive_prepare(fault, &context, "{'memory': 20971520, 'swap-reads': 100}");
    ck_assert_str_eq(strchr(reads_set(looser), ' '),
                     cgroup_version() == CGROUP_V1 ? " 77" : " riops=77");
    drive_undo(fault, &context, record);
    ck_assert_str_eq(limited_reads(arena), before);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    expect_felt(given, EFFECT_PARTIAL);
    ck_assert_int_eq(process_fork(read_on, (void *) (uintptr_t) group, &reader, NULL), STATUS_OK);
    expect_felt("{'memory': 20971520, 'swap-reads': 77}", EFFECT_ACTIVE); /* less than is left */
    process_kill(&reader);
}
END_TEST

/* Only a group that asks for more than it may have feels it. */
START_TEST(a_disk_with_a_rate)
{
    static const struct fault_volume root = {"data", "/"};
    static const char given[] = "{'read-iops': 77, 'write-rate': 1048576}";
    const struct fault *fault = fault_find("disk.limit");
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *params = drive_params(fault, given);
    struct process reader;
    struct error err = {0};

    context.volumes = &root;
    context.volume_count = 1;
    if (fault_call_supported(fault, &context, params, &err) ==
        STATUS_UNSUPPORTED) { /* "/" of a container */
        ck_assert_msg(strstr(err.message, "is not on a disk") != NULL, "%s", err.message);
        return;
    }
    const char *before = limited_reads(arena);
    OWNED_JSON json_t *idle = drive_prepare(fault, &context, given);
    drive_inject(fault, &context, idle);
    ck_assert_ptr_nonnull(strstr(limited_reads(arena), "77"));
    drive_expect(fault, &context, idle, EFFECT_PARTIAL);
    drive_undo(fault, &context, idle);
    ck_assert_str_eq(limited_reads(arena), before);
    OWNED_JSON json_t *busy = drive_prepare(fault, &context, given);
    drive_inject(fault, &context, busy);
    /* not before: the count begins with the record, when nothing holds a reader back yet */
    ck_assert_int_eq(process_fork(read_on, (void *) (uintptr_t) group, &reader, NULL), STATUS_OK);
    drive_expect(fault, &context, busy, EFFECT_ACTIVE);
    ck_assert_int_le(drive_number("reads_per_second"), 100);
    drive_undo(fault, &context, busy);
    drive_expect(fault, &context, busy, EFFECT_ABSENT);
    process_kill(&reader);
}
END_TEST

/* As after a boot: the limit is gone, and the disk has another number. */
START_TEST(the_undo_of_a_disk_limit_does_not_need_the_old_number)
{
    bool first = cgroup_version() == CGROUP_V1;
    OWNED_JSON json_t *record =
        json_pack("{s:i, s:s, s:s, s:[{s:s, s:s, s:s, s:i, s:s, s:i, s:i}]}", "since_ns", 1,
                  "controller", "blkio", "group", group, "settings", "file",
                  first ? "blkio.throttle.read_iops_device" : "io.max", "prior",
                  first ? "259:999 0" : "259:999 riops=max", "value",
                  first ? "259:999 77" : "259:999 riops=77", "limit", 0, "disk", "259:999",
                  "per_second", 77, "before", 0);

    drive_undo(fault_find("disk.limit"), &context, record);
    drive_expect(fault_find("disk.limit"), &context, record, EFFECT_ABSENT);
}
END_TEST

START_TEST(a_limit_of_a_disk_is_one_at_least)
{
    drive_expect_invalid(fault_find("disk.limit"), "{}", "read-iops");
}
END_TEST

START_TEST(a_group_that_is_gone_took_its_limits_with_it)
{
    const struct fault *fault = fault_find("cpu.limit");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'cpu': 50}");

    drive_inject(fault, &context, record);
    throwaway_stop(&server);
    ck_assert_int_eq(cgroup_remove(group, deadline_in_ms(5000), NULL), STATUS_OK);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(drive_number("over"), 1);
    drive_undo(fault, &context, record);
}
END_TEST

START_TEST(a_quota_that_nobody_needs_is_partial)
{
    const struct fault *fault = fault_find("cpu.limit");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'cpu': 400}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    expect_refused("cpu.limit", "{'cpu': 400}", "already limited to 400%");
    drive_undo(fault, &context, record);
}
END_TEST

/* As `systemctl daemon-reload` does. With "over", the effect from before it would count. */
START_TEST(a_quota_that_somebody_overwrote_is_absent)
{
    const struct fault *fault = fault_find("cpu.limit");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'cpu': 400}");
    struct observation seen = {0};

    drive_inject(fault, &context, record);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(fault_call_observe(fault, &context, record, &seen, NULL), STATUS_OK);
    ck_assert_int_eq(seen.effect, EFFECT_ABSENT);
    ck_assert(json_is_false(json_object_get(seen.numbers, "over")));
    json_decref(seen.numbers);
    drive_undo(fault, &context, record);
}
END_TEST

static size_t busy_in(const char *controller, const char *path)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0;

    ck_assert_int_eq(cgroup_members_in(arena, controller, path, &pids, &count, NULL), STATUS_OK);
    return count;
}

/* Version 1: in the server's own group of the cpu controller, where its quota counts them. */
START_TEST(workers_burn_among_the_servers_processes)
{
    const struct fault *fault = fault_find("cpu.burn");
    size_t before = busy_in("cpu", group);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'workers': 3, 'scope': 'server'}");

    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("alive"), 3);
    if (cgroup_version() == CGROUP_V1)
        ck_assert_uint_ge(busy_in("cpu", group), before + 3);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* As a service manager ends a service: whoever is in its groups goes with it. */
START_TEST(workers_that_ended_with_the_server_burnt_until_then)
{
    const struct fault *fault = fault_find("cpu.burn");
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'workers': 1, 'scope': 'server'}");

    drive_inject(fault, &context, record);
    throwaway_stop(&server);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(drive_number("over"), 1);
}
END_TEST

static int advances;

static enum status count_advance(const void *, struct error *)
{
    advances++;
    return STATUS_OK;
}

START_TEST(a_large_page_cache_is_dropped_in_steps)
{
    const struct fault *fault = fault_find("memory.limit");
    struct cgroup_memory now = {0};

    group = throwaway_own_group(&server, 1024);
    context.advanced = count_advance;
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{'memory': 104857600}");
    drive_inject(fault, &context, record);
    ck_assert_int_gt(advances, 0);
    ck_assert_int_eq(cgroup_memory(group, &now, NULL), STATUS_OK);
    ck_assert_int_eq(now.limit_bytes, 100 * MIB);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {a_limit_that_is_not_reached_is_partial,
                                  limits_go_back_to_what_they_were,
                                  a_server_above_high_was_slowed_down,
                                  a_controller_that_the_group_lacks_is_named,
                                  a_large_page_cache_is_dropped_in_steps,
                                  swap_of_a_slow_disk,
                                  a_disk_with_a_rate,
                                  the_undo_of_a_disk_limit_does_not_need_the_old_number,
                                  a_limit_of_a_disk_is_one_at_least,
                                  a_group_that_is_gone_took_its_limits_with_it,
                                  a_quota_that_somebody_overwrote_is_absent,
                                  a_quota_that_nobody_needs_is_partial,
                                  workers_burn_among_the_servers_processes,
                                  workers_that_ended_with_the_server_burnt_until_then};

    return run_suite_unless(why, "limits", 60, setup, teardown, tests, countof(tests));
}

/* SPDX-License-Identifier: MIT */
/* tier: fast */
#include <unistd.h>

#include "lib/os/container.h"
#include "lib/os/container_data.h"
#include "lib/os/sandbox.h"
#include "tests/support/commands.h"
#include "tests/support/container.h"
#include "tests/support/suite.h"

#define AS_MANAGER "sleep 600; : /patroni"

static struct arena *arena;
static struct test_container box;

static void setup(void)
{
    arena = arena_new();
    test_container_create(&box);
    test_container_start(&box, AS_MANAGER);
}

static void teardown(void)
{
    test_container_remove(&box);
    arena_free(arena);
}

static const char *run_in(pid_t container, const char *script)
{
    OWNED_RESULT struct process_result result = {0};
    const struct process_spec spec = {.argv = (const char *[]){"sh", "-c", script, NULL},
                                      .container = container,
                                      .timeout_ms = 10000};
    struct error err;

    return arena_strdup(arena, process_run(&spec, &result, &err) == STATUS_OK
                                   ? buffer_text(&result.output)
                                   : err.message);
}

static const char *server_path(const char *path)
{
    return container_server_path(arena, box.data, "/volume/data", path);
}

START_TEST(a_container_is_found_anew_by_its_data_directory)
{
    ck_assert_int_eq(container_of(box.data), box.init);
    ck_assert_int_eq(container_of("/usr"), 0);
    test_container_stop(&box);
    ck_assert_int_eq(container_of(box.data), 0);
    test_container_start(&box, AS_MANAGER);
    ck_assert_int_eq(rmdir(box.data), 0);
    ck_assert_int_eq(container_of(box.data), box.init);
}
END_TEST

static bool hang(const void *)
{
    return usleep(30000000) == 0;
}

/* As on a network file system whose server is down. */
START_TEST(a_sandbox_whose_set_up_hangs_is_given_up)
{
    OWNED_RESULT struct process_result result = {0};
    const struct process_spec spec = {.argv = (const char *[]){"true", NULL},
                                      .container = box.init,
                                      .sandbox = &(struct sandbox){.prepare = hang},
                                      .timeout_ms = 500};
    struct error err;

    ck_assert_int_eq(process_run(&spec, &result, &err), STATUS_SYSTEM);
    ck_assert_str_eq(err.message, "could not start true: a mounted file system does not answer");
}
END_TEST

START_TEST(another_container_with_the_volume_is_not_the_member)
{
    test_container_stop(&box);
    test_container_start(&box, "cd /volume/data; sleep 600; : /patroni-exporter");
    ck_assert_int_eq(container_of(box.data), 0);
}
END_TEST

START_TEST(a_server_on_the_host_is_in_no_container)
{
    const char *program = arena_printf(arena, "%s/postgres", box.data);
    const char *argv[] = {"setpriv",    "--reuid=61101", "--pdeathsig=keep",
                          "./postgres", "600",           NULL};
    struct process server;

    must_shell("cp /bin/sleep %s", program);
    ck_assert_int_eq(
        process_start(&(struct process_spec){.argv = argv, .directory = box.data}, &server, NULL),
        STATUS_OK);
    must_shell("until [ /proc/%d/exe -ef %s ]; do sleep 0.01; done", server.pid, program);
    ck_assert_int_eq(container_of(box.data), 0);
    process_kill(&server);
}
END_TEST

START_TEST(a_pod_is_not_supported)
{
    ck_assert(container_is_supported(box.init));
    must_shell("nsenter -t %d -m -p sh -c 'touch /tmp/etc-hosts /etc/hosts && "
               "mount --bind /tmp/etc-hosts /etc/hosts'",
               box.init);
    ck_assert(!container_is_supported(box.init));
}
END_TEST

START_TEST(the_monitor_is_the_nearest_ancestor_on_the_host)
{
    ck_assert_str_eq(
        run_in(0, arena_printf(arena, "%s container_monitor %d", container_sh, box.init)),
        arena_printf(arena, "%d\n", getpid()));
}
END_TEST

START_TEST(pids_are_translated)
{
    ck_assert_int_eq(container_inner_pid(box.init), 1);
    ck_assert_int_eq(container_host_pid(box.init, 1), box.init);
    ck_assert_int_eq(container_host_pid(box.init, 30000), 0);
    ck_assert_int_eq(container_host_pid(getpid(), 1), 1);
    ck_assert_int_eq(container_host_pid(0, 1), 0);
}
END_TEST

START_TEST(links_stay_within_the_container)
{
    must_shell("cd %s && mkdir base ../wal && ln -s /volume/wal pg_wal && ln -s /etc/shadow log && "
               "ln -s ../../../../../etc/passwd up",
               box.data);
    ck_assert_pstr_eq(container_inner_path(arena, box.init, box.data), "/volume/data");
    ck_assert_ptr_null(container_inner_path(arena, box.init, "/etc/passwd"));
    ck_assert_pstr_eq(server_path("pg_wal"), arena_printf(arena, "%s/wal", box.volume));
    ck_assert_pstr_eq(server_path("up"), arena_printf(arena, "/proc/%d/root/etc/passwd", box.init));
    ck_assert_ptr_null(server_path("log"));
    test_container_stop(&box);
    ck_assert_pstr_eq(server_path("/volume/data/base"), arena_printf(arena, "%s/base", box.data));
    ck_assert_ptr_null(server_path("log"));
    ck_assert_ptr_null(server_path("up"));
    ck_assert_ptr_null(server_path("/etc/passwd"));
}
END_TEST

START_TEST(a_command_has_the_user_and_environment_of_the_container)
{
    setenv("OUTSIDE", "leaked", 1);
    must_shell("install -m 4755 /usr/bin/id %s", box.volume);
    ck_assert_str_eq(run_in(box.init, "echo $(/volume/id -u) $(id -G) $INSIDE $OUTSIDE $PPID"),
                     "61101 61101 yes 0\n");
    ck_assert_str_eq(run_in(0, "echo $PPID"), arena_printf(arena, "%d\n", getpid()));
    ck_assert_str_eq(run_in(box.launcher.pid, "id"),
                     "a container's programs are never run as root");
    ck_assert_str_eq(run_in(-1, "id"), "the container of PostgreSQL is not running");
}
END_TEST
START_TEST(a_server_names_its_data_directory_from_inside)
{
    ck_assert_str_eq(container_inner_data("/srv/data", "/volume/data"), "/volume/data");
    ck_assert_str_eq(container_inner_data("/srv/data", NULL), "/srv/data");
}
END_TEST

TEST_MAIN("container", 60, setup, teardown, a_container_is_found_anew_by_its_data_directory,
          a_sandbox_whose_set_up_hangs_is_given_up,
          another_container_with_the_volume_is_not_the_member,
          a_server_on_the_host_is_in_no_container, a_pod_is_not_supported,
          the_monitor_is_the_nearest_ancestor_on_the_host, pids_are_translated,
          links_stay_within_the_container, a_command_has_the_user_and_environment_of_the_container,
          a_server_names_its_data_directory_from_inside)

/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * The lab's watchdog device, fed what Patroni's driver `testing` writes. The device lies in a mount
 * namespace of the test, the clock is a fake, and an expiry is read from the log.
 */
#include <fcntl.h>
#include <sched.h>
#include <stdcountof.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/reboot.h>
#include <sys/stat.h>
#include <unistd.h>

#include "tests/support/sim/sim.h"
#include "tests/support/suite.h"
#include "topologies/lab/patroni/patroni.h"

static struct arena *arena;
static struct loop *loop;
static int device, log_file;

/* Replaces the C library's, so that no defect can make this test restart anything. */
int reboot(int howto)
{
    ck_abort_msg("reboot(%d) was called by a process that is not the init of a node", howto);
}

static void setup(void)
{
    struct error err = {0};

    arena = arena_new();
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    ck_assert_int_eq(mount("tmpfs", "/run", "tmpfs", 0, NULL), 0);
    ck_assert_int_eq(mkdir("/run/ordeal", 0755), 0);
    ck_assert_int_eq(loop_new(&loop, &err), STATUS_OK);
    ck_assert_msg(watchdog_start(arena, loop, &err) == STATUS_OK, "%s", err.message);
    device = open(WATCHDOG_DEVICE, O_WRONLY | O_CLOEXEC);
    log_file = memfd_create("log", MFD_CLOEXEC);
    ck_assert(device >= 0 && dup2(log_file, STDERR_FILENO) == STDERR_FILENO);
}

static void teardown(void)
{
    loop_free(loop);
    arena_free(arena);
}

static bool has_expired_after(int64_t ms)
{
    char text[256] = "";

    sim.now_ns += ms * NS_PER_MS;
    ck_assert_int_eq(loop_turn(loop, 0, NULL), STATUS_OK);
    ck_assert_int_ge(pread(log_file, text, sizeof text - 1, 0), 0);
    return strstr(text, "resetting the node") != NULL;
}

static void feed(const char *bytes)
{
    ck_assert_int_eq(write(device, bytes, strlen(bytes)), (ssize_t) strlen(bytes));
    ck_assert(!has_expired_after(0));
}

START_TEST(each_keepalive_gives_the_whole_timeout)
{
    ck_assert(!has_expired_after(3600000)); /* not armed yet */
    feed("Ctimeout=15\n");
    for (int i = 0; i < 3; i++) {
        ck_assert(!has_expired_after(14999));
        feed("1");
    }
    ck_assert(!has_expired_after(14999));
    ck_assert(has_expired_after(1));
}
END_TEST

START_TEST(a_command_may_arrive_in_parts_and_beside_keepalives)
{
    feed("1Ctimeout=1");
    feed("5\n1");
    ck_assert(!has_expired_after(14999));
    ck_assert(has_expired_after(1));
}
END_TEST

START_TEST(the_magic_close_disarms_it_until_the_next_keepalive)
{
    feed("Ctimeout=15\n1V");
    ck_assert(!has_expired_after(3600000));
    feed("1");
    ck_assert(has_expired_after(15000));
}
END_TEST

START_TEST(a_patroni_that_dies_leaves_it_armed)
{
    feed("Ctimeout=15\n1");
    ck_assert_int_eq(close(device), 0);
    ck_assert(!has_expired_after(14999));
    ck_assert(has_expired_after(1));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {
        each_keepalive_gives_the_whole_timeout, a_command_may_arrive_in_parts_and_beside_keepalives,
        the_magic_close_disarms_it_until_the_next_keepalive, a_patroni_that_dies_leaves_it_armed};

    return run_suite_unless(geteuid() != 0 ? "a mount namespace needs root" : NULL, "lab_watchdog",
                            10, setup, teardown, tests, countof(tests));
}

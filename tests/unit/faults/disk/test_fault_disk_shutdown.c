/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* disk.shutdown on a small XFS and a small ext4, and under a PostgreSQL that lives on one. */
#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/loop.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/disk/disk.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

extern const struct fault fault_disk_shutdown;

static const struct fault *const fault = &fault_disk_shutdown;
static struct disk_volume xfs, ext4;
static const struct fault_volume volumes[] = {{"data", "/tmp/volume-xfs"},
                                              {"wal", "/tmp/volume-ext4"},
                                              {"part", "/tmp/volume-ext4/part"},
                                              {"tmp", "/tmp"}};
static struct fault_context context = {
    .node = "n1", .uid = "test-shutdown", .volume_count = 4, .volumes = volumes};

static void setup(void)
{
    disk_volume_up(&xfs);
    disk_volume_up(&ext4);
    context.data_directory = NULL;
    context.deadline_ns = deadline_in_ms(20000);
}

static void teardown(void)
{
    drive_done();
    disk_volume_down(&xfs);
    disk_volume_down(&ext4);
}

static bool clears_itself(const struct disk_volume *volume)
{
    OWNED_FD int fd = open(volume->device, O_RDONLY | O_CLOEXEC);
    struct loop_info64 info;

    ck_assert_int_eq(ioctl(fd, LOOP_GET_STATUS64, &info), 0);
    return (info.lo_flags & LO_FLAGS_AUTOCLEAR) != 0;
}

static void write_synced(const char *path, bool sync)
{
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    ck_assert_int_eq(write(fd, "text", 4), 4);
    ck_assert(!sync || fsync(fd) == 0);
}

static void sync_all(const struct disk_volume *volume)
{
    OWNED_FD int fd = open(volume->path, O_RDONLY | O_CLOEXEC);

    ck_assert_int_eq(syncfs(fd), 0);
}

static void die_and_come_back(const char *params, const struct disk_volume *volume)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    OWNED_ARENA struct arena *arena = arena_new();
    const char *synced = arena_printf(arena, "%s/synced", volume->path);
    const char *lost = arena_printf(arena, "%s/lost", volume->path);
    struct mount_entry before, after;

    ck_assert_int_eq(disk_find_mount(arena, volume->path, &before, NULL), STATUS_OK);
    write_synced(synced, true);
    write_synced(lost, false);
    drive_inject(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    ck_assert_int_lt(open(synced, O_RDONLY | O_CLOEXEC), 0);
    ck_assert_int_eq(errno, EIO);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(access(synced, R_OK), 0);
    ck_assert_int_ne(access(lost, R_OK), 0);
    ck_assert_int_eq(disk_find_mount(arena, volume->path, &after, NULL), STATUS_OK);
    ck_assert_str_eq(after.options, before.options);
    ck_assert_str_eq(after.super, before.super);
    ck_assert_str_eq(after.source, before.source);
    ck_assert(clears_itself(volume));
}

START_TEST(what_was_synced_comes_back)
{
    die_and_come_back("{}", &xfs);
    die_and_come_back("{'volume': 'wal'}", &ext4);
}
END_TEST

/* Nobody has looked there since the mount, and now nobody can: no server is no reason to give up.
 */
START_TEST(a_data_folder_that_cannot_be_found_any_more)
{
    context.data_directory = "/tmp/volume-xfs/15/main";
    die_and_come_back("{}", &xfs);
}
END_TEST

START_TEST(the_volume_of_a_container_is_refused)
{
    OWNED_JSON json_t *params = json_pack("{s:s}", "volume", "data");
    struct error err = {0};

    ck_assert_int_eq(fault_call_supported(fault, &context, params, &err), STATUS_OK);
    context.container_data = "/pgdata";
    ck_assert_int_eq(fault_call_supported(fault, &context, params, &err), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(err.message, "not supported in containers") != NULL, "%s", err.message);
}
END_TEST

/* Ended between unmount and mount: the next undo goes on from there. */
START_TEST(an_undo_that_died_half_way_is_finished)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    OWNED_FD int device = open(xfs.device, O_RDONLY | O_CLOEXEC);

    drive_inject(fault, &context, record);
    ck_assert_int_eq(umount2(xfs.path, 0), 0);
    drive_expect(fault, &context, record, EFFECT_PARTIAL);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* A shell in a folder of it: neither killed nor forgotten, but named. */
START_TEST(who_holds_it_is_named)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    OWNED_FD int fd = open(xfs.path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct error err = {0};
    char pid[24];

    drive_inject(fault, &context, record);
    context.deadline_ns = deadline_in_ms(100);
    ck_assert_int_eq(fault_call_undo(fault, &context, record, &err), STATUS_CONFLICT);
    snprintf(pid, sizeof pid, "(pid %d)", (int) getpid());
    ck_assert_msg(strstr(err.message, pid) != NULL, "%s", err.message);
    close(take_fd(&fd));
    context.deadline_ns = deadline_in_ms(20000);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
}
END_TEST

/* It cannot serve any more, and holds the volume: undo ends it. It starts again from its log. */
static void end_a_server(const char *params, const struct disk_volume *volume)
{
    struct throwaway server = {0};
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes left = {0};

    throwaway_start_in(&server, volume->path);
    context.data_directory = server.data;
    PGconn *session = throwaway_connect(&server);
    /* a command of the server, in the background, is no reason to refuse */
    PGresult *started = PQexec(
        session, "COPY (SELECT WHERE false) TO PROGRAM 'tail -f -s 0.05 --pid $PPID PG_VERSION &'");
    ck_assert_int_eq(PQresultStatus(started), PGRES_COMMAND_OK);
    PQclear(started);
    OWNED_JSON json_t *record = drive_prepare(fault, &context, params);
    PQclear(PQexec(session, "CREATE TABLE kept AS SELECT 1"));
    sync_all(volume); /* a throw-away server does not do it by itself */
    pid_t postmaster = pg_postmaster(server.data);
    ck_assert_int_eq(kill(postmaster, SIGSTOP), 0); /* or it might notice, and exit */
    drive_inject(fault, &context, record);
    ck_assert_int_eq(pg_processes_list(arena, server.data, &left, NULL), STATUS_OK);
    ck_assert_int_eq(left.items[0].class, PG_POSTMASTER);
    ck_assert_int_eq(left.items[0].id.pid, postmaster);
    drive_undo(fault, &context, record);
    ck_assert_int_eq(pg_processes_list(arena, server.data, &left, NULL), STATUS_OK);
    ck_assert_uint_eq(left.count, 0);
    PQfinish(session);
    throwaway_restart(&server);
    session = throwaway_connect(&server);
    PGresult *kept = PQexec(session, "SELECT * FROM kept");
    ck_assert_int_eq(PQntuples(kept), 1);
    PQclear(kept);
    PQfinish(session);
    throwaway_stop(&server);
}

START_TEST(a_server_on_it_is_found_and_ended)
{
    end_a_server("{}", &xfs);
    end_a_server("{'volume': 'wal'}", &ext4);
}
END_TEST

/* The volume went away since the record was made: what lies there now is of another one. */
START_TEST(the_file_system_below_is_never_ended)
{
    OWNED_JSON json_t *record = drive_prepare(fault, &context, "{}");
    struct error err = {0};

    disk_volume_down(&xfs);
    ck_assert_int_eq(fault_call_inject(fault, &context, record, &err), STATUS_NOT_FOUND);
    ck_assert_ptr_nonnull(strstr(err.message, "nothing is mounted"));
    ck_assert_int_eq(disk_volume_cut(&xfs, &err), STATUS_OK);
}
END_TEST

START_TEST(only_what_can_be_mounted_again)
{
    ck_assert_int_eq(mkdir("/tmp/volume-ext4/part", 0755), 0);
    ck_assert_int_eq(mkdir("/tmp/elsewhere", 0755), 0);
    ck_assert_int_eq(mount("/tmp/volume-ext4/part", "/tmp/elsewhere", NULL, MS_BIND, NULL), 0);
    drive_expect_unsupported(fault, &context, "{'volume': 'wal'}", "/tmp/elsewhere");
    ck_assert_int_eq(umount2("/tmp/elsewhere", 0), 0);
    ck_assert_int_eq(rmdir("/tmp/elsewhere"), 0);
    drive_expect_unsupported(fault, &context, "{'volume': 'tmp'}", "tmpfs");
}
END_TEST

/* It would outlive the fault, and the undo could not unmount the volume. */
START_TEST(a_volume_that_the_manager_holds_is_refused)
{
    const char *const argv[] = {"/tmp/patroni", "60", NULL};
    struct fault_context managed = context;
    struct process manager;

    managed.ha.process = "patroni";
    ck_assert_int_eq(symlink("/bin/sleep", argv[0]), 0);
    ck_assert_int_eq(
        process_start(&(struct process_spec){.argv = argv, .directory = xfs.path}, &manager, NULL),
        STATUS_OK);
    drive_expect_unsupported(fault, &managed, "{}", "patroni");
    json_decref(drive_prepare(fault, &managed, "{'volume': 'wal'}"));
    process_kill(&manager);
}
END_TEST

/* The script creates /tmp/ready when it holds what it is to hold. */
static struct process start_holder(const char *script)
{
    const char *const argv[] = {"sh", "-ec", script, NULL};
    struct process holder;

    unlink("/tmp/ready");
    ck_assert_int_eq(process_start(&(struct process_spec){.argv = argv}, &holder, NULL), STATUS_OK);
    while (access("/tmp/ready", F_OK) != 0)
        ck_assert_msg(wait_more(context.deadline_ns, 5), "not ready: %s", script);
    return holder;
}

static void end_holder(struct process *holder)
{
    kill(-holder->pid, SIGKILL);
    process_kill(holder);
}

#define STAY ": >/tmp/ready; exec sleep 60"

static void expect_refused(const char *words)
{
    struct fault_context hurried = context;

    hurried.deadline_ns = deadline_in_ms(300);
    drive_expect_unsupported(fault, &hurried, "{}", words);
}

START_TEST(any_lasting_holder_is_refused)
{
    static const char *const cases[][2] = {
        {"cd /tmp/volume-xfs; " STAY, "/tmp/volume-xfs"},
        {"exec 3>/tmp/volume-xfs/log; rm /tmp/volume-xfs/log; " STAY, "/tmp/volume-xfs/log"},
        {"exec unshare --mount sh -c '" STAY "'", "it in another mount namespace"}};
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++) {
        struct process holder = start_holder(cases[i][0]);

        expect_refused(arena_printf(arena, "(pid %d) holds %s", (int) holder.pid, cases[i][1]));
        end_holder(&holder);
    }
    int fd = open("/tmp/volume-xfs/mapped", O_RDWR | O_CREAT | O_CLOEXEC, 0600);
    void *mapped = mmap(NULL, 1, PROT_READ, MAP_SHARED, fd, 0);
    close(fd);
    expect_refused("holds /tmp/volume-xfs/mapped");
    munmap(mapped, 1);
}
END_TEST

START_TEST(harmless_holders_are_accepted)
{
    static const char *const scripts[] = {
        "while :; do (cd /tmp/volume-xfs; : >/tmp/ready; sleep 0.1); done",
        "cp /bin/sh /tmp/ordeald; cd /tmp/volume-xfs; exec /tmp/ordeald -c '(" STAY "); :'",
        "cp /bin/sh /tmp/manager; exec /tmp/manager -c 'env -C /tmp/volume-xfs sh -c \"" STAY
        "\"; :'",
        "exec unshare --mount sh -ec 'v=/tmp/volume-xfs; umount $v; cd $v; " STAY "'",
        "mount --make-rshared /tmp; exec unshare --mount --propagation slave sh -c '" STAY "'"};
    struct fault_context managed = context;

    managed.ha.process = "manager";
    for (size_t i = 0; i < countof(scripts); i++) {
        struct process holder = start_holder(scripts[i]);

        json_decref(drive_prepare(fault, &managed, "{}"));
        end_holder(&holder);
    }
    ck_assert_int_eq(mount(NULL, "/tmp", NULL, MS_REC | MS_PRIVATE, NULL), 0);
}
END_TEST

int main(void)
{
    const char *why = throwaway_isolate();
    const TTest *const tests[] = {the_file_system_below_is_never_ended,
                                  what_was_synced_comes_back,
                                  a_data_folder_that_cannot_be_found_any_more,
                                  the_volume_of_a_container_is_refused,
                                  an_undo_that_died_half_way_is_finished,
                                  who_holds_it_is_named,
                                  any_lasting_holder_is_refused,
                                  harmless_holders_are_accepted,
                                  a_volume_that_the_manager_holds_is_refused,
                                  a_server_on_it_is_found_and_ended,
                                  only_what_can_be_mounted_again};

    if (why == NULL) {
        disk_volume_make("xfs", &xfs);
        disk_volume_make("ext4", &ext4);
    }
    return run_suite_unless(why, "disk.shutdown", 60, setup, teardown, tests, countof(tests));
}

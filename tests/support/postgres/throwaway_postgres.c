/* SPDX-License-Identifier: MIT */
#include "tests/support/postgres/throwaway_postgres.h"

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <poll.h>
#include <pwd.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/mount.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/postgres/postgres_version.h"

#define NAME "ordeal-throwaway-"

static void must_run(const char *const *argv, const char *user)
{
    struct error err = {0};
    struct process_spec spec = {.argv = argv, .user = user, .timeout_ms = 60000};

    if (process_run(&spec, NULL, &err) != STATUS_OK)
        ck_abort_msg("%s\n%s", err.message, err.detail);
}

/* Freezer group of everything in the namespace; "" without a freezer. */
static char group[48];

/* A frozen process does not die, and the namespace would not end before it. */
static void end_group(void)
{
    if (group[0] == '\0')
        return;
    if (cgroup_join_in("freezer", "", getpid(), NULL) != STATUS_OK ||
        cgroup_kill(group, deadline_in_ms(5000), NULL) != STATUS_OK ||
        cgroup_remove(group, deadline_in_ms(5000), NULL) != STATUS_OK)
        fprintf(stderr, "control group %s could not be removed\n", group);
}

/* Init of the namespace: reaps whoever is left to it and ends with the test program. */
[[noreturn]] static void be_init(pid_t program)
{
    int status = 0;
    pid_t ended;

    while ((ended = wait(&status)) != program)
        if (ended < 0 && errno != EINTR)
            _exit(1);
    end_group();
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 1);
}

/* Outside of the namespace: its init is the only child, and its end is ours. */
[[noreturn]] static void be_outside(pid_t init)
{
    int status = 0;

    while (waitpid(init, &status, 0) < 0 && errno == EINTR)
        ;
    _exit(WIFEXITED(status) ? WEXITSTATUS(status) : 1);
}

static void fork_or_die(void (*parent)(pid_t child))
{
    fflush(NULL);
    pid_t pid = fork();

    if (pid < 0) {
        perror("fork");
        exit(1);
    }
    if (pid > 0)
        parent(pid);
    prctl(PR_SET_PDEATHSIG, SIGKILL);
}

/* A /tmp of our own, in which the programs that are tested stay visible when they lie there. */
static bool own_tmp(void)
{
    char kept[PATH_MAX], source[48];
    ssize_t length = readlink("/proc/self/exe", kept, sizeof kept - 1);

    if (length <= 0)
        return false;
    kept[length] = '\0';
    if (strncmp(kept, "/tmp/", 5) != 0)
        return mount("tmpfs", "/tmp", "tmpfs", 0, "mode=1777") == 0;
    kept[5 + strcspn(kept + 5, "/")] = '\0';
    OWNED_FD int folder = open(kept, O_PATH | O_DIRECTORY | O_CLOEXEC);
    snprintf(source, sizeof source, "/proc/self/fd/%d", folder);
    return folder >= 0 && mount("tmpfs", "/tmp", "tmpfs", 0, "mode=1777") == 0 &&
           mkdir(kept, 0755) == 0 && mount(source, kept, NULL, MS_BIND | MS_REC, NULL) == 0;
}

const char *throwaway_isolate(void)
{
    char program[sizeof group + 16]; /* version 2 limits nobody below a group with processes */

    if (geteuid() != 0)
        return "this needs root";
    if (test_postgres_missing() != NULL)
        return test_postgres_missing();
    if (getpwnam("postgres") == NULL)
        return "there is no user postgres";
    if (cgroup_has("freezer")) {
        snprintf(group, sizeof group, "ordeal-throwaway-%d", (int) getpid());
        snprintf(program, sizeof program, "%s/program", group);
        if (cgroup_create_in("freezer", group, NULL) != STATUS_OK ||
            cgroup_create_in("freezer", program, NULL) != STATUS_OK)
            return "no control group can be made";
    }
    if (unshare(CLONE_NEWNET | CLONE_NEWIPC | CLONE_NEWPID | CLONE_NEWNS) != 0)
        return "this kernel gives no namespaces";
    fork_or_die(be_outside);
    if (group[0] != '\0' && cgroup_join_in("freezer", program, getpid(), NULL) != STATUS_OK)
        return "a process cannot be moved into a control group";
    fork_or_die(be_init);
    if (mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL) != 0 ||
        mount("proc", "/proc", "proc", 0, NULL) != 0 || !own_tmp())
        return "a namespace of our own does not get its mounts";
    const char *argv[] = {"ip", "link", "set", "lo", "up", NULL};
    if (process_run(&(struct process_spec){.argv = argv, .timeout_ms = 5000}, NULL, NULL) !=
        STATUS_OK)
        return "the loopback device of a new namespace does not come up";
    return NULL;
}

static void name_folders(struct throwaway *server, const char *folder)
{
    snprintf(server->folder, sizeof server->folder, "%s", folder);
    snprintf(server->data, sizeof server->data, "%s/data", folder);
}

/* initdb trusts the loopback device only, and a node has an address. */
static void trust_neighbours(const struct throwaway *server)
{
    char path[128];

    snprintf(path, sizeof path, "%s/pg_hba.conf", server->data);
    OWNED_FILE FILE *file = fopen(path, "ae");
    ck_assert_ptr_nonnull(file);
    fputs("host all,replication all samenet trust\n", file);
}

static void configure(const struct throwaway *server)
{
    char path[128];

    snprintf(path, sizeof path, "%s/postgresql.auto.conf", server->data);
    OWNED_FILE FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fprintf(file,
            "listen_addresses = '*'\nport = %d\nunix_socket_directories = '%s'\n"
            "fsync = off\nshared_buffers = '16MB'\nmax_connections = 20\nwal_level = logical\n"
            "max_prepared_transactions = 60\n"
            "dynamic_shared_memory_type = mmap\n"
            "cluster_name = 'throwaway/1'\narchive_mode = on\narchive_command = '/bin/true'\n",
            THROWAWAY_PORT, server->folder);
}

/* tests/run gives all its programs one directory. /tmp is a program's own. */
static const char *templates(void)
{
    const char *shared = getenv("TEST_TEMPLATES");

    return shared != NULL && access(shared, W_OK) == 0 ? shared : "/tmp";
}

/* initdb once for each version; tests begin with copies. Another program may be first. */
static void make_template(const struct passwd *owner, const char *template)
{
    const char *initdb = test_postgres_program("initdb");
    char data[PATH_MAX];
    const char *checksums = test_postgres_version() >= 18 ? "--no-data-checksums" : NULL;
    const char *argv[] = {initdb,
                          "--no-sync",
                          "--auth=trust",
                          "--locale=C",
                          "--encoding=UTF8",
                          "--username=postgres",
                          "--pgdata",
                          data,
                          checksums,
                          NULL};

    if (access(template, F_OK) == 0)
        return;
    snprintf(data, sizeof data, "%s/initdb-XXXXXX", templates());
    ck_assert_ptr_nonnull(mkdtemp(data));
    ck_assert_int_eq(chown(data, owner->pw_uid, owner->pw_gid), 0);
    must_run(argv, "postgres");
    ck_assert(rename(data, template) == 0 || errno == ENOTEMPTY || errno == EEXIST);
}

/* Of a test that failed: its teardown did not run, and its server has the port. */
static void end_leftover(void)
{
    glob_t found = {0};

    if (glob("/tmp/" NAME "*", GLOB_ONLYDIR, NULL, &found) == 0)
        for (size_t i = 0; i < found.gl_pathc; i++) {
            struct throwaway server;
            name_folders(&server, found.gl_pathv[i]);
            throwaway_stop(&server);
        }
    globfree(&found);
}

void throwaway_start(struct throwaway *server)
{
    end_leftover();
    throwaway_start_in(server, "/tmp");
}

void throwaway_start_in(struct throwaway *server, const char *folder)
{
    const struct passwd *owner = getpwnam("postgres");
    char path[sizeof server->folder], template[PATH_MAX];

    snprintf(template, sizeof template, "%s/ordeal-template-%d", templates(),
             test_postgres_version());
    make_template(owner, template);
    snprintf(path, sizeof path, "%s/" NAME "XXXXXX", folder);
    ck_assert_ptr_nonnull(mkdtemp(path));
    name_folders(server, path);
    ck_assert_int_eq(chown(server->folder, owner->pw_uid, owner->pw_gid), 0);
    const char *argv[] = {"cp", "-a", template, server->data, NULL};
    must_run(argv, NULL);
    trust_neighbours(server);
    configure(server);
    throwaway_restart(server);
}

void throwaway_restart(struct throwaway *server)
{
    const char *pg_ctl = test_postgres_program("pg_ctl");
    char log[128];

    snprintf(log, sizeof log, "%s/log", server->folder);
    const char *argv[] = {pg_ctl,       "start", "--wait", "--silent", "--pgdata",
                          server->data, "--log", log,      NULL};
    struct process_spec spec = {.argv = argv, .user = "postgres", .timeout_ms = 60000};
    struct error err = {0};
    if (process_run(&spec, NULL, &err) == STATUS_OK)
        return;
    OWNED_FILE FILE *file = fopen(log, "re");
    char line[256];
    while (file != NULL && fgets(line, sizeof line, file) != NULL)
        fputs(line, stderr);
    ck_abort_msg("%s", err.message);
}

/* SIGKILL to all that is left of it, until nothing is. */
static void end_processes(const struct throwaway *server)
{
    int64_t deadline_ns = deadline_in_ms(10000);

    while (!deadline_passed(deadline_ns)) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct pg_processes all = {0};
        ck_assert_int_eq(pg_processes_list(arena, server->data, &all, NULL), STATUS_OK);
        if (all.count == 0)
            return;
        for (size_t i = 0; i < all.count; i++)
            if (process_signal(all.items[i].id, SIGKILL, NULL) == STATUS_OK)
                ck_assert_int_eq(process_wait_gone(all.items[i].id, deadline_ns, NULL), STATUS_OK);
    }
    ck_abort_msg("processes of %s do not end", server->data);
}

/* --- a control group of its own -------------------------------------------------------------- */

struct reading {
    const char *own;
    int file, mib;
};

/*
 * A page is charged to the cgroup that reads it first. The pages stay locked until all are read,
 * because a host with proactive reclaim (DAMON) may evict them nearly as fast.
 */
static int read_into_group(void *argument)
{
    const struct reading *reading = argument;
    size_t size = (size_t) reading->mib * 1024 * 1024;

    if (size == 0)
        return 0;
    if (cgroup_join(reading->own, getpid(), NULL) != STATUS_OK)
        return 1;
    const void *pages = mmap(NULL, size, PROT_READ, MAP_SHARED, reading->file, 0);
    /* The sanitizers replace mlock() with a function that does nothing. */
    return pages == MAP_FAILED || syscall(SYS_mlock, pages, size) != 0;
}

const char *throwaway_own_group(const struct throwaway *server, int cache_mib)
{
    static char own[sizeof group + 16];
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes all = {0};
    struct process reader = {.pidfd = -1};
    int wait_status = -1;

    snprintf(own, sizeof own, "%s/server", group);
    ck_assert_int_eq(cgroup_create(own, NULL), STATUS_OK);
    ck_assert_int_eq(cgroup_limit(own, &(struct cgroup_limits){0}, NULL), STATUS_OK);
    ck_assert_int_eq(pg_processes_list(arena, server->data, &all, NULL), STATUS_OK);
    for (size_t i = 0; i < all.count; i++)
        if (cgroup_join(own, all.items[i].id.pid, NULL) != STATUS_OK)
            ck_assert(!process_alive(all.items[i].id));
    /* not in /tmp, a tmpfs: its pages can only go to swap; a hole is read without a disk */
    struct reading reading = {.own = own,
                              .file = open("/var/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600),
                              .mib = cache_mib};
    ck_assert_int_eq(ftruncate(reading.file, (off_t) cache_mib * 1024 * 1024), 0);
    ck_assert_int_eq(process_fork(read_into_group, &reading, &reader, NULL), STATUS_OK);
    ck_assert_int_eq(
        process_reap(&reader, deadline_in_ms(10000 + 3 * cache_mib), &wait_status, NULL),
        STATUS_OK);
    ck_assert_int_eq(wait_status, 0);
    return own; /* the file stays open, or its pages would go */
}

void throwaway_limit(const char *own_group, int64_t memory_bytes)
{
    struct cgroup_limits limits = {.memory_bytes = memory_bytes, .memory_swap_bytes = memory_bytes};
    struct error err = {0};

    if (cgroup_limit(own_group, &limits, NULL) == STATUS_OK)
        return;
    limits.memory_swap_bytes = 0; /* this kernel does not count swap */
    if (cgroup_limit(own_group, &limits, &err) != STATUS_OK)
        ck_abort_msg("limiting the server's memory: %s", err.message);
}

void throwaway_stop(struct throwaway *server)
{
    if (server->folder[0] == '\0')
        return;
    end_processes(server);
    const char *argv[] = {"rm", "-rf", server->folder, NULL};
    must_run(argv, NULL);
    server->folder[0] = '\0';
}

static PGconn *connect_once(const struct throwaway *server)
{
    char target[192];

    snprintf(target, sizeof target, "host=%s port=%d user=postgres dbname=postgres", server->folder,
             THROWAWAY_PORT);
    return PQconnectdb(target);
}

PGconn *throwaway_connect(const struct throwaway *server)
{
    PGconn *connection = connect_once(server);

    if (PQstatus(connection) != CONNECTION_OK)
        ck_abort_msg("%s", PQerrorMessage(connection));
    return connection;
}

void throwaway_write(const struct throwaway *server)
{
    static const char *const statements[] = {
        "CREATE SCHEMA ordeal", "COMMENT ON SCHEMA ordeal IS 'ordeal run test'",
        ("CREATE TABLE ordeal.journal AS SELECT g AS row, repeat('x', 40) AS text"
         " FROM generate_series(1, 99) g"),
        "CHECKPOINT", "INSERT INTO ordeal.journal VALUES (100, 'the last')"};
    PGconn *connection = throwaway_connect(server);

    for (size_t i = 0; i < countof(statements); i++) {
        PGresult *result = PQexec(connection, statements[i]);
        ck_assert_msg(PQresultStatus(result) == PGRES_COMMAND_OK, "%s", PQerrorMessage(connection));
        PQclear(result);
    }
    PQfinish(connection);
}

bool throwaway_wait_ready(const struct throwaway *server, int timeout_ms)
{
    int64_t deadline_ns = deadline_in_ms(timeout_ms);

    while (!deadline_passed(deadline_ns)) {
        PGconn *connection = connect_once(server);
        bool ready = PQstatus(connection) == CONNECTION_OK;
        PQfinish(connection);
        if (ready)
            return true;
        poll(NULL, 0, 20);
    }
    return false;
}

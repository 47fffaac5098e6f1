/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* alone: on a busy host the OOM killer takes more than one victim */
/*
 * Faults that use the cgroup of PostgreSQL in a container. This program stands in for the engine,
 * with limits on the parent of the processes' cgroup.
 *
 * With PODMAN_RUNTIME=runc or crun, it uses Podman and reloads systemd; see `tests/vm/run podman`.
 */
#include <unistd.h>

#include "faults/memory/oom_log.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/container.h"
#include "lib/os/cores.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/commands.h"
#include "tests/support/container.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/suite.h"

enum { MIB = 1024 * 1024, LIMIT_MIB = 300, WAIT_MS = 60000 };

static struct test_container container;
static struct fault_context context;
static struct arena *arena;
static const char *runtime, *top, *scope, *group;
static const struct fault *fault;
static json_t *record;

/* --- the engine ------------------------------------------------------------------------------ */

/*
 * The postmaster is pid 1. The WAL buffers make the server larger than this program is with the
 * address sanitizer; otherwise memory.oom needs CAP_SYS_RESOURCE to choose its victim.
 */
static const char *command(void)
{
    return arena_printf(arena,
                        "%s -D /volume/data -h '' -k /volume -c shared_buffers=8MB -c fsync=off"
                        " -c dynamic_shared_memory_type=mmap -c log_min_messages=fatal"
                        " -c wal_buffers=40MB",
                        test_postgres_program("postgres"));
}

static void await_server(void)
{
    must_shell("until grep -qs ^ready %s/postmaster.pid; do sleep 0.05; done", container.data);
    ck_assert(container_holds(pg_postmaster(container.data)));
    ck_assert_int_eq(cgroup_of_in(arena, "memory", pg_postmaster(container.data), &group, NULL),
                     STATUS_OK);
    context.deadline_ns = deadline_in_ms(WAIT_MS);
}

static void start(void)
{
    must_shell("rm -f %s/postmaster.pid %s/go", container.data, container.volume);
    if (runtime != NULL) {
        must_shell("podman start pg");
    } else {
        const struct cgroup_limits limits = {LIMIT_MIB * MIB, LIMIT_MIB * MIB, 90};

        group = arena_printf(arena, "%s/container", scope);
        ck_assert_int_eq(cgroup_create(group, NULL), STATUS_OK);
        ck_assert_int_eq(cgroup_limit(scope, &limits, NULL), STATUS_OK);
        test_container_start(
            &container, arena_printf(arena, "until [ -e /volume/go ]; do sleep 0.01; done; exec %s",
                                     command()));
        ck_assert_int_eq(cgroup_join(group, container.init, NULL), STATUS_OK);
        must_shell("touch %s/go", container.volume);
    }
    await_server();
}

static void stop(void)
{
    if (runtime != NULL) {
        must_shell("podman stop -t 0 pg");
    } else {
        test_container_stop(&container);
        ck_assert_int_eq(cgroup_remove(scope, deadline_in_ms(5000), NULL), STATUS_OK);
    }
}

static void create(int id)
{
    scope = arena_printf(arena, "%s/libpod-%064d", top, id);
    if (runtime != NULL)
        must_shell("cd %s/root && mkdir -p usr && ln -sfn -t . usr/bin usr/lib usr/lib64 &&"
                   " podman --runtime %s create --replace --name pg --network none --log-driver "
                   "none --user %d"
                   " -m %dm --cpus 0.9 -v /usr:/usr:ro -v %s:/volume --rootfs $PWD %s",
                   container.directory, runtime, TEST_CONTAINER_USER, LIMIT_MIB, container.volume,
                   command());
}

static void setup(void)
{
    arena = arena_new();
    top = arena_printf(arena, "ordeal-test-%d", (int) getpid());
    test_container_create(&container);
    context = (struct fault_context){.node = "n1", .uid = "test", .data_directory = container.data};
    must_shell("cd %s && chmod 755 . && chown -R postgres: volume &&"
               " setpriv --reuid postgres --regid postgres --clear-groups %s -N -A trust "
               "--locale=C --pgdata %s &&"
               " chown -R %d volume && sed -i /timezone/d volume/data/postgresql.conf",
               container.directory, test_postgres_program("initdb"), container.data,
               TEST_CONTAINER_USER);
    create(1);
    start();
}

static void teardown(void)
{
    stop();
    test_container_remove(&container);
    ck_assert_int_eq(cgroup_remove(top, deadline_in_ms(5000), NULL), STATUS_OK);
    drive_done();
    json_decref(record);
    arena_free(arena);
}

/* --- faults ---------------------------------------------------------------------------------- */

static void inject(const char *name, const char *params)
{
    json_decref(record);
    fault = fault_find(name);
    record = drive_prepare(fault, &context, params);
    drive_inject(fault, &context, record);
}

static void undo(void)
{
    drive_undo(fault, &context, record);
    must_shell("! ls -d %s", cgroup_file(arena, "freezer", group, "ordeal-test"));
    if (runtime != NULL)
        must_shell("! ls -d /run/systemd/system/libpod-*");
}

static int64_t limit(void)
{
    struct cgroup_memory now = {0};

    ck_assert_int_eq(cgroup_memory(group, &now, NULL), STATUS_OK);
    return now.limit_bytes;
}

static void reload_systemd(void)
{
    if (runtime != NULL)
        must_shell("systemctl daemon-reload && systemctl show -p Version");
}

static void limits_survive_a_reload(void)
{
    int64_t before = limit();

    inject("memory.limit", "{'memory': 209715200}");
    reload_systemd();
    ck_assert_int_eq(limit(), 200 * MIB);
    undo();
    ck_assert_int_eq(limit(), before);
    inject("cpu.limit", "{'cpu': 50}");
    reload_systemd();
    ck_assert_double_eq_tol(cores_usable_by(pg_postmaster(container.data)), 0.5, 0.001);
    undo();
    ck_assert_double_eq_tol(cores_usable_by(pg_postmaster(container.data)), 0.9, 0.001);
    ck_assert_int_eq(limit(), before);
}

/* The container comes back with another limit, unless systemd has one on record. */
static void the_undo_keeps_the_limits_of_a_restart(void)
{
    int64_t expected = runtime != NULL ? limit() : 250 * MIB;

    inject("memory.limit", "{'memory': 209715200}");
    stop();
    start();
    if (runtime == NULL)
        ck_assert_int_eq(
            cgroup_limit(group, &(struct cgroup_limits){.memory_bytes = expected}, NULL),
            STATUS_OK);
    undo();
    ck_assert_int_eq(limit(), expected);
}

static void a_limit_has_not_held_in_a_new_container(void)
{
    inject("memory.limit", "{'memory': 209715200}");
    stop();
    create(2);
    start();
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    ck_assert_int_eq(drive_number("over"), 0);
    undo();
}

static void pressure_ends_with_the_container(void)
{
    inject("memory.pressure", "{'usage': '25%', 'ramp': 0}");
    ck_assert_int_le(json_number(record, "limit_bytes", INT64_MAX), LIMIT_MIB * MIB);
    stop();
    start();
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    undo();
}

static void workers_of_the_node_are_outside_the_container(void)
{
    inject("cpu.burn", "{'workers': 1}");
    const char *container_group = container_cgroup(arena, group);
    int found = access(cgroup_file(arena, "cpu", container_group, "../ordeal-test"), F_OK);
    undo();
    ck_assert_int_eq(found, 0);
}

static void set_paused(bool paused)
{
    if (runtime != NULL)
        must_shell("podman %s pg", paused ? "pause" : "unpause");
    else
        ck_assert_int_eq(cgroup_freeze(group, paused, context.deadline_ns, NULL), STATUS_OK);
}

static void a_freeze_is_undone_in_a_paused_container(void)
{
    bool frozen = false;

    inject("process.freeze", "{'process': 'everything', 'method': 'cgroup'}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    set_paused(true);
    undo();
    ck_assert_int_eq(cgroup_frozen(group, &frozen, NULL), STATUS_OK);
    set_paused(false);
    ck_assert(frozen);
    must_shell("%s -t 20 -U postgres -h %s", test_postgres_program("pg_isready"), container.volume);
}

static void an_oom_kill_is_undone(void)
{
    int64_t before = limit();

    inject("memory.oom", "{'process': 'checkpointer'}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    undo();
    await_server();
    ck_assert_int_eq(limit(), before);
    must_shell("! grep 1000 /proc/%d/oom_score_adj", (int) pg_postmaster(container.data));
}

/* A cgroup namespace hides the first components of the path that the kernel logs. */
static void an_oom_kill_is_seen_after_the_container_has_ended(void)
{
    int64_t before = limit();
    struct oom_query query = {.group = strchr(group, '/') + 1};
    struct oom_kill *kills = NULL;
    size_t count = 0;

    ck_assert_int_eq(oom_log_position(&query.position, NULL), STATUS_OK);
    inject("memory.oom", "{'process': 'postmaster'}");
    drive_expect(fault, &context, record, EFFECT_ACTIVE);
    stop();
    ck_assert_int_eq(oom_log_read(arena, &query, &kills, &count, NULL), STATUS_OK);
    ck_assert_uint_gt(count, 0);
    start();
    undo();
    ck_assert_int_eq(limit(), before);
}

/* The cases share a server, because initdb takes longer than any of them. */
START_TEST(faults_in_a_container)
{
    limits_survive_a_reload();
    an_oom_kill_is_undone();
    the_undo_keeps_the_limits_of_a_restart();
    a_limit_has_not_held_in_a_new_container();
    pressure_ends_with_the_container();
    workers_of_the_node_are_outside_the_container();
    a_freeze_is_undone_in_a_paused_container();
    an_oom_kill_is_seen_after_the_container_has_ended();
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {faults_in_a_container};

    runtime = getenv("PODMAN_RUNTIME");
    return run_suite_unless(geteuid() == 0 ? NULL : "needs root", "container cgroups", 120, setup,
                            teardown, tests, 1);
}

/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The agent and its faults on a real server in a container, whose links mean nothing outside. */
#include <stdcountof.h>

#include "agents/fault/fault_record.h"
#include "agents/logs/access.h"
#include "agents/logs/sources.h"
#include "agents/postgres/postgres_local.h"
#include "faults/common/daemons.h"
#include "faults/common/services.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/os/owner.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/container.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define UNTIL(condition)                                                                           \
    for (int64_t limit_ns = deadline_in_ms(30000); !(condition);)                                  \
    ck_assert_msg(wait_more(limit_ns, 20), "%s: %s", #condition, err.message)

#define POSTGRES                                                                                   \
    "postgres -F -h 127.0.0.1 -k /tmp -c logging_collector=on -c log_destination=csvlog -c "       \
    "log_directory=/volume/pg_log 2>/dev/null"

static const struct fault_peer peer = {
    .name = "n1", .address = "127.0.0.1", .application_name = "n1"};
static struct arena *arena;
static struct test_container box;
static struct session session;
static struct fault_context context;
static struct error err;

static void setup(void)
{
    static struct power power;

    arena = arena_new();
    test_container_create(&box);
    session = (struct session){.run = "r1",
                               .node = peer.name,
                               .address = peer.address,
                               .control_address = peer.address,
                               .spool = box.directory,
                               .peers = &peer,
                               .peer_count = 1,
                               .has_database = true,
                               .is_database = true,
                               .database = {.version = test_postgres_version(),
                                            .port = 5432,
                                            .data = box.data,
                                            .container_data = "/volume/data",
                                            .bin = test_postgres_bin(),
                                            .owner = owner_in_container(arena, box.data),
                                            .superuser = "postgres",
                                            .workload = "postgres"}};
    ck_assert_int_eq(fault_context_read(arena, json_own(arena, fault_context_json(&session)),
                                        "0123abcd", deadline_in_ms(120000), &power, &context, &err),
                     STATUS_OK);
}

static void teardown(void)
{
    test_container_remove(&box);
    drive_done();
    arena_free(arena);
}

/* The first value of the result, or the error. */
static const char *sql(const char *statement)
{
    OWNED_PG PGconn *connection = NULL;
    OWNED_PG_RESULT PGresult *result = NULL;

    if (postgres_connect(&session, NULL, NULL, context.deadline_ns, &connection, &err) !=
            STATUS_OK ||
        pg_query(connection, statement, context.deadline_ns, &result, &err) != STATUS_OK)
        return err.message;
    return PQntuples(result) > 0 ? arena_strdup(arena, PQgetvalue(result, 0, 0)) : "";
}

/* The tests share one initdb. */
static void start(const char *script)
{
    must_shell("[ ! -d /tmp/initial ] || [ -d %s/base ] || cp -a /tmp/initial/. %s", box.data,
               box.volume);
    test_container_start(
        &box,
        arena_printf(arena,
                     "export PATH=%s:$PATH PGDATA=/volume/data; [ -d $PGDATA/base ] || {"
                     " initdb -kN -A trust --wal-segsize 1 -X /volume/wal >/dev/null; cd /volume;"
                     " mkdir space initial; cp -a data wal space initial; }; %s",
                     test_postgres_bin(), script));
    UNTIL(strcmp(sql("SELECT 1"), "1") == 0);
    must_shell("[ -d /tmp/initial ] || mv %s/initial /tmp", box.volume);
}

/* NULL if it failed. */
static json_t *call(const char *method, const char *params)
{
    json_t *given = json_own(arena, json_loads(params, 0, NULL));
    const struct method_call request = {
        .session = &session, .params = given, .deadline_ns = context.deadline_ns};
    json_t *reply = NULL;

    if (strstr("postgres.state postgres.preflight postgres.backlog", method) == NULL)
        json_object_set_new(given, "run", json_string(session.run));
    return direct_call(method_find(method), request, &reply, &err) == STATUS_OK
               ? json_own(arena, reply)
               : NULL;
}

static json_t *inject(const char *fault, const char *params)
{
    json_t *record = json_own(arena, drive_prepare(fault_find(fault), &context, params));

    drive_inject(fault_find(fault), &context, record);
    drive_expect(fault_find(fault), &context, record, EFFECT_ACTIVE);
    return record;
}

START_TEST(an_undo_works_while_it_runs_after_a_restart_and_while_it_is_down)
{
    enum { RUNNING, RESTARTED, DOWN };
    const char *state = "SELECT current_setting('work_mem') || count(*) FROM pg_replication_slots";

    start("exec " POSTGRES);
    ck_assert_int_eq(pg_postmaster(box.data), box.init);
    for (int when = RUNNING; when <= DOWN; when++) {
        json_t *settings = inject("postgres.settings", "{'settings': 'work_mem=77MB'}");
        json_t *slot = inject("postgres.slot", "{}");

        ck_assert_str_eq(sql(state), "77MB1");
        if (when != RUNNING)
            test_container_stop(&box);
        if (when == RESTARTED)
            start("exec " POSTGRES);
        drive_undo(fault_find("postgres.settings"), &context, settings);
        drive_undo(fault_find("postgres.slot"), &context, slot);
        if (when == DOWN)
            start("exec " POSTGRES);
        ck_assert_str_eq(sql(state), "4MB0");
    }
    inject("process.kill", "{'process': 'everything'}");
}
END_TEST

START_TEST(an_undo_on_disk_follows_no_link_to_the_host)
{
    start("exec " POSTGRES);
    json_t *slot = inject("postgres.slot", "{}");
    test_container_stop(&box);
    must_shell("cd %s && mv volume/data/pg_replslot . && ln -s $PWD/pg_replslot volume/data",
               box.directory);
    ck_assert_int_ne(fault_call_undo(fault_find("postgres.slot"), &context, slot, &err), STATUS_OK);
    must_shell("test -f %s/pg_replslot/ordeal_*/state", box.directory);
}
END_TEST

static void expect_no_service_control(void)
{
    static const char *const calls[][2] = {
        {"postgres.start", "{}"},
        {"postgres.stop", "{}"},
        {"postgres.rewind", "{\"source\": \"n2\"}"},
        {"postgres.rebuild", "{\"source\": \"n2\"}"},
        {"postgres.restore", "{\"argv\": [\"true\"], \"restore_command\": \"true\"}"}};

    for (size_t i = 0; i < countof(calls); i++)
        ck_assert_msg(call(calls[i][0], calls[i][1]) == NULL && err.code == STATUS_REFUSED &&
                          strstr(err.hint, "container") != NULL,
                      "%s: %s", calls[i][0], err.message);
}

/* It even has the server's user and working directory. */
START_TEST(a_host_process_with_the_inner_pid_is_left_alone)
{
    const struct process_spec spec = {.argv = (const char *[]){"sleep", "600", NULL},
                                      .user = session.database.owner,
                                      .directory = box.data};
    struct process other;
    struct process_id id;

    start("exec " POSTGRES);
    test_container_stop(&box);
    must_shell("chmod 755 %s && rm %s/postmaster.pid", box.directory, box.data);
    ck_assert_int_eq(process_start(&spec, &other, &err), STATUS_OK);
    ck_assert_int_eq(process_identify(other.pid, &id, &err), STATUS_OK);
    start(arena_printf(arena,
                       "while ( [ $BASHPID -lt %d ] || exec " POSTGRES " ); do :; done 2>/dev/null",
                       other.pid));
    pid_t postmaster = pg_postmaster(box.data);
    ck_assert_int_ne(postmaster, other.pid);
    ck_assert_int_eq(pg_host_pid(box.data, other.pid), postmaster);
    ck_assert_int_eq(json_number(call("postgres.state", "{}"), "pid", 0), postmaster);
    expect_no_service_control();
    session.database.container_data = NULL;
    session.database.owner = "nobody";
    expect_no_service_control();
    inject("process.kill", "{'process': 'postmaster'}");
    test_container_stop(&box);
    session.database.owner = owner_of(arena, box.data);
    expect_no_service_control();
    ck_assert(process_alive(id));
    process_kill(&other);
}
END_TEST

static void expect_logs(void)
{
    const struct log_access logs = {arena, (const char *[]){NULL}, TEST_CONTAINER_USER, true};
    const char *link = arena_printf(arena, "%s/pg_log/postgresql-1.csv", box.volume);
    OWNED_JSON json_t *source = json_object();
    OWNED_FD int fd = -1;
    struct stat info;

    log_source_of_postgresql(&session, source);
    ck_assert_pstr_eq(json_object_iter_key(json_object_iter(json_object_get(source, "files"))),
                      arena_printf(arena, "%s/pg_log/postgresql-*.csv*", box.volume));
    must_shell("touch /tmp/postgresql.log && ln -s /tmp/postgresql.log %s", link);
    ck_assert_int_eq(log_access_open(&logs, link, NULL, &fd, &info, &err), STATUS_REFUSED);
}

START_TEST(paths_and_programs_are_those_of_the_container)
{
    OWNED_JSON json_t *paths = json_array();
    OWNED_PG PGconn *connection = NULL;
    char folder[256];

    start(POSTGRES " & disown; sleep 600; : /patroni");
    ck_assert_str_eq(sql("CREATE TABLESPACE s LOCATION '/volume/space'"), "");
    ck_assert_str_eq(sql("CREATE TABLE public.t TABLESPACE s AS SELECT 1; CHECKPOINT"), "");
    fault_add_paths(PATHS_DATA, &context, paths);
    ck_assert_pstr_eq(json_string_value(json_array_get(paths, 1)),
                      arena_printf(arena, "%s/wal", box.volume));
    ck_assert_pstr_eq(json_string_value(json_array_get(paths, 2)),
                      arena_printf(arena, "%s/space", box.volume));
    ck_assert_ptr_nonnull(json_text(call("postgres.state", "{}"), "birth_times", NULL));
    ck_assert_uint_eq(json_array_size(json_object_get(call("postgres.backlog", "{}"), "volumes")),
                      3);
    ck_assert_msg(call("postgres.preflight", "{}") != NULL, "%s", err.message);
    ck_assert(postgres_socket_folder(&session, folder, sizeof folder));
    ck_assert_int_eq(
        postgres_connect(&session, folder, NULL, context.deadline_ns, &connection, &err),
        STATUS_OK);
    expect_logs();
    must_shell("echo damage | dd of=$(echo %s/space/*/*/*) bs=1 seek=4000 conv=notrunc",
               box.volume);
    ck_assert_msg(json_number(call("postgres.pages", "{}"), "bad", 0) == 1, "%s", err.message);
    ck_assert_str_eq(sql("CREATE SCHEMA ordeal; COMMENT ON SCHEMA ordeal IS '" POSTGRES_SCHEMA_MARK
                         "'; CREATE TABLE ordeal.journal TABLESPACE s AS SELECT generate_series(1, "
                         "999) AS i; CHECKPOINT"),
                     "");
    ck_assert_str_eq(sql("UPDATE ordeal.journal SET i = 0"), "");
    inject("node.torn-write", "{}");
    ck_assert_pstr_eq(json_text(call("postgres.state", "{}"), "control_state", NULL),
                      "in production");
}
END_TEST

START_TEST(daemons_are_found_in_their_container)
{
    struct test_container other;
    struct daemon_processes found = {0};
    struct forecast forecast = {0};

    must_shell("echo 'import os, time; os.wait() if os.fork() else time.sleep(600)' >%s/patroni",
               box.volume);
    test_container_create(&other);
    test_container_start(&other, "cp /bin/sleep /tmp/etcd; exec /tmp/etcd 600");
    UNTIL(daemon_find(arena, "etcd", &found, &err) == STATUS_OK);
    ck_assert_int_eq(found.items[0].pid, other.init);
    test_container_start(&box,
                         "cp /bin/sleep /tmp/etcd; /tmp/etcd 600 & exec python3 /volume/patroni");
    UNTIL(daemon_find(arena, "etcd", &found, &err) == STATUS_CONFLICT);
    UNTIL(daemon_find_manager(arena, "patroni", box.data, &found, &err) == STATUS_OK);
    ck_assert_int_eq(process_parent(found.items[0]), box.init);
    ck_assert_int_eq(daemon_find_manager(arena, "patroni", other.data, &found, &err),
                     STATUS_NOT_FOUND);
    service_forecast(&context, "patroni", UNIT_KILLED, &forecast);
    ck_assert_uint_eq(forecast.impact, IMPACT_SERVER);
    inject("process.kill", "{'process': 'patroni'}");
    UNTIL(container_of(box.data) == 0);
    test_container_remove(&other);
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_host_process_with_the_inner_pid_is_left_alone,
                                  an_undo_works_while_it_runs_after_a_restart_and_while_it_is_down,
                                  an_undo_on_disk_follows_no_link_to_the_host,
                                  paths_and_programs_are_those_of_the_container,
                                  daemons_are_found_in_their_container};

    return run_suite_unless(throwaway_isolate(), "postgres container", 120, setup, teardown, tests,
                            countof(tests));
}

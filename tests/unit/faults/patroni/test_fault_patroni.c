/* SPDX-License-Identifier: MIT */
/* tier: full */
/* takes: 300 s */
/*
 * The REST API, the faults that use it and residue, on a real Patroni cluster with TLS and basic
 * authentication (tests/support/patroni_pair). The cases share the cluster, and run in order.
 */
#include <check.h>
#include <libgen.h>
#include <limits.h>
#include <stdcountof.h>
#include <string.h>

#include "agents/fault/fault_record.h"
#include "agents/fingerprint/fingerprint.h"
#include "faults/patroni/patroni_change.h"
#include "faults/patroni/patroni_edit.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/rpc/rpc.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/agents/residue_case.h"
#include "tests/support/commands.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define HERE "/tmp/pair/"
#define PAIR "/tmp/patroni_pair "
#define BIN "/var/cache/ordeal/patroni/bin"

enum { N1, N2, CALL_MS = 55000 };

static const struct topology_node nodes[] = {
    {.name = "n1", .application_name = "n1", .address = "10.9.0.1"},
    {.name = "n2", .application_name = "n2", .address = "10.9.0.2"}};
static struct arena *arena;
static struct session *sessions[2];
static json_t *original;

static json_t *parsed(const char *text)
{
    char *json = arena_strdup(arena, text);

    drive_quotes(text, json);
    return json_loads(json, 0, NULL);
}

static struct session *session_of(size_t node)
{
    struct session *session = NULL;
    struct error err = {0};
    OWNED_JSON json_t *params = parsed(arena_printf(
        arena,
        "{'protocol': %d, 'run': 'r', 'lease_ms': 5000, 'power': null,"
        " 'node': {'name': '%s', 'address': '%s', 'serves_database': true},"
        " 'peers': [{'name': 'n1', 'address': '10.9.0.1'}, {'name': 'n2', 'address': '10.9.0.2'}],"
        " 'endpoint': {'hosts': ['n1', 'n2'], 'managed': false},"
        " 'database': {'version': 15, 'port': 5432, 'data': '" HERE "%s', 'bin': '/bin',"
        "  'superuser': {'user': 'admin', 'password_file': '" HERE "admin.password'},"
        "  'workload': {'user': 'admin', 'database': 'postgres'}},"
        " 'ha': {'may_restart': false, 'process': 'patroni', 'api': {'port': 8008, 'tls': true,"
        "  'ca': '" HERE "ca.crt', 'certificate': '" HERE "client.crt', 'user': 'api',"
        "  'key': '" HERE "client.key', 'password_file': '" HERE "api.password'}}}",
        RPC_PROTOCOL, nodes[node].name, nodes[node].address, nodes[node].name));

    ck_assert_msg(session_new("/tmp", params, &session, &err) == STATUS_OK, "%s", err.message);
    session->control_address = "10.9.0.254";
    return session;
}

static void release(void *json)
{
    json_decref(json);
}

static json_t *kept(json_t *json)
{
    arena_adopt(arena, json, release);
    return json;
}

/* As the agent of that node makes it, with a new deadline. */
static struct fault_context *on(size_t node)
{
    static int count;
    struct fault_context *context = arena_alloc(arena, sizeof *context);

    ck_assert_int_eq(fault_context_read(arena, kept(fault_context_json(sessions[node])),
                                        arena_printf(arena, "test-%d", ++count),
                                        deadline_in_ms(CALL_MS),
                                        arena_alloc(arena, sizeof(struct power)), context, NULL),
                     STATUS_OK);
    return context;
}

static enum status try_call(size_t node, const char *name, const char *params, json_t **ret_result,
                            struct error *err)
{
    struct method_call call = {.session = sessions[node],
                               .params = kept(parsed(params)),
                               .deadline_ns = deadline_in_ms(CALL_MS)};

    ck_assert_int_eq(
        protocol_read_request(arena, protocol_find(name), call.params, &call.request, NULL),
        STATUS_OK);
    return method_find(name)->call(&call, ret_result, err);
}

static json_t *call(size_t node, const char *name, const char *params)
{
    json_t *result = NULL;
    struct error err = {0};

    ck_assert_msg(try_call(node, name, params, &result, &err) == STATUS_OK, "%s", err.message);
    return kept(result);
}

static json_t *config_now(void)
{
    struct patroni_target target;
    json_t *config = NULL;
    struct error err = {0};

    ck_assert_int_eq(patroni_local(on(N2), &target, NULL), STATUS_OK);
    ck_assert_msg(patroni_get_config(&target, deadline_in_ms(CALL_MS), &config, NULL, &err) ==
                      STATUS_OK,
                  "%s", err.message);
    return kept(config);
}

static void expect_original(void)
{
    const json_t *now = config_now();

    ck_assert_msg(json_equal(now, original), "%s", patroni_value_text(arena, now));
}

static const char *query(size_t node, const char *sql)
{
    struct pg_target target =
        session_target(sessions[node], nodes[node].address, SESSION_SUPERUSER);
    OWNED_PG PGconn *connection = NULL;
    struct error err = {0};
    char value[256] = "";
    enum status status = pg_connect(&target, deadline_in_ms(CALL_MS), &connection, &err);

    if (status == STATUS_OK)
        status = pg_query_text(connection, sql, deadline_in_ms(CALL_MS), value, sizeof value, &err);
    ck_assert_msg(status == STATUS_OK, "%s", err.message);
    return arena_strdup(arena, value);
}

static void expect_value(size_t node, const char *sql, const char *expected)
{
    ck_assert_str_eq(query(node, sql), expected);
}

static json_t *inject(const char *name, size_t node, const char *params)
{
    json_t *record = kept(drive_prepare(fault_find(name), on(node), params));

    drive_inject(fault_find(name), on(node), record);
    return record;
}

static void undo(const char *name, size_t node, const json_t *record)
{
    drive_undo(fault_find(name), on(node), record);
    drive_expect(fault_find(name), on(node), record, EFFECT_ABSENT);
}

static void setup(void)
{
    arena = arena_new();
    sessions[N1] = session_of(N1);
    sessions[N2] = session_of(N2);
    original = config_now();
}

static void teardown(void)
{
    drive_done();
    session_free(sessions[N1]);
    session_free(sessions[N2]);
    arena_free(arena);
}

/* --- the API --------------------------------------------------------------------------------- */

START_TEST(a_node_reaches_its_patroni_on_its_address_or_on_loopback)
{
    struct error err = {0};
    json_t *result = NULL;

    setenv("https_proxy", "http://127.0.0.1:1", 1);
    for (size_t i = 0; i < 2; i++) {
        const json_t *answer = call(i, "ha.request", "{'path': '/patroni'}");
        ck_assert_int_eq(json_number(answer, "status", 0), 200);
        ck_assert_str_eq(json_string_value(patroni_value(answer, "body.patroni.name")),
                         nodes[i].name);
    }
    ck_assert_int_eq(try_call(N1, "ha.request", "{'path': '/restart'}", &result, NULL),
                     STATUS_INVALID);
    sessions[N2]->ha.api.ca = HERE "other-ca.crt";
    ck_assert_int_eq(try_call(N2, "ha.request", "{'path': '/patroni'}", &result, &err),
                     STATUS_UNREACHABLE);
    ck_assert_msg(strstr(err.message, "certificate") != NULL, "%s", err.message);
}
END_TEST

static const char *watchdog_of(size_t node)
{
    const char *pid = fingerprint_text(arena, arena_printf(arena, HERE "%s.pid", nodes[node].name));
    const char *device = "";

    ck_assert_int_eq(
        node_manager_patroni.watchdog(arena, (pid_t) strtol(pid, NULL, 10), &device, NULL),
        STATUS_OK);
    return device;
}

START_TEST(an_open_watchdog_is_found)
{
    ck_assert_pstr_eq(watchdog_of(N1), HERE "watchdog");
    ck_assert_ptr_null(watchdog_of(N2));
}
END_TEST

/* Patroni is not reloaded, so only the attempt sees the entry. */
static void expect_rewind_login(const char *entry, const char *outcome)
{
    must_shell("sed -i '/^  authentication:$/a\\    %s' " HERE "n2.yml", entry);
    const json_t *result = call(N2, "ha.rewind-logins", "{}");
    OWNED_MEMORY char *text = json_dumps(result, 0);

    assert_reply("ha.rewind-logins", result);
    must_shell("sed -i '/^    rewind:/d' " HERE "n2.yml");
    ck_assert_msg(strstr(text, outcome) != NULL && strstr(text, "-secret") == NULL, "%s", text);
    ck_assert(json_flag(result, "use_pg_rewind", false));
}

START_TEST(the_rewind_login_is_tried_as_patroni_would)
{
    expect_rewind_login("", "[{\"member\": \"n1\", \"error\": null, \"denied\": null, "
                            "\"replication\": {\"node\": \"n1\", \"error\": null, "
                            "\"refused\": false}}]");
    expect_rewind_login("rewind: {username: admin, password: wrong-secret}",
                        "\"error\": \"password authentication failed for user");
    expect_rewind_login("rewind: {username: admin, password: null}", "no password supplied");
    expect_rewind_login("rewind: {username: admin, password: admin-secret, sslmode: require}",
                        "SSL was required");
    expect_rewind_login("rewind: {username: replicator, password: replicator-secret}",
                        "\"denied\": \"pg_ls_dir(");
}
END_TEST

START_TEST(wrong_credentials_are_found_before_anything_is_changed)
{
    const struct fault *fault = fault_find("patroni.config");
    struct fault_context *context = on(N1);
    struct error err = {0};

    context->ha.api.password_file = HERE "wrong.password";
    drive_expect_unsupported(fault, context, "{'settings': 'ttl=70'}", "401");
    drive_expect_unsupported(fault_find("postgres.slot"), context, "{}", "401");
    context->ha.api.certificate = context->ha.api.key = NULL;
    ck_assert_int_eq(patroni_change_supported(context, &err), STATUS_UNSUPPORTED);
    ck_assert(strstr(err.message, "403") != NULL && strstr(err.hint, "password-file") != NULL);
    expect_original();
}
END_TEST

/* --- patroni.config -------------------------------------------------------------------------- */

START_TEST(the_configuration_is_applied_everywhere_and_restored_exactly)
{
    const struct fault *fault = fault_find("patroni.config");
    const json_t *record =
        inject(fault->name, N1,
               "{'settings': 'failsafe_mode=true, ttl=70; postgresql.parameters.work_mem=2MB'}");

    drive_expect(fault, on(N1), record, EFFECT_ACTIVE);
    ck_assert(json_is_true(patroni_value(config_now(), "failsafe_mode")));
    expect_value(N2, "SHOW work_mem", "2MB");
    undo(fault->name, N1, record);
    expect_value(N2, "SHOW work_mem", "4MB");
    expect_original();
    undo(fault->name, N1, record);
    expect_original();
}
END_TEST

/* Needs the host alone: this check waits only 2 s for Patroni, and then leaves it to `prepare`. */
START_TEST(a_change_without_effect_is_refused_before_the_run)
{
    const struct fault *fault = fault_find("patroni.config");

    drive_expect_unsupported(fault, on(N1), "{'settings': 'retry_timeout=30'}", "override");
    drive_expect_unsupported(fault, on(N1),
                             "{'settings': 'postgresql.parameters.shared_buffers=1MB'}", "restart");
}
END_TEST

START_TEST(what_patroni_yml_overrides_is_not_active)
{
    const json_t *record =
        inject("patroni.config", N1, "{'settings': 'postgresql.parameters.temp_buffers=2MB'}");

    drive_expect(fault_find("patroni.config"), on(N1), record, EFFECT_PARTIAL);
    ck_assert_ptr_nonnull(strstr(drive_text(), "patroni.yml"));
    undo("patroni.config", N1, record);
    expect_original();
}
END_TEST

START_TEST(an_undo_asks_another_member_when_its_own_is_dead)
{
    const struct fault_context bare = {.node = "n1", .deadline_ns = deadline_in_ms(CALL_MS)};
    const json_t *record = inject("patroni.config", N1, "{'settings': 'check_timeline=true'}");

    must_shell(PAIR "kill n1");
    drive_undo(fault_find("patroni.config"), &bare, record);
    expect_original();
    /* with one Patroni left on this host, the method knows which one is meant */
    ck_assert(json_is_null(json_object_get(call(N2, "ha.watchdog", "{}"), "device")));
    must_shell(PAIR "start n1; until " BIN "/patronictl -c " HERE
                    "n1.yml reload --force pair n1 2>&1 | grep -q received; do sleep 0.2; done");
}
END_TEST

/* --- settings and slots ---------------------------------------------------------------------- */

START_TEST(a_setting_of_one_node_keeps_alter_system)
{
    const struct fault *fault = fault_find("postgres.settings");
    const json_t *record = inject(
        fault->name, N2, "{'settings': 'work_mem=64kB; shared_buffers=16MB', 'restart': true}");

    drive_expect(fault, on(N2), record, EFFECT_ACTIVE);
    expect_value(N2, "SHOW shared_buffers", "16MB");
    expect_value(N1, "SHOW work_mem", "4MB");
    expect_original();
    undo(fault->name, N2, record);
    expect_value(N2, "SHOW shared_buffers", "128MB");
    drive_expect_unsupported(fault, on(N1), "{'settings': 'synchronous_standby_names=x'}",
                             "synchronous_mode");
    drive_expect_unsupported(fault, on(N1), "{'settings': 'max_connections=10', 'restart': true}",
                             "25");
    drive_expect_unsupported(fault, on(N1), "{'settings': 'max_connections=50'}", "start");
    must_shell(PAIR "healthy");
}
END_TEST

START_TEST(what_patroni_controls_goes_through_the_dcs)
{
    static const char params[] =
        "{'settings': 'max_replication_slots=6; work_mem=64kB', 'restart': true}";
    const struct fault *fault = fault_find("postgres.settings");
    const json_t *first = inject(fault->name, N1, params),
                 *second = inject(fault->name, N2, params);

    drive_expect(fault, on(N1), first, EFFECT_ACTIVE);
    drive_expect(fault, on(N2), second, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), "cluster-wide"));
    expect_value(N1, "SHOW max_replication_slots", "6");
    undo(fault->name, N1, first);
    expect_value(N1, "SHOW max_replication_slots", "10");
    expect_value(N2, "SHOW max_replication_slots", "10");
    undo(fault->name, N2, second);
    expect_value(N2, "SHOW work_mem", "4MB");
    expect_original();
    must_shell(PAIR "healthy");
}
END_TEST

/* A standby that kept the lower limit would stop its recovery when the primary's is restored. */
START_TEST(a_standby_that_restarted_meanwhile_gets_its_limit_back)
{
    const struct fault *fault = fault_find("postgres.settings");
    const json_t *record =
        inject(fault->name, N1, "{'settings': 'max_connections=50', 'restart': true}");
    const struct fault_context *standby = on(N2);
    const char *lsn = query(N1, "SELECT pg_current_wal_lsn()");

    drive_expect(fault, on(N1), record, EFFECT_ACTIVE);
    expect_value(N2, "SHOW max_connections", "100");
    while (strcmp(query(N2, arena_printf(arena, "SELECT pg_last_wal_replay_lsn() >= '%s'", lsn)),
                  "t") != 0)
        ck_assert(!deadline_passed(standby->deadline_ns));
    ck_assert_int_eq(standby->restart(standby->restart_argument, standby->deadline_ns, NULL),
                     STATUS_OK);
    expect_value(N2, "SHOW max_connections", "50");
    undo(fault->name, N1, record);
    expect_value(N1, "SHOW max_connections", "100");
    expect_value(N2, "SHOW max_connections", "100");
    expect_original();
    must_shell(PAIR "healthy");
}
END_TEST

/* Patroni lists the slots again after a restart. The slot `unknown` shows that it has. */
START_TEST(patroni_leaves_the_slot_of_a_fault_alone)
{
    static const char slots[] =
        "SELECT count(*) FROM pg_replication_slots WHERE slot_name ~ '^ordeal'";
    const json_t *first = inject("postgres.slot", N1, "{'kind': 'logical'}");
    const json_t *second = inject("postgres.slot", N2, "{}");
    const struct fault_context *context = on(N1);

    query(N1, "SELECT pg_create_physical_replication_slot('unknown')");
    undo("postgres.slot", N2, second);
    ck_assert_int_eq(context->restart(context->restart_argument, context->deadline_ns, NULL),
                     STATUS_OK);
    while (
        strcmp(query(N1, "SELECT count(*) FROM pg_replication_slots WHERE slot_name = 'unknown'"),
               "0") != 0)
        ck_assert(!deadline_passed(context->deadline_ns));
    expect_value(N1, slots, "1");
    undo("postgres.slot", N1, first);
    expect_value(N1, slots, "0");
    expect_original();
    must_shell(PAIR "healthy");
}
END_TEST

/* --- residue --------------------------------------------------------------------------------- */

static json_t *fingerprint_of_node(void *node)
{
    const struct method_call method = {.session =
                                           sessions[(const struct topology_node *) node - nodes],
                                       .deadline_ns = deadline_in_ms(CALL_MS)};
    json_t *fingerprint = json_object();

    ck_assert_int_eq(fingerprint_postgres(&method, fingerprint, NULL), STATUS_OK);
    ck_assert_int_eq(fingerprint_manager(&method, fingerprint, NULL), STATUS_OK);
    return fingerprint;
}

static void *const n1 = (void *) (uintptr_t) &nodes[N1];

static struct residue_question question_of_n1(void)
{
    static const struct topology topology = {
        .nodes = (struct topology_node *) (uintptr_t) nodes,
        .node_count = 2,
        .database = {.port = 5432,
                     .superuser = {.user = "admin", .password_file = HERE "admin.password"}}};

    return (struct residue_question){
        .topology = &topology, .node = n1, .manager = ha_find("observe")};
}

static const struct residue_case leftovers[] = {
    {.name = "a changed and a new key",
     .plant = "patronictl edit-config --force --set ttl=61 --set failsafe_mode=true",
     .class = "patroni_config",
     .text = "ttl in Patroni's dynamic configuration: changed from 60 to 61",
     .remedy = "patronictl edit-config --force --set 'ttl=60' pair",
     .count = 2},
    {.name = "a line in Patroni's file",
     .plant = "echo 'jit = off' >>" HERE "n1/postgresql.conf",
     .class = "file_settings",
     .text = "setting jit",
     .remedy = "patronictl reload --force pair n1"},
    {.name = "a setting that only a restart changes",
     .plant =
         "echo 'max_files_per_process = 500' >>" HERE "n1/postgresql.auto.conf;"
         "patronictl restart --force pair n1; sed -i /max_files/d " HERE "n1/postgresql.auto.conf",
     .class = "settings",
     .text = "setting max_files_per_process in effect",
     .remedy = "patronictl restart --force pair n1"},
    {.name = "ALTER SYSTEM",
     .plant = "echo 'jit = off' >>" HERE "n1/postgresql.auto.conf",
     .class = "file_settings",
     .text = "setting jit",
     .remedy = "PGPASSWORD=\"$(head -n 1 " HERE "admin.password)\" psql -X -p 5432 -h 10.9.0.1"},
};

START_TEST(what_is_left_is_named_and_removed_by_its_remedy)
{
    const json_t *before = kept(fingerprint_of_node(n1));

    ck_assert_ptr_null(strstr(patroni_value_text(arena, before), "hidden-token"));
    setenv("PATH", BIN ":/usr/bin:/bin", 1);
    setenv("PATRONICTL_CONFIG_FILE", HERE "n1.yml", 1);
    for (size_t i = 0; i < countof(leftovers); i++)
        residue_case_run(&leftovers[i], fingerprint_of_node, n1, question_of_n1());
}
END_TEST

START_TEST(an_undo_fails_until_the_dcs_answers)
{
    const struct fault *fault = fault_find("patroni.config");
    const json_t *before = kept(fingerprint_of_node(n1));
    const json_t *record = inject(fault->name, N1, "{'settings': 'failsafe_mode=true'}");

    must_shell(PAIR "kill etcd");
    ck_assert_int_eq(fault_call_undo(fault, on(N1), record, NULL), STATUS_UNREACHABLE);
    drive_expect(fault, on(N1), record, EFFECT_UNKNOWN);
    ck_assert(json_is_string(json_object_get(kept(fingerprint_of_node(n1)), "patroni_unknown")));
    ck_assert(residue_is_blind(
        kept(residue_compared(question_of_n1(), before, kept(fingerprint_of_node(n1))))));
    must_shell(PAIR "start etcd");
    for (int64_t limit_ns = deadline_in_ms(CALL_MS);
         fault_call_undo(fault, on(N1), record, NULL) != STATUS_OK;)
        ck_assert(!deadline_passed(limit_ns));
    expect_original();
    must_shell(PAIR "healthy");
}
END_TEST

START_TEST(a_first_demotion_leaves_no_residue)
{
    const json_t *before = kept(fingerprint_of_node(n1));

    ck_assert_ptr_null(patroni_value(before, "file_settings.recovery_target_lsn"));
    ck_assert_int_eq(
        json_number(call(N1, "ha.switchover", "{'run': 'r', 'leader': 'n2'}"), "status", 0), 412);
    const json_t *answer =
        call(N1, "ha.switchover", "{'run': 'r', 'leader': 'n1', 'candidate': 'n2'}");
    ck_assert_msg(json_number(answer, "status", 0) == 200, "%s", json_text(answer, "body", ""));
    must_shell(PAIR "healthy");
    ck_assert_ptr_nonnull(
        patroni_value(kept(fingerprint_of_node(n1)), "file_settings.recovery_target_lsn"));
    residue_expect_clean("demotion", before, fingerprint_of_node, n1, question_of_n1());
}
END_TEST

static void start_cluster(void)
{
    static bool started;
    char self[PATH_MAX] = "";

    if (started)
        return;
    started = true;
    ck_assert_int_gt(readlink("/proc/self/exe", self, sizeof self - 1), 0);
    must_shell("ln -sf ../../../../ordeal-http %s/ordeal-http", dirname(self));
    OWNED_MEMORY char *script = realpath("tests/support/patroni_pair", NULL);
    ck_assert_ptr_nonnull(script);
    must_shell("cp %s " PAIR "; PG_BIN=%s " PAIR "up", script, test_postgres_bin());
}

static TCase *add_cases(Suite *suite, const char *name, const TTest *const *tests, size_t count)
{
    TCase *cases = tcase_create(name);

    tcase_set_timeout(cases, 180);
    tcase_add_unchecked_fixture(cases, start_cluster, NULL);
    tcase_add_checked_fixture(cases, setup, teardown);
    for (size_t i = 0; i < count; i++)
        if (is_selected(tests[i]))
            tcase_add_test(cases, tests[i]);
    suite_add_tcase(suite, cases);
    return cases;
}

int main(void)
{
    const TTest *const tests[] = {a_node_reaches_its_patroni_on_its_address_or_on_loopback,
                                  an_open_watchdog_is_found,
                                  the_rewind_login_is_tried_as_patroni_would,
                                  wrong_credentials_are_found_before_anything_is_changed,
                                  the_configuration_is_applied_everywhere_and_restored_exactly,
                                  what_patroni_yml_overrides_is_not_active,
                                  an_undo_asks_another_member_when_its_own_is_dead,
                                  a_setting_of_one_node_keeps_alter_system,
                                  what_patroni_controls_goes_through_the_dcs,
                                  a_standby_that_restarted_meanwhile_gets_its_limit_back,
                                  patroni_leaves_the_slot_of_a_fault_alone,
                                  what_is_left_is_named_and_removed_by_its_remedy,
                                  an_undo_fails_until_the_dcs_answers,
                                  a_first_demotion_leaves_no_residue};
    const char *why = access(BIN "/patroni", X_OK) == 0 ? throwaway_isolate()
                                                        : "Patroni is not installed (make patroni)";
    Suite *suite = suite_create("faults under Patroni");

    if (why != NULL) {
        printf("not run: %s\n", why);
        return 0;
    }
    TCase *timed = add_cases(suite, "timed", &a_change_without_effect_is_refused_before_the_run, 1);
    tcase_set_tags(timed, "alone");
    add_cases(suite, "on one cluster", tests, countof(tests));
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_VERBOSE);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* An HA manager that has an API and a DCS, but is not Patroni, gets none of Patroni's requests. */
#include <arpa/inet.h>
#include <fcntl.h>
#include <libgen.h>
#include <limits.h>
#include <signal.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/wait.h>

#include "agents/fault/fault_record.h"
#include "agents/fingerprint/fingerprint.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/data/json.h"
#include "lib/rpc/rpc.h"
#include "tests/support/agents/direct_call.h"
#include "tests/support/commands.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define REQUESTS "/tmp/requests"

enum { API_PORT = 8008, CALL_MS = 30000 };

static struct throwaway server;
static struct arena *arena;
static struct session *session;
static pid_t api;

/* Records each request, and answers with an error. */
static void serve(int listener)
{
    static const char answer[] = "HTTP/1.0 404 Not Found\r\n\r\n";
    int record = open(REQUESTS, O_WRONLY | O_APPEND);

    for (char text[4096];;) {
        OWNED_FD int client = accept(listener, NULL, NULL);
        ssize_t length = read(client, text, sizeof text);

        if (length > 0 && file_write_all(record, text, (size_t) length))
            file_write_all(client, answer, strlen(answer));
    }
}

static void start_api(void)
{
    const struct sockaddr_in address = {
        .sin_family = AF_INET, .sin_port = htons(API_PORT), .sin_addr = {htonl(INADDR_LOOPBACK)}};
    OWNED_FD int listener = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    must_shell(": >" REQUESTS);
    ck_assert_int_eq(setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    ck_assert_int_eq(bind(listener, (const struct sockaddr *) &address, sizeof address), 0);
    ck_assert_int_eq(listen(listener, 8), 0);
    api = fork();
    ck_assert_int_ge(api, 0);
    if (api == 0)
        serve(listener);
}

static json_t *parsed(const char *text)
{
    char *json = arena_strdup(arena, text);

    drive_quotes(text, json);
    return json_own(arena, json_loads(json, 0, NULL));
}

static void open_session(const char *process)
{
    struct error err = {0};
    const json_t *params = parsed(
        arena_printf(arena,
                     "{'protocol': %d, 'run': 'r', 'lease_ms': 5000, 'power': null,"
                     " 'node': {'name': 'n1', 'address': '127.0.0.1', 'serves_database': true},"
                     " 'peers': [{'name': 'n1', 'address': '127.0.0.1', 'dcs': true}],"
                     " 'endpoint': {'hosts': ['n1'], 'managed': false},"
                     " 'database': {'version': 15, 'port': 5432, 'data': '%s', 'bin': '/bin',"
                     "  'superuser': {'user': 'postgres'}, 'workload': {'user': 'postgres', "
                     "'database': 'postgres'}},"
                     " 'ha': {'may_restart': false, 'process': '%s', 'dcs_port': 2379,"
                     "  'api': {'port': %d, 'tls': false}}}",
                     RPC_PROTOCOL, server.data, process, API_PORT));

    ck_assert_msg(session_new("/tmp", params, &session, &err) == STATUS_OK, "%s", err.message);
    session->control_address = "127.0.0.1";
}

static void setup(void)
{
    char self[PATH_MAX] = "";

    ck_assert_int_gt(readlink("/proc/self/exe", self, sizeof self - 1), 0);
    must_shell("ln -sf ../../../ordeal-http %s/ordeal-http", dirname(self));
    arena = arena_new();
    throwaway_start(&server);
    start_api();
}

static void teardown(void)
{
    kill(api, SIGKILL);
    waitpid(api, NULL, 0);
    throwaway_stop(&server);
    drive_done();
    session_free(session);
    arena_free(arena);
}

/* As an undo reads it from the fault's record. */
static struct fault_context *context(void)
{
    struct fault_context *made = arena_alloc(arena, sizeof *made);

    ck_assert_int_eq(fault_context_read(arena, json_own(arena, fault_context_json(session)),
                                        "test-1", deadline_in_ms(CALL_MS),
                                        arena_alloc(arena, sizeof(struct power)), made, NULL),
                     STATUS_OK);
    return made;
}

static enum status call(const char *name, const char *params)
{
    OWNED_JSON json_t *reply = NULL;

    return direct_call(method_find(name),
                       (struct method_call){.session = session,
                                            .params = parsed(params),
                                            .deadline_ns = deadline_in_ms(CALL_MS)},
                       &reply, NULL);
}

static const json_t *fingerprint(void)
{
    const struct method_call method = {.session = session, .deadline_ns = deadline_in_ms(CALL_MS)};
    json_t *taken = json_own(arena, json_object());

    ck_assert_int_eq(fingerprint_postgres(&method, taken, NULL), STATUS_OK);
    ck_assert_ptr_nonnull(json_object_get(taken, "roles"));
    ck_assert_int_eq(fingerprint_manager(&method, taken, NULL), STATUS_OK);
    return taken;
}

static void inject_and_undo(const char *name, const char *params)
{
    const struct fault *fault = fault_find(name);
    OWNED_JSON json_t *record = drive_prepare(fault, context(), params);

    drive_inject(fault, context(), record);
    drive_expect(fault, context(), record, EFFECT_ACTIVE);
    drive_undo(fault, context(), record);
    drive_expect(fault, context(), record, EFFECT_ABSENT);
}

START_TEST(another_manager_is_sent_nothing)
{
    open_session("stolon-keeper");
    ck_assert(context()->restart == NULL);
    inject_and_undo("postgres.slot", "{}");
    inject_and_undo("postgres.settings", "{'settings': 'synchronous_standby_names=x'}");
    drive_expect_unsupported(fault_find("postgres.settings"), context(),
                             "{'settings': 'max_connections=50', 'restart': true}",
                             "does not restart");
    drive_expect_unsupported(fault_find("patroni.config"), context(), "{'settings': 'ttl=70'}",
                             "not a database node managed by Patroni");
    ck_assert_int_eq(call("ha.request", "{'path': '/config'}"), STATUS_UNSUPPORTED);
    ck_assert_int_eq(call("ha.switchover", "{'run': 'r', 'leader': 'n1'}"), STATUS_UNSUPPORTED);
    ck_assert_int_eq(call("ha.watchdog", "{}"), STATUS_UNSUPPORTED);
    ck_assert_int_eq(call("ha.rewind-logins", "{}"), STATUS_UNSUPPORTED);
    ck_assert_ptr_null(json_object_get(fingerprint(), "patroni_unknown"));
    ck_assert_str_eq(fingerprint_text(arena, REQUESTS), "");
}
END_TEST

/* This also shows that the server above would have seen a request. */
START_TEST(patroni_is_found_by_the_name_of_its_process)
{
    open_session("patroni");
    const struct fault_context *managed = context();
    ck_assert_int_eq(managed->restart(managed->restart_argument, managed->deadline_ns, NULL),
                     STATUS_FAILED);
    ck_assert_ptr_nonnull(json_object_get(fingerprint(), "patroni_unknown"));
    ck_assert_int_eq(call("ha.watchdog", "{}"), STATUS_NOT_FOUND);
    ck_assert_ptr_nonnull(strstr(fingerprint_text(arena, REQUESTS), "POST /restart"));
    ck_assert_ptr_nonnull(strstr(fingerprint_text(arena, REQUESTS), "GET /cluster"));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {another_manager_is_sent_nothing,
                                  patroni_is_found_by_the_name_of_its_process};

    return run_suite_unless(throwaway_isolate(), "other HA managers", 120, setup, teardown, tests,
                            countof(tests));
}

/* SPDX-License-Identifier: MIT */
/* tier: full */
/* User loads on a real agent: what they may do and see, and that nothing of them stays. */
#include <fcntl.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/commands.h"
#include "tests/support/suite.h"

#define POLICY "schema: ordeal/policy-1\n"
#define ALLOW_SH POLICY "load-commands: [[/bin/sh, -c, '*'], [/no/such/program]]\n"
#define PASSWORD "s3:cr\\et"

enum { WAIT_MS = 30000, LOG_BYTES = 8 * 1024 * 1024 };

static struct arena *arena;
static struct agent_peer *peer;
static char folder[64];

static const char *own_file(const char *name)
{
    return arena_printf(arena, "%s/%s", folder, name);
}

/* The workload's user has a password; the endpoint's hosts are n1 and n2. */
static void open_session(bool managed)
{
    json_t *session = agent_session("run-1", 5000, folder);

    json_object_set_new(json_object_get(json_object_get(session, "database"), "workload"),
                        "password_file", json_string(own_file("pass")));
    json_array_append_new(json_object_get(session, "peers"),
                          json_pack("{s:s, s:s}", "name", "n2", "address", "127.0.0.2"));
    json_object_set_new(session, "endpoint",
                        json_pack("{s:[s, s], s:b}", "hosts", "n1", "n2", "managed", managed));
    peer = agent_peer_new("control");
    json_decref(agent_call(peer, "session.open", session));
}

/* No server listens in its network namespace. */
static void setup(void)
{
    arena = arena_new();
    ck_assert_int_eq(unshare(CLONE_NEWNS | CLONE_NEWNET), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    snprintf(folder, sizeof folder, "/tmp/user-load-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    must_shell("ip link set lo up && cd %s && chmod 755 . && touch lock && chmod 644 lock && "
               "umask 077 && printf '%%s\\n' '%s' >pass",
               folder, PASSWORD);
    setenv("AGENT_SECRET", "inherited", 1);
    agent_fixture_start();
    agent_fixture_put("policy.yaml", ALLOW_SH);
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    must_shell("rm -rf %s", folder);
    arena_free(arena);
}

static json_t *request(json_t *load)
{
    json_object_set_new(load, "name", json_string("mine"));
    return json_pack("{s:s, s:o}", "run", "run-1", "load", load);
}

static json_t *shell(const char *script)
{
    return json_pack("{s:[s, s, s]}", "command", "/bin/sh", "-c", script);
}

static json_t *pgbench(const char *sql)
{
    return json_pack("{s:{s:[{s:s, s:s, s:i}], s:i, s:i, s:f, s:s, s:b, s:[]}}", "pgbench",
                     "scripts", "name", "a.sql", "sql", sql, "weight", 1, "clients", 1, "threads",
                     1, "rate", 0.0, "protocol", "simple", "connect", 0, "variables");
}

static void start(json_t *load)
{
    json_decref(agent_call(peer, "user-load.start", request(load)));
}

static const json_t *await_count(const char *counter, int64_t least)
{
    for (;;) {
        const json_t *status = agent_notification(peer, "user-load.status");

        if (json_number(status, counter, -1) >= least)
            return status;
    }
}

static json_t *stop_params(void)
{
    return json_pack("{s:s, s:s}", "run", "run-1", "name", "mine");
}

static const json_t *stop(void)
{
    for (int64_t deadline_ns = deadline_in_ms(WAIT_MS); !deadline_passed(deadline_ns);) {
        const json_t *result = json_own(arena, agent_call(peer, "user-load.stop", stop_params()));

        if (!json_flag(result, "running", true))
            return result;
        poll(NULL, 0, 20);
    }
    ck_abort_msg("the load did not stop");
}

static const char *log_text(void)
{
    char *text = arena_alloc(arena, LOG_BYTES);

    ck_assert_int_gt(
        file_read_text(arena_printf(arena, "%s/runs/run-1/n1-load-mine.log", agent_fixture_state()),
                       text, LOG_BYTES),
        0);
    return text;
}

static void expect_part(const char *text, const char *part)
{
    ck_assert_msg(strstr(text, part) != NULL, "no \"%s\" in: %.2000s", part, text);
}

static void expect_refused(json_t *load, const char *part)
{
    expect_part(agent_refusal(peer, "user-load.check", request(load)), part);
}

START_TEST(a_command_gets_the_endpoint_and_no_privileges)
{
    open_session(false);
    start(shell("id -un; env; grep NoNewPrivs /proc/$$/status; stat -c mode-%a $PGPASSFILE; "
                "grep -cF '127.0.0.2:*:*:ordeal_load:s3\\:cr\\\\et' $PGPASSFILE | sed s/^/lines-/; "
                "cat $PGPASSFILE; printf '%s\\n' 'error: " PASSWORD "' >/dev/stderr; "
                "echo ordeal: transactions=3; sleep 600"));
    const json_t *status = await_count("transactions", 3);
    ck_assert(json_is_null(json_object_get(status, "errors")));
    ck_assert_str_eq(json_text(status, "last_error", ""), "error: [redacted]");
    const json_t *end = stop();
    ck_assert(json_is_null(json_object_get(end, "problem")));
    ck_assert_int_eq(json_number(json_object_get(end, "status"), "failed_exits", -1), 0);
    const char *log = log_text();
    static const char *const parts[] = {"\nnobody\n",
                                        "PGHOST=127.0.0.1,127.0.0.2\n",
                                        "PGUSER=ordeal_load",
                                        "PGDATABASE=ordeal\n",
                                        "NoNewPrivs:\t1",
                                        "mode-600",
                                        "lines-1"};
    for (size_t i = 0; i < countof(parts); i++)
        expect_part(log, parts[i]);
    ck_assert_msg(strstr(log, "s3:cr") == NULL && strstr(log, "s3\\:cr") == NULL, "%s", log);
    ck_assert_ptr_null(strstr(log, "inherited"));
}
END_TEST

START_TEST(another_user_does_not_get_the_workloads_password)
{
    json_t *load = shell("test -e $PGPASSFILE || echo ordeal: transactions=1; sleep 600");

    open_session(false);
    json_object_set_new(load, "user", json_string("shop"));
    start(load);
    await_count("transactions", 1);
}
END_TEST

START_TEST(a_failing_command_is_restarted)
{
    open_session(false);
    start(shell("printf 'no luck'; exit 3"));
    const json_t *status = await_count("failed_exits", 2);
    ck_assert_str_eq(json_text(status, "last_error", ""), "exited with code 3: no luck");
    ck_assert(json_is_null(json_object_get(status, "transactions")));
}
END_TEST

START_TEST(it_follows_a_managed_endpoint)
{
    open_session(true);
    start(shell("echo error: $PGHOST; exit 1"));
    json_decref(agent_call(peer, "load.route",
                           json_pack("{s:s, s:b, s:s}", "run", "run-1", "open", 1, "host", "n2")));
    ck_assert_str_eq(json_text(await_count("failed_exits", 1), "last_error", ""),
                     "error: 127.0.0.2,127.0.0.1");
}
END_TEST

START_TEST(a_flood_of_output_is_cut)
{
    open_session(false);
    start(shell("head -c 100000 /dev/zero | tr '\\0' x; echo; seq -f %0100.0f 60000; "
                "echo ordeal: transactions=1; sleep 600"));
    await_count("transactions", 1);
    stop();
    const char *log = log_text();
    ck_assert_uint_lt(strlen(log), 4300000);
    expect_part(log, "left out a line of more than");
    expect_part(log, "0060000\n");
}
END_TEST

/* --- refusals --------------------------------------------------------------------------------- */

START_TEST(only_what_the_policy_allows_is_started)
{
    open_session(false);
    expect_refused(json_pack("{s:[s]}", "command", "/bin/true"),
                   "does not allow the command [\"/bin/true\"]");
    expect_refused(json_pack("{s:[s]}", "command", "/no/such/program"),
                   "user nobody cannot execute /no/such/program");
    expect_refused(pgbench("SELECT 1;\n\\shell true"), "line 2 of script a.sql");
    agent_fixture_put("policy.yaml", POLICY "load-shell: yes\n");
    const json_t *ready =
        json_own(arena, agent_call(peer, "user-load.check", request(pgbench("\\shell true"))));
    expect_part(json_text(ready, "version", ""), "pgbench (PostgreSQL)");
    start(shell("echo ordeal: transactions=1"));
    const json_t *end = stop();
    expect_part(json_text(end, "problem", ""), "does not allow the command");
    ck_assert(json_is_null(json_object_get(end, "status")));
}
END_TEST

START_TEST(it_never_runs_as_root)
{
    open_session(false);
    agent_fixture_put("policy.yaml", ALLOW_SH "load-user: root\n");
    expect_refused(shell("true"), "cannot run as user root");
    agent_fixture_put("policy.yaml", ALLOW_SH "load-user: no-such-user\n");
    expect_refused(shell("true"), "does not exist");
}
END_TEST

START_TEST(the_agents_files_are_no_password_files)
{
    json_t *load = shell("true");

    open_session(false);
    json_object_set_new(load, "password-file",
                        json_sprintf("%s/policy.yaml", agent_fixture_state()));
    expect_refused(load, "state directory");
}
END_TEST

START_TEST(a_missing_pgbench_is_named)
{
    open_session(false);
    ck_assert_int_eq(mount("tmpfs", "/usr/lib/postgresql", "tmpfs", 0, NULL), 0);
    expect_refused(pgbench("SELECT 1"), "found no ");
}
END_TEST

/* --- nothing stays ---------------------------------------------------------------------------- */

static bool is_locked(void)
{
    OWNED_FD int fd = open(own_file("lock"), O_RDONLY | O_CLOEXEC);

    ck_assert_int_ge(fd, 0);
    return flock(fd, LOCK_EX | LOCK_NB) != 0;
}

/* It ignores SIGTERM, and a daemon of its own session holds the lock. */
static void start_stubborn(void)
{
    open_session(false);
    start(shell(arena_printf(arena,
                             "trap '' TERM; setsid -f flock %s sh -c "
                             "'echo ordeal: transactions=1; sleep 600'; sleep 600",
                             own_file("lock"))));
    await_count("transactions", 1);
    ck_assert(is_locked());
    ck_assert_int_ne(access("/dev/shm/load", F_OK), 0);
}

static void await_unlocked(void)
{
    for (int64_t deadline_ns = deadline_in_ms(WAIT_MS); is_locked(); poll(NULL, 0, 20))
        ck_assert_msg(!deadline_passed(deadline_ns), "a process of the load is left");
}

START_TEST(nothing_outlives_a_stop)
{
    start_stubborn();
    ck_assert(json_is_null(json_object_get(stop(), "problem")));
    ck_assert(!is_locked());
}
END_TEST

START_TEST(nothing_outlives_the_session)
{
    start_stubborn();
    json_decref(
        agent_call(peer, "session.close", json_pack("{s:s, s:b}", "run", "run-1", "purge", 1)));
    await_unlocked();
}
END_TEST

START_TEST(nothing_outlives_the_agent)
{
    start_stubborn();
    pid_t agent = agent_fixture_agent(0);
    ck_assert_int_eq(kill(agent, SIGKILL), 0);
    await_unlocked();
}
END_TEST

START_TEST(nothing_outlives_an_emergency_stop)
{
    start_stubborn();
    agent_fixture_put("halt", "enough\n");
    await_unlocked();
    expect_part(json_text(stop(), "problem", ""), "emergency stop");
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {a_command_gets_the_endpoint_and_no_privileges,
                                  another_user_does_not_get_the_workloads_password,
                                  a_failing_command_is_restarted,
                                  it_follows_a_managed_endpoint,
                                  a_flood_of_output_is_cut,
                                  only_what_the_policy_allows_is_started,
                                  it_never_runs_as_root,
                                  the_agents_files_are_no_password_files,
                                  a_missing_pgbench_is_named,
                                  nothing_outlives_a_stop,
                                  nothing_outlives_the_session,
                                  nothing_outlives_the_agent,
                                  nothing_outlives_an_emergency_stop};

    return run_suite_unless(geteuid() == 0 ? NULL : "an agent needs root", "user load methods", 60,
                            setup, teardown, tests, countof(tests));
}

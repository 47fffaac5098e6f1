/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* The policy's list `allow` on a real agent: what it runs and reads for an orchestrator. */
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/suite.h"

#define HEAD "schema: ordeal/policy-1\n"
#define DATABASE(lines)                                                                            \
    arena_printf(arena,                                                                            \
                 HEAD "target: yes\nallow:\n  - data-directory: /none\n  - bin-directory: %s\n%s", \
                 test_postgres_bin(), lines)
#define ARCHIVE "'tool': 'wal-g', 'config': '/c', 'wal': 'w', 'backups': 'b', 'back_up': ['/a']"
#define ARCHIVE_LINES                                                                              \
    "  - archive-config: /c\n  - archive-directory: w\n  - archive-directory: b\n"                 \
    "  - archiver: [/a]\n"
#define SCAN "'names': [], 'segment_bytes': 1, 'first': '', 'wait_ms': 0"
#define RESTORE "'argv': ['/a'], 'data': '/s', 'within_ms': 1"

static struct arena *arena;
static struct agent_peer *peer;

static void setup(void)
{
    arena = arena_new();
    agent_fixture_start();
    peer = agent_peer_new("control");
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    arena_free(arena);
}

/* JSON with ' for ". */
static json_t *parse(const char *text)
{
    char *copy = arena_strdup(arena, text);

    for (char *at = copy; (at = strchr(at, '\'')) != NULL;)
        *at = '"';
    json_t *json = json_loads(copy, 0, NULL);
    ck_assert_msg(json != NULL, "%s", copy);
    return json;
}

static void open_session(const char *data, const char *more)
{
    json_t *params = agent_session("r", 30000, data);

    json_object_update_recursive(params, json_own(arena, parse(more)));
    json_decref(agent_call(peer, "session.open", params));
}

static void close_session(void)
{
    json_decref(agent_call(peer, "session.close", parse("{'run': 'r'}")));
}

static void expect_unlisted(const char *method, const char *params, const char *entry)
{
    const char *refusal = agent_refusal(peer, method, parse(params));

    ck_assert_msg(strncmp(refusal, "refused: ", 9) == 0 &&
                      strstr(refusal, arena_printf(arena, "does not list %s", entry)) != NULL,
                  "%s, expected %s: %s", method, entry, refusal);
}

/* --- a command ------------------------------------------------------------------------------- */

static const char power_off[] = "{'run': 'r', 'node': 'n1', 'word': 'off'}";

static const char *mark(void)
{
    return arena_printf(arena, "%s/ran", agent_fixture_state());
}

static void open_power_session(void)
{
    open_session(
        NULL, arena_printf(arena, "{'power': {'off': ['touch', '%s'], 'on': ['true']}}", mark()));
}

static const char *power_policy(const char *node)
{
    return arena_printf(arena,
                        HEAD "target: no\nallow:\n  - power: [touch, %s]\n  - power: [\"true\"]\n"
                             "  - power-node: %s\n",
                        mark(), node);
}

static void expect_power_runs(void)
{
    json_decref(agent_call(peer, "power", parse(power_off)));
    ck_assert_int_eq(unlink(mark()), 0);
}

START_TEST(a_node_that_is_no_target_runs_no_unlisted_command)
{
    agent_fixture_put("policy.yaml", HEAD "target: no\n");
    open_power_session();
    expect_unlisted("power", power_off, "power");
    ck_assert_int_ne(access(mark(), F_OK), 0);
}
END_TEST

START_TEST(a_list_allows_what_it_has_and_counts_at_once)
{
    open_power_session();
    agent_fixture_put("policy.yaml", power_policy("n1"));
    expect_power_runs();
    agent_fixture_put("policy.yaml", power_policy("n2"));
    expect_unlisted("power", power_off, "power-node: \"n1\"");
    agent_fixture_put("policy.yaml", HEAD "target: yes\nallow: [power: [touch, /tmp/other]]\n");
    expect_unlisted("power", power_off, "power");
    agent_fixture_put("policy.yaml", HEAD "allow:\n");
    ck_assert_ptr_nonnull(strstr(agent_refusal(peer, "power", parse(power_off)), "is invalid"));
    ck_assert_int_ne(access(mark(), F_OK), 0);
}
END_TEST

START_TEST(without_a_list_it_is_as_in_earlier_releases)
{
    open_power_session();
    expect_power_runs();
    agent_fixture_put("policy.yaml", HEAD "load-commands: [[/bin/true]]\n");
    expect_power_runs();
    ck_assert_int_eq(unlink(arena_printf(arena, "%s/policy.yaml", agent_fixture_state())), 0);
    expect_power_runs();
}
END_TEST

/* --- every way to name something ------------------------------------------------------------- */

START_TEST(each_member_of_a_session_must_be_listed)
{
    static const char *const cases[][2] = {
        {"{'database': {'data': '/x'}}", "data-directory: \"/x\""},
        {"{'database': {'bin': '/x'}}", "bin-directory: \"/x\""},
        {"{'database': {'start': ['/x']}}", "service"},
        {"{'database': {'stop': ['/x']}}", "service"},
        {"{'database': {'ssl_root': '/x'}}", "tls-file: \"/x\""},
        {"{'database': {'superuser': {'password_file': '/x'}}}", "password-file: \"/x\""},
        {"{'database': {'workload': {'password_file': '/x'}}}", "password-file"},
        {"{'database': {'replication': {'user': 'u', 'password_file': '/x'}}}", "password-file"},
        {"{'database': {'ssl_root': '/none'}}", "tls-file: \"/none\""}, /* listed for another use */
        {"{'power': {'off': null, 'cut': ['/x'], 'on': null}}", "power"},
        {"{'power': {'off': null, 'on': ['/x']}}", "power"},
        {"{'ha': {'may_restart': false, 'process': 'sshd'}}", "ha-process: \"sshd\""},
        {"{'ha': {'may_restart': false, 'api': {'port': 1, 'tls': true, 'ca': '/x'}}}", "tls-file"},
        {"{'ha': {'may_restart': false, 'api': {'port': 1, 'tls': true, 'key': '/x'}}}",
         "tls-file"},
        {"{'ha': {'may_restart': false, 'api': {'port': 1, 'tls': true, 'certificate': '/x'}}}",
         "tls-file"},
        {"{'ha': {'may_restart': false, 'api': {'port': 1, 'tls': true, 'password_file': '/x'}}}",
         "password-file"},
        {"{'logs': {'postgresql': '/x/*.log'}}", "log: \"/x/*.log\""},
        {"{'logs': {'patroni': 'journal:x'}}", "log"},
        {"{'archive': {" ARCHIVE ", 'config': '/x'}}", "archive-config: \"/x\""},
        {"{'archive': {" ARCHIVE ", 'files': '/x'}}", "archive-directory: \"/x\""},
        {"{'archive': {" ARCHIVE ", 'wal': '../x'}}", "archive-directory"},
        {"{'archive': {" ARCHIVE ", 'backups': '../x'}}", "archive-directory"},
        {"{'archive': {" ARCHIVE ", 'back_up': ['/a', 'x']}}", "archiver"},
        {"{'archive': {" ARCHIVE ", 'show': ['/x']}}", "archiver"},
        {"{'archive': {" ARCHIVE ", 'push': '/a'}}", "archiver"},
    };

    agent_fixture_put("policy.yaml", DATABASE(ARCHIVE_LINES));
    open_session("/none", "{'archive': {" ARCHIVE "}}");
    json_decref(agent_call(peer, "postgres.state", NULL));
    for (size_t i = 0; i < countof(cases); i++) {
        close_session();
        open_session("/none", cases[i][0]);
        expect_unlisted("postgres.state", "{}", cases[i][1]);
    }
}
END_TEST

START_TEST(each_parameter_of_a_method_must_be_listed)
{
    static const char *const cases[][3] = {
        {"archive.ask", "'argv': ['/x']", "archiver"},
        {"archive.backup", "'argv': ['/x']", "archiver"},
        {"archive.clean", "'folder': '/ordeal-x'", "scratch: \"/ordeal-x\""},
        {"archive.scan", SCAN ", 'folder': '/x'", "archive-directory: \"/x\""},
        {"archive.scan", SCAN ", 'folder': '/s', 'fetch': '/x'", "archiver"},
        {"archive.scan", SCAN ", 'folder': '/s', 'store': ['a', '/x', 'b']", "archive-store"},
        {"archive.scan", SCAN ", 'folder': 'w', 'fetch': 'get %f'", "scratch: \"w\""},
        {"archive.restore", RESTORE ", 'restore_command': '/x'", "archiver"},
        {"archive.restore", RESTORE ", 'restore_command': 'get %f', 'argv': ['/x']", "archiver"},
        {"archive.restore", RESTORE ", 'restore_command': 'get %f', 'data': '/x'", "scratch"},
        {"archive.restore", RESTORE ", 'restore_command': 'get %f', 'libraries': ['x']",
         "library: \"x\""},
        {"postgres.rebuild", "'source': 'n1', 'argv': ['/x']", "archiver"},
        {"postgres.restore", "'argv': ['/x'], 'restore_command': 'get %f'", "archiver"},
        {"postgres.restore", "'argv': ['/a'], 'restore_command': '/x'", "archiver"},
        {"user-load.check", "'load': {'name': 'x', 'password-file': '/x'}",
         "password-file: \"/x\""},
        {"user-load.start", "'load': {'name': 'x', 'password-file': '/x'}",
         "password-file: \"/x\""},
    };

    agent_fixture_put("policy.yaml",
                      DATABASE(ARCHIVE_LINES "  - scratch: /s\n  - archiver: get %f\n"));
    open_session("/none", "{}");
    for (size_t i = 0; i < countof(cases); i++)
        expect_unlisted(cases[i][0], arena_printf(arena, "{'run': 'r', %s}", cases[i][1]),
                        cases[i][2]);
}
END_TEST

START_TEST(a_backup_may_have_any_plain_name)
{
    static const char *const others[] = {"a/../b", "", "-x", "a b", "a.json', 'b"};

    agent_fixture_put("policy.yaml", DATABASE("  - archiver: [echo, \"in/{backup}.json\"]\n"));
    open_session("/none", "{}");
    OWNED_JSON json_t *result = agent_call(
        peer, "archive.ask", parse("{'argv': ['echo', 'in/2026-1F_2D.json'], 'run': 'r'}"));
    ck_assert_str_eq(json_text(result, "text", ""), "in/2026-1F_2D.json\n");
    for (size_t i = 0; i < countof(others); i++)
        expect_unlisted(
            "archive.ask",
            arena_printf(arena, "{'argv': ['echo', 'in/%s.json'], 'run': 'r'}", others[i]),
            "archiver");
}
END_TEST

/* --- what needs no entry --------------------------------------------------------------------- */

/* `true` powers nothing off, but the undo is recorded before it runs. */
START_TEST(a_recorded_undo_runs_whatever_the_policy_says_by_then)
{
    open_session(NULL, arena_printf(arena,
                                    "{'power': {'off': ['true'], 'on': ['touch', '%s']}, 'peers': "
                                    "[{'name': 'n1', 'address': '127.0.0.1'},"
                                    " {'name': 'n2', 'address': '127.0.0.2'}]}",
                                    mark()));
    json_decref(agent_call(peer, "fault.inject",
                           parse("{'run': 'r', 'uid': 'f-1', 'fault': 'node.crash', "
                                 "'params': {'node': 'n2'}, 'hold_ms': 20000}")));
    agent_fixture_put("policy.yaml", HEAD "target: no\n");
    json_decref(agent_call(peer, "heartbeat", parse("{'run': 'r'}")));
    ck_assert_int_ne(access(mark(), F_OK), 0);
    json_decref(agent_call(peer, "fault.undo", parse("{'run': 'r', 'uid': 'f-1'}")));
    ck_assert_int_eq(access(mark(), F_OK), 0);
    close_session();
}
END_TEST

TEST_MAIN("allow list", 60, setup, teardown, a_node_that_is_no_target_runs_no_unlisted_command,
          a_list_allows_what_it_has_and_counts_at_once, without_a_list_it_is_as_in_earlier_releases,
          each_member_of_a_session_must_be_listed, each_parameter_of_a_method_must_be_listed,
          a_backup_may_have_any_plain_name, a_recorded_undo_runs_whatever_the_policy_says_by_then)

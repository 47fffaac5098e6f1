/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* ordeald as a program: who may speak to it, what it refuses, sessions, spool, death and return. */
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/pki.h"
#include "tests/support/suite.h"

enum { LEASE_MS = 1000 };

static struct agent_peer *peer;

static void setup(void)
{
    agent_fixture_start();
    peer = agent_peer_new("control");
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
}

static json_t *run_params(const char *run)
{
    return json_pack("{s:s}", "run", run);
}

static void open_session(struct agent_peer *of, const char *run)
{
    json_decref(agent_call(of, "session.open", agent_session(run, LEASE_MS, NULL)));
}

/* --- beginning ------------------------------------------------------------------------------- */

/* PostgreSQL's unit starts after ours, when open faults are undone: so ours says when that is. */
START_TEST(the_service_manager_is_told_when_the_agent_is_ready)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    struct pollfd manager = {.fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0), .events = POLLIN};
    char text[64] = "";

    snprintf(address.sun_path, sizeof address.sun_path, "%s/notify", agent_fixture_state());
    ck_assert_int_eq(bind(manager.fd, (struct sockaddr *) &address, sizeof address), 0);
    setenv("NOTIFY_SOCKET", address.sun_path, 1);
    agent_fixture_restart();
    unsetenv("NOTIFY_SOCKET");
    ck_assert_int_eq(poll(&manager, 1, 10000), 1);
    ck_assert_int_eq(recv(manager.fd, text, 27, 0), 27);
    ck_assert_str_eq(text, "READY=1\nSTATUS=listening on");
    close(manager.fd);
}
END_TEST

/* --- greeting -------------------------------------------------------------------------------- */

START_TEST(hello_says_who_answers)
{
    int64_t before_ns = clock_boot_ns();
    OWNED_JSON json_t *result = agent_call(peer, "hello", json_pack("{s:i}", "protocol", 1));

    ck_assert_str_eq(json_text(result, "node", ""), "n1");
    ck_assert_int_eq(json_number(result, "protocol", 0), 1);
    ck_assert_uint_eq(strlen(json_text(result, "boot_id", "")), 36);
    ck_assert_int_ge(json_number(result, "boot_ns", 0), before_ns);
    ck_assert_int_le(json_number(result, "boot_ns", 0), clock_boot_ns());
    ck_assert_str_eq(
        agent_refusal(peer, "hello", json_pack("{s:i}", "protocol", 2)),
        "protocol: the orchestrator uses protocol version 2, but this agent uses version 1");
}
END_TEST

START_TEST(unknown_things_are_refused)
{
    ck_assert_str_eq(agent_refusal(peer, "shell", NULL),
                     "unsupported: this agent has no method 'shell'");
    ck_assert_str_eq(agent_refusal(peer, "hello", NULL), "invalid: hello: \"protocol\" is missing");
    ck_assert_str_eq(agent_refusal(peer, "hello", json_pack("{s:s}", "protocol", "1")),
                     "invalid: hello: \"protocol\" is not an integer");
    ck_assert_str_eq(
        agent_refusal(peer, "hello", json_pack("{s:i, s:i}", "protocol", 1, "debug", 1)),
        "invalid: hello: \"debug\" is unknown");
    open_session(peer, "run-1");
    ck_assert_str_eq(
        agent_refusal(peer, "file.list", json_pack("{s:s%}", "run", "run-1\0x", (size_t) 7)),
        "invalid: file.list: \"run\" is not a string");
}
END_TEST

static void expect_stranger(const char *certificate, const char *told, const char *logged)
{
    struct agent_peer *stranger = agent_peer_new(certificate);

    ck_assert_msg(strstr(agent_peer_reason(stranger)->message, told) != NULL, "%s",
                  agent_peer_reason(stranger)->message);
    agent_peer_free(stranger);
    json_decref(agent_call(peer, "hello", json_pack("{s:i}", "protocol", 1))); /* it lives */
    int64_t deadline_ns = deadline_in_ms(5000);
    while (strstr(agent_fixture_log(), logged) == NULL) {
        ck_assert_msg(!deadline_passed(deadline_ns), "%s", agent_fixture_log());
        json_decref(agent_call(peer, "hello", json_pack("{s:i}", "protocol", 1)));
    }
}

START_TEST(strangers_are_refused_told_and_logged)
{
    expect_stranger("n1", "refused our certificate: it has the wrong role",
                    "connection from 127.0.0.1: handshake failed: the peer's certificate has the "
                    "wrong role");
    expect_stranger("late", "refused our certificate: it has expired", "certificate has expired");
    expect_stranger("foreign/control", "it was issued by a different CA",
                    "certificate was issued by a different CA");
}
END_TEST

/* --- sessions -------------------------------------------------------------------------------- */

START_TEST(methods_need_a_session)
{
    ck_assert_str_eq(agent_refusal(peer, "heartbeat", run_params("run-1")),
                     "refused: heartbeat needs a session; open one first");
    open_session(peer, "run-1");
    OWNED_JSON json_t *beat = agent_call(peer, "heartbeat", run_params("run-1"));
    ck_assert_int_gt(json_number(beat, "boot_ns", 0), 0);
    ck_assert_uint_eq(json_array_size(json_object_get(beat, "faults")), 0);
    ck_assert(json_is_array(json_object_get(beat, "faults")));
    ck_assert_str_eq(agent_refusal(peer, "heartbeat", run_params("run-2")),
                     "conflict: heartbeat was requested for run run-2, but the open session "
                     "belongs to run run-1");
    json_decref(agent_call(peer, "session.close", run_params("run-1")));
    ck_assert_str_eq(agent_refusal(peer, "heartbeat", run_params("run-1")),
                     "refused: heartbeat needs a session; open one first");
}
END_TEST

START_TEST(one_run_at_a_time)
{
    struct agent_peer *second = agent_peer_new("control");

    open_session(peer, "run-1");
    ck_assert_str_eq(agent_refusal(second, "session.open", agent_session("run-2", LEASE_MS, NULL)),
                     "conflict: node n1 is in use by run run-1");
    /* the same run may come back, on a new connection, which is then the one that counts */
    open_session(second, "run-1");
    json_decref(agent_call(second, "heartbeat", run_params("run-1")));
    ck_assert_str_eq(agent_refusal(peer, "heartbeat", run_params("run-1")),
                     "refused: heartbeat needs a session; open one first");
    ck_assert_str_eq(agent_refusal(peer, "session.open", agent_session("run-1", 2000, NULL)),
                     "conflict: run run-1 is already open on this node with different parameters");
    agent_peer_free(second);
    /* nobody is connected, and no fault is open: another run may begin */
    struct error err = {0};
    json_t *result = NULL;
    int64_t deadline_ns = deadline_in_ms(5000);
    while (agent_try(peer, "session.open", agent_session("run-3", LEASE_MS, NULL), &result, &err) !=
           STATUS_OK)
        ck_assert_msg(!deadline_passed(deadline_ns), "%s", err.message);
    json_decref(result);
}
END_TEST

/* Else its load would write for ever. The ended session is seen by what only an open one refuses.
 */
START_TEST(a_session_without_an_orchestrator_ends)
{
    enum { SHORT_MS = 500, OTHER_MS = 600 };
    struct agent_peer *second = agent_peer_new("control");
    int64_t deadline_ns = deadline_in_ms(10000);

    json_decref(agent_call(peer, "session.open", agent_session("run-1", SHORT_MS, NULL)));
    agent_peer_free(peer);
    peer = second;
    ck_assert_str_eq(agent_refusal(peer, "session.open", agent_session("run-1", OTHER_MS, NULL)),
                     "conflict: run run-1 is already open on this node with different parameters");
    while (strstr(agent_fixture_log(), "the orchestrator of run run-1 did not reconnect") == NULL) {
        ck_assert_msg(!deadline_passed(deadline_ns), "%s", agent_fixture_log());
        json_decref(agent_call(peer, "hello", json_pack("{s:i}", "protocol", 1)));
    }
    json_decref(agent_call(peer, "session.open", agent_session("run-1", OTHER_MS, NULL)));
}
END_TEST

START_TEST(a_session_for_another_node_is_refused)
{
    json_t *params = agent_session("run-1", LEASE_MS, NULL);

    json_object_set_new(json_object_get(params, "node"), "name", json_string("n2"));
    json_array_append_new(json_object_get(params, "peers"),
                          json_pack("{s:s, s:s}", "name", "n2", "address", "127.0.0.1"));
    ck_assert_str_eq(agent_refusal(peer, "session.open", params),
                     "refused: this is node n1, not n2");
}
END_TEST

START_TEST(a_state_folder_under_test_is_refused)
{
    json_t *params = agent_session("run-1", LEASE_MS, NULL);

    json_object_set_new(json_object_get(json_object_get(params, "node"), "volumes"), "data",
                        json_string(test_pki_folder()));
    const char *refusal = agent_refusal(peer, "session.open", params);
    ck_assert_msg(strstr(refusal, "refused: the state directory") == refusal, "%s", refusal);
    ck_assert_ptr_nonnull(strstr(refusal, "which is under test"));
}
END_TEST

/* --- the start -------------------------------------------------------------------------------- */

START_TEST(a_start_removes_what_was_half_written)
{
    char path[256];

    agent_fixture_put("before.json.tmp", "{\"run\": \"run-");
    snprintf(path, sizeof path, "%s/before.json.tmp", agent_fixture_state());
    ck_assert_int_eq(access(path, F_OK), 0);
    agent_fixture_restart();
    agent_peer_free(peer);
    peer = agent_peer_new("control");
    ck_assert_int_ne(access(path, F_OK), 0);
}
END_TEST

static mode_t mode_of_kept_fingerprint(void)
{
    char path[256];
    struct stat info;

    snprintf(path, sizeof path, "%s/before.json", agent_fixture_state());
    ck_assert_int_eq(stat(path, &info), 0);
    return info.st_mode & 0777;
}

START_TEST(only_root_reads_the_kept_fingerprint)
{
    char path[256];

    json_decref(agent_call(peer, "session.open", agent_session("run-1", 5000, NULL)));
    json_decref(
        agent_call(peer, "node.fingerprint", json_pack("{s:s, s:b}", "run", "run-1", "keep", 1)));
    ck_assert_uint_eq(mode_of_kept_fingerprint(), 0600);
    snprintf(path, sizeof path, "%s/before.json", agent_fixture_state());
    ck_assert_int_eq(chmod(path, 0644), 0); /* as an earlier release left it */
    agent_fixture_restart();
    agent_peer_free(peer);
    peer = agent_peer_new("control");
    ck_assert_uint_eq(mode_of_kept_fingerprint(), 0600);
}
END_TEST

/* --- the spool ------------------------------------------------------------------------------- */

static void put(const char *name, const char *text)
{
    char path[256];

    snprintf(path, sizeof path, "%s/runs/run-1/%s", agent_fixture_state(), name);
    int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t) strlen(text));
    close(fd);
}

static json_t *read_params(const char *name, int64_t offset)
{
    return json_pack("{s:s, s:s, s:I}", "run", "run-1", "name", name, "offset",
                     (json_int_t) offset);
}

START_TEST(files_of_the_spool_are_read)
{
    open_session(peer, "run-1");
    put("a.ledger", "hello");
    OWNED_JSON json_t *list = agent_call(peer, "file.list", run_params("run-1"));
    const json_t *file = json_array_get(json_object_get(list, "files"), 0);
    ck_assert_str_eq(json_text(file, "name", ""), "a.ledger");
    ck_assert_int_eq(json_number(file, "size", 0), 5);
    OWNED_JSON json_t *part = agent_call(peer, "file.read", read_params("a.ledger", 1));
    ck_assert_str_eq(json_text(part, "data", ""), "ZWxsbw==");
    ck_assert(json_flag(part, "end", false));
    OWNED_JSON json_t *rest = agent_call(peer, "file.read", read_params("a.ledger", 99));
    ck_assert_str_eq(json_text(rest, "data", "?"), "");
    json_decref(
        agent_call(peer, "session.close", json_pack("{s:s, s:b}", "run", "run-1", "purge", 1)));
    char path[256];
    snprintf(path, sizeof path, "%s/runs/run-1", agent_fixture_state());
    ck_assert_int_ne(access(path, F_OK), 0);
}
END_TEST

START_TEST(a_session_that_wrote_nothing_leaves_nothing)
{
    char path[256];

    snprintf(path, sizeof path, "%s/runs/run-1", agent_fixture_state());
    open_session(peer, "run-1");
    ck_assert_int_eq(access(path, F_OK), 0);
    json_decref(agent_call(peer, "session.close", run_params("run-1")));
    ck_assert_int_ne(access(path, F_OK), 0);
    open_session(peer, "run-1");
    put("kept.ledger", "hello");
    json_decref(agent_call(peer, "session.close", run_params("run-1")));
    ck_assert_int_eq(access(path, F_OK), 0);
    open_session(peer, "run-1");
    json_decref(
        agent_call(peer, "session.close", json_pack("{s:s, s:b}", "run", "run-1", "purge", 1)));
}
END_TEST

START_TEST(a_large_file_comes_in_parts)
{
    OWNED_MEMORY char *text = malloc(1024 * 1024 + 100);

    memset(text, 'x', 1024 * 1024 + 99);
    text[1024 * 1024 + 99] = '\0';
    open_session(peer, "run-1");
    put("b.ledger", text);
    OWNED_JSON json_t *first = agent_call(peer, "file.read", read_params("b.ledger", 0));
    ck_assert(!json_flag(first, "end", true));
    ck_assert_int_eq(json_number(first, "size", 0), 1024 * 1024 + 99);
    OWNED_JSON json_t *second = agent_call(peer, "file.read", read_params("b.ledger", 1024 * 1024));
    ck_assert(json_flag(second, "end", false));
    ck_assert_uint_eq(json_string_length(json_object_get(second, "data")), 132);
}
END_TEST

START_TEST(nothing_outside_the_spool_is_read)
{
    static const char *const names[] = {"../journal", "../../journal", "/etc/passwd", "..", ".",
                                        "",           ".hidden",       "a/b"};
    char target[256], link[256];

    open_session(peer, "run-1");
    for (size_t i = 0; i < countof(names); i++) {
        const char *refusal = agent_refusal(peer, "file.read", read_params(names[i], 0));
        ck_assert_msg(strncmp(refusal, "refused:", 8) == 0, "'%s': %s", names[i], refusal);
    }
    snprintf(target, sizeof target, "%s/journal", agent_fixture_state());
    snprintf(link, sizeof link, "%s/runs/run-1/link", agent_fixture_state());
    ck_assert_int_eq(symlink(target, link), 0);
    const char *refusal = agent_refusal(peer, "file.read", read_params("link", 0));
    ck_assert_msg(strstr(refusal, "Too many levels") != NULL, "%s", refusal);
    snprintf(link, sizeof link, "%s/runs/run-1/pipe", agent_fixture_state());
    ck_assert_int_eq(mkfifo(link, 0600), 0);
    ck_assert_str_eq(agent_refusal(peer, "file.read", read_params("pipe", 0)),
                     "refused: pipe in the spool is not a regular file");
    ck_assert_str_eq(agent_refusal(peer, "file.read", read_params("absent", 0)),
                     "not-found: could not open absent in the spool: No such file or directory");
    OWNED_JSON json_t *list = agent_call(peer, "file.list", run_params("run-1"));
    ck_assert_uint_eq(json_array_size(json_object_get(list, "files")), 0);
}
END_TEST

/* --- faults that never come to be ------------------------------------------------------------ */

static json_t *inject_params(const char *uid, const char *fault)
{
    return json_pack("{s:s, s:s, s:s, s:{}, s:i}", "run", "run-1", "uid", uid, "fault", fault,
                     "params", "hold_ms", 1000);
}

START_TEST(faults_are_refused_before_anything_is_recorded)
{
    open_session(peer, "run-1");
    ck_assert_str_eq(agent_refusal(peer, "fault.inject", inject_params("f-1", "node.vanish")),
                     "not-found: unknown fault 'node.vanish'");
    ck_assert_str_eq(agent_refusal(peer, "fault.inject", inject_params("F 1", "process.kill")),
                     "invalid: invalid uid 'F 1': use 1 to 40 characters of a-z, 0-9 and '-'");
    const char *refusal = agent_refusal(peer, "fault.inject", inject_params("f-1", "process.kill"));
    ck_assert_msg(strncmp(refusal, "ok", 2) != 0, "%s", refusal);
    OWNED_JSON json_t *list = agent_call(peer, "fault.list", NULL);
    ck_assert_uint_eq(json_array_size(json_object_get(list, "faults")), 0);
    ck_assert_str_eq(
        agent_refusal(peer, "fault.undo", json_pack("{s:s, s:s}", "run", "run-1", "uid", "f-1")),
        "not-found: no fault f-1 on this node");
    OWNED_JSON json_t *recovered = agent_call(peer, "recover", NULL);
    ck_assert_uint_eq(json_array_size(json_object_get(recovered, "undone")), 0);
}
END_TEST

START_TEST(a_node_without_power_driver_says_so)
{
    open_session(peer, "run-1");
    const char *refusal = agent_refusal(
        peer, "power", json_pack("{s:s, s:s, s:s}", "run", "run-1", "node", "n1", "word", "off"));
    ck_assert_str_eq(refusal, "unsupported: the topology has no power driver for 'off'");
}
END_TEST

static json_t *powered_session(const char *log)
{
    json_t *params = agent_session("run-1", LEASE_MS, NULL);

    json_object_set_new(params, "power",
                        json_pack("{s:[s,s], s:n, s:[s,s,s]}", "off", "false", "{node}", "cut",
                                  "on", "cp", "/proc/self/cmdline", log));
    return params;
}

/* A program that can wait for an instant gets it: none is given here, so at once. */
START_TEST(power_tells_the_instant)
{
    json_t *params = agent_session("run-1", LEASE_MS, NULL);

    json_object_set_new(params, "power",
                        json_pack("{s:[s,s,s,s], s:[s]}", "off", "cp", "/proc/self/cmdline",
                                  test_pki_path("at-{at}.{node}"), "-f", "on", "true"));
    json_decref(agent_call(peer, "session.open", params));
    json_decref(agent_call(
        peer, "power", json_pack("{s:s, s:s, s:s}", "run", "run-1", "node", "n1", "word", "off")));
    ck_assert_int_eq(access(test_pki_path("at-0.n1"), F_OK), 0);
}
END_TEST

START_TEST(power_runs_the_drivers_programs)
{
    const char *log = test_pki_path("{node}.power");

    json_decref(agent_call(peer, "session.open", powered_session(log)));
    OWNED_JSON json_t *done = agent_call(
        peer, "power", json_pack("{s:s, s:s, s:s}", "run", "run-1", "node", "n1", "word", "on"));
    ck_assert_int_gt(json_number(done, "done_ns", 0), 0);
    ck_assert_int_eq(access(test_pki_path("n1.power"), F_OK), 0);
    ck_assert_str_eq(
        agent_refusal(peer, "power",
                      json_pack("{s:s, s:s, s:s}", "run", "run-1", "node", "n1", "word", "off")),
        "failed: power off n1: false exited with code 1");
    ck_assert_str_eq(
        agent_refusal(peer, "power",
                      json_pack("{s:s, s:s, s:s}", "run", "run-1", "node", "n9", "word", "on")),
        "not-found: power on: unknown node 'n9'");
}
END_TEST

/* --- death and return ------------------------------------------------------------------------ */

START_TEST(a_dead_agent_comes_back)
{
    pid_t agent = agent_fixture_agent(0);

    open_session(peer, "run-1");
    ck_assert_int_eq(kill(agent, SIGKILL), 0);
    ck_assert_int_eq(agent_peer_reason(peer)->code, STATUS_UNREACHABLE);
    agent_peer_free(peer);
    agent_fixture_agent(agent);
    peer = agent_peer_new("control");
    open_session(peer, "run-1");
}
END_TEST

START_TEST(a_dead_guardian_ends_the_agent)
{
    pid_t agent = agent_fixture_agent(0);

    agent_fixture_restart();
    ck_assert_int_eq(agent_peer_reason(peer)->code, STATUS_UNREACHABLE);
    agent_peer_free(peer);
    ck_assert_int_ne(agent_fixture_agent(agent), agent);
    peer = agent_peer_new("control");
    open_session(peer, "run-1");
}
END_TEST

/* --- the fingerprint ------------------------------------------------------------------------- */

START_TEST(a_fingerprint_has_all_sections)
{
    static const char *const sections[] = {
        "processes", "mounts",  "loops", "swaps",         "tc",        "cgroups",
        "frozen",    "sysctls", "files", "cgroup_limits", "cgroup_io", "open_records"};

    open_session(peer, "run-1");
    OWNED_JSON json_t *one = agent_call(peer, "node.fingerprint", NULL);
    OWNED_JSON json_t *other = agent_call(peer, "node.fingerprint", NULL);
    for (size_t i = 0; i < countof(sections); i++)
        ck_assert_msg(json_is_object(json_object_get(one, sections[i])), "no %s", sections[i]);
    /* others may mount and stop things on this host meanwhile; boots and records are ours */
    ck_assert(json_equal(json_object_get(one, "boot_id"), json_object_get(other, "boot_id")));
    ck_assert_uint_eq(json_object_size(json_object_get(other, "open_records")), 0);
    ck_assert_uint_gt(json_object_size(json_object_get(one, "mounts")), 0);
    ck_assert_str_ne(json_text(json_object_get(one, "sysctls"), "vm/swappiness", ""), "");
    ck_assert_ptr_null(json_object_get(one, "postgres")); /* it serves none */
}
END_TEST

static json_t *fingerprint_kept(const char *run)
{
    OWNED_JSON json_t *all =
        agent_call(peer, "node.fingerprint", json_pack("{s:s, s:b}", "run", run, "kept", 1));

    return json_incref(json_object_get(all, "kept"));
}

START_TEST(what_was_before_is_kept_until_it_is_forgotten)
{
    open_session(peer, "run-1");
    OWNED_JSON json_t *nothing = fingerprint_kept("run-1");
    ck_assert(json_is_null(nothing));
    OWNED_JSON json_t *before =
        agent_call(peer, "node.fingerprint", json_pack("{s:s, s:b}", "run", "run-1", "keep", 1));
    ck_assert_ptr_null(json_object_get(before, "unaudited"));
    /* its orchestrator dies, agent and guardian, too; another run comes */
    agent_fixture_restart();
    agent_peer_free(peer);
    agent_fixture_agent(0);
    peer = agent_peer_new("control");
    open_session(peer, "run-2");
    OWNED_JSON json_t *later =
        agent_call(peer, "node.fingerprint", json_pack("{s:s, s:b}", "run", "run-2", "keep", 1));
    ck_assert_str_eq(json_text(later, "unaudited", ""), "run-1");
    /* what belongs to run-1 is not for run-2 to forget */
    OWNED_JSON json_t *left =
        agent_call(peer, "node.forget", json_pack("{s:s, s:s}", "run", "run-2", "of", "run-2"));
    ck_assert(!json_flag(left, "forgotten", true));
    OWNED_JSON json_t *kept = fingerprint_kept("run-2");
    ck_assert_str_eq(json_text(kept, "run", ""), "run-1");
    ck_assert(json_equal(json_object_get(kept, "fingerprint"), before));
    OWNED_JSON json_t *gone = agent_call(peer, "node.forget", run_params("run-2"));
    ck_assert(json_flag(gone, "forgotten", false));
    OWNED_JSON json_t *none = fingerprint_kept("run-2");
    ck_assert(json_is_null(none));
}
END_TEST

TEST_MAIN("agent server", 60, setup, teardown, the_service_manager_is_told_when_the_agent_is_ready,
          hello_says_who_answers, unknown_things_are_refused, strangers_are_refused_told_and_logged,
          methods_need_a_session, one_run_at_a_time, a_session_without_an_orchestrator_ends,
          a_start_removes_what_was_half_written, only_root_reads_the_kept_fingerprint,
          a_session_for_another_node_is_refused, a_state_folder_under_test_is_refused,
          files_of_the_spool_are_read, a_session_that_wrote_nothing_leaves_nothing,
          a_large_file_comes_in_parts, nothing_outside_the_spool_is_read,
          faults_are_refused_before_anything_is_recorded, a_node_without_power_driver_says_so,
          power_tells_the_instant, power_runs_the_drivers_programs, a_dead_agent_comes_back,
          a_dead_guardian_ends_the_agent, a_fingerprint_has_all_sections,
          what_was_before_is_kept_until_it_is_forgotten)

/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Nothing that a job has started outlives a real agent, except PostgreSQL. */
#include <signal.h>
#include <stdcountof.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/kernel/proc.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/postgres_fixture.h"
#include "tests/support/suite.h"

enum { N1, N2 };
enum { PATIENCE_MS = 20000, POLL_MS = 10 };
enum victim { JOB, AGENT, GUARDIAN };

#define TEXT(...) arena_printf(fixture->arena, __VA_ARGS__)
#define SENDERS "FROM pg_stat_replication WHERE application_name = 'ordeal-rebuild'"

static struct postgres_fixture *fixture;
static struct agent_peer *peer;

static void put(json_t *object, const char *key, const char *text)
{
    json_object_set_new(object, key, json_string(text));
}

/* The agent's node n1 has the fixture's standby, and its peer `source` is the primary. */
static void open_session(void)
{
    json_t *session = agent_session("run-1", 60000, fixture->servers[N2].data);
    json_t *database = json_object_get(session, "database");

    json_object_set_new(database, "port", json_integer(fixture->port));
    put(database, "bin", fixture->bin);
    put(database, "ssl_root", fixture->ssl_root);
    put(json_object_get(database, "superuser"), "password_file", fixture->superuser_file);
    put(json_object_get(session, "node"), "address", fixture->servers[N2].address);
    json_object_set_new(session, "peers",
                        json_pack("[{s:s, s:s}, {s:s, s:s}]", "name", "n1", "address",
                                  fixture->servers[N2].address, "name", "source", "address",
                                  fixture->servers[N1].address));
    agent_peer_free(peer);
    peer = agent_peer_new("control");
    json_decref(agent_call(peer, "session.open", session));
}

static void setup(void)
{
    fixture = postgres_fixture_new(2);
    postgres_fixture_stop(fixture, N2, "fast");
    agent_fixture_start();
    open_session();
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    postgres_fixture_free(fixture);
}

static struct process_id identify(pid_t pid)
{
    struct process_id id;

    ck_assert_int_eq(process_identify(pid, &id, NULL), STATUS_OK);
    return id;
}

static pid_t job_above(struct process_id process)
{
    pid_t agent = agent_fixture_agent(0);

    while (process_parent(process) != agent)
        process = identify(process_parent(process));
    return process.pid;
}

/* Returns with a session on an agent that runs. */
static void kill_victim(enum victim victim, struct process_id program)
{
    pid_t agent = agent_fixture_agent(0);

    if (victim == JOB) {
        ck_assert_int_eq(kill(job_above(program), SIGKILL), 0);
        agent_notification(peer, "job.done");
        return;
    }
    if (victim == AGENT) {
        ck_assert_int_eq(kill(agent, SIGKILL), 0);
        agent_fixture_agent(agent);
    } else {
        agent_fixture_restart();
    }
    open_session();
}

static void assert_ends(struct process_id process, const char *what)
{
    enum status status = process_wait_gone(process, deadline_in_ms(PATIENCE_MS), NULL);

    if (status != STATUS_OK)
        kill(process.pid, SIGKILL);
    ck_assert_msg(status == STATUS_OK, "%s is still running", what);
}

/* --- a rebuild -------------------------------------------------------------------------------- */

static json_t *rebuild_request(void)
{
    return json_pack("{s:s, s:s}", "run", "run-1", "source", "source");
}

/* The real pg_basebackup, at a rate at which it does not finish. */
static void slow_down_basebackup(void)
{
    const char *real = fixture->bin;

    must_shell("set -e; cd %s; mkdir -m 755 bin; ln -s %s/* bin; rm bin/pg_basebackup; "
               "printf '#!/bin/sh\\nexec %s/pg_basebackup $(cat %s/rate) \"$@\"\\n' "
               ">bin/pg_basebackup; echo --max-rate=32k >rate; chmod 755 bin/pg_basebackup rate",
               fixture->folder, real, real, fixture->folder);
    fixture->bin = TEXT("%s/bin", fixture->folder);
    json_decref(agent_call(peer, "session.close", json_pack("{s:s}", "run", "run-1")));
    open_session();
}

static struct process_id find_streamer(void)
{
    OWNED_DIR DIR *proc = proc_open();
    struct proc_stat process, parent;
    char line[1024];

    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        ssize_t length = proc_read(pid, "cmdline", line, sizeof line);

        if (length > 0 && memmem(line, (size_t) length, fixture->folder, strlen(fixture->folder)) &&
            proc_stat(pid, &process) && proc_stat(process.parent, &parent) &&
            strcmp(parent.name, "pg_basebackup") == 0)
            return identify(pid);
    }
    ck_abort_msg("pg_basebackup has no WAL streamer");
}

static void rebuild_survives_the_death_of(enum victim victim)
{
    slow_down_basebackup();
    agent_post(peer, "postgres.rebuild", rebuild_request());
    postgres_fixture_wait(fixture, N1, "SELECT count(*) " SENDERS " AND state = 'streaming'", "1");
    struct process_id streamer = find_streamer();
    kill_victim(victim, streamer);
    assert_ends(streamer, "the WAL streamer");
    postgres_fixture_wait(fixture, N1, "SELECT count(*) FROM pg_replication_slots WHERE active",
                          "0");
    must_shell(": >%s/rate", fixture->folder);
    json_decref(agent_call(peer, "postgres.rebuild", rebuild_request()));
}

START_TEST(the_wal_streamer_ends_with_its_job)
{
    rebuild_survives_the_death_of(JOB);
}
END_TEST

START_TEST(the_wal_streamer_ends_with_the_agent)
{
    rebuild_survives_the_death_of(AGENT);
}
END_TEST

START_TEST(the_wal_streamer_ends_with_the_guardian)
{
    rebuild_survives_the_death_of(GUARDIAN);
}
END_TEST

/* --- an archiver ------------------------------------------------------------------------------ */

static struct process_id await_pid(const char *name)
{
    const char *path = TEXT("%s/%s", fixture->servers[N2].home, name);
    int64_t deadline_ns = deadline_in_ms(PATIENCE_MS);
    char text[32] = "";

    while (file_read_text(path, text, sizeof text) <= 0)
        ck_assert_msg(wait_more(deadline_ns, POLL_MS), "%s was not written", path);
    return identify((pid_t) strtol(text, NULL, 10));
}

/*
 * It starts a daemon that has another session, no environment and a child of its own. It ignores
 * SIGTERM, and fails when the file `go` exists. Returns the daemon's child.
 */
static struct process_id start_archiver(void)
{
    const char *script = TEXT("trap '' TERM; cd %s; echo $$ >archiver; "
                              "(setsid env -i sh -c 'setsid sleep 600 & echo $! >daemon; wait' &); "
                              "until test -e go; do sleep 0.05; done; exit 3",
                              fixture->servers[N2].home);

    agent_post(peer, "postgres.rebuild",
               json_pack("{s:s, s:s, s:[s, s, s]}", "run", "run-1", "source", "source", "argv",
                         "sh", "-c", script));
    return await_pid("daemon");
}

START_TEST(a_daemon_of_an_archiver_ends_with_the_agent)
{
    struct process_id daemon = start_archiver(), archiver = await_pid("archiver");

    kill_victim(AGENT, archiver);
    assert_ends(daemon, "the daemon");
    assert_ends(archiver, "the archiver");
}
END_TEST

START_TEST(a_daemon_ends_with_the_archiver_whose_exit_code_is_kept)
{
    struct process_id daemon = start_archiver();

    must_shell("touch %s/go", fixture->servers[N2].home);
    const json_t *error = json_object_get(agent_notification(peer, "job.done"), "error");
    const char *message = json_text(error, "message", "");
    ck_assert_msg(strstr(message, "exited with code 3") != NULL, "%s", message);
    assert_ends(daemon, "the daemon");
}
END_TEST

/* --- the server ------------------------------------------------------------------------------- */

START_TEST(postgresql_outlives_the_agent_that_started_it)
{
    json_decref(agent_call(peer, "postgres.start", json_pack("{s:s}", "run", "run-1")));
    struct process_id postmaster = identify(pg_postmaster(fixture->servers[N2].data));
    kill_victim(AGENT, postmaster);
    kill_victim(GUARDIAN, postmaster);
    ck_assert_str_eq(postgres_fixture_query(fixture, N2, "SELECT pg_is_in_recovery()"), "t");
    ck_assert(process_alive(postmaster));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {the_wal_streamer_ends_with_its_job,
                                  the_wal_streamer_ends_with_the_agent,
                                  the_wal_streamer_ends_with_the_guardian,
                                  a_daemon_of_an_archiver_ends_with_the_agent,
                                  a_daemon_ends_with_the_archiver_whose_exit_code_is_kept,
                                  postgresql_outlives_the_agent_that_started_it};

    postgres_fixture_reap();
    return run_suite("descendants", 120, setup, teardown, tests, countof(tests));
}

/* SPDX-License-Identifier: MIT */
/* tier: full */
/*
 * A real agent beside a server with 5,000 backends. Real ones would need 10 GiB, so these are small
 * processes with the titles, the working directory and the parent that backends have.
 */
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/title.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

#define DATA "/tmp/data"
#define PROGRAM "/tmp/postgres"

enum { BACKENDS = 5000, LEASE_MS = 60000, WAIT_MS = 40000, USUAL_OPEN_FILES = 1024 };

static struct agent_peer *peer;
static pid_t postmaster;

/* After SIGTERM, a backend exits 3 s after the one before it. */
static int be_backend(void *number)
{
    sigset_t term;

    sigemptyset(&term);
    sigaddset(&term, SIGTERM);
    while (sigwaitinfo(&term, NULL) != SIGTERM)
        ;
    sleep(3 * *(const unsigned *) number);
    return 0;
}

/* The backends share their memory, which makes them cheap. A postmaster has no such title. */
[[noreturn]] static void serve(unsigned backends)
{
    static struct {
        alignas(16) char stack[16384];
        unsigned number;
    } all[BACKENDS];
    sigset_t blocked;

    sigfillset(&blocked);
    if (setpgid(0, 0) != 0 || chdir(DATA) != 0 || sigprocmask(SIG_BLOCK, &blocked, NULL) != 0)
        _exit(1);
    title_set("postgres: u d [local]");
    for (unsigned i = 0; i < backends; i++) {
        all[i].number = i + 1;
        if (clone(be_backend, all[i].stack + sizeof all[i].stack, CLONE_VM | CLONE_FILES | SIGCHLD,
                  &all[i].number) < 0)
            _exit(1);
    }
    execl(PROGRAM, PROGRAM, "infinity", (char *) NULL);
    _exit(1);
}

static void start_server(unsigned backends)
{
    must_shell("mkdir -p " DATA " && cp -f /bin/sleep " PROGRAM);
    postmaster = fork();
    if (postmaster == 0)
        serve(backends);
    must_shell("until [ /proc/%d/exe -ef " PROGRAM " ]; do sleep 0.05; done", (int) postmaster);
    must_shell("echo %d >" DATA "/postmaster.pid", (int) postmaster);
    json_decref(agent_call(peer, "session.open", agent_session("run-1", LEASE_MS, DATA)));
}

/* As an agent that was started by hand has it. */
static void setup(void)
{
    struct rlimit files;

    ck_assert_int_eq(getrlimit(RLIMIT_NOFILE, &files), 0);
    files.rlim_cur = USUAL_OPEN_FILES;
    ck_assert_int_eq(setrlimit(RLIMIT_NOFILE, &files), 0);
    ck_assert_int_eq(prctl(PR_SET_CHILD_SUBREAPER, 1), 0);
    agent_fixture_start();
    peer = agent_peer_new("control");
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    kill(-postmaster, SIGKILL);
    while (waitpid(-postmaster, NULL, 0) > 0)
        ;
}

/* Returns the number with that name in the fault's effect. Takes `params`. */
static int64_t inject(const char *fault, json_t *params, const char *number)
{
    OWNED_JSON json_t *result =
        agent_call(peer, "fault.inject",
                   json_pack("{s:s, s:s, s:s, s:o, s:i}", "run", "run-1", "uid", "f-1", "fault",
                             fault, "params", params, "hold_ms", LEASE_MS));

    return json_number(json_object_get(json_object_get(result, "effect"), "numbers"), number, -1);
}

START_TEST(all_backends_are_frozen_and_thawed)
{
    start_server(BACKENDS);
    ck_assert_int_eq(inject("process.freeze", json_pack("{s:s}", "process", "backend"), "frozen"),
                     BACKENDS);
    json_decref(
        agent_call(peer, "fault.undo", json_pack("{s:s, s:s}", "run", "run-1", "uid", "f-1")));
    must_shell("! pgrep -g %d -r T", (int) postmaster);
}

START_TEST(all_children_are_killed)
{
    start_server(BACKENDS);
    ck_assert_int_eq(inject("process.kill", json_pack("{s:s}", "process", "children"), "gone"),
                     BACKENDS);
}

/* The kernel may need minutes to free the page tables of thousands of backends. */
START_TEST(a_kill_waits_as_long_as_processes_keep_exiting)
{
    start_server(3);
    ck_assert_int_eq(inject("process.kill",
                            json_pack("{s:s, s:s}", "process", "children", "signal", "term"),
                            "gone"),
                     3);
}

static json_t *first_sample_with_backends(size_t *ret_bytes)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FILE FILE *file =
        fopen(arena_printf(arena, "%s/runs/run-1/n1-kernel.ndjson", agent_fixture_state()), "re");
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;

    while (file != NULL && getline(&line, &size, file) > 0)
        if (strstr(line, "\"backend\":") != NULL) {
            *ret_bytes = strlen(line);
            return json_loads(line, 0, NULL);
        }
    return NULL;
}

START_TEST(a_sample_counts_all_backends_and_stays_small)
{
    OWNED_JSON json_t *sample = NULL;
    size_t bytes = 0;

    start_server(BACKENDS);
    json_decref(agent_call(peer, "sample.start", json_pack("{s:s}", "run", "run-1")));
    for (int64_t deadline_ns = deadline_in_ms(WAIT_MS); sample == NULL; poll(NULL, 0, 100)) {
        ck_assert_msg(!deadline_passed(deadline_ns), "no sample has backends");
        sample = first_sample_with_backends(&bytes);
    }
    const json_t *backends = json_object_get(json_object_get(sample, "pg"), "backend");
    ck_assert_int_eq(json_integer_value(json_array_get(backends, 0)), BACKENDS);
    ck_assert_ptr_null(json_object_get(sample, "incomplete"));
    ck_assert_uint_lt(bytes, 32768);
}

int main(void)
{
    const TTest *const tests[] = {all_backends_are_frozen_and_thawed, all_children_are_killed,
                                  a_kill_waits_as_long_as_processes_keep_exiting,
                                  a_sample_counts_all_backends_and_stays_small};

    return run_suite_unless(throwaway_isolate_small(), "many connections", 120, setup, teardown,
                            tests, countof(tests));
}

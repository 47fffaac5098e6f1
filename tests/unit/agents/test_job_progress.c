/* SPDX-License-Identifier: MIT */
/* tier: full */
/* A job with stall_ms in a real agent. A shell script stands in for an archiver that hangs. */
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/suite.h"

#define COPY_FOR_6_S "for i in $(seq 20); do head -c 2M /dev/zero >/dev/null; sleep 0.3; done; "
#define RETRY_FOR_EVER "while sleep 0.5; do echo 'ERROR: no route to the store' >&2; done"

static struct agent_peer *peer;
static char parent[] = "/tmp/ordeal-job-XXXXXX";

static void setup(void)
{
    const struct passwd *owner = getpwnam("postgres");
    char data[256];

    agent_fixture_start();
    ck_assert(owner != NULL && mkdtemp(parent) != NULL && chown(parent, owner->pw_uid, 0) == 0);
    snprintf(data, sizeof data, "%s/data", parent);
    ck_assert(mkdir(data, 0700) == 0 && chown(data, owner->pw_uid, 0) == 0);
    peer = agent_peer_new("control");
    json_decref(agent_call(peer, "session.open", agent_session("run-1", 1000, data)));
}

static void teardown(void)
{
    agent_peer_free(peer);
    agent_fixture_stop();
    const char *const argv[] = {"rm", "-rf", parent, NULL};
    ck_assert_int_eq(process_run(&(struct process_spec){.argv = argv}, NULL, NULL), STATUS_OK);
}

static void restore_ends(const char *script, const char *limit, int from_s, const char *words)
{
    int64_t began_ns = clock_boot_ns();
    const char *error =
        agent_refusal(peer, "postgres.restore",
                      json_pack("{s:s, s:[s, s, s], s:s, s:i}", "run", "run-1", "argv", "sh", "-c",
                                script, "restore_command", "false", limit, 3000));

    ck_assert_msg(strstr(error, words) != NULL, "%s", error);
    ck_assert_int_ge(clock_boot_ns() - began_ns, from_s * NS_PER_SECOND);
}

START_TEST(a_job_ends_only_when_it_stands_still)
{
    restore_ends(COPY_FOR_6_S RETRY_FOR_EVER, "stall_ms", 8,
                 "no progress for 3 s (restoring the latest backup, ");
}
END_TEST

START_TEST(retries_are_no_progress_and_their_error_is_kept)
{
    restore_ends(RETRY_FOR_EVER, "stall_ms", 3, "no route to the store");
}
END_TEST

START_TEST(progress_does_not_extend_a_timeout)
{
    restore_ends(COPY_FOR_6_S, "timeout_ms", 2, "sh did not finish within");
}
END_TEST

TEST_MAIN("job progress", 40, setup, teardown, a_job_ends_only_when_it_stands_still,
          retries_are_no_progress_and_their_error_is_kept, progress_does_not_extend_a_timeout)

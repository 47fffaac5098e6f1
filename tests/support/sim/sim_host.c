/* SPDX-License-Identifier: MIT */
/*
 * The orchestrator's host. Actions are real commands. Rules can match the start of an action as
 * "action.start", and a stop query as "prometheus.query", which fires if the rule has a `reply`.
 */
#include <fcntl.h>
#include <poll.h>
#include <sys/random.h>

#include "orchestrator/prometheus/request.h"
#include "tests/support/sim/sim_inside.h"
#include "topologies/cluster/child_agent.h"

enum { DESCRIPTORS = 1024 };

/* By socket. A keeper reports once after its command, and once after its dismissal. */
static struct {
    pid_t pid;
    int heard, expected;
} keepers[DESCRIPTORS];

/* ---- actions ---- */

WRAPPED(keeper_start);
enum status __wrap_keeper_start(void (*run)(void *argument), void *argument,
                                const struct keeper *earlier, struct keeper *ret_keeper,
                                struct error *err)
{
    sim_local("action.start", json_object());
    TRY(__real_keeper_start(run, argument, earlier, ret_keeper, err));
    SIM_REQUIRE(ret_keeper->socket < DESCRIPTORS, "too many open files");
    keepers[ret_keeper->socket].pid = ret_keeper->pid;
    keepers[ret_keeper->socket].heard = 0;
    keepers[ret_keeper->socket].expected = 1;
    poll(&(struct pollfd){.fd = ret_keeper->socket, .events = POLLIN}, 1, -1);
    return STATUS_OK;
}

WRAPPED(keeper_hear);
enum status __wrap_keeper_hear(const struct keeper *keeper, struct error *err)
{
    if (++keepers[keeper->socket].heard == 2)
        keepers[keeper->socket].pid = 0;
    return __real_keeper_hear(keeper, err);
}

WRAPPED(keeper_dismiss);
void __wrap_keeper_dismiss(const struct keeper *keeper)
{
    keepers[keeper->socket].expected = 2;
    __real_keeper_dismiss(keeper);
}

bool sim_child_is_busy(int fd)
{
    return fd >= DESCRIPTORS || keepers[fd].pid == 0 || keepers[fd].heard < keepers[fd].expected;
}

void sim_abandon_keepers(void)
{
    for (int fd = DESCRIPTORS - 1; fd >= 0; fd--) {
        keeper_end(&(struct keeper){keepers[fd].pid, fd});
        keepers[fd].pid = 0;
    }
}

/* ---- Prometheus ---- */

static void on_answer(void *argument)
{
    struct prometheus_request *request = argument;

    request->pending = false;
    if (request->done != NULL)
        request->done(request->argument);
}

WRAPPED(prometheus_ask);
void __wrap_prometheus_ask(struct prometheus_request *request, struct loop *loop,
                           const struct prometheus_query *query)
{
    const struct sim_rule *rule =
        sim_local("prometheus.query", json_pack("{s:s}", "query", query->query));

    request->pending = true;
    request->error = (struct error){.code = rule->status, .message = "scripted"};
    request->answer = (struct prometheus_answer){rule->reply != NULL, "errors = 7"};
    request->loop = loop;
    request->watch = rule->lose ? 0
                                : loop_at(loop, deadline_in_ms(2 * SIM_WAY_MS + rule->delay_ms),
                                          on_answer, request);
}

WRAPPED(prometheus_cancel);
void __wrap_prometheus_cancel(struct prometheus_request *request)
{
    if (request->pending)
        loop_remove(request->loop, request->watch);
    request->pending = false;
}

/* ---- what would make runs differ, or slow ---- */

WRAPPED(child_agent_start);
enum status __wrap_child_agent_start(struct arena *, const struct topology_url *, const char *,
                                     struct child_agent *, struct error *)
{
    return STATUS_OK;
}

WRAPPED(getrandom);
ssize_t __wrap_getrandom(void *bytes, size_t length, unsigned)
{
    memset(bytes, 0xab, length);
    return (ssize_t) length;
}

WRAPPED(fsync);
int __wrap_fsync(int)
{
    return 0;
}

WRAPPED(fdatasync);
int __wrap_fdatasync(int)
{
    return 0;
}

WRAPPED(posix_fallocate);
int __wrap_posix_fallocate(int, off_t, off_t)
{
    return 0;
}

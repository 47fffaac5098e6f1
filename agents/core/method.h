/* SPDX-License-Identifier: MIT */
/*
 * Methods of the agent: tables, each listed once in methods.def.
 *
 * A job runs in a forked child of its own and blocks as it likes until its deadline; what it
 * returns goes to the caller as job.done. Everything else runs in the agent's poll loop and must
 * return at once. The request has been checked against the protocol.
 */
#ifndef ORDEAL_AGENTS_METHOD_H
#define ORDEAL_AGENTS_METHOD_H

#include "agents/core/session.h"
#include "lib/os/loop.h"
#include "lib/protocol/protocol.h"

struct agent;

struct method_call {
    struct agent *agent;           /* inline methods only: NULL in a job */
    const struct session *session; /* NULL only for methods with NO_SESSION */
    const char *state_folder;      /* of the agent */
    const void *request;           /* the method's struct NAME_request */
    const json_t *params;          /* the same as it was received */
    /* Of a job: timeout_ms from now, or the method's own. For stall_ms, see lib/os/work.h. */
    int64_t deadline_ns;
};

struct method {
    const char *name;   /* in lib/protocol */
    int64_t timeout_ms; /* of a job whose request has none */
    enum status (*call)(const struct method_call *call, json_t **ret_result, struct error *err);
    /* Of a job, optional: in the agent's poll loop, right before the job is forked. */
    void (*before)(const struct method_call *call);
};

/* NULL when there is none. */
const struct method *method_find(const char *name);

static inline bool method_has(const struct method *method, enum protocol_flag flag)
{
    return (protocol_find(method->name)->flags & flag) != 0;
}

/* What inline methods may use of the agent. */
struct loop *agent_loop(struct agent *agent);
void agent_notify(struct agent *agent, const char *method, json_t *params); /* takes params */
/* Called when the session ends (closed, replaced or the agent stops); one slot a module. */
void agent_on_session_end(struct agent *agent, void (*call)(void *argument), void *argument);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * A simulated cluster in virtual time. The linker puts it in the place of the clock and of the
 * connections to the agents (see link-flags), so that all from cluster.c upward is the product.
 * Time passes only while the poll loop waits, and the same test always takes the same course.
 *
 * A test changes the servers through model.h, and single messages through rules:
 *
 *     SIM_RULE(.method = "fault.undo", .times = 1, .status = STATUS_FAILED);
 */
#ifndef ORDEAL_TESTS_SUPPORT_SIM_SIM_H
#define ORDEAL_TESTS_SUPPORT_SIM_SIM_H

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "tests/support/sim/model.h"
#include "topologies/topology.h"

/* A request takes SIM_WAY_MS to its agent, and the reply as long again. */
enum { SIM_WAY_MS = 2, SIM_BEFORE_ARRIVAL_MS = 1, SIM_BEFORE_REPLY_MS = 3 };
enum { SIM_AGENTS = 8, SIM_RULES = 8, SIM_FAULTS = 32 };

/* What an agent runs until it is stopped, or until the session ends. */
enum sim_service { SIM_SAMPLER = 1, SIM_WORKLOAD = 2, SIM_USER_LOAD = 4, SIM_CONSUMERS = 8 };

struct sim_agent {
    const char *name;
    struct rpc *rpc;     /* NULL while it is not connected */
    unsigned connection; /* counts them; a message is lost with its connection */
    bool off, booting, has_fingerprint;
    int boots;
    unsigned services;
    int64_t heartbeat_ns; /* the last one of the open session; 0 without a session */
};

/* A request with its reply, a notification, or an operation on the orchestrator's host. */
struct sim_message {
    struct sim_agent *agent;
    unsigned connection;
    int64_t id; /* 0 unless it is a request */
    const char *method;
    json_t *params, *reply;
    const struct sim_rule *rule;
    enum status status;
    const char *error; /* the message for that status; NULL: that of the rule */
    int64_t work_ms;   /* that the agent still needs */
    bool is_job;
};

/* Of several rules that match a message the last one applies, but each calls its `then`. */
struct sim_rule {
    const char *method;       /* NULL: the rule is off */
    const char *node, *phase; /* NULL: any */
    const char *params;       /* members that they must have, as for sim_json(); NULL: any */
    int skip, times;          /* so many matches pass, and it applies to so many; 0: to all */
    int64_t until_ns;         /* 0: for ever */

    enum status status; /* the agent does nothing, and replies with this error */
    const char *error;  /* the message of that error; NULL: "scripted" */
    bool lose;          /* the agent does the work, and never replies */
    int64_t delay_ms;   /* of the reply */
    const char *reply;  /* members that replace those of the reply, as for sim_json() */
    void (*edit)(struct sim_message *message); /* as a reply without an error is delivered */
    void (*then)(void *agent);                 /* after_ms after the message was sent */
    int64_t after_ms;

    int matches;
};

struct sim_fault {
    const char *uid, *name;
    json_t *params;
    struct sim_agent *agent, *target;
    bool open;
    const char *undone_by;
    int64_t begun_ns, hold_ms, undone_ns;
};

extern struct sim {
    struct arena *arena;
    const struct topology *topology;
    int64_t now_ns;
    const char *run, *phase;
    struct sim_agent agents[SIM_AGENTS], local; /* `local` stands for the orchestrator's host */
    struct sim_rule rules[SIM_RULES];
    bool (*on_send)(const struct sim_message *message); /* false drops a request; may be NULL */
    FILE *trace;                                        /* gets every message; may be NULL */
    const char *forked; /* the name of a run in a child process, which cannot report to Check */

    int64_t boot_ms;
    bool stalled;      /* no write is acknowledged, whatever the servers' state */
    bool no_logins;    /* new connections fail */
    int late_ms;       /* that each commit takes beyond 1 ms */
    bool slowed;       /* the client commits at half its rate */
    bool dead;         /* the orchestrator; its last copy of a data directory stays incomplete */
    const char *route; /* where a managed endpoint is open, or NULL */
    bool has_tables, dropped_under_load;
    unsigned unstopped; /* services that only the end of their session has stopped */
    int backups;
    bool unrestorable; /* every restore from the archive fails; backups and scans still succeed */
    bool power_erases; /* node.power-loss erases the drives, as stopping a cloud instance does */
    struct {
        size_t count;
        struct sim_fault items[SIM_FAULTS];
    } faults;
} sim;

/* Starts with a healthy cluster. An earlier simulation is ended first. */
void sim_begin(const struct topology *topology);
void sim_end(void);
/* Fails the test unless `holds`. */
#define SIM_REQUIRE(holds, ...) ((holds) ? (void) 0 : sim_fail(__VA_ARGS__))
[[noreturn]] void sim_fail(const char *format, ...) PRINTF_LIKE(1, 2);

/* Parses JSON that has single quotes. */
json_t *sim_json(const char *format, ...) PRINTF_LIKE(1, 2);
/* Whether `json` has these members, at any depth; NULL asks for none. */
bool sim_has(const json_t *json, const char *members);

static inline bool same(const char *one, const char *other)
{
    return strcmp(one, other) == 0;
}

#define SIM_RULE(...) sim_rule(&(struct sim_rule) {__VA_ARGS__})
struct sim_rule *sim_rule(const struct sim_rule *rule);

void sim_after(int64_t ms, void (*call)(void *argument), void *argument);
/* Lets time pass without the orchestrator's loop. */
void sim_pass(int64_t ms);
/* The loop receives the signal 1 ms later, before the messages that arrive then. */
void sim_signal(int signal);

struct sim_agent *sim_agent(const char *name);
/* Each node's clock has another offset, so that a missing conversion shows. */
json_int_t sim_clock(const struct sim_agent *agent);
/* Takes `params`, and adds the required members that they lack. */
void sim_notify(struct sim_agent *agent, const char *method, json_t *params);
/* Delivers the reply at once, and takes it. For a request that `on_send` has dropped. */
void sim_deliver(struct sim_message *message);

/* These take an agent, and fit a rule's `then`. */
void sim_disconnect(void *agent);
void sim_reboot(void *agent);
void sim_expire_leases(void *agent);

#endif

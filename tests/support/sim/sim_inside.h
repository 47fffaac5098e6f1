/* SPDX-License-Identifier: MIT */
/* What the files of the simulation share. */
#ifndef ORDEAL_TESTS_SUPPORT_SIM_SIM_INSIDE_H
#define ORDEAL_TESTS_SUPPORT_SIM_SIM_INSIDE_H

#include "lib/protocol/protocol.h"
#include "tests/support/sim/sim.h"

/* Declares a function of link-flags, and its replacement. */
#define WRAPPED(name) typeof(name) __real_##name, __wrap_##name

#define EACH_AGENT(agent) for (struct sim_agent *agent = sim.agents; agent->name != NULL; agent++)

enum sim_need { SIM_AGENT, SIM_SERVER, SIM_PRIMARY };

/* A method of the agents. Required members that its reply lacks are added as 0, "" or null. */
struct sim_method {
    const char *name; /* NULL ends a table */
    enum sim_need needs;
    void (*serve)(struct sim_message *request); /* may be NULL */
    const char *reply;                          /* a constant one, as for sim_json(); or NULL */
};

extern const struct sim_method sim_postgres_methods[], sim_load_methods[], sim_archive_methods[];

/* ---- sim.c ---- */

/* Traces an operation of the orchestrator's host, and returns its rule. Takes `params`. */
const struct sim_rule *sim_local(const char *method, json_t *params);
/* Closes the connections of an orchestrator that has died. */
void sim_abandon_connections(void);

/* ---- sim_host.c ---- */

/* Whether the child process behind this descriptor has something to report. */
bool sim_child_is_busy(int fd);
/* Lets the keepers of an orchestrator that has died finish. */
void sim_abandon_keepers(void);

/* ---- sim_agent.c ---- */

void sim_serve(struct sim_message *request);
/* Starts the guardians. */
void sim_watch_leases(void *unused);
/* NULL unless such a fault is open; `params` as for sim_has(). */
const struct sim_fault *sim_open_fault(const char *name, const char *params);

/* ---- model.c ---- */

/* The server of a database node, or the primary behind a connection string. */
struct model_node *sim_server(const struct sim_agent *agent);

/* ---- sim_invariants.c ---- */

void sim_check_copies(void);

/* ---- sim_archive.c ---- */

/* For a request that fetches a backup. False if that fails, which also fails the request. */
bool sim_fetch_backup(struct sim_message *request);

/* ---- sim_load.c ---- */

void sim_load_reset(void);
void sim_stop_services(struct sim_agent *agent, unsigned services);
/* A new, empty file in the agent's spool. */
struct buffer *sim_spool(const struct sim_agent *agent, const char *name);
/* Spools the present set of a server that has all commits, and returns {file, tokens}. */
json_t *sim_spool_tokens(const struct sim_agent *agent, const char *name,
                         const struct model_node *server);

#endif

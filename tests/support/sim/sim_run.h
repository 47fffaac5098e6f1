/* SPDX-License-Identifier: MIT */
/*
 * The real engine_run() on the simulated cluster. Every run is checked against the invariants in
 * sim_invariants.c, whatever else its test asserts.
 *
 *     sim_prepare("", "method: [{ fault: process.kill, target: primary }]\n");
 *     SIM_RULE(.method = "fault.inject", .status = STATUS_FAILED);
 *     ASSERT_RUN(EXIT_INCONCLUSIVE, "was not injected");
 *     ASSERT_EVENTS(1, "fault.failed", "{'node':'n1'}");
 */
#ifndef ORDEAL_TESTS_SUPPORT_SIM_SIM_RUN_H
#define ORDEAL_TESTS_SUPPORT_SIM_SIM_RUN_H

#include "orchestrator/base/exit_code.h"
#include "orchestrator/engine/engine.h"
#include "tests/support/sim/sim.h"
#include "tests/support/suite.h"
#include "topologies/ha/ha.h"

/* Parts of topologies. The default has n1 to n3, the client c1, the power node p1, `ha: manual`. */
#define OBSERVED "ha: { manager: observe }\nendpoint: { hosts: [n1, n2, n3] }\n"
#define BEHIND_PROXY "ha: { manager: observe }\nendpoint: { address: 10.0.0.8, port: 5000 }\n"
#define BY_URL "connection: { url: 'postgresql://app@db.invalid/app' }\n"
#define WITH_ARCHIVE "archive: { tool: wal-g, program: /wal-g, config: /w.yaml, files: /archive }\n"
#define WITH_SLOTS "promise: { durability: quorum, failover: 10s, slots: native }\n"
#define WITH_LOAD "load: { wal-rate: 10MB/s }\n"
#define WITH_ACTION                                                                                \
    "actions: [{ name: move, run: [touch, moved], undo: [rm, moved],\n"                            \
    "            wait-for-failover: 5s, watch-for: 1s, watch-limit: 12s }]\n"
#define SIM_NODES(more)                                                                            \
    "nodes:\n"                                                                                     \
    "  - { name: n1, address: 10.0.0.1, zone: a, roles: [database] }\n"                            \
    "  - { name: n2, address: 10.0.0.2, zone: b, roles: [database] }\n"                            \
    "  - { name: n3, address: 10.0.0.3, zone: c, roles: [database] }\n"                            \
    "  - { name: c1, address: 10.0.0.9, zone: a, roles: [client] }\n" more

/* Parts of scenarios. */
#define KILL_PRIMARY                                                                               \
    "{ fault: process.kill, target: { role: primary, process: postmaster }, expect: { failover: "  \
    "yes } }"
#define FREEZE_STANDBY(more)                                                                       \
    "{ fault: process.freeze, target: n3, with: { process: walreceiver }, " more " }"
#define SHORT_FAULT "method: [" FREEZE_STANDBY("for: 1s") "]\n"
#define MOVE "method: [{ action: move, expect: { failover: yes } }]\n"
#define USER_LOAD "loads: [{ name: app, command: [/app] }]\n"

extern struct sim_run {
    struct topology *topology;
    struct engine_options options;  /* the run directory is "run", in the current directory */
    const struct ha_driver *driver; /* replaces the topology's; may be NULL */
    FILE *terminal;                 /* gets stderr, instead of `output`; may be NULL */
    int64_t dead_ms;                /* from sim_die() until `ordeal recover` */

    struct engine_result result;
    const char *reason; /* of the verdict; NULL if the run could not be evaluated */
    const char *defect; /* the first one of a journal that cannot be read completely, or NULL */
    char *output;       /* stderr, and the reasons, warnings and checks of the result */
    json_t *events;     /* of the journal */
    size_t durable;     /* so many of them are synced; rules can match "journal.sync" */
    json_t *messages;   /* {t, phase, node, method, params}; empty in a forked run */
    bool aborted;       /* the orchestrator knows that the run must end */
} sim_run;

/*
 * Both are YAML whose keys replace the defaults. An earlier run is removed first. The run has
 * --risk-all-data, as if it were on a lab.
 */
void sim_prepare(const char *topology, const char *scenario);
/* Runs it, finishes it with engine_resume() after sim_die(), and returns the exit code. */
int sim_execute(void);
void sim_remove(void);

/* For a rule's `then`. */
void sim_interrupt(void *unused);
void sim_interrupt_twice(void *unused);
void sim_die(void *unused); /* leaks the engine, so only for a forked run */

bool sim_says(const char *text);
/* The last such event or message, or NULL; `members` as for sim_has(). */
const json_t *sim_event(const char *name, const char *members);
const json_t *sim_sent(const char *method, const char *members);
int sim_count(const json_t *list, const char *key, const char *name, const char *members);
/* From one event or message to another; both must exist. */
int64_t sim_ms(const json_t *first, const json_t *second);
/* Between the last events of these names. */
int64_t ms_between(const char *first, const char *second);

#define ASSERT_SAYS(text)                                                                          \
    ck_assert_msg(sim_says(text), "no \"%s\" in:\n%.1500s", text, sim_run.output)
#define ASSERT_RUN(code, text)                                                                     \
    do {                                                                                           \
        int actual_ = sim_execute();                                                               \
        ck_assert_msg(actual_ == (code), "exit code %d: %s", actual_, sim_run.reason);             \
        ASSERT_SAYS(text);                                                                         \
    } while (0)
#define ASSERT_PASSES() ASSERT_RUN(EXIT_PASS, "passed")
#define ASSERT_EVENTS(count, name, members)                                                        \
    ck_assert_int_eq(sim_count(sim_run.events, "event", name, members), count)
#define ASSERT_SENT(count, method, members)                                                        \
    ck_assert_int_eq(sim_count(sim_run.messages, "method", method, members), count)
#define ASSERT_ABOUT(ms, least)                                                                    \
    ck_assert_msg((ms) >= (least) && (ms) < (least) + 1000, "%s is %d", #ms, (int) (ms))

/* ---- sim_invariants.c ---- */

void sim_check_message(const struct sim_message *message);
void sim_check_end(void);
/* For a run in which every agent has answered: it must have cleaned up by itself. */
void sim_check_orderly(void);

#endif

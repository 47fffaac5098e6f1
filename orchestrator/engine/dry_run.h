/* SPDX-License-Identifier: MIT */
/* What a run would come to, by its own preflight. It changes and keeps nothing. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_DRY_RUN_H
#define ORDEAL_ORCHESTRATOR_ENGINE_DRY_RUN_H

#include <stdio.h>

#include "orchestrator/audit/facts.h"
#include "orchestrator/engine/engine.h"
#include "orchestrator/engine/parts/load_table.h"

struct dry_run {
    const char *obstacle; /* why this cluster cannot run the scenario, or NULL */
    const char *warning;  /* of outlook_stays_down(), or NULL */
    json_t *scenario;     /* as the run would record it */
    int64_t expected_ms;
    double wal_mib;          /* of the load; infinite if that is unknown */
    struct load_table table; /* to be built first, which the two above leave out */
};

struct dry_notice {
    const char *effect, *text;
    struct texts scenarios;
};

/* Dry runs that share one connection to each node, since a firewall may limit SSH logins. */
struct dry_runner {
    bool aloud; /* set by the caller: each preflight prints its findings, as in a real run */
    struct error refusal;        /* of the last dry run; its code is STATUS_OK if there is none */
    struct engine_result result; /* of the last dry run; EXIT_PASS if the run would begin */
    struct engine *connected;    /* the first that has dialed */
    FILE *nowhere;               /* for their progress */
    struct {
        size_t count;
        struct engine *const *items;
    } engines; /* kept for the requests that may be open */
    struct {
        size_t count;
        struct dry_notice *items;
    } notices;
    const char *backs_up; /* the scenario that takes the one base backup, or NULL */
    struct texts trials;  /* the scenarios that take another for their trial restore */
};

/*
 * Makes and removes `options.folder`. A refusal that would meet any scenario is an error. Without
 * `facts`, `ret_run` is not used. The runner starts zeroed, and must be closed before a real run.
 */
enum status engine_dry_run(struct arena *arena, struct dry_runner *runner,
                           struct engine_options options, const struct facts *facts,
                           struct dry_run *ret_run, struct error *err);
/* Prints each missing need once, with the scenarios that have it, and the base backups. */
void dry_runner_report(const struct dry_runner *runner);
/* Returns whether a signal has asked for an end. */
bool dry_runner_close(struct dry_runner *runner);

#endif

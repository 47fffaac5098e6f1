/* SPDX-License-Identifier: MIT */
/* What a run would come to, by its own preflight. It changes, prints and keeps nothing. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_DRY_RUN_H
#define ORDEAL_ORCHESTRATOR_ENGINE_DRY_RUN_H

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

/* Makes and removes `options.folder`. A refusal that would meet any scenario is an error. */
MUST_CHECK enum status engine_dry_run(struct arena *arena, struct engine_options options,
                                      const struct facts *facts, struct dry_run *ret_run,
                                      struct error *err);

#endif

/* SPDX-License-Identifier: MIT */
/* What stated_load.c and wait_for.c share; engine_control.h has their functions. */
#ifndef ORDEAL_ORCHESTRATOR_ENGINE_STATED_LOAD_H
#define ORDEAL_ORCHESTRATOR_ENGINE_STATED_LOAD_H

#include "orchestrator/engine/control/backlog.h"
#include "orchestrator/engine/engine_state.h"

struct stated_load {
    struct injection *generator; /* NULL: Ordeal adds no WAL */
    struct backlog backlog;
    struct backlog_poll *polls; /* one for each node */
    loop_handle timer;
    int64_t standby_delay_ms; /* the largest max_standby_streaming_delay; INT64_MAX: no limit */
    const char *guard;        /* why the guard has stopped the load, or NULL */
    int64_t guard_ns;
    bool missed, ended;
};

/* Journals whether the load has been reached so far. */
void stated_load_judge(struct engine *engine);

#endif

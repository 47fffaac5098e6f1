/* SPDX-License-Identifier: MIT */
/*
 * Named durations, such as `promise` and `recovery-limit`,
 * each optionally `+ DURATION`. They follow from the topology's promise and the HA manager's
 * settings, so that one scenario fits any manager (docs/scenarios.md).
 */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_LIMITS_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_LIMITS_H

#include <stdint.h>

#include "lib/data/yaml.h"
#include "orchestrator/scenario/share.h"
#include "topologies/ha/ha.h"

enum limit_name {
    LIMIT_NONE,
    LIMIT_PROMISE,
    LIMIT_FAILOVER,
    LIMIT_RECOVERY,
    LIMIT_CYCLE,
    LIMIT_TIMEOUT,
    LIMIT_BOOT,
    LIMIT_STALENESS,
    LIMIT_CHECKPOINT,
    LIMIT_ALERT,
    LIMIT_BUILD_UP /* scenario_hold_ms() adds the fault's own time */
};

struct limits {
    int64_t promise_ms, failover_ms, recovery_ms, cycle_ms, boot_ms, staleness_ms, checkpoint_ms;
    int64_t alert_ms, timeout_ms;
    int64_t stated_recovery_ms; /* by promise.recovery or ha.rebuild-time; 0: by neither */
};

/* Where a duration came from. LIMIT_NONE: it was written as a number. */
struct limit_use {
    enum limit_name name;
    int64_t plus_ms;
};

/*
 * `topology` may be NULL. `settings` NULL: the manager has not been asked yet; the result is then
 * the least that its answer can lead to.
 */
struct limits limits_of(const struct topology *topology, const struct ha_settings *settings);
/* The same with `checkpoint-limit` for this server. `capacity` may be NULL. */
struct limits limits_for(const struct topology *topology, const struct ha_settings *settings,
                         const struct capacity *capacity);
/* The expected time from a checkpoint to the most WAL to replay; 0: unknown. */
int64_t limits_redo_peak_ms(const struct topology *topology, const struct capacity *capacity);
/* The value of a named duration; `written_ms` for LIMIT_NONE. */
int64_t limit_ms(const struct limits *limits, struct limit_use use, int64_t written_ms);

struct limit_field {
    const char *key;
    int64_t minimum_ms, maximum_ms;
};

/* Reads a number with a unit or a named duration. Returns its value, 0 after a complaint. */
int64_t limit_read(const struct yaml_node *node, const struct limit_field *field,
                   const struct topology *topology, struct yaml_errors *errors,
                   struct limit_use *ret_use);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Sizes that are relative to the server: "4 x cores, at most 50% of free_connections, at least 40".
 * The orchestrator turns them into numbers after the preflight, so that no agent sees one.
 */
#ifndef ORDEAL_ORCHESTRATOR_SCENARIO_SHARE_H
#define ORDEAL_ORCHESTRATOR_SCENARIO_SHARE_H

#include "lib/data/param.h"
#include "lib/schema/values.h"

enum share_base {
    SHARE_CORES,
    SHARE_CLIENT_CORES,
    SHARE_MAX_CONNECTIONS,
    SHARE_FREE_CONNECTIONS,
    SHARE_PROMISED_LOGINS,
    SHARE_MEMORY, /* from here on in bytes */
    SHARE_SHARED_BUFFERS,
    SHARE_FREE_SPACE,
    SHARE_RECYCLED_WAL,
    SHARE_FREE_WAL_SPACE,
    SHARE_WAL_SEGMENT,
    SHARE_BASES
};

struct capacity {
    struct opt_real of[SHARE_BASES];
    /* From the start of a checkpoint to the end of the next one, at most; 0: unknown. */
    double redo_ms, redo_bytes;
};

/* A small server, which stands in until the preflight. */
extern const struct capacity capacity_assumed;

bool share_is_relative(const struct param *param, const char *text);
/*
 * A whole number within the parameter's range; `text` may also be absolute. STATUS_UNSUPPORTED if
 * a base is unknown and there is neither an "or" nor an "at least".
 */
enum status share_resolve(const struct param *param, const char *text,
                          const struct capacity *capacity, double *ret_value, struct error *err);
/* In the JSON type of the parameter. New reference. */
json_t *share_json(const struct param *param, double value);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Patroni's dynamic configuration as it is in effect, and what follows from it: how long a failover
 * takes, and whether the promise can be kept. Pure functions; docs/patroni.md has the model.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_PATRONI_CONFIG_H
#define ORDEAL_TOPOLOGIES_HA_PATRONI_CONFIG_H

#include "topologies/ha/ha.h"

enum { PATRONI_TTL_MIN = 20 };

enum patroni_sync { PATRONI_SYNC_OFF, PATRONI_SYNC_ON, PATRONI_SYNC_QUORUM };

struct patroni_config {
    int64_t ttl, loop_wait, retry_timeout, primary_start_timeout, primary_race_backoff; /* s */
    enum patroni_sync synchronous_mode;
    int64_t synchronous_node_count;
    bool synchronous_mode_strict, failsafe_mode, pause;
};

/* Patroni takes numbers in quotes, too. */
int64_t patroni_number(const json_t *config, const char *key, int64_t fallback);
/* The answer of GET /config, with the defaults and corrections of Patroni of that version. */
struct patroni_config patroni_config_read(const json_t *json, const char *version);
/* A sentence about the timeouts of `json` that differ in `config`, or NULL. */
const char *patroni_overridden(struct arena *arena, const json_t *json,
                               const struct patroni_config *config);
/* By Patroni's names; patroni_config_read() gives the same back. */
json_t *patroni_config_json(const struct patroni_config *config);
/* The rest of the answer of GET /config, for ha_settings.others. The arena owns it. */
json_t *patroni_other_settings(struct arena *arena, const json_t *json);
/* Fills in what that answer says about sites, slots and the leader race. */
void patroni_read_options(const json_t *json, struct ha_settings *settings);
bool patroni_predict(const struct patroni_config *config, const struct topology *topology,
                     enum fault_failure failure, struct ha_window *ret_window);
/* The longest outage after the loss of the primary's node, and when its server cannot start. */
int64_t patroni_lost_node_ms(const struct patroni_config *config, const struct topology *topology);
int64_t patroni_failed_start_ms(const struct patroni_config *config,
                                const struct topology *topology);
/* Everything but `values` and `watchdog_ms`. */
struct ha_settings patroni_settings(struct arena *arena, const struct patroni_config *config,
                                    const struct topology *topology);

#endif

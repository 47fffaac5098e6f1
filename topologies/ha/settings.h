/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_TOPOLOGIES_HA_SETTINGS_H
#define ORDEAL_TOPOLOGIES_HA_SETTINGS_H

#include <jansson.h>
#include <stdint.h>

/* What the manager's own configuration means for a run. All zero where nothing is known. */
struct ha_settings {
    int64_t failover_ms;  /* by then writes are back after the primary's node was lost */
    int64_t cycle_ms;     /* between two checks of a member by its manager */
    int64_t rejoin_ms;    /* how long the manager may take to notice a member that has returned */
    int64_t reaction_ms;  /* how long after a fault's end it may still demote the primary */
    int64_t watchdog_ms;  /* a primary whose manager hangs for so long is reset; 0: no watchdog */
    int64_t slot_kept_ms; /* it keeps the slot of a lost member for at least so long */
    int64_t slot_setting_ms;
    int64_t max_lag_bytes;    /* it promotes no standby that lacks more WAL */
    const char *slot_setting; /* that decides it, with that value; NULL: it keeps the slot */
    bool watchdog_known;
    /* Sentences that name the setting to change, or NULL: */
    const char *durability_advice; /* commits can be acknowledged without a standby */
    const char *failover_advice;   /* the promised failover time cannot be relied on */
    const char *restart_advice;    /* nor can it when a crashed primary does not start again */
    const char *overridden;        /* the manager uses other values than it was given */
    json_t *values;                /* the manager's settings by their own names, or NULL */
};

#endif

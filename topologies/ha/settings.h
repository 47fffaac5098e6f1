/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_TOPOLOGIES_HA_SETTINGS_H
#define ORDEAL_TOPOLOGIES_HA_SETTINGS_H

#include <jansson.h>
#include <stdint.h>

/* The sites whose standbys the manager lets confirm commits, as seen from the primary's. */
enum ha_sync_sites { SYNC_ALL_SITES, SYNC_PREFERRED_SITES, SYNC_SAME_SITE, SYNC_OTHER_SITES };

/* What the manager's own configuration means for a run. All zero where nothing is known. */
struct ha_settings {
    int64_t failover_ms;  /* by then writes are back after the primary's node was lost */
    int64_t crash_ms;     /* the same after a crash of a server that does not start again */
    int64_t cycle_ms;     /* between two checks of a member by its manager */
    int64_t rejoin_ms;    /* how long the manager may take to notice a member that has returned */
    int64_t reaction_ms;  /* how long after a fault's end it may still demote the primary */
    int64_t watchdog_ms;  /* a primary whose manager hangs for so long is reset; 0: no watchdog */
    int64_t slot_kept_ms; /* it keeps the slot of a lost member for at least so long */
    int64_t slot_setting_ms;
    int64_t max_lag_bytes;    /* it promotes no standby that lacks more WAL */
    const char *slot_setting; /* that decides it, with that value; NULL: it keeps the slot */
    bool watchdog_known;
    bool awaits_end_of_wal;  /* it defers a failover while WAL still reaches the standbys */
    bool sets_standby_slots; /* it sets synchronized_standby_slots when it promotes a member */
    enum ha_sync_sites sync_sites;
    /* Sentences that name the setting to blame, or NULL: */
    const char *durability_advice; /* commits can be acknowledged without a standby */
    const char *failover_advice;   /* the promised failover time cannot be relied on */
    const char *restart_advice;    /* nor can it when a crashed primary does not start again */
    const char *overridden;        /* the manager uses other values than it was given */
    json_t *values;                /* the manager's settings by their own names, or NULL */
    /* Its other cluster-wide settings by dotted keys, or NULL. They may hold secrets. */
    json_t *others;
};

/* What limits the advice for a manager's settings. */
struct ha_bounds {
    size_t standbys;           /* that can confirm the commits of any primary */
    int64_t watchdog_margin_s; /* by which a watchdog must expire before the leader lock */
};

enum change_place { CHANGE_MANAGER, CHANGE_POSTGRES, CHANGE_PROMISE };

/* What `ordeal doctor` advises. Ordeal never applies it. */
struct ha_changes {
    size_t count;
    struct ha_change {
        enum change_place place;
        const char *name, *value;
        const char *cost; /* a sentence */
        bool restarts;    /* PostgreSQL */
    } *items;
};

#endif

/* SPDX-License-Identifier: MIT */
/*
 * HA managers behind one table of functions (docs/topologies.md). One file a driver, listed once in
 * ha.def; nothing outside this folder asks which one is in use, only what it can do.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_HA_H
#define ORDEAL_TOPOLOGIES_HA_HA_H

#include "faults/fault.h"
#include "topologies/cluster/cluster.h"
#include "topologies/ha/ha_events.h"
#include "topologies/ha/members.h"
#include "topologies/ha/pace.h"
#include "topologies/ha/settings.h"
#include "topologies/ha/wait.h"

/* When writes should return after a failure, counted from its start. */
struct ha_window {
    int64_t min_ms, max_ms;
    size_t count;
    struct ha_phase {
        const char *name;
        int64_t min_ms, max_ms;
    } phases[8];
};

/* The member that a run has stopped instead of erasing the last copy of the data. */
struct ha_kept {
    const struct topology_node *node;     /* NULL: none is kept now */
    const struct topology_node *restored; /* on which a restore has begun since; or NULL */
    uint64_t least_lsn;                   /* a complete restore gets so far */
    bool may_restore;                     /* false in a process that ends a dead run */
    bool complete;                        /* the restored primary was found to be */
    bool is_aside; /* its data; only a single member is still kept then, until it is restored */
    /* Its data is in `copy` now. */
    void (*release)(void *argument, const struct server_copy *copy);
};

struct ha {
    const struct ha_driver *driver;
    struct cluster *cluster;
    const struct topology *topology;
    struct ha_settings settings; /* filled by ha_inspect() */
    struct pace pace;
    void *private_state; /* the driver's */
    /* Gets the driver's events for the run's journal; see ha_events.def. Takes `details`. */
    void (*event)(void *argument, const char *event, const char *node, json_t *details);
    void *argument;
    /*
     * What the clients see now: instant (orchestrator's boot clock) of the last acknowledged write
     * through the endpoint, 0 while none is known.
     */
    int64_t (*last_ack)(void *argument);
    /*
     * Optional; a driver's recover() shows it the states that it waits on. May block. True when
     * it has just stopped the load, so that members that answer late deserve new patience.
     */
    bool (*recovery_waits)(void *argument, const struct ha_state *state);
    /* Optional; how far a member is that a wait has seen to make progress. */
    void (*progress)(void *argument, const char *node, const char *text);
    struct ha_wait *wait; /* the innermost, or NULL */
    /* Has restored the archive in a trial, and so gets the real restore; or NULL. */
    const struct topology_node *restorer;
    struct ha_kept kept;
    bool backup_damaged; /* the archiver has flagged the latest one */
    bool damage_found;   /* by a check of an earlier run in the same profile */
};

/* What Ordeal does itself under a driver. Everything else is the work of the cluster's manager. */
enum ha_permission {
    HA_ROUTE = 1,       /* open and close the endpoint */
    HA_POWER_ON = 2,    /* switch on a node that is silent */
    HA_STOP_SERVER = 4, /* stop and start PostgreSQL */
    HA_REPOINT = 8,     /* set a standby's primary_conninfo, make and drop slots */
    HA_RESTORE = 16     /* restore a cluster that has lost all its data from the archive */
};

/*
 * Called once. `to` is the node that holds the lead now; NULL with an error, which has the
 * detail HA_BAD_CANDIDATE if the manager has understood the request, and objects to the members.
 */
#define HA_BAD_CANDIDATE "candidate"
#define HA_DENIED "access denied" /* the detail if it accepts no such request from Ordeal */
typedef void ha_switched(void *argument, const struct topology_node *to, const struct error *error);

struct ha_driver {
    const char *name, *summary;
    unsigned ordeal_may; /* enum ha_permission, or-ed */
    /* Whose work it is to promote and to bring members back, for a sentence. */
    const char *whose;
    const char *process;         /* the manager's daemon on database nodes; NULL: none is known */
    int api_port;                /* default port of its REST API; 0: it has none */
    const char *rebuild_command; /* takes the cluster's and a member's name; or NULL */
    bool uses_dcs; /* it keeps a leader lock there, and demotes a primary that has lost it */
    /* Settings that the manager rewrites, up to NULL; a last `*` is a wildcard. NULL: none. */
    const char *const *owned_settings;
    /*
     * Optional. Before anything is changed: fills ha->settings, which the arena owns.
     * STATUS_REFUSED when the manager is paused or its state cannot be learned.
     */
    enum status (*inspect)(struct ha *ha, struct arena *arena, struct error *err);
    /* Optional, after inspect. False when no time follows from the settings for this failure. */
    bool (*predict)(const struct ha *ha, enum fault_failure failure, struct ha_window *ret_window);
    /*
     * Optional, after inspect. Adds the manager's settings that keep the promise. It adapts a
     * promise that is too weak or cannot be kept, and leaves in ha->settings what then applies.
     * `topology` is that of `ha`. Returns whether that turns synchronous replication on.
     */
    bool (*advise)(struct ha *ha, struct arena *arena, struct topology *topology,
                   struct ha_bounds bounds, struct ha_changes *changes);
    /* With advise(): lines for sh. `control` is the manager's tool, or NULL; both are quoted. */
    const char *(*change_commands)(const struct ha *ha, struct arena *arena, const char *control,
                                   const char *cluster, struct ha_changes changes);
    /* Optional. Asks for a planned switchover and never blocks; `to` may be NULL: any standby. */
    void (*switchover)(struct ha *ha, const struct topology_node *from,
                       const struct topology_node *to, ha_switched *done, void *argument);
    /* Optional. STATUS_REFUSED if the driver could not complete a failover of this cluster. */
    enum status (*check_failover)(const struct ha *ha, const struct ha_state *state,
                                  struct error *err);
    /*
     * Optional, after begin. The primary of `state` is lost, and so is each member that does not
     * run. Returns why the manager would promote none of the candidates, or NULL.
     */
    const char *(*why_no_promotion)(const struct ha *ha, const struct ha_state *state);
    /* Once, when the cluster is known to be healthy. */
    enum status (*begin)(struct ha *ha, struct error *err);
    /*
     * Instead of begin, whatever state the cluster is in, to end a run whose process died: `told`
     * is the last event ha.memory of that run. NULL for a driver that does not act.
     */
    enum status (*resume)(struct ha *ha, const json_t *told, struct error *err);
    /*
     * With HA_RESTORE, outside a run: makes a kept member the primary, and rebuilds the others
     * from it. `told` is as above, or NULL. `risk_all_data`: whatever data the members have, and
     * also from a copy that was set aside.
     */
    enum status (*start_from)(struct ha *ha, const struct topology_node *node, const json_t *told,
                              bool risk_all_data, struct error *err);
    /* Asked fresh from all nodes. */
    enum status (*state)(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                         struct error *err);
    /*
     * Called in turn during the method phase (every 50 ms or later); does what the manager does
     * when it sees what it sees now: may take long, uses cluster calls only. An error ends the run
     * as not-recovered only if nothing later recovers the cluster.
     */
    enum status (*attend)(struct ha *ha, struct error *err);
    /*
     * Recovery phase: bring every member back until ha_healthy() or ha_wait_over(); a driver that
     * does not act only waits. STATUS_CONFLICT: it refuses what is left to do.
     */
    enum status (*recover)(struct ha *ha, int64_t deadline_ns, struct error *err);
    /* Optional, after a recovery between two steps: waits until it could fail over again. */
    enum status (*settle)(struct ha *ha, struct error *err);
    void (*end)(struct ha *ha);
};

const struct ha_driver *ha_find(const char *name);
/* The topology's driver; with `observe_only` one under which Ordeal does nothing itself. */
const struct ha_driver *ha_of(const struct topology *topology, bool observe_only);
bool ha_may(const struct ha_driver *driver, enum ha_permission permission);
/* Neither Ordeal nor a daemon that it knows starts PostgreSQL. */
bool ha_leaves_postgres_to_systemd(const struct ha_driver *driver);
/* Does the manager rewrite this setting of PostgreSQL? */
bool ha_owns_setting(const struct ha_driver *driver, const char *name);
/* The driver's inspect(), where it has one. */
enum status ha_inspect(struct ha *ha, struct arena *arena, struct error *err);
/* The names of all drivers, up to NULL. */
const char *const *ha_names(void);
const char *ha_names_text(void); /* separated by commas */
/* The parameters of postgres.state for a server that may take so long; NULL for 0. */
json_t *ha_state_params(int64_t wait_ms);
/* The common way to ask: postgres.state on all database nodes at once. Drivers use it for state. */
enum status ha_ask(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                   struct error *err);
/* The driver's state(), repeated for up to HA_LATE_MS while ha_awaits_answer(). */
enum { HA_LATE_MS = 30000 };
enum status ha_await(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                     struct error *err);
/* Let a standby that runs follow this primary, which gets a slot for it. */
enum status ha_follow(struct cluster *cluster, const struct topology_node *standby,
                      const struct topology_node *primary, struct error *err);
/* Kills the member's server through its agent. */
enum status ha_kill_server(struct cluster *cluster, const struct topology_node *node,
                           struct error *err);
/* The same, and marks its data: as kept on that timeline, or with 0 as given up. */
enum status ha_keep_member(struct cluster *cluster, const struct topology_node *node,
                           uint32_t timeline, struct error *err);
/* The member that has the mark of postgres.keep, unless the cluster was repaired without it. */
const struct ha_member *ha_kept_member(const struct ha_state *state);
/* Another member whose data may be newer than that of `kept`, or NULL. */
const struct ha_member *ha_other_data(const struct ha_state *state, const struct ha_member *kept);
/* Sends one event to the journal, and takes `details`. See HA_EVENT_OF(). */
void ha_report(struct ha *ha, const char *event, const char *node, json_t *details);
/* The same with the event's `text`. A "note" and a "warning" have NULL as their details. */
enum { HA_TEXT_SIZE = 1024 };
void ha_report_text(struct ha *ha, const char *event, const char *node, json_t *details,
                    const char *format, ...) PRINTF_LIKE(5, 6);

#endif

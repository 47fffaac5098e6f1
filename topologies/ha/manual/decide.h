/* SPDX-License-Identifier: MIT */
/*
 * What the runbook does about what it sees, once the clients' writes have stopped. Pure: a look at
 * the members, what is remembered, and a few facts of the moment give one decision with its reason.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_DECIDE_H
#define ORDEAL_TOPOLOGIES_HA_DECIDE_H

#include "topologies/ha/manual/elect.h"

enum decision {
    DECIDE_WAIT,     /* a failover would not help, or not yet */
    DECIDE_PROBE,    /* ask the primary for a commit that waits for its quorum, then decide again */
    DECIDE_FENCE,    /* `node` is a primary that was replaced */
    DECIDE_REFUSE,   /* a failover is called for, and could lose an acknowledged commit */
    DECIDE_FAIL_OVER /* fence the primary and promote */
};

enum probe {
    PROBE_NONE,
    PROBE_ACKNOWLEDGED, /* a commit was acknowledged by the quorum */
    PROBE_UNHEARD,      /* it needed none, and no standby received it in time */
    PROBE_STUCK         /* it was not, in time */
};

struct facts {
    enum probe probe;
    bool no_slot;        /* a stuck probe could not log in: all connection slots were taken */
    char event[64];      /* of PostgreSQL, in which a stuck probe waits; "": not known */
    int64_t starting_ms; /* for how long the primary's server was seen up without accepting */
    int64_t silent_ms;   /* how long that is borne when it does not say why */
    int64_t recovery_ms; /* how long when it says that it recovers (SQLSTATE 57P03) */
    bool reconnecting;   /* decide_interrupted() held in this outage, less than recovery_ms ago */
    bool writes_known;   /* clients write and have stopped; false: nobody writes */
    bool writes_again;   /* they had, and went on while the members were asked */
    bool allow_loss;
};

struct ruling {
    enum decision decision;
    const struct ha_member *node; /* whom it is about */
    char text[640];
};

void decide_failover(const struct memory *memory, const struct ha_state *state,
                     const struct facts *facts, struct ruling *ret_ruling);
/* A primary on an older timeline than the remembered one: it was replaced, and came back. */
const struct ha_member *decide_deposed(const struct memory *memory, const struct ha_state *state);
/* Commits wait for no standby, and those that run are behind and have received nothing since. */
bool decide_unheard(const struct memory *memory, const struct ha_state *before,
                    const struct ha_state *now);
/* The primary is in crash recovery, or has too few standbys: replication must start again. */
bool decide_interrupted(const struct memory *memory, const struct ha_state *state);
/* Members of the sets in force that could acknowledge: they accept, and follow. */
size_t decide_able(const struct memory *memory, const struct ha_state *state);

/* What brings a member back, one step at a time. */
enum repair {
    REPAIR_NOTHING,
    REPAIR_WAIT,
    REPAIR_POWER_ON,
    REPAIR_FENCE,
    REPAIR_START,
    REPAIR_POINT, /* let it stream from the primary */
    REPAIR_REWIND,
    REPAIR_REBUILD
};

/* What is remembered of a member that is being brought back. */
struct patient {
    const struct topology_node *node;
    bool deposed;     /* its data folder is that of a replaced primary, or half a copy */
    unsigned failed;  /* steps that failed, and starts, since another one worked */
    bool copied;      /* it was rewound or rebuilt since it last followed */
    enum repair last; /* step that was taken last since it last followed */
    int64_t since_ms; /* how long ago that was, or since it last moved forward */
    const char
        *primary_address; /* what the host name of whom it must follow resolves to, or NULL */
    const struct ha_member *upstream; /* whom it must follow, in this look; NULL: the primary */
    const char *slot;                 /* through which slot; NULL: any */
    bool delayed;                     /* its data are never replaced while it has any */
    bool archive_only;                /* it follows nobody */
};

/*
 * `primary` is NULL while there is none: then only what needs none is done. A rewind and a rebuild
 * stop the server before and start it after. A step is given `patience_ms` to show an effect; after
 * that the next harder one is taken: start, rewind, rebuild. `has_power`: the node is not
 * connected, and can be powered on.
 */
enum repair repair_next(const struct patient *patient, const struct ha_member *member,
                        const struct ha_member *primary, bool has_power, int64_t patience_ms);
/* It cascades from a standby that is not back itself. */
bool repair_awaits_upstream(const struct patient *patient, const struct ha_member *primary);
/* "start", "rewind" ... */
const char *repair_name(enum repair repair);

#endif

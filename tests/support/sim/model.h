/* SPDX-License-Identifier: MIT */
/* The PostgreSQL servers of the simulated cluster. A test may change them at any time. */
#ifndef ORDEAL_TESTS_SUPPORT_SIM_MODEL_H
#define ORDEAL_TESTS_SUPPORT_SIM_MODEL_H

#include "lib/data/json.h"

enum { MODEL_NODES = 3, MODEL_SEGMENT_BYTES = 16 << 20 };

struct model_node {
    const char *name;
    bool running; /* the postmaster exists */
    uint32_t kept_timeline;
    bool unconfirmed, has_copy; /* its data is a marked restore; it has set data aside */
    bool accepting, frozen, standby, erased, paused;
    bool receiving;    /* standby: its walreceiver is on */
    bool half, ruined; /* a copy into its data folder was cut short; it was started so */
    bool cut;          /* network: nothing from or to other nodes, the agent excepted */
    bool bare;         /* the receive position was lost by a restart */
    bool stuck;        /* it never becomes consistent, until it is rebuilt */
    int64_t copy_ms, sync_until_ns, replay_until_ns, checkpoint_ns; /* parts of a crash recovery */
    int orphans;       /* children that outlived the postmaster */
    int room_bytes;    /* 0: not known */
    uint64_t redo_lsn; /* 0: no checkpoint was requested */
    int restoring_ms, hung_writes;
    uint32_t timeline;
    uint64_t lsn;
    const char *source, *incarnation, *sync_set, *level;
    const char *refusal; /* SQLSTATE of every login, or NULL; sessions go on while `accepting` */
    const char *slots[4];
    const char *slot;  /* primary_slot_name; NULL: always its name */
    const char *delay; /* recovery_min_apply_delay: once disconnected, it stays so */
    bool cascades;     /* it streams from a standby, too */
    const char *log;   /* what it logs during a run, or NULL */
};

extern struct model_node model[MODEL_NODES];

/* n1 is primary, n2 and n3 stream from it, each setting names the other two. */
void model_healthy(void);
bool model_is_healthy(void);
/* NULL for a node without a database. */
struct model_node *model_find(const char *name);
struct model_node *model_at(const char *name);
/* That of the newest timeline, whether or not it runs. */
struct model_node *model_primary(void);
/* The server that acknowledges writes through the endpoint now, or NULL. */
struct model_node *model_writer(void);
bool model_has_data(const struct model_node *node);
/* A member has its data, or the archive has a backup that can be restored. */
bool model_has_usable_copy(void);
bool model_streams(const struct model_node *node);
/* Enough standbys of its set stream from it. */
bool model_acknowledges(const struct model_node *node);
uint64_t model_timeline_end(uint32_t timeline);
const char *model_lsn(uint64_t lsn);
/* The reply to postgres.state. */
json_t *model_state(const struct model_node *node);

/* Every standby that streams gets all WAL. */
void model_flow(void);
void model_start(struct model_node *node);
void model_stop(struct model_node *node);
/* Stops the server and takes its data. Fails the test if that was the last usable copy. */
void model_erase(struct model_node *node);
/* As an HA manager of the cluster would: starts it, after a rebuild if it is an erased standby. */
void model_bring_back(void *node);
/* As an HA manager of the cluster would: starts a new timeline there, which the others follow. */
void model_lead(struct model_node *node);
/* The same for the node after the primary; fits a rule's `then`. */
void model_fail_over(void *unused);

#endif

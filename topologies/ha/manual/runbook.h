/* SPDX-License-Identifier: MIT */
/*
 * The runbook of `ha: manual`: its state and its steps. Steps act on the cluster
 * through cluster.h only and tell the run's journal what they did (events.def, events ha.*).
 * What to do is decided by decide.h and elect.h, which act on nothing.
 *
 * A step returns an error only when the run was aborted or the orchestrator itself failed. What the
 * cluster refuses is told once and tried again at the next call.
 */
#ifndef ORDEAL_TOPOLOGIES_HA_RUNBOOK_H
#define ORDEAL_TOPOLOGIES_HA_RUNBOOK_H

#include "lib/data/list.h"
#include "topologies/ha/manual/decide.h"
#include "topologies/ha/manual/place.h"

enum stage {
    STAGE_CALM,      /* the remembered primary is the primary, or nothing was done about it yet */
    STAGE_PROMOTING, /* a promotion of `chosen` was asked for; its outcome is not known */
    STAGE_OPENING    /* there is a new primary; the endpoint is not open on it */
};

/* The orchestrator waits this much longer than the agent works, so that its reason arrives. */
enum { ANSWER_MARGIN_MS = 1000 };

/* The text of the last event of one kind for one node. */
struct said {
    const char *event, *node;
    char text[HA_TEXT_SIZE];
};

/* A member that is being brought back, and when something was last done or seen to move. */
struct care {
    struct patient patient;
    struct place place;
    bool copied, slow_archive; /* in this run: rewound or rebuilt; its restore_command was slow */
    int64_t moved_ns;
    uint32_t timeline; /* of the last look */
    uint64_t lsn;
    uint64_t fork_lsn; /* it has received the old timeline beyond this, but not replayed; or 0 */
    struct ha_marks marks;
    char problem[512]; /* of the last step that failed */
};

/* What is known of the primary as the source of rewinds and rebuilds. */
struct source_check {
    bool fit;                   /* it has passed the check, and no copy has begun since */
    struct opt_int verified_at; /* its count of checksum failures when its pages were found sound */
    struct error refusal;       /* why no copy may begin from it; STATUS_OK if nothing is known */
};

struct runbook {
    struct ha *ha;
    struct arena *arena;  /* for the life of the driver */
    struct memory memory; /* its texts are in `knowledge`, renewed with each primary */
    struct arena *knowledge;
    enum stage stage;
    bool allow_loss; /* the election of `chosen` was not safe, and the topology allows that */
    const struct topology_node *chosen;
    const struct topology_node *routed; /* where the endpoint is open; NULL: closed */
    size_t unrouted;           /* client nodes that were not connected when it last changed */
    int64_t opened_ns;         /* since then */
    int64_t looked_ns;         /* last look at all members */
    int64_t accepted_ns;       /* last look at which the primary accepted */
    int64_t starting_ns;       /* since when its server is up without accepting; 0: not */
    int64_t interrupted_ns;    /* last look of this outage at which decide_interrupted(); 0: none */
    int64_t io_error_ns;       /* since when logins fail with an I/O error; 0: not */
    int64_t start_stall_ms;    /* a server that starts may stand still for so long */
    bool alarmed;              /* this outage has been told */
    bool recalled;             /* its knowledge is from a journal, and may be old */
    LIST_OF(struct said) said; /* of this outage */
    size_t care_count;
    struct care *cares; /* the database nodes, in order */
    struct source_check source;
    json_t *noted; /* what runbook_note() told last */
    struct {
        ha_switched *done; /* NULL: none is requested */
        void *argument;
        const struct topology_node *to; /* or NULL */
    } switchover;
};

/* ---- what all steps use ---- */

/* Like ha_report_text(), unless the node's last such event in this outage has the same text. */
void runbook_report_once(struct runbook *runbook, const char *event, const char *node,
                         json_t *details, const char *format, ...) PRINTF_LIKE(5, 6);
/* The member `run` of a request. */
const char *runbook_run(const struct runbook *runbook);
/* The slot of a standby that names no other: its name with "-" turned into "_". */
char *runbook_slot(struct arena *arena, const struct topology_node *node);
/* A step failed: pass an abort on in `err`; report any other problem once, for a later retry. */
enum status runbook_hold(struct runbook *runbook, const char *node, const char *what,
                         const struct error *problem, struct error *err);
/* Does the promise count on a synchronous standby? */
bool runbook_needs_standby(const struct runbook *runbook);
struct care *runbook_care(struct runbook *runbook, const struct topology_node *node);
/* Ask all members and learn from what they say; the state lives in `arena`. */
enum status runbook_poll(struct runbook *runbook, struct arena *arena, struct ha_state *ret_state,
                         struct error *err);
/* Everything is about this primary from now on. */
void runbook_remember(struct runbook *runbook, const struct ha_state *state,
                      const struct ha_member *primary);

/*
 * Did a commit on this primary wait for its quorum and get it? STATUS_FAILED: it was acknowledged
 * without anything that shows a wait. Where the topology promises no quorum, an acknowledgement is
 * enough.
 */
enum status runbook_judge_commit(const struct runbook *runbook,
                                 const struct postgres_quorum_wait_reply *commit,
                                 struct error *err);

/* ---- for the process that ends this run, should this one die ---- */

/*
 * Event ha.memory: what is remembered and how far a failover has come, if it is not what was told
 * last. Told before anything is done that this knowledge forbids to do differently later: a
 * promotion, a copy over a data folder, the fencing of a replaced primary.
 */
void runbook_note(struct runbook *runbook);
/* Know what that event told. */
enum status runbook_recall(struct runbook *runbook, const struct ha_state *state,
                           const json_t *event, struct error *err);
/* After that: marks later former primaries as deposed. STATUS_CONFLICT if no repair is safe. */
enum status runbook_heed_changes(struct runbook *runbook, const struct ha_state *state,
                                 struct error *err);

/* ---- layout ---- */

/* Whom a standby follows in the healthy cluster. */
const struct topology_node *runbook_upstream(struct runbook *runbook,
                                             const struct topology_node *node);
/* Its primary_slot_name while it follows `upstream`; "" for none. */
const char *runbook_slot_on(struct runbook *runbook, struct arena *arena,
                            const struct topology_node *node, const struct topology_node *upstream);
bool runbook_is_delayed(struct runbook *runbook, const struct ha_member *member);
/* It follows the standby that it followed before the run, and that one runs. */
bool runbook_cascades(struct runbook *runbook, const struct ha_member *member);
/* Tell the member's patient where it belongs, for repair_next() on this look. */
void runbook_place_patient(struct runbook *runbook, const struct ha_state *state,
                           const struct ha_member *member, const struct ha_member *primary);
/* Create and drop slots as the places require; says whether nothing was left to do. */
enum status runbook_tidy_slots(struct runbook *runbook, const struct ha_state *state,
                               bool *ret_right, struct error *err);

/* ---- endpoint ---- */

/* On all client nodes that are connected; only noted when the topology routes by itself. */
enum status runbook_close_endpoint(struct runbook *runbook, struct error *err);
/* Repeats the last change for a client node that has missed it, and is connected again. */
void runbook_route_returned(struct runbook *runbook);
enum status runbook_open_endpoint(struct runbook *runbook, const struct topology_node *node,
                                  struct error *err);

/* ---- fencing ---- */

struct fencing {
    const char *path; /* control, power, script, none */
    bool fenced;      /* seen to be done */
    char text[512];
};
/* By the path that the topology declares; what went wrong stands in the text. */
enum status runbook_fence(struct runbook *runbook, const struct topology_node *node,
                          struct fencing *ret_fencing, struct error *err);
/* runbook_fence() with its event. A primary that was replaced is marked as deposed. */
enum status runbook_fence_and_report(struct runbook *runbook, const struct topology_node *node,
                                     const char *why, struct fencing *ret_fencing,
                                     struct error *err);
/* The power agent's word for a node: off, cut, on. STATUS_UNSUPPORTED without a power driver. */
enum status runbook_power(struct runbook *runbook, const struct topology_node *node,
                          const char *word, struct error *err);

/* ---- failover ---- */

/* The part that follows the fencing. */
enum status runbook_replace_primary(struct runbook *runbook, const struct ha_state *state,
                                    bool fenced, struct error *err);
/* Carries out the requested switchover, and answers it. */
void runbook_switch_over(struct runbook *runbook);
/* Go on with a failover that stands in STAGE_PROMOTING or STAGE_OPENING. */
enum status runbook_fail_over_further(struct runbook *runbook, const struct ha_state *state,
                                      struct error *err);
/* No failover is under way, and the last acknowledgement is younger than `detect` + `grace_ms`. */
bool runbook_sees_writes(const struct runbook *runbook, int64_t grace_ms);
/* Decide about a look and do it; asks the primary for a commit where that decides. */
enum status runbook_act(struct runbook *runbook, const struct ha_state *state, bool writes_known,
                        struct error *err);

/* ---- recovery ---- */

/* Until ha_healthy() and an open endpoint; STATUS_TIMEOUT says what is missing. */
enum status runbook_recover(struct runbook *runbook, int64_t deadline_ns, struct error *err);

#endif

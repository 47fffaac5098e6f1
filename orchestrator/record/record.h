/* SPDX-License-Identifier: MIT */
/*
 * A run directory, loaded once and strictly. Analysis and checks see a run only through this.
 *
 *     RECORD_EACH(record, fault_failed, event)
 *         puts(event->error.message);
 *
 * Whatever does not match events.def, and an event that is missing, is a defect. An event with an
 * unreadable member is left out. A run with a defect never passes.
 */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_RECORD_H
#define ORDEAL_ORCHESTRATOR_RECORD_RECORD_H

#include "lib/base/error.h"
#include "lib/data/ledger.h"
#include "orchestrator/record/events.h"

/* Numbers of ledger records. A role is the one in the record's own `flags`. */
struct ledger_counts {
    size_t kinds[LEDGER_END + 1];
    size_t outcomes[LEDGER_DIRECT + 1][LEDGER_UNSENT + 1]; /* by role and class */
};

/* Read its records with walk_next(), which converts their timestamps and keeps memory small. */
struct record_ledger {
    const char *path;    /* within the run directory */
    const char *problem; /* why it cannot be used, or NULL; its ledger is empty then */
    struct ledger ledger;
    int64_t shift_ns; /* converts its timestamps to the clock of the run */
    int64_t error_ns; /* of that: 0 on the client node that is the clock of the run */
    struct ledger_counts counts;
    unsigned roles; /* 1 << role for each role that had a session */
    size_t beat_count;
    int64_t *beats_ns; /* of its beats and its end, ascending, on the clock of the run */
};

/* A server that some session identified; see ledger_server.h. */
struct record_server {
    uint64_t identity;
    const char *node;
};

/* The file that a `present` or `restore` event names. */
struct record_present {
    const struct event_present *event; /* NULL for the restored server */
    const char *problem;               /* why `set` is unknown, or NULL */
    struct present set;
};

enum { RECORD_DEFECTS_KEPT = 20 };

struct record {
    struct arena *arena;
    const char *folder;
    const struct event_run_start *start;
    const struct run_scenario *scenario; /* those of `start` */
    const struct run_topology *topology;
    const struct event *first[EVENT_KINDS], *last[EVENT_KINDS];
    int64_t last_seq;

    bool complete; /* its last line is run.end; false: the orchestrator died */
    bool torn;     /* the last line of the journal is cut off */
    size_t defect_count;
    const char *defects[RECORD_DEFECTS_KEPT]; /* the first ones, each with its place */
    bool events_lost;                         /* a line is missing or unreadable */
    bool plan_unknown;   /* a defect in the scenario or the topology: no check can be evaluated */
    bool faults_unknown; /* a defect hides which faults were injected, or when */

    const char *client; /* the client node that is the clock of the run, NULL without load */
    struct clocks *clocks;
    size_t ledger_count;
    struct record_ledger *ledgers;
    int64_t ledgers_error_ns;           /* of the distance between timestamps of any two ledgers */
    struct ledger_counts ledger_counts; /* of all ledgers together */
    struct {
        size_t count;
        struct record_server *items;
    } servers;
    /*
     * A ledger is missing, unreadable or cut off, and no dead worker explains it. The records that
     * are there still hold, but the absence of a record (an outage, say) proves nothing.
     */
    bool ledgers_damaged;
    struct texts ledger_problems; /* that damage in words; also a load without a recorded end */

    struct {
        size_t count;
        struct record_present *items;
    } present_sets;                        /* one for each `present` event, in their order */
    const struct record_present *restored; /* of the last `restore` event; NULL: it names no file */
};

/* NULL when the run has no such event. */
#define RECORD_FIRST(record, name) EVENT_AS((record)->first[EVENT_##name], name)
#define RECORD_LAST(record, name) EVENT_AS((record)->last[EVENT_##name], name)

#define RECORD_EACH(record, name, event)                                                           \
    for (const struct event_##name *event = RECORD_FIRST(record, name); event != NULL;             \
         event = EVENT_AS(event->head.next_of_kind, name))

/* The events of all kinds, in the order of the journal. */
#define RECORD_EVENTS(record, each)                                                                \
    for (const struct event *each = &(record)->start->head; each != NULL; each = each->next)

/* An error only when the journal cannot be read, or does not begin with a run of this version. */
enum status record_load(struct arena *arena, const char *folder, struct record **ret_record,
                        struct error *err);
/* Only the journal, of a run that may still be going on. Nothing needs to be closed. */
enum status record_load_journal(struct arena *arena, const char *folder, struct record **ret_record,
                                struct error *err);
void record_close(struct record *record); /* closes the ledgers; the arena owns the rest */
/* STATUS_REFUSED, with the first defect, unless the whole journal could be read. */
enum status record_require_intact(const struct record *record, struct error *err);
void record_defect(struct record *record, const char *format, ...) PRINTF_LIKE(2, 3);
/*
 * A timestamp of a node's boot clock (NULL: the orchestrator's) on the client node's clock, and
 * the error of that. STATUS_NOT_FOUND when a clock was never measured.
 */
enum status record_client_ns(const struct record *record, const char *node, int64_t ns,
                             int64_t *ret_client_ns, int64_t *ret_error_ns, struct error *err);
/*
 * Reads the file of the consumer or of a reader (ledger_consumers.h) once, in constant memory.
 * Returns why it is incomplete, or NULL; the records that were visited hold in either case.
 */
const char *record_read_consumer(const struct record *record, const char *file,
                                 ledger_visitor *visit, void *argument);
/* A node's "vm/swappiness" or the like before the run; NULL if that was not recorded. */
const char *record_sysctl(const struct record *record, const char *node, const char *name);
/* The time of an event on the client node's clock. */
struct opt_int record_time(const struct record *record, const struct event *event);

#endif

/* SPDX-License-Identifier: MIT */
/* What impairment.c asks of netem and of the userspace queue. */
#ifndef ORDEAL_FAULTS_IMPAIRMENT_BACKEND_H
#define ORDEAL_FAULTS_IMPAIRMENT_BACKEND_H

#include "faults/network/impairment.h"

/* The chain of the fault's table that selected packets go to. */
#define IMPAIRMENT_CHAIN "selected"
/* The counter of that table for selected packets that the backend cannot take. */
#define IMPAIRMENT_MISSED "missed"

/* In the order in which a packet meets them. */
enum impairment_kind { IMPAIR_DELAY, IMPAIR_LOSS, IMPAIR_RATE, IMPAIR_KINDS };

/* An undo knows only the record, the table and the deadline. */
struct impairment {
    const struct undo_record *record;
    const char *table;
    enum impairment_kind kind;
    int64_t delay_ms, jitter_ms;
    double loss_percent;
    int64_t rate;  /* bytes of IP packets per second */
    int64_t limit; /* packets that may wait; more are dropped */
    int64_t deadline_ns;
};

/* Since the injection. Packets are counted as on the wire, after segmentation. */
struct impairment_counts {
    bool exists, works; /* some of the backend's objects are there; all of them */
    int64_t sent, bytes, dropped, waiting;
    double delay_ms; /* mean; 0: the backend cannot tell */
};

struct impairment_backend {
    const char *name;   /* of its member of the record */
    const char *worker; /* for messages: what holds or drops the packets */
    /* Sets that member, or returns STATUS_UNSUPPORTED with the reason. Changes nothing. */
    enum status (*plan)(const struct fault_context *context, const struct impairment *impairment,
                        struct undo_record *record, struct error *err);
    enum status (*start)(const struct impairment *impairment, struct error *err);
    enum status (*count)(const struct impairment *impairment, struct impairment_counts *ret_counts,
                         struct error *err);
    enum status (*stop)(const struct impairment *impairment, struct error *err);
};

/* Creates the fault's table: the selection at that hook, and `rules` in IMPAIRMENT_CHAIN. */
enum status impairment_select(const struct impairment *impairment, const char *hook, int priority,
                              const char *rules, struct error *err);
/* Removes it, if it exists. */
enum status impairment_deselect(const struct impairment *impairment, struct error *err);

#endif

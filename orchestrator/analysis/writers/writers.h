/* SPDX-License-Identifier: MIT */
/* Which node acknowledged writes on which timeline, and when; and what the direct probes saw. */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_WRITERS_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_WRITERS_H

#include "orchestrator/analysis/ledger/direct_probes.h"
#include "orchestrator/analysis/pass.h"
#include "orchestrator/analysis/writers/sessions.h"

struct writer {
    uint16_t node;
    bool identified; /* false: some server behind the endpoint address */
    uint32_t timeline;
    uint64_t rows;
    int64_t first_ns, last_ns; /* first and last acknowledgement */
    int64_t withheld_ns;       /* the last probe that found it and did not write; 0: none */
};

struct writers {
    struct room room;
    size_t count;
    struct writer *items; /* in the order of their first records */
    size_t latest;        /* index of the writer of the previous write */
    struct walk walk;     /* at its end; it names the nodes */
    bool probed[WALK_NODES_MAX];
    struct direct_probes *directs;
    struct sessions *sessions;
    int64_t spacing_ns;    /* median, between the starts of direct probes of a node */
    int64_t last_start_ns; /* the last scheduled start of any client */
    int64_t first_exit_ns; /* of a worker that was told to stop; INT64_MAX: none */
};

extern const struct collector writers_collector;

const struct writers *writers_of(struct analysis *analysis);
/* Is the record a client's acknowledged or weak commit? */
bool writers_is_write(const struct walk *walk);
/* The index of a write's writer; `count` if it is not in the list. */
size_t writers_find(const struct writers *writers, const struct walk *walk);

#endif

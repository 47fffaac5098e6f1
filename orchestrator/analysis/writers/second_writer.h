/* SPDX-License-Identifier: MIT */
/*
 * Could a gap in the direct probes hide a second writer? In its gaps a node may have accepted
 * writes, unless positive evidence rules that out. This matters while another node may have, too.
 */
#ifndef ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_SECOND_WRITER_H
#define ORDEAL_ORCHESTRATOR_ANALYSIS_WRITERS_SECOND_WRITER_H

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/analysis/ledger/direct_probes.h"
#include "orchestrator/analysis/writers/sessions.h"

struct watched_node {
    const char *name;
    struct periods stalls, pauses; /* its gaps */
    struct periods writing;        /* it was a known writer */
};

struct watch {
    const struct direct_probes *probes;
    const struct sessions *sessions;
    size_t count;
    const struct watched_node *items; /* by the walk's index */
};

struct second_writer {
    int64_t from_ns, length_ns; /* the longest time with two possible writers; length 0: none */
    const char *node, *other;
    int64_t gap_ns; /* length of the gap of `node` in which it begins */
    bool stalled;   /* that gap is a stall of the worker */
};

struct second_writer second_writer_find(struct analysis *analysis, const struct watch *watch);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Where the tokens that are missing stood in the log, and who had seen them.
 *
 * A failover may cost exactly the tail of the old timeline: what was committed after the point at
 * which the new one forked off. Anything else that is missing was lost inside the part that the
 * final primary did copy, which is corruption. A commit's position is known as an interval: `lo`
 * was read inside its transaction, `hi` is the next position that the same client read on the same
 * timeline.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_LOSS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_LOSS_H

#include "lib/data/list.h"
#include "lib/data/room.h"
#include "orchestrator/analysis/ledger/tokens.h"

enum { LOST_COMMITS_KEPT = 1000 };

struct lost_commit {
    int64_t acked_ns;
    uint32_t client, timeline;
    uint64_t seq, lsn; /* lsn: read inside its transaction; 0: unknown */
    const char *node;  /* that acknowledged it */
    enum ledger_level level;
};

struct loss_span {
    uint32_t timeline;
    struct commit_span commits;
};

struct loss {
    uint64_t tail;      /* acknowledged, absent, may lie behind the fork */
    uint64_t misplaced; /* acknowledged, absent, certainly before the fork or on the final
                           timeline itself */
    uint64_t restarted; /* the same on the final timeline itself, acknowledged without a flush */
    uint64_t branch;    /* acknowledged on a timeline that is no ancestor of the final one */
    uint64_t unplaced;  /* acknowledged, absent, position not recorded */
    uint64_t present_after; /* present, though certainly written behind the fork */
    uint64_t rpo_bytes;     /* at least: highest lost position minus the end of its timeline */
    int64_t oldest_ack_ns;  /* of the acknowledged and absent ones; 0 when there are none */
    LIST_OF(struct loss_span) spans;            /* the same ones by timeline */
    uint64_t by_level[LEDGER_REMOTE_APPLY + 1]; /* acknowledged and absent, by level in force */
    ROOM_LIST(struct lost_commit) oldest;       /* LOST_COMMITS_KEPT of them at most, in order */
    struct {
        uint32_t client, timeline;
        uint64_t seq, lsn;
    } example; /* the oldest of them */
};

/* The final primary's present set must be marked. Sets TOKEN_BEFORE_FORK and TOKEN_READ_*. */
void loss_examine(struct tokens *tokens, const struct history *history, struct loss *ret_loss);
/*
 * The RPO as a time: from the oldest lost commit of a timeline to the end of service on it, the
 * longest of all timelines. Service ended with the newest lost commit, or with the next fault if
 * that came before the failover.
 */
int64_t loss_rpo_ns(const struct loss *loss, const struct tokens *tokens,
                    const struct injections *faults);
/* In which that lies. */
struct interval loss_rpo_interval(const struct loss *loss, const struct tokens *tokens,
                                  const struct injections *faults);

#endif

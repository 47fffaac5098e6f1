/* SPDX-License-Identifier: MIT */
/* Which server has taken the place of an erased member. The members themselves are asked. */
#ifndef ORDEAL_FAULTS_NODE_ERASE_SUCCESSOR_H
#define ORDEAL_FAULTS_NODE_ERASE_SUCCESSOR_H

#include "faults/fault.h"

struct successor {
    const struct fault_peer *primary; /* NULL: there is none */
    uint64_t fork_lsn;                /* where its history leaves the member's; 0: it does not */
    bool answered;                    /* some member has */
    bool promoted;                    /* some member is on a later timeline */
    const char *silent;               /* a member that could not be asked, or NULL */
};

/*
 * `timeline` is that of the erased member. With `promoted`, only a primary on a later one counts.
 * `rebuilt`: the server on this node counts too.
 */
struct successor successor_find(const struct fault_context *context, int64_t timeline,
                                bool promoted, bool rebuilt);
/* Succeeds if that primary acknowledges a synchronous commit. */
enum status successor_commit(const struct fault_context *context, const struct fault_peer *primary,
                             struct error *err);

#endif

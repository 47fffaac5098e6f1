/* SPDX-License-Identifier: MIT */
/*
 * Everything that is open on this node, undone by the guardian, and what came of it. For jobs.
 *
 *     OWNED_RECOVERY struct recovery recovery = {0};
 *     recovery_begin(&recovery, ...)      what is open now
 *     recovery_end(&recovery, ...)        undone, or the reason why not
 */
#ifndef ORDEAL_AGENTS_FAULT_RECOVER_H
#define ORDEAL_AGENTS_FAULT_RECOVER_H

#include <jansson.h>

#include "agents/core/guardian_client.h"

enum { RECOVERY_MAX = 64 };

struct open_faults {
    struct guardian_record records[RECOVERY_MAX];
    size_t count;
};

struct recovery {
    struct guardian_connection guardian;
    const char *run; /* NULL: of every run */
    int64_t deadline_ns;
    struct open_faults before;
};

MUST_CHECK enum status recovery_begin(struct recovery *recovery, const char *state_folder,
                                      const char *run, int64_t deadline_ns, struct error *err);
/* {undone[uid], failed[{uid, message}]} of what was open at the beginning. */
MUST_CHECK enum status recovery_end(struct recovery *recovery, json_t **ret_result,
                                    struct error *err);
void recovery_done(struct recovery *recovery);
#define OWNED_RECOVERY __attribute__((cleanup(recovery_done)))

#endif

/* SPDX-License-Identifier: MIT */
/*
 * A temporary change of Patroni's dynamic configuration, as part of a fault. It is cluster-wide.
 *
 * Applying and reverting a setting return when the members have had time to apply it; an entry of
 * ignore_slots is in effect on this node at once.
 */
#ifndef ORDEAL_FAULTS_PATRONI_CHANGE_H
#define ORDEAL_FAULTS_PATRONI_CHANGE_H

#include "faults/patroni/patroni_members.h"

/* One attempt of an undo has a minute, and waits for one HA loop. */
enum { PATRONI_LOOP_WAIT_MAX = 30 };

/*
 * `changes` becomes a part of Patroni's own document (patroni_edit.h), so an undo can do without
 * it. The members need `loop_wait` seconds to apply it.
 */
STRUCT(patroni_change, REQUIRED(TEXT, claim, .prefix = "ordeal_", UNDO_NEEDS),
       REQUIRED(VALUE_LIST, changes), REQUIRED(A(recorded_members), members, UNDO_NEEDS),
       REQUIRED(BITS(16), loop_wait, UNDO_PART));

/*
 * No side effect: STATUS_UNSUPPORTED unless this node's Patroni takes changing requests from it.
 * One that does not answer now is no reason not to try later.
 */
enum status patroni_change_supported(const struct fault_context *context, struct error *err);
/* Pure: STATUS_UNSUPPORTED if, with this configuration, an undo would take too long. */
enum status patroni_change_check(const json_t *config, const json_t *changes, struct error *err);
/* `changes` is [{"key", "value"} or {"slot"}], and gets what an undo needs. */
enum status patroni_change_prepare(const struct fault_context *context, json_t *changes,
                                   struct patroni_change *record, struct error *err);
enum status patroni_change_apply(const struct patroni_change *record, int64_t deadline_ns,
                                 struct error *err);
/* Succeeds only after a write to the DCS has, through whichever member answers. */
enum status patroni_change_revert(const struct patroni_change *record, int64_t deadline_ns,
                                  struct error *err);
/* The configuration now, and whether it has the claim. STATUS_UNREACHABLE: no member can say. */
enum status patroni_change_read(const struct patroni_change *record, int64_t deadline_ns,
                                json_t **ret_config, bool *ret_claimed, struct error *err);

#endif

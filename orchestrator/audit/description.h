/* SPDX-License-Identifier: MIT */
/*
 * What a certificate or a run states of its cluster. What a failover, a rebuild or a reboot changes
 * belongs under a server's `at_start`, which is never compared. A node's `member` is that of
 * member.h. A description has no secret. What could not be read, or was not asked for, is null.
 *
 * Issued certificates are compared with it: add a new fact under a new key that is always present,
 * and keep the keys and the form of the existing values.
 */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_DESCRIPTION_H
#define ORDEAL_ORCHESTRATOR_AUDIT_DESCRIPTION_H

#include "orchestrator/audit/facts.h"

#define DESCRIPTION_FILE "cluster.json" /* in a run directory */

/* The caller owns it. */
json_t *description_of(const struct facts *facts);
/* `before`, with the unchanged values hidden that an earlier release showed and `now` hides. */
struct values description_hidden_like(const struct facts *facts, struct values before,
                                      struct values now);

struct description_changes {
    struct texts changed;  /* "nodes.n1.postgresql.fsync: on -> off" */
    struct texts unknown;  /* the names of what is null now */
    struct texts harmless; /* changes that cannot change a verdict */
    struct texts omitted;  /* sentences about what could not be compared */
};

/* Ignores the keys that the release which wrote `before` did not know. */
struct description_changes description_compare(struct arena *arena, struct values before,
                                               struct values now);
/* The same for two stored descriptions: what either of them lacks is not a change. */
struct description_changes description_compare_stored(struct arena *arena, struct values before,
                                                      struct values now);
/* The same for another cluster, without names, addresses and the location of the archive. */
struct description_changes description_compare_by_role(struct arena *arena, struct values certified,
                                                       struct values other);
/* Its values by their paths, such as "host.kernel"; an array is one value. The arena owns it. */
json_t *description_flatten(struct arena *arena, struct values description);
/* A member for people. */
const char *description_text(struct arena *arena, struct values object, const char *key);
/* "a; b", or "none". */
const char *description_list(struct arena *arena, struct texts items);
/*
 * description_compare() without what the tests themselves can change: loads add data, a restart
 * applies pending settings and drops a memory limit that was set by hand, and a member that was
 * rebuilt may have lost its WAL volume. Such members are added to `moved_wal`.
 */
struct description_changes description_compare_tested(struct arena *arena, struct values before,
                                                      struct values now, struct texts *moved_wal);

#endif

/* SPDX-License-Identifier: MIT */
/* What a promise of durability ("quorum", "no-loss", "local", "none") asks of PostgreSQL. */
#ifndef ORDEAL_ORCHESTRATOR_AUDIT_PROMISE_H
#define ORDEAL_ORCHESTRATOR_AUDIT_PROMISE_H

#include "lib/base/error.h"

bool promise_needs_standby(const char *promise);
/* Is this synchronous_commit weaker than the promise? */
bool promise_exceeds_commit(const char *synchronous_commit, const char *promise);
/*
 * A sync set that names a wildcard or a standby twice says nothing about who acknowledged.
 * STATUS_REFUSED with the reason. Names are compared without regard to case, as PostgreSQL does.
 */
enum status promise_check_sync_set(const char *sync_set, const char *promise, struct error *err);

#endif

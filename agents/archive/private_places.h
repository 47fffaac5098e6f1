/* SPDX-License-Identifier: MIT */
/*
 * Runs an archiver in a mount namespace in which some directories, existing or not, are its own:
 * what it creates directly in them is discarded, and PostgreSQL's entries there are hidden. All
 * other paths are the node's. Needs CAP_SYS_ADMIN.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_PRIVATE_PLACES_H
#define ORDEAL_AGENTS_ARCHIVE_PRIVATE_PLACES_H

#include "agents/core/session.h"
#include "lib/schema/schema.h"

/* postgres_run(); without `places`, which are absolute paths, there is no namespace. */
enum status private_places_run(const struct session *session, struct texts places,
                               const char *const *argv, int64_t deadline_ns, struct error *err);

#endif

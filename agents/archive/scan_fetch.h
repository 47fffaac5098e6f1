/* SPDX-License-Identifier: MIT */
/* archive.scan through the archiver's restore_command. */
#ifndef ORDEAL_AGENTS_ARCHIVE_SCAN_FETCH_H
#define ORDEAL_AGENTS_ARCHIVE_SCAN_FETCH_H

#include "agents/archive/scan_objects.h"

/*
 * Fetches, examines and removes one object at a time: there may be no room for all of them.
 * STATUS_NOT_FOUND: the archiver has none of them. `ret_waited_ms` is -1 if some are missing.
 */
MUST_CHECK enum status scan_fetch_all(struct scan *scan, int64_t *ret_waited_ms, struct error *err);

#endif

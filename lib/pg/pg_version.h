/* SPDX-License-Identifier: MIT */
/*
 * The major versions of PostgreSQL that Ordeal knows; see docs/install.md. The newest
 * tested one is in orchestrator/audit/tested_releases.def.
 */
#ifndef ORDEAL_LIB_PG_VERSION_H
#define ORDEAL_LIB_PG_VERSION_H

#include "lib/base/error.h"

enum {
    PG_OLDEST = 13,
    PG_NEWEST_FORMAT = 19, /* whose WAL and data pages Ordeal can read */
    PG_NEWEST_VALID = 99   /* a higher number is a mistake, such as 150004 */
};

/* STATUS_UNSUPPORTED beyond PG_NEWEST_FORMAT, where a changed format would look like damage. */
enum status pg_version_check_format(int version, const char *files, struct error *err);

#endif

/* SPDX-License-Identifier: MIT */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_ARCHIVE_WARNINGS_H
#define ORDEAL_ORCHESTRATOR_RESULT_ARCHIVE_WARNINGS_H

#include <string.h>

/* Begins a warning that no restore may reach the present. Reports show it before the others. */
#define UNARCHIVED_WAL_WARNING "unarchived WAL: "

static inline bool is_unarchived_wal_warning(const char *warning)
{
    return strncmp(warning, UNARCHIVED_WAL_WARNING, strlen(UNARCHIVED_WAL_WARNING)) == 0;
}

#endif

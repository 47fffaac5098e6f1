/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_entries.h"

#include <fnmatch.h>
#include <stdio.h>
#include <string.h>

bool name_matches(const char *name, const char *const *patterns)
{
    while (*patterns != NULL && fnmatch(*patterns, name, 0) != 0)
        patterns++;
    return *patterns != NULL;
}

bool pg_is_linkable_entry(const char *name)
{
    return NAME_MATCHES(name, "pg_wal", "pg_dynshmem", "pg_notify", "pg_replslot", "pg_serial",
                        "pg_snapshots", "pg_stat_tmp", "pg_subtrans");
}

bool pg_is_data_entry(const char *name)
{
    return pg_is_linkable_entry(name) ||
           NAME_MATCHES(name, "base", "global", "pg_commit_ts", "pg_logical", "pg_multixact",
                        "pg_stat", "pg_tblspc", "pg_twophase", "pg_xact", "PG_VERSION",
                        "backup_label", "backup_label.old", "backup_manifest", "tablespace_map",
                        "tablespace_map.old", "standby.signal", "recovery.signal", "postmaster.pid",
                        "postmaster.opts", "current_logfiles");
}

bool pg_is_wal_entry(const char *name)
{
    enum { TIMELINE_DIGITS = 8, SEGMENT_DIGITS = 24 };
    size_t digits = strspn(name, "0123456789ABCDEF");

    if (digits == SEGMENT_DIGITS)
        return NAME_MATCHES(name + digits, "", ".partial", ".*.backup");
    if (digits == TIMELINE_DIGITS)
        return NAME_MATCHES(name + digits, ".history");
    return NAME_MATCHES(name, "archive_status", "summaries", "xlogtemp.*", "RECOVERYXLOG",
                        "RECOVERYHISTORY", ".wal-g", "walg_data");
}

bool pg_is_tablespace_entry(const char *name, int major_version)
{
    char pattern[64];

    snprintf(pattern, sizeof pattern, "PG_%d_+([[:alnum:]])", major_version);
    return fnmatch(pattern, name, FNM_EXTMATCH) == 0;
}

/* SPDX-License-Identifier: MIT */
/* Which names in a server's directories are its data, and so come back with a rebuild. */
#ifndef ORDEAL_LIB_PG_PG_ENTRIES_H
#define ORDEAL_LIB_PG_PG_ENTRIES_H

bool pg_is_data_entry(const char *name);
/* One of those that pg_basebackup accepts as a symbolic link. */
bool pg_is_linkable_entry(const char *name);
bool pg_is_wal_entry(const char *name);
/* In the location of a tablespace, which servers of other major versions may share. */
bool pg_is_tablespace_entry(const char *name, int major_version);

/* Does the name match one of these shell patterns? */
#define NAME_MATCHES(name, ...) name_matches(name, (const char *const[]) {__VA_ARGS__, NULL})
bool name_matches(const char *name, const char *const *patterns);

#endif

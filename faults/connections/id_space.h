/* SPDX-License-Identifier: MIT */
/*
 * Transaction IDs, MultiXact IDs and MultiXact members, which no undo gives back.
 *
 * A load may use a share of what is left of each. It is refused if it could use that share within a
 * minute. How fast it really is depends on the server, so a stress also stops at its share.
 */
#ifndef ORDEAL_FAULTS_ID_SPACE_H
#define ORDEAL_FAULTS_ID_SPACE_H

#include "faults/database.h"
#include "lib/pg/pg.h"

/* Transactions in a second, of one session that never waits. */
enum { SESSION_RATE = 20000 };

/*
 * How many IDs can still be assigned. PostgreSQL refuses the last 3 million before a wraparound,
 * and ignores databases that are half dropped.
 */
#define IDS_LEFT(age)                                                                              \
    "(SELECT greatest(2147483647 - 3000000 - max(" age "), 0) FROM pg_catalog.pg_database"         \
    " WHERE datconnlimit <> -2)"
#define TRANSACTION_IDS_LEFT IDS_LEFT("age(datfrozenxid)::bigint")
#define MULTIXACT_IDS_LEFT IDS_LEFT("mxid_age(datminmxid)::bigint")
/* Needs a superuser. A file has 32 pages, which hold groups of 4 members in 20 bytes. */
#define MULTIXACT_MEMBERS_USED                                                                     \
    "(SELECT count(*) * 32 * (current_setting('block_size')::int / 20 * 4)"                        \
    " FROM pg_ls_dir('pg_multixact/members'))"

#define HINT_FREE_IDS                                                                              \
    "End the old transactions in pg_prepared_xacts and pg_stat_activity, drop abandoned "          \
    "replication slots, and vacuum the oldest databases in pg_database."

enum id_kind { TRANSACTION_IDS, MULTIXACT_IDS, MULTIXACT_MEMBERS, ID_KINDS };

struct id_use {
    double per_second[ID_KINDS]; /* at most, if the server were no limit; 0: only a few in all */
    bool is_purpose;             /* it is meant to use them up, and stops later */
};

struct ids_left {
    struct opt_int of[ID_KINDS];
};

/* Members are unknown with a connection string, and unlimited from PostgreSQL 19 on. */
enum status id_space_read(PGconn *connection, const struct id_use *use, int64_t deadline_ns,
                          struct ids_left *ret_left, struct error *err);
/* STATUS_UNSUPPORTED if too few are left. */
enum status id_space_check(const struct id_use *use, const struct ids_left *left,
                           struct error *err);
/* Both, for fault.supported. A primary that does not answer now is no reason not to try later. */
enum status id_space_supported(const struct fault_context *context, const struct id_use *use,
                               struct error *err);
/* "1% of the transaction IDs" when about that share has gone since `start`; otherwise NULL. */
const char *id_space_spent(struct arena *arena, const struct id_use *use,
                           const struct ids_left *start, const struct ids_left *now);

#endif

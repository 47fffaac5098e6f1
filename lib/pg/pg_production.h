/* SPDX-License-Identifier: MIT */
/*
 * The owner of a database marks it as production in its comment. Faults affect a whole server, so
 * the mark of any of its databases counts.
 */
#ifndef ORDEAL_LIB_PG_PRODUCTION_H
#define ORDEAL_LIB_PG_PRODUCTION_H

#include "lib/base/error.h"

/* An SQL expression: the name of a marked database, its OID if pg_database is hidden, or NULL. */
#define PG_PRODUCTION_DATABASE                                                                     \
    "(SELECT min(coalesce(quote_ident(datname), objoid::text)) FROM pg_shdescription"              \
    " LEFT JOIN pg_database ON oid = objoid WHERE classoid = 'pg_database'::regclass"              \
    " AND description ~* 'ordeal: *production')"

static inline enum status pg_refuse_production(const char *server, const char *database,
                                               struct error *err)
{
    error_set(err, STATUS_REFUSED, "database %s on %s is marked as production", database, server);
    error_hint(err, "To use a production server, pass --production. On a copy, remove "
                    "\"ordeal: production\" with COMMENT ON DATABASE.");
    return STATUS_REFUSED;
}

#endif

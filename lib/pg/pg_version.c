/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_version.h"

enum status pg_version_check_format(int version, const char *files, struct error *err)
{
    if (version <= PG_NEWEST_FORMAT)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "Ordeal does not know the format of %s in PostgreSQL %d",
              files, version);
    error_hint(err, "Upgrade Ordeal. This release knows the format up to PostgreSQL %d.",
               PG_NEWEST_FORMAT);
    return STATUS_UNSUPPORTED;
}

/* SPDX-License-Identifier: MIT */
/*
 * Methods of the agent around an archive (docs/protocol.md): a base backup, a look into the
 * repository that asks no archiver, and a restore on the side. All are jobs. How the archiver is
 * called comes with the request, as the topology's programs do.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_METHODS_H
#define ORDEAL_AGENTS_ARCHIVE_METHODS_H

#include "agents/core/method.h"

extern const struct method archive_methods[];

MUST_CHECK enum status archive_backup(const struct method_call *call, json_t **ret_result,
                                      struct error *err);
/* The segment that is being written is finished as it is. */
MUST_CHECK enum status archive_switch(const struct method_call *call, json_t **ret_result,
                                      struct error *err);
MUST_CHECK enum status archive_wal(const struct method_call *call, json_t **ret_result,
                                   struct error *err);
MUST_CHECK enum status archive_scan(const struct method_call *call, json_t **ret_result,
                                    struct error *err);
MUST_CHECK enum status archive_restore(const struct method_call *call, json_t **ret_result,
                                       struct error *err);

#endif

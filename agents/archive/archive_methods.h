/* SPDX-License-Identifier: MIT */
/*
 * Methods of the agent around an archive (lib/protocol/archive.def): a base backup, a scan of
 * the repository, and a restore beside the cluster. All are jobs. How the archiver is
 * called comes with the request, as the topology's programs do.
 */
#ifndef ORDEAL_AGENTS_ARCHIVE_METHODS_H
#define ORDEAL_AGENTS_ARCHIVE_METHODS_H

#include "agents/core/method.h"

struct trial_view;

extern const struct method archive_methods[];

enum status archive_needs(const struct method_call *call, json_t **ret_result, struct error *err);
enum status archive_list(const struct method_call *call, json_t **ret_result, struct error *err);
enum status archive_push(const struct method_call *call, json_t **ret_result, struct error *err);
enum status archive_scan(const struct method_call *call, json_t **ret_result, struct error *err);
enum status archive_restore(const struct method_call *call, json_t **ret_result, struct error *err);
enum status archive_trial(const struct method_call *call, json_t **ret_result, struct error *err);
/* archive_restore() with that view of the files; NULL: as they are. */
enum status archive_restore_in(const struct method_call *call, const struct trial_view *view,
                               json_t **ret_result, struct error *err);
/* Where a trial puts its copy if the scratch directory has no room. */
const char *archive_trial_beside_data(struct arena *arena, const struct session *session);
/* A session lacks an archive that is only listed, so `argv` tells where its secrets are. */
void archive_learn_secrets(const struct session *session, const char *const *argv);

#endif

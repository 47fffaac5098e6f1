/* SPDX-License-Identifier: MIT */
/* Installs, upgrades and starts the agents. Failures go into the hosts' errors. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_AGENTS_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_AGENTS_H

#include "lib/protocol/protocol.h"
#include "orchestrator/deploy/bundle.h"
#include "orchestrator/deploy/inspection.h"

/* The bundle, ordeald.conf and, if they exist yet, the certificates of one host. */
enum status agent_files(const struct site *site, const struct topology_node *node,
                        const struct inspection *inspection, const struct bundle *bundle,
                        struct payloads *ret_files, struct error *err);
/* The size of those that the host does not have. */
int64_t agent_bytes_missing(struct arena *arena, const struct inspection *inspection,
                            const struct payloads *files);
/* Does the host have the certificate of a CA that is not the topology's present one? */
bool agent_has_other_ca(const struct site *site, const struct inspection *inspection);
/* Is it running with exactly these files, and this service? If so, deploy leaves it alone. */
bool agent_is_current(const struct site *site, size_t index, const struct inspection *inspection,
                      const struct payloads *files);

/* `inspections` and `files` have an entry for each host. */
void agents_copy(struct site *site, const struct inspection *inspections,
                 const struct payloads *files);
void agents_start(struct site *site, const struct inspection *inspections,
                  const struct payloads *files);
/*
 * Connects to each agent as a run would. `policies` gets the member `policy` of each host's
 * `hello`, in the site's arena, or NULL.
 */
enum status agents_confirm(struct site *site, const struct hello_policy **policies,
                           struct error *err);
/* For each database node in `asked`: why its agent cannot GET `path` from the manager, or NULL. */
const char **agents_api_problems(const struct site *site, const char *path, const bool *asked);

#endif

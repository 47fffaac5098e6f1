/* SPDX-License-Identifier: MIT */
/* What is on each host before `deploy` or `undeploy` changes it, and the scripts that change it. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_INSPECTION_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_INSPECTION_H

#include "orchestrator/deploy/payload.h"
#include "orchestrator/deploy/site.h"

struct inspection {
    const char
        *facts;   /* the "KEY VALUE" lines of `inspect` in node.sh and `status` in service.sh */
    bool systemd; /* is PID 1 */
    bool running; /* the agent's service */
};

/* A function of node.sh or service.sh with its arguments; `words` ends with NULL. */
struct remote_command node_command(struct arena *arena, const char *const *words);
struct remote_command service_command(struct arena *arena, const char *const *words);
#define NODE_COMMAND(arena, ...) node_command(arena, (const char *const[]) {__VA_ARGS__, NULL})
#define SERVICE_COMMAND(arena, ...)                                                                \
    service_command(arena, (const char *const[]) {__VA_ARGS__, NULL})

/*
 * One inspection for each host; changes nothing. A host on which a fault is active or a run is in
 * progress gets an error. A fault whose undo keeps failing counts only if the caller `removes` the
 * agent: a new agent takes it over, and may succeed.
 */
struct inspection *inspection_of_all(struct site *site, bool removes);
/* The value of the first line with this key, or `fallback`. */
const char *inspection_fact(struct arena *arena, const struct inspection *inspection,
                            const char *key, const char *fallback);
bool inspection_has(const struct inspection *inspection, const char *key);
/* Does the host have this file with this content? */
bool inspection_has_file(struct arena *arena, const struct inspection *inspection,
                         const struct payload *file);

#endif

/* SPDX-License-Identifier: MIT */
/* Shows what `deploy` or `undeploy` will do, and asks. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_CONSENT_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_CONSENT_H

#include "orchestrator/deploy/site.h"

/* Changes by host. A change that several hosts share is printed once. */
struct changes {
    size_t count;
    struct change *items;
};

void changes_add(struct arena *arena, struct changes *changes, const char *where, const char *what);
/* Adds each line of `text`. */
void changes_add_lines(struct arena *arena, struct changes *changes, const char *where,
                       const char *text);
void changes_print(const struct changes *changes);

/* STATUS_REFUSED unless `yes` is set or the answer on stdin is yes. */
MUST_CHECK enum status consent_ask(const char *question, bool yes, struct error *err);
/* The policy file that records this user's consent. `allow`: the entries of its list, or NULL. */
const char *consent_policy(struct arena *arena, bool yes, bool target, const json_t *allow);

#endif

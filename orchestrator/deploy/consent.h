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
enum status consent_ask(const char *question, bool yes, struct error *err);
/* Its two halves, for a caller that must wait for the answer in its own way. */
void consent_print_question(const char *question);
enum status consent_read_answer(struct error *err);
/* The policy file that records this user's consent. `allow`: the entries of its list, or NULL. */
const char *consent_policy(struct arena *arena, bool yes, bool target, const json_t *allow);
/* Lines for the list of a policy that exists: a comment that records the consent, and `entries`. */
const char *consent_entries(struct arena *arena, bool yes, const json_t *entries);
/* The policy without the comment of earlier releases that deploy never changes it. */
const char *consent_updated(struct arena *arena, const char *policy);
/* A policy that deploy has written, with `production: yes` and that value of `target`. */
const char *consent_for_production(struct arena *arena, const char *policy, bool target);
/* Does a new policy allow faults on this node? None acts on one that only drives the power. */
bool consent_is_target(const struct topology_node *node);

#endif

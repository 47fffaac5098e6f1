/* SPDX-License-Identifier: MIT */
/* The steps of result_evaluate() that have files of their own. */
#ifndef ORDEAL_ORCHESTRATOR_RESULT_RESULT_PARTS_H
#define ORDEAL_ORCHESTRATOR_RESULT_RESULT_PARTS_H

#include "orchestrator/result/result.h"

/* Sets verdict, exit code and reasons, from the checks, faults and nodes. */
void result_decide(struct result *result);
/* Why Ordeal stopped its own load early, or NULL. */
const char *result_load_stop(const struct result *result);
/* After the checks. */
void result_find_lockout(struct result *result);
void result_find_ending(struct result *result);
/* These two also add their warnings. */
void result_find_service(struct result *result);
void result_find_stresses(struct result *result);
void result_find_warnings(struct result *result);
void result_list_events(struct result *result);
/* After the faults and the figures. */
void result_find_gameday(struct result *result);
/* Why the operator, and not the cluster, may have made this check fail; or NULL. */
const char *result_operator_excuse(const struct result *result, const struct result_check *slot);
/* How long after the end of a fault an outage may still be its effect. */
int64_t result_aftermath_ns(const struct result *result);
/* After the events: what a running game day has in place of checks and ledgers. */
void result_fill_so_far(struct result *result);
/* Replaces the provisional figures, and still gives no verdict. */
void result_take_final(struct result *result, const struct result *final);
const char *result_member_text(struct arena *arena, const struct event_member *member);
/* Adds a text, unless the list has it already. */
void texts_add(struct arena *arena, struct texts *texts, const char *format, ...) PRINTF_LIKE(3, 4);

#endif

/* SPDX-License-Identifier: MIT */
/* The table of the limits that ramps have found. Without any, nothing is written. */
#ifndef ORDEAL_ORCHESTRATOR_REPORTS_LIMIT_REPORT_H
#define ORDEAL_ORCHESTRATOR_REPORTS_LIMIT_REPORT_H

#include "lib/base/buffer.h"
#include "orchestrator/checks/limit.h"

struct server_limits {
    size_t count;
    const struct server_limit *items;
};

struct limit_row {
    const char *stress, *held, *gave_way, *recovery, *cause;
};

struct limit_row limit_row(struct arena *arena, const struct server_limit *limit);
void limit_table_text(struct server_limits limits, struct buffer *out);
void limit_table_markdown(struct server_limits limits, struct buffer *out);

#endif

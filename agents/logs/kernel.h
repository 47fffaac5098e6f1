/* SPDX-License-Identifier: MIT */
/* The kernel's messages: from /dev/kmsg, or from journald when that no longer has them all. */
#ifndef ORDEAL_AGENTS_LOGS_KERNEL_H
#define ORDEAL_AGENTS_LOGS_KERNEL_H

#include <jansson.h>

#include "agents/logs/excerpt.h"

/* The newest record, {"sequence", "us"}; NULL when there is none to be read. */
json_t *kernel_log_mark(void);
enum status kernel_log_read(const json_t *mark, int64_t since_wall_ns, int64_t deadline_ns,
                            struct excerpt *excerpt, struct error *err);

#endif

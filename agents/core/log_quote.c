/* SPDX-License-Identifier: MIT */
#include "agents/core/log_quote.h"

#include <libgen.h>
#include <string.h>

#include "agents/core/policy.h"
#include "lib/base/owned.h"
#include "lib/os/program_output.h"
#include "lib/pg/log_filter.h"

enum { QUOTED_BYTES = 4 * 1024 * 1024 };

void log_quote(const struct session *session, const char *log, bool csv, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer shown = BUFFER(QUOTED_BYTES);
    struct log_filter filter = {.csv = csv};
    struct policy policy;
    /* of STATE/runs/RUN: the undo of a fault has a session, but no request */
    const char *state_folder = dirname(dirname(arena_strdup(arena, session->spool)));

    if (policy_load(arena, state_folder, &policy, NULL) != STATUS_OK ||
        strcmp(policy.logs, POLICY_LOGS_NOTHING) == 0) {
        log = "the node's policy withholds the log";
    } else if (strcmp(policy.logs, POLICY_LOGS_EVERYTHING) != 0) {
        log_filter_add(&filter, log, strlen(log), &shown);
        log_filter_end(&filter, &shown);
        log = buffer_text(&shown);
    }
    program_explain("", log, err);
}

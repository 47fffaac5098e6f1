/* SPDX-License-Identifier: MIT */
/*
 * If the old primary's WAL ends inside a record, the new timeline forks off before that record. A
 * standby that has already received its first part asks for the new timeline from the wrong
 * position. If that is in the next segment, PostgreSQL panics, but it follows after a restart.
 * Commits may be waiting for that standby, so it cannot be left to the recovery phase. Only such a
 * standby is started here: any other that is down was probably stopped by a fault.
 */
#include "topologies/ha/manual/runbook_fork.h"

#include "lib/base/clock.h"
#include "lib/pg/pg.h"
#include "topologies/ha/manual/repair_steps.h"

enum { START_MS = 5000 };

void runbook_note_fork(struct runbook *runbook, const struct ha_state *state)
{
    const struct ha_member *primary = ha_member_of(state, runbook->memory.primary);
    uint64_t fork_lsn = pg_lsn_parse(primary->fork_lsn);

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (member->running && member->timeline < primary->timeline && member->lsn > fork_lsn)
            runbook_care(runbook, member->node)->fork_lsn = fork_lsn;
    }
}

static enum status restart(struct runbook *runbook, const struct ha_member *member,
                           struct error *err)
{
    const struct repair_step step = {runbook, member->node, member, NULL, deadline_in_ms(START_MS)};
    const char *node = member->node->name;
    struct error problem = {0};

    if (repair_take_step(&step, REPAIR_START, &problem) != STATUS_OK)
        return runbook_hold(runbook, node, "start failed", &problem, err);
    ha_report_text(runbook->ha, "warning", node, NULL,
                   "%s crashed at the switch to timeline %u, because the old primary's WAL ended "
                   "inside a record; Ordeal started it again",
                   node, runbook->memory.timeline);
    return STATUS_OK;
}

enum status runbook_restart_at_fork(struct runbook *runbook, const struct ha_state *state,
                                    struct error *err)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        struct care *care = runbook_care(runbook, member->node);
        bool down = member->reachable && !member->server.running;

        if (care->fork_lsn == 0 || !(down || member->server.replay_lsn.value > care->fork_lsn))
            continue;
        care->fork_lsn = 0;
        if (down)
            TRY(restart(runbook, member, err));
    }
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
/* postgres.restart: a fast shutdown and a start, by the HA manager where it can do that. */
#include "faults/common/needs.h"
#include "faults/fault.h"
#include "lib/base/kill_point.h"
#include "lib/pg/pg_processes.h"

PARAMS();

RECORD(REQUIRED(BITS(31), postmaster), REQUIRED(TEXT, data_directory));

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    TRY(needs_database(context, err));
    if (context->restart != NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "Ordeal may not restart PostgreSQL under this HA manager");
    error_hint(err, "Use a step with an action that restarts it.");
    return STATUS_UNSUPPORTED;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    TRY(supported(context, params, err));
    pid_t postmaster = pg_postmaster(context->data_directory);
    if (postmaster == 0)
        return error_set(err, STATUS_NOT_FOUND, "PostgreSQL is not running on %s", context->node);
    *record =
        (struct undo_record){.postmaster = postmaster, .data_directory = context->data_directory};
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *,
                          struct error *err)
{
    KILL_POINT("inside-inject");
    return context->restart(context->restart_argument, context->deadline_ns, err);
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *)
{
    pid_t now = pg_postmaster(record->data_directory);
    if (now == record->postmaster)
        observation_set(ret_observation, EFFECT_ABSENT, NULL, "PostgreSQL has not restarted");
    else if (now == 0)
        observation_set(ret_observation, EFFECT_PARTIAL, NULL, "PostgreSQL is down");
    else
        observation_set(ret_observation, EFFECT_ACTIVE, NULL, "PostgreSQL has restarted");
    return STATUS_OK;
}

/* Completes a restart that was interrupted; restart() starts no server that others have stopped. */
static enum status undo(const struct fault_context *context, const struct undo_record *,
                        struct error *err)
{
    KILL_POINT("inside-undo");
    if (context->restart == NULL || pg_postmaster(context->data_directory) != 0)
        return STATUS_OK;
    return context->restart(context->restart_argument, context->deadline_ns, err);
}

static unsigned impact(const struct fault_params *)
{
    return IMPACT_SERVER | IMPACT_BRIEF;
}

const struct fault fault_postgres_restart = {
    .abi = FAULT_ABI,
    .name = "postgres.restart",
    .summary = "shut PostgreSQL down cleanly, and start it again",
    .executor = EXECUTE_NODE,
    .restores = "the start",
    .leaves = "a server that is stopped",
    .loses = "open transactions",
    FAULT_TABLES,
    .manual = {.effect = "This is a fast shutdown. Under Patroni, its API does the restart.",
               .verified = "It is active once another postmaster runs.",
               .requires = "Patroni or `ha: manual`.",
               .undo = "A server whose restart was interrupted is started.",
               .models = "a changed setting that needs a restart"},
    .example = {.target = "n3"},
    .destroys = DESTROYS_PROCESSES,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .impact = impact,
};

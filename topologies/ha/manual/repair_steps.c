/* SPDX-License-Identifier: MIT */
#include "topologies/ha/manual/repair_steps.h"

#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "topologies/ha/manual/runbook_restore.h"

enum { STOP_TIMEOUT_MS = 10000, FENCE_TIMEOUT_MS = 5000, POINT_TIMEOUT_MS = 5000 };

static int64_t left_ms(const struct repair_step *step)
{
    return deadline_left_ms(ha_wait_deadline(step->runbook->ha, step->deadline_ns));
}

/* Sends any job to the member's agent, with a timeout that the recovery's deadline cuts short. */
static enum status call(const struct repair_step *step, const char *method, json_t *params,
                        int64_t timeout_ms, json_t **ret_reply, struct error *err)
{
    int64_t stall_ms = values_int((struct values){params}, "stall_ms").value;

    timeout_ms = MAX(MIN(timeout_ms, left_ms(step)), MAX(stall_ms, ANSWER_MARGIN_MS));
    json_object_set_new(params, "timeout_ms", json_integer(timeout_ms));
    return cluster_call(step->runbook->ha->cluster, step->node->name, method, params,
                        timeout_ms + ANSWER_MARGIN_MS, ret_reply, err);
}

enum status repair_call_copy(const struct repair_step *step, const char *method, json_t *params,
                             json_t **ret_reply, struct error *err)
{
    const char *name = values_has((struct values){params}, "argv") ? "postgres.restore" : method;

    if (ha_wait_extends(step->runbook->ha))
        json_object_set_new(params, "stall_ms", json_integer(MAX(left_ms(step), HA_STALL_MS)));
    enum status status = call(step, method, params, INT64_MAX, ret_reply, err);
    if (status != STATUS_TIMEOUT && status != STATUS_EXISTS)
        ha_wait_step(step->runbook->ha, step->node, status == STATUS_OK ? name : "a failed copy");
    return status;
}

enum status repair_start_server(const struct repair_step *step, int64_t wait_ms, struct error *err)
{
    enum status status = call(step, REQUEST_OF(postgres_start, .run = runbook_run(step->runbook)),
                              wait_ms, NULL, err);

    ha_wait_step(step->runbook->ha, step->node, "postgres.start");
    return status == STATUS_TIMEOUT ? STATUS_OK : status;
}

static enum status do_power_on(const struct repair_step *step, struct error *err)
{
    return runbook_power(step->runbook, step->node, "on", err);
}

static enum status do_kill(const struct repair_step *step, struct error *err)
{
    return call(step, REQUEST_OF(postgres_fence, .run = runbook_run(step->runbook)),
                FENCE_TIMEOUT_MS, NULL, err);
}

/* Children that outlived their postmaster hold the shared memory: nothing starts beside them. */
static enum status clear_orphans(const struct repair_step *step, struct error *err)
{
    return step->member->server.orphans > 0 ? do_kill(step, err) : STATUS_OK;
}

static enum status do_start(const struct repair_step *step, struct error *err)
{
    TRY(clear_orphans(step, err));
    return repair_start_server(step, REPAIR_START_MS, err);
}

static enum status do_point(const struct repair_step *step, struct error *err)
{
    const struct place *place = &runbook_care(step->runbook, step->node)->place;
    const struct topology_node *source =
        place->upstream != NULL ? place->upstream : step->primary->node;

    return call(step,
                REQUEST_OF(postgres_receiver, .run = runbook_run(step->runbook),
                           .source = source->name, .slot = place->slot),
                POINT_TIMEOUT_MS, NULL, err);
}

/* A server that cannot be stopped in order is killed. */
static enum status stop_server(const struct repair_step *step, struct error *err)
{
    if (!step->member->server.running)
        return clear_orphans(step, err);
    enum status status =
        call(step,
             REQUEST_OF(postgres_stop, .run = runbook_run(step->runbook), .mode = "fast",
                        .stall_ms = {STOP_TIMEOUT_MS, ha_wait_extends(step->runbook->ha)}),
             STOP_TIMEOUT_MS, NULL, NULL);
    return status == STATUS_OK ? STATUS_OK : do_kill(step, err);
}

/* A rewind and a rebuild have the same reply. */
static void warn_of_copy(const struct repair_step *step, const json_t *json)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_rewind_reply *reply = REPLY_OF(arena, postgres_rewind, json);
    const char *node = step->node->name;

    if (reply->kept_in != NULL)
        ha_report_text(step->runbook->ha, "warning", node, NULL,
                       "%s has WAL that could not be archived; it is kept in %s", node,
                       reply->kept_in);
    if (strcmp(reply->how, "rewind") != 0)
        ha_report_text(step->runbook->ha, "warning", node, NULL,
                       "Ordeal rebuilt %s from a base backup", node);
}

/* Takes `params`. */
static enum status copy_from_primary(const struct repair_step *step, const char *method,
                                     json_t *params, struct error *err)
{
    OWNED_JSON json_t *reply = NULL;
    enum status status = stop_server(step, err);

    /* neither this process nor `ordeal recover` may start an incomplete copy */
    memory_distrust(&step->runbook->memory, step->node);
    runbook_care(step->runbook, step->node)->patient.deposed = true;
    runbook_care(step->runbook, step->node)->copied = true;
    runbook_note(step->runbook);
    if (status == STATUS_OK)
        status = repair_call_copy(step, method, json_incref(params), &reply, err);
    json_decref(params);
    if (status != STATUS_OK)
        return status;
    warn_of_copy(step, reply);
    runbook_care(step->runbook, step->node)->patient.deposed = false;
    runbook_care(step->runbook, step->node)->patient.copied = true;
    return repair_start_server(step, REPAIR_STALL_MS, err); /* a rebuild may have to follow */
}

static enum status do_rewind(const struct repair_step *step, struct error *err)
{
    return copy_from_primary(step,
                             REQUEST_OF(postgres_rewind, .run = runbook_run(step->runbook),
                                        .source = step->primary->node->name),
                             err);
}

/* The primary is copied if the archive has not helped, or after any sign of damage. */
static enum status do_rebuild(const struct repair_step *step, struct error *err)
{
    struct runbook *runbook = step->runbook;
    const struct patient *patient = &runbook_care(runbook, step->node)->patient;
    bool keep_old = left_ms(step) < runbook->ha->topology->ha.rebuild_ms;
    struct texts argv = {0};

    if (runbook->ha->topology->ha.from_archive && !runbook->ha->backup_damaged &&
        !runbook->source.verified_at.known && patient->failed == 0 &&
        patient->last != REPAIR_REBUILD) {
        ha_report_text(runbook->ha, HA_EVENT_OF(restore, step->node->name),
                       "rebuilding from the latest backup in the archive");
        argv = runbook_fetch(runbook, step->node);
    }
    return copy_from_primary(step,
                             REQUEST_OF(postgres_rebuild, .run = runbook_run(runbook),
                                        .source = step->primary->node->name, .argv = argv,
                                        .keep_old = keep_old),
                             err);
}

static enum status (*const steps[])(const struct repair_step *step, struct error *err) = {
    [REPAIR_POWER_ON] = do_power_on, [REPAIR_FENCE] = do_kill,    [REPAIR_START] = do_start,
    [REPAIR_POINT] = do_point,       [REPAIR_REWIND] = do_rewind, [REPAIR_REBUILD] = do_rebuild,
};

enum status repair_take_step(const struct repair_step *step, enum repair repair, struct error *err)
{
    return steps[repair](step, err);
}

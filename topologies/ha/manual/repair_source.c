/* SPDX-License-Identifier: MIT */
/*
 * A rewind or a rebuild overwrites a member with the primary's data, so the primary must have the
 * cluster's data directory, and all of its files. Reading every page takes as long as a rebuild,
 * and is done only on a sign of damage: a checksum failure that the server has counted, or a check
 * that has failed earlier in the profile.
 */
#include <string.h>

#include "lib/base/owned.h"
#include "topologies/ha/manual/repair_steps.h"

static enum status verify_pages(const struct repair_step *step, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *json = NULL;

    TRY(repair_call_copy(step, REQUEST_OF(postgres_pages, .run = runbook_run(step->runbook)), &json,
                         err));
    const struct texts problems = REPLY_OF(arena, postgres_pages, json)->problems;
    if (problems.count > 0)
        return error_set(err, STATUS_CONFLICT, "%s has a damaged page: %s", step->node->name,
                         problems.items[0]);
    return STATUS_OK;
}

static enum status require_files(const struct repair_step *source, int64_t *ret_failures,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *json = NULL;

    TRY(repair_call_copy(source,
                         REQUEST_OF(postgres_relation_files, .run = runbook_run(source->runbook)),
                         &json, err));
    const struct postgres_relation_files_reply *files =
        REPLY_OF(arena, postgres_relation_files, json);
    *ret_failures = files->checksum_failures;
    if (files->problems.count > 0)
        return error_set(err, STATUS_CONFLICT, "%s is incomplete: %s", source->node->name,
                         files->problems.items[0]);
    return STATUS_OK;
}

static enum status examine(const struct repair_step *step, struct error *err)
{
    struct runbook *runbook = step->runbook;
    struct opt_int *verified_at = &runbook->source.verified_at;
    const struct repair_step source = {
        .runbook = runbook, .node = step->primary->node, .deadline_ns = step->deadline_ns};
    int64_t failures = 0;

    if (strcmp(ha_incarnation(step->primary), runbook->memory.incarnation) != 0)
        return error_set(err, STATUS_CONFLICT,
                         "%s no longer has the data directory with which it became the primary",
                         source.node->name);
    TRY(require_files(&source, &failures, err));
    if ((failures == 0 && !runbook->ha->damage_found) ||
        (verified_at->known && verified_at->value == failures))
        return STATUS_OK;
    enum status status = verify_pages(&source, err);
    *verified_at = (struct opt_int){failures, status == STATUS_OK};
    return status == STATUS_UNSUPPORTED ? STATUS_OK : status; /* an unknown format of pages */
}

enum status repair_check_source(const struct repair_step *step, struct error *err)
{
    struct error *refusal = &step->runbook->source.refusal;

    if (refusal->code != STATUS_OK) {
        *err = *refusal;
        return err->code;
    }
    enum status status = examine(step, err);
    step->runbook->source.fit = status == STATUS_OK;
    if (status == STATUS_CONFLICT)
        *refusal = *err;
    return status;
}

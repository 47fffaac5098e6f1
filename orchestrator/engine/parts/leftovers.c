/* SPDX-License-Identifier: MIT */
/*
 * Compares every node before and after the run, item by item (residue.h). A difference is a
 * leftover, and a node that cannot be asked is not confirmed clean.
 *
 * An agent keeps the earlier state until its node is found clean. `ordeal recover` compares with it
 * if this orchestrator dies, or after leftovers were removed by hand.
 */
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/residue/residue_audit.h"

struct leftovers_run {
    json_t *before; /* the fingerprint of each node */
};

static json_t *fingerprints_of(const struct engine *engine)
{
    struct leftovers_run *self = run_part_state(engine, &part_leftovers);

    if (self->before == NULL)
        self->before = json_own(engine->arena, json_object());
    return self->before;
}

static enum status keep(struct engine *engine, const char *node, const char *when,
                        const json_t *fingerprint, struct error *err)
{
    const char *path =
        arena_printf(engine->arena, "%s/nodes/%s-%s.json", engine->options->folder, node, when);

    return json_write_file(path, fingerprint, err);
}

static struct residue_audit audit_of(struct engine *engine)
{
    return (struct residue_audit){.arena = engine->arena,
                                  .cluster = engine->cluster,
                                  .topology = engine->topology,
                                  .manager = engine->ha.driver,
                                  .before = fingerprints_of(engine),
                                  .must_know = true};
}

/* ---- before ---- */

/* The certification drops it after its last run. */
static void allow_kept_table(struct engine *engine, json_t *fingerprint)
{
    if (engine->options->kept_table_bytes == NULL || !residue_tells_cluster(fingerprint))
        return;
    OWNED_JSON json_t *allowed =
        json_pack("{s:{s:{}}}", "schemas", load_table_key(engine->arena, engine->topology));
    json_object_update_recursive(fingerprint, allowed);
}

static enum status take_before(struct engine *engine, const struct cluster_request *request,
                               struct error *err)
{
    if (request->status != STATUS_OK) {
        *err = request->error;
        return error_context(err, "could not record the state of %s before the run", request->node);
    }
    OWNED_ARENA struct arena *arena = arena_new();
    const char *other = REPLY_OF(arena, node_fingerprint, request->result)->unaudited;
    if (other != NULL) /* what that run left would be taken for the node's own */
        preflight_warn(engine, "unaudited", request->node,
                       arena_printf(engine->arena,
                                    "run %s ended without confirming that %s is clean", other,
                                    request->node),
                       "Run `ordeal recover` first. It compares the node with its earlier state "
                       "and lists any leftovers.");
    json_object_del(request->result, "unaudited");
    json_object_set(fingerprints_of(engine), request->node, request->result);
    TRY(keep(engine, request->node, "before", request->result, err));
    allow_kept_table(engine, request->result);
    return STATUS_OK;
}

static void forget(struct engine *engine, const bool *skip)
{
    const struct residue_audit audit = audit_of(engine);
    struct cluster_request *requests =
        residue_ask(&audit, REQUEST_OF(node_forget, .run = engine->run, .of = engine->run), skip);

    for (size_t i = 0; i < engine->topology->node_count; i++) {
        if (requests[i].node != NULL && requests[i].status != STATUS_OK)
            journal_note(engine->journal, "could not discard the saved state of %s: %s",
                         requests[i].node, requests[i].error.message);
        json_decref(requests[i].result);
    }
}

void leftovers_discard(struct engine *engine)
{
    cluster_shield(engine->cluster);
    forget(engine, NULL);
}

static enum status take_fingerprints(struct engine *engine, struct error *err)
{
    const struct residue_audit audit = audit_of(engine);
    struct cluster_request *requests =
        residue_ask(&audit, REQUEST_OF(node_fingerprint, .run = engine->run, .keep = true), NULL);
    enum status status = STATUS_OK;

    for (size_t i = 0; i < engine->topology->node_count; i++) {
        if (status == STATUS_OK)
            status = take_before(engine, &requests[i], err);
        json_decref(requests[i].result);
    }
    if (status != STATUS_OK) /* nothing was changed, and nothing will be */
        leftovers_discard(engine);
    return status;
}

static void read_fingerprints(struct engine *engine, const struct record *)
{
    for (size_t i = 0; i < engine->topology->node_count; i++) {
        const char *node = engine->topology->nodes[i].name;
        const char *path =
            arena_printf(engine->arena, "%s/nodes/%s-before.json", engine->options->folder, node);
        json_t *fingerprint = NULL;
        struct error error = {0};

        if (json_read_file(path, &fingerprint, &error) == STATUS_OK)
            json_object_set_new(fingerprints_of(engine), node, fingerprint);
        else
            journal_note(engine->journal, "%s", error.message);
    }
}

/* ---- after ---- */

static void taken(void *argument, const char *node, const json_t *fingerprint)
{
    struct engine *engine = argument;
    struct error error = {0};

    if (keep(engine, node, "after", fingerprint, &error) != STATUS_OK)
        journal_note(engine->journal, "%s", error.message);
}

static void find_leftovers(struct engine *engine)
{
    size_t nodes = engine->topology->node_count;
    bool *dirty = arena_array(engine->arena, nodes, sizeof *dirty);
    struct residue_audit audit = audit_of(engine);

    audit.taken = taken;
    audit.argument = engine;
    residue_audit(&audit);
    for (size_t i = 0; i < nodes; i++) {
        const char *node = engine->topology->nodes[i].name;

        dirty[i] = !audit.clean[i];
        if (dirty[i])
            engine_unclean(engine, node, arena_printf(engine->arena, "%s is not clean", node));
        json_t *event = JSON_OF(event_residue, .node = node, .clean = audit.clean[i]);
        journal_event(engine->journal, EVENT_residue,
                      schema_with(event, "differences", audit.found[i]));
    }
    forget(engine, dirty);
}

const struct run_part part_leftovers = {
    .size = sizeof(struct leftovers_run),
    .confirm = take_fingerprints,
    .resume = read_fingerprints,
    .end = find_leftovers,
};

/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/recover_kept.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/protocol/kept_copy.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/engine/steps/last_copy.h"

/* The state of a server takes a session. */
static enum status connect_members(struct arena *arena, const struct topology *topology,
                                   const struct record *record, struct cluster **ret_cluster,
                                   struct error *err)
{
    const struct cluster_options options = {.run = record != NULL ? record->start->run : NULL,
                                            .production =
                                                record != NULL && record->start->production};

    return files_connect_with(arena, topology, "recover", &options, ret_cluster, err);
}

bool recover_kept_advise(struct arena *arena, const struct topology *topology,
                         const struct record *record)
{
    struct cluster *cluster = NULL;
    struct error ignored = {0}; /* the audit of the nodes reports it */
    struct ha_state state = {0};

    if (ha_of(topology, false)->start_from == NULL || topology->archive.tool == NULL ||
        connect_members(arena, topology, record, &cluster, &ignored) != STATUS_OK)
        return false;
    enum status status = files_members(arena, topology, cluster, &state, &ignored);
    cluster_free(cluster);
    for (size_t i = 0; status == STATUS_OK && i < state.count; i++)
        if (state.members[i].server.kept_copy != NULL)
            printf("%-12s %s\n", state.members[i].node->name,
                   kept_copy_text(arena, state.members[i].server.kept_copy));
    const struct ha_member *kept = status == STATUS_OK ? ha_kept_member(&state) : NULL;
    if (kept != NULL)
        printf("%s.\n", last_copy_advice(arena, topology, &state, kept,
                                         record != NULL ? record->folder : NULL));
    return kept != NULL;
}

/* A member that reports no copy may have an incomplete one. */
static enum status discard_on(struct arena *arena, struct cluster *cluster,
                              const struct ha_member *member, size_t *count, struct error *err)
{
    enum { DISCARD_MS = 3600 * 1000, ANSWER_MS = 5000 };
    const struct postgres_discard_copy_reply *reply = NULL;

    TRY(CLUSTER_CALL(arena, cluster, member->node->name, postgres_discard_copy,
                     DISCARD_MS + ANSWER_MS, &reply, err, .run = cluster_run(cluster),
                     .timeout_ms = KNOWN(DISCARD_MS)));
    if (reply->path != NULL)
        printf("%-12s discarded %s\n", member->node->name, reply->path);
    *count += reply->path != NULL;
    return STATUS_OK;
}

static enum status discard_all(struct arena *arena, const struct topology *topology,
                               struct cluster *cluster, struct error *err)
{
    struct ha_state state;
    size_t count = 0;

    TRY(files_members(arena, topology, cluster, &state, err));
    if (!ha_healthy(&state, err)) {
        error_hint(err, "Repair the cluster first: the copy may have the only intact data.");
        return err->code = STATUS_REFUSED;
    }
    for (size_t i = 0; i < state.count; i++)
        TRY(discard_on(arena, cluster, &state.members[i], &count, err));
    if (count == 0)
        puts("no member keeps a copy");
    return STATUS_OK;
}

enum status recover_kept_discard(struct arena *arena, const struct topology *topology,
                                 const struct record *record, struct error *err)
{
    struct cluster *cluster = NULL;

    TRY(connect_members(arena, topology, record, &cluster, err));
    enum status status = discard_all(arena, topology, cluster, err);
    cluster_free(cluster);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "could not discard the kept copy");
}

static void print_event(void *, const char *, const char *node, json_t *details)
{
    const char *text = values_text((struct values){details}, "text");

    if (text != NULL)
        fprintf(stderr, "%-12s %s\n", node, text);
    json_decref(details);
}

enum status recover_kept_start(struct arena *arena, const struct topology *topology,
                               const struct record *record, const char *name, bool risk_all_data,
                               struct error *err)
{
    struct ha ha = {.driver = ha_of(topology, false), .topology = topology, .event = print_event};
    const struct event_ha_memory *memory = record != NULL ? RECORD_LAST(record, ha_memory) : NULL;

    if (name == NULL)
        return STATUS_OK;
    const struct topology_node *node = topology_node(topology, name);
    if (node == NULL || (node->roles & ROLE_DATABASE) == 0)
        return error_set(err, STATUS_USAGE, "--start-from: %s is no database node", name);
    if (ha.driver->start_from == NULL || topology->archive.tool == NULL)
        return error_set(err, STATUS_USAGE, "--start-from needs `ha: manual` and an archive");
    const struct event_copy_kept *kept = record != NULL ? RECORD_LAST(record, copy_kept) : NULL;
    if (record != NULL && (kept == NULL || strcmp(kept->node, name) != 0))
        return error_set(err, STATUS_REFUSED, "run %s has not kept %s", record->start->run, name);
    TRY(connect_members(arena, topology, record, &ha.cluster, err));
    enum status status = ha.driver->start_from(
        &ha, node, memory != NULL ? memory->head.source.json : NULL, risk_all_data, err);
    cluster_free(ha.cluster);
    if (status != STATUS_OK)
        return error_context(err, "could not start from %s", name);
    printf("%s is the primary, and the other members follow it. Send your clients there, repair "
           "the archive, and take a full backup.\n",
           name);
    return STATUS_OK;
}

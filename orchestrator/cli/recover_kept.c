/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/recover_kept.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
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
    const struct ha_member *kept = NULL;
    struct cluster *cluster = NULL;
    struct error ignored = {0}; /* the audit of the nodes reports it */
    struct ha_state state;

    if (ha_of(topology, false)->start_from == NULL || topology->archive.tool == NULL ||
        connect_members(arena, topology, record, &cluster, &ignored) != STATUS_OK)
        return false;
    if (files_members(arena, topology, cluster, &state, &ignored) == STATUS_OK)
        kept = ha_kept_member(&state);
    cluster_free(cluster);
    if (kept != NULL && state.primary != NULL && state.primary != kept->node)
        printf("%s runs as a primary, but may be an incomplete restore. `ordeal recover RUN` finds "
               "that out, and then stops it. In that case:\n",
               state.primary->name);
    if (kept != NULL)
        printf("%s.\n", last_copy_advice(arena, topology, kept->node->name,
                                         record != NULL ? record->folder : NULL));
    return kept != NULL;
}

static void print_event(void *argument, const char *event, const char *node, json_t *details)
{
    const char *text = values_text((struct values){details}, "text");

    (void) argument;
    (void) event;
    if (text != NULL)
        fprintf(stderr, "%-12s %s\n", node, text);
    json_decref(details);
}

enum status recover_kept_start(struct arena *arena, const struct topology *topology,
                               const struct record *record, const char *name, struct error *err)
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
    enum status status =
        ha.driver->start_from(&ha, node, memory != NULL ? memory->head.source.json : NULL, err);
    cluster_free(ha.cluster);
    if (status != STATUS_OK)
        return error_context(err, "could not start from %s", name);
    printf("%s is the primary, and the other members follow it. Send your clients there, repair "
           "the archive, and take a full backup.\n",
           name);
    return STATUS_OK;
}

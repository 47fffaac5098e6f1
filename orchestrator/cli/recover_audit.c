/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/recover_audit.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/residue/residue_audit.h"

enum { DROP_MS = 65000 };

static void print_failure(const struct cluster_request *request)
{
    printf("%-12s %s\n", request->node, request->error.message);
    if (request->error.hint[0] != '\0')
        printf("%-12s   hint: %s\n", "", request->error.hint);
}

/* Each node's fingerprint from before an unfinished run. `unread` marks nodes without a reply. */
static json_t *kept_before(const struct residue_audit *audit, bool *unread)
{
    struct cluster_request *requests =
        residue_ask(audit, REQUEST_OF(node_fingerprint, .kept = true), NULL);
    json_t *before = json_object();

    for (size_t i = 0; i < audit->topology->node_count; i++) {
        OWNED_JSON json_t *result = requests[i].result;

        unread[i] = requests[i].status != STATUS_OK;
        const struct kept_fingerprint *kept =
            unread[i] ? NULL : REPLY_OF(audit->arena, node_fingerprint, result)->kept;
        if (unread[i])
            print_failure(&requests[i]);
        if (kept == NULL)
            continue;
        json_object_set_new(before, requests[i].node, values_json(kept->fingerprint));
        printf("%-12s compared with its state before run %s\n", requests[i].node, kept->run);
    }
    return before;
}

static void switch_on(const struct residue_audit *audit, const struct topology_node *standby,
                      const struct topology_node *primary)
{
    struct error error = {0};

    if (primary == NULL)
        printf("%-12s has no upstream server, and there is no single primary; run `ordeal recover "
               "RUN` with the directory of the run that died\n",
               standby->name);
    else if (ha_follow(audit->cluster, standby, primary, &error) == STATUS_OK)
        printf("%-12s follows %s again; its replication had been disabled\n", standby->name,
               primary->name);
    else
        printf("%-12s does NOT follow %s: %s\n", standby->name, primary->name, error.message);
}

/*
 * Before an election, `ha: manual` disables the replication of every standby. If the orchestrator
 * died right then, commits wait for a quorum that never comes. What stays disabled is a leftover.
 */
static void reconnect_standbys(const struct residue_audit *audit)
{
    const struct topology *topology = audit->topology;
    struct cluster_request *requests = residue_ask(audit, "node.fingerprint", NULL, NULL);
    const struct topology_node *primary = NULL;
    size_t primaries = 0;

    for (size_t i = 0; i < topology->node_count; i++)
        if (residue_tells_cluster(requests[i].result))
            primary = primaries++ == 0 ? &topology->nodes[i] : NULL;
    for (size_t i = 0; i < topology->node_count; i++) {
        OWNED_JSON json_t *result = requests[i].result;
        const struct node_fingerprint_reply *now = REPLY_OF(audit->arena, node_fingerprint, result);
        struct values before = values_in((struct values){audit->before}, topology->nodes[i].name);
        struct values receiver = values_in(before, "receiver"); /* empty while it has an upstream */

        if (now != NULL && values_count(now->receiver) > 0 && values_is_object(receiver) &&
            values_count(receiver) == 0)
            switch_on(audit, &topology->nodes[i], primary);
    }
}

/* The command that is printed for it would take the evidence of a run away. */
static bool is_evidence(struct values difference)
{
    return strcmp(values_text(difference, "class"), "schemas") == 0 &&
           strstr(values_text(difference, "what"), "(ordeal run ") != NULL;
}

static void print_found(const struct residue_audit *audit, const char *node, struct values found)
{
    for (size_t i = 0; i < values_count(found); i++) {
        struct values difference = values_at(found, i);
        const char *remedy = values_text(difference, "remedy");
        printf("%-12s %s\n", node, residue_text(audit->arena, difference.json));
        if (remedy != NULL)
            printf("%-12s   on %s: %s\n", "", node, remedy);
        if (is_evidence(difference))
            printf(
                "%-12s   this deletes the data that the run wrote; `ordeal recover RUN` with that "
                "run's directory does so too, but first collects the data if the run died\n",
                "");
    }
}

static bool was_compared(const struct residue_audit *audit, size_t index)
{
    return values_has((struct values){audit->before}, audit->topology->nodes[index].name);
}

/* A node that nobody looked at before cannot be called clean, only free of what is ours. */
static const char *said_of(const struct residue_audit *audit, size_t index, bool accept)
{
    if (!audit->clean[index])
        return accept ? "accepted as it is" : "NOT clean";
    return was_compared(audit, index) ? "clean" : "not compared: no earlier state was saved";
}

static void print_compared(const struct residue_audit *audit)
{
    size_t nodes = audit->topology->node_count, missing = 0;

    for (size_t i = 0; i < nodes; i++)
        missing += !was_compared(audit, i);
    if (missing > 0)
        printf("%zu of %zu nodes not compared: no earlier state was saved\n", missing, nodes);
}

static bool conclude(const struct residue_audit *audit, bool accept)
{
    size_t nodes = audit->topology->node_count;
    bool *dirty = arena_array(audit->arena, nodes, sizeof *dirty), clean = true;

    for (size_t i = 0; i < nodes; i++) {
        OWNED_JSON json_t *found = audit->found[i];
        const char *node = audit->topology->nodes[i].name;
        dirty[i] = !audit->clean[i];
        clean = clean && audit->clean[i];
        print_found(audit, node, (struct values){found});
        printf("%-12s %s\n", node, said_of(audit, i, accept));
    }
    struct cluster_request *requests = residue_ask(
        audit, REQUEST_OF(node_forget, .run = cluster_run(audit->cluster)), accept ? NULL : dirty);
    for (size_t i = 0; i < nodes; i++) {
        if (requests[i].node != NULL && requests[i].status != STATUS_OK) {
            print_failure(&requests[i]);
            accept = clean = false;
        }
        json_decref(requests[i].result);
    }
    print_compared(audit);
    return clean || accept;
}

/* The run could not drop them if the cluster had no primary at its end. */
static void drop_tables(const struct residue_audit *audit, const struct event_run_start *run)
{
    struct ha_state state;
    struct error error = {0};
    enum status status =
        files_members(audit->arena, audit->topology, audit->cluster, &state, &error);

    if (status == STATUS_OK && state.primary_count != 1)
        status = error_set(&error, STATUS_NOT_FOUND, "there is no single primary");
    if (status == STATUS_OK)
        status = cluster_call(
            audit->cluster, state.primary->name,
            REQUEST_OF(load_prepare, .run = run->run, .drop = true, .prefix = run->prefix), DROP_MS,
            NULL, &error);
    if (status == STATUS_OK)
        printf("%-12s the workload's tables are dropped\n", state.primary->name);
    else
        printf("could NOT drop the workload's tables: %s\n", error.message);
}

/* Of a certification that was killed. False if it is still there. */
static bool drop_load_table(const struct residue_audit *audit)
{
    struct cluster_request *requests = residue_ask(audit, "node.fingerprint", NULL, NULL);
    const char *kept = load_table_key(audit->arena, audit->topology), *node = NULL;
    struct error error = {0};

    for (size_t i = 0; i < audit->topology->node_count; i++) {
        OWNED_JSON json_t *result = requests[i].result;

        EACH_KEY (key, values_in((struct values){result}, "schemas"))
            if (strcmp(key, kept) == 0)
                node = requests[i].node;
    }
    if (node == NULL)
        return true;
    bool dropped = load_table_drop(audit->cluster, audit->topology, &error) == STATUS_OK;
    printf("%-12s %s\n", node, dropped ? "the load's table is dropped" : error.message);
    return dropped;
}

bool recover_audit(struct arena *arena, const struct topology *topology,
                   const struct event_run_start *finished, bool accept)
{
    /* An agent drops only the tables of the run that its session belongs to. */
    const struct cluster_options options = {.run = finished != NULL ? finished->run : NULL,
                                            .production = finished != NULL && finished->production,
                                            .purge = true};
    struct cluster *cluster = NULL;
    struct error error = {0};

    if (files_connect_with(arena, topology, "recover", &options, &cluster, &error) != STATUS_OK) {
        printf("could NOT compare the nodes with their earlier state: %s\n", error.message);
        if (error.hint[0] != '\0')
            printf("  hint: %s\n", error.hint);
        return false;
    }
    struct residue_audit audit = {.arena = arena,
                                  .cluster = cluster,
                                  .topology = topology,
                                  .manager = ha_of(topology, false)};
    bool *unread = arena_array(arena, topology->node_count, sizeof *unread);
    OWNED_JSON json_t *before = kept_before(&audit, unread);
    audit.before = before;
    if (ha_may(audit.manager, HA_REPOINT))
        reconnect_standbys(&audit);
    if (finished != NULL)
        drop_tables(&audit, finished);
    bool dropped = drop_load_table(&audit);
    residue_audit(&audit);
    for (size_t i = 0; i < topology->node_count; i++)
        audit.clean[i] = audit.clean[i] && !unread[i];
    bool clean = conclude(&audit, accept) && dropped;
    cluster_free(cluster);
    return clean;
}

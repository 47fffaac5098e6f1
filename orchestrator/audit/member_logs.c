/* SPDX-License-Identifier: MIT */
/* Why a member does not stream, from what it logs while it tries again. */
#include <stdio.h>

#include "faults/manager.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/logs/log_cause.h"
#include "orchestrator/audit/member.h"

enum { CALL_MS = 12000, RETRY_MS = 6000 /* wal_retrieve_retry_interval is 5 s by default */ };

static bool needs_cause(const struct facts *facts, const struct ha_member *member)
{
    return member->reachable && !member->primary && !member->streaming && !member->holding &&
           facts->state.primary != NULL && facts->topology->url == NULL;
}

static void mark(const struct facts *facts, const char *node, const char *source)
{
    struct cluster *cluster = facts->ha->cluster;
    /* Then nothing can be collected. */
    (void) cluster_call(cluster, node,
                        REQUEST_OF(logs_mark, .run = cluster_run(cluster), .source = source),
                        CALL_MS, NULL, NULL);
}

static void read_log(const struct facts *facts, const char *node, const char *source,
                     struct log_cause *cause)
{
    struct cluster *cluster = facts->ha->cluster;
    const struct logs_collect_reply *reply = NULL;
    OWNED_FILE FILE *log = tmpfile();
    OWNED_MEMORY char *line = NULL;
    struct error error = {0};

    if (log == NULL ||
        CLUSTER_CALL(facts->arena, cluster, node, logs_collect, CALL_MS, &reply, &error,
                     .run = cluster_run(cluster), .source = source) != STATUS_OK ||
        reply->file == NULL ||
        cluster_read_file(cluster, node, reply->file, fileno(log), source, &error) != STATUS_OK ||
        fseek(log, 0, SEEK_SET) != 0)
        return;
    for (size_t size = 0; getline(&line, &size, log) > 0;)
        log_cause_read(cause, source, line);
}

static const char *cause_of(const struct facts *facts, const char *node, const char *manager)
{
    struct log_cause cause = {0};

    read_log(facts, node, "postgresql", &cause);
    if (manager != NULL)
        read_log(facts, node, manager, &cause);
    if (cause.file == NULL)
        return NULL;
    return arena_printf(facts->arena, "; %s logs: %s. To repair %s, %s%s", node, cause.text, node,
                        log_cause_repair(&cause),
                        log_cause_is_of_data(&cause) ? ", or rebuild it" : "");
}

enum status members_ask_logs(struct facts *facts, struct error *err)
{
    const char *manager = node_manager_find(facts->ha->driver->process)->name;
    struct texts nodes = {0};

    for (size_t i = 0; i < facts->state.count; i++)
        if (needs_cause(facts, &facts->state.members[i]))
            LIST_ADD(facts->arena, nodes, facts->state.members[i].node->name);
    if (nodes.count == 0)
        return STATUS_OK;
    EACH (node, nodes) {
        mark(facts, *node, "postgresql");
        if (manager != NULL)
            mark(facts, *node, manager);
    }
    TRY(cluster_pause(facts->ha->cluster, RETRY_MS, err));
    for (size_t i = 0; i < nodes.count && facts->logged_cause == NULL; i++)
        facts->logged_cause = cause_of(facts, nodes.items[i], manager);
    return STATUS_OK;
}

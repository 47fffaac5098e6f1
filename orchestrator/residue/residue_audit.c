/* SPDX-License-Identifier: MIT */
#include "orchestrator/residue/residue_audit.h"

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json_redact.h"
#include "lib/pg/setting_secrets.h"
#include "lib/rpc/keyed_hash.h"

enum { ASK_MS = 120000 }; /* a login to each database, on a server that may be slow */
enum { AGAIN_MS = 500, TRIES = 6 };

/* Such as a password in a mount's source. Both states of a node must lose the same text. */
static void redact_state(json_t *state)
{
    OWNED_JSON json_t *redacted =
        json_redacted(state, (struct json_redaction){.redact = redact_by_context});

    json_object_clear(state);
    json_object_update(state, redacted);
}

struct cluster_request *residue_ask(const struct residue_audit *audit, const char *method,
                                    json_t *params, const bool *skip)
{
    size_t nodes = audit->topology->node_count, count = 0;
    struct cluster_request *requests = arena_array(audit->arena, nodes, sizeof *requests);
    struct cluster_request *sent = arena_array(audit->arena, nodes, sizeof *sent);
    size_t *index = arena_array(audit->arena, nodes, sizeof *index);

    for (size_t i = 0; i < nodes; i++) {
        if (skip != NULL && skip[i])
            continue;
        index[count] = i;
        sent[count++] = (struct cluster_request){.node = audit->topology->nodes[i].name,
                                                 .method = method,
                                                 .params = json_deep_copy(params),
                                                 .timeout_ms = ASK_MS};
    }
    json_decref(params);
    cluster_call_all(audit->cluster, sent, count);
    for (size_t i = 0; i < count; i++) {
        redact_state(sent[i].result);
        requests[index[i]] = sent[i];
    }
    return requests;
}

static const json_t *cluster_before(const struct residue_audit *audit)
{
    const char *node;
    json_t *fingerprint;

    json_object_foreach((json_t *) (uintptr_t) audit->before, node, fingerprint)
    {
        if (residue_tells_cluster(fingerprint))
            return fingerprint;
    }
    return NULL;
}

static json_t *compare(struct residue_audit *audit, const struct cluster_request *request)
{
    const struct residue_question question = {.before =
                                                  json_object_get(audit->before, request->node),
                                              .after = request->result,
                                              .cluster_before = cluster_before(audit),
                                              .all_before = audit->before,
                                              .topology = audit->topology,
                                              .node = topology_node(audit->topology, request->node),
                                              .manager = audit->manager};

    if (request->status != STATUS_OK)
        return residue_unknown(request->error.message);
    if (audit->must_know && question.before == NULL)
        return residue_unknown("the node was not fingerprinted before the run");
    if (audit->taken != NULL)
        audit->taken(audit->argument, request->node, request->result);
    audit->told = audit->told || residue_tells_cluster(request->result);
    return residue_differences(&question);
}

static bool compare_nodes(struct residue_audit *audit)
{
    struct cluster_request *requests = residue_ask(audit, "node.fingerprint", NULL, audit->clean);
    bool all = true;

    for (size_t i = 0; i < audit->topology->node_count; i++) {
        if (audit->clean[i])
            continue;
        OWNED_JSON json_t *now = compare(audit, &requests[i]);
        OWNED_JSON json_t *earlier = audit->found[i];
        /* an incomplete fingerprint cannot confirm or rule out a difference */
        audit->found[i] = earlier == NULL || residue_is_blind(earlier) || residue_is_blind(now)
                              ? json_incref(now)
                              : residue_common(earlier, now);
        audit->clean[i] = json_array_size(audit->found[i]) == 0;
        all = all && audit->clean[i];
        json_decref(requests[i].result);
    }
    return all;
}

/* Roles, their settings, prepared transactions: of a cluster without a primary nobody knows. */
static void want_cluster(struct residue_audit *audit)
{
    const struct topology_node *first = topology_first(audit->topology, ROLE_DATABASE);
    size_t index = first == NULL ? 0 : (size_t) (first - audit->topology->nodes);

    if (audit->told || first == NULL || cluster_before(audit) == NULL)
        return;
    OWNED_JSON json_t *unknown = residue_unknown("no primary reported the cluster-wide state");
    json_array_extend(audit->found[index], unknown);
    audit->clean[index] = false;
}

/* The files of an earlier release have digests without a key, and more values in clear. */
static bool hide_before(const struct residue_audit *audit)
{
    const char *key = keyed_hash_key(audit->arena, audit->topology->control.key);
    bool comparable = true;

    for (size_t i = 0; i < audit->topology->node_count; i++) {
        json_t *before = json_object_get(audit->before, audit->topology->nodes[i].name);

        comparable = setting_secrets_hide(before, key) && comparable;
        redact_state(before);
    }
    return comparable;
}

void residue_audit(struct residue_audit *audit)
{
    size_t nodes = audit->topology->node_count;

    audit->clean = arena_array(audit->arena, nodes, sizeof *audit->clean);
    audit->found = arena_array(audit->arena, nodes, sizeof(json_t *));
    if (!hide_before(audit)) {
        for (size_t i = 0; i < nodes; i++)
            audit->found[i] =
                residue_unknown("the run was made with another key of the orchestrator; `ordeal "
                                "recover` without the run's directory can still compare the node");
        return;
    }
    for (int i = 0; i < TRIES; i++)
        if (compare_nodes(audit) || cluster_pause(audit->cluster, AGAIN_MS, NULL) != STATUS_OK)
            break;
    want_cluster(audit);
}

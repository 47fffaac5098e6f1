/* SPDX-License-Identifier: MIT */
#include "agents/postgres/postgres_methods.h"

enum { SECOND = 1000, MINUTE = 60 * SECOND, HOUR = 60 * MINUTE };

static enum status postgres_state(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    const struct postgres_state_request *request = call->request;

    return postgres_describe(call->session, request->timeout_ms.value / 2, call->deadline_ns,
                             ret_result, err);
}

static enum status postgres_tokens(const struct method_call *call, json_t **ret_result,
                                   struct error *err)
{
    return postgres_read_tokens(call->session, true, call->deadline_ns, ret_result, err);
}

static enum status postgres_amcheck(const struct method_call *call, json_t **ret_result,
                                    struct error *err)
{
    const struct postgres_amcheck_request *request = call->request;
    const struct amcheck_scope scope = {.database = request->database,
                                        .all_databases = request->all_databases,
                                        .own_tables = request->own_tables};

    return postgres_check_relations(call->session, scope, call->deadline_ns, ret_result, err);
}

const struct method postgres_methods[] = {
    {.name = "postgres.state",
     .timeout_ms = 10 * SECOND,
     .call = postgres_state,
     .before = postgres_state_before},
    {.name = "postgres.backlog", .timeout_ms = 10 * SECOND, .call = postgres_backlog},
    {.name = "postgres.commits", .timeout_ms = 10 * SECOND, .call = postgres_commits},
    {.name = "postgres.start", .timeout_ms = MINUTE, .call = postgres_start},
    {.name = "postgres.stop", .timeout_ms = MINUTE, .call = postgres_stop},
    {.name = "postgres.fence", .timeout_ms = 20 * SECOND, .call = postgres_fence},
    {.name = "postgres.receiver", .timeout_ms = 10 * SECOND, .call = postgres_receiver},
    {.name = "postgres.promote", .timeout_ms = MINUTE, .call = postgres_promote},
    {.name = "postgres.promoted", .timeout_ms = MINUTE, .call = postgres_promoted},
    {.name = "postgres.slots", .timeout_ms = 20 * SECOND, .call = postgres_slots},
    {.name = "postgres.rewind", .timeout_ms = 10 * MINUTE, .call = postgres_rewind},
    {.name = "postgres.rebuild", .timeout_ms = HOUR, .call = postgres_rebuild},
    {.name = "postgres.keep", .timeout_ms = 20 * SECOND, .call = postgres_keep},
    {.name = "postgres.may-set-aside", .timeout_ms = HOUR, .call = postgres_may_set_aside},
    {.name = "postgres.set-aside", .timeout_ms = HOUR, .call = postgres_set_aside},
    {.name = "postgres.discard-copy", .timeout_ms = HOUR, .call = postgres_discard_copy},
    {.name = "postgres.promote-kept", .timeout_ms = HOUR, .call = postgres_promote_kept},
    {.name = "postgres.restore", .timeout_ms = HOUR, .call = postgres_restore},
    {.name = "postgres.quorum-wait", .timeout_ms = 10 * SECOND, .call = postgres_quorum_wait},
    {.name = "postgres.preflight", .timeout_ms = 2 * MINUTE, .call = postgres_preflight},
    {.name = "postgres.needs", .timeout_ms = 2 * MINUTE, .call = postgres_needs},
    {.name = "postgres.describe", .timeout_ms = 2 * MINUTE, .call = postgres_describe_member},
    {.name = "postgres.tokens", .timeout_ms = 10 * MINUTE, .call = postgres_tokens},
    {.name = "postgres.checkpoint", .timeout_ms = HOUR, .call = postgres_checkpoint},
    {.name = "postgres.pages", .timeout_ms = HOUR, .call = postgres_pages},
    {.name = "postgres.amcheck", .timeout_ms = HOUR, .call = postgres_amcheck},
    {.name = "postgres.relation-files", .timeout_ms = HOUR, .call = postgres_relation_files},
    {.name = "load.prepare", .timeout_ms = MINUTE, .call = postgres_prepare},
    {0},
};

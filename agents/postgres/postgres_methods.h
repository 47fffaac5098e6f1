/* SPDX-License-Identifier: MIT */
/*
 * Methods of the agent that control the PostgreSQL of its node (lib/protocol/postgres.def). All are
 * jobs: they block until call->deadline_ns at most.
 */
#ifndef ORDEAL_AGENTS_POSTGRES_METHODS_H
#define ORDEAL_AGENTS_POSTGRES_METHODS_H

#include "agents/core/method.h"

extern const struct method postgres_methods[];

#define POSTGRES_METHOD(name)                                                                      \
    enum status name(const struct method_call *call, json_t **ret_result, struct error *err)

POSTGRES_METHOD(postgres_backlog);
POSTGRES_METHOD(postgres_commits);
POSTGRES_METHOD(postgres_start);
POSTGRES_METHOD(postgres_stop);
POSTGRES_METHOD(postgres_fence);
POSTGRES_METHOD(postgres_receiver);
POSTGRES_METHOD(postgres_promote);
POSTGRES_METHOD(postgres_promoted);
POSTGRES_METHOD(postgres_rewind);
POSTGRES_METHOD(postgres_rebuild);
POSTGRES_METHOD(postgres_restore);
POSTGRES_METHOD(postgres_keep);
POSTGRES_METHOD(postgres_may_set_aside);
POSTGRES_METHOD(postgres_set_aside);
POSTGRES_METHOD(postgres_discard_copy);
/* Replaces the data of the stopped server with the copy that was set aside. Needs the files' lock.
 */
enum status postgres_bring_back(const struct method_call *call, uint32_t *ret_timeline,
                                struct error *err);
POSTGRES_METHOD(postgres_promote_kept);
POSTGRES_METHOD(postgres_slots);
POSTGRES_METHOD(postgres_preflight);
POSTGRES_METHOD(postgres_needs);
POSTGRES_METHOD(postgres_describe_member);
POSTGRES_METHOD(postgres_record_layout); /* the member `layout` of the preflight's answer */
POSTGRES_METHOD(postgres_quorum_wait);
POSTGRES_METHOD(postgres_checkpoint);
POSTGRES_METHOD(postgres_pages);
POSTGRES_METHOD(postgres_relation_files);
POSTGRES_METHOD(postgres_prepare);

/*
 * For other parts of the agent; each gives the reply of the method that is named.
 * postgres.state: the server has `ask_ms` to answer, and at least 2 s.
 */
enum status postgres_describe(const struct session *session, int64_t ask_ms, int64_t deadline_ns,
                              json_t **ret_result, struct error *err);
/* postgres.tokens: without `compare_index`, `agree` is false. */
enum status postgres_read_tokens(const struct session *session, bool compare_index,
                                 int64_t deadline_ns, json_t **ret_result, struct error *err);

struct amcheck_scope {
    const char *database;
    bool all_databases, own_tables; /* as in the request */
    bool restored; /* the data was written on another host, whose collations may differ */
};

/* postgres.amcheck */
enum status postgres_check_relations(const struct session *session, struct amcheck_scope scope,
                                     int64_t deadline_ns, json_t **ret_result, struct error *err);

/* In the agent, before each postgres.state: keeps a session on a server that was slow. */
void postgres_state_before(const struct method_call *call);

#endif

/* SPDX-License-Identifier: MIT */
/* Requests to the REST API of one Patroni, through the program ordeal-http beside the agent. */
#ifndef ORDEAL_FAULTS_PATRONI_API_H
#define ORDEAL_FAULTS_PATRONI_API_H

#include "faults/fault.h"

struct patroni_target {
    const struct fault_api *api;
    const struct fault_peer *member;
    bool local; /* the member is this node */
};

struct patroni_answer {
    int status;
    json_t *body; /* a JSON object or array, else the text; may hold secrets */
};

void patroni_answer_done(struct patroni_answer *answer);
#define OWNED_ANSWER __attribute__((cleanup(patroni_answer_done)))

/*
 * Any HTTP status is STATUS_OK; `body` may be NULL. The request goes to the member's address. A
 * local one that is refused there (no listener, or 403) goes to the loopback address. A server
 * certificate must come from the CA and name the address or the member; of a local one also this
 * host or localhost. A request is repeated only when Patroni cannot have acted on it.
 */
enum status patroni_request(const struct patroni_target *target, const char *method,
                            const char *path, const json_t *body, int64_t deadline_ns,
                            struct patroni_answer *ret_answer, struct error *err);
/* The error for an answer that was not the expected one. 401 and 403 are STATUS_REFUSED. */
enum status patroni_unexpected(const struct patroni_target *target, const char *request,
                               const struct patroni_answer *answer, struct error *err);
/* GET of a JSON object, with status 200. */
enum status patroni_get_object(const struct patroni_target *target, const char *path,
                               int64_t deadline_ns, json_t **ret_body, struct error *err);
/*
 * The dynamic configuration, which may hold secrets. Fails when the member cannot read the DCS,
 * where /config alone would answer from memory. `ret_cluster` (may be NULL) gets /cluster.
 */
enum status patroni_get_config(const struct patroni_target *target, int64_t deadline_ns,
                               json_t **ret_config, json_t **ret_cluster, struct error *err);

#endif

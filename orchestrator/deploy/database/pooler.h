/* SPDX-License-Identifier: MIT */
/* The PgBouncer processes on the nodes, and what the workload needs in their files. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_POOLER_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_POOLER_H

#include "orchestrator/deploy/database/plan.h"

/* The processes of a host may share a file. */
struct pooler_file {
    struct pooler_file *next;
    const char *path;
    bool exists;
    const char *found, *wanted; /* its text */
    json_t *shown;              /* the lines to add, without secrets */
    const char *owner;          /* UID:GID, if it is to be created */
};

struct pooler {
    struct pooler *next;
    struct database_host *host;
    const char *owner, *directory, *ini; /* of the process */
    json_t *paths;                       /* of all its files */
    json_t *sections;                    /* by name, each an object of its settings */
    json_t *headings;                    /* by section, the file that has its last heading */
    struct pooler_file *users, *hba;     /* auth_file and auth_hba_file, or NULL */

    const char *entry; /* of [databases], that the workload will use */
    bool has_entry;
    bool looks_up_user; /* its auth_query is expected to find the workload's role */
    bool lookup_failed;
    const char *advice; /* for a failed login, if the configuration suggests a cause */
};

#define FOR_EACH_POOLER(plan, item)                                                                \
    for (struct pooler *item = (plan)->poolers; (item) != NULL; (item) = (item)->next)

/* ---- pooler_survey.c ---- */

/* Reads all that run on the nodes into plan->poolers. */
void poolers_survey(struct database_plan *plan);
/* A function of pooler.sh; unused arguments are NULL. */
struct remote_command pooler_command(const struct database_plan *plan, const char *function,
                                     const char *first, const char *second);
/* Reads the file when it is first asked for. */
struct pooler_file *pooler_file(const struct database_plan *plan, struct database_host *host,
                                const char *path);
/* The same for a path in the pooler's configuration. */
struct pooler_file *pooler_open(const struct database_plan *plan, struct pooler *pooler,
                                const char *path);
const char *pooler_setting(const struct pooler *pooler, const char *key, const char *fallback);
int64_t pooler_port(const struct pooler *pooler);
/* `key` is client_tls_sslmode or server_tls_sslmode. */
bool pooler_requires_tls(const struct pooler *pooler, const char *key);

/* ---- pooler_route.c ---- */

/* Keeps those that the endpoint leads through, now or after a failover, and sets their `entry`. */
void poolers_select(struct database_plan *plan);
/* The addresses from which the workload's connections reach the pooler. */
const json_t *pooler_clients(const struct database_plan *plan, const struct pooler *pooler);
/* Those from which it reaches this server; "" is the Unix socket. */
const json_t *pooler_sources(const struct database_plan *plan, const struct pooler *pooler,
                             const struct database_host *server);
/* Whether a pooler may reach a server from this address without TLS. */
bool poolers_may_lack_tls(struct database_plan *plan, const char *address);
/* Whether PostgreSQL itself answers at the endpoint's address, also through a TCP proxy. */
bool endpoint_is_server(struct database_plan *plan);
/* A numeric address on which it listens, or NULL. */
const char *pooler_address(const struct database_plan *plan, const struct pooler *pooler);

/* ---- pooler_plan.c ---- */

/* Sets the files' `wanted` text. */
void poolers_plan(struct database_plan *plan);
/* Plans an auth_file entry after all, for those with `lookup_failed`. */
void poolers_replace_lookups(struct database_plan *plan);
/* Where the workload's login can be tested from the pooler's own host, or NULL. */
const char *pooler_test_address(const struct database_plan *plan, const struct pooler *pooler);

/* ---- pooler_files.c ---- */

void poolers_describe(const struct database_plan *plan, struct buffer *text);
/* Writes the files and reloads the processes. */
void poolers_apply(struct database_plan *plan);
void poolers_plan_removal(struct database_plan *plan, struct buffer *text);
/* Also reminds the user of entries that were made by hand. */
void poolers_remove(struct database_plan *plan);

/* ---- endpoint_advice.c ---- */

/* Whether the login was refused, as opposed to getting no answer. */
bool endpoint_answered(const struct error *error);
/* Sets the hint for a login through `tested`, or with NULL through the endpoint. */
void endpoint_advise(const struct database_plan *plan, struct database_host *from,
                     const struct pooler *tested, struct error *error);

#endif

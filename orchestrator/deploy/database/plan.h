/* SPDX-License-Identifier: MIT */
/* What the files of this directory share: the cluster as it was found, and what is to change. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_PLAN_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_PLAN_H

#include <jansson.h>

#include "orchestrator/deploy/database.h"
#include "orchestrator/deploy/database/hba_rules.h"
#include "orchestrator/discovery/manager.h"

/* The comment on the roles and the database that deploy creates. */
#define DATABASE_MARK "created by ordeal deploy"
/* CREATE DATABASE and COMMENT cannot share a transaction, so a database starts with this name. */
#define DATABASE_UNFINISHED "ordeal_deploy_unfinished"

enum { HOSTS_POLL_MS = 100 };

/* The accounts before ACCOUNT_API are roles. */
enum account_kind { ACCOUNT_SUPERUSER, ACCOUNT_WORKLOAD, ACCOUNT_REPLICATION, ACCOUNT_API };
enum { ACCOUNT_COUNT = ACCOUNT_API + 1 };

enum origin { ORIGIN_MISSING, ORIGIN_DEPLOY, ORIGIN_OTHER };

struct account {
    const char *user, *file; /* NULL: not in the topology */
    enum origin origin;      /* of the role */
    const char *password;
    const char *verifier; /* of the password, as the servers will have it */
    bool set_password;    /* the role is missing, or has another one */
};

struct password_file {
    enum origin origin;
    const char *found;  /* its first line */
    const char *wanted; /* NULL: leave the file alone */
};

struct database_host {
    struct site_host *site;
    const char *name;
    const char *address; /* numeric, or NULL if no database node can resolve it */
    json_t *records;     /* lines "KIND PATH" of its record file */
    struct password_file files[ACCOUNT_COUNT];
    const char *passfile; /* the text of ordeal-NODE.pgpass, or NULL */
    json_t *server;       /* the result of the query in survey.c; NULL without a running server */
    struct error server_error; /* undeploy and upgrades: why `server` is NULL */
    bool awaits_roles;         /* a delayed standby that has yet to replay them */
    const char *leftovers;     /* undeploy: the roles and databases that remain, and why; or NULL */
    struct pooler_file *pooler_files; /* the one that was read last comes first */
    struct {
        bool change;
        const json_t *rules; /* deploy: the marked ones that its server has */
        json_t *marked;      /* undeploy: lines "KIND PATH" of the files that have Ordeal's rules */
        struct error error;  /* why the rest is not known */
        const struct manager *manager; /* that runs there and may write the rules, or NULL */
        struct hba_source source;
    } hba;
};

struct database_plan {
    struct arena *arena;
    const struct topology *topology;
    size_t count;
    struct database_host *hosts;
    struct database_host *primary; /* undeploy: NULL if none runs and none is needed */
    const char *postponed;         /* see database_postponed() */
    struct account accounts[ACCOUNT_COUNT];
    const char *database; /* the workload's */
    bool create_database;
    struct pooler *poolers;
    json_t *rules;               /* the marked rules that a changed place gets */
    const json_t *earlier_rules; /* those of them that admit nothing new */
    bool allow_passwords;        /* also where the rules admit only certificates */
    bool renew;                  /* replace the passwords that deploy has chosen */
    enum { ENDPOINT_UNTESTED, ENDPOINT_SERVER, ENDPOINT_OTHER } endpoint; /* what answers there */
    bool endpoint_was_refused; /* and a rule was added for it */
    bool warned_of_restart;
};

#define FOR_EACH_HOST(plan, host)                                                                  \
    for (struct database_host *host = (plan)->hosts; (host) < (plan)->hosts + (plan)->count;       \
         (host)++)

/* The strings of a JSON array, which is evaluated once. `break` does not leave the loop. */
#define FOR_EACH_TEXT(list, text)                                                                  \
    for (struct text_cursor text##_at = {(list), 0};                                               \
         text##_at.index < json_array_size(text##_at.items); text##_at.index++)                    \
        for (const char *text =                                                                    \
                 json_string_value(json_array_get(text##_at.items, text##_at.index));              \
             (text) != NULL; (text) = NULL)

struct text_cursor {
    const json_t *items;
    size_t index;
};

/* ---- hosts.c ---- */

/* Whether the host has no error and one of these roles. */
bool host_is(const struct database_host *host, unsigned roles);
/* Whether it has no error and a running server. */
bool host_serves(const struct database_host *host);
void host_fail(struct database_host *host, const struct error *error, const char *doing);
/* A function of files.sh; `arguments` is NULL or has three entries, of which unused ones are NULL.
 */
struct remote_command host_files(const struct database_plan *plan, const char *function,
                                 const char *const *arguments, const char *input);
/* The same for a file as the server or its manager names it. In a container, it has no records. */
struct remote_command host_server_files(const struct database_plan *plan, const char *function,
                                        const char *const *arguments, const char *input);
bool in_containers(const struct database_plan *plan);
struct remote_command host_sql(const struct database_plan *plan, const char *database,
                               const char *sql);
struct remote_command host_action(const struct database_plan *plan, const struct manager *manager,
                                  const char *action, const json_t *input);
/* Runs a command; a failure is the host's, with `doing` as its context. */
bool host_run(const struct database_plan *plan, struct database_host *host,
              struct remote_command *command, const char *doing);
/* Adds a line to the host's record file. */
void host_record(const struct database_plan *plan, struct database_host *host, const char *kind,
                 const char *value);
/* The values of the records of this kind that the host had at the start. */
json_t *host_recorded(const struct database_plan *plan, const struct database_host *host,
                      const char *kind);
/* Room for one command for each host. */
struct remote_command *hosts_commands(const struct database_plan *plan);
/*
 * Runs those that have a script, at the same time, on the hosts without an error. With `doing`
 * NULL, only a lost connection becomes a host's error.
 */
void hosts_run(const struct database_plan *plan, struct remote_command *commands,
               const char *doing);
/* The node with this name or address, or NULL. */
const struct database_host *host_at(const struct database_plan *plan, const char *address);
int64_t endpoint_port(const struct database_plan *plan);
/* Adds the host's name to the list that the object `groups` has for `key`. */
void group_host(json_t *groups, const char *key, const struct database_host *host);

/* Adds a string unless the array has it; true if it did. */
bool list_add(json_t *list, const char *text);
/* "a, b" */
const char *list_text(struct arena *arena, const json_t *list, const char *separator);

/* ---- survey.c ---- */

/* Reads every host's records, password files and server. */
struct database_plan *survey_cluster(struct site *site, bool needs_servers);
enum status survey_primary(struct database_plan *plan, struct error *err);
void survey_addresses(struct database_plan *plan);

/* ---- roles.c ---- */

/* The names that have DATABASE_MARK in a server's "roles" or "databases". */
json_t *roles_deployed(struct arena *arena, const json_t *server, const char *catalog);
enum status roles_plan(struct database_plan *plan, struct error *err);
enum status roles_grant(struct database_plan *plan, struct error *err);
void roles_describe(const struct database_plan *plan, struct buffer *text);
/* `ret_lsn` is what the standbys have yet to replay, or NULL. A delayed one gets `awaits_roles`. */
enum status roles_create(struct database_plan *plan, const char **ret_lsn, struct error *err);
void roles_wait_for_replay(struct database_plan *plan, const char *lsn);
enum status roles_plan_drop(const struct database_plan *plan, struct buffer *text,
                            struct error *err);
enum status roles_drop(struct database_plan *plan, struct error *err);

/* ---- leftovers.c ---- */

void leftovers_describe(const struct database_plan *plan, struct buffer *text);
/* Before the drop, so that a later undeploy knows what a stopped member may have. */
void leftovers_record(struct database_plan *plan);
/* Waits for the members that can catch up, and sets `leftovers` of the others. */
void leftovers_find(struct database_plan *plan);
/* Makes them the hosts' errors. */
void leftovers_report(struct database_plan *plan);

/* ---- passwords.c ---- */

enum status passwords_plan(struct database_plan *plan, struct error *err);
void passwords_describe(const struct database_plan *plan, struct buffer *text);
void passwords_write(struct database_plan *plan);
void passwords_describe_removal(const struct database_plan *plan, struct buffer *text);

/* ---- hba.c ---- */

/* Reads the marked rules that the servers have into plan->rules. */
void hba_read(struct database_plan *plan);
/* Of a host whose rules depend on its role: whether it has this marked one in each of them. */
bool hba_has_in_all_roles(const struct database_host *host, const char *rule);
/* Fails the hosts with hba.change whose rules cannot be changed. */
void hba_check(struct database_plan *plan);
void hba_describe(const struct database_plan *plan, struct buffer *text);
/* Gives those hosts plan->rules, and returns when their servers use them. */
void hba_apply(struct database_plan *plan);
void hba_plan_removal(struct database_plan *plan, struct buffer *text);
void hba_remove(struct database_plan *plan);

#endif

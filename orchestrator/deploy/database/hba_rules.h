/* SPDX-License-Identifier: MIT */
/* Whether a server's pg_hba rules admit a login with a password, and the rule that would. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_HBA_RULES_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_HBA_RULES_H

#include <jansson.h>

#include "lib/base/arena.h"

/* A hostssl rule has an error while ssl is off, but the server still loads the file. */
#define HBA_INVALID_ROWS "pg_hba_file_rules WHERE error IS NOT NULL AND type IS NULL"

struct hba_login {
    const char *user;
    const char *database; /* NULL: physical replication */
    bool any_database;    /* the rule is for all databases */
    const char *address;  /* numeric; NULL: the Unix socket */
    bool tls;
};

/*
 * `rules` has the rows of pg_hba_file_rules, with "clientcert": true in place of the options. A
 * rule that only the server can match, as by host name, counts if it admits; logging in decides.
 */
bool hba_admits(const json_t *rules, const struct hba_login *login);
/* The method of the rule that admits it, or NULL. */
const char *hba_method(const json_t *rules, const struct hba_login *login);
/*
 * Whether clients on other hosts need a certificate. Rules without one do not count if they are
 * only for replication, or only for a role that is a key of the object `own_roles`.
 */
bool hba_requires_certificates(const json_t *rules, const json_t *own_roles);
/* The name, in double quotes if it needs them. */
const char *hba_token(struct arena *arena, const char *name);
/* A marked line of pg_hba.conf. */
const char *hba_rule(struct arena *arena, const struct hba_login *login);
/* Whether a rule can name this role or database. */
bool hba_can_name(const char *name);
/* The client's address in libpq's message about a refusal by pg_hba.conf, or NULL. */
const char *hba_refused_address(struct arena *arena, const char *message);

#endif

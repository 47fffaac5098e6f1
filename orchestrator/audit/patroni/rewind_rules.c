/* SPDX-License-Identifier: MIT */
/* Rules about whether Patroni can bring a former primary back, from ha.rewind-logins. */
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/audit/member.h"

static const struct ha_rewind_logins_reply *reply_of(const struct audit *audit)
{
    return REPLY_OF(audit->facts->arena, ha_rewind_logins, audit->fact->json);
}

/* ---- the settings ---- */

static const char *why_no_rewind(const struct audit *audit)
{
    const struct postgres_preflight_reply *server = facts_preflight(audit->facts, audit->node);

    if (!reply_of(audit)->use_pg_rewind)
        return "use_pg_rewind is off";
    if (server != NULL && strcmp(server->settings.data_checksums, "off") == 0 &&
        strcmp(server->settings.wal_log_hints, "off") == 0)
        return "pg_rewind needs data checksums or wal_log_hints, and both are off";
    return NULL;
}

static void no_rewind(const struct audit *audit)
{
    const char *why = why_no_rewind(audit);
    const char *fix =
        reply_of(audit)->use_pg_rewind
            ? "Run `patronictl edit-config -p wal_log_hints=on`, and restart each member."
            : NULL;

    if (why != NULL && !reply_of(audit)->rebuilds)
        audit_found_with(audit, NULL, fix, "a former primary cannot rejoin: %s", why);
}

static void no_replica_method(const struct audit *audit)
{
    const struct texts missing = reply_of(audit)->missing_copiers;

    EACH (program, missing)
        audit_found(audit, "Patroni creates a replica with %s, which cannot be run", *program);
}

/* ---- the change that ends a refusal ---- */

static const char *password_fix(const struct audit *audit)
{
    return arena_printf(
        audit->facts->arena,
        "Give the role %s LOGIN and a password, set that as postgresql.authentication.%s.password "
        "in each member's Patroni configuration, and reload Patroni.",
        reply_of(audit)->user, reply_of(audit)->entry);
}

static const char *hba_place(const struct audit *audit)
{
    const struct ha_rewind_logins_reply *reply = reply_of(audit);

    if (reply->hba_source == REWIND_HBA_FILE)
        return "each member's pg_hba.conf, and reload PostgreSQL";
    return arena_printf(audit->facts->arena, "postgresql.%s %s",
                        reply->hba_key != NULL ? reply->hba_key : "pg_hba",
                        reply->hba_source == REWIND_HBA_DCS
                            ? "with `patronictl edit-config`"
                            : "in each member's Patroni configuration, and reload Patroni");
}

/* The method md5 works however the password is stored: it uses SCRAM where it can. */
static const char *hba_fix(const struct audit *audit)
{
    bool certificate = reply_of(audit)->credential == REWIND_CERTIFICATE,
         none = reply_of(audit)->credential == REWIND_NO_CREDENTIAL;

    return arena_printf(audit->facts->arena,
                        "For each member's address, put `%s %s %s ADDRESS/32 %s` first in %s.%s%s",
                        certificate ? "hostssl" : "host", reply_of(audit)->database,
                        reply_of(audit)->user, certificate ? "cert" : "md5", hba_place(audit),
                        none ? " " : "", none ? password_fix(audit) : "");
}

/* libpq gives no SQLSTATE for a refused login. NULL: the rule's general fix. */
static const char *login_fix(const struct audit *audit, const char *error)
{
    if (strstr(error, "pg_hba.conf") != NULL || strstr(error, "Ident authentication") != NULL)
        return hba_fix(audit);
    if (strstr(error, "password") != NULL || strstr(error, "role \"") != NULL)
        return password_fix(audit);
    if (strstr(error, "permission denied for database") != NULL)
        return arena_printf(audit->facts->arena,
                            "On the primary, run `GRANT CONNECT ON DATABASE \"%s\" TO \"%s\"`.",
                            reply_of(audit)->database, reply_of(audit)->user);
    return NULL;
}

/* ---- the logins ---- */

static const struct rewind_login *login_to(const struct ha_rewind_logins_reply *reply,
                                           const struct topology_node *node)
{
    EACH (login, reply->logins)
        if (strcmp(login->member, node->application_name) == 0)
            return login;
    return NULL;
}

/* {the error, or the denied functions: "n2, n3"}, of the other members that can become primary. */
static json_t *members_by(const struct audit *audit, bool error)
{
    const struct ha_rewind_logins_reply *reply = reply_of(audit);
    const struct ha_state *state = &audit->facts->state;
    json_t *groups = json_own(audit->facts->arena, json_object());

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        const struct rewind_login *login = login_to(reply, member->node);
        const char *text = login == NULL ? NULL : error ? login->error : login->denied;
        const char *name = member->node->name;

        if (member->node == audit->node || member->never_promoted ||
            !member_answers_as_primary(audit, member->node))
            continue;
        if (login == NULL || !member->running) {
            audit_unchecked(audit, "%s is not a running member", name);
        } else if (text != NULL) {
            const char *others = json_string_value(json_object_get(groups, text));

            json_object_set_new(groups, text,
                                others != NULL ? json_sprintf("%s, %s", others, name)
                                               : json_string(name));
        }
    }
    return groups;
}

static void refused_login(const struct audit *audit)
{
    json_t *refusals = members_by(audit, true), *members;
    const char *error;

    json_object_foreach(refusals, error, members)
    {
        audit_found_with(
            audit, NULL, login_fix(audit, error),
            "a former primary cannot rejoin, since Patroni's rewind login as %s to %s fails: %s",
            reply_of(audit)->user, json_string_value(members), error);
    }
}

/* All members have the same catalogs, so one answer suffices. */
static void denied_functions(const struct audit *audit)
{
    const char *functions = json_object_iter_key(json_object_iter(members_by(audit, false)));
    const char *user = reply_of(audit)->user;

    if (functions == NULL || why_no_rewind(audit) != NULL)
        return;
    const char *fix = arena_printf(
        audit->facts->arena,
        "On the primary, in the database %s, run `GRANT EXECUTE ON FUNCTION %s TO \"%s\"`.",
        reply_of(audit)->database, functions, user);
    audit_found_with(audit, NULL, fix,
                     "the role %s may not execute the functions that pg_rewind calls", user);
}

const struct audit_rule rewind_rules[] = {
    {.id = "rewind-login",
     .when = "Patroni's rewind login fails on a member that can become primary.",
     .source = FACT_REWIND,
     .risk = RISK_MEMBER,
     .why = "Without this login to the new primary, Patroni neither rewinds nor rebuilds a member, "
            "even with remove_data_directory_on_*.",
     .fix = "Correct postgresql.authentication.rewind (or else superuser) and its ssl options in "
            "Patroni's configuration, and let the members reach each other's connect_address.",
     .check = refused_login,
     .applies = facts_manager_rewinds},
    {.id = "no-rewind",
     .when = "use_pg_rewind is off, or both checksums and wal_log_hints are; unless "
             "remove_data_directory_on_diverged_timelines is on.",
     .source = FACT_REWIND,
     .risk = RISK_MEMBER,
     .why = "A member with WAL that the new primary lacks stays out until `patronictl reinit`.",
     .fix = "Run `patronictl edit-config -s postgresql.use_pg_rewind=true`, and remove that key "
            "from the members' own configuration files.",
     .check = no_rewind,
     .applies = facts_manager_rewinds},
    {.id = "no-replica-method",
     .when = "None of the programs in Patroni's create_replica_methods exists.",
     .source = FACT_REWIND,
     .risk = RISK_MEMBER,
     .why = "A member that has lost its drive cannot be rebuilt.",
     .fix = "Install that program, or add basebackup to postgresql.create_replica_methods.",
     .check = no_replica_method,
     .applies = facts_manager_rewinds},
    {.id = "rewind-functions",
     .when = "Patroni's rewind user may not execute the functions that pg_rewind calls.",
     .source = FACT_REWIND,
     .risk = RISK_MEMBER,
     .why = "pg_rewind fails, so a former primary cannot rejoin without a full copy of the data.",
     .fix = "Grant the role EXECUTE on them.",
     .check = denied_functions,
     .applies = facts_manager_rewinds},
    {0},
};

/* SPDX-License-Identifier: MIT */
/* Rules about whether Patroni can bring a former primary back, from ha.rewind-logins. */
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/audit/audit.h"

static const char *reported(const struct audit *audit, const char *key)
{
    return json_text(audit->fact->json, key, "?");
}

static bool reports(const struct audit *audit, const char *key, const char *value)
{
    return strcmp(reported(audit, key), value) == 0;
}

/* ---- the settings ---- */

static const char *why_no_rewind(const struct audit *audit)
{
    const json_t *settings = json_object_get(facts_server(audit->facts, audit->node), "settings");

    if (!json_flag(audit->fact->json, "use_pg_rewind", false))
        return "use_pg_rewind is off";
    if (strcmp(json_text(settings, "data_checksums", ""), "off") == 0 &&
        strcmp(json_text(settings, "wal_log_hints", ""), "off") == 0)
        return "pg_rewind needs data checksums or wal_log_hints, and both are off";
    return NULL;
}

static void no_rewind(const struct audit *audit)
{
    const char *why = why_no_rewind(audit);
    const char *fix =
        json_flag(audit->fact->json, "use_pg_rewind", false)
            ? "Run `patronictl edit-config -p wal_log_hints=on`, and restart each member."
            : NULL;

    if (why != NULL && !json_flag(audit->fact->json, "rebuilds", false))
        audit_found_with(audit, NULL, fix, "a former primary cannot rejoin: %s", why);
}

/* ---- the change that ends a refusal ---- */

static const char *password_fix(const struct audit *audit)
{
    return arena_printf(
        audit->facts->arena,
        "Give the role %s LOGIN and a password, set that as postgresql.authentication.%s.password "
        "in each member's Patroni configuration, and reload Patroni.",
        reported(audit, "user"), reported(audit, "entry"));
}

static const char *hba_place(const struct audit *audit)
{
    if (reports(audit, "hba_source", "dcs"))
        return "postgresql.pg_hba with `patronictl edit-config`";
    return reports(audit, "hba_source", "file")
               ? "each member's pg_hba.conf, and reload PostgreSQL"
               : "postgresql.pg_hba in each member's Patroni configuration, and reload Patroni";
}

/* The method md5 works however the password is stored: it uses SCRAM where it can. */
static const char *hba_fix(const struct audit *audit)
{
    bool certificate = reports(audit, "credential", "sslcert"),
         none = reports(audit, "credential", "none");

    return arena_printf(audit->facts->arena,
                        "For each member's address, put `%s %s %s ADDRESS/32 %s` first in %s.%s%s",
                        certificate ? "hostssl" : "host", reported(audit, "database"),
                        reported(audit, "user"), certificate ? "cert" : "md5", hba_place(audit),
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
                            reported(audit, "database"), reported(audit, "user"));
    return NULL;
}

/* ---- the logins ---- */

static const json_t *login_to(const struct audit *audit, const struct topology_node *node)
{
    const json_t *logins = json_object_get(audit->fact->json, "logins");

    for (size_t i = 0; i < json_array_size(logins); i++)
        if (strcmp(json_text(json_array_get(logins, i), "member", ""), node->application_name) == 0)
            return json_array_get(logins, i);
    return NULL;
}

/* {the text under `key` of a login: "n2, n3"}, of the other members that can become primary. */
static json_t *members_by(const struct audit *audit, const char *key)
{
    const struct ha_state *state = &audit->facts->state;
    json_t *groups = json_own(audit->facts->arena, json_object());

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        const json_t *login = login_to(audit, member->node);
        const char *text = json_text(login, key, NULL), *name = member->node->name;

        if (member->node == audit->node || member->never_promoted)
            continue;
        if (login == NULL || !member->running) {
            audit_unchecked(audit, "%s is not a running member", name);
        } else if (text != NULL) {
            const char *others = json_text(groups, text, NULL);

            json_object_set_new(groups, text,
                                others != NULL ? json_sprintf("%s, %s", others, name)
                                               : json_string(name));
        }
    }
    return groups;
}

static void refused_login(const struct audit *audit)
{
    json_t *refusals = members_by(audit, "error"), *members;
    const char *error;

    json_object_foreach(refusals, error, members)
    {
        audit_found_with(
            audit, NULL, login_fix(audit, error),
            "a former primary cannot rejoin, since Patroni's rewind login as %s to %s fails: %s",
            reported(audit, "user"), json_string_value(members), error);
    }
}

/* All members have the same catalogs, so one answer suffices. */
static void denied_functions(const struct audit *audit)
{
    const char *functions = json_object_iter_key(json_object_iter(members_by(audit, "denied")));
    const char *user = reported(audit, "user");

    if (functions == NULL || why_no_rewind(audit) != NULL)
        return;
    const char *fix = arena_printf(
        audit->facts->arena,
        "On the primary, in the database %s, run `GRANT EXECUTE ON FUNCTION %s TO \"%s\"`.",
        reported(audit, "database"), functions, user);
    audit_found_with(audit, NULL, fix,
                     "the role %s may not execute the functions that pg_rewind calls", user);
}

const struct audit_rule rewind_rules[] = {
    {.id = "rewind-login",
     .source = FACT_REWIND,
     .risk = RISK_MEMBER,
     .why = "Without this login to the new primary, Patroni neither rewinds nor rebuilds a member, "
            "even with remove_data_directory_on_*.",
     .fix = "Correct postgresql.authentication.rewind (or else superuser) and its ssl options in "
            "Patroni's configuration, and let the members reach each other's connect_address.",
     .check = refused_login,
     .applies = facts_manager_rewinds},
    {.id = "no-rewind",
     .source = FACT_REWIND,
     .risk = RISK_MEMBER,
     .why = "A member with WAL that the new primary lacks stays out until `patronictl reinit`.",
     .fix = "Run `patronictl edit-config -s postgresql.use_pg_rewind=true`, and remove that key "
            "from the members' own configuration files.",
     .check = no_rewind,
     .applies = facts_manager_rewinds},
    {.id = "rewind-functions",
     .source = FACT_REWIND,
     .risk = RISK_MEMBER,
     .why = "pg_rewind fails, so a former primary cannot rejoin without a full copy of the data.",
     .fix = "Grant the role EXECUTE on them.",
     .check = denied_functions,
     .applies = facts_manager_rewinds},
    {0},
};

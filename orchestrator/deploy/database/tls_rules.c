/* SPDX-License-Identifier: MIT */
/* Turns the `host` rules of an earlier deploy into `hostssl`, unless that could lock out a user. */
#include <string.h>

#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/database/logins.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/deploy/database/standby_files.h"

bool tls_is_offered(const struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host)
        if (host_serves(host) && !json_flag(host->server, "tls", false))
            return false;
    return true;
}

/* The word before the last slash, since a name may have spaces. */
static const char *address_of(struct arena *arena, const char *rule)
{
    const char *end = strrchr(rule, '/');
    const char *space = end != NULL ? memrchr(rule, ' ', (size_t) (end - rule)) : NULL;

    return space != NULL ? arena_strndup(arena, space + 1, (size_t) (end - space - 1)) : "";
}

static bool is_for(struct arena *arena, const char *rule, struct hba_login login)
{
    if (login.user == NULL)
        return false;
    const char *narrow = hba_rule(arena, &login);
    login.any_database = login.database != NULL;
    return strcmp(rule, narrow) == 0 || strcmp(rule, hba_rule(arena, &login)) == 0;
}

/* A test login cannot tell: poolers and standbys keep the connections that they have. */
static bool is_needed_without_tls(struct database_plan *plan, const char *rule)
{
    struct hba_login login = {.address = address_of(plan->arena, rule)};

    FOR_EACH_HOST (plan, host) {
        login.user = standby_option(plan, host, "user");
        if (strcmp(standby_option(plan, host, "sslmode"), "disable") == 0 &&
            is_for(plan->arena, rule, login))
            return true;
    }
    login.user = plan->accounts[ACCOUNT_WORKLOAD].user;
    login.database = plan->database;
    return is_for(plan->arena, rule, login) && poolers_may_lack_tls(plan, login.address);
}

void tls_rules_plan(struct database_plan *plan)
{
    json_t *rules = json_own(plan->arena, json_array());

    FOR_EACH_TEXT (plan->rules, rule) {
        const char *rest = text_after_word(rule, "host");
        bool changes = rest != NULL && tls_is_offered(plan) && !is_needed_without_tls(plan, rule);

        list_add(rules, changes ? arena_printf(plan->arena, "hostssl %s", rest) : rule);
        FOR_EACH_HOST (plan, host)
            host->hba.change |= changes && json_lists(host->hba.rules, rule);
    }
    plan->rules = rules;
    plan->earlier_rules = json_own(plan->arena, json_copy(rules));
}

/* SPDX-License-Identifier: MIT */
/* Keeps deploy from opening a cluster that admits only certificates to passwords. */
#include <string.h>

#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/deploy/database/logins.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/deploy/database/pooler_text.h"

/* `rows` are the rules in force, and `earlier` the marked lines among them. */
static bool opens(const struct database_plan *plan, const json_t *rows, const json_t *planned,
                  const json_t *earlier)
{
    json_t *own_roles = json_own(plan->arena, json_object());

    for (const struct account *at = plan->accounts; at < plan->accounts + ACCOUNT_API; at++)
        if (at->user != NULL && at->origin != ORIGIN_OTHER)
            json_object_set_new(own_roles, at->user, json_true());
    FOR_EACH_TEXT (planned, rule)
        if (!json_lists(earlier, rule) && text_after_word(rule, "local") == NULL &&
            strstr(rule, " 127.0.0.1/") == NULL && strstr(rule, " ::1/") == NULL)
            return hba_requires_certificates(rows, own_roles);
    return false;
}

static enum status refuse(const char *program, const struct database_host *host, struct error *err)
{
    error_set(err, STATUS_REFUSED,
              "%s on %s admits clients from the network only with a certificate, and Ordeal's "
              "roles log in with passwords",
              program, host->name);
    error_hint(err, "To admit these roles, one of them a superuser, with passwords from single "
                    "addresses, run deploy with --allow-passwords. It shows the rules before it "
                    "asks, and undeploy removes them.");
    return STATUS_REFUSED;
}

enum status certificate_guard(const struct database_plan *plan, struct error *err)
{
    if (plan->allow_passwords)
        return STATUS_OK;
    FOR_EACH_HOST (plan, host)
        if (host->hba.change &&
            opens(plan, json_object_get(host->server, "hba"), plan->rules, plan->earlier_rules))
            return refuse("PostgreSQL", host, err);
    FOR_EACH_POOLER (plan, pooler)
        if (pooler->hba != NULL &&
            opens(plan, pooler_hba_rows(plan->arena, pooler->hba->found), pooler->hba->shown, NULL))
            return refuse("PgBouncer", pooler->host, err);
    return STATUS_OK;
}

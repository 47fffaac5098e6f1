/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/database.h"

#include "lib/data/json.h"
#include "lib/pg/pg_production.h"
#include "orchestrator/deploy/database/logins.h"
#include "orchestrator/deploy/database/pooler.h"
#include "orchestrator/deploy/database/standby_files.h"

static bool has_database(const struct database_plan *plan)
{
    return topology_first(plan->topology, ROLE_DATABASE) != NULL;
}

const char *database_production(const struct database_plan *plan)
{
    return plan->primary != NULL ? json_text(plan->primary->server, "production", NULL) : NULL;
}

const char *database_postponed(const struct database_plan *plan)
{
    return plan->postponed;
}

enum status database_plan_deploy(struct site *site, const struct deploy_options *options,
                                 bool is_upgrade, struct database_plan **ret_plan,
                                 struct buffer *text, struct error *err)
{
    struct database_plan *plan = survey_cluster(site, !is_upgrade);

    *ret_plan = plan;
    plan->allow_passwords = options->allow_passwords;
    plan->renew = options->renew;
    if (!has_database(plan))
        return STATUS_OK;
    enum status status = survey_primary(plan, err);
    const char *marked = database_production(plan);
    if (marked != NULL && !options->production)
        return pg_refuse_production(plan->primary->name, marked, err);
    if (status != STATUS_OK && !is_upgrade)
        return status;
    if (status != STATUS_OK)
        plan->postponed = arena_strdup(plan->arena, err->message);
    FOR_EACH_HOST (plan, host)
        if (host->server_error.code != STATUS_OK)
            plan->postponed =
                arena_printf(plan->arena, "on %s, %s", host->name, host->server_error.message);
    error_clear(err);
    if (plan->postponed != NULL)
        return STATUS_OK;
    TRY(roles_plan(plan, err));
    standby_files_read(plan);
    TRY(passwords_plan(plan, err));
    survey_addresses(plan);
    hba_read(plan);
    poolers_plan(plan);
    tls_rules_plan(plan);
    logins_plan(plan);
    hba_check(plan);
    roles_describe(plan, text);
    passwords_describe(plan, text);
    standby_files_describe(plan, text);
    hba_describe(plan, text);
    poolers_describe(plan, text);
    return certificate_guard(plan, err);
}

/* The standby or pooler of a host that has failed would be left with the old password. */
static enum status check_renewable(const struct database_plan *plan, struct error *err)
{
    FOR_EACH_HOST (plan, host)
        if (plan->renew && !site_host_ok(host->site)) {
            error_set(err, STATUS_FAILED, "the roles keep their passwords, because %s failed",
                      host->name);
            error_hint(err, "Repair it, and run deploy with --renew again.");
            return STATUS_FAILED;
        }
    return STATUS_OK;
}

enum status database_deploy(struct site *, struct database_plan *plan, bool agreed,
                            struct error *err)
{
    const char *lsn = NULL;

    if (!has_database(plan))
        return STATUS_OK;
    TRY(check_renewable(plan, err));
    passwords_write(plan);
    TRY(check_renewable(plan, err));
    TRY(roles_create(plan, &lsn, err));
    standby_files_write(plan);
    if (lsn != NULL)
        roles_wait_for_replay(plan, lsn);
    hba_apply(plan);
    poolers_apply(plan);
    /* after the files have the roles' new passwords, since it may fail */
    if (roles_grant(plan, err) != STATUS_OK)
        return error_context(err, "could not set the owner and privileges of database %s",
                             plan->database);
    return logins_confirm(plan, agreed, err);
}

/* A host that failed may have records, too. */
static bool may_have_records(const struct database_plan *plan)
{
    FOR_EACH_HOST (plan, host)
        if (json_array_size(host->records) > 0 || !site_host_ok(host->site))
            return has_database(plan);
    return false;
}

enum status database_plan_undeploy(struct site *site, struct database_plan **ret_plan,
                                   struct buffer *text, struct error *err)
{
    struct database_plan *plan = survey_cluster(site, false);
    enum status status = survey_primary(plan, err);

    *ret_plan = plan;
    if (status == STATUS_NOT_FOUND && !may_have_records(plan)) {
        error_clear(err);
        return STATUS_OK;
    }
    TRY(status);
    standby_files_read(plan);
    TRY(roles_plan_drop(plan, text, err));
    leftovers_describe(plan, text);
    hba_plan_removal(plan, text);
    poolers_plan_removal(plan, text);
    passwords_describe_removal(plan, text);
    standby_files_describe(plan, text);
    return STATUS_OK;
}

enum status database_undeploy(struct site *site, struct database_plan *plan, struct error *err)
{
    struct remote_command *commands = hosts_commands(plan);

    if (plan->primary == NULL)
        return STATUS_OK;
    leftovers_record(plan);
    TRY(roles_drop(plan, err));
    leftovers_find(plan);
    hba_remove(plan);
    poolers_remove(plan);
    standby_files_write(plan);
    leftovers_report(plan);
    for (size_t i = 0; i < site->count; i++)
        commands[i] = host_files(plan, "clean_up",
                                 (const char *[3]){in_containers(plan) ? "pooler" : NULL}, NULL);
    hosts_run(plan, commands, "could not remove the password files");
    return STATUS_OK;
}

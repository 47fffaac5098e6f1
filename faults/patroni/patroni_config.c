/* SPDX-License-Identifier: MIT */
/*
 * patroni.config: keys of Patroni's dynamic configuration are changed for the whole cluster, and
 * restored.
 *
 * Patroni's own keys are read back from the DCS. For a setting of PostgreSQL this node's server is
 * asked as well, since patroni.yml and ALTER SYSTEM take precedence over the DCS.
 */
#include <string.h>

#include "faults/common/local_server.h"
#include "faults/common/server_settings.h"
#include "faults/patroni/patroni_change.h"
#include "faults/patroni/patroni_edit.h"
#include "faults/patroni/patroni_keys.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { TEXT_MAX = 200, READ_MS = 2000 };

PARAMS(REQUIRED(STRING, settings, .settings = true,
                .help = "KEY=VALUE, separated by commas or semicolons; nested keys have dots"));

RECORD(EMBEDDED(patroni_change, change, UNDO_NEEDS), OPTIONAL(A(local_server), server));

static enum status validate(const struct fault_params *params, struct error *err)
{
    OWNED_JSON json_t *changes = NULL;

    return patroni_keys_parse(params->settings, &changes, err);
}

/* --- settings of PostgreSQL among the keys --------------------------------------------------- */

/* [{"name", "value"}] */
static json_t *parameters_of(const json_t *changes)
{
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(changes); i++) {
        const json_t *change = json_array_get(changes, i);
        const char *key = patroni_change_key(change);
        if (strncmp(key, PATRONI_PARAMETERS, strlen(PATRONI_PARAMETERS)) == 0)
            json_array_append_new(list,
                                  json_pack("{s:s, s:O}", "name", key + strlen(PATRONI_PARAMETERS),
                                            "value", json_object_get(change, "value")));
    }
    return list;
}

static enum status check_parameter(const json_t *setting, const json_t *seen, struct error *err)
{
    if (strcmp(json_text(seen, "context", ""), "postmaster") != 0)
        return server_settings_check(setting, seen, false, err);
    error_set(err, STATUS_UNSUPPORTED, "%s needs a restart", json_text(setting, "name", ""));
    error_hint(err, "Use postgres.settings with restart=yes.");
    return STATUS_UNSUPPORTED;
}

static enum status check_parameters(const struct fault_context *context, const json_t *changes,
                                    struct error *err)
{
    OWNED_JSON json_t *list = parameters_of(changes);
    OWNED_JSON json_t *seen = NULL;
    OWNED_PG PGconn *connection = NULL;

    if (json_array_size(list) == 0)
        return STATUS_OK;
    TRY(needs_local_server(context, err));
    TRY(local_server_open(context, &connection, err));
    TRY(server_settings_read(connection, list, context->deadline_ns, &seen, err));
    for (size_t i = 0; i < json_array_size(list); i++)
        TRY(check_parameter(json_array_get(list, i),
                            json_array_get(json_object_get(seen, "settings"), i), err));
    return server_settings_try(connection, list, context->deadline_ns, err);
}

/* Patroni copies a value into postgresql.conf; it rewrites booleans and numbers at most. */
static const char overridden_sql[] =
    "SELECT coalesce(json_agg(wanted.name), '[]')"
    " FROM json_to_recordset($1::json) AS wanted (name text, value text)"
    " WHERE NOT EXISTS (SELECT FROM pg_file_settings AS line"
    " WHERE lower(line.name) = wanted.name AND applied AND error IS NULL"
    " AND sourcefile = current_setting('config_file') AND lower(setting) = lower(wanted.value))";

/* The names of those that this node's server does not use. */
static enum status find_overridden(const struct undo_record *record, int64_t deadline_ns,
                                   json_t **ret_names, struct error *err)
{
    OWNED_JSON json_t *list = parameters_of(record->change.changes.json);
    OWNED_MEMORY char *text = json_dumps(list, JSON_COMPACT);
    const char *values[] = {text};
    OWNED_PG PGconn *connection = NULL;

    if (json_array_size(list) == 0)
        return STATUS_OK;
    if (record->server == NULL)
        return error_set(err, STATUS_INVALID, "record: no PostgreSQL connection parameters");
    TRY(local_server_connect(record->server, deadline_ns, &connection, err));
    return local_server_json_query(connection, overridden_sql, 1, values, deadline_ns, ret_names,
                                   err);
}

/* --- supported, prepare ---------------------------------------------------------------------- */

static enum status examine(const struct fault_context *context, const json_t *changes,
                           int64_t deadline_ns, struct error *err)
{
    OWNED_JSON json_t *config = NULL, *member = NULL;
    struct patroni_target target;

    TRY(patroni_local(context, &target, err));
    TRY(patroni_get_config(&target, deadline_ns, &config, NULL, err));
    TRY(patroni_keys_check(config, changes, err));
    TRY(patroni_get_object(&target, "/patroni", deadline_ns, &member, err));
    const char *version =
        json_text(json_object_get(member, "patroni"), "version", "of unknown version");
    TRY(patroni_keys_check_version(changes, target.member->name, version, err));
    return check_parameters(context, changes, err);
}

/* What does not answer now is no reason not to try later. */
static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_JSON json_t *changes = NULL;

    TRY(patroni_change_supported(context, err));
    TRY(patroni_keys_parse(params->settings, &changes, err));
    enum status status = examine(context, changes, deadline_in_ms(READ_MS), err);
    return status == STATUS_UNSUPPORTED || status == STATUS_INVALID ? status : STATUS_OK;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    OWNED_JSON json_t *changes = NULL;

    TRY(patroni_keys_parse(params->settings, &changes, err));
    TRY(examine(context, changes, context->deadline_ns, err));
    struct local_server *server = arena_alloc(context->arena, sizeof *server);
    *server = local_server_of(context);
    record->server = server->damaged ? NULL : server;
    return patroni_change_prepare(context, changes, &record->change, err);
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    return patroni_change_apply(&record->change, context->deadline_ns, err);
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    return patroni_change_revert(&record->change, context->deadline_ns, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static void describe(const json_t *changes, const json_t *config, struct observation *observation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    size_t count = json_array_size(changes), set = 0;

    for (size_t i = 0; i < count; i++) {
        const json_t *change = json_array_get(changes, i);
        const char *key = patroni_change_key(change);
        const json_t *now = patroni_value(config, key), *prior = json_object_get(change, "prior");
        set += patroni_same_value(now, json_object_get(change, "value"));
        buffer_printf(&text, "%s%s is %s, was %s", i > 0 ? "; " : "", key,
                      patroni_value_text(arena, now), patroni_value_text(arena, prior));
    }
    observation_set(observation, set == count ? EFFECT_ACTIVE : EFFECT_PARTIAL,
                    json_pack("{s:I, s:I}", "keys", (json_int_t) count, "set", (json_int_t) set),
                    "cluster-wide: %s%s", buffer_text(&text), text.overflow ? "; and more" : "");
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_JSON json_t *config = NULL, *overridden = NULL;
    struct error why = {0};
    bool claimed = false;
    enum status status =
        patroni_change_read(&record->change, context->deadline_ns, &config, &claimed, &why);

    if (claimed && !patroni_edit_is_planned(record->change.changes.json))
        return error_set(err, STATUS_INVALID, "record: \"changes\" is damaged");
    if (status == STATUS_OK && claimed)
        status = find_overridden(record, context->deadline_ns, &overridden, &why);
    if (status != STATUS_OK)
        return local_server_observed(status, &why, ret_observation, err);
    if (!claimed)
        observation_set(ret_observation, EFFECT_ABSENT, NULL,
                        "Patroni's configuration contains no change made by this fault");
    else if (json_array_size(overridden) > 0)
        observation_set(ret_observation, EFFECT_PARTIAL, NULL,
                        "%s is not in effect on %s: patroni.yml or ALTER SYSTEM overrides it, or "
                        "the value is invalid",
                        json_string_value(json_array_get(overridden, 0)), context->node);
    else
        describe(record->change.changes.json, config, ret_observation);
    return STATUS_OK;
}

const struct fault fault_patroni_config = {
    .abi = FAULT_ABI,
    .name = "patroni.config",
    .summary = "change Patroni's dynamic configuration for the whole cluster, then restore it",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "the changed settings in Patroni's dynamic configuration",
    .loses = "whatever the setting protects, such as commits in a failover with synchronous_mode = "
             "false",
    .cost = COST_APPLICATION_DATA,
    .application_data =
        "with settings such as synchronous_mode = false, a failover can lose commits",
    .excludes = "patroni-config",
    FAULT_TABLES,
    .manual =
        {.effect =
             "The change is cluster-wide. The key ordeal_UID keeps the previous values. You can "
             "set ttl (up to 3600, since a dead leader's lock keeps it), loop_wait, retry_timeout, "
             "primary_start_timeout, primary_stop_timeout, maximum_lag_on_failover, "
             "maximum_lag_on_syncnode, failsafe_mode, check_timeline, synchronous_mode, "
             "synchronous_mode_strict, synchronous_node_count, and postgresql.parameters.NAME that "
             "needs no restart. Patroni 5 adds primary_race_backoff, synchronous_cross_site and "
             "manage_synchronized_standby_slots. Values that Patroni would override are rejected.",
         .verified = "It is active when the DCS has the values, and partial if patroni.yml or "
                     "ALTER SYSTEM overrides one.",
         .requires = "A loop_wait of at most 30 s, and write access to the REST API.",
         .undo = "It is retried until the DCS responds. While the target node is down, the change "
                 "stays. A key that somebody has changed meanwhile is left alone, and reported.",
         .models = "failsafe_mode or strict mode left off after maintenance"},
    .example = {.target = "n1", .with = "settings=failsafe_mode=true", .hold_ms = 3000},
    .needs = NEEDS_PATRONI,
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};

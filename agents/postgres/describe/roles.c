/* SPDX-License-Identifier: MIT */
/*
 * A setting counts with its value as the primary, unless it acts only on a standby. So a member
 * gives the same answer in both roles. The manager only says what it would write to its own file:
 * ALTER SYSTEM overrides that, and without a value the other files or the default apply.
 */
#include "agents/postgres/describe/roles.h"

#include <fnmatch.h>
#include <string.h>

#include "agents/core/fault_cluster.h"
#include "faults/manager.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/setting_value.h"

/* A promotion is no restart, so a setting that needs one stays as it is. */
static const char values_query[] =
    "WITH file AS (SELECT lower(name) AS key, * FROM pg_file_settings)"
    " SELECT key, coalesce(vartype, ''), coalesce(unit, ''), boot_val, coalesce("
    " (SELECT setting FROM file WHERE key = given.key AND sourcefile LIKE '%/postgresql.auto.conf'"
    " ORDER BY seqno DESC LIMIT 1), value,"
    " (SELECT setting FROM file WHERE key = given.key"
    " AND sourcefile <> current_setting('config_file') ORDER BY seqno DESC LIMIT 1), boot_val)"
    " FROM json_each_text($1) AS given LEFT JOIN pg_settings ON lower(name) = key"
    " WHERE context IS DISTINCT FROM 'postmaster'";

static bool acts_on_standby(const char *name)
{
    return fnmatch("@(hot_standby*|max_standby_*|recovery_*|restore_command|primary_*|"
                   "sync_replication_slots|wal_receiver_*|wal_retrieve_*)",
                   name, FNM_EXTMATCH) == 0;
}

static const char *chosen_values(struct arena *arena, struct values settings)
{
    OWNED_JSON json_t *chosen = json_object();

    EACH_KEY (name, settings)
        json_object_set_new(chosen, name,
                            values_member_json(values_in(settings, name),
                                               acts_on_standby(name) ? "standby" : "primary"));
    OWNED_MEMORY char *text = json_dumps(chosen, JSON_COMPACT);
    return arena_strdup(arena, text != NULL ? text : "");
}

static struct role_setting setting_of(struct arena *arena, const PGresult *rows, int row)
{
    struct role_setting setting = {.name = arena_strdup(arena, PQgetvalue(rows, row, 0)),
                                   .type = arena_strdup(arena, PQgetvalue(rows, row, 1)),
                                   .unit = arena_strdup(arena, PQgetvalue(rows, row, 2))};

    setting.value = setting_as_in_view(arena, setting.type, setting.unit,
                                       arena_strdup(arena, PQgetvalue(rows, row, 4)));
    setting.is_default = strcmp(setting.value, PQgetvalue(rows, row, 3)) == 0;
    return setting;
}

enum status roles_read(struct arena *arena, const struct session *session, PGconn *connection,
                       int64_t deadline_ns, struct roles *ret_roles, struct error *err)
{
    const struct node_manager *manager = node_manager_find(session->ha.process);
    const struct managed_node node = session_managed_node(session);
    OWNED_PG_RESULT PGresult *rows = NULL;
    json_t *reply = NULL;

    *ret_roles = (struct roles){0};
    if (manager->read_roles == NULL)
        return STATUS_OK;
    TRY(manager->read_roles(&node, deadline_ns, &reply, err));
    const struct values roles = {json_own(arena, reply)};
    const char *chosen = chosen_values(arena, values_in(roles, "settings"));
    TRY(pg_query_params(connection, values_query, 1, &chosen, deadline_ns, &rows, err));
    for (int i = 0; i < PQntuples(rows); i++)
        *LIST_ADD(arena, ret_roles->settings) = setting_of(arena, rows, i);
    ret_roles->files = values_in(roles, "files");
    return STATUS_OK;
}

const char *roles_value(const struct roles *roles, const char *name, const char *present)
{
    EACH (setting, roles->settings)
        if (strcmp(setting->name, name) == 0)
            return setting->value;
    return present;
}

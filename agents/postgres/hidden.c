/* SPDX-License-Identifier: MIT */
#include "agents/postgres/hidden.h"

#include <string.h>

#include "faults/common/local_server.h"
#include "lib/base/owned.h"

#define REQUIRED_SETTINGS                                                                          \
    "archive_mode,data_checksums,fsync,full_page_writes,max_replication_slots,"                    \
    "max_slot_wal_keep_size,recovery_min_apply_delay,synchronous_commit,"                          \
    "synchronous_standby_names,track_activities,track_counts,wal_log_hints"

/* Each name, and after a colon what it is of no use without. */
static const char list_query[] =
    "SELECT string_agg(DISTINCT split_part(item, ':', 1), ', ') FROM unnest(string_to_array('"
    "pg_available_extensions:pg_available_extensions() pg_database pg_db_role_setting"
    " pg_namespace:pg_description pg_prepared_xacts:pg_prepared_xact() pg_proc pg_publication"
    " pg_replication_slots:pg_get_replication_slots() pg_roles pg_settings:pg_show_all_settings()"
    " pg_shdescription pg_stat_activity:pg_stat_get_activity(int)"
    " pg_stat_replication:pg_stat_get_activity(int):pg_stat_get_wal_senders()"
    " inet_server_addr():inet_server_port() pg_advisory_xact_lock_shared(int,int)', ' ')) AS item,"
    " unnest(string_to_array(item, ':')) AS need WHERE NOT CASE WHEN need LIKE '%)'"
    " THEN has_function_privilege(need, 'EXECUTE') ELSE has_table_privilege(need, 'SELECT') END";

static const char settings_by_name[] =
    "SELECT name, setting, setting AS reset_val, 'unknown' AS source, false AS pending_restart,"
    " 'integer' AS vartype FROM unnest('{" REQUIRED_SETTINGS ",max_connections,wal_level,"
    "reserved_connections,superuser_reserved_connections}'::text[]) AS name,"
    " current_setting(name, true) AS setting WHERE setting IS NOT NULL";

enum status hidden_list(PGconn *connection, int64_t deadline_ns, char ret_names[HIDDEN_SIZE],
                        struct error *err)
{
    return pg_query_text(connection, list_query, deadline_ns, ret_names, HIDDEN_SIZE, err);
}

/* A WITH query of the same name takes the catalog's place; its row type needs no privilege. */
enum status hidden_query(PGconn *connection, const char *sql, const char *value,
                         int64_t deadline_ns, json_t **ret_json, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char names[HIDDEN_SIZE];

    TRY(hidden_list(connection, deadline_ns, names, err));
    for (char *rest = names, *name; (name = strsep(&rest, ", ")) != NULL;)
        if (name[0] != '\0' && strpbrk(name, "()") == NULL)
            sql = arena_printf(arena, "WITH %s AS (%s) SELECT (%s)", name,
                               strcmp(name, "pg_settings") == 0
                                   ? settings_by_name
                                   : arena_printf(arena, "SELECT (NULL::%s).* LIMIT 0", name),
                               sql);
    return local_server_json_query(connection, sql, value != NULL, &value, deadline_ns, ret_json,
                                   err);
}

void hidden_fill_settings(json_t *settings)
{
    char names[] = REQUIRED_SETTINGS;

    for (char *rest = names, *name; (name = strsep(&rest, ",")) != NULL;)
        if (json_object_get(settings, name) == NULL)
            json_object_set_new(settings, name, json_string("unknown"));
}

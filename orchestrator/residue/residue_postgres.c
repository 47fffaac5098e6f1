/* SPDX-License-Identifier: MIT */
/* Sections of the fingerprint that are about PostgreSQL: what counts, in words, and what undoes it.
 */
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/pg/setting_secrets.h"
#include "lib/pg/setting_value.h"
#include "lib/pg/slot_name.h"
#include "orchestrator/residue/residue_class.h"
#include "topologies/node_mark.h"

/* psql as the superuser with one or two statements. `database` NULL: the superuser's own. */
static const char *residue_psql(const struct residue_item *item, const char *database,
                                const char *statement, const char *second)
{
    const struct topology *topology = item->question->topology;
    const struct topology_node *node = item->question->node;
    const char *own = topology->database.superuser.database;
    struct arena *arena = item->arena;

    if (database == NULL)
        database = own != NULL ? own : "postgres";
    const char *file = topology->database.superuser.password_file;
    const char *password = file == NULL ? ""
                                        : arena_printf(arena, "PGPASSWORD=\"$(head -n 1 %s)\" ",
                                                       quote_shell(arena, file));
    /* the agent's way in: on the Unix socket, peer authentication would refuse this user */
    const char *host =
        node == NULL ? "" : arena_printf(arena, " -h %s", quote_shell(arena, node->address));
    const char *command = arena_printf(arena, "%spsql -X -p %" PRId64 "%s -U %s -d %s -c %s",
                                       password, topology->database.port, host,
                                       quote_shell(arena, topology->database.superuser.user),
                                       quote_shell(arena, database), quote_shell(arena, statement));
    return second == NULL ? command
                          : arena_printf(arena, "%s -c %s", command, quote_shell(arena, second));
}

/* ---- the server ---- */

static bool server_natural(const struct residue_item *item)
{
    return strcmp(residue_member(item, "answer"), "answers") == 0;
}

static const char *server_what(const struct residue_item *item)
{
    return arena_printf(item->arena, RESIDUE_NO_SERVER " (%s)", residue_member(item, "answer"));
}

/* ---- settings ---- */

static const char reload[] = "SELECT pg_reload_conf()";

/* What the HA manager rewrites is no leftover of the run. */
static bool is_of_the_manager(const struct residue_item *item)
{
    return ha_owns_setting(item->question->manager, item->key);
}

static bool is_in_auto_conf(const char *file)
{
    return strcmp(path_base(file), "postgresql.auto.conf") == 0;
}

/* A manager adds these lines, with their defaults, when it first starts a node as a standby. */
static bool is_default_recovery_target(const char *name, const json_t *line)
{
    const char *standard = strcmp(name, "recovery_target_timeline") == 0 ? "latest" : "";

    if (strncmp(name, "recovery_target", strlen("recovery_target")) != 0)
        return false;
    return line == NULL || (strcmp(json_text(line, "value", "?"), standard) == 0 &&
                            !is_in_auto_conf(json_text(line, "file", "")));
}

/* A manager that has joined a running standby writes its settings as SHOW spells them. */
static bool is_respelled(const struct residue_item *item)
{
    const json_t *in_force =
        json_object_get(json_object_get(item->question->before, "settings"), item->key);
    const char *old = json_text(item->before != NULL ? item->before : in_force, "value", NULL);

    return old != NULL && residue_writer(item->arena, item->after) != NULL &&
           (item->before == NULL || residue_writer(item->arena, item->before) != NULL) &&
           setting_values_equal(json_text(item->after, "_type", ""),
                                json_text(item->after, "_unit", ""), old,
                                json_text(item->after, "value", ""));
}

static bool file_setting_natural(const struct residue_item *item)
{
    return is_of_the_manager(item) || is_respelled(item) ||
           (is_default_recovery_target(item->key, item->before) &&
            is_default_recovery_target(item->key, item->after));
}

/* Of the view: a name of an extension has a dot, which the quoting must not swallow. */
static const char *setting_name(struct arena *arena, const char *name)
{
    const char *dot = strchr(name, '.');

    if (dot == NULL)
        return quote_identifier_if_needed(arena, name);
    return arena_printf(
        arena, "%s.%s",
        quote_identifier_if_needed(arena, arena_strndup(arena, name, (size_t) (dot - name))),
        quote_identifier_if_needed(arena, dot + 1));
}

static const char *file_setting_what(const struct residue_item *item)
{
    if (item->change == RESIDUE_CHANGED &&
        strcmp(residue_old(item, "value"), residue_member(item, "value")) == 0)
        return arena_printf(item->arena, "setting %s moved from %s to %s", item->key,
                            residue_old(item, "file"), residue_member(item, "file"));
    return arena_printf(item->arena, "setting %s in %s", item->key, residue_member(item, "file"));
}

/* The line that counted is there no more, or another: the last of a file counts. */
static const char *append_line(const struct residue_item *item)
{
    const char *line = arena_printf(item->arena, "%s = %s", item->key,
                                    quote_setting(item->arena, residue_old(item, "value")));

    return arena_printf(item->arena, "printf '%%s\\n' %s >>%s && %s",
                        quote_shell(item->arena, line),
                        quote_shell(item->arena, residue_old(item, "file")),
                        residue_psql(item, NULL, reload, NULL));
}

static const char *file_setting_remedy(const struct residue_item *item)
{
    struct arena *arena = item->arena;
    const char *name = setting_name(arena, item->key);
    bool was_auto = is_in_auto_conf(residue_old(item, "file"));
    bool is_auto = item->after != NULL && is_in_auto_conf(residue_member(item, "file"));

    if (is_auto && !was_auto)
        return residue_psql(item, NULL, arena_printf(arena, "ALTER SYSTEM RESET %s", name), reload);
    const struct node_manager *writer = residue_writer(arena, item->before);
    if (writer == NULL)
        writer = residue_writer(arena, item->after);
    if (!was_auto && writer != NULL)
        return residue_for_member(item, writer->reload_command); /* it writes that file anew */
    if (setting_is_digest(residue_old(item, "value")))
        return NULL; /* what it was is known to its owner alone */
    if (was_auto)
        return residue_psql(
            item, NULL,
            arena_printf(arena, "ALTER SYSTEM SET %s = %s", name,
                         quote_set_value(arena, item->key, residue_old(item, "value"))),
            reload);
    if (item->change != RESIDUE_ADDED)
        return append_line(item);
    const char *program = arena_printf(arena, "/^[[:space:]]*%s[[:space:]=]/d", item->key);
    return arena_printf(arena, "sed -i %s %s && %s", quote_shell(arena, program),
                        quote_shell(arena, residue_member(item, "file")),
                        residue_psql(item, NULL, reload, NULL));
}

/* What the files say is told there. */
static bool setting_natural(const struct residue_item *item)
{
    const json_t *before = json_object_get(item->question->before, "file_settings");
    const json_t *after = json_object_get(item->question->after, "file_settings");
    const json_t *old = json_object_get(before, item->key);
    const json_t *new = json_object_get(after, item->key);

    if (json_flag(item->before, "_built_in", false) && json_flag(item->after, "_built_in", false))
        return true; /* an upgrade has brought another default */
    /* a restart applies what was pending, and derives such values as huge_pages_status anew */
    return is_of_the_manager(item) || !residue_same(old, new) ||
           json_flag(item->before, "_pending", false) ||
           strcmp(residue_member(item, "_context"), "internal") == 0;
}

static const char *setting_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "setting %s in effect", item->key);
}

static const char *setting_remedy(const struct residue_item *item)
{
    const struct topology *topology = item->question->topology;
    const char *name;
    json_t *line;

    if (strcmp(json_text(item->after, "_context", ""), "postmaster") != 0)
        return residue_psql(item, NULL, reload, NULL);
    json_object_foreach(json_object_get(item->question->after, "file_settings"), name, line)
    {
        if (residue_writer(item->arena, line) != NULL)
            return residue_for_member(item, residue_writer(item->arena, line)->restart_command);
    }
    if (topology->database.stop != NULL && topology->database.start != NULL)
        return arena_printf(item->arena, "%s && %s",
                            quote_shell_words(item->arena, topology->database.stop),
                            quote_shell_words(item->arena, topology->database.start));
    if (item->question->node != NULL)
        topology = topology_on(item->arena, topology, item->question->node->name);
    return arena_printf(item->arena, "runuser -u $(stat -c %%U %s) -- %s/pg_ctl -D %s restart",
                        quote_shell(item->arena, topology->database.data),
                        quote_shell(item->arena, topology->database.bin),
                        quote_shell(item->arena, topology->database.data));
}

/* ---- slots, replay ---- */

static bool is_slot_of(const struct residue_item *item, const char *member)
{
    return member != NULL && strcmp(slot_name_of(item->arena, member), item->key) == 0;
}

static bool was_primary_slot_name(const struct residue_item *item, const char *node)
{
    const json_t *before = json_object_get(item->question->all_before, node);
    const json_t *server = json_object_get(json_object_get(before, "postgres"), "server");

    return strcmp(json_text(server, "_slot", ""), item->key) == 0;
}

/* A primary loses them when it is rewound, for good. The check `replication` warns of that. */
static bool is_lost_in_failover(const struct residue_item *item)
{
    return item->change == RESIDUE_REMOVED && residue_tells_cluster(item->question->before) &&
           !residue_tells_cluster(item->question->after);
}

/* The manager creates and drops the slots of members, on the primary and on standbys. */
static bool slot_natural(const struct residue_item *item)
{
    const struct topology *topology = item->question->topology;

    if (residue_is_permanent_slot(item) || is_lost_in_failover(item))
        return true;
    if (strcmp(residue_member(item, "type"), "physical") != 0)
        return false;
    for (size_t i = 0; i < topology->node_count; i++)
        if (is_slot_of(item, topology->nodes[i].name) ||
            was_primary_slot_name(item, topology->nodes[i].name) ||
            is_slot_of(item, topology->nodes[i].application_name))
            return true;
    return false;
}

static bool key_ours(const struct residue_item *item)
{
    return residue_named_ours(item->key);
}

static const char *slot_what(const struct residue_item *item)
{
    const char *kept = json_text(item->after, "_restart_lsn", NULL);

    return arena_printf(item->arena, "replication slot %s (%s%s%s%s)", item->key,
                        residue_member(item, "type"),
                        item->after == NULL                        ? ""
                        : json_flag(item->after, "_active", false) ? ", active"
                                                                   : ", inactive",
                        kept == NULL ? "" : ", retains WAL from ", kept == NULL ? "" : kept);
}

static const char *slot_remedy(const struct residue_item *item)
{
    const char *name = quote_literal(item->arena, item->key);
    const char *drop = arena_printf(item->arena, "SELECT pg_drop_replication_slot(%s)", name);
    const char *database = residue_old(item, "database");
    const char *make =
        strcmp(residue_old(item, "type"), "logical") == 0
            ? arena_printf(item->arena, "SELECT pg_create_logical_replication_slot(%s, %s)", name,
                           quote_literal(item->arena, residue_old(item, "plugin")))
            : arena_printf(item->arena, "SELECT pg_create_physical_replication_slot(%s, true)",
                           name);

    if (item->change == RESIDUE_ADDED)
        return residue_psql(item, NULL, drop, NULL);
    return residue_psql(item, database[0] == '\0' ? NULL : database,
                        item->change == RESIDUE_CHANGED ? drop : make,
                        item->change == RESIDUE_CHANGED ? make : NULL);
}

static const char *replay_what(const struct residue_item *item)
{
    return arena_strdup(item->arena, "paused WAL replay");
}

static const char *replay_remedy(const struct residue_item *item)
{
    return residue_psql(item, NULL, "SELECT pg_wal_replay_resume()", NULL);
}

/* A manager empties it while there is no leader. The check `recovery` waits for streaming. */
static bool receiver_natural(const struct residue_item *item)
{
    return ha_owns_setting(item->question->manager, "primary_conninfo");
}

/* Only a runbook stops a receiver so, before an election; under another manager it was not ours. */
static bool receiver_ours(const struct residue_item *item)
{
    return ha_may(item->question->manager, HA_REPOINT);
}

static const char *receiver_what(const struct residue_item *item)
{
    return arena_strdup(item->arena, "replication disabled (primary_conninfo is empty)");
}

/* ---- roles, their settings, databases ---- */

static const char *role_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "role %s", item->key);
}

static const char *role_remedy(const struct residue_item *item)
{
    static const char *const flags[][3] = {{"login", "LOGIN", "NOLOGIN"},
                                           {"superuser", "SUPERUSER", "NOSUPERUSER"},
                                           {"replication", "REPLICATION", "NOREPLICATION"}};
    const char *name = quote_identifier_if_needed(item->arena, item->key);
    char *words = arena_strdup(item->arena, "");

    if (item->change == RESIDUE_ADDED)
        return residue_psql(item, NULL, arena_printf(item->arena, "DROP ROLE %s", name), NULL);
    for (size_t i = 0; i < countof(flags); i++)
        words = arena_printf(item->arena, "%s %s", words,
                             flags[i][json_flag(item->before, flags[i][0], false) ? 1 : 2]);
    return residue_psql(item, NULL,
                        arena_printf(item->arena,
                                     "%s ROLE %s%s CONNECTION LIMIT %" PRId64 " VALID UNTIL %s",
                                     item->change == RESIDUE_REMOVED ? "CREATE" : "ALTER", name,
                                     words, json_number(item->before, "connection_limit", -1),
                                     quote_literal(item->arena, residue_old(item, "valid_until"))),
                        NULL);
}

/* "ROLE x", "ROLE x IN DATABASE y", "DATABASE y", "ROLE ALL". */
static const char *owner_of(const struct residue_item *item)
{
    const char *role = residue_member(item, "role"), *database = residue_member(item, "database");

    if (role[0] == '\0' && database[0] != '\0')
        return arena_printf(item->arena, "DATABASE %s",
                            quote_identifier_if_needed(item->arena, database));
    role = role[0] == '\0' ? "ALL" : quote_identifier_if_needed(item->arena, role);
    if (database[0] == '\0')
        return arena_printf(item->arena, "ROLE %s", role);
    return arena_printf(item->arena, "ROLE %s IN DATABASE %s", role,
                        quote_identifier_if_needed(item->arena, database));
}

static const char *role_setting_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "%s of %s", residue_member(item, "name"), owner_of(item));
}

static const char *role_setting_remedy(const struct residue_item *item)
{
    struct arena *arena = item->arena;
    const char *setting = residue_member(item, "name");
    const char *name = setting_name(arena, setting);
    const char *statement =
        item->change == RESIDUE_ADDED
            ? arena_printf(arena, "ALTER %s RESET %s", owner_of(item), name)
            : arena_printf(arena, "ALTER %s SET %s = %s", owner_of(item), name,
                           quote_set_value(arena, setting, residue_old(item, "value")));

    return setting_is_digest(residue_old(item, "value"))
               ? NULL
               : residue_psql(item, NULL, statement, NULL);
}

static const char *database_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "database %s", item->key);
}

static const char *database_remedy(const struct residue_item *item)
{
    const char *name = quote_identifier_if_needed(item->arena, item->key);

    if (item->change == RESIDUE_ADDED)
        return residue_psql(item, NULL, arena_printf(item->arena, "DROP DATABASE %s", name), NULL);
    if (item->change == RESIDUE_REMOVED)
        return NULL; /* a command does not bring it back */
    return residue_psql(
        item, NULL,
        arena_printf(item->arena,
                     "ALTER DATABASE %s ALLOW_CONNECTIONS %s CONNECTION LIMIT %" PRId64, name,
                     json_flag(item->before, "connections", true) ? "true" : "false",
                     json_number(item->before, "connection_limit", -1)),
        NULL);
}

/* ---- what lies in databases ---- */

static const char *prepared_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "prepared transaction %s in database %s", item->key,
                        residue_member(item, "database"));
}

static const char *prepared_remedy(const struct residue_item *item)
{
    return residue_psql(
        item, residue_member(item, "database"),
        arena_printf(item->arena, "ROLLBACK PREPARED %s", quote_literal(item->arena, item->key)),
        NULL);
}

static bool name_ours(const struct residue_item *item)
{
    return residue_named_ours(residue_member(item, "name"));
}

/* With the comment that only we write. */
static bool schema_alone(const struct residue_item *item)
{
    return strncmp(residue_member(item, "_comment"), "ordeal run ", strlen("ordeal run ")) == 0;
}

/* Of a run that died before this one, which put it aside under another name. */
static bool schema_natural(const struct residue_item *item)
{
    const char *key;
    json_t *before;

    if (!schema_alone(item))
        return false;
    json_object_foreach((json_t *) (uintptr_t) item->all_before, key, before)
    {
        if (strcmp(json_text(before, "_comment", ""), residue_member(item, "_comment")) == 0 &&
            strcmp(json_text(before, "database", ""), residue_member(item, "database")) == 0)
            return true;
    }
    return false;
}

static const char *schema_what(const struct residue_item *item)
{
    const char *comment = residue_member(item, "_comment");

    return arena_printf(item->arena, "schema %s in database %s%s%s%s", residue_member(item, "name"),
                        residue_member(item, "database"), comment[0] == '\0' ? "" : " (", comment,
                        comment[0] == '\0' ? "" : ")");
}

static const char *drop(const struct residue_item *item, const char *what, const char *end)
{
    return residue_psql(
        item, residue_member(item, "database"),
        arena_printf(item->arena, "DROP %s %s%s", what,
                     quote_identifier_if_needed(item->arena, residue_member(item, "name")), end),
        NULL);
}

static const char *schema_remedy(const struct residue_item *item)
{
    return drop(item, "SCHEMA", " CASCADE");
}

static const char *publication_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "publication %s", item->key);
}

static const char *publication_remedy(const struct residue_item *item)
{
    return drop(item, "PUBLICATION", "");
}

static const char *subscription_what(const struct residue_item *item)
{
    return arena_printf(item->arena, "subscription %s", item->key);
}

static const char *subscription_remedy(const struct residue_item *item)
{
    const char *name = quote_identifier_if_needed(item->arena, residue_member(item, "name"));

    if (item->change == RESIDUE_ADDED)
        return drop(item, "SUBSCRIPTION", "");
    if (item->change == RESIDUE_REMOVED)
        return NULL;
    return residue_psql(
        item, residue_member(item, "database"),
        arena_printf(item->arena, "ALTER SUBSCRIPTION %s %s", name,
                     json_flag(item->before, "enabled", true) ? "ENABLE" : "DISABLE"),
        NULL);
}

/* ---- the table ---- */

const struct residue_class residue_postgres_classes[] = {
    {"postgres", RESIDUE_CHANGED, false, server_natural, NULL, NULL, server_what, NULL},
    {"file_settings", RESIDUE_ANY, false, file_setting_natural, NULL, NULL, file_setting_what,
     file_setting_remedy},
    {"settings", RESIDUE_CHANGED, false, setting_natural, NULL, NULL, setting_what, setting_remedy},
    {"slots", RESIDUE_ANY, false, slot_natural, key_ours, NULL, slot_what, slot_remedy},
    {"replay", RESIDUE_ADDED, false, NULL, NULL, NULL, replay_what, replay_remedy},
    {"receiver", RESIDUE_ADDED, false, receiver_natural, receiver_ours, NULL, receiver_what, NULL},
    {"role_settings", RESIDUE_ANY, true, NULL, NULL, NULL, role_setting_what, role_setting_remedy},
    {"prepared", RESIDUE_ADDED, true, NULL, key_ours, NULL, prepared_what, prepared_remedy},
    {"subscriptions", RESIDUE_ANY, true, NULL, name_ours, NULL, subscription_what,
     subscription_remedy},
    {"publications", RESIDUE_ADDED, true, NULL, name_ours, NULL, publication_what,
     publication_remedy},
    {"schemas", RESIDUE_ADDED, true, schema_natural, name_ours, schema_alone, schema_what,
     schema_remedy},
    {"databases", RESIDUE_ANY, true, NULL, key_ours, NULL, database_what, database_remedy},
    {"roles", RESIDUE_ANY, true, NULL, key_ours, NULL, role_what, role_remedy},
    {.name = NULL},
};

/* SPDX-License-Identifier: MIT */
/* The content of patroni.yml. */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "topologies/lab/patroni/patroni.h"
#include "topologies/lab/services/etcd.h"

/* As a reader of YAML would take the word. */
static json_t *typed(const char *text)
{
    int64_t number;
    bool flag;

    if (units_integer(text, &number, NULL) == STATUS_OK)
        return json_integer(number);
    return param_boolean(text, &flag) ? json_boolean(flag) : json_string(text);
}

/* Patroni knows no zones: with as many synchronous standbys, one of them is always in another. */
static int largest_zone(const struct lab_spec *spec)
{
    int largest = 1, standbys = (int) lab_count(spec, ROLE_DATABASE) - 1;

    for (size_t i = 0; i < spec->node_count; i++) {
        int count = 0;

        for (size_t j = 0; j < spec->node_count; j++)
            count += (spec->nodes[j].roles & ROLE_DATABASE) != 0 &&
                     strcmp(spec->nodes[j].zone, spec->nodes[i].zone) == 0;
        if (count > largest && count <= standbys)
            largest = count;
    }
    return largest;
}

/* The shortest timings that Patroni accepts, and the synchronous mode that keeps the promise. */
static json_t *cluster_settings(const struct lab_spec *spec)
{
    bool strict = strcmp(spec->durability, "quorum") == 0;
    bool synchronous = strict || strcmp(spec->durability, "no-loss") == 0;
    json_t *settings = json_pack(
        "{s:o, s:b, s:i}", "synchronous_mode", synchronous ? json_string("quorum") : json_false(),
        "synchronous_mode_strict", strict, "synchronous_node_count", largest_zone(spec));

    if (!spec->stock)
        json_object_update_new(
            settings, json_pack("{s:i, s:i, s:i}", "ttl", 20, "loop_wait", 5, "retry_timeout", 5));
    for (size_t i = 0; i < spec->ha.settings.count; i++)
        json_object_set_new(settings, spec->ha.settings.names[i],
                            typed(spec->ha.settings.values[i]));
    return settings;
}

int lab_patroni_synchronous(const struct lab_spec *spec)
{
    OWNED_JSON json_t *settings = cluster_settings(spec);
    int standbys = (int) lab_count(spec, ROLE_DATABASE) - 1;
    int count = (int) json_number(settings, "synchronous_node_count", 1);

    if (strcmp(json_text(settings, "synchronous_mode", ""), "quorum") == 0)
        return standbys;
    if (!json_flag(settings, "synchronous_mode", false))
        return 0;
    return count < standbys ? count : standbys;
}

static json_t *dynamic_configuration(const struct lab_spec *spec)
{
    json_t *dynamic = cluster_settings(spec), *parameters = lab_postgres_parameters(spec);
    json_t *recovery =
        json_pack("{s:O*}", "restore_command", json_object_get(parameters, "restore_command"));

    json_object_del(parameters, "restore_command");
    json_object_set_new(dynamic, "postgresql",
                        json_pack("{s:b, s:b, s:b, s:o, s:o}", "use_slots", 1, "use_pg_rewind", 1,
                                  "remove_data_directory_on_rewind_failure", !spec->stock,
                                  "parameters", parameters, "recovery_conf", recovery));
    return dynamic;
}

static json_t *login(const char *user, const struct lab_password *password)
{
    return json_pack("{s:s, s:s, s:s, s:s}", "username", user, "password", password->text,
                     "sslmode", "verify-ca", "sslrootcert", NODE_PKI "/ca.crt");
}

/*
 * A rebuild keeps pg_wal on its volume. After the loss of the data volume, the old WAL would be in
 * the way, so a first method moves it aside, and fails in favor of pg_basebackup.
 */
static json_t *rebuild_with_wal_volume(void)
{
    return json_pack("{s:[s, s], s:{s:s, s:b}, s:{s:s}}", "create_replica_methods", "move_old_wal",
                     "basebackup", "move_old_wal", "command",
                     "sh -c 'mv " NODE_WAL "/pg_wal " NODE_WAL "/pg_wal.$(date +%s); exit 1'",
                     "no_params", 1, "basebackup", "waldir", NODE_WAL "/pg_wal");
}

/* Over a Unix socket, a restarted Patroni would lose the tcp_ settings (docs/patroni.md). */
static json_t *postgresql(const struct lab_spec *spec, const struct lab_node *node,
                          const struct lab_passwords *passwords)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *rebuild =
        node->wal_bytes > 0 && !spec->stock ? rebuild_with_wal_volume() : json_object();
    json_t *section = json_pack(
        "{s:o, s:o, s:s, s:s, s:s, s:b, s:b, s:{s:s}, s:{s:o, s:o}}", "listen",
        json_sprintf("0.0.0.0:%d", (int) spec->port), "connect_address",
        json_sprintf("%s:%d", node->address, (int) spec->port), "data_dir", lab_data(arena, spec),
        "bin_dir", lab_bin(arena, spec), "pgpass", NODE_PATRONI "/pgpass", "use_unix_socket", 0,
        "use_unix_socket_repl", 1, "basebackup", "checkpoint", "fast", "authentication",
        "superuser", login(USER_ADMIN, &passwords->admin), "replication",
        login(USER_REPLICATION, &passwords->replication));

    json_object_update_recursive(section, rebuild);
    return section;
}

static json_t *etcd_hosts(const struct lab_spec *spec)
{
    json_t *hosts = json_array();

    for (size_t i = 0; i < spec->node_count; i++)
        if ((spec->nodes[i].roles & ROLE_DCS) != 0)
            json_array_append_new(hosts,
                                  json_sprintf("%s:%d", spec->nodes[i].address, ETCD_CLIENT_PORT));
    return hosts;
}

/* Never the default, which would open the host's own /dev/watchdog where postgres may. */
static json_t *watchdog(const struct lab_spec *spec)
{
    if (!spec->ha.watchdog)
        return json_pack("{s:s}", "mode", "off");
    return json_pack("{s:s, s:s, s:s}", "mode", "required", "driver", "testing", "device",
                     WATCHDOG_DEVICE);
}

json_t *lab_patroni_config(const struct lab_spec *spec, const struct lab_node *node,
                           const struct lab_passwords *passwords)
{
    json_t *api = json_sprintf("%s:%d", node->address, PATRONI_PORT);

    return json_pack("{s:s, s:s, s:{s:s}, s:{s:O, s:o}, s:{s:o}, s:{s:o}, s:o, s:o}", "scope",
                     spec->name, "name", node->name, "log", "dir", NODE_PATRONI, "restapi",
                     "listen", api, "connect_address", api, "etcd3", "hosts", etcd_hosts(spec),
                     "bootstrap", "dcs", dynamic_configuration(spec), "postgresql",
                     postgresql(spec, node, passwords), "watchdog", watchdog(spec));
}

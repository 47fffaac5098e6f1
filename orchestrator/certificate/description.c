/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/description.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/record/topology_json.h"
#include "topologies/ha/quorum.h"

/* ---- hosts ---- */

/* Without its name, which may change at a reboot. */
static const char *drive_text(struct arena *arena, const json_t *drive)
{
    const char *model = json_text(drive, "model", "");
    bool cache = json_flag(drive, "volatile_cache", false);
    bool flushed = json_text(drive, "write_through", NULL) == NULL;

    return arena_printf(arena, "%s, %.1f GiB, %s", model[0] != '\0' ? model : "unknown model",
                        (double) json_number(drive, "bytes", 0) / 0x1p30,
                        !cache    ? "no volatile cache"
                        : flushed ? "volatile cache"
                                  : "volatile cache that is not flushed");
}

static json_t *drives_json(struct arena *arena, const json_t *drives)
{
    json_t *sorted = json_array();

    for (size_t i = 0; i < json_array_size(drives); i++) {
        const char *text = drive_text(arena, json_array_get(drives, i));
        size_t place = 0;

        while (place < i && strcmp(json_string_value(json_array_get(sorted, place)), text) < 0)
            place++;
        json_array_insert_new(sorted, place, json_string(text));
    }
    return sorted;
}

static json_t *volumes_json(struct arena *arena, const json_t *mounts)
{
    json_t *volumes = json_object();

    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *mount = json_array_get(mounts, i);

        json_object_set_new(
            volumes, i == 0 ? "data" : "wal",
            json_pack("{s:o, s:o}", "mount",
                      json_sprintf("%s (%s: %s)", json_text(mount, "point", "?"),
                                   json_text(mount, "type", "?"), json_text(mount, "options", "")),
                      "drives", drives_json(arena, json_object_get(mount, "drives"))));
    }
    return volumes;
}

static json_t *host_json(struct arena *arena, const struct fact *fact)
{
    if (fact->state != FACT_KNOWN)
        return json_null();
    json_t *host = volumes_json(arena, json_object_get(fact->json, "mounts"));
    json_object_set_new(host, "kernel", json_string(json_text(fact->json, "kernel", "unknown")));
    return host;
}

/* ---- servers ---- */

/* Under the built-in failover nothing rewrites it, so each node's own value is what counts. */
static bool nodes_keep_sync_sets(const struct facts *facts)
{
    return ha_may(facts->ha->driver, HA_REPOINT);
}

/* Not the commands for the archive, which may hold passwords, and no setting of a standby. */
static json_t *server_json(const struct facts *facts, const struct fact *fact)
{
    static const char *const names[] = {"archive_mode",
                                        "autovacuum",
                                        "data_checksums",
                                        "data_sync_retry",
                                        "fsync",
                                        "full_page_writes",
                                        "max_connections",
                                        "max_slot_wal_keep_size",
                                        "max_wal_senders",
                                        "restart_after_crash",
                                        "shared_buffers",
                                        "synchronous_commit",
                                        "wal_level",
                                        "wal_log_hints",
                                        "wal_receiver_timeout",
                                        "wal_sender_timeout",
                                        "wal_sync_method",
                                        "synchronous_standby_names"};
    const json_t *settings = json_object_get(fact->json, "settings");
    size_t count = sizeof names / sizeof names[0] - !nodes_keep_sync_sets(facts);

    if (fact->state != FACT_KNOWN)
        return json_null();
    json_t *server = json_pack("{s:s}", "version", json_text(fact->json, "version", "unknown"));
    for (size_t i = 0; i < count; i++)
        json_object_set_new(server, names[i],
                            json_string(json_text(settings, names[i], "unknown")));
    return server;
}

static json_t *node_json(const struct facts *facts, const struct node_facts *of)
{
    const struct topology_node *node = of->node;
    json_t *json = json_pack("{s:s, s:s, s:o}", "address", node->address, "zone", node->zone,
                             "roles", topology_role_names(node->roles));

    if ((node->roles & ROLE_DATABASE) != 0) {
        json_object_set_new(json, "host", host_json(facts->arena, &of->facts[FACT_HOST]));
        json_object_set_new(json, "postgresql", server_json(facts, &of->facts[FACT_SERVER]));
    }
    return json;
}

/* ---- the cluster ---- */

static json_t *nodes_json(const struct facts *facts)
{
    json_t *nodes = json_object();

    for (size_t i = 0; i < facts->topology->node_count; i++)
        json_object_set_new(nodes, facts->nodes[i].node->name, node_json(facts, &facts->nodes[i]));
    return nodes;
}

/* Of the primary's synchronous_standby_names, only what is the same under every primary. */
static json_t *replication_json(const struct facts *facts)
{
    const struct ha_member *primary = ha_primary(&facts->state);
    struct quorum_set set = {0};

    if (primary == NULL ||
        quorum_parse(facts->arena, facts->state.sync_set, &set, NULL) != STATUS_OK)
        return json_null();
    json_t *json = json_pack("{s:s, s:s}", "system_identifier",
                             json_text(primary->state, "system_identifier", "unknown"), "mode",
                             facts_asynchronous(facts) != NULL ? "asynchronous" : "synchronous");
    if (!nodes_keep_sync_sets(facts))
        json_object_set_new(json, "synchronous_standbys", json_integer((json_int_t) set.k));
    return json;
}

static json_t *manager_json(const struct facts *facts)
{
    const struct ha *ha = facts->ha;

    if (ha->settings.values == NULL)
        return ha->driver->inspect != NULL ? json_null() : json_object();
    json_t *values = json_deep_copy(ha->settings.values);
    json_object_del(values, "permanent_slots"); /* they come and go with their consumers */
    return values;
}

/* What the topology says of the HA manager, where Ordeal acts on it. */
static json_t *ha_json(const struct facts *facts)
{
    const struct topology *topology = facts->topology;
    json_t *json =
        json_pack("{s:s, s:o}", "manager", topology->ha.manager, "settings", manager_json(facts));

    if (nodes_keep_sync_sets(facts))
        json_object_set_new(json, "settings",
                            json_pack("{s:s, s:s, s:I}", "fence", topology->ha.fence, "promote",
                                      topology->ha.allow_loss ? "allow-loss" : "safe", "detect_ms",
                                      (json_int_t) topology->ha.detect_ms));
    return json;
}

json_t *description_of(const struct facts *facts)
{
    const struct topology *topology = facts->topology;
    OWNED_JSON json_t *recorded = topology_json(topology, facts->ha->driver);

    return json_pack("{s:s, s:O, s:O, s:o, s:o, s:s, s:o}", "name", topology->name, "promise",
                     json_object_get(recorded, "promise"), "endpoint",
                     json_object_get(recorded, "endpoint"), "ha", ha_json(facts), "replication",
                     replication_json(facts), "archiver",
                     topology->archive.tool != NULL ? topology->archive.tool : "none", "nodes",
                     nodes_json(facts));
}

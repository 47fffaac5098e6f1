/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/description.h"

#include <stdlib.h>
#include <string.h>

#include "faults/manager.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/protocol/protocol.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/audit/rebuild.h"
#include "orchestrator/audit/site.h"
#include "orchestrator/record/topology_json.h"
#include "topologies/ha/quorum.h"

/* ---- hosts ---- */

/* Without its name, which may change at a reboot. */
static const char *drive_text(struct arena *arena, const struct host_drive *drive)
{
    return arena_printf(arena, "%s, %.1f GiB, %s",
                        drive->model[0] != '\0' ? drive->model : "unknown model",
                        (double) drive->bytes / 0x1p30,
                        !drive->volatile_cache         ? "no volatile cache"
                        : drive->write_through == NULL ? "volatile cache"
                                                       : "volatile cache that is not flushed");
}

static const char *firmware_text(struct arena *, const struct host_drive *drive)
{
    return drive->firmware;
}

static const char *timeout_text(struct arena *arena, const struct host_drive *drive)
{
    const struct opt_int ms = drive->io_timeout_ms;

    return ms.known ? arena_printf(arena, "%.10g s", (double) ms.value / 1000) : NULL;
}

/* Sorted; NULL if no drive has such a text. */
static json_t *drives_json(struct arena *arena, const struct host_mount *mount,
                           const char *(*text_of)(struct arena *, const struct host_drive *) )
{
    const char **texts = arena_array(arena, mount->drives.count + 1, sizeof *texts);
    size_t count = 0;

    EACH (drive, mount->drives) {
        texts[count] = text_of(arena, drive);
        count += texts[count] != NULL;
    }
    qsort(texts, count, sizeof *texts, text_compare);
    return count > 0 ? json_from_argv(texts) : NULL;
}

/* What the drives do not report is left out. */
static json_t *volume_json(struct arena *arena, const struct host_mount *mount)
{
    json_t *drives = drives_json(arena, mount, drive_text);

    return json_pack("{s:o, s:o, s:o*, s:o*}", "mount",
                     json_sprintf("%s (%s: %s)", mount->point,
                                  mount->type != NULL ? mount->type : "?", mount->options),
                     "drives", drives != NULL ? drives : json_array(), "firmware",
                     drives_json(arena, mount, firmware_text), "io_timeout",
                     drives_json(arena, mount, timeout_text));
}

static json_t *host_json(struct arena *arena, const struct fact *fact)
{
    if (fact->state != FACT_KNOWN)
        return json_null();
    const struct node_facts_reply *reply = REPLY_OF(arena, node_facts, fact->json);
    json_t *host = json_object();
    EACH (mount, reply->mounts)
        json_object_set_new(host, mount == reply->mounts.items ? "data" : "wal",
                            volume_json(arena, mount));
    json_object_set_new(host, "kernel", values_member_json(reply->source, "kernel"));
    return host;
}

/* ---- servers ---- */

/* Under the built-in failover nothing rewrites it, so each node's own value is what counts. */
static bool nodes_keep_sync_sets(const struct facts *facts)
{
    return ha_may(facts->ha->driver, HA_REPOINT);
}

static void set_integer(json_t *object, const char *key, int64_t value)
{
    json_object_set_new(object, key, json_integer(value));
}

/* Of the values that resource_rules.c reads, only the sysctl is sure to survive a restart. */
static void add_resources(json_t *server, const struct postgres_preflight_reply *reply)
{
    json_t *at_start = json_object();

    if (reply->overcommit != NULL) {
        json_object_set_new(
            server, "vm",
            json_pack("{s:I}", "overcommit_memory", (json_int_t) reply->overcommit->mode));
        set_integer(at_start, "commit_limit_mib", reply->overcommit->limit_bytes >> 20);
    }
    if (reply->memory_bytes.known)
        set_integer(at_start, "memory_mib", reply->memory_bytes.value >> 20);
    if (reply->memory_limit_bytes.known)
        set_integer(at_start, "cgroup_limit_mib", reply->memory_limit_bytes.value >> 20);
    if (reply->oom != NULL) {
        set_integer(at_start, "postmaster_oom_score_adj", reply->oom->postmaster);
        set_integer(at_start, "backend_oom_score_adj", reply->oom->backend);
    }
    if (reply->pages != NULL)
        json_object_set_new(at_start, "huge_pages_status",
                            json_string(reply->pages->huge ? "on" : "off"));
    if (reply->multixact != NULL)
        set_integer(at_start, "multixact_members", reply->multixact->members);
    json_object_set_new(server, "at_start", at_start);
}

/* Issued certificates have these keys. Every other setting is in `member`, so add none here. */
static json_t *server_json(const struct facts *facts, const struct fact *fact)
{
    char names[] =
        "archive_mode autovacuum data_checksums data_sync_retry fsync full_page_writes "
        "max_connections max_slot_wal_keep_size max_wal_senders restart_after_crash shared_buffers "
        "synchronous_commit wal_level wal_log_hints wal_receiver_timeout wal_sender_timeout "
        "wal_sync_method synchronous_standby_names archive_timeout checkpoint_completion_target "
        "checkpoint_timeout huge_pages maintenance_io_concurrency max_standby_archive_delay "
        "max_standby_streaming_delay max_wal_size recovery_init_sync_method recovery_prefetch "
        "wal_compression";
    const struct values reply = {fact->json}, settings = values_in(reply, "settings");

    if (fact->state != FACT_KNOWN)
        return json_null();
    json_t *server = json_pack("{s:o}", "version", values_member_json(reply, "version"));
    for (char *rest = names, *name; (name = strsep(&rest, " ")) != NULL;)
        if (values_has(settings, name))
            json_object_set_new(server, name, values_member_json(settings, name));
    if (!nodes_keep_sync_sets(facts))
        json_object_del(server, "synchronous_standby_names");
    add_resources(server, REPLY_OF(facts->arena, postgres_preflight, fact->json));
    return server;
}

/* Without what `server` has already. */
static json_t *member_json(const struct facts *facts, const struct node_facts *of,
                           struct values server)
{
    json_t *member = values_json(member_description(facts, of));

    json_object_del(member, "settings.server_version");
    json_object_del(member, "archive.content"); /* it changes with each base backup */
    EACH_KEY (name, server)
        json_object_del(member, arena_printf(facts->arena, "settings.%s", name));
    return member;
}

static json_t *node_json(const struct facts *facts, const struct node_facts *of)
{
    const struct topology_node *node = of->node;
    json_t *json = json_pack("{s:s, s:s, s:o}", "address", node->address, "zone", node->zone,
                             "roles", topology_role_names(node->roles));

    if ((node->roles & ROLE_DATABASE) != 0) {
        json_object_set_new(json, "host", host_json(facts->arena, &of->facts[FACT_HOST]));
        json_object_set_new(json, "postgresql", server_json(facts, &of->facts[FACT_SERVER]));
        json_object_set_new(json, "member",
                            member_json(facts, of, values_in((struct values){json}, "postgresql")));
    }
    if ((node->roles & (ROLE_PROXY | ROLE_DCS)) != 0)
        json_object_set_new(json, "services", site_services_json(facts, of));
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
    json_t *json =
        json_pack("{s:s?, s:s}", "system_identifier", primary->answer.system_identifier, "mode",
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
    json_object_del(values, "permanent_slots");      /* they come and go with their consumers */
    json_object_del(values, "primary_race_backoff"); /* other_settings_json() has it */
    if (values_has((struct values){values}, "versions"))
        json_object_set_new(
            values, "version",
            json_string(description_text(facts->arena, (struct values){values}, "versions")));
    json_object_del(values, "versions");
    return values;
}

/* As member_description(), for the manager's settings that `ha.settings` lacks. */
static json_t *other_settings_json(const struct facts *facts)
{
    const struct node_manager *manager = node_manager_find(facts->ha->driver->process);
    const struct values others = {facts->ha->settings.others};
    json_t *json = others.json != NULL ? json_object() : NULL;

    EACH_KEY (key, others) {
        OWNED_JSON json_t *value = values_member_json(others, key);
        const char *text = description_text(facts->arena, others, key);

        json_object_set_new(json, key,
                            json_pack("s?", manager->may_be_secret(key, value)
                                                ? member_hidden(facts, text)
                                                : text));
    }
    return json;
}

/* What the topology says of the HA manager, where Ordeal acts on it. */
static json_t *ha_json(const struct facts *facts)
{
    const struct topology *topology = facts->topology;
    json_t *json = json_pack("{s:s, s:o, s:o*}", "manager", topology->ha.manager, "settings",
                             manager_json(facts), "other_settings", other_settings_json(facts));

    if (nodes_keep_sync_sets(facts))
        json_object_set_new(json, "settings",
                            json_pack("{s:s, s:s, s:I}", "fence", topology->ha.fence, "promote",
                                      topology->ha.allow_loss ? "allow-loss" : "safe", "detect_ms",
                                      (json_int_t) topology->ha.detect_ms));
    return json;
}

static uint32_t checksum_of(const struct yaml_node *node, uint32_t sum)
{
    if (node->kind == YAML_SCALAR)
        return 31 * sum + crc32c(node->text, strlen(node->text));
    for (size_t i = 0; i < node->count; i++)
        sum = checksum_of(node->items[i],
                          node->kind == YAML_MAPPING ? checksum_of(node->keys[i], sum) : sum);
    return sum;
}

/*
 * Never absent, so that a load that is stated later is a change. The promise has its WAL rate. A
 * program's command may hold a secret.
 */
static json_t *load_json(const struct facts *facts)
{
    const struct topology *topology = facts->topology;

    if (topology->load.programs == NULL)
        return json_string(topology->load.stated ? "a WAL rate" : "not stated");
    return json_pack("s?",
                     member_hidden(facts, arena_printf(facts->arena, "programs with checksum %08x",
                                                       checksum_of(topology->load.programs, 0))));
}

json_t *description_of(const struct facts *facts)
{
    const struct topology *topology = facts->topology;
    const struct values recorded = {
        json_own(facts->arena, topology_json(topology, facts->ha->driver))};

    return json_pack("{s:s, s:o, s:o, s:o, s:o, s:s, s:o, s:I, s:o, s:s}", "name", topology->name,
                     "promise", values_member_json(recorded, "promise"), "endpoint",
                     values_member_json(recorded, "endpoint"), "ha", ha_json(facts), "replication",
                     replication_json(facts), "archiver",
                     topology->archive.tool != NULL ? topology->archive.tool : "none", "nodes",
                     nodes_json(facts), "data_mib", (json_int_t) rebuild_largest_mib(facts), "load",
                     load_json(facts), "key_id", member_key_id(facts));
}

/* ---- descriptions of earlier releases ---- */

/* The lines of pg_db_role_setting end in " = VALUE". */
static const char *lines_hidden_like(const struct facts *facts, const char *was, const char *is)
{
    const char *text = NULL;

    for (char *rest = arena_strdup(facts->arena, was); rest != NULL;) {
        const char *line = strsep(&rest, "\n"), *equals = strstr(line, " = ");
        const char *value = equals != NULL ? equals + strlen(" = ") : line;
        const char *hash = member_hidden(facts, value);
        const char *hidden = arena_printf(facts->arena, "%.*s%s", (int) (value - line), line,
                                          hash != NULL ? hash : value);

        if (strstr(is, hidden) != NULL)
            line = hidden;
        text = text == NULL ? line : arena_printf(facts->arena, "%s\n%s", text, line);
    }
    return text;
}

static const char *value_hidden_like(const struct facts *facts, const char *was, const char *is)
{
    if (strstr(is, MEMBER_HIDDEN) != is)
        return lines_hidden_like(facts, was, is);
    const char *hidden = member_hidden(facts, was);
    return hidden != NULL && strcmp(hidden, is) == 0 ? is : was;
}

static json_t *hidden_like(const struct facts *facts, struct values before, struct values now)
{
    json_t *copy = values_json(before);

    EACH_KEY (key, before) {
        const char *was = values_text(before, key), *is = values_text(now, key);

        if (was != NULL && is != NULL && strstr(is, MEMBER_HIDDEN) != NULL)
            json_object_set_new(copy, key, json_string(value_hidden_like(facts, was, is)));
        else if (values_is_object(values_in(before, key)))
            json_object_set_new(copy, key,
                                hidden_like(facts, values_in(before, key), values_in(now, key)));
    }
    return copy;
}

struct values description_hidden_like(const struct facts *facts, struct values before,
                                      struct values now)
{
    return (struct values){json_own(facts->arena, hidden_like(facts, before, now))};
}

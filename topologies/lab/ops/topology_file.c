/* SPDX-License-Identifier: MIT */
#include "topologies/lab/ops/topology_file.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/units.h"
#include "topologies/archive/archiver.h"
#include "topologies/ha/ha.h"
#include "topologies/lab/services/haproxy.h"
#include "topologies/lab/state.h"
#include "topologies/topology.h"

/* A YAML string in double quotes; paths may hold anything. */
static void put_string(struct buffer *text, const char *value)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_puts(text, quote_yaml(arena, value));
}

static void put_path(struct buffer *text, const char *key, const char *lab, const char *below)
{
    buffer_printf(text, "  %s: " LAB_ROOT "/%s/%s\n", key, lab, below);
}

static void put_consumer_promise(struct buffer *text, const struct consumer_promise *promise)
{
    char duration[32];

    if (promise->slots != NULL)
        buffer_printf(text, ", slots: %s, allow-phantoms: %s", promise->slots,
                      promise->phantoms ? "yes" : "no");
    if (promise->stream_delay_ms > 0)
        buffer_printf(text, ", stream-delay: %s",
                      units_duration_text(promise->stream_delay_ms, duration, sizeof duration));
    if (promise->has_staleness)
        buffer_printf(text, ", staleness: %s",
                      units_duration_text(promise->staleness_ms, duration, sizeof duration));
}

static void put_service_promise(struct buffer *text, const struct service_promise *promise)
{
    char duration[32];

    if (promise->logins > 0)
        buffer_printf(text, ", logins: %g/s", promise->logins);
    if (promise->recovery_ms > 0)
        buffer_printf(text, ", recovery: %s",
                      units_duration_text(promise->recovery_ms, duration, sizeof duration));
    if (promise->archive_outage_ms > 0)
        buffer_printf(text, ", archive-outage: %s",
                      units_duration_text(promise->archive_outage_ms, duration, sizeof duration));
    if (promise->stated == NULL)
        return;
    buffer_printf(text, ", service: { rate: %g%%", promise->rate_percent);
    if (promise->p99_ms > 0)
        buffer_printf(text, ", p99: %s",
                      units_duration_text(promise->p99_ms, duration, sizeof duration));
    buffer_printf(text, ", within: %s }",
                  units_duration_text(promise->within_ms, duration, sizeof duration));
}

static void put_promise(struct buffer *text, const struct lab_spec *spec)
{
    char duration[32];

    buffer_printf(text, "promise: { durability: %s", spec->durability);
    if (spec->failover_ms > 0)
        buffer_printf(text, ", failover: %s",
                      units_duration_text(spec->failover_ms, duration, sizeof(duration)));
    put_consumer_promise(text, &spec->consumers);
    put_service_promise(text, &spec->service);
    buffer_puts(text, " }\n");
    if (spec->ha.daemon != NULL) {
        buffer_printf(text, "ha: { manager: %s }\n", spec->ha.manager);
        return;
    }
    buffer_printf(text,
                  "ha: { manager: %s, fence: %s, management-network: %s, detect: %s, "
                  "promote: %s, rebuild: %s }\n",
                  spec->ha.manager, spec->ha.fence, spec->ha.management_network ? "yes" : "no",
                  units_duration_text(spec->ha.detect_ms, duration, sizeof(duration)),
                  spec->ha.promote, spec->ha.rebuild);
}

static void put_load(struct buffer *text, const struct lab_spec *spec)
{
    if (spec->load.wal_rate != NULL || spec->load.application)
        buffer_puts(text, "load:\n");
    if (spec->load.wal_rate != NULL)
        buffer_printf(text, "  wal-rate: %s\n", spec->load.wal_rate);
    if (spec->load.application)
        buffer_puts(text, "  programs:\n    - { name: app, user: " LAB_APPLICATION
                          ", database: " LAB_APPLICATION ", password-file: " NODE_SECRETS
                          "/load.pass }\n");
}

static void put_control(struct buffer *text, const struct lab_spec *spec, pid_t supervisor)
{
    buffer_printf(text, "control:\n  network-namespace: " LAB_NETWORK "\n", (int) supervisor);
    put_path(text, "ca", spec->name, "pki/ca.crt");
    put_path(text, "certificate", spec->name, "pki/orchestrator.crt");
    put_path(text, "key", spec->name, "pki/orchestrator.key");
}

static void put_database(struct buffer *text, const struct lab_spec *spec)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(
        text,
        "database:\n"
        "  version: %d\n"
        "  port: %d\n"
        "  data: %s\n"
        "  bin: %s\n"
        "  superuser: { user: " USER_ADMIN ", password-file: " NODE_SECRETS "/admin.pass }\n"
        "  workload: { user: " USER_LOAD ", password-file: " NODE_SECRETS
        "/load.pass, database: " DATABASE_LOAD " }\n"
        "  replication: { user: " USER_REPLICATION ", password-file: " NODE_SECRETS
        "/replication.pass }\n"
        "  ssl-root: " NODE_PKI "/ca.crt\n",
        (int) spec->version, (int) spec->port, lab_data(arena, spec), lab_bin(arena, spec));
}

static void put_archive(struct buffer *text, const struct lab_spec *spec)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (spec->archive.archiver == NULL)
        return;
    const struct archive_use use = lab_archive_use(arena, spec);
    buffer_printf(text, "archive: { tool: %s, program: %s, config: %s, stanza: %s%s",
                  spec->archive.archiver->name, use.program, use.config, use.stanza,
                  spec->archive.s3 ? "" : ", files: " NODE_ARCHIVE);
    for (size_t i = 0; spec->archive.s3 && i < spec->node_count; i++)
        if ((spec->nodes[i].roles & ROLE_ARCHIVE) != 0 && spec->nodes[i].zone != NULL)
            buffer_printf(text, ", zone: %s", spec->nodes[i].zone);
    buffer_puts(text, " }\n");
}

static void put_endpoint(struct buffer *text, const struct lab_spec *spec)
{
    const char *separator = "";

    if (spec->ha.daemon != NULL) {
        buffer_printf(text,
                      "endpoint: { address: %s, port: %d, check-interval: %dms, fast-interval: "
                      "%dms, rise: %d }\n",
                      lab_first(spec, ROLE_PROXY)->address, HAPROXY_PORT,
                      (int) spec->endpoint.interval_ms, (int) spec->endpoint.fast_interval_ms,
                      (int) spec->endpoint.rise);
        if (spec->read_check != NULL)
            buffer_printf(text, "read-endpoint: { address: %s, port: %d }\n",
                          lab_first(spec, ROLE_PROXY)->address, HAPROXY_READ_PORT);
        return;
    }
    buffer_puts(text, "endpoint: { hosts: [");
    for (size_t i = 0; i < spec->node_count; i++) {
        if ((spec->nodes[i].roles & ROLE_DATABASE) == 0)
            continue;
        buffer_printf(text, "%s%s", separator, spec->nodes[i].name);
        separator = ", ";
    }
    buffer_printf(text, "], routing: %s }\n",
                  ha_may(ha_find(spec->ha.manager), HA_ROUTE) ? "manager" : "hosts");
}

static void put_power(struct buffer *text, const struct lab_spec *spec, const char *program)
{
    static const char *const words[] = {"off", "cut", "on"};

    buffer_puts(text, "power:\n");
    for (size_t i = 0; i < countof(words); i++) {
        /* "off" and "on" alone are booleans to some readers of YAML. */
        buffer_printf(text, "  %s: [", words[i]);
        put_string(text, program);
        buffer_printf(text, ", lab, power, \"%s\", \"{node}\", --name, %s%s]\n", words[i],
                      spec->name, strcmp(words[i], "on") == 0 ? "" : ", --at, \"{at}\"");
    }
}

/*
 * As a package would: new programs, and a stop. The HA manager starts the server again. Without the
 * checkpoint, a standby of a new lab would replay all WAL since initdb, as no real one does.
 */
static void put_upgrade(struct buffer *text, const struct lab_spec *spec, const char *program)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *on =
        arena_printf(arena, "%s lab exec --name %s", quote_shell(arena, program), spec->name);

    buffer_puts(text, "actions:\n  - name: upgrade\n    watch-for: 0s\n    run: [sh, -c, ");
    put_string(text,
               arena_printf(arena,
                            "%s $ORDEAL_PRIMARY -- psql -Xq -U ordeal_admin -c CHECKPOINT postgres"
                            " && %s $ORDEAL_NODE -- ln -sfT %s " NODE_BIN
                            " && %s $ORDEAL_NODE -- runuser -u postgres -- " NODE_BIN
                            "/pg_ctl stop -D %s",
                            on, on, spec->upgrade_bin, on, lab_data(arena, spec)));
    buffer_puts(text, "]\n");
}

static void put_roles(struct buffer *text, unsigned roles)
{
    OWNED_JSON json_t *names = topology_role_names(roles);

    buffer_puts(text, "roles: [");
    for (size_t i = 0; i < json_array_size(names); i++)
        buffer_printf(text, "%s%s", i > 0 ? ", " : "", json_string_value(json_array_get(names, i)));
    buffer_puts(text, "]");
}

static void put_node(struct buffer *text, const struct lab_spec *spec, const struct lab_node *node)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(text, "  - { name: %s, address: %s, agent-port: %d, zone: %s, ", node->name,
                  node->address, LAB_AGENT_PORT, node->zone);
    put_roles(text, node->roles);
    if (node->data_bytes > 0)
        buffer_printf(text, ",\n      cgroup: %s, volumes: { data: " NODE_DATA "%s }",
                      lab_cgroup(arena, spec->name, node->name, "postgres"),
                      node->wal_bytes > 0 ? ", wal: " NODE_WAL : "");
    buffer_puts(text, " }\n");
}

void topology_file_text(const struct lab_spec *spec, const struct lab_programs *programs,
                        pid_t supervisor, struct buffer *text)
{
    buffer_printf(text,
                  "# Written by `ordeal lab up`; removed by `ordeal lab down`.\n"
                  "schema: ordeal/topology-1\n"
                  "name: %s\n"
                  "kind: lab\n"
                  "boot-time: 60s\n",
                  spec->name);
    put_promise(text, spec);
    put_load(text, spec);
    put_control(text, spec, supervisor);
    put_database(text, spec);
    put_archive(text, spec);
    put_endpoint(text, spec);
    put_power(text, spec, programs->ordeal);
    if (spec->upgrade_bin != NULL)
        put_upgrade(text, spec, programs->ordeal);
    buffer_puts(text, "nodes:\n");
    for (size_t i = 0; i < spec->node_count; i++)
        put_node(text, spec, &spec->nodes[i]);
}

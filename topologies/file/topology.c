/* SPDX-License-Identifier: MIT */
#include "topologies/topology.h"
#include "lib/base/units.h"
#include "lib/pg/pg_version.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>

#include "lib/base/path.h"
#include "lib/base/timestamp.h"
#include "topologies/archive/archiver.h"
#include "topologies/file/topology_reading.h"
#include "topologies/topology_names.h"

enum { MINUTE_MS = 60000, DAY_MS = 24 * 60 * MINUTE_MS };

static const char *const schema_name = "ordeal/topology-1";

/* The file as its tables see it; sub-sections are read afterwards. */
struct sections {
    const char *schema, *name, *kind;
    int64_t boot_ms;
    bool own_archive;
    const struct yaml_node *promise, *ha, *control, *database, *endpoint, *power, *archive, *logs,
        *ssh, *nodes, *connection, *actions, *read_endpoint, *load, *prometheus;
};

#define SECTION(key, kind, ...)                                                                    \
    {.name = #key, .type = kind, .offset = offsetof(struct sections, key), __VA_ARGS__}

static const struct yaml_field promise_fields[] = {
    MEMBER("durability", YAML_CHOICE, promise.durability, .choices = "quorum|no-loss|local|none",
           .help = "which commits must survive; default quorum"),
    MEMBER("failover", YAML_DURATION, promise.failover_ms, .minimum = 1, .maximum = 86400000,
           .help = "longest write outage"),
    CONSUMER_PROMISE_FIELDS(MEMBER),
    SERVICE_PROMISE_FIELDS(MEMBER),
    {.type = YAML_END},
};

static const struct yaml_field read_endpoint_fields[] = {
    MEMBER("address", YAML_TEXT, read_endpoint.address, .required = true,
           .help = "a proxy that leads to the standbys"),
    MEMBER("port", YAML_INTEGER, read_endpoint.port, .minimum = 1, .maximum = 65535,
           .help = "its port"),
    {.type = YAML_END},
};

static const struct yaml_field control_fields[] = {
    MEMBER("network-namespace", YAML_TEXT, control.network_namespace,
           .help = "for connections to the agents, such as /proc/123/ns/net"),
    MEMBER("ca", YAML_TEXT, control.ca, .required = true,
           .help = "the CA's certificate; these paths may be relative to the topology"),
    MEMBER("certificate", YAML_TEXT, control.certificate, .required = true,
           .help = "the orchestrator's TLS certificate"),
    MEMBER("key", YAML_TEXT, control.key, .required = true, .help = "its private key"),
    MEMBER("via", YAML_CHOICE, control.via, .choices = "auto|direct|ssh",
           .help = "auto (default) also tries SSH if there is an ssh section"),
    {.type = YAML_END},
};

static const struct yaml_field ssh_fields[] = {
    MEMBER("user", YAML_TEXT, ssh.user,
           .help = "for destinations that name none; default the local user"),
    MEMBER("port", YAML_INTEGER, ssh.port, .minimum = 1, .maximum = 65535, .help = "default 22"),
    MEMBER("key", YAML_TEXT, ssh.key,
           .help = "private key, also for jump hosts; default ssh-agent, then ~/.ssh/id_*"),
    MEMBER("known-hosts", YAML_TEXT, ssh.known_hosts,
           .help = "host keys besides the system's; default ~/.ssh/known_hosts"),
    MEMBER("config", YAML_TEXT, ssh.config, .help = "as for ssh -F; default ~/.ssh/config"),
    MEMBER("jump", YAML_TEXT, ssh.jump, .help = "jump hosts, separated by commas"),
    {.type = YAML_END},
};

static const struct yaml_field archive_fields[] = {
    MEMBER("tool", YAML_TEXT, archive.tool, .required = true, .help = "the archiver"),
    MEMBER("program", YAML_PATH, archive.program, .required = true,
           .help = "its path, which is the same on all nodes"),
    MEMBER("config", YAML_PATH, archive.config,
           .help = "its configuration file, which PostgreSQL's user must be able to read"),
    MEMBER("prefix", YAML_COMMAND, archive.prefix,
           .help = "a command that runs it with its environment, such as [envdir, /etc/wal-g/env]"),
    MEMBER("includes", YAML_PATH, archive.includes,
           .help = "pgBackRest's config-include-path; default conf.d beside a pgbackrest.conf"),
    MEMBER("stanza", YAML_TEXT, archive.stanza, .help = "of pgBackRest; default main"),
    MEMBER("files", YAML_PATH, archive.files,
           .help = "the repository's directory, with any storage prefix, if the nodes mount it"),
    MEMBER("zone", YAML_TEXT, archive.zone,
           .help = "the storage's failure domain, which no member should share"),
    MEMBER("scratch", YAML_PATH, archive.scratch,
           .help = "directory for restores and downloads; default /var/tmp"),
    MEMBER("list-only", YAML_BOOLEAN, archive.list_only,
           .help = "yes only checks that the archive is not another cluster's"),
    MEMBER("accept-until", YAML_TEXT, archive.accept_until,
           .help = "a past time; older files of unknown origin prevent no run"),
    MEMBER("backup-within", YAML_DURATION, archive.backup_ms, .minimum = 1000, .maximum = DAY_MS,
           .help = "limit for a base backup; default none while it makes progress"),
    MEMBER("restore-libraries", YAML_TEXTS, archive.restore_libraries,
           .help = "libraries that a restored server preloads"),
    MEMBER("restore-within", YAML_DURATION, archive.restore_ms, .minimum = 1000, .maximum = DAY_MS,
           .help = "limit for a restore or a scan; default none while it makes progress"),
    {.type = YAML_END},
};

static const struct yaml_field power_fields[] = {
    MEMBER("off", YAML_COMMAND, power.off, .required = true,
           .help = "command that powers {node} off"),
    MEMBER("cut", YAML_COMMAND, power.cut,
           .help = "the same without any further disk write, for node.power-loss"),
    MEMBER("on", YAML_COMMAND, power.on, .required = true, .help = "command that powers {node} on"),
    {.type = YAML_END},
};

/* ---- names, paths ---- */

void topology_want_name(struct loading *loading, const struct yaml_node *at, const char *name,
                        const char *what)
{
    if (name != NULL && !topology_name_is_valid(name, TOPOLOGY_NAME_MAX))
        yaml_complain(loading->errors, at, "%s %s must have 1 to %d " TOPOLOGY_NAME_RULE, what,
                      name, TOPOLOGY_NAME_MAX);
}

/* "{name}", but not "{at}" or a shell's "${name}". */
static bool has_placeholder(const char *word)
{
    for (const char *at = word; (at = strchr(at, '{')) != NULL; at++) {
        size_t length = strspn(at + 1, " _-abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ");

        if (length > 0 && at[1 + length] == '}' && strncmp(at, "{at}", 4) != 0 &&
            (at == word || at[-1] != '$'))
            return true;
    }
    return false;
}

/* Such a command would fence or power off no node, which shows only in a failover. */
void topology_want_placeholders(struct loading *loading, const struct yaml_node *section,
                                const char *key, const char *const *argv)
{
    bool names_node = false;

    for (size_t i = 0; argv != NULL && argv[i] != NULL; i++)
        names_node = names_node || strstr(argv[i], "{node}") != NULL;
    for (size_t i = 0; argv != NULL && argv[i] != NULL; i++)
        if (strstr(argv[i], "{{node}}") != NULL || strstr(argv[i], "${node}") != NULL ||
            (!names_node && has_placeholder(argv[i])))
            yaml_complain(loading->errors, yaml_get(section, key),
                          "%s: %s is not replaced by the node's name; write \"{node}\"", key,
                          argv[i]);
}

/* A path on the orchestrator's host may be relative to the topology file, or to "~/". */
static const char *local_path(const struct loading *loading, const struct yaml_node *section,
                              const char *key)
{
    const struct yaml_node *at = yaml_get(section, key);
    const char *home = getenv("HOME");

    if (at == NULL || at->kind != YAML_SCALAR)
        return NULL;
    const char *path = path_normalized(loading->arena, at->text);
    if (path[0] == '/')
        return path;
    if (strncmp(at->text, "~/", 2) == 0 && home != NULL)
        return path_normalized(loading->arena,
                               arena_printf(loading->arena, "%s%s", home, path + 1));
    if (at->text[0] == '~' || at->text[0] == '$')
        yaml_complain(loading->errors, at,
                      "%s: %s is not expanded; write an absolute path, one relative to this file, "
                      "or ~/PATH with HOME set",
                      key, at->text);
    return arena_printf(loading->arena, "%s/%s", loading->folder, path);
}

static const char *folder_of(struct arena *arena, const char *path)
{
    const char *slash = strrchr(path, '/');

    if (slash == NULL)
        return ".";
    return slash == path ? "/" : arena_strndup(arena, path, (size_t) (slash - path));
}

/* ---- sections ---- */

static void read_promise(struct loading *loading, const struct yaml_node *section)
{
    if (loading->topology->promise.durability == NULL)
        loading->topology->promise.durability = "quorum";
    if (section != NULL)
        yaml_read(section, promise_fields, loading->topology, loading->errors);
    loading->topology->consumers.has_staleness = yaml_get(section, "staleness") != NULL;
    service_promise_read(&loading->topology->service, loading->errors);
}

static const struct yaml_field load_fields[] = {
    MEMBER("wal-rate", YAML_TEXT, load.wal_rate_text,
           .help = "the primary's WAL rate, such as 20MB/s"),
    MEMBER("programs", YAML_NODE, load.programs,
           .help = "user loads, with the keys of a scenario's loads; scripts are relative to the "
                   "topology"),
    MEMBER("running", YAML_BOOLEAN, load.running,
           .help = "yes if the load is already running; needs wal-rate"),
    MEMBER("table-size", YAML_SIZE, load.table_bytes, .minimum = 1 << 20,
           .maximum = INT64_C(1) << 40,
           .help = "of the generated load's table; default twice shared_buffers"),
    MEMBER("replay-delay", YAML_DURATION, load.replay_delay_ms, .minimum = 1000, .maximum = 600000,
           .help =
               "how far replay falls behind; default max_standby_streaming_delay, from 1s to 60s"),
    {.type = YAML_END},
};

bool topology_load_is_login(const struct yaml_node *load)
{
    return load->kind == YAML_MAPPING && yaml_get(load, "user") != NULL &&
           yaml_get(load, "pgbench") == NULL && yaml_get(load, "command") == NULL;
}

static void read_load(struct loading *loading, const struct sections *sections)
{
    struct topology *topology = loading->topology;
    const struct yaml_node *section = sections->load;
    struct error error = {0};

    if (section == NULL)
        return;
    yaml_read(section, load_fields, topology, loading->errors);
    const char *rate = topology->load.wal_rate_text;
    const struct yaml_node *programs = topology->load.programs;
    for (size_t i = 0; programs != NULL && programs->kind == YAML_SEQUENCE && i < programs->count;
         i++)
        topology->load.by_programs |= !topology_load_is_login(programs->items[i]);
    topology->load.stated = rate != NULL || topology->load.by_programs;
    if (rate != NULL &&
        (units_throughput(rate, &topology->load.wal_rate, &error) != STATUS_OK ||
         topology->load.wal_rate < 1024 || topology->load.wal_rate > INT64_C(1) << 40))
        yaml_complain(loading->errors, yaml_get(section, "wal-rate"),
                      "wal-rate must be a throughput such as 20MB/s, from 1kB/s to 1024GB/s");
    if (programs != NULL && (programs->kind != YAML_SEQUENCE || programs->count == 0))
        yaml_complain(loading->errors, programs, "programs must be a list of at least one load");
    if (topology->load.running && rate == NULL)
        yaml_complain(loading->errors, section,
                      "a running load needs the wal-rate that it reaches");
    if (sections->connection != NULL)
        yaml_complain(loading->errors, section, "load needs agents, not a connection string");
}

static void read_read_endpoint(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;

    topology->read_endpoint.port = topology->database.port;
    yaml_read(section, read_endpoint_fields, topology, loading->errors);
    if (topology->read_endpoint.address != NULL)
        topology_want_address(loading, yaml_get(section, "address"),
                              topology->read_endpoint.address);
}

static void read_control(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;

    topology->control.via = "auto";
    if (section == NULL)
        return;
    yaml_read(section, control_fields, topology, loading->errors);
    topology->control.ca = local_path(loading, section, "ca");
    topology->control.certificate = local_path(loading, section, "certificate");
    topology->control.key = local_path(loading, section, "key");
    topology->control.network_namespace = local_path(loading, section, "network-namespace");
}

static void read_ssh(struct loading *loading, const struct yaml_node *section)
{
    struct topology_ssh *ssh = &loading->topology->ssh;

    ssh->given = true;
    yaml_read(section, ssh_fields, loading->topology, loading->errors);
    ssh->key = local_path(loading, section, "key");
    ssh->known_hosts = local_path(loading, section, "known-hosts");
    ssh->config = local_path(loading, section, "config");
}

static void read_power(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;

    yaml_read(section, power_fields, topology, loading->errors);
    topology_want_placeholders(loading, section, "off", topology->power.off);
    topology_want_placeholders(loading, section, "cut", topology->power.cut);
    topology_want_placeholders(loading, section, "on", topology->power.on);
}

struct database_section {
    int64_t version, port;
    const char *data, *container_data, *bin, *ssl_root;
    const struct yaml_node *service, *superuser, *workload, *replication;
};

#define DATABASE_MEMBER(key, kind, member, ...)                                                    \
    {.name = key, .type = kind, .offset = offsetof(struct database_section, member), __VA_ARGS__}

static const struct yaml_field service_fields[] = {
    MEMBER("start", YAML_COMMAND, database.start, .required = true,
           .help = "runs as root, and returns when the server runs"),
    MEMBER("stop", YAML_COMMAND, database.stop, .required = true,
           .help = "runs as root, and returns when it has stopped"),
    {.type = YAML_END},
};

#define CREDENTIAL(key, kind, member, ...)                                                         \
    {.name = key, .type = kind, .offset = offsetof(struct topology_credential, member), __VA_ARGS__}

static const struct yaml_field credential_fields[] = {
    CREDENTIAL("user", YAML_TEXT, user, .required = true, .help = "the role"),
    CREDENTIAL("password-file", YAML_PATH, password_file, .help = "its password, on the nodes"),
    CREDENTIAL("database", YAML_TEXT, database, .help = "used only for the workload"),
    {.type = YAML_END},
};

static const struct yaml_field database_fields[] = {
    DATABASE_MEMBER("version", YAML_INTEGER, version, .required = true, .minimum = PG_OLDEST,
                    .maximum = PG_NEWEST_VALID, .help = "major version of PostgreSQL"),
    DATABASE_MEMBER("port", YAML_INTEGER, port, .minimum = 1, .maximum = 65535,
                    .help = "default 5432"),
    DATABASE_MEMBER("data", YAML_PATH, data, .required = true,
                    .help = "the data directory; {node} stands for the node's name"),
    DATABASE_MEMBER("container-data", YAML_PATH, container_data,
                    .help = "that directory as Patroni's container sees it"),
    DATABASE_MEMBER("bin", YAML_PATH, bin,
                    .help = "directory of the programs; default by the version"),
    DATABASE_MEMBER("ssl-root", YAML_PATH, ssl_root,
                    .help = "the CA of the server's certificate, which is otherwise not verified"),
    DATABASE_MEMBER("service", YAML_NODE, service, .fields = service_fields,
                    .help = "commands that start and stop PostgreSQL; default pg_ctl"),
    DATABASE_MEMBER("superuser", YAML_NODE, superuser, .fields = credential_fields,
                    .required = true, .help = "Ordeal's superuser"),
    DATABASE_MEMBER("workload", YAML_NODE, workload, .fields = credential_fields, .required = true,
                    .help = "the workload's login"),
    DATABASE_MEMBER("replication", YAML_NODE, replication, .fields = credential_fields,
                    .help = "a login for replication"),
    {.type = YAML_END},
};

static struct topology_credential read_credential(struct loading *loading,
                                                  const struct yaml_node *section)
{
    struct topology_credential credential = {0};

    if (section != NULL)
        yaml_read(section, credential_fields, &credential, loading->errors);
    return credential;
}

static void read_database(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;
    struct database_section database = {.port = 5432};

    if (section == NULL)
        return;
    yaml_read(section, database_fields, &database, loading->errors);
    if (database.bin == NULL)
        database.bin =
            arena_printf(loading->arena, "/usr/lib/postgresql/%d/bin", (int) database.version);
    topology->database.version = database.version;
    topology->database.port = database.port;
    topology->database.data = database.data;
    topology->database.container_data = database.container_data;
    topology->database.bin = database.bin;
    topology->database.ssl_root = database.ssl_root;
    if (database.service != NULL)
        yaml_read(database.service, service_fields, topology, loading->errors);
    topology->database.superuser = read_credential(loading, database.superuser);
    topology->database.workload = read_credential(loading, database.workload);
    struct topology_credential replication = read_credential(loading, database.replication);
    topology->database.replication_user = replication.user;
    topology->database.replication_password_file = replication.password_file;
}

/* ---- whole file ---- */

/* Load, ledger and power driver must outlive what happens to a database node. */
static void check_places(struct loading *loading, const struct yaml_node *nodes)
{
    const struct topology *topology = loading->topology;

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct topology_node *node = &topology->nodes[i];

        if ((node->roles & ROLE_DATABASE) == 0)
            continue;
        if ((node->roles & ROLE_CLIENT) != 0)
            yaml_complain(loading->errors, nodes->items[i],
                          "%s has the roles database and client: the ledger would be lost with "
                          "the database; give the role client to a node outside the cluster",
                          node->name);
        if ((node->roles & ROLE_ARCHIVE) != 0 && topology->database.container_data != NULL)
            yaml_complain(loading->errors, nodes->items[i],
                          "%s has the roles database and archive: backups are not restored in "
                          "containers; give the role archive to a node outside the cluster",
                          node->name);
        if ((node->roles & ROLE_POWER) != 0)
            yaml_complain(loading->errors, nodes->items[i],
                          "%s has the roles database and power: it could not power itself on "
                          "again; give the role power to a node outside the cluster",
                          node->name);
    }
}

/* What no single section can see. */
static void check_whole(struct loading *loading, const struct yaml_node *root)
{
    const struct topology *topology = loading->topology;
    const struct yaml_node *nodes = yaml_get(root, "nodes");
    bool serves = topology_first(topology, ROLE_DATABASE) != NULL;

    if (serves && topology->database.version == 0 && yaml_get(root, "database") == NULL)
        yaml_complain(loading->errors, root,
                      "missing key database, which is required when a node has the role database");
    if (!serves && topology->node_count > 0)
        yaml_complain(loading->errors, nodes, "no node has the role database");
    if (topology->power.off != NULL && topology->node_count > 0 &&
        topology_first(topology, ROLE_POWER) == NULL)
        yaml_complain(loading->errors, yaml_get(root, "power"),
                      "power is configured, but no node has the role power");
    if (promises_permanent_slots(&topology->consumers) &&
        !promises_slots(&topology->consumers, topology->ha.manager))
        yaml_complain(loading->errors, yaml_get(root, "promise"),
                      "slots: %s needs that HA manager, but ha.manager is %s",
                      topology->consumers.slots, topology->ha.manager);
    check_places(loading, nodes);
    topology_check_ha(loading, root);
}

/* The keys of another kind of file would give an error each. */
static bool check_schema(struct loading *loading, const struct yaml_node *root)
{
    const struct yaml_node *schema = yaml_get(root, "schema");

    if (schema == NULL || schema->kind != YAML_SCALAR || strcmp(schema->text, schema_name) == 0)
        return true;
    if (strcmp(schema->text, "ordeal/lab-1") == 0)
        yaml_complain(loading->errors, schema,
                      "this is a lab file, not a topology (%s); start the lab with \"ordeal lab up "
                      "-t FILE\", then omit -t",
                      schema_name);
    else
        yaml_complain(loading->errors, schema, "unknown schema %s, expected %s", schema->text,
                      schema_name);
    return false;
}

static void check_libraries(struct loading *loading, const struct yaml_node *section)
{
    const char *const *library = loading->topology->archive.restore_libraries;

    for (; library != NULL && *library != NULL; library++)
        if (strchr(*library, ',') != NULL)
            yaml_complain(loading->errors, yaml_get(section, "restore-libraries"),
                          "restore-libraries: %s is not one library; write a list such as [a, b]",
                          *library);
}

/* Programs and their files are called by path: no shell looks for them. */
/* A future time would accept files that the user has not seen. */
static void check_accept_until(struct loading *loading, const struct yaml_node *section)
{
    const char *text = loading->topology->archive.accept_until;
    int64_t until_s = 0;

    if (text != NULL && !timestamp_parse(text, &until_s))
        yaml_complain(
            loading->errors, yaml_get(section, "accept-until"),
            "accept-until: %s must have a date and a time of day, as in 2025-01-31T12:00:00Z",
            text);
    else if (until_s > time(NULL))
        yaml_complain(loading->errors, yaml_get(section, "accept-until"),
                      "accept-until: %s is not a past time", text);
}

static void read_archive(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;

    topology->archive.stanza = "main";
    yaml_read(section, archive_fields, topology, loading->errors);
    check_accept_until(loading, section);
    check_libraries(loading, section);
    if (topology->archive.tool == NULL)
        return;
    const struct archiver *archiver = archiver_find(topology->archive.tool);
    if (archiver != NULL)
        topology->archive.tool = archiver->name;
    else
        yaml_complain(loading->errors, yaml_get(section, "tool"),
                      "unknown tool %s, expected one of: wal-g, pgbackrest",
                      topology->archive.tool);
    if (topology->archive.list_only) {
        topology->archive.listed_tool = topology->archive.tool;
        topology->archive.tool = topology->archive.files = NULL;
    }
}

static const struct yaml_field log_fields[] = {
    MEMBER("postgresql", YAML_TEXT, logs.postgresql, .help = "a path, a wildcard or journal:UNIT"),
    MEMBER("patroni", YAML_TEXT, logs.patroni, .help = "a path, a wildcard or journal:UNIT"),
    {.type = YAML_END},
};

static void read_logs(struct loading *loading, const struct yaml_node *section)
{
    static const char journal[] = "journal:";

    yaml_read(section, log_fields, loading->topology, loading->errors);
    for (const struct yaml_field *field = log_fields; field->type != YAML_END; field++) {
        const struct yaml_node *source = yaml_get(section, field->name);

        if (source != NULL && source->kind == YAML_SCALAR && source->text[0] != '/' &&
            (strncmp(source->text, journal, strlen(journal)) != 0 ||
             source->text[strlen(journal)] == '\0'))
            yaml_complain(loading->errors, source,
                          "%s: %s is neither an absolute path nor journal:UNIT", field->name,
                          source->text);
    }
}

const struct yaml_field topology_file_fields[] = {
    SECTION(schema, YAML_TEXT, .required = true),
    SECTION(name, YAML_TEXT, .required = true,
            .help = "of the cluster; names have up to 63 letters, digits, _, . and -"),
    SECTION(kind, YAML_CHOICE, .choices = "external|lab",
            .help = "default external; `ordeal lab up` writes lab"),
    {.name = "boot-time",
     .type = YAML_DURATION,
     .offset = offsetof(struct sections, boot_ms),
     .minimum = 1000,
     .maximum = 120 * MINUTE_MS,
     .help = "longest time from power on until the agent answers; default 10m"},
    SECTION(promise, YAML_NODE, .fields = promise_fields,
            .help = "the limits that the cluster must keep"),
    SECTION(load, YAML_NODE, .fields = load_fields,
            .help = "production's load, which runs in every scenario"),
    SECTION(ha, YAML_NODE, .fields = topology_ha_fields, .help = "the HA manager"),
    SECTION(control, YAML_NODE, .fields = control_fields,
            .help = "how the orchestrator reaches the agents"),
    SECTION(ssh, YAML_NODE, .fields = ssh_fields,
            .help = "for init, deploy, undeploy and control through SSH"),
    SECTION(database, YAML_NODE, .fields = database_fields, .help = "the same on all members"),
    SECTION(endpoint, YAML_NODE, .fields = topology_endpoint_fields,
            .help = "where the workload connects; default all members"),
    {.name = "read-endpoint",
     .type = YAML_NODE,
     .offset = offsetof(struct sections, read_endpoint),
     .fields = read_endpoint_fields,
     .help = "where readers connect"},
    SECTION(power, YAML_NODE, .fields = power_fields,
            .help = "commands that the node with the role power runs"),
    SECTION(archive, YAML_NODE, .fields = archive_fields, .help = "the WAL archive"),
    {.name = "own-archive",
     .type = YAML_BOOLEAN,
     .offset = offsetof(struct sections, own_archive),
     .help = "yes if no other cluster uses the archive"},
    SECTION(prometheus, YAML_NODE, .fields = topology_prometheus_fields,
            .help = "the server whose alerts are recorded"),
    SECTION(logs, YAML_NODE, .fields = log_fields,
            .help = "where the logs are, if the agent does not find them"),
    SECTION(nodes, YAML_NODE, .fields = topology_node_fields, .list = true, .help = "the hosts"),
    SECTION(connection, YAML_NODE, .fields = topology_connection_fields,
            .help = "a server without agents, in place of the nodes"),
    SECTION(actions, YAML_NODE, .fields = topology_action_fields, .list = true,
            .help = "your commands for steps"),
    {.type = YAML_END},
};

static void read_root(struct loading *loading, const struct yaml_node *root)
{
    struct sections sections = {.kind = "external"};

    yaml_read(root, topology_file_fields, &sections, loading->errors);
    if (root->kind != YAML_MAPPING)
        return;
    if (sections.connection != NULL)
        topology_read_connection(loading, root);
    topology_read_actions(loading, sections.actions);
    topology_want_name(loading, yaml_get(root, "name"), sections.name, "topology name");
    loading->topology->name = sections.name;
    loading->topology->kind = sections.kind;
    loading->topology->boot_ms = sections.boot_ms != 0 ? sections.boot_ms : TOPOLOGY_BOOT_MS;
    read_promise(loading, sections.promise);
    read_load(loading, &sections);
    loading->topology->prometheus =
        topology_prometheus_read(sections.prometheus, loading->topology->file, loading->errors);
    if (sections.connection != NULL)
        return;
    yaml_require(root, "control", loading->errors);
    yaml_require(root, "nodes", loading->errors);
    topology_read_ha(loading, sections.ha);
    read_control(loading, sections.control);
    if (sections.ssh != NULL)
        read_ssh(loading, sections.ssh);
    read_database(loading, sections.database);
    if (sections.archive != NULL)
        read_archive(loading, sections.archive);
    loading->topology->archive.is_own = sections.own_archive;
    if (sections.power != NULL)
        read_power(loading, sections.power);
    if (sections.logs != NULL)
        read_logs(loading, sections.logs);
    topology_read_nodes(loading, sections.nodes);
    topology_read_endpoint(loading, sections.endpoint);
    if (sections.read_endpoint != NULL)
        read_read_endpoint(loading, sections.read_endpoint);
    check_whole(loading, root);
}

struct topology *topology_read(struct arena *arena, const char *path, const struct yaml_node *root,
                               struct yaml_errors *errors)
{
    struct loading loading = {.arena = arena,
                              .errors = errors,
                              .topology = arena_alloc(arena, sizeof(struct topology)),
                              .folder = folder_of(arena, path)};
    size_t before = errors->count;

    loading.topology->file = arena_strdup(arena, path);
    if (check_schema(&loading, root))
        read_root(&loading, root);
    return errors->count == before ? loading.topology : NULL;
}

enum status topology_load(struct arena *arena, const char *path, struct topology **ret_topology,
                          struct yaml_errors *errors, struct error *err)
{
    size_t before = errors->count;
    struct yaml_node *root;

    TRY(yaml_load(arena, path, &root, errors, err));
    struct topology *topology = topology_read(arena, path, root, errors);
    if (topology == NULL)
        return error_set(err, STATUS_INVALID, "%s is not valid: %zu error%s", path,
                         errors->count - before, errors->count - before == 1 ? "" : "s");
    *ret_topology = topology;
    return STATUS_OK;
}

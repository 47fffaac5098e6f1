/* SPDX-License-Identifier: MIT */
#include "topologies/topology.h"

#include <stddef.h>
#include <stdlib.h>
#include <string.h>

#include "topologies/archive/archiver.h"
#include "topologies/file/topology_reading.h"

enum { NAME_MAX_LENGTH = 32 };
enum { MINUTE_MS = 60000, BACKUP_MS = 10 * MINUTE_MS, RESTORE_MS = 30 * MINUTE_MS };
enum { DAY_MS = 24 * 60 * MINUTE_MS };

static const char *const schema_name = "ordeal/topology-1";

/* The file as its tables see it; sub-sections are read afterwards. */
struct sections {
    const char *schema, *name, *kind;
    const struct yaml_node *promise, *ha, *control, *database, *endpoint, *power, *archive, *logs,
        *ssh, *nodes;
};

#define SECTION(key, kind, ...)                                                                    \
    {                                                                                              \
        .name = #key, .type = kind, .offset = offsetof(struct sections, key), __VA_ARGS__          \
    }

static const struct yaml_field section_fields[] = {
    SECTION(schema, YAML_TEXT, .required = true),
    SECTION(name, YAML_TEXT, .required = true),
    SECTION(kind, YAML_CHOICE, .choices = "external|lab"),
    SECTION(promise, YAML_NODE),
    SECTION(ha, YAML_NODE),
    SECTION(control, YAML_NODE, .required = true),
    SECTION(ssh, YAML_NODE),
    SECTION(database, YAML_NODE),
    SECTION(endpoint, YAML_NODE),
    SECTION(power, YAML_NODE),
    SECTION(archive, YAML_NODE),
    SECTION(logs, YAML_NODE),
    SECTION(nodes, YAML_NODE, .required = true),
    {.type = YAML_END},
};

static const struct yaml_field promise_fields[] = {
    MEMBER("durability", YAML_CHOICE, promise.durability, .choices = "quorum|no-loss|local|none"),
    MEMBER("failover", YAML_DURATION, promise.failover_ms, .minimum = 1, .maximum = 86400000),
    {.type = YAML_END},
};

static const struct yaml_field control_fields[] = {
    MEMBER("network-namespace", YAML_TEXT, control.network_namespace),
    MEMBER("ca", YAML_TEXT, control.ca, .required = true),
    MEMBER("certificate", YAML_TEXT, control.certificate, .required = true),
    MEMBER("key", YAML_TEXT, control.key, .required = true),
    MEMBER("via", YAML_CHOICE, control.via, .choices = "auto|direct|ssh"),
    {.type = YAML_END},
};

static const struct yaml_field ssh_fields[] = {
    MEMBER("user", YAML_TEXT, ssh.user),
    MEMBER("port", YAML_INTEGER, ssh.port, .minimum = 1, .maximum = 65535),
    MEMBER("key", YAML_TEXT, ssh.key),
    MEMBER("known-hosts", YAML_TEXT, ssh.known_hosts),
    MEMBER("config", YAML_TEXT, ssh.config),
    MEMBER("jump", YAML_TEXT, ssh.jump),
    {.type = YAML_END},
};

static const struct yaml_field archive_fields[] = {
    MEMBER("tool", YAML_TEXT, archive.tool, .required = true),
    MEMBER("program", YAML_TEXT, archive.program, .required = true),
    MEMBER("config", YAML_TEXT, archive.config, .required = true),
    MEMBER("stanza", YAML_TEXT, archive.stanza),
    MEMBER("files", YAML_TEXT, archive.files),
    MEMBER("zone", YAML_TEXT, archive.zone),
    MEMBER("scratch", YAML_TEXT, archive.scratch),
    MEMBER("backup-within", YAML_DURATION, archive.backup_ms, .minimum = 1000, .maximum = DAY_MS),
    MEMBER("restore-within", YAML_DURATION, archive.restore_ms, .minimum = 1000, .maximum = DAY_MS),
    {.type = YAML_END},
};

static const struct yaml_field power_fields[] = {
    MEMBER("off", YAML_TEXTS, power.off, .required = true),
    MEMBER("cut", YAML_TEXTS, power.cut),
    MEMBER("on", YAML_TEXTS, power.on, .required = true),
    {.type = YAML_END},
};

/* ---- names, paths ---- */

void topology_want_name(struct loading *loading, const struct yaml_node *at, const char *name,
                        const char *what)
{
    if (name != NULL && !topology_name_is_valid(name, NAME_MAX_LENGTH))
        yaml_complain(loading->errors, at,
                      "%s %s must have 1 to %d of the characters a-z, 0-9 and -, and not begin "
                      "with -",
                      what, name, NAME_MAX_LENGTH);
}

/* A path on a node must be absolute; there is no folder that it could be relative to. */
void topology_want_absolute(struct loading *loading, const struct yaml_node *section,
                            const char *key, const char *path)
{
    if (path != NULL && path[0] != '/')
        yaml_complain(loading->errors, yaml_get(section, key), "%s: %s must be an absolute path",
                      key, path);
}

/* A path on the orchestrator's host may be relative to the topology file, or to "~/". */
static const char *local_path(const struct loading *loading, const char *path)
{
    if (path == NULL || path[0] == '/')
        return path;
    if (strncmp(path, "~/", 2) == 0 && getenv("HOME") != NULL)
        return arena_printf(loading->arena, "%s%s", getenv("HOME"), path + 1);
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
    loading->topology->promise.durability = "quorum";
    if (section != NULL)
        yaml_read(section, promise_fields, loading->topology, loading->errors);
}

static void read_control(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;

    topology->control.via = "auto";
    if (section == NULL)
        return;
    yaml_read(section, control_fields, topology, loading->errors);
    topology->control.ca = local_path(loading, topology->control.ca);
    topology->control.certificate = local_path(loading, topology->control.certificate);
    topology->control.key = local_path(loading, topology->control.key);
    topology->control.network_namespace = local_path(loading, topology->control.network_namespace);
}

static void read_ssh(struct loading *loading, const struct yaml_node *section)
{
    struct topology_ssh *ssh = &loading->topology->ssh;

    ssh->given = true;
    yaml_read(section, ssh_fields, loading->topology, loading->errors);
    ssh->key = local_path(loading, ssh->key);
    ssh->known_hosts = local_path(loading, ssh->known_hosts);
    ssh->config = local_path(loading, ssh->config);
}

struct database_section {
    int64_t version, port;
    const char *data, *bin, *ssl_root;
    const struct yaml_node *service, *superuser, *workload, *replication;
};

#define DATABASE_MEMBER(key, kind, member, ...)                                                    \
    {                                                                                              \
        .name = key, .type = kind, .offset = offsetof(struct database_section, member),            \
        __VA_ARGS__                                                                                \
    }

static const struct yaml_field database_fields[] = {
    DATABASE_MEMBER("version", YAML_INTEGER, version, .required = true, .minimum = 13,
                    .maximum = 18),
    DATABASE_MEMBER("port", YAML_INTEGER, port, .minimum = 1, .maximum = 65535),
    DATABASE_MEMBER("data", YAML_TEXT, data, .required = true),
    DATABASE_MEMBER("bin", YAML_TEXT, bin),
    DATABASE_MEMBER("ssl-root", YAML_TEXT, ssl_root),
    DATABASE_MEMBER("service", YAML_NODE, service),
    DATABASE_MEMBER("superuser", YAML_NODE, superuser, .required = true),
    DATABASE_MEMBER("workload", YAML_NODE, workload, .required = true),
    DATABASE_MEMBER("replication", YAML_NODE, replication),
    {.type = YAML_END},
};

static const struct yaml_field service_fields[] = {
    MEMBER("start", YAML_TEXTS, database.start, .required = true),
    MEMBER("stop", YAML_TEXTS, database.stop, .required = true),
    {.type = YAML_END},
};

#define CREDENTIAL(key, member, ...)                                                               \
    {                                                                                              \
        .name = key, .type = YAML_TEXT, .offset = offsetof(struct topology_credential, member),    \
        __VA_ARGS__                                                                                \
    }

static const struct yaml_field credential_fields[] = {
    CREDENTIAL("user", user, .required = true),
    CREDENTIAL("password-file", password_file),
    CREDENTIAL("database", database),
    {.type = YAML_END},
};

static struct topology_credential read_credential(struct loading *loading,
                                                  const struct yaml_node *section)
{
    struct topology_credential credential = {0};

    if (section == NULL)
        return credential;
    yaml_read(section, credential_fields, &credential, loading->errors);
    topology_want_absolute(loading, section, "password-file", credential.password_file);
    return credential;
}

static void want_program(struct loading *loading, const struct yaml_node *section, const char *key,
                         const char *const *argv)
{
    if (argv != NULL && (argv[0] == NULL || argv[0][0] == '\0'))
        yaml_complain(loading->errors, yaml_get(section, key),
                      "%s: expected a list with the program and its arguments, one item each", key);
}

static void read_service(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;

    if (section == NULL)
        return;
    yaml_read(section, service_fields, topology, loading->errors);
    want_program(loading, section, "start", topology->database.start);
    want_program(loading, section, "stop", topology->database.stop);
}

static void read_database(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;
    struct database_section database = {.port = 5432};

    if (section == NULL)
        return;
    yaml_read(section, database_fields, &database, loading->errors);
    topology_want_absolute(loading, section, "data", database.data);
    topology_want_absolute(loading, section, "bin", database.bin);
    topology_want_absolute(loading, section, "ssl-root", database.ssl_root);
    if (database.bin == NULL)
        database.bin =
            arena_printf(loading->arena, "/usr/lib/postgresql/%d/bin", (int) database.version);
    topology->database.version = database.version;
    topology->database.port = database.port;
    topology->database.data = database.data;
    topology->database.bin = database.bin;
    topology->database.ssl_root = database.ssl_root;
    read_service(loading, database.service);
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
    if (topology->power.off != NULL && topology_first(topology, ROLE_POWER) == NULL)
        yaml_complain(loading->errors, yaml_get(root, "power"),
                      "power is configured, but no node has the role power");
    check_places(loading, nodes);
    topology_check_ha(loading, root);
}

static void check_schema(struct loading *loading, const struct yaml_node *root, const char *schema)
{
    if (schema != NULL && strcmp(schema, schema_name) != 0)
        yaml_complain(loading->errors, yaml_get(root, "schema"), "unknown schema %s, expected %s",
                      schema, schema_name);
}

/* Programs and their files are called by path: no shell looks for them. */
static void read_archive(struct loading *loading, const struct yaml_node *section)
{
    struct topology *topology = loading->topology;

    topology->archive.stanza = "main";
    topology->archive.backup_ms = BACKUP_MS;
    topology->archive.restore_ms = RESTORE_MS;
    yaml_read(section, archive_fields, topology, loading->errors);
    const struct {
        const char *key, *path;
    } paths[] = {{"program", topology->archive.program},
                 {"config", topology->archive.config},
                 {"files", topology->archive.files},
                 {"scratch", topology->archive.scratch}};

    if (topology->archive.tool != NULL && archiver_find(topology->archive.tool) == NULL)
        yaml_complain(loading->errors, yaml_get(section, "tool"),
                      "unknown tool %s, expected one of: wal-g, pgbackrest",
                      topology->archive.tool);
    for (size_t i = 0; i < sizeof paths / sizeof paths[0]; i++)
        topology_want_absolute(loading, section, paths[i].key, paths[i].path);
}

static void read_logs(struct loading *loading, const struct yaml_node *section)
{
    static const struct yaml_field fields[] = {
        MEMBER("postgresql", YAML_TEXT, logs.postgresql),
        MEMBER("patroni", YAML_TEXT, logs.patroni),
        {.type = YAML_END},
    };
    static const char journal[] = "journal:";

    yaml_read(section, fields, loading->topology, loading->errors);
    for (const struct yaml_field *field = fields; field->type != YAML_END; field++) {
        const struct yaml_node *source = yaml_get(section, field->name);

        if (source != NULL && source->kind == YAML_SCALAR && source->text[0] != '/' &&
            (strncmp(source->text, journal, strlen(journal)) != 0 ||
             source->text[strlen(journal)] == '\0'))
            yaml_complain(loading->errors, source,
                          "%s: %s is neither an absolute path nor journal:UNIT", field->name,
                          source->text);
    }
}

static void read_root(struct loading *loading, const struct yaml_node *root)
{
    struct sections sections = {.kind = "external"};

    yaml_read(root, section_fields, &sections, loading->errors);
    if (root->kind != YAML_MAPPING)
        return;
    check_schema(loading, root, sections.schema);
    topology_want_name(loading, yaml_get(root, "name"), sections.name, "topology name");
    loading->topology->name = sections.name;
    loading->topology->kind = sections.kind;
    read_promise(loading, sections.promise);
    topology_read_ha(loading, sections.ha);
    read_control(loading, sections.control);
    if (sections.ssh != NULL)
        read_ssh(loading, sections.ssh);
    read_database(loading, sections.database);
    if (sections.archive != NULL)
        read_archive(loading, sections.archive);
    if (sections.power != NULL)
        yaml_read(sections.power, power_fields, loading->topology, loading->errors);
    if (sections.logs != NULL)
        read_logs(loading, sections.logs);
    topology_read_nodes(loading, sections.nodes);
    topology_read_endpoint(loading, sections.endpoint);
    check_whole(loading, root);
}

enum status topology_load(struct arena *arena, const char *path, struct topology **ret_topology,
                          struct yaml_errors *errors, struct error *err)
{
    struct loading loading = {.arena = arena,
                              .errors = errors,
                              .topology = arena_alloc(arena, sizeof(struct topology)),
                              .folder = folder_of(arena, path)};
    size_t before = errors->count;
    struct yaml_node *root;
    enum status status = yaml_load(arena, path, &root, errors, err);

    if (status != STATUS_OK)
        return status;
    loading.topology->file = arena_strdup(arena, path);
    read_root(&loading, root);
    if (errors->count != before)
        return error_set(err, STATUS_INVALID, "%s is not valid: %zu error%s", path,
                         errors->count - before, errors->count - before == 1 ? "" : "s");
    *ret_topology = loading.topology;
    return STATUS_OK;
}

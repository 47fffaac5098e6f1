/* SPDX-License-Identifier: MIT */
/* The lab file, schema ordeal/lab-1. */
#include <ctype.h>
#include <stddef.h>
#include <string.h>

#include "lib/base/units.h"
#include "lib/pg/pg_version.h"
#include "lib/pg/slot_name.h"
#include "topologies/archive/archiver.h"
#include "topologies/lab/programs.h"
#include "topologies/lab/spec_ha.h"
#include "topologies/topology.h"
#include "topologies/topology_names.h"

enum {
    LAB_NAME_MAX = 24,  /* a control socket's path has 107 characters at most */
    NODE_NAME_MAX = 12, /* an interface's name has 15 characters at most */
    FIRST_DATABASE = 1, /* host numbers in the lab's network, by role */
    FIRST_OTHER = 11,
    POWER_HOST = 254,
    KEPT_BACKUPS = 7,
};

static constexpr int64_t MIB = INT64_C(1024) * 1024;

struct sections {
    const char *schema, *name;
    const char *storage;
    const struct yaml_node *promise, *ha, *database, *archive, *nodes, *read_endpoint, *load,
        *kernel, *endpoint;
};

#define FIELD(of, key, kind, member, ...)                                                          \
    {.name = key, .type = kind, .offset = offsetof(of, member), __VA_ARGS__}

#define SPEC_FIELD(...) FIELD(struct lab_spec, __VA_ARGS__)

static const struct yaml_field endpoint_fields[] = {
    SPEC_FIELD("check-interval", YAML_DURATION, endpoint.interval_ms, .minimum = 1,
               .maximum = 600000, .help = "HAProxy's inter"),
    SPEC_FIELD("fast-interval", YAML_DURATION, endpoint.fast_interval_ms, .minimum = 1,
               .maximum = 600000, .help = "its fastinter"),
    SPEC_FIELD("rise", YAML_INTEGER, endpoint.rise, .minimum = 1, .maximum = 100,
               .help = "its rise"),
    SPEC_FIELD("fall", YAML_INTEGER, endpoint.fall, .minimum = 1, .maximum = 100,
               .help = "its fall"),
    {.type = YAML_END},
};

static const struct yaml_field read_endpoint_fields[] = {
    SPEC_FIELD("check", YAML_TEXT, read_check, .required = true,
               .help = "Patroni's health check, such as /replica"),
    {.type = YAML_END},
};

static const struct yaml_field load_fields[] = {
    SPEC_FIELD("wal-rate", YAML_TEXT, load.wal_rate, .help = "as in a topology"),
    SPEC_FIELD("application", YAML_BOOLEAN, load.application,
               .help = "yes adds the role and the database app, whose login is tested"),
    {.type = YAML_END},
};

static const struct yaml_field promise_fields[] = {
    FIELD(struct lab_spec, "durability", YAML_CHOICE, durability,
          .choices = "quorum|no-loss|local|none", .help = "as in a topology"),
    FIELD(struct lab_spec, "failover", YAML_DURATION, failover_ms, .minimum = 1,
          .maximum = 86400000, .help = "as in a topology"),
    CONSUMER_PROMISE_FIELDS(SPEC_FIELD),
    SERVICE_PROMISE_FIELDS(SPEC_FIELD),
    {.type = YAML_END},
};

struct database_section {
    int64_t version, port;
    const char *bin;
    bool stock;
    double member_space;
    const struct yaml_node *settings, *pooler;
};

struct pooler_section {
    int64_t port;
    const struct yaml_node *settings;
};

static const struct yaml_field pooler_fields[] = {
    FIELD(struct pooler_section, "port", YAML_INTEGER, port, .minimum = 1024, .maximum = 65535,
          .help = "default 6432"),
    FIELD(struct pooler_section, "settings", YAML_NODE, settings, .help = "for pgbouncer.ini"),
    {.type = YAML_END},
};

static const struct yaml_field database_fields[] = {
    FIELD(struct database_section, "version", YAML_INTEGER, version, .minimum = PG_OLDEST,
          .maximum = PG_NEWEST_VALID,
          .help = "major version; default the newest among the host's packages"),
    FIELD(struct database_section, "port", YAML_INTEGER, port, .minimum = 1024, .maximum = 65535,
          .help = "of each server"),
    FIELD(struct database_section, "bin", YAML_PATH, bin,
          .help = "directory of its programs, outside /tmp and /srv; needs version"),
    FIELD(struct database_section, "member-space", YAML_PERCENT, member_space, .minimum = 0,
          .maximum = 90,
          .help = "MultiXact member space that is already used, up to PostgreSQL 18"),
    FIELD(struct database_section, "stock", YAML_BOOLEAN, stock,
          .help = "yes keeps the default settings"),
    FIELD(struct database_section, "settings", YAML_NODE, settings,
          .help = "override those of the lab"),
    FIELD(struct database_section, "pooler", YAML_NODE, pooler, .fields = pooler_fields,
          .help = "adds PgBouncer to each member"),
    {.type = YAML_END},
};

struct node_section {
    const char *name, *zone, *link;
    const char *const *roles;
    int64_t memory, swap, boot_clock_offset;
    double cpu;
    const struct yaml_node *volumes;
};

/* mkfs.xfs makes nothing smaller than 300 MB. */
static const struct yaml_field volume_fields[] = {
    FIELD(struct lab_node, "system", YAML_SIZE, system_bytes, .required = true,
          .minimum = 320 * MIB, .maximum = INT64_MAX / 2,
          .help = "size of /var/lib/ordeal; each volume has at least 320MiB"),
    FIELD(struct lab_node, "data", YAML_SIZE, data_bytes, .minimum = 320 * MIB,
          .maximum = INT64_MAX / 2, .help = "size of /var/lib/postgresql"),
    FIELD(struct lab_node, "wal", YAML_SIZE, wal_bytes, .minimum = 320 * MIB,
          .maximum = INT64_MAX / 2, .help = "size of /srv, which then has pg_wal"),
    {.type = YAML_END},
};

static const struct yaml_field node_fields[] = {
    FIELD(struct node_section, "name", YAML_TEXT, name, .required = true,
          .help = "unique in the lab"),
    FIELD(struct node_section, "zone", YAML_TEXT, zone, .required = true,
          .help = "its failure domain"),
    FIELD(struct node_section, "roles", YAML_TEXTS, roles, .schema = topology_roles_schema,
          .required = true, .help = "as in a topology; exactly one node has the role power"),
    FIELD(struct node_section, "memory", YAML_SIZE, memory, .minimum = 128 * MIB,
          .maximum = INT64_MAX / 2, .help = "limit of PostgreSQL's cgroup"),
    FIELD(struct node_section, "swap", YAML_SIZE, swap, .minimum = 0, .maximum = INT64_MAX / 2,
          .help = "in addition to memory"),
    FIELD(struct node_section, "cpu", YAML_PERCENT, cpu, .minimum = 5, .maximum = 100000,
          .help = "limit of PostgreSQL's cgroup, as a percentage of one core"),
    FIELD(struct node_section, "boot-clock-offset", YAML_DURATION, boot_clock_offset, .minimum = 0,
          .maximum = INT64_C(31536000000),
          .help = "advances the boot and monotonic clocks; needs Linux 5.6"),
    FIELD(struct node_section, "link", YAML_TEXT, link,
          .help = "bandwidth in each direction, such as 100Mbit/s"),
    FIELD(struct node_section, "volumes", YAML_NODE, volumes, .fields = volume_fields,
          .help = "XFS on loop devices"),
    {.type = YAML_END},
};

enum status lab_check_name(const char *name, struct error *err)
{
    if (topology_name_is_valid(name, LAB_NAME_MAX))
        return STATUS_OK;
    return error_set(err, STATUS_INVALID, "lab name \"%s\" must have 1 to %d " TOPOLOGY_NAME_RULE,
                     name, LAB_NAME_MAX);
}

/* ---- database ---- */

struct lab_settings lab_read_settings(struct arena *arena, const struct yaml_node *mapping,
                                      const char *program, struct yaml_errors *errors)
{
    struct lab_settings settings = {0};

    if (mapping == NULL)
        return settings;
    if (mapping->kind != YAML_MAPPING) {
        yaml_complain(errors, mapping, "settings must be a mapping of name to value");
        return settings;
    }
    settings.names = arena_array(arena, mapping->count + 1, sizeof(char *));
    settings.values = arena_array(arena, mapping->count + 1, sizeof(char *));
    for (size_t i = 0; i < mapping->count; i++) {
        char *name = arena_strdup(arena, mapping->keys[i]->text);

        for (char *letter = name; *letter != '\0'; letter++) /* names have no case */
            *letter = (char) tolower((unsigned char) *letter);
        if (name[strspn(name, "abcdefghijklmnopqrstuvwxyz0123456789_.")] != '\0')
            yaml_complain(errors, mapping->keys[i], "\"%s\" is not a setting of %s", name, program);
        if (mapping->items[i]->kind != YAML_SCALAR || strchr(mapping->items[i]->text, '\n') != NULL)
            yaml_complain(errors, mapping->items[i], "%s must be a single value", name);
        for (size_t j = 0; j < i && errors->count == 0; j++)
            if (strcmp(settings.names[j], name) == 0)
                yaml_complain(errors, mapping->keys[i], "%s is set twice", name);
        settings.names[i] = name;
        settings.values[i] = mapping->items[i]->text;
    }
    settings.count = mapping->count;
    return settings;
}

static void read_pooler(struct arena *arena, const struct yaml_node *section, struct lab_spec *spec,
                        struct yaml_errors *errors)
{
    struct pooler_section pooler = {.port = 6432};

    yaml_read(section, pooler_fields, &pooler, errors);
    if (pooler.port == spec->port)
        yaml_complain(errors, section,
                      "port %d is used by PostgreSQL: the pooler needs a different port",
                      (int) pooler.port);
    spec->pooler.port = pooler.port;
    spec->pooler.settings = lab_read_settings(arena, pooler.settings, "PgBouncer", errors);
}

static void read_database(struct arena *arena, const struct yaml_node *section,
                          struct lab_spec *spec, struct yaml_errors *errors)
{
    struct database_section database = {.port = 5432};

    if (section != NULL)
        yaml_read(section, database_fields, &database, errors);
    if (database.bin != NULL && database.version == 0)
        yaml_complain(errors, section, "bin needs version, the major version of its programs");
    spec->version = database.version != 0 ? database.version : lab_postgres_default(arena);
    spec->port = database.port;
    spec->bin = database.bin;
    spec->stock = database.stock;
    spec->member_space = database.member_space;
    spec->settings = lab_read_settings(arena, database.settings, "PostgreSQL", errors);
    if (database.pooler != NULL)
        read_pooler(arena, database.pooler, spec, errors);
}

/* ---- archive ---- */

struct archive_section {
    const char *tool, *program, *storage;
    const struct yaml_node *backups;
};

static const struct yaml_field backup_fields[] = {
    FIELD(struct lab_spec, "every", YAML_DURATION, archive.backup_every_ms, .required = true,
          .minimum = 1000, .maximum = 86400000, .help = "time between base backups"),
    FIELD(struct lab_spec, "keep", YAML_INTEGER, archive.backup_keep, .minimum = 1, .maximum = 1000,
          .help = "how many are retained"),
    {.type = YAML_END},
};

static const struct yaml_field archive_fields[] = {
    FIELD(struct archive_section, "tool", YAML_TEXT, tool, .required = true,
          .help = "auto takes the first that is installed"),
    FIELD(struct archive_section, "program", YAML_PATH, program, .help = "the archiver's path"),
    FIELD(struct archive_section, "storage", YAML_CHOICE, storage, .choices = "files|s3",
          .help = "s3 needs a node with the role archive"),
    FIELD(struct archive_section, "backups", YAML_NODE, backups, .fields = backup_fields,
          .help = "a schedule; otherwise there is one base backup"),
    {.type = YAML_END},
};

static void read_archive(const struct yaml_node *section, struct lab_spec *spec,
                         struct yaml_errors *errors)
{
    struct archive_section archive = {.storage = "files"};

    yaml_read(section, archive_fields, &archive, errors);
    spec->archive.backup_keep = KEPT_BACKUPS;
    if (archive.backups != NULL)
        yaml_read(archive.backups, backup_fields, spec, errors);
    spec->archive.program = archive.program;
    spec->archive.s3 = strcmp(archive.storage, "s3") == 0;
    spec->archive.any = archive.tool != NULL && strcasecmp(archive.tool, "auto") == 0;
    if (archive.tool != NULL)
        spec->archive.archiver = archiver_find(archive.tool);
    if (archive.tool != NULL && !spec->archive.any && spec->archive.archiver == NULL)
        yaml_complain(errors, yaml_get(section, "tool"),
                      "unknown tool %s, expected one of: auto, wal-g, pgbackrest", archive.tool);
}

/* ---- nodes ---- */

static unsigned read_roles(const struct yaml_node *at, const char *const *names,
                           struct yaml_errors *errors)
{
    unsigned found = 0;

    for (size_t i = 0; names != NULL && names[i] != NULL; i++)
        found |= topology_read_role(errors, at, names[i]);
    if ((found & ROLE_POWER) != 0 && found != ROLE_POWER)
        yaml_complain(errors, at,
                      "the power node cannot have another role: it runs outside the other nodes");
    return found;
}

/* A throughput, or a size for each second; 0 without the key. */
static int64_t read_link(const struct yaml_node *at, const char *text, struct yaml_errors *errors)
{
    struct error error = {0};
    int64_t rate = 0;

    if (text == NULL)
        return 0;
    if (units_size(text, &rate, NULL) != STATUS_OK &&
        units_throughput(text, &rate, &error) != STATUS_OK)
        yaml_complain(errors, at, "link: %s; %s", error.message, error.hint);
    else if (rate < 64 * 1024 || rate > INT64_C(1) << 40)
        yaml_complain(errors, at, "link: %s is out of range, it must be from 64kB/s to 1024GB/s",
                      text);
    return rate;
}

static void check_volumes(const struct yaml_node *at, const struct lab_node *node,
                          struct yaml_errors *errors)
{
    if (node->roles == ROLE_POWER) {
        if (node->system_bytes > 0 || node->memory_bytes > 0 || node->swap_bytes >= 0 ||
            node->cpu_percent > 0 || node->boot_clock_offset_ms > 0 || node->link_rate > 0)
            yaml_complain(errors, at,
                          "the power node cannot have volumes, limits or a clock offset: it is the "
                          "lab's supervisor");
        return;
    }
    /* The agent is outside of every limit, and a client node runs nothing else. */
    if ((node->roles & ROLE_DATABASE) == 0 &&
        (node->memory_bytes > 0 || node->swap_bytes >= 0 || node->cpu_percent > 0))
        yaml_complain(errors, at,
                      "node %s is not a database node: memory, swap and cpu limit PostgreSQL only",
                      node->name);
    if (node->system_bytes == 0)
        yaml_complain(errors, at, "node %s needs volumes: {system: SIZE}", node->name);
    if ((node->roles & ROLE_DATABASE) != 0 && node->data_bytes == 0)
        yaml_complain(errors, at, "node %s needs volumes: {system: SIZE, data: SIZE}", node->name);
    if ((node->roles & ROLE_DATABASE) == 0 && node->wal_bytes > 0)
        yaml_complain(errors, at, "node %s is not a database node: it cannot have a WAL volume",
                      node->name);
}

static void read_node(const struct yaml_node *at, struct lab_node *node, struct yaml_errors *errors)
{
    struct node_section section = {.name = "", .zone = "", .swap = -1};

    yaml_read(at, node_fields, &section, errors);
    if (!topology_name_is_valid(section.name, NODE_NAME_MAX) || strcmp(section.name, "switch") == 0)
        yaml_complain(
            errors, at,
            "node name \"%s\" must not be \"switch\", and must have 1 to %d " TOPOLOGY_NAME_RULE,
            section.name, NODE_NAME_MAX);
    if (!topology_name_is_valid(section.zone, LAB_NAME_MAX))
        yaml_complain(errors, at, "zone \"%s\" must have 1 to %d " TOPOLOGY_NAME_RULE, section.zone,
                      LAB_NAME_MAX);
    *node = (struct lab_node){.name = section.name,
                              .zone = section.zone,
                              .roles = read_roles(at, section.roles, errors),
                              .memory_bytes = section.memory,
                              .swap_bytes = section.swap,
                              .cpu_percent = (int64_t) section.cpu,
                              .boot_clock_offset_ms = section.boot_clock_offset,
                              .link_rate = read_link(yaml_get(at, "link"), section.link, errors)};
    if (section.volumes != NULL)
        yaml_read(section.volumes, volume_fields, node, errors);
    check_volumes(at, node, errors);
}

/* Databases from .1, clients from .11, the power node at .254: the same in every lab. */
static void give_address(struct arena *arena, struct lab_node *node, int *databases, int *others)
{
    int host = POWER_HOST;

    if ((node->roles & ROLE_DATABASE) != 0)
        host = FIRST_DATABASE + (*databases)++;
    else if ((node->roles & ROLE_POWER) == 0)
        host = FIRST_OTHER + (*others)++;
    node->address = arena_printf(arena, "10.77.0.%d", host);
}

static void check_whole(const struct yaml_node *list, const struct lab_spec *spec,
                        struct yaml_errors *errors)
{
    int databases = 0, power = 0, archives = 0;

    for (size_t i = 0; i < spec->node_count; i++) {
        archives += (spec->nodes[i].roles & ROLE_ARCHIVE) != 0;
        databases += (spec->nodes[i].roles & ROLE_DATABASE) != 0;
        power += (spec->nodes[i].roles & ROLE_POWER) != 0;
        for (size_t j = 0; j < i; j++)
            if (strcmp(spec->nodes[i].name, spec->nodes[j].name) == 0)
                yaml_complain(errors, list->items[i], "node %s is already defined",
                              spec->nodes[i].name);
            else if (strcmp(slot_name_of(errors->arena, spec->nodes[i].name),
                            slot_name_of(errors->arena, spec->nodes[j].name)) == 0)
                yaml_complain(errors, list->items[i], "nodes %s and %s have the same slot name",
                              spec->nodes[j].name, spec->nodes[i].name);
    }
    if (databases < 2 || databases > FIRST_OTHER - FIRST_DATABASE)
        yaml_complain(errors, list, "a lab needs 2 to %d database nodes, not %d",
                      FIRST_OTHER - FIRST_DATABASE, databases);
    if (power != 1)
        yaml_complain(errors, list, "a lab needs exactly one power node, not %d", power);
    if (spec->archive.s3 && archives != 1)
        yaml_complain(errors, list,
                      "an archive with storage: s3 needs one node with role archive, not %d",
                      archives);
}

static void read_nodes(struct arena *arena, const struct yaml_node *list, struct lab_spec *spec,
                       struct yaml_errors *errors)
{
    int databases = 0, others = 0;

    if (list->kind != YAML_SEQUENCE || list->count == 0 || list->count > LAB_NODES_MAX) {
        yaml_complain(errors, list, "nodes must be a list of 3 to %d nodes", LAB_NODES_MAX);
        return;
    }
    spec->nodes = arena_array(arena, list->count, sizeof(*spec->nodes));
    spec->node_count = list->count;
    for (size_t i = 0; i < list->count; i++) {
        read_node(list->items[i], &spec->nodes[i], errors);
        give_address(arena, &spec->nodes[i], &databases, &others);
    }
    check_whole(list, spec, errors);
}

/* ---- the whole ---- */

const struct yaml_field lab_file_fields[] = {
    FIELD(struct sections, "schema", YAML_TEXT, schema, .required = true),
    FIELD(struct sections, "name", YAML_TEXT, name, .required = true,
          .help = "1 to 24 letters, digits, _, . and -"),
    FIELD(struct sections, "storage", YAML_CHOICE, storage, .choices = "auto|memory|disk",
          .help =
              "of the volumes; auto (default) is memory if they fit and the host has cgroup v1"),
    FIELD(struct sections, "promise", YAML_NODE, promise, .fields = promise_fields,
          .help = "is copied to the topology; `slots: native` sets up failover slots"),
    FIELD(struct sections, "ha", YAML_NODE, ha, .fields = lab_ha_fields, .help = "the HA manager"),
    FIELD(struct sections, "database", YAML_NODE, database, .fields = database_fields,
          .help = "the same on all members"),
    FIELD(struct sections, "endpoint", YAML_NODE, endpoint, .fields = endpoint_fields,
          .help = "HAProxy's health checks, under Patroni; a missing key has HAProxy's default"),
    FIELD(struct sections, "read-endpoint", YAML_NODE, read_endpoint,
          .fields = read_endpoint_fields, .help = "adds HAProxy's port 5001, under Patroni"),
    FIELD(struct sections, "archive", YAML_NODE, archive, .fields = archive_fields,
          .help = "adds an archive at /mnt"),
    FIELD(struct sections, "load", YAML_NODE, load, .fields = load_fields,
          .help = "the stated load"),
    FIELD(struct sections, "kernel", YAML_NODE, kernel,
          .help = "settings net.ipv4.tcp_* of the members"),
    FIELD(struct sections, "nodes", YAML_NODE, nodes, .fields = node_fields, .list = true,
          .required = true, .help = "up to 16"),
    {.type = YAML_END},
};

static void read_consumers(const struct sections *sections, struct lab_spec *spec,
                           struct yaml_errors *errors)
{
    spec->consumers.has_staleness = yaml_get(sections->promise, "staleness") != NULL;
    if (promises_permanent_slots(&spec->consumers) && spec->ha.daemon == NULL)
        yaml_complain(errors, sections->promise, "slots: %s needs that HA manager",
                      spec->consumers.slots);
    if (sections->read_endpoint != NULL)
        yaml_read(sections->read_endpoint, read_endpoint_fields, spec, errors);
    if (spec->read_check != NULL &&
        (spec->read_check[0] != '/' || strpbrk(spec->read_check, " \t\r\n#'\"\\") != NULL))
        yaml_complain(errors, sections->read_endpoint, "check must be a path such as /replica");
}

/* With the section, a key that is left out has HAProxy's own default. */
static void read_endpoint(const struct yaml_node *section, struct lab_spec *spec,
                          struct yaml_errors *errors)
{
    if (section == NULL) {
        spec->endpoint = (struct lab_health_check){
            .interval_ms = 1000, .fast_interval_ms = 500, .rise = 3, .fall = 3};
        return;
    }
    spec->endpoint = (struct lab_health_check){.interval_ms = 2000, .rise = 2, .fall = 3};
    yaml_read(section, endpoint_fields, spec, errors);
    if (spec->endpoint.fast_interval_ms == 0)
        spec->endpoint.fast_interval_ms = spec->endpoint.interval_ms;
    if (spec->ha.daemon == NULL)
        yaml_complain(errors, section, "endpoint needs Patroni, since only its lab has HAProxy");
}

static void read_load(const struct yaml_node *section, struct lab_spec *spec,
                      struct yaml_errors *errors)
{
    struct error error = {0};
    int64_t rate = 0;

    if (section != NULL)
        yaml_read(section, load_fields, spec, errors);
    if (spec->load.wal_rate != NULL &&
        units_throughput(spec->load.wal_rate, &rate, &error) != STATUS_OK)
        yaml_complain(errors, section, "wal-rate: %s; %s", error.message, error.hint);
}

/* Other settings could be those of the host. */
static void read_kernel(struct arena *arena, const struct yaml_node *section, struct lab_spec *spec,
                        struct yaml_errors *errors)
{
    spec->kernel = lab_read_settings(arena, section, "the kernel", errors);
    for (size_t i = 0; i < spec->kernel.count; i++)
        if (strncmp(spec->kernel.names[i], "net.ipv4.tcp_", strlen("net.ipv4.tcp_")) != 0)
            yaml_complain(errors, section->keys[i], "%s: a lab can set only net.ipv4.tcp_*",
                          spec->kernel.names[i]);
}

static void read_root(struct arena *arena, const struct yaml_node *root, const char *manager,
                      struct lab_spec *spec, struct yaml_errors *errors)
{
    struct sections sections = {.storage = "auto"};

    yaml_read(root, lab_file_fields, &sections, errors);
    if (sections.schema != NULL && strcmp(sections.schema, "ordeal/lab-1") != 0)
        yaml_complain(errors, yaml_get(root, "schema"), "unknown schema %s, expected ordeal/lab-1",
                      sections.schema);
    if (sections.name != NULL && !topology_name_is_valid(sections.name, LAB_NAME_MAX))
        yaml_complain(errors, yaml_get(root, "name"), "name must have 1 to %d " TOPOLOGY_NAME_RULE,
                      LAB_NAME_MAX);
    spec->name = sections.name;
    spec->storage = sections.storage;
    if (sections.promise != NULL)
        yaml_read(sections.promise, promise_fields, spec, errors);
    service_promise_read(&spec->service, errors);
    read_database(arena, sections.database, spec, errors);
    if (sections.archive != NULL)
        read_archive(sections.archive, spec, errors);
    if (sections.nodes != NULL)
        read_nodes(arena, sections.nodes, spec, errors);
    lab_read_ha(arena, root, manager, spec, errors);
    read_endpoint(sections.endpoint, spec, errors);
    read_consumers(&sections, spec, errors);
    read_load(sections.load, spec, errors);
    read_kernel(arena, sections.kernel, spec, errors);
}

struct lab_spec *lab_spec_read(struct arena *arena, const char *path, const struct yaml_node *root,
                               const char *manager, struct yaml_errors *errors)
{
    struct lab_spec *spec = arena_alloc(arena, sizeof(*spec));

    *spec = (struct lab_spec){.file = arena_strdup(arena, path),
                              .durability = "quorum",
                              .ha = {.manager = "manual",
                                     .fence = "control",
                                     .promote = "safe",
                                     .rebuild = "primary",
                                     .management_network = true,
                                     .detect_ms = 1000}};
    read_root(arena, root, manager, spec, errors);
    return spec;
}

enum status lab_spec_load(struct arena *arena, const char *path, struct lab_choice choice,
                          struct lab_spec **ret_spec, struct yaml_errors *errors, struct error *err)
{
    struct yaml_node *root = NULL;
    enum status status = lab_check_manager(choice.manager, err);

    if (status == STATUS_OK)
        status = yaml_load(arena, path, &root, errors, err);
    if (status != STATUS_OK)
        return status;
    struct lab_spec *spec = lab_spec_read(arena, path, root, choice.manager, errors);
    if (errors->count > 0)
        return error_set(err, STATUS_INVALID, "%s has %zu %s", path, errors->count,
                         errors->count == 1 ? "error" : "errors");
    if (choice.name != NULL) {
        status = lab_check_name(choice.name, err);
        spec->name = arena_strdup(arena, choice.name);
    }
    if (status == STATUS_OK)
        *ret_spec = spec;
    return status;
}

const struct lab_node *lab_spec_node(const struct lab_spec *spec, const char *name)
{
    for (size_t i = 0; i < spec->node_count; i++)
        if (strcmp(spec->nodes[i].name, name) == 0)
            return &spec->nodes[i];
    return NULL;
}

const struct lab_node *lab_first(const struct lab_spec *spec, enum topology_role role)
{
    for (size_t i = 0; i < spec->node_count; i++)
        if ((spec->nodes[i].roles & (unsigned) role) != 0)
            return &spec->nodes[i];
    return NULL;
}

size_t lab_count(const struct lab_spec *spec, enum topology_role role)
{
    size_t count = 0;

    for (size_t i = 0; i < spec->node_count; i++)
        count += (spec->nodes[i].roles & (unsigned) role) != 0;
    return count;
}

const char *lab_bin(struct arena *arena, const struct lab_spec *spec)
{
    return spec->upgrade_bin != NULL ? NODE_BIN : lab_host_bin(arena, spec);
}

const char *lab_host_bin(struct arena *arena, const struct lab_spec *spec)
{
    const char *bin = spec->bin != NULL ? spec->bin : lab_postgres_find(arena, (int) spec->version);

    return bin != NULL ? bin
                       : arena_printf(arena, "/usr/lib/postgresql/%d/bin", (int) spec->version);
}

/* The archiver's program as the nodes see it. */
static const char *lab_archiver(struct arena *arena, const struct lab_spec *spec)
{
    const char *slash = strrchr(spec->archive.program, '/');

    return arena_printf(arena, NODE_ARCHIVER "%s", slash);
}

struct archive_use lab_archive_use(struct arena *arena, const struct lab_spec *spec)
{
    return (struct archive_use){
        .archiver = spec->archive.archiver,
        .program = lab_archiver(arena, spec),
        .config = arena_printf(arena, NODE_SYSTEM "/%s", spec->archive.archiver->config_name),
        .stanza = ARCHIVE_STANZA,
        .data = lab_data(arena, spec)};
}

const char *lab_data(struct arena *arena, const struct lab_spec *spec)
{
    return arena_printf(arena, NODE_DATA "/%d/main", (int) spec->version);
}

int64_t lab_swap_bytes(const struct lab_spec *spec)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < spec->node_count; i++)
        bytes += spec->nodes[i].swap_bytes > 0 ? spec->nodes[i].swap_bytes : 0;
    return bytes;
}

int64_t lab_volume_bytes(const struct lab_spec *spec)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < spec->node_count; i++)
        bytes += spec->nodes[i].system_bytes + spec->nodes[i].data_bytes + spec->nodes[i].wal_bytes;
    return bytes;
}

bool lab_in_memory(const struct lab_spec *spec)
{
    return strcmp(spec->storage, "memory") == 0;
}

const char *lab_cgroup(struct arena *arena, const char *lab, const char *node, const char *what)
{
    return arena_printf(arena, "ordeal-%s%s%s%s%s", lab, node != NULL ? "/" : "",
                        node != NULL ? node : "", what != NULL ? "/" : "",
                        what != NULL ? what : "");
}

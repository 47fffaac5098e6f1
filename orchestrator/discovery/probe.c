/* SPDX-License-Identifier: MIT */
#include "orchestrator/discovery/probe.h"

#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/list.h"
#include "lib/os/daemon_config.h"
#include "lib/os/host_lookup.h"

static const char probe_host_sh[] = {
#embed "probe_host.sh"
    , 0};
static const char probe_names_sh[] = {
#embed "probe_names.sh"
    , 0};
static const char probe_storage_sh[] = {
#embed "probe_storage.sh"
    , 0};
static const char archive_command_sh[] = {
#embed "archive_command.sh"
    , 0};
static const char probe_archive_sh[] = {
#embed "probe_archive.sh"
    , 0};
static const char probe_dcs_sh[] = {
#embed "probe_dcs.sh"
    , 0};
static const char probe_paths_sh[] = {
#embed "probe_paths.sh"
    , 0};

const char *probe_script(struct arena *arena, enum probe probe)
{
    static const char *const scripts[] = {
        [PROBE_HOST] = probe_host_sh,       [PROBE_NAMES] = probe_names_sh,
        [PROBE_STORAGE] = probe_storage_sh, [PROBE_ARCHIVE] = probe_archive_sh,
        [PROBE_DCS] = probe_dcs_sh,         [PROBE_PATHS] = probe_paths_sh};

    return daemon_config_script(
        arena, arena_printf(arena, "%s%s", probe == PROBE_ARCHIVE ? archive_command_sh : "",
                            scripts[probe]));
}

struct record {
    struct arena *arena;
    struct found_host *host;
    struct texts fields;
    size_t next;
};

static const char *field(struct record *record)
{
    return texts_at(record->fields, record->next++);
}

static const char *optional_field(struct record *record)
{
    const char *text = field(record);

    return text[0] != '\0' ? text : NULL;
}

static void read_host(struct record *record)
{
    record->host->hostname = field(record);
    record->host->identity = field(record);
    record->host->login_cgroup = field(record);
}

static void read_address(struct record *record)
{
    const char *address = found_address_text(record->arena, field(record));

    if (host_is_numeric(address) && !host_is_loopback(address))
        texts_include(record->arena, &record->host->addresses, address);
}

static void read_added(struct record *record)
{
    texts_include(record->arena, &record->host->added,
                  found_address_text(record->arena, field(record)));
}

static void read_daemon(struct record *record)
{
    texts_include(record->arena, &record->host->daemons, field(record));
}

static void read_dcs_server(struct record *record)
{
    texts_include(record->arena, &record->host->dcs_servers,
                  found_target_read(record->arena, field(record)).host);
}

static void read_listener(struct record *record)
{
    texts_include(record->arena, &record->host->ports, field(record));
}

static void read_haproxy(struct record *record)
{
    struct texts *fields = &record->fields; /* the line itself may contain tabs */
    struct texts line = {fields->count - 1, fields->items + 1};

    LIST_ADD(record->arena, record->host->haproxy, texts_join(record->arena, line, " "));
}

static void read_server(struct record *record)
{
    struct found_host *host = record->host;

    struct found_server *server = LIST_ADD(record->arena, host->servers);
    server->port = strtol(field(record), NULL, 10);
    server->data = field(record);
    server->real_data = field(record);
    server->bin = field(record);
    server->version = strtol(field(record), NULL, 10);
    server->owner = field(record);
    server->cgroup = field(record);
    server->manager_file = optional_field(record);
    server->container_data = optional_field(record);
}

static void read_lookup(struct record *record)
{
    struct found_lookup *lookup = arena_alloc(record->arena, sizeof *lookup);

    lookup->host = field(record);
    lookup->address = found_address_text(record->arena, field(record));
    lookup->source = optional_field(record);
    while (record->next < record->fields.count)
        texts_include(record->arena, &lookup->names, field(record));
    lookup->next = record->host->lookups;
    record->host->lookups = lookup;
}

static struct found_volume *volume_field(struct record *record)
{
    return strcmp(field(record), "wal") == 0 ? &record->host->wal : &record->host->data;
}

static void read_volume(struct record *record)
{
    struct found_volume *volume = volume_field(record);

    volume->mount_point = field(record);
    volume->type = field(record);
    volume->file_system = field(record);
}

static void read_disk(struct record *record)
{
    struct found_volume *volume = volume_field(record);
    const char *text = field(record), *model = optional_field(record);
    const char *firmware = optional_field(record);

    if (model != NULL)
        text = arena_printf(record->arena, "%s: %s", text, model);
    if (firmware != NULL)
        text = arena_printf(record->arena, "%s, firmware %s", text, firmware);
    texts_include(record->arena, &volume->disks, text);
}

static void read_protected(struct record *record)
{
    struct found_volume *volumes[] = {&record->host->data, &record->host->wal};
    const char *path = field(record), *file_system = field(record);

    for (size_t i = 0; i < countof(volumes); i++)
        if (volumes[i]->shared_with == NULL && text_equals(volumes[i]->file_system, file_system))
            volumes[i]->shared_with = path;
}

static void read_archiver(struct record *record)
{
    struct found_archiver *archiver = &record->host->archiver;

    archiver->tool = optional_field(record);
    archiver->program = optional_field(record);
    archiver->config = optional_field(record);
    archiver->stanza = optional_field(record);
    archiver->wrapper = optional_field(record);
    texts_include(record->arena, &archiver->needed, archiver->program);
    texts_include(record->arena, &archiver->needed, archiver->config);
}

static void read_prefix(struct record *record)
{
    while (record->next < record->fields.count)
        LIST_ADD(record->arena, record->host->archiver.prefix, field(record));
}

static void read_needed(struct record *record)
{
    while (record->next < record->fields.count)
        texts_include(record->arena, &record->host->archiver.needed, field(record));
}

static void read_inherited(struct record *record)
{
    record->host->archiver.inherited = optional_field(record);
}

static void read_repository(struct record *record)
{
    const char *path = field(record);

    record->host->archiver.repository = path[0] == '/' && strpbrk(path, "$`") == NULL ? path : NULL;
}

static void read_obstacle(struct record *record)
{
    texts_include(record->arena, &record->host->archiver.obstacles, field(record));
}

static void read_path(struct record *record)
{
    struct found_path *path = arena_alloc(record->arena, sizeof *path);

    path->path = field(record);
    path->identity = field(record);
    path->next = record->host->paths;
    record->host->paths = path;
}

static const struct {
    const char *kind;
    void (*read)(struct record *record);
} readers[] = {
    {"host", read_host},           {"address", read_address},
    {"daemon", read_daemon},       {"haproxy", read_haproxy},
    {"server", read_server},       {"lookup", read_lookup},
    {"volume", read_volume},       {"disk", read_disk},
    {"archiver", read_archiver},   {"protected", read_protected},
    {"obstacle", read_obstacle},   {"repository", read_repository},
    {"path", read_path},           {"listener", read_listener},
    {"added", read_added},         {"dcs-server", read_dcs_server},
    {"prefix", read_prefix},       {"needed", read_needed},
    {"inherited", read_inherited},
};

void probe_read(struct arena *arena, const char *output, struct found_host *host)
{
    struct texts lines = texts_words(arena, output, "\n");

    for (size_t i = 0; i < lines.count; i++) {
        struct record record = {arena, host, texts_split(arena, lines.items[i], "\t"), 0};
        const char *kind = field(&record);

        for (size_t j = 0; j < countof(readers); j++)
            if (strcmp(kind, readers[j].kind) == 0)
                readers[j].read(&record);
    }
}

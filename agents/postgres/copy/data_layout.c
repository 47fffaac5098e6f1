/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/data_layout.h"

#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"

/* ---- names ---- */

bool data_layout_owns_in_tablespace(const struct data_layout *layout, const char *name)
{
    return pg_is_tablespace_entry(name, layout->session->database.version);
}

bool data_layout_leads_to_data(const struct data_layout *layout, const char *path)
{
    const char *oid;
    json_t *location;

    json_object_foreach(layout->tablespaces, oid, location)
    {
        if (path_is_within(tree_resolved(layout->arena, json_string_value(location)), path))
            return true;
    }
    return path_is_within(layout->wal, path);
}

/* ---- what is on disk ---- */

static const char *path_of(const struct data_layout *layout, const char *name)
{
    return tree_path(layout->arena, layout->data, name);
}

static void add_obstacle(struct data_layout *layout, const char *path, const char *why)
{
    json_array_append_new(layout->obstacles,
                          json_lossy_string(arena_printf(layout->arena, "%s %s", path, why)));
}

static void add_link(struct data_layout *layout, const char *name)
{
    const char *path = path_of(layout, name), *text = tree_link(layout->arena, path);
    struct stat info;
    bool directory = strcmp(name, "pg_wal") == 0 ||
                     (stat(path, &info) == 0 && S_ISDIR(info.st_mode)) ||
                     json_flag(json_object_get(layout->links, name), "directory", false);

    if (text == NULL ||
        json_object_set_new(layout->links, name,
                            json_pack("{s:s, s:b}", "text", text, "directory", directory)) != 0)
        add_obstacle(layout, path, "is a symbolic link whose name or target is not valid UTF-8");
}

static void read_tablespaces(struct data_layout *layout)
{
    const char *directory = path_of(layout, "pg_tblspc");

    for (const char *const *oid = tree_names(layout->arena, directory); *oid != NULL; oid++) {
        const char *path = tree_path(layout->arena, directory, *oid);
        const char *text = tree_link(layout->arena, path);

        if (text != NULL && strstr(text, "/" STAGING_NAME) == NULL)
            json_object_set_new(
                layout->tablespaces, *oid,
                json_string(text[0] == '/' ? text : tree_resolved(layout->arena, path)));
    }
}

/* One of the server's own entries, and one level below it, where the databases are. */
static void read_own(struct data_layout *layout, const char *name, bool top)
{
    struct arena *arena = layout->arena;
    const char *path = path_of(layout, name);
    bool may_be_elsewhere = pg_is_linkable_entry(name) || strcmp(name, "base/pgsql_tmp") == 0;
    mode_t type = tree_type(path);

    if (type == S_IFLNK)
        add_link(layout, name);
    if (type == S_IFLNK && !may_be_elsewhere)
        add_obstacle(layout, path, "is a symbolic link, which pg_basebackup leaves out");
    if (type != S_IFDIR || may_be_elsewhere || strcmp(name, "pg_tblspc") == 0)
        return;
    if (!top && tree_is_mount_point(path))
        add_obstacle(layout, path, "is a mount point among the server's files");
    if (data_layout_leads_to_data(layout, path))
        add_obstacle(layout, path, "holds a tablespace or the WAL among the server's files");
    for (const char *const *entry = tree_names(arena, path); top && *entry != NULL; entry++)
        read_own(layout, tree_path(arena, name, *entry), false);
}

static void read_other(struct data_layout *layout, const char *name)
{
    struct arena *arena = layout->arena;
    const char *path = path_of(layout, name);
    mode_t type = tree_type(path);

    if (type == S_IFLNK)
        add_link(layout, name);
    if ((type != S_IFREG && type != S_IFDIR) || data_layout_leads_to_data(layout, path))
        return;
    if (faccessat(AT_FDCWD, path, type == S_IFDIR ? R_OK | X_OK : R_OK, AT_EACCESS) != 0) {
        if (tree_type(path) != 0)
            add_obstacle(layout, path, "cannot be read by the server, so pg_basebackup fails");
        return;
    }
    if (tree_is_mount_point(path))
        layout->shared = path;
    else if (type == S_IFREG &&
             NAME_MATCHES(name, "*.conf", "*.crt", "*.key", "*.pem", "*.crl", "*.keytab"))
        json_object_set_new(layout->files, name, json_true());
    for (const char *const *entry = tree_names(arena, path); *entry != NULL; entry++)
        read_other(layout, tree_path(arena, name, *entry));
}

static void find_shared(struct data_layout *layout, const char *directory, bool is_wal)
{
    for (const char *const *name = tree_names(layout->arena, directory); *name != NULL; name++)
        if (!(is_wal ? pg_is_wal_entry(*name) : data_layout_owns_in_tablespace(layout, *name)))
            layout->shared = tree_path(layout->arena, directory, *name);
}

static const char *link_target(const struct data_layout *layout, const char *name)
{
    struct arena *arena = layout->arena;
    const char *path = path_of(layout, name);
    const char *text = json_text(json_object_get(layout->links, name), "text", path);

    return tree_resolved(arena,
                         text[0] == '/' ? text : tree_path(arena, tree_parent(arena, path), text));
}

static void read_disk(struct data_layout *layout)
{
    const char *oid;
    json_t *location;

    read_tablespaces(layout);
    if (tree_type(path_of(layout, "pg_wal")) == S_IFLNK)
        add_link(layout, "pg_wal");
    layout->wal = link_target(layout, "pg_wal");
    for (const char *const *name = tree_names(layout->arena, layout->data); *name != NULL; name++)
        if (pg_is_data_entry(*name))
            read_own(layout, *name, true);
        else if (!NAME_MATCHES(*name, STAGING_NAME "*"))
            read_other(layout, *name);
    if (json_object_get(layout->links, "pg_wal") != NULL || tree_is_mount_point(layout->wal))
        find_shared(layout, layout->wal, true);
    json_object_foreach(layout->tablespaces, oid, location)
    {
        find_shared(layout, json_string_value(location), false);
    }
}

/* ---- the record ---- */

static const char *record_path(struct arena *arena, const struct session *session)
{
    return tree_path(arena, session->spool, "data-layout.json");
}

static json_t *section(struct arena *arena, const json_t *record, const char *name)
{
    const json_t *found = json_object_get(record, name);

    return json_own(arena, json_is_object(found) ? json_deep_copy(found) : json_object());
}

static enum status read_with(struct arena *arena, const struct session *session,
                             const json_t *record, struct data_layout *layout, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};

    *layout = (struct data_layout){.arena = arena,
                                   .session = session,
                                   .data = tree_resolved(arena, session->database.data),
                                   .links = section(arena, record, "links"),
                                   .tablespaces = section(arena, record, "tablespaces"),
                                   .files = section(arena, record, "files"),
                                   .mounts = section(arena, record, "mounts"),
                                   .obstacles = json_own(arena, json_array())};
    TRY(acting_begin(session, &acting, err));
    read_disk(layout);
    return STATUS_OK;
}

enum status data_layout_read(struct arena *arena, const struct session *session,
                             struct data_layout *ret_layout, struct error *err)
{
    const char *path = record_path(arena, session);
    OWNED_JSON json_t *record = NULL;

    if (!file_is_absent(path))
        TRY(json_read_file(path, &record, err));
    return read_with(arena, session, record, ret_layout, err);
}

enum status data_layout_record(const struct data_layout *layout, struct error *err)
{
    OWNED_JSON json_t *record =
        json_pack("{s:O, s:O, s:O, s:O}", "links", layout->links, "tablespaces",
                  layout->tablespaces, "files", layout->files, "mounts", layout->mounts);

    return json_write_file(record_path(layout->arena, layout->session), record, err);
}

bool data_layout_is_needed(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (!session->is_database || access(record_path(arena, session), F_OK) != 0)
        return false;
    return postgres_half_restored(session) ||
           (access(tree_path(arena, session->database.data, "PG_VERSION"), F_OK) != 0 &&
            errno == ENOENT);
}

/* ---- the preflight ---- */

static const char *add_mount(const struct data_layout *layout, const char *directory)
{
    const char *path = tree_resolved(layout->arena, directory);

    while (strlen(path) > 1 && !tree_is_mount_point(path))
        path = tree_parent(layout->arena, path);
    if (strlen(path) > 1)
        json_object_set_new(layout->mounts, path, json_true());
    return path;
}

static json_t *survey_volumes(const struct data_layout *layout)
{
    const char *given = layout->session->database.data, *volume = add_mount(layout, layout->data);
    json_t *outside = json_array(), *location;
    const char *oid;

    add_mount(layout, layout->wal);
    if (tree_type(given) == S_IFLNK &&
        strcmp(add_mount(layout, tree_parent(layout->arena, given)), volume) != 0)
        json_array_append_new(outside, json_sprintf("the symbolic link %s", given));
    json_object_foreach(layout->tablespaces, oid, location)
    {
        if (strcmp(add_mount(layout, json_string_value(location)), volume) != 0)
            json_array_append_new(
                outside, json_sprintf("the tablespace in %s", json_string_value(location)));
    }
    return outside;
}

static void add_named(const struct data_layout *layout, const char *file)
{
    struct arena *arena = layout->arena;
    const char *path = file[0] == '/' ? file : path_of(layout, file);
    const char *directory = tree_resolved(arena, tree_parent(arena, path));

    if (tree_type(path) == S_IFREG && path_is_within(directory, layout->data))
        json_object_set_new(layout->files,
                            tree_path(arena, directory, path_base(path)) + strlen(layout->data) + 1,
                            json_true());
}

enum status data_layout_survey(struct arena *arena, const struct session *session,
                               const json_t *named, struct data_layout *ret_layout,
                               struct error *err)
{
    TRY(read_with(arena, session, NULL, ret_layout, err));
    for (size_t i = 0; i < json_array_size(named); i++)
        add_named(ret_layout, json_string_value(json_array_get(named, i)));
    ret_layout->outside = json_own(arena, survey_volumes(ret_layout));
    return data_layout_record(ret_layout, err);
}

/* ---- putting it back ---- */

/* After a boot without its disks a node has empty directories, and has lost nothing. */
static enum status require_mounts(const struct data_layout *layout, struct error *err)
{
    const char *point;
    json_t *value;

    json_object_foreach(layout->mounts, point, value)
    {
        if (!tree_is_mount_point(point))
            return error_set(err, STATUS_REFUSED,
                             "%s, which holds data of the server, is not mounted", point);
    }
    return STATUS_OK;
}

static enum status create_missing(const struct data_layout *layout, const char *directory,
                                  struct error *err)
{
    const char *path = tree_resolved(layout->arena, directory);

    if (tree_type(path) != 0)
        return STATUS_OK;
    enum status status = postgres_files_create_all(layout->arena, layout->session,
                                                   tree_parent(layout->arena, path), err);
    return status == STATUS_OK ? postgres_files_create(layout->session, path, err) : status;
}

enum status data_layout_prepare(const struct data_layout *layout, struct error *err)
{
    const char *name;
    json_t *value;
    enum status status = require_mounts(layout, err);

    if (status == STATUS_OK)
        status = create_missing(layout, layout->data, err);
    if (status == STATUS_OK) /* the top of a new file system is root's */
        status = postgres_files_create(layout->session, layout->data, err);
    json_object_foreach(layout->links, name, value)
    {
        if (status == STATUS_OK && json_flag(value, "directory", false))
            status = create_missing(layout, link_target(layout, name), err);
    }
    json_object_foreach(layout->tablespaces, name, value)
    {
        if (status == STATUS_OK)
            status = create_missing(layout, json_string_value(value), err);
    }
    return status;
}

enum status data_layout_relink(const struct data_layout *layout, struct error *err)
{
    const char *name;
    json_t *link;

    json_object_foreach(layout->links, name, link)
    {
        TRY(tree_set_link(path_of(layout, name), json_text(link, "text", ""), err));
    }
    return STATUS_OK;
}

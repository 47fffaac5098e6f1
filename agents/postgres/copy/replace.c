/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/replace.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/postgres/copy/other_files.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/file.h"
#include "lib/base/kill_point.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/data/list.h"

static constexpr int64_t MIB = 1048576;

/* A directory that receives some of the copy. */
struct part {
    enum { PART_DATA, PART_WAL, PART_TABLESPACE } kind;
    const char *directory, *staging; /* staging may be NULL */
    const char *oid;
    int64_t bytes; /* of the source */
    dev_t device;
};

struct work {
    const struct replacement *replacement;
    const struct data_layout *layout;
    struct arena *arena;
    size_t count;
    struct part *items; /* the data directory first */
};

typedef enum status part_action(const struct work *work, const struct part *part,
                                struct error *err);

/* ---- paths ---- */

const char *replace_staging(const struct data_layout *layout)
{
    return tree_path(layout->arena, layout->data, STAGING_NAME);
}

const char *replace_wal_staging(const struct data_layout *layout)
{
    bool apart =
        json_object_get(layout->links, "pg_wal") != NULL || tree_is_mount_point(layout->wal);

    return apart ? tree_path(layout->arena, layout->wal, STAGING_NAME "-wal") : NULL;
}

const char *replace_tablespace_staging(const struct data_layout *layout, const char *oid)
{
    const char *location = json_text(layout->tablespaces, oid, NULL);

    return location == NULL ? NULL
                            : arena_printf(layout->arena, "%s/" STAGING_NAME "-%s", location, oid);
}

/* The data directory is given as "PATH" or "--name=PATH". */
static const char *redirect(const struct data_layout *layout, const char *word)
{
    const char *equals = word[0] == '-' ? strchr(word, '=') : NULL;
    const char *value = equals != NULL ? equals + 1 : word;

    if (strcmp(value, layout->session->database.data) != 0)
        return word;
    return arena_printf(layout->arena, "%.*s%s", (int) (value - word), word,
                        replace_staging(layout));
}

const char *const *replace_fetch_argv(const struct data_layout *layout, struct texts words)
{
    const char **argv = arena_array(layout->arena, words.count + 1, sizeof *argv);

    for (size_t i = 0; i < words.count; i++)
        argv[i] = redirect(layout, words.items[i]);
    return argv;
}

enum status replace_finish(const struct session *session, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (unlink(postgres_files_marker(arena, session)) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s", postgres_files_marker(arena, session));
    return STATUS_OK;
}

/* ---- the parts ---- */

static json_t *source_tablespaces(const struct work *work)
{
    return json_object_get(work->replacement->source, "tablespaces");
}

/* A tablespace that the member does not know goes where the source has it, if that is free. */
static enum status adopt_tablespace(const struct work *work, const char *oid, const char *location,
                                    struct error *err)
{
    const char *own = json_text(work->layout->tablespaces, oid, NULL);

    if (own != NULL && work->replacement->from_archive && strcmp(own, location) != 0)
        return error_set(err, STATUS_REFUSED,
                         "the archiver would restore the tablespace in %s to %s", own, location);
    if (own != NULL)
        return STATUS_OK;
    for (const char *const *name = tree_names(work->arena, location); *name != NULL; name++)
        if (data_layout_owns_in_tablespace(work->layout, *name))
            return error_set(err, STATUS_REFUSED,
                             "%s/%s exists, and is not known to be this member's", location, *name);
    json_object_set_new(work->layout->tablespaces, oid, json_string(location));
    return STATUS_OK;
}

static enum status adopt_tablespaces(const struct work *work, struct error *err)
{
    const char *oid;
    json_t *tablespace;

    json_object_foreach(source_tablespaces(work), oid, tablespace)
    {
        TRY(adopt_tablespace(work, oid, json_text(tablespace, "location", ""), err));
    }
    return STATUS_OK;
}

static void add_part(struct work *work, struct part part)
{
    struct stat info;

    if (stat(part.directory, &info) == 0)
        part.device = info.st_dev;
    else if (work->count > 0)
        part.device = work->items[0].device;
    *LIST_ADD(work->arena, *work) = part;
}

static void list_parts(struct work *work)
{
    const struct data_layout *layout = work->layout;
    const json_t *source = work->replacement->source;
    const char *oid;
    json_t *location;

    add_part(work, (struct part){.kind = PART_DATA,
                                 .directory = layout->data,
                                 .staging = replace_staging(layout),
                                 .bytes = json_number(source, "data_bytes", 0)});
    add_part(work, (struct part){.kind = PART_WAL,
                                 .directory = layout->wal,
                                 .staging = replace_wal_staging(layout),
                                 .bytes = json_number(source, "wal_bytes", 0)});
    json_object_foreach(layout->tablespaces, oid, location)
    {
        const json_t *theirs = json_object_get(source_tablespaces(work), oid);

        add_part(work, (struct part){.kind = PART_TABLESPACE,
                                     .directory = json_string_value(location),
                                     .staging = replace_tablespace_staging(layout, oid),
                                     .oid = oid,
                                     .bytes = json_number(theirs, "bytes", 0)});
    }
}

static enum status each_part(const struct work *work, part_action *action, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};
    enum status status = acting_begin(work->layout->session, &acting, err);

    for (size_t i = 0; status == STATUS_OK && i < work->count; i++)
        status = action(work, &work->items[i], err);
    return status;
}

/* ---- the old data ---- */

static void add_contents(struct arena *arena, const char *directory, json_t *paths)
{
    for (const char *const *name = tree_names(arena, directory); *name != NULL; name++)
        if (strcmp(*name, LOST_AND_FOUND) != 0)
            json_array_append_new(paths, json_string(tree_path(arena, directory, *name)));
}

static bool is_old(const struct work *work, const struct part *part, const char *name)
{
    if (part->kind == PART_DATA)
        return pg_is_data_entry(name) && strcmp(name, "pg_wal") != 0;
    if (part->kind == PART_WAL)
        return pg_is_wal_entry(name) && !work->replacement->keep_wal;
    return data_layout_owns_in_tablespace(work->layout, name);
}

/* Paths of the server's own files. Links stay, and so does whatever they lead to. */
static json_t *old_data(const struct work *work, const struct part *part)
{
    json_t *paths = json_own(work->arena, json_array());

    for (const char *const *name = tree_names(work->arena, part->directory); *name != NULL;
         name++) {
        const char *path = tree_path(work->arena, part->directory, *name);

        if (!is_old(work, part, *name))
            continue;
        if (tree_is_mount_point(path))
            add_contents(work->arena, path, paths);
        else if (tree_type(path) != S_IFLNK)
            json_array_append_new(paths, json_string(path));
    }
    return paths;
}

static enum status remove_old(const struct work *work, const struct part *part, struct error *err)
{
    const json_t *paths = old_data(work, part);
    for (size_t i = 0; i < json_array_size(paths); i++)
        TRY(tree_remove(json_string_value(json_array_get(paths, i)), err));
    return STATUS_OK;
}

static enum status give_up_old(const struct work *work, struct error *err)
{
    const struct session *session = work->layout->session;

    TRY(postgres_write_file(session, postgres_files_marker(work->arena, session), "", 0, err));
    KILL_POINT("before-removing-data");
    return each_part(work, remove_old, err);
}

/* ---- before anything is deleted ---- */

static enum status remove_staging(const struct work *, const struct part *part, struct error *err)
{
    return part->staging != NULL ? tree_remove(part->staging, err) : STATUS_OK;
}

static enum status require_writable(const struct work *work, const struct part *part,
                                    struct error *err)
{
    if (part->staging != NULL && faccessat(AT_FDCWD, part->directory, W_OK | X_OK, AT_EACCESS) != 0)
        return error_set(err, STATUS_REFUSED, "user %s cannot write to %s: %s",
                         work->layout->session->database.owner, part->directory, strerror(errno));
    return STATUS_OK;
}

static int64_t free_bytes(const struct part *part)
{
    struct statvfs info;

    return statvfs(part->directory, &info) == 0 ? (int64_t) (info.f_bavail * info.f_frsize)
                                                : INT64_MAX / 2;
}

/* Does the archiver put this part into the data directory's copy, from where it is moved? */
static bool passes_through(const struct work *work, const struct part *part)
{
    return part->kind == PART_TABLESPACE && work->replacement->from_archive &&
           json_flag(work->layout->session->archive, "stages_tablespaces", false);
}

static bool takes_room(const struct work *work, const struct part *part, dev_t device)
{
    return part->device == device ||
           (work->items[0].device == device && passes_through(work, part));
}

/* What the copy puts on the file system of that part. */
static int64_t needed_bytes(const struct work *work, const struct part *part, bool with_wal)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < work->count; i++)
        if (takes_room(work, &work->items[i], part->device) &&
            (with_wal || work->items[i].kind != PART_WAL))
            bytes += work->items[i].bytes;
    return bytes;
}

static int64_t old_bytes(const struct work *work, const struct part *part)
{
    int64_t bytes = 0;

    for (size_t i = 0; i < work->count; i++) {
        const json_t *paths =
            work->items[i].device == part->device ? old_data(work, &work->items[i]) : NULL;

        for (size_t j = 0; j < json_array_size(paths); j++)
            bytes += tree_bytes(json_string_value(json_array_get(paths, j)));
    }
    return bytes;
}

/* With a tenth to spare, and room for as much WAL as the source holds. */
static bool fits_beside(const struct work *work, const struct part *part)
{
    return free_bytes(part) > needed_bytes(work, part, true) / 10 * 11;
}

static enum status require_space(const struct work *work, const struct part *part,
                                 struct error *err)
{
    int64_t needed = needed_bytes(work, part, false);
    int64_t room = fits_beside(work, part) ? needed : free_bytes(part) + old_bytes(work, part);

    if (room < needed)
        return error_set(err, STATUS_REFUSED,
                         "the copy needs %" PRId64 " MiB on the volume of %s, which has %" PRId64
                         " MiB even without the old data",
                         needed / MIB, part->directory, room / MIB);
    return STATUS_OK;
}

static bool must_delete_first(const struct work *work)
{
    for (size_t i = 0; i < work->count; i++)
        if (!fits_beside(work, &work->items[i]) ||
            (work->items[i].kind == PART_TABLESPACE && work->replacement->from_archive))
            return true;
    return false;
}

static enum status prepare(struct work *work, struct error *err)
{
    TRY(adopt_tablespaces(work, err));
    TRY(data_layout_prepare(work->layout, err));
    TRY(data_layout_record(work->layout, err));
    list_parts(work);
    TRY(each_part(work, require_writable, err));
    TRY(each_part(work, remove_staging, err));
    return each_part(work, require_space, err);
}

/* ---- the copy ---- */

static enum status install_entry(const struct work *work, const char *name, struct error *err)
{
    const char *from = tree_path(work->arena, work->items[0].staging, name);
    const char *to = tree_path(work->arena, work->layout->data, name);

    if (strcmp(name, "pg_wal") == 0)
        return tree_type(from) == S_IFDIR ? tree_move(from, work->layout->wal, err)
                                          : tree_remove(from, err);
    if (pg_is_data_entry(name))
        return tree_move(from, to, err);
    return other_files_install(work->layout, work->items[0].staging, name, err);
}

static enum status link_tablespace(const struct work *work, const struct part *part,
                                   struct error *err)
{
    return tree_set_link(
        arena_printf(work->arena, "%s/pg_tblspc/%s", work->layout->data, part->oid),
        part->directory, err);
}

/* In the archiver's copy: a directory in pg_tblspc, unless it is inside the data directory. */
static const char *staged_tablespace(const struct work *work, const struct part *part)
{
    const char *data = work->layout->data, *staging = work->items[0].staging;
    const char *location = tree_resolved(work->arena, part->directory);
    const char *usual = arena_printf(work->arena, "%s/pg_tblspc/%s", staging, part->oid);

    return tree_type(usual) == 0 && path_is_within(location, data)
               ? arena_printf(work->arena, "%s%s", staging, location + strlen(data))
               : usual;
}

static enum status install_staged(const struct work *work, const struct part *part,
                                  struct error *err)
{
    const char *copied = passes_through(work, part) ? staged_tablespace(work, part) : NULL;

    if (copied == NULL || tree_type(copied) != S_IFDIR)
        return STATUS_OK;
    TRY(tree_move(copied, part->directory, err));
    return link_tablespace(work, part, err);
}

static enum status install_data(const struct work *work, const struct part *part, struct error *err)
{
    const char *const *name;

    TRY(tree_list(work->arena, part->staging, &name, err));
    for (; *name != NULL; name++)
        TRY(install_entry(work, *name, err));
    /* A new file system has an empty one, which would keep others from copying this member. */
    rmdir(tree_path(work->arena, part->directory, LOST_AND_FOUND));
    return data_layout_relink(work->layout, err);
}

static enum status install(const struct work *work, const struct part *part, struct error *err)
{
    bool staged = part->staging != NULL && !file_is_absent(part->staging);
    enum status status = part->kind == PART_DATA ? install_data(work, part, err) : STATUS_OK;

    if (status == STATUS_OK && staged)
        status = tree_move(part->staging, part->directory, err);
    if (status == STATUS_OK && part->kind == PART_WAL) /* a WAL-G backup may have no pg_wal */
        status = tree_create(tree_path(work->arena, part->directory, "archive_status"), err);
    if (status == STATUS_OK && staged && part->kind == PART_TABLESPACE)
        status = link_tablespace(work, part, err);
    return status;
}

static enum status create_staging(const struct work *, const struct part *part, struct error *err)
{
    return part->kind == PART_DATA ? tree_create(part->staging, err) : STATUS_OK;
}

static enum status copy(const struct work *work, struct error *err)
{
    const char *version = tree_path(work->arena, work->items[0].staging, "PG_VERSION");
    struct error removal = {0};
    enum status status = each_part(work, create_staging, err);

    if (status == STATUS_OK)
        status = work->replacement->copy(work->replacement->argument, err);
    if (status == STATUS_OK && tree_type(version) == 0)
        status = error_set(err, STATUS_FAILED, "the copy has no %s", version);
    if (status != STATUS_OK && each_part(work, remove_staging, &removal) != STATUS_OK)
        log_error(&removal);
    return status;
}

static enum status make_room(const struct work *work, struct error *err)
{
    const char *version = tree_path(work->arena, work->layout->data, "PG_VERSION");

    if (work->replacement->keep_old && !file_is_absent(version))
        return error_set(err, STATUS_REFUSED,
                         "the old data would have to be deleted first, and the time that is left "
                         "is too short for the copy");
    return give_up_old(work, err);
}

enum status replace_give_up(const struct data_layout *layout, struct error *err)
{
    struct work work = {.replacement = &(struct replacement){.layout = layout},
                        .layout = layout,
                        .arena = layout->arena};

    list_parts(&work);
    return give_up_old(&work, err);
}

enum status replace_data(const struct replacement *replacement, struct error *err)
{
    struct work work = {.replacement = replacement,
                        .layout = replacement->layout,
                        .arena = replacement->layout->arena};
    enum status status = prepare(&work, err);
    bool first = status == STATUS_OK && must_delete_first(&work);

    if (first)
        status = make_room(&work, err);
    if (status == STATUS_OK)
        status = copy(&work, err);
    if (status == STATUS_OK && !first)
        status = give_up_old(&work, err);
    KILL_POINT("before-installing-data");
    if (status == STATUS_OK)
        status = each_part(&work, install_staged, err);
    return status == STATUS_OK ? each_part(&work, install, err) : status;
}

/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/own_files.h"

#include <fcntl.h>
#include <fnmatch.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

static const char *keep_directory(const struct data_layout *layout)
{
    return arena_printf(layout->arena, "%s/ordeal-%s.keep",
                        postgres_parent(layout->arena, layout->session), layout->session->node);
}

/* The spool serves no file whose name begins with a dot. */
static const char *saved_path(const struct data_layout *layout, const char *name)
{
    char *flat = arena_strdup(layout->arena, name);

    for (char *slash = flat; (slash = strchr(slash, '/')) != NULL;)
        *slash = '%';
    return arena_printf(layout->arena, "%s/.own-%s", layout->session->spool, flat);
}

/* One that the server cannot read is among the obstacles. */
static enum status save_one(const struct data_layout *layout, const char *name, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};

    TRY(acting_begin(layout->session, &acting, err));
    OWNED_FD int fd = open(tree_path(layout->arena, layout->data, name), O_RDONLY | O_CLOEXEC);
    acting_end(&acting);
    return fd >= 0 ? tree_write(fd, saved_path(layout, name), err) : STATUS_OK;
}

enum status own_files_save(const struct data_layout *layout, struct error *err)
{
    const char *name;
    json_t *value;

    json_object_foreach(layout->files, name, value)
    {
        TRY(save_one(layout, name, err));
    }
    return STATUS_OK;
}

static enum status keep_saved(const struct data_layout *layout, const char *name, const char *to,
                              struct error *err)
{
    OWNED_FD int fd = open(saved_path(layout, name), O_RDONLY | O_CLOEXEC);
    OWNED_ACTING struct acting acting = {0};
    const char *copy = tree_path(layout->arena, to, name);

    if (fd < 0)
        return STATUS_OK;
    TRY(acting_begin(layout->session, &acting, err));
    TRY(tree_create(tree_parent(layout->arena, copy), err));
    return tree_write(fd, copy, err);
}

static enum status keep_all_saved(const struct data_layout *layout, const char *to,
                                  struct error *err)
{
    const char *name;
    json_t *value;

    json_object_foreach(layout->files, name, value)
    {
        TRY(keep_saved(layout, name, to, err));
    }
    return STATUS_OK;
}

static enum status copy_named(const struct data_layout *layout, json_t *names, const char *to,
                              struct error *err)
{
    OWNED_ACTING struct acting acting = {0};
    enum status status = acting_begin(layout->session, &acting, err);
    const char *name;
    json_t *value;

    json_object_foreach(names, name, value)
    {
        const char *from = tree_path(layout->arena, layout->data, name);
        const char *copy = tree_path(layout->arena, to, name);

        if (status != STATUS_OK || file_is_absent(from) || tree_type(from) == S_IFDIR)
            continue;
        status = tree_create(tree_parent(layout->arena, copy), err);
        if (status == STATUS_OK)
            status = tree_copy(from, copy, err);
    }
    return status;
}

enum status own_files_keep(const struct data_layout *layout, struct error *err)
{
    const char *kept = keep_directory(layout);
    const char *begun = arena_printf(layout->arena, "%s.new", kept);
    bool erased = file_is_absent(tree_path(layout->arena, layout->data, "PG_VERSION"));

    if (tree_type(kept) != 0 ||
        (erased && file_is_absent(saved_path(layout, "postgresql.auto.conf"))))
        return STATUS_OK;
    enum status status = postgres_files_create(layout->session, begun, err);
    if (status == STATUS_OK && erased)
        status = keep_all_saved(layout, begun, err);
    if (status == STATUS_OK) /* the undo of the erase may have brought them back */
        status = copy_named(layout, layout->files, begun, err);
    if (status == STATUS_OK)
        status = copy_named(layout, layout->links, begun, err);
    if (status == STATUS_OK && rename(begun, kept) != 0)
        status = error_system(err, "could not rename %s", begun);
    return status;
}

static enum status make_plain(struct arena *arena, const char *path, struct error *err)
{
    const char *target = tree_resolved(arena, path);
    bool is_link = tree_type(path) == S_IFLNK;
    enum status status = is_link ? tree_remove(path, err) : STATUS_OK;

    if (status == STATUS_OK && is_link && tree_type(target) == S_IFDIR)
        return tree_create(path, err);
    if (status != STATUS_OK || tree_type(target) != S_IFREG)
        return status;
    status = tree_copy(target, path, err); /* a file of root's cannot be given another mode */
    if (status == STATUS_OK && chmod(path, 0600) != 0)
        return error_system(err, "could not change the mode of %s", path);
    return status;
}

enum status own_files_make_plain(const struct data_layout *layout, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};
    OWNED_JSON json_t *names = json_copy(layout->files);
    enum status status = acting_begin(layout->session, &acting, err);
    const char *name;
    json_t *value;

    json_object_update(names, layout->links);
    json_object_del(names, "pg_wal");
    json_object_foreach(names, name, value)
    {
        if (status == STATUS_OK)
            status = make_plain(layout->arena, tree_path(layout->arena, layout->data, name), err);
    }
    return status;
}

/* An include_dir would read them. */
static enum status remove_foreign(struct arena *arena, const char *kept, const char *directory,
                                  struct error *err)
{
    enum status status = STATUS_OK;

    for (const char *const *name = tree_names(arena, directory);
         status == STATUS_OK && *name != NULL; name++) {
        const char *own = tree_path(arena, kept, *name), *path = tree_path(arena, directory, *name);

        if (tree_type(path) == S_IFDIR && !pg_is_data_entry(*name) && !tree_is_mount_point(path) &&
            fnmatch("PG_*", *name, 0) != 0)
            status = remove_foreign(arena, own, path, err);
        else if (tree_type(path) == S_IFREG && fnmatch("*.conf", *name, 0) == 0 &&
                 file_is_absent(own))
            status = tree_remove(path, err);
    }
    return status;
}

static enum status put_back(const struct data_layout *layout, const char *kept, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};
    enum status status = acting_begin(layout->session, &acting, err);

    if (status == STATUS_OK && !file_is_absent(kept))
        status = remove_foreign(layout->arena, kept, layout->data, err);
    if (status == STATUS_OK && !file_is_absent(kept))
        status = tree_copy(kept, layout->data, err);
    return status == STATUS_OK ? data_layout_relink(layout, err) : status;
}

enum status own_files_restore(const struct data_layout *layout, struct error *err)
{
    enum { REMOVE_MS = 30000 };
    const char *kept = keep_directory(layout);
    const char *spent = arena_printf(layout->arena, "%s.new", kept);
    enum status status = put_back(layout, kept, err);

    if (status != STATUS_OK || tree_type(kept) == 0)
        return status;
    if (rename(kept, spent) != 0) /* half of it must never be taken for all */
        return error_system(err, "could not rename %s", kept);
    return postgres_files_remove(layout->session, spent, deadline_in_ms(REMOVE_MS), err);
}

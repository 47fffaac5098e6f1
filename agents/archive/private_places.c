/* SPDX-License-Identifier: MIT */
/*
 * A missing directory cannot be mounted over, so the root is built anew on a tmpfs: the places and
 * their ancestors are real directories there, and every other entry of those is a bind mount.
 */
#include "agents/archive/private_places.h"

#include <errno.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/archive/mount_namespace.h"
#include "agents/postgres/copy/backup_fetch.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

struct view {
    struct arena *arena;
    const char *root;
    json_t *directories; /* path: whether it is a place; each after its parent */
    uid_t uid;
    gid_t gid;
};

static void add_place(const struct view *view, const char *place)
{
    for (const char *end = place; (end = strchr(end + 1, '/')) != NULL;) {
        const char *ancestor = arena_strndup(view->arena, place, (size_t) (end - place));
        if (json_object_get(view->directories, ancestor) == NULL)
            json_object_set_new(view->directories, ancestor, json_false());
    }
    json_object_set_new(view->directories, place, json_true());
}

static const char *inside(const struct view *view, const char *path)
{
    return arena_printf(view->arena, "%s%s", view->root, path);
}

/* An entry that has gone meanwhile is no error. */
static bool show_entry(const struct view *view, const char *path)
{
    const char *copy = inside(view, path), *link = tree_link(view->arena, path);
    mode_t type = tree_type(path);

    if (link != NULL)
        return symlink(link, copy) == 0;
    if (type == 0)
        return true;
    if ((type == S_IFDIR ? mkdir(copy, 0) : mknod(copy, S_IFREG, 0)) != 0)
        return false;
    return mount(path, copy, NULL, MS_BIND | MS_REC, NULL) == 0 || errno == ENOENT;
}

/* The version directory of a tablespace, or a link in pg_tblspc. */
static bool is_postgresqls(const char *name)
{
    return strncmp(name, "PG_", 3) == 0 || name[strspn(name, "0123456789")] == '\0';
}

static enum status show_entries(const struct view *view, const char *directory, bool is_place,
                                struct error *err)
{
    const char *const *name = tree_names(view->arena, directory[0] != '\0' ? directory : "/");

    for (; *name != NULL; name++) {
        const char *path = arena_printf(view->arena, "%s/%s", directory, *name);
        if (json_object_get(view->directories, path) != NULL || strcmp(path, view->root) == 0 ||
            (is_place && is_postgresqls(*name)))
            continue;
        if (!show_entry(view, path))
            return error_system(err, "could not bind-mount %s", path);
    }
    return STATUS_OK;
}

/* With the permissions of the real one; a missing one is the owner's. */
static enum status add_directory(const struct view *view, const char *path, bool is_place,
                                 struct error *err)
{
    const char *copy = inside(view, path);
    struct stat real;

    if (stat(path, &real) != 0)
        real = (struct stat){.st_uid = view->uid, .st_gid = view->gid, .st_mode = 0700};
    if (mkdir(copy, 0) != 0 || chown(copy, real.st_uid, real.st_gid) != 0 ||
        chmod(copy, real.st_mode & ALLPERMS) != 0)
        return error_system(err, "could not create %s", copy);
    return show_entries(view, path, is_place, err);
}

static enum status enter(const struct view *view, struct error *err)
{
    const char *path;
    json_t *is_place;

    if (mount("tmpfs", view->root, "tmpfs", 0, "mode=755") != 0 ||
        mount(NULL, view->root, NULL, MS_UNBINDABLE, NULL) != 0)
        return error_system(err, "could not mount a tmpfs on %s", view->root);
    TRY(show_entries(view, "", false, err));
    json_object_foreach(view->directories, path, is_place)
    {
        TRY(add_directory(view, path, json_is_true(is_place), err));
    }
    if (chdir(view->root) != 0 || chroot(".") != 0)
        return error_system(err, "could not change the root directory to %s", view->root);
    return STATUS_OK;
}

static enum status refuse(struct error *err)
{
    error_system(err, "could not create a mount namespace for the archiver");
    error_hint(err, "The archiver would create files at the original paths of the tablespaces. "
                    "Give the agent on the restoring node CAP_SYS_ADMIN.");
    return STATUS_SYSTEM;
}

static enum status run_inside(const struct view *view, const struct session *session,
                              const char *const *argv, int64_t deadline_ns, struct error *err)
{
    struct mount_namespace outer;

    if (!mount_namespace_enter(&outer))
        return refuse(err);
    enum status status = enter(view, err);
    if (status == STATUS_OK)
        status = backup_fetch(session, argv, FETCH_ONE_RETRY, deadline_ns, err);
    if (!mount_namespace_leave(&outer))
        return error_system(err, "could not leave the archiver's mount namespace");
    return status;
}

enum status private_places_run(const struct session *session, struct texts places,
                               const char *const *argv, int64_t deadline_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct view view = {.arena = arena, .directories = json_own(arena, json_object())};

    if (places.count == 0)
        return backup_fetch(session, argv, FETCH_ONE_RETRY, deadline_ns, err);
    EACH (place, places) {
        if ((*place)[0] != '/')
            return error_set(err, STATUS_UNSUPPORTED,
                             "the backup has a tablespace at the relative path %s", *place);
        add_place(&view, tree_resolved(arena, *place));
    }
    view.root = tree_resolved(arena, tree_path(arena, session->spool, "private-root"));
    TRY(postgres_owner(session, &view.uid, &view.gid, err));
    TRY(tree_create(view.root, err));
    enum status status = run_inside(&view, session, argv, deadline_ns, err);
    rmdir(view.root);
    return status;
}

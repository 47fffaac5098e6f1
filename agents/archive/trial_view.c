/* SPDX-License-Identifier: MIT */
/*
 * The archiver gets the very command of the real restore, which names the data directory. So empty
 * scratch directories are mounted over that one and over all that it links to. Everything else on
 * an erased volume is covered, too: a configuration file or a key there would be gone.
 */
#include "agents/archive/trial_view.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include "agents/archive/scratch.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"

static const char *in_annex(const struct trial_view *view, const char *name)
{
    return tree_path(view->layout.arena, scratch_annex(view->layout.arena, view->copy), name);
}

static enum status mount_over(const char *source, const char *path, struct error *err)
{
    if (mount(source, path, NULL, MS_BIND, NULL) != 0)
        return error_system(err, "could not mount %s over %s", source, path);
    return STATUS_OK;
}

/* `links` are names in `directory`. Their targets are added to `visible`. */
static enum status replace_targets(const struct trial_view *view, const char *directory,
                                   const json_t *links, struct texts *visible, struct error *err)
{
    struct arena *arena = view->layout.arena;
    const struct values names = {links};

    EACH_KEY (name, names) {
        const char *target = tree_resolved(arena, tree_path(arena, directory, name));
        const char *empty = in_annex(view, path_base(name));

        if (tree_type(target) != S_IFDIR || path_is_within(target, view->layout.data))
            continue;
        TRY(postgres_files_create(view->layout.session, empty, err));
        TRY(mount_over(empty, target, err));
        LIST_ADD(arena, *visible, target);
    }
    return STATUS_OK;
}

/* Covers the volume with a small tmpfs, and mounts the visible directories in it again. */
static enum status hide(const struct data_layout *layout, const char *volume, struct texts visible,
                        struct error *err)
{
    struct arena *arena = layout->arena;
    OWNED_FD int covered = open(volume, O_PATH | O_CLOEXEC);

    EACH (path, visible)
        if (path_is_within(volume, *path))
            return STATUS_OK;
    if (covered < 0 || mount("tmpfs", volume, "tmpfs", 0, "size=64m") != 0)
        return error_system(err, "could not mount a tmpfs on %s", volume);
    EACH (path, visible) {
        if (!path_is_within(*path, volume))
            continue;
        TRY(postgres_files_create_all(arena, layout->session, *path, err));
        TRY(mount_over(arena_printf(arena, "/proc/self/fd/%d%s", covered, *path + strlen(volume)),
                       *path, err));
    }
    return STATUS_OK;
}

enum status trial_view_mount(const struct trial_view *view, struct error *err)
{
    const struct data_layout *layout = &view->layout;
    struct arena *arena = layout->arena;
    struct texts visible = {0};

    LIST_ADD(arena, visible, layout->data);
    LIST_ADD(arena, visible, view->copy);
    LIST_ADD(arena, visible, scratch_annex(arena, view->copy));
    TRY(replace_targets(view, layout->data, layout->links, &visible, err));
    TRY(replace_targets(view, tree_path(arena, layout->data, "pg_tblspc"), layout->tablespaces,
                        &visible, err));
    TRY(mount_over(view->copy, layout->data, err));
    EACH (volume, view->erased)
        TRY(hide(layout, tree_resolved(arena, *volume), visible, err));
    return STATUS_OK;
}

enum status trial_view_relink(const struct trial_view *view, struct error *err)
{
    const struct data_layout *layout = &view->layout;
    const struct values tablespaces = {layout->tablespaces};
    struct arena *arena = layout->arena;
    OWNED_ACTING struct acting acting = {0};

    TRY(acting_begin(layout->session, &acting, err));
    EACH_KEY (oid, tablespaces) {
        const char *link = arena_printf(arena, "%s/pg_tblspc/%s", view->copy, oid);
        const char *target = tree_resolved(arena, link);

        if (tree_type(link) == S_IFLNK)
            TRY(tree_set_link(
                link,
                path_is_within(target, layout->data)
                    ? arena_printf(arena, "%s%s", view->copy, target + strlen(layout->data))
                    : in_annex(view, oid),
                err));
    }
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/other_files.h"

#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/file.h"
#include "lib/base/path.h"
#include "lib/os/entries.h"
#include "lib/os/work.h"
#include "lib/protocol/kept_copy.h"

/* The member's configuration, links, mounts, logs and tablespaces are not touched. */
static bool stays(const struct data_layout *layout, const char *name)
{
    const char *path = tree_path(layout->arena, layout->data, name);
    mode_t type = tree_type(path);

    return type == S_IFLNK || (type == S_IFREG && json_object_get(layout->files, name) != NULL) ||
           (type == S_IFDIR && NAME_MATCHES(name, "log", "pg_log")) ||
           NAME_MATCHES(name, STAGING_NAME "*") || tree_is_mount_point(path) ||
           data_layout_leads_to_data(layout, path);
}

static enum status keep_both(struct arena *arena, const char *old, const char *path,
                             struct error *err)
{
    const char *id = arena_printf(arena, "%lld", (long long) time(NULL));
    const char *kept = tree_path(arena, tree_parent(arena, path),
                                 entry_displaced_name(arena, path_base(path), id));

    if (!file_is_absent(kept))
        return error_set(err, STATUS_EXISTS, "%s exists", kept);
    work_warn(arena_printf(arena, "the source has another %s; the member's own is %s", path, kept));
    return tree_move(old, kept, err);
}

/* Moves an entry of `directory` into the data directory. `is_own`: it is the member's. */
static enum status merge(const struct data_layout *layout, const char *directory, const char *name,
                         bool is_own, struct error *err)
{
    struct arena *arena = layout->arena;
    const char *from = tree_path(arena, directory, name),
               *to = tree_path(arena, layout->data, name);
    const char *const *inner;

    if (!is_own && stays(layout, name))
        return tree_remove(from, err);
    if (file_is_absent(to))
        return tree_move(from, to, err);
    if (tree_type(from) == S_IFDIR && tree_type(to) == S_IFDIR) {
        TRY(tree_list(arena, from, &inner, err));
        for (; *inner != NULL; inner++)
            TRY(merge(layout, directory, tree_path(arena, name, *inner), is_own, err));
        return tree_remove(from, err);
    }
    if (entry_is_same(AT_FDCWD, from, AT_FDCWD, to))
        return is_own ? tree_move(from, to, err) : tree_remove(from, err);
    TRY(keep_both(arena, is_own ? from : to, to, err));
    return is_own ? STATUS_OK : tree_move(from, to, err);
}

enum status other_files_install(const struct data_layout *layout, const char *staging,
                                const char *name, struct error *err)
{
    return merge(layout, staging, name, false, err);
}

/* ---- around pg_rewind ---- */

static const char *aside_directory(const struct data_layout *layout)
{
    return arena_printf(layout->arena, "%s/" SET_ASIDE_PREFIX "%s",
                        postgres_parent(layout->arena, layout->session), layout->session->node);
}

static bool holds_own_file(const struct data_layout *layout, const char *directory)
{
    EACH_KEY (name, (struct values){layout->files})
        if (path_is_within(name, directory))
            return true;
    EACH_KEY (name, (struct values){layout->links})
        if (path_is_within(name, directory))
            return true;
    return false;
}

static enum status set_aside(const struct data_layout *layout, const char *name, struct error *err)
{
    struct arena *arena = layout->arena;
    const char *path = tree_path(arena, layout->data, name);
    const char *aside = tree_path(arena, aside_directory(layout), name);
    const char *const *inner;

    if (stays(layout, name))
        return STATUS_OK;
    if (!holds_own_file(layout, name)) {
        TRY(tree_create(tree_parent(arena, aside), err));
        return tree_move(path, aside, err);
    }
    TRY(tree_list(arena, path, &inner, err));
    for (; *inner != NULL; inner++)
        TRY(set_aside(layout, tree_path(arena, name, *inner), err));
    return STATUS_OK;
}

enum status other_files_set_aside(const struct data_layout *layout, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};
    const char *const *name;

    TRY(postgres_files_create(layout->session, aside_directory(layout), err));
    TRY(acting_begin(layout->session, &acting, err));
    TRY(tree_list(layout->arena, layout->data, &name, err));
    for (; *name != NULL; name++)
        if (!pg_is_data_entry(*name))
            TRY(set_aside(layout, *name, err));
    return tree_sync(aside_directory(layout), err);
}

enum status other_files_put_back(const struct data_layout *layout, struct error *err)
{
    const char *aside = aside_directory(layout);
    OWNED_ACTING struct acting acting = {0};
    const char *const *name;

    if (file_is_absent(aside))
        return STATUS_OK;
    TRY(acting_begin(layout->session, &acting, err));
    TRY(tree_list(layout->arena, aside, &name, err));
    TRY(tree_create(layout->data, err));
    for (; *name != NULL; name++)
        TRY(merge(layout, aside, *name, true, err));
    acting_end(&acting);
    return rmdir(aside) == 0 ? STATUS_OK : error_system(err, "could not remove %s", aside);
}

/* SPDX-License-Identifier: MIT */
/*
 * Directory trees of the data directory's owner. That user can point links anywhere, so root
 * changes them only while it acts as the owner:
 *
 *     OWNED_ACTING struct acting acting = {0};
 *     enum status status = acting_begin(session, &acting, err);
 */
#ifndef ORDEAL_AGENTS_POSTGRES_COPY_TREE_H
#define ORDEAL_AGENTS_POSTGRES_COPY_TREE_H

#include <sys/types.h>

#include "agents/core/session.h"

struct acting {
    bool changed;
    int death_signal, group_count;
    gid_t gid, groups[256];
};

/* Takes the owner's effective user and groups until acting_end(). Start no program meanwhile. */
enum status acting_begin(const struct session *session, struct acting *acting, struct error *err);
void acting_end(struct acting *acting);
#define OWNED_ACTING __attribute__((cleanup(acting_end)))

#define LOST_AND_FOUND "lost+found"

const char *tree_path(struct arena *arena, const char *directory, const char *name);
/* The entries without . and .., up to NULL. */
enum status tree_list(struct arena *arena, const char *directory, const char *const **ret_names,
                      struct error *err);
/* The same, with none if the directory cannot be read. */
const char *const *tree_names(struct arena *arena, const char *directory);
/* S_IFDIR, S_IFLNK ..., or 0 if there is no such entry. */
mode_t tree_type(const char *path);
/* The text of a symbolic link, or NULL. */
const char *tree_link(struct arena *arena, const char *path);
/* Without symbolic links, also where they point to something that does not exist. */
const char *tree_resolved(struct arena *arena, const char *path);
const char *tree_parent(struct arena *arena, const char *path);
bool tree_is_mount_point(const char *path);
/* Space that tree_remove() would free. */
int64_t tree_bytes(const char *path);

/* Follows no link, and leaves mount points with their contents. Fine if there is no such entry. */
enum status tree_remove(const char *path, struct error *err);
/* Replaces `to` with a synced copy of an open file, which may be another user's. */
enum status tree_write(int source, const char *to, struct error *err);
/* Merges directories and replaces all else. The copy is synced. */
enum status tree_copy(const char *from, const char *to, struct error *err);
/* Likewise, with hard links where that is possible: only one of the two trees may be changed. */
enum status tree_share(const char *from, const char *to, struct error *err);
/* Likewise, by renaming where that is possible. `to` may be a link to a directory. */
enum status tree_move(const char *from, const char *to, struct error *err);
enum status tree_sync(const char *directory, struct error *err);
/* Creates a directory and its parents; fine if it exists. */
enum status tree_create(const char *directory, struct error *err);
/* Makes `path` a symbolic link with that text, whatever it was. */
enum status tree_set_link(const char *path, const char *text, struct error *err);

#endif

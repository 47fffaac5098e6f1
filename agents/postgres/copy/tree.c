/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/tree.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <limits.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/entries.h"

enum { LINKS_MAX = 40, BLOCK_BYTES = 512, CHUNK_BYTES = 1 << 30 };

/* ---- acting as the owner ---- */

enum status acting_begin(const struct session *session, struct acting *acting, struct error *err)
{
    uid_t uid = 0;
    gid_t gid = 0;
    enum status status = postgres_owner(session, &uid, &gid, err);

    if (status != STATUS_OK || geteuid() != 0)
        return status;
    acting->gid = getegid();
    acting->group_count = getgroups(countof(acting->groups), acting->groups);
    acting->changed =
        acting->group_count >= 0 && prctl(PR_GET_PDEATHSIG, &acting->death_signal) == 0;
    if (!acting->changed || initgroups(session->database.owner, gid) != 0 || setegid(gid) != 0 ||
        seteuid(uid) != 0)
        return error_system(err, "could not act as user %s", session->database.owner);
    prctl(PR_SET_PDEATHSIG, acting->death_signal); /* a change of credentials clears it */
    return STATUS_OK;
}

void acting_end(struct acting *acting)
{
    if (!acting->changed)
        return;
    if (seteuid(0) != 0 || setegid(acting->gid) != 0 ||
        setgroups((size_t) acting->group_count, acting->groups) != 0)
        abort(); /* the saved user is root, so the kernel has no reason to refuse */
    prctl(PR_SET_PDEATHSIG, acting->death_signal);
    acting->changed = false;
}

/* ---- reading ---- */

const char *tree_path(struct arena *arena, const char *directory, const char *name)
{
    return arena_printf(arena, "%s/%s", strcmp(directory, "/") == 0 ? "" : directory, name);
}

enum status tree_list(struct arena *arena, const char *directory, const char *const **ret_names,
                      struct error *err)
{
    static const char *const none[] = {NULL};
    const char *const *names = entry_names(arena, AT_FDCWD, directory);

    *ret_names = names != NULL ? names : none;
    return names != NULL ? STATUS_OK : error_system(err, "could not list %s", directory);
}

const char *const *tree_names(struct arena *arena, const char *directory)
{
    const char *const *names;
    (void) tree_list(arena, directory, &names, NULL);
    return names;
}

mode_t tree_type(const char *path)
{
    struct stat info;

    return lstat(path, &info) == 0 ? info.st_mode & S_IFMT : 0;
}

const char *tree_link(struct arena *arena, const char *path)
{
    char text[PATH_MAX];
    ssize_t length = readlink(path, text, sizeof text);

    return length > 0 && length < PATH_MAX ? arena_strndup(arena, text, (size_t) length) : NULL;
}

static const char *without_last_slash(struct arena *arena, const char *path, size_t length)
{
    while (length > 1 && path[length - 1] == '/')
        length--;
    return arena_strndup(arena, path, length);
}

const char *tree_parent(struct arena *arena, const char *path)
{
    return without_last_slash(arena, path, (size_t) (path_base(path) - path));
}

static const char *resolve(struct arena *arena, const char *given, int *links_left)
{
    const char *path = without_last_slash(arena, given, strlen(given));

    if (path[0] != '/' || access(path, F_OK) == 0)
        return path_resolved(arena, path);
    const char *parent = resolve(arena, tree_parent(arena, path), links_left);
    const char *whole = tree_path(arena, parent, path_base(path));
    const char *text = tree_link(arena, whole);
    if (text == NULL || --*links_left < 0)
        return whole;
    return resolve(arena, text[0] == '/' ? text : tree_path(arena, parent, text), links_left);
}

const char *tree_resolved(struct arena *arena, const char *path)
{
    int links_left = LINKS_MAX;

    return resolve(arena, path, &links_left);
}

/* Before Linux 5.8 only the device tells, which misses a bind mount within one file system. */
bool tree_is_mount_point(const char *path)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct statx info;
    struct stat own, above;

    if (statx(AT_FDCWD, path, AT_SYMLINK_NOFOLLOW, STATX_INO, &info) == 0 &&
        (info.stx_attributes_mask & STATX_ATTR_MOUNT_ROOT) != 0)
        return (info.stx_attributes & STATX_ATTR_MOUNT_ROOT) != 0;
    return lstat(path, &own) == 0 && stat(tree_parent(arena, path), &above) == 0 &&
           own.st_dev != above.st_dev;
}

int64_t tree_bytes(const char *path)
{
    struct stat info;

    if (lstat(path, &info) != 0)
        return 0;
    if (!S_ISDIR(info.st_mode))
        return (int64_t) info.st_blocks * BLOCK_BYTES;
    if (tree_is_mount_point(path))
        return 0;
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t bytes = 0;
    for (const char *const *name = tree_names(arena, path); *name != NULL; name++)
        bytes += tree_bytes(tree_path(arena, path, *name));
    return bytes;
}

/* ---- changing ---- */

static enum status remove_directory(const char *path, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    enum status status = STATUS_OK;

    if (tree_is_mount_point(path))
        return STATUS_OK;
    for (const char *const *name = tree_names(arena, path); status == STATUS_OK && *name != NULL;
         name++)
        status = tree_remove(tree_path(arena, path, *name), err);
    /* What is left in a directory that could be read is a mount point. */
    if (status == STATUS_OK && rmdir(path) != 0 &&
        (errno != ENOTEMPTY || tree_names(arena, path)[0] == NULL))
        return error_system(err, "could not remove %s", path);
    return status;
}

enum status tree_remove(const char *path, struct error *err)
{
    if (tree_type(path) == S_IFDIR)
        return remove_directory(path, err);
    if (unlink(path) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s", path);
    return STATUS_OK;
}

enum status tree_create(const char *directory, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (directory[0] != '/' || tree_type(directory) != 0)
        return STATUS_OK;
    enum status status = tree_create(tree_parent(arena, directory), err);
    if (status == STATUS_OK && mkdir(directory, 0700) != 0)
        return error_system(err, "could not create %s", directory);
    return status;
}

enum status tree_set_link(const char *path, const char *text, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *present = tree_link(arena, path);

    if (present != NULL && strcmp(present, text) == 0)
        return STATUS_OK;
    enum status status = tree_create(tree_parent(arena, path), err);
    if (status == STATUS_OK)
        status = tree_remove(path, err);
    if (status == STATUS_OK && symlink(text, path) != 0)
        return error_system(err, "could not create symbolic link %s", path);
    return status;
}

enum status tree_write(int source, const char *to, struct error *err)
{
    struct stat info;
    ssize_t length = -1;

    if (fstat(source, &info) != 0)
        return error_system(err, "could not read the original of %s", to);
    unlink(to);
    OWNED_FD int target = open(to, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    while (target >= 0 && (length = sendfile(target, source, NULL, CHUNK_BYTES)) > 0)
        continue;
    if (length < 0 || fchmod(target, info.st_mode & ACCESSPERMS) != 0 || fsync(target) != 0)
        return error_system(err, "could not write %s", to);
    return STATUS_OK;
}

static enum status copy_file(const char *from, const char *to, struct error *err)
{
    OWNED_FD int source = open(from, O_RDONLY | O_CLOEXEC);
    struct stat original, present;

    if (fstat(source, &original) == 0 && lstat(to, &present) == 0 &&
        original.st_mode == present.st_mode && entry_is_same(AT_FDCWD, from, AT_FDCWD, to))
        return STATUS_OK; /* and it keeps its owner */
    return source >= 0 ? tree_write(source, to, err) : error_system(err, "could not read %s", from);
}

enum status tree_sync(const char *directory, struct error *err)
{
    OWNED_FD int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd >= 0 && fsync(fd) == 0 ? STATUS_OK
                                     : error_system(err, "could not sync %s", directory);
}

static enum status merge(enum status (*each)(const char *from, const char *to, struct error *err),
                         const char *from, const char *to, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const *name;

    TRY(tree_list(arena, from, &name, err));
    TRY(tree_create(to, err));
    for (; *name != NULL; name++)
        TRY(each(tree_path(arena, from, *name), tree_path(arena, to, *name), err));
    return tree_sync(to, err);
}

enum status tree_copy(const char *from, const char *to, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = tree_link(arena, from);

    if (text != NULL)
        return tree_set_link(to, text, err);
    return tree_type(from) == S_IFDIR ? merge(tree_copy, from, to, err) : copy_file(from, to, err);
}

enum status tree_share(const char *from, const char *to, struct error *err)
{
    mode_t type = tree_type(from);

    if (type == S_IFDIR)
        return merge(tree_share, from, to, err);
    return type == S_IFREG && link(from, to) == 0 ? STATUS_OK : tree_copy(from, to, err);
}

enum status tree_move(const char *from, const char *to, struct error *err)
{
    bool is_directory = tree_type(from) == S_IFDIR;

    if ((!is_directory || tree_type(to) == 0) && rename(from, to) == 0)
        return STATUS_OK;
    enum status status = is_directory ? merge(tree_move, from, to, err) : tree_copy(from, to, err);
    return status == STATUS_OK ? tree_remove(from, err) : status;
}

/* SPDX-License-Identifier: MIT */
#include "agents/archive/restored_tablespaces.h"

#include <endian.h>
#include <errno.h>
#include <linux/seccomp.h>
#include <stdcountof.h>
#include <stddef.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>

#include "agents/archive/scratch.h"
#include "agents/postgres/copy/tree.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"

struct relocation {
    struct arena *arena;
    const char *data, *annex, *links; /* resolved; links is pg_tblspc */
};

static bool holds_version_directory(struct arena *arena, const char *directory)
{
    for (const char *const *name = tree_names(arena, directory); *name != NULL; name++)
        if (strncmp(*name, "PG_", 3) == 0 &&
            tree_type(tree_path(arena, directory, *name)) == S_IFDIR)
            return true;
    return false;
}

/* WAL-G stores a tablespace that lies inside the data directory under its relative path. */
static const char *find_inside(const struct relocation *all, const char *location)
{
    for (const char *rest = location; (rest = strchr(rest, '/')) != NULL;) {
        const char *path = tree_resolved(all->arena, tree_path(all->arena, all->data, ++rest));
        if (path_is_within(path, all->data) && holds_version_directory(all->arena, path))
            return path;
    }
    return NULL;
}

/* One without files was dropped during the backup, or the examination will miss them. */
static enum status link_mapped(const struct relocation *all, const char *oid, const char *location,
                               struct error *err)
{
    const char *link = tree_path(all->arena, all->links, oid);

    if (tree_type(link) != 0)
        return STATUS_OK;
    const char *inside = find_inside(all, location);
    return inside != NULL ? tree_set_link(link, inside, err) : tree_create(link, err);
}

/* A line is "OID LOCATION". The server would point the links at these locations. */
static enum status consume_map(const struct relocation *all, struct error *err)
{
    const char *path = tree_path(all->arena, all->data, "tablespace_map");
    OWNED_FILE FILE *map = fopen(path, "re");
    enum status status = STATUS_OK;
    char oid[16], location[1024];

    while (status == STATUS_OK && map != NULL &&
           fscanf(map, " %15[0-9] %1023[^\n]", oid, location) == 2)
        status = link_mapped(all, oid, location, err);
    return status == STATUS_OK ? tree_remove(path, err) : status;
}

/* Recovery refuses a directory in pg_tblspc, which is how WAL-G delivers a tablespace. */
static enum status move_out(const struct relocation *all, const char *oid, struct error *err)
{
    const char *link = tree_path(all->arena, all->links, oid);
    const char *place = arena_printf(all->arena, "%s/pg_tblspc-%s", all->annex, oid);
    enum status status = tree_move(link, place, err);

    return status == STATUS_OK ? tree_set_link(link, place, err) : status;
}

static enum status confine(const struct relocation *all, const char *oid, struct error *err)
{
    const char *link = tree_path(all->arena, all->links, oid);
    const char *place = tree_resolved(all->arena, link);

    if (!path_is_within(place, all->annex) && !path_is_within(place, all->data))
        return error_set(err, STATUS_UNSUPPORTED,
                         "the archiver linked tablespace %s to %s, outside the scratch directory",
                         oid, place);
    return tree_type(link) == S_IFDIR ? move_out(all, oid, err) : STATUS_OK;
}

enum status restored_tablespaces_relocate(const struct session *restored, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_ACTING struct acting acting = {0};
    const char *data = restored->database.data;
    const struct relocation all = {.arena = arena,
                                   .data = tree_resolved(arena, data),
                                   .annex = tree_resolved(arena, scratch_annex(arena, data)),
                                   .links = tree_path(arena, data, "pg_tblspc")};
    enum status status = acting_begin(restored, &acting, err);

    if (status == STATUS_OK)
        status = consume_map(&all, err);
    for (const char *const *oid = tree_names(arena, all.links); status == STATUS_OK && *oid != NULL;
         oid++)
        status = confine(&all, *oid, err);
    return status;
}

#ifdef SYS_chmod
enum { CHMOD_CALL = SYS_chmod, MODE_ARGUMENT = 1 };
#else
enum { CHMOD_CALL = SYS_fchmodat, MODE_ARGUMENT = 2 };
#endif
enum { LOW_HALF = BYTE_ORDER == BIG_ENDIAN ? 4 : 0 };

/*
 * create_tablespace_directories() begins with a chmod() of the location to the mode of the data
 * directory, and raises an error if that fails. Recovery has no other such call.
 */
const struct sock_fprog *restored_tablespaces_filter(void)
{
    static struct sock_filter steps[] = {
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(struct seccomp_data, nr)),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, CHMOD_CALL, 0, 4),
        BPF_STMT(BPF_LD | BPF_W | BPF_ABS,
                 offsetof(struct seccomp_data, args[MODE_ARGUMENT]) + LOW_HALF),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0700, 1, 0),
        BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, 0750, 0, 1),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | EPERM),
        BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
    };
    static const struct sock_fprog filter = {countof(steps), steps};

    return &filter;
}

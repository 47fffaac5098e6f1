/* SPDX-License-Identifier: MIT */
/* Where a DCS member on this host keeps its data: by its open files, however it is configured. */
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <string.h>
#include <sys/stat.h>

#include "agents/host/host_facts.h"
#include "faults/common/daemons.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

static const struct store {
    const char *name, *program, *files;
} stores[] = {
    {"etcd", "etcd", "*/@(snap/db|*.wal)"},
    {"Consul", "consul", "*/raft/@(raft.db|wal/*)"},
    {"ZooKeeper", "java", "*/version-2/log.*"},
};

struct search {
    struct arena *arena;
    const struct disk_mount *mounts;
    size_t count;
    const char *name, *shared_mount;
};

/* Device numbers also match across mount namespaces, as with a member in a container. */
static void compare_devices(struct search *search, const struct stat *file)
{
    for (size_t i = 0; i < search->count; i++) {
        struct stat mount;

        if (stat(search->mounts[i].point, &mount) == 0 && mount.st_dev == file->st_dev)
            search->shared_mount = search->mounts[i].point;
    }
}

static void examine_files(struct search *search, const struct store *store, pid_t pid)
{
    OWNED_DIR DIR *files = opendir(arena_printf(search->arena, "/proc/%d/fd", pid));

    for (const struct dirent *entry; files != NULL && (entry = readdir(files)) != NULL;) {
        char path[PATH_MAX];
        struct stat file;
        ssize_t length = readlinkat(dirfd(files), entry->d_name, path, sizeof path - 1);

        path[length < 0 ? 0 : length] = '\0';
        if (fnmatch(store->files, path, FNM_EXTMATCH) != 0 ||
            fstatat(dirfd(files), entry->d_name, &file, 0) != 0)
            continue;
        search->name = store->name;
        compare_devices(search, &file);
    }
}

json_t *host_dcs_facts(const struct disk_mount *mounts, size_t count)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct search search = {.arena = arena, .mounts = mounts, .count = count};

    for (size_t i = 0; search.shared_mount == NULL && i < sizeof stores / sizeof stores[0]; i++) {
        struct daemon_processes found = {0};
        struct error ignored = {0};

        if (daemon_find(arena, stores[i].program, &found, &ignored) != STATUS_OK)
            continue;
        for (size_t j = 0; j < found.count; j++)
            examine_files(&search, &stores[i], found.items[j].pid);
    }
    if (search.name == NULL)
        return json_null();
    return json_pack("{s:s, s:o*}", "program", search.name, "shared_mount",
                     search.shared_mount != NULL ? json_lossy_string(search.shared_mount) : NULL);
}

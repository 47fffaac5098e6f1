/* SPDX-License-Identifier: MIT */
/* Where a DCS member on this host keeps its data: by its open files, however it is configured. */
#include <fnmatch.h>
#include <stdcountof.h>
#include <sys/stat.h>

#include "agents/host/host_facts.h"
#include "faults/common/daemons.h"
#include "lib/base/owned.h"
#include "lib/protocol/protocol.h"
#include "lib/schema/values.h"

static const struct store {
    const char *name, *program, *files;
} stores[] = {
    {"etcd", "etcd", "*/@(snap/db|*.wal)"},
    {"Consul", "consul", "*/raft/@(raft.db|wal/*)"},
    {"ZooKeeper", "java", "*/version-2/log.*"},
};

struct search {
    struct arena *arena;
    const struct mount_entry *mounts;
    size_t count;
    const char *name, *shared_mount;
};

/* Device numbers also match across mount namespaces, as with a member in a container. */
static void examine_files(struct search *search, const struct store *store,
                          struct process_id *process)
{
    struct values files = {
        daemon_open_files(search->arena, &(struct daemon_processes){1, process})};
    struct stat file, mount;

    for (const char *path = NULL; (path = values_next_key(files, path)) != NULL;) {
        if (fnmatch(store->files, path, FNM_EXTMATCH) != 0)
            continue;
        /* After a chroot in our own mount namespace, the path is one of ours. */
        if (stat(arena_printf(search->arena, "/proc/%d/root%s", process->pid, path), &file) != 0 &&
            stat(path, &file) != 0)
            continue;
        search->name = store->name;
        for (size_t i = 0; i < search->count; i++)
            if (stat(search->mounts[i].point, &mount) == 0 && mount.st_dev == file.st_dev)
                search->shared_mount = search->mounts[i].point;
    }
}

json_t *host_dcs_facts(const struct mount_entry *mounts, size_t count)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct search search = {.arena = arena, .mounts = mounts, .count = count};

    for (size_t i = 0; search.shared_mount == NULL && i < countof(stores); i++) {
        struct daemon_processes found = {0};

        if (daemon_find(arena, stores[i].program, &found, NULL) != STATUS_OK)
            continue;
        for (size_t j = 0; j < found.count; j++)
            examine_files(&search, &stores[i], &found.items[j]);
    }
    if (search.name == NULL)
        return json_null();
    return JSON_OF(host_dcs, .program = search.name, .shared_mount = search.shared_mount);
}

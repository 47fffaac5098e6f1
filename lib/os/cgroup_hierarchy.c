/* SPDX-License-Identifier: MIT */
#include "lib/os/cgroup_hierarchy.h"

#include <fcntl.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/kernel/mounts.h"

static const char *const names[HIERARCHIES] = {"memory", "cpu", "freezer", "blkio", "unified"};

bool hierarchy_listed(const char *options, const char *name)
{
    size_t length = strlen(name);

    for (const char *at = options; at != NULL; at = strchr(at, ',')) {
        at += *at == ',';
        if (strncmp(at, name, length) == 0 && (at[length] == ',' || at[length] == '\0'))
            return true;
    }
    return false;
}

static void note_v1_mount(struct hierarchies *found, const char *where, const char *options)
{
    for (int i = 0; i < UNIFIED; i++)
        if (found->root[i][0] == '\0' && hierarchy_listed(options, names[i])) {
            snprintf(found->root[i], HIERARCHY_PATH, "%s", where);
            found->version = CGROUP_V1;
        }
}

struct hierarchies hierarchies_find(void)
{
    struct hierarchies found = {0};
    OWNED_ARENA struct arena *arena = arena_new();
    struct mount_entry *mounts = NULL;
    size_t count = 0;
    const char *unified = "";

    if (mounts_read(arena, &mounts, &count, NULL) != STATUS_OK)
        return found;
    for (size_t i = 0; i < count; i++)
        if (strcmp(mounts[i].type, "cgroup") == 0)
            note_v1_mount(&found, mounts[i].point, mounts[i].super);
        else if (strcmp(mounts[i].type, "cgroup2") == 0 && unified[0] == '\0')
            unified = mounts[i].point;
    if (found.version == CGROUP_NONE && unified[0] != '\0') {
        found.version = CGROUP_V2;
        snprintf(found.root[MEMORY], HIERARCHY_PATH, "%s", unified);
    } else
        snprintf(found.root[UNIFIED], HIERARCHY_PATH, "%s", unified);
    return found;
}

enum status hierarchies_for(const char *path, struct hierarchies *ret_found, struct error *err)
{
    if (path[0] == '\0' || path[0] == '/' || strstr(path, "..") != NULL ||
        strlen(path) > HIERARCHY_PATH / 2)
        return error_set(err, STATUS_INVALID, "\"%s\" is not a valid cgroup path", path);
    *ret_found = hierarchies_find();
    if (ret_found->version == CGROUP_NONE) {
        error_set(err, STATUS_UNSUPPORTED, "no cgroup hierarchy is mounted");
        error_hint(err, "Mount cgroup2 on /sys/fs/cgroup.");
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

const char *hierarchy_root(const struct hierarchies *found, const char *controller)
{
    if (found->version == CGROUP_V2)
        return found->root[MEMORY];
    for (int i = 0; i < HIERARCHIES; i++)
        if (strcmp(controller, names[i]) == 0)
            return found->root[i];
    return "";
}

void hierarchy_file(char text[HIERARCHY_PATH * 2], const char *root, const char *path,
                    const char *file)
{
    snprintf(text, HIERARCHY_PATH * 2, "%s/%s%s%s", root, path, file[0] != '\0' ? "/" : "", file);
}

enum status hierarchy_read(const char *root, const char *path, const char *file, char *text,
                           size_t size, struct error *err)
{
    char name[HIERARCHY_PATH * 2];

    hierarchy_file(name, root, path, file);
    if (file_read_text(name, text, size) < 0)
        return error_system(err, "could not read %s", name);
    return STATUS_OK;
}

enum status hierarchy_write(const char *root, const char *path, const char *file, const char *text,
                            struct error *err)
{
    char name[HIERARCHY_PATH * 2];

    hierarchy_file(name, root, path, file);
    OWNED_FD int fd = open(name, O_WRONLY | O_CLOEXEC);
    if (fd < 0 || write(fd, text, strlen(text)) < 0)
        return error_system(err, "could not write \"%s\" to %s", text, name);
    return STATUS_OK;
}

enum status hierarchy_need(const char *controller, bool wanted, struct error *err)
{
    if (!wanted || cgroup_has(controller))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "cgroup controller \"%s\" is not available", controller);
    error_hint(err, "Mount the controller, or enable it in the kernel configuration.");
    return STATUS_UNSUPPORTED;
}

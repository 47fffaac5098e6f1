/* SPDX-License-Identifier: MIT */
/*
 * The drives below a file system, through partitions, md and device mapper, and their write caches.
 *
 * queue/write_cache is the kernel's view, which an administrator can override. queue/fua keeps what
 * the drive reported: the NVMe and SCSI drivers set it only together with a volatile cache.
 */
#include <glob.h>
#include <string.h>

#include "agents/host/host_facts.h"
#include "faults/disk/disk_device.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/protocol/protocol.h"

enum { VALUE_SIZE = 64, DEVICES_MAX = 256 };

struct device {
    const char *directory;
    const char *write_through; /* the uppermost device down to this one that drops flushes */
};

struct walk {
    struct arena *arena;
    struct host_mount facts;
    size_t count;
    struct device devices[DEVICES_MAX];
};

const char *host_attribute(struct arena *arena, const char *directory, const char *pattern)
{
    char text[VALUE_SIZE] = "";
    glob_t files = {0};

    if (glob(arena_printf(arena, "%s/%s", directory, pattern), GLOB_BRACE, NULL, &files) == 0)
        file_read_text(files.gl_pathv[0], text, sizeof text);
    globfree(&files);
    size_t length = strcspn(text, "\n");
    while (length > 0 && text[length - 1] == ' ')
        length--;
    return arena_strndup(arena, text, length);
}

/* A partition has no queue, and lies in the directory of its disk. */
static void add_device(struct walk *walk, const char *link, const char *write_through)
{
    const char *directory = path_resolved(walk->arena, link);

    if (host_attribute(walk->arena, directory, "partition")[0] != '\0')
        directory = path_resolved(walk->arena, arena_printf(walk->arena, "%s/..", directory));
    for (size_t i = 0; i < walk->count; i++)
        if (strcmp(walk->devices[i].directory, directory) == 0)
            return;
    if (write_through == NULL &&
        strcmp(host_attribute(walk->arena, directory, "queue/write_cache"), "write through") == 0)
        write_through = path_base(directory);
    if (walk->count < DEVICES_MAX)
        walk->devices[walk->count++] = (struct device){directory, write_through};
    else
        walk->facts.unknown = "the file system lies on too many block devices";
}

/* False when there is none: the device is a drive. */
static bool add_lower_devices(struct walk *walk, struct device device)
{
    const char *path = arena_printf(walk->arena, "%s/slaves", device.directory);
    OWNED_DIR DIR *lower = opendir(path);
    bool any = false;

    for (const struct dirent *entry; lower != NULL && (entry = readdir(lower)) != NULL;) {
        if (entry->d_name[0] == '.')
            continue;
        add_device(walk, arena_printf(walk->arena, "%s/%s", path, entry->d_name),
                   device.write_through);
        any = true;
    }
    return any;
}

static void add_drive(struct walk *walk, struct device device)
{
    enum { SECTOR_BYTES = 512 }; /* the unit of `size`, whatever the drive's sectors are */
    struct arena *arena = walk->arena;
    const char *directory = device.directory, *name = path_base(directory);
    const char *mode = host_attribute(arena, directory, "queue/write_cache");
    const char *fua = host_attribute(arena, directory, "queue/fua");
    bool cache = strcmp(mode, "write back") == 0 || strcmp(fua, "1") == 0;
    const char *firmware = host_attribute(arena, directory, "device/{firmware_rev,rev}");
    /* Under NVMe's native multipath only the paths have a timeout. */
    const char *timeout =
        host_attribute(arena, directory, "{.,device/nvme*/nvme*c*}/queue/io_timeout");
    int64_t sectors = strtoll(host_attribute(arena, directory, "size"), NULL, 10);

    if (!cache && (mode[0] == '\0' || fua[0] == '\0'))
        walk->facts.unknown = arena_printf(arena, "sysfs does not show the cache of %s", name);
    else
        LIST_ADD(arena, walk->facts.drives, .name = name,
                 .model = host_attribute(arena, directory, "device/model"),
                 .bytes = sectors * SECTOR_BYTES, .volatile_cache = cache,
                 .write_through = device.write_through,
                 .firmware = firmware[0] != '\0' ? firmware : NULL,
                 .io_timeout_ms = {strtoll(timeout, NULL, 10), timeout[0] != '\0'});
}

static const struct walk *walk_down(struct arena *arena, const char *root,
                                    const struct mount_entry *mount)
{
    struct walk *walk = arena_alloc(arena, sizeof *walk);
    char directory[PATH_MAX];

    walk->arena = arena;
    walk->facts =
        (struct host_mount){.point = mount->point, .type = mount->type, .options = mount->super};
    if (disk_device_directory(arena_printf(arena, "%s/sys", root), mount->device, directory))
        add_device(walk, arena_strdup(arena, directory), NULL);
    else
        walk->facts.unknown = arena_printf(arena, "sysfs shows no block device for %s (%s)",
                                           mount->point, mount->type);
    for (size_t i = 0; i < walk->count; i++)
        if (!add_lower_devices(walk, walk->devices[i]))
            add_drive(walk, walk->devices[i]);
    return walk;
}

struct host_mount host_mount_facts(struct arena *arena, const char *root,
                                   const struct mount_entry *mount)
{
    return walk_down(arena, root, mount)->facts;
}

struct texts host_mount_devices(struct arena *arena, const char *root,
                                const struct mount_entry *mount)
{
    const struct walk *walk = walk_down(arena, root, mount);
    struct texts directories = {0};

    for (size_t i = 0; i < walk->count; i++)
        LIST_ADD(arena, directories, walk->devices[i].directory);
    return directories;
}

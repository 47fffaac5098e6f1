/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_device.h"

#include <fcntl.h>
#include <glob.h>
#include <limits.h>
#include <linux/loop.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { NAME_MAX_BYTES = 512 };

/* What sysfs knows of a disk that stays: of an NVMe, of SCSI and SATA, of LVM and RAID, of virtio.
 */
static const char *const marks[] = {"wwid", "device/wwid", "dm/uuid", "md/uuid", "serial"};
static const char loop_mark[] = "loop";

/* One line, without blanks around it. */
static bool read_mark(const char *folder, const char *name, char text[NAME_MAX_BYTES])
{
    char path[PATH_MAX];

    if (snprintf(path, sizeof path, "%s/%s", folder, name) >= (int) sizeof path)
        return false;
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    ssize_t length = fd < 0 ? -1 : read(fd, text, NAME_MAX_BYTES - 1);
    if (length <= 0)
        return false;
    text[length] = '\0';
    text[strcspn(text, "\n")] = '\0';
    size_t blanks = strspn(text, " ");
    memmove(text, text + blanks, strlen(text + blanks) + 1);
    for (size_t end = strlen(text); end > 0 && text[end - 1] == ' ';)
        text[--end] = '\0';
    return text[0] != '\0';
}

/* A loop device is its image: a file, by the place where it lies and its path when it was opened.
 */
static bool read_image(const char *name, char text[NAME_MAX_BYTES])
{
    char path[PATH_MAX];
    struct loop_info64 info;

    snprintf(path, sizeof path, "/dev/%s", name);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || ioctl(fd, LOOP_GET_STATUS64, &info) != 0)
        return false;
    snprintf(text, NAME_MAX_BYTES, "%llu %llu %.*s", (unsigned long long) info.lo_device,
             (unsigned long long) info.lo_inode, LO_NAME_SIZE, (const char *) info.lo_file_name);
    return true;
}

static bool read_any(const char *folder, const char *by, char text[NAME_MAX_BYTES])
{
    const char *name = strrchr(folder, '/') + 1;

    return strcmp(by, loop_mark) == 0 ? strncmp(name, "loop", 4) == 0 && read_image(name, text)
                                      : read_mark(folder, by, text);
}

bool disk_device_directory(const char *sysfs, const char *device, char folder[PATH_MAX])
{
    char link[PATH_MAX];

    return snprintf(link, sizeof link, "%s/dev/block/%s", sysfs, device) < (int) sizeof link &&
           realpath(link, folder) != NULL;
}

bool disk_device_exists(const char *sysfs, const char *device)
{
    char folder[PATH_MAX];

    return disk_device_directory(sysfs, device, folder);
}

const struct disk_mark *disk_device_mark(struct arena *arena, const char *sysfs, const char *device)
{
    char folder[PATH_MAX], text[NAME_MAX_BYTES];
    size_t i = 0, count = countof(marks);

    if (!disk_device_directory(sysfs, device, folder))
        return NULL;
    int partition = read_mark(folder, "partition", text) ? (int) strtol(text, NULL, 10) : 0;
    if (partition > 0)
        *strrchr(folder, '/') = '\0';
    while (i < count && !read_any(folder, marks[i], text))
        i++;
    if (i == count && !read_any(folder, loop_mark, text))
        return NULL;
    if (json_own(arena, json_string(text)) == NULL) /* a record holds only UTF-8 */
        return NULL;
    struct disk_mark *mark = arena_alloc(arena, sizeof *mark);
    *mark = (struct disk_mark){.by = i < count ? marks[i] : loop_mark,
                               .is = arena_strdup(arena, text),
                               .partition = partition};
    return mark;
}

/* "sda2", "nvme0n1p2": a "p" stands after a disk whose own name ends with a number. */
static const char *device_path(struct arena *arena, const char *disk, int partition)
{
    bool number = strchr("0123456789", disk[strlen(disk) - 1]) != NULL;

    return partition == 0 ? arena_printf(arena, "/dev/%s", disk)
                          : arena_printf(arena, "/dev/%s%s%d", disk, number ? "p" : "", partition);
}

const char *disk_device_find(struct arena *arena, const char *sysfs, const struct disk_mark *mark)
{
    const char *blocks = arena_printf(arena, "%s/block", sysfs);
    const char *by = mark->by, *is = mark->is;
    OWNED_DIR DIR *folder = opendir(blocks);
    const struct dirent *entry;
    const char *found = NULL;
    char text[NAME_MAX_BYTES];

    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        if (entry->d_name[0] == '.' ||
            !read_any(arena_printf(arena, "%s/%s", blocks, entry->d_name), by, text) ||
            strcmp(text, is) != 0)
            continue;
        const char *path = device_path(arena, entry->d_name, (int) mark->partition);
        if (access(path, F_OK) != 0)
            continue;
        /* a loop device that is still held has the same image as its successor */
        if (found != NULL && strcmp(by, loop_mark) != 0)
            return NULL;
        found = found != NULL ? found : path;
    }
    return found;
}

bool disk_name_can_change(const char *name)
{
    static const char *const others[] = {"/dev/mapper/", "/dev/disk/", "/dev/loop", "/dev/zram"};

    for (size_t i = 0; i < countof(others); i++)
        if (strncmp(name, others[i], strlen(others[i])) == 0)
            return false;
    return strncmp(name, "/dev/", strlen("/dev/")) == 0;
}

json_t *disk_device_links(const char *path)
{
    OWNED_JSON json_t *links = json_array();
    struct stat device, info;
    glob_t found = {0};

    if (stat(path, &device) != 0 || !S_ISBLK(device.st_mode) ||
        glob("/dev/disk/by-{uuid,id}/*", GLOB_BRACE, NULL, &found) != 0)
        return NULL;
    for (size_t i = 0; i < found.gl_pathc; i++)
        if (stat(found.gl_pathv[i], &info) == 0 && S_ISBLK(info.st_mode) &&
            info.st_rdev == device.st_rdev)
            json_array_append_new(links, json_string(found.gl_pathv[i]));
    globfree(&found);
    return json_array_size(links) > 0 ? json_incref(links) : NULL;
}

json_t *disk_number_links(const char *sysfs, const char *device)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char folder[PATH_MAX];

    return disk_device_directory(sysfs, device, folder)
               ? disk_device_links(arena_printf(arena, "/dev%s", strrchr(folder, '/')))
               : NULL;
}

/* SPDX-License-Identifier: MIT */
#include "topologies/lab/node/volume.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/loop.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>
#include <unistd.h>

#include <linux/fs.h> /* before glibc 2.36, it must follow <sys/mount.h> */

#include "faults/disk/disk.h"
#include "faults/disk/mapper.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/process.h"
#include "topologies/lab/node/mount_api.h"

enum { MKFS_TIMEOUT_MS = 60000, ATTACH_TRIES = 64, SECTOR_BYTES = 512, NAME_SIZE = 128 };

enum status volume_create(const char *image, int64_t bytes, struct error *err)
{
    OWNED_FD int fd = open(image, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    const char *argv[] = {"mkfs.xfs", "-q", image, NULL};

    if (fd < 0 || ftruncate(fd, bytes) < 0)
        return error_system(err, "could not create %s", image);
    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = MKFS_TIMEOUT_MS}, NULL,
                       err);
}

/* The device keeps the path of its image, as long as there is room, for is_below(). */
static void note_path(int image, struct loop_info64 *info)
{
    char link[40], path[PATH_MAX];

    snprintf(link, sizeof(link), "/proc/self/fd/%d", image);
    ssize_t length = readlink(link, path, sizeof(path));
    if (length > 0)
        memcpy(info->lo_file_name, path,
               (size_t) length < LO_NAME_SIZE ? (size_t) length : LO_NAME_SIZE - 1);
}

/* LOOP_CONFIGURE sets image and flags at once (Linux 5.8); before there were two steps. */
static int configure(int device, int image)
{
    struct loop_config config = {.fd = (uint32_t) image, .info = {.lo_flags = LO_FLAGS_AUTOCLEAR}};

    note_path(image, &config.info);

    if (ioctl(device, LOOP_CONFIGURE, &config) == 0)
        return 0;
    if (errno != EINVAL && errno != ENOTTY)
        return -1;
    if (ioctl(device, LOOP_SET_FD, image) < 0)
        return -1;
    return ioctl(device, LOOP_SET_STATUS64, &config.info);
}

enum status volume_attach(int image, const char *name, int *ret_fd, char ret_device[32],
                          struct error *err)
{
    OWNED_FD int control = open("/dev/loop-control", O_RDWR | O_CLOEXEC);

    if (control < 0)
        return error_system(err, "could not open /dev/loop-control");
    /* Another process may take the free device first: then ask again. */
    for (int try = 0; try < ATTACH_TRIES; try++) {
        char path[32];
        int number = ioctl(control, LOOP_CTL_GET_FREE);

        if (number < 0)
            return error_system(err, "could not find a free loop device");
        snprintf(path, sizeof(path), "/dev/loop%d", number);
        OWNED_FD int device = open(path, O_RDWR | O_CLOEXEC);
        if (device >= 0 && configure(device, image) == 0) {
            snprintf(ret_device, 32, "%s", path);
            *ret_fd = take_fd(&device);
            return STATUS_OK;
        }
        if (errno != EBUSY)
            return error_system(err, "could not attach the volume %s to %s", name, path);
    }
    return error_set(err, STATUS_CONFLICT,
                     "could not attach a loop device: other processes took each free one first");
}

/* The same in every boot of the node, since an undo record finds the device by it. */
static bool name_layer(int loop, char name[NAME_SIZE])
{
    struct loop_info64 info;

    if (ioctl(loop, LOOP_GET_STATUS64, &info) != 0)
        return false;
    snprintf(name, NAME_SIZE, "ordeal-lab-%llx-%llx", (unsigned long long) info.lo_device,
             (unsigned long long) info.lo_inode);
    return true;
}

static enum status map_whole(int loop, dev_t layer, struct error *err)
{
    struct stat info;
    uint64_t bytes = 0;
    char params[32];

    if (fstat(loop, &info) != 0 || ioctl(loop, BLKGETSIZE64, &bytes) != 0)
        return error_system(err, "could not get the size of a loop device");
    snprintf(params, sizeof params, "%u:%u 0", major(info.st_rdev), minor(info.st_rdev));
    OWNED_JSON json_t *table =
        json_pack("[o]", mapper_linear(0, (json_int_t) (bytes / SECTOR_BYTES), params));
    enum status status = mapper_load(layer, table, err);
    return status == STATUS_OK ? mapper_resume(layer, err) : status;
}

static enum status open_layer(int loop, const char *name, int *ret_fd, char ret_device[32],
                              struct error *err)
{
    dev_t layer = 0;
    enum status status = mapper_remove(name, err); /* of a node that died right here */

    if (status == STATUS_OK)
        status = mapper_create(name, &layer, err);
    if (status == STATUS_OK)
        status = map_whole(loop, layer, err);
    if (status != STATUS_OK)
        return status;
    snprintf(ret_device, 32, "/dev/dm-%u", minor(layer));
    *ret_fd = open(ret_device, O_RDONLY | O_CLOEXEC);
    return *ret_fd >= 0 ? STATUS_OK : error_system(err, "could not open %s", ret_device);
}

enum status volume_add_layer(int loop, int *ret_fd, char ret_device[32], struct error *err)
{
    char name[NAME_SIZE];

    if (!name_layer(loop, name))
        return error_system(err, "could not inspect a loop device");
    enum status status = open_layer(loop, name, ret_fd, ret_device, err);
    enum status removal = mapper_remove(name, status == STATUS_OK ? err : NULL);
    return status == STATUS_OK ? removal : status;
}

enum status volume_mount(const char *device, const char *where, struct error *err)
{
    if (mount(device, where, "xfs", MS_NOATIME, NULL) < 0)
        return error_system(err, "could not mount %s on %s", device, where);
    return STATUS_OK;
}

enum status volume_hold(const char *where, int *ret_fd, struct error *err)
{
    struct error why = {0};
    enum status status = disk_open(where, ret_fd, &why);

    if (status == STATUS_OK)
        return STATUS_OK;
    *ret_fd = -1;
    /* it has failed or is not mounted: it takes nothing more */
    if (status == STATUS_NOT_FOUND || why.errnum == EIO)
        return STATUS_OK;
    return error_set(err, status, "%s", why.message);
}

enum status volume_cut(int fd, struct error *err)
{
    uint32_t flags = DISK_NO_LOG_FLUSH;

    if (ioctl(fd, DISK_GOING_DOWN, &flags) < 0)
        return error_system(err, "could not shut down a file system");
    return STATUS_OK;
}

/*
 * An image at the top of its file system: that may be all that the kernel knows of one in memory,
 * when the mount through which it was opened is gone with its supervisor.
 */
static const char *noted_path(const char *device, char image[PATH_MAX])
{
    struct loop_info64 info;
    char path[300];

    snprintf(path, sizeof(path), "/dev/%s", device);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd >= 0 && ioctl(fd, LOOP_GET_STATUS64, &info) == 0 && info.lo_file_name[0] == '/')
        snprintf(image, PATH_MAX, "%.*s", LO_NAME_SIZE, (const char *) info.lo_file_name);
    return image;
}

static bool is_below(const char *device, const char *folder)
{
    char name[300], image[PATH_MAX] = "";

    snprintf(name, sizeof(name), "/sys/block/%s/loop/backing_file", device);
    OWNED_FILE FILE *file = fopen(name, "re");
    if (file == NULL || fgets(image, sizeof(image), file) == NULL)
        return false;
    image[strcspn(image, "\n")] = '\0';
    return path_is_within(strrchr(image, '/') == image ? noted_path(device, image) : image, folder);
}

/* A mount that nobody sees: the kernel gives the file system that the device holds already. */
static int open_hidden(const char *device)
{
    OWNED_FD int mount = mount_open_device("xfs", device);

    return mount < 0 ? -1 : openat(mount, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* The device that is mounted: the layer upon a loop device, or else the loop device. */
static const char *topmost(struct arena *arena, const char *device)
{
    OWNED_DIR DIR *holders =
        opendir(arena_printf(arena, "/sys/block%s/holders", strrchr(device, '/')));

    for (const struct dirent *entry; holders != NULL && (entry = readdir(holders)) != NULL;)
        if (entry->d_name[0] != '.')
            return arena_printf(arena, "/dev/%s", entry->d_name);
    return device;
}

/* Returns whether it was frozen. */
static bool thaw(const char *device)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *mounted = topmost(arena, device);
    struct stat layer;

    if (mounted != device && stat(mounted, &layer) == 0 &&
        mapper_resume(layer.st_rdev, NULL) != STATUS_OK)
        return true; /* a thaw would wait for the suspended layer */
    OWNED_FD int fd = open_hidden(mounted);
    return fd >= 0 && ioctl(fd, FITHAW, 0) == 0; /* refused when it is not frozen */
}

/* A fault may have been about to mount it again, and have kept it for that. */
static bool clear_when_unused(const char *device)
{
    OWNED_FD int fd = open(device, O_RDONLY | O_CLOEXEC);
    char layer[NAME_SIZE];

    if (fd >= 0 && name_layer(fd, layer)) {
        (void) mapper_remove(layer, NULL); /* the loop device is counted */
    }
    if (fd >= 0)
        ioctl(fd, LOOP_CLR_FD, 0); /* refused when it has cleared itself meanwhile */
    return true;
}

/* Acts on the loop devices whose image lies below the folder, and counts those that say true. */
static enum status for_each_loop(const char *folder, bool (*act)(const char *device),
                                 int *ret_count, struct error *err)
{
    OWNED_DIR DIR *blocks = opendir("/sys/block");
    char device[300];
    int count = 0;

    if (blocks == NULL)
        return error_system(err, "could not open /sys/block");
    for (struct dirent *entry = readdir(blocks); entry != NULL; entry = readdir(blocks)) {
        if (strncmp(entry->d_name, "loop", 4) != 0 || !is_below(entry->d_name, folder))
            continue;
        snprintf(device, sizeof(device), "/dev/%s", entry->d_name);
        count += act(device);
    }
    *ret_count = count;
    return STATUS_OK;
}

enum status volume_thaw_all(const char *folder, int *ret_frozen, struct error *err)
{
    return for_each_loop(folder, thaw, ret_frozen, err);
}

enum status volume_count_loops(const char *folder, int *ret_count, struct error *err)
{
    return for_each_loop(folder, clear_when_unused, ret_count, err);
}

/* SPDX-License-Identifier: MIT */
#include "topologies/lab/node/node_mounts.h"

#include <errno.h>
#include <fcntl.h>
#include <pwd.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/disk/mapper.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "topologies/lab/node/mount_api.h"
#include "topologies/lab/node/volume.h"
#include "topologies/lab/state.h"

/* Loop devices that wait for their mount, and the host's folders that the new mounts hide. */
struct held {
    int system, data, wal, programs, cgroups;
    int archive, archiver; /* -1: the lab has none */
    char system_device[32], data_device[32], wal_device[32];
};

/* Below a folder that is read only from inside: a copy of the mount stays writable. */
static enum status hold_archive(const struct node_boot *boot, struct held *held, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *program = boot->spec->archive.program;
    const char *folder = arena_strndup(arena, program, (size_t) (strrchr(program, '/') - program));

    held->archiver = open(folder[0] != '\0' ? folder : "/", O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (held->archiver < 0)
        return error_system(err, "could not open the directory of %s", program);
    if (boot->spec->archive.s3)
        return STATUS_OK;
    const char *files = lab_path(arena, boot->spec->name, "archive");
    held->archive = mount_clone(files, false);
    return held->archive >= 0 ? STATUS_OK
                              : error_system(err, "could not open the archive %s", files);
}

/*
 * With a device-mapper layer where the host has that. This process holds the layer for as long as
 * it lives, so that a fault can unmount the volume and mount it again.
 */
static enum status attach_tested(int image, const char *name, int *ret_fd, char ret_device[32],
                                 struct error *err)
{
    struct error why = {0};
    char layer_device[32];
    int layer = -1;
    enum status status = volume_attach(image, name, ret_fd, ret_device, err);

    if (status != STATUS_OK || !mapper_available())
        return status;
    if (volume_add_layer(*ret_fd, &layer, layer_device, &why) == STATUS_OK) {
        memcpy(ret_device, layer_device, sizeof layer_device);
        return STATUS_OK;
    }
    owned_close_fd(&layer);
    log_error(&why); /* as in a container without the host's /dev; the volume works without */
    return STATUS_OK;
}

/* Everything that lies in folders that are about to be covered. */
static enum status hold(const struct node_boot *boot, struct held *held, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *slash = strrchr(boot->agent, '/');
    const char *programs = arena_strndup(arena, boot->agent, (size_t) (slash - boot->agent));
    enum status status =
        volume_attach(boot->system_image, "system", &held->system, held->system_device, err);

    if (status == STATUS_OK && boot->data_image >= 0)
        status = attach_tested(boot->data_image, "data", &held->data, held->data_device, err);
    if (status == STATUS_OK && boot->wal_image >= 0)
        status = attach_tested(boot->wal_image, "wal", &held->wal, held->wal_device, err);
    if (status != STATUS_OK)
        return status;
    held->programs = open(programs, O_PATH | O_DIRECTORY | O_CLOEXEC);
    if (held->programs < 0)
        return error_system(err, "could not open %s", programs);
    if (boot->spec->archive.archiver != NULL &&
        (status = hold_archive(boot, held, err)) != STATUS_OK)
        return status;
    /* A copy of these mounts stays writable: the agent works with control groups. */
    held->cgroups = mount_clone("/sys/fs/cgroup", true);
    return held->cgroups >= 0 ? STATUS_OK
                              : error_system(err, "could not clone the mount /sys/fs/cgroup");
}

/*
 * Kernels before 5.12 cannot change a whole tree of mounts: there only the root itself becomes
 * read only.
 */
static enum status root_read_only(struct error *err)
{
    if (mount_tree_read_only("/") == 0)
        return STATUS_OK;
    if (errno != ENOSYS || mount(NULL, "/", NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) < 0)
        return error_system(err, "could not make the root file system read-only");
    return STATUS_OK;
}

static const struct {
    const char *type, *where, *options;
    unsigned long flags;
} own_mounts[] = {
    {"proc", "/proc", NULL, MS_NOSUID | MS_NODEV | MS_NOEXEC},
    /* A sysfs of its own: /sys/class/net shows the network namespace that mounted it. */
    {"sysfs", "/sys", NULL, MS_NOSUID | MS_NODEV | MS_NOEXEC | MS_RDONLY},
    {"tmpfs", "/tmp", "mode=1777", MS_NOSUID | MS_NODEV},
    {"tmpfs", "/var/tmp", "mode=1777", MS_NOSUID | MS_NODEV},
    {"tmpfs", "/run", "mode=755", MS_NOSUID | MS_NODEV},
    {"tmpfs", "/dev/shm", "mode=1777", MS_NOSUID | MS_NODEV},
};

static enum status mount_own(struct error *err)
{
    for (size_t i = 0; i < countof(own_mounts); i++)
        if (mount(own_mounts[i].type, own_mounts[i].where, own_mounts[i].type, own_mounts[i].flags,
                  own_mounts[i].options) < 0)
            return error_system(err, "could not mount %s on %s", own_mounts[i].type,
                                own_mounts[i].where);
    return STATUS_OK;
}

static enum status make_run(struct error *err)
{
    const struct passwd *postgres = getpwnam("postgres");

    if (mkdir("/run/ordeal", 0755) < 0 || mkdir(NODE_PROGRAMS, 0755) < 0 ||
        mkdir("/run/postgresql", 02775) < 0)
        return error_system(err, "could not create directories in /run");
    if (postgres != NULL && chown("/run/postgresql", postgres->pw_uid, postgres->pw_gid) < 0)
        return error_system(err, "could not change the owner of /run/postgresql to postgres");
    return STATUS_OK;
}

static enum status bind_folder(int folder, const char *where, struct error *err)
{
    char path[64];

    snprintf(path, sizeof(path), "/proc/self/fd/%d", folder);
    if (mount(path, where, NULL, MS_BIND, NULL) < 0)
        return error_system(err, "could not bind-mount the programs on %s", where);
    return STATUS_OK;
}

static enum status mount_archive(const struct held *held, struct error *err)
{
    if (held->archive >= 0 && mount_attach(held->archive, NODE_ARCHIVE) < 0)
        return error_system(err, "could not mount the archive on " NODE_ARCHIVE);
    if (held->archiver < 0)
        return STATUS_OK;
    if (mkdir(NODE_ARCHIVER, 0755) < 0)
        return error_system(err, "could not create directory " NODE_ARCHIVER);
    return bind_folder(held->archiver, NODE_ARCHIVER, err);
}

static enum status copy_line(const char *from, const char *to, struct error *err)
{
    char text[64];
    OWNED_FD int source = open(from, O_RDONLY | O_CLOEXEC);
    OWNED_FD int target = open(to, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0444);
    ssize_t length = source < 0 || target < 0 ? -1 : read(source, text, sizeof(text));

    if (length <= 0 || write(target, text, (size_t) length) != length)
        return error_system(err, "could not copy %s to %s", from, to);
    return STATUS_OK;
}

/* The kernel has one boot id for all; a node that boots gets its own under the same name. */
static enum status fresh_boot_id(struct error *err)
{
    static const char *const own = "/run/ordeal/boot_id", *const shown =
                                                              "/proc/sys/kernel/random/boot_id";

    TRY(copy_line("/proc/sys/kernel/random/uuid", own, err));
    if (mount(own, shown, NULL, MS_BIND, NULL) < 0 ||
        mount(NULL, shown, NULL, MS_REMOUNT | MS_BIND | MS_RDONLY, NULL) < 0)
        return error_system(err, "could not bind-mount the node's boot ID");
    return STATUS_OK;
}

static enum status mount_cgroups(int cgroups, struct error *err)
{
    if (mount_attach(cgroups, "/sys/fs/cgroup") < 0)
        return error_system(err, "could not mount /sys/fs/cgroup");
    return STATUS_OK;
}

/*
 * As with "nofail" in a host's table of mounts: a node boots without a volume that it cannot
 * mount. The device clears itself when nobody holds it, so this process does for as long as it
 * lives.
 */
static void mount_or_go_on(int *device, const char *path, const char *where)
{
    struct error err = {0};

    if (*device < 0 || volume_mount(path, where, &err) == STATUS_OK)
        return;
    log_error(&err);
    *device = -1;
}

static enum status mount_volumes(struct held *held, struct error *err)
{
    TRY(volume_mount(held->system_device, NODE_SYSTEM, err));
    mount_or_go_on(&held->data, held->data_device, NODE_DATA);
    mount_or_go_on(&held->wal, held->wal_device, NODE_WAL);
    return STATUS_OK;
}

static enum status mount_held(struct held *held, struct error *err)
{
    TRY(root_read_only(err));
    TRY(mount_own(err));
    TRY(mount_cgroups(held->cgroups, err));
    TRY(make_run(err));
    TRY(bind_folder(held->programs, NODE_PROGRAMS, err));
    TRY(mount_archive(held, err));
    TRY(fresh_boot_id(err));
    return mount_volumes(held, err);
}

/* From here on only the loop devices hold them. */
static void close_images(const struct node_boot *boot)
{
    close(boot->system_image);
    if (boot->data_image >= 0)
        close(boot->data_image);
    if (boot->wal_image >= 0)
        close(boot->wal_image);
}

enum status node_mount_all(const struct node_boot *boot, struct error *err)
{
    struct held held = {.system = -1,
                        .data = -1,
                        .wal = -1,
                        .programs = -1,
                        .cgroups = -1,
                        .archive = -1,
                        .archiver = -1};
    enum status status = hold(boot, &held, err);

    if (status == STATUS_OK)
        status = mount_held(&held, err);
    close_images(boot);
    owned_close_fd(&held.system);
    owned_close_fd(&held.data);
    owned_close_fd(&held.wal);
    owned_close_fd(&held.programs);
    owned_close_fd(&held.cgroups);
    owned_close_fd(&held.archive);
    owned_close_fd(&held.archiver);
    return status;
}

/* SPDX-License-Identifier: MIT */
#include "tests/support/faults/disk_volume.h"

#include <check.h>
#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <poll.h>
#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <linux/fs.h> /* before glibc 2.36, it must follow <sys/mount.h> */

#include "faults/disk/mapper.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "topologies/lab/node/volume.h"

enum { IMAGE_BYTES = 320 * 1024 * 1024, MKFS_MS = 60000, DETACH_MS = 10000 };

static void must(enum status status, const struct error *err)
{
    if (status == STATUS_OK)
        return;
    fprintf(stderr, "%s\n%s\n", err->message, err->detail);
    exit(1);
}

void disk_volume_make(const char *type, struct disk_volume *volume)
{
    struct error err = {0};

    *volume = (struct disk_volume){.type = type, .layer = -1};
    /* a name that no other test's image has, in whatever namespace: the kernel tells them apart by
     * it */
    snprintf(volume->image, sizeof volume->image, "/tmp/%s-%" PRId64 ".img", type, clock_boot_ns());
    snprintf(volume->path, sizeof volume->path, "/tmp/volume-%s", type);
    must(volume_create(volume->image, IMAGE_BYTES, &err), &err);
    if (strcmp(type, "ext4") == 0) {
        const char *argv[] = {"mkfs.ext4", "-q", "-F", "-N", "4000", volume->image, NULL};
        must(process_run(&(struct process_spec){.argv = argv, .timeout_ms = MKFS_MS}, NULL, &err),
             &err);
    }
    if (mkdir(volume->path, 0755) != 0)
        must(error_system(&err, "creating %s", volume->path), &err);
}

/* Whoever still ends holds the file system, and the kernel mounts none that is there already. */
static void await_detached(const struct disk_volume *volume)
{
    int64_t deadline_ns = deadline_in_ms(DETACH_MS);
    struct error err = {0};

    for (int loops = 0;; poll(NULL, 0, 1)) {
        must(volume_count_loops(volume->image, &loops, &err), &err);
        if (loops == 0)
            return;
        if (deadline_passed(deadline_ns))
            ck_abort_msg("%s is in use still", volume->image);
    }
}

void disk_volume_up(struct disk_volume *volume)
{
    OWNED_FD int image = open(volume->image, O_RDWR | O_CLOEXEC);
    const struct passwd *owner = getpwnam("postgres");
    OWNED_FD int device = -1;
    struct error err = {0};

    disk_volume_down(volume); /* a test that failed left it */
    ck_assert_int_ge(image, 0);
    must(volume_attach(image, volume->type, &device, volume->device, &err), &err);
    if (volume->layered && mapper_available())
        must(volume_add_layer(device, &volume->layer, volume->device, &err), &err);
    if (mount(volume->device, volume->path, volume->type, MS_NOATIME, NULL) != 0)
        ck_abort_msg("mounting %s: %s", volume->device, strerror(errno));
    ck_assert_int_eq(chown(volume->path, owner->pw_uid, owner->pw_gid), 0);
}

void disk_volume_down(struct disk_volume *volume)
{
    int fd = open(volume->path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    if (fd >= 0) {
        ioctl(fd, FITHAW, 0); /* refused when it is not frozen */
        close(fd);
    }
    umount2(volume->path, MNT_DETACH);
    if (volume->layered && volume->layer >= 0)
        close(take_fd(&volume->layer));
    await_detached(volume);
}

enum status disk_volume_cut(const struct disk_volume *volume, struct error *err)
{
    OWNED_FD int fd = -1;
    enum status status = volume_hold(volume->path, &fd, err);

    return status == STATUS_OK && fd >= 0 ? volume_cut(fd, err) : status;
}

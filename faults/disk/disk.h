/* SPDX-License-Identifier: MIT */
/*
 * What the disk.* faults share: which volume a step means, and where and how it is mounted.
 *
 * A fault touches only a volume that the topology lists for this node. The root file system is not
 * one of them, whatever the topology says: everything on the node, the agent's programs included,
 * lives there. disk.fill alone may be told otherwise.
 */
#ifndef ORDEAL_FAULTS_DISK_H
#define ORDEAL_FAULTS_DISK_H

#include <stdint.h>
#include <sys/ioctl.h>

#include "faults/fault.h"
#include "lib/base/arena.h"
#include "lib/kernel/mounts.h"

/* The parameter by which a step names its volume. */
#define DISK_PARAM_VOLUME                                                                          \
    DEFAULT(STRING, volume, "data", .help = "name of the node's volume in the topology")

/*
 * The folder of a volume, for what is done to its whole file system. STATUS_NOT_FOUND when no file
 * system is mounted just there: the folder below belongs to another one, in most cases the root's,
 * and that would be frozen or ended in its place.
 */
enum status disk_open(const char *point, int *ret_fd, struct error *err);

/*
 * Ends a file system under whoever uses it: xfs_fs.h's XFS_IOC_GOINGDOWN, the same number as
 * EXT4_IOC_SHUTDOWN; 2: without writing its log first.
 */
#define DISK_GOING_DOWN _IOR('X', 125, uint32_t)
constexpr uint32_t DISK_NO_LOG_FLUSH = 2;
/* Does that to the file system of an open directory; `point` is for messages. */
enum status disk_shut_down(int fd, const char *point, struct error *err);

/*
 * Finds a volume. STATUS_UNSUPPORTED when this node has none of that name, it is not
 * mounted, or it lies on the root file system and `root_allowed` is false.
 */
enum status disk_choose(const struct fault_context *context, const char *name, bool root_allowed,
                        const struct fault_volume **ret_volume, struct error *err);
/* `touches` of a fault: all of the file system on which the volume lies. */
enum status disk_touches(const struct fault_context *context, const char *name, json_t *paths,
                         struct error *err);
/* Defines touches() for a fault with DISK_PARAM_VOLUME. */
#define DISK_TOUCHES                                                                               \
    static enum status touches(const struct fault_context *context,                                \
                               const struct fault_params *params, json_t *paths,                   \
                               struct error *err)                                                  \
    {                                                                                              \
        return disk_touches(context, params->volume, paths, err);                                  \
    }
/* STATUS_UNSUPPORTED for a file system of none of these types (NULL ends them). */
enum status disk_check_type(const struct fault_volume *volume, const char *const *types,
                            const char *what_cannot_be_done, struct error *err);
/* The mount on which a path lies; in the arena. */
enum status disk_find_mount(struct arena *arena, const char *path, struct mount_entry *ret_mount,
                            struct error *err);
/* The point of another mount that lies below this one or shows the same device; NULL: none. */
enum status disk_find_dependent(struct arena *arena, const struct mount_entry *mount,
                                const char **ret_point, struct error *err);

#endif

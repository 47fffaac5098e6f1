/* SPDX-License-Identifier: MIT */
/*
 * Volumes of a node: an image file, a loop device, an XFS on it.
 *
 * The loop device clears itself when the last mount is gone (autoclear), and the mount lives only
 * in the node's mount namespace: a node that dies takes both with it.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_VOLUME_H
#define ORDEAL_TOPOLOGIES_LAB_VOLUME_H

#include <stdint.h>

#include "lib/base/error.h"

/* A sparse image with a file system on it. */
enum status volume_create(const char *image, int64_t bytes, struct error *err);
/*
 * Attach an open image to a free loop device; the descriptor that is returned holds it until it is
 * mounted. `name` is for errors.
 */
enum status volume_attach(int image, const char *name, int *ret_fd, char ret_device[32],
                          struct error *err);
/*
 * Put a linear device-mapper device upon an open loop device, for disk.delay and disk.error. It is
 * removed when it is neither mounted nor held by the descriptor that is returned.
 */
enum status volume_add_layer(int loop, int *ret_fd, char ret_device[32], struct error *err);
/* Mounting replays the log of a volume that was cut. */
enum status volume_mount(const char *device, const char *where, struct error *err);
/*
 * Keep the volume mounted on a path, whoever else lets go of it, until the descriptor is closed; -1
 * when its file system has failed or nothing is mounted there.
 */
enum status volume_hold(const char *where, int *ret_fd, struct error *err);
/* As if the power had gone: nothing more reaches the volume that is held, not even the log. */
enum status volume_cut(int fd, struct error *err);
/*
 * Before a node ends: whoever waits for a frozen volume (disk.freeze) could not die. Of all loop
 * devices whose image lies below the folder. `ret_frozen` counts those that were frozen.
 */
enum status volume_thaw_all(const char *folder, int *ret_frozen, struct error *err);
/* After its end: how many of them are left. Each is told to clear itself when nobody uses it. */
enum status volume_count_loops(const char *folder, int *ret_count, struct error *err);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * A small volume of a test: a sparse image, a loop device that clears itself, and a file system on
 * it, in the mount namespace that throwaway_isolate() gives.
 *
 *     disk_volume_make("xfs", &volume);      once, in main()
 *     disk_volume_up(&volume); ... disk_volume_down(&volume);
 */
#ifndef ORDEAL_TESTS_SUPPORT_DISK_VOLUME_H
#define ORDEAL_TESTS_SUPPORT_DISK_VOLUME_H

#include "lib/base/error.h"

struct disk_volume {
    const char *type;
    char image[64], path[64], device[32];
    bool layered; /* set it to get a device-mapper layer, where the kernel has that */
    int layer;
};

/* Fills the struct; ends the program with the reason when there can be none. */
void disk_volume_make(const char *type, struct disk_volume *volume);
/* Mounted, and owned by postgres. */
void disk_volume_up(struct disk_volume *volume);
/* Thawed and unmounted, whatever was done to it; fine when it is not mounted. */
void disk_volume_down(struct disk_volume *volume);

/* As if its power had gone; fine when nothing is mounted there. */
enum status disk_volume_cut(const struct disk_volume *volume, struct error *err);

#endif

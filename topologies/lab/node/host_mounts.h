/* SPDX-License-Identifier: MIT */
/*
 * What others mount on the host while a lab is up is not the lab's business, and what it sees of it
 * changes: a mount vanishes from every namespace with the folder that it is on.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_HOST_MOUNTS_H
#define ORDEAL_TOPOLOGIES_LAB_HOST_MOUNTS_H

#include "lib/base/error.h"

/*
 * In a mount namespace of our own: without the mounts below folders where people and sessions mount
 * things, unless one of `needed` (absolute paths, NULL ends them) lies in them.
 */
enum status host_mounts_drop(const char *const *needed, struct error *err);

#endif

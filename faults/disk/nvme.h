/* SPDX-License-Identifier: MIT */
/*
 * The NVMe controller behind a block device, by what sysfs shows: which one it is, and who else
 * depends on it.
 *
 * `sysfs` is "/sys", or the folder of a test.
 */
#ifndef ORDEAL_FAULTS_NVME_H
#define ORDEAL_FAULTS_NVME_H

#include "lib/base/arena.h"
#include "lib/base/error.h"

/*
 * The folder of its PCI device, resolved. `device`: "259:1". STATUS_UNSUPPORTED when it lies on no
 * NVMe, or not directly.
 */
enum status nvme_find(struct arena *arena, const char *sysfs, const char *device,
                      const char **ret_controller, struct error *err);
/* Does that block device lie on this controller? */
bool nvme_has(const char *sysfs, const char *controller, const char *device);
/* What uses it without a mount: a device upon it ("dm-0") or swap; NULL: nothing. */
const char *nvme_user(struct arena *arena, const char *sysfs, const char *controller);

#endif

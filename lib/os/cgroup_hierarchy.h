/* SPDX-License-Identifier: MIT */
/*
 * Where control groups are mounted, and their files: what the parts of lib/os/cgroup.h share.
 * Nobody else includes it.
 */
#ifndef ORDEAL_LIB_CGROUP_HIERARCHY_H
#define ORDEAL_LIB_CGROUP_HIERARCHY_H

#include "lib/os/cgroup.h"

enum { HIERARCHY_PATH = 512 };

/*
 * Controllers by their names of version 1; on version 2 blkio is called io. UNIFIED is the
 * hierarchy of version 2 beside those of version 1: it limits nothing there, but has the pressure
 * of a group.
 */
enum hierarchy { MEMORY, CPU, FREEZER, BLKIO, UNIFIED, HIERARCHIES };

/* Where they are mounted; "": not at all. On version 2 all but that of MEMORY are empty. */
struct hierarchies {
    enum cgroup_version version;
    char root[HIERARCHIES][HIERARCHY_PATH];
};

struct hierarchies hierarchies_find(void);
/* Check the path and find the hierarchies: how every function that takes a path begins. */
enum status hierarchies_for(const char *path, struct hierarchies *ret_found, struct error *err);
/* By the name that callers use; "" when it is not mounted. On version 2 there is one for all. */
const char *hierarchy_root(const struct hierarchies *found, const char *controller);
/* Is that controller among the names in a list "cpu,cpuacct"? */
bool hierarchy_listed(const char *options, const char *name);

void hierarchy_file(char text[HIERARCHY_PATH * 2], const char *root, const char *path,
                    const char *file);
enum status hierarchy_read(const char *root, const char *path, const char *file, char *text,
                           size_t size, struct error *err);
enum status hierarchy_write(const char *root, const char *path, const char *file, const char *text,
                            struct error *err);
/* STATUS_UNSUPPORTED with the remedy when it is wanted and not there. */
enum status hierarchy_need(const char *controller, bool wanted, struct error *err);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * The mount calls of Linux 5.2 and 5.12. glibc has functions for them only from 2.36 on, and their
 * constants are in a kernel header that cannot be included together with <sys/mount.h>.
 * All return -1 and set errno on failure.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_NODE_MOUNT_API_H
#define ORDEAL_TOPOLOGIES_LAB_NODE_MOUNT_API_H

/* The descriptor of a new mount of the device, which is not attached anywhere. */
int mount_open_device(const char *type, const char *device);
/* The descriptor of a detached bind mount of the path; `recursive`: with the mounts below it. */
int mount_clone(const char *path, bool recursive);
/* Attaches what one of these two returned. */
int mount_attach(int detached, const char *where);
/* Makes a mount and all below it read-only; ENOSYS before Linux 5.12. */
int mount_tree_read_only(const char *path);

#endif

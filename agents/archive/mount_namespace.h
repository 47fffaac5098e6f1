/* SPDX-License-Identifier: MIT */
/* Mounts that only this process and its children see. Errors are reported in errno. */
#ifndef ORDEAL_AGENTS_ARCHIVE_MOUNT_NAMESPACE_H
#define ORDEAL_AGENTS_ARCHIVE_MOUNT_NAMESPACE_H

/* The descriptors by which the process returns. */
struct mount_namespace {
    int mounts, root, current;
};

bool mount_namespace_enter(struct mount_namespace *ret_outer);
/* Also restores the root and the working directory. */
bool mount_namespace_leave(const struct mount_namespace *outer);

#endif

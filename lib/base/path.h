/* SPDX-License-Identifier: MIT */
/*
 * Names of files and folders, compared as they are written: links and dots are the caller's.
 */
#ifndef ORDEAL_LIB_PATH_H
#define ORDEAL_LIB_PATH_H

#include "lib/base/arena.h"

/* Is that path this folder, or below it? "/" and "" hold every absolute path, and "/a" not "/ab".
 */
bool path_is_within(const char *path, const char *folder);
/* What follows the last slash. */
const char *path_base(const char *path);
/* Without repeated slashes, "." components and a trailing slash. ".." stays: links decide it. */
const char *path_normalized(struct arena *arena, const char *path);
/* Without symbolic links and dots, as far as it exists; the rest is appended by its names. */
const char *path_resolved(struct arena *arena, const char *path);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Names of files and folders, compared as they are written: links and dots are the caller's.
 */
#ifndef ORDEAL_LIB_PATH_H
#define ORDEAL_LIB_PATH_H

#include <stdbool.h>

#include "lib/base/arena.h"

/* Is that path this folder, or below it? "/" and "" hold every absolute path, and "/a" not "/ab".
 */
bool path_is_within(const char *path, const char *folder);
/* What follows the last slash. */
const char *path_base(const char *path);
/* Without symbolic links; as it is when it does not exist. */
const char *path_resolved(struct arena *arena, const char *path);

#endif

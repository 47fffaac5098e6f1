/* SPDX-License-Identifier: MIT */
/*
 * Entries of an open directory, or of AT_FDCWD. No function follows a symbolic link at `name`, so
 * root can use them in directories that another user may change. Errors are reported in errno.
 */
#ifndef ORDEAL_LIB_OS_ENTRIES_H
#define ORDEAL_LIB_OS_ENTRIES_H

#include <stdint.h>

#include "lib/base/arena.h"

/* Joins the name of a file that a rebuild has displaced, and the ID of the fault or run. */
#define DISPLACED_INFIX ".before-"

/* -1 unless it is a directory. */
int entry_open_directory(int directory, const char *name);
/* Sorted, without . and .., up to NULL. NULL after an error. */
const char *const *entry_names(struct arena *arena, int directory, const char *name);
/* The space of the entry and of all below it, as far as that can be read. */
int64_t entry_bytes(int directory, const char *name);
/* Removes it with all below it; fine if there is none. `removed` may be NULL. */
bool entry_remove(int directory, const char *name, void (*removed)(void *argument), void *argument);
/* Two regular files with the same bytes, or two symbolic links with the same text. */
bool entry_is_same(int directory, const char *name, int other_directory, const char *other_name);
/* The name under which a file stays if a rebuild has made another one of its name. */
const char *entry_displaced_name(struct arena *arena, const char *name, const char *id);

#endif

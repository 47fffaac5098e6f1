/* SPDX-License-Identifier: MIT */
/* Complete reads and writes on files and descriptors. Errors are reported in errno. */
#ifndef ORDEAL_LIB_BASE_FILE_H
#define ORDEAL_LIB_BASE_FILE_H

#include <sys/types.h>

/* Writes all bytes to a blocking descriptor, continuing after short writes and signals. */
bool file_write_all(int fd, const void *data, size_t length);
/*
 * Reads at most size - 1 bytes with a single read(), as files in /proc and /sys require, and
 * allocates nothing. Returns the length, or -1. `text` is always terminated, and empty on error.
 */
ssize_t file_read_text(const char *path, char *text, size_t size);
/* Only if the file system says that there is no such entry; an I/O error does not. */
bool file_is_absent(const char *path);
/* Removes a directory with its content, if it exists. Follows no link and enters no mount. */
bool file_remove_tree(const char *path);

#endif

/* SPDX-License-Identifier: MIT */
/* WAL-G's storage settings, resolved as WAL-G 3 does it. */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_WAL_G_SETTINGS_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_WAL_G_SETTINGS_H

#include <jansson.h>

#include "lib/base/error.h"

/*
 * Adds them to `settings` under their usual names. The file's extension gives its format, only its
 * top level counts, and this process's environment overrides it. Errors never quote the file.
 */
enum status wal_g_read_settings(const char *path, json_t *settings, struct error *err);

#endif

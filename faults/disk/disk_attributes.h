/* SPDX-License-Identifier: MIT */
/*
 * The extended attributes that decide who may use a directory: its SELinux or Smack label and its
 * ACLs. A new file system has none of them, and what is created below inherits them.
 */
#ifndef ORDEAL_FAULTS_DISK_ATTRIBUTES_H
#define ORDEAL_FAULTS_DISK_ATTRIBUTES_H

#include <jansson.h>

#include "lib/base/error.h"

/* Adds "attributes": {NAME: hexadecimal value} to a fault's record. */
MUST_CHECK enum status disk_attributes_record(const char *path, json_t *record, struct error *err);
/* Sets those of the record on the open directory; `path` is for messages. */
MUST_CHECK enum status disk_attributes_restore(int fd, const char *path, const json_t *record,
                                               struct error *err);

#endif

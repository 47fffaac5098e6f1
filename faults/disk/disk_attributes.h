/* SPDX-License-Identifier: MIT */
/*
 * The extended attributes that decide who may use a directory: its SELinux or Smack label and its
 * ACLs. A new file system has none of them, and what is created below inherits them.
 */
#ifndef ORDEAL_FAULTS_DISK_ATTRIBUTES_H
#define ORDEAL_FAULTS_DISK_ATTRIBUTES_H

#include "lib/base/error.h"
#include "lib/schema/schema.h"

/* Each name with its value in hexadecimal. */
MUST_CHECK enum status disk_attributes_record(struct arena *arena, const char *path,
                                              struct values *ret_attributes, struct error *err);
/* Sets those of the record on the open directory; `path` is for messages. */
MUST_CHECK enum status disk_attributes_restore(int fd, const char *path, struct values attributes,
                                               struct error *err);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * The extended attributes that decide who may use a directory: its SELinux or Smack label and its
 * ACLs. What is created below it inherits them.
 */
#ifndef ORDEAL_FAULTS_DISK_ATTRIBUTES_H
#define ORDEAL_FAULTS_DISK_ATTRIBUTES_H

#include "lib/base/error.h"
#include "lib/schema/schema.h"

/* Of the open directory: each name with its value in hexadecimal. `path` is for messages. */
enum status disk_attributes_read(struct arena *arena, int fd, const char *path,
                                 struct values *ret_attributes, struct error *err);
enum status disk_attributes_restore(int fd, const char *path, struct values attributes,
                                    struct error *err);

#endif

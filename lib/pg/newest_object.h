/* SPDX-License-Identifier: MIT */
/*
 * Which object of an archive is the newest of its kind: the last segment of WAL, the last history
 * of a timeline, or the largest file of the last base backup. Looked for in one pass over all
 * names, as WAL-G and pgBackRest give them.
 */
#ifndef ORDEAL_LIB_NEWEST_OBJECT_H
#define ORDEAL_LIB_NEWEST_OBJECT_H

#include <stddef.h>
#include <stdint.h>

enum { OBJECT_NAME_SIZE = 1025 }; /* S3 allows 1024 bytes */

/* Behind an object's name, and before the uid of the fault that keeps it there. */
#define OBJECT_KEPT ".ordeal-"

struct newest_object {
    const char *kind; /* "segment", "history" or "backup" */
    size_t below;     /* so many bytes of each name are the folder of that kind, with its slash */
    char name[OBJECT_NAME_SIZE]; /* "": none so far */
    int64_t bytes;
};

void newest_object_consider(struct newest_object *newest, const char *name, int64_t bytes);
/*
 * Is this the name of a WAL file, or of a directory of 4 GiB of them, that lies before the position
 * of the segment `first` on any timeline?
 */
bool object_precedes(const char *base, const char *first);

#endif

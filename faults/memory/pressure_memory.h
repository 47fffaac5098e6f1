/* SPDX-License-Identifier: MIT */
/*
 * Memory that the process of memory.pressure holds: it grows, shrinks and is touched page by page,
 * each time no longer than until a given instant, since the kernel may take long over a page.
 */
#ifndef ORDEAL_FAULTS_PRESSURE_MEMORY_H
#define ORDEAL_FAULTS_PRESSURE_MEMORY_H

#include <stdint.h>

#include "lib/base/error.h"

enum pressure_kind {
    PRESSURE_LOCKED,    /* never swapped: others make room for it */
    PRESSURE_SWAPPABLE, /* swapped like anybody's, and comes back when it is touched */
    PRESSURE_NOBODYS    /* counted to the group and to no process: the OOM killer takes others */
};

struct pressure_memory {
    enum pressure_kind kind;
    char *start;     /* NULL of PRESSURE_NOBODYS */
    int file;        /* -1 of the others */
    int64_t most;    /* bytes that it may grow to */
    int64_t size;    /* bytes that it holds */
    int64_t next;    /* where touching goes on */
    int64_t touched; /* bytes so far */
};

enum status pressure_memory_open(struct pressure_memory *memory, enum pressure_kind kind,
                                 int64_t most_bytes, struct error *err);
/* Towards that size, as far as it gets until then. */
void pressure_memory_resize(struct pressure_memory *memory, int64_t size_bytes, int64_t until_ns);
/* Read so many bytes' pages, in a cycle over all of it. */
void pressure_memory_touch(struct pressure_memory *memory, int64_t bytes, int64_t until_ns);

#endif

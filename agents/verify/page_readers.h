/* SPDX-License-Identifier: MIT */
/* Reads relation files in several processes, to find those in which every page is valid. */
#ifndef ORDEAL_AGENTS_VERIFY_PAGE_READERS_H
#define ORDEAL_AGENTS_VERIFY_PAGE_READERS_H

#include "agents/verify/page_scan.h"

enum { CHUNK_PAGES = 32 }; /* fits the CPU's cache, and a set of them fits uint32_t */

struct relation_file {
    const char *path;
    uint32_t first_block;
};

struct relation_files {
    size_t count;
    const struct relation_file *items;
};

/* `root` is that of the container within which the path lies, or -1. */
int page_readers_open(int root, const char *path, int flags);
/*
 * Adds the blocks of the valid files to `scan`, and lists all others, whatever was wrong with them.
 * `refresh` is called meanwhile, and keeps the end of the WAL in the scan's rules up to date.
 */
enum status page_readers_run(struct arena *arena, struct page_scan *scan, int root,
                             struct relation_files files,
                             enum status (*refresh)(struct page_scan *, struct error *),
                             struct relation_files *ret_suspects, struct error *err);

#endif

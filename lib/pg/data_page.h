/* SPDX-License-Identifier: MIT */
/* Whether a page of a table or index is valid. */
#ifndef ORDEAL_LIB_PG_DATA_PAGE_H
#define ORDEAL_LIB_PG_DATA_PAGE_H

#include <stddef.h>
#include <stdint.h>

enum { DATA_PAGE_MIN_BYTES = 1024, DATA_PAGE_MAX_BYTES = 32768 };

struct data_page_rules {
    size_t bytes; /* block_size: a power of two within those limits */
    bool checksums;
    uint64_t wal_end; /* the highest valid LSN */
};

/* `block` counts from the start of the relation's fork, not of its segment file. */
uint16_t data_page_checksum(const unsigned char *page, size_t bytes, uint32_t block);
/* A constant text, which quotes nothing of the page; NULL if the page is valid. */
const char *data_page_problem(const unsigned char *page, uint32_t block,
                              const struct data_page_rules *rules);
/* The same for a block of which the file has only the first `length` bytes. */
const char *data_page_part_problem(const unsigned char *page, size_t length);

#endif

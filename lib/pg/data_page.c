/* SPDX-License-Identifier: MIT */
/*
 * The rules by which PostgreSQL accepts a page that it reads (PageIsVerified() in bufpage.c), and
 * the one that it needs to write it again: the WAL must reach the page's LSN. The checksum is that
 * of its checksum_impl.h, a variant of FNV-1a over 32 lanes.
 */
#include "lib/pg/data_page.h"

#include <string.h>

enum { LANES = 32, VECTORS = 8, VALID_FLAGS = 0x7, ALIGNMENT = 8 };
enum { HEADER_BYTES = 24, SECTOR_BYTES = 512 };

/* Explicit, because not every supported compiler vectorizes a loop at -O2. */
typedef uint32_t lane_vector __attribute__((vector_size(LANES / VECTORS * sizeof(uint32_t))));

struct page_header {
    uint32_t lsn_high, lsn_low;
    uint16_t checksum, flags, lower, upper, special;
};

static const uint32_t lane_offsets[LANES] = {
    0x5B1F36E9, 0xB8525960, 0x02AB50AA, 0x1DE66D2A, 0x79FF467A, 0x9BB9F8A3, 0x217E7CD2, 0x83E13D2C,
    0xF8D4474F, 0xE39EB970, 0x42C6AE16, 0x993216FA, 0x7B093B5D, 0x98DAFF3C, 0xF718902A, 0x0B1C9CDB,
    0xE58F764B, 0x187636BC, 0x5D7B3BB1, 0xE73DE7DE, 0x92BEC979, 0xCCA6C0B2, 0x304A0979, 0x85AA43D4,
    0x783125BB, 0x6CA8EAA2, 0xE407EAC6, 0x4B5CFC3E, 0x9FBF8C76, 0x15CA20BE, 0xF2CA9FD3, 0x959BD756,
};

static inline void mix_row(lane_vector lanes[VECTORS], const unsigned char *row)
{
#pragma GCC unroll 8
    for (size_t i = 0; i < VECTORS; i++) {
        lane_vector mixed;

        memcpy(&mixed, row + i * sizeof mixed, sizeof mixed);
        mixed ^= lanes[i];
        /* the analyzer of gcc 12 misreads the shift of a vector */
        lanes[i] = mixed * 16777619U ^ mixed / (1U << 17);
    }
}

uint16_t data_page_checksum(const unsigned char *page, size_t bytes, uint32_t block)
{
    lane_vector lanes[VECTORS], sum = {0};
    unsigned char row[sizeof lanes];

    memcpy(lanes, lane_offsets, sizeof lanes);
    memcpy(row, page, sizeof row);
    memset(row + offsetof(struct page_header, checksum), 0, sizeof(uint16_t));
    mix_row(lanes, row);
    for (size_t at = sizeof row; at < bytes; at += sizeof row)
        mix_row(lanes, page + at);
    memset(row, 0, sizeof row);
    mix_row(lanes, row);
    mix_row(lanes, row);
    for (size_t i = 0; i < VECTORS; i++)
        sum ^= lanes[i];
    return (uint16_t) ((sum[0] ^ sum[1] ^ sum[2] ^ sum[3] ^ block) % 65535 + 1);
}

static bool is_zero(const unsigned char *page, size_t bytes)
{
    return page[0] == 0 && memcmp(page, page + 1, bytes - 1) == 0;
}

const char *data_page_problem(const unsigned char *page, uint32_t block,
                              const struct data_page_rules *rules)
{
    struct page_header header;

    memcpy(&header, page, sizeof header);
    if (header.upper == 0)
        return is_zero(page, rules->bytes) ? NULL : "is marked as new, but is not empty";
    if ((header.flags & ~VALID_FLAGS) != 0 || header.lower > header.upper ||
        header.upper > header.special || header.special > rules->bytes ||
        header.special % ALIGNMENT != 0)
        return "has an invalid header";
    if (rules->checksums && header.checksum != data_page_checksum(page, rules->bytes, block))
        return "has a wrong checksum";
    if (((uint64_t) header.lsn_high << 32 | header.lsn_low) > rules->wal_end)
        return "has an LSN beyond the end of the WAL";
    return NULL;
}

/*
 * A full disk or a crash can end an extension after some sectors, which the server then ignores. It
 * extends a file with zeros or, for the maps up to PostgreSQL 15, with an empty page without an
 * LSN.
 */
const char *data_page_part_problem(const unsigned char *page, size_t length)
{
    bool unused = length % SECTOR_BYTES == 0 &&
                  is_zero(page, offsetof(struct page_header, checksum)) &&
                  is_zero(page + HEADER_BYTES, length - HEADER_BYTES);

    return unused ? NULL : "is incomplete";
}

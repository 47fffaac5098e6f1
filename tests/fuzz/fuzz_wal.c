/* SPDX-License-Identifier: MIT */
/*
 * Input: archived WAL segments that follow each other, one a part. The first byte of a part selects
 * the file name's suffix. A segment is cut or padded to the size in its header, if that is small,
 * and a record with an even checksum gets the right one, also across pages.
 */
/* Reaches: is_sound wal_segment_follows wal_segment_sum */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/pg/unpack.h"
#include "lib/pg/wal_segment.h"
#include "tests/fuzz/harness.h"

enum { SEGMENT_MAX = 4096, LONG_HEADER = 40, SHORT_HEADER = 24, RECORD_HEADER = 24 };
enum { CARRIED_AT = 16, SEGMENT_BYTES_AT = 32, PAGE_BYTES_AT = 36, CRC_AT = 20 };

static const char *const suffixes[] = {"", ".lz4", ".zst", ".gz", ".br", ".lzma", ".xz", ".bz2"};

static size_t number_at(const uint8_t *data, size_t at)
{
    uint32_t number;

    memcpy(&number, data + at, sizeof number);
    return number;
}

/* `stream`: the records of a segment without its page headers. */
static void seal_records(uint8_t *stream, size_t size, size_t at)
{
    for (size_t length; (at = (at + 7) / 8 * 8) + RECORD_HEADER <= size; at += length) {
        length = number_at(stream, at);
        if (length < RECORD_HEADER || length > size - at)
            return;
        uint32_t crc =
            crc32c_add(CRC32C_BEGIN, stream + at + RECORD_HEADER, length - RECORD_HEADER);
        crc = crc32c_end(crc32c_add(crc, stream + at, CRC_AT));
        if (number_at(stream, at + CRC_AT) % 2 == 0)
            memcpy(stream + at + CRC_AT, &crc, sizeof crc);
    }
}

static void seal(uint8_t *segment, size_t size)
{
    size_t page = number_at(segment, PAGE_BYTES_AT), count = 0;
    uint8_t stream[SEGMENT_MAX];

    if (page == 0)
        return;
    for (size_t at = LONG_HEADER; at < size; at++)
        if (at % page >= SHORT_HEADER)
            stream[count++] = segment[at];
    seal_records(stream, count, number_at(segment, CARRIED_AT));
    for (size_t at = size; at-- > LONG_HEADER;)
        if (at % page >= SHORT_HEADER)
            segment[at] = stream[--count];
}

/* In memory of exactly its size; false when it cannot be unpacked. */
static bool segment_of(struct arena *arena, struct fuzz_bytes part, struct fuzz_bytes *ret_segment)
{
    const char *suffix = suffixes[part.data[0] % countof(suffixes)];
    uint8_t *content = arena_alloc(arena, SEGMENT_MAX);
    struct error err = {0};
    size_t size = 0;

    if (unpack(arena_printf(arena, "segment%s", suffix), part.data + 1, part.size - 1, content,
               SEGMENT_MAX, &size, &err) != STATUS_OK)
        return false;
    if (size >= LONG_HEADER && number_at(content, SEGMENT_BYTES_AT) <= SEGMENT_MAX) {
        size = number_at(content, SEGMENT_BYTES_AT);
        seal(content, size);
    }
    *ret_segment = (struct fuzz_bytes){memcpy(arena_alloc(arena, size), content, size), size};
    return true;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct fuzz_bytes input = {data, size}, part, file;
    struct wal_segment before, segment;
    struct error err = {0};

    for (unsigned i = 0; fuzz_next_part(&input, &part) && part.size > 0; i++, before = segment) {
        const char *name = arena_printf(arena, "0000000200000000%08X", i + 1);

        if (!segment_of(arena, part, &file) ||
            wal_segment_check_after(i > 0 ? &before : NULL, name, file.data, file.size, &segment,
                                    &err) != STATUS_OK)
            break;
        assert(segment.end_lsn <= segment.lsn + segment.size);
        wal_segment_sum(&segment, file.data);
    }
    return 0;
}

/* SPDX-License-Identifier: MIT */
#include "lib/pg/wal_segment.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/crc32c.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"

enum {
    SHORT_HEADER = 24,
    LONG_HEADER = 40, /* of the first page */
    FIRST_IS_CONTINUED = 1,
    HAS_LONG_HEADER = 2,
    FIRST_IS_OVERWRITTEN = 8, /* what the file before owes never came: a crash */
    RECORD_HEADER = 24,
    CRC_AT = 20,
    ALIGNMENT = 8,
    SWITCH = 0x40, /* of the resource manager 0 */
    KIND_MASK = 0xF0
};
static constexpr uint32_t RECORD_MAX = UINT32_C(1) << 30;
static constexpr uint64_t IDS_A_FILE_NUMBER = UINT64_C(1) << 32;

/* XLogPageHeaderData and, from `system` on, XLogLongPageHeaderData. */
struct page {
    uint16_t magic, info;
    uint32_t timeline;
    uint64_t lsn;
    uint32_t remaining, unused;
    uint64_t system;
    uint32_t segment_bytes, page_bytes;
};
static_assert(sizeof(struct page) == LONG_HEADER, "the header of a first page");

struct record {
    uint32_t length, transaction;
    uint64_t before;
    uint8_t info, manager;
    uint16_t unused;
    uint32_t crc;
};
static_assert(sizeof(struct record) == RECORD_HEADER, "the header of a record");
static_assert(sizeof((struct wal_record_part){0}.header) == RECORD_HEADER, "room for it");

/* --- names ------------------------------------------------------------------------------------ */

bool wal_name_parse(const char *name, uint64_t segment_bytes, uint32_t *ret_timeline,
                    uint64_t *ret_lsn)
{
    uint32_t timeline, high, low;
    int length = 0;

    if (strspn(name, "0123456789ABCDEF") != WAL_NAME_SIZE - 1 || name[WAL_NAME_SIZE - 1] != '\0' ||
        sscanf(name, "%8" SCNx32 "%8" SCNx32 "%8" SCNx32 "%n", &timeline, &high, &low, &length) !=
            3 ||
        low >= IDS_A_FILE_NUMBER / segment_bytes)
        return false;
    *ret_timeline = timeline;
    *ret_lsn = ((uint64_t) high << 32) + low * segment_bytes;
    return true;
}

void wal_name(uint32_t timeline, uint64_t lsn, uint64_t segment_bytes, char name[WAL_NAME_SIZE])
{
    snprintf(name, WAL_NAME_SIZE, "%08" PRIX32 "%08" PRIX32 "%08" PRIX32, timeline,
             (uint32_t) (lsn >> 32), (uint32_t) ((lsn & UINT32_MAX) / segment_bytes));
}

/* --- pages ------------------------------------------------------------------------------------ */

struct cursor {
    const unsigned char *data;
    size_t length, at, page_bytes;
    struct wal_segment *segment;
    struct page first;
    uint32_t timeline; /* of the last page */
    bool lost;         /* the record under way never came to its end: the server had crashed */
    struct error *err;
};

static enum status wrong(const struct cursor *cursor, size_t at, const char *what)
{
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(cursor->segment->lsn + at, lsn);
    return error_set(cursor->err, STATUS_FAILED, "at %s: %s", lsn, what);
}

/* Behind the header of the page that begins here. */
static enum status enter_page(struct cursor *cursor, struct page *ret_page)
{
    const struct page *first = &cursor->first;
    size_t at = cursor->at, size = at == 0 ? LONG_HEADER : SHORT_HEADER;

    memcpy(ret_page, cursor->data + at, size);
    if (ret_page->magic != first->magic)
        return wrong(cursor, at, "invalid page header");
    if (ret_page->lsn != cursor->segment->lsn + at)
        return wrong(cursor, at, "the page has an unexpected WAL address");
    if (ret_page->timeline > cursor->segment->timeline || ret_page->timeline < cursor->timeline)
        return wrong(cursor, at, "the page belongs to another timeline");
    cursor->timeline = ret_page->timeline;
    cursor->at = at + size;
    return STATUS_OK;
}

/*
 * Go over so many bytes of a record that has `rest` more; `crc` and `copy` get them, or are NULL.
 * What is behind the end of the file is left in `*left`. A record may also be `lost` on the way:
 * the next one begins there then.
 */
static enum status pass(struct cursor *cursor, uint64_t *left, uint64_t rest, uint32_t *crc,
                        unsigned char *copy)
{
    while (*left > 0 && cursor->at < cursor->length) {
        struct page page;
        if (cursor->at % cursor->page_bytes == 0) {
            if (enter_page(cursor, &page) != STATUS_OK)
                return STATUS_FAILED;
            if ((page.info & FIRST_IS_OVERWRITTEN) != 0) {
                cursor->lost = true;
                return STATUS_OK;
            }
            if (page.remaining != *left + rest)
                return wrong(cursor, cursor->at, "the page continues a different record");
        }
        size_t room = cursor->page_bytes - cursor->at % cursor->page_bytes;
        size_t length = *left < room ? (size_t) *left : room;
        if (crc != NULL)
            *crc = crc32c_add(*crc, cursor->data + cursor->at, length);
        if (copy != NULL) {
            memcpy(copy, cursor->data + cursor->at, length);
            copy += length;
        }
        cursor->at += length;
        *left -= length;
    }
    return STATUS_OK;
}

/* --- records ---------------------------------------------------------------------------------- */

/* To where the next record begins, over zeros. */
static enum status find_next(struct cursor *cursor)
{
    for (; cursor->at % ALIGNMENT != 0; cursor->at++)
        if (cursor->data[cursor->at] != 0)
            return wrong(cursor, cursor->at, "unexpected data between two records");
    return STATUS_OK;
}

/* Over the `*left` bytes that a record still has, as far as they are in this file. */
static enum status read_part(struct cursor *cursor, struct wal_record_part *part, uint64_t *left)
{
    uint64_t lacking = RECORD_HEADER - part->header_bytes;
    uint64_t header = lacking, body = *left - lacking;

    if (pass(cursor, &header, body, NULL, part->header + part->header_bytes) != STATUS_OK ||
        (!cursor->lost && pass(cursor, &body, 0, &part->crc, NULL) != STATUS_OK))
        return STATUS_FAILED;
    part->header_bytes += (uint32_t) (lacking - header);
    *left = header + body;
    return STATUS_OK;
}

/* Of a record that was read to its end. */
static bool is_sound(const struct wal_record_part *part, struct record *ret_record)
{
    memcpy(ret_record, part->header, sizeof *ret_record);
    return crc32c_end(crc32c_add(part->crc, part->header, CRC_AT)) == ret_record->crc;
}

static enum status read_record(struct cursor *cursor, uint64_t *before, bool *ret_over)
{
    struct wal_segment *segment = cursor->segment;
    struct wal_record_part part = {.crc = CRC32C_BEGIN};
    struct record record = {0};
    struct page page;

    if (cursor->at % cursor->page_bytes == 0 && enter_page(cursor, &page) != STATUS_OK)
        return STATUS_FAILED;
    size_t begin = cursor->at;
    memcpy(&record.length, cursor->data + begin, sizeof record.length);
    if (record.length < RECORD_HEADER || record.length > RECORD_MAX)
        return wrong(cursor, begin, "invalid record header");
    uint64_t left = record.length;
    segment->end_lsn = segment->lsn + begin;
    if (read_part(cursor, &part, &left) != STATUS_OK)
        return STATUS_FAILED;
    if (cursor->lost) {
        cursor->lost = false;
        return STATUS_OK;
    }
    if (left > 0) {
        segment->owed = left;
        segment->open = part;
        *ret_over = true;
        return STATUS_OK;
    }
    if (!is_sound(&part, &record))
        return wrong(cursor, begin, "the record's checksum is wrong");
    if (*before != 0 && record.before != *before)
        return wrong(cursor, begin, "the record does not link to the previous record");
    *before = segment->lsn + begin;
    segment->end_lsn = segment->lsn + cursor->at;
    segment->records++;
    segment->switched = record.manager == 0 && (record.info & KIND_MASK) == SWITCH;
    *ret_over = segment->switched;
    return STATUS_OK;
}

/* The end of a record that began in a file before; one may be longer than this whole file. */
static enum status read_carried(struct cursor *cursor, struct wal_record_part part)
{
    struct wal_segment *segment = cursor->segment;
    uint64_t left = segment->carried;
    bool known = part.header_bytes > 0 && left > 0;
    struct record record;
    enum status status =
        known ? read_part(cursor, &part, &left) : pass(cursor, &left, 0, NULL, NULL);

    if (status != STATUS_OK || cursor->lost) {
        cursor->lost = false;
        return status;
    }
    if (left > 0) {
        segment->owed = left;
        segment->open = part;
    } else if (known && !is_sound(&part, &record))
        return wrong(cursor, 0,
                     "the record continued from the previous segment has a wrong checksum");
    return STATUS_OK;
}

static enum status read_records(struct cursor *cursor)
{
    uint64_t before = 0;
    bool over = cursor->segment->owed > 0;

    TRY(find_next(cursor));
    while (!over && cursor->at < cursor->length) {
        TRY(read_record(cursor, &before, &over));
        TRY(find_next(cursor));
    }
    return STATUS_OK;
}

/* --- a file ----------------------------------------------------------------------------------- */

static enum status begin(struct cursor *cursor, const char *name)
{
    struct wal_segment *segment = cursor->segment;
    struct page *first = &cursor->first;
    struct error *err = cursor->err;

    if (cursor->length < LONG_HEADER)
        return error_set(err, STATUS_FAILED, "the file has only %zu bytes", cursor->length);
    memcpy(first, cursor->data, sizeof *first);
    if ((first->magic & 0xFF00) != 0xD100 || (first->info & HAS_LONG_HEADER) == 0 ||
        first->page_bytes <= LONG_HEADER || first->page_bytes % ALIGNMENT != 0 ||
        first->segment_bytes < first->page_bytes || first->segment_bytes % first->page_bytes != 0)
        return error_set(err, STATUS_FAILED, "the file does not start with a WAL segment header");
    if (first->segment_bytes != cursor->length)
        return error_set(err, STATUS_FAILED, "the file has %zu of %" PRIu32 " bytes",
                         cursor->length, first->segment_bytes);
    if (!wal_name_parse(name, first->segment_bytes, &segment->timeline, &segment->lsn))
        return error_set(err, STATUS_FAILED, "\"%s\" is not a WAL segment name", name);
    segment->size = first->segment_bytes;
    segment->system = first->system;
    segment->carried = (first->info & FIRST_IS_CONTINUED) != 0 ? first->remaining : 0;
    segment->overwritten = (first->info & FIRST_IS_OVERWRITTEN) != 0;
    cursor->page_bytes = first->page_bytes;
    return STATUS_OK;
}

enum status wal_segment_check(const char *name, const void *data, size_t length,
                              struct wal_segment *ret_segment, struct error *err)
{
    return wal_segment_check_after(NULL, name, data, length, ret_segment, err);
}

enum status wal_segment_check_after(const struct wal_segment *before, const char *name,
                                    const void *data, size_t length,
                                    struct wal_segment *ret_segment, struct error *err)
{
    struct wal_segment segment = {0};
    struct wal_record_part open = {0};
    struct cursor cursor = {.data = data, .length = length, .segment = &segment, .err = err};
    struct page page;

    TRY(begin(&cursor, name));
    TRY(enter_page(&cursor, &page));
    if (before != NULL && !segment.overwritten &&
        wal_segment_follows(before, &segment, NULL) == STATUS_OK)
        open = before->open;
    TRY(read_carried(&cursor, open));
    TRY(read_records(&cursor));
    *ret_segment = segment;
    return STATUS_OK;
}

uint32_t wal_segment_sum(const struct wal_segment *segment, const void *data)
{
    return crc32c(data, segment->switched ? segment->end_lsn - segment->lsn : segment->size);
}

enum status wal_segment_follows(const struct wal_segment *segment, const struct wal_segment *next,
                                struct error *err)
{
    if (segment->system != next->system)
        return error_set(err, STATUS_FAILED,
                         "the segment belongs to another database system, %" PRIu64, next->system);
    if (next->lsn != segment->lsn + segment->size)
        return error_set(err, STATUS_FAILED, "the segment does not follow the previous segment");
    if (next->carried != segment->owed && !next->overwritten)
        return error_set(err, STATUS_FAILED,
                         "the segment starts with a continuation record of %" PRIu64
                         " bytes, but the previous segment needs %" PRIu64,
                         next->carried, segment->owed);
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
/*
 * Is a file of PostgreSQL's WAL whole, and is it the one that its name says? Told from its content
 * alone: the header of every page, and the checksum of every record.
 *
 * A record may go on in the next file, which says how much of it is to come: files that follow each
 * other must agree (wal_segment_follows). Its checksum is known there (wal_segment_check_after).
 *
 * Source of the format: access/xlog_internal.h and access/xlogrecord.h of PostgreSQL 13 to 18.
 * The caller checks the version, with pg_version_check_format().
 */
#ifndef ORDEAL_LIB_WAL_SEGMENT_H
#define ORDEAL_LIB_WAL_SEGMENT_H

#include <jansson.h>
#include <stddef.h>
#include <stdint.h>

#include "lib/base/error.h"

enum {
    WAL_NAME_SIZE = 25,         /* "000000010000000000000003" */
    WAL_SEGMENT_LEAST = 1 << 20 /* bytes that a server's files have at least */
};

/* As much of a record as was read. */
struct wal_record_part {
    unsigned char header[24];
    uint32_t header_bytes; /* 0: its begin was not seen */
    uint32_t crc;          /* of what is behind the header, not ended */
};

struct wal_segment {
    uint32_t timeline; /* of its name */
    uint64_t lsn;      /* of its first byte */
    uint64_t size;     /* of each file of this server */
    uint64_t system;   /* identifier */
    uint64_t records;  /* that begin here and end here */
    uint64_t carried;  /* bytes at its begin that end a record of the file before */
    uint64_t owed;     /* bytes of its last record that are in the next file */
    uint64_t end_lsn;  /* behind its last record, or where that goes on in the next file */
    bool overwritten;  /* what the file before owes never came: its server had crashed */
    bool switched;     /* it was left before it was full, and has nothing behind end_lsn */
    struct wal_record_part open; /* the record of which something is owed */
};

/* "000000010000000A00000003" <-> timeline and number; false when it is no such name. */
bool wal_name_parse(const char *name, uint64_t segment_bytes, uint32_t *ret_timeline,
                    uint64_t *ret_lsn);
void wal_name(uint32_t timeline, uint64_t lsn, uint64_t segment_bytes, char name[WAL_NAME_SIZE]);
/*
 * STATUS_FAILED: it is not whole, and the message says where: "at 0/3002000: ...". `name` is the
 * file's.
 */
enum status wal_segment_check(const char *name, const void *data, size_t length,
                              struct wal_segment *ret_segment, struct error *err);
/*
 * The same, and the checksum of the record that it has with the file `before`, if it follows that
 * one. NULL: not known.
 */
enum status wal_segment_check_after(const struct wal_segment *before, const char *name,
                                    const void *data, size_t length,
                                    struct wal_segment *ret_segment, struct error *err);
/* CRC-32C of a whole one, without what lies behind a switch: a standby may never have got that. */
uint32_t wal_segment_sum(const struct wal_segment *segment, const void *data);
/* Does `next` begin where `segment` ends, on the same server? STATUS_FAILED says why not. */
enum status wal_segment_follows(const struct wal_segment *segment, const struct wal_segment *next,
                                struct error *err);

#endif

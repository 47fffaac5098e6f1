/* SPDX-License-Identifier: MIT */
/* The objects that archive.scan reads, from a directory or through the archiver, and its result. */
#ifndef ORDEAL_AGENTS_ARCHIVE_SCAN_OBJECTS_H
#define ORDEAL_AGENTS_ARCHIVE_SCAN_OBJECTS_H

#include <stdio.h>

#include "agents/core/method.h"
#include "lib/data/list.h"
#include "lib/pg/wal_segment.h"

enum { SCAN_HISTORY_MAX = 65536, SCAN_POLL_MS = 200 };

struct scan {
    const struct method_call *call;
    const struct archive_scan_request *request;
    const char *download; /* the file in the folder that has the current object of a store */
    size_t segment_bytes;
    unsigned char *content;
    FILE *file;
    struct archive_scan_reply reply;
    json_t *intact;    /* by name: true, or false if any object of that name is wrong */
    int64_t settle_ns; /* until then a wrong object is read again; 0 before the first one */
    struct arena *arena;
    LIST_OF(struct wal_segment) open; /* whole ones whose last record goes on in the next file */
};

/* The name of the segment or history file that an object holds. */
void scan_name_of(const char *object, char *name, size_t size);
/* A history file, or a segment from the first one's position on. */
bool scan_wants(const struct scan *scan, const char *object);
/* The line of archive.jsonl for a file below the folder; NULL if it is not one to be read. */
json_t *scan_examine(struct scan *scan, const char *object);
/* The line for an object that cannot be used. */
json_t *scan_problem(const char *object, const char *problem, bool foreign);
/* How long an object may take to appear or be completed after its archiver has returned. */
int64_t scan_settle_ms(const struct scan *scan);
/* True, after a pause, if the object of that line is damaged but may still be being written. */
bool scan_await_writer(struct scan *scan, const json_t *line);
/* Writes and counts a line. Takes it. */
void scan_put(struct scan *scan, json_t *line);
/* How many of the caller's names are intact, and equal to the server's copy if it has one. */
int64_t scan_intact(const struct scan *scan);

/*
 * scan_fetch.c: fetches, examines and removes one object at a time, since there may be no room for
 * all. STATUS_NOT_FOUND: the archiver has none of them. `ret_waited_ms` is -1 if some are missing.
 */
enum status scan_fetch_all(struct scan *scan, int64_t *ret_waited_ms, struct error *err);

#endif

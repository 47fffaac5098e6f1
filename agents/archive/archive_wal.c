/* SPDX-License-Identifier: MIT */
/*
 * archive.wal: what the server itself has of a range of WAL, by checksum, to hold the archive's
 * copies against: an object may be whole, of the right place, and another server's all the same.
 */
#include <dirent.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "agents/archive/archive_methods.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "lib/pg/wal_segment.h"

enum { TIMELINE_DIGITS = 8 };

/* Positions are compared, whatever the timeline. */
static bool is_between(const char *name, const char *first, const char *last)
{
    return strcmp(name + TIMELINE_DIGITS, first + TIMELINE_DIGITS) >= 0 &&
           strcmp(name + TIMELINE_DIGITS, last + TIMELINE_DIGITS) <= 0;
}

/* False: it is not whole, or was taken for a new segment meanwhile. */
static bool sum_file(const char *path, const char *name, size_t segment_bytes, uint32_t *ret_crc)
{
    struct wal_segment segment;
    OWNED_ARENA struct arena *arena = arena_new();
    unsigned char *content = arena_alloc(arena, segment_bytes);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);

    if (fd < 0 || read(fd, content, segment_bytes) != (ssize_t) segment_bytes ||
        wal_segment_check(name, content, segment_bytes, &segment, NULL) != STATUS_OK)
        return false;
    *ret_crc = wal_segment_sum(&segment, content);
    return true;
}

enum status archive_wal(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *first = json_text(call->params, "first", "");
    const char *last = json_text(call->params, "last", "");
    uint64_t segment_bytes = (uint64_t) json_number(call->params, "segment_bytes", 0);
    const char *folder = arena_printf(arena, "%s/pg_wal", call->session->database.data);
    OWNED_DIR DIR *entries = opendir(folder);

    if (strlen(first) != WAL_NAME_SIZE - 1 || strlen(last) != WAL_NAME_SIZE - 1)
        return error_set(err, STATUS_INVALID,
                         "archive.wal: \"%s\" to \"%s\" is not a valid range of WAL segments",
                         first, last);
    if (entries == NULL)
        return error_system(err, "could not open %s", folder);
    json_t *segments = json_object();
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        const char *name = entry->d_name;
        uint32_t timeline, crc;
        uint64_t lsn;
        if (wal_name_parse(name, segment_bytes, &timeline, &lsn) && is_between(name, first, last) &&
            sum_file(arena_printf(arena, "%s/%s", folder, name), name, segment_bytes, &crc))
            json_object_set_new(segments, name, json_integer(crc));
    }
    *ret_result = json_pack("{s:o}", "segments", segments);
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
#include "agents/archive/scan_objects.h"

#include <fcntl.h>
#include <inttypes.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/os/work.h"
#include "lib/pg/pg.h"
#include "lib/pg/unpack.h"

enum { TIMELINE_DIGITS = 8, SHA1_DIGITS = 40, NAME_SIZE = 256, SETTLE_MS = 3000 };

static const char history_end[] = ".history";

/* --- one object ------------------------------------------------------------------------------- */

/*
 * "00000001000000000000000A-SHA1.lz4" without what the packing and the archiver have added. One
 * that is still being written has more behind it, and is not known by that name.
 */
void scan_name_of(const char *object, char *name, size_t size)
{
    const char *slash = strrchr(object, '/');

    object = slash != NULL ? slash + 1 : object;
    snprintf(name, size, "%.*s", (int) (strlen(object) - unpack_suffix(object)), object);
    if (strlen(name) == WAL_NAME_SIZE + SHA1_DIGITS && name[WAL_NAME_SIZE - 1] == '-')
        name[WAL_NAME_SIZE - 1] = '\0';
}

static bool is_history(const char *name)
{
    return strlen(name) == TIMELINE_DIGITS + strlen(history_end) &&
           strcmp(name + TIMELINE_DIGITS, history_end) == 0;
}

/* On any timeline, from the first one's position on. */
static bool is_wanted_segment(const struct scan *scan, const char *name)
{
    uint32_t timeline;
    uint64_t lsn;

    return wal_name_parse(name, scan->segment_bytes, &timeline, &lsn) &&
           strcmp(name + TIMELINE_DIGITS, scan->request->first + TIMELINE_DIGITS) >= 0;
}

bool scan_wants(const struct scan *scan, const char *object)
{
    char name[NAME_SIZE];

    scan_name_of(object, name, sizeof name);
    return is_wanted_segment(scan, name) || is_history(name);
}

static enum status read_object(struct scan *scan, const char *object, size_t room,
                               size_t *ret_length, struct error *err)
{
    char path[4096];
    struct stat info;

    snprintf(path, sizeof path, "%s/%s", scan->request->folder,
             scan->download != NULL ? scan->download : object);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &info) != 0)
        return error_system(err, "could not open %s", path);
    OWNED_MEMORY unsigned char *packed = malloc((size_t) info.st_size + 1);
    ssize_t length = packed == NULL ? -1 : read(fd, packed, (size_t) info.st_size);
    if (length != info.st_size)
        return error_system(err, "could not read %s", path);
    scan->reply.bytes += length;
    return unpack(object, packed, (size_t) length, scan->content, room, ret_length, err);
}

static json_t *describe(const struct wal_segment *segment)
{
    char lsn[PG_LSN_TEXT_SIZE], end[PG_LSN_TEXT_SIZE], system[24];

    pg_lsn_text(segment->lsn, lsn);
    pg_lsn_text(segment->end_lsn, end);
    snprintf(system, sizeof system, "%" PRIu64, segment->system);
    return json_pack("{s:I, s:s, s:s, s:s, s:I, s:I, s:I, s:b, s:b}", "timeline",
                     (json_int_t) segment->timeline, "lsn", lsn, "end_lsn", end, "system", system,
                     "records", (json_int_t) segment->records, "carried",
                     (json_int_t) segment->carried, "owed", (json_int_t) segment->owed,
                     "overwritten", segment->overwritten, "switched", segment->switched);
}

/* Objects come in the order of their names: of several for that place, the newest timeline's. */
static const struct wal_segment *open_before(const struct scan *scan, const char *name)
{
    uint32_t timeline;
    uint64_t lsn = 0;

    if (!wal_name_parse(name, scan->segment_bytes, &timeline, &lsn))
        return NULL;
    for (size_t i = scan->open.count; i-- > 0;)
        if (scan->open.items[i].lsn + scan->segment_bytes == lsn &&
            scan->open.items[i].timeline <= timeline)
            return &scan->open.items[i];
    return NULL;
}

static json_t *named(json_t *line, const char *object)
{
    char name[NAME_SIZE];

    scan_name_of(object, name, sizeof name);
    json_object_set_new(line, "name", json_string(name));
    json_object_set_new(line, "object", json_string(object));
    return line;
}

json_t *scan_problem(const char *object, const char *problem, bool foreign)
{
    return named(json_pack("{s:o, s:b}", "problem", json_lossy_string(problem), "foreign", foreign),
                 object);
}

/* A file that cannot be decoded or read here is not known to be damaged: the archiver decides. */
static json_t *problem_of(const struct scan *scan, const char *object, const struct error *error)
{
    bool unread = error->code == STATUS_PROTOCOL || error->code == STATUS_SYSTEM;

    return scan_problem(object, error->message, unread && scan->request->fetch == NULL);
}

static json_t *examine_segment(struct scan *scan, const char *object, const char *name)
{
    struct wal_segment segment = {0};
    struct error error = {0};
    size_t length = 0;
    enum status status = read_object(scan, object, scan->segment_bytes, &length, &error);

    if (status == STATUS_OK)
        status = wal_segment_check_after(open_before(scan, name), name, scan->content, length,
                                         &segment, &error);
    if (status != STATUS_OK)
        return problem_of(scan, object, &error);
    if (segment.owed > 0)
        *LIST_ADD(scan->arena, scan->open) = segment;
    json_t *line = describe(&segment);
    json_object_set_new(line, "crc", json_integer(wal_segment_sum(&segment, scan->content)));
    return named(line, object);
}

static json_t *examine_history(struct scan *scan, const char *object)
{
    struct error error = {0};
    size_t length = 0;
    enum status status = read_object(scan, object, SCAN_HISTORY_MAX, &length, &error);
    json_t *text = status == STATUS_OK ? json_stringn((const char *) scan->content, length) : NULL;

    if (status == STATUS_OK && text == NULL)
        status = error_set(&error, STATUS_PROTOCOL, "the file is not valid text");
    if (status != STATUS_OK)
        return problem_of(scan, object, &error);
    return named(json_pack("{s:o}", "history", text), object);
}

json_t *scan_examine(struct scan *scan, const char *object)
{
    char name[NAME_SIZE];

    scan_name_of(object, name, sizeof name);
    if (is_wanted_segment(scan, name))
        return examine_segment(scan, object, name);
    return is_history(name) ? examine_history(scan, object) : NULL;
}

/* --- the result ------------------------------------------------------------------------------- */

static bool is_damaged(const struct scan *scan, const json_t *line)
{
    if (json_object_get(line, "problem") == NULL || json_flag(line, "foreign", false))
        return false;
    EACH (name, scan->request->names)
        if (strcmp(*name, json_text(line, "name", "")) == 0)
            return true;
    return false;
}

int64_t scan_settle_ms(const struct scan *scan)
{
    return scan->request->wait_ms < SETTLE_MS ? scan->request->wait_ms : SETTLE_MS;
}

/* WAL-G writes a file under its final name, and so does a standby with archive_mode = always. */
bool scan_await_writer(struct scan *scan, const json_t *line)
{
    if (!is_damaged(scan, line))
        return false;
    if (scan->settle_ns == 0)
        scan->settle_ns = deadline_in_ms(scan_settle_ms(scan));
    return wait_more(scan->settle_ns, SCAN_POLL_MS);
}

static void note_intact(struct scan *scan, const json_t *line, const char *name)
{
    const json_t *sum = json_object_get(scan->request->sums.json, name);

    if (json_object_get(line, "problem") != NULL)
        json_object_set_new(scan->intact, name, json_false());
    else if (json_object_get(scan->intact, name) == NULL &&
             (sum == NULL || json_equal(sum, json_object_get(line, "crc"))))
        json_object_set_new(scan->intact, name, json_true());
}

void scan_put(struct scan *scan, json_t *line)
{
    OWNED_MEMORY char *text = json_dumps(line, JSON_COMPACT);
    const char *name = json_text(line, "name", "");

    fprintf(scan->file, "%s\n", text != NULL ? text : "{}");
    scan->reply.histories += is_history(name);
    scan->reply.segments += !is_history(name);
    scan->reply.wrong += json_object_get(line, "problem") != NULL;
    scan->reply.foreign += json_flag(line, "foreign", false);
    scan->reply.damaged += is_damaged(scan, line);
    note_intact(scan, line, name);
    json_decref(line);
    work_reached(scan->reply.segments + scan->reply.histories);
}

int64_t scan_intact(const struct scan *scan)
{
    int64_t count = 0;

    EACH (name, scan->request->names)
        count += json_is_true(json_object_get(scan->intact, *name));
    return count;
}

/* SPDX-License-Identifier: MIT */
/*
 * node.torn-write: PostgreSQL ends at once, and of a page that it was changing only the first half
 * is on the disk.
 *
 * The page is chosen from the WAL before anything ends, so that the record names it: the first one
 * of a table that was changed since the last checkpoint. A crash recovery goes over it again, and
 * with its image in the WAL (full_page_writes) the half is repaired. Between the death of the
 * server and its next start nobody else writes to the data directory.
 *
 * The lost half reads as zeros, like a sector that was never written. It is not kept for an undo:
 * records travel to other hosts, and rows of the database do not belong there.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <unistd.h>

#include "faults/common/needs.h"
#include "faults/common/process_set.h"
#include "faults/fault.h"
#include "faults/node/wal_pages.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { HALF_MAX = 16384, FIRST_USER_RELATION = 16384, LOOK_MS = 10000, READS_MAX = 100 };

static const struct param params[] = {
    {.name = "irreparable",
     .type = PARAM_BOOLEAN,
     .fallback = "no",
     .help = "tear a page that WAL replay cannot repair, which corrupts the node's data"},
    {0},
};

/* What ends the server is the other fault, with its record and its proof. */
static const struct fault *kill_fault(void)
{
    return fault_find("process.kill");
}

struct torn_page {
    const char *data_directory, *file;    /* "base/5/16384.1" */
    const char *programs, *redo;          /* the WAL from there on has its image */
    json_int_t block, offset, half_bytes; /* of the half that is lost */
    bool repairable;
};

static enum status read_record(const json_t *record, struct torn_page *ret_page, struct error *err)
{
    struct torn_page page = {0};
    int repairable = 0;
    enum status status =
        json_read(record, "record", err, "{s:s, s:{s:s, s:s, s:s, s:I, s:I, s:I, s:b}}",
                  "data_directory", &page.data_directory, "page", "file", &page.file, "programs",
                  &page.programs, "redo", &page.redo, "block", &page.block, "offset", &page.offset,
                  "half_bytes", &page.half_bytes, "repairable", &repairable);

    if (status == STATUS_OK && (page.half_bytes <= 0 || page.half_bytes > HALF_MAX))
        status = error_set(err, STATUS_INVALID, "record: invalid half-page size of %lld bytes",
                           page.half_bytes);
    if (status != STATUS_OK)
        return status;
    page.repairable = repairable != 0;
    *ret_page = page;
    return STATUS_OK;
}

static enum status open_file(const struct torn_page *page, int flags, int *ret_fd,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", page->data_directory, page->file);
    int fd = open(path, flags | O_CLOEXEC | O_NOFOLLOW);

    if (fd < 0 && errno == ENOENT)
        return error_set(err, STATUS_NOT_FOUND, "%s no longer exists", path);
    if (fd < 0)
        return error_system(err, "could not open %s", path);
    *ret_fd = fd;
    return STATUS_OK;
}

/*
 * Is that half on the disk without content? So it is torn, or was never written. STATUS_NOT_FOUND
 * when the file has no such page any more.
 */
static enum status is_empty(const struct torn_page *page, bool *ret_empty, struct error *err)
{
    static const char zeros[HALF_MAX];
    char half[HALF_MAX];
    OWNED_FD int fd = -1;
    enum status status = open_file(page, O_RDONLY, &fd, err);

    if (status != STATUS_OK)
        return status;
    ssize_t length = pread(fd, half, (size_t) page->half_bytes, page->offset);
    if (length < 0)
        return error_system(err, "could not read %s", page->file);
    if (length < page->half_bytes)
        return error_set(err, STATUS_NOT_FOUND, "%s ends before block %lld", page->file,
                         page->block);
    *ret_empty = memcmp(half, zeros, (size_t) length) == 0;
    return STATUS_OK;
}

/* --- which page ------------------------------------------------------------------------------ */

static struct torn_page place_of(struct arena *arena, const struct wal_page *page,
                                 const struct wal_control *control)
{
    int64_t segment = page->block / control->segment_blocks;
    const char *file = arena_printf(arena, "base/%u/%u", page->database, page->relation);

    return (struct torn_page){
        .file = segment == 0 ? file : arena_printf(arena, "%s.%lld", file, (long long) segment),
        .redo = control->redo,
        .block = page->block,
        .offset =
            page->block % control->segment_blocks * control->page_bytes + control->page_bytes / 2,
        .half_bytes = control->page_bytes / 2,
        .repairable = page->anew,
    };
}

struct choice {
    const char *data_directory;
    const struct wal_control *control;
    const struct wal_pages *pages;
    bool irreparable; /* wanted */
    bool passed_over; /* there were pages, all of the other kind */
};

/* A half without content has nothing to lose: the page was new, or the file has gone since. */
static bool choose_among(struct arena *arena, struct choice *choice, bool of_users,
                         struct torn_page *ret_page)
{
    for (size_t i = 0; i < choice->pages->count; i++) {
        const struct wal_page *page = &choice->pages->items[i];
        bool empty = true;
        if (!page->of_table || (page->relation >= FIRST_USER_RELATION) != of_users)
            continue;
        struct torn_page place = place_of(arena, page, choice->control);
        place.data_directory = choice->data_directory;
        if (is_empty(&place, &empty, NULL) != STATUS_OK || empty)
            continue;
        if (place.repairable != choice->irreparable) {
            *ret_page = place;
            return true;
        }
        choice->passed_over = true;
    }
    return false;
}

static enum status complain(const struct choice *choice, struct error *err)
{
    if (choice->passed_over && choice->irreparable) {
        error_set(err, STATUS_REFUSED, "WAL replay would repair every page modified since %s",
                  choice->control->redo);
        error_hint(err, "Omit irreparable, or set full_page_writes = off before a checkpoint.");
        return STATUS_REFUSED;
    }
    if (choice->passed_over) {
        error_set(err, STATUS_REFUSED,
                  "the WAL has no full-page image of any page modified since %s",
                  choice->control->redo);
        error_hint(err, "Set full_page_writes = on, or set irreparable: yes, which corrupts the "
                        "data of this node.");
        return STATUS_REFUSED;
    }
    error_set(err, STATUS_NOT_FOUND,
              "no table page on disk has been modified since the checkpoint at %s",
              choice->control->redo);
    error_hint(err, "Only a page that is being written can be torn. Run a write workload, with a "
                    "checkpoint during it.");
    return STATUS_NOT_FOUND;
}

/*
 * The first records since the checkpoint may all be of tables that are gone by now: read on until
 * there is a page that fits.
 */
static enum status search(struct arena *arena, struct choice *choice, const char *programs,
                          int64_t deadline_ns, struct wal_pages *pages, bool *ret_found,
                          struct torn_page *ret_page, struct error *err)
{
    *ret_found = false;
    for (int i = 0; i < READS_MAX && !*ret_found && !pages->complete; i++) {
        enum status status = wal_pages_read(arena, programs, choice->data_directory,
                                            choice->control, deadline_ns, pages, err);
        if (status != STATUS_OK)
            return status;
        *ret_found = choose_among(arena, choice, true, ret_page) ||
                     choose_among(arena, choice, false, ret_page);
    }
    return STATUS_OK;
}

static enum status choose_page(struct arena *arena, const struct fault_context *context,
                               bool irreparable, struct torn_page *ret_page, struct error *err)
{
    struct wal_control control = {0};
    struct wal_pages pages = {0};
    struct choice choice = {.data_directory = context->data_directory,
                            .control = &control,
                            .pages = &pages,
                            .irreparable = irreparable};
    const char *programs = NULL;
    bool found = false;
    enum status status = wal_programs(arena, context->data_directory, &programs, err);

    if (status == STATUS_OK)
        status = wal_control_read(arena, programs, context->data_directory, context->deadline_ns,
                                  &control, err);
    if (status == STATUS_OK)
        status =
            search(arena, &choice, programs, context->deadline_ns, &pages, &found, ret_page, err);
    if (status != STATUS_OK)
        return status;
    if (!found)
        return complain(&choice, err);
    ret_page->programs = programs;
    return STATUS_OK;
}

/* --- the descriptor's functions -------------------------------------------------------------- */

static json_t *kill_params(void)
{
    return json_pack("{s:s, s:s}", "process", PROCESS_EVERYTHING, "signal", "kill");
}

/* A server that is down now may be up when the step begins. */
static enum status check_images(const struct fault_context *context, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct wal_control control = {0};
    const char *programs = NULL;
    enum status status = wal_programs(arena, context->data_directory, &programs, err);

    if (status == STATUS_NOT_FOUND)
        return STATUS_OK;
    if (status == STATUS_OK)
        status = wal_control_read(arena, programs, context->data_directory, context->deadline_ns,
                                  &control, err);
    if (status != STATUS_OK || control.full_page_writes)
        return status;
    error_set(err, STATUS_UNSUPPORTED,
              "full_page_writes is off on %s, so recovery could not repair the page",
              context->node);
    error_hint(
        err, "Set full_page_writes = on, or set irreparable: yes, which corrupts the node's data.");
    return STATUS_UNSUPPORTED;
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    OWNED_JSON json_t *killing = kill_params();
    OWNED_ARENA struct arena *arena = arena_new();
    const char *programs = NULL;
    enum status status = kill_fault()->supported(context, killing, err);

    if (status == STATUS_OK &&
        wal_programs(arena, context->data_directory, &programs, NULL) == STATUS_OK &&
        access(arena_printf(arena, "%s/pg_waldump", programs), X_OK) != 0) {
        error_set(err, STATUS_UNSUPPORTED, "pg_waldump was not found in %s", programs);
        error_hint(err, "Install all programs of the PostgreSQL server package.");
        return STATUS_UNSUPPORTED;
    }
    if (status == STATUS_OK && !json_flag(values, "irreparable", false))
        status = check_images(context, err);
    return status;
}

static enum status touches(const struct fault_context *context, const json_t *values, json_t *paths,
                           struct error *err)
{
    enum status status = needs_database(context, err);

    (void) values;
    if (status == STATUS_OK)
        json_array_append_new(paths, json_string(context->data_directory));
    return status;
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *killing = kill_params();
    struct torn_page page = {0};
    json_t *record = NULL;
    enum status status = needs_database(context, err);

    if (status == STATUS_OK)
        status = choose_page(arena, context, json_flag(values, "irreparable", false), &page, err);
    if (status == STATUS_OK)
        status = kill_fault()->prepare(context, killing, &record, err);
    if (status != STATUS_OK)
        return status;
    json_object_set_new(record, "page",
                        json_pack("{s:s, s:s, s:s, s:I, s:I, s:I, s:b}", "file", page.file,
                                  "programs", page.programs, "redo", page.redo, "block", page.block,
                                  "offset", page.offset, "half_bytes", page.half_bytes,
                                  "repairable", page.repairable));
    *ret_record = record;
    return STATUS_OK;
}

/* The server is dead, and its recovery would begin where the record says. */
static enum status check_still(const struct fault_context *context, const struct torn_page *page,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct wal_control control = {0};
    int64_t look_ns = deadline_in_ms(LOOK_MS);
    enum status status = wal_control_read(
        arena, page->programs, page->data_directory,
        look_ns < context->deadline_ns ? look_ns : context->deadline_ns, &control, err);

    if (status != STATUS_OK)
        return status;
    if (strcmp(control.redo, page->redo) != 0)
        return error_set(err, STATUS_CONFLICT,
                         "a checkpoint completed just before the server stopped: recovery starts "
                         "at %s instead of %s and would skip the page",
                         control.redo, page->redo);
    /* not only a postmaster: Patroni runs crash recovery in single-user mode before a rewind */
    struct pg_processes running = {0};
    status = pg_processes_list(arena, page->data_directory, &running, err);
    if (status != STATUS_OK)
        return status;
    if (running.count > 0)
        return error_set(err, STATUS_CONFLICT,
                         "the server was restarted before the page could be torn");
    return STATUS_OK;
}

static enum status tear(const struct torn_page *page, struct error *err)
{
    static const char zeros[HALF_MAX];
    OWNED_FD int fd = -1;
    enum status status = open_file(page, O_WRONLY, &fd, err);

    if (status != STATUS_OK)
        return status;
    errno = 0;
    if (pwrite(fd, zeros, (size_t) page->half_bytes, page->offset) != page->half_bytes ||
        fdatasync(fd) != 0)
        return error_system(err, "could not write half a page of %s", page->file);
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const json_t *record,
                          struct error *err)
{
    struct torn_page page = {0};
    enum status status = read_record(record, &page, err);

    if (status == STATUS_OK)
        status = kill_fault()->inject(context, record, err);
    if (status == STATUS_OK)
        status = check_still(context, &page, err);
    return status == STATUS_OK ? tear(&page, err) : status;
}

/* A server that runs again has repaired the page, or could not have started on it. */
static enum effect effect_of(const struct observation *killed, bool torn)
{
    if (torn || killed->effect == EFFECT_ABSENT)
        return killed->effect;
    return json_flag(killed->numbers, "restarted", false) ? EFFECT_UNKNOWN : EFFECT_PARTIAL;
}

static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    struct observation killed = {0};
    struct torn_page page = {0};
    bool torn = false;
    enum status status = read_record(record, &page, err);

    if (status == STATUS_OK)
        status = is_empty(&page, &torn, err);
    if (status == STATUS_NOT_FOUND) /* the data were replaced since */
        status = STATUS_OK;
    if (status == STATUS_OK)
        status = kill_fault()->observe(context, record, &killed, err);
    if (status != STATUS_OK)
        return status;
    json_object_set_new(killed.numbers, "torn", json_boolean(torn));
    json_object_set_new(killed.numbers, "repairable", json_boolean(page.repairable));
    observation_set(ret_observation, effect_of(&killed, torn), killed.numbers,
                    "%s; block %lld of %s is %s%s", killed.text, page.block, page.file,
                    torn ? "half written" : "intact",
                    !torn             ? ""
                    : page.repairable ? ", WAL replay repairs it"
                                      : ", and WAL replay cannot repair it");
    return STATUS_OK;
}

/* What is dead stays dead, and recovery alone repairs the page. */
static enum status undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    return kill_fault()->undo(context, record, err);
}

static enum status witness(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    return process_witness_death(context, record, "the server", ret_observation, err);
}

static enum fault_failure failure(const json_t *values)
{
    (void) values;
    return FAILURE_POSTGRES;
}

const struct fault fault_node_torn_write = {
    .abi = FAULT_ABI,
    .name = "node.torn-write",
    .summary = "kill PostgreSQL and leave one modified page half written on disk",
    .executor = EXECUTE_NODE,
    .holds = false,
    .reversible = false,
    .restores =
        "restart: recovery restores the page from the WAL; an irreparable page requires a rebuild",
    .loses = "sessions and transactions in flight; with irreparable: yes also the rows of one page",
    .params = params,
    .limitation = "only one page is torn, and its lost half reads as zeros instead of its previous "
                  "contents; all other writes survive",
    .example = {.target = "n3"},
    .needs = NEEDS_CHANGED_PAGES,
    .destroys = DESTROYS_SERVER,
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .witness = witness,
    .failure = failure,
};

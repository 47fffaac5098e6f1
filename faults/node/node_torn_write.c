/* SPDX-License-Identifier: MIT */
/*
 * node.torn-write: PostgreSQL ends at once, and of a page that it was changing only the first half
 * is on the disk.
 *
 * The page is chosen from the WAL before anything ends, so that the record names it: the first one
 * of the workload's table that was changed since the last checkpoint. No other file is touched: the
 * catalogs of any database may be the application's, too. A crash recovery goes over the page
 * again, and with its image in the WAL (full_page_writes) the half is repaired. Between the death
 * of the server and its next start nobody else writes to the data directory.
 *
 * The lost half reads as zeros, like a sector that was never written. It is not kept for an undo:
 * records travel to other hosts, and rows of the database do not belong there.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/common/local_server.h"
#include "faults/common/needs.h"
#include "faults/common/process_set.h"
#include "faults/connections/server_watch.h"
#include "faults/fault.h"
#include "faults/node/wal_pages.h"
#include "faults/process/process_kill.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/container.h"
#include "lib/pg/pg_version.h"

enum { HALF_MAX = 16384, LOOK_MS = 10000, READS_MAX = 100 };
enum { NEXT_WRITE_MS = 5000, POLL_MS = 100 };

PARAMS(
    DEFAULT(BOOLEAN, irreparable, "no",
            .help = "tear a page that WAL replay cannot repair, which corrupts the node's data"));

/*
 * `file` is like "base/5/16384.1", and `offset` is that of the lost half. The WAL from `redo` on
 * has the image of a repairable page.
 */
STRUCT(torn_page, REQUIRED(TEXT, file), REQUIRED(TEXT, programs), REQUIRED(TEXT, redo),
       REQUIRED(INT, block), REQUIRED(INT, offset), REQUIRED(INT, half_bytes),
       REQUIRED(FLAG, repairable));

RECORD(EMBEDDED(kill_record, kill), REQUIRED(A(torn_page), page));

static enum status check_record(const struct undo_record *record, struct error *err)
{
    if (record->kill.target.data_directory != NULL && record->page.half_bytes > 0 &&
        record->page.half_bytes <= HALF_MAX)
        return STATUS_OK;
    error_set(err, STATUS_INVALID, "record: no data_directory, or an invalid half-page size");
    return STATUS_INVALID;
}

static enum status open_file(const char *data_directory, const char *container_data,
                             const struct torn_page *page, int flags, int *ret_fd,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", data_directory, page->file);
    const char *found = container_server_path(arena, data_directory, container_data, page->file);
    OWNED_FD int fd = found != NULL ? open(found, flags | O_CLOEXEC | O_NOFOLLOW) : -1;
    struct stat file, directory;

    if (fd < 0 && errno == ENOENT)
        return error_set(err, STATUS_NOT_FOUND, "%s no longer exists", path);
    if (fd < 0)
        return error_system(err, "could not open %s", path);
    if (fstat(fd, &file) != 0 || stat(data_directory, &directory) != 0 ||
        file.st_uid != directory.st_uid)
        return error_set(err, STATUS_REFUSED,
                         "%s does not belong to the owner of the data directory", path);
    *ret_fd = take_fd(&fd);
    return STATUS_OK;
}

/*
 * Is that half on the disk without content? So it is torn, or was never written. STATUS_NOT_FOUND
 * when the file has no such page any more.
 */
static enum status is_empty(const char *data_directory, const char *container_data,
                            const struct torn_page *page, bool *ret_empty, struct error *err)
{
    static const char zeros[HALF_MAX];
    char half[HALF_MAX];
    OWNED_FD int fd = -1;

    TRY(open_file(data_directory, container_data, page, O_RDONLY, &fd, err));
    ssize_t length = pread(fd, half, (size_t) page->half_bytes, page->offset);
    if (length < 0)
        return error_system(err, "could not read %s", page->file);
    if (length < page->half_bytes)
        return error_set(err, STATUS_NOT_FOUND, "%s ends before block %lld", page->file,
                         (long long) page->block);
    *ret_empty = memcmp(half, zeros, (size_t) length) == 0;
    return STATUS_OK;
}

/* --- which page ------------------------------------------------------------------------------ */

struct choice {
    const struct fault_context *context;
    PGconn *connection; /* to this node's server */
    const char *programs;
    const char *table, *file; /* "1663/5/16384", "base/5/16384" */
    bool standby;
    bool irreparable; /* wanted */
    struct wal_control control;
    bool passed_over;      /* there were pages, all of the other kind */
    struct torn_page page; /* without a file until one is chosen */
};

static enum status find_table(struct arena *arena, struct choice *choice, struct error *err)
{
    static const char sql[] =
        "SELECT concat_ws('/', coalesce(nullif(reltablespace, 0), dattablespace), d.oid,"
        " relfilenode), pg_relation_filepath(c.oid), pg_is_in_recovery()"
        " FROM pg_class AS c JOIN pg_namespace AS n ON n.oid = relnamespace, pg_database AS d"
        " WHERE datname = current_database() AND nspname = 'ordeal' AND relname = 'journal'"
        " AND relkind = 'r'"
        " AND starts_with(obj_description(n.oid, 'pg_namespace'), '" POSTGRES_SCHEMA_MARK "')";
    OWNED_PG_RESULT PGresult *result = NULL;

    TRY(pg_query(choice->connection, sql, choice->context->deadline_ns, &result, err));
    if (PQntuples(result) == 0) {
        error_set(err, STATUS_NOT_FOUND, "database %s has no table of Ordeal's workload",
                  PQdb(choice->connection));
        error_hint(err, "No other table's page is torn. Use this fault in a scenario, such as "
                        "torn-write.");
        return STATUS_NOT_FOUND;
    }
    choice->table = arena_strdup(arena, PQgetvalue(result, 0, 0));
    choice->file = arena_strdup(arena, PQgetvalue(result, 0, 1));
    choice->standby = strcmp(PQgetvalue(result, 0, 2), "t") == 0;
    return STATUS_OK;
}

static struct torn_page place_of(struct arena *arena, const struct choice *choice,
                                 const struct wal_page *page)
{
    const struct wal_control *control = &choice->control;
    int64_t segment = page->block / control->segment_blocks;

    return (struct torn_page){
        .file = segment == 0 ? choice->file
                             : arena_printf(arena, "%s.%lld", choice->file, (long long) segment),
        .programs = choice->programs,
        .redo = control->redo,
        .block = page->block,
        .offset =
            page->block % control->segment_blocks * control->page_bytes + control->page_bytes / 2,
        .half_bytes = control->page_bytes / 2,
        .repairable = page->anew,
    };
}

/* A half without content has nothing to lose: the page is new, and was not written yet. */
static void choose_among(struct arena *arena, struct choice *choice, const struct wal_pages *pages)
{
    for (size_t i = 0; i < pages->count && choice->page.file == NULL; i++) {
        struct torn_page place = place_of(arena, choice, &pages->items[i]);
        bool empty = true;
        if (!pages->items[i].of_table ||
            is_empty(choice->context->data_directory, choice->context->container_data, &place,
                     &empty, NULL) != STATUS_OK ||
            empty)
            continue;
        if (place.repairable != choice->irreparable)
            choice->page = place;
        else
            choice->passed_over = true;
    }
}

static enum status complain(const struct choice *choice, struct error *err)
{
    if (choice->passed_over && choice->irreparable) {
        error_set(err, STATUS_REFUSED, "WAL replay would repair every page modified since %s",
                  choice->control.redo);
        error_hint(err, "Omit irreparable, or set full_page_writes = off before a checkpoint.");
        return STATUS_REFUSED;
    }
    if (choice->passed_over) {
        error_set(err, STATUS_REFUSED,
                  "the WAL has no full-page image of any page modified since %s",
                  choice->control.redo);
        error_hint(err, "Set full_page_writes = on, or set irreparable: yes, which corrupts the "
                        "data of this node.");
        return STATUS_REFUSED;
    }
    error_set(
        err, STATUS_NOT_FOUND,
        "no page of the workload's table on disk has been modified since the checkpoint at %s",
        choice->control.redo);
    error_hint(err, "Only a page that is being written can be torn. Let the workload write "
                    "several times a second.");
    return STATUS_NOT_FOUND;
}

/* The first records since the checkpoint may all be of other tables. */
static enum status search(struct arena *arena, struct choice *choice, struct error *err)
{
    const struct fault_context *context = choice->context;
    struct wal_pages pages = {.table = choice->table};
    enum status status = wal_control_read(arena, choice->programs, context, context->deadline_ns,
                                          &choice->control, err);

    for (int i = 0;
         status == STATUS_OK && i < READS_MAX && choice->page.file == NULL && !pages.complete;
         i++) {
        status = wal_pages_read(arena, choice->programs, context, &choice->control,
                                context->deadline_ns, &pages, err);
        choose_among(arena, choice, &pages);
    }
    return status;
}

static enum status checkpoint_primary(const struct choice *choice, struct error *err)
{
    const struct fault_context *context = choice->context;
    struct server_watch watch = {.database = context->database, .name = PQdb(choice->connection)};
    struct server_look look = {0};
    OWNED_PG PGconn *other =
        choice->standby ? server_enter(&watch, context->deadline_ns, &look) : NULL;

    if (choice->standby && other == NULL)
        return error_set(err, STATUS_UNREACHABLE,
                         "could not log in to a primary for a checkpoint%s%s",
                         look.refusal[0] != '\0' ? ": " : "", look.refusal);
    return pg_query(choice->standby ? other : choice->connection, "CHECKPOINT",
                    context->deadline_ns, NULL, err);
}

/*
 * The workload only appends, so its pages may be in memory alone for minutes. A checkpoint puts
 * them on the disk, and the next insert changes the last one. A standby follows with a restartpoint
 * once it has replayed the checkpoint; before and after that, CHECKPOINT does nothing there.
 */
static enum status search_after_checkpoint(struct arena *arena, struct choice *choice,
                                           struct error *err)
{
    TRY(checkpoint_primary(choice, err));
    int64_t limit_ns = deadline_in_ms(NEXT_WRITE_MS);
    while (choice->page.file == NULL && wait_more(limit_ns, POLL_MS)) {
        if (choice->standby)
            TRY(pg_query(choice->connection, "CHECKPOINT", choice->context->deadline_ns, NULL,
                         err));
        TRY(search(arena, choice, err));
    }
    return STATUS_OK;
}

static enum status choose_page(struct arena *arena, const struct fault_context *context,
                               bool irreparable, struct torn_page *ret_page, struct error *err)
{
    struct choice choice = {.context = context, .irreparable = irreparable};
    struct local_server server = local_server_of(context);
    OWNED_PG PGconn *connection = NULL;

    TRY(wal_programs(arena, context->data_directory, &choice.programs, err));
    server.database = context->database->workload.database;
    TRY(local_server_connect(&server, context->deadline_ns, &connection, err));
    choice.connection = connection;
    TRY(find_table(arena, &choice, err));
    TRY(search(arena, &choice, err));
    if (choice.page.file == NULL)
        TRY(search_after_checkpoint(arena, &choice, err));
    *ret_page = choice.page;
    return choice.page.file != NULL ? STATUS_OK : complain(&choice, err);
}

/* --- the descriptor's functions -------------------------------------------------------------- */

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
        status = wal_control_read(arena, programs, context, context->deadline_ns, &control, err);
    if (status != STATUS_OK || control.full_page_writes)
        return status;
    error_set(err, STATUS_UNSUPPORTED,
              "full_page_writes was off at the last checkpoint of %s, so recovery could not repair "
              "the page",
              context->node);
    error_hint(err, "Set full_page_writes = on and run CHECKPOINT, or set irreparable: yes, which "
                    "corrupts the node's data.");
    return STATUS_UNSUPPORTED;
}

static bool is_program(const struct fault_context *context, const char *path)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *found =
        container_server_path(arena, context->data_directory, context->container_data, path);

    return found != NULL && access(found, X_OK) == 0;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *programs = NULL;

    TRY(needs_local_server(context, err));
    TRY(pg_version_check_format(context->database->version, "data pages", err));
    TRY(process_can_signal(context, PROCESS_EVERYTHING, err));
    if (wal_programs(arena, context->data_directory, &programs, NULL) == STATUS_OK &&
        !is_program(context, arena_printf(arena, "%s/pg_waldump", programs))) {
        error_set(err, STATUS_UNSUPPORTED, "pg_waldump was not found in %s", programs);
        error_hint(err, "Install all programs of the PostgreSQL server package.");
        return STATUS_UNSUPPORTED;
    }
    if (!params->irreparable)
        TRY(check_images(context, err));
    return STATUS_OK;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct process_choice everything = {.process = PROCESS_EVERYTHING};

    TRY(needs_local_server(context, err));
    TRY(choose_page(context->arena, context, params->irreparable, &record->page, err));
    return kill_prepare(context, &everything, "kill", &record->kill, err);
}

/* The server is dead, and its recovery would begin where the record says. */
static enum status check_still(const struct fault_context *context, const char *data_directory,
                               const struct torn_page *page, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct wal_control control = {0};
    int64_t look_ns = deadline_within_ms(context->deadline_ns, LOOK_MS);

    TRY(wal_control_read(arena, page->programs, context, look_ns, &control, err));
    if (strcmp(control.redo, page->redo) != 0)
        return error_set(err, STATUS_CONFLICT,
                         "a checkpoint completed just before the server stopped: recovery starts "
                         "at %s instead of %s and would skip the page",
                         control.redo, page->redo);
    /* not only a postmaster: Patroni runs crash recovery in single-user mode before a rewind */
    struct pg_processes running = {0};
    TRY(pg_processes_list(arena, data_directory, &running, err));
    if (running.count > 0)
        return error_set(err, STATUS_CONFLICT,
                         "the server was restarted before the page could be torn");
    return STATUS_OK;
}

static enum status tear(const char *data_directory, const char *container_data,
                        const struct torn_page *page, struct error *err)
{
    static const char zeros[HALF_MAX];
    OWNED_FD int fd = -1;

    TRY(open_file(data_directory, container_data, page, O_WRONLY, &fd, err));
    errno = 0;
    if (pwrite(fd, zeros, (size_t) page->half_bytes, page->offset) != page->half_bytes ||
        fdatasync(fd) != 0)
        return error_system(err, "could not write half a page of %s", page->file);
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    const char *data_directory = record->kill.target.data_directory;

    TRY(check_record(record, err));
    TRY(kill_inject(context, &record->kill, err));
    TRY(check_still(context, data_directory, &record->page, err));
    return tear(data_directory, context->container_data, &record->page, err);
}

/* A server that runs again has repaired the page, or could not have started on it. */
static enum effect effect_of(const struct observation *killed, bool torn)
{
    if (torn || killed->effect == EFFECT_ABSENT)
        return killed->effect;
    return json_flag(killed->numbers, "restarted", false) ? EFFECT_UNKNOWN : EFFECT_PARTIAL;
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    struct observation killed = {0};
    const struct torn_page page = record->page;
    bool torn = false;

    TRY(check_record(record, err));
    enum status status =
        is_empty(record->kill.target.data_directory, context->container_data, &page, &torn, err);
    if (status != STATUS_NOT_FOUND) /* the data may have been replaced since */
        TRY(status);
    TRY(kill_observe(&record->kill, &killed, err));
    json_object_set_new(killed.numbers, "torn", json_boolean(torn));
    json_object_set_new(killed.numbers, "repairable", json_boolean(page.repairable));
    observation_set(ret_observation, effect_of(&killed, torn), killed.numbers,
                    "%s; block %lld of %s is %s%s", killed.text, (long long) page.block, page.file,
                    torn ? "half written" : "intact",
                    !torn             ? ""
                    : page.repairable ? ", WAL replay repairs it"
                                      : ", and WAL replay cannot repair it");
    return STATUS_OK;
}

static enum status witness(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    return process_witness_death(context, &record->kill.target, "the server", ret_observation, err);
}

static enum fault_failure failure(const struct fault_params *)
{
    return FAILURE_POSTGRES;
}

static void forecast(const struct fault_context *, const struct fault_params *,
                     struct forecast *ret_forecast)
{
    enum { CHECKPOINTS_MS = 600000 }; /* two, each within the default checkpoint_timeout */

    ret_forecast->preparation_ms = CHECKPOINTS_MS;
    forecast_add(ret_forecast, "the fault may first run a checkpoint on the primary");
}

static bool is_harmless(const struct fault_params *params)
{
    return !params->irreparable;
}

const struct fault fault_node_torn_write = {
    .abi = FAULT_ABI,
    .name = "node.torn-write",
    .summary = "kill PostgreSQL and leave a page of the workload's table half written on disk",
    .executor = EXECUTE_NODE,
    .holds = false,
    .reversible = false,
    .restores =
        "restart: recovery restores the page from the WAL; an irreparable page requires a rebuild",
    .loses = "sessions and transactions in flight; with irreparable: yes also the rows of one page",
    .cost = COST_MEMBER_COPY,
    .paths = PATHS_DATA,
    .is_harmless = is_harmless,
    .application_data =
        "with `irreparable: yes`, the node's copy of all databases may have to be rebuilt",
    FAULT_TABLES,
    .limitation = "only one page is torn, and its lost half reads as zeros instead of its previous "
                  "contents; all other writes survive",
    .manual =
        {.effect =
             "The fault overwrites half of a page of ordeal.journal that was modified since the "
             "last checkpoint, and never touches another table. With full_page_writes, recovery "
             "restores it. Without, it needs `irreparable: yes`: recovery then fails if there are "
             "data checksums, and otherwise rows are missing. It runs CHECKPOINT if there is no "
             "such page. The node keeps running, so this works on real hosts.",
         .verified = "The processes must have exited, and the page is read back. Another node "
                     "confirms that the port refuses connections.",
         .requires = "pg_waldump, pg_controldata, and PostgreSQL 19 or earlier.",
         .models = "a power failure on a drive without power-loss protection"},
    .example = {.target = "n3"},
    .needs = NEEDS_CHANGED_PAGES,
    .destroys = DESTROYS_SERVER,
    .supported = supported,
    .forecast = forecast,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo_nothing,
    .witness = witness,
    .failure = failure,
};

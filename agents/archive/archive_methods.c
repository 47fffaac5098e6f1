/* SPDX-License-Identifier: MIT */
#include "agents/archive/archive_methods.h"

#include <dirent.h>
#include <fcntl.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/archive/backup_service.h"
#include "agents/archive/scratch.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/kernel/proc_work.h"
#include "lib/os/container.h"
#include "lib/os/work.h"
#include "lib/pg/archiver_query.h"
#include "lib/pg/backup_environment.h"
#include "lib/pg/wal_segment.h"

enum { MINUTE = 60000, HOUR = 60 * MINUTE, BUSY_MS = 1000, BACKLOG_POLL_MS = 200 };
enum { CLEAN_POLL_MS = 10, SERVER_POLL_MS = 5000, TIMELINE_DIGITS = 8 };

/* Of two segment names, whatever their timelines. */
static int compare_positions(const char *name, const char *other)
{
    return strcmp(name + TIMELINE_DIGITS, other + TIMELINE_DIGITS);
}

static enum status ask_server(const struct method_call *call, const char *sql,
                              char answer[WAL_NAME_SIZE], struct error *err)
{
    OWNED_PG PGconn *connection = NULL;

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    return pg_query_text(connection, sql, call->deadline_ns, answer, WAL_NAME_SIZE, err);
}

static enum status switch_wal(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    char lsn[WAL_NAME_SIZE] = "";

    TRY(ask_server(call, "SELECT pg_switch_wal()", lsn, err));
    *ret_result = json_pack("{s:s}", "lsn", lsn);
    return STATUS_OK;
}

static enum status backlog(const struct method_call *call, json_t **ret_result, struct error *err)
{
    static const char sql[] =
        "SELECT coalesce((SELECT left(name, 24) FROM pg_ls_archive_statusdir()"
        " WHERE name ~ '^[0-9A-F]{24}[.]ready$'"
        " ORDER BY substr(name, 9) COLLATE \"C\" LIMIT 1), '')";
    const struct archive_backlog_request *request = call->request;
    bool waits = request->last != NULL && strlen(request->last) > TIMELINE_DIGITS;
    int64_t until_ns = deadline_in_ms(request->wait_ms.value);
    char oldest[WAL_NAME_SIZE] = "";

    do
        TRY(ask_server(call, sql, oldest, err));
    while (waits && oldest[0] != '\0' && compare_positions(oldest, request->last) <= 0 &&
           wait_more(until_ns, BACKLOG_POLL_MS));
    *ret_result = JSON_OF(archive_backlog_reply, .oldest = oldest);
    return STATUS_OK;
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

/* An archived segment may be sound and still be another server's, so it is compared with these. */
static enum status sum_wal(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_wal_request *request = call->request;
    const char *first = request->first, *last = request->last;
    uint64_t segment_bytes = (uint64_t) request->segment_bytes;
    const char *folder = postgres_path(arena, call->session, "pg_wal");
    OWNED_DIR DIR *entries = opendir(folder);

    if (strlen(first) != WAL_NAME_SIZE - 1 || strlen(last) != WAL_NAME_SIZE - 1)
        return error_set(err, STATUS_INVALID,
                         "archive.wal: \"%s\" to \"%s\" is not a valid range of WAL segments",
                         first, last);
    if (entries == NULL)
        return error_system(err, "could not open %s", folder);
    json_t *segments = json_object();
    work_begin("reading pg_wal", 0, "segments");
    for (const struct dirent *entry; (entry = readdir(entries)) != NULL;) {
        const char *name = entry->d_name;
        uint32_t timeline, crc;
        uint64_t lsn;
        if (wal_name_parse(name, segment_bytes, &timeline, &lsn) &&
            compare_positions(name, first) >= 0 && compare_positions(name, last) <= 0 &&
            sum_file(arena_printf(arena, "%s/%s", folder, name), name, segment_bytes, &crc))
            json_object_set_new(segments, name, json_integer(crc));
        work_reached((int64_t) json_object_size(segments));
    }
    *ret_result = json_pack("{s:o}", "segments", segments);
    return STATUS_OK;
}

struct server_work {
    const struct session *session;
    int64_t next_ns, amount, seconds;
};

/*
 * An archiver is idle while the server does the backup's first checkpoint, and archives its last
 * segment. Returns for how many seconds the server was seen to advance with either.
 */
static int64_t measure_server(void *argument)
{
    static const char checkpointer[] =
        "SELECT coalesce(max(pid), 0) FROM pg_stat_activity WHERE backend_type = 'checkpointer'"
        " AND EXISTS (SELECT FROM pg_stat_activity"
        " WHERE wait_event IN ('CheckpointStart', 'CheckpointDone'))";
    static const char archived[] =
        "SELECT coalesce(max(archived_count), 0) FROM pg_stat_archiver"
        " WHERE EXISTS (SELECT FROM pg_stat_activity WHERE wait_event = 'BackupWaitWalArchive')";
    struct server_work *work = argument;
    const struct method_call call = {.session = work->session,
                                     .deadline_ns = deadline_in_ms(SERVER_POLL_MS)};
    char pid[WAL_NAME_SIZE], count[WAL_NAME_SIZE];
    struct error error = {0};

    if (!deadline_passed(work->next_ns))
        return work->seconds;
    work->next_ns = call.deadline_ns;
    if (ask_server(&call, checkpointer, pid, &error) != STATUS_OK ||
        ask_server(&call, archived, count, &error) != STATUS_OK)
        return work->seconds;
    int64_t amount =
        strtoll(count, NULL, 10) +
        proc_work_of_tree(pg_host_pid(work->session->database.data, (pid_t) strtol(pid, NULL, 10)))
            .bytes;
    if (amount != work->amount)
        work->seconds += SERVER_POLL_MS / 1000;
    work->amount = amount;
    return work->seconds;
}

/* An option overrides the file and the environment. pgBackRest's argv always has --type=full. */
static const char *const *backup_argv(struct arena *arena,
                                      const struct archive_backup_request *request)
{
    struct texts argv = {0};
    bool may_be_delta = false;

    EACH (word, request->argv) {
        LIST_ADD(arena, argv, *word);
        may_be_delta |= strcmp(*word, "backup-push") == 0;
    }
    if (request->full && may_be_delta)
        LIST_ADD(arena, argv, "--full");
    LIST_ADD(arena, argv, NULL);
    return argv.items;
}

/* An archiver takes one backup at a time, and the owner's may be running. */
static enum status make_backup(const struct method_call *call, const char *const *env,
                               struct error *err)
{
    const struct archive_backup_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    const struct process_spec spec = {.argv = backup_argv(arena, request), .env = env};
    struct server_work server = {.session = call->session,
                                 .next_ns = deadline_in_ms(SERVER_POLL_MS)};
    /* The I/O of the attempts would count as progress forever. */
    int64_t busy_ns =
        request->timeout_ms.known ? deadline_in_ms(request->timeout_ms.value) : call->deadline_ns;

    work_begin("taking a base backup", 0, "s for its checkpoint and WAL");
    work_poll(measure_server, &server);
    work_follow(getpid());
    for (;;) {
        OWNED_RESULT struct process_result result = {0};
        enum status status =
            postgres_run_spec(call->session, spec, NULL, call->deadline_ns, &result, err);
        if (status == STATUS_PROTOCOL && result.output.overflow)
            return STATUS_OK; /* an archiver may log a line for each file */
        if (status != STATUS_FAILED || request->busy.value == 0 ||
            result.exit_code != request->busy.value || !wait_more(busy_ns, BUSY_MS))
            return status;
    }
}

static enum status back_up(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct session_database *database = &call->session->database;
    const struct archive_backup_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t begun_ns = clock_boot_ns();
    struct backup_service service;
    enum status status = backup_service_begin(arena, call->session, &service, err);
    struct texts variables = service.variables;
    const char *const *common = backup_environment(
        arena, database->data, container_for_programs(database->data, database->container_data),
        json_text(call->session->archive, "config", ""), request->argv.items);

    for (; *common != NULL; common++)
        LIST_ADD(arena, variables, *common);
    LIST_ADD(arena, variables, NULL);
    session_secrets(arena, call->session); /* after a failure, their container may be gone */
    if (status == STATUS_OK)
        status = make_backup(call, variables.items, err);
    backup_service_end(&service);
    if (status != STATUS_OK)
        return error_context(err, "could not take a base backup of %s", call->session->node);
    *ret_result =
        JSON_OF(archive_backup_reply, .took_ms = (clock_boot_ns() - begun_ns) / NS_PER_MS);
    return STATUS_OK;
}

void archive_learn_secrets(const struct session *session, const char *const *argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct session with_archive = *session;

    if (session->archive != NULL || argv == NULL)
        return;
    with_archive.archive = json_own(arena, json_pack("{s:o}", "back_up", json_from_argv(argv)));
    session_secrets(arena, &with_archive);
}

static enum status ask_archiver(const struct method_call *call, json_t **ret_result,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_ask_request *request = call->request;
    OWNED_RESULT struct process_result result = {0};

    archive_learn_secrets(call->session, request->argv.items);
    work_begin("querying the archiver", 0, NULL);
    work_follow(getpid());
    if (postgres_run_spec(call->session, archiver_query(arena, request->argv.items), NULL,
                          call->deadline_ns, &result, err) != STATUS_OK)
        return error_context(err, "could not query the archiver");
    *ret_result = json_pack("{s:s}", "text", buffer_text(&result.output));
    return *ret_result != NULL
               ? STATUS_OK
               : error_set(err, STATUS_PROTOCOL, "the archiver's output is not valid text");
}

static enum status room(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_room_request *request = call->request;
    const char *parent = dirname(arena_strdup(arena, request->folder));
    struct statvfs info;

    if (statvfs(parent, &info) != 0) {
        error_system(err, "could not read the free space of %s", parent);
        error_hint(err, "As root on that node, run `mkdir -p %s`.", quote_shell(arena, parent));
        return err->code = STATUS_FAILED;
    }
    *ret_result =
        JSON_OF(archive_room_reply, .free_bytes = (int64_t) (info.f_bavail * info.f_frsize));
    return STATUS_OK;
}

static enum status remove_scratch(const struct method_call *call, const char *path,
                                  struct error *err)
{
    while (scratch_remove(call->session, path, call->deadline_ns, err) != STATUS_OK)
        if (!wait_more(call->deadline_ns, CLEAN_POLL_MS))
            return err->code;
    return STATUS_OK;
}

static enum status clean(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_clean_request *request = call->request;
    const char *name = strrchr(request->folder, '/');

    if (name == NULL || strncmp(name, "/ordeal-", 8) != 0)
        return error_set(err, STATUS_INVALID,
                         "archive.clean: directory %s was not created by Ordeal", request->folder);
    TRY(remove_scratch(call, request->folder, err));
    if (call->session->is_database)
        TRY(remove_scratch(call, archive_trial_beside_data(arena, call->session), err));
    *ret_result = json_object();
    return STATUS_OK;
}

const struct method archive_methods[] = {
    {.name = "archive.backup", .timeout_ms = HOUR, .call = back_up},
    {.name = "archive.ask", .timeout_ms = HOUR, .call = ask_archiver},
    {.name = "archive.room", .timeout_ms = MINUTE, .call = room},
    {.name = "archive.needs", .timeout_ms = MINUTE, .call = archive_needs},
    {.name = "archive.list", .timeout_ms = HOUR, .call = archive_list},
    {.name = "archive.switch", .timeout_ms = MINUTE, .call = switch_wal},
    {.name = "archive.backlog", .timeout_ms = MINUTE, .call = backlog},
    {.name = "archive.wal", .timeout_ms = HOUR, .call = sum_wal},
    {.name = "archive.push", .timeout_ms = HOUR, .call = archive_push},
    {.name = "archive.scan", .timeout_ms = HOUR, .call = archive_scan},
    {.name = "archive.restore", .timeout_ms = HOUR, .call = archive_restore},
    {.name = "archive.trial", .timeout_ms = HOUR, .call = archive_trial},
    {.name = "archive.clean", .timeout_ms = MINUTE, .call = clean},
    {0},
};

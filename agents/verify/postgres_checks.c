/* SPDX-License-Identifier: MIT */
/*
 * postgres.verify: a base backup, held against its manifest by PostgreSQL's own programs. What they
 * find is the result; an error says that they could not look.
 */
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/verify/postgres_checks.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { SPARE_BYTES = 64 * 1024 * 1024, CLEAN_UP_MS = 60 * 1000, REMOVAL_SHARE = 5 };

void postgres_problem_lines(json_t *problems, const char *text, const char *word)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t wanted = strlen(word);

    for (const char *line = text; *line != '\0';) {
        size_t length = strcspn(line, "\n");
        if (length > 0 && memmem(line, length, word, wanted) != NULL &&
            json_array_size(problems) < POSTGRES_PROBLEMS_MAX)
            json_array_append_new(problems, json_lossy_string(arena_strndup(arena, line, length)));
        line += length + (line[length] == '\n' ? 1 : 0);
    }
}

struct verify {
    int64_t deadline_ns; /* of all but the removal of the copy */
    const struct session *session;
    struct arena *arena;
    const char *folder; /* holds `data` and the copies of the tablespaces */
    const char *data, *passfile, *conninfo;
    const json_t *server; /* the answer to server_query */
    json_t *problems;
    json_int_t files;
};

static const char server_query[] =
    "SELECT json_build_object('bytes', (SELECT sum(pg_database_size(oid)) FROM pg_database)"
    " + 2 * pg_size_bytes(current_setting('wal_segment_size')),"
    " 'free_slot', (SELECT count(*) FROM pg_replication_slots)"
    " < current_setting('max_replication_slots')::int,"
    /* a base backup follows the links, also one whose tablespace is not in the catalog */
    " 'tablespaces', (SELECT json_agg(location) FROM pg_ls_dir('pg_tblspc') AS name,"
    " pg_tablespace_location(substring(name FROM '^[0-9]+$')::oid) AS location"
    " WHERE location LIKE '/%'))";

static enum status ask_server(struct verify *verify, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    int64_t deadline_ns = verify->deadline_ns;
    json_t *answer = NULL;
    enum status status =
        postgres_connect(verify->session, NULL, NULL, deadline_ns, &connection, err);

    if (status == STATUS_OK)
        status = postgres_query_json(connection, server_query, deadline_ns, &answer, err);
    if (status == STATUS_OK)
        verify->server = json_own(verify->arena, answer);
    return status;
}

static enum status require_space(struct verify *verify, struct error *err)
{
    struct statvfs info;
    int64_t needed = json_number(verify->server, "bytes", 0) / 10 * 11 + SPARE_BYTES;
    const char *parent = postgres_parent(verify->arena, verify->session);
    if (statvfs(parent, &info) != 0)
        return error_system(err, "could not get the free space of %s", parent);
    int64_t available = (int64_t) info.f_bavail * (int64_t) info.f_frsize;
    if (available >= needed)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "%s has %lld bytes free, but a base backup needs %lld", parent,
              (long long) available, (long long) needed);
    error_hint(err, "Free some space, or skip the verification of this node.");
    return STATUS_REFUSED;
}

/* One side of --tablespace-mapping. */
static const char *mapped(struct arena *arena, const char *path)
{
    char *text = arena_alloc(arena, 2 * strlen(path) + 1), *at = text;

    for (; *path != '\0'; *at++ = *path++)
        if (*path == '=')
            *at++ = '\\';
    *at = '\0';
    return text;
}

/* Without a mapping, a tablespace would be copied to where the server has it. */
static const char *const *backup_command(const struct verify *verify)
{
    struct arena *arena = verify->arena;
    const json_t *tablespaces = json_object_get(verify->server, "tablespaces");
    const char *fixed[] = {postgres_program(arena, verify->session, "pg_basebackup"),
                           arena_printf(arena, "--pgdata=%s", verify->data),
                           arena_printf(arena, "--dbname=%s", verify->conninfo),
                           "--wal-method=stream",
                           "--checkpoint=fast",
                           "--no-password",
                           "--no-sync"};
    size_t count = sizeof fixed / sizeof fixed[0];
    const char **argv = arena_array(arena, count + json_array_size(tablespaces) + 2, sizeof *argv);

    memcpy(argv, fixed, sizeof fixed);
    for (size_t i = 0; i < json_array_size(tablespaces); i++)
        argv[count++] =
            arena_printf(arena, "--tablespace-mapping=%s=%s/%zu",
                         mapped(arena, json_string_value(json_array_get(tablespaces, i))),
                         mapped(arena, verify->folder), i);
    argv[count] = json_flag(verify->server, "free_slot", true) ? NULL : "--no-slot";
    return argv;
}

/* A page with a wrong checksum fails the backup, too: that is a finding and no error. */
static enum status take_backup(struct verify *verify, struct error *err)
{
    const char *const *argv = backup_command(verify);
    OWNED_RESULT struct process_result result = {0};
    enum status status =
        postgres_run(verify->session, argv, verify->passfile, verify->deadline_ns, &result, err);

    if (status == STATUS_FAILED &&
        strstr(buffer_text(&result.errors), "checksum error occurred") != NULL) {
        postgres_problem_lines(verify->problems, buffer_text(&result.errors), "");
        return STATUS_OK;
    }
    return status;
}

static enum status count_files(struct verify *verify, struct error *err)
{
    OWNED_JSON json_t *manifest = NULL;
    const char *path = arena_printf(verify->arena, "%s/backup_manifest", verify->data);
    enum status status = json_read_file(path, &manifest, err);

    if (status == STATUS_OK)
        verify->files = (json_int_t) json_array_size(json_object_get(manifest, "Files"));
    return status;
}

/* pg_verifybackup has one exit status for damage and for its own troubles. */
static bool could_not_finish(const char *errors)
{
    static const char *const signs[] = {"is needed by", "was found by", "out of memory",
                                        "Cannot allocate memory", "Too many open files"};

    for (size_t i = 0; i < sizeof signs / sizeof signs[0]; i++)
        if (strstr(errors, signs[i]) != NULL)
            return true;
    return false;
}

static enum status verify_backup(struct verify *verify, struct error *err)
{
    const char *argv[] = {postgres_program(verify->arena, verify->session, "pg_verifybackup"),
                          verify->data, NULL};
    OWNED_RESULT struct process_result result = {0};
    enum status status = count_files(verify, err);

    if (status == STATUS_OK)
        status = postgres_run(verify->session, argv, NULL, verify->deadline_ns, &result, err);
    if (status != STATUS_FAILED || result.exit_code != 1 ||
        could_not_finish(buffer_text(&result.errors)))
        return status;
    postgres_problem_lines(verify->problems, buffer_text(&result.errors), "");
    return STATUS_OK;
}

static enum status begin_verify(struct verify *verify, struct error *err)
{
    const struct session *session = verify->session;
    const struct fault_peer here = {.name = session->node, .address = session->address};
    enum status status = ask_server(verify, err);

    verify->folder = arena_printf(verify->arena, "%s/ordeal-%s.verify",
                                  postgres_parent(verify->arena, session), session->node);
    verify->data = arena_printf(verify->arena, "%s/data", verify->folder);
    if (status == STATUS_OK)
        status = require_space(verify, err);
    if (status == STATUS_OK)
        status = postgres_files_remove(session, verify->folder, verify->deadline_ns, err);
    if (status == STATUS_OK)
        status = postgres_files_create(session, verify->folder, err);
    if (status == STATUS_OK)
        status = postgres_passfile_once(verify->arena, session, &verify->passfile, err);
    if (status == STATUS_OK)
        verify->conninfo = postgres_conninfo(verify->arena, session, &here, SESSION_REPLICATION,
                                             "ordeal-verify", verify->passfile);
    return status;
}

enum status postgres_verify(const struct method_call *call, json_t **ret_result, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *problems = json_array();
    /* The job is killed at its deadline, and a large copy takes a while to remove. */
    int64_t removal_ns = (call->deadline_ns - clock_boot_ns()) / REMOVAL_SHARE;
    struct verify verify = {.deadline_ns = call->deadline_ns - removal_ns,
                            .session = call->session,
                            .arena = arena,
                            .problems = problems};
    struct error removal = {0};
    enum status status = begin_verify(&verify, err);

    if (status == STATUS_OK)
        status = take_backup(&verify, err);
    if (status == STATUS_OK && json_array_size(problems) == 0)
        status = verify_backup(&verify, err);
    /* whatever happened, also after the deadline */
    if (verify.passfile != NULL)
        unlink(verify.passfile);
    enum status removed = postgres_files_remove(call->session, verify.folder,
                                                deadline_in_ms(CLEAN_UP_MS) + removal_ns, &removal);
    if (status == STATUS_OK && removed != STATUS_OK) {
        if (err != NULL)
            *err = removal;
        status = removed;
    }
    if (status != STATUS_OK)
        return error_context(err, "could not verify a base backup of %s", call->session->node);
    const char *first = json_string_value(json_array_get(problems, 0));
    *ret_result = json_pack("{s:I, s:b, s:s?, s:O}", "files", verify.files, "ok", first == NULL,
                            "text", first, "problems", problems);
    return STATUS_OK;
}

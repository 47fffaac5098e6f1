/* SPDX-License-Identifier: MIT */
#include "agents/postgres/copy/wal_fetch.h"

#include <unistd.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_local.h"
#include "lib/base/owned.h"

enum status wal_fetch(const struct session *session, struct fetch_command command, const char *name,
                      const char *path, int64_t deadline_ns, struct process_result *ret_result,
                      struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const argv[] = {"sh", "-c", postgres_command(arena, command.text, path, name),
                                NULL};
    enum status status = postgres_run(session, argv, NULL, deadline_ns, ret_result, err);

    if (status == STATUS_FAILED &&
        ret_result->exit_code == (command.missing.known ? command.missing.value : 1))
        return error_set(err, STATUS_NOT_FOUND, "%s is not in the archive", name);
    if (status == STATUS_OK && access(path, R_OK) != 0)
        return error_set(err, STATUS_FAILED, "the archiver reported success but did not fetch %s",
                         name);
    return status;
}

/* With `to` NULL, the file is removed. */
static enum status move_as_owner(const struct session *session, const char *from, const char *to,
                                 struct error *err)
{
    OWNED_ACTING struct acting acting = {0};

    TRY(acting_begin(session, &acting, err));
    return to != NULL ? tree_move(from, to, err) : tree_remove(from, err);
}

/* A failed fetch may leave a part of the file, so it gets PostgreSQL's own temporary name. */
static enum status fetch_history(const struct session *session, struct fetch_command command,
                                 uint32_t timeline, int64_t deadline_ns, bool *ret_exists,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const char *wal = tree_path(arena, session->database.data, "pg_wal");
    const char *name = arena_printf(arena, "%08X.history", timeline);
    const char *path = tree_path(arena, wal, name);
    const char *temporary = tree_path(arena, wal, "RECOVERYHISTORY");

    *ret_exists = true;
    if (tree_type(path) != 0)
        return STATUS_OK;
    TRY(move_as_owner(session, temporary, NULL, err));
    enum status status = wal_fetch(session, command, name, temporary, deadline_ns, &result, err);
    if (status == STATUS_OK)
        return move_as_owner(session, temporary, path, err);
    if (status != STATUS_NOT_FOUND)
        return error_context(err, "could not read from the archive whether it has timeline %u",
                             timeline);
    error_clear(err);
    *ret_exists = false;
    return STATUS_OK;
}

enum status wal_fetch_histories(const struct session *session, struct fetch_command command,
                                int64_t deadline_ns, uint32_t *timeline, struct error *err)
{
    for (bool exists = true; exists; *timeline += exists)
        TRY(fetch_history(session, command, *timeline + 1, deadline_ns, &exists, err));
    return STATUS_OK;
}

enum status wal_fetch_histories_of_backup(const struct session *session,
                                          struct fetch_command command, int64_t deadline_ns,
                                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct postgres_control control;

    TRY(postgres_control(arena, session, deadline_ns, &control, err));
    return wal_fetch_histories(session, command, deadline_ns, &control.timeline, err);
}

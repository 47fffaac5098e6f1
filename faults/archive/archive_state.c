/* SPDX-License-Identifier: MIT */
#include "faults/archive/archive_state.h"

#include <string.h>

#include "faults/common/local_server.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"

static const char question[] =
    "SELECT json_build_object('archived', archived_count, 'failed', failed_count, 'mode',"
    " current_setting('archive_mode'), 'command', current_setting('archive_command'), 'waiting',"
    " (SELECT count(*) FROM pg_ls_archive_statusdir() WHERE name LIKE '%.ready'),"
    " 'library', current_setting('archive_library', true))"
    " FROM pg_stat_archiver";

/* PostgreSQL 15 then ignores archive_command, and later versions refuse to archive with both. */
static enum status refuse_library(const char *library, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED,
              "PostgreSQL archives with archive_library '%s', and this fault works by changing "
              "archive_command",
              library);
    error_hint(err, "Use process.freeze on the archiver, or network.partition on the storage.");
    return STATUS_UNSUPPORTED;
}

enum status archive_state(const struct local_server *server, int64_t deadline_ns,
                          json_t **ret_state, struct error *err)
{
    OWNED_PG PGconn *connection = NULL;
    OWNED_JSON json_t *state = NULL;

    TRY(local_server_connect(server, deadline_ns, &connection, err));
    TRY(local_server_json_query(connection, question, 0, NULL, deadline_ns, &state, err));
    if (strcmp(json_text(state, "mode", ""), "off") == 0) {
        error_set(err, STATUS_UNSUPPORTED, "PostgreSQL does not archive WAL: archive_mode is off");
        error_hint(err, "Set archive_mode = on and restart PostgreSQL.");
        return STATUS_UNSUPPORTED;
    }
    if (json_text(state, "library", "")[0] != '\0')
        return refuse_library(json_text(state, "library", ""), err);
    *ret_state = json_incref(state);
    return STATUS_OK;
}

enum status archive_state_command(const json_t *state, const char **ret_command, struct error *err)
{
    *ret_command = json_text(state, "command", "");
    if (**ret_command == '\0' || strcmp(*ret_command, "(disabled)") == 0)
        return error_set(err, STATUS_UNSUPPORTED, "this server has no archive_command");
    return STATUS_OK;
}

const char *archive_subshell(struct arena *arena, const char *command)
{
    return arena_printf(arena, "( eval %s )", quote_shell(arena, command));
}

enum status archive_state_needs(const struct fault_context *context, struct error *err)
{
    const struct local_server server = local_server_of(context);
    OWNED_JSON json_t *state = NULL;

    TRY(needs_local_server(context, err));
    enum status status = archive_state(&server, context->deadline_ns, &state, err);
    if (status == STATUS_UNSUPPORTED)
        return status;
    error_clear(err);
    return STATUS_OK;
}

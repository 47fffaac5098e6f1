/* SPDX-License-Identifier: MIT */
/*
 * archive.command: what archives the WAL fails, dies, hangs, or says that all is well and stores
 * nothing, or too little. The server keeps what it is told was not archived, and removes what it is
 * told was.
 */
#include <string.h>

#include "faults/archive/archive_state.h"
#include "faults/common/local_server.h"
#include "faults/settings/settings_fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { SETTLE_MS = 1000, CUT_BYTES = 256 * 1024, COMMAND_MAX = 16384 };

/* No backup takes what has such a name, and a server that starts removes it. */
#define SCRATCH "base/pgsql_tmp/pgsql_tmp.ordeal"

static const struct param params[] = {
    {.name = "kind",
     .type = PARAM_CHOICE,
     .choices = "fail|fatal|signal|hang|lie|empty|cut",
     .required = true,
     .help = "fail: exit status 1; fatal: status above 125, which also restarts the archiver; "
             "signal: death by a signal; hang: no exit; lie, empty, cut: status 0 after storing "
             "nothing, an empty object or a truncated segment"},
    {0},
};

/* One that hangs does so for as long as it stands in the file: it ends by itself with the undo. */
static const char *command_of(struct arena *arena, const char *uid, const char *kind)
{
    static const char *const commands[][2] = {
        {"fail", "false"}, {"fatal", "exit 200"}, {"signal", "kill -TERM $$"}, {"lie", "true"}};

    for (size_t i = 0; i < sizeof commands / sizeof commands[0]; i++)
        if (strcmp(commands[i][0], kind) == 0)
            return commands[i][1];
    return arena_printf(arena, "while grep -q %s postgresql.auto.conf; do sleep 0.1; done; false",
                        uid);
}

static bool shortens(const char *kind)
{
    return strcmp(kind, "empty") == 0 || strcmp(kind, "cut") == 0;
}

/* The server's own command gets a short copy under the same name, and nobody hears what it says. */
static enum status shortened(struct arena *arena, const json_t *state, const char *kind,
                             const char **ret_command, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(COMMAND_MAX);
    const char *own = "";

    TRY(archive_state_command(state, &own, err));
    if (strstr(own, "%p") == NULL)
        return error_set(err, STATUS_UNSUPPORTED,
                         "cannot substitute another file: archive_command does not contain %%p");
    for (size_t length; *own != '\0'; own += length) {
        length = own[0] == '%' && own[1] != '\0' ? 2 : 1;
        if (strncmp(own, "%p", 2) == 0)
            buffer_puts(&text, SCRATCH "/%f");
        else
            buffer_append(&text, own, length);
    }
    if (text.overflow)
        return error_set(err, STATUS_UNSUPPORTED, "the server's archive_command is too long");
    *ret_command = arena_printf(
        arena, "mkdir -p " SCRATCH " && head -c %d %%p >" SCRATCH "/%%f && %s; rm -rf " SCRATCH,
        strcmp(kind, "cut") == 0 ? CUT_BYTES : 0, archive_subshell(arena, buffer_text(&text)));
    return STATUS_OK;
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    (void) values;
    TRY(archive_state_needs(context, err));
    return settings_supported(context, "archive_command", err);
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *kind = json_text(values, "kind", "");
    OWNED_JSON json_t *server = local_server_json(context), *before = NULL;
    const char *command = command_of(arena, context->uid, kind);

    TRY(archive_state(server, context->deadline_ns, &before, err));
    if (shortens(kind))
        TRY(shortened(arena, before, kind, &command, err));
    OWNED_JSON json_t *list =
        json_pack("[{s:s, s:s}]", "name", "archive_command", "value", command);
    TRY(settings_record(context, list, false, ret_record, err));
    json_object_set_new(*ret_record, "kind", json_string(kind));
    json_object_del(before, "command");
    json_object_set(*ret_record, "before", before);
    return STATUS_OK;
}

/* --- observe --------------------------------------------------------------------------------- */

/* A server that crashed counts from 0 again. */
static int64_t grown(const json_t *before, const json_t *now, const char *counter)
{
    int64_t from = json_number(before, counter, 0), to = json_number(now, counter, 0);

    return to >= from ? to - from : to;
}

/* What a server tells of it: each kind shows in another number. */
static void describe(const json_t *record, const json_t *now, struct observation *observation)
{
    const char *kind = json_text(record, "kind", "");
    const json_t *before = json_object_get(record, "before");
    int64_t archived = grown(before, now, "archived");
    int64_t failed = grown(before, now, "failed");
    int64_t waiting = json_number(now, "waiting", 0);
    /* an archiver that dies does not count its failures */
    int64_t felt = strcmp(kind, "lie") == 0 || shortens(kind) ? archived
                   : strcmp(kind, "fail") == 0                ? failed
                                                              : waiting;

    json_decref(observation->numbers);
    observation_set(
        observation, felt > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL,
        json_pack("{s:I, s:I, s:I}", "archived", (json_int_t) archived, "failed",
                  (json_int_t) failed, "waiting", (json_int_t) waiting),
        "the server reports %lld segments archived, %lld failed attempts, %lld segments waiting",
        (long long) archived, (long long) failed, (long long) waiting);
}

static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_JSON json_t *now = NULL;
    struct error why = {0};

    TRY(settings_observe(context, record, ret_observation, err));
    if (ret_observation->effect != EFFECT_ACTIVE)
        return STATUS_OK;
    enum status status =
        archive_state(json_object_get(record, "server"), context->deadline_ns, &now, &why);
    if (status == STATUS_OK)
        describe(record, now, ret_observation);
    return local_server_observed(status, &why, ret_observation, err);
}

const struct fault fault_archive_command = {
    .abi = FAULT_ABI,
    .name = "archive.command",
    .summary = "make archive_command fail, die, hang or falsely report success",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .loses = "with lie, empty and cut: the WAL segments completed during the fault; recovery past "
             "them is impossible until the next base backup",
    .application_data =
        "with kind lie, empty or cut, WAL segments are lost to the archive for good",
    .excludes = "postgres-settings",
    .secret = "settings", /* an archive_command may have the store's key in it */
    .params = params,
    .example = {.target = "n1", .with = "kind=fail", .hold_ms = 12000},
    .needs = NEEDS_ARCHIVE | NEEDS_WRITE_LOAD,
    .supported = supported,
    .prepare = prepare,
    .inject = settings_inject,
    .observe = observe,
    .undo = settings_undo,
    .settle_ms = SETTLE_MS,
};

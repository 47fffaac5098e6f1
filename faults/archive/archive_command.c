/* SPDX-License-Identifier: MIT */
/*
 * archive.command: what archives the WAL fails, dies, hangs, or says that all is well and stores
 * nothing, or too little. The server keeps what it is told was not archived, and removes what it is
 * told was.
 */
#include <stdcountof.h>
#include <string.h>

#include "faults/archive/archive_state.h"
#include "faults/common/local_server.h"
#include "faults/settings/settings_fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { SETTLE_MS = 1000, CUT_BYTES = 256 * 1024, COMMAND_MAX = 16384 };

/* No backup takes what has such a name, and a server that starts removes it. */
#define SCRATCH "base/pgsql_tmp/pgsql_tmp.ordeal"

PARAMS(REQUIRED(CHOICE, kind, .choices = "fail|fatal|signal|hang|lie|empty|cut",
                .help = "fail: exit status 1; fatal: status above 125, which also restarts the "
                        "archiver; signal: death by a signal; hang: no exit; lie, empty, cut: "
                        "status 0 after storing nothing, an empty object or a truncated segment"));

/* `before` is the result of archive_state(), of which observe() reads these counters. */
RECORD(EMBEDDED(settings_record, changes, UNDO_NEEDS), REQUIRED(TEXT, kind),
       REQUIRED(VALUES, before));
STRUCT(counters, REQUIRED(INT, archived), REQUIRED(INT, failed), REQUIRED(INT, waiting));

/* One that hangs does so for as long as it stands in the file: it ends by itself with the undo. */
static const char *command_of(struct arena *arena, const char *uid, const char *kind)
{
    static const char *const commands[][2] = {
        {"fail", "false"}, {"fatal", "exit 200"}, {"signal", "kill -TERM $$"}, {"lie", "true"}};

    for (size_t i = 0; i < countof(commands); i++)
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

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    TRY(archive_state_needs(context, err));
    return settings_supported(context, "archive_command", err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *kind = params->kind;
    const struct local_server server = local_server_of(context);
    OWNED_JSON json_t *before = NULL;
    const char *command = command_of(arena, context->uid, kind);

    TRY(archive_state(&server, context->deadline_ns, &before, err));
    if (shortens(kind))
        TRY(shortened(arena, before, kind, &command, err));
    OWNED_JSON json_t *list =
        json_pack("[{s:s, s:s}]", "name", "archive_command", "value", command);
    json_object_del(before, "command");
    record->kind = kind;
    record->before.json = json_own(context->arena, json_incref(before));
    return settings_record(context, list, false, &record->changes, err);
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    return settings_inject(context, &record->changes, err);
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    return settings_undo(context, &record->changes, err);
}

/* --- observe --------------------------------------------------------------------------------- */

/* A server that crashed counts from 0 again. */
static int64_t grown(int64_t from, int64_t to)
{
    return to >= from ? to - from : to;
}

/* Each kind shows in another of the server's counters. */
static void describe(const char *kind, const struct counters *before, const struct counters *now,
                     struct observation *observation)
{
    int64_t archived = grown(before->archived, now->archived);
    int64_t failed = grown(before->failed, now->failed);
    int64_t waiting = now->waiting;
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

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_JSON json_t *state = NULL;
    struct counters before = {0}, now = {0};
    struct error why = {0};

    TRY(fault_read_struct(context->arena, counters_schema(), record->before.json, &before, err));
    TRY(settings_observe(context, &record->changes, ret_observation, err));
    if (ret_observation->effect != EFFECT_ACTIVE)
        return STATUS_OK;
    enum status status = archive_state(&record->changes.server, context->deadline_ns, &state, &why);
    if (status != STATUS_OK)
        return local_server_observed(status, &why, ret_observation, err);
    TRY(fault_read_struct(context->arena, counters_schema(), state, &now, err));
    describe(record->kind, &before, &now, ret_observation);
    return STATUS_OK;
}

static bool is_harmless(const struct fault_params *params)
{
    return params->kind != NULL && strcmp(params->kind, "lie") != 0 && !shortens(params->kind);
}

static bool leaves_gap(const struct fault_params *params)
{
    return !is_harmless(params);
}

const struct fault fault_archive_command = {
    .abi = FAULT_ABI,
    .name = "archive.command",
    .summary = "make archive_command fail, die, hang or falsely report success",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "the changed archive_command, with which WAL is not archived",
    .loses = "with lie, empty and cut: the WAL segments completed during the fault; recovery past "
             "them is impossible until the next base backup",
    .cost = COST_ARCHIVE,
    .paths = PATHS_SETTINGS,
    .is_harmless = is_harmless,
    .leaves_gap = leaves_gap,
    .application_data =
        "if `kind` is `lie`, `empty` or `cut`, reports success for WAL that the archive never gets",
    .excludes = "postgres-settings",
    .secret = "settings", /* an archive_command may have the store's key in it */
    FAULT_TABLES,
    .manual = {.effect = "The fault replaces archive_command. While that fails or hangs, the "
                         "server keeps all WAL. With empty and cut, the original command gets a "
                         "truncated file, so it must use %p.",
               .verified = "It is partial until a WAL segment has been completed.",
               .requires = "archive_mode = on, ALTER SYSTEM, and no archive_library.",
               .undo = "As for postgres.settings. After lie, empty or cut, take a base backup.",
               .models = "a full bucket, an expired key, a script that drops the exit status"},
    .example = {.target = "n1", .with = "kind=fail", .hold_ms = 12000},
    .needs = NEEDS_ARCHIVE | NEEDS_WRITE_LOAD,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
};

/* SPDX-License-Identifier: MIT */
/*
 * archive.store: the store of the archive answers with errors, slowly, loses connections in the
 * middle of an upload, or gets other bytes than were sent.
 *
 * The server's archive_command is given an environment in which the archiver asks a proxy on this
 * node, which asks the store (faults/archive/store_proxy.h). Base backups and restores go on as
 * they were.
 */
#include <stdcountof.h>
#include <string.h>

#include "faults/archive/archive_state.h"
#include "faults/archive/store_way.h"
#include "faults/common/local_server.h"
#include "faults/common/needs.h"
#include "faults/settings/settings_fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"

enum { SETTLE_MS = 5000, PACE_MS = 5 };

/* Marks what was started with that environment. */
#define MARK "ORDEAL_FAULT="

PARAMS(REQUIRED(CHOICE, kind, .choices = "error|slow|cut|damage",
                .help = "error: reject requests; slow: delay them; cut: close the connection "
                        "during an upload; damage: change one byte of each upload"),
       DEFAULT(INTEGER, code, "503", .minimum = 400, .maximum = 599,
               .help = "with error: HTTP status; S3 sends 503 when it throttles a client"),
       DEFAULT(PERCENTAGE, share, "100%", .minimum = 1, .maximum = 100,
               .help = "share of the requests that are affected"),
       DEFAULT(DURATION, delay, "0s", .maximum = 600000,
               .help = "with slow: delay of each request"),
       OPTIONAL(THROUGHPUT, rate, .minimum = 1024, .maximum = INT64_C(1) << 40,
                .help = "with slow: total throughput of all requests"));

RECORD(EMBEDDED(settings_record, changes, UNDO_PART), REQUIRED(A(store_way), way),
       REQUIRED(A(burden), burden, UNDO_PART), REQUIRED(TEXT, mark, .prefix = MARK, UNDO_PART));

static enum status validate(const struct fault_params *params, struct error *err)
{
    bool slow = choice_is(params->kind, "slow");

    if (slow && params->delay == 0 && !params->rate.known)
        return error_set(err, STATUS_INVALID, "kind slow needs a delay or a rate");
    return STATUS_OK;
}

static enum status need_store(const struct fault_context *context, struct error *err)
{
    struct store_way way = {0};

    if (context->archive == NULL || context->archive->files != NULL) {
        error_set(err, STATUS_UNSUPPORTED, "the topology has no archive in an S3 bucket");
        error_hint(err, "Use archive.command, which works with any archive.");
        return STATUS_UNSUPPORTED;
    }
    if (context->container_data != NULL) {
        error_set(err, STATUS_UNSUPPORTED,
                  "an archiver in a container cannot be routed through a proxy");
        error_hint(err, "Use archive.command, which works with any archive.");
        return STATUS_UNSUPPORTED;
    }
    if (store_way_find(context->arena, context->archive->tool, context->archive->config, &way,
                       err) == STATUS_OK)
        return STATUS_OK;
    error_context(err, "could not route the archiver through a proxy");
    error_hint(err,
               "The address of the object storage must be in %s. Otherwise use archive.command, "
               "which works with any archive.",
               context->archive->config[0] != '\0' ? context->archive->config : "that file");
    return STATUS_UNSUPPORTED;
}

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    TRY(archive_state_needs(context, err));
    TRY(settings_supported(context, "archive_command", err));
    TRY(need_store(context, err));
    return burden_supported(context, BURDEN_NODE, err);
}

/* --- prepare ---------------------------------------------------------------------------------- */

/* A failure of any kind is one that the server counts and tries again soon. */
static const char *detour(struct arena *arena, const char *uid, const struct store_way *way,
                          const char *command)
{
    return arena_printf(arena, "export " MARK "%s %s; %s || exit 1", uid, way->through,
                        archive_subshell(arena, command));
}

static enum status prepare(const struct fault_context *context, const struct fault_params *,
                           struct undo_record *record, struct error *err)
{
    const struct local_server server = local_server_of(context);
    OWNED_JSON json_t *state = NULL;
    const char *command = NULL;

    TRY(archive_state(&server, context->deadline_ns, &state, err));
    TRY(archive_state_command(state, &command, err));
    TRY(store_way_find(context->arena, context->archive->tool, context->archive->config,
                       &record->way, err));
    TRY(burden_record(context, BURDEN_NODE, &record->burden, err));
    record->mark = arena_printf(context->arena, MARK "%s", context->uid);
    OWNED_JSON json_t *list =
        json_pack("[{s:s, s:s}]", "name", "archive_command", "value",
                  detour(context->arena, context->uid, &record->way, command));
    return settings_record(context, list, false, &record->changes, err);
}

/* --- inject, undo ----------------------------------------------------------------------------- */

static struct store_proxy proxy_of(const struct fault_params *params,
                                   const struct undo_record *record)
{
    static const char *const kinds[] = {[PROXY_SLOW] = "slow",
                                        [PROXY_ERROR] = "error",
                                        [PROXY_CUT] = "cut",
                                        [PROXY_DAMAGE] = "damage"};
    struct store_proxy proxy = store_way_proxy(&record->way);

    proxy.code = (int) params->code;
    proxy.percent = params->share;
    proxy.delay_ms = params->delay;
    proxy.rate = params->rate.value;
    for (size_t i = 0; i < countof(kinds); i++)
        if (strcmp(kinds[i], params->kind) == 0)
            proxy.kind = (enum proxy_kind) i;
    return proxy;
}

static enum status await_proxy(const struct burden *burden, int64_t deadline_ns, struct error *err)
{
    int64_t numbers[BURDEN_NUMBERS] = {0};

    for (;;) {
        TRY(burden_read_board(burden, numbers, err));
        if (numbers[PROXY_READY] > 0)
            return STATUS_OK;
        if (numbers[PROXY_READY] < 0)
            return error_set(err, STATUS_FAILED, "the proxy is not listening: %s",
                             strerror((int) -numbers[PROXY_READY]));
        if (!wait_more(deadline_ns, PACE_MS))
            return error_set(err, STATUS_TIMEOUT, "the proxy is not listening");
    }
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    const struct burden *burden = &record->burden;
    struct store_proxy proxy = proxy_of(context->params, record);

    TRY(burden_start(burden, "archive.store", store_proxy_run, &proxy, context->deadline_ns, err));
    TRY(await_proxy(burden, context->deadline_ns, err));
    return settings_inject(context, &record->changes, err);
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    enum status status =
        record->changes.damaged ? STATUS_OK : settings_undo(context, &record->changes, err);
    /* An archiver on the detour would try for minutes to reach a proxy that is gone, and nothing
       would be archived meanwhile. The server calls it anew. */
    if (record->mark[0] != '\0')
        process_kill_marked(record->mark);
    enum status ended =
        burden_end(&record->burden, context->deadline_ns, status == STATUS_OK ? err : NULL);
    return status == STATUS_OK ? ended : status;
}

/* --- observe ---------------------------------------------------------------------------------- */

/* The setting is what it was: is the proxy gone, too? */
static enum status observe_proxy(const struct undo_record *record, struct observation *observation,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    pid_t *pids = NULL;
    size_t count = 0;

    TRY(burden_members(arena, &record->burden, &pids, &count, err));
    if (count == 0)
        return STATUS_OK;
    json_decref(observation->numbers);
    observation_set(observation, EFFECT_PARTIAL, NULL, "%zu proxy processes are still running",
                    count);
    return STATUS_OK;
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    int64_t numbers[BURDEN_NUMBERS] = {0};

    TRY(settings_observe(context, &record->changes, ret_observation, err));
    if (context->undone && ret_observation->effect == EFFECT_ABSENT)
        return observe_proxy(record, ret_observation, err);
    if (ret_observation->effect != EFFECT_ACTIVE)
        return STATUS_OK;
    json_decref(ret_observation->numbers);
    ret_observation->numbers = NULL;
    if (burden_read_board(&record->burden, numbers, NULL) != STATUS_OK) {
        observation_set(ret_observation, EFFECT_PARTIAL, NULL,
                        "the proxy has exited, so the archiver cannot reach the object storage");
        return STATUS_OK;
    }
    observation_set(ret_observation, numbers[PROXY_HIT] > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL,
                    json_pack("{s:I, s:I, s:I}", "requests", (json_int_t) numbers[PROXY_REQUESTS],
                              "hit", (json_int_t) numbers[PROXY_HIT], "bytes",
                              (json_int_t) numbers[PROXY_BYTES]),
                    "%lld of %lld archiver requests were affected, %.0f KiB transferred",
                    (long long) numbers[PROXY_HIT], (long long) numbers[PROXY_REQUESTS],
                    (double) numbers[PROXY_BYTES] / 1024);
    return STATUS_OK;
}

static bool is_harmless(const struct fault_params *params)
{
    return params->kind != NULL && strcmp(params->kind, "damage") != 0;
}

static bool leaves_gap(const struct fault_params *params)
{
    return !is_harmless(params);
}

const struct fault fault_archive_store = {
    .abi = FAULT_ABI,
    .name = "archive.store",
    .summary = "make the archive's object storage reject, delay, interrupt or corrupt uploads",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "the changed archive_command, and a proxy in the fault's cgroup",
    .loses = "nothing directly, because the server keeps WAL until it is archived; with damage: "
             "WAL segments, unless the archiver or the object storage verifies checksums",
    .cost = COST_ARCHIVE,
    .paths = PATHS_SETTINGS,
    .is_harmless = is_harmless,
    .leaves_gap = leaves_gap,
    .application_data =
        "with `kind: damage`, the archive may keep damaged WAL segments and backups",
    .excludes = "postgres-settings",
    .secret = "settings", /* an archive_command may have the store's key in it */
    FAULT_TABLES,
    .params_key = "asked",
    .limitation = "only the server's WAL archiving uses the faulty object storage; base backups "
                  "and restores are not affected",
    .manual =
        {.effect = "Environment variables route archive_command through a proxy on the node, which "
                   "disturbs a share of the requests. `kind: slow` needs delay or rate.",
         .verified =
             "It is partial until a request was affected, which takes a completed WAL segment.",
         .requires = "As for archive.command, and the S3 address in the archiver's configuration "
                     "file, without WALG_S3_SSE_C. It is refused in containers.",
         .undo = "The command is restored, and archivers that still use the proxy are killed.",
         .models = "a provider's throttling, changed permissions, a saturated link"},
    .example = {.target = "n1", .with = "kind=error share=50%", .hold_ms = 12000},
    .needs = NEEDS_ARCHIVE | NEEDS_BUCKET | NEEDS_WRITE_LOAD,
    .tests = {.quick = "kind=error"},
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
};

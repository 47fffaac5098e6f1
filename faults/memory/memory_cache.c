/* SPDX-License-Identifier: MIT */
/*
 * memory.cache: the page cache of PostgreSQL's cgroup stays small.
 *
 * Whenever it exceeds `keep`, a helper process lowers the cgroup's limit until half of that is
 * left, and restores the limit. A limit that stayed would cause an OOM kill once the server had
 * touched more of its shared buffers.
 */
#include <inttypes.h>

#include "faults/common/burden.h"
#include "faults/common/needs.h"
#include "faults/common/services.h"
#include "faults/memory/headroom.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/work.h"

enum { POLL_MS = 100, TRIM_MS = 10000 };

PARAMS(DEFAULT(SIZE, keep, "1GiB", .minimum = 128 << 20, .maximum = INT64_C(1) << 50,
               .help = "most page cache that the cgroup keeps"));

RECORD(REQUIRED(A(headroom), limits, UNDO_PART), REQUIRED(A(burden), burden, UNDO_PART),
       REQUIRED(BITS(62), keep));

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = NULL;

    TRY(needs_own_group(arena, context, "memory", &group, err));
    return burden_supported(context, BURDEN_NODE, err);
}

static void forecast(const struct fault_context *context, const struct fault_params *params,
                     struct forecast *ret_forecast)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = NULL;

    service_forecast_oomd(context, ret_forecast);
    if (needs_own_group(arena, context, "memory", &group, NULL) == STATUS_OK)
        headroom_forecast(group, params->keep, ret_forecast);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const char *group = NULL;

    record->keep = params->keep;
    TRY(needs_own_group(context->arena, context, "memory", &group, err));
    TRY(headroom_record(context->arena, group, params->keep / 2, 0, &record->limits, err));
    record->limits.cgroup.inode.known = false; /* the helper also trims after a restart */
    return burden_record(context, BURDEN_NODE, &record->burden, err);
}

static enum status trim(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    struct headroom_progress progress = {0};
    struct cgroup_memory now = {0};
    enum status status = cgroup_memory(record->limits.cgroup.group, &now, err);

    if (status != STATUS_OK || now.droppable_bytes <= record->keep)
        return status;
    while (status == STATUS_OK && !progress.done)
        status = headroom_step(context, &record->limits, &progress, err);
    TRY(group_settings_restore(&record->limits.cgroup, err));
    return status;
}

/* The board has the last error. */
[[noreturn]] static int keep_small(void *record, struct burden_board *board)
{
    work_report_to(-1);
    for (;; sleep_ms(POLL_MS)) {
        const struct fault_context context = {.deadline_ns = deadline_in_ms(TRIM_MS)};
        struct error error = {0};

        if (trim(&context, record, &error) != STATUS_OK)
            burden_put_text(board->numbers, error.message);
    }
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    struct undo_record copy = *record;

    TRY(trim(context, record, err));
    return burden_start(&record->burden, "memory.cache", keep_small, &copy, context->deadline_ns,
                        err);
}

/* The helper goes first, or it could lower the limits again. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    enum status ended =
        record->burden.damaged ? STATUS_OK : burden_end(&record->burden, context->deadline_ns, err);

    TRY(group_settings_restore(&record->limits.cgroup, err));
    return ended;
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    int64_t board[BURDEN_NUMBERS] = {0};
    struct cgroup_memory now = {0};
    enum status status = burden_read_board(&record->burden, board, err);
    bool running = status == STATUS_OK;

    if (running)
        status = cgroup_memory(record->limits.cgroup.group, &now, err);
    if (status == STATUS_NOT_FOUND) {
        error_clear(err);
        group_settings_absent(context, running, "room for page cache", ret_observation);
        return STATUS_OK;
    }
    TRY(status);
    const char *problem = burden_text(context->arena, board);
    observation_set(ret_observation,
                    now.droppable_bytes <= 2 * record->keep ? EFFECT_ACTIVE : EFFECT_PARTIAL,
                    json_pack("{s:I}", "cache_bytes", (json_int_t) now.droppable_bytes),
                    "PostgreSQL's cgroup has %" PRId64 " MiB of clean page cache%s%s",
                    now.droppable_bytes >> 20, problem[0] != '\0' ? "; " : "", problem);
    return STATUS_OK;
}

const struct fault fault_memory_cache = {
    .abi = FAULT_ABI,
    .name = "memory.cache",
    .summary = "keep the page cache of PostgreSQL's cgroup small",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "a memory limit on PostgreSQL's cgroup, and a helper process in the fault's cgroup",
    .loses = "the page cache, so PostgreSQL reads more from disk",
    .excludes = "memory",
    FAULT_TABLES,
    .manual = {.effect =
                   "Whenever the clean page cache exceeds keep, the fault lowers the cgroup's "
                   "limit until half of that is left. The first time can take minutes on a large "
                   "host. A memory.oom that follows then kills without that delay. The server "
                   "risks an OOM kill only if it allocates half of keep in such a moment.",
               .verified = "It is active while the cache is at most twice keep.",
               .models = "a backup that displaces the database from the cache"},
    .example = {.target = "n3", .with = "keep=128MiB", .hold_ms = 3000},
    .needs = NEEDS_MEMORY_CGROUP,
    .supported = supported,
    .forecast = forecast,
    .prepare = prepare,
    .inject = inject,
    .reports_progress = true,
    .observe = observe,
    .undo = undo,
};

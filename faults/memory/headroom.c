/* SPDX-License-Identifier: MIT */
#include "faults/memory/headroom.h"

#include <errno.h>
#include <inttypes.h>
#include <unistd.h>

#include "faults/common/group_settings.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"
#include "lib/os/work.h"

static constexpr int64_t MIB = INT64_C(1024) * 1024;
static constexpr int64_t STEP_BYTES = 256 * MIB;
static constexpr int64_t PROGRESS_BYTES = 16 * MIB;
static constexpr int64_t DROPPED_BYTES_PER_SECOND = 512 * MIB; /* by a slow host */

enum { WRITEBACK_MS = 5 };

static int64_t whole_pages(int64_t bytes)
{
    int64_t page = sysconf(_SC_PAGESIZE);

    return bytes / page * page;
}

static int64_t lowest_limit(const struct cgroup_memory *now, int64_t bytes)
{
    int64_t limit = whole_pages(now->usage_bytes - now->droppable_bytes + bytes);

    return MIN(limit, now->limit_bytes);
}

/* Version 1 limits memory and swap together, and wants that above the memory at every moment. */
static enum status settings_for(struct arena *arena, const char *group,
                                const struct cgroup_memory *now, int64_t limit, int64_t swap_bytes,
                                struct group_settings *ret_limits, struct error *err)
{
    bool first = cgroup_version() == CGROUP_V1;
    int64_t swap = whole_pages((now->swap_bytes > 0 ? now->swap_bytes : 0) + swap_bytes);
    const struct group_setting memory = {.file = first ? "memory.limit_in_bytes" : "memory.max",
                                         .value = arena_printf(arena, "%" PRId64, limit)};
    const struct group_setting in_swap = {
        .file = first ? "memory.memsw.limit_in_bytes" : "memory.swap.max",
        .value = arena_printf(arena, "%" PRId64, first ? limit + swap : swap)};
    const struct group_setting both[] = {first ? memory : in_swap, first ? in_swap : memory};
    enum status status =
        swap_bytes == HEADROOM_ANY_SWAP
            ? group_settings_record(arena, "memory", group, &memory, 1, ret_limits, err)
            : group_settings_record(arena, "memory", group, both, 2, ret_limits, err);

    if (status != STATUS_NOT_FOUND)
        return status;
    error_set(err, STATUS_UNSUPPORTED, "this kernel cannot limit the swap of a cgroup");
    error_hint(err, "Boot with swapaccount=1.");
    return STATUS_UNSUPPORTED;
}

enum status headroom_record(struct arena *arena, const char *group, int64_t bytes,
                            int64_t swap_bytes, struct headroom *ret_limits, struct error *err)
{
    struct cgroup_memory now = {0};

    TRY(cgroup_memory(group, &now, err));
    *ret_limits =
        (struct headroom){.headroom_bytes = KNOWN(bytes), .swap_headroom_bytes = KNOWN(swap_bytes)};
    return settings_for(arena, group, &now, lowest_limit(&now, bytes), swap_bytes,
                        &ret_limits->cgroup, err);
}

/* Only a new low counts, so that a cache that fills again cannot prolong the injection. */
static enum status report(const struct fault_context *context, const struct cgroup_memory *now,
                          struct headroom_progress *progress, struct error *err)
{
    if (progress->first_bytes == 0) {
        progress->first_bytes = progress->least_bytes = now->usage_bytes;
        work_begin("dropping the page cache", now->droppable_bytes, NULL);
    }
    if (now->usage_bytes > progress->least_bytes - PROGRESS_BYTES)
        return STATUS_OK;
    progress->least_bytes = now->usage_bytes;
    work_reached(progress->first_bytes - now->usage_bytes);
    return context->advanced != NULL ? context->advanced(context->advanced_argument, err)
                                     : STATUS_OK;
}

enum status headroom_step(const struct fault_context *context, const struct headroom *limits,
                          struct headroom_progress *progress, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *group = limits->cgroup.group;
    struct group_settings step;
    struct cgroup_memory now = {0};
    struct error cause = {0};

    if (!limits->headroom_bytes.known || !limits->swap_headroom_bytes.known)
        return error_set(err, STATUS_INVALID, "record: no headroom");
    TRY(cgroup_memory(group, &now, err));
    if (deadline_passed(context->deadline_ns))
        return error_set(err, STATUS_TIMEOUT,
                         "cgroup %s did not drop its page cache in time: %" PRId64 " MiB are left",
                         group, now.droppable_bytes / MIB);
    TRY(report(context, &now, progress, err));
    int64_t lowest = lowest_limit(&now, limits->headroom_bytes.value);
    int64_t next = whole_pages(now.usage_bytes - STEP_BYTES);
    enum status status = settings_for(arena, group, &now, MAX(next, lowest),
                                      limits->swap_headroom_bytes.value, &step, &cause);
    step.inode = limits->cgroup.inode;
    if (status == STATUS_OK)
        status = group_settings_apply(&step, &cause);
    progress->done = status == STATUS_OK && next <= lowest;
    if (status != STATUS_OK && cause.errnum == EBUSY) { /* version 1 waits for no writeback */
        sleep_ms(WRITEBACK_MS);
        return STATUS_OK;
    }
    if (status != STATUS_OK && err != NULL)
        *err = cause;
    return status;
}

enum status headroom_approach(const struct fault_context *context, const char *group,
                              int64_t limit_bytes, struct error *err)
{
    struct headroom limits;
    struct cgroup_memory now = {0};

    TRY(headroom_record(context->arena, group, STEP_BYTES, HEADROOM_ANY_SWAP, &limits, err));
    for (struct headroom_progress progress = {0}; !progress.done;) {
        TRY(cgroup_memory(group, &now, err));
        if (MIN(now.droppable_bytes, now.usage_bytes - limit_bytes) < 2 * STEP_BYTES)
            break;
        TRY(headroom_step(context, &limits, &progress, err));
    }
    return STATUS_OK;
}

void headroom_forecast(const char *group, int64_t bytes, struct forecast *forecast)
{
    struct cgroup_memory now = {0};

    if (cgroup_memory(group, &now, NULL) != STATUS_OK)
        return;
    int64_t limit = lowest_limit(&now, bytes), dropped = now.usage_bytes - limit;
    forecast_add(forecast, "the fault limits the cgroup to %" PRId64 " MiB while it lasts",
                 limit / MIB);
    if (dropped < DROPPED_BYTES_PER_SECOND)
        return;
    forecast->preparation_ms = dropped / DROPPED_BYTES_PER_SECOND * 1000;
    forecast_add(forecast,
                 "before it takes effect, the kernel drops %" PRId64
                 " MiB of page cache, in up to %" PRId64 " s",
                 dropped / MIB, forecast->preparation_ms / 1000);
}

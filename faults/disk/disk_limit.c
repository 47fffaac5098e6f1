/* SPDX-License-Identifier: MIT */
/*
 * disk.limit: PostgreSQL gets fewer operations or bytes a second from the disk of a volume, as from
 * network storage with a rate that was paid for.
 *
 * Limits alone are no effect: the fault is active once PostgreSQL has waited for one of them for
 * half of the time.
 */
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "faults/common/needs.h"
#include "faults/disk/disk.h"
#include "faults/disk/disk_limits.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { LOOK_MS = 100, SETTLE_MS = 1000, IOPS_MAX = 100000000 };

static const struct param params[] = {
    DISK_PARAM_VOLUME,
    {.name = "read-iops",
     .type = PARAM_INTEGER,
     .minimum = 1,
     .maximum = IOPS_MAX,
     .help = "reads per second"},
    {.name = "write-iops",
     .type = PARAM_INTEGER,
     .minimum = 1,
     .maximum = IOPS_MAX,
     .help = "synchronous writes per second"},
    {.name = "read-rate",
     .type = PARAM_THROUGHPUT,
     .minimum = 4096,
     .maximum = INT64_MAX,
     .help = "read throughput"},
    {.name = "write-rate",
     .type = PARAM_THROUGHPUT,
     .minimum = 4096,
     .maximum = INT64_MAX,
     .help = "write throughput"},
    {0},
};

static const char *const names[DISK_LIMITS] = {
    [DISK_READS] = "read-iops",
    [DISK_WRITES] = "write-iops",
    [DISK_READ_BYTES] = "read-rate",
    [DISK_WRITE_BYTES] = "write-rate",
};

static enum status validate(const json_t *values, struct error *err)
{
    for (size_t i = 0; i < DISK_LIMITS; i++)
        if (json_object_get(values, names[i]) != NULL)
            return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     "one of read-iops, write-iops, read-rate and write-rate is required");
}

/* --- prepare --------------------------------------------------------------------------------- */

static enum status record_limits(const struct fault_context *context, const json_t *values,
                                 json_t **ret_json, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *disks = json_object();
    const struct fault_volume *volume = NULL;
    struct mount_entry mount = {0};
    const char *group = NULL;
    int64_t per_second[DISK_LIMITS];

    TRY(needs_own_group(arena, context, "blkio", &group, err));
    for (size_t i = 0; i < DISK_LIMITS; i++)
        per_second[i] = (int64_t) json_number_value(json_object_get(values, names[i]));
    TRY(disk_choose(context, values, true, &volume, err));
    TRY(disk_find_mount(arena, volume->path, &mount, err));
    disk_limits_add_disk(context->sysfs != NULL ? context->sysfs : "/sys", mount.device, disks);
    if (json_object_size(disks) > 0)
        return disk_limits_record(group, disks, per_second, ret_json, err);
    error_set(err, STATUS_UNSUPPORTED, "volume %s is not on a disk whose I/O can be limited: %s",
              volume->name, mount.source);
    error_hint(err, "Use a file system on a block device, such as ext4 or XFS.");
    return STATUS_UNSUPPORTED;
}

static enum status supported(const struct fault_context *context, const json_t *values,
                             struct error *err)
{
    OWNED_JSON json_t *ignored = NULL;

    return record_limits(context, values, &ignored, err);
}

static enum status prepare(const struct fault_context *context, const json_t *values,
                           json_t **ret_record, struct error *err)
{
    return record_limits(context, values, ret_record, err);
}

/* --- inject and undo ------------------------------------------------------------------------- */

static enum status inject(const struct fault_context *context, const json_t *record,
                          struct error *err)
{
    (void) context;
    return group_settings_apply(record, err);
}

static enum status undo(const struct fault_context *context, const json_t *record,
                        struct error *err)
{
    (void) context;
    return disk_limits_restore(record, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static bool is_set(const json_t *record, enum disk_limit limit)
{
    const json_t *setting;
    size_t i;

    json_array_foreach(json_object_get(record, "settings"), i, setting)
    {
        if (json_number(setting, "limit", -1) == (int64_t) limit)
            return true;
    }
    return false;
}

/* Right after the limits were set a single operation says nothing. */
static enum status look(const struct fault_context *context, const json_t *record,
                        struct disk_use use[DISK_LIMITS], struct error *err)
{
    do {
        for (enum disk_limit limit = 0; limit < DISK_LIMITS; limit++)
            TRY(disk_limits_use(record, limit, &use[limit], err));
    } while (!context->undone && use[0].elapsed_ms < SETTLE_MS &&
             wait_more(context->deadline_ns, LOOK_MS));
    return STATUS_OK;
}

static void describe(const json_t *record, const struct disk_use use[DISK_LIMITS],
                     struct observation *observation)
{
    static const char *const words[DISK_LIMITS] = {"reads", "writes", "bytes read",
                                                   "bytes written"};
    static const char *const members[DISK_LIMITS] = {"reads_per_second", "writes_per_second",
                                                     "read_bytes_per_second",
                                                     "written_bytes_per_second"};
    json_t *numbers = json_object();
    char text[200] = "";
    bool felt = false;

    for (enum disk_limit limit = 0; limit < DISK_LIMITS; limit++) {
        size_t length = strlen(text);
        double seconds = (double) use[limit].elapsed_ms / 1000;
        if (!is_set(record, limit))
            continue;
        felt = felt || disk_use_is_throttled(&use[limit]);
        json_object_set_new(numbers, members[limit],
                            json_real((double) use[limit].done / (seconds > 0 ? seconds : 1)));
        snprintf(text + length, sizeof text - length, "%s%" PRId64 " of %" PRId64 " %s",
                 length > 0 ? ", " : "", use[limit].done, use[limit].allowed, words[limit]);
    }
    observation_set(observation, felt ? EFFECT_ACTIVE : EFFECT_PARTIAL, numbers,
                    "PostgreSQL used %s allowed%s", text,
                    felt ? "" : ": it did not reach the limit");
}

static enum status observe(const struct fault_context *context, const json_t *record,
                           struct observation *ret_observation, struct error *err)
{
    struct group_settings_seen seen = {0};
    struct disk_use use[DISK_LIMITS] = {{0}};

    if (json_array_size(json_object_get(record, "settings")) == 0)
        return error_set(err, STATUS_INVALID, "record: no limits");
    TRY(disk_limits_look(record, &seen, err));

    if (seen.in_force > 0) {
        TRY(look(context, record, use, err));
        describe(record, use, ret_observation);
    } else
        observation_set(ret_observation, EFFECT_ABSENT, json_pack("{s:b}", "over", seen.count == 0),
                        seen.count == 0 ? "PostgreSQL's cgroup no longer exists"
                                        : "PostgreSQL has its previous disk limits");
    return STATUS_OK;
}

static const struct fault_metric totals[] = {
    {"reads_per_second", "reads", "1/s", 1, .decimals = 0},
    {"writes_per_second", "writes", "1/s", 1, .decimals = 0},
    {"read_bytes_per_second", "read throughput", "MiB/s", METRIC_MIB, .decimals = 1},
    {"written_bytes_per_second", "write throughput", "MiB/s", METRIC_MIB, .decimals = 1},
    {0},
};

static const char *const shown_params[] = {"read-iops", "write-iops", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_disk_limit = {
    .abi = FAULT_ABI,
    .name = "disk.limit",
    .summary = "limit PostgreSQL's disk operations or bytes per second, as network storage does",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .loses = "nothing directly; an HA manager may mistake a slow node for a failed one and promote "
             "another",
    .excludes = "memory", /* whose swap-reads are the same settings */
    .params = params,
    .limitation =
        "the disk limit caps operations or bytes per second and adds no latency: each permitted "
        "operation or flush takes as long as before, without the network delay of remote storage",
    .metrics = &metrics,
    .example = {.target = "n1", .with = "write-iops=20", .hold_ms = 5000},
    .needs = NEEDS_WRITE_LOAD,
    .tests = {.quick = "write-iops=5", .minimal = "read-iops=1000"},
    .validate = validate,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
    .variants = FAULT_VARIANTS({"database", "write-iops=20"}),
};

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

enum { POLL_MS = 100, SETTLE_MS = 1000, IOPS_MAX = 100000000 };

PARAMS(DISK_PARAM_VOLUME,
       FIELD(OPTIONAL, INTEGER, read_iops, "read-iops", .minimum = 1, .maximum = IOPS_MAX,
             .help = "reads per second"),
       FIELD(OPTIONAL, INTEGER, write_iops, "write-iops", .minimum = 1, .maximum = IOPS_MAX,
             .help = "synchronous writes per second"),
       FIELD(OPTIONAL, THROUGHPUT, read_rate, "read-rate", .minimum = 4096, .maximum = INT64_MAX,
             .help = "read throughput"),
       FIELD(OPTIONAL, THROUGHPUT, write_rate, "write-rate", .minimum = 4096, .maximum = INT64_MAX,
             .help = "write throughput"));

RECORD(EMBEDDED(disk_limits, limits, UNDO_NEEDS));

static enum status validate(const struct fault_params *params, struct error *err)
{
    if (params->read_iops.known || params->write_iops.known || params->read_rate.known ||
        params->write_rate.known)
        return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     "one of read-iops, write-iops, read-rate and write-rate is required");
}

/* --- prepare --------------------------------------------------------------------------------- */

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    OWNED_JSON json_t *disks = json_object();
    const struct fault_volume *volume = NULL;
    struct mount_entry mount = {0};
    const char *group = NULL;
    const int64_t per_second[DISK_LIMITS] = {[DISK_READS] = params->read_iops.value,
                                             [DISK_WRITES] = params->write_iops.value,
                                             [DISK_READ_BYTES] = params->read_rate.value,
                                             [DISK_WRITE_BYTES] = params->write_rate.value};

    TRY(needs_own_group(context->arena, context, "blkio", &group, err));
    TRY(disk_choose(context, params->volume, true, &volume, err));
    TRY(disk_find_mount(context->arena, volume->path, &mount, err));
    disk_limits_add_disk(context->sysfs != NULL ? context->sysfs : "/sys", mount.device, disks);
    if (json_object_size(disks) > 0)
        return disk_limits_record(context->arena, group, disks, per_second, &record->limits, err);
    error_set(err, STATUS_UNSUPPORTED, "volume %s is not on a disk whose I/O can be limited: %s",
              volume->name, mount.source);
    error_hint(err, "Use a file system on a block device, such as ext4 or XFS.");
    return STATUS_UNSUPPORTED;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    return prepare(context, params, &(struct undo_record){0}, err);
}

/* --- inject and undo ------------------------------------------------------------------------- */

static enum status inject(const struct fault_context *, const struct undo_record *record,
                          struct error *err)
{
    return disk_limits_apply(&record->limits, err);
}

static enum status undo(const struct fault_context *, const struct undo_record *record,
                        struct error *err)
{
    return disk_limits_restore(&record->limits, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static bool is_set(const struct undo_record *record, enum disk_limit limit)
{
    EACH (setting, record->limits.settings)
        if (setting->limit == limit)
            return true;
    return false;
}

/* Right after the limits were set a single operation says nothing. */
static enum status measure_use(const struct fault_context *context,
                               const struct undo_record *record, struct disk_use use[DISK_LIMITS],
                               struct error *err)
{
    do {
        for (enum disk_limit limit = 0; limit < DISK_LIMITS; limit++)
            TRY(disk_limits_use(&record->limits, limit, &use[limit], err));
    } while (!context->undone && use[0].elapsed_ms < SETTLE_MS &&
             wait_more(context->deadline_ns, POLL_MS));
    return STATUS_OK;
}

static void describe(const struct undo_record *record, const struct disk_use use[DISK_LIMITS],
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

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    struct group_settings_seen seen = {0};
    struct disk_use use[DISK_LIMITS] = {{0}};

    TRY(disk_limits_observe(&record->limits, &seen, err));

    if (seen.in_force > 0) {
        TRY(measure_use(context, record, use, err));
        describe(record, use, ret_observation);
    } else
        group_settings_absent(context, seen.count == 0, "disk limits", ret_observation);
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

DISK_TOUCHES

const struct fault fault_disk_limit = {
    .abi = FAULT_ABI,
    .name = "disk.limit",
    .summary = "limit PostgreSQL's disk operations or bytes per second, as network storage does",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "the I/O limits of PostgreSQL's cgroup or systemd unit",
    .loses = "nothing directly; an HA manager may mistake a slow node for a failed one and promote "
             "another",
    .excludes = "memory", /* whose swap-reads are the same settings */
    FAULT_TABLES,
    .limitation =
        "the disk limit caps operations or bytes per second and adds no latency: each permitted "
        "operation or flush takes as long as before, without the network delay of remote storage",
    .metrics = &metrics,
    .manual = {.effect = "The kernel throttles the reads and synced writes of PostgreSQL's cgroup. "
                         "On cgroup v1, background writeback is not limited. Give at least one "
                         "limit; an existing lower one is kept.",
               .verified = "It is active when PostgreSQL has used at least half of any one limit.",
               .requires = "PostgreSQL in its own cgroup, with the blkio or io controller, and a "
                           "volume on a block device.",
               .models = "a move from local NVMe to network storage, exhausted burst credits"},
    .example = {.target = "n1", .with = "write-iops=20", .hold_ms = 5000},
    .needs = NEEDS_WRITE_LOAD,
    .tests = {.quick = "write-iops=5", .minimal = "read-iops=1000"},
    .validate = validate,
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .settle_ms = SETTLE_MS,
    .variants = FAULT_VARIANTS({"database", "write-iops=20"}),
};

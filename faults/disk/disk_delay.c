/* SPDX-License-Identifier: MIT */
/*
 * disk.delay: each read, write or flush of a volume takes longer, through the device-mapper target
 * delay. The effect is the latency of operations that the fault times itself.
 */
#include <string.h>
#include <time.h>

#include "faults/disk/disk_probe.h"
#include "faults/disk/disk_table.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"

enum { DELAY_MAX_MS = 2000, SAMPLES_MAX = 5, SAMPLING_MS = 100, TEXT_MAX = 200 };

PARAMS(DISK_PARAM_VOLUME,
       REQUIRED(DURATION, delay, .minimum = 1, .maximum = DELAY_MAX_MS,
                .help = "time added to each operation"),
       DEFAULT(CHOICE, operations, "all", .choices = "all|reads|writes|flushes",
               .help = "which operations are delayed"));

RECORD(REQUIRED(MS, delay_ms), REQUIRED(TEXT, operations), EMBEDDED(disk_table, layer, UNDO_NEEDS));

static const char *const latency_keys[DISK_OPERATIONS] = {
    [DISK_READ] = "read_latency_ms",
    [DISK_WRITE] = "write_latency_ms",
    [DISK_FLUSH] = "flush_latency_ms",
};

/* ---- supported and prepare ---- */

static enum status check_flushes(const struct undo_record *record, struct error *err)
{
    if (strcmp(record->operations, "flushes") != 0 || disk_takes_flushes(record->layer.device))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "the disk of volume %s has no volatile write cache, so it receives no flushes",
              record->layer.volume);
    error_hint(err, "Delay its writes instead.");
    return STATUS_UNSUPPORTED;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct fault_volume *volume = NULL;

    record->delay_ms = params->delay;
    record->operations = params->operations;
    TRY(disk_choose(context, params->volume, false, &volume, err));
    TRY(disk_table_record(context->arena, volume, "delay", &record->layer, err));
    return check_flushes(record, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    return prepare(context, params, &(struct undo_record){0}, err);
}

/* ---- inject and undo ---- */

static int delay_of(const struct undo_record *record, enum disk_operation operation)
{
    return disk_operation_chosen(record->operations, operation) ? (int) record->delay_ms : 0;
}

/* "DEVICE OFFSET DELAY" for reads, for writes and for flushes. */
static const char *delay_params(struct arena *arena, const char *linear,
                                const struct undo_record *record)
{
    return arena_printf(arena, "%s %d %s %d %s %d", linear, delay_of(record, DISK_READ), linear,
                        delay_of(record, DISK_WRITE), linear, delay_of(record, DISK_FLUSH));
}

static enum status inject(const struct fault_context *, const struct undo_record *record,
                          struct error *err)
{
    return disk_table_replace(&record->layer, delay_params, record, err);
}

static enum status undo(const struct fault_context *, const struct undo_record *record,
                        struct error *err)
{
    return disk_table_restore(&record->layer, err);
}

/* ---- observe ---- */

static int compare_latencies(const void *left, const void *right)
{
    int64_t one = *(const int64_t *) left, other = *(const int64_t *) right;

    return (one > other) - (one < other);
}

/* Of one operation where the delay is long. Returns 0, or the errno of a failure. */
static int median_latency(const struct undo_record *record, enum disk_operation operation,
                          int64_t *ret_ns)
{
    int64_t latencies[SAMPLES_MAX] = {0}, deadline_ns = deadline_in_ms(SAMPLING_MS);
    size_t count = 0;
    int problem;

    do
        problem =
            disk_probe(record->layer.device, record->layer.path, operation, &latencies[count++]);
    while (problem == 0 && count < SAMPLES_MAX && !deadline_passed(deadline_ns));
    qsort(latencies, count, sizeof latencies[0], compare_latencies);
    *ret_ns = latencies[count / 2];
    return problem;
}

/*
 * The kernel counts the delay in timer ticks. The first has already begun, and the count can lag
 * behind the clock in a virtual machine.
 */
static int64_t least_latency_ns(const struct undo_record *record)
{
    struct timespec tick = {0};

    clock_getres(CLOCK_MONOTONIC_COARSE, &tick);
    return record->delay_ms * NS_PER_MS / 10 * 9 - tick.tv_nsec;
}

/* Is the operation as slow as it should be? */
static bool measure(const struct undo_record *record, enum disk_operation operation,
                    json_t *numbers, struct buffer *text)
{
    int64_t latency_ns = 0;
    int problem = median_latency(record, operation, &latency_ns);
    double latency_ms = (double) latency_ns / (double) NS_PER_MS;

    buffer_printf(text, "%s%s ", text->length > 0 ? ", " : "", disk_operation_name(operation));
    if (problem != 0) {
        buffer_printf(text, "fail (%s)", strerror(problem));
        return false;
    }
    buffer_printf(text, "take %.1f ms", latency_ms);
    json_object_set_new(numbers, latency_keys[operation], json_real(latency_ms));
    return latency_ns >= least_latency_ns(record);
}

static void measure_all(const struct undo_record *record, struct observation *observation)
{
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    json_t *numbers = json_object();
    bool delayed = true;

    for (enum disk_operation operation = 0; operation < DISK_OPERATIONS; operation++)
        if (disk_operation_chosen(record->operations, operation) &&
            (operation != DISK_FLUSH || disk_takes_flushes(record->layer.device)))
            delayed = measure(record, operation, numbers, &text) && delayed;
    observation_set(observation, delayed && text.length > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL,
                    numbers, "volume %s with a delay of %lld ms: %s", record->layer.volume,
                    (long long) record->delay_ms, buffer_text(&text));
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    TRY(disk_table_observe(&record->layer, ret_observation, err));
    if (ret_observation->effect == EFFECT_ACTIVE)
        measure_all(record, ret_observation);
    return STATUS_OK;
}

static const struct fault_metric totals[] = {
    {"read_latency_ms", "read latency", "ms", 1, .decimals = 1},
    {"write_latency_ms", "write latency", "ms", 1, .decimals = 1},
    {"flush_latency_ms", "flush latency", "ms", 1, .decimals = 1},
    {0},
};

static const char *const shown_params[] = {"delay", "operations", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

DISK_TOUCHES

const struct fault fault_disk_delay = {
    .abi = FAULT_ABI,
    .name = "disk.delay",
    .summary = "add latency to a volume's reads, writes or flushes, like a drive that turns slow",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = true,
    .leaves = "the delay in the volume's device-mapper table",
    .loses = "nothing directly; an HA manager may mistake a slow node for a failed one and promote "
             "another",
    .excludes = "disk",
    FAULT_TABLES,
    .limitation = "the disk delay is the same for every operation and does not limit how many run "
                  "at once; a degraded drive has a long tail of latencies and less throughput",
    .metrics = &metrics,
    .manual =
        {.effect =
             "Device-mapper holds each chosen operation back. Reads from the page cache are not "
             "delayed. Short delays come out longer, because the kernel counts timer ticks.",
         .verified = "It is active when direct operations take at least 90% of the delay.",
         .requires =
             "The kernel module dm-delay. Only drives with a volatile write cache get flushes.",
         .undo = "Delayed operations complete at once.",
         .models = "an NVMe drive that throttles when hot, congested network storage"},
    .example = {.target = "n3", .with = "delay=20ms", .hold_ms = 3000},
    .needs = NEEDS_DEVICE_MAPPER,
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .variants = FAULT_VARIANTS({"database", "delay=50ms"}),
};

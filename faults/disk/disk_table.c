/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_table.h"

#include <linux/capability.h>
#include <string.h>
#include <sys/stat.h>

#include "faults/common/needs.h"
#include "faults/disk/mapper.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { SUSPENSION_MS = 5000, POLL_MS = 20 };

static const char *const types[] = {"xfs", "ext4", NULL};

/* ---- the record ---- */

static enum status advise_layer(struct error *err)
{
    error_hint(err,
               "Use disk.shutdown for errors, disk.freeze for a stall or disk.limit for a slow "
               "drive. Or add a layer: put the volume on a linear LVM volume, or "
               "unmount it, run dmsetup create pgdata --table \"0 $(blockdev --getsz DEVICE) "
               "linear DEVICE 0\" and mount /dev/mapper/pgdata.");
    return STATUS_UNSUPPORTED;
}

static enum status check_usable(const struct mapper_device *device, const char *target,
                                struct error *err)
{
    if (device->suspended || json_array_size(device->inactive) > 0 || device->read_only) {
        error_set(err, STATUS_REFUSED, "device %s %s", device->name,
                  device->suspended   ? "is suspended"
                  : device->read_only ? "is read-only"
                                      : "has an inactive table");
        error_hint(err, "Wait for running LVM commands, and check \"dmsetup info %s\".",
                   device->name);
        return STATUS_REFUSED;
    }
    if (target[0] == '\0' || mapper_has_target(target))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "this kernel lacks the device-mapper target %s", target);
    error_hint(err, "Install the package with the kernel module dm-%s, or use disk.limit.", target);
    return STATUS_UNSUPPORTED;
}

static bool is_on(const char *path, dev_t number)
{
    struct stat info;

    return stat(path, &info) == 0 && info.st_dev == number;
}

static bool has_swap_file(dev_t number)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct swap_area *areas = NULL;
    size_t count = swaps_read(arena, &areas);

    for (size_t i = 0; i < count; i++)
        if (is_on(areas[i].path, number))
            return true;
    return false;
}

/* The undo must not need the device. An agent refuses a volume with its journal by itself. */
static enum status check_independent(const struct fault_volume *volume, dev_t number,
                                     struct error *err)
{
    const char *what = is_on("/proc/self/exe", number) ? "the agent's program"
                       : has_swap_file(number)         ? "an active swap file"
                                                       : NULL;

    if (what == NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "volume %s (%s) holds %s", volume->name, volume->path, what);
    error_hint(err, "Move it to another file system, or use disk.limit.");
    return STATUS_UNSUPPORTED;
}

static enum status check_volume(struct arena *arena, const struct fault_volume *volume,
                                dev_t number, bool linear, struct mapper_device *ret_device,
                                struct error *err)
{
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    enum status status = mapper_read(arena, number, ret_device, err);
    if (status == STATUS_NOT_FOUND) {
        error_set(err, STATUS_UNSUPPORTED, "volume %s (%s) has no device-mapper layer%s",
                  volume->name, volume->path,
                  mapper_available() ? "" : ", and this kernel has no device-mapper");
        return advise_layer(err);
    }
    TRY(status);
    for (size_t i = 0; linear && i < json_array_size(ret_device->live); i++) {
        const char *target = json_text(json_array_get(ret_device->live, i), "target", "");
        if (strcmp(target, "linear") == 0)
            continue;
        error_set(err, STATUS_UNSUPPORTED,
                  "volume %s (%s) has the device-mapper target %s; only linear is supported",
                  volume->name, volume->path, target);
        return advise_layer(err);
    }
    TRY(disk_check_type(volume, types, "tested through device-mapper", err));
    return check_independent(volume, number, err);
}

enum status disk_table_record(struct arena *arena, const struct fault_volume *volume,
                              const char *target, struct disk_table *record, struct error *err)
{
    struct mapper_device device = {0};
    struct mount_entry mount = {0};
    char boot_id[BOOT_ID_SIZE];

    TRY(clock_boot_id(boot_id, err));
    TRY(disk_find_mount(arena, volume->path, &mount, err));
    TRY(check_volume(arena, volume, mapper_number(mount.device), target[0] != '\0', &device, err));
    TRY(check_usable(&device, target, err));
    *record = (struct disk_table){.boot_id = arena_strdup(arena, boot_id),
                                  .volume = volume->name,
                                  .path = mount.point,
                                  .device = mount.device,
                                  .uuid = device.uuid,
                                  .target = target,
                                  .table = {device.live}};
    return STATUS_OK;
}

/* ---- the device now ---- */

struct layer {
    dev_t number;
    const char *target, *volume;
    const json_t *original;
    struct mapper_device now; /* all zero: the device of the record no longer exists */
};

/* A table does not outlast its boot, and the number of a removed device is used again. */
static enum status read_layer(struct arena *arena, const struct disk_table *record,
                              struct layer *layer, struct error *err)
{
    struct mapper_device now = {0};
    bool same_boot = false;

    *layer = (struct layer){
        .target = record->target, .volume = record->volume, .original = record->table.json};
    TRY(clock_is_this_boot(record->boot_id, &same_boot, err));
    if (!same_boot)
        return STATUS_OK;
    layer->number = mapper_number(record->device);
    enum status status = mapper_read(arena, layer->number, &now, err);
    if (status == STATUS_OK && strcmp(now.uuid, record->uuid) == 0)
        layer->now = now;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* Kernels differ in how they print a target's other parameters, so those are not compared. */
static bool is_ours(const struct layer *layer, const json_t *table)
{
    OWNED_JSON json_t *linear = mapper_as_linear(table);

    return mapper_uses(table, layer->target) && json_equal(linear, layer->original);
}

static bool is_original(const struct layer *layer, const json_t *table)
{
    return json_equal(table, layer->original);
}

static bool has_inactive(const struct layer *layer)
{
    return json_array_size(layer->now.inactive) > 0;
}

enum status disk_table_is_live(const struct disk_table *record, bool *ret_live, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct layer layer;
    enum status status = read_layer(arena, record, &layer, err);

    *ret_live = status == STATUS_OK && mapper_uses(layer.now.live, layer.target);
    return status;
}

/* ---- replace ---- */

static json_t *table_of_fault(struct arena *arena, const struct layer *layer,
                              disk_table_params *params, const struct undo_record *record)
{
    json_t *table = json_own(arena, json_deep_copy(layer->now.live));

    for (size_t i = 0; i < json_array_size(table); i++) {
        json_t *segment = json_array_get(table, i);
        const char *text = params(arena, json_text(segment, "params", ""), record);
        json_object_set_new(segment, "target", json_string(layer->target));
        json_object_set_new(segment, "params", json_string(text));
    }
    return table;
}

static enum status read_unchanged(struct arena *arena, const struct disk_table *table,
                                  struct layer *layer, struct error *err)
{
    TRY(read_layer(arena, table, layer, err));
    if (!is_original(layer, layer->now.live) || has_inactive(layer) || layer->now.suspended)
        return error_set(err, STATUS_CONFLICT,
                         "another program has changed the device of volume %s", layer->volume);
    return STATUS_OK;
}

enum status disk_table_replace(const struct disk_table *table, disk_table_params *params,
                               const struct undo_record *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct layer layer;

    TRY(read_unchanged(arena, table, &layer, err));
    enum status status =
        mapper_load(layer.number, table_of_fault(arena, &layer, params, record), err);
    KILL_POINT("inside-inject");
    return status == STATUS_OK ? mapper_resume(layer.number, err) : status;
}

/* ---- restore ---- */

/* LVM suspends a device briefly. A suspension that lasts is left from a swap that failed. */
static enum status read_settled(struct arena *arena, const struct disk_table *record,
                                struct layer *layer, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(SUSPENSION_MS);

    for (;;) {
        OWNED_ARENA struct arena *scratch = arena_new();
        enum status status = read_layer(scratch, record, layer, err);
        if (status != STATUS_OK || !layer->now.suspended || !wait_more(deadline_ns, POLL_MS))
            return read_layer(arena, record, layer, err);
    }
}

static enum status refuse_overwrite(const struct layer *layer, const char *what, struct error *err)
{
    error_set(err, STATUS_CONFLICT,
              "another program has %s device %s, which still has the target %s", what,
              layer->now.name, layer->target);
    error_hint(err, "Give it a linear table with \"lvchange --refresh\" or dmsetup.");
    return STATUS_CONFLICT;
}

static enum status load_original(const struct layer *layer, struct error *err)
{
    if (has_inactive(layer) && !is_original(layer, layer->now.inactive))
        return refuse_overwrite(layer, "loaded an inactive table into", err);
    enum status status = mapper_load(layer->number, layer->original, err);
    KILL_POINT("inside-undo");
    return status == STATUS_OK ? mapper_resume(layer->number, err) : status;
}

/* The injection stopped before its table was live, or another program has replaced it. */
static enum status tidy(const struct layer *layer, struct error *err)
{
    bool loaded = is_ours(layer, layer->now.inactive);

    if (loaded)
        TRY(mapper_clear(layer->number, err));
    if (layer->now.suspended && is_original(layer, layer->now.live) &&
        (loaded || !has_inactive(layer)))
        TRY(mapper_resume(layer->number, err));
    return STATUS_OK;
}

enum status disk_table_restore(const struct disk_table *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct layer layer;

    TRY(read_settled(arena, record, &layer, err));
    if (is_ours(&layer, layer.now.live))
        return load_original(&layer, err);
    if (mapper_uses(layer.now.live, layer.target))
        return refuse_overwrite(&layer, "changed the table of", err);
    return tidy(&layer, err);
}

/* ---- suspend and resume ---- */

enum status disk_table_suspend(const struct disk_table *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct layer layer;

    TRY(read_unchanged(arena, record, &layer, err));
    return mapper_suspend(layer.number, err);
}

/* A resume would also make another program's table live. */
enum status disk_table_resume(const struct disk_table *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct layer layer;

    TRY(read_layer(arena, record, &layer, err));
    if (!layer.now.suspended)
        return STATUS_OK;
    if (!has_inactive(&layer))
        return mapper_resume(layer.number, err);
    error_set(err, STATUS_CONFLICT,
              "another program has loaded an inactive table into the suspended device %s",
              layer.now.name);
    error_hint(err, "Let that program finish, or run \"dmsetup clear %s\".", layer.now.name);
    return STATUS_CONFLICT;
}

/* ---- observe ---- */

/* NULL when nothing of the fault is on the device. */
static const char *unfinished(const struct layer *layer)
{
    if (layer->now.suspended)
        return "is suspended";
    if (is_ours(layer, layer->now.inactive))
        return "has the fault's table loaded, but not live";
    return mapper_uses(layer->now.live, layer->target) ? "has a table that another program changed"
                                                       : NULL;
}

enum status disk_table_observe(const struct disk_table *record, struct observation *ret_observation,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct layer layer;

    TRY(read_layer(arena, record, &layer, err));
    const char *state = unfinished(&layer);
    if (!layer.now.suspended && is_ours(&layer, layer.now.live))
        observation_set(ret_observation, EFFECT_ACTIVE, NULL, "volume %s has the target %s",
                        layer.volume, layer.target);
    else if (state != NULL)
        observation_set(ret_observation, EFFECT_PARTIAL, NULL, "the device of volume %s %s",
                        layer.volume, state);
    else
        observation_set(ret_observation, EFFECT_ABSENT, NULL,
                        "the device of volume %s has no target %s", layer.volume, layer.target);
    return STATUS_OK;
}

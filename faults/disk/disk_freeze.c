/* SPDX-License-Identifier: MIT */
/*
 * disk.freeze: a volume hangs. Whoever writes to it waits in the kernel and goes on later; reading
 * is answered, unless the volume's device-mapper device is suspended as well.
 *
 * Nobody who waits there can be killed before the volume is thawed, so nothing of ours may write to
 * it meanwhile: inject and undo only open its folder for reading, and the look (disk_health.h) is
 * taken by a child that may hang.
 */
#include <errno.h>
#include <linux/capability.h>
#include <linux/fs.h>
#include <sys/ioctl.h>

#include "faults/common/needs.h"
#include "faults/disk/disk_health.h"
#include "faults/disk/disk_table.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

PARAMS(DISK_PARAM_VOLUME,
       OPTIONAL(BOOLEAN, reads, .help = "also block reads, if the volume is on device-mapper"));

/* ---- supported and prepare ---- */

RECORD(REQUIRED(TEXT, volume), REQUIRED(TEXT, path, .prefix = "/", UNDO_NEEDS),
       OPTIONAL(A(disk_table), layer, UNDO_NEEDS));

static const char *const types[] = {"xfs", "ext4", "ext3", "btrfs", "f2fs", NULL};

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    const struct fault_volume *volume = NULL;

    TRY(disk_choose(context, params->volume, false, &volume, err));
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return disk_check_type(volume, types, "frozen", err);
}

static void forecast(const struct fault_context *context, const struct fault_params *params,
                     struct forecast *forecast)
{
    const struct fault_volume *volume = NULL;
    struct disk_table layer;
    struct error why = {0};

    if (params->reads && disk_choose(context, params->volume, false, &volume, NULL) == STATUS_OK &&
        disk_table_record(context->arena, volume, "", &layer, &why) == STATUS_UNSUPPORTED)
        forecast_add(forecast, "only writes will block: %s", why.message);
}

static enum status record_layer(struct arena *arena, const struct fault_volume *volume,
                                struct undo_record *record, struct error *err)
{
    struct disk_table *layer = arena_alloc(arena, sizeof *layer);
    enum status status = disk_table_record(arena, volume, "", layer, err);

    record->layer = status == STATUS_OK ? layer : NULL;
    return status == STATUS_UNSUPPORTED ? STATUS_OK : status;
}

/* The volume of the parameters is the mount that holds it: a freeze takes all of that. */
static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct fault_volume *volume = NULL;
    struct disk_state state;
    struct mount_entry mount;

    TRY(disk_choose(context, params->volume, false, &volume, err));
    TRY(disk_find_mount(context->arena, volume->path, &mount, err));
    TRY(disk_look(mount.point, &state, err));
    /* what a backup has frozen would be thawed by our undo */
    if (state.health != DISK_ANSWERS)
        return error_set(err, STATUS_REFUSED, "volume %s (%s) %s even before the fault",
                         volume->name, mount.point, disk_health_text(state.health));
    *record = (struct undo_record){.volume = volume->name, .path = mount.point};
    return params->reads ? record_layer(context->arena, volume, record, err) : STATUS_OK;
}

/* ---- inject and undo ---- */

/* FIFREEZE returns when the writes in progress have ended and dirty pages are on the disk. */
static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    OWNED_FD int fd = -1;

    TRY(before_change(context, disk_open(record->path, &fd, err)));
    if (ioctl(fd, FIFREEZE, 0) != 0) /* an undo would thaw what another program has frozen */
        return before_change(context, error_system(err, "could not freeze %s", record->path));
    KILL_POINT("inside-inject");
    return record->layer != NULL ? disk_table_suspend(record->layer, err) : STATUS_OK;
}

/* EINVAL: it is not frozen. A volume that is not there any more took its freeze along. */
static enum status undo(const struct fault_context *, const struct undo_record *record,
                        struct error *err)
{
    const char *path = record->path;
    OWNED_FD int fd = -1;

    if (record->layer != NULL) /* first, since a thaw writes to the device */
        TRY(disk_table_resume(record->layer, err));
    enum status status = disk_open(path, &fd, err);
    if (status == STATUS_OK && ioctl(fd, FITHAW, 0) != 0 && errno != EINVAL)
        status = error_system(err, "could not thaw %s", path);
    KILL_POINT("inside-undo");
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

/* ---- observe ---- */

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const char *path = record->path, *volume = record->volume;
    struct disk_state state;
    int64_t read_ms = 0;

    TRY(disk_look_frozen(path, &state, err));
    if (state.health == DISK_HANGS && record->layer != NULL)
        TRY(disk_try_read(record->layer->device, &read_ms, err));
    json_t *numbers = json_pack("{s:I, s:I}", "hung_ms", (json_int_t) state.hung_ms, "read_hung_ms",
                                (json_int_t) read_ms);
    if (state.health == DISK_HANGS)
        observation_set(
            ret_observation, record->layer == NULL || read_ms > 0 ? EFFECT_ACTIVE : EFFECT_PARTIAL,
            numbers, "a write to volume %s has been blocked in the kernel for %lld ms; reads %s",
            volume, (long long) state.hung_ms, read_ms > 0 ? "block, too" : "do not block");
    else
        observation_set(ret_observation, EFFECT_ABSENT, numbers, "volume %s (%s) %s", volume, path,
                        disk_health_text(state.health));
    return STATUS_OK;
}

static enum fault_failure failure(const struct fault_params *)
{
    return FAILURE_PARTIAL_HANG;
}

static unsigned causes(const struct fault_params *params, const json_t *numbers)
{
    bool reads = numbers == NULL ? params->reads : json_number(numbers, "read_hung_ms", 0) > 0;

    return CAUSES_BLOCKED_WRITES | (reads ? CAUSES_BLOCKED_READS : 0);
}

DISK_TOUCHES

const struct fault fault_disk_freeze = {
    .abi = FAULT_ABI,
    .name = "disk.freeze",
    .summary = "freeze a volume: writes block in the kernel, and optionally reads",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = true,
    .leaves = "a frozen file system, and its suspended device",
    .loses = "nothing directly; blocked writes resume after the fault, including those of a former "
             "primary",
    .excludes = "disk",
    FAULT_TABLES,
    .manual =
        {.effect = "The kernel freezes the file system. PostgreSQL accepts connections and answers "
                   "reads, but commits hang, and a waiting process cannot be killed. With `reads: "
                   "yes`, a device-mapper device is suspended too, so that reads outside the page "
                   "cache hang. No other server can start on that data directory. Without "
                   "device-mapper, the plan and the report say that only writes hang.",
         .verified = "It is active when a test write has blocked for 200 ms, and on a suspended "
                     "device a read too.",
         .requires =
             "XFS, ext4, ext3, btrfs or f2fs, neither the root file system nor already frozen.",
         .models = "hung NVMe firmware, a controller reset, a slow snapshot"},
    .example = {.target = "n3", .hold_ms = 3000},
    .supported = supported,
    .touches = touches,
    .forecast = forecast,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .failure = failure,
    .causes = causes,
    .variants = FAULT_VARIANTS({"database", ""}),
};

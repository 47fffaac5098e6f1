/* SPDX-License-Identifier: MIT */
/*
 * disk.error: the writes or reads of a volume fail with EIO, through the device-mapper target
 * flakey.
 *
 * After a failed write the page cache may hold clean pages that the disk never received, and crash
 * recovery would trust them. So undo always shuts the file system down and mounts it again, as
 * after disk.shutdown, whether or not the file system has noticed the errors.
 */
#include <errno.h>
#include <limits.h>
#include <string.h>
#include <sys/utsname.h>

#include "faults/disk/disk_device.h"
#include "faults/disk/disk_probe.h"
#include "faults/disk/disk_remount.h"
#include "faults/disk/disk_table.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"

enum { TEXT_MAX = 200, OPTIONS_MAX = 4096 };

PARAMS(DISK_PARAM_VOLUME, DEFAULT(CHOICE, operations, "writes", .choices = "writes|reads|all",
                                  .help = "which operations fail; writes include flushes"));

/* ---- supported and prepare ---- */

RECORD(REQUIRED(TEXT, operations), EMBEDDED(disk_table, layer, UNDO_NEEDS),
       EMBEDDED(disk_mount, mount, UNDO_PART));

/* flakey got the feature error_reads without a new version number. */
static enum status check_kernel(const struct fault_params *params, struct error *err)
{
    struct utsname host = {0};

    if (disk_operation_chosen(params->operations, DISK_WRITE) ||
        (uname(&host) == 0 && strverscmp(host.release, "6.4") >= 0))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "failing only reads needs Linux 6.4, and this is %s",
              host.release);
    error_hint(err, "Set operations to all or writes.");
    return STATUS_UNSUPPORTED;
}

/* Unlike mountinfo, ext4's own list also has the options that the superblock sets. */
static bool panics_on_errors(const struct fault_volume *volume)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char folder[PATH_MAX], options[OPTIONS_MAX];
    struct mount_entry mount;

    return disk_find_mount(arena, volume->path, &mount, NULL) == STATUS_OK &&
           disk_device_directory("/sys", mount.device, folder) &&
           file_read_text(arena_printf(arena, "/proc/fs/ext4%s/options", strrchr(folder, '/')),
                          options, sizeof options) > 0 &&
           strstr(options, "errors=panic") != NULL;
}

static enum status check_survivable(const struct fault_volume *volume, struct error *err)
{
    if (!panics_on_errors(volume))
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "volume %s (%s) has the option errors=panic, so I/O errors would halt the node",
              volume->name, volume->path);
    error_hint(err, "Remount it with errors=remount-ro, or use node.crash.");
    return STATUS_UNSUPPORTED;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct fault_volume *volume = NULL;

    record->operations = params->operations;
    TRY(disk_choose(context, params->volume, false, &volume, err));
    TRY(check_survivable(volume, err));
    TRY(disk_table_record(context->arena, volume, "flakey", &record->layer, err));
    TRY(check_kernel(params, err));
    return disk_remount_record(context, volume, &record->mount, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    return prepare(context, params, &(struct undo_record){0}, err);
}

/* ---- inject and undo ---- */

/* Up for 0 s and down for 1 s in turn is always down. With no feature, every operation fails. */
static const char *flakey_params(struct arena *arena, const char *linear,
                                 const struct undo_record *record)
{
    const char *features = !disk_operation_chosen(record->operations, DISK_READ) ? "1 error_writes"
                           : !disk_operation_chosen(record->operations, DISK_WRITE)
                               ? "1 error_reads"
                               : "0";

    return arena_printf(arena, "%s 0 1 %s", linear, features);
}

static enum status inject(const struct fault_context *, const struct undo_record *record,
                          struct error *err)
{
    return disk_table_replace(&record->layer, flakey_params, record, err);
}

/* An ext4 whose journal has aborted may keep its mount flags, and show it only in a real write. */
static bool has_turned_read_only(const struct undo_record *record)
{
    int64_t latency_ns = 0;

    return strcmp(record->mount.type, "ext4") == 0 &&
           strncmp(record->mount.options, "rw", 2) == 0 &&
           disk_remount_is_this_boot(&record->mount) &&
           disk_probe(record->layer.device, record->layer.path, DISK_WRITE, &latency_ns) == EROFS;
}

/* The file system goes first: once the table is back, nothing shows that writes were lost. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    bool failing = false;

    if (record->mount.damaged)
        return disk_table_restore(&record->layer, err);
    TRY(disk_table_is_live(&record->layer, &failing, err));
    if (failing)
        TRY(disk_remount_shut_down(&record->mount, err));
    TRY(disk_table_restore(&record->layer, err));
    if (!failing && has_turned_read_only(record))
        TRY(disk_remount_shut_down(&record->mount, err));
    return disk_remount(&record->mount, context->deadline_ns, err);
}

/* ---- observe ---- */

/* A file system that has noticed the errors may refuse writes as read-only. */
static bool fails(const struct undo_record *record, enum disk_operation operation,
                  struct buffer *text)
{
    int64_t latency_ns = 0;
    int problem = disk_probe(record->layer.device, record->layer.path, operation, &latency_ns);

    buffer_printf(text, "%s%s %s%s", text->length > 0 ? ", " : "", disk_operation_name(operation),
                  problem == 0 ? "succeed" : "fail: ", problem == 0 ? "" : strerror(problem));
    return problem == EIO || problem == EROFS;
}

static void try_all(const struct undo_record *record, struct observation *observation)
{
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    bool failing = true;

    for (enum disk_operation operation = DISK_READ; operation <= DISK_WRITE; operation++)
        if (disk_operation_chosen(record->operations, operation))
            failing = fails(record, operation, &text) && failing;
    observation_set(observation, failing ? EFFECT_ACTIVE : EFFECT_PARTIAL, NULL, "volume %s: %s",
                    record->mount.volume, buffer_text(&text));
}

/* Without the fault's table, a file system that still fails is what is left of the effect. */
static enum status observe_file_system(const struct undo_record *record,
                                       struct observation *observation, struct error *err)
{
    TRY(disk_remount_observe(&record->mount, observation, err));
    if (observation->effect == EFFECT_ACTIVE)
        observation->effect = EFFECT_PARTIAL;
    else if (observation->effect == EFFECT_ABSENT && has_turned_read_only(record))
        observation_set(observation, EFFECT_PARTIAL, NULL, "volume %s has become read-only",
                        record->mount.volume);
    return STATUS_OK;
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    TRY(disk_table_observe(&record->layer, ret_observation, err));
    if (ret_observation->effect == EFFECT_ABSENT)
        return observe_file_system(record, ret_observation, err);
    if (ret_observation->effect == EFFECT_ACTIVE)
        try_all(record, ret_observation);
    return STATUS_OK;
}

static unsigned causes(const struct fault_params *params, const json_t *)
{
    return choice_is(params->operations, "all") ? CAUSES_DRIVE_FAILURE : 0;
}

DISK_TOUCHES

const struct fault fault_disk_error = {
    .abi = FAULT_ABI,
    .name = "disk.error",
    .summary = "make a volume's writes or reads fail with I/O errors, like a failing drive",
    .executor = EXECUTE_NODE,
    .holds = true,
    .latent = true,
    .reversible = false,
    .restores = "remount with log replay, then restart and rejoin through the HA manager",
    .leaves =
        "the errors in the volume's device-mapper table, and a volume that must be mounted again",
    .loses = "unsynced writes to the volume, and all sessions of a server that uses it",
    .cost = COST_MEMBER_COPY,
    .application_data = DISK_FAILURE_DATA,
    .excludes = "disk",
    FAULT_TABLES,
    .limitation = "the disk errors affect every block, and the volume is mounted again afterwards; "
                  "single bad blocks and a server that runs on after a failed write are not tested",
    .manual = {.effect = "Buffered writes fail when they are synced. PostgreSQL then panics, XFS "
                         "shuts down, and ext4 becomes read-only.",
               .verified = "It is active when a direct write or read fails.",
               .requires = "As for disk.shutdown, and the kernel module dm-flakey. ext4 must not "
                           "have errors=panic. `operations: reads` needs Linux 6.4.",
               .undo = "The table is restored, and the volume is mounted again, since the page "
                       "cache may hold data that the disk never got. If another program has "
                       "replaced the table, mount it again yourself.",
               .models = "a worn-out drive that becomes read-only, a full thin pool"},
    .example = {.target = "n3", .hold_ms = 3000},
    .needs = NEEDS_DEVICE_MAPPER,
    .destroys = DESTROYS_SERVER,
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .causes = causes,
};

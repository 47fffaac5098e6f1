/* SPDX-License-Identifier: MIT */
/*
 * What disk.delay and disk.error share: the linear segments of a volume's device-mapper table are
 * replaced with segments of another target that map the same sectors, and are put back.
 * disk.freeze only suspends the device, whatever its table.
 *
 * A table is recognized as the fault's by its target and its mapping. Any other table is the work
 * of another program, such as lvextend, and is never overwritten: the original would shrink or
 * misplace the volume.
 */
#ifndef ORDEAL_FAULTS_DISK_TABLE_H
#define ORDEAL_FAULTS_DISK_TABLE_H

#include "faults/disk/disk.h"

/* Returns the parameters of the fault's segment for those of a linear one, "DEVICE OFFSET". */
typedef const char *disk_table_params(struct arena *arena, const char *linear,
                                      const struct undo_record *record);

/* `table` is the original one. It is loaded only if it maps the same sectors as the live one. */
STRUCT(disk_table, REQUIRED(TEXT, boot_id, .filled = true, UNDO_NEEDS), REQUIRED(TEXT, volume),
       REQUIRED(TEXT, path), REQUIRED(TEXT, device, UNDO_NEEDS), REQUIRED(TEXT, uuid, UNDO_NEEDS),
       REQUIRED(TEXT, target, UNDO_NEEDS), REQUIRED(VALUE_LIST, table, UNDO_NEEDS));

/*
 * STATUS_UNSUPPORTED when the volume has no linear layer or the kernel lacks the target;
 * STATUS_REFUSED while another program is changing the device. With the target "", any layer will
 * do, and the record is for disk_table_suspend().
 */
enum status disk_table_record(struct arena *arena, const struct fault_volume *volume,
                              const char *target, struct disk_table *record, struct error *err);
enum status disk_table_replace(const struct disk_table *table, disk_table_params *params,
                               const struct undo_record *record, struct error *err);
/* Does the device's live table have the fault's target? */
enum status disk_table_is_live(const struct disk_table *record, bool *ret_live, struct error *err);
/* Leaves the device resumed, with no table of the fault. Fine when it has none. */
enum status disk_table_restore(const struct disk_table *record, struct error *err);
/* Active: the fault's table is live. Partial: loaded only, modified, or the device is suspended. */
enum status disk_table_observe(const struct disk_table *record, struct observation *ret_observation,
                               struct error *err);
enum status disk_table_suspend(const struct disk_table *record, struct error *err);
/* Fine when it is not suspended. */
enum status disk_table_resume(const struct disk_table *record, struct error *err);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Saves the unarchived WAL of an erased member as a rejoin does. The archiver may need any file of
 * the volume, such as its configuration or pg_control, in its old place. So the files that are set
 * aside are mounted there, for this process only.
 */
#include "agents/fault/fault_wal.h"

#include <sys/mount.h>
#include <unistd.h>

#include "agents/archive/mount_namespace.h"
#include "agents/postgres/copy/pending_wal.h"
#include "faults/database.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/owner.h"

static enum status save(const struct fault_context *context, const struct fault_old_wal *wal,
                        struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *archive =
        context->archive != NULL ? json_pack("{s:s?}", "push", context->archive->push) : NULL;
    const struct session session = {
        .node = context->node,
        .run = context->uid,
        .spool = "",
        .archive = archive,
        .database = {.version = context->database->version,
                     .data = context->data_directory,
                     .bin = context->database->bin,
                     .owner = owner_of(arena, context->data_directory)}};
    /* An upload that hangs must leave time to keep the files instead. */
    const struct wal_push push = {.stall_ms = deadline_left_ms(context->deadline_ns) / 2,
                                  .env = wal->env,
                                  .fork_lsn = wal->fork_lsn,
                                  .never_overwrites = true};

    return pending_wal_save(arena, &session, push, context->deadline_ns, &(struct pending_wal){0},
                            err);
}

/* Unlike a descriptor, the working directory moves into the new namespace. */
static enum status save_mounted(const struct fault_context *context,
                                const struct fault_old_wal *wal, struct error *err)
{
    struct mount_namespace outer;

    if (fchdir(wal->files) != 0 || !mount_namespace_enter(&outer))
        return error_system(err, "could not create a mount namespace");
    enum status status = mount(".", wal->top, NULL, MS_BIND, NULL) == 0
                             ? save(context, wal, err)
                             : error_system(err, "could not mount the old files on %s", wal->top);
    return mount_namespace_leave(&outer) ? status
                                         : error_system(err, "could not leave a mount namespace");
}

enum status fault_wal_save(const struct fault_context *context, const struct fault_old_wal *wal,
                           struct error *err)
{
    enum status status = save_mounted(context, wal, err);

    return chdir("/") == 0 ? status : error_system(err, "could not leave %s", wal->top);
}

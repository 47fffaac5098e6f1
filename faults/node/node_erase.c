/* SPDX-License-Identifier: MIT */
/*
 * node.erase: the server dies, and finds its volume empty, as after the loss of an instance store.
 *
 * All files are only set aside (erased_volume.c), and the empty data directory is blocked. One rule
 * holds from then on: the old data is deleted only when another server has acknowledged a commit as
 * the primary, and the WAL that the member had not archived is safe.
 *
 *     blocked --- no member was promoted, and the undo comes ---> the member has its data again
 *        |  a primary exists; the WAL is saved; without room for two copies, the data is deleted
 *     unblocked, for the rebuild
 *        |  the member streams, and the undo comes: the data is deleted, and all other files return
 *
 * A helper process unblocks the directory, and so does the undo. An undo that cannot finish fails,
 * so that the guardian repeats it. If another member keeps the last copy, there is no primary to
 * wait for: the injection makes room, and unblocks the directory for the restore.
 */
#include <fcntl.h>
#include <fts.h>
#include <libgen.h>
#include <linux/capability.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/common/burden.h"
#include "faults/common/daemons.h"
#include "faults/common/local_server.h"
#include "faults/common/needs.h"
#include "faults/node/erase_refusals.h"
#include "faults/node/erase_successor.h"
#include "faults/node/erased_volume.h"
#include "faults/node/unfinished_mkfs.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/entries.h"
#include "lib/os/work.h"
#include "lib/pg/pg_entries.h"
#include "lib/pg/pg_processes.h"

enum { ATTEMPT_MS = 50000, POLL_MS = 250 };

PARAMS(DISK_PARAM_VOLUME,
       DEFAULT(BOOLEAN, rollback, "no",
               .help = "without an HA manager, a standby also gets its old data back instead of "
                       "being rebuilt; only for `ordeal inject`, which sets it"));

/* `archives_alone`: it is the primary, and no standby archives the WAL that it receives. */
STRUCT(erase, EMBEDDED(member_directories, member, UNDO_NEEDS), REQUIRED(FLAG, rollback),
       REQUIRED(FLAG, streamed, UNDO_NEEDS), OPTIONAL(BITS(32), timeline, UNDO_NEEDS),
       OPTIONAL(FLAG, standby), OPTIONAL(FLAG, copy_kept), OPTIONAL(FLAG, archives_alone),
       OPTIONAL(FLAG, had_room), OPTIONAL(INT, inode), OPTIONAL(A(burden), helper, UNDO_NEEDS));

/* It has either `erase`, or the members of `old`. */
RECORD(EMBEDDED(disk_mount, mount, UNDO_NEEDS), EMBEDDED(old_file_system, old, UNDO_PART),
       OPTIONAL(A(erase), erase, UNDO_NEEDS));

static struct erased_volume volume_of(const struct fault_context *context,
                                      const struct undo_record *record)
{
    return (struct erased_volume){context, record->mount.path, &record->erase->member};
}

/* `otherwise` is the answer of a server that cannot be asked. */
static bool server_says(const struct fault_context *context, const char *query, bool otherwise)
{
    OWNED_PG PGconn *connection = NULL;
    struct error ignored = {0};
    char answer[8];

    if (local_server_open(context, &connection, &ignored) != STATUS_OK ||
        pg_query_text(connection, query, context->deadline_ns, answer, sizeof answer, &ignored) !=
            STATUS_OK)
        return otherwise;
    return answer[0] == 't';
}

/* As a standby, or as the primary that a restore or a later failover has made of it. */
static const char streams[] =
    "SELECT EXISTS (SELECT FROM pg_stat_wal_receiver WHERE status = 'streaming')"
    " OR EXISTS (SELECT FROM pg_stat_replication WHERE state = 'streaming')";

static const char *in_data(const struct fault_context *context, const char *name)
{
    return arena_printf(context->arena, "%s/%s", context->data_directory, name);
}

static struct opt_int inode_of(const char *path)
{
    struct stat info;

    return path != NULL && stat(path, &info) == 0 ? (struct opt_int) KNOWN((int64_t) info.st_ino)
                                                  : (struct opt_int){0};
}

/* A base backup and a restore write pg_control last. */
static bool has_complete_copy(const struct fault_context *context)
{
    return !file_is_absent(in_data(context, "global/pg_control"));
}

/* ---- supported and prepare ---- */

static enum status refuse(const char *volume, const char *why, const char *hint, struct error *err)
{
    error_set(err, STATUS_UNSUPPORTED, "volume %s cannot be erased, because %s", volume, why);
    error_hint(err, "%s", hint);
    return STATUS_UNSUPPORTED;
}

static enum status find_member(const struct fault_context *context, const struct disk_mount *mount,
                               struct member_directories *member, struct error *err)
{
    if (context->data_directory != NULL && !has_complete_copy(context))
        return refuse(mount->volume, "the member has no complete data directory",
                      "Wait until it has been rebuilt.", err);
    TRY(erased_volume_survey(context, mount->path, member, err));
    if (choice_is(member->data, mount->path) || choice_is(member->wal, mount->path))
        return refuse(mount->volume, "the directory of the data or the WAL is its mount point",
                      "Move that directory into a subdirectory.", err);
    if (member->data == NULL && member->tablespaces.count > 0)
        return refuse(mount->volume, "the server would start without the tablespace on it",
                      "Erase the volume of the data directory, or use disk.shutdown.", err);
    return STATUS_OK;
}

/* The files also tell while the server does not answer. */
static void read_role(struct arena *arena, const char *data, const char *wal, struct erase *erase)
{
    enum { TIMELINE_DIGITS = 8 };
    const char *const *name = entry_names(arena, AT_FDCWD, wal);

    for (; name != NULL && *name != NULL; name++)
        if (pg_is_wal_entry(*name) && NAME_MATCHES(*name, "????????????????????????"))
            erase->timeline = (struct opt_int) KNOWN(
                MAX(erase->timeline.value,
                    strtoll(arena_strndup(arena, *name, TIMELINE_DIGITS), NULL, 16)));
    erase->standby = !file_is_absent(arena_printf(arena, "%s/standby.signal", data));
}

static enum status find_role(const struct fault_context *context, struct erase *erase,
                             struct error *err)
{
    read_role(context->arena, context->data_directory, in_data(context, "pg_wal"), erase);
    if (!erase->timeline.known)
        return error_set(err, STATUS_FAILED, "%s has no WAL segment", in_data(context, "pg_wal"));
    erase->streamed = server_says(context, streams, true);
    erase->archives_alone =
        !erase->standby &&
        server_says(context, "SELECT current_setting('archive_mode') = 'on'", true);
    return STATUS_OK;
}

/* Nothing could be unblocked or given back without an answer of the other members. */
static enum status require_successors(const struct erased_volume *volume, const char *name,
                                      const struct erase *erase, struct error *err)
{
    const struct fault_context *context = volume->context;
    const struct successor others = successor_find(context, erase->timeline.value, false, false);

    if (!others.answered && others.silent != NULL)
        return refuse(name, "no other member accepts the superuser's login from this node",
                      "Start them, or allow that login in their pg_hba.conf.", err);
    if (context->holds_quorum && !erase->had_room)
        return refuse(name,
                      "it has no room for two copies: the old data stays until a commit is "
                      "acknowledged, and that commit would wait for the rebuild",
                      "Free space on the volume, or add a standby.", err);
    return STATUS_OK;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    struct erase *erase = arena_alloc(context->arena, sizeof *erase);

    TRY(disk_remount_prepare(context, params->volume, "erased", &record->mount, err));
    TRY(find_member(context, &record->mount, &erase->member, err));
    TRY(erase_check_others(context, &record->mount, err));
    record->erase = erase;
    const struct erased_volume volume = volume_of(context, record);
    erase->had_room = erased_volume_has_room(&volume);
    if (erased_volume_main(&volume) == NULL)
        return STATUS_OK;
    TRY(needs_local_server(context, err));
    TRY(find_role(context, erase, err));
    erase->rollback = params->rollback && context->ha.process == NULL;
    erase->copy_kept = context->copy_kept;
    erase->inode = inode_of(erased_volume_main(&volume));
    if (erase->copy_kept)
        return STATUS_OK;
    TRY(require_successors(&volume, params->volume, erase, err));
    struct burden *helper = arena_alloc(context->arena, sizeof *helper);
    erase->helper = helper;
    return burden_record(context, BURDEN_NODE, helper, err);
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(needs_capability(CAP_SYS_ADMIN, "CAP_SYS_ADMIN", err));
    return prepare(context, params, &(struct undo_record){0}, err);
}

/* ---- the rule ---- */

static struct successor find_successor(const struct erased_volume *volume,
                                       const struct erase *erase)
{
    return successor_find(volume->context, erase->timeline.value,
                          !erase->standby || erase->rollback,
                          !directory_is_blocked(erased_volume_main(volume)));
}

static enum status save_wal(const struct erased_volume *volume, const struct successor *successor,
                            struct error *err)
{
    const char *node = volume->context->node;

    if (successor->primary != NULL)
        return erased_volume_save_wal(volume, successor->fork_lsn, err);
    if (successor->silent != NULL)
        return error_set(err, STATUS_CONFLICT,
                         "no primary is known to have replaced %s, and %s does not answer", node,
                         successor->silent);
    return error_set(err, STATUS_CONFLICT, "no primary has replaced %s", node);
}

static enum status delete_data(const struct erased_volume *volume,
                               const struct successor *successor, struct error *err)
{
    TRY(save_wal(volume, successor, err));
    TRY(successor_commit(volume->context, successor->primary, err));
    return erased_volume_delete_data(volume, err);
}

/*
 * A rebuild may overwrite WAL on another volume. The primary may need it for its first commit, so a
 * volume that had room at the injection never waits for that commit.
 */
static enum status unblock(const struct erased_volume *volume, const struct erase *erase,
                           const struct successor *successor, struct error *err)
{
    TRY(save_wal(volume, successor, err));
    if (!erase->had_room)
        TRY(delete_data(volume, successor, err));
    return erased_volume_unblock(volume, err);
}

/* ---- inject ---- */

struct watch {
    const struct fault_context *context;
    const struct undo_record *record;
};

/* Whatever keeps it from finishing is reported by the undo, which tries the same. */
static int unblock_when_safe(void *argument, struct burden_board *)
{
    const struct watch *watch = argument;

    work_report_to(-1);
    for (;; sleep_ms(POLL_MS)) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct fault_context context = *watch->context;
        const struct erased_volume volume = volume_of(&context, watch->record);
        struct error ignored = {0};
        OWNED_FD int lock = -1;

        context.arena = arena;
        context.deadline_ns = deadline_in_ms(ATTEMPT_MS);
        context.advanced = NULL;
        const struct successor successor = find_successor(&volume, watch->record->erase);
        if (erased_volume_lock(&volume, &lock, &ignored) == STATUS_OK &&
            (!directory_is_blocked(erased_volume_main(&volume)) ||
             unblock(&volume, watch->record->erase, &successor, &ignored) == STATUS_OK))
            return 0;
    }
}

/* An HA manager may have started it again just before its directory was renamed. */
static enum status end_server_aside(const struct erased_volume *volume, struct error *err)
{
    if (volume->member->data == NULL)
        return STATUS_OK;
    return disk_end_server(erased_volume_path(volume, volume->member->data), volume->top,
                           volume->context->deadline_ns, err);
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    if (record->erase == NULL)
        return error_set(err, STATUS_INVALID, "record: \"erase\" is missing");
    const struct erased_volume volume = volume_of(context, record);
    TRY(erased_volume_create(&volume, err));
    TRY(erased_volume_sync(&volume, err));
    context_preparing(context, clock_boot_ns());
    if (context->data_directory != NULL)
        TRY(disk_end_server(context->data_directory, volume.top, context->deadline_ns, err));
    TRY(erased_volume_set_aside(&volume, err));
    TRY(erased_volume_block(&volume, err));
    TRY(end_server_aside(&volume, err));
    if (context->ret_effect_ns != NULL)
        *context->ret_effect_ns = clock_boot_ns();
    TRY(erased_volume_sync(&volume, err));
    if (record->erase->helper != NULL)
        return burden_start(record->erase->helper, "node.erase", unblock_when_safe,
                            &(struct watch){context, record}, context->deadline_ns, err);
    if (!record->erase->had_room)
        TRY(erased_volume_delete_data(&volume, err));
    return erased_volume_unblock(&volume, err);
}

/* ---- undo ---- */

/* A member that did not stream before the erase, such as a single one, only has to be up. */
static bool is_rebuilt(const struct fault_context *context, const struct erase *erase)
{
    if (context->data_directory == NULL || pg_postmaster(context->data_directory) == 0)
        return false;
    return erase->streamed ? server_says(context, streams, false)
                           : pg_postmaster_is_up(context->data_directory);
}

static bool runs(const struct fault_context *context, const char *program)
{
    struct daemon_processes found;

    return program != NULL &&
           daemon_find(context->arena, program, &found, NULL) != STATUS_NOT_FOUND;
}

/* The data of a standby cannot become a second primary, whatever a silent member is. */
static bool may_roll_back(const struct erased_volume *volume, const struct erase *erase,
                          const struct successor *successor)
{
    return !erased_volume_is_final(volume) && !successor->promoted &&
           (erase->standby || successor->silent == NULL);
}

/* Afterward the member has its data again, or the directory is unblocked. */
static enum status leave_blocked(const struct erased_volume *volume, const struct erase *erase,
                                 struct error *err)
{
    const struct successor successor = find_successor(volume, erase);

    if (unblock(volume, erase, &successor, err) == STATUS_OK)
        return STATUS_OK;
    if (may_roll_back(volume, erase, &successor)) {
        error_clear(err);
        return erased_volume_put_back(volume, HOLD_NOTHING, err);
    }
    error_hint(err, "Start the other members. The old data stays in %s until then.",
               erased_volume_path(volume, volume->top));
    return err->code;
}

/*
 * Ordeal's own rebuild spares the files that it finds. That of an HA manager needs empty
 * directories until its copy is complete; the server may then need a key of its own to start.
 */
static enum status await_rebuild(const struct erased_volume *volume, struct error *err)
{
    const struct fault_context *context = volume->context;
    bool spares_files =
        context->ha.may_restart || (has_complete_copy(context) && !runs(context, "pg_basebackup"));

    TRY(erased_volume_put_back(volume, spares_files ? HOLD_DATA : HOLD_DIRECTORIES, err));
    error_set(err, STATUS_CONFLICT,
              "%s is not streaming again, so some of its old files stay in %s", context->node,
              erased_volume_path(volume, volume->top));
    error_hint(err, "Rebuild the member. The undo then finishes by itself.");
    return STATUS_CONFLICT;
}

static enum status settle_member(const struct erased_volume *volume, const struct erase *erase,
                                 struct error *err)
{
    if (!erased_volume_is_final(volume)) /* the injection may have ended before it did that */
        TRY(erased_volume_block(volume, err));
    if (directory_is_blocked(erased_volume_main(volume)))
        TRY(leave_blocked(volume, erase, err));
    if (!erased_volume_has_member(volume))
        return STATUS_OK;
    bool rebuilt = is_rebuilt(volume->context, erase);
    if (rebuilt || !erased_volume_has_room(volume)) {
        const struct successor successor = find_successor(volume, erase);

        if (successor.primary != NULL || rebuilt)
            TRY(delete_data(volume, &successor, err));
    }
    return rebuilt ? STATUS_OK : await_rebuild(volume, err);
}

/* A record of release 1.5 lacks the role, but the files that are set aside have it. */
static struct erase with_role(const struct erased_volume *volume, struct erase erase)
{
    const struct member_directories *member = volume->member;

    if (erase.timeline.known || erased_volume_main(volume) == NULL)
        return erase;
    const char *data = member->data != NULL ? erased_volume_path(volume, member->data)
                                            : volume->context->data_directory;
    read_role(volume->context->arena, data,
              member->wal != NULL ? erased_volume_path(volume, member->wal)
                                  : arena_printf(volume->context->arena, "%s/pg_wal", data),
              &erase);
    return erase;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    if (record->erase == NULL)
        return unfinished_mkfs_undo(context, &record->mount, &record->old, err);
    const struct erased_volume volume = volume_of(context, record);
    TRY(disk_mount_again(&record->mount, err)); /* a boot may have left that to a later script */
    if (disk_remount_has_other_disk(&record->mount))
        return error_set(err, STATUS_CONFLICT, "another disk is mounted on %s", volume.top);
    OWNED_FD int lock = -1;
    TRY(erased_volume_lock(&volume, &lock, err)); /* the helper is not killed during an upload */
    if (record->erase->helper != NULL)
        TRY(burden_end(record->erase->helper, context->deadline_ns, err));
    TRY(end_server_aside(&volume, err));
    KILL_POINT("inside-undo");
    const struct erase erase = with_role(&volume, *record->erase);
    if (erased_volume_has_member(&volume))
        TRY(settle_member(&volume, &erase, err));
    return erased_volume_put_back(&volume, HOLD_NOTHING, err);
}

/* ---- observe ---- */

/* The files that the undo has put beside new ones of the same name. */
static size_t list_displaced(const struct erased_volume *volume, struct buffer *names)
{
    struct arena *arena = volume->context->arena;
    const char *suffix = entry_displaced_name(arena, "", volume->context->uid);
    const char *pattern = arena_printf(arena, "*%s", suffix);
    char *const roots[] = {arena_strdup(arena, volume->top), NULL};
    FTS *tree = fts_open(roots, FTS_PHYSICAL | FTS_XDEV | FTS_NOSTAT | FTS_NOCHDIR, NULL);
    size_t count = 0;

    for (FTSENT *entry; tree != NULL && (entry = fts_read(tree)) != NULL;)
        if (entry->fts_info != FTS_DP && NAME_MATCHES(entry->fts_name, pattern))
            buffer_printf(names, "%s%.*s", count++ > 0 ? ", " : "",
                          (int) (entry->fts_pathlen - strlen(volume->top) - 1 - strlen(suffix)),
                          entry->fts_path + strlen(volume->top) + 1);
    if (tree != NULL)
        fts_close(tree);
    return count;
}

/* The directory with the WAL that could not be archived, or NULL. */
static const char *kept_wal(const struct fault_context *context)
{
    const char *parent = dirname(arena_strdup(context->arena, context->data_directory));
    const char *path = arena_printf(context->arena, "%s/" UNARCHIVED_WAL_PREFIX "%s-%s", parent,
                                    context->node, context->uid);

    return file_is_absent(path) ? NULL : path;
}

static void observe_returned(const struct erased_volume *volume, const struct erase *erase,
                             struct observation *observation)
{
    OWNED_BUFFER struct buffer names = BUFFER(65536);
    const struct fault_context *context = volume->context;
    size_t count = context->undone ? list_displaced(volume, &names) : 0;
    bool has_old =
        erase->inode.known && inode_of(erased_volume_main(volume)).value == erase->inode.value;
    const char *kept = erase->inode.known ? kept_wal(context) : NULL;
    json_t *numbers = json_pack("{s:I, s:b, s:s*}", "displaced_files", (json_int_t) count,
                                "rolled_back", has_old, "kept_wal", kept);
    const char *state = arena_printf(context->arena, "%s has its files%s", volume->top,
                                     has_old ? ", and the member its old data" : "");

    if (kept != NULL)
        state = arena_printf(context->arena, "unarchived WAL is kept in %s; %s", kept, state);
    if (count == 0)
        observation_set(observation, EFFECT_ABSENT, numbers, "%s", state);
    else
        observation_set(observation, EFFECT_ABSENT, numbers,
                        "%s; %zu of them are named %s because the rebuild has made others: %s",
                        state, count, entry_displaced_name(context->arena, "NAME", context->uid),
                        buffer_text(&names));
}

/* Of the complete segments that are marked .ready, and that a lost drive would take with it. */
static json_t *unarchived_wal(const struct erased_volume *volume, const struct erase *erase)
{
    struct arena *arena = volume->context->arena;
    int64_t bytes = 0;

    if (!erase->archives_alone || erase->copy_kept || erase->member.wal == NULL)
        return NULL;
    const char *wal = erased_volume_path(volume, erase->member.wal);
    const char *const *name =
        entry_names(arena, AT_FDCWD, arena_printf(arena, "%s/archive_status", wal));
    for (struct stat info; name != NULL && *name != NULL; name++)
        if (NAME_MATCHES(*name, "????????????????????????.ready") &&
            stat(arena_printf(arena, "%s/%.24s", wal, *name), &info) == 0)
            bytes += info.st_size;
    return json_pack("{s:I}", "unarchived_wal_bytes", (json_int_t) bytes);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    if (record->erase == NULL)
        return unfinished_mkfs_observe(&record->mount, &record->old, ret_observation, err);
    const struct erased_volume volume = volume_of(context, record);
    const char *aside = erased_volume_path(&volume, volume.top), *data = volume.member->data;
    if (file_is_absent(aside)) {
        observe_returned(&volume, record->erase, ret_observation);
        return STATUS_OK;
    }
    const char *old = data != NULL ? erased_volume_path(&volume, data) : NULL;
    bool complete = old == NULL || (access(old, F_OK) == 0 && !local_server_runs(old));
    observation_set(ret_observation, complete ? EFFECT_ACTIVE : EFFECT_PARTIAL,
                    unarchived_wal(&volume, record->erase),
                    "volume %s (%s) %s; its files are set aside in %s", record->mount.volume,
                    volume.top, complete ? "was emptied" : "is not empty", aside);
    return STATUS_OK;
}

/* Of other volumes the parameters do not say whether PostgreSQL needs them. */
static enum fault_failure failure(const struct fault_params *params)
{
    return choice_is(params->volume, "data") ? FAILURE_POSTGRES : FAILURE_OTHER;
}

DISK_TOUCHES

const struct fault fault_node_erase = {
    .abi = FAULT_ABI,
    .name = "node.erase",
    .summary = "kill the server and empty a volume of the node, by setting its files aside",
    .executor = EXECUTE_NODE,
    .undone_last = true,
    .reports_progress = true,
    .reversible = false,
    .restores = "rebuild of the node through the HA manager; other files return after it",
    .loses = "the member's relations and WAL on the volume, and all of its sessions",
    .leaves = "the volume's files, in the directory " SET_ASIDE_PREFIX "UID at its top",
    .cost = COST_MEMBER_COPY,
    .application_data = "deletes the node's copy of all databases, and sets other files aside",
    .excludes = "disk",
    FAULT_TABLES,
    .manual =
        {.effect =
             "The agent flushes the volume, kills PostgreSQL, moves all files into "
             "ordeal-aside.UID at the top of the volume, and creates the member's directories "
             "again, empty and blocked. When another member has acknowledged a commit as the "
             "primary, the agent archives the old server's complete WAL segments from before the "
             "fork, without overwriting any. If two copies do not fit, it then waits for a "
             "synchronous commit, and deletes the old relations and WAL. Last, it unblocks the "
             "directories for the rebuild. This also holds if the orchestrator dies. Your "
             "provisioning of a new drive is not tested, and the rebuild begins later than on a "
             "new drive. A real loss would take the unarchived WAL along, so the run warns of its "
             "size. If another member keeps the last copy, the data is deleted at once if the "
             "restore needs the room. Patroni cannot start while the directory is blocked; a run "
             "starts its unit again.",
         .verified = "The data directory must be set aside, and no server may run in it.",
         .requires =
             "As for disk.shutdown. The data and the WAL must be in subdirectories of the volume. "
             "The volume must hold no other running server's files, no archive in use, no link to "
             "the data directory, and neither the superuser's password file nor ssl-root. Another "
             "member must accept that login from this node. Except under `ha: manual`, no "
             "tablespace may be on another volume. The data directory must be complete, and a "
             "volume with a tablespace must hold it too. An archive that the topology does not "
             "name is found only while the primary answers.",
         .undo =
             "A run undoes the fault after the recovery, when it has examined the rebuilt member. "
             "If no member was promoted, the member gets all its data back, and the run does not "
             "pass; the undo waits until every other member has confirmed that. Otherwise, once "
             "the member streams again, the old relations and WAL are deleted, and all other files "
             "return. One that the rebuild has replaced returns as NAME.before-UID. `ordeal "
             "inject` begins the undo after --for, so give a primary time for the failover. It "
             "waits up to 10 minutes for an HA manager's rebuild. If the lease expires first, the "
             "other files return once the directory is unblocked. Except under `ha: manual`, those "
             "inside the member's directories wait for the new copy.",
         .models = "an instance store after a stop, a replaced drive"},
    .example = {.target = "n3"},
    .destroys = DESTROYS_DATA,
    .tests = {.quick = "rollback=yes", .kill_point = "while-returning"},
    .supported = supported,
    .touches = touches,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .failure = failure,
};

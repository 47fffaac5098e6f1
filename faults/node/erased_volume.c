/* SPDX-License-Identifier: MIT */
/*
 * The owner of the data directory can change the volume at any time, so whatever is renamed,
 * changed or deleted is reached through open directories, and never through a symbolic link.
 */
#include "faults/node/erased_volume.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/file.h>
#include <sys/param.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "faults/database.h"
#include "faults/disk/disk.h"
#include "faults/disk/disk_attributes.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/os/entries.h"
#include "lib/os/work.h"
#include "lib/pg/pg_entries.h"
#include "lib/pg/pg_processes.h"

#define FILES "files"
#define FINAL "final"
#define DRAFT "draft"
#define ENVIRONMENT "environment"
#define WAL_SAVED "wal-saved"

enum { MODE_BITS = 07777, REPORT_MS = 1000, LOCK_POLL_MS = 20 };

static const char *join(const struct erased_volume *volume, const char *directory, const char *name)
{
    return arena_printf(volume->context->arena, "%s/%s", directory, name);
}

static const char *own_name(const struct erased_volume *volume)
{
    return arena_printf(volume->context->arena, SET_ASIDE_PREFIX "%s", volume->context->uid);
}

const char *erased_volume_path(const struct erased_volume *volume, const char *path)
{
    return arena_printf(volume->context->arena, "%s/%s/" FILES "%s", volume->top, own_name(volume),
                        path + strlen(volume->top));
}

/* ---- the member's data ---- */

/* The server's owner chooses where its links lead, so a directory must be that user's. */
static const char *on_volume(struct arena *arena, const char *top, const char *path, uid_t owner)
{
    const char *resolved = path_resolved(arena, path);
    struct stat info;

    return path_is_within(resolved, top) && stat(resolved, &info) == 0 && info.st_uid == owner
               ? resolved
               : NULL;
}

static void add_tablespace(const struct fault_context *context, const char *top, const char *link,
                           struct member_directories *member)
{
    struct arena *arena = context->arena;

    for (const char *const *name = entry_names(arena, AT_FDCWD, link);
         name != NULL && *name != NULL; name++) {
        const char *location = on_volume(arena, top, link, (uid_t) member->owner.value);

        if (location != NULL && pg_is_tablespace_entry(*name, context->database->version))
            LIST_ADD(arena, member->tablespaces, arena_printf(arena, "%s/%s", location, *name));
    }
}

enum status erased_volume_survey(const struct fault_context *context, const char *top,
                                 struct member_directories *ret_member, struct error *err)
{
    struct arena *arena = context->arena;
    const char *data = context->data_directory;
    struct stat info;

    if (data == NULL)
        return STATUS_OK;
    const char *links = arena_printf(arena, "%s/pg_tblspc", data);
    const char *const *oid = entry_names(arena, AT_FDCWD, links);
    if (oid == NULL || stat(data, &info) != 0)
        return error_system(err, "could not read %s", links);
    *ret_member = (struct member_directories){
        .data = on_volume(arena, top, data, info.st_uid),
        .wal = on_volume(arena, top, arena_printf(arena, "%s/pg_wal", data), info.st_uid),
        .owner = KNOWN(info.st_uid)};
    for (; *oid != NULL; oid++)
        add_tablespace(context, top, arena_printf(arena, "%s/%s", links, *oid), ret_member);
    return STATUS_OK;
}

/* Those that are inside the data directory are left out. */
static struct texts directories_of(const struct erased_volume *volume)
{
    const struct member_directories *member = volume->member;
    struct arena *arena = volume->context->arena;
    struct texts all = {0};

    if (member->data != NULL)
        LIST_ADD(arena, all, member->data);
    if (member->wal != NULL && (member->data == NULL || !path_is_within(member->wal, member->data)))
        LIST_ADD(arena, all, member->wal);
    EACH (tablespace, member->tablespaces)
        if (member->data == NULL || !path_is_within(*tablespace, member->data))
            LIST_ADD(arena, all, *tablespace);
    return all;
}

static bool leads_to_member(const struct erased_volume *volume, const char *path)
{
    const struct member_directories *member = volume->member;

    EACH (tablespace, member->tablespaces)
        if (path_is_within(*tablespace, path))
            return true;
    return (member->data != NULL && path_is_within(member->data, path)) ||
           (member->wal != NULL && path_is_within(member->wal, path));
}

static bool is_data(const struct erased_volume *volume, const char *directory, const char *name)
{
    const struct member_directories *member = volume->member;
    const char *path = join(volume, directory, name);

    if (choice_is(member->wal, directory))
        return pg_is_wal_entry(name);
    return texts_has(volume->member->tablespaces, path) ||
           (choice_is(member->data, directory) && pg_is_data_entry(name) &&
            !choice_is(member->wal, path));
}

const char *erased_volume_main(const struct erased_volume *volume)
{
    return volume->member->data != NULL ? volume->member->data : volume->member->wal;
}

/* That directory is the last to be set aside, and the last to return. */
bool erased_volume_has_member(const struct erased_volume *volume)
{
    const char *main = erased_volume_main(volume);

    return main != NULL && !file_is_absent(erased_volume_path(volume, main));
}

/* The source of the rebuild goes on writing, so a quarter of the old size stays free beyond it. */
bool erased_volume_has_room(const struct erased_volume *volume)
{
    const struct texts all = directories_of(volume);
    bool is_aside = erased_volume_has_member(volume);
    int64_t old = 0, copied = 0;
    struct statvfs info;

    if (statvfs(volume->top, &info) != 0)
        return false;
    EACH (directory, all) {
        old +=
            entry_bytes(AT_FDCWD, is_aside ? erased_volume_path(volume, *directory) : *directory);
        copied += is_aside ? entry_bytes(AT_FDCWD, *directory) : 0;
    }
    return (int64_t) (info.f_bavail * info.f_frsize) >= MAX(old - copied, 0) + old / 4;
}

/* ---- the directory ---- */

struct opened {
    int top, own, files; /* -1: it does not exist */
};

static void close_all(struct opened *opened)
{
    owned_close_fd(&opened->top);
    owned_close_fd(&opened->own);
    owned_close_fd(&opened->files);
}

#define OPENED(name) __attribute__((cleanup(close_all))) struct opened name = {-1, -1, -1}

static enum status open_all(const struct erased_volume *volume, struct opened *opened,
                            struct error *err)
{
    const char *path = join(volume, volume->top, own_name(volume));
    struct stat info;

    TRY(disk_open(volume->top, &opened->top, err));
    opened->own = entry_open_directory(opened->top, own_name(volume));
    if (opened->own >= 0 && (fstat(opened->own, &info) != 0 || info.st_uid != geteuid()))
        return error_set(err, STATUS_CONFLICT, "%s belongs to another user", path);
    if (opened->own >= 0)
        opened->files = entry_open_directory(opened->own, FILES);
    return opened->files >= 0 || errno == ENOENT ? STATUS_OK
                                                 : error_system(err, "could not open %s", path);
}

/* Without the main directory, no server starts and no HA manager rebuilds, so it comes last. */
static enum status list(const struct erased_volume *volume, int fd, const char *directory,
                        struct texts *ret_names, struct error *err)
{
    struct arena *arena = volume->context->arena;
    const char *const *name = entry_names(arena, fd, ".");
    const char *main = erased_volume_main(volume), *last = NULL;

    *ret_names = (struct texts){0};
    if (name == NULL)
        return error_system(err, "could not list %s", directory);
    for (; *name != NULL; name++)
        if (main != NULL && path_is_within(main, join(volume, directory, *name)))
            last = *name;
        else
            LIST_ADD(arena, *ret_names, *name);
    if (last != NULL)
        LIST_ADD(arena, *ret_names, last);
    return STATUS_OK;
}

static const char *own_file(const struct erased_volume *volume, const char *name)
{
    return join(volume, join(volume, volume->top, own_name(volume)), name);
}

/* Each of the texts is written with its terminating zero. */
static enum status write_own_file(const struct erased_volume *volume, const char *name,
                                  const char *const *texts, struct error *err)
{
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    OWNED_FD int fd = openat(opened.own, name, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    bool written = fd >= 0;
    for (; written && texts != NULL && *texts != NULL; texts++)
        written = file_write_all(fd, *texts, strlen(*texts) + 1);
    if (!written || fsync(fd) != 0 || fsync(opened.own) != 0)
        return error_system(err, "could not write %s", own_file(volume, name));
    return STATUS_OK;
}

enum status erased_volume_lock(const struct erased_volume *volume, int *ret_fd, struct error *err)
{
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    while (opened.own >= 0 && flock(opened.own, LOCK_EX | LOCK_NB) != 0)
        if (!wait_more(volume->context->deadline_ns, LOCK_POLL_MS))
            return error_set(err, STATUS_TIMEOUT,
                             "the old WAL of %s is being archived, or its old data deleted",
                             volume->context->node);
    *ret_fd = take_fd(&opened.own);
    return STATUS_OK;
}

enum status erased_volume_sync(const struct erased_volume *volume, struct error *err)
{
    OWNED_FD int top = -1;

    TRY(disk_open(volume->top, &top, err));
    return syncfs(top) == 0 ? STATUS_OK : error_system(err, "could not flush %s", volume->top);
}

enum status erased_volume_create(const struct erased_volume *volume, struct error *err)
{
    const struct fault_context *context = volume->context;
    const char *path = join(volume, volume->top, own_name(volume));
    pid_t server = context->data_directory != NULL ? pg_postmaster(context->data_directory) : 0;
    OPENED(opened);

    if (mkdir(path, 0700) != 0)
        return error_system(err, "could not create %s", path);
    TRY(open_all(volume, &opened, err));
    if (mkdirat(opened.own, FILES, 0700) != 0)
        return error_system(err, "could not create a directory in %s", path);
    return write_own_file(volume, ENVIRONMENT,
                          server != 0 ? process_environment(context->arena, server) : NULL, err);
}

/* An empty file system has lost+found too. An earlier erase of the run still needs its files. */
static enum status set_aside(const struct erased_volume *volume, const struct opened *opened,
                             const char *name, struct error *err)
{
    if (NAME_MATCHES(name, "lost+found", SET_ASIDE_PREFIX "*"))
        return STATUS_OK;
    if (renameat(opened->top, name, opened->files, name) != 0 && errno != ENOENT)
        return error_system(err, "could not set %s aside", join(volume, volume->top, name));
    KILL_POINT("inside-inject");
    return STATUS_OK;
}

enum status erased_volume_set_aside(const struct erased_volume *volume, struct error *err)
{
    struct texts names;
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    TRY(list(volume, opened.top, volume->top, &names, err));
    EACH (name, names)
        TRY(set_aside(volume, &opened, *name, err));
    return STATUS_OK;
}

bool erased_volume_is_final(const struct erased_volume *volume)
{
    return !file_is_absent(own_file(volume, FINAL));
}

/* ---- the empty directories ---- */

/* It gets its owner where only root can interfere, and before any other process can see it. */
static bool create_directory(int own, int parent, const char *name, const struct stat *like)
{
    return (mkdirat(own, DRAFT, 0700) == 0 || errno == EEXIST) &&
           fchownat(own, DRAFT, like->st_uid, like->st_gid, AT_SYMLINK_NOFOLLOW) == 0 &&
           fchmodat(own, DRAFT, like->st_mode & MODE_BITS, 0) == 0 &&
           (renameat2(own, DRAFT, parent, name, RENAME_NOREPLACE) == 0 || errno == EEXIST);
}

/* A directory in its two places. */
struct merge {
    const struct erased_volume *volume;
    enum erased_hold hold;
    const char *path;
    int from, to;
    int own; /* the directory ordeal-aside.UID */
};

/* Only a directory that is blocked gets the old one's owner: another may have been put there. */
static enum status unblock(const struct merge *at, struct error *err)
{
    struct stat old, now;

    if (fstat(at->from, &old) != 0 || fstat(at->to, &now) != 0)
        return error_system(err, "could not stat %s", at->path);
    if ((now.st_mode & MODE_BITS) == BLOCKED_MODE && (fchown(at->to, old.st_uid, old.st_gid) != 0 ||
                                                      fchmod(at->to, old.st_mode & MODE_BITS) != 0))
        return error_system(err, "could not restore the owner of %s", at->path);
    return STATUS_OK;
}

static enum status create_directories(const struct merge *at, bool blocked, struct error *err)
{
    const struct erased_volume *volume = at->volume;
    struct texts names;

    TRY(list(volume, at->from, at->path, &names, err));
    EACH (name, names) {
        const char *path = join(volume, at->path, *name);
        bool is_main = choice_is(erased_volume_main(volume), path);
        struct stat like = {.st_mode = BLOCKED_MODE};

        if (!leads_to_member(volume, path) || is_data(volume, at->path, *name))
            continue;
        OWNED_FD int from = entry_open_directory(at->from, *name);
        if (from < 0 || (!is_main && fstat(from, &like) != 0) ||
            !create_directory(at->own, at->to, *name, &like))
            return error_system(err, "could not create %s", path);
        OWNED_FD int to = entry_open_directory(at->to, *name);
        const struct merge inner = {volume, at->hold, path, from, to, at->own};
        if (!is_main)
            TRY(create_directories(&inner, blocked, err));
        else if (!blocked)
            TRY(unblock(&inner, err));
    }
    return STATUS_OK;
}

static enum status leave_directories(const struct erased_volume *volume, bool blocked,
                                     struct error *err)
{
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    return create_directories(&(struct merge){volume, HOLD_DIRECTORIES, volume->top, opened.files,
                                              opened.top, opened.own},
                              blocked, err);
}

enum status erased_volume_block(const struct erased_volume *volume, struct error *err)
{
    return leave_directories(volume, true, err);
}

enum status erased_volume_unblock(const struct erased_volume *volume, struct error *err)
{
    TRY(write_own_file(volume, FINAL, NULL, err));
    KILL_POINT("before-unblocking");
    return leave_directories(volume, false, err);
}

/* ---- the unarchived WAL ---- */

static const char *const *saved_environment(struct arena *arena, int own)
{
    OWNED_FILE FILE *file = fdopen(openat(own, ENVIRONMENT, O_RDONLY | O_CLOEXEC), "r");
    OWNED_MEMORY char *variable = NULL;
    struct texts all = {0};

    for (size_t size = 0; file != NULL && getdelim(&variable, &size, '\0', file) > 0;)
        LIST_ADD(arena, all, arena_strdup(arena, variable));
    LIST_ADD(arena, all, NULL);
    return all.items;
}

/* For the archive_command, `files` stands in for the top of the volume. */
enum status erased_volume_save_wal(const struct erased_volume *volume, uint64_t fork_lsn,
                                   struct error *err)
{
    struct stat top;
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    if (faccessat(opened.own, WAL_SAVED, F_OK, 0) == 0)
        return STATUS_OK;
    if (fstat(opened.top, &top) != 0 || fchown(opened.files, top.st_uid, top.st_gid) != 0 ||
        fchmod(opened.files, top.st_mode & MODE_BITS) != 0)
        return error_system(err, "could not change the owner of %s", own_file(volume, FILES));
    const struct fault_old_wal wal = {
        volume->top, opened.files, saved_environment(volume->context->arena, opened.own), fork_lsn};
    KILL_POINT("before-saving-wal");
    TRY(volume->context->save_wal(volume->context, &wal, err));
    KILL_POINT("after-saving-wal");
    return write_own_file(volume, WAL_SAVED, NULL, err);
}

/* ---- deleting the member's data ---- */

struct deletion {
    const struct erased_volume *volume;
    int64_t removed, report_ns;
};

static void count_removed(void *argument)
{
    struct deletion *deletion = argument;
    const struct fault_context *context = deletion->volume->context;

    KILL_POINT("while-deleting");
    work_reached(++deletion->removed);
    if (context->advanced == NULL || !deadline_passed(deletion->report_ns))
        return;
    deletion->report_ns = deadline_in_ms(REPORT_MS);
    /* A guardian that has heard nothing ends this process. */
    (void) context->advanced(context->advanced_argument, &(struct error){0});
}

static enum status delete_in(struct deletion *deletion, int fd, const char *directory,
                             struct error *err)
{
    const struct erased_volume *volume = deletion->volume;
    struct texts names;

    TRY(list(volume, fd, directory, &names, err));
    EACH (name, names) {
        const char *path = join(volume, directory, *name);
        OWNED_FD int inner = leads_to_member(volume, path) ? entry_open_directory(fd, *name) : -1;

        if (is_data(volume, directory, *name)) {
            if (!entry_remove(fd, *name, count_removed, deletion))
                return error_system(err, "could not delete %s", erased_volume_path(volume, path));
        } else if (inner >= 0) {
            TRY(delete_in(deletion, inner, path, err));
        }
    }
    return STATUS_OK;
}

enum status erased_volume_delete_data(const struct erased_volume *volume, struct error *err)
{
    OPENED(opened);

    work_begin("deleting the member's old data", 0, "files");
    TRY(open_all(volume, &opened, err));
    TRY(write_own_file(volume, FINAL, NULL, err));
    return delete_in(&(struct deletion){.volume = volume}, opened.files, volume->top, err);
}

/* ---- putting the files back ---- */

static enum status merge_entries(const struct merge *merge, struct error *err);

/* pg_basebackup needs each of these to be empty. */
static bool is_filled_by_rebuild(const struct erased_volume *volume, const char *directory)
{
    EACH (tablespace, volume->member->tablespaces)
        if (strcmp(join(volume, directory, path_base(*tablespace)), *tablespace) == 0)
            return true;
    return choice_is(volume->member->data, directory) || choice_is(volume->member->wal, directory);
}

static bool stays_aside(const struct merge *merge, const char *name)
{
    const struct erased_volume *volume = merge->volume;

    if (merge->hold == HOLD_DIRECTORIES)
        return is_filled_by_rebuild(volume, merge->path);
    return merge->hold == HOLD_DATA && is_data(volume, merge->path, name);
}

/*
 * The mode comes before the files, which it may protect. The owner comes last, since the rebuild
 * must be able to write. A directory of root's is never given away: it may have been put there.
 */
static enum status merge_directory(const struct merge *merge, struct error *err)
{
    struct values attributes;
    struct stat old, new;

    if (fstat(merge->from, &old) != 0 || fstat(merge->to, &new) != 0)
        return error_system(err, "could not stat %s", merge->path);
    bool adopts = new.st_uid != 0 || old.st_uid == 0;
    if (adopts && fchmod(merge->to, old.st_mode & MODE_BITS) != 0)
        return error_system(err, "could not restore the mode of %s", merge->path);
    TRY(merge_entries(merge, err));
    if (!adopts || (merge->hold != HOLD_NOTHING && leads_to_member(merge->volume, merge->path)))
        return STATUS_OK;
    TRY(disk_attributes_read(merge->volume->context->arena, merge->from, merge->path, &attributes,
                             err));
    TRY(disk_attributes_restore(merge->to, merge->path, attributes, err));
    if (fchown(merge->to, old.st_uid, old.st_gid) != 0)
        return error_system(err, "could not restore the owner of %s", merge->path);
    return STATUS_OK;
}

/* The server runs on what the rebuild has made, so a file that differs keeps its name. */
static bool put_beside(const struct merge *merge, const char *name)
{
    const struct fault_context *context = merge->volume->context;

    if (entry_is_same(merge->from, name, merge->to, name))
        return renameat(merge->from, name, merge->to, name) == 0;
    return renameat2(merge->from, name, merge->to,
                     entry_displaced_name(context->arena, name, context->uid),
                     RENAME_NOREPLACE) == 0;
}

/* An HA manager removes the data directory when a rebuild fails. */
static bool create_for_member(const struct merge *merge, const char *name)
{
    const struct stat like = {.st_uid = (uid_t) merge->volume->member->owner.value,
                              .st_gid = (gid_t) -1,
                              .st_mode = S_IRWXU};

    return create_directory(merge->own, merge->to, name, &like);
}

static bool have_one_owner(int one, int other)
{
    struct stat first, second;

    return fstat(one, &first) == 0 && fstat(other, &second) == 0 && first.st_uid == second.st_uid;
}

static enum status put_back_entry(const struct merge *merge, const char *name, struct error *err)
{
    const struct erased_volume *volume = merge->volume;
    const char *path = join(volume, merge->path, name);
    bool in_part = merge->hold != HOLD_NOTHING && leads_to_member(volume, path);
    /* A directory of the member replaces an empty one at once, so that it never is incomplete. */
    unsigned flags = leads_to_member(volume, path) ? 0 : RENAME_NOREPLACE;

    if (!in_part && renameat2(merge->from, name, merge->to, name, flags) == 0)
        return STATUS_OK;
    if (in_part ? !create_for_member(merge, name)
                : errno != EEXIST && errno != ENOTEMPTY && errno != ENOTDIR)
        return error_system(err, "could not put %s back", path);
    OWNED_FD int from = entry_open_directory(merge->from, name);
    OWNED_FD int to = entry_open_directory(merge->to, name);
    if (from < 0 || to < 0 || !(leads_to_member(volume, path) || have_one_owner(from, to)))
        return in_part || put_beside(merge, name)
                   ? STATUS_OK
                   : error_system(err, "could not put %s back", path);
    TRY(merge_directory(&(struct merge){volume, merge->hold, path, from, to, merge->own}, err));
    if (!in_part && unlinkat(merge->from, name, AT_REMOVEDIR) != 0)
        return error_system(err, "could not remove %s", erased_volume_path(volume, path));
    return STATUS_OK;
}

static enum status merge_entries(const struct merge *merge, struct error *err)
{
    struct texts names;

    TRY(list(merge->volume, merge->from, merge->path, &names, err));
    EACH (name, names)
        if (!stays_aside(merge, *name)) {
            TRY(put_back_entry(merge, *name, err));
            KILL_POINT("while-returning");
        }
    return STATUS_OK;
}

static bool remove_if_there(int directory, const char *name, int flags)
{
    return unlinkat(directory, name, flags) == 0 || errno == ENOENT;
}

enum status erased_volume_put_back(const struct erased_volume *volume, enum erased_hold hold,
                                   struct error *err)
{
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    if (opened.own < 0)
        return STATUS_OK;
    if (opened.files >= 0)
        TRY(merge_entries(
            &(struct merge){volume, hold, volume->top, opened.files, opened.top, opened.own}, err));
    if (hold == HOLD_NOTHING &&
        !(remove_if_there(opened.own, FILES, AT_REMOVEDIR) &&
          remove_if_there(opened.own, DRAFT, AT_REMOVEDIR) &&
          remove_if_there(opened.own, FINAL, 0) && remove_if_there(opened.own, WAL_SAVED, 0) &&
          remove_if_there(opened.own, ENVIRONMENT, 0) &&
          remove_if_there(opened.top, own_name(volume), AT_REMOVEDIR)))
        return error_system(err, "could not remove %s/%s", volume->top, own_name(volume));
    return hold == HOLD_NOTHING ? erased_volume_sync(volume, err) : STATUS_OK;
}

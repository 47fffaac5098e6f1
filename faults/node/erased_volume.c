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

#define FILES "files"
#define FINAL "final"
#define DRAFT "draft"

enum { MODE_BITS = 07777, REPORT_MS = 1000 };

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

static struct texts directories_of(const struct erased_volume *volume)
{
    const struct member_directories *member = volume->member;
    struct arena *arena = volume->context->arena;
    struct texts all = {0};

    if (member->data != NULL)
        LIST_ADD(arena, all, member->data);
    if (member->wal != NULL)
        LIST_ADD(arena, all, member->wal);
    EACH (tablespace, member->tablespaces)
        LIST_ADD(arena, all, *tablespace);
    return all;
}

static bool leads_to_member(const struct erased_volume *volume, const char *path)
{
    const struct texts all = directories_of(volume);

    EACH (directory, all)
        if (path_is_within(*directory, path))
            return true;
    return false;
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

/* The data directory is the last to be set aside. */
bool erased_volume_has_member(const struct erased_volume *volume)
{
    const char *main = volume->member->data != NULL ? volume->member->data : volume->member->wal;

    return main != NULL && !file_is_absent(erased_volume_path(volume, main));
}

bool erased_volume_is_refilled(const struct erased_volume *volume)
{
    const struct texts all = directories_of(volume);

    EACH (directory, all)
        if (!file_is_absent(*directory) && strcmp(*directory, volume->top) != 0)
            return true;
    return false;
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

static enum status list(const struct erased_volume *volume, int fd, const char *directory,
                        const char *const **ret_names, struct error *err)
{
    static const char *const none[] = {NULL};
    const char *const *names = entry_names(volume->context->arena, fd, ".");

    *ret_names = names != NULL ? names : none;
    return names != NULL ? STATUS_OK : error_system(err, "could not list %s", directory);
}

enum status erased_volume_sync(const struct erased_volume *volume, struct error *err)
{
    OWNED_FD int top = -1;

    TRY(disk_open(volume->top, &top, err));
    return syncfs(top) == 0 ? STATUS_OK : error_system(err, "could not flush %s", volume->top);
}

enum status erased_volume_create(const struct erased_volume *volume, struct error *err)
{
    const char *path = join(volume, volume->top, own_name(volume));
    OPENED(opened);

    if (mkdir(path, 0700) != 0)
        return error_system(err, "could not create %s", path);
    TRY(open_all(volume, &opened, err));
    if (mkdirat(opened.own, FILES, 0700) != 0)
        return error_system(err, "could not create a directory in %s", path);
    return STATUS_OK;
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

/* Until the data directory has gone, no HA manager rebuilds, and all can simply be put back. */
enum status erased_volume_set_aside(const struct erased_volume *volume, struct error *err)
{
    const char *data = volume->member->data, *last = NULL;
    const char *const *name;
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    TRY(list(volume, opened.top, volume->top, &name, err));
    for (; *name != NULL; name++)
        if (data != NULL && path_is_within(data, join(volume, volume->top, *name)))
            last = *name;
        else
            TRY(set_aside(volume, &opened, *name, err));
    return last != NULL ? set_aside(volume, &opened, last, err) : STATUS_OK;
}

bool erased_volume_is_final(const struct erased_volume *volume)
{
    return !file_is_absent(join(volume, join(volume, volume->top, own_name(volume)), FINAL));
}

enum status erased_volume_make_final(const struct erased_volume *volume, struct error *err)
{
    OPENED(opened);

    TRY(open_all(volume, &opened, err));
    OWNED_FD int fd = openat(opened.own, FINAL, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);
    if (fd < 0 || fsync(fd) != 0 || fsync(opened.own) != 0)
        return error_system(err, "could not write to %s/%s", volume->top, own_name(volume));
    return STATUS_OK;
}

/* ---- deleting the member's data ---- */

struct visit {
    const struct erased_volume *volume;
    bool deletes; /* or only measures */
    int64_t bytes, removed, report_ns;
};

static void count_removed(void *argument)
{
    struct visit *visit = argument;
    const struct fault_context *context = visit->volume->context;

    KILL_POINT("while-deleting");
    work_reached(++visit->removed);
    if (context->advanced == NULL || !deadline_passed(visit->report_ns))
        return;
    visit->report_ns = deadline_in_ms(REPORT_MS);
    enum status ignored = context->advanced(context->advanced_argument, &(struct error){0});
    (void) ignored; /* a guardian that has heard nothing ends this process */
}

static enum status visit_entry(struct visit *visit, int fd, const char *path, struct error *err)
{
    const struct erased_volume *volume = visit->volume;

    if (!visit->deletes)
        visit->bytes += entry_bytes(fd, path_base(path));
    else if (!entry_remove(fd, path_base(path), count_removed, visit))
        return error_system(err, "could not delete %s", erased_volume_path(volume, path));
    return STATUS_OK;
}

static enum status visit_data(struct visit *visit, int fd, const char *directory, struct error *err)
{
    const struct erased_volume *volume = visit->volume;
    const char *const *name;

    TRY(list(volume, fd, directory, &name, err));
    for (; *name != NULL; name++) {
        const char *path = join(volume, directory, *name);
        OWNED_FD int inner = leads_to_member(volume, path) ? entry_open_directory(fd, *name) : -1;

        if (is_data(volume, directory, *name))
            TRY(visit_entry(visit, fd, path, err));
        else if (inner >= 0)
            TRY(visit_data(visit, inner, path, err));
    }
    return STATUS_OK;
}

static enum status visit_all(struct visit *visit, struct error *err)
{
    OPENED(opened);

    TRY(open_all(visit->volume, &opened, err));
    if (visit->deletes)
        TRY(erased_volume_make_final(visit->volume, err));
    return visit_data(visit, opened.files, visit->volume->top, err);
}

enum status erased_volume_delete_data(const struct erased_volume *volume, struct error *err)
{
    work_begin("deleting the member's old data", 0, "files");
    return visit_all(&(struct visit){.volume = volume, .deletes = true}, err);
}

/* The source of the rebuild goes on writing, so a quarter of the old size stays free beyond it. */
enum status erased_volume_make_room(const struct erased_volume *volume, struct error *err)
{
    const char *data = volume->member->data;
    int64_t copied = data != NULL ? entry_bytes(AT_FDCWD, data) : 0;
    struct visit old = {.volume = volume};
    struct statvfs info;

    if (statvfs(volume->top, &info) != 0)
        return error_system(err, "could not read the free space of %s", volume->top);
    TRY(visit_all(&old, err));
    int64_t needed = MAX(old.bytes - copied, 0) + old.bytes / 4;
    return (int64_t) (info.f_bavail * info.f_frsize) >= needed
               ? STATUS_OK
               : erased_volume_delete_data(volume, err);
}

/* ---- putting the files back ---- */

/* A directory in its two places. */
struct merge {
    const struct erased_volume *volume;
    enum erased_hold hold;
    const char *path;
    int from, to;
    int own; /* the directory ordeal-aside.UID */
};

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

/* It gets its owner where only root can interfere, and before any other process can see it. */
static bool create_for_member(const struct merge *merge, const char *name)
{
    uid_t owner = (uid_t) merge->volume->member->owner.value;

    return (mkdirat(merge->own, DRAFT, 0700) == 0 || errno == EEXIST) &&
           fchownat(merge->own, DRAFT, owner, (gid_t) -1, AT_SYMLINK_NOFOLLOW) == 0 &&
           (renameat2(merge->own, DRAFT, merge->to, name, RENAME_NOREPLACE) == 0 ||
            errno == EEXIST);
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

    if (!in_part && renameat2(merge->from, name, merge->to, name, RENAME_NOREPLACE) == 0)
        return STATUS_OK;
    if (in_part ? !create_for_member(merge, name) : errno != EEXIST)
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
    const char *const *name;

    TRY(list(merge->volume, merge->from, merge->path, &name, err));
    for (; *name != NULL; name++)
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
    if (hold == HOLD_NOTHING && !(remove_if_there(opened.own, FILES, AT_REMOVEDIR) &&
                                  remove_if_there(opened.own, DRAFT, AT_REMOVEDIR) &&
                                  remove_if_there(opened.own, FINAL, 0) &&
                                  remove_if_there(opened.top, own_name(volume), AT_REMOVEDIR)))
        return error_system(err, "could not remove %s/%s", volume->top, own_name(volume));
    return hold == HOLD_NOTHING ? erased_volume_sync(volume, err) : STATUS_OK;
}

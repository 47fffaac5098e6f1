/* SPDX-License-Identifier: MIT */
/*
 * The copy that outlives a run. It is one directory beside the data directory, and holds the WAL
 * and the tablespaces as plain subdirectories. Files of the same file system become hard links, and
 * the others are copied, so the member's data stays intact meanwhile. Moving PG_VERSION then makes
 * the copy complete and the data directory unusable in one step.
 *
 * Starting from the copy never changes it: it is copied back, like a backup.
 */
#include <inttypes.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <time.h>
#include <unistd.h>

#include "agents/postgres/copy/own_files.h"
#include "agents/postgres/copy/replace.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_files.h"
#include "agents/postgres/postgres_kept.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "lib/base/file.h"
#include "lib/base/kill_point.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/work.h"
#include "lib/protocol/kept_copy.h"

enum { MIB = 1024 * 1024, FREE_PERCENT = 20 };

/* Something of the member that goes into the copy. */
struct entry {
    const char *from; /* NULL: an empty directory */
    const char *name; /* relative to the copy */
};

struct aside {
    struct arena *arena;
    const struct method_call *call;
    struct data_layout layout;
    const char *path;
    struct kept_description description;
    struct {
        size_t count;
        const struct entry *items;
    } entries;
};

static const char *in_copy(const struct aside *self, const char *name)
{
    return tree_path(self->arena, self->path, name);
}

static enum status begin(struct arena *arena, const struct method_call *call, struct aside *self,
                         struct error *err)
{
    *self = (struct aside){
        .arena = arena, .call = call, .path = postgres_kept_path(arena, call->session)};
    return data_layout_read(arena, call->session, &self->layout, err);
}

/* ---- discarding ---- */

static enum status invalidate(const struct session *session, const char *path, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_ACTING struct acting acting = {0};

    TRY(acting_begin(session, &acting, err));
    TRY(tree_remove(tree_path(arena, path, "PG_VERSION"), err));
    return tree_sync(path, err);
}

static enum status discard(const struct method_call *call, const char *path, struct error *err)
{
    if (file_is_absent(path))
        return STATUS_OK;
    if (tree_type(path) != S_IFDIR)
        return error_set(err, STATUS_REFUSED, "%s is not a directory", path);
    TRY(invalidate(call->session, path, err));
    KILL_POINT("copy-invalid");
    return postgres_files_remove(call->session, path, call->deadline_ns, err);
}

enum status postgres_discard_copy(const struct method_call *call, json_t **ret_result,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = postgres_kept_path(arena, call->session);
    OWNED_FD int lock = -1;

    TRY(postgres_files_lock(call->session, call->deadline_ns, &lock, err));
    bool existed = !file_is_absent(path);
    work_begin("discarding the kept copy", 0, NULL);
    work_follow(getpid());
    TRY(discard(call, path, err));
    *ret_result = JSON_OF(postgres_discard_copy_reply, .path = existed ? path : NULL);
    return STATUS_OK;
}

/* ---- what goes into the copy ---- */

static bool belongs(const struct aside *self, const char *directory, const char *name)
{
    if (strcmp(directory, "pg_wal") == 0)
        return pg_is_wal_entry(name);
    if (strncmp(directory, "pg_tblspc/", strlen("pg_tblspc/")) == 0)
        return data_layout_owns_in_tablespace(&self->layout, name);
    return strcmp(name, LOST_AND_FOUND) != 0;
}

/* An entry of the data directory, which may be a link or a mount point. Adds its size to `bytes`.
 */
static enum status add(struct aside *self, const char *name, int64_t *bytes, struct error *err)
{
    struct arena *arena = self->arena;
    const char *from = tree_resolved(arena, tree_path(arena, self->layout.data, name));
    const char *const *inner;

    if (tree_type(from) == S_IFREG) {
        LIST_ADD(arena, self->entries, from, name);
        return STATUS_OK;
    }
    TRY(tree_list(arena, from, &inner, err));
    LIST_ADD(arena, self->entries, NULL, name);
    for (; *inner != NULL; inner++) {
        const char *path = tree_path(arena, from, *inner);

        if (!belongs(self, name, *inner))
            continue;
        LIST_ADD(arena, self->entries, path, tree_path(arena, name, *inner));
        *bytes += tree_bytes(path);
    }
    return STATUS_OK;
}

static enum status add_tablespaces(struct aside *self, json_t *sizes, int64_t *data_bytes,
                                   struct error *err)
{
    struct arena *arena = self->arena;
    const char *const *oid;

    TRY(tree_list(arena, tree_path(arena, self->layout.data, "pg_tblspc"), &oid, err));
    LIST_ADD(arena, self->entries, NULL, "pg_tblspc");
    for (; *oid != NULL; oid++) {
        const char *location = json_text(self->layout.tablespaces, *oid, NULL);
        int64_t bytes = 0;

        TRY(add(self, tree_path(arena, "pg_tblspc", *oid), location != NULL ? &bytes : data_bytes,
                err));
        self->description.bytes += bytes;
        if (location != NULL)
            json_object_set_new(
                sizes, *oid,
                json_pack("{s:s, s:I}", "location", location, "bytes", (json_int_t) bytes));
    }
    return STATUS_OK;
}

static enum status list_entries(struct aside *self, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};
    OWNED_JSON json_t *tablespaces = json_object();
    int64_t data_bytes = 0, wal_bytes = 0;
    const char *const *name;

    TRY(acting_begin(self->call->session, &acting, err));
    TRY(tree_list(self->arena, self->layout.data, &name, err));
    for (; *name != NULL; name++)
        if (strcmp(*name, "pg_tblspc") == 0)
            TRY(add_tablespaces(self, tablespaces, &data_bytes, err));
        else if (pg_is_data_entry(*name) && strcmp(*name, "PG_VERSION") != 0 &&
                 strcmp(*name, "postmaster.pid") != 0)
            TRY(add(self, *name, strcmp(*name, "pg_wal") == 0 ? &wal_bytes : &data_bytes, err));
    self->description.bytes += data_bytes + wal_bytes;
    self->description.sizes.json = json_own(
        self->arena, json_pack("{s:I, s:I, s:O}", "data_bytes", (json_int_t) data_bytes,
                               "wal_bytes", (json_int_t) wal_bytes, "tablespaces", tablespaces));
    return STATUS_OK;
}

/* ---- whether there is a place for it ---- */

/* A linked file takes no room now, but the member's rebuild writes it once more. */
static enum status require_room(const struct aside *self, struct error *err)
{
    const char *parent = tree_parent(self->arena, self->path);
    struct statvfs volume;

    if (statvfs(parent, &volume) != 0)
        return error_system(err, "could not read the free space of %s", parent);
    int64_t free_bytes = (int64_t) (volume.f_bavail * volume.f_frsize);
    int64_t total_bytes = (int64_t) (volume.f_blocks * volume.f_frsize);
    if (free_bytes - self->description.bytes >= total_bytes / 100 * FREE_PERCENT)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED,
              "a copy of %" PRId64 " MiB would leave less than %d%% free in %s, which has "
              "%" PRId64 " of %" PRId64 " MiB free",
              self->description.bytes / MIB, FREE_PERCENT, parent, free_bytes / MIB,
              total_bytes / MIB);
    error_hint(err, "Free some space there, or leave this scenario out.");
    return STATUS_REFUSED;
}

static enum status require_no_copy(const struct aside *self, struct error *err)
{
    const struct server_copy *copy = postgres_kept_copy(self->arena, self->call->session);
    const struct server_copy incomplete = {.path = self->path};

    if (file_is_absent(self->path))
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "%s",
              kept_copy_text(self->arena, copy != NULL ? copy : &incomplete));
    error_hint(err, "When you have checked your data, run `ordeal recover --discard-copy`.");
    return STATUS_REFUSED;
}

enum status postgres_may_set_aside(const struct method_call *call, json_t **ret_result,
                                   struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct aside self;

    work_begin("measuring the data", 0, NULL);
    work_follow(getpid());
    TRY(begin(arena, call, &self, err));
    TRY(require_no_copy(&self, err));
    TRY(list_entries(&self, err));
    TRY(require_room(&self, err));
    *ret_result = json_object();
    return STATUS_OK;
}

/* ---- setting it aside ---- */

/* Files are shared only if PG_VERSION can be renamed. The member goes on using its configuration.
 */
static enum status fill(const struct aside *self, struct error *err)
{
    const struct values own = {self->layout.files};
    bool share = !tree_is_mount_point(self->layout.data);
    OWNED_ACTING struct acting acting = {0};

    TRY(acting_begin(self->call->session, &acting, err));
    EACH (entry, self->entries) {
        const char *to = in_copy(self, entry->name);

        TRY(entry->from == NULL ? tree_create(to, err)
                                : (share ? tree_share : tree_copy)(entry->from, to, err));
    }
    EACH (entry, self->entries)
        if (entry->from == NULL)
            TRY(tree_sync(in_copy(self, entry->name), err));
    EACH_KEY (name, own) {
        const char *from = tree_path(self->arena, self->layout.data, name);

        TRY(tree_create(tree_parent(self->arena, in_copy(self, name)), err));
        if (tree_type(from) == S_IFREG)
            TRY(tree_copy(from, in_copy(self, name), err));
    }
    return STATUS_OK;
}

static enum status describe(const struct aside *self, struct error *err)
{
    OWNED_JSON json_t *json = JSON_FROM(kept_description, &self->description);
    OWNED_MEMORY char *text = json_dumps(json, JSON_COMPACT);
    OWNED_ACTING struct acting acting = {0};

    if (text == NULL)
        return error_set(err, STATUS_FAILED, "could not describe the copy");
    TRY(acting_begin(self->call->session, &acting, err));
    return postgres_write_file(self->call->session, in_copy(self, KEPT_COPY_DESCRIPTION), text,
                               strlen(text), err);
}

static enum status complete(const struct aside *self, struct error *err)
{
    OWNED_ACTING struct acting acting = {0};

    TRY(postgres_require_stopped(self->call->session, err));
    TRY(tree_sync(tree_parent(self->arena, self->path), err));
    TRY(acting_begin(self->call->session, &acting, err));
    TRY(tree_sync(self->path, err));
    TRY(tree_move(tree_path(self->arena, self->layout.data, "PG_VERSION"),
                  in_copy(self, "PG_VERSION"), err));
    return tree_sync(self->path, err);
}

static enum status make_copy(struct aside *self, struct error *err)
{
    const struct postgres_set_aside_request *request = self->call->request;

    self->description =
        (struct kept_description){.run = request->run,
                                  .timeline = request->timeline,
                                  .stopped_s = postgres_kept_since(self->call->session)};
    TRY(discard(self->call, self->path, err));
    TRY(data_layout_record(&self->layout, err));
    TRY(list_entries(self, err));
    TRY(postgres_files_create(self->call->session, self->path, err));
    TRY(fill(self, err));
    TRY(describe(self, err));
    KILL_POINT("copy-filled");
    return complete(self, err);
}

/* A repeated request finds the copy of its own run, and only has the rest to do. */
static enum status ensure_copy(struct aside *self, struct error *err)
{
    const struct postgres_set_aside_request *request = self->call->request;
    struct error removal = {0};

    if (kept_copy_is_at(self->path)) {
        if (postgres_kept_description(self->arena, self->path, &self->description, NULL) ==
                STATUS_OK &&
            strcmp(self->description.run, request->run) == 0)
            return STATUS_OK;
        return error_set(err, STATUS_REFUSED, "%s holds the copy of an earlier run", self->path);
    }
    enum status status = make_copy(self, err);
    if (status == STATUS_OK || kept_copy_is_at(self->path))
        return status;
    if (discard(self->call, self->path, &removal) != STATUS_OK)
        log_error(&removal);
    return status;
}

enum status postgres_set_aside(const struct method_call *call, json_t **ret_result,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int lock = -1;
    struct aside self;

    TRY(postgres_require_host(call->session, err));
    TRY(postgres_files_lock(call->session, call->deadline_ns, &lock, err));
    TRY(postgres_require_stopped(call->session, err));
    work_begin("setting the data aside", 0, NULL);
    work_follow(getpid());
    TRY(begin(arena, call, &self, err));
    TRY(ensure_copy(&self, err));
    KILL_POINT("copy-complete");
    postgres_kept_unmark(call->session);
    TRY(replace_give_up(&self.layout, err));
    const struct server_copy *copy = postgres_kept_copy(arena, call->session);
    if (copy == NULL)
        return error_set(err, STATUS_FAILED, "the copy in %s is incomplete", self.path);
    *ret_result = JSON_OF(postgres_set_aside_reply, .kept_copy = *copy);
    return STATUS_OK;
}

/* ---- bringing it back ---- */

static enum status copy_tablespaces(const struct aside *self, const char *staging,
                                    struct error *err)
{
    struct arena *arena = self->arena;
    const char *from = in_copy(self, "pg_tblspc"), *links = tree_path(arena, staging, "pg_tblspc");
    const char *const *oid;

    TRY(tree_list(arena, from, &oid, err));
    TRY(tree_create(links, err));
    for (; *oid != NULL; oid++) {
        const char *to = replace_tablespace_staging(&self->layout, *oid);

        TRY(tree_copy(tree_path(arena, from, *oid), to != NULL ? to : tree_path(arena, links, *oid),
                      err));
    }
    return STATUS_OK;
}

static enum status copy_back(void *argument, struct error *err)
{
    const struct aside *self = argument;
    const char *staging = replace_staging(&self->layout), *wal = replace_wal_staging(&self->layout);
    OWNED_ACTING struct acting acting = {0};
    const char *const *name;

    TRY(acting_begin(self->call->session, &acting, err));
    TRY(tree_list(self->arena, self->path, &name, err));
    for (; *name != NULL; name++) {
        const char *to = wal != NULL && strcmp(*name, "pg_wal") == 0
                             ? wal
                             : tree_path(self->arena, staging, *name);

        if (strcmp(*name, "pg_tblspc") == 0)
            TRY(copy_tablespaces(self, staging, err));
        else if (strcmp(*name, KEPT_COPY_DESCRIPTION) != 0)
            TRY(tree_copy(in_copy(self, *name), to, err));
    }
    return STATUS_OK;
}

/* An interrupted attempt has removed the links, but may have left files in their targets. */
static void recall_tablespaces(const struct aside *self)
{
    const struct values known = values_in(self->description.sizes, "tablespaces");

    EACH_KEY (oid, known)
        if (json_object_get(self->layout.tablespaces, oid) == NULL)
            json_object_set_new(self->layout.tablespaces, oid,
                                json_string(values_text(values_in(known, oid), "location")));
}

enum status postgres_bring_back(const struct method_call *call, uint32_t *ret_timeline,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct aside self;

    TRY(begin(arena, call, &self, err));
    if (!kept_copy_is_at(self.path))
        return error_set(err, STATUS_REFUSED, "%s holds no complete copy", self.path);
    TRY(postgres_kept_description(arena, self.path, &self.description, err));
    if (postgres_half_restored(call->session))
        recall_tablespaces(&self);
    work_begin("copying the kept copy", 0, NULL);
    work_follow(getpid());
    TRY(own_files_keep(&self.layout, err));
    TRY(replace_data(&(struct replacement){.layout = &self.layout,
                                           .source = self.description.sizes.json,
                                           .copy = copy_back,
                                           .argument = &self},
                     err));
    TRY(own_files_restore(&self.layout, err));
    *ret_timeline = (uint32_t) self.description.timeline;
    return replace_finish(call->session, err);
}

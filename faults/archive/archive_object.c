/* SPDX-License-Identifier: MIT */
/*
 * archive.object: an object of the archive is gone, empty, cut off or damaged for as long as the
 * fault holds: does anybody notice before it is needed?
 *
 * The object itself is kept beside its place, under its name and ".ordeal-" and the uid, and comes
 * back from there. It lies in a folder, or in a bucket that ordeal-s3 knows how to ask for.
 *
 * All nodes see one archive, and a second fault would keep what the first has put there. So each
 * lays claim to the object first, and looks for others then: whoever sees one withdraws.
 */
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "lib/pg/archiver_query.h"
#include "lib/pg/newest_object.h"

enum { DEPTH_MAX = 8, HEAD_BYTES = 8192 };

#define CLAIM ".claim"

PARAMS(REQUIRED(CHOICE, object, .choices = "segment|history|backup",
                .help = "the newest WAL segment, the newest timeline history file, or the largest "
                        "file of the newest base backup"),
       REQUIRED(CHOICE, kind, .choices = "missing|empty|cut|damaged",
                .help = "missing: removed; empty: zero bytes; cut: second half removed; damaged: "
                        "one byte changed"));

/* --- the record ------------------------------------------------------------------------------- */

/* Without `files`, the archive is in a bucket. */
STRUCT(store_place, REQUIRED(TEXT, tool, UNDO_NEEDS), REQUIRED(TEXT, config, UNDO_NEEDS),
       OPTIONAL(TEXT, files, UNDO_NEEDS));

/* The object is saved as `claim` first, and as `kept` once no other fault has claimed it. */
RECORD(REQUIRED(A(store_place), store, UNDO_NEEDS),
       REQUIRED(TEXT, name, .filled = true, UNDO_NEEDS),
       REQUIRED(TEXT, kept, .filled = true, UNDO_NEEDS),
       REQUIRED(TEXT, claim, .filled = true, UNDO_PART), REQUIRED(TEXT, kind));

struct store {
    const char *tool, *config, *files; /* files NULL: a bucket */
    int64_t deadline_ns;
};

static struct store store_of(const struct fault_context *context, const struct undo_record *record)
{
    return (struct store){record->store.tool, record->store.config, record->store.files,
                          context->deadline_ns};
}

/* --- a bucket --------------------------------------------------------------------------------- */

/* What ordeal-s3 prints, in the arena; `two` is NULL for commands with one argument. */
static enum status ask(struct arena *arena, const struct store *store, const char *command,
                       const char *one, const char *two, const char **ret_text, struct error *err)
{
    OWNED_RESULT struct process_result result = {0};
    char program[4096];

    TRY(own_program_beside(program, sizeof program, "ordeal-s3", err));
    const char *const argv[] = {program, command, store->tool, store->config, one, two, NULL};
    const struct process_spec spec = {.argv = argv,
                                      .timeout_ms = deadline_left_ms(store->deadline_ns)};
    TRY(process_run(&spec, &result, err));
    if (ret_text != NULL)
        *ret_text = arena_strdup(arena, buffer_text(&result.output));
    return STATUS_OK;
}

/* How ordeal-s3 can open a file that has no name. */
static const char *path_of_fd(struct arena *arena, int fd)
{
    return arena_printf(arena, "/proc/%d/fd/%d", (int) getpid(), fd);
}

/* --- a folder --------------------------------------------------------------------------------- */

static const char *path_of(struct arena *arena, const struct store *store, const char *name)
{
    return arena_printf(arena, "%s/%s", store->files, name);
}

static void walk(struct arena *arena, const struct store *store, const char *name, int depth,
                 struct newest_object *newest)
{
    OWNED_DIR DIR *folder = opendir(path_of(arena, store, name));

    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;) {
        /* Only the files of a backup are chosen by size, and there may be a million others. */
        bool needs_stat = entry->d_type != DT_REG || strcmp(newest->kind, "backup") == 0;
        struct stat info = {.st_mode = S_IFREG};
        char below[PATH_MAX];

        if (entry->d_name[0] == '.' ||
            snprintf(below, sizeof below, "%s/%s", name, entry->d_name) >= PATH_MAX ||
            (needs_stat && fstatat(dirfd(folder), entry->d_name, &info, AT_SYMLINK_NOFOLLOW) != 0))
            continue;
        if (S_ISDIR(info.st_mode) && depth < DEPTH_MAX)
            walk(arena, store, below, depth + 1, newest);
        else if (S_ISREG(info.st_mode))
            newest_object_consider(newest, below, info.st_size);
    }
}

static const char *folder_of(struct arena *arena, const char *path)
{
    return arena_strndup(arena, path, (size_t) (strrchr(path, '/') - path));
}

/* A folder that is not there holds nothing, and says nothing: it may not be mounted yet. */
static enum status exists_in_folder(const struct store *store, const char *name, bool *ret_there,
                                    struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = path_of(arena, store, name);

    *ret_there = access(path, F_OK) == 0;
    if (!*ret_there && (errno != ENOENT || access(folder_of(arena, path), F_OK) != 0))
        return error_system(err, "could not look up %s", path);
    return STATUS_OK;
}

/* Names in the folder of that path that begin like it, a line each. */
static const char *list_folder(struct arena *arena, const char *begin)
{
    const char *base = strrchr(begin, '/') + 1, *names = "";
    OWNED_DIR DIR *folder = opendir(folder_of(arena, begin));

    for (const struct dirent *entry; folder != NULL && (entry = readdir(folder)) != NULL;)
        if (strncmp(entry->d_name, base, strlen(base)) == 0)
            names = arena_printf(arena, "%s%s\n", names, entry->d_name);
    return names;
}

/* --- either ----------------------------------------------------------------------------------- */

static enum status exists(const struct store *store, const char *name, bool *ret_there,
                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *text = "";

    if (store->files != NULL)
        return exists_in_folder(store, name, ret_there, err);
    enum status status = ask(arena, store, "exists", name, NULL, &text, err);
    *ret_there = text[0] != '\0';
    return status;
}

static enum status duplicate(const struct store *store, const char *from, const char *to,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (store->files == NULL)
        return ask(arena, store, "duplicate", from, to, NULL, err);
    if (link(path_of(arena, store, from), path_of(arena, store, to)) != 0)
        return error_system(err, "could not save a copy of %s", from);
    return STATUS_OK;
}

static enum status take_away(const struct store *store, const char *name, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (store->files == NULL)
        return ask(arena, store, "remove", name, NULL, NULL, err);
    if (unlink(path_of(arena, store, name)) != 0 && errno != ENOENT)
        return error_system(err, "could not remove %s", name);
    return STATUS_OK;
}

/* Else a power cut after the end of the fault brings its object back. */
static enum status sync_folder(const char *path, struct error *err)
{
    OWNED_FD int fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);

    return fd >= 0 && fsync(fd) == 0 ? STATUS_OK : error_system(err, "could not sync %s", path);
}

/* `to` is replaced if it is there. */
static enum status move(const struct store *store, const char *from, const char *to,
                        struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (store->files == NULL) {
        TRY(duplicate(store, from, to, err));
        return take_away(store, from, err);
    }
    if (rename(path_of(arena, store, from), path_of(arena, store, to)) != 0)
        return error_system(err, "could not rename %s", from);
    /* nothing is renamed where both are the same file already */
    TRY(take_away(store, from, err));
    return sync_folder(folder_of(arena, path_of(arena, store, to)), err);
}

/* Of "NAME.ordeal-UID" or its claim. */
static bool is_own(const char *line, size_t length, const char *own)
{
    const char *at = own != NULL ? memmem(line, length, own, strlen(own)) : NULL;
    size_t rest = at != NULL ? (size_t) (line + length - at) - strlen(own) : 1;

    return rest == 0 || (at != NULL && rest == strlen(CLAIM) &&
                         strncmp(at + strlen(own), CLAIM, strlen(CLAIM)) == 0);
}

/* Does anybody but `own` keep it, or lay claim to it? */
static enum status refuse_second(const struct store *store, const char *name, const char *own,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *begin = arena_printf(arena, "%s" OBJECT_KEPT, name), *names = "";
    enum status status = STATUS_OK;

    if (store->files != NULL)
        names = list_folder(arena, path_of(arena, store, begin));
    else
        status = ask(arena, store, "list", begin, NULL, &names, err);
    for (const char *line = names; status == STATUS_OK && *line != '\0';) {
        size_t length = strcspn(line, "\n");
        if (!is_own(line, length, own)) {
            error_set(err, STATUS_CONFLICT, "another fault has already saved %s", name);
            error_hint(err, "Target one node at a time, because all nodes use the same archive.");
            status = STATUS_CONFLICT;
        }
        line += length + (line[length] == '\n');
    }
    return status;
}

/* --- supported, prepare ----------------------------------------------------------------------- */

static enum status supported(const struct fault_context *context, const struct fault_params *,
                             struct error *err)
{
    if (context->archive == NULL) {
        error_set(err, STATUS_UNSUPPORTED, "the topology has no archive");
        error_hint(err, "Name the archiver in the topology's archive section, without list-only.");
        return STATUS_UNSUPPORTED;
    }
    if (context->container_data != NULL) {
        error_set(err, STATUS_UNSUPPORTED, "this node has the archive only in its container");
        error_hint(err, "Target the node that restores.");
        return STATUS_UNSUPPORTED;
    }
    if (context->archive->files == NULL && context->archive->config[0] == '\0') {
        error_set(err, STATUS_UNSUPPORTED,
                  "the storage settings are in the archiver's environment");
        error_hint(err, "Name a file that has them as archive.config, without archive.prefix.");
        return STATUS_UNSUPPORTED;
    }
    if (context->archive->files != NULL && access(context->archive->files, W_OK) != 0) {
        error_system(err, "could not access the archive in %s", context->archive->files);
        error_hint(err, "Target a node that can access the repository.");
        return STATUS_UNSUPPORTED;
    }
    return STATUS_OK;
}

static enum status choose(struct arena *arena, const struct fault_archive *archive,
                          const struct store *store, const char *kind, const char **ret_name,
                          struct error *err)
{
    const char *below = strcmp(kind, "backup") == 0 ? archive->backups : archive->wal;
    struct newest_object newest = {.kind = kind, .below = strlen(below) + 1};

    if (store->files != NULL) {
        walk(arena, store, below, 0, &newest);
        *ret_name = arena_strdup(arena, newest.name);
    } else {
        TRY(ask(arena, store, "newest", below, kind, ret_name, err));
    }
    if ((*ret_name)[0] == '\0')
        return error_set(err, STATUS_NOT_FOUND, "the archive has no %s under %s", kind, below);
    return STATUS_OK;
}

/* The beginning of an object, as Ordeal finds it. */
static enum status read_head(const struct store *store, const char *name, char head[HEAD_BYTES],
                             size_t *ret_length, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = store->files != NULL ? open(path_of(arena, store, name), O_RDONLY | O_CLOEXEC)
                                           : open("/var/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);

    if (fd < 0)
        return error_system(err, "could not open a copy of %s", name);
    if (store->files == NULL)
        TRY(ask(arena, store, "get", name, path_of_fd(arena, fd), NULL, err));
    ssize_t length = pread(fd, head, HEAD_BYTES, 0);
    if (length < 0)
        return error_system(err, "could not read %s", name);
    *ret_length = (size_t) length;
    return STATUS_OK;
}

/* Does the archiver have the same bytes under that name? It may still be appending to them. */
static enum status compare_with_archiver(const struct fault_archive *archive,
                                         const struct store *store, const char *name,
                                         struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    json_t *words = json_own(arena, json_deep_copy(archive->show));
    char head[HEAD_BYTES];
    size_t length = 0;

    TRY(read_head(store, name, head, &length, err));
    json_array_append_new(words, json_string(name));
    struct process_spec spec = archiver_query(arena, json_argv(arena, words));
    spec.user = archive->owner;
    spec.timeout_ms = deadline_left_ms(store->deadline_ns);
    TRY(process_run(&spec, &result, err));
    if (result.output.length < length || memcmp(buffer_text(&result.output), head, length) != 0)
        return error_set(err, STATUS_FAILED, "%s has other content under that name", archive->tool);
    return STATUS_OK;
}

/*
 * A storage prefix or a wrapper's environment can send the archiver elsewhere, and then what lies
 * here is another cluster's archive.
 */
static enum status require_own(const struct fault_archive *archive, const struct store *store,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *name = "";

    if (archive->show == NULL)
        return STATUS_OK;
    TRY(choose(arena, archive, store, "segment", &name, err));
    if (compare_with_archiver(archive, store, name, err) == STATUS_OK)
        return STATUS_OK;
    error_context(err, "could not confirm that %s is in this cluster's archive", name);
    error_hint(err,
               "The target needs the archiver. The topology's archive.files, or else %s, must name "
               "the location that it uses, including any storage prefix.",
               archive->config[0] != '\0' ? archive->config : "archive.config");
    if (err != NULL)
        err->code = STATUS_REFUSED;
    return STATUS_REFUSED;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct fault_archive *archive = context->archive;

    *record = (struct undo_record){
        .store = {.tool = archive->tool, .config = archive->config, .files = archive->files},
        .name = "",
        .kind = params->kind};
    const struct store store = store_of(context, record);
    TRY(choose(context->arena, archive, &store, params->object, &record->name, err));
    TRY(refuse_second(&store, record->name, NULL, err));
    record->kept = arena_printf(context->arena, "%s" OBJECT_KEPT "%s", record->name, context->uid);
    record->claim = arena_printf(context->arena, "%s" CLAIM, record->kept);
    return require_own(archive, &store, err);
}

/* --- inject ----------------------------------------------------------------------------------- */

static enum status spoil(int fd, const char *kind, struct error *err)
{
    struct stat info;
    unsigned char byte = 0;

    if (fstat(fd, &info) != 0)
        return error_system(err, "could not read the size of the object");
    off_t middle = info.st_size / 2;
    if (strcmp(kind, "damaged") == 0) {
        bool done = pread(fd, &byte, 1, middle) == 1;
        byte ^= 1;
        done = done && pwrite(fd, &byte, 1, middle) == 1;
        return done ? STATUS_OK : error_system(err, "could not change a byte of the object");
    }
    if (ftruncate(fd, strcmp(kind, "empty") == 0 ? 0 : middle) != 0)
        return error_system(err, "could not truncate the object");
    return STATUS_OK;
}

static enum status copy_file(const char *from, int to, struct error *err)
{
    OWNED_FD int fd = open(from, O_RDONLY | O_CLOEXEC);
    struct stat info;
    char data[64 * 1024];
    ssize_t got = 0;

    if (fd < 0 || fstat(fd, &info) != 0)
        return error_system(err, "could not read %s", from);
    while ((got = read(fd, data, sizeof data)) > 0)
        if (write(to, data, (size_t) got) != got)
            return error_system(err, "could not copy %s", from);
    if (got < 0 || fchown(to, info.st_uid, info.st_gid) != 0 || fchmod(to, info.st_mode) != 0)
        return error_system(err, "could not copy %s", from);
    return STATUS_OK;
}

/* By a file without a name: it ends with this process, however that ends. */
static enum status put_spoilt_in_bucket(const struct store *store, const struct undo_record *record,
                                        struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = open("/var/tmp", O_TMPFILE | O_RDWR | O_CLOEXEC, 0600);
    const char *path = path_of_fd(arena, fd);

    if (fd < 0)
        return error_system(err, "could not create a file in /var/tmp");
    TRY(ask(arena, store, "get", record->kept, path, NULL, err));
    TRY(spoil(fd, record->kind, err));
    return ask(arena, store, "put", record->name, path, NULL, err);
}

/* The spoilt one takes the object's name. */
static enum status put_spoilt(const struct store *store, const struct undo_record *record,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (store->files == NULL)
        return put_spoilt_in_bucket(store, record, err);
    const char *path = path_of(arena, store, record->name);
    OWNED_FD int fd = open(path, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_system(err, "could not create %s", path);
    TRY(copy_file(path_of(arena, store, record->kept), fd, err));
    return spoil(fd, record->kind, err);
}

static enum status keep(const struct store *store, const struct undo_record *record,
                        struct error *err)
{
    const char *own = strstr(record->kept, OBJECT_KEPT);
    enum status status = duplicate(store, record->name, record->claim, err);

    if (status == STATUS_OK)
        status = refuse_second(store, record->name, own, err);
    if (status == STATUS_CONFLICT && take_away(store, record->claim, NULL) != STATUS_OK)
        return status; /* the undo takes it away */
    /* from the object itself: the claim may have been made while somebody else's lay there */
    return status == STATUS_OK ? duplicate(store, record->name, record->kept, err) : status;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    const struct store store = store_of(context, record);

    TRY(keep(&store, record, err));
    KILL_POINT("inside-inject");
    TRY(take_away(&store, record->name, err));
    return choice_is(record->kind, "missing") ? STATUS_OK : put_spoilt(&store, record, err);
}

/* --- undo, observe ---------------------------------------------------------------------------- */

/* Whatever lies in its place now is ours, or the same object archived again. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    const struct store store = store_of(context, record);
    bool is_kept = false;

    TRY(exists(&store, record->kept, &is_kept, err));
    if (is_kept)
        TRY(move(&store, record->kept, record->name, err));
    KILL_POINT("inside-undo");
    return record->claim[0] == '\0' ? STATUS_OK : take_away(&store, record->claim, err);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const struct store store = store_of(context, record);
    bool is_kept = false, is_there = false;

    TRY(exists(&store, record->kept, &is_kept, err));
    TRY(exists(&store, record->name, &is_there, err));
    bool by_others = is_there == (strcmp(record->kind, "missing") == 0);
    observation_set(ret_observation,
                    !is_kept    ? EFFECT_ABSENT
                    : by_others ? EFFECT_PARTIAL
                                : EFFECT_ACTIVE,
                    json_pack("{s:s}", "object", record->name), "%s is %s", record->name,
                    !is_kept    ? "unchanged"
                    : by_others ? "modified by another process"
                                : record->kind);
    return STATUS_OK;
}

const struct fault fault_archive_object = {
    .abi = FAULT_ABI,
    .name = "archive.object",
    .summary = "remove, empty, truncate or damage one object in the archive",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "a missing or damaged object in the archive, and the copy of its original",
    .loses = "nothing, because the object is restored; a restore during the fault may fail or stop "
             "too early",
    .cost = COST_ARCHIVE,
    .application_data = "removes or damages an object of the archive until the undo restores it",
    .excludes = "archive-object",
    FAULT_TABLES,
    .manual = {.effect = "The cluster is not affected. The fault tests whether your monitoring or "
                         "a restore detects the damage.",
               .verified = "Ordeal reads the object back.",
               .requires = "The target must see the archive as a directory, or have the bucket's "
                           "key in the archiver's configuration file, without WALG_S3_SSE_C. With "
                           "WAL-G, it also needs that program.",
               .undo = "The object is restored from a copy beside it, NAME.ordeal-*.",
               .models = "a bucket's lifecycle rule, an interrupted upload, bit rot"},
    .example = {.target = "c1", .with = "object=segment kind=missing", .hold_ms = 2000},
    .needs = NEEDS_ARCHIVE,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
};

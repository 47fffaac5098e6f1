/* SPDX-License-Identifier: MIT */
/*
 * pgBackRest restores by its manifest, and fails if a file is missing or has another checksum.
 * WAL-G unpacks whichever tar parts it finds. So each backup in its chain of deltas must have all
 * parts that its list names: a file that lacks its base or an increment may exist all the same.
 * After the fetch, each file in the newest backup's list must exist.
 *
 * WAL-G is asked with the program and configuration of the fetch, which the policy has allowed, and
 * only to read. That works for any storage, and it encrypts neither sentinels nor lists.
 */
#include "agents/postgres/copy/backup_files.h"

#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agents/postgres/copy/tree.h"
#include "agents/postgres/copy/wal_g_list.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/os/program_output.h"

enum { DELTAS_MAX = 1000, OUTPUT_MAX = 1 << 30 };

#define FETCH "backup-fetch"
#define BACKUPS "basebackups_005/"
#define WORDS_OF(...) ((const char *const[]){__VA_ARGS__, NULL})

static enum status read_output(struct arena *arena, int fd, const char **ret_text,
                               struct error *err)
{
    off_t size = lseek(fd, 0, SEEK_END);

    if (size < 0 || size > OUTPUT_MAX)
        return error_set(err, STATUS_UNSUPPORTED, "the output of WAL-G is too large");
    char *text = arena_alloc(arena, (size_t) size + 1);
    if (pread(fd, text, (size_t) size, 0) != size)
        return error_system(err, "could not read the output of WAL-G");
    text[size] = '\0';
    *ret_text = text;
    return STATUS_OK;
}

/* A list of files can exceed what process_run() captures. */
static enum status ask(const struct backup_files *files, struct arena *arena,
                       const char *const *words, const char **ret_text, struct error *err)
{
    OWNED_FD int input = open("/dev/null", O_RDONLY | O_CLOEXEC);
    OWNED_FD int output = memfd_create("output", MFD_CLOEXEC);
    OWNED_FD int errors = memfd_create("errors", MFD_CLOEXEC);
    struct process process = {.pidfd = -1};
    struct texts argv = {0};
    int ended = 0;

    if (input < 0 || output < 0 || errors < 0)
        return error_system(err, "could not create a file for the output of WAL-G");
    for (size_t i = 0; strcmp(files->argv[i], FETCH) != 0; i++)
        LIST_ADD(arena, argv, files->argv[i]);
    for (; *words != NULL; words++)
        LIST_ADD(arena, argv, *words);
    LIST_ADD(arena, argv, NULL);
    TRY(process_start_on(
        &(struct process_spec){.argv = argv.items, .user = files->session->database.owner},
        (const int[]){input, output, errors}, &process, err));
    enum status status = process_reap(&process, files->deadline_ns, &ended, err);
    if (status != STATUS_OK) {
        process_kill(&process);
        return status;
    }
    TRY(read_output(arena, ended == 0 ? output : errors, ret_text, err));
    if (ended == 0)
        return STATUS_OK;
    error_set(err, STATUS_FAILED, "WAL-G failed");
    program_explain("", *ret_text, err);
    return STATUS_FAILED;
}

/* Several storages may each print it, and a system identifier can exceed a JSON integer. */
static enum status ask_json(const struct backup_files *files, struct arena *arena,
                            const char *const *words, const json_t **ret_json, struct error *err)
{
    const char *text = "";

    TRY(ask(files, arena, words, &text, err));
    json_t *json = json_loads(text, JSON_DISABLE_EOF_CHECK | JSON_DECODE_INT_AS_REAL, NULL);
    if (json == NULL)
        return error_set(err, STATUS_PROTOCOL, "the output of WAL-G is not JSON");
    *ret_json = json_own(arena, json);
    return STATUS_OK;
}

/* WAL-G lists the latest backup last. */
static enum status name_latest(struct backup_files *files, struct error *err)
{
    const json_t *list = NULL;

    TRY(ask_json(files, files->arena, WORDS_OF("backup-list", "--json"), &list, err));
    const char *name =
        json_text(json_array_get(list, json_array_size(list) - 1), "backup_name", "");
    if (strncmp(name, "base_", strlen("base_")) != 0)
        return error_set(err, STATUS_NOT_FOUND, "WAL-G lists no backup");
    files->name = name;
    return STATUS_OK;
}

struct stored_backup {
    const char *name, *base; /* of which it is a delta, or NULL */
    const char *list, *listing;
};

/*
 * STATUS_NOT_FOUND: it has no usable list. `st` reads only the first storage, unless it is given an
 * option that WAL-G 2 lacks.
 */
static enum status read_backup(const struct backup_files *files, struct arena *arena,
                               struct stored_backup *backup, struct error *err)
{
    const char *path = arena_printf(arena, BACKUPS "%s_backup_stop_sentinel.json", backup->name);
    const char *target = NULL;
    const json_t *sentinel = NULL;

    if (ask_json(files, arena, WORDS_OF("st", "cat", path), &sentinel, err) != STATUS_OK) {
        struct error second = {0};

        target = "--target=all";
        if (ask_json(files, arena, WORDS_OF("st", "cat", path, target), &sentinel, &second) !=
            STATUS_OK)
            return STATUS_FAILED;
        error_clear(err);
    }
    const char *base = json_text(sentinel, "DeltaFrom", NULL);
    backup->base = base != NULL ? arena_strdup(files->arena, base) : NULL;
    if (json_flag(sentinel, "FilesMetadataDisabled", false))
        return error_set(err, STATUS_NOT_FOUND,
                         "it has no list of files, because of WALG_WITHOUT_FILES_METADATA");
    path = arena_printf(arena, BACKUPS "%s/files_metadata.json", backup->name);
    if (ask(files, arena, WORDS_OF("st", "cat", path, target), &backup->list, err) != STATUS_OK) {
        path = arena_printf(arena, BACKUPS "%s/", backup->name);
        TRY(ask(files, arena, WORDS_OF("st", "ls", path, target), &backup->listing, err));
        return strstr(backup->listing, "files_metadata.json") != NULL
                   ? STATUS_FAILED
                   : error_set(err, STATUS_NOT_FOUND, "its files_metadata.json is missing");
    }
    if (!wal_g_list_is_usable(backup->list))
        return error_set(err, STATUS_NOT_FOUND, "its list of files is empty or invalid");
    path = arena_printf(arena, BACKUPS "%s/tar_partitions/", backup->name);
    return ask(files, arena, WORDS_OF("st", "ls", path, target), &backup->listing, err);
}

static void add_unchecked(struct backup_files *files, const char *backup, const char *reason)
{
    LIST_ADD(
        files->arena, files->unchecked,
        arena_printf(files->arena, "the files of backup %s were not checked: %s", backup, reason));
}

static enum status incomplete(const struct backup_files *files, const char *problem,
                              struct error *err)
{
    error_set(err, STATUS_FAILED, "backup %s is incomplete: %s", files->name, problem);
    error_hint(err, "Take a full backup. A delta of this one would be incomplete, too.");
    return STATUS_FAILED;
}

static enum status check_parts(struct backup_files *files, struct stored_backup *backup,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    bool is_newest = backup->name == files->name;
    struct error error = {0};

    enum status status = read_backup(files, is_newest ? files->arena : arena, backup, &error);
    if (status == STATUS_NOT_FOUND)
        add_unchecked(files, backup->name, error.message);
    else if (status != STATUS_OK)
        files->unread = arena_strdup(files->arena, error.message);
    if (status != STATUS_OK)
        return STATUS_OK; /* if the fetch fails as well, its error says more */
    if (is_newest)
        files->list = backup->list;
    else if (!wal_g_list_has_parts(backup->list))
        add_unchecked(files, backup->name, "its list of files names no tar parts");
    const char *lost = wal_g_list_lost_parts(arena, backup->list, backup->listing);
    if (lost == NULL)
        return STATUS_OK;
    return incomplete(files,
                      is_newest ? arena_printf(arena, "it lacks %s", lost)
                                : arena_printf(arena, "its base %s lacks %s", backup->name, lost),
                      err);
}

/* `operands` are the directory and the backup in files->argv. */
static enum status check_chain(struct backup_files *files, const char **operands, struct error *err)
{
    struct error error = {0};

    files->directory = operands[0];
    files->name = operands[1];
    if (strcmp(files->name, "LATEST") == 0 && name_latest(files, &error) != STATUS_OK) {
        files->unread = arena_strdup(files->arena, error.message);
        return STATUS_OK;
    }
    const char *next = operands[1] = files->name;
    for (int i = 0; next != NULL; i++) {
        struct stored_backup backup = {.name = next, .listing = ""};

        if (i > DELTAS_MAX)
            return error_set(err, STATUS_UNSUPPORTED, "backup %s is based on more than %d others",
                             files->name, DELTAS_MAX);
        TRY(check_parts(files, &backup, err));
        next = backup.base;
    }
    return STATUS_OK;
}

enum status backup_files_check_stored(struct backup_files *files, const char *const *argv,
                                      struct error *err)
{
    static const char set[] = "--set=";
    size_t count = 0;

    while (argv[count] != NULL)
        count++;
    files->argv = arena_array(files->arena, count + 1, sizeof *argv);
    memcpy(files->argv, argv, count * sizeof *argv);
    files->unchecked = (struct texts){0, arena_array(files->arena, 1, sizeof *argv)};
    files->name = "latest";
    for (size_t i = 1; i < count; i++) {
        if (strcmp(argv[i], FETCH) == 0 && i + 2 < count)
            return check_chain(files, &files->argv[i + 1], err);
        if (strncmp(argv[i], set, strlen(set)) == 0)
            files->name = argv[i] + strlen(set);
        if (strcmp(argv[i], "restore") == 0) /* pgBackRest */
            return STATUS_OK;
    }
    add_unchecked(files, files->name, "the archiver is unknown");
    return STATUS_OK;
}

enum status backup_files_check_fetched(const struct backup_files *files, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_ACTING struct acting acting = {0};

    if (files->unread != NULL)
        return error_set(err, STATUS_UNREACHABLE, "could not check the files of backup %s: %s",
                         files->name, files->unread);
    if (files->list == NULL)
        return STATUS_OK;
    TRY(acting_begin(files->session, &acting, err));
    const char *lost = wal_g_list_lost_files(arena, files->list, files->directory);
    return lost == NULL
               ? STATUS_OK
               : incomplete(files, arena_printf(arena, "the fetched copy lacks %s", lost), err);
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/owed_undo.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/run_lock.h"
#include "orchestrator/base/terminal.h"

const char *owed_undo_cluster(const struct topology *topology)
{
    return topology->url != NULL ? topology->url->url.text : topology->name;
}

const char *owed_undo_name(struct arena *arena, const struct owed_undo *undo)
{
    return terminal_plain(arena_printf(arena, "the undo of action %s%s%s (step %s of run %s)",
                                       undo->action, undo->node[0] != '\0' ? " on " : "",
                                       undo->node, undo->step, undo->run));
}

const char *const *owed_undo_environment(struct arena *arena, const struct owed_undo *undo)
{
    const char **variables = arena_array(arena, 4, sizeof *variables);

    variables[0] = arena_printf(arena, "ORDEAL_NODE=%s", undo->node);
    variables[1] = arena_printf(arena, "ORDEAL_PRIMARY=%s", undo->primary);
    variables[2] = arena_printf(arena, "ORDEAL_CANDIDATE=%s", undo->candidate);
    return variables;
}

/* ---- the files ---- */

/* The uid may come from any journal, so it must not lead out of the directory. */
static const char *file_name(struct arena *arena, const struct owed_undo *undo, const char *suffix)
{
    char *name = arena_printf(arena, "%s.%s", undo->uid, suffix);

    for (char *slash = name; (slash = strchr(slash, '/')) != NULL;)
        *slash = '_';
    return name;
}

/* "" without a state directory. */
static const char *state_path(struct arena *arena, const struct owed_undo *undo, const char *suffix)
{
    const char *directory = run_lock_directory(arena);

    return directory == NULL
               ? ""
               : arena_printf(arena, "%s/%s", directory, file_name(arena, undo, suffix));
}

static const char *mark_path(struct arena *arena, const struct owed_undo *undo,
                             const char *run_directory)
{
    return arena_printf(arena, "%s/actions/%s", run_directory, file_name(arena, undo, "undone"));
}

static bool exists(const char *path)
{
    return access(path, F_OK) == 0;
}

static enum status save(struct arena *arena, const struct owed_undo *undo, struct error *err)
{
    OWNED_JSON json_t *json = JSON_FROM(owed_undo, undo);

    if (run_lock_directory(arena) != NULL)
        return json_write_file(state_path(arena, undo, "owed"), json, err);
    error_set(err, STATUS_SYSTEM, "no directory can record %s", owed_undo_name(arena, undo));
    error_hint(err, "Set XDG_STATE_HOME to a directory that only you can write.");
    return STATUS_SYSTEM;
}

/* ---- the keeper ---- */

int owed_undo_begin(const struct owed_undo *undo, const char *run_directory)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int journal =
        open(arena_printf(arena, "%s/journal.ndjson", run_directory), O_RDONLY | O_CLOEXEC);
    struct error error = {0};

    if (journal >= 0)
        fdatasync(journal);
    if (save(arena, undo, &error) != STATUS_OK)
        return -1; /* the journal has it */
    OWNED_FD int lock = open(state_path(arena, undo, "owed"), O_RDWR | O_CLOEXEC);
    return lock >= 0 && flock(lock, LOCK_EX) == 0 ? take_fd(&lock) : -1;
}

void owed_undo_end(const struct owed_undo *undo, const char *run_directory)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error error = {0};

    if (json_write_text(mark_path(arena, undo, run_directory), "", &error) == STATUS_OK ||
        owed_undo_settle(undo, &error) != STATUS_OK)
        unlink(state_path(arena, undo, "owed"));
}

bool owed_undo_has_keeper(const struct owed_undo *undo)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = open(state_path(arena, undo, "owed"), O_RDONLY | O_CLOEXEC);

    return fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;
}

/* ---- the run directory ---- */

const struct event_action_undone *owed_undo_outcome(const struct owed_undo *undo,
                                                    const struct record *record)
{
    RECORD_EACH (record, action_undone, outcome)
        if (strcmp(outcome->uid, undo->uid) == 0)
            return outcome;
    return NULL;
}

bool owed_undo_is_open(const struct owed_undo *undo, const struct record *record)
{
    const struct event_action_undone *outcome = owed_undo_outcome(undo, record);

    return (outcome == NULL || !outcome->ok) &&
           !exists(mark_path(record->arena, undo, record->folder));
}

/* ---- the state directory ---- */

static enum status load(struct arena *arena, const char *path, struct owed_undo *ret_undo,
                        struct error *err)
{
    json_t *json = NULL;

    TRY(json_read_file(path, &json, err));
    return schema_load(arena, owed_undo_schema(), json_own(arena, json), path, false, ret_undo,
                       err);
}

static int newest_first(const void *one, const void *other)
{
    const struct owed_undo *a = one, *b = other;

    return (a->wall_ns < b->wall_ns) - (a->wall_ns > b->wall_ns);
}

static enum status list_paths(struct arena *arena, const char *path, struct texts *paths,
                              struct error *err)
{
    DIR *directory = opendir(path);

    if (directory == NULL)
        return error_system(err, "could not read directory %s", path);
    for (const struct dirent *entry; (entry = readdir(directory)) != NULL;)
        if (fnmatch("*.owed", entry->d_name, 0) == 0)
            LIST_ADD(arena, *paths, arena_printf(arena, "%s/%s", path, entry->d_name));
    closedir(directory);
    return STATUS_OK;
}

enum status owed_undos_list(struct arena *arena, const char *cluster, struct owed_undos *ret_undos,
                            struct error *err)
{
    const char *directory = run_lock_directory(arena);
    struct texts paths = {0};

    if (directory != NULL)
        TRY(list_paths(arena, directory, &paths, err));
    *ret_undos =
        (struct owed_undos){.items = arena_array(arena, paths.count, sizeof(struct owed_undo))};
    EACH (path, paths) {
        struct owed_undo undo = {0};
        enum status status = load(arena, *path, &undo, err);

        if (status == STATUS_OK && strcmp(undo.cluster, cluster) == 0)
            ret_undos->items[ret_undos->count++] = undo;
        if (status != STATUS_OK && exists(*path)) { /* otherwise its keeper has just ended */
            error_hint(err, "That file records an owed undo. Remove it once the action is undone.");
            return status;
        }
    }
    qsort(ret_undos->items, ret_undos->count, sizeof *ret_undos->items, newest_first);
    return STATUS_OK;
}

enum status owed_undo_settle(const struct owed_undo *undo, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = state_path(arena, undo, "owed");

    if (rename(path, state_path(arena, undo, "settled")) != 0)
        return error_system(err, "could not rename %s", path);
    return STATUS_OK;
}

enum status owed_undos_reconcile(const struct record *record, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    RECORD_EACH (record, action_owed, event) {
        const struct owed_undo *undo = &event->undo;

        /* In this order, since a keeper marks the run directory before it removes its file. */
        if (exists(state_path(arena, undo, "owed")) || !owed_undo_is_open(undo, record))
            continue;
        if (!exists(state_path(arena, undo, "settled")))
            TRY(save(arena, undo, err));
        else if (!record->complete)
            TRY(json_write_text(mark_path(arena, undo, record->folder), "", err));
    }
    return STATUS_OK;
}

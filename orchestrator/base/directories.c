/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/directories.h"

#include <dirent.h>
#include <errno.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/own_process.h"

const char *program_folder(void)
{
    static char folder[PATH_MAX];

    if (folder[0] == '\0' && own_program_beside(folder, sizeof folder, "", NULL) != STATUS_OK)
        return ".";
    size_t length = strlen(folder);
    if (length > 1 && folder[length - 1] == '/')
        folder[length - 1] = '\0';
    return folder;
}

/* From the program's directory: installed; in a source tree; copied to PREFIX/bin by hand. */
static const char *const shipped_roots[] = {"", "../", "../share/ordeal/", NULL};

bool is_readable_file(const char *path)
{
    struct stat about;

    return access(path, R_OK) == 0 && stat(path, &about) == 0 && !S_ISDIR(about.st_mode);
}

const char *shipped_file(struct arena *arena, const char *kind, const char *name)
{
    for (const char *const *root = shipped_roots; *root != NULL; root++) {
        const char *path =
            arena_printf(arena, "%s/%s%s%s.yaml", program_folder(), *root, kind, name);

        if (is_readable_file(path))
            return path;
    }
    return NULL;
}

static const char *const *names_after(struct arena *arena, const char *start)
{
    const char *prefix = strrchr(start, '/') + 1;
    const char *pattern = arena_printf(arena, "%s*.yaml", prefix);
    struct dirent **entries = NULL;
    int count =
        scandir(arena_strndup(arena, start, (size_t) (prefix - start)), &entries, NULL, alphasort);
    const char **names = arena_array(arena, count > 0 ? (size_t) count + 1 : 1, sizeof *names);

    for (int i = 0, found = 0; i < count; i++) {
        if (fnmatch(pattern, entries[i]->d_name, FNM_PERIOD) == 0) {
            const char *name = entries[i]->d_name + strlen(prefix);
            names[found++] = arena_strndup(arena, name, strcspn(name, "."));
        }
        free(entries[i]);
    }
    free(entries);
    return names;
}

const char *const *shipped_list(struct arena *arena, const char *kind)
{
    for (const char *const *root = shipped_roots;; root++) {
        const char *const *names =
            names_after(arena, arena_printf(arena, "%s/%s%s", program_folder(), *root, kind));

        if (names[0] != NULL || root[1] == NULL)
            return names;
    }
}

const char *shipped_names(struct arena *arena, const char *kind, const char *separator)
{
    const char *names = "";

    for (const char *const *name = shipped_list(arena, kind); *name != NULL; name++)
        names = arena_printf(arena, "%s%s%s", names, names[0] != '\0' ? separator : "", *name);
    return names;
}

static enum status make_parents(struct arena *arena, const char *path, struct error *err)
{
    char *copy = arena_strdup(arena, path);

    for (char *slash = strchr(copy + 1, '/'); slash != NULL; slash = strchr(slash + 1, '/')) {
        *slash = '\0';
        if (mkdir(copy, 0700) != 0 && errno != EEXIST)
            return error_system(err, "could not create %s", copy);
        *slash = '/';
    }
    return STATUS_OK;
}

static enum status want_empty(const char *path, struct error *err)
{
    OWNED_DIR DIR *folder = opendir(path);
    const struct dirent *entry;

    if (folder == NULL)
        return error_system(err, "could not open %s", path);
    while ((entry = readdir(folder)) != NULL) {
        if (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0)
            continue;
        error_set(err, STATUS_REFUSED, "the run directory %s is not empty", path);
        error_hint(
            err, "Choose another directory with -o. Ordeal never overwrites the results of a run.");
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

enum status files_check_unused(const char *wanted, struct error *err)
{
    return wanted != NULL && access(wanted, F_OK) == 0 ? want_empty(wanted, err) : STATUS_OK;
}

static const char *default_folder(struct arena *arena, const char *name)
{
    char wall[WALL_TEXT_SIZE];

    clock_wall_text(clock_wall_ns(), wall);
    return arena_printf(arena, "runs/%.4s%.2s%.2sT%.2s%.2s%.2s-%s", wall, wall + 5, wall + 8,
                        wall + 11, wall + 14, wall + 17, name);
}

/* Two runs in one second get a number each. */
static enum status make_unique(struct arena *arena, const char *path, const char **ret_path,
                               struct error *err)
{
    const char *candidate = path;

    for (int i = 2; i < 100; i++) {
        if (mkdir(candidate, 0700) == 0) {
            *ret_path = candidate;
            return STATUS_OK;
        }
        if (errno != EEXIST)
            break;
        candidate = arena_printf(arena, "%s-%d", path, i);
    }
    return error_system(err, "could not create %s", candidate);
}

/* It fails in another user's directory, where the modes of the files still protect them. */
void files_make_private(const char *folder)
{
    (void) chmod(folder, 0700);
}

enum status files_outer_folder(struct arena *arena, const char *wanted, const char *name,
                               const char **ret_folder, struct error *err)
{
    const char *path = wanted != NULL ? wanted : default_folder(arena, name);

    TRY(make_parents(arena, path, err));
    if (wanted == NULL)
        return make_unique(arena, path, ret_folder, err);
    if (mkdir(path, 0700) != 0 && errno != EEXIST)
        return error_system(err, "could not create %s", path);
    *ret_folder = path;
    TRY(want_empty(path, err));
    files_make_private(path);
    return STATUS_OK;
}

enum status files_run_folder(struct arena *arena, const char *wanted, const char *name,
                             const char **ret_folder, struct error *err)
{
    static const char *const inner[] = {"ledger", "nodes", "samples"};
    const char *folder = NULL;
    enum status status = files_outer_folder(arena, wanted, name, &folder, err);

    for (size_t i = 0; status == STATUS_OK && i < countof(inner); i++) {
        const char *path = arena_printf(arena, "%s/%s", folder, inner[i]);
        if (mkdir(path, 0700) != 0)
            status = error_system(err, "could not create %s", path);
    }
    if (status == STATUS_OK)
        *ret_folder = folder;
    return status;
}

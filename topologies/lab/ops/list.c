/* SPDX-License-Identifier: MIT */
/* Which labs there are. */
#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "topologies/lab/lab.h"
#include "topologies/lab/state.h"

enum { LABS_MAX = 256 };

static bool is_wanted(const char *name, bool only_up)
{
    struct lab_state state = {0};

    if (lab_check_name(name, NULL) != STATUS_OK)
        return false;
    return !only_up || (state_read(name, &state, NULL) == STATUS_OK && state.up);
}

enum status lab_list(struct arena *arena, bool only_up, const char ***ret_names, size_t *ret_count,
                     struct error *err)
{
    const char **names = arena_array(arena, LABS_MAX, sizeof(char *));
    size_t count = 0;
    OWNED_DIR DIR *folder = opendir(LAB_ROOT);

    if (folder == NULL && errno != ENOENT)
        return error_system(err, "could not open " LAB_ROOT);
    for (struct dirent *entry = folder != NULL ? readdir(folder) : NULL;
         entry != NULL && count < LABS_MAX; entry = readdir(folder))
        if (is_wanted(entry->d_name, only_up))
            names[count++] = arena_strdup(arena, entry->d_name);
    if (count > 1)
        qsort(names, count, sizeof(char *), text_compare);
    *ret_names = names;
    *ret_count = count;
    return STATUS_OK;
}

bool lab_owns(const struct topology *topology)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *network = topology->control.network_namespace, **names = NULL;
    size_t count = 0;

    if (network == NULL || strcmp(topology->kind, "lab") != 0 ||
        lab_list(arena, true, &names, &count, NULL) != STATUS_OK)
        return false;
    for (size_t i = 0; i < count; i++) {
        struct lab_state state = {0};

        if (state_read(names[i], &state, NULL) == STATUS_OK &&
            strcmp(network, arena_printf(arena, LAB_NETWORK, (int) state.supervisor.pid)) == 0)
            return true;
    }
    return false;
}

static enum status none_found(struct error *err)
{
    if (geteuid() == 0) {
        error_set(err, STATUS_NOT_FOUND, "no lab is up");
        error_hint(err, "Start one with \"ordeal lab up\", or specify a topology with -t.");
    } else {
        error_set(err, STATUS_NOT_FOUND, "no lab is up that this user can reach");
        error_hint(err, "Specify a topology with -t. To start or use a lab, run Ordeal as root.");
    }
    return STATUS_NOT_FOUND;
}

enum status lab_find_name(struct arena *arena, bool only_up, const char **ret_name,
                          struct error *err)
{
    const char **names = NULL;
    size_t count = 0;

    TRY(lab_list(arena, only_up, &names, &count, err));
    if (count == 1) {
        *ret_name = names[0];
        return STATUS_OK;
    }
    if (count == 0)
        return none_found(err);
    error_set(err, STATUS_CONFLICT, "%zu labs exist: %s, %s%s", count, names[0], names[1],
              count > 2 ? " ..." : "");
    error_hint(err, "Select one with --name, or its topology with -t.");
    return STATUS_CONFLICT;
}

enum status lab_find_up(struct arena *arena, const char **ret_topology_path, struct error *err)
{
    const char *name = NULL;

    TRY(lab_find_name(arena, true, &name, err));
    *ret_topology_path = lab_path(arena, name, "topology.yaml");
    return STATUS_OK;
}

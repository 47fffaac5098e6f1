/* SPDX-License-Identifier: MIT */
#include "topologies/archive/requests.h"

#include "lib/base/owned.h"
#include "lib/data/json.h"

static const char scanned[] = "ordeal-archived", restored[] = "ordeal-restored";

const struct topology_node *archiver_reader(const struct topology *topology)
{
    const struct topology_node *node = topology_first(topology, ROLE_ARCHIVE);

    return node != NULL ? node : topology_first(topology, ROLE_CLIENT);
}

static const char *in_scratch(struct arena *arena, const struct topology *topology,
                              const char *name)
{
    const char *scratch = topology->archive.scratch;

    return arena_printf(arena, "%s/%s", scratch != NULL ? scratch : "/var/tmp", name);
}

struct archive_use archiver_use_aside(struct arena *arena, const struct topology *topology,
                                      const char *backup)
{
    struct archive_use use = archiver_use(topology);

    use.data = in_scratch(arena, topology, restored);
    use.backup = backup;
    return archiver_latest(use.archiver, use);
}

json_t *archiver_scan_files(const struct topology *topology)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = archiver_use(topology);
    const char *below = archiver_text(arena, use.archiver->wal_folder, &use);

    if (topology->archive.files != NULL)
        return json_pack("{s:s}", "folder",
                         arena_printf(arena, "%s/%s", topology->archive.files, below));
    return json_pack("{s:s, s:[s, s, s]}", "folder", in_scratch(arena, topology, scanned), "store",
                     use.archiver->name, archiver_store_config(&use), below);
}

/* A restore_command that leaves the working directories of the node's own server alone. */
static const char *restore_command_in(struct arena *arena, const struct archive_use *use,
                                      const char *directory)
{
    return arena_printf(arena, "%s%s", archiver_command(arena, use->archiver->restore_command, use),
                        archiver_command(arena, use->archiver->restore_aside,
                                         &(struct archive_use){.data = directory}));
}

json_t *archiver_scan_fetched(const struct topology *topology)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct archive_use use = archiver_use(topology);
    const struct archiver *archiver = use.archiver;
    const char *folder = in_scratch(arena, topology, scanned);

    return json_pack(
        "{s:s, s:s+, s:i}", "folder", folder, "fetch", restore_command_in(arena, &use, folder),
        archiver->no_prefetch != NULL ? archiver->no_prefetch : "", "missing", archiver->missing);
}

json_t *archiver_restore(const struct topology *topology, const struct archive_use *use)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *const *libraries = topology->archive.restore_libraries;

    return json_pack("{s:o, s:s, s:s, s:o*}", "argv", archiver_argv_aside(use), "data", use->data,
                     "restore_command", restore_command_in(arena, use, use->data), "libraries",
                     libraries != NULL ? json_from_argv(libraries) : NULL);
}

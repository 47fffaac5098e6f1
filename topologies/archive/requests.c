/* SPDX-License-Identifier: MIT */
#include "topologies/archive/requests.h"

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

struct archive_scan_request archiver_scan_files(struct arena *arena,
                                                const struct topology *topology)
{
    const struct archive_use use = archiver_use(topology);
    const char *below = archiver_text(arena, use.archiver->wal_folder, &use);

    if (topology->archive.files != NULL)
        return (struct archive_scan_request){
            .folder = arena_printf(arena, "%s/%s", topology->archive.files, below)};
    struct archive_scan_request request = {.folder = in_scratch(arena, topology, scanned)};
    LIST_ADD(arena, request.store, use.archiver->name);
    LIST_ADD(arena, request.store, archiver_store_config(&use));
    LIST_ADD(arena, request.store, below);
    return request;
}

struct archive_list_request archiver_list_files(struct arena *arena,
                                                const struct topology *topology)
{
    const struct archive_scan_request scan = archiver_scan_files(arena, topology);

    return (struct archive_list_request){.store = scan.store,
                                         .folder = scan.store.count == 0 ? scan.folder : NULL};
}

struct archive_list_request archiver_list_wal(struct arena *arena, const struct topology *topology)
{
    const struct archive_use use = archiver_use(topology);

    return (struct archive_list_request){
        .argv = texts_of_json(arena, archiver_argv(use.archiver->list_wal, &use))};
}

/* A restore_command that leaves the working directories of the node's own server alone. */
static const char *restore_command_in(struct arena *arena, const struct archive_use *use,
                                      const char *directory)
{
    return arena_printf(arena, "%s%s", archiver_command(arena, use->archiver->restore_command, use),
                        archiver_command(arena, use->archiver->restore_aside,
                                         &(struct archive_use){.data = directory}));
}

struct archive_scan_request archiver_scan_fetched(struct arena *arena,
                                                  const struct topology *topology)
{
    const struct archive_use use = archiver_use(topology);
    const struct archiver *archiver = use.archiver;
    const char *folder = in_scratch(arena, topology, scanned);

    return (struct archive_scan_request){
        .folder = folder,
        .fetch = arena_printf(arena, "%s%s", restore_command_in(arena, &use, folder),
                              archiver->no_prefetch != NULL ? archiver->no_prefetch : ""),
        .missing = KNOWN(archiver->missing)};
}

struct archive_restore_request archiver_restore(struct arena *arena,
                                                const struct topology *topology,
                                                const struct archive_use *use)
{
    return (struct archive_restore_request){
        .argv = texts_of_json(arena, archiver_argv_aside(use)),
        .data = use->data,
        .restore_command = restore_command_in(arena, use, use->data),
        .libraries = texts_of_argv(topology->archive.restore_libraries)};
}

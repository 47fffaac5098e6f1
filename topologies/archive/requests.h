/* SPDX-License-Identifier: MIT */
/*
 * The parameters of the agent's archive methods that a topology determines. A run sends them, and
 * the list `allow` of a node's policy is derived from them. The other members are zero.
 */
#ifndef ORDEAL_TOPOLOGIES_ARCHIVE_REQUESTS_H
#define ORDEAL_TOPOLOGIES_ARCHIVE_REQUESTS_H

#include "lib/protocol/protocol.h"
#include "topologies/archive/archiver.h"
#include "topologies/topology.h"

/* The node that reads the repository and restores from it, or NULL. */
const struct topology_node *archiver_reader(const struct topology *topology);
/* For a copy of that backup in the scratch directory; NULL or "": of the latest. */
struct archive_use archiver_use_aside(struct arena *arena, const struct topology *topology,
                                      const char *backup);

/* archive.scan of the files: in a directory that the node sees, or copied there from a bucket. */
struct archive_scan_request archiver_scan_files(struct arena *arena,
                                                const struct topology *topology);
/* archive.list of the same files, and through the archiver. */
struct archive_list_request archiver_list_files(struct arena *arena,
                                                const struct topology *topology);
struct archive_list_request archiver_list_wal(struct arena *arena, const struct topology *topology);
/* archive.scan of what restore_command fetches. */
struct archive_scan_request archiver_scan_fetched(struct arena *arena,
                                                  const struct topology *topology);
/* archive.restore, with a `use` from archiver_use_aside(). */
struct archive_restore_request archiver_restore(struct arena *arena,
                                                const struct topology *topology,
                                                const struct archive_use *use);

#endif

/* SPDX-License-Identifier: MIT */
/* Where `ordeal` finds its own files, and where it puts those of a run. */
#ifndef ORDEAL_ORCHESTRATOR_BASE_DIRECTORIES_H
#define ORDEAL_ORCHESTRATOR_BASE_DIRECTORIES_H

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* The directory of this program; ordeald, topologies and scenarios are found from there. */
const char *program_folder(void);
/*
 * Make a run directory with its folders: `wanted` (refused when it is not empty), or
 * runs/TIME-NAME. A part of a profile or of repeats lies in the `wanted` of the whole.
 */
MUST_CHECK enum status files_run_folder(struct arena *arena, const char *wanted, const char *name,
                                        const char **ret_folder, struct error *err);
/* The same without the folders of a run: what repeats and profiles put theirs into. */
MUST_CHECK enum status files_outer_folder(struct arena *arena, const char *wanted, const char *name,
                                          const char **ret_folder, struct error *err);

#endif

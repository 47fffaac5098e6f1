/* SPDX-License-Identifier: MIT */
/* Where `ordeal` finds its own files, and where it puts those of a run. */
#ifndef ORDEAL_ORCHESTRATOR_BASE_DIRECTORIES_H
#define ORDEAL_ORCHESTRATOR_BASE_DIRECTORIES_H

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* The directory of this program, without symbolic links; the other programs are there too. */
const char *program_folder(void);

/* The files that come with Ordeal, in a source tree or installed. */
#define SHIPPED_SCENARIOS "scenarios/"
#define SHIPPED_LABS "topologies/lab-"

/* The path of the shipped file KIND NAME ".yaml"; NULL if there is none. */
const char *shipped_file(struct arena *arena, const char *kind, const char *name);
/* The names of all shipped files of a kind, sorted and NULL-terminated; and joined. */
const char *const *shipped_list(struct arena *arena, const char *kind);
const char *shipped_names(struct arena *arena, const char *kind, const char *separator);
/* Whether an argument is the path of a file rather than a name. A directory does not count. */
bool is_readable_file(const char *path);

/*
 * Make a run directory with its folders: `wanted` (refused when it is not empty), or
 * runs/TIME-NAME. A part of a profile or of repeats lies in the `wanted` of the whole.
 */
enum status files_run_folder(struct arena *arena, const char *wanted, const char *name,
                             const char **ret_folder, struct error *err);
/* The same without the folders of a run: what repeats and profiles put theirs into. */
enum status files_outer_folder(struct arena *arena, const char *wanted, const char *name,
                               const char **ret_folder, struct error *err);
/* Refuses what those two would refuse as not empty, and creates nothing. `wanted` may be NULL. */
enum status files_check_unused(const char *wanted, struct error *err);
/* Closes a directory of results that was there already to other users. */
void files_make_private(const char *folder);

#endif

/* SPDX-License-Identifier: MIT */
/* Where pgbench is on this node, and its command line for a load. */
#ifndef ORDEAL_AGENTS_USERLOAD_PGBENCH_H
#define ORDEAL_AGENTS_USERLOAD_PGBENCH_H

#include "agents/userload/spec.h"

/*
 * The first one that `account` can run: in `bin`, in `search_path` (either may be NULL), or in the
 * directories of Debian's and RHEL's packages.
 */
enum status pgbench_find(struct arena *arena, const char *bin, const char *search_path,
                         const char *account, const char **ret_program, const char **ret_version,
                         struct error *err);
/* The file of a script, in the working directory. pgbench names it in syntax errors. */
const char *pgbench_script_file(struct arena *arena, const struct pgbench_spec *spec, size_t index);
const char *const *pgbench_argv(struct arena *arena, const char *program,
                                const struct pgbench_spec *spec, const char *database);

#endif

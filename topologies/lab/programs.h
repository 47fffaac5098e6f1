/* SPDX-License-Identifier: MIT */
/* The versions of PostgreSQL and of the HA manager that a lab runs, and where they are. */
#ifndef ORDEAL_TOPOLOGIES_LAB_PROGRAMS_H
#define ORDEAL_TOPOLOGIES_LAB_PROGRAMS_H

#include "topologies/lab/lab.h"

/* The directory with the server of that version: a package's, else that of make; or NULL. */
const char *lab_postgres_find(struct arena *arena, int version);
/* The newest major version among the host's packages, else among those of make; 0 without any. */
int lab_postgres_default(struct arena *arena);
/* --postgres: replaces the lab file's version, and its `bin` if that may be of another version. */
enum status lab_postgres_choose(struct arena *arena, struct lab_spec *spec, const char *version,
                                struct error *err);
/* --upgrade-to */
enum status lab_postgres_choose_upgrade(struct arena *arena, struct lab_spec *spec,
                                        const char *version, struct error *err);
enum status lab_manager_choose(struct lab_spec *spec, const char *version, struct error *err);
/* Of a lab with a daemon: the target of make that installs it, and its command. */
const char *lab_manager_package(struct arena *arena, const struct lab_spec *spec);
const char *const *lab_manager_argv(struct arena *arena, const struct lab_spec *spec);

#endif

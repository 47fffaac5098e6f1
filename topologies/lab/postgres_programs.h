/* SPDX-License-Identifier: MIT */
/* The major versions of PostgreSQL that a lab can run, and where this host has their programs. */
#ifndef ORDEAL_TOPOLOGIES_LAB_POSTGRES_PROGRAMS_H
#define ORDEAL_TOPOLOGIES_LAB_POSTGRES_PROGRAMS_H

#include "topologies/lab/lab.h"

/* The directory with the server of that version: Debian's, else that of make; NULL if neither. */
const char *lab_postgres_find(struct arena *arena, int version);
/* --postgres: replaces the lab file's version, and its `bin` if that is of another version. */
MUST_CHECK enum status lab_postgres_choose(struct lab_spec *spec, const char *version,
                                           struct error *err);

#endif

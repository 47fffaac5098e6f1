/* SPDX-License-Identifier: MIT */
/*
 * Can this host hold that lab? Asked before anything is changed.
 */
#ifndef ORDEAL_TOPOLOGIES_LAB_PREFLIGHT_H
#define ORDEAL_TOPOLOGIES_LAB_PREFLIGHT_H

#include "lib/os/cgroup.h"
#include "topologies/lab/lab.h"

/* STATUS_REFUSED, STATUS_UNSUPPORTED or STATUS_EXISTS with a remedy. */
enum status lab_preflight(const struct lab_spec *spec, const struct lab_programs *programs,
                          struct error *err);
int64_t preflight_available_memory(void); /* of this host, in bytes; 0: not known */
/* "memory" or "disk": what the lab file says, or the first of them that can be with "auto". */
const char *preflight_storage(const struct lab_spec *spec, int64_t available_bytes,
                              enum cgroup_version version);
/* Parts of it that a test can ask with figures of its own. */
enum status preflight_memory(const struct lab_spec *spec, int64_t available_bytes,
                             struct error *err);
enum status preflight_disk(const struct lab_spec *spec, int64_t free_bytes, struct error *err);

/* Which archiver the lab has, and where its program is, as far as that can be found. */
void preflight_archiver(struct arena *arena, struct lab_spec *spec);

#endif

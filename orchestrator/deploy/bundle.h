/* SPDX-License-Identifier: MIT */
/* The agent's programs with every library that they need, except the C library. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_BUNDLE_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_BUNDLE_H

#include "orchestrator/deploy/payload.h"
#include "topologies/topology.h"

struct bundle {
    struct payloads files;
    const char *machine; /* as uname -m prints it */
    int glibc_minor;     /* the files need glibc 2.N or later */
    const char *glibc_needed_by;
};

/*
 * Takes the programs that this topology needs from `directory`, or from beside this program if that
 * is NULL. Their libraries are those in its subdirectory lib if it has one, or else this host's.
 * Without a topology, it takes all programs.
 */
enum status bundle_collect(struct arena *arena, const struct topology *topology,
                           const char *directory, struct bundle *ret_bundle, struct error *err);
/* Writes a new directory from which bundle_collect() takes the same files on any host. */
enum status bundle_save(struct arena *arena, const struct bundle *bundle, const char *directory,
                        struct error *err);
/* Can it run on a host with this `uname -m` and `getconf GNU_LIBC_VERSION` ("": not glibc)? */
enum status bundle_check_host(const struct bundle *bundle, const char *machine, const char *libc,
                              struct error *err);

#endif

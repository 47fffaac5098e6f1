/* SPDX-License-Identifier: MIT */
/*
 * state.json: what a certification began with, and the hash of each run that is final. With it, a
 * certification resumes only on the same cluster and with all of its earlier results.
 */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_STATE_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_STATE_H

#include <time.h>

#include "orchestrator/certificate/documents.h"
#include "orchestrator/certificate/entry.h"
#include "orchestrator/doctor/doctor.h"

struct state {
    struct arena *arena;
    const char *directory;
    bool resumed;   /* the file existed */
    bool upgrading; /* another version began it, and its runs may be outdated */
    time_t started;
    const char *topology_sha256, *profile_sha256; /* keyed: their commands may hold secrets */
    struct saved_state saved; /* as it was loaded, or first saved by state_take_cluster() */
    json_t *runs;             /* the hash of each final run, by its directory */
    json_t *unfinished; /* scenario and reason of each run that was repeated, by its directory */
};

/*
 * Makes or opens the directory, and locks it for as long as the arena lives. STATUS_REFUSED if it
 * holds anything but a certification of this topology and profile, with its runs unchanged. The
 * profile may differ after an upgrade.
 */
enum status state_open(struct arena *arena, const char *directory, const struct topology *topology,
                       const struct profile *profile, struct state *ret_state, struct error *err);
/*
 * Records the cluster of a new certification, or compares it with the recorded one. STATUS_REFUSED
 * if it has changed, or if no run could begin on it.
 */
enum status state_take_cluster(struct state *state, const struct diagnosis *diagnosis,
                               struct error *err);
/* Makes the run in that directory, which is relative, final. Sets the entry's directory and hash.
 */
enum status state_keep_run(struct state *state, const char *run, struct entry *entry,
                           struct error *err);
/* Moves a run that has not failed out of the way of its repetition. */
enum status state_set_aside(struct state *state, const char *run, const struct entry *entry,
                            struct error *err);
const char *state_path(const struct state *state, const char *relative);
/* The directory of a certification's runs; any other directory is returned as it is. */
const char *state_runs(struct arena *arena, const char *directory);
/* The cluster of a certification, given its directory or that of its runs; else empty. */
struct values state_description(struct arena *arena, const char *directory);
/* Does this directory belong to a certification, which has signed its files or will? */
bool state_holds(const char *directory);

#endif

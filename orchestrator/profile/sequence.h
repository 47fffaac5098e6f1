/* SPDX-License-Identifier: MIT */
/*
 * The runs of a profile or of repeats, one after the other, each in a directory below that of the
 * whole.
 *
 *     struct sequence sequence = sequence_of_profile(arena, profile, 0, folder);
 *     status = sequence_run(&sequence, &options, err);
 */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_SEQUENCE_H
#define ORDEAL_ORCHESTRATOR_PROFILE_SEQUENCE_H

#include "orchestrator/profile/part.h"

struct sequence {
    struct arena *arena;
    const char *name, *folder;
    const struct profile *profile; /* NULL: repeats of one scenario */
    size_t wanted, count;          /* runs that are planned, and done */
    const struct planned_part *planned;
    struct part *parts;
    int exit_code; /* of the whole */
};

struct sequence_options {
    /* Gives the options of a run; the sequence adds its directory, position and delay. */
    enum status (*prepare)(void *argument, const struct scenario *scenario,
                           struct engine_options *ret_options, struct error *err);
    void *argument;
};

/* `times` is that of --repeat, or 0: as each scenario says. `folder` exists. */
struct sequence sequence_of_profile(struct arena *arena, const struct profile *profile,
                                    int64_t times, const char *folder);
struct sequence sequence_of_repeats(struct arena *arena, const struct scenario *scenario,
                                    int64_t times, const char *folder);
/* The directory of a planned run. */
const char *sequence_run_folder(const struct sequence *sequence, size_t index);
/*
 * Does the runs from `count` on, until one ends all, and writes the reports of the whole. After an
 * error, too, `count`, `parts` and `exit_code` say what was done.
 */
MUST_CHECK enum status sequence_run(struct sequence *sequence,
                                    const struct sequence_options *options, struct error *err);
/* The exit code for an error, unless a run had found something worse. */
int sequence_exit_code_with(int exit_code, const struct error *err);

#endif

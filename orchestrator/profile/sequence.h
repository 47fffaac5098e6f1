/* SPDX-License-Identifier: MIT */
/*
 * The runs of a profile or of repeats, one after the other, each in a directory below that of the
 * whole.
 *
 *     struct sequence sequence = sequence_of_profile(arena, profile, 0, folder);
 *     status = sequence_run(&sequence, &options, err);
 *
 * It is also all that the reports of several runs show (sequence_reports.h), and sequence_load()
 * makes it again from the directory.
 */
#ifndef ORDEAL_ORCHESTRATOR_PROFILE_SEQUENCE_H
#define ORDEAL_ORCHESTRATOR_PROFILE_SEQUENCE_H

#include "orchestrator/profile/archive_span.h"
#include "orchestrator/profile/part.h"

struct sequence {
    struct archive_span archive; /* of a loaded one, only the report */
    bool members_sound;          /* as in struct engine_options */
    int64_t kept_table_bytes;    /* of the load in a certification, which must drop it; or 0 */
    struct arena *arena;
    const char *name, *title, *folder;  /* title may be NULL */
    bool repeats;                       /* of one scenario; else it is a profile */
    size_t wanted, count;               /* runs that are planned, and done */
    const struct planned_part *planned; /* NULL if it was loaded */
    struct part *parts;                 /* those that are not done have only a name and a folder */
    int exit_code;                      /* of the whole */
    const char *reason;                 /* for it, if no run gives it; else NULL */
    const char *recorded_verdict;       /* of the whole, if runs.json has another; else NULL */
    bool unrecorded;                    /* it was loaded from a directory without runs.json */
    struct values description;          /* of the cluster, if a certificate has one for all runs */
    const struct baseline *baseline;    /* only in a report that is printed with --baseline */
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
enum status sequence_run(struct sequence *sequence, const struct sequence_options *options,
                         struct error *err);
/*
 * Does only the preflight of each run, in a temporary directory, and gives each part its verdict,
 * reason and exit code. It ends at a refusal that would meet every scenario.
 */
enum status sequence_dry_run(struct sequence *sequence, const struct sequence_options *options,
                             struct error *err);
/* Does the run `count`, and counts it. */
enum status sequence_run_next(struct sequence *sequence, const struct sequence_options *options,
                              struct error *err);
/* After the last run. STATUS_ABORTED after a signal; what it finds is no error. */
enum status sequence_check_archive(struct sequence *sequence,
                                   const struct sequence_options *options, struct error *err);
/* Every report of a profile or of repeats is written here, and runs.json unless it was loaded. */
enum status sequence_write_reports(const struct sequence *sequence, struct error *err);
/* Writes runs.json. */
enum status sequence_record(const struct sequence *sequence, struct error *err);

/* Whether a directory is that of a profile or of repeats. */
bool sequence_is_in(const char *folder);
/* The directory of the last run that began in it; NULL if there is none, or it is itself a run. */
const char *sequence_last_run(struct arena *arena, const char *folder);
/* Evaluates every run again. `rewrite`: and writes its reports. */
enum status sequence_load(struct arena *arena, const char *folder, bool rewrite,
                          struct sequence *ret_sequence, struct error *err);

/* The exit code that follows from the runs that are done, and from the archive. */
int sequence_worst(const struct sequence *sequence);
/* The main reason for the exit code of the whole. */
const char *sequence_reason(const struct sequence *sequence);
/* Of the Ordeal that recorded the runs; this one's if none was evaluated. */
const char *sequence_version(const struct sequence *sequence);
/* The exit code for an error, unless a run had found something worse. */
int sequence_exit_code_with(int exit_code, const struct error *err);

#endif

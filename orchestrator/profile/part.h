/* SPDX-License-Identifier: MIT */
/*
 * One run of a profile, of repeats or of a comparison: what its result.json says, and the table of
 * all of them.
 *
 *     part_run(arena, &options, "runs/twice/01", &part, &result, err);
 *     part_read(arena, &part, &ret_result);
 *     ...
 *     part_table(parts, count, &text);
 */
#ifndef ORDEAL_ORCHESTRATOR_PART_H
#define ORDEAL_ORCHESTRATOR_PART_H

#include <jansson.h>
#include <stdbool.h>
#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"
#include "orchestrator/engine/engine.h"

struct figure {
    bool known;
    double ms;
};

/* What one fault did to one node, by its own measure. */
struct part_fault {
    const char *fault, *target, *state, *text;
};

struct part {
    const char *name, *folder, *verdict;
    const char *skipped; /* why an optional scenario was not done, or NULL */
    int exit_code;
    bool interrupted; /* no further part is begun */
    double seconds;
    struct figure outage, failover, resolution; /* resolution: of the outage and the failover */
    struct figure recovery;                     /* until every member was back */
    bool uninterrupted; /* no outage above the resolution: `outage` is the longest gap */
    bool has_lost;
    int64_t lost;
    size_t fault_count;
    const struct part_fault *faults;
    const char *restored; /* what came back from the archive, in words; NULL: nothing was asked */
    /* {took_ms, lost, unarchived?}, the last two {transactions, bytes, ms}; NULL: none came back */
    const json_t *restore;
};

/*
 * Of several runs, the worst last; what is not in the list counts as worse than all. What one run
 * found is not hidden by another that never began, or was ended.
 */
int part_rank(int exit_code);
/* The operator's end, a guard's, or an unclean node: nothing begins after it. */
bool part_ends_all(const struct part *part);
/*
 * Do a run into `folder`, which it makes. options->folder is not used, and nothing goes to stdout.
 * How it ended is in `part`, also where the run could not be recorded.
 */
MUST_CHECK enum status part_run(struct arena *arena, const struct engine_options *options,
                                const char *folder, struct part *part,
                                struct engine_result *ret_result, struct error *err);
/*
 * Fill in what <folder>/result.json says. Verdict "unknown" when there is none. The caller owns
 * `ret_result`, which is NULL then.
 */
void part_read(struct arena *arena, struct part *part, json_t **ret_result);
/* At most 100 columns wide. */
void part_table(const struct part *parts, size_t count, struct buffer *text);
/* A list of objects, a part each; the caller owns it. */
json_t *part_json(const struct part *parts, size_t count);

#endif

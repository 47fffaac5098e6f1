/* SPDX-License-Identifier: MIT */
/* `ordeal explore`: runs drawn schedules until a check fails, and shrinks that schedule. */
#ifndef ORDEAL_ORCHESTRATOR_EXPLORE_EXPLORATION_H
#define ORDEAL_ORCHESTRATOR_EXPLORE_EXPLORATION_H

#include "orchestrator/explore/coverage.h"
#include "orchestrator/explore/schedule.h"

struct exploration_options {
    struct arena *arena;
    struct engine_options run; /* for each run; its seed is that of the exploration */
    const char *directory;     /* empty */
    const char *session;       /* the name under which it asks the agents between runs */
    const char *const *faults; /* patterns; NULL: all */
    int64_t duration_ms, repeats;
    bool beyond_quorum;
    /* Sessions with every node. */
    enum status (*connect)(const struct exploration_options *options, struct cluster **ret_cluster,
                           struct error *err);
};

/* A schedule, and the check that failed in a run of it. */
struct finding {
    struct schedule schedule;
    const char *check, *text, *run; /* run: its directory */
};

struct exploration {
    struct arena *arena;
    const struct exploration_options *options;
    const struct catalog *catalog;
    const char *const *checks;
    struct coverage coverage;
    int64_t began_ns;
    size_t runs;                            /* also those for shrinking */
    size_t schedules, passed, inconclusive; /* of the search */
    size_t unfit_in_a_row;         /* the last runs, if waiting cannot lift their refusal */
    struct finding found, minimal; /* `check` is NULL until there is one */
    int64_t found_ms;
    bool shrunk; /* no single fault can be removed from `minimal` */
    int64_t repeated, reproduced;
    struct error ending; /* why it ended early; its code is STATUS_OK otherwise */
    const char *damage;  /* that a check has found, or NULL */
    bool unrestored;     /* the cluster needs attention */
};

/* An error means that nothing was done. All else is in `self`. */
enum status exploration_run(const struct exploration_options *options, struct exploration *self,
                            struct error *err);
/* Writes a schedule as a scenario in the exploration's directory. */
enum status exploration_write(const struct exploration *self, const struct schedule *schedule,
                              const char *file, const char *title, const char *description,
                              struct error *err);
const char *exploration_path(const struct exploration *self, const char *file);
/* These set `ending` and return false. After a run, to give up means that the cluster is not
 * restored. */
bool exploration_interrupted(struct exploration *self);
bool exploration_give_up(struct exploration *self, const char *why);

int exploration_exit_code(const struct exploration *self);
void exploration_text(const struct exploration *self, struct buffer *out);
/* The caller owns it. */
json_t *exploration_json(const struct exploration *self);

#define EXPLORATION_FOUND "found.yaml"
#define EXPLORATION_MINIMAL "minimal.yaml"

#endif

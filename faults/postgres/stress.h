/* SPDX-License-Identifier: MIT */
/*
 * Stresses of PostgreSQL from the inside: sessions that repeat SQL in a schema of the fault's own,
 * and one that samples what the server makes of it.
 *
 * A fault of this kind is two functions: a stress_plan, which makes a `struct stress` of the
 * fault's parameters, and a stress_describe, which says what the figures mean. Its way is here:
 *
 *     inject   the superuser makes the schema in the workload's database and lets the workload's
 *              user in; a process on this node keeps the sessions, and a child of it samples
 *     undo     ends the process and its sessions, and drops the schema wherever a primary is
 *
 * With a connection string its role does all of that, and no standby is observed.
 */
#ifndef ORDEAL_FAULTS_STRESS_H
#define ORDEAL_FAULTS_STRESS_H

#include "faults/connections/id_space.h"
#include "faults/connections/storm_fault.h"
#include "faults/connections/storm_process.h"
#include "lib/pg/pg.h"

enum { STRESS_WORKS_MAX = 4, STRESS_FIGURES_MAX = 24, STRESS_TREND_MS = 5000 };

/* Its texts live as long as the arena that the plan was made in. */
struct stress {
    const char *title;        /* of its process */
    const char *const *setup; /* by the superuser, in the schema; NULL at the end */
    /*
     * The same for what takes time: large tables. The process has it done before its sessions
     * begin, and the time counts from then on. inject() waits for it as long as it can. NULL:
     * nothing.
     */
    const char *const *fill;
    const char *session; /* what each session says first, in the schema, too; "" for nothing */
    size_t work_count;
    struct storm_work works[STRESS_WORKS_MAX];
    struct id_use uses;     /* by those works */
    const char *sample_sql; /* one row of integers, by the superuser; NULL: not known */
    size_t figure_count;
    int back_off_ms;         /* added to the pause after a failed login */
    int sample_ms;           /* between two samples; 0: a quarter of a second */
    int delay_ms;            /* between the fill and the first session */
    const char *standby_sql; /* the same of a standby, for the columns behind; NULL: nothing */
    size_t standby_figure_count;
    const char *unsupported; /* why this version of PostgreSQL cannot run it, or NULL */
};

/* The samples of one column. */
struct stress_figure {
    int64_t grown;   /* of a counter, over all servers that were the primary */
    int64_t grew_ms; /* when it was first seen to, since the sessions began; 0 while it has not */
    int64_t last, most, sum;
    int64_t looks; /* in which it was known; 0: the others say nothing */
};
enum { STRESS_FIGURE_CELLS = sizeof(struct stress_figure) / sizeof(int64_t) };

/* On the board, all since its sessions began. */
enum stress_number {
    STRESS_FILLED, /* 0: not yet, 1: it is, -1: that failed */
    STRESS_ELAPSED_MS,
    STRESS_LATE_MS,     /* of the fault's time that had gone by when it was filled */
    STRESS_DESERTED_MS, /* for so long a primary has answered, and had none of the sessions */
    STRESS_OPEN,
    STRESS_MOST_OPEN,
    STRESS_WANTED,
    STRESS_LOST,    /* sessions */
    STRESS_FAILED,  /* attempts to get one */
    STRESS_SPOILED, /* texts that ended in an error */
    STRESS_P50_US,  /* of the texts of the first work */
    STRESS_P99_US,
    STRESS_WORKED, /* texts that were done, of each work */
    STRESS_FIRST_ERROR = STRESS_WORKED + STRESS_WORKS_MAX,
    /* Texts: the errors of the sessions, and that of filling the tables or of a look. */
    STRESS_WORK_ERRORS = STRESS_FIRST_ERROR + STORM_ERROR_NUMBERS,
    STRESS_WATCH_ERROR = STRESS_WORK_ERRORS + BURDEN_TEXT_NUMBERS,
    STRESS_FIGURES = STRESS_WATCH_ERROR + BURDEN_TEXT_NUMBERS,
    STRESS_PRIMARY = STRESS_FIGURES + STRESS_FIGURES_MAX * STRESS_FIGURE_CELLS, /* a host's index */
    STRESS_EARLY, /* texts of the first work in its first STRESS_TREND_MS, a minute */
    STRESS_LATE,  /* and in the last ones; both are 0 until these do not overlap */
    STRESS_SPENT, /* a text, of id_space_spent(); the sessions have ended for that reason */
    STRESS_NUMBERS = STRESS_SPENT + BURDEN_TEXT_NUMBERS
};

/* "ordeal_UID"; also the name of a prepared transaction that setup may leave. */
const char *stress_schema(struct arena *arena, const struct fault_context *context);
/*
 * A statement for setup or fill: VACUUM takes a table from its owner only. The superuser must not
 * query that table afterward.
 */
const char *stress_own(struct arena *arena, const struct fault_context *context, const char *table);

/* An expression that an ordinary role or a managed service may refuse: "NULL" in its place there.
 */
const char *stress_privileged(const char *expression);
/* Bytes, of the slowest standby. */
#define STRESS_REPLAY_LAG                                                                          \
    "(SELECT max(pg_wal_lsn_diff(pg_current_wal_lsn(), replay_lsn))::bigint FROM "                 \
    "pg_stat_replication)"
/* With a connection string, removes that member of an observation if its column was never known. */
bool stress_drop_unknown(json_t *json, const char *key, const int64_t *numbers, size_t column);

typedef struct stress stress_plan(struct arena *arena, const struct fault_context *context,
                                  const struct fault_params *params);
/*
 * For a stress whose sessions work: the effect, in numbers and words. `json` is stress_json(), for
 * more members; it goes into the observation.
 */
typedef void stress_describe(const struct fault_params *params, const int64_t *numbers,
                             json_t *json, struct observation *ret_observation);

/* fault.supported: may this node have so many sessions with a server? */
enum status stress_supported(const struct fault_context *context, const struct fault_params *params,
                             struct storm_route route, stress_plan *plan, struct error *err);
/* fault.prepare. The record is that of storm_fault.h. */
enum status stress_prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err);
enum status stress_inject(const struct fault_context *context, const struct undo_record *record,
                          struct storm_route route, stress_plan *plan, struct error *err);
enum status stress_observe(const struct fault_params *params, const struct undo_record *record,
                           stress_describe *describe, struct observation *ret_observation,
                           struct error *err);
enum status stress_undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err);

/*
 * An undo waits for no standby, so that a failover may take it back. This removes once more, on the
 * primary of that connection, what stresses have there whose uids begin with "PREFIX-".
 */
enum status stress_sweep(PGconn *connection, const char *prefix, int64_t deadline_ns,
                         struct error *err);

/* The functions of a fault that is a stress, by its stress_plan and its stress_describe. */
#define STRESS_FUNCTIONS(plan, describe)                                                           \
    static enum status supported(const struct fault_context *context,                              \
                                 const struct fault_params *params, struct error *err)             \
    {                                                                                              \
        return stress_supported(context, params, STORM_ROUTE(params), plan, err);                  \
    }                                                                                              \
    static enum status inject(const struct fault_context *context,                                 \
                              const struct undo_record *record, struct error *err)                 \
    {                                                                                              \
        return stress_inject(context, record, STORM_ROUTE(context->params), plan, err);            \
    }                                                                                              \
    static enum status observe(const struct fault_context *context,                                \
                               const struct undo_record *record,                                   \
                               struct observation *ret_observation, struct error *err)             \
    {                                                                                              \
        return stress_observe(context->params, record, describe, ret_observation, err);            \
    }
/* And its descriptor, but for the words and when it is settled. */
#define STRESS_FAULT                                                                               \
    .abi = FAULT_ABI, .executor = EXECUTE_NODE, .holds = true, .reversible = true, FAULT_TABLES,   \
    .params_key = "params", .supported = supported, .prepare = stress_prepare, .inject = inject,   \
    .observe = observe, .undo = stress_undo,                                                       \
    .leaves = "its schema, its prepared transactions, and its clients in the fault's cgroup"

/* Gives the injection time for a `fill` that writes so much. */
void stress_forecast_fill(int64_t bytes, struct forecast *forecast);

/* What the board tells of a column: all of it, growth in a second, and the mean of all looks. */
struct stress_figure stress_figure(const int64_t *numbers, size_t column);
double stress_rate(const int64_t *numbers, size_t column);
double stress_mean(const int64_t *numbers, size_t column);
/* What is told of each stress: {"open", "lost", "failed", "spoiled", "errors"}. */
json_t *stress_json(const int64_t *numbers);
/* How often a text of that work was done, in a second. */
double stress_worked(const int64_t *numbers, size_t work);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Vacuum can do its work again: nobody who was there before the faults ended still keeps it from
 * removing what was deleted since, and autovacuum is on.
 *
 * Transactions are numbered. Whoever is the oldest at the end must have begun after the number that
 * was next when the last fault was over.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/analysis/samples/windows.h"
#include "orchestrator/checks/check.h"

enum {
    SETTLED_MS = 5000,
    FOLLOWS_MS = 30000 /* a healthy slot moves on every 15 s, a standby tells every 10 s */
};

/* At the last sample of a primary. */
struct horizon {
    struct arena *arena;
    int64_t over_ns;   /* the last fault was over */
    int64_t next_then; /* the next transaction at the first sample after that */
    const char *node;  /* NULL: there is no sample, and the rest is unknown */
    int64_t last_ns, next;
    struct sample_holder holder; /* kind NULL: nothing holds back vacuum */
    struct opt_int multixacts;
    bool autovacuum;
    const char *damage; /* of any node's samples, which rules out a pass; or NULL */
};

static bool follows(const char *kind)
{
    return kind != NULL && (strcmp(kind, "slot") == 0 || strcmp(kind, "standby") == 0);
}

/* The oldest; but a slot or standby, which is given time, must not hide a forgotten session. */
static struct sample_holder worst_holder(const struct horizon *horizon,
                                         const struct sample_horizon *now)
{
    EACH (holder, now->holders)
        if (!follows(holder->kind) && holder->age > horizon->next - horizon->next_then)
            return *holder;
    if (now->holders.count == 0)
        return (struct sample_holder){0};
    return now->holders.items[0];
}

static void take_sample(struct horizon *horizon, const char *node, int64_t at_ns,
                        const struct sample_views *views)
{
    const struct sample_horizon *now = views->horizon;
    struct sample_holder *holder = &horizon->holder;

    if (now == NULL || views->server.recovery)
        return;
    if (horizon->node == NULL || now->next < horizon->next_then)
        horizon->next_then = now->next;
    if (at_ns < horizon->last_ns)
        return;
    horizon->last_ns = at_ns;
    horizon->next = now->next;
    horizon->node = node;
    horizon->autovacuum = now->autovacuum == AUTOVACUUM_ON;
    horizon->multixacts = now->multixacts;
    *holder = worst_holder(horizon, now);
    if (holder->kind != NULL) { /* the sample does not outlive the cursor */
        holder->kind = arena_strdup(horizon->arena, holder->kind);
        holder->name = arena_strdup(horizon->arena, holder->name != NULL ? holder->name : "?");
    }
}

/* Client's clock; the end of the baseline when nothing was injected. */
static int64_t last_fault_over(const struct injections *faults, const struct windows *windows)
{
    int64_t over_ns = windows->before_to_ns;

    EACH (fault, *faults) {
        int64_t end_ns = fault->undone_ns != 0 ? fault->undone_ns : fault->f1_ns;
        if (fault->placed && end_ns > over_ns)
            over_ns = end_ns;
    }
    return over_ns;
}

/* Returns why the horizon at the end of the load is unknown, or NULL. */
static const char *find_horizon(struct analysis *analysis, struct horizon *horizon,
                                struct check_result *result)
{
    const char *const *nodes = database_nodes(analysis->record, analysis->arena);
    struct windows windows;
    const char *problem = windows_find(analysis->record, SETTLED_MS, &windows);

    if (problem != NULL)
        return problem;
    horizon->over_ns = last_fault_over(&analysis->faults, &windows);
    for (; *nodes != NULL; nodes++) {
        struct sample_cursor at =
            samples_of_views(analysis, "vacuum", *nodes, horizon->over_ns, INT64_MAX);
        while (samples_next(&at))
            take_sample(horizon, *nodes, at.ns, &at.postgres->views);
        if (at.damaged)
            horizon->damage = at.problem;
        else if (at.problem != NULL && at.stream != NULL)
            check_unjudged(result, "%s: %s", *nodes, at.problem);
    }
    if (horizon->node == NULL)
        return "no samples of a primary after the faults";
    if (horizon->last_ns < windows.after_to_ns - SETTLED_MS * NS_PER_MS)
        return "no samples of a primary at the end of the load";
    return NULL;
}

static bool may_yet_follow(const struct horizon *horizon)
{
    return follows(horizon->holder.kind) &&
           horizon->last_ns - horizon->over_ns < FOLLOWS_MS * NS_PER_MS;
}

static void conclude(const struct horizon *horizon, struct check_result *result)
{
    const struct sample_holder *holder = &horizon->holder;
    int64_t held = horizon->next_then - (horizon->next - holder->age);
    const char *since = holder->ms.known ? arena_printf(horizon->arena, " for %.1f s",
                                                        (double) holder->ms.value / 1e3)
                                         : "";

    if (horizon->next <= horizon->next_then && horizon->autovacuum)
        check_conclude(result, VERDICT_INCONCLUSIVE, "no transaction began after the faults");
    else if (held > 0 && horizon->autovacuum && may_yet_follow(horizon))
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       "%s %s on %s holds back vacuum, which is normal shortly after the faults; "
                       "use `settle: %ds` to get a verdict",
                       holder->kind, holder->name, horizon->node, FOLLOWS_MS / 1000);
    else if (held > 0 && horizon->next > horizon->next_then)
        check_conclude(result, VERDICT_FAIL,
                       "%s %s on %s has held back vacuum%s: xmin age %" PRId64
                       ", including %" PRId64 " transactions from before the faults ended",
                       holder->kind, holder->name, horizon->node, since, holder->age, held);
    else if (!horizon->autovacuum)
        check_conclude(result, VERDICT_FAIL, "autovacuum is off on %s", horizon->node);
    else
        check_conclude(result, VERDICT_PASS,
                       "nothing holds back vacuum on %s: xmin age %" PRId64 ", %" PRId64
                       " transactions since the faults ended",
                       horizon->node, holder->age, horizon->next - horizon->next_then);
}

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *)
{
    struct horizon horizon = {.arena = analysis->arena};
    const char *problem = find_horizon(analysis, &horizon, result);

    result->unit = "transactions";
    result->evidence = "samples/";
    if (problem != NULL) {
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s",
                       horizon.damage != NULL ? horizon.damage : problem);
        return STATUS_OK;
    }
    result->value = json_integer(horizon.holder.age);
    check_detail(result, "multixacts",
                 horizon.multixacts.known ? json_integer(horizon.multixacts.value) : json_null());
    conclude(&horizon, result);
    if (horizon.damage != NULL && result->verdict != VERDICT_FAIL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", horizon.damage);
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_vacuum = {
    .name = "vacuum",
    .summary = "nothing keeps vacuum from removing dead rows, and autovacuum is on",
    .method = "The oldest holders of the primary's xmin horizon are sampled once a second. At the "
              "end of the load, none may predate the end of the last fault.",
    .details = "A healthy slot or standby advances its xmin slowly, so an old one is inconclusive "
               "within 30 s of the last fault. Set `recovery: { settle: 30s }`.",
    .advice = "End the session, prepared transaction or slot that is named. Consider "
              "idle_in_transaction_session_timeout.",
    .negative_control = "tests/calibration/test_calibration_state.c: a transaction that stays open",
    .params = params,
    .of_faults = true,
    .by_name = true,
    .limitation =
        "Dead rows in tables are not counted. Whether autovacuum keeps up takes minutes to show.",
    .needs_agents = true,
    .evaluate = evaluate,
};

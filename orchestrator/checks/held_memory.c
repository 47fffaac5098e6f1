/* SPDX-License-Identifier: MIT */
/*
 * Each server holds no more memory at the end than in the baseline, and a connection costs no more
 * than is allowed. What counts as memory, and how it is sampled: memory_levels.h.
 */
#include "lib/base/units.h"
#include "orchestrator/analysis/samples/memory_levels.h"
#include "orchestrator/analysis/samples/windows.h"
#include "orchestrator/checks/check.h"

enum {
    SETTLED_MS = 3000,    /* of the end of the load: what it is at the end */
    MANY_CONNECTIONS = 10 /* more than in the baseline, to say what one costs */
};

static constexpr double MIB = 1 << 20;

/* --- judging ---------------------------------------------------------------------------------- */

struct memory_check {
    struct analysis *analysis;
    struct arena *arena;
    int64_t excess_bytes, connection_bytes; /* bounds; connection_bytes 0: none */
    struct windows windows;
    size_t judged;
    struct reasons bad, doubtful;
    bool damaged;      /* a file of samples is unreadable */
    const char *worst; /* node that grew most */
    int64_t growth_bytes, growth_error_bytes;
    const char *costly; /* node on which a connection costs most, and how it was measured */
    double connection_cost, connection_error;
    struct memory_level costly_before, costly_peak;
    json_t *nodes;
};

static void judge_growth(struct memory_check *all, const char *node,
                         const struct memory_level *before, const struct memory_level *after)
{
    int64_t growth = after->bytes - before->bytes;
    int64_t error =
        before->spread_bytes > after->spread_bytes ? before->spread_bytes : after->spread_bytes;

    all->judged++;
    if (all->worst == NULL || growth > all->growth_bytes) {
        all->worst = node;
        all->growth_bytes = growth;
        all->growth_error_bytes = error;
    }
    enum limit_outcome outcome = interval_at_most(interval_around((double) growth, (double) error),
                                                  (double) all->excess_bytes);
    if (outcome == LIMIT_MET)
        return;
    reasons_add(outcome == LIMIT_EXCEEDED ? &all->bad : &all->doubtful,
                "%s uses %.1f ± %.1f MiB more than in the baseline (%.0f connections, %.0f in the "
                "baseline)",
                node, (double) growth / MIB, (double) error / MIB, after->connections,
                before->connections);
}

/* By the difference to the baseline, so that what the server holds without them is not in it. */
static void judge_connections(struct memory_check *all, const char *node,
                              const struct memory_level *before, const struct memory_level *peak)
{
    double more = peak->connections - before->connections;
    double spread = (double) (before->spread_bytes > peak->spread_bytes ? before->spread_bytes
                                                                        : peak->spread_bytes);

    if (peak->count == 0 || more < MANY_CONNECTIONS || peak->standby != before->standby)
        return;
    double cost = (double) (peak->bytes - before->bytes) / more, error = spread / more;
    if (all->costly == NULL || cost > all->connection_cost) {
        all->costly = node;
        all->connection_cost = cost;
        all->connection_error = error;
        all->costly_before = *before;
        all->costly_peak = *peak;
    }
    enum limit_outcome outcome =
        interval_at_most(interval_around(cost, error), (double) all->connection_bytes);
    if (all->connection_bytes == 0 || outcome == LIMIT_MET)
        return;
    reasons_add(outcome == LIMIT_EXCEEDED ? &all->bad : &all->doubtful,
                "a connection uses %.2f ± %.2f MiB on %s", cost / MIB, error / MIB, node);
}

static json_t *level_json(const struct memory_level *level)
{
    return json_pack("{s:f, s:f, s:f}", "held_mib", (double) level->bytes / MIB, "spread_mib",
                     (double) level->spread_bytes / MIB, "connections", level->connections);
}

static void judge_node(struct memory_check *all, const char *node, struct check_result *result)
{
    struct memory_levels levels =
        memory_levels_find(all->analysis, node, &all->windows, all->connection_bytes != 0);
    struct memory_level before = levels.before, after = levels.after, peak = levels.peak;

    if (levels.problem != NULL) {
        reasons_add(&all->doubtful, "%s: %s", node, levels.problem);
        all->damaged |= levels.damaged;
        return;
    }
    if (before.count == 0 || after.count == 0) {
        reasons_add(&all->doubtful, "%s: no samples of PostgreSQL's cgroup %s", node,
                    before.count == 0 ? "in the baseline" : "at the end");
        return;
    }
    json_object_set_new(all->nodes, node,
                        json_pack("{s:o, s:o, s:o}", "before", level_json(&before), "peak",
                                  level_json(&peak), "after", level_json(&after)));
    judge_connections(all, node, &before, &peak);
    if (before.standby == after.standby)
        judge_growth(all, node, &before, &after);
    else
        check_unjudged(result, "memory growth on %s, which changed from %s to %s", node,
                       before.standby ? "standby" : "primary",
                       after.standby ? "standby" : "primary");
}

static const char *connection_text(const struct memory_check *all)
{
    if (all->costly == NULL)
        return "";
    return arena_printf(all->arena,
                        "; a connection uses %.2f ± %.2f MiB (%s, %.0f to %.0f connections)",
                        all->connection_cost / MIB, all->connection_error / MIB, all->costly,
                        all->costly_before.connections, all->costly_peak.connections);
}

/* A scenario that does not ask for it is not held up by what could not be measured. */
static void conclude(struct memory_check *all, struct check_result *result)
{
    const struct record *record = all->analysis->record;
    bool named = values_has(record->scenario->checks, "memory") && !record->start->default_checks;
    enum verdict unsure = named || all->damaged ? VERDICT_INCONCLUSIVE : VERDICT_SKIPPED;
    char bound[32];

    if (all->connection_bytes != 0 && all->costly == NULL)
        reasons_add(&all->doubtful,
                    "no server had at least %d more connections than in the baseline",
                    MANY_CONNECTIONS);
    if (all->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&all->bad));
    else if (all->doubtful.count > 0)
        check_conclude(result, unsure, "%s", reasons_text(&all->doubtful));
    else if (all->judged == 0)
        check_conclude(result, unsure, "every server has changed its role since the baseline%s",
                       connection_text(all));
    else
        check_conclude(result, VERDICT_PASS,
                       "largest growth since the baseline %.1f ± %.1f MiB (%s), limit %s%s",
                       (double) all->growth_bytes / MIB, (double) all->growth_error_bytes / MIB,
                       all->worst, units_size_text(all->excess_bytes, bound, sizeof bound),
                       connection_text(all));
}

static void put_numbers(const struct memory_check *all, struct check_result *result)
{
    result->unit = "MiB";
    result->bound = json_real((double) all->excess_bytes / MIB);
    result->evidence = "samples/";
    if (all->worst != NULL) {
        result->value = json_real((double) all->growth_bytes / MIB);
        result->resolution = json_real((double) all->growth_error_bytes / MIB);
        result->evidence = arena_printf(all->arena, "samples/%s-kernel.ndjson", all->worst);
    }
    if (all->costly != NULL)
        check_detail(result, "connection",
                     json_pack("{s:f, s:f, s:s}", "mib", all->connection_cost / MIB, "error_mib",
                               all->connection_error / MIB, "node", all->costly));
    check_detail(result, "nodes", json_incref(all->nodes));
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    struct arena *arena = analysis->arena;
    struct opt_int per_connection = values_int(params, "per-connection");
    struct memory_check all = {.analysis = analysis,
                               .arena = arena,
                               .excess_bytes = values_int(params, "excess").value,
                               .connection_bytes = per_connection.known ? per_connection.value : 0,
                               .bad.arena = arena,
                               .doubtful.arena = arena,
                               .nodes = json_object()};
    const char *const *nodes = database_nodes(analysis->record, arena);
    const char *problem = windows_find(analysis->record, SETTLED_MS, &all.windows);

    result->of_growth = true;
    if (problem != NULL)
        reasons_add(&all.doubtful, "%s", problem);
    for (size_t i = 0; problem == NULL && nodes[i] != NULL; i++)
        judge_node(&all, nodes[i], result);
    put_numbers(&all, result);
    conclude(&all, result);
    json_decref(all.nodes);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "excess",
     .type = PARAM_SIZE,
     .fallback = "128MiB",
     .minimum = 1,
     .maximum = INT64_C(1) << 50,
     .help = "limit for the growth of a server's memory from the baseline to the end"},
    {.name = "per-connection",
     .type = PARAM_SIZE,
     .minimum = 1,
     .maximum = INT64_C(1) << 40,
     .help = "limit for the memory of one connection; without it the figure is only reported"},
    {.name = NULL},
};

const struct check check_memory = {
    .name = "memory",
    .summary = "servers release their memory, and a connection uses no more than the limit",
    .method = "The anonymous pages of PostgreSQL's cgroup are sampled ten times a second. The "
              "median of the last 3 s of the load is compared with that of the baseline.",
    .details = "Page cache and shared buffers do not count, and a server that changed its role is "
               "not evaluated. One connection's memory is measured only with ten more sessions "
               "than in the baseline.",
    .advice = "Look for long-lived sessions with large caches, or a leak in an extension.",
    .negative_control = "tests/calibration/test_calibration_state.c: memory that is not given back",
    .params = params,
    .of_faults = true,
    .limitation = "The figures include the load's connections and any other process in the cgroup. "
                  "They exclude kernel memory, such as sockets and page tables. A leak that stays "
                  "below the limit in one run is not seen.",
    .example = "excess=64MiB",
    .needs_agents = true,
    .evaluate = evaluate,
};

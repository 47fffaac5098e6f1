/* SPDX-License-Identifier: MIT */
/*
 * Each server holds no more memory at the end than in the baseline, and a connection costs no more
 * than is allowed. What counts as memory, and how it is sampled: memory_levels.h.
 */
#include "lib/base/clock.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/analysis/samples/memory_levels.h"
#include "orchestrator/analysis/samples/windows.h"

enum {
    SETTLED_MS = 3000,    /* of the end of the load: what it is at the end */
    MANY_CONNECTIONS = 10 /* more than in the baseline, to say what one costs */
};

#define MIB ((double) (1 << 20))

/* --- judging ---------------------------------------------------------------------------------- */

struct memory_check {
    const struct record *record;
    struct arena *arena;
    const struct record_samples *samples;
    int64_t excess_bytes, connection_bytes; /* bounds; connection_bytes 0: none */
    struct windows windows;
    size_t judged;
    struct reasons bad, doubtful;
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
    if (growth + error <= all->excess_bytes)
        return;
    reasons_add(growth - error > all->excess_bytes ? &all->bad : &all->doubtful,
                "%s holds %.1f MiB more than in the baseline ± %.1f, with %.0f connections "
                "and %.0f then",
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
    if (all->connection_bytes == 0 || cost + error <= (double) all->connection_bytes)
        return;
    reasons_add(cost - error > (double) all->connection_bytes ? &all->bad : &all->doubtful,
                "a connection costs %.2f MiB on %s ± %.2f", cost / MIB, node, error / MIB);
}

static json_t *level_json(const struct memory_level *level)
{
    return json_pack("{s:f, s:f, s:f}", "held_mib", (double) level->bytes / MIB, "spread_mib",
                     (double) level->spread_bytes / MIB, "connections", level->connections);
}

static void judge_node(struct memory_check *all, const char *node, struct check_result *result)
{
    struct memory_levels *held = NULL;
    struct error error = {0};

    if (memory_levels_load(all->arena, all->record, all->samples, node, &held, &error) !=
        STATUS_OK) {
        reasons_add(&all->doubtful, "%s: %s", node, error.message);
        return;
    }
    struct memory_level before =
        memory_level_of(held, all->windows.before_from_ns, all->windows.before_to_ns);
    struct memory_level after =
        memory_level_of(held, all->windows.after_from_ns, all->windows.after_to_ns);
    struct memory_level peak =
        memory_level_of_peak(held, all->windows.before_to_ns, before.connections);

    if (before.count == 0 || after.count == 0) {
        reasons_add(&all->doubtful, "%s: no sample of its server's control group %s", node,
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
        check_unjudged(result, "growth on %s, which was a %s before and is a %s now", node,
                       before.standby ? "standby" : "primary",
                       after.standby ? "standby" : "primary");
}

static const char *connection_text(const struct memory_check *all)
{
    if (all->costly == NULL)
        return "";
    return arena_printf(all->arena, "; a connection costs %.2f MiB ± %.2f (%s, %.0f to %.0f)",
                        all->connection_cost / MIB, all->connection_error / MIB, all->costly,
                        all->costly_before.connections, all->costly_peak.connections);
}

/* A scenario that does not ask for it is not held up by what could not be measured. */
static bool is_asked_for(const struct record *record)
{
    const json_t *scenario = json_object_get(record->start->head.source.json, "scenario");

    return json_object_get(json_object_get(scenario, "checks"), "memory") != NULL;
}

static void conclude(struct memory_check *all, struct check_result *result)
{
    enum verdict unsure = is_asked_for(all->record) ? VERDICT_INCONCLUSIVE : VERDICT_SKIPPED;
    char bound[32];

    if (all->connection_bytes != 0 && all->costly == NULL)
        reasons_add(&all->doubtful, "never %d connections more than in the baseline",
                    MANY_CONNECTIONS);
    if (all->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&all->bad));
    else if (all->doubtful.count > 0)
        check_conclude(result, unsure, "%s", reasons_text(&all->doubtful));
    else if (all->judged == 0)
        check_conclude(result, unsure, "no server has the role that it had in the baseline%s",
                       connection_text(all));
    else
        check_conclude(result, VERDICT_PASS,
                       "at most %.1f MiB more than in the baseline ± %.1f (%s), bound %s%s",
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

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    struct memory_check all = {.record = record,
                               .arena = arena,
                               .samples = record_samples_load(arena, record),
                               .excess_bytes = json_number(params, "excess", 0),
                               .connection_bytes = json_number(params, "per-connection", 0),
                               .bad.arena = arena,
                               .doubtful.arena = arena,
                               .nodes = json_object()};
    const char *const *nodes = database_nodes(record, arena);

    (void) err;
    bool placed = windows_find(record, SETTLED_MS, &all.windows);
    if (!placed)
        reasons_add(&all.doubtful, "the run has no baseline or no end of its load");
    for (size_t i = 0; placed && nodes[i] != NULL; i++)
        judge_node(&all, nodes[i], ret_result);
    put_numbers(&all, ret_result);
    conclude(&all, ret_result);
    json_decref(all.nodes);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "excess",
     .type = PARAM_SIZE,
     .fallback = "128MiB",
     .minimum = 1,
     .maximum = INT64_C(1) << 50,
     .help = "how much more than in the baseline a server may hold at the end"},
    {.name = "per-connection",
     .type = PARAM_SIZE,
     .minimum = 1,
     .maximum = INT64_C(1) << 40,
     .help = "what a connection may cost; only measured when absent"},
    {.name = NULL},
};

const struct check check_memory = {
    .name = "memory",
    .summary = "memory is given back, and a connection costs no more than is allowed",
    .negative_control = "tests/calibration/test_calibration_state.c: memory that is not given back",
    .params = params,
    .judge = judge,
};

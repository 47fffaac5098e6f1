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
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/analysis/samples/windows.h"
#include "orchestrator/record/record_samples.h"

enum {
    SETTLED_MS = 5000,
    FOLLOWS_MS = 30000 /* a healthy slot moves on every 15 s, a standby tells every 10 s */
};

struct horizon {
    const struct record *record;
    struct arena *arena;
    int64_t over_ns;            /* the last fault was over */
    int64_t next_then;          /* transaction, at the first sample after that; 0: there is none */
    int64_t last_ns, next, age; /* at the last sample of a primary; age of the oldest holder */
    const char *node, *kind, *name; /* of that */
    int64_t held_ms;                /* -1: not known */
    int64_t multixacts;
    bool autovacuum;
    const char *reading; /* node */
};

static void take_holder(struct horizon *horizon, const json_t *holder)
{
    const char *kind = json_string_value(json_array_get(holder, 0));
    const char *name = json_string_value(json_array_get(holder, 1));
    const json_t *ms = json_array_get(holder, 3);

    horizon->age = json_integer_value(json_array_get(holder, 2));
    horizon->kind = arena_strdup(horizon->arena, kind != NULL ? kind : "nobody");
    horizon->name = arena_strdup(horizon->arena, name != NULL ? name : "");
    horizon->held_ms = json_is_integer(ms) ? json_integer_value(ms) : -1;
}

static bool follows(const char *kind)
{
    return kind != NULL && (strcmp(kind, "slot") == 0 || strcmp(kind, "standby") == 0);
}

/* The oldest; but one that is given time must not hide who was forgotten behind it. */
static const json_t *worst_holder(const struct horizon *horizon, const json_t *holders)
{
    const json_t *holder;
    size_t i;

    json_array_foreach(holders, i, holder)
    {
        if (!follows(json_string_value(json_array_get(holder, 0))) &&
            json_integer_value(json_array_get(holder, 2)) > horizon->next - horizon->next_then)
            return holder;
    }
    return json_array_get(holders, 0);
}

static void take_sample(void *argument, int64_t at_ns, const json_t *sample)
{
    struct horizon *horizon = argument;
    const json_t *views = json_object_get(sample, "views");
    const json_t *now = json_object_get(views, "horizon");
    int64_t next = json_number(now, "next", 0);

    if (next == 0 || json_flag(json_object_get(views, "server"), "recovery", true) ||
        at_ns < horizon->over_ns)
        return;
    if (horizon->next_then == 0 || next < horizon->next_then)
        horizon->next_then = next;
    if (at_ns < horizon->last_ns)
        return;
    horizon->last_ns = at_ns;
    horizon->next = next;
    horizon->node = horizon->reading;
    horizon->autovacuum = json_text(now, "autovacuum", "off")[1] == 'n';
    horizon->multixacts = json_number(now, "multixacts", 0);
    take_holder(horizon, worst_holder(horizon, json_object_get(now, "holders")));
}

/* Client's clock; the end of the baseline when nothing was injected. */
static int64_t last_fault_over(const struct record *record, struct arena *arena,
                               const struct windows *windows)
{
    struct injections faults = injections_find(record, arena);
    int64_t over_ns = windows->before_to_ns;

    for (size_t i = 0; i < faults.count; i++) {
        const struct injected *fault = &faults.items[i];
        int64_t end_ns = fault->undone_ns != 0 ? fault->undone_ns : fault->f1_ns;
        if (fault->placed && end_ns > over_ns)
            over_ns = end_ns;
    }
    return over_ns;
}

static bool may_yet_follow(const struct horizon *horizon)
{
    return follows(horizon->kind) && horizon->last_ns - horizon->over_ns < FOLLOWS_MS * NS_PER_MS;
}

static void conclude(const struct horizon *horizon, struct check_result *result)
{
    int64_t held = horizon->next_then - (horizon->next - horizon->age);
    const char *since = horizon->held_ms < 0
                            ? ""
                            : arena_printf(horizon->arena, " for %.1f s", horizon->held_ms / 1e3);

    if (horizon->node == NULL || horizon->next <= horizon->next_then)
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       horizon->node == NULL ? "no sample of a primary after the faults"
                                             : "no transaction began after the faults");
    else if (held > 0 && horizon->autovacuum && may_yet_follow(horizon))
        check_conclude(result, VERDICT_INCONCLUSIVE,
                       "%s %s on %s holds vacuum back, as a healthy one does for a while: `settle: "
                       "%ds` would tell",
                       horizon->kind, horizon->name, horizon->node, FOLLOWS_MS / 1000);
    else if (held > 0)
        check_conclude(result, VERDICT_FAIL,
                       "%s %s on %s holds vacuum back%s: %" PRId64 " transactions, and %" PRId64
                       " of them from before the faults were over",
                       horizon->kind, horizon->name, horizon->node, since, horizon->age, held);
    else if (!horizon->autovacuum)
        check_conclude(result, VERDICT_FAIL, "autovacuum is off on %s", horizon->node);
    else
        check_conclude(result, VERDICT_PASS,
                       "nobody holds vacuum back: the oldest transaction on %s is %" PRId64
                       " behind, and %" PRId64 " began since the faults were over",
                       horizon->node, horizon->age, horizon->next - horizon->next_then);
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    struct record_samples *samples = record_samples_load(arena, record);
    const char *const *nodes = database_nodes(record, arena);
    struct horizon horizon = {.record = record, .arena = arena};
    struct windows windows;

    (void) params;
    (void) err;
    ret_result->unit = "transactions";
    ret_result->evidence = "samples/";
    if (!windows_find(record, SETTLED_MS, &windows)) {
        check_conclude(ret_result, VERDICT_INCONCLUSIVE,
                       "the run has no baseline or no end of its load");
        return STATUS_OK;
    }
    horizon.over_ns = last_fault_over(record, arena, &windows);
    for (size_t i = 0; nodes[i] != NULL; i++) {
        const struct record_stream *stream = record_samples_find(samples, nodes[i], "postgres");
        horizon.reading = nodes[i];
        if (stream != NULL && stream->problem == NULL &&
            record_samples_read(record, stream, take_sample, &horizon, NULL) != STATUS_OK)
            check_unjudged(ret_result, "%s: its samples could not be placed", nodes[i]);
    }
    if (horizon.node != NULL) {
        ret_result->value = json_integer((json_int_t) horizon.age);
        check_detail(ret_result, "multixacts", json_integer((json_int_t) horizon.multixacts));
    }
    conclude(&horizon, ret_result);
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_vacuum = {
    .name = "vacuum",
    .summary = "nobody keeps vacuum from removing what was deleted, and autovacuum is on",
    .negative_control = "tests/calibration/test_calibration_state.c: a transaction that stays open",
    .params = params,
    .by_name = true,
    .judge = judge,
};

/* SPDX-License-Identifier: MIT */
/*
 * Every member is back: streaming on the final timeline, slots active, and not short of memory any
 * more, within the bound.
 */
#include <inttypes.h>

#include "lib/base/clock.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/analysis/samples/memory.h"

/* "n2, n3": items are texts, or objects with a node and what is wrong with it. */
static const char *names_of(const json_t *list, struct arena *arena)
{
    const char *names = "";

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *item = json_array_get(list, i);
        const char *name =
            json_is_string(item) ? json_string_value(item) : json_text(item, "node", "?");
        const char *why = json_text(item, "text", "");
        names = arena_printf(arena, "%s%s%s%s%s%s", names, i == 0 ? "" : ", ", name,
                             why[0] == '\0' ? "" : " (", why, why[0] == '\0' ? "" : ")");
    }
    return names[0] == '\0' ? "members not named" : names;
}

/* --- memory ----------------------------------------------------------------------------------- */

struct judging {
    const struct record *record;
    struct arena *arena;
    struct check_result *result;
    int64_t max_ms;
    int64_t ms;       /* until every member was back */
    const char *slow; /* the node whose memory took longer than that, or NULL */
    const char *left; /* what is left in swap, "" when it is nothing */
    struct reasons wrong, doubtful;
};

/* Until its samples end a node that is short of memory may still come back in time. */
static void take_memory(struct judging *judging, const struct memory *memory)
{
    enum { TOLD_BYTES = 1024 * 1024 };
    int64_t back_ms = memory->back_ns / NS_PER_MS;
    int64_t earliest_ms = back_ms - memory->unseen_ns / NS_PER_MS;
    bool over = memory->watched_ns / NS_PER_MS > judging->max_ms;

    if (memory->unknown != NULL) {
        check_unjudged(judging->result, "the memory of %s: %s", memory->node, memory->unknown);
        return;
    }
    if (!memory->back)
        reasons_add(over ? &judging->wrong : &judging->doubtful,
                    "%s was still short of memory %.1f s after recovery began: %s", memory->node,
                    in_ms(memory->watched_ns) / 1000, memory_text(memory, judging->arena));
    else if (back_ms > judging->max_ms && earliest_ms <= judging->max_ms)
        reasons_add(&judging->doubtful,
                    "the memory of %s was back %.1f s after recovery began, and there are no "
                    "samples of the %.1f s before",
                    memory->node, in_ms(memory->back_ns) / 1000, in_ms(memory->unseen_ns) / 1000);
    else if (earliest_ms > judging->ms) {
        judging->ms = back_ms;
        judging->slow = memory->node;
    }
    if (memory->left_bytes >= TOLD_BYTES)
        judging->left =
            arena_printf(judging->arena, "%s, %.1f MiB of %s are left in swap", judging->left,
                         (double) memory->left_bytes / TOLD_BYTES, memory->node);
}

static void judge_memory(struct judging *judging, const json_t *recovered)
{
    const struct injections faults = injections_find(judging->record, judging->arena);
    const struct injected *first = injections_first(&faults);
    const char *const *nodes = database_nodes(judging->record, judging->arena);
    const struct record_samples *samples = record_samples_load(judging->arena, judging->record);
    json_t *list = json_array();
    int64_t began_ns;

    if (!evidence_instant(judging->record, recovered, &began_ns)) {
        check_unjudged(judging->result, "memory: the recovery is not on the client's clock");
        json_decref(list);
        return;
    }
    began_ns -= judging->ms * NS_PER_MS;
    for (; *nodes != NULL; nodes++) {
        struct memory memory =
            memory_judge(judging->record, samples, *nodes, first == NULL ? began_ns : first->f0_ns,
                         began_ns, judging->arena);
        take_memory(judging, &memory);
        json_array_append_new(list, memory_json(&memory));
    }
    check_detail(judging->result, "memory", list);
}

/* --- the verdict ------------------------------------------------------------------------------ */

static const char *time_text(const struct judging *judging, int64_t members_ms)
{
    const char *memory = "";

    if (judging->slow != NULL)
        memory = arena_printf(judging->arena, ", the memory of %s after %.3f s", judging->slow,
                              (double) judging->ms / 1000.0);
    return arena_printf(judging->arena, "every member was back %.3f s after recovery began%s",
                        (double) members_ms / 1000.0, memory);
}

static void conclude(struct judging *judging, int64_t members_ms)
{
    struct check_result *result = judging->result;
    const char *text = time_text(judging, members_ms);
    bool late = judging->ms > judging->max_ms;
    char bound[32];

    if (judging->wrong.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s; %s", reasons_text(&judging->wrong), text);
    else if (!late && judging->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s; %s", reasons_text(&judging->doubtful),
                       text);
    else
        check_conclude(result, late ? VERDICT_FAIL : VERDICT_PASS, "%s%s, bound %s%s", text,
                       late ? ", too late" : "",
                       units_duration_text(judging->max_ms, bound, sizeof bound), judging->left);
}

static void judge_time(const struct record *record, const json_t *recovered, int64_t max_ms,
                       struct arena *arena, struct check_result *result)
{
    int64_t members_ms = json_number(recovered, "ms", -1);
    int64_t resolution_ms = json_number(recovered, "resolution_ms", -1);
    struct judging judging = {.record = record,
                              .arena = arena,
                              .result = result,
                              .max_ms = max_ms,
                              .ms = members_ms,
                              .left = "",
                              .wrong.arena = arena,
                              .doubtful.arena = arena};

    if (members_ms < 0) {
        check_conclude(result, VERDICT_INCONCLUSIVE, "the time of recovery was not recorded");
        return;
    }
    judge_memory(&judging, recovered);
    bool short_of_memory = judging.wrong.count + judging.doubtful.count > 0;
    if (short_of_memory || judging.slow != NULL)
        result->evidence = "samples/";
    if (judging.slow != NULL)
        resolution_ms = MEMORY_WINDOW_MS;
    if (!short_of_memory)
        result->value = json_integer(judging.ms);
    if (resolution_ms >= 0)
        result->resolution = json_integer(resolution_ms);
    conclude(&judging, members_ms);
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    const json_t *recovered = record_last(record, "recovered");
    const json_t *timeout = record_last(record, "recovery.timeout");
    const char *whose = json_text(timeout, "whose", "");
    int64_t max_ms = json_number(params, "max", 120000);

    (void) err;
    ret_result->bound = json_integer(max_ms);
    ret_result->unit = "ms";
    ret_result->evidence = "journal.ndjson";
    if (timeout != NULL)
        check_conclude(ret_result, VERDICT_FAIL, "not back in time: %s%s%s",
                       names_of(json_object_get(timeout, "missing"), arena),
                       whose[0] == '\0' ? "" : "; to repair that was the work of ", whose);
    else if (recovered == NULL)
        check_conclude(ret_result, VERDICT_INCONCLUSIVE,
                       "neither recovery nor its failure was recorded");
    else
        judge_time(record, recovered, max_ms, arena, ret_result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "max",
     .type = PARAM_DURATION,
     .fallback = "120s",
     .minimum = 1,
     .maximum = INT64_C(86400000),
     .help = "longest time from the begin of recovery until every member is back"},
    {.name = NULL},
};

const struct check check_recovery = {
    .name = "recovery",
    .summary = "every member is back in its place, and its memory at its baseline, in time",
    .negative_control = "tests/calibration/test_calibration_state.c: a member does not come back",
    .params = params,
    .judges_faults = true,
    .judge = judge,
};

/* SPDX-License-Identifier: MIT */
/*
 * Each member that was the primary has worked as one, and nothing is known against any member that
 * can be promoted. One that the HA manager did not promote fails nothing.
 */
#include "orchestrator/analysis/turns.h"
#include "orchestrator/checks/check.h"

static enum status evaluate(struct analysis *analysis, struct values, struct check_result *result,
                            struct error *)
{
    const struct record *record = analysis->record;
    struct arena *arena = analysis->arena;
    struct reasons failures = {.arena = arena}, doubts = {.arena = arena};
    const char *worked = NULL;
    int64_t count = 0;

    RECORD_EACH (record, member_unfit, finding) {
        reasons_add(&failures, "%s: %s", finding->node, finding->text);
        check_failed_by(result, record_time(record, &finding->head).value);
    }
    for (const char *const *node = database_nodes(record, arena); *node != NULL; node++) {
        const struct event_member_turn *turn = turn_of(record, *node);

        if (turn != NULL && turn->outcome == TURN_FAILED)
            check_failed_by(result, record_time(record, &turn->head).value);
        if (turn == NULL || turn->outcome == TURN_NOT_PROMOTED)
            check_unjudged(result, "%s was never the primary%s%s", *node, turn != NULL ? ": " : "",
                           turn != NULL ? turn->text : "");
        else if (turn->outcome != TURN_WORKED)
            reasons_add(turn->outcome == TURN_FAILED ? &failures : &doubts,
                        "with %s as the primary, %s", *node, turn->text);
        else
            worked = count++ == 0 ? *node : arena_printf(arena, "%s, %s", worked, *node);
    }
    result->value = json_integer(count);
    result->unit = "members";
    result->evidence = "journal.ndjson";
    result->leads = failures.count > 0;
    if (failures.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&failures));
    else if (doubts.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&doubts));
    else if (worked == NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "no member was tried as the primary");
    else
        check_conclude(result, VERDICT_PASS, "%s worked as the primary", worked);
    return STATUS_OK;
}

static const struct param params[] = {{.name = NULL}};

const struct check check_members = {
    .name = "members",
    .summary =
        "each member works as the primary, for the standbys, the archive and the application",
    .method =
        "The members are compared before the run. After each `pause: until-healthy`, a segment "
        "of the primary's WAL is looked for in the archive, and the user's loads must work.",
    .details =
        "An error of `ordeal doctor` about a member that can be promoted also fails the check. A "
        "member that was never the primary is only compared with the others. A switchover to an "
        "unsafe member is skipped, and so is an optional one that the HA manager refuses.",
    .negative_control =
        "tests/unit/orchestrator/checks/test_members.c: a member fails as the primary",
    .params = params,
    .needs = CHECK_NEEDS_MEMBERS,
    .needs_agents = true,
    .by_name = true,
    .limitation = "Of the application, only what the stated loads do is seen.",
    .evaluate = evaluate,
};

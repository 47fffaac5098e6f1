/* SPDX-License-Identifier: MIT */
/*
 * A fault on the archiver or its store needs WAL to archive, and with the default archive_timeout a
 * run completes no segment. While such a fault is active, the primary switches segments.
 */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/step_outlook.h"

enum { ASK_MS = 5000, SWITCH_EVERY_MS = 5000, STALL_MS = 1500 };

/* A store that is lost with its zone is not what the step is about. */
static bool is_on_store(const struct injection *injection)
{
    const struct target *target = &injection->run->step->target;

    return target_has_role(target, "archive") ||
           (injection->node->roles == ROLE_ARCHIVE && !target_is_part_of_zone(target));
}

static bool needs_segments(const struct injection *injection)
{
    const unsigned both = NEEDS_ARCHIVE | NEEDS_WRITE_LOAD;
    const struct step *step = injection->run->step;
    const char *process = values_text((struct values){injection->params}, "process");
    bool needs = (step->fault->needs & both) == both || is_on_store(injection) ||
                 (process != NULL && strcmp(process, "archive-command") == 0);

    for (size_t i = 0; i < step->node_count; i++)
        needs = needs || target_has_role(&step->nodes[i].target, "archive");
    return needs && !injection->over && injection->state != INJECTION_UNDOING &&
           (injection->result != NULL || !step->fault->holds);
}

/* A switch would shorten the loss of a cluster that comes back from its archive. */
static bool may_restore(const struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++)
        if (risk_erases(&engine->scenario->steps[i]))
            return true;
    return false;
}

static void on_switched(void *argument, enum status status, const json_t *,
                        const struct error *error)
{
    struct engine *engine = argument;

    archive_of(engine)->traffic.asked = NULL;
    if (status != STATUS_OK)
        engine_routine_note(engine, "could not switch the WAL segment: %s", error->message);
}

static void note_waiting(struct engine *engine, const char *oldest)
{
    struct archive_traffic *traffic = &archive_of(engine)->traffic;

    /* the first one has waited since the poll before, which switched it */
    if (oldest[0] == '\0' || (traffic->waiting[0] != '\0' ? strcmp(oldest, traffic->waiting) != 0
                                                          : traffic->next_switch_ns == 0))
        traffic->stalls_ns = deadline_in_ms(STALL_MS);
    snprintf(traffic->waiting, sizeof traffic->waiting, "%s", oldest);
    for (struct injection *injection = engine->method.injections; injection != NULL;
         injection = injection->next)
        injection->stalled_archiver |=
            oldest[0] != '\0' && deadline_passed(traffic->stalls_ns) && needs_segments(injection);
}

/* No segment is added while one waits, so a long fault does not fill the volume. */
static void on_backlog(void *argument, enum status status, const json_t *result,
                       const struct error *)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine *engine = argument;
    struct archive_traffic *traffic = &archive_of(engine)->traffic;

    if (status == STATUS_OK)
        note_waiting(engine, REPLY_OF(arena, archive_backlog, result)->oldest);
    if (status != STATUS_OK || traffic->waiting[0] != '\0' || may_restore(engine) ||
        !deadline_passed(traffic->next_switch_ns)) {
        traffic->asked = NULL;
        return;
    }
    traffic->next_switch_ns = deadline_in_ms(SWITCH_EVERY_MS);
    cluster_post(engine->cluster, traffic->asked,
                 REQUEST_OF(archive_switch, .run = engine->run, .timeout_ms = KNOWN(ASK_MS)),
                 ASK_MS, on_switched, engine);
}

void archive_traffic_poll(struct engine *engine, const struct ha_state *state)
{
    const struct injection *injection = engine->method.injections;

    while (injection != NULL && !needs_segments(injection))
        injection = injection->next;
    if (injection == NULL || state->primary == NULL || archive_of(engine)->traffic.asked != NULL)
        return;
    archive_of(engine)->traffic.asked = state->primary->name;
    cluster_post(engine->cluster, state->primary->name,
                 REQUEST_OF(archive_backlog, .run = engine->run, .timeout_ms = KNOWN(ASK_MS)),
                 ASK_MS, on_backlog, engine);
}

void archive_traffic_evaluate(struct injection *injection)
{
    const struct step *step = injection->run->step;

    if (injection->result == NULL || !step->fault->holds || !is_on_store(injection) ||
        outlook_impact(step) == 0 || injection->stalled_archiver)
        return;
    OWNED_JSON json_t *numbers = json_pack("{s:b}", "unused", true);
    JOURNAL(injection->run->engine->journal, fault_observed, ABOUT(injection),
            .effect.state = STATE_ABSENT,
            .effect.text = "no WAL segment was seen to wait for this store",
            .effect.numbers = {numbers});
}

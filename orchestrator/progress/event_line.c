/* SPDX-License-Identifier: MIT */
#include "orchestrator/progress/event_line.h"

#include <inttypes.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "orchestrator/base/words.h"
#include "orchestrator/residue/residue.h"

/* The event in the scope, as the struct of its kind. */
#define AS(name) ((const struct event_##name *) event)
#define LINE(level, ...) (buffer_printf(line, __VA_ARGS__), (level))

/* Milliseconds as seconds, or microseconds as milliseconds. */
static double thousands(int64_t value)
{
    return (double) value / 1000;
}

static enum event_level write_step(const struct event_step_start *step, struct buffer *line)
{
    buffer_printf(line, "step %s: %s", step->step, step->fault);
    EACH (target, step->targets)
        buffer_printf(line, "%s%s", target == step->targets.items ? " on " : ", ", *target);
    return EVENT_DETAIL;
}

static enum event_level write_effect(const struct event *event, const char *fault,
                                     const struct run_effect *effect, struct buffer *line)
{
    bool again = event->kind == EVENT_fault_observed;
    const struct fault *kind = fault_find(fault);

    if (!again && effect->state == STATE_PARTIAL && kind != NULL && fault_builds_up(kind))
        return LINE(EVENT_MILESTONE, "%s on %s: starting", fault, event->node);
    return LINE(again ? EVENT_DETAIL : EVENT_MILESTONE, "%s on %s%s: %s, %s", fault, event->node,
                again ? ", observed again" : "", effect_state_words[effect->state], effect->text);
}

static enum event_level write_undone(const struct event_fault_undone *undone, struct buffer *line)
{
    bool routine =
        strcmp(undone->by, "agent") == 0 && effect_from_name(undone->state) == EFFECT_ABSENT;

    return LINE(routine ? EVENT_DETAIL : EVENT_PROBLEM, "%s on %s undone by %s: %s", undone->fault,
                undone->node, undone->by, undone->state);
}

/* The summary lists all differences, with the commands that remove them. */
static enum event_level write_leftovers(const struct event_residue *left, struct buffer *line)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct run_difference *first = left->differences.items;
    size_t count = left->differences.count;

    buffer_printf(line, "%s is %s", left->node, left->clean ? "clean" : "NOT clean");
    if (count > 0)
        buffer_printf(line, ", %zu difference%s; first: %s", count, count == 1 ? "" : "s",
                      words_within(arena,
                                   residue_describe(arena, first->change, first->what,
                                                    first->before, first->after, first->ours),
                                   200));
    return left->clean ? EVENT_DETAIL : EVENT_PROBLEM;
}

static enum event_level write_integrity(const struct event_integrity *check, struct buffer *line)
{
    buffer_printf(line, "%s on %s: ", integrity_method_words[check->method], check->node);
    if (check->skipped != NULL)
        return LINE(EVENT_DETAIL, "skipped, %s", check->skipped);
    return LINE(check->ok ? EVENT_DETAIL : EVENT_PROBLEM, "%s, %" PRId64 " checked in %.1f s",
                check->ok ? "no problem found" : "FAILED", check->examined, thousands(check->ms));
}

/* Any other event is shown if it has an error or is an action of the HA manager. */
static enum event_level write_other(const struct event *event, struct buffer *line)
{
    const char *name = event_types[event->kind].name;
    const char *error = values_text(event->source, "error.message");

    if (error != NULL)
        return LINE(EVENT_PROBLEM, "%s on %s: %s", name, event->node, error);
    if (strncmp(name, "ha.", 3) != 0 || event->text[0] == '\0')
        return EVENT_HIDDEN;
    if (event->node[0] == '\0' && (event->kind == EVENT_ha_detect || event->kind == EVENT_ha_route))
        return LINE(EVENT_MILESTONE, "%s", event->text);
    return LINE(EVENT_DETAIL, "%s %s: %s", name + 3, event->node, event->text);
}

static enum event_level write_method(const struct event *event, struct buffer *line)
{
    switch (event->kind) {
    case EVENT_step_start:
        return write_step(AS(step_start), line);
    case EVENT_step_skipped:
        return LINE(EVENT_PROBLEM, "step %s skipped: %s", AS(step_skipped)->step,
                    AS(step_skipped)->reason);
    case EVENT_ha_prediction:
        return LINE(EVENT_DETAIL, "predicted (%s): writes return after %.1f to %.1f s",
                    AS(ha_prediction)->failure, thousands(AS(ha_prediction)->min_ms),
                    thousands(AS(ha_prediction)->max_ms));
    case EVENT_fault_injected:
        return write_effect(event, AS(fault_injected)->fault, &AS(fault_injected)->effect, line);
    case EVENT_action:
        return LINE(AS(action)->effect.state == STATE_ACTIVE ? EVENT_MILESTONE : EVENT_PROBLEM,
                    "%s: %s", AS(action)->fault, AS(action)->effect.text);
    case EVENT_step_healthy:
        return LINE(AS(step_healthy)->ok ? EVENT_MILESTONE : EVENT_PROBLEM, "%s", event->text);
    case EVENT_member_turn:
        if (AS(member_turn)->outcome == TURN_NOT_PROMOTED) /* step.skipped says so */
            return EVENT_HIDDEN;
        return LINE(AS(member_turn)->outcome == TURN_WORKED ? EVENT_MILESTONE : EVENT_PROBLEM,
                    "with %s as the primary, %s", AS(member_turn)->node, event->text);
    case EVENT_copy_kept:
    case EVENT_copy_released:
    case EVENT_load_rate:
    case EVENT_step_level:
    case EVENT_step_waited:
        return LINE(EVENT_MILESTONE, "%s", event->text);
    case EVENT_load_guard:
    case EVENT_slot_unusable:
        return LINE(EVENT_PROBLEM, "%s", event->text);
    case EVENT_slot_end:
        return LINE(AS(slot_end)->removed ? EVENT_DETAIL : EVENT_PROBLEM, "%s", event->text);
    case EVENT_action_undone:
        return LINE(AS(action_undone)->ok ? EVENT_MILESTONE : EVENT_PROBLEM, "%s", event->text);
    case EVENT_switchover:
        return write_effect(event, AS(switchover)->fault, &AS(switchover)->effect, line);
    case EVENT_fault_observed:
        return write_effect(event, AS(fault_observed)->fault, &AS(fault_observed)->effect, line);
    case EVENT_fault_failed:
        return LINE(EVENT_PROBLEM, "%s on %s was not injected: %s", AS(fault_failed)->fault,
                    event->node, AS(fault_failed)->error.message);
    case EVENT_fault_undone:
        return write_undone(AS(fault_undone), line);
    case EVENT_operator_note:
        return LINE(EVENT_MILESTONE, "%s: %s", AS(operator_note)->comment ? "comment" : "note",
                    event->text);
    case EVENT_operator_decision:
        buffer_printf(line, "decision: %s", decision_words[AS(operator_decision)->decision]);
        if (AS(operator_decision)->step != NULL)
            buffer_printf(line, " for step %s", AS(operator_decision)->step);
        return EVENT_MILESTONE;
    default:
        return write_other(event, line);
    }
}

enum event_level event_line(const struct event *event, struct buffer *line)
{
    const char *node = event->node, *text = event->text;

    switch (event->kind) {
    case EVENT_load_reduced:
    case EVENT_unit_started:
    case EVENT_recovery_timeout:
    case EVENT_stop_condition:
    case EVENT_node_halted:
    case EVENT_warning:
    case EVENT_note:
        return LINE(EVENT_PROBLEM, "%s", text);
    case EVENT_phase:
        return LINE(EVENT_MILESTONE, "phase %s", run_phase_words[AS(phase)->phase]);
    case EVENT_member:
        if (AS(member)->role == MEMBER_DOWN && AS(member)->symptom != NULL)
            return LINE(EVENT_DETAIL, "%s: %s", node, AS(member)->symptom);
        return LINE(EVENT_DETAIL, "%s is %s, timeline %" PRId64 "%s%s", node,
                    member_role_words[AS(member)->role], AS(member)->timeline,
                    AS(member)->streaming ? ", streaming" : "",
                    AS(member)->sync ? ", synchronous" : "");
    case EVENT_preflight:
        return LINE(EVENT_PROBLEM, "%s: %s%s%s",
                    AS(preflight)->level == FINDING_REFUSE ? "refused" : "warning", node,
                    node[0] != '\0' ? ": " : "", text);
    case EVENT_settings:
        return LINE(EVENT_DETAIL, "%s: %s", node, text);
    case EVENT_limits:
        return LINE(EVENT_DETAIL, "waiting up to %.1f s for a failover and %.1f s for the recovery",
                    thousands(AS(limits)->failover_ms), thousands(AS(limits)->recovery_ms));
    case EVENT_baseline:
        return LINE(EVENT_DETAIL, "baseline: %.0f commits/s, p50 %.1f ms, p99 %.1f ms",
                    AS(baseline)->rate, thousands(AS(baseline)->p50_us),
                    thousands(AS(baseline)->p99_us));
    case EVENT_user_load_start:
        return LINE(EVENT_DETAIL, "load %s on %s: %s as user %s", AS(user_load_start)->load, node,
                    AS(user_load_start)->program, AS(user_load_start)->account);
    case EVENT_user_load_end:
        buffer_printf(line, "load %s on %s: ", AS(user_load_end)->load, node);
        if (AS(user_load_end)->problem != NULL)
            return LINE(EVENT_PROBLEM, "%s", AS(user_load_end)->problem);
        return LINE(EVENT_DETAIL, "stopped");
    case EVENT_recovered:
        return LINE(EVENT_DETAIL, "all members recovered after %.1f s",
                    thousands(AS(recovered)->ms));
    case EVENT_present:
        if (AS(present)->error != NULL)
            return LINE(EVENT_PROBLEM, "could not read the workload's commits on %s: %s", node,
                        AS(present)->error->message);
        return LINE(EVENT_DETAIL, "%s has %" PRId64 " commits of the workload", node,
                    AS(present)->tokens);
    case EVENT_integrity:
        return write_integrity(AS(integrity), line);
    case EVENT_residue:
        return write_leftovers(AS(residue), line);
    default:
        return write_method(event, line);
    }
}

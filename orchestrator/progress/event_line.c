/* SPDX-License-Identifier: MIT */
#include "orchestrator/progress/event_line.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/residue/residue.h"

static const char *text_of(const json_t *event, const char *key)
{
    return json_text(event, key, "?");
}

static bool says(const json_t *event, const char *key, const char *value)
{
    return strcmp(text_of(event, key), value) == 0;
}

/* Milliseconds as seconds, or microseconds as milliseconds. */
static double thousands(const json_t *event, const char *key)
{
    return (double) json_number(event, key, 0) / 1000;
}

static const char *error_of(const json_t *event)
{
    return json_text(json_object_get(event, "error"), "message", NULL);
}

/* ---- the run and the cluster ---- */

static enum event_level write_phase(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "phase %s", text_of(event, "phase"));
    return EVENT_MILESTONE;
}

static enum event_level write_problem(const json_t *event, struct buffer *line)
{
    buffer_puts(line, text_of(event, "text"));
    return EVENT_PROBLEM;
}

static enum event_level write_member(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "%s is %s, timeline %" PRId64 "%s%s", text_of(event, "node"),
                  text_of(event, "role"), json_number(event, "timeline", 0),
                  json_flag(event, "streaming", false) ? ", streaming" : "",
                  json_flag(event, "sync", false) ? ", synchronous" : "");
    return EVENT_DETAIL;
}

static enum event_level write_preflight(const json_t *event, struct buffer *line)
{
    const char *node = json_text(event, "node", NULL);

    buffer_puts(line, says(event, "level", "refuse") ? "refused: " : "warning: ");
    if (node != NULL)
        buffer_printf(line, "%s: ", node);
    return write_problem(event, line);
}

static enum event_level write_baseline(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "baseline: %.0f commits/s, p50 %.1f ms, p99 %.1f ms",
                  json_number_value(json_object_get(event, "rate")), thousands(event, "p50_us"),
                  thousands(event, "p99_us"));
    return EVENT_DETAIL;
}

static enum event_level write_load_start(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "load %s on %s: %s as user %s", text_of(event, "load"),
                  text_of(event, "node"), text_of(event, "program"), text_of(event, "account"));
    return EVENT_DETAIL;
}

static enum event_level write_load_end(const json_t *event, struct buffer *line)
{
    const char *problem = json_text(event, "problem", NULL);

    buffer_printf(line, "load %s on %s: %s", text_of(event, "load"), text_of(event, "node"),
                  problem != NULL ? problem : "stopped");
    return problem != NULL ? EVENT_PROBLEM : EVENT_DETAIL;
}

static enum event_level write_settings(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "%s: %s", text_of(event, "node"), text_of(event, "text"));
    return EVENT_DETAIL;
}

static enum event_level write_limits(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "waiting up to %.1f s for a failover and %.1f s for the recovery",
                  thousands(event, "failover_ms"), thousands(event, "recovery_ms"));
    return EVENT_DETAIL;
}

static enum event_level write_prediction(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "predicted (%s): writes return after %.1f to %.1f s",
                  text_of(event, "failure"), thousands(event, "min_ms"),
                  thousands(event, "max_ms"));
    return EVENT_DETAIL;
}

static enum event_level write_recovered(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "all members recovered after %.1f s", thousands(event, "ms"));
    return EVENT_DETAIL;
}

/* ---- steps and faults ---- */

static enum event_level write_step(const json_t *event, struct buffer *line)
{
    const json_t *targets = json_object_get(event, "targets");

    buffer_printf(line, "step %s: %s", text_of(event, "step"), text_of(event, "fault"));
    for (size_t i = 0; i < json_array_size(targets); i++)
        buffer_printf(line, "%s%s", i == 0 ? " on " : ", ",
                      json_string_value(json_array_get(targets, i)));
    return EVENT_DETAIL;
}

static enum event_level write_skipped(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "step %s skipped: %s", text_of(event, "step"), text_of(event, "reason"));
    return EVENT_PROBLEM;
}

static void write_fault(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "%s on %s", text_of(event, "fault"), text_of(event, "node"));
}

static void write_effect(const json_t *event, const char *when, struct buffer *line)
{
    const json_t *effect = json_object_get(event, "effect");

    write_fault(event, line);
    buffer_printf(line, "%s: %s, %s", when, json_text(effect, "state", "unknown"),
                  json_text(effect, "text", ""));
}

static enum event_level write_injected(const json_t *event, struct buffer *line)
{
    write_effect(event, "", line);
    return EVENT_MILESTONE;
}

static enum event_level write_observed(const json_t *event, struct buffer *line)
{
    write_effect(event, ", observed again", line);
    return EVENT_DETAIL;
}

static enum event_level write_failed(const json_t *event, struct buffer *line)
{
    write_fault(event, line);
    buffer_printf(line, " was not injected: %s",
                  text_of(json_object_get(event, "error"), "message"));
    return EVENT_PROBLEM;
}

static enum event_level write_undone(const json_t *event, struct buffer *line)
{
    write_fault(event, line);
    buffer_printf(line, " undone by %s: %s", text_of(event, "by"), text_of(event, "state"));
    return says(event, "by", "agent") && says(event, "state", "absent") ? EVENT_DETAIL
                                                                        : EVENT_PROBLEM;
}

/* ---- game days ---- */

static enum event_level write_operator_note(const json_t *event, struct buffer *line)
{
    buffer_printf(line, "%s: %s", json_flag(event, "comment", false) ? "comment" : "note",
                  text_of(event, "text"));
    return EVENT_MILESTONE;
}

static enum event_level write_decision(const json_t *event, struct buffer *line)
{
    const char *step = json_text(event, "step", NULL);

    buffer_printf(line, "decision: %s", text_of(event, "decision"));
    if (step != NULL)
        buffer_printf(line, " for step %s", step);
    return EVENT_MILESTONE;
}

/* ---- checks ---- */

/* The summary lists all differences, with the commands that remove them. */
static enum event_level write_residue(const json_t *event, struct buffer *line)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const json_t *differences = json_object_get(event, "differences");
    size_t count = json_array_size(differences);
    bool clean = json_flag(event, "clean", false);

    buffer_printf(line, "%s is %s", text_of(event, "node"), clean ? "clean" : "NOT clean");
    if (count > 0)
        buffer_printf(line, ", %zu difference%s; first: %.200s", count, count == 1 ? "" : "s",
                      residue_text(arena, json_array_get(differences, 0)));
    return clean ? EVENT_DETAIL : EVENT_PROBLEM;
}

static enum event_level write_integrity(const json_t *event, struct buffer *line)
{
    const char *skipped = json_text(event, "skipped", NULL);
    bool ok = json_flag(event, "ok", false);

    buffer_printf(line, "%s on %s: ", text_of(event, "method"), text_of(event, "node"));
    if (skipped != NULL) {
        buffer_printf(line, "skipped, %s", skipped);
        return EVENT_DETAIL;
    }
    buffer_printf(line, "%s, %" PRId64 " checked in %.1f s", ok ? "no corruption" : "FAILED",
                  json_number(event, "examined", 0), thousands(event, "ms"));
    return ok ? EVENT_DETAIL : EVENT_PROBLEM;
}

static enum event_level write_present(const json_t *event, struct buffer *line)
{
    if (error_of(event) != NULL) {
        buffer_printf(line, "could not read the workload's commits on %s: %s",
                      text_of(event, "node"), error_of(event));
        return EVENT_PROBLEM;
    }
    buffer_printf(line, "%s has %" PRId64 " commits of the workload", text_of(event, "node"),
                  json_number(event, "tokens", 0));
    return EVENT_DETAIL;
}

/* ---- any event ---- */

static const struct {
    const char *event;
    enum event_level (*write)(const json_t *event, struct buffer *line);
} writers[] = {
    {"phase", write_phase},
    {"member", write_member},
    {"preflight", write_preflight},
    {"baseline", write_baseline},
    {"load.reduced", write_problem},
    {"unit.started", write_problem},
    {"user-load.start", write_load_start},
    {"user-load.end", write_load_end},
    {"settings", write_settings},
    {"limits", write_limits},
    {"ha.prediction", write_prediction},
    {"step.start", write_step},
    {"step.skipped", write_skipped},
    {"fault.injected", write_injected},
    {"switchover", write_injected},
    {"fault.observed", write_observed},
    {"fault.failed", write_failed},
    {"fault.undone", write_undone},
    {"recovered", write_recovered},
    {"recovery.timeout", write_problem},
    {"stop-condition", write_problem},
    {"node.halted", write_problem},
    {"note", write_problem},
    {"operator.note", write_operator_note},
    {"operator.decision", write_decision},
    {"residue", write_residue},
    {"integrity", write_integrity},
    {"present", write_present},
};

enum event_level event_line(const json_t *event, struct buffer *line)
{
    const char *name = text_of(event, "event"), *text = json_text(event, "text", NULL);

    for (size_t i = 0; i < sizeof writers / sizeof writers[0]; i++)
        if (strcmp(writers[i].event, name) == 0)
            return writers[i].write(event, line);
    if (error_of(event) != NULL) {
        buffer_printf(line, "%s on %s: %s", name, text_of(event, "node"), error_of(event));
        return EVENT_PROBLEM;
    }
    /* An action of the HA manager, such as "promote n2: ...". Its saved state has no text. */
    if (strncmp(name, "ha.", 3) != 0 || text == NULL)
        return EVENT_HIDDEN;
    buffer_printf(line, "%s %s: %s", name + 3, json_text(event, "node", ""), text);
    return EVENT_DETAIL;
}

/* SPDX-License-Identifier: MIT */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/wrap.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/certificate/render.h"

enum { WIDTH = 100, LABEL = 12, INDENT = 4 };

double seconds_of(const json_t *object, const char *key)
{
    return json_number_value(json_object_get(object, key)) / 1000;
}

const char *rto_text(struct arena *arena, const json_t *scenario)
{
    const json_t *rto = json_object_get(scenario, "rto");

    if (!json_is_object(rto))
        return "-";
    if (!json_flag(rto, "outage", true))
        return "no outage";
    return arena_printf(arena, "%s%.3f s", json_flag(rto, "resumed", false) ? "" : "over ",
                        seconds_of(rto, "ms"));
}

const char *loss_text(struct arena *arena, const json_t *amount)
{
    int64_t commits = json_number(amount, "transactions", 0);

    if (!json_is_object(amount))
        return "-";
    if (commits == 0)
        return "0 commits";
    return arena_printf(arena, "%" PRId64 " commit%s, %.3f s", commits, commits == 1 ? "" : "s",
                        seconds_of(amount, "ms"));
}

static void put_indented(struct buffer *out, int indent, const char *label, const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(out, "%-*s", indent, label);
    wrap_text(out, terminal_plain(arena_strdup(arena, text)), (size_t) indent, WIDTH);
}

static void put_line(struct buffer *out, const char *label, const char *text)
{
    put_indented(out, LABEL, label, text);
}

static void put_verdict(const json_t *certificate, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    put_line(out, json_text(certificate, "verdict", "?"), json_text(certificate, "reason", ""));
    put_line(out, "cluster",
             arena_printf(arena, "%s, profile %s; tested %.10s, expires %.10s",
                          json_text(json_object_get(certificate, "cluster"), "name", "?"),
                          json_text(json_object_get(certificate, "profile"), "name", "?"),
                          json_text(certificate, "started", "?"),
                          json_text(certificate, "expires", "?")));
}

static void put_gaps(const json_t *certificate, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    EACH_IN (gap, certificate, "not_tested")
        put_line(out, "not tested",
                 arena_printf(arena, "%s %s (%s)", json_text(gap, "kind", ""),
                              json_text(gap, "name", "?"), json_text(gap, "reason", "")));
}

static void put_scenarios(const json_t *certificate, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(out, "\n%-32s %-13s %14s  %s\n", "scenario", "verdict", "RTO", "RPO");
    EACH_IN (scenario, certificate, "scenarios") {
        const char *verdict = json_text(scenario, "verdict", "?");

        buffer_printf(out, "%-32s %-13s %14s  %s\n",
                      terminal_plain(arena_strdup(arena, json_text(scenario, "name", "?"))),
                      verdict, rto_text(arena, scenario),
                      loss_text(arena, json_object_get(scenario, "rpo")));
        if (strcmp(verdict, "fail") == 0)
            put_indented(out, INDENT, "", json_text(scenario, "reason", ""));
    }
    buffer_puts(out, "\n");
}

void certificate_text(const json_t *certificate, struct buffer *out)
{
    put_verdict(certificate, out);
    put_scenarios(certificate, out);
    put_gaps(certificate, out);
}

void certificate_brief(const json_t *certificate, struct buffer *out)
{
    put_verdict(certificate, out);
    put_gaps(certificate, out);
}

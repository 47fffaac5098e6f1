/* SPDX-License-Identifier: MIT */
/* The runs of a profile or of repeats, as a table and as JSON. */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/profile/part.h"

enum { WIDTH = 100, INDENT = 4 };

/* ---- the table ---- */

const char *part_seconds(struct arena *arena, struct figure figure)
{
    return figure.known
               ? arena_printf(arena, "%.*f s", figure.ms < 100000 ? 3 : 1, figure.ms / 1000)
               : "-";
}

const char *part_outage(struct arena *arena, const struct part *part)
{
    if (part->outage.known && part->uninterrupted)
        return "none";
    return part->unended ? arena_printf(arena, "> %lld s", (long long) (part->outage.ms / 1000))
                         : part_seconds(arena, part->outage);
}

static void put_row(const struct part *part, struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(
        text, "%-32s %-13s %8s %10s %8s %8s %5s %5.0f s\n",
        terminal_plain(arena_strdup(arena, part->name)), part->verdict, part_outage(arena, part),
        part->resolution.known ? arena_printf(arena, "%.1f ms", part->resolution.ms) : "-",
        part_seconds(arena, part->failover), part_seconds(arena, part->recovery),
        part->has_lost ? arena_printf(arena, "%" PRId64, part->lost) : "-", part->seconds);
}

static void put_indented(struct buffer *text, const char *words)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(text, "%*s", INDENT, "");
    wrap_text(text, terminal_plain(arena_strdup(arena, words)), INDENT, WIDTH);
}

static const char *amount_text(struct arena *arena, const struct lost_amount *amount)
{
    if (!amount->known || amount->transactions == 0)
        return amount->known ? "none" : "-";
    return arena_printf(arena, "%" PRId64 " (%.1f s, %.1f MiB)", amount->transactions,
                        in_ms(amount->ns) / 1000, (double) amount->bytes / 0x1p20);
}

static void put_restores(const struct part *parts, size_t count, struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t rows = 0;

    for (size_t i = 0; i < count; i++) {
        const struct restore_figures *restore = &parts[i].restore;

        if (!restore->took_ms.known)
            continue;
        if (rows++ == 0)
            buffer_printf(text, "\n%-32s %8s  %-25s %s\n", "restore from the archive", "took",
                          "commits lost (RPO)", "commits not archived yet");
        buffer_printf(text, "%-32s %6.1f s  %-25s %s\n", parts[i].name,
                      (double) restore->took_ms.value / 1000, amount_text(arena, &restore->lost),
                      amount_text(arena, &restore->unarchived));
    }
    if (rows > 0)
        buffer_puts(text, "The last column is what the loss of all nodes at the end of the run "
                          "would have cost.\n");
}

const char *part_conditions(struct arena *arena, const struct part *parts, size_t count)
{
    const struct part *longest = NULL;

    for (size_t i = 0; i < count; i++)
        if (parts[i].outage.known && !parts[i].uninterrupted &&
            (longest == NULL || parts[i].outage.ms > longest->outage.ms))
            longest = &parts[i];
    if (longest == NULL || longest->conditions.at_fault == NULL)
        return NULL;
    return arena_printf(arena, "%s in %s (%s), %s", part_outage(arena, longest), longest->name,
                        longest->conditions.size, longest->conditions.at_fault);
}

struct server_limits part_limits(struct arena *arena, const struct part *parts, size_t count)
{
    struct server_limit *items = arena_array(arena, count + 1, sizeof *items);
    struct server_limits limits = {.items = items};

    for (size_t i = 0; i < count; i++)
        if (parts[i].limit != NULL)
            items[limits.count++] = *parts[i].limit;
    return limits;
}

bool part_is_reason(const struct part *part, const char *reason)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return strcmp(reason, arena_printf(arena, "%s: %s", part->name, part->reason)) == 0;
}

void part_table(const struct part *parts, size_t count, const char *reason, struct buffer *text)
{
    buffer_printf(text, "%-32s %-13s %8s %10s %8s %8s %5s %7s\n", "scenario", "verdict", "outage",
                  "resolution", "failover", "recovery", "lost", "took");
    for (size_t i = 0; i < count; i++) {
        put_row(&parts[i], text);
        EACH (outcome, parts[i].outcomes)
            put_indented(text, *outcome);
        if (parts[i].recorded_verdict != NULL)
            buffer_printf(text, "%*sthe verdict was %s when the run was recorded\n", INDENT, "",
                          parts[i].recorded_verdict);
        if ((parts[i].skipped != NULL || parts[i].exit_code != EXIT_PASS) &&
            !part_is_reason(&parts[i], reason))
            put_indented(text, parts[i].reason);
        if (parts[i].skipped == NULL && parts[i].exit_code != EXIT_PASS)
            buffer_printf(text, "%*ssee %s/summary.txt\n", INDENT, "", parts[i].folder);
    }
    put_restores(parts, count, text);
}

/* ---- for machines ---- */

static json_t *figure_json(const struct figure *figure)
{
    return figure->known ? json_real(figure->ms) : json_null();
}

static json_t *faults_json(const struct part *part)
{
    json_t *list = json_array();

    for (size_t i = 0; i < part->fault_count; i++)
        json_array_append_new(list,
                              json_pack("{s:s, s:s, s:s, s:s}", "fault", part->faults[i].fault,
                                        "target", part->faults[i].target, "state",
                                        part->faults[i].state, "text", part->faults[i].text));
    return list;
}

json_t *lost_amount_json(const struct lost_amount *amount)
{
    if (!amount->known)
        return NULL;
    return json_pack("{s:I, s:I, s:o}", "transactions", (json_int_t) amount->transactions, "bytes",
                     (json_int_t) amount->bytes, "ms", ms_json(amount->ns));
}

static json_t *restore_json(const struct restore_figures *restore)
{
    return json_pack("{s:I, s:o*, s:o*}", "took_ms", (json_int_t) restore->took_ms.value, "lost",
                     lost_amount_json(&restore->lost), "unarchived",
                     lost_amount_json(&restore->unarchived));
}

json_t *part_json(const struct part *parts, size_t count)
{
    json_t *list = json_array();

    for (size_t i = 0; i < count; i++) {
        const struct part *part = &parts[i];
        json_t *object =
            json_pack("{s:s, s:s, s:s, s:i, s:f, s:o, s:o, s:o, s:o, s:o, s:o}", "scenario",
                      part->name, "folder", part->folder, "verdict", part->verdict, "exit_code",
                      part->exit_code, "seconds", part->seconds, "faults", faults_json(part),
                      "outage_ms", figure_json(&part->outage), "resolution_ms",
                      figure_json(&part->resolution), "failover_ms", figure_json(&part->failover),
                      "recovery_ms", figure_json(&part->recovery), "lost",
                      part->has_lost ? json_integer(part->lost) : json_null());

        if (part->recorded_verdict != NULL)
            json_object_set_new(object, "recorded_verdict", json_string(part->recorded_verdict));
        if (part->conditions.json != NULL)
            json_object_set(object, "conditions", part->conditions.json);
        if (part->limit != NULL)
            json_object_set_new(object, "limit", limit_json(part->limit));
        if (part->restore.took_ms.known)
            json_object_set_new(object, "restore", restore_json(&part->restore));
        if (part->skipped != NULL)
            json_object_set_new(object, "reason", json_string(part->skipped));
        json_array_append_new(list, object);
    }
    return list;
}

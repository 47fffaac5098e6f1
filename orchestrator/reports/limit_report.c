/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/limit_report.h"

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/reports/markdown.h"
#include "orchestrator/reports/text.h"

struct limit_row limit_row(struct arena *arena, const struct server_limit *limit)
{
    struct limit_row row = {limit->label, limit_held_text(arena, limit), "-",
                            limit->measured ? "failed" : "-", limit->cause};

    if (limit->gave_way.known)
        row.gave_way = limit_level_text(arena, limit->gave_way.value, limit->unit);
    if (limit->recovery_ms.known)
        row.recovery = arena_printf(arena, "%.1f s", (double) limit->recovery_ms.value / 1000);
    return row;
}

static void put_row(struct arena *arena, struct limit_row row, struct buffer *out)
{
    enum { CAUSE_COLUMN = 65 };

    buffer_puts(out, terminal_plain(arena_printf(arena, "%-20s %19s %12s %9s  ", row.stress,
                                                 row.held, row.gave_way, row.recovery)));
    wrap_text(out, terminal_plain(arena_strdup(arena, row.cause)), CAUSE_COLUMN, TEXT_WIDTH);
}

void limit_table_text(struct server_limits limits, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (limits.count == 0)
        return;
    buffer_puts(out, "\n");
    put_row(arena, (struct limit_row){"stress", "held", "gave way at", "recovery", "cause"}, out);
    EACH (limit, limits)
        put_row(arena, limit_row(arena, limit), out);
}

void limit_table_markdown(struct server_limits limits, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    if (limits.count > 0)
        markdown_table(out, CELLS("Stress", "Held", "Gave way at", "Recovery", "Cause"));
    EACH (limit, limits) {
        const struct limit_row row = limit_row(arena, limit);

        markdown_row(out, CELLS(row.stress, row.held, row.gave_way, row.recovery, row.cause));
    }
}

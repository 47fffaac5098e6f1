/* SPDX-License-Identifier: MIT */
/* `ordeal events [NAME]`: the format of the journal, from the table that writes and reads it. */
#include <stdio.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/record/events.h"

enum { WIDTH = 100 };

static void put_event(struct buffer *text, const struct event_type *type)
{
    buffer_printf(text, "%-18s", type->name);
    wrap_text(text, type->help, 18, WIDTH);
}

static int run_events(const struct invocation *invocation)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);
    const char *name =
        invocation_count(invocation) == 1 ? invocation_argument(invocation, 0) : NULL;
    struct error err = {0};

    if (name != NULL && event_kind_of(name) == EVENT_KINDS) {
        error_set(&err, STATUS_USAGE, "there is no event %s", name);
        error_hint(&err, "`ordeal events` lists them.");
        return command_fail(&err);
    }
    for (enum event_kind kind = 0; kind < EVENT_KINDS; kind++) {
        if (name != NULL && kind != event_kind_of(name))
            continue;
        put_event(&text, &event_types[kind]);
        if (name != NULL || invocation_flag(invocation, "verbose"))
            schema_describe(event_types[kind].schema(), 2, &text);
    }
    fputs(buffer_text(&text), stdout);
    return EXIT_PASS;
}

static const struct command_option options[] = {
    {.name = "verbose", .letter = 'v', .help = "show the members of every event"},
    {.name = NULL},
};

const struct command command_events = {
    .name = "events",
    .arguments = "[NAME]",
    .minimum = 0,
    .maximum = 1,
    .summary = "list the events of a run's journal, or describe one",
    .text = "Each line of journal.ndjson is an object with seq (its number, from 1), t (the "
            "orchestrator's "
            "boot clock in ns), event (its name) and the members of that event.",
    .options = options,
    .run = run_events,
};

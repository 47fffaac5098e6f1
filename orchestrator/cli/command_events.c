/* SPDX-License-Identifier: MIT */
/* `ordeal events` and `ordeal protocol`: two formats, from the tables that write and read them. */
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "lib/protocol/protocol.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/record/events.h"

enum { WIDTH = 100, NAME_WIDTH = 22 };

/* Prints the text. It is empty if the invocation names something that the table lacks. */
static int print(const struct buffer *text, const struct invocation *invocation, const char *kind,
                 const char *command)
{
    struct error err = {0};

    fputs(buffer_text(text), stdout);
    if (text->length > 0)
        return EXIT_PASS;
    error_set(&err, STATUS_USAGE, "there is no %s %s", kind, invocation_argument(invocation, 0));
    error_hint(&err, "`ordeal %s` lists them.", command);
    return command_fail(&err);
}

/* Adds the entry's line if it was asked for, and returns whether its members were, too. */
static bool put_entry(struct buffer *text, const struct invocation *invocation, const char *name,
                      const char *help)
{
    bool named = invocation_count(invocation) == 1;

    if (named && strcmp(invocation_argument(invocation, 0), name) != 0)
        return false;
    buffer_printf(text, "%-*s ", NAME_WIDTH - 1, name);
    wrap_text(text, help, NAME_WIDTH, WIDTH);
    return named || invocation_flag(invocation, "verbose");
}

static int run_events(const struct invocation *invocation)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);

    for (const struct event_type *type = event_types; type < event_types + EVENT_KINDS; type++)
        if (put_entry(&text, invocation, type->name, type->help))
            schema_describe(type->schema(), 2, &text);
    return print(&text, invocation, "event", "events");
}

static int run_protocol(const struct invocation *invocation)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);

    for (size_t i = 0; i < METHOD_COUNT; i++) {
        const struct protocol_method *method = &protocol_methods[i];

        if (!put_entry(&text, invocation, method->name, method->help))
            continue;
        if ((method->flags & NOTIFIED) == 0)
            buffer_printf(&text, "  request%s%s\n", (method->flags & JOB) != 0 ? ", a job" : "",
                          (method->flags & NO_SESSION) != 0 ? ", needs no session" : "");
        schema_describe(method->request(), 4, &text);
        buffer_puts(&text, (method->flags & NOTIFIED) != 0 ? "  notification\n" : "  reply\n");
        schema_describe(method->reply(), 4, &text);
    }
    return print(&text, invocation, "method", "protocol");
}

static const struct command_option options[] = {
    {.name = "verbose", .letter = 'v', .help = "show the members of every entry"},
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

const struct command command_protocol = {
    .name = "protocol",
    .arguments = "[METHOD]",
    .minimum = 0,
    .maximum = 1,
    .summary = "list the agent's methods, or describe one",
    .text = "Members whose names end in _ns are times on the node's boot clock.",
    .options = options,
    .run = run_protocol,
};

/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/events.h"

#include <string.h>

#define EVENT(name, key, help, ...) OBJECT(event_##name, __VA_ARGS__)
#define SCHEMA_FILE "orchestrator/record/events.def"
#include "lib/schema/schema_tables.def"

const struct event_type event_types[EVENT_KINDS] = {
#define WORDS(...)
#define OBJECT(...)
#define EVENT(name, key, help, ...) {key, help, event_##name##_schema},
#define SCHEMA_FILE "orchestrator/record/events.def"
#include "lib/schema/schema_expand.def"
};

enum event_kind event_kind_of(const char *name)
{
    enum event_kind kind = 0;

    while (kind < EVENT_KINDS && strcmp(event_types[kind].name, name) != 0)
        kind++;
    return kind;
}

/* SPDX-License-Identifier: MIT */
/* The events of the journal as structs; events.def defines them. */
#ifndef ORDEAL_ORCHESTRATOR_RECORD_EVENTS_H
#define ORDEAL_ORCHESTRATOR_RECORD_EVENTS_H

#include "lib/schema/schema.h"
#include "topologies/ha/ha_events.h"

enum event_kind {
#define WORDS(...)
#define OBJECT(...)
#define EVENT(name, ...) EVENT_##name,
#define SCHEMA_FILE "orchestrator/record/events.def"
#include "lib/schema/schema_expand.def"
    EVENT_KINDS
};

/* The member `head` of every event, with which it begins. */
struct event {
    enum event_kind kind;
    int64_t seq, t;          /* t: the orchestrator's boot clock */
    const char *node, *text; /* its members of these names; NULL when it has none */
    const struct event *next, *next_of_kind;
    struct values source; /* as recorded, for replays and for output; empty for `clock` */
};

#define EVENT(name, key, help, ...) OBJECT(event_##name, struct event head; __VA_ARGS__)
#define SCHEMA_FILE "orchestrator/record/events.def"
#include "lib/schema/schema_structs.def"

/* An event as its own struct; NULL when it is of another kind. */
#define EVENT_AS(event, name) ((const struct event_##name *) event_if_kind(event, EVENT_##name))

static inline const void *event_if_kind(const struct event *event, enum event_kind kind)
{
    return event != NULL && event->kind == kind ? event : NULL;
}

struct event_type {
    const char *name, *help; /* "fault.injected" */
    const struct schema *(*schema)(void);
};

extern const struct event_type event_types[EVENT_KINDS];

/* EVENT_KINDS for an unknown name. */
enum event_kind event_kind_of(const char *name);

#define ANY_ALERT "any" /* in `expect` */

#endif

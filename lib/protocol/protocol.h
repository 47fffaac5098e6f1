/* SPDX-License-Identifier: MIT */
/*
 * The requests and replies of the agent, as structs; protocol.def defines them. The agent checks
 * each request against that table, and the orchestrator each reply and notification, on arrival.
 */
#ifndef ORDEAL_LIB_PROTOCOL_PROTOCOL_H
#define ORDEAL_LIB_PROTOCOL_PROTOCOL_H

#include "lib/schema/schema.h"

/* In a fact of postgres.describe, a blank, a keyed hash and "]" follow this. */
#define MEMBER_HIDDEN "[hidden"
/* Ends the name of a fact that a member has only if it depends on the role. */
#define MEMBER_OF_STANDBY " as a standby"

enum protocol_flag {
    INLINE = 0,          /* the agent replies at once */
    JOB = 1 << 0,        /* it replies {job: N}, and later notifies job.done with the reply */
    NO_SESSION = 1 << 1, /* works without session.open */
    NOTIFIED = 1 << 2    /* there is no request: the agent sends the reply as a notification */
};

#define REQUEST(...) __VA_ARGS__
#define REPLY(...) __VA_ARGS__

enum {
#define WORDS(...)
#define OBJECT(...)
#define METHOD(name, ...) METHOD_##name,
#define SCHEMA_FILE "lib/protocol/protocol.def"
#include "lib/schema/schema_expand.def"
    METHOD_COUNT
};

/* `source` is the reply as it was received, for the journal. */
#define METHOD(name, key, flags, help, request, reply)                                             \
    OBJECT(name##_request, request) OBJECT(name##_reply, struct values source; reply)
#define SCHEMA_FILE "lib/protocol/protocol.def"
#include "lib/schema/schema_structs.def"

struct protocol_method {
    const char *name, *help; /* "postgres.state" */
    unsigned flags;
    const struct schema *(*request)(void), *(*reply)(void);
};

extern const struct protocol_method protocol_methods[METHOD_COUNT];

/* NULL for an unknown name. */
const struct protocol_method *protocol_find(const char *name);

/* A missing, mistyped or unknown member is STATUS_INVALID. */
enum status protocol_read_request(struct arena *arena, const struct protocol_method *method,
                                  const json_t *json, const void **ret_request, struct error *err);
/*
 * The tables that this reply must fit, until NULL: that of the method, and then those that hold
 * only for some replies, such as that of a server which has answered.
 */
const struct schema *protocol_reply_schema(const struct protocol_method *method, const json_t *json,
                                           size_t index);
/* STATUS_PROTOCOL names the member. Unless `strict`, unknown members are ignored. */
enum status protocol_check_reply(const struct protocol_method *method, const json_t *json,
                                 bool strict, struct error *err);

/*
 * Two arguments, or two members of a struct: the name of a method, and its request as JSON from
 * these designated initializers.
 */
#define REQUEST_OF(method, ...)                                                                    \
    protocol_methods[METHOD_##method].name, JSON_OF(method##_request, __VA_ARGS__)

/* A reply that has passed the check, as its struct; NULL for NULL. The arena keeps `json`. */
#define REPLY_OF(arena, name, json)                                                                \
    ((const struct name##_reply *) protocol_reply(arena, &protocol_methods[METHOD_##name], json))
const void *protocol_reply(struct arena *arena, const struct protocol_method *method,
                           const json_t *json);

#endif

/* SPDX-License-Identifier: MIT */
/* What a server's messages mean to a connection. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/pg/fork_failure.h"
#include "lib/pgwire/wire_inside.h"

static void fail_complaint(struct wire *wire, const struct wire_complaint *complaint)
{
    memcpy(wire->failure.sqlstate, complaint->sqlstate, SQLSTATE_SIZE);
    wire->failure.orphaned = wire_is_orphan(complaint->sqlstate, complaint->routine);
    wire_fail(wire, 0,
              complaint->message[0] != '\0' ? complaint->message
                                            : "the server sent an error without a message");
}

static void take_request(struct wire *wire, struct wire_frame frame)
{
    struct error err = {0};
    bool done = false;

    if (wire->client->mute)
        return;
    if (wire->auth == NULL) {
        wire_fail(wire, 0, "unexpected authentication request");
        return;
    }
    if (wire_auth_answer(wire->auth, &wire->client->secret, frame, &wire->out, &done, &err) !=
        STATUS_OK)
        wire_fail(wire, 0, err.message);
    if (!done)
        return;
    explicit_bzero(&wire->auth->exchange, sizeof wire->auth->exchange);
    free(wire->auth);
    wire->auth = NULL;
    wire->phase = WIRE_START;
}

static void take_parameter(struct wire *wire, struct wire_frame frame)
{
    const char *name = NULL, *value = NULL;

    if (!wire_frame_text(&frame, &name) || !wire_frame_text(&frame, &value))
        wire_fail(wire, 0, "malformed ParameterStatus message");
    else if (strcmp(name, "in_hot_standby") == 0)
        wire->on_standby = strcmp(value, "on") == 0;
}

static void take_backend(struct wire *wire, struct wire_frame frame)
{
    int32_t pid = 0;

    if (wire_frame_int32(&frame, &pid))
        wire->backend = (int) pid;
    else
        wire_fail(wire, 0, "malformed BackendKeyData message");
}

/* What ends the session is a failure; what ends a query is its answer. */
static void take_error(struct wire *wire, struct wire_frame frame)
{
    struct wire_complaint complaint;

    if (!wire_frame_complaint(frame, &complaint))
        wire_fail(wire, 0, "malformed ErrorResponse message");
    else if (wire->phase != WIRE_SESSION || strcmp(complaint.severity, "ERROR") != 0)
        fail_complaint(wire, &complaint);
    else {
        memcpy(wire->answer.sqlstate, complaint.sqlstate, SQLSTATE_SIZE);
        memcpy(wire->answer.message, complaint.message, sizeof wire->answer.message);
    }
}

/* A server that crashes tells why in a notice, and closes then. */
static void take_notice(struct wire *wire, struct wire_frame frame)
{
    struct wire_complaint complaint;

    if (!wire_frame_complaint(frame, &complaint))
        wire_fail(wire, 0, "malformed NoticeResponse message");
    else if (strncmp(complaint.sqlstate, "57P", 3) == 0)
        memcpy(wire->failure.sqlstate, complaint.sqlstate, SQLSTATE_SIZE);
}

static void take_row(struct wire *wire, struct wire_frame frame)
{
    const uint8_t *value = NULL;
    int16_t columns = 0;
    int32_t length = -1;
    size_t most = sizeof wire->answer.first - 1;

    if (!wire_frame_int16(&frame, &columns) || columns < 0 ||
        (columns > 0 && (!wire_frame_int32(&frame, &length) ||
                         (length >= 0 && !wire_frame_bytes(&frame, (size_t) length, &value))))) {
        wire_fail(wire, 0, "malformed DataRow message");
        return;
    }
    if (wire->answer.rows++ > 0 || value == NULL)
        return;
    size_t kept = (size_t) length < most ? (size_t) length : most;
    memcpy(wire->answer.first, value, kept);
    wire->answer.first[kept] = '\0';
}

static void take_ready(struct wire *wire)
{
    if (wire->phase != WIRE_START && wire->state != WIRE_BUSY) {
        wire_fail(wire, 0, "unexpected ReadyForQuery message");
        return;
    }
    wire->phase = WIRE_SESSION;
    wire->state = WIRE_READY;
}

static void take(struct wire *wire, struct wire_frame frame)
{
    bool busy = wire->state == WIRE_BUSY;

    switch (frame.type) {
    case 'R':
        take_request(wire, frame);
        return;
    case 'S':
        take_parameter(wire, frame);
        return;
    case 'K':
        take_backend(wire, frame);
        return;
    case 'E':
        take_error(wire, frame);
        return;
    case 'Z':
        take_ready(wire);
        return;
    case 'D':
        if (busy) {
            take_row(wire, frame);
            return;
        }
        break;
    case 'T': /* columns, */
    case 'C': /* a tag, */
    case 'I': /* an empty query */
        if (busy)
            return;
        break;
    case 'N':
        take_notice(wire, frame);
        return;
    case 'A': /* a notification, */
    case 'v': /* what it does not know of the startup message */
        return;
    default:
        break;
    }
    wire_fail(wire, 0, "the server sent an unexpected message");
}

/* The text is not passed on, since it comes before TLS has shown who sent it. */
void wire_take_old_error(struct wire *wire, const uint8_t *data, size_t size)
{
    char text[sizeof wire->failure.text];

    if (size == 0 || data[0] < ' ') /* the length of a message of protocol 3.0 */
        return;
    snprintf(text, sizeof text, "%.*s", (int) size, (const char *) data);
    memcpy(wire->failure.sqlstate, fork_failure_code(text), SQLSTATE_SIZE);
    snprintf(text, sizeof text, "the server %s", fork_failure_text(wire->failure.sqlstate));
    wire_fail(wire, 0, text);
}

size_t wire_take(struct wire *wire, const uint8_t *data, size_t size)
{
    struct wire_frame frame;
    size_t used = 0, all = 0;
    enum wire_cut cut = WIRE_CUT_SHORT;

    while (wire->state != WIRE_FAILED &&
           (cut = wire_frame_cut(data + all, size - all, &frame, &used)) == WIRE_CUT_WHOLE) {
        take(wire, frame);
        all += used;
    }
    if (cut == WIRE_CUT_BROKEN && wire->phase == WIRE_AUTHENTICATE && data[all] == 'E')
        wire_take_old_error(wire, data + all + 1, size - all - 1);
    if (cut == WIRE_CUT_BROKEN)
        wire_fail(wire, 0, "the server sent data that is not a PostgreSQL protocol message");
    return all;
}

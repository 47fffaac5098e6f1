/* SPDX-License-Identifier: MIT */
#include "lib/pgwire/wire_frame.h"

#include <ctype.h>
#include <string.h>

enum { HEAD_SIZE = 5, LENGTH_SIZE = 4 }; /* the length counts itself, but not the type */

static uint32_t big_endian(const uint8_t *at)
{
    return (uint32_t) at[0] << 24 | (uint32_t) at[1] << 16 | (uint32_t) at[2] << 8 | at[3];
}

enum wire_cut wire_frame_cut(const uint8_t *data, size_t size, struct wire_frame *ret_frame,
                             size_t *ret_used)
{
    if (size < HEAD_SIZE)
        return WIRE_CUT_SHORT;
    uint32_t length = big_endian(data + 1);
    if (!isalnum(data[0]) || length < LENGTH_SIZE || length > WIRE_FRAME_MAX)
        return WIRE_CUT_BROKEN;
    if (size - 1 < length)
        return WIRE_CUT_SHORT;
    *ret_frame = (struct wire_frame){
        .type = (char) data[0], .data = data + HEAD_SIZE, .length = length - LENGTH_SIZE};
    *ret_used = length + 1;
    return WIRE_CUT_WHOLE;
}

bool wire_frame_bytes(struct wire_frame *frame, size_t length, const uint8_t **ret_bytes)
{
    if (frame->length < length)
        return false;
    *ret_bytes = frame->data;
    frame->data += length;
    frame->length -= length;
    return true;
}

bool wire_frame_byte(struct wire_frame *frame, uint8_t *ret_value)
{
    const uint8_t *at = NULL;

    if (!wire_frame_bytes(frame, 1, &at))
        return false;
    *ret_value = at[0];
    return true;
}

bool wire_frame_int16(struct wire_frame *frame, int16_t *ret_value)
{
    const uint8_t *at = NULL;

    if (!wire_frame_bytes(frame, 2, &at))
        return false;
    *ret_value = (int16_t) (at[0] << 8 | at[1]);
    return true;
}

bool wire_frame_int32(struct wire_frame *frame, int32_t *ret_value)
{
    const uint8_t *at = NULL;

    if (!wire_frame_bytes(frame, 4, &at))
        return false;
    *ret_value = (int32_t) big_endian(at);
    return true;
}

bool wire_frame_text(struct wire_frame *frame, const char **ret_text)
{
    const uint8_t *end = frame->length == 0 ? NULL : memchr(frame->data, '\0', frame->length);
    const uint8_t *text = NULL;

    if (end == NULL || !wire_frame_bytes(frame, (size_t) (end - frame->data) + 1, &text))
        return false;
    *ret_text = (const char *) text;
    return true;
}

/* Printable, in one line: it may go to a terminal. */
static void keep(const char *text, char *to, size_t size)
{
    size_t length = 0;

    for (; text[length] != '\0' && length + 1 < size; length++)
        to[length] = iscntrl((unsigned char) text[length]) ? ' ' : text[length];
    to[length] = '\0';
}

static bool is_sqlstate(const char *text)
{
    return strlen(text) == SQLSTATE_SIZE - 1 &&
           strspn(text, "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZ") == SQLSTATE_SIZE - 1;
}

bool wire_frame_complaint(struct wire_frame frame, struct wire_complaint *ret_complaint)
{
    struct wire_complaint complaint = {0};
    const char *text = NULL;
    uint8_t field = 0;

    for (;;) {
        if (!wire_frame_byte(&frame, &field))
            return false;
        if (field == '\0')
            break;
        if (!wire_frame_text(&frame, &text))
            return false;
        if (field == 'V') /* severity that is not translated */
            keep(text, complaint.severity, sizeof complaint.severity);
        else if (field == 'C' && is_sqlstate(text))
            keep(text, complaint.sqlstate, sizeof complaint.sqlstate);
        else if (field == 'M')
            keep(text, complaint.message, sizeof complaint.message);
        else if (field == 'R')
            keep(text, complaint.routine, sizeof complaint.routine);
    }
    *ret_complaint = complaint;
    return true;
}

/*
 * A shutdown and the death of the postmaster have the same code. Only a session that waits for its
 * client finds the postmaster dead, and the text is translated, but not the routine.
 */
bool wire_is_orphan(const char *sqlstate, const char *routine)
{
    return strcmp(sqlstate, "57P01") == 0 &&
           (strcmp(routine, "secure_read") == 0 || strcmp(routine, "secure_write") == 0);
}

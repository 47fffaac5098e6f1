/* SPDX-License-Identifier: MIT */
/*
 * Messages of PostgreSQL's protocol 3.0 as they come from a server: input, of which nothing is
 * believed. Every read stays inside its message, and a message that lies about itself is broken.
 */
#ifndef ORDEAL_LIB_WIRE_FRAME_H
#define ORDEAL_LIB_WIRE_FRAME_H

#include <stddef.h>
#include <stdint.h>

enum {
    WIRE_FRAME_MAX = 64 * 1024, /* a stress asks no questions with longer answers */
    SQLSTATE_SIZE = 6
};

/* What is left of a message. */
struct wire_frame {
    char type;
    const uint8_t *data;
    size_t length;
};

enum wire_cut { WIRE_CUT_WHOLE, WIRE_CUT_SHORT /* more has to come */, WIRE_CUT_BROKEN };

/* The first message of `size` bytes, and how many it takes. */
enum wire_cut wire_frame_cut(const uint8_t *data, size_t size, struct wire_frame *ret_frame,
                             size_t *ret_used);
/* Each takes its value from the front; false when there is not so much. */
bool wire_frame_byte(struct wire_frame *frame, uint8_t *ret_value);
bool wire_frame_int16(struct wire_frame *frame, int16_t *ret_value);
bool wire_frame_int32(struct wire_frame *frame, int32_t *ret_value);
bool wire_frame_bytes(struct wire_frame *frame, size_t length, const uint8_t **ret_bytes);
bool wire_frame_text(struct wire_frame *frame, const char **ret_text); /* ended by a NUL */

/* What an ErrorResponse or a NoticeResponse says; empty texts where it says nothing. */
struct wire_complaint {
    char severity[12], sqlstate[SQLSTATE_SIZE], message[200];
    char routine[32]; /* of the server's source, where it was raised */
};
bool wire_frame_complaint(struct wire_frame frame, struct wire_complaint *ret_complaint);
/* Does this error say that the session's postmaster has died? */
bool wire_is_orphan(const char *sqlstate, const char *routine);

#endif

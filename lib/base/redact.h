/* SPDX-License-Identifier: MIT */
/*
 * Removes secrets from the text of other programs, in linear time. A secret is recognized by its
 * context (redact_rules.c), or by its value if this process has learned that (redact_known.c).
 * Redact before cutting: a part of a secret is not recognized.
 */
#ifndef ORDEAL_LIB_REDACT_H
#define ORDEAL_LIB_REDACT_H

#include <stdio.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"

#define REDACTED "[redacted]"

/*
 * Writes `text` with REDACTED in place of each secret, and without NUL bytes, which a crash leaves
 * in files. `known` is a NULL-terminated list of secrets besides the learned ones, or NULL.
 */
void redact_write(const char *text, size_t length, const char *const *known, FILE *output);
char *redact_text(struct arena *arena, const char *text, const char *const *known);
/* Ignores what was learned, so that every process gets the same result. */
char *redact_by_context(struct arena *arena, const char *text);
/* One argument of a command; `previous` is the one before it, or "". */
const char *redact_argument(struct arena *arena, const char *previous, const char *argument);

/* For text that arrives in pieces. The result does not depend on where they were split. */
struct redact_stream {
    struct buffer ready; /* the result so far; the caller takes it and resets the buffer */
    struct buffer held;  /* an unfinished line, or a message in which a secret may go on */
    const char *const *known;
    bool only_context, mid_line, continued;
    int key_lines; /* how many more lines may belong to a PEM key */
};

/* If more than `held_bytes` would have to be held, a note replaces that message. */
struct redact_stream redact_stream(size_t held_bytes, const char *const *known);
void redact_stream_add(struct redact_stream *stream, const char *bytes, size_t length);
/* Takes what is held as complete. */
void redact_stream_flush(struct redact_stream *stream);
void redact_stream_done(struct redact_stream *stream);
#define OWNED_REDACT_STREAM __attribute__((cleanup(redact_stream_done)))

/* From now on, this process and its forks remove that value, also if it is escaped. Thread-safe. */
void redact_learn(const char *secret);
/* Learns the passwords of URLs and the values of secret names in a command or configuration. */
void redact_learn_from(const char *text);
void redact_learn_command(const char *const *argv);
void redact_learn_variable(const char *name, const char *value);
/* "NAME=value", up to NULL. */
void redact_learn_environment(const char *const *variables);

/* A PostgreSQL setting whose name suggests a password or a key, or a command that may hold one. */
bool redact_names_secret(const char *setting);
/*
 * May that value of a setting be a secret? Also true for a setting of an extension or application,
 * which has a dot in its name, unless the value is a Boolean or a small number.
 */
bool redact_is_secret(const char *setting, const char *value);
/* The same for a value under a name that says nothing, such as a misspelled one. */
bool redact_may_be_secret(const char *value);

#endif

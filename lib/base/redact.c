/* SPDX-License-Identifier: MIT */
/*
 * Text is redacted a line at a time. If a secret may go on in the next line, the line is held until
 * its message is complete, and then redacted with it. So no byte is examined more than twice.
 */
#include "lib/base/redact.h"

#include <ctype.h>
#include <stdint.h>
#include <string.h>
#include <strings.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/base/redact_internal.h"

enum { TRAILING_BLANKS_MAX = 64 };

static constexpr size_t UNLIMITED = SIZE_MAX / 4;

struct redact_stream redact_stream(size_t held_bytes, const char *const *known)
{
    return (struct redact_stream){
        .ready = BUFFER(UNLIMITED), .held = BUFFER(held_bytes), .known = known};
}

void redact_stream_done(struct redact_stream *stream)
{
    buffer_done(&stream->ready);
    buffer_done(&stream->held);
}

static void put_marked(const struct redact_marks *marks, struct buffer *output)
{
    size_t end = 0; /* of the last secret */

    for (size_t i = 0; i < marks->length; i++) {
        if (marks->ends[i] == 0)
            continue;
        if (i > end || end == 0) {
            buffer_append(output, marks->text + end, i - end);
            buffer_puts(output, REDACTED);
        }
        end = MAX(end, marks->ends[i]);
    }
    buffer_append(output, marks->text + end, marks->length - end);
}

/* Does nothing and returns false if the next line is needed. */
static bool release(struct redact_stream *stream, bool complete)
{
    OWNED_MEMORY size_t *ends = calloc(stream->held.length + 1, sizeof *ends);
    struct redact_marks marks = {
        .text = buffer_text(&stream->held), .length = stream->held.length, .ends = ends};

    if (ends == NULL)
        abort();
    redact_mark_credentials(&marks, true);
    redact_mark_keywords(&marks);
    if (marks.may_go_on && !complete)
        return false;
    if (!stream->only_context)
        redact_mark_known(&marks, stream->known);
    stream->key_lines = redact_mark_keys(&marks, stream->key_lines);
    put_marked(&marks, &stream->ready);
    buffer_reset(&stream->held);
    return true;
}

void redact_stream_flush(struct redact_stream *stream)
{
    if (stream->held.overflow)
        buffer_printf(&stream->ready, "[ordeal] left out a message of more than %zu bytes\n",
                      stream->held.maximum);
    else
        release(stream, true);
    buffer_reset(&stream->held);
    stream->mid_line = stream->continued = false;
}

/* In SQL, the value may be on the next line, and csvlog does not indent that. */
static bool awaits_password(const struct buffer *held)
{
    size_t end = held->length, length = strlen("password");

    while (end > 0 && held->length - end < TRAILING_BLANKS_MAX &&
           isspace((unsigned char) held->data[end - 1]))
        end--;
    return !held->overflow && end >= length &&
           strncasecmp(held->data + end - length, "password", length) == 0;
}

/* `part` is not empty, and has no NUL and no line end before its last byte. */
static void add_part(struct redact_stream *stream, const char *part, size_t length)
{
    struct buffer *held = &stream->held;

    if (stream->continued && !stream->mid_line && part[0] != '\t' && !awaits_password(held))
        redact_stream_flush(stream);
    buffer_append(held, part, length);
    stream->mid_line = part[length - 1] != '\n';
    if (!stream->mid_line && !stream->continued)
        stream->continued = held->overflow || awaits_password(held) || !release(stream, false);
}

void redact_stream_add(struct redact_stream *stream, const char *bytes, size_t length)
{
    for (size_t start = 0, i = 0; i < length; i++) {
        if (bytes[i] != '\0' && bytes[i] != '\n' && i + 1 < length)
            continue;
        size_t end = i + (bytes[i] != '\0');
        if (end > start)
            add_part(stream, bytes + start, end - start);
        start = i + 1;
    }
}

static struct redact_stream at_once(const char *text, size_t length, const char *const *known)
{
    struct redact_stream stream = redact_stream(UNLIMITED, known);

    redact_stream_add(&stream, text, length);
    redact_stream_flush(&stream);
    return stream;
}

void redact_write(const char *text, size_t length, const char *const *known, FILE *output)
{
    OWNED_REDACT_STREAM struct redact_stream stream = at_once(text, length, known);

    fputs(buffer_text(&stream.ready), output);
}

char *redact_text(struct arena *arena, const char *text, const char *const *known)
{
    OWNED_REDACT_STREAM struct redact_stream stream = at_once(text, strlen(text), known);

    return arena_strdup(arena, buffer_text(&stream.ready));
}

char *redact_by_context(struct arena *arena, const char *text)
{
    OWNED_REDACT_STREAM struct redact_stream stream = redact_stream(UNLIMITED, NULL);

    stream.only_context = true;
    redact_stream_add(&stream, text, strlen(text));
    redact_stream_flush(&stream);
    return arena_strdup(arena, buffer_text(&stream.ready));
}

const char *redact_argument(struct arena *arena, const char *previous, const char *argument)
{
    const char *alone = redact_text(arena, argument, NULL);
    const char *both = arena_printf(arena, "%s %s", previous, argument);
    bool is_value =
        previous[0] == '-' && strchr(previous, '=') == NULL &&
        strcmp(redact_text(arena, both, NULL), arena_printf(arena, "%s %s", previous, alone)) != 0;

    return is_value ? REDACTED : alone;
}

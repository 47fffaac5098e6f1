/* SPDX-License-Identifier: MIT */
#include "agents/logs/excerpt.h"

#include <stdarg.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/os/work.h"

/* With its line end; 0 when it has none yet. */
static size_t line_length(const char *text, size_t length)
{
    const char *end = memchr(text, '\n', length);

    return end == NULL ? 0 : (size_t) (end - text) + 1;
}

/* Moves whole messages from the tail to the middle. The first may have begun in the head. */
static void trim_tail(struct excerpt *excerpt)
{
    const char *text = buffer_text(&excerpt->tail);
    size_t left = excerpt->tail.length;

    while (left > EXCERPT_PART_BYTES ||
           (left > 0 && excerpt->cut_bytes > 0 && (excerpt->mid_line || *text == '\t'))) {
        size_t line = line_length(text, left), length = line > 0 ? line : left;
        bool complete = line > 0 && !excerpt->mid_line && excerpt->cut_bytes > 0;

        if (!complete || !log_middle_take(&excerpt->middle, text, length)) {
            excerpt->cut_bytes += (int64_t) length;
            excerpt->middle.keeping = false;
        }
        excerpt->mid_line = line == 0;
        text += length;
        left -= length;
    }
    buffer_consume(&excerpt->tail, excerpt->tail.length - left);
}

static void keep(struct excerpt *excerpt, const char *bytes, size_t length)
{
    size_t room = EXCERPT_PART_BYTES - excerpt->head.length;
    size_t first = length < room ? length : room;

    buffer_append(&excerpt->head, bytes, first);
    buffer_append(&excerpt->tail, bytes + first, length - first);
    if (excerpt->tail.length > 2 * (size_t) EXCERPT_PART_BYTES)
        trim_tail(excerpt);
}

/*
 * A standby logs each direct probe that it rejects, 50 a second, which would fill the excerpt. The
 * statement follows the error in the same line or the next. Returns the bytes that were dealt with.
 */
static size_t take_line(struct excerpt *excerpt, const char *text, size_t length)
{
    static const char rejected[] = "cannot execute INSERT in a read-only transaction";
    static const char probe[] = "/*ordeal ";
    size_t first = line_length(text, length), both = first;

    if (first > 0 && memmem(text, first, rejected, sizeof rejected - 1) != NULL) {
        if (memmem(text, first, probe, sizeof probe - 1) == NULL) {
            both += line_length(text + first, length - first);
            if (both == first)
                return 0;
        }
        if (memmem(text, both, probe, sizeof probe - 1) != NULL) {
            excerpt->probes++;
            return both;
        }
    }
    keep(excerpt, text, first);
    return first;
}

static void flush(struct excerpt *excerpt)
{
    if (excerpt->filter != NULL)
        log_filter_end(excerpt->filter, &excerpt->pending);
    keep(excerpt, buffer_text(&excerpt->pending), excerpt->pending.length);
    buffer_reset(&excerpt->pending);
}

void excerpt_add(struct excerpt *excerpt, const char *bytes, size_t length)
{
    struct buffer *pending = &excerpt->pending;
    size_t done = 0, taken;

    excerpt->read_bytes += (int64_t) length;
    work_reached(excerpt->read_bytes);
    if (excerpt->filter != NULL)
        log_filter_add(excerpt->filter, bytes, length, pending);
    else
        buffer_append(pending, bytes, length);
    while ((taken = take_line(excerpt, buffer_text(pending) + done, pending->length - done)) > 0)
        done += taken;
    buffer_consume(pending, done);
    if (pending->length > EXCERPT_PART_BYTES / 2)
        flush(excerpt);
}

void excerpt_note(struct excerpt *excerpt, const char *format, ...)
{
    char line[1024];
    va_list arguments;

    flush(excerpt);
    const struct buffer *last = excerpt->tail.length > 0 ? &excerpt->tail : &excerpt->head;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    OWNED_BUFFER struct buffer note = BUFFER(2 * sizeof line);
    bool mid_line = last->length > 0 && last->data[last->length - 1] != '\n';
    buffer_printf(&note, "%s[ordeal] %s\n", mid_line ? "\n" : "", line);
    keep(excerpt, buffer_text(&note), note.length);
}

/* Half a line could hold a secret without the key by which it is recognised. */
void excerpt_finish(struct excerpt *excerpt, struct buffer *text)
{
    flush(excerpt);
    if (excerpt->probes > 0)
        excerpt_note(
            excerpt,
            "%lld errors omitted: they were caused by Ordeal's probes of a read-only server",
            (long long) excerpt->probes);
    const char *head = buffer_text(&excerpt->head);
    size_t length = excerpt->head.length;

    trim_tail(excerpt);
    if (excerpt->cut_bytes > 0) {
        const char *last = memrchr(head, '\n', length);
        length = last != NULL ? (size_t) (last - head) + 1 : 0;
        excerpt->cut_bytes += (int64_t) (excerpt->head.length - length);
    }
    buffer_append(text, head, length);
    if (excerpt->cut_bytes > 0)
        buffer_printf(text, "[ordeal] %lld bytes omitted here: the log exceeds the size limit\n",
                      (long long) excerpt->cut_bytes);
    if (excerpt->middle.text.length > 0) {
        buffer_puts(text,
                    "[ordeal] thinned: the first messages of each kind at each step follow\n");
        buffer_append(text, buffer_text(&excerpt->middle.text), excerpt->middle.text.length);
        buffer_puts(text, "[ordeal] end of the thinned part\n");
    }
    buffer_append(text, buffer_text(&excerpt->tail), excerpt->tail.length);
}

void excerpt_done(struct excerpt *excerpt)
{
    buffer_done(&excerpt->head);
    buffer_done(&excerpt->middle.text);
    buffer_done(&excerpt->tail);
    buffer_done(&excerpt->pending);
}

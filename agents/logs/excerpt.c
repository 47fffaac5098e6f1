/* SPDX-License-Identifier: MIT */
#include "agents/logs/excerpt.h"

#include <stdarg.h>
#include <string.h>

#include "lib/owned.h"

static void trim_tail(struct excerpt *excerpt, size_t kept)
{
    if (excerpt->tail.length <= kept)
        return;
    size_t excess = excerpt->tail.length - kept;
    buffer_consume(&excerpt->tail, excess);
    excerpt->cut_bytes += (int64_t) excess;
}

void excerpt_add(struct excerpt *excerpt, const char *bytes, size_t length)
{
    size_t room = EXCERPT_PART_BYTES - excerpt->head.length;
    size_t first = length < room ? length : room;

    buffer_append(&excerpt->head, bytes, first);
    buffer_append(&excerpt->tail, bytes + first, length - first);
    if (excerpt->tail.length > EXCERPT_MAX_BYTES / 2)
        trim_tail(excerpt, EXCERPT_PART_BYTES);
}

void excerpt_note(struct excerpt *excerpt, const char *format, ...)
{
    const struct buffer *last = excerpt->tail.length > 0 ? &excerpt->tail : &excerpt->head;
    char line[1024];
    va_list arguments;

    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    OWNED_BUFFER struct buffer note = BUFFER(2 * sizeof line);
    bool mid_line = last->length > 0 && last->data[last->length - 1] != '\n';
    buffer_printf(&note, "%s[ordeal] %s\n", mid_line ? "\n" : "", line);
    excerpt_add(excerpt, buffer_text(&note), note.length);
}

void excerpt_skip(struct excerpt *excerpt, int64_t length)
{
    trim_tail(excerpt, 0);
    excerpt->cut_bytes += length;
}

/* Half a line could hold a secret without the key by which it is recognised. */
void excerpt_finish(struct excerpt *excerpt, struct buffer *text)
{
    const char *head = buffer_text(&excerpt->head);
    size_t length = excerpt->head.length;

    trim_tail(excerpt, EXCERPT_PART_BYTES);
    if (excerpt->cut_bytes > 0) {
        const char *tail = buffer_text(&excerpt->tail);
        const char *last = memrchr(head, '\n', length);
        const char *first = memchr(tail, '\n', excerpt->tail.length);
        length = last != NULL ? (size_t) (last - head) + 1 : 0;
        excerpt->cut_bytes += (int64_t) (excerpt->head.length - length);
        trim_tail(excerpt, first != NULL ? excerpt->tail.length - (size_t) (first - tail) - 1 : 0);
    }
    buffer_append(text, head, length);
    if (excerpt->cut_bytes > 0)
        buffer_printf(text, "[ordeal] %lld bytes omitted here: the log exceeds the size limit\n",
                      (long long) excerpt->cut_bytes);
    buffer_append(text, buffer_text(&excerpt->tail), excerpt->tail.length);
}

void excerpt_done(struct excerpt *excerpt)
{
    buffer_done(&excerpt->head);
    buffer_done(&excerpt->tail);
}

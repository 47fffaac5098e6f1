/* SPDX-License-Identifier: MIT */
/*
 * Input: the guardian's journal. A line that begins with "open" or "closed" gets the version and
 * the right checksum in front of it. What is accepted must be written so that it reads the same.
 */
/* Reaches: journal_format */
#include <fcntl.h>
#include <string.h>

#include "agents/guardian/journal.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "tests/fuzz/harness.h"

static void add_checksums(const char *at, const char *end, struct buffer *file)
{
    while (at < end) {
        const char *newline = memchr(at, '\n', (size_t) (end - at));
        size_t length = (size_t) ((newline != NULL ? newline : end) - at);
        size_t whole = length + (newline != NULL);

        if (*at == 'o' || *at == 'c')
            buffer_printf(file, "1 %08x ", crc32c(at, length));
        buffer_append(file, at, whole);
        at += whole;
    }
}

static void write_again(void *, const struct journal_line *line)
{
    static char text[JOURNAL_LINE_MAX];
    struct journal_line again;

    enum status status = journal_parse(text, journal_format(line, text) - 1, &again, NULL);
    assert(status == STATUS_OK && again.kind == line->kind && strcmp(again.uid, line->uid) == 0);
    assert(again.deadline_ns == line->deadline_ns && again.at_ns == line->at_ns);
    assert(again.record_length == line->record_length);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_BUFFER struct buffer file = BUFFER(SIZE_MAX / 4);
    struct journal_damage damage;

    add_checksums((const char *) data, (const char *) data + size, &file);
    OWNED_FD int fd = open(fuzz_write(arena, "journal", buffer_text(&file), file.length), O_RDONLY);
    enum status status = journal_read(fd, write_again, NULL, &damage, NULL);
    assert(status == STATUS_OK);
    return 0;
}

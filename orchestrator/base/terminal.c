/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/terminal.h"

#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/utf8.h"

bool terminal_can_redraw(int fd)
{
    const char *term = getenv("TERM");

    return isatty(fd) && term != NULL && term[0] != '\0' && strcmp(term, "dumb") != 0;
}

bool terminal_has_color(int fd)
{
    const char *no_color = getenv("NO_COLOR");

    return terminal_can_redraw(fd) && (no_color == NULL || no_color[0] == '\0');
}

size_t terminal_width(int fd, size_t fallback)
{
    struct winsize size;

    return ioctl(fd, TIOCGWINSZ, &size) == 0 && size.ws_col > 0 ? size.ws_col : fallback;
}

static char *replace_controls(char *text, const char *kept)
{
    for (unsigned char *at = (unsigned char *) utf8_repair(text); *at != '\0'; at++) {
        if (*at == 0xC2 && at[1] >= 0x80 && at[1] <= 0x9F)
            at[0] = at[1] = ' ';
        else if ((*at < ' ' && strchr(kept, *at) == NULL) || *at == 0x7F)
            *at = ' ';
    }
    return text;
}

char *terminal_plain(char *text)
{
    return replace_controls(text, "");
}

static struct filter {
    FILE *stream, *original;
    char partial[3]; /* the start of a character whose rest comes with the next write */
    size_t partial_length;
} filters[2];

static size_t partial_character(const char *text, size_t length)
{
    for (size_t back = 1; back <= MIN(length, 3); back++) {
        unsigned char byte = (unsigned char) text[length - back];

        if ((byte & 0xC0) != 0x80)
            return byte >= (back == 1 ? 0xC0 : back == 2 ? 0xE0 : 0xF0) ? back : 0;
    }
    return 0;
}

static ssize_t write_filtered(void *cookie, const char *data, size_t size)
{
    struct filter *filter = cookie;
    char text[BUFSIZ + 1];

    for (size_t done = 0; done < size;) {
        size_t length = filter->partial_length;

        memcpy(text, filter->partial, length);
        for (; length < BUFSIZ && done < size; done++)
            text[length++] = (char) (data[done] != '\0' ? data[done] : ' ');
        filter->partial_length = partial_character(text, length);
        length -= filter->partial_length;
        memcpy(filter->partial, text + length, filter->partial_length);
        text[length] = '\0';
        if (!file_write_all(fileno(filter->original), replace_controls(text, "\n\t"), length))
            return 0;
    }
    return (ssize_t) size;
}

static FILE *filtered(struct filter *filter, FILE *original, int buffering)
{
    filter->original = original;
    filter->stream = fopencookie(filter, "w", (cookie_io_functions_t){.write = write_filtered});
    if (filter->stream == NULL)
        abort(); /* lib/base/arena.h says why */
    setvbuf(filter->stream, NULL, buffering, 0);
    return filter->stream;
}

void terminal_filter_output(void)
{
    setvbuf(stdout, NULL, _IONBF, 0);
    stdout = filtered(&filters[0], stdout, isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF);
    stderr = filtered(&filters[1], stderr, _IONBF);
}

FILE *terminal_unfiltered(FILE *stream)
{
    fflush(stream);
    for (size_t i = 0; i < countof(filters); i++)
        if (filters[i].stream == stream)
            return filters[i].original;
    return stream;
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/terminal.h"

#include <stdlib.h>
#include <string.h>
#include <sys/ioctl.h>
#include <unistd.h>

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

char *terminal_plain(char *text)
{
    for (unsigned char *at = (unsigned char *) text; *at != '\0'; at++) {
        if (*at == 0xC2 && at[1] >= 0x80 && at[1] <= 0x9F)
            at[0] = at[1] = ' ';
        else if (*at < ' ' || *at == 0x7F)
            *at = ' ';
    }
    return text;
}

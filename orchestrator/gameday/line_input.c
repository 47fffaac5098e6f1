/* SPDX-License-Identifier: MIT */
#include "orchestrator/gameday/line_input.h"

#include <errno.h>
#include <poll.h>
#include <termios.h>
#include <unistd.h>

enum { READS_MAX = 64 }; /* at a time; a terminal gives one line for each */

static void end_line(struct line_input *input)
{
    input->line[input->length] = '\0';
    input->take(input->argument, input->line, input->early);
    input->length = 0;
    input->early = false;
}

static void take_byte(struct line_input *input, char byte, bool early)
{
    input->early = input->early || early;
    if (byte == '\n')
        end_line(input);
    else if (input->length < LINE_INPUT_BYTES)
        input->line[input->length++] = (char) (byte == '\0' ? ' ' : byte);
}

/* A read in the background would suspend the process. */
static bool is_in_background(const struct line_input *input)
{
    pid_t foreground = input->terminal ? tcgetpgrp(input->fd) : -1;

    return foreground > 0 && foreground != getpgrp();
}

/* A script's last line needs no newline; on a terminal, only Enter confirms a line. */
static bool read_once(struct line_input *input, bool early)
{
    struct pollfd wanted = {.fd = input->fd, .events = POLLIN};
    char bytes[1024];

    if (input->ended || is_in_background(input) || poll(&wanted, 1, 0) <= 0)
        return false;
    ssize_t count = read(input->fd, bytes, sizeof bytes);
    for (ssize_t i = 0; i < count; i++)
        take_byte(input, bytes[i], early);
    input->ended = count == 0 || (count < 0 && errno != EINTR && errno != EAGAIN);
    if (input->ended && input->length > 0) {
        input->early = input->early || input->terminal;
        end_line(input);
    }
    return count > 0;
}

static void read_all(struct line_input *input, bool early)
{
    for (int i = 0; i < READS_MAX && read_once(input, early); i++)
        ;
}

void line_input_read(struct line_input *input)
{
    read_all(input, false);
}

/* The terminal hands over an incomplete line only outside of its canonical mode. */
static void read_half_typed(struct line_input *input)
{
    struct termios before;

    if (input->ended || is_in_background(input) || tcgetattr(input->fd, &before) != 0)
        return;
    struct termios raw = before;
    raw.c_lflag &= ~(tcflag_t) ICANON;
    raw.c_cc[VMIN] = 1;
    raw.c_cc[VTIME] = 0;
    if (tcsetattr(input->fd, TCSANOW, &raw) != 0)
        return;
    read_all(input, true);
    tcsetattr(input->fd, TCSANOW, &before);
}

void line_input_mark(struct line_input *input)
{
    read_all(input, true);
    if (input->terminal)
        read_half_typed(input);
    input->early = input->length > 0;
    input->line[input->length] = '\0';
}

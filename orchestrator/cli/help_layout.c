/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/help_layout.h"

#include <unistd.h>

#include "lib/data/wrap.h"
#include "orchestrator/base/terminal.h"

enum { HELP_WIDTH_MAX = 100 };

size_t help_width(void)
{
    size_t width = terminal_width(STDOUT_FILENO, HELP_WIDTH_MAX);

    return width < HELP_WIDTH_MAX ? width : HELP_WIDTH_MAX;
}

void help_entry(struct buffer *text, const char *label, const char *words)
{
    enum { COLUMN = 13 };

    if (words == NULL)
        return;
    buffer_printf(text, "%-*s", COLUMN, label);
    wrap_text(text, words, COLUMN, help_width());
}

/* SPDX-License-Identifier: MIT */
/* The layout that the help shares with the descriptions of faults, checks and rules. */
#ifndef ORDEAL_ORCHESTRATOR_CLI_HELP_LAYOUT_H
#define ORDEAL_ORCHESTRATOR_CLI_HELP_LAYOUT_H

#include "lib/base/buffer.h"

size_t help_width(void);
/* A label and its wrapped text. Skips a NULL text. */
void help_entry(struct buffer *text, const char *label, const char *words);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Help, manual page and shell completion, all from the command table.
 */
#ifndef ORDEAL_ORCHESTRATOR_MANUAL_H
#define ORDEAL_ORCHESTRATOR_MANUAL_H

#include "lib/base/buffer.h"
#include "lib/base/version.h"
#include "orchestrator/cli/command.h"

/* Without `all`, these two show only the way to a certificate. */
void manual_overview(bool all, struct buffer *text);
/* A group is the first of a command's two words, such as "lab". */
bool manual_in_group(const struct command *command, const char *group);
void manual_group(const char *group, struct buffer *text);
void manual_command(const struct command *command, bool all, struct buffer *text);
void manual_page(struct buffer *text); /* roff, section 1 */
void manual_markdown(struct buffer *text);
void manual_completion(struct buffer *text); /* bash */

#endif

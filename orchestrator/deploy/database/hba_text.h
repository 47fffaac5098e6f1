/* SPDX-License-Identifier: MIT */
/*
 * Ordeal's rules in the text of pg_hba.conf. They end in HBA_MARK and stand first, where no other
 * rule shadows them. Removing them gives the text as it was without them.
 *
 * `rules` is an array of strings, and replaces the marked rules that the text has.
 */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_HBA_TEXT_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_HBA_TEXT_H

#include <jansson.h>

#include "lib/base/arena.h"

#define HBA_MARK "# added by ordeal deploy"
enum { HBA_TEXT_MAX = 32 << 20 };

bool hba_is_marked(const char *line, size_t length);
const char *hba_next_line(const char *at);
/* The marked rules of a pg_hba.conf; the arena owns the array. */
json_t *hba_conf_rules(struct arena *arena, const char *text);
const char *hba_conf_edit(struct arena *arena, const char *text, const json_t *rules);
/* Whether the marked rules are exactly `rules`, with only comments before them. */
bool hba_conf_has(struct arena *arena, const char *text, const json_t *rules);

#endif

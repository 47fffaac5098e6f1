/* SPDX-License-Identifier: MIT */
/* The syntax of PgBouncer's files: pgbouncer.ini, auth_file and auth_hba_file. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_POOLER_TEXT_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_DATABASE_POOLER_TEXT_H

#include <jansson.h>

#include "lib/base/arena.h"

struct ini_line {
    enum { INI_OTHER, INI_SECTION, INI_INCLUDE, INI_SETTING } kind;
    const char *name, *value; /* an include has only the value, and a section only the name */
};

/* Parses the line at `*text`, and moves on to the next. */
struct ini_line pooler_ini_next(struct arena *arena, const char **text);
/*
 * Adds "KEY = VALUE" after the section's last heading, unless it was added before. A setting cannot
 * end in a comment, so the mark is on the line before it. NULL if there is no such heading.
 */
const char *pooler_ini_add(struct arena *arena, const char *text, const char *section,
                           const char *setting);
/* Any of the three files without what deploy added. */
const char *pooler_text_restore(struct arena *arena, const char *text);
/* A parameter of an entry of [databases], or `fallback`. */
const char *pooler_parameter(struct arena *arena, const char *entry, const char *key,
                             const char *fallback);
/* Whether an auth_file has a line for this user. */
bool pooler_lists_user(struct arena *arena, const char *text, const char *user);
/* The rules of an auth_hba_file, as hba_rules.h takes them. */
json_t *pooler_hba_rows(struct arena *arena, const char *text);

#endif

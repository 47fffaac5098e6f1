/* SPDX-License-Identifier: MIT */
/*
 * Values as parts of a shell command, SQL, a connection string or a configuration file.
 *
 * Each function returns text that its reader turns back into exactly the value. The result brings
 * its own quotes where it needs them: the format around it has none. For text inside text, quote
 * from the inside out:
 *
 *     conninfo = arena_printf(arena, "host=%s", quote_conninfo(arena, host));
 *     line = arena_printf(arena, "primary_conninfo = %s\n", quote_setting(arena, conninfo));
 *
 * The words of an argument list are never quoted.
 */
#ifndef ORDEAL_LIB_QUOTE_H
#define ORDEAL_LIB_QUOTE_H

#include "lib/base/arena.h"

/* One word for sh; without quotes if it needs none. */
const char *quote_shell(struct arena *arena, const char *word);
/* A NULL-terminated argument list as a command for sh. */
const char *quote_shell_words(struct arena *arena, const char *const *words);
/* With each % doubled, for a text in which %f, %p and the like are replaced. */
const char *quote_percent(struct arena *arena, const char *text);
/* One word of archive_command or restore_command: quote_shell(), then quote_percent(). */
const char *quote_command_word(struct arena *arena, const char *word);

/* An SQL string, whatever standard_conforming_strings and backslash_quote are. */
const char *quote_literal(struct arena *arena, const char *text);
/* An SQL name, or one in synchronous_standby_names or search_path; always in double quotes. */
const char *quote_identifier(struct arena *arena, const char *name);
/* The same for people to read: without quotes where that cannot change the meaning. */
const char *quote_identifier_if_needed(struct arena *arena, const char *name);

/*
 * What follows "name =" in SET and ALTER SYSTEM for the value that SHOW prints. A list such as
 * search_path needs a string for each element: a single string would become a single element.
 */
const char *quote_set_value(struct arena *arena, const char *name, const char *value);
/*
 * The elements of such a list, without their quotes: at least one, then NULL. `folds`: an element
 * without quotes is read in lower case.
 */
const char *const *quote_split_list(struct arena *arena, const char *value, bool folds);

/* A value in postgresql.conf; always in single quotes. */
const char *quote_setting(struct arena *arena, const char *value);
/* A value in a connection string of keywords and values; without quotes if it needs none. */
const char *quote_conninfo(struct arena *arena, const char *value);
/* One word of the connection parameter `options`, or of PGOPTIONS. */
const char *quote_server_option(struct arena *arena, const char *word);
/* A field of a password file. That format cannot hold a line break. */
const char *quote_passfile(struct arena *arena, const char *field);
/* A YAML string; always in double quotes. */
const char *quote_yaml(struct arena *arena, const char *value);

#endif

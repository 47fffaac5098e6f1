/* SPDX-License-Identifier: MIT */
#include "agents/userload/spec.h"

#include <ctype.h>
#include <string.h>
#include <strings.h>

enum { NAME_LENGTH_MAX = 32, ITEMS_MAX = 256 };

static const char name_characters[] =
    "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

static enum status check_count(const char *what, size_t count, size_t least, struct error *err)
{
    if (count < least || count > ITEMS_MAX)
        return error_set(err, STATUS_INVALID, "%s must have %zu to %d items", what, least,
                         ITEMS_MAX);
    return STATUS_OK;
}

/* It becomes part of a file name. */
static bool is_name(const char *name)
{
    size_t length = strlen(name);

    return length > 0 && length <= NAME_LENGTH_MAX && name[0] != '.' &&
           strspn(name, name_characters) == length;
}

enum status load_spec_check(const struct user_load_spec *spec, struct error *err)
{
    if (!is_name(spec->name))
        return error_set(err, STATUS_INVALID, "invalid load name \"%.64s\"", spec->name);
    if ((spec->pgbench == NULL) == (spec->command.items == NULL))
        return error_set(err, STATUS_INVALID, "a load has either pgbench or command");
    if (spec->pgbench == NULL)
        return check_count("command", spec->command.count, 1, err);
    TRY(check_count("variables", spec->pgbench->variables.count, 0, err));
    return check_count("scripts", spec->pgbench->scripts.count, 1, err);
}

static bool starts_with_word(const char *text, const char *word)
{
    size_t length = strlen(word);

    return strncasecmp(text, word, length) == 0 && !isalnum((unsigned char) text[length]);
}

/*
 * pgbench finds a meta-command anywhere in a line and in any case, and skips blanks and line
 * continuations after the backslash. Where a string or comment ends is not guessed here: such a
 * word counts there, too.
 */
int load_script_shell_line(const char *sql)
{
    bool after_backslash = false;
    int line = 1;

    for (const char *at = sql; *at != '\0'; at++) {
        if (after_backslash && (starts_with_word(at, "shell") || starts_with_word(at, "setshell")))
            return line;
        after_backslash = *at == '\\' || (after_backslash && isspace((unsigned char) *at));
        line += *at == '\n';
    }
    return 0;
}

enum status load_spec_allowed(const struct user_load_spec *spec, const struct policy *policy,
                              struct error *err)
{
    if (spec->pgbench == NULL)
        return policy_allows_command(policy, spec->command.items, err);
    EACH (script, spec->pgbench->scripts) {
        int line = script->sql == NULL ? 0 : load_script_shell_line(script->sql);

        if (line != 0 && policy_allows_shell(policy, err) != STATUS_OK)
            return error_context(err, "line %d of script %s", line, script->name);
    }
    return STATUS_OK;
}

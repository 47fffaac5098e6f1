/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/manual.h"

#include <ctype.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/cli/help_layout.h"

enum { COMMAND_COLUMN = 19, OPTION_COLUMN = 25, CODE_COLUMN = 6 };
enum { UNGROUPED_OPTIONS_MAX = 7 };

#define TASK(...)
#define COMMAND(descriptor) extern const struct command descriptor;
#include "orchestrator/cli/commands.def"
#undef COMMAND
#undef TASK

/* An entry is either the heading of a task or one of its commands. */
static const struct entry {
    const char *task;
    const struct command *command;
} contents[] = {
#define TASK(...) {.task = __VA_ARGS__},
#define COMMAND(descriptor) {.command = &(descriptor)},
#include "orchestrator/cli/commands.def"
#undef COMMAND
#undef TASK
};

#define CONTENTS_END (contents + countof(contents))

static const char *const option_headings[OPTION_GROUP_COUNT] = {
    [FOR_COMMAND] = "options",
    [FOR_OUTPUT] = "output",
    [FOR_CONSENT] = "consent",
    [FOR_SSH] = "access over SSH",
    [FOR_URL] = "with a URL: a server without agents, such as a managed service",
    [FOR_ACTIONS] = "actions: your own commands, such as one that starts a failover",
};

static const struct {
    int code;
    const char *meaning;
} exit_codes[] = {
    {EXIT_PASS, "pass: all checks passed, and every node is confirmed clean"},
    {EXIT_FAIL, "fail: a check failed"},
    {EXIT_INCONCLUSIVE,
     "inconclusive: a fault had no effect, evidence is missing, or the load was too low"},
    {EXIT_ABORTED, "aborted by a stop condition, a guard or the operator; all faults were undone"},
    {EXIT_REFUSED, "refused before anything was changed"},
    {EXIT_NOT_RECOVERED,
     "not recovered: a node is not confirmed clean; takes precedence over all other codes"},
    {EXIT_USAGE, "invalid command line"},
    {EXIT_INTERNAL, "internal error in Ordeal"},
};

static const char purpose[] =
    "Ordeal injects failures into a highly available PostgreSQL cluster and checks that no "
    "acknowledged commit is lost, that only one node accepts writes at a time, and that writes "
    "return within the promised time.";

/* A row of a list, whose description starts at `column`, or below a name that is too long. */
static void put_row(struct buffer *text, const char *name, size_t column, const char *description)
{
    bool fits = strlen(name) + 4 <= column;

    buffer_printf(text, "  %-*s%s", fits ? (int) column - 2 : 0, name, fits ? "" : "\n");
    wrap_text(text, description, column, help_width());
}

static void put_task(struct buffer *text, const struct entry *task, bool all)
{
    size_t listed = 0;

    for (const struct entry *at = task + 1; at < CONTENTS_END && at->command != NULL; at++) {
        if (!all && !at->command->is_main)
            continue;
        if (listed++ == 0)
            buffer_printf(text, "\n%s\n", task->task);
        put_row(text, at->command->name, COMMAND_COLUMN, at->command->summary);
    }
}

void manual_overview(bool all, struct buffer *text)
{
    wrap_text(text, purpose, 0, help_width());
    buffer_puts(text, "\nusage: ordeal COMMAND [OPTION]... [ARGUMENT]...\n");
    for (const struct entry *entry = contents; entry < CONTENTS_END; entry++)
        if (entry->command == NULL)
            put_task(text, entry, all);
    buffer_puts(text, "\nget help\n");
    put_row(text, "help COMMAND", COMMAND_COLUMN,
            "describe a command and its options, as does COMMAND --help");
    if (!all) {
        put_row(text, "help --all", COMMAND_COLUMN, "list all commands, and the exit codes");
        return;
    }
    put_row(text, "--manual", COMMAND_COLUMN,
            "print the manual page (ordeal --manual | man -l -);\n"
            "--manual=markdown prints it in Markdown");
    put_row(text, "--completion", COMMAND_COLUMN, "print the completion script for bash");
    put_row(text, "--version", COMMAND_COLUMN, "print the version");
    buffer_puts(text, "\nexit codes\n");
    for (size_t i = 0; i < countof(exit_codes); i++) {
        char code[16];

        snprintf(code, sizeof code, "%2d", exit_codes[i].code);
        put_row(text, code, CODE_COLUMN, exit_codes[i].meaning);
    }
}

bool manual_in_group(const struct command *command, const char *group)
{
    size_t length = strlen(group);

    return strncmp(command->name, group, length) == 0 && command->name[length] == ' ';
}

void manual_group(const char *group, struct buffer *text)
{
    buffer_printf(text, "usage: ordeal %s COMMAND [OPTION]... [ARGUMENT]...\n\n", group);
    for (const struct entry *entry = contents; entry < CONTENTS_END; entry++)
        if (entry->command != NULL && manual_in_group(entry->command, group))
            put_row(text, entry->command->name, COMMAND_COLUMN, entry->command->summary);
}

/* The summary as a sentence, then the paragraphs of the text. */
static void describe(const struct command *command, struct buffer *description)
{
    buffer_printf(description, "%c%s.", toupper((unsigned char) command->summary[0]),
                  command->summary + 1);
    if (command->text != NULL)
        buffer_printf(description, "\n\n%s", command->text);
}

static void option_name(const struct command_option *option, char *name, size_t size)
{
    char letter[8] = "";

    if (option->letter != 0)
        snprintf(letter, sizeof letter, "-%c, ", option->letter);
    snprintf(name, size, "%s--%s%s%s", letter, option->name, option->value != NULL ? " " : "",
             option->value != NULL ? option->value : "");
}

/* Calls `put_heading` for each group before `end` that has options, then `put_option` for each. */
static void put_options(struct buffer *text, const struct command_option *options,
                        enum option_group end,
                        void (*put_heading)(struct buffer *, const char *heading),
                        void (*put_option)(struct buffer *, const char *name, const char *help))
{
    size_t count = 0;

    while (options != NULL && options[count].name != NULL)
        count++;
    for (enum option_group group = FOR_COMMAND; group < end; group++)
        for (size_t i = 0, listed = 0; i < count; i++) {
            enum option_group own = count > UNGROUPED_OPTIONS_MAX ? options[i].group : FOR_COMMAND;
            char name[80];

            if (own != group)
                continue;
            if (listed++ == 0)
                put_heading(text, option_headings[group]);
            option_name(&options[i], name, sizeof name);
            put_option(text, name, options[i].help);
        }
}

static void put_usage(struct buffer *text, const struct command *command)
{
    buffer_printf(text, "ordeal %s%s%s%s\n", command->name,
                  command->options != NULL && command->options->name != NULL ? " [OPTION]..." : "",
                  command->arguments[0] != '\0' ? " " : "", command->arguments);
}

static void help_heading(struct buffer *text, const char *heading)
{
    buffer_printf(text, "\n%s\n", heading);
}

static void help_option(struct buffer *text, const char *name, const char *help)
{
    put_row(text, name, OPTION_COLUMN, help);
}

void manual_command(const struct command *command, bool all, struct buffer *text)
{
    OWNED_BUFFER struct buffer description = BUFFER(65536), rest = BUFFER(65536);
    enum option_group end = all || !command->is_main ? OPTION_GROUP_COUNT : FOR_URL;

    buffer_puts(text, "usage: ");
    put_usage(text, command);
    buffer_puts(text, "\n");
    describe(command, &description);
    wrap_text(text, buffer_text(&description), 0, help_width());
    size_t before = text->length;
    put_options(text, command->options, end, help_heading, help_option);
    put_options(&rest, command->options, OPTION_GROUP_COUNT, help_heading, help_option);
    if (rest.length > text->length - before)
        buffer_printf(text,
                      "\n`ordeal help --all %s` adds the options for a URL and for actions.\n",
                      command->name);
}

/* ---- the manual page ---- */

/* roff: a backslash and a dash are written with a backslash, a leading dot or quote is guarded */
static void roff(struct buffer *text, const char *plain)
{
    bool line_start = true;

    for (; *plain != '\0'; plain++) {
        if (line_start && (*plain == '.' || *plain == '\''))
            buffer_puts(text, "\\&");
        if (line_start && *plain == '\n')
            buffer_puts(text, ".PP");
        if (*plain == '\\' || *plain == '-')
            buffer_puts(text, "\\");
        buffer_append(text, plain, 1);
        line_start = *plain == '\n';
    }
}

static void page_task(struct buffer *text, const char *task)
{
    buffer_puts(text, ".SH COMMANDS TO ");
    for (; *task != '\0'; task++)
        buffer_printf(text, "%c", toupper((unsigned char) *task));
    buffer_puts(text, "\n");
}

static void page_heading(struct buffer *text, const char *heading)
{
    buffer_printf(text, ".PP\n.I %c%s\n", toupper((unsigned char) heading[0]), heading + 1);
}

static void page_option(struct buffer *text, const char *name, const char *help)
{
    buffer_puts(text, ".TP\n.B ");
    roff(text, name);
    buffer_puts(text, "\n");
    roff(text, help);
    buffer_puts(text, "\n");
}

static void page_command(const struct command *command, struct buffer *text)
{
    OWNED_BUFFER struct buffer description = BUFFER(65536);

    describe(command, &description);
    buffer_puts(text, ".SS ordeal ");
    roff(text, command->name);
    buffer_puts(text, " ");
    roff(text, command->arguments);
    buffer_puts(text, "\n");
    roff(text, buffer_text(&description));
    buffer_puts(text, "\n");
    put_options(text, command->options, OPTION_GROUP_COUNT, page_heading, page_option);
}

void manual_page(struct buffer *text)
{
    buffer_puts(text,
                ".TH ORDEAL 1 \"\" \"ordeal " ORDEAL_VERSION "\" \"User Commands\"\n"
                ".SH NAME\nordeal \\- chaos and stress tests for highly available PostgreSQL\n"
                ".SH SYNOPSIS\n.B ordeal\nCOMMAND [OPTION]... [ARGUMENT]...\n"
                ".SH DESCRIPTION\n");
    roff(text, purpose);
    buffer_puts(text, "\n");
    for (const struct entry *entry = contents; entry < CONTENTS_END; entry++)
        if (entry->command == NULL)
            page_task(text, entry->task);
        else
            page_command(entry->command, text);
    buffer_puts(
        text, ".SH ENVIRONMENT\n.TP\n.B NO_COLOR\nIf set and not empty, the status line is not "
              "highlighted.\n"
              ".TP\n.B TERM\nIf unset or dumb, progress is printed as plain lines, as in a pipe.\n"
              ".SH EXIT STATUS\n");
    for (size_t i = 0; i < countof(exit_codes); i++) {
        buffer_printf(text, ".TP\n.B %d\n", exit_codes[i].code);
        roff(text, exit_codes[i].meaning);
        buffer_puts(text, "\n");
    }
    buffer_puts(text, ".SH SEE ALSO\n.BR ordeald (8)\n.PP\nThe guides and the reference are in\n"
                      ".I share/doc/ordeal\nbelow the installation prefix, and the shipped "
                      "scenarios and labs in\n.IR share/ordeal .\n");
}

/* ---- Markdown ---- */

/* Text between backquotes is code already. Elsewhere, markup is escaped. */
static void markdown(struct buffer *text, const char *plain)
{
    for (bool code = false; *plain != '\0'; plain++) {
        if (*plain == '`')
            code = !code;
        if (!code && *plain == '<')
            buffer_puts(text, "&lt;");
        else
            buffer_printf(text, "%s%c", !code && strchr("\\*_[|", *plain) != NULL ? "\\" : "",
                          *plain);
    }
}

static void markdown_heading(struct buffer *text, const char *heading)
{
    buffer_printf(text, "\n**%c%s**\n\n| Option | Meaning |\n|---|---|\n",
                  toupper((unsigned char) heading[0]), heading + 1);
}

static void markdown_option(struct buffer *text, const char *name, const char *help)
{
    buffer_printf(text, "| `%s` | ", name);
    markdown(text, help);
    buffer_puts(text, " |\n");
}

static void markdown_command(const struct command *command, struct buffer *text)
{
    OWNED_BUFFER struct buffer description = BUFFER(65536);

    buffer_printf(text, "\n### ordeal %s\n\n```text\n", command->name);
    put_usage(text, command);
    buffer_puts(text, "```\n\n");
    describe(command, &description);
    markdown(text, buffer_text(&description));
    buffer_puts(text, "\n");
    put_options(text, command->options, OPTION_GROUP_COUNT, markdown_heading, markdown_option);
}

void manual_markdown(struct buffer *text)
{
    buffer_puts(text, "# Command reference\n\n`ordeal help --all COMMAND` prints the same text.\n");
    for (const struct entry *entry = contents; entry < CONTENTS_END; entry++)
        if (entry->command == NULL)
            buffer_printf(text, "\n## %c%s\n", toupper((unsigned char) entry->task[0]),
                          entry->task + 1);
        else
            markdown_command(entry->command, text);
    buffer_puts(text, "\n## Exit codes\n\n| Code | Meaning |\n|---|---|\n");
    for (size_t i = 0; i < countof(exit_codes); i++)
        buffer_printf(text, "| %d | %s |\n", exit_codes[i].code, exit_codes[i].meaning);
}

/* ---- completion ---- */

static void complete_options(const struct command *command, struct buffer *text)
{
    buffer_printf(text, "    \"%s \"*)\n        options=\"", command->name);
    for (const struct command_option *option = command->options;
         option != NULL && option->name != NULL; option++)
        buffer_printf(text, "--%s ", option->name);
    buffer_puts(text, "--help\"\n");
    if (strstr(command->arguments, "SCENARIO") != NULL)
        buffer_puts(text, "        [[ $3 == -[to] || $3 == --topology ]] || words=$scenarios\n");
    if (strncmp(command->name, "lab ", 4) == 0)
        buffer_puts(text, "        [[ $3 != -t && $3 != --topology ]] || words=$labs\n");
    buffer_puts(text, "        ;;\n");
}

/* For a line without a whole command: the next word of each command that starts with the line. */
static const char complete_command[] =
    "    *)\n"
    "        options=\"--help --manual --completion --version\" files=\n"
    "        for name in \"${commands[@]}\"; do\n"
    "            [[ $name == \"${line# }\"* ]] || continue\n"
    "            name=${name#\"${line# }\"}\n"
    "            words+=\" ${name%% *}\"\n"
    "        done\n"
    "        ;;\n"
    "    esac\n"
    "    [[ $2 != -* ]] || words=$options\n"
    "    mapfile -t COMPREPLY < <(compgen -W \"$words\" $files -- \"$2\" | sort -u)\n"
    "    [ -z \"$files\" ] || compopt -o filenames 2>/dev/null\n"
    "}\n"
    "complete -F _ordeal ordeal\n";

void manual_completion(struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(
        text,
        "# bash completion for ordeal\n_ordeal()\n{\n"
        "    local line=\"${COMP_WORDS[*]:1:COMP_CWORD-1} \" words= options= files=-f name\n"
        "    local scenarios=\"%s\"\n    local labs=\"%s\"\n    local commands=(",
        shipped_names(arena, SHIPPED_SCENARIOS, " "), shipped_names(arena, SHIPPED_LABS, " "));
    for (const struct entry *entry = contents; entry < CONTENTS_END; entry++)
        if (entry->command != NULL)
            buffer_printf(text, " \"%s\"", entry->command->name);
    buffer_puts(text, " )\n    case $line in\n");
    for (const struct entry *entry = contents; entry < CONTENTS_END; entry++)
        if (entry->command != NULL)
            complete_options(entry->command, text);
    buffer_puts(text, complete_command);
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/manual.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/wrap.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/base/terminal.h"

enum { HELP_WIDTH_MAX = 100, COMMAND_COLUMN = 19, OPTION_COLUMN = 25, CODE_COLUMN = 6 };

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

#define EXIT_CODE_COUNT (sizeof exit_codes / sizeof exit_codes[0])

static const char purpose[] =
    "Ordeal injects failures into a highly available PostgreSQL cluster and checks that no "
    "acknowledged commit is lost, that only one node accepts writes at a time, and that writes "
    "return within the promised time.";

static size_t help_width(void)
{
    size_t width = terminal_width(STDOUT_FILENO, HELP_WIDTH_MAX);

    return width < HELP_WIDTH_MAX ? width : HELP_WIDTH_MAX;
}

/* A row of a list, whose description starts at `column`, or below a name that is too long. */
static void put_row(struct buffer *text, const char *name, size_t column, const char *description)
{
    bool fits = strlen(name) + 4 <= column;

    buffer_printf(text, "  %-*s%s", fits ? (int) column - 2 : 0, name, fits ? "" : "\n");
    wrap_text(text, description, column, help_width());
}

void manual_overview(const struct command *const *commands, struct buffer *text)
{
    wrap_text(text, purpose, 0, help_width());
    buffer_puts(text, "\nusage: ordeal COMMAND [OPTION]... [ARGUMENT]...\n\n");
    for (; *commands != NULL; commands++)
        put_row(text, (*commands)->name, COMMAND_COLUMN, (*commands)->summary);
    buffer_puts(text, "\n");
    put_row(text, "help COMMAND", COMMAND_COLUMN,
            "describe a command and its options, as does COMMAND --help");
    put_row(text, "--manual", COMMAND_COLUMN, "print the manual page (ordeal --manual | man -l -)");
    put_row(text, "--completion", COMMAND_COLUMN, "print the completion script for bash");
    put_row(text, "--version", COMMAND_COLUMN, "print the version");
    buffer_puts(text, "\nexit codes\n");
    for (size_t i = 0; i < EXIT_CODE_COUNT; i++) {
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

void manual_group(const struct command *const *commands, const char *group, struct buffer *text)
{
    buffer_printf(text, "usage: ordeal %s COMMAND [OPTION]... [ARGUMENT]...\n\n", group);
    for (; *commands != NULL; commands++)
        if (manual_in_group(*commands, group))
            put_row(text, (*commands)->name, COMMAND_COLUMN, (*commands)->summary);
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

void manual_command(const struct command *command, struct buffer *text)
{
    OWNED_BUFFER struct buffer description = BUFFER(65536);

    buffer_printf(text, "usage: ordeal %s%s%s%s\n\n", command->name,
                  command->options != NULL ? " [OPTION]..." : "",
                  command->arguments[0] != '\0' ? " " : "", command->arguments);
    describe(command, &description);
    wrap_text(text, buffer_text(&description), 0, help_width());
    if (command->options == NULL || command->options->name == NULL)
        return;
    buffer_puts(text, "\noptions\n");
    for (const struct command_option *option = command->options; option->name != NULL; option++) {
        char name[80];
        option_name(option, name, sizeof name);
        put_row(text, name, OPTION_COLUMN, option->help);
    }
}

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
    for (const struct command_option *option = command->options;
         option != NULL && option->name != NULL; option++) {
        char name[80];
        option_name(option, name, sizeof name);
        buffer_puts(text, ".TP\n.B ");
        roff(text, name);
        buffer_puts(text, "\n");
        roff(text, option->help);
        buffer_puts(text, "\n");
    }
}

void manual_page(const struct command *const *commands, struct buffer *text)
{
    buffer_puts(text,
                ".TH ORDEAL 1 \"\" \"ordeal " ORDEAL_VERSION "\" \"User Commands\"\n"
                ".SH NAME\nordeal \\- chaos and stress tests for highly available PostgreSQL\n"
                ".SH SYNOPSIS\n.B ordeal\nCOMMAND [OPTION]... [ARGUMENT]...\n"
                ".SH DESCRIPTION\n");
    roff(text, purpose);
    buffer_puts(text, "\n.SH COMMANDS\n");
    for (; *commands != NULL; commands++)
        page_command(*commands, text);
    buffer_puts(
        text, ".SH ENVIRONMENT\n.TP\n.B NO_COLOR\nIf set and not empty, the status line is not "
              "highlighted.\n"
              ".TP\n.B TERM\nIf unset or dumb, progress is printed as plain lines, as in a pipe.\n"
              ".SH EXIT STATUS\n");
    for (size_t i = 0; i < EXIT_CODE_COUNT; i++) {
        buffer_printf(text, ".TP\n.B %d\n", exit_codes[i].code);
        roff(text, exit_codes[i].meaning);
        buffer_puts(text, "\n");
    }
    buffer_puts(text, ".SH SEE ALSO\n.BR ordeald (8)\n.PP\nThe guides and the reference are in\n"
                      ".I share/doc/ordeal\nbelow the installation prefix, and the shipped "
                      "scenarios and labs in\n.IR share/ordeal .\n");
}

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

void manual_completion(const struct command *const *commands, struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(
        text,
        "# bash completion for ordeal\n_ordeal()\n{\n"
        "    local line=\"${COMP_WORDS[*]:1:COMP_CWORD-1} \" words= options= files=-f name\n"
        "    local scenarios=\"%s\"\n    local labs=\"%s\"\n    local commands=(",
        shipped_names(arena, SHIPPED_SCENARIOS, " "), shipped_names(arena, SHIPPED_LABS, " "));
    for (const struct command *const *command = commands; *command != NULL; command++)
        buffer_printf(text, " \"%s\"", (*command)->name);
    buffer_puts(text, " )\n    case $line in\n");
    for (; *commands != NULL; commands++)
        complete_options(*commands, text);
    buffer_puts(text, complete_command);
}

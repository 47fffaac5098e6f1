/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/command.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/arena.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/param.h"
#include "orchestrator/cli/manual.h"
#include "orchestrator/cli/next.h"

#define TASK(...)
#define COMMAND(descriptor) extern const struct command descriptor;
#include "orchestrator/cli/commands.def"
#undef COMMAND

static const struct command *const commands[] = {
#define COMMAND(descriptor) &descriptor,
#include "orchestrator/cli/commands.def"
#undef COMMAND
#undef TASK
    NULL,
};

enum { NAMES_MAX = 64, COMMAND_WORDS = 2 };

struct given_option {
    const char *name, *value;
};

struct invocation {
    const struct command *command;
    size_t argument_count, option_count;
    const char **arguments; /* both arrays have room for every word of the command line */
    struct given_option *options;
    const char *const *rest;
};

size_t invocation_count(const struct invocation *invocation)
{
    return invocation->argument_count;
}

const char *invocation_argument(const struct invocation *invocation, size_t index)
{
    return index < invocation->argument_count ? invocation->arguments[index] : NULL;
}

const char *invocation_option(const struct invocation *invocation, const char *name)
{
    for (size_t i = invocation->option_count; i > 0; i--)
        if (strcmp(invocation->options[i - 1].name, name) == 0)
            return invocation->options[i - 1].value;
    return NULL;
}

bool invocation_flag(const struct invocation *invocation, const char *name)
{
    return invocation_option(invocation, name) != NULL;
}

const char *invocation_repeated(const struct invocation *invocation, const char *name, size_t index)
{
    for (size_t i = 0; i < invocation->option_count; i++)
        if (strcmp(invocation->options[i].name, name) == 0 && index-- == 0)
            return invocation->options[i].value;
    return NULL;
}

const char *const *invocation_rest(const struct invocation *invocation)
{
    return invocation->rest;
}

/* --- parsing --------------------------------------------------------------------------------- */

/* How many words of argv the name takes; 0 when it is not this command. */
static int match(const struct command *command, int argc, char **argv)
{
    const char *name = command->name;

    for (int words = 1; words <= argc && words <= COMMAND_WORDS; words++) {
        size_t length = strlen(argv[words - 1]);
        if (strncmp(name, argv[words - 1], length) != 0)
            return 0;
        if (name[length] == '\0')
            return words;
        if (name[length] != ' ')
            return 0;
        name += length + 1;
    }
    return 0;
}

static const struct command *find_command(int argc, char **argv, int *ret_words)
{
    for (size_t i = 0; commands[i] != NULL; i++) {
        *ret_words = match(commands[i], argc, argv);
        if (*ret_words > 0)
            return commands[i];
    }
    return NULL;
}

static const struct command_option *find_option(const struct command *command, const char *name,
                                                size_t length)
{
    for (const struct command_option *option = command->options;
         option != NULL && option->name != NULL; option++) {
        bool is_letter = length == 1 && option->letter == *name;
        if (is_letter ||
            (strlen(option->name) == length && strncmp(option->name, name, length) == 0))
            return option;
    }
    return NULL;
}

static enum status unknown_option(const struct command *command, const char *text,
                                  struct error *err)
{
    const char *names[NAMES_MAX + 1] = {0};
    int length = (int) strcspn(text, "="); /* the value may have a password */

    for (size_t i = 0;
         i < NAMES_MAX && command->options != NULL && command->options[i].name != NULL; i++)
        names[i] = command->options[i].name;
    error_set(err, STATUS_USAGE, "%s: unknown option %.*s", command->name, length, text);
    const char *nearest = nearest_word(text + strspn(text, "-"), names);
    if (nearest != NULL)
        error_hint(err, "Did you mean --%s?", nearest);
    return STATUS_USAGE;
}

static bool is_long_option(const struct command *command, const char *word)
{
    return strncmp(word, "--", 2) == 0 &&
           find_option(command, word + 2, strcspn(word + 2, "=")) != NULL;
}

/* -tFILE, as getopt() reads it; -topology is a long option that lacks a dash. */
static const struct command_option *with_attached_value(const struct command *command,
                                                        const char *text)
{
    if (text[1] == '-' || find_option(command, text + 1, strcspn(text + 1, "=")) != NULL)
        return NULL;
    const struct command_option *option = find_option(command, text + 1, 1);
    return option != NULL && option->value != NULL ? option : NULL;
}

static void add_option(struct invocation *invocation, const struct command_option *option,
                       const char *value)
{
    invocation->options[invocation->option_count++] =
        (struct given_option){.name = option->name, .value = value != NULL ? value : ""};
}

/* One option at argv[*index], with its value in the same or the next word. */
static enum status parse_option(struct invocation *invocation, int argc, char **argv, int *index,
                                struct error *err)
{
    const char *text = argv[*index];
    const char *name = text + (text[1] == '-' ? 2 : 1);
    size_t length = strcspn(name, "=");
    const struct command_option *option = find_option(invocation->command, name, length);

    if (option == NULL || (text[1] != '-' && length != 1))
        return unknown_option(invocation->command, text, err);
    const char *value = name[length] == '=' ? name + length + 1 : NULL;
    if (option->value == NULL && value != NULL)
        return error_set(err, STATUS_USAGE, "option --%s takes no value", option->name);
    if (option->value != NULL && value == NULL) {
        /* an empty $DIR in "-o $DIR --strict" must not cost the option after it */
        if (*index + 1 >= argc || is_long_option(invocation->command, argv[*index + 1]))
            return error_set(err, STATUS_USAGE, "option --%s needs a value (%s)", option->name,
                             option->value);
        value = argv[++*index];
    }
    add_option(invocation, option, value);
    return STATUS_OK;
}

static enum status check_count(const struct invocation *invocation, struct error *err)
{
    const struct command *command = invocation->command;
    int count = (int) invocation->argument_count;

    if (count >= command->minimum && (command->maximum < 0 || count <= command->maximum))
        return STATUS_OK;
    error_set(err, STATUS_USAGE, "%s: %s", command->name,
              count < command->minimum ? "an argument is missing" : "too many arguments");
    error_hint(err, "Usage: ordeal %s %s", command->name, command->arguments);
    return STATUS_USAGE;
}

static enum status parse(struct invocation *invocation, int argc, char **argv, struct error *err)
{
    bool options = true;

    for (int i = 0; i < argc; i++) {
        if (options && strcmp(argv[i], "--") == 0) {
            if (invocation->command->runs_program) {
                invocation->rest = (const char *const *) (argv + i + 1);
                break;
            }
            options = false;
            continue;
        }
        if (options && argv[i][0] == '-' && argv[i][1] != '\0') {
            const struct command_option *option = with_attached_value(invocation->command, argv[i]);
            enum status status = STATUS_OK;

            if (option != NULL)
                add_option(invocation, option, argv[i] + 2);
            else
                status = parse_option(invocation, argc, argv, &i, err);
            if (status != STATUS_OK)
                return status;
            continue;
        }
        invocation->arguments[invocation->argument_count++] = argv[i];
    }
    return check_count(invocation, err);
}

static bool asks_for_help(int argc, char **argv)
{
    for (int i = 0; i < argc && strcmp(argv[i], "--") != 0; i++)
        if (strcmp(argv[i], "--help") == 0 || strcmp(argv[i], "-h") == 0)
            return true;
    return false;
}

static bool is_group(const char *word)
{
    for (const struct command *const *command = commands; *command != NULL; command++)
        if (manual_in_group(*command, word))
            return true;
    return false;
}

/* `group`: the first word, which is known; NULL: the first word is the unknown one. */
static int unknown_command(const char *group, const char *word)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *names[NAMES_MAX + 1] = {0}, *before = group != NULL ? group : "";
    const char *space = group != NULL ? " " : "";
    size_t count = 0, skipped = strlen(before) + strlen(space);
    struct error err;

    if (group == NULL) /* first, so that "hlep" is not taken for the emergency stop */
        names[count++] = "help";
    for (size_t i = 0; commands[i] != NULL && count < NAMES_MAX; i++)
        if (group == NULL || manual_in_group(commands[i], group))
            names[count++] = arena_strndup(arena, commands[i]->name + skipped,
                                           strcspn(commands[i]->name + skipped, " "));
    const char *nearest = nearest_word(word, names);
    error_set(&err, STATUS_USAGE, "unknown command \"%s%s%s\"", before, space, word);
    error_hint(&err, "%s\"ordeal %s\" lists the commands.",
               nearest == NULL ? ""
                               : arena_printf(arena, "Did you mean \"ordeal %s%s%s\"? ", before,
                                              space, nearest),
               group != NULL ? arena_printf(arena, "%s --help", group) : "help --all");
    return command_fail(&err);
}

/* A full disk behind stdout is an error. A reader that has seen enough, like `head`, is none. */
static int finish(int code)
{
    struct error err;

    if (fflush(stdout) == 0 || errno == EPIPE || code != EXIT_PASS)
        return code;
    error_system(&err, "could not write to stdout");
    return command_fail(&err);
}

static int print(void (*write)(struct buffer *))
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);

    write(&text);
    fputs(buffer_text(&text), stdout);
    return finish(EXIT_PASS);
}

static int print_manual(const char *format)
{
    struct error err;

    if (strcmp(format, "man") == 0)
        return print(manual_page);
    if (strcmp(format, "markdown") == 0)
        return print(manual_markdown);
    error_set(&err, STATUS_USAGE, "--manual: the format \"%s\" is neither man nor markdown",
              format);
    return command_fail(&err);
}

/* Without a command, the overview. */
static int print_command(const struct command *command, bool all)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);

    if (command != NULL)
        manual_command(command, all, &text);
    else
        manual_overview(all, &text);
    fputs(buffer_text(&text), stdout);
    return finish(EXIT_PASS);
}

/* For words that are no command: a group such as "lab" lists its commands. */
static int list_or_refuse(int argc, char **argv, bool help)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);

    if (!is_group(argv[0]))
        return unknown_command(NULL, argv[0]);
    if (argc > 1 && (asks_for_help(1, argv + 1) || strcmp(argv[1], "help") == 0))
        help = true;
    else if (argc > 1)
        return unknown_command(argv[0], argv[1]);
    manual_group(argv[0], &text);
    fputs(buffer_text(&text), help ? stdout : stderr);
    return help ? finish(EXIT_PASS) : EXIT_USAGE;
}

/* `ordeal help [--all] [COMMAND]`; the option may also come last. */
static int print_help(int argc, char **argv)
{
    bool leads = argc > 0 && strcmp(argv[0], "--all") == 0;
    bool all = leads || (argc > 0 && strcmp(argv[argc - 1], "--all") == 0);
    int words = 0;

    argc -= all;
    argv += leads;
    if (argc == 0 || asks_for_help(1, argv) || strcmp(argv[0], "help") == 0)
        return print_command(NULL, all);
    const struct command *command = find_command(argc, argv, &words);
    return command != NULL ? print_command(command, all) : list_or_refuse(argc, argv, true);
}

static int run_command(const struct command *command, int argc, char **argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct invocation invocation = {
        .command = command,
        .arguments = arena_array(arena, (size_t) argc, sizeof *invocation.arguments),
        .options = arena_array(arena, (size_t) argc, sizeof *invocation.options)};
    struct error err = {0};

    if (asks_for_help(argc, argv))
        return print_command(command, false);
    if (parse(&invocation, argc, argv, &err) != STATUS_OK)
        return command_fail(&err);
    int code = finish(command->run(&invocation));
    next_print();
    return code;
}

/* Returns a copy. Any user can read the original, also in each child that is forked. */
static char **hide_passwords(struct arena *arena, int argc, char **argv)
{
    char **copy = arena_array(arena, (size_t) argc + 1, sizeof *copy);

    for (int i = 0; i < argc; i++) {
        copy[i] = arena_strdup(arena, argv[i]);
        if (strstr(argv[i], "://") != NULL ||
            (strstr(argv[i], "password") != NULL && strchr(argv[i], '=') != NULL))
            memset(argv[i], '*', strlen(argv[i]));
    }
    return copy;
}

int command_main(int argc, char **argv)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int words = 0;

    signal(SIGPIPE, SIG_IGN);
    log_init("ordeal", LOG_INFO);
    if (argc < 2) {
        print_command(NULL, false);
        return EXIT_USAGE;
    }
    if (strcmp(argv[1], "help") == 0 || asks_for_help(1, argv + 1))
        return print_help(argc - 2, argv + 2);
    if (strcmp(argv[1], "--manual") == 0)
        return print_manual(argc > 2 ? argv[2] : "man");
    if (strncmp(argv[1], "--manual=", strlen("--manual=")) == 0)
        return print_manual(argv[1] + strlen("--manual="));
    if (strcmp(argv[1], "--completion") == 0)
        return print(manual_completion);
    if (strcmp(argv[1], "--version") == 0) {
        printf("ordeal %s\n", ordeal_version);
        return EXIT_PASS;
    }
    const struct command *command = find_command(argc - 1, argv + 1, &words);
    if (command == NULL)
        return list_or_refuse(argc - 1, argv + 1, false);
    return run_command(command, argc - 1 - words, hide_passwords(arena, argc, argv) + 1 + words);
}

/* SPDX-License-Identifier: MIT */
#include "lib/pg/archive_command.h"

#include <string.h>

#define SEPARATORS " \t\n;&|()<>"

bool archive_command_discards(const char *command)
{
    static const char *const idle[] = {"true", "/bin/true", "/usr/bin/true", ":", "cd .", "exit 0"};

    for (size_t i = 0; command != NULL && i < sizeof idle / sizeof *idle; i++)
        if (strcmp(command, idle[i]) == 0)
            return true;
    return false;
}

/* Copies the word at `from`, and returns where it ends. */
static const char *copy_word(const char *from, char *to)
{
    for (char quote = '\0'; *from != '\0' && (quote != '\0' || !strchr(SEPARATORS, *from));
         from++) {
        if (*from == quote)
            quote = '\0';
        else if (quote == '\0' && (*from == '"' || *from == '\''))
            quote = *from;
        else if (*from == '\\' && quote != '\'' && from[1] != '\0')
            *to++ = *++from;
        else
            *to++ = *from;
    }
    return from;
}

const char *const *archive_command_words(struct arena *arena, const char *command)
{
    const char **words = arena_array(arena, strlen(command) + 1, sizeof *words);
    char *room = arena_alloc(arena, strlen(command) + 1);

    for (size_t count = 0;; count++) {
        command += strspn(command, SEPARATORS);
        if (*command == '\0' || *command == '#')
            return words;
        words[count] = room;
        command = copy_word(command, room);
        room += strlen(room) + 1;
    }
}

/* ---- the exit status ---- */

static bool is_among(const char *word, const char *const *list)
{
    const char *slash = strrchr(word, '/');

    while (*list != NULL && strcmp(slash != NULL ? slash + 1 : word, *list) != 0)
        list++;
    return *list != NULL;
}

#define IS_AMONG(word, ...) is_among(word, (const char *const[]){__VA_ARGS__, NULL})

/* Returns the operator that ends the simple command at `*at`, or "", and moves past it. */
static const char *next_operator(const char **at, char *room)
{
    static const char *const operators[] = {"&&", "||", "|", ";", "\n", "&"};

    while (**at != '\0' && **at != '#') {
        if (strncmp(*at, ">&", 2) == 0 || strncmp(*at, "&>", 2) == 0) {
            *at += 2;
            continue;
        }
        for (size_t i = 0; i < sizeof operators / sizeof *operators; i++)
            if (strncmp(*at, operators[i], strlen(operators[i])) == 0) {
                *at += strlen(operators[i]);
                return operators[i];
            }
        *at = strchr(SEPARATORS, **at) != NULL ? *at + 1 : copy_word(*at, room);
    }
    return "";
}

static bool always_succeeds(const char *const *words)
{
    if (strcmp(words[0], "exit") == 0)
        return words[1] != NULL && strcmp(words[1], "0") == 0;
    return IS_AMONG(words[0], "true", ":", "echo", "printf", "logger", "tee", "cat", "ts", "sed",
                    "awk", "tail", "systemd-cat", "date", "sleep", "touch", "rm");
}

/* Follows the status of the rest of the command, after the archiver has failed. */
static const char *lost_by(struct arena *arena, const char *joint, const char *rest)
{
    char *room = arena_alloc(arena, strlen(rest) + 1);
    const char *how = NULL;
    bool runs = true;

    while (joint[0] != '\0') {
        const char *const *words = archive_command_words(arena, rest);
        bool piped = strcmp(joint, "|") == 0;

        if (strcmp(joint, "&") == 0)
            return runs && words[0] == NULL ? "the archiver runs in the background" : NULL;
        if (words[0] == NULL)
            break;
        if (!piped)
            runs = strcmp(joint, how != NULL ? "||" : "&&") != 0;
        if (runs && !always_succeeds(words))
            return NULL;
        if (runs && how == NULL)
            how = piped ? arena_printf(arena, "a pipeline has the exit status of `%s`", words[0])
                        : arena_printf(arena, "`%s` decides the exit status", words[0]);
        joint = next_operator(&rest, room);
    }
    return how;
}

const char *archive_command_hides_failure(struct arena *arena, const char *command)
{
    if (command == NULL || strstr(command, "pipefail") != NULL || strstr(command, "set -") != NULL)
        return NULL;
    char *room = arena_alloc(arena, strlen(command) + 1);
    for (const char *rest = command; *rest != '\0' && *rest != '#';) {
        const char *start = rest, *joint = next_operator(&rest, room);
        const char *const *words =
            archive_command_words(arena, arena_strndup(arena, start, (size_t) (rest - start)));

        for (size_t i = 0; words[i] != NULL; i++) {
            if (IS_AMONG(words[i], "if", "while", "until", "for", "case", "exec", "!"))
                return NULL;
            if (IS_AMONG(words[i], "wal-push", "archive-push", "barman-wal-archive",
                         "barman-cloud-wal-archive"))
                return lost_by(arena, joint, rest);
            if (i >= 2 && strcmp(words[i - 1], "-c") == 0 && IS_AMONG(words[i - 2], "sh", "bash") &&
                strstr(words[i], "-push ") != NULL)
                return joint[0] == '\0' ? archive_command_hides_failure(arena, words[i])
                                        : lost_by(arena, joint, rest);
        }
    }
    return NULL;
}

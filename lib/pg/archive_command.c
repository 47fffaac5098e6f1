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

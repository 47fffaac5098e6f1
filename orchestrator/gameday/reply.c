/* SPDX-License-Identifier: MIT */
#include "orchestrator/gameday/reply.h"

#include <stdcountof.h>
#include <string.h>
#include <strings.h>

#include "lib/base/utf8.h"
#include "orchestrator/base/terminal.h"

static const struct command_word {
    const char *word;
    size_t shortest; /* abbreviation */
    enum reply_kind kind;
    bool takes_text;
} words[] = {
    {"go", 1, REPLY_GO, false},     {"skip", 2, REPLY_SKIP, true},
    {"stop", 2, REPLY_STOP, true},  {"abort", 5, REPLY_STOP, true},
    {"quit", 1, REPLY_STOP, false}, {"exit", 4, REPLY_STOP, false},
    {"note", 4, REPLY_NOTE, true},  {"n", 1, REPLY_NOTE, true}, /* "no go" is no note */
    {"help", 1, REPLY_HELP, true},  {"comment", 1, REPLY_COMMENT, true},
    {"?", 1, REPLY_HELP, false},    {"done", 1, REPLY_DONE, false},
};

static char *trimmed(char *text)
{
    for (size_t length = strlen(text); length > 0 && text[length - 1] == ' ';)
        text[--length] = '\0';
    return text + strspn(text, " ");
}

struct reply reply_parse(char *line)
{
    const char *text = trimmed(terminal_plain(utf8_repair(line)));
    size_t length = strcspn(text, " :!");
    const char *rest = text + length + strspn(text + length, ":!");

    rest += strspn(rest, " ");
    for (size_t i = 0; i < countof(words); i++)
        if (length >= words[i].shortest && strncasecmp(text, words[i].word, length) == 0 &&
            (words[i].takes_text || rest[0] == '\0'))
            return (struct reply){words[i].kind, rest};
    return (struct reply){text[0] == '\0' ? REPLY_EMPTY : REPLY_UNKNOWN, text};
}

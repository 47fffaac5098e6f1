/* SPDX-License-Identifier: MIT */
#include "orchestrator/deploy/database/pooler_text.h"

#include <arpa/inet.h>
#include <stdlib.h>
#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/deploy/database/hba_text.h"

#define BLANKS " \t\r"
/* The key follows, so that a mark whose setting was deleted does not claim the next one. */
#define INI_MARK HBA_MARK ": "

static char *trimmed(struct arena *arena, const char *text, size_t length)
{
    while (length > 0 && strchr(BLANKS, text[length - 1]) != NULL)
        length--;
    char *copy = arena_strndup(arena, text, length);
    return copy + strspn(copy, BLANKS);
}

static char *take_line(struct arena *arena, const char **text)
{
    const char *line = *text;
    size_t length = strcspn(line, "\n");

    *text += length + (line[length] == '\n');
    return trimmed(arena, line, length);
}

/* Up to the first of `ends` outside quotes, and without the quotes. */
static char *take_word(struct arena *arena, const char **text, char quote, const char *ends)
{
    const char *at = *text + strspn(*text, BLANKS);
    char *word = arena_alloc(arena, strlen(at) + 1), *end = word;

    for (bool quoted = false; *at != '\0' && (quoted || strchr(ends, *at) == NULL); at++) {
        if (*at == quote)
            quoted = !quoted;
        else
            *end++ = *at;
    }
    *text = at + strspn(at, BLANKS);
    return word;
}

struct ini_line pooler_ini_next(struct arena *arena, const char **text)
{
    const char *line = take_line(arena, text);

    if (line[0] == '[')
        return (struct ini_line){INI_SECTION, trimmed(arena, line + 1, strcspn(line + 1, "]")), ""};
    const char *name = take_word(arena, &line, '"', BLANKS "=#;");
    if (strcmp(name, "%include") == 0)
        return (struct ini_line){INI_INCLUDE, "", line};
    if (line[0] != '=')
        return (struct ini_line){INI_OTHER, "", ""};
    return (struct ini_line){INI_SETTING, name, line + 1 + strspn(line + 1, BLANKS)};
}

const char *pooler_ini_add(struct arena *arena, const char *text, const char *section,
                           const char *setting)
{
    const char *place = NULL, *rest = setting;
    const char *lines =
        arena_printf(arena, INI_MARK "%s\n%s\n", pooler_ini_next(arena, &rest).name, setting);

    if (strstr(text, lines) != NULL)
        return text;
    for (rest = text; *rest != '\0';) {
        struct ini_line line = pooler_ini_next(arena, &rest);

        if (line.kind == INI_SECTION && strcmp(line.name, section) == 0 && rest[-1] == '\n')
            place = rest;
    }
    return place == NULL
               ? NULL
               : arena_printf(arena, "%.*s%s%s", (int) (place - text), text, lines, place);
}

const char *pooler_text_restore(struct arena *arena, const char *text)
{
    for (const char *mark; (mark = strstr(text, "\n" INI_MARK)) != NULL;) {
        const char *rest = mark + strlen("\n" INI_MARK), *key = take_line(arena, &rest),
                   *after = rest;

        if (strcmp(pooler_ini_next(arena, &after).name, key) == 0)
            rest = after;
        text = arena_printf(arena, "%.*s\n%s", (int) (mark - text), text, rest);
    }
    return hba_conf_edit(arena, text, NULL);
}

const char *pooler_parameter(struct arena *arena, const char *entry, const char *key,
                             const char *fallback)
{
    for (;;) {
        const char *name = take_word(arena, &entry, '\'', BLANKS "=");

        if (*entry++ != '=')
            return fallback;
        const char *value = take_word(arena, &entry, '\'', BLANKS);
        if (strcmp(name, key) == 0)
            return value;
    }
}

bool pooler_lists_user(struct arena *arena, const char *text, const char *user)
{
    while (*text != '\0') {
        const char *line = take_line(arena, &text);

        if (strcmp(take_word(arena, &line, '"', BLANKS), user) == 0)
            return true;
    }
    return false;
}

static char *take_token(struct arena *arena, const char **line)
{
    return take_word(arena, line, '"', BLANKS ",#");
}

static json_t *take_names(struct arena *arena, const char **line)
{
    for (json_t *names = json_array();; (*line)++) {
        json_array_append_new(names, json_lossy_string(take_token(arena, line)));
        if (**line != ',')
            return names;
    }
}

static const char *netmask(struct arena *arena, const char *address, long bits)
{
    unsigned char bytes[sizeof(struct in6_addr)] = {0};

    for (long i = 0; i < bits && i < 8 * (long) sizeof bytes; i++)
        bytes[i / 8] |= (unsigned char) (0x80 >> (i % 8));
    return inet_ntop(strchr(address, ':') != NULL ? AF_INET6 : AF_INET, bytes,
                     arena_alloc(arena, INET6_ADDRSTRLEN), INET6_ADDRSTRLEN);
}

static json_t *hba_row(struct arena *arena, const char *type, const char *line)
{
    json_t *databases = take_names(arena, &line), *users = take_names(arena, &line);
    char *bits = take_token(arena, &line);
    const char *address = strsep(&bits, "/"), *mask = "";

    if (bits != NULL)
        mask = netmask(arena, address, strtol(bits, NULL, 10));
    else if (strcmp(address, "all") != 0)
        mask = take_token(arena, &line);
    return json_pack("{s:s, s:o, s:o, s:s, s:s, s:s}", "type", type, "database", databases,
                     "user_name", users, "address", address, "netmask", mask, "auth_method",
                     take_token(arena, &line));
}

json_t *pooler_hba_rows(struct arena *arena, const char *text)
{
    json_t *rows = json_own(arena, json_array());

    while (*text != '\0') {
        const char *line = take_line(arena, &text), *type = take_token(arena, &line);

        if (strncmp(type, "host", strlen("host")) == 0)
            json_array_append_new(rows, hba_row(arena, type, line));
    }
    return rows;
}

/* SPDX-License-Identifier: MIT */
#include "lib/os/program_error.h"

#include <stdcountof.h>
#include <string.h>

enum { LINE_BYTES = 400 };

#define SEPARATOR "; "

/* How much a line says about a failure. */
enum rank { RANK_NOISE, RANK_OTHER, RANK_CAUSE, RANK_ERROR, RANK_FATAL };

/* In any case, anywhere in a line; the first that matches counts. */
static const struct {
    const char *words;
    enum rank rank;
} marks[] = {
    {"FATAL:  the database system is ", RANK_NOISE}, /* a login while the server starts */
    {"fatal:", RANK_FATAL},
    {"panic:", RANK_FATAL},
    {",FATAL,", RANK_FATAL},    /* csvlog */
    {":\"FATAL\"", RANK_FATAL}, /* jsonlog */
    {"error:", RANK_ERROR},
    {"could not ", RANK_CAUSE},
    {"cannot ", RANK_CAUSE},
    {"unable to ", RANK_CAUSE},
    {"invalid ", RANK_CAUSE},
    {"unrecognized ", RANK_CAUSE},
    {"syntax error", RANK_CAUSE},
    {"failed", RANK_CAUSE},
    {"denied", RANK_CAUSE},
    {"not found", RANK_CAUSE},
    {"no such ", RANK_CAUSE},
    {"terminated by ", RANK_CAUSE},
};

struct line {
    const char *text;
    size_t length;
    enum rank rank;
    bool chosen;
};

struct lines {
    struct line *items;
    size_t count;
    size_t room; /* bytes of the result that are not taken yet */
};

static enum rank rank_of(const char *line)
{
    for (size_t i = 0; i < countof(marks); i++)
        if (strcasestr(line, marks[i].words) != NULL)
            return marks[i].rank;
    return RANK_OTHER;
}

static bool continues(const char *line)
{
    return line[0] == '\t' || line[0] == ' ' || strcasestr(line, "detail:") != NULL ||
           strcasestr(line, "hint:") != NULL || strstr(line, "CONTEXT:") != NULL;
}

/* What continues a line counts nearly as much as that line. */
static void add_line(struct lines *lines, const char *text)
{
    enum rank rank = rank_of(text);
    enum rank before = lines->count > 0 ? lines->items[lines->count - 1].rank : RANK_OTHER;

    if (continues(text) && rank < before && before >= RANK_CAUSE)
        rank = before == RANK_FATAL ? RANK_ERROR : before;
    else if (continues(text) && before == RANK_NOISE)
        rank = RANK_NOISE;
    text += strspn(text, " \t");
    if (text[0] != '\0')
        lines->items[lines->count++] = (struct line){text, strnlen(text, LINE_BYTES), rank, false};
}

static struct lines split(struct arena *arena, const char *text)
{
    struct lines lines = {.room = PROGRAM_ERROR_BYTES};
    size_t most = 1;
    char *rest = NULL;

    for (const char *at = text; *at != '\0'; at++)
        most += *at == '\n' || *at == '\r';
    lines.items = arena_array(arena, most, sizeof *lines.items);
    for (const char *line = strtok_r(arena_strdup(arena, text), "\r\n", &rest); line != NULL;
         line = strtok_r(NULL, "\r\n", &rest))
        add_line(&lines, line);
    return lines;
}

/* False when there is no room for it. */
static bool choose(struct lines *lines, struct line *line)
{
    size_t needed = line->length + strlen(SEPARATOR);

    if (!line->chosen && needed <= lines->room) {
        lines->room -= needed;
        line->chosen = true;
    }
    return line->chosen;
}

/* The first error is often the cause of the others, and the last one what ended the program. */
static void choose_rank(struct lines *lines, enum rank rank)
{
    size_t first = 0;

    while (first < lines->count && lines->items[first].rank != rank)
        first++;
    if (first < lines->count && rank >= RANK_ERROR)
        choose(lines, &lines->items[first]);
    for (size_t i = lines->count; i > first; i--)
        if (lines->items[i - 1].rank == rank && !choose(lines, &lines->items[i - 1]))
            return;
}

static const char *join_chosen(struct arena *arena, const struct lines *lines)
{
    const char *text = "";

    for (const struct line *line = lines->items; line < lines->items + lines->count; line++)
        if (line->chosen)
            text = arena_printf(arena, "%s%s%.*s", text, text[0] != '\0' ? SEPARATOR : "",
                                (int) line->length, line->text);
    return text;
}

const char *program_error(struct arena *arena, const char *text)
{
    struct lines lines = split(arena, text);

    choose_rank(&lines, RANK_FATAL);
    choose_rank(&lines, RANK_ERROR);
    bool marked = lines.room < PROGRAM_ERROR_BYTES;
    choose_rank(&lines, RANK_CAUSE);
    if (!marked)
        choose_rank(&lines, RANK_OTHER);
    if (lines.room == PROGRAM_ERROR_BYTES)
        choose_rank(&lines, RANK_NOISE);
    return join_chosen(arena, &lines);
}

const char *program_error_stream(const char *output, const char *errors)
{
    bool only_output_is_marked = rank_of(errors) < RANK_ERROR && rank_of(output) >= RANK_ERROR;

    return errors[0] == '\0' || only_output_is_marked ? output : errors;
}

bool program_error_is_local(const char *text)
{
    static const char *const signs[] = {"cross-device link", "no space left on device",
                                        "disk quota exceeded", "too many open files",
                                        "cannot allocate memory"};

    for (size_t i = 0; i < countof(signs); i++)
        if (strcasestr(text, signs[i]) != NULL)
            return true;
    return false;
}

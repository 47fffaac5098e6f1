/* SPDX-License-Identifier: MIT */
#include "lib/data/texts.h"

struct texts texts_of_argv(const char *const *argv)
{
    struct texts texts = {.items = argv};

    while (argv != NULL && argv[texts.count] != NULL)
        texts.count++;
    return texts;
}

struct texts texts_split(struct arena *arena, const char *text, const char *separators)
{
    struct texts parts = {0};

    do {
        size_t length = strcspn(text, separators);

        LIST_ADD(arena, parts, arena_strndup(arena, text, length));
        text += length;
    } while (*text++ != '\0');
    return parts;
}

struct texts texts_words(struct arena *arena, const char *text, const char *separators)
{
    struct texts parts = texts_split(arena, text, separators), words = {0};

    EACH (part, parts)
        if (**part != '\0')
            LIST_ADD(arena, words, *part);
    return words;
}

void texts_include(struct arena *arena, struct texts *texts, const char *text)
{
    if (text != NULL && text[0] != '\0' && !texts_has(*texts, text))
        LIST_ADD(arena, *texts, text);
}

bool texts_has(struct texts texts, const char *text)
{
    EACH (item, texts)
        if (text_equals(*item, text))
            return true;
    return false;
}

const char *texts_at(struct texts texts, size_t index)
{
    return index < texts.count ? texts.items[index] : "";
}

const char *texts_join(struct arena *arena, struct texts texts, const char *separator)
{
    const char *text = texts_at(texts, 0);

    for (size_t i = 1; i < texts.count; i++)
        text = arena_printf(arena, "%s%s%s", text, separator, texts.items[i]);
    return text;
}

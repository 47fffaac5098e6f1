/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/text_list.h"

#include <string.h>

void text_list_append(struct arena *arena, struct text_list *list, const char *text)
{
    if ((list->count & (list->count + 1)) == 0) /* full at 0, 1, 3, 7, ... */
        list->items =
            arena_grow(arena, list->items, list->count, 2 * (list->count + 1), sizeof *list->items);
    list->items[list->count++] = text;
}

void text_list_add(struct arena *arena, struct text_list *list, const char *text)
{
    if (text != NULL && text[0] != '\0' && !text_list_has(list, text))
        text_list_append(arena, list, text);
}

bool text_list_has(const struct text_list *list, const char *text)
{
    for (size_t i = 0; i < list->count; i++)
        if (text_equals(list->items[i], text))
            return true;
    return false;
}

const char *text_list_at(const struct text_list *list, size_t index)
{
    return index < list->count ? list->items[index] : "";
}

struct text_list text_list_split(struct arena *arena, const char *text, const char *separators)
{
    struct text_list parts = {0};

    do {
        size_t length = strcspn(text, separators);

        text_list_append(arena, &parts, arena_strndup(arena, text, length));
        text += length;
    } while (*text++ != '\0');
    return parts;
}

struct text_list text_list_words(struct arena *arena, const char *text, const char *separators)
{
    struct text_list parts = text_list_split(arena, text, separators), words = {0};

    for (size_t i = 0; i < parts.count; i++)
        if (parts.items[i][0] != '\0')
            text_list_append(arena, &words, parts.items[i]);
    return words;
}

const char *text_list_join(struct arena *arena, const struct text_list *list, const char *separator)
{
    const char *text = text_list_at(list, 0);

    for (size_t i = 1; i < list->count; i++)
        text = arena_printf(arena, "%s%s%s", text, separator, list->items[i]);
    return text;
}

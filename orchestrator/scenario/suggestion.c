/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/suggestion.h"

#include "faults/fault.h"
#include "lib/data/param.h"

const char *suggestion(struct arena *arena, const char *word, const char *const *words,
                       const char *otherwise)
{
    const char *near = nearest_word(word, words);

    return near != NULL ? arena_printf(arena, ", did you mean %s?", near) : otherwise;
}

const char *suggestion_for_fault(struct arena *arena, const char *name)
{
    const struct fault *const *list = fault_list();
    size_t count = 0;

    while (list[count] != NULL)
        count++;
    const char **words = arena_array(arena, count + 1, sizeof *words);
    for (size_t i = 0; i < count; i++)
        words[i] = list[i]->name;
    return arena_printf(arena, "unknown fault %s%s", name,
                        suggestion(arena, name, words, "; `ordeal faults` lists them"));
}

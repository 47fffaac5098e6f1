/* SPDX-License-Identifier: MIT */
#include "orchestrator/base/hint.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"

const char *hint_with_topology(struct arena *arena, const char *text, const char *file)
{
    static const char *const commands[] = {"recover", "recover --accept", "recover --discard-copy",
                                           "resume",  "status",           "doctor",
                                           "deploy",  "undeploy"};

    if (text == NULL || file == NULL || file[0] == '\0')
        return text;
    for (size_t i = 0; i < countof(commands); i++) {
        const char *bare = arena_printf(arena, "`ordeal %s`", commands[i]);
        const char *found = strstr(text, bare);

        if (found != NULL)
            text = arena_printf(arena, "%.*s`ordeal %s -t %s`%s", (int) (found - text), text,
                                commands[i], quote_shell(arena, file), found + strlen(bare));
    }
    return text;
}

void hint_add_topology(struct error *err, const char *file)
{
    OWNED_ARENA struct arena *arena = arena_new();

    error_hint(err, "%s", hint_with_topology(arena, arena_strdup(arena, err->hint), file));
}

const char *error_with_hint(struct arena *arena, const struct error *error)
{
    return error->hint[0] == '\0' ? arena_strdup(arena, error->message)
                                  : arena_printf(arena, "%s (%s)", error->message, error->hint);
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/record/recorded_verdict.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

const char *recorded_verdict_unless(struct arena *arena, const char *folder, const char *today)
{
    OWNED_JSON json_t *result = NULL;

    if (json_read_file(arena_printf(arena, "%s/result.json", folder), &result, NULL) != STATUS_OK)
        return NULL;
    /* `ordeal report` replaces "verdict", and keeps the first one in "recorded_verdict". */
    const char *verdict =
        json_text(result, "recorded_verdict", json_text(result, "verdict", today));
    bool is_word =
        verdict[0] != '\0' && verdict[strspn(verdict, "abcdefghijklmnopqrstuvwxyz-")] == '\0';

    return is_word && strcmp(verdict, today) != 0 ? arena_strdup(arena, verdict) : NULL;
}

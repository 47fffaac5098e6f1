/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/waivers.h"

#include <string.h>

#include "lib/base/utf8.h"
#include "orchestrator/certificate/promises.h"

static enum status find_name(struct arena *arena, const char *name, uint64_t *ret_conditions,
                             struct error *err)
{
    const char *parts = "", *promises = "";

    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++) {
        if (strcmp(part->name, name) == 0) { /* without drive-failure, no drive is to be failed */
            *ret_conditions =
                part->conditions | (part->conditions == CAUSES_DRIVE_FAILURE ? TESTS_WAL_DRIVE : 0);
            return STATUS_OK;
        }
        parts = arena_printf(arena, "%s, %s", parts, part->name);
    }
    for (size_t kind = 0; kind < PROMISE_KINDS; kind++) {
        if (strcmp(promise_names[kind], name) == 0)
            return STATUS_OK;
        promises = arena_printf(arena, "%s, %s", promises, promise_names[kind]);
    }
    error_set(err, STATUS_USAGE, "unknown part or promise \"%s\"", name);
    error_hint(err, "The parts are%s. The promises are%s. A reason follows \"=\".", parts + 1,
               promises + 1);
    return STATUS_USAGE;
}

enum status waivers_parse(struct arena *arena, const char *text, struct waivers *waivers,
                          struct error *err)
{
    char *reason = utf8_repair(arena_strdup(arena, text)), *names = strsep(&reason, "=");

    reason = reason != NULL ? reason + strspn(reason, " ") : NULL;
    for (char *name; (name = strsep(&names, ",")) != NULL;) {
        uint64_t conditions = 0;

        name += strspn(name, " ");
        for (size_t length = strlen(name); length > 0 && name[length - 1] == ' ';)
            name[--length] = '\0';
        TRY(find_name(arena, name, &conditions, err));
        LIST_ADD(arena, *waivers, name, reason != NULL && reason[0] != '\0' ? reason : NULL,
                 conditions);
        waivers->conditions |= conditions;
    }
    return STATUS_OK;
}

const struct waiver *waiver_named(const struct waivers *waivers, const char *name)
{
    EACH (waiver, *waivers)
        if (strcmp(waiver->name, name) == 0)
            return waiver;
    return NULL;
}

const struct waiver *waiver_covering(const struct waivers *waivers, uint64_t conditions)
{
    EACH (waiver, *waivers)
        if ((waiver->conditions & conditions) != 0)
            return waiver;
    return NULL;
}

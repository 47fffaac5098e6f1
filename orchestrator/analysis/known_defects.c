/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/known_defects.h"

#include <string.h>

#include "lib/base/owned.h"

const struct known_defect known_defects[] = {
#include "orchestrator/analysis/known_defects.def"
    {.name = NULL},
};

/* "15.18" of "15.18 (Debian 15.18-0+deb12u1)" */
static const char *number_of(struct arena *arena, const char *version)
{
    return arena_strndup(arena, version, strspn(version, "0123456789."));
}

static bool is_among(const char *version, const char *ranges)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *number = number_of(arena, version);

    for (char *rest = arena_strdup(arena, ranges), *last; (last = strsep(&rest, " ")) != NULL;) {
        const char *first = strsep(&last, "-");

        if (strverscmp(number, first) >= 0 && strverscmp(number, last != NULL ? last : first) <= 0)
            return true;
    }
    return false;
}

const char *known_defect_version(const struct known_defect *defect, const char *postgresql,
                                 const char *manager, const char *manager_version)
{
    const char *version = strcmp(defect->program, "PostgreSQL") == 0  ? postgresql
                          : strcasecmp(defect->program, manager) == 0 ? manager_version
                                                                      : NULL;

    return version != NULL && is_among(version, defect->versions) ? version : NULL;
}

const char *known_defect_text(struct arena *arena, const struct known_defect *defect,
                              const char *version)
{
    return arena_printf(arena, "known defect %s of %s %s: %s", defect->name, defect->program,
                        number_of(arena, version), defect->text);
}

bool known_defect_is_enabled(const struct known_defect *defect, struct values settings)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *value = values_text(settings, defect->setting);

    if (value == NULL)
        value = values_is_true(settings, defect->setting) ? "on" : "";
    return strstr(arena_printf(arena, " %s ", defect->values),
                  arena_printf(arena, " %s ", value)) != NULL;
}

/* A run records the settings of the HA manager, but not those of PostgreSQL. */
static const char *match(const struct record *record, const struct known_defect *defect,
                         const char *message)
{
    const struct event_ha_settings *settings = RECORD_LAST(record, ha_settings);
    const char *manager_version =
        settings != NULL ? values_text(settings->values, "version") : NULL;

    if (settings != NULL && defect->setting != NULL &&
        values_has(settings->values, defect->setting) &&
        !known_defect_is_enabled(defect, settings->values))
        return NULL;
    RECORD_EACH (record, member, member) {
        const char *version = known_defect_version(defect, member->version,
                                                   record->topology->ha.manager, manager_version);

        if (version != NULL &&
            (strstr(message, defect->symptom) != NULL ||
             (member->symptom != NULL && strstr(member->symptom, defect->symptom) != NULL)))
            return known_defect_text(record->arena, defect, version);
    }
    return NULL;
}

const char *known_defect_of(const struct record *record, const char *check, const char *message)
{
    for (const struct known_defect *defect = known_defects; defect->name != NULL; defect++) {
        const char *text =
            strcmp(defect->check, check) == 0 && strstr(message, defect->failure) != NULL
                ? match(record, defect, message)
                : NULL;

        if (text != NULL)
            return text;
    }
    return NULL;
}

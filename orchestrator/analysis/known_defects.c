/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/known_defects.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/list.h"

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

        if (last == NULL)
            last = arena_strdup(arena, first);
        if (strverscmp(number, first) >= 0 && (last[0] == '\0' || strverscmp(number, last) <= 0))
            return true;
    }
    return false;
}

/* Runs up to release 1.5 have only "version". */
struct texts manager_versions(struct arena *arena, struct values settings)
{
    struct texts versions = {0};

    if (values_has(settings, "versions"))
        return texts_of_json(arena, values_member_json(settings, "versions"));
    if (values_text(settings, "version") != NULL)
        LIST_ADD(arena, versions, values_text(settings, "version"));
    return versions;
}

const char *known_defect_version(const struct known_defect *defect, const char *postgresql,
                                 const char *manager, struct texts versions)
{
    if (strcmp(defect->program, "PostgreSQL") == 0)
        return postgresql != NULL && is_among(postgresql, defect->versions) ? postgresql : NULL;
    EACH (version, versions)
        if (strcasecmp(defect->program, manager) == 0 && is_among(*version, defect->versions))
            return *version;
    return NULL;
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
    const struct texts versions =
        settings != NULL ? manager_versions(record->arena, settings->values) : (struct texts){0};

    if (settings != NULL && defect->setting != NULL &&
        values_has(settings->values, defect->setting) &&
        !known_defect_is_enabled(defect, settings->values))
        return NULL;
    RECORD_EACH (record, member, member) {
        const char *version =
            known_defect_version(defect, member->version, record->topology->ha.manager, versions);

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
        const char *text = defect->check != NULL && strcmp(defect->check, check) == 0 &&
                                   strstr(message, defect->failure) != NULL
                               ? match(record, defect, message)
                               : NULL;

        if (text != NULL)
            return text;
    }
    return NULL;
}

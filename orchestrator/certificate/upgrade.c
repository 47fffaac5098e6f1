/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/upgrade.h"

#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/scenario/scenario_reading.h"

static struct part *part_of(const struct sequence *sequence, const char *folder, const char *name)
{
    struct part *vacant = NULL;

    for (struct part *part = sequence->parts; part < sequence->parts + sequence->wanted; part++) {
        if (strcmp(part->folder, folder) == 0)
            return part;
        if (vacant == NULL && strcmp(part->name, name) == 0 && access(part->folder, F_OK) != 0)
            vacant = part;
    }
    return vacant;
}

enum status upgrade_find_runs(struct sequence *sequence, struct error *err)
{
    OWNED_DIR DIR *directory = opendir(sequence->folder);

    for (const struct dirent *run; directory != NULL && (run = readdir(directory)) != NULL;) {
        const char *hyphen = run->d_name + strspn(run->d_name, "0123456789");
        const char *folder = arena_printf(sequence->arena, "%s/%s", sequence->folder, run->d_name);

        if (*hyphen != '-')
            continue;
        struct part *part = part_of(sequence, folder, hyphen + 1);
        if (part == NULL) {
            error_set(err, STATUS_REFUSED, "the profile %s has no scenario for the run %s",
                      sequence->name, folder);
            error_hint(err, "Resume with the --profile that the certification began with.");
            return STATUS_REFUSED;
        }
        part->folder = folder;
    }
    return STATUS_OK;
}

/* A parameter that an earlier release lacked gets its default. Shares depend on the server. */
static json_t *comparable_step(struct values step)
{
    json_t *copy = values_json(step);

    if (!values_has(step, "fault") || !values_has(step, "with"))
        return copy;
    const struct fault *fault = fault_find(values_text(step, "fault"));
    json_t *with = values_member_json(step, "with");
    if (fault != NULL) /* invalid parameters stay as they are, and so differ */
        (void) param_complete(fault->params, with, &(struct error){0});
    EACH_KEY (name, values_in(step, "shares"))
        json_object_del(with, name);
    json_object_set_new(copy, "with", with);
    return copy;
}

static json_t *comparable(struct values scenario)
{
    const struct values steps = values_in(scenario, "method");
    json_t *copy = values_json(scenario), *method = json_array();

    for (size_t i = 0; i < values_count(steps); i++)
        json_array_append_new(method, comparable_step(values_at(steps, i)));
    json_object_set_new(copy, "method", method);
    if (values_has(scenario, "loads"))
        json_object_set_new(copy, "loads",
                            scenario_loads_redacted(values_in(scenario, "loads").json));
    json_object_del(copy, "title");
    json_object_del(copy, "description");
    return copy;
}

bool upgrade_same_scenario(const json_t *recorded, const json_t *now)
{
    OWNED_JSON json_t *left = comparable((struct values){recorded});
    OWNED_JSON json_t *right = comparable((struct values){now});

    return json_equal(left, right);
}

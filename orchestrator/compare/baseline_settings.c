/* SPDX-License-Identifier: MIT */
/* How the cluster differs from that of the baseline, by the descriptions that `verify` compares. */
#include <string.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/data/json.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/compare/baseline.h"

/* ---- one side ---- */

/* A run of release 1.4 has no such file, and only its HA manager's settings are in the journal. */
static struct values description_of_run(struct arena *arena, const struct part *part,
                                        struct texts *notes)
{
    const char *path = arena_printf(arena, "%s/" DESCRIPTION_FILE, part->folder);
    json_t *json = NULL;
    struct error error = {0};

    if (access(path, F_OK) == 0 && json_read_file(path, &json, &error) != STATUS_OK)
        LIST_ADD(arena, *notes, arena_strdup(arena, error.message));
    if (json == NULL && part->manager.json != NULL)
        json = json_pack("{s:o}", "ha", values_json(part->manager));
    return (struct values){json != NULL ? json_own(arena, json) : NULL};
}

static size_t size_of(struct arena *arena, struct values description)
{
    return json_object_size(description_flatten(arena, description));
}

/* Only a run that may promote a member asks for all of its settings, so the fullest one counts. */
static struct values description_of_runs(struct arena *arena, const struct sequence *runs,
                                         struct texts *notes)
{
    struct values fullest = {0};

    for (const struct part *part = runs->parts; part < runs->parts + runs->count; part++) {
        const struct values own = description_of_run(arena, part, notes);

        fullest = size_of(arena, own) > size_of(arena, fullest) ? own : fullest;
    }
    if (!values_has(fullest, "nodes"))
        LIST_ADD(
            arena, *notes,
            arena_printf(arena, "PostgreSQL's settings: %s has no record of them", runs->folder));
    return fullest;
}

/* A description is made before these are applied. */
static const char *set_in(const struct sequence *runs)
{
    for (size_t i = 0; i < runs->count; i++)
        if (runs->parts[i].settings != NULL)
            return runs->parts[i].settings;
    return "not given";
}

/* ---- the list ---- */

struct change {
    const char *where, *what; /* where: "n1, n2" or "patroni"; NULL: the cluster */
};

struct changes {
    size_t count;
    struct change *items;
};

/* Each of description_changes begins with its path in the description. */
static struct change locate(struct arena *arena, struct values description, const char *text)
{
    if (text_without(text, "ha.settings.") != text)
        return (struct change){values_text(description, "ha.manager"),
                               text_without(text, "ha.settings.")};
    EACH_KEY (name, values_in(description, "nodes")) {
        const char *rest = text_without(text, arena_printf(arena, "nodes.%s.", name));

        if (rest != text)
            return (struct change){
                name, text_without(text_without(text_without(rest, "postgresql."), "member."),
                                   "settings.")};
    }
    return (struct change){NULL, text};
}

/* The same change on several nodes is one item. */
static void add_change(struct arena *arena, struct changes *changes, struct change change)
{
    EACH (known, *changes)
        if (known->where != NULL && change.where != NULL && strcmp(known->what, change.what) == 0) {
            known->where = arena_printf(arena, "%s, %s", known->where, change.where);
            return;
        }
    changes->items[changes->count++] = change;
}

static void list_changes(struct arena *arena, struct values now,
                         const struct description_changes *found, struct texts *lines)
{
    struct changes changes = {.items = arena_array(arena,
                                                   found->changed.count + found->harmless.count + 1,
                                                   sizeof *changes.items)};

    EACH (text, found->changed)
        add_change(arena, &changes, locate(arena, now, *text));
    EACH (text, found->harmless)
        add_change(arena, &changes, locate(arena, now, *text));
    EACH (change, changes)
        LIST_ADD(arena, *lines,
                 change->where == NULL
                     ? change->what
                     : arena_printf(arena, "%s (%s)", change->what, change->where));
}

void baseline_add_settings(struct baseline *baseline, const struct sequence *before,
                           const struct sequence *now)
{
    struct arena *arena = now->arena;
    struct values was = before->description, is = now->description;

    if (was.json == NULL || is.json == NULL) { /* a certificate's is fuller than any run's */
        was = description_of_runs(arena, before, &baseline->not_compared);
        is = description_of_runs(arena, now, &baseline->not_compared);
    }
    if (strcmp(set_in(before), set_in(now)) != 0)
        LIST_ADD(arena, baseline->settings,
                 arena_printf(arena, "--set: %s -> %s", set_in(before), set_in(now)));
    const struct description_changes found = description_compare_stored(arena, was, is);
    list_changes(arena, is, &found, &baseline->settings);
    if (values_has(was, "nodes") && values_has(is, "nodes"))
        EACH (text, found.omitted)
            LIST_ADD(arena, baseline->not_compared, *text);
    EACH (path, found.unknown)
        LIST_ADD(arena, baseline->not_compared,
                 arena_printf(arena, "%s: it could not be read", *path));
}

/* SPDX-License-Identifier: MIT */
#include "topologies/archive/archiver.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/base/buffer.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "topologies/topology.h"

#define ARCHIVER(descriptor) extern const struct archiver descriptor;
#include "topologies/archive/archivers.def"
#undef ARCHIVER

static const struct archiver *const archivers[] = {
#define ARCHIVER(descriptor) &descriptor,
#include "topologies/archive/archivers.def"
#undef ARCHIVER
    NULL};

enum { TEXT_MAX = 16384 };

const struct archiver *archiver_find(const char *name)
{
    for (size_t i = 0; archivers[i] != NULL; i++)
        if (strcasecmp(archivers[i]->name, name) == 0)
            return archivers[i];
    return NULL;
}

const struct archiver *const *archiver_list(void)
{
    return archivers;
}

static const char *fill(struct arena *arena, const char *text, const struct archive_use *use,
                        bool for_shell)
{
    bool has_includes = use->archiver != NULL && use->archiver->includes != NULL;
    const char *includes = has_includes ? use->archiver->includes(arena, use) : "";
    const struct {
        const char *name, *value;
    } places[] = {{"{program}", use->program},    {"{config}", use->config},
                  {"{stanza}", use->stanza},      {"{data}", use->data},
                  {"{backup}", use->backup},      {"{keep}", use->keep},
                  {"{host}", use->host},          {"{port}", use->port},
                  {"{includes}", includes},       {"{repository}", use->repository},
                  {"{directory}", use->directory}};
    enum { PLACES = countof(places) };
    OWNED_BUFFER struct buffer filled = BUFFER(TEXT_MAX);

    while (*text != '\0') {
        size_t length = 1, i = 0;
        while (i < PLACES && strncmp(text, places[i].name, strlen(places[i].name)) != 0)
            i++;
        if (i < PLACES) {
            length = strlen(places[i].name);
            bool omitted = strcmp(places[i].name, "{includes}") == 0 && includes[0] == '\0';
            bool is_word = for_shell && !omitted;
            buffer_puts(&filled,
                        is_word ? quote_command_word(arena, places[i].value) : places[i].value);
        } else {
            buffer_append(&filled, text, 1);
        }
        text += length;
    }
    return arena_strdup(arena, buffer_text(&filled));
}

const char *archiver_text(struct arena *arena, const char *text, const struct archive_use *use)
{
    return fill(arena, text, use, false);
}

/* The words that go before a command, or before a word of an argv. */
static const char *const *prefix_of(const char *text, const struct archive_use *use)
{
    static const char *const none[] = {NULL};

    return use->prefix != NULL && strstr(text, "{program}") == text ? use->prefix : none;
}

const char *archiver_command(struct arena *arena, const char *text, const struct archive_use *use)
{
    const char *prefix = "", *option = strstr(text, " --config"), *value = strstr(text, "{config}");

    if (use->config == NULL && option != NULL && value != NULL)
        text =
            arena_printf(arena, "%.*s%s", (int) (option - text), text, value + strlen("{config}"));
    for (const char *const *word = prefix_of(text, use); *word != NULL; word++)
        prefix = arena_printf(arena, "%s%s ", prefix, quote_command_word(arena, *word));
    return arena_printf(arena, "%s%s", prefix, fill(arena, text, use, true));
}

const char *archiver_version(struct arena *arena, const char *text)
{
    static const char blanks[] = " \t\n";

    for (size_t length; *(text += strspn(text, blanks)) != '\0'; text += length) {
        length = strcspn(text, blanks);
        if (strcspn(text, "0123456789") < length)
            return arena_strndup(arena, text, length);
    }
    return "of unknown version";
}

/* Of two that ended in one second, the later in the list is the newer. */
const json_t *archiver_newest(const json_t *backups, size_t rank)
{
    for (size_t i = 0; i < json_array_size(backups); i++) {
        int64_t own_s = json_number(json_array_get(backups, i), "ended_s", 0);
        size_t newer = 0;
        for (size_t j = 0; j < json_array_size(backups); j++) {
            int64_t other_s = json_number(json_array_get(backups, j), "ended_s", 0);
            newer += other_s > own_s || (other_s == own_s && j > i);
        }
        if (newer + 1 == rank)
            return json_array_get(backups, i);
    }
    return NULL;
}

struct archive_use archiver_use(const struct topology *topology)
{
    const char *tool =
        topology->archive.list_only ? topology->archive.listed_tool : topology->archive.tool;
    const char *inside = topology->database.container_data;

    return (struct archive_use){.archiver = tool != NULL ? archiver_find(tool) : NULL,
                                .program = topology->archive.program,
                                .prefix = topology->archive.prefix,
                                .includes = topology->archive.includes,
                                .config = topology->archive.config,
                                .stanza = topology->archive.stanza,
                                .data = inside != NULL ? inside : topology->database.data};
}

/* A prefix may override the file, and only `show` can confirm that it does not. */
const char *archiver_store_config(const struct archive_use *use)
{
    return use->config == NULL || (use->prefix != NULL && use->archiver->show == NULL)
               ? ""
               : use->config;
}

struct archive_use archiver_latest(const struct archiver *archiver, struct archive_use use)
{
    if (use.backup == NULL || use.backup[0] == '\0')
        use.backup = archiver->latest;
    return use;
}

static bool lacks_value(const char *word, const struct archive_use *use)
{
    if (strcmp(word, "--config") == 0 || strstr(word, "{config}") != NULL)
        return use->config == NULL;
    return use->backup == NULL && strstr(word, "{backup}") != NULL;
}

json_t *archiver_argv(const char *const *argv, const struct archive_use *use)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *array = json_array();

    for (; *argv != NULL; argv++) {
        if (lacks_value(*argv, use))
            continue;
        for (const char *const *before = prefix_of(*argv, use); *before != NULL; before++)
            json_array_append_new(array, json_string(*before));
        const char *word = archiver_text(arena, *argv, use);
        if (word[0] != '\0')
            json_array_append_new(array, json_string(word));
    }
    return array;
}

json_t *archiver_argv_aside(const struct archive_use *use)
{
    const struct archiver *archiver = use->archiver;
    json_t *argv = archiver_argv(archiver->fetch, use);
    OWNED_JSON json_t *aside =
        archiver->aside != NULL ? archiver_argv(archiver->aside, use) : json_array();

    json_array_extend(argv, aside);
    return argv;
}

enum status archiver_fetch_aside(const struct archive_use *use, const struct archiver_asker *asker,
                                 json_t *params, struct error *err)
{
    const struct archiver *archiver = use->archiver;
    json_t *places = json_array();

    json_object_update_new(
        params, json_pack("{s:o, s:o}", "argv", archiver_argv_aside(use), "places", places));
    return archiver->find_places != NULL ? archiver->find_places(use, asker, places, err)
                                         : STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/haproxy.h"

#include <stdlib.h>
#include <string.h>

#include "lib/base/units.h"
#include "lib/data/list.h"

enum { DEFAULT_INTER_MS = 2000, DEFAULT_RISE = 2 };

struct server_options {
    bool check, disabled, weightless;
    int64_t inter_ms, fastinter_ms, rise;
};

static const struct server_options built_in = {.inter_ms = DEFAULT_INTER_MS, .rise = DEFAULT_RISE};

static bool is_one_of(struct arena *arena, const char *word, const char *choices)
{
    struct texts list = texts_words(arena, choices, " ");

    return texts_has(list, word);
}

static bool starts_section(struct arena *arena, const char *keyword)
{
    return is_one_of(arena, keyword,
                     "global defaults listen frontend backend peers ring resolvers");
}

/* HAProxy's times are in milliseconds unless they have a unit; 0 for one that cannot be read. */
static int64_t milliseconds(const char *text)
{
    int64_t value = 0;

    if (units_integer(text, &value, NULL) != STATUS_OK &&
        units_duration(text, &value, NULL) != STATUS_OK)
        return 0;
    return value;
}

static void read_options(const struct texts *words, struct server_options *options)
{
    for (size_t i = 1; i < words->count; i++) {
        const char *word = words->items[i], *value = texts_at(*words, i + 1);

        if (strcmp(word, "check") == 0 || strcmp(word, "no-check") == 0)
            options->check = word[0] == 'c';
        else if (strcmp(word, "disabled") == 0 || strcmp(word, "enabled") == 0)
            options->disabled = word[0] == 'd';
        else if (strcmp(word, "weight") == 0)
            options->weightless = strcmp(value, "0") == 0;
        else if (strcmp(word, "inter") == 0)
            options->inter_ms = milliseconds(value);
        else if (strcmp(word, "fastinter") == 0)
            options->fastinter_ms = milliseconds(value);
        else if (strcmp(word, "rise") == 0)
            options->rise = strtol(value, NULL, 10);
    }
}

/* "*:5000", "10.0.0.1:5000,:::5000" or ":5000-5010" */
static bool binds(struct arena *arena, const char *addresses, int64_t port)
{
    struct texts list = texts_words(arena, addresses, ",");

    for (size_t i = 0; i < list.count; i++) {
        const char *colon = strrchr(list.items[i], ':');
        char *end = NULL;

        if (colon == NULL)
            continue;
        long first = strtol(colon + 1, &end, 10);
        if (port >= first && port <= (*end == '-' ? strtol(end + 1, NULL, 10) : first))
            return true;
    }
    return false;
}

/* The name of the section that has the servers behind the port, or NULL. */
static const char *find_backend(struct arena *arena, const struct texts *lines, int64_t port)
{
    const char *backend = NULL;
    bool bound = false;

    for (size_t i = 0; i < lines->count; i++) {
        struct texts words = texts_words(arena, lines->items[i], " \t");
        const char *keyword = texts_at(words, 0);

        if (starts_section(arena, keyword) && bound)
            break;
        if (starts_section(arena, keyword) || strcmp(keyword, "default_backend") == 0)
            backend = texts_at(words, 1);
        else if (strcmp(keyword, "bind") == 0)
            bound = bound || binds(arena, texts_at(words, 1), port);
    }
    return bound ? backend : NULL;
}

static int64_t larger(int64_t one, int64_t other)
{
    return one > other ? one : other;
}

/* "10.0.0.1:5432", "ipv4@pg-01" or "[::1]:5432" */
static const char *host_of(struct arena *arena, const char *address)
{
    const char *start = strchr(address, '@') != NULL ? strchr(address, '@') + 1 : address;
    const char *end = *start == '[' ? strchr(++start, ']') : strrchr(start, ':');

    return end != NULL ? arena_strndup(arena, start, (size_t) (end - start)) : start;
}

static void add_server(struct arena *arena, struct haproxy_checks *checks,
                       const struct texts *words, struct server_options options)
{
    bool is_template = strcmp(texts_at(*words, 0), "server") != 0;

    read_options(words, &options);
    texts_include(arena,
                  options.disabled || options.weightless ? &checks->disabled : &checks->hosts,
                  host_of(arena, texts_at(*words, is_template ? 3 : 2)));
    if (!options.check || options.inter_ms == 0)
        return;
    checks->inter_ms = larger(checks->inter_ms, options.inter_ms);
    checks->fastinter_ms = larger(
        checks->fastinter_ms, options.fastinter_ms != 0 ? options.fastinter_ms : options.inter_ms);
    checks->rise = larger(checks->rise, larger(options.rise, 1));
}

struct haproxy_checks haproxy_checks_read(struct arena *arena, const struct texts *lines,
                                          int64_t port)
{
    const char *backend = find_backend(arena, lines, port);
    struct haproxy_checks checks = {0};
    struct server_options defaults = built_in, options = built_in;
    bool in_defaults = false, in_backend = false;

    for (size_t i = 0; i < lines->count && backend != NULL; i++) {
        struct texts words = texts_words(arena, lines->items[i], " \t");
        const char *keyword = texts_at(words, 0);

        if (starts_section(arena, keyword)) {
            in_defaults = strcmp(keyword, "defaults") == 0;
            in_backend = !in_defaults && strcmp(texts_at(words, 1), backend) == 0;
            options = defaults = in_defaults ? built_in : defaults;
        } else if (strcmp(keyword, "default-server") == 0) {
            read_options(&words, in_defaults ? &defaults : &options);
        } else if (in_backend && is_one_of(arena, keyword, "server server-template")) {
            add_server(arena, &checks, &words, options);
        }
    }
    return checks;
}

struct texts haproxy_with_sections(struct arena *arena, const struct texts *lines)
{
    struct texts all = {0};
    const char *section = "";

    for (size_t i = 0; i < lines->count; i++) {
        struct texts words = texts_words(arena, lines->items[i], " \t");
        const char *line = texts_join(arena, words, " ");

        if (starts_section(arena, texts_at(words, 0)))
            section = arena_printf(arena, "%s: ", line);
        else
            LIST_ADD(arena, all, arena_printf(arena, "%s%s", section, line));
    }
    return all;
}

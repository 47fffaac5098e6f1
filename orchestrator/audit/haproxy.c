/* SPDX-License-Identifier: MIT */
#include "orchestrator/audit/haproxy.h"

#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/units.h"
#include "lib/data/list.h"

enum { DEFAULT_INTER_MS = 2000, DEFAULT_RISE = 2 };

struct server_options {
    bool check;
    int64_t inter_ms, downinter_ms, fastinter_ms, rise;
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
        else if (strcmp(word, "downinter") == 0)
            options->downinter_ms = milliseconds(value);
        else if (strcmp(word, "inter") == 0)
            options->inter_ms = milliseconds(value);
        else if (strcmp(word, "fastinter") == 0)
            options->fastinter_ms = milliseconds(value);
        else if (strcmp(word, "rise") == 0)
            options->rise = strtol(value, NULL, 10);
    }
}

/* "10.0.0.1:5432", "ipv4@pg-01" or "[::1]:5432" */
static const char *host_of(struct arena *arena, const char *address)
{
    const char *start = strchr(address, '@') != NULL ? strchr(address, '@') + 1 : address;
    const char *end = *start == '[' ? strchr(++start, ']') : strrchr(start, ':');

    return end != NULL ? arena_strndup(arena, start, (size_t) (end - start)) : start;
}

/* How well "*:5000" or "10.0.0.1:5000-5010" fits the endpoint. The kernel has the same order. */
enum fit { OTHER_PORT, OTHER_ADDRESS, ANY_ADDRESS, SAME_ADDRESS };

static enum fit fit_of(struct arena *arena, const char *bound, const char *address, int64_t port)
{
    const char *colon = strrchr(bound, ':'), *host = host_of(arena, bound);
    char *end = NULL;

    if (colon == NULL)
        return OTHER_PORT;
    long first = strtol(colon + 1, &end, 10);
    if (port < first || port > (*end == '-' ? strtol(end + 1, NULL, 10) : first))
        return OTHER_PORT;
    if (address != NULL && strcmp(host, address) == 0)
        return SAME_ADDRESS;
    return host[strspn(host, "*0.:")] == '\0' ? ANY_ADDRESS : OTHER_ADDRESS;
}

static const char *find_backend(struct arena *arena, const struct texts *lines, const char *address,
                                int64_t port)
{
    const char *backend = NULL, *found = NULL;
    enum fit fit = OTHER_PORT, best = OTHER_PORT;

    for (size_t i = 0; i <= lines->count; i++) {
        const struct texts words = texts_words(arena, texts_at(*lines, i), " \t,");
        const char *keyword = texts_at(words, 0);

        if (i == lines->count || starts_section(arena, keyword)) {
            if (fit >= best)
                found = fit > best || text_equals(found, backend) ? backend : NULL;
            best = MAX(best, fit);
            fit = OTHER_PORT;
        }
        if (starts_section(arena, keyword) || strcmp(keyword, "default_backend") == 0)
            backend = texts_at(words, 1);
        for (size_t j = 1; strcmp(keyword, "bind") == 0 && j < words.count; j++)
            fit = MAX(fit, fit_of(arena, words.items[j], address, port));
    }
    return best != OTHER_PORT ? found : NULL;
}

static void add_server(struct arena *arena, struct haproxy_checks *checks,
                       const struct texts *words, struct server_options options)
{
    bool is_template = strcmp(texts_at(*words, 0), "server") != 0;

    read_options(words, &options);
    texts_include(arena, &checks->hosts, host_of(arena, texts_at(*words, is_template ? 3 : 2)));
    if (!options.check || options.inter_ms == 0)
        return;
    checks->inter_ms =
        MAX(checks->inter_ms, options.downinter_ms != 0 ? options.downinter_ms : options.inter_ms);
    checks->fastinter_ms = MAX(checks->fastinter_ms,
                               options.fastinter_ms != 0 ? options.fastinter_ms : options.inter_ms);
    checks->rise = MAX(checks->rise, MAX(options.rise, 1));
}

struct haproxy_checks haproxy_checks_read(struct arena *arena, const struct texts *lines,
                                          const char *address, int64_t port)
{
    const char *backend = find_backend(arena, lines, address, port);
    struct haproxy_checks checks = {.backend = backend};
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

/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/render_gaps.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/reports/html/page.h"

void certificate_message_html(struct buffer *out, const char *message)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (char *rest = arena_strdup(arena, message); rest != NULL;) {
        page_printf(out, "%s", strsep(&rest, "`"));
        if (rest != NULL)
            page_printf(out, "<code>%s</code>", strsep(&rest, "`"));
    }
}

/* "integrity: n1: one thing: its cause" becomes "one thing; its cause (integrity, n1)". */
static const char *without_colons(struct arena *arena, const char *message)
{
    const char *clauses = "", *names = "";
    bool code = false;

    for (const char *at = message; *at != '\0'; at++) {
        code ^= *at == '`';
        if (code || strncmp(at, ": ", 2) != 0)
            continue;
        const char *before = arena_strndup(arena, message, (size_t) (at - message));
        if (strchr(before, ' ') != NULL)
            clauses = arena_printf(arena, "%s%s; ", clauses, before);
        else
            names = arena_printf(arena, "%s%s%s", names, names[0] == '\0' ? " (" : ", ", before);
        message = at + 2;
    }
    return arena_printf(arena, "%s%s%s%s", clauses, message, names, names[0] == '\0' ? "" : ")");
}

/* The reason of a part joins those of its scenarios. */
static void put_gap(struct arena *arena, const struct certificate *certificate,
                    const struct certified_gap *gap, struct buffer *out)
{
    const char *joined = arena_printf(arena, "; %s", gap->reason);
    bool explained = false;

    page_printf(out, "<li><strong>The %s %s</strong>%s", gap->kind, gap->name,
                gap->accepted ? " (accepted)" : "");
    EACH (scenario, certificate->scenarios) {
        if (strstr(joined, arena_printf(arena, "; %s: %s", scenario->name, scenario->reason)) ==
            NULL)
            continue;
        explained = true;
        page_printf(out, "<br>%s: ", scenario->name);
        certificate_message_html(out, without_colons(arena, scenario->reason));
    }
    if (!explained) {
        page_printf(out, "<br>");
        certificate_message_html(out, without_colons(arena, gap->reason));
    }
    page_printf(out, "\n");
}

/* Each omission once, with all scenarios that have it. */
static void put_omissions(struct arena *arena, const struct certificate *certificate,
                          struct buffer *out)
{
    OWNED_JSON json_t *scenarios = json_object();
    const struct values by_text = {scenarios};

    EACH (scenario, certificate->scenarios)
        EACH (text, scenario->not_evaluated) {
            const char *others = values_text(by_text, *text);

            json_object_set_new(scenarios, *text,
                                others == NULL ? json_string(scenario->name)
                                               : json_sprintf("%s, %s", others, scenario->name));
        }
    EACH_KEY (text, by_text) {
        page_printf(out, "<li>In %s: ", values_text(by_text, text));
        certificate_message_html(out, without_colons(arena, text));
        page_printf(out, "\n");
    }
}

void certificate_gaps_html(const struct certificate *certificate, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    page_printf(out, "<h2>Not tested</h2>\n<ul id=\"not-tested\">\n");
    EACH (gap, certificate->not_tested)
        put_gap(arena, certificate, gap, out);
    put_omissions(arena, certificate, out);
    page_printf(out, "<li>Any other failure, any other load, and what the "
                     "<a href=\"#limitations\">limitations</a> name.\n</ul>\n");
}

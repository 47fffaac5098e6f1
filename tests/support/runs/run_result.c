/* SPDX-License-Identifier: MIT */
#include "tests/support/runs/run_result.h"

#include <check.h>
#include <string.h>

#include "lib/base/owned.h"

struct result *run_result(struct arena *arena, struct run_builder *run)
{
    struct result *result = NULL;
    struct error err = {0};

    run_write(run);
    ck_assert_msg(result_evaluate(arena, run->folder, &result, &err) == STATUS_OK, "%s",
                  err.message);
    return result;
}

const char *run_report(const struct result *result, const struct report_format *format)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    format->render(result, false, &text);
    return arena_strdup(result->arena, buffer_text(&text));
}

static const char *squeezed(struct arena *arena, const char *text)
{
    char *copy = arena_alloc(arena, strlen(text) + 1), *end = copy;

    while (*text != '\0') {
        size_t blanks = strspn(text, " \n");

        *end++ = blanks > 0 ? ' ' : *text;
        text += blanks > 0 ? blanks : 1;
    }
    return copy;
}

bool has_words(const char *text, const char *part)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return strstr(squeezed(arena, text), squeezed(arena, part)) != NULL;
}

void expect_words(const char *text, const char *part)
{
    ck_assert_msg(has_words(text, part), "no \"%s\" in:\n%.3000s", part, text);
}

void run_end_with(struct run_builder *run, const char *outcome, const char *reason)
{
    json_t *end = run_find(run, "run.end");

    json_object_set_new(end, "outcome", json_string(outcome));
    json_object_set_new(end, "reason", json_string(reason));
}

void run_leave_table(struct run_builder *run)
{
    json_t *event = run_find_where(run, "residue", "node", "n3");

    json_object_set_new(event, "clean", json_false());
    json_object_set_new(event, "differences",
                        json_pack("[{s:s, s:s, s:s, s:s, s:n, s:s, s:b, s:s}]", "class", "nft",
                                  "change", "added", "key", "table inet ordeal_1", "what",
                                  "nft table inet ordeal_1", "before", "after", "{}", "ours", 1,
                                  "remedy", "nft delete table inet ordeal_1"));
}

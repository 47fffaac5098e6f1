/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/junit.h"

#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "orchestrator/base/exit_code.h"

/* --- cases ------------------------------------------------------------------------------------ */

static struct junit_case verdict_case(struct arena *arena, int exit_code, const char *message)
{
    struct junit_case verdict = {.name = "verdict",
                                 .type = arena_printf(arena, "exit code %d", exit_code),
                                 .message = arena_strdup(arena, message)};

    if (exit_code == EXIT_PASS || exit_code == EXIT_FAIL)
        verdict.outcome = exit_code == EXIT_PASS ? JUNIT_PASSED : JUNIT_FAILURE;
    return verdict;
}

struct junit_suite junit_of_exit_code(struct arena *arena, const char *name, int exit_code,
                                      const char *message)
{
    struct junit_suite suite = {name, 1, arena_alloc(arena, sizeof *suite.items)};

    suite.items[0] = verdict_case(arena, exit_code, message);
    return suite;
}

struct junit_suite junit_skipped(struct arena *arena, const char *name, const char *message)
{
    struct junit_suite suite = junit_of_exit_code(arena, name, EXIT_PASS, message);

    suite.items[0].outcome = JUNIT_SKIPPED;
    return suite;
}

static struct junit_case check_case(struct arena *arena, const struct result *result,
                                    const struct result_check *slot)
{
    static const enum junit_outcome outcomes[] = {[VERDICT_INCONCLUSIVE] = JUNIT_ERROR,
                                                  [VERDICT_PASS] = JUNIT_PASSED,
                                                  [VERDICT_FAIL] = JUNIT_FAILURE,
                                                  [VERDICT_SKIPPED] = JUNIT_SKIPPED};
    const struct check_result *found = &slot->result;

    if (result->verdict == RUN_REFUSED)
        return (struct junit_case){
            .name = slot->check->name, .outcome = JUNIT_SKIPPED, .message = "the run was refused"};
    return (struct junit_case){
        .name = slot->check->name,
        .outcome = outcomes[found->verdict],
        .type = verdict_name(found->verdict),
        .message = arena_strdup(arena, found->text),
        .detail = arena_printf(arena, "%s\nevidence: %s/%s\n", found->text, result->folder,
                               found->evidence == NULL ? "" : found->evidence)};
}

struct junit_suite junit_of_result(struct arena *arena, const struct result *result)
{
    struct junit_suite suite = {arena_strdup(arena, result->run->scenario.name), 1,
                                arena_array(arena, result->checks.count + 1, sizeof *suite.items)};
    OWNED_BUFFER struct buffer summary = BUFFER(REPORT_BYTES);

    report_summary.render(result, false, &summary);
    suite.items[0] = verdict_case(arena, result->exit_code, result->reason);
    suite.items[0].type = run_verdict_name(result->verdict);
    suite.items[0].detail = arena_strdup(arena, buffer_text(&summary));
    suite.items[0].seconds = in_ms(result->duration_ns) / 1000;
    EACH (slot, result->checks)
        if (slot->counts)
            suite.items[suite.count++] = check_case(arena, result, slot);
    return suite;
}

/* --- XML -------------------------------------------------------------------------------------- */

/* XML 1.0 cannot hold control characters, U+FFFE and U+FFFF at all, and a parser stops at them. */
static void put_text(struct buffer *out, const char *raw)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (const char *text = utf8_repair(arena_strdup(arena, raw)); *text != '\0'; text++) {
        const char *special = strchr("&<>\"", *text);
        static const char *const entities[] = {
            ['&'] = "&amp;", ['<'] = "&lt;", ['>'] = "&gt;", ['"'] = "&quot;"};

        if (special != NULL) {
            buffer_puts(out, entities[(unsigned char) *special]);
        } else if (strncmp(text, "\xEF\xBF\xBE", 3) == 0 || strncmp(text, "\xEF\xBF\xBF", 3) == 0) {
            buffer_puts(out, "?");
            text += 2;
        } else {
            bool control = (unsigned char) *text < ' ' && *text != '\n' && *text != '\t';
            buffer_append(out, control ? "?" : text, 1);
        }
    }
}

static void put_attribute(struct buffer *out, const char *name, const char *value)
{
    buffer_printf(out, " %s=\"", name);
    put_text(out, value);
    buffer_puts(out, "\"");
}

static void open_group(struct buffer *out, const char *element, const char *name,
                       const struct junit_suite *suites, size_t count)
{
    size_t totals[JUNIT_OUTCOMES] = {0}, tests = 0;
    double seconds = 0;

    for (size_t i = 0; i < count; i++) {
        tests += suites[i].count;
        EACH (one, suites[i]) {
            totals[one->outcome]++;
            seconds += one->seconds;
        }
    }
    buffer_printf(out, "<%s", element);
    put_attribute(out, "name", name);
    buffer_printf(
        out, " tests=\"%zu\" failures=\"%zu\" errors=\"%zu\" skipped=\"%zu\" time=\"%.3f\">\n",
        tests, totals[JUNIT_FAILURE], totals[JUNIT_ERROR], totals[JUNIT_SKIPPED], seconds);
}

static void put_case(struct buffer *out, const char *suite, const struct junit_case *one)
{
    static const char *const elements[] = {[JUNIT_ERROR] = "error",
                                           [JUNIT_FAILURE] = "failure",
                                           [JUNIT_SKIPPED] = "skipped",
                                           [JUNIT_PASSED] = "system-out"};

    buffer_puts(out, "    <testcase");
    put_attribute(out, "classname", suite);
    put_attribute(out, "name", one->name);
    buffer_printf(out, " time=\"%.3f\">\n      <%s", one->seconds, elements[one->outcome]);
    if (one->outcome != JUNIT_PASSED)
        put_attribute(out, "message", one->message);
    if (one->outcome == JUNIT_ERROR || one->outcome == JUNIT_FAILURE)
        put_attribute(out, "type", one->type);
    buffer_puts(out, ">");
    put_text(out, one->detail != NULL ? one->detail : one->message);
    buffer_printf(out, "</%s>\n    </testcase>\n", elements[one->outcome]);
}

void junit_render(struct buffer *out, const char *name, const struct junit_suite *suites,
                  size_t count)
{
    buffer_puts(out, "<?xml version=\"1.0\" encoding=\"UTF-8\"?>\n");
    open_group(out, "testsuites", name, suites, count);
    for (size_t i = 0; i < count; i++) {
        buffer_puts(out, "  ");
        open_group(out, "testsuite", suites[i].name, &suites[i], 1);
        EACH (one, suites[i])
            put_case(out, suites[i].name, one);
        buffer_puts(out, "  </testsuite>\n");
    }
    buffer_puts(out, "</testsuites>\n");
}

/* --- files ------------------------------------------------------------------------------------ */

enum status junit_write(const char *folder, const char *name, const struct junit_suite *suites,
                        size_t count, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    junit_render(&text, name, suites, count);
    return report_write_file(folder, report_junit.file, &text, err);
}

void junit_write_unfinished(const char *folder, const char *name, const char *message)
{
    struct junit_case verdict = {.name = "verdict", .type = "unfinished", .message = message};
    /* The caller reports a directory that cannot be written. */
    (void) junit_write(folder, name, &(struct junit_suite){name, 1, &verdict}, 1, NULL);
}

static void render(const struct result *result, bool, struct buffer *out)
{
    struct junit_suite suite = junit_of_result(result->arena, result);

    junit_render(out, suite.name, &suite, 1);
}

const struct report_format report_junit = {"junit", "junit.xml", render};

/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/report.h"

#include <errno.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/reports/junit.h"

const struct report_format *const *report_formats(void)
{
    static const struct report_format *const formats[] = {
        &report_summary,  &report_full, &report_json, &report_junit,
        &report_markdown, &report_html, NULL};

    return formats;
}

enum status report_write_file(const char *folder, const char *name, const struct buffer *text,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/%s", folder, name);

    if (text->overflow)
        return error_set(err, STATUS_FAILED, "could not write %s: the report is too large", path);
    return json_write_text(path, buffer_text(text), err);
}

static enum status write_all(const struct result *result, struct error *err)
{
    for (const struct report_format *const *format = report_formats(); *format != NULL; format++) {
        OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

        (*format)->render(result, false, &text);
        enum status status = report_write_file(result->folder, (*format)->file, &text, err);
        if (status != STATUS_OK) {
            error_hint(err,
                       "The run itself is complete. Free space or change the permissions of %s, "
                       "then run `ordeal report %s`.",
                       result->folder, quote_shell(result->arena, result->folder));
            return status;
        }
    }
    return STATUS_OK;
}

static enum status print(FILE *stream, const struct buffer *text, struct error *err)
{
    if ((fputs(buffer_text(text), stream) == EOF || fflush(stream) != 0) && errno != EPIPE)
        return error_system(err, "could not write the report to standard output");
    return STATUS_OK;
}

enum status report_print(const struct buffer *text, struct error *err)
{
    return print(stdout, text, err);
}

enum status report_show(const struct result *result, const struct report_format *format,
                        struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);
    bool color = terminal_has_color(STDOUT_FILENO);

    format->render(result, color, &text);
    /* only text.c writes colors, around text that it has made plain */
    color = color && strchr(buffer_text(&text), '\033') != NULL;
    return print(color ? terminal_unfiltered(stdout) : stdout, &text, err);
}

enum status report_deliver(const struct result *result, const struct report_format *printed,
                           struct error *err)
{
    enum status written = write_all(result, err);
    enum status shown = printed == NULL
                            ? STATUS_OK
                            : report_show(result, printed, written == STATUS_OK ? err : NULL);

    enum status status = written != STATUS_OK ? written : shown;

    if (status != STATUS_OK)
        junit_write_unfinished(result->folder, result->run->scenario.name,
                               "the report could not be written");
    return status;
}

/* SPDX-License-Identifier: MIT */
/*
 * Only the first line of a text is ever shown, and only if log_messages.c knows it. So no quote or
 * record is followed across lines, and a log may begin, end or be torn anywhere. A line without
 * a label is shown only if it is of a known program, or continues a traceback or an error of one.
 */
#include "lib/pg/log_filter.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/text.h"
#include "lib/data/log_time.h"
#include "lib/pg/log_messages.h"

#define DIGITS "0123456789"
#define CAPITALS "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
#define WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

enum { SQLSTATE_BYTES = 5, LEVEL_WITHIN = 80, TAG_WITHIN = 160, NESTED_MESSAGES = 4 };
enum { CSV_SESSION = 5, CSV_SEVERITY = 11, CSV_SQLSTATE, CSV_MESSAGE, CSV_INTERNAL_QUERY = 16 };
enum { CSV_QUERY = 19, CSV_COLUMNS = 26 };
enum { JOURNALD_LINE_BYTES = 48 * 1024 }; /* where it splits a line, by default */
enum writer {
    WROTE_SHOWN,
    WROTE_OMITTED,
    WROTE_PART,  /* of a line that journald split */
    WROTE_FRAME, /* of a traceback */
    WROTE_HEAD   /* of another program's message, whose further lines are indented */
};

static bool ends_in(const char *text, const char *end, const char *const *words)
{
    for (; *words != NULL; words++)
        if ((size_t) (end - text) >= strlen(*words) &&
            text_starts_with(end - strlen(*words), *words))
            return true;
    return false;
}

static void put_span(struct buffer *output, const char *text, const char *end)
{
    buffer_append(output, text, (size_t) (end - text));
}

/* --- labels and their texts ------------------------------------------------------------------- */

static bool is_english(const char *line, const char *colon)
{
    return ends_in(line, colon,
                   WORDS("LOG", "ERROR", "FATAL", "PANIC", "WARNING", "DETAIL", "HINT", "CONTEXT",
                         "STATEMENT", "LOCATION"));
}

/* "12:00:00 CET:  ", where log_line_prefix has an empty field after the time. */
static bool is_zone(const char *line, const char *word, const char *end)
{
    return word - line > 1 && isdigit((unsigned char) word[-2]) && end - word <= 4 &&
           ends_in(word, end, WORDS("T", "UTC")) && !is_english(word, end);
}

/* The colon of the first "ERROR:  ", "REQUÊTE :  " or "文:  "; or NULL. */
static const char *find_label(const char *line)
{
    for (const char *colon = line; (colon = strchr(colon, ':')) != NULL; colon++) {
        const char *end = colon - (colon > line && colon[-1] == ' '), *word = end;

        if (!text_starts_with(colon, ":  "))
            continue;
        while (word > line && (isupper((unsigned char) word[-1]) || !isascii(word[-1])))
            word--;
        if (end - word > 1 && !is_zone(line, word, end))
            return colon;
    }
    return NULL;
}

static enum log_text kind_of(const char *line, const char *label_end)
{
    if (ends_in(line, label_end, WORDS("STATEMENT", "QUERY")))
        return LOG_TEXT_SQL;
    if (ends_in(line, label_end,
                WORDS("FATAL", "FATALE", "FATALT", "ВАЖНО", "ФАТАЛЬНО", "치명적오류", "致命错误",
                      "ფატალური")))
        return LOG_TEXT_FATAL;
    return ends_in(line, label_end,
                   WORDS("LOCATION", "PANIC", "PANIK", "PANICO", "ПАНИКА", "ПАНІКА", "손상",
                         "比致命错误还过分的错误", "პანიკა"))
               ? LOG_TEXT_SERVER
               : LOG_TEXT_MESSAGE;
}

/* With log_error_verbosity = verbose, a message begins with its SQLSTATE. */
static const char *after_label(const char *colon)
{
    const char *text = colon + strlen(":  ");
    bool code = strspn(text, DIGITS CAPITALS) == SQLSTATE_BYTES &&
                isdigit((unsigned char) text[3]) && text_starts_with(text + SQLSTATE_BYTES, ": ");

    return code ? text + SQLSTATE_BYTES + 2 : text;
}

/* Returns whether all was shown. A text may quote another server, or run into the next message. */
static bool put_text(struct buffer *output, enum log_text kind, const char *text)
{
    size_t shown = log_message_shown(kind, text);

    for (int nested = 0; text[shown] == '\0'; nested++) {
        const char *colon = find_label(text);

        if (colon == NULL) {
            buffer_puts(output, text);
            return true;
        }
        put_span(output, text, after_label(colon));
        kind = kind_of(text, colon);
        text = after_label(colon);
        shown = nested < NESTED_MESSAGES ? log_message_shown(kind, text) : 0;
    }
    buffer_append(output, text, shown);
    buffer_puts(output, shown > 0 && text[shown - 1] != ' ' ? " " LOG_OMITTED : LOG_OMITTED);
    return false;
}

/* --- csvlog and jsonlog ----------------------------------------------------------------------- */

/* The closing quote, or the end of the line. `escape` is a quote in CSV and a backslash in JSON. */
static char *closing_quote(char *opening, char escape)
{
    char *at = opening + 1;

    for (; *at != '\0'; at++) {
        if (*at == escape && (escape == '"' ? at[1] == '"' : at[1] != '\0'))
            at++;
        else if (*at == '"')
            break;
    }
    return at;
}

static char *value_end(char *value, char escape)
{
    if (*value != '"')
        return value + strcspn(value, ",}\"");
    char *quote = closing_quote(value, escape);
    return quote + (*quote == '"');
}

/* Overwrites the string. */
static void put_string(struct buffer *output, enum log_text kind, char *string, char escape)
{
    *closing_quote(string, escape) = '\0';
    for (char *at = string; escape == '\\' && (at = strchr(at, '\\')) != NULL; at += 2) {
        if (at[1] == 'n' || at[1] == '\0') {
            *at = '\0';
            break;
        }
    }
    buffer_puts(output, "\"");
    put_text(output, kind, string + 1);
    buffer_puts(output, "\"");
}

/* A line within a value cannot pass for a record, because its quotes are doubled. */
static bool is_csv_record(char *line)
{
    if (strspn(line, DIGITS "-") != strlen("2000-01-01"))
        return false;
    for (int column = 0; column < CSV_MESSAGE; column++) {
        char *end = value_end(line, '"');

        if (*end != ',' || (column == CSV_SQLSTATE && end - line != SQLSTATE_BYTES) ||
            (column == CSV_SESSION && line[strspn(line, DIGITS "abcdef")] != '.') ||
            (column == 0 && memmem(line, (size_t) (end - line), ":  ", 3) != NULL))
            return false;
        line = end + 1;
    }
    size_t quotes = strspn(line, "\"");
    return quotes % 2 == 1 && line[quotes] != ',' && line[quotes] != '\0';
}

bool log_file_is_csv(const char *path, int fd)
{
    char start[LOG_FILTER_LINE_BYTES] = "";
    const char *name = strrchr(path, '/');

    return strstr(name != NULL ? name : path, ".csv") != NULL ||
           (pread(fd, start, sizeof start - 1, 0) > 0 && is_csv_record(start));
}

static void put_csv(struct buffer *output, char *value)
{
    enum log_text message = LOG_TEXT_MESSAGE;

    for (int column = 0; column < CSV_COLUMNS; column++) {
        char *end = value_end(value, '"');

        if (column == CSV_SEVERITY)
            message = kind_of(value, end);
        if (column < CSV_MESSAGE || column > CSV_QUERY || *value != '"')
            put_span(output, value, end);
        else if (column == CSV_QUERY || column == CSV_INTERNAL_QUERY)
            put_string(output, LOG_TEXT_SQL, value, '"');
        else
            put_string(output, column == CSV_MESSAGE ? message : LOG_TEXT_MESSAGE, value, '"');
        if (*end != ',')
            break;
        buffer_puts(output, ",");
        value = end + 1;
    }
    buffer_puts(output, "\n");
}

/* Ends at what PostgreSQL does not write. An unknown key's text counts as a message. */
static void put_json(struct buffer *output, char *line)
{
    const char *const *names =
        WORDS("\"timestamp\"", "\"user\"", "\"dbname\"", "\"remote_host\"", "\"session_id\"",
              "\"ps\"", "\"session_start\"", "\"vxid\"", "\"error_severity\"", "\"state_code\"",
              "\"func_name\"", "\"file_name\"", "\"application_name\"", "\"backend_type\"");
    enum log_text message = LOG_TEXT_MESSAGE;

    buffer_puts(output, "{");
    for (char *end = line; (end == line || *end == ',') && end[1] == '"';) {
        char *key = end + 1, *colon = value_end(key, '\\'), *value = colon + 1;

        if (*colon != ':' || strspn(value, "\"-" DIGITS) == 0)
            break;
        put_span(output, end == line ? key : end, value);
        end = value_end(value, '\\');
        if (text_starts_with(key, "\"error_severity\""))
            message = kind_of(value, end - 1);
        if (*value != '"' || ends_in(key, colon, names))
            put_span(output, value, end);
        else if (ends_in(key, colon, WORDS("\"statement\"", "\"internal_query\"")))
            put_string(output, LOG_TEXT_SQL, value, '\\');
        else
            put_string(output, text_starts_with(key, "\"message\"") ? message : LOG_TEXT_MESSAGE,
                       value, '\\');
    }
    buffer_puts(output, "}\n");
}

/* --- stderr, also through journald and syslog ------------------------------------------------- */

/* "Jan  1 12:00:00 host postgres[PID]: [7-PART] "; zero for what a line does not have. */
struct tag {
    size_t length;
    unsigned long pid, part;
};

static struct tag tag_of(const char *line)
{
    size_t bracket = strcspn(line, "[\t\"'");
    const char *label = find_label(line);
    char *end = NULL;

    if (!isalnum((unsigned char) *line) || line[bracket] != '[' || bracket > TAG_WITHIN ||
        line[bracket - 1] == ' ' || (label != NULL && label < line + bracket))
        return (struct tag){0};
    struct tag tag = {.pid = strtoul(line + bracket + 1, &end, 10)};
    if (!text_starts_with(end, "]: "))
        return (struct tag){0};
    end += strlen("]: ");
    tag.length = (size_t) (end - line);
    if (*end != '[' || strtoul(end + 1, &end, 10) == 0)
        return tag;
    unsigned long part = *end == '-' ? strtoul(end + 1, &end, 10) : 1;
    return text_starts_with(end, "] ") ? (struct tag){(size_t) (end - line) + 2, tag.pid, part}
                                       : tag;
}

static enum writer show(struct log_filter *filter, enum writer wrote, struct buffer *output)
{
    buffer_puts(output, filter->line);
    buffer_puts(output, "\n");
    filter->marked = false;
    return wrote;
}

static enum writer omit(struct log_filter *filter, struct buffer *output)
{
    if (!filter->marked)
        buffer_puts(output, LOG_OMITTED "\n");
    filter->marked = true;
    return WROTE_OMITTED;
}

/* "INFO: ", or a level after a time, a bracket or the start of a JSON object. */
static bool has_level(const char *text)
{
    bool has_prefix = log_line_begins(text, WORDS("#-#-#", "#/#/#", "#:#:#", "[", "{\""));

    for (const char *const *level = WORDS("INFO", "WARNING", "ERROR", "CRITICAL"); *level != NULL;
         level++) {
        const char *at = memmem(text, strnlen(text, LEVEL_WITHIN), *level, strlen(*level));

        if (at == NULL)
            continue;
        const char *after = at + strlen(*level);
        if (at == text ? text_starts_with(after, ": ")
                       : has_prefix && strchr(":]\" ", *after) != NULL)
            return true;
    }
    return false;
}

/* "etcd.EtcdConnectionFailed: No more machines" */
static bool is_exception(const char *text)
{
    size_t name = strspn(text, "abcdefghijklmnopqrstuvwxyz._" CAPITALS DIGITS);

    return text[name] == '\0' || text_starts_with(text + name, ": ");
}

/* WROTE_OMITTED for a line of an unknown form. */
static enum writer recognize(const struct log_filter *filter, const char *text, enum writer before)
{
    if (strchr(text, '\t') != NULL || strstr(text, "#011") != NULL)
        return WROTE_OMITTED;
    if (log_line_begins(text, WORDS("  File \"/", "  File \"<", "  File \"~\", line #")) ||
        (before == WROTE_FRAME && text_starts_with(text, "    ")))
        return WROTE_FRAME;
    if (*text == ' ')
        return before == WROTE_HEAD ? WROTE_HEAD : WROTE_OMITTED;
    if ((filter->of_manager && has_level(text)) ||
        log_line_begins(text, WORDS("ERROR: [#]: ", "P#  ERROR: ", "#-#-# #:#:#.# P#  ERROR: ")))
        return WROTE_HEAD;
    return log_line_is_of_program(text) ||
                   text_starts_with(text, "Traceback (most recent call last):") ||
                   (before == WROTE_FRAME && is_exception(text)) ||
                   ends_in(filter->line, text, WORDS(" systemd[1]: "))
               ? WROTE_SHOWN
               : WROTE_OMITTED;
}

/* `postgres --single` does not end its prompt's line, and Patroni quotes pg_rewind's output. */
static const char *after_lead(const char *text)
{
    while (text_starts_with(text, "backend> "))
        text += strlen("backend> ");
    return log_line_begins(text, WORDS("#-#-# #:#:#,# ~:  stderr=", "INFO:  stderr=pg_"))
               ? strchr(text, '=') + 1
               : text;
}

/* All before a label is shown, so capitals such as "ID:  " count only after a time. */
static bool is_label(const char *text, const char *colon)
{
    char prefix[LEVEL_WITHIN];

    if (is_english(text, colon) || kind_of(text, colon) != LOG_TEXT_MESSAGE || !isascii(colon[-1]))
        return true;
    snprintf(prefix, sizeof prefix, "%.*s", (int) (colon - text), text);
    for (char *slash = prefix; (slash = strchr(slash, '/')) != NULL;)
        *slash = ' '; /* only other programs write a date with slashes */
    return log_time_of(prefix).found;
}

/* A memory context is named after its statement, which may hold anything, also a label. */
static bool is_memory_context(const char *text, const char *label)
{
    const char *sizes = strstr(text, " total in ");

    return sizes != NULL && (label == NULL || sizes < label);
}

static enum writer put_plain(struct log_filter *filter, struct tag tag, enum writer before,
                             struct buffer *output)
{
    const char *start = filter->line + tag.length, *text = after_lead(start);
    const char *colon = find_label(text);

    if (is_memory_context(text, colon))
        return omit(filter, output);
    if (colon == NULL && tag.part == 0) {
        enum writer wrote = *text == '\0' ? WROTE_SHOWN : recognize(filter, text, before);
        return wrote != WROTE_OMITTED ? show(filter, wrote, output) : omit(filter, output);
    }
    if (colon == NULL || !is_label(text, colon))
        return omit(filter, output);
    if (tag.part > 1) { /* it may begin within a value, so what looks like a prefix is none */
        if (!ends_in(text, colon, WORDS("DETAIL")))
            return omit(filter, output);
        start = colon - strlen("DETAIL");
    }
    buffer_append(output, filter->line, tag.length);
    put_span(output, start, after_label(colon));
    bool all = put_text(output, kind_of(text, colon), after_label(colon));
    buffer_puts(output, "\n");
    filter->marked = false;
    return all ? WROTE_SHOWN : WROTE_OMITTED;
}

/* PostgreSQL indents further lines by a tab, which rsyslog and journalctl replace. */
static bool is_continuation(const struct log_filter *filter, const char *text, enum writer before)
{
    return *text == '\t' || text_starts_with(text, "#011") ||
           (filter->tagged && before != WROTE_HEAD && before != WROTE_FRAME &&
            text_starts_with(text, "        "));
}

static void put_line(struct log_filter *filter, struct buffer *output)
{
    char *line = filter->line;
    struct tag tag = tag_of(line);
    char *text = line + tag.length;
    uint8_t *writer = &filter->writers[tag.pid % LOG_FILTER_WRITERS];
    enum writer before = *writer;
    bool csv = tag.part == 0 && before != WROTE_PART && is_csv_record(text);
    bool json = tag.part == 0 && strstr(text, "\"error_severity\":") != NULL;

    filter->tagged = filter->tagged || tag.length > 0;
    if (filter->of_dcs) {
        if (strstr(text, " leader ") != NULL && strstr(text, " at term ") != NULL)
            buffer_printf(output, "%s\n", line);
    } else if (csv) {
        filter->csv = true;
        put_csv(output, text);
    } else if (filter->csv || before == WROTE_PART) {
        *writer = WROTE_OMITTED;
    } else if (is_continuation(filter, text, before)) {
        if (before != WROTE_OMITTED)
            *writer = omit(filter, output);
    } else if (json && *text == '{') {
        put_json(output, text);
        filter->marked = false;
        *writer = WROTE_OMITTED;
    } else {
        *writer = json ? omit(filter, output) : put_plain(filter, tag, before, output);
    }
    if (filter->length >= JOURNALD_LINE_BYTES && tag.length > 0)
        *writer = WROTE_PART;
}

/* --- lines ------------------------------------------------------------------------------------ */

void log_filter_end(struct log_filter *filter, struct buffer *output)
{
    bool cut = filter->length > LOG_FILTER_LINE_BYTES;
    size_t length = cut ? LOG_FILTER_LINE_BYTES : filter->length;
    /* half of a secret would not be redacted */
    char *blank = cut ? memrchr(filter->line, ' ', length) : NULL;

    *(blank != NULL ? blank + 1 : filter->line + length) = '\0';
    if (filter->length > 0)
        put_line(filter, output);
    filter->length = 0;
}

void log_filter_add(struct log_filter *filter, const char *bytes, size_t length,
                    struct buffer *output)
{
    for (size_t i = 0; i < length; i++) {
        if (bytes[i] == '\n' || bytes[i] == '\0')
            log_filter_end(filter, output);
        else if (filter->length < LOG_FILTER_LINE_BYTES)
            filter->line[filter->length++] = bytes[i];
        else
            filter->length++;
        if (bytes[i] == '\0') /* a crash left a hole, which may end within a statement */
            filter->writers[0] = WROTE_OMITTED;
    }
}

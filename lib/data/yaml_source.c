/* SPDX-License-Identifier: MIT */
#include "lib/data/yaml_source.h"

#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"

enum { FILE_MAX = 1024 * 1024, DIRECTIVES_MAX = 100 };

/* ---- encodings ---- */

static enum status read_bytes(const char *path, struct buffer *bytes, struct error *err)
{
    OWNED_FILE FILE *file = fopen(path, "re");
    char block[16384];
    size_t count;

    if (file == NULL)
        return error_system(err, "could not open %s", path);
    while (!bytes->overflow && (count = fread(block, 1, sizeof block, file)) > 0)
        buffer_append(bytes, block, count);
    if (ferror(file))
        return error_system(err, "could not read %s", path);
    if (bytes->overflow)
        return error_set(err, STATUS_INVALID, "%s is larger than %d bytes", path, FILE_MAX);
    return STATUS_OK;
}

static bool begins_with(const struct buffer *bytes, const char *start, size_t length)
{
    return bytes->length >= length && memcmp(buffer_text(bytes), start, length) == 0;
}

static void append_utf8(struct buffer *text, uint32_t code)
{
    static const unsigned char leads[] = {0x00, 0xc0, 0xe0, 0xf0};
    size_t last = code < 0x80 ? 0 : code < 0x800 ? 1 : code < 0x10000 ? 2 : 3;
    unsigned char bytes[4];

    for (size_t i = last; i > 0; i--, code >>= 6)
        bytes[i] = (unsigned char) (0x80 | (code & 0x3f));
    bytes[0] = (unsigned char) (leads[last] | code);
    buffer_append(text, bytes, last + 1);
}

static uint32_t unit_at(const struct buffer *bytes, size_t offset, bool big_endian)
{
    const unsigned char *at = (const unsigned char *) buffer_text(bytes) + offset;

    if (offset + 2 > bytes->length)
        return 0;
    return (uint32_t) at[!big_endian] << 8 | at[big_endian];
}

/* Half a unit and half a surrogate pair become characters that libyaml refuses at their place. */
static void append_utf16(struct buffer *text, const struct buffer *bytes, bool big_endian)
{
    for (size_t i = 0; i < bytes->length; i += 2) {
        uint32_t code = unit_at(bytes, i, big_endian), next = unit_at(bytes, i + 2, big_endian);

        if ((code & 0xfc00) == 0xd800 && (next & 0xfc00) == 0xdc00) {
            code = 0x10000 + ((code & 0x3ff) << 10) + (next & 0x3ff);
            i += 2;
        }
        append_utf8(text, code);
    }
}

/* As YAML 1.2 detects the encoding: by the byte order mark, or by a first character in ASCII. */
static void append_decoded(struct buffer *text, const struct buffer *bytes)
{
    const char *start = buffer_text(bytes);

    if (begins_with(bytes, "\xfe\xff", 2) || (bytes->length >= 2 && start[0] == '\0'))
        append_utf16(text, bytes, true);
    else if (begins_with(bytes, "\xff\xfe", 2) || (bytes->length >= 2 && start[1] == '\0'))
        append_utf16(text, bytes, false);
    else
        buffer_append(text, start, bytes->length);
    if (begins_with(text, "\xef\xbb\xbf", 3))
        buffer_consume(text, 3);
}

/* YAML allows tabs on an empty line and before a comment; libyaml does not. */
static void replace_idle_tabs(struct buffer *text)
{
    for (size_t at = 0; at < text->length; at += strcspn(text->data + at, "\r\n") + 1) {
        size_t blanks = strspn(text->data + at, " \t");

        if (strchr("#\r\n", text->data[at + blanks]) != NULL)
            memset(text->data + at, ' ', blanks);
    }
}

/* libyaml compares each of them with all before it. */
static bool has_many_directives(const struct buffer *text)
{
    size_t count = 0;

    for (const char *at = buffer_text(text); (at = strchr(at, '%')) != NULL; at++)
        count += strncmp(at, "%TAG", 4) == 0;
    return count > DIRECTIVES_MAX;
}

enum status yaml_source_read(const char *path, struct buffer *ret_text, struct error *err)
{
    OWNED_BUFFER struct buffer bytes = BUFFER(FILE_MAX);
    enum status status = read_bytes(path, &bytes, err);

    *ret_text = BUFFER(2 * FILE_MAX);
    if (status != STATUS_OK)
        return status;
    if (begins_with(&bytes, "\xff\xfe\0\0", 4) || begins_with(&bytes, "\0\0\xfe\xff", 4))
        return error_set(err, STATUS_INVALID, "%s is encoded in UTF-32; save it as UTF-8", path);
    append_decoded(ret_text, &bytes);
    replace_idle_tabs(ret_text);
    if (has_many_directives(ret_text))
        return error_set(err, STATUS_INVALID, "%s has more than %d %%TAG directives", path,
                         DIRECTIVES_MAX);
    return STATUS_OK;
}

/* ---- errors ---- */

static bool is_continuation(char byte)
{
    return ((unsigned char) byte & 0xc0) == 0x80;
}

static struct yaml_node place_of(const char *text, size_t offset)
{
    struct yaml_node place = {.line = 1, .column = 1};

    for (size_t i = 0; i < offset; i++) {
        if (text[i] == '\n' || (text[i] == '\r' && text[i + 1] != '\n'))
            place = (struct yaml_node){.line = place.line + 1, .column = 1};
        else
            place.column += !is_continuation(text[i]);
    }
    return place;
}

/* For these, libyaml has an offset in bytes but no line. */
static void complain_byte(const char *text, const yaml_parser_t *parser, struct yaml_errors *errors)
{
    size_t offset = parser->problem_offset;

    if (strstr(parser->problem, "trailing") != NULL)
        for (offset--; offset > 0 && is_continuation(text[offset]);)
            offset--;
    struct yaml_node place = place_of(text, offset);
    if (strstr(parser->problem, "control") != NULL)
        yaml_complain(errors, &place, "control character U+%04X is not allowed",
                      (unsigned) parser->problem_value);
    else
        yaml_complain(errors, &place,
                      "byte 0x%02X is not valid UTF-8; save the file as UTF-8, not as "
                      "Windows-1252 or Latin-1",
                      (unsigned char) text[offset]);
}

static const char *line_at(struct arena *arena, const char *text, size_t index)
{
    for (; index > 0 && *text != '\0'; text++)
        index -= *text == '\n' || (*text == '\r' && text[1] != '\n');
    return arena_strndup(arena, text, strcspn(text, "\r\n"));
}

static char character_at(const char *line, size_t column)
{
    for (; column > 0 && *line != '\0'; line++)
        column -= !is_continuation(line[1]);
    return *line;
}

/* "{node}" or "${HOME}". */
static bool has_placeholder(const char *line)
{
    while ((line = strchr(line, '{')) != NULL) {
        size_t length = strcspn(++line, "{}:, ");

        if (length > 0 && line[length] == '}')
            return true;
    }
    return false;
}

static const char *likely_cause(struct arena *arena, const char *line, const yaml_parser_t *parser)
{
    static const char *const causes[][2] = {
        {"mapping values are not allowed",
         "; check the indentation, and quote a value that contains a colon"},
        {"could not find expected ':'", "; a key is followed by a colon and a space"},
        {"unknown escape", "; put text with backslashes in single quotes"},
        {"alphabetic or numeric", "; quote a value that begins with * or &"},
        {"expected key", "; check the indentation and the quotes"},
        {"expected '-'", "; check the indentation"},
    };
    char found = character_at(line, parser->problem_mark.column);

    if (found == '\t' || memchr(line, '\t', strspn(line, " \t")) != NULL)
        return "; this line has a tab, and YAML is indented with spaces";
    if (strstr(line, YAML_NO_BREAK_SPACE) != NULL)
        return "; " YAML_NO_BREAK_SPACE_FOUND;
    if (strstr(parser->problem, "cannot start any token") != NULL)
        return arena_printf(arena, "; quote a value that begins with %c", found);
    if (has_placeholder(line))
        return "; quote a value that contains braces, such as \"{node}\"";
    for (size_t i = 0; i < countof(causes); i++)
        if (strstr(parser->problem, causes[i][0]) != NULL)
            return causes[i][1];
    return "";
}

static void complain_syntax(const char *text, const yaml_parser_t *parser,
                            struct yaml_errors *errors)
{
    const char *context = parser->context != NULL ? parser->context : "";
    bool unclosed = strstr(context, "quoted scalar") != NULL &&
                    strstr(parser->problem, "found unexpected") != NULL;
    /* these two are noticed on a later line than the one to correct */
    yaml_mark_t mark = unclosed || strstr(context, "simple key") != NULL ? parser->context_mark
                                                                         : parser->problem_mark;
    struct yaml_node place = {.line = (int) mark.line + 1, .column = (int) mark.column + 1};

    if (unclosed)
        yaml_complain(errors, &place, "the closing quote is missing");
    else
        yaml_complain(errors, &place, "%s%s", parser->problem,
                      likely_cause(errors->arena, line_at(errors->arena, text, mark.line), parser));
}

/* After a colon it joins key and value, and libyaml fails only on a later line. */
static void complain_space(const char *text, const char *space, struct yaml_errors *errors)
{
    struct yaml_node place = place_of(text, (size_t) (space - text));

    yaml_complain(errors, &place, "%s", YAML_NO_BREAK_SPACE_FOUND);
}

void yaml_source_complain(const struct buffer *text, const yaml_parser_t *parser,
                          struct yaml_errors *errors)
{
    const char *glued = strstr(buffer_text(text), ":" YAML_NO_BREAK_SPACE);

    if (parser->problem == NULL)
        yaml_complain(errors, NULL, "could not parse the file");
    else if (parser->error == YAML_READER_ERROR)
        complain_byte(buffer_text(text), parser, errors);
    else if (glued != NULL)
        complain_space(buffer_text(text), glued + 1, errors);
    else
        complain_syntax(buffer_text(text), parser, errors);
}

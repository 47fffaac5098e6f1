/* SPDX-License-Identifier: MIT */
#include "topologies/archive/s3/s3_xml.h"

#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/buffer.h"

struct parser {
    struct arena *arena;
    const char *at;
    struct xml_element *open; /* the innermost element that has not ended */
    struct buffer text;       /* since the last tag */
};

static bool take(struct parser *parser, const char *literal)
{
    if (strncmp(parser->at, literal, strlen(literal)) != 0)
        return false;
    parser->at += strlen(literal);
    return true;
}

static bool skip_past(struct parser *parser, const char *literal)
{
    const char *found = strstr(parser->at, literal);

    if (found != NULL)
        parser->at = found + strlen(literal);
    return found != NULL;
}

static bool read_cdata(struct parser *parser)
{
    const char *begin = parser->at;

    if (!skip_past(parser, "]]>"))
        return false;
    buffer_append(&parser->text, begin, (size_t) (parser->at - begin) - strlen("]]>"));
    return true;
}

static bool read_code_point(struct parser *parser)
{
    static const unsigned char leading[] = {0x00, 0xc0, 0xe0, 0xf0};
    int base = take(parser, "x") ? 16 : 10;
    char *end = NULL;
    long code = strtol(parser->at, &end, base);
    size_t following = (size_t) (code >= 0x80) + (code >= 0x800) + (code >= 0x10000);
    unsigned char utf8[4];

    if (*end != ';' || code <= 0 || code > 0x10ffff)
        return false;
    for (size_t i = following; i > 0; i--, code >>= 6)
        utf8[i] = (unsigned char) (0x80 | (code & 0x3f));
    utf8[0] = (unsigned char) (leading[following] | code);
    buffer_append(&parser->text, utf8, following + 1);
    parser->at = end + 1;
    return true;
}

static bool read_entity(struct parser *parser)
{
    static const char *const entities[][2] = {
        {"lt;", "<"}, {"gt;", ">"}, {"amp;", "&"}, {"quot;", "\""}, {"apos;", "'"}};

    for (size_t i = 0; i < countof(entities); i++)
        if (take(parser, entities[i][0])) {
            buffer_puts(&parser->text, entities[i][1]);
            return true;
        }
    return take(parser, "#") && read_code_point(parser);
}

static const char *read_name(struct parser *parser)
{
    size_t length = strcspn(parser->at, " \t\r\n/><");
    const char *name = arena_strndup(parser->arena, parser->at, length);
    const char *colon = strchr(name, ':');

    parser->at += length;
    return colon != NULL ? colon + 1 : name;
}

/* The value of an attribute may contain ">". */
static bool skip_attributes(struct parser *parser)
{
    for (;;) {
        parser->at += strcspn(parser->at, "\"'>");
        if (take(parser, ">"))
            return true;
        const char quote[] = {*parser->at, '\0'};
        if (*quote == '\0' || !take(parser, quote) || !skip_past(parser, quote))
            return false;
    }
}

static void close_element(struct parser *parser)
{
    parser->open->text = arena_strdup(parser->arena, buffer_text(&parser->text));
    parser->open = parser->open->parent;
    buffer_reset(&parser->text);
}

static bool read_start_tag(struct parser *parser)
{
    struct xml_element *parent = parser->open;
    struct xml_element *element = arena_alloc(parser->arena, sizeof *element);

    *element = (struct xml_element){.name = read_name(parser), .parent = parent};
    if (*element->name == '\0' || *element->name == '!' || !skip_attributes(parser))
        return false;
    *(parent->last_child != NULL ? &parent->last_child->next : &parent->first_child) = element;
    parser->open = parent->last_child = element;
    buffer_reset(&parser->text);
    if (parser->at[-2] == '/')
        close_element(parser);
    return true;
}

static bool read_end_tag(struct parser *parser)
{
    if (parser->open->parent == NULL || strcmp(read_name(parser), parser->open->name) != 0)
        return false;
    close_element(parser);
    return skip_past(parser, ">");
}

static bool read_next(struct parser *parser)
{
    if (take(parser, "<?"))
        return skip_past(parser, "?>");
    if (take(parser, "<!--"))
        return skip_past(parser, "-->");
    if (take(parser, "<![CDATA["))
        return read_cdata(parser);
    if (take(parser, "</"))
        return read_end_tag(parser);
    if (take(parser, "<"))
        return read_start_tag(parser);
    if (take(parser, "&"))
        return read_entity(parser);
    buffer_append(&parser->text, parser->at++, 1);
    return true;
}

const struct xml_element *xml_parse(struct arena *arena, const char *document)
{
    struct xml_element *top = arena_alloc(arena, sizeof *top);
    struct parser parser = {
        .arena = arena, .at = document, .open = top, .text = BUFFER(strlen(document))};
    bool valid = true;

    while (valid && *parser.at != '\0')
        valid = read_next(&parser);
    buffer_done(&parser.text);
    return valid && parser.open == top && top->first_child == top->last_child ? top->first_child
                                                                              : NULL;
}

const char *xml_child_text(const struct xml_element *element, const char *name)
{
    for (const struct xml_element *child = element != NULL ? element->first_child : NULL;
         child != NULL; child = child->next)
        if (strcmp(child->name, name) == 0)
            return child->text;
    return NULL;
}

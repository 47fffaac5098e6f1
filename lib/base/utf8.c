/* SPDX-License-Identifier: MIT */
#include "lib/base/utf8.h"

#include <stdint.h>
#include <stdio.h>
#include <string.h>

static bool continues(char byte)
{
    return (byte & 0xC0) == 0x80;
}

/* In bytes; 0 for an overlong form, a surrogate, or anything else that is no character. */
static size_t character_length(const char *text)
{
    static const uint32_t lowest[] = {[2] = 0x80, [3] = 0x800, [4] = 0x10000};
    unsigned char first = (unsigned char) text[0];

    if (first < 0x80)
        return 1;
    if (first < 0xC0 || first > 0xF4)
        return 0;
    size_t length = first < 0xE0 ? 2 : first < 0xF0 ? 3 : 4;
    uint32_t code = first & (0x7FU >> length);
    for (size_t i = 1; i < length; i++) {
        if (!continues(text[i]))
            return 0;
        code = code << 6 | (text[i] & 0x3FU);
    }
    return code < lowest[length] || code > 0x10FFFF || (code >= 0xD800 && code <= 0xDFFF) ? 0
                                                                                          : length;
}

char *utf8_repair(char *text)
{
    for (char *at = text; *at != '\0';) {
        size_t length = character_length(at);

        if (length == 0)
            *at = '?';
        at += length;
    }
    return text;
}

void utf8_format(char *text, size_t size, const char *format, va_list args)
{
    int needed = vsnprintf(text, size, format, args);

    if (needed >= 0 && (size_t) needed >= size) {
        size_t end = size - sizeof "...";
        const char *space = memrchr(text + end / 2, ' ', end - end / 2);

        if (space != NULL)
            end = (size_t) (space + 1 - text);
        while (end > 0 && continues(text[end]))
            end--;
        memcpy(text + end, "...", sizeof "...");
    }
    utf8_repair(text);
}

void utf8_print(char *text, size_t size, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    utf8_format(text, size, format, args);
    va_end(args);
}

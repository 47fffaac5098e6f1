/* SPDX-License-Identifier: MIT */
#include "orchestrator/reports/html/page.h"

#include <assert.h>
#include <ctype.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <openssl/sha.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "orchestrator/base/exit_code.h"

static const char page_css[] = {
#embed "page.css"
    , 0};

/* --- text ------------------------------------------------------------------------------------- */

static void put_character(struct buffer *out, unsigned char character)
{
    static const char *const entities[] = {
        ['"'] = "&quot;", ['&'] = "&amp;", ['\''] = "&#39;", ['<'] = "&lt;", ['>'] = "&gt;"};

    if (character <= '>' && entities[character] != NULL)
        buffer_puts(out, entities[character]);
    else if ((character < ' ' && character != '\n' && character != '\t') || character == 0x7F)
        buffer_puts(out, "?");
    else
        buffer_append(out, &character, 1);
}

static void put_text(struct buffer *out, const char *raw)
{
    OWNED_BUFFER struct buffer copy = BUFFER(out->maximum);

    buffer_puts(&copy, raw == NULL ? "" : raw);
    out->overflow |= copy.overflow;
    if (copy.length == 0)
        return;
    for (const char *text = utf8_repair(copy.data); *text != '\0'; text++)
        put_character(out, (unsigned char) *text);
}

static bool skip(const char **format, const char *conversion)
{
    bool found = strncmp(*format, conversion, strlen(conversion)) == 0;

    *format += found ? strlen(conversion) : 0;
    return found;
}

static void put_real(struct buffer *out, const char **format, va_list *args)
{
    const char *spec = *format;

    assert(spec[1] == '.' && spec[2] != '\0' && spec[3] == 'f');
    int decimals = spec[2] == '*' ? va_arg(*args, int) : spec[2] - '0';
    buffer_printf(out, "%.*f", decimals, va_arg(*args, double));
    *format += strlen("%.*f");
}

static void put_conversion(struct buffer *out, const char **format, va_list *args)
{
    if (skip(format, "%s"))
        put_text(out, va_arg(*args, const char *));
    else if (skip(format, "%d"))
        buffer_printf(out, "%d", va_arg(*args, int));
    else if (skip(format, "%zu"))
        buffer_printf(out, "%zu", va_arg(*args, size_t));
    else if (skip(format, "%" PRId64))
        buffer_printf(out, "%" PRId64, va_arg(*args, int64_t));
    else if (skip(format, "%%"))
        buffer_puts(out, "%");
    else
        put_real(out, format, args);
}

void page_printf(struct buffer *out, const char *format, ...)
{
    va_list args;

    va_start(args, format);
    while (*format != '\0') {
        size_t plain = strcspn(format, "%");

        buffer_append(out, format, plain);
        format += plain;
        if (*format == '%')
            put_conversion(out, &format, &args);
    }
    va_end(args);
}

/* "<" occurs only within strings, where "</script" or "<!--" would change where the element ends.
 */
static int put_json(const char *text, size_t length, void *out)
{
    for (const char *less; (less = memchr(text, '<', length)) != NULL; text = less + 1) {
        buffer_append(out, text, (size_t) (less - text));
        buffer_puts(out, "\\u003c");
        length -= (size_t) (less - text) + 1;
    }
    buffer_append(out, text, length);
    return 0;
}

void page_json(struct buffer *out, const char *id, const json_t *json)
{
    page_printf(out, "<script type=\"application/json\" id=\"%s\">", id);
    if (json_dump_callback(json, put_json, out, JSON_COMPACT | JSON_REAL_PRECISION(10)) != 0)
        buffer_puts(out, "null");
    buffer_puts(out, "</script>\n");
}

/* --- the frame -------------------------------------------------------------------------------- */

static void put_script_hash(struct buffer *out, const char *script)
{
    unsigned char hash[SHA256_DIGEST_LENGTH], base64[2 * SHA256_DIGEST_LENGTH];

    SHA256((const unsigned char *) script, strlen(script), hash);
    EVP_EncodeBlock(base64, hash, sizeof hash);
    buffer_printf(out, " 'sha256-%s'", (const char *) base64);
}

static void put_policy(struct buffer *out, const char *const *scripts)
{
    buffer_puts(out, "<meta http-equiv=\"Content-Security-Policy\" content=\"default-src 'none'; "
                     "base-uri 'none'; form-action 'none'; img-src data:; "
                     "style-src 'unsafe-inline'");
    if (scripts != NULL)
        buffer_puts(out, "; script-src");
    for (; scripts != NULL && *scripts != NULL; scripts++)
        put_script_hash(out, *scripts);
    buffer_puts(out, "\">\n");
}

/* Without an icon, a browser asks the page's server for one. */
void page_begin(struct buffer *out, const struct page *page)
{
    buffer_puts(out, "<!DOCTYPE html>\n<html lang=\"en\">\n<head>\n<meta charset=\"utf-8\">\n");
    put_policy(out, page->scripts);
    if (page->refresh_seconds > 0)
        buffer_printf(out, "<meta http-equiv=\"refresh\" content=\"%u\">\n", page->refresh_seconds);
    page_printf(out,
                "<meta name=\"viewport\" content=\"width=device-width, initial-scale=1\">\n"
                "<link rel=\"icon\" href=\"data:,\">\n<title>%s</title>\n",
                page->title);
    buffer_printf(out, "<style>\n%s%s</style>\n</head>\n<body>\n<main>\n", page_css,
                  page->style == NULL ? "" : page->style);
}

void page_end(struct buffer *out, const struct page *page)
{
    buffer_puts(out, "</main>\n");
    for (const char *const *script = page->scripts; script != NULL && *script != NULL; script++)
        buffer_printf(out, "<script>%s</script>\n", *script);
    buffer_puts(out, "</body>\n</html>\n");
}

/* --- parts ------------------------------------------------------------------------------------ */

void page_link(struct buffer *out, const char *path, const char *text)
{
    buffer_puts(out, "<a href=\"./");
    for (; *path != '\0'; path++)
        if (isalnum((unsigned char) *path) || strchr("/.-_", *path) != NULL)
            buffer_append(out, path, 1);
        else
            buffer_printf(out, "%%%02X", (unsigned char) *path);
    page_printf(out, "\">%s</a>", text);
}

void page_heading(struct buffer *out, const char *id, const char *title)
{
    page_printf(out, "<h2 id=\"%s\">%s</h2>\n", id, title);
}

void page_figure(struct buffer *out, enum tone tone, const char *name, const char *value,
                 const char *remark)
{
    page_printf(out, "<div class=\"%s\"><dt>%s</dt><dd>%s</dd><dd>%s</dd></div>\n",
                tone == TONE_NEUTRAL ? "" : tone_name(tone), name, value, remark);
}

void page_fact(struct buffer *out, const char *label, const char *words)
{
    if (label[0] != '\0')
        page_printf(out, "<dt>%s</dt>", label);
    page_printf(out, "<dd>%s</dd>\n", words);
}

enum tone tone_of_exit_code(int exit_code)
{
    if (exit_code == EXIT_FAIL || exit_code == EXIT_NOT_RECOVERED)
        return TONE_FAIL;
    return exit_code == EXIT_PASS ? TONE_PASS : TONE_WARN;
}

const char *tone_name(enum tone tone)
{
    static const char *const names[] = {[TONE_NEUTRAL] = "neutral",
                                        [TONE_PASS] = "pass",
                                        [TONE_FAIL] = "fail",
                                        [TONE_WARN] = "warn"};

    return names[tone];
}

void page_verdict(struct buffer *out, enum tone tone, const char *verdict, const char *title,
                  const char *reason)
{
    page_printf(out,
                "<header class=\"verdict %s\">\n<h1><strong>%s</strong> <span>%s</span></h1>\n"
                "<p class=\"reason\">%s</p>\n</header>\n",
                tone_name(tone), verdict, title, reason);
}

void page_badge(struct buffer *out, enum tone tone, const char *verdict)
{
    page_printf(out, "<span class=\"badge %s\">%s</span>", tone_name(tone), verdict);
}

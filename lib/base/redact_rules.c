/* SPDX-License-Identifier: MIT */
/*
 * Secrets that their context gives away. Each rule passes over the text once. Many matches may ask
 * for the end of the same word or message, so a pass remembers its last search of each kind, and a
 * mark costs the same whatever its length. That keeps the time linear.
 */
#include <ctype.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/redact_internal.h"

enum { MD5_DIGITS = 32, AWS_KEY_CHARACTERS = 16, NAME_SIZE = 128, KEY_LINES = 200 };

#define BLANKS " \t\r\n"
#define QUOTES "'\"$"

struct search {
    const char *from, *found;
};

struct quotes {
    const char *from, *last;
    bool odd; /* their number between `from` and the end of the message */
};

struct pass {
    struct redact_marks *marks;
    struct search message, line, word;
    struct quotes quotes[sizeof QUOTES - 1];
    const char *done; /* for a rule that has nothing more to find before this */
    bool suspects;
};

/* --- the extent of a value -------------------------------------------------------------------- */

static bool is_in(const char *set, char character)
{
    return character != '\0' && strchr(set, character) != NULL;
}

static const char *find(struct search *last, const char *from, const char *(*end_of)(const char *) )
{
    if (last->from == NULL || from < last->from || from > last->found)
        *last = (struct search){from, end_of(from)};
    return last->found;
}

static const char *end_of_word(const char *text)
{
    while (*text != '\0' && !is_in(BLANKS, *text))
        text += text[0] == '\\' && text[1] != '\0' && text[1] != '\n' ? 2 : 1;
    return text;
}

static const char *end_of_line(const char *text)
{
    return strchrnul(text, '\n');
}

/* PostgreSQL continues a message on lines that begin with a tab. */
static const char *end_of_message(const char *text)
{
    const char *end = strchrnul(text, '\n');

    while (end[0] == '\n' && end[1] == '\t')
        end = strchrnul(end + 1, '\n');
    return end;
}

/*
 * Quotes nest and are escaped differently in SQL, conninfo, CSV and JSON. So a quoted value is
 * taken to reach to the last such quote of the message, or to its end if quotes do not pair up.
 */
static void quoted(struct pass *pass, const char *value, char quote)
{
    const char *end = find(&pass->message, value, end_of_message);
    struct quotes *quotes = &pass->quotes[strcspn(QUOTES, (char[]){quote, '\0'})];

    if (quotes->from == NULL || value < quotes->from || value > quotes->last) {
        *quotes = (struct quotes){.from = value, .last = value};
        for (const char *at = value; at < end; at++)
            if (*at == quote)
                *quotes = (struct quotes){value, at, !quotes->odd};
    }
    for (; quotes->from < value; quotes->from++)
        quotes->odd ^= *quotes->from == quote;
    redact_mark(pass->marks, value, quotes->odd ? end : quotes->last + 1);
    pass->marks->may_go_on = true;
}

/* The quote that opens a value: 'x', "x", \"x\", E'x', U&'x', b'x', $$x$$; 0 if there is none. */
static char opening_quote(const char *value)
{
    size_t prefix = strspn(value, "\\EeUub&");

    if (prefix <= 2 && (value[prefix] == '\'' || value[prefix] == '"'))
        return value[prefix];
    return *value == '$' ? '$' : '\0';
}

static void one_value(struct pass *pass, const char *value)
{
    if (opening_quote(value) != '\0')
        quoted(pass, value, opening_quote(value));
    else
        redact_mark(pass->marks, value, find(&pass->word, value, end_of_word));
}

/* --- credentials ------------------------------------------------------------------------------ */

/* What follows an option, also in a list such as ['--password', 'x']; NULL if nothing does. */
static const char *next_argument(const char *after)
{
    after += strspn(after, "\\\"'");
    after += *after == ',';
    const char *value = after + strspn(after, " \t");
    return (value > after || after[-1] == ',') && *value != '-' ? value : NULL;
}

/* curl -u user:password */
static void login(struct pass *pass, const char *value)
{
    if (value == NULL || value < pass->done)
        return;
    pass->done = value + strcspn(value, ":" BLANKS);
    if (*pass->done == ':')
        one_value(pass, is_in("'\"", *value) ? value : pass->done + 1);
}

/* A text may pass twice. Then what follows NAME="[redacted]" in a list is no part of the value. */
static bool is_redacted(const char *value)
{
    static const char done[] = "\"" REDACTED "\"";

    return strncmp(value, done, strlen(done)) == 0 && !is_in(QUOTES, value[strlen(done)]);
}

/* NAME=VALUE, NAME: VALUE, "NAME": VALUE and --NAME VALUE */
static void named(struct pass *pass, const char *name, size_t length)
{
    const char *after = name + length, *sign = after + strspn(after, "\\\"'"), *value = NULL;
    char before = (char) (name > pass->marks->text ? name[-1] : ' ');

    sign += strspn(sign, " \t");
    /* a colon after a path starts a message */
    if (*sign == '=' || (*sign == ':' && before != '/')) {
        value = sign + 1 + (sign[1] == '>');
        value += strspn(value, " \t");
    } else if (name[0] == '-' && strncmp(name, "--no-", 5) != 0) {
        value = next_argument(after);
    }
    if (strncmp(name, "-u", 2) == 0 && *after == ':')
        login(pass, name);
    else if (name[0] == '-' && ((name[1] != '-' && after[-1] == 'u') ||
                                (length > 5 && strncmp(after - 5, "-user", 5) == 0)))
        login(pass, value);
    if (value == NULL || is_redacted(value))
        return;
    /* no JSON, but a message about an index: "orders_id_key": invalid page */
    if (strncmp(after, "\": ", 3) == 0 && islower((unsigned char) *value) && length > 4 &&
        strncmp(after - 4, "_key", 4) == 0)
        return;
    enum redact_name kind = redact_classify(name, length);
    if (kind == REDACT_HEADER)
        redact_mark(pass->marks, value, find(&pass->line, value, end_of_line));
    else if (kind == REDACT_SECRET && before == '\'' && *after == '=') /* as `set -x` quotes it */
        redact_mark(pass->marks, value, value + strcspn(value, "'\n"));
    if (kind == REDACT_SECRET || (kind == REDACT_SUSPECT && *sign == '=' && pass->suspects))
        one_value(pass, value);
}

/* scheme://user:password@host; returns the end of the word. */
static const char *uri_password(struct redact_marks *marks, const char *after)
{
    size_t length = strcspn(after, BLANKS);
    const char *at = memrchr(after, '@', length);
    const char *colon = at != NULL ? memchr(after, ':', (size_t) (at - after)) : NULL;

    if (colon != NULL)
        redact_mark(marks, colon + 1, at);
    return after + length;
}

static bool is_of_name(char character)
{
    return isalnum((unsigned char) character) || character == '_' || character == '.' ||
           character == '-';
}

void redact_mark_credentials(struct redact_marks *marks, bool suspects)
{
    struct pass pass = {.marks = marks, .done = marks->text, .suspects = suspects};

    for (const char *at = marks->text; *at != '\0';) {
        size_t length = 0;

        while (is_of_name(at[length]))
            length++;
        if (length > 0)
            named(&pass, at, length);
        at += length > 0 ? length : 1;
    }
    for (const char *at = marks->text; (at = strstr(at, "://")) != NULL;)
        at = uri_password(marks, at + 3);
}

/* --- keywords --------------------------------------------------------------------------------- */

/* PASSWORD 'x' in SQL, but not the end of a quoted name. */
static void password(struct pass *pass, const char *after)
{
    const char *value = after + strspn(after, BLANKS), *sign = after + strspn(after, "\\\"'");

    if (opening_quote(value) != '\0' && !is_in("=:", sign[strspn(sign, " ")]))
        one_value(pass, value);
}

static bool ends_with(const struct pass *pass, const char *end, const char *suffix)
{
    size_t length = strlen(suffix);

    return (size_t) (end - pass->marks->text) >= length &&
           strncasecmp(end - length, suffix, length) == 0;
}

/* The secret parameters of libpq are known by their names. */
static void uri_query(struct pass *pass, const char *after)
{
    pass->done = after + strcspn(after, BLANKS "'\"");
    const char *query = memchr(after, '?', (size_t) (pass->done - after));
    if (query != NULL && !ends_with(pass, after, "postgres://") &&
        !ends_with(pass, after, "postgresql://"))
        redact_mark(pass->marks, query + 1, pass->done - (pass->done[-1] == '\\'));
}

static void option_value(struct pass *pass, const char *after)
{
    one_value(pass, after + strspn(after, " "));
}

static void ipmitool(struct pass *pass, const char *after)
{
    pass->done = end_of_line(after);
    while ((after = memmem(after, (size_t) (pass->done - after), " -P", 3)) != NULL) {
        after += 3;
        option_value(pass, after);
    }
}

static void token(struct pass *pass, const char *after)
{
    pass->done = after + strcspn(after, BLANKS "'\",");
    redact_mark(pass->marks, after, pass->done);
}

/* Not in "OAuth bearer authentication failed". */
static void bearer(struct pass *pass, const char *after)
{
    if (strncmp(after, "authentication ", 15) != 0 && strncmp(after, "token ", 6) != 0)
        token(pass, after);
}

static void exactly(struct pass *pass, const char *after, const char *alphabet, size_t length)
{
    size_t count = 0;

    while (count <= length && is_in(alphabet, after[count]))
        count++;
    if (count == length)
        redact_mark(pass->marks, after, after + length);
}

static void md5_verifier(struct pass *pass, const char *after)
{
    exactly(pass, after, REDACT_DIGITS "abcdef", MD5_DIGITS);
}

static void aws_key_id(struct pass *pass, const char *after)
{
    exactly(pass, after, REDACT_DIGITS "ABCDEFGHIJKLMNOPQRSTUVWXYZ", AWS_KEY_CHARACTERS);
}

static void rest_of_message(struct pass *pass, const char *after)
{
    pass->done = end_of_message(after);
    redact_mark(pass->marks, after, pass->done);
    pass->marks->may_go_on = true;
}

/* All that follows the name of a secret setting, which may be quoted in any language's way. */
static void setting(struct pass *pass, const char *after)
{
    char name[NAME_SIZE];
    size_t length = 0;

    while (is_in(" \t\"'\\", *after) || !isascii(*after))
        after++;
    pass->done = after;
    for (; is_in(REDACT_LETTERS REDACT_DIGITS "_.\"", *after); after++)
        if (*after != '"' && length < sizeof name - 1)
            name[length++] = *after;
    name[length] = '\0';
    if (isalpha((unsigned char) name[0]) && redact_is_secret(name, ""))
        rest_of_message(pass, after + strspn(after, " \"'\\"));
}

static void set(struct pass *pass, const char *after)
{
    if (!ends_with(pass, after, "reset "))
        setting(pass, after);
}

/* "parameter", also in most translations, and Patroni's "parameter=". */
static void parameter(struct pass *pass, const char *after)
{
    after += strcspn(after, " =\n");
    setting(pass, after + (*after == '='));
}

/* Patroni: "Removing unexpected parameter=NAME value=VALUE". A misspelled name says nothing. */
static void unknown_setting(struct pass *pass, const char *after)
{
    rest_of_message(pass, after + strcspn(after, BLANKS));
}

/* A keyword, in any case and also as the end of a longer name, and the secret that follows it. */
static const struct {
    const char *keyword;
    void (*mark)(struct pass *pass, const char *after);
} rules[] = {
    {"password", password},
    {"bearer ", bearer},
    {"sshpass -p", option_value},
    {"ipmitool", ipmitool},
    {"://", uri_query},
    {"scram-sha-256$", token},
    {"md5", md5_verifier},
    {"akia", aws_key_id},
    {"asia", aws_key_id},
    {"param", parameter},
    {"unexpected parameter=", unknown_setting},
    {"set ", set},
    {"set local ", setting},
    {"set session ", setting},
    {"set_config(", setting},
    {"changed ", setting}, /* Patroni: "Changed NAME from OLD to NEW" */
    {"command was: ", rest_of_message},
    {"_command \"", rest_of_message},
    /* the same three messages in PostgreSQL's translations */
    {"parámetro", setting},
    {"параметр", setting},
    {"პარამეტრი", setting},
    {"パラメータ", setting},
    {"参数", setting},
    {"매개 변수 값을 ", rest_of_message},
    {"archivbefehl war: ", rest_of_message},
    {"orden fallida era: ", rest_of_message},
    {"qui a échoué était", rest_of_message},
    {"fallito era: ", rest_of_message},
    {"kommandot var: ", rest_of_message},
    {"архивации с ошибкой: ", rest_of_message},
    {"архівації з помилкою: ", rest_of_message},
    {"ბრძანება იყო: ", rest_of_message},
    {"コマンドは次のとおりです: ", rest_of_message},
    {"아카이브 명령: ", rest_of_message},
    {"归档命令是: ", rest_of_message},
    {"_command »", rest_of_message},
    {"_command «", rest_of_message},
};

void redact_mark_keywords(struct redact_marks *marks)
{
    OWNED_MEMORY char *lower = strdup(marks->text);

    if (lower == NULL)
        abort();
    for (char *at = lower; *at != '\0'; at++)
        *at = (char) tolower((unsigned char) *at);
    for (size_t i = 0; i < countof(rules); i++) {
        struct pass pass = {.marks = marks};

        for (const char *at = lower; (at = strstr(at, rules[i].keyword)) != NULL;) {
            pass.done = marks->text + (at - lower) + strlen(rules[i].keyword);
            rules[i].mark(&pass, pass.done);
            at = lower + (pass.done - marks->text);
        }
    }
}

/* --- PEM keys --------------------------------------------------------------------------------- */

/* Only the Base64 at the end: a line may have a prefix, and a key that was cut off has no end. */
static void key_line(struct redact_marks *marks, const char *line, const char *end)
{
    while (end > line && is_in(BLANKS, end[-1]))
        end--;
    const char *start = end;
    while (start > line && is_in(REDACT_LETTERS REDACT_DIGITS "+/=", start[-1]))
        start--;
    redact_mark(marks, start, end);
}

/* What follows the first "-----BEGIN ... PRIVATE KEY-----" of a line, or NULL. */
static const char *key_start(const char *line, const char *end)
{
    const char *at = memmem(line, (size_t) (end - line), "-----BEGIN ", 11);

    at = at != NULL ? memmem(at, (size_t) (end - at), "PRIVATE KEY", 11) : NULL;
    at = at != NULL ? memmem(at, (size_t) (end - at), "-----", 5) : NULL;
    return at != NULL ? at + 5 : NULL;
}

int redact_mark_keys(struct redact_marks *marks, int key_lines)
{
    struct search line = {0};

    for (const char *at = marks->text; *at != '\0';) {
        const char *end = find(&line, at, end_of_line), *start = key_start(at, end);
        const char *from = start != NULL ? start : at;
        const char *last = memmem(from, (size_t) (end - from), "-----END ", 9);

        if (start != NULL) {
            redact_mark(marks, start, last != NULL ? last : end);
            key_lines = KEY_LINES;
        } else if (key_lines > 0) {
            key_line(marks, at, last != NULL ? last : end);
            key_lines--;
        }
        if (last != NULL)
            key_lines = 0;
        at = start != NULL && last != NULL ? last : end + (*end == '\n');
    }
    return key_lines;
}

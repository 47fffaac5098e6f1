/* SPDX-License-Identifier: MIT */
#include "lib/base/redact.h"

#include <ctype.h>
#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"

enum { MD5_DIGITS = 32, AWS_KEY_CHARACTERS = 16, PLAIN_DIGITS = 10, NAME_SIZE = 128 };

#define BLANKS " \t\r\n"

#define LETTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"

/* --- settings -------------------------------------------------------------------------------- */

static bool matches_any(const char *const *patterns, const char *text)
{
    for (; *patterns != NULL; patterns++)
        if (fnmatch(*patterns, text, FNM_CASEFOLD) == 0)
            return true;
    return false;
}

bool redact_names_secret(const char *setting)
{
    static const char *const patterns[] = {"*conninfo*", "*passphrase*", "*_command", "*password",
                                           "*secret*",   "*token",       "*key",      NULL};

    return matches_any(patterns, setting);
}

/* Patroni respells these, as 8s for 8000, so they must stay comparable. */
static bool is_plain(const char *value)
{
    static const char *const booleans[] = {"on", "off", "true", "false", "yes", "no", NULL};
    static const char *const units[] = {"", "B", "[kMGT]B", "[um]s", "[shd]", "min", NULL};
    size_t digits = strspn(value, "-.0123456789");
    const char *unit = value + digits;

    return matches_any(booleans, value) ||
           (digits > 0 && digits <= PLAIN_DIGITS && matches_any(units, unit + strspn(unit, " ")));
}

bool redact_is_secret(const char *setting, const char *value)
{
    return redact_names_secret(setting) || (strchr(setting, '.') != NULL && !is_plain(value));
}

/* --- text ------------------------------------------------------------------------------------ */

struct span {
    const char *start, *end; /* both NULL: no secret */
};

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
static struct span quoted(const char *value, char quote)
{
    const char *end = end_of_message(value), *last = value;
    size_t count = 0;

    for (const char *at = value; at < end; at++) {
        if (*at == quote) {
            last = at;
            count++;
        }
    }
    return (struct span){value, count % 2 == 0 ? last + 1 : end};
}

/* The quote that opens a value: 'x', "x", \"x\", E'x', U&'x', b'x', $$x$$; 0 if there is none. */
static char opening_quote(const char *value)
{
    size_t prefix = strspn(value, "\\EeUub&");

    if (prefix <= 2 && (value[prefix] == '\'' || value[prefix] == '"'))
        return value[prefix];
    return *value == '$' ? '$' : '\0';
}

/* What follows `=`, `: ` or `": `; NULL if the text is no assignment. */
static const char *assigned_value(const char *after)
{
    after += strspn(after, "\\\"'");
    after += strspn(after, " ");
    return *after == '=' || *after == ':' ? after + 1 + strspn(after + 1, " ") : NULL;
}

static struct span assignment(const char *after)
{
    const char *value = assigned_value(after), *end = value;

    if (value == NULL)
        return (struct span){0};
    if (opening_quote(value) != '\0')
        return quoted(value, opening_quote(value));
    while (*end != '\0' && strchr(BLANKS, *end) == NULL)
        end += end[0] == '\\' && end[1] != '\0' ? 2 : 1;
    return (struct span){value, end};
}

/* PASSWORD 'x' in SQL, or an assignment. */
static struct span password(const char *after)
{
    const char *value = after + strspn(after, BLANKS);

    if (assigned_value(after) != NULL || opening_quote(value) == '\0')
        return assignment(after);
    return quoted(value, opening_quote(value));
}

static struct span header(const char *after)
{
    const char *value = assigned_value(after);

    return (struct span){value, value != NULL ? strchrnul(value, '\n') : NULL};
}

/* scheme://user:password@host */
static struct span uri_password(const char *after)
{
    const char *at = memrchr(after, '@', strcspn(after, BLANKS));
    const char *colon = at != NULL ? memchr(after, ':', (size_t) (at - after)) : NULL;

    return colon != NULL ? (struct span){colon + 1, at} : (struct span){0};
}

static struct span scram_verifier(const char *after)
{
    return (struct span){after, after + strcspn(after, BLANKS "'\",")};
}

static struct span exactly(const char *after, const char *alphabet, size_t length)
{
    return strspn(after, alphabet) == length ? (struct span){after, after + length}
                                             : (struct span){0};
}

static struct span md5_verifier(const char *after)
{
    return exactly(after, "0123456789abcdef", MD5_DIGITS);
}

static struct span aws_key_id(const char *after)
{
    return exactly(after, "ABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789", AWS_KEY_CHARACTERS);
}

static struct span rest_of_message(const char *after)
{
    return (struct span){after, end_of_message(after)};
}

/* All that follows the name of a secret setting, which may be quoted in any language's way. */
static struct span setting(const char *after)
{
    char name[NAME_SIZE];
    size_t length = 0;

    while (*after != '\0' && (strchr(" \t\"'\\", *after) != NULL || !isascii(*after)))
        after++;
    for (; *after != '\0' && strchr(LETTERS "0123456789_.\"", *after) != NULL; after++)
        if (*after != '"' && length < sizeof name - 1)
            name[length++] = *after;
    name[length] = '\0';
    if (!isalpha((unsigned char) name[0]) || !redact_is_secret(name, ""))
        return (struct span){0};
    return rest_of_message(after + strspn(after, " \"'\\"));
}

/* "parameter", also in most translations, and Patroni's "parameter=". */
static struct span parameter(const char *after)
{
    return setting(after + strcspn(after, " =\n") + (after[strcspn(after, " =\n")] == '='));
}

/* A keyword, in any case and also as the end of a longer name, and the secret that follows it. */
static const struct {
    const char *keyword;
    struct span (*secret)(const char *after);
} rules[] = {
    {"password", password},
    {"passwd", assignment},
    {"passphrase", assignment},
    {"secret", assignment},
    {"secret_key", assignment},
    {"access_key", assignment},
    {"accesskey", assignment},
    {"access_key_id", assignment},
    {"s3-key", assignment},
    {"cipher-pass", assignment},
    {"token", assignment},
    {"signature", assignment},
    {"authorization", header},
    {"://", uri_password},
    {"scram-sha-256$", scram_verifier},
    {"md5", md5_verifier},
    {"akia", aws_key_id},
    {"asia", aws_key_id},
    {"libsodium_key", assignment},
    {"pgp_key", assignment},
    {"storage_key", assignment},
    {"azure-key", assignment},
    {"accountkey", assignment},
    {"param", parameter},
    {"set ", setting},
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

static void mark_by_rules(const char *text, const char *lower, bool *secret)
{
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        for (const char *at = lower; (at = strstr(at, rules[i].keyword)) != NULL;) {
            at += strlen(rules[i].keyword);
            struct span span = rules[i].secret(text + (at - lower));
            if (span.start == NULL)
                continue;
            memset(secret + (span.start - text), true, (size_t) (span.end - span.start));
        }
    }
}

static void mark_known(const char *text, const char *known, bool *secret)
{
    for (const char *at = text; *known != '\0' && (at = strstr(at, known)) != NULL; at++)
        memset(secret + (at - text), true, strlen(known));
}

void redact_write(const char *text, size_t length, const char *const *known, FILE *output)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *plain = arena_alloc(arena, length + 1), *lower = arena_alloc(arena, length + 1);
    bool *secret = arena_array(arena, length + 1, sizeof *secret);
    size_t count = 0;

    for (size_t i = 0; i < length; i++) {
        plain[count] = text[i];
        lower[count] = (char) tolower((unsigned char) text[i]);
        count += text[i] != '\0';
    }
    mark_by_rules(plain, lower, secret);
    for (; *known != NULL; known++)
        mark_known(plain, *known, secret);
    for (size_t i = 0; i < count; i++) {
        if (!secret[i])
            putc(plain[i], output);
        else if (i == 0 || !secret[i - 1])
            fputs("[redacted]", output);
    }
}

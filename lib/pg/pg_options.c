/* SPDX-License-Identifier: MIT */
#include "lib/pg/pg_options.h"

#include <regex.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"

/* What libpq has gained from version 14 to 18. */
static const struct newer_option {
    const char *keyword;
    int since;
    const char *variable; /* NULL if there is none, or ignoring it weakens nothing */
    const char *former;   /* the value that describes an older libpq */
} newer[] = {
    {"sslcrldir", 14, "PGSSLCRLDIR", ""},
    {"sslsni", 14, "PGSSLSNI", "0"},
    {"require_auth", 16, "PGREQUIREAUTH", ""},
    {"sslcertmode", 16, "PGSSLCERTMODE", "allow"},
    {"gssdelegation", 16, "PGGSSDELEGATION", "0"},
    {"load_balance_hosts", .since = 16},
    {"sslnegotiation", 17, "PGSSLNEGOTIATION", "postgres"},
    {"min_protocol_version", 18, "PGMINPROTOCOLVERSION", "3.0"},
    {"max_protocol_version", .since = 18},
    {"sslkeylogfile", .since = 18},
    {"scram_client_key", .since = 18},
    {"scram_server_key", .since = 18},
    {"oauth_issuer", .since = 18},
    {"oauth_client_id", .since = 18},
    {"oauth_client_secret", .since = 18},
    {"oauth_scope", .since = 18},
    {0},
};

int pg_libpq_version(void)
{
    return PQlibVersion() / 10000;
}

char *pg_option(struct arena *arena, PGconn *connection, const char *keyword)
{
    PQconninfoOption *options = PQconninfo(connection);
    const char *value = "";

    for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
        if (strcmp(at->keyword, keyword) == 0 && at->val != NULL)
            value = at->val;
    char *copy = arena_strdup(arena, value);
    PQconninfoFree(options);
    return copy;
}

static enum status too_new(const struct newer_option *option, const char *source, struct error *err)
{
    error_set(err, STATUS_INVALID, "option %s in %s needs libpq %d, but Ordeal runs with libpq %d",
              option->keyword, source, option->since, pg_libpq_version());
    error_hint(err, "Build Ordeal on a host with a newer libpq, or remove the option.");
    return STATUS_INVALID;
}

enum status pg_options_check_environment(struct error *err)
{
    for (const struct newer_option *option = newer; option->keyword != NULL; option++) {
        const char *value = option->variable != NULL ? getenv(option->variable) : NULL;

        if (option->since > pg_libpq_version() && value != NULL && value[0] != '\0' &&
            strcmp(value, option->former) != 0)
            return too_new(option, option->variable, err);
    }
    return STATUS_OK;
}

/* Of an unknown keyword in a service file, libpq reports only the line number. */
static const char *keyword_in_file(struct arena *arena, const char *path, const char *message)
{
    OWNED_FILE FILE *file = fopen(path, "re");
    const char *place = strstr(message, "\", line ");
    char line[1024] = ""; /* libpq's limit */

    if (file == NULL || place == NULL)
        return "";
    for (long left = strtol(place + strlen("\", line "), NULL, 10); left > 0; left--)
        if (fgets(line, sizeof line, file) == NULL)
            return "";
    const char *start = line + strspn(line, " \t");
    return arena_strndup(arena, start, strcspn(start, "="));
}

bool pg_option_exists(const char *word)
{
    PQconninfoOption *options = PQconninfoParse("", NULL);
    bool found = false;

    for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
        found |= strcmp(at->keyword, word) == 0;
    for (const struct newer_option *option = newer; option->keyword != NULL; option++)
        found |= strcmp(option->keyword, word) == 0;
    PQconninfoFree(options);
    return found;
}

#define SECRET_KEYWORD "(pass(word|wd)?|pwd|secret)[[:space:]]*="

static bool matches(const char *text, const char *pattern)
{
    regex_t compiled;

    if (regcomp(&compiled, pattern, REG_EXTENDED | REG_ICASE | REG_NOSUB) != 0)
        return true; /* the callers then show less */
    bool found = regexec(&compiled, text, 0, NULL, 0) == 0;
    regfree(&compiled);
    return found;
}

enum status pg_options_check_values(PGconn *connection, struct error *err)
{
    PQconninfoOption *options = PQconninfo(connection);
    enum status status = STATUS_OK;

    for (const PQconninfoOption *at = options; at != NULL && at->keyword != NULL; at++)
        if (at->val != NULL && at->dispchar[0] != '*' &&
            matches(at->val, strcmp(at->keyword, "options") == 0 ? "[;&?]" SECRET_KEYWORD
                                                                 : SECRET_KEYWORD)) {
            status = error_set(err, STATUS_INVALID,
                               "invalid connection string: the value of %s includes a password",
                               at->keyword);
            error_hint(
                err,
                "Separate the parameters of a URI with &, and KEYWORD=VALUE pairs with spaces.");
        }
    PQconninfoFree(options);
    return status;
}

/* An unknown keyword right after a password without quotes may be the rest of that password. */
static const char *keyword_name(struct arena *arena, const char *keyword, const char *text)
{
    if (matches(keyword, "[^[:alnum:]_.-]"))
        return "with special characters";
    if (matches(
            text,
            arena_printf(
                arena,
                SECRET_KEYWORD
                "[[:space:]]*('.*[^[:space:]]'|[^'[:space:]]([^[:space:]]|\\\\.)*[[:space:]]+)%s",
                keyword)))
        return "after the password";
    return arena_printf(arena, "\"%s\"", keyword);
}

/* What libpq quotes may be part of a password that was not escaped. */
static int printable_length(const char *message, const char *quoted)
{
    size_t start = 0;

    if ((text_starts_with(message, "definition of service") && strchr(message, '=') == NULL) ||
        text_starts_with(message, "service file") ||
        text_starts_with(message, "syntax error in service file") ||
        text_starts_with(message, "weak sslmode"))
        return (int) strcspn(message, "\n");
    if (text_starts_with(message, "invalid \"") && pg_option_exists(quoted))
        start = strlen("invalid \"\"") + strlen(quoted);
    return (int) (start + strcspn(message + start, "\"\n"));
}

/* Only the first pair tells: a later value may be a password with a semicolon. */
static enum status refuse_semicolons(const char *text, struct error *err)
{
    if (!matches(text, "^[[:alnum:] _]+=[^=]*;[[:alnum:][:space:]_]+="))
        return STATUS_OK;
    error_set(err, STATUS_INVALID,
              "invalid connection string: it has the form of .NET or ODBC, with semicolons");
    error_hint(err, "Write libpq's keywords with spaces between them: host=HOST port=PORT "
                    "user=USER dbname=DATABASE.");
    return STATUS_INVALID;
}

enum status pg_options_error(const char *message, const char *text, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *quote = strchr(message, '"');
    const char *quoted =
        quote != NULL ? arena_strndup(arena, quote + 1, strcspn(quote + 1, "\"")) : "";
    bool in_file = text_starts_with(message, "syntax error in service file");
    const char *keyword = in_file ? keyword_in_file(arena, quoted, message) : quoted;
    int length = printable_length(message, quoted);

    TRY(refuse_semicolons(text, err));
    for (const struct newer_option *option = newer; option->keyword != NULL; option++)
        if (option->since > pg_libpq_version() && strcmp(option->keyword, keyword) == 0)
            return too_new(option, in_file ? quoted : "the connection string", err);
    if (text_starts_with(message, "invalid connection option")) {
        message = arena_printf(arena, "unknown keyword %s", keyword_name(arena, quoted, text));
        length = (int) strlen(message);
    }
    error_set(err, STATUS_INVALID, "invalid connection string: %.*s%s (libpq %d)", length, message,
              message[length] == '"' ? "..." : "", pg_libpq_version());
    if (text_starts_with(message, "weak sslmode"))
        error_hint(err, "Set sslmode=verify-full.");
    else
        error_hint(err,
                   "Write postgres://USER@HOST:PORT/DATABASE, or host=HOST dbname=DATABASE. In a "
                   "URI, percent-encode the characters @ : / ? %% of a password.");
    return STATUS_INVALID;
}

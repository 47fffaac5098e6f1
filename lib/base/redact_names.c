/* SPDX-License-Identifier: MIT */
/* The one test of names: for settings, environment variables, options and text. */
#include <ctype.h>
#include <fnmatch.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/redact_internal.h"

enum { PLAIN_DIGITS = 10, NAME_BYTES = 128 };

/* A name is searched as "_name$", in lower case and with "_" for "-". The first match counts. */
static const struct {
    const char *part;
    enum redact_name kind;
} parts[] = {
    {"_session_authorization$", REDACT_HARMLESS},
    {"authorization$", REDACT_HEADER},
    {"_cookie$", REDACT_HEADER},
    {"password$", REDACT_SECRET},
    {"passwd$", REDACT_SECRET},
    {"passphrase$", REDACT_SECRET},
    {"_pass$", REDACT_SECRET},
    {"_sshpass$", REDACT_SECRET},
    {"_pwd$", REDACT_SECRET},
    {"secret$", REDACT_SECRET},
    {"secrets$", REDACT_SECRET},
    {"secret_key", REDACT_SECRET},
    {"token$", REDACT_SECRET},
    {"_key$", REDACT_SECRET},
    {"accesskey$", REDACT_SECRET},
    {"accountkey$", REDACT_SECRET},
    {"apikey$", REDACT_SECRET},
    {"privatekey$", REDACT_SECRET},
    {"secretkey$", REDACT_SECRET},
    {"access_key_id$", REDACT_SECRET},
    {"_key_data$", REDACT_SECRET},
    {"_sse_c$", REDACT_SECRET},
    {"_sig$", REDACT_SECRET},
    {"signature$", REDACT_SECRET},
    {"conninfo", REDACT_SUSPECT},
    {"passphrase", REDACT_SUSPECT},
    {"secret", REDACT_SUSPECT},
    {"credential$", REDACT_SUSPECT},
    {"credentials$", REDACT_SUSPECT},
    {"_pw$", REDACT_SUSPECT},
    {"_command$", REDACT_SUSPECT},
    {"key$", REDACT_SUSPECT},
};

/* Alone, these are ordinary words: "Sort Key: a", "shmget(key=1)", "PASS: test", "PWD=/". */
static const char *const words[] = {"_key$", "_pass$", "_pwd$", "_command$", "___command$"};

enum redact_name redact_classify(const char *name, size_t length)
{
    char text[NAME_BYTES + sizeof "_$"] = "_";
    size_t count = 1;

    for (size_t i = length - MIN(length, NAME_BYTES); i < length; i++)
        text[count++] = (char) (name[i] == '-' ? '_' : tolower((unsigned char) name[i]));
    text[count] = '$';
    for (size_t i = 0; i < countof(words); i++)
        if (strcmp(text, words[i]) == 0)
            return REDACT_HARMLESS;
    for (size_t i = 0; i < countof(parts); i++)
        if (strstr(text, parts[i].part) != NULL)
            return parts[i].kind;
    return REDACT_HARMLESS;
}

bool redact_names_secret(const char *setting)
{
    enum redact_name kind = redact_classify(setting, strlen(setting));

    return kind == REDACT_SUSPECT || kind == REDACT_SECRET;
}

static bool matches_any(const char *const *patterns, const char *text)
{
    for (; *patterns != NULL; patterns++)
        if (fnmatch(*patterns, text, FNM_CASEFOLD) == 0)
            return true;
    return false;
}

/* Patroni respells Booleans and numbers, as 8s for 8000, so they must stay comparable. */
bool redact_may_be_secret(const char *value)
{
    static const char *const booleans[] = {"on", "off", "true", "false", "yes", "no", NULL};
    static const char *const units[] = {"", "B", "[kMGT]B", "[um]s", "[shd]", "min", NULL};
    size_t digits = strspn(value, "-.0123456789");
    const char *unit = value + digits;

    return !matches_any(booleans, value) &&
           !(digits > 0 && digits <= PLAIN_DIGITS && matches_any(units, unit + strspn(unit, " ")));
}

bool redact_is_secret(const char *setting, const char *value)
{
    return redact_names_secret(setting) ||
           (strchr(setting, '.') != NULL && redact_may_be_secret(value));
}

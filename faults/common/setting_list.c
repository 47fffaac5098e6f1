/* SPDX-License-Identifier: MIT */
#include "faults/common/setting_list.h"

#include <fnmatch.h>
#include <stdcountof.h>
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"

enum { SETTINGS_MAX = 16, NAME_MAX_LENGTH = 63 };

#define BLANKS " \t\r\n"
#define NAME_CHARACTERS "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_."
#define UNREACHABLE "Ordeal must be able to reach the server to restore the setting"
#define LOADS_CODE "it names code that PostgreSQL runs"
#define TAKES_LIST "ALTER SYSTEM would treat the list as a single name"
#define OF_MANAGER "the HA manager controls it"

/* Which are refused, and why: patterns of fnmatch(3). */
static const struct {
    const char *pattern, *why;
} refused[] = {
    {"listen_addresses", UNREACHABLE},
    {"port", UNREACHABLE},
    {"hba_file", UNREACHABLE},
    {"ident_file", UNREACHABLE},
    {"unix_socket_*", UNREACHABLE},
    {"ssl*", UNREACHABLE},
    {"hot_standby", UNREACHABLE},
    {"*_command", LOADS_CODE},
    {"*_library", LOADS_CODE},
    {"*_libraries", LOADS_CODE},
    {"jit_provider", LOADS_CODE},
    {"dynamic_library_path", LOADS_CODE},
    {"temp_tablespaces", TAKES_LIST},
    {"search_path", TAKES_LIST},
    {"primary_conninfo", OF_MANAGER},
    {"primary_slot_name", OF_MANAGER},
    {"recovery_target*", OF_MANAGER},
    {"wal_level", "standbys might be unable to continue recovery, even after the undo"},
};

enum status setting_list_check_name(const char *name, struct error *err)
{
    size_t length = strlen(name);

    if (length == 0 || length > NAME_MAX_LENGTH || strchr("0123456789.", name[0]) != NULL ||
        strspn(name, NAME_CHARACTERS) != length)
        return error_set(err, STATUS_INVALID, "settings: '%.64s' is not a valid setting name",
                         name);
    for (size_t i = 0; i < countof(refused); i++)
        if (fnmatch(refused[i].pattern, name, FNM_CASEFOLD) == 0)
            return error_set(err, STATUS_INVALID, "settings: %s cannot be changed: %s", name,
                             refused[i].why);
    if (redact_names_secret(name))
        return error_set(
            err, STATUS_INVALID,
            "settings: %s cannot be changed: it may be a secret, and the run directory "
            "would record its value",
            name);
    return STATUS_OK;
}

/* Separators, blanks and comments. */
static const char *skip_between(const char *text)
{
    while (*(text += strspn(text, ";" BLANKS)) == '#')
        text += strcspn(text, "\n");
    return text;
}

static const char *trimmed(struct arena *arena, const char *text, size_t length)
{
    while (length > 0 && strchr(BLANKS, text[length - 1]) != NULL)
        length--;
    return arena_strndup(arena, text, length);
}

static bool ends_value(char character)
{
    return strchr(";\n#", character) != NULL;
}

/* As in postgresql.conf, '' stands for a quote. NULL without the closing quote. */
static const char *take_quoted(struct arena *arena, const char **at)
{
    const char *start = *at + 1, *end = start;

    while ((end = strchr(end, '\'')) != NULL && end[1] == '\'')
        end += 2;
    if (end == NULL)
        return NULL;
    char *value = arena_alloc(arena, (size_t) (end - start) + 1);
    for (char *to = value; start < end; start += *start == '\'' ? 2 : 1)
        *to++ = *start;
    *at = end + 1 + strspn(end + 1, " \t\r");
    return value;
}

/* A line that ends with a comma goes on in the next; a # begins a comment only after a blank. */
static const char *take_plain(struct arena *arena, const char **at)
{
    const char *start = *at, *end = start;

    for (char last = '\0'; *end != '\0' && *end != ';'; end++) {
        if ((*end == '\n' && last != ',') || (*end == '#' && strchr(BLANKS, end[-1]) != NULL))
            break;
        if (strchr(BLANKS, *end) == NULL)
            last = *end;
    }
    *at = end;
    return trimmed(arena, start, (size_t) (end - start));
}

/* "user=%u,pid=[%p]" is one log_line_prefix, but log_filename has such escapes too. */
static bool is_escape_label(const char *name, const char *pair)
{
    const char *value = strchrnul(pair, '=');

    return strcasestr(name, "log_line_prefix") != NULL && strncasecmp(pair, "log_", 4) != 0 &&
           value[strcspn(value, "%," BLANKS)] == '%';
}

/* Whether NAME= follows a comma or a blank. */
static bool holds_another(const char *name, const char *value)
{
    for (const char *at = value; (at = strpbrk(at, "," BLANKS)) != NULL;) {
        at += strspn(at, "," BLANKS);
        size_t length = strspn(at, NAME_CHARACTERS);
        const char *after = at + length + strspn(at + length, BLANKS);

        if (length > 0 && after[0] == '=' && !is_escape_label(name, at))
            return true;
    }
    return false;
}

static enum status take_value(struct arena *arena, const char *name, const char **at,
                              const char **ret_value, struct error *err)
{
    *at += strspn(*at, " \t");
    bool quoted = **at == '\'';
    const char *value = quoted ? take_quoted(arena, at) : take_plain(arena, at);

    if (value == NULL)
        return error_set(err, STATUS_INVALID, "settings: the value of %s has no closing quote",
                         name);
    if (quoted ? !ends_value(**at) : holds_another(name, value))
        return error_set(err, STATUS_INVALID,
                         "settings: %s is followed by more than one value; separate settings with "
                         "a semicolon, or put the whole value in single quotes",
                         name);
    *ret_value = value;
    return STATUS_OK;
}

static enum status add_setting(const char *name, const char *value, json_t *list, struct error *err)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcasecmp(json_text(json_array_get(list, i), "name", ""), name) == 0)
            return error_set(err, STATUS_INVALID, "settings: %s is given twice", name);
    if (json_array_append_new(list, json_pack("{s:s, s:s}", "name", name, "value", value)) != 0)
        return error_set(err, STATUS_INVALID, "settings: the value of %s is not UTF-8", name);
    return STATUS_OK;
}

static enum status take_setting(const char **at, setting_name_check *check_name, json_t *list,
                                struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    size_t length = strcspn(*at, "=;\n");
    const char *name = trimmed(arena, *at, length), *value = "";

    if ((*at)[length] != '=')
        return error_set(err, STATUS_INVALID, "settings: '%.64s' is not NAME=VALUE", name);
    *at += length + 1;
    TRY(check_name(name, err));
    TRY(take_value(arena, name, at, &value, err));
    return add_setting(name, value, list, err);
}

enum status setting_list_split(const char *text, setting_name_check *check_name, json_t **ret_list,
                               struct error *err)
{
    OWNED_JSON json_t *list = json_array();

    while (*(text = skip_between(text)) != '\0' && json_array_size(list) < SETTINGS_MAX)
        TRY(take_setting(&text, check_name, list, err));
    if (json_array_size(list) == 0 || *text != '\0')
        return error_set(err, STATUS_INVALID, "settings: 1 to %d settings are allowed, not %s",
                         SETTINGS_MAX, *text != '\0' ? "more" : "0");
    *ret_list = json_incref(list);
    return STATUS_OK;
}

enum status setting_list_parse(const char *text, json_t **ret_list, struct error *err)
{
    return setting_list_split(text, setting_list_check_name, ret_list, err);
}

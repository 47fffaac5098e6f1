/* SPDX-License-Identifier: MIT */
#include "faults/common/setting_list.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { SETTINGS_MAX = 16, NAME_MAX_LENGTH = 63 };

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
        strspn(name, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.") != length)
        return error_set(err, STATUS_INVALID, "settings: '%.64s' is not a valid setting name",
                         name);
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++)
        if (fnmatch(refused[i].pattern, name, FNM_CASEFOLD) == 0)
            return error_set(err, STATUS_INVALID, "settings: %s cannot be changed: %s", name,
                             refused[i].why);
    return STATUS_OK;
}

/* Without blanks, then without quotes around it. */
static char *trimmed(char *text)
{
    text += strspn(text, " \t\n");
    size_t length = strlen(text);

    while (length > 0 && strchr(" \t\n", text[length - 1]) != NULL)
        text[--length] = '\0';
    if (length >= 2 && text[0] == '\'' && text[length - 1] == '\'') {
        text[length - 1] = '\0';
        text++;
    }
    return text;
}

static enum status add_setting(char *pair, setting_name_check *check_name, json_t *list,
                               struct error *err)
{
    char *equals = strchr(pair, '=');

    if (equals == NULL)
        return error_set(err, STATUS_INVALID, "settings: '%.64s' is not NAME=VALUE", trimmed(pair));
    *equals = '\0';
    const char *name = trimmed(pair), *value = trimmed(equals + 1);
    enum status status = check_name(name, err);
    for (size_t i = 0; status == STATUS_OK && i < json_array_size(list); i++)
        if (strcasecmp(json_text(json_array_get(list, i), "name", ""), name) == 0)
            status = error_set(err, STATUS_INVALID, "settings: %s is given twice", name);
    if (status == STATUS_OK)
        json_array_append_new(list, json_pack("{s:s, s:s}", "name", name, "value", value));
    return status;
}

enum status setting_list_split(const char *text, setting_name_check *check_name, json_t **ret_list,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *list = json_array();
    char *rest = arena_strdup(arena, text);
    enum status status = STATUS_OK;

    for (char *pair; status == STATUS_OK && (pair = strsep(&rest, ";")) != NULL;)
        if (pair[strspn(pair, " \t\n")] != '\0')
            status = add_setting(pair, check_name, list, err);
    if (status != STATUS_OK)
        return status;
    if (json_array_size(list) == 0 || json_array_size(list) > SETTINGS_MAX)
        return error_set(err, STATUS_INVALID, "settings: 1 to %d settings are allowed, not %zu",
                         SETTINGS_MAX, json_array_size(list));
    *ret_list = json_incref(list);
    return STATUS_OK;
}

enum status setting_list_parse(const char *text, json_t **ret_list, struct error *err)
{
    return setting_list_split(text, setting_list_check_name, ret_list, err);
}

/* SPDX-License-Identifier: MIT */
#include "faults/allow_list.h"

#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

/* Every parameter that names a command, a program, a file to read or a directory to remove. */
static const struct {
    const char *method, *parameter; /* members of members have dots */
    const char *use;
} parameters[] = {
    {"session.open", "database.data", "data-directory"}, /* programs run as its owner */
    {"session.open", "database.bin", "bin-directory"},
    {"session.open", "database.start", "service"},
    {"session.open", "database.stop", "service"},
    {"session.open", "database.superuser.password_file", "password-file"},
    {"session.open", "database.workload.password_file", "password-file"},
    {"session.open", "database.replication.password_file", "password-file"},
    {"session.open", "ha.api.password_file", "password-file"},
    {"session.open", "database.ssl_root", "tls-file"},
    {"session.open", "ha.api.ca", "tls-file"},
    {"session.open", "ha.api.certificate", "tls-file"},
    {"session.open", "ha.api.key", "tls-file"},
    {"session.open", "ha.process", "ha-process"}, /* the log that it has open is read */
    {"session.open", "logs.postgresql", "log"},
    {"session.open", "logs.patroni", "log"},
    {"session.open", "power.off", "power"},
    {"session.open", "power.cut", "power"},
    {"session.open", "power.on", "power"},
    {"session.open", "peers", "power-node"}, /* a name replaces {node} in those commands */
    {"session.open", "archive.config", "archive-config"},
    {"session.open", "archive.files", "archive-directory"},
    {"session.open", "archive.wal", "archive-directory"},
    {"session.open", "archive.backups", "archive-directory"},
    {"session.open", "archive.back_up", "archiver"},
    {"session.open", "archive.show", "archiver"},
    {"session.open", "archive.push", "archiver"},
    {"archive.ask", "argv", "archiver"},
    {"archive.backup", "argv", "archiver"},
    {"archive.clean", "folder", "scratch"},
    {"archive.list", "argv", "archiver"},
    {"archive.list", "folder", "archive-directory"},
    {"archive.list", "store", "archive-store"},
    {"archive.room", "folder", "scratch"},
    {"archive.scan", "folder", "archive-directory"},
    {"archive.scan", "store", "archive-store"},
    {"archive.scan", "fetch", "archiver"},
    {"archive.restore", "argv", "archiver"},
    {"archive.restore", "restore_command", "archiver"},
    {"archive.restore", "data", "scratch"},
    {"archive.restore", "libraries", "library"},
    {"archive.trial", "argv", "archiver"},
    {"archive.trial", "restore_command", "archiver"},
    {"archive.trial", "folder", "scratch"},
    {"postgres.rebuild", "argv", "archiver"},
    {"postgres.promote-kept", "restore_command", "archiver"},
    {"postgres.restore", "argv", "archiver"},
    {"postgres.restore", "restore_command", "archiver"},
    {"user-load.check", "load.password-file", "password-file"},
    {"user-load.logins", "load.password-file", "password-file"},
    {"user-load.start", "load.password-file", "password-file"},
};

enum { PARAMETERS = countof(parameters) };

/* --- comparing ------------------------------------------------------------------------------- */

static const char *use_of(const json_t *entry)
{
    const char *use = json_object_iter_key(json_object_iter((json_t *) (uintptr_t) entry));

    return use != NULL ? use : "";
}

static const json_t *value_of(const json_t *entry)
{
    return json_object_get(entry, use_of(entry));
}

static bool is_backup_name(const char *name, size_t length)
{
    static const char plain[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_.-";

    return strspn(name, plain) >= length && name[0] != '-' && name[0] != '.';
}

static bool argument_fits(const char *listed, const char *given)
{
    if (listed == NULL || given == NULL)
        return false;
    const char *mark = strstr(listed, ALLOW_ANY_BACKUP);
    if (mark == NULL)
        return strcmp(listed, given) == 0;
    const char *suffix = mark + strlen(ALLOW_ANY_BACKUP);
    size_t before = (size_t) (mark - listed), after = strlen(suffix), length = strlen(given);
    return length > before + after && strncmp(given, listed, before) == 0 &&
           strcmp(given + length - after, suffix) == 0 &&
           is_backup_name(given + before, length - before - after);
}

static bool value_fits(const json_t *listed, const json_t *given)
{
    size_t count = json_array_size(listed);

    if (json_equal(listed, given))
        return true;
    for (size_t i = 0; i < count; i++)
        if (!argument_fits(json_string_value(json_array_get(listed, i)),
                           json_string_value(json_array_get(given, i))))
            return false;
    return count > 0 && count == json_array_size(given);
}

static bool allows(const json_t *list, const json_t *entry)
{
    for (size_t i = 0; i < json_array_size(list); i++)
        if (value_fits(json_object_get(json_array_get(list, i), use_of(entry)), value_of(entry)))
            return true;
    return false;
}

json_t *allow_list_missing(const json_t *list, const json_t *needed)
{
    json_t *missing = json_array();

    for (size_t i = 0; i < json_array_size(needed); i++)
        if (!allows(list, json_array_get(needed, i)))
            json_array_append(missing, json_array_get(needed, i));
    return missing;
}

/* --- the entries of a request ---------------------------------------------------------------- */

/* NULL if it is absent or null. */
static const json_t *member_at(const json_t *json, const char *path)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (char *rest = arena_strdup(arena, path); rest != NULL;)
        json = json_object_get(json, strsep(&rest, "."));
    return json_is_null(json) ? NULL : json;
}

static void add_entry(json_t *list, const char *use, const json_t *value)
{
    OWNED_JSON json_t *entry = json_pack("{s:o*}", use, json_deep_copy(value));

    if (value != NULL && !allows(list, entry))
        json_array_append(list, entry);
}

/* Three parameters do not simply give one entry. */
static void add_parameter(json_t *list, const json_t *params, const char *name, const char *use)
{
    const json_t *value = member_at(params, name);

    if (strcmp(name, "peers") == 0) {
        for (size_t i = 0; member_at(params, "power") != NULL && i < json_array_size(value); i++)
            add_entry(list, use, json_object_get(json_array_get(value, i), "name"));
    } else if (strcmp(name, "libraries") == 0) {
        for (size_t i = 0; i < json_array_size(value); i++)
            add_entry(list, use, json_array_get(value, i));
    } else if (strcmp(name, "folder") == 0 && (json_object_get(params, "store") != NULL ||
                                               json_object_get(params, "fetch") != NULL)) {
        add_entry(list, "scratch", value); /* the scan fills it and removes it */
    } else {
        add_entry(list, use, value);
    }
}

void allow_list_add(json_t *list, const char *method, const json_t *params)
{
    for (size_t i = 0; i < PARAMETERS; i++)
        if (strcmp(parameters[i].method, method) == 0)
            add_parameter(list, params, parameters[i].parameter, parameters[i].use);
}

/* --- the file -------------------------------------------------------------------------------- */

static void check_use(const struct yaml_node *key, struct yaml_errors *errors)
{
    const char *uses[PARAMETERS + 1] = {NULL};

    for (size_t i = 0; i < PARAMETERS; i++) {
        size_t place = 0;

        if (strcmp(parameters[i].use, key->text) == 0)
            return;
        while (uses[place] != NULL && strcmp(uses[place], parameters[i].use) != 0)
            place++;
        uses[place] = parameters[i].use;
    }
    yaml_complain_unknown(errors, key, "entry", key->text, uses);
}

static json_t *read_value(const struct yaml_node *node, struct yaml_errors *errors)
{
    if (node->kind == YAML_SCALAR)
        return json_lossy_string(node->text);
    json_t *argv = json_array();
    for (size_t i = 0; node->kind == YAML_SEQUENCE && i < node->count; i++)
        if (node->items[i]->kind == YAML_SCALAR)
            json_array_append_new(argv, json_lossy_string(node->items[i]->text));
    if (node->count == 0 || json_array_size(argv) != node->count)
        yaml_complain(errors, node, "the value of an entry is a text or a list of texts");
    return argv;
}

const json_t *allow_list_read(const struct yaml_node *node, struct yaml_errors *errors)
{
    static const char example[] = "\"- password-file: /etc/ordeal/load.pass\"";
    json_t *list = json_own(errors->arena, json_array());

    if (node->kind != YAML_SEQUENCE) {
        yaml_complain(errors, node, "allow must be a list of entries such as %s", example);
        return list;
    }
    for (size_t i = 0; i < node->count; i++) {
        const struct yaml_node *item = node->items[i];

        if (item->kind != YAML_MAPPING || item->count != 1) {
            yaml_complain(errors, item, "an entry has one key and its value, as in %s", example);
            continue;
        }
        check_use(item->keys[0], errors);
        json_array_append_new(
            list, json_pack("{s:o}", item->keys[0]->text, read_value(item->items[0], errors)));
    }
    return list;
}

/* JSON is also YAML. */
static const char *entry_text(struct arena *arena, const char *use, const json_t *value)
{
    OWNED_MEMORY char *text = json_dumps(value, JSON_ENCODE_ANY);

    return arena_printf(arena, "%s: %s", use, text != NULL ? text : "?");
}

const char *allow_list_lines(struct arena *arena, const json_t *list)
{
    const char *lines = "";

    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *entry = json_array_get(list, i);

        lines = arena_printf(arena, "%s  - %s\n", lines,
                             entry_text(arena, use_of(entry), value_of(entry)));
    }
    return lines;
}

const char *allow_entry_name(struct arena *arena, const json_t *entry)
{
    const json_t *value = value_of(entry);

    if (json_array_size(value) > 1)
        value = json_own(arena, json_pack("[O, s]", json_array_get(value, 0), "..."));
    return entry_text(arena, use_of(entry), value);
}

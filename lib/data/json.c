/* SPDX-License-Identifier: MIT */
#include "lib/data/json.h"

#include <fcntl.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "lib/base/utf8.h"

enum status json_read(const json_t *json, const char *what, struct error *err, const char *format,
                      ...)
{
    json_error_t problem;
    va_list args;

    va_start(args, format);
    /* jansson does not change what it unpacks from; its prototype lacks the const */
    int result = json_vunpack_ex((json_t *) (uintptr_t) json, &problem, 0, format, args);
    va_end(args);
    if (result != 0)
        return error_set(err, STATUS_INVALID, "%s: %s", what, problem.text);
    return STATUS_OK;
}

enum status json_parse_text(const char *text, size_t length, json_t **ret_json, struct error *err)
{
    json_error_t problem;
    json_t *json = json_loadb(text, length, JSON_REJECT_DUPLICATES | JSON_ALLOW_NUL, &problem);

    if (json == NULL)
        return error_set(err, STATUS_INVALID, "not JSON: %s at line %d column %d", problem.text,
                         problem.line, problem.column);
    *ret_json = json;
    return STATUS_OK;
}

enum status json_read_file(const char *path, json_t **ret_json, struct error *err)
{
    OWNED_FILE FILE *file = fopen(path, "re");
    json_error_t problem;

    if (file == NULL)
        return error_system(err, "could not open %s", path);
    json_t *json = json_loadf(file, JSON_REJECT_DUPLICATES, &problem);
    if (json == NULL)
        return error_set(err, STATUS_INVALID, "%s:%d:%d: %s", path, problem.line, problem.column,
                         problem.text);
    *ret_json = json;
    return STATUS_OK;
}

static FILE *create(const char *path, mode_t mode)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, mode);
    FILE *file = fd < 0 ? NULL : fdopen(fd, "w");

    if (fd >= 0 && file == NULL)
        close(fd);
    return file;
}

/* A new name is durable when its folder is. */
static enum status sync_folder(const char *path, struct error *err)
{
    const char *slash = strrchr(path, '/');
    OWNED_BUFFER struct buffer folder = BUFFER(4096);

    if (slash == NULL)
        buffer_printf(&folder, ".");
    else
        buffer_printf(&folder, "%.*s", slash == path ? 1 : (int) (slash - path), path);
    OWNED_FD int fd = open(buffer_text(&folder), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0 || fsync(fd) != 0)
        return error_system(err, "could not sync %s", buffer_text(&folder));
    return STATUS_OK;
}

static enum status write_text(const char *path, const char *text, mode_t mode, struct error *err)
{
    OWNED_BUFFER struct buffer temporary = BUFFER(4096);

    buffer_printf(&temporary, "%s.tmp", path);
    if (temporary.overflow)
        return error_set(err, STATUS_INVALID, "path too long: %s", path);
    const char *name = buffer_text(&temporary);
    OWNED_FILE FILE *file = create(name, mode);
    if (file == NULL)
        return error_system(err, "could not create %s", name);
    if (fputs(text, file) == EOF || fflush(file) != 0 || fsync(fileno(file)) != 0 ||
        rename(name, path) != 0) {
        enum status status = error_system(err, "could not write %s", path);
        unlink(name);
        return status;
    }
    return sync_folder(path, err);
}

enum status json_write_text(const char *path, const char *text, struct error *err)
{
    return write_text(path, text, 0600, err);
}

enum status json_write_public_text(const char *path, const char *text, struct error *err)
{
    return write_text(path, text, 0644, err);
}

char *json_document(const json_t *json)
{
    OWNED_MEMORY char *text =
        json_dumps(json, JSON_INDENT(2) | JSON_SORT_KEYS | JSON_REAL_PRECISION(12));
    char *document = NULL;

    return text != NULL && asprintf(&document, "%s\n", text) >= 0 ? document : NULL;
}

enum status json_write_file(const char *path, const json_t *json, struct error *err)
{
    OWNED_MEMORY char *text = json_document(json);

    if (text == NULL)
        return error_set(err, STATUS_INVALID,
                         "could not write %s: the value is not a JSON document", path);
    return json_write_text(path, text, err);
}

const char *json_text(const json_t *object, const char *key, const char *fallback)
{
    const json_t *value = json_object_get(object, key);

    return json_is_string(value) ? json_string_value(value) : fallback;
}

int64_t json_number(const json_t *object, const char *key, int64_t fallback)
{
    const json_t *value = json_object_get(object, key);

    return json_is_integer(value) ? json_integer_value(value) : fallback;
}

bool json_flag(const json_t *object, const char *key, bool fallback)
{
    const json_t *value = json_object_get(object, key);

    return json_is_boolean(value) ? json_is_true(value) : fallback;
}

json_t *json_lossy_string(const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return json_string(utf8_repair(arena_strdup(arena, text)));
}

static void release(void *json)
{
    json_decref(json);
}

json_t *json_own(struct arena *arena, json_t *json)
{
    arena_adopt(arena, json, release);
    return json;
}

const char *const *json_argv(struct arena *arena, const json_t *array)
{
    const char **argv = arena_array(arena, json_array_size(array) + 1, sizeof *argv);

    for (size_t i = 0; i < json_array_size(array); i++)
        argv[i] = json_string_value(json_array_get(array, i));
    return argv;
}

json_t *json_from_argv(const char *const *argv)
{
    if (argv == NULL)
        return json_null();
    json_t *array = json_array();
    for (; *argv != NULL; argv++)
        json_array_append_new(array, json_string(*argv));
    return array;
}

bool json_lists(const json_t *array, const char *text)
{
    for (size_t i = 0; i < json_array_size(array); i++)
        if (text_equals(json_string_value(json_array_get(array, i)), text))
            return true;
    return false;
}

json_t *json_from_error(const struct error *err)
{
    json_t *json = json_pack("{s:s, s:o}", "code", status_name(err->code), "message",
                             json_lossy_string(err->message));

    if (json != NULL && err->detail[0] != '\0')
        json_object_set_new(json, "detail", json_lossy_string(err->detail));
    if (json != NULL && err->hint[0] != '\0')
        json_object_set_new(json, "hint", json_lossy_string(err->hint));
    return json;
}

stored_status json_to_error(const json_t *json, struct error *err)
{
    error_set(err, status_from_name(json_text(json, "code", "internal")), "%s",
              json_text(json, "message", "no message"));
    error_detail(err, "%s", json_text(json, "detail", ""));
    error_hint(err, "%s", json_text(json, "hint", ""));
    return err == NULL ? STATUS_INTERNAL : err->code;
}

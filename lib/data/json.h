/* SPDX-License-Identifier: MIT */
/*
 * The few things that Ordeal adds to jansson: errors of our own kind and files written whole.
 */
#ifndef ORDEAL_LIB_JSON_H
#define ORDEAL_LIB_JSON_H

#include <jansson.h>
#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/*
 * json_unpack_ex() with our error: "what: ..." says which object is wrong. `format` is jansson's;
 * end an object with "!" to refuse unknown keys ("{s:s, s?I !}").
 */
enum status json_read(const json_t *json, const char *what, struct error *err, const char *format,
                      ...);
enum status json_parse_text(const char *text, size_t length, json_t **ret_json, struct error *err);
enum status json_read_file(const char *path, json_t **ret_json, struct error *err);
/* Write a file whole (temporary name, fsync, rename, fsync of the folder), indented by two, keys
 * sorted. */
enum status json_write_file(const char *path, const json_t *json, struct error *err);
/* The same for any text. With both, only the owner can read the file. */
enum status json_write_text(const char *path, const char *text, struct error *err);
/* For a file that holds no results, and that others may read. */
enum status json_write_public_text(const char *path, const char *text, struct error *err);
/* What json_write_file() writes; the caller frees it. NULL when `json` is no object or array. */
char *json_document(const json_t *json);
/* json_string() refuses text that is not UTF-8; this repairs it. */
json_t *json_lossy_string(const char *text);
/* Hands a reference over to the arena, and returns it. */
json_t *json_own(struct arena *arena, json_t *json);
/* Values with a default for a missing or null member; a member of another type gives the default.
 */
const char *json_text(const json_t *object, const char *key, const char *fallback);
int64_t json_number(const json_t *object, const char *key, int64_t fallback);
bool json_flag(const json_t *object, const char *key, bool fallback);
/* An array of texts as an argv, with NULL at its end; the texts stay the array's. */
const char *const *json_argv(struct arena *arena, const json_t *array);
/* The reverse; JSON null for NULL. */
json_t *json_from_argv(const char *const *argv);
/* Is it an array with this string? */
bool json_lists(const json_t *array, const char *text);
/* {code, message, detail?, hint?} and back; used on the wire and in journals. */
json_t *json_from_error(const struct error *err);
stored_status json_to_error(const json_t *json, struct error *err);

#endif

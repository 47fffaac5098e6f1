/* SPDX-License-Identifier: MIT */
/*
 * Values that may be unknown, and objects whose members a descriptor defines: the parameters of a
 * fault or a check, the numbers that a fault observed. No accessor has a default.
 */
#ifndef ORDEAL_LIB_SCHEMA_VALUES_H
#define ORDEAL_LIB_SCHEMA_VALUES_H

#include <jansson.h>
#include <stdint.h>

struct opt_int {
    int64_t value;
    bool known;
};

struct opt_real {
    double value;
    bool known;
};

struct opt_lsn {
    uint64_t value;
    bool known;
};

struct opt_flag {
    bool value, known;
};

/* Initializes one of these four. */
#define KNOWN(value) {(value), true}

struct values {
    const json_t *json; /* borrowed; NULL: empty */
};

/* A key is a member's name, or "a.b" for member b of object a. */
struct opt_int values_int(struct values values, const char *key);
/* Also of an integer, and 0 or 1 of a boolean. */
struct opt_real values_real(struct values values, const char *key);
/* NULL when there is no such string. */
const char *values_text(struct values values, const char *key);
bool values_is_true(struct values values, const char *key);
bool values_has(struct values values, const char *key);
/* The first item of that member, an array; NULL when it has no such string. */
const char *values_first_text(struct values values, const char *key);
/* Is that member an array with this string? */
bool values_lists(struct values values, const char *key, const char *text);
/* An object or array within; empty when there is none. */
struct values values_in(struct values values, const char *key);
bool values_is_object(struct values values);
size_t values_count(struct values values);
/* An item of an array. */
struct values values_at(struct values values, size_t index);
/* The name of an object's first member (`previous` NULL) or next one; NULL after the last. */
const char *values_next_key(struct values values, const char *previous);
/* Iterates over the names in a map. */
#define EACH_KEY(key, map) for (const char *key = NULL; (key = values_next_key(map, key)) != NULL;)
/* Copies for output, of all of it and of one member; JSON null when there is none. */
json_t *values_json(struct values values);
json_t *values_member_json(struct values values, const char *key);

#endif

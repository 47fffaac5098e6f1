/* SPDX-License-Identifier: MIT */
/*
 * Converts between JSON objects and structs, by a table. One .def file gives table and struct:
 *
 *     WORDS(role, WORD(PRIMARY, "primary") WORD(STANDBY, "standby"))
 *     OBJECT(member, REQUIRED(TEXT, node, "its name") OPTIONAL(INT, timeline, ""))
 *
 * With SCHEMA_FILE defined as its path, schema_structs.def declares `enum role` and `struct
 * member`, and schema_tables.def defines `member_schema()` for schema_read().
 *
 *     type       member of the struct                  when it may be absent
 *     TEXT       const char *                          NULL
 *     INT        int64_t                               struct opt_int
 *     MS, NS     the same, for a time in that unit
 *     BITS(n)    the same, for a magnitude of n bits
 *     REAL       double                                struct opt_real
 *     FLAG       bool                                  false
 *     TRISTATE   only if it may be absent              struct opt_flag
 *     LSN        uint64_t                              struct opt_lsn; "" is absent, too
 *     ONE_OF(w)  enum w                                0, which is none of the words
 *     SET_OF(w)  unsigned, 1 << word for each one      0
 *     TEXTS      struct texts                          empty; `items` is NULL
 *     VALUES     struct values                         empty
 *     VALUE_LIST the same, of an array                 empty
 *     ANY        the same, of any type                 empty
 *     A(o)       struct o                              const struct o *, NULL
 *     LIST(o)    {count, const struct o *items}        empty
 *
 * An integer beyond the range of its type is unreadable, so that the evaluation can calculate with
 * the others: 15 times can be added, also after a conversion to ns, and an INT can be multiplied by
 * 1024. A member that may be larger, or is a factor, has the type BITS.
 *
 * REQUIRED: has a value. NULLABLE: the key is there, and may be null. OPTIONAL: may be absent or
 * null. ON_SUCCESS: required, unless the object has `error` or `skipped`; test those first.
 * EXPLICIT: is read as OPTIONAL, but always written, if only as null or false.
 * FIELD(presence, type, member, key, help) is for a key that is no C name.
 */
#ifndef ORDEAL_LIB_SCHEMA_SCHEMA_H
#define ORDEAL_LIB_SCHEMA_SCHEMA_H

#include <stddef.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"
#include "lib/data/texts.h"
#include "lib/schema/values.h"

/* The `items` of a list that is present, but empty. */
extern const void *const schema_no_items;
/* The arena takes `array`, whose items are strings. */
struct texts texts_of_json(struct arena *arena, json_t *array);

enum schema_type {
    SCHEMA_TEXT,
    SCHEMA_INT,
    SCHEMA_REAL,
    SCHEMA_FLAG,
    SCHEMA_LSN,
    SCHEMA_ONE_OF,
    SCHEMA_SET_OF,
    SCHEMA_TEXTS,
    SCHEMA_VALUES,
    SCHEMA_VALUE_LIST,
    SCHEMA_ANY,
    SCHEMA_A,
    SCHEMA_LIST
};

#define SCHEMA_MOST(bits) (INT64_MAX >> (63 - (bits)))
#define SCHEMA_MOST_INT SCHEMA_MOST(48)
#define SCHEMA_MOST_MS SCHEMA_MOST(39) /* 17 years */
#define SCHEMA_MOST_NS SCHEMA_MOST(59) /* 18 years */

enum schema_presence { SCHEMA_REQUIRED, SCHEMA_ON_SUCCESS, SCHEMA_NULLABLE, SCHEMA_OPTIONAL };

/* What is left of an object when members are unreadable; see schema_salvage(). */
enum schema_damage { SCHEMA_INTACT, SCHEMA_USABLE, SCHEMA_PARTLY_USABLE, SCHEMA_UNUSABLE };

struct schema_field {
    const char *key, *help; /* a NULL key ends the table */
    enum schema_type type;
    enum schema_presence presence;
    size_t offset;
    int64_t most;                     /* INT: the range is from -most - 1 to most */
    const struct schema *(*of)(void); /* A, LIST */
    const char *const *words;         /* ONE_OF, SET_OF: by value, from 1, ends with NULL */
    bool is_explicit;                 /* OPTIONAL: it is EXPLICIT */
    bool tristate;                    /* FLAG: it is TRISTATE */

    /* Only in the tables of schema_inline.h: */
    bool embedded;
    bool filled;                /* a text or an array must not be empty */
    enum schema_damage if_lost; /* the object's state without this member; 0: SCHEMA_USABLE */
    const char *prefix;         /* a text must begin with it */
};

struct schema {
    size_t size;
    const struct schema_field *fields;
    size_t damaged_offset; /* schema_inline.h */
};

enum schema_problem {
    SCHEMA_UNKNOWN_KEY, /* the other members were read */
    SCHEMA_UNREADABLE   /* a member is missing, or has the wrong type or an impossible value */
};

struct schema_reader {
    struct arena *arena;
    /* `key` is the path from the top, as in "effect.state" or "witness[1].node". */
    void (*problem)(void *argument, enum schema_problem problem, const char *key, const char *text);
    void *argument;
};

/*
 * Fills the zeroed `out`, and reports every problem. False when a member was unreadable; `out` is
 * safe to look at even then. Texts are copied. VALUES refer to `json`.
 */
bool schema_read(const struct schema *schema, const json_t *json, void *out,
                 const struct schema_reader *reader);
/*
 * The same with one error, "WHAT: \"KEY\" is missing", for the first problem. Unknown keys are one
 * only if `strict`. `out` refers to the arena, which keeps a reference to `json`.
 */
enum status schema_load(struct arena *arena, const struct schema *schema, const json_t *json,
                        const char *what, bool strict, void *out, struct error *err);
/*
 * The reverse of schema_read(); the caller owns the result. An absent member is left out if it is
 * OPTIONAL, and null if it is NULLABLE. A list is absent if its `items` is NULL.
 */
json_t *schema_write(const struct schema *schema, const void *in);
/* The same for a pointer to a struct NAME, and for its designated initializers. */
#define JSON_FROM(name, pointer) schema_write(name##_schema(), (const struct name *) {pointer})
#define JSON_OF(name, ...) schema_write(name##_schema(), &(const struct name) {__VA_ARGS__})
/* Sets a member that is JSON already, in its place; returns `object`. Takes `value` or NULL. */
json_t *schema_with(json_t *object, const char *key, json_t *value);
/* The value of a ONE_OF for this text; 0 if it is none of the words. */
unsigned schema_word(const char *const *words, const char *text);
bool schema_in_range(int64_t value, int64_t most);
/* NULL when the schema has no such key. */
const struct schema_field *schema_find(const struct schema *schema, const char *key);
/* A line for each field, nested ones included, for `ordeal events` and `ordeal protocol`. */
void schema_describe(const struct schema *schema, int indent, struct buffer *text);

#endif

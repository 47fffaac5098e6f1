/* SPDX-License-Identifier: MIT */
/*
 * YAML read strictly, with every error at its place.
 *
 * yaml_load() gives a tree whose nodes know file, line and column. The readers below check a
 * mapping against a table and collect all errors in a list instead of stopping at the first:
 * unknown key (with the nearest known one), duplicate key, wrong type, value out of range, missing
 * key. In the tree, aliases and merge keys are resolved, and a key whose value is null is absent.
 * docs/scenarios.md has the syntax and the limits.
 */
#ifndef ORDEAL_LIB_YAML_H
#define ORDEAL_LIB_YAML_H

#include <stddef.h>
#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"
#include "lib/data/param.h"

enum yaml_kind { YAML_SCALAR, YAML_SEQUENCE, YAML_MAPPING };

struct yaml_node {
    enum yaml_kind kind;
    int line, column; /* from 1 */
    const char *text; /* scalar; "" for an empty one */
    bool quoted;      /* scalar in quotes: a string whatever it looks like */
    bool null;        /* unquoted null, ~ or nothing: in a list, or in `written` */
    bool anchored;
    int values;                      /* keys and values in it, with aliases expanded */
    size_t count;                    /* items or pairs */
    struct yaml_node **items;        /* sequence: items; mapping: values */
    struct yaml_node **keys;         /* mapping: scalar keys, in file order, merged ones last */
    const struct yaml_node *written; /* see yaml_written() */
};

/* Further errors are counted, but have no text of their own. */
enum { YAML_ERRORS_MAX = 100 };

struct yaml_errors {
    struct arena *arena;
    const char *file;
    size_t count;
    char **texts; /* "file:line:column: message" */
};

/* Syntax errors, too, go into `errors`; the status is STATUS_INVALID then. */
enum status yaml_load(struct arena *arena, const char *path, struct yaml_node **ret_root,
                      struct yaml_errors *errors, struct error *err);
void yaml_complain(struct yaml_errors *errors, const struct yaml_node *at, const char *format, ...)
    PRINTF_LIKE(3, 4);
/* Suggests the nearest of the NULL-terminated `words` for `name`, or lists them all. */
void yaml_complain_unknown(struct yaml_errors *errors, const struct yaml_node *at, const char *what,
                           const char *name, const char *const *words);
/* `node` as YAML_PATH reads it; NULL after a complaint. */
const char *yaml_path(struct yaml_errors *errors, const char *key, const struct yaml_node *node);
/* Value of a key, NULL when absent. */
const struct yaml_node *yaml_get(const struct yaml_node *mapping, const char *key);
/* The mapping with the keys whose value is null, for where the key alone has a meaning. */
const struct yaml_node *yaml_written(const struct yaml_node *mapping);

enum yaml_type {
    YAML_END = 0,
    YAML_TEXT,     /* const char * in the struct */
    YAML_CHOICE,   /* const char *, one of choices "a|b|c" */
    YAML_BOOLEAN,  /* bool */
    YAML_INTEGER,  /* int64_t */
    YAML_DURATION, /* int64_t, ms */
    YAML_SIZE,     /* int64_t, bytes */
    YAML_RATE,     /* double, per second */
    YAML_PERCENT,  /* double */
    YAML_TEXTS,    /* const char **, NULL-terminated; a single scalar is a list of one */
    YAML_PATH,     /* const char *: an absolute path, normalized */
    YAML_COMMAND,  /* const char **, as YAML_TEXTS: a program and its arguments */
    YAML_NODE      /* const struct yaml_node *: for the caller to read further */
};

struct yaml_field {
    const char *name;
    enum yaml_type type;
    bool required;
    bool list;     /* for JSON schemas: a list of what `fields` or `schema` describes */
    size_t offset; /* offsetof() in the struct that is filled */
    const char *choices;
    int64_t minimum, maximum; /* both 0: no bound */
    const char *help;         /* for `ordeal schema`: one line, without a full stop */
    /* What the value looks like, where the type does not say; only JSON schemas use these. */
    const struct yaml_field *fields; /* a mapping with these keys */
    json_t *(*schema)(void);         /* anything else */
};

/*
 * Fill `base` (zeroed or preset with defaults by the caller) from a mapping. What is wrong is
 * added to `errors`; other fields are still read.
 */
void yaml_read(const struct yaml_node *mapping, const struct yaml_field *fields, void *base,
               struct yaml_errors *errors);
/* Complains as for a required field. */
void yaml_require(const struct yaml_node *mapping, const char *key, struct yaml_errors *errors);
/* A mapping `with:` into a JSON object by a table of parameters (PARAM_NODES is left out). */
json_t *yaml_read_params(const struct yaml_node *mapping, const struct param *params,
                         struct yaml_errors *errors);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * The two tables of a fault. Each also declares the struct that the fault's callbacks receive.
 *
 *     PARAMS(REQUIRED(SIZE, memory, .help = "..."), DEFAULT(BOOLEAN, root, "no", .help = "..."));
 *     RECORD(REQUIRED(TEXT, path, UNDO_NEEDS), OPTIONAL(INT, kills_before));
 *
 * Every fault defines `struct fault_params` and `struct undo_record` for itself, and other code
 * sees them as incomplete types. Faults that share callbacks define the struct in the header that
 * declares those callbacks, so that a file cannot pass them another one.
 */
#ifndef ORDEAL_FAULTS_TABLES_H
#define ORDEAL_FAULTS_TABLES_H

#include <string.h>

#include "lib/data/param.h"
#include "lib/schema/schema_inline.h"

struct fault_params;
struct undo_record;

/* Puts both tables into a descriptor. */
#define FAULT_TABLES                                                                               \
    .params = param_table, .params_size = sizeof(struct fault_params), .record = undo_record_schema

/*
 * The members are those of STRUCT in lib/schema/schema_inline.h. A member that an earlier release
 * did not write is OPTIONAL. A mark says what an undo does when the member is unreadable:
 *
 *     UNDO_NEEDS  the enclosing struct is `damaged`; if that is the record, undo() is not called
 *     UNDO_PART   undo() must skip the member and do the rest; the undo then counts as failed
 *     no mark     undo() must succeed without the member
 */
#define RECORD(...) STRUCT(undo_record, __VA_ARGS__)
#define UNDO_NEEDS .if_lost = SCHEMA_UNUSABLE
#define UNDO_PART .if_lost = SCHEMA_PARTLY_USABLE

/* Fills the zeroed `out`. STATUS_INVALID unless `json` is intact. */
enum status fault_read_struct(struct arena *arena, const struct schema *schema, const json_t *json,
                              void *out, struct error *err);

/*
 * A parameter is REQUIRED(type, member, ...), OPTIONAL(type, member, ...) or DEFAULT(type, member,
 * text, ...), with an enum param_type and initializers of struct param. FIELD(presence, type,
 * member, name, ...) is for a name that is no C name. An optional number is a struct opt_int or
 * opt_real, and an optional text may be NULL.
 */
/* clang-format off */
#define PARAMS(...)                                                                                \
    struct fault_params {                                                                          \
        SCHEMA_PREFIX_EACH(PARAM_MEMBER, __VA_ARGS__)                                              \
    };                                                                                             \
    PARAM_TABLE(__VA_ARGS__)
/* Only the table, for some members of a struct that several faults share. */
#define PARAM_TABLE(...)                                                                           \
    static const struct param param_table[] = {SCHEMA_PREFIX_EACH(PARAM_ENTRY, __VA_ARGS__) {0}}

#define PARAM_MEMBER_
#define PARAM_MEMBER_REQUIRED(type, member, ...) PARAM_AS_##type(SURE) member;
#define PARAM_MEMBER_OPTIONAL(type, member, ...) PARAM_AS_##type(MAYBE) member;
#define PARAM_MEMBER_DEFAULT PARAM_MEMBER_REQUIRED
#define PARAM_MEMBER_FIELD(presence, ...) PARAM_MEMBER_##presence(__VA_ARGS__)

#define PARAM_ENTRY_
#define PARAM_ENTRY_REQUIRED(t, m, ...) PARAM_ENTRY_FIELD(REQUIRED, t, m, #m, __VA_ARGS__)
#define PARAM_ENTRY_OPTIONAL(t, m, ...) PARAM_ENTRY_FIELD(OPTIONAL, t, m, #m, __VA_ARGS__)
#define PARAM_ENTRY_DEFAULT(t, m, ...) PARAM_ENTRY_FIELD(DEFAULT, t, m, #m, __VA_ARGS__)
#define PARAM_ENTRY_FIELD(presence, kind, member, key, ...)                                        \
    {.name = key, .type = PARAM_##kind, PARAM_IS_##presence(PARAM_AS_##kind, member) __VA_ARGS__},
#define PARAM_IS_REQUIRED(as, member) PARAM_AT(as(SURE), member), .required = true,
#define PARAM_IS_OPTIONAL(as, member) PARAM_AT(as(MAYBE), member),
#define PARAM_IS_DEFAULT(as, member) PARAM_AT(as(SURE), member), .fallback =
/* It does not compile if the member has another type. */
#define PARAM_AT(type, member)                                                                     \
    .offset = _Generic(((struct fault_params *) NULL)->member,                                     \
                       type: offsetof(struct fault_params, member))
/* clang-format on */

#define PARAM_AS_STRING(how) SCHEMA_##how##_TEXT
#define PARAM_AS_CHOICE(how) SCHEMA_##how##_TEXT
#define PARAM_AS_BOOLEAN(how) SCHEMA_##how##_FLAG
#define PARAM_AS_INTEGER(how) SCHEMA_##how##_INT
#define PARAM_AS_DURATION(how) SCHEMA_##how##_INT
#define PARAM_AS_SIZE(how) SCHEMA_##how##_INT
#define PARAM_AS_THROUGHPUT(how) SCHEMA_##how##_INT
#define PARAM_AS_RATE(how) SCHEMA_##how##_REAL
#define PARAM_AS_PERCENTAGE(how) SCHEMA_##how##_REAL
#define PARAM_AS_NODES(how) SCHEMA_##how##_TEXTS

/* False for an optional choice that is absent. */
static inline bool choice_is(const char *choice, const char *word)
{
    return choice != NULL && strcmp(choice, word) == 0;
}

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Declares a struct and its table in a C file or header, for objects that must be used even when
 * they are damaged:
 *
 *     STRUCT(limit, REQUIRED(TEXT, file, .if_lost = SCHEMA_UNUSABLE), OPTIONAL(INT, since));
 *
 * gives `struct limit` and `limit_schema()`, for schema_salvage() and schema_write(). Presences and
 * types are those of schema.h. Initializers of struct schema_field may follow a name. In addition:
 *
 *     ARRAY(o)           a LIST whose items can be changed
 *     EMBEDDED(o, name)  a struct o whose keys stand in the enclosing object
 *
 * Each struct also has the member `damaged`, which is true if it is SCHEMA_UNUSABLE.
 */
#ifndef ORDEAL_LIB_SCHEMA_SCHEMA_INLINE_H
#define ORDEAL_LIB_SCHEMA_SCHEMA_INLINE_H

#include "lib/schema/schema.h"
#include "lib/schema/schema_types.def"

/*
 * Fills the zeroed `out` with all that is readable, and names the worst problem in `err`. Damage
 * within a member harms its object at most as much as the loss of that member. Unknown keys are
 * ignored. VALUES refer to `json`.
 */
enum schema_damage schema_salvage(struct arena *arena, const struct schema *schema,
                                  const json_t *json, void *out, struct error *err);
/* Reads one value that is no object into its zeroed member, which stays blank if that fails. */
void schema_salvage_value(struct arena *arena, const struct schema_field *field,
                          const json_t *value, void *out);

/* clang-format off */
#define STRUCT(name, ...)                                                                          \
    struct name {                                                                                  \
        SCHEMA_PREFIX_EACH(STRUCT_MEMBER, __VA_ARGS__)                                             \
        bool damaged;                                                                              \
    };                                                                                             \
    static inline const struct schema *name##_schema(void)                                         \
    {                                                                                              \
        typedef struct name self;                                                                  \
        static const struct schema_field fields[] = {                                              \
            SCHEMA_PREFIX_EACH(STRUCT_ENTRY, __VA_ARGS__) {0}};                                    \
        static const struct schema schema = {sizeof(self), fields, offsetof(self, damaged)};       \
        return &schema;                                                                            \
    }                                                                                              \
    struct name

/* Pastes PREFIX_ to each of up to 24 arguments. PREFIX_ alone must expand to nothing. */
#define SCHEMA_PREFIX_EACH(prefix, ...)                                                            \
    SCHEMA_PREFIX_24(prefix##_, __VA_ARGS__, , , , , , , , , , , , , , , , , , , , , , , , , )
#define SCHEMA_PREFIX_24(_, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, q, r, s, t, u, v, w,   \
                         x, excess, ...)                                                           \
    _##a _##b _##c _##d _##e _##f _##g _##h _##i _##j _##k _##l _##m _##n _##o _##p _##q _##r      \
    _##s _##t _##u _##v _##w _##x excess

#define STRUCT_MEMBER_
#define STRUCT_MEMBER_REQUIRED(type, member, ...) SCHEMA_SURE_##type member;
#define STRUCT_MEMBER_OPTIONAL(type, member, ...) SCHEMA_MAYBE_##type member;
#define STRUCT_MEMBER_NULLABLE STRUCT_MEMBER_OPTIONAL
#define STRUCT_MEMBER_EMBEDDED(object, member, ...) struct object member;

#define STRUCT_ENTRY_
#define STRUCT_ENTRY_REQUIRED(...) STRUCT_FIELD(SCHEMA_REQUIRED, __VA_ARGS__)
#define STRUCT_ENTRY_OPTIONAL(...) STRUCT_FIELD(SCHEMA_OPTIONAL, __VA_ARGS__)
#define STRUCT_ENTRY_NULLABLE(...) STRUCT_FIELD(SCHEMA_NULLABLE, __VA_ARGS__)
#define STRUCT_ENTRY_EMBEDDED(object, ...)                                                         \
    STRUCT_FIELD(SCHEMA_REQUIRED, A(object), __VA_ARGS__, .embedded = true)
#define STRUCT_FIELD(how, kind, member, ...)                                                       \
    {.key = #member, .presence = how, .offset = offsetof(self, member), .type = SCHEMA_IS_##kind,  \
     __VA_ARGS__},
/* clang-format on */

#endif

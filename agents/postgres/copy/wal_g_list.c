/* SPDX-License-Identifier: MIT */
/*
 * The list is {"Files": {PATH: {...}}, "TarFileSets": {PART: [PATH]}, "DatabasesByNames": {NAME:
 * {"oid": OID, "tables_new": {NAME: {"relfilenode": NUMBER}}}}}. As a JSON tree, that of a million
 * files would take gigabytes on a database host. So the two outer levels are read from the text.
 */
#include "agents/postgres/copy/wal_g_list.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "agents/postgres/copy/tree.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { NAMED_MAX = 3, FIRST_USER_OID = 16384 };

#define SPACE " \t\r\n"

/* --- the text --------------------------------------------------------------------------------- */

/* The end of the JSON value that begins there; NULL if it is cut off. */
static const char *skip_value(const char *at)
{
    bool quoted = false;

    if (strchr("\"{[", *at) == NULL)
        return strpbrk(at, ",}");
    for (int depth = 0; *at != '\0'; at++) {
        if (*at == '\\' && at[1] != '\0')
            at++;
        else if (*at == '"')
            quoted = !quoted;
        else if (!quoted)
            depth += (*at == '{' || *at == '[') - (*at == '}' || *at == ']');
        if (!quoted && depth == 0)
            return at + 1;
    }
    return NULL;
}

struct member {
    const char *value, *end; /* before the first member, `end` is the object */
    char key[PATH_MAX];
};

static bool next_member(struct member *member)
{
    const char *key = member->end + strspn(member->end, SPACE "{,");
    const char *after = *key == '"' ? skip_value(key) : NULL;

    if (after == NULL)
        return false;
    OWNED_JSON json_t *text = json_loadb(key, (size_t) (after - key), JSON_DECODE_ANY, NULL);
    snprintf(member->key, sizeof member->key, "%s", text != NULL ? json_string_value(text) : "?");
    member->value = after + strspn(after, SPACE ":");
    member->end = skip_value(member->value);
    return member->end != NULL;
}

/* An absent section has no members. */
static struct member section(const char *list, const char *name)
{
    for (struct member member = {.end = list}; next_member(&member);)
        if (strcmp(member.key, name) == 0)
            return (struct member){.end = member.value};
    return (struct member){.end = ""};
}

static json_t *parse_value(const struct member *member)
{
    return json_loadb(member->value, (size_t) (member->end - member->value), 0, NULL);
}

bool wal_g_list_is_usable(const char *list)
{
    struct member file = section(list, "Files");

    return skip_value(list + strspn(list, SPACE)) != NULL && next_member(&file);
}

bool wal_g_list_has_parts(const char *list)
{
    struct member part = section(list, "TarFileSets");

    return next_member(&part);
}

/* --- the relations of lost files -------------------------------------------------------------- */

struct loss {
    struct arena *arena;
    size_t count, named;
    const char *first, *names;
    json_t *paths; /* by "DATABASE/FILENODE" */
};

static struct loss no_loss(struct arena *arena)
{
    return (struct loss){
        .arena = arena, .first = "", .names = "", .paths = json_own(arena, json_object())};
}

static void add_file(struct loss *loss, const char *listed)
{
    const char *path = listed + strspn(listed, "/"), *name = strrchr(path, '/');
    const char *database = name != NULL ? memrchr(path, '/', (size_t) (name - path)) : NULL;

    if (loss->count++ == 0)
        loss->first = arena_strdup(loss->arena, path);
    if (database == NULL)
        return;
    const char *key = arena_strndup(loss->arena, database + 1, strcspn(database + 1, "._"));
    if (json_object_get(loss->paths, key) == NULL)
        json_object_set_new(loss->paths, key, json_string(path));
}

static void name_relation(struct loss *loss, const char *database, int64_t database_oid,
                          const char *name, const json_t *table)
{
    char key[48];

    snprintf(key, sizeof key, "%lld/%lld", (long long) database_oid,
             (long long) json_number(table, "relfilenode", 0));
    const char *path = json_text(loss->paths, key, NULL);
    if (path == NULL || loss->named == NAMED_MAX)
        return;
    loss->names = arena_printf(loss->arena, "%s%s%s of relation \"%s.%s\"", loss->names,
                               loss->named > 0 ? ", " : "", path, database, name);
    loss->named++;
    json_object_del(loss->paths, key);
}

static void name_relations(struct loss *loss, const struct member *database, bool also_internal)
{
    OWNED_JSON json_t *json = parse_value(database);
    json_t *tables = json_object_get(json, "tables_new"), *table, *partition;
    int64_t oid = json_number(json, "oid", 0);
    const char *name, *partition_name;

    json_object_foreach(tables, name, table)
    {
        json_t *partitions = json_object_get(table, "subtables");

        if (also_internal ||
            (json_number(table, "oid", 0) >= FIRST_USER_OID && strncmp(name, "pg_", 3) != 0))
            name_relation(loss, database->key, oid, name, table);
        json_object_foreach(partitions, partition_name, partition)
        {
            name_relation(loss, database->key, oid, partition_name, partition);
        }
    }
}

/* Catalogs and TOAST tables are named only if no table of the application is. */
static const char *describe(struct loss *loss, const char *list)
{
    for (int pass = 0; pass < 2 && loss->named == 0; pass++)
        for (struct member database = section(list, "DatabasesByNames"); next_member(&database);)
            name_relations(loss, &database, pass == 1);
    const char *examples = loss->named > 0 ? loss->names : loss->first;
    return loss->count == 1
               ? arena_printf(loss->arena, "file %s", examples)
               : arena_printf(loss->arena, "%zu files, including %s", loss->count, examples);
}

/* --- the comparisons -------------------------------------------------------------------------- */

/* A line is "obj SIZE TIME NAME ...". An empty object counts as lost. */
static json_t *stored_parts(struct arena *arena, const char *listing)
{
    json_t *parts = json_own(arena, json_object());
    char *rest = arena_strdup(arena, listing);

    for (char *line; (line = strsep(&rest, "\n")) != NULL;) {
        if (strncmp(line, "obj", 3) != 0 || strtoll(line + 3, NULL, 10) == 0)
            continue;
        for (const char *word; (word = strsep(&line, SPACE)) != NULL;)
            if (strstr(word, ".tar") != NULL)
                json_object_set_new(parts, word, json_true());
    }
    return parts;
}

const char *wal_g_list_lost_parts(struct arena *arena, const char *list, const char *listing)
{
    const json_t *stored = stored_parts(arena, listing);
    struct loss loss = no_loss(arena);
    const char *first = "";
    size_t count = 0;

    for (struct member part = section(list, "TarFileSets"); next_member(&part);) {
        if (json_object_get(stored, part.key) != NULL)
            continue;
        OWNED_JSON json_t *paths = parse_value(&part);
        for (size_t i = 0; json_is_string(json_array_get(paths, i)); i++)
            add_file(&loss, json_string_value(json_array_get(paths, i)));
        if (count++ == 0)
            first = arena_strdup(arena, part.key);
    }
    if (loss.count == 0)
        return NULL;
    return arena_printf(arena, "%s%s with %s", first,
                        count > 1 ? arena_printf(arena, " and %zu more", count - 1) : "",
                        describe(&loss, list));
}

const char *wal_g_list_lost_files(struct arena *arena, const char *list, const char *directory)
{
    struct loss loss = no_loss(arena);

    for (struct member file = section(list, "Files"); next_member(&file);)
        if (tree_type(tree_path(arena, directory, file.key)) == 0)
            add_file(&loss, file.key);
    return loss.count == 0 ? NULL : describe(&loss, list);
}

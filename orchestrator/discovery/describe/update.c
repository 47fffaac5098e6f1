/* SPDX-License-Identifier: MIT */
/*
 * A file does not show whether the user or the cluster has caused a difference, and a key that is
 * absent may have been removed on purpose, as `volumes` or `list-only`. So only whole nodes and the
 * section `archive` are added, and other differences are listed.
 *
 * The additions are lines of the new description, inserted after the list of nodes. No byte of the
 * file is removed. In a layout that cannot take such lines the result does not load, and is
 * dropped.
 */
#include "orchestrator/discovery/describe/update.h"

#include <errno.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/data/yaml.h"
#include "orchestrator/discovery/describe/draft.h"

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

enum { TEXT_MAX = 4 * 1024 * 1024 }; /* more than a file and a description can have */

struct document {
    const struct yaml_node *root;
    const struct topology *topology;
    const char *text, *mark; /* the byte order mark, or "", is not part of the text */
    struct texts lines;      /* with their carriage returns */
};

struct update {
    struct arena *arena;
    struct document own, found;
    const char **edited; /* the items of own.lines */
    const char *line_end;
    const struct yaml_node *nodes_key;
    size_t last_line; /* of the file's nodes, from 0 */
    int item_indent;  /* of their dashes */
    struct texts new_members;
    struct texts subjects; /* the keys whose guesses are shown */
    struct update_result result;
};

static bool load(struct arena *arena, const char *path, struct document *document,
                 struct error *err)
{
    struct yaml_errors errors = {.arena = arena};
    struct yaml_node *root = NULL;
    OWNED_MEMORY char *bytes = NULL;
    size_t size = 0;

    if (yaml_load(arena, path, &root, &errors, err) == STATUS_OK)
        document->topology = topology_read(arena, path, root, &errors);
    if (errors.count > 0)
        error_set(err, STATUS_INVALID, "%s", errors.texts[0]);
    if (document->topology == NULL)
        return false;
    OWNED_FILE FILE *file = fopen(path, "re");
    if (file == NULL || getdelim(&bytes, &size, '\0', file) < 0 || ferror(file)) {
        error_system(err, "could not read %s", path);
        return false;
    }
    document->root = root;
    document->mark = strstr(bytes, BYTE_ORDER_MARK) == bytes ? BYTE_ORDER_MARK : "";
    document->text = arena_strdup(arena, bytes + strlen(document->mark));
    document->lines = texts_split(arena, document->text, "\n");
    return true;
}

static const struct yaml_node *node_entry(const struct document *document, size_t index)
{
    return yaml_get(document->root, "nodes")->items[index];
}

/* ---- differences ---- */

static const char *shown(struct arena *arena, const struct yaml_node *value)
{
    struct texts parts = {0};

    if (value == NULL || value->kind == YAML_SCALAR)
        return value != NULL ? value->text : "none";
    for (size_t i = 0; i < value->count; i++) {
        const char *item = shown(arena, value->items[i]);

        if (value->kind == YAML_MAPPING)
            item = arena_printf(arena, "%s=%s", value->keys[i]->text, item);
        LIST_ADD(arena, parts, item);
    }
    return texts_join(arena, parts, ", ");
}

static void differs(struct update *update, const char *subject, const char *own, const char *found)
{
    if (strcmp(own, found) != 0)
        texts_include(
            update->arena, &update->result.differences,
            arena_printf(update->arena, "%s: the file has %s; found %s", subject, own, found));
}

static void compare(struct update *update, const char *name, const char *keys,
                    const struct yaml_node *own, const struct yaml_node *found)
{
    struct arena *arena = update->arena;
    const struct texts words = texts_words(arena, keys, " ");

    for (size_t i = 0; i < words.count; i++)
        differs(update, arena_printf(arena, "%s.%s", name, words.items[i]),
                shown(arena, yaml_get(own, words.items[i])),
                shown(arena, yaml_get(found, words.items[i])));
}

/* These keys are read from the cluster. All others are the user's choice. */
static void compare_sections(struct update *update)
{
    static const char *const sections[][2] = {
        {"promise", "durability"},
        {"ha", "manager port tls ca certificate key user dcs dcs-port"},
        {"endpoint", "address port check-interval fast-interval rise"},
        {"database", "version port data container-data bin service"},
        {"archive", "tool prefix program config stanza files list-only"},
    };

    for (size_t i = 0; i < countof(sections); i++)
        if (!texts_has(update->result.added, sections[i][0]))
            compare(update, sections[i][0], sections[i][1],
                    yaml_get(update->own.root, sections[i][0]),
                    yaml_get(update->found.root, sections[i][0]));
}

/* ---- new lines ---- */

static void find_place(struct update *update)
{
    const struct yaml_node *root = update->own.root;
    const struct texts *lines = &update->own.lines;
    size_t key = 0;

    while (strcmp(root->keys[key]->text, "nodes") != 0)
        key++;
    update->nodes_key = root->keys[key];
    update->line_end = strstr(update->own.text, "\r\n") != NULL ? "\r\n" : "\n";
    update->last_line = (size_t) update->nodes_key->line - 1;
    update->item_indent = -1;
    for (size_t i = update->last_line + 1; i < lines->count; i++) {
        int indent = (int) strspn(lines->items[i], " \t");
        const char *rest = lines->items[i] + indent;
        bool is_item = rest[0] == '-' && strchr(" \r", rest[1]) != NULL;

        if (is_item && update->item_indent < 0)
            update->item_indent = indent;
        if (rest[0] == '\0' || rest[0] == '\r')
            continue;
        if (indent >= update->nodes_key->column || is_item || rest[0] == ']')
            update->last_line = i;
        else if (rest[0] != '#')
            break;
    }
}

/* Keeps the numbers of all lines, since the new one becomes part of line `index`. */
static void insert_after(struct update *update, size_t index, int indent, const char *text)
{
    if (index >= update->own.lines.count)
        return; /* write_file() refuses such a file */
    const char **line = &update->edited[index];
    int length = (int) strlen(*line);

    length -= length > 0 && (*line)[length - 1] == '\r';
    *line = arena_printf(update->arena, "%.*s%s%*s%s%s", length, *line, update->line_end, indent,
                         "", text, *line + length);
}

static void add_node(struct update *update, size_t index)
{
    const struct document *found = &update->found;
    const struct topology_node *node = &found->topology->nodes[index];
    size_t first = (size_t) node_entry(found, index)->line - 1;
    size_t end = index + 1 < found->topology->node_count
                     ? (size_t) node_entry(found, index + 1)->line - 1
                     : found->lines.count - 1;
    size_t margin = strspn(found->lines.items[first], " ");

    for (size_t i = first; i < end; i++)
        insert_after(update, update->last_line, update->item_indent,
                     found->lines.items[i] + margin);
    texts_include(update->arena, &update->result.added,
                  arena_printf(update->arena, "node %s at %s", node->name, node->address));
    texts_include(update->arena, &update->subjects, node->name);
    if ((node->roles & ROLE_DATABASE) != 0)
        texts_include(update->arena, &update->new_members, node->name);
    if (update->own.topology->nodes[0].zone[0] != '\0' && node->zone[0] == '\0')
        texts_include(update->arena, &update->result.differences,
                      arena_printf(update->arena, "%s.zone: not detected; add it", node->name));
}

/* A section that is commented out is added too, but only once. */
static void add_archive(struct update *update)
{
    const struct texts *lines = &update->found.lines;
    bool is_complete = yaml_get(update->found.root, "archive") != NULL;
    size_t at = 0;

    while (at < lines->count &&
           strcmp(lines->items[at], is_complete ? "archive:" : "# archive:") != 0)
        at++;
    if (at == lines->count || yaml_get(yaml_written(update->own.root), "archive") != NULL ||
        (!is_complete && strstr(update->own.text, "# archive:") != NULL))
        return;
    while (lines->items[at - 1][0] != '\0')
        at--;
    insert_after(update, update->last_line, 0, "");
    for (; lines->items[at][0] != '\0'; at++)
        insert_after(update, update->last_line, update->nodes_key->column - 1, lines->items[at]);
    texts_include(update->arena, &update->result.added,
                  is_complete ? "archive" : "archive, commented out");
}

/* Returns false if the list is shared through an anchor, or its last item is not a simple word. */
static bool append_hosts(struct update *update, const struct yaml_node *hosts)
{
    struct arena *arena = update->arena;
    const struct yaml_node *last = hosts->items[hosts->count - 1];
    size_t index = (size_t) last->line - 1, start = (size_t) last->column - 1;
    const char *line = texts_at(update->own.lines, index);

    if (hosts->anchored || last->line < hosts->line || start >= strlen(line) ||
        strncmp(line + start + last->quoted, last->text, strlen(last->text)) != 0)
        return false;
    bool in_block = strspn(line, " -") == start && memchr(line, '-', start) != NULL;
    int end = (int) (start + strcspn(line + start, ",] \t\r"));
    struct texts names = {0};

    for (size_t i = 0; i < update->new_members.count; i++) {
        LIST_ADD(arena, names, draft_quote(arena, update->new_members.items[i]));
        if (in_block)
            insert_after(update, index, 0,
                         arena_printf(arena, "%.*s%s", (int) start, line, names.items[i]));
    }
    if (!in_block)
        update->edited[index] = arena_printf(arena, "%.*s, %s%s", end, line,
                                             texts_join(arena, names, ", "), line + end);
    return true;
}

/* Clients must find a new member once it is the primary, unless the user has chosen only some. */
static void add_hosts(struct update *update)
{
    const struct yaml_node *hosts = yaml_get(yaml_get(update->own.root, "endpoint"), "hosts");
    const struct topology *own = update->own.topology;
    const char *names = texts_join(update->arena, update->new_members, ", ");
    size_t members = 0;

    if (hosts == NULL || update->new_members.count == 0)
        return;
    for (size_t i = 0; i < own->node_count; i++)
        members += (own->nodes[i].roles & ROLE_DATABASE) != 0;
    if (hosts->count == members && append_hosts(update, hosts))
        texts_include(update->arena, &update->result.added,
                      arena_printf(update->arena, "%s in endpoint.hosts", names));
    else
        texts_include(update->arena, &update->result.differences,
                      arena_printf(update->arena, "endpoint.hosts: does not list %s", names));
}

/* ---- nodes ---- */

enum { IDENTITIES = 4 };

/* The user may have renamed a node or written its host name, so any of these identifies it. */
static const char *identity(const struct topology_node *node, size_t rank)
{
    const char *at = strrchr(node->ssh, '@');
    const char *identities[IDENTITIES] = {at != NULL ? at + 1 : node->ssh, node->address,
                                          node->application_name, node->name};

    return identities[rank];
}

/* The index in `topology`, or its number of nodes. */
static size_t same_node(const struct topology *topology, const struct topology_node *node)
{
    for (size_t rank = 0; rank < IDENTITIES; rank++)
        for (size_t i = 0; i < topology->node_count; i++)
            if (strcmp(identity(&topology->nodes[i], rank), identity(node, rank)) == 0)
                return i;
    return topology->node_count;
}

static void update_nodes(struct update *update)
{
    const struct topology *own = update->own.topology, *found = update->found.topology;

    for (size_t i = 0; i < found->node_count; i++) {
        size_t same = same_node(own, &found->nodes[i]);

        if (same == own->node_count) {
            add_node(update, i);
            continue;
        }
        const struct topology_node *node = &own->nodes[same];
        compare(update, node->name, "address roles cgroup volumes api-ca api-certificate api-key",
                node_entry(&update->own, same), node_entry(&update->found, i));
        if ((node->roles & ROLE_DATABASE) != 0)
            differs(update, arena_printf(update->arena, "%s.application-name", node->name),
                    node->application_name, found->nodes[i].application_name);
    }
    for (size_t i = 0; i < own->node_count; i++)
        if ((own->nodes[i].roles & ROLE_DATABASE) != 0 &&
            same_node(found, &own->nodes[i]) == found->node_count)
            texts_include(update->arena, &update->result.differences,
                          arena_printf(update->arena,
                                       "%s: not found; remove it if it has left the cluster",
                                       own->nodes[i].name));
}

/* ---- the file ---- */

/* Only root can keep another user's ownership. */
static enum status replace(const char *path, const char *candidate, struct error *err)
{
    struct stat info;

    if (stat(path, &info) != 0 ||
        (chown(candidate, info.st_uid, info.st_gid) != 0 && errno != EPERM) ||
        chmod(candidate, info.st_mode & ALLPERMS) != 0 || rename(candidate, path) != 0)
        return error_system(err, "could not write %s", path);
    return STATUS_OK;
}

static enum status write_file(struct update *update, const char *file, struct error *err)
{
    struct arena *arena = update->arena;
    const struct document *own = &update->own;
    const char *path = path_resolved(arena, file);
    const char *candidate = arena_printf(arena, "%s.updated", path);
    OWNED_BUFFER struct buffer text = BUFFER(TEXT_MAX);
    struct document result = {0};
    struct error cause = {0};

    /* In UTF-16, or with other line breaks, the parser's lines are not ours. */
    if (strstr(texts_at(own->lines, (size_t) update->nodes_key->line - 1), "nodes") == NULL)
        return error_set(err, STATUS_INVALID, "it is not UTF-8 with LF or CRLF line ends");
    buffer_puts(&text, own->mark);
    for (size_t i = 0; i < own->lines.count; i++)
        buffer_printf(&text, "%s%s", i > 0 ? "\n" : "", own->lines.items[i]);
    TRY(json_write_text(candidate, buffer_text(&text), err));
    enum status status = STATUS_INVALID;
    if (load(arena, candidate, &result, &cause)) {
        status = replace(path, candidate, err);
    } else {
        error_set(err, status, "the result would not load, as when the nodes are in brackets");
        error_detail(err, "%s", cause.message);
    }
    unlink(candidate);
    return status;
}

static void select_guesses(struct update *update, const struct texts *guesses)
{
    texts_include(update->arena, &update->subjects, "archive");
    texts_include(update->arena, &update->subjects, "nodes");
    for (size_t i = 0; i < guesses->count; i++)
        for (size_t j = 0; j < update->subjects.count; j++) {
            const char *guess = guesses->items[i], *subject = update->subjects.items[j];

            if (strncmp(guess, subject, strlen(subject)) == 0 &&
                strchr(".:", guess[strlen(subject)]) != NULL)
                texts_include(update->arena, &update->result.guesses, guess);
        }
}

enum status update_topology(struct arena *arena, const char *file, const char *found_file,
                            const struct description *description, struct update_result *ret_result,
                            struct error *err)
{
    struct update update = {.arena = arena};

    if (!load(arena, file, &update.own, err) || !load(arena, found_file, &update.found, err))
        return err->code;
    if (update.own.topology->url != NULL)
        return error_set(err, STATUS_INVALID, "%s has no nodes", file);
    update.own.lines.items = update.edited =
        arena_copy(arena, update.own.lines.items, update.own.lines.count, sizeof(char *));
    find_place(&update);
    update_nodes(&update);
    add_hosts(&update);
    add_archive(&update);
    compare_sections(&update);
    select_guesses(&update, &description->guesses);
    *ret_result = update.result;
    if (update.result.added.count == 0 || write_file(&update, file, err) == STATUS_OK)
        return STATUS_OK;
    error_context(err, "could not update %s", file);
    error_hint(err, "The file is unchanged. Copy these from %s: %s.", found_file,
               texts_join(arena, update.result.added, "; "));
    return err->code;
}

/* SPDX-License-Identifier: MIT */
/* The entries come from the requests that a run can make, as they do in the agent. */
#include "topologies/file/topology_policy.h"

#include "faults/allow_list.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "topologies/archive/requests.h"
#include "topologies/node_mark.h"

/* Takes `params`. */
static void add(json_t *list, const char *method, json_t *params)
{
    allow_list_add(list, method, params);
    json_decref(params);
}

static void add_question(json_t *list, const char *const *argv, const struct archive_use *use)
{
    OWNED_ARENA struct arena *arena = arena_new();

    add(list, REQUEST_OF(archive_ask, .argv = texts_of_json(arena, archiver_argv(argv, use))));
}

static void add_scan(json_t *list, struct archive_scan_request request)
{
    add(list, "archive.scan", JSON_FROM(archive_scan_request, &request));
}

static void add_restore(json_t *list, struct archive_restore_request request)
{
    add(list, "archive.restore", JSON_FROM(archive_restore_request, &request));
}

static void add_backup_questions(json_t *list, const struct archive_use *named)
{
    const struct archiver *archiver = named->archiver;

    add_question(list, archiver->list, named);
    for (size_t i = 0; archiver->describe != NULL && archiver->describe[i] != NULL; i++)
        add_question(list, archiver->describe[i], named);
}

static void add_for_member(struct arena *arena, json_t *list, const struct topology *topology)
{
    const struct archive_use own = archiver_use(topology);
    const struct archive_use use = archiver_latest(own.archiver, own);

    if (use.archiver->verify != NULL)
        add_question(list, use.archiver->verify, &use);
    if (topology->database.container_data != NULL) {
        const struct archive_use named = archiver_use_aside(arena, topology, ALLOW_ANY_BACKUP);

        add_backup_questions(list, &named);
        return;
    }
    add_scan(list, archiver_scan_fetched(arena, topology));
    add(list, REQUEST_OF(postgres_restore,
                         .argv = texts_of_json(arena, archiver_argv(use.archiver->fetch, &use)),
                         .restore_command =
                             archiver_command(arena, use.archiver->restore_command, &use)));
}

static void add_for_reader(struct arena *arena, json_t *list, const struct topology *topology)
{
    const struct archive_use named = archiver_use_aside(arena, topology, ALLOW_ANY_BACKUP);
    const struct archive_use latest = archiver_use_aside(arena, topology, NULL);

    add_question(list, named.archiver->version, &named);
    add_backup_questions(list, &named);
    add_scan(list, archiver_scan_files(arena, topology));
    add_scan(list, archiver_scan_fetched(arena, topology));
    add_restore(list, archiver_restore(arena, topology, &named));
    add_restore(list, archiver_restore(arena, topology, &latest));
}

/* With these, a node shows which cluster wrote the archive. */
static void add_listings(struct arena *arena, json_t *list, const struct topology *topology)
{
    struct archive_use any = archiver_use_aside(arena, topology, ALLOW_ANY_BACKUP);
    bool has_several = any.archiver->list_repository != NULL;

    any.repository = any.directory = ALLOW_ANY_BACKUP;
    if (has_several || topology->archive.list_only)
        add_backup_questions(list, &any);
    if (has_several)
        add_question(list, any.archiver->list_repository, &any);
    if (topology->archive.list_only && topology->database.container_data == NULL)
        add_scan(list, archiver_scan_fetched(arena, topology));
    add_question(list, any.archiver->list_wal, &any);
}

const struct topology_node *topology_load_node(const struct topology *topology, const char *name)
{
    const struct topology_node *node =
        name != NULL ? topology_node(topology, name) : topology_first(topology, ROLE_CLIENT);

    return node != NULL && (node->roles & ROLE_CLIENT) != 0 ? node : NULL;
}

static const char *text_in(const struct yaml_node *mapping, const char *key)
{
    const struct yaml_node *value = yaml_get(mapping, key);

    return value != NULL ? value->text : NULL;
}

static void add_for_loads(json_t *list, const struct topology *topology,
                          const struct topology_node *node)
{
    const struct yaml_node *loads = topology->load.programs;

    for (size_t i = 0; loads != NULL && i < loads->count; i++)
        if (topology_load_node(topology, text_in(loads->items[i], "node")) == node)
            add(list, "user-load.start",
                json_pack("{s:{s:s*}}", "load", "password-file",
                          text_in(loads->items[i], "password-file")));
}

const json_t *topology_unlisted(struct arena *arena, const struct topology *topology,
                                const struct topology_node *node, const json_t *allowed)
{
    OWNED_JSON json_t *needed = json_array();
    const struct archive_use use = archiver_use(topology);
    bool is_member = use.archiver != NULL && (node->roles & ROLE_DATABASE) != 0;
    bool is_reader = topology->archive.tool != NULL && node == archiver_reader(topology);

    add(needed, "session.open", topology_session(topology, node, "", 0));
    add_for_loads(needed, topology, node);
    if (is_member && !topology->archive.list_only)
        add_for_member(arena, needed, topology_on(arena, topology, node->name));
    if (is_reader)
        add_for_reader(arena, needed, topology);
    /* A new list gets these entries. Those of earlier releases lack some, and a run can do without.
     */
    if ((is_member || is_reader) && json_array_size(allowed) == 0)
        add_listings(arena, needed, topology);
    return json_own(arena, allow_list_missing(allowed, needed));
}

const json_t *topology_unlisted_listings(struct arena *arena, const struct topology *topology,
                                         const struct topology_node *node, const json_t *allowed)
{
    return json_own(arena,
                    allow_list_missing(allowed, topology_unlisted(arena, topology, node, NULL)));
}

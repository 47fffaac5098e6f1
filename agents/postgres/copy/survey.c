/* SPDX-License-Identifier: MIT */
/* The part of the preflight that records what a rebuild of this member would need. */
#include <limits.h>
#include <stdcountof.h>

#include "agents/postgres/copy/own_files.h"
#include "agents/postgres/copy/tree.h"
#include "agents/postgres/postgres_local.h"
#include "agents/postgres/postgres_methods.h"
#include "agents/postgres/postgres_stopped.h"
#include "lib/base/owned.h"

static enum status ask_named(const struct method_call *call, json_t **ret_named, struct error *err)
{
    static const char query[] =
        "SELECT coalesce(json_agg(file), '[]') FROM (SELECT sourcefile FROM pg_file_settings"
        " UNION SELECT setting FROM pg_settings WHERE name ~ '_(file|keyfile)$'"
        " AND name <> 'external_pid_file') AS named (file) WHERE file <> ''";
    OWNED_PG PGconn *connection = NULL;
    char config[PATH_MAX];

    TRY(postgres_connect(call->session, NULL, NULL, call->deadline_ns, &connection, err));
    TRY(pg_query_text(connection, "SHOW config_file", call->deadline_ns, config, sizeof config,
                      err));
    TRY(postgres_stopped_note_config(call->session, config, err));
    return postgres_query_json(connection, query, call->deadline_ns, ret_named, err);
}

static json_t *main_links(const struct data_layout *layout)
{
    const char *data = layout->session->database.data;
    const char *paths[] = {data, tree_path(layout->arena, data, "pg_wal")};
    json_t *links = json_array();

    for (size_t i = 0; i < countof(paths); i++)
        if (tree_link(layout->arena, paths[i]) != NULL)
            json_array_append_new(links, json_string(paths[i]));
    return links;
}

enum status postgres_record_layout(const struct method_call *call, json_t **ret_result,
                                   struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *named = NULL;
    struct data_layout layout = {.arena = arena, .session = call->session};

    if (call->session->database.container_data != NULL) { /* Ordeal never rebuilds it */
        *ret_result =
            json_pack("{s:[], s:[], s:o}", "obstacles", "outside", "links", main_links(&layout));
        return STATUS_OK;
    }
    enum status status = ask_named(call, &named, err);
    if (status == STATUS_OK)
        status = data_layout_survey(arena, call->session, named, &layout, err);
    if (status == STATUS_OK)
        status = own_files_save(&layout, err);
    if (status == STATUS_OK)
        *ret_result = json_pack("{s:O, s:O, s:o}", "obstacles", layout.obstacles, "outside",
                                layout.outside, "links", main_links(&layout));
    return status;
}

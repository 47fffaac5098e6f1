/* SPDX-License-Identifier: MIT */
/* An archive of WAL-G that has every file that is asked for, and restores every commit. */
#include "lib/pg/wal_segment.h"
#include "tests/support/sim/sim_inside.h"

enum { BACKUP_MS = 1100 };

static void ask_archiver(struct sim_message *request)
{
    bool lists = values_lists((struct values){request->params}, "argv", "backup-list");
    OWNED_JSON json_t *output = lists ? json_array() : json_object();

    for (int i = 1; lists && i <= sim.backups; i++)
        json_array_append_new(output,
                              sim_json("{'backup_name':'base_%d', 'time':'2026-01-01T00:00:%02dZ',"
                                       "'wal_file_name':'000000010000000000000003'}",
                                       i, i));
    OWNED_MEMORY char *text = json_dumps(output, 0);
    request->reply = json_pack("{s:s}", "text", text);
}

static void back_up(struct sim_message *request)
{
    sim.backups++;
    request->work_ms = BACKUP_MS;
}

static void switch_segment(struct sim_message *request)
{
    struct model_node *primary = sim_server(request->agent);

    primary->lsn += MODEL_SEGMENT_BYTES - primary->lsn % MODEL_SEGMENT_BYTES;
    model_flow();
    request->reply = sim_json("{'lsn':'%s'}", model_lsn(primary->lsn));
}

/* `range` is NAME or FIRST-LAST. Returns the number of segments. */
static int list_segments(struct buffer *file, const char *range)
{
    uint64_t lsn = 0, last = 0;
    uint32_t timeline = 0;
    char name[WAL_NAME_SIZE];
    int count = 0;

    snprintf(name, sizeof name, "%.24s", range);
    SIM_REQUIRE(wal_name_parse(name, MODEL_SEGMENT_BYTES, &timeline, &lsn) &&
                    wal_name_parse(range + strlen(range) - strlen(name), MODEL_SEGMENT_BYTES,
                                   &timeline, &last),
                "%s is no range of segments", range);
    for (; lsn <= last; lsn += MODEL_SEGMENT_BYTES, count++) {
        wal_name(timeline, lsn, MODEL_SEGMENT_BYTES, name);
        buffer_printf(file,
                      "{\"name\":\"%s\",\"object\":\"%s\",\"timeline\":%u,\"lsn\":\"%s\",\"crc\":1,"
                      "\"system\":\"7\",\"carried\":0,\"owed\":0,\"overwritten\":false}\n",
                      name, name, timeline, model_lsn(lsn));
    }
    return count;
}

static void scan(struct sim_message *request)
{
    struct buffer *file = sim_spool(request->agent, "archive.jsonl");
    int segments = 0, histories = 0;

    for (const char *const *name = json_argv(sim.arena, json_object_get(request->params, "names"));
         *name != NULL; name++) {
        if (strstr(*name, ".history") == NULL) {
            segments += list_segments(file, *name);
            continue;
        }
        uint32_t parent = (uint32_t) strtoul(*name, NULL, 16) - 1;
        buffer_printf(file, "{\"name\":\"%s\",\"object\":\"%s\",\"history\":\"%u\\t%s\"}\n", *name,
                      *name, parent, model_lsn(model_timeline_end(parent)));
        histories++;
    }
    request->reply =
        sim_json("{'file':'archive.jsonl', 'segments':%d, 'histories':%d, 'intact':%d}", segments,
                 histories, segments + histories);
}

bool sim_fetch_backup(struct sim_message *request)
{
    if (sim.unrestorable) {
        request->status = STATUS_FAILED;
        request->error = "could not decrypt the backup";
    }
    return !sim.unrestorable;
}

static void restore(struct sim_message *request)
{
    const struct model_node *primary = model_primary();

    if (!sim_fetch_backup(request))
        return;
    request->reply = sim_spool_tokens(request->agent, "restored.tokens", primary);
    json_object_update_new(
        request->reply,
        sim_json(
            "{'timeline':%u, 'history':[{'timeline':%u, 'lsn':'%s'}], 'unchecked':[], 'examined':["
            "{'method':'write', 'ok':true}, {'method':'amcheck', 'ok':true},"
            "{'method':'pages', 'ok':true}, {'method':'checksums', 'ok':true}]}",
            primary->timeline + 1, primary->timeline, model_lsn(primary->lsn)));
}

static void try_restore(struct sim_message *request)
{
    const struct model_node *primary = model_primary();

    if (sim_fetch_backup(request))
        request->reply = sim_json("{'history':[{'timeline':%u, 'lsn':'%s'}], 'blocks':4000}",
                                  primary->timeline, model_lsn(primary->lsn));
}

const struct sim_method sim_archive_methods[] = {
    {"archive.room", .reply = "{'free_bytes':1000000000000}"},
    {"archive.needs", .reply = "{'missing_locales':[],'missing_libraries':[],'lacks_icu':false,"
                               "'locale_sources':true,'apt':true}"},
    {"archive.list", .reply = "{'files':[]}"},
    {"archive.ask", .serve = ask_archiver},
    {"archive.backup", SIM_PRIMARY, .serve = back_up},
    {"archive.switch", SIM_PRIMARY, .serve = switch_segment},
    {"archive.scan", .serve = scan},
    {"archive.restore", .serve = restore},
    {.name = "archive.backlog"},
    {.name = "archive.clean"},
    {"archive.push", SIM_SERVER, .reply = "{'pushed':[]}"},
    {.name = "archive.wal"},
    {"archive.trial", .serve = try_restore},
    {0},
};

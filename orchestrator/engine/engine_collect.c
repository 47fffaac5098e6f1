/* SPDX-License-Identifier: MIT */
/*
 * The evidence that the checks judge: ledgers and present sets fetched from the nodes' spools, the
 * state of replication asked from the standbys themselves, a commit watched while it waits.
 */
#include <fcntl.h>
#include <inttypes.h>
#include <openssl/evp.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/engine_collect.h"
#include "orchestrator/engine/engine_state.h"
#include "topologies/ha/layout.h"

enum {
    FILE_MS = 20000,
    QUORUM_MS = 20000,
    TOKENS_STALL_MS = 120000,
    REPLAY_LOOK_MS = 100,
    CHUNK_MAX = 1024 * 1024
};

/* ---- files of the spool ---- */

static enum status write_chunk(int fd, const char *text, const char *path, size_t *ret_length,
                               struct error *err)
{
    size_t length = strlen(text);

    if (length % 4 != 0 || length > CHUNK_MAX * 4 / 3 + 8)
        return error_set(err, STATUS_PROTOCOL, "received invalid base64 data for %s", path);
    OWNED_ARENA struct arena *arena = arena_new();
    unsigned char *bytes = arena_alloc(arena, length / 4 * 3 + 4);
    int count = EVP_DecodeBlock(bytes, (const unsigned char *) text, (int) length);
    if (count < 0)
        return error_set(err, STATUS_PROTOCOL, "received invalid base64 data for %s", path);
    for (size_t i = length; i > 0 && text[i - 1] == '='; i--)
        count--;
    if (write(fd, bytes, (size_t) count) != count)
        return error_system(err, "could not write %s", path);
    *ret_length = (size_t) count;
    return STATUS_OK;
}

enum status collect_into(struct engine *engine, const char *node, const char *name, int fd,
                         const char *path, struct error *err)
{
    for (int64_t offset = 0;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        json_t *params = json_pack("{s:s, s:s, s:I}", "run", engine->run, "name", name, "offset",
                                   (json_int_t) offset);
        const struct file_read_reply *chunk = NULL;
        size_t length = 0;

        TRY(CLUSTER_CALL(arena, engine->cluster, node, file_read, params, FILE_MS, &chunk, err));
        TRY(write_chunk(fd, chunk->data, path, &length, err));
        offset += (int64_t) length;
        if (chunk->end || offset >= chunk->size)
            return STATUS_OK;
        if (length == 0)
            return error_set(err, STATUS_PROTOCOL, "file %s from %s is truncated", name, node);
    }
}

enum status collect_file(struct engine *engine, const char *node, const char *name,
                         const char *folder, struct error *err)
{
    OWNED_BUFFER struct buffer path = BUFFER(8192);

    buffer_printf(&path, "%s/%s/%s", engine->options->folder, folder, path_base(name));
    OWNED_FD int fd = open(buffer_text(&path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0644);
    if (fd < 0)
        return error_system(err, "could not create %s", buffer_text(&path));
    return collect_into(engine, node, name, fd, buffer_text(&path), err);
}

static bool is_ledger(const char *name)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && strcmp(dot, ".ledger") == 0;
}

static void journal_missing(struct engine *engine, const char *node, const char *file,
                            const struct error *error)
{
    journal_event(engine->journal, EVENT_ledger_missing,
                  json_pack("{s:s, s:s, s:s}", "node", node, "file", file, "text", error->message));
}

static void collect_from(struct engine *engine, const char *node)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct file_list_reply *spool = NULL;
    struct error error = {0};

    if (CLUSTER_CALL(arena, engine->cluster, node, file_list, engine_params(engine), FILE_MS,
                     &spool, &error) != STATUS_OK) {
        journal_missing(engine, node, "all", &error);
        return;
    }
    EACH (file, spool->files)
        if (is_ledger(file->name) &&
            collect_file(engine, node, file->name, "ledger", &error) != STATUS_OK)
            journal_missing(engine, node, file->name, &error);
}

void collect_ledgers(struct engine *engine)
{
    for (size_t i = 0; i < engine->load_count; i++)
        collect_from(engine, engine->loads[i].node->name);
}

/* ---- present sets ---- */

/* A table that takes longer to read than the check allows is not judged. */
static enum status read_tokens(struct engine *engine, const char *node,
                               const struct postgres_tokens_reply **ret_reply, struct error *err)
{
    struct opt_int budget =
        values_int((struct values){engine->scenario->checks}, "durability.budget");
    json_t *params = engine_params(engine);
    int64_t timeout_ms = engine_limit_job(engine, params, TOKENS_STALL_MS, budget.value);
    char words[32];
    enum status status = CLUSTER_CALL(engine->arena, engine->cluster, node, postgres_tokens, params,
                                      timeout_ms, ret_reply, err);

    if (status == STATUS_TIMEOUT && budget.known)
        return error_context(err, "exceeded the time limit of %s",
                             units_duration_text(budget.value, words, sizeof words));
    return status;
}

static bool journal_present(struct engine *engine, const struct ha_member *member)
{
    const char *node = member->node->name, *role = member->primary ? "primary" : "standby";
    const struct postgres_tokens_reply *reply = NULL;
    struct error error = {0};

    if (read_tokens(engine, node, &reply, &error) != STATUS_OK ||
        collect_file(engine, node, reply->file, "ledger", &error) != STATUS_OK) {
        journal_event(engine->journal, EVENT_present,
                      json_pack("{s:s, s:s, s:o}", "node", node, "role", role, "error",
                                json_from_error(&error)));
        return false;
    }
    const char *file = arena_printf(engine->arena, "ledger/%s", path_base(reply->file));
    journal_event(engine->journal, EVENT_present,
                  json_pack("{s:s, s:s, s:I, s:s, s:I, s:b}", "node", node, "role", role,
                            "timeline", (json_int_t) member->timeline, "file", file, "tokens",
                            (json_int_t) reply->tokens, "agree", reply->agree));
    return true;
}

/* ---- replication ---- */

static bool all_replayed(const struct ha_state *state, uint64_t lsn)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (!member->primary && member->running && !member->delayed &&
            member->server.replay_lsn.value < lsn)
            return false;
    }
    return true;
}

/* Absence on a standby means something only once it has replayed what the primary had. */
enum status collect_await_replay(struct engine *engine, uint64_t lsn, struct error *err)
{
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&engine->ha, HA_STALL_MS);
    int64_t deadline_ns = deadline_in_ms(HA_STALL_MS);

    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;
        enum status status = engine->ha.driver->state(&engine->ha, arena, &state, err);

        if (status == STATUS_OK && all_replayed(&state, lsn))
            return STATUS_OK;
        if (status == STATUS_OK && ha_wait_over(&engine->ha, deadline_ns))
            return error_set(err, STATUS_TIMEOUT,
                             "a standby's replay stands still before the primary's WAL position");
        if (status == STATUS_OK)
            status = cluster_pause(engine->cluster, REPLAY_LOOK_MS, err);
        if (status != STATUS_OK)
            return status;
    }
}

/* "" if it is unknown. */
static json_t *lsn_json(struct opt_lsn lsn)
{
    char text[PG_LSN_TEXT_SIZE] = "";

    if (lsn.known)
        pg_lsn_text(lsn.value, text);
    return json_string(text);
}

/* The slots that outlive a session. Idle ones keep WAL until the disk is full. */
static json_t *permanent_slots(const struct ha_member *member, bool only_idle)
{
    json_t *slots = json_array();

    EACH (slot, member->server.slots)
        if (!slot->temporary && (!only_idle || (!slot->active && slot->restart_lsn.known)))
            json_array_append_new(
                slots, json_pack("{s:s, s:b, s:o?}", "name", slot->name, "active", slot->active,
                                 "restart_lsn",
                                 slot->restart_lsn.known ? lsn_json(slot->restart_lsn) : NULL));
    return slots;
}

enum status collect_slots(struct engine *engine, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    enum status status = ha_await(&engine->ha, arena, &state, err);

    for (size_t i = 0; status == STATUS_OK && i < state.count; i++)
        if (state.members[i].running)
            journal_event(engine->journal, EVENT_slots,
                          json_pack("{s:s, s:o}", "node", state.members[i].node->name, "slots",
                                    permanent_slots(&state.members[i], false)));
    return status;
}

static bool is_past_fork(const struct ha_member *primary, const struct ha_member *member)
{
    EACH (ended, primary->server.history)
        if (ended->timeline == member->timeline)
            return member->lsn > ended->lsn;
    return false;
}

static json_t *layout_json(const struct ha_member *primary, const struct ha_member *member)
{
    json_t *names = json_array();

    EACH (slot, member->server.slots)
        json_array_append_new(names, json_string(slot->name));
    return json_pack("{s:s*, s:s*, s:o, s:b, s:b, s:b}", "upstream",
                     member->cascading ? member->upstream->node->name : NULL, "slot",
                     layout_slot(member), "slots", names, "delayed", member->delayed, "holding",
                     member->holding, "past_fork", is_past_fork(primary, member));
}

/* What the primary says of a standby, and what the standby says of itself. */
static json_t *standby_json(const struct ha_member *primary, const struct ha_member *member)
{
    static const struct server_standby unlisted = {.state = "", .sync_state = ""};
    const struct server_standby *row = layout_sender_row(primary, member->node->application_name);

    if (row == NULL)
        row = &unlisted;
    json_t *json = json_pack(
        "{s:s, s:s, s:s, s:o, s:o, s:o, s:b, s:I, s:o}", "node", member->node->name, "state",
        row->state, "sync_state", row->sync_state, "flush_lsn", lsn_json(row->flush_lsn),
        "own_receive_lsn", lsn_json(member->server.receive_lsn), "own_replay_lsn",
        lsn_json(member->server.replay_lsn), "streaming", member->streaming, "timeline",
        (json_int_t) member->timeline, "idle_slots", permanent_slots(member, true));

    json_object_update_new(json, layout_json(primary, member));
    return json;
}

/* `lsn` is a position that every standby has had the time to reach. */
static void journal_replication(struct engine *engine, const struct ha_state *state,
                                const struct ha_member *primary, uint64_t reached)
{
    json_t *standbys = json_array();
    char lsn[PG_LSN_TEXT_SIZE];

    pg_lsn_text(reached, lsn);
    for (size_t i = 0; i < state->count; i++)
        if (&state->members[i] != primary)
            json_array_append_new(standbys, standby_json(primary, &state->members[i]));
    journal_event(engine->journal, EVENT_replication,
                  json_pack("{s:s, s:s, s:s, s:o, s:o, s:I}", "primary", primary->node->name, "lsn",
                            lsn, "sync_set", state->sync_set, "standbys", standbys, "slots",
                            permanent_slots(primary, false), "foreign_sync",
                            (json_int_t) layout_foreign_sync(state, primary)));
}

static void journal_timeline(struct engine *engine, const struct ha_member *primary)
{
    journal_event(engine->journal, EVENT_timeline,
                  json_pack("{s:s, s:I, s:o}", "node", primary->node->name, "timeline",
                            (json_int_t) primary->timeline, "history",
                            values_member_json(primary->server.source, "history")));
}

static void journal_quorum_wait(struct engine *engine, const char *primary)
{
    json_t *params = json_pack("{s:s, s:i}", "run", engine->run, "timeout_ms", (int) QUORUM_MS);
    json_t *result = NULL;
    struct error error = {0};

    if (cluster_call(engine->cluster, primary, "postgres.quorum-wait", params, QUORUM_MS + STATE_MS,
                     &result, &error) != STATUS_OK) {
        journal_note(engine->journal, "could not verify that a commit waits for a standby: %s",
                     error.message);
        return;
    }
    json_t *event = json_pack("{s:s}", "node", primary);
    json_object_del(result, "event"); /* PostgreSQL's wait event; the journal has its own `event` */
    json_object_update_missing(event, result);
    json_decref(result);
    journal_event(engine->journal, EVENT_quorum_wait, event);
}

/* ---- all of it ---- */

static void collect_database(struct engine *engine)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state before, state;
    struct error error = {0};

    if (engine_members(engine, arena, &before, &error) != STATUS_OK) {
        journal_note(engine->journal, "could not get the state of the members: %s", error.message);
        return;
    }
    const struct ha_member *primary = ha_primary(&before);
    if (primary == NULL) {
        journal_note(engine->journal, "no data was compared: there is no single primary");
        return;
    }
    /* also one that came too late for the recovery: the workload's tables are dropped there */
    snprintf(engine->final_primary, sizeof engine->final_primary, "%s", primary->node->name);
    if (engine->topology->url != NULL) {
        url_compare_primaries(engine, primary);
        engine->url.read = journal_present(engine, primary);
        return;
    }
    uint64_t reached = primary->lsn;
    journal_timeline(engine, primary);
    journal_quorum_wait(engine, primary->node->name);
    if (collect_await_replay(engine, reached, &error) != STATUS_OK)
        journal_note(engine->journal, "%s", error.message);
    if (ha_await(&engine->ha, arena, &state, &error) != STATUS_OK ||
        (primary = ha_primary(&state)) == NULL) {
        journal_note(engine->journal, "lost the primary during the checks");
        return;
    }
    journal_replication(engine, &state, primary, reached);
    for (size_t i = 0; i < state.count; i++)
        if (state.members[i].running && !state.members[i].delayed)
            journal_present(engine, &state.members[i]);
    archive_collect(engine, primary);
}

void collect_run(struct engine *engine)
{
    collect_ledgers(engine);
    collect_database(engine);
}

/* Apart from the rest: it stops servers, so that no signal may end it in the middle. */
void collect_integrity(struct engine *engine)
{
    if (engine_completed(engine) && engine->final_primary[0] != '\0' &&
        check_needing(engine->scenario->checks, CHECK_NEEDS_INTEGRITY) != NULL)
        integrity_run(engine, engine->final_primary);
}

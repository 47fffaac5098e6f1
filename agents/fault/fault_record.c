/* SPDX-License-Identifier: MIT */
#include "agents/fault/fault_record.h"

#include <fcntl.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "agents/core/fault_cluster.h"
#include "agents/core/fault_database.h"
#include "agents/fault/fault_restart.h"
#include "agents/fault/fault_wal.h"
#include "agents/guardian/journal.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { RECORD_VERSION = 1, POLL_FIRST_MS = 2, POLL_MAX_MS = 50 };

/* --- the context ----------------------------------------------------------------------------- */

/* The archiver runs as PostgreSQL's owner, which the agent determines. */
static json_t *archive_json(const struct session *session)
{
    json_t *json = json_deep_copy(session->archive);
    const char *owner = session->database.owner;

    json_object_set_new(json, "owner", json_string(owner != NULL ? owner : "postgres"));
    return json;
}

static json_t *peers_json(const struct session *session)
{
    json_t *peers = json_array();

    for (size_t i = 0; i < session->peer_count; i++)
        json_array_append_new(peers, fault_peer_json(&session->peers[i]));
    return peers;
}

json_t *fault_context_json(const struct session *session)
{
    json_t *json = json_pack("{s:s, s:s, s:i, s:o}", "node", session->node, "control_address",
                             session->control_address, "control_port", session->control_port,
                             "peers", peers_json(session));

    if (session->is_database) {
        json_object_set_new(json, "data_directory", json_string(session->database.data));
        if (session->database.container_data != NULL)
            json_object_set_new(json, "container_data",
                                json_string(session->database.container_data));
        json_object_set_new(json, "database_port", json_integer(session->database.port));
    } else if (session->has_database)
        json_object_set_new(json, "database_port", json_integer(session->database.port));
    if (session->has_database)
        json_object_set_new(json, "database", fault_database_json(session));
    if (session->is_database && session->ha.may_restart)
        json_object_set_new(json, "restart", fault_restart_json(session));
    if (session->ha_json != NULL)
        json_object_set_new(json, "ha", json_deep_copy(session->ha_json));
    if (session->endpoint_address != NULL)
        json_object_set_new(json, "endpoint", json_string(session->endpoint_address));
    if (session->tunnels != NULL)
        json_object_set_new(json, "tunnels", json_deep_copy(session->tunnels));
    if (session->volumes != NULL)
        json_object_set(json, "volumes", (json_t *) (uintptr_t) session->volumes);
    if (session->archive != NULL)
        json_object_set_new(json, "archive", archive_json(session));
    if (session->power_on != NULL)
        json_object_set_new(json, "power",
                            json_pack("{s:o, s:o, s:o}", "off", json_from_argv(session->power_off),
                                      "cut", json_from_argv(session->power_cut), "on",
                                      json_from_argv(session->power_on)));
    return json;
}

static const char *const *read_argv(struct arena *arena, const json_t *json)
{
    return json_array_size(json) > 0 ? json_argv(arena, json) : NULL;
}

static const struct fault_volume *read_volumes(struct arena *arena, const json_t *json)
{
    struct fault_volume *volumes = arena_array(arena, json_object_size(json), sizeof *volumes);
    const char *name;
    json_t *path;
    size_t i = 0;

    json_object_foreach((json_t *) (uintptr_t) json, name, path)
    {
        const char *text = json_string_value(path);
        volumes[i++] = (struct fault_volume){.name = name, .path = text != NULL ? text : ""};
    }
    return volumes;
}

static const struct fault_archive *read_archive(struct arena *arena, const json_t *json)
{
    struct fault_archive *archive = arena_alloc(arena, sizeof *archive);

    *archive = (struct fault_archive){.tool = json_text(json, "tool", ""),
                                      .config = json_text(json, "config", ""),
                                      .files = json_text(json, "files", NULL),
                                      .wal = json_text(json, "wal", ""),
                                      .backups = json_text(json, "backups", ""),
                                      .back_up = json_object_get(json, "back_up"),
                                      .show = json_object_get(json, "show"),
                                      .owner = json_text(json, "owner", NULL),
                                      .push = json_text(json, "push", "")};
    return json != NULL ? archive : NULL;
}

enum status fault_context_read(struct arena *arena, const json_t *json, const char *uid,
                               int64_t deadline_ns, struct power *power,
                               struct fault_context *ret_context, struct error *err)
{
    const json_t *peers = json_object_get(json, "peers");
    const json_t *programs = json_object_get(json, "power");
    const json_t *volumes = json_object_get(json, "volumes");
    struct fault_context context = {
        .node = json_text(json, "node", NULL),
        .uid = uid,
        .deadline_ns = deadline_ns,
        .data_directory = json_text(json, "data_directory", NULL),
        .container_data = json_text(json, "container_data", NULL),
        .database_port = (int) json_number(json, "database_port", 0),
        .database = fault_database_read(arena, json_object_get(json, "database")),
        .archive = read_archive(arena, json_object_get(json, "archive")),
        .control_address = json_text(json, "control_address", NULL),
        .control_port = (int) json_number(json, "control_port", 0),
        .endpoint = json_text(json, "endpoint", NULL),
        .tunnels = json_object_get(json, "tunnels"),
        .peer_count = json_array_size(peers),
        .volume_count = json_object_size(volumes),
        .save_wal = fault_wal_save,
    };

    if (context.node == NULL || context.control_address == NULL)
        return error_set(err, STATUS_INVALID, "the fault record has no node or control_address");
    struct fault_peer *items = arena_array(arena, context.peer_count, sizeof *items);
    for (size_t i = 0; i < context.peer_count; i++)
        TRY(fault_peer_read(json_array_get(peers, i), &items[i], err));
    context.peers = items;
    TRY(fault_ha_read(arena, json_object_get(json, "ha"), &context.ha, err));
    context.volumes = read_volumes(arena, volumes);
    fault_restart_read(arena, json_object_get(json, "restart"), &context);
    *power = (struct power){.off = read_argv(arena, json_object_get(programs, "off")),
                            .cut = read_argv(arena, json_object_get(programs, "cut")),
                            .on = read_argv(arena, json_object_get(programs, "on")),
                            .peer_count = context.peer_count,
                            .peers = context.peers};
    if (power->on != NULL) {
        context.power = power_call;
        context.power_cuts = power->cut != NULL;
        context.argument = power;
    }
    *ret_context = context;
    return STATUS_OK;
}

enum status fault_context_now(struct arena *arena, const struct method_call *call, const char *uid,
                              struct power *power, struct fault_context *ret_context,
                              struct error *err)
{
    return fault_context_read(arena, json_own(arena, fault_context_json(call->session)), uid,
                              call->deadline_ns, power, ret_context, err);
}

/* --- the record ------------------------------------------------------------------------------ */

/* What the guardian allows once at a time: a group on this node, of a power fault on its target. */
static json_t *exclusion_json(const struct fault *fault, const json_t *params)
{
    if (fault->excludes == NULL)
        return json_string("");
    return json_sprintf("%s%s%s", fault->excludes, fault->executor == EXECUTE_POWER ? ":" : "",
                        fault->executor == EXECUTE_POWER ? json_text(params, "node", "") : "");
}

json_t *fault_record_json(const struct session *session, const char *uid, const struct fault *fault,
                          json_t *params, json_t *record, int64_t hold_ms)
{
    return json_pack("{s:s, s:s, s:s, s:i, s:o, s:I, s:o*, s:o, s:o, s:o}", "uid", uid, "run",
                     session->run, "fault", fault->name, "version", RECORD_VERSION, "excludes",
                     exclusion_json(fault, params), "hold_ms", (json_int_t) hold_ms,
                     "boot_lease_ms", json_incref(json_object_get(params, "boot-lease")), "context",
                     fault_context_json(session), "params", params, "record", record);
}

enum status fault_record_read(struct arena *arena, const json_t *json, int64_t deadline_ns,
                              struct fault_record *ret_record, struct error *err)
{
    struct fault_record record = {0};
    const char *name = NULL;
    const json_t *context = NULL;
    int version = 0;

    TRY(json_read(json, "record", err, "{s:s, s:s, s:s, s:i, s:o, s?o, s:o}", "uid", &record.uid,
                  "run", &record.run, "fault", &name, "version", &version, "context", &context,
                  "params", &record.params, "record", &record.record));
    if (version != RECORD_VERSION)
        return error_set(err, STATUS_INVALID, "fault record %s: unknown version %d", record.uid,
                         version);
    record.fault = fault_find(name);
    if (record.fault == NULL)
        return error_set(err, STATUS_NOT_FOUND, "fault record %s: unknown fault '%s'", record.uid,
                         name);
    *ret_record = record;
    /* in place: the context points to the power driver beside it */
    return fault_context_read(arena, context, record.uid, deadline_ns, &ret_record->power,
                              &ret_record->context, err);
}

/* --- the journal ----------------------------------------------------------------------------- */

struct search {
    struct arena *arena;
    const char *uid;
    struct fault_history *history;
};

static void match_line(void *argument, const struct journal_line *line)
{
    const struct search *search = argument;
    struct fault_history *history = search->history;
    json_t *json = NULL;

    if (strcmp(line->uid, search->uid) != 0)
        return;
    if (line->kind != JOURNAL_OPEN) {
        history->closed_ns = line->at_ns;
        memcpy(history->by, line->who, sizeof history->by);
        memcpy(history->state, line->state, sizeof history->state);
    } else {
        bool parsed = json_parse_text(line->record, line->record_length, &json, NULL) == STATUS_OK;
        history->json = parsed ? json_own(search->arena, json) : NULL;
    }
}

enum status fault_history_find(struct arena *arena, const char *state_folder, const char *uid,
                               struct fault_history *ret_history, struct error *err)
{
    const char *path = arena_printf(arena, "%s/journal", state_folder);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    struct journal_damage damage;

    *ret_history = (struct fault_history){0};
    if (fd < 0)
        return error_system(err, "could not open %s", path);
    TRY(journal_read(fd, match_line, &(struct search){arena, uid, ret_history}, &damage, err));
    if (ret_history->json == NULL)
        return error_set(err, STATUS_NOT_FOUND, "no fault %s on this node", uid);
    return STATUS_OK;
}

/* --- observing ------------------------------------------------------------------------------- */

enum status fault_observe_until(const struct fault_record *record, enum effect wanted,
                                int64_t deadline_ns, int64_t *ret_seen_ns,
                                struct observation *ret_observation, struct error *err)
{
    int64_t first_ns = 0;

    for (int pause_ms = POLL_FIRST_MS;; pause_ms = MIN(2 * pause_ms, POLL_MAX_MS)) {
        struct observation seen = {0};

        if (fault_call_observe(record->fault, &record->context, record->record, &seen, err) !=
            STATUS_OK)
            return error_context(err, "could not observe %s", record->fault->name);
        if (first_ns == 0 && (seen.effect == EFFECT_ACTIVE || seen.effect == EFFECT_PARTIAL))
            first_ns = clock_boot_ns();
        if (seen.effect == wanted || seen.unobservable || !wait_more(deadline_ns, pause_ms)) {
            if (ret_seen_ns != NULL)
                *ret_seen_ns = first_ns;
            *ret_observation = seen;
            return STATUS_OK;
        }
        json_decref(seen.numbers);
    }
}

json_t *observation_json(struct observation *observation)
{
    json_t *text = json_string(observation->text);

    return json_pack("{s:s, s:o, s:o}", "state", effect_name(observation->effect), "text",
                     text != NULL ? text : json_string("(no text)"), "numbers",
                     observation->numbers != NULL ? observation->numbers : json_object());
}

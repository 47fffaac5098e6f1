/* SPDX-License-Identifier: MIT */
#include <string.h>

#include "orchestrator/scenario/survey.h"

#include "topologies/ha/layout.h"

struct survey {
    struct arena *arena; /* owns this, freed after the call */
    const struct cluster *cluster;
    struct ha_state state;
    size_t open;
    survey_done *done;
    void *argument;
};

struct question {
    struct survey *survey;
    struct ha_member *member;
};

static void conclude(struct survey *survey)
{
    struct ha_state *state = &survey->state;
    const struct ha_member *primary = ha_find_primary(state);

    for (size_t i = 0; primary != NULL && i < state->count; i++) {
        struct ha_member *member = &state->members[i];

        member->sync = member != primary &&
                       layout_confirms(layout_sender_row(primary, member->node->application_name));
    }
    layout_read(survey->cluster, state);
    survey->done(survey->argument, state);
    arena_free(survey->arena);
}

static void on_state(void *argument, enum status status, const json_t *result,
                     const struct error *error)
{
    struct question *question = argument;
    struct survey *survey = question->survey;
    struct ha_member *member = question->member;
    struct error invalid = {0};

    member->late = status == STATUS_TIMEOUT;
    if (status != STATUS_OK)
        member->problem = arena_strdup(survey->arena, error->message);
    else if (ha_read_member(survey->arena, result, member, &invalid) != STATUS_OK)
        member->problem = arena_strdup(survey->arena, invalid.message);
    if (--survey->open == 0)
        conclude(survey);
}

void survey_start(struct cluster *cluster, const struct topology *topology, int64_t timeout_ms,
                  survey_done *done, void *argument)
{
    struct arena *arena = arena_new();
    struct survey *survey = arena_alloc(arena, sizeof *survey);

    *survey =
        (struct survey){.arena = arena, .cluster = cluster, .done = done, .argument = argument};
    survey->state = ha_list_members(topology, arena);
    survey->open = survey->state.count;
    for (size_t i = 0; i < survey->state.count; i++) {
        struct question *question = arena_alloc(arena, sizeof *question);

        *question = (struct question){.survey = survey, .member = &survey->state.members[i]};
        cluster_post(cluster, question->member->node->name, "postgres.state", NULL, timeout_ms,
                     on_state, question);
    }
}

int64_t survey_gap_bytes(const struct ha_state *state, const struct ha_member *standby)
{
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *primary = &state->members[i];

        if (primary->node != state->primary || standby->lsn == 0 || primary->lsn == 0 ||
            standby->timeline != primary->timeline)
            continue;
        return primary->lsn > standby->lsn ? (int64_t) (primary->lsn - standby->lsn) : 0;
    }
    return -1;
}

static json_t *reached_json(const struct postgres_state_reply *server)
{
    const struct server_reached *reached = server->reached;

    return json_pack("{s:s*, s:I, s:I, s:b, s:b, s:b, s:b, s:b, s:b}", "system_identifier",
                     server->system_identifier, "uptime_ms", (json_int_t) reached->uptime_ms.value,
                     "standbys", (json_int_t) reached->standbys, "moves_disk", reached->moves_disk,
                     "has_schema", reached->has_schema, "publishes", reached->publishes,
                     "subscribes", reached->subscribes, "subscribes_schema",
                     reached->subscribes_schema, "standbys_hidden", reached->standbys_hidden);
}

json_t *survey_member_json(const struct ha_member *member)
{
    char lsn[PG_LSN_TEXT_SIZE];
    const char *role = !member->reachable || ha_late(member) ? "unknown"
                       : !member->running                    ? "down"
                       : member->primary                     ? "primary"
                                                             : "standby";

    pg_lsn_text(member->lsn, lsn);
    json_t *json = json_pack("{s:s, s:s, s:I, s:s, s:b, s:b}", "node", member->node->name, "role",
                             role, "timeline", (json_int_t) member->timeline, "lsn", lsn,
                             "streaming", member->streaming, "sync", member->sync);
    if (member->server.started != NULL)
        json_object_set_new(json, "started", json_string(member->server.started));
    if (member->server.reached != NULL)
        json_object_set_new(json, "reached", reached_json(&member->server));
    if (member->answer.settings.server_version != NULL)
        json_object_set_new(json, "version", json_string(member->answer.settings.server_version));
    if (member->server.replay_wait != NULL)
        json_object_set_new(
            json, "symptom",
            json_sprintf("its startup process waits on %s", member->server.replay_wait));
    else if (member->primary && member->server.sync_set != NULL &&
             strchr(member->server.sync_set, '*') != NULL)
        json_object_set_new(json, "symptom", json_string("its synchronous_standby_names has *"));
    if (member->problem != NULL)
        json_object_set_new(json, "problem", json_string(member->problem));
    return json;
}

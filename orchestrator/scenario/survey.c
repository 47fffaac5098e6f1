/* SPDX-License-Identifier: MIT */
#include <string.h>

#include "orchestrator/scenario/survey.h"

#include "lib/base/owned.h"
#include "lib/pg/fork_failure.h"
#include "topologies/ha/layout.h"

struct survey {
    struct arena *arena; /* owns this, freed after the call */
    struct cluster *cluster;
    int64_t timeout_ms;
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

void survey_start(const struct ha *ha, int64_t timeout_ms, survey_done *done, void *argument)
{
    struct arena *arena = arena_new();
    struct survey *survey = arena_alloc(arena, sizeof *survey);

    *survey = (struct survey){.arena = arena,
                              .cluster = ha->cluster,
                              .timeout_ms = pace_reply_ms(ha->pace, timeout_ms),
                              .done = done,
                              .argument = argument};
    survey->state = ha_list_members(ha->topology, arena);
    survey->open = survey->state.count;
    for (size_t i = 0; i < survey->state.count; i++) {
        struct question *question = arena_alloc(arena, sizeof *question);
        const char *node = survey->state.members[i].node->name;

        *question = (struct question){.survey = survey, .member = &survey->state.members[i]};
        cluster_post(ha->cluster, node, "postgres.state",
                     ha_state_params(pace_reply_ms(ha->pace, 0)), survey->timeout_ms, on_state,
                     question);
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

void survey_lags(struct arena *arena, const struct ha_state *state, struct standby_lags *lags)
{
    if (lags->items == NULL)
        lags->items = arena_array(arena, state->count, sizeof *lags->items);
    lags->count = 0;
    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];
        int64_t gap = survey_gap_bytes(state, member);

        if (!member->primary)
            lags->items[lags->count++] =
                (struct run_standby_lag){.node = member->node->name, .gap_bytes = {gap, gap >= 0}};
    }
}

static struct run_reached reached_of(const struct postgres_state_reply *server)
{
    const struct server_reached *reached = server->reached;

    if (reached == NULL)
        return (struct run_reached){0};
    return (struct run_reached){.system_identifier = server->system_identifier,
                                .uptime_ms = reached->uptime_ms.value,
                                .standbys = reached->standbys,
                                .moves_disk = reached->moves_disk,
                                .has_schema = reached->has_schema,
                                .publishes = reached->publishes,
                                .subscribes = reached->subscribes,
                                .subscribes_schema = reached->subscribes_schema,
                                .standbys_hidden = reached->standbys_hidden};
}

static const char *symptom_of(struct arena *arena, const struct ha_member *member)
{
    const struct postgres_state_reply *server = &member->server;

    if (server->replay_wait != NULL)
        return arena_printf(arena, "its startup process waits on %s", server->replay_wait);
    if (member->primary && server->sync_set != NULL && strchr(server->sync_set, '*') != NULL)
        return "its synchronous_standby_names has *";
    return fork_failure_text(server->refusal);
}

json_t *survey_member_json(const struct ha_member *member)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct run_reached reached = reached_of(&member->server);
    enum member_role role = !member->reachable || ha_late(member) ? MEMBER_UNKNOWN
                            : !member->running                    ? MEMBER_DOWN
                            : member->primary                     ? MEMBER_PRIMARY
                                                                  : MEMBER_STANDBY;

    return JSON_OF(event_member, .node = member->node->name, .role = role,
                   .timeline = member->timeline, .lsn = member->lsn, .streaming = member->streaming,
                   .sync = member->sync, .started = member->server.started,
                   .reached = member->server.reached != NULL ? &reached : NULL,
                   .version = member->answer.settings.server_version,
                   .symptom = symptom_of(arena, member), .problem = member->problem);
}

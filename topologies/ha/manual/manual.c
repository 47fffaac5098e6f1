/* SPDX-License-Identifier: MIT */
/*
 * `ha: { manager: manual }`: the operator's runbook, followed by a program and timed. When it looks
 * and how it starts and ends is here; what it does is in runbook.h.
 */
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "lib/pg/slot_name.h"
#include "topologies/ha/manual/runbook_fork.h"
#include "topologies/ha/manual/runbook_restore.h"

enum {
    PRIMARY_TIMEOUT_MS = 5000, /* begin: until a primary accepts connections, */
    VOTES_TIMEOUT_MS = 15000,  /* and until every member has a vote */
    LOOK_MS = 1000,            /* between looks while all is well */
    TROUBLE_LOOK_MS = 200,     /* and while it is not */
    VOTE_LOOK_MS = 100
};

/* ---- what all steps use ---- */

static struct said *said_of(struct runbook *runbook, const char *event, const char *node)
{
    for (size_t i = 0; i < runbook->said.count; i++)
        if (strcmp(runbook->said.items[i].event, event) == 0 &&
            strcmp(runbook->said.items[i].node, node) == 0)
            return &runbook->said.items[i];
    return LIST_ADD(runbook->arena, runbook->said, .event = event, .node = node);
}

static void forget_said(struct runbook *runbook)
{
    for (size_t i = 0; i < runbook->said.count; i++)
        runbook->said.items[i].text[0] = '\0';
}

void runbook_report_once(struct runbook *runbook, const char *event, const char *node,
                         json_t *details, const char *format, ...)
{
    struct said *said = said_of(runbook, event, node);
    char text[HA_TEXT_SIZE];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    if (strcmp(said->text, text) == 0) {
        json_decref(details);
        return;
    }
    memcpy(said->text, text, sizeof text);
    ha_report_text(runbook->ha, event, node, details, "%s", text);
}

enum status runbook_hold(struct runbook *runbook, const char *node, const char *what,
                         const struct error *problem, struct error *err)
{
    if (problem->code == STATUS_ABORTED) {
        if (err != NULL)
            *err = *problem;
        return STATUS_ABORTED;
    }
    runbook_report_once(runbook, HA_EVENT_OF(wait, node), "%s: %s", what, problem->message);
    return STATUS_OK;
}

const char *runbook_run(const struct runbook *runbook)
{
    return cluster_run(runbook->ha->cluster);
}

char *runbook_slot(struct arena *arena, const struct topology_node *node)
{
    return slot_name_of(arena, node->application_name);
}

struct care *runbook_care(struct runbook *runbook, const struct topology_node *node)
{
    for (size_t i = 0; i < runbook->care_count; i++)
        if (runbook->cares[i].patient.node == node)
            return &runbook->cares[i];
    abort(); /* members come from the topology; another one is a bug */
}

void runbook_remember(struct runbook *runbook, const struct ha_state *state,
                      const struct ha_member *primary)
{
    arena_free(runbook->knowledge);
    runbook->knowledge = arena_new();
    runbook->source = (struct source_check){0};
    memory_begin(&runbook->memory, runbook->knowledge, state, primary);
    runbook_care(runbook, primary->node)->patient.deposed = false;
    runbook_care(runbook, primary->node)->fork_lsn = 0; /* a fenced primary must stay down */
}

/* SQLSTATE class 58: an I/O error or a missing file. A lack of connection slots is class 53. */
static bool is_system_error(const char *sqlstate)
{
    return sqlstate != NULL && strncmp(sqlstate, "58", 2) == 0;
}

static void note_primary(struct runbook *runbook, const struct ha_state *state)
{
    const struct ha_member *primary = ha_member_of(state, runbook->memory.primary);
    bool starting = primary != NULL && ha_starting(primary);

    runbook->looked_ns = clock_boot_ns();
    if (primary != NULL && primary->primary)
        runbook->accepted_ns = runbook->looked_ns;
    if (!starting)
        runbook->starting_ns = 0;
    else if (runbook->starting_ns == 0)
        runbook->starting_ns = runbook->looked_ns;
    if (!starting || !is_system_error(primary->server.refusal))
        runbook->io_error_ns = 0;
    else if (runbook->io_error_ns == 0)
        runbook->io_error_ns = runbook->looked_ns;
}

enum status runbook_poll(struct runbook *runbook, struct arena *arena, struct ha_state *ret_state,
                         struct error *err)
{
    runbook_route_returned(runbook);
    TRY(ha_ask(runbook->ha, arena, ret_state, err));
    if (runbook->memory.primary != NULL) {
        memory_learn(&runbook->memory, ret_state);
        note_primary(runbook, ret_state);
        runbook_note(runbook);
    }
    return STATUS_OK;
}

bool runbook_needs_standby(const struct runbook *runbook)
{
    const char *promise = runbook->ha->topology->promise.durability;

    return promise == NULL || strcmp(promise, "quorum") == 0 || strcmp(promise, "no-loss") == 0;
}

enum status runbook_judge_commit(const struct runbook *runbook,
                                 const struct postgres_quorum_wait_reply *commit, struct error *err)
{
    if (!commit->ack_ns.known)
        return error_set(err, STATUS_FAILED, "the commit was not acknowledged");
    if (runbook_needs_standby(runbook) && !commit->waited)
        return error_set(
            err, STATUS_FAILED,
            "the commit was acknowledged, but there is no evidence that it waited for a standby");
    return STATUS_OK;
}

/* ---- the driver ---- */

static void free_runbook(struct runbook *runbook)
{
    if (runbook == NULL)
        return;
    json_decref(runbook->noted);
    arena_free(runbook->knowledge);
    arena_free(runbook->arena);
    free(runbook);
}

static struct runbook *new_runbook(struct ha *ha, const struct ha_state *state)
{
    struct runbook *runbook = calloc(1, sizeof *runbook);

    if (runbook == NULL)
        abort(); /* as an arena does */
    runbook->ha = ha;
    runbook->arena = arena_new();
    runbook->care_count = state->count;
    runbook->cares = arena_array(runbook->arena, state->count, sizeof *runbook->cares);
    for (size_t i = 0; i < state->count; i++)
        runbook->cares[i].patient.node = state->members[i].node;
    return runbook;
}

/* Look until every member has shown that it holds everything. */
static enum status gather_votes(struct runbook *runbook, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(VOTES_TIMEOUT_MS);
    const char *missing = "";
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(runbook->ha, VOTES_TIMEOUT_MS);

    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;

        TRY(runbook_poll(runbook, arena, &state, err));
        if (memory_complete(&runbook->memory, &state, &missing))
            return STATUS_OK;
        if (ha_wait_over(runbook->ha, deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "%s did not catch up with %s within %d ms",
                             missing, runbook->memory.primary->name, VOTES_TIMEOUT_MS);
        TRY(cluster_pause(runbook->ha->cluster, VOTE_LOOK_MS, err));
    }
}

static enum status start(struct runbook *runbook, const struct ha_state *state, struct error *err)
{
    for (size_t i = 0; i < state->count; i++)
        runbook->cares[i].place = place_of(runbook->arena, state, &state->members[i]);
    runbook_remember(runbook, state, ha_primary(state));
    runbook->accepted_ns = clock_boot_ns();
    TRY(gather_votes(runbook, err));
    return runbook_open_endpoint(runbook, runbook->memory.primary, err);
}

/* Two are one too many at once; none may be one that does not answer just now. */
static enum status ask_for_primary(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                                   struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(PRIMARY_TIMEOUT_MS);

    for (;;) {
        TRY(ha_await(ha, arena, ret_state, err));
        if (ret_state->primary != NULL)
            return STATUS_OK;
        if (ret_state->primary_count > 0 || deadline_passed(deadline_ns))
            return error_set(err, STATUS_REFUSED,
                             "%zu of %zu database nodes are primary, expected exactly one",
                             ret_state->primary_count, ret_state->count);
        TRY(cluster_pause(ha->cluster, VOTE_LOOK_MS, err));
    }
}

static enum status manual_begin(struct ha *ha, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    TRY(ask_for_primary(ha, arena, &state, err));
    struct runbook *runbook = new_runbook(ha, &state);
    enum status status = start(runbook, &state, err);
    if (status != STATUS_OK) {
        free_runbook(runbook);
        return error_context(err, "built-in failover (ha: manual)");
    }
    ha->private_state = runbook;
    return STATUS_OK;
}

static enum status manual_resume(struct ha *ha, const json_t *saved, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    TRY(ha_ask(ha, arena, &state, err));
    struct runbook *runbook = new_runbook(ha, &state);
    enum status status = runbook_recall(runbook, &state, saved, err);
    if (status != STATUS_OK) {
        free_runbook(runbook);
        return status;
    }
    ha->private_state = runbook;
    return STATUS_OK;
}

static enum status manual_start_from(struct ha *ha, const struct topology_node *node,
                                     const json_t *saved, bool risk_all_data, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct values places = values_in((struct values){saved}, "places");
    struct ha_state state;
    enum status status = STATUS_OK;

    TRY(ha_await(ha, arena, &state, err));
    enum kept_start from = START_DONE;
    TRY(runbook_may_start_from(&state, node, saved != NULL, risk_all_data, &from, err));
    struct runbook *runbook = new_runbook(ha, &state);
    for (size_t i = 0; status == STATUS_OK && i < state.count; i++)
        status =
            place_recall(arena, &state, &state.members[i], places, &runbook->cares[i].place, err);
    if (status == STATUS_OK)
        status = runbook_start_from(runbook, &state, node, from, err);
    free_runbook(runbook);
    return status;
}

/* How long the writers have been without an acknowledgement, or the primary without a sign. */
static int64_t quiet_ms(const struct runbook *runbook, bool *ret_writes_known)
{
    int64_t ack_ns =
        runbook->ha->last_ack == NULL ? 0 : runbook->ha->last_ack(runbook->ha->argument);
    int64_t sign_ns = ack_ns > 0 ? ack_ns : runbook->accepted_ns;

    *ret_writes_known = ack_ns > 0;
    if (ack_ns > 0 && runbook->opened_ns > sign_ns)
        sign_ns = runbook->opened_ns;
    /* without its data volume, a server goes on committing from shared buffers */
    int64_t failing_ns = runbook->io_error_ns > 0 ? runbook->looked_ns - runbook->io_error_ns : 0;
    return MAX(clock_boot_ns() - sign_ns, failing_ns) / NS_PER_MS;
}

static int64_t detect_ms(const struct runbook *runbook)
{
    int64_t ms = runbook->ha->topology->ha.detect_ms;

    return pace_silence_ms(runbook->ha->pace, ms > 0 ? ms : 1000);
}

bool runbook_sees_writes(const struct runbook *runbook, int64_t grace_ms)
{
    bool writes_known;
    int64_t quiet = quiet_ms(runbook, &writes_known);

    return runbook->stage == STAGE_CALM && writes_known && quiet < detect_ms(runbook) + grace_ms;
}

/* All is well: look now and then, to know what must be known later. */
static enum status attend_calm(struct runbook *runbook, struct error *err)
{
    int64_t every_ms = detect_ms(runbook) / 2 < LOOK_MS ? detect_ms(runbook) / 2 : LOOK_MS;
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    struct fencing fencing;

    runbook->alarmed = false;
    runbook->interrupted_ns = 0;
    forget_said(runbook);
    if (clock_boot_ns() - runbook->looked_ns <
        pace_poll_ms(runbook->ha->pace, every_ms) * NS_PER_MS)
        return STATUS_OK;
    TRY(runbook_poll(runbook, arena, &state, err));
    TRY(runbook_restart_at_fork(runbook, &state, err));
    const struct ha_member *deposed = decide_deposed(&runbook->memory, &state);
    if (deposed == NULL)
        return STATUS_OK;
    runbook_care(runbook, deposed->node)->patient.deposed = true;
    return runbook_fence_and_report(
        runbook, deposed->node, "the former primary came back as a second primary", &fencing, err);
}

static void report_detect(struct runbook *runbook, const struct ha_state *state, int64_t quiet)
{
    const struct ha_member *primary = ha_member_of(state, runbook->memory.primary);

    if (runbook->alarmed)
        return;
    runbook->alarmed = true;
    ha_report_text(runbook->ha, HA_EVENT_OF(detect, primary->node->name, .quiet_ms = quiet),
                   "%s for %lld ms; primary: %s",
                   runbook->io_error_ns > 0 ? "logins have failed" : "no write acknowledged",
                   (long long) quiet,
                   primary->problem != NULL ? primary->problem : "accepts connections");
}

static enum status attend_trouble(struct runbook *runbook, int64_t quiet, bool writes_known,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    if (runbook->alarmed && clock_boot_ns() - runbook->looked_ns < TROUBLE_LOOK_MS * NS_PER_MS)
        return STATUS_OK;
    bool logins_failed = runbook->io_error_ns > 0;
    TRY(runbook_poll(runbook, arena, &state, err));
    TRY(runbook_restart_at_fork(runbook, &state, err));
    if (logins_failed && runbook_sees_writes(runbook, 0))
        return STATUS_OK;
    if (!writes_known && ha_member_of(&state, runbook->memory.primary)->primary &&
        runbook->stage == STAGE_CALM)
        return STATUS_OK;
    report_detect(runbook, &state, quiet);
    if (runbook->ha->kept.node != NULL)
        return STATUS_OK; /* the others are being erased, and the recovery restores one */
    if (runbook->stage != STAGE_CALM)
        return runbook_fail_over_further(runbook, &state, err);
    return runbook_act(runbook, &state, writes_known, err);
}

static enum status manual_attend(struct ha *ha, struct error *err)
{
    struct runbook *runbook = ha->private_state;
    bool writes_known;

    if (runbook->switchover.done != NULL)
        runbook_switch_over(runbook);
    int64_t quiet = quiet_ms(runbook, &writes_known);
    if (runbook->stage == STAGE_CALM && quiet < detect_ms(runbook))
        return attend_calm(runbook, err);
    return attend_trouble(runbook, quiet, writes_known, err);
}

static void manual_switchover(struct ha *ha, const struct topology_node *,
                              const struct topology_node *to, ha_switched *done, void *argument)
{
    static const struct error busy = {.code = STATUS_REFUSED,
                                      .message = "another switchover is in progress"};
    struct runbook *runbook = ha->private_state;

    if (runbook->switchover.done != NULL) {
        done(argument, NULL, &busy);
        return;
    }
    runbook->switchover.done = done;
    runbook->switchover.argument = argument;
    runbook->switchover.to = to;
}

static enum status manual_recover(struct ha *ha, int64_t deadline_ns, struct error *err)
{
    return runbook_recover(ha->private_state, deadline_ns, err);
}

static enum status manual_settle(struct ha *ha, struct error *err)
{
    return gather_votes(ha->private_state, err);
}

static const char *why_no_promotion(const struct ha *ha, const struct ha_state *state)
{
    const struct runbook *runbook = ha->private_state;
    struct election election;

    elect_best(&runbook->memory, state, NULL, true, &election);
    return election.chosen != NULL && (election.safe || ha->topology->ha.allow_loss)
               ? NULL
               : arena_strdup(state->arena, election.reason);
}

static void manual_end(struct ha *ha)
{
    free_runbook(ha->private_state);
    ha->private_state = NULL;
}

const struct ha_driver ha_manual = {
    .name = "manual",
    .summary =
        "Ordeal's built-in failover: fences, elects a standby by quorum, promotes and rejoins",
    .ordeal_may = HA_ROUTE | HA_POWER_ON | HA_STOP_SERVER | HA_REPOINT | HA_RESTORE,
    .whose = "Ordeal's built-in failover (ha: manual)",
    .check_failover = place_check_failover,
    .why_no_promotion = why_no_promotion,
    .switchover = manual_switchover,
    .begin = manual_begin,
    .resume = manual_resume,
    .start_from = manual_start_from,
    .state = ha_ask,
    .attend = manual_attend,
    .recover = manual_recover,
    .settle = manual_settle,
    .end = manual_end,
};

/* SPDX-License-Identifier: MIT */
/*
 * Examines the data itself: amcheck on the primary, and the pages in the files of every member. No
 * server is stopped. Each step runs while it makes progress, or for the check's budget; one that
 * does not finish is recorded as such.
 */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/parts/parts.h"

enum { STALL_MS = 120000 };

struct examination {
    struct engine *engine;
    struct values params;     /* of the check */
    struct job_limits limits; /* of each step */
    bool own_tables;
};

/* One step on one node. */
struct finding {
    struct event_integrity event;
    int64_t began_ns;
    enum status status;
    struct error error;
};

static struct finding begin(const struct examination *all, const char *node,
                            enum integrity_method method, const char *scope)
{
    struct finding found = {.event = {.node = node, .method = method, .scope = scope},
                            .began_ns = clock_boot_ns()};

    found.event.budget_ms = all->limits.timeout_ms.value;
    found.event.stall_ms = all->limits.stall_ms;
    return found;
}

/* The error is added last, so that a step that has failed keeps its scope and its times. */
static void journal_finding(const struct examination *all, struct finding *found)
{
    json_t *error = found->status != STATUS_OK ? json_from_error(&found->error) : NULL;

    found->event.ok = found->status == STATUS_OK && found->event.problems.count == 0;
    found->event.ms = (clock_boot_ns() - found->began_ns) / NS_PER_MS;
    journal_event(all->engine->journal, EVENT_integrity,
                  schema_with(JSON_FROM(event_integrity, &found->event), "error", error));
}

static void amcheck(const struct examination *all, const char *node)
{
    struct engine *engine = all->engine;
    const char *scope = all->own_tables ? NULL : values_text(all->params, "scope");
    const char *workload = engine->topology->database.workload.database;
    bool everywhere = scope != NULL && strcmp(scope, "all") == 0;
    const char *database = scope != NULL && !everywhere ? scope
                           : workload != NULL           ? workload
                                                        : "postgres";
    struct finding found = begin(all, node, INTEGRITY_AMCHECK, everywhere ? scope : database);
    const struct postgres_amcheck_reply *reply = NULL;

    found.event.own_tables = all->own_tables;
    found.status =
        CLUSTER_CALL(engine->arena, engine->cluster, node, postgres_amcheck, all->limits.call_ms,
                     &reply, &found.error, .run = engine->run, .timeout_ms = all->limits.timeout_ms,
                     .stall_ms = all->limits.stall_ms, .database = database,
                     .all_databases = everywhere, .own_tables = found.event.own_tables);
    if (found.status == STATUS_OK) {
        found.event.examined = reply->relations;
        found.event.problems = reply->problems;
        found.event.unchecked_databases = reply->unchecked_databases;
        if (reply->omitted.count > 0)
            found.event.omitted = reply->omitted;
    }
    journal_finding(all, &found);
}

static void skip_pages(const struct examination *all, const char *node, const char *reason)
{
    JOURNAL(all->engine->journal, integrity, .node = node, .method = INTEGRITY_PAGES,
            .skipped = reason);
}

/* It is unsupported if the agent does not know the format of pages. */
static void check_pages(const struct examination *all, const char *node)
{
    struct arena *arena = all->engine->arena;
    struct finding found = begin(all, node, INTEGRITY_PAGES, "all");
    const struct postgres_pages_reply *reply = NULL;

    found.status =
        CLUSTER_CALL(arena, all->engine->cluster, node, postgres_pages, all->limits.call_ms, &reply,
                     &found.error, .run = all->engine->run, .timeout_ms = all->limits.timeout_ms,
                     .stall_ms = all->limits.stall_ms);
    if (found.status == STATUS_UNSUPPORTED) {
        skip_pages(all, node, found.error.message);
        return;
    }
    if (found.status == STATUS_OK) {
        found.event.examined = reply->blocks;
        found.event.bad_pages = (struct opt_int) KNOWN(reply->bad);
        found.event.problems = reply->problems;
        if (reply->orphans.count > 0)
            found.event.orphans = reply->orphans;
        if (!reply->checksums)
            LIST_ADD(arena, found.event.omitted,
                     "all but their headers, since data_checksums is off");
    }
    journal_finding(all, &found);
}

/* A standby writes its shared buffers to the files only once it has replayed a new checkpoint. */
static enum status replay_checkpoint(const struct examination *all, const char *primary,
                                     struct error *err)
{
    struct engine *engine = all->engine;
    const struct postgres_checkpoint_reply *reply = NULL;

    TRY(CLUSTER_CALL(engine->arena, engine->cluster, primary, postgres_checkpoint,
                     all->limits.call_ms, &reply, err, .run = engine->run,
                     .timeout_ms = all->limits.timeout_ms, .stall_ms = all->limits.stall_ms));
    return members_await_replay(engine, reply->lsn, err);
}

static void check_standbys(const struct examination *all, const char *primary)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine *engine = all->engine;
    struct ha_state state;
    struct error error = {0};

    if (replay_checkpoint(all, primary, &error) != STATUS_OK ||
        ha_await(&engine->ha, arena, &state, &error) != STATUS_OK) {
        journal_note(engine->journal, "could not verify the pages of the standbys: %s",
                     error.message);
        return;
    }
    for (size_t i = 0; i < state.count && engine_completed(engine); i++) {
        const struct ha_member *member = &state.members[i];
        const char *node = member->node->name;

        if (strcmp(node, primary) == 0)
            continue;
        if (!member->running && member->delayed)
            skip_pages(all, node, "the delayed standby does not accept connections");
        else if (!member->running)
            journal_note(engine->journal, "could not verify the pages of %s: it does not answer",
                         node);
        else
            check_pages(all, node);
    }
}

static bool is_wanted(const struct examination *all, const char *part)
{
    return !values_has(all->params, part) || values_is_true(all->params, part);
}

static void examine(struct engine *engine)
{
    const char *primary = engine->final_primary;
    const struct values params = values_in((struct values){engine->scenario->checks}, "integrity");
    const struct opt_int budget = values_int(params, "budget");
    const struct examination all = {
        .engine = engine,
        .params = params,
        .limits = engine_job_limits(engine, STALL_MS, budget.known ? budget.value : 0),
        .own_tables = values_is_true(params, "own-tables")};

    if (!engine_completed(engine) || primary[0] == '\0' ||
        check_needing(engine->scenario->checks, CHECK_NEEDS_INTEGRITY) == NULL)
        return;
    if (is_wanted(&all, "amcheck"))
        amcheck(&all, primary);
    if (all.own_tables)
        return;
    if (is_wanted(&all, "verify") && engine_completed(engine))
        check_pages(&all, primary);
    if (is_wanted(&all, "checksums") && engine_completed(engine))
        check_standbys(&all, primary);
}

const struct run_part part_integrity = {
    .collect = examine,
};

/* SPDX-License-Identifier: MIT */
/*
 * Examinations of the data itself: standbys stopped in turn for pg_checksums, the primary through
 * the verification of a base backup, amcheck on the declared scope. Each has the check's time
 * budget; what does not finish in it is recorded as such.
 */
#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/engine/engine_state.h"

enum { BUDGET_MS = 120000, SERVICE_MS = 60000, MARGIN_MS = 5000, STREAM_MS = 60000, LOOK_MS = 200 };

struct examination {
    struct engine *engine;
    struct values params; /* of the check */
    int64_t budget_ms;
    const char *scope;
};

/* What one examination found. */
struct finding {
    int64_t began_ns, examined;
    json_t *problems; /* NULL if it ended with `error` */
    struct values omitted;
    struct error error;
};

static void journal_finding(struct examination *all, const char *node, const char *method,
                            const struct finding *found)
{
    bool ended = found->problems != NULL;
    json_t *event = json_pack("{s:s, s:s, s:b, s:I, s:o, s:s, s:I, s:I}", "node", node, "method",
                              method, "ok", ended && json_array_size(found->problems) == 0,
                              "examined", (json_int_t) found->examined, "problems",
                              ended ? found->problems : json_array(), "scope", all->scope, "ms",
                              (json_int_t) ((clock_boot_ns() - found->began_ns) / NS_PER_MS),
                              "budget_ms", (json_int_t) all->budget_ms);

    if (values_count(found->omitted) > 0)
        json_object_set_new(event, "omitted", values_json(found->omitted));
    if (!ended)
        json_object_set_new(event, "error", json_from_error(&found->error));
    journal_event(all->engine->journal, EVENT_integrity, event);
}

/* With one more member, unless `value` is NULL. */
static json_t *request(const struct examination *all, const char *key, const char *value)
{
    return json_pack("{s:s, s:I, s:s*}", "run", all->engine->run, "timeout_ms",
                     (json_int_t) all->budget_ms, key, value);
}

/* ---- standbys ---- */

/* A clean shutdown writes all dirty shared buffers. */
static enum status service(struct examination *all, const char *node, bool start, struct error *err)
{
    int64_t limit_ms = engine_data_limit_ms(all->engine, SERVICE_MS);
    json_t *params =
        json_pack("{s:s, s:I}", "run", all->engine->run, "timeout_ms", (json_int_t) limit_ms);

    if (!start)
        json_object_set_new(params, "mode", json_string("fast"));
    return cluster_call(all->engine->cluster, node, start ? "postgres.start" : "postgres.stop",
                        params, limit_ms + MARGIN_MS, NULL, err);
}

static bool streams(const struct ha_state *state, const char *node)
{
    for (size_t i = 0; i < state->count; i++)
        if (strcmp(state->members[i].node->name, node) == 0)
            return state->members[i].streaming;
    return false;
}

/* The next standby is stopped only when this one counts again. */
static enum status wait_streaming(struct engine *engine, const char *node, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(STREAM_MS);

    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;
        enum status status = engine->ha.driver->state(&engine->ha, arena, &state, err);

        if (status == STATUS_OK && streams(&state, node))
            return STATUS_OK;
        if (status == STATUS_OK && deadline_passed(deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "%s is not streaming %d s after it was started",
                             node, STREAM_MS / 1000);
        if (status == STATUS_OK)
            status = cluster_pause(engine->cluster, LOOK_MS, err);
        if (status != STATUS_OK)
            return status;
    }
}

static void checksums(struct examination *all, const char *node)
{
    struct finding found = {.began_ns = clock_boot_ns()};
    const struct postgres_checksums_reply *reply = NULL;
    struct error restart = {0};

    if (service(all, node, false, &found.error) == STATUS_OK &&
        CLUSTER_CALL(all->engine->arena, all->engine->cluster, node, postgres_checksums,
                     request(all, "scope", all->scope), all->budget_ms + MARGIN_MS, &reply,
                     &found.error) == STATUS_OK) {
        found.examined = reply->blocks;
        found.problems =
            reply->bad == 0
                ? json_array()
                : json_pack("[o]", json_sprintf("%" PRId64 " blocks with an invalid checksum",
                                                reply->bad));
    }
    journal_finding(all, node, "checksums", &found);
    if (service(all, node, true, &restart) != STATUS_OK ||
        wait_streaming(all->engine, node, &restart) != STATUS_OK) {
        all->engine->clean = false;
        journal_note(all->engine->journal, "could not restart %s after the integrity check: %s",
                     node, restart.message);
    }
}

/* ---- the primary ---- */

static void verify(struct examination *all, const char *node)
{
    struct finding found = {.began_ns = clock_boot_ns()};
    const struct postgres_verify_reply *reply = NULL;

    if (CLUSTER_CALL(all->engine->arena, all->engine->cluster, node, postgres_verify,
                     request(all, "", NULL), all->budget_ms + MARGIN_MS, &reply,
                     &found.error) == STATUS_OK) {
        const char *text = reply->text != NULL ? reply->text : "backup verification failed";

        found.examined = reply->examined;
        found.problems = reply->ok ? json_array() : json_pack("[s]", text);
    }
    journal_finding(all, node, "verify", &found);
}

static void amcheck(struct examination *all, const char *node)
{
    const char *database = values_has(all->params, "scope")
                               ? all->scope
                               : all->engine->topology->database.workload.database;
    json_t *params = request(all, "database", database != NULL ? database : "postgres");
    struct finding found = {.began_ns = clock_boot_ns()};
    const struct postgres_amcheck_reply *reply = NULL;

    if (CLUSTER_CALL(all->engine->arena, all->engine->cluster, node, postgres_amcheck, params,
                     all->budget_ms + MARGIN_MS, &reply, &found.error) == STATUS_OK) {
        found.examined = reply->relations;
        found.problems = values_member_json(reply->source, "problems");
        found.omitted = values_in(reply->source, "omitted");
    }
    journal_finding(all, node, "amcheck", &found);
}

static void skip_checksums(struct examination *all, const char *node, const char *reason)
{
    journal_event(
        all->engine->journal, EVENT_integrity,
        json_pack("{s:s, s:s, s:s}", "node", node, "method", "checksums", "skipped", reason));
}

/* False also when the server does not answer: pg_checksums then gives its own error. */
static bool checksums_disabled(const struct ha_member *member)
{
    return member->running && strcmp(member->answer.settings.data_checksums, "off") == 0;
}

/*
 * The base backup has verified the primary's checksums, if it has any. A cluster's own manager
 * would take a standby that we stop for one that failed.
 */
static void check_pages(struct examination *all, const char *primary)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine *engine = all->engine;
    struct ha_state state;
    struct error error = {0};

    if (ha_await(&engine->ha, arena, &state, &error) != STATUS_OK) {
        journal_note(engine->journal, "could not get the state of the members: %s", error.message);
        return;
    }
    for (size_t i = 0; i < state.count && engine_completed(engine); i++) {
        const char *node = state.members[i].node->name;

        if (checksums_disabled(&state.members[i]))
            skip_checksums(all, node, "data_checksums is off, so damaged pages cannot be detected");
        else if (strcmp(node, primary) == 0)
            continue;
        else if (state.members[i].delayed)
            skip_checksums(all, node, "a delayed standby would not stream again after a restart");
        else if (ha_may(engine->ha.driver, HA_STOP_SERVER))
            checksums(all, node);
        else
            skip_checksums(
                all, node,
                "the server must be stopped for this check, and only its HA manager may stop it");
    }
}

static bool is_wanted(const struct examination *all, const char *part)
{
    return !values_has(all->params, part) || values_is_true(all->params, part);
}

void integrity_run(struct engine *engine, const char *primary)
{
    const struct values params = values_in((struct values){engine->scenario->checks}, "integrity");
    const struct opt_int budget = values_int(params, "budget");
    const char *scope = values_text(params, "scope");
    struct examination all = {.engine = engine,
                              .params = params,
                              .budget_ms = budget.known ? budget.value
                                                        : engine_data_limit_ms(engine, BUDGET_MS),
                              .scope = scope != NULL ? scope : "all"};

    if (is_wanted(&all, "amcheck"))
        amcheck(&all, primary);
    if (is_wanted(&all, "verify") && engine_completed(engine))
        verify(&all, primary);
    if (is_wanted(&all, "checksums") && engine_completed(engine))
        check_pages(&all, primary);
}

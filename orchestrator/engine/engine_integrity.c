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
    const json_t *params; /* of the check */
    int64_t budget_ms;
    const char *scope;
};

static void journal_result(struct examination *all, const char *node, const char *method, bool ok,
                           int64_t examined, json_t *problems, json_t *omitted, int64_t began_ns,
                           const struct error *error)
{
    json_t *event =
        json_pack("{s:s, s:s, s:b, s:I, s:o, s:s, s:I, s:I}", "node", node, "method", method, "ok",
                  ok, "examined", (json_int_t) examined, "problems", problems, "scope", all->scope,
                  "ms", (json_int_t) ((clock_boot_ns() - began_ns) / NS_PER_MS), "budget_ms",
                  (json_int_t) all->budget_ms);

    if (json_array_size(omitted) > 0)
        json_object_set(event, "omitted", omitted);
    if (error != NULL)
        json_object_set_new(event, "error", json_from_error(error));
    journal_event(all->engine->journal, EVENT_integrity, event);
}

static enum status examine(struct examination *all, const char *node, const char *method,
                           json_t *extra, json_t **ret_result, struct error *err)
{
    json_t *params =
        json_pack("{s:s, s:I}", "run", all->engine->run, "timeout_ms", (json_int_t) all->budget_ms);

    if (extra != NULL) {
        json_object_update(params, extra);
        json_decref(extra);
    }
    return cluster_call(all->engine->cluster, node, method, params, all->budget_ms + MARGIN_MS,
                        ret_result, err);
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
    int64_t began_ns = clock_boot_ns();
    OWNED_JSON json_t *result = NULL;
    struct error error = {0}, restart = {0};
    json_t *problems = json_array();
    enum status status = service(all, node, false, &error);

    if (status == STATUS_OK)
        status = examine(all, node, "postgres.checksums", json_pack("{s:s}", "scope", all->scope),
                         &result, &error);
    int64_t bad = json_number(result, "bad", 0);
    if (bad > 0)
        json_array_append_new(problems,
                              json_sprintf("%" PRId64 " blocks with an invalid checksum", bad));
    journal_result(all, node, "checksums", status == STATUS_OK && bad == 0,
                   json_number(result, "blocks", 0), problems, NULL, began_ns,
                   status == STATUS_OK ? NULL : &error);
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
    int64_t began_ns = clock_boot_ns();
    OWNED_JSON json_t *result = NULL;
    struct error error = {0};
    json_t *problems = json_array();
    enum status status = examine(all, node, "postgres.verify", NULL, &result, &error);
    bool ok = status == STATUS_OK && json_flag(result, "ok", false);

    if (status == STATUS_OK && !ok)
        json_array_append_new(problems,
                              json_string(json_text(result, "text", "backup verification failed")));
    journal_result(all, node, "verify", ok, json_number(result, "files", 0), problems, NULL,
                   began_ns, status == STATUS_OK ? NULL : &error);
}

static void amcheck(struct examination *all, const char *node)
{
    const struct topology *topology = all->engine->topology;
    const char *database = json_text(all->params, "scope", topology->database.workload.database);
    int64_t began_ns = clock_boot_ns();
    OWNED_JSON json_t *result = NULL;
    struct error error = {0};
    enum status status = examine(
        all, node, "postgres.amcheck",
        json_pack("{s:s}", "database", database != NULL ? database : "postgres"), &result, &error);
    const json_t *found = json_object_get(result, "problems");
    json_t *problems = json_is_array(found) ? json_deep_copy(found) : json_array();

    journal_result(all, node, "amcheck", status == STATUS_OK && json_array_size(problems) == 0,
                   json_number(result, "relations", 0), problems,
                   json_object_get(result, "omitted"), began_ns,
                   status == STATUS_OK ? NULL : &error);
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
    const json_t *settings = json_object_get(member->state, "settings");

    return strcmp(json_text(settings, "data_checksums", ""), "off") == 0;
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

void integrity_run(struct engine *engine, const char *primary)
{
    const json_t *params = json_object_get(engine->scenario->checks, "integrity");
    struct examination all = {
        .engine = engine,
        .params = params,
        .budget_ms = json_number(params, "budget", engine_data_limit_ms(engine, BUDGET_MS)),
        .scope = json_text(params, "scope", "all")};

    if (json_flag(params, "amcheck", true))
        amcheck(&all, primary);
    if (json_flag(params, "verify", true) && engine_completed(engine))
        verify(&all, primary);
    if (json_flag(params, "checksums", true) && engine_completed(engine))
        check_pages(&all, primary);
}

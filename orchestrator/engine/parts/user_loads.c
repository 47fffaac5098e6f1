/* SPDX-License-Identifier: MIT */
/* The scenario's `loads`: checked in the preflight, started, journaled and stopped. */
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "orchestrator/engine/parts/user_loads.h"
#include "orchestrator/record/record.h"

enum { CHECK_MS = 20000, CALL_MS = 5000, STOP_MS = 15000, STOP_POLL_MS = 50 };
/* A load that has failed during the baseline gets this long to work, or to fail this often. */
enum { DOUBT_MS = 3000, HOPELESS_EXITS = 3 };
/* One client's transaction does not hide another's failure within the first. */
enum { SETTLE_MS = 2500, RETURN_MS = 30000, RETURN_POLL_MS = 100 };

struct user_loads_run {
    struct user_load_run *first;
    int64_t marked_ns;
    bool stopped;
};

static struct user_loads_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_user_loads);
}

double user_load_rate(const struct user_load_run *load)
{
    return values_real((struct values){load->spec}, "pgbench.rate").value;
}

bool user_load_is_rare(const struct user_load_run *load)
{
    return user_load_rate(load) > 0 && user_load_rate(load) < USER_LOAD_RATE_MIN;
}

struct user_load_run *user_loads_first(const struct engine *engine)
{
    const struct user_loads_run *self = state_of(engine);

    return self != NULL ? self->first : NULL;
}

static struct user_load_run *add_load(struct engine *engine, const char *name, const char *node)
{
    struct user_load_run **end = &state_of(engine)->first;

    while (*end != NULL)
        end = &(*end)->next;
    *end = arena_alloc(engine->arena, sizeof **end);
    **end = (struct user_load_run){.name = name, .node = node};
    return *end;
}

/* user-load.check has the same request. */
static json_t *load_params(const struct engine *engine, const struct user_load_run *load)
{
    return schema_with(JSON_OF(user_load_start_request, .run = engine->run), "load",
                       json_deep_copy(load->spec));
}

/* Journals a reply or notification of the load's agent. Takes `members`. */
static void journal_load(struct engine *engine, enum event_kind kind,
                         const struct user_load_run *load, json_t *members)
{
    json_t *event = json_pack("{s:s, s:s}", "load", load->name, "node", load->node);

    json_object_update_missing(event, members);
    json_decref(members);
    journal_event(engine->journal, kind, event);
}

/* Without the node and the method, which cluster_call() puts in front. */
static const char *cause_of(const struct error *error, const char *method)
{
    const char *at = strstr(error->message, method);

    return at != NULL && at[strlen(method)] == ':' ? at + strlen(method) + 2 : error->message;
}

/* ---- start ---- */

static void check_load(struct engine *engine, struct user_load_run *load)
{
    struct error error = {0};
    OWNED_JSON json_t *result = NULL;
    enum status status = cluster_call(engine->cluster, load->node, "user-load.check",
                                      load_params(engine, load), CHECK_MS, &result, &error);

    load->ready = REPLY_OF(engine->arena, user_load_check, result);
    if (status != STATUS_OK && status != STATUS_ABORTED)
        preflight_refuse(engine, "load", load->node, error.hint, "load %s: %s", load->name,
                         cause_of(&error, "user-load.check"));
}

/* The preflight refuses a topology without a client node anyway. */
static void user_loads_check(struct engine *engine, struct facts *)
{
    for (size_t i = 0; i < json_array_size(engine->scenario->loads); i++) {
        json_t *spec = json_own(
            engine->arena, values_json(values_at((struct values){engine->scenario->loads}, i)));
        const struct topology_node *node = scenario_load_node(spec, engine->topology);

        if (node == NULL)
            continue;
        json_object_del(spec, "node");
        struct user_load_run *load =
            add_load(engine, values_text((struct values){spec}, "name"), node->name);
        load->spec = spec;
        check_load(engine, load);
    }
}

/* A load counts as started before the request, whose response may be lost. */
static enum status user_loads_begin(struct engine *engine, struct error *err)
{
    EACH_USER_LOAD (load, engine) {
        journal_load(engine, EVENT_user_load_start, load,
                     schema_with(values_json(load->ready->source), "rare",
                                 json_boolean(user_load_is_rare(load))));
        load->started = load->running = true;
        if (cluster_call(engine->cluster, load->node, "user-load.start", load_params(engine, load),
                         CALL_MS, NULL, err) != STATUS_OK)
            return error_context(err, "could not start load %s", load->name);
    }
    return STATUS_OK;
}

static void user_loads_resume(struct engine *engine, const struct record *record)
{
    RECORD_EACH (record, user_load_start, start) {
        struct user_load_run *load = add_load(engine, start->load, start->node);

        load->started = load->running = true;
        RECORD_EACH (record, user_load_status, status)
            if (strcmp(status->load, load->name) == 0)
                load->at_ns = status->at_ns;
        RECORD_EACH (record, user_load_end, end)
            if (strcmp(end->load, load->name) == 0)
                load->running = false;
    }
}

/* ---- while they run ---- */

static void take_status(struct engine *engine, struct user_load_run *load,
                        const struct user_load_status_reply *status, struct values source)
{
    if (!load->running || status->at_ns <= load->at_ns)
        return;
    load->at_ns = status->at_ns;
    load->transactions = status->transactions.known ? status->transactions.value : 0;
    load->failed_exits = status->failed_exits;
    utf8_print(load->last_error, sizeof load->last_error, "%s",
               status->last_error != NULL ? status->last_error : "");
    journal_load(engine, EVENT_user_load_status, load, values_json(source));
}

static void user_loads_notified(struct engine *engine, const struct topology_node *node,
                                const char *method, const json_t *params)
{
    if (strcmp(method, "user-load.status") != 0)
        return;
    OWNED_ARENA struct arena *arena = arena_new();
    const struct user_load_status_reply *status = REPLY_OF(arena, user_load_status, params);

    EACH_USER_LOAD (load, engine)
        if (strcmp(load->node, node->name) == 0 && strcmp(load->name, status->load) == 0)
            take_status(engine, load, status, status->source);
}

static bool is_hopeless(const struct user_load_run *load)
{
    return load->transactions == 0 && load->failed_exits >= HOPELESS_EXITS;
}

static bool is_decided(void *argument)
{
    const struct user_load_run *load = argument;

    return load->transactions > 0 || load->failed_exits == 0 || is_hopeless(load);
}

enum status user_loads_working(struct engine *engine, struct error *err)
{
    EACH_USER_LOAD (load, engine) {
        enum status status =
            cluster_wait(engine->cluster, is_decided, load, deadline_in_ms(DOUBT_MS), err);

        if (status != STATUS_OK && status != STATUS_TIMEOUT)
            return status;
        load->baseline = (struct user_load_counts){load->transactions, load->failed_exits};
        if (!is_hopeless(load))
            continue;
        error_set(err, STATUS_FAILED, "no fault was injected: load %s keeps failing: %s",
                  load->name, load->last_error);
        error_hint(err, "Its output is in logs/%s-load-%s.log in the run directory.", load->node,
                   load->name);
        return STATUS_FAILED;
    }
    return STATUS_OK;
}

/* ---- after a recovery ---- */

static void mark(struct user_load_run *load)
{
    load->mark = (struct user_load_counts){load->transactions, load->failed_exits};
    load->has_committed = false;
}

void user_loads_mark(struct engine *engine)
{
    if (state_of(engine) != NULL)
        state_of(engine)->marked_ns = clock_boot_ns();
    EACH_USER_LOAD (load, engine)
        mark(load);
}

/* Each load is held only to what it has shown in the baseline. */
static bool has_failed_since_mark(const struct user_load_run *load)
{
    return load->baseline.failed_exits == 0 && load->failed_exits > load->mark.failed_exits;
}

static bool is_awaited(const struct engine *engine, const struct user_load_run *load)
{
    return load->running && !state_of(engine)->stopped &&
           (has_failed_since_mark(load) ||
            (load->transactions == load->mark.transactions && !load->has_committed));
}

/* For a load that reports no transactions. A node that does not answer gives no sign. */
static void look_for_commits(struct engine *engine, struct user_load_run *load, const char *primary)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct postgres_commits_reply *reply = NULL;

    load->has_committed = CLUSTER_CALL(arena, engine->cluster, primary, postgres_commits, CALL_MS,
                                       &reply, &(struct error){0}, .application = load->name,
                                       .since_ms = (clock_boot_ns() - state_of(engine)->marked_ns) /
                                                   NS_PER_MS) == STATUS_OK &&
                          reply->seen;
}

/* A single failed exit may be that of a connection to the former primary. */
static void give_up(struct engine *engine, struct user_load_run *load, int64_t within_ms)
{
    if (load->failures > 1 || (load->baseline.transactions > 0 && !user_load_is_rare(load)))
        load->failure = arena_printf(engine->arena, "load %s still did not work after %d s: %s",
                                     load->name, (int) (within_ms / 1000),
                                     load->last_error[0] != '\0' ? load->last_error
                                                                 : "it reported no transaction");
    else
        load->doubt = arena_printf(
            engine->arena,
            "load %s reported no transaction in %d s, and no commit of it was seen; %s", load->name,
            (int) (within_ms / 1000),
            user_load_is_rare(load) ? "raise its rate"
                                    : "let it print `ordeal: transactions=N` each second");
}

enum status user_loads_await(struct engine *engine, const char *primary, struct error *err)
{
    int64_t within_ms = MAX(RETURN_MS, engine->topology->service.within_ms);
    int64_t deadline_ns = deadline_in_ms(within_ms);

    EACH_USER_LOAD (load, engine) {
        load->failure = load->doubt = NULL;
        load->failures = 0;
    }
    for (bool waiting = user_loads_first(engine) != NULL; waiting;) {
        int64_t left_ms = deadline_left_ms(state_of(engine)->marked_ns + SETTLE_MS * NS_PER_MS);

        TRY(cluster_pause(engine->cluster, MAX(left_ms, RETURN_POLL_MS), err));
        bool over = deadline_passed(deadline_ns);
        waiting = false;
        EACH_USER_LOAD (load, engine) {
            if (is_awaited(engine, load) && load->transactions == 0 && primary != NULL)
                look_for_commits(engine, load, primary);
            if (!is_awaited(engine, load))
                continue;
            if (has_failed_since_mark(load)) {
                load->failures++;
                mark(load);
                state_of(engine)->marked_ns = clock_boot_ns();
            }
            if (over)
                give_up(engine, load, within_ms);
            waiting = !over;
        }
    }
    return STATUS_OK;
}

/* ---- end ---- */

void user_loads_stop(struct engine *engine)
{
    if (state_of(engine) != NULL)
        state_of(engine)->stopped = true;
    EACH_USER_LOAD (load, engine)
        if (load->running)
            cluster_post(engine->cluster, load->node,
                         REQUEST_OF(user_load_stop, .run = engine->run, .name = load->name),
                         STOP_MS, NULL, NULL);
}

static void end_load(struct engine *engine, struct user_load_run *load, const char *problem)
{
    JOURNAL(engine->journal, user_load_end, .load = load->name, .node = load->node,
            .problem = problem);
    load->running = false;
}

/* The response repeats the last status, since a notification is lost with the connection. */
static void ask_to_stop(struct engine *engine, struct user_load_run *load, bool last_time)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct user_load_stop_reply *reply = NULL;
    struct error error = {0};

    if (CLUSTER_CALL(arena, engine->cluster, load->node, user_load_stop, CALL_MS, &reply, &error,
                     .run = engine->run, .name = load->name) != STATUS_OK) {
        if (error.code != STATUS_UNREACHABLE || last_time)
            end_load(engine, load, cause_of(&error, "user-load.stop"));
        return;
    }
    if (reply->status != NULL)
        take_status(engine, load, reply->status, values_in(reply->source, "status"));
    if (!reply->running)
        end_load(engine, load, reply->problem);
    else if (last_time)
        end_load(engine, load, "it did not exit when it was killed");
}

static void user_loads_end(struct engine *engine)
{
    int64_t deadline_ns = deadline_in_ms(STOP_MS);

    for (bool running = true, last_time = false; running;) {
        running = false;
        EACH_USER_LOAD (load, engine) {
            if (load->running)
                ask_to_stop(engine, load, last_time);
            running = running || load->running;
        }
        last_time = running && (cluster_pause(engine->cluster, STOP_POLL_MS, NULL) != STATUS_OK ||
                                deadline_passed(deadline_ns));
    }
}

const struct run_part part_user_loads = {
    .size = sizeof(struct user_loads_run),
    .check = user_loads_check,
    .begin = user_loads_begin,
    .resume = user_loads_resume,
    .notified = user_loads_notified,
    .abort = user_loads_stop,
    .end = user_loads_end,
};

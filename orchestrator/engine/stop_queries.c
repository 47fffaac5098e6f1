/* SPDX-License-Identifier: MIT */
/*
 * Stop conditions that are Prometheus queries. Each is tried in the preflight, and then polled
 * until the recovery begins. One that cannot be evaluated stops the run, too.
 */
#include <math.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "orchestrator/base/words.h"
#include "orchestrator/engine/conditions.h"
#include "orchestrator/prometheus/metrics.h"
#include "orchestrator/prometheus/request.h"

enum { POLL_MS = 100 };

struct query_watch {
    struct engine *engine;
    const struct prometheus_query *query;
    struct prometheus_request request;
    loop_handle timer;
    int64_t asked_ns, answered_ns, firing_since_ns; /* the last is 0 while it does not fire */
    struct error failure;                           /* since the last answer */
};

/* ---- the preflight ---- */

static bool is_answered(void *request)
{
    return !((struct prometheus_request *) request)->pending;
}

enum status ask_prometheus(struct engine *engine, const struct prometheus_query *query,
                           struct prometheus_request *request, struct error *err)
{
    prometheus_ask(request, cluster_loop(engine->cluster), query);
    enum status status = cluster_wait(engine->cluster, is_answered, request,
                                      deadline_in_ms(query->no_answer_for_ms), err);

    prometheus_cancel(request);
    if (status != STATUS_TIMEOUT)
        return status;
    error_set(&request->error, STATUS_TIMEOUT, "the request timed out");
    error_clear(err);
    return STATUS_OK;
}

/* ALERTS has no series while no alert is pending or firing. */
static enum status check_metrics(struct engine *engine, const struct prometheus_query *query,
                                 struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct prometheus_query count = *query;
    const char *cursor = query->query;
    enum status status = STATUS_OK;

    for (const char *name;
         status == STATUS_OK && (name = prometheus_next_metric(arena, &cursor)) != NULL;) {
        struct prometheus_request request = {0};

        if (strcmp(name, "ALERTS") == 0 || strcmp(name, "ALERTS_FOR_STATE") == 0)
            continue;
        count.query = arena_printf(arena, "count(%s)", name);
        status = ask_prometheus(engine, &count, &request, err);
        if (status == STATUS_OK && request.error.code == STATUS_OK && !request.answer.firing)
            preflight_warn(engine, "prometheus", NULL,
                           arena_printf(arena,
                                        "a stop condition may never fire: Prometheus at %s has "
                                        "no series of the metric %s",
                                        query->server.url, name),
                           "Check the metric's name, and that its target is scraped.");
    }
    return status;
}

static const char *query_text(struct engine *engine, const struct prometheus_query *query)
{
    return words_within(engine->arena, query->query, 200);
}

static enum status check_query(struct engine *engine, const struct prometheus_query *query,
                               struct error *err)
{
    struct prometheus_request request = {0};

    TRY(ask_prometheus(engine, query, &request, err));
    if (request.error.code != STATUS_OK)
        preflight_refuse(engine, "prometheus", NULL,
                         request.error.hint[0] != '\0' ? request.error.hint : NULL,
                         "could not evaluate the stop condition %s with Prometheus at %s: %s",
                         query_text(engine, query), query->server.url, request.error.message);
    else if (request.answer.firing)
        preflight_refuse(engine, "prometheus", NULL,
                         "Resolve the alert first, or exclude it from the query. A query fires "
                         "when it returns any series, so compare without `bool`.",
                         "the stop condition %s is already firing: %s", query_text(engine, query),
                         request.answer.text);
    else
        return check_metrics(engine, query, err);
    return STATUS_OK;
}

enum status stop_queries_check(struct engine *engine, struct error *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; status == STATUS_OK && i < engine->scenario->queries.count; i++)
        status = check_query(engine, &engine->scenario->queries.items[i], err);
    return status == STATUS_OK ? preflight_outcome(engine, err) : status;
}

/* ---- during the run ---- */

static void take_failure(struct query_watch *watch)
{
    char words[32];

    if (watch->failure.code == STATUS_OK)
        journal_note(watch->engine->journal,
                     "no answer from Prometheus at %s, which stops the run after %s: %s",
                     watch->query->server.url,
                     units_duration_text(watch->query->no_answer_for_ms, words, sizeof words),
                     watch->request.error.message);
    watch->failure = watch->request.error;
}

static void take_answer(struct query_watch *watch, const struct prometheus_answer *answer)
{
    struct error reason = {0};

    if (watch->failure.code != STATUS_OK)
        journal_note(watch->engine->journal, "Prometheus at %s answers again",
                     watch->query->server.url);
    error_clear(&watch->failure);
    watch->answered_ns = clock_boot_ns();
    if (!answer->firing || watch->firing_since_ns == 0)
        watch->firing_since_ns = answer->firing ? watch->answered_ns : 0;
    if (!answer->firing ||
        watch->answered_ns - watch->firing_since_ns < watch->query->for_ms * NS_PER_MS)
        return;
    error_set(&reason, STATUS_ABORTED, "stop condition: Prometheus query %s fired: %s",
              query_text(watch->engine, watch->query), answer->text);
    stop_run(watch->engine, PROMETHEUS_KEY, (double) NAN, &reason);
}

static void on_done(void *argument)
{
    struct query_watch *watch = argument;

    if (watch->request.error.code == STATUS_OK)
        take_answer(watch, &watch->request.answer);
    else
        take_failure(watch);
}

static void stop_for_silence(struct query_watch *watch)
{
    struct error reason = {0};
    char words[32];

    error_set(&reason, STATUS_ABORTED, "stop condition: no answer from Prometheus at %s for %s: %s",
              watch->query->server.url,
              units_duration_text(watch->query->no_answer_for_ms, words, sizeof words),
              watch->failure.code == STATUS_OK ? "the request timed out" : watch->failure.message);
    stop_run(watch->engine, PROMETHEUS_KEY, (double) NAN, &reason);
}

static void poll_query(void *argument)
{
    struct query_watch *watch = argument;
    const struct prometheus_query *query = watch->query;

    if (deadline_passed(watch->answered_ns + query->no_answer_for_ms * NS_PER_MS)) {
        stop_for_silence(watch);
    } else if (!watch->request.pending &&
               deadline_passed(watch->asked_ns + query->interval_ms * NS_PER_MS)) {
        watch->asked_ns = clock_boot_ns();
        prometheus_ask(&watch->request, cluster_loop(watch->engine->cluster), query);
    }
}

void stop_queries_begin(struct engine *engine)
{
    size_t count = engine->scenario->queries.count;

    engine->queries = arena_array(engine->arena, count + 1, sizeof *engine->queries);
    for (size_t i = 0; i < count; i++) {
        struct query_watch *watch = &engine->queries[i];

        *watch = (struct query_watch){
            .engine = engine,
            .query = &engine->scenario->queries.items[i],
            .request = {.done = on_done, .argument = watch},
            .timer = loop_every(cluster_loop(engine->cluster), POLL_MS, poll_query, watch),
            .answered_ns = clock_boot_ns()};
    }
}

void stop_queries_end(struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->queries.count; i++) {
        loop_remove(cluster_loop(engine->cluster), engine->queries[i].timer);
        prometheus_cancel(&engine->queries[i].request);
    }
}

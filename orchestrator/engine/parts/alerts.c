/* SPDX-License-Identifier: MIT */
/* The alerts of the topology's Prometheus: each change goes into the journal. */
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/room.h"
#include "orchestrator/base/words.h"
#include "orchestrator/engine/conditions.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/prometheus/active_alerts.h"
#include "orchestrator/prometheus/labels.h"
#include "orchestrator/prometheus/request.h"

enum { INTERVAL_MS = 700 }; /* no evaluation is missed, even if there is one every second */
enum { POLL_MS = 100, SILENCE_MS = 5000, ANSWER_MS = 20000 };
enum { LABEL_BYTES = 300 };

#define NO_RULE "it has no alerting rule named"

struct known_alert {
    const char *name;
    const json_t *labels; /* with their secrets, in which alone two alerts may differ */
    enum alert_state state;
    int64_t begun_ns;           /* 0: before the first answer */
    int64_t fired_ns, ended_ns; /* 0: not yet */
};

struct alerts {
    struct prometheus_query query;
    struct prometheus_request request;
    loop_handle timer;
    bool watching, silent;
    bool no_rules;     /* the server lists none, as when another program evaluates them */
    bool out_of_space; /* no fault waits for an alert any longer */
    int64_t asked_ns, answered_ns;
    int64_t seen_ns;      /* when the last request that was answered began; 0: none was */
    struct error failure; /* since that one */
    ROOM_LIST(struct known_alert) known;
};

static struct alerts *alerts_of(const struct engine *engine)
{
    return run_part_state(engine, &part_alerts);
}

static bool are_required(const struct scenario *scenario)
{
    bool required = values_has((struct values){scenario->checks}, "alerts");

    for (size_t i = 0; i < scenario->step_count; i++)
        required = required || scenario->steps[i].expect.alert != NULL;
    return required;
}

static struct prometheus_query query_of(const struct engine *engine)
{
    const struct topology_prometheus *prometheus = engine->topology->prometheus;

    return (struct prometheus_query){.server = prometheus->server,
                                     .query =
                                         active_alerts_query(engine->arena, prometheus->selector),
                                     .no_answer_for_ms = ANSWER_MS};
}

/* ---- the preflight ---- */

static void fit(struct engine *engine)
{
    if (engine->topology->prometheus == NULL && are_required(engine->scenario))
        preflight_refuse(engine, "no-prometheus", NULL, "Add a prometheus section to the topology.",
                         "the scenario judges alerts, but the topology names no Prometheus server");
}

static enum status take_trial(void *argument, const json_t *data, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct prometheus_query *query = argument;
    struct active_alerts alerts;

    if (query->rule == NULL)
        return active_alerts_read(arena, data, &alerts, err);
    if (active_alerts_have_rule(data, query->rule))
        return STATUS_OK;
    return error_set(err, STATUS_NOT_FOUND, NO_RULE " %s", query->rule);
}

static bool answers(struct engine *engine, const char *rule)
{
    struct prometheus_query query = query_of(engine);
    struct prometheus_request request = {.take = take_trial, .argument = &query};
    struct error aborted = {0};

    query.rule = rule;
    if (ask_prometheus(engine, &query, &request, &aborted) != STATUS_OK)
        return false;
    if (choice_is(rule, "")) /* only an empty list is a no */
        return !(request.error.code == STATUS_NOT_FOUND &&
                 strstr(request.error.message, NO_RULE) != NULL);
    if (request.error.code != STATUS_OK)
        preflight_refuse(engine, "prometheus", NULL, request.error.hint,
                         "the scenario needs the alerts of Prometheus at %s: %s", query.server.url,
                         request.error.message);
    return request.error.code == STATUS_OK;
}

static void check(struct engine *engine, struct facts *)
{
    if (engine->topology->prometheus == NULL || !are_required(engine->scenario) ||
        !answers(engine, NULL))
        return;
    alerts_of(engine)->no_rules = !answers(engine, "");
    for (size_t i = 0; !alerts_of(engine)->no_rules && i < engine->scenario->step_count; i++) {
        const char *rule = engine->scenario->steps[i].expect.alert;

        if (rule != NULL && strcmp(rule, ANY_ALERT) != 0)
            answers(engine, rule);
    }
}

/* ---- watching ---- */

static bool is_same(const struct known_alert *known, const struct active_alert *active)
{
    return known->state != ALERT_ENDED && strcmp(known->name, active->name) == 0 &&
           json_equal(known->labels, active->labels);
}

/* The previous answer did not show the change yet, whatever the age says. */
static void change(struct engine *engine, struct known_alert *known, enum alert_state state,
                   int64_t age_ms)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct alerts *self = alerts_of(engine);
    int64_t at_ns = MAX(clock_boot_ns() - age_ms * NS_PER_MS, self->seen_ns);

    if (known->state == alert_state_is_absent && self->seen_ns != 0)
        known->begun_ns = at_ns;
    if (state == ALERT_FIRING)
        known->fired_ns = at_ns;
    if (state == ALERT_ENDED)
        known->ended_ns = at_ns;
    known->state = state;
    JOURNAL(engine->journal, alert, .id = known - self->known.items,
            .name = words_within(arena, known->name, LABEL_BYTES),
            .labels = words_within(arena, labels_text(arena, known->labels), LABEL_BYTES),
            .state = state, .ago_ms = (clock_boot_ns() - at_ns) / NS_PER_MS,
            .before = self->seen_ns == 0);
}

/* An alert that is pending after it has fired is a new one. */
static void end_missing(struct engine *engine, struct active_alerts alerts)
{
    EACH (known, alerts_of(engine)->known) {
        bool stays = known->state == ALERT_ENDED;

        EACH (active, alerts)
            stays = stays ||
                    (is_same(known, active) && (active->firing || known->state == ALERT_PENDING));
        if (!stays)
            change(engine, known, ALERT_ENDED, 0);
    }
}

static void take_alert(struct engine *engine, const struct active_alert *active)
{
    struct alerts *self = alerts_of(engine);
    size_t at = 0;

    while (at < self->known.count && !is_same(&self->known.items[at], active))
        at++;
    if (at == self->known.count) {
        const struct known_alert known = {
            .name = arena_strdup(engine->arena, active->name),
            .labels = json_own(engine->arena, json_deep_copy(active->labels))};

        ROOM_APPEND(self->known, engine->arena, known);
    }
    enum alert_state state = active->firing ? ALERT_FIRING : ALERT_PENDING;
    if (self->known.items[at].state < state)
        change(engine, &self->known.items[at], state, active->age_ms);
}

static void set_silent(struct engine *engine, bool silent)
{
    struct alerts *self = alerts_of(engine);

    self->silent = silent;
    JOURNAL(engine->journal, alerts_silence, .over = !silent,
            .ago_ms = (clock_boot_ns() - self->answered_ns) / NS_PER_MS,
            .text = arena_printf(engine->arena, "Prometheus at %s %s%s", self->query.server.url,
                                 silent ? "does not answer: " : "answers again",
                                 !silent                           ? ""
                                 : self->failure.code == STATUS_OK ? "the request timed out"
                                                                   : self->failure.message));
}

static enum status take_answer(void *argument, const json_t *data, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine *engine = argument;
    struct alerts *self = alerts_of(engine);
    struct active_alerts alerts;

    TRY(active_alerts_read(arena, data, &alerts, err));
    if (self->silent)
        set_silent(engine, false);
    end_missing(engine, alerts);
    EACH (active, alerts)
        take_alert(engine, active);
    self->seen_ns = self->asked_ns;
    self->answered_ns = clock_boot_ns();
    return STATUS_OK;
}

static void on_done(void *argument)
{
    struct alerts *self = alerts_of(argument);

    self->failure = self->request.error;
}

static void poll_alerts(void *argument)
{
    struct engine *engine = argument;
    struct alerts *self = alerts_of(engine);

    /* Not because Ordeal itself was held up, and has not asked. */
    if (!self->silent && deadline_passed(self->answered_ns + SILENCE_MS * NS_PER_MS) &&
        self->asked_ns > self->answered_ns &&
        (self->failure.code != STATUS_OK ||
         deadline_passed(self->asked_ns + (SILENCE_MS - INTERVAL_MS) * NS_PER_MS)))
        set_silent(engine, true);
    if (self->request.pending || !deadline_passed(self->asked_ns + INTERVAL_MS * NS_PER_MS))
        return;
    self->asked_ns = clock_boot_ns();
    prometheus_ask(&self->request, cluster_loop(engine->cluster), &self->query);
}

static bool has_begun(void *argument)
{
    const struct alerts *self = argument;

    return self->seen_ns != 0 || self->silent;
}

/* The first answer must come before the first fault. */
static enum status begin(struct engine *engine, struct error *err)
{
    const struct topology_prometheus *prometheus = engine->topology->prometheus;
    struct alerts *self = alerts_of(engine);

    if (prometheus == NULL)
        return STATUS_OK;
    JOURNAL(engine->journal, alerts_begin, .url = prometheus->server.url,
            .selector = prometheus->selector, .within_ms = prometheus->alert_within_ms,
            .no_rules = self->no_rules);
    *self = (struct alerts){
        .query = query_of(engine),
        .request = {.take = take_answer, .done = on_done, .argument = engine},
        .timer = loop_every(cluster_loop(engine->cluster), POLL_MS, poll_alerts, engine),
        .watching = true,
        .answered_ns = clock_boot_ns()};
    return cluster_wait(engine->cluster, has_begun, self, INT64_MAX, err);
}

static void end(struct engine *engine)
{
    struct alerts *self = alerts_of(engine);

    if (!self->watching)
        return;
    self->watching = false;
    loop_remove(cluster_loop(engine->cluster), self->timer);
    prometheus_cancel(&self->request);
    if (self->seen_ns != 0)
        JOURNAL(engine->journal, alerts_end,
                .ago_ms = (clock_boot_ns() - self->seen_ns) / NS_PER_MS);
}

/* ---- the volumes ---- */

static void on_volumes(void *argument, enum status status, const json_t *result,
                       const struct error *)
{
    enum { LEAST_BYTES = 128 << 20, LEAST_PART = 200 };
    OWNED_ARENA struct arena *arena = arena_new();
    struct engine *engine = argument;
    struct alerts *self = alerts_of(engine);

    if (status != STATUS_OK || !self->watching || self->out_of_space)
        return;
    const struct postgres_backlog_reply *reply = REPLY_OF(arena, postgres_backlog, result);
    EACH (volume, reply->volumes) {
        if (self->out_of_space ||
            volume->free_bytes >= MAX(LEAST_BYTES, volume->total_bytes / LEAST_PART))
            continue;
        self->out_of_space = true;
        journal_warn(
            engine->journal,
            "no fault waits for an alert any longer: a volume of %s has only %lld MiB free",
            volume->path, (long long) (volume->free_bytes >> 20));
    }
}

/* In minutes, WAL that is kept back or the application can fill what a fault has left. */
static void poll_volumes(struct engine *engine)
{
    const struct topology *topology = engine->topology;
    bool holding = false;

    for (size_t i = 0; engine->method.steps != NULL && i < engine->scenario->step_count; i++)
        holding = holding || (engine->method.steps[i].step->end->awaits_alert &&
                              engine->method.steps[i].state == STEP_RUNNING);
    for (size_t i = 0; holding && topology->url == NULL && i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0)
            cluster_post(engine->cluster, topology->nodes[i].name, "postgres.backlog", NULL,
                         SILENCE_MS, on_volumes, engine);
}

const struct run_part part_alerts = {.size = sizeof(struct alerts),
                                     .fit = fit,
                                     .check = check,
                                     .begin = begin,
                                     .poll = poll_volumes,
                                     .end = end};

/* ---- waiting ---- */

/* On our clock. */
static int64_t fault_begun_ns(const struct step_run *run)
{
    int64_t begun_ns = run->effective_ns, offset_ns, error_ns;

    EACH_INJECTION (injection, run->engine)
        if (injection->run == run && injection->result != NULL &&
            cluster_clock(run->engine->cluster, injection->agent->name, &offset_ns, &error_ns,
                          NULL) == STATUS_OK)
            begun_ns = MIN(begun_ns, injection->result->f0_ns - offset_ns);
    return begun_ns;
}

/* Only an answer to a later request shows what had happened by then. */
static bool may_still_come(const struct alerts *self, int64_t deadline_ns)
{
    return self->watching && !self->silent && self->seen_ns <= deadline_ns;
}

static int64_t first_fault_ns(const struct engine *engine)
{
    int64_t first_ns = INT64_MAX;

    for (size_t i = 0; engine->method.steps != NULL && i < engine->scenario->step_count; i++)
        if (engine->method.steps[i].effective_ns != 0 &&
            engine->method.steps[i].step->kind != STEP_PAUSE)
            first_ns = MIN(first_ns, fault_begun_ns(&engine->method.steps[i]));
    return first_ns;
}

/* Had that rule an alert before the first fault, or at `at_ns`? */
static bool was_active(const struct engine *engine, const char *name, int64_t at_ns)
{
    int64_t first_ns = first_fault_ns(engine);

    EACH (known, alerts_of(engine)->known)
        if ((known->begun_ns < first_ns ||
             (known->begun_ns < at_ns && (known->ended_ns == 0 || known->ended_ns > at_ns))) &&
            strcmp(known->name, name) == 0)
            return true;
    return false;
}

bool alerts_are_awaited(const struct step_run *run)
{
    const struct alerts *self = alerts_of(run->engine);
    const struct run_expect *expect = &run->step->expect;

    if (expect->alert == NULL || run->effective_ns == 0 || self->out_of_space)
        return false;
    int64_t begun_ns = fault_begun_ns(run);
    EACH (known, self->known)
        if (known->fired_ns != 0 && known->begun_ns >= begun_ns &&
            (strcmp(expect->alert, ANY_ALERT) == 0 ? !was_active(run->engine, known->name, begun_ns)
                                                   : strcmp(expect->alert, known->name) == 0))
            return false;
    int64_t within_ms = expect->alert_within_ms.known ? expect->alert_within_ms.value
                                                      : run->engine->limits.alert_ms;
    return may_still_come(self, begun_ns + within_ms * NS_PER_MS);
}

/* Of a rule that was active before the faults, only if a step expects it by name. */
static bool must_end(const struct engine *engine, const char *name, int64_t begun_ns)
{
    for (size_t i = 0; begun_ns >= first_fault_ns(engine) && i < engine->scenario->step_count; i++)
        if (choice_is(engine->scenario->steps[i].expect.alert, name))
            return true;
    return !was_active(engine, name, 0);
}

static bool any_is_left(const struct engine *engine)
{
    EACH (known, alerts_of(engine)->known)
        if (known->state != ALERT_ENDED && must_end(engine, known->name, known->begun_ns))
            return true;
    return false;
}

/* Also without a limit of the scenario's: the next run could not count an alert that is left. */
int64_t alerts_end_limit_ms(const struct engine *engine)
{
    struct opt_int within =
        values_int((struct values){engine->scenario->checks}, "alerts.ended-within");

    return within.known                     ? within.value
           : are_required(engine->scenario) ? engine->limits.alert_ms
                                            : 0;
}

enum status alerts_await_end(struct engine *engine, int64_t recovered_ns, struct error *err)
{
    int64_t limit_ms = alerts_end_limit_ms(engine);

    while (limit_ms > 0 && any_is_left(engine) &&
           may_still_come(alerts_of(engine), recovered_ns + limit_ms * NS_PER_MS)) {
        progress_activity(engine->progress, "waiting for the alerts to end");
        TRY(cluster_pause(engine->cluster, POLL_MS, err));
    }
    return STATUS_OK;
}

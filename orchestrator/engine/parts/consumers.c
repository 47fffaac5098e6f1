/* SPDX-License-Identifier: MIT */
/* The consumer of the change stream and the readers. They run on the first client node. */
#include "orchestrator/engine/parts/consumers.h"
#include "lib/base/owned.h"
#include "lib/data/ledger_consumers.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/checks/check.h"
#include "topologies/ha/quorum.h"

enum { CALL_MS = 5000, PATIENCE_MS = 5000, START_MS = 30000, STOP_MS = 300000, POLL_MS = 100 };

static const struct check *needing(const struct engine *engine, enum check_need need)
{
    return check_needing(engine->scenario->checks, need);
}

/* A read endpoint is a service in every run, so it has readers even if no check names them. */
static bool has_readers(const struct engine *engine)
{
    return needing(engine, CHECK_NEEDS_READERS) != NULL ||
           (engine->topology->read_endpoint.address != NULL && engine->topology->url == NULL);
}

const char *consumers_needed_by(const struct engine *engine)
{
    const struct check *check = needing(engine, CHECK_NEEDS_CONSUMER);

    return check != NULL ? check->name : has_readers(engine) ? "reads" : NULL;
}

struct consumers *consumers_of(const struct engine *engine)
{
    return run_part_state(engine, &part_consumers);
}

bool consumers_have_slots(const struct engine *engine)
{
    const struct consumers *self = consumers_of(engine);

    return self != NULL && self->slots != NULL;
}

static enum status poll_agent(struct engine *engine, bool stop, bool catch_up,
                              const struct consumers_poll_reply **ret_reply, struct error *err)
{
    return CLUSTER_CALL(engine->arena, engine->cluster, load_first_node(engine), consumers_poll,
                        CALL_MS, ret_reply, err, .run = engine->run, .stop = stop,
                        .catch_up = catch_up);
}

/* ---- preflight ---- */

static void consumers_fit(struct engine *engine)
{
    if (consumer_slot_name(engine) != NULL && engine->topology->consumers.slots == NULL)
        preflight_refuse(engine, "no-promise", NULL,
                         "Set promise.slots in the topology (docs/consumers.md), or use the lab "
                         "`consumers`.",
                         "the check change-stream must know how logical slots survive a failover");
}

static void consumers_check(struct engine *engine, struct facts *facts)
{
    const struct consumers_poll_reply *reply;
    struct error error = {0};

    if (consumers_needed_by(engine) == NULL || engine->preflight.refusals > 0)
        return;
    if (poll_agent(engine, false, false, &reply, &error) != STATUS_OK)
        preflight_refuse(engine, "consumers", NULL, error.hint, "the check %s cannot run: %s",
                         consumers_needed_by(engine), error.message);
    if (consumer_slot_name(engine) == NULL || engine->preflight.refusals > 0)
        return;
    for (size_t i = 0; i < facts->state.count; i++) {
        const char *obstacle = slot_obstacle(facts, &facts->state.members[i]);

        if (obstacle != NULL)
            preflight_refuse(engine, "consumer-slot", facts->state.members[i].node->name,
                             audit_rule_find("slot-failover")->fix, "%s", obstacle);
    }
    if (engine->preflight.refusals == 0)
        consumer_slot_check(engine);
}

/* ---- start ---- */

/* Without synchronous standbys, the promise still holds for one. */
static size_t count_spare_standbys(const struct ha_state *state)
{
    struct quorum_set set = {0};
    size_t needed =
        quorum_parse(state->arena, state->sync_set, &set, NULL) == STATUS_OK ? set.k : 0;

    return state->count - MIN(state->count, 1 + MAX(needed, 1));
}

/* One for each member, and as many for the endpoint, which spreads them over its servers. */
static void plan_readers(struct engine *engine, struct consumers_start_request *request)
{
    const struct topology *topology = engine->topology;
    const struct ha_state *state = consumers_of(engine)->before;
    struct event_readers_start event = {
        .patience_ms = PATIENCE_MS,
        .staleness_ms = {topology->consumers.staleness_ms, topology->consumers.has_staleness},
        .spare = (int64_t) count_spare_standbys(state)};

    size_t first = needing(engine, CHECK_NEEDS_READERS) != NULL ? 0 : state->count;
    size_t end = state->count * (topology->read_endpoint.address != NULL ? 2 : 1);
    consumers_of(engine)->readers = end - first;
    for (size_t i = first; i < end; i++) {
        bool endpoint = i >= state->count;
        const char *host =
            endpoint ? topology->read_endpoint.address : state->members[i].node->name;
        int64_t port = endpoint ? topology->read_endpoint.port : topology->database.port;

        LIST_ADD(engine->arena, request->readers, .host = host, .port = port,
                 .reconnects = i + 1 == 2 * state->count);
        LIST_ADD(engine->arena, event.readers, .host = host, .endpoint = endpoint);
    }
    JOURNAL_FROM(engine->journal, readers_start, &event);
}

static void plan_consumer(struct engine *engine, const struct check *check,
                          struct consumers_start_request *request)
{
    const struct consumer_promise *promise = &engine->topology->consumers;
    struct values params = values_in((struct values){engine->scenario->checks}, check->name);

    request->slot = consumer_slot_name(engine);
    request->lag_ms = (struct opt_int){values_int(params, "lag").value, true};
    JOURNAL(engine->journal, consumer_start, .slots = promise->slots,
            .allow_phantoms = promise->phantoms,
            .delay_ms = {promise->stream_delay_ms, promise->stream_delay_ms > 0},
            .slot = request->slot, .lag_ms = request->lag_ms.value);
}

static enum status await_working(struct engine *engine, struct error *err)
{
    for (int64_t deadline_ns = deadline_in_ms(START_MS);;) {
        const struct consumers_poll_reply *reply;

        TRY(cluster_pause(engine->cluster, POLL_MS, err));
        TRY(poll_agent(engine, false, false, &reply, err));
        if (reply->streaming || !consumers_have_slots(engine))
            return STATUS_OK;
        if (deadline_passed(deadline_ns))
            return error_set(err, STATUS_FAILED, "the consumer cannot stream: %s", reply->problem);
    }
}

static enum status begin(struct engine *engine, struct error *err)
{
    const struct check *stream = needing(engine, CHECK_NEEDS_CONSUMER);
    struct ha_state *state = arena_alloc(engine->arena, sizeof *state);

    TRY(ha_await(&engine->ha, engine->arena, state, err));
    consumers_of(engine)->before = state;
    if (stream != NULL)
        progress_activity(engine->progress, "preparing the consumer's slot");
    TRY(consumer_slot_create(engine, err));
    struct consumers_start_request request = {.run = engine->run, .patience_ms = PATIENCE_MS};
    if (has_readers(engine))
        plan_readers(engine, &request);
    if (stream != NULL)
        plan_consumer(engine, stream, &request);
    consumers_of(engine)->started = true;
    TRY(cluster_call(engine->cluster, load_first_node(engine), "consumers.start",
                     JSON_FROM(consumers_start_request, &request), CALL_MS, NULL, err));
    TRY(await_working(engine, err));
    return consumer_slot_await_copies(engine, NULL, err);
}

static enum status consumers_begin(struct engine *engine, struct error *err)
{
    if (consumers_needed_by(engine) == NULL || begin(engine, err) == STATUS_OK)
        return STATUS_OK;
    return error_context(err, "could not prepare the check %s", consumers_needed_by(engine));
}

/* ---- end ---- */

static enum status stop(struct engine *engine, bool catch_up, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(STOP_MS);
    const struct consumers_poll_reply *reply;

    do {
        TRY(poll_agent(engine, true, catch_up && !engine_aborted(engine), &reply, err));
        TRY(cluster_pause(engine->cluster, POLL_MS, err));
    } while (reply->running && !deadline_passed(deadline_ns));
    if (consumers_have_slots(engine))
        JOURNAL(engine->journal, consumer_end, .text = reply->problem);
    if (reply->reader_problem[0] != '\0')
        journal_warn(engine->journal, "a reader never had an answer: %s", reply->reader_problem);
    return STATUS_OK;
}

static enum status stop_and_fetch(struct engine *engine, bool catch_up, struct error *err)
{
    TRY(stop(engine, catch_up, err));
    for (size_t i = !consumers_have_slots(engine); i <= consumers_of(engine)->readers; i++)
        TRY(collect_file(engine, load_first_node(engine),
                         i == 0 ? CONSUMER_FILE : arena_printf(engine->arena, READER_FILE, i),
                         "ledger", err));
    return STATUS_OK;
}

static void consumers_end(struct engine *engine)
{
    struct error error = {0};

    if (!consumers_of(engine)->started && !consumers_have_slots(engine))
        return;
    engine_allow_interrupt(engine, true);
    if (consumers_of(engine)->started &&
        stop_and_fetch(engine, engine->recovered, &error) != STATUS_OK)
        journal_note(engine->journal, "could not collect what was read: %s", error.message);
    engine_allow_interrupt(engine, false);
    if (!consumers_have_slots(engine))
        return;
    consumer_slot_remove(engine);
    engine_allow_interrupt(engine, true);
    /* an HA manager may just have restarted a standby to give it a copy */
    if (engine->recovered && promises_permanent_slots(&engine->topology->consumers) &&
        healthy_await(engine, deadline_in_ms(engine->limits.recovery_ms), &error) != STATUS_OK)
        journal_note(engine->journal, "%s", error.message);
    engine_allow_interrupt(engine, false);
}

const struct run_part part_consumers = {
    .size = sizeof(struct consumers),
    .fit = consumers_fit,
    .check = consumers_check,
    .begin = consumers_begin,
    .end = consumers_end,
};

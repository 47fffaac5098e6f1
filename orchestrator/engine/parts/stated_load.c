/* SPDX-License-Identifier: MIT */
/*
 * The topology's `load`, and the guard. The load is a condition of the run and none of its faults,
 * so it explains no outage; the fault postgres.write-load only gives its generator a lease and an
 * undo record. The WAL rate is measured on the primary, and includes that of other clients.
 */
#include "orchestrator/engine/parts/stated_load.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/wal_times.h"
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/engine/parts/user_loads.h"
#include "orchestrator/scenario/wal_plan.h"

enum { POLL_MS = 500, CALL_MS = 10000, FILL_MS = 600000, RELEASE_MS = 2000 };
enum { FILL_SLOWDOWN_MAX = 10, FILL_MAX_MS = 12 * 3600000 };
enum { CLIENT_RATE = 4 << 20, CLIENTS_MIN = 4, CLIENTS_MAX = 64 };

struct backlog_poll {
    struct engine *engine;
    const char *node;
    bool open;
    int rest; /* how many more polls it is spared */
};

struct stated_load *stated_load_of(const struct engine *engine)
{
    return run_part_state(engine, &part_stated_load);
}

bool stated_load_is_measured(const struct engine *engine)
{
    const struct stated_load *self = stated_load_of(engine);

    return self != NULL && self->measured;
}

/* ---- the preflight ---- */

/* Of the table that an earlier run has left, or 0. */
static int64_t kept_bytes(const struct engine *engine)
{
    return engine->options->kept_table_bytes != NULL ? *engine->options->kept_table_bytes : 0;
}

struct load_table stated_load_new_table(const struct engine *engine)
{
    if (!scenario_generates_wal(engine->scenario, engine->topology) || kept_bytes(engine) > 0)
        return (struct load_table){0};
    return load_table_of(engine->topology, &engine->preflight.capacity);
}

int64_t stated_load_build_ms(const struct engine *engine)
{
    return stated_load_new_table(engine).build_ms;
}

static bool ask_generator(struct engine *engine, const struct topology_node *client,
                          int64_t hold_ms, struct error *err)
{
    struct stated_load *self = stated_load_of(engine);
    int64_t rate = engine->topology->load.wal_rate;
    int64_t clients = MAX(CLIENTS_MIN, rate / CLIENT_RATE);

    self->keeps_table = engine->options->kept_table_bytes != NULL;
    json_t *params = json_pack(
        "{s:o*, s:I, s:I, s:s, s:b}", "rate", rate > 0 ? json_integer(rate) : NULL, "size",
        (json_int_t) self->table_bytes, "clients", (json_int_t) MIN(CLIENTS_MAX, clients), "tls",
        "topology", "keep", self->keeps_table);
    struct injection *generator = injection_new(
        engine_injector(engine), fault_find("postgres.write-load"),
        arena_printf(engine->arena, "%s-load", engine->prefix), client, params, hold_ms);

    self->generator = generator;
    injection_ask(generator, true);
    if (injection_await(generator, INJECTION_ASKING, INT64_MAX, err) == STATUS_OK)
        *err = generator->error;
    return generator->state == INJECTION_READY;
}

/* The steps need the load. The recovery, or a game day, has it for as long as the policy allows. */
static void prepare_generator(struct engine *engine, const struct topology_node *client)
{
    enum { DEFAULT_POLICY_MS = 3600000 };
    int64_t needed_ms = method_longest_ms(engine) - stated_load_build_ms(engine);
    int64_t wanted_ms = MAX(needed_ms + engine->scenario->recovery_ms, DEFAULT_POLICY_MS);
    struct error error = {0};

    stated_load_of(engine)->table_bytes =
        kept_bytes(engine) > 0 ? kept_bytes(engine)
                               : load_table_of(engine->topology, &engine->preflight.capacity).bytes;
    if (!ask_generator(engine, client, wanted_ms, &error) &&
        !ask_generator(engine, client, needed_ms, &error))
        preflight_refuse(engine, "load", client->name, error.hint,
                         "the load needs the fault %s: %s",
                         stated_load_of(engine)->generator->fault->name, error.message);
}

bool stated_load_is_needed(const struct engine *engine)
{
    return scenario_has_load(engine->scenario, engine->topology) ||
           scenario_waits_for(engine->scenario, BACKLOG_REDO | BACKLOG_REPLAY);
}

static void stated_load_check(struct engine *engine, struct facts *facts)
{
    const struct topology *topology = engine->topology;
    const struct topology_node *client = topology_first(topology, ROLE_CLIENT);
    const struct scenario *scenario = engine->scenario;

    stated_load_of(engine)->queue_max = wal_queue_max(facts);
    if (!stated_load_is_needed(engine))
        return;
    stated_load_of(engine)->measured = true;
    if (engine->preflight.refusals == 0 && client != NULL &&
        scenario_generates_wal(scenario, topology))
        prepare_generator(engine, client);
}

/* ---- the guard ---- */

void stated_load_stop(struct engine *engine)
{
    if (!stated_load_is_measured(engine))
        return;
    if (stated_load_of(engine)->generator != NULL)
        injection_undo(stated_load_of(engine)->generator);
    user_loads_stop(engine);
}

static void guard(struct engine *engine, const char *node,
                  const struct postgres_backlog_reply *reply)
{
    struct stated_load *self = stated_load_of(engine);
    bool unfilled = self->generator != NULL && self->generator->state == INJECTION_READY;
    const char *danger =
        backlog_danger(engine->arena, &self->backlog, reply,
                       unfilled ? (double) (self->table_bytes - kept_bytes(engine)) : 0);

    if (danger == NULL)
        return;
    self->guard = arena_printf(engine->arena, "on %s, %s", node, danger);
    self->guard_ns = clock_boot_ns();
    JOURNAL(engine->journal, load_guard,
            .text =
                arena_printf(engine->arena, "the guard stopped Ordeal's load: %s", self->guard));
    stated_load_stop(engine);
}

/* In any run. The abort undoes the faults, so the archiver has the other half to catch up. */
static void guard_queue(struct engine *engine, const char *node,
                        const struct backlog_server *server)
{
    const struct opt_int limit = stated_load_of(engine)->queue_max;
    struct error reason = {0};

    if (!limit.known || server->waiting.value < 2 ||
        server->waiting.value * server->segment_bytes <= limit.value / 2)
        return;
    error_set(&reason, STATUS_ABORTED,
              "the backlog of %s is over half of archive-push-queue-max (%lld MiB), above which "
              "the archiver drops WAL",
              node, (long long) (limit.value >> 20));
    error_hint(&reason, "Raise that limit, or let the scenario write less WAL.");
    engine_abort(engine, &reason);
}

bool guard_watches(const struct step_run *run)
{
    const char *process = values_text((struct values){run->step->params}, "process");

    return stated_load_is_measured(run->engine) && process != NULL &&
           strcmp(process, "startup") == 0;
}

/* The guard has ended the wait, and the fault that follows it gets a moment to come first. */
bool guard_releases(const struct step_run *run)
{
    const struct stated_load *self = stated_load_of(run->engine);

    return guard_watches(run) && self->guard != NULL &&
           deadline_passed(self->guard_ns + RELEASE_MS * NS_PER_MS);
}

static void take_primary(struct engine *engine, const struct backlog_server *server)
{
    struct stated_load *self = stated_load_of(engine);
    int64_t restarts = self->backlog.restarts;

    backlog_add(&self->backlog, server, clock_boot_ns());
    if (self->samples == NULL)
        return;
    if (self->backlog.restarts != restarts || load_stalled(engine))
        self->disturbed_ns = clock_boot_ns();
    stated_load_sample(engine);
}

/* Each poll costs a login. A standby gets fewer while it has room for ten times the WAL rate. */
static int rest_after(struct arena *arena, struct backlog backlog,
                      const struct postgres_backlog_reply *reply)
{
    backlog.recent_rate *= 10;
    return reply->server != NULL && !reply->server->primary &&
                   backlog_danger(arena, &backlog, reply, 0) == NULL
               ? 3
               : 0;
}

static void on_backlog(void *argument, enum status status, const json_t *result,
                       const struct error *)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct backlog_poll *poll = argument;
    struct engine *engine = poll->engine;
    struct stated_load *self = stated_load_of(engine);

    poll->open = false;
    if (status != STATUS_OK || self->ended)
        return;
    const struct postgres_backlog_reply *reply = REPLY_OF(arena, postgres_backlog, result);
    const struct backlog_server *server = reply->server;
    /* The table is built at full speed, before any rate is known. */
    if (engine->phase >= PHASE_BASELINE)
        poll->rest = rest_after(arena, self->backlog, reply);
    if (server != NULL && server->primary)
        guard_queue(engine, poll->node, server);
    if (!self->measured)
        return;
    if (server != NULL && server->primary)
        take_primary(engine, server);
    else if (server != NULL)
        self->standby_delay_ms = server->standby_delay_ms.known
                                     ? MAX(self->standby_delay_ms, server->standby_delay_ms.value)
                                     : INT64_MAX;
    if (server != NULL && server->primary)
        self->primary = poll->node;
    if (self->guard == NULL)
        guard(engine, poll->node, reply);
    waits_poll(engine, NULL);
}

static void poll_nodes(void *argument)
{
    struct engine *engine = argument;
    const struct topology *topology = engine->topology;

    for (size_t i = 0; i < topology->node_count; i++) {
        struct backlog_poll *poll = &stated_load_of(engine)->polls[i];

        if (poll->open || (topology->nodes[i].roles & ROLE_DATABASE) == 0)
            continue;
        /* A standby can become the primary while writes have stopped. */
        if (poll->rest-- > 0 && !(load_is_running(engine) && load_stalled(engine)))
            continue;
        *poll =
            (struct backlog_poll){.engine = engine, .node = topology->nodes[i].name, .open = true};
        cluster_post(engine->cluster, poll->node, "postgres.backlog", NULL, CALL_MS, on_backlog,
                     poll);
    }
}

/* ---- the start ---- */

static bool all_answered(void *argument)
{
    const struct engine *engine = argument;

    for (size_t i = 0; i < engine->topology->node_count; i++)
        if (stated_load_of(engine)->polls[i].open)
            return false;
    return true;
}

/* A poll that is open already may have begun too early. */
static enum status poll_now(struct engine *engine, struct error *err)
{
    TRY(cluster_wait(engine->cluster, all_answered, engine, INT64_MAX, err));
    poll_nodes(engine);
    return cluster_wait(engine->cluster, all_answered, engine, INT64_MAX, err);
}

/* Returns when its table is filled. */
static enum status start_generator(struct engine *engine, struct error *err)
{
    struct injection *generator = stated_load_of(engine)->generator;
    int64_t fill_ms =
        FILL_MS +
        FILL_SLOWDOWN_MAX * load_table_of(engine->topology, &engine->preflight.capacity).build_ms;

    if (kept_bytes(engine) == 0)
        progress_activity(engine->progress, "building the load's table");
    if (stated_load_of(engine)->keeps_table)
        *engine->options->kept_table_bytes = stated_load_of(engine)->table_bytes;
    injection_send(generator, 0, MIN(fill_ms, FILL_MAX_MS));
    TRY(injection_await(generator, INJECTION_SENT, INT64_MAX, err));
    if (generator->result != NULL || stated_load_of(engine)->guard != NULL)
        return STATUS_OK;
    *err = generator->error;
    return error_context(err, "could not start the load");
}

static enum status stated_load_begin(struct engine *engine, struct error *err)
{
    struct stated_load *self = stated_load_of(engine);

    if (!self->measured && !self->queue_max.known)
        return STATUS_OK;
    self->polls = arena_array(engine->arena, engine->topology->node_count, sizeof *self->polls);
    TRY(poll_now(engine, err));
    self->timer = loop_every(cluster_loop(engine->cluster), POLL_MS, poll_nodes, engine);
    if (!self->measured)
        return STATUS_OK;
    if (self->generator != NULL && self->guard == NULL)
        TRY(start_generator(engine, err));
    TRY(poll_now(engine, err));
    self->backlog.totals = (struct backlog_totals){0}; /* building the table was not the load */
    self->backlog.peak_bytes = 0;
    stated_load_sample(engine);
    return STATUS_OK;
}

/* ---- the end ---- */

/* A load that is not production's only builds the backlog, and must not decide the recovery. */
void stated_load_method_ended(struct engine *engine)
{
    if (!engine->topology->load.stated && stated_load_is_measured(engine) &&
        stated_load_of(engine)->generator != NULL)
        injection_undo(stated_load_of(engine)->generator);
}

static void stated_load_end(struct engine *engine)
{
    struct stated_load *self = stated_load_of(engine);
    struct error error = {0};

    self->ended = true;
    if (self->polls != NULL)
        loop_remove(cluster_loop(engine->cluster), self->timer);
    if (!self->measured)
        return;
    if (self->generator != NULL) {
        injection_undo(self->generator);
        if (injection_await_undo(self->generator, &error) != STATUS_OK) {
            engine_note_unclean(engine, self->generator->node->name,
                                "could not remove the load: %s", error.message);
        } else if (self->guard == NULL && !self->missed && !engine_aborted(engine) &&
                   self->generator->state == INJECTION_UNDONE &&
                   strcmp(self->generator->undo.by, "agent") != 0) {
            journal_warn(engine->journal, "the load ended before the recovery did");
        }
    }
    if (!consumers_have_slots(engine))
        recovery_undo_unknown(engine);
}

const struct run_part part_stated_load = {
    .size = sizeof(struct stated_load),
    .check = stated_load_check,
    .begin = stated_load_begin,
    .end = stated_load_end,
};

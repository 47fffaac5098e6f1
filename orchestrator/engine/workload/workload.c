/* SPDX-License-Identifier: MIT */
/*
 * The load of a run: started on every client node, watched, ended in order. Clients and rate are
 * shared evenly; probes run on the first client node, whose clock is the clock of the run.
 */
#include <assert.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include <sys/param.h>

#include "faults/connections/id_space.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "orchestrator/audit/facts.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/action.h"
#include "orchestrator/engine/workload/workload_state.h"
#include "orchestrator/scenario/load_fit.h"

enum { START_MS = 30000, FIRST_ACK_MS = 20000, STOP_MARGIN_MS = 20000 };
enum { RECENT_MS = 2000 }; /* ten load.status */
enum { STALLED_MS = 1000, PROBE_WORKERS = 3 };

struct workload_run *workload_of(const struct engine *engine)
{
    return run_part_state(engine, &part_workload);
}

static int64_t stalled_ms(const struct engine *engine)
{
    return pace_silence_ms(engine->ha.pace, STALLED_MS);
}

void load_new(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    const struct topology *topology = engine->topology;
    size_t clients =
        (size_t) values_int((struct values){engine->scenario->workload}, "clients").value;

    /* a node without a client would have no load to carry */
    self->nodes = arena_array(engine->arena, topology->node_count, sizeof *self->nodes);
    for (size_t i = 0; i < topology->node_count && self->count < MAX(clients, 1); i++)
        if ((topology->nodes[i].roles & ROLE_CLIENT) != 0)
            self->nodes[self->count++].node = &topology->nodes[i];
}

const char *load_first_node(const struct engine *engine)
{
    return workload_of(engine)->nodes[0].node->name;
}

bool load_is_running(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);

    return self->count > 0 && self->nodes[0].running;
}

static void set_running(struct engine *engine, bool running)
{
    const struct workload_run *self = workload_of(engine);

    for (size_t i = 0; i < self->count; i++)
        self->nodes[i].running = running;
}

bool load_has_exited(const struct engine *engine)
{
    return workload_of(engine)->nodes[0].ended;
}

bool load_is_stopping(const struct engine *engine)
{
    return workload_of(engine)->stopping;
}

/* ---- what the client nodes say ---- */

static struct load_node *find_load(struct engine *engine, const struct topology_node *node)
{
    struct workload_run *self = workload_of(engine);

    for (size_t i = 0; i < self->count; i++)
        if (self->nodes[i].node == node)
            return &self->nodes[i];
    return NULL;
}

static int64_t acked_total(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);
    int64_t acked = 0;

    for (size_t i = 0; i < self->count; i++)
        acked += self->nodes[i].acked;
    return acked;
}

static int64_t worst_p99_us(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);
    int64_t worst = 0;

    for (size_t i = 0; i < self->count; i++)
        if (self->nodes[i].p99_us > worst)
            worst = self->nodes[i].p99_us;
    return worst;
}

static void keep_sample(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    struct load_sample sample = {.at_ns = clock_boot_ns(), .acked = acked_total(engine)};

    if (self->sample_count == LOAD_SAMPLES) {
        memmove(self->samples, self->samples + 1, (LOAD_SAMPLES - 1) * sizeof self->samples[0]);
        self->sample_count--;
    }
    self->samples[self->sample_count++] = sample;
}

static void take_status(struct engine *engine, struct load_node *load,
                        const struct load_status_reply *status)
{
    struct workload_run *self = workload_of(engine);

    load->reported_ns = clock_boot_ns();
    load->now_ns = status->now_ns;
    load->acked = status->acked;
    load->errors = status->errors;
    load->weak = status->weak;
    load->stalled_ms = status->blind_ms;
    load->rate = status->rate;
    load->p50_us = status->p50_us;
    load->p99_us = status->p99_us;
    load->failed_ns = status->failed_ns;
    load->login_ns = status->login_ns;
    if (status->messages.count > 0)
        utf8_print(load->refusal, sizeof load->refusal, "%s", status->messages.items[0].message);
    if (load->last_ack_ns != 0 &&
        (status->timeline != load->timeline ||
         status->last_ack_ns - load->last_ack_ns >= stalled_ms(engine) * NS_PER_MS))
        load->returned_ns = status->last_ack_ns;
    load->last_ack_ns = status->last_ack_ns;
    load->timeline = (uint32_t) status->timeline;
    snprintf(load->writer, sizeof load->writer, "%s", status->writer != NULL ? status->writer : "");
    self->writer = load_writer(engine, NULL);
    self->moved = load_moved(engine);
    action_note_write(engine, self->writer.timeline);
    keep_sample(engine);
    service_watch(engine);
    if (status->pool_full)
        pooler_make_room(engine);
}

static void take_end(struct engine *engine, struct load_node *load,
                     const struct load_ended_reply *end)
{
    struct workload_run *self = workload_of(engine);

    load->ended = true;
    load->workers = end->workers;
    load->complete = end->complete;
    EACH (server, end->servers)
        LIST_ADD(engine->arena, self->end.servers, .started = server->started,
                 .address = server->address);
    if (self->attempts.errors.items == NULL)
        self->attempts.errors.items = schema_no_items;
    EACH (error, end->errors)
        LIST_ADD(engine->arena, self->attempts.errors, .sqlstate = error->sqlstate,
                 .message = error->message);
    EACH (ledger, end->ledgers)
        LIST_ADD(engine->arena, self->end.ledgers, .file = ledger->file,
                 .complete = ledger->complete, .error = ledger->error, .node = load->node->name);
}

static void load_notified(struct engine *engine, const struct topology_node *node,
                          const char *method, const json_t *params)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct load_node *load = find_load(engine, node);

    if (load == NULL)
        return;
    if (strcmp(method, "load.status") == 0)
        take_status(engine, load, REPLY_OF(arena, load_status, params));
    else if (strcmp(method, "load.ended") == 0 && !load->ended)
        take_end(engine, load, REPLY_OF(engine->arena, load_ended, params));
}

int64_t load_last_ack_ns(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);
    int64_t latest_ns = 0;
    int64_t offset_ns, error_ns;

    for (size_t i = 0; i < self->count; i++) {
        const struct load_node *load = &self->nodes[i];

        if (load->last_ack_ns == 0 || cluster_clock(engine->cluster, load->node->name, &offset_ns,
                                                    &error_ns, NULL) != STATUS_OK)
            continue;
        if (load->last_ack_ns - offset_ns > latest_ns)
            latest_ns = load->last_ack_ns - offset_ns;
    }
    return latest_ns;
}

int64_t load_no_login_ms(const struct engine *engine)
{
    const struct load_node *probes = &workload_of(engine)->nodes[0];

    return probes->login_ns != 0 ? (probes->now_ns - probes->login_ns) / NS_PER_MS : 0;
}

double load_rate(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);
    double rate = 0;

    for (size_t i = 0; i < self->count; i++)
        rate += self->nodes[i].rate;
    return rate;
}

/* Between the newest sample and the one a second before it. */
int64_t load_acked_last_second(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);

    if (self->sample_count == 0)
        return 0;
    const struct load_sample *newest = &self->samples[self->sample_count - 1];
    for (size_t i = self->sample_count; i > 0; i--) {
        const struct load_sample *older = &self->samples[i - 1];
        if (newest->at_ns - older->at_ns >= NS_PER_SECOND)
            return newest->acked - older->acked;
    }
    return newest->acked - self->samples[0].acked;
}

/* A client node that is lost, or of which nothing is acknowledged, leaves its last numbers behind.
 */
struct probe_view load_view(const struct engine *engine, const struct ha_state *state)
{
    const struct workload_run *self = workload_of(engine);
    int64_t last_ns = load_last_ack_ns(engine), now_ns = clock_boot_ns();
    bool reported = self->count > 0, acknowledged = true;

    for (size_t i = 0; i < self->count; i++) {
        reported = reported && now_ns - self->nodes[i].reported_ns < RECENT_MS * NS_PER_MS;
        acknowledged = acknowledged && self->nodes[i].rate > 0;
    }
    return (struct probe_view){.state = state,
                               .durability = engine->ha.topology->promise.durability,
                               .silent_ms = last_ns == 0 ? -1 : (now_ns - last_ns) / NS_PER_MS,
                               .stalled_ms = stalled_ms(engine),
                               .rate = reported ? load_rate(engine) : -1,
                               .p99_us = reported && acknowledged ? worst_p99_us(engine) : -1};
}

bool load_stalled(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);
    int64_t last_ns = load_last_ack_ns(engine), now_ns = clock_boot_ns();
    bool running = false;

    for (size_t i = 0; i < self->count; i++) {
        const struct load_node *load = &self->nodes[i];

        running = running || (load->running && !load->ended &&
                              now_ns - load->reported_ns < RECENT_MS * NS_PER_MS);
    }
    return running && last_ns != 0 && now_ns - last_ns >= stalled_ms(engine) * NS_PER_MS;
}

struct writes load_writes(const struct engine *engine)
{
    if (!load_is_running(engine) || workload_of(engine)->stopping || engine->resumed)
        return (struct writes){.state = WRITES_NO_WORKLOAD};
    struct probe_view view = load_view(engine, NULL);
    if (view.rate < 0)
        return (struct writes){.state = WRITES_UNKNOWN};
    if (load_last_ack_ns(engine) == 0)
        return (struct writes){.state = WRITES_AWAITED};
    if (view.silent_ms >= view.stalled_ms)
        return (struct writes){.state = WRITES_UNAVAILABLE, .unavailable_ms = view.silent_ms};
    return (struct writes){.state = WRITES_AVAILABLE, .rate = view.rate};
}

void load_journal_status(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    struct probe_view view = load_view(engine, NULL);
    int64_t errors = 0;

    for (size_t i = 0; i < self->count; i++)
        errors += self->nodes[i].errors;
    const struct standby_lags lags =
        engine->stage < STAGE_CLEANUP ? members_standby_lags(engine) : (struct standby_lags){0};
    JOURNAL(engine->journal, load_status, .rate = view.rate, .errors = errors,
            .silent_ms = view.silent_ms, .p50_us = {self->nodes[0].p50_us, view.p99_us > 0},
            .p99_us = {view.p99_us, view.p99_us > 0}, .standbys = {lags.count, lags.items});
}

/* ---- the server that takes the writes ---- */

/* Behind a proxy a client may know only the timeline: the surveys say who is primary on it. */
static struct writer writer_of(const struct engine *engine, const struct load_node *load)
{
    struct writer writer = {topology_node(engine->topology, load->writer), load->timeline};
    const struct values members = {engine->members};

    for (const char *name = NULL;
         writer.node == NULL && (name = values_next_key(members, name)) != NULL;) {
        struct values member = values_in(members, name);
        const char *role = values_text(member, "role");

        if (role != NULL && strcmp(role, "primary") == 0 &&
            values_int(member, "timeline").value == load->timeline)
            writer.node = topology_node(engine->topology, name);
    }
    return writer;
}

struct writer load_writer(const struct engine *engine, const struct ha_state *state)
{
    const struct workload_run *self = workload_of(engine);
    struct writer newest = {0};

    if (!engine->access->names_members) /* the load's numbers of servers are no timelines */
        state = NULL;
    for (size_t i = 0; state != NULL && i < state->count; i++)
        if (state->members[i].primary && state->members[i].timeline > newest.timeline)
            newest = (struct writer){state->members[i].node, state->members[i].timeline};
    for (size_t i = 0; i < self->count; i++)
        if (self->nodes[i].timeline > newest.timeline)
            newest = writer_of(engine, &self->nodes[i]);
    /* a primary that is down is in no survey any more */
    if (newest.node == NULL && newest.timeline == self->writer.timeline)
        return self->writer;
    return newest;
}

bool load_left(const struct engine *engine, const struct writer *writer)
{
    const struct workload_run *self = workload_of(engine);

    for (size_t i = 0; i < self->count; i++) {
        struct writer now = writer_of(engine, &self->nodes[i]);

        /* an older timeline: that client has not reached the writer yet */
        if (self->nodes[i].last_ack_ns != 0 && now.timeline > writer->timeline &&
            (!engine->access->names_members || (now.node != NULL && now.node != writer->node)))
            return true;
    }
    return false;
}

void load_expect_move(struct engine *engine, const struct writer *writer)
{
    struct workload_run *self = workload_of(engine);

    self->left = *writer;
    self->moved = false;
    engine->method.action_wait.request = NULL;
}

const struct topology_node *load_former_writer(const struct engine *engine)
{
    return workload_of(engine)->left.node;
}

bool load_moved(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);

    return self->moved || load_left(engine, &self->left);
}

/* ---- start ---- */

/* The part of a whole that the index-th of `count` nodes gets. */
static int64_t share(int64_t whole, size_t count, size_t index)
{
    return whole * (int64_t) (index + 1) / (int64_t) count -
           whole * (int64_t) index / (int64_t) count;
}

/* A second writer may be a node that the endpoint does not lead to: every one is written to. */
void load_fit_to_topology(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    const struct topology *topology = engine->topology;

    self->direct = json_own(engine->arena, json_array());
    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0)
            json_array_append_new(self->direct, json_string(topology->nodes[i].name));
    pooler_fit_load(engine);
}

static json_t *probes_params(const struct engine *engine)
{
    const struct workload_run *self = workload_of(engine);
    json_t *probes = json_deep_copy(self->probes);

    json_object_set(probes, "nodes", self->direct);
    json_object_set_new(probes, "withhold", json_boolean(engine->ha.settings.awaits_end_of_wal));
    return probes;
}

static json_t *start_params(const struct engine *engine, size_t index)
{
    const struct workload_run *self = workload_of(engine);
    json_t *workload = json_deep_copy(self->workload);
    int64_t clients = values_int((struct values){workload}, "clients").value;
    int64_t mine = share(clients, self->count, index);
    int64_t first = 1 + clients * (int64_t) index / (int64_t) self->count;
    double rate = values_real((struct values){workload}, "rate").value;

    json_object_set_new(workload, "clients", json_integer(mine));
    json_object_set_new(workload, "rate", json_real(rate * (double) mine / (double) clients));
    json_object_set_new(workload, "first_client", json_integer(first));
    json_t *params = JSON_OF(load_start_request, .run = engine->run,
                             .seed = KNOWN((int64_t) engine->options->seed), .hidden = self->hidden,
                             .login_timeout_ms = {load_fit_timeout_ms(self->login_ms), self->slow});
    schema_with(params, "workload", workload);
    return schema_with(params, "probes", index == 0 ? probes_params(engine) : NULL);
}

static enum status on_each_load(struct engine *engine, const char *method,
                                json_t *(*params)(const struct engine *engine, size_t index),
                                struct error *err)
{
    const struct workload_run *self = workload_of(engine);
    struct cluster_request *requests = arena_array(engine->arena, self->count, sizeof *requests);
    enum status status = STATUS_OK;

    for (size_t i = 0; i < self->count; i++)
        requests[i] = (struct cluster_request){.node = self->nodes[i].node->name,
                                               .method = method,
                                               .params = params(engine, i),
                                               .timeout_ms = START_MS};
    cluster_call_all(engine->cluster, requests, self->count);
    for (size_t i = 0; i < self->count; i++) {
        json_decref(requests[i].result);
        if (requests[i].status != STATUS_OK && status == STATUS_OK) {
            status = requests[i].status;
            *err = requests[i].error;
        }
    }
    return status;
}

static void journal_load_start(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    bool measured = self->login_ms > 0;
    struct texts nodes = {0};

    for (size_t i = 0; i < self->count; i++)
        LIST_ADD(engine->arena, nodes, self->nodes[i].node->name);
    json_t *event = JSON_OF(event_load_start, .node = load_first_node(engine), .nodes = nodes,
                            .login_ms = {self->login_ms, measured},
                            .login_timeout_ms = {load_fit_timeout_ms(self->login_ms), measured});
    schema_with(event, "workload", json_incref(self->workload));
    schema_with(event, "probes", json_incref(self->probes));
    journal_event(engine->journal, EVENT_load_start, event);
}

/* A signal waits for the replies, or workers could start after the request to stop them. */
static enum status load_begin(struct engine *engine, struct error *err)
{
    cluster_shield(engine->cluster);
    load_fit_to_members(engine, engine->preflight.primary);
    engine->access->fit_load(engine);
    enum status status = on_each_load(engine, "load.start", start_params, err);
    set_running(engine, true); /* also after an error: only the reply may be lost */
    cluster_unshield(engine->cluster);
    if (status != STATUS_OK)
        return error_context(err, "could not start the workload");
    journal_load_start(engine);
    return STATUS_OK;
}

/* ---- baseline ---- */

static bool acknowledged(void *argument)
{
    return load_last_ack_ns(argument) != 0;
}

struct load_mark load_mark(const struct engine *engine)
{
    return (struct load_mark){workload_of(engine)->nodes[0].now_ns, acked_total(engine)};
}

void load_journal_baseline(struct engine *engine, struct load_mark from)
{
    struct workload_run *self = workload_of(engine);
    const struct load_node *load = &self->nodes[0];
    int64_t from_ns = from.at_ns, acked = acked_total(engine) - from.acked;
    double seconds = (double) (load->now_ns - from_ns) / NS_PER_SECOND;

    self->baseline_rate = seconds > 0 ? (double) acked / seconds : 0.0;
    self->baseline_p99_us = worst_p99_us(engine);
    JOURNAL(engine->journal, baseline, .from = from_ns, .to = load->now_ns, .acked = acked,
            .rate = self->baseline_rate, .p50_us = load->p50_us, .p99_us = self->baseline_p99_us);
}

static void explain_weak_commits(int64_t weak, struct error *err)
{
    error_set(err, STATUS_TIMEOUT,
              "no write was acknowledged within %d s: %" PRId64
              " commits returned, but without proof of durability",
              FIRST_ACK_MS / 1000, weak);
    error_hint(err, "Either the wait for synchronous standbys was canceled, or client_min_messages "
                    "hides the warning that would report it. Check that nothing cancels commits, "
                    "and that no trigger or pooler sets client_min_messages above warning.");
}

static void explain_silence(const struct engine *engine, const char *failed, struct error *err)
{
    const struct topology *topology = engine->topology;

    if (topology->endpoint.address == NULL) {
        error_set(err, STATUS_TIMEOUT,
                  "no write through the endpoint was acknowledged within %d s%s",
                  FIRST_ACK_MS / 1000, failed);
        error_hint(err, "Check that the workload's user can connect from the client node, and that "
                        "a synchronous standby is streaming.");
        return;
    }
    error_set(err, STATUS_TIMEOUT,
              "the endpoint %s:%" PRId64
              " accepts no writes although %s is primary: none was acknowledged within %d s%s",
              topology->endpoint.address, topology->endpoint.port, engine->preflight.primary,
              FIRST_ACK_MS / 1000, failed);
    error_hint(err, "Check that the proxy (HAProxy, PgBouncer) is running, routes to the primary, "
                    "and is reachable from the client node.");
}

/* The error of a baseline that saw no acknowledged write. */
static void load_explain_timeout(const struct engine *engine, struct error *err)
{
    const struct workload_run *self = workload_of(engine);
    int64_t weak = 0, errors = 0;

    for (size_t i = 0; i < self->count; i++) {
        weak += self->nodes[i].weak;
        errors += self->nodes[i].errors;
    }
    if (weak > 0) {
        explain_weak_commits(weak, err);
        return;
    }
    if (self->nodes[0].refusal[0] != '\0') {
        error_set(err, STATUS_TIMEOUT,
                  "no write through the endpoint was acknowledged within %d s: %s",
                  FIRST_ACK_MS / 1000, self->nodes[0].refusal);
        return;
    }
    char failed[64] = "";
    if (errors > 0)
        snprintf(failed, sizeof failed, "; %" PRId64 " transactions failed", errors);
    explain_silence(engine, failed, err);
}

enum status load_baseline(struct engine *engine, struct error *err)
{
    struct workload_run *self = workload_of(engine);

    assert(load_is_running(engine));
    engine_phase(engine, PHASE_BASELINE);
    enum status status =
        cluster_wait(engine->cluster, acknowledged, engine, deadline_in_ms(FIRST_ACK_MS), err);

    if (status == STATUS_TIMEOUT)
        load_explain_timeout(engine, err);
    TRY(status);
    if (self->slow) /* they start one login timeout apart */
        TRY(cluster_pause(engine->cluster, PROBE_WORKERS * pace_reply_ms(engine->ha.pace, 0), err));
    struct load_mark from = load_mark(engine);
    TRY(cluster_pause(engine->cluster, engine->scenario->baseline_ms, err));
    load_expect_move(engine, &self->writer);
    load_journal_baseline(engine, from);
    return STATUS_OK;
}

/* ---- end ---- */

/* When the last failure that matters is too old for the verdict; 0 without one. */
static int64_t failures_expire_ns(const struct engine *engine, int64_t since_ns)
{
    const struct workload_run *self = workload_of(engine);
    int64_t expire_ns = 0;

    for (size_t i = 0; i < self->count; i++) {
        const struct load_node *load = &self->nodes[i];
        int64_t failed_ns = load->failed_ns, own_ns = failed_ns + load->reported_ns - load->now_ns;

        if (failed_ns != 0 &&
            (own_ns > since_ns || failed_ns > load->returned_ns + ATTEMPTS_MARGIN_MS * NS_PER_MS))
            expire_ns = MAX(expire_ns, own_ns + ATTEMPTS_LAST_MS * NS_PER_MS);
    }
    return expire_ns;
}

/* A slow server has no time for more logins, and `watch` adds as little load as it can. */
static void pace_logins(struct engine *engine, int64_t interval_ms)
{
    if (!workload_of(engine)->slow && !engine->options->watching)
        cluster_post(engine->cluster, load_first_node(engine),
                     REQUEST_OF(load_pace, .run = engine->run, .interval_ms = interval_ms),
                     ATTEMPTS_LAST_MS, NULL, NULL);
}

/*
 * If 15% of new connections fail, 50 of them show a failure in all but 3 of 10,000 runs. After a
 * failure, 200 in 10 s tell that share from the limit.
 */
static enum status watch_failures(struct engine *engine, int64_t load_ms, struct error *err)
{
    enum { LOGINS = 50, FASTEST_MS = 50, LIMIT_MS = 3 * ATTEMPTS_LAST_MS };
    int64_t since_ns = clock_boot_ns(), last_ms = MIN(load_ms, ATTEMPTS_LAST_MS);

    if (load_ms > last_ms)
        TRY(cluster_pause(engine->cluster, load_ms - last_ms, err));
    pace_logins(engine, MAX(last_ms / (LOGINS + LOGINS / 5), FASTEST_MS)); /* it begins at a tick */
    TRY(cluster_pause(engine->cluster, last_ms, err));
    int64_t limit_ns = deadline_in_ms(LIMIT_MS), until_ns = failures_expire_ns(engine, since_ns);
    if (deadline_passed(until_ns))
        return STATUS_OK;
    journal_note(engine->journal, "watching for up to %d s whether writes keep succeeding",
                 LIMIT_MS / 1000);
    pace_logins(engine, FASTEST_MS);
    while (!deadline_passed(MIN(until_ns, limit_ns))) {
        TRY(cluster_pause(engine->cluster, deadline_left_ms(MIN(until_ns, limit_ns)), err));
        until_ns = failures_expire_ns(engine, since_ns);
    }
    return STATUS_OK;
}

enum status load_watch_failures(struct engine *engine, int64_t load_ms, struct error *err)
{
    struct workload_run *self = workload_of(engine);
    const struct load_node *first = &self->nodes[0];
    enum status status = watch_failures(engine, load_ms, err);

    pace_logins(engine, 0);
    TRY(status);
    self->attempts.watched_ns = first->now_ns + clock_boot_ns() - first->reported_ns;
    return STATUS_OK;
}

static json_t *stop_params(const struct engine *engine, size_t)
{
    return JSON_OF(load_stop_request, .run = engine->run);
}

static bool all_ended(void *argument)
{
    const struct engine *engine = argument;
    const struct workload_run *self = workload_of(engine);

    for (size_t i = 0; i < self->count; i++)
        if (self->nodes[i].running && !self->nodes[i].ended)
            return false;
    return true;
}

static void journal_load_end(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    int64_t workers = 0;
    bool complete = true;

    for (size_t i = 0; i < self->count; i++) {
        if (!self->nodes[i].ended) /* how many ledgers it has is not known */
            workers = -1;
        else if (workers >= 0)
            workers += self->nodes[i].workers;
        complete = complete && self->nodes[i].ended && self->nodes[i].complete;
    }
    self->end.node = load_first_node(engine);
    self->end.workers = workers;
    self->end.complete = complete;
    self->end.attempts = &self->attempts;
    JOURNAL_FROM(engine->journal, load_end, &self->end);
}

static void load_abort(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);

    self->stopping = true;
    for (size_t i = 0; i < self->count; i++)
        if (self->nodes[i].running)
            cluster_post(engine->cluster, self->nodes[i].node->name,
                         REQUEST_OF(load_stop, .run = engine->run), START_MS, NULL, NULL);
}

/* It asks twice: commits made while the members are read would look like differences. */
static enum status request_stop(struct engine *engine, struct error *err)
{
    const struct workload_run *self = workload_of(engine);
    enum status status = on_each_load(engine, "load.stop", stop_params, err);
    int64_t deadline_ns = deadline_in_ms(STATE_MS);

    if (status == STATUS_OK || engine_hurried(engine))
        return status;
    for (size_t i = 0; i < self->count; i++)
        TRY(cluster_wait_connected(engine->cluster, self->nodes[i].node->name, deadline_ns, err));
    return on_each_load(engine, "load.stop", stop_params, err);
}

static void load_end(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);
    int64_t drain_ms = values_int((struct values){engine->scenario->workload}, "drain").value;
    struct error error = {0};

    if (!load_is_running(engine))
        return;
    self->stopping = true;
    enum status status = request_stop(engine, &error);
    if (status == STATUS_OK)
        status = cluster_wait(engine->cluster, all_ended, engine,
                              deadline_in_ms(drain_ms + STOP_MARGIN_MS), &error);
    journal_load_end(engine);
    set_running(engine, false);
    if (status != STATUS_OK)
        journal_note(engine->journal, "could not stop the workload: %s", error.message);
}

/* The event load.start follows the start, so the journal cannot tell that no workload runs. */
static void load_resume(struct engine *engine, const struct record *)
{
    set_running(engine, true);
}

static void collect_ledgers(struct engine *engine)
{
    struct workload_run *self = workload_of(engine);

    for (size_t i = 0; i < self->count; i++)
        collect_files(engine, self->nodes[i].node->name, ".ledger", "ledger", EVENT_ledger_missing);
}

/* How fast a user load or an unlimited workload writes is not known in advance. */
static void check_ids(struct engine *engine, struct facts *facts)
{
    const struct postgres_preflight_reply *server = facts_preflight(facts, facts->state.primary);
    double rate = scenario_writes_per_second(engine->scenario, engine->topology->url);
    double unknown = engine->scenario->loads != NULL ? SESSION_RATE : 0;
    const struct id_use use = {.per_second = {(rate > 0 ? rate : SESSION_RATE) + unknown, unknown}};
    struct error error = {0};

    if (server == NULL || server->ids_left == NULL)
        return;
    const struct ids_left left = {
        {KNOWN(server->ids_left->transaction), KNOWN(server->ids_left->multixact)}};
    if (id_space_check(&use, &left, &error) != STATUS_OK)
        preflight_refuse(engine, "wraparound", NULL, error.hint, "%s", error.message);
}

const struct run_part part_workload = {
    .size = sizeof(struct workload_run),
    .check = check_ids,
    .begin = load_begin,
    .resume = load_resume,
    .notified = load_notified,
    .abort = load_abort,
    .end = load_end,
    .collect = collect_ledgers,
};

/* SPDX-License-Identifier: MIT */
/* What the servers report, and what the methods postgres.* do to them. */
#include "lib/pg/pg.h"
#include "tests/support/postgres/preflight_reply.h"
#include "tests/support/runs/run_parts.h"
#include "tests/support/sim/sim_inside.h"
#include "topologies/ha/quorum.h"

enum { FIRST_LSN = 0x5000000, TIMELINES = 64, SLOTS = 4, COMMIT_WAIT_MS = 2000 };
#define KEPT_COPY "{'path':'/data.ordeal-kept', 'bytes':104857600, 'age_s':30}"
#define VOLUMES "'volumes':[{'path':'/data', 'free_bytes':90000000000, 'total_bytes':99000000000}]"

struct model_node model[MODEL_NODES];
static uint64_t timeline_ends[TIMELINES];

struct model_node *model_find(const char *name)
{
    for (size_t i = 0; i < MODEL_NODES; i++)
        if (strcmp(model[i].name, name) == 0)
            return &model[i];
    return NULL;
}

struct model_node *model_at(const char *name)
{
    struct model_node *node = model_find(name);

    SIM_REQUIRE(node != NULL, "%s has no server", name);
    return node;
}

void model_healthy(void)
{
    static const char *const sets[] = {"ANY 1 (n2, n3)", "ANY 1 (n1, n3)", "ANY 1 (n1, n2)"};
    static const char *const names[] = {"n1", "n2", "n3"};
    static const char *const folders[] = {"folder-1", "folder-2", "folder-3"};

    for (size_t i = 0; i < MODEL_NODES; i++)
        model[i] = (struct model_node){.name = names[i],
                                       .running = true,
                                       .accepting = true,
                                       .standby = i > 0,
                                       .receiving = i > 0,
                                       .source = i > 0 ? "n1" : NULL,
                                       .timeline = 1,
                                       .lsn = FIRST_LSN,
                                       .incarnation = folders[i],
                                       .sync_set = sets[i],
                                       .level = "on"};
    for (size_t i = 0; i < TIMELINES; i++)
        timeline_ends[i] = FIRST_LSN;
    model[0].slots[0] = "n2";
    model[0].slots[1] = "n3";
}

bool model_has_data(const struct model_node *node)
{
    return !node->erased && !node->half;
}

bool model_has_usable_copy(void)
{
    for (const struct model_node *node = model; node < model + MODEL_NODES; node++)
        if (model_has_data(node))
            return true;
    return false;
}

bool model_streams(const struct model_node *node)
{
    const struct model_node *source = node->source == NULL ? NULL : model_at(node->source);

    return source != NULL && node->accepting && node->standby && node->receiving && !node->cut &&
           source->accepting && (!source->standby || node->cascades) && !source->cut &&
           source->timeline == node->timeline;
}

void model_flow(void)
{
    for (size_t i = 0; i < MODEL_NODES; i++) {
        const struct model_node *source = model[i].source ? model_at(model[i].source) : NULL;

        if (source != NULL && model[i].cascades && source->timeline > model[i].timeline)
            model[i].timeline = source->timeline;
        if (source != NULL && model_streams(&model[i]) && model[i].lsn < source->lsn)
            model[i].lsn = source->lsn;
    }
}

bool model_acknowledges(const struct model_node *node)
{
    struct arena *arena = arena_new();
    struct quorum_set set = {0};
    size_t there = 0;

    if (quorum_parse(arena, node->sync_set, &set, NULL) == STATUS_OK)
        for (size_t i = 0; i < MODEL_NODES; i++)
            there += model_streams(&model[i]) && strcmp(model[i].source, node->name) == 0 &&
                     quorum_names(&set, model[i].name);
    arena_free(arena);
    return node->accepting && !node->standby && there >= set.k;
}

struct model_node *model_primary(void)
{
    struct model_node *primary = model;

    for (struct model_node *node = model; node < model + MODEL_NODES; node++)
        if (!node->standby && (primary->standby || node->timeline > primary->timeline))
            primary = node;
    return primary;
}

struct model_node *model_writer(void)
{
    struct model_node *node = sim.route != NULL                ? model_at(sim.route)
                              : sim.topology->endpoint.managed ? NULL
                                                               : model_primary();

    return node != NULL && !sim.stalled && !node->cut && model_acknowledges(node) ? node : NULL;
}

bool model_is_healthy(void)
{
    for (const struct model_node *node = model; node < model + MODEL_NODES; node++)
        if (node != model_primary() && !model_streams(node))
            return false;
    return true;
}

struct model_node *sim_server(const struct sim_agent *agent)
{
    return sim.topology->url != NULL ? model_primary() : model_at(agent->name);
}

uint64_t model_timeline_end(uint32_t timeline)
{
    return timeline_ends[timeline % TIMELINES];
}

const char *model_lsn(uint64_t lsn)
{
    char *text = arena_alloc(sim.arena, PG_LSN_TEXT_SIZE);

    pg_lsn_text(lsn, text);
    return text;
}

/* ---- changes ---- */

void model_start(struct model_node *node)
{
    node->running = !node->erased;
    node->kept_timeline = 0;
    node->unconfirmed = false;
    node->accepting = node->running && !node->stuck && !node->frozen;
    node->ruined = node->ruined || node->half;
}

void model_stop(struct model_node *node)
{
    node->running = node->accepting = node->frozen = false;
    node->orphans = 0;
}

void model_erase(struct model_node *node)
{
    model_stop(node);
    node->erased = true;
    node->kept_timeline = 0;
    node->unconfirmed = false;
    sim_check_copies();
}

/* Each new data directory has other birth times. */
static void renew_directory(struct model_node *node)
{
    node->erased = node->stuck = false;
    node->incarnation = arena_printf(sim.arena, "%s+", node->incarnation);
}

static void begin_timeline(struct model_node *node)
{
    node->standby = node->receiving = false;
    timeline_ends[node->timeline++ % TIMELINES] = node->lsn;
}

static void follow(struct model_node *node, const struct model_node *source)
{
    node->standby = node->receiving = true;
    node->timeline = source->timeline;
    node->lsn = source->lsn;
    node->source = source->name;
    memset(node->slots, 0, sizeof node->slots);
}

void model_bring_back(void *node)
{
    struct model_node *member = node;

    if (member->erased && model_primary()->accepting) {
        renew_directory(member);
        follow(member, model_primary());
    }
    model_start(member);
}

void model_lead(struct model_node *node)
{
    node->lsn = model_primary()->lsn;
    begin_timeline(node);
    for (struct model_node *other = model; other < model + MODEL_NODES; other++)
        if (other != node)
            follow(other, node);
}

void model_fail_over(void *)
{
    model_lead(&model[(model_primary() - model + 1) % MODEL_NODES]);
}

/* ---- postgres.state ---- */

static json_t *standbys_json(const struct model_node *node)
{
    json_t *list = json_array();

    for (size_t i = 0; i < MODEL_NODES; i++)
        if (model_streams(&model[i]) && same(model[i].source, node->name))
            json_array_append_new(list, json_pack("{s:s, s:s, s:s, s:s}", "name", model[i].name,
                                                  "state", "streaming", "sync_state", "quorum",
                                                  "flush_lsn", model_lsn(model[i].lsn)));
    return list;
}

static json_t *slots_json(const struct model_node *node)
{
    json_t *list = json_array();

    for (size_t i = 0; i < SLOTS && node->slots[i] != NULL; i++)
        json_array_append_new(list,
                              json_pack("{s:s, s:b}", "name", node->slots[i], "active", true));
    return list;
}

static json_t *history_json(const struct model_node *node)
{
    json_t *list = json_array();

    for (uint32_t i = 1; i < node->timeline; i++)
        json_array_append_new(list, json_pack("{s:i, s:s}", "timeline", (int) i, "lsn",
                                              model_lsn(model_timeline_end(i))));
    return list;
}

static void put(json_t *object, const char *key, json_t *value)
{
    json_object_set_new_nocheck(object, key, value);
}

static void describe_replication(const struct model_node *node, json_t *state)
{
    const struct model_node *source = node->source == NULL ? NULL : model_at(node->source);

    if (node->standby && node->accepting) {
        put(state, "receive_lsn",
            json_string(model_lsn(node->bare ? FIRST_LSN - MODEL_SEGMENT_BYTES : node->lsn)));
        put(state, "replay_lsn", json_string(model_lsn(node->lsn)));
        put(state, "replay_paused", json_boolean(node->paused));
    }
    if (source == NULL)
        return;
    put(state, "primary_conninfo_host", json_sprintf("10.0.0.%d", (int) (source - model) + 1));
    /* A receiver does not notice that it is cut off. */
    if (node->standby && node->receiving && source->accepting &&
        (!source->standby || node->cascades))
        put(state, "receiver", json_pack("{s:s}", "status", "streaming"));
}

static json_t *describe(const struct model_node *node)
{
    bool answers = node->accepting && node->refusal == NULL;
    json_t *state = json_pack(
        "{s:b, s:i, s:b, s:b, s:b, s:b, s:s, s:i, s:s, s:s, s:s, s:o, s:o, s:o, s:b, s:i, s:s?}",
        "running", node->running, "orphans", node->orphans, "accepting", answers, "frozen",
        node->frozen, "data_exists", !node->erased, "in_recovery", node->standby, "incarnation",
        node->incarnation, "timeline", (int) node->timeline, "lsn", model_lsn(node->lsn),
        "sync_set", node->sync_set, "synchronous_commit", node->level, "standbys",
        standbys_json(node), "slots", slots_json(node), "history", history_json(node), "awaits_wal",
        node->delay == NULL, "hung_writes", node->hung_writes, "refusal", node->refusal);

    put(state, "kept_timeline", json_integer(node->kept_timeline));
    put(state, "unconfirmed", json_boolean(node->unconfirmed));
    if (node->has_copy)
        put(state, "kept_copy", sim_json(KEPT_COPY));
    put(state, "birth_times", node->erased ? json_null() : json_string(node->incarnation));
    put(state, "settings",
        json_pack("{s:s, s:s, s:s, s:s}", "primary_slot_name",
                  node->slot != NULL ? node->slot : node->name, "recovery_min_apply_delay",
                  node->delay != NULL ? node->delay : "0", "data_checksums", "on", "hot_standby",
                  "on"));
    if (answers) {
        put(state, "system_identifier", json_string("7"));
        put(state, "time", json_string("2026-01-01T00:00:00+00:00"));
        put(state, "lost_slots", json_null());
        put(state, "segment_bytes", json_integer(MODEL_SEGMENT_BYTES));
    }
    if (node->room_bytes > 0)
        put(state, "room_bytes", json_integer(node->room_bytes));
    if (node->restoring_ms > 0)
        put(state, "restoring_ms", json_integer(node->restoring_ms));
    describe_replication(node, state);
    return state;
}

json_t *model_state(const struct model_node *node)
{
    json_t *state = describe(node);

    run_complete_object(postgres_state_reply_schema(), state);
    return state;
}

/* Crash recovery replays a segment a second, and its checkpoint writes 100 MB a second. */
static void report_state(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);

    if (node->replay_until_ns > 0)
        node->accepting = node->running && sim.now_ns >= node->replay_until_ns;
    if (sim.run != NULL) /* tests of the HA drivers have no session, and move WAL themselves */
        model_flow();
    json_t *state = request->reply = describe(node);
    if (sim.now_ns < node->sync_until_ns)
        put(state, "syncing_cpu_ns", json_integer(node->stuck ? 1 : sim.now_ns));
    else if (sim.now_ns < node->replay_until_ns - node->checkpoint_ns)
        put(state, "recovering", json_sprintf("%024llX", (long long) (sim.now_ns / NS_PER_SECOND)));
    else if (sim.now_ns < node->replay_until_ns)
        put(state, "written_bytes", json_integer(sim.now_ns / 10));
    if (sim.topology->url != NULL) {
        put(state, "reached", json_pack("{s:i, s:b}", "standbys", 2, "has_schema", sim.has_tables));
        put(state, "started", json_sprintf("%u", node->timeline));
    }
}

/* ---- the other methods ---- */

static void start(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);

    model_start(node);
    request->status = node->running ? STATUS_OK : STATUS_FAILED;
}

static void stop(struct sim_message *request)
{
    model_stop(sim_server(request->agent));
}

static void keep(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);

    model_stop(node);
    node->kept_timeline = (uint32_t) json_number(request->params, "timeline", 0);
    node->unconfirmed = node->kept_timeline == 0;
    request->reply = json_pack("{s:I, s:I}", "f0_ns", sim_clock(request->agent), "f1_ns",
                               sim_clock(request->agent));
}

static void set_aside(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);

    SIM_REQUIRE(!node->running, "the data of %s is set aside while its server runs", node->name);
    if (node->has_copy && !node->erased) {
        request->status = STATUS_REFUSED;
        return;
    }
    node->has_copy = true;
    model_erase(node);
    request->reply = sim_json("{'kept_copy':" KEPT_COPY "}");
}

static void may_set_aside(struct sim_message *request)
{
    if (sim_server(request->agent)->has_copy)
        request->status = STATUS_REFUSED;
}

static void repoint(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);
    const struct model_node *source = model_find(json_text(request->params, "source", ""));

    if (source != NULL && node->slot != NULL)
        node->slot = arena_strdup(sim.arena, json_text(request->params, "slot", node->name));
    node->receiving = source != NULL && node->delay == NULL;
    node->source = source == NULL ? NULL : source->name;
    if (source != NULL && node->receiving)
        node->timeline = MAX(node->timeline, source->timeline);
    model_flow();
}

static void change_slots(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);
    const struct values params = {request->params};
    json_t *names = json_own(sim.arena, json_array());

    for (size_t i = 0; i < SLOTS && node->slots[i] != NULL; i++)
        if (!values_is_true(params, "drop_others") &&
            !values_lists(params, "drop", node->slots[i]) &&
            !values_lists(params, "unreserved", node->slots[i]) &&
            !values_lists(params, "ensure", node->slots[i]))
            json_array_append_new(names, json_string(node->slots[i]));
    json_array_extend(names, json_object_get(request->params, "ensure"));
    json_array_extend(names, json_object_get(request->params, "unreserved"));
    for (size_t i = 0; i < SLOTS; i++)
        node->slots[i] = json_string_value(json_array_get(names, i));
}

static void copy(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);
    const struct model_node *source = model_at(json_text(request->params, "source", ""));
    bool rebuilds = same(request->method, "postgres.rebuild");

    if (!model_has_data(source) || (node->erased && !rebuilds)) {
        request->status = STATUS_FAILED;
        return;
    }
    if (json_object_get(request->params, "argv") != NULL && !sim_fetch_backup(request))
        return;
    follow(node, source);
    node->slot = node->slot == NULL ? NULL : node->name;
    node->half = sim.dead || (json_number(request->params, "stall_ms", 0) == 0 &&
                              json_number(request->params, "timeout_ms", 0) < node->copy_ms);
    if (rebuilds)
        renew_directory(node);
    request->work_ms = node->copy_ms;
    request->reply = sim_json("{'how':'%s', 'source':'%s', 'slot':'%s', 'done_ns':%lld}",
                              request->method + strlen("postgres."), node->source, node->name,
                              sim_clock(request->agent));
}

static void restore(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);

    if (!sim_fetch_backup(request))
        return;
    node->lsn = MAX(node->lsn, model_primary()->lsn);
    node->timeline = model_primary()->timeline;
    renew_directory(node);
    begin_timeline(node);
}

static void promote(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);

    begin_timeline(node);
    request->reply = json_pack("{s:I, s:i, s:s, s:o}", "promoted_ns", sim_clock(request->agent),
                               "timeline", (int) node->timeline, "fork_lsn", model_lsn(node->lsn),
                               "history", history_json(node));
}

static void commit(struct sim_message *request)
{
    const struct model_node *node = sim_server(request->agent);

    request->reply = json_pack("{s:b, s:b, s:s, s:i}", "waited", true, "seen_waiting", true,
                               "sync_set", node->sync_set, "needed", 1);
    if (model_acknowledges(node))
        put(request->reply, "ack_ns", json_integer(sim_clock(request->agent)));
    else
        request->work_ms = COMMIT_WAIT_MS;
}

static void preflight(struct sim_message *request)
{
    const struct model_node *node = sim_server(request->agent);
    OWNED_JSON json_t *own =
        sim_json("{'in_recovery':%s, 'settings':{'synchronous_standby_names':'%s'}," VOLUMES "}",
                 node->standby ? "true" : "false", node->sync_set);

    request->reply = sim_json("%s", preflight_reply);
    json_object_update_recursive(request->reply, own);
    if (sim.topology->url != NULL)
        put(request->reply, "access",
            sim_json("{'free_connections':200, 'reads_statistics':true}"));
}

static void checkpoint(struct sim_message *request)
{
    struct model_node *node = sim_server(request->agent);

    node->redo_lsn = node->lsn;
}

/* Only a requested checkpoint ends. */
static void report_backlog(struct sim_message *request)
{
    const struct model_node *node = sim_server(request->agent);
    bool held = sim_open_fault("process.freeze", "{'process':'startup'}") != NULL;

    request->reply = sim_json("{" VOLUMES ", 'server':{'primary':%s, 'lsn':'%s', 'redo_lsn':'%s',"
                              "'replay_lsn':'%s', 'segment_bytes':%d, 'max_wal_bytes':268435456,"
                              "'checkpoint_ms':300000, 'completion':0.9, 'standby_delay_ms':5000}}",
                              node->standby ? "false" : "true", model_lsn(node->lsn),
                              model_lsn(node->redo_lsn != 0 ? node->redo_lsn : FIRST_LSN),
                              model_lsn(held ? FIRST_LSN : node->lsn), MODEL_SEGMENT_BYTES);
}

const struct sim_method sim_postgres_methods[] = {
    {"postgres.state", .serve = report_state},
    {"postgres.start", .serve = start},
    {"postgres.stop", .serve = stop},
    {"postgres.fence", .serve = stop},
    {"postgres.keep", .serve = keep},
    {"postgres.set-aside", .serve = set_aside},
    {"postgres.may-set-aside", .serve = may_set_aside},
    {"postgres.relation-files", SIM_PRIMARY, .reply = "{'relations':12}"},
    {"postgres.receiver", SIM_SERVER, .serve = repoint},
    {"postgres.slots", SIM_SERVER, .serve = change_slots},
    {"postgres.rewind", .serve = copy},
    {"postgres.rebuild", .serve = copy},
    {"postgres.restore", .serve = restore},
    {"postgres.promote", SIM_SERVER, .serve = promote},
    {"postgres.quorum-wait", .serve = commit},
    {"postgres.preflight", SIM_SERVER, .serve = preflight},
    {"postgres.needs", SIM_SERVER, .reply = "{'needs':[], 'unread':0}"},
    {"postgres.describe", SIM_SERVER, .reply = "{'facts':{}, 'logins':[]}"},
    {"postgres.commits", SIM_SERVER, .reply = "{'seen':false}"},
    {"postgres.backlog", SIM_SERVER, .serve = report_backlog},
    {"postgres.amcheck", SIM_PRIMARY, .reply = "{'relations':12, 'unchecked_databases':[]}"},
    {"postgres.pages", SIM_SERVER, .reply = "{'blocks':4000, 'bad':0, 'checksums':true}"},
    {"postgres.checkpoint", .serve = checkpoint},
    {.name = "postgres.promoted"},
    {0},
};

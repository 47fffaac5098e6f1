/* SPDX-License-Identifier: MIT */
/*
 * The loads, and the files in the agents' spools. The evidence is canned: one client commits ten
 * times a second while a primary acknowledges, and every server and consumer has all its commits.
 */
#include <openssl/evp.h>

#include "lib/data/ledger.h"
#include "lib/data/ledger_consumers.h"
#include "lib/data/ledger_server.h"
#include "tests/support/sim/sim_inside.h"

enum {
    BEAT_MS = 50,
    COMMIT_BEATS = 2,
    STATUS_BEATS = 4,
    COMMITS_PER_READ = 5,
    USER_STATUS_MS = 500
};
enum { FILES = 64, FILE_BYTES = 64 << 20, CHUNK_BYTES = 48 << 10, READERS = 6 };
#define LEDGER_FILE "c1-worker-0.ledger"

static struct {
    size_t count;
    struct spooled {
        const struct sim_agent *agent;
        const char *name;
        struct buffer content;
    } items[FILES];
} spool;

static struct load {
    struct buffer *ledger, *changes, *reads[READERS];
    const struct model_node *writer; /* this and the next two: of the last commit */
    uint32_t timeline;
    json_int_t ack_ns, login_ns;
    int beats, commits, refusals, user_transactions;
    bool complete;
    const char *user_load;
} load;

void sim_load_reset(void)
{
    EACH (file, spool)
        buffer_done(&file->content);
    spool.count = 0;
    load = (struct load){0};
}

/* ---- the spool ---- */

static struct buffer *find_file(const struct sim_agent *agent, const char *name)
{
    EACH (file, spool)
        if (file->agent == agent && same(file->name, name))
            return &file->content;
    return NULL;
}

struct buffer *sim_spool(const struct sim_agent *agent, const char *name)
{
    struct buffer *content = find_file(agent, name);

    if (content != NULL) {
        buffer_reset(content);
        return content;
    }
    SIM_REQUIRE(spool.count < FILES, "too many files");
    spool.items[spool.count] = (struct spooled){agent, name, BUFFER(FILE_BYTES)};
    return &spool.items[spool.count++].content;
}

static void list_files(struct sim_message *request)
{
    json_t *files = json_array();

    EACH (file, spool)
        if (file->agent == request->agent)
            json_array_append_new(files, json_pack("{s:s}", "name", file->name));
    request->reply = json_pack("{s:o}", "files", files);
}

static void read_file(struct sim_message *request)
{
    static unsigned char encoded[CHUNK_BYTES / 3 * 4 + 1];
    const struct buffer *file = find_file(request->agent, json_text(request->params, "name", ""));
    size_t offset = (size_t) json_number(request->params, "offset", 0);

    if (file == NULL || offset > file->length) {
        request->status = STATUS_NOT_FOUND;
        return;
    }
    size_t length = MIN(file->length - offset, CHUNK_BYTES);
    EVP_EncodeBlock(encoded, (const unsigned char *) buffer_text(file) + offset, (int) length);
    request->reply = json_pack("{s:o, s:i, s:b}", "data", json_string_nocheck((char *) encoded),
                               "size", (int) file->length, "end", offset + length == file->length);
}

static void collect_log(struct sim_message *request)
{
    const struct model_node *server = model_find(request->agent->name);

    if (server == NULL || server->log == NULL ||
        !sim_has(request->params, "{'source':'postgresql'}"))
        return;
    const char *name = arena_printf(sim.arena, "%s-postgresql.log", server->name);
    buffer_puts(sim_spool(request->agent, name), server->log);
    request->reply = sim_json("{'file':'%s','policy':'filtered'}", name);
}

/* ---- ledgers and present sets ---- */

static struct buffer *new_ledger(const struct sim_agent *agent, const char *name)
{
    static const char padding[LEDGER_HEADER_SIZE - sizeof(struct ledger_header)];
    struct ledger_header header = {.version = LEDGER_VERSION,
                                   .record_size = sizeof(struct ledger_record),
                                   .node_count = MODEL_NODES,
                                   .nodes = {"n1", "n2", "n3"}};
    struct buffer *file = sim_spool(agent, name);

    memcpy(header.magic, "ordeal-ledger-1\n", sizeof header.magic);
    snprintf(header.run, sizeof header.run, "%s", sim.run);
    snprintf(header.client_node, sizeof header.client_node, "%s", agent->name);
    buffer_append(file, &header, sizeof header);
    buffer_append(file, padding, sizeof padding);
    return file;
}

/* `file` may be NULL. */
static void append(struct buffer *file, enum ledger_kind kind, struct ledger_record record)
{
    if (file == NULL)
        return;
    record.kind = (uint8_t) kind;
    record.crc = ledger_crc(&record);
    buffer_append(file, &record, sizeof record);
}

json_t *sim_spool_tokens(const struct sim_agent *agent, const char *name,
                         const struct model_node *server)
{
    struct buffer *file = sim_spool(agent, name);

    buffer_printf(file, "ordeal-present-1 run=%s node=%s system=7 timeline=%u recovery=%s lsn=%s\n",
                  sim.run, agent->name, server->timeline, server->standby ? "yes" : "no",
                  model_lsn(server->lsn));
    if (load.commits > 0)
        buffer_printf(file, "range 1 1 %d\n", load.commits);
    buffer_printf(file, "end tokens=%d\n", load.commits);
    return sim_json("{'file':'%s', 'tokens':%d}", name, load.commits);
}

static void read_tokens(struct sim_message *request)
{
    const char *name = arena_printf(sim.arena, "present-%s.tokens", request->agent->name);

    request->status = sim.has_tables ? STATUS_OK : STATUS_NOT_FOUND;
    request->reply = sim_spool_tokens(request->agent, name, sim_server(request->agent));
    json_object_set_new(request->reply, "agree", json_true());
}

/* ---- the workload ---- */

static void prepare(struct sim_message *request)
{
    if (!same(json_text(request->params, "of", sim.run), sim.run))
        return;
    sim.has_tables = !json_flag(request->params, "drop", false);
    EACH_AGENT(agent)
    sim.dropped_under_load |= (agent->services & SIM_WORKLOAD) != 0;
}

static void route(struct sim_message *request)
{
    sim.route = json_flag(request->params, "open", false)
                    ? model_at(json_text(request->params, "host", ""))->name
                    : NULL;
}

static void consume(struct ledger_record record)
{
    append(load.changes, LEDGER_READ, record);
    record.lsn = 1; /* the number of the reader's connection */
    for (size_t i = 0; i < READERS && load.commits % COMMITS_PER_READ == 0; i++) {
        record.node = i % MODEL_NODES;
        record.flags = model[record.node].standby ? READ_ON_STANDBY : 0;
        for (record.client = 1; record.client <= READ_CLIENTS; record.client++) {
            record.seq = record.client == 1 ? (uint64_t) load.commits : 0;
            append(load.reads[i], LEDGER_READ, record);
        }
    }
}

static void commit(const struct sim_agent *agent, struct model_node *writer)
{
    struct ledger_record record = {.class = LEDGER_ON,
                                   .client = 1,
                                   .seq = LEDGER_SYNC_NAMED,
                                   .lsn = writer->timeline, /* the server's identity */
                                   .node = (uint16_t) (writer - model),
                                   .timeline = writer->timeline,
                                   .scheduled_ns = sim_clock(agent) - (1 + sim.late_ms) * NS_PER_MS,
                                   .sent_ns = sim_clock(agent) - NS_PER_MS,
                                   .done_ns = sim_clock(agent)};

    if (writer->timeline != load.timeline) {
        append(load.ledger, LEDGER_SESSION, record);
        append(load.changes, LEDGER_SESSION, record);
    }
    record.class = LEDGER_ACKED;
    record.phase = LEDGER_COMMITTING;
    record.seq = (uint64_t) ++load.commits;
    record.lsn = sim.topology->url == NULL ? writer->lsn : 0;
    append(load.ledger, LEDGER_INTENT, record);
    append(load.ledger, LEDGER_OUTCOME, record);
    if ((agent->services & SIM_CONSUMERS) != 0)
        consume(record);
    writer->lsn += sim_open_fault("postgres.write-load", NULL) != NULL ? 1 << 20 : 1 << 8;
    load.writer = writer;
    load.timeline = writer->timeline;
    load.ack_ns = record.done_ns;
    load.login_ns = sim.no_logins ? load.login_ns : record.done_ns;
}

/* Only attempts that fail show for how long an outage has certainly lasted. */
static void refuse_probe(const struct sim_agent *agent)
{
    append(load.ledger, LEDGER_OUTCOME,
           (struct ledger_record){.class = LEDGER_UNSENT,
                                  .phase = LEDGER_CONNECTING,
                                  .flags = LEDGER_ENDPOINT_OLD,
                                  .client = 2,
                                  .seq = (uint64_t) ++load.refusals,
                                  .scheduled_ns = sim_clock(agent) - NS_PER_MS,
                                  .done_ns = sim_clock(agent)});
}

static void on_beat(void *argument)
{
    struct sim_agent *agent = argument;
    json_int_t now_ns = sim_clock(agent);

    if ((agent->services & SIM_WORKLOAD) == 0)
        return;
    append(load.ledger, LEDGER_BEAT, (struct ledger_record){.sent_ns = now_ns, .done_ns = now_ns});
    int slowdown = sim.slowed ? 2 : 1;
    struct model_node *writer =
        ++load.beats % (slowdown * COMMIT_BEATS) == 0 ? model_writer() : NULL;
    if (writer != NULL && sim.has_tables)
        commit(agent, writer);
    if (sim.stalled && sim.no_logins)
        refuse_probe(agent);
    model_flow();
    if (load.beats % STATUS_BEATS == 0)
        sim_notify(agent, "load.status",
                   json_pack("{s:I, s:i, s:f, s:i, s:I, s:i, s:s?, s:i, s:I}", "now_ns", now_ns,
                             "acked", load.commits, "rate", writer != NULL ? 10.0 / slowdown : 0.0,
                             "p99_us", 1000 * (1 + sim.late_ms), "last_ack_ns", load.ack_ns,
                             "timeline", (int) load.timeline, "writer",
                             load.writer != NULL ? load.writer->name : NULL, "failed_ns", 0,
                             "login_ns", load.login_ns));
    sim_after(BEAT_MS, on_beat, agent);
}

static void start_workload(struct sim_message *request)
{
    SIM_REQUIRE(load.ledger == NULL, "the workload is started twice");
    load.ledger = new_ledger(request->agent, LEDGER_FILE);
    request->agent->services |= SIM_WORKLOAD;
    sim_after(BEAT_MS, on_beat, request->agent);
}

void sim_stop_services(struct sim_agent *agent, unsigned services)
{
    struct ledger_record end = {.done_ns = sim_clock(agent), .timeline = load.timeline};

    if ((agent->services & services & SIM_WORKLOAD) != 0) {
        append(load.ledger, LEDGER_END, end);
        load.complete = true;
    }
    if ((agent->services & services & SIM_CONSUMERS) != 0) {
        for (size_t i = 0; i < READERS; i++)
            append(load.reads[i], LEDGER_END, end);
        end.flags = CONSUMER_CAUGHT_UP;
        append(load.changes, LEDGER_END, end);
    }
    agent->services &= ~services;
}

static void stop_workload(struct sim_message *request)
{
    sim_stop_services(request->agent, SIM_WORKLOAD);
    json_t *servers = json_array();

    for (unsigned i = 1; sim.topology->url != NULL && i <= load.timeline; i++)
        json_array_append_new(servers, sim_json("{'started':'%u', 'address':'10.0.0.%u'}", i, i));
    json_t *ledger = load.ledger == NULL
                         ? NULL
                         : json_pack("{s:s, s:b}", "file", LEDGER_FILE, "complete", load.complete);
    sim_notify(request->agent, "load.ended",
               json_pack("{s:i, s:b, s:[o*], s:o}", "workers", ledger != NULL, "complete",
                         load.complete, "ledgers", ledger, "servers", servers));
}

/* ---- the other services ---- */

static void start_sampler(struct sim_message *request)
{
    request->agent->services |= SIM_SAMPLER;
    if (same(request->agent->name, "n1"))
        buffer_printf(sim_spool(request->agent, "n1-volumes.ndjson"),
                      "{\"t\":%lld,\"samples\":1,\"stream\":\"volumes\",\"node\":\"n1\","
                      "\"period_ms\":1000}\n",
                      sim_clock(request->agent));
}

static void stop_sampler(struct sim_message *request)
{
    request->reply = json_pack("{s:b}", "running", request->agent->services & SIM_SAMPLER);
    sim_stop_services(request->agent, SIM_SAMPLER);
}

static void start_consumers(struct sim_message *request)
{
    request->agent->services |= SIM_CONSUMERS;
    load.changes = new_ledger(request->agent, CONSUMER_FILE);
    for (size_t i = 0;
         i < MIN(json_array_size(json_object_get(request->params, "readers")), READERS); i++)
        load.reads[i] = new_ledger(request->agent, arena_printf(sim.arena, READER_FILE, i + 1));
}

static void poll_consumers(struct sim_message *request)
{
    bool running = (request->agent->services & SIM_CONSUMERS) != 0;

    request->reply = json_pack("{s:b, s:b}", "running", running, "streaming", running);
    if (json_flag(request->params, "stop", false))
        sim_stop_services(request->agent, SIM_CONSUMERS);
}

static void report_user_load(void *argument)
{
    struct sim_agent *agent = argument;

    if ((agent->services & SIM_USER_LOAD) == 0)
        return;
    load.user_transactions += 5;
    sim_notify(agent, "user-load.status",
               json_pack("{s:s, s:I, s:i, s:i}", "load", load.user_load, "at_ns", sim_clock(agent),
                         "transactions", load.user_transactions, "starts", 1));
    sim_after(USER_STATUS_MS, report_user_load, agent);
}

static void start_user_load(struct sim_message *request)
{
    struct sim_agent *agent = request->agent;

    load.user_load =
        arena_strdup(sim.arena, json_text(json_object_get(request->params, "load"), "name", ""));
    agent->services |= SIM_USER_LOAD;
    buffer_puts(
        sim_spool(agent, arena_printf(sim.arena, "%s-load-%s.log", agent->name, load.user_load)),
        "its output\n");
    sim_after(USER_STATUS_MS, report_user_load, agent);
}

static void stop_user_load(struct sim_message *request)
{
    request->reply = json_pack("{s:b}", "running", request->agent->services & SIM_USER_LOAD);
    sim_stop_services(request->agent, SIM_USER_LOAD);
}

const struct sim_method sim_load_methods[] = {
    {"file.list", .serve = list_files},
    {"file.read", .serve = read_file},
    {"logs.collect", .serve = collect_log},
    {"postgres.tokens", SIM_SERVER, .serve = read_tokens},
    {"load.prepare", SIM_PRIMARY, .serve = prepare},
    {"load.measure", .reply = "{'login_ms':5, 'statement_us':50}"},
    {"load.route", .serve = route},
    {"load.start", .serve = start_workload},
    {"load.stop", .serve = stop_workload},
    {"sample.start", .serve = start_sampler},
    {"sample.stop", .serve = stop_sampler},
    {"consumers.start", .serve = start_consumers},
    {"consumers.poll", .serve = poll_consumers},
    {"user-load.start", .serve = start_user_load},
    {"user-load.stop", .serve = stop_user_load},
    {.name = "load.pool"},
    {.name = "load.proxy"},
    {.name = "load.yield"},
    {.name = "load.pace"},
    {.name = "logs.mark"},
    {.name = "sample.keep"},
    {.name = "sample.memory"},
    {.name = "user-load.check"},
    {0},
};

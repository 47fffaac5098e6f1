/* SPDX-License-Identifier: MIT */
/*
 * Time and memory that `ordeal report` needs for a long run. The run is the standard one of the
 * tests, stretched, with its failover in the middle. Its ledgers, clock events and samples have the
 * rates and sizes of a recorded run of scenarios/primary-kill.yaml, so 10 million commits are four
 * and a half hours, and 4 GB in TMPDIR.
 *
 * The reference for CPU time is one plain pass: reading the same files and computing a checksum
 * in software. It is measured in the same run, so the limits hold on a slow or busy machine too.
 *
 * usage: bench_evaluate [--keep] [--against ORDEAL] [MILLIONS-OF-COMMITS...]      (1 10)
 *
 * It runs the `ordeal` of its own build directory. --against runs another one in turns with it, and
 * prints the ratios. --keep leaves the run directories for other uses, and applies no limits.
 */
#include <check.h>
#include <getopt.h>
#include <glob.h>
#include <inttypes.h>
#include <math.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/crc32c.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/data/room.h"
#include "lib/schema/schema.h"
#include "tests/support/runs/run_consumers.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_parts.h"
#include "tests/support/suite.h"

enum {
    /* Two passes, as much again for the analyses, and half of that sum as a margin for noise. */
    LIMIT_PASSES = 6,
    /* change-stream reads a file of a quarter of the others' size, and looks up each commit. */
    LIMIT_STREAM_PASSES = 2,
    /* A commit needs 40 bytes, and its share of probes and samples; a second copy exceeds this. */
    LIMIT_COMMIT_BYTES = 70,
    LIMIT_FIXED_MB = 50, /* libraries, charts, and the mapped part of a ledger */
    ROUNDS = 3           /* the fastest counts, since other load only adds time */
};

enum {
    SIZES_MAX = 8,
    COMMITS_PER_S = 620, /* of the workers below */
    CLIENTS_MAX = 80,
    OUTAGE_MS = 1800,
    DOWN_MS = 3000, /* of the former primary */
    HITCH_EVERY_MS = 7000,
    HITCH_MS = 20, /* nothing is acknowledged for so long, as on any busy host */
    CLOCK_EVERY_MS = 500,
    RESERVED = 1024,
    SAMPLES_MAX_BYTES = 256 * 1024 * 1024,
    FINAL_LSN = 0x4000000
};

static const char *const nodes[] = {"n1", "n2", "n3", "c1", "p1"};
enum { DATABASES = 3, NODES = 5 };

static const struct worker {
    enum ledger_role role;
    uint32_t first_client, clients;
    int64_t per_second;
} workers[] = {{LEDGER_WORKLOAD, 1, 8, 300},
               {LEDGER_ENDPOINT_OLD, 1000000, 8, 250},
               {LEDGER_ENDPOINT_NEW, 1000100, CLIENTS_MAX, 20},
               {LEDGER_DIRECT, 1000200, DATABASES, 150}};
enum { WORKERS = countof(workers) };

static double sizes[SIZES_MAX] = {1, 10};
static size_t size_count = 2;
static bool keep;
static const char *self, *against;

struct client {
    uint64_t seq;
    bool connected;
    uint32_t timeline;
    ROOM_LIST(struct present_range) present;
};

struct bench {
    struct arena *arena;
    struct run_builder *run;
    int64_t fault_ms, end_ms;
    uint64_t commits, records, random;
    struct client clients[WORKERS][CLIENTS_MAX];
    FILE *ledger, *changes;
};

static FILE *create(const struct bench *bench, const char *name)
{
    FILE *file = fopen(arena_printf(bench->arena, "%s/%s", bench->run->folder, name), "we");

    ck_assert_ptr_nonnull(file);
    return file;
}

/* --- ledgers ---------------------------------------------------------------------------------- */

static void put(struct bench *bench, struct ledger_record record)
{
    record.crc = ledger_crc(&record);
    fwrite_unlocked(&record, sizeof record, 1, bench->ledger);
    bench->records++;
}

/* The standard run's history: timeline 1 ends at run_lsn(RUN_FAULT_MS). */
static uint64_t lsn_at(const struct bench *bench, int64_t ms)
{
    int64_t fork_lsn = (int64_t) run_lsn(RUN_FAULT_MS);

    return (uint64_t) (fork_lsn + (ms - bench->fault_ms) * (FINAL_LSN - fork_lsn) / bench->end_ms);
}

static void set_session(struct bench *bench, struct client *client, struct ledger_record attempt,
                        bool connected)
{
    struct ledger_record record = {.flags = attempt.flags,
                                   .client = attempt.client,
                                   .node = attempt.node,
                                   .timeline = attempt.timeline,
                                   .done_ns = attempt.scheduled_ns};

    if (client->connected == connected && (!connected || client->timeline == attempt.timeline))
        return;
    record.kind = connected ? LEDGER_SESSION : LEDGER_SESSION_END;
    record.class = connected ? LEDGER_ON : 0;
    put(bench, record);
    client->connected = connected;
    client->timeline = attempt.timeline;
}

static void note_present(struct bench *bench, struct client *client, uint32_t id)
{
    struct present_range range = {id, client->seq, client->seq};
    size_t count = client->present.count;

    if (count > 0 && client->present.items[count - 1].last + 1 == client->seq)
        client->present.items[count - 1].last++;
    else
        ROOM_APPEND(client->present, bench->arena, range);
    bench->commits++;
}

static void commit(struct bench *bench, struct client *client, struct ledger_record record,
                   int64_t ms)
{
    record.kind = LEDGER_INTENT;
    put(bench, record);
    record.kind = LEDGER_OUTCOME;
    record.class = LEDGER_ACKED;
    record.phase = LEDGER_COMMITTING;
    record.lsn = lsn_at(bench, ms);
    record.sent_ns += (record.done_ns - record.sent_ns) / 3;
    if (ms % HITCH_EVERY_MS < HITCH_MS && record.flags != LEDGER_DIRECT &&
        ms < bench->fault_ms - 99)
        record.done_ns += (HITCH_MS - ms % HITCH_EVERY_MS) * NS_PER_MS;
    put(bench, record);
    note_present(bench, client, record.client);
    run_consumer_put(bench->changes, (struct ledger_record){.kind = LEDGER_READ,
                                                            .client = record.client,
                                                            .seq = record.seq,
                                                            .lsn = bench->commits,
                                                            .done_ns = record.done_ns + NS_PER_MS});
    if (record.flags != LEDGER_WORKLOAD || record.seq % 20 != 0)
        return;
    record.kind = LEDGER_READ;
    record.lsn = record.client;
    put(bench, record);
}

/* The index of the primary; DATABASES during the outage. */
static uint16_t primary_at(const struct bench *bench, int64_t ms)
{
    if (ms < bench->fault_ms - 4) /* the last commit has its answer before the fault */
        return 0;
    return ms < bench->fault_ms + OUTAGE_MS ? DATABASES : 1;
}

static bool is_up(const struct bench *bench, size_t node, int64_t ms)
{
    return node != 0 || primary_at(bench, ms) == 0 || ms >= bench->fault_ms + DOWN_MS;
}

static void attempt(struct bench *bench, size_t index, uint32_t slot, int64_t ns)
{
    const struct worker *worker = &workers[index];
    struct client *client = &bench->clients[index][slot];
    int64_t ms = ns / NS_PER_MS, start_ns = run_client_ns(0) + ns;
    uint16_t primary = primary_at(bench, ms);
    uint16_t node = worker->role == LEDGER_DIRECT ? (uint16_t) slot : primary;
    bool up = node != DATABASES && is_up(bench, node, ms);

    bench->random = bench->random * UINT64_C(6364136223846793005) + 1;
    struct ledger_record record = {.flags = (uint8_t) worker->role,
                                   .client = worker->first_client + slot,
                                   .seq = ++client->seq,
                                   .node = node % DATABASES,
                                   .timeline = up && node == primary ? primary + 1U : 0,
                                   .scheduled_ns = start_ns,
                                   .sent_ns = start_ns + 50000,
                                   .done_ns = start_ns + 500000 + (int64_t) (bench->random >> 43)};
    if (record.seq % RESERVED == 1)
        put(bench, (struct ledger_record){.kind = LEDGER_RESERVE,
                                          .flags = record.flags,
                                          .client = record.client,
                                          .seq = record.seq,
                                          .lsn = record.seq + RESERVED - 1});
    set_session(bench, client, record, up);
    record.kind = LEDGER_OUTCOME;
    record.class = up ? LEDGER_ABORTED : LEDGER_UNSENT;
    record.phase = up ? LEDGER_IN_TRANSACTION : LEDGER_CONNECTING;
    if (record.timeline != 0)
        commit(bench, client, record, ms);
    else
        put(bench, record);
    if (worker->role == LEDGER_ENDPOINT_NEW)
        set_session(bench, client, record, false);
}

static void write_ledger(struct bench *bench, size_t index)
{
    OWNED_FILE FILE *file =
        create(bench, arena_printf(bench->arena, "ledger/c1-worker-%zu.ledger", index));
    struct ledger_header header = bench->run->ledgers[0].header;
    const struct worker *worker = &workers[index];
    int64_t beat_ms = 0;

    header.worker = (uint32_t) index;
    fwrite(&header, sizeof header, 1, file);
    ck_assert_int_eq(fseek(file, LEDGER_HEADER_SIZE, SEEK_SET), 0);
    bench->ledger = file;
    for (int64_t i = 0; i < bench->end_ms * worker->per_second / 1000; i++) {
        int64_t ns = i * NS_PER_SECOND / worker->per_second + (int64_t) index * 100000;
        for (; beat_ms * NS_PER_MS <= ns; beat_ms += 50)
            put(bench, (struct ledger_record){.kind = LEDGER_BEAT,
                                              .sent_ns = run_client_ns(beat_ms),
                                              .done_ns = run_client_ns(beat_ms)});
        attempt(bench, index, (uint32_t) (i % worker->clients), ns);
    }
    put(bench, (struct ledger_record){.kind = LEDGER_END, .done_ns = run_client_ns(bench->end_ms)});
    ck_assert_int_eq(fflush(file), 0);
    bench->ledger = NULL;
}

static void write_present(const struct bench *bench, size_t node)
{
    OWNED_FILE FILE *file =
        create(bench, arena_printf(bench->arena, "ledger/present-%s.tokens", nodes[node]));

    fprintf(file, "ordeal-present-1 run=run-1 node=%s system=73 timeline=2 recovery=%s lsn=0/%X\n",
            nodes[node], node == 1 ? "no" : "yes", FINAL_LSN);
    for (size_t i = 0; i < WORKERS; i++)
        for (size_t slot = 0; slot < CLIENTS_MAX; slot++)
            EACH (range, bench->clients[i][slot].present)
                fprintf(file, "range %" PRIu32 " %" PRIu64 " %" PRIu64 "\n", range->client,
                        range->first, range->last);
    fprintf(file, "end tokens=%" PRIu64 "\n", bench->commits);
}

/* --- samples ---------------------------------------------------------------------------------- */

/* p1, which the standard run does not have, has the clock of c1. */
static int64_t node_ns(size_t node, int64_t ms)
{
    return run_node_ns(nodes[node < RUN_NODES ? node : RUN_NODES - 1], ms);
}

/* Counters that the evaluation has to pass over, which bring a line to its recorded size. */
static const char *counters(struct arena *arena, int count)
{
    const char *text = "\"counter\":0";

    for (int i = 1; i < count; i++)
        text = arena_printf(arena, "%s,\"counter_%02d\":%d", text, i, i * 7919);
    return text;
}

static const char *kernel_line(struct arena *arena, bool database, bool primary)
{
    const char *host = arena_printf(
        arena,
        "\"mem\":{\"total\":24681188,\"free\":21798192,\"available\":22726036,\"swap_total\":"
        "1572860,"
        "\"swap_free\":1558572,%s},\"vm\":{\"pswpin\":8121,\"pswpout\":59161,\"pgmajfault\":27131,"
        "\"oom_kill\":0,%s},\"psi\":{\"cpu\":[1478751155,0],\"memory\":[4716976,620074],\"io\":["
        "148457906,15419565]},\"disk\":{\"vda\":[180429,7767858,31597,447073,32938344,834337,0,"
        "105052]},\"net\":{\"eth0\":[47273490,11696,0,0,2976895,14999,0,0]}",
        counters(arena, 18), counters(arena, 16));

    if (!database)
        return host;
    return arena_printf(
        arena,
        "%s,\"cgroup\":{\"current\":126418944,\"anon\":50167808,\"shmem\":22556672,\"oom_kill\":0,"
        "\"pgmajfault\":0,\"refault_anon\":0,\"pressure\":[3702,3702],%s},\"p\":[[2031,74600,8502],"
        "[2032,19069,1467],[2033,593,1608],[2041,12622,4553]],\"pg\":{\"postmaster\":[1,74600,8502]"
        ","
        "\"backend\":[20,41791,14788],\"checkpointer\":[1,593,1608],\"%s\":[1,178917,3414]}",
        host, counters(arena, 16), primary ? "walwriter" : "startup");
}

static const char *postgres_line(struct arena *arena, bool, bool primary)
{
    const char *standbys = "[{\"name\":\"n3\",\"sync\":\"quorum\",\"state\":\"streaming\"}]";

    return arena_printf(
        arena,
        "\"views\":{\"wal\":{\"wal_bytes\":11864799,%s},\"slru\":{\"Xact\":{\"blks_hit\":10423,"
        "\"blks_read\":3,%s}},\"slots\":null,\"server\":{\"lsn\":\"0/3055DB8\",\"recovery\":%s,"
        "\"sync_set\":\"ANY 1 (n1, n2, n3)\"},\"vacuum\":null,\"horizon\":{\"next\":7533,"
        "\"holders\":null,\"autovacuum\":\"on\",\"multixacts\":0},\"archiver\":{\"waiting\":0,"
        "\"failed_count\":0,\"archived_count\":0},\"receiver\":%s,\"standbys\":%s,"
        "\"databases\":{\"ordeal\":{\"xact_commit\":7533,%s}}}",
        counters(arena, 30), counters(arena, 60), primary ? "false" : "true",
        primary ? "null" : "{\"status\":\"streaming\"}", primary ? standbys : "null",
        counters(arena, 69));
}

static const char *memory_line(struct arena *arena, bool, bool primary)
{
    return arena_printf(
        arena,
        "\"memory\":{\"postmaster\":[1,1,465,0,11380,1493,168],\"backend\":[4,4,11936,0,6113,1341,"
        "604],\"checkpointer\":[1,1,550,0,52,65,116],\"bgwriter\":[1,1,535,0,119,63,124],\"%s\":[1,"
        "1,921,0,2891,135,152],\"logger\":[1,1,492,0,0,60,108]},\"largest\":[2199,\"backend\",6519]"
        ","
        "\"session\":[2199,\"backend\",6519],\"age_ms\":9",
        primary ? "walwriter" : "startup");
}

static const char *volumes_line(struct arena *arena, bool, bool)
{
    return arena_strdup(arena, "\"volumes\":{\"data\":[2031616,1886320]}");
}

/* As in a real run, nodes without a database have only the first one. */
static const struct stream {
    const char *name;
    int period_ms;
    const char *(*line)(struct arena *arena, bool database, bool primary);
} streams[] = {{"kernel", 100, kernel_line},
               {"postgres", 1000, postgres_line},
               {"memory", 1000, memory_line},
               {"volumes", 1000, volumes_line}};

static void write_samples(const struct bench *bench, size_t node, const struct stream *stream)
{
    OWNED_FILE FILE *file = create(
        bench, arena_printf(bench->arena, "samples/%s-%s.ndjson", nodes[node], stream->name));
    const char *lines[] = {stream->line(bench->arena, node < DATABASES, false),
                           stream->line(bench->arena, node < DATABASES, true)};
    int64_t bytes = fprintf(file,
                            "{\"t\":%" PRId64 ",\"samples\":1,\"stream\":\"%s\",\"node\":\"%s\","
                            "\"run\":\"run-1\",\"period_ms\":%d,\"page_bytes\":4096}\n",
                            node_ns(node, 0), stream->name, nodes[node], stream->period_ms);

    for (int64_t ms = 0; ms <= bench->end_ms && bytes < SAMPLES_MAX_BYTES - 8192;
         ms += stream->period_ms)
        if (is_up(bench, node, ms) || stream == streams)
            bytes += fprintf(file, "{\"t\":%" PRId64 ",%s,\"took_us\":500}\n", node_ns(node, ms),
                             lines[node < DATABASES && node == primary_at(bench, ms)]);
    ck_assert_int_eq(fflush(file), 0);
}

/* --- the journal ------------------------------------------------------------------------------ */

static int64_t orchestrator_ns(int64_t ms)
{
    return run_node_ns("c1", ms) - run_nodes[RUN_NODES - 1].offset_s * NS_PER_SECOND;
}

/* Moves the failover to the middle of the run, and what follows the load to its end. */
static void stretch(const struct bench *bench, json_t *event)
{
    static const char *const times[] = {"t", "f0_ns", "f1_ns", "undone_ns", "ack_ns"};
    int64_t at_ns = json_number(event, "t", 0);
    int64_t by_ms = at_ns >= orchestrator_ns(RUN_END_MS) ? bench->end_ms - RUN_END_MS
                                                         : bench->fault_ms - RUN_FAULT_MS;

    for (size_t i = 0; i < countof(times); i++) {
        json_t *time = json_object_get(event, times[i]);
        if (time != NULL && at_ns >= orchestrator_ns(RUN_FAULT_MS - 1))
            json_integer_set(time, json_integer_value(time) + by_ms * NS_PER_MS);
    }
}

static void add_clock(struct run_builder *run, int64_t ms)
{
    size_t node = (size_t) (ms / CLOCK_EVERY_MS % NODES);

    run_event(run, ms, "clock",
              json_pack("{s:s, s:I, s:i}", "node", nodes[node], "offset_ns",
                        (json_int_t) (node_ns(node, 0) - orchestrator_ns(0)), "error_ns", 200000));
}

/* Release 1.1 does not know the method "pages", and --against may name that release. */
static void use_older_method(json_t *event)
{
    bool on_primary = strcmp(json_text(event, "node", ""), "n2") == 0;

    if (strcmp(json_text(event, "method", ""), "pages") == 0)
        json_object_set_new(event, "method", json_string(on_primary ? "verify" : "checksums"));
}

static void build_journal(const struct bench *bench)
{
    struct run_builder *run = bench->run;
    int64_t clock_ms = CLOCK_EVERY_MS;

    json_array_append_new(json_object_get(run_topology(run), "nodes"),
                          json_pack("{s:s, s:[s]}", "name", "p1", "roles", "power"));
    json_object_set_new(json_object_get(run_scenario(run), "workload"), "rate",
                        json_real((double) workers[0].per_second));
    json_array_insert_new(run->journal, 1 + RUN_NODES,
                          json_pack("{s:s, s:I, s:I, s:I}", "event", "baseline", "t",
                                    (json_int_t) orchestrator_ns(0), "from",
                                    (json_int_t) run_client_ns(1000), "to",
                                    (json_int_t) run_client_ns(bench->fault_ms)));
    json_object_set_new(run_find(run, "load.end"), "workers", json_integer(WORKERS));
    run_event_in_time(run, 11800, "residue",
                      json_pack("{s:s, s:b, s:[]}", "node", "p1", "clean", 1, "differences"));
    OWNED_JSON json_t *standard = run->journal;
    run->journal = json_array();
    for (size_t i = 0; i < json_array_size(standard); i++) {
        json_t *event = json_array_get(standard, i);
        stretch(bench, event);
        use_older_method(event);
        for (; orchestrator_ns(clock_ms) < json_number(event, "t", 0); clock_ms += CLOCK_EVERY_MS)
            add_clock(run, clock_ms);
        if (strcmp(json_text(event, "event", ""), "present") == 0)
            json_object_set_new(event, "tokens", json_integer((json_int_t) bench->commits));
        json_array_append(run->journal, event);
    }
}

static void build(struct bench *bench, double millions)
{
    bench->run = run_standard(&(struct run_plan){.outage_ms = OUTAGE_MS});
    bench->end_ms = (int64_t) (millions * 1e6 / COMMITS_PER_S + 4) * 1000;
    bench->fault_ms = bench->end_ms / 2;
    ck_assert_int_eq(mkdir(arena_printf(bench->arena, "%s/ledger", bench->run->folder), 0755), 0);
    ck_assert_int_eq(mkdir(arena_printf(bench->arena, "%s/samples", bench->run->folder), 0755), 0);
    bench->changes = run_consumer_file(bench->run, CONSUMER_FILE);
    for (size_t i = 0; i < WORKERS; i++) {
        bench->run->ledgers[i].missing = true; /* run_write() leaves the file alone */
        write_ledger(bench, i);
    }
    run_consumer_put(
        bench->changes,
        (struct ledger_record){.kind = LEDGER_END, .flags = CONSUMER_CAUGHT_UP, .timeline = 2});
    ck_assert_int_eq(fclose(bench->changes), 0);
    run_consumer_events(bench->run);
    build_journal(bench);
    for (size_t node = 0; node < NODES; node++)
        for (size_t i = 0; i < (node < DATABASES ? countof(streams) : 1); i++)
            write_samples(bench, node, &streams[i]);
}

/* --- measuring -------------------------------------------------------------------------------- */

struct cost {
    double cpu_s, peak_mb;
    bool passed;
};

struct costs {
    struct cost own, with_stream, other;
    double plain_s; /* CPU time of the reference */
};

static double seconds(struct timeval time)
{
    return (double) time.tv_sec + (double) time.tv_usec / 1e6;
}

static double cpu_seconds(const struct rusage *usage)
{
    return seconds(usage->ru_utime) + seconds(usage->ru_stime);
}

static void read_files(const char *pattern)
{
    static char block[65536];
    glob_t found;

    ck_assert_int_eq(glob(pattern, GLOB_BRACE, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        OWNED_FILE FILE *file = fopen(found.gl_pathv[i], "re");

        ck_assert_ptr_nonnull(file);
        for (size_t length = sizeof block; length == sizeof block;) {
            length = fread(block, 1, sizeof block, file);
            volatile uint32_t sum = crc32c_by_table(block, length);
            (void) sum;
        }
    }
    globfree(&found);
}

static double plain_pass(const struct bench *bench)
{
    struct rusage before, after;

    getrusage(RUSAGE_SELF, &before);
    read_files(arena_printf(bench->arena, "%s/{journal.ndjson,ledger/*.ledger,samples/*}",
                            bench->run->folder));
    getrusage(RUSAGE_SELF, &after);
    return cpu_seconds(&after) - cpu_seconds(&before);
}

static void write_run(const struct bench *bench)
{
    run_write(bench->run);
    for (size_t node = 0; node < DATABASES; node++)
        write_present(bench, node);
}

/* Replaces `best` if this is the first round, or a faster one. */
static void report(const struct bench *bench, const char *ordeal, struct cost *best)
{
    const char *path = arena_printf(bench->arena, "%s/output.txt", bench->run->folder);
    OWNED_FILE FILE *output = fopen(path, "w+e");
    struct rusage usage = {0};
    char text[8192] = "";
    int status = -1;

    ck_assert_ptr_nonnull(output);
    pid_t child = fork();
    if (child == 0) {
        dup2(fileno(output), STDOUT_FILENO);
        execl(ordeal, "ordeal", "report", bench->run->folder, (char *) NULL);
        perror(ordeal);
        _exit(127);
    }
    ck_assert(child > 0 && wait4(child, &status, 0, &usage) == child);
    struct cost cost = {.cpu_s = cpu_seconds(&usage),
                        .peak_mb = (double) usage.ru_maxrss * 1024 / 1e6};
    cost.passed = pread(fileno(output), text, sizeof text - 1, 0) > 0 && status == 0 &&
                  strstr(text, "PASS") != NULL;
    if (!cost.passed)
        fputs(text, stdout);
    if (best->cpu_s == 0 || cost.cpu_s < best->cpu_s)
        *best = cost;
}

static void print_costs(const struct bench *bench, const struct costs *costs)
{
    const struct cost *own = &costs->own, *other = &costs->other;
    double stream_s = costs->with_stream.cpu_s - own->cpu_s;

    printf("%" PRIu64 " commits, %" PRIu64 " records, %.0f min: a plain pass takes %.2f s of CPU\n",
           bench->commits, bench->records, (double) bench->end_ms / 60000, costs->plain_s);
    printf("the evaluation: %.2f s (%.1f passes, limit %d), peak RSS %.0f MB (%.0f B a commit)\n",
           own->cpu_s, own->cpu_s / costs->plain_s, LIMIT_PASSES, own->peak_mb,
           own->peak_mb * 1e6 / (double) bench->commits);
    printf("change-stream adds %.2f s (%.1f passes, limit %d) and %.0f MB\n", stream_s,
           stream_s / costs->plain_s, LIMIT_STREAM_PASSES,
           costs->with_stream.peak_mb - own->peak_mb);
    if (against != NULL)
        printf("%s: %.2f s, %.0f MB; this build takes %.2f of its CPU time, %.2f of its memory\n",
               against, other->cpu_s, other->peak_mb, own->cpu_s / other->cpu_s,
               own->peak_mb / other->peak_mb);
}

static struct costs measure(double millions)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct bench *bench = arena_alloc(arena, sizeof *bench);
    const char *slash = strrchr(self, '/');
    const char *ordeal =
        arena_printf(arena, "%.*s../../ordeal", slash == NULL ? 0 : (int) (slash - self + 1), self);
    int rounds = keep ? 1 : ROUNDS;
    struct costs costs = {.plain_s = HUGE_VAL};

    bench->arena = arena;
    build(bench, millions);
    write_run(bench);
    for (int i = 0; i < rounds; i++)
        report(bench, ordeal, &costs.with_stream);
    json_object_del(json_object_get(run_scenario(bench->run), "checks"), "change-stream");
    run_drop(bench->run, "consumer.start"); /* else it is evaluated without counting */
    write_run(bench);
    for (int i = 0; i < rounds; i++) {
        costs.plain_s = fmin(costs.plain_s, plain_pass(bench));
        if (against != NULL)
            report(bench, against, &costs.other);
        report(bench, ordeal, &costs.own);
    }
    print_costs(bench, &costs);
    if (keep)
        printf("kept %s\n", bench->run->folder);
    else
        run_free(bench->run);
    fflush(stdout);
    return costs;
}

/* The reference grows with the run, so the same limits at each size also show a linear cost. */
START_TEST(evaluation_is_fast_and_linear)
{
    for (size_t i = 0; i < size_count; i++) {
        struct costs costs = measure(sizes[i]);

        ck_assert_msg(costs.own.passed && costs.with_stream.passed, "the verdict is not PASS");
        ck_assert_msg(against == NULL || costs.other.passed, "the other verdict is not PASS");
        if (keep || sizes[i] < 1) /* writing the reports dominates a shorter run */
            continue;
        ck_assert_double_le(costs.own.cpu_s, LIMIT_PASSES * costs.plain_s);
        ck_assert_double_le(costs.with_stream.cpu_s - costs.own.cpu_s,
                            LIMIT_STREAM_PASSES * costs.plain_s);
        ck_assert_double_le(costs.own.peak_mb, LIMIT_FIXED_MB + LIMIT_COMMIT_BYTES * sizes[i]);
    }
}
END_TEST

static bool parse_arguments(int argc, char **argv)
{
    static const struct option options[] = {
        {"keep", no_argument, NULL, 'k'}, {"against", required_argument, NULL, 'a'}, {0}};

    for (int option; (option = getopt_long(argc, argv, "", options, NULL)) != -1;) {
        if (option == 'k')
            keep = true;
        else if (option == 'a')
            against = optarg;
        else
            return false;
    }
    for (int i = optind, count = 0; i < argc; i++) {
        if (count == SIZES_MAX || !((sizes[count] = strtod(argv[i], NULL)) >= 0.02))
            return false;
        size_count = (size_t) ++count;
    }
    return true;
}

int main(int argc, char **argv)
{
    const TTest *const tests[] = {evaluation_is_fast_and_linear};

    self = argv[0];
    if (!parse_arguments(argc, argv)) {
        fputs("usage: bench_evaluate [--keep] [--against ORDEAL] [MILLIONS-OF-COMMITS...]\n",
              stderr);
        return 2;
    }
    if (against != NULL && access(against, X_OK) != 0) {
        perror(against);
        return 2;
    }
    return run_suite("evaluate", 3600, NULL, NULL, tests, 1);
}

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What a consumer of the change stream and the readers saw. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/series.h"
#include "tests/support/runs/calibration.h"
#include "tests/support/runs/run_consumers.h"

static struct commit {
    int64_t at_ns;
    struct ledger_record record;
} commits[20000];
static size_t commit_count;

static bool is_final(const struct run_builder *run, const struct ledger_record *at)
{
    const struct run_present *final = &run->present[1];

    for (size_t i = 0; at->class == LEDGER_IN_DOUBT && i < final->count; i++)
        if (final->tokens[i].client == at->client && final->tokens[i].seq == at->seq)
            return true;
    return at->class == LEDGER_ACKED;
}

static void find_commits(const struct run_builder *run)
{
    commit_count = 0;
    for (size_t i = 0; i < run->ledger_count; i++)
        for (size_t k = 0; k < run->ledgers[i].count; k++) {
            const struct ledger_record *at = &run->ledgers[i].records[k];

            if (at->kind == LEDGER_OUTCOME && is_final(run, at))
                commits[commit_count++] = (struct commit){at->done_ns, *at};
        }
    series_sort_items(commits, commit_count, sizeof *commits);
}

/* ---- change-stream ---- */

/* The transactions are those of client 1. */
struct stream {
    uint64_t skip_from, skip_to, torn, position_back;
    uint64_t extra; /* delivered last, on a new connection */
    int64_t delay_ms;
    int64_t until_ms; /* it ends then, with the flags `end` on timeline 1 */
    uint8_t end;
    uint32_t lost_on; /* a timeline */
    bool cut;
};

static void deliver(FILE *file, const struct stream *stream, size_t index)
{
    struct ledger_record record = commits[index].record;
    bool own = record.client == 1;

    if ((own && record.seq >= stream->skip_from && record.seq <= stream->skip_to) ||
        (stream->until_ms != 0 && record.done_ns > run_client_ns(stream->until_ms)))
        return;
    record.kind = LEDGER_READ;
    record.flags = own && record.seq == stream->torn ? CHANGE_TORN : 0;
    record.lsn = own && record.seq == stream->position_back ? 1 : index + 1;
    record.done_ns += stream->delay_ms * NS_PER_MS;
    run_consumer_put(file, record);
}

static void consume(struct run_builder *run, struct stream stream)
{
    OWNED_FILE FILE *file = run_consumer_file(run, CONSUMER_FILE);
    int64_t end_ns = run_client_ns(RUN_END_MS);

    run_consumer_events(run);
    find_commits(run);
    for (size_t i = 0; i < commit_count; i++)
        deliver(file, &stream, i);
    run_consumer_put(file, (struct ledger_record){.kind = LEDGER_SESSION, .done_ns = end_ns});
    if (stream.extra != 0)
        run_consumer_put(file, (struct ledger_record){.kind = LEDGER_READ,
                                                      .client = 1,
                                                      .seq = stream.extra,
                                                      .lsn = 1,
                                                      .done_ns = end_ns});
    if (stream.lost_on != 0)
        run_consumer_put(file, (struct ledger_record){.kind = LEDGER_SESSION_END,
                                                      .node = 1,
                                                      .timeline = stream.lost_on,
                                                      .sqlstate = "42704",
                                                      .done_ns = run_client_ns(stream.until_ms)});
    if (!stream.cut)
        run_consumer_put(file, (struct ledger_record){
                                   .kind = LEDGER_END,
                                   .flags = stream.until_ms == 0 ? CONSUMER_CAUGHT_UP : stream.end,
                                   .timeline = stream.until_ms == 0 ? 2 : 1,
                                   .done_ns = end_ns});
}

static void whole(struct run_builder *run)
{
    consume(run, (struct stream){0});
}

static void skips(struct run_builder *run)
{
    consume(run, (struct stream){.skip_from = 101, .skip_to = 120});
}

static void skips_last(struct run_builder *run)
{
    consume(run,
            (struct stream){.skip_from = run_last(run, 1, LEDGER_ACKED), .skip_to = UINT64_MAX});
}

static void skips_and_ends(struct run_builder *run)
{
    consume(run, (struct stream){.skip_from = 7, .skip_to = 7, .until_ms = 9000});
}

static void ends_early(struct run_builder *run)
{
    consume(run, (struct stream){.until_ms = 9000});
}

static void wrong_timeline(struct run_builder *run)
{
    consume(run, (struct stream){.until_ms = 6000, .end = CONSUMER_CAUGHT_UP});
}

static void stalls(struct run_builder *run)
{
    consume(run, (struct stream){.until_ms = 9000, .end = CONSUMER_STALLED});
}

static void duplicate(struct run_builder *run)
{
    consume(run, (struct stream){.extra = 5});
}

static void phantom(struct run_builder *run)
{
    consume(run, (struct stream){.extra = run_attempt(run, 1, LEDGER_IN_DOUBT, 0, 1, 4990)});
}

static void allowed_phantom(struct run_builder *run)
{
    phantom(run);
    json_object_set_new(run_find(run, "consumer.start"), "allow_phantoms", json_true());
}

static void aborted(struct run_builder *run)
{
    consume(run, (struct stream){.extra = run_attempt(run, 1, LEDGER_ABORTED, 0, 1, 4990)});
}

static void torn(struct run_builder *run)
{
    consume(run, (struct stream){.torn = 9});
}

static void reordered(struct run_builder *run)
{
    consume(run, (struct stream){.skip_from = 9, .skip_to = 9, .extra = 9});
}

static void position_back(struct run_builder *run)
{
    consume(run, (struct stream){.position_back = 9});
}

static void lost(struct run_builder *run)
{
    consume(run, (struct stream){.until_ms = 6000, .lost_on = 2});
}

static void lost_as_promised(struct run_builder *run)
{
    lost(run);
    json_object_set_new(run_find(run, "consumer.start"), "slots", json_string("none"));
}

static void lost_on_primary(struct run_builder *run)
{
    consume(run, (struct stream){.until_ms = 4000, .lost_on = 1});
    json_object_set_new(run_find(run, "consumer.start"), "slots", json_string("none"));
}

static void late(struct run_builder *run)
{
    consume(run, (struct stream){.delay_ms = 1100});
}

static void lagging(struct run_builder *run)
{
    late(run);
    json_object_set_new(run_find(run, "consumer.start"), "lag_ms", json_integer(200));
}

static void no_copy(struct run_builder *run)
{
    whole(run);
    run_event_in_time(run, 11850, "slot.unusable",
                      json_pack("{s:s, s:s}", "step", "rejoin", "text", "on n1"));
}

static void guardian_removed(struct run_builder *run)
{
    lost(run);
    json_object_set_new(run_find(run, "slot.end"), "held", json_false());
}

static void torn_and_removed(struct run_builder *run)
{
    torn(run);
    json_object_set_new(run_find(run, "slot.end"), "held", json_false());
}

static void skips_and_removed(struct run_builder *run)
{
    skips(run);
    json_object_set_new(run_find(run, "slot.end"), "held", json_false());
}

static void created_anew(struct run_builder *run)
{
    skips_and_removed(run);
    json_object_set_new(run_find(run, "consumer.start"), "slots", json_string("patroni"));
}

static void copy_stays(struct run_builder *run)
{
    whole(run);
    json_object_set_new(run_find(run, "slot.end"), "removed", json_false());
}

static void cut_off(struct run_builder *run)
{
    consume(run, (struct stream){.cut = true});
}

/* ---- reads ---- */

struct reader {
    const char *host;         /* "proxy" is the read endpoint */
    int64_t stuck_ms, for_ms; /* its server does not replay, or it is `paused` itself */
    int64_t back_ms;          /* it sees an older state then */
    int64_t refused_from_ms, refused_until_ms; /* the latter 0: the end */
    int answered_between;                      /* two refusals, as by the other standbys */
    int64_t more_ms;                           /* for which it goes on after the load */
    bool reconnects, paused;
};

static void read_once(FILE *file, const struct reader *reader, int64_t ms)
{
    bool stuck = ms > reader->stuck_ms && ms <= reader->stuck_ms + reader->for_ms;
    bool refused = reader->refused_from_ms != 0 && ms >= reader->refused_from_ms &&
                   (reader->refused_until_ms == 0 || ms < reader->refused_until_ms) &&
                   ms / READ_INTERVAL_MS % (reader->answered_between + 1) == 0;
    int64_t state_ns = run_client_ns(stuck                   ? reader->stuck_ms
                                     : ms == reader->back_ms ? ms - 300
                                                             : ms);
    uint64_t seen[READ_CLIENTS + 1] = {0};

    for (size_t i = 0; i < commit_count && commits[i].at_ns <= state_ns; i++)
        if (commits[i].record.client <= READ_CLIENTS)
            seen[commits[i].record.client] = commits[i].record.seq;
    for (uint32_t client = 1; client <= READ_CLIENTS && !(stuck && reader->paused); client++)
        run_consumer_put(file,
                         (struct ledger_record){.kind = refused ? LEDGER_SESSION_END : LEDGER_READ,
                                                .flags = READ_ON_STANDBY,
                                                .node = 1,
                                                .client = client,
                                                .seq = seen[client],
                                                .lsn = reader->reconnects ? (uint64_t) ms : 1,
                                                .sent_ns = run_client_ns(ms),
                                                .done_ns = run_client_ns(ms + 50)});
}

static void read_from(struct run_builder *run, const struct reader *readers)
{
    json_t *list = json_array();
    char name[48];

    find_commits(run);
    for (size_t i = 0; readers[i].host != NULL; i++) {
        snprintf(name, sizeof name, READER_FILE, i + 1);
        OWNED_FILE FILE *file = run_consumer_file(run, name);
        int64_t end_ms = RUN_END_MS + readers[i].more_ms;
        for (int64_t ms = READ_INTERVAL_MS; ms < end_ms; ms += READ_INTERVAL_MS)
            read_once(file, &readers[i], ms);
        run_consumer_put(
            file, (struct ledger_record){.kind = LEDGER_END, .done_ns = run_client_ns(end_ms)});
        json_array_append_new(list, json_pack("{s:s, s:b}", "host", readers[i].host, "endpoint",
                                              strcmp(readers[i].host, "proxy") == 0));
    }
    json_object_set_new(json_object_get(run_scenario(run), "checks"), "reads", json_object());
    run_event_in_time(run, 11850, "readers.start",
                      json_pack("{s:o, s:i, s:i, s:i}", "readers", list, "patience_ms", 500,
                                "staleness_ms", 1000, "spare", 1));
}

static void stale_endpoint(struct run_builder *run)
{
    read_from(run, (const struct reader[]){
                       {.host = "n3"}, {.host = "proxy", .stuck_ms = 1000, .for_ms = 3000}, {0}});
}

static void stale_as_promised(struct run_builder *run)
{
    stale_endpoint(run);
    json_object_set_new(run_find(run, "readers.start"), "staleness_ms", json_integer(3000));
}

static void avoided(struct run_builder *run)
{
    read_from(run, (const struct reader[]){{.host = "n2", .stuck_ms = 1000, .for_ms = 3000},
                                           {.host = "n3", .stuck_ms = 1000, .for_ms = 3000},
                                           {.host = "proxy"},
                                           {0}});
}

static void in_turn(struct run_builder *run)
{
    read_from(run, (const struct reader[]){{.host = "n2", .stuck_ms = 500, .for_ms = 2000},
                                           {.host = "n3", .stuck_ms = 2700, .for_ms = 2000},
                                           {0}});
}

static void none_spare(struct run_builder *run)
{
    in_turn(run);
    json_object_set_new(run_find(run, "readers.start"), "spare", json_integer(0));
}

static void both_stale(struct run_builder *run)
{
    read_from(run, (const struct reader[]){{.host = "n2", .stuck_ms = 1000, .for_ms = 3000},
                                           {.host = "n3", .stuck_ms = 2000, .for_ms = 2000},
                                           {0}});
}

static void stale_and_down(struct run_builder *run)
{
    read_from(run, (const struct reader[]){{.host = "n2", .refused_from_ms = 500},
                                           {.host = "n3", .stuck_ms = 1000, .for_ms = 3000},
                                           {0}});
}

static void both_down(struct run_builder *run)
{
    read_from(run, (const struct reader[]){
                       {.host = "n2", .refused_from_ms = 7500},
                       {.host = "n3", .refused_from_ms = 7500, .stuck_ms = 1000, .for_ms = 3000},
                       {0}});
}

static void stale_in_a_failover(struct run_builder *run)
{
    read_from(run, (const struct reader[]){{.host = "n1", .refused_from_ms = RUN_FAULT_MS},
                                           {.host = "n3", .stuck_ms = 4000, .for_ms = 2700},
                                           {0}});
}

static void backward(struct run_builder *run)
{
    read_from(run, (const struct reader[]){{.host = "proxy", .back_ms = 3000}, {0}});
}

static void reconnected(struct run_builder *run)
{
    read_from(run,
              (const struct reader[]){{.host = "proxy", .back_ms = 3000, .reconnects = true}, {0}});
}

static void silent(struct run_builder *run)
{
    read_from(run, (const struct reader[]){{.host = "proxy", .refused_from_ms = 4000}, {0}});
}

/* The scenario does not name the check, and an outage may last 3 s. */
static void read_through_proxy(struct run_builder *run, struct reader reader)
{
    reader.host = "proxy";
    read_from(run, (const struct reader[]){{.host = "proxy"}, reader, {0}});
    json_object_del(json_object_get(run_scenario(run), "checks"), "reads");
    run_param(run, "failover-time", "max", 3000);
}

static void short_outage(struct run_builder *run)
{
    read_through_proxy(run, (struct reader){.refused_from_ms = 5000, .refused_until_ms = 7500});
}

static void long_outage(struct run_builder *run)
{
    read_through_proxy(run, (struct reader){.refused_from_ms = 5000, .refused_until_ms = 8500});
}

static void one_in_rotation(struct run_builder *run)
{
    read_through_proxy(run, (struct reader){.refused_from_ms = 5000,
                                            .refused_until_ms = 9000,
                                            .answered_between = READ_STEADY - 1});
}

static void single_failures(struct run_builder *run)
{
    read_through_proxy(run, (struct reader){.refused_from_ms = 5000,
                                            .refused_until_ms = 9000,
                                            .answered_between = READ_STEADY});
}

static void never_back(struct run_builder *run)
{
    read_through_proxy(
        run, (struct reader){.refused_from_ms = 5000, .answered_between = 1, .more_ms = 30000});
    run_param(run, "failover-time", "max", 60000);
}

static void stale_unasked(struct run_builder *run)
{
    read_through_proxy(run, (struct reader){.stuck_ms = 1000, .for_ms = 3000});
}

static void never_answered(struct run_builder *run)
{
    read_from(run,
              (const struct reader[]){{.host = "n2"}, {.host = "n3", .refused_from_ms = 1}, {0}});
}

static void paused(struct run_builder *run)
{
    read_from(run, (const struct reader[]){
                       {.host = "proxy", .paused = true, .stuck_ms = 1000, .for_ms = 3000}, {0}});
}

static const struct calibration rows[] = {
    {.planted = "a consumer that gets everything",
     .plant = whole,
     PASSES("change-stream", "0 duplicates; longest outage 1.8")},
    {.planted = "a slot that skips commits",
     .plant = skips,
     FAILS(
         "change-stream",
         "gaps: 20 transactions on the final primary but never delivered, first 101 of client 1")},
    {.planted = "the last commit is skipped",
     .plant = skips_last,
     FAILS("change-stream", "gaps: 1 transaction ")},
    {.planted = "a gap, and the consumer ends early",
     .plant = skips_and_ends,
     FAILS("change-stream", "gaps: 1 transaction ")},
    {.planted = "the consumer ends early",
     .plant = ends_early,
     PROVES_NOTHING("change-stream", "before it had caught up")},
    {.planted = "it caught up with a former primary",
     .plant = wrong_timeline,
     PROVES_NOTHING("change-stream", "before it had caught up")},
    {.planted = "the stream stalls", .plant = stalls, FAILS("change-stream", "the stream stalled")},
    {.planted = "a duplicate", .plant = duplicate, PASSES("change-stream", "1 duplicate;")},
    {.planted = "a phantom", .plant = phantom, FAILS("change-stream", "phantoms: 1 transaction ")},
    {.planted = "a phantom that the promise allows",
     .plant = allowed_phantom,
     PASSES("change-stream", "delivered")},
    {.planted = "a rolled-back transaction is delivered",
     .plant = aborted,
     FAILS("change-stream", "uncommitted: 1 ")},
    {.planted = "a torn transaction", .plant = torn, FAILS("change-stream", "torn: 1 ")},
    {.planted = "a client's commits out of order",
     .plant = reordered,
     FAILS("change-stream", "reordered: 1 ")},
    {.planted = "a position that goes back",
     .plant = position_back,
     FAILS("change-stream", "reordered: 1 ")},
    {.planted = "the failover loses the slot",
     .plant = lost,
     .certain_ms = 6000,
     FAILS("change-stream", "missing or invalidated on n2")},
    {.planted = "the same, as promised",
     .plant = lost_as_promised,
     PASSES("change-stream", "delivered")},
    {.planted = "a slot lost without a failover",
     .plant = lost_on_primary,
     FAILS("change-stream", "missing or invalidated")},
    {.planted = "a delay over the promise",
     .plant = late,
     FAILS("change-stream", "after its acknowledgment, limit 1.000 s")},
    {.planted = "a delay that the scenario asked for",
     .plant = lagging,
     PASSES("change-stream", "at most 0.90")},
    {.planted = "no copy for the next failover",
     .plant = no_copy,
     FAILS("change-stream", "not ready for another failover")},
    {.planted = "a guardian removed the slot",
     .plant = guardian_removed,
     PROVES_NOTHING("change-stream", "about the slot")},
    {.planted = "the same beside a torn transaction",
     .plant = torn_and_removed,
     FAILS("change-stream", "torn: 1 ")},
    {.planted = "the same beside a gap",
     .plant = skips_and_removed,
     FAILS("change-stream", "gaps: 20 ")},
    {.planted = "that gap in a slot that Patroni creates anew",
     .plant = created_anew,
     PROVES_NOTHING("change-stream", "about the slot")},
    {.planted = "a copy is not confirmed gone",
     .plant = copy_stays,
     .verdict = RUN_NOT_RECOVERED,
     .words = "about the slot"},
    {.planted = "the consumer's file is cut off",
     .plant = cut_off,
     PROVES_NOTHING("change-stream", "is cut off")},
    {.planted = "a stale read endpoint",
     .plant = stale_endpoint,
     FAILS("reads", "stale reads from n2; staleness of the read endpoint up to 2.9")},
    {.planted = "the same, within the promise",
     .plant = stale_as_promised,
     PASSES("reads", "up to 2.9")},
    {.planted = "stale standbys that the endpoint avoids",
     .plant = avoided,
     PASSES("reads", "up to 0.000 s")},
    {.planted = "standbys stale in turn under ANY 1",
     .plant = in_turn,
     PASSES("reads", "2 standbys at once up to 0.000 s")},
    {.planted = "the same under ANY 2", .plant = none_spare, FAILS("reads", "a standby up to 1.9")},
    {.planted = "both standbys stale at once",
     .plant = both_stale,
     FAILS("reads", "2 standbys at once up to 1.9")},
    {.planted = "one standby stale, the other down",
     .plant = stale_and_down,
     FAILS("reads", "up to 2.9")},
    {.planted = "both standbys down", .plant = both_down, PASSES("reads", "up to 0.000 s")},
    {.planted = "one stale until writes return",
     .plant = stale_in_a_failover,
     PASSES("reads", "up to 0.000 s")},
    {.planted = "a session goes backward",
     .plant = backward,
     .certain_ms = 3000,
     FAILS("reads", "and later only")},
    {.planted = "a new connection sees less", .plant = reconnected, PASSES("reads", "limit 1 s")},
    {.planted = "no answer after the fault",
     .plant = silent,
     PROVES_NOTHING("reads", "no read was answered after the faults")},
    {.planted = "reads go unanswered within the limit",
     .plant = short_outage,
     PASSES("reads", "read outage 2.600 s \u00b1 0.150 s, limit 3 s")},
    {.planted = "the same beyond the limit",
     .plant = long_outage,
     .certain_ms = 8000,
     FAILS("reads", "longer than the limit; read outage 3.600 s")},
    {.planted = "a silent standby stays in rotation",
     .plant = one_in_rotation,
     FAILS("reads", "longer than the limit")},
    {.planted = "single reads fail",
     .plant = single_failures,
     PASSES("reads", "read outage 0.200 s")},
    {.planted = "every other read fails after the recovery",
     .plant = never_back,
     FAILS("reads", "still went unanswered after the recovery; read outage at least")},
    {.planted = "stale reads in a scenario without the check",
     .plant = stale_unasked,
     PASSES("reads", "no outage of the read endpoint")},
    {.planted = "a reader that never logs in",
     .plant = never_answered,
     PROVES_NOTHING("reads", "never had an answer from n3")},
    {.planted = "a reader that does not run",
     .plant = paused,
     PROVES_NOTHING("reads", "did not run for 3.")},
};

int main(void)
{
    return calibrate("consumers", rows, countof(rows));
}

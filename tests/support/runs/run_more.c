/* SPDX-License-Identifier: MIT */
#include "tests/support/runs/run_more.h"

#include <check.h>
#include <stdio.h>
#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"

/* --- service ---------------------------------------------------------------------------------- */

static void write_once(struct run_builder *run, const struct run_service *service, uint32_t client,
                       int64_t at_ms, int64_t took_ms)
{
    uint32_t timeline = service->timeline == 0 ? 2 : service->timeline;
    struct run_ledger *ledger = &run->ledgers[0];

    uint64_t seq =
        run_attempt(run, client, LEDGER_ACKED, (uint16_t) (timeline - 1), timeline, at_ms);
    run_present(run, NULL, client, seq);
    struct ledger_record *outcome = &ledger->records[ledger->count - 2]; /* before the end */
    ck_assert_int_eq(outcome->kind, LEDGER_OUTCOME);
    outcome->done_ns = run_client_ns(at_ms + took_ms);
}

void run_serve(struct run_builder *run, const struct run_service *service)
{
    int64_t from_ms = service->from_ms == 0 ? RUN_END_MS : service->from_ms;
    int kept_percent = service->kept_percent == 0 ? 100 : service->kept_percent;
    int share = 0;
    int kept = 0;

    for (int64_t at_ms = from_ms; at_ms < service->until_ms; at_ms++) {
        uint32_t client = (uint32_t) (at_ms % 10);
        if (at_ms % 50 == 0 && at_ms > RUN_END_MS)
            run_record(
                run, 0,
                (struct ledger_record){.kind = LEDGER_BEAT, .done_ns = run_client_ns(at_ms)});
        if (client < 1 || client > RUN_WORKLOAD)
            continue;
        share += kept_percent;
        if (share < 100)
            continue;
        share -= 100;
        kept++;
        bool late = service->late_every != 0 && kept % service->late_every == 0;
        write_once(run, service, client, at_ms, late ? service->late_ms : 1);
    }
}

/* --- samples ---------------------------------------------------------------------------------- */

enum { PERIOD_MS = 100, PAGES_A_MIB = 256, END_MS = 12000 };

/* How long the pressure had lasted at an instant. */
static int64_t pressed_ms(const struct run_memory *memory, int64_t at_ms)
{
    int64_t from_ms = memory->from_ms == 0 ? RUN_FAULT_MS : memory->from_ms;
    int64_t until_ms = at_ms < memory->until_ms ? at_ms : memory->until_ms;

    return until_ms > from_ms ? until_ms - from_ms : 0;
}

static int64_t pages_at(const struct run_memory *memory, int64_t at_ms)
{
    return (memory->swap_in_mib * pressed_ms(memory, at_ms) + memory->base_mib * at_ms) *
           PAGES_A_MIB / 1000;
}

static void write_sample(FILE *file, const struct run_memory *memory, int64_t at_ms)
{
    int64_t stalled_us = pressed_ms(memory, at_ms) * memory->stalled_percent * 10;
    int64_t pages = pages_at(memory, at_ms);
    int64_t others =
        memory->host_swaps && at_ms > RUN_FAULT_MS ? (at_ms - RUN_FAULT_MS) * PAGES_A_MIB / 10 : 0;
    bool reset = memory->reset_ms != 0 && at_ms >= memory->reset_ms;

    fprintf(file,
            "{\"t\":%lld,\"mem\":{\"swap_total\":1048576,\"swap_free\":%lld},"
            "\"vm\":{\"pswpin\":%lld},\"psi\":{\"memory\":[%lld,0]}",
            (long long) run_node_ns(memory->node, at_ms),
            (long long) (1048576 - memory->left_mib * 1024), (long long) (pages + others),
            (long long) (stalled_us + others));
    if (!memory->no_group)
        fprintf(file,
                ",\"cgroup\":{\"current\":1000,\"with_swap\":%lld,\"refault_anon\":%lld,"
                "\"pressure\":[%lld,0]}",
                (long long) (1000 + memory->left_mib * 1024 * 1024),
                (long long) (reset ? pages - pages_at(memory, memory->reset_ms) : pages),
                (long long) stalled_us);
    fputs("}\n", file);
}

static FILE *open_samples(const struct run_builder *run, const char *node, const char *stream,
                          const char *mode)
{
    char path[192];

    snprintf(path, sizeof path, "%s/samples", run->folder);
    mkdir(path, 0755);
    snprintf(path, sizeof path, "%s/samples/%s-%s.ndjson", run->folder, node, stream);
    FILE *file = fopen(path, mode);
    ck_assert_ptr_nonnull(file);
    return file;
}

void run_memory(struct run_builder *run, const struct run_memory *memory)
{
    int64_t end_ms = memory->end_ms == 0 ? END_MS : memory->end_ms;
    OWNED_FILE FILE *file = open_samples(run, memory->node, "kernel", "we");
    fprintf(file,
            "{\"t\":%lld,\"samples\":1,\"stream\":\"kernel\",\"node\":\"%s\",\"period_ms\":%d,"
            "\"page_bytes\":4096}\n",
            (long long) run_node_ns(memory->node, 0), memory->node, PERIOD_MS);
    for (int64_t at_ms = 0; at_ms <= end_ms; at_ms += PERIOD_MS)
        if (at_ms <= memory->gap_from_ms || at_ms >= memory->gap_until_ms)
            write_sample(file, memory, at_ms);
    ck_assert_int_eq(ferror(file), 0);
}

void run_empty_sync_set(struct run_builder *run, const char *node, int64_t from_ms,
                        int64_t until_ms)
{
    OWNED_FILE FILE *file = open_samples(run, node, "postgres", "we");
    fprintf(file,
            "{\"t\":%lld,\"samples\":1,\"stream\":\"postgres\",\"node\":\"%s\","
            "\"period_ms\":1000}\n",
            (long long) run_node_ns(node, 0), node);
    for (int64_t at_ms = 0; at_ms <= RUN_END_MS; at_ms += 1000)
        fprintf(file,
                "{\"t\":%lld,\"took_us\":0,\"views\":{\"standbys\":null,"
                "\"server\":{\"recovery\":false,\"sync_set\":\"%s\"}}}\n",
                (long long) run_node_ns(node, at_ms),
                at_ms >= from_ms && at_ms < until_ms ? "" : "ANY 1 (n2, n3)");
    ck_assert_int_eq(ferror(file), 0);
}

static int64_t between(int64_t at_ms, int64_t from_ms, int64_t until_ms)
{
    int64_t end_ms = at_ms < until_ms ? at_ms : until_ms;

    return end_ms > from_ms ? end_ms - from_ms : 0;
}

static void begin_stream(const struct run_builder *, FILE *file, const char *node,
                         const char *stream)
{
    fprintf(file,
            "{\"t\":%lld,\"samples\":1,\"stream\":\"%s\",\"node\":\"%s\","
            "\"period_ms\":1000}\n",
            (long long) run_node_ns(node, 0), stream, node);
}

void run_views(struct run_builder *run, const struct run_views *views)
{
    OWNED_FILE FILE *file = open_samples(run, views->node, "postgres", "we");

    begin_stream(run, file, views->node, "postgres");
    for (int64_t at_ms = 0; at_ms <= RUN_END_MS; at_ms += 1000) {
        int64_t worked_ms = views->idle ? between(at_ms, 0, RUN_FAULT_MS) : at_ms;
        int64_t held_ms = views->holder == NULL ? 50 : between(at_ms, views->held_from_ms, at_ms);
        fprintf(
            file,
            "{\"t\":%lld,\"took_us\":0,\"views\":{\"server\":{\"recovery\":%s},\"standbys\":null,"
            "\"slru\":{\"MultiXactMember\":{\"blks_read\":%lld},"
            "\"subtransaction\":{\"blks_read\":7},\"Xact\":{\"blks_read\":%lld}},"
            "\"horizon\":{\"next\":%lld,\"autovacuum\":\"%s\",\"multixacts\":9,"
            "\"holders\":[%s[\"session\",\"%s\",%lld,%lld]]},"
            "\"archiver\":{\"waiting\":%lld}}}\n",
            (long long) run_node_ns(views->node, at_ms), views->standby ? "true" : "false",
            (long long) (between(at_ms, RUN_FAULT_MS, views->reads_until_ms) *
                         views->reads_per_second / 1000),
            (long long) at_ms * 100, 1000 + (long long) worked_ms / 10,
            views->autovacuum_off ? "off" : "on",
            views->slot ? "[\"slot\",\"orders\",5000,null]," : "",
            views->holder != NULL ? views->holder : "somebody, pid 7", (long long) (held_ms / 10),
            (long long) held_ms, (long long) (at_ms < RUN_FAULT_MS ? 1 : views->waiting));
    }
    ck_assert_int_eq(ferror(file), 0);
}

void run_volume(struct run_builder *run, const char *node, int least_percent)
{
    OWNED_FILE FILE *file = open_samples(run, node, "volumes", "we");

    begin_stream(run, file, node, "volumes");
    for (int64_t at_ms = 0; at_ms <= RUN_END_MS; at_ms += 1000)
        fprintf(file, "{\"t\":%lld,\"volumes\":{\"data\":[100000,%lld],\"system\":[1000,990]}}\n",
                (long long) run_node_ns(node, at_ms),
                (long long) (60000 - between(at_ms, RUN_FAULT_MS, RUN_END_MS) *
                                         (60 - least_percent) * 1000 /
                                         (RUN_END_MS - RUN_FAULT_MS)));
    ck_assert_int_eq(ferror(file), 0);
}

void run_logins(struct run_builder *run, const struct run_logins *logins)
{
    const char *stream = logins->stream != NULL ? logins->stream : "logins";
    OWNED_FILE FILE *file = open_samples(run, "c1", stream, "ae");
    if (ftell(file) == 0)
        fprintf(file,
                "{\"t\":%lld,\"samples\":1,\"stream\":\"%s\",\"node\":\"c1\","
                "\"period_ms\":4000}\n",
                (long long) run_node_ns("c1", logins->from_ms), stream);
    for (int64_t at_ms = logins->from_ms; at_ms < logins->until_ms; at_ms += 500)
        fprintf(file, "{\"t\":%lld,\"took_us\":%lld,\"%s\":\"%s\"%s}\n",
                (long long) run_node_ns("c1", at_ms),
                (long long) (logins->took_ms == 0 ? 8 : logins->took_ms) * 1000,
                logins->sqlstate == NULL ? "in" : "out",
                logins->sqlstate == NULL ? "n1" : logins->sqlstate,
                logins->barred ? ",\"barred\":1" : "");
    ck_assert_int_eq(ferror(file), 0);
}

void run_sample(struct run_builder *run, const char *node, const char *stream, int64_t at_ms,
                const char *members)
{
    OWNED_FILE FILE *file = open_samples(run, node, stream, "ae");

    fprintf(file, "{\"t\":%lld,%s}\n", (long long) run_node_ns(node, at_ms), members);
    ck_assert_int_eq(ferror(file), 0);
}

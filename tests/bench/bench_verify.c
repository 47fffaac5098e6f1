/* SPDX-License-Identifier: MIT */
/*
 * How fast a run's ledger is verified, on one core and apart from fetching what the database holds:
 * reading the run directory (every record's checksum included), then the durability check against
 * the present sets of three nodes, and the restore check against what came back from an archive.
 * Every size has one token too few on the primary and another one in what was restored, which the
 * checks must find.
 *
 * usage: bench_verify [MILLIONS-OF-TOKENS...]      (1 10)
 */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg.h"
#include "tests/support/runs/run_judge.h"

enum { CLIENTS = 100, FIRST_CLIENT = 100, BATCH = 4096, NODES = 3, SIZES_MAX = 8 };

static long sizes[SIZES_MAX] = {1, 10}; /* in million tokens */
static int size_count = 2;

/* --- a run with that many tokens ---------------------------------------------------------------
 */

struct output {
    FILE *file;
    struct ledger_record batch[BATCH];
    size_t count;
};

static void flush_batch(struct output *output)
{
    ck_assert_uint_eq(fwrite(output->batch, sizeof output->batch[0], output->count, output->file),
                      output->count);
    output->count = 0;
}

static void put(struct output *output, struct ledger_record record)
{
    record.crc = ledger_crc(&record);
    output->batch[output->count++] = record;
    if (output->count == BATCH)
        flush_batch(output);
}

/* The tokens of all clients take turns, as in a real ledger. */
static void put_tokens(struct output *output, uint64_t tokens)
{
    int64_t begin_ns = run_client_ns(1000), span_ns = run_client_ns(9000) - begin_ns;

    for (uint32_t c = 0; c < CLIENTS; c++)
        put(output, (struct ledger_record){.kind = LEDGER_SESSION,
                                           .class = LEDGER_ON,
                                           .client = FIRST_CLIENT + c,
                                           .timeline = 1,
                                           .done_ns = begin_ns});
    for (uint64_t i = 0; i < tokens; i++) {
        int64_t at_ns = begin_ns + (int64_t) ((double) i / (double) tokens * (double) span_ns);
        struct ledger_record record = {.kind = LEDGER_INTENT,
                                       .client = FIRST_CLIENT + (uint32_t) (i % CLIENTS),
                                       .seq = i / CLIENTS + 1,
                                       .timeline = 1,
                                       .scheduled_ns = at_ns,
                                       .sent_ns = at_ns};
        put(output, record);
        record.kind = LEDGER_OUTCOME;
        record.phase = LEDGER_COMMITTING;
        record.lsn = run_lsn(1000);
        record.done_ns = at_ns + NS_PER_MS;
        put(output, record);
    }
}

/* The workload's ledger of the standard run, its tokens before the end. */
static void write_ledger(const struct run_builder *run, uint64_t tokens)
{
    static struct output output;
    static const char zeros[LEDGER_HEADER_SIZE];
    const struct run_ledger *ledger = &run->ledgers[0];
    char path[160];

    snprintf(path, sizeof path, "%s/ledger/c1-worker-0.ledger", run->folder);
    output = (struct output){.file = fopen(path, "we")};
    ck_assert_ptr_nonnull(output.file);
    fwrite(&ledger->header, sizeof ledger->header, 1, output.file);
    fwrite(zeros, LEDGER_HEADER_SIZE - sizeof ledger->header, 1, output.file);
    for (size_t i = 0; i + 1 < ledger->count; i++)
        put(&output, ledger->records[i]);
    put_tokens(&output, tokens);
    put(&output, ledger->records[ledger->count - 1]);
    flush_batch(&output);
    ck_assert_int_eq(fclose(output.file), 0);
}

/* Behind the ranges of `from`; the last token of one client is lacking, -1: of none. */
static void write_present(const struct run_builder *run, const char *from, const char *node,
                          uint64_t each, uint64_t there, int lacks)
{
    char path[160], *text = NULL;
    size_t size = 0;

    snprintf(path, sizeof path, "%s/ledger/present-%s.tokens", run->folder, from);
    OWNED_FILE FILE *old = fopen(path, "re");
    ck_assert_ptr_nonnull(old);
    ck_assert_int_gt(getdelim(&text, &size, '\0', old), 0);
    char *end = strstr(text, "end tokens=");
    ck_assert_ptr_nonnull(end);
    /* sorted by client: the standard run's own clients are 1 to 4, and probes above 999999 */
    char *probes = strstr(text, " 1000000 ");
    while (probes != NULL && probes > text && probes[-1] != '\n')
        probes--;
    ck_assert_ptr_nonnull(probes);
    snprintf(path, sizeof path, "%s/ledger/present-%s.tokens", run->folder, node);
    OWNED_FILE FILE *file = fopen(path, "we");
    ck_assert_ptr_nonnull(file);
    fprintf(file, "%.*s", (int) (probes - text), text);
    for (int c = 0; c < CLIENTS; c++)
        fprintf(file, "range %d 1 %llu\n", FIRST_CLIENT + c,
                (unsigned long long) (each - (c == lacks)));
    fprintf(file, "%.*send tokens=%llu\n", (int) (end - probes), probes,
            (unsigned long long) (there + each * CLIENTS - (lacks >= 0)));
    free(text);
}

/* --- verifying ----------------------------------------------------------------------------------
 */

static double processor_seconds(void)
{
    struct rusage usage;

    getrusage(RUSAGE_SELF, &usage);
    return (double) (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) +
           (double) (usage.ru_utime.tv_usec + usage.ru_stime.tv_usec) / 1e6;
}

/* What it took, in seconds of one core. */
static double judge(struct judged *judged, struct analysis *analysis, const char *name)
{
    struct error err = {0};
    double begun = processor_seconds();

    judged->result.figures = arena_alloc(judged->arena, sizeof *judged->result.figures);
    ck_assert_msg(check_evaluate(check_find(name), analysis, (struct values){0}, &judged->result,
                                 &err) == STATUS_OK,
                  "%s", err.message);
    double took = processor_seconds() - begun;
    ck_assert_msg(judged->result.verdict == VERDICT_FAIL, "%s: %s", name, judged->result.text);
    return took;
}

static long peak_mib(void)
{
    struct rusage usage;

    getrusage(RUSAGE_SELF, &usage);
    return usage.ru_maxrss / 1024;
}

static void verify(const struct run_builder *run, uint64_t tokens)
{
    struct judged judged = {.arena = arena_new()};
    struct error err = {0};

    double begun = processor_seconds();
    ck_assert_msg(record_load(judged.arena, run->folder, &judged.record, &err) == STATUS_OK, "%s",
                  err.message);
    double read_s = processor_seconds() - begun;
    double restore_s = judge(&judged, analysis_new(judged.record, judged.arena), "restore");
    int64_t missing = json_integer_value(judged.result.value);
    check_result_done(&judged.result);
    judged.result = (struct check_result){0};
    double judged_s = judge(&judged, analysis_new(judged.record, judged.arena), "durability");
    int64_t lost = judged_number(&judged, "ledger", "lost");
    printf("verify   %4.0f million tokens: read %5.2f s, judged %5.2f s, %5.1f million tokens a "
           "second and core; lost %lld (planted 1)\n",
           (double) tokens / 1e6, read_s, judged_s, (double) tokens / (read_s + judged_s) / 1e6,
           (long long) lost);
    printf("restored %4.0f million tokens: read %5.2f s, judged %5.2f s; did not come back %lld "
           "(planted 1)\n",
           (double) tokens / 1e6, read_s, restore_s, (long long) missing);
    printf("memory   %4.0f million tokens: at most %ld MiB resident so far\n",
           (double) tokens / 1e6, peak_mib());
    fflush(stdout);
    ck_assert_int_eq(lost, 1);
    ck_assert_int_eq(missing, 1);
    judged_free(&judged);
}

START_TEST(bench_size)
{
    static const char *const nodes[NODES] = {"n1", "n2", "n3"};
    uint64_t each = (uint64_t) sizes[_i] * 1000000 / CLIENTS;
    struct run_builder *run = run_standard(&(struct run_plan){.no_fault = true});

    char lsn[PG_LSN_TEXT_SIZE];
    pg_lsn_text(run_lsn(11000), lsn);
    run_event_in_time(run, 11900, "restore",
                      json_pack("{s:s, s:s, s:[{s:i, s:s}]}", "node", "c1", "file",
                                "present-restore.tokens", "history", "timeline", 1, "lsn", lsn));
    for (size_t i = 0; i < NODES; i++)
        json_object_set_new(
            run_find_where(run, "present", "node", nodes[i]), "tokens",
            json_integer((json_int_t) (run->present[i].count + each * CLIENTS - (i == 0))));
    run_write(run);
    write_ledger(run, each * CLIENTS);
    write_present(run, "n2", "restore", each, run->present[1].count, 0);
    for (size_t i = 0; i < NODES; i++)
        write_present(run, nodes[i], nodes[i], each, run->present[i].count,
                      i == 0 ? CLIENTS - 1 : -1);
    verify(run, each * CLIENTS);
    run_free(run);
}
END_TEST

int main(int argc, char **argv)
{
    Suite *suite = suite_create("verify");
    TCase *cases = tcase_create("bench");

    for (int i = 1; i < argc && i <= SIZES_MAX; i++) {
        sizes[i - 1] = strtol(argv[i], NULL, 10);
        size_count = i;
    }
    tcase_set_timeout(cases, 3600);
    tcase_add_loop_test(cases, bench_size, 0, size_count);
    suite_add_tcase(suite, cases);
    SRunner *runner = srunner_create(suite);
    srunner_set_fork_status(runner, CK_NOFORK);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

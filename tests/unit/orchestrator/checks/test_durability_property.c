/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * The check `durability` against a model, on random histories. The model judges one transaction at
 * a time by the definitions of docs/run-directory.md; the check reads ledger files and ranges. The
 * seeds are fixed, and a failure names its seed.
 */
#include <check.h>
#include <stdlib.h>

#include "tests/support/runs/run_judge.h"
#include "tests/support/suite.h"

enum { SEEDS = 120, TRANSACTIONS_MAX = 60, FROM_MS = 200, LOAD_MS = 400 };

/* What a node has of a transaction of two rows. */
enum rows { ABSENT, WHOLE, TWICE, HALF, ALTERED, ROW_STATES };

enum count {
    ACKED,
    WEAK,
    IN_DOUBT,
    ABORTED,
    UNSENT, /* as enum ledger_class */
    IN_DOUBT_PRESENT,
    WEAK_LOST,
    LOST,
    RESURRECTED,
    DUPLICATE,
    TORN,
    GARBAGE,
    STANDBY_DIFFERENCES, /* violations */
    COUNTS,
    DIFFERENCES_IN_DOUBT = COUNTS /* the check reports no such number */
};

static const char *const names[COUNTS] = {
    "acked", "weak",        "in_doubt",  "aborted", "unsent",  "in_doubt_present",   "weak_lost",
    "lost",  "resurrected", "duplicate", "torn",    "garbage", "standby_differences"};

struct transaction {
    uint32_t client;
    enum ledger_class told;
    enum rows primary, standby; /* the other standby is like the primary */
};

static unsigned short random_state[3];

static unsigned below(unsigned bound)
{
    return (unsigned) nrand48(random_state) % bound;
}

static void model(const struct transaction *t, int64_t *counts)
{
    counts[t->told]++;
    counts[LOST] += t->told == LEDGER_ACKED && t->primary == ABSENT;
    counts[WEAK_LOST] += t->told == LEDGER_WEAK && t->primary == ABSENT;
    counts[IN_DOUBT_PRESENT] += t->told == LEDGER_IN_DOUBT && t->primary == WHOLE;
    counts[RESURRECTED] +=
        (t->told == LEDGER_ABORTED || t->told == LEDGER_UNSENT) && t->primary == WHOLE;
    counts[DUPLICATE] += t->primary == TWICE;
    counts[TORN] += t->primary == HALF;
    counts[GARBAGE] += t->primary == ALTERED;
    bool differs = t->standby != t->primary && (t->standby != ABSENT || t->primary == WHOLE);
    bool in_doubt = t->told == LEDGER_IN_DOUBT && (t->standby == ABSENT || t->standby == WHOLE);
    counts[in_doubt ? DIFFERENCES_IN_DOUBT : STANDBY_DIFFERENCES] += differs;
}

/* As a correct cluster leaves it, but for `defects` in a hundred. */
static struct transaction random_transaction(unsigned defects)
{
    struct transaction t = {.client = 1 + below(RUN_WORKLOAD)};

    t.told = below(2) == 0 ? LEDGER_ACKED : (enum ledger_class) below(LEDGER_UNSENT + 1);
    bool open = t.told == LEDGER_WEAK || t.told == LEDGER_IN_DOUBT;
    t.primary = t.told == LEDGER_ACKED || (open && below(2) == 0) ? WHOLE : ABSENT;
    if (below(100) < defects)
        t.primary = (enum rows) below(ROW_STATES);
    t.standby = below(100) < defects ? (enum rows) below(ROW_STATES) : t.primary;
    return t;
}

static void store(struct run_builder *run, const char *node, uint32_t client, uint64_t seq,
                  enum rows rows)
{
    static const uint64_t found[] = {[TWICE] = 4, [HALF] = 1, [ALTERED] = 2};

    if (rows == WHOLE)
        run_present(run, node, client, seq);
    else if (rows != ABSENT)
        run_odd(run, node, client, seq, found[rows], 2, rows == ALTERED);
}

static void add_history(struct run_builder *run, int64_t *counts)
{
    static const unsigned defect_rates[] = {0, 2, 5, 50};
    unsigned defects = defect_rates[below(4)];

    for (unsigned left = 1 + below(TRANSACTIONS_MAX), i = 0; left > 0; left--, i++) {
        struct transaction t = random_transaction(defects);
        uint64_t seq = run_attempt(run, t.client, t.told, 0, 1, FROM_MS + 2 * i);

        store(run, "n1", t.client, seq, t.primary);
        store(run, "n2", t.client, seq, t.standby);
        store(run, "n3", t.client, seq, t.primary);
        model(&t, counts);
    }
    if (below(100) < defects) { /* rows that no client sent */
        run_present(run, NULL, 1 + below(RUN_WORKLOAD), 100000 + below(1000));
        counts[GARBAGE]++;
    }
}

static struct run_builder *short_run(void)
{
    return run_standard(&(struct run_plan){.no_fault = true, .load_until_ms = LOAD_MS});
}

/* What the transactions of short_run() count as, by its own records. */
static void count_outcomes(const struct run_builder *run, int64_t *counts)
{
    for (size_t i = 0; i < run->ledger_count; i++)
        for (size_t j = 0; j < run->ledgers[i].count; j++) {
            const struct ledger_record *at = &run->ledgers[i].records[j];
            counts[at->class] += at->kind == LEDGER_OUTCOME && at->sqlstate[0] == '\0';
        }
}

static enum verdict compare(int seed)
{
    struct run_builder *run = short_run();
    int64_t counts[COUNTS + 1] = {0};

    random_state[0] = random_state[1] = random_state[2] = (unsigned short) seed;
    count_outcomes(run, counts);
    add_history(run, counts);
    struct judged judged = run_judge(run, "durability", NULL);
    enum verdict expected = counts[DIFFERENCES_IN_DOUBT] > 0 ? VERDICT_INCONCLUSIVE : VERDICT_PASS;
    for (int i = 0; i < COUNTS; i++) {
        int64_t found = judged_number(&judged, "ledger", names[i]);
        ck_assert_msg(found == counts[i], "seed %d: %s is %lld, the model has %lld", seed, names[i],
                      (long long) found, (long long) counts[i]);
        if (i >= LOST && counts[i] > 0)
            expected = VERDICT_FAIL;
    }
    ck_assert_msg(judged.result.verdict == expected, "seed %d: %s, the model has %s: %s", seed,
                  verdict_name(judged.result.verdict), verdict_name(expected), judged.result.text);
    judged_free(&judged);
    run_free(run);
    return expected;
}

START_TEST(counts_and_verdict_are_the_model_s)
{
    int passes = 0;

    for (int seed = 1; seed <= SEEDS; seed++)
        passes += compare(seed) == VERDICT_PASS;
    ck_assert_int_gt(passes, SEEDS / 5);
    ck_assert_int_lt(passes, SEEDS * 4 / 5);
}
END_TEST

TEST_MAIN("durability property", 120, NULL, NULL, counts_and_verdict_are_the_model_s)

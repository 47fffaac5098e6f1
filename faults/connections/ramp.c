/* SPDX-License-Identifier: MIT */
#include "faults/connections/ramp.h"

#include <math.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/connections/memory_watch.h"
#include "lib/base/clock.h"
#include "lib/pg/fork_failure.h"

enum {
    TURN_MS = 10,
    LOOK_EVERY_MS = 500,
    LOOK_MS = 10000,
    BACK_MS = 20000,
    FULL_MS = 1000,
    HEAR_MS = 2000,
    REST_MS = 5000, /* between two looks that no row waits for: they cost the server something */
    QUESTION_SIZE = 256,
    PIECE_BYTES = 65400 /* a setting is more than its text */
};

enum { MOST_PIECES = 200, MOST_PIECE_BYTES = 64 << 20 };

struct climb {
    const struct ramp_plan *ramp;
    struct storm *storm;
    struct memory_watch watch;
    int64_t patience_ms;       /* without anybody who gets in: the server is full */
    int64_t every_ms;          /* how often to look */
    int64_t look_ns;           /* when the next look is due */
    struct server_memory last; /* of the last look that got in */
    int64_t swapped_in;        /* at the end of the last row; -1: not known */
    uint64_t trip_us;          /* the fastest answer so far; 0: none */
    bool restarted;            /* it runs on after a crash */
    _Atomic int64_t *numbers;
};

static void turn(const struct climb *climb, int64_t until_ns)
{
    storm_turn(climb->storm, until_ns);
    const struct storm_counts *counts = storm_counts(climb->storm);
    atomic_store(&climb->numbers[RAMP_OPEN], (int64_t) counts->open);
    atomic_store(&climb->numbers[RAMP_LOST_SESSIONS], counts->lost);
    atomic_store(&climb->numbers[RAMP_FAILED], counts->failed);
    storm_publish_errors(counts, &climb->numbers[RAMP_FIRST_ERROR]);
    if ((int64_t) counts->open > atomic_load(&climb->numbers[RAMP_REACHED]))
        atomic_store(&climb->numbers[RAMP_REACHED], (int64_t) counts->open);
}

/* --- the server meanwhile -------------------------------------------------------------------- */

static void note(struct climb *climb, const struct server_memory *memory)
{
    climb->restarted = climb->restarted || server_memory_shows_crash(&climb->last, memory);
    climb->last = *memory;
    if (memory->swap_used > atomic_load(&climb->numbers[RAMP_SWAP_MOST]))
        atomic_store(&climb->numbers[RAMP_SWAP_MOST], memory->swap_used);
}

/* A turn in which a child may read the server's memory; true when it is done, also in vain. */
static bool turn_and_look(struct climb *climb, struct memory_sight *ret_sight)
{
    if (deadline_passed(climb->look_ns) && memory_watch_ask(&climb->watch))
        climb->look_ns = deadline_in_ms(climb->every_ms);
    turn(climb, deadline_in_ms(TURN_MS));
    if (!memory_watch_take(&climb->watch, ret_sight))
        return false;
    if (ret_sight->in)
        note(climb, &ret_sight->memory);
    return true;
}

static bool has_error(const struct climb *climb, const char *sqlstate)
{
    const struct storm_counts *counts = storm_counts(climb->storm);

    for (size_t i = 0; i < STORM_ERRORS; i++)
        if (counts->errors[i].count > 0 && strcmp(counts->errors[i].sqlstate, sqlstate) == 0)
            return true;
    return false;
}

/*
 * "Another server process exited abnormally", which 13 says in an immediate shutdown, too; a
 * postmaster that died; or the server was seen before and after.
 */
static bool has_crashed(const struct climb *climb)
{
    return climb->restarted || storm_counts(climb->storm)->orphaned > 0 ||
           (climb->watch.server.database->version >= 14 && has_error(climb, "57P02"));
}

static bool is_refused(const struct climb *climb)
{
    return climb->ramp->until_refused &&
           (has_error(climb, "53200") || has_error(climb, FORK_OUT_OF_MEMORY));
}

/* There is nothing more to climb: the server is down, or nobody knows where it is. */
static bool is_over(const struct climb *climb)
{
    return has_crashed(climb) ||
           2 * storm_counts(climb->storm)->lost > atomic_load(&climb->numbers[RAMP_REACHED]);
}

/* --- rows ------------------------------------------------------------------------------------ */

/* Averages of what is known; a value that nobody knows stays -1. */
struct sums {
    int64_t values[RAMP_COLUMNS], counts[RAMP_COLUMNS];
};

static void add(struct sums *sums, enum ramp_column column, int64_t value)
{
    if (value < 0)
        return;
    sums->values[column] += value;
    sums->counts[column]++;
}

static void add_memory(struct sums *sums, const struct server_memory *memory)
{
    add(sums, RAMP_AVAILABLE, memory->available);
    add(sums, RAMP_SWAP_USED, memory->swap_used);
    add(sums, RAMP_GROUP, memory->group);
    add(sums, RAMP_OWN, memory->own);
    add(sums, RAMP_PAGE_TABLES, memory->page_tables);
    add(sums, RAMP_CONTEXTS, memory->contexts);
    add(sums, RAMP_LOOKS, 1);
}

/* The row is counted when it is whole. */
static void write_row(struct climb *climb, enum ramp_phase phase, int64_t sessions,
                      const struct sums *sums)
{
    int64_t row = atomic_load(&climb->numbers[RAMP_ROWS]);
    const struct histogram *answers = &storm_counts(climb->storm)->answers;
    _Atomic int64_t *cells = &climb->numbers[RAMP_FIRST_ROW + row * RAMP_COLUMNS];
    int64_t swapped_in = climb->last.swapped_in;

    if (row >= RAMP_ROWS_MAX)
        return;
    for (int i = 0; i < RAMP_COLUMNS; i++)
        atomic_store(&cells[i], sums->counts[i] > 0 ? sums->values[i] / sums->counts[i] : -1);
    atomic_store(&cells[RAMP_LOOKS], sums->counts[RAMP_LOOKS]);
    atomic_store(&cells[RAMP_SESSIONS], sessions);
    atomic_store(&cells[RAMP_PHASE], phase);
    if (climb->swapped_in >= 0 && swapped_in >= climb->swapped_in)
        atomic_store(&cells[RAMP_SWAPPED_IN], swapped_in - climb->swapped_in);
    climb->swapped_in = swapped_in;
    atomic_store(&cells[RAMP_P50_US], (int64_t) histogram_percentile(answers, 50));
    atomic_store(&cells[RAMP_P99_US], (int64_t) histogram_percentile(answers, 99));
    atomic_store(&climb->numbers[RAMP_ROWS], row + 1);
}

static void add_trickle(struct sums *sums, int64_t answers, int64_t begun_ns)
{
    int64_t ms = (clock_boot_ns() - begun_ns) / NS_PER_MS;

    add(sums, RAMP_TRICKLE, answers * 1000 * 1000 / (ms > 0 ? ms : 1));
}

/*
 * A connection answers one query per round trip. Near that rate, the latency would be Ordeal's own
 * queue. The time of any query but SELECT 1 is the server's work, and excuses nothing.
 */
static double trickle_rate(struct climb *climb, int64_t sessions)
{
    uint64_t trip_us = histogram_percentile(&storm_counts(climb->storm)->answers, 1);
    _Atomic int64_t *cap = &climb->numbers[RAMP_TRICKLE_CAP];

    if (trip_us > 0 && (climb->trip_us == 0 || trip_us < climb->trip_us))
        climb->trip_us = trip_us;
    if (sessions == 0 || climb->trip_us == 0 || strcmp(climb->ramp->question, "SELECT 1") != 0)
        return climb->ramp->trickle;
    double most = 0.8e6 * (double) sessions / (double) climb->trip_us;
    if (most >= climb->ramp->trickle)
        return climb->ramp->trickle;
    /* of so few queries, the one that is still on its way at the end matters */
    int64_t answered = 1 + (int64_t) (1000 * most * 0.8);
    if (*cap == 0 || answered < *cap)
        *cap = answered;
    return most;
}

/*
 * Hold them, and look at the server meanwhile, at least once; the last average of available memory.
 * When it ends, the row is of the time until then.
 */
static int64_t hold(struct climb *climb, enum ramp_phase phase)
{
    int64_t begun_ns = clock_boot_ns(), until_ns = deadline_in_ms(climb->ramp->hold_ms);
    int64_t patience_ns = until_ns + LOOK_MS * NS_PER_MS;
    int64_t sessions = (int64_t) storm_counts(climb->storm)->open;
    int64_t answers = storm_counts(climb->storm)->trickled;
    struct sums sums = {0};
    struct memory_sight sight;
    bool looked = false;

    climb->look_ns = begun_ns;
    storm_trickle(climb->storm, climb->ramp->question, trickle_rate(climb, sessions));
    while (!deadline_passed(looked ? until_ns : patience_ns)) {
        bool news = turn_and_look(climb, &sight) && sight.begun_ns >= begun_ns;
        if (is_over(climb))
            break;
        looked = looked || news;
        if (news && sight.in)
            add_memory(&sums, &sight.memory);
    }
    if (climb->ramp->trickle > 0 && sessions > 0)
        add_trickle(&sums, storm_counts(climb->storm)->trickled - answers, begun_ns);
    storm_trickle(climb->storm, NULL, 0);
    write_row(climb, phase, sessions, &sums);
    return sums.counts[RAMP_AVAILABLE] > 0
               ? sums.values[RAMP_AVAILABLE] / sums.counts[RAMP_AVAILABLE]
               : INT64_MAX;
}

/* --- steps ----------------------------------------------------------------------------------- */

/* The question, until all were told; false when it is over meanwhile. */
static bool ask_all(const struct climb *climb, const char *question)
{
    storm_ask(climb->storm, question);
    while (storm_asks(climb->storm)) {
        turn(climb, deadline_in_ms(TURN_MS));
        if (is_over(climb))
            return false;
    }
    return true;
}

/* Until all of them are in, have asked, and were told. */
static enum ramp_state step_to(struct climb *climb, size_t sessions)
{
    const struct storm_counts *counts = storm_counts(climb->storm);
    int64_t grown_ns = clock_boot_ns();
    size_t before = counts->open;
    struct memory_sight sight;

    storm_resize(climb->storm, sessions);
    while (counts->open < sessions) {
        turn_and_look(climb, &sight);
        if (is_over(climb))
            return RAMP_LOST;
        if (is_refused(climb))
            return RAMP_REFUSED;
        if (counts->open > before) {
            before = counts->open;
            grown_ns = clock_boot_ns();
        }
        /* when the first is turned away, others are still on their way in */
        int64_t patience_ms = has_error(climb, "53300") ? FULL_MS : climb->patience_ms;
        if (deadline_passed(grown_ns + patience_ms * NS_PER_MS))
            return RAMP_FULL;
    }
    return ask_all(climb, climb->ramp->question) ? RAMP_GROWS : RAMP_LOST;
}

/* As many as got in; the places are theirs, whoever of them has one now. */
static void stop_trying(const struct climb *climb)
{
    const struct storm_counts *counts = storm_counts(climb->storm);
    int64_t patience_ns = deadline_in_ms(BACK_MS);
    size_t sessions = counts->open;

    storm_resize(climb->storm, sessions);
    while (counts->open < sessions && !deadline_passed(patience_ns))
        turn(climb, deadline_in_ms(TURN_MS));
}

static enum ramp_state grow(struct climb *climb)
{
    const struct ramp_plan *ramp = climb->ramp;

    for (size_t sessions = 0; sessions < ramp->most;) {
        sessions = sessions + ramp->step < ramp->most ? sessions + ramp->step : ramp->most;
        enum ramp_state state = step_to(climb, sessions);
        if (state == RAMP_FULL)
            stop_trying(climb);
        if (state == RAMP_REFUSED)
            storm_retire(climb->storm);
        if (state == RAMP_LOST)
            return state;
        int64_t available = hold(climb, RAMP_STEP);
        if (is_over(climb))
            return RAMP_LOST;
        if (is_refused(climb))
            return RAMP_REFUSED;
        if (state == RAMP_FULL)
            return state;
        if (available <= ramp->available_bytes)
            return RAMP_SHORT;
    }
    return RAMP_COMPLETE;
}

/* What the same sessions hold after they were idle, after a small question, and after a large one.
 */
static void do_phases(struct climb *climb)
{
    const struct {
        enum ramp_phase phase;
        const char *question;
    } phases[] = {
        {RAMP_IDLE, NULL}, {RAMP_SELECT, "SELECT 1"}, {RAMP_CATALOG, climb->ramp->catalog}};

    for (size_t i = 0; i < countof(phases); i++) {
        if (!ask_all(climb, phases[i].question))
            return;
        hold(climb, phases[i].phase);
    }
}

static void close_some(struct climb *climb)
{
    size_t open = storm_counts(climb->storm)->open, close = climb->ramp->close;

    storm_resize(climb->storm, open > close ? open - close : 0);
    if (ask_all(climb, climb->ramp->question))
        hold(climb, RAMP_CLOSED);
}

/*
 * A crash would have ended all sessions, so a server that refused memory gets it back as well. It
 * has stayed up if it then still has the checkpointer that it had `before` the first step.
 */
static enum ramp_state release(struct climb *climb, const struct server_memory *before)
{
    int64_t begun_ns = clock_boot_ns();
    struct memory_sight sight;

    storm_resize(climb->storm, 0);
    while (!has_crashed(climb)) {
        if (!turn_and_look(climb, &sight) || !sight.in || sight.begun_ns < begun_ns)
            continue;
        if (server_memory_shows_crash(before, &sight.memory))
            break;
        return sight.memory.checkpointer_us == before->checkpointer_us ? RAMP_REFUSED : RAMP_LOST;
    }
    return RAMP_CRASHED;
}

/*
 * Nobody comes back to a server that crashed. The proof of that may come late, and all who were
 * there hear how it ended, unless it never says a word.
 */
[[noreturn]] static void stay(struct climb *climb, enum ramp_state state)
{
    struct memory_sight sight;
    int64_t leave_ns = INT64_MAX;

    for (;;) {
        if (state != RAMP_CRASHED && has_crashed(climb))
            state = RAMP_CRASHED;
        if (state >= RAMP_LOST && leave_ns == INT64_MAX) {
            storm_retire(climb->storm);
            leave_ns = deadline_in_ms(HEAR_MS);
        }
        if (deadline_passed(leave_ns))
            storm_resize(climb->storm, 0);
        atomic_store(&climb->numbers[RAMP_STATE], state);
        climb->every_ms = state == RAMP_LOST ? LOOK_EVERY_MS : REST_MS;
        turn_and_look(climb, &sight);
    }
}

/* --- all of it ------------------------------------------------------------------------------- */

/*
 * What a session keeps as its own, as one does whose caches and prepared statements have grown:
 * settings of at least 65,000 characters, pieces that leave no holes. NULL: the server's memory is
 * not known.
 */
static const char *heavy_question(struct climb *climb, char text[QUESTION_SIZE])
{
    struct server_watch server = climb->watch.server;
    struct server_memory memory;

    if (!server_memory_read(&server, deadline_in_ms(LOOK_MS), &memory) || memory.limit < 0)
        return NULL;
    double share = climb->ramp->fill * (double) memory.limit / (double) climb->ramp->most;
    /* up to version 15, the server sorts all settings again for each new one */
    double piece = fmin(fmax(PIECE_BYTES, share / MOST_PIECES), MOST_PIECE_BYTES);
    snprintf(text, QUESTION_SIZE,
             "SELECT sum(octet_length(set_config('ordeal.held' || g, repeat('x', %.0f), false)))"
             " FROM generate_series(1, %.0f) g",
             piece, share / piece);
    return text;
}

int ramp_climb(const struct ramp_plan *ramp, const struct storm_plan *plan,
               const struct storm_target *target, _Atomic int64_t *numbers)
{
    struct climb climb = {
        .ramp = ramp,
        .watch.server = {.database = target->database, .application = target->application},
        .last.swapped_in = -1,
        .swapped_in = -1,
        .patience_ms = plan->timeout_ms,
        .every_ms = LOOK_EVERY_MS,
        .numbers = numbers};
    struct storm_plan own = *plan;
    char question[QUESTION_SIZE];

    signal(SIGPIPE, SIG_IGN);
    atomic_store(&numbers[RAMP_SWAP_FIRST], -1);
    atomic_store(&numbers[RAMP_SWAP_MOST], -1);
    if (ramp->fill > 0)
        own.sql = heavy_question(&climb, question);
    if (own.sql == NULL || memory_watch_start(&climb.watch, NULL) != STATUS_OK ||
        storm_new(&own, &climb.storm, NULL) != STATUS_OK)
        return 1;
    hold(&climb, RAMP_BEFORE);
    atomic_store(&numbers[RAMP_SWAP_FIRST], atomic_load(&numbers[RAMP_SWAP_MOST]));
    atomic_store(&numbers[RAMP_STATE], RAMP_GROWS);
    const struct server_memory before = climb.last;
    enum ramp_state state = grow(&climb);
    if (is_refused(&climb))
        stay(&climb, release(&climb, &before));
    if (state != RAMP_LOST && ramp->catalog != NULL)
        do_phases(&climb);
    if (state != RAMP_LOST && ramp->close > 0 && !is_over(&climb))
        close_some(&climb);
    stay(&climb, is_over(&climb) ? RAMP_LOST : state);
}

/* SPDX-License-Identifier: MIT */
/* One client of a storm: it connects, asks, and stays or leaves. */
#include <errno.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#include "faults/connections/storm_inside.h"
#include "lib/base/clock.h"
#include "lib/pg/fork_failure.h"
#include "lib/pg/pg_session.h"

/* --- counting -------------------------------------------------------------------------------- */

static void count_error(struct storm_counts *counts, const struct wire_failure *failure)
{
    size_t i = 0;

    for (; i + 1 < STORM_ERRORS && counts->errors[i].count > 0; i++)
        if (counts->errors[i].phase == failure->phase &&
            counts->errors[i].errnum == failure->errnum &&
            strcmp(counts->errors[i].sqlstate, failure->sqlstate) == 0)
            break;
    if (i + 1 < STORM_ERRORS && counts->errors[i].count == 0) {
        counts->errors[i].phase = failure->phase;
        counts->errors[i].errnum = failure->errnum;
        memcpy(counts->errors[i].sqlstate, failure->sqlstate, SQLSTATE_SIZE);
        memcpy(counts->errors[i].text, failure->text, sizeof counts->errors[i].text);
    }
    counts->errors[i].count++;
}

/* The error in the last answer; its sqlstate is empty if there was none. */
static struct wire_failure refusal_of(const struct seat *seat)
{
    const struct wire_answer *answer = wire_answer(seat->wire);
    struct wire_failure refused = {.phase = WIRE_SESSION};

    memcpy(refused.sqlstate, answer->sqlstate, SQLSTATE_SIZE);
    memcpy(refused.text, answer->message, sizeof refused.text);
    return refused;
}

static bool is_in_session(const struct seat *seat)
{
    return seat->stage == HELD || seat->stage == AGAIN || seat->stage == WORKING;
}

static void leave_session(struct storm *storm, const struct seat *seat)
{
    storm->counts.open -= is_in_session(seat);
    storm->counts.asking -= seat->stage == AGAIN;
    storm->counts.stalled -= seat->stalled;
}

static void note_most(struct storm_counts *counts)
{
    if (counts->open + counts->stalled <= counts->most)
        return;
    counts->most = counts->open + counts->stalled;
    counts->most_ns = clock_boot_ns();
}

static void enter_session(struct storm *storm)
{
    struct storm_counts *counts = &storm->counts;

    counts->open++;
    note_most(counts);
    if (storm->lost_ns == 0 || (counts->open < storm->before && counts->open < storm->wanted))
        return;
    int64_t back_us = (clock_boot_ns() - storm->lost_ns) / 1000;
    counts->back_us = MAX(back_us, counts->back_us);
    storm->lost_ns = 0;
}

static int64_t waited_us(const struct seat *seat)
{
    int64_t waited_ns = clock_boot_ns() - seat->since_ns;

    return waited_ns > 0 ? waited_ns / 1000 : 0;
}

/* --- the end of a connection ----------------------------------------------------------------- */

/* It has no connection any more. */
void storm_be_done(struct storm *storm, struct seat *seat)
{
    bool on_schedule = storm->plan->rate > 0 && storm->plan->kind == STORM_RECONNECT;

    if (!storm_wants(storm, seat))
        seat->stage = FREE;
    else if (seat->sequel != NEXT_HOST && on_schedule) {
        seat->stage = FREE;
        storm_push(&storm->free, seat);
    } else
        storm_enqueue(storm, seat, seat->sequel == NEXT_PAUSED ? storm->plan->retry_ms : 0);
}

/* What still comes is of no interest, but its end is. */
void storm_await_end(struct storm *storm, struct seat *seat)
{
    char rest[512];
    ssize_t count;

    while ((count = recv(seat->parting, rest, sizeof rest, 0)) > 0)
        continue;
    if (count < 0 && (errno == EAGAIN || errno == EINTR))
        return;
    close(seat->parting);
    storm_be_done(storm, seat);
}

void storm_part(struct storm *storm, struct seat *seat, enum sequel sequel)
{
    leave_session(storm, seat);
    seat->stalled = false;
    seat->sequel = sequel;
    seat->parting = wire_part(seat->wire);
    seat->wire = NULL;
    seat->stage = PARTING;
    seat->begun_ns = clock_boot_ns();
    if (seat->parting >= 0)
        storm_await_end(storm, seat);
    else
        storm_be_done(storm, seat);
}

/* Closed at once: nobody is there who would close first. */
static void drop(struct storm *storm, struct seat *seat, enum sequel sequel)
{
    leave_session(storm, seat);
    seat->stalled = false;
    seat->sequel = sequel;
    wire_free(seat->wire);
    seat->wire = NULL;
    storm_be_done(storm, seat);
}

/* --- failures -------------------------------------------------------------------------------- */

static bool is_out_of_ports(int errnum)
{
    return errnum == EADDRNOTAVAIL || errnum == EADDRINUSE;
}

static bool is_starved(int errnum)
{
    return is_out_of_ports(errnum) || errnum == EMFILE || errnum == ENFILE || errnum == ENOBUFS ||
           errnum == ENOMEM;
}

/* The next host; unless somebody has found the right one meanwhile. */
static void look_elsewhere(const struct storm *storm, struct seat *seat)
{
    wire_client_suspect(storm->client);
    seat->tries = storm->host == seat->base ? seat->tries + 1 : 0;
}

/*
 * Shutting down, starting up, or not there: another one may be the primary now. Class 08 is what a
 * pooler says when it does not get to its server.
 */
static bool is_elsewhere(const struct wire_failure *failure)
{
    return failure->sqlstate[0] == '\0' || strncmp(failure->sqlstate, "57P", 3) == 0 ||
           strncmp(failure->sqlstate, "08", 2) == 0 || fork_failure_text(failure->sqlstate) != NULL;
}

static void count_lost(struct storm *storm, const struct wire_failure *failure)
{
    storm->counts.lost++;
    storm->counts.orphaned += failure->orphaned;
    if (storm->lost_ns != 0)
        return;
    storm->lost_ns = clock_boot_ns();
    storm->before = storm->counts.open; /* it still counts itself */
}

static void count_failed(struct storm_counts *counts, const struct wire_failure *failure)
{
    counts->failed++;
    counts->refused += failure->sqlstate[0] != '\0' && failure->phase != WIRE_SESSION;
    if (strcmp(failure->sqlstate, "53300") == 0)
        counts->full_ns = clock_boot_ns();
}

void storm_fail(struct storm *storm, struct seat *seat, const struct wire_failure *failure)
{
    bool in_session = is_in_session(seat);

    count_error(&storm->counts, failure);
    if (in_session)
        count_lost(storm, failure);
    else
        count_failed(&storm->counts, failure);
    if (is_starved(failure->errnum))
        storm->counts.starved++;
    else if (is_elsewhere(failure))
        look_elsewhere(storm, seat);
    else if (strncmp(failure->sqlstate, "28", 2) == 0)
        wire_client_suspect(storm->client);
    enum sequel sequel = in_session ? NEXT_TURN : NEXT_PAUSED;
    bool keeps_slot = storm->plan->login.url != NULL && failure->phase != WIRE_CONNECT;
    if (keeps_slot && failure->phase < WIRE_START) /* too early for a Terminate message */
        shutdown(wire_fd(seat->wire), SHUT_WR);
    if (failure->errnum != 0 && !keeps_slot)
        drop(storm, seat, sequel);
    else
        storm_part(storm, seat, sequel);
}

void storm_move(struct storm *storm, size_t host)
{
    const struct wire_failure left = {.phase = WIRE_SESSION, .errnum = ECONNABORTED};

    storm->host = host;
    for (struct seat *seat = storm->seats; seat < storm->seats + storm->plan->clients; seat++) {
        if (seat->wire != NULL && seat->host != host)
            storm_fail(storm, seat, &left);
        seat->tries = 0;
    }
}

/* --- a client -------------------------------------------------------------------------------- */

/* True when it goes on at once. */
static bool be_let_in(struct storm *storm, struct seat *seat)
{
    bool wants_primary = storm->plan->host_count > 1 || storm->plan->routed;
    bool asked = seat->stage == CHECKING;

    if (wants_primary && storm->plan->asks_role && !asked) {
        wire_query(seat->wire, PG_READ_COMMITTED "SELECT pg_catalog.pg_is_in_recovery()");
        seat->stage = CHECKING;
        return true;
    }
    if (wants_primary &&
        (asked ? wire_answer(seat->wire)->first[0] == 't' : wire_on_standby(seat->wire))) {
        storm->counts.elsewhere++;
        look_elsewhere(storm, seat);
        /* after a whole round without a primary there is nothing to hurry for */
        bool round = seat->tries > 0 && seat->tries % storm->plan->host_count == 0;
        storm_part(storm, seat, round ? NEXT_PAUSED : NEXT_HOST);
        return false;
    }
    storm->host = seat->host;
    seat->tries = 0;
    wire_query(seat->wire, storm->first_sql);
    seat->stage = ASKING;
    return true;
}

/* --- work ------------------------------------------------------------------------------------ */

static const struct storm_work *work_of(const struct storm *storm, const struct seat *seat)
{
    const struct storm_work *work = storm->plan->works;

    for (size_t at = (size_t) (seat - storm->seats); at >= work->clients; work++)
        at -= work->clients;
    return work;
}

/* True when it has something to say. */
static bool go_to_work(struct storm *storm, struct seat *seat)
{
    if (storm->plan->kind != STORM_WORK || seat->stage != HELD)
        return false;
    const struct storm_work *work = work_of(storm, seat);
    bool second = work->then != NULL && seat->worked % 2 == 1;
    seat->stage = WORKING;
    seat->since_ns = clock_boot_ns();
    wire_query(seat->wire, second ? work->then : work->sql);
    return true;
}

/* After an error it may be in any state: a new session is in none. */
static void take_work_answer(struct storm *storm, struct seat *seat)
{
    struct wire_failure refused = refusal_of(seat);

    if (refused.sqlstate[0] == '\0') {
        if (work_of(storm, seat) == storm->plan->works)
            histogram_record(&storm->counts.answers, (uint64_t) waited_us(seat));
        seat->worked++;
        seat->stage = HELD;
        return;
    }
    count_error(&storm->counts, &refused);
    storm->counts.spoiled++;
    storm_part(storm, seat, NEXT_PAUSED);
}

/* --- answers --------------------------------------------------------------------------------- */

static void take_first_answer(struct storm *storm, struct seat *seat)
{
    struct wire_failure refused = refusal_of(seat);
    uint64_t waited = (uint64_t) waited_us(seat);

    if (refused.sqlstate[0] != '\0') {
        count_error(&storm->counts, &refused);
        storm->counts.failed++;
        storm_part(storm, seat, NEXT_PAUSED);
        return;
    }
    storm->counts.done++;
    histogram_record(&storm->counts.latency, waited);
    if (waited > storm->counts.slowest_us)
        storm->counts.slowest_us = waited;
    if (storm->plan->kind == STORM_RECONNECT || !storm_wants(storm, seat)) {
        storm_part(storm, seat, NEXT_TURN);
        return;
    }
    seat->stage = HELD;
    enter_session(storm);
}

static void take_later_answer(struct storm *storm, struct seat *seat)
{
    struct wire_failure refused = refusal_of(seat);

    if (refused.sqlstate[0] != '\0')
        count_error(&storm->counts, &refused);
    else {
        histogram_record(&storm->counts.answers, (uint64_t) waited_us(seat));
        storm->counts.trickled += seat->trickles;
    }
    seat->stage = HELD;
    storm->counts.asking--;
}

static void note_stall(struct storm *storm, struct seat *seat)
{
    if (storm->plan->kind != STORM_HALF_DONE || seat->stalled ||
        wire_reached(seat->wire) != WIRE_AUTHENTICATE)
        return;
    seat->stalled = true;
    storm->counts.stalled++;
    note_most(&storm->counts);
}

void storm_serve(struct storm *storm, struct seat *seat)
{
    for (;;) {
        enum wire_state state = wire_advance(seat->wire);
        if (state == WIRE_FAILED) {
            struct wire_failure failure = *wire_failure(seat->wire);
            storm_fail(storm, seat, &failure);
            return;
        }
        if (state == WIRE_OPENING)
            note_stall(storm, seat);
        if (state == WIRE_READY && (seat->stage == OPENING || seat->stage == CHECKING)) {
            if (be_let_in(storm, seat))
                continue; /* the question goes out */
            return;
        }
        if (state != WIRE_READY)
            return;
        if (seat->stage == ASKING)
            take_first_answer(storm, seat);
        else if (seat->stage == AGAIN)
            take_later_answer(storm, seat);
        else if (seat->stage == WORKING)
            take_work_answer(storm, seat);
        if (!go_to_work(storm, seat))
            return;
    }
}

/* The ports of an address may be used up, and those of the others not. */
static struct wire *open_wire(struct storm *storm, const struct sockaddr_storage *server)
{
    for (size_t tried = 1;; tried++) {
        struct wire *wire = wire_open(storm->client, server,
                                      storm->source > 0 ? &storm->sources[storm->source] : NULL);
        if (!is_out_of_ports(wire_failure(wire)->errnum))
            return wire;
        if (storm->source_count == 0)
            storm->source_count = storm_sources(server, storm->sources, STORM_SOURCES_MAX);
        if (tried >= storm->source_count)
            return wire;
        wire_free(wire);
        storm->source = (storm->source + 1) % storm->source_count;
    }
}

void storm_begin(struct storm *storm, struct seat *seat, int64_t since_ns)
{
    seat->stage = OPENING;
    seat->since_ns = since_ns;
    seat->begun_ns = clock_boot_ns();
    if (seat->base != storm->host) /* somebody has found another one: it tries that first */
        seat->tries = 0;
    seat->base = storm->host;
    seat->host = (storm->host + seat->tries) % storm->plan->host_count;
    seat->wire = storm->plan->login.url != NULL ? wire_open(storm->client, NULL, NULL)
                                                : open_wire(storm, &storm->plan->hosts[seat->host]);
    storm->counts.started++;
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                                .data.ptr = seat};
    if (wire_fd(seat->wire) >= 0)
        epoll_ctl(storm->epoll, EPOLL_CTL_ADD, wire_fd(seat->wire), &event);
    storm_serve(storm, seat);
}

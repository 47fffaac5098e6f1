/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/resource.h>
#include <sys/timerfd.h>
#include <unistd.h>

#include "faults/connections/storm_inside.h"
#include "lib/base/clock.h"

enum {
    EVENTS = 256,
    STARTS_AT_ONCE = 64, /* then whoever got an answer comes first */
    ASK_AT_ONCE = 16,
    OTHER_FILES = 64,
    LOOK_MS = 100, /* how often somebody who waits for too long is looked for */
};

#define BEGIN_TRANSACTION "BEGIN ISOLATION LEVEL REPEATABLE READ; "

/* --- queues ---------------------------------------------------------------------------------- */

void storm_push(struct queue *queue, struct seat *seat)
{
    seat->next = NULL;
    if (queue->first == NULL)
        queue->first = seat;
    else
        queue->last->next = seat;
    queue->last = seat;
}

static struct seat *storm_pop(struct queue *queue)
{
    struct seat *seat = queue->first;

    if (seat != NULL)
        queue->first = seat->next;
    return seat;
}

bool storm_wants(const struct storm *storm, const struct seat *seat)
{
    return (size_t) (seat - storm->seats) < storm->wanted;
}

/* Pauses are all as long, so that whoever comes last is due last. */
void storm_enqueue(struct storm *storm, struct seat *seat, int64_t pause_ms)
{
    seat->stage = WAITING;
    seat->due_ns = clock_boot_ns() + pause_ms * NS_PER_MS;
    storm_push(pause_ms == 0 ? &storm->ready : &storm->waiting, seat);
}

static struct seat *pop_due(struct storm *storm, int64_t now_ns)
{
    if (storm->ready.first != NULL)
        return storm_pop(&storm->ready);
    return storm->waiting.first != NULL && storm->waiting.first->due_ns <= now_ns
               ? storm_pop(&storm->waiting)
               : NULL;
}

/* --- questions to all ------------------------------------------------------------------------ */

static void ask(struct storm *storm, struct seat *seat, const char *sql, int64_t since_ns)
{
    seat->stage = AGAIN;
    seat->since_ns = since_ns;
    seat->begun_ns = clock_boot_ns();
    storm->counts.asking++;
    wire_query(seat->wire, sql);
    storm_serve(storm, seat);
}

/* A few at a time: it is their memory that matters, and a latency that is not our own queue. */
static void ask_more(struct storm *storm)
{
    while (storm->question != NULL && storm->counts.asking < ASK_AT_ONCE) {
        if (storm->asked == storm->wanted) {
            storm->question = NULL;
            return;
        }
        struct seat *seat = &storm->seats[storm->asked++];
        seat->trickles = false;
        if (seat->stage == HELD)
            ask(storm, seat, storm->question, clock_boot_ns());
    }
}

static bool is_anybody_idle(const struct storm *storm)
{
    return storm->counts.open > storm->counts.asking;
}

/* The next one, after whoever was asked last. */
static struct seat *next_idle(struct storm *storm)
{
    for (size_t i = 0; i < storm->wanted && is_anybody_idle(storm); i++) {
        storm->dropped = (storm->dropped + 1) % storm->wanted;
        if (storm->seats[storm->dropped].stage == HELD)
            return &storm->seats[storm->dropped];
    }
    return NULL;
}

static void ask_trickle(struct storm *storm, int64_t now_ns)
{
    struct seat *seat;

    while (storm->drop != NULL && storm->drop_ns <= now_ns && (seat = next_idle(storm)) != NULL) {
        seat->trickles = true;
        ask(storm, seat, storm->drop, storm->drop_ns);
        storm->drop_ns += storm->drop_every_ns;
    }
}

void storm_trickle(struct storm *storm, const char *sql, double rate)
{
    storm->drop = rate > 0 ? sql : NULL;
    storm->drop_every_ns = rate > 0 ? (int64_t) ((double) NS_PER_SECOND / rate) : 0;
    storm->drop_ns = clock_boot_ns() + storm->drop_every_ns;
}

void storm_ask(struct storm *storm, const char *sql)
{
    storm->question = sql;
    storm->asked = 0;
    memset(&storm->counts.answers, 0, sizeof storm->counts.answers);
}

bool storm_asks(const struct storm *storm)
{
    return storm->question != NULL || storm->counts.asking > 0;
}

/* --- time ------------------------------------------------------------------------------------ */

/* Who waits for too long gives up, but not who makes the server wait. */
static void look(struct storm *storm, int64_t now_ns)
{
    int64_t patience_ns = storm->plan->timeout_ms * NS_PER_MS;
    const struct wire_failure late = {.phase = WIRE_SESSION, .errnum = ETIMEDOUT};

    storm->looks++;
    for (size_t i = 0; i < storm->plan->clients; i++) {
        struct seat *seat = &storm->seats[i];
        bool rests = seat->stage == FREE || seat->stage == WAITING || seat->stage == HELD ||
                     seat->stage == WORKING;
        bool is_due = seat->stage == WAITING && seat->due_ns <= now_ns;
        storm->at_work += is_due || (!rests && !seat->stalled);
        if (rests || seat->stalled || now_ns - seat->begun_ns < patience_ns)
            continue;
        if (seat->stage == PARTING && storm->plan->login.url != NULL)
            continue;
        if (seat->stage == PARTING) {
            close(seat->parting);
            storm_be_done(storm, seat);
            continue;
        }
        struct wire_failure failure = late;
        if (seat->stage == OPENING)
            failure.phase = wire_reached(seat->wire);
        storm_fail(storm, seat, &failure);
    }
}

/* An open loop owes its starts also while nobody is free. */
static void start_scheduled(struct storm *storm, int64_t now_ns)
{
    int64_t interval_ns = (int64_t) ((double) NS_PER_SECOND / storm->plan->rate);

    for (int i = 0; i < STARTS_AT_ONCE && storm->start_ns <= now_ns; i++) {
        struct seat *seat = storm_pop(&storm->free);
        if (seat == NULL)
            break;
        wire_client_refresh(storm->client);
        storm_begin(storm, seat, storm->start_ns);
        storm->start_ns += interval_ns > 0 ? interval_ns : 1;
    }
    storm->counts.behind = storm->free.first == NULL && storm->start_ns < now_ns && interval_ns > 0
                               ? (now_ns - storm->start_ns) / interval_ns
                               : 0;
}

static void start_waiting(struct storm *storm, int64_t now_ns)
{
    struct seat *seat;

    for (int i = 0; i < STARTS_AT_ONCE && (seat = pop_due(storm, now_ns)) != NULL; i++)
        if (storm_wants(storm, seat)) {
            storm->served++;
            wire_client_refresh(storm->client);
            storm_begin(storm, seat, seat->sequel == NEXT_HOST ? seat->since_ns : clock_boot_ns());
        } else
            seat->stage = FREE;
}

/* An armed clock that rings too early costs one turn; so it is set only to ring earlier. */
static void set_clock(struct storm *storm, int64_t until_ns)
{
    int64_t next_ns = MIN(until_ns, storm->look_ns);

    if (storm->ready.first != NULL)
        next_ns = 1; /* at once; 0 would disarm the clock */
    else if (storm->waiting.first != NULL)
        next_ns = MIN(next_ns, storm->waiting.first->due_ns);
    if (storm->plan->rate > 0 && storm->free.first != NULL)
        next_ns = MIN(next_ns, storm->start_ns);
    if (storm->drop != NULL && is_anybody_idle(storm))
        next_ns = MIN(next_ns, storm->drop_ns);
    if (next_ns >= storm->clock_ns && storm->clock_ns > clock_boot_ns())
        return;
    struct itimerspec when = {
        .it_value = {.tv_sec = next_ns / NS_PER_SECOND, .tv_nsec = next_ns % NS_PER_SECOND}};
    storm->clock_ns = next_ns;
    timerfd_settime(storm->clock, TFD_TIMER_ABSTIME, &when, NULL);
}

void storm_turn(struct storm *storm, int64_t until_ns)
{
    struct epoll_event events[EVENTS];
    int64_t now_ns;

    while ((now_ns = clock_boot_ns()) < until_ns) {
        start_waiting(storm, now_ns);
        if (storm->plan->rate > 0)
            start_scheduled(storm, now_ns);
        if (now_ns >= storm->look_ns) {
            look(storm, clock_boot_ns()); /* those who failed just now are due again */
            storm->look_ns = now_ns + LOOK_MS * NS_PER_MS;
        }
        ask_more(storm);
        ask_trickle(storm, now_ns);
        set_clock(storm, until_ns);
        int count = epoll_wait(storm->epoll, events, EVENTS, -1);
        storm->turns++;
        for (int i = 0; i < count; i++) {
            struct seat *seat = events[i].data.ptr;
            if (seat == NULL) /* the clock */
                continue;
            storm->served++;
            if (seat->stage == PARTING)
                storm_await_end(storm, seat);
            else if (seat->wire != NULL)
                storm_serve(storm, seat);
        }
    }
}

/* --- a storm --------------------------------------------------------------------------------- */

const struct storm_counts *storm_counts(const struct storm *storm)
{
    return &storm->counts;
}

int64_t storm_worked(const struct storm *storm, size_t work)
{
    size_t from = 0;
    int64_t worked = 0;

    for (size_t i = 0; i < work; i++)
        from += storm->plan->works[i].clients;
    for (size_t i = from; i < from + storm->plan->works[work].clients; i++)
        worked += storm->seats[i].worked;
    return worked;
}

double storm_queue(const struct storm *storm)
{
    if (storm->turns == 0 || storm->at_work == 0)
        return 0;
    double served = (double) storm->served / (double) storm->turns;
    double queue = served * (double) storm->looks / (double) storm->at_work;
    return queue < 1 ? queue : 1;
}

void storm_resize(struct storm *storm, size_t clients)
{
    size_t before = storm->wanted;

    storm->wanted = MIN(clients, storm->plan->clients);
    for (size_t i = before; i < storm->wanted; i++)
        if (storm->seats[i].stage == FREE)
            storm_enqueue(storm, &storm->seats[i], 0);
    for (size_t i = storm->wanted; i < storm->plan->clients; i++)
        if (storm->seats[i].wire != NULL)
            storm_part(storm, &storm->seats[i], NEXT_TURN);
}

void storm_retire(struct storm *storm)
{
    storm->wanted = 0;
}

enum status storm_can_open(size_t clients, struct error *err)
{
    struct rlimit files;
    rlim_t needed = clients + OTHER_FILES;

    if (getrlimit(RLIMIT_NOFILE, &files) != 0)
        return error_system(err, "could not read the limit of open files");
    if (files.rlim_max >= needed)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED,
              "%zu connections need as many open files, but the limit is %llu", clients,
              (unsigned long long) files.rlim_max);
    error_hint(err, "Raise the agent's limit (LimitNOFILE of its service), or use fewer clients.");
    return STATUS_UNSUPPORTED;
}

static enum status raise_files(size_t clients, struct error *err)
{
    struct rlimit files;

    TRY(storm_can_open(clients, err));
    if (getrlimit(RLIMIT_NOFILE, &files) != 0)
        return STATUS_OK;
    if (files.rlim_cur < clients + OTHER_FILES)
        files.rlim_cur = clients + OTHER_FILES;
    return setrlimit(RLIMIT_NOFILE, &files) == 0
               ? STATUS_OK
               : error_system(err, "could not raise the limit of open files");
}

static enum status open_events(struct storm *storm, struct error *err)
{
    struct epoll_event event = {.events = EPOLLIN | EPOLLET};

    storm->epoll = epoll_create1(EPOLL_CLOEXEC);
    storm->clock = timerfd_create(CLOCK_BOOTTIME, TFD_NONBLOCK | TFD_CLOEXEC);
    if (storm->epoll < 0 || storm->clock < 0 ||
        epoll_ctl(storm->epoll, EPOLL_CTL_ADD, storm->clock, &event) != 0)
        return error_system(err, "could not create the event queue for the clients");
    return STATUS_OK;
}

static void seat_all(struct storm *storm)
{
    storm->start_ns = storm->look_ns = clock_boot_ns();
    if (storm->plan->rate <= 0) {
        storm_resize(storm, storm->plan->empty ? 0 : storm->plan->clients);
        return;
    }
    storm->wanted = storm->plan->clients;
    for (size_t i = 0; i < storm->plan->clients; i++)
        storm_push(&storm->free, &storm->seats[i]);
}

enum status storm_new(const struct storm_plan *plan, struct storm **ret_storm, struct error *err)
{
    struct storm *storm = calloc(1, sizeof *storm);
    struct wire_login login = plan->login;

    if (storm == NULL || (storm->seats = calloc(plan->clients, sizeof *storm->seats)) == NULL)
        abort();
    storm->plan = plan;
    storm->epoll = storm->clock = -1;
    login.mute = plan->kind == STORM_HALF_DONE;
    enum status status = raise_files(plan->clients, err);
    bool stays = plan->kind == STORM_IN_TRANSACTION;
    int length = snprintf(storm->first_sql, SQL_SIZE, "%s%s%s",
                          stays && plan->local_settings != NULL ? plan->local_settings : "",
                          stays ? BEGIN_TRANSACTION : "", plan->sql);
    if (status == STATUS_OK && length >= SQL_SIZE)
        status = error_set(err, STATUS_INVALID, "the query is too long");
    if (status == STATUS_OK)
        status = wire_client_new(&login, &storm->client, err);
    if (status == STATUS_OK)
        status = open_events(storm, err);
    if (status != STATUS_OK) {
        storm_free(storm);
        return status;
    }
    seat_all(storm);
    *ret_storm = storm;
    return STATUS_OK;
}

void storm_free(struct storm *storm)
{
    if (storm == NULL)
        return;
    for (size_t i = 0; i < storm->plan->clients; i++) {
        wire_free(storm->seats[i].wire);
        if (storm->seats[i].stage == PARTING)
            close(storm->seats[i].parting);
    }
    wire_client_free(storm->client);
    if (storm->epoll >= 0)
        close(storm->epoll);
    if (storm->clock >= 0)
        close(storm->clock);
    free(storm->seats);
    free(storm);
}

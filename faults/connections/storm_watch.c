/* SPDX-License-Identifier: MIT */
#include "faults/connections/storm_watch.h"

#include <signal.h>

#include "lib/base/clock.h"
#include "lib/os/title.h"

enum {
    LOOK_EVERY_MS = 500,
    PROXY_FULL_LOOKS = 4, /* in a row */
    LOOK_MS = 10000       /* an administrator who waits for longer has not got in */
};

/* --- what a connection costs ----------------------------------------------------------------- */

struct storm_cost storm_cost(const struct storm_moment *first, const struct storm_moment *now,
                             bool pooled)
{
    int64_t connections = now->connections - first->connections;
    int64_t begun = now->look.begun - first->look.begun;
    int64_t ended_us = now->look.ended_us - first->look.ended_us;
    int64_t pooled_us = now->look.pooled_us - first->look.pooled_us;

    if (begun < 0 || ended_us < 0)
        return (struct storm_cost){.cpu_us = -1};
    if (now->look.begun < 0)
        return (struct storm_cost){ended_us + pooled_us, connections, true};
    /* with fewer sessions than connections somebody between them keeps his own */
    if (pooled && begun < connections)
        return (struct storm_cost){pooled_us, connections, false};
    return (struct storm_cost){ended_us, begun + now->uncounted - first->uncounted, false};
}

static void tell_cost(struct storm_moment *first, const struct storm_moment *now, bool pooled,
                      _Atomic int64_t *numbers)
{
    if (now->look.ended_us < 0 || now->look.pooled_us < 0)
        return;
    struct storm_cost cost = {.cpu_us = -1};
    if (first->look.ended_us >= 0 && first->look.host == now->look.host)
        cost = storm_cost(first, now, pooled);
    if (cost.cpu_us < 0) {
        *first = *now;
        return;
    }
    atomic_store(&numbers[STORM_SERVER_US], cost.cpu_us);
    atomic_store(&numbers[STORM_SERVER_CONNECTIONS], cost.connections);
    atomic_store(&numbers[STORM_SERVER_SHARED], cost.shared);
    atomic_store(&numbers[STORM_UNPOOLED], !pooled || (now->connections > first->connections &&
                                                       now->look.begun - first->look.begun >=
                                                           now->connections - first->connections));
}

/* --- who else gets in ------------------------------------------------------------------------ */

/* Three numbers of each: how often he got in, how often he did not, and the slowest of them. */
static void tell_login(const struct server_look *look, _Atomic int64_t *numbers)
{
    atomic_fetch_add(&numbers[look->in ? 0 : 1], 1);
    if (look->in && look->login_us > atomic_load(&numbers[2]))
        atomic_store(&numbers[2], look->login_us);
}

/* Whom no rule of the server lets in from here proves nothing, and is not tried again. */
static void replicate(struct server_watch *watch, _Atomic int64_t *numbers)
{
    struct server_look look;

    if (watch->database->replication.user == NULL ||
        atomic_load(&numbers[STORM_REPLICATION_BARRED]))
        return;
    PQfinish(server_enter(watch, deadline_in_ms(LOOK_MS), &look));
    if (look.barred && atomic_load(&numbers[STORM_REPLICATION_LOGINS]) == 0)
        atomic_store(&numbers[STORM_REPLICATION_BARRED], 1);
    else
        tell_login(&look, &numbers[STORM_REPLICATION_LOGINS]);
}

/*
 * A proxy at its connection limit lets clients wait, without an error. `done` is the number of
 * completed logins at the previous call.
 */
static bool logins_wait_outside(const struct server_look *look, _Atomic int64_t *numbers,
                                int64_t *done)
{
    int64_t before = *done, open = atomic_load(&numbers[STORM_OPEN]);

    *done = atomic_load(&numbers[STORM_DONE]);
    return *done == before && open > 0 && look->sessions == open &&
           atomic_load(&numbers[STORM_REFUSED]) == 0 &&
           atomic_load(&numbers[STORM_STARTED]) > *done + atomic_load(&numbers[STORM_ELSEWHERE]);
}

int storm_watch(void *argument)
{
    const struct storm_watching *watching = argument;
    const struct storm_target *target = watching->target;
    _Atomic int64_t *numbers = watching->numbers;
    struct server_watch admin = {
        .database = target->database, .application = target->application, .pooled = target->pooled};
    struct server_watch replica = {.database = target->database, .replicates = true};
    struct storm_moment first = {.look.ended_us = -1}, now;
    int64_t settled_ns = deadline_in_ms(LOOK_EVERY_MS), done = 0, waiting = 0;

    signal(SIGPIPE, SIG_IGN);
    title_set("ordeal storm, watching");
    for (;;) {
        int64_t next_ns = deadline_in_ms(LOOK_EVERY_MS);
        server_look(&admin, deadline_in_ms(LOOK_MS), &now.look);
        now.connections = atomic_load(&numbers[STORM_DONE]) + atomic_load(&numbers[STORM_FAILED]);
        now.uncounted =
            atomic_load(&numbers[STORM_REFUSED]) + atomic_load(&numbers[STORM_REPLICATION_LOGINS]);
        tell_login(&now.look, &numbers[STORM_LOGINS]);
        atomic_store(&numbers[STORM_SESSIONS], now.look.sessions);
        waiting = logins_wait_outside(&now.look, numbers, &done) ? waiting + 1 : 0;
        atomic_store(&numbers[STORM_PROXY_FULL],
                     target->address != NULL && waiting >= PROXY_FULL_LOOKS);
        /* At first the storm has no pace, and statistics may be half a second late. */
        if (deadline_passed(settled_ns))
            tell_cost(&first, &now, target->pooled, numbers);
        replicate(&replica, numbers);
        sleep_until(next_ns);
    }
}

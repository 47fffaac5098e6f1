/* SPDX-License-Identifier: MIT */
#include "agents/load/fresh.h"

#include "agents/load/client.h"
#include "lib/base/clock.h"

enum { EXTRA_AFTER_TICKS = 9 };

static bool is_busy(const struct client *client)
{
    return client->has_start || client->state == CLIENT_ROLLING_BACK;
}

/*
 * The first free client, or else the one with the oldest attempt. Not each in turn: a commit is
 * placed in the WAL by the next position that the same client reads.
 */
static struct client *choose(const struct fresh *fresh)
{
    struct client *oldest = &fresh->clients[0];

    for (size_t i = 0; i < fresh->count; i++) {
        struct client *client = &fresh->clients[i];
        if (!is_busy(client))
            return client;
        if (client->scheduled_ns < oldest->scheduled_ns)
            oldest = client;
    }
    return oldest;
}

static void tick(struct fresh *fresh)
{
    struct worker *worker = fresh->clients->worker;
    uint64_t missed = 0;
    int64_t scheduled_ns = schedule_take_newest(&fresh->schedule, clock_boot_ns(), &missed);
    struct client *client = choose(fresh);

    if (is_busy(client))
        client_give_up(client);
    if (client->has_start) /* it waits for tokens */
        missed++;
    else
        client_attempt(client, scheduled_ns);
    client_missed(client, missed);
    bool extra = worker->plan->has_address && ++fresh->ticks % EXTRA_AFTER_TICKS == 0;
    fresh->due_ns = fresh->schedule.next_ns - (extra ? fresh->schedule.interval_ns / 2 : 0);
}

static bool is_idle(const struct fresh *fresh)
{
    for (size_t i = 0; i < fresh->count; i++)
        if (is_busy(&fresh->clients[i]))
            return false;
    return true;
}

static void on_timer(void *argument)
{
    struct fresh *fresh = argument;
    struct worker *worker = fresh->clients->worker;
    int64_t now_ns = clock_boot_ns(), pace_ns = atomic_load(&worker->shared->pace_ns);

    if (worker->stopping)
        return;
    if (now_ns >= fresh->due_ns)
        tick(fresh);
    else if (pace_ns > 0 && is_idle(fresh))
        client_attempt(&fresh->clients[0], now_ns);
    bool fits = pace_ns > 0 && now_ns + pace_ns * 3 / 2 <= fresh->due_ns;
    timer_arm(&worker->timers, &fresh->timer, fits ? now_ns + pace_ns : fresh->due_ns);
}

void fresh_start(struct fresh *fresh, struct client *clients, int64_t begin_ns)
{
    *fresh = (struct fresh){.clients = clients,
                            .count = clients->group->clients,
                            .due_ns = begin_ns,
                            .timer = {.call = on_timer, .argument = fresh}};
    schedule_init(&fresh->schedule, begin_ns, clients->group->rate, 1, 0);
    timer_arm(&clients->worker->timers, &fresh->timer, begin_ns);
}

struct client *fresh_replaceable(const struct fresh *fresh, int host)
{
    struct client *newest = NULL;

    for (size_t i = 0; i < fresh->count; i++) {
        struct client *client = &fresh->clients[i];
        if (client->peer == host && session_is_replaceable(client) &&
            (newest == NULL || client->login_ns > newest->login_ns))
            newest = client;
    }
    return newest;
}

void fresh_acknowledged(const struct client *client)
{
    _Atomic int64_t *served_ns = &client->worker->shared->served_ns;

    if (client->attempt_ns > atomic_load(served_ns))
        atomic_store(served_ns, client->attempt_ns);
}

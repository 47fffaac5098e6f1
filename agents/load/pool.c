/* SPDX-License-Identifier: MIT */
#include "agents/load/pool.h"

#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"

enum { LOGIN_EVERY_MS = 100 }; /* for each group of clients that has yielded */

void pool_note_waits(const struct worker *worker, int64_t now_ns)
{
    for (size_t i = 0; i < worker->plan->node_count; i++)
        worker->counters->login_wait_ns[i] =
            worker->logins[i].count > 0 ? now_ns - worker->logins[i].waiting_ns : 0;
}

/* PgBouncer has no SQLSTATE of its own for max_client_conn. */
void pool_note_refusal(const struct client *client, const char *sqlstate)
{
    if (client->group->role != LEDGER_DIRECT &&
        (strcmp(sqlstate, "53300") == 0 ||
         strstr(PQerrorMessage(client->connection), "no more connections allowed") != NULL))
        client->worker->shared->no_room_ns = clock_boot_ns();
}

int64_t pool_pause_ms(const struct client *client)
{
    const struct load_group *group = client->group;

    if (!client->worker->shared->yielding || group->one_shot || group->role == LEDGER_DIRECT)
        return 0;
    return LOGIN_EVERY_MS * (int64_t) group->of;
}

bool pool_is_full(const struct load_plan *plan, struct load_shared *shared, uint64_t writer,
                  int64_t last_ack_ns)
{
    int64_t patience_ns = plan->login_timeout_ms * NS_PER_MS / 2, now_ns = clock_boot_ns();
    size_t host = plan->has_address ? plan->address : (size_t) (writer >> 32) - 1;

    if (writer == 0 || now_ns - last_ack_ns > patience_ns)
        shared->stalled_ns = now_ns;
    /* since then, open sessions have been served, and no new one */
    int64_t since_ns = MAX(shared->stalled_ns, shared->served_ns);
    if (last_ack_ns - since_ns <= patience_ns)
        return false;
    for (size_t i = 0; i < plan->worker_count; i++)
        if (shared->workers[i].login_wait_ns[host] > patience_ns)
            return true;
    return shared->no_room_ns > MAX(since_ns, now_ns - patience_ns);
}

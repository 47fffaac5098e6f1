/* SPDX-License-Identifier: MIT */
#include "agents/load/unanswered.h"

#include <poll.h>
#include <sys/epoll.h>

#include "agents/load/client.h"
#include "lib/base/clock.h"

enum { POOLED_MS = 30000 }; /* it may occupy a place in the pool that the application needs */

void unanswered_keep(struct client *client)
{
    struct worker *worker = client->worker;

    if (client->group->role != LEDGER_WORKLOAD || worker->unanswered.connection != NULL)
        return;
    epoll_ctl(worker->epoll, EPOLL_CTL_DEL, client->fd, NULL);
    worker->unanswered =
        (struct unanswered){.connection = client->connection,
                            .record = {.kind = LEDGER_SESSION_END,
                                       .node = client->node,
                                       .timeline = client->timeline,
                                       .scheduled_ns = clock_boot_ns(),
                                       .sent_ns = client->begun_ns,
                                       .done_ns = clock_boot_ns()},
                            .deadline_ns = client->pooled ? deadline_in_ms(POOLED_MS) : INT64_MAX};
    client->connection = NULL;
}

void unanswered_poll(struct worker *worker, bool last)
{
    struct unanswered *kept = &worker->unanswered;

    if (kept->connection == NULL)
        return;
    int64_t now_ns = clock_boot_ns();
    struct pollfd entry = {.fd = PQsocket(kept->connection), .events = POLLIN};
    bool silent = poll(&entry, 1, 0) <= 0;
    if (silent)
        kept->record.done_ns = now_ns;
    if (silent && !last && now_ns < kept->deadline_ns)
        return;
    kept->record.seq = silent ? LEDGER_KEPT_SILENT : LEDGER_KEPT_ANSWERED;
    worker_record(worker, kept->record);
    PQfinish(kept->connection);
    kept->connection = NULL;
}

/* SPDX-License-Identifier: MIT */
/*
 * A client leaves a statement that gets no answer. To learn what a client without a timeout would
 * have seen, a worker keeps one such connection open until anything arrives on it.
 */
#ifndef ORDEAL_AGENTS_LOAD_UNANSWERED_H
#define ORDEAL_AGENTS_LOAD_UNANSWERED_H

#include <libpq-fe.h>

#include "lib/data/ledger.h"

struct client;
struct worker;

struct unanswered {
    PGconn *connection; /* NULL: none is kept */
    struct ledger_record record;
    int64_t deadline_ns;
};

/* May take the connection of a client whose deadline has passed. */
void unanswered_keep(struct client *client);
/* Closes and records the connection once its wait is over, or if this is the `last` call. */
void unanswered_poll(struct worker *worker, bool last);

#endif

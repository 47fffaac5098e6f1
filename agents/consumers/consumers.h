/* SPDX-License-Identifier: MIT */
/*
 * The consumer of the change stream and the readers. Each is a child of the agent that blocks on
 * one connection, and writes one file (lib/data/ledger_consumers.h).
 */
#ifndef ORDEAL_AGENTS_CONSUMERS_CONSUMERS_H
#define ORDEAL_AGENTS_CONSUMERS_CONSUMERS_H

#include <stdatomic.h>
#include <stdio.h>

#include "agents/core/method.h"
#include "lib/data/ledger_consumers.h"

enum consumer_order { CONSUMER_RUN, CONSUMER_CATCH_UP, CONSUMER_STOP };

/* Memory that a child shares with the agent. */
struct consumer_status {
    _Atomic enum consumer_order order;
    atomic_bool working; /* the consumer streams; a reader has had an answer */
    char problem[400];
};

struct consumer {
    const struct session *session;
    const struct consumers_start_request *request;
    const struct reader_spec *reader; /* NULL for the consumer of the change stream */
    const char *path;
    struct consumer_status *status;
    FILE *file;
};

/* These run until they are told to stop, and fail only if their file cannot be written. */
enum status change_stream_run(struct consumer *consumer, struct error *err);
enum status reader_run(struct consumer *consumer, struct error *err);

enum status consumer_file_create(struct consumer *consumer, struct error *err);
void consumer_file_add(struct consumer *consumer, struct ledger_record record);
/* Adds the record as a SESSION_END, and shows the error to the agent. */
void consumer_file_add_error(struct consumer *consumer, struct ledger_record record,
                             const struct error *error);
enum status consumer_file_sync(struct consumer *consumer, struct error *err);
/* The file's number for the node with this address; 0 if there is none. */
uint16_t consumer_file_node(const struct consumer *consumer, const char *address);
void consumer_complain(struct consumer *consumer, const struct error *error);

#endif

/* SPDX-License-Identifier: MIT */
/* Turns the messages of a replication stream with pgoutput, version 1, into transactions. */
#ifndef ORDEAL_AGENTS_CONSUMERS_PGOUTPUT_H
#define ORDEAL_AGENTS_CONSUMERS_PGOUTPUT_H

#include <stddef.h>
#include <stdint.h>

/* Everything up to `lsn` has been received. */
struct change {
    uint64_t lsn;
    uint32_t client; /* this and the next: of the transaction that ends there; 0: none does */
    uint64_t seq;
    bool torn;
};

struct pgoutput {
    bool in_transaction;
    uint64_t rows, expected_rows;
    struct change change;
};

enum pgoutput_result {
    PGOUTPUT_MORE,
    PGOUTPUT_CHANGE, /* `change` is complete */
    PGOUTPUT_INVALID
};

/* Takes the content of one CopyData message. The decoder begins zeroed on each connection. */
enum pgoutput_result pgoutput_take(struct pgoutput *decoder, const char *message, size_t length);

#endif

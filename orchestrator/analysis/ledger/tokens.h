/* SPDX-License-Identifier: MIT */
/*
 * Every token of a run, merged from all ledgers, and the set that a node really holds marked in it.
 *
 * A token has two bytes in an array per client, so that merging and comparing are linear passes
 * over flat memory with nothing allocated per token.
 */
#ifndef ORDEAL_ORCHESTRATOR_CHECKS_TOKENS_H
#define ORDEAL_ORCHESTRATOR_CHECKS_TOKENS_H

#include "lib/data/list.h"
#include "lib/data/room.h"
#include "orchestrator/analysis/pass.h"
#include "orchestrator/analysis/samples/sync_set.h"
#include "orchestrator/analysis/samples/unflushed.h"

enum { /* low bits of a token's state */
       TOKEN_NONE = 0,
       TOKEN_ACKED,
       TOKEN_WEAK,
       TOKEN_IN_DOUBT,
       TOKEN_ABORTED,
       TOKEN_UNSENT,
       TOKEN_INTENT,   /* no outcome: in doubt */
       TOKEN_REJECTED, /* a direct probe's write that a standby refused as read-only */
       TOKEN_CLASS_MASK = 7
};

enum {                             /* flags of a token's state */
       TOKEN_BELOW = 1 << 3,       /* acknowledged below the topology's promise */
       TOKEN_UNLEVELLED = 1 << 4,  /* acknowledged, durability in force not known */
       TOKEN_READ = 1 << 5,        /* somebody read it */
       TOKEN_PRESENT = 1 << 6,     /* the final primary holds it, once and whole */
       TOKEN_ODD = 1 << 7,         /* the final primary holds it otherwise */
       TOKEN_BEFORE_FORK = 1 << 8, /* committed, if at all, before its timeline ended */
       TOKEN_READ_LEGIT = 1 << 9,  /* read on a node that was the writer at that time */
       TOKEN_READ_FINAL = 1 << 10, /* read on the final timeline */
       TOKEN_EARLY = 1 << 11,      /* acknowledged before the quorum had it, despite its settings */
       TOKEN_STATES = 1 << 12
};

struct token_ack {
    uint64_t seq, server, lsn;
    int64_t done_ns;
};

struct token_list {  /* of one client */
    uint16_t *state; /* by sequence; [0] is not used */
    struct room room;
    uint64_t highest;
    uint64_t reserved;     /* highest token that the worker may have sent */
    struct token_ack last; /* the latest commit that should have waited for standbys */
};

/* Acknowledged commits, and the first and last acknowledgement on the client node's clock. */
struct commit_span {
    uint64_t count;
    int64_t first_ns, last_ns;
};

struct token_writer {         /* what one node acknowledged, where the promise is more than that */
    struct commit_span alone; /* with an empty synchronous_standby_names */
    struct commit_span below[LEDGER_ON]; /* the others, by their synchronous_commit */
    struct commit_span early;            /* TOKEN_EARLY */
    const struct unflushed *unflushed;   /* NULL until it is needed */
    uint64_t file_lost;                  /* by sessions that could not read the setting */
    bool needs_samples; /* its ledger records do not say whether the setting was empty */
};

struct token_timeline {
    uint32_t timeline;
    int64_t first_ack_ns;
};

struct token_read {
    uint32_t client;
    uint64_t seq;
};

struct tokens {
    struct walk walk; /* at its end; its slots index `lists` */
    LIST_OF(struct token_list) lists;
    uint64_t contradictions; /* a second and different outcome, an acknowledgement without intent */
    uint64_t impossible;     /* sequences that no ledger of this size can hold */
    uint64_t garbage_reads;  /* a token read that nobody attempted */
    struct {
        size_t count;
        struct token_timeline *items;
    } timelines;
    int64_t first_intent_ns, last_intent_ns; /* of the workload; 0: it has none */
    struct analysis *analysis;
    const struct sync_set *sync_set; /* NULL: every commit is known to have had a setting */
    uint64_t alone;                  /* acknowledged by a server that asked for no standby */
    uint64_t synchronous;            /* acknowledged commits that may have waited for a standby */
    struct token_writer writers[WALK_NODES_MAX]; /* by index in walk.nodes */
    enum ledger_level promised;
    ROOM_LIST(struct token_read) reads;
};

extern const struct collector tokens_collector;

void commit_span_add(struct commit_span *span, int64_t done_ns);
/* Must an acknowledged commit survive the loss of the primary (`quorum`, `no-loss`)? */
bool tokens_promises_standby(enum promise promise);
enum ledger_level tokens_promised_level(const struct record *record);
/* All ledgers, merged on first use. Never fails: records that do not fit together are counted. */
struct tokens *tokens_of(struct analysis *analysis);
/* Reasons why the ledgers may hide something: files, ends, gaps between a client's tokens. */
void tokens_holes(const struct tokens *tokens, struct reasons *holes);

struct token_strangers {        /* tokens of a present set that no ledger knows */
    uint64_t garbage, reserved; /* reserved: a worker that died may have sent them */
};
/* Mark what a present set holds. */
struct token_strangers tokens_mark(struct tokens *tokens, const struct present *present);
/* State of one token, TOKEN_NONE when unknown. */
uint16_t *tokens_state(const struct tokens *tokens, uint32_t client, uint64_t seq);
/* How many tokens have each state; `histogram` has TOKEN_STATES entries. */
void tokens_count(const struct tokens *tokens, uint64_t *histogram);

#endif

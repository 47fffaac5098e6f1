/* SPDX-License-Identifier: MIT */
/*
 * One client: a connection, its schedule, its tokens, and the transaction that it is in.
 *
 *     waiting -> connecting -> setting up -> idle -> beginning -> committing -> idle ...
 *                                                 -> reading -> idle
 *                                                 -> checking -> beginning or idle
 *                                                 -> beginning -> rolling back -> idle or waiting
 *
 * One that ticks has no connection and stays what it is until it stops (agents/load/warm.h).
 *
 * A client tries one host at a time (agents/load/logins.h). It leaves a statement that
 * does not answer after STATEMENT_MS and a commit after the plan's commit timeout, by closing the
 * connection without a cancel: that is what applications do, and a cancel would end the wait for
 * the standbys.
 */
#ifndef ORDEAL_AGENTS_LOAD_CLIENT_H
#define ORDEAL_AGENTS_LOAD_CLIENT_H

#include <libpq-fe.h>

#include "agents/load/schedule.h"
#include "agents/load/worker.h"
#include "lib/data/ledger_server.h"

enum {
    RESOLVE_MS = 6000,     /* the C library asks the next name server after 5 s */
    STATEMENT_MS = 5000,   /* begin and insert, or a read */
    SILENT_HOST_MS = 2000, /* sent, and not even acknowledged by the other host's kernel */
    BACKOFF_MIN_MS = 20,
    BACKOFF_MAX_MS = 200,
    BACKOFF_SPARE_MS = 2000, /* of a warm connection that nobody needs now */
    RESERVE_TOKENS = 4096    /* a block that is durable before its first use */
};

enum client_state {
    CLIENT_TICKING, /* has the warm clients' schedule */
    CLIENT_WAITING, /* no connection */
    CLIENT_CONNECTING,
    CLIENT_SETTING_UP,
    CLIENT_IDLE,
    CLIENT_CHECKING, /* asks whether it is a standby still, or how many writes wait there */
    CLIENT_BEGINNING,
    CLIENT_COMMITTING,
    CLIENT_READING,
    CLIENT_ROLLING_BACK,
    CLIENT_STOPPED,
    CLIENT_STATES
};

struct client_reply { /* to what was sent last */
    bool sync_wait_notice;
    bool needs_recheck; /* synchronous_standby_names has become empty; see server_needs_count() */
    char tag[24], severity[8], sqlstate[6];
};

struct client {
    struct worker *worker;
    const struct load_group *group;
    uint32_t id;
    enum client_state state;
    size_t index; /* in worker->clients */
    struct timer timer;
    struct schedule schedule;

    PGconn *connection;
    uint32_t generation, events; /* of the epoll registration */
    int fd;
    bool in_session;         /* the connection has a SESSION record */
    enum ledger_crash crash; /* that this session was told of */
    enum ledger_ending ending;
    bool pooled;          /* its server process is not the one that was named at the login */
    bool configured;      /* the session's settings were sent */
    bool misrouted;       /* its last write through a proxy reached a read-only server */
    bool warnings_hidden; /* in this transaction, whatever the session was set to */
    bool queued;          /* it waits for its turn to log in */
    bool answered;        /* something has arrived on this connection */
    bool pinging; /* the connection only asks whether the server answers (agents/load/fresh.h) */
    bool has_start;
    size_t host;                         /* the attempt's place in the endpoint's list */
    struct resolver_addresses addresses; /* of the host, if it has a name */
    size_t address;                      /* the one that is being tried */
    unsigned failures;
    uint16_t peer;   /* in plan->nodes: what it connects to */
    uint16_t node;   /* and what it has reached: the same, except through an endpoint address */
    uint64_t server; /* identity (lib/data/ledger_server.h), 0 unknown */
    enum ledger_sync_set sync_set;
    bool really_empty; /* STATEMENT_CONFIGURED has shown that no lost file explains sync_set */
    uint32_t timeline;
    enum ledger_level level;

    uint64_t next_seq, last_seq;                /* last: the newest whose COMMIT was sent */
    uint64_t reserved, reserving, reserving_at; /* tokens up to; position that must be durable */
    int64_t attempt_ns;                         /* the connection was begun */
    int64_t login_ns; /* its login on the present host began; 0: none is in progress */
    int64_t scheduled_ns, begun_ns, commit_ns;
    uint64_t seq, lsn; /* of the transaction */
    uint64_t read_clients[2], read_seqs[2];
    struct worker_backlog own_backlog;
    struct client_reply reply;
    bool in_recovery, set_up; /* what the set-up query said */
    unsigned backlog;         /* what the server said when checking */
};

void client_init(struct client *client, struct worker *worker, const struct load_group *group,
                 size_t index, uint32_t id);
/* Ask for a block of tokens. */
void client_reserve(struct client *client);
/* Begin, with a schedule that starts at the instant. */
void client_start(struct client *client, int64_t begin_ns);
void client_ready(struct client *client, bool socket_failed);
/* The ledger became durable further: tokens that were waited for may be used. */
void client_flushed(struct client *client);
/* The endpoint was opened, moved or closed: a client that waits tries again at once. */
void client_rerouted(struct client *client);
/* The worker is stopping: a client that is in no transaction stops. */
void client_stop(struct client *client);
/* The time to finish is over: what is in flight is left. */
void client_abandon(struct client *client);
/* End the connection attempt or the write that is under way, as its deadline would. */
void client_give_up(struct client *client);
/* For the probe on new connections: connect and write, for the start at that instant. */
void client_attempt(struct client *client, int64_t scheduled_ns);
void client_missed(struct client *client, uint64_t count);
/* For the probe on warm connections. */
extern const struct warm_hands client_hands;
/* Read back with this client, if it is idle and there is a token to look for. */
bool client_read(struct client *client);

/* --- between the files client*.c ------------------------------------------------------------ */

/* Take what has come, rows first of all; true when the reply is whole. */
bool reply_take(struct client *client, void (*rows)(struct client *client, const PGresult *result));
/* Keeps the first line of a server's error for the report. */
void reply_keep_message(const struct client *client, const char *sqlstate, const char *text);
void reply_note_crash(struct client *client, const PGresult *message); /* an error or a notice */
/* Did the reply end the session, or did the session end instead? */
bool reply_lost(const struct client *client);
/* Choose an own and a foreign token to look for; false when there is none yet. */
bool read_choose(struct client *client);
bool read_send(struct client *client);
void read_rows(struct client *client, const PGresult *result);

/* A record of this client about its present session. */
struct ledger_record client_about(const struct client *client, enum ledger_kind kind);
bool client_uses_address(const struct client *client);
bool client_may_be_proxied(const struct client *client);
struct statement_style client_style(const struct client *client);
void client_arm(struct client *client, int64_t at_ns);
/* Send a text and forget the reply to the one before; false when the connection is gone. */
bool client_send(struct client *client, const char *text);
/* Send what the kernel did not take before, if there is any; false when the connection is gone. */
bool client_flush(struct client *client);
/* Try the hosts of the endpoint, one after the other: client_opened() or client_refused(). */
void session_open(struct client *client);
/* The endpoint has moved: an attempt at another host begins anew at the right one. */
void session_reroute(struct client *client);
void session_resolved(struct client *client, const struct resolver_answer *answer);
void session_connecting(struct client *client);        /* the socket is ready */
void session_set_up(struct client *client, bool lost); /* the reply to the set-up is whole */
void session_set_up_row(struct client *client, const PGresult *result);
/* Has the login no answer yet, and no connection slot that the server could keep after a close? */
bool session_is_replaceable(const struct client *client);
/* The deadline of connecting has come: it is put off, or the host has failed. */
void session_expired(struct client *client);
/* This host took too long or said no (sqlstate, or empty): the next one. */
void session_host_failed(struct client *client, const char *sqlstate);
/* The socket has an error: notes whether that is a timeout of TCP. */
void session_socket_failed(struct client *client);
void session_close(struct client *client);
/*
 * Take the row of STATEMENT_SERVER (false: this is another result) or of STATEMENT_IN_FORCE. A
 * change within a session is a new SESSION record.
 */
bool server_take_row(struct client *client, const PGresult *result);
void server_take_in_force(struct client *client, const PGresult *result);
bool server_needs_count(const struct client *client); /* of STATEMENT_CONFIGURED */
/*
 * Would this direct probe be all that writes to a primary which the endpoint has left? Under an HA
 * manager that waits for the end of its WAL, the probe must not. It writes again as soon as another
 * node is seen out of recovery, since that may be a second writer.
 */
bool server_is_abandoned(const struct client *client);
void server_record_session(struct client *client);
/* The login has taken too long and goes on: a start that is due has failed. */
void client_kept_waiting(struct client *client);
void client_opened(struct client *client);
void client_refused(struct client *client, const char *sqlstate);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Many clients of a PostgreSQL in one process: what the stresses with connections are made of.
 *
 * Each client connects, asks a question and does what its kind does then. In a closed loop N
 * clients follow each other without a pause; in an open loop so many begin in a second, whether the
 * server keeps up or not, and what they wait counts from when they were due. A client that has said
 * goodbye begins anew only when the server has closed its end: N clients are never more than N
 * connections, and no port waits a minute for its next use.
 *
 *     storm_new(&plan, &storm, err)
 *     for (;;)
 *         storm_turn(storm, until_ns), look at storm_counts(storm)
 *
 * The process must ignore SIGPIPE. Nothing here blocks but storm_turn(), until its instant.
 *
 * With a connection string (login.url), `hosts` is NULL and `host_count` 1. A client that times out
 * also waits for the server to close, and a turn may take longer: see wire_client_refresh().
 */
#ifndef ORDEAL_FAULTS_STORM_H
#define ORDEAL_FAULTS_STORM_H

#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>

#include "lib/base/error.h"
#include "lib/data/histogram.h"
#include "lib/pgwire/wire.h"

enum { STORM_CLIENTS_MAX = 200000, STORM_HOSTS_MAX = 16, STORM_ERRORS = 12 };

enum storm_kind {
    STORM_RECONNECT,      /* connect, ask, close, and again */
    STORM_HOLD,           /* stay, idle; who loses its session comes back at once */
    STORM_HALF_DONE,      /* never answer the server's question who it is */
    STORM_IN_TRANSACTION, /* stay in a transaction that has a snapshot */
    STORM_WORK            /* stay, and say the same again and again, however long it takes */
};

/* What so many clients say: the first ones the first of a plan's, and so on. */
struct storm_work {
    const char *sql;
    size_t clients;
    const char *then; /* in turn with it, for what has to be a statement by itself; or NULL */
};

struct storm_plan {
    enum storm_kind kind;
    size_t clients;                 /* at once, at most */
    bool empty;                     /* nobody comes before storm_resize() */
    double rate;                    /* begin in a second; 0: closed loop */
    int64_t timeout_ms;             /* of an attempt, to the first answer */
    int64_t retry_ms;               /* pause of a client whose attempt failed */
    const char *sql;                /* the question */
    const struct storm_work *works; /* STORM_WORK: for all of the clients */
    size_t host_count;
    const struct sockaddr_storage *hosts; /* tried in turn until one is no standby */
    bool asks_role; /* it does not say by itself what it is: PostgreSQL 13, or a pooler */
    bool routed;    /* the hosts are an endpoint address: even a single one may lead to a standby */
    const char *local_settings; /* STORM_IN_TRANSACTION: statements before BEGIN, or NULL */
    struct wire_login login;
};

/* Where attempts and sessions ended, and why. */
struct storm_error {
    enum wire_phase phase;
    char sqlstate[SQLSTATE_SIZE]; /* or, when the server said nothing: */
    int errnum;                   /* 0: it closed the connection, or made no sense */
    int64_t count;
    char text[200]; /* of the first one, in the server's words */
};

struct storm_counts {
    int64_t started, done, failed; /* attempts; done: the first answer came */
    int64_t refused;               /* failed: the server said why, before there was a session */
    int64_t elsewhere;             /* that ended at a standby */
    int64_t lost;                  /* sessions that the server ended */
    int64_t orphaned;              /* lost: their postmaster had died (wire_failure) */
    int64_t starved; /* attempts for which this node had no port on any address, file or memory */
    size_t open, stalled; /* now: in session; waiting for us to say who we are */
    size_t most;          /* at once, of both */
    int64_t most_ns;      /* since then nobody more has come; boot time, as the next one */
    int64_t full_ns;      /* when the server last had no place for somebody; 0: never */
    size_t asking;        /* sessions that were asked something, and answer now */
    int64_t trickled;     /* answers to storm_trickle() */
    int64_t spoiled;      /* STORM_WORK: what ended in an error, and with it the session */
    int64_t behind;       /* of an open loop: starts that are due, and no client is free */
    /* The longest time from a lost session until there were as many as before. */
    int64_t back_us;
    uint64_t slowest_us;
    struct histogram latency;                /* us, to the first answer */
    struct histogram answers;                /* us, to storm_ask(), storm_trickle(), first work */
    struct storm_error errors[STORM_ERRORS]; /* the last one counts all others */
};

struct storm;
/* `plan` and what it points to must live as long. Raises this process's limit of open files. */
enum status storm_new(const struct storm_plan *plan, struct storm **ret_storm, struct error *err);
void storm_free(struct storm *storm); /* closes everything; NULL is allowed */
/* Do what is to be done until then. */
void storm_turn(struct storm *storm, int64_t until_ns);
const struct storm_counts *storm_counts(const struct storm *storm);
/*
 * Which part of the clients at work waited for this process, each time that it came to them: near 1
 * when it is what holds them up, near 1 / clients when the server does.
 */
double storm_queue(const struct storm *storm);
/* From now on so many clients, at most those of the plan; the last ones leave first. */
void storm_resize(struct storm *storm, size_t clients);
/* That host is the primary now. Leaves the others, which may hang or have lost power. */
void storm_move(struct storm *storm, size_t host);
/* Nobody begins any more; who has a session keeps it until the server ends it, and says why. */
void storm_retire(struct storm *storm);
/*
 * Every open session asks this once, a few at a time; counts.answers begins anew. `sql` must live
 * until nobody asks any more; NULL: nobody asks.
 */
void storm_ask(struct storm *storm, const char *sql);
bool storm_asks(const struct storm *storm);
/*
 * From now on one session after the other asks this, so many in a second in all; 0: nobody. Who is
 * due while all others are busy asks later, and its answer counts from when it was due.
 */
void storm_trickle(struct storm *storm, const char *sql, double rate);
/* STORM_WORK: how often that work was done. */
int64_t storm_worked(const struct storm *storm, size_t work);
/* STATUS_UNSUPPORTED: this process may not have so many files open. */
enum status storm_can_open(size_t clients, struct error *err);

#endif

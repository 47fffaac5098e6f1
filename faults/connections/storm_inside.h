/* SPDX-License-Identifier: MIT */
/*
 * What the files of faults/connections/storm.h share, and nobody else: a storm and its clients from
 * inside.
 */
#ifndef ORDEAL_FAULTS_STORM_INSIDE_H
#define ORDEAL_FAULTS_STORM_INSIDE_H

#include "faults/connections/storm.h"
#include "faults/connections/storm_sources.h"

enum { SQL_SIZE = 1024 };

enum stage {
    FREE,    /* nobody wants it now */
    WAITING, /* in the queue of starts */
    OPENING,
    CHECKING, /* whether the server is a primary */
    ASKING,   /* its first question */
    HELD,     /* idle, in session */
    AGAIN,    /* a later question */
    WORKING,  /* its work, for as long as it takes */
    PARTING,  /* until the server closes its end */
};

/* What a client does when its connection is over. */
enum sequel {
    NEXT_TURN,   /* begin anew; in an open loop, when it is its turn */
    NEXT_HOST,   /* at once, and still for the same start */
    NEXT_PAUSED, /* it failed: as NEXT_TURN, after a pause */
};

struct seat {
    enum stage stage;
    struct wire *wire;
    int parting;            /* socket, while it is PARTING */
    enum sequel sequel;     /* of that */
    bool stalled, trickles; /* trickles: what it asks is storm_trickle()'s */
    size_t host, base;      /* where it went, and where the last one had got its answer by then */
    int64_t worked;         /* STORM_WORK: how often */
    size_t tries;           /* hosts that were not the right one, since the last that was */
    int64_t since_ns;       /* from which its latency counts */
    int64_t begun_ns;       /* from which its patience counts */
    int64_t due_ns;         /* its start, while it is WAITING */
    struct seat *next;      /* in its queue */
};

struct queue {
    struct seat *first, *last;
};

struct storm {
    const struct storm_plan *plan;
    struct wire_client *client;
    struct storm_counts counts;
    struct seat *seats;
    size_t wanted;                     /* the first so many of them */
    struct queue ready, waiting, free; /* to begin at once, after their pause, at their turn */
    int64_t turns, served;             /* of the loop; clients for whom it had something to do */
    int64_t looks, at_work;            /* and clients that were neither idle nor pausing then */
    size_t host;                       /* where the last one got its answer */
    int epoll, clock;
    int64_t clock_ns;          /* when it rings */
    int64_t look_ns, start_ns; /* the next look, the next start of an open loop */
    int64_t lost_ns; /* since then fewer have a session than before; 0: as many, or more */
    size_t before;   /* how many those were */
    size_t source_count, source;
    struct sockaddr_storage sources[STORM_SOURCES_MAX];
    const char *question; /* of storm_ask() */
    size_t asked;         /* how many seats have been looked at for it */
    const char *drop;     /* of storm_trickle() */
    int64_t drop_ns, drop_every_ns;
    size_t dropped; /* the last seat that asked it */
    char first_sql[SQL_SIZE];
};

/* storm.c: who is due, and when. */
void storm_push(struct queue *queue, struct seat *seat);
bool storm_wants(const struct storm *storm, const struct seat *seat);
void storm_enqueue(struct storm *storm, struct seat *seat, int64_t pause_ms);

/* storm_client.c: one client from its start to its end. */
void storm_begin(struct storm *storm, struct seat *seat, int64_t since_ns);
void storm_serve(struct storm *storm, struct seat *seat); /* something happened to its connection */
void storm_fail(struct storm *storm, struct seat *seat, const struct wire_failure *failure);
void storm_part(struct storm *storm, struct seat *seat, enum sequel sequel); /* say goodbye */
void storm_await_end(struct storm *storm, struct seat *seat);
void storm_be_done(struct storm *storm, struct seat *seat);

#endif

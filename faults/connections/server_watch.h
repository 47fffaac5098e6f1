/* SPDX-License-Identifier: MIT */
/*
 * The server as somebody sees it who must get in while clients storm it: does he, how many sessions
 * does the server itself count, what do they cost it?
 *
 * He logs in anew each time, as an HA agent, a backup tool or a person in need does: as the
 * superuser, or as the replication user, who is what a standby or a base backup comes as, and can
 * ask for nothing. What the server costs comes from /proc on its own node, through pg_read_file().
 * A server that does not let a superuser read files leaves that out.
 */
#ifndef ORDEAL_FAULTS_SERVER_WATCH_H
#define ORDEAL_FAULTS_SERVER_WATCH_H

#include <stdint.h>

#include "faults/database.h"
#include "lib/pg/pg.h"

struct server_watch {
    const struct fault_database *database;
    const char *application; /* whose sessions are counted */
    const char *name;        /* of the database to enter; NULL: postgres */
    bool replicates;         /* as the replication user, where there is one */
    bool standby;            /* a standby is wanted, and no primary */
    bool pooled;             /* a pooler's: they stay when clients leave */
    size_t host;             /* that let us in the last time */
    int64_t host_ms;         /* patience with one host; 0: as at the beginning */
};

/* A look at the server, and what it took to get it. */
struct server_look {
    bool in;     /* somebody let us in, */
    size_t host; /* this one of the endpoint's hosts */
    bool barred; /* whatever the server does: no rule of it for us here, or no password */
    char sqlstate[PG_SQLSTATE_SIZE]; /* with which we were turned away; empty: nobody answered */
    char refusal[256];               /* why, in the words of the server or of libpq */
    int64_t login_us;                /* until the session could answer */
    /* -1: not known */
    int64_t sessions;  /* under the application's name */
    int64_t begun;     /* sessions of everybody, ever; PostgreSQL 14 and later */
    int64_t ended_us;  /* processor time of the postmaster and of all that have ended */
    int64_t pooled_us; /* of a pooler's sessions, which live; 0 without one */
};

/*
 * Try the hosts until one lets us in that is no standby (or is one, when that is wanted), at most
 * until the deadline: a session which the caller ends, or NULL. Fills what a look tells of getting
 * in. With a connection string it is a session of that role on the primary, never a pooler's.
 */
PGconn *server_enter(struct server_watch *watch, int64_t deadline_ns, struct server_look *ret_look);
/* Get in, ask, leave. */
void server_look(struct server_watch *watch, int64_t deadline_ns, struct server_look *ret_look);

#endif

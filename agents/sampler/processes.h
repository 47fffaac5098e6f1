/* SPDX-License-Identifier: MIT */
/*
 * Every process of the local PostgreSQL with its class, CPU time and resident memory.
 *
 * Files are opened once a process; an open one belongs to that very process, so that a pid that
 * comes back is not mixed up. /proc/PID/schedstat says cheaply whether a process has run at all;
 * /proc/PID/stat is read of those that have, and in turns of the others, whose memory may be taken
 * while they sleep. Only the list of the postmaster's children is compared each time; titles are
 * read only of what is new. Only processes_search() touches the data directory, which may hang.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_PROCESSES_H
#define ORDEAL_AGENTS_SAMPLER_PROCESSES_H

#include <pthread.h>

#include "agents/sampler/kernel.h"
#include "lib/pg/pg_processes.h"

enum { PROCESSES_MAX = 16384 };

/* Who is there, for a thread that looks more slowly than this one. */
struct roster_entry {
    pid_t pid;
    enum pg_class class;
    unsigned serial; /* tells a process from a later one with the same pid */
    int64_t run_ns;  /* time on a processor, as last seen */
};

struct roster {
    pthread_mutex_t lock; /* for all below; who samples processes never waits for it */
    size_t count;
    struct roster_entry *entries; /* by pid; room for PROCESSES_MAX */
};

struct tracked {
    pid_t pid;
    int stat, run; /* /proc/PID/stat, schedstat; run -1: the kernel has none */
    enum pg_class class;
    unsigned serial;
    bool listed;     /* samples name it; the others are only in the sums of their class */
    unsigned looks;  /* at its title, while it has none that says what it is */
    unsigned idle;   /* looks since it last ran */
    int64_t run_ns;  /* time on a processor */
    int64_t wait_ns; /* time in which it was runnable, and waited for one */
    int64_t cpu_us, rss_pages;
};

struct processes {
    struct arena *arena;
    const char *data; /* data directory */
    struct kernel_file children;
    pid_t postmaster;               /* the last one, 0: none was known */
    _Atomic pid_t found;            /* by the last search; 0: no postmaster */
    _Atomic int64_t searched_ns;    /* when that search began; 0: none has ended */
    _Atomic pid_t startup;          /* in the last sample; 0: none */
    _Atomic(const char *) activity; /* this and the next: see pg_progress.h; by the last search */
    _Atomic int64_t redo_position;
    _Atomic int64_t started_ns; /* changes with each start; 0 if the search found a server */
    unsigned startup_serial;    /* of `startup` */
    int64_t unwritable_cause;   /* one of these two, in the last sample; 0: it may be writable */
    int64_t unwritable_ns;      /* since when that has been the cause */
    int64_t scan_ns;
    char *last_list; /* of children, KERNEL_TEXT_SIZE */
    bool refused;    /* a process could not be followed: too many, no descriptor */
    bool changed;    /* somebody came or went since the last sample, or nobody can tell */
    size_t count;
    struct tracked *items; /* by pid */
    pid_t *pids;
    int64_t cpu_us[PG_CLASSES]; /* sum over all that ever were there */
    int64_t run_us, wait_us;    /* likewise */
    int64_t tick_us;
    size_t turn;     /* of the reading of stat */
    unsigned serial; /* of the last process that was found */
};

void processes_open(struct processes *processes, struct arena *arena, const char *data);
/* Looks for the postmaster. A thread of its own calls this, with a struct processes. */
void processes_search(void *argument);
/* Puts pg, pg_*_us, new, p, gone, startup, redo_position, searched_us and unwritable_us. */
void processes_sample(struct processes *processes, struct kernel *kernel, struct line *line);

void roster_open(struct roster *roster, struct arena *arena);
/* Renews it, unless somebody reads it just now: the next sample will. */
void processes_list(const struct processes *processes, struct roster *roster);

#endif

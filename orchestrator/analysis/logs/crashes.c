/* SPDX-License-Identifier: MIT */
/*
 * A run may lack any one kind of evidence, so each of these proves a crash by itself:
 *
 * - a session was told that another process, or the postmaster, has died;
 * - the server's log says so;
 * - across an outage, the same postmaster has lost its statistics and the sampler's session;
 * - in an outage, the postmaster disappeared while the OOM killer was at work.
 *
 * The signs on one node belong to one crash, unless the server has committed between them.
 */
#include "orchestrator/analysis/logs/crashes.h"

#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "orchestrator/analysis/logs/log_lines.h"
#include "orchestrator/analysis/outage/primaries.h"
#include "orchestrator/analysis/samples/oom_kills.h"
#include "orchestrator/analysis/samples/samples.h"

enum { SLACK_MS = 1000 /* the error of a sign's time */, LOOK_BACK_MS = 10000 };

static const char postmaster[] = "the postmaster";

struct sign {
    int64_t ns; /* series_sort_items() sorts by it */
    const char *node;
    const char *victim; /* "a backend"; NULL: unknown */
    long signal;        /* that ended it; 0: unknown, -1: it exited */
};

struct search {
    struct analysis *analysis;
    const struct outage *outage;
    struct primary_terms terms;
    ROOM_LIST(struct sign) signs;
};

static const char *primary_at(const struct search *search, int64_t ns)
{
    const struct primary_term *newest = NULL;

    EACH (term, search->terms)
        if (term->from_ns <= ns && (newest == NULL || term->timeline >= newest->timeline))
            newest = term;
    return newest != NULL ? newest->node : NULL;
}

static void add(struct search *search, struct sign sign)
{
    const char *primary = primary_at(search, sign.ns);

    if (primary != NULL && sign.node != NULL && strcmp(primary, sign.node) == 0)
        ROOM_APPEND(search->signs, search->analysis->arena, sign);
}

static void search_sessions(struct search *search)
{
    struct primaries primaries = primaries_find(search->analysis);

    EACH (end, search->outage->crashed)
        add(search, (struct sign){end->done_ns, primaries_owner(&primaries, end->timeline),
                                  end->lsn == LEDGER_POSTMASTER_DIED ? postmaster : NULL, 0});
}

/* --- the log ---------------------------------------------------------------------------------- */

/* "checkpointer process (PID 7) was terminated by signal 9: Killed" */
static struct sign death_in(const char *line)
{
    static const char by_signal[] = ") was terminated by signal ";
    static const char *const names[][2] = {{"server process (", "a backend"},
                                           {"client backend (", "a backend"},
                                           {"checkpointer process (", "the checkpointer"},
                                           {"background writer process (", "the background writer"},
                                           {"WAL writer process (", "the WAL writer"}};
    const char *signal = strstr(line, by_signal);
    struct sign sign = {.victim = "a PostgreSQL process", .signal = -1};

    for (size_t i = 0; i < countof(names); i++)
        if (strstr(line, names[i][0]) != NULL)
            sign.victim = names[i][1];
    if (signal != NULL)
        sign.signal = strtol(signal + strlen(by_signal), NULL, 10);
    return sign;
}

static void add_line(struct search *search, const struct log_file *log, const struct log_line *line,
                     struct sign sign)
{
    const struct record *record = search->analysis->record;
    struct opt_int start = record_time(record, &record->start->head);

    sign.node = log->node;
    sign.ns = start.value + line->since_start_ms.value * NS_PER_MS;
    if (start.known && line->since_start_ms.known)
        add(search, sign);
}

/* A death alone is no crash: the postmaster just replaces some of its children. */
static void search_log(struct search *search, const struct log_file *log)
{
    struct sign death = {0};

    EACH (line, *log) {
        if (strstr(line->text, ") was terminated by signal ") != NULL ||
            strstr(line->text, ") exited with exit code ") != NULL)
            death = death_in(line->text);
        if (strstr(line->text, "terminating any other active server processes") != NULL) {
            add_line(search, log, line, death);
            death = (struct sign){0};
        }
        if (strstr(line->text, "terminating connection due to unexpected postmaster exit") != NULL)
            add_line(search, log, line, (struct sign){.victim = postmaster});
    }
}

static void search_logs(struct search *search)
{
    struct logs logs = logs_read(search->analysis, NULL);

    EACH (log, logs)
        search_log(search, log);
}

/* --- samples ---------------------------------------------------------------------------------- */

static bool has_sign(const struct search *search, int64_t from_ns, int64_t to_ns)
{
    EACH (sign, search->signs)
        if (sign->ns >= from_ns - SLACK_MS * NS_PER_MS && sign->ns <= to_ns)
            return true;
    return false;
}

struct statistics {
    int64_t ns, identity, session, commits;
    char database[64]; /* the one with the most commits */
};

static struct statistics statistics_of(const struct sample_views *views, int64_t ns)
{
    struct statistics now = {ns, views->server.identity.value, views->server.session.value, 0, ""};

    EACH (database, views->databases)
        if (database->xact_commit > now.commits) {
            now.commits = database->xact_commit;
            snprintf(now.database, sizeof now.database, "%s", database->name);
        }
    return now;
}

static bool has_lost(const struct statistics *before, const struct sample_views *views)
{
    if (before->identity == 0 || views->server.identity.value != before->identity ||
        views->server.session.value == before->session)
        return false;
    EACH (database, views->databases)
        if (strcmp(database->name, before->database) == 0)
            return database->xact_commit < before->commits;
    return false;
}

static void search_statistics(struct search *search, const char *node, const struct gap *gap)
{
    struct analysis *analysis = search->analysis;
    struct sample_cursor at =
        samples_in(samples_stream(analysis, analysis->history.by_server ? NULL : node, "postgres"),
                   (struct sample_range){gap->begin_ns - LOOK_BACK_MS * NS_PER_MS, INT64_MAX, 0});
    struct statistics before = {0};

    while (before.ns < gap->end_ns && samples_next(&at)) {
        if (at.ns > gap->begin_ns && has_lost(&before, &at.postgres->views) &&
            !has_sign(search, before.ns, at.ns))
            add(search, (struct sign){.ns = MAX(gap->begin_ns, before.ns), .node = node});
        before = statistics_of(&at.postgres->views, at.ns);
    }
}

/* With memory.oom.group, no process is left to report the crash. */
static void search_processes(struct search *search, const char *node, const struct gap *gap)
{
    struct sample_cursor at =
        samples_in(samples_stream(search->analysis, node, "kernel"),
                   (struct sample_range){gap->begin_ns - SLACK_MS * NS_PER_MS, gap->end_ns, 0});
    bool was_primary = false;

    while (samples_next(&at)) {
        const struct sample_classes *pg = at.kernel->pg;

        if (pg == NULL)
            continue;
        bool is_gone = was_primary && pg->postmaster != NULL && pg->postmaster->processes == 0;
        was_primary = pg->walwriter != NULL && pg->walwriter->processes > 0;
        if (is_gone && oom_kills_near(search->analysis, node, at.ns).found)
            add(search, (struct sign){at.ns, node, postmaster, 0});
    }
}

static void search_samples(struct search *search)
{
    for (size_t i = 0; i < search->outage->gap_count; i++) {
        const struct gap *gap = &search->outage->gaps[i];
        const char *node = primary_at(search, gap->begin_ns);

        if (node != NULL && !has_sign(search, gap->begin_ns, gap->end_ns)) {
            search_statistics(search, node, gap);
            search_processes(search, node, gap);
        }
    }
}

/* --- crashes ---------------------------------------------------------------------------------- */

static bool is_same_crash(const struct outage *outage, const struct sign *first,
                          const struct sign *later)
{
    size_t next = outage_ack_index(outage, first->ns + SLACK_MS * NS_PER_MS);

    return strcmp(first->node, later->node) == 0 &&
           (next == outage->count || outage->acks[next].done_ns > later->ns - SLACK_MS * NS_PER_MS);
}

static const char *text_of(struct arena *arena, const struct sign *sign, bool by_oom)
{
    if (by_oom)
        return arena_printf(arena, "the OOM killer ended %s on %s",
                            sign->victim != NULL ? sign->victim : "a PostgreSQL process",
                            sign->node);
    if (sign->victim == NULL)
        return arena_printf(arena, "PostgreSQL crashed on %s", sign->node);
    if (sign->signal > 0)
        return arena_printf(arena, "%s on %s was terminated by signal %ld", sign->victim,
                            sign->node, sign->signal);
    return arena_printf(arena, "%s on %s exited unexpectedly", sign->victim, sign->node);
}

static struct crash crash_of(struct analysis *analysis, const struct sign *sign)
{
    struct oom_kills kills = {0};

    if (sign->signal == 0 || sign->signal == SIGKILL)
        kills = oom_kills_near(analysis, sign->node, sign->ns);
    return (struct crash){sign->node, sign->ns, kills.found,
                          text_of(analysis->arena, sign, kills.found), kills.advice};
}

static struct crashes merge(const struct search *search)
{
    struct sign *signs = search->signs.items;
    size_t count = search->signs.count;
    ROOM_LIST(struct crash) crashes = {0};

    series_sort_items(signs, count, sizeof *signs);
    for (size_t i = 0; i < count;) {
        struct sign first = signs[i++];

        for (; i < count && is_same_crash(search->outage, &first, &signs[i]); i++)
            if (first.victim == NULL)
                first = (struct sign){first.ns, first.node, signs[i].victim, signs[i].signal};
        ROOM_APPEND(crashes, search->analysis->arena, crash_of(search->analysis, &first));
    }
    return (struct crashes){crashes.count, crashes.items};
}

struct crashes crashes_find(struct analysis *analysis)
{
    if (analysis->crashes != NULL)
        return *analysis->crashes;
    struct search search = {
        .analysis = analysis, .outage = outage_of(analysis), .terms = primary_terms(analysis)};

    search_sessions(&search);
    search_logs(&search);
    search_samples(&search);
    analysis->crashes = arena_alloc(analysis->arena, sizeof *analysis->crashes);
    *analysis->crashes = merge(&search);
    return *analysis->crashes;
}

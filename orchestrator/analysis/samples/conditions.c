/* SPDX-License-Identifier: MIT */
/*
 * Backlogs come from the last samples before a fault, and rates from the primary's last 10 seconds.
 *
 * Neither source of the WAL rate is enough by itself. pg_stat_wal lacks the statements that still
 * run, and does not exist in PostgreSQL 13. The LSN also advances over the unused rest of a segment
 * at each switch, which archive_timeout forces. So the rate follows the LSN, but omits the rest of
 * a segment that is far more than the server is known to have written between any two samples.
 */
#include "orchestrator/analysis/samples/conditions.h"

#include <math.h>
#include <stdckdint.h>
#include <string.h>
#include <sys/param.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "orchestrator/analysis/samples/samples.h"

#define SCHEMA_FILE "orchestrator/analysis/samples/conditions.def"
#include "lib/schema/schema_tables.def"

enum { RATE_SECONDS = 10, SAMPLE_AGE_SECONDS = 3, DEFAULT_SEGMENT_BYTES = 16 << 20 };
enum { WAL_PAGE_BYTES = 8192 };
enum { IDLE_SECONDS = 300 }; /* a pause after heavy writes does not make a server idle */

static struct sample_cursor views_between(struct analysis *analysis, const char *node,
                                          int64_t from_ns, int64_t to_ns)
{
    return samples_in(samples_stream(analysis, node, "postgres"),
                      (struct sample_range){.from_ns = from_ns, .to_ns = to_ns});
}

static struct opt_int distance(struct opt_lsn from, struct opt_lsn to)
{
    uint64_t bytes = to.value > from.value ? to.value - from.value : 0;

    return (struct opt_int){(int64_t) bytes, from.known && to.known && bytes <= INT64_MAX};
}

/* --- rates ------------------------------------------------------------------------------------ */

struct counters {
    int64_t ns;
    struct opt_lsn lsn;
    struct opt_int wal_bytes, commits;
    uint64_t databases; /* a hash of their names */
};

static struct counters counters_of(const struct sample_cursor *at)
{
    const struct sample_views *views = &at->postgres->views;
    struct counters now = {.ns = at->ns};

    if (views->server.recovery)
        return now;
    now.lsn = views->server.lsn;
    if (views->wal != NULL)
        now.wal_bytes = views->wal->wal_bytes;
    EACH (database, views->databases)
        now.commits.known = !ckd_add(&now.commits.value, now.commits.value, database->xact_commit);
    now.databases = sample_databases_hash(views);
    return now;
}

/* Negative if it is unknown, or a restart has reset the counter. */
static double increase(struct opt_int then, struct opt_int now)
{
    return then.known && now.known ? (double) now.value - (double) then.value : -1;
}

struct total {
    double amount, ns;
};

struct activity {
    struct total commits, wal;
    double most_written; /* between two samples, for certain */
};

/* A switch fills the rest of its segment page by page, and a sample can fall into that. */
static bool may_be_switching(struct opt_lsn then, struct opt_lsn now, uint64_t segment)
{
    return then.known && now.known && then.value / segment == now.value / segment &&
           then.value % WAL_PAGE_BYTES != 0 && now.value % WAL_PAGE_BYTES == 0;
}

/* A rest of a segment above `switch_bytes` is taken for unused. */
static struct activity add_up(struct sample_cursor at, uint64_t segment, double switch_bytes)
{
    struct activity sum = {0};
    bool skipped = false;

    for (struct counters then = {0}, now; samples_next(&at); then = now) {
        now = counters_of(&at);
        /* only one in a row, since a long statement also writes whole pages */
        skipped = !skipped && may_be_switching(then.lsn, now.lsn, segment);
        if (skipped) {
            now = then;
            continue;
        }
        double ns = (double) (now.ns - then.ns), commits = increase(then.commits, now.commits);
        struct opt_int advance = distance(then.lsn, now.lsn);

        if (commits >= 0 && now.databases == then.databases)
            sum.commits = (struct total){sum.commits.amount + commits, sum.commits.ns + ns};
        if (!advance.known)
            continue;
        double all = (double) advance.value, rest = (double) (segment - then.lsn.value % segment);
        double counted = fmin(increase(then.wal_bytes, now.wal_bytes), all);
        double written = all < rest ? all : fmax(all - rest, counted);
        sum.most_written = fmax(sum.most_written, written);
        sum.wal.amount += rest > switch_bytes ? written : all;
        sum.wal.ns += ns;
    }
    return sum;
}

static struct opt_int per_second(struct total total)
{
    double rate = total.ns > 0 ? total.amount * NS_PER_SECOND / total.ns : -1;

    return rate >= 0 && rate < 0x1p62 ? (struct opt_int){llround(rate), true} : (struct opt_int){0};
}

/* What precedes the baseline, such as a base backup, is Ordeal's preparation. */
static void measure_load(struct analysis *analysis, int64_t to_ns, int64_t seconds,
                         struct fault_conditions *found)
{
    const struct event_baseline *baseline = RECORD_FIRST(analysis->record, baseline);
    const struct event_server_size *size = RECORD_FIRST(analysis->record, server_size);
    uint64_t segment = size != NULL && size->wal_segment_bytes.value > 0
                           ? (uint64_t) size->wal_segment_bytes.value
                           : DEFAULT_SEGMENT_BYTES;
    int64_t from_ns = MAX(to_ns - seconds * NS_PER_SECOND, baseline != NULL ? baseline->from : 0);
    const struct sample_cursor samples = views_between(analysis, found->primary, from_ns, to_ns);
    struct activity sum = add_up(samples, segment, 2 * add_up(samples, segment, 0).most_written);

    found->commits_per_second = per_second(sum.commits);
    found->wal_bytes_per_second = per_second(sum.wal);
    if (found->commits_per_second.value >= IDLE_COMMITS_PER_SECOND ||
        found->wal_bytes_per_second.value >= IDLE_WAL_MIB_PER_SECOND << 20)
        found->load = LEVEL_LOADED;
    else if (found->commits_per_second.known && found->wal_bytes_per_second.known)
        found->load = MAX(found->load, LEVEL_NEARLY_IDLE);
}

/* --- at a fault ------------------------------------------------------------------------------- */

/* NULL without a recent sample. Valid until the node's samples are read again. */
static const struct sample_views *views_before(struct analysis *analysis, const char *node,
                                               const struct injected *fault)
{
    struct sample_cursor at = views_between(
        analysis, node, fault->f0_ns - SAMPLE_AGE_SECONDS * NS_PER_SECOND, fault->onset_ns);
    const struct sample_views *last = NULL;

    while (samples_next(&at))
        last = &at.postgres->views;
    return fault->placed && at.problem == NULL ? last : NULL;
}

static bool is_server(const struct run_node *node)
{
    return (node->roles & 1U << NODE_DATABASE) != 0;
}

/* Of two primaries, the one on the later timeline counts. */
static const struct sample_views *find_primary(struct analysis *analysis,
                                               const struct injected *fault, const char **ret_node)
{
    const struct sample_views *primary = NULL;
    int64_t latest = -1;

    EACH (node, analysis->record->topology->nodes) {
        const struct sample_views *views = views_before(analysis, node->name, fault);

        if (views == NULL || views->server.recovery)
            continue;
        int64_t timeline = views->checkpoint != NULL ? views->checkpoint->timeline.value : 0;
        if (timeline > latest) {
            latest = timeline;
            primary = views;
            *ret_node = node->name;
        }
    }
    return primary;
}

/* A standby knows its backlog even when it is cut off, or follows another standby. */
static void find_replay_backlogs(struct analysis *analysis, const struct injected *fault,
                                 const struct sample_views *primary, struct fault_conditions *found)
{
    const struct run_topology *topology = analysis->record->topology;
    struct replay_backlog *items = arena_array(
        analysis->arena, topology->nodes.count + primary->standbys.count, sizeof *items);
    size_t count = 0;

    EACH (node, topology->nodes) {
        if (!is_server(node) || strcmp(node->name, found->primary) == 0)
            continue;
        const struct sample_views *views = views_before(analysis, node->name, fault);
        if (views != NULL)
            items[count].bytes = distance(views->server.lsn, views->server.receive_lsn);
        items[count++].standby = node->name;
    }
    EACH (standby, primary->standbys)
        if (topology->connection != NULL && standby->name != NULL)
            items[count++] =
                (struct replay_backlog){arena_strdup(analysis->arena, standby->name),
                                        distance(standby->replay_lsn, standby->flush_lsn)};
    found->replay_backlog.items = items;
    found->replay_backlog.count = count;
}

bool conditions_is_stress(const struct injected *fault)
{
    const struct fault *kind = fault_find(fault->fault);

    return fault->holds && kind != NULL && (kind->metrics != NULL || fault_builds_up(kind));
}

/* The one that began last, or NULL. */
static const char *stress_at(const struct analysis *analysis, const struct injected *fault)
{
    const char *found = NULL;

    EACH (other, analysis->faults)
        if (conditions_is_stress(other) && other->placed && strcmp(other->step, fault->step) != 0 &&
            other->f0_ns < fault->f0_ns && (other->undo == NULL || other->held_ns > fault->f0_ns))
            found = other->fault;
    return found;
}

static struct fault_conditions at_fault(struct analysis *analysis, const struct injected *fault)
{
    struct fault_conditions found = {
        .step = fault->step, .fault = fault->fault, .during = stress_at(analysis, fault)};
    const struct sample_views *primary = find_primary(analysis, fault, &found.primary);
    const struct event_load_rate *load = RECORD_FIRST(analysis->record, load_rate);

    if (load != NULL) {
        found.load_source = load->load_source;
        found.load_table_bytes = load->table_bytes;
    }
    if (primary == NULL)
        return found;
    if (primary->checkpoint != NULL)
        found.wal_since_redo_bytes = distance(primary->checkpoint->redo_lsn, primary->server.lsn);
    if (primary->archiver != NULL)
        found.archive_backlog_files = primary->archiver->waiting;
    find_replay_backlogs(analysis, fault, primary, &found);
    measure_load(analysis, fault->onset_ns, IDLE_SECONDS, &found); /* only its level remains */
    measure_load(analysis, fault->onset_ns, RATE_SECONDS, &found);
    if (found.load == LEVEL_NEARLY_IDLE && load != NULL &&
        analysis->record->topology->promise.load != NULL)
        found.load = LEVEL_STATED;
    return found;
}

/* --- all of it -------------------------------------------------------------------------------- */

static struct server_size size_of(struct analysis *analysis, const char *node)
{
    struct server_size size = {.node = node};
    struct sample_cursor at = samples_in(samples_stream(analysis, node, "kernel"),
                                         (struct sample_range){.to_ns = INT64_MAX});

    if (samples_next(&at) && at.kernel->mem != NULL)
        size.memory_bytes =
            (struct opt_int){at.kernel->mem->total.value * 1024, at.kernel->mem->total.known};
    RECORD_EACH (analysis->record, server_size, event) {
        if (strcmp(event->node, node) != 0)
            continue;
        size.data_bytes = event->data_bytes;
        size.cores = event->cores;
        size.core_limit = event->core_limit;
        size.memory_limit_bytes = event->memory_limit_bytes;
    }
    return size;
}

struct conditions conditions_find(struct analysis *analysis, int64_t outage_end_ns)
{
    const struct run_topology *topology = analysis->record->topology;
    struct arena *arena = analysis->arena;
    struct server_size *servers = arena_array(arena, topology->nodes.count, sizeof *servers);
    struct fault_conditions *faults = arena_array(arena, analysis->faults.count, sizeof *faults);
    struct fault_conditions *chosen = NULL, *last = NULL;
    struct conditions all = {.servers.items = servers, .faults.items = faults};

    EACH (node, topology->nodes)
        if (is_server(node))
            servers[all.servers.count++] = size_of(analysis, node->name);
    EACH (fault, analysis->faults) {
        if (last != NULL && strcmp(last->step, fault->step) == 0)
            continue;
        last = &faults[all.faults.count++];
        *last = at_fault(analysis, fault);
        all.load = MAX(all.load, last->load);
        if (chosen == NULL || (last->primary != NULL && fault->onset_ns < outage_end_ns))
            chosen = last;
    }
    if (chosen != NULL)
        chosen->main = true;
    return all;
}

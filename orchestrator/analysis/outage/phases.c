/* SPDX-License-Identifier: MIT */
/*
 * An outage is divided into equal slices, which are unattributed until evidence marks them. The
 * kernel samples of the node that ends up as the primary tell what it did until it was open for
 * writes. From then on, direct probes and wait events tell routing from waiting for a standby.
 */
#include "orchestrator/analysis/outage/phases.h"

#include <string.h>
#include <sys/param.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "orchestrator/analysis/outage/phase_settings.h"
#include "orchestrator/analysis/samples/samples.h"

enum { SLICES = 4096, SHOWN = 3, MIB = 1024 * 1024 };
/* How long a sample holds, and how long if the next agrees: a thinned file has one in 10 s. */
enum { HOLDS_MS = 1000, AGREED_MS = 11000 };
enum { OPEN = OUTAGE_PHASES, ANY }; /* besides the phases: a primary that runs; any slice */

static const struct {
    const char *key, *label;
    const char *waiter; /* the backend_type whose waits explain it, or NULL */
} kinds[OUTAGE_PHASES] = {
    [OUTAGE_UNATTRIBUTED] = {"unattributed", "unattributed", "client backend"},
    [OUTAGE_MANAGER] = {"manager", "waiting for the manager", NULL},
    [OUTAGE_RESTART] = {"restart", "stopping and starting", "postmaster"},
    [OUTAGE_FILE_SYNC] = {"file_sync", "syncing files", NULL},
    [OUTAGE_REDO] = {"redo", "redo", "startup"},
    [OUTAGE_CHECKPOINT] = {"checkpoint", "end-of-recovery checkpoint", NULL},
    [OUTAGE_PROMOTION] = {"promotion", "promotion", "startup"},
    [OUTAGE_STANDBY] = {"standby", "waiting for a synchronous standby", "startup"},
    [OUTAGE_ROUTING] = {"routing", "routing", NULL},
    [OUTAGE_CUT_OFF] = {"cut_off", "primary cut off by the fault", NULL},
    [OUTAGE_DCS] = {"dcs", "DCS without a leader", NULL}};

struct division {
    struct analysis *analysis;
    const struct gap *gap;
    const char *node; /* the primary after the outage */
    bool failover, restarted, restored, synchronous, sampled;
    int64_t elected_ns;    /* 0: not seen */
    struct texts settings; /* of that node: "name = value" */
    int64_t redo_from, redo_to;
    int64_t alone_ns; /* in which it needed a standby, and had no WAL sender */
    uint8_t slices[SLICES];
};

/* --- slices ----------------------------------------------------------------------------------- */

static int64_t slice_ns(const struct division *d)
{
    return MAX(d->gap->end_ns - d->gap->begin_ns, 0) / SLICES + 1;
}

static int64_t slice_at(const struct division *d, int64_t ns)
{
    return MIN(MAX(ns - d->gap->begin_ns, 0) / slice_ns(d), SLICES);
}

/* Changes the slices that are `before`, and returns their time. */
static int64_t mark(struct division *d, int64_t from_ns, int64_t to_ns, int before, int after)
{
    int64_t ns = 0;

    for (int64_t i = slice_at(d, from_ns), end = slice_at(d, to_ns); i < end; i++)
        if (before == ANY || d->slices[i] == before) {
            d->slices[i] = (uint8_t) after;
            ns += slice_ns(d);
        }
    return ns;
}

/* --- evidence --------------------------------------------------------------------------------- */

struct sighting {
    int64_t ns; /* 0: none */
    const char *node;
};

/* The last one in the outage. No failover waits for a reset by the watchdog. */
static struct sighting last_event(const struct division *d, enum event_kind kind, int64_t until_ns)
{
    const struct record *record = d->analysis->record;
    struct sighting last = {0};

    for (const struct event *event = record->first[kind]; event != NULL;
         event = event->next_of_kind) {
        const struct event_ha_fence *fence = EVENT_AS(event, ha_fence);
        struct opt_int at = record_time(record, event);

        if (at.known && at.value >= d->gap->begin_ns && at.value <= until_ns &&
            (fence == NULL || strcmp(fence->path, "watchdog") != 0))
            last = (struct sighting){at.value, event->node};
    }
    return last;
}

static struct sample_cursor samples_around(const struct division *d, const char *stream, int64_t ms)
{
    return samples_in(samples_stream(d->analysis, d->node, stream),
                      (struct sample_range){d->gap->begin_ns - ms * NS_PER_MS,
                                            d->gap->end_ns + ms * NS_PER_MS, 0});
}

/* From the first sample after the outage, or else the last one. */
static void read_settings(struct division *d)
{
    struct sample_cursor at = samples_around(d, "postgres", AGREED_MS);

    for (int64_t ns = INT64_MIN; ns < d->gap->end_ns && samples_next(&at); ns = at.ns) {
        const struct sample_views *views = &at.postgres->views;
        const char **items =
            arena_array(d->analysis->arena, views->outage_settings.count + 1, sizeof *items);

        for (size_t i = 0; i < views->outage_settings.count; i++)
            items[i] = arena_strdup(d->analysis->arena, views->outage_settings.items[i]);
        d->settings = (struct texts){views->outage_settings.count, items};
        d->synchronous = views->server.sync_set != NULL && views->server.sync_set[0] != '\0' &&
                         d->analysis->record->topology->promise.durability != PROMISE_LOCAL;
    }
}

static bool is_doing(const struct kernel_sample *sample, const char *activity)
{
    return sample->startup != NULL && strcmp(sample->startup, activity) == 0;
}

/* Only a primary has a WAL writer. */
static int phase_of(const struct division *d, const struct kernel_sample *sample, int64_t ns)
{
    if (sample->pg != NULL && sample_class_runs(sample->pg->walwriter))
        return d->synchronous && !sample_class_runs(sample->pg->walsender) ? OUTAGE_STANDBY : OPEN;
    if (sample->startup == NULL)
        return OUTAGE_UNATTRIBUTED;
    if (is_doing(sample, "redo"))
        return OUTAGE_REDO;
    if (is_doing(sample, "checkpoint"))
        return OUTAGE_CHECKPOINT;
    if (is_doing(sample, "down"))
        return d->restored ? OUTAGE_UNATTRIBUTED : OUTAGE_MANAGER;
    if (d->failover && d->elected_ns != 0 && ns >= d->elected_ns)
        return OUTAGE_PROMOTION;
    if (is_doing(sample, "syncing"))
        return OUTAGE_FILE_SYNC;
    return is_doing(sample, "other") && !d->failover ? OUTAGE_RESTART : OUTAGE_MANAGER;
}

/* The time between two segments, as in restore_command, is redo unless the server was idle. */
static void mark_server(struct division *d)
{
    struct sample_cursor at = samples_around(d, "kernel", AGREED_MS);
    int64_t last_ns = 0, redo_ns = 0;
    int last = OUTAGE_UNATTRIBUTED;

    while (last_ns < d->gap->end_ns && samples_next(&at)) {
        int phase = phase_of(d, at.kernel, at.ns);
        int64_t holds_ns = (phase == last ? AGREED_MS : HOLDS_MS) * NS_PER_MS;
        int64_t position = at.kernel->redo_position.value;

        mark(d, last_ns, MIN(at.ns, last_ns + holds_ns), ANY, last);
        if (position != 0 && at.ns >= d->gap->begin_ns) {
            if (redo_ns != 0 && position > d->redo_to)
                mark(d, redo_ns, at.ns, ANY, OUTAGE_REDO);
            d->redo_from = d->redo_from == 0 ? position : MIN(d->redo_from, position);
            d->redo_to = MAX(d->redo_to, position);
            redo_ns = at.ns;
        } else if (phase == OPEN ||
                   (!is_doing(at.kernel, "restoring") && !is_doing(at.kernel, "other"))) {
            redo_ns = 0;
        }
        d->restarted |= at.ns >= d->gap->begin_ns && phase != OPEN && phase != OUTAGE_STANDBY &&
                        phase != OUTAGE_UNATTRIBUTED;
        d->sampled |= at.ns >= d->gap->begin_ns && phase != OUTAGE_UNATTRIBUTED;
        last = phase;
        last_ns = at.ns;
    }
}

/* Redo that was over before the manager gave up the former primary has delayed nothing. */
static void mark_manager(struct division *d)
{
    int64_t until_ns = d->elected_ns != 0 ? d->elected_ns : d->gap->end_ns;
    int64_t fenced_ns = last_event(d, EVENT_ha_fence, until_ns).ns;
    int64_t expired_ns = last_event(d, EVENT_ha_expire, until_ns).ns;
    int64_t decided_ns = MAX(fenced_ns, expired_ns), near_ns = HOLDS_MS * NS_PER_MS + slice_ns(d);

    mark(d, d->gap->begin_ns, decided_ns, OUTAGE_UNATTRIBUTED, OUTAGE_MANAGER);
    int64_t lately_ns = mark(d, decided_ns - near_ns, decided_ns, OUTAGE_REDO, OUTAGE_REDO);
    if (lately_ns < near_ns / 2 &&
        mark(d, d->gap->begin_ns, decided_ns - near_ns, OUTAGE_REDO, OUTAGE_MANAGER) > 0)
        d->redo_from = d->redo_to; /* the bytes of what remains are unknown */
}

/* A period of direct writes spans short pauses, so it says nothing about an outage as short. */
static void mark_open(struct division *d, const struct primaries *primaries)
{
    const struct gap *gap = d->gap;
    struct write_period direct = primaries_writer(primaries, gap->begin_ns, gap->end_ns);
    int64_t holds_ns = HOLDS_MS * NS_PER_MS;

    if (direct.node != NULL && strcmp(direct.node, d->node) == 0 &&
        (direct.from_ns > gap->begin_ns ||
         direct.until_ns - direct.from_ns - gap->stalled_ns > WRITE_PAUSE_MS * NS_PER_MS)) {
        mark(d, direct.from_ns, direct.until_ns, OPEN, OUTAGE_ROUTING);
        mark(d, direct.from_ns, direct.until_ns, OUTAGE_STANDBY, OUTAGE_ROUTING);
    }
    for (struct sample_cursor at = samples_around(d, "postgres", 0); samples_next(&at);)
        EACH (sessions, at.postgres->views.activity)
            if (sessions->wait_event != NULL && strcmp(sessions->wait_event, "SyncRep") == 0)
                mark(d, at.ns - holds_ns, at.ns + holds_ns, OPEN, OUTAGE_STANDBY);
}

/* A server that runs as the primary serves nobody while a fault cuts its links. */
static void mark_cut_off(struct division *d)
{
    EACH (fault, d->analysis->faults) {
        const struct fault *kind = fault_find(fault->fault);

        if (kind != NULL && fault->placed && fault->holds && strcmp(fault->node, d->node) == 0 &&
            fault_failure_kind(kind, fault->params.json) == FAILURE_NODE)
            mark(d, fault->f0_ns, fault->undone_ns != 0 ? fault->undone_ns : d->gap->end_ns, ANY,
                 OUTAGE_CUT_OFF);
    }
}

/* No manager can renew, take or release the leader lock meanwhile. */
static void mark_dcs(struct division *d, const struct periods *leaderless)
{
    EACH (period, *leaderless) {
        mark(d, period->from_ns, period->until_ns, OUTAGE_MANAGER, OUTAGE_DCS);
        mark(d, period->from_ns, period->until_ns, OUTAGE_UNATTRIBUTED, OUTAGE_DCS);
    }
}

struct cause {
    const char *node; /* that waited */
    struct phase_wait wait;
};

/* The other members show why no standby connects, but not why a connected one is slow. */
static struct cause cause_of(const struct division *d, const struct outage_phases *phases,
                             enum outage_phase phase)
{
    struct analysis *analysis = d->analysis;
    struct cause cause = {0};

    if (d->node == NULL || kinds[phase].waiter == NULL)
        return cause;
    for (const char *const *node = database_nodes(analysis->record, analysis->arena); *node != NULL;
         node++) {
        if ((strcmp(*node, d->node) == 0) == (phase == OUTAGE_STANDBY))
            continue;
        if (cause.wait.text == NULL &&
            (phase != OUTAGE_STANDBY || d->alone_ns >= phases->ns[phase] / 2)) {
            cause.node = *node;
            cause.wait = wait_in_phase(analysis, phases, phase, *node, kinds[phase].waiter);
        }
    }
    return cause;
}

/* --- the result ------------------------------------------------------------------------------- */

static const char *joined(struct arena *arena, const char *list, const char *item)
{
    if (list == NULL || item == NULL)
        return list != NULL ? list : item;
    return arena_printf(arena, "%s, %s", list, item);
}

/* A standby's backlog comes from what held up its replay before the outage. */
static const char *settings_text(const struct division *d, const struct outage_phases *phases,
                                 struct phase_wait wait)
{
    if (!d->failover && !d->restarted)
        return NULL;
    if (d->failover && phases->largest == OUTAGE_REDO) {
        struct phase_wait earlier = wait_before(d->analysis, d->gap, d->node);

        wait = earlier.settings[0] != NULL ? earlier : wait;
    }
    return phase_settings(
        &(struct phase_evidence){d->analysis, d->gap, phases, d->failover, d->settings, wait});
}

static const char *phase_text(struct arena *arena, const struct outage_phases *phases,
                              enum outage_phase phase, const struct cause *cause)
{
    double seconds = in_ms(phases->ns[phase]) / 1000, mib = (double) phases->redo_bytes / MIB;
    const char *text = arena_printf(arena, "%s %.1f s", kinds[phase].label, seconds);
    const char *details = NULL;

    if (phase == OUTAGE_REDO && phases->redo_bytes != 0)
        details = arena_printf(arena, "%.0f MiB at %.0f MiB/s", mib, mib / seconds);
    if (cause->wait.text != NULL)
        details = joined(arena, details,
                         arena_printf(arena, "%s waited for %s", cause->node, cause->wait.text));
    return details == NULL ? text : arena_printf(arena, "%s (%s)", text, details);
}

static void describe(const struct division *d, struct outage_phases *phases)
{
    struct arena *arena = d->analysis->arena;
    int64_t left_ns[OUTAGE_PHASES];

    memcpy(left_ns, phases->ns, sizeof left_ns);
    for (int rank = 0; rank < OUTAGE_PHASES; rank++) {
        enum outage_phase next = OUTAGE_UNATTRIBUTED;

        for (enum outage_phase phase = next; phase < OUTAGE_PHASES; phase++)
            next = left_ns[phase] > left_ns[next] ? phase : next;
        bool shown = left_ns[next] > 50 * NS_PER_MS &&
                     (rank < SHOWN || next == OUTAGE_UNATTRIBUTED || next == OUTAGE_DCS);
        left_ns[next] = 0;
        if (rank > 0 && !shown)
            continue;
        struct cause cause = cause_of(d, phases, next);
        phases->text = joined(arena, phases->text, phase_text(arena, phases, next, &cause));
        if (rank == 0) {
            phases->largest = next;
            phases->largest_text = phases->text;
            phases->settings = settings_text(d, phases, cause.wait);
        }
    }
}

static const struct outage_phases *add_up(const struct division *d)
{
    struct arena *arena = d->analysis->arena;
    struct outage_phases *phases = arena_alloc(arena, sizeof *phases);
    struct phase_span span = {.to_ns = d->gap->begin_ns};

    for (int64_t i = 0; i < SLICES; i++) {
        if (i + 1 < SLICES && d->slices[i + 1] == d->slices[i])
            continue;
        span = (struct phase_span){d->slices[i] == OPEN ? OUTAGE_UNATTRIBUTED : d->slices[i],
                                   span.to_ns,
                                   MIN(d->gap->begin_ns + (i + 1) * slice_ns(d), d->gap->end_ns)};
        phases->ns[span.phase] += span.to_ns - span.from_ns;
        ROOM_APPEND(phases->spans, arena, span);
    }
    phases->sampled = d->sampled;
    phases->redo_bytes = phases->ns[OUTAGE_REDO] > 0 ? d->redo_to - d->redo_from : 0;
    describe(d, phases);
    return phases;
}

const struct outage_phases *outage_phases_of(struct analysis *analysis,
                                             const struct primaries *primaries,
                                             const struct periods *leaderless,
                                             const struct gap *gap)
{
    struct division d = {.analysis = analysis, .gap = gap};
    struct sighting elected = last_event(&d, EVENT_ha_elect, gap->end_ns);
    const char *former = primaries_owner(primaries, gap->from);

    if (gap->ended)
        d.node = primaries_owner(primaries, gap->to);
    else
        d.node = elected.node != NULL ? elected.node : former;
    if (d.node == NULL || former == NULL)
        return add_up(&d);
    d.failover = strcmp(d.node, former) != 0;
    d.restored = last_event(&d, EVENT_ha_restore, gap->end_ns).ns != 0;
    d.elected_ns = elected.ns;
    read_settings(&d);
    mark_server(&d);
    d.alone_ns = mark(&d, gap->begin_ns, gap->end_ns, OUTAGE_STANDBY, OUTAGE_STANDBY);
    if (d.failover)
        mark_manager(&d);
    mark_open(&d, primaries);
    if (!d.failover)
        mark_cut_off(&d);
    mark_dcs(&d, leaderless);
    return add_up(&d);
}

const char *outage_phase_label(enum outage_phase phase)
{
    return kinds[phase].label;
}

json_t *outage_phases_json(const struct outage_phases *phases)
{
    json_t *times = json_object();

    for (size_t i = 0; i < OUTAGE_PHASES; i++)
        json_object_set_new(times, kinds[i].key, ms_json(phases->ns[i]));
    return json_pack("{s:o, s:I, s:s, s:s?, s:s}", "ms", times, "redo_bytes",
                     (json_int_t) phases->redo_bytes, "largest", kinds[phases->largest].key,
                     "settings", phases->settings, "text", phases->text);
}

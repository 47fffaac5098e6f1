/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/outage/waits.h"

#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "orchestrator/analysis/samples/samples.h"

enum { LEAST_SAMPLES = 2, BEFORE_MS = 4000 };

#define RESTORING "IPC:RestoreCommand"
#define CONFLICT                                                                                   \
    {"a recovery conflict", {"max_standby_streaming_delay", "hot_standby_feedback"}, NULL}

/* Wait events of the startup process, by how "type:event" begins. */
static const struct {
    const char *start;
    struct phase_wait wait;
} known[] = {
    {RESTORING, {"restore_command", .settings = {"restore_command"}}},
    {"IPC:RecoveryEndCommand", {"recovery_end_command", .settings = {"recovery_end_command"}}},
    {"IPC:RecoveryConflict", CONFLICT},
    {"BufferPin:", CONFLICT},
    {"Buffer:BufferCleanup", CONFLICT}, /* the same from PostgreSQL 19 on */
    {"Lock:", {"a recovery conflict", .settings = {"max_standby_streaming_delay"}}},
    {"IO:DataFileRead", {"IO:DataFileRead", {"recovery_prefetch"}, "off"}},
    {"Timeout:RecoveryApplyDelay", {"its apply delay", .settings = {"recovery_min_apply_delay"}}},
    {"Timeout:RecoveryRetrieveRetryInterval",
     {"its next attempt to get WAL", .settings = {"wal_retrieve_retry_interval"}}},
};

struct seen {
    const char *event;
    int64_t samples, last_ns;
};

struct tally {
    struct arena *arena;
    const struct outage_phases *phases;
    enum outage_phase phase;
    ROOM_LIST(struct seen) events;
};

static bool is_in_phase(const struct tally *tally, int64_t ns)
{
    EACH (span, tally->phases->spans)
        if (ns >= span->from_ns && ns < span->to_ns)
            return span->phase == tally->phase;
    return false;
}

static void count(struct tally *tally, const char *event, int64_t ns)
{
    if (!is_in_phase(tally, ns))
        return;
    EACH (seen, tally->events)
        if (strcmp(seen->event, event) == 0) {
            seen->samples += seen->last_ns != ns;
            seen->last_ns = ns;
            return;
        }
    ROOM_APPEND(tally->events, tally->arena, ((struct seen){event, 1, ns}));
}

/* The most frequent event, if its samples cover half of the phase. Empties the tally. */
static const char *take_prevailing(struct tally *tally, const struct record_stream *stream)
{
    struct seen most = {0};

    EACH (seen, tally->events)
        most = seen->samples > most.samples ? *seen : most;
    tally->events.count = 0;
    if (most.samples < LEAST_SAMPLES)
        return NULL;
    return stream->period_ns >= tally->phases->ns[tally->phase] / 2 / most.samples ? most.event
                                                                                   : NULL;
}

static struct sample_cursor samples_of(const struct tally *tally, struct record_stream *stream)
{
    const struct phase_span *spans = tally->phases->spans.items;

    return samples_in(
        stream,
        (struct sample_range){spans[0].from_ns, spans[tally->phases->spans.count - 1].to_ns, 0});
}

/* The types Activity and Client, and pg_sleep(), mean that a process has nothing to do. */
static const char *sampled_event(struct tally *tally, struct record_stream *stream,
                                 const char *process)
{
    for (struct sample_cursor at = samples_of(tally, stream); samples_next(&at);)
        EACH (group, at.postgres->views.activity) {
            const char *type = group->wait_event_type;

            if (text_equals(group->backend_type, process) && type != NULL &&
                group->wait_event != NULL && !text_equals(type, "Activity") &&
                !text_equals(type, "Client") && !text_equals(group->wait_event, "PgSleep"))
                count(tally, arena_printf(tally->arena, "%s:%s", type, group->wait_event), at.ns);
        }
    return take_prevailing(tally, stream);
}

/* The wait event exists only from PostgreSQL 15, and needs a server that accepts connections. */
static const char *sampled_child(struct tally *tally, struct record_stream *stream)
{
    for (struct sample_cursor at = samples_of(tally, stream); samples_next(&at);)
        if (text_equals(at.kernel->startup, "restoring"))
            count(tally, RESTORING, at.ns);
    return take_prevailing(tally, stream);
}

/* The checkpointer exits after the shutdown checkpoint, and the archiver when it has caught up. */
static struct phase_wait shutdown_wait(struct tally *tally, struct record_stream *stream)
{
    for (struct sample_cursor at = samples_of(tally, stream); samples_next(&at);) {
        const struct sample_classes *pg = at.kernel->pg;

        if (pg != NULL && sample_class_runs(pg->archiver) && !sample_class_runs(pg->checkpointer) &&
            !sample_class_runs(pg->startup))
            count(tally, "the archiver before it shut down", at.ns);
    }
    const char *text = take_prevailing(tally, stream);
    return (struct phase_wait){text, .settings = {text != NULL ? "archive_command" : NULL}};
}

struct phase_wait wait_in_phase(struct analysis *analysis, const struct outage_phases *phases,
                                enum outage_phase phase, const char *node, const char *process)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct tally tally = {.arena = arena, .phases = phases, .phase = phase};

    if (text_equals(process, "postmaster"))
        return shutdown_wait(&tally, samples_stream(analysis, node, "kernel"));
    const char *event = sampled_event(&tally, samples_stream(analysis, node, "postgres"), process);
    bool startup = text_equals(process, "startup");

    if (event == NULL && startup)
        event = sampled_child(&tally, samples_stream(analysis, node, "kernel"));
    if (event == NULL)
        return (struct phase_wait){0};
    for (size_t i = 0; startup && i < countof(known); i++)
        if (strncmp(event, known[i].start, strlen(known[i].start)) == 0)
            return known[i].wait;
    return (struct phase_wait){.text = arena_strdup(analysis->arena, event)};
}

struct phase_wait wait_before(struct analysis *analysis, const struct gap *gap, const char *node)
{
    struct phase_span span = {OUTAGE_REDO, gap->begin_ns - BEFORE_MS * NS_PER_MS, gap->begin_ns};
    struct outage_phases before = {.spans = {.count = 1, .items = &span},
                                   .ns[OUTAGE_REDO] = BEFORE_MS * NS_PER_MS};

    return wait_in_phase(analysis, &before, OUTAGE_REDO, node, "startup");
}

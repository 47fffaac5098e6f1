/* SPDX-License-Identifier: MIT */
/*
 * Each member that can be promoted is taken for the primary, and the worst one counts. Checkpoints
 * recycle the segments that are archived and that no slot holds, so those files count as room.
 */
#include "orchestrator/audit/wal_times.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/units.h"
#include "lib/pg/archive_command.h"
#include "orchestrator/audit/member.h"

#define SCHEMA_FILE "orchestrator/audit/wal_times.def"
#include "lib/schema/schema_tables.def"

enum { OUTAGE_S = 3600, MEASURED_MIN_S = 10 };

static constexpr double MIB = 0x1p20;

struct member {
    const struct facts *facts;
    const char *name;
    const struct postgres_preflight_reply *server;
    double rate; /* at which it would use up segments, in bytes a second */
};

/* Rounded down to two or three digits. */
static const char *time_text(struct arena *arena, double seconds)
{
    if (seconds < 120)
        return arena_printf(arena, "%.0f s", floor(seconds));
    if (seconds < 7200)
        return arena_printf(arena, "%g min", floor(seconds / 6) / 10);
    if (seconds < 172800)
        return arena_printf(arena, "%g h", floor(seconds / 360) / 10);
    return arena_printf(arena, "%.0f days", floor(seconds / 86400));
}

static const char *size_text(struct arena *arena, double bytes)
{
    if (bytes < MIB / 10)
        return arena_printf(arena, "%.1f KiB", bytes / 1024);
    return bytes < 1024 * MIB ? arena_printf(arena, "%.1f MiB", bytes / MIB)
                              : arena_printf(arena, "%.1f GiB", bytes / 1024 / MIB);
}

static double number_of(const char *setting)
{
    return setting != NULL ? strtod(setting, NULL) : 0;
}

/* ---- the WAL rate ---- */

static void find_rate(const struct facts *facts, double load, struct wal_times *times)
{
    const struct postgres_preflight_reply *primary = facts_preflight(facts, facts->state.primary);
    const struct preflight_wal *wal = primary != NULL ? primary->wal : NULL;
    const char *source = "which the topology states";
    double rate = (double) facts->topology->load.wal_rate;

    if (rate <= 0 && load > 0) {
        rate = load;
        source = "measured under the stated load";
    } else if (rate <= 0 && wal != NULL && wal->recent_s >= MEASURED_MIN_S) {
        rate = (double) wal->recent_bytes / (double) wal->recent_s;
        source = arena_printf(facts->arena, "measured on %s over %s; load.wal-rate would state it",
                              facts->state.primary->name,
                              time_text(facts->arena, (double) wal->recent_s));
    }
    times->wal_bytes_per_second = (struct opt_real){rate, rate > 0};
    times->rate_text =
        rate > 0 ? arena_printf(facts->arena, "%s/s, %s", size_text(facts->arena, rate), source)
                 : "unknown; state load.wal-rate in the topology";
}

/* archive_timeout uses up a whole segment, however little it holds. */
static double segment_rate(const struct postgres_preflight_reply *server, double rate)
{
    double timeout_s = number_of(server->settings.archive_timeout);

    return timeout_s > 0 ? fmax(rate, (double) server->wal_segment_bytes / timeout_s) : rate;
}

/* ---- one member ---- */

const struct preflight_volume *wal_volume_of(const struct postgres_preflight_reply *server)
{
    enum { DATA_WAL_AND_SPOOL = 3 };

    if (server->volumes.count == 0)
        return NULL;
    return &server->volumes.items[server->volumes.count == DATA_WAL_AND_SPOOL ? 1 : 0];
}

static double waiting_bytes(const struct postgres_preflight_reply *server)
{
    return server->archiver != NULL && !server->in_recovery
               ? (double) server->archiver->waiting * (double) server->wal_segment_bytes
               : 0;
}

struct opt_int wal_queue_max(const struct facts *facts)
{
    struct opt_int least = {0};

    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct postgres_preflight_reply *server =
            facts_preflight(facts, facts->nodes[i].node);

        if (server != NULL && server->archiver != NULL && server->archiver->queue_max_bytes.known &&
            (!least.known || server->archiver->queue_max_bytes.value < least.value))
            least = server->archiver->queue_max_bytes;
    }
    return least;
}

double wal_room_of(const struct postgres_preflight_reply *server)
{
    const struct preflight_volume *volume = wal_volume_of(server);
    double reusable = server->wal != NULL ? (double) server->wal->bytes
                                          : (double) server->recycled_wal_bytes.value;
    double held = fmax(waiting_bytes(server),
                       server->wal != NULL ? (double) server->wal->slot_bytes.value : 0);

    return (volume != NULL ? (double) volume->free_bytes : 0) + fmax(reusable - held, 0);
}

static struct wal_time volume_full(const struct member *member)
{
    struct arena *arena = member->facts->arena;
    const struct preflight_archiver *archiver = member->server->archiver;
    double room = wal_room_of(member->server);
    double limit = archiver != NULL && archiver->queue_max_bytes.known
                       ? (double) archiver->queue_max_bytes.value
                       : (double) INFINITY;
    double queue = fmax(limit - waiting_bytes(member->server), 0),
           seconds = fmin(room, queue) / member->rate;

    return (struct wal_time){
        .seconds = KNOWN(seconds),
        .setting = queue < room ? "archive-push-queue-max" : NULL,
        .text = arena_printf(arena,
                             queue < room
                                 ? "%s after archiving stops (%s has archive-push-queue-max = %s)"
                                 : "%s after archiving stops (%s has room for %s of WAL)",
                             time_text(arena, seconds), member->name,
                             size_text(arena, queue < room ? limit : room))};
}

/* Whether every standby has a slot. One that does not stream now is not asked. */
static bool standbys_have_slots(const struct facts *facts)
{
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct postgres_preflight_reply *server =
            facts_preflight(facts, facts->nodes[i].node);
        const char *slot = server != NULL ? server->settings.primary_slot_name : NULL;

        if (slot != NULL && slot[0] == '\0' && server->in_recovery)
            return false;
    }
    return true;
}

struct retention {
    double seconds;
    const char *setting, *value;
};

static struct retention by_size(const struct member *member, const char *setting, double mib)
{
    return (struct retention){mib * MIB / member->rate, setting,
                              arena_printf(member->facts->arena, "%.0fMB", mib)};
}

static struct retention by_slot(const struct member *member)
{
    const struct ha_settings *manager = &member->facts->ha->settings;
    double mib = number_of(member->server->settings.max_slot_wal_keep_size);
    struct retention slot = mib >= 0 ? by_size(member, "max_slot_wal_keep_size", mib)
                                     : (struct retention){INFINITY, "max_slot_wal_keep_size", "-1"};
    double dropped_s = (double) manager->slot_kept_ms / 1000;
    double idle_s = number_of(member->server->settings.idle_replication_slot_timeout);

    if (idle_s > 0 && idle_s < slot.seconds)
        slot = (struct retention){idle_s, "idle_replication_slot_timeout",
                                  time_text(member->facts->arena, idle_s)};
    if (manager->slot_setting == NULL || dropped_s >= slot.seconds)
        return slot;
    return (struct retention){
        dropped_s, manager->slot_setting,
        time_text(member->facts->arena, (double) manager->slot_setting_ms / 1000)};
}

static struct wal_time standby_away(const struct member *member)
{
    struct arena *arena = member->facts->arena;
    struct retention kept =
        by_size(member, "wal_keep_size", number_of(member->server->settings.wal_keep_size));
    double full_s = wal_room_of(member->server) / member->rate;

    if (standbys_have_slots(member->facts) && by_slot(member).seconds > kept.seconds)
        kept = by_slot(member);
    double seconds = fmin(kept.seconds, full_s);
    return (struct wal_time){
        .seconds = KNOWN(seconds),
        .setting = kept.setting,
        .text = arena_printf(
            arena, "%s %s, before %s (%s = %s)", seconds < full_s ? "at least" : "about",
            time_text(arena, seconds),
            seconds < full_s ? "it needs the archive or a rebuild"
                             : arena_printf(arena, "the WAL volume of %s is full", member->name),
            kept.setting, kept.value)};
}

static void keep_worst(const struct member *member, struct wal_time time,
                       const struct wal_time **worst)
{
    time.node = member->name;
    if (*worst == NULL || time.seconds.value < (*worst)->seconds.value)
        *worst = memcpy(arena_alloc(member->facts->arena, sizeof time), &time, sizeof time);
}

/* ---- the cluster ---- */

static const struct wal_time *catch_up(struct arena *arena, double rate,
                                       struct wal_measurements measured)
{
    struct wal_time *time = arena_alloc(arena, sizeof *time);

    if (measured.archiver_text == NULL) {
        time->text = "not measured; the scenario archive-rate does that under a stated load";
    } else if (measured.archiver <= rate) {
        time->text = arena_printf(arena, "never: %s", measured.archiver_text);
    } else {
        time->seconds = (struct opt_real) KNOWN(OUTAGE_S * rate / (measured.archiver - rate));
        time->text =
            arena_printf(arena, "%s after an outage of an hour: %s",
                         time_text(arena, ceil(time->seconds.value)), measured.archiver_text);
    }
    return time;
}

bool wal_is_archived(const struct postgres_preflight_reply *server)
{
    return strcmp(server->settings.archive_mode, "off") != 0 &&
           !archive_command_discards(server->settings.archive_command);
}

const struct wal_times *wal_times_of(const struct facts *facts, struct wal_measurements measured)
{
    struct wal_times *times = arena_alloc(facts->arena, sizeof *times);
    bool reported = false;

    find_rate(facts, measured.load, times);
    times->archiver_bytes_per_second = (struct opt_real){measured.archiver, measured.archiver > 0};
    for (size_t i = 0; i < facts->topology->node_count; i++) {
        const struct topology_node *node = facts->nodes[i].node;
        struct member member = {facts, node->name, facts_preflight(facts, node), 0};

        if (member.server == NULL || wal_volume_of(member.server) == NULL)
            continue;
        reported = true;
        if (!times->wal_bytes_per_second.known ||
            !member_may_lead(ha_member_of(&facts->state, node)))
            continue;
        member.rate = segment_rate(member.server, times->wal_bytes_per_second.value);
        if (wal_is_archived(member.server))
            keep_worst(&member, volume_full(&member), &times->volume_full);
        if (facts->state.count > 1)
            keep_worst(&member, standby_away(&member), &times->standby_away);
    }
    if (times->volume_full != NULL)
        times->catch_up = catch_up(facts->arena, times->wal_bytes_per_second.value, measured);
    return reported ? times : NULL;
}

const char *wal_times_shortfall(const struct facts *facts, const struct wal_times *times)
{
    int64_t promised_ms = facts->topology->service.archive_outage_ms;
    char promised[32];

    if (times == NULL || times->volume_full == NULL ||
        times->volume_full->seconds.value * 1000 >= (double) promised_ms)
        return NULL;
    return arena_printf(facts->arena, "promise.archive-outage is %s, but %s %s at %s",
                        units_duration_text(promised_ms, promised, sizeof promised),
                        times->volume_full->setting != NULL ? "the archiver drops WAL"
                                                            : "the WAL volume is full",
                        times->volume_full->text, times->rate_text);
}

struct wal_time_rows wal_time_rows(struct arena *arena, const struct wal_times *times)
{
    struct wal_time_rows rows = {0};

    if (times == NULL)
        return rows;
    LIST_ADD(arena, rows, "WAL rate", times->rate_text);
    if (times->volume_full != NULL)
        LIST_ADD(arena, rows, times->volume_full->setting != NULL ? "WAL dropped" : "Volume full",
                 times->volume_full->text);
    if (times->standby_away != NULL)
        LIST_ADD(arena, rows, "Standby away", times->standby_away->text);
    if (times->catch_up != NULL)
        LIST_ADD(arena, rows, "Catch-up", times->catch_up->text);
    return rows;
}

/* SPDX-License-Identifier: MIT */
/*
 * Crash recovery starts at the redo point of the last completed checkpoint. The next checkpoint
 * begins after checkpoint_timeout, or after max_wal_size / (1 + checkpoint_completion_target) of
 * WAL, and is spread over checkpoint_completion_target of the same distance. The WAL to replay is
 * therefore greatest just before it ends. A slow disk makes it end later than that.
 */
#include "orchestrator/engine/parts/backlog.h"

#include <math.h>
#include <sys/param.h>

#include "lib/base/clock.h"

enum { RECENT_S = 3, REACTION_S = 4 /* until the load has stopped and replay is released */ };

enum { WAL_PAGE_BYTES = 8192 };

/*
 * pg_stat_wal lacks the statements that still run, and the LSN also advances over the rest of a
 * segment at a switch. So this follows the LSN, but omits a rest that is far more than the server
 * has lately written between two replies.
 */
static void count_written(struct backlog *backlog, const struct backlog_server *now)
{
    const struct backlog_server *before = &backlog->counted;
    struct backlog_totals *totals = &backlog->totals;
    uint64_t segment = (uint64_t) MAX(now->segment_bytes, 1);
    double advanced = (double) (now->lsn - before->lsn);
    double rest = (double) (segment - before->lsn % segment);
    double reported = (double) (now->wal_bytes.value - before->wal_bytes.value);
    double certain = advanced < rest ? advanced : fmax(advanced - rest, fmin(reported, advanced));

    /* A switch fills the rest page by page. The next reply tells whether this one fell into it. */
    if (advanced < rest && advanced > 2 * fmax(totals->most_written, reported) &&
        now->lsn % WAL_PAGE_BYTES == 0 && before->lsn == backlog->last.lsn)
        return;
    totals->most_written = fmax(0.95 * totals->most_written, certain);
    totals->written += rest > 2 * totals->most_written ? certain : advanced;
    backlog->counted = *now;
}

void backlog_add(struct backlog *backlog, const struct backlog_server *primary, int64_t at_ns)
{
    const struct backlog_server *last = &backlog->last;
    double seconds = (double) (at_ns - backlog->at_ns) / NS_PER_SECOND;

    if (backlog->at_ns == 0 || primary->checkpointer.value != last->checkpointer.value ||
        primary->lsn < last->lsn) {
        backlog->restarts++;
        backlog->counted = *primary;
    } else {
        double advanced = (double) (primary->lsn - last->lsn);

        backlog->totals.seconds += seconds;
        backlog->totals.advanced += advanced;
        count_written(backlog, primary);
        backlog->recent_rate = (backlog->recent_rate * RECENT_S + advanced) / (RECENT_S + seconds);
        if (primary->redo_lsn != last->redo_lsn && last->redo_lsn >= backlog->from_lsn)
            backlog->peak_bytes = backlog_redo_bytes(backlog);
    }
    if (!primary->replay_lsn.known || primary->replay_lsn.value != last->replay_lsn.value ||
        primary->replay_lsn.value >= primary->lsn)
        backlog->replayed_ns = at_ns;
    backlog->last = *primary;
    backlog->at_ns = at_ns;
}

double backlog_redo_bytes(const struct backlog *backlog)
{
    return (double) (backlog->last.lsn - MIN(backlog->last.redo_lsn, backlog->last.lsn));
}

double backlog_worst_bytes(const struct backlog *backlog)
{
    const struct backlog_server *server = &backlog->last;
    double segment = (double) server->segment_bytes, spread = 1 + server->completion;

    if (backlog->totals.seconds <= 0 || backlog->totals.advanced <= 0)
        return (double) NAN;
    double by_size = MAX(1, floor((double) server->max_wal_bytes / segment / spread)) * segment;
    double by_time =
        backlog->totals.advanced / backlog->totals.seconds * (double) server->checkpoint_ms / 1000;
    return MAX(MIN(by_size, by_time) * spread, backlog->peak_bytes);
}

const char *backlog_danger(struct arena *arena, const struct backlog *backlog,
                           const struct postgres_backlog_reply *reply, double data_bytes)
{
    double margin = 2 * (double) backlog->last.segment_bytes + REACTION_S * backlog->recent_rate;

    EACH (volume, reply->volumes)
        if ((double) volume->free_bytes - margin -
                (volume == reply->volumes.items ? data_bytes : 0) <
            (double) volume->total_bytes / 10)
            return arena_printf(arena, "the volume of %s would have less than 10%% free",
                                volume->path);
    if (reply->server != NULL && reply->server->slot_room.known &&
        (double) reply->server->slot_room.value < margin)
        return "a replication slot would reach max_slot_wal_keep_size";
    return NULL;
}

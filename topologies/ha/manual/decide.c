/* SPDX-License-Identifier: MIT */
#include "topologies/ha/manual/decide.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "lib/base/utf8.h"
#include "lib/pg/pg.h"

static constexpr int64_t ROOM_BYTES = INT64_C(16) * 1024 * 1024; /* a WAL segment */

static void rule(struct ruling *ruling, enum decision decision, const struct ha_member *node,
                 const char *format, ...) PRINTF_LIKE(4, 5);

static void rule(struct ruling *ruling, enum decision decision, const struct ha_member *node,
                 const char *format, ...)
{
    va_list args;

    ruling->decision = decision;
    ruling->node = node;
    va_start(args, format);
    utf8_format(ruling->text, sizeof ruling->text, format, args);
    va_end(args);
}

const struct ha_member *decide_deposed(const struct memory *memory, const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].primary && state->members[i].node != memory->primary &&
            state->members[i].timeline < memory->timeline)
            return &state->members[i];
    return NULL;
}

/* A primary that the runbook did not make and cannot place. */
static const struct ha_member *foreign_primary(const struct memory *memory,
                                               const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].primary && (state->members[i].node != memory->primary ||
                                          state->members[i].timeline != memory->timeline))
            return &state->members[i];
    return NULL;
}

size_t decide_able(const struct memory *memory, const struct ha_state *state)
{
    const char *setting = memory->sets.count == 0 ? "" : memory->sets.items[memory->sets.count - 1];
    struct quorum_set set;
    size_t able = 0;

    if (quorum_parse(state->arena, setting, &set, NULL) != STATUS_OK)
        return 0;
    for (size_t i = 0; i < state->count; i++)
        able += state->members[i].running && !state->members[i].primary &&
                state->members[i].node != memory->primary && !state->members[i].cascading &&
                quorum_names(&set, state->members[i].node->application_name);
    return able;
}

static size_t demanded(const struct memory *memory, const struct ha_state *state)
{
    const char *setting = memory->sets.count == 0 ? "" : memory->sets.items[memory->sets.count - 1];
    struct quorum_set set;

    return quorum_parse(state->arena, setting, &set, NULL) == STATUS_OK ? set.k : 1;
}

bool decide_unheard(const struct memory *memory, const struct ha_state *before,
                    const struct ha_state *now)
{
    const struct ha_member *primary = ha_member_of(now, memory->primary);
    size_t waiting = 0;

    for (size_t i = 0; i < now->count; i++) {
        const struct ha_member *member = &now->members[i];

        if (member == primary || !member->running)
            continue;
        if (member->lsn >= primary->lsn || member->lsn > before->members[i].lsn)
            return false;
        waiting++;
    }
    return waiting > 0 && demanded(memory, now) == 0;
}

/* Fail over if that is safe or allowed to lose; nothing has been changed yet. */
static void rule_failover(const struct memory *memory, const struct ha_state *state,
                          const struct facts *facts, const struct ha_member *primary,
                          const char *why, struct ruling *ruling)
{
    struct election election;

    elect_best(memory, state, NULL, true, &election);
    if (election.chosen == NULL || (!election.safe && !facts->allow_loss))
        rule(ruling, DECIDE_REFUSE, primary, "%s; not promoted: %s", why, election.reason);
    else
        rule(ruling, DECIDE_FAIL_OVER, primary, "%s", why);
}

/* The commit never came to wait for a standby: the primary's own disk holds it up. */
static bool waits_for_itself(const struct facts *facts)
{
    return strncasecmp(facts->event, "WAL", 3) == 0; /* "WalSync" from PostgreSQL 17 */
}

/*
 * A commit needs no room where WAL segments are reused, a new row soon does. Asked only once the
 * writers have stopped.
 */
static bool has_room(const struct ha_member *member)
{
    return !member->server.room_bytes.known || member->server.room_bytes.value >= ROOM_BYTES;
}

/* A commit goes on, too, where the WAL lies on another disk than the data, and only that hangs. */
static bool takes_data(const struct ha_member *member)
{
    return member->answer.hung_writes == 0;
}

/* It accepts, and its writers cannot go on: would they on another one? */
static void rule_replacement(const struct memory *memory, const struct ha_state *state,
                             const struct facts *facts, const struct ha_member *primary,
                             struct ruling *ruling)
{
    struct election election;

    elect_best(memory, state, NULL, true, &election);
    if (election.chosen == NULL || (!election.safe && !facts->allow_loss))
        rule(ruling, DECIDE_WAIT, primary,
             "the primary is running %s, but a failover is not safe: %s",
             has_room(primary) ? "without its quorum" : "without free space for data",
             election.reason);
    else if (!has_room(primary) && !has_room(election.chosen))
        rule(ruling, DECIDE_WAIT, primary, "neither the primary nor %s has free space for data",
             election.chosen->node->name);
    else if (!has_room(primary))
        rule(ruling, DECIDE_FAIL_OVER, primary,
             "the primary is running but has no free space for data");
    else if (!takes_data(primary))
        rule(
            ruling, DECIDE_FAIL_OVER, primary,
            "the primary is running but its data disk hangs: %lld sessions are waiting for a write",
            (long long) primary->answer.hung_writes);
    else if (facts->probe == PROBE_UNHEARD)
        rule(ruling, DECIDE_FAIL_OVER, primary,
             "the primary is running but cut off: no standby has received its last commit");
    else if (facts->no_slot)
        rule(ruling, DECIDE_FAIL_OVER, primary,
             "the primary is running but has no free connection slot for a test commit");
    else if (waits_for_itself(facts))
        rule(ruling, DECIDE_FAIL_OVER, primary,
             "the primary is running but cannot write: a commit is waiting for %s", facts->event);
    else if (facts->reconnecting)
        rule(ruling, DECIDE_WAIT, primary, "waiting up to %lld ms for the standbys to reconnect",
             (long long) facts->recovery_ms);
    else
        rule(ruling, DECIDE_FAIL_OVER, primary,
             "the primary is running but cut off: its quorum did not acknowledge a commit");
}

/*
 * The primary accepts. While too few standbys are there to acknowledge, it is not dead: it waits
 * for its quorum, and so do the writers. With enough of them, only a commit tells whether the
 * primary is cut off from them.
 */
static void rule_accepting(const struct memory *memory, const struct ha_state *state,
                           const struct facts *facts, const struct ha_member *primary,
                           struct ruling *ruling)
{
    size_t able = decide_able(memory, state), k = demanded(memory, state);

    if (!facts->writes_known) {
        rule(ruling, DECIDE_WAIT, primary, "the primary accepts connections");
        return;
    }
    if (able < k) {
        rule(ruling, DECIDE_WAIT, primary,
             "the primary is healthy and waiting for its quorum: %zu of %zu required standbys are "
             "available",
             able, k);
        return;
    }
    if (facts->probe == PROBE_NONE) {
        rule(ruling, DECIDE_PROBE, primary, "checking whether the primary reaches its quorum");
        return;
    }
    if (facts->probe == PROBE_ACKNOWLEDGED && has_room(primary) && takes_data(primary)) {
        rule(ruling, DECIDE_WAIT, primary,
             "the primary can commit with its quorum; a failover would not restore client writes");
        return;
    }
    rule_replacement(memory, state, facts, primary, ruling);
}

static bool is_recovering(const struct ha_member *member)
{
    return member->server.refusal != NULL &&
           strcmp(member->server.refusal, PG_CANNOT_CONNECT_NOW) == 0;
}

bool decide_interrupted(const struct memory *memory, const struct ha_state *state)
{
    return is_recovering(ha_member_of(state, memory->primary)) ||
           decide_able(memory, state) < demanded(memory, state);
}

void decide_failover(const struct memory *memory, const struct ha_state *state,
                     const struct facts *facts, struct ruling *ret_ruling)
{
    const struct ha_member *primary = ha_member_of(state, memory->primary);
    const struct ha_member *deposed = decide_deposed(memory, state);
    const struct ha_member *foreign = foreign_primary(memory, state);
    int64_t grace_ms = is_recovering(primary) ? facts->recovery_ms : facts->silent_ms;

    if (deposed != NULL)
        rule(ret_ruling, DECIDE_FENCE, deposed,
             "the former primary is still running on timeline %u, although %s replaced it on "
             "timeline %u",
             deposed->timeline, memory->primary->name, memory->timeline);
    else if (foreign != NULL)
        rule(ret_ruling, DECIDE_REFUSE, foreign,
             "%s is primary on timeline %u, but Ordeal did not promote it (expected %s on timeline "
             "%u)",
             foreign->node->name, foreign->timeline, memory->primary->name, memory->timeline);
    else if (facts->writes_again)
        rule(ret_ruling, DECIDE_WAIT, primary, "client writes have resumed");
    else if (primary->primary)
        rule_accepting(memory, state, facts, primary, ret_ruling);
    else if (ha_starting(primary) && facts->starting_ms < grace_ms)
        rule(ret_ruling, DECIDE_WAIT, primary,
             "the primary is running but %s; waiting up to %lld ms",
             is_recovering(primary) ? "in crash recovery" : "not responding", (long long) grace_ms);
    else
        rule_failover(memory, state, facts, primary,
                      primary->problem != NULL ? primary->problem
                                               : "the primary has unexpectedly become a standby",
                      ret_ruling);
}

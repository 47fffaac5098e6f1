/* SPDX-License-Identifier: MIT */
/*
 * The HA manager's settings and the promise come first, since PostgreSQL's settings must keep that
 * promise. The audit then runs on a copy of the facts that has all new values. That shows which
 * findings the change corrects, and which new ones a stronger promise brings.
 */
#include "orchestrator/doctor/change.h"

#include <inttypes.h>
#include <math.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/text.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/audit/promise.h"
#include "orchestrator/audit/site.h"
#include "orchestrator/audit/wal_times.h"
#include "topologies/ha/quorum.h"

#define SYNC_NAMES "synchronous_standby_names"

struct advising {
    struct arena *arena;
    struct facts facts; /* a copy, which gets each change */
    struct topology *topology;
    /* Before the change: all members, those that may become the primary, and the primary. */
    LIST_OF(const struct postgres_preflight_reply *) servers, leaders;
    const struct postgres_preflight_reply *primary;
    struct ha_changes *changes;
};

const struct ha_rewind_logins_reply *change_manager_on(const struct facts *facts, size_t node)
{
    return REPLY_OF(facts->arena, ha_rewind_logins, facts->nodes[node].facts[FACT_REWIND].json);
}

/* ---- the copy ---- */

static void *copy_of(struct arena *arena, const void *items, size_t count, size_t size)
{
    return memcpy(arena_array(arena, count, size), items, count * size);
}

/* Sets a key in an object of each member's reply. `object` NULL is the reply itself. */
static void patch(struct advising *self, enum fact_source source, const char *object,
                  const char *key, json_t *value)
{
    OWNED_JSON json_t *update = object != NULL ? json_pack("{s:{s:o}}", object, key, value)
                                               : json_pack("{s:o}", key, value);

    for (size_t i = 0; i < self->topology->node_count; i++) {
        struct fact *fact = &self->facts.nodes[i].facts[source];
        json_t *copy = json_own(self->arena, json_deep_copy(fact->json));

        json_object_update_recursive(copy, json_own(self->arena, json_deep_copy(update)));
        fact->json = copy;
    }
}

/* `stored` is the value in the unit of pg_settings. */
static void set(struct advising *self, struct ha_change change, const char *stored)
{
    change.place = CHANGE_POSTGRES;
    *LIST_ADD(self->arena, *self->changes) = change;
    patch(self, FACT_SERVER, "settings", change.name, json_string(stored));
    patch(self, FACT_MEMBER, "facts", arena_printf(self->arena, "settings.%s", change.name),
          json_string(change.value));
}

static bool any_has(const struct advising *self, const char *name, const char *value)
{
    EACH (server, self->servers)
        if (text_equals(values_text(values_in((*server)->source, "settings"), name), value))
            return true;
    return false;
}

/* ---- durability ---- */

/* One list serves all members, since a primary does not count itself. */
static const char *quorum_of(struct advising *self, size_t count)
{
    struct texts names = {0};

    for (size_t i = 0; i < self->facts.state.count; i++) {
        struct ha_member *member = &self->facts.state.members[i];

        if (member->delayed || member->cascading || member->never_synchronous)
            continue;
        member->sync = !member->primary;
        LIST_ADD(self->arena, names, quote_identifier(self->arena, member->node->application_name));
    }
    self->facts.state.sync_set =
        arena_printf(self->arena, "ANY %zu (%s)", count, texts_join(self->arena, names, ", "));
    return self->facts.state.sync_set;
}

static bool lacks_list(const struct advising *self)
{
    EACH (server, self->leaders)
        if (promise_check_sync_set((*server)->settings.synchronous_standby_names, "quorum", NULL) !=
            STATUS_OK)
            return true;
    return false;
}

/*
 * A fixed list is always strict, so it needs a spare standby. A primary's list that leaves members
 * out, such as those of its own zone, is not replaced.
 */
static void advise_quorum(struct advising *self, size_t standbys)
{
    const char **promise = &self->topology->promise.durability;
    const char *present = self->facts.state.sync_set;
    bool works = promise_check_sync_set(present, "quorum", NULL) == STATUS_OK;
    struct quorum_set old = {0};

    if (lacks_list(self) && quorum_parse(self->arena, present, &old, NULL) == STATUS_OK &&
        standbys > MAX(old.k, 1) &&
        (!works || quorum_size(&old, self->facts.state.primary->application_name) == standbys)) {
        const char *names = quorum_of(self, MAX(old.k, 1));

        set(self,
            (struct ha_change){.name = SYNC_NAMES,
                               .value = names,
                               .cost = "Each commit waits until a standby has flushed it, which "
                                       "adds a round trip. Writes stop while too few are left."},
            names);
        works = true;
    }
    if (works && !promise_needs_standby(*promise))
        *promise = "quorum";
}

/* All members get the primary's value, unless that is too weak itself. */
static void advise_commit(struct advising *self)
{
    const char *promise = self->topology->promise.durability;
    const char *value = self->primary->settings.synchronous_commit;
    bool weak = false;

    EACH (server, self->leaders)
        weak |= promise_exceeds_commit((*server)->settings.synchronous_commit, promise);
    if (promise_exceeds_commit(value, promise))
        value = "on";
    if (weak)
        set(self,
            (struct ha_change){.name = "synchronous_commit",
                               .value = value,
                               .cost = "Each commit waits until its WAL is flushed."},
            value);
}

/* ---- PostgreSQL's other settings ---- */

static bool always(const struct advising *)
{
    return true;
}

static bool promises_native_slots(const struct advising *self)
{
    return promises_slots(&self->topology->consumers, "native");
}

static bool needs_logical_level(const struct advising *self)
{
    return self->topology->consumers.slots != NULL &&
           !promises_slots(&self->topology->consumers, "none") &&
           self->primary->version_number < 190000;
}

/* Would a former primary be left out, unless it can be rewound? */
static bool lacks_rewind(const struct advising *self, bool of_manager)
{
    for (size_t i = 0; i < self->topology->node_count; i++) {
        const struct ha_rewind_logins_reply *reply = change_manager_on(&self->facts, i);

        if (reply != NULL && !reply->rebuilds && !(of_manager && reply->use_pg_rewind))
            return true;
    }
    return false;
}

static bool needs_hints(const struct advising *self)
{
    return lacks_rewind(self, false) && any_has(self, "data_checksums", "off");
}

static const struct {
    const char *name, *wrong, *value;
    bool (*applies)(const struct advising *self);
    const char *cost;
    bool restarts;
} switches[] = {
    {"fsync", "off", "on", always, "Commits and checkpoints wait for the drive.", false},
    {"full_page_writes", "off", "on", always, "The WAL grows after each checkpoint.", false},
    {"track_activities", "off", "on", always, "Each statement is copied to shared memory.", false},
    {"track_counts", "off", "on", always, "Each backend counts its work.", false},
    {"wal_log_hints", "off", "on", needs_hints,
     "The WAL grows, and writes stop during the restart.", true},
    {"wal_level", "replica", "logical", needs_logical_level,
     "The WAL grows, and writes stop during the restart.", true},
    {"sync_replication_slots", "off", "on", promises_native_slots,
     "Each standby keeps another connection to the primary.", false},
    {"hot_standby_feedback", "off", "on", promises_native_slots,
     "A long query on a standby holds back vacuum on the primary.", false},
};

static void advise_switches(struct advising *self)
{
    for (size_t i = 0; i < countof(switches); i++)
        if (any_has(self, switches[i].name, switches[i].wrong) && switches[i].applies(self))
            set(self,
                (struct ha_change){.name = switches[i].name,
                                   .value = switches[i].value,
                                   .cost = switches[i].cost,
                                   .restarts = switches[i].restarts},
                switches[i].value);
    if (!lacks_rewind(self, true))
        return;
    LIST_ADD(self->arena, *self->changes, .place = CHANGE_MANAGER,
             .name = "postgresql.use_pg_rewind", .value = "true",
             .cost = "A former primary discards the WAL that its successor lacks.");
    patch(self, FACT_REWIND, NULL, "use_pg_rewind", json_true());
}

/* Of the member that has the least, in bytes. */
static double least_room(const struct advising *self)
{
    double room = INFINITY;

    EACH (server, self->servers)
        room = fmin(room, wal_room_of(*server));
    return room;
}

/* What the slots hold now, and half of the room that is left, in whole segments. */
static void advise_slot_limit(struct advising *self)
{
    double held = 0, segment = (double) self->primary->wal_segment_bytes;

    if (!any_has(self, "max_slot_wal_keep_size", "-1") ||
        any_has(self, "max_replication_slots", "0"))
        return;
    EACH (server, self->servers) {
        if ((*server)->wal == NULL)
            return;
        held = fmax(held, (double) (*server)->wal->slot_bytes.value);
    }
    double segments = ceil(held / segment) + fmax(floor(least_room(self) / 2 / segment), 2);
    const char *mib = arena_printf(self->arena, "%.0f", segments * segment / 0x1p20);
    set(self,
        (struct ha_change){.name = "max_slot_wal_keep_size",
                           .value = arena_printf(self->arena, "%sMB", mib),
                           .cost = "A standby that falls further behind needs the archive or a "
                                   "rebuild, and a consumer of a logical slot a new snapshot."},
        mib);
}

/* Each timeout uses up a segment, and those of the promised outage of the archive must fit. */
static void advise_archive_timeout(struct advising *self)
{
    enum { USUAL_S = 60 };
    const struct opt_int queue = wal_queue_max(&self->facts);
    double room = fmin(least_room(self), queue.known ? (double) queue.value : (double) INFINITY);
    double segments = fmax(floor(room / (double) self->primary->wal_segment_bytes), 1);
    int64_t seconds = (int64_t) fmax(
        USUAL_S, ceil((double) self->topology->service.archive_outage_ms / 1000 / segments));
    bool off = false;

    if (self->primary->archiver != NULL && self->primary->archiver->timeout_s > 0)
        seconds = self->primary->archiver->timeout_s;
    const char *stored = arena_printf(self->arena, "%" PRId64, seconds);
    EACH (server, self->servers)
        off |= (*server)->archiver != NULL && (*server)->archiver->timeout_s == 0;
    if (!off || self->topology->archive.tool == NULL)
        return;
    set(self,
        (struct ha_change){.name = "archive_timeout",
                           .value = arena_printf(self->arena, "%ss", stored),
                           .cost = "The archive gets a segment that often, however empty it is."},
        stored);
    patch(self, FACT_SERVER, "archiver", "timeout_s", json_integer(seconds));
}

/* ---- the whole ---- */

static void advise_promise(struct advising *self, const struct topology *old)
{
    const char *durability = self->topology->promise.durability;

    if (strcmp(durability, old->promise.durability) != 0)
        LIST_ADD(self->arena, *self->changes, .place = CHANGE_PROMISE, .name = "durability",
                 .value = durability,
                 .cost = promise_needs_standby(old->promise.durability)
                             ? "Only a second standby can keep the promise quorum."
                             : "A run then fails if a failover loses a commit.");
    if (self->topology->promise.failover_ms != old->promise.failover_ms)
        LIST_ADD(self->arena, *self->changes, .place = CHANGE_PROMISE, .name = "failover",
                 .value = arena_printf(self->arena, "%" PRId64 "s",
                                       self->topology->promise.failover_ms / 1000),
                 .cost = "No timeouts keep the present promise. The present timeouts keep this.");
}

static void advise_manager(struct advising *self, size_t standbys)
{
    struct ha *ha = self->facts.ha;
    struct ha_bounds bounds = {.standbys = standbys};

    for (size_t i = 0; i < self->topology->node_count; i++)
        if (change_manager_on(&self->facts, i) != NULL)
            bounds.watchdog_margin_s =
                MAX(bounds.watchdog_margin_s,
                    change_manager_on(&self->facts, i)->watchdog_margin_s.value);
    if (ha->driver->advise(ha, self->arena, self->topology, bounds, self->changes))
        patch(self, FACT_SERVER, "settings", SYNC_NAMES, json_string(quorum_of(self, 1)));
}

/* False if a member's settings are unknown, or if commits could wait for one that is unhealthy. */
static bool copy_facts(struct advising *self, const struct facts *facts)
{
    const struct ha_state *state = &facts->state;

    if (facts->topology->url != NULL || state->primary == NULL ||
        (facts->ha->driver->advise != NULL && facts->ha->settings.values == NULL))
        return false;
    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++) {
        const struct postgres_preflight_reply *server = facts_preflight(facts, member->node);

        if (server == NULL || ha_member_problem(self->arena, member, ha_primary(state)) != NULL)
            return false;
        LIST_ADD(self->arena, self->servers, server);
        if (member_may_lead(member))
            LIST_ADD(self->arena, self->leaders, server);
    }
    self->primary = facts_preflight(facts, state->primary);
    self->facts.topology = self->topology =
        copy_of(self->arena, facts->topology, 1, sizeof *facts->topology);
    self->facts.ha = copy_of(self->arena, facts->ha, 1, sizeof *facts->ha);
    self->facts.ha->topology = self->topology;
    self->facts.nodes =
        copy_of(self->arena, facts->nodes, facts->topology->node_count, sizeof *facts->nodes);
    self->facts.state.members =
        copy_of(self->arena, state->members, state->count, sizeof *state->members);
    return true;
}

const struct change *change_advise(const struct facts *facts)
{
    struct change *change = arena_alloc(facts->arena, sizeof *change);
    struct advising self = {.arena = facts->arena, .facts = *facts, .changes = &change->settings};

    if (!copy_facts(&self, facts))
        return NULL;
    if (facts->ha->driver->advise != NULL)
        advise_manager(&self, site_fewest_standbys(facts));
    else if (!ha_owns_setting(facts->ha->driver, SYNC_NAMES))
        advise_quorum(&self, site_fewest_standbys(facts));
    advise_commit(&self);
    advise_switches(&self);
    advise_slot_limit(&self);
    advise_archive_timeout(&self);
    advise_promise(&self, facts->topology);
    if (change->settings.count == 0)
        return NULL;
    const struct audit_findings after = audit_all(&self.facts);
    EACH (finding, after)
        if (finding->checked && finding->rule->severity != AUDIT_NOTE)
            *LIST_ADD(facts->arena, change->left) = *finding;
    change->facts = facts;
    return change;
}

bool change_leaves(const struct change *change, const struct audit_finding *finding)
{
    EACH (left, change->left)
        if (left->rule == finding->rule &&
            (left->node == finding->node || text_equals(left->node, finding->node)))
            return true;
    return false;
}

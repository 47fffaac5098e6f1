/* SPDX-License-Identifier: MIT */
/* Rules about logical slots: would one survive a failover, and what could its consumer get? */
#include "lib/base/text.h"
#include "orchestrator/audit/audit.h"

/* The primary needs a standby's settings, too, for the time after a failover. */
const char *slot_obstacle(const struct facts *facts, const struct ha_member *member)
{
    const struct consumer_promise *promise = &facts->topology->consumers;
    const struct postgres_preflight_reply *server =
        ha_is_candidate(member) ? facts_preflight(facts, member->node) : NULL;

    if (server == NULL)
        return NULL;
    /* not every version of PostgreSQL has all of these settings */
    if (text_equals(server->settings.wal_level, "replica") && server->version_number < 190000)
        return "wal_level is replica, so there can be no logical slot";
    if (promises_slots(promise, "none"))
        return NULL;
    if (server->in_recovery && text_equals(server->settings.primary_slot_name, ""))
        return "a logical slot would not survive a failover: primary_slot_name is empty";
    if (!promises_slots(promise, "native"))
        return NULL;
    if (server->version_number < 170000)
        return "failover slots need PostgreSQL 17 or later";
    if (text_equals(server->settings.sync_replication_slots, "off"))
        return "a logical slot would not survive a failover: sync_replication_slots is off";
    if (text_equals(server->settings.hot_standby_feedback, "off"))
        return "a logical slot would not survive a failover: hot_standby_feedback is off";
    if (member->server.lacks_dbname)
        return "a logical slot would not survive a failover: primary_conninfo has no dbname";
    return NULL;
}

static bool promises_survival(const struct facts *facts)
{
    const struct consumer_promise *promise = &facts->topology->consumers;

    return promise->slots != NULL && !promises_slots(promise, "none");
}

static bool forbids_phantoms(const struct facts *facts)
{
    return promises_survival(facts) && !facts->topology->consumers.phantoms;
}

static void slot_failover(const struct audit *audit)
{
    const char *obstacle =
        slot_obstacle(audit->facts, ha_member_of(&audit->facts->state, audit->node));

    if (obstacle != NULL)
        audit_found(audit, "%s", obstacle);
}

static void slot_phantoms(const struct audit *audit)
{
    if (promises_permanent_slots(&audit->topology->consumers) && !audit->server->in_recovery)
        audit_found(audit, "a permanent slot's consumer does not wait for the standbys");
    else if (promises_slots(&audit->topology->consumers, "native") &&
             !(audit->server->in_recovery && audit->facts->ha->settings.sets_standby_slots) &&
             ha_is_candidate(ha_member_of(&audit->facts->state, audit->node)) &&
             text_equals(audit->server->settings.synchronized_standby_slots, ""))
        audit_found(audit, "synchronized_standby_slots is empty");
}

static bool has_slot(const struct ha_member *member, const char *name)
{
    EACH (slot, member->server.slots)
        if (!slot->temporary && strcmp(slot->name, name) == 0)
            return true;
    return false;
}

static void slot_copies(const struct audit *audit)
{
    const struct ha_state *state = &audit->facts->state;
    const struct ha_member *primary = ha_primary(state);

    for (size_t i = 0; primary != NULL && i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        EACH (slot, primary->server.slots)
            if (slot->logical && !slot->temporary && member->running && ha_is_candidate(member) &&
                !has_slot(member, slot->name))
                audit_found_with(audit, member->node, NULL, "it has no copy of the logical slot %s",
                                 slot->name);
    }
}

static bool may_want_copies(const struct facts *facts)
{
    return !promises_slots(&facts->topology->consumers, "none");
}

const struct audit_rule consumer_rules[] = {
    {.id = "slot-failover",
     .when = "A setting keeps a logical slot from surviving a failover as promised.",
     .source = FACT_SERVER,
     .severity = AUDIT_ERROR,
     .why = "After a failover, a consumer of the change stream would need a new snapshot.",
     .fix = "Change the setting on every member, or promise.slots in the topology.",
     .check = slot_failover,
     .applies = promises_survival},
    {.id = "slot-phantoms",
     .when = "The promise forbids phantoms, but a consumer does not wait for the standbys.",
     .source = FACT_SERVER,
     .severity = AUDIT_ERROR,
     .why = "A consumer can receive a transaction that a failover then loses.",
     .fix = "Use failover slots and list the standbys' slots in synchronized_standby_slots, or set "
            "promise.allow-phantoms.",
     .check = slot_phantoms,
     .applies = forbids_phantoms},
    {.id = "slot-copy",
     .when = "A standby has no copy of one of the primary's logical slots.",
     .source = FACT_MEMBERS,
     .risk = RISK_DATA,
     .why = "A failover to this member loses the slot, and its consumer misses changes.",
     .fix = "Make it a failover slot or a permanent slot of the HA manager, or set promise.slots "
            "to none.",
     .check = slot_copies,
     .applies = may_want_copies},
    {.id = NULL},
};

/* SPDX-License-Identifier: MIT */
/* Rules about each PostgreSQL server, from its answer to postgres.preflight. */
#include <inttypes.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/audit/promise.h"
#include "orchestrator/audit/wal_times.h"
#include "topologies/ha/quorum.h"

enum { FREE_PERCENT_MIN = 10, FREE_PERCENT_LOW = 20 }; /* of a volume under test */

static constexpr int64_t MIB = 1048576;

static bool is_primary(const struct audit *audit)
{
    const struct ha_member *member = ha_member_of(&audit->facts->state, audit->node);

    return member != NULL && member->primary;
}

/* The catalogs are the same on all members, so the primary's suffice if there is one. */
static bool speaks_for_catalogs(const struct audit *audit)
{
    return is_primary(audit) || audit->facts->state.primary_count == 0;
}

/* ---- crash safety ---- */

static void no_fsync(const struct audit *audit)
{
    if (strcmp(audit->server->settings.fsync, "on") != 0)
        audit_found(audit, "fsync = off: acknowledged commits are not on disk, and a crash may "
                           "destroy the cluster");
}

static void no_full_page_writes(const struct audit *audit)
{
    if (strcmp(audit->server->settings.full_page_writes, "on") != 0)
        audit_found(audit, "full_page_writes is off: torn pages after a crash are not repaired");
}

static void no_checksums(const struct audit *audit)
{
    if (strcmp(audit->server->settings.data_checksums, "on") != 0)
        audit_found(audit, "data checksums are off, so damaged pages are not detected");
}

/* ---- durability ---- */

static void check_commit(const struct audit *audit)
{
    const char *promise = audit->topology->promise.durability;
    const char *commit = audit->server->settings.synchronous_commit;

    if (promise_exceeds_commit(commit, promise))
        audit_found(audit, "synchronous_commit = %s is weaker than the promised durability (%s)",
                    commit, promise);
}

static void primary_commit(const struct audit *audit)
{
    if (is_primary(audit))
        check_commit(audit);
}

static bool may_be_promoted(const struct audit *audit)
{
    const struct ha_member *member = ha_member_of(&audit->facts->state, audit->node);

    return member == NULL || (!member->primary && member_may_lead(member));
}

static void standby_commit(const struct audit *audit)
{
    if (may_be_promoted(audit))
        check_commit(audit);
}

static bool sync_set_is_fixed(const struct facts *facts)
{
    return !ha_owns_setting(facts->ha->driver, "synchronous_standby_names");
}

static void check_sync_set(const struct audit *audit)
{
    static const char by_manager[] =
        "The HA manager writes this setting. Turn on its synchronous replication, and check that a "
        "standby streams.";
    const char *advice = audit->facts->ha->settings.durability_advice;
    const char *names = audit->server->settings.synchronous_standby_names;
    struct error error = {0};

    if (promise_check_sync_set(names, audit->topology->promise.durability, &error) != STATUS_OK)
        audit_found_with(audit, NULL, sync_set_is_fixed(audit->facts) ? NULL : by_manager, "%s%s%s",
                         error.message, advice != NULL ? "; " : "", advice != NULL ? advice : "");
}

static void primary_sync_set(const struct audit *audit)
{
    if (is_primary(audit))
        check_sync_set(audit);
}

/* Another member, or something else that streams from the primary now. */
static bool could_acknowledge(const struct audit *audit, const char *name)
{
    const struct ha_state *state = &audit->facts->state;

    for (size_t i = 0; i < state->count; i++) {
        if (strcasecmp(name, state->members[i].node->application_name) == 0)
            return state->members[i].node != audit->node;
        EACH (standby, state->members[i].server.standbys)
            if (strcasecmp(name, standby->name) == 0 &&
                strcasecmp(name, audit->node->application_name) != 0)
                return true;
    }
    return false;
}

static void standby_sync_set(const struct audit *audit)
{
    const char *names = audit->server->settings.synchronous_standby_names;
    struct quorum_set set = {0};
    size_t able = 0;

    if (!may_be_promoted(audit))
        return;
    check_sync_set(audit);
    if (quorum_parse(audit->facts->arena, names, &set, NULL) != STATUS_OK || set.wildcard)
        return;
    for (size_t i = 0; i < set.count; i++)
        able += could_acknowledge(audit, set.names[i]);
    if (able < set.k)
        audit_found(audit,
                    "synchronous_standby_names '%s' waits for %zu of the standbys, but names %zu "
                    "that exist, so no commit would be acknowledged",
                    names, set.k, able);
}

static void own_commit(const struct audit *audit)
{
    const char *promise = audit->topology->promise.durability;

    EACH (own, audit->server->own_settings)
        if (speaks_for_catalogs(audit) && strcmp(own->setting, "synchronous_commit") == 0 &&
            promise_exceeds_commit(own->value, promise))
            audit_found(audit,
                        "%s %s sets synchronous_commit = %s, which is weaker than the promised "
                        "durability (%s)",
                        own->scope, own->name, own->value, promise);
}

/* ---- what a run needs ---- */

/* A run replaces the schema "ordeal" in the workload's database, so that must be one of ours. */
static void foreign_schema(const struct audit *audit)
{
    static const char mark[] = "ordeal run ";
    const struct postgres_preflight_reply *server = audit->server;
    const struct preflight_leftover *schema = server->leftover;
    const char *comment = schema != NULL && schema->comment != NULL ? schema->comment : "";

    if (!speaks_for_catalogs(audit))
        return;
    if (server->database_error != NULL)
        audit_unchecked(audit, "the workload's database could not be examined: %s",
                        server->database_error->message);
    else if (schema != NULL && strncmp(comment, mark, strlen(mark)) != 0)
        audit_found(audit,
                    "database %s has a schema %s that Ordeal did not create (comment: \"%s\"), and "
                    "the workload needs that name",
                    server->workload != NULL ? server->workload->database : "?", schema->schema,
                    comment);
}

static void apply_delay(const struct audit *audit)
{
    const char *delay = audit->server->settings.recovery_min_apply_delay;
    int64_t delay_ms = strtoll(delay, NULL, 10);
    const struct ha_member *member = ha_member_of(&audit->facts->state, audit->node);

    if (member != NULL && member->delayed && member->sync)
        audit_found_with(audit, NULL, "Remove it from synchronous_standby_names on every node.",
                         "this standby is delayed, but synchronous: after a failover it "
                         "acknowledges no commit until it has replayed the WAL that it has");
    else if (member != NULL && member->delayed)
        audit_found_with(audit, NULL, "Keep the HA manager from promoting this standby.",
                         "this standby is delayed (recovery_min_apply_delay), so its data are "
                         "not compared with the primary's");
    else if (!is_primary(audit) && delay_ms > 0)
        audit_found(audit,
                    "recovery_min_apply_delay = %" PRId64 " ms: this standby returns stale rows, "
                    "and its promotion waits for the delayed WAL",
                    delay_ms);
}

/* The workload obeys this setting, since some HA managers fence a server with it. */
static void read_only_workload(const struct audit *audit)
{
    const struct preflight_workload *workload = audit->server->workload;
    bool concerned =
        audit->rule->takeover == TAKEOVER_WORKS ? is_primary(audit) : may_be_promoted(audit);

    if (concerned && workload != NULL && strcmp(workload->read_only, "on") == 0)
        audit_found(audit, "default_transaction_read_only is on for user %s in database %s",
                    workload->user, workload->database);
}

/* Another manager may set it on its standbys, and reset it when it promotes one. */
static bool manager_is_known(const struct facts *facts)
{
    return ha_may(facts->ha->driver, HA_REPOINT) || facts->ha->driver->process != NULL;
}

static void published_tables(const struct audit *audit)
{
    const struct preflight_publication *publication = audit->server->publication;
    const struct preflight_access *access = audit->server->access;
    bool unknown = access != NULL && access->hidden != NULL &&
                   strstr(access->hidden, "pg_replication_slots") != NULL;

    if (is_primary(audit) && publication != NULL && (publication->slot != NULL || unknown))
        audit_found(audit,
                    "publication %s is FOR ALL TABLES in the workload's database, and slot %s may "
                    "send Ordeal's tables to a subscriber",
                    publication->name, unknown ? "(not visible)" : publication->slot);
}

static void no_statistics(const struct audit *audit)
{
    static const char *const names[] = {"track_activities", "track_counts"};
    const char *const values[] = {audit->server->settings.track_activities,
                                  audit->server->settings.track_counts};

    for (size_t i = 0; i < countof(names); i++)
        if (strcmp(values[i], "off") == 0)
            audit_found(audit, "%s is off, so faults that are observed through it show no effect",
                        names[i]);
}

static bool has_less_than(const struct preflight_volume *volume, int percent)
{
    return (double) volume->free_bytes * 100 < (double) volume->total_bytes * percent;
}

static bool is_nearly_full(const struct preflight_volume *volume)
{
    return has_less_than(volume, FREE_PERCENT_MIN);
}

static void report_space(const struct audit *audit, const struct preflight_volume *volume,
                         int percent)
{
    if (has_less_than(volume, percent))
        audit_found(audit, "%s has %" PRId64 " MiB free of %" PRId64 " MiB, less than %d %%",
                    volume->path, volume->free_bytes / MIB, volume->total_bytes / MIB, percent);
}

static void full_volume(const struct audit *audit)
{
    EACH (volume, audit->server->volumes)
        report_space(audit, volume, FREE_PERCENT_MIN);
}

static void low_space(const struct audit *audit)
{
    EACH (volume, audit->server->volumes)
        if (volume <= wal_volume_of(audit->server) && !is_nearly_full(volume))
            report_space(audit, volume, FREE_PERCENT_LOW);
}

static void no_room_to_rebuild(const struct audit *audit)
{
    EACH (volume, audit->server->volumes)
        if (volume == audit->server->volumes.items /* that of the data */ &&
            !is_nearly_full(volume) && volume->free_bytes < audit->server->data_bytes)
            audit_found(audit, "the volume has less free space than the size of the data, so a "
                               "rebuild cannot keep the old copy");
}

static void not_copyable(const struct audit *audit)
{
    EACH (obstacle, audit->server->layout.obstacles)
        audit_found(audit, "no member could be rebuilt from this one: %s", *obstacle);
}

static bool ordeal_fails_over(const struct facts *facts)
{
    return ha_may(facts->ha->driver, HA_REPOINT);
}

static void failed_logins(const struct audit *audit)
{
    EACH (login, audit->server->logins)
        if (!login->ok && !login_is_only_a_need(audit, login))
            audit_found(audit, "user %s could not connect: %s", login->user,
                        login->error != NULL ? login->error : "no reason given");
}

static void no_alter_system(const struct audit *audit)
{
    const struct preflight_error *failure = audit->server->alter_system_error;

    if (failure != NULL)
        audit_found_with(audit, NULL, failure->hint, "%s", failure->message);
}

static void unlimited_slots(const struct audit *audit)
{
    const char *limit = audit->server->settings.max_slot_wal_keep_size;
    const char *slots = audit->server->settings.max_replication_slots;

    if (strcmp(limit, "-1") == 0 && strcmp(slots, "0") != 0)
        audit_found(audit, "max_slot_wal_keep_size = -1: a replication slot keeps unlimited WAL");
}

static const char may_lose[] = "A failover can lose commits that were acknowledged.";
static const char once_promoted[] = "The setting takes effect when this standby is promoted.";
static const char list_standbys[] = "List each standby by name, exactly once.";

const struct audit_rule server_rules[] = {
    {.id = "settings",
     .when = "PostgreSQL's settings cannot be read.",
     .access = WITH_EITHER,
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .of_failure = true,
     .why = "A run starts only if the settings are known to be safe.",
     .fix = "Check that the topology's superuser has that attribute.",
     .check = audit_failure},
    {.id = "fsync",
     .when = "fsync is off.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .why = "No promise of durability holds, and a crash test would damage the data.",
     .fix = "Turn it on and restart PostgreSQL.",
     .check = no_fsync},
    {.id = "full_page_writes",
     .when = "full_page_writes is off.",
     .source = FACT_SERVER,
     .risk = RISK_DATA,
     .preflight = true,
     .why = "A power loss can corrupt the data, unless the file system writes pages atomically.",
     .fix = "Turn it on and reload the configuration.",
     .check = no_full_page_writes},
    {.id = "data_checksums",
     .when = "Data checksums are off.",
     .source = FACT_SERVER,
     .risk = RISK_DATA,
     .preflight = true,
     .why = "The integrity check can miss corruption that a fault has caused.",
     .fix = "Run `pg_checksums --enable` on each node while its server is stopped.",
     .check = no_checksums},
    {.id = "synchronous-commit",
     .when = "synchronous_commit on the primary is weaker than the promise.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .of_durability = true,
     .why = may_lose,
     .fix = "Set it to on.",
     .check = primary_commit},
    {.id = "sync-set",
     .when = "The promise needs a standby, and synchronous_standby_names is empty, has * or "
             "repeats a name.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .of_durability = true,
     .why = "The promise needs known standbys that confirm each commit.",
     .fix = list_standbys,
     .check = primary_sync_set},
    {.id = "own-synchronous-commit",
     .when = "A role, a database, or a function in the workload's database sets a weaker "
             "synchronous_commit than promised.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .of_durability = true,
     .why = may_lose,
     .fix = "Reset that setting. It lets commits be acknowledged with less durability than the "
            "topology promises.",
     .check = own_commit},
    {.id = "standby-synchronous-commit",
     .when = "synchronous_commit on a standby is weaker than the promise.",
     .source = FACT_SERVER,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_UNSAFE,
     .why = once_promoted,
     .fix = "Set it to on.",
     .check = standby_commit},
    {.id = "standby-sync-set",
     .when = "With ha: manual, a standby has such a synchronous_standby_names, or one that names "
             "too few standbys that exist.",
     .source = FACT_SERVER,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_UNSAFE,
     .why = once_promoted,
     .fix = list_standbys,
     .check = standby_sync_set,
     .applies = sync_set_is_fixed},
    {.id = "schema",
     .when = "The workload's database has a schema ordeal that no run created.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "A run drops and creates that schema.",
     .fix = "Rename that schema, or configure another database for the workload.",
     .check = foreign_schema},
    {.id = "apply-delay",
     .when = "A standby has recovery_min_apply_delay.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .preflight = true,
     .why = "A failover to this standby takes longer.",
     .fix = "Reset the setting, or keep the HA manager from promoting this standby.",
     .check = apply_delay},
    {.id = "read-only",
     .when = "default_transaction_read_only is on for the workload.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .why = "The workload could not write.",
     .fix = "Turn it off for the workload's user with ALTER ROLE.",
     .check = read_only_workload},
    {.id = "standby-read-only",
     .when =
         "default_transaction_read_only is on for a standby that Patroni or Ordeal can promote.",
     .source = FACT_SERVER,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_UNSAFE,
     .why = once_promoted,
     .fix = "Turn it off, and reload the configuration.",
     .check = read_only_workload,
     .applies = manager_is_known},
    {.id = "publication",
     .when = "The workload's database has a publication FOR ALL TABLES and a pgoutput slot.",
     .access = WITH_EITHER,
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "A subscriber stops for good at the first row of a table that it does not have.",
     .fix = "Configure another database for the workload.",
     .check = published_tables},
    {.id = "statistics",
     .when = "track_activities or track_counts is off.",
     .access = WITH_EITHER,
     .source = FACT_SERVER,
     .preflight = true,
     .why = "A scenario with such a fault is inconclusive.",
     .fix = "Turn it on and reload the configuration.",
     .check = no_statistics},
    {.id = "disk",
     .when = "The volume of the data, the WAL or the agent has less than 10% free.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "The workload could fill the volume, which stops PostgreSQL.",
     .fix = "Free some space on the volume.",
     .check = full_volume},
    {.id = "disk-rebuild",
     .when = "A member has no room for a second copy of its data.",
     .source = FACT_SERVER,
     .preflight = true,
     .why = "If a rebuild fails halfway, the node has no copy of the data.",
     .fix = "Free some space, or enlarge the volume.",
     .check = no_room_to_rebuild},
    {.id = "not-copyable",
     .when = "With ha: manual, pg_basebackup cannot copy a member.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Any member can become the primary, from which the others are rewound or rebuilt.",
     .fix = "Move it out of the data directory, or make it a plain file or directory that the "
            "server can read.",
     .check = not_copyable,
     .applies = ordeal_fails_over},
    {.id = "login",
     .when = "The workload's user cannot log in, or with ha: manual the replication user.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Any database node can become the primary during a run.",
     .fix = "Check the password file on that node, pg_hba.conf and the role. `ordeal deploy` "
            "restores those of Ordeal's own roles.",
     .check = failed_logins},
    {.id = "alter-system",
     .when = "With ha: manual: allow_alter_system is off, or postgresql.auto.conf is not writable.",
     .source = FACT_SERVER,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Ordeal's built-in failover points standbys to the new primary with ALTER SYSTEM.",
     .fix = "Allow ALTER SYSTEM on every database node.",
     .check = no_alter_system,
     .applies = ordeal_fails_over},
    {.id = "low-space",
     .when = "The volume of the data or the WAL has less than 20% free.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .why = "A local drive cannot grow, and WAL piles up while the archive or a standby is away.",
     .fix = "Free some space, or move to larger drives.",
     .check = low_space},
    {.id = "unlimited-slots",
     .when = "max_slot_wal_keep_size is -1.",
     .source = FACT_SERVER,
     .risk = RISK_OUTAGE,
     .why = "While a standby is down, its slot can fill the primary's WAL volume.",
     .fix = "Set max_slot_wal_keep_size to less than the free space of that volume.",
     .check = unlimited_slots},
    {0},
};

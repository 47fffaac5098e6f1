/* SPDX-License-Identifier: MIT */
/* Rules about the topology's archive: its base backups, and the servers that write to it. */
#include <inttypes.h>
#include <string.h>

#include "lib/base/timestamp.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/failover_gate.h"
#include "orchestrator/audit/member.h"
#include "orchestrator/audit/objections.h"
#include "orchestrator/audit/wal_times.h"
#include "orchestrator/checks/check.h"
#include "topologies/archive/archiver.h"

enum { MS_PER_HOUR = 3600000 };
enum { LAG_MAX_S = 60 }; /* PostgreSQL's archiver wakes up at least that often */

static bool has_archive(const struct facts *facts)
{
    return facts->topology->archive.tool != NULL;
}

static bool has_section(const struct facts *facts)
{
    return has_archive(facts) || facts->topology->archive.list_only;
}

static bool lacks_section(const struct facts *facts)
{
    return !has_section(facts) && !facts->topology->archive.is_own;
}

/* ---- other clusters ---- */

static void no_section(const struct audit *audit)
{
    if (member_archives(audit->facts, audit->node))
        audit_found(
            audit,
            "WAL is archived, but the topology has no archive section, so Ordeal cannot "
            "check whether the archive is another cluster's; `ordeal init --update` adds one");
}

static void list_only(const struct audit *audit)
{
    if (audit->topology->archive.list_only)
        audit_found(audit,
                    "the archive section has list-only, so no backup is checked or restored");
}

static void foreign(const struct audit *audit)
{
    struct arena *arena = audit->facts->arena;
    const struct origin *origin = &audit->facts->archive.origin;

    if (origin->kind == ORIGIN_FOREIGN)
        audit_found(audit, "another cluster has written to the archive: %s", origin->text);
    if (origin->kind == ORIGIN_UNDECIDED)
        audit_found_with(
            audit, NULL,
            arena_printf(arena,
                         "Give this cluster an archive of its own. If no other cluster uses this "
                         "one, add `accept-until: %s` to the topology's archive section.",
                         timestamp_text(arena, origin->written_s)),
            "another cluster may have written to the archive: %s", origin->text);
}

static void origin_unchecked(const struct audit *audit)
{
    const char *text = NULL;

    EACH (omission, audit->facts->archive.omissions)
        text = text == NULL ? *omission
                            : arena_printf(audit->facts->arena, "%s; its %s", text, *omission);
    if (text != NULL)
        audit_found_lines(audit, audit->facts->archive.allow_lines,
                          "could not check which cluster wrote the archive's %s", text);
}

/* ---- base backups ---- */

/* The cluster's backups that the archiver has flagged, or the others. */
static const json_t *backups_with(const struct facts *facts, bool damage)
{
    const struct values own = {facts_own_backups(facts)};
    json_t *backups = json_own(facts->arena, json_array());

    for (size_t i = 0; i < json_array_size(own.json); i++)
        if (values_is_true(values_at(own, i), "damaged") == damage)
            json_array_append_new(backups, values_json(values_at(own, i)));
    return backups;
}

static void no_backup(const struct audit *audit)
{
    if (json_array_size(facts_own_backups(audit->facts)) == 0)
        audit_found(audit, "%s", facts_no_backup_text(audit->facts));
    else if (json_array_size(backups_with(audit->facts, false)) == 0)
        audit_found(audit, "every base backup of this cluster has page checksum errors");
}

static void damaged_backup(const struct audit *audit)
{
    struct arena *arena = audit->facts->arena;
    const json_t *damaged = backups_with(audit->facts, true), *last = archiver_newest(damaged, 1);
    struct archive_use use = archiver_use(audit->topology);

    if (last == NULL)
        return;
    use.backup = values_text((struct values){last}, "name");
    size_t older = json_array_size(damaged) - 1;
    bool is_newest = json_equal(last, archiver_newest(audit->fact->json, 1));
    audit_found_with(audit, NULL, archiver_text(arena, use.archiver->damage_hint, &use),
                     "%s found page checksum errors in base backup %s%s%s", use.archiver->name,
                     use.backup, is_newest ? ", which is the newest" : "",
                     older > 0 ? arena_printf(arena, ", and in %zu before it", older) : "");
}

static void old_backup(const struct audit *audit)
{
    const char *limit = param_find(check_find("backup")->params, "max-age")->fallback;
    const struct values newest = {archiver_newest(backups_with(audit->facts, false), 1)};
    int64_t age_ms = (audit->fact->number - values_int(newest, "ended_s").value) * 1000,
            limit_ms = 0;

    if (newest.json != NULL && units_duration(limit, &limit_ms, NULL) == STATUS_OK &&
        age_ms > limit_ms)
        audit_found(audit, "the newest base backup, %s, is %.1fh old, limit %s",
                    values_text(newest, "name"), (double) age_ms / MS_PER_HOUR, limit);
}

/* ---- the servers ---- */

static bool has_mode(const struct audit *audit, const char *mode)
{
    return strcmp(audit->server->settings.archive_mode, mode) == 0;
}

/* NULL, with an unchecked finding, when the agent did not report it. */
static const struct preflight_archiver *archiver_of(const struct audit *audit)
{
    if (audit->server->archiver == NULL)
        audit_unchecked(audit, "the agent did not report the state of the archiver");
    return audit->server->archiver;
}

/* A command that hangs, or is not found, leaves no failure in pg_stat_archiver. */
static void check_backlog(const struct audit *audit, const struct preflight_archiver *archiver)
{
    int64_t count = archiver->waiting, age_s = archiver->waiting_s;
    const char *failing = archiver->failing;
    char age[32];

    if (count > 0 && (failing != NULL || age_s > LAG_MAX_S))
        audit_found(audit, "the archiver %s%s: %" PRId64 " WAL %s for %s",
                    failing != NULL ? "fails on " : "lags", failing != NULL ? failing : "", count,
                    count == 1 ? "file has waited" : "files wait, the oldest",
                    units_duration_text(age_s * 1000, age, sizeof age));
}

/* A standby that does not archive may still have the .ready files of its time as primary. */
static void not_archiving(const struct audit *audit)
{
    if (has_mode(audit, "off") && has_archive(audit->facts))
        audit_found_with(audit, NULL, "Set archive_mode = on, and restart PostgreSQL.",
                         "archive_mode is off, but the topology has an archive");
    else if (!has_mode(audit, "off") &&
             (!audit->server->in_recovery || has_mode(audit, "always")) &&
             archiver_of(audit) != NULL)
        check_backlog(audit, audit->server->archiver);
}

static void no_timeout(const struct audit *audit)
{
    if (archiver_of(audit) != NULL && audit->server->archiver->timeout_s == 0)
        audit_found(audit,
                    "archive_timeout is off, so the RPO of the archive has no limit in time");
}

static void hidden_failure(const struct audit *audit)
{
    const struct postgres_describe_reply *reply =
        REPLY_OF(audit->facts->arena, postgres_describe, audit->fact->json);
    const struct archive_command_trial *trial = reply != NULL ? reply->archive_command : NULL;

    if (trial == NULL || !member_may_lead(ha_member_of(&audit->facts->state, audit->node)))
        return;
    if (trial->hides_failure)
        audit_found(audit, "archive_command reports success when the archiver fails");
    else if (trial->untried != NULL)
        audit_unchecked(audit,
                        "archive_command could not be tried: %s; `ordeal run each-member` shows "
                        "whether its WAL arrives",
                        trial->untried);
}

static bool promises_outage(const struct facts *facts)
{
    return facts->topology->service.archive_outage_ms > 0;
}

static void short_outage(const struct audit *audit)
{
    const struct wal_times *times = wal_times_of(audit->facts, (struct wal_measurements){0});
    const char *shortfall = wal_times_shortfall(audit->facts, times);

    if (shortfall != NULL)
        audit_found(audit, "%s", shortfall);
    else if (times == NULL || !times->wal_bytes_per_second.known)
        audit_unchecked(audit, "the WAL rate is unknown; state load.wal-rate in the topology");
}

const struct audit_rule archive_rules[] = {
    {.id = "foreign-archive",
     .when = "Another cluster has written to the archive, or may have.",
     .source = FACT_ORIGIN,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .why = "A run adds timelines and base backups, which the other cluster's restores would use.",
     .fix = "Give this cluster an archive of its own, in the archiver's configuration on all nodes "
            "and in the topology.",
     .check = foreign,
     .applies = has_section},
    {.id = "archive-origin",
     .when = "Ordeal could check only in part whether another cluster has written to the archive.",
     .source = FACT_ORIGIN,
     .risk = RISK_DATA,
     .preflight = true,
     .why = "If this cluster is a copy that kept the original's archive, a run writes there. "
            "Outside a lab, a failover needs `own-archive: yes` if the archive cannot be listed.",
     .fix = "Check that the archiver can list the archive. `ordeal deploy` offers to add any line "
            "shown here to the members' policies.",
     .check = origin_unchecked,
     .applies = has_section},
    {.id = "no-archive-section",
     .when = "The primary archives without archive or own-archive.",
     .source = FACT_SERVER,
     .risk = RISK_DATA,
     .preflight = true,
     .why = "If this cluster is a copy that kept the original's archive, a run writes there. "
            "Outside a lab, Ordeal therefore refuses what could cause a failover.",
     .fix = "Let `ordeal init --update` add the archive section; if that is "
            "commented out, complete it. With another "
            "archiver than WAL-G or pgBackRest, check yourself that the archive is this cluster's, "
            "and add `own-archive: yes` to the topology.",
     .check = no_section,
     .applies = lacks_section},
    {.id = "archive-list-only",
     .when = "The archive section has list-only, so no backup is tested.",
     .source = FACT_TOPOLOGY,
     .why = "Scenarios that need the archive are refused, or left out of a certification.",
     .fix = "Give the first client PostgreSQL, the archiver and access to the archive. Then remove "
            "list-only, and run `ordeal deploy`, which lets the policies allow backups.",
     .check = list_only},
    {.id = "archiver",
     .when = "archive_mode is off although the topology has an archive, or a WAL file waits after "
             "a failed attempt or for more than 60 s.",
     .source = FACT_SERVER,
     .risk = RISK_RESTORE,
     .why = "A restore lacks the WAL that is not archived, and a backlog fills the WAL volume.",
     .fix = "Repair archive_command or the store. The command's errors are in PostgreSQL's log.",
     .check = not_archiving},
    {.id = "archive-status",
     .when =
         "Run with a stand-in for the archiver, archive_command hides its failure, as a pipe can.",
     .source = FACT_MEMBER,
     .severity = AUDIT_ERROR,
     .takeover = TAKEOVER_FAILS,
     .why = "PostgreSQL removes a segment that counts as archived, so the first outage of the "
            "storage leaves a WAL gap.",
     .fix = "Let archive_command end with the archiver's exit status. To keep its output, use "
            "`>>FILE 2>&1`.",
     .check = hidden_failure},
    {.id = ARCHIVE_OUTAGE_RULE,
     .when = "A WAL volume would be full, or the archiver would drop WAL, before "
             "promise.archive-outage has passed.",
     .source = FACT_MEMBERS,
     .severity = AUDIT_ERROR,
     .why = "PostgreSQL keeps WAL until it is archived, and stops when the volume is full.",
     .fix = "Raise the limit that comes first, write less WAL, or promise a shorter outage.",
     .check = short_outage,
     .applies = promises_outage},
    {.id = "no-backup",
     .when = "The archive has no base backup of this cluster, or only damaged ones.",
     .source = FACT_BACKUPS,
     .risk = RISK_RESTORE,
     .why = "Nothing can be restored from WAL alone, and the check `backup` fails.",
     .fix = "Take a base backup, and schedule one a day.",
     .check = no_backup,
     .applies = has_archive},
    {.id = "damaged-backup",
     .when = "pgBackRest found page checksum errors in a base backup.",
     .source = FACT_BACKUPS,
     .risk = RISK_RESTORE,
     .why = "A restore from it stops at the damaged page, or restores the damage. If it is the "
            "newest, the check `restore` fails.",
     .fix = "Repair the damaged files, and take a new full backup.",
     .check = damaged_backup,
     .applies = has_archive},
    {.id = "old-backup",
     .when = "The newest undamaged base backup is older than 24 h.",
     .source = FACT_BACKUPS,
     .risk = RISK_OUTAGE,
     .why = "A restore replays all WAL since then, and the check `backup` fails by default.",
     .fix = "Take a base backup and check their schedule, or set max-age in that check.",
     .check = old_backup,
     .applies = has_archive},
    {.id = "archive-timeout",
     .when = "archive_timeout is off.",
     .source = FACT_SERVER,
     .risk = RISK_DATA,
     .why = "A commit is archived only once its WAL segment is full, which can take days.",
     .fix = "Set archive_timeout to the loss that you accept in a disaster, such as 60s.",
     .check = no_timeout,
     .applies = has_archive},
    {0},
};

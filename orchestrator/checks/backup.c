/* SPDX-License-Identifier: MIT */
/*
 * There were enough base backups before this run made one of its own, and the newest was young
 * enough: how long a restore takes, and what it needs, begins there. Ordeal's own backups say
 * nothing about the cluster's backup job, and do not count.
 */
#include <string.h>

#include "lib/base/units.h"
#include "orchestrator/checks/check.h"

/* `from: earlier` passes over newer backups that Ordeal took. */
static bool chose_newest(const struct record *record)
{
    const struct event_backup *chosen = RECORD_LAST(record, backup);
    const struct run_backup *newest = NULL;

    RECORD_EACH (record, backups, listed)
        EACH (backup, listed->backups)
            if (!backup->marked && (newest == NULL || backup->ended_s >= newest->ended_s))
                newest = backup;
    return chosen == NULL || chosen->cluster_backup == NULL ||
           (newest != NULL && strcmp(newest->name, chosen->cluster_backup) == 0);
}

/* Did a server come of a backup from before the run? */
static bool was_restored(const struct record *record)
{
    const char *from = values_text(record->scenario->checks, "restore.from");
    const struct event_restore *restore = RECORD_LAST(record, restore);

    return from != NULL && strcmp(from, "earlier") == 0 && restore != NULL &&
           restore->error == NULL;
}

static int64_t age_of_newest_ms(const struct event_backups *event)
{
    int64_t newest_s = 0;

    EACH (backup, event->backups)
        if (!backup->marked && backup->ended_s > newest_s)
            newest_s = backup->ended_s;
    return event->now_s > newest_s ? (event->now_s - newest_s) * 1000 : 0;
}

static size_t count_unmarked(const struct event_backups *event)
{
    size_t count = 0;

    EACH (backup, event->backups)
        count += !backup->marked;
    return count;
}

static void conclude(const struct event_backups *event, struct values params,
                     const struct record *record, struct check_result *result)
{
    int64_t keep = values_int(params, "keep").value, most_ms = values_int(params, "max-age").value;
    int64_t age_ms = age_of_newest_ms(event);
    size_t count = count_unmarked(event);
    const char *plural = count == 1 ? "" : "s";
    bool restored = was_restored(record);
    char age[32], limit[32];

    units_duration_text(age_ms, age, sizeof age);
    units_duration_text(most_ms, limit, sizeof limit);
    result->value = json_integer((json_int_t) count);
    check_detail(result, "newest_age_ms", json_integer(count > 0 ? age_ms : -1));
    if (count == 0)
        check_conclude(result, VERDICT_FAIL, "no base backup existed before the run%s",
                       event->backups.count > 0 ? ", except those that Ordeal took" : "");
    else if ((int64_t) count < keep)
        check_conclude(result, VERDICT_FAIL, "only %zu base backup%s, %lld required", count, plural,
                       (long long) keep);
    else if (age_ms > most_ms)
        check_conclude(result, VERDICT_FAIL, "the newest base backup was %s old, limit %s", age,
                       limit);
    else
        check_conclude(
            result, VERDICT_PASS, "%zu base backup%s, the newest %s old%s", count, plural, age,
            !restored              ? ""
            : chose_newest(record) ? "; a server was restored from it"
                                   : "; a server was restored from the cluster's own newest");
    if (count > 0 && !restored)
        check_unjudged(result, "whether the newest base backup can be restored; "
                               "`restore: { from: earlier }` tests that");
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const struct event_backups *event = RECORD_LAST(analysis->record, backups);

    result->unit = "backups";
    result->bound = json_integer(values_int(params, "keep").value);
    result->evidence = "journal.ndjson";
    if (event == NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "the base backups were not listed");
    else if (event->error != NULL)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", event->error->message);
    else
        conclude(event, params, analysis->record, result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "keep",
     .type = PARAM_INTEGER,
     .fallback = "1",
     .minimum = 1,
     .maximum = 100000,
     .help = "number of base backups that must exist"},
    {.name = "max-age",
     .type = PARAM_DURATION,
     .fallback = "24h",
     .minimum = 1000,
     .maximum = INT64_C(366) * 24 * 3600 * 1000,
     .help = "limit for the age of the newest base backup at the start of the run"},
    {.name = NULL},
};

const struct check check_backup = {
    .name = "backup",
    .summary = "enough base backups exist, and the newest is recent enough",
    .method = "The archiver lists its finished backups before the run adds one. Those of another "
              "cluster, of an abandoned timeline or of Ordeal itself do not count.",
    .details = "Neither does one with checksum errors. The check deletes no backup.",
    .advice = "Check the schedule and the retention of your backups.",
    .negative_control =
        "tests/unit/orchestrator/checks/test_check_backup.c: a_backup_that_is_too_old",
    .params = params,
    .by_name = true,
    .limitation = "Older backups are not restored. A backup that Ordeal took with pgBackRest "
                  "before 2.41 has no mark, and counts.",
    .example = "max-age=24h",
    .needs = CHECK_NEEDS_ARCHIVE,
    .needs_agents = true,
    .evaluate = evaluate,
};

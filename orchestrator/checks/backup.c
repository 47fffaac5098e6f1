/* SPDX-License-Identifier: MIT */
/*
 * There were enough base backups before this run made one of its own, and the newest was young
 * enough: how long a restore takes, and what it needs, begins there.
 */
#include <string.h>

#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "topologies/archive/archiver.h"

/* Was that backup the one that the check restore took, and did a server come of it? */
static bool was_restored(const struct record *record)
{
    const json_t *checks =
        json_object_get(json_object_get(record->start->head.source.json, "scenario"), "checks");

    return strcmp(json_text(json_object_get(checks, "restore"), "from", ""), "earlier") == 0 &&
           json_object_get(record_last(record, "restore"), "timeline") != NULL;
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    const json_t *event = record_last(record, "backups");
    const json_t *error = json_object_get(event, "error");
    int64_t keep = json_number(params, "keep", 1), most_ms = json_number(params, "max-age", 0);
    int64_t now_s = json_number(event, "now_s", 0);
    size_t count = json_array_size(json_object_get(event, "backups"));
    char age[32], bound[32];

    (void) arena;
    (void) err;
    ret_result->unit = "backups";
    ret_result->bound = json_integer(keep);
    ret_result->evidence = "journal.ndjson";
    if (event == NULL || error != NULL) {
        check_conclude(ret_result, VERDICT_INCONCLUSIVE, "%s",
                       event == NULL ? "nobody asked for them" : json_text(error, "message", "?"));
        return STATUS_OK;
    }
    int64_t newest_s =
        json_number(archiver_newest(json_object_get(event, "backups"), 1), "ended_s", 0);
    int64_t age_ms = now_s > newest_s ? (now_s - newest_s) * 1000 : 0;
    units_duration_text(age_ms, age, sizeof age);
    units_duration_text(most_ms, bound, sizeof bound);
    ret_result->value = json_integer((json_int_t) count);
    check_detail(ret_result, "newest_age_ms", json_integer(count > 0 ? age_ms : -1));
    if (count == 0)
        check_conclude(ret_result, VERDICT_FAIL, "there was no base backup");
    else if ((int64_t) count < keep)
        check_conclude(ret_result, VERDICT_FAIL,
                       "there were %zu base backups, and %lld are to be "
                       "kept",
                       count, (long long) keep);
    else if (age_ms > most_ms)
        check_conclude(ret_result, VERDICT_FAIL,
                       "the newest of %zu base backups was %s old, bound "
                       "%s",
                       count, age, bound);
    else
        check_conclude(ret_result, VERDICT_PASS, "the newest of %zu base backups was %s old%s",
                       count, age,
                       was_restored(record) ? ", and a server was restored from it" : "");
    if (count > 0 && !was_restored(record))
        check_unjudged(
            ret_result,
            "whether the newest can be restored: that is for restore: { from: earlier }");
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "keep",
     .type = PARAM_INTEGER,
     .fallback = "1",
     .minimum = 1,
     .maximum = 100000,
     .help = "base backups that must be there"},
    {.name = "max-age",
     .type = PARAM_DURATION,
     .fallback = "24h",
     .minimum = 1000,
     .maximum = INT64_C(366) * 24 * 3600 * 1000,
     .help = "of the newest, when the run began"},
    {.name = NULL},
};

const struct check check_backup = {
    .name = "backup",
    .summary = "there were enough base backups, and the newest was young enough",
    .negative_control =
        "tests/unit/orchestrator/checks/test_check_backup.c: a_backup_that_is_too_old",
    .params = params,
    .by_name = true,
    .judge = judge,
};

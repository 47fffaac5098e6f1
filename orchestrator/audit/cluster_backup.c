/* SPDX-License-Identifier: MIT */
/*
 * Ordeal's backups have a mark in the archive. Those that agents up to 1.1 took have none, and a
 * wrapper of the archiver may drop it, so the journals of earlier runs are consulted as well.
 */
#include "orchestrator/audit/cluster_backup.h"

#include <glob.h>
#include <inttypes.h>
#include <libgen.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/pg/wal_segment.h"
#include "orchestrator/audit/costs.h"
#include "orchestrator/record/record.h"
#include "topologies/archive/requests.h"

enum {
    MIB = 1024 * 1024,
    SKEW_S = 120,       /* between this host's clock and the archive's */
    KEPT_WAL_MIB = 2048 /* twice the max_wal_size of a restored server */
};

bool cluster_backup_is_wanted(const struct scenario *scenario)
{
    const char *from = values_text((struct values){scenario->checks}, "restore.from");

    return from != NULL && strcmp(from, "earlier") == 0;
}

/* ---- backups of earlier runs ---- */

static bool was_listed(const struct event_backups *before, const char *name)
{
    EACH (backup, before->backups)
        if (strcmp(backup->name, name) == 0)
            return true;
    return false;
}

/* A journal does not name its backup: it is the new one that ended nearest to the recorded time. */
static const char *taken_by(const struct record *record, const json_t *backups)
{
    const struct event_backups *before = RECORD_FIRST(record, backups);
    const struct event_backup *taken = RECORD_FIRST(record, backup);
    const char *nearest = NULL;
    int64_t least_s = SKEW_S;

    if (before == NULL || before->error != NULL || taken == NULL || taken->error != NULL ||
        taken->reused != NULL)
        return NULL;
    for (size_t i = 0; i < json_array_size(backups); i++) {
        const struct values backup = values_at((struct values){backups}, i);
        int64_t distance_s =
            llabs(values_int(backup, "ended_s").value - before->now_s - taken->took_ms / 1000);

        if (distance_s >= least_s || was_listed(before, values_text(backup, "name")) ||
            strcmp(values_text(backup, "first"), taken->first) < 0)
            continue;
        least_s = distance_s;
        nearest = values_text(backup, "name");
    }
    return nearest;
}

/* Another user's file is not trusted, and an old one need not be read. */
static const char *taken_in(const char *journal, const json_t *backups)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct values oldest = {archiver_newest(backups, json_array_size(backups))};
    struct record *record = NULL;
    struct error ignored = {0};
    struct stat about;

    if (lstat(journal, &about) != 0 || !S_ISREG(about.st_mode) ||
        (about.st_uid != geteuid() && about.st_uid != 0) ||
        about.st_mtime + SKEW_S < values_int(oldest, "ended_s").value ||
        record_load_journal(arena, dirname(arena_strdup(arena, journal)), &record, &ignored) !=
            STATUS_OK)
        return NULL;
    return taken_by(record, backups);
}

static void add_taken(const struct facts *facts, const char *directory, const char *runs,
                      struct texts *names)
{
    const char *literal = "";
    glob_t found = {0};

    for (; *directory != '\0'; directory++)
        literal = arena_printf(facts->arena, "%s%s%c", literal,
                               strchr("\\*?[{},", *directory) != NULL ? "\\" : "", *directory);
    glob(arena_printf(facts->arena, "%s/%s/*/journal.ndjson", literal, runs), GLOB_BRACE, NULL,
         &found);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const char *name = taken_in(found.gl_pathv[i], facts->facts[FACT_BACKUPS].json);

        if (name != NULL)
            LIST_ADD(facts->arena, *names, name);
    }
    globfree(&found);
}

static struct texts taken_by_runs(const struct facts *facts, const char *run_directory)
{
    struct texts names = {0};

    add_taken(facts, ".", "{runs,certificates}/{.,*,*/runs,*/unfinished}", &names);
    if (run_directory != NULL)
        add_taken(facts, run_directory, "{..,../../unfinished}", &names);
    return names;
}

/* ---- the choice ---- */

static struct opt_int wal_since_mib(const struct facts *facts, const char *first)
{
    const struct ha_member *primary = ha_primary(&facts->state);
    uint32_t timeline;
    uint64_t lsn;

    if (primary == NULL ||
        !wal_name_parse(first, (uint64_t) MAX(primary->answer.segment_bytes, WAL_SEGMENT_LEAST),
                        &timeline, &lsn) ||
        lsn > primary->lsn)
        return (struct opt_int){0};
    return (struct opt_int){(int64_t) howmany(primary->lsn - lsn, MIB), true};
}

static struct cluster_backup describe(const struct facts *facts, struct values backup)
{
    const struct opt_int wal = wal_since_mib(facts, values_text(backup, "first"));
    const struct opt_int spare = costs_spare_mib(facts);
    int64_t age_s = facts->facts[FACT_BACKUPS].number - values_int(backup, "ended_s").value;
    int64_t kept_mib = MIN(wal.value, KEPT_WAL_MIB);
    char age[32];
    const char *text = arena_printf(
        facts->arena,
        "the cluster's own newest base backup, %s, is %s old and has %s of WAL to replay",
        values_text(backup, "name"), units_duration_text(MAX(age_s, 0) * 1000, age, sizeof age),
        wal.known ? arena_printf(facts->arena, "%" PRId64 " MiB", wal.value) : "an unknown amount");

    if (spare.known && spare.value < kept_mib)
        return (struct cluster_backup){
            .text = arena_printf(facts->arena, "%s, which needs %" PRId64 " MiB more scratch space",
                                 text, kept_mib - spare.value),
            .hint = COSTS_SCRATCH_HINT};
    return (struct cluster_backup){.name = values_text(backup, "name"),
                                   .ended_s = values_int(backup, "ended_s").value,
                                   .text = text};
}

static struct cluster_backup unknown(const struct facts *facts, const char *why)
{
    return (struct cluster_backup){
        .text =
            arena_printf(facts->arena, "could not find the cluster's own base backup: %s", why)};
}

struct cluster_backup cluster_backup_find(struct facts *facts, const char *run_directory)
{
    const struct topology *topology = facts->topology;
    const struct fact *listed = &facts->facts[FACT_BACKUPS];

    if (topology->archive.tool == NULL || archiver_reader(topology) == NULL)
        return (struct cluster_backup){.text = "the topology has no archive to restore from"};
    if (listed->state != FACT_KNOWN)
        facts_ask_backups(facts);
    if (listed->state != FACT_KNOWN)
        return unknown(facts, listed->problem);
    const json_t *own = facts_own_backups(facts);
    if (json_array_size(own) == 0)
        return (struct cluster_backup){.text = facts_no_backup_text(facts),
                                       .hint = "Run the cluster's own backup job."};
    const struct texts taken = taken_by_runs(facts, run_directory);
    for (size_t rank = 1; rank <= json_array_size(own); rank++) {
        const struct values backup = {archiver_newest(own, rank)};

        if (texts_has(taken, values_text(backup, "name")))
            continue;
        if (values_has(backup, "problem"))
            return unknown(facts, values_text(backup, "problem"));
        if (!values_is_true(backup, "marked"))
            return describe(facts, backup);
    }
    return (struct cluster_backup){
        .text = "the archive has no base backup that the cluster took itself, only Ordeal's",
        .hint = "Run the cluster's own backup job. Backups that Ordeal took do not count."};
}

/* SPDX-License-Identifier: MIT */
/*
 * Pages and indexes are sound: the pages in the files of every member, and amcheck on the declared
 * scope. The run did the work; this evaluates what it recorded, and names what it left out.
 *
 * A step that is missing, ends with an error, exceeds the budget or examines nothing is
 * inconclusive. An error of amcheck is a finding only if its SQLSTATE is of class XX or says that a
 * file is missing.
 */
#include <inttypes.h>
#include <string.h>

#include "orchestrator/analysis/ledger/count_text.h"
#include "orchestrator/checks/check.h"

struct integrity {
    const struct record *record;
    struct reasons bad, doubtful, skipped;
    int64_t examined, problems;
    size_t done;
    const char *extent; /* of amcheck, for the end of the text */
    const char *unread; /* the tables that amcheck left out, or NULL */
};

static const char *extent_of(const struct event_integrity *amcheck, struct arena *arena,
                             struct check_result *result)
{
    const char *left_out = check_unchecked_databases(result, arena, amcheck->unchecked_databases);

    if (!amcheck->own_tables)
        return left_out;
    check_unjudged(result, "amcheck of the other tables in database %s", amcheck->scope);
    return "; only Ordeal's own tables were read";
}

/* `step` is verify or checksums. */
static bool reads_pages(struct values params, const char *step)
{
    return values_is_true(params, step) && !values_is_true(params, "own-tables");
}

/* What a step that was done could not see. */
static void note_gaps(struct integrity *all, const struct event_integrity *event,
                      struct check_result *result)
{
    if (event->method == INTEGRITY_AMCHECK) {
        all->extent = extent_of(event, all->bad.arena, result);
        if (event->own_tables)
            all->unread = "all but Ordeal's own tables";
        else if (event->unchecked_databases.count > 0)
            all->unread = arena_printf(
                all->bad.arena, "amcheck in %s",
                count_text(all->bad.arena, event->unchecked_databases.count, "other database"));
    } else if (event->method != INTEGRITY_PAGES) {
        check_unjudged(result, "pages with a damaged header on %s, which Ordeal up to 1.1 skipped",
                       event->node);
        reasons_add(&all->skipped, "pages with a damaged header on %s", event->node);
    } else if (event->omitted.count > 0) {
        reasons_add(&all->skipped, "checksums on %s", event->node);
    }
}

static void take(struct integrity *all, const struct event_integrity *event,
                 struct check_result *result)
{
    const char *method = integrity_method_words[event->method], *node = event->node;
    size_t problems = event->problems.count;

    EACH (omitted, event->omitted)
        check_unjudged(result, "%s on %s: %s", method, node, *omitted);
    EACH (path, event->orphans)
        check_warning(
            result,
            "%s has the damaged file %s in its data directory; it belongs to no relation, "
            "so remove it, or pgBackRest flags every later backup of %s",
            node, *path, node);
    if (event->skipped == NULL && event->error == NULL)
        note_gaps(all, event, result);
    if (event->skipped != NULL) {
        check_unjudged(result, "%s on %s: %s", method, node, event->skipped);
        reasons_add(&all->skipped, "%s on %s", method, node);
    } else if (event->error != NULL) {
        reasons_add(&all->doubtful, "%s on %s did not finish: %s", method, node,
                    event->error->message);
    } else if (problems > 0) {
        if (event->bad_pages.value > 0)
            problems = (size_t) event->bad_pages.value;
        all->problems += (int64_t) problems;
        reasons_add(&all->bad, "%s on %s found %zu problem%s: %s", method, node, problems,
                    problems == 1 ? "" : "s; the first", event->problems.items[0]);
    } else if (!event->ok) {
        reasons_add(&all->bad, "%s on %s failed without naming a problem", method, node);
    } else if (event->examined <= 0) {
        reasons_add(&all->doubtful, "%s on %s examined nothing", method, node);
    } else {
        all->examined += event->examined;
        all->done++;
    }
}

static bool happened(const struct record *record, enum integrity_method method, const char *node)
{
    RECORD_EACH (record, integrity, event)
        if (event->method == method && (node == NULL || strcmp(event->node, node) == 0))
            return true;
    return false;
}

/* `step` names the parameter that asks for this node's pages, and the event of runs up to 1.1. */
static void require_pages(struct integrity *all, struct values params, enum integrity_method step,
                          const char *node)
{
    if (happened(all->record, INTEGRITY_PAGES, node) || happened(all->record, step, node))
        return;
    if (reads_pages(params, integrity_method_words[step]))
        reasons_add(&all->doubtful, "the pages of %s were not checked", node);
    else if (!values_is_true(params, "own-tables"))
        reasons_add(&all->skipped, "pages on %s", node);
}

static void require(struct integrity *all, struct values params, const char *primary,
                    const char *const *nodes)
{
    require_pages(all, params, INTEGRITY_VERIFY, primary);
    if (values_is_true(params, "amcheck") && !happened(all->record, INTEGRITY_AMCHECK, NULL))
        reasons_add(&all->doubtful, "amcheck did not run");
    for (; *nodes != NULL; nodes++)
        if (strcmp(*nodes, primary) != 0)
            require_pages(all, params, INTEGRITY_CHECKSUMS, *nodes);
}

static bool nothing_required(struct values params)
{
    return !reads_pages(params, "verify") && !values_is_true(params, "amcheck") &&
           !reads_pages(params, "checksums");
}

static void conclude(struct integrity *all, struct check_result *result)
{
    if (all->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&all->bad));
    else if (all->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&all->doubtful));
    else if (all->done == 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "nothing was examined");
    else if (all->examined == 0)
        check_conclude(result, VERDICT_SKIPPED, "there was no block or relation to examine");
    else
        check_conclude(result, VERDICT_PASS,
                       "%s found by %zu check%s of %" PRId64 " blocks, files and relations%s%s%s",
                       all->skipped.count > 0 ? "checked only in part, with no problem"
                                              : "no corruption",
                       all->done, all->done == 1 ? "" : "s", all->examined,
                       all->skipped.count > 0 ? "; not checked: " : "", reasons_text(&all->skipped),
                       all->extent);
}

static const char *omissions_of(const struct integrity *all, struct values params)
{
    const char *unread = values_is_true(params, "amcheck") ? all->unread : "amcheck";

    if (all->skipped.count == 0)
        return unread;
    return arena_printf(all->bad.arena, "%s%s%s", reasons_text(&all->skipped),
                        unread != NULL ? "; " : "", unread != NULL ? unread : "");
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    const struct record *record = analysis->record;
    struct arena *arena = analysis->arena;
    struct integrity all = {.record = record,
                            .bad.arena = arena,
                            .doubtful.arena = arena,
                            .skipped.arena = arena,
                            .extent = ""};
    const struct event_timeline *timeline = RECORD_LAST(record, timeline);
    const char *const *nodes = database_nodes(record, arena);

    result->unit = "problems";
    result->bound = json_integer(0);
    result->evidence = "journal.ndjson";
    if (nothing_required(params)) {
        check_conclude(result, VERDICT_SKIPPED, "the scenario disables all integrity checks");
        return STATUS_OK;
    }
    RECORD_EACH (record, integrity, event)
        take(&all, event, result);
    if (timeline == NULL || nodes[0] == NULL)
        reasons_add(&all.doubtful, "the final primary was not recorded");
    else
        require(&all, params, timeline->node, nodes);
    result->value = json_integer(all.problems);
    if (values_is_true(params, "own-tables"))
        check_unjudged(result, "page checksums, since own-tables is set");
    else
        check_unjudged(result, "lost or stale pages, which checksums cannot detect");
    conclude(&all, result);
    result->omitted = omissions_of(&all, params);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "checksums",
     .type = PARAM_BOOLEAN,
     .fallback = "yes",
     .help = "verify the pages in each standby's files"},
    {.name = "verify",
     .type = PARAM_BOOLEAN,
     .fallback = "yes",
     .help = "verify the pages in the primary's files"},
    {.name = "amcheck",
     .type = PARAM_BOOLEAN,
     .fallback = "yes",
     .help = "run amcheck on the primary, comparing tables with their indexes"},
    {.name = "scope",
     .type = PARAM_STRING,
     .help = "database for amcheck, or all; by default that of the workload"},
    {.name = "own-tables",
     .type = PARAM_BOOLEAN,
     .fallback = "no",
     .help = "read only Ordeal's own tables, with amcheck; overrides checksums, verify and scope"},
    {.name = "budget",
     .type = PARAM_DURATION,
     .minimum = 1000,
     .maximum = INT64_C(604800000),
     .help = "time limit for each step, which by default runs while it makes progress; "
             "exceeding it is inconclusive"},
    {.name = NULL},
};

const struct check check_integrity = {
    .name = "integrity",
    .summary = "no node has corrupt pages, files or indexes",
    .method = "The header and checksum of every page are verified in each member's files, and "
              "amcheck runs on the tables and indexes in scope.",
    .details =
        "After a checkpoint, the agent reads all forks of all relations except temporary ones, "
        "while the server runs. It uses 4 to 8 processes at a low priority, as the owner of the "
        "data directory, and makes no copy. A page is damaged if its header or checksum is "
        "invalid, its LSN is beyond the WAL, or it is cut off; the journal names the first 50. A "
        "damaged file that belongs to no relation is only a warning: remove it, or pgBackRest "
        "flags each backup. An unreadable file is inconclusive. Without data checksums, after "
        "PostgreSQL 19, and on a delayed standby that accepts no connections, the check can pass "
        "as \"checked only in part\"; a certificate says what was left out. A missing file, a file "
        "cut off between blocks and a page of zeros look valid. A page in the kernel's cache is "
        "read from there, not from the drive. A torn page counts in a free space or visibility map "
        "too, and on a delayed standby until its next restartpoint. Pages that the server encrypts "
        "look damaged, so turn off verify, checksums and the restore's examine. The scenario "
        "disaster erases nothing on such a cluster.",
    .advice = "Keep a copy of the node's data, and rebuild the node. Check fsync, full_page_writes "
              "and the storage.",
    .negative_control = "tests/calibration/test_calibration_state.c: a block with a wrong checksum",
    .params = params,
    .guards_data = true,
    .finds_damage = true,
    .limitation = "Lost or stale pages are not seen, nor are rows missing from both heap and "
                  "index. The durability check finds such losses, but only in Ordeal's own tables.",
    .example = "amcheck=no",
    .needs = CHECK_NEEDS_INTEGRITY,
    .needs_agents = true,
    .evaluate = evaluate,
};

/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/verdict.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/documents.h"
#include "orchestrator/certificate/promises.h"

/* An optional scenario that the cluster cannot do leaves its part to the others. */
static bool leaves_doubt(const struct entry *entry)
{
    return !entry_has_decided(entry) && entry->state != ENTRY_LEFT_OUT &&
           !(entry->state == ENTRY_UNSUPPORTED && entry->optional);
}

static bool has_failure(const struct entries *entries, uint64_t conditions)
{
    EACH (entry, *entries)
        if (entry->state == ENTRY_FAILED && (entry->tested & ~entry->passed & conditions) != 0)
            return true;
    return false;
}

/* Of equally bad ones, the first. */
static const struct entry *worst_failure(const struct entries *entries)
{
    const struct entry *worst = NULL;

    EACH (entry, *entries)
        if (entry->state == ENTRY_FAILED && (worst == NULL || entry->harm > worst->harm))
            worst = entry;
    return worst;
}

/* ---- parts ---- */

static bool is_tested(const struct entries *entries, const struct certificate_part *part)
{
    uint64_t tested = 0;

    EACH (entry, *entries) {
        if ((entry->aims & part->conditions) != 0 && leaves_doubt(entry))
            return has_failure(entries, part->conditions);
        tested |= entry->tested;
    }
    return (tested & part->conditions) == part->conditions;
}

static const char *why_untested(struct arena *arena, const struct entries *entries,
                                const struct certificate_part *part)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);
    const char *stopped = NULL; /* the same for all that were not run */

    EACH (entry, *entries) {
        if ((entry->aims & part->conditions) == 0 || entry->state == ENTRY_PASSED ||
            (entry->tested & part->conditions) != 0)
            continue;
        if (entry->state == ENTRY_NOT_RUN)
            stopped = entry->reason;
        else
            buffer_printf(&text, "%s%s: %s", text.length > 0 ? "; " : "", entry->name,
                          entry->reason);
    }
    if (text.length > 0)
        return arena_strdup(arena, buffer_text(&text));
    return stopped != NULL ? stopped : arena_printf(arena, "no scenario %s", part->needs);
}

static json_t *testers_json(const struct entries *entries, const struct certificate_part *part)
{
    json_t *names = json_array();

    EACH (entry, *entries)
        if ((entry->tested & part->conditions) != 0)
            json_array_append_new(names, json_lossy_string(entry->name));
    return names;
}

/* Why a part that was not tested is not required, if it is not. */
static enum gap_cause cause_of(const struct entries *entries, const struct certificate_part *part)
{
    uint64_t unasked = TESTS_ON_REQUEST, aimed = 0, left_out = 0;

    EACH (entry, *entries) {
        aimed |= entry->aims;
        left_out |= entry->state == ENTRY_LEFT_OUT ? entry->aims : 0;
    }
    if ((part->conditions & (aimed | ~(unasked | TESTS_WHERE_POSSIBLE))) == 0)
        return GAP_OUTSIDE;
    if ((entries->waivers.conditions & part->conditions) != 0)
        return GAP_WAIVED;
    /* Profiles from before the storage parts may have optional drive scenarios, but no flushes. */
    unasked = (unasked & ~aimed) | ((aimed & TESTS_FLUSHES) == 0 ? TESTS_DRIVE : 0) |
              (left_out & TESTS_FLUSHES) | TESTS_WHERE_POSSIBLE;
    EACH (entry, *entries)
        if (leaves_doubt(entry))
            unasked &= ~entry->aims;
    return (part->conditions & ~unasked) == 0 ? GAP_OPTIONAL : GAP_MISSING;
}

static const char *title_of(const struct entries *entries, const struct certificate_part *part)
{
    bool swapped = false, without_swap = false;

    EACH (entry, *entries) {
        without_swap = without_swap || (entry->tested & CAUSES_OOM_WITHOUT_SWAP) != 0;
        swapped = swapped ||
                  (entry->tested & (CAUSES_SWAPPING | CAUSES_OOM_WITHOUT_SWAP)) == CAUSES_SWAPPING;
    }
    return part->conditions == CAUSES_SWAPPING && without_swap && !swapped
               ? "Memory pressure until an OOM kill (no swap was available)"
               : part->title;
}

static json_t *part_verdict_json(const struct entries *entries, const struct certificate_part *part)
{
    bool has_gap =
        (part->conditions & TESTS_ARCHIVE) != 0 && archive_report_fails(&entries->archive);
    enum test_verdict verdict =
        has_gap || has_failure(entries, part->conditions) ? TEST_FAIL : TEST_PASS;

    return json_pack("{s:s, s:s, s:s, s:o}", "name", part->name, "title", title_of(entries, part),
                     "verdict",
                     test_verdict_words[is_tested(entries, part) ? verdict : TEST_NOT_TESTED],
                     "scenarios", testers_json(entries, part));
}

static json_t *parts_json(const struct entries *entries)
{
    json_t *list = json_array();

    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++)
        json_array_append_new(list, part_verdict_json(entries, part));
    return list;
}

/* ---- what was not tested ---- */

struct gaps {
    struct arena *arena;
    const struct waivers *given;
    json_t *list, *waivers;
    const char *missing; /* their names, as in "swap, archive" */
};

/* `waiver` is read only if the cause is GAP_WAIVED. */
static void count_gap(struct gaps *gaps, const char *kind, const char *name, enum gap_cause cause,
                      const struct waiver *waiver)
{
    if (cause == GAP_MISSING)
        gaps->missing = arena_printf(gaps->arena, "%s%s%s%s", gaps->missing,
                                     gaps->missing[0] != '\0' ? ", " : "",
                                     strcmp(kind, "promise") == 0 ? "the promise " : "", name);
    if (cause == GAP_WAIVED && waiver != NULL)
        json_array_append_new(gaps->waivers,
                              JSON_OF(certified_waiver, .kind = kind, .name = name,
                                      .by = gaps->given->by, .reason = waiver->reason));
}

static void add_gap(struct gaps *gaps, struct certified_gap gap, uint64_t conditions)
{
    const struct waiver *waiver = waiver_named(gaps->given, gap.name);

    count_gap(gaps, gap.kind, gap.name, gap.cause,
              waiver != NULL ? waiver : waiver_covering(gaps->given, conditions));
    gap.accepted = gap.cause != GAP_MISSING;
    json_array_append_new(gaps->list, JSON_FROM(certified_gap, &gap));
}

/* Such a scenario is named in the reason of that part. */
static bool aims_at_untested(const struct entries *entries, const struct entry *entry)
{
    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++)
        if ((entry->aims & part->conditions) != 0 && !is_tested(entries, part))
            return true;
    return false;
}

static enum gap_cause cause_of_scenario(const struct entries *entries, const struct entry *entry)
{
    if (entry->state == ENTRY_LEFT_OUT && (entry->aims & entries->waivers.conditions) != 0)
        return GAP_WAIVED;
    return leaves_doubt(entry) ? GAP_MISSING : GAP_OPTIONAL;
}

static struct gaps find_gaps(struct arena *arena, const struct entries *entries,
                             struct promise_rows promises)
{
    struct gaps gaps = {arena, &entries->waivers, json_array(), json_array(), ""};

    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++)
        if (!is_tested(entries, part))
            add_gap(&gaps,
                    (struct certified_gap){.kind = "part",
                                           .name = part->name,
                                           .reason = why_untested(arena, entries, part),
                                           .cause = cause_of(entries, part)},
                    part->conditions);
    EACH (entry, *entries)
        if (!entry_has_decided(entry) && !aims_at_untested(entries, entry))
            add_gap(&gaps,
                    (struct certified_gap){.kind = "scenario",
                                           .name = entry->name,
                                           .reason = entry->reason,
                                           .cause = cause_of_scenario(entries, entry)},
                    entry->aims);
    EACH (promise, promises)
        count_gap(&gaps, "promise", promise->name, promise->cause,
                  waiver_named(gaps.given, promise->name));
    return gaps;
}

/* ---- the whole ---- */

struct objections verdict_objections(struct arena *arena, const struct entries *entries)
{
    struct objections found = objections_of(arena, &entries->findings, entries->asynchronous);

    if (entries->asynchronous != NULL && entries->withholds_promotion)
        found.items[0].text =
            arena_printf(arena, "%s; `promote: allow-loss` in the topology would show how many",
                         found.items[0].text);
    return found;
}

const char *verdict_failure(struct arena *arena, const struct entries *entries)
{
    const struct objections objections = verdict_objections(arena, entries);
    const struct promise_rows promises = promise_rows(arena, entries);
    const struct entry *failed = worst_failure(entries);

    if (failed != NULL && failed->harm == HARM_COMMITS)
        return arena_printf(arena, "%s: %s", failed->name, failed->reason);
    if (archive_report_fails(&entries->archive) && (failed == NULL || failed->harm < HARM_DATA))
        return archive_report_failure(arena, &entries->archive);
    if (failed != NULL)
        return arena_printf(
            arena, "%s%s%s: %s", entries->asynchronous != NULL ? objections.items[0].text : "",
            entries->asynchronous != NULL ? "; " : "", failed->name, failed->reason);
    if (objections.count > 0)
        return objections.items[0].text;
    if (entries->wal_shortfall != NULL)
        return entries->wal_shortfall;
    EACH (promise, promises)
        if (promise->verdict == PROMISE_BROKEN)
            return arena_printf(arena, "promise.%s is broken: %s", promise->name, promise->text);
    return NULL;
}

static size_t count_passed(const struct entries *entries)
{
    size_t count = 0;

    EACH (entry, *entries)
        count += entry->state == ENTRY_PASSED;
    return count;
}

static const char *why_passed(struct arena *arena, const struct entries *entries)
{
    size_t passed = count_passed(entries);
    int64_t lost = 0;

    EACH (entry, *entries)
        lost += entry->lost;
    return arena_printf(
        arena, "%zu scenario%s passed, and %s", passed, passed == 1 ? "" : "s",
        lost == 0
            ? "none of their faults lost an acknowledged commit"
            : arena_printf(arena, "%" PRId64 " commits were lost within their RPO limits", lost));
}

json_t *verdict_json(struct arena *arena, const struct entries *entries)
{
    const struct promise_rows promises = promise_rows(arena, entries);
    const struct gaps gaps = find_gaps(arena, entries, promises);
    const char *failure = verdict_failure(arena, entries);
    json_t *rows = json_array();
    enum certified verdict = CERTIFIED_INCOMPLETE;
    const char *reason = "no scenario was run";

    EACH (promise, promises)
        json_array_append_new(rows, JSON_FROM(certified_promise, promise));
    if (failure != NULL) {
        verdict = CERTIFIED_FAIL;
        reason = failure;
    } else if (gaps.missing[0] != '\0') {
        reason = arena_printf(arena, "not tested: %s", gaps.missing);
    } else if (count_passed(entries) > 0) {
        verdict = CERTIFIED_PASS;
        reason = why_passed(arena, entries);
    }
    return json_pack("{s:s, s:o, s:o, s:o, s:o, s:o}", "verdict", certified_words[verdict],
                     "reason", json_lossy_string(reason), "parts", parts_json(entries),
                     "not_tested", gaps.list, "promises", rows, "waivers", gaps.waivers);
}

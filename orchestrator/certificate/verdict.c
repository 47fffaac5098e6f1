/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/verdict.h"

#include <inttypes.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/certificate/documents.h"
#include "orchestrator/certificate/member_rows.h"

/* An optional scenario that the cluster cannot do leaves its part to the others. */
static bool leaves_doubt(const struct entry *entry)
{
    return !entry_has_decided(entry) && entry->state != ENTRY_LEFT_OUT &&
           !(entry->state == ENTRY_UNSUPPORTED && entry->optional);
}

static const struct entry *first_failure(const struct entries *entries, unsigned conditions)
{
    EACH (entry, *entries)
        if (entry->state == ENTRY_FAILED && (conditions == 0 || (entry->tested & conditions) != 0))
            return entry;
    return NULL;
}

/* ---- parts ---- */

static bool is_listed(const struct entries *entries, const struct certificate_part *part)
{
    unsigned hidden = TESTS_WHERE_POSSIBLE;

    EACH (entry, *entries)
        hidden &= ~entry->aims;
    return (part->conditions & hidden) == 0;
}

static bool is_tested(const struct entries *entries, const struct certificate_part *part)
{
    unsigned tested = 0;

    EACH (entry, *entries) {
        if ((entry->aims & part->conditions) != 0 && leaves_doubt(entry))
            return first_failure(entries, part->conditions) != NULL;
        tested |= entry->tested;
    }
    return (tested & part->conditions) == part->conditions;
}

static const char *why_untested(struct arena *arena, const struct entries *entries,
                                const struct certificate_part *part)
{
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);

    EACH (entry, *entries)
        if ((entry->aims & part->conditions) != 0 && entry->state != ENTRY_PASSED &&
            (entry->tested & part->conditions) == 0)
            buffer_printf(&text, "%s%s: %s", text.length > 0 ? "; " : "", entry->name,
                          entry->reason);
    return text.length > 0 ? arena_strdup(arena, buffer_text(&text))
                           : arena_printf(arena, "no scenario %s", part->needs);
}

static json_t *testers_json(const struct entries *entries, const struct certificate_part *part)
{
    json_t *names = json_array();

    EACH (entry, *entries)
        if ((entry->tested & part->conditions) != 0)
            json_array_append_new(names, json_lossy_string(entry->name));
    return names;
}

static bool is_waived(const struct entries *entries, const struct certificate_part *part)
{
    unsigned unasked = TESTS_ON_REQUEST;

    EACH (entry, *entries)
        unasked &= ~entry->aims;
    /* Profiles from before the storage parts may have optional drive scenarios, but no flushes. */
    if ((unasked & TESTS_FLUSHES) != 0)
        unasked |= TESTS_DRIVE;
    unasked |= TESTS_WHERE_POSSIBLE;
    EACH (entry, *entries)
        if (leaves_doubt(entry))
            unasked &= ~entry->aims;
    return (entries->without & part->conditions) != 0 || (part->conditions & ~unasked) == 0;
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
    enum test_verdict verdict =
        first_failure(entries, part->conditions) != NULL ? TEST_FAIL : TEST_PASS;

    return json_pack("{s:s, s:s, s:s, s:o}", "name", part->name, "title", title_of(entries, part),
                     "verdict",
                     test_verdict_words[is_tested(entries, part) ? verdict : TEST_NOT_TESTED],
                     "scenarios", testers_json(entries, part));
}

static json_t *parts_json(const struct entries *entries)
{
    json_t *list = json_array();

    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++)
        if (is_listed(entries, part))
            json_array_append_new(list, part_verdict_json(entries, part));
    return list;
}

/* ---- what was not tested ---- */

struct gaps {
    struct arena *arena;
    json_t *list;
    const char *accepted, *missing; /* their names, as in "swap, archive" */
};

static void add_gap(struct gaps *gaps, const char *kind, const char *name, const char *reason,
                    bool accepted)
{
    const char **names = accepted ? &gaps->accepted : &gaps->missing;

    *names = arena_printf(gaps->arena, "%s%s%s", *names, **names != '\0' ? ", " : "", name);
    json_array_append_new(gaps->list, JSON_OF(certified_gap, .kind = kind, .name = name,
                                              .reason = reason, .accepted = accepted));
}

/* Such a scenario is named in the reason of that part. */
static bool aims_at_untested(const struct entries *entries, const struct entry *entry)
{
    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++)
        if ((entry->aims & part->conditions) != 0 && !is_tested(entries, part))
            return true;
    return false;
}

static struct gaps find_gaps(struct arena *arena, const struct entries *entries)
{
    struct gaps gaps = {arena, json_array(), "", ""};

    for (const struct certificate_part *part = certificate_parts(); part->name != NULL; part++)
        if (is_listed(entries, part) && !is_tested(entries, part))
            add_gap(&gaps, "part", part->name, why_untested(arena, entries, part),
                    is_waived(entries, part));
    EACH (entry, *entries)
        if (!entry_has_decided(entry) && !aims_at_untested(entries, entry))
            add_gap(&gaps, "scenario", entry->name, entry->reason, !leaves_doubt(entry));
    return gaps;
}

/* ---- the whole ---- */

/* Lost commits come before any other failure. */
static const char *why_failed(struct arena *arena, const struct entries *entries)
{
    const struct entry *failed = first_failure(entries, 0);

    EACH (entry, *entries)
        if (entry->state == ENTRY_FAILED && entry->lost > 0 && failed->lost == 0)
            failed = entry;
    const char *run =
        failed == NULL ? "" : arena_printf(arena, "%s: %s", failed->name, failed->reason);
    if (entries->asynchronous == NULL || (failed != NULL && failed->lost > 0))
        return run;
    return arena_printf(
        arena, "replication is asynchronous, so a failover can lose commits (%s)%s%s%s",
        entries->asynchronous,
        entries->withholds_promotion ? "; `promote: allow-loss` in the topology would show how many"
                                     : "",
        failed == NULL ? "" : "; ", run);
}

static size_t count_passed(const struct entries *entries)
{
    size_t count = 0;

    EACH (entry, *entries)
        count += entry->state == ENTRY_PASSED;
    return count;
}

static const char *why_passed(struct arena *arena, const struct entries *entries,
                              const char *accepted)
{
    size_t passed = count_passed(entries);
    int64_t lost = 0;

    EACH (entry, *entries)
        lost += entry->lost;
    return arena_printf(
        arena, "%zu scenario%s passed, and %s; %s%s", passed, passed == 1 ? "" : "s",
        lost == 0
            ? "no acknowledged commit was lost"
            : arena_printf(arena, "%" PRId64 " commits were lost within their RPO limits", lost),
        accepted[0] == '\0' ? "every part was tested" : "not tested: ", accepted);
}

json_t *verdict_json(struct arena *arena, const struct entries *entries)
{
    const struct gaps gaps = find_gaps(arena, entries);
    enum certified verdict = CERTIFIED_INCOMPLETE;
    const char *reason = "no scenario was run";

    if (first_failure(entries, 0) != NULL || entries->asynchronous != NULL) {
        verdict = CERTIFIED_FAIL;
        reason = why_failed(arena, entries);
    } else if (member_rows_error(arena, entries) != NULL) {
        verdict = CERTIFIED_FAIL;
        reason = member_rows_error(arena, entries);
    } else if (entries->wal_shortfall != NULL) {
        verdict = CERTIFIED_FAIL;
        reason = entries->wal_shortfall;
    } else if (gaps.missing[0] != '\0') {
        reason = arena_printf(arena, "not tested: %s", gaps.missing);
    } else if (count_passed(entries) > 0) {
        verdict = CERTIFIED_PASS;
        reason = why_passed(arena, entries, gaps.accepted);
    }
    return json_pack("{s:s, s:o, s:o, s:o}", "verdict", certified_words[verdict], "reason",
                     json_lossy_string(reason), "parts", parts_json(entries), "not_tested",
                     gaps.list);
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/entry.h"

#include <string.h>

#include "lib/data/json.h"
#include "orchestrator/analysis/turns.h"
#include "orchestrator/certificate/documents.h"
#include "orchestrator/certificate/failures.h"
#include "orchestrator/certificate/promises.h"
#include "orchestrator/profile/part.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/report.h"

struct entry entry_of_scenario(const struct scenario *scenario)
{
    return (struct entry){.name = scenario->name,
                          .title = scenario->title,
                          .optional = scenario->optional,
                          .aims = parts_aimed_at(scenario),
                          .promise_aims = promises_aimed_at(scenario),
                          .reason =
                              "the certification stopped earlier; repair the cluster, and run the "
                              "same command again to resume it"};
}

bool entry_is_final(const struct entry *entry)
{
    return entry->state >= ENTRY_UNSUPPORTED;
}

bool entry_has_decided(const struct entry *entry)
{
    return entry->state == ENTRY_PASSED || entry->state == ENTRY_FAILED;
}

bool entry_has_failure(const struct entry *entry)
{
    return entry->state == ENTRY_FAILED || entry->broken != NULL;
}

/* ---- figures ---- */

static const char *phase_of(const struct availability *writes)
{
    if (writes->of_new_connections && writes->outage_ns > 2 * writes->established_ns)
        return "only new connections waited";
    return writes->time_spent != NULL ? writes->time_spent->largest_text : NULL;
}

static json_t *rto_json(const struct result *result)
{
    const struct availability *writes = &result->figures.availability;
    const struct result_check *check = result_check(result, "failover-time");

    if (!writes->measured)
        return json_null();
    json_t *rto =
        json_pack("{s:o*, s:o, s:o, s:O?, s:b, s:b, s:o}", "only_new_connections",
                  writes->only_new_connections ? json_true() : NULL, "ms",
                  ms_json(writes->outage_ns), "resolution_ms", ms_json(writes->resolution_ns),
                  "limit_ms", check->counts ? check->result.bound : NULL, "outage",
                  writes->interrupted, "resumed", !writes->open, "failover_ms",
                  writes->failover_ns.known ? ms_json(writes->failover_ns.value) : json_null());
    json_object_update_new(rto, json_pack("{s:o*, s:I, s:o, s:s*}", "until_undo",
                                          writes->until_undo ? json_true() : NULL, "outages",
                                          (json_int_t) writes->count, "total_ms",
                                          ms_json(writes->total_ns), "phase", phase_of(writes)));
    return rto;
}

/* The backlog that the restore has waited for comes before the segment that is ended last. */
static struct opt_int archiver_delay_ms(const struct record *record)
{
    const struct event_archive *archive = RECORD_LAST(record, archive);
    const struct event_restore *restore = RECORD_LAST(record, restore);

    if (archive == NULL || archive->error != NULL || archive->waited_ms < 0 || restore == NULL)
        return (struct opt_int){0};
    return (struct opt_int){archive->waited_ms + restore->late_ms.value, true};
}

static json_t *restore_json(const struct result *result)
{
    const struct restore_figures *restore = &result->figures.restore;
    const struct event_backup *backup = RECORD_LAST(result->analysis->record, backup);
    const struct check_result *check = &result_check(result, "restore")->result;
    bool too_slow = check->verdict == VERDICT_FAIL && check->of_growth;

    if (!restore->took_ms.known && check->verdict != VERDICT_FAIL)
        return json_null();
    return schema_with(JSON_OF(certified_restore, .took_ms = restore->took_ms.value,
                               .verdict = check->verdict == VERDICT_PASS || too_slow ? TEST_PASS
                                          : check->verdict == VERDICT_FAIL ? TEST_FAIL
                                                                           : TEST_INCONCLUSIVE,
                               .archive_timeout_ms = backup != NULL ? backup->archive_timeout_ms
                                                                    : (struct opt_int){0},
                               .archiver_delay_ms = archiver_delay_ms(result->analysis->record)),
                       "unarchived",
                       restore->unarchived.known ? lost_amount_json(&restore->unarchived)
                                                 : json_null());
}

static json_t *faults_json(const struct result *result)
{
    json_t *list = json_array();

    EACH (fault, result->faults)
        json_array_append_new(list, JSON_OF(certified_fault, .fault = fault->fault,
                                            .node = fault->node, .took_effect = fault->effective,
                                            .text = fault->effect->text));
    return list;
}

/* Skipped steps, and what the checks that count could not evaluate. */
static json_t *omissions_json(const struct result *result)
{
    json_t *list = texts_json(result->skipped_steps);

    EACH (slot, result->checks) {
        const struct texts unjudged = check_texts(result->arena, slot->result.unjudged);

        for (size_t i = 0; slot->counts && i < unjudged.count; i++)
            json_array_append_new(
                list, json_lossy_string(arena_printf(result->arena, "%s: %s", slot->check->name,
                                                     unjudged.items[i])));
    }
    return list;
}

static json_t *measured_json(const struct result *result)
{
    const struct figures *figures = &result->figures;

    return json_pack("{s:s, s:s, s:o, s:o, s:o?, s:I, s:o, s:o, s:o, s:o}", "run", result->run->run,
                     "started", result->run->wall, "faults", faults_json(result), "rto",
                     rto_json(result), "rpo", lost_amount_json(&figures->commits.rpo),
                     "acknowledged", (json_int_t) figures->commits.acked, "restore",
                     restore_json(result), "not_evaluated", omissions_json(result), "warnings",
                     texts_json(result->warnings), "conditions",
                     conditions_json(&result->conditions));
}

/* ---- its state ---- */

static enum entry_state state_of(const struct result *result)
{
    if (result->ending.failure != NULL)
        return ENTRY_FAILED;
    if (result->ending.interrupted || result->verdict == RUN_NOT_RECOVERED)
        return ENTRY_UNFINISHED;
    if (result->ending.unsupported)
        return ENTRY_UNSUPPORTED;
    if (result->verdict == RUN_REFUSED)
        return ENTRY_UNFINISHED;
    return result->verdict == RUN_PASS && result->figures.commits.verified ? ENTRY_PASSED
                                                                           : ENTRY_INCONCLUSIVE;
}

static const char *reason_of(const struct result *result, enum entry_state state)
{
    if (state == ENTRY_FAILED)
        return result->ending.failure;
    if (state == ENTRY_INCONCLUSIVE && result->verdict == RUN_PASS)
        return "the acknowledged commits could not be compared with the database";
    return result->reason;
}

static enum entry_harm harm_of(const struct result *result)
{
    enum entry_harm harm = HARM_OTHER;

    if (result->figures.commits.verified && result->figures.commits.lost > 0)
        return HARM_COMMITS;
    EACH (slot, result->checks) {
        if (!slot->counts || slot->result.verdict != VERDICT_FAIL || slot->cut_short)
            continue;
        if (slot->check->guards_data || slot->check->finds_damage)
            return HARM_DATA;
        if (slot == result_check(result, "failover-time"))
            harm = HARM_OUTAGE;
    }
    return RECORD_LAST(result->analysis->record, recovery_timeout) != NULL ? HARM_MEMBER : harm;
}

static bool has_old_page_check(const struct record *record)
{
    RECORD_EACH (record, integrity, check)
        if (check->skipped == NULL &&
            (check->method == INTEGRITY_VERIFY || check->method == INTEGRITY_CHECKSUMS))
            return true;
    RECORD_EACH (record, restore, restore)
        EACH (check, restore->examined)
            if (strcmp(check->method, "backup") == 0)
                return true;
    return false;
}

static void take_members(struct arena *arena, struct entry *entry, const struct record *record)
{
    entry->members.count = 0;
    entry->members.items = NULL;
    for (const char *const *node = database_nodes(record, arena); *node != NULL; node++) {
        const struct event_member_turn *turn = turn_of(record, *node);
        bool was_primary = false;

        RECORD_EACH (record, member, member)
            was_primary |= member->role == MEMBER_PRIMARY && strcmp(member->node, *node) == 0;
        LIST_ADD(arena, entry->members, .node = arena_strdup(arena, *node),
                 .was_primary = was_primary, .outcome = turn != NULL ? turn->outcome : 0,
                 .text = turn != NULL ? arena_strdup(arena, turn->text) : NULL);
    }
}

static const char *note_of(struct arena *arena, const struct result *result, uint64_t tested)
{
    const char *note = parts_note(arena, result, tested);

    EACH (slot, result->checks)
        if (slot->counts && slot->result.verdict == VERDICT_PASS && slot->result.omitted != NULL)
            note = arena_printf(arena, "%s%s%s was checked only in part; not checked: %s",
                                note != NULL ? note : "", note != NULL ? "; " : "",
                                slot->check->name, slot->result.omitted);
    return note;
}

static void take_failure(struct entry *entry, const struct result *result)
{
    enum failure_kind kind = failure_kind_of(result, entry->tested);
    const struct opt_int allowed_ms = failure_allowed_ms(result, kind);

    if (kind == failure_kind_is_absent || !entry_has_decided(entry))
        return;
    json_object_set_new(entry->measured, "failure", json_string(failure_kind_words[kind]));
    if (allowed_ms.known)
        json_object_set_new(entry->measured, "allowed_ms", json_integer(allowed_ms.value));
}

void entry_take(struct arena *arena, struct entry *entry, const struct result *result)
{
    const struct result_versions *versions = &result->versions;

    entry->state = state_of(result);
    entry->reason = arena_strdup(arena, reason_of(result, entry->state));
    entry->recorded = json_own(arena, values_member_json(result->run->head.source, "scenario"));
    entry->old_page_check = has_old_page_check(result->analysis->record);
    if (result->verdict == RUN_REFUSED)
        return;
    entry->tested = entry_has_decided(entry) ? parts_tested_by(result) : 0;
    entry->passed = entry->state == ENTRY_FAILED ? parts_passed_by(result) & entry->tested : 0;
    entry->lost = result->figures.commits.verified ? result->figures.commits.lost : 0;
    entry->harm = harm_of(result);
    promises_take(arena, entry, result);
    if (!entry_has_decided(entry) && entry->broken != NULL) {
        entry->state = ENTRY_FAILED;
        entry->reason =
            arena_printf(arena, "promise.%s is broken; %s", entry->broken, entry->reason);
    }
    if (!entry_is_final(entry))
        return;
    take_members(arena, entry, result->analysis->record);
    entry->note = note_of(arena, result, entry->tested);
    entry->measured = json_own(arena, measured_json(result));
    json_object_set_new(entry->measured, "stresses", stresses_json(result));
    if (result->service != NULL)
        json_object_set_new(entry->measured, "service",
                            JSON_FROM(service_figures, result->service));
    if (result->figures.redundancy != NULL)
        json_object_set_new(entry->measured, "redundancy",
                            JSON_FROM(redundancy_figures, result->figures.redundancy));
    if (result->figures.availability.flapping != NULL)
        json_object_set_new(entry->measured, "flapping",
                            JSON_FROM(flapping_figures, result->figures.availability.flapping));
    if (parts_imposed_outage(result, entry->tested))
        json_object_set_new(entry->measured, "imposed_outage", json_true());
    take_failure(entry, result);
    entry->archiver_rate = result->figures.archiver;
    entry->archiver_rate.node = NULL; /* it belongs to the result */
    if (result->figures.archiver.text != NULL)
        entry->archiver_rate.text = arena_strdup(arena, result->figures.archiver.text);
    entry->warnings = texts_of_json(arena, texts_json(result->warnings));
    entry->limitations = json_own(arena, texts_json(result->limitations));
    if (versions->archiver != NULL)
        entry->archiver =
            arena_printf(arena, "%s %s", versions->archiver, versions->archiver_version);
}

enum test_verdict entry_verdict(const struct entry *entry)
{
    static const enum test_verdict verdicts[] = {[ENTRY_NOT_RUN] = TEST_NOT_RUN,
                                                 [ENTRY_LEFT_OUT] = TEST_LEFT_OUT,
                                                 [ENTRY_UNFINISHED] = TEST_NOT_RUN,
                                                 [ENTRY_UNSUPPORTED] = TEST_UNSUPPORTED,
                                                 [ENTRY_INCONCLUSIVE] = TEST_INCONCLUSIVE,
                                                 [ENTRY_PASSED] = TEST_PASS,
                                                 [ENTRY_FAILED] = TEST_FAIL};

    return verdicts[entry->state];
}

json_t *entry_json(const struct entry *entry)
{
    json_t *json = JSON_OF(certified_scenario, .name = entry->name, .title = entry->title,
                           .verdict = entry_verdict(entry), .reason = entry->reason,
                           .directory = entry->directory, .sha256 = entry->sha256,
                           .note = entry->note, .limit_reason = entry->limit_reason);

    json_object_update(json, entry->measured);
    return json;
}

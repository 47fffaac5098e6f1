/* SPDX-License-Identifier: MIT */
/*
 * Warnings that limit a verdict: those of the preflight and of the checks, a former primary that
 * was not fenced, a promotion that was allowed to lose commits.
 */
#include <inttypes.h>
#include <string.h>

#include "orchestrator/analysis/causes.h"
#include "orchestrator/analysis/outage/first_attempts.h"
#include "orchestrator/analysis/samples/drive_health.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/result/archive_warnings.h"
#include "orchestrator/result/result_parts.h"

/* Such a manager demotes a primary that has lost the leader lock, so that no fencing is needed. */
static bool demotes_itself(const struct record *record)
{
    return record->topology->ha.uses_dcs;
}

/* "n1, n2: text", with every node that has this warning. */
static const char *joint_text(const struct record *record, const char *text)
{
    struct texts nodes = {0};

    RECORD_EACH (record, preflight, finding)
        if (finding->node != NULL && strcmp(finding->text, text) == 0)
            texts_add(record->arena, &nodes, "%s", finding->node);
    for (size_t i = nodes.count; i > 0; i--)
        text = arena_printf(record->arena, "%s%s %s", nodes.items[i - 1],
                            i == nodes.count ? ":" : ",", text);
    return text;
}

static void add_preflight(struct result *result, const struct record *record)
{
    RECORD_EACH (record, preflight, finding)
        if (finding->level == FINDING_WARN &&
            !(strcmp(finding->finding, "no-fence") == 0 && demotes_itself(record)))
            texts_add(result->arena, &result->warnings, "%s", joint_text(record, finding->text));
}

static bool fenced_then_or_later(const struct event_ha_fence *attempt, const char *node)
{
    for (; attempt != NULL; attempt = EVENT_AS(attempt->head.next_of_kind, ha_fence))
        if (attempt->fenced && attempt->node != NULL && strcmp(attempt->node, node) == 0)
            return true;
    return false;
}

static void add_failovers(struct result *result, const struct record *record)
{
    RECORD_EACH (record, ha_fence, fence)
        if (!demotes_itself(record) && fence->node != NULL &&
            !fenced_then_or_later(fence, fence->node))
            texts_add(result->arena, &result->warnings, "the former primary %s was not fenced: %s",
                      fence->node, fence->text);
    RECORD_EACH (record, ha_promote, promotion)
        if (promotion->allow_loss.value && promotion->node != NULL)
            texts_add(result->arena, &result->warnings,
                      "%s was promoted although acknowledged commits might be lost",
                      promotion->node);
}

static void add_user_load(struct result *result, const struct user_load *load)
{
    struct texts *warnings = &result->warnings;

    if (load->problem != NULL || load->idle) /* reasons for the verdict */
        return;
    if (!load->transactions.known || load->transactions.value == 0)
        texts_add(result->arena, warnings,
                  "load %s reported no transactions, so it is unknown whether it did any work",
                  load->name);
    if (load->early_error != NULL)
        texts_add(result->arena, warnings, "load %s failed during the baseline: %s", load->name,
                  load->early_error);
    if (load->stayed_down)
        texts_add(result->arena, warnings, "load %s reported no transaction after the recovery",
                  load->name);
}

static void add_incomplete_samples(struct result *result)
{
    struct record_samples streams = samples_cache_of(result->analysis)->streams;

    EACH (stream, streams) {
        if (stream->thinned)
            texts_add(result->arena, &result->warnings,
                      "%s reached its size limit and was thinned between the steps", stream->path);
        if (stream->problem == NULL && stream->cut_off)
            texts_add(result->arena, &result->warnings, "%s is cut off before the end of the load",
                      stream->path);
    }
}

static void add_first_attempts(struct result *result, const struct first_attempts *found)
{
    struct arena *arena = result->arena;

    if (found->hanging > 0)
        texts_add(arena, &result->warnings,
                  "%" PRId64
                  " session%s got neither an answer nor a close: set HAProxy's on-marked-down "
                  "shutdown-sessions, PgBouncer's query_timeout or a socket timeout. A client "
                  "without a timeout still waited %.0f s after writes had returned",
                  found->hanging, found->hanging == 1 ? "" : "s", in_ms(found->hanging_ns) / 1000);
    if (found->host_silent > 0)
        texts_add(arena, &result->warnings,
                  "%" PRId64
                  " session%s got neither an answer nor a close from a host that went silent: "
                  "without tcp_user_timeout and keepalives_idle, a client may wait for 15 minutes "
                  "or more",
                  found->host_silent, found->host_silent == 1 ? "" : "s");
    EACH (share, found->periods) {
        const char *when = arena_printf(arena, "failed from %.1f s to %.1f s",
                                        result_ms(result, share->from_ns).value / 1000,
                                        result_ms(result, share->until_ns).value / 1000);

        if (!share->fails)
            texts_add(arena, &result->warnings, "%s", failed_share_text(share, when, arena));
    }
}

/* Returns those that only say what is unknown. */
static struct texts add_drives(struct result *result)
{
    struct texts unknown = {0};

    EACH (node, result->analysis->record->topology->nodes) {
        const struct drive_findings findings = drive_health_in_run(result->analysis, node->name);

        EACH (found, findings)
            texts_add(result->arena, found->checked ? &result->warnings : &unknown, "%s",
                      drive_warning(result->arena, node->name, found->checked, found->text));
    }
    return unknown;
}

static void add_journaled(struct result *result, bool of_wal)
{
    RECORD_EACH (result->analysis->record, warning, warning)
        if (is_unarchived_wal_warning(warning->text) == of_wal)
            texts_add(result->arena, &result->warnings, "%s", warning->text);
}

/* The most important come first, since the summary shows only a few. */
void result_find_warnings(struct result *result)
{
    const struct texts unknown_drives = add_drives(result);

    add_journaled(result, true);
    if (result->figures.attempts != NULL)
        add_first_attempts(result, result->figures.attempts);
    RECORD_EACH (result->analysis->record, member_restarted, restart)
        if (restart->failure != NULL)
            texts_add(result->arena, &result->warnings, "could not restart %s: %s", restart->node,
                      restart->failure);
        else
            texts_add(result->arena, &result->warnings,
                      "Ordeal has restarted %s, and erases no volume afterward", restart->node);
    RECORD_EACH (result->analysis->record, member_rebuilt, why)
        texts_add(result->arena, &result->warnings, "%s had to be rebuilt; %s", why->node,
                  cause_of_rebuild(result->arena, why));
    RECORD_EACH (result->analysis->record, alerts_silence, silence)
        if (!silence->over)
            texts_add(result->arena, &result->warnings, "alerts may be missing: %s", silence->text);
    add_journaled(result, false);
    add_preflight(result, result->analysis->record);
    add_failovers(result, result->analysis->record);
    RECORD_EACH (result->analysis->record, load_reduced, reduced)
        texts_add(result->arena, &result->warnings, "%s", reduced->text);
    RECORD_EACH (result->analysis->record, load_guard, guard)
        texts_add(result->arena, &result->warnings, "%s", guard->text);
    RECORD_EACH (result->analysis->record, step_waited, wait)
        if (wait->ok && !wait->met)
            texts_add(result->arena, &result->warnings, "%s", wait->text);
    add_incomplete_samples(result);
    EACH (load, result->loads)
        add_user_load(result, load);
    EACH (slot, result->checks) {
        struct texts warnings = check_texts(result->arena, slot->result.warnings);

        if (slot->counts || slot->check->guards_data)
            EACH (warning, warnings)
                texts_add(result->arena, &result->warnings, "%s: %s", slot->check->name, *warning);
    }
    EACH (warning, unknown_drives)
        texts_add(result->arena, &result->warnings, "%s", *warning);
}

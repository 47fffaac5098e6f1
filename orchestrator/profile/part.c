/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/part.h"

#include <stdcountof.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/words.h"
#include "orchestrator/profile/small_timeline.h"
#include "orchestrator/reports/alerts_report.h"
#include "orchestrator/reports/conditions_report.h"
#include "orchestrator/reports/text.h"

int part_rank(int exit_code)
{
    static const int order[] = {EXIT_PASS,    EXIT_INCONCLUSIVE, EXIT_REFUSED,
                                EXIT_ABORTED, EXIT_FAIL,         EXIT_NOT_RECOVERED};

    for (int i = 0; i < (int) countof(order); i++)
        if (order[i] == exit_code)
            return i;
    return 100;
}

const char *exit_code_verdict(int exit_code)
{
    static const enum run_verdict verdicts[] = {[EXIT_PASS] = RUN_PASS,
                                                [EXIT_FAIL] = RUN_FAIL,
                                                [EXIT_INCONCLUSIVE] = RUN_INCONCLUSIVE,
                                                [EXIT_ABORTED] = RUN_ABORTED,
                                                [EXIT_REFUSED] = RUN_REFUSED,
                                                [EXIT_NOT_RECOVERED] = RUN_NOT_RECOVERED};

    if (exit_code < EXIT_PASS || exit_code > EXIT_NOT_RECOVERED)
        return "error";
    return run_verdict_name(verdicts[exit_code]);
}

bool part_ends_all(const struct part *part)
{
    return part->interrupted || part->exit_code == EXIT_ABORTED ||
           part_rank(part->exit_code) >= part_rank(EXIT_NOT_RECOVERED);
}

const char *part_damage(struct arena *arena, const struct part *parts, size_t count)
{
    for (const struct part *part = parts; part < parts + count; part++) {
        if (part->restarted != NULL)
            return arena_printf(arena, "%s was stuck after %s", part->restarted, part->name);
        EACH (found, part->checks)
            if (found->verdict == VERDICT_FAIL && check_find(found->name)->finds_damage)
                return arena_printf(arena, "the check %s failed in %s: %s", found->name, part->name,
                                    found->text);
    }
    return NULL;
}

/* ---- its result ---- */

/* To the microsecond, as in result.json. */
static struct figure figure_of(bool known, int64_t ns)
{
    int64_t us = (ns + 500) / 1000;

    return (struct figure){known, (double) us / 1000};
}

static void take_faults(struct arena *arena, struct part *part, const struct result *result)
{
    struct part_fault *faults = arena_array(arena, result->faults.count, sizeof *faults);

    part->faults = faults;
    part->fault_count = result->faults.count;
    EACH (fault, result->faults)
        *faults++ = (struct part_fault){arena_strdup(arena, fault->fault),
                                        arena_strdup(arena, fault->node),
                                        effect_state_words[fault->effect->state],
                                        arena_strdup(arena, fault->effect->text),
                                        fault->effective && fault->placed,
                                        fault->f0_ns,
                                        fault->undone_ns};
}

static void take_phases(struct part *part, const struct availability *writes)
{
    for (size_t i = 0; i < OUTAGE_PHASES; i++)
        part->phases[i] = writes->time_spent != NULL
                              ? figure_of(true, writes->time_spent->ns[i])
                              : figure_of(writes->measured && !writes->interrupted, 0);
}

/* Nothing is evaluated in a run that was refused. */
static void take_checks(struct arena *arena, struct part *part, const struct result *result)
{
    part->checks.count = 0;
    part->checks.items = arena_array(arena, result->checks.count, sizeof *part->checks.items);
    EACH (slot, result->checks) {
        const struct check_result *found = &slot->result;

        if (slot->counts && result->verdict != RUN_REFUSED)
            part->checks.items[part->checks.count++] = (struct part_check){
                .name = slot->check->name,
                .text = arena_strdup(arena, found->text),
                .unit = found->unit == NULL ? NULL : arena_strdup(arena, found->unit),
                .verdict = result_check_verdict(result, slot),
                .value = check_number(found->value),
                .limit = check_number(found->bound)};
    }
}

/* A connection string does not tell which nodes are behind it. */
static const char *nodes_text(struct arena *arena, const struct result *result)
{
    const char *text = NULL;

    if (result->run->topology.connection != NULL)
        return NULL;
    EACH (node, result->run->topology.nodes)
        if (result_node_is_database(result, node->name))
            text = text == NULL ? arena_strdup(arena, node->name)
                                : arena_printf(arena, "%s, %s", text, node->name);
    return text;
}

static const char *quorum_text(struct arena *arena, const struct result *result)
{
    const struct event_replication *seen =
        result->analysis == NULL ? NULL : RECORD_LAST(result->analysis->record, replication);

    if (seen == NULL)
        return NULL;
    return arena_printf(arena, "synchronous_standby_names = '%s' on %s, after %s", seen->sync_set,
                        seen->primary, result->run->scenario.name);
}

static void take_cluster(struct arena *arena, struct part *part, const struct result *result)
{
    const struct result_versions *versions = &result->versions;
    const struct event_ha_settings *manager =
        result->analysis == NULL ? NULL : RECORD_FIRST(result->analysis->record, ha_settings);

    if (manager != NULL) {
        json_t *settings = values_json(manager->values);

        json_object_del(settings, "permanent_slots");
        part->manager.json = json_own(
            arena, json_pack("{s:s, s:o}", "manager", manager->manager, "settings", settings));
    }
    if (result->run->settings != NULL)
        part->settings = arena_strdup(arena, result->run->settings);
    part->cluster = cluster_text(arena, result);
    part->nodes = nodes_text(arena, result);
    part->quorum = quorum_text(arena, result);
    part->archiver = versions->archiver == NULL ? NULL
                                                : arena_printf(arena, "%s %s", versions->archiver,
                                                               versions->archiver_version);
}

/* What the length of the longest outage does not show. */
static struct texts outage_outcomes(struct arena *arena, const struct availability *writes)
{
    struct texts lines = {0};

    if (writes->until_undo)
        LIST_ADD(
            arena, lines,
            arena_printf(arena, "Outage: %s.", words_until_undo(arena, in_ms(writes->outage_ns))));
    if (outages_add_up(writes))
        LIST_ADD(arena, lines, outages_total_text(arena, writes->count, in_ms(writes->total_ns)));
    return lines;
}

static void take_context(struct arena *arena, struct part *part, const struct result *result)
{
    const struct event_ha_prediction *window = result->figures.availability.prediction;
    const char **warnings = arena_array(arena, result->warnings.count, sizeof *warnings);

    part->title = arena_strdup(arena, result->run->scenario.title);
    part->started = arena_strdup(arena, result->run->wall);
    part->ordeal = arena_strdup(arena, result->run->ordeal);
    part->window_min_ms = window == NULL ? 0 : window->min_ms;
    part->window_max_ms = window == NULL ? 0 : window->max_ms;
    part->warnings = (struct texts){result->warnings.count, warnings};
    EACH (warning, result->warnings)
        *warnings++ = arena_strdup(arena, *warning);
    part->outcomes = outage_outcomes(arena, &result->figures.availability);
    EACH (stress, result->stresses)
        LIST_ADD(arena, part->outcomes, arena_strdup(arena, stress->text));
    const struct texts alerts = alert_lines(arena, result);
    EACH (line, alerts)
        LIST_ADD(arena, part->outcomes, *line);
    if (result->copy != NULL)
        LIST_ADD(arena, part->outcomes, arena_strdup(arena, result->copy->text));
    if (result->verdict == RUN_REFUSED)
        return;
    RECORD_EACH (result->analysis->record, member_restarted, restart)
        part->restarted = arena_strdup(arena, restart->node);
    part->timeline = small_timeline_of(arena, result);
    part->limit = limit_of(arena, result->analysis, &result->figures.availability);
    part->conditions.json = json_own(arena, conditions_json(&result->conditions));
    part->conditions.size = conditions_size_text(arena, &result->conditions);
    part->conditions.at_fault = conditions_main_text(arena, &result->conditions);
}

void part_take(struct arena *arena, struct part *part, const struct result *result)
{
    const struct availability *writes = &result->figures.availability;
    struct opt_real recovery = check_number(result_check(result, "recovery")->result.value);

    part->verdict = run_verdict_name(result->verdict);
    part->reason = arena_strdup(arena, result->reason);
    part->outage = figure_of(writes->measured, writes->outage_ns);
    part->uninterrupted = !writes->interrupted;
    part->without_writes_ms =
        writes->interrupted ? in_ms(MAX(writes->total_ns, writes->outage_ns)) : 0;
    part->certifying = result->run->certifying;
    part->failover = figure_of(writes->failover_ns.known, writes->failover_ns.value);
    part->failover_error = figure_of(writes->failover_ns.known, writes->failover_error_ns);
    part->unended = writes->open || writes->until_undo;
    part->resolution = figure_of(writes->measured, writes->resolution_ns);
    part->recovery = (struct figure){recovery.known, recovery.value};
    part->has_lost = result->figures.commits.verified;
    part->lost = result->figures.commits.lost;
    part->predicted = writes->prediction != NULL;
    part->inside = writes->prediction_met;
    part->restore = result->figures.restore;
    part->measures = measures_of(arena, result);
    part->junit = junit_of_result(arena, result);
    take_phases(part, writes);
    take_faults(arena, part, result);
    take_checks(arena, part, result);
    take_cluster(arena, part, result);
    take_context(arena, part, result);
}

void part_skip(struct arena *arena, struct part *part, const char *reason, bool strict)
{
    *part = (struct part){.name = part->name,
                          .folder = part->folder,
                          .verdict = "skipped",
                          .skipped = reason,
                          .reason = reason,
                          .exit_code = strict ? EXIT_INCONCLUSIVE : EXIT_PASS,
                          .interrupted = part->interrupted,
                          .seconds = part->seconds};
    part->junit = strict ? junit_of_exit_code(arena, part->name, part->exit_code, reason)
                         : junit_skipped(arena, part->name, reason);
}

struct taking {
    struct arena *arena;
    struct part *part;
};

static void take_result(void *argument, struct result *result)
{
    const struct taking *taking = argument;

    part_take(taking->arena, taking->part, result);
}

enum status part_run(struct arena *arena, const struct engine_options *options, const char *folder,
                     struct part *part, struct engine_result *ret_result, struct error *err)
{
    struct engine_options own = *options;
    struct taking taking = {arena, part};
    int64_t began_ns = clock_boot_ns();

    TRY(files_run_folder(arena, folder, options->scenario->name, &part->folder, err));
    part->name = options->scenario->name;
    part->verdict = "unknown";
    part->reason = "the run could not be evaluated";
    own.folder = part->folder;
    own.quiet = true;
    own.take_result = take_result;
    own.argument = &taking;
    enum status status = engine_run(&own, ret_result, err);
    part->exit_code = ret_result->exit_code;
    part->interrupted = ret_result->interrupted;
    part->seconds = (double) (clock_boot_ns() - began_ns) / NS_PER_SECOND;
    return status;
}

const struct planned_part *part_plan(struct arena *arena, const struct profile *profile,
                                     int64_t times, size_t *ret_count)
{
    size_t count = 0;

    for (size_t i = 0; i < profile->count; i++)
        count += (size_t) (times > 0 ? times : profile->scenarios[i]->repeat);
    struct planned_part *parts = arena_array(arena, count + 1, sizeof *parts), *next = parts;
    for (size_t i = 0; i < profile->count; i++) {
        const struct scenario *scenario = profile->scenarios[i];
        int64_t own = times > 0 ? times : scenario->repeat;

        for (int64_t j = 0; j < own; j++)
            *next++ = (struct planned_part){scenario, scenario->spread_ms * j / own};
    }
    *ret_count = count;
    return parts;
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/result/result.h"

#include <string.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/utf8.h"
#include "lib/data/list.h"
#include "orchestrator/analysis/consumers/commits.h"
#include "orchestrator/analysis/ledger/exposure.h"
#include "orchestrator/analysis/outage/outage.h"
#include "orchestrator/analysis/outage/traffic.h"
#include "orchestrator/analysis/periods.h"
#include "orchestrator/analysis/samples/node_series.h"
#include "orchestrator/analysis/writers/writers.h"
#include "orchestrator/residue/residue.h"
#include "orchestrator/result/result_parts.h"

void texts_add(struct arena *arena, struct texts *texts, const char *format, ...)
{
    char text[1024];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    if (!texts_has(*texts, text))
        LIST_ADD(arena, *texts, arena_strdup(arena, text));
}

/* --- checks ----------------------------------------------------------------------------------- */

/* A misspelled name would drop that check and its limits without a word. */
static void check_names(struct record *record)
{
    struct values named = record->scenario->checks;

    for (const char *name = NULL; (name = values_next_key(named, name)) != NULL;) {
        if (check_find(name) != NULL && values_is_object(values_in(named, name)))
            continue;
        record_defect(record, "journal.ndjson line 1, run.start: \"scenario.checks.%.60s\" is %s",
                      name, check_find(name) == NULL ? "unknown" : "not an object");
        record->plan_unknown = true;
    }
}

static bool is_asked_for(const struct check *check, const struct analysis *analysis)
{
    const struct run_scenario *scenario = analysis->record->scenario;
    const struct run_topology *topology = analysis->record->topology;

    if (topology->connection != NULL && check->needs_agents)
        return values_has(scenario->checks, check->name);
    if (topology->connection != NULL &&
        (check->guards_data || (check->judges_expectations && topology->promise.failover_ms > 0)))
        return true;
    return (values_count(scenario->checks) == 0 && !check->by_name) ||
           values_has(scenario->checks, check->name) ||
           (check->judges_expectations && scenario_has_expectations(analysis->record)) ||
           (check->judges_faults && analysis->faults.count > 0) ||
           (check->judges_steady_state && scenario->steady_state.count > 0);
}

/* Lost data is lost whatever was injected. Other failures depend on the faults and on the end. */
static bool failure_is_proven(const struct result_check *slot, const struct record *record)
{
    bool end_unknown = record->complete && RECORD_LAST(record, run_end) == NULL;
    bool from_ledgers =
        !slot->result.without_ledgers && choice_is(slot->result.evidence, "ledger/");

    return slot->check->guards_data ||
           !(record->faults_unknown || end_unknown || (from_ledgers && record->ledgers_damaged));
}

/* A recovery that came only after Ordeal had stopped its load is not the cluster's failure. */
static const char *find_excuse(const struct result *result, const struct result_check *slot)
{
    if (slot->check == check_find("recovery") && result_load_stop(result) != NULL &&
        RECORD_LAST(result->analysis->record, unit_started) == NULL &&
        RECORD_LAST(result->analysis->record, recovery_timeout) == NULL)
        return result_load_stop(result);
    return result_operator_excuse(result, slot);
}

#define NO_TABLES "Ordeal could not write after the logical switch"

/* Why a pass would say nothing, or NULL. Such a run does not pass in any case. */
static const char *nothing_to_measure(const struct analysis *analysis, const struct check *check)
{
    if (analysis->history.lacks_tables)
        return NO_TABLES;
    if (check->of_faults && analysis->faults.count == 0 && scenario_plans_faults(analysis->record))
        return "no fault was injected";
    return NULL;
}

static void evaluate_check(struct result *result, struct result_check *slot)
{
    const struct record *record = result->analysis->record;
    const struct check *check = slot->check;
    struct check_result *found = &slot->result;
    struct error problem = {0};

    found->figures = &result->figures;
    slot->counts = is_asked_for(check, result->analysis);
    if (record->plan_unknown)
        check_conclude(found, VERDICT_INCONCLUSIVE,
                       "not evaluated: the recorded scenario or topology is damaged");
    else if (check->needs_agents && record->topology->connection != NULL)
        check_conclude(found, record->start->strict ? VERDICT_INCONCLUSIVE : VERDICT_SKIPPED,
                       "not evaluated: it needs agents on the database hosts");
    else if (result->analysis->history.lacks_tables && !check->guards_data)
        check_conclude(found, VERDICT_SKIPPED, "not evaluated: " NO_TABLES);
    else if (check_evaluate(check, result->analysis,
                            values_in(record->scenario->checks, check->name), found,
                            &problem) != STATUS_OK)
        check_conclude(found, VERDICT_INCONCLUSIVE, "%s", problem.message);
    if (found->verdict == VERDICT_PASS && nothing_to_measure(result->analysis, check) != NULL)
        check_conclude(found, VERDICT_SKIPPED, "not evaluated: %s",
                       nothing_to_measure(result->analysis, check));
    if (found->verdict == VERDICT_FAIL && !failure_is_proven(slot, record))
        check_conclude(found, VERDICT_INCONCLUSIVE, "damaged evidence suggests a failure: %s",
                       arena_strdup(result->arena, found->text));
    const char *excuse = found->verdict == VERDICT_FAIL ? find_excuse(result, slot) : NULL;
    if (excuse != NULL)
        check_conclude(found, VERDICT_INCONCLUSIVE, "%s, which may explain this: %s", excuse,
                       arena_strdup(result->arena, found->text));
    slot->counts |= check->guards_data && found->verdict == VERDICT_FAIL;
    slot->counts |= found->always_counts;
}

static void release_check(void *check_result)
{
    check_result_done(check_result);
}

static void evaluate_checks(struct result *result)
{
    const struct check *const *list = check_list();

    while (list[result->checks.count] != NULL)
        result->checks.count++;
    result->checks.items =
        arena_array(result->arena, result->checks.count, sizeof *result->checks.items);
    EACH (slot, result->checks) {
        slot->check = *list++;
        arena_adopt(result->arena, &slot->result, release_check);
        evaluate_check(result, slot);
    }
    result_find_lockout(result);
}

/* --- the cluster ------------------------------------------------------------------------------ */

static void take_audit(struct arena *arena, const struct event_residue *audit,
                       struct result_node *node)
{
    *node = (struct result_node){
        .node = node->node,
        .audited = true,
        .clean = audit->clean,
        .items = arena_array(arena, audit->differences.count, sizeof *node->items)};
    EACH (one, audit->differences)
        node->items[node->count++] =
            (struct result_leftover){one, residue_describe(arena, one->change, one->what,
                                                           one->before, one->after, one->ours)};
}

static void list_nodes(struct result *result)
{
    const struct record *record = result->analysis->record;

    result->nodes.items =
        arena_array(result->arena, record->topology->nodes.count, sizeof *result->nodes.items);
    EACH (node, record->topology->nodes) {
        struct result_node *slot = &result->nodes.items[result->nodes.count++];

        slot->node = node;
        RECORD_EACH (record, residue, audit)
            if (strcmp(audit->node, node->name) == 0)
                take_audit(result->arena, audit, slot);
    }
}

static struct result_versions versions_of(const struct record *record)
{
    const struct event_ha_settings *settings = RECORD_LAST(record, ha_settings);
    const struct event_archiver *archiver = RECORD_LAST(record, archiver);

    return (struct result_versions){
        .ordeal = record->start->ordeal,
        .postgresql = record->topology->database.version,
        .manager = record->topology->ha.manager,
        .manager_version = settings == NULL ? NULL : values_text(settings->values, "version"),
        .archiver = archiver == NULL ? NULL : archiver->name,
        .archiver_version = archiver == NULL ? NULL : archiver->version};
}

static void list_omissions(struct result *result)
{
    RECORD_EACH (result->analysis->record, step_skipped, step)
        texts_add(result->arena, &result->skipped_steps, "step %s on %s: %s%s", step->step,
                  step->node, step->reason, step->optional ? " (optional)" : "");
    EACH (injected, result->faults) {
        const struct fault *fault = fault_find(injected->fault);

        if (fault != NULL && fault->limitation != NULL)
            texts_add(result->arena, &result->limitations, "%s: %s", fault->name,
                      fault->limitation);
    }
    EACH (slot, result->checks)
        if (slot->counts || (result->alerts.watch != NULL && slot->check == check_find("alerts")))
            texts_add(result->arena, &result->limitations, "%s: %s", slot->check->name,
                      slot->check->limitation);
}

static double attempts_per_second(const struct record *record, enum ledger_role role,
                                  struct period load)
{
    size_t count = 0;

    for (size_t outcome = 0; outcome <= LEDGER_UNSENT; outcome++)
        count += record->ledger_counts.outcomes[role][outcome];
    return (double) count * NS_PER_SECOND / (double) (load.until_ns - load.from_ns + 1);
}

static const char *probes_cost(const struct result *result, struct period load)
{
    const struct record *record = result->analysis->record;

    return arena_printf(result->arena,
                        "%.1f writes/s through the endpoint, %.1f/s on new connections, %.1f/s "
                        "directly to the nodes",
                        attempts_per_second(record, LEDGER_ENDPOINT_OLD, load),
                        attempts_per_second(record, LEDGER_ENDPOINT_NEW, load),
                        attempts_per_second(record, LEDGER_DIRECT, load));
}

static void find_conditions(struct result *result)
{
    struct outage_span longest = {0};

    EACH (span, result->figures.availability.outages)
        if (span->end_ns - span->begin_ns > longest.end_ns - longest.begin_ns)
            longest = *span;
    result->conditions = conditions_find(result->analysis, longest.end_ns);
}

static void chart(struct result *result)
{
    struct period load;

    if (!period_of_load(result->analysis->record, &load))
        return;
    result->probes = probes_cost(result, load);
    result->primaries = primary_terms(result->analysis);
    result->series = time_grid_over(result->arena, load.from_ns, load.until_ns);
    if (result->analysis->commits != NULL)
        result->series.first = result->analysis->commits->charts.first;
    traffic_series(result->analysis, &result->series);
    user_load_series(&result->loads, &result->series);
    node_series(result->analysis, &result->series);
}

/* --- all of it -------------------------------------------------------------------------------- */

static void release_record(void *record)
{
    record_close(record);
}

static struct result *result_of(const struct record *record)
{
    struct arena *arena = record->arena;
    struct result *result = arena_alloc(arena, sizeof *result);
    const struct event_ha_settings *settings = RECORD_LAST(record, ha_settings);

    *result = (struct result){.arena = arena,
                              .folder = record->folder,
                              .run = record->start,
                              .start_ns = record_time(record, &record->start->head),
                              .reasons.arena = arena,
                              .advice = settings == NULL ? NULL : settings->failover_advice,
                              .copy = RECORD_LAST(record, copy_released),
                              .versions = versions_of(record),
                              .analysis = analysis_new(record, arena)};
    result->faults = result->analysis->faults;
    return result;
}

enum status result_so_far(struct arena *arena, const char *folder, struct result **ret_result,
                          struct error *err)
{
    struct record *record = NULL;

    TRY(record_load_journal(arena, folder, &record, err));
    struct result *result = *ret_result = result_of(record), *final = NULL;
    list_omissions(result);
    result_list_events(result);
    result_fill_so_far(result);
    result->alerts = alerts_find(record, &result->faults, true);
    result_find_gameday(result);
    if (!record->complete)
        return STATUS_OK;
    TRY(result_evaluate(arena, folder, &final, err));
    result_take_final(result, final);
    return STATUS_OK;
}

/* One pass for all checks and charts. */
static void read_ledgers(struct analysis *analysis)
{
    const struct record *record = analysis->record;
    bool has_consumers =
        record->first[EVENT_consumer_start] != NULL || record->first[EVENT_readers_start] != NULL;
    const struct collector *const collectors[] = {&outage_collector,
                                                  &tokens_collector,
                                                  &exposure_collector,
                                                  &writers_collector,
                                                  has_consumers ? &commits_collector : NULL,
                                                  NULL};

    if (!record->plan_unknown) /* else no check is evaluated */
        pass_run(analysis, collectors);
}

enum status result_evaluate(struct arena *arena, const char *folder, struct result **ret_result,
                            struct error *err)
{
    struct record *record = NULL;
    enum status status = record_load(arena, folder, &record, err);

    if (status != STATUS_OK)
        return status;
    arena_adopt(arena, record, release_record);
    check_names(record);
    struct result *result = result_of(record);
    result->has_logs = access(arena_printf(arena, "%s/logs", folder), F_OK) == 0;
    result->defects = (struct texts){
        record->defect_count < RECORD_DEFECTS_KEPT ? record->defect_count : RECORD_DEFECTS_KEPT,
        record->defects};
    result->loads = user_loads_of(record, arena);
    result->stated_load = RECORD_LAST(record, load_rate);
    RECORD_EACH (record, step_waited, wait)
        texts_add(arena, &result->waits, "%s", wait->text);
    read_ledgers(result->analysis);
    evaluate_checks(result);
    list_nodes(result);
    find_conditions(result);
    result_decide(result);
    result_find_ending(result);
    result_find_service(result);
    result_find_stresses(result);
    result->alerts = alerts_find(record, &result->faults, false);
    result_find_warnings(result);
    list_omissions(result);
    result_list_events(result);
    result_find_gameday(result);
    chart(result);
    result->plots = plots_of(result);
    result->logs = logs_read(result->analysis, NULL);
    result->samples = samples_summary(result->analysis);
    *ret_result = result;
    return STATUS_OK;
}

const struct result_check *result_check(const struct result *result, const char *name)
{
    EACH (slot, result->checks)
        if (strcmp(slot->check->name, name) == 0)
            return slot;
    return NULL;
}

bool result_node_is_database(const struct result *result, const char *name)
{
    EACH (node, result->run->topology.nodes)
        if (strcmp(node->name, name) == 0)
            return (node->roles & (1U << NODE_DATABASE)) != 0;
    return false;
}

struct texts result_reasons(const struct result *result)
{
    const struct reasons *reasons = &result->reasons;

    return (struct texts){reasons->count < REASONS_KEPT ? reasons->count : REASONS_KEPT,
                          reasons->texts};
}

struct opt_real result_ms(const struct result *result, int64_t client_ns)
{
    if (client_ns == 0 || !result->start_ns.known)
        return (struct opt_real){0};
    return (struct opt_real){in_ms(client_ns - result->start_ns.value), true};
}

/* Faults report what they could not measure as a negative number. */
struct opt_real result_metric(const struct fault_metric *metric, struct values numbers)
{
    struct opt_real number = values_real(numbers, metric->key);

    if (!number.known || number.value < 0 || (metric->zero_is_unknown && number.value <= 0))
        return (struct opt_real){0};
    return (struct opt_real){number.value * metric->scale, true};
}

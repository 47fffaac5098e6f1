/* SPDX-License-Identifier: MIT */
/*
 * What must be true before a run may begin. The rules that hold for every scenario are those of
 * orchestrator/audit; the ones here depend on the scenario or the run directory.
 */
#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/statvfs.h>

#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/capacity.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/audit/failover_gate.h"
#include "orchestrator/audit/production.h"
#include "orchestrator/audit/rebuild.h"
#include "orchestrator/audit/site.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/engine/steps/last_copy.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/plan.h"

enum { LOCAL_MIB_MIN = 64 }; /* under the run directory */

static constexpr int64_t MIB = 1048576;

static const char no_room[] = "run-directory";

static struct opt_int if_positive(int64_t number)
{
    return (struct opt_int){number, number > 0};
}

/* ---- findings ---- */

static void journal_finding(struct engine *engine, enum finding_level level, const char *finding,
                            const char *node, const char *text, const char *hint)
{
    bool has_hint = hint != NULL && hint[0] != '\0';

    JOURNAL(engine->journal, preflight, .level = level, .finding = finding, .text = text,
            .hint =
                has_hint ? hint_with_topology(engine->arena, hint, engine->topology->file) : NULL,
            .node = node);
}

void preflight_warn(struct engine *engine, const char *finding, const char *node, const char *text,
                    const char *hint)
{
    journal_finding(engine, FINDING_WARN, finding, node, text, hint);
}

static const char *summary_of(const struct engine *engine, const char *node, const char *text,
                              const char *hint)
{
    struct arena *arena = engine->arena;

    if (node != NULL)
        text = arena_printf(arena, "%s: %s", node, text);
    if (hint == NULL || hint[0] == '\0')
        return arena_strdup(arena, text);
    return arena_printf(arena, "%s. %s", text,
                        hint_with_topology(arena, hint, engine->topology->file));
}

void preflight_warn_of_limit(struct engine *engine, const char *id, const char *text,
                             const char *fix)
{
    preflight_warn(engine, id, NULL, text, fix);
    LIST_ADD(engine->arena, engine->preflight.limits, summary_of(engine, NULL, text, fix));
}

void preflight_refuse(struct engine *engine, const char *finding, const char *node,
                      const char *hint, const char *format, ...)
{
    char text[sizeof engine->preflight.refusal.message];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    journal_finding(engine, FINDING_REFUSE, finding, node, text, hint);
    LIST_ADD(engine->arena, engine->preflight.reasons, summary_of(engine, node, text, hint));
    const struct audit_rule *rule = audit_rule_find(finding);
    engine->preflight.refusals_of_scenario +=
        rule != NULL ? rule->need != NULL : strcmp(finding, no_room) != 0;
    if (engine->preflight.refusals++ > 0)
        return;
    error_set(&engine->preflight.refusal, STATUS_REFUSED, "%s", text);
    if (node != NULL &&
        strncmp(text, arena_printf(engine->arena, "%s: ", node), strlen(node) + 2) != 0)
        error_context(&engine->preflight.refusal, "%s", node);
    error_hint(&engine->preflight.refusal, "%s", hint != NULL ? hint : "");
}

enum status preflight_outcome(const struct engine *engine, struct error *err)
{
    if (engine->preflight.refusals == 0)
        return STATUS_OK;
    *err = engine->preflight.refusal;
    if (engine->preflight.refusals > 1)
        error_detail(err, "the preflight found %zu problems", engine->preflight.refusals);
    return STATUS_REFUSED;
}

struct inspection {
    struct engine *engine;
    struct arena *arena;
    struct facts *facts;
};

/* The journal has an event for each node, and the user sees one line for all. */
static void warn_once(const struct inspection *inspection, const struct audit_findings *findings,
                      const struct audit_finding *found)
{
    struct engine *engine = inspection->engine;
    const char *text = audit_joint_text(inspection->arena, findings, found);

    progress_next_is(engine->progress, EVENT_HIDDEN);
    preflight_warn(engine, found->rule->id, found->node, found->text, NULL);
    if (text != NULL)
        progress_say(engine->progress, arena_printf(inspection->arena, "warning: %s", text));
}

static void apply_rules(const struct inspection *inspection, enum fact_source source)
{
    const struct audit_findings findings = audit_preflight(inspection->facts, source);

    for (size_t i = 0; i < findings.count; i++) {
        const struct audit_finding *found = &findings.items[i];

        if (audit_refuses(found, inspection->engine->preflight.asynchronous))
            preflight_refuse(inspection->engine, found->rule->id, found->node, found->fix, "%s",
                             found->text);
        else
            warn_once(inspection, &findings, found);
        if (found->lines != NULL)
            progress_quote(inspection->engine->progress, found->lines);
    }
}

/* archive_check() has compared the scratch space, since only it knows of the load's table. */
static void check_needs(const struct inspection *inspection)
{
    struct engine *engine = inspection->engine;
    const struct audit_findings findings = audit_needs(inspection->facts, engine->scenario);
    bool compared = inspection->facts->facts[FACT_SCRATCH].state == FACT_KNOWN;

    EACH (found, findings) {
        const char *text = audit_joint_text(inspection->arena, &findings, found);

        if (text == NULL || !found->checked || (compared && found->rule->source == FACT_SCRATCH))
            continue;
        if (found->stops)
            preflight_refuse(engine, found->rule->id, NULL, found->fix, "%s", text);
        else
            preflight_warn_of_limit(engine, found->rule->id, text, found->fix);
    }
}

/* ---- what the topology lacks for this scenario ---- */

/* Optional steps are skipped when their time comes, as long as something else is done at all. */
static void check_power(struct inspection *inspection)
{
    const struct engine *engine = inspection->engine;
    const struct scenario *scenario = engine->scenario;
    bool rest = false;

    if (topology_has_power(engine->topology))
        return;
    for (size_t i = 0; i < scenario->step_count; i++)
        rest = rest ||
               (scenario->steps[i].kind == STEP_FAULT && !plan_needs_power(&scenario->steps[i]));
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (!plan_needs_power(step) || (step->optional && rest))
            continue;
        inspection->engine->preflight.lacks++;
        preflight_refuse(inspection->engine, "no-power", NULL,
                         "Add a power section and a node with the role power to the topology.",
                         "step %s needs a power driver (%s)%s", step->name,
                         step->kind == STEP_POWER ? "power" : step->fault->name,
                         step->optional ? ", and without it the scenario does nothing" : "");
    }
}

/* ---- the HA manager ---- */

void preflight_journal_settings(struct engine *engine)
{
    const struct ha_settings *settings = &engine->ha.settings;

    JOURNAL(engine->journal, ha_settings, .manager = engine->ha.driver->name,
            .values = {settings->values}, .failover_ms = settings->failover_ms,
            .crash_ms = if_positive(settings->crash_ms), .rejoin_ms = settings->rejoin_ms,
            .watchdog_ms = settings->watchdog_ms, .durability_advice = settings->durability_advice,
            .failover_advice =
                settings->failover_advice == NULL
                    ? NULL
                    : arena_printf(engine->arena, "%s; `ordeal doctor` prints the change",
                                   settings->failover_advice));
}

static enum status inspect_manager(struct inspection *inspection, struct error *err)
{
    struct engine *engine = inspection->engine;

    TRY(facts_ask_manager(inspection->facts, engine->arena, err));
    apply_rules(inspection, FACT_MANAGER);
    if (engine->ha.settings.values != NULL)
        preflight_journal_settings(engine);
    apply_rules(inspection, FACT_MANAGER_SETTINGS);
    return STATUS_OK;
}

/* ---- what the owners of the nodes allow ---- */

/* An optional step is skipped when its time comes. */
void preflight_not_permitted(void *argument, const struct owner_refusal *refusal)
{
    struct engine *engine = argument;
    const struct step *step = refusal->step;
    bool affected = step != NULL && risk_affects(step, engine->topology,
                                                 topology_node(engine->topology, refusal->node));
    const char *text = step == NULL
                           ? refusal->text
                           : arena_printf(engine->arena, "step %s %s this node: %s", step->name,
                                          affected ? "affects" : "may target", refusal->text);

    if (step != NULL && step->optional) {
        preflight_warn(engine, "not-permitted", refusal->node, text, NULL);
        if (affected)
            LIST_ADD(engine->arena, engine->method.vetoes, .step = step->name,
                     .reason = arena_printf(engine->arena, "%s: %s", refusal->node, refusal->text));
        return;
    }
    engine->preflight.refusals_of_scenario += step != NULL;
    preflight_refuse(engine, "not-permitted", refusal->node, refusal->hint, "%s", text);
}

/* ---- the cluster ---- */

static enum status check_cluster(struct inspection *inspection, struct error *err)
{
    struct engine *engine = inspection->engine;
    const struct ha_state *state = &inspection->facts->state;

    TRY(facts_ask_members(inspection->facts, err));
    engine->preflight.state = state;
    engine_journal_members(engine, state, true);
    apply_rules(inspection, FACT_PAUSE);
    apply_rules(inspection, FACT_MEMBERS);
    if (state->primary != NULL)
        snprintf(engine->preflight.primary, sizeof engine->preflight.primary, "%s",
                 state->primary->name);
    return STATUS_OK;
}

static void journal_sizes(const struct inspection *inspection)
{
    for (size_t i = 0; i < inspection->facts->topology->node_count; i++) {
        const struct topology_node *node = inspection->facts->nodes[i].node;
        const struct postgres_preflight_reply *server = facts_preflight(inspection->facts, node);

        if (server != NULL)
            JOURNAL(
                inspection->engine->journal, server_size, .node = node->name,
                .data_bytes = if_positive(server->data_bytes),
                .cores = if_positive(server->cores.value),
                .core_limit = {server->core_limit.value,
                               server->core_limit.known &&
                                   server->core_limit.value < (double) server->cores.value},
                .memory_limit_bytes = if_positive(server->memory_limit_bytes.value),
                .superuser_reserved_connections = server->settings.superuser_reserved_connections,
                .workload_is_superuser = server->workload != NULL && server->workload->superuser,
                .wal_segment_bytes = if_positive(server->wal_segment_bytes));
    }
}

/* Under the real promise, the built-in failover would wait forever for a synchronous commit. */
void preflight_accept_asynchronous(struct engine *engine)
{
    struct topology *weaker = arena_alloc(engine->arena, sizeof *weaker);

    *weaker = *engine->topology;
    weaker->promise.durability = "local";
    engine->ha.topology = weaker;
    engine->preflight.asynchronous = true;
}

static void check_replication(struct inspection *inspection)
{
    struct engine *engine = inspection->engine;
    const char *why = facts_asynchronous(inspection->facts);

    if (!engine->options->certifying || why == NULL)
        return;
    preflight_warn(engine, FINDING_ASYNCHRONOUS, NULL,
                   arena_printf(inspection->arena, "replication is asynchronous: %s", why), NULL);
    preflight_accept_asynchronous(engine);
}

/* ---- this host ---- */

static void check_run_directory(struct inspection *inspection)
{
    const char *folder = inspection->engine->options->folder;
    struct statvfs info;

    if (statvfs(folder, &info) != 0)
        return;
    int64_t free_mib = (int64_t) info.f_bavail * (int64_t) info.f_frsize / MIB;
    if (free_mib < LOCAL_MIB_MIN)
        preflight_refuse(inspection->engine, no_room, NULL,
                         "Free some space, or choose another directory with -o.",
                         "the run directory's file system has %" PRId64 " MiB free, %d are needed",
                         free_mib, LOCAL_MIB_MIN);
}

/* ---- the plan on this cluster ---- */

/*
 * On a healthy cluster every target has nodes and no two faults exclude each other; a step that
 * will not find its target is better known now.
 */
static void check_plan(struct inspection *inspection)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);
    struct engine *engine = inspection->engine;
    struct error error = {0};

    if (inspection->facts->state.primary == NULL ||
        plan_text(inspection->arena, engine->scenario, engine->topology, &inspection->facts->state,
                  engine->options->seed, &text, &error) == STATUS_OK)
        return;
    preflight_refuse(inspection->engine, "plan", NULL,
                     "`ordeal plan` shows what each step would act on.", "%s", error.message);
}

static void check_zone(struct inspection *inspection)
{
    struct engine *engine = inspection->engine;
    const char *spared = site_spared_text(inspection->arena, &engine->ha);
    bool loses_zone = false;

    for (size_t i = 0; i < engine->scenario->step_count; i++)
        loses_zone = loses_zone || target_is_part_of_zone(&engine->scenario->steps[i].target);
    if (loses_zone && spared != NULL)
        preflight_warn(engine, FINDING_ZONE_SPARED, NULL, spared, NULL);
}

static void check_failover(struct inspection *inspection)
{
    struct engine *engine = inspection->engine;
    const struct ha_driver *driver = engine->ha.driver;
    const struct ha_state *state = &inspection->facts->state;
    struct error error = {0};

    if (driver->check_failover != NULL && scenario_may_fail_over(engine->scenario) &&
        ha_healthy(state, NULL) && driver->check_failover(&engine->ha, state, &error) != STATUS_OK)
        preflight_refuse(engine, "failover", NULL, error.hint, "%s", error.message);
}

/* ---- members that may have to be rebuilt ---- */

static void check_rebuild(struct inspection *inspection)
{
    struct engine *engine = inspection->engine;
    const struct scenario *scenario = scenario_resolve(inspection->arena, engine->options->scenario,
                                                       engine->topology, &engine->ha.settings);
    const struct rebuild_obstacle found = rebuild_obstacle(inspection->facts, scenario);

    if (found.text != NULL) {
        preflight_refuse(engine, found.id, found.node, found.hint, "%s", found.text);
        return;
    }
    const struct rebuild_warnings warnings = rebuild_warnings(inspection->facts, scenario);
    EACH (warning, warnings)
        preflight_warn(engine, warning->id, warning->node, warning->text, warning->hint);
}

/* ---- the whole preflight ---- */

/* A node whose policy lacks an entry would refuse nearly every further question. */
static enum status check_policies(const struct inspection *inspection, struct error *err)
{
    size_t before = inspection->engine->preflight.refusals;

    facts_ask_nodes(inspection->facts, FACT_GREETING, "hello");
    apply_rules(inspection, FACT_GREETING);
    return inspection->engine->preflight.refusals > before
               ? preflight_outcome(inspection->engine, err)
               : STATUS_OK;
}

/* Nothing more is tried on such a cluster. A member that did not answer has its own refusal. */
static enum status check_production(const struct inspection *inspection, struct error *err)
{
    struct engine *engine = inspection->engine;
    struct error error = {0};

    if (engine->options->production || production_marked_on(inspection->facts) == NULL ||
        production_refuse(inspection->facts, &error) == STATUS_OK)
        return STATUS_OK;
    preflight_refuse(engine, PRODUCTION_RULE, NULL, error.hint, "%s", error.message);
    return preflight_outcome(engine, err);
}

/* After the parts, of which one has examined the archive unless the run is refused already. */
static void check_failover_gate(const struct inspection *inspection)
{
    struct engine *engine = inspection->engine;
    const struct scenario *scenario = engine->scenario;
    struct error error = {0};

    for (size_t i = 0; i < scenario->step_count && engine->preflight.refusals == 0; i++)
        if (failover_gate_check(inspection->facts, &scenario->steps[i], &error) != STATUS_OK)
            preflight_refuse(engine, "archive-origin", NULL, error.hint, "step %s", error.message);
}

static void check_remote_apply(struct inspection *inspection)
{
    const struct postgres_preflight_reply *server =
        facts_preflight(inspection->facts, inspection->facts->state.primary);

    if (!scenario_waits_for(inspection->engine->scenario, BACKLOG_REPLAY) || server == NULL ||
        server->workload == NULL ||
        strcmp(server->workload->synchronous_commit, "remote_apply") != 0)
        return;
    inspection->engine->preflight.lacks++;
    preflight_refuse(inspection->engine, "remote-apply", NULL, NULL,
                     "the scenario does not apply: with synchronous_commit = remote_apply, "
                     "replay cannot fall behind the commits");
}

/* For `report --baseline`. No verdict depends on it. */
static void describe_cluster(const struct inspection *inspection)
{
    struct engine *engine = inspection->engine;
    OWNED_JSON json_t *description = description_of(inspection->facts);
    struct error error = {0};

    if (json_write_file(
            arena_printf(engine->arena, "%s/" DESCRIPTION_FILE, engine->options->folder),
            description, &error) != STATUS_OK)
        journal_warn(engine->journal, "the cluster's settings were not recorded: %s",
                     error.message);
}

static void ask_servers(const struct inspection *inspection)
{
    const struct facts *known = inspection->engine->options->known;
    struct facts *facts = inspection->facts;

    for (size_t i = 0; known != NULL && i < facts->topology->node_count; i++)
        if (known->nodes[i].facts[FACT_SERVER].state == FACT_KNOWN)
            facts->nodes[i].facts[FACT_SERVER] = known->nodes[i].facts[FACT_SERVER];
    facts_ask_servers(facts);
}

enum status preflight_run(struct engine *engine, struct error *err)
{
    struct arena *arena = engine->arena;
    struct inspection inspection = {
        .engine = engine, .arena = arena, .facts = facts_new(arena, &engine->ha)};

    check_run_directory(&inspection);
    apply_rules(&inspection, FACT_TOPOLOGY);
    check_power(&inspection);
    archive_check_topology(engine);
    TRY(check_policies(&inspection, err));
    TRY(inspect_manager(&inspection, err));
    facts_ask_nodes(inspection.facts, FACT_FAULTS, "fault.list");
    apply_rules(&inspection, FACT_FAULTS);
    owners_ask(arena, engine->cluster, engine->topology, engine->scenario, preflight_not_permitted,
               engine);
    TRY(check_cluster(&inspection, err));
    check_plan(&inspection);
    check_zone(&inspection);
    check_failover(&inspection);
    ask_servers(&inspection);
    TRY(check_production(&inspection, err));
    journal_sizes(&inspection);
    engine->preflight.capacity = capacity_of(inspection.facts, engine->scenario);
    check_replication(&inspection);
    apply_rules(&inspection, FACT_SERVER);
    check_rebuild(&inspection);
    last_copy_check(engine, &inspection.facts->state);
    check_remote_apply(&inspection);
    engine->preflight.data_mib = rebuild_largest_mib(inspection.facts);
    EACH_PART_WITH (part, engine, check)
        part->check(engine, inspection.facts);
    if (engine->preflight.lacks == 0) /* otherwise the scenario could not run with them either */
        check_needs(&inspection);
    check_failover_gate(&inspection);
    if (engine->preflight.refusals == 0) {
        describe_cluster(&inspection);
        return journal_failure(engine->journal, err);
    }
    engine->preflight.refused_lack = engine->preflight.refusals == engine->preflight.lacks;
    return preflight_outcome(engine, err);
}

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
#include "orchestrator/audit/costs.h"
#include "orchestrator/audit/rebuild.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/engine/engine_state.h"
#include "orchestrator/scenario/plan.h"

enum { LOCAL_MIB_MIN = 64 }; /* under the run directory */
enum { ASK_MS = 15000 };

#define MIB INT64_C(1048576)

static const char no_room[] = "run-directory";

/* ---- findings ---- */

static void journal_finding(struct engine *engine, const char *level, const char *finding,
                            const char *node, const char *text, const char *hint)
{
    json_t *event = json_pack("{s:s, s:s, s:s}", "level", level, "finding", finding, "text", text);

    if (hint != NULL && hint[0] != '\0')
        json_object_set_new(
            event, "hint",
            json_string(hint_with_topology(engine->arena, hint, engine->topology->file)));
    if (node != NULL)
        json_object_set_new(event, "node", json_string(node));
    journal_event(engine->journal, EVENT_preflight, event);
}

void preflight_warn(struct engine *engine, const char *finding, const char *node, const char *text,
                    const char *hint)
{
    journal_finding(engine, "warn", finding, node, text, hint);
}

void preflight_refuse(struct engine *engine, const char *finding, const char *node,
                      const char *hint, const char *format, ...)
{
    char text[sizeof engine->refusal.message];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    journal_finding(engine, "refuse", finding, node, text, hint);
    engine->refusals_of_scenario +=
        audit_rule_find(finding) == NULL && strcmp(finding, no_room) != 0;
    if (engine->refusals++ > 0)
        return;
    error_set(&engine->refusal, STATUS_REFUSED, "%s", text);
    if (node != NULL &&
        strncmp(text, arena_printf(engine->arena, "%s: ", node), strlen(node) + 2) != 0)
        error_context(&engine->refusal, "%s", node);
    error_hint(&engine->refusal, "%s", hint != NULL ? hint : "");
}

enum status preflight_outcome(const struct engine *engine, struct error *err)
{
    if (engine->refusals == 0)
        return STATUS_OK;
    *err = engine->refusal;
    if (engine->refusals > 1)
        error_detail(err, "the preflight found %zu problems", engine->refusals);
    return STATUS_REFUSED;
}

struct looking {
    struct engine *engine;
    struct arena *arena;
    struct facts *facts;
    size_t refusals_lack;
};

/* The journal has an event for each node, and the user sees one line for all. */
static void warn_once(const struct looking *looking, const struct audit_findings *findings,
                      const struct audit_finding *found)
{
    struct engine *engine = looking->engine;
    const char *text = audit_joint_text(looking->arena, findings, found);

    progress_next_is(engine->progress, EVENT_HIDDEN);
    preflight_warn(engine, found->rule->id, found->node, found->text, NULL);
    if (text != NULL)
        progress_say(engine->progress, arena_printf(looking->arena, "warning: %s", text));
}

static void apply_rules(const struct looking *looking, enum fact_source source)
{
    const struct audit_findings findings = audit_preflight(looking->facts, source);

    for (size_t i = 0; i < findings.count; i++) {
        const struct audit_finding *found = &findings.items[i];

        if (audit_refuses(found, looking->engine->asynchronous))
            preflight_refuse(looking->engine, found->rule->id, found->node, found->fix, "%s",
                             found->text);
        else
            warn_once(looking, &findings, found);
        if (found->lines != NULL)
            progress_quote(looking->engine->progress, found->lines);
    }
}

/* ---- what the topology lacks for this scenario ---- */

/* Optional steps are skipped when their time comes, as long as something else is done at all. */
static void look_at_power(struct looking *looking)
{
    const struct engine *engine = looking->engine;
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
        looking->refusals_lack++;
        preflight_refuse(looking->engine, "no-power", NULL,
                         "Add a power section and a node with the role power to the topology.",
                         "step %s needs a power driver (%s)%s", step->name,
                         step->kind == STEP_POWER ? "power" : step->fault->name,
                         step->optional ? ", and without it the scenario does nothing" : "");
    }
}

/* Without one the checks that are there for it could say nothing. */
static void look_at_archive(struct looking *looking)
{
    const struct engine *engine = looking->engine;
    const struct check *check = check_needing(engine->scenario->checks, CHECK_NEEDS_ARCHIVE);

    if (check == NULL || engine->topology->archive.tool != NULL || engine->topology->url != NULL)
        return;
    looking->refusals_lack++;
    preflight_refuse(looking->engine, "no-archive", NULL, "Add an archive section to the topology.",
                     "the check %s needs an archive", check->name);
}

static void look_at_restore(struct looking *looking)
{
    const struct values check =
        values_in((struct values){looking->engine->scenario->checks}, "restore");
    const char *from = values_text(check, "from"), *at = values_text(check, "at");

    if (values_has(check, "rate") && looking->engine->topology->archive.files != NULL) {
        looking->refusals_lack++;
        preflight_refuse(
            looking->engine, "no-archive", NULL, "Remove `rate` from the restore check.",
            "only S3 object storage can be throttled, and this archive is a directory");
    }
    if (from != NULL && strcmp(from, "latest") == 0 && at != NULL && strcmp(at, "end") != 0)
        preflight_refuse(looking->engine, "restore-point", NULL,
                         "Set `from: own` or `at: end` in the restore check.",
                         "the latest base backup may be newer than the recovery target");
}

/* ---- the HA manager ---- */

static void journal_settings(struct engine *engine)
{
    const struct ha_settings *settings = &engine->ha.settings;

    journal_event(
        engine->journal, EVENT_ha_settings,
        json_pack("{s:s, s:O, s:I, s:I, s:I, s:s*, s:s*}", "manager", engine->ha.driver->name,
                  "values", settings->values, "failover_ms", (json_int_t) settings->failover_ms,
                  "rejoin_ms", (json_int_t) settings->rejoin_ms, "watchdog_ms",
                  (json_int_t) settings->watchdog_ms, "durability_advice",
                  settings->durability_advice, "failover_advice", settings->failover_advice));
}

static enum status inspect_manager(struct looking *looking, struct error *err)
{
    struct engine *engine = looking->engine;
    enum status status = facts_ask_manager(looking->facts, engine->arena, err);

    if (status != STATUS_OK)
        return status;
    apply_rules(looking, FACT_MANAGER);
    if (engine->ha.settings.values != NULL)
        journal_settings(engine);
    apply_rules(looking, FACT_MANAGER_SETTINGS);
    return STATUS_OK;
}

/* ---- what the owners of the nodes allow ---- */

/* An optional step is skipped when its time comes. */
void preflight_not_permitted(void *argument, const struct owner_refusal *refusal)
{
    struct engine *engine = argument;
    const struct step *step = refusal->step;
    const char *text = step == NULL
                           ? refusal->text
                           : arena_printf(engine->arena, "step %s may target this node: %s",
                                          step->name, refusal->text);

    if (step != NULL && step->optional) {
        preflight_warn(engine, "not-permitted", refusal->node, text, NULL);
        return;
    }
    engine->refusals_of_scenario += step != NULL;
    preflight_refuse(engine, "not-permitted", refusal->node, refusal->hint, "%s", text);
}

/* Has the node's agent an earlier revision of the step's fault, or none? */
static bool is_too_old(struct engine *engine, const struct step *step, const char *node)
{
    const struct fault_supported_reply *reply;
    struct error error = {0};
    enum status status =
        CLUSTER_CALL(engine->arena, engine->cluster, node, fault_supported,
                     json_pack("{s:s, s:O?}", "fault", step->fault->name, "params", step->params),
                     ASK_MS, &reply, &error);

    if (status != STATUS_OK)
        return status == STATUS_NOT_FOUND;
    return reply->supported && reply->revision.value < step->fault->revision;
}

void preflight_check_revisions(struct engine *engine)
{
    for (size_t i = 0; i < engine->scenario->step_count; i++) {
        const struct step *step = &engine->scenario->steps[i];

        if (step->kind != STEP_FAULT || step->fault->revision == 0)
            continue;
        for (size_t j = 0; j < engine->topology->node_count; j++) {
            const struct topology_node *node = &engine->topology->nodes[j];
            struct error old = {0};

            if (!target_may_be(&step->target, node) || !is_too_old(engine, step, node->name))
                continue;
            error_set(&old, STATUS_UNSUPPORTED, "%s needs a newer agent", step->fault->name);
            cluster_explain_version(engine->cluster, node->name, &old);
            preflight_not_permitted(
                engine, &(struct owner_refusal){node->name, old.message, old.hint, step});
        }
    }
}

/* ---- the cluster ---- */

static enum status look_at_cluster(struct looking *looking, struct error *err)
{
    struct engine *engine = looking->engine;
    const struct ha_state *state = &looking->facts->state;
    enum status status = facts_ask_members(looking->facts, err);

    if (status != STATUS_OK)
        return status;
    engine_journal_members(engine, state, true);
    apply_rules(looking, FACT_PAUSE);
    apply_rules(looking, FACT_MEMBERS);
    if (state->primary != NULL)
        snprintf(engine->first_writer, sizeof engine->first_writer, "%s", state->primary->name);
    return STATUS_OK;
}

static json_t *size_json(int64_t size)
{
    return size > 0 ? json_integer(size) : NULL;
}

static void journal_sizes(const struct looking *looking)
{
    for (size_t i = 0; i < looking->facts->topology->node_count; i++) {
        const struct topology_node *node = looking->facts->nodes[i].node;
        const struct postgres_preflight_reply *server = facts_preflight(looking->facts, node);

        if (server != NULL)
            journal_event(
                looking->engine->journal, EVENT_server_size,
                json_pack("{s:s, s:o*, s:o*, s:o*, s:o*}", "node", node->name, "data_bytes",
                          size_json(server->data_bytes), "cores", size_json(server->cores.value),
                          "memory_limit_bytes", size_json(server->memory_limit_bytes.value),
                          "wal_segment_bytes", size_json(server->wal_segment_bytes.value)));
    }
}

/* Under the real promise, the built-in failover would wait forever for a synchronous commit. */
void preflight_accept_asynchronous(struct engine *engine)
{
    struct topology *weaker = arena_alloc(engine->arena, sizeof *weaker);

    *weaker = *engine->topology;
    weaker->promise.durability = "local";
    engine->ha.topology = weaker;
    engine->asynchronous = true;
}

static void look_at_replication(struct looking *looking)
{
    struct engine *engine = looking->engine;
    const char *why = facts_asynchronous(looking->facts);

    if (!engine->options->certifying || why == NULL)
        return;
    preflight_warn(engine, FINDING_ASYNCHRONOUS, NULL,
                   arena_printf(looking->arena, "replication is asynchronous: %s", why), NULL);
    preflight_accept_asynchronous(engine);
}

/* ---- this host ---- */

static void look_at_folder(struct looking *looking)
{
    const char *folder = looking->engine->options->folder;
    struct statvfs info;

    if (statvfs(folder, &info) != 0)
        return;
    int64_t free_mib = (int64_t) info.f_bavail * (int64_t) info.f_frsize / MIB;
    if (free_mib < LOCAL_MIB_MIN)
        preflight_refuse(looking->engine, no_room, NULL,
                         "Free some space, or choose another directory with -o.",
                         "the run directory's file system has %" PRId64 " MiB free, %d are needed",
                         free_mib, LOCAL_MIB_MIN);
}

/* ---- the plan on this cluster ---- */

/*
 * On a healthy cluster every target has nodes and no two faults exclude each other; a step that
 * will not find its target is better known now.
 */
static void look_at_plan(struct looking *looking)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);
    struct engine *engine = looking->engine;
    struct error error = {0};

    if (looking->facts->state.primary == NULL ||
        plan_text(looking->arena, engine->scenario, engine->topology, &looking->facts->state,
                  engine->options->seed, &text, &error) == STATUS_OK)
        return;
    preflight_refuse(looking->engine, "plan", NULL,
                     "`ordeal plan` shows what each step would act on.", "%s", error.message);
}

static bool may_fail_over(const struct scenario *scenario)
{
    for (size_t i = 0; i < scenario->step_count; i++) {
        const struct step *step = &scenario->steps[i];

        if (step->expect.failover == FAILOVER_YES ||
            (step->expect.failover == FAILOVER_ANY && target_has_role(&step->target, "primary")))
            return true;
    }
    return false;
}

static void look_at_failover(struct looking *looking)
{
    struct engine *engine = looking->engine;
    const struct ha_driver *driver = engine->ha.driver;
    const struct ha_state *state = &looking->facts->state;
    struct error error = {0};

    if (driver->check_failover != NULL && may_fail_over(engine->scenario) &&
        ha_healthy(state, NULL) && driver->check_failover(&engine->ha, state, &error) != STATUS_OK)
        preflight_refuse(engine, "failover", NULL, error.hint, "%s", error.message);
}

/* ---- members that may have to be rebuilt ---- */

static void look_at_rebuild(struct looking *looking)
{
    struct engine *engine = looking->engine;
    const struct scenario *scenario = scenario_resolve(looking->arena, engine->options->scenario,
                                                       engine->topology, &engine->ha.settings);
    const struct rebuild_obstacle found = rebuild_obstacle(looking->facts, scenario);

    if (found.text != NULL)
        preflight_refuse(engine, found.id, found.node, found.hint, "%s", found.text);
}

/* ---- checks that read all data ---- */

static void check_costs(struct looking *looking)
{
    enum { NOTABLE_MIB = 1024 };
    struct engine *engine = looking->engine;
    const struct values checks = {engine->scenario->checks};

    if (values_has(checks, "restore"))
        facts_ask_scratch(looking->facts);
    const char *text = costs_text(looking->facts, checks);
    engine->archive.spare_mib = costs_spare_mib(looking->facts);
    if (engine->archive.spare_mib.value < 0) {
        preflight_refuse(engine, "no-scratch", NULL, COSTS_SCRATCH_HINT, "%s",
                         costs_scratch_text(looking->facts));
    } else if (text != NULL && engine->data_mib >= NOTABLE_MIB) {
        progress_next_is(engine->progress, EVENT_MILESTONE);
        journal_note(engine->journal, "%s", text);
    }
}

/* An older agent would refuse the request only at the end of the run. */
static void check_scopes(struct engine *engine)
{
    const struct values checks = {engine->scenario->checks};
    const char *scope = values_text(checks, "integrity.scope");

    if (!values_has(checks, "restore.scope") && (scope == NULL || strcmp(scope, "all") != 0))
        return;
    for (size_t i = 0; i < engine->topology->node_count; i++) {
        const char *node = engine->topology->nodes[i].name;

        if (cluster_connected(engine->cluster, node) &&
            !cluster_reports_progress(engine->cluster, node))
            preflight_refuse(
                engine, "old-agent", node, "Run `ordeal deploy` to upgrade the agents.",
                "the scope of the check restore or integrity needs an agent after 1.0");
    }
}

/* A node whose policy lacks an entry would refuse nearly every further question. */
static enum status look_at_policies(const struct looking *looking, struct error *err)
{
    size_t before = looking->engine->refusals;

    facts_ask_nodes(looking->facts, FACT_GREETING, "hello");
    apply_rules(looking, FACT_GREETING);
    return looking->engine->refusals > before ? preflight_outcome(looking->engine, err) : STATUS_OK;
}

static void check_remote_apply(struct looking *looking)
{
    const struct postgres_preflight_reply *server =
        facts_preflight(looking->facts, looking->facts->state.primary);

    if (!scenario_waits_for(looking->engine->scenario, BACKLOG_REPLAY) || server == NULL ||
        server->workload == NULL ||
        strcmp(server->workload->synchronous_commit, "remote_apply") != 0)
        return;
    looking->refusals_lack++;
    preflight_refuse(looking->engine, "remote-apply", NULL, NULL,
                     "the scenario does not apply: with synchronous_commit = remote_apply, "
                     "replay cannot fall behind the commits");
}

enum status preflight_run(struct engine *engine, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct looking looking = {
        .engine = engine, .arena = arena, .facts = facts_new(arena, &engine->ha)};

    look_at_folder(&looking);
    apply_rules(&looking, FACT_TOPOLOGY);
    look_at_power(&looking);
    look_at_archive(&looking);
    look_at_restore(&looking);
    enum status status = look_at_policies(&looking, err);
    if (status == STATUS_OK)
        status = inspect_manager(&looking, err);
    if (status != STATUS_OK)
        return status;
    facts_ask_nodes(looking.facts, FACT_FAULTS, "fault.list");
    apply_rules(&looking, FACT_FAULTS);
    preflight_check_revisions(engine);
    owners_ask(arena, engine->cluster, engine->topology, engine->scenario, preflight_not_permitted,
               engine);
    user_loads_check(engine);
    status = look_at_cluster(&looking, err);
    if (status != STATUS_OK)
        return status;
    look_at_plan(&looking);
    look_at_failover(&looking);
    facts_ask_servers(looking.facts);
    journal_sizes(&looking);
    look_at_replication(&looking);
    apply_rules(&looking, FACT_SERVER);
    if (engine->topology->url != NULL)
        url_preflight(engine, REPLY_OF(engine->arena, postgres_preflight,
                                       looking.facts->nodes[0].facts[FACT_SERVER].json));
    look_at_rebuild(&looking);
    consumers_check(engine, looking.facts);
    check_remote_apply(&looking);
    stated_load_check(engine);
    engine->data_mib = rebuild_largest_mib(looking.facts);
    check_costs(&looking);
    check_scopes(engine);
    if (engine->refusals == 0)
        return journal_failure(engine->journal, err);
    engine->refused_lack = engine->refusals == looking.refusals_lack;
    return preflight_outcome(engine, err);
}

/* SPDX-License-Identifier: MIT */
/* `ordeal inject`: one fault without a scenario, with the same undo and the same lease. */
#include <inttypes.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/audit/failover_gate.h"
#include "orchestrator/audit/origin_facts.h"
#include "orchestrator/audit/production.h"
#include "orchestrator/audit/risk_gate.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/cli/files.h"
#include "orchestrator/cli/single_fault.h"
#include "orchestrator/scenario/erase_obstacle.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/suggestion.h"
#include "topologies/archive/archiver.h"
#include "topologies/ha/ha.h"

enum { HOLD_MIN_MS = 100 };
static constexpr int64_t HOLD_MAX_MS = 86400000;

struct inject {
    struct arena *arena;
    const struct invocation *invocation;
    struct target target;
    struct target far; /* of a link: whom the fault takes from the target; without a role: none */
    struct ha_state state;
    uint64_t random;
    json_t *params;
    struct single_fault single;
    int signals;
};

/* ---- the command line ---- */

static enum status find_fault(struct inject *inject, struct error *err)
{
    const char *name = invocation_argument(inject->invocation, 0);

    inject->single.fault = fault_find(name);
    if (inject->single.fault != NULL)
        return STATUS_OK;
    return error_set(err, STATUS_USAGE, "%s", suggestion_for_fault(inject->arena, name));
}

static enum status read_hold(struct inject *inject, struct error *err)
{
    const char *text = invocation_option(inject->invocation, "for");

    if (!inject->single.fault->holds && text == NULL)
        return STATUS_OK;
    if (!inject->single.fault->holds && !inject->single.fault->undone_last)
        return error_set(err, STATUS_USAGE, "fault %s is a one-shot fault: --for is not allowed",
                         inject->single.fault->name);
    if (text == NULL)
        return error_set(err, STATUS_USAGE, "fault %s lasts until it is undone: --for is missing",
                         inject->single.fault->name);
    if (units_duration(text, &inject->single.hold_ms, err) != STATUS_OK ||
        inject->single.hold_ms < HOLD_MIN_MS || inject->single.hold_ms > HOLD_MAX_MS) {
        error_set(err, STATUS_USAGE, "--for: %s is not a duration from 100ms to 24h", text);
        return STATUS_USAGE;
    }
    return STATUS_OK;
}

static enum status resolve_peers(struct inject *inject, const char *param, struct target target,
                                 struct error *err)
{
    struct target_scope scope = {
        .topology = inject->single.topology, .state = &inject->state, .random = &inject->random};
    json_t *names = NULL;

    if (target.mode == TARGET_ONE)
        target.mode = TARGET_ALL;
    TRY(target_peers(inject->arena, &target, &scope, &inject->single.nodes, &names, err));
    if (!values_has((struct values){inject->params}, "dcs-hosts"))
        target_add_dcs_hosts(&target, inject->single.fault->params, inject->params);
    json_object_set_new(inject->params, param, names);
    return STATUS_OK;
}

static enum status read_peers(struct inject *inject, const struct param *param, const char *text,
                              struct error *err)
{
    struct target target;
    enum status status = target_parse(inject->arena, text, inject->single.topology, &target, err);

    if (status == STATUS_OK)
        status = resolve_peers(inject, param->name, target, err);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "--with %s", param->name);
}

/* This side of a link is what the fault acts on, the far side are its peers. */
static enum status split_link(struct inject *inject, struct error *err)
{
    if (inject->target.link == NULL)
        return STATUS_OK;
    if (param_find(inject->single.fault->params, "peers") == NULL)
        return error_set(err, STATUS_USAGE, "fault %s does not act on a link",
                         inject->single.fault->name);
    inject->far = target_link_side(inject->arena, &inject->target, true);
    inject->target = target_link_side(inject->arena, &inject->target, false);
    return STATUS_OK;
}

static enum status read_pair(struct inject *inject, const char *pair, struct error *err)
{
    const char *equals = strchr(pair, '=');
    json_t *value = NULL;

    if (equals == NULL)
        return error_set(err, STATUS_USAGE, "--with %s: expected KEY=VALUE", pair);
    const char *key = arena_strndup(inject->arena, pair, (size_t) (equals - pair));
    const struct param *param = param_find(inject->single.fault->params, key);
    if (param == NULL) {
        error_set(err, STATUS_USAGE, "fault %s has no parameter %s", inject->single.fault->name,
                  key);
        error_hint(err, "`ordeal faults %s` lists its parameters.", inject->single.fault->name);
        return STATUS_USAGE;
    }
    if (param->type == PARAM_NODES)
        return read_peers(inject, param, equals + 1, err);
    TRY(param_parse(param, equals + 1, &value, err));
    json_object_set_new(inject->params, key, value);
    return STATUS_OK;
}

static enum status read_params(struct inject *inject, struct error *err)
{
    const char *pair;

    if (param_find(inject->single.fault->params, "rollback") != NULL) /* this rebuilds nothing */
        json_object_set_new(inject->params, "rollback", json_true());
    if (inject->target.process != NULL)
        json_object_set_new(inject->params, "process", json_string(inject->target.process));
    for (size_t i = 0; (pair = invocation_repeated(inject->invocation, "with", i)) != NULL; i++)
        TRY(read_pair(inject, pair, err));
    return STATUS_OK;
}

/* ---- all of it ---- */

static void on_signal(void *argument, int signal)
{
    struct inject *inject = argument;
    struct error reason = {0};

    error_set(&reason, STATUS_ABORTED, "interrupted by signal %d", signal);
    cluster_abort(inject->single.cluster, &reason);
    if (inject->signals++ > 0) /* the lease ends a fault whose undo is no longer waited for */
        cluster_unshield(inject->single.cluster);
}

static void on_notification(void *argument, const struct topology_node *node, const char *method,
                            const json_t *params)
{
    struct inject *inject = argument;
    struct error reason = {0};

    if (strcmp(method, "node.halted") != 0 || !inject->single.begun)
        return; /* before, the node refuses by itself */
    owners_halt_reason(node->name, params, &reason);
    cluster_abort(inject->single.cluster, &reason);
}

static enum status prepare(struct inject *inject, struct error *err)
{
    const struct cluster_options options = {.production =
                                                invocation_flag(inject->invocation, "production"),
                                            .events = {.notification = on_notification},
                                            .argument = inject};
    struct topology *topology = NULL;
    const char *text = invocation_option(inject->invocation, "target");

    TRY(find_fault(inject, err));
    if (text == NULL)
        return error_set(err, STATUS_USAGE, "--target is missing");
    if (invocation_repeated(inject->invocation, "target", 1) != NULL)
        return error_set(err, STATUS_USAGE,
                         "--target can be given only once; write --target node=n1,node=n2");
    TRY(read_hold(inject, err));
    TRY(files_topology(inject->arena, inject->invocation, &topology, err));
    inject->single.topology = topology;
    TRY(target_parse(inject->arena, text, topology, &inject->target, err));
    TRY(split_link(inject, err));
    return files_connect_with(inject->arena, topology, "inject", &options, &inject->single.cluster,
                              err);
}

static enum status resolve(struct inject *inject, struct error *err)
{
    struct target_scope scope = {
        .topology = inject->single.topology, .state = &inject->state, .random = &inject->random};

    TRY(files_members(inject->arena, scope.topology, inject->single.cluster, &inject->state, err));
    if (usage_matters(&inject->target))
        scope.connections = usage_ask(inject->arena, inject->single.cluster, scope.topology);
    TRY(target_resolve(inject->arena, &inject->target, &scope, &inject->single.nodes, err));
    if (inject->single.nodes.count == 0)
        return error_set(err, STATUS_NOT_FOUND, "the zone has no such node");
    if (inject->far.role != NULL)
        TRY(resolve_peers(inject, "peers", inject->far, err));
    return read_params(inject, err);
}

static enum status check_archive(struct facts *facts, const struct step *step, struct error *err)
{
    bool changes_archive =
        (step->fault->needs & NEEDS_ARCHIVE) != 0 && archiver_use(facts->topology).archiver != NULL;
    const char *warning = NULL;

    if (changes_archive)
        TRY(origin_require_archiving(&facts->state, err));
    if (changes_archive || failover_gate_applies(facts, step))
        TRY(origin_require_own(facts, &warning, err));
    TRY(failover_gate_check(facts, step, err));
    if (warning != NULL)
        fprintf(stderr, "warning: %s\n", terminal_plain(arena_strdup(facts->arena, warning)));
    return STATUS_OK;
}

static enum status check(struct inject *inject, struct error *err)
{
    const struct single_fault *single = &inject->single;
    struct ha ha = {.driver = ha_of(single->topology, false),
                    .cluster = single->cluster,
                    .topology = single->topology};
    struct facts *facts = facts_new(inject->arena, &ha);
    const char **names = arena_array(inject->arena, single->nodes.count + 1, sizeof *names);
    const struct step step = {.name = single->fault->name,
                              .kind = STEP_FAULT,
                              .fault = single->fault,
                              .target = {.nodes = names},
                              .params = inject->params,
                              .end = &end_conditions[END_AT_TIME],
                              .hold_ms = single->hold_ms};
    OWNED_BUFFER struct buffer warnings = BUFFER(65536);

    for (size_t i = 0; i < single->nodes.count; i++)
        names[i] = single->nodes.nodes[i]->name;
    facts->state = inject->state;
    inject->single.holds_quorum = erase_stops_commits(&ha, &inject->state, &single->nodes);
    facts_ask_servers(facts);
    if (!invocation_flag(inject->invocation, "production"))
        TRY(production_refuse(facts, err));
    TRY(check_archive(facts, &step, err));
    TRY(risk_gate_single(facts, step, &single->nodes,
                         invocation_flag(inject->invocation, "risk-all-data"), &warnings, err));
    fputs(buffer_text(&warnings), stderr);
    return STATUS_OK;
}

static enum status carry_out(struct inject *inject, struct error *err)
{
    TRY(prepare(inject, err));
    TRY(resolve(inject, err));
    TRY(check(inject, err));
    loop_on_signal(cluster_loop(inject->single.cluster), SIGINT, on_signal, inject);
    loop_on_signal(cluster_loop(inject->single.cluster), SIGTERM, on_signal, inject);
    return single_fault_carry_out(&inject->single, err);
}

static int run_inject(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *params = json_object();
    struct inject inject = {.arena = arena,
                            .invocation = invocation,
                            .params = params,
                            .random = (uint64_t) clock_boot_ns(),
                            .single = {.arena = arena, .params = params}};
    struct error err = {0};
    enum status status = carry_out(&inject, &err);

    cluster_free(inject.single.cluster);
    if (inject.single.topology != NULL)
        hint_add_topology(&err, inject.single.topology->file);
    int exit_code = status != STATUS_OK ? command_fail(&err) : EXIT_PASS;
    if (inject.single.unclean)
        return EXIT_NOT_RECOVERED;
    if (exit_code != EXIT_PASS)
        return exit_code;
    return single_fault_took_effect(&inject.single) ? EXIT_PASS : EXIT_INCONCLUSIVE;
}

static const struct command_option options[] = {
    OPTION_TOPOLOGY,
    {.name = "target",
     .value = "TARGET",
     .help =
         "a node, a role, or KEY=VALUE,... with the keys node, role, zone, mode, process and link"},
    {.name = "for",
     .value = "DURATION",
     .help = "duration of the fault; required except for one-shot faults"},
    OPTION_PRODUCTION,
    OPTION_RISK_ALL_DATA,
    OPTION_OWN_ARCHIVE,
    {.name = "with", .value = "KEY=VALUE", .help = "a parameter of the fault; may be repeated"},
    {.name = NULL},
};

const struct command command_inject = {
    .name = "inject",
    .arguments = "FAULT",
    .minimum = 1,
    .maximum = 1,
    .summary = "inject a single fault without a scenario",
    .text = "Injects the fault, prints the observed effect, waits for the given duration and "
            "undoes the fault. Several targets get the fault at the same time. SIGINT or SIGTERM "
            "ends it early, and a second signal ends the wait for the undo or a boot.\n\n"
            "Ordeal runs no workload, no checks and no failover here. You or the cluster's HA "
            "manager must repair the damage of a one-shot fault.",
    .options = options,
    .run = run_inject,
};

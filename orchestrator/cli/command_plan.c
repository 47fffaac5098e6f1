/* SPDX-License-Identifier: MIT */
/* `ordeal plan SCENARIO`: what a run would do to this cluster now. Changes nothing. */
#include <stdio.h>

#include "lib/base/owned.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/capacity.h"
#include "orchestrator/audit/cluster_backup.h"
#include "orchestrator/audit/costs.h"
#include "orchestrator/audit/risk_gate.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/scenario/plan.h"
#include "orchestrator/scenario/step_outlook.h"
#include "orchestrator/scenario/wal_plan.h"
#include "topologies/ha/ha.h"

static void print_cluster(const struct topology *topology, const struct ha_state *state)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    plan_cluster(topology, state, &text);
    fputs(buffer_text(&text), stdout);
}

static void warn_of_archive(const struct facts *facts)
{
    const struct audit_findings findings = audit_preflight(facts, FACT_SERVER);

    EACH (finding, findings)
        if (finding->rule == audit_rule_find("no-archive-section"))
            printf("warning: %s\n\n", finding->text);
}

static void write_backup(struct facts *facts, const struct scenario *scenario, struct buffer *text)
{
    const struct cluster_backup found = cluster_backup_find(facts, NULL);

    if (found.name != NULL)
        buffer_printf(text, "%s\n", found.text);
    else if (scenario_only_restores(scenario) || facts->topology->archive.tool == NULL)
        buffer_printf(text, "cannot     %s: the run is refused\n", found.text);
    else
        buffer_printf(text, "warning: %s; " CLUSTER_BACKUP_SUBSTITUTE "\n", found.text);
}

static enum status print_plan(struct arena *arena, const struct scenario *written,
                              const struct facts *facts, uint64_t seed, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);
    const struct ha_state *state = &facts->state;
    struct ha ha = *facts->ha;
    const struct capacity capacity = capacity_of(facts, written);
    struct scenario *scenario =
        scenario_resolve_for(arena, written, ha.topology, &ha.settings, &capacity);

    outlook_ask_hosts(arena, &ha, scenario);
    enum status status = plan_text(arena, scenario, ha.topology, state, seed, &text, err);

    ha.driver = ha_of(ha.topology, scenario->manager_must);
    if (status == STATUS_OK)
        plan_outlook(arena, scenario, &ha, state, seed, &text);
    struct facts under_driver = *facts;
    under_driver.ha = &ha;
    if (status == STATUS_OK && ha.topology->url == NULL)
        risk_gate_text(&under_driver, scenario, &text);
    if (status == STATUS_OK && cluster_backup_is_wanted(scenario))
        write_backup(&under_driver, scenario, &text);
    if (status == STATUS_OK && ha.topology->url == NULL &&
        scenario_generates_wal(scenario, ha.topology))
        buffer_printf(&text, "%s\n", load_table_text(arena, load_table_of(ha.topology, &capacity)));
    const char *costs =
        ha.topology->url != NULL ? NULL : costs_text(facts, (struct values){scenario->checks});
    if (status == STATUS_OK && costs != NULL)
        buffer_printf(&text, "%s\n", costs);
    if (values_has((struct values){scenario->checks}, "restore") &&
        costs_spare_mib(facts).value < 0)
        buffer_puts(&text, "The run would be refused. " COSTS_SCRATCH_HINT "\n");
    fputs(buffer_text(&text), stdout);
    return status;
}

static enum status plan(struct arena *arena, const struct invocation *invocation, struct error *err)
{
    struct scenario_file file = {0};
    struct topology *topology = NULL;
    struct cluster *cluster = NULL;
    struct ha_state state = {0};
    uint64_t seed = 0;

    TRY(access_topology(arena, invocation, NULL, &topology, err));
    TRY(files_scenario(arena, invocation_argument(invocation, 0), topology, &file, err));
    TRY(files_connect(arena, topology, "plan", true, &cluster, err));
    struct ha ha = {.driver = ha_of(topology, false), .cluster = cluster, .topology = topology};
    enum status status = ha_ask(&ha, arena, &state, err);
    if (status == STATUS_OK && topology->url == NULL)
        print_cluster(topology, &state);
    if (status == STATUS_OK)
        status = ha_inspect(&ha, arena, err);
    if (status == STATUS_OK) /* with what the HA manager says of its members */
        status = ha.driver->state(&ha, arena, &state, err);
    struct facts *facts = facts_new(arena, &ha);
    facts->state = state;
    if (status == STATUS_OK) {
        facts_ask_nodes(facts, FACT_GREETING, "hello");
        facts_ask_servers(facts);
        facts_ask_scratch(facts);
        warn_of_archive(facts);
    }
    size_t count = file.profile != NULL ? file.profile->count : 1;
    for (size_t i = 0; status == STATUS_OK && i < count; i++) {
        const struct scenario *scenario =
            file.profile != NULL ? file.profile->scenarios[i] : file.scenario;

        if (file.profile != NULL)
            printf("\n== %zu/%zu %s\n", i + 1, count,
                   terminal_plain(arena_strdup(arena, scenario->name)));
        status = files_seed(invocation, scenario, &seed, err);
        if (status == STATUS_OK)
            status = print_plan(arena, scenario, facts, seed, err);
    }
    cluster_free(cluster);
    return status;
}

static int run_plan(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct error err = {0};

    return plan(arena, invocation, &err) == STATUS_OK ? EXIT_PASS : command_fail(&err);
}

static const struct command_option options[] = {
    ACCESS_OPTIONS,
    ACTION_OPTIONS,
    {.name = "seed", .value = "N", .help = "seed for choosing among several matching targets"},
    {.name = NULL},
};

const struct command command_plan = {
    .name = "plan",
    .is_main = true,
    .arguments = "SCENARIO|PROFILE",
    .minimum = 1,
    .maximum = 1,
    .summary = "show what a scenario would do, without changing anything",
    .text =
        "Connects to the cluster, resolves every target against the current roles, and prints "
        "the timeline of the steps, how each fault is undone and what it puts at risk. For each "
        "fault it gives the blast radius: whether the cluster is still meant to accept writes and "
        "keep its data, with the other faults that are active by then. Nothing is changed.",
    .options = options,
    .run = run_plan,
};

/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/catalog.h"

#include <fnmatch.h>
#include <string.h>

#include "lib/data/json.h"
#include "lib/data/list.h"
#include "orchestrator/scenario/owners.h"
#include "orchestrator/scenario/step_outlook.h"

enum { MARGIN_MS = 4000 }; /* on top of the time in which a failure is noticed */

bool choice_has_peers(const struct choice *choice)
{
    return param_find(choice->fault->params, "peers") != NULL;
}

bool choice_ends_node(const struct choice *choice)
{
    return choice->fault->destroys >= DESTROYS_NODE;
}

bool catalog_has(const struct catalog *catalog, const struct fault *fault)
{
    EACH (choice, *catalog)
        if (choice->fault == fault)
            return true;
    return false;
}

static size_t number_of(const struct fault *fault)
{
    size_t number = 0;

    while (fault_list()[number] != fault)
        number++;
    return number;
}

static struct step step_of(struct arena *arena, const struct choice *choice, int64_t hold_ms)
{
    return (struct step){.name = choice->fault->name,
                         .kind = STEP_FAULT,
                         .fault = choice->fault,
                         .params = json_own(arena, json_deep_copy(choice->params)),
                         .target = {.role = choice->role, .as_of_start = true},
                         .end = &end_conditions[END_AT_TIME],
                         .hold_ms = choice->fault->holds ? hold_ms : 0};
}

/* ---- what works ---- */

/* Roles move, so every node that may get the role counts. NULL if it works on all. */
static const char *lack_on_nodes(struct arena *arena, const struct diagnosis *diagnosis,
                                 const struct fault *fault, const char *role)
{
    const struct topology *topology = diagnosis->facts->topology;
    const char *lack = arena_printf(arena, "no node has the role %s", role);

    for (size_t i = 0; i < topology->node_count; i++) {
        const struct support *support = diagnosis_support(diagnosis, i, number_of(fault));

        if (!target_may_be(&(struct target){.role = role}, &topology->nodes[i]))
            continue;
        if (support->state != SUPPORT_WORKS)
            return arena_printf(arena, "%s: %s", topology->nodes[i].name, support->reason);
        lack = NULL;
    }
    return lack;
}

static const char *lack_of(struct arena *arena, const struct diagnosis *diagnosis,
                           const struct choice *choice)
{
    const struct ha *ha = diagnosis->facts->ha;
    const struct step step = step_of(arena, choice, 0);
    struct error error = {0};

    if (choice->impact == IMPACT_MANAGER && ha->driver->process == NULL)
        return "the HA manager has no daemon";
    if (strcmp(choice->role, "dcs") == 0 && !ha->driver->uses_dcs)
        return "the HA manager has no DCS";
    if (strcmp(choice->role, "primary") == 0 && ha->driver->check_failover != NULL &&
        ha_healthy(&diagnosis->facts->state, NULL) &&
        ha->driver->check_failover(ha, &diagnosis->facts->state, &error) != STATUS_OK)
        return arena_strdup(arena, error.message);
    if (outlook_resets(&step, &ha->settings) &&
        lack_on_nodes(arena, diagnosis, fault_find("node.reboot"), choice->role) != NULL)
        return "the watchdog may reset a host whose policy does not allow node.reboot";
    return lack_on_nodes(arena, diagnosis, choice->fault, choice->role);
}

static void add_choice(struct arena *arena, const struct diagnosis *diagnosis,
                       struct catalog *catalog, struct choice choice)
{
    const char *node = catalog->ha->topology->nodes[0].name;
    const char *pairs = choice_has_peers(&choice)
                            ? arena_printf(arena, "%s peers=%s", choice.with, node)
                            : choice.with;
    const char **left_out = &catalog->left_out[number_of(choice.fault)];
    struct error error = {0};
    json_t *params = NULL;

    if (fault_parse_params(choice.fault, pairs, (struct example_nodes){.powered = node}, &params,
                           &error) != STATUS_OK) {
        *left_out = arena_strdup(arena, error.message);
        return;
    }
    choice.params = json_own(arena, params);
    choice.impact = fault_impact(choice.fault, params);
    const char *lack = lack_of(arena, diagnosis, &choice);
    *left_out = *left_out != NULL ? *left_out : lack;
    if (lack != NULL)
        return;
    *LIST_ADD(arena, *catalog) = choice;
}

static void add_fault(struct arena *arena, const struct diagnosis *diagnosis,
                      struct catalog *catalog, const struct fault *fault)
{
    for (const struct fault_variant *variant = fault->variants; variant->role != NULL; variant++) {
        struct choice choice = {
            .fault = fault, .role = variant->role, .with = variant->with, .longest_ms = INT64_MAX};

        if (strcmp(variant->role, "database") == 0) {
            choice.role = "primary";
            add_choice(arena, diagnosis, catalog, choice);
            choice.role = "standby";
        }
        add_choice(arena, diagnosis, catalog, choice);
    }
}

static bool is_wanted(const char *const *only, const struct fault *fault)
{
    for (const char *const *pattern = only; only != NULL && *pattern != NULL; pattern++)
        if (fnmatch(*pattern, fault->name, 0) == 0)
            return true;
    return only == NULL;
}

static void set_times(struct catalog *catalog)
{
    const struct ha *ha = catalog->ha;

    catalog->limits = limits_of(ha->topology, &ha->settings);
    catalog->failover_ms = ha->settings.failover_ms > 0     ? ha->settings.failover_ms
                           : ha_may(ha->driver, HA_REPOINT) ? ha->topology->ha.detect_ms + MARGIN_MS
                                                            : catalog->limits.promise_ms;
    catalog->reaction_ms = 2 * catalog->limits.cycle_ms + MARGIN_MS;
    if (catalog->reaction_ms > catalog->failover_ms)
        catalog->reaction_ms = catalog->failover_ms;
}

struct catalog *catalog_of(struct arena *arena, const struct diagnosis *diagnosis,
                           const char *const *only)
{
    struct catalog *catalog = arena_alloc(arena, sizeof *catalog);

    catalog->ha = diagnosis->facts->ha;
    catalog->left_out = arena_array(arena, diagnosis->fault_count, sizeof *catalog->left_out);
    set_times(catalog);
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++)
        if ((*fault)->variants != NULL && is_wanted(only, *fault))
            add_fault(arena, diagnosis, catalog, *fault);
    return catalog;
}

/* ---- what the policies allow ---- */

struct asking {
    struct catalog *catalog;
    const struct scenario *scenario; /* a step for each choice */
    int64_t shorter_ms;              /* the length to try next; 0: none */
};

static void on_refusal(void *argument, const struct owner_refusal *refusal)
{
    const struct asking *asking = argument;

    if (refusal->step == NULL)
        return; /* of any run, which the first one reports */
    struct choice *choice = &asking->catalog->items[refusal->step - asking->scenario->steps];
    choice->longest_ms = asking->shorter_ms;
    asking->catalog->left_out[number_of(choice->fault)] = refusal->text;
}

void catalog_ask_policies(struct arena *arena, struct catalog *catalog, struct cluster *cluster)
{
    int64_t longest_ms = 2 * catalog->failover_ms > catalog->limits.failover_ms
                             ? 2 * catalog->failover_ms
                             : catalog->limits.failover_ms;
    const int64_t lengths[] = {longest_ms,
                               catalog->failover_ms + catalog->reaction_ms,
                               catalog->reaction_ms,
                               catalog->reaction_ms / 2,
                               catalog->reaction_ms / 4,
                               0};
    struct scenario scenario = {.step_count = catalog->count,
                                .steps =
                                    arena_array(arena, catalog->count + 1, sizeof(struct step))};
    size_t kept = 0;

    EACH (choice, *catalog)
        choice->longest_ms = longest_ms;
    for (const int64_t *length = lengths; *length != 0; length++) {
        for (size_t i = 0; i < catalog->count; i++)
            scenario.steps[i] = step_of(arena, &catalog->items[i], *length);
        owners_ask(arena, cluster, catalog->ha->topology, &scenario, on_refusal,
                   &(struct asking){catalog, &scenario, length[1]});
    }
    EACH (choice, *catalog)
        if (choice->longest_ms > 0)
            catalog->items[kept++] = *choice;
    catalog->count = kept;
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/single_fault.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/cli/command.h"
#include "orchestrator/scenario/owners.h"
#include "topologies/cluster/boots.h"
#include "topologies/cluster/together.h"
#include "topologies/ha/ha.h"

enum {
    SUPPORTED_MS = 5000,
    INJECT_MS = 60000,
    IN_FLIGHT_MS = 15000,
    UNDO_MS = 60000,
    UNIT_POLL_MS = 2000,
    UNIT_STOP_MS = 120000 /* systemd's default TimeoutStopSec= is 90 s */
};
enum { LOOK_PATIENCE_MS = 1000 }; /* for the last look, when the time is over */

struct single_node {
    struct single_fault *single;
    const struct topology_node *node;
    const char *agent, *uid; /* who does it; no uid: nothing was sent */
    enum status status;      /* of the injection */
    struct error error;
    struct forecast forecast;
    bool has_units; /* of systemd, which its agent watches */
    json_t *effect; /* NULL: not known (yet) */
    bool bit;       /* it was active, when it was looked at last */
};

static void print_effect(const struct single_node *on, const char *what, const json_t *observation)
{
    printf("%s: %s: %s, %s\n", on->node->name, what, json_text(observation, "state", "unknown"),
           json_text(observation, "text", ""));
    fflush(stdout);
}

static bool is_active(const json_t *observation)
{
    return strcmp(json_text(observation, "state", ""), "active") == 0;
}

static bool all_answered(void *argument)
{
    const struct single_fault *single = argument;

    return single->waiting == 0;
}

/* ---- may they, can they ---- */

static json_t *params_for(const struct single_node *on)
{
    json_t *params = target_without_self(on->single->params, on->node);

    if (on->single->fault->executor == EXECUTE_POWER)
        json_object_set_new(params, "node", json_string(on->node->name));
    return params;
}

/* The owner of the node is asked, whoever carries it out. */
static enum status check_permitted(const struct single_node *on, struct error *err)
{
    const struct single_fault *single = on->single;
    OWNED_JSON json_t *answer = NULL;
    enum status status =
        cluster_call(single->cluster, on->node->name, "node.permits",
                     json_pack("{s:s, s:[{s:s, s:o, s:I}]}", "run", cluster_run(single->cluster),
                               "faults", "fault", single->fault->name, "params", params_for(on),
                               "hold_ms", (json_int_t) single->hold_ms),
                     SUPPORTED_MS, &answer, err);

    if (status == STATUS_OK)
        status = owners_answer(answer, err);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "%s", on->node->name);
}

static enum status check_supported(const struct single_node *on, struct error *err)
{
    const struct single_fault *single = on->single;
    OWNED_JSON json_t *answer = NULL;
    enum status status = cluster_call(
        single->cluster, on->agent, "fault.supported",
        json_pack("{s:s, s:o}", "fault", single->fault->name, "params", params_for(on)),
        SUPPORTED_MS, &answer, err);

    if (status != STATUS_OK || fault_check_answer(single->fault, answer, err) == STATUS_OK)
        return status;
    return error_context(err, "%s", on->agent);
}

/* An older agent knows neither method. */
static void ask_host(struct single_node *on)
{
    const struct single_fault *single = on->single;
    const struct ha_driver *driver = ha_of(single->topology, false);
    OWNED_JSON json_t *forecast = NULL, *units = NULL;
    struct error ignored;

    if (single->fault->forecast != NULL &&
        cluster_call(
            single->cluster, on->agent, "fault.forecast",
            json_pack("{s:s, s:o}", "fault", single->fault->name, "params", params_for(on)),
            INJECT_MS, &forecast, &ignored) == STATUS_OK)
        on->forecast = forecast_from_json(forecast);
    if (on->forecast.text[0] != '\0')
        fprintf(stderr, "%s: %s\n", on->node->name, on->forecast.text);
    on->has_units = cluster_call(single->cluster, on->node->name, "units.watch",
                                 json_pack("{s:s, s:b}", "run", cluster_run(single->cluster),
                                           "postgres", ha_leaves_postgres_to_systemd(driver)),
                                 INJECT_MS, &units, &ignored) == STATUS_OK &&
                    json_array_size(json_object_get(units, "units")) > 0;
}

static enum status ask_all(struct single_fault *single, struct error *err)
{
    const struct topology_node *power = topology_first(single->topology, ROLE_POWER);
    bool by_power = single->fault->executor == EXECUTE_POWER;
    enum status status = STATUS_OK;

    if (by_power && power == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "no node has the role power");
    for (size_t i = 0; i < single->nodes.count && status == STATUS_OK; i++) {
        struct single_node *on = &single->on[i];

        on->single = single;
        on->node = single->nodes.nodes[i];
        on->agent = by_power ? power->name : on->node->name;
        status = check_permitted(on, err);
        if (status == STATUS_OK)
            status = check_supported(on, err);
        if (status == STATUS_OK)
            ask_host(on);
    }
    return status;
}

/* ---- begin ---- */

static void on_injected(void *argument, enum status status, const json_t *result,
                        const struct error *error)
{
    struct single_node *on = argument;

    on->single->waiting--;
    on->status = status;
    if (status == STATUS_OK)
        on->effect = json_incref(json_object_get(result, "effect"));
    else
        on->error = *error;
}

static void begin_all(struct single_fault *single)
{
    int64_t at_ns = together_ns(single->nodes.count);
    const char *run = cluster_run(single->cluster);

    single->begun = true;
    for (size_t i = 0; i < single->nodes.count; i++) {
        struct single_node *on = &single->on[i];

        on->uid = arena_printf(single->arena, "%s-%zu", run, i + 1);
        json_t *params = json_pack("{s:s, s:s, s:s, s:o, s:I}", "run", run, "uid", on->uid, "fault",
                                   single->fault->name, "params", params_for(on), "hold_ms",
                                   (json_int_t) single->hold_ms);
        int64_t timeout_ms = INJECT_MS + on->forecast.preparation_ms;
        if (timeout_ms > INJECT_MS)
            json_object_set_new(params, "timeout_ms", json_integer(timeout_ms));
        together_begin(single->cluster, on->agent, at_ns, params);
        single->waiting++;
        cluster_post(single->cluster, on->agent, "fault.inject", params, timeout_ms, on_injected,
                     on);
    }
}

/* It took the answer with it: its next boot says what happened. */
static enum status ask_next_boot(struct single_node *on, struct error *err)
{
    struct cluster *cluster = on->single->cluster;
    enum status status = boots_await(on->single->boots, on->node, err);

    return status == STATUS_OK
               ? cluster_call(cluster, on->agent, "fault.observe",
                              json_pack("{s:s}", "uid", on->uid), SUPPORTED_MS, &on->effect, err)
               : status;
}

/* The first error is the caller's, any further one is printed. */
static enum status take_effects(struct single_fault *single, struct error *err)
{
    enum status first = STATUS_OK;

    for (size_t i = 0; i < single->nodes.count; i++) {
        struct single_node *on = &single->on[i];

        if (on->status == STATUS_UNREACHABLE && single->fault->reboots)
            on->status = ask_next_boot(on, &on->error);
        if (on->status == STATUS_OK) {
            print_effect(on, single->fault->name, on->effect);
            on->bit = is_active(on->effect);
        } else if (first == STATUS_OK) {
            *err = on->error;
            first = on->status;
        } else {
            command_fail(&on->error);
        }
    }
    return first;
}

/* ---- hold ---- */

/* Just before the undo: that look counts, unless all that the fault was on has ended. */
static void on_last_look(void *argument, enum status status, const json_t *result,
                         const struct error *error)
{
    struct single_node *on = argument;

    on->single->waiting--;
    if (status != STATUS_OK) {
        command_fail(error);
        on->bit = on->bit && status == STATUS_UNREACHABLE; /* its node has ended, and it with it */
        return;
    }
    bool active = is_active(result);
    if (!active || !on->bit || fault_builds_up(on->single->fault))
        print_effect(on, on->single->fault->name, result);
    if (fault_last_look_counts(result))
        on->bit = active;
}

static void look_again(struct single_fault *single)
{
    for (size_t i = 0; i < single->nodes.count; i++) {
        struct single_node *on = &single->on[i];

        single->waiting++;
        cluster_post(single->cluster, on->agent, "fault.observe",
                     json_pack("{s:s}", "uid", on->uid), LOOK_PATIENCE_MS, on_last_look, on);
    }
}

static enum status await_answers(struct single_fault *single, int64_t deadline_ns,
                                 struct error *err)
{
    enum status status = cluster_wait(single->cluster, all_answered, single, deadline_ns, err);

    return status == STATUS_TIMEOUT ? STATUS_OK : status;
}

/* The time of the fault, or until a signal ends it early. */
static void ignore_answer(void *argument, enum status status, const json_t *result,
                          const struct error *error)
{
    (void) argument, (void) status, (void) result, (void) error;
}

/* The OOM killer may take the HA manager at any time. start_units() reports what was started. */
static void keep_managed(void *argument)
{
    const struct single_fault *single = argument;

    for (size_t i = 0; i < single->nodes.count; i++)
        if (single->on[i].has_units)
            cluster_post(single->cluster, single->on[i].node->name, "units.start",
                         json_pack("{s:s, s:b, s:b}", "run", cluster_run(single->cluster), "all",
                                   false, "faulted", true),
                         UNDO_MS, ignore_answer, NULL);
}

static enum status hold(struct single_fault *single, struct error *err)
{
    struct loop *loop = cluster_loop(single->cluster);
    loop_handle timer = loop_every(loop, UNIT_POLL_MS, keep_managed, single);
    enum status status = cluster_pause(single->cluster, single->hold_ms, err);

    loop_remove(loop, timer);
    if (status != STATUS_OK)
        return status;
    look_again(single);
    return await_answers(single, deadline_in_ms(LOOK_PATIENCE_MS), err);
}

/* ---- undo ---- */

static void take_undo(struct single_node *on, const struct cluster_request *request)
{
    if (request->status == STATUS_NOT_FOUND)
        return; /* it failed before its record was durable: nothing was changed */
    if (request->status != STATUS_OK) {
        on->single->unclean = true;
        command_fail(&request->error);
        return;
    }
    print_effect(on, "undone", request->result);
    if (strcmp(json_text(request->result, "state", ""), "absent") != 0)
        on->single->unclean = true;
}

static json_t *undo_params(const struct single_node *on)
{
    return json_pack("{s:s, s:s}", "run", cluster_run(on->single->cluster), "uid", on->uid);
}

/* The node may have been powered on by the undo, or reset by its watchdog. */
static void undo_after_boot(const struct single_node *on, struct cluster_request *request)
{
    const struct single_fault *single = on->single;
    bool again = request->status == STATUS_UNREACHABLE &&
                 boots_await(single->boots, topology_node(single->topology, on->agent),
                             &request->error) == STATUS_OK;

    for (; again || boots_delay_undo(single->boots, on->node, request->status, &request->error);
         again = false)
        request->status = cluster_call(single->cluster, on->agent, "fault.undo", undo_params(on),
                                       UNDO_MS, &request->result, &request->error);
}

/* An injection whose answer is not there yet may still begin: its undo must come after. */
static void undo_all(struct single_fault *single)
{
    size_t count = single->nodes.count;
    struct cluster_request *requests = arena_array(single->arena, count, sizeof *requests);
    struct error error = {0};

    if (await_answers(single, deadline_in_ms(IN_FLIGHT_MS), &error) != STATUS_OK)
        command_fail(&error);
    for (size_t i = 0; i < count; i++)
        requests[i] = (struct cluster_request){.node = single->on[i].agent,
                                               .method = "fault.undo",
                                               .params = undo_params(&single->on[i]),
                                               .timeout_ms = UNDO_MS};
    for (size_t i = 0; i < count && single->fault->executor == EXECUTE_POWER; i++)
        boots_begin(single->boots, single->on[i].node);
    cluster_call_all(single->cluster, requests, count);
    for (size_t i = 0; i < count; i++) {
        undo_after_boot(&single->on[i], &requests[i]);
        take_undo(&single->on[i], &requests[i]);
        json_decref(requests[i].result);
    }
}

static void start_units(const struct single_node *on)
{
    struct cluster *cluster = on->single->cluster;
    OWNED_JSON json_t *result = NULL;
    struct error error = {0};

    if (!on->has_units)
        return;
    if (boots_await(on->single->boots, on->node, &error) != STATUS_OK ||
        cluster_call(cluster, on->node->name, "units.start",
                     json_pack("{s:s, s:b, s:b, s:i}", "run", cluster_run(cluster), "all", true,
                               "faulted", true, "wait_ms", UNIT_STOP_MS),
                     UNIT_STOP_MS + UNDO_MS, &result, &error) != STATUS_OK) {
        on->single->unclean = true;
        command_fail(&error);
    }
    const json_t *started = json_object_get(result, "started");
    for (size_t i = 0; i < json_array_size(started); i++)
        printf("%s: started %s, %s\n", on->node->name,
               json_text(json_array_get(started, i), "unit", "?"),
               json_text(json_array_get(started, i), "why", "?"));
}

/* ---- all of it ---- */

enum status single_fault_carry_out(struct single_fault *single, struct error *err)
{
    single->on = arena_array(single->arena, single->nodes.count, sizeof *single->on);
    single->boots = boots_new(single->arena, single->cluster, single->topology, NULL, NULL);
    enum status status = ask_all(single, err);

    if (status != STATUS_OK)
        return status;
    begin_all(single);
    /* each has a deadline of its own */
    status = cluster_wait(single->cluster, all_answered, single, INT64_MAX, err);
    if (status == STATUS_OK)
        status = take_effects(single, err);
    if (status == STATUS_OK && single->fault->holds)
        status = hold(single, err);
    cluster_shield(single->cluster);
    if (single->fault->holds || status != STATUS_OK)
        undo_all(single);
    for (size_t i = 0; i < single->nodes.count; i++) {
        start_units(&single->on[i]);
        json_decref(single->on[i].effect);
    }
    return status;
}

bool single_fault_bit(const struct single_fault *single)
{
    for (size_t i = 0; i < single->nodes.count; i++)
        if (!single->on[i].bit)
            return false;
    return true;
}

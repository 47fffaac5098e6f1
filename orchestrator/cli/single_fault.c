/* SPDX-License-Identifier: MIT */
#include "orchestrator/cli/single_fault.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "orchestrator/cli/command.h"
#include "topologies/ha/ha.h"

enum { ASK_MS = 60000, LAST_OBSERVATION_MS = 1000, UNIT_POLL_MS = 2000 };
enum { UNIT_STOP_MS = 120000 }; /* systemd's default TimeoutStopSec= is 90 s */

struct single_node {
    struct injection *injection;
    int64_t preparation_ms;
    bool has_units;   /* of systemd, which its agent watches */
    bool took_effect; /* by the last observation that counts */
};

#define EACH_NODE(each, single)                                                                    \
    for (struct single_node *each = (single)->on; each < (single)->on + (single)->nodes.count;     \
         each++)

static void print_effect(const struct injection *injection, const char *what, const char *state,
                         const char *text)
{
    printf("%s: %s: %s, %s\n", injection->node->name, what, state, text);
    fflush(stdout);
}

/* ---- before ---- */

static void ask_host(const struct single_fault *single, struct single_node *on)
{
    const struct injection *injection = on->injection;
    const struct fault_forecast_reply *forecast;
    const struct units_watch_reply *watched;
    bool postgres = ha_leaves_postgres_to_systemd(ha_of(single->topology, false));
    struct error ignored;

    if (single->fault->forecast != NULL &&
        CLUSTER_CALL(single->arena, single->cluster, injection->agent->name, fault_forecast, ASK_MS,
                     &forecast, &ignored, .fault = single->fault->name,
                     .params = {injection->params}) == STATUS_OK) {
        on->preparation_ms = forecast->preparation_ms;
        if (forecast->text[0] != '\0')
            fprintf(stderr, "%s: %s\n", injection->node->name, forecast->text);
    }
    on->has_units = CLUSTER_CALL(single->arena, single->cluster, injection->node->name, units_watch,
                                 ASK_MS, &watched, &ignored, .run = cluster_run(single->cluster),
                                 .postgres = postgres) == STATUS_OK &&
                    watched->units.count > 0;
}

static enum status ask(struct single_fault *single, size_t index, struct error *err)
{
    const struct topology_node *node = single->nodes.nodes[index];
    struct injection *injection = injection_new(
        &single->injector, single->fault,
        arena_printf(single->arena, "%s-%zu", cluster_run(single->cluster), index + 1), node,
        target_without_self(single->params, node), single->hold_ms);

    single->on[index].injection = injection;
    injection->holds_quorum = single->holds_quorum;
    injection_ask(injection, true);
    TRY(injection_await(injection, INJECTION_ASKING, INT64_MAX, err));
    if (injection->state == INJECTION_READY) {
        ask_host(single, &single->on[index]);
        return cluster_pause(single->cluster, 0, err); /* nothing is sent after a signal */
    }
    *err = injection->error;
    if (injection->state != INJECTION_SKIPPED)
        return err->code;
    return error_context(err, "%s",
                         err->code == STATUS_UNSUPPORTED ? injection->agent->name : node->name);
}

/* ---- begin ---- */

static void await_reboot(const struct single_fault *single, struct injection *injection)
{
    struct error error = {0};

    if (boots_await(single->injector.boots, injection->node, &error) != STATUS_OK)
        injection_fail(injection, ON_INJECT_ERROR, &error);
    injection_reconnected(injection);
    injection_end_reboot(injection);
}

/* The first error is the caller's, any further one is printed. */
static enum status begin_all(struct single_fault *single, struct error *err)
{
    int64_t at_ns = injection_instant_ns(single->nodes.count);
    enum status first = STATUS_OK;

    single->begun = true;
    EACH_NODE (on, single)
        injection_send(on->injection, at_ns, on->preparation_ms);
    EACH_NODE (on, single)
        TRY(injection_await(on->injection, INJECTION_SENT, INT64_MAX, err));
    EACH_NODE (on, single) {
        struct injection *injection = on->injection;

        if (injection->state == INJECTION_REBOOTING)
            await_reboot(single, injection);
        if (injection->result != NULL) {
            const struct fault_effect *effect = &injection->result->effect;
            bool starting =
                fault_builds_up(single->fault) && effect_from_name(effect->state) == EFFECT_PARTIAL;

            print_effect(injection, single->fault->name, starting ? "starting" : effect->state,
                         effect->text);
            on->took_effect = effect_from_name(effect->state) == EFFECT_ACTIVE;
        } else if (first == STATUS_OK) {
            *err = injection->error;
            first = err->code;
        } else {
            command_fail(&injection->error);
        }
    }
    return first;
}

/* ---- hold ---- */

/* The last observation counts, unless all that the fault acted on has ended. */
static void take_last_observation(struct single_node *on)
{
    const struct injection *injection = on->injection;
    const struct fault_observe_reply *seen = injection->observed;

    if (seen == NULL) {
        command_fail(&injection->error);
        on->took_effect &= injection->error.code == STATUS_UNREACHABLE; /* it ended with its node */
        return;
    }
    bool active = effect_from_name(seen->state) == EFFECT_ACTIVE;
    if (!active || !on->took_effect || fault_builds_up(injection->fault))
        print_effect(injection, injection->fault->name, seen->state, seen->text);
    if (fault_last_look_counts(seen->source.json))
        on->took_effect = active;
}

static void ignore_answer(void *, enum status, const json_t *, const struct error *)
{
}

/* The OOM killer may take the HA manager at any time. start_units() reports what was started. */
static void keep_managed(void *argument)
{
    const struct single_fault *single = argument;

    EACH_NODE (on, single)
        if (on->has_units)
            cluster_post(single->cluster, on->injection->node->name,
                         REQUEST_OF(units_start, .run = cluster_run(single->cluster), .all = false,
                                    .faulted = true),
                         ASK_MS, ignore_answer, NULL);
}

/* For the time of the fault, or until a signal ends it early. */
static enum status hold(struct single_fault *single, struct error *err)
{
    struct loop *loop = cluster_loop(single->cluster);
    loop_handle timer = loop_every(loop, UNIT_POLL_MS, keep_managed, single);
    enum status status = cluster_pause(single->cluster, single->hold_ms, err);

    loop_remove(loop, timer);
    if (status != STATUS_OK || !single->fault->holds)
        return status;
    EACH_NODE (on, single)
        injection_observe(on->injection, LAST_OBSERVATION_MS);
    EACH_NODE (on, single) {
        TRY(injection_await(on->injection, INJECTION_OBSERVING, INT64_MAX, err));
        take_last_observation(on);
    }
    return STATUS_OK;
}

/* ---- undo ---- */

static enum status await_undo(const struct single_fault *single, struct injection *injection,
                              struct error *err)
{
    enum { REBUILD_MINUTES = 10 };
    enum status status = injection_await_undo(injection, err);

    if (status == STATUS_OK || !single->fault->undone_last)
        return status;
    fprintf(stderr, "waiting for up to %d minutes: %s\n", REBUILD_MINUTES, err->message);
    return injection_undo_until(injection, deadline_in_ms(REBUILD_MINUTES * INT64_C(60000)), err);
}

static void undo_all(struct single_fault *single)
{
    int64_t deadline_ns = deadline_in_ms(IN_FLIGHT_MS);
    struct error error = {0};

    /* An injection without a reply may still begin, so its undo should come after that. */
    EACH_NODE (on, single)
        if (injection_await(on->injection, INJECTION_SENT, deadline_ns, &error) != STATUS_OK)
            break;
    EACH_NODE (on, single)
        injection_undo(on->injection);
    EACH_NODE (on, single) {
        const struct fault_undo_reply *undo = &on->injection->undo;

        if (await_undo(single, on->injection, &error) != STATUS_OK) {
            single->unclean = true;
            command_fail(&error);
        } else if (on->injection->state == INJECTION_UNDONE) {
            print_effect(on->injection, "undone", undo->state, undo->text);
            single->unclean |= effect_from_name(undo->state) != EFFECT_ABSENT;
        }
    }
}

static void start_units(struct single_fault *single, const struct topology_node *node)
{
    const struct units_start_reply *reply;
    struct error error = {0};

    if (boots_await(single->injector.boots, node, &error) != STATUS_OK ||
        CLUSTER_CALL(single->arena, single->cluster, node->name, units_start, UNIT_STOP_MS + ASK_MS,
                     &reply, &error, .run = cluster_run(single->cluster), .all = true,
                     .faulted = true, .wait_ms = KNOWN(UNIT_STOP_MS)) != STATUS_OK) {
        single->unclean = true;
        command_fail(&error);
        return;
    }
    EACH (started, reply->started)
        printf("%s: started %s, %s\n", node->name, started->unit, started->why);
}

/* ---- all of it ---- */

enum status single_fault_carry_out(struct single_fault *single, struct error *err)
{
    single->on = arena_array(single->arena, single->nodes.count, sizeof *single->on);
    single->injector = (struct injector){
        .arena = single->arena,
        .cluster = single->cluster,
        .topology = single->topology,
        .boots = boots_new(single->arena, single->cluster, single->topology, NULL, NULL)};
    if (single->fault->executor == EXECUTE_POWER &&
        topology_first(single->topology, ROLE_POWER) == NULL)
        return error_set(err, STATUS_UNSUPPORTED, "no node has the role power");
    for (size_t i = 0; i < single->nodes.count; i++)
        TRY(ask(single, i, err));
    enum status status = begin_all(single, err);
    if (status == STATUS_OK && single->hold_ms > 0)
        status = hold(single, err);
    cluster_shield(single->cluster);
    if (single->fault->holds || single->fault->undone_last || status != STATUS_OK)
        undo_all(single);
    EACH_NODE (on, single)
        if (on->has_units)
            start_units(single, on->injection->node);
    return status;
}

bool single_fault_took_effect(const struct single_fault *single)
{
    EACH_NODE (on, single)
        if (!on->took_effect)
            return false;
    return true;
}

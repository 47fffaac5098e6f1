/* SPDX-License-Identifier: MIT */
#include "faults/node/power_off.h"

#include <string.h>

#include "faults/common/needs.h"
#include "faults/common/tcp_probe.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"

enum { PROBE_MS = 300 };

static enum status check_record(const struct undo_record *record, struct error *err)
{
    if (tcp_address_family(record->address) == 0)
        return error_set(err, STATUS_INVALID, "node %s: not a numeric IP address: \"%s\"",
                         record->node, record->address);
    if (strcmp(record->word, "off") != 0 && strcmp(record->word, "cut") != 0)
        return error_set(err, STATUS_INVALID,
                         "record: the power action is neither off nor cut: \"%s\"", record->word);
    return STATUS_OK;
}

static enum status needs_power(const struct fault_context *context, struct error *err)
{
    if (context->power != NULL)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "node %s has no power driver", context->node);
    error_hint(err, "Declare power: {off, cut, on} and a node with the role \"power\" in the "
                    "topology.");
    return STATUS_UNSUPPORTED;
}

enum status power_off_supported(const struct fault_context *context,
                                const struct fault_params *params, struct error *err)
{
    const char *node = params->node;

    TRY(needs_power(context, err));
    if (node == NULL)
        return STATUS_OK;
    if (strcmp(node, context->node) == 0)
        return error_set(err, STATUS_REFUSED,
                         "%s runs the power agent, so nothing could power it on again", node);
    return STATUS_OK;
}

enum status power_cut_supported(const struct fault_context *context,
                                const struct fault_params *params, struct error *err)
{
    TRY(power_off_supported(context, params, err));
    if (context->power_cuts)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the power driver supports off, but not cut");
    error_hint(err, "Set power.cut in the topology to a command that stops the node without any "
                    "further disk write.");
    return STATUS_UNSUPPORTED;
}

/* The better of the answers of both ports. */
static enum status call_node(const struct undo_record *record, enum tcp_outcome *ret_outcome,
                             struct error *err)
{
    struct tcp_probe probes[] = {{.address = record->address, .port = record->agent_port},
                                 {.address = record->address, .port = record->database_port}};

    TRY(tcp_probe_all(probes, record->database_port > 0 ? 2 : 1, PROBE_MS, err));
    *ret_outcome = MAX(probes[0].outcome, probes[1].outcome);
    return STATUS_OK;
}

/* A node that is silent already would count as taken away, and the undo would switch it on. */
static enum status must_be_alive(const struct undo_record *record, struct error *err)
{
    enum tcp_outcome outcome = TCP_SILENT;

    TRY(call_node(record, &outcome, err));
    if (!tcp_answered(outcome))
        return error_set(err, STATUS_REFUSED,
                         "node %s does not answer at %s (%s): it is already down", record->node,
                         record->address, tcp_outcome_name(outcome));
    return STATUS_OK;
}

enum status power_off_prepare(const struct fault_context *context,
                              const struct fault_params *params, const char *word,
                              struct undo_record *record, struct error *err)
{
    const char *node = params->node;

    TRY(power_off_supported(context, params, err));
    if (node == NULL)
        return error_set(err, STATUS_INVALID, "parameter node is required");
    const char *address = context_address(context, node);
    if (address == NULL)
        return error_set(err, STATUS_INVALID, "node: the topology has no node \"%s\"", node);
    /* where the orchestrator needs SSH, a firewall probably closes the agent's port to us, too */
    int ssh_port = context_ssh_port(context, node);
    *record = (struct undo_record){.node = node,
                                   .address = address,
                                   .word = word,
                                   .agent_port = ssh_port > 0 ? ssh_port : context->control_port,
                                   .database_port = context->database_port};
    TRY(check_record(record, err));
    return must_be_alive(record, err);
}

enum status power_off_inject(const struct fault_context *context, const struct undo_record *record,
                             struct error *err)
{
    TRY(check_record(record, err));
    TRY(needs_power(context, err));
    TRY(context->power(context->argument, record->word, record->node, context->deadline_ns, err));
    KILL_POINT("inside-inject");
    return STATUS_OK;
}

/*
 * The driver is always asked, also when the node answers: a slow "off" may still be on its way, and
 * the driver carries out one word after the other. Then until the node's kernel answers, which is
 * before its agent does.
 */
enum status power_off_undo(const struct fault_context *context, const struct undo_record *record,
                           struct error *err)
{
    enum tcp_outcome outcome = TCP_SILENT;

    TRY(needs_power(context, err));
    TRY(context->power(context->argument, "on", record->node, context->deadline_ns, err));
    KILL_POINT("inside-undo");
    if (tcp_address_family(record->address) == 0 || record->agent_port == 0)
        return STATUS_OK; /* the record is damaged, so only the driver's answer counts */
    do {
        TRY(call_node(record, &outcome, err));
        if (tcp_answered(outcome))
            return STATUS_OK;
    } while (!deadline_passed(context->deadline_ns));
    return error_set(err, STATUS_TIMEOUT, "node %s " POWER_OFF_SILENT " at %s (%s)", record->node,
                     record->address, tcp_outcome_name(outcome));
}

/* Asked by the power agent and, as witness, by any other node: the same question. */
enum status power_off_observe(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err)
{
    enum tcp_outcome outcome = TCP_SILENT;

    TRY(check_record(record, err));
    TRY(call_node(record, &outcome, err));
    observation_set(ret_observation, tcp_answered(outcome) ? EFFECT_ABSENT : EFFECT_ACTIVE,
                    json_pack("{s:s}", "connect", tcp_outcome_name(outcome)),
                    "connection to node %s from %s at %s: %s", record->node, context->node,
                    record->address, tcp_outcome_name(outcome));
    return STATUS_OK;
}

enum status power_off_witness(const struct fault_context *context, const struct undo_record *record,
                              struct observation *ret_observation, struct error *err)
{
    if (strcmp(record->node, context->node) != 0)
        return power_off_observe(context, record, ret_observation, err);
    observation_set(ret_observation, EFFECT_ABSENT, NULL,
                    "node %s is running: its own agent answered", context->node);
    return STATUS_OK;
}

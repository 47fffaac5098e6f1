/* SPDX-License-Identifier: MIT */
#include "faults/node/power_off.h"

#include <string.h>

#include "faults/common/needs.h"
#include "faults/common/tcp_probe.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { PROBE_MS = 300 };

const struct param power_off_params[] = {
    {.name = "node",
     .type = PARAM_STRING,
     .help = "node to power off; filled in from the step's target"},
    {0},
};

/* A record, read. */
struct loss {
    const char *node, *address, *word;
    int agent_port;    /* or that of SSH, if the agent is reached through it */
    int database_port; /* 0: none */
};

static enum status read_record(const json_t *record, struct loss *loss, struct error *err)
{
    *loss = (struct loss){
        .node = json_text(record, "node", ""),
        .address = json_text(record, "address", ""),
        .word = json_text(record, "word", ""),
        .agent_port = (int) json_number(record, "agent_port", 0),
        .database_port = (int) json_number(record, "database_port", 0),
    };
    if (loss->node[0] == '\0')
        return error_set(err, STATUS_INVALID, "record: no node");
    if (tcp_address_family(loss->address) == 0)
        return error_set(err, STATUS_INVALID, "node %s: not a numeric IP address: \"%s\"",
                         loss->node, loss->address);
    if (strcmp(loss->word, "off") != 0 && strcmp(loss->word, "cut") != 0)
        return error_set(err, STATUS_INVALID,
                         "record: the power action is neither off nor cut: \"%s\"", loss->word);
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

enum status power_off_supported(const struct fault_context *context, const json_t *values,
                                struct error *err)
{
    const char *node = json_text(values, "node", NULL);

    TRY(needs_power(context, err));
    if (node == NULL)
        return STATUS_OK;
    if (strcmp(node, context->node) == 0)
        return error_set(err, STATUS_REFUSED,
                         "%s runs the power agent, so nothing could power it on again", node);
    return STATUS_OK;
}

enum status power_cut_supported(const struct fault_context *context, const json_t *values,
                                struct error *err)
{
    TRY(power_off_supported(context, values, err));
    if (context->power_cuts)
        return STATUS_OK;
    error_set(err, STATUS_UNSUPPORTED, "the power driver supports off, but not cut");
    error_hint(err, "Set power.cut in the topology to a command that stops the node without any "
                    "further disk write.");
    return STATUS_UNSUPPORTED;
}

/* The better of the answers of both ports. */
static enum status call_node(const struct loss *loss, enum tcp_outcome *ret_outcome,
                             struct error *err)
{
    struct tcp_probe probes[] = {{.address = loss->address, .port = loss->agent_port},
                                 {.address = loss->address, .port = loss->database_port}};

    TRY(tcp_probe_all(probes, loss->database_port > 0 ? 2 : 1, PROBE_MS, err));
    *ret_outcome = MAX(probes[0].outcome, probes[1].outcome);
    return STATUS_OK;
}

/* A node that is silent already would count as taken away, and the undo would switch it on. */
static enum status must_be_alive(const struct loss *loss, struct error *err)
{
    enum tcp_outcome outcome = TCP_SILENT;

    TRY(call_node(loss, &outcome, err));
    if (!tcp_answered(outcome))
        return error_set(err, STATUS_REFUSED,
                         "node %s does not answer at %s (%s): it is already down", loss->node,
                         loss->address, tcp_outcome_name(outcome));
    return STATUS_OK;
}

enum status power_off_prepare(const struct fault_context *context, const json_t *values,
                              const char *word, json_t **ret_record, struct error *err)
{
    const char *node = json_text(values, "node", NULL);
    struct loss loss;

    TRY(power_off_supported(context, values, err));
    if (node == NULL)
        return error_set(err, STATUS_INVALID, "parameter node is required");
    const char *address = context_address(context, node);
    if (address == NULL)
        return error_set(err, STATUS_INVALID, "node: the topology has no node \"%s\"", node);
    /* where the orchestrator needs SSH, a firewall probably closes the agent's port to us, too */
    int ssh_port = context_ssh_port(context, node);
    OWNED_JSON json_t *record = json_pack(
        "{s:s, s:s, s:s, s:i, s:i}", "node", node, "address", address, "word", word, "agent_port",
        ssh_port > 0 ? ssh_port : context->control_port, "database_port", context->database_port);
    TRY(read_record(record, &loss, err));
    TRY(must_be_alive(&loss, err));
    *ret_record = json_incref(record);
    return STATUS_OK;
}

enum status power_off_inject(const struct fault_context *context, const json_t *record,
                             struct error *err)
{
    struct loss loss;
    enum status status = read_record(record, &loss, err);

    if (status == STATUS_OK)
        status = needs_power(context, err);
    if (status == STATUS_OK)
        status = context->power(context->argument, loss.word, loss.node, context->deadline_ns, err);
    KILL_POINT("inside-inject");
    return status;
}

/*
 * The driver is always asked, also when the node answers: a slow "off" may still be on its way, and
 * the driver carries out one word after the other. Then until the node's kernel answers, which is
 * before its agent does.
 */
enum status power_off_undo(const struct fault_context *context, const json_t *record,
                           struct error *err)
{
    enum tcp_outcome outcome = TCP_SILENT;
    struct loss loss;
    enum status status = read_record(record, &loss, err);

    if (status == STATUS_OK)
        status = needs_power(context, err);
    if (status == STATUS_OK)
        status = context->power(context->argument, "on", loss.node, context->deadline_ns, err);
    KILL_POINT("inside-undo");
    if (status == STATUS_OK)
        status = call_node(&loss, &outcome, err);
    while (status == STATUS_OK && !tcp_answered(outcome)) {
        if (deadline_passed(context->deadline_ns))
            return error_set(err, STATUS_TIMEOUT, "node %s " POWER_OFF_SILENT " at %s (%s)",
                             loss.node, loss.address, tcp_outcome_name(outcome));
        status = call_node(&loss, &outcome, err);
    }
    return status;
}

/* Asked by the power agent and, as witness, by any other node: the same question. */
enum status power_off_observe(const struct fault_context *context, const json_t *record,
                              struct observation *ret_observation, struct error *err)
{
    enum tcp_outcome outcome = TCP_SILENT;
    struct loss loss;

    TRY(read_record(record, &loss, err));
    TRY(call_node(&loss, &outcome, err));
    observation_set(ret_observation, tcp_answered(outcome) ? EFFECT_ABSENT : EFFECT_ACTIVE,
                    json_pack("{s:s}", "connect", tcp_outcome_name(outcome)),
                    "connection to node %s from %s at %s: %s", loss.node, context->node,
                    loss.address, tcp_outcome_name(outcome));
    return STATUS_OK;
}

enum status power_off_witness(const struct fault_context *context, const json_t *record,
                              struct observation *ret_observation, struct error *err)
{
    if (strcmp(json_text(record, "node", ""), context->node) != 0)
        return power_off_observe(context, record, ret_observation, err);
    observation_set(ret_observation, EFFECT_ABSENT, NULL,
                    "node %s is running: its own agent answered", context->node);
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
/* Rules about the topology, the control connections and the agents. */
#include <inttypes.h>
#include <string.h>

#include "faults/allow_list.h"
#include "lib/base/version.h"
#include "lib/rpc/tls.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/promise.h"
#include "orchestrator/base/hint.h"
#include "topologies/file/topology_policy.h"

/* ---- the topology ---- */

static void no_client(const struct audit *audit)
{
    if (topology_first(audit->topology, ROLE_CLIENT) == NULL)
        audit_found(audit, "the topology has no node with the role client to run the workload");
}

static void no_fence(const struct audit *audit)
{
    if (strcmp(audit->topology->ha.fence, "none") == 0 && !audit->facts->ha->driver->uses_dcs)
        audit_found(audit,
                    "the topology declares no fencing method, so a former primary is not fenced");
}

static void weak_promise(const struct audit *audit)
{
    if (!promise_needs_standby(audit->topology->promise.durability))
        audit_found(audit,
                    "a failover may lose the last acknowledged commits, as with asynchronous "
                    "replication (promise.durability is %s)",
                    audit->topology->promise.durability);
}

static void archive_zone(const struct audit *audit)
{
    const char *zone = audit->topology->archive.zone;

    for (size_t i = 0; zone != NULL && i < audit->topology->node_count; i++) {
        const struct topology_node *node = &audit->topology->nodes[i];

        if ((node->roles & ROLE_DATABASE) != 0 && node->zone != NULL &&
            strcmp(node->zone, zone) == 0)
            audit_found_with(audit, node, NULL,
                             "the archive is in the same zone (%s) as this node, so one failure "
                             "may destroy both",
                             zone);
    }
}

static void routing(const struct audit *audit)
{
    const struct ha_driver *driver = audit->facts->ha->driver;

    if (!ha_may(driver, HA_ROUTE) && audit->topology->endpoint.managed)
        audit_found(audit,
                    "the topology leaves endpoint routing to Ordeal, but with HA manager '%s' "
                    "Ordeal does not route connections",
                    driver->name);
}

/* ---- certificates ---- */

static const char *owner_of_certificate(const struct audit *audit)
{
    return audit->node != NULL              ? "the agent's"
           : audit->rule->source == FACT_CA ? "the CA's"
                                            : "the orchestrator's";
}

static void tell_expiring(const struct audit *audit, int64_t days)
{
    if (days >= 0 && days < PKI_RENEW_DAYS)
        audit_found(audit, "%s certificate expires within %" PRId64 " day%s",
                    owner_of_certificate(audit), days + 1, days == 0 ? "" : "s");
}

static void expiring(const struct audit *audit)
{
    tell_expiring(audit, audit->fact->number);
}

static void expired(const struct audit *audit)
{
    if (audit->fact->number < 0)
        audit_found(audit, "%s certificate has expired", owner_of_certificate(audit));
}

static const struct hello_reply *hello_of(const struct audit *audit)
{
    return REPLY_OF(audit->facts->arena, hello, audit->fact->json);
}

/* An agent whose certificate has expired is unreachable, with that reason. */
static void agent_expiring(const struct audit *audit)
{
    struct opt_int days = hello_of(audit)->certificate_days;

    if (days.known)
        tell_expiring(audit, days.value);
    else
        audit_unchecked(audit, "this version of the agent does not report it");
}

/* ---- agents ---- */

static void agent_version(const struct audit *audit)
{
    const char *version = hello_of(audit)->version;

    if (strcmp(version, ordeal_version) != 0)
        audit_found(audit, "the agent has version %s, and the orchestrator %s", version,
                    ordeal_version);
}

/* Agents of earlier releases know no list, and do not report their policy. */
static void no_allow_list(const struct audit *audit)
{
    const struct hello_policy *policy = hello_of(audit)->policy;

    if (policy == NULL || (policy->error == NULL && policy->allow.json == NULL))
        audit_found(audit, "the orchestrator's key is root on this node");
}

/* No entry would help a database node that is not a target; `not-permitted` reports that. */
static void not_listed(const struct audit *audit)
{
    struct arena *arena = audit->facts->arena;
    const struct hello_policy *policy = hello_of(audit)->policy;

    if (policy == NULL || policy->allow.json == NULL ||
        ((audit->node->roles & ROLE_DATABASE) != 0 && !policy->target))
        return;
    const json_t *missing =
        topology_unlisted(arena, audit->topology, audit->node, policy->allow.json);
    if (json_array_size(missing) == 0)
        return;
    missing = topology_unlisted_listings(arena, audit->topology, audit->node, policy->allow.json);
    size_t count = json_array_size(missing);
    audit_found_lines(audit, allow_list_lines(arena, missing), "the policy %s does not list %s%s",
                      policy->path != NULL ? policy->path : "?",
                      allow_entry_name(arena, values_at((struct values){missing}, 0).json),
                      count > 1 ? arena_printf(arena, " and %zu more", count - 1) : "");
}

static void run_in_progress(const struct audit *audit)
{
    const char *run = REPLY_OF(audit->facts->arena, fault_list, audit->fact->json)->run;

    if (run != NULL)
        audit_found(audit, "run %s is in progress", run);
}

static void open_faults(const struct audit *audit)
{
    const struct fault_list_reply *list =
        REPLY_OF(audit->facts->arena, fault_list, audit->fact->json);

    EACH (fault, list->faults)
        audit_found(audit, "fault %s (%s) of run %s has not been undone%s%s", fault->fault,
                    fault->uid, fault->run, fault->text != NULL ? ": " : "",
                    fault->text != NULL ? fault->text : "");
}

static const char no_connection[] = "Agents and orchestrator accept only valid certificates.";
static const char renew[] = "Run `ordeal deploy`, which renews the certificates.";

const struct audit_rule cluster_rules[] = {
    {.id = "no-client",
     .when = "No node has the role client.",
     .source = FACT_TOPOLOGY,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Verdicts rest on what the workload's clients record.",
     .fix = "Give a node outside the cluster the role client.",
     .check = no_client},
    {.id = "no-fence",
     .when = "ha.fence is none, and the HA manager has no DCS.",
     .source = FACT_TOPOLOGY,
     .risk = RISK_DATA,
     .preflight = true,
     .why = "After a failover, two primaries may accept writes.",
     .fix = "Set ha.fence in the topology, unless the HA manager fences by itself.",
     .check = no_fence},
    {.id = "promise",
     .when = "The promised durability is local or none.",
     .source = FACT_TOPOLOGY,
     .risk = RISK_DATA,
     .why = "A run reports such a loss, but fails for it only with an rpo limit or in a "
            "certification.",
     .fix = "If no commit may be lost, replicate synchronously and raise promise.durability.",
     .check = weak_promise},
    {.id = "archive-zone",
     .when = "The archive shares a zone with a database node.",
     .source = FACT_TOPOLOGY,
     .risk = RISK_DATA,
     .preflight = true,
     .why = "The archive is needed most when a zone is lost.",
     .fix = "Keep the archive in another zone.",
     .check = archive_zone},
    {.id = "routing",
     .when = "Ordeal is to route clients, but does not perform the failover.",
     .source = FACT_TOPOLOGY,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Nothing would lead the clients to a new primary.",
     .fix = "Set `routing: hosts` in the topology, or use `ha: manual`.",
     .check = routing},
    {.id = "connect",
     .when = "The orchestrator's certificates or an address cannot be used.",
     .access = WITH_EITHER,
     .source = FACT_CONNECTION,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .of_failure = true,
     .why = "A run needs a control connection to every node.",
     .fix = "Check the topology's control section. `ordeal deploy` creates the certificates.",
     .check = audit_failure},
    {.id = "ca-expired",
     .when = "The CA's certificate has expired.",
     .source = FACT_CA,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .why = no_connection,
     .fix = renew,
     .check = expired},
    {.id = "ca-expiring",
     .when = "The CA's certificate expires within 30 days.",
     .source = FACT_CA,
     .why = no_connection,
     .fix = renew,
     .check = expiring},
    {.id = "certificate-expired",
     .when = "The orchestrator's certificate has expired.",
     .source = FACT_CERTIFICATE,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .why = no_connection,
     .fix = renew,
     .check = expired},
    {.id = "certificate-expiring",
     .when = "The orchestrator's certificate expires within 30 days.",
     .source = FACT_CERTIFICATE,
     .why = no_connection,
     .fix = renew,
     .check = expiring},
    {.id = "agent-certificate-expiring",
     .when = "An agent's certificate expires within 30 days.",
     .source = FACT_GREETING,
     .why = no_connection,
     .fix = renew,
     .check = agent_expiring},
    {.id = "unreachable",
     .when = "An agent does not answer or is of another release, or its certificate is invalid or "
             "has expired.",
     .access = WITH_EITHER,
     .source = FACT_FAULTS,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .of_failure = true,
     .why = "A run needs the agent of every node.",
     .fix = "Check that ordeald is running on the node, or run `ordeal deploy`.",
     .check = audit_failure},
    {.id = "agent-version",
     .when = "An agent is of the orchestrator's release, but of another commit.",
     .access = WITH_EITHER,
     .source = FACT_GREETING,
     .why = "The two may know different faults, parameters and requests.",
     .fix = "Run `ordeal deploy`, which installs the orchestrator's version.",
     .check = agent_version},
    {.id = "no-allow-list",
     .when = "The policy has no list of commands: the orchestrator's key is root.",
     .source = FACT_GREETING,
     .why = "Without the list `allow` in its policy, an agent runs any command and reads any file.",
     .fix =
         "Add the list that `ordeal deploy` prints, or `allow: []` and ask `ordeal doctor` again.",
     .check = no_allow_list},
    {.id = "not-listed",
     .when = "The policy's list lacks entries that the topology needs; deploy adds them.",
     .source = FACT_GREETING,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "The agent runs only the commands and reads only the files that its policy lists.",
     .fix = "Run `ordeal deploy`, which offers to add the missing lines, or add them below "
            "`allow:` in that file.",
     .check = not_listed},
    {.id = "run-in-progress",
     .when = "A run is using the node.",
     .source = FACT_FAULTS,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .why = "An agent serves one run at a time.",
     .fix = "Wait until that run has ended.",
     .check = run_in_progress},
    {.id = "open-fault",
     .when = "A fault has not been undone.",
     .source = FACT_FAULTS,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .preflight = true,
     .why = "Its effect would be attributed to the next run.",
     .fix = "Run `ordeal recover` to undo it. " HINT_GIVE_UP,
     .check = open_faults},
    /* The preflight asks the same together with the scenario's faults. */
    {.id = "not-permitted",
     .when = "The node's policy or emergency stop forbids runs, or the client cannot start the "
             "topology's load.",
     .source = FACT_CONSENT,
     .severity = AUDIT_REFUSAL,
     .of_runs = true,
     .of_failure = true,
     .why = "Every node must accept a run.",
     .fix = "Check the node's policy and its emergency stop.",
     .check = audit_failure},
    {0},
};

/* SPDX-License-Identifier: MIT */
/* Rules about the HA manager, its DCS and the health of the members. */
#include "faults/manager.h"
#include "lib/base/owned.h"
#include "lib/protocol/kept_copy.h"
#include "orchestrator/audit/audit.h"
#include "orchestrator/audit/promise.h"
#include "orchestrator/base/hint.h"

static double seconds(int64_t ms)
{
    return (double) ms / 1000;
}

static bool uses_dcs(const struct facts *facts)
{
    return facts->ha->driver->uses_dcs;
}

static bool can_use_watchdog(const struct facts *facts)
{
    return node_manager_find(facts->ha->driver->process)->watchdog != NULL;
}

static bool promises_failover(const struct facts *facts)
{
    return facts->topology->promise.failover_ms > 0;
}

/* ---- the manager's settings ---- */

/* If the primary's setting shows the same cause, the rule sync-set reports it. */
static void durability(const struct audit *audit)
{
    const struct facts *facts = audit->facts;
    const struct postgres_preflight_reply *primary = facts_preflight(facts, facts->state.primary);

    if (facts->ha->settings.durability_advice != NULL &&
        (primary == NULL || primary->settings.synchronous_standby_names[0] != '\0'))
        audit_found(audit, "%s", facts->ha->settings.durability_advice);
}

static void overrides(const struct audit *audit)
{
    if (audit->facts->ha->settings.overridden != NULL)
        audit_found(audit, "%s", audit->facts->ha->settings.overridden);
}

static void restart_timeout(const struct audit *audit)
{
    if (audit->facts->ha->settings.restart_advice != NULL)
        audit_found(audit, "%s", audit->facts->ha->settings.restart_advice);
}

/* Of a lost primary node. Without a prediction, only the time to detect the failure is known. */
static struct ha_window failover_window(const struct ha *ha)
{
    struct ha_window window = {0};

    if (ha->driver->predict == NULL || !ha->driver->predict(ha, FAILURE_NODE, &window))
        window.min_ms = ha->topology->ha.detect_ms;
    return window;
}

static const char *phases_text(struct arena *arena, const struct ha_window *window)
{
    OWNED_BUFFER struct buffer text = BUFFER(512);

    for (size_t i = 0; i < window->count; i++)
        buffer_printf(&text, "%s%s %g s", i == 0 ? " (longest phases: " : ", ",
                      window->phases[i].name, seconds(window->phases[i].max_ms));
    return arena_printf(arena, "%s%s", buffer_text(&text), window->count > 0 ? ")" : "");
}

static void failover_impossible(const struct audit *audit)
{
    const struct ha *ha = audit->facts->ha;
    const struct ha_window window = failover_window(ha);
    int64_t promise_ms = audit->topology->promise.failover_ms;

    if (window.min_ms <= promise_ms)
        return;
    if (ha->settings.failover_advice != NULL)
        audit_found(audit, "%s; no failover takes less than %g s%s", ha->settings.failover_advice,
                    seconds(window.min_ms), phases_text(audit->facts->arena, &window));
    else
        audit_found(audit, "a failure is detected after %g s (ha.detect), but the promise is %g s",
                    seconds(window.min_ms), seconds(promise_ms));
}

static void failover_slow(const struct audit *audit)
{
    const struct topology *topology = audit->topology;
    const struct ha *ha = audit->facts->ha;
    const struct ha_window window = failover_window(ha);

    if (window.min_ms > topology->promise.failover_ms)
        return;
    if (ha->settings.failover_advice != NULL)
        audit_found(audit, "%s%s", ha->settings.failover_advice,
                    phases_text(audit->facts->arena, &window));
    else if (topology->endpoint.address != NULL && topology->endpoint.check_interval_ms == 0)
        audit_unchecked(audit, "the topology does not give the health check interval of the "
                               "endpoint, which adds to the failover time");
}

static void no_watchdog(const struct audit *audit)
{
    const struct ha *ha = audit->facts->ha;

    if (!ha->settings.watchdog_known)
        audit_unchecked(audit, "the HA manager is not ready");
    else if (ha->settings.watchdog_ms == 0)
        audit_found(
            audit, "%s has no watchdog open on the primary%s", ha->driver->whose,
            promise_needs_standby(audit->topology->promise.durability)
                ? ""
                : ", and commits need no standby: a primary that resumes after a hang acknowledges "
                  "writes beside its successor, which fails primary-freeze. Either a watchdog or "
                  "synchronous replication prevents that");
}

/* ---- the DCS ---- */

static void dcs_members(const struct audit *audit)
{
    size_t count = topology_dcs_members(audit->topology);

    if (count == 0)
        audit_unchecked(audit, "the topology has no node with the role dcs and no ha.dcs");
    else if (count == 1)
        audit_found(audit, "the topology lists a single DCS member");
    else if (count % 2 == 0)
        audit_found(audit,
                    "the topology lists %zu DCS members, which survive no more failures than %zu",
                    count, count - 1);
}

/* ---- the members ---- */

static void paused(const struct audit *audit)
{
    if (audit->fact->state == FACT_FAILED)
        audit_found_with(
            audit, NULL,
            "paused-script must exit with 0 if the HA manager is paused, and with 1 if it is not.",
            "could not determine whether the HA manager is paused: %s", audit->fact->problem);
    else if (audit->fact->number != 0)
        audit_found(audit, "the HA manager is paused");
}

/* A member whose agent does not answer makes the cluster unhealthy, whatever PostgreSQL does. */
static void postgres_down(const struct audit *audit)
{
    const struct ha_state *state = &audit->facts->state;

    for (size_t i = 0; i < state->count; i++) {
        const struct ha_member *member = &state->members[i];

        if (member->reachable && !member->running)
            audit_found_with(
                audit, member->node,
                member->server.warm_standby
                    ? "Set hot_standby = on there, or leave the node out of the topology."
                    : NULL,
                "%s",
                member->problem != NULL ? member->problem
                                        : "PostgreSQL does not accept connections");
    }
}

static void unhealthy(const struct audit *audit)
{
    struct error why = {0};

    if (!ha_healthy(&audit->facts->state, &why))
        audit_found(audit, "%s%s", why.message,
                    audit->facts->logged_cause != NULL ? audit->facts->logged_cause : "");
}

static void kept_copy(const struct audit *audit)
{
    const struct ha_state *state = &audit->facts->state;

    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].server.kept_copy != NULL)
            audit_found_with(
                audit, state->members[i].node, NULL, "%s",
                kept_copy_text(audit->facts->arena, state->members[i].server.kept_copy));
}

static const char change_either[] =
    "Change the HA manager's settings as `ordeal doctor` advises, or the promise in the topology.";

const struct audit_rule manager_rules[] = {
    {.id = "manager",
     .when = "Patroni is paused, does not answer, has other members than the topology, or has a "
             "switchover scheduled.",
     .source = FACT_MANAGER,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .of_failure = true,
     .why = "The HA manager must be ready to fail over on every member.",
     .fix = "Check the HA manager and the topology's ha section.",
     .check = audit_failure},
    {.id = "manager-durability",
     .when = "synchronous_mode is off, or not strict although the promise is quorum; unless "
             "sync-set reports it.",
     .source = FACT_MANAGER_SETTINGS,
     .severity = AUDIT_ERROR,
     .preflight = true,
     .why = "A commit that only the primary has is lost with the primary.",
     .fix = change_either,
     .check = durability},
    {.id = "failover-impossible",
     .when = "The shortest predicted failover, or ha.detect, exceeds promise.failover.",
     .source = FACT_MANAGER_SETTINGS,
     .severity = AUDIT_ERROR,
     .why = "Every run that takes the primary's node away will fail.",
     .fix = change_either,
     .check = failover_impossible,
     .applies = promises_failover},
    {.id = "failover-slow",
     .when = "The longest predicted failover exceeds promise.failover.",
     .source = FACT_MANAGER_SETTINGS,
     .risk = RISK_PROMISE,
     .why = "Whether a failover is in time depends on the moment of the failure.",
     .fix = change_either,
     .check = failover_slow,
     .applies = promises_failover},
    {.id = "restart-timeout",
     .when = "A failover that waits for primary_start_timeout (by default 300 s) would exceed "
             "promise.failover.",
     .source = FACT_MANAGER_SETTINGS,
     .risk = RISK_PROMISE,
     .why = "No standby is promoted while the HA manager waits for the primary to start.",
     .fix = change_either,
     .check = restart_timeout,
     .applies = promises_failover},
    {.id = "manager-overrides",
     .when = "Patroni uses another ttl, loop_wait or retry_timeout than its configuration has, "
             "such as 20 for ttl: 10.",
     .source = FACT_MANAGER_SETTINGS,
     .why = "The configuration shows other timeouts than a failover takes, and only the HA "
            "manager's log says so.",
     .fix = "Keep ttl >= 20, retry_timeout >= 3, and loop_wait + 2 * retry_timeout <= ttl.",
     .check = overrides,
     .applies = uses_dcs},
    {.id = "no-watchdog",
     .when = "Patroni has no watchdog open on the primary; with asynchronous replication, "
             "primary-freeze then finds two writers.",
     .source = FACT_MANAGER_SETTINGS,
     .risk = RISK_SPLIT_BRAIN,
     .why = "If the HA manager hangs, the primary keeps running while a standby is promoted.",
     .fix = "Load a watchdog driver (`modprobe softdog`), and let the HA manager's user write to "
            "/dev/watchdog. It is used unless watchdog.mode is off.",
     .check = no_watchdog,
     .applies = can_use_watchdog},
    {.id = "dcs-members",
     .when = "The topology lists one DCS member, or an even number.",
     .source = FACT_TOPOLOGY,
     .risk = RISK_OUTAGE,
     .why = "The primary is demoted when the DCS has no majority.",
     .fix = "Run three or five DCS members, and list all of them in the topology.",
     .check = dcs_members,
     .applies = uses_dcs},
    {.id = "paused",
     .when = "ha.paused-script reports a pause, or fails.",
     .source = FACT_PAUSE,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .of_failure = true,
     .why = "A paused HA manager does not fail over.",
     .fix = "Resume the HA manager.",
     .check = paused},
    {.id = "postgres-down",
     .when = "PostgreSQL is down, or the agent cannot log in.",
     .source = FACT_MEMBERS,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .why = "The agent must be able to log in to PostgreSQL on every database node.",
     .fix = HINT_MEMBER_DOWN,
     .check = postgres_down},
    {.id = "unhealthy",
     .when = "There is not one primary from which all standbys stream.",
     .access = WITH_EITHER,
     .source = FACT_MEMBERS,
     .severity = AUDIT_REFUSAL,
     .preflight = true,
     .why = "The effect of a fault could not be told from what was already wrong.",
     .fix = "Repair the cluster first. A run needs a healthy cluster to give a meaningful result.",
     .check = unhealthy},
    {.id = "kept-copy",
     .when = "A member has a copy of the data from before an erase.",
     .source = FACT_MEMBERS,
     .why = "The copy takes space, and a scenario that erases all members is refused meanwhile.",
     .fix = "When you have checked your data, run `ordeal recover --discard-copy`.",
     .check = kept_copy},
    {0},
};

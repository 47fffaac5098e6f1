/* SPDX-License-Identifier: MIT */
/* Rules about the hosts: clocks, and their answers to node.facts. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "lib/os/unit.h"
#include "orchestrator/audit/audit.h"

/* etcd warns of the same offset. */
#define OFFSET_MAX_NS NS_PER_SECOND

/* ---- clocks ---- */

static bool has_clock(const struct node_facts *node)
{
    return node->clock.known && node->clock.error_ns <= OFFSET_MAX_NS / 4;
}

static const char *why_no_clock(const struct node_facts *node)
{
    if (node->clock.known)
        return "the agent answers too slowly to compare clocks";
    return node->no_session != NULL ? node->no_session : "the agent did not report its clock";
}

static void compare_clocks(const struct audit *audit, const struct node_facts *first,
                           const struct node_facts *last)
{
    int64_t offset_ns = first->clock.offset_ns - last->clock.offset_ns;

    if (offset_ns - first->clock.error_ns - last->clock.error_ns > OFFSET_MAX_NS)
        audit_found(audit, "the clock of %s is %.1f s ahead of the clock of %s", first->node->name,
                    (double) offset_ns / (double) NS_PER_SECOND, last->node->name);
}

static void clock_offset(const struct audit *audit)
{
    const struct node_facts *first = NULL, *last = NULL;

    for (size_t i = 0; i < audit->topology->node_count; i++) {
        const struct node_facts *node = &audit->facts->nodes[i];
        struct audit of_node = *audit;

        of_node.node = node->node;
        if (!has_clock(node)) {
            audit_unchecked(&of_node, "%s", why_no_clock(node));
            continue;
        }
        if (first == NULL || node->clock.offset_ns > first->clock.offset_ns)
            first = node;
        if (last == NULL || node->clock.offset_ns < last->clock.offset_ns)
            last = node;
    }
    if (first != NULL && last != NULL)
        compare_clocks(audit, first, last);
}

/* ---- storage ---- */

static bool has_option(const char *options, const char *option)
{
    size_t length = strlen(option);

    for (const char *at = strstr(options, option); at != NULL; at = strstr(at + 1, option))
        if ((at == options || at[-1] == ',') && (at[length] == '\0' || at[length] == ','))
            return true;
    return false;
}

static const char *option_without_flushes(const json_t *mount)
{
    const char *options = json_text(mount, "options", "");

    return has_option(options, "nobarrier")   ? "nobarrier"
           : has_option(options, "barrier=0") ? "barrier=0"
                                              : NULL;
}

static void check_drive(const struct audit *audit, const json_t *mount, const json_t *drive)
{
    const char *name = json_text(drive, "name", "?"), *point = json_text(mount, "point", "?");
    const char *option = option_without_flushes(mount);
    const char *queue = json_text(drive, "write_through", NULL);

    if (!json_flag(drive, "volatile_cache", false))
        return;
    if (option != NULL)
        audit_found_with(audit, NULL, "Remove that mount option, also from /etc/fstab.",
                         "%s has a volatile write cache, and %s is mounted with %s", name, point,
                         option);
    if (queue != NULL)
        audit_found_with(audit, NULL,
                         arena_printf(audit->facts->arena,
                                      "Write `write back` to /sys/block/%s/queue/write_cache, and "
                                      "remove the udev rule or script that changes it.",
                                      queue),
                         "%s, which holds %s, has a volatile write cache, but the kernel treats %s "
                         "as write through",
                         name, point, queue);
}

static void write_cache(const struct audit *audit)
{
    const json_t *mounts = json_object_get(audit->fact->json, "mounts");

    for (size_t i = 0; i < json_array_size(mounts); i++) {
        const json_t *mount = json_array_get(mounts, i), *drives = json_object_get(mount, "drives");
        const char *unknown = json_text(mount, "unknown", NULL);

        if (unknown != NULL)
            audit_unchecked(audit, "%s", unknown);
        for (size_t j = 0; j < json_array_size(drives); j++)
            check_drive(audit, mount, json_array_get(drives, j));
    }
}

static void dcs_volume(const struct audit *audit)
{
    const json_t *dcs = json_object_get(audit->fact->json, "dcs");
    const unsigned both = ROLE_DATABASE | ROLE_DCS;

    if (json_text(dcs, "shared_mount", NULL) != NULL)
        audit_found(audit, "%s keeps its data on %s, the file system of PostgreSQL's data or WAL",
                    json_text(dcs, "program", "the DCS"), json_text(dcs, "shared_mount", ""));
    else if (!json_is_object(dcs) && (audit->node->roles & both) == both)
        audit_unchecked(audit, "the agent found no data files of etcd, Consul or ZooKeeper");
}

static bool uses_dcs(const struct facts *facts)
{
    return facts->ha->driver->uses_dcs;
}

/* ---- the agent ---- */

static void agent_at_boot(const struct audit *audit)
{
    const json_t *boot = json_object_get(audit->fact->json, "boot");
    const json_t *starts = json_object_get(boot, "starts");
    const char *reason = json_text(boot, "reason", "the agent did not report it");

    if (json_is_false(starts))
        audit_found(audit, "the agent will not start after a reboot: %s", reason);
    else if (!json_is_true(starts))
        audit_unchecked(audit, "%s", reason);
}

/* ---- systemd ---- */

static const char *consequence_of(struct arena *arena, const json_t *unit)
{
    const char *advice = json_text(unit, "advice", ""), *program = json_text(unit, "program", "?");
    const char *killed =
        arena_printf(arena, "stays down after %s is killed (Restart=%s)%s", program,
                     json_text(unit, "restart", "?"),
                     json_flag(unit, "has_postgres", false) &&
                             strcmp(json_text(unit, "kill_mode", ""), "process") == 0
                         ? ", while PostgreSQL runs on (KillMode=process)"
                         : "");
    const char *oom =
        arena_printf(arena, "is stopped by an OOM kill of any of its processes (OOMPolicy=%s)",
                     json_text(unit, "oom_policy", "?"));

    if (strstr(advice, "OOMPolicy=") == NULL)
        return killed;
    return strstr(advice, "Restart=") == NULL ? oom
                                              : arena_printf(arena, "%s, and %s", oom, killed);
}

static void systemd_unit(const struct audit *audit)
{
    const json_t *units = json_object_get(audit->fact->json, "units");
    struct arena *arena = audit->facts->arena;

    if (units == NULL || json_is_null(units))
        audit_unchecked(audit, "the agent did not report the units");
    for (size_t i = 0; i < json_array_size(units); i++) {
        const json_t *unit = json_array_get(units, i);
        const char *name = json_text(unit, "name", "?"), *advice = json_text(unit, "advice", "");

        if (advice[0] != '\0')
            audit_found_with(audit, NULL,
                             arena_printf(arena,
                                          "Add this to " UNIT_DROP_IN
                                          ", and run `systemctl daemon-reload`:\n[Service]\n%.*s",
                                          name, (int) strlen(advice) - 1, advice),
                             "%s %s", name, consequence_of(arena, unit));
    }
}

const struct audit_rule host_rules[] = {
    {.id = "clock-offset",
     .source = FACT_CLOCKS,
     .why = "Logs of different nodes cannot be compared, and recovery to a point in time is off.",
     .fix = "Synchronize the clocks with NTP, such as chrony.",
     .check = clock_offset},
    {.id = "write-cache",
     .source = FACT_HOST,
     .severity = AUDIT_ERROR,
     .why = "fsync does not flush the cache, so a power loss destroys acknowledged commits.",
     .fix = "Let the kernel flush the drive's cache.",
     .check = write_cache},
    {.id = "dcs-volume",
     .source = FACT_HOST,
     .risk = RISK_OUTAGE,
     .why = "A full or slow data volume takes a DCS member down together with PostgreSQL.",
     .fix = "Move the DCS's data directory to a volume of its own.",
     .check = dcs_volume,
     .applies = uses_dcs},
    {.id = "systemd-unit",
     .source = FACT_HOST,
     .risk = RISK_OUTAGE,
     .why = "One killed process takes a member down, or leaves a primary without its HA manager.",
     .fix = "Add Restart=on-failure and OOMPolicy=continue to the unit.",
     .check = systemd_unit},
    {.id = "agent-at-boot",
     .source = FACT_HOST,
     .why = "A run that reboots the node or cuts its power cannot finish.",
     .fix = "Enable the agent's systemd unit. Without systemd, install cron and run "
            "`ordeal deploy`, or start the agent from the host's init system.",
     .check = agent_at_boot},
    {0},
};

/* SPDX-License-Identifier: MIT */
/* Rules about the hosts: clocks, and their answers to node.facts. */
#include <string.h>

#include "lib/base/clock.h"
#include "lib/os/unit.h"
#include "orchestrator/analysis/samples/drive_health.h"
#include "orchestrator/audit/audit.h"

/* etcd warns of the same offset. */
static constexpr int64_t OFFSET_MAX_NS = NS_PER_SECOND;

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

static const struct node_facts_reply *host_of(const struct audit *audit)
{
    return REPLY_OF(audit->facts->arena, node_facts, audit->fact->json);
}

static bool has_option(const char *options, const char *option)
{
    size_t length = strlen(option);

    for (const char *at = strstr(options, option); at != NULL; at = strstr(at + 1, option))
        if ((at == options || at[-1] == ',') && (at[length] == '\0' || at[length] == ','))
            return true;
    return false;
}

static void check_drive(const struct audit *audit, const struct host_mount *mount,
                        const struct host_drive *drive)
{
    const char *name = drive->name, *point = mount->point, *queue = drive->write_through;
    const char *option = has_option(mount->options, "nobarrier")   ? "nobarrier"
                         : has_option(mount->options, "barrier=0") ? "barrier=0"
                                                                   : NULL;

    if (!drive->volatile_cache)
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
    const struct node_facts_reply *host = host_of(audit);

    EACH (mount, host->mounts) {
        if (mount->unknown != NULL)
            audit_unchecked(audit, "%s", mount->unknown);
        EACH (drive, mount->drives)
            check_drive(audit, mount, drive);
    }
}

static void drive_health(const struct audit *audit)
{
    const struct node_facts_reply *host = host_of(audit);

    if (host->health == NULL)
        return;
    const struct drive_findings findings = drive_health_now(audit->facts->arena, host->health);
    EACH (finding, findings)
        (finding->checked ? audit_found : audit_unchecked)(audit, "%s", finding->text);
}

static void dcs_volume(const struct audit *audit)
{
    const struct host_dcs *dcs = host_of(audit)->dcs;
    const unsigned both = ROLE_DATABASE | ROLE_DCS;

    if (dcs != NULL && dcs->shared_mount != NULL)
        audit_found(audit, "%s keeps its data on %s, the file system of PostgreSQL's data or WAL",
                    dcs->program, dcs->shared_mount);
    else if (dcs == NULL && (audit->node->roles & both) == both)
        audit_unchecked(audit, "the agent found no data files of etcd, Consul or ZooKeeper");
}

static bool uses_dcs(const struct facts *facts)
{
    return facts->ha->driver->uses_dcs;
}

/* ---- the agent ---- */

static void agent_at_boot(const struct audit *audit)
{
    const struct node_facts_reply *host = host_of(audit);

    if (!values_real(host->source, "boot.starts").known) /* the struct has false for null */
        audit_unchecked(audit, "%s", host->boot.reason);
    else if (!host->boot.starts)
        audit_found(audit, "the agent will not start after a reboot: %s", host->boot.reason);
}

/* ---- systemd ---- */

static const char *consequence_of(struct arena *arena, const struct host_unit *unit)
{
    const char *killed = arena_printf(arena, "stays down after %s is killed (Restart=%s)%s",
                                      unit->program, unit->restart,
                                      unit->has_postgres && strcmp(unit->kill_mode, "process") == 0
                                          ? ", while PostgreSQL runs on (KillMode=process)"
                                          : "");
    const char *oom =
        arena_printf(arena, "is stopped by an OOM kill of any of its processes (OOMPolicy=%s)",
                     unit->oom_policy);

    if (strstr(unit->advice, "OOMPolicy=") == NULL)
        return killed;
    return strstr(unit->advice, "Restart=") == NULL
               ? oom
               : arena_printf(arena, "%s, and %s", oom, killed);
}

static void systemd_unit(const struct audit *audit)
{
    const struct node_facts_reply *host = host_of(audit);
    struct arena *arena = audit->facts->arena;

    if (values_in(host->source, "units").json == NULL)
        audit_unchecked(audit, "the agent did not report the units");
    EACH (unit, host->units)
        if (unit->advice[0] != '\0')
            audit_found_with(audit, NULL,
                             arena_printf(arena,
                                          "Add this to " UNIT_DROP_IN
                                          ", and run `systemctl daemon-reload`:\n[Service]\n%.*s",
                                          unit->name, (int) strlen(unit->advice) - 1, unit->advice),
                             "%s %s", unit->name, consequence_of(arena, unit));
}

const struct audit_rule host_rules[] = {
    {.id = "clock-offset",
     .when = "The wall clocks of two nodes differ by more than 1 s.",
     .source = FACT_CLOCKS,
     .why = "Logs of different nodes cannot be compared, and recovery to a point in time is off.",
     .fix = "Synchronize the clocks with NTP, such as chrony.",
     .check = clock_offset},
    {.id = "write-cache",
     .when = "A drive below the data or WAL has a volatile cache, and nobarrier or a forced "
             "write-through keeps it from being flushed. ZFS and Btrfs are not checked.",
     .source = FACT_HOST,
     .severity = AUDIT_ERROR,
     .why = "fsync does not flush the cache, so a power loss destroys acknowledged commits.",
     .fix = "Let the kernel flush the drive's cache.",
     .check = write_cache},
    {.id = DRIVE_HEALTH_RULE,
     .when = "An NVMe drive or md array below the data or WAL is not healthy.",
     .source = FACT_HOST,
     .risk = RISK_DATA,
     .why = "A failing or hot drive stalls commits, and can lose the member's data.",
     .fix = "See `nvme smart-log`, `dmesg` and /proc/mdstat. Replace or cool the drive, or let the "
            "array finish its resync.",
     .check = drive_health},
    {.id = "dcs-volume",
     .when = "etcd, Consul or ZooKeeper has its data on the file system of the data or WAL.",
     .source = FACT_HOST,
     .risk = RISK_OUTAGE,
     .why = "A full or slow data volume takes a DCS member down together with PostgreSQL.",
     .fix = "Move the DCS's data directory to a volume of its own.",
     .check = dcs_volume,
     .applies = uses_dcs},
    {.id = "systemd-unit",
     .when = "A unit stays down after a kill, or stops after any OOM kill.",
     .source = FACT_HOST,
     .risk = RISK_OUTAGE,
     .why = "One killed process takes a member down, or leaves a primary without its HA manager.",
     .fix = "Add Restart=on-failure and OOMPolicy=continue to the unit.",
     .check = systemd_unit},
    {.id = "agent-at-boot",
     .when = "The agent's systemd unit is not enabled, its supervisor has no cron entry, or it "
             "runs in a login session.",
     .source = FACT_HOST,
     .why = "A run that reboots the node or cuts its power cannot finish.",
     .fix = "Enable the agent's systemd unit. Without systemd, install cron and run "
            "`ordeal deploy`, or start the agent from the host's init system.",
     .check = agent_at_boot},
    {0},
};

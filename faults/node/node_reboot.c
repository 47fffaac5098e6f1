/* SPDX-License-Identifier: MIT */
/*
 * node.reboot: a node restarts by itself, at once, and comes back.
 *
 * reboot(2) ends everything without asking anybody, and needs no power driver. In a container or a
 * node of the lab it restarts that PID namespace and nothing else. By sysrq not even the drivers
 * are asked, which only a machine can have done to it. The injector ends with the node, so that the
 * boot after it answers for the effect: it has another boot id.
 */
#include <errno.h>
#include <linux/capability.h>
#include <string.h>
#include <sys/reboot.h>
#include <sys/wait.h>

#include "faults/common/needs.h"
#include "faults/fault.h"
#include "faults/node/sysrq.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"

enum { ID_SHOWN = 8 };

PARAMS(DEFAULT(
    CHOICE, method, "reboot", .choices = "reboot|sysrq",
    .help =
        "reboot: drivers shut down their devices; sysrq: immediate reset without any shutdown"));

RECORD(REQUIRED(TEXT, node), REQUIRED(TEXT, method), REQUIRED(TEXT, boot_id),
       REQUIRED(NS, begun_ns));

static enum status check_boot_id(const struct undo_record *record, struct error *err)
{
    return strlen(record->boot_id) == BOOT_ID_SIZE - 1
               ? STATUS_OK
               : error_set(err, STATUS_INVALID, "record: no boot id");
}

/* Nodes that serve no database hold what a run needs: load, ledger, power. */
static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_FD int trigger = -1;

    TRY(needs_database(context, err));
    TRY(needs_root(err));
    if (choice_is(params->method, "sysrq"))
        return sysrq_open(context->sysrq, &trigger, err);
    return needs_capability(CAP_SYS_BOOT, "CAP_SYS_BOOT", err);
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    char boot_id[BOOT_ID_SIZE];

    TRY(supported(context, params, err));
    TRY(clock_boot_id(boot_id, err));
    *record = (struct undo_record){.node = context->node,
                                   .method = params->method,
                                   .boot_id = arena_strdup(context->arena, boot_id),
                                   .begun_ns = clock_boot_ns()};
    return STATUS_OK;
}

static int restart(void *)
{
    return reboot(RB_AUTOBOOT) == 0 ? 0 : errno;
}

/*
 * In a PID namespace the process that asks ends before the others do, and its end would be taken
 * for that of the injection: so it is a child, and we end with the node.
 */
static enum status restart_by_call(const struct fault_context *context, struct error *err)
{
    struct process child = {.pidfd = -1};
    int wait_status = 0;

    TRY(process_fork(restart, NULL, &child, err));
    TRY(process_reap(&child, context->deadline_ns, &wait_status, err));
    errno = WIFEXITED(wait_status) ? WEXITSTATUS(wait_status) : 0;
    return errno == 0 ? STATUS_OK : error_system(err, "could not reboot the node");
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    TRY(check_boot_id(record, err));
    KILL_POINT("inside-inject");
    if (choice_is(record->method, "sysrq")) {
        OWNED_FD int trigger = -1;
        TRY(sysrq_open(context->sysrq, &trigger, err));
        TRY(sysrq_restart(trigger, err));
    } else {
        TRY(restart_by_call(context, err));
    }
    sleep_ms(deadline_left_ms(context->deadline_ns)); /* for our own end */
    return error_set(err, STATUS_TIMEOUT,
                     "the kernel accepted the reboot request but did not reboot");
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const char *before = record->boot_id;
    char now[BOOT_ID_SIZE];

    TRY(check_boot_id(record, err));
    TRY(clock_boot_id(now, err));
    bool same = strcmp(before, now) == 0;
    observation_set(ret_observation, same ? EFFECT_ABSENT : EFFECT_ACTIVE,
                    json_pack("{s:s, s:s}", "boot_before", before, "boot_now", now),
                    same ? "node %s has not rebooted (boot ID %.*s)"
                         : "node %s has rebooted (previous boot ID %.*s)",
                    context->node, ID_SHOWN, before);
    return STATUS_OK;
}

const struct fault fault_node_reboot = {
    .abi = FAULT_ABI,
    .name = "node.reboot",
    .summary = "reboot a node immediately, without stopping its services",
    .executor = EXECUTE_NODE,
    .reboots = true,
    .reversible = false,
    .restores = "boot, then start and rejoin through the HA manager",
    .loses = "all sessions of the node, their transactions in flight, and writes that were not "
             "flushed to disk",
    .excludes = "node",
    FAULT_TABLES,
    .paths = PATHS_ALL,
    .manual = {.effect = "No file system is flushed, but devices stay powered. `method: sysrq` "
                         "stands in for a power switch. In a container or on a lab, only that PID "
                         "namespace restarts, and clients are notified at once.",
               .verified = "The node must come back with a new boot ID.",
               .requires = "An agent that starts at boot. sysrq needs CONFIG_MAGIC_SYSRQ, and is "
                           "refused in a container or on a lab.",
               .models = "a kernel panic, a watchdog's reset, rebooting the wrong host"},
    .example = {.target = "n3"},
    .destroys = DESTROYS_NODE,
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo_nothing,
    .failure = failure_of_node,
    .variants = FAULT_VARIANTS({"database", ""}),
};

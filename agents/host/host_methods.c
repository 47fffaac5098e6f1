/* SPDX-License-Identifier: MIT */
/* node.facts: what the audit needs to know of this host. The orchestrator judges it. */
#include <string.h>
#include <sys/utsname.h>

#include "agents/core/method.h"
#include "agents/host/host_facts.h"
#include "agents/host/host_units.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { FACTS_MS = 10000 };

/* The file systems of the data directory and of the WAL, which may be the same. */
static enum status find_mounts(struct arena *arena, const char *data, struct disk_mount mounts[2],
                               size_t *ret_count, struct error *err)
{
    enum status status = disk_find_mount(arena, data, &mounts[0], err);

    if (status == STATUS_OK)
        status = disk_find_mount(arena, arena_printf(arena, "%s/pg_wal", data), &mounts[1], err);
    if (status == STATUS_OK)
        *ret_count = strcmp(mounts[0].point, mounts[1].point) == 0 ? 1 : 2;
    return status;
}

/* "Linux 6.1.0-18-amd64 x86_64" */
static json_t *kernel_facts(struct arena *arena)
{
    struct utsname name;

    if (uname(&name) != 0)
        return json_null();
    return json_lossy_string(
        arena_printf(arena, "%s %s %s", name.sysname, name.release, name.machine));
}

static enum status node_facts(const struct method_call *call, json_t **ret_result,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct disk_mount mounts[2] = {0};
    size_t count = 0;
    enum status status = call->session->is_database
                             ? find_mounts(arena, call->session->database.data, mounts, &count, err)
                             : STATUS_OK;

    if (status != STATUS_OK)
        return status;
    json_t *facts = json_array();
    for (size_t i = 0; i < count; i++)
        json_array_append_new(facts, host_mount_facts("", &mounts[i]));
    *ret_result =
        json_pack("{s:o, s:o, s:o, s:o, s:o}", "units", host_unit_facts(call->session), "kernel",
                  kernel_facts(arena), "mounts", facts, "dcs", host_dcs_facts(mounts, count),
                  "boot", host_boot_facts("", call->state_folder, getpid()));
    return STATUS_OK;
}

const struct method host_methods[] = {
    {.name = "node.facts", .job = true, .timeout_ms = FACTS_MS, .call = node_facts},
    {.name = "node.connections", .job = true, .timeout_ms = FACTS_MS, .call = host_connections},
    {0},
};

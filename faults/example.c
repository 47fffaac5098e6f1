/* SPDX-License-Identifier: MIT */
#include "faults/example.h"

#include <inttypes.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/arena.h"
#include "lib/base/owned.h"

enum { SHORTEST_HOLD_MS = 1000 };

static const struct fault_need needs[] = {
    {NEEDS_NVME, "nvme", "a volume on an NVMe device"},
    {NEEDS_ARCHIVE, "archive", "a WAL archive"},
    {NEEDS_BUCKET, "bucket", "an archive in object storage"},
    {NEEDS_PATRONI, "patroni", "a cluster managed by Patroni"},
    {NEEDS_POWER_DRIVER, "power-driver", "a power driver"},
    {NEEDS_LOGICAL_SLOTS, "logical-slots", "a server that can create logical replication slots"},
    {NEEDS_MEMORY_CGROUP, "memory-cgroup", "PostgreSQL in its own memory cgroup"},
    {NEEDS_SESSION, "session", "a session that matches the parameters"},
    {NEEDS_CPU_LOAD, "cpu-load", "a workload that uses the CPU"},
    {NEEDS_CHANGED_PAGES, "changed-pages", "Ordeal's workload, or the table that a run has left"},
    {NEEDS_WRITE_LOAD, "write-load", "a write workload"},
    {NEEDS_DEVICE_MAPPER, "device-mapper", "a volume with a linear device-mapper layer"},
    {0},
};

const struct fault_need *fault_need_list(void)
{
    return needs;
}

const char *fault_destroys_name(enum fault_destroys destroys)
{
    static const char *const names[] = {
        [DESTROYS_NOTHING] = "nothing",     [DESTROYS_SESSIONS] = "sessions",
        [DESTROYS_PROCESSES] = "processes", [DESTROYS_SERVER] = "server",
        [DESTROYS_NODE] = "node",           [DESTROYS_DATA] = "data",
    };

    return names[destroys];
}

static const char *pairs_of(const struct fault *fault, enum example_variant variant)
{
    if (variant == EXAMPLE_SINGLE_SERVER && fault->tests.single_server != NULL)
        return fault->tests.single_server;
    if (variant == EXAMPLE_MINIMAL && fault->tests.minimal != NULL)
        return fault->tests.minimal;
    if (variant != EXAMPLE_DOCUMENTED && fault->tests.quick != NULL)
        return fault->tests.quick;
    return fault->example.with != NULL ? fault->example.with : "";
}

/* Returns a copy of the next KEY=VALUE and advances `*pairs`; NULL at the end. */
static char *next_pair(struct arena *arena, const char **pairs)
{
    const char *start = *pairs + strspn(*pairs, " ");
    size_t length = strcspn(start, " ");

    *pairs = start + length;
    return length == 0 ? NULL : arena_strndup(arena, start, length);
}

static enum status add_pair(const struct fault *fault, char *pair, const char *peer, json_t *params,
                            struct error *err)
{
    char *equals = strchr(pair, '=');
    json_t *value = NULL;

    if (equals == NULL)
        return error_set(err, STATUS_INVALID, "\"%s\" is not KEY=VALUE", pair);
    *equals = '\0';
    const struct param *param = param_find(fault->params, pair);
    if (param == NULL)
        return error_set(err, STATUS_INVALID, "unknown parameter \"%s\"", pair);
    const char *text = param->type == PARAM_NODES && peer != NULL ? peer : equals + 1;
    TRY(param_parse(param, text, &value, err));
    json_object_set_new(params, pair, value);
    return STATUS_OK;
}

enum status fault_parse_params(const struct fault *fault, const char *pairs,
                               struct example_nodes nodes, json_t **ret_params, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *params = json_object();

    if (fault->executor == EXECUTE_POWER)
        json_object_set_new(
            params, "node",
            json_string(nodes.powered != NULL ? nodes.powered : fault->example.target));
    for (char *pair; (pair = next_pair(arena, &pairs)) != NULL;)
        TRY(add_pair(fault, pair, nodes.peer, params, err));
    TRY(fault_validate(fault, params, err));
    *ret_params = json_incref(params);
    return STATUS_OK;
}

enum status fault_example_params(const struct fault *fault, enum example_variant variant,
                                 struct example_nodes nodes, json_t **ret_params, struct error *err)
{
    if (fault->example.target == NULL)
        return error_set(err, STATUS_INVALID, "fault %s has no example", fault->name);
    if (fault_parse_params(fault, pairs_of(fault, variant), nodes, ret_params, err) != STATUS_OK)
        return error_context(err, "example of %s", fault->name);
    return STATUS_OK;
}

static int64_t hold_of(const struct fault *fault, enum example_variant variant,
                       const json_t *params)
{
    int64_t settle_ms = fault_settle_ms(fault, params);

    if (variant == EXAMPLE_DOCUMENTED)
        return fault->example.hold_ms;
    return settle_ms > SHORTEST_HOLD_MS ? settle_ms : SHORTEST_HOLD_MS;
}

enum status fault_example_command(const struct fault *fault, enum example_variant variant,
                                  struct buffer *command, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *params = NULL;
    const char *pairs = pairs_of(fault, variant);

    TRY(fault_example_params(fault, variant, (struct example_nodes){0}, &params, err));
    buffer_printf(command, "inject %s --target %s", fault->name, fault->example.target);
    for (const char *pair; (pair = next_pair(arena, &pairs)) != NULL;)
        buffer_printf(command, " --with %s", pair);
    if (fault->holds) /* in whole seconds, rounded up */
        buffer_printf(command, " --for %" PRId64 "s",
                      (hold_of(fault, variant, params) + 999) / 1000);
    return STATUS_OK;
}

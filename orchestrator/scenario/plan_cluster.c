/* SPDX-License-Identifier: MIT */
/* The cluster that a plan is about: who is what, and who would do what to it. */
#include <string.h>

#include "orchestrator/scenario/plan.h"
#include "topologies/ha/role_text.h"
#include "topologies/node_mark.h"

static const char *role_of(const struct topology_node *node, const struct ha_state *state)
{
    for (size_t i = 0; i < state->count; i++)
        if (state->members[i].node == node)
            return role_text_of_member(&state->members[i]);
    return role_text_of_node(node);
}

static void write_argv(struct buffer *text, const char *const *argv)
{
    for (; *argv != NULL; argv++)
        buffer_printf(text, " %s", *argv);
}

static void write_service(const struct topology *topology, struct buffer *text)
{
    if (topology->database.start == NULL) {
        buffer_printf(text, "  service  pg_ctl of %s, as the owner of %s\n", topology->database.bin,
                      strstr(topology->database.data, NODE_MARK) != NULL
                          ? "each node's data directory"
                          : topology->database.data);
        return;
    }
    buffer_puts(text, "  service ");
    write_argv(text, topology->database.start);
    buffer_puts(text, ", stopped by");
    write_argv(text, topology->database.stop);
    buffer_puts(text, "\n");
}

/* The arguments of a prefix may be secret. */
static void write_archive(const struct topology *topology, struct buffer *text)
{
    const char *config = topology->archive.config;

    if (topology->archive.list_only)
        buffer_printf(text, "  archive  %s, only listed", topology->archive.listed_tool);
    else
        buffer_printf(text, "  archive  %s", topology->archive.tool);
    if (topology->archive.files != NULL)
        buffer_printf(text, " in %s", topology->archive.files);
    buffer_printf(text, ", configured by %s", config != NULL ? config : "its default file");
    if (topology->archive.prefix != NULL)
        buffer_printf(text, " and %s", topology->archive.prefix[0]);
    buffer_puts(text, "\n");
}

void plan_cluster(const struct topology *topology, const struct ha_state *state,
                  struct buffer *text)
{
    const struct ha_driver *driver = ha_find(topology->ha.manager);

    buffer_printf(text, "cluster %s (%s):", topology->name, topology->kind);
    for (size_t i = 0; i < topology->node_count; i++)
        buffer_printf(text, "%s %s %s %s", i == 0 ? "" : ",", topology->nodes[i].name,
                      topology->nodes[i].address, role_of(&topology->nodes[i], state));
    buffer_printf(text, "\n  HA manager %s: failover and recovery are handled by %s\n",
                  topology->ha.manager, driver != NULL ? driver->whose : "an unknown manager");
    if (driver == NULL || driver->process == NULL) {
        buffer_printf(text, "  fence    %s\n", topology->ha.fence);
        write_service(topology, text);
    }
    if (topology->endpoint.address != NULL)
        buffer_printf(text, "  endpoint %s port %d\n", topology->endpoint.address,
                      (int) topology->endpoint.port);
    if (topology->archive.tool != NULL || topology->archive.list_only)
        write_archive(topology, text);
    buffer_printf(text, "  power    %s\n\n",
                  topology_has_power(topology)
                      ? "by the topology's driver"
                      : "no driver, so faults that power off a node are not available");
}

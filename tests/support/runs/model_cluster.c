/* SPDX-License-Identifier: MIT */
#include "tests/support/runs/model_cluster.h"

#include "topologies/ha/quorum.h"

static const struct {
    const char *name;
    unsigned roles;
} plan[] = {{"n1", ROLE_DATABASE}, {"n2", ROLE_DATABASE}, {"n3", ROLE_DATABASE},
            {"c1", ROLE_CLIENT},   {"p1", ROLE_POWER},    {"lb", ROLE_PROXY},
            {"e1", ROLE_DCS},      {"e2", ROLE_DCS},      {"e3", ROLE_DCS}};

struct model_cluster *model_cluster_new(struct arena *arena, const char *manager,
                                        const char *sync_set)
{
    struct model_cluster *model = arena_alloc(arena, sizeof *model);
    const struct ha_driver *driver = ha_find(manager);
    struct quorum_set set = {0};
    bool named = quorum_parse(arena, sync_set, &set, NULL) == STATUS_OK;

    model->topology =
        (struct topology){.name = "model",
                          .promise = {set.k > 0 ? "quorum" : "local", 30000},
                          .ha = {.manager = manager, .detect_ms = 1000, .dcs_port = 2379},
                          .database.port = 5432,
                          .endpoint = {.address = driver->uses_dcs ? "lb" : NULL, .port = 5000},
                          .node_count = driver->uses_dcs ? 9 : 5,
                          .nodes = model->nodes};
    for (size_t i = 0; i < model->topology.node_count; i++)
        model->nodes[i] = (struct topology_node){.name = plan[i].name,
                                                 .application_name = plan[i].name,
                                                 .zone = "a",
                                                 .roles = plan[i].roles};
    for (size_t i = 0; i < 3; i++)
        model->members[i] =
            (struct ha_member){.node = &model->nodes[i],
                               .running = true,
                               .primary = i == 0,
                               .streaming = i > 0,
                               .sync = i > 0 && named && quorum_names(&set, plan[i].name)};
    model->state = (struct ha_state){.primary = &model->nodes[0],
                                     .primary_count = 1,
                                     .sync_set = sync_set,
                                     .count = 3,
                                     .members = model->members};
    model->ha = (struct ha){.driver = driver, .topology = &model->topology};
    return model;
}

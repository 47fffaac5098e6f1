/* SPDX-License-Identifier: MIT */
/* The systemd services of a cluster's programs on this node, and what a fault does to them. */
#ifndef ORDEAL_FAULTS_SERVICES_H
#define ORDEAL_FAULTS_SERVICES_H

#include "faults/fault.h"
#include "lib/os/unit.h"

#define SERVICE_POSTGRES "postgres"

struct service {
    const char *program; /* a daemon, or SERVICE_POSTGRES if the postmaster is the main process */
    struct unit unit;
    bool main;         /* the program is the unit's main process, with which the unit ends */
    bool has_postgres; /* the postmaster runs in it */
};

struct services {
    size_t count;
    struct service *items;
};

/* Those that run now. `data_directory` may be NULL. */
enum status services_find(struct arena *arena, const char *data_directory,
                          struct services *ret_services, struct error *err);
/*
 * The settings of a drop-in with which it outlives a kill and an OOM kill, one a line; "" if it has
 * them. Restarting PostgreSQL's own unit is the business of the HA manager.
 */
const char *service_advice(struct arena *arena, const struct service *service);
/* What systemd does when `process`, a word of process_set.h, ends in this way. */
void service_forecast(const struct fault_context *context, const char *process, enum unit_end end,
                      struct forecast *forecast);
/* For every fault that makes memory scarce. */
void service_forecast_oomd(const struct fault_context *context, struct forecast *forecast);

#endif

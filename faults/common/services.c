/* SPDX-License-Identifier: MIT */
#include "faults/common/services.h"

#include <string.h>

#include "faults/common/daemons.h"
#include "faults/common/process_set.h"
#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/os/cgroup.h"
#include "lib/os/container.h"

static enum status add_service(struct arena *arena, const char *program, pid_t pid,
                               pid_t postmaster, struct services *services, struct error *err)
{
    struct service service = {.program = program};
    enum status status = unit_of(arena, pid, &service.unit, err);

    if (status != STATUS_OK)
        return status == STATUS_NOT_FOUND ? STATUS_OK : status;
    service.main = service.unit.main_pid == pid;
    service.has_postgres =
        postmaster != 0 && strcmp(unit_name_of(arena, "", postmaster), service.unit.name) == 0;
    if (pid == postmaster && !service.main)
        return STATUS_OK;
    *LIST_ADD(arena, *services) = service;
    return STATUS_OK;
}

enum status services_find(struct arena *arena, const char *data_directory,
                          struct services *ret_services, struct error *err)
{
    char *names = arena_strdup(arena, unit_manager_runs("") ? PROCESS_DAEMONS : ""), *rest = NULL;
    pid_t postmaster = data_directory != NULL ? pg_postmaster(data_directory) : 0;

    *ret_services = (struct services){0};
    if (container_of(data_directory) != 0) /* only the host's daemons are services */
        data_directory = NULL;
    for (const char *name = strtok_r(names, "|", &rest); name != NULL;
         name = strtok_r(NULL, "|", &rest)) {
        struct daemon_processes found = {0};

        if (strcmp(name, PROCESS_MANAGER) != 0 &&
            daemon_find_manager(arena, name, data_directory, &found, NULL) == STATUS_OK)
            TRY(add_service(arena, name, found.items[0].pid, postmaster, ret_services, err));
    }
    for (size_t i = 0; i < ret_services->count; i++)
        if (ret_services->items[i].has_postgres)
            return STATUS_OK;
    if (postmaster == 0)
        return STATUS_OK;
    return add_service(arena, SERVICE_POSTGRES, postmaster, postmaster, ret_services, err);
}

/*
 * Whether systemd stops the whole unit when the OOM killer takes any of its processes.
 * On cgroup v1 systemd does not learn of OOM kills.
 */
static bool service_stops_on_oom(const struct service *service)
{
    const char *policy = service->unit.oom_policy;

    return cgroup_version() == CGROUP_V2 &&
           (strcmp(policy, "stop") == 0 || strcmp(policy, "kill") == 0);
}

static bool is_postgres(const struct service *service)
{
    return strcmp(service->program, SERVICE_POSTGRES) == 0;
}

const char *service_advice(struct arena *arena, const struct service *service)
{
    bool stays_down = service->main && !is_postgres(service) &&
                      !(unit_restarts(&service->unit, UNIT_KILLED) &&
                        unit_restarts(&service->unit, UNIT_OUT_OF_MEMORY));

    return arena_printf(
        arena, "%s%s", stays_down ? "Restart=on-failure\n" : "",
        service->has_postgres && service_stops_on_oom(service) ? "OOMPolicy=continue\n" : "");
}

static void forecast_stop(const struct service *service, enum unit_end end,
                          struct forecast *forecast)
{
    const struct unit *unit = &service->unit;
    bool spared = strcmp(unit->kill_mode, "process") == 0 || strcmp(unit->kill_mode, "none") == 0;

    if (service->has_postgres && !is_postgres(service) && end == UNIT_KILLED)
        forecast_add(forecast, "PostgreSQL %s %s (KillMode=%s)",
                     spared ? "keeps running without" : "is stopped together with",
                     service->program, unit->kill_mode);
    if (service->has_postgres && !(spared && end == UNIT_KILLED && !is_postgres(service)))
        forecast->impact |= IMPACT_SERVER;
    if (!is_postgres(service))
        forecast->impact |= process_word_impact(service->program, true);
    if (!unit_restarts(unit, end)) {
        forecast->impact |= IMPACT_LASTING;
        forecast_add(forecast, "systemd does not restart %s (Restart=%s)%s", unit->name,
                     unit->restart,
                     is_postgres(service) ? "" : ", so Ordeal starts it and the run fails");
    } else if (strcmp(unit->start_limit_interval, "0") == 0) {
        forecast_add(forecast, "systemd restarts %s", unit->name);
    } else {
        forecast_add(forecast, "systemd restarts %s, at most %s times in %s", unit->name,
                     unit->start_limit_burst, unit->start_limit_interval);
    }
}

/* A supervisor such as runit is not pid 1 itself. Other inits exit with their child. */
static void forecast_container(struct arena *arena, const char *data_directory, const char *manager,
                               struct forecast *forecast)
{
    struct daemon_processes found = {0};

    if (daemon_find_manager(arena, manager, data_directory, &found, NULL) != STATUS_OK ||
        container_inner_pid(process_parent(found.items[0])) != 1)
        return;
    forecast->impact |= IMPACT_SERVER;
    forecast_add(
        forecast,
        "the container and its PostgreSQL may end with %s, until its restart policy starts it",
        manager);
}

void service_forecast(const struct fault_context *context, const char *process, enum unit_end end,
                      struct forecast *forecast)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *program = strcmp(process, PROCESS_MANAGER) == 0 ? context->ha.process : process;
    struct services services = {0};
    struct error error = {0};

    if (context->container_data != NULL && program != NULL && process_word_is_manager(program))
        forecast_container(arena, context->data_directory, program, forecast);
    if (services_find(arena, context->data_directory, &services, &error) != STATUS_OK)
        forecast_add(forecast, "what systemd does is unknown: %s", error.message);
    for (size_t i = 0; program != NULL && i < services.count; i++) {
        const struct service *service = &services.items[i];
        bool daemon = process_word_is_daemon(program);
        bool named = daemon ? strcmp(program, service->program) == 0
                            : is_postgres(service) && process_word_has_postmaster(program);
        bool stopped = end == UNIT_OUT_OF_MEMORY && service_stops_on_oom(service) &&
                       (daemon ? named : service->has_postgres);

        if (named && service->main) {
            forecast_stop(service, end == UNIT_OUT_OF_MEMORY && !stopped ? UNIT_KILLED : end,
                          forecast);
        } else if (stopped) {
            forecast_add(forecast, "an OOM kill makes systemd stop %s (OOMPolicy=%s)",
                         service->unit.name, service->unit.oom_policy);
            forecast_stop(service, end, forecast);
        }
    }
}

void service_forecast_oomd(const struct fault_context *context, struct forecast *forecast)
{
    pid_t postmaster = context->data_directory != NULL ? pg_postmaster(context->data_directory) : 0;
    const char *unit = postmaster > 0 ? unit_watched_by_oomd(context->arena, postmaster) : NULL;

    forecast->risks_oomd = unit != NULL;
    if (unit != NULL)
        forecast_add(forecast, "systemd-oomd watches %s, and may kill all of PostgreSQL's cgroup",
                     unit);
}

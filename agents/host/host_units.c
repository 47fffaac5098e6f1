/* SPDX-License-Identifier: MIT */
/*
 * units.watch lists the services that run before the first fault, in a file of the run's spool.
 * units.start starts those of them that are down, and adds each start to that file.
 */
#include "agents/host/host_units.h"

#include <fcntl.h>
#include <string.h>
#include <sys/file.h>

#include "faults/common/services.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/pg_processes.h"

enum { UNITS_MS = 180000, DECIDED_MS = 10000, POLL_MS = 100, AGAIN_MS = 10000 };

static const char *data_of(const struct session *session)
{
    return session->is_database ? session->database.data : NULL;
}

static const char *path_of(struct arena *arena, const struct session *session)
{
    return arena_printf(arena, "%s/units.json", session->spool);
}

static json_t *service_json(struct arena *arena, const struct service *service)
{
    const struct unit *unit = &service->unit;

    return JSON_OF(host_unit, .name = unit->name, .program = service->program,
                   .has_postgres = service->has_postgres, .restart = unit->restart,
                   .oom_policy = unit->oom_policy, .kill_mode = unit->kill_mode,
                   .start_limit_burst = unit->start_limit_burst,
                   .start_limit_interval = unit->start_limit_interval,
                   .advice = service_advice(arena, service));
}

static enum status list_units(const struct session *session, bool with_postgres, json_t *units,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct services services = {0};
    enum status status = services_find(arena, data_of(session), &services, err);

    for (size_t i = 0; i < services.count; i++)
        if (with_postgres || strcmp(services.items[i].program, SERVICE_POSTGRES) != 0)
            json_array_append_new(units, service_json(arena, &services.items[i]));
    return status;
}

json_t *host_unit_facts(const struct session *session)
{
    OWNED_JSON json_t *units = json_array();

    return list_units(session, true, units, NULL) == STATUS_OK ? json_incref(units) : json_null();
}

static enum status units_watch(const struct method_call *call, json_t **ret_result,
                               struct error *err)
{
    const struct units_watch_request *request = call->request;
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = path_of(arena, call->session);
    json_t *units = json_array();
    OWNED_JSON json_t *state = json_pack("{s:o, s:[]}", "units", units, "started");

    if (access(path, F_OK) == 0) /* the run is being resumed */
        return json_read_file(path, ret_result, err);
    TRY(list_units(call->session, request->postgres, units, err));
    if (json_array_size(units) > 0)
        TRY(json_write_file(path, state, err));
    *ret_result = json_incref(state);
    return STATUS_OK;
}

/* --- starting -------------------------------------------------------------------------------- */

/* The file has the form of the reply. The arena owns `ret_json`. */
static enum status read_state(struct arena *arena, const char *path, json_t **ret_json,
                              struct units_start_reply *ret_state, struct error *err)
{
    TRY(json_read_file(path, ret_json, err));
    return schema_load(arena, units_start_reply_schema(), json_own(arena, *ret_json), path, false,
                       ret_state, err);
}

struct starting {
    struct arena *arena;
    const char *data_directory;
    bool all;     /* else only an HA manager whose server runs without it */
    bool faulted; /* else a unit that was stopped in good order was not stopped by the run */
};

static bool is_due(const struct starting *starting, const struct host_unit *watched)
{
    const char *data = starting->data_directory;

    if (strcmp(watched->program, SERVICE_POSTGRES) == 0) /* never a primary */
        return starting->all && data != NULL &&
               access(arena_printf(starting->arena, "%s/standby.signal", data), F_OK) == 0;
    return starting->all || (watched->has_postgres && data != NULL && pg_postmaster(data) != 0);
}

/* What would have made systemd start it. */
static const char *remedy_for(struct arena *arena, const struct unit *unit)
{
    bool clean = strcmp(unit->result, "success") == 0;
    bool limited = strcmp(unit->result, "start-limit-hit") == 0;
    bool restarts_on_failure =
        strcmp(unit->restart, "on-failure") == 0 || strcmp(unit->restart, "always") == 0;
    const char *setting = limited ? "StartLimitIntervalSec=0 under [Unit]"
                          : clean ? "Restart=always under [Service]"
                                  : "Restart=on-failure under [Service]";

    if (clean && strcmp(unit->unit_file_state, "disabled") == 0)
        return arena_printf(arena, "run `systemctl enable %s`", unit->name);
    if (clean ? unit_restarts(unit, UNIT_EXITS) : !limited && restarts_on_failure)
        return "see in its journal what stopped it";
    return arena_printf(arena, "set %s in " UNIT_DROP_IN, setting, unit->name);
}

/* One that fails at once is not started at every poll. */
static bool was_just_started(const struct host_unit *watched)
{
    int64_t age_ns = clock_boot_ns() - watched->started_ns.value;

    return watched->started_ns.known && age_ns >= 0 && age_ns < AGAIN_MS * NS_PER_MS;
}

/* `entry` is `watched` in the file. */
static enum status start_one(const struct starting *starting, const struct host_unit *watched,
                             json_t *entry, json_t *started, struct error *err)
{
    const char *name = watched->name;
    struct unit unit;

    if (unit_surely_runs(name) || !is_due(starting, watched))
        return STATUS_OK;
    TRY(unit_show(starting->arena, name, &unit, err));
    if (!unit_stays_down(&unit) || (!starting->faulted && strcmp(unit.result, "success") == 0) ||
        (strcmp(unit.result, "exit-code") == 0 && was_just_started(watched)))
        return STATUS_OK;
    log_line(LOG_WARNING, "starting %s, which systemd has not restarted", name);
    TRY(unit_start(name, err));
    json_object_set_new(entry, "started_ns", json_integer(clock_boot_ns()));
    const char *why =
        arena_printf(starting->arena, "which systemd left down (Result=%s, Restart=%s); %s",
                     unit.result, unit.restart, remedy_for(starting->arena, &unit));
    json_array_append_new(started, JSON_OF(started_unit, .unit = name, .why = why));
    return STATUS_OK;
}

static enum status start_units(const struct session *session, bool all, bool faulted,
                               json_t **ret_state, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct starting starting = {arena, data_of(session), all, faulted};
    const char *path = path_of(arena, session);
    OWNED_FD int lock = open(session->spool, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    struct units_start_reply state;
    json_t *json = NULL;
    enum status status = STATUS_OK;

    if (lock < 0 || access(path, F_OK) != 0) {
        *ret_state = JSON_OF(units_start_reply, .units = {0});
        return STATUS_OK;
    }
    if (flock(lock, LOCK_EX) != 0)
        return error_system(err, "could not lock %s", session->spool);
    TRY(read_state(arena, path, &json, &state, err));
    json_t *units = json_object_get(json, "units"), *started = json_object_get(json, "started");
    for (size_t i = 0; i < state.units.count; i++) { /* one that fails holds up no other */
        enum status its =
            start_one(&starting, &state.units.items[i], json_array_get(units, i), started, err);

        status = its != STATUS_OK ? its : status;
    }
    if (json_array_size(started) > state.started.count)
        TRY(json_write_file(path, json, err));
    if (status == STATUS_OK)
        *ret_state = json_incref(json);
    return status;
}

/* systemd has seen the end of the main process, and the unit is not on its way down. */
static bool is_decided(const char *name)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct process_id main;
    struct unit unit;

    return unit_show(arena, name, &unit, NULL) != STATUS_OK ||
           (strcmp(unit.active_state, "deactivating") != 0 &&
            (unit.main_pid == 0 ||
             (process_identify(unit.main_pid, &main, NULL) == STATUS_OK && process_alive(main))));
}

static void await_decided(const struct session *session, int64_t deadline_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct units_start_reply state;
    json_t *json = NULL;

    if (read_state(arena, path_of(arena, session), &json, &state, NULL) != STATUS_OK)
        return;
    EACH (unit, state.units)
        while (!deadline_passed(deadline_ns) && !is_decided(unit->name))
            sleep_ms(POLL_MS);
}

static enum status units_start(const struct method_call *call, json_t **ret_result,
                               struct error *err)
{
    const struct units_start_request *request = call->request;

    await_decided(call->session, deadline_in_ms(request->wait_ms.value));
    return start_units(call->session, request->all, request->faulted, ret_result, err);
}

void host_units_keep_managed(const struct session *session)
{
    OWNED_JSON json_t *state = NULL;
    struct error error = {0};

    await_decided(session, deadline_in_ms(DECIDED_MS));
    if (start_units(session, false, true, &state, &error) != STATUS_OK)
        log_line(LOG_WARNING, "%s", error.message);
}

const struct method unit_methods[] = {
    {.name = "units.watch", .timeout_ms = UNITS_MS, .call = units_watch},
    {.name = "units.start", .timeout_ms = UNITS_MS, .call = units_start},
    {0},
};

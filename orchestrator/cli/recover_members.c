/* SPDX-License-Identifier: MIT */
/*
 * The HA driver goes on from the last event ha.memory, as after the death of an orchestrator. But
 * the journal of a finished run is closed, so that its verdict stands. Until the members are
 * healthy, the driver's later knowledge is kept in a file beside it: an interrupted repair may have
 * left an incomplete copy, which the next one must not start.
 */
#include "orchestrator/cli/recover_members.h"

#include <stdio.h>
#include <string.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/hint.h"
#include "topologies/ha/ha.h"

enum { CONNECT_MS = 4000, POLL_MS = 200 };

struct repair_run {
    struct arena *arena;
    const struct record *record;
    const char *memory_file;
    struct ha ha;
};

static void on_event(void *argument, const char *event, const char *node, json_t *details)
{
    const struct repair_run *self = argument;
    const char *text = values_text((struct values){details}, "text");
    struct error error = {0};

    if (event_kind_of(event) == EVENT_ha_memory &&
        json_write_file(self->memory_file, details, &error) != STATUS_OK)
        fprintf(stderr, "warning: do not interrupt this repair: %s\n", error.message);
    if (text != NULL)
        printf("%-12s %s\n", node, text);
    json_decref(details);
}

/* ---- what is left alone ---- */

/* Only the user can choose between the kept data and a restore. */
static bool needs_start_from(const struct record *record, const struct ha_state *state)
{
    RECORD_EACH (record, run_end, end)
        EACH (cause, end->unclean)
            if (cause->kept)
                return true;
    return ha_kept_member(state) != NULL;
}

static const struct event_member *last_seen(const struct record *record, const char *node)
{
    const struct event_member *last = NULL;

    RECORD_EACH (record, member, event)
        if (strcmp(event->node, node) == 0)
            last = event;
    return last;
}

/* Without a running primary, nothing shows whether clients have used a replaced one instead. */
static enum status require_unused(const struct record *record, const struct ha_state *state,
                                  const struct ha_member *member, struct error *err)
{
    const char *name = member->node->name;
    const struct event_member *seen = last_seen(record, name);
    const struct event_ha_memory *memory = RECORD_LAST(record, ha_memory);

    if (member->server.unconfirmed)
        return error_set(err, STATUS_CONFLICT, "%s has the data of an unfinished restore", name);
    if (state->primary_count == 0 && !member->running && !member->server.in_recovery &&
        seen != NULL && seen->role == MEMBER_DOWN && seen->lsn != 0 && member->lsn > seen->lsn &&
        memory != NULL && strcmp(name, memory->primary) != 0)
        return error_set(err, STATUS_CONFLICT, "%s has been a primary since the run", name);
    return STATUS_OK;
}

/* ---- the repair ---- */

static int64_t limit_ms(const struct repair_run *self, const struct ha_state *state)
{
    const struct topology *topology = self->ha.topology;
    int64_t ms = MAX(self->record->scenario->recovery.timeout, HA_STALL_MS);

    for (size_t i = 0; i < state->count; i++)
        if (!state->members[i].reachable && topology->power.on != NULL &&
            ha_may(self->ha.driver, HA_POWER_ON))
            return ms + topology->boot_ms;
    return ms;
}

static enum status repair(struct repair_run *self, const struct ha_state *state,
                          const json_t *memory, int64_t deadline_ns, struct error *err)
{
    const struct ha_driver *driver = self->ha.driver;
    OWNED_JSON json_t *later = NULL;

    for (size_t i = 0; i < state->count; i++)
        TRY(require_unused(self->record, state, &state->members[i], err));
    if (access(self->memory_file, F_OK) == 0)
        TRY(json_read_file(self->memory_file, &later, err));
    TRY(driver->resume(&self->ha, later != NULL ? later : memory, err));
    enum status status = driver->recover(&self->ha, deadline_ns, err);
    driver->end(&self->ha);
    return status;
}

static enum status await_health(struct ha *ha, int64_t deadline_ns, struct error *err)
{
    for (;;) {
        OWNED_ARENA struct arena *arena = arena_new();
        struct ha_state state;

        TRY(ha_ask(ha, arena, &state, err));
        if (ha_healthy(&state, err))
            return STATUS_OK;
        if (ha_wait_over(ha, deadline_ns))
            return STATUS_TIMEOUT;
        TRY(cluster_pause(ha->cluster, POLL_MS, err));
    }
}

static enum status bring_back(struct repair_run *self, struct error *err)
{
    const struct ha_driver *driver = self->ha.driver;
    struct error why = {0};
    struct ha_state state;

    /* a node that stays silent may have been fenced, and the driver powers it on */
    if (cluster_wait_connected(self->ha.cluster, NULL, deadline_in_ms(CONNECT_MS), &why) !=
        STATUS_OK)
        printf("%s\n", why.message);
    TRY(ha_await(&self->ha, self->arena, &state, err));
    if (needs_start_from(self->record, &state))
        return STATUS_OK;
    if (!ha_healthy(&state, &why)) {
        OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&self->ha, HA_STALL_MS);
        int64_t deadline_ns = deadline_in_ms(limit_ms(self, &state));
        const struct event_ha_memory *memory = RECORD_LAST(self->record, ha_memory);
        bool acts = driver->resume != NULL && memory != NULL;

        printf("%s; %s the members\n", why.message, acts ? "repairing" : "waiting for");
        TRY(acts ? repair(self, &state, memory->head.source.json, deadline_ns, err)
                 : await_health(&self->ha, deadline_ns, err));
        printf("all members are healthy again\n");
    }
    unlink(self->memory_file);
    return STATUS_OK;
}

bool recover_members(struct arena *arena, const struct topology *topology,
                     const struct record *record)
{
    const struct cluster_options options = {.run = record->start->run,
                                            .production = record->start->production};
    struct repair_run self = {.arena = arena,
                              .record = record,
                              .memory_file = arena_printf(arena, "%s/repair.json", record->folder),
                              .ha = {.driver = ha_of(topology, record->scenario->manager_must),
                                     .topology = topology,
                                     .event = on_event,
                                     .argument = &self}};
    struct error error = {0};
    enum status status = cluster_new(topology, &options, &self.ha.cluster, &error);

    if (status == STATUS_OK)
        status = bring_back(&self, &error);
    cluster_free(self.ha.cluster);
    if (status == STATUS_OK)
        return true;
    printf("the members are NOT recovered: %s\n", error.message);
    if (error.detail[0] != '\0')
        printf("  detail: %s\n", error.detail);
    printf("  hint: Use the directory of a later run, if there is one. Otherwise remove the cause, "
           "and repeat this command. " HINT_FORMER_PRIMARY "\n");
    return false;
}

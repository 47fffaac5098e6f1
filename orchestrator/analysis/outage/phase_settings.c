/* SPDX-License-Identifier: MIT */
/*
 * A setting is named for what the server was seen to wait for, for a timer that fits the length of
 * the phase, or for the amount of WAL that was replayed. docs/reports.md has the table. The HA
 * driver records its manager's settings, and agents/sampler/views_query.c the server's.
 */
#include "orchestrator/analysis/outage/phase_settings.h"

#include <inttypes.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/units.h"

enum { LEAST_PHASE_MS = 1000, LEAST_REDO_BYTES = 64 << 20 };

/* --- the server ------------------------------------------------------------------------------- */

/* Empty if it was not sampled. A command may hold a secret, so it never is. */
static const char *value_of(const struct phase_evidence *e, const char *name)
{
    const char *start = arena_printf(e->analysis->arena, "%s = ", name);

    EACH (setting, e->values)
        if (strncmp(*setting, start, strlen(start)) == 0)
            return *setting + strlen(start);
    return "";
}

static const char *with_value(const struct phase_evidence *e, const char *name)
{
    const char *value = value_of(e, name);

    return value[0] == '\0' ? name : arena_printf(e->analysis->arena, "%s = %s", name, value);
}

static const char *if_set_to(const struct phase_evidence *e, const char *name, const char *value)
{
    return strcmp(value_of(e, name), value) == 0 ? with_value(e, name) : NULL;
}

static const char *both(const struct phase_evidence *e, const char *first, const char *second)
{
    if (first == NULL || second == NULL)
        return first != NULL ? first : second;
    return arena_printf(e->analysis->arena, "%s, %s", first, second);
}

/* Then the attempts have failed, and more frequent ones would have failed, too. */
static bool outlasts_retries(const struct phase_evidence *e, const char *name)
{
    int64_t interval_ms = 0;

    return units_duration(value_of(e, name), &interval_ms, NULL) == STATUS_OK &&
           e->phases->ns[e->phases->largest] / NS_PER_MS > 2 * interval_ms + LEAST_PHASE_MS;
}

static const char *of_wait(const struct phase_evidence *e)
{
    const char *list = NULL;

    for (size_t i = 0; i < WAIT_SETTINGS && e->wait.settings[i] != NULL; i++) {
        const char *name = e->wait.settings[i];

        if (strcmp(name, "wal_retrieve_retry_interval") == 0 && outlasts_retries(e, name))
            continue;
        if (strcmp(name, "archive_command") == 0 && value_of(e, "archive_library")[0] != '\0')
            name = "archive_library";
        list = both(e, list,
                    e->wait.only_value != NULL ? if_set_to(e, name, e->wait.only_value)
                                               : with_value(e, name));
    }
    return list;
}

/* max_wal_size starts a checkpoint at about half of its value; far below, only the timeout does. */
static const char *of_crash_recovery(const struct phase_evidence *e)
{
    int64_t limit = 0, redo = e->phases->redo_bytes;

    if (e->failover || redo < LEAST_REDO_BYTES ||
        units_size(value_of(e, "max_wal_size"), &limit, NULL) != STATUS_OK)
        return NULL;
    return with_value(e, redo >= limit / 4 ? "max_wal_size" : "checkpoint_timeout");
}

/* --- the manager ------------------------------------------------------------------------------ */

/* A setting in seconds, if the phase took between `least` times and twice as long. */
static const char *if_it_fits(const struct phase_evidence *e, const char *name, double least)
{
    const struct event_ha_settings *manager = RECORD_LAST(e->analysis->record, ha_settings);
    int64_t value = manager != NULL ? values_int(manager->values, name).value : 0;
    double seconds = in_ms(e->phases->ns[OUTAGE_MANAGER]) / 1000;

    EACH (fault, e->analysis->faults) { /* the values were read before the first step */
        const char *changed = values_text(fault->params, "settings");

        if (changed != NULL && strstr(changed, name) != NULL)
            return NULL;
    }
    if (seconds < least * (double) value || seconds > 2 * (double) value)
        return NULL;
    return arena_printf(e->analysis->arena, "%s = %" PRId64, name, value);
}

/* Then the manager keeps renewing the leader lock, until it gives the server up. */
static bool only_postgres_failed(const struct record *record, const struct injected *fault)
{
    RECORD_EACH (record, ha_prediction, prediction)
        if (strcmp(prediction->step, fault->step) == 0)
            return strcmp(prediction->failure, "postgres") == 0;
    return false;
}

static const char *of_manager(const struct phase_evidence *e)
{
    const struct record *record = e->analysis->record;
    const struct injected *fault = incidents_fault_of(record, &e->analysis->faults, e->gap);
    const char *timer = NULL;

    if (fault == NULL || fault->switchover)
        return NULL;
    if (e->failover)
        timer = if_it_fits(e, only_postgres_failed(record, fault) ? "primary_start_timeout" : "ttl",
                           0.5);
    return timer != NULL ? timer : if_it_fits(e, "loop_wait", 0);
}

/* --- the phase -------------------------------------------------------------------------------- */

const char *phase_settings(const struct phase_evidence *evidence)
{
    enum outage_phase phase = evidence->phases->largest;

    if (evidence->phases->ns[phase] < LEAST_PHASE_MS * NS_PER_MS)
        return NULL;
    if (phase == OUTAGE_MANAGER)
        return of_manager(evidence);
    if (phase == OUTAGE_FILE_SYNC)
        return if_set_to(evidence, "recovery_init_sync_method", "fsync");
    if (phase == OUTAGE_REDO || phase == OUTAGE_CHECKPOINT)
        return both(evidence, of_wait(evidence), of_crash_recovery(evidence));
    return of_wait(evidence);
}

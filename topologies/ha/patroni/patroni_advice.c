/* SPDX-License-Identifier: MIT */
/*
 * Each decision depends only on those before it: synchronous commit lengthens a failover, the
 * timeouts then have to keep the promise, and primary_start_timeout gets the time that is left.
 */
#include "topologies/ha/patroni/patroni_advice.h"

#include <inttypes.h>
#include <string.h>
#include <sys/param.h>

#include "faults/patroni/patroni_keys.h"
#include "lib/data/json.h"
#include "lib/data/list.h"
#include "topologies/ha/patroni/patroni_config.h"

enum { SECOND_MS = 1000 };

struct advising {
    struct arena *arena;
    struct topology *topology;
    struct patroni_config config; /* with the changes so far */
    struct ha_bounds bounds;
    struct ha_changes *changes;
};

static void change(struct advising *self, const char *name, const char *value, const char *cost)
{
    LIST_ADD(self->arena, *self->changes, .place = CHANGE_MANAGER, .name = name, .value = value,
             .cost = cost);
}

static void change_number(struct advising *self, const char *name, int64_t value, const char *cost)
{
    change(self, name, arena_printf(self->arena, "%" PRId64, value), cost);
}

/* ---- durability ---- */

/* Before Patroni 5, quorum mode has defects that lose commits (docs/defects.md). */
static void advise_durability(struct advising *self, const char *version, size_t standbys)
{
    const char **promise = &self->topology->promise.durability;
    bool was_off = self->config.synchronous_mode == PATRONI_SYNC_OFF;
    bool wants_strict =
        strcmp(*promise, "quorum") == 0 || (was_off && strcmp(*promise, "no-loss") != 0);

    if (standbys == 0)
        return;
    if (was_off) {
        bool quorum = patroni_is_at_least(version, 5, 0);

        self->config.synchronous_mode = quorum ? PATRONI_SYNC_QUORUM : PATRONI_SYNC_ON;
        change(self, "synchronous_mode", quorum ? "quorum" : "true",
               "Each commit waits until a standby has flushed it, which adds a round trip.");
    }
    /* Without a spare standby, strict mode would make one failure stop all writes. */
    bool strict = standbys > 1 ? self->config.synchronous_mode_strict || wants_strict
                               : self->config.synchronous_mode_strict && !was_off;
    if (strict != self->config.synchronous_mode_strict)
        change(self, "synchronous_mode_strict", strict ? "true" : "false",
               strict ? "Writes stop while no standby is left."
                      : "While the only standby is away, commits are on the primary alone.");
    self->config.synchronous_mode_strict = strict;
    if (strcmp(*promise, "no-loss") != 0)
        *promise = strict ? "quorum" : "no-loss";
}

/* ---- the time of a failover ---- */

static bool is_fast_enough(const struct advising *self, const struct patroni_config *config)
{
    return patroni_lost_node_ms(config, self->topology) <= self->topology->promise.failover_ms;
}

/*
 * ttl goes down first, with the two others at most a quarter of it; then loop_wait. A member cannot
 * lead if its watchdog would expire within one cycle.
 */
static bool hasten(const struct advising *self, struct patroni_config *config)
{
    int64_t margin = self->bounds.watchdog_margin_s, least = MAX(PATRONI_TTL_MIN, margin + 1);
    /* No longer ttl can keep the promise, and the cluster's own may be of any size. */
    int64_t too_long = MAX(self->topology->promise.failover_ms / SECOND_MS, least) + 1;

    while (!is_fast_enough(self, config)) {
        if (config->ttl > least) {
            config->ttl = MIN(config->ttl, too_long) - 1;
            config->loop_wait = MIN(config->loop_wait, MIN(config->ttl / 4, config->ttl - margin));
            config->retry_timeout = MIN(config->retry_timeout, config->ttl / 4);
        } else if (--config->loop_wait < 1) {
            return false;
        }
    }
    return true;
}

/* `overridden`: Patroni has corrected some of the three, so all of them are set. */
static void advise_timeouts(struct advising *self, bool overridden)
{
    const struct patroni_config old = self->config;
    struct patroni_config faster = old, without_backoff = old;
    int64_t *promise_ms = &self->topology->promise.failover_ms;

    without_backoff.primary_race_backoff = 0;
    if (*promise_ms > 0 && hasten(self, &faster))
        self->config = faster;
    else if (*promise_ms > 0 && hasten(self, &without_backoff))
        self->config = without_backoff;
    else if (*promise_ms > 0)
        *promise_ms = roundup(patroni_lost_node_ms(&old, self->topology), SECOND_MS);
    if (self->config.primary_race_backoff != old.primary_race_backoff)
        change_number(self, "primary_race_backoff", 0,
                      "Standbys no longer wait for a primary that still sends them WAL.");
    if (overridden || self->config.ttl != old.ttl)
        change_number(self, "ttl", self->config.ttl,
                      "A Patroni that stalls for so many seconds loses the leader lock. A watchdog "
                      "must accept a shorter timeout than that.");
    if (overridden || self->config.loop_wait != old.loop_wait)
        change_number(self, "loop_wait", self->config.loop_wait,
                      "Each member asks the DCS and PostgreSQL once in so many seconds.");
    if (overridden || self->config.retry_timeout != old.retry_timeout)
        change_number(self, "retry_timeout", self->config.retry_timeout,
                      "Without failsafe_mode, the loss of the DCS for so many seconds demotes the "
                      "primary.");
}

static void advise_start_timeout(struct advising *self)
{
    int64_t promise_ms = self->topology->promise.failover_ms;
    int64_t excess_ms = patroni_failed_start_ms(&self->config, self->topology) - promise_ms;
    int64_t *timeout = &self->config.primary_start_timeout;

    if (promise_ms == 0 || *timeout == 0 || excess_ms <= 0)
        return;
    *timeout = MAX(*timeout - howmany(excess_ms, SECOND_MS), 0);
    change_number(self, "primary_start_timeout", *timeout,
                  *timeout > 0 ? "A crash recovery that takes more seconds ends in a failover."
                               : "Every crash of the primary's server ends in a failover.");
}

bool patroni_advise(struct ha *ha, struct arena *arena, struct topology *topology,
                    struct ha_bounds bounds, struct ha_changes *changes)
{
    struct ha_settings *settings = &ha->settings;
    const char *version = json_text(settings->values, "version", "");
    struct advising self = {arena, topology, patroni_config_read(settings->values, version), bounds,
                            changes};
    const enum patroni_sync mode = self.config.synchronous_mode;

    advise_durability(&self, version, bounds.standbys);
    advise_timeouts(&self, settings->overridden != NULL);
    advise_start_timeout(&self);
    const struct ha_settings derived = patroni_settings(arena, &self.config, topology);
    settings->values = json_own(arena, json_copy(settings->values));
    json_object_del(settings->values, "primary_race_backoff");
    json_object_update_new(settings->values, patroni_config_json(&self.config));
    settings->durability_advice = derived.durability_advice;
    settings->failover_advice = derived.failover_advice;
    settings->restart_advice = derived.restart_advice;
    settings->overridden = NULL;
    return self.config.synchronous_mode != mode;
}

/* A member learns of a change in its next cycle, and only then knows that it needs a restart. */
const char *patroni_change_commands(const struct ha *ha, struct arena *arena, const char *control,
                                    const char *cluster, struct ha_changes changes)
{
    const char *tool = control != NULL ? control : "patronictl";
    const char *text = arena_printf(arena,
                                    "# Run this on a member, as Patroni's user:\n"
                                    "%s edit-config %s --force --quiet",
                                    tool, cluster);
    bool restarts = false;

    EACH (one, changes) {
        if (one->place != CHANGE_PROMISE)
            text = arena_printf(arena, "%s \\\n    %s %s=%s", text,
                                one->place == CHANGE_MANAGER ? "--set" : "--pg", one->name,
                                one->value);
        restarts |= one->restarts;
    }
    if (!restarts)
        return arena_printf(arena, "%s\n", text);
    return arena_printf(arena, "%s &&\nsleep %" PRId64 " && %s restart %s --pending --force\n",
                        text, 2 * ha->settings.cycle_ms / SECOND_MS, tool, cluster);
}

/* SPDX-License-Identifier: MIT */
#include "topologies/ha/patroni/patroni_config.h"

#include <fnmatch.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "faults/patroni/patroni_keys.h"
#include "lib/data/json.h"

enum { LOOP_WAIT_MIN = 1, RETRY_TIMEOUT_MIN = 3, SECOND_MS = 1000 };
/* What no setting gives: allowances for a healthy host. */
enum { ELECTION_MS = 1000, API_TIMEOUT_MS = 2000, PROMOTION_MS = 1000, RECONNECT_MS = 500 };
enum { SHUTDOWN_MS = 3000, CRASH_RECOVERY_MS = 5000 };

/* ---- reading ---- */

int64_t patroni_number(const json_t *config, const char *key, int64_t fallback)
{
    const json_t *value = json_object_get(config, key);
    char *end = NULL;

    if (json_is_number(value))
        return (int64_t) json_number_value(value);
    if (!json_is_string(value))
        return fallback;
    int64_t number = strtoll(json_string_value(value), &end, 10);
    return end == json_string_value(value) ? fallback : number;
}

static bool flag_of(const json_t *config, const char *key)
{
    const char *text = json_text(config, key, "");

    return json_flag(config, key, false) || patroni_number(config, key, 0) == 1 ||
           strcasecmp(text, "on") == 0 || strcasecmp(text, "true") == 0 ||
           strcasecmp(text, "yes") == 0;
}

static int64_t at_least(int64_t value, int64_t least)
{
    return value < least ? least : value;
}

/* From 3.2 on Patroni keeps loop_wait + 2 * retry_timeout <= ttl, whatever /config says. */
static void adjust_timeouts(struct patroni_config *config)
{
    config->ttl = at_least(config->ttl, PATRONI_TTL_MIN);
    config->loop_wait = at_least(config->loop_wait, LOOP_WAIT_MIN);
    config->retry_timeout = at_least(config->retry_timeout, RETRY_TIMEOUT_MIN);
    if (LOOP_WAIT_MIN + 2 * config->retry_timeout > config->ttl) {
        config->loop_wait = LOOP_WAIT_MIN;
        config->retry_timeout = (config->ttl - LOOP_WAIT_MIN) / 2;
    } else if (config->loop_wait + 2 * config->retry_timeout > config->ttl) {
        config->loop_wait = config->ttl - 2 * config->retry_timeout;
    }
}

struct patroni_config patroni_config_read(const json_t *json, const char *version)
{
    bool quorum = strcasecmp(json_text(json, "synchronous_mode", ""), "quorum") == 0 &&
                  patroni_is_at_least(version, 4, 0);
    struct patroni_config config = {
        .ttl = patroni_number(json, "ttl", 30),
        .loop_wait = patroni_number(json, "loop_wait", 10),
        .retry_timeout = patroni_number(json, "retry_timeout", 10),
        .primary_start_timeout = patroni_number(json, "primary_start_timeout",
                                                patroni_number(json, "master_start_timeout", 300)),
        .synchronous_mode = quorum                              ? PATRONI_SYNC_QUORUM
                            : flag_of(json, "synchronous_mode") ? PATRONI_SYNC_ON
                                                                : PATRONI_SYNC_OFF,
        .synchronous_node_count = at_least(patroni_number(json, "synchronous_node_count", 1), 1),
        .synchronous_mode_strict = flag_of(json, "synchronous_mode_strict"),
        .failsafe_mode = flag_of(json, "failsafe_mode"),
        .pause = flag_of(json, "pause")};

    if (patroni_is_at_least(version, 3, 2))
        adjust_timeouts(&config);
    if (patroni_is_at_least(version, 5, 0))
        config.primary_race_backoff = at_least(patroni_number(json, "primary_race_backoff", 0), 0);
    return config;
}

const char *patroni_overridden(struct arena *arena, const json_t *json,
                               const struct patroni_config *config)
{
    const char *const names[] = {"ttl", "loop_wait", "retry_timeout"};
    const int64_t used[] = {config->ttl, config->loop_wait, config->retry_timeout};
    const struct patroni_config as_written = patroni_config_read(json, "0");
    const int64_t given[] = {as_written.ttl, as_written.loop_wait, as_written.retry_timeout};
    const char *text = NULL;

    for (size_t i = 0; i < countof(names); i++)
        if (given[i] != used[i])
            text = arena_printf(arena, "%s %s %" PRId64 " instead of %" PRId64,
                                text == NULL ? "Patroni uses" : arena_printf(arena, "%s,", text),
                                names[i], used[i], given[i]);
    return text;
}

json_t *patroni_config_json(const struct patroni_config *config)
{
    static const char *const modes[] = {
        [PATRONI_SYNC_OFF] = "off", [PATRONI_SYNC_ON] = "on", [PATRONI_SYNC_QUORUM] = "quorum"};

    return json_pack(
        "{s:I, s:I, s:I, s:I, s:s, s:b, s:I, s:b, s:o*}", "ttl", (json_int_t) config->ttl,
        "loop_wait", (json_int_t) config->loop_wait, "retry_timeout",
        (json_int_t) config->retry_timeout, "primary_start_timeout",
        (json_int_t) config->primary_start_timeout, "synchronous_mode",
        modes[config->synchronous_mode], "synchronous_mode_strict", config->synchronous_mode_strict,
        "synchronous_node_count", (json_int_t) config->synchronous_node_count, "failsafe_mode",
        config->failsafe_mode, "primary_race_backoff",
        config->primary_race_backoff > 0 ? json_integer(config->primary_race_backoff) : NULL);
}

/*
 * It leaves out what patroni_config_json() has with its default, what each member's description
 * has, and the permanent slots, which come and go with their consumers.
 */
static void add_others(struct arena *arena, struct values object, const char *prefix, json_t *all)
{
    static const char elsewhere[] =
        "@(ttl|loop_wait|retry_timeout|@(primary|master)_start_timeout|synchronous_mode?(_strict)|"
        "synchronous_node_count|failsafe_mode|pause|slots|"
        "postgresql.@(parameters|pg_hba*|pg_ident*|pg_hosts*))";

    EACH_KEY (name, object) {
        const char *key = arena_printf(arena, "%s%s", prefix, name);

        if (fnmatch(elsewhere, key, FNM_EXTMATCH) == 0)
            continue;
        if (values_is_object(values_in(object, name)))
            add_others(arena, values_in(object, name), arena_printf(arena, "%s.", key), all);
        else
            json_object_set_new(all, key, values_member_json(object, name));
    }
}

json_t *patroni_other_settings(struct arena *arena, const json_t *json)
{
    json_t *all = json_own(arena, json_object());

    add_others(arena, (struct values){json}, "", all);
    return all;
}

void patroni_read_options(const json_t *json, struct ha_settings *settings)
{
    const char *sites = json_text(json, "synchronous_cross_site", "");

    settings->awaits_end_of_wal = patroni_number(json, "primary_race_backoff", 0) > 0;
    settings->sets_standby_slots = flag_of(json, "manage_synchronized_standby_slots");
    settings->sync_sites = strcasecmp(sites, "local_only") == 0            ? SYNC_SAME_SITE
                           : strcasecmp(sites, "remote_only") == 0         ? SYNC_OTHER_SITES
                           : fnmatch("prefer_*", sites, FNM_CASEFOLD) == 0 ? SYNC_PREFERRED_SITES
                                                                           : SYNC_ALL_SITES;
}

/* ---- predicting ---- */

static void add(struct ha_window *window, const char *name, int64_t min_ms, int64_t max_ms)
{
    window->phases[window->count++] = (struct ha_phase){name, min_ms, max_ms};
    window->min_ms += min_ms;
    window->max_ms += max_ms;
}

/* From the moment that a primary takes writes. `was_down`: the proxy had surely taken it out. */
static void add_return(struct ha_window *window, const struct patroni_config *config,
                       const struct topology *topology, bool was_down)
{
    int64_t rise_ms = (topology->endpoint.rise - 1) * topology->endpoint.fast_interval_ms;
    int64_t route_ms = topology->endpoint.check_interval_ms + rise_ms;
    /* a standby turns to the new leader in its next cycle at the latest */
    int64_t sync_ms =
        config->synchronous_mode != PATRONI_SYNC_OFF ? config->loop_wait * SECOND_MS : 0;

    if (sync_ms > 0)
        add(window, "sync", 0, sync_ms);
    if (topology->endpoint.check_interval_ms > 0) {
        add(window, "route", was_down ? rise_ms : 0, route_ms);
        window->max_ms -= route_ms < sync_ms ? route_ms : sync_ms; /* they run side by side */
    }
    add(window, "reconnect", 0, RECONNECT_MS);
}

/*
 * Under primary_race_backoff the standbys wait for loop_wait, and their cycle may come a moment
 * before that is over. They wait on while a primary without its Patroni sends them WAL, and not at
 * all in a switchover that names its candidate.
 */
static void add_takeover(struct ha_window *window, const struct patroni_config *config,
                         const struct topology *topology, enum fault_failure failure)
{
    bool released = failure == FAILURE_SWITCHOVER || failure == FAILURE_POSTGRES;
    int64_t least_s = config->primary_race_backoff > 0 ? config->loop_wait : 0;
    int64_t most_s =
        MAX(2 * least_s, failure == FAILURE_MANAGER ? config->primary_race_backoff : 0);

    /* after an expiry, the candidates may ask the old leader, and wait for its answer in vain */
    add(window, "elect", failure == FAILURE_SWITCHOVER ? 0 : least_s * SECOND_MS,
        most_s * SECOND_MS + ELECTION_MS + (released ? 0 : API_TIMEOUT_MS));
    add(window, "promote", 0, PROMOTION_MS);
    add_return(window, config, topology, true);
}

/* The leader renewed its lock at most one cycle before it failed. */
static void add_expiry(struct ha_window *window, const struct patroni_config *config)
{
    add(window, "expire", (config->ttl - config->loop_wait) * SECOND_MS, config->ttl * SECOND_MS);
}

/* The leader starts PostgreSQL again itself; if read-only at first, it promotes it a cycle later.
 */
static void add_crash(struct ha_window *window, const struct patroni_config *config,
                      const struct topology *topology)
{
    add(window, "detect", 0, config->loop_wait * SECOND_MS);
    if (config->primary_start_timeout == 0) {
        add_takeover(window, config, topology, FAILURE_POSTGRES);
        return;
    }
    add(window, "restart", 0, CRASH_RECOVERY_MS + config->loop_wait * SECOND_MS);
    add_return(window, config, topology, false);
}

bool patroni_predict(const struct patroni_config *config, const struct topology *topology,
                     enum fault_failure failure, struct ha_window *ret_window)
{
    struct ha_window window = {0};

    /*
     * A leader keeps the lead while its open session answers, and in failsafe mode also without the
     * DCS if it reaches all members.
     */
    if (failure == FAILURE_OTHER || failure == FAILURE_MANAGER_EXIT ||
        failure == FAILURE_PARTIAL_HANG || (failure == FAILURE_DCS_LINK && config->failsafe_mode))
        return false;
    if (failure == FAILURE_POSTGRES) {
        add_crash(&window, config, topology);
    } else if (failure == FAILURE_SWITCHOVER) {
        add(&window, "expire", 0, SHUTDOWN_MS);
        add_takeover(&window, config, topology, failure);
    } else {
        add_expiry(&window, config);
        add_takeover(&window, config, topology, failure);
    }
    *ret_window = window;
    return true;
}

/* ---- the promise ---- */

int64_t patroni_lost_node_ms(const struct patroni_config *config, const struct topology *topology)
{
    struct ha_window window = {0};

    patroni_predict(config, topology, FAILURE_NODE, &window);
    return window.max_ms;
}

/* Patroni's manual: loop_wait + primary_start_timeout + loop_wait at worst. */
int64_t patroni_failed_start_ms(const struct patroni_config *config,
                                const struct topology *topology)
{
    struct patroni_config at_once = *config;
    struct ha_window window = {0};

    at_once.primary_start_timeout = 0;
    patroni_predict(&at_once, topology, FAILURE_POSTGRES, &window);
    return window.max_ms + (config->loop_wait + config->primary_start_timeout) * SECOND_MS;
}

/* With a short primary_start_timeout, a restart that succeeds can be the longer case. */
static int64_t longest_crash_ms(const struct patroni_config *config,
                                const struct topology *topology)
{
    struct ha_window restart = {0};

    patroni_predict(config, topology, FAILURE_POSTGRES, &restart);
    return config->primary_start_timeout == 0
               ? restart.max_ms
               : MAX(restart.max_ms, patroni_failed_start_ms(config, topology));
}

static const char *failover_advice(struct arena *arena, const struct patroni_config *config,
                                   const struct topology *topology)
{
    int64_t promise_ms = topology->promise.failover_ms;
    int64_t node_ms = patroni_lost_node_ms(config, topology);

    if (promise_ms == 0 || node_ms <= promise_ms)
        return NULL;
    return arena_printf(arena,
                        "with %sttl %" PRId64 " and loop_wait %" PRId64
                        " a lost node can stop writes for %.1f s, but the promise is %g s",
                        config->primary_race_backoff > 0 ? "primary_race_backoff, " : "",
                        config->ttl, config->loop_wait, (double) node_ms / SECOND_MS,
                        (double) promise_ms / SECOND_MS);
}

static const char *restart_advice(struct arena *arena, const struct patroni_config *config,
                                  const struct topology *topology)
{
    int64_t promise_ms = topology->promise.failover_ms;
    int64_t total_ms = patroni_failed_start_ms(config, topology);

    if (promise_ms == 0 || config->primary_start_timeout == 0 || total_ms <= promise_ms)
        return NULL;
    return arena_printf(arena,
                        "with primary_start_timeout %" PRId64
                        " a crashed primary that does not start again can stop writes for %.1f s, "
                        "but the promise is %g s",
                        config->primary_start_timeout, (double) total_ms / SECOND_MS,
                        (double) promise_ms / SECOND_MS);
}

static const char *durability_advice(const struct patroni_config *config,
                                     const struct topology *topology)
{
    bool quorum = strcmp(topology->promise.durability, "quorum") == 0;

    if (!quorum && strcmp(topology->promise.durability, "no-loss") != 0)
        return NULL;
    if (config->synchronous_mode == PATRONI_SYNC_OFF)
        return "Patroni's synchronous_mode is off, so a failover can lose acknowledged commits";
    if (quorum && !config->synchronous_mode_strict)
        return "Patroni's synchronous_mode_strict is off, so commits stop waiting when no standby "
               "is left";
    return NULL;
}

struct ha_settings patroni_settings(struct arena *arena, const struct patroni_config *config,
                                    const struct topology *topology)
{
    /* a former leader demotes, rewinds, follows and joins the synchronous set, a cycle each */
    int64_t rejoin_s = config->ttl + 4 * config->loop_wait + 2 * config->retry_timeout;

    return (struct ha_settings){.failover_ms = patroni_lost_node_ms(config, topology),
                                .crash_ms = longest_crash_ms(config, topology),
                                .cycle_ms = config->loop_wait * SECOND_MS,
                                .rejoin_ms = rejoin_s * SECOND_MS,
                                .reaction_ms = config->retry_timeout * SECOND_MS,
                                .durability_advice = durability_advice(config, topology),
                                .failover_advice = failover_advice(arena, config, topology),
                                .restart_advice = restart_advice(arena, config, topology)};
}

/* SPDX-License-Identifier: MIT */
/*
 * `ha: { manager: patroni }` (docs/patroni.md). Patroni starts, stops and promotes PostgreSQL;
 * Ordeal reads its settings and its view of the members, asks it for switchovers, and watches.
 */
#include <math.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "faults/patroni/patroni_keys.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "lib/pg/setting_value.h"
#include "lib/pg/slot_name.h"
#include "topologies/ha/patroni/patroni_advice.h"
#include "topologies/ha/patroni/patroni_calls.h"
#include "topologies/ha/patroni/patroni_cluster.h"
#include "topologies/ha/patroni/patroni_lock.h"
#include "topologies/ha/watch.h"

enum { WATCHDOG_ASK_MS = 5000 };
enum { SAFETY_MARGIN_S = 5, MAX_LAG_BYTES = 1048576 }; /* Patroni's defaults */

struct patroni {
    struct watch *watch;
    struct patroni_lock *lock;
};

static struct patroni_config config_of(const struct ha *ha)
{
    return patroni_config_read(ha->settings.values, json_text(ha->settings.values, "version", ""));
}

/* ---- before the run ---- */

/* Every member must answer: one whose Patroni is down would take no part in a failover. */
static enum status refuse_silent(const struct patroni_replies *answers, struct error *err)
{
    for (size_t i = 0; i < answers->count; i++) {
        const struct patroni_reply *answer = &answers->items[i];

        if (answer->body != NULL)
            continue;
        error_set(err, STATUS_REFUSED, "the state of Patroni on %s is unknown: %s",
                  answer->node->name, answer->problem);
        error_hint(err, "Patroni must be running on that node and able to reach its DCS. Check the "
                        "REST API settings ha.port, ha.tls and ha.ca in the topology.");
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

static const json_t *first_body(const struct patroni_replies *answers)
{
    for (size_t i = 0; i < answers->count; i++)
        if (answers->items[i].body != NULL)
            return answers->items[i].body;
    return NULL;
}

/* Patroni 2 ignores failsafe_mode and primary_start_timeout, which scenarios set. */
static enum status refuse_old(const struct patroni_replies *members, struct error *err)
{
    for (size_t i = 0; i < members->count; i++) {
        const struct patroni_reply *member = &members->items[i];
        const char *version = json_text(json_object_get(member->body, "patroni"), "version", NULL);

        if (version == NULL || patroni_is_at_least(version, 3, 0))
            continue;
        error_set(err, STATUS_REFUSED, "%s runs Patroni %s, but Ordeal needs 3.0 or later",
                  member->node->name, version);
        error_hint(err, "Upgrade Patroni, or set `ha: { manager: observe }` in the topology.");
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

/* Each member leaves maintenance mode in a cycle of its own, after the configuration says so. */
static enum status refuse_paused(const struct patroni_config *config,
                                 const struct patroni_replies *members, struct error *err)
{
    bool paused = config->pause;

    for (size_t i = 0; i < members->count; i++)
        paused = paused || json_flag(members->items[i].body, "pause", false);
    if (!paused)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "Patroni is paused (maintenance mode): it would not fail over");
    error_hint(err, "Run `patronictl resume --wait`.");
    return STATUS_REFUSED;
}

/* It would look like a failover that no step has caused. */
static enum status refuse_scheduled(const json_t *cluster, const json_t *member, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *scope = json_text(json_object_get(member, "patroni"), "scope", "CLUSTER");
    const json_t *scheduled = json_object_get(cluster, "scheduled_switchover");

    if (scheduled == NULL)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "Patroni has a switchover scheduled for %s",
              json_text(scheduled, "at", "an unknown time"));
    error_hint(err, "Wait for it, or cancel it with `patronictl flush %s switchover`.",
               quote_shell(arena, scope));
    return STATUS_REFUSED;
}

/* Only the leader holds the device open. */
static enum status find_watchdog(struct ha *ha, const json_t *cluster, int64_t ttl,
                                 struct error *err)
{
    const char *name = patroni_leader(cluster);
    const struct topology_node *leader = name != NULL ? topology_member(ha->topology, name) : NULL;
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *result = NULL;

    if (leader == NULL) {
        error_set(err, STATUS_REFUSED, "no database node holds Patroni's leader lock");
        error_hint(err, "See `patronictl list`. A standby cluster cannot be tested.");
        return STATUS_REFUSED;
    }
    if (cluster_call(ha->cluster, leader->name, "ha.watchdog", NULL, WATCHDOG_ASK_MS, &result,
                     err) != STATUS_OK)
        return error_context(err, "could not determine whether Patroni on %s has a watchdog",
                             leader->name);
    if (REPLY_OF(arena, ha_watchdog, result)->device != NULL)
        ha->settings.watchdog_ms = (ttl - SAFETY_MARGIN_S) * 1000;
    ha->settings.watchdog_known = true;
    return STATUS_OK;
}

static void keep_settings(struct ha *ha, struct arena *arena, const struct patroni_config *config,
                          const json_t *json, struct texts versions)
{
    OWNED_JSON json_t *names = json_array();
    json_t *slots = json_object_get(json, "slots");

    ha->settings = patroni_settings(arena, config, ha->topology);
    ha->settings.values = patroni_config_json(config);
    json_object_set_new(ha->settings.values, "version", json_string(versions.items[0]));
    if (versions.count > 1)
        json_object_set_new(ha->settings.values, "versions", json_from_argv(versions.items));
    ha->settings.others = patroni_other_settings(arena, json);
    patroni_read_options(json, &ha->settings);
    json_own(arena, ha->settings.values);
    for (void *at = json_object_iter(slots); at != NULL; at = json_object_iter_next(slots, at))
        json_array_append_new(names, json_string(json_object_iter_key(at)));
    if (json_array_size(names) > 0)
        json_object_set(ha->settings.values, "permanent_slots", names);
}

static int compare_versions(const void *one, const void *other)
{
    return strverscmp(*(const char *const *) one, *(const char *const *) other);
}

/* Those of all members that have answered, the oldest first; none if one reports none. */
static struct texts versions_of(struct arena *arena, const struct patroni_replies *members)
{
    const char **items = arena_array(arena, members->count + 1, sizeof *items);
    struct texts versions = {.items = items};

    EACH (member, *members) {
        const char *version = json_text(json_object_get(member->body, "patroni"), "version", NULL);

        if (version == NULL && member->body != NULL)
            return (struct texts){0};
        if (version != NULL && !texts_has(versions, version))
            items[versions.count++] = version;
    }
    qsort(items, versions.count, sizeof *items, compare_versions);
    return versions;
}

static bool has_permanent_member_slots(const struct topology *topology, const json_t *slots)
{
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0 &&
            json_object_get(slots, slot_name_of(arena, topology->nodes[i].application_name)) ==
                NULL)
            return false;
    return true;
}

/* A member's key outlasts its last renewal by ttl. Before 4.0, its slot goes with that key. */
static void keep_slot_ttl(struct ha *ha, const json_t *config, const char *version)
{
    const struct patroni_config timers = config_of(ha);
    bool retains = patroni_is_at_least(version, 4, 0);
    enum { DEFAULT_S = 1800 };
    const char *text = json_text(config, "member_slots_ttl", NULL);
    double us = 1e6 * (double) json_number(config, "member_slots_ttl", DEFAULT_S);

    if (has_permanent_member_slots(ha->topology, json_object_get(config, "slots")))
        return;
    if (text != NULL && !setting_amount(text, "s", &us))
        us = 1e6 * DEFAULT_S;
    int64_t retained_ms = retains ? (int64_t) fmin(fmax(us / 1000, 0), 1e12) : 0;
    ha->settings.slot_kept_ms = 1000 * MAX(timers.ttl - timers.loop_wait, 0) + retained_ms;
    ha->settings.slot_setting = retains ? "member_slots_ttl" : "ttl";
    ha->settings.slot_setting_ms = retains ? retained_ms : 1000 * timers.ttl;
}

/* The settings are kept as long as one member reports them, also when a run must be refused. */
static enum status patroni_inspect(struct ha *ha, struct arena *arena, struct error *err)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    struct patroni_replies configs = {0}, clusters = {0}, members = {0};

    TRY(patroni_ask_all(ha, scratch, "/config", &configs, err));
    if (first_body(&configs) != NULL) {
        TRY(patroni_ask_all(ha, scratch, "/cluster", &clusters, err));
        TRY(patroni_ask_all(ha, scratch, "/patroni", &members, err));
    }
    const json_t *cluster = first_body(&clusters), *member = first_body(&members);
    const struct texts versions = versions_of(scratch, &members);
    const char *version = versions.count > 0 ? versions.items[0] : NULL;
    struct patroni_config config = {0};
    if (version != NULL) {
        config = patroni_config_read(first_body(&configs), version);
        keep_settings(ha, arena, &config, first_body(&configs), versions);
        keep_slot_ttl(ha, first_body(&configs), version);
        ha->settings.max_lag_bytes =
            patroni_number(first_body(&configs), "maximum_lag_on_failover", MAX_LAG_BYTES);
        ha->settings.overridden = patroni_overridden(arena, first_body(&configs), &config);
    }
    TRY(refuse_silent(&configs, err));
    TRY(refuse_silent(&clusters, err));
    TRY(refuse_silent(&members, err));
    if (version == NULL)
        return error_set(err, STATUS_REFUSED,
                         "the REST API of a member does not report a Patroni version");
    TRY(refuse_old(&members, err));
    TRY(refuse_paused(&config, &members, err));
    TRY(refuse_scheduled(cluster, member, err));
    TRY(patroni_match_members(cluster, ha->topology, err));
    return find_watchdog(ha, cluster, config.ttl, err);
}

static bool predict(const struct ha *ha, enum fault_failure failure, struct ha_window *ret_window)
{
    const struct patroni_config config = config_of(ha);

    return ha->settings.values != NULL &&
           patroni_predict(&config, ha->topology, failure, ret_window);
}

/* ---- during the run ---- */

/* PostgreSQL says who is what. Patroni must agree, on every member, before the next failure. */
static enum status patroni_state(struct ha *ha, struct arena *arena, struct ha_state *ret_state,
                                 struct error *err)
{
    const struct patroni_config config = config_of(ha);
    struct patroni_replies clusters = {0};

    TRY(ha_ask(ha, arena, ret_state, err));
    if (ha_healthy(ret_state, NULL))
        TRY(patroni_ask_all(ha, arena, "/cluster", &clusters, err));
    patroni_read_tags(first_body(&clusters), ret_state);
    for (size_t i = 0; i < clusters.count && ret_state->manager_problem == NULL; i++) {
        const struct patroni_reply *answer = &clusters.items[i];

        ret_state->manager_problem =
            answer->body != NULL
                ? patroni_problem(arena, answer->body, &config,
                                  ha->settings.sync_sites != SYNC_ALL_SITES, ret_state)
                : arena_printf(arena, "%s: could not get the cluster state from Patroni (%s)",
                               answer->node->name, answer->problem);
    }
    return STATUS_OK;
}

static const char *why_no_promotion(const struct ha *ha, const struct ha_state *state)
{
    bool synchronous = config_of(ha).synchronous_mode != PATRONI_SYNC_OFF;
    int64_t primary_lsn = (int64_t) ha_primary(state)->lsn;

    for (const struct ha_member *member = state->members; member < state->members + state->count;
         member++)
        if (member->running && ha_is_candidate(member) &&
            (synchronous ? member->sync
                         : primary_lsn - (int64_t) member->lsn <= ha->settings.max_lag_bytes))
            return NULL;
    return synchronous ? "Patroni promotes only a synchronous standby, and none would be left"
                       : "every standby is further behind than maximum_lag_on_failover";
}

static enum status patroni_begin(struct ha *ha, struct error *err)
{
    struct watch *watch = NULL;

    TRY(watch_begin(ha, &watch, err));
    struct patroni *patroni = calloc(1, sizeof *patroni);
    if (patroni == NULL)
        abort(); /* as an arena does */
    patroni->watch = watch;
    if (watch_primary(watch) != NULL)
        patroni->lock = patroni_lock_follow(ha, watch);
    ha->private_state = patroni;
    return STATUS_OK;
}

static enum status patroni_attend(struct ha *ha, struct error *err)
{
    const struct patroni *patroni = ha->private_state;

    return watch_attend(ha, patroni->watch, err);
}

static enum status patroni_recover(struct ha *ha, int64_t deadline_ns, struct error *err)
{
    const struct patroni *patroni = ha->private_state;

    return watch_recover(ha, patroni->watch, deadline_ns, err);
}

/* Whether it wants a standby that has returned as a synchronous one shows in its next cycles. */
static enum status patroni_settle(struct ha *ha, struct error *err)
{
    return ha->settings.sync_sites == SYNC_ALL_SITES
               ? STATUS_OK
               : cluster_pause(ha->cluster, 2 * ha->settings.cycle_ms, err);
}

static void patroni_end(struct ha *ha)
{
    struct patroni *patroni = ha->private_state;

    patroni_lock_end(patroni->lock);
    watch_free(patroni->watch);
    free(patroni);
    ha->private_state = NULL;
}

/* Patroni writes the recovery settings at a demotion, and they stay after a promotion. */
static const char *const owned_settings[] = {"synchronous_standby_names",
                                             "synchronized_standby_slots",
                                             "primary_conninfo",
                                             "primary_slot_name",
                                             "recovery_target*",
                                             "recovery_min_apply_delay",
                                             "recovery_end_command",
                                             "restore_command",
                                             "archive_cleanup_command",
                                             "promote_trigger_file",
                                             NULL};

const struct ha_driver ha_patroni = {
    .name = "patroni",
    .summary = "Patroni performs the failover; Ordeal reads its settings and requests switchovers",
    .whose = "Patroni",
    .process = "patroni",
    .api_port = 8008,
    .rebuild_command = "patronictl reinit",
    .uses_dcs = true,
    .owned_settings = owned_settings,
    .inspect = patroni_inspect,
    .predict = predict,
    .advise = patroni_advise,
    .change_commands = patroni_change_commands,
    .switchover = patroni_switchover,
    .why_no_promotion = why_no_promotion,
    .begin = patroni_begin,
    .state = patroni_state,
    .attend = patroni_attend,
    .recover = patroni_recover,
    .settle = patroni_settle,
    .end = patroni_end,
};

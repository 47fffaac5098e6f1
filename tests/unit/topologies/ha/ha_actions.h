/* SPDX-License-Identifier: MIT */
/* What the agents' methods do to the model of ha_model.h. */
#ifndef ORDEAL_TESTS_UNIT_HA_ACTIONS_H
#define ORDEAL_TESTS_UNIT_HA_ACTIONS_H

#include "tests/unit/topologies/ha/ha_clock.h"
#include "tests/unit/topologies/ha/ha_model.h"

static bool fake_dead;         /* the process under test: its last call is cut short, too */
static const char *fake_route; /* where the endpoint is open */

static inline void fake_repoint(struct model_node *node, const char *source)
{
    struct model_node *from = source == NULL ? NULL : model_at(source);

    node->receiving = source != NULL && node->delay == NULL;
    node->source = from == NULL ? NULL : from->name;
    if (node->receiving && from != NULL && from->timeline > node->timeline)
        node->timeline = from->timeline;
    model_flow();
}

static inline json_t *fake_copy(struct model_node *node, const json_t *params, const char *method)
{
    struct model_node *from = model_at(json_text(params, "source", "n1"));

    node->half = fake_dead;
    node->standby = true;
    node->erased = false;
    node->timeline = from->timeline;
    node->lsn = from->lsn;
    node->source = from->name;
    node->receiving = true;
    node->slot = node->slot == NULL ? NULL : node->name;
    memset(node->slots, 0, sizeof node->slots);
    fake_now_ns += node->copy_ms * NS_PER_MS;
    node->half = node->half || (json_number(params, "stall_ms", 0) == 0 &&
                                json_number(params, "timeout_ms", 0) < node->copy_ms);
    if (strcmp(method, "postgres.rebuild") == 0) {
        node->incarnation = "rebuilt";
        node->stuck = false;
    }
    return json_pack("{s:s, s:s, s:s, s:I, s:i, s:i}", "how", strchr(method, '.') + 1, "source",
                     from->name, "slot", node->name, "done_ns", (json_int_t) fake_now_ns,
                     "archived", 0, "not_archived", 0);
}

static inline const char *fake_keep(const char *text)
{
    static char kept[32][32];
    size_t i = 0;

    while (kept[i][0] != '\0' && strcmp(kept[i], text) != 0)
        i++;
    snprintf(kept[i], sizeof kept[i], "%s", text);
    return text[0] == '\0' ? "" : kept[i];
}

static inline bool fake_lists(const json_t *names, const char *name)
{
    for (size_t i = 0; i < json_array_size(names); i++)
        if (strcmp(json_string_value(json_array_get(names, i)), name) == 0)
            return true;
    return false;
}

static inline void fake_take_slots(struct model_node *node, const json_t *params)
{
    json_t *names = json_array();

    for (size_t i = 0; i < 4 && node->slots[i] != NULL; i++)
        if (!json_flag(params, "drop_others", false) &&
            !fake_lists(json_object_get(params, "drop"), node->slots[i]) &&
            !fake_lists(json_object_get(params, "unreserved"), node->slots[i]) &&
            !fake_lists(json_object_get(params, "ensure"), node->slots[i]))
            json_array_append_new(names, json_string(node->slots[i]));
    json_array_extend(names, json_object_get(params, "ensure"));
    json_array_extend(names, json_object_get(params, "unreserved"));
    memset(node->slots, 0, sizeof node->slots);
    for (size_t i = 0; i < json_array_size(names); i++)
        node->slots[i] = fake_keep(json_string_value(json_array_get(names, i)));
    json_decref(names);
}

static inline void fake_receiver(struct model_node *node, const json_t *params)
{
    const char *source = json_text(params, "source", NULL);

    if (source != NULL && node->slot != NULL)
        node->slot = fake_keep(json_text(params, "slot", node->name));
    fake_repoint(node, source);
}

static inline void fake_power(const json_t *params)
{
    struct model_node *node = model_at(json_text(params, "node", ""));

    node->silent = strcmp(json_text(params, "word", ""), "on") != 0;
    node->running = node->accepting = false;
}

/* Methods of agents without a database. */
static inline json_t *fake_do_elsewhere(const char *method, const json_t *params)
{
    if (strcmp(method, "power") == 0)
        fake_power(params);
    else
        fake_route =
            json_flag(params, "open", false) ? model_at(json_text(params, "host", ""))->name : NULL;
    return json_object();
}

static inline struct model_node stopped(const struct model_node *node)
{
    struct model_node copy = *node;

    copy.running = copy.accepting = copy.frozen = false;
    copy.orphans = 0;
    return copy;
}

/* Until its time is up, when nobody acknowledges: an answer without an instant. */
static inline json_t *fake_commit(const struct model_node *node)
{
    bool acknowledged = model_acknowledges(node);

    if (!acknowledged)
        fake_now_ns += 2 * NS_PER_SECOND;
    return json_pack("{s:b, s:b, s:s, s:o?, s:[], s:s, s:i}", "waited", 1, "seen_waiting", 1,
                     "event", "", "ack_ns", acknowledged ? json_integer(fake_now_ns) : NULL,
                     "standbys", "sync_set", node->sync_set, "needed", 1);
}

static inline void fake_start(struct model_node *node)
{
    node->running = true;
    node->accepting = !node->stuck;
    node->ruined = node->ruined || node->half;
}

/* Crash recovery replays a segment a second, and its checkpoint writes 100 MB a second. */
static inline json_t *fake_state(struct model_node *node)
{
    if (node->replay_until_ns > 0)
        node->accepting = node->running && fake_now_ns >= node->replay_until_ns;
    json_t *state = model_state(node);
    if (fake_now_ns < node->sync_until_ns)
        json_object_set_new(state, "syncing_cpu_ns", json_integer(node->stuck ? 1 : fake_now_ns));
    else if (fake_now_ns < node->replay_until_ns - node->checkpoint_ns)
        json_object_set_new(state, "recovering",
                            json_sprintf("%024llX", (long long) (fake_now_ns / NS_PER_SECOND)));
    else if (fake_now_ns < node->replay_until_ns)
        json_object_set_new(state, "written_bytes", json_integer(fake_now_ns / 10));
    return state;
}

static inline json_t *fake_do(struct model_node *node, const char *method, const json_t *params)
{
    if (strcmp(method, "postgres.state") == 0)
        return fake_state(node);
    if (strcmp(method, "ha.request") == 0)
        return json_pack("{s:i, s:s}", "status", 503, "body", "");
    if (strcmp(method, "postgres.fence") == 0 || strcmp(method, "postgres.stop") == 0)
        *node = stopped(node);
    else if (strcmp(method, "postgres.start") == 0)
        fake_start(node);
    else if (strcmp(method, "postgres.receiver") == 0)
        fake_receiver(node, params);
    else if (strcmp(method, "postgres.slots") == 0)
        fake_take_slots(node, params);
    else if (strcmp(method, "postgres.rewind") == 0 || strcmp(method, "postgres.rebuild") == 0)
        return fake_copy(node, params, method);
    else if (strcmp(method, "postgres.restore") == 0) {
        node->erased = node->standby = false;
        node->incarnation = "restored";
        node->timeline++;
    } else if (strcmp(method, "postgres.promote") == 0) {
        node->standby = node->receiving = false;
        node->timeline++;
        return json_pack("{s:I, s:i, s:s, s:[{s:i, s:s}]}", "promoted_ns", (json_int_t) fake_now_ns,
                         "timeline", (int) node->timeline, "fork_lsn", "0/5000000", "history",
                         "timeline", 1, "lsn", "0/5000000");
    } else if (strcmp(method, "postgres.quorum-wait") == 0)
        return fake_commit(node);
    return json_object();
}

#endif

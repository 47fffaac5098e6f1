/* SPDX-License-Identifier: MIT */
#include "orchestrator/replay/replay.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/common/setting_list.h"
#include "faults/manager.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "orchestrator/base/words.h"
#include "orchestrator/scenario/data_risk.h"
#include "orchestrator/scenario/scenario_reading.h"

void replay_done(struct replay *replay)
{
    json_decref(replay->nodes);
    json_decref(replay->differences);
    replay->nodes = replay->differences = NULL;
}

static void differ(struct replay *replay, const char *format, ...) PRINTF_LIKE(2, 3);

static void differ(struct replay *replay, const char *format, ...)
{
    char text[512];
    va_list args;

    va_start(args, format);
    utf8_format(text, sizeof text, format, args);
    va_end(args);
    json_array_append_new(replay->differences, json_string(text));
}

static const char *run_of(const struct replay *replay)
{
    return replay->record->start->run;
}

/* ---- is it possible? ---- */

static enum status check_nodes(const struct replay *replay, const struct event_step_start *step,
                               struct error *err)
{
    EACH (node, step->targets) {
        if (topology_node(replay->topology, *node) != NULL)
            continue;
        error_set(err, STATUS_REFUSED, "step %s acted on %s, which topology %s does not have",
                  step->step, *node, replay->topology->name);
        error_hint(err, "A replay needs every node that the original run acted on.");
        return STATUS_REFUSED;
    }
    return STATUS_OK;
}

static const struct event_step_start *begun(const struct replay *replay, const char *step)
{
    RECORD_EACH (replay->record, step_start, event)
        if (strcmp(event->step, step) == 0)
            return event;
    return NULL;
}

static enum status check_step(const struct replay *replay, const struct run_step *step,
                              struct error *err)
{
    const struct event_step_start *event = begun(replay, step->name);

    if (event == NULL) {
        error_set(err, STATUS_REFUSED, "step %s did not start in run %s", step->name,
                  run_of(replay));
        error_hint(
            err, "Only steps that started can be replayed. Choose a run that completed its steps.");
        return STATUS_REFUSED;
    }
    if (!step->pause.known && event->targets.count == 0)
        return error_set(err, STATUS_REFUSED, "step %s was skipped without a target in run %s",
                         step->name, run_of(replay));
    if (step->fault != NULL && fault_find(step->fault) == NULL)
        return error_set(err, STATUS_REFUSED, "step %s: this version of Ordeal has no fault %s",
                         step->name, step->fault);
    return check_nodes(replay, event, err);
}

static void compare_text(struct replay *replay, const char *what, const char *then, const char *now)
{
    if (strcmp(then, now) != 0)
        differ(replay, "%s was %s and is now %s", what, then, now);
}

static void compare_surroundings(struct replay *replay)
{
    const struct topology *now = replay->topology;
    const struct run_topology *then = replay->record->topology;

    compare_text(replay, "the version of Ordeal", replay->record->start->ordeal, ordeal_version);
    compare_text(replay, "the topology", then->name, now->name);
    compare_text(replay, "the promised durability", promise_words[then->promise.durability],
                 now->promise.durability);
    compare_text(replay, "the HA manager", then->ha.manager, now->ha.manager);
    compare_text(replay, "the fencing method", then->ha.fence, now->ha.fence);
    if ((then->promise.load != NULL ? then->promise.load->wal_bytes_per_second : 0) !=
        now->load.wal_rate)
        differ(replay, "the topology now states another WAL rate");
    if (then->database.version != now->database.version)
        differ(replay, "PostgreSQL was version %lld and is now %lld",
               (long long) then->database.version, (long long) now->database.version);
    if (then->nodes.count != now->node_count)
        differ(replay, "the topology had %zu nodes and now has %zu", then->nodes.count,
               now->node_count);
}

enum status replay_check(struct replay *replay, struct error *err)
{
    replay->nodes = json_object();
    replay->differences = json_array();
    TRY(record_require_intact(replay->record, err));
    EACH (step, replay->record->scenario->method)
        TRY(check_step(replay, step, err));
    compare_surroundings(replay);
    return STATUS_OK;
}

/* ---- roles ---- */

/* The first look at the members is the preflight's. */
static const struct event_member *member_then(const struct replay *replay, const char *node)
{
    RECORD_EACH (replay->record, member, member)
        if (strcmp(member->node, node) == 0)
            return member;
    return NULL;
}

static const char *role_now(const struct ha_member *member)
{
    return member->primary ? "primary" : member->running ? "standby" : "down";
}

static const char *primary_then(const struct replay *replay)
{
    RECORD_EACH (replay->record, member, member)
        if (member->role == MEMBER_PRIMARY)
            return member->node;
    return NULL;
}

/*
 * Maps the recorded primary to the current one. The reverse is mapped too, since otherwise two
 * recorded nodes would both stand for the current primary.
 */
static enum status swap_primary(struct replay *replay, const struct ha_state *state,
                                struct error *err)
{
    const char *then = primary_then(replay);

    if (then == NULL || state->primary == NULL || topology_node(replay->topology, then) == NULL)
        return error_set(
            err, STATUS_REFUSED,
            "following roles needs exactly one primary both in the recorded run and now");
    if (strcmp(then, state->primary->name) == 0)
        return STATUS_OK;
    json_object_set_new(replay->nodes, then, json_string(state->primary->name));
    json_object_set_new(replay->nodes, state->primary->name, json_string(then));
    differ(replay, "%s and the recorded run's primary %s swap places", state->primary->name, then);
    return STATUS_OK;
}

static const char *name_now(const struct replay *replay, const char *then)
{
    const char *now = values_text((struct values){replay->nodes}, then);

    return now != NULL ? now : then;
}

enum status replay_place(struct replay *replay, const struct ha_state *state, bool follow,
                         struct error *err)
{
    if (follow)
        TRY(swap_primary(replay, state, err));
    for (size_t i = 0; i < state->count; i++) {
        const char *now = state->members[i].node->name;
        const char *then = name_now(replay, now); /* a swap is its own inverse */
        const struct event_member *member = member_then(replay, then);
        const char *role = member == NULL ? "absent" : member_role_words[member->role];

        if (member == NULL || strcmp(role, role_now(&state->members[i])) != 0) {
            error_set(err, STATUS_REFUSED,
                      "roles have changed: %s was %s in run %s, and %s is now %s", then, role,
                      run_of(replay), now, role_now(&state->members[i]));
            error_hint(err, "Switch over first, or use --follow-roles to put the current primary "
                            "in place of the recorded one.");
            return STATUS_REFUSED;
        }
        if (member->sync != state->members[i].sync)
            differ(replay, "%s was %sa synchronous standby, but %s is %s", then,
                   state->members[i].sync ? "not " : "", now,
                   state->members[i].sync ? "one" : "not");
    }
    return STATUS_OK;
}

/* ---- settings that an earlier version recorded ---- */

static char *trimmed(char *text)
{
    text += strspn(text, " \t\n");
    size_t length = strlen(text);

    while (length > 0 && strchr(" \t\n", text[length - 1]) != NULL)
        text[--length] = '\0';
    if (length < 2 || text[0] != '\'' || text[length - 1] != '\'')
        return text;
    text[length - 1] = '\0';
    return text + 1;
}

/* Only a semicolon ended a value then, and a quote in it was not doubled. */
static const char *requoted(struct arena *arena, const char *recorded)
{
    OWNED_BUFFER struct buffer text = BUFFER(2 * strlen(recorded) + 1024);
    char *rest = arena_strdup(arena, recorded);

    for (char *value; (value = strsep(&rest, ";")) != NULL;) {
        char *name = strsep(&value, "=");

        if (value == NULL)
            continue;
        buffer_printf(&text, "%s%s='", text.length > 0 ? "; " : "", trimmed(name));
        for (value = trimmed(value); *value != '\0'; value++)
            buffer_append(&text, *value == '\'' ? "''" : value, *value == '\'' ? 2 : 1);
        buffer_puts(&text, "'");
    }
    return arena_strdup(arena, buffer_text(&text));
}

const char *replay_settings(struct arena *arena, const char *recorded)
{
    OWNED_JSON json_t *list = NULL;

    if (recorded == NULL || manager_of_settings(recorded) != NULL ||
        setting_list_parse(recorded, &list, NULL) == STATUS_OK)
        return recorded;
    return requoted(arena, recorded);
}

static void update_settings(const struct fault *fault, json_t *params)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *copy = json_deep_copy(params);
    struct error ignored = {0};

    for (const struct param *param = fault->params; param->type != PARAM_END; param++) {
        const char *text =
            param->settings ? values_text((struct values){params}, param->name) : NULL;

        if (text != NULL && fault_validate(fault, copy, &ignored) != STATUS_OK)
            json_object_set_new(params, param->name, json_string(requoted(arena, text)));
    }
}

/* ---- the file ---- */

static json_t *names_now(const struct replay *replay, struct values names)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *list = json_array();

    for (const char *const *name = json_argv(arena, names.json); *name != NULL; name++)
        json_array_append_new(list, json_string(name_now(replay, *name)));
    return list;
}

static bool has_word(struct values values, const char *key, const char *word)
{
    return values_text(values, key) != NULL && strcmp(values_text(values, key), word) == 0;
}

/* A parameter that the fault no longer has is left out. */
static json_t *with_file(const struct replay *replay, const struct run_step *step,
                         struct values recorded)
{
    const struct fault *fault = fault_find(step->fault);
    OWNED_JSON json_t *params = values_json(recorded);
    json_t *with = json_object();

    update_settings(fault, params);
    for (const struct param *param = fault->params; param->type != PARAM_END; param++) {
        OWNED_JSON json_t *value = values_member_json((struct values){params}, param->name);
        OWNED_BUFFER struct buffer text = BUFFER(64 * 1024);

        if (!values_has(recorded, param->name))
            continue;
        if (param->type == PARAM_NODES) {
            json_object_set_new(with, param->name, names_now(replay, (struct values){value}));
            continue;
        }
        param_text(param, value, &text);
        json_object_set_new(with, param->name, json_string(buffer_text(&text)));
    }
    /* No list can replace this role: it may be empty, or hold the step's own nodes. */
    if (has_word(step->with, "peers.role", "dcs") && has_word(step->with, "peers.mode", "all") &&
        !values_has(step->with, "peers.zone"))
        json_object_set_new(with, "peers", json_string("dcs"));
    return with;
}

/* The same levels; the server decides again where they end. */
static json_t *ramp_file(const struct run_step *step)
{
    const struct run_ramp *ramp = step->ramp;
    const struct param *param =
        ramp != NULL ? param_find(fault_find(step->fault)->params, ramp->of) : NULL;
    OWNED_BUFFER struct buffer to = BUFFER(64);

    if (param == NULL)
        return NULL;
    OWNED_JSON json_t *last = share_json(param, ramp->last);
    param_text(param, last, &to);
    return json_pack("{s:s, s:s, s:o, s:o}", "of", ramp->of, "to", buffer_text(&to), "by",
                     json_sprintf("%g%%", ramp->by), "p99", scenario_duration(ramp->p99));
}

/* Replaces the roles and relative sizes of a step with what they were resolved to. */
static void pin_action(const struct replay *replay, const struct run_step *step,
                       const struct event_step_start *event, json_t *file)
{
    const struct values to = values_in(event->params, "to");

    if (step->fault != NULL)
        json_object_set_new(file, "with", with_file(replay, step, event->params));
    if (step->switchover.json != NULL)
        json_object_set_new(
            file, "switchover",
            json_pack("{s:o*}", "to", to.json != NULL ? names_now(replay, to) : NULL));
    else if (step->fault != NULL || step->power != NULL || event->targets.count > 0)
        json_object_set_new(file, "target",
                            names_now(replay, values_in(event->head.source, "targets")));
    schema_with(file, "ramp", ramp_file(step));
}

/* A step that waited for a failover or a switchover waits for it again. */
static json_t *step_file(const struct replay *replay, const struct run_step *step)
{
    const struct event_step_start *event = begun(replay, step->name);
    const char *other = step->at != NULL ? step->at : step->after;
    json_t *file = scenario_step_file(step);

    assert(event != NULL); /* replay_check() has refused such a run */
    pin_action(replay, step, event, file);
    if (!event->relative)
        json_object_set_new(file, "at", scenario_duration(event->offset_ms));
    else if (other != NULL)
        json_object_set_new(file, step->at != NULL ? "at" : "after",
                            json_sprintf("%s + %lldms", other, (long long) step->offset.value));
    return file;
}

enum status replay_write(const struct replay *replay, const char *path, struct error *err)
{
    const struct event_run_start *start = replay->record->start;
    OWNED_JSON json_t *file = scenario_file_json(values_in(start->head.source, "scenario").json);
    json_t *method = json_array();

    EACH (step, start->scenario.method)
        if (strncmp(step->name, POWER_TRIAL, strlen(POWER_TRIAL)) != 0) /* each run adds its own */
            json_array_append_new(method, step_file(replay, step));
    json_object_set_new(file, "method", method);
    if (start->seed >= 0)
        json_object_set_new(file, "seed", json_integer(start->seed));
    return json_write_file(path, file, err);
}

static const char *value_text(struct arena *arena, const json_t *value)
{
    OWNED_MEMORY char *json = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);

    return json != NULL ? words_within(arena, words_without_json(arena, json), 200) : "?";
}

/* ---- did all of it survive? ---- */

void replay_compare_scenario(struct replay *replay, const struct scenario *scenario)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct values then = values_in(replay->record->start->head.source, "scenario");
    const struct values now = {json_own(arena, scenario_json(scenario))};

    for (const char *key = NULL; (key = values_next_key(then, key)) != NULL;) {
        const json_t *old = json_own(arena, values_member_json(then, key));
        const json_t *new = json_own(arena, values_member_json(now, key));

        if (strcmp(key, "loads") == 0) /* runs up to 1.1 have them with their secrets */
            old = json_own(arena, scenario_loads_redacted(old));
        /* A replay pins the method, has its own name, and runs once. */
        if (json_equal(old, new) || strcmp(key, "method") == 0 || strcmp(key, "name") == 0 ||
            strcmp(key, "repeat") == 0)
            continue;
        differ(replay, "%s was %s and is now %s", key, value_text(arena, old),
               values_has(now, key) ? value_text(arena, new) : "absent");
    }
}

json_t *replay_json(const struct replay *replay)
{
    return json_pack("{s:s, s:s, s:O, s:O}", "run", run_of(replay), "folder",
                     replay->record->folder, "nodes", replay->nodes, "differences",
                     replay->differences);
}

/* ---- the schedules ---- */

/* A parameter that the fault has gained since then had its default value. */
static void add_defaults(const struct fault *fault, json_t *params)
{
    for (const struct param *param = fault->params; param->type != PARAM_END; param++) {
        json_t *value = NULL;
        struct error ignored;

        if (param->type != PARAM_NODES && param->fallback != NULL &&
            !values_has((struct values){params}, param->name) &&
            param_parse(param, param->fallback, &value, &ignored) == STATUS_OK)
            json_object_set_new(params, param->name, value);
    }
}

/* "OFFSET STEP ACTION FAULT NODE PARAMS": node and names within the parameters as of now. */
static void translate(const struct replay *replay, const char *line, struct buffer *text)
{
    char head[4][128] = {{0}}, node[128] = "";
    OWNED_JSON json_t *params = NULL;
    int length = 0;

    if (sscanf(line, "%127s %127s %127s %127s %127s %n", head[0], head[1], head[2], head[3], node,
               &length) != 5) {
        buffer_puts(text, line);
        return;
    }
    if (json_parse_text(line + length, strlen(line + length), &params, NULL) == STATUS_OK) {
        const struct fault *fault = fault_find(head[3]);
        const struct values all = {params};

        for (const char *name = NULL; (name = values_next_key(all, name)) != NULL;)
            if (values_in(all, name).json != NULL && !values_is_object(values_in(all, name)))
                json_object_set_new(params, name, names_now(replay, values_in(all, name)));
        if (fault != NULL && strcmp(head[2], "inject") == 0)
            add_defaults(fault, params);
        if (fault != NULL)
            update_settings(fault, params);
    }
    OWNED_MEMORY char *dump =
        json_dumps(params, JSON_COMPACT | JSON_SORT_KEYS | JSON_REAL_PRECISION(12));
    buffer_printf(text, "%s %s %s %s %s %s\n", head[0], head[1], head[2], head[3],
                  name_now(replay, node), dump != NULL ? dump : line + length);
}

static int by_offset(const void *left, const void *right)
{
    const char *a = *(const char *const *) left, *b = *(const char *const *) right;
    long long one = strtoll(a, NULL, 10), other = strtoll(b, NULL, 10);

    return one != other ? (one > other) - (one < other) : strcmp(a, b);
}

struct schedule {
    size_t count;
    const char **items; /* lines, in the order of their offsets, however they came to be written */
};

static enum status read_schedule(struct arena *arena, const struct replay *replay,
                                 const char *folder, struct schedule *ret_schedule,
                                 struct error *err)
{
    const char *path = arena_printf(arena, "%s/schedule.txt", folder);
    OWNED_FILE FILE *file = fopen(path, "re");
    OWNED_MEMORY char *line = NULL;
    size_t size = 0;
    struct schedule schedule = {0};

    if (file == NULL)
        return error_system(err, "could not open %s", path);
    while (getline(&line, &size, file) > 0) {
        OWNED_BUFFER struct buffer text = BUFFER(4 * 1024 * 1024);

        translate(replay, line, &text);
        LIST_ADD(arena, schedule, arena_strdup(arena, buffer_text(&text)));
    }
    if (ferror(file))
        return error_system(err, "could not read %s", path);
    if (schedule.count > 1)
        qsort(schedule.items, schedule.count, sizeof(char *), by_offset);
    *ret_schedule = schedule;
    return STATUS_OK;
}

static const char *line_at(const struct schedule *schedule, size_t index)
{
    return index < schedule->count ? schedule->items[index] : "(nothing)\n";
}

enum status replay_compare(const struct replay *replay, const char *folder, bool *ret_same,
                           struct buffer *difference, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct replay unchanged = {0};
    struct schedule then = {0}, now = {0};

    TRY(read_schedule(arena, replay, replay->record->folder, &then, err));
    TRY(read_schedule(arena, &unchanged, folder, &now, err));
    *ret_same = true;
    for (size_t i = 0; i < then.count || i < now.count; i++) {
        if (strcmp(line_at(&then, i), line_at(&now, i)) == 0)
            continue;
        *ret_same = false;
        buffer_printf(difference, "recorded: %sreplayed: %s", line_at(&then, i), line_at(&now, i));
        break;
    }
    return STATUS_OK;
}

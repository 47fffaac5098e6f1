/* SPDX-License-Identifier: MIT */
#include "orchestrator/replay/replay.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "faults/common/setting_list.h"
#include "lib/base/owned.h"
#include "lib/base/utf8.h"
#include "lib/base/version.h"
#include "lib/data/json.h"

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

    compare_text(replay, "the version of Ordeal", replay->record->start->ordeal, ORDEAL_VERSION);
    compare_text(replay, "the topology", then->name, now->name);
    compare_text(replay, "the promised durability", promise_words[then->promise.durability],
                 now->promise.durability);
    compare_text(replay, "the HA manager", then->ha.manager, now->ha.manager);
    compare_text(replay, "the fencing method", then->ha.fence, now->ha.fence);
    if (then->database.version != now->database.version)
        differ(replay, "PostgreSQL was version %lld and is now %lld",
               (long long) then->database.version, (long long) now->database.version);
    if (then->nodes.count != now->node_count)
        differ(replay, "the topology had %zu nodes and now has %zu", then->nodes.count,
               now->node_count);
}

enum status replay_check(struct replay *replay, struct error *err)
{
    enum status status = record_require_intact(replay->record, err);

    replay->nodes = json_object();
    replay->differences = json_array();
    EACH (step, replay->record->scenario->method)
        if (status == STATUS_OK)
            status = check_step(replay, step, err);
    if (status == STATUS_OK)
        compare_surroundings(replay);
    return status;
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

/* Both ways, so that no node is meant twice. */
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
    return json_text(replay->nodes, then, then);
}

static const char *name_then(const struct replay *replay, const char *now)
{
    return name_now(replay, now); /* a swap is its own inverse */
}

static enum status compare_roles(struct replay *replay, const struct ha_state *state,
                                 struct error *err)
{
    for (size_t i = 0; i < state->count; i++) {
        const char *now = state->members[i].node->name;
        const char *then = name_then(replay, now);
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

enum status replay_place(struct replay *replay, const struct ha_state *state, bool follow,
                         struct error *err)
{
    enum status status = follow ? swap_primary(replay, state, err) : STATUS_OK;

    return status == STATUS_OK ? compare_roles(replay, state, err) : status;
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

    if (recorded == NULL || setting_list_parse(recorded, &list, NULL) == STATUS_OK)
        return recorded;
    return requoted(arena, recorded);
}

static void update_settings(const struct fault *fault, json_t *params)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *copy = json_deep_copy(params);
    struct error ignored = {0};

    for (const struct param *param = fault->params; param->type != PARAM_END; param++) {
        const char *text = param->settings ? json_text(params, param->name, NULL) : NULL;

        if (text != NULL && fault_validate(fault, copy, &ignored) != STATUS_OK)
            json_object_set_new(params, param->name, json_string(requoted(arena, text)));
    }
}

/* ---- the file ---- */

static json_t *names_now(const struct replay *replay, const json_t *names)
{
    json_t *list = json_array();

    for (size_t i = 0; i < json_array_size(names); i++)
        json_array_append_new(
            list, json_string(name_now(replay, json_string_value(json_array_get(names, i)))));
    return list;
}

static json_t *with_file(const struct replay *replay, const struct fault *fault,
                         const json_t *recorded)
{
    OWNED_JSON json_t *params = json_deep_copy(recorded);
    json_t *with = json_object();
    const char *name;
    json_t *value;

    update_settings(fault, params);
    json_object_foreach(params, name, value)
    {
        const struct param *param = param_find(fault->params, name);
        OWNED_BUFFER struct buffer text = BUFFER(64 * 1024);

        if (param == NULL)
            continue; /* refused by the reader when it matters: a parameter that is gone is required
                       */
        if (param->type == PARAM_NODES) {
            json_object_set_new(with, name, names_now(replay, value));
            continue;
        }
        param_text(param, value, &text);
        json_object_set_new(with, name, json_string(buffer_text(&text)));
    }
    return with;
}

static json_t *fault_with(const struct replay *replay, const json_t *step, const json_t *event)
{
    const json_t *recorded = json_object_get(step, "with");
    const json_t *peers = json_object_get(recorded, "peers");
    json_t *with = with_file(replay, fault_find(json_text(step, "fault", "")),
                             json_object_get(event, "params"));

    /* no list can say it: it may be empty, or hold the step's own nodes */
    if (strcmp(json_text(peers, "role", ""), "dcs") == 0 &&
        strcmp(json_text(peers, "mode", ""), "all") == 0 && json_object_get(peers, "zone") == NULL)
        json_object_set_new(with, "peers", json_string("dcs"));
    return with;
}

static void add_action(const struct replay *replay, const json_t *step, const json_t *event,
                       json_t *file)
{
    const char *fault = json_text(step, "fault", NULL);
    const json_t *to = json_object_get(json_object_get(event, "params"), "to");

    if (json_object_get(step, "pause") != NULL) {
        json_object_set_new(file, "pause", scenario_duration(json_number(step, "pause", 0)));
        return;
    }
    if (json_object_get(step, "switchover") != NULL) {
        json_object_set_new(file, "switchover",
                            to != NULL ? json_pack("{s:o}", "to", names_now(replay, to))
                                       : json_object());
        return;
    }
    json_object_set_new(file, "target", names_now(replay, json_object_get(event, "targets")));
    if (fault == NULL) {
        json_object_set(file, "power", json_object_get(step, "power"));
        return;
    }
    json_object_set_new(file, "fault", json_string(fault));
    json_object_set_new(file, "with", fault_with(replay, step, event));
    if (json_flag(step, "until-failover", false))
        json_object_set_new(file, "for", json_string("until-failover"));
    else if (json_object_get(step, "for") != NULL)
        json_object_set_new(file, "for", scenario_duration(json_number(step, "for", 0)));
}

/* A step that waited for a failover or a switchover waits for it again. */
static void add_timing(const json_t *step, const json_t *event, json_t *file)
{
    const char *key = json_object_get(step, "at") != NULL ? "at" : "after";
    const char *other = json_text(step, key, NULL);

    if (!json_flag(event, "relative", false))
        json_object_set_new(file, "at", scenario_duration(json_number(event, "offset_ms", 0)));
    else if (other != NULL)
        json_object_set_new(
            file, key,
            json_sprintf("%s + %lldms", other, (long long) json_number(step, "offset", 0)));
}

static json_t *step_file(const struct replay *replay, const json_t *step)
{
    const json_t *event = begun(replay, json_text(step, "name", ""))->head.source.json;
    json_t *file =
        json_pack("{s:O, s:O, s:O}", "name", json_object_get(step, "name"), "expect",
                  json_object_get(step, "expect"), "optional", json_object_get(step, "optional"));

    add_timing(step, event, file);
    add_action(replay, step, event, file);
    return file;
}

enum status replay_write(const struct replay *replay, const char *path, struct error *err)
{
    const json_t *start = replay->record->start->head.source.json;
    OWNED_JSON json_t *file = scenario_file_json(json_object_get(start, "scenario"));
    json_t *method = json_array();
    const json_t *steps = values_in(replay->record->start->head.source, "scenario.method").json;

    for (size_t i = 0; i < json_array_size(steps); i++)
        json_array_append_new(method, step_file(replay, json_array_get(steps, i)));
    json_object_set_new(file, "method", method);
    if (json_number(start, "seed", -1) >= 0)
        json_object_set(file, "seed", json_object_get(start, "seed"));
    return json_write_file(path, file, err);
}

/* ---- did all of it survive? ---- */

void replay_compare_scenario(struct replay *replay, const struct scenario *scenario)
{
    /* what is pinned differs from what was written, and nobody repeats a replay by itself */
    static const char *const other[] = {"method", "name", "repeat"};
    const json_t *then = json_object_get(replay->record->start->head.source.json, "scenario");
    OWNED_JSON json_t *now = scenario_json(scenario);
    OWNED_JSON json_t *rest = json_copy((json_t *) (uintptr_t) then);
    const char *key;
    json_t *value;

    for (size_t i = 0; i < sizeof other / sizeof other[0]; i++) {
        json_object_del(now, other[i]);
        json_object_del(rest, other[i]);
    }
    json_object_foreach(rest, key, value)
    {
        OWNED_MEMORY char *was = json_dumps(value, JSON_ENCODE_ANY | JSON_COMPACT);
        OWNED_MEMORY char *is =
            json_dumps(json_object_get(now, key), JSON_ENCODE_ANY | JSON_COMPACT);

        if (!json_equal(value, json_object_get(now, key)))
            differ(replay, "%s was %.200s and is now %.200s", key, was != NULL ? was : "?",
                   is != NULL ? is : "absent");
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
            json_object_get(params, param->name) == NULL &&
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
    const char *name;
    json_t *value;

    if (sscanf(line, "%127s %127s %127s %127s %127s %n", head[0], head[1], head[2], head[3], node,
               &length) != 5) {
        buffer_puts(text, line);
        return;
    }
    if (json_parse_text(line + length, strlen(line + length), &params, NULL) == STATUS_OK)
        json_object_foreach(params, name, value) if (json_is_array(value))
            json_object_set_new(params, name, names_now(replay, value));
    if (params != NULL && strcmp(head[2], "inject") == 0 && fault_find(head[3]) != NULL)
        add_defaults(fault_find(head[3]), params);
    if (params != NULL && fault_find(head[3]) != NULL)
        update_settings(fault_find(head[3]), params);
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
    const char **lines; /* in the order of their offsets, however they came to be written */
};

static enum status read_schedule(struct arena *arena, const struct replay *replay,
                                 const char *folder, struct schedule *ret_schedule,
                                 struct error *err)
{
    const char *path = arena_printf(arena, "%s/schedule.txt", folder);
    OWNED_FILE FILE *file = fopen(path, "re");
    OWNED_MEMORY char *line = NULL;
    size_t size = 0, room = 64;
    struct schedule schedule = {.lines = arena_array(arena, room, sizeof(char *))};

    if (file == NULL)
        return error_system(err, "could not open %s", path);
    while (getline(&line, &size, file) > 0) {
        OWNED_BUFFER struct buffer text = BUFFER(4 * 1024 * 1024);

        if (schedule.count == room) {
            schedule.lines = arena_grow(arena, schedule.lines, room, room * 2, sizeof(char *));
            room *= 2;
        }
        translate(replay, line, &text);
        schedule.lines[schedule.count++] = arena_strdup(arena, buffer_text(&text));
    }
    if (ferror(file))
        return error_system(err, "could not read %s", path);
    qsort(schedule.lines, schedule.count, sizeof(char *), by_offset);
    *ret_schedule = schedule;
    return STATUS_OK;
}

static const char *line_at(const struct schedule *schedule, size_t index)
{
    return index < schedule->count ? schedule->lines[index] : "(nothing)\n";
}

enum status replay_compare(const struct replay *replay, const char *folder, bool *ret_same,
                           struct buffer *difference, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct replay unchanged = {0};
    struct schedule then = {0}, now = {0};
    enum status status = read_schedule(arena, replay, replay->record->folder, &then, err);

    if (status == STATUS_OK)
        status = read_schedule(arena, &unchanged, folder, &now, err);
    if (status != STATUS_OK)
        return status;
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

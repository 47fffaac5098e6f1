/* SPDX-License-Identifier: MIT */
/*
 * The steps of a method and the checks of a scenario, read against the tables of the faults and
 * checks.
 */
#include <ctype.h>
#include <inttypes.h>
#include <stdcountof.h>
#include <stddef.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/scenario/scenario.h"
#include "orchestrator/scenario/scenario_reading.h"
#include "orchestrator/scenario/scenario_schema.h"
#include "orchestrator/scenario/suggestion.h"
#include "topologies/topology_names.h"

enum { STEPS_MAX = 200, NODES_PARAMS_MAX = 4, WORDS_MAX = 200 };

static constexpr int HOLD_MIN_MS = 100;
static constexpr int HOLD_MAX_MS = 86400000;
/* Above the longest method, whose replay has offsets for all steps. */
static constexpr int OFFSET_MAX_DAYS = 365;

struct step_fields {
    const char *name, *fault, *action, *power, *at, *after, *with_step, *or_at, *only_if, *until;
    const struct yaml_node *pause, *hold, *switchover, *target, *with, *without_swap, *expect,
        *wait, *ramp, *flap, *outage;
    bool optional, rolling;
};

#define FIELD(key, kind, member, ...)                                                              \
    {.name = key, .type = kind, .offset = offsetof(struct step_fields, member), __VA_ARGS__}

const struct yaml_field scenario_step_fields[] = {
    FIELD("name", YAML_TEXT, name, .help = "for references and reports; default step-N"),
    FIELD("fault", YAML_TEXT, fault, .schema = scenario_schema_fault_name,
          .help = "see `ordeal faults`"),
    FIELD("action", YAML_TEXT, action, .help = "name of a command of yours"),
    FIELD("power", YAML_CHOICE, power, .choices = "on", .help = "on powers the target on"),
    FIELD("pause", YAML_NODE, pause, .help = "a duration, or until-healthy"),
    FIELD("wait-for", YAML_NODE, wait, .fields = scenario_steady_fields,
          .help = "a condition that ends the pause"),
    FIELD("switchover", YAML_NODE, switchover,
          .help = "yes lets the HA manager choose a standby, and { to: TARGET } names one"),
    FIELD("target", YAML_NODE, target, .schema = scenario_schema_target,
          .help = "a node, a list of nodes, or the keys below"),
    FIELD("with", YAML_NODE, with, .help = "the fault's parameters"),
    FIELD("without-swap", YAML_NODE, without_swap,
          .help = "parameters to use instead if the target has no swap; expect is then ignored"),
    FIELD("ramp", YAML_NODE, ramp, .fields = scenario_ramp_fields,
          .help = "repeats the fault at rising levels, each lasting `for`"),
    FIELD("flap", YAML_NODE, flap, .fields = scenario_flap_fields,
          .help = "switches the fault on and off until `for` has passed"),
    FIELD("for", YAML_NODE, hold,
          .help = "a duration, until-failover or until-alert; not for a one-shot fault"),
    FIELD("hold-outage", YAML_NODE, outage,
          .help = "prolongs the fault until an outage has lasted this long"),
    FIELD("until", YAML_TEXT, until,
          .help = "the fault ends with that step, and at the latest after `for`"),
    FIELD("rolling", YAML_BOOLEAN, rolling,
          .help = "yes repeats the step for each standby, with a recovery after each"),
    FIELD("at", YAML_TEXT, at,
          .help = "start time: 30s into the method, STEP, or STEP + 20s after its injection"),
    FIELD("after", YAML_TEXT, after,
          .help = "STEP or STEP + 5s: starts after that step has ended; default the previous one"),
    FIELD("with-step", YAML_TEXT, with_step, .help = "starts together with that step"),
    FIELD("or-at", YAML_CHOICE, or_at, .choices = "election|promotion",
          .help = "starts earlier if the HA manager notices the loss of the primary, or promotes"),
    FIELD("expect", YAML_NODE, expect, .fields = scenario_expect_fields,
          .help = "what must happen"),
    FIELD("optional", YAML_BOOLEAN, optional,
          .help = "yes skips the step if it is unsupported or forbidden"),
    FIELD("only-if", YAML_CHOICE, only_if,
          .choices = "manager|recycled-wal|no-stated-load|power-driver|no-power-driver|"
                     "rebuild-action|data-kept",
          .help = "skips the step unless the cluster has this; manager means an HA daemon on the "
                  "members"),
    {.type = YAML_END},
};

/* ---- faults ---- */

static const struct fault *find_fault(struct scenario_reading *reading, const struct yaml_node *at,
                                      const char *name)
{
    const struct fault *fault = fault_find(name);

    if (fault == NULL)
        yaml_complain(reading->errors, at, "%s", suggestion_for_fault(reading->arena, name));
    return fault;
}

static const struct yaml_node *empty_at(struct arena *arena, const struct yaml_node *at)
{
    struct yaml_node *empty = arena_alloc(arena, sizeof *empty);

    *empty = (struct yaml_node){
        .kind = YAML_MAPPING, .line = at->line, .column = at->column, .text = ""};
    return empty;
}

static struct yaml_node *scalar_at(struct arena *arena, const struct yaml_node *at,
                                   const char *text)
{
    struct yaml_node *node = arena_alloc(arena, sizeof *node);

    *node = (struct yaml_node){
        .kind = YAML_SCALAR, .line = at->line, .column = at->column, .text = text};
    return node;
}

/* The mapping with one more pair; the given one stays as it is. */
static const struct yaml_node *with_pair(struct arena *arena, const struct yaml_node *mapping,
                                         const char *key, const char *value)
{
    struct yaml_node *longer = arena_alloc(arena, sizeof *longer);

    *longer = *mapping;
    longer->keys = arena_copy(arena, mapping->keys, mapping->count, sizeof(struct yaml_node *));
    longer->items = arena_copy(arena, mapping->items, mapping->count, sizeof(struct yaml_node *));
    longer->keys[mapping->count] = scalar_at(arena, mapping, key);
    longer->items[mapping->count] = scalar_at(arena, mapping, value);
    longer->count++;
    return longer;
}

/* `process` of the target and the far side of a link are parameters of the fault. */
static const struct yaml_node *add_from_target(struct scenario_reading *reading, struct step *step,
                                               const struct yaml_node *with)
{
    struct target *target = &step->target;
    const struct param *params = step->fault->params;

    if (target->process != NULL && param_find(params, "process") == NULL)
        yaml_complain(reading->errors, step->at, "fault %s acts on a node, not on a process",
                      step->fault->name);
    else if (target->process != NULL && yaml_get(with, "process") != NULL)
        yaml_complain(reading->errors, step->at, "process is given in both `target` and `with`");
    else if (target->process != NULL)
        with = with_pair(reading->arena, with, "process", target->process);
    else if (yaml_get(with, "process") != NULL)
        target->with_process = yaml_get(with, "process")->text;
    if (target->link == NULL)
        return with;
    struct target far = target_link_side(reading->arena, target, true);
    *target = target_link_side(reading->arena, target, false);
    if (param_find(params, "peers") == NULL)
        yaml_complain(reading->errors, step->at, "fault %s does not act on a link",
                      step->fault->name);
    else if (yaml_get(with, "peers") != NULL)
        yaml_complain(reading->errors, step->at,
                      "`peers` cannot be combined with a link, which already names the peers");
    else if (far.role != NULL)
        with = with_pair(reading->arena, with, "peers", far.role);
    return with;
}

/* The mapping with numbers for an assumed server in the place of relative sizes. */
static const struct yaml_node *read_shares(struct scenario_reading *reading, struct step *step,
                                           const struct yaml_node *with)
{
    struct arena *arena = reading->arena;
    struct yaml_node *copy = arena_alloc(arena, sizeof *copy);

    *copy = *with;
    copy->items = arena_array(arena, with->count + 1, sizeof(struct yaml_node *));
    for (size_t i = 0; i < with->count; i++) {
        const struct param *param = param_find(step->fault->params, with->keys[i]->text);
        const struct yaml_node *node = copy->items[i] = with->items[i];
        struct error error = {0};

        if (param == NULL || node->kind != YAML_SCALAR || !share_is_relative(param, node->text))
            continue;
        double value = (double) param->minimum;
        if (share_resolve(param, node->text, &capacity_assumed, &value, &error) != STATUS_OK)
            yaml_complain(reading->errors, node, "%s", error.message);
        copy->items[i] =
            scalar_at(arena, node,
                      arena_printf(arena, "%.0f%s", value, param->type == PARAM_SIZE ? "B" : ""));
        if (step->shares == NULL)
            step->shares = scenario_own(arena, json_object());
        json_object_set_new(step->shares, param->name, json_string(node->text));
    }
    return copy;
}

static void read_nodes_params(struct scenario_reading *reading, struct step *step,
                              const struct yaml_node *with)
{
    step->nodes = arena_array(reading->arena, NODES_PARAMS_MAX, sizeof *step->nodes);
    for (const struct param *param = step->fault->params; param->type != PARAM_END; param++) {
        const struct yaml_node *node = yaml_get(with, param->name);

        if (param->type != PARAM_NODES || step->node_count == NODES_PARAMS_MAX)
            continue;
        struct step_nodes *slot = &step->nodes[step->node_count];
        slot->name = param->name;
        if (node == NULL && param->fallback != NULL)
            node = scalar_at(reading->arena, step->at, param->fallback);
        if (node == NULL)
            continue;
        target_read(node, reading->topology, TARGET_ALL, reading->errors, &slot->target);
        if (yaml_get(with, "dcs-hosts") == NULL)
            target_add_dcs_hosts(&slot->target, step->fault->params, step->params);
        step->node_count++;
    }
}

/* Node lists are not resolved yet, so a stand-in takes their place. */
enum status scenario_validate_fault(struct step *step, const struct limits *limits,
                                    struct error *err)
{
    OWNED_JSON json_t *params = json_deep_copy(step->params);

    for (size_t i = 0; i < step->node_count; i++)
        json_object_set_new(params, step->nodes[i].name, json_pack("[s]", "node"));
    TRY(fault_validate(step->fault, params, err));
    step->settle_ms = fault_settle_ms(step->fault, params);
    step->hold_ms = scenario_hold_ms(step, limits);
    if (step->end->repeats) /* each level settles before its `for` begins */
        return STATUS_OK;
    return fault_check_settled(step->fault, params, step->hold_ms, err);
}

/* Whether a much smaller or larger server changes this error, so that the real one must decide. */
static bool depends_on_size(struct arena *arena, const struct step *step,
                            const struct limits *limits, const char *message)
{
    static const double factors[] = {0x1p-10, 0x1p10};

    for (size_t i = 0; step->shares != NULL && i < countof(factors); i++) {
        struct capacity capacity = capacity_assumed;
        struct step resized = *step;
        struct error error = {0};

        for (size_t base = 0; base < SHARE_BASES; base++)
            capacity.of[base].value *= factors[i];
        if (scenario_resolve_sizes(arena, limits, &capacity, &resized, &error) == STATUS_OK ||
            strcmp(error.message, message) != 0)
            return true;
    }
    return false;
}

static void validate_fault(struct scenario_reading *reading, struct step *step)
{
    const struct limits limits = limits_of(reading->topology, NULL);
    struct error error = {0};

    if (scenario_validate_fault(step, &limits, &error) != STATUS_OK &&
        !depends_on_size(reading->arena, step, &limits, error.message))
        yaml_complain(reading->errors, step->at, "%s%s%s", error.message,
                      error.hint[0] != '\0' ? "; " : "", error.hint);
}

/* `for` or `pause`. The word of an end condition stands for the longest wait for it. */
static int64_t read_length(struct scenario_reading *reading, struct step *step, const char *key,
                           int64_t least_ms)
{
    const struct limit_field field = {key, least_ms, HOLD_MAX_MS};
    const struct yaml_node *node = yaml_get(step->at, key);
    const struct opt_int within_ms = step->expect.alert_within_ms;

    step->end = scenario_named_end(step, key);
    const char *limit = step->end->awaits_alert && within_ms.known
                            ? arena_printf(reading->arena, "%" PRId64 "ms", within_ms.value)
                            : step->end->limit;
    return limit_read(limit != NULL ? scalar_at(reading->arena, node, limit) : node, &field,
                      reading->topology, reading->errors, &step->length);
}

static void check_hold(struct scenario_reading *reading, const struct step *step)
{
    if (step->fault->holds && yaml_get(step->at, "for") == NULL)
        yaml_complain(reading->errors, step->at,
                      "fault %s lasts until it is undone: `for` is missing", step->fault->name);
    if (!step->fault->holds && step->hold_ms != 0)
        yaml_complain(reading->errors, step->at,
                      "fault %s is a one-shot fault: `for` is not allowed", step->fault->name);
}

static void read_fault_step(struct scenario_reading *reading, struct step *step,
                            const struct step_fields *fields)
{
    size_t before = reading->errors->count;

    step->fault = find_fault(reading, yaml_get(step->at, "fault"), fields->fault);
    if (fields->target == NULL)
        yaml_complain(reading->errors, step->at, "step %s has no target", step->name);
    else
        target_read(fields->target, reading->topology, TARGET_ONE, reading->errors, &step->target);
    if (fields->hold != NULL)
        step->hold_ms = read_length(reading, step, "for", HOLD_MIN_MS);
    if (step->fault == NULL)
        return;
    const struct yaml_node *with =
        fields->with != NULL ? fields->with : empty_at(reading->arena, step->at);
    if (with->kind == YAML_MAPPING)
        with = read_shares(reading, step, add_from_target(reading, step, with));
    step->params =
        scenario_own(reading->arena, yaml_read_params(with, step->fault->params, reading->errors));
    read_nodes_params(reading, step, with);
    check_hold(reading, step);
    if (fields->ramp != NULL && reading->errors->count == before)
        scenario_read_ramp(reading, fields->ramp, step);
    if (reading->errors->count == before)
        validate_fault(reading, step);
    if (fields->without_swap == NULL)
        return;
    struct step instead = *step;
    instead.shares = NULL;
    instead.params = step->without_swap =
        scenario_own(reading->arena,
                     yaml_read_params(fields->without_swap, step->fault->params, reading->errors));
    if (reading->errors->count == before)
        validate_fault(reading, &instead);
}

/* ---- power, pause and switchover ---- */

static void refuse_extra(struct scenario_reading *reading, const struct step *step, const char *key)
{
    const struct yaml_node *node = yaml_get(step->at, key);

    if (node != NULL)
        yaml_complain(reading->errors, node, "%s is not allowed in this step", key);
}

static void read_power_step(struct scenario_reading *reading, struct step *step,
                            const struct step_fields *fields)
{
    refuse_extra(reading, step, "with");
    refuse_extra(reading, step, "for");
    if (fields->target == NULL)
        yaml_complain(reading->errors, step->at, "step %s has no target", step->name);
    else
        target_read(fields->target, reading->topology, TARGET_ONE, reading->errors, &step->target);
}

static void read_pause_step(struct scenario_reading *reading, struct step *step)
{
    refuse_extra(reading, step, "target");
    refuse_extra(reading, step, "with");
    refuse_extra(reading, step, "for");
    step->pause_ms = read_length(reading, step, "pause", 1);
}

static bool is_one_node(const struct target *target)
{
    bool one = target->nodes != NULL && target->nodes[0] != NULL ? target->nodes[1] == NULL
                                                                 : target->mode == TARGET_ONE;

    return one && target->process == NULL && target->link == NULL;
}

static void read_candidate(struct scenario_reading *reading, struct step *step,
                           const struct yaml_node *node)
{
    struct step_nodes *to = arena_alloc(reading->arena, sizeof *to);
    const struct target *target = &to->target;

    to->name = "to";
    target_read(node, reading->topology, TARGET_ONE, reading->errors, &to->target);
    step->nodes = to;
    step->node_count = 1;
    if (!is_one_node(target) || (target_has_role(target, "primary") && !target->as_of_start))
        yaml_complain(reading->errors, node, "to: a switchover needs exactly one standby");
}

static void aim_at_primary(struct scenario_reading *reading, struct step *step)
{
    refuse_extra(reading, step, "with");
    refuse_extra(reading, step, "for");
    step->target = (struct target){.role = "primary", .mode = TARGET_ONE};
}

static void read_action_step(struct scenario_reading *reading, struct step *step,
                             const struct step_fields *fields)
{
    aim_at_primary(reading, step);
    step->action = fields->action;
    if (fields->target != NULL)
        target_read(fields->target, reading->topology, TARGET_ONE, reading->errors, &step->target);
    if (!is_one_node(&step->target))
        yaml_complain(reading->errors, fields->target, "the target of an action must be one node");
    if (!topology_name_is_valid(step->action, TOPOLOGY_NAME_MAX))
        yaml_complain(reading->errors, yaml_get(step->at, "action"),
                      "action takes a name; its command belongs in --action or in the topology");
}

static void read_switchover_step(struct scenario_reading *reading, struct step *step,
                                 const struct yaml_node *node)
{
    static const struct yaml_field fields[] = {{.name = "to", .type = YAML_NODE},
                                               {.type = YAML_END}};
    const struct yaml_node *to = NULL;

    refuse_extra(reading, step, "target");
    aim_at_primary(reading, step);
    if (node->kind == YAML_MAPPING)
        yaml_read(node, fields, &to, reading->errors);
    else if (!param_same_word("yes", node->text))
        yaml_complain(reading->errors, node, "switchover must be either yes or { to: TARGET }");
    if (to != NULL)
        read_candidate(reading, step, to);
}

/* ---- when ---- */

static bool find_step(const struct scenario *scenario, const char *name, size_t *ret_index)
{
    for (size_t i = 0; i < scenario->step_count; i++) {
        if (scenario->steps[i].name != NULL && strcmp(scenario->steps[i].name, name) == 0) {
            *ret_index = i;
            return true;
        }
    }
    return false;
}

static void refer(struct scenario_reading *reading, struct step *step, const char *key,
                  const char *name)
{
    const struct scenario *scenario = reading->scenario;
    const struct yaml_node *at = yaml_get(step->at, key);
    const char *words[STEPS_MAX + 1] = {NULL};

    if (find_step(scenario, name, &step->reference)) {
        if (&scenario->steps[step->reference] == step)
            yaml_complain(reading->errors, at, "step %s refers to itself", name);
        return;
    }
    for (size_t i = 0; i < scenario->step_count; i++)
        words[i] = scenario->steps[i].name;
    yaml_complain(reading->errors, at, "%s: unknown step %s%s", key, name,
                  suggestion(reading->arena, name, words, ""));
}

static const char *trimmed(struct arena *arena, const char *from, size_t length)
{
    while (length > 0 && isspace((unsigned char) *from)) {
        from++;
        length--;
    }
    while (length > 0 && isspace((unsigned char) from[length - 1]))
        length--;
    return arena_strndup(arena, from, length);
}

static void read_offset(struct scenario_reading *reading, struct step *step, const char *key,
                        const char *text)
{
    const struct yaml_node *at = yaml_get(step->at, key);
    struct error error = {0};

    if (units_duration(text, &step->offset_ms, &error) != STATUS_OK)
        yaml_complain(reading->errors, at, "%s: %s", key, error.message);
    else if (step->offset_ms > (int64_t) OFFSET_MAX_DAYS * HOLD_MAX_MS)
        yaml_complain(reading->errors, at, "%s: %s is longer than %d days", key, text,
                      OFFSET_MAX_DAYS);
}

/* "STEP" or "STEP + 20s". */
static void read_reference(struct scenario_reading *reading, struct step *step, const char *key,
                           const char *text)
{
    const char *plus = strchr(text, '+');

    refer(reading, step, key, trimmed(reading->arena, text, strcspn(text, "+")));
    if (plus != NULL)
        read_offset(reading, step, key, trimmed(reading->arena, plus + 1, strlen(plus + 1)));
}

/* "30s", or another step. */
static void read_at(struct scenario_reading *reading, struct step *step, const char *text)
{
    const char *whole = trimmed(reading->arena, text, strlen(text));

    if (strchr(text, '+') != NULL || (!isdigit((unsigned char) *whole) && *whole != '.')) {
        step->timing = STEP_AT_STEP;
        read_reference(reading, step, "at", text);
        return;
    }
    step->timing = STEP_AT_START;
    read_offset(reading, step, "at", whole);
}

static void read_until(struct scenario_reading *reading, struct step *step, const char *name)
{
    size_t start = step->reference;

    refer(reading, step, "until", name);
    step->reference = start;
    step->until = name;
    if (step->hold_ms == 0 || step->end->value_of != NULL)
        yaml_complain(reading->errors, step->at, "until needs a fault with a duration in `for`");
    else
        step->end = &end_conditions[END_WITH_STEP];
}

static void read_outage(struct scenario_reading *reading, struct step *step,
                        const struct step_fields *fields)
{
    static const struct limit_field field = {"hold-outage", HOLD_MIN_MS, HOLD_MAX_MS};

    step->outage_ms =
        limit_read(fields->outage, &field, reading->topology, reading->errors, &step->outage);
    if (fields->hold == NULL || step->end->awaits_failover || fields->ramp != NULL)
        yaml_complain(reading->errors, fields->outage,
                      "hold-outage needs a fault with a duration in `for`, and without ramp");
}

static void check_rolling(struct scenario_reading *reading, const struct step *step)
{
    enum { NAME_MAX_LENGTH = 20 }; /* leaves room for the names of its parts */
    bool switches = step->kind == STEP_SWITCHOVER;
    const struct target *target =
        switches && step->node_count > 0 ? &step->nodes[0].target : &step->target;

    if (!target_has_role(target, "standby") || target->mode != TARGET_ONE || target->nth != 0 ||
        target->zone != NULL || target->nodes != NULL)
        yaml_complain(reading->errors, step->at, "rolling needs %s { role: standby }",
                      switches ? "a switchover to" : "the target");
    for (size_t i = 0, length = strlen(step->name); i < reading->scenario->step_count; i++) {
        const char *other = reading->scenario->steps[i].name;

        if (strncmp(other, step->name, length) == 0 && other[length] == '.')
            yaml_complain(reading->errors, step->at,
                          "the name %s is reserved for a part of this rolling step", other);
    }
    if (strlen(step->name) > NAME_MAX_LENGTH)
        yaml_complain(reading->errors, step->at,
                      "the name of a rolling step can have up to %d characters", NAME_MAX_LENGTH);
}

static void read_timing(struct scenario_reading *reading, struct step *step,
                        const struct step_fields *fields)
{
    int given = (fields->at != NULL) + (fields->after != NULL) + (fields->with_step != NULL);

    if (given > 1)
        yaml_complain(reading->errors, step->at, "only one of at, after and with-step is allowed");
    if (fields->at != NULL) {
        read_at(reading, step, fields->at);
    } else if (fields->after != NULL) {
        step->timing = STEP_AFTER;
        read_reference(reading, step, "after", fields->after);
    } else if (fields->with_step != NULL) {
        step->timing = STEP_AT_STEP;
        refer(reading, step, "with-step", fields->with_step);
    }
    step->or_at = fields->or_at;
    if (step->or_at != NULL && step->offset_ms == 0)
        yaml_complain(reading->errors, step->at,
                      "or-at needs the latest time for the step, such as at: STEP + 30s");
}

/* ---- all steps ---- */

static void check_name(struct scenario_reading *reading, const struct step *step, size_t index)
{
    size_t length = strspn(step->name, SCENARIO_NAME_CHARACTERS);
    size_t other;

    if (length == 0 || length > 32 || step->name[length] != '\0' ||
        !isalpha((unsigned char) step->name[0]))
        yaml_complain(reading->errors, step->at,
                      "step name %s must begin with a letter and have up to 32 letters, "
                      "digits, _, . and -",
                      step->name);
    if (find_step(reading->scenario, step->name, &other) && other < index)
        yaml_complain(reading->errors, step->at, "two steps are named %s", step->name);
}

static void read_step(struct scenario_reading *reading, struct step *step,
                      const struct step_fields *fields)
{
    int kinds = (fields->fault != NULL) + (fields->power != NULL) + (fields->pause != NULL) +
                (fields->switchover != NULL) + (fields->action != NULL);

    if (kinds != 1) {
        yaml_complain(reading->errors, step->at,
                      "step %s needs one of fault, action, power, pause and switchover",
                      step->name);
        return;
    }
    if (fields->fault == NULL)
        refuse_extra(reading, step, "without-swap");
    step->optional = fields->optional;
    step->risks_all_data = choice_is(fields->only_if, "data-kept");
    step->only_if = step->risks_all_data ? NULL : fields->only_if;
    if (step->risks_all_data && fields->fault == NULL)
        yaml_complain(reading->errors, step->at, "only-if: data-kept is only for a fault");
    scenario_read_expect(reading, step);
    read_timing(reading, step, fields);
    if (fields->fault != NULL) {
        step->kind = STEP_FAULT;
        read_fault_step(reading, step, fields);
    } else if (fields->action != NULL) {
        step->kind = STEP_ACTION;
        read_action_step(reading, step, fields);
    } else if (fields->power != NULL) {
        step->kind = STEP_POWER;
        read_power_step(reading, step, fields);
    } else if (fields->switchover != NULL) {
        step->kind = STEP_SWITCHOVER;
        read_switchover_step(reading, step, fields->switchover);
    } else {
        step->kind = STEP_PAUSE;
        read_pause_step(reading, step);
    }
    if (step->kind != STEP_PAUSE || step->end->is_open_ended) {
        refuse_extra(reading, step, "wait-for");
    } else if (fields->wait != NULL) {
        step->end = &end_conditions[END_BY_PROBE];
        scenario_read_use(reading, fields->wait, false, &step->wait);
    }
    if (fields->until != NULL)
        read_until(reading, step, fields->until);
    if (fields->outage != NULL)
        read_outage(reading, step, fields);
    if (fields->ramp != NULL &&
        (step->kind != STEP_FAULT || !is_one_node(&step->target) || fields->rolling ||
         fields->until != NULL || fields->without_swap != NULL))
        yaml_complain(reading->errors, fields->ramp,
                      "ramp needs a fault on one node, without rolling, until or without-swap");
    if (fields->flap != NULL)
        scenario_read_flap(reading, fields->flap, step);
    step->rolling = fields->rolling;
    if (step->rolling)
        check_rolling(reading, step);
}

void scenario_read_steps(struct scenario_reading *reading, const struct yaml_node *method)
{
    struct scenario *scenario = reading->scenario;

    if (method->kind != YAML_SEQUENCE || method->count > STEPS_MAX) {
        yaml_complain(reading->errors, method, "method must be a list of at most %d steps",
                      STEPS_MAX);
        return;
    }
    struct step_fields *fields = arena_array(reading->arena, method->count + 1, sizeof *fields);
    scenario->steps = arena_array(reading->arena, method->count + 1, sizeof *scenario->steps);
    scenario->step_count = method->count;
    for (size_t i = 0; i < method->count; i++) { /* names first: steps may refer forward */
        struct step *step = &scenario->steps[i];

        step->at = method->items[i];
        step->end = &end_conditions[END_AT_TIME];
        yaml_read(step->at, scenario_step_fields, &fields[i], reading->errors);
        step->name = fields[i].name != NULL ? fields[i].name
                                            : arena_printf(reading->arena, "step-%zu", i + 1);
        check_name(reading, step, i);
    }
    for (size_t i = 0; i < method->count; i++)
        if (scenario->steps[i].at->kind == YAML_MAPPING)
            read_step(reading, &scenario->steps[i], &fields[i]);
}

/* ---- checks ---- */

static void complain_check(struct scenario_reading *reading, const struct yaml_node *key)
{
    const struct check *const *list = check_list();
    const char *words[WORDS_MAX + 1] = {NULL};

    for (size_t i = 0; i < WORDS_MAX && list[i] != NULL; i++)
        words[i] = list[i]->name;
    yaml_complain(reading->errors, key, "unknown check %s%s", key->text,
                  suggestion(reading->arena, key->text, words, "; `ordeal checks` lists them"));
}

/* The parameters with a named `max` replaced by its value, for the check's own table. */
static const struct yaml_node *read_named_max(struct scenario_reading *reading,
                                              const struct check *check,
                                              const struct yaml_node *params,
                                              struct limit_use *ret_use)
{
    const struct param *param = param_find(check->params, "max");
    const struct limit_field field = {"max", param->minimum, param->maximum};
    const struct yaml_node *max = yaml_get(params, "max");

    if (max == NULL || max->kind != YAML_SCALAR || !isalpha((unsigned char) max->text[0]))
        return params;
    int64_t ms = limit_read(max, &field, reading->topology, reading->errors, ret_use);
    struct yaml_node *copy = arena_alloc(reading->arena, sizeof *copy);
    *copy = *params;
    copy->items = arena_array(reading->arena, params->count, sizeof(struct yaml_node *));
    for (size_t i = 0; i < params->count; i++)
        copy->items[i] = params->items[i] != max
                             ? params->items[i]
                             : scalar_at(reading->arena, max,
                                         arena_printf(reading->arena, "%" PRId64 "ms",
                                                      ms > 0 ? ms : param->maximum));
    return copy;
}

static void read_check(struct scenario_reading *reading, const struct yaml_node *key,
                       const struct yaml_node *value)
{
    const struct check *check = check_find(key->text);

    if (check == NULL) {
        complain_check(reading, key);
        return;
    }
    for (size_t i = 0; i < LIMITED_CHECKS; i++)
        if (strcmp(check->name, scenario_limited_checks[i]) == 0)
            value = read_named_max(reading, check, value, &reading->scenario->check_max[i]);
    json_t *params = yaml_read_params(value, check->params, reading->errors);
    json_object_set_new(reading->scenario->checks, check->name, params);
}

/* Without the key every check is asked for, with its defaults, but for those that want a name. */
static void all_checks(struct scenario_reading *reading)
{
    const struct check *const *list = check_list();

    for (size_t i = 0; list[i] != NULL; i++) {
        if (list[i]->by_name)
            continue;
        json_t *params = json_object();
        struct error ignored;

        if (param_complete(list[i]->params, params, &ignored) != STATUS_OK)
            json_object_clear(params);
        json_object_set_new(reading->scenario->checks, list[i]->name, params);
    }
}

void scenario_read_checks(struct scenario_reading *reading, const struct yaml_node *checks)
{
    reading->scenario->checks = scenario_own(reading->arena, json_object());
    reading->scenario->default_checks = checks == NULL;
    if (checks == NULL) {
        all_checks(reading);
        return;
    }
    if (checks->kind != YAML_MAPPING) {
        yaml_complain(reading->errors, checks,
                      "checks must be a mapping of check names to parameters");
        return;
    }
    checks = yaml_written(checks); /* a name alone asks for the check with its defaults */
    for (size_t i = 0; i < checks->count; i++)
        read_check(reading, checks->keys[i], checks->items[i]);
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/scenario.h"

#include <libgen.h>
#include <limits.h>
#include <stdcountof.h>
#include <stddef.h>
#include <string.h>
#include <strings.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/scenario/plan.h"
#include "orchestrator/scenario/profile_names.h"
#include "orchestrator/scenario/scenario_reading.h"
#include "orchestrator/scenario/scenario_schema.h"

enum {
    BASELINE_MS = 5000,
    SETTLE_MS = 3000,
    SPREAD_MS = 2000,
    REPEAT_MAX = 1000,
    SCENARIOS_MAX = 100,
    FAILED_PARTS_MAX = 5,       /* after so many, the other scenarios of a profile are not read */
    PROFILE_VALUES_MAX = 500000 /* of all its scenarios, which stay in memory */
};

static constexpr int HOUR_MS = 3600000;

static const char *const scenario_schema = "ordeal/scenario-1";
static const char *const profile_schema = "ordeal/profile-1";

/* ---- sections ---- */

struct sections {
    const char *schema, *title, *description;
    int64_t seed, minimum_exposure;
    bool needs_load;
    const struct yaml_node *repeat, *workload, *probes, *steady, *baseline, *method, *recovery,
        *stops, *ha, *checks, *loads;
};

#define SECTION(key, kind, member, ...)                                                            \
    {.name = key, .type = kind, .offset = offsetof(struct sections, member), __VA_ARGS__}

const struct yaml_field scenario_file_fields[] = {
    SECTION("schema", YAML_TEXT, schema, .required = true),
    SECTION("title", YAML_TEXT, title, .required = true, .help = "one line for lists and reports"),
    SECTION("description", YAML_TEXT, description,
            .help = "more text for the report and the search"),
    SECTION("seed", YAML_INTEGER, seed,
            .help = "decides all random choices; default random, and logged"),
    SECTION("repeat", YAML_NODE, repeat, .schema = scenario_schema_repeat,
            .help = "a number of runs, or the keys below"),
    SECTION("workload", YAML_NODE, workload, .schema = scenario_schema_workload,
            .help = "Ordeal's own transactions"),
    SECTION("loads", YAML_NODE, loads, .fields = scenario_load_fields, .list = true,
            .help = "up to 8 user loads: your own pgbench scripts or programs"),
    SECTION("needs-load", YAML_BOOLEAN, needs_load,
            .help = "without a stated load, yes writes as much WAL as the cluster follows"),
    SECTION("probes", YAML_NODE, probes, .schema = scenario_schema_probes,
            .help = "Ordeal's test writes"),
    SECTION("steady-state", YAML_NODE, steady, .fields = scenario_steady_fields, .list = true,
            .help = "conditions that must hold before and after the steps"),
    SECTION("baseline", YAML_NODE, baseline, .fields = scenario_baseline_fields,
            .help = "the measured time before the first step"),
    SECTION("method", YAML_NODE, method, .schema = scenario_schema_step, .list = true,
            .required = true, .help = "the steps; [] is a control run"),
    SECTION("recovery", YAML_NODE, recovery, .fields = scenario_recovery_fields,
            .help = "the wait for a healthy cluster"),
    SECTION("stop-conditions", YAML_NODE, stops, .schema = scenario_schema_stop, .list = true,
            .help = "conditions and Prometheus queries that abort the run"),
    SECTION("minimum-exposure", YAML_INTEGER, minimum_exposure,
            .help = "commits that the second before a fault needs; default 1"),
    SECTION("ha", YAML_NODE, ha, .fields = scenario_ha_fields,
            .help = "Ordeal's share in a failover"),
    SECTION("checks", YAML_NODE, checks, .schema = scenario_schema_checks,
            .help = "the checks that count, with their parameters; see `ordeal checks`"),
    {.type = YAML_END},
};

#define MEMBER(key, kind, member, ...)                                                             \
    {.name = key, .type = kind, .offset = offsetof(struct scenario, member), __VA_ARGS__}

const struct yaml_field scenario_repeat_fields[] = {
    MEMBER("times", YAML_INTEGER, repeat, .required = true, .minimum = 1, .maximum = REPEAT_MAX,
           .help = "number of runs"),
    MEMBER("spread", YAML_DURATION, spread_ms, .minimum = 0, .maximum = HOUR_MS,
           .help = "the steps are delayed by offsets that are spread evenly over this time"),
    {.type = YAML_END},
};

const struct yaml_field scenario_baseline_fields[] = {
    MEMBER("for", YAML_DURATION, baseline_ms, .minimum = 1000, .maximum = HOUR_MS,
           .help = "its duration; default 5s"),
    {.type = YAML_END},
};

static void read_repeat(struct scenario_reading *reading, const struct yaml_node *node)
{
    static const struct yaml_field times = {.name = "repeat",
                                            .type = YAML_INTEGER,
                                            .offset = offsetof(struct scenario, repeat),
                                            .minimum = 1,
                                            .maximum = REPEAT_MAX};

    if (node == NULL)
        return;
    if (node->kind == YAML_MAPPING) {
        yaml_read(node, scenario_repeat_fields, reading->scenario, reading->errors);
        return;
    }
    /* `repeat: 5` is short for `repeat: { times: 5 }` */
    struct yaml_node key = {
        .kind = YAML_SCALAR, .line = node->line, .column = node->column, .text = times.name};
    struct yaml_node value = *node, *keys = &key, *values = &value;
    struct yaml_node mapping = {.kind = YAML_MAPPING,
                                .line = node->line,
                                .column = node->column,
                                .count = 1,
                                .items = &values,
                                .keys = &keys};
    const struct yaml_field fields[] = {times, {.type = YAML_END}};
    yaml_read(&mapping, fields, reading->scenario, reading->errors);
}

static void read_part(struct scenario_reading *reading, const struct yaml_node *node,
                      const struct yaml_field *fields)
{
    if (node != NULL)
        yaml_read(node, fields, reading->scenario, reading->errors);
}

struct recovery_fields {
    const struct yaml_node *timeout;
    int64_t settle_ms;
};

const struct yaml_field scenario_recovery_fields[] = {
    {.name = "timeout",
     .type = YAML_NODE,
     .offset = offsetof(struct recovery_fields, timeout),
     .help = "counts from the last undo; default recovery-limit"},
    {.name = "settle",
     .type = YAML_DURATION,
     .offset = offsetof(struct recovery_fields, settle_ms),
     .maximum = HOUR_MS,
     .help = "for how long the load goes on after the last step; default 3s"},
    {.type = YAML_END},
};

static void read_recovery(struct scenario_reading *reading, const struct yaml_node *node)
{
    static const struct limit_field timeout = {"timeout", 1000, 24 * HOUR_MS};
    struct scenario *scenario = reading->scenario;
    struct recovery_fields given = {.settle_ms = SETTLE_MS};

    if (node != NULL)
        yaml_read(node, scenario_recovery_fields, &given, reading->errors);
    scenario->settle_ms = given.settle_ms;
    if (given.timeout != NULL)
        scenario->recovery_ms = limit_read(given.timeout, &timeout, reading->topology,
                                           reading->errors, &scenario->recovery);
}

struct ha_fields {
    bool acts;
};

const struct yaml_field scenario_ha_fields[] = {
    {.name = "acts",
     .type = YAML_BOOLEAN,
     .offset = offsetof(struct ha_fields, acts),
     .help = "no makes Ordeal only observe; default as the topology says"},
    {.type = YAML_END},
};

static void read_ha(struct scenario_reading *reading, const struct yaml_node *node)
{
    struct ha_fields ha = {.acts = true};

    if (node != NULL)
        yaml_read(node, scenario_ha_fields, &ha, reading->errors);
    reading->scenario->manager_must = !ha.acts;
}

/* ---- workload and probes of the load ---- */

const struct param scenario_workload_params[] = {
    {.name = "kind",
     .type = PARAM_CHOICE,
     .choices = "ledger",
     .fallback = "ledger",
     .help = "type of workload"},
    {.name = "clients",
     .type = PARAM_INTEGER,
     .fallback = "8",
     .minimum = 1,
     .maximum = 10000,
     .help = "number of writing connections"},
    {.name = "rate",
     .type = PARAM_STRING,
     .fallback = "300/s",
     .help = "total transactions per second, or max"},
    {.name = "rows",
     .type = PARAM_INTEGER,
     .fallback = "2",
     .minimum = 1,
     .maximum = 1000,
     .help = "rows per transaction"},
    {.name = "payload",
     .type = PARAM_SIZE,
     .fallback = "64B",
     .minimum = 0,
     .maximum = 1048576,
     .help = "bytes of text per row"},
    {.name = "drain",
     .type = PARAM_DURATION,
     .fallback = "5s",
     .minimum = 0,
     .maximum = 600000,
     .help = "how long to wait for transactions in progress when the workload stops"},
    {.name = NULL},
};

const struct param scenario_probe_params[] = {
    {.name = "interval",
     .type = PARAM_DURATION,
     .fallback = "50ms",
     .minimum = 1,
     .maximum = 60000,
     .help = "time between probe writes through the endpoint"},
    {.name = "connections",
     .type = PARAM_INTEGER,
     .fallback = "8",
     .minimum = 1,
     .maximum = 64,
     .help = "open connections to each host that share the probe writes"},
    {.name = "direct-interval",
     .type = PARAM_DURATION,
     .fallback = "100ms",
     .minimum = 1,
     .maximum = 60000,
     .help = "time between direct probe writes to each database node"},
    {.name = NULL},
};

static const struct yaml_node *or_empty(struct arena *arena, const struct yaml_node *node,
                                        const struct yaml_node *at)
{
    if (node != NULL)
        return node;
    struct yaml_node *empty = arena_alloc(arena, sizeof *empty);
    *empty = (struct yaml_node){
        .kind = YAML_MAPPING, .line = at->line, .column = at->column, .text = ""};
    return empty;
}

json_t *scenario_read_rate(struct scenario_reading *reading, const struct yaml_node *at,
                           const char *text)
{
    struct param rate = {.name = "rate", .type = PARAM_RATE, .minimum = 0, .maximum = 1000000};
    struct error error = {0};
    json_t *value = NULL;

    if (strcasecmp(text, "max") == 0)
        return json_real(0);
    if (param_parse(&rate, text, &value, &error) != STATUS_OK)
        yaml_complain(reading->errors, at,
                      "rate: %s is neither a rate such as 300/s, up to 1000000/s, nor max", text);
    else if (!(json_number_value(value) > 0))
        yaml_complain(reading->errors, at, "rate must be above 0; write max for no limit");
    return value;
}

static void set_rate(struct scenario_reading *reading, const struct yaml_node *at, json_t *workload)
{
    const char *text = arena_strdup(reading->arena, json_text(workload, "rate", "max"));
    json_t *value = scenario_read_rate(reading, at, text);

    reading->scenario->rate_text =
        strchr(text, '/') == NULL && json_number_value(value) > 0
            ? arena_printf(reading->arena, "%.10g/s", json_number_value(value))
            : text;
    if (value != NULL)
        json_object_set_new(workload, "rate", value);
}

static void read_workload(struct scenario_reading *reading, const struct yaml_node *node,
                          const struct yaml_node *root)
{
    const struct yaml_node *mapping = or_empty(reading->arena, node, root);
    const struct yaml_node *rate = yaml_get(mapping, "rate");
    json_t *workload = yaml_read_params(mapping, scenario_workload_params, reading->errors);

    scenario_own(reading->arena, workload);
    set_rate(reading, rate != NULL ? rate : mapping, workload);
    json_object_del(workload, "kind");
    reading->scenario->workload = workload;
}

static void read_load_probes(struct scenario_reading *reading, const struct yaml_node *node,
                             const struct yaml_node *root)
{
    OWNED_JSON json_t *given = yaml_read_params(or_empty(reading->arena, node, root),
                                                scenario_probe_params, reading->errors);
    json_t *probes =
        json_pack("{s:I, s:I, s:I}", "interval_ms", (json_int_t) json_number(given, "interval", 0),
                  "connections", (json_int_t) json_number(given, "connections", 0),
                  "direct_interval_ms", (json_int_t) json_number(given, "direct-interval", 0));

    reading->scenario->probes = scenario_own(reading->arena, probes);
}

/* ---- steady state and stop conditions ---- */

struct use_fields {
    const char *probe, *least, *most;
    const struct yaml_node *false_for;
};

#define USE(key, kind, member, ...)                                                                \
    {.name = key, .type = kind, .offset = offsetof(struct use_fields, member), __VA_ARGS__}

const struct yaml_field scenario_steady_fields[] = {
    USE("probe", YAML_TEXT, probe, .schema = scenario_schema_probe_name, .required = true,
        .help = "name of the condition, such as writes.rate"),
    USE("at-least", YAML_TEXT, least, .help = "its lower limit"),
    USE("at-most", YAML_TEXT, most, .help = "its upper limit"),
    {.type = YAML_END},
};

const struct yaml_field scenario_stop_fields[] = {
    USE("probe", YAML_TEXT, probe, .schema = scenario_schema_probe_name, .required = true,
        .help = "name of the condition, one of writes.*"),
    USE("at-least", YAML_TEXT, least, .help = "its lower limit"),
    USE("at-most", YAML_TEXT, most, .help = "its upper limit"),
    USE("false-for", YAML_NODE, false_for, .required = true,
        .help = "for how long it may be false"),
    {.type = YAML_END},
};

static const struct probe *find_probe(struct scenario_reading *reading, const struct yaml_node *at,
                                      const char *name)
{
    const struct probe *const *list = probe_list();
    const char *words[32] = {NULL};
    const struct probe *probe = probe_find(name);

    if (probe != NULL)
        return probe;
    for (size_t i = 0; i < 31 && list[i] != NULL; i++)
        words[i] = list[i]->name;
    yaml_complain_unknown(reading->errors, at, "probe", name, words);
    return NULL;
}

static bool read_bound(struct scenario_reading *reading, const struct yaml_node *mapping,
                       const char *key, const struct probe *probe, double *ret_bound)
{
    const struct yaml_node *at = yaml_get(mapping, key);
    struct param param = {.name = key, .type = probe->bound};
    struct error error = {0};
    json_t *value = NULL;

    if (at == NULL || at->kind != YAML_SCALAR)
        return false;
    if (probe->bound == PARAM_BOOLEAN) {
        yaml_complain(reading->errors, at, "probe %s is a yes/no probe and takes no limit",
                      probe->name);
        return false;
    }
    if (param_parse(&param, at->text, &value, &error) != STATUS_OK) {
        yaml_complain(reading->errors, at, "%s", error.message);
        return false;
    }
    *ret_bound = json_number_value(value);
    json_decref(value);
    return true;
}

void scenario_read_use(struct scenario_reading *reading, const struct yaml_node *node, bool stop,
                       struct probe_use *use)
{
    static const struct limit_field false_for = {"false-for", 200, HOUR_MS};
    struct use_fields fields = {0};

    yaml_read(node, stop ? scenario_stop_fields : scenario_steady_fields, &fields, reading->errors);
    if (fields.false_for != NULL)
        use->false_for_ms = limit_read(fields.false_for, &false_for, reading->topology,
                                       reading->errors, &use->false_for);
    if (fields.probe == NULL)
        return;
    const struct probe *probe = find_probe(reading, yaml_get(node, "probe"), fields.probe);
    if (probe == NULL)
        return;
    use->probe = probe;
    use->has_least = read_bound(reading, node, "at-least", probe, &use->least);
    use->has_most = read_bound(reading, node, "at-most", probe, &use->most);
    if (!use->has_least && !use->has_most && probe->least == 0)
        yaml_complain(reading->errors, node, "probe %s needs a limit: at-least or at-most",
                      probe->name);
    if (!use->has_least && !use->has_most) {
        use->has_least = true;
        use->least = probe->least;
    }
    if (use->has_least && use->has_most && use->least > use->most)
        yaml_complain(reading->errors, node, "probe %s can never hold: at-least is above at-most",
                      probe->name);
    if (stop && probe->needs_state)
        yaml_complain(reading->errors, node,
                      "probe %s queries every node and is too slow for a stop condition",
                      probe->name);
}

/* False for a stop condition of another kind. */
static bool read_query(struct scenario_reading *reading, const struct yaml_node *node)
{
    struct scenario *scenario = reading->scenario;
    const struct yaml_node *query = NULL;
    const char *probe = yaml_get(node, "probe") != NULL ? yaml_get(node, "probe")->text : NULL;

    if (yaml_get(node, "query") != NULL || (probe != NULL && strcmp(probe, PROMETHEUS_KEY) == 0)) {
        yaml_complain(reading->errors, node,
                      "write a Prometheus query as `prometheus: { url: URL, query: QUERY }`");
        return true;
    }
    if (yaml_get(node, PROMETHEUS_KEY) == NULL)
        return false;
    yaml_read(node, scenario_query_fields, &query, reading->errors);
    *LIST_ADD(reading->arena, scenario->queries) =
        prometheus_query_read(query, scenario->file, reading->errors);
    return true;
}

static struct probe_use *read_uses(struct scenario_reading *reading, const struct yaml_node *list,
                                   bool stop, size_t *ret_count)
{
    *ret_count = 0;
    if (list == NULL)
        return NULL;
    if (list->kind != YAML_SEQUENCE) {
        yaml_complain(reading->errors, list, "%s must be a list",
                      stop ? "stop-conditions" : "steady-state");
        return NULL;
    }
    struct probe_use *uses = arena_array(reading->arena, list->count + 1, sizeof *uses);
    for (size_t i = 0; i < list->count; i++) {
        if (stop && read_query(reading, list->items[i]))
            continue;
        struct probe_use *use = &uses[(*ret_count)++];
        scenario_read_use(reading, list->items[i], stop, use);
        if (use->probe != NULL && use->probe->backlog != 0)
            yaml_complain(reading->errors, list->items[i], "probe %s is only for wait-for",
                          use->probe->name);
    }
    return uses;
}

/* ---- a scenario ---- */

static const char *name_of(struct arena *arena, const char *path)
{
    const char *base = basename(arena_strdup(arena, path));
    const char *dot = strrchr(base, '.');

    return dot != NULL ? arena_strndup(arena, base, (size_t) (dot - base)) : base;
}

/* A title in a block (| or >) has line ends, but is shown in one line. */
static const char *one_line(struct arena *arena, const char *text)
{
    if (text == NULL)
        return NULL;
    char *line = arena_strdup(arena, text);
    for (size_t length = strlen(line); length > 0 && line[length - 1] == '\n';)
        line[--length] = '\0';
    for (char *end = line; (end = strchr(end, '\n')) != NULL;)
        *end = ' ';
    return line;
}

static void read_sections(struct scenario_reading *reading, const struct yaml_node *root)
{
    struct scenario *scenario = reading->scenario;
    struct sections sections = {.seed = -1, .minimum_exposure = -1};

    yaml_read(root, scenario_file_fields, &sections, reading->errors);
    scenario->title = one_line(reading->arena, sections.title);
    scenario->description = sections.description;
    scenario->has_seed = sections.seed >= 0;
    scenario->seed = sections.seed;
    scenario->has_minimum_exposure = sections.minimum_exposure >= 0;
    scenario->minimum_exposure = sections.minimum_exposure;
    scenario->needs_load = sections.needs_load;
    read_repeat(reading, sections.repeat);
    read_workload(reading, sections.workload, root);
    scenario_read_loads(reading, sections.loads);
    read_load_probes(reading, sections.probes, root);
    scenario->steady = read_uses(reading, sections.steady, false, &scenario->steady_count);
    scenario->stops = read_uses(reading, sections.stops, true, &scenario->stop_count);
    read_part(reading, sections.baseline, scenario_baseline_fields);
    read_recovery(reading, sections.recovery);
    read_ha(reading, sections.ha);
    if (sections.method != NULL)
        scenario_read_steps(reading, sections.method);
    scenario_read_checks(reading, sections.checks);
}

static struct scenario *read_scenario(struct arena *arena, const char *path,
                                      const struct yaml_node *root, const struct topology *topology,
                                      struct yaml_errors *errors)
{
    struct scenario *scenario = arena_alloc(arena, sizeof *scenario);
    struct scenario_reading reading = {
        .arena = arena, .errors = errors, .topology = topology, .scenario = scenario};
    size_t before = errors->count;

    *scenario = (struct scenario){.file = arena_strdup(arena, path),
                                  .name = name_of(arena, path),
                                  .repeat = 1,
                                  .spread_ms = SPREAD_MS,
                                  .baseline_ms = BASELINE_MS,
                                  .recovery = {.name = LIMIT_RECOVERY},
                                  .recovery_ms = limits_of(topology, NULL).recovery_ms};
    read_sections(&reading, root);
    if (errors->count == before)
        plan_check(arena, scenario, errors);
    return scenario;
}

/* ---- a profile ---- */

struct profile_fields {
    const char *schema, *title, *description;
    const char *const *scenarios, *const *optional, *const *where_possible;
    const struct yaml_node *checks;
};

#define PROFILE(key, kind, member, ...)                                                            \
    {.name = key, .type = kind, .offset = offsetof(struct profile_fields, member), __VA_ARGS__}

const struct yaml_field profile_file_fields[] = {
    PROFILE("schema", YAML_TEXT, schema, .required = true),
    PROFILE("title", YAML_TEXT, title, .required = true, .help = "one line for lists and reports"),
    PROFILE("description", YAML_TEXT, description, .help = "more text for the report"),
    PROFILE("scenarios", YAML_TEXTS, scenarios, .required = true,
            .help = "in order; each is looked up beside the profile, then among the shipped ones"),
    PROFILE("optional", YAML_TEXTS, optional,
            .help = "scenarios that are skipped if the cluster lacks what they need"),
    PROFILE("where-possible", YAML_TEXTS, where_possible,
            .help = "also skipped if a policy or a host rules them out, even with --strict"),
    PROFILE("checks", YAML_NODE, checks, .schema = scenario_schema_checks,
            .help = "parameters that override those of each scenario that names the check"),
    {.type = YAML_END},
};

/* The bounds of a profile go over those of its scenarios. */
static void put_over(struct scenario *scenario, const struct scenario *bounds,
                     const struct yaml_node *given)
{
    const char *name;
    json_t *params;

    for (size_t i = 0; i < LIMITED_CHECKS; i++) {
        const struct yaml_node *written = yaml_get(given, scenario_limited_checks[i]);

        if (written != NULL && yaml_get(written, "max") != NULL)
            scenario->check_max[i] = bounds->check_max[i];
    }
    json_object_foreach(bounds->checks, name, params)
    {
        json_t *mine = json_object_get(scenario->checks, name);
        const struct yaml_node *written = yaml_get(given, name);

        if (mine == NULL)
            continue; /* a check that the scenario does not ask for stays out */
        for (size_t i = 0; written != NULL && written->kind == YAML_MAPPING && i < written->count;
             i++) {
            const char *key = written->keys[i]->text;
            json_object_set(mine, key, json_object_get(params, key));
        }
    }
}

/* The file PATH.yaml, PATH.yml or PATH; NULL if there is none. */
static const char *with_ending(struct arena *arena, const char *path)
{
    static const char *const endings[] = {".yaml", ".yml", ""};

    for (size_t i = 0; i < countof(endings); i++) {
        const char *file = arena_printf(arena, "%s%s", path, endings[i]);

        if (is_readable_file(file))
            return file;
    }
    return NULL;
}

/* A file beside the profile, or else a shipped one. */
static const char *find_part(struct arena *arena, const char *profile, const char *name)
{
    const char *slash = strrchr(profile, '/');
    int length = name[0] == '/' || slash == NULL ? 0 : (int) (slash - profile) + 1;
    const char *path = arena_printf(arena, "%.*s%s", length, profile, name);

    if (name[profile_stem_length(name)] != '\0')
        return path;
    const char *found = with_ending(arena, path);
    if (found == NULL && strchr(name, '/') == NULL)
        found = shipped_file(arena, SHIPPED_SCENARIOS, name);
    return found != NULL ? found : arena_printf(arena, "%s.yaml", path);
}

static const char *schema_of(const struct yaml_node *root)
{
    const struct yaml_node *schema = yaml_get(root, "schema");

    return schema != NULL && schema->kind == YAML_SCALAR ? schema->text : "";
}

/* NULL after a complaint. Only a scenario is read further, since a profile may list itself. */
static struct scenario *load_part(const struct scenario_reading *reading, const char *path,
                                  const struct yaml_node *at, size_t *values)
{
    struct yaml_errors *errors = reading->errors;
    const char *profile = errors->file;
    size_t before = errors->count;
    struct scenario *scenario = NULL;
    struct error error = {0};
    struct yaml_node *root = NULL;
    enum status status = yaml_load(reading->arena, path, &root, errors, &error);

    if (status == STATUS_OK && strcmp(schema_of(root), scenario_schema) == 0)
        scenario = read_scenario(reading->arena, path, root, reading->topology, errors);
    errors->file = profile;
    if (status != STATUS_OK && errors->count == before)
        yaml_complain(errors, at, "%s", error.message);
    else if (status == STATUS_OK && strcmp(schema_of(root), profile_schema) == 0)
        yaml_complain(errors, at, "a profile cannot contain another profile, and %s is one", path);
    else if (status == STATUS_OK && scenario == NULL)
        yaml_complain(errors, at, "%s is not a scenario: it lacks schema: %s", path,
                      scenario_schema);
    *values += status == STATUS_OK ? (size_t) root->values : 0;
    return errors->count == before ? scenario : NULL;
}

static bool asks_for(const struct profile *profile, const char *check)
{
    for (size_t i = 0; i < profile->count; i++)
        if (json_object_get(profile->scenarios[i]->checks, check) != NULL)
            return true;
    return false;
}

static void check_bounds(const struct profile *profile, const struct yaml_node *checks,
                         struct yaml_errors *errors)
{
    for (size_t i = 0; i < checks->count; i++)
        if (!asks_for(profile, checks->keys[i]->text))
            yaml_complain(errors, checks->keys[i],
                          "checks: %s would have no effect, since no scenario of the profile asks "
                          "for that check; add it to the checks of a scenario",
                          checks->keys[i]->text);
}

static bool check_count(const struct profile_fields *fields, const struct yaml_node *root,
                        struct yaml_errors *errors)
{
    const struct yaml_node *list = yaml_get(root, "scenarios");
    const struct yaml_node *optional = yaml_get(root, "optional");
    const struct yaml_node *possible = yaml_get(root, "where-possible");

    if (fields->scenarios == NULL)
        return false;
    if (fields->scenarios[0] == NULL)
        yaml_complain(errors, list, "scenarios is empty, so the profile would test nothing");
    else if (list->count > SCENARIOS_MAX || (optional != NULL && optional->count > SCENARIOS_MAX) ||
             (possible != NULL && possible->count > SCENARIOS_MAX))
        yaml_complain(errors, list, "a profile has at most %d scenarios", SCENARIOS_MAX);
    else
        return true;
    return false;
}

/* `bounds` has read the profile's checks. */
static void read_parts(const struct scenario_reading *bounds, const struct profile_fields *fields,
                       const struct yaml_node *list, struct profile *profile)
{
    size_t values = 0, failures = 0;

    for (size_t i = 0; fields->scenarios[i] != NULL && failures < FAILED_PARTS_MAX; i++) {
        const struct yaml_node *at = list->kind == YAML_SEQUENCE ? list->items[i] : list;
        const char *path = find_part(bounds->arena, profile->file, fields->scenarios[i]);
        struct scenario *scenario = load_part(bounds, path, at, &values);

        if (values > PROFILE_VALUES_MAX) {
            yaml_complain(bounds->errors, at,
                          "the scenarios of a profile may have %d keys and values in total",
                          PROFILE_VALUES_MAX);
            return;
        }
        failures += scenario == NULL;
        if (scenario == NULL)
            continue;
        if (bounds->scenario->checks != NULL)
            put_over(scenario, bounds->scenario, fields->checks);
        scenario->where_possible = profile_lists(fields->scenarios[i], fields->where_possible);
        scenario->optional =
            scenario->where_possible || profile_lists(fields->scenarios[i], fields->optional);
        profile->scenarios[profile->count++] = scenario;
    }
}

static struct profile *read_profile(struct arena *arena, const char *path,
                                    const struct yaml_node *root, const struct topology *topology,
                                    struct yaml_errors *errors)
{
    struct profile *profile = arena_alloc(arena, sizeof *profile);
    struct profile_fields fields = {0};
    struct scenario bounds = {.name = "profile"};
    struct scenario_reading reading = {
        .arena = arena, .errors = errors, .topology = topology, .scenario = &bounds};
    size_t before = errors->count;

    yaml_read(root, profile_file_fields, &fields, errors);
    if (fields.checks != NULL)
        scenario_read_checks(&reading, fields.checks);
    profile->file = arena_strdup(arena, path);
    profile->name = name_of(arena, path);
    profile->title = one_line(arena, fields.title);
    profile->scenarios = arena_array(arena, SCENARIOS_MAX, sizeof(struct scenario *));
    if (!check_count(&fields, root, errors))
        return profile;
    read_parts(&reading, &fields, yaml_get(root, "scenarios"), profile);
    if (fields.checks != NULL && errors->count == before)
        check_bounds(profile, yaml_written(fields.checks), errors);
    profile_check_names(root, "optional", fields.optional, fields.scenarios, errors);
    profile_check_names(root, "where-possible", fields.where_possible, fields.scenarios, errors);
    return profile;
}

/* ---- either ---- */

void scenario_read(struct arena *arena, const char *path, const struct yaml_node *root,
                   const struct topology *topology, struct yaml_errors *errors,
                   struct scenario_file *file)
{
    const struct yaml_node *schema = yaml_get(root, "schema");
    const char *name = schema_of(root);

    if (strcmp(name, profile_schema) == 0)
        file->profile = read_profile(arena, path, root, topology, errors);
    else if (strcmp(name, scenario_schema) == 0)
        file->scenario = read_scenario(arena, path, root, topology, errors);
    else
        yaml_complain(errors, schema != NULL ? schema : root,
                      "unknown schema %s, expected %s or %s", name[0] != '\0' ? name : "(none)",
                      scenario_schema, profile_schema);
}

enum status scenario_load(struct arena *arena, const char *path, const struct topology *topology,
                          struct scenario_file *ret_file, struct yaml_errors *errors,
                          struct error *err)
{
    struct scenario_file file = {0};
    size_t before = errors->count;
    struct yaml_node *root;
    enum status status = yaml_load(arena, path, &root, errors, err);

    if (status == STATUS_OK) {
        scenario_read(arena, path, root, topology, errors, &file);
        if (errors->count != before)
            status = error_set(err, STATUS_INVALID, "%s is not valid: %zu error%s", path,
                               errors->count - before, errors->count - before == 1 ? "" : "s");
    }
    if (status == STATUS_OK)
        *ret_file = file;
    return status;
}

const char *scenario_find(struct arena *arena, const char *name)
{
    if (is_readable_file(name))
        return name;
    const char *found =
        strchr(name, '/') == NULL ? shipped_file(arena, SHIPPED_SCENARIOS, name) : NULL;
    if (found == NULL)
        found = with_ending(arena, name);
    return found != NULL ? found : name;
}

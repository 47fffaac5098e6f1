/* SPDX-License-Identifier: MIT */
/* `ordeal compare-servers A B --with SCENARIO`: the same on two clusters in turn. */
#include <inttypes.h>
#include <stdio.h>
#include <sys/param.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/cli/access.h"
#include "orchestrator/compare/comparison.h"
#include "orchestrator/engine/dry_run.h"

enum { ROUNDS = 10, ROUNDS_MAX = 1000 };

/* With several --set there is a B for each, and the runs of A count for all of them. */
struct comparing {
    const struct invocation *invocation;
    struct arena *arena;
    size_t count;                   /* comparisons */
    struct comparison *comparisons; /* folder, seed, rounds: the same in all of them */
    struct engine_options a, *b;    /* one of b for each */
    const char *folder;
    size_t wished, most; /* rounds */
    size_t runs;         /* started so far */
};

/* ---- what is compared ---- */

static const char *const *read_wanted(struct arena *arena, const struct invocation *invocation)
{
    size_t count = 0;

    while (invocation_repeated(invocation, "measure", count) != NULL)
        count++;
    const char **names = arena_array(arena, count + 1, sizeof *names);
    for (size_t i = 0; i < count; i++)
        names[i] = invocation_repeated(invocation, "measure", i);
    return count > 0 ? names : NULL;
}

/* The second --with is for B. Each server reads its own, also of one: a scenario may name nodes. */
static enum status load_server(struct comparing *comparing, int server,
                               struct engine_options *ret_options, struct error *err)
{
    const struct invocation *invocation = comparing->invocation;
    const char *second = invocation_repeated(invocation, "with", 1);
    const char *scenario =
        server == SERVER_B && second != NULL ? second : invocation_repeated(invocation, "with", 0);
    struct topology *topology = NULL;
    struct scenario_file file = {0};
    enum status status =
        access_topology(comparing->arena, invocation,
                        invocation_argument(invocation, (size_t) server), &topology, err);

    if (status == STATUS_OK)
        status = files_scenario(comparing->arena, scenario, topology, &file, err);
    if (status == STATUS_OK && file.profile != NULL)
        status = error_set(err, STATUS_USAGE,
                           "--with: %s is a profile, but a single scenario is needed", scenario);
    if (status == STATUS_OK)
        *ret_options =
            (struct engine_options){.topology = topology,
                                    .scenario = file.scenario,
                                    .verbose = invocation_flag(invocation, "verbose"),
                                    .production = invocation_flag(invocation, "production"),
                                    .risk_all_data = invocation_flag(invocation, "risk-all-data")};
    return status;
}

/* One B for each --set, or the only one. */
static enum status load_settings(struct comparing *comparing, const struct engine_options *b,
                                 struct error *err)
{
    size_t given = 0;

    while (invocation_repeated(comparing->invocation, "set", given) != NULL)
        given++;
    comparing->count = given > 0 ? given : 1;
    comparing->b = arena_array(comparing->arena, comparing->count, sizeof *comparing->b);
    for (size_t i = 0; i < comparing->count; i++) {
        comparing->b[i] = *b;
        TRY(files_settings(comparing->invocation, i, &comparing->b[i].settings, err));
    }
    return STATUS_OK;
}

/* Both get the same limit, and so the same load. */
static enum status confirm(const struct comparing *comparing, struct error *err)
{
    const struct engine_options *a = &comparing->a, *b = comparing->b;
    struct topology_url *one = a->topology->url, *other = b->topology->url;

    if (one != NULL && other != NULL)
        one->connections = other->connections = MIN(one->connections, other->connections);
    TRY(access_confirm(comparing->invocation, a->topology, &a->scenario, 1, err));
    return access_confirm(comparing->invocation, b->topology, &b->scenario, 1, err);
}

static enum status load_all(struct comparing *comparing, struct error *err)
{
    const struct invocation *invocation = comparing->invocation;
    struct engine_options b = {0};
    int64_t wished = ROUNDS;
    enum status status = files_number(invocation, "rounds", 1, ROUNDS_MAX, &wished, err);
    int64_t most = wished;

    if (status == STATUS_OK)
        status = files_number(invocation, "rounds-max", wished, ROUNDS_MAX, &most, err);
    comparing->wished = (size_t) wished;
    comparing->most = (size_t) most;
    if (status == STATUS_OK && (invocation_option(invocation, "with") == NULL ||
                                invocation_repeated(invocation, "with", SERVERS))) {
        status =
            error_set(err, STATUS_USAGE, "compare-servers needs --with SCENARIO, once or twice");
        error_hint(err, "For example: ordeal compare-servers A B --with baseline");
    }
    if (status == STATUS_OK)
        status = load_server(comparing, SERVER_A, &comparing->a, err);
    if (status == STATUS_OK)
        status = load_server(comparing, SERVER_B, &b, err);
    if (status == STATUS_OK)
        status = files_seed(invocation, comparing->a.scenario, &comparing->a.seed, err);
    b.seed = comparing->a.seed;
    return status == STATUS_OK ? load_settings(comparing, &b, err) : status;
}

/* A wrong name or value shows before the first run, and not after a run of A. */
static enum status check_settings(const struct comparing *comparing, struct error *err)
{
    struct dry_runner runner = {0};
    enum status status = STATUS_OK;

    for (size_t i = 0; i < comparing->count && status == STATUS_OK; i++) {
        struct engine_options b = comparing->b[i];

        b.folder = arena_printf(comparing->arena, "%s/preflight", comparing->folder);
        if (b.settings != NULL)
            status = engine_dry_run(comparing->arena, &runner, b, NULL, NULL, err);
    }
    if (dry_runner_close(&runner))
        return error_set(err, STATUS_ABORTED, "interrupted");
    return status;
}

/* ---- rounds ---- */

/* Of each two rounds A begins one and B the other; which one is drawn. Drift is then nobody's. */
static void draw_order(struct comparison *comparison, size_t rounds, struct arena *arena)
{
    uint64_t random = (uint64_t) comparison->seed;
    int first = SERVER_A;

    comparison->rounds = arena_array(arena, rounds + 1, sizeof *comparison->rounds);
    comparison->rounds[0].warm_up = true;
    for (size_t i = 1; i <= rounds; i++) {
        first = i % 2 == 0 ? !first : (int) (random_next(&random) & 1);
        comparison->rounds[i].first = first;
    }
}

static void make_comparisons(struct comparing *comparing)
{
    comparing->comparisons =
        arena_array(comparing->arena, comparing->count, sizeof *comparing->comparisons);
    for (size_t i = 0; i < comparing->count; i++) {
        const struct engine_options *a = &comparing->a, *b = &comparing->b[i];

        comparing->comparisons[i] =
            (struct comparison){.folder = comparing->folder,
                                .servers = {a->topology->name, b->topology->name},
                                .scenarios = {a->scenario->name, b->scenario->name},
                                .settings = b->settings,
                                .seed = (int64_t) a->seed,
                                .wanted = read_wanted(comparing->arena, comparing->invocation),
                                .wished = comparing->wished};
        draw_order(&comparing->comparisons[i], comparing->most, comparing->arena);
    }
}

/* Variant 0 is A, and the i-th is the i-th B: "01-a", "01-b", of several "01-b2". */
static const char *folder_of(const struct comparing *comparing, size_t index, size_t variant)
{
    if (variant == 0)
        return arena_printf(comparing->arena, "%s/%02zu-a", comparing->folder, index);
    if (comparing->count == 1)
        return arena_printf(comparing->arena, "%s/%02zu-b", comparing->folder, index);
    return arena_printf(comparing->arena, "%s/%02zu-b%zu", comparing->folder, index, variant);
}

static enum status run_on(struct comparing *comparing, size_t index, size_t variant,
                          struct part *part, struct measures *measures, struct error *err)
{
    struct engine_options options = variant == 0 ? comparing->a : comparing->b[variant - 1];
    struct engine_result result = {0};

    options.position = ++comparing->runs;
    options.count = (comparing->wished + 1) * (comparing->count + 1); /* with the warm-up round */
    enum status status = part_run(comparing->arena, &options, folder_of(comparing, index, variant),
                                  part, &result, err);
    if (status == STATUS_OK && part->exit_code == EXIT_PASS)
        *measures = part->measures;
    return status;
}

/* A run of A is in every comparison. */
static void keep(struct comparing *comparing, size_t index, size_t variant, const struct part *part,
                 const struct measures *measures)
{
    for (size_t i = 0; i < comparing->count; i++) {
        struct comparison_round *round = &comparing->comparisons[i].rounds[index];
        int server = variant == 0 ? SERVER_A : SERVER_B;

        if (variant != 0 && variant != i + 1)
            continue;
        round->of[server] = *part;
        round->measures[server] = *measures;
    }
}

/* A first and then each B, or the other way round. */
static enum status run_round(struct comparing *comparing, size_t index, bool *ret_over,
                             struct error *err)
{
    bool forward = comparing->comparisons[0].rounds[index].first == SERVER_A;

    for (size_t turn = 0; turn <= comparing->count && !*ret_over; turn++) {
        size_t variant = forward ? turn : comparing->count - turn;
        struct part part = {0};
        struct measures measures = {0};
        enum status status = run_on(comparing, index, variant, &part, &measures, err);

        keep(comparing, index, variant, &part, &measures);
        if (status != STATUS_OK)
            return status;
        *ret_over = part_ends_all(&part) || part.exit_code == EXIT_REFUSED; /* so would the next */
    }
    return STATUS_OK;
}

/* One round more, when any of the comparisons needs it: they share the runs of A. */
static void go_on(struct comparing *comparing)
{
    bool blunt = false;

    for (size_t i = 0; i < comparing->count; i++)
        blunt = blunt || comparison_is_blunt(comparing->arena, &comparing->comparisons[i]);
    comparing->wished += blunt;
    for (size_t i = 0; i < comparing->count; i++)
        comparing->comparisons[i].wished = comparing->wished;
}

static enum status run_rounds(struct comparing *comparing, struct error *err)
{
    enum status status = STATUS_OK;
    bool over = false;

    for (size_t index = 0; status == STATUS_OK && !over && index <= comparing->wished; index++) {
        for (size_t i = 0; i < comparing->count; i++)
            comparing->comparisons[i].round_count = index + 1;
        status = run_round(comparing, index, &over, err);
        if (status == STATUS_OK && !over && index == comparing->wished && index < comparing->most)
            go_on(comparing);
    }
    return status;
}

/* ---- the report ---- */

static int worst_code(const struct comparing *comparing)
{
    int worst = EXIT_PASS;

    for (size_t i = 0; i < comparing->count; i++) {
        int code = comparison_exit_code(&comparing->comparisons[i]);
        worst = part_rank(code) > part_rank(worst) ? code : worst;
    }
    return worst;
}

static json_t *json_of(const struct comparing *comparing)
{
    json_t *list = json_array();

    if (comparing->count == 1) {
        json_decref(list);
        return comparison_json(&comparing->comparisons[0]);
    }
    for (size_t i = 0; i < comparing->count; i++)
        json_array_append_new(list, comparison_json(&comparing->comparisons[i]));
    return json_pack("{s:s, s:s, s:o, s:i}", "schema", "ordeal/comparisons-1", "folder",
                     comparing->folder, "comparisons", list, "exit_code", worst_code(comparing));
}

static void print_text(const struct comparing *comparing)
{
    OWNED_BUFFER struct buffer text = BUFFER(16 << 20);

    for (size_t i = 0; i < comparing->count; i++) {
        comparison_text(&comparing->comparisons[i], &text);
        if (comparing->count > 1)
            buffer_puts(&text, "\n");
    }
    if (comparing->count > 1)
        comparison_table(comparing->comparisons, comparing->count, &text);
    fputs(buffer_text(&text), stdout);
}

static enum status report(struct comparing *comparing, struct error *err)
{
    comparison_judge(comparing->arena, comparing->comparisons, comparing->count);
    OWNED_JSON json_t *json = json_of(comparing);
    if (invocation_flag(comparing->invocation, "json")) {
        files_print_json(json);
    } else {
        print_text(comparing);
    }
    return json_write_file(arena_printf(comparing->arena, "%s/comparison.json", comparing->folder),
                           json, err);
}

static enum status compare(struct comparing *comparing, struct error *err)
{
    TRY(load_all(comparing, err));
    TRY(confirm(comparing, err));
    const char *name = arena_printf(comparing->arena, "compare-%s", comparing->a.scenario->name);
    TRY(files_outer_folder(comparing->arena, invocation_option(comparing->invocation, "output"),
                           name, &comparing->folder, err));
    enum status status = check_settings(comparing, err);
    if (status != STATUS_OK) {
        rmdir(comparing->folder);
        return status;
    }
    fprintf(stderr, "run directory %s\n", comparing->folder);
    make_comparisons(comparing);
    status = run_rounds(comparing, err);
    /* what the rounds before found is told, whatever ended the last one */
    enum status reported = report(comparing, status == STATUS_OK ? err : NULL);
    return status == STATUS_OK ? reported : status;
}

static int run_compare(const struct invocation *invocation)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct comparing comparing = {.invocation = invocation, .arena = arena};
    struct error err = {0};

    enum status status = compare(&comparing, &err);
    int found = comparing.comparisons != NULL ? worst_code(&comparing) : 0;
    if (status == STATUS_OK)
        return found;
    int code = command_fail(&err);
    return part_rank(found) > part_rank(EXIT_INCONCLUSIVE) ? found : code;
}

static const struct command_option options[] = {
    {.name = "with",
     .value = "SCENARIO",
     .help = "scenario to run on both clusters in each round; a second --with applies to B"},
    {.name = "set",
     .value = "SETTINGS",
     .help = "settings of PostgreSQL or Patroni for B, such as 'work_mem=64kB' or 'loop_wait=2'; "
             "repeat it to compare several variants of B"},
    {.name = "rounds",
     .value = "N",
     .help = "number of measured rounds, after one warm-up round (default: 10)"},
    {.name = "rounds-max",
     .value = "N",
     .help = "add rounds, up to N, while a measure is too noisy"},
    {.name = "measure", .value = "NAME", .help = "compare only this measure; may be repeated"},
    OPTION_OUTPUT,
    OPTION_SEED,
    CONNECTION_OPTIONS,
    OPTION_PRODUCTION,
    OPTION_RISK_ALL_DATA,
    OPTION_OWN_ARCHIVE,
    {.name = "json", .group = FOR_OUTPUT, .help = "print one JSON object instead of the table"},
    OPTION_VERBOSE,
    {.name = NULL},
};

const struct command command_compare_servers = {
    .name = "compare-servers",
    .arguments = "A B",
    .minimum = SERVERS,
    .maximum = SERVERS,
    .summary = "run a scenario on two clusters and compare the results",
    .text =
        "A and B are connection strings, topology files or names of running labs. Give the same "
        "one twice to see the "
        "random variation. Each round runs the scenario on both, one after the other, so that a "
        "host that slows down affects both alike. A round counts if both runs passed.\n\n"
        "For each measure, the result is the ratio of B to A with its 95 % confidence interval. "
        "Measures that can be zero are compared as B - A. A "
        "difference is reported if it exceeds 2 % and is significant at the 1 % level, corrected "
        "for the number of measures.\n\n"
        "With a second --with, B runs a different scenario, for example to compare one server with "
        "and without a setting or a pooler. Measures of steps with the same name are compared.\n\n"
        "--set changes PostgreSQL's settings on every database node, or Patroni's dynamic "
        "configuration, during B's runs. Each --set "
        "defines one variant of B; each round runs A once and each variant once.\n\n"
        "The exit code is 1 if B is worse in any measure or a run failed. It is 2 if a measure is "
        "too noisy or fewer than half of the rounds count. Use --measure to compare fewer "
        "measures.",
    .options = options,
    .run = run_compare,
};

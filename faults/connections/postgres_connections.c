/* SPDX-License-Identifier: MIT */
/*
 * postgres.connections: idle connections in steps, and the memory that each of them costs the
 * server.
 */
#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "faults/connections/ramp.h"
#include "faults/connections/storm_fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/pg/fork_failure.h"

static_assert((int) RAMP_NUMBERS <= (int) BURDEN_NUMBERS, "the rows do not fit on the board");

enum {
    DURATION_MAX_MS = 3600000,
    RATE_MAX = 100000,
    PARTS = 5,
    TIMEOUT_MS = 30000,
    FILL_MS = 600000, /* who takes a large part of a large server's memory is not stuck */
    RETRY_MS = 100,
    SENTENCE_SIZE = 512,
    SWAPPED_BYTES = 8 << 20,
    ASKED_PERCENT = 80 /* with fewer questions it is another load than the one that was wanted */
};

/* Touches the caches of a session, as a client that looks at the schema does. */
static const char catalog_query[] =
    "SELECT count(*) FROM pg_class c JOIN pg_attribute a ON a.attrelid = c.oid"
    " JOIN pg_type t ON t.oid = a.atttypid LEFT JOIN pg_index i ON i.indexrelid = c.oid"
    " WHERE format_type(t.oid, a.atttypmod) <> '' AND pg_table_is_visible(c.oid)";

PARAMS(
    DEFAULT(INTEGER, connections, "100", .minimum = 1, .maximum = STORM_CLIENTS_MAX,
            .help = "final number of connections, unless the server runs out of connections or "
                    "memory first"),
    OPTIONAL(INTEGER, step, .minimum = 1, .maximum = STORM_CLIENTS_MAX,
             .help = "connections added in each step; default one fifth of the total"),
    DEFAULT(DURATION, hold, "5s", .minimum = 1, .maximum = DURATION_MAX_MS,
            .help = "how long memory is measured before the first step and after each step"),
    DEFAULT(
        STRING, query, "SELECT 1",
        .help =
            "query that each connection runs after each step; catalog: a join of catalog tables"),
    OPTIONAL(
        RATE, trickle, .minimum = 0, .maximum = RATE_MAX,
        .help =
            "total queries per second during the measurement; by default the connections are idle"),
    OPTIONAL(PERCENTAGE, fill, .minimum = 1, .maximum = 10000,
             .help = "share of the server's memory limit that all connections allocate in equal "
                     "parts, in addition to their normal use"),
    DEFAULT(BOOLEAN, phases, "no",
            .help = "after the last step, measure three more times: idle, after SELECT 1, and "
                    "after a catalog join"),
    OPTIONAL(CHOICE, reach, .choices = "swap|crash|exhaustion",
             .help = "outcome required for the effect to count as active; exhaustion: a crash, or "
                     "memory that the server refuses"),
    OPTIONAL(
        SIZE, available, .minimum = 1, .maximum = INT64_MAX,
        .help = "stop adding steps when MemAvailable on the server's host falls to this value"),
    OPTIONAL(
        PERCENTAGE, close, .minimum = 1, .maximum = 100,
        .help =
            "share of the connections closed after the last step, before memory is measured again"),
    STORM_TARGET_PARAMS);

/* --- the plan -------------------------------------------------------------------------------- */

static struct ramp_plan ramp_of(const struct fault_params *params)
{
    size_t most = (size_t) params->connections;
    double close = params->close.value / 100;
    const char *query = params->query;

    return (struct ramp_plan){.most = most,
                              .step = params->step.known ? (size_t) params->step.value
                                                         : (most + PARTS - 1) / PARTS,
                              .hold_ms = params->hold,
                              .available_bytes = params->available.value,
                              .close = (size_t) ((double) most * close),
                              .fill = params->fill.value / 100,
                              .trickle = params->trickle.value,
                              .until_refused = choice_is(params->reach, "exhaustion"),
                              .question = strcmp(query, "catalog") == 0 ? catalog_query : query,
                              .catalog = params->phases ? catalog_query : NULL};
}

static size_t steps_of(const struct ramp_plan *ramp)
{
    return (ramp->most + ramp->step - 1) / ramp->step;
}

static enum status validate(const struct fault_params *params, struct error *err)
{
    struct ramp_plan ramp = ramp_of(params);

    if (steps_of(&ramp) <= RAMP_STEPS_MAX)
        return STATUS_OK;
    error_set(err, STATUS_INVALID,
              "step: %zu connections in steps of %zu need %zu steps, the limit is %d", ramp.most,
              ramp.step, steps_of(&ramp), RAMP_STEPS_MAX);
    return STATUS_INVALID;
}

/* The steps shrink with the total, so that there are no more of them. */
static enum status fit_url(struct fault_params *params, int64_t connections, struct error *err)
{
    struct ramp_plan ramp = ramp_of(params);
    size_t steps = steps_of(&ramp);

    TRY(storm_refuse_url(ramp.question != catalog_query && strcmp(ramp.question, "SELECT 1") != 0,
                         "query", "it could touch the application's tables", err));
    TRY(storm_refuse_url(ramp.fill > 0 || ramp.available_bytes > 0 || params->reach != NULL,
                         "fill, available or reach", "it aims at using up the server's memory",
                         err));
    TRY(storm_fit_url(STORM_ROUTE(params), &params->connections, NULL, 0, connections, err));
    size_t most = ramp_of(params).most;
    if (most < ramp.most)
        params->step = (struct opt_int) KNOWN((int64_t) ((most + steps - 1) / steps));
    return STATUS_OK;
}

/* Memory is measured before, after each step and in each phase, and when some have left. */
static int64_t settles_ms(const struct fault_params *params)
{
    struct ramp_plan ramp = ramp_of(params);
    int64_t holds =
        1 + (int64_t) steps_of(&ramp) + (ramp.catalog != NULL ? 3 : 0) + (ramp.close > 0);

    return holds * ramp.hold_ms;
}

static struct storm_plan plan_of(const struct fault_params *params)
{
    struct ramp_plan ramp = ramp_of(params);

    return (struct storm_plan){.kind = STORM_HOLD,
                               .clients = ramp.most,
                               .empty = true,
                               .timeout_ms = ramp.fill > 0 ? FILL_MS : TIMEOUT_MS,
                               .retry_ms = RETRY_MS,
                               .sql = "SELECT 1"};
}

static int run_clients(void *argument, struct burden_board *board)
{
    const struct storm_clients *clients = argument;
    struct ramp_plan ramp = ramp_of(clients->params);

    return ramp_climb(&ramp, &clients->plan, &clients->target, board->numbers);
}

/* --- observe --------------------------------------------------------------------------------- */

static const int64_t *row_of(const int64_t *numbers, int64_t row)
{
    return &numbers[RAMP_FIRST_ROW + row * RAMP_COLUMNS];
}

static const char *const phase_names[RAMP_PHASES] = {
    [RAMP_BEFORE] = "before",   [RAMP_STEP] = "step",       [RAMP_IDLE] = "idle",
    [RAMP_SELECT] = "SELECT 1", [RAMP_CATALOG] = "catalog", [RAMP_CLOSED] = "closed"};

static json_t *row_json(const int64_t *row)
{
    static const char *const names[RAMP_COLUMNS] = {[RAMP_SESSIONS] = "connections",
                                                    [RAMP_AVAILABLE] = "available_bytes",
                                                    [RAMP_SWAP_USED] = "swap_used_bytes",
                                                    [RAMP_SWAPPED_IN] = "swapped_in_bytes",
                                                    [RAMP_GROUP] = "group_bytes",
                                                    [RAMP_OWN] = "own_bytes",
                                                    [RAMP_PAGE_TABLES] = "page_table_bytes",
                                                    [RAMP_CONTEXTS] = "fresh_context_bytes",
                                                    [RAMP_P50_US] = "p50_us",
                                                    [RAMP_P99_US] = "p99_us",
                                                    [RAMP_LOOKS] = "looks"};
    json_t *json = json_pack("{s:s}", "phase", phase_names[row[RAMP_PHASE]]);

    for (int i = 0; i < RAMP_COLUMNS; i++)
        if (names[i] != NULL)
            json_object_set_new(json, names[i], row[i] < 0 ? json_null() : json_integer(row[i]));
    if (row[RAMP_TRICKLE] >= 0)
        json_object_set_new(json, "questions_per_second",
                            json_real((double) row[RAMP_TRICKLE] / 1000));
    return json;
}

static json_t *rows_json(const int64_t *numbers)
{
    json_t *rows = json_array();

    for (int64_t i = 0; i < numbers[RAMP_ROWS]; i++)
        json_array_append_new(rows, row_json(row_of(numbers, i)));
    return rows;
}

/* The last one of that phase, or NULL. */
static const int64_t *find_row(const int64_t *numbers, enum ramp_phase phase)
{
    for (int64_t i = numbers[RAMP_ROWS]; i-- > 0;)
        if (row_of(numbers, i)[RAMP_PHASE] == phase)
            return row_of(numbers, i);
    return NULL;
}

/* MiB for each connection that `more` has and `less` has not; < 0: not known. */
static double each_mib(const int64_t *more, const int64_t *less, enum ramp_column column)
{
    if (more == NULL || less == NULL || more[RAMP_SESSIONS] <= less[RAMP_SESSIONS])
        return -1;
    bool by_sessions = column == RAMP_OWN || column == RAMP_PAGE_TABLES;
    int64_t rest = by_sessions && less[RAMP_SESSIONS] == 0 ? 0 : less[column];
    if (more[column] < 0 || rest < 0)
        return -1;
    double bytes = (double) (more[column] - rest);
    return (column == RAMP_AVAILABLE ? -bytes : bytes) /
           (double) (more[RAMP_SESSIONS] - less[RAMP_SESSIONS]) / 0x1p20;
}

static const struct {
    const char *name, *words;
    enum ramp_column column;
} measures[] = {{"available", "of host memory", RAMP_AVAILABLE},
                {"group", "of cgroup memory", RAMP_GROUP},
                {"own", "of private memory", RAMP_OWN},
                {"page_tables", NULL, RAMP_PAGE_TABLES}};

enum { MEASURES = countof(measures) };

static json_t *each_json(const int64_t *more, const int64_t *less)
{
    json_t *each = json_object();

    for (size_t i = 0; i < MEASURES && more != NULL && less != NULL; i++)
        json_object_set_new(each, measures[i].name,
                            json_real(each_mib(more, less, measures[i].column)));
    return each;
}

static json_t *numbers_json(const struct fault_params *, const int64_t *numbers)
{
    const int64_t *top = find_row(numbers, RAMP_STEP), *closed = find_row(numbers, RAMP_CLOSED);

    return json_pack("{s:I, s:I, s:I, s:I, s:b, s:b, s:o, s:o, s:o, s:o}", "open",
                     (json_int_t) numbers[RAMP_OPEN], "reached", (json_int_t) numbers[RAMP_REACHED],
                     "lost", (json_int_t) numbers[RAMP_LOST_SESSIONS], "failed",
                     (json_int_t) numbers[RAMP_FAILED], "crashed",
                     numbers[RAMP_STATE] == RAMP_CRASHED, "refused_and_stayed_up",
                     numbers[RAMP_STATE] == RAMP_REFUSED, "errors",
                     storm_errors_json(&numbers[RAMP_FIRST_ERROR]), "mib_per_connection",
                     each_json(top, find_row(numbers, RAMP_BEFORE)), "mib_given_back",
                     each_json(closed == NULL ? NULL : closed - RAMP_COLUMNS, closed), "steps",
                     rows_json(numbers));
}

static const struct {
    enum effect effect;
    const char *text;
} states[] = {
    [RAMP_BEGINS] = {EFFECT_PARTIAL, "measuring memory before the first step"},
    [RAMP_GROWS] = {EFFECT_PARTIAL, "still adding connections"},
    [RAMP_COMPLETE] = {EFFECT_ACTIVE, "all steps are done"},
    [RAMP_SHORT] = {EFFECT_ACTIVE, "available memory has reached the set point"},
    [RAMP_FULL] = {EFFECT_PARTIAL, "the server accepts no more connections"},
    [RAMP_LOST] = {EFFECT_PARTIAL, "sessions were lost without evidence of a server crash"},
    [RAMP_CRASHED] = {EFFECT_ACTIVE, "the server crashed"},
    [RAMP_REFUSED] = {EFFECT_ACTIVE, "allocations refused, server stayed up"},
};

/* More swap in use than before the first connection; others use a little of it. */
static bool has_swapped(const int64_t *numbers)
{
    return numbers[RAMP_SWAP_FIRST] >= 0 &&
           numbers[RAMP_SWAP_MOST] >= numbers[RAMP_SWAP_FIRST] + SWAPPED_BYTES;
}

/* Questions a second over all rows with somebody to ask; < 0: there is none. */
static double asked_rate(const int64_t *numbers)
{
    double sum = 0;
    int count = 0;

    for (int64_t i = 0; i < numbers[RAMP_ROWS]; i++)
        if (row_of(numbers, i)[RAMP_TRICKLE] >= 0) {
            sum += (double) row_of(numbers, i)[RAMP_TRICKLE] / 1000;
            count++;
        }
    return count > 0 ? sum / count : -1;
}

static bool asks_too_little(const struct fault_params *params, const int64_t *numbers)
{
    double asked = asked_rate(numbers);
    double cap = (double) numbers[RAMP_TRICKLE_CAP] / 1000;

    return asked >= 0 && 100 * asked < ASKED_PERCENT * (cap > 0 ? cap : ramp_of(params).trickle);
}

static enum effect effect_of(const struct fault_params *params, const int64_t *numbers)
{
    bool crashed = numbers[RAMP_STATE] == RAMP_CRASHED;

    if ((choice_is(params->reach, "crash") && !crashed) ||
        (ramp_of(params).until_refused && !crashed && numbers[RAMP_STATE] != RAMP_REFUSED) ||
        (choice_is(params->reach, "swap") && !has_swapped(numbers)) ||
        asks_too_little(params, numbers))
        return EFFECT_PARTIAL;
    return states[numbers[RAMP_STATE]].effect;
}

static void describe(const struct fault_params *params, const int64_t *numbers, struct buffer *text)
{
    const int64_t *top = find_row(numbers, RAMP_STEP), *before = find_row(numbers, RAMP_BEFORE);
    const char *gap = params->fill.known ? "; inflated by fill," : ";";

    buffer_printf(text, "up to %" PRId64 " connections, %s", numbers[RAMP_REACHED],
                  states[numbers[RAMP_STATE]].text);
    if (asks_too_little(params, numbers) ||
        (numbers[RAMP_TRICKLE_CAP] > 0 && asked_rate(numbers) >= 0))
        buffer_printf(text, ", %.0f of %.0f queries/s were answered", asked_rate(numbers),
                      ramp_of(params).trickle);
    for (size_t i = 0; i < MEASURES; i++) {
        double mib = each_mib(top, before, measures[i].column);
        if (mib < 0 || measures[i].words == NULL)
            continue;
        buffer_printf(text, "%s each uses %.1f MiB %s", gap, mib, measures[i].words);
        gap = ",";
    }
}

static const struct storm_fault storm_fault = {
    .name = "postgres.connections",
    .plan = plan_of,
    .run = run_clients,
    .describe = describe,
    .effect = effect_of,
    .numbers = numbers_json,
};

static bool is_harmless(const struct fault_params *params)
{
    return strcmp(params->query, "SELECT 1") == 0 || strcmp(params->query, "catalog") == 0;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(storm_fault_supported(&storm_fault, context, params, STORM_ROUTE(params), err));
    return is_harmless(params) ? STATUS_OK : storm_can_write(context, err);
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    return storm_fault_inject(&storm_fault, context, record, STORM_ROUTE(context->params), err);
}

static enum status observe(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    return storm_fault_observe(&storm_fault, context->params, record, ret_observation, err);
}

/* --- the result ------------------------------------------------------------------------------ */

/* With `fill`, the memory of a connection is mostly Ordeal's own doing. */
static void summarize_sessions(const struct fault_outcome *outcome, struct buffer *text)
{
    const json_t *each = json_object_get(outcome->numbers, "mib_per_connection");
    double mib = json_number_value(json_object_get(each, "own"));
    int64_t reached = json_number(outcome->numbers, "reached", 0);

    buffer_printf(text, "Held %" PRId64 " connection%s", reached, reached == 1 ? "" : "s");
    if (json_is_number(json_object_get(outcome->params, "fill")))
        buffer_puts(text, " that Ordeal made allocate extra memory");
    else if (mib > 0)
        buffer_printf(text, " with %.2f MiB of private memory each", mib);
}

static void summarize_swapping(const json_t *steps, struct buffer *text)
{
    int64_t before = json_number(json_array_get(steps, 0), "swap_used_bytes", -1);

    for (size_t i = 1; before >= 0 && i < json_array_size(steps); i++) {
        const json_t *step = json_array_get(steps, i);

        if (json_number(step, "swap_used_bytes", -1) - SWAPPED_BYTES >= before) {
            buffer_printf(text, "; swapping had begun at %" PRId64 " connections",
                          json_number(step, "connections", 0));
            return;
        }
    }
}

static void summarize_refusals(const json_t *numbers, struct buffer *text)
{
    const json_t *errors = json_object_get(numbers, "errors");
    int64_t refused = json_number(errors, "53200", 0) +
                      json_number(errors, fork_failure_text(FORK_OUT_OF_MEMORY), 0);

    if (json_number(errors, "53300", 0) > 0)
        buffer_puts(text, "; the connection slots ran out");
    if (json_number(errors, fork_failure_text(FORK_FAILED), 0) > 0)
        buffer_puts(text, "; the server could not fork for more");
    if (refused > 0)
        buffer_printf(text, "; the server refused %" PRId64 " allocation%s%s", refused,
                      refused == 1 ? "" : "s",
                      json_flag(numbers, "refused_and_stayed_up", false) ? " and stayed up" : "");
}

static void summarize(struct fault_outcome *outcome)
{
    OWNED_BUFFER struct buffer text = BUFFER(SENTENCE_SIZE);

    if (json_number(outcome->numbers, "reached", -1) < 0)
        return;
    summarize_sessions(outcome, &text);
    summarize_swapping(json_object_get(outcome->numbers, "steps"), &text);
    summarize_refusals(outcome->numbers, &text);
    outcome->text = arena_strdup(outcome->arena, buffer_text(&text));
}

static const struct fault_metric totals[] = {
    {"mib_per_connection.available", "host memory per connection", "MiB", 1, .decimals = 2,
     .compared_as = "memory-host"},
    {"mib_per_connection.group", "cgroup memory per connection", "MiB", 1, .decimals = 2,
     .compared_as = "memory-group"},
    {"mib_per_connection.own", "private memory per connection", "MiB", 1, .decimals = 2,
     .compared_as = "memory-own"},
    {"mib_per_connection.page_tables", "page tables per connection", "MiB", 1, .decimals = 2},
    {"mib_given_back.available", "host memory freed per connection", "MiB", 1, .decimals = 2},
    {"mib_given_back.group", "cgroup memory freed per connection", "MiB", 1, .decimals = 2},
    {"mib_given_back.own", "private memory freed per connection", "MiB", 1, .decimals = 2},
    {"mib_given_back.page_tables", "page tables freed per connection", "MiB", 1, .decimals = 2},
    {"crashed", "server crashed", "", 1, .decimals = 0},
    {0},
};

static const struct fault_metric step_columns[] = {
    {"connections", "connections", "", 1, .decimals = 0},
    {"available_bytes", "available", "MiB", METRIC_MIB, .decimals = 0},
    {"swap_used_bytes", "swap", "MiB", METRIC_MIB, .decimals = 1},
    {"swapped_in_bytes", "swapped in", "MiB", METRIC_MIB, .decimals = 1},
    {"group_bytes", "cgroup", "MiB", METRIC_MIB, .decimals = 1},
    {"own_bytes", "private", "MiB", METRIC_MIB, .decimals = 1},
    {"page_table_bytes", "page tables", "MiB", METRIC_MIB, .decimals = 1},
    {"fresh_context_bytes", "contexts", "MiB", METRIC_MIB, .decimals = 2},
    {"questions_per_second", "queries", "1/s", 1, .decimals = 1},
    {"p50_us", "p50", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true},
    {"p99_us", "p99", "ms", 1e-3, .decimals = 2, .zero_is_unknown = true},
    {0},
};

static const char *const shown_params[] = {"fill", NULL};
static const struct fault_metrics metrics = {.params = shown_params,
                                             .totals = totals,
                                             .series = "steps",
                                             .columns = step_columns,
                                             .summarize = summarize};

static const struct fault_plot plots[] = {
    {"Memory against connections",
     false,
     "connections",
     {"group_bytes", "own_bytes", "page_table_bytes", "swap_used_bytes"}},
    {"Query latency against connections", false, "connections", {"p50_us", "p99_us"}},
    {0},
};

static unsigned causes(const struct fault_params *params, const json_t *numbers)
{
    if (ramp_of(params).until_refused)
        return numbers == NULL || json_flag(numbers, "crashed", false) ? CAUSES_OOM_KILL : 0;
    if (choice_is(params->reach, "swap"))
        return CAUSES_SWAPPING;
    return choice_is(params->reach, "crash") ? CAUSES_OOM_KILL : 0;
}

const struct fault fault_postgres_connections = {
    .abi = FAULT_ABI,
    .name = "postgres.connections",
    .summary = "add idle connections in steps, up to a count, a memory level or a crash, and "
               "measure the memory of each",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "its clients in the fault's cgroup",
    .loses = "whatever a server crash loses, if memory runs out before the last step",
    .cost = COST_APPLICATION_DATA,
    .is_harmless = is_harmless,
    .application_data = "runs any SQL given as `query` with all privileges of the workload's user",
    .excludes = "postgres-connections",
    FAULT_TABLES,
    .params_key = "params",
    .metrics = &metrics,
    .plots = plots,
    .manual =
        {.effect =
             "The report gives the memory of a connection by the host's MemAvailable, by the "
             "cgroup and by the sessions' private memory. Lost sessions do not reconnect. There "
             "are at most 40 steps. `for` must cover one hold for each step, one before them, one "
             "for close and three for phases, and the time to allocate fill. `fill` stands for "
             "grown caches and prepared statements, and then dominates the measured memory.",
         .verified =
             "It is partial if the server ran out of slots, trickle reached less than 80% of its "
             "rate, the outcome in reach did not occur, or sessions were lost without proof of a "
             "crash. After refused memory, the connections are closed one hold later. A crash is "
             "proved by SQLSTATE 57P02, a dead postmaster or a new checkpointer; refused memory by "
             "53200 or a failed fork, with the same checkpointer afterward.",
         .requires = "The password files of the workload's user and the superuser, and a file "
                     "descriptor for each connection.",
         .models = "a pool for each deployment, until the host swaps"},
    .example = {.target = "c1", .with = "connections=20 step=10 hold=1s", .hold_ms = 5000},
    .tests = {.quick = "connections=4 step=4 hold=1ms",
              .single_server = "connections=4 step=2 hold=100ms",
              .minimal = "connections=1 hold=1ms"},
    .validate = validate,
    .fit_url = fit_url,
    .supported = supported,
    .prepare = storm_prepare,
    .inject = inject,
    .observe = observe,
    .undo = storm_undo,
    .settles_ms = settles_ms,
    .causes = causes,
};

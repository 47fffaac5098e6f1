/* SPDX-License-Identifier: MIT */
#include "faults/memory/pressure_result.h"

#include "lib/data/json.h"

static bool has(const json_t *object, const char *key)
{
    return json_object_get(object, key) != NULL;
}

static double number(const json_t *numbers, const char *key)
{
    return json_number_value(json_object_get(numbers, key));
}

static const char *size_text(struct arena *arena, double bytes)
{
    double mib = bytes * METRIC_MIB;

    return mib >= 1024 ? arena_printf(arena, "%.1f GiB", mib / 1024)
                       : arena_printf(arena, "%.*f MiB", mib < 10, mib);
}

static const char *size_of(const struct fault_outcome *outcome, const char *key)
{
    return size_text(outcome->arena, number(outcome->numbers, key));
}

double pressure_pushed_bytes(const json_t *numbers)
{
    return number(numbers, "value") - number(numbers, "base");
}

static const char *swapped_text(const struct fault_outcome *outcome)
{
    struct arena *arena = outcome->arena;
    const json_t *numbers = outcome->numbers;
    double pushed = pressure_pushed_bytes(numbers);

    if (!has(numbers, "server_memory_bytes"))
        return "Filled PostgreSQL's memory";
    return arena_printf(
        arena, "Pushed %s of PostgreSQL's %s into swap%s%s",
        pushed > 0 ? size_text(arena, pushed) : "none", size_of(outcome, "server_memory_bytes"),
        number(numbers, "base") * METRIC_MIB >= 1
            ? arena_printf(arena, ", where it already had %s", size_of(outcome, "base"))
            : "",
        json_flag(numbers, "huge_pages", false) ? "; huge pages kept the shared buffers in memory"
                                                : "");
}

static const char *kills_text(const struct fault_outcome *outcome)
{
    double kills = number(outcome->numbers, "kills");

    if (kills < 1)
        return "Allocated memory, but the OOM killer killed no process in PostgreSQL's cgroup";
    return arena_printf(
        outcome->arena,
        "Filled the memory%s until the OOM killer killed %.0f process%s in PostgreSQL's cgroup",
        json_flag(outcome->numbers, "without_swap", false) ? ", without swap," : "", kills,
        kills > 1 ? "es" : "");
}

/* It gives no figure for `usage` and the swap-in rates, which are mostly the helper's own. */
static const char *set_point_text(const struct fault_outcome *outcome)
{
    const json_t *params = outcome->params;

    if (has(params, "psi-some") || has(params, "psi-full"))
        return arena_printf(
            outcome->arena,
            "%s of PostgreSQL's active processes waited for memory %.0f%% of the time",
            has(params, "psi-full") ? "All" : "Some", 100 * number(outcome->numbers, "value"));
    if (has(params, "available"))
        return arena_printf(outcome->arena, "Left the host %s of available memory",
                            size_of(outcome, "value"));
    return "Competed with PostgreSQL for memory";
}

/* Early agents do not measure it, and none does while the server is down. */
static const char *swap_clause(const struct fault_outcome *outcome)
{
    if (!has(outcome->numbers, "server_swap_bytes"))
        return "";
    return arena_printf(outcome->arena, "; the server had %s in swap",
                        number(outcome->numbers, "server_swap_bytes") > 0
                            ? size_of(outcome, "server_swap_bytes")
                            : "nothing");
}

static void summarize(struct fault_outcome *outcome)
{
    if (has(outcome->numbers, "kills"))
        outcome->text = kills_text(outcome);
    else if (!has(outcome->numbers, "value"))
        outcome->text = NULL;
    else if (has(outcome->params, "swapped"))
        outcome->text = swapped_text(outcome);
    else
        outcome->text =
            arena_printf(outcome->arena, "%s%s", set_point_text(outcome), swap_clause(outcome));
}

static const struct fault_metric totals[] = {
    {"server_memory_bytes", "swappable memory", "MiB", METRIC_MIB, .decimals = 1},
    {"server_swap_bytes", "memory in swap", "MiB", METRIC_MIB, .decimals = 1},
    {"shared_swap_bytes", "shared memory in swap", "MiB", METRIC_MIB, .decimals = 1},
    {"kills", "OOM kills", "", 1, .decimals = 0},
    {0},
};

static const char *const no_params[] = {NULL};

const struct fault_plot pressure_plots[] = {
    {"Swap against memory", true, "postgres_memory", {"postgres_swap"}},
    {"Commit latency against memory pressure",
     true,
     "memory_pressure",
     {"latency_p50", "latency_p99"}},
    {0},
};

const struct fault_metrics pressure_metrics = {
    .params = no_params, .totals = totals, .summarize = summarize};

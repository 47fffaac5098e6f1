/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Every descriptor has a valid example and consistent metrics, and the checks find bad ones. */
#include <check.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>

#include "faults/fault.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/suite.h"

static struct error problem;

/* The functions *_problem return what is wrong, or "". */
static const char *example_problem(const struct fault *fault)
{
    if (fault->holds != (fault->example.hold_ms > 0) || fault->example.hold_ms % 1000 != 0)
        return "the duration must be whole seconds, and 0 only for a one-shot fault";
    if (fault->reversible != (fault->destroys == DESTROYS_NOTHING))
        return "destroys contradicts reversible";
    if ((fault->executor == EXECUTE_POWER) != ((fault->needs & NEEDS_POWER_DRIVER) != 0))
        return "needs contradicts executor";
    for (enum example_variant variant = 0; variant < EXAMPLE_VARIANTS; variant++) {
        OWNED_JSON json_t *params = NULL;

        if (fault_example_params(fault, variant, (struct example_nodes){0}, &params, &problem) !=
            STATUS_OK)
            return problem.message;
        if (variant == EXAMPLE_DOCUMENTED &&
            fault_check_settled(fault, params, fault->example.hold_ms, &problem) != STATUS_OK)
            return problem.message;
    }
    return "";
}

static bool same(const char *left, const char *right)
{
    return left != NULL && right != NULL && strcmp(left, right) == 0;
}

static bool ends_with(const char *text, const char *end)
{
    return strlen(text) >= strlen(end) && strcmp(text + strlen(text) - strlen(end), end) == 0;
}

/* A key that names its unit determines the scale to the unit that is shown. */
static bool scale_fits(const struct fault_metric *metric)
{
    static const struct {
        const char *suffix, *unit;
        double scale;
    } known[] = {{"_us", "ms", 1e-3},
                 {"_us", "s", 1e-6},
                 {"_ms", "ms", 1},
                 {"_ms", "s", 1e-3},
                 {"_bytes", "MiB", METRIC_MIB},
                 {"bytes_per_second", "MiB/s", METRIC_MIB},
                 {"_percent", "%", 1}};
    bool names_unit = false;

    for (size_t i = 0; i < countof(known); i++) {
        if (!ends_with(metric->key, known[i].suffix))
            continue;
        if (same(metric->unit, known[i].unit))
            return metric->scale == known[i].scale;
        names_unit = true;
    }
    return !names_unit && metric->scale > 0;
}

static const char *list_problem(const struct fault_metric *list)
{
    if (list == NULL || list->key == NULL)
        return "empty list of metrics";
    for (const struct fault_metric *metric = list; metric->key != NULL; metric++) {
        if (metric->label == NULL || metric->label[0] == '\0' || metric->unit == NULL)
            return "a metric has no label or unit";
        if (!scale_fits(metric))
            return "a scale does not fit its key and unit";
        for (const struct fault_metric *other = list; other < metric; other++)
            if (same(other->key, metric->key) || same(other->label, metric->label) ||
                same(other->compared_as, metric->compared_as))
                return "two metrics share a name";
    }
    return "";
}

static const char *metrics_problem(const struct fault *fault)
{
    const struct fault_metrics *metrics = fault->metrics;

    if (metrics == NULL)
        return "";
    if (metrics->params == NULL)
        return "no list of parameters";
    for (const char *const *name = metrics->params; *name != NULL; name++)
        if (param_find(fault->params, *name) == NULL)
            return "unknown parameter";
    if ((metrics->series == NULL) != (metrics->columns == NULL))
        return "a series needs both a key and columns";
    const char *found = list_problem(metrics->totals);
    return *found != '\0' || metrics->columns == NULL ? found : list_problem(metrics->columns);
}

START_TEST(every_descriptor_is_consistent)
{
    for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
        const char *found = example_problem(*fault);

        if (*found == '\0')
            found = metrics_problem(*fault);
        ck_assert_msg(*found == '\0', "%s: %s", (*fault)->name, found);
    }
}
END_TEST

static void expect_problem(const char *found, const char *word)
{
    ck_assert_msg(strstr(found, word) != NULL, "\"%s\" does not contain \"%s\"", found, word);
}

START_TEST(bad_examples_are_found)
{
    static const struct {
        struct fault_example example;
        const char *minimal, *word;
    } cases[] = {
        {{NULL, NULL, 5000}, NULL, "has no example"}, {{"c1", NULL, 0}, NULL, "duration"},
        {{"c1", "rate", 5000}, NULL, "KEY=VALUE"},    {{"c1", "speed=1", 5000}, NULL, "speed"},
        {{"c1", "rate=fast", 5000}, NULL, "fast"},    {{"c1", NULL, 1000}, NULL, "1s"},
        {{"c1", NULL, 5000}, "tls=maybe", "maybe"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        struct fault fault = *fault_find("postgres.wal");

        fault.example = cases[i].example;
        fault.tests.minimal = cases[i].minimal;
        expect_problem(example_problem(&fault), cases[i].word);
    }
}
END_TEST

START_TEST(bad_metrics_are_found)
{
    static const char *const none[] = {NULL}, *const unknown[] = {"speed", NULL};
    static const struct fault_metric good[] = {{"p50_us", "p50", "ms", .scale = 1e-3}, {0}};
    static const struct fault_metric unscaled[] = {{"p50_us", "p50", "ms", .scale = 1}, {0}};
    static const struct fault_metric unlabeled[] = {{"rows", .scale = 1}, {0}};
    static const struct fault_metric twice[] = {
        {"a", "a", "", 1, .compared_as = "x"}, {"b", "b", "", 1, .compared_as = "x"}, {0}};
    static const struct {
        struct fault_metrics metrics;
        const char *word;
    } cases[] = {
        {{unknown, good, NULL, NULL, NULL}, "unknown parameter"},
        {{none, NULL, NULL, NULL, NULL}, "empty"},
        {{none, unscaled, NULL, NULL, NULL}, "scale"},
        {{none, unlabeled, NULL, NULL, NULL}, "label"},
        {{none, twice, NULL, NULL, NULL}, "share"},
        {{none, good, "steps", NULL, NULL}, "series"},
        {{none, good, "steps", unscaled, NULL}, "scale"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        struct fault fault = *fault_find("postgres.wal");

        fault.metrics = &cases[i].metrics;
        expect_problem(metrics_problem(&fault), cases[i].word);
    }
}
END_TEST

START_TEST(other_nodes_replace_those_of_the_example)
{
    const struct example_nodes nodes = {.powered = "x1", .peer = "x2"};
    OWNED_JSON json_t *crash = NULL;
    OWNED_JSON json_t *partition = NULL;

    ck_assert_int_eq(
        fault_example_params(fault_find("node.crash"), EXAMPLE_QUICK, nodes, &crash, NULL),
        STATUS_OK);
    ck_assert_str_eq(json_text(crash, "node", ""), "x1");
    ck_assert_int_eq(fault_example_params(fault_find("network.partition"), EXAMPLE_QUICK, nodes,
                                          &partition, NULL),
                     STATUS_OK);
    ck_assert_str_eq(json_string_value(json_array_get(json_object_get(partition, "peers"), 0)),
                     "x2");
}
END_TEST

TEST_MAIN("fault descriptors", 20, NULL, NULL, every_descriptor_is_consistent,
          bad_examples_are_found, bad_metrics_are_found, other_nodes_replace_those_of_the_example)

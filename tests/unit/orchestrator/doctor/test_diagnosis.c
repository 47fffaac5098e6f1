/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The text and the JSON of a diagnosis. */
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/doctor/doctor.h"
#include "tests/support/suite.h"

static const struct topology_node nodes[] = {{.name = "n1", .roles = ROLE_DATABASE},
                                             {.name = "n10", .roles = ROLE_DATABASE},
                                             {.name = "c1", .roles = ROLE_CLIENT}};
static const struct topology topology = {.name = "test",
                                         .promise = {"quorum", 30000},
                                         .ha = {.manager = "patroni", .fence = "none"},
                                         .control = {.ca = "/nowhere/ca.crt",
                                                     .certificate = "/nowhere/a.crt",
                                                     .key = "/nowhere/a.key",
                                                     .via = "direct"},
                                         .node_count = 3,
                                         .nodes = nodes};
static struct arena *arena;
static struct ha ha = {.topology = &topology};
static struct diagnosis *diagnosis;
static struct audit_finding findings[8];

static void setup(void)
{
    arena = arena_new();
    ha.driver = ha_find("patroni");
    diagnosis = diagnosis_new(facts_new(arena, &ha));
    diagnosis->findings.items = findings;
    for (size_t i = 0; i < topology.node_count * diagnosis->fault_count; i++)
        diagnosis->support[i].state = SUPPORT_WORKS;
}

static void teardown(void)
{
    arena_free(arena);
}

static void lacks(size_t node, const char *prefix, const char *reason)
{
    for (size_t i = 0; i < diagnosis->fault_count; i++)
        if (strncmp(fault_list()[i]->name, prefix, strlen(prefix)) == 0)
            *diagnosis_support(diagnosis, node, i) =
                (struct support){SUPPORT_UNAVAILABLE, reason, "Do that."};
}

static void add(const char *id, bool checked, const char *node, const char *text)
{
    findings[diagnosis->findings.count++] =
        (struct audit_finding){audit_rule_find(id), checked, false, node, text, "Fix it.", NULL};
}

static size_t occurrences(bool verbose, const char *words)
{
    OWNED_BUFFER struct buffer text = BUFFER(1024 * 1024);
    size_t count = 0;

    diagnosis_text(diagnosis, verbose, &text);
    for (const char *at = buffer_text(&text); (at = strstr(at, words)) != NULL; at++)
        count++;
    return count;
}

START_TEST(only_an_error_about_the_cluster_rules_out_a_certificate)
{
    add("open-fault", true, "n1", "a fault is open");
    ck_assert_uint_eq(occurrences(false, "Cannot be certified"), 0);
    add("write-cache", true, "n1", "no barriers");
    ck_assert_uint_eq(occurrences(false, "Cannot be certified: write-cache\n"), 1);
    OWNED_JSON json_t *json = diagnosis_json(diagnosis);
    OWNED_JSON json_t *expected = json_pack("[s]", "n1: no barriers");
    ck_assert(json_equal(json_object_get(json, "not_certifiable"), expected));
}
END_TEST

START_TEST(a_shared_reason_is_given_once)
{
    lacks(0, "memory.", "node n1 has no swap");
    lacks(1, "memory.", "node n10 has no swap");
    ck_assert_uint_eq(occurrences(true, "has no swap"), 1);
    ck_assert_uint_eq(occurrences(true, " on n1, n10: the node has no swap."), 1);
}
END_TEST

START_TEST(notes_and_reasons_need_verbose)
{
    lacks(0, "cpu.", "no cgroup");
    lacks(1, "postgres.", "no way");
    add("inactive-defect", true, NULL, "slow");
    ck_assert_uint_eq(occurrences(false, "\nUnavailable faults: cpu."), 1);
    ck_assert_uint_eq(occurrences(false, "\n0 errors, 0 warnings, 0 not checked\n"), 1);
    ck_assert_uint_le(occurrences(false, "\n"), 5);
    ck_assert_uint_eq(occurrences(true, "postgres.vacuum"), 3);
    ck_assert_uint_eq(occurrences(true, "note [inactive-defect]: slow"), 1);
    OWNED_JSON json_t *json = diagnosis_json(diagnosis);
    ck_assert_int_eq(
        json_unpack(json, "{s:[!], s:[{}!], s:n}", "findings", "notes", "archive_rpo_ms"), 0);
}
END_TEST

START_TEST(findings_are_grouped_and_counted_by_rule)
{
    add("fsync", true, "n1", "it is \033[2Joff");
    add("fsync", true, "n10", "it is \033[2Joff");
    add("unlimited-slots", true, "n1", "no limit");
    add("write-cache", false, "n1", "n1: too old");
    add("write-cache", false, "n10", "n10: too old");
    ck_assert_uint_eq(occurrences(false, "error [fsync] on n1, n10: it is  [2Joff\n  why: "), 1);
    ck_assert_uint_eq(occurrences(false, "  fix: Fix it.\n"), 2);
    ck_assert_uint_eq(occurrences(false, "Fix it.\n\nCluster test: "), 1);
    ck_assert_uint_eq(occurrences(false, "\nNot checked: write-cache ("), 1);
    ck_assert_uint_eq(occurrences(true, "Not checked\n  write-cache on n1, n10: too old\n"), 1);
    ck_assert_uint_eq(occurrences(false, "\n1 error, 1 warning, 1 not checked\n"), 1);
}
END_TEST

START_TEST(json_has_one_item_for_each_finding_and_fault)
{
    add("write-cache", true, "n1", "no flushes");
    add("no-watchdog", false, NULL, "paused");
    lacks(1, "", "not \xff here");
    OWNED_JSON json_t *json = diagnosis_json(diagnosis);
    const char *schema = NULL, *id = NULL, *severity = NULL, *unchecked = NULL, *reason = NULL;
    int ok = 1, refuses = 1;
    ck_assert_int_eq(
        json_unpack(json, "{s:s, s:b, s:[{s:s, s:s, s:b}!], s:[{s:s, s:n}!], s:[{}, {s:[{s:s}]}]}",
                    "schema", &schema, "ok", &ok, "findings", "id", &id, "severity", &severity,
                    "refuses_run", &refuses, "not_checked", "id", &unchecked, "node", "nodes",
                    "faults", "reason", &reason),
        0);
    ck_assert_str_eq(arena_printf(arena, "%s %d %s %s %d %s %s", schema, ok, id, severity, refuses,
                                  unchecked, reason),
                     "ordeal/doctor-1 0 write-cache error 0 no-watchdog not ? here");
}
END_TEST

START_TEST(without_certificates_nothing_counts_as_working)
{
    diagnosis = doctor_examine(arena, &topology, "doctor-1", false);
    ck_assert_uint_eq(diagnosis_count(diagnosis).errors, 1);
    ck_assert_uint_eq(occurrences(false, "error [connect]: "), 1);
    ck_assert_uint_eq(occurrences(true, "n1, n10, c1: not checked"), 1);
}
END_TEST

TEST_MAIN("diagnosis", 20, setup, teardown, only_an_error_about_the_cluster_rules_out_a_certificate,
          a_shared_reason_is_given_once, notes_and_reasons_need_verbose,
          findings_are_grouped_and_counted_by_rule, json_has_one_item_for_each_finding_and_fault,
          without_certificates_nothing_counts_as_working)

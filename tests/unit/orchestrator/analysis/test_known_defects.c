/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "orchestrator/analysis/known_defects.h"
#include "orchestrator/analysis/ledger/unreplicated.h"
#include "orchestrator/checks/check.h"
#include "tests/support/runs/run_endpoint.h"
#include "tests/support/runs/run_parts.h"
#include "tests/support/suite.h"

static const char *affected_of(const char *program, const char *ranges, const char *postgresql,
                               const char *manager, const char *version)
{
    const struct known_defect defect = {.program = program, .versions = ranges};

    return known_defect_version(&defect, postgresql, manager, (struct texts){1, &version});
}

START_TEST(versions_compare_by_number)
{
    static const char ranges[] = "15.18 17.8-17.10 19-";
    static const char *const affected[] = {"15.18 (Debian)", "17.8", "17.9", "17.10",
                                           "19beta1",        "19.0", "100.1"};
    static const char *const others[] = {"15.1",    "15.19", "17.1", "17.11",
                                         "17beta1", "18.20", "",     NULL};

    for (size_t i = 0; i < countof(affected); i++)
        ck_assert_ptr_nonnull(affected_of("PostgreSQL", ranges, affected[i], "manual", ""));
    for (size_t i = 0; i < countof(others); i++)
        ck_assert_ptr_null(affected_of("PostgreSQL", ranges, others[i], "patroni", "17.9"));
    ck_assert_ptr_nonnull(affected_of("Patroni", "3.0.0-4.0.9", NULL, "patroni", "4.0.9"));
    ck_assert_ptr_null(affected_of("Patroni", "3.0.0-4.0.9", NULL, "patroni", "4.0.10"));
    ck_assert_ptr_null(affected_of("Patroni", "3.0.0-4.0.9", NULL, "observe", "4.0.9"));
}
END_TEST

/* With a second version after a blank, the run also has "versions", which stored runs lack. */
static struct run_builder *run_under_patroni(const char *version, const char *mode, bool strict)
{
    size_t length = strcspn(version, " ");
    json_t *versions = version[length] != '\0'
                           ? json_pack("[s%, s]", version, length, version + length + 1)
                           : NULL;
    struct run_builder *run = run_standard(&(struct run_plan){0});

    json_object_set_new(json_object_get(run_topology(run), "ha"), "manager",
                        json_string("patroni"));
    run_event_in_time(run, 100, "ha.settings",
                      json_pack("{s:s, s:{s:s%, s:o*, s:s, s:b}, s:i, s:i, s:i}", "manager",
                                "patroni", "values", "version", version, length, "versions",
                                versions, "synchronous_mode", mode, "synchronous_mode_strict",
                                strict, "failover_ms", 30000, "rejoin_ms", 0, "watchdog_ms", 0));
    run_event_in_time(run, 100, "member", json_pack("{s:s, s:s}", "node", "n1", "role", "primary"));
    return run;
}

/* The advice for an empty synchronous_standby_names, and the defect that fits this failure. */
static const char *explained(struct arena *arena, const char *version, const char *mode,
                             bool strict, const char *failure)
{
    struct run_builder *run = run_under_patroni(version, mode, strict);
    struct record *record = NULL;

    run_write(run);
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    const char *advice = unreplicated_advice(record);
    const char *defect =
        known_defect_of(record, "durability", arena_printf(arena, "%s; %s", failure, advice));
    const char *text = arena_printf(arena, "%s; %s", advice, defect != NULL ? defect : "no defect");
    record_close(record);
    run_free(run);
    return text;
}

static bool names_the_restart(const char *version, bool strict)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return strstr(explained(arena, version, "on", strict,
                            "lost 17 while synchronous_standby_names was empty"),
                  "restart-drops-synchronous-standbys") != NULL;
}

/* Without strict mode, Patroni is meant to empty that setting. */
START_TEST(a_failure_is_named_only_under_the_setting_of_the_defect)
{
    ck_assert(names_the_restart("4.1.5", true));
    ck_assert(!names_the_restart("4.1.5", false));
}
END_TEST

START_TEST(a_defect_without_a_fix_is_named_on_later_releases)
{
    ck_assert(names_the_restart("5.0.0", true));
    ck_assert(names_the_restart("12.3.4", true));
    ck_assert(!names_the_restart("3.3.7", true));
}
END_TEST

START_TEST(the_version_of_any_member_counts)
{
    ck_assert(names_the_restart("3.3.7 5.0.0", true));
    ck_assert(!names_the_restart("3.3.7 3.3.8", true));
}
END_TEST

static bool names_the_wildcard(const char *symptom, const char *failure)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct run_builder *run = run_under_patroni("4.1.6", "on", true);
    struct record *record = NULL;

    run_event_in_time(
        run, 200, "member",
        json_pack("{s:s, s:s, s:s*}", "node", "n1", "role", "primary", "symptom", symptom));
    run_write(run);
    ck_assert_int_eq(record_load(arena, run->folder, &record, NULL), STATUS_OK);
    const char *defect = known_defect_of(record, "failover-time", failure);
    bool named = defect != NULL && strstr(defect, "strict-mode-wildcard") != NULL;
    record_close(record);
    run_free(run);
    return named;
}

/* Strict mode also sets the wildcard after an ordinary promotion, where it slows nothing down. */
START_TEST(a_defect_needs_both_its_failure_and_its_symptom)
{
    const char *wildcard = "its synchronous_standby_names has *";

    ck_assert(names_the_wildcard(wildcard, "writes should stall, but 9 were acknowledged"));
    ck_assert(!names_the_wildcard(wildcard, "writes were unavailable for 47.1 s"));
    ck_assert(!names_the_wildcard(NULL, "writes should stall, but 9 were acknowledged"));
}
END_TEST

START_TEST(each_defect_has_a_section_and_a_case)
{
    OWNED_ARENA struct arena *arena = arena_new();
    static char page[32768], script[32768];

    ck_assert_int_gt(file_read_text("docs/defects.md", page, sizeof page), 0);
    ck_assert_int_gt(file_read_text("tests/defects/run", script, sizeof script), 0);
    for (const struct known_defect *defect = known_defects; defect->name != NULL; defect++) {
        ck_assert_msg(strstr(page, arena_printf(arena, "# %s\n", defect->name)) != NULL, "%s",
                      defect->name);
        if (defect->check == NULL) /* it cannot be reproduced */
            continue;
        ck_assert_msg(strstr(script, defect->name) != NULL, "%s", defect->name);
        ck_assert_ptr_nonnull(check_find(defect->check));
    }
}
END_TEST

START_TEST(the_advice_names_only_settings_that_are_off)
{
    static const struct {
        const char *version, *mode;
        bool strict;
        const char *says;
    } cases[] = {
        {"4.0.4", "off", false, "set synchronous_mode and synchronous_mode_strict; no defect"},
        {"4.0.4", "off", true, "set synchronous_mode; no defect"},
        {"4.0.4", "on", false, "set synchronous_mode_strict; no defect"},
        {"3.3.6", "on", true, "known defect restart-ignores-synchronous-mode"},
        {"4.0.5", "quorum", true, "known defect restart-ignores-synchronous-mode"},
        {"4.1.6", "quorum", true, "known defect promotion-without-quorum"},
        {"5.0.0", "quorum", true, "`docker logs` for a container; no defect"},
        {"3.3.7", "on", true, "`docker logs` for a container; no defect"},
        {"4.0.6", "on", true, "`docker logs` for a container; no defect"},
    };
    OWNED_ARENA struct arena *arena = arena_new();

    for (size_t i = 0; i < countof(cases); i++) {
        const char *text = explained(arena, cases[i].version, cases[i].mode, cases[i].strict, "");

        ck_assert_msg(strstr(text, cases[i].says) != NULL, "%s", text);
    }
}
END_TEST

TEST_MAIN("known defects", 10, NULL, NULL, versions_compare_by_number,
          a_failure_is_named_only_under_the_setting_of_the_defect,
          a_defect_needs_both_its_failure_and_its_symptom, each_defect_has_a_section_and_a_case,
          the_advice_names_only_settings_that_are_off,
          a_defect_without_a_fix_is_named_on_later_releases, the_version_of_any_member_counts)

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* Which versions get a warning, a note or nothing. */
#include "tests/unit/orchestrator/audit/healthy_cluster.h"

static void setup(void)
{
    arena = arena_new();
    make_healthy();
}

static void teardown(void)
{
    arena_free(arena);
}

/* The rule whose finding has these words, or "none". */
static const char *rule_of(const char *words)
{
    const struct audit_findings findings = audit_all(facts);

    EACH (finding, findings)
        if (finding->checked && strstr(finding->text, words) != NULL)
            return finding->rule->id;
    return "none";
}

static void runs(size_t node, int major, int minor)
{
    answer(node, FACT_SERVER,
           arena_printf(arena, "{'version': '%d.%d', 'version_number': %d}", major, minor,
                        10000 * major + minor));
}

static void all_run(int major, int minor)
{
    for (size_t i = 0; i < CLIENT; i++)
        runs(i, major, minor);
}

START_TEST(a_defect_is_a_warning_only_under_its_setting_and_condition)
{
    patroni("{'version': '4.1.5', 'synchronous_mode_strict': false}");
    ck_assert_str_eq(rule_of("strict-mode-wildcard"), "none");
    ck_assert_str_eq(rule_of("standby-confirmed-too-early"), "known-defect");
    ck_assert_str_eq(rule_of("promotion-without-quorum"), "known-defect");
    patroni("{'version': '4.1.5', 'synchronous_mode': true}");
    ck_assert_str_eq(rule_of("promotion-without-quorum"), "none");
    ck_assert_str_eq(rule_of("standby-confirmed-too-early"), "inactive-defect");
    ck_assert_str_eq(rule_of("strict-mode-wildcard of Patroni 4.1.5"), "inactive-defect");
    facts->state.members[STANDBY].never_synchronous = true;
    ck_assert_str_eq(rule_of("strict-mode-wildcard of Patroni 4.1.5"), "known-defect");
}
END_TEST

START_TEST(the_same_holds_for_postgresql)
{
    all_run(16, 14);
    ck_assert_str_eq(rule_of("multixact-replay-deadlock"), "inactive-defect");
    runs(PRIMARY, 16, 13);
    ck_assert_str_eq(rule_of("multixact-replay-deadlock"), "known-defect");
    all_run(17, 9);
    set(STANDBY, "sync_replication_slots", "off");
    ck_assert_str_eq(rule_of("slot-sync-blocks-promotion"), "none");
    set(STANDBY, "sync_replication_slots", "on");
    ck_assert_str_eq(rule_of("slot-sync-blocks-promotion"), "known-defect");
    ck_assert_str_eq(rule_of("wal-sender-misses-wakeup"), "known-defect");
    facts->state.members[STANDBY].sync = facts->state.members[OTHER_STANDBY].sync = false;
    ck_assert_str_eq(rule_of("wal-sender-misses-wakeup"), "inactive-defect");
}
END_TEST

START_TEST(a_defect_without_a_fix_does_not_expire)
{
    topology.consumers.slots = "patroni";
    ck_assert_str_eq(rule_of("restart-drops-synchronous-standbys of Patroni 5.0.0"),
                     "known-defect");
    ck_assert_str_eq(rule_of("strict-mode-wildcard"), "none");
    patroni("{'version': '6.1.0'}");
    ck_assert_str_eq(rule_of("restart-drops-synchronous-standbys"), "known-defect");
    patroni("{'version': '4.1.7'}");
    ck_assert_str_eq(rule_of("strict-mode-wildcard"), "known-defect");
    all_run(19, 1);
    ck_assert_str_eq(rule_of("shutdown-hangs-after-crash"), "inactive-defect");
    ck_assert_str_eq(rule_of("promotion-ignores-crash"), "none");
    all_run(14, 25);
    ck_assert_str_eq(rule_of("shutdown-hangs-after-crash"), "none");
    ck_assert_str_eq(rule_of("promotion-ignores-crash"), "inactive-defect");
}
END_TEST

START_TEST(the_patroni_of_every_member_counts)
{
    patroni("{'version': '4.0.4', 'versions': ['4.0.4']}");
    ck_assert_str_eq(rule_of("quorum-switchover-refused"), "none");
    patroni("{'version': '4.0.4', 'versions': ['4.0.4', '4.0.5']}");
    ck_assert_str_eq(rule_of("quorum-switchover-refused of Patroni 4.0.5"), "known-defect");
}
END_TEST

START_TEST(the_newest_releases_get_no_warning)
{
    static const int minors[] = {[14] = 25, [15] = 20, [16] = 16, [17] = 12, [18] = 7, [19] = 0};

    for (int major = 14; major <= 19; major++) {
        all_run(major, minors[major]);
        const struct audit_findings findings = audit_without_inactive_defects();
        ck_assert_msg(findings.count == 0, "%s", findings.items[0].text);
    }
}
END_TEST

static void archives_with(size_t node, const char *program, const char *version)
{
    answer(node, FACT_MEMBER,
           arena_printf(arena, "{'facts': {'archive.program': '%s', 'archive.version': '%s'}}",
                        program, version));
}

START_TEST(a_release_after_the_tested_one_gets_a_note)
{
    archives_with(PRIMARY, "wal-g", "3.0.9");
    archives_with(STANDBY, "wal-g", "3.0.11");
    archives_with(OTHER_STANDBY, "pgbackrest", "2.60.2");
    ck_assert_str_eq(rule_of("is newer than"), "none");
    archives_with(STANDBY, "wal-g-pg", "3.0.110");
    archives_with(OTHER_STANDBY, "pgbackrest", "2.61.0");
    patroni("{'versions': ['5.0.0', '5.0.1']}");
    ck_assert_str_eq(rule_of("WAL-G 3.0.110 is newer than 3.0.11"), "untested-release");
    ck_assert_str_eq(rule_of("pgBackRest 2.61.0 is newer"), "untested-release");
    ck_assert_str_eq(rule_of("Patroni 5.0.1 is newer than 5.0.0"), "untested-release");
}
END_TEST

TEST_MAIN("version rules", 20, setup, teardown,
          a_defect_is_a_warning_only_under_its_setting_and_condition, the_same_holds_for_postgresql,
          a_defect_without_a_fix_does_not_expire, the_patroni_of_every_member_counts,
          the_newest_releases_get_no_warning, a_release_after_the_tested_one_gets_a_note)

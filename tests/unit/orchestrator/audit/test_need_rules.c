/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The cases that needs.sh cannot set up with real servers. */
#include "tests/unit/orchestrator/audit/healthy_cluster.h"

static void setup(void)
{
    arena = arena_new();
    make_healthy();
    topology.archive.tool = "wal-g";
    for (size_t i = 0; i < NODES; i++)
        answer(i, FACT_GREETING, "{'policy': {'allow': null}}");
}

static void teardown(void)
{
    arena_free(arena);
}

static const struct audit_finding *find(const char *id)
{
    const struct audit_findings findings = audit_without_inactive_defects();

    EACH (finding, findings)
        if (finding->checked && strcmp(finding->rule->id, id) == 0)
            return finding;
    return NULL;
}

static void bare_restorer(void)
{
    answer(PRIMARY, FACT_SERVER,
           "{'locales': [{'database': 'postgres', 'name': 'C', 'encoding': 'UTF8', 'icu': true},"
           "{'database': 'shop', 'name': 'de_DE@euro', 'encoding': 'LATIN9', 'icu': false}]}");
    facts->facts[FACT_RESTORER].json =
        parse("{'missing_locales': ['de_DE@euro'], 'missing_libraries': ['amcheck'],"
              "'lacks_icu': true, 'locale_sources': false, 'apt': true,"
              "'server_problem': 'no user'}");
}

START_TEST(the_fix_of_a_need_fits_the_packages)
{
    bare_restorer();
    topology.database.version = 17;
    topology.database.bin = "/usr/pgsql-17/bin";
    ck_assert_ptr_nonnull(
        strstr(find("restore-amcheck")->fix, "`dnf install -y postgresql17-contrib`"));
    ck_assert_ptr_nonnull(strstr(find("restore-programs")->fix, "postgresql17-server`"));
    const char *fix = find("restore-other-locale")->fix;
    ck_assert_ptr_nonnull(strstr(fix, "apt-get install -y locales`"));
    ck_assert_ptr_nonnull(strstr(fix, "-f ISO-8859-15 "));
}
END_TEST

START_TEST(a_slow_listing_stops_no_scenario)
{
    facts->facts[FACT_BACKUPS] = fact_of_status(arena, STATUS_TIMEOUT, &(struct error){0});
    ck_assert(!find("backup-list")->stops);
    facts->facts[FACT_BACKUPS] = fact_of_status(arena, STATUS_FAILED, &(struct error){0});
    ck_assert(find("backup-list")->stops);
}
END_TEST

START_TEST(only_what_prevents_a_restore_stops_it)
{
    bare_restorer();
    ck_assert(find("restore-locale")->stops && find("restore-programs")->stops);
    ck_assert(!find("restore-other-locale")->stops && !find("restore-amcheck")->stops);
}
END_TEST

START_TEST(only_the_built_in_failover_always_needs_the_replication_login)
{
    topology.database.replication_user = "rep";
    answer(STANDBY, FACT_SERVER, "{'logins': [{'user': 'rep', 'ok': false, 'error': 'no'}]}");
    ck_assert(find("replication-login") != NULL && find("login") == NULL);
    use_driver("manual");
    ck_assert(find("replication-login") == NULL && find("login") != NULL);
}
END_TEST

TEST_MAIN("need rules", 20, setup, teardown, the_fix_of_a_need_fits_the_packages,
          a_slow_listing_stops_no_scenario, only_what_prevents_a_restore_stops_it,
          only_the_built_in_failover_always_needs_the_replication_login)

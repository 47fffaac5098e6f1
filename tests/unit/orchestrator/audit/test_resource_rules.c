/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The advice of these rules, and their values in a certificate. test_audit.c has their limits. */
#include "lib/base/file.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/certificate/state.h"
#include "orchestrator/doctor/doctor.h"
#include "tests/unit/orchestrator/audit/healthy_cluster.h"
#include "tests/unit/orchestrator/audit/resource_replies.h"

static void setup(void)
{
    arena = arena_new();
    make_healthy();
}

static void teardown(void)
{
    arena_free(arena);
}

static const char *limit_of_primary(void)
{
    const struct opt_int limit = facts_preflight(facts, &nodes[PRIMARY])->memory_limit_bytes;

    return limit.known ? arena_printf(arena, "%lld", (long long) limit.value) : "null";
}

static struct audit_findings after(const char *reply)
{
    answer(PRIMARY, FACT_SERVER, reply);
    for (size_t i = STANDBY; i < CLIENT; i++) /* else their memory limits would differ */
        answer(i, FACT_SERVER,
               arena_printf(arena, "{'memory_limit_bytes': %s}", limit_of_primary()));
    return audit_without_inactive_defects();
}

static void expect_fix(const char *reply, const char *named, const char *not_named)
{
    const struct audit_findings findings = after(reply);

    ck_assert_uint_eq(findings.count, 1);
    const char *fix = findings.items[0].fix;
    ck_assert_msg(strstr(fix, named) != NULL && strstr(fix, not_named) == NULL, "%s", fix);
}

START_TEST(no_fix_names_what_is_in_force)
{
    expect_fix(OVERCOMMIT(0, null), "vm.overcommit_memory = 2", "cgroup");
    expect_fix(OVERCOMMIT(0, 1024), "vm.overcommit_kbytes. Check", "ratio");
    expect_fix(OVERCOMMIT(2, 1024), "cgroup", "vm.overcommit_memory");
    make_healthy();
    expect_fix(OOM(0, 0, true), "OOMScoreAdjust", "PG_OOM_ADJUST_FILE");
    expect_fix(OOM(0, 0, false), "PG_OOM_ADJUST_FILE", "PG_OOM_ADJUST_VALUE");
    expect_fix(OOM(-900, -900, false), "PG_OOM_ADJUST_FILE", "OOMScoreAdjust");
    expect_fix(OOM(-900, -900, true), "PG_OOM_ADJUST_VALUE", "PG_OOM_ADJUST_FILE");
    make_healthy();
    expect_fix(PAGES(1000, false), "vm.nr_hugepages by 70", "huge_pages");
    expect_fix("{'pages': {'missing': null}}", "huge_page_size", "nr_hugepages");
    expect_fix("{'pages': {'missing': 0}}", "Restart", "huge");
    expect_fix("{'settings': {'huge_pages': 'off'}}", "huge_pages = try", "nr_hugepages");
    make_healthy();
    expect_fix(MEMBERS(1073741824, 170002), "freeze_max_age from 400000000", "due");
    expect_fix("{'multixact': {'freeze_max_age': 8000000}}", "pg_prepared_xacts", "freeze_max_age");
    ck_assert_uint_eq(after("{'in_recovery': true}").count, 0);
}
END_TEST

START_TEST(page_tables_depend_on_the_cgroup_and_the_page_size)
{
    ck_assert_uint_eq(after(PAGES(100, false)).count, 0);
    ck_assert_uint_eq(after("{'memory_limit_bytes': 200000000000}").count, 1);
    ck_assert_uint_eq(after("{'pages': {'bytes': 65536}}").count, 0);
}
END_TEST

static struct diagnosis *raise_all(void)
{
    struct diagnosis *diagnosis = diagnosis_new(facts);

    answer(STANDBY, FACT_SERVER, OOM(0, 0, false));
    after(OVERCOMMIT(0, null));
    after(OOM(-900, -900, false));
    after(PAGES(1000, false));
    diagnosis->findings = after(MEMBERS(1073741824, 170002));
    ck_assert_uint_eq(diagnosis->findings.count, 5);
    return diagnosis;
}

START_TEST(advice_is_no_error_and_no_warning_of_a_run)
{
    ck_assert_uint_eq(diagnosis_count(raise_all()).errors, 0);
    ck_assert_uint_eq(audit_preflight(facts, FACT_SERVER).count, 0);
}
END_TEST

START_TEST(unknown_pages_give_no_finding)
{
    after(PAGES(1000, false));
    ck_assert_uint_eq(after("{'pages': null, 'memory_limit_bytes': 1024}").count, 0);
}
END_TEST

/* ---- the certificate ---- */

static struct values described(void)
{
    topology.kind = "hosts";
    topology.file = "topology.yaml";
    facts->state.members[PRIMARY].answer.system_identifier = "1";
    for (size_t i = 0; i < CLIENT; i++) {
        answer(i, FACT_HOST, "{'kernel': 'Linux'}");
        answer(i, FACT_SERVER,
               "{'settings': {'autovacuum': 'on', 'data_sync_retry': 'off',"
               "'max_connections': '1000', 'max_wal_senders': '9', 'restart_after_crash': 'on',"
               "'shared_buffers': '16777216', 'wal_level': 'replica', 'wal_sync_method': 'fsync',"
               "'wal_receiver_timeout': '1', 'wal_sender_timeout': '1'}}");
    }
    return (struct values){json_own(arena, description_of(facts))};
}

static void expect_changes(struct values before, const char *expected)
{
    const struct description_changes changes = description_compare(arena, before, described());

    ck_assert_str_eq(description_list(arena, changes.changed), expected);
    ck_assert_str_eq(description_list(arena, changes.unknown), "none");
}

START_TEST(only_a_recorded_sysctl_or_limit_can_be_a_change)
{
    const struct values without = described();

    raise_all();
    expect_changes(without, "none");
    after("{'memory_limit_bytes': 2097152, 'overcommit': {'limit_bytes': 3145728}}");
    after(OOM(-900, 0, true));
    const struct values with = described();
    ck_assert(
        json_equal(values_in(with, "nodes.n1.postgresql.at_start").json,
                   parse("{'commit_limit_mib': 3, 'memory_mib': 262144, 'cgroup_limit_mib': 2,"
                         "'postmaster_oom_score_adj': -900, 'backend_oom_score_adj': 0,"
                         "'huge_pages_status': 'off', 'multixact_members': 1073741824}")));
    after(OVERCOMMIT(0, 2097152));
    after("{'oom': null, 'pages': {'huge': true}, 'multixact': {'members': 1}, 'memory_bytes': 1}");
    expect_changes(with, "none");
    after(OVERCOMMIT(2, 2097152));
    expect_changes(with, "nodes.n1.postgresql.vm.overcommit_memory: 0 -> 2");
    after(OVERCOMMIT(0, null));
    ck_assert_str_eq(description_compare(arena, with, described()).changed.items[0],
                     "nodes.n1.member.memory.limit: 2 MiB -> not set");
}
END_TEST

START_TEST(a_certificate_repeats_only_the_warnings)
{
    char directory[] = "/tmp/ordeal-resources-XXXXXX";
    struct state state = {.arena = arena,
                          .directory = mkdtemp(directory),
                          .started = time(NULL),
                          .topology_sha256 = "",
                          .profile_sha256 = "",
                          .runs = parse("{}"),
                          .unfinished = parse("{}")};
    struct error err = {0};

    described();
    enum status status = state_take_cluster(&state, raise_all(), &err);
    ck_assert(file_remove_tree(directory));
    ck_assert_msg(status == STATUS_OK, "%s", err.message);
    ck_assert_uint_eq(state.saved.warnings.count, 3);
}
END_TEST

TEST_MAIN("resource rules", 20, setup, teardown, no_fix_names_what_is_in_force,
          page_tables_depend_on_the_cgroup_and_the_page_size,
          advice_is_no_error_and_no_warning_of_a_run, unknown_pages_give_no_finding,
          only_a_recorded_sysctl_or_limit_can_be_a_change, a_certificate_repeats_only_the_warnings)

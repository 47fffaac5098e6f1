/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* What `doctor` and `verify` make of the members' descriptions. */
#include "lib/base/owned.h"
#include "orchestrator/audit/description.h"
#include "orchestrator/audit/member.h"
#include "tests/unit/orchestrator/audit/healthy_cluster.h"

static void setup(void)
{
    arena = arena_new();
    make_healthy();
    topology.kind = "hosts";
    topology.file = "topology.yaml";
    facts->state.members[PRIMARY].answer.system_identifier = "1";
    for (size_t i = 0; i < CLIENT; i++)
        answer(i, FACT_HOST, "{'kernel': 'Linux'}");
}

static void teardown(void)
{
    arena_free(arena);
}

static void has(size_t node, const char *name, const char *value)
{
    answer(node, FACT_MEMBER, arena_printf(arena, "{'facts': {'%s': '%s'}}", name, value));
}

static void all_have(const char *name, const char *value)
{
    for (size_t i = 0; i < CLIENT; i++)
        has(i, name, value);
}

/* "RULE NODE: TEXT" up to the consequence, for each finding. */
static const char *found(void)
{
    const struct audit_findings findings = audit_without_inactive_defects();
    struct texts texts = {0};

    EACH (finding, findings)
        if (finding->checked)
            LIST_ADD(arena, texts,
                     arena_printf(arena, "%s %s: %.*s", finding->rule->id,
                                  finding->node != NULL ? finding->node : "-",
                                  (int) strcspn(finding->text, ";"), finding->text));
    return description_list(arena, texts);
}

START_TEST(the_member_that_differs_from_most_is_named)
{
    has(STANDBY, "settings.work_mem", "64MB");
    ck_assert_str_eq(found(), "member-difference n2: work_mem is 64MB, but not set on n1, n3");
    has(OTHER_STANDBY, "settings.work_mem", "64MB");
    ck_assert_str_eq(found(), "member-difference n1: work_mem is not set, but 64MB on n2, n3");
    has(PRIMARY, "settings.work_mem", "64MB");
    ck_assert_str_eq(found(), "none");
}
END_TEST

START_TEST(what_must_differ_is_no_finding)
{
    for (size_t i = 0; i < CLIENT; i++) {
        has(i, "settings.listen_addresses", arena_printf(arena, "10.0.0.%zu", i));
        has(i, "settings.restore_command", arena_printf(arena, "[hidden %zu]", i));
        has(i, "settings.primary_conninfo", arena_printf(arena, "[hidden %zu]", i));
        has(i, "settings.bonjour_name", arena_printf(arena, "pg-%s", nodes[i].name));
        has(i, "tls.expires", arena_printf(arena, "203%zu-01-01", i));
        has(i, "logins.pg_hba.conf",
            arena_printf(arena, "host replication r %s md5\\nhost replication r %s md5",
                         nodes[(i + 1) % CLIENT].name, nodes[(i + 2) % CLIENT].name));
    }
    ck_assert_str_eq(found(), "none");
}
END_TEST

START_TEST(a_member_that_is_never_promoted_may_differ)
{
    has(STANDBY, "archive.program", "none (archive_mode is off)");
    ck_assert_str_ne(found(), "none");
    facts->state.members[STANDBY].never_promoted = true;
    ck_assert_ptr_null(strstr(found(), "member-"));
}
END_TEST

START_TEST(a_wrong_value_is_blamed_even_if_most_have_it)
{
    all_have("library.pg_trgm", "not loadable for tables of database app");
    has(STANDBY, "library.pg_trgm", "loadable");
    ck_assert_ptr_nonnull(strstr(found(), "member-incomplete n1: library pg_trgm is not loadable"));
    ck_assert_ptr_nonnull(strstr(found(), "member-incomplete n3: "));
    all_have("library.pg_trgm", "loadable");
    has(STANDBY, "library.pg_trgm", "not loadable for database app");
    ck_assert_ptr_nonnull(strstr(found(), "member-difference n2: library pg_trgm"));
}
END_TEST

START_TEST(the_primary_decides_about_collations_and_limits)
{
    all_have("collation.en_US", "version 2.41");
    has(PRIMARY, "collation.en_US", "version 2.36");
    ck_assert_str_eq(found(),
                     "member-unsafe n2: collation en_US is version 2.41, but version 2.36 on n1; "
                     "member-unsafe n3: collation en_US is version 2.41, but version 2.36 on n1");
    all_have("collation.en_US", "version 2.36");
    has(STANDBY, "settings.max_worker_processes", "16");
    ck_assert_str_eq(found(),
                     "member-unsafe n2: max_worker_processes is 16, but not set on n1, n3");
}
END_TEST

START_TEST(an_archive_for_each_member_is_an_error)
{
    for (size_t i = 0; i < CLIENT; i++)
        has(i, "archive.WALG_S3_PREFIX", arena_printf(arena, "s3://wal/%s", nodes[i].name));
    all_have("archive.content", "the base backups a to b");
    ck_assert_str_eq(found(), "none");
    has(STANDBY, "archive.content", "empty");
    ck_assert_ptr_nonnull(strstr(found(), "member-unsafe n2: what the archiver sees is empty"));
}
END_TEST

START_TEST(a_trial_without_a_result_is_no_difference)
{
    has(PRIMARY, "archive.program", "unknown");
    for (size_t i = STANDBY; i < CLIENT; i++)
        answer(i, FACT_MEMBER,
               "{'facts': {'archive.program': 'wal-g', 'archive.version': '3', 'archive.content': "
               "'the base backups a to b'}}");
    ck_assert_str_eq(found(), "none");
    has(STANDBY, "archive.content", "empty");
    ck_assert_str_eq(
        found(),
        "member-unsafe n2: what the archiver sees is empty, but the base backups a to b on n3");
}
END_TEST

START_TEST(no_command_differs_from_one_that_was_not_checked)
{
    all_have("archive.program", "unknown");
    ck_assert_str_eq(found(), "none");
    has(STANDBY, "archive.program", "none (archive_mode is off)");
    ck_assert_ptr_nonnull(strstr(found(), "member-unsafe n2: the archiver's program is none"));
}
END_TEST

START_TEST(a_hidden_value_is_compared_and_not_shown)
{
    all_have("settings.archive_command", "[hidden 0123]");
    has(STANDBY, "settings.archive_command", "[hidden 4567]");
    ck_assert_str_eq(found(), "member-difference n2: archive_command, which may hold a secret, is "
                              "not the same as on n1, n3");
}
END_TEST

START_TEST(what_could_not_be_read_is_no_difference)
{
    all_have("library.x", "loadable");
    answer(STANDBY, FACT_MEMBER, "{'facts': {'library.x': null}}");
    ck_assert_str_eq(found(), "none");
    facts->nodes[STANDBY].facts[FACT_MEMBER] =
        (struct fact){.state = FACT_FAILED, .problem = "timed out"};
    ck_assert_ptr_nonnull(strstr(found(), "member-not-compared n2: the member was not compared"));
}
END_TEST

START_TEST(only_a_refused_replication_login_is_an_error)
{
    answer(PRIMARY, FACT_MEMBER, "{'logins': [{'node': 'n2', 'error': 'slow', 'refused': false}]}");
    ck_assert_str_eq(found(), "none");
    answer(PRIMARY, FACT_MEMBER,
           "{'logins': [{'node': 'n2', 'error': 'no line', 'refused': true}]}");
    ck_assert_str_eq(found(),
                     "member-replication n2: n1 cannot log in to it for replication (no line)");
}
END_TEST

static void application(const char *first, const char *second)
{
    static const struct yaml_node programs;

    topology.load.programs = &programs;
    facts->facts[FACT_APPLICATION].json = parse(arena_printf(
        arena, "{'a.b': {'user': 'app', 'logins': [{'node': 'n1', %s}, {'node': 'n2', %s}]}}",
        first, second));
}

#define ACCEPTED "'error': null, 'refused': false"
#define REFUSED "'error': 'no line', 'refused': true"

START_TEST(the_application_must_log_in_wherever_it_can_be_tried)
{
    application(ACCEPTED, ACCEPTED);
    ck_assert_str_eq(found(), "none");
    application(ACCEPTED ", 'reserved': true", ACCEPTED);
    ck_assert_ptr_nonnull(strstr(found(), "application-reserved -: the role app"));
    topology.endpoint.address = "pooler";
    application(ACCEPTED, REFUSED);
    ck_assert_ptr_nonnull(strstr(found(), "application-login n2: load a.b cannot log in as app"));
    application(REFUSED, REFUSED);
    ck_assert_ptr_null(strstr(found(), "application-login"));
    topology.endpoint.address = NULL;
    ck_assert_ptr_nonnull(strstr(found(), "application-login n1"));
}
END_TEST

/* ---- against a certificate ---- */

static json_t *described(void)
{
    return json_own(arena, description_of(facts));
}

static void expect_changes(struct description_changes changes, const char *changed,
                           const char *harmless)
{
    ck_assert_str_eq(description_list(arena, changes.changed), changed);
    ck_assert_str_eq(description_list(arena, changes.harmless), harmless);
    ck_assert_str_eq(description_list(arena, changes.unknown), "none");
}

static struct description_changes since(const json_t *before)
{
    return description_compare(arena, (struct values){before}, (struct values){described()});
}

START_TEST(every_change_is_listed_and_only_some_count)
{
    all_have("tls.expires", "2030-01-01");
    all_have("logins.pg_hba.conf", "host a\\nhost b");
    const json_t *before = described();
    has(STANDBY, "tls.expires", "2031-01-01");
    has(STANDBY, "settings.log_checkpoints", "off");
    has(STANDBY, "settings.commit_delay", "10");
    has(STANDBY, "settings.primary_slot_name", "n2");
    has(OTHER_STANDBY, "logins.pg_hba.conf", "host b");
    expect_changes(since(before),
                   "nodes.n2.member.settings.commit_delay: not set -> 10; "
                   "nodes.n3.member.logins.pg_hba.conf lacks `host a`",
                   "nodes.n2.member.tls.expires: 2030-01-01 -> 2031-01-01; "
                   "nodes.n2.member.settings.log_checkpoints: not set -> off");
}
END_TEST

START_TEST(hashes_of_another_key_are_no_change)
{
    all_have("settings.archive_command", "[hidden 0123]");
    json_t *before = described();
    has(STANDBY, "settings.archive_command", "[hidden 4567]");
    expect_changes(since(before),
                   "nodes.n2.member.settings.archive_command: its hidden value has changed",
                   "none");
    json_object_set_new(before, "key_id", json_string("other"));
    expect_changes(since(before), "none", "none");
    ck_assert_uint_eq(since(before).omitted.count, 1);
}
END_TEST

static void all_have_pin(const char *value)
{
    all_have("settings.app.pin", value);
    all_have("lines.pg_db_role_setting",
             arena_printf(arena, "role a: work_mem = 1MB\\nrole a: app.pin = %s", value));
}

/* Releases up to 1.5 stored such a value in clear. */
START_TEST(a_custom_setting_that_is_hidden_now_is_still_compared)
{
    topology.control.key = "LICENSE";
    all_have_pin("48213907");
    const struct values before = {described()};

    for (int same = 0; same < 2; same++) {
        all_have_pin(member_hidden(facts, same ? "48213907" : "1"));
        const struct values now = {described()};
        const struct description_changes stored = description_compare_stored(arena, before, now);

        ck_assert_uint_eq(
            description_compare(arena, description_hidden_like(facts, before, now), now)
                .changed.count,
            same ? 0 : 2 * CLIENT);
        ck_assert_uint_eq(stored.changed.count, 0);
        ck_assert_str_eq(description_list(arena, stored.omitted),
                         "custom settings: at least one side has them only as digests");
    }
}
END_TEST

START_TEST(a_fact_that_cannot_be_read_is_not_unchanged)
{
    all_have("locale.x", "installed");
    const json_t *before = described();
    answer(STANDBY, FACT_MEMBER, "{'facts': {'locale.x': null}}");
    ck_assert_str_eq(description_list(arena, since(before).unknown), "nodes.n2.member.locale.x");
}
END_TEST

START_TEST(a_restart_by_the_tests_stops_no_resume)
{
    struct texts moved = {0};
    const struct fact applied = facts->nodes[STANDBY].facts[FACT_MEMBER];

    has(STANDBY, "pending.wal_buffers", "16MB");
    const struct values before = {described()};
    facts->nodes[STANDBY].facts[FACT_MEMBER] = applied;
    has(STANDBY, "settings.wal_buffers", "16MB");
    ck_assert_uint_eq(since(before.json).changed.count, 2);
    expect_changes(description_compare_tested(arena, before, (struct values){described()}, &moved),
                   "none", "none");
}
END_TEST

START_TEST(an_earlier_certificate_shows_no_change)
{
    has(STANDBY, "settings.work_mem", "64MB");
    json_t *before = described();
    json_object_del(before, "key_id");
    for (size_t i = 0; i < CLIENT; i++)
        json_object_del(json_object_get(json_object_get(before, "nodes"), nodes[i].name), "member");
    expect_changes(since(before), "none", "none");
    ck_assert_uint_eq(since(before).omitted.count, 1);
}
END_TEST

START_TEST(another_cluster_is_compared_by_role)
{
    static const char *const names[] = {"p1", "p2", "p3"};

    all_have("archive.WALG_S3_PREFIX", "s3://staging");
    all_have("logins.pg_hba.conf", "host all app 10.1.0.0/255.255.0.0 md5");
    const struct values staging = {described()};
    for (size_t i = 0; i < CLIENT; i++)
        nodes[i].name = nodes[i].address = nodes[i].zone = names[i];
    topology.name = "production";
    facts->state.members[PRIMARY].answer.system_identifier = "2";
    all_have("archive.WALG_S3_PREFIX", "s3://production");
    all_have("logins.pg_hba.conf", "host all app 10.2.0.0/255.255.0.0 md5");
    expect_changes(description_compare_by_role(arena, staging, (struct values){described()}),
                   "none", "none");
    set(STANDBY, "full_page_writes", "off");
    has(OTHER_STANDBY, "settings.work_mem", "1MB");
    expect_changes(description_compare_by_role(arena, staging, (struct values){described()}),
                   "nodes.p3.member.settings.work_mem: not set -> 1MB; "
                   "nodes.p2.postgresql.full_page_writes: on -> off",
                   "none");
}
END_TEST

START_TEST(a_standby_with_rules_of_its_own_does_not_answer_for_the_primary)
{
    all_have("logins.pg_hba.conf", "host app");
    application(ACCEPTED, REFUSED);
    ck_assert_ptr_nonnull(strstr(found(), "application-login n2"));
    has(STANDBY, "logins.pg_hba.conf" MEMBER_OF_STANDBY, "local all");
    ck_assert_str_eq(found(), "none");
    has(STANDBY, "logins.pg_hba.conf", "host other");
    ck_assert_str_eq(found(), "member-difference n2: pg_hba.conf has `host other` instead of "
                              "`host app`, unlike on n1, n3");
}
END_TEST

START_TEST(only_the_primary_lists_the_slots_that_patroni_manages)
{
    topology.consumers.slots = "native";
    for (size_t i = 0; i < CLIENT; i++)
        set(i, "synchronized_standby_slots", i == PRIMARY ? "n2, n3" : "");
    answer(STANDBY, FACT_SERVER, "{'in_recovery': true}");
    answer(OTHER_STANDBY, FACT_SERVER, "{'in_recovery': true}");
    ck_assert_ptr_nonnull(strstr(found(), "slot-phantoms n2"));
    patroni_read_options(parse("{'manage_synchronized_standby_slots': true}"), &ha.settings);
    ck_assert_ptr_null(strstr(found(), "slot-phantoms"));
    set(PRIMARY, "synchronized_standby_slots", "");
    ck_assert_ptr_nonnull(strstr(found(), "slot-phantoms n1"));
}
END_TEST

static void dynamic(const char *config)
{
    ha.settings.others = patroni_other_settings(arena, parse(config));
}

START_TEST(every_dynamic_setting_is_compared)
{
    const json_t *earlier_release = described();

    dynamic("{'ttl': 20, 'check_timeline': true, 'slots': {'a': {}}, 'postgresql': {"
            "'pg_hba': ['a'], 'recovery_conf': {'restore_command': 'fetch --key hunter2'}}}");
    const json_t *before = described();
    OWNED_MEMORY char *text = json_dumps(before, 0);
    ck_assert_ptr_null(strstr(text, "hunter2"));
    expect_changes(since(earlier_release), "none", "none");
    dynamic("{'unheard_of': 7, 'postgresql': {'recovery_conf': {'restore_command': 'other'}}}");
    const struct values now = {described()};
    static const char changed[] = "ha.other_settings.check_timeline: true -> not set; "
                                  "ha.other_settings.unheard_of: not set -> 7";
    ck_assert_str_eq(description_list(arena, since(before).changed), changed);
    ck_assert_str_eq(
        description_list(arena,
                         description_compare_by_role(arena, (struct values){before}, now).changed),
        changed);
}
END_TEST

/* n1 is the primary. Each member is a zone, and a site is given for each. */
static const char *zone_losses(const char *mode, const char *sites, const char *synchronous)
{
    patroni_read_options(parse(arena_printf(arena, "{'synchronous_cross_site': '%s'}", mode)),
                         &ha.settings);
    for (size_t i = 0; i < CLIENT; i++) {
        facts->state.members[i].site = arena_strndup(arena, sites + i, 1);
        facts->state.members[i].sync = synchronous[i] == 's';
    }
    return found();
}

#define NO_SITE                                                                                    \
    " would leave no standby in a site that synchronous_cross_site allows to confirm commits"

START_TEST(the_loss_of_a_zone_depends_on_the_sites_that_may_confirm)
{
    ck_assert_str_eq(zone_losses("prefer_remote", "aab", "--s"), "none");
    ck_assert_str_eq(zone_losses("prefer_local", "aab", "-s-"), "none");
    ck_assert_str_eq(zone_losses("remote_only", "abc", "-ss"), "none");
    ck_assert_str_eq(zone_losses("local_only", "aaa", "-ss"), "none");
    ck_assert_str_eq(zone_losses("remote_only", "aab", "--s"),
                     "zone-loss -: the loss of zone n3" NO_SITE);
    ck_assert_str_eq(zone_losses("remote_only", "abb", "-ss"),
                     "zone-loss -: the loss of zone n1" NO_SITE);
    ck_assert_str_eq(zone_losses("local_only", "aab", "-s-"),
                     "zone-loss -: the loss of zone n1" NO_SITE
                     "; zone-loss -: the loss of zone n2" NO_SITE);
    topology.promise.durability = "no-loss";
    ck_assert_str_eq(zone_losses("local_only", "aab", "-s-"), "none");
    nodes[STANDBY].zone = "n1";
    ck_assert_ptr_nonnull(strstr(found(), "so that none is promoted"));
}
END_TEST

TEST_MAIN("member rules", 20, setup, teardown, the_member_that_differs_from_most_is_named,
          what_must_differ_is_no_finding, a_member_that_is_never_promoted_may_differ,
          a_wrong_value_is_blamed_even_if_most_have_it,
          the_primary_decides_about_collations_and_limits, an_archive_for_each_member_is_an_error,
          a_trial_without_a_result_is_no_difference,
          no_command_differs_from_one_that_was_not_checked,
          a_hidden_value_is_compared_and_not_shown, what_could_not_be_read_is_no_difference,
          only_a_refused_replication_login_is_an_error,
          the_application_must_log_in_wherever_it_can_be_tried,
          every_change_is_listed_and_only_some_count, hashes_of_another_key_are_no_change,
          an_earlier_certificate_shows_no_change, another_cluster_is_compared_by_role,
          a_fact_that_cannot_be_read_is_not_unchanged, a_restart_by_the_tests_stops_no_resume,
          a_custom_setting_that_is_hidden_now_is_still_compared,
          a_standby_with_rules_of_its_own_does_not_answer_for_the_primary,
          only_the_primary_lists_the_slots_that_patroni_manages, every_dynamic_setting_is_compared,
          the_loss_of_a_zone_depends_on_the_sites_that_may_confirm)

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The change that doctor advises. The tests apply it as a user would, and then ask again. */
#include <inttypes.h>

#include "lib/base/owned.h"
#include "lib/base/text.h"
#include "orchestrator/audit/objections.h"
#include "orchestrator/audit/promise.h"
#include "orchestrator/doctor/doctor.h"
#include "tests/unit/orchestrator/audit/healthy_cluster.h"

#define PICK(...)                                                                                  \
    (const char *const[]){__VA_ARGS__}[draw(countof((const char *const[]){__VA_ARGS__}))]

static json_t *dynamic; /* Patroni's configuration */
static unsigned seed;

static int64_t draw(int64_t count)
{
    return rand_r(&seed) % count;
}

static void on_members(enum fact_source source, const char *text)
{
    for (size_t i = 0; i < facts->state.count; i++)
        answer(i, source, text);
}

static void set_all(const char *name, const char *value)
{
    for (size_t i = 0; i < facts->state.count; i++) {
        struct fact *fact = &facts->nodes[i].facts[FACT_SERVER];
        json_t *copy = json_own(arena, json_deep_copy(fact->json));

        json_object_set_new(json_object_get(copy, "settings"), name, json_string(value));
        fact->json = copy;
    }
    if (strcmp(name, "synchronous_standby_names") == 0)
        facts->state.sync_set = value;
    if (strcmp(name, "synchronous_commit") == 0)
        on_members(FACT_SERVER,
                   arena_printf(arena, "{'workload': {'synchronous_commit': '%s'}}", value));
}

/* As Patroni and its driver would after a change of `dynamic`. */
static void reload_patroni(void)
{
    const char *version = json_text(dynamic, "version", "");
    const struct patroni_config config = patroni_config_read(dynamic, version);

    ha.settings = patroni_settings(arena, &config, &topology);
    ha.settings.values = json_own(arena, patroni_config_json(&config));
    json_object_set_new(ha.settings.values, "version", json_string(version));
    ha.settings.overridden = patroni_overridden(arena, dynamic, &config);
    ha.settings.cycle_ms = config.loop_wait * 1000;
    ha.settings.watchdog_known = true;
    set_all("synchronous_standby_names",
            config.synchronous_mode == PATRONI_SYNC_OFF ? "" : "ANY 1 (n2, n3)");
}

static void have_wal(int64_t free_mib, int64_t held_mib)
{
    on_members(FACT_SERVER,
               arena_printf(arena,
                            "{'wal': {'bytes': %" PRId64 ", 'slot_bytes': %" PRId64
                            ", 'recent_bytes': 0, 'recent_s': 0}, 'volumes': [{'path': '/data',"
                            "'free_bytes': %" PRId64 ", 'total_bytes': %" PRId64 "}]}",
                            held_mib << 20, held_mib << 20, free_mib << 20, free_mib << 21));
}

static void have_archive(void)
{
    topology.archive.tool = topology.archive.program = topology.archive.stanza = "wal-g";
    topology.database.data = "/data";
    facts->facts[FACT_BACKUPS] = facts->facts[FACT_SCRATCH] = fact_not_asked("no archiver");
}

/* The defaults of Patroni and PostgreSQL, with the promise that `ordeal init` writes for them. */
static void make_stock(void)
{
    make_healthy();
    topology.file = "site/topology.yaml";
    topology.promise.durability = "local";
    topology.promise.failover_ms = 60000;
    dynamic = parse("{'version': '5.0.0'}");
    reload_patroni();
    set_all("max_slot_wal_keep_size", "-1");
    have_wal(8192, 0);
    on_members(FACT_REWIND,
               "{'use_pg_rewind': false, 'control': ['patronictl', '-c', '/a b.yml']}");
}

static void setup(void)
{
    arena = arena_new();
    make_stock();
}

static void teardown(void)
{
    arena_free(arena);
}

static void apply_one(const struct ha_change *setting)
{
    const char *number = arena_printf(arena, "%ld", strtol(setting->value, NULL, 10));

    if (setting->place == CHANGE_PROMISE && strcmp(setting->name, "durability") == 0)
        topology.promise.durability = setting->value;
    else if (setting->place == CHANGE_PROMISE)
        topology.promise.failover_ms = 1000 * strtol(setting->value, NULL, 10);
    else if (strcmp(setting->name, "postgresql.use_pg_rewind") == 0)
        on_members(FACT_REWIND, "{'use_pg_rewind': true}");
    else if (setting->place == CHANGE_MANAGER)
        json_object_set_new(dynamic, setting->name, json_string(setting->value));
    else if (strcmp(setting->name, "archive_timeout") == 0)
        on_members(FACT_SERVER, arena_printf(arena, "{'archiver': {'timeout_s': %s}}", number));
    else
        set_all(setting->name, strcmp(number, "0") != 0 ? number : setting->value);
}

static void apply(const struct change *change)
{
    for (size_t i = 0; change != NULL && i < change->settings.count; i++)
        apply_one(&change->settings.items[i]);
    if (ha.driver->advise != NULL)
        reload_patroni();
}

/* NULL if it is not advised. */
static const char *value_of(const struct change *change, const char *name)
{
    for (size_t i = 0; change != NULL && i < change->settings.count; i++)
        if (strcmp(change->settings.items[i].name, name) == 0)
            return change->settings.items[i].value;
    return NULL;
}

static const char *page(void)
{
    struct diagnosis *diagnosis = diagnosis_new(facts);
    OWNED_BUFFER struct buffer text = BUFFER(1 << 20);

    diagnosis->findings = audit_all(facts);
    diagnosis_advise(diagnosis);
    diagnosis_text(diagnosis, false, &text);
    return arena_strdup(arena, buffer_text(&text));
}

static void shows(const char *words)
{
    ck_assert_msg(strstr(page(), words) != NULL, "no \"%s\" in: %.3000s", words,
                  strstr(page(), "Cluster test"));
}

START_TEST(a_stock_cluster_gets_one_command)
{
    shows("# synchronous_mode: Each commit waits");
    shows("patronictl -c '/a b.yml' edit-config CLUSTER --force --quiet \\\n"
          "    --set synchronous_mode=quorum \\\n"
          "    --set synchronous_mode_strict=true \\\n"
          "    --set primary_start_timeout=27 \\\n"
          "    --set postgresql.use_pg_rewind=true \\\n"
          "    --pg max_slot_wal_keep_size=4096MB\n\n"
          "# Set this in site/topology.yaml:\npromise:\n  durability: quorum #");
    shows("- These findings above: no-watchdog.\n- A primary whose drive hangs");
    shows("  fix: Apply the change below.");
    apply(change_advise(facts));
    ck_assert_ptr_null(strstr(page(), "advises"));
}
END_TEST

START_TEST(a_restart_follows_the_change)
{
    set_all("data_checksums", "off");
    set_all("wal_log_hints", "off");
    shows(" &&\nsleep 20 && patronictl -c '/a b.yml' restart CLUSTER --pending --force\n");
}
END_TEST

START_TEST(a_members_own_value_is_named)
{
    answer(STANDBY, FACT_REWIND, "{'own_keys': ['postgresql.use_pg_rewind']}");
    answer(PRIMARY, FACT_SERVER, "{'setting_sources': {'max_slot_wal_keep_size': 'ALTER SYSTEM'}}");
    shows("configuration of Patroni on n2, and");
    shows("ALTER SYSTEM RESET max_slot_wal_keep_size on n1.");
}
END_TEST

START_TEST(without_a_manager_it_is_sql)
{
    use_driver("manual");
    shows("ALTER SYSTEM SET synchronous_standby_names = 'ANY 1 (\"n1\", \"n2\", \"n3\")';\n");
    shows("SELECT pg_reload_conf();\n");
    use_driver("observe");
    ck_assert_ptr_null(value_of(change_advise(facts), "synchronous_standby_names"));
    ck_assert_ptr_null(value_of(change_advise(facts), "durability"));
}
END_TEST

START_TEST(what_the_stronger_promise_brings_is_said_now)
{
    on_members(FACT_SERVER, "{'own_settings': [{'scope': 'role', 'name': 'batch',"
                            "'setting': 'synchronous_commit', 'value': 'local'}]}");
    shows("- After the change, the error [own-synchronous-commit]: n1: role batch sets");
}
END_TEST

START_TEST(one_cause_gives_one_error)
{
    topology.promise.durability = "quorum";
    reload_patroni();
    shows("error [sync-set] on n1: synchronous_standby_names is empty");
    shows("\n1 error, ");
    ck_assert_ptr_null(strstr(page(), "List each standby"));
}
END_TEST

START_TEST(the_primarys_own_values_stay)
{
    use_driver("manual");
    have_archive();
    set(PRIMARY, "synchronous_standby_names", facts->state.sync_set = "FIRST 1 (n2, n3)");
    set(PRIMARY, "synchronous_commit", "remote_apply");
    set(STANDBY, "synchronous_commit", "off");
    answer(PRIMARY, FACT_SERVER, "{'archiver': {'timeout_s': 10}}");
    answer(STANDBY, FACT_SERVER, "{'archiver': {'timeout_s': 0}}");
    const struct change *change = change_advise(facts);
    ck_assert_pstr_eq(value_of(change, "synchronous_commit"), "remote_apply");
    ck_assert_pstr_eq(value_of(change, "archive_timeout"), "10s");
    ck_assert_ptr_nonnull(value_of(change, "synchronous_standby_names")); /* for the standbys */
    set(PRIMARY, "synchronous_standby_names", facts->state.sync_set = "ANY 1 (n3)");
    ck_assert_ptr_null(value_of(change_advise(facts), "synchronous_standby_names"));
}
END_TEST

START_TEST(the_watchdog_keeps_its_margin)
{
    dynamic = parse("{'version': '5.0.0', 'ttl': 60}");
    topology.promise.failover_ms = 30000;
    reload_patroni();
    answer(STANDBY, FACT_REWIND, "{'watchdog_margin_s': 20}");
    ck_assert_pstr_eq(value_of(change_advise(facts), "ttl"), "22");
    ck_assert_pstr_eq(value_of(change_advise(facts), "loop_wait"), "2");
}
END_TEST

START_TEST(nothing_is_advised_while_a_member_is_unknown_or_unhealthy)
{
    facts->state.members[STANDBY].streaming = false;
    ck_assert_ptr_null(change_advise(facts));
    facts->state.members[STANDBY].streaming = true;
    facts->nodes[STANDBY].facts[FACT_SERVER] = fact_not_asked("it is down");
    ck_assert_ptr_null(change_advise(facts));
}
END_TEST

/* ---- any cluster ---- */

static void draw_patroni(void)
{
    dynamic = parse(arena_printf(
        arena,
        "{'version': '%s', 'ttl': %" PRId64 ", 'loop_wait': %" PRId64 ", 'retry_timeout': %" PRId64
        ", 'primary_start_timeout': %" PRId64 ", 'primary_race_backoff': %s,"
        "'synchronous_mode': %s, 'synchronous_mode_strict': %s}",
        PICK("3.3.8", "4.1.6", "5.0.0"), 5 + draw(draw(8) == 0 ? 100000 : 100), 1 + draw(30),
        1 + draw(40), draw(400), PICK("0", "0", "60"), PICK("false", "false", "true", "'quorum'"),
        PICK("false", "true")));
    reload_patroni();
}

/* Returns the MiB that a slot holds. */
static int64_t draw_cluster(void)
{
    int64_t held_mib = draw(2) * draw(20000);

    make_stock();
    topology.promise.durability = PICK("none", "local", "no-loss", "quorum");
    topology.promise.failover_ms = draw(10) == 0 ? 0 : 5000 + draw(120000);
    topology.endpoint.check_interval_ms = 1000 * draw(6);
    topology.endpoint.fast_interval_ms = topology.endpoint.check_interval_ms;
    topology.endpoint.rise = 1 + draw(3);
    if (draw(2) == 0)
        have_archive();
    facts->state.members[OTHER_STANDBY].delayed = draw(4) == 0;
    have_wal(16 + draw(20000), held_mib);
    set_all("max_slot_wal_keep_size", PICK("-1", "30000"));
    set_all("synchronous_commit", PICK("on", "on", "off", "local", "remote_write"));
    set_all("fsync", PICK("on", "off"));
    set_all("full_page_writes", PICK("on", "off"));
    set_all("data_checksums", PICK("on", "off"));
    set_all("wal_log_hints", PICK("on", "off"));
    on_members(FACT_SERVER, arena_printf(arena, "{'archiver': {'timeout_s': %s}}", PICK("0", "9")));
    if (draw(4) > 0) {
        draw_patroni();
        return held_mib;
    }
    use_driver("manual");
    set_all("synchronous_standby_names", PICK("", "*", "ANY 1 (n1, n2, n3)"));
    if (draw(2) == 0)
        set(STANDBY, "synchronous_standby_names", "");
    return held_mib;
}

/* Patroni's shortest timeouts, in the mode that it has now. */
static bool can_keep_failover(int64_t promise_ms)
{
    struct patroni_config config = patroni_config_read(ha.settings.values, "5.0.0");

    config.ttl = PATRONI_TTL_MIN;
    config.loop_wait = 1;
    config.primary_race_backoff = 0;
    return patroni_lost_node_ms(&config, &topology) <= promise_ms;
}

static void expect_settled(const struct change *change, bool synchronous)
{
    static const char *const curable[] = {"failover-impossible",
                                          "failover-slow",
                                          "restart-timeout",
                                          "manager-overrides",
                                          "manager-durability",
                                          "fsync",
                                          "full_page_writes",
                                          "synchronous-commit",
                                          "standby-synchronous-commit",
                                          "unlimited-slots",
                                          "archive-timeout",
                                          "no-rewind",
                                          NULL};
    const struct audit_findings findings = audit_all(facts);

    ck_assert_ptr_null(change_advise(facts));
    ck_assert(!synchronous || (facts_asynchronous(facts) == NULL &&
                               promise_needs_standby(topology.promise.durability)));
    EACH (finding, findings) {
        if (!finding->checked || finding->rule->severity == AUDIT_NOTE)
            continue;
        ck_assert_msg(!text_is_one_of(finding->rule->id, curable) &&
                          !(synchronous && strstr(finding->rule->id, "sync-set") != NULL),
                      "%s", finding->text);
        ck_assert_msg(change == NULL || change_leaves(change, finding), "unforeseen: %s",
                      finding->text);
    }
}

START_TEST(one_round_settles_any_cluster)
{
    for (unsigned round = 1; round <= 1500; round++) {
        arena_free(arena);
        arena = arena_new();
        seed = round;
        int64_t held_mib = draw_cluster(), promised_ms = topology.promise.failover_ms;
        bool spare = !facts->state.members[OTHER_STANDBY].delayed;
        const struct change *change = change_advise(facts);
        const char *limit = value_of(change, "max_slot_wal_keep_size");

        ck_assert(limit == NULL || strtol(limit, NULL, 10) > held_mib);
        ck_assert(spare || !text_equals(value_of(change, "synchronous_mode_strict"), "true"));
        ck_assert(spare || value_of(change, "synchronous_standby_names") == NULL);
        apply(change);
        ck_assert(topology.promise.failover_ms == promised_ms || !can_keep_failover(promised_ms));
        expect_settled(change, spare || ha.driver->advise != NULL);
    }
}
END_TEST

TEST_MAIN("change", 120, setup, teardown, a_stock_cluster_gets_one_command,
          a_restart_follows_the_change, a_members_own_value_is_named, without_a_manager_it_is_sql,
          what_the_stronger_promise_brings_is_said_now, one_cause_gives_one_error,
          the_primarys_own_values_stay, the_watchdog_keeps_its_margin,
          nothing_is_advised_while_a_member_is_unknown_or_unhealthy, one_round_settles_any_cluster)

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* For each rule, facts that raise it and similar facts that do not. */
#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/audit/audit.h"
#include "tests/support/suite.h"
#include "tests/unit/orchestrator/audit/archive_examples.h"
#include "tests/unit/orchestrator/audit/healthy_cluster.h"
#include "tests/unit/orchestrator/audit/resource_replies.h"
#include "topologies/topology_local.h"

static void setup(void)
{
    arena = arena_new();
    make_healthy();
}

static void teardown(void)
{
    arena_free(arena);
}

static const struct audit_finding *find(const char *id, bool checked)
{
    static struct audit_findings findings;

    findings = audit_all(facts);
    for (size_t i = 0; i < findings.count; i++)
        if (strcmp(findings.items[i].rule->id, id) == 0 && findings.items[i].checked == checked)
            return &findings.items[i];
    return NULL;
}

/* ---- the cases ---- */

static void spoil_if(bool bad, struct fact *fact)
{
    if (bad)
        *fact = (struct fact){.state = FACT_FAILED, .problem = "it went wrong"};
}

static void no_client(bool bad)
{
    nodes[CLIENT].roles = bad ? ROLE_PROXY : ROLE_PROXY | ROLE_CLIENT;
}

static void no_slot_sync(bool bad)
{
    topology.consumers.slots = "native";
    set(STANDBY, "sync_replication_slots", bad ? "off" : "on");
}

static void replica_level(bool bad)
{
    topology.consumers.slots = "native";
    answer(STANDBY, FACT_SERVER, bad ? "{'version_number': 180001}" : "{'version_number': 190000}");
    set(STANDBY, "wal_level", "replica");
}

static void phantoms(bool bad)
{
    topology.consumers.slots = "native";
    set(STANDBY, "synchronized_standby_slots", bad ? "" : "n1, n3");
}

static void no_slot_copy(bool bad)
{
    static struct server_slot slot = {.name = "debezium", .logical = true};

    for (size_t i = 0; i < (bad ? OTHER_STANDBY : CLIENT); i++) {
        facts->state.members[i].server.slots.items = &slot;
        facts->state.members[i].server.slots.count = 1;
    }
}

static void shared_zone(bool bad)
{
    nodes[OTHER_STANDBY].zone = bad ? "n2" : "n3";
}

static void use_haproxy(const char *config)
{
    nodes[CLIENT].roles |= ROLE_PROXY;
    topology.endpoint.address = "proxy";
    topology.endpoint.port = 5000;
    answer(CLIENT, FACT_HOST, arena_printf(arena, "{'haproxy': {'restarts': true, %s}}", config));
}

#define SERVER(name) "{'backend': 'pg', 'name': 's', 'host': '" name "', 'up': true}"

/* test_proxy_routes.c has the real HAProxy. */
static void unrouted_member(bool bad)
{
    use_haproxy(arena_printf(arena, "'lines': [], 'state': {'backend': 'pg', 'servers': [%s%s]}",
                             SERVER("n1") "," SERVER("n2"), bad ? "" : "," SERVER("n3")));
}

static void unlisted_member(bool bad)
{
    use_haproxy(arena_printf(
        arena, "'lines': ['listen pg', 'bind :5000', 'server a n1:5432', 'server b n2:5432'%s]",
        bad ? "" : ", 'server c n3:5432'"));
}

static void no_fence(bool bad)
{
    use_driver("observe");
    topology.ha.fence = bad ? "none" : "script";
}

static void weak_promise(bool bad)
{
    topology.promise.durability = bad ? "local" : "no-loss";
}

static void archive_zone(bool bad)
{
    topology.archive.zone = bad ? "n2" : "c1";
}

static void routing(bool bad)
{
    use_driver(bad ? "observe" : "manual");
    topology.endpoint.managed = true;
}

static void no_connection(bool bad)
{
    spoil_if(bad, &facts->facts[FACT_CONNECTION]);
}

static void ca_expired(bool bad)
{
    facts->facts[FACT_CA].number = bad ? -1 : 0;
}

static void ca_expiring(bool bad)
{
    facts->facts[FACT_CA].number = bad ? 29 : 30;
}

static void certificate_expired(bool bad)
{
    facts->facts[FACT_CERTIFICATE].number = bad ? -1 : 0;
}

static void certificate_expiring(bool bad)
{
    facts->facts[FACT_CERTIFICATE].number = bad ? 0 : -1;
}

static void cannot_be_reached(bool bad)
{
    spoil_if(bad, &facts->nodes[CLIENT].facts[FACT_FAULTS]);
}

static void not_listed(bool bad)
{
    topology.logs.postgresql = bad ? "/a.log" : NULL;
}

static void not_permitted(bool bad)
{
    spoil_if(bad, &facts->nodes[STANDBY].facts[FACT_CONSENT]);
}

static void manager(bool bad)
{
    spoil_if(bad, &facts->facts[FACT_MANAGER]);
}

static void not_synchronous(bool bad)
{
    patroni(bad ? "{'synchronous_mode': false}" : "{'synchronous_mode': true}");
}

static void not_strict(bool bad)
{
    topology.promise.durability = bad ? "quorum" : "no-loss";
    patroni("{'synchronous_mode_strict': false}");
}

static void long_ttl(bool bad)
{
    patroni(bad ? "{'ttl': 51}" : "{'ttl': 50}");
}

static void slow_detection(bool bad)
{
    use_driver("manual");
    topology.ha.detect_ms = bad ? 46000 : 44000;
}

static void not_copyable(bool bad)
{
    if (bad)
        use_driver("manual");
    answer(STANDBY, FACT_SERVER, "{'layout': {'obstacles': ['/data/base is a symbolic link']}}");
}

static void longer_ttl(bool bad)
{
    patroni(bad ? "{'ttl': 36}" : "{'ttl': 35}");
}

static void slow_proxy(bool bad)
{
    topology.endpoint.address = "proxy";
    topology.endpoint.rise = 1;
    topology.endpoint.check_interval_ms = bad ? 21000 : 20000;
    patroni("{}");
}

static void restart_timeout(bool bad)
{
    patroni(bad ? "{'primary_start_timeout': 28}" : "{'primary_start_timeout': 27}");
}

static void overridden(bool bad)
{
    OWNED_JSON json_t *json = json_pack("{s:i, s:i}", "ttl", bad ? 10 : 20, "retry_timeout", 5);
    const struct patroni_config config = patroni_config_read(json, "4.1.6");

    patroni("{}");
    ha.settings.overridden = patroni_overridden(facts->arena, json, &config);
}

static void no_watchdog(bool bad)
{
    ha.settings.watchdog_ms = bad ? 0 : 1000;
}

static void even_dcs(bool bad)
{
    static const char *const hosts[] = {"e4", "e5", NULL};

    topology.ha.dcs = bad ? hosts + 1 : hosts;
}

static void single_dcs(bool bad)
{
    static const char *const hosts[] = {"e2", "e3", NULL};

    nodes[STANDBY].roles = nodes[OTHER_STANDBY].roles = ROLE_DATABASE;
    topology.ha.dcs = bad ? NULL : hosts;
}

static void paused(bool bad)
{
    facts->facts[FACT_PAUSE].number = bad;
}

static void pause_unknown(bool bad)
{
    spoil_if(bad, &facts->facts[FACT_PAUSE]);
}

static void kept_copy(bool bad)
{
    static const struct server_copy copy = {"/data.ordeal-kept", KNOWN(96 << 20), KNOWN(260000)};

    facts->state.members[STANDBY].server.kept_copy = bad ? &copy : NULL;
}

static void postgres_down(bool bad)
{
    facts->state.members[STANDBY].running = false;
    facts->state.members[STANDBY].reachable = bad;
    facts->state.members[STANDBY].problem = "PostgreSQL is down";
}

static void unhealthy(bool bad)
{
    facts->state.members[STANDBY].streaming = !bad;
}

static void no_settings(bool bad)
{
    spoil_if(bad, &facts->nodes[STANDBY].facts[FACT_SERVER]);
}

static void standby_sync_set(bool bad)
{
    use_driver(bad ? "manual" : "observe");
    set(STANDBY, "synchronous_standby_names", "");
}

static void alter_system(bool bad)
{
    use_driver(bad ? "manual" : "observe");
    answer(STANDBY, FACT_SERVER,
           "{'alter_system_error': {'code': 'refused', 'message': 'allow_alter_system = off'}}");
}

static void clock_offset(bool bad)
{
    facts->nodes[PRIMARY].clock.offset_ns = -600 * NS_PER_MS;
    facts->nodes[CLIENT].clock.offset_ns = 600 * NS_PER_MS;
    facts->nodes[CLIENT].clock.error_ns = (bad ? 100 : 200) * NS_PER_MS;
}

static void no_hints(bool bad)
{
    set(STANDBY, "data_checksums", "off");
    set(STANDBY, "wal_log_hints", bad ? "off" : "on");
}

static void use_url(bool used)
{
    static struct topology_url url;

    topology.url = used ? &url : NULL;
}

static void marked_production(bool bad)
{
    answer(PRIMARY, FACT_SERVER, bad ? "{'production': 'shop'}" : "{}");
}

static void host_list(bool bad)
{
    static struct topology_url url = {.url.count = 2};

    url.url.seeks_primary = !bad;
    topology.url = &url;
}

static void hidden_catalogs(bool bad)
{
    use_url(bad);
    answer(PRIMARY, FACT_SERVER,
           "{'access': {'free_connections': 9, 'reads_statistics': false, 'schemas': [],"
           " 'hidden': 'pg_roles'}}");
}

static void newer_server_by_url(bool bad)
{
    use_url(true);
    answer(PRIMARY, FACT_SERVER, bad ? "{'version_number': 200000}" : "{'version_number': 190099}");
}

static void outdated_topology(bool bad)
{
    topology.database.version = bad ? 19 : 20;
    answer(PRIMARY, FACT_SERVER, "{'version_number': 200000}");
}

static void no_create_privilege(bool bad)
{
    use_url(true);
    if (bad)
        answer(PRIMARY, FACT_SERVER, "{'workload': {'may_create': false}}");
}

static void other_schema(bool bad)
{
    use_url(true);
    answer(PRIMARY, FACT_SERVER,
           "{'access': {'free_connections': 90, 'reads_statistics': true, 'schemas': []}}");
    if (bad)
        answer(PRIMARY, FACT_SERVER, "{'access': {'schemas': [{'name': 'ordeal_x', 'run': 'x'}]}}");
}

static void unreplicated(bool bad)
{
    use_url(true);
    set(PRIMARY, "fsync", bad ? "off" : "on");
}

static void no_listing(bool bad)
{
    with_archive();
    spoil_if(bad, &facts->facts[FACT_BACKUPS]);
}

#define LOGINS(outcome) "{'logins': [" LOGIN("n2") ", " outcome "}, " LOGIN("n3") ", " outcome "}]}"
#define SETTING(name, value) "{'settings': {'" name "': '" value "'}}"
#define OWN(scope, value)                                                                          \
    "{'own_settings': [{'scope': '" scope "', 'name': 'app', 'setting': 'synchronous_commit',"     \
    "'value': '" value "'}]}"
#define FREE(bytes) "{'volumes': [{'path': '/data', 'free_bytes': " #bytes ", 'total_bytes': 1000}]"
#define MOUNT(options, drive)                                                                      \
    "{'mounts': [{'point': '/data', 'type': 'ext4', 'options': '" options                          \
    "', 'drives': [{'name': 'nvme0n1', 'model': '', 'bytes': 1, " drive "}]}]}"
#define UNIT(advice)                                                                               \
    "{'units': [{'name': 'patroni.service', 'program': 'patroni', 'has_postgres': true,"           \
    "'restart': 'always', 'oom_policy': 'stop', 'kill_mode': 'process',"                           \
    "'start_limit_burst': '5', 'start_limit_interval': '10s', 'advice': '" advice "'}]}"

/* Either a function, or two texts that are merged into an answer. */
static const struct example {
    const char *id, *says;
    void (*change)(bool bad);
    size_t node;
    enum fact_source source;
    const char *bad, *near;
} examples[] = {
    {"no-client", "no node with the role client", .change = no_client},
    {"no-fence", "not fenced", .change = no_fence},
    {"promise", "may lose the last acknowledged commits", .change = weak_promise},
    {"rewind-login", "as rw to n2, n3 fails: no entry", NULL, PRIMARY, FACT_REWIND,
     LOGINS("'error': 'no entry'"), LOGINS("'denied': 'f()'")},
    {"rewind-functions", "role rw may not", NULL, PRIMARY, FACT_REWIND, LOGINS("'denied': 'f()'"),
     LOGINS("'denied': null")},
    {"no-rewind", "use_pg_rewind is off", NULL, STANDBY, FACT_REWIND, "{'use_pg_rewind': false}",
     "{'use_pg_rewind': false, 'rebuilds': true}"},
    {"no-rewind", "both are off", .change = no_hints},
    {"foreign-archive", "has written to the archive: a file", .change = foreign_archive},
    {"archive-origin", "the archive's WAL: no listing", .change = foreign_archive},
    {"no-archive-section", "`ordeal init --update`", NULL, PRIMARY, FACT_SERVER,
     "{'settings': {'archive_command': 'push %p'}}",
     "{'settings': {'archive_command': 'push %p', 'archive_mode': 'off'}}"},
    {"archive-list-only", "no backup is checked", .change = list_only},
    {"backup-list", "it went wrong", .change = no_listing},
    {"no-backup", "wal-g lists no base backup", .change = no_backup},
    {"old-backup", "new, is 24.0h old", .change = old_backup},
    {"damaged-backup", "errors in base backup new, which is the newest", .change = damaged_backup},
    {"old-backup", "old, is 24.0h old", .change = damaged_backup},
    {"no-backup", "has page checksum errors", .change = only_damaged_backup},
    {"scratch-space", "needs at least 1100 MiB", .change = no_scratch},
    {"archiver", "fails on A1", .change = archiver_fails},
    {"archiver", "lags: 2 WAL files wait, the oldest for 61s", .change = archiver_lags},
    {"archiver", "archive_mode is off", .change = archiving_is_off},
    {"archive-timeout", "no limit", .change = archiving_is_off},
    {"archive-outage", "full 100 s after archiving stops", .change = short_archive_outage},
    {"archive-status", "success when the archiver fails", NULL, STANDBY, FACT_MEMBER,
     "{'facts': {}, 'logins': [], 'archive_command': {'hides_failure': true}}",
     "{'facts': {}, 'logins': [], 'archive_command': {}}"},
    {"no-replica-method", "with /bin/x, which cannot", NULL, STANDBY, FACT_REWIND,
     "{'missing_copiers': ['/bin/x']}", "{'missing_copiers': []}"},
    {"proxy-routes", "never routes to it", .change = unrouted_member},
    {"proxy-files", "it has no server for it", .change = unlisted_member},
    {"zone-loss", "(1 of 3 members) and too few standbys for a commit", .change = shared_zone},
    {"low-space", "less than 20 %", NULL, STANDBY, FACT_SERVER, FREE(199) "}", FREE(200) "}"},
    {"archive-zone", "same zone (n2)", .change = archive_zone},
    {"routing", "HA manager 'observe'", .change = routing},
    {"connect", "it went wrong", .change = no_connection},
    {"ca-expired", "the CA's certificate has expired", .change = ca_expired},
    {"ca-expiring", "within 30 days", .change = ca_expiring},
    {"certificate-expired", "the orchestrator's certificate", .change = certificate_expired},
    {"certificate-expiring", "within 1 day", .change = certificate_expiring},
    {"agent-certificate-expiring", "the agent's certificate", NULL, CLIENT, FACT_GREETING,
     "{'certificate_days': 29}", "{'certificate_days': 30}"},
    {"unreachable", "it went wrong", .change = cannot_be_reached},
    {"agent-version", "version 0.0.1", NULL, CLIENT, FACT_GREETING, "{'version': '0.0.1'}", "{}"},
    {"no-allow-list", "key is root", NULL, CLIENT, FACT_GREETING, "{'policy': {'allow': null}}",
     "{'policy': {'allow': []}}"},
    {"no-allow-list", "key is root", NULL, CLIENT, FACT_GREETING, "{'policy': null}",
     "{'policy': {'error': 'invalid'}}"},
    {"not-listed", "does not list log: \"/a.log\"", .change = not_listed},
    {"run-in-progress", "run r-1", NULL, CLIENT, FACT_FAULTS, "{'run': 'r-1'}", "{'run': null}"},
    {"open-fault", "fault disk.fill (u) of run r-1", NULL, STANDBY, FACT_FAULTS,
     "{'faults': [{'fault': 'disk.fill', 'uid': 'u', 'run': 'r-1', 'state': 'injected',"
     "'deadline_ns': 1}]}",
     "{'faults': []}"},
    {"not-permitted", "it went wrong", .change = not_permitted},
    {"manager", "it went wrong", .change = manager},
    {"manager-durability", "synchronous_mode is off", .change = not_synchronous},
    {"manager-durability", "synchronous_mode_strict is off", .change = not_strict},
    {"not-copyable", "/data/base is a symbolic link", .change = not_copyable},
    {"failover-impossible", "no failover takes less than 46 s", .change = long_ttl},
    {"failover-impossible", "detected after 46 s", .change = slow_detection},
    {"failover-slow", "with ttl 36", .change = longer_ttl},
    {"failover-slow", "route 21 s", .change = slow_proxy},
    {"manager-overrides", "Patroni uses ttl 20 instead of 10", .change = overridden},
    {"restart-timeout", "primary_start_timeout 28 ", .change = restart_timeout},
    {"no-watchdog", "Patroni has no watchdog", .change = no_watchdog},
    {"dcs-members", "4 DCS members", .change = even_dcs},
    {"dcs-members", "a single DCS member", .change = single_dcs},
    {"paused", "is paused", .change = paused},
    {"paused", "could not determine", .change = pause_unknown},
    {"postgres-down", "PostgreSQL is down", .change = postgres_down},
    {"kept-copy", "/data.ordeal-kept (96 MiB, 3 days old, from 20", .change = kept_copy},
    {"unhealthy", "n2", .change = unhealthy},
    {"standby-read-only", "default_transaction_read_only is on", NULL, STANDBY, FACT_SERVER,
     "{'workload': {'read_only': 'on'}}", "{'workload': {'read_only': 'off'}}"},
    {"settings", "it went wrong", .change = no_settings},
    {"fsync", "fsync = off", NULL, STANDBY, FACT_SERVER, SETTING("fsync", "off"),
     SETTING("full_page_writes", "off")},
    {"full_page_writes", "torn pages", NULL, STANDBY, FACT_SERVER,
     SETTING("full_page_writes", "off"), SETTING("fsync", "off")},
    {"data_checksums", "checksums are off", NULL, PRIMARY, FACT_SERVER,
     SETTING("data_checksums", "off"), SETTING("fsync", "off")},
    {"synchronous-commit", "= remote_write", NULL, PRIMARY, FACT_SERVER,
     SETTING("synchronous_commit", "remote_write"), SETTING("synchronous_commit", "remote_apply")},
    {"standby-synchronous-commit", "= local", NULL, STANDBY, FACT_SERVER,
     SETTING("synchronous_commit", "local"), SETTING("synchronous_commit", "remote_apply")},
    {"sync-set", "is empty", NULL, PRIMARY, FACT_SERVER, SETTING("synchronous_standby_names", ""),
     SETTING("synchronous_standby_names", "n2")},
    {"standby-sync-set", "is empty", .change = standby_sync_set},
    {"own-synchronous-commit", "role app sets", NULL, PRIMARY, FACT_SERVER, OWN("role", "local"),
     OWN("role", "on")},
    {"own-synchronous-commit", "database app sets", NULL, PRIMARY, FACT_SERVER,
     OWN("database", "off"), OWN("database", "remote_apply")},
    {"schema", "database app has a schema ordeal that Ordeal did not create", NULL, PRIMARY,
     FACT_SERVER, "{'leftover': {'schema': 'ordeal', 'comment': null}}",
     "{'leftover': {'schema': 'ordeal', 'comment': 'ordeal run r-1'}}"},
    {"apply-delay", "250 ms", NULL, STANDBY, FACT_SERVER,
     SETTING("recovery_min_apply_delay", "250"), SETTING("recovery_min_apply_delay", "0")},
    {"read-only", "is on for user app", NULL, PRIMARY, FACT_SERVER,
     "{'workload': {'user': 'app', 'read_only': 'on'}}", "{'workload': {'read_only': 'off'}}"},
    {"publication", "slot sub may send", NULL, PRIMARY, FACT_SERVER,
     "{'publication': {'name': 'p', 'slot': 'sub'}}",
     "{'publication': {'name': 'p', 'slot': null}}"},
    {"statistics", "track_counts is off", NULL, STANDBY, FACT_SERVER,
     SETTING("track_counts", "off"), SETTING("track_counts", "on")},
    {"disk", "less than 10 %", NULL, STANDBY, FACT_SERVER, FREE(99) "}", FREE(100) "}"},
    {"disk-rebuild", "less free space", NULL, STANDBY, FACT_SERVER,
     FREE(200) ", 'data_bytes': 201}", FREE(200) ", 'data_bytes': 200}"},
    {"login", "user app could not connect: no", NULL, STANDBY, FACT_SERVER,
     "{'logins': [{'user': 'app', 'ok': false, 'error': 'no'}]}",
     "{'logins': [{'user': 'app', 'ok': true, 'error': null}]}"},
    {"alter-system", "allow_alter_system = off", .change = alter_system},
    {"unlimited-slots", "= -1", NULL, STANDBY, FACT_SERVER, SETTING("max_slot_wal_keep_size", "-1"),
     "{'settings': {'max_slot_wal_keep_size': '-1', 'max_replication_slots': '0'}}"},
    {"clock-offset", "the clock of c1 is 1.2 s ahead of the clock of n1", .change = clock_offset},
    {"write-cache", "mounted with nobarrier", NULL, STANDBY, FACT_HOST,
     MOUNT("rw,nobarrier", "'volatile_cache': true"),
     MOUNT("rw,nobarrier", "'volatile_cache': false")},
    {"write-cache", "mounted with barrier=0", NULL, STANDBY, FACT_HOST,
     MOUNT("barrier=0,rw", "'volatile_cache': true"),
     MOUNT("barrier=1,xnobarrier", "'volatile_cache': true")},
    {"write-cache", "treats dm-0 as write through", NULL, STANDBY, FACT_HOST,
     MOUNT("rw", "'volatile_cache': true, 'write_through': 'dm-0'"),
     MOUNT("rw", "'volatile_cache': false, 'write_through': 'dm-0'")},
    {"drive-health", "nvme0n1 had 2 media errors in its life", NULL, STANDBY, FACT_HOST,
     "{'health': {'drives': [{'name': 'nvme0n1', 'media_errors': 2}]}}",
     "{'health': {'drives': [{'name': 'nvme0n1', 'media_errors': 0, 'throttled_s': 0}],"
     "'kernel': {'text': '', 'us': 0}}}"},
    {"dcs-volume", "etcd keeps its data on /data", NULL, STANDBY, FACT_HOST,
     "{'dcs': {'shared_mount': '/data'}}", "{'dcs': {'program': 'etcd'}}"},
    {"systemd-unit", "patroni.service is stopped by an OOM kill", NULL, STANDBY, FACT_HOST,
     UNIT("OOMPolicy=continue\\n"), UNIT("")},
    {"agent-at-boot", "reboot: it is not enabled", NULL, CLIENT, FACT_HOST,
     "{'boot': {'starts': false, 'reason': 'it is not enabled'}}", "{'boot': {'starts': true}}"},
    {"slot-failover", "sync_replication_slots is off", .change = no_slot_sync},
    {"slot-failover", "wal_level is replica", .change = replica_level},
    {"slot-phantoms", "synchronized_standby_slots is empty", .change = phantoms},
    {"slot-copy", "no copy of the logical slot debezium", .change = no_slot_copy},
    {"untested-version", "PostgreSQL 20 is newer", .change = newer_server_by_url},
    {"topology-version", "the topology says 19", .change = outdated_topology},
    RESOURCE_EXAMPLES,
    {"create-privilege", "role app may not create a schema", .change = no_create_privilege},
    {"other-schema", "DROP SCHEMA ordeal_x CASCADE;", .change = other_schema},
    {"unreplicated", "fsync is off", .change = unreplicated},
    {"production-database", "shop is marked as production", .change = marked_production},
    {"production-node", "allows no run or fault", NULL, PRIMARY, FACT_GREETING,
     "{'policy': {'production': true, 'target': false}}",
     "{'policy': {'production': true, 'target': true}}"},
    {"host-list", "may connect to a standby", .change = host_list},
    {"hidden-catalogs", "may not use pg_roles", .change = hidden_catalogs},
    {"not-visible", "the hosts and their logs", .change = use_url},
};

static const struct audit_finding *try_example(const struct example *example, bool bad)
{
    make_healthy();
    if (example->change != NULL)
        example->change(bad);
    else
        answer(example->node, example->source, bad ? example->bad : example->near);
    return find(example->id, true);
}

START_TEST(a_healthy_cluster_has_no_findings)
{
    const struct audit_findings findings = audit_without_inactive_defects();

    ck_assert_msg(findings.count == 0, "%s", findings.items[0].text);
}
END_TEST

START_TEST(each_example_raises_its_rule_and_the_near_one_does_not)
{
    for (size_t i = 0; i < countof(examples); i++) {
        const struct audit_finding *found = try_example(&examples[i], true);

        ck_assert_msg(found != NULL, "%s is not raised", examples[i].id);
        ck_assert_msg(strstr(found->text, examples[i].says) != NULL, "%s", found->text);
        if (examples[i].change == NULL)
            ck_assert_str_eq(found->node, nodes[examples[i].node].name);
        found = try_example(&examples[i], false);
        ck_assert_msg(found == NULL, "%s is raised: %s", examples[i].id, found->text);
        ck_assert_ptr_null(find(examples[i].id, false));
    }
}
END_TEST

static bool has_example(const char *id)
{
    for (size_t i = 0; i < countof(examples); i++)
        if (strcmp(examples[i].id, id) == 0)
            return true;
    return false;
}

START_TEST(each_rule_has_an_example_and_its_texts)
{
    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++) {
            ck_assert_ptr_eq(audit_rule_find(rule->id), rule);
            ck_assert_msg(has_example(rule->id) || rule->need != NULL /* see needs.sh */ ||
                              *table == version_rules /* see test_version_rules.c */ ||
                              *table == member_rules /* see test_member_rules.c */,
                          "%s has no example", rule->id);
            ck_assert_msg(rule->when != NULL && rule->why != NULL && rule->fix != NULL, "%s",
                          rule->id);
        }
}
END_TEST

/* ---- what is not known ---- */

START_TEST(without_facts_nothing_is_fine)
{
    use_driver("patroni");
    facts = facts_new(arena, &ha);
    for (const struct audit_rule *const *table = audit_tables(); *table != NULL; table++)
        for (const struct audit_rule *rule = *table; rule->id != NULL; rule++) {
            use_url(rule->access == WITH_URL);
            if (rule->source != FACT_TOPOLOGY && (rule->applies == NULL || rule->applies(facts)))
                ck_assert_msg(find(rule->id, false) != NULL, "%s counts as fine", rule->id);
        }
}
END_TEST

START_TEST(a_missing_answer_hides_only_its_own_rules)
{
    answer(STANDBY, FACT_GREETING,
           "{'version': '0.0.1', 'certificate_days': null, 'policy': null}");
    spoil_if(true, &facts->nodes[STANDBY].facts[FACT_HOST]);
    set(STANDBY, "fsync", "off");
    ck_assert_str_eq(find("write-cache", false)->node, "n2");
    ck_assert_str_eq(find("write-cache", false)->text, "it went wrong");
    ck_assert_ptr_nonnull(find("agent-certificate-expiring", false));
    spoil_if(true, &facts->nodes[STANDBY].facts[FACT_REWIND]);
    ck_assert(find("rewind-login", false) != NULL && find("rewind-login", true) == NULL);
    ck_assert_ptr_nonnull(find("agent-version", true));
    ck_assert_ptr_nonnull(find("fsync", true));
}
END_TEST

START_TEST(parts_of_answers_can_be_unknown)
{
    static const char *const ids[] = {"write-cache",   "dcs-volume",  "schema",
                                      "agent-at-boot", "no-watchdog", "failover-slow",
                                      "clock-offset"};

    answer(PRIMARY, FACT_SERVER, "{'database_error': {'code': 'database', 'message': 'no'}}");
    answer(PRIMARY, FACT_HOST,
           "{'mounts': [{'point': '/', 'type': 'zfs', 'options': '', 'drives': [],"
           "'unknown': 'ZFS'}], 'dcs': null, 'boot': {'starts': null}}");
    ha.settings.watchdog_known = false;
    topology.endpoint.address = "proxy";
    facts->nodes[CLIENT].clock.offset_ns = 9 * NS_PER_SECOND;
    facts->nodes[CLIENT].clock.error_ns = 300 * NS_PER_MS;
    for (size_t i = 0; i < countof(ids); i++)
        ck_assert_msg(find(ids[i], false) != NULL && find(ids[i], true) == NULL, "%s", ids[i]);
    for (size_t i = 0; i < CLIENT; i++)
        nodes[i].roles = ROLE_DATABASE;
    ck_assert_ptr_nonnull(find("dcs-members", false));
    ck_assert_ptr_null(find("dcs-volume", false));
}
END_TEST

START_TEST(without_a_primary_the_standbys_show_the_roles)
{
    answer(STANDBY, FACT_SERVER, OWN("role", "off"));
    ck_assert_ptr_null(find("own-synchronous-commit", true));
    facts->state.primary_count = 0;
    ck_assert_ptr_nonnull(find("own-synchronous-commit", true));
}
END_TEST

/* Reports and certificates list the warnings of the preflight. */
START_TEST(a_newer_server_is_a_warning_of_each_run)
{
    outdated_topology(false);
    const struct audit_findings findings = audit_preflight(facts, FACT_SERVER);
    ck_assert_uint_eq(findings.count, 1);
    ck_assert_str_eq(findings.items[0].rule->id, "untested-version");
    ck_assert(!audit_refuses(&findings.items[0], false));
    ck_assert_uint_eq(audit_preflight(facts, FACT_GREETING).count, 0);
}
END_TEST

START_TEST(the_preflight_applies_only_its_own_rules)
{
    set(PRIMARY, "max_slot_wal_keep_size", "-1");
    set(PRIMARY, "data_checksums", "off");
    set(STANDBY, "fsync", "off");
    facts->nodes[OTHER_STANDBY].facts[FACT_SERVER] = fact_not_asked("it is down");
    const struct audit_findings findings = audit_preflight(facts, FACT_SERVER);
    ck_assert_uint_eq(findings.count, 2);
    ck_assert_str_eq(findings.items[0].rule->id, "data_checksums");
    ck_assert_str_eq(findings.items[1].rule->id, "fsync");
    weak_promise(true);
    ck_assert_uint_eq(audit_preflight(facts, FACT_TOPOLOGY).count, 0);
}
END_TEST

/* ---- order and fixes ---- */

START_TEST(the_worst_finding_comes_first)
{
    const char *ids = "";

    ca_expiring(true);
    restart_timeout(true);
    no_watchdog(true);
    set(STANDBY, "fsync", "off");
    answer(PRIMARY, FACT_REWIND, LOGINS("'error': 'no'"));
    const struct audit_findings findings = audit_without_inactive_defects();
    for (size_t i = 0; i < findings.count; i++)
        ids = arena_printf(arena, "%s %s", ids, findings.items[i].rule->id);
    ck_assert_str_eq(ids, " fsync restart-timeout rewind-login no-watchdog ca-expiring");
}
END_TEST

START_TEST(the_fix_fits_the_refusal_of_a_possible_primary)
{
    answer(PRIMARY, FACT_REWIND, "{'credential': 'none', 'hba_source': 'dcs'}");
    answer(PRIMARY, FACT_REWIND, LOGINS("'error': 'no pg_hba.conf entry'"));
    const char *fix = find("rewind-login", true)->fix;
    ck_assert_ptr_nonnull(
        strstr(fix, "`host postgres rw ADDRESS/32 md5` first in postgresql.pg_hba with"));
    ck_assert_ptr_nonnull(strstr(fix, "authentication.rewind.password"));
    answer(PRIMARY, FACT_REWIND, LOGINS("'error': 'password authentication failed'"));
    ck_assert_ptr_null(strstr(find("rewind-login", true)->fix, "pg_hba"));
    facts->state.members[STANDBY].never_promoted = true;
    facts->state.members[OTHER_STANDBY].running = false;
    ck_assert_ptr_null(find("rewind-login", true));
    ck_assert_str_eq(find("rewind-login", false)->text, "n3 is not a running member");
}
END_TEST

TEST_MAIN("audit", 20, setup, teardown, a_healthy_cluster_has_no_findings,
          each_example_raises_its_rule_and_the_near_one_does_not,
          each_rule_has_an_example_and_its_texts, without_facts_nothing_is_fine,
          a_missing_answer_hides_only_its_own_rules, parts_of_answers_can_be_unknown,
          a_newer_server_is_a_warning_of_each_run, without_a_primary_the_standbys_show_the_roles,
          the_preflight_applies_only_its_own_rules,

          the_worst_finding_comes_first, the_fix_fits_the_refusal_of_a_possible_primary)

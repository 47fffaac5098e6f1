/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "faults/allow_list.h"
#include "lib/base/file.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/discovery/describe/describe.h"
#include "orchestrator/discovery/describe/update.h"
#include "orchestrator/discovery/survey_state.h"
#include "orchestrator/patroni/patroni.h"
#include "tests/support/suite.h"
#include "topologies/file/topology_policy.h"

#define ETCD "'etcd3': {'hosts': ['10.0.0.1:2379', '10.0.0.2:2379']}"
#define API "'restapi': {'listen': '0.0.0.0:8008'}"

static struct arena *arena;
static struct found_cluster cluster;
static struct found_host *pg1, *pg2, *app;
static struct description description;

/* With single quotes for double ones. */
static const json_t *json_of(const char *text)
{
    char *copy = arena_strdup(arena, text);

    for (char *at = strchr(copy, '\''); at != NULL; at = strchr(at, '\''))
        *at = '"';
    json_t *json = json_loads(copy, 0, NULL);
    ck_assert_msg(json != NULL, "not JSON: %s", copy);
    return json_own(arena, json);
}

/* A probe's output, with bars for tabs. */
static void tell(struct found_host *host, const char *records)
{
    char *copy = arena_strdup(arena, records);

    for (char *at = strchr(copy, '|'); at != NULL; at = strchr(at, '|'))
        *at = '\t';
    probe_read(arena, copy, host);
}

static void tell_members(const char *records)
{
    tell(pg1, records);
    tell(pg2, records);
}

static struct found_host *add_host(const char *name, const char *address)
{
    struct found_host *host = arena_alloc(arena, sizeof *host);

    host->destination = arena_printf(arena, "deploy@%s", name);
    tell(host, arena_printf(arena, "host|%s.example.com|%s|/\naddress|127.0.1.1\naddress|%s\n",
                            name, name, address));
    cluster.hosts[cluster.count++] = host;
    return host;
}

static struct found_host *add_member(const char *name, const char *address)
{
    struct found_host *host = add_host(name, address);

    tell(host, "server|5433|/pg/data|/pg/data|/usr/pgsql-16/bin|16|postgres|"
               "/system.slice/system-postgresql.slice/postgresql@16-main.service\n"
               "volume|data|/pg|xfs|1\nvolume|wal|/pg|xfs|1\nprotected|/|9\n"
               "lookup|10.0.0.1|10.0.0.1|\nlookup|10.0.0.2|10.0.0.2|\n");
    host->server = host->servers.items;
    host->reported_address = address;
    host->settings = found_settings_read(arena, json_of("{'settings': {'listen_addresses': '*'}}"));
    return host;
}

static void use_patroni(const char *local, const char *dynamic)
{
    for (size_t i = 0; i < 2; i++)
        cluster.hosts[i]->manager = patroni_read_facts(
            arena,
            json_of(arena_printf(
                arena, "{'version': '4.0.4', 'config': {'scope': '_Shop/EU', 'name': 'm%zu', %s}}",
                i + 1, local)));
    cluster.manager_config = json_of(dynamic);
}

static void setup(void)
{
    arena = arena_new();
    cluster = (struct found_cluster){.site = {"/opt/ordeal", "/etc/ordeal", "/var/lib/ordeal"}};
    cluster.primary = pg1 = add_member("pg1", "10.0.0.1");
    pg2 = add_member("pg2", "10.0.0.2");
    app = add_host("app", "10.0.0.9");
    pg1->settings.primary = true;
    pg2->application_name = "pg2";
}

static void teardown(void)
{
    arena_free(arena);
}

/* Every description must load, and mark each of its guesses. */
static const struct topology *described(void)
{
    char path[] = "/tmp/ordeal-describe-XXXXXX";
    OWNED_FD int fd = mkstemp(path);
    struct yaml_errors errors = {.arena = arena};
    struct topology *topology = NULL;
    struct error err;
    size_t marks = 0;

    description = describe_cluster(arena, &cluster);
    ck_assert_int_gt(dprintf(fd, "%s", description.text), 0);
    enum status status = topology_load(arena, path, &topology, &errors, &err);
    unlink(path);
    ck_assert_msg(status == STATUS_OK, "%s", errors.count > 0 ? errors.texts[0] : err.message);
    for (const char *at = description.text; (at = strstr(at, "# guess: ")) != NULL; at++)
        marks++;
    ck_assert_uint_eq(marks, description.guesses.count);
    return topology;
}

static bool guessed(const char *words)
{
    return strstr(texts_join(arena, description.guesses, "\n"), words) != NULL;
}

static bool allows(const struct topology *topology, size_t node, const char *words)
{
    const json_t *list = topology_unlisted(arena, topology, &topology->nodes[node], NULL);

    return strstr(allow_list_lines(arena, list), words) != NULL;
}

START_TEST(describes_a_patroni_cluster)
{
    use_patroni(ETCD ", 'restapi': {'listen': '[::]:8018', 'authentication': {'username': 'op'}}",
                "{'synchronous_mode': true, 'synchronous_mode_strict': true}");
    tell_members("daemon|etcd\n");
    ck_assert_int_eq(described()->ha.rebuild_ms, 0);
    pg1->settings.data_bytes = INT64_C(2) << 40;
    const struct topology *topology = described();

    ck_assert_int_eq(topology->ha.rebuild_ms / 60000, 350);
    ck_assert_str_eq(topology->name, "shop-eu");
    ck_assert_str_eq(topology->ha.manager, "patroni");
    ck_assert_int_eq(topology->ha.api.port, 8018);
    ck_assert_str_eq(topology->ha.api.password_file, "/etc/ordeal/patroni.pass");
    ck_assert_str_eq(topology->promise.durability, "quorum");
    ck_assert_int_eq(topology->promise.failover_ms, 70000);
    ck_assert(guessed("promise.failover: Patroni's settings allow up to 44.5 s"));
    ck_assert_int_eq(topology->database.port, 5433);
    ck_assert_str_eq(topology->database.bin, "/usr/pgsql-16/bin");
    ck_assert_ptr_null(topology->database.start);
    ck_assert(topology->ssh.given);
    ck_assert_str_eq(topology->nodes[1].name, "pg2");
    ck_assert_str_eq(topology->nodes[1].application_name, "m2");
    ck_assert_str_eq(topology->nodes[1].ssh, "deploy@pg2");
    ck_assert_uint_eq(topology->nodes[1].roles, ROLE_DATABASE | ROLE_DCS);
    ck_assert_str_eq(topology->nodes[2].address, "10.0.0.9");
    ck_assert_ptr_null(topology->ha.dcs);
}
END_TEST

START_TEST(promises_what_the_settings_deliver)
{
    static const char *const cases[][4] = {
        /* Patroni's configuration, synchronous_standby_names, synchronous_commit, promise */
        {"{'synchronous_mode': 'quorum'}", "a", "on", "no-loss"},
        {"{'synchronous_mode_strict': true}", "a", "on", "local"},
        {"{'synchronous_mode': true}", "a", "remote_write", "local"},
        {NULL, "ANY 1 (pg1, pg2)", "remote_apply", "quorum"},
        {NULL, "*", "on", "local"},
        {NULL, "", "on", "local"},
        {NULL, "pg2", "off", "none"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        pg1->manager = pg2->manager = NULL;
        if (cases[i][0] != NULL)
            use_patroni(API, cases[i][0]);
        pg1->settings.synchronous_standby_names = cases[i][1];
        pg1->settings.synchronous_commit = cases[i][2];
        ck_assert_str_eq(described()->promise.durability, cases[i][3]);
    }
}
END_TEST

START_TEST(reads_tls_as_patronictl_does)
{
    use_patroni("'restapi': {'listen': ':8008', 'certfile': '/a.crt', 'keyfile': '/a.key',"
                " 'cafile': '/ca.crt', 'verify_client': 'required'}, 'ctl': {'certfile': '/c.pem'}",
                "{}");
    const struct topology_api *api = &described()->ha.api;

    ck_assert(api->tls && !guessed("ha: "));
    ck_assert_str_eq(api->ca, "/ca.crt");
    ck_assert_str_eq(api->key, "/c.pem");
    use_patroni("'restapi': {'listen': ':8008', 'certfile': '/a.crt'}", "{}");
    ck_assert_str_eq(described()->ha.api.ca, "/a.crt");
    ck_assert(guessed("self-signed"));
    use_patroni("'restapi': {'listen': ':8008', 'certfile': 'a.crt'}", "{}");
    ck_assert(described()->ha.api.tls && guessed("relative paths"));
}
END_TEST

START_TEST(lists_a_dcs_outside_the_nodes_by_address)
{
    use_patroni(API ", 'etcd': {'url': 'https://u:[removed]@etcd.internal:4001/'}", "{}");
    tell_members("lookup|etcd.internal|10.0.5.1|\n");
    tell(app, "daemon|etcd\n");
    const struct topology *topology = described();

    ck_assert_str_eq(topology->ha.dcs[0], "10.0.5.1");
    ck_assert_int_eq(topology->ha.dcs_port, 4001);
    ck_assert_ptr_null(topology_first(topology, ROLE_DCS));
    use_patroni(API ", 'consul': {'host': '127.0.0.1'}", "{}");
    tell_members("lookup|127.0.0.1|127.0.0.1|\n");
    ck_assert_int_eq(described()->ha.dcs_port, 8500);
    ck_assert(guessed("behind 127.0.0.1 are unknown"));
}
END_TEST

START_TEST(observes_a_cluster_without_patroni)
{
    pg1->settings.synchronous_standby_names = "ANY 1 (one, pg2)";
    const struct topology *topology = described();

    ck_assert_str_eq(topology->ha.manager, "observe");
    ck_assert(guessed("no HA manager was found"));
    ck_assert_str_eq(topology->database.stop[2], "postgresql@16-main.service");
    ck_assert_str_eq(topology->nodes[0].application_name, "one");
    ck_assert_uint_eq(topology->endpoint.count, 2);
}
END_TEST

START_TEST(marks_standbys_with_the_same_name)
{
    pg1->application_name = pg2->application_name = "16/main";
    ck_assert_str_eq(described()->nodes[1].application_name, "pg2");
    ck_assert(guessed("several standbys are called 16/main"));
}
END_TEST

START_TEST(chooses_addresses_that_the_members_use)
{
    tell(pg1, "address|10.0.0.100\nlookup|10.0.0.2|10.0.0.2|10.0.0.1\n");
    pg1->reported_address = "10.0.0.100";
    app->addresses = (struct texts){0};
    tell(app, "address|172.17.0.1\naddress|10.0.0.9\n");
    const struct topology *topology = described();

    ck_assert_str_eq(topology->nodes[0].address, "10.0.0.1");
    ck_assert_str_eq(topology->nodes[2].address, "10.0.0.9");
    ck_assert(guessed("pg1.address") && guessed("app.address"));
    tell(app, "lookup|10.0.0.2|10.0.0.2|172.17.0.1\n");
    pg2->settings.listen_addresses = "localhost";
    ck_assert_str_eq(described()->nodes[2].address, "172.17.0.1");
    ck_assert(!guessed("app.address") && guessed("pg2.address: listen_addresses"));
}
END_TEST

START_TEST(gives_every_node_a_name_of_its_own)
{
    pg2->destination = "10.0.0.2";
    ck_assert_str_eq(described()->nodes[1].name, "pg2");
    pg1->hostname = pg2->hostname = "localhost.localdomain";
    ck_assert_str_eq(described()->nodes[1].name, "host-10-0-0-2");
}
END_TEST

START_TEST(reads_the_interval_of_a_server_that_is_down_behind_the_endpoints_address)
{
    cluster.endpoint_host = "app";
    cluster.endpoint_port = 5000;
    tell(app, "lookup|app|10.0.0.9|\ndaemon|haproxy\n"
              "haproxy|listen r\nhaproxy|bind 10.0.0.8:5000\nhaproxy|server a x check inter 20s\n"
              "haproxy|listen w\nhaproxy|bind 10.0.0.9:5000\n"
              "haproxy|server a x check inter 3s downinter 5s\n");
    const struct topology *topology = described();

    ck_assert_int_eq(topology->endpoint.check_interval_ms, 5000);
    ck_assert_int_eq(topology->endpoint.fast_interval_ms, 3000);
}
END_TEST

START_TEST(reads_the_checks_of_the_endpoints_backend)
{
    cluster.endpoint_host = "app";
    cluster.endpoint_port = 5000;
    tell(app, "lookup|app|127.0.1.1|\ndaemon|haproxy\nhaproxy|defaults \n"
              "haproxy|default-server inter 9s rise 4\n"
              "haproxy|listen replicas\nhaproxy|bind *:50001\nhaproxy|server a x check inter 20s\n"
              "haproxy|frontend in\nhaproxy|bind :::80,*:5000\nhaproxy|default_backend primary\n"
              "haproxy|backend primary\nhaproxy|default-server|inter 1500 fastinter 500ms\n"
              "haproxy|server a x check\nhaproxy|server b x inter 60s\n");
    const struct topology *topology = described();

    ck_assert_str_eq(topology->endpoint.address, "10.0.0.9");
    ck_assert_int_eq(topology->endpoint.check_interval_ms, 1500);
    ck_assert_int_eq(topology->endpoint.fast_interval_ms, 500);
    ck_assert_int_eq(topology->endpoint.rise, 4);
    ck_assert_uint_eq(topology->nodes[2].roles, ROLE_CLIENT | ROLE_PROXY);
    ck_assert(guessed("nothing listens on port 5000 of app"));
    cluster.endpoint_host = "db.internal";
    ck_assert_str_eq(described()->endpoint.address, "db.internal");
    ck_assert(guessed("app could not resolve db.internal"));
}
END_TEST

START_TEST(offers_only_volumes_that_faults_may_harm)
{
    tell(pg1, "volume|wal|/wal|ext4|2\ndisk|wal|nvme1n1|Fast SSD|E1\n");
    tell(pg2, "volume|wal|/share|nfs4|2\nprotected|/var/lib/ordeal|1\n");
    const struct topology *topology = described();

    ck_assert_uint_eq(topology->nodes[0].volume_count, 2);
    ck_assert_str_eq(topology->nodes[0].volumes[1].path, "/wal");
    ck_assert_ptr_nonnull(strstr(description.text, "disk nvme1n1: Fast SSD, firmware E1\n"));
    ck_assert_uint_eq(topology->nodes[1].volume_count, 0);
}
END_TEST

START_TEST(comments_out_an_archive_that_cannot_work)
{
    pg1->settings.archive_command = "AWS_SECRET_ACCESS_KEY=hidden wal-g";
    tell_members("archiver|wal-g|/bin/wal-g|/etc/w.yaml||\nrepository|/repo\npath|/repo|network\n");
    ck_assert(described()->archive.tool == NULL && guessed("app, which lacks /usr/pgsql-16/bin"));
    ck_assert_str_eq(described()->archive.listed_tool, "wal-g");
    tell(app, "path|/usr/pgsql-16/bin/postgres|1\npath|/bin/wal-g|2\npath|/etc/w.yaml|3\n");
    ck_assert(described()->archive.tool == NULL && guessed("shared with app"));
    tell(app, "path|/repo|network\n");
    ck_assert_str_eq(described()->archive.files, "/repo");
    tell(pg1, "obstacle|environment\n");
    ck_assert(described()->archive.tool == NULL && guessed("environment"));
    ck_assert_ptr_nonnull(strstr(description.text, "\n#   config: /etc/w.yaml\n"));
    ck_assert_ptr_null(strstr(description.text, "hidden"));
}
END_TEST

START_TEST(text_from_the_cluster_stays_text)
{
    static const char odd[] = "/a b: \"c\" #d\\\n- é}";

    pg1->servers.items[0].data = pg1->data.mount_point = odd;
    pg1->settings.synchronous_standby_names = "\nkind: lab\r\xc2\x85kind: lab (";
    pg2->application_name = "no";
    cluster.ssh = (struct topology_ssh){.jump = "[::1]:22", .port = 2222};
    const struct topology *topology = described();

    ck_assert_str_eq(topology->database.data, odd);
    ck_assert_str_eq(topology->nodes[0].volumes[0].path, odd);
    ck_assert_str_eq(topology->kind, "external");
    ck_assert_ptr_nonnull(strstr(description.text, "application-name: \"no\"\n"));
    ck_assert_str_eq(topology->ssh.jump, "[::1]:22");
}
END_TEST

static const char *candidates(const char *first, const char *name, const char *host)
{
    const struct peer peer = {.name = name, .host = host, .reporter = pg1};

    pg1->destination = first;
    struct texts list = survey_candidates(arena, pg1, &peer);
    return texts_join(arena, list, " ");
}

START_TEST(derives_logins_from_the_first)
{
    tell(pg1, "lookup|10.0.0.2|10.0.0.2||pg2.lan\nlookup|pg2.lan|10.0.0.2|\n");
    ck_assert_str_eq(candidates("u@pg1.example.com:2222", "m2", "10.0.0.2"),
                     "u@pg2.example.com:2222 u@pg2.lan:2222 u@10.0.0.2:2222 "
                     "u@m2.example.com:2222 u@m2:2222");
    ck_assert_str_eq(candidates("10.0.0.1", "-oProxyCommand=x", "pg2.lan"), "10.0.0.2 pg2.lan");
    use_patroni(API, "{}");
    ck_assert_str_eq(candidates("m1", "m2", "10.0.0.2"), "m2 pg2 pg2.lan 10.0.0.2");
}
END_TEST

START_TEST(only_a_slot_without_an_owner_is_unused)
{
    use_patroni(API, "{'slots': {'dr': null}, 'ignore_slots': [{'name': 'barman'}]}");
    pg1->settings.idle_slots = texts_words(arena, "dr barman m1 m2 m3", " ");
    described();
    ck_assert(guessed("unused replication slots (m3)"));
}
END_TEST

START_TEST(a_command_that_does_nothing_is_no_archive)
{
    static const char *const commands[] = {"true; cp %p /a", "/bin/true", " cd  . ", "exit 0;",
                                           "true %p # wal-g wal-push %p"};

    for (size_t i = 0; i < countof(commands); i++) {
        pg1->settings = found_settings_read(
            arena, json_of(arena_printf(
                       arena, "{'settings': {'archive_mode': 'on', 'archive_command': '%s'}}",
                       commands[i])));
        described();
        ck_assert_int_eq(guessed("archive: "), i == 0);
    }
}
END_TEST

START_TEST(each_member_uses_its_own_certificate)
{
    for (size_t i = 0; i < 2; i++)
        cluster.hosts[i]->manager = patroni_read_facts(
            arena, json_of(arena_printf(arena,
                                        "{'config': {'restapi': {'certfile': '/pg%zu.pem', "
                                        "'cacert': '/ca.crt', 'verify_client': 'required'}}}",
                                        i + 1)));
    const struct topology *topology = described();

    ck_assert(!guessed("ha: "));
    ck_assert(allows(topology, 0, "/pg1.pem") && !allows(topology, 0, "/pg2.pem"));
    ck_assert(allows(topology, 1, "/pg2.pem") && !allows(topology, 1, "/pg1.pem"));
    ck_assert(allows(topology, 1, "/ca.crt"));
}
END_TEST

START_TEST(allows_for_a_virtual_ip_to_move)
{
    use_patroni(API, "{}");
    cluster.endpoint_host = "vip";
    cluster.endpoint_port = 6432;
    tell(app, "lookup|vip|10.0.0.100|\n");
    ck_assert_int_eq(described()->endpoint.check_interval_ms, 10000);
    tell(pg1, "address|10.0.0.100\ndaemon|pgbouncer\nlistener|6432\n");
    ck_assert_int_eq(described()->endpoint.check_interval_ms, 3000);
    ck_assert(described()->endpoint.rise == 1 && !guessed("endpoint"));
    tell(pg1,
         "haproxy|listen p\nhaproxy|bind 10.0.0.100:6432\nhaproxy|server a x check inter 4s\n");
    ck_assert_int_eq(described()->endpoint.check_interval_ms, 4000);
}
END_TEST

START_TEST(a_virtual_ip_is_not_a_nodes_own)
{
    cluster.endpoint_host = "vip";
    cluster.endpoint_port = 5000;
    app->destination = "deploy@vip";
    tell(app, "address|10.0.0.100\nadded|10.0.0.100\nlookup|vip|10.0.0.100|\nlookup|10.0.0.1|10.0."
              "0.1|10.0.0.100\n");
    const struct topology_node *node = &described()->nodes[2];

    ck_assert_str_eq(node->address, "10.0.0.9");
    ck_assert_str_eq(node->ssh, "deploy@10.0.0.9");
    ck_assert_str_eq(node->name, "app");
}
END_TEST

START_TEST(names_the_servers_behind_an_agent_or_proxy)
{
    static const char *const sections[] = {API ", 'consul': {}",
                                           API ", 'consul': {'host': '10.0.0.1:8500'}",
                                           API ", 'etcd3': {'host': '127.0.0.1:23790'}"};

    tell_members("lookup|127.0.0.1|127.0.0.1|\nlookup|dcs|10.0.5.1|\ndcs-server|10.0.0.2:8300\ndcs-"
                 "server|dcs:8300\n");
    for (size_t i = 0; i < countof(sections); i++) {
        use_patroni(sections[i], "{}");
        const struct topology *topology = described();

        ck_assert_ptr_eq(topology_first(topology, ROLE_DCS), &topology->nodes[1]);
        ck_assert(topology_dcs_hosts(topology) == 1 && !guessed("ha.dcs"));
        ck_assert_str_eq(topology->ha.dcs[0], "10.0.5.1");
    }
}
END_TEST

START_TEST(an_archiver_under_envdir_needs_no_file)
{
    tell_members("archiver|wal-g|/wal-g|||\nprefix|/envdir|/my env\nneeded|/my env\n");
    tell(app, "path|/usr/pgsql-16/bin/postgres|1\npath|/wal-g|2\n");
    ck_assert(described()->archive.tool == NULL && guessed("lacks /my env"));
    tell(app, "path|/my env|3\n");
    const struct topology *topology = described();

    ck_assert(allows(topology, 0, "[\"/envdir\", \"/my env\", \"/wal-g\", \"backup-push\""));
    ck_assert(allows(topology, 2, "\"/envdir '/my env' /wal-g wal-fetch "));
    ck_assert(!allows(topology, 2, "--config") && !guessed("archive"));
}
END_TEST

START_TEST(does_not_mix_names_of_hosts_and_members)
{
    use_patroni(API, "{}");
    pg2->destination = "deploy@m2";
    ck_assert_str_eq(described()->nodes[1].name, "pg2");
    pg1->destination = "deploy@m1";
    ck_assert_str_eq(described()->nodes[1].name, "m2");
}
END_TEST

START_TEST(marks_a_member_named_after_its_container)
{
    use_patroni(API, "{}");
    struct found_manager manager = *pg2->manager;
    struct found_server server = *pg2->server;

    manager.name = "3f9c0a1be27d";
    server.container_data = "/inside";
    pg2->manager = &manager;
    pg1->server = pg2->server = &server;
    described();
    ck_assert(guessed("pg2.application-name: this looks like the container's id"));
    ck_assert(!guessed("pg1.application-name"));
}
END_TEST

START_TEST(names_the_variable_that_replaces_wal_e)
{
    pg1->settings.archive_command = "wal-e wal-push %p";
    tell_members("obstacle|wal-e\n");
    ck_assert(described()->archive.tool == NULL && guessed("WAL-E") && guessed("USE_WALG=true"));
}
END_TEST

/* ---- init --update ---- */

#define HEAD                                                                                       \
    "schema: ordeal/topology-1\nname: shop\ncontrol: { ca: a, certificate: b, key: c }\n"          \
    "database: { version: 16, port: 5433, data: /pg/data, superuser: { user: me }, workload: { "   \
    "user: w } }\n"
#define FLOW_NODES                                                                                 \
    "{ name: pg1, address: 10.0.0.1, roles: database }, "                                          \
    "{ name: pg2, address: 10.0.0.2, roles: database }, "                                          \
    "{ name: app, address: 10.0.0.9, roles: client }"
#define NODES(dash)                                                                                \
    dash "{ name: pg1, address: 10.0.0.1, roles: database }\n" dash                                \
         "{ name: pg2, address: 10.0.0.2, roles: database }\n" dash                                \
         "{ name: app, address: 10.0.0.9, roles: client }"

static struct update_result result;
static struct error refusal;
static char after[16384];

static void gain_member(const char *name, const char *address)
{
    cluster.count--; /* clients come last */
    add_member(name, address)->application_name = name;
    cluster.hosts[cluster.count++] = app;
}

static void gain_archive(void)
{
    for (size_t i = 0; i < cluster.count; i++)
        tell(cluster.hosts[i], "archiver|wal-g|/wal-g|/w.yaml||\npath|/wal-g|2\npath|/w.yaml|3\n"
                               "path|/usr/pgsql-16/bin/postgres|1\n");
}

static const char *replaced(const char *text, const char *from, const char *to)
{
    const char *at = strstr(text, from);

    if (at == NULL)
        return text;
    return arena_printf(arena, "%.*s%s%s", (int) (at - text), text, to,
                        replaced(at + strlen(from), from, to));
}

/*
 * Updates a file with this text through a link, and leaves its new text in `after`. Returns NULL if
 * that was refused. In any case, the file keeps its mode and every byte, and nothing else is left.
 */
static const struct topology *updated(const char *text)
{
    char folder[] = "/tmp/ordeal-update-XXXXXX";
    struct yaml_errors errors = {.arena = arena};
    struct topology *topology = NULL;
    struct stat info;

    ck_assert_ptr_nonnull(mkdtemp(folder));
    const char *file = arena_printf(arena, "%s/file", folder),
               *link = arena_printf(arena, "%s/link", folder),
               *found = arena_printf(arena, "%s/found", folder), *kept = text;
    description = describe_cluster(arena, &cluster);
    ck_assert(json_write_text(file, text, NULL) == STATUS_OK && chmod(file, 0660) == 0 &&
              symlink("file", link) == 0 &&
              json_write_text(found, description.text, NULL) == STATUS_OK);
    enum status status = update_topology(arena, link, found, &description, &result, &refusal);

    ck_assert_int_gt(file_read_text(file, after, sizeof after), 0);
    for (const char *at = after; *at != '\0'; at++)
        kept += *at == *kept;
    ck_assert_str_eq(kept, "");
    ck_assert(strcmp(after, text) == 0 || (status == STATUS_OK && result.added.count > 0));
    ck_assert_msg(topology_load(arena, file, &topology, &errors, NULL) == STATUS_OK, "%s",
                  errors.texts[0]);
    ck_assert(stat(file, &info) == 0 && (info.st_mode & ALLPERMS) == 0660);
    ck_assert(unlink(file) == 0 && unlink(link) == 0 && unlink(found) == 0 && rmdir(folder) == 0);
    return status == STATUS_OK ? topology : NULL;
}

static const char *listed(const struct texts *list)
{
    return texts_join(arena, *list, "|");
}

START_TEST(update_adds_members_and_an_archive_once)
{
    use_patroni(API, "{}");
    const char *text = describe_cluster(arena, &cluster).text;

    ck_assert(updated(text) != NULL && result.added.count + result.differences.count == 0);
    text = replaced(text, "  failover: ", "  failover: 7s # agreed with the shop, not ");
    gain_member("pg3", "10.0.0.3");
    gain_member("pg4", "10.0.0.4");
    for (size_t i = 2; i < 4; i++) {
        struct found_manager *manager = arena_alloc(arena, sizeof *manager);

        *manager = *pg2->manager;
        manager->name = cluster.hosts[i]->application_name;
        cluster.hosts[i]->manager = manager;
    }
    gain_archive();
    const struct topology *topology = updated(text);

    ck_assert_str_eq(listed(&result.added), "node pg3 at 10.0.0.3|node pg4 at 10.0.0.4|"
                                            "pg3, pg4 in endpoint.hosts|archive");
    ck_assert_str_eq(listed(&result.differences), "");
    ck_assert_int_eq(topology->promise.failover_ms, 7000);
    ck_assert_str_eq(topology->archive.config, "/w.yaml");
    ck_assert_str_eq(topology_node(topology, "pg4")->volumes[0].path, "/pg");
    ck_assert_ptr_nonnull(strstr(after, "  hosts: [pg1, pg2, pg3, pg4]\n"));
    ck_assert(updated(arena_strdup(arena, after)) != NULL && result.added.count == 0);
}
END_TEST

START_TEST(update_lists_what_it_does_not_change)
{
    gain_archive();
    const char *text = describe_cluster(arena, &cluster).text;

    text = replaced(text, "volumes: { data: /pg }", "zone: a");
    text = replaced(text, "tool: wal-g", "tool: wal-g\n  list-only: yes");
    text = replaced(text, "hosts: [pg1, pg2]", "hosts: [first]");
    text = replaced(text, "- name: pg1\n    address: 10.0.0.1", "- name: first\n    address: one");
    pg1->servers.items[0].version = 17;
    cluster.hosts[1] = app;
    cluster.count = 2;
    gain_member("pg3", "10.0.0.3");
    gain_archive();
    ck_assert_uint_eq(updated(text)->node_count, 4);
    ck_assert_str_eq(listed(&result.added), "node pg3 at 10.0.0.3");
    ck_assert_str_eq(listed(&result.differences),
                     "first.address: the file has one; found 10.0.0.1|"
                     "first.volumes: the file has none; found data=/pg|"
                     "pg3.zone: not detected; add it|"
                     "pg2: not found; remove it if it has left the cluster|"
                     "endpoint.hosts: does not list pg3|"
                     "database.version: the file has 16; found 17|"
                     "archive.list-only: the file has yes; found none");
}
END_TEST

START_TEST(update_follows_the_layout_of_the_file)
{
    const char *usual = describe_cluster(arena, &cluster).text;
    const char *texts[] = {
        replaced(usual, "\n", "\r\n"),
        arena_printf(arena, "\xef\xbb\xbf%s", usual),
        replaced(usual, "\n", "\n   "),
        HEAD "nodes:\n" NODES("- "),
        "---\n" HEAD "nodes: # all\n\n# ours\n\t\n" NODES("      - ") "\n...\n",
        "\xef\xbb\xbfnodes:\n" NODES("  -   ") "\n# - { name: old }\n\n# the rest\n" HEAD,
        HEAD
        "endpoint:\n  hosts:\n  - pg1\n  - 'pg2' # last\n\"nodes\":\n" NODES(" - ") "\nx-a: 1\n",
        HEAD "endpoint: {hosts: [\"pg1\",\n  \"pg2\",]}\nnodes:\n" NODES("  - ") "\n---\n",
    };

    gain_member("pg3", "10.0.0.3");
    gain_archive();
    for (size_t i = 0; i < countof(texts); i++) {
        const struct topology *topology = updated(texts[i]);

        ck_assert_msg(topology != NULL, "%zu: %s %s", i, refusal.message, refusal.detail);
        ck_assert_str_eq(topology->nodes[3].ssh, "deploy@pg3");
        ck_assert_uint_eq(topology->endpoint.count, 3);
        ck_assert_str_eq(topology->archive.tool, "wal-g");
        ck_assert(strchr(i == 0 ? replaced(after, "\r\n", "") : after, i == 0 ? '\n' : '\r') ==
                  NULL);
    }
}
END_TEST

START_TEST(update_refuses_a_layout_that_cannot_take_lines)
{
    const char *in_brackets = HEAD "nodes: [\n  " FLOW_NODES "\n]\n";
    const char *in_braces = "{" HEAD "nodes: [" FLOW_NODES "]}";

    gain_archive();
    ck_assert_str_eq(updated(in_brackets)->archive.tool, "wal-g");
    ck_assert_ptr_null(updated(replaced(in_braces, "\n", ",\n")));
    ck_assert_ptr_nonnull(strstr(refusal.message, "would not load"));
    gain_member("pg3", "10.0.0.3");
    ck_assert_ptr_null(updated(in_brackets));
    ck_assert_ptr_nonnull(strstr(refusal.hint, "/found: node pg3 at 10.0.0.3"));
    ck_assert_ptr_null(updated(replaced(HEAD "nodes:\n" NODES("- "), "\n", "\r")));
    ck_assert_ptr_nonnull(strstr(refusal.message, "LF or CRLF"));
}
END_TEST

START_TEST(update_adds_an_incomplete_archive_as_a_comment)
{
    gain_archive();
    ck_assert(updated(HEAD "archive:\nnodes:\n" NODES("- ")) != NULL && result.added.count == 0);
    tell(pg1, "obstacle|environment\n");
    ck_assert_ptr_null(updated(HEAD "nodes:\n" NODES("- "))->archive.tool);
    ck_assert_ptr_nonnull(strstr(after, "\n#   config: /w.yaml"));
    ck_assert(updated(arena_strdup(arena, after)) != NULL && result.added.count == 0);
    ck_assert_ptr_nonnull(strstr(listed(&result.guesses), "archive: commented out, because"));
}
END_TEST

TEST_MAIN("describe", 10, setup, teardown, describes_a_patroni_cluster,
          does_not_mix_names_of_hosts_and_members, marks_a_member_named_after_its_container,
          names_the_variable_that_replaces_wal_e, promises_what_the_settings_deliver,
          reads_tls_as_patronictl_does, lists_a_dcs_outside_the_nodes_by_address,
          observes_a_cluster_without_patroni, marks_standbys_with_the_same_name,
          chooses_addresses_that_the_members_use, gives_every_node_a_name_of_its_own,
          reads_the_interval_of_a_server_that_is_down_behind_the_endpoints_address,
          reads_the_checks_of_the_endpoints_backend, offers_only_volumes_that_faults_may_harm,
          comments_out_an_archive_that_cannot_work, text_from_the_cluster_stays_text,
          derives_logins_from_the_first, only_a_slot_without_an_owner_is_unused,
          a_command_that_does_nothing_is_no_archive, each_member_uses_its_own_certificate,
          allows_for_a_virtual_ip_to_move, a_virtual_ip_is_not_a_nodes_own,
          names_the_servers_behind_an_agent_or_proxy, an_archiver_under_envdir_needs_no_file,
          update_adds_members_and_an_archive_once, update_lists_what_it_does_not_change,
          update_follows_the_layout_of_the_file, update_refuses_a_layout_that_cannot_take_lines,
          update_adds_an_incomplete_archive_as_a_comment)

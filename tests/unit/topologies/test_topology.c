/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <check.h>
#include <stdarg.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "topologies/topology.h"

#define HOSTS "hosts: [n1, n2], routing: manager"
#define NAME_63 "a23456789b123456789c123456789d123456789e123456789f123456789g123"

static struct arena *arena;
static struct yaml_errors errors;
static char path[64];

static const char *const whole =
    "schema: ordeal/topology-1\n"
    "name: demo\n"
    "promise: { durability: quorum, failover: 30s }\n"
    "ha: { manager: manual, fence: control, management-network: yes, detect: 750ms, promote: safe "
    "}\n"
    "control: { network-namespace: /proc/1/ns/net, ca: pki/ca.crt, certificate: /p/o.crt, key: "
    "/p/o.key }\n"
    "database:\n"
    "  version: 15\n"
    "  data: /var/lib/postgresql/15/main\n"
    "  service: { start: [pg_ctlcluster, \"15\", main, start], stop: [pg_ctlcluster, \"15\", main, "
    "stop] }\n"
    "  superuser: { user: admin, password-file: /etc/admin.pass }\n"
    "  workload: { user: load, password-file: /etc/load.pass, database: ordeal }\n"
    "  replication: { user: repl, password-file: /etc/repl.pass }\n"
    "endpoint: { hosts: [n1, n2], routing: manager }\n"
    "power: { off: [prog, off, \"{node}\"], on: [prog, on, \"{node}\"] }\n"
    "nodes:\n"
    "  - { name: n1, address: 10.77.0.1, zone: a, roles: [database], cgroup: demo/n1, volumes: { "
    "data: /var/lib/postgresql } }\n"
    "  - { name: n2, address: 10.77.0.2, zone: b, roles: [database], agent-port: 9999 }\n"
    "  - { name: c1, address: 10.77.0.11, zone: a, roles: client }\n"
    "  - { name: p1, address: 10.77.0.12, roles: [power] }\n";

static void setup(void)
{
    arena = arena_new();
    errors = (struct yaml_errors){.arena = arena};
    snprintf(path, sizeof path, "/tmp/ordeal-test-topology-%d.yaml", (int) getpid());
}

static void teardown(void)
{
    unlink(path);
    arena_free(arena);
}

static struct topology *load(const char *text)
{
    struct topology *topology = NULL;
    struct error err = {0};
    FILE *file = fopen(path, "w");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    fclose(file);
    enum status status = topology_load(arena, path, &topology, &errors, &err);
    ck_assert_int_eq(status, errors.count == 0 ? STATUS_OK : STATUS_INVALID);
    return topology;
}

/* The whole file with one text replaced by another. */
static const char *changed(const char *from, const char *to)
{
    const char *at = strstr(whole, from);

    ck_assert_msg(at != NULL, "not in the sample: %s", from);
    return arena_printf(arena, "%.*s%s%s", (int) (at - whole), whole, to, at + strlen(from));
}

static bool complained(const char *text)
{
    for (size_t i = 0; i < errors.count; i++)
        if (strstr(errors.texts[i], text) != NULL)
            return true;
    return false;
}

START_TEST(reads_everything)
{
    struct topology *topology = load(whole);

    ck_assert_msg(topology != NULL, "%s", errors.count > 0 ? errors.texts[0] : "");
    ck_assert_str_eq(topology->name, "demo");
    ck_assert_str_eq(topology->kind, "external");
    ck_assert_str_eq(topology->promise.durability, "quorum");
    ck_assert_int_eq(topology->promise.failover_ms, 30000);
    ck_assert_str_eq(topology->ha.manager, "manual");
    ck_assert_str_eq(topology->ha.fence, "control");
    ck_assert(topology->ha.management_network);
    ck_assert(!topology->ha.allow_loss);
    ck_assert_int_eq(topology->ha.detect_ms, 750);
    ck_assert_str_eq(topology->control.ca, "/tmp/pki/ca.crt");
    ck_assert_str_eq(topology->control.key, "/p/o.key");
    ck_assert_int_eq(topology->database.port, 5432);
    ck_assert_str_eq(topology->database.bin, "/usr/lib/postgresql/15/bin");
    ck_assert_str_eq(topology->database.start[1], "15");
    ck_assert_str_eq(topology->database.workload.database, "ordeal");
    ck_assert_str_eq(topology->database.replication_user, "repl");
    ck_assert_uint_eq(topology->endpoint.count, 2);
    ck_assert(topology->endpoint.managed);
    ck_assert_ptr_eq(topology->endpoint.hosts[1], topology_node(topology, "n2"));
    ck_assert_str_eq(topology->power.off[2], "{node}");
    ck_assert_ptr_null(topology->power.cut);
    ck_assert_uint_eq(topology->node_count, 4);
    const struct topology_node *node = topology_node(topology, "n1");
    ck_assert_uint_eq(node->roles, ROLE_DATABASE);
    ck_assert_int_eq(node->agent_port, 7432);
    ck_assert_str_eq(node->volumes[0].path, "/var/lib/postgresql");
    ck_assert_int_eq(topology_node(topology, "n2")->agent_port, 9999);
    ck_assert_ptr_eq(topology_first(topology, ROLE_CLIENT), topology_node(topology, "c1"));
    ck_assert_ptr_null(topology_first(topology, ROLE_ARCHIVE));
    ck_assert_ptr_null(topology_node(topology, "n9"));
}
END_TEST

START_TEST(endpoint_defaults_to_every_database_node)
{
    struct topology *topology =
        load(changed("endpoint: { hosts: [n1, n2], routing: manager }", ""));

    ck_assert_uint_eq(topology->endpoint.count, 2);
    ck_assert(!topology->endpoint.managed);
}
END_TEST

static struct topology *must_load(const char *text)
{
    struct topology *topology = load(text);

    ck_assert_msg(topology != NULL, "%s", errors.count > 0 ? errors.texts[0] : "");
    return topology;
}

static struct topology *with_patroni(const char *ha, const char *rest)
{
    return must_load(arena_printf(
        arena,
        "schema: ordeal/topology-1\n"
        "name: demo\n"
        "control: { ca: /p/ca.crt, certificate: /p/o.crt, key: /p/o.key }\n"
        "database: { version: 15, port: 5433, data: /data, superuser: { user: a }, workload: { "
        "user: w } }\n"
        "nodes:\n"
        "  - { name: PG_1.prod, address: pg-1.example.org, roles: [database, dcs] }\n"
        "  - { name: " NAME_63 ", address: \"fd00::2\", application-name: pg 2, roles: database }\n"
        "  - { name: lb, address: lb, roles: [proxy, client] }\n"
        "ha: { manager: patroni%s }\n"
        "%s\n",
        ha, rest));
}

START_TEST(patroni_needs_no_further_key)
{
    const struct topology *topology = with_patroni("", "");

    ck_assert_int_eq(topology->ha.api.port, 8008);
    ck_assert(!topology->ha.api.tls && topology->ha.api.user == NULL);
    ck_assert(topology->ha.dcs == NULL && topology->ha.dcs_port == 2379);
    ck_assert(topology->endpoint.address == NULL && topology->endpoint.count == 2);
    ck_assert(topology->logs.postgresql == NULL && topology->logs.patroni == NULL);
    ck_assert_int_eq(must_load(whole)->ha.api.port, 0);
}
END_TEST

START_TEST(reads_how_patroni_and_its_dcs_are_reached)
{
    const struct topology *topology =
        with_patroni(", port: 8443, ca: /ca, certificate: /crt, key: /key, user: u, "
                     "password-file: /pass, dcs: [etcd-1, 10.0.0.7], dcs-port: 8500",
                     "");
    const struct topology_api *api = &topology->ha.api;

    ck_assert_int_eq(api->port, 8443);
    ck_assert_str_eq(arena_printf(arena, "%s %s %s %s %s", api->ca, api->certificate, api->key,
                                  api->user, api->password_file),
                     "/ca /crt /key u /pass");
    ck_assert_str_eq(topology->ha.dcs[0], "etcd-1");
    ck_assert_str_eq(topology->ha.dcs[1], "10.0.0.7");
    ck_assert_ptr_null(topology->ha.dcs[2]);
    ck_assert_int_eq(topology->ha.dcs_port, 8500);
    ck_assert(with_patroni(", tls: yes", "")->ha.api.tls);
    ck_assert(with_patroni(", ca: /ca", "")->ha.api.tls);
    ck_assert(with_patroni(", certificate: /crt, key: /key", "")->ha.api.tls);
}
END_TEST

START_TEST(an_endpoint_address_keeps_every_database_node_in_view)
{
    const struct topology *topology =
        with_patroni("", "endpoint: { address: db.example.org, port: 5000, check-interval: 3s, "
                         "fast-interval: 1s, rise: 4 }");

    ck_assert_str_eq(topology->endpoint.address, "db.example.org");
    ck_assert(topology->endpoint.port == 5000 && topology->endpoint.rise == 4);
    ck_assert(topology->endpoint.check_interval_ms == 3000 &&
              topology->endpoint.fast_interval_ms == 1000);
    ck_assert(topology->endpoint.count == 2 && !topology->endpoint.managed);
    /* the database's port, and HAProxy's defaults */
    topology = with_patroni("", "endpoint: { address: 10.0.0.100, check-interval: 3s }");
    ck_assert(topology->endpoint.port == 5433 && topology->endpoint.rise == 2);
    ck_assert_int_eq(topology->endpoint.fast_interval_ms, 3000);
}
END_TEST

START_TEST(reads_names_roles_logs_and_no_loss)
{
    const struct topology *topology =
        with_patroni("", "promise: { durability: no-loss }\n"
                         "logs: { postgresql: /var/log/pg/*.log, patroni: \"journal:patroni\" }");
    OWNED_JSON json_t *roles = topology_role_names(topology->nodes[2].roles);

    ck_assert_str_eq(topology->promise.durability, "no-loss");
    ck_assert_str_eq(topology->logs.postgresql, "/var/log/pg/*.log");
    ck_assert_str_eq(topology->logs.patroni, "journal:patroni");
    ck_assert_str_eq(topology->nodes[0].address, "pg-1.example.org");
    ck_assert_uint_eq(topology->nodes[0].roles, ROLE_DATABASE | ROLE_DCS);
    ck_assert_ptr_eq(topology_member(topology, "pg_1.PROD"), &topology->nodes[0]);
    ck_assert_ptr_eq(topology_member(topology, "pg 2"), topology_node(topology, NAME_63));
    ck_assert_ptr_null(topology_member(topology, NAME_63));
    ck_assert_ptr_eq(topology_first(topology, ROLE_PROXY), &topology->nodes[2]);
    ck_assert_uint_eq(json_array_size(roles), 2);
    ck_assert_str_eq(json_string_value(json_array_get(roles, 1)), "proxy");
}
END_TEST

#define START "start: [pg_ctlcluster, \"15\", main, start]"

START_TEST(a_dcs_host_that_is_a_node_gets_the_role)
{
    const struct topology *topology =
        must_load(changed("promote: safe", "dcs: [10.77.0.2, 10.77.0.20]"));

    ck_assert_uint_eq(topology->nodes[1].roles, ROLE_DATABASE | ROLE_DCS);
    ck_assert_uint_eq(topology_dcs_hosts(topology), 1);
    ck_assert_str_eq(topology->ha.dcs[0], "10.77.0.20");
}
END_TEST

START_TEST(paths_are_normalized)
{
    const struct topology *topology =
        must_load(changed("data: /var/lib/postgresql }", "data: /var//lib/./postgresql/ }"));

    ck_assert_str_eq(topology->nodes[0].volumes[0].path, "/var/lib/postgresql");
    topology = must_load(changed("15/main", "15/main/"));
    ck_assert_str_eq(topology->database.data, "/var/lib/postgresql/15/main");
    topology = must_load(changed("cgroup: demo/n1", "cgroup: demo/n1/"));
    ck_assert_str_eq(topology->nodes[0].cgroup, "demo/n1");
    setenv("HOME", "/home/u/", 1);
    topology = must_load(changed("ca: pki/ca.crt", "ca: ~/pki/ca.crt"));
    ck_assert_str_eq(topology->control.ca, "/home/u/pki/ca.crt");
}
END_TEST

START_TEST(a_program_may_have_a_space_in_its_path)
{
    ck_assert_str_eq(must_load(changed(START, "start: /opt/db tools/start"))->database.start[0],
                     "/opt/db tools/start");
    ck_assert_str_eq(must_load(changed(START, "start: ['/opt/start db']"))->database.start[0],
                     "/opt/start db");
}
END_TEST

static const char *const mistakes[][3] = {
    {"ordeal/topology-1", "ordeal/topology-9", ":1:9: unknown schema ordeal/topology-9"},
    {"hosts: [n1, n2]", "hosts: [n1, n22]", "unknown node n22, did you mean n2?"},
    {"hosts: [n1, n2]", "hosts: [n1, c1]", "endpoint host c1 does not have the role database"},
    {"roles: client", "roles: clent", "unknown role clent, did you mean client?"},
    {"name: n2", "name: n1", "node n1 is already defined on line 16"},
    {"name: n2", "name: N1", "node n1 is already defined"},
    {"name: n2", "name: n/2", "node name n/2 must have 1 to 63"},
    {"name: n2", "name: .n2", "node name .n2 must have 1 to 63"},
    {"name: n2", "name: -n2", "node name -n2 must have 1 to 63"},
    {"name: n2", "name: " NAME_63 "x", "must have 1 to 63 letters"},
    {"name: n2", "name: n2, application-name: N1",
     "nodes n1 and n2 have the same application name"},
    {"name: n2", "name: n2, application-name: \"\"", "must have 1 to 63 printable ASCII"},
    {"name: n2", "name: n2, application-name: n\xc3\xa4", "must have 1 to 63 printable ASCII"},
    {"name: n2", "name: n2, application-name: " NAME_63 "x", "must have 1 to 63 printable ASCII"},
    {"10.77.0.2", "10.77.0.256", "address 10.77.0.256 is not an IPv4 or IPv6 address or a host"},
    {"10.77.0.2", "n2..example", "address n2..example is not"},
    {"10.77.0.2", "\"n2:5432\"", "address n2:5432 is not"},
    {"10.77.0.2", "\"n2 port=1\"", "address n2 port=1 is not"},
    {"manager: manual", "manager: manual, port: 8008",
     "port configures a REST API, but the HA manager manual has none"},
    {"manager: manual", "manager: manual, password-file: /p",
     "password-file configures a REST API"},
    {"manager: manual", "manager: patroni", "use routing: hosts"},
    {"manager: manual", "manager: patroni, port: 0", "port: 0 is out of range"},
    {"manager: manual", "manager: patroni, ca: ca.crt", "ca: ca.crt must be an absolute path"},
    {"manager: manual", "manager: patroni, ca: /ca.crt, tls: no", "tls: no contradicts"},
    {"manager: manual", "manager: patroni, user: u", "give both user and password-file"},
    {"manager: manual", "manager: patroni, key: /k", "give both certificate and key"},
    {"manager: manual", "manager: patroni, dcs: [e1, \"e2:2379\"]", "address e2:2379 is not"},
    {"routing: manager", "address: lb", "hosts cannot be combined with address"},
    {"hosts: [n1, n2]", "address: lb", "routing cannot be combined with address"},
    {"routing: manager", "port: 5000", "port needs the key address"},
    {"hosts: [n1, n2], ", "", "missing key hosts or address"},
    {HOSTS, "address: \"lb:5000\"", "address lb:5000 is not"},
    {HOSTS, "address: lb, port: 65536", "port: 65536 is out of range"},
    {HOSTS, "address: lb, rise: 3", "rise needs the key check-interval"},
    {"nodes:", "logs: { patroni: patroni.log }\nnodes:",
     "patroni: patroni.log is neither an absolute path nor journal:UNIT"},
    {"nodes:", "logs: { postgresql: \"journal:\" }\nnodes:", "postgresql: journal: is neither"},
    {"10.77.0.11", "10.77.0.1", "nodes n1 and c1 have the same address 10.77.0.1"},
    {"data: /var/lib/postgresql }", "data: postgresql }",
     "volume data: postgresql must be an absolute path"},
    {"  version: 15", "  version: 12", "version: 12 is out of range, it must be from 13 to 99"},
    {"data: /var/lib/postgresql/15", "data: var/lib",
     "data: var/lib/main must be an absolute path"},
    {"fence: control", "fence: script", "fence: script needs the key fence-script"},
    {"fence: control", "fence: contrl", "unknown fence contrl, did you mean control?"},
    {"durability: quorum", "durability: 1",
     "unknown durability 1, expected one of: quorum, no-loss, local, none"},
    {"failover: 30s", "failover: 30", "failover: \"30\" is not a duration: the unit is missing"},
    {"roles: [power]", "roles: [archive]", "no node has the role power"},
    {"  superuser: { user: admin,", "  superuser: {", "missing key user"},
    {"control: {", "controll: {", "unknown key controll, did you mean control?"},
    {"control: {", "controll: {", "missing key control"},
    {"name: demo", "name: demo\nkind: rented",
     "unknown kind rented, expected one of: external, lab"},
    {"manager: manual", "manager: manuel", "unknown HA manager manuel, did you mean manual?"},
    {"manager: manual", "manager: x", "unknown HA manager x, expected one of: "},
    {"manager: manual", "manager: observe", "use routing: hosts"},
    {"management-network: yes", "management-network: no",
     "fence: control needs management-network: yes"},
    {"start: [pg_ctlcluster, \"15\", main, start]", "start: []",
     "start: expected a list with the program and its"},
    {START, "start: systemctl start postgresql", "start: expected a list"},
    {START, "start: [systemctl start postgresql]", "start: expected a list"},
    {START, "start: /usr/bin/systemctl start postgresql", "start: expected a list"},
    {START, "start: [\"/usr/bin/pg_ctl -D /data\"]", "start: expected a list"},
    {"on: [prog, on, \"{node}\"]", "on: []", "on: expected a list with the program"},
    {START, "start: [\"/usr/bin/systemctl start postgresql\"]", "start: expected a list"},
    {"on: [prog, on, \"{node}\"]", "on: [prog, \"{name}\"]", "on: {name} is not replaced"},
    {"on: [prog, on, \"{node}\"]", "on: [prog, \"{{node}}\"]", "on: {{node}} is not replaced"},
    {"on: [prog, on, \"{node}\"]", "on: [prog, \"${node}\"]", "on: ${node} is not replaced"},
    {"fence: control", "fence: script, fence-script: [prog, \"-H{{ node }}\"]",
     "fence-script: -H{{ node }} is not replaced"},
    {"fence: control", "fence-script: [prog]", "fence-script is not run without fence: script"},
    {"nodes:",
     "archive: { tool: wal-g, program: /a, config: /b, restore-libraries: 'a,b' }\nnodes:",
     "restore-libraries: a,b is not one library"},
    {"nodes:", "archive: { tool: wal-g, program: /a, accept-until: yes }\nnodes:",
     "accept-until: yes must have a date and a time of day"},
    {"nodes:", "archive: { tool: wal-g, program: /a, accept-until: 2999-01-01T00:00:00Z }\nnodes:",
     "is not a past time"},
    {"power: {", "power: { cut: prog cut,", "cut: expected a list"},
    {"fence: control", "fence: script, fence-script: []", "fence-script: expected a list"},
    {"fence: control", "fence: control, paused-script: is it", "paused-script: expected a list"},
    {"hosts: [n1, n2]", "hosts: []", "hosts must list at least one database node"},
    {"ca: pki/ca.crt", "ca: ~deploy/ca.crt", "ca: ~deploy/ca.crt is not expanded"},
    {"ca: pki/ca.crt", "ca: $HOME/ca.crt", "ca: $HOME/ca.crt is not expanded"},
    {"roles: [database], agent-port", "roles: [database, client], agent-port",
     "n2 has the roles database and client: the ledger would be lost"},
    {"roles: [database], agent-port", "roles: [database, power], agent-port",
     "n2 has the roles database and power: it could not power itself on again"},
};

START_TEST(names_the_mistake)
{
    ck_assert_ptr_null(load(changed(mistakes[_i][0], mistakes[_i][1])));
    ck_assert_msg(complained(mistakes[_i][2]), "expected: %s, got: %s", mistakes[_i][2],
                  errors.count > 0 ? errors.texts[0] : "nothing");
}
END_TEST

START_TEST(products_are_found_as_they_spell_themselves)
{
    ck_assert_str_eq(load(changed("manager: manual", "manager: Manual"))->ha.manager, "manual");
    ck_assert_str_eq(
        load(changed("nodes:", "archive: { tool: WAL-G, program: /a, config: /b }\nnodes:"))
            ->archive.tool,
        "wal-g");
}
END_TEST

START_TEST(a_cgroup_is_read_as_systemctl_and_ls_show_it)
{
    static const char *const forms[] = {"a/b", "/a/b", "/sys/fs/cgroup/a/b/"};

    for (size_t i = 0; i < countof(forms); i++) {
        const char *text = changed("agent-port: 9999", arena_printf(arena, "cgroup: %s", forms[i]));

        ck_assert_str_eq(load(text)->nodes[1].cgroup, "a/b");
    }
}
END_TEST

START_TEST(braces_of_other_programs_are_no_placeholders)
{
    ck_assert_ptr_nonnull(load(
        changed("on: [prog, on, \"{node}\"]", "on: [sh, -c, \"${BMC} {node} | awk '{print}'\"]")));
    ck_assert_ptr_nonnull(
        load(changed("on: [prog, on, \"{node}\"]", "on: [sh, -c, \"${BMC} {at}\"]")));
}
END_TEST

START_TEST(too_many_nodes_are_the_only_error)
{
    const char *text = whole;

    for (int i = 0; i < 32; i++)
        text =
            arena_printf(arena, "%s  - { name: m%d, address: m%d, roles: client }\n", text, i, i);
    ck_assert_ptr_null(load(text));
    ck_assert(complained("nodes must be a list of 1 to 32 nodes"));
    ck_assert_uint_eq(errors.count, 1);
}
END_TEST

START_TEST(power_fence_needs_power)
{
    const char *text = changed("fence: control", "fence: power");

    ck_assert_ptr_nonnull(load(text));
    *strstr((char *) (uintptr_t) text, "power: {") = '#';
    ck_assert_ptr_null(load(text));
    ck_assert(complained("fence: power needs the key power"));
}
END_TEST

START_TEST(reports_all_mistakes_at_once)
{
    ck_assert_ptr_null(load("schema: ordeal/topology-1\nname: x\nnodes: []\nfoo: 1\n"));
    ck_assert_uint_eq(errors.count, 3);
    ck_assert(complained("unknown key foo"));
    ck_assert(complained("missing key control"));
    ck_assert(complained("nodes must be a list of 1 to 32 nodes"));
}
END_TEST

START_TEST(not_even_a_mapping)
{
    ck_assert_ptr_null(load("- a\n"));
    ck_assert_uint_eq(errors.count, 1);
}
END_TEST

START_TEST(session_says_what_an_agent_needs)
{
    struct topology *topology = load(whole);
    OWNED_JSON json_t *n1 = topology_session(topology, topology_node(topology, "n1"), "r-1", 5000);
    OWNED_JSON json_t *p1 = topology_session(topology, topology_node(topology, "p1"), "r-1", 5000);
    const char *run, *cgroup, *user, *password, *off;
    int protocol, lease, serves, managed;
    json_t *peers, *start, *volumes;

    ck_assert_ptr_nonnull(n1);
    ck_assert_int_eq(
        json_unpack(n1,
                    "{s:i, s:s, s:i, s:{s:b, s:s, s:o}, s:o, s:{s:{s:s, s:s}, s:o}, s:{s:b}, s:n}",
                    "protocol", &protocol, "run", &run, "lease_ms", &lease, "node",
                    "serves_database", &serves, "cgroup", &cgroup, "volumes", &volumes, "peers",
                    &peers, "database", "workload", "user", &user, "password_file", &password,
                    "start", &start, "endpoint", "managed", &managed, "power"),
        0);
    ck_assert_str_eq(run, "r-1");
    ck_assert_int_eq(lease, 5000);
    ck_assert(serves);
    ck_assert(managed);
    ck_assert_str_eq(user, "load");
    ck_assert_str_eq(password, "/etc/load.pass");
    ck_assert_uint_eq(json_array_size(peers), 4);
    ck_assert_uint_eq(json_array_size(start), 4);
    ck_assert_uint_eq(json_object_size(volumes), 1);
    ck_assert_int_eq(json_unpack(p1, "{s:{s:b}, s:{s:[s*], s:n}}", "node", "serves_database",
                                 &serves, "power", "off", &off, "cut"),
                     0);
    ck_assert(!serves);
    ck_assert_str_eq(off, "prog");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("topology");
    TCase *topology = tcase_create("topology");

    tcase_add_checked_fixture(topology, setup, teardown);
    tcase_add_test(topology, reads_everything);
    tcase_add_test(topology, endpoint_defaults_to_every_database_node);
    tcase_add_test(topology, patroni_needs_no_further_key);
    tcase_add_test(topology, reads_how_patroni_and_its_dcs_are_reached);
    tcase_add_test(topology, an_endpoint_address_keeps_every_database_node_in_view);
    tcase_add_test(topology, reads_names_roles_logs_and_no_loss);
    tcase_add_test(topology, paths_are_normalized);
    tcase_add_test(topology, a_program_may_have_a_space_in_its_path);
    tcase_add_loop_test(topology, names_the_mistake, 0, countof(mistakes));
    tcase_add_test(topology, products_are_found_as_they_spell_themselves);
    tcase_add_test(topology, a_cgroup_is_read_as_systemctl_and_ls_show_it);
    tcase_add_test(topology, braces_of_other_programs_are_no_placeholders);
    tcase_add_test(topology, too_many_nodes_are_the_only_error);
    tcase_add_test(topology, a_dcs_host_that_is_a_node_gets_the_role);
    tcase_add_test(topology, power_fence_needs_power);
    tcase_add_test(topology, reports_all_mistakes_at_once);
    tcase_add_test(topology, not_even_a_mapping);
    tcase_add_test(topology, session_says_what_an_agent_needs);
    suite_add_tcase(suite, topology);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_ENV);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? EXIT_SUCCESS : EXIT_FAILURE;
}

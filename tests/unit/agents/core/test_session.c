/* SPDX-License-Identifier: MIT */
/* tier: unit */
#include <pwd.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "agents/core/session.h"
#include "agents/fault/fault_record.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "tests/support/agents/agent_fixture.h"
#include "tests/support/suite.h"
#include "topologies/topology.h"

static const char whole[] =
    "{'protocol':1,'run':'20261130-demo','lease_ms':5000,"
    "'node':{'name':'n1','address':'10.77.0.1','serves_database':true,'cgroup':'lab/n1/postgres',"
    "'volumes':{'data':'/var/lib/postgresql'}},"
    "'peers':[{'name':'n1','address':'10.77.0.1'},{'name':'n2','address':'10.77.0.2'}],"
    "'database':{'version':15,'port':5432,'data':'/nonexistent/data','bin':'/usr/bin',"
    "'start':['pg_ctlcluster','15','main','start'],'stop':null,"
    "'superuser':{'user':'admin','password_file':'/etc/admin','database':'postgres'},"
    "'workload':{'user':'load','password_file':null,'database':'ordeal'},"
    "'replication':{'user':'repl','password_file':'/etc/repl'},'ssl_root':'/etc/ca.crt'},"
    "'power':{'off':['power','off','{node}'],'cut':null,'on':['power','on','{node}']},"
    "'endpoint':{'hosts':['n2','n1'],'managed':true}}";

static char folder[32];
static struct session *session;

static void setup(void)
{
    strcpy(folder, "/tmp/ordeal-session-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    session = NULL;
}

static void teardown(void)
{
    char path[128];

    session_free(session);
    snprintf(path, sizeof path, "%s/runs/20261130-demo", folder);
    rmdir(path);
    snprintf(path, sizeof path, "%s/runs", folder);
    rmdir(path);
    ck_assert_int_eq(rmdir(folder), 0);
}

static json_t *parse(const char *text)
{
    struct error err = {0};
    json_t *json = NULL;
    char *copy = strdup(text);

    for (char *c = copy; *c != '\0'; c++)
        if (*c == '\'')
            *c = '"';
    ck_assert_msg(json_parse_text(copy, strlen(copy), &json, &err) == STATUS_OK, "%s: %s", text,
                  err.message);
    free(copy);
    return json;
}

START_TEST(a_session_holds_what_was_sent)
{
    OWNED_JSON json_t *params = parse(whole);
    struct error err = {0};
    struct stat info;

    ck_assert_msg(session_new(folder, params, &session, &err) == STATUS_OK, "%s", err.message);
    ck_assert_str_eq(session->run, "20261130-demo");
    ck_assert_int_eq(session->lease_ms, 5000);
    ck_assert_str_eq(session->node, "n1");
    ck_assert_uint_eq(session->peer_count, 2);
    ck_assert_str_eq(session_peer(session, "n2")->address, "10.77.0.2");
    ck_assert_ptr_null(session_peer(session, "n3"));
    ck_assert(session->has_database && session->is_database);
    ck_assert_int_eq(session->database.port, 5432);
    ck_assert_str_eq(session->database.owner,
                     geteuid() == 0 ? "postgres" : getpwuid(geteuid())->pw_name);
    ck_assert_str_eq(session->database.start[3], "start");
    ck_assert_ptr_null(session->database.start[4]);
    ck_assert_ptr_null(session->database.stop);
    ck_assert_str_eq(session->database.cgroup, "lab/n1/postgres");
    ck_assert_str_eq(session->database.replication, "repl");
    ck_assert_ptr_null(session->database.workload_password_file);
    ck_assert_str_eq(session->power_on[2], "{node}");
    ck_assert_ptr_null(session->power_cut);
    ck_assert_str_eq(session->endpoint[0].address, "10.77.0.2");
    ck_assert(session->endpoint_managed);
    ck_assert_int_eq(stat(session->spool, &info), 0);
    ck_assert_int_eq(info.st_mode & 07777, 0700);
}
END_TEST

/* One member at a time is taken away, or is of another type. */
START_TEST(every_member_is_checked)
{
    static const char *const paths[][2] = {
        {NULL, "protocol"},
        {NULL, "run"},
        {NULL, "lease_ms"},
        {NULL, "node"},
        {NULL, "peers"},
        {NULL, "database"},
        {NULL, "power"},
        {NULL, "endpoint"},
        {"node", "name"},
        {"node", "address"},
        {"node", "serves_database"},
        {"database", "version"},
        {"database", "port"},
        {"database", "data"},
        {"database", "bin"},
        {"database", "superuser"},
        {"database", "workload"},
        {"power", "off"},
        {"power", "on"},
        {"endpoint", "hosts"},
        {"endpoint", "managed"},
    };

    for (size_t i = 0; i < countof(paths); i++)
        for (int wrong_type = 0; wrong_type < 2; wrong_type++) {
            OWNED_JSON json_t *params = parse(whole);
            json_t *object = paths[i][0] == NULL ? params : json_object_get(params, paths[i][0]);
            struct error err = {0};
            if (wrong_type)
                json_object_set_new(object, paths[i][1], json_real(1.5));
            else
                json_object_del(object, paths[i][1]);
            enum status status = session_new(folder, params, &session, &err);
            ck_assert_msg(status == STATUS_INVALID, "%s %d: %s", paths[i][1], wrong_type,
                          status == STATUS_OK ? "accepted" : err.message);
            ck_assert_ptr_null(session);
        }
}
END_TEST

START_TEST(bad_values_are_refused)
{
    static const struct {
        const char *object, *member, *value, *says;
    } cases[] = {
        {NULL, "run", "'../x'", "invalid run name '../x'"},
        {NULL, "run", "''", "invalid run name ''"},
        {NULL, "run", "'a/b'", "invalid run name 'a/b'"},
        {NULL, "run", "'.hidden'", "invalid run name '.hidden'"},
        {NULL, "lease_ms", "10", "lease_ms 10"},
        {NULL, "lease_ms", "3600000", "lease_ms 3600000"},
        {NULL, "peers", "[]", "peers"},
        {NULL, "peers", "[{'name':'n9','address':'x'}]", "'n1' is not among the peers"},
        {NULL, "surprise", "1", "surprise"},
        {"node", "surprise", "1", "surprise"},
        {"node", "volumes", "[]", "volumes"},
        {"database", "port", "0", "port 0"},
        {"database", "port", "70000", "port 70000"},
        {"database", "data", "'relative'", "absolute"},
        {"database", "start", "[]", "start"},
        {"database", "start", "[1]", "start"},
        {"database", "ssl_root", "7", "ssl_root"},
        {"endpoint", "hosts", "['n9']", "'n9' is not among the peers"},
        {"power", "off", "'shell command'", "off"},
        {"endpoint", "port", "'5000'", "endpoint"},
        {NULL, "ha", "{}", "may_restart"},
        {NULL, "ha", "{'may_restart':false,'surprise':1}", "surprise"},
        {NULL, "ha", "{'may_restart':false,'api':{'tls':true}}", "port"},
        {NULL, "logs", "{'surprise':'/log'}", "surprise"},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        OWNED_JSON json_t *params = parse(whole);
        OWNED_JSON json_t *wrapper = NULL;
        char text[128];
        struct error err = {0};
        json_t *object =
            cases[i].object == NULL ? params : json_object_get(params, cases[i].object);
        snprintf(text, sizeof text, "{'x':%s}", cases[i].value);
        wrapper = parse(text);
        json_object_set(object, cases[i].member, json_object_get(wrapper, "x"));
        ck_assert_msg(session_new(folder, params, &session, &err) == STATUS_INVALID, "%s %s",
                      cases[i].member, cases[i].value);
        ck_assert_msg(strstr(err.message, cases[i].says) != NULL, "%s %s: %s", cases[i].member,
                      cases[i].value, err.message);
    }
}
END_TEST

START_TEST(another_protocol_is_told_what_to_do)
{
    OWNED_JSON json_t *params = parse(whole);
    struct error err = {0};

    json_object_set_new(params, "protocol", json_integer(2));
    ck_assert_int_eq(session_new(folder, params, &session, &err), STATUS_PROTOCOL);
    ck_assert_str_ne(err.hint, "");
}
END_TEST

START_TEST(a_node_without_a_database_serves_none)
{
    OWNED_JSON json_t *params = parse(whole);
    struct error err = {0};

    json_object_set_new(params, "database", json_null());
    json_object_set_new(params, "power", json_null());
    ck_assert_int_eq(session_new(folder, params, &session, &err), STATUS_OK);
    ck_assert(!session->has_database && !session->is_database);
    ck_assert_ptr_null(session->power_off);
}
END_TEST

/* ---- from a topology file ---- */

#define PATRONI                                                                                    \
    "ha: { manager: patroni, port: 8443, ca: /ca, certificate: /crt, key: /key, user: api,\n"      \
    "      password-file: /pass, dcs: [192.0.2.7], dcs-port: 8500 }\n"                             \
    "endpoint: { address: 192.0.2.100, port: 5000 }\n"                                             \
    "logs: { postgresql: /log/*.log, patroni: \"journal:patroni\" }\n"
#define MANUAL "ha: { manager: manual }\nendpoint: { hosts: [n1, n2], routing: manager }\n"

/* The parameters of session.open for n1. */
static json_t *params_of(const char *sections)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = arena_printf(arena, "%s/topology.yaml", folder);
    struct yaml_errors errors = {.arena = arena};
    struct topology *topology = NULL;
    FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    fprintf(file,
            "schema: ordeal/topology-1\nname: demo\n%s"
            "control: { ca: /p/ca.crt, certificate: /p/o.crt, key: /p/o.key }\n"
            "database: { version: 15, data: /nonexistent/data, superuser: { user: a }, "
            "workload: { user: w } }\n"
            "nodes:\n"
            "  - { name: n1, address: 127.0.0.1, roles: database }\n"
            "  - { name: n2, address: 127.0.0.2, application-name: Pg 2, roles: [database, dcs] }\n"
            "  - { name: c1, address: 127.0.0.3, roles: client }\n",
            sections);
    fclose(file);
    enum status status = topology_load(arena, path, &topology, &errors, NULL);
    unlink(path);
    ck_assert_msg(status == STATUS_OK, "%s", errors.count > 0 ? errors.texts[0] : "");
    return topology_session(topology, &topology->nodes[0], "20261130-demo", 60000);
}

/* The agent checks the parameters against its table of methods before it reads them. */
START_TEST(a_real_agent_accepts_what_a_topology_sends)
{
    static const char *const sections[] = {
        (PATRONI), (MANUAL), "",
        "archive: { tool: wal-g, program: /bin/wal-g, config: /etc/wal-g.json }\n",
        ("archive: { tool: pgbackrest, program: /bin/pgbackrest, config: /etc/pgbackrest.conf, "
         "stanza: main }\n")};

    agent_fixture_start();
    struct agent_peer *peer = agent_peer_new("control");
    for (size_t i = 0; i < countof(sections); i++) {
        json_decref(agent_call(peer, "session.open", params_of(sections[i])));
        json_decref(agent_call(peer, "session.close", json_pack("{s:s}", "run", "20261130-demo")));
    }
    agent_peer_free(peer);
    agent_fixture_stop();
}
END_TEST

/* Opens the session, and gives what an undo record keeps of it. */
static json_t *context_of(const char *sections)
{
    OWNED_JSON json_t *params = params_of(sections);
    struct error err = {0};

    ck_assert_msg(session_new(folder, params, &session, &err) == STATUS_OK, "%s", err.message);
    session->control_address = "127.0.0.9";
    return fault_context_json(session);
}

static struct fault_context read_context(const json_t *json)
{
    struct power *power = arena_alloc(session->arena, sizeof *power);
    struct fault_context context;
    struct error err = {0};

    ck_assert_msg(fault_context_read(session->arena, json, "uid", 0, power, &context, &err) ==
                      STATUS_OK,
                  "%s", err.message);
    return context;
}

static void assert_patroni(const struct fault_ha *ha, const struct fault_peer *peers)
{
    ck_assert(!ha->may_restart && ha->api.tls && ha->api.port == 8443 && ha->dcs_port == 8500);
    ck_assert_str_eq(arena_printf(session->arena, "%s %s %s %s %s %s %s", ha->process, ha->api.ca,
                                  ha->api.certificate, ha->api.key, ha->api.user,
                                  ha->api.password_file, ha->dcs[0]),
                     "patroni /ca /crt /key api /pass 192.0.2.7");
    ck_assert_ptr_null(ha->dcs[1]);
    ck_assert_str_eq(peers[0].application_name, "n1");
    ck_assert_str_eq(peers[1].application_name, "Pg 2");
    ck_assert(!peers[0].dcs && peers[1].dcs);
}

START_TEST(the_manager_reaches_the_session_and_the_undo_record)
{
    OWNED_JSON json_t *json = context_of(PATRONI);
    const struct fault_context context = read_context(json);

    assert_patroni(&session->ha, session->peers);
    assert_patroni(&context.ha, context.peers);
    ck_assert_str_eq(session->endpoint_address, "192.0.2.100");
    ck_assert_int_eq(session->endpoint_port, 5000);
    ck_assert_str_eq(session->postgresql_log, "/log/*.log");
    ck_assert_str_eq(session->patroni_log, "journal:patroni");
    ck_assert_msg(json_object_get(json, "restart") == NULL, "a restart behind Patroni's back");
}
END_TEST

START_TEST(an_undo_record_without_ha_still_restarts_the_server)
{
    OWNED_JSON json_t *json = context_of(MANUAL);

    ck_assert_int_eq(json_object_del(json, "ha"), 0);
    json_object_set_new(json, "peers", parse("[{'name':'n1','address':'127.0.0.1'}]"));
    struct fault_context context = read_context(json);
    ck_assert(context.restart != NULL);
    ck_assert(context.ha.process == NULL && context.ha.api.port == 0 && context.ha.dcs == NULL);
    ck_assert_str_eq(context.peers[0].application_name, "n1");
    ck_assert_int_eq(json_object_del(json, "restart"), 0);
    context = read_context(json);
    ck_assert(context.restart == NULL);
}
END_TEST

TEST_MAIN("session", 20, setup, teardown, a_session_holds_what_was_sent, every_member_is_checked,
          bad_values_are_refused, another_protocol_is_told_what_to_do,
          a_node_without_a_database_serves_none, a_real_agent_accepts_what_a_topology_sends,
          the_manager_reaches_the_session_and_the_undo_record,
          an_undo_record_without_ha_still_restarts_the_server)

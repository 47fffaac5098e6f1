/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Labs with Patroni: where etcd and HAProxy run, and the files that these programs are given. */
#include <glob.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <unistd.h>

#include "tests/support/commands.h"
#include "tests/support/suite.h"
#include "tests/unit/topologies/ha/patroni_answers.h"
#include "topologies/ha/patroni/patroni_config.h"
#include "topologies/lab/ops/topology_file.h"
#include "topologies/lab/patroni/patroni.h"
#include "topologies/lab/services/etcd.h"
#include "topologies/lab/services/haproxy.h"

#define DATABASE(name, zone)                                                                       \
    "  - {name: " name ", zone: " zone ", roles: database, volumes: {system: 320MiB, data: "       \
    "1GiB}}\n"
#define OTHER(name, zone, roles)                                                                   \
    "  - {name: " name ", zone: " zone ", roles: [" roles "], volumes: {system: 320MiB}}\n"
#define TWO DATABASE("n1", "a") DATABASE("n2", "b")
#define THREE TWO DATABASE("n3", "c")
#define CLIENT OTHER("c1", "a", "client")

static const struct lab_passwords passwords = {.admin.text = "one", .replication.text = "two"};
static struct arena *arena;
static struct yaml_errors errors;
static char folder[] = "/tmp/ordeal-lab-patroni-XXXXXX";

static void setup(void)
{
    arena = arena_new();
    ck_assert_ptr_nonnull(mkdtemp(folder));
}

static void teardown(void)
{
    must_shell("rm -r %s", folder);
    arena_free(arena);
}

static const char *put(const char *name, const char *text)
{
    const char *path = arena_printf(arena, "%s/%s", folder, name);
    FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    ck_assert_int_eq(fclose(file), 0);
    return path;
}

static const char *lab_file(const char *sections, const char *nodes)
{
    return put("lab.yaml", arena_printf(arena,
                                        "schema: ordeal/lab-1\nname: small\n%s\n"
                                        "nodes:\n%s"
                                        "  - {name: p1, zone: a, roles: power}\n",
                                        sections, nodes));
}

static const struct lab_spec *load(const char *path, const char *manager)
{
    struct lab_spec *spec = NULL;
    struct error err = {0};

    errors = (struct yaml_errors){.arena = arena};
    ck_assert_msg(lab_spec_load(arena, path, (struct lab_choice){.manager = manager}, &spec,
                                &errors, &err) == STATUS_OK,
                  "%s: %s", path, errors.count > 0 ? errors.texts[0] : err.message);
    if (spec->archive.archiver != NULL && spec->archive.program == NULL)
        spec->archive.program = "/usr/bin/archiver"; /* lab_up() would find it */
    return spec;
}

static const char *names_with(const struct lab_spec *spec, enum topology_role role)
{
    const char *names = "";

    for (size_t i = 0; i < spec->node_count; i++)
        if ((spec->nodes[i].roles & role) != 0)
            names = arena_printf(arena, "%s%s%s", names, *names ? " " : "", spec->nodes[i].name);
    return names;
}

static const struct topology *topology_of(const struct lab_spec *spec)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    const struct lab_programs programs = {.ordeal = "/opt/ordeal", .agent = "/opt/ordeald"};
    struct topology *topology = NULL;

    topology_file_text(spec, &programs, 1, &text);
    ck_assert_msg(topology_load(arena, put("topology.yaml", buffer_text(&text)), &topology, &errors,
                                NULL) == STATUS_OK,
                  "%s: %s", spec->file, errors.count > 0 ? errors.texts[0] : "");
    return topology;
}

static struct patroni_config config_of(const struct lab_spec *spec)
{
    OWNED_JSON json_t *json = lab_patroni_config(spec, &spec->nodes[0], &passwords);

    return patroni_config_read(json_object_get(json_object_get(json, "bootstrap"), "dcs"), "4.1.5");
}

static void assert_keeps_promise(const struct lab_spec *spec)
{
    const struct topology *topology = topology_of(spec);
    const struct patroni_config config = config_of(spec);
    const struct ha_settings settings = patroni_settings(arena, &config, topology);
    struct ha_window window = {0};

    ck_assert_str_eq(topology->ha.manager, "patroni");
    ck_assert_pstr_eq(topology->endpoint.address, topology_first(topology, ROLE_PROXY)->address);
    ck_assert_int_eq(topology->endpoint.port, HAPROXY_PORT);
    ck_assert_int_gt(topology->promise.failover_ms, 0);
    ck_assert_pstr_eq(settings.failover_advice, NULL);
    ck_assert_pstr_eq(settings.durability_advice, NULL);
    ck_assert(patroni_predict(&config, topology, FAILURE_NODE, &window));
    if (spec->stock)
        ck_assert(config.ttl == 30 && config.loop_wait == 10 && config.retry_timeout == 10);
    else
        ck_assert_int_le(window.max_ms - window.min_ms, 15000);
}

static void assert_dcs_survives_a_zone(const struct lab_spec *spec)
{
    ck_assert_uint_eq(lab_count(spec, ROLE_DCS), 3);
    for (size_t i = 0; i < spec->node_count; i++)
        for (size_t j = 0; j < i; j++)
            ck_assert_msg((spec->nodes[i].roles & spec->nodes[j].roles & ROLE_DCS) == 0 ||
                              strcmp(spec->nodes[i].zone, spec->nodes[j].zone) != 0,
                          "%s: two etcd members in zone %s", spec->file, spec->nodes[i].zone);
}

START_TEST(every_shipped_lab_takes_patroni)
{
    glob_t found;

    ck_assert_int_eq(glob("topologies/lab-*.yaml", 0, NULL, &found), 0);
    ck_assert_uint_ge(found.gl_pathc, 9);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        const struct lab_spec *spec = load(found.gl_pathv[i], "patroni");

        ck_assert(spec->ha.daemon != NULL && lab_count(spec, ROLE_PROXY) == 1);
        assert_dcs_survives_a_zone(spec);
        assert_keeps_promise(spec);
    }
    globfree(&found);
}
END_TEST

START_TEST(services_are_placed_only_where_the_file_does_not)
{
    const struct lab_spec *spec = load("topologies/lab-patroni.yaml", NULL);

    ck_assert_str_eq(names_with(spec, ROLE_DCS), "e1 e2 e3");
    ck_assert_str_eq(names_with(spec, ROLE_PROXY), "lb");
    spec = load("topologies/lab-node.yaml", "patroni");
    ck_assert_str_eq(names_with(spec, ROLE_DCS), "n1 n3 n4");
    ck_assert_str_eq(names_with(spec, ROLE_PROXY), "c1");
    spec = load(lab_file("", TWO CLIENT OTHER("c2", "c", "client")), "patroni");
    ck_assert_str_eq(names_with(spec, ROLE_DCS), "n1 n2 c2");
    spec = load(lab_file("", TWO CLIENT), "patroni");
    ck_assert_str_eq(names_with(spec, ROLE_DCS), "n1 n2 c1");
    spec = load("topologies/lab-node.yaml", NULL);
    ck_assert(spec->ha.daemon == NULL &&
              lab_count(spec, ROLE_DCS) + lab_count(spec, ROLE_PROXY) == 0);
    ck_assert(topology_of(spec)->endpoint.managed);
    ck_assert(!topology_of(load("topologies/lab-node.yaml", "observe"))->endpoint.managed);
}
END_TEST

START_TEST(only_a_promise_made_for_another_manager_is_raised)
{
    ck_assert_int_eq(load(lab_file("", THREE CLIENT), "patroni")->failover_ms, 0);
    ck_assert_int_eq(
        load(lab_file("promise: {failover: 10s}", THREE CLIENT), "patroni")->failover_ms, 45000);
    ck_assert_int_eq(
        load(lab_file("promise: {failover: 90s}", THREE CLIENT), "patroni")->failover_ms, 90000);
    ck_assert_int_eq(
        load(lab_file("promise: {failover: 10s}\nha: {manager: patroni}", THREE CLIENT), "patroni")
            ->failover_ms,
        10000);
}
END_TEST

START_TEST(mistakes_are_named)
{
    static const char *const cases[][3] = {
        {"ha: {manager: etcd}", THREE CLIENT, "unknown HA manager etcd, expected one of: "},
        {"ha: {watchdog: yes}", THREE CLIENT, "need Patroni, but the manager is manual"},
        {"ha: {settings: {ttl: 30}}", THREE CLIENT, "need Patroni"},
        {"", THREE OTHER("c1", "a", "client, dcs"), "need Patroni"},
        {"ha: {manager: patroni}", THREE, "one node with the role proxy, not 0"},
        {"ha: {manager: patroni}", THREE OTHER("l1", "a", "proxy") OTHER("l2", "a", "proxy"),
         "one node with the role proxy, not 2"},
        {"ha: {manager: patroni, settings: {ttl: [1]}}", THREE CLIENT,
         "ttl must be a single value"},
        {"ha: {manager: patroni, fence: none}", THREE CLIENT, "fence cannot be used with Patroni"},
        {"ha: {manager: patroni, settings: {postgresql.use_slots: no}}", THREE CLIENT,
         "only top-level Patroni settings"},
    };
    struct lab_spec *spec = NULL;
    struct error err = {0};

    for (size_t i = 0; i < countof(cases); i++) {
        errors = (struct yaml_errors){.arena = arena};
        ck_assert_int_eq(lab_spec_load(arena, lab_file(cases[i][0], cases[i][1]),
                                       (struct lab_choice){0}, &spec, &errors, NULL),
                         STATUS_INVALID);
        assert_contains(errors.texts[0], cases[i][2]);
    }
    ck_assert_int_eq(lab_spec_load(arena, "topologies/lab-quorum.yaml",
                                   (struct lab_choice){.manager = "etcd"}, &spec, &errors, &err),
                     STATUS_USAGE);
    assert_contains(err.message, "patroni");
}
END_TEST

START_TEST(the_synchronous_mode_follows_the_promise_unless_the_file_sets_it)
{
    static const struct {
        const char *sections;
        enum patroni_sync mode;
        bool strict;
        int synchronous;
    } cases[] = {
        {"promise: {durability: quorum}", PATRONI_SYNC_QUORUM, true, 2},
        {"promise: {durability: no-loss}", PATRONI_SYNC_QUORUM, false, 2},
        {"promise: {durability: local}", PATRONI_SYNC_OFF, false, 0},
        {"ha: {settings: {synchronous_mode: on}}", PATRONI_SYNC_ON, true, 1},
        {"ha: {settings: {synchronous_mode: on, synchronous_node_count: 5}}", PATRONI_SYNC_ON, true,
         2},
        {"ha: {settings: {synchronous_mode_strict: off}}", PATRONI_SYNC_QUORUM, false, 2},
    };

    for (size_t i = 0; i < countof(cases); i++) {
        const struct lab_spec *spec = load(lab_file(cases[i].sections, THREE CLIENT), "patroni");
        const struct patroni_config config = config_of(spec);

        ck_assert_msg(config.synchronous_mode == cases[i].mode &&
                          config.synchronous_mode_strict == cases[i].strict &&
                          lab_patroni_synchronous(spec) == cases[i].synchronous,
                      "%s", cases[i].sections);
    }
    const char *shared = lab_file("", TWO DATABASE("n3", "a") CLIENT);
    ck_assert_int_eq(config_of(load(shared, "patroni")).synchronous_node_count, 2);
    /* two of its four database nodes share a zone */
    ck_assert_int_eq(config_of(load("topologies/lab-node.yaml", "patroni")).synchronous_node_count,
                     2);
}
END_TEST

START_TEST(patroni_never_gets_the_hosts_watchdog)
{
    const struct lab_spec *spec = load(lab_file("", THREE CLIENT), "patroni");
    OWNED_JSON json_t *off = lab_patroni_config(spec, &spec->nodes[0], &passwords);

    ck_assert_str_eq(json_text(json_object_get(off, "watchdog"), "mode", ""), "off");
    spec = load(lab_file("ha: {watchdog: yes}", THREE CLIENT), "patroni");
    OWNED_JSON json_t *on = lab_patroni_config(spec, &spec->nodes[0], &passwords);
    OWNED_JSON json_t *wanted =
        quoted_json("{'mode':'required','driver':'testing','device':'/run/ordeal/watchdog'}");
    ck_assert(json_equal(json_object_get(on, "watchdog"), wanted));
}
END_TEST

START_TEST(etcd_knows_its_peers)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    const struct lab_spec *spec = load("topologies/lab-node.yaml", "patroni");
    struct yaml_node *root = NULL;

    lab_etcd_config(spec, lab_spec_node(spec, "n3"), &text);
    ck_assert_int_eq(yaml_load(arena, put("etcd.yml", buffer_text(&text)), &root, &errors, NULL),
                     STATUS_OK);
    ck_assert_str_eq(yaml_get(root, "name")->text, "n3");
    ck_assert_str_eq(yaml_get(root, "initial-advertise-peer-urls")->text, "http://10.77.0.3:2380");
    ck_assert_str_eq(yaml_get(root, "initial-cluster")->text,
                     "n1=http://10.77.0.1:2380,n3=http://10.77.0.3:2380,n4=http://10.77.0.4:2380");
}
END_TEST

START_TEST(the_file_sets_the_health_checks)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    lab_haproxy_config(
        load(lab_file("ha: {manager: patroni}\nendpoint: {check-interval: 3s, rise: 4}",
                      THREE CLIENT),
             NULL),
        &text);
    assert_contains(buffer_text(&text), "inter 3000 fastinter 3000 rise 4 fall 3");
}
END_TEST

START_TEST(haproxy_accepts_its_configuration)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    lab_haproxy_config(load("topologies/lab-patroni.yaml", NULL), &text);
    assert_contains(buffer_text(&text), "inter 1000 fastinter 500 rise 3");
    assert_contains(buffer_text(&text), "server n3 10.77.0.3:5432 check port 8008\n");
    ck_assert_ptr_null(strstr(buffer_text(&text), "server e1"));
    /* -dW: a warning fails, too */
    must_shell("unshare --net haproxy -c -dW -f %s >&2", put("haproxy.cfg", buffer_text(&text)));
}
END_TEST

/*
 * The validator connects to the addresses in the file and looks at the data directory. It runs in
 * network and mount namespaces of its own, where a listener stands in for the etcd members.
 */
START_TEST(patroni_accepts_its_configuration)
{
    const struct lab_spec *spec = load(lab_file("ha: {watchdog: yes}", THREE CLIENT), "patroni");
    OWNED_JSON json_t *config = lab_patroni_config(spec, &spec->nodes[0], &passwords);
    OWNED_MEMORY char *text = json_dumps(config, JSON_INDENT(2));
    const char *validate = put("validate.py", "import socket, subprocess, sys\n"
                                              "etcd = socket.create_server(('', 2379))\n"
                                              "sys.exit(subprocess.call(sys.argv[1:]))\n");

    must_shell(
        "unshare --net --mount sh -ec 'ip link set lo up; ip address add 10.77.0.1/24 dev lo; "
        "mount -t tmpfs tmpfs " NODE_DATA "; "
        "python3 %s " LAB_CACHE "/patroni/bin/patroni --validate-config %s >&2'",
        validate, put("patroni.yml", text));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {every_shipped_lab_takes_patroni,
                                  services_are_placed_only_where_the_file_does_not,
                                  only_a_promise_made_for_another_manager_is_raised,
                                  mistakes_are_named,
                                  the_synchronous_mode_follows_the_promise_unless_the_file_sets_it,
                                  patroni_never_gets_the_hosts_watchdog,
                                  etcd_knows_its_peers,
                                  the_file_sets_the_health_checks};
    const TTest *const programs[] = {haproxy_accepts_its_configuration,
                                     patroni_accepts_its_configuration};

    return run_suite("lab_patroni", 20, setup, teardown, tests, countof(tests)) |
           run_suite_unless(geteuid() != 0 ? "a network namespace needs root" : NULL,
                            "lab_patroni_programs", 60, setup, teardown, programs,
                            countof(programs));
}

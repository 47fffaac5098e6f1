/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The files that the lab writes: PostgreSQL's, the pooler's, and the topology. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "tests/support/suite.h"
#include "topologies/lab/files.h"
#include "topologies/lab/ops/topology_file.h"
#include "topologies/lab/services/pooler.h"
#include "topologies/topology.h"

static struct arena *arena;
static struct lab_node nodes[] = {
    {.name = "n-1", .zone = "a", .address = "10.77.0.1", .roles = ROLE_DATABASE, .data_bytes = 1},
    {.name = "n-2", .zone = "b", .address = "10.77.0.2", .roles = ROLE_DATABASE, .data_bytes = 1},
    {.name = "n3",
     .zone = "c",
     .address = "10.77.0.3",
     .roles = ROLE_DATABASE,
     .data_bytes = 1,
     .wal_bytes = 1},
    {.name = "c1", .zone = "a", .address = "10.77.0.11", .roles = ROLE_CLIENT},
    {.name = "p1", .zone = "a", .address = "10.77.0.254", .roles = ROLE_POWER},
};
static const char *names[] = {"wal_keep_size", "log_directory"};
static const char *values[] = {"256MB", "it's a \\ path"};
static const struct lab_spec spec = {
    .name = "demo",
    .durability = "quorum",
    .failover_ms = 30000,
    .ha = {.manager = "manual",
           .fence = "control",
           .promote = "safe",
           .rebuild = "primary",
           .management_network = true,
           .detect_ms = 1500},
    .version = 15,
    .port = 5433,
    .settings = {.count = 2, .names = names, .values = values},
    .node_count = 5,
    .nodes = nodes,
};

static void setup(void)
{
    arena = arena_new();
}

static void teardown(void)
{
    arena_free(arena);
}

static void has(const struct buffer *text, const char *part)
{
    ck_assert_msg(strstr(buffer_text(text), part) != NULL, "no \"%s\" in:\n%s", part,
                  buffer_text(text));
}

START_TEST(each_node_waits_for_the_others)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    lab_postgres_settings(&spec, &nodes[1], &text);
    has(&text, "\nsynchronous_standby_names = 'ANY 1 (\"n-1\", \"n3\")'\n");
    has(&text, "\nsynchronous_commit = 'on'\n");
    has(&text, "\nport = 5433\n");
}
END_TEST

START_TEST(a_commit_is_held_in_two_zones)
{
    struct lab_node shared[] = {nodes[0], nodes[1], nodes[2]};
    struct lab_spec zones = spec;
    OWNED_BUFFER struct buffer first = BUFFER(65536), last = BUFFER(65536), alone = BUFFER(65536);

    zones.node_count = 3;
    zones.nodes = shared;
    shared[1].zone = "a";
    lab_postgres_settings(&zones, &shared[0], &first);
    has(&first, "\nsynchronous_standby_names = 'ANY 1 (\"n3\")'\n");
    lab_postgres_settings(&zones, &shared[2], &last);
    has(&last, "\nsynchronous_standby_names = 'ANY 1 (\"n-1\", \"n-2\")'\n");
    shared[2].zone = "a"; /* the only zone: better two copies in it than one */
    lab_postgres_settings(&zones, &shared[0], &alone);
    has(&alone, "\nsynchronous_standby_names = 'ANY 1 (\"n-2\", \"n3\")'\n");
}
END_TEST

START_TEST(settings_of_the_lab_file_replace_the_labs_own_and_are_quoted)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    lab_postgres_settings(&spec, &nodes[0], &text);
    has(&text, "\nwal_keep_size = '256MB'\n");
    has(&text, "\nlog_directory = 'it''s a \\\\ path'\n");
    ck_assert_ptr_null(strstr(buffer_text(&text), "log_directory = '/var"));
    struct lab_spec plain = spec;
    plain.settings.count = 0;
    lab_postgres_settings(&plain, &nodes[0], &text);
    has(&text, "\nlog_directory = '/var");
}
END_TEST

START_TEST(nobody_comes_in_without_tls_and_a_password)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    char *rest = NULL;

    lab_postgres_hba(&text);
    for (char *line = strtok_r(text.data, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        if (line[0] == '#' || strncmp(line, "local ", 6) == 0)
            continue;
        ck_assert_msg(strncmp(line, "hostssl ", 8) == 0, "%s", line);
        ck_assert_msg(strstr(line, " scram-sha-256") != NULL, "%s", line);
    }
}
END_TEST

START_TEST(a_standby_is_named_as_its_node_and_its_slot_as_postgres_wants_it)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);

    lab_postgres_follow(&spec, &nodes[1], &nodes[0], &text);
    has(&text, "host=10.77.0.1 port=5433 ");
    has(&text, " application_name=n-2'");
    has(&text, "primary_slot_name = 'n_2'");
    ck_assert_ptr_null(strstr(buffer_text(&text), "password="));
}
END_TEST

START_TEST(first_statements_make_a_slot_for_each_standby)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    struct lab_passwords passwords;

    ck_assert_int_eq(lab_passwords_draw(&passwords, NULL), STATUS_OK);
    ck_assert_uint_eq(strlen(passwords.admin.text), 32);
    ck_assert_str_ne(passwords.admin.text, passwords.load.text);
    lab_postgres_first_sql(&spec, &nodes[0], &passwords, &text);
    has(&text, "replication_slot('n_2', true)");
    has(&text, "replication_slot('n3', true)");
    ck_assert_ptr_null(strstr(buffer_text(&text), "'n_1'"));
    has(&text, passwords.replication.secret);
    ck_assert_ptr_null(strstr(buffer_text(&text), passwords.replication.text));
    /* a failing statement must not put a secret into the log */
    ck_assert(strstr(buffer_text(&text), "log_min_error_statement = panic") <
              strstr(buffer_text(&text), "PASSWORD"));
}
END_TEST

START_TEST(the_pooler_stands_beside_each_server)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    struct lab_spec pooled = spec;

    ck_assert(!lab_has_pooler(&spec, &nodes[0]));
    pooled.pooler.port = 6433;
    pooled.pooler.settings = (struct lab_settings){
        .count = 1, .names = (const char *[]){"pool_mode"}, .values = (const char *[]){"session"}};
    ck_assert(lab_has_pooler(&pooled, &nodes[0]));
    ck_assert(!lab_has_pooler(&pooled, &nodes[3]));
    lab_pooler_settings(&pooled, &text);
    has(&text, "\n* = host=/run/postgresql port=5433\n");
    has(&text, "\nlisten_port = 6433\n");
    has(&text, "\nauth_type = scram-sha-256\n");
    has(&text, "\nclient_tls_sslmode = require\n");
    /* the last one counts */
    const char *fixed = strstr(buffer_text(&text), "\npool_mode = transaction\n");
    ck_assert_ptr_nonnull(fixed);
    ck_assert_ptr_nonnull(strstr(fixed, "\npool_mode = session\n"));
}
END_TEST

START_TEST(the_pooler_knows_no_password)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    struct lab_passwords passwords;

    ck_assert_int_eq(lab_passwords_draw(&passwords, NULL), STATUS_OK);
    lab_pooler_users(&passwords, &text);
    has(&text, arena_printf(arena, "\"ordeal_load\" \"%s\"\n", passwords.load.secret));
    has(&text, arena_printf(arena, "\"ordeal_admin\" \"%s\"\n", passwords.admin.secret));
    ck_assert_ptr_null(strstr(buffer_text(&text), passwords.load.text));
}
END_TEST

static struct topology *load(const char *text)
{
    char path[] = "/tmp/ordeal-topology-XXXXXX";
    int fd = mkstemp(path);
    struct topology *topology = NULL;
    struct yaml_errors errors = {.arena = arena, .file = path};
    struct error err = {0};

    ck_assert_int_ge(fd, 0);
    ck_assert_int_eq(write(fd, text, strlen(text)), (ssize_t) strlen(text));
    close(fd);
    enum status status = topology_load(arena, path, &topology, &errors, &err);
    unlink(path);
    ck_assert_msg(status == STATUS_OK, "%s", errors.count > 0 ? errors.texts[0] : err.message);
    return topology;
}

START_TEST(the_topology_is_an_ordinary_one)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    struct lab_programs programs = {.ordeal = "/opt/a \"b\"/ordeal", .agent = "/opt/ordeald"};

    topology_file_text(&spec, &programs, 4711, &text);
    const struct topology *topology = load(buffer_text(&text));
    ck_assert_str_eq(topology->control.network_namespace, "/proc/4711/ns/net");
    ck_assert_str_eq(topology->power.cut[0], programs.ordeal);
    ck_assert_str_eq(topology->power.cut[3], "cut");
    ck_assert_str_eq(topology->power.cut[4], "{node}");
    ck_assert_str_eq(topology->power.cut[6], "demo");
    ck_assert_str_eq(topology->power.cut[8], "{at}");
    ck_assert_ptr_null(topology->power.cut[9]);
    ck_assert_ptr_null(topology->power.on[7]);
    ck_assert_uint_eq(topology->endpoint.count, 3);
    ck_assert(topology->endpoint.managed);
    ck_assert_int_eq(topology->ha.detect_ms, 1500);
    ck_assert(topology->ha.management_network && !topology->ha.allow_loss);
    ck_assert_int_eq(topology->promise.failover_ms, 30000);
    ck_assert_int_eq(topology->database.port, 5433);
}
END_TEST

START_TEST(only_data_is_under_test)
{
    OWNED_BUFFER struct buffer text = BUFFER(65536);
    struct lab_programs programs = {.ordeal = "/opt/ordeal", .agent = "/opt/ordeald"};

    topology_file_text(&spec, &programs, 1, &text);
    const struct topology *topology = load(buffer_text(&text));
    const struct topology_node *database = topology_node(topology, "n-2");
    ck_assert_uint_eq(database->volume_count, 1);
    ck_assert_str_eq(database->volumes[0].path, NODE_DATA);
    ck_assert_str_eq(topology_node(topology, "n3")->volumes[1].name, "wal");
    ck_assert_str_eq(topology_node(topology, "n3")->volumes[1].path, NODE_WAL);
    ck_assert_str_eq(database->cgroup, "ordeal-demo/n-2/postgres");
    ck_assert_uint_eq(topology_node(topology, "c1")->volume_count, 0);
    ck_assert_str_eq(topology_first(topology, ROLE_POWER)->address, "10.77.0.254");
}
END_TEST

START_TEST(the_tail_of_a_log_begins_with_a_whole_line)
{
    char path[] = "/tmp/ordeal-tail-XXXXXX", text[16];
    int fd = mkstemp(path);

    ck_assert_int_ge(fd, 0);
    dprintf(fd, "first line\nsecond\nthird\n");
    close(fd);
    files_tail(path, text, sizeof(text));
    ck_assert_str_eq(text, "second\nthird");
    unlink(path);
    files_tail(path, text, sizeof(text));
    ck_assert_str_eq(text, "");
}
END_TEST

TEST_MAIN("lab_texts", 10, setup, teardown, each_node_waits_for_the_others,
          a_commit_is_held_in_two_zones,
          settings_of_the_lab_file_replace_the_labs_own_and_are_quoted,
          nobody_comes_in_without_tls_and_a_password,
          a_standby_is_named_as_its_node_and_its_slot_as_postgres_wants_it,
          first_statements_make_a_slot_for_each_standby, the_pooler_stands_beside_each_server,
          the_pooler_knows_no_password, the_topology_is_an_ordinary_one, only_data_is_under_test,
          the_tail_of_a_log_begins_with_a_whole_line)

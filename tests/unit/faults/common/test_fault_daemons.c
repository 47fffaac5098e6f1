/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* Process faults on daemons and the cut of a DCS link, in namespaces of the test's own. */
#include <poll.h>
#include <signal.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/socket.h>

#include "faults/common/daemons.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/namespace.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/net_lab.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/support/suite.h"

enum { AGENT_PORT = 7432, DCS_PORT = 2379, PEER_PORT = 2380, STARTED_MAX = 16 };

#define PYTHON "/usr/bin/python3"
#define SLEEPER "import time\ntime.sleep(60)\n"
#define ARGV(...) ((const char *const[]){__VA_ARGS__, NULL})
#define AWAIT(condition)                                                                           \
    for (int64_t until_ns = deadline_in_ms(20000); !(condition); poll(NULL, 0, 20))                \
    ck_assert_msg(!deadline_passed(until_ns), "never: %s", #condition)

static const struct fault_peer peers[] = {{.name = "n1", .address = "10.9.0.1"},
                                          {.name = "n2", .address = "10.9.0.2"}};
static const char *const dcs_hosts[] = {"10.9.0.3", NULL};
static struct fault_context context = {
    .node = "n1",
    .uid = "test-daemons",
    .control_address = "10.9.0.254",
    .control_port = AGENT_PORT,
    .peer_count = 2,
    .peers = peers,
    .ha = {.process = "patroni", .dcs = dcs_hosts, .dcs_port = DCS_PORT}};
static const struct fault *kill_fault, *freeze, *partition;
static struct process started[STARTED_MAX];
static size_t started_count;
static struct net_node n2, dcs_host;
static struct arena *arena;

static void write_file(const char *path, const char *text)
{
    OWNED_FILE FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
}

/* The kernel sets it up a moment after the parent has seen the exec succeed. */
static bool has_command_line(pid_t pid)
{
    char path[32];

    snprintf(path, sizeof path, "/proc/%d/cmdline", (int) pid);
    OWNED_FILE FILE *file = fopen(path, "re");
    return file == NULL || fgetc(file) != EOF;
}

static struct process_id start_with(struct process_spec spec)
{
    struct process *process = &started[started_count++];
    struct process_id id;

    ck_assert_int_eq(process_start(&spec, process, NULL), STATUS_OK);
    ck_assert_int_eq(process_identify(process->pid, &id, NULL), STATUS_OK);
    AWAIT(has_command_line(process->pid) || !process_alive(id));
    return id;
}

static struct process_id start(const char *const *argv)
{
    return start_with((struct process_spec){.argv = argv, .directory = "/tmp"});
}

static size_t count_of(const char *name)
{
    struct daemon_processes found = {0};

    return daemon_find(arena, name, &found, NULL) == STATUS_OK ? found.count : 0;
}

static void setup(void)
{
    arena = arena_new();
    kill_fault = fault_find("process.kill");
    freeze = fault_find("process.freeze");
    partition = fault_find("network.partition");
    context.deadline_ns = deadline_in_ms(60000);
    write_file("/tmp/patroni", SLEEPER);
    write_file("/tmp/patroni.py", SLEEPER);
    write_file("/tmp/patronictl", SLEEPER);
}

static void teardown(void)
{
    while (started_count > 0)
        process_kill(&started[--started_count]);
    drive_done();
    arena_free(arena);
}

/* --- processes ------------------------------------------------------------------------------- */

static int be_container(void *)
{
    if (fork() == 0)
        execl(PYTHON, PYTHON, "/tmp/patroni", NULL);
    return pause();
}

START_TEST(patroni_is_found_by_what_it_runs)
{
    struct process container;
    struct process_id container_id, inside;

    ck_assert_int_eq(namespace_fork(CLONE_NEWPID, be_container, NULL, &container, NULL), STATUS_OK);
    ck_assert_int_eq(process_identify(container.pid, &container_id, NULL), STATUS_OK);
    AWAIT(process_child(container_id, &inside));
    start(ARGV(PYTHON, "/tmp/patronictl", "patroni"));
    start(ARGV(PYTHON, "-c", SLEEPER, "patroni"));
    start(ARGV(PYTHON, "/tmp/patroni", "--validate-config"));
    start(ARGV("tail", "-f", "/tmp/patroni"));
    ck_assert_uint_eq(count_of("patroni"), 0);
    start(ARGV(PYTHON, "/tmp/patroni", "patroni.yml"));
    start(ARGV(PYTHON, "-Es", "-W", "ignore", "/tmp/patroni"));
    start(ARGV(PYTHON, "-m", "patroni"));
    start(ARGV(PYTHON, "-umpatroni"));
    ck_assert_uint_eq(count_of("patroni"), 4);

    struct daemon_processes found = {0};
    ck_assert_int_eq(daemon_find_manager(arena, "patroni", NULL, &found, NULL), STATUS_CONFLICT);
    ck_assert_int_eq(process_signal(container_id, SIGKILL, NULL), STATUS_OK);
}
END_TEST

START_TEST(a_killed_manager_counts_though_it_was_restarted)
{
    struct process_id patroni = start(ARGV(PYTHON, "/tmp/patroni"));
    OWNED_JSON json_t *record = drive_prepare(kill_fault, &context, "{'process': 'manager'}");

    drive_expect(kill_fault, &context, record, EFFECT_ABSENT);
    drive_inject(kill_fault, &context, record);
    ck_assert(!process_alive(patroni));
    AWAIT(process_ticks_now() > patroni.start_ticks);
    start(ARGV(PYTHON, "/tmp/patroni"));
    drive_expect(kill_fault, &context, record, EFFECT_ACTIVE);
    ck_assert_str_eq(drive_text(), "1 of 1 patroni processes exited, a new one is running");
    drive_expect_witness(kill_fault, &context, record, EFFECT_UNKNOWN);
    context.ha.process = NULL;
    drive_expect_unsupported(kill_fault, &context, "{'process': 'manager'}", "HA manager");
    drive_expect_unsupported(freeze, &context, "{'process': 'manager'}", "HA manager");
}
END_TEST

START_TEST(haproxy_is_its_master_and_workers)
{
    write_file("/tmp/haproxy.cfg", "listen pg\n bind 127.0.0.1:5000\n timeout client 1s\n");
    start(ARGV("/usr/sbin/haproxy", "-W", "-db", "-f", "/tmp/haproxy.cfg"));
    AWAIT(count_of("haproxy") == 2);
    OWNED_JSON json_t *frozen = drive_prepare(freeze, &context, "{'process': 'haproxy'}");
    drive_inject(freeze, &context, frozen);
    drive_expect(freeze, &context, frozen, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("frozen"), 2);
    drive_undo(freeze, &context, frozen);
    drive_expect(freeze, &context, frozen, EFFECT_ABSENT);
    OWNED_JSON json_t *killed = drive_prepare(kill_fault, &context, "{'process': 'haproxy'}");
    drive_inject(kill_fault, &context, killed);
    drive_expect(kill_fault, &context, killed, EFFECT_ACTIVE);
    ck_assert_uint_eq(count_of("haproxy"), 0);
}
END_TEST

/* It still runs if a signal ends it; a frozen process waits for the thaw. */
static void expect_running(struct process_id id)
{
    ck_assert_int_eq(process_signal(id, SIGTERM, NULL), STATUS_OK);
    ck_assert_int_eq(process_wait_gone(id, deadline_in_ms(5000), NULL), STATUS_OK);
}

START_TEST(patroni_and_postgresql_in_one_cgroup_are_frozen_apart)
{
    struct throwaway server;

    throwaway_start(&server);
    context.data_directory = server.data;
    struct process_id patroni = start_with(
        (struct process_spec){.argv = ARGV(PYTHON, "/tmp/patroni"), .directory = server.data});
    OWNED_JSON json_t *manager =
        drive_prepare(freeze, &context, "{'process': 'patroni', 'method': 'cgroup'}");
    drive_inject(freeze, &context, manager);
    drive_expect(freeze, &context, manager, EFFECT_ACTIVE);
    ck_assert(throwaway_wait_ready(&server, 5000));
    drive_undo(freeze, &context, manager);
    OWNED_JSON json_t *postgres =
        drive_prepare(freeze, &context, "{'process': 'everything', 'method': 'cgroup'}");
    drive_inject(freeze, &context, postgres);
    expect_running(patroni);
    drive_undo(freeze, &context, postgres);
    throwaway_stop(&server);
}
END_TEST

static size_t count_postgres(void)
{
    struct pg_processes all = {0};

    ck_assert_int_eq(pg_processes_list(arena, context.data_directory, &all, NULL), STATUS_OK);
    return all.count;
}

/* Patroni kills a hung server and runs crash recovery in single-user mode before a rewind. */
START_TEST(a_freeze_is_over_when_the_manager_has_replaced_the_server)
{
    struct throwaway server;

    throwaway_start(&server);
    context.data_directory = server.data;
    OWNED_JSON json_t *frozen = drive_prepare(freeze, &context, "{'process': 'everything'}");
    OWNED_JSON json_t *killed = drive_prepare(kill_fault, &context, "{'process': 'everything'}");
    drive_inject(freeze, &context, frozen);
    drive_inject(kill_fault, &context, killed);
    start_with((struct process_spec){.argv = ARGV("sh", "-c",
                                                  "sleep 60 | \"$1\" --single -D \"$0\" postgres",
                                                  server.data, test_postgres_program("postgres")),
                                     .user = "postgres"});
    AWAIT(count_postgres() == 1);
    drive_expect(freeze, &context, frozen, EFFECT_ABSENT);
    ck_assert_int_eq(drive_number("alive"), 0);
    drive_undo(freeze, &context, frozen);
    process_kill(&started[--started_count]);
    throwaway_stop(&server);
}
END_TEST

/* --- the DCS --------------------------------------------------------------------------------- */

/* As Patroni asks: through etcd's JSON gateway. */
static bool etcd_answers(const struct net_node *from, const char *address)
{
    const char *url = arena_printf(arena, "http://%s:%d/v3/kv/range", address, DCS_PORT);
    int back = from != NULL ? net_enter(from) : -1;
    enum status status =
        process_run(&(struct process_spec){.argv = ARGV("curl", "-sf", "--noproxy", "*", "-m",
                                                        from != NULL ? "5" : "0.3", "-d",
                                                        "{\"key\": \"YQ==\"}", url),
                                           .timeout_ms = 10000},
                    NULL, NULL);

    if (from != NULL)
        net_leave(back);
    return status == STATUS_OK;
}

static void start_etcd(const char *user)
{
    start_with((struct process_spec){
        .argv = ARGV("etcd", "--data-dir", arena_printf(arena, "/tmp/etcd-%s", user),
                     "--listen-client-urls", "http://0.0.0.0:2379", "--advertise-client-urls",
                     "http://10.9.0.1:2379", "--heartbeat-interval", "20", "--election-timeout",
                     "100", "--log-level", "panic"),
        .user = user});
    AWAIT(etcd_answers(&n2, "10.9.0.1"));
}

static void network_up(void)
{
    net_node_up(&n2, 2);
    net_node_up(&dcs_host, 3);
    net_listen(&n2, AGENT_PORT);
    net_listen(&n2, DCS_PORT);
    net_listen(&n2, PEER_PORT);
}

static void network_down(void)
{
    net_node_down(&n2);
    net_node_down(&dcs_host);
}

static bool arrives(int from, int to)
{
    ck_assert_int_eq(send(from, "x", 1, MSG_NOSIGNAL), 1);
    return poll(&(struct pollfd){.fd = to, .events = POLLIN}, 1, 200) > 0;
}

START_TEST(only_this_nodes_clients_lose_the_dcs)
{
    network_up();
    int listener = net_listen(&dcs_host, DCS_PORT);
    start_etcd("root");
    OWNED_FD int client = net_connect(NULL, "10.9.0.3", DCS_PORT);
    OWNED_FD int served = accept(listener, NULL, NULL);
    OWNED_JSON json_t *record =
        drive_prepare(partition, &context, "{'peers': ['n1', 'n2'], 'only': 'dcs'}");

    drive_inject(partition, &context, record);
    drive_expect(partition, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(drive_number("cut"), 3);
    ck_assert_int_eq(drive_number("established_cut"), 1);
    ck_assert(!arrives(client, served) && !arrives(served, client));
    ck_assert(!etcd_answers(NULL, "127.0.0.1") && !etcd_answers(NULL, "10.9.0.1"));
    ck_assert(etcd_answers(&n2, "10.9.0.1"));
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", PEER_PORT), TCP_CONNECTED);
    struct fault_context witness = context;
    witness.node = "n2";
    drive_expect_witness(partition, &witness, record, EFFECT_UNKNOWN);
    drive_undo(partition, &context, record);
    drive_expect(partition, &context, record, EFFECT_ABSENT);
    AWAIT(etcd_answers(NULL, "127.0.0.1"));
    network_down();
}
END_TEST

START_TEST(an_etcd_with_its_own_user_may_restart_during_the_cut)
{
    network_up();
    start_etcd("nobody");
    OWNED_JSON json_t *record =
        drive_prepare(partition, &context, "{'peers': ['n2'], 'only': 'dcs', 'action': 'reject'}");

    drive_inject(partition, &context, record);
    process_kill(&started[--started_count]);
    start_etcd("nobody");
    drive_expect(partition, &context, record, EFFECT_ACTIVE);
    ck_assert_int_eq(net_call(NULL, "127.0.0.1", DCS_PORT), TCP_REFUSED);
    drive_undo(partition, &context, record);
    network_down();
}
END_TEST

START_TEST(a_connection_to_an_unlisted_dcs_host_makes_the_cut_partial)
{
    network_up();
    net_listen(&dcs_host, DCS_PORT);
    context.ha.dcs = NULL;
    OWNED_FD int client = net_connect(NULL, "10.9.0.3", DCS_PORT);
    OWNED_JSON json_t *record =
        drive_prepare(partition, &context, "{'peers': ['n2'], 'only': 'dcs'}");

    ck_assert_int_ge(client, 0);
    drive_inject(partition, &context, record);
    drive_expect(partition, &context, record, EFFECT_PARTIAL);
    ck_assert_ptr_nonnull(strstr(drive_text(), "10.9.0.3 is not in the topology"));
    drive_undo(partition, &context, record);
    network_down();
}
END_TEST

START_TEST(dcs_hosts_without_an_agent_are_cut)
{
    network_up();
    net_listen(&dcs_host, DCS_PORT);
    OWNED_JSON json_t *record =
        drive_prepare(partition, &context, "{'peers': [], 'dcs-hosts': true}");

    drive_inject(partition, &context, record);
    drive_expect(partition, &context, record, EFFECT_ACTIVE);
    ck_assert_ptr_nonnull(strstr(drive_text(), "outside the topology only the DCS port is cut"));
    ck_assert_int_eq(net_call(NULL, "10.9.0.3", DCS_PORT), TCP_SILENT);
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", DCS_PORT), TCP_SILENT);
    ck_assert_int_ne(net_call(NULL, "10.9.0.2", DCS_PORT + 1), TCP_SILENT);
    ck_assert_int_eq(net_call(NULL, "127.0.0.1", DCS_PORT), TCP_SILENT); /* as a Consul agent */
    drive_undo(partition, &context, record);
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", DCS_PORT), TCP_CONNECTED);
    drive_expect_invalid(partition, "{'peers': ['n2'], 'only': 'dcs', 'port': 1}", "port");
    network_down();
}
END_TEST

START_TEST(faults_name_their_kind_of_failure)
{
    static const struct {
        const char *fault, *params;
        enum fault_failure failure;
    } kinds[] = {
        {"node.isolate", "{}", FAILURE_NODE},
        {"node.crash", "{}", FAILURE_NODE},
        {"process.kill", "{'process': 'everything'}", FAILURE_POSTGRES},
        {"process.kill", "{'process': 'postmaster', 'signal': 'term'}", FAILURE_OTHER},
        {"process.kill", "{'process': 'patroni'}", FAILURE_MANAGER_EXIT},
        {"memory.oom", "{'process': 'backend'}", FAILURE_OTHER},
        {"process.freeze", "{'process': 'everything'}", FAILURE_HANG},
        {"process.freeze", "{'process': 'postmaster'}", FAILURE_PARTIAL_HANG},
        {"disk.freeze", "{}", FAILURE_PARTIAL_HANG},
        {"process.freeze", "{'process': 'manager'}", FAILURE_MANAGER},
        {"process.freeze", "{'process': 'etcd'}", FAILURE_OTHER},
        {"network.partition", "{'peers': ['n2'], 'only': 'dcs'}", FAILURE_DCS_LINK},
        {"network.partition", "{'peers': ['n2']}", FAILURE_OTHER},
    };

    for (size_t i = 0; i < countof(kinds); i++) {
        const struct fault *fault = fault_find(kinds[i].fault);
        OWNED_JSON json_t *params = drive_params(fault, kinds[i].params);
        ck_assert_msg(fault_failure_kind(fault, params) == kinds[i].failure, "%s %s",
                      kinds[i].fault, kinds[i].params);
    }
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {patroni_is_found_by_what_it_runs,
                                  a_killed_manager_counts_though_it_was_restarted,
                                  haproxy_is_its_master_and_workers,
                                  patroni_and_postgresql_in_one_cgroup_are_frozen_apart,
                                  a_freeze_is_over_when_the_manager_has_replaced_the_server,
                                  only_this_nodes_clients_lose_the_dcs,
                                  an_etcd_with_its_own_user_may_restart_during_the_cut,
                                  a_connection_to_an_unlisted_dcs_host_makes_the_cut_partial,
                                  dcs_hosts_without_an_agent_are_cut,
                                  faults_name_their_kind_of_failure};
    const char *why = access("/usr/bin/etcd", X_OK) != 0 || access("/usr/sbin/haproxy", X_OK) != 0
                          ? "etcd and HAProxy are not installed"
                          : throwaway_isolate();

    if (why == NULL)
        net_hub_up();
    return run_suite_unless(why, "faults on daemons", 60, setup, teardown, tests, countof(tests));
}

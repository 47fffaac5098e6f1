/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * The agent asks a real HAProxy, and the audit evaluates the answer. All runs in namespaces of its
 * own, where stand-ins for the members listen on 127.0.0.11 to 127.0.0.13.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <sys/un.h>
#include <unistd.h>

#include "agents/host/host_facts.h"
#include "faults/common/daemons.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "tests/support/commands.h"
#include "tests/support/postgres/throwaway_postgres.h"
#include "tests/unit/orchestrator/audit/healthy_cluster.h"

#define HAPROXY "/usr/sbin/haproxy"
#define CONFIG "/tmp/haproxy.cfg"
#define STATS "/tmp/stats.sock"
#define SECRET "hunter2"
#define SOCKET " stats socket " STATS " mode 660 level admin\n"
#define DEFAULTS                                                                                   \
    "defaults\n mode tcp\n timeout connect 4s\n timeout client 30m\n timeout server 30m\n"
#define SERVER(n, rest) " server pg" #n " 127.0.0.1" #n rest "\n"
#define SERVERS(rest) SERVER(1, rest) SERVER(2, rest) SERVER(3, rest)
#define CHECKED ":5432 check port 8008"
#define PRIMARY_CHECK " option httpchk OPTIONS /primary\n http-check expect status 200\n"
#define REPLICA_CHECK " option httpchk OPTIONS /replica\n http-check expect status 200\n"
#define TWO(bind)                                                                                  \
    DEFAULTS "listen pg\n bind " bind "\n" PRIMARY_CHECK SERVER(1, CHECKED) SERVER(2, CHECKED)
#define THREE(bind) TWO(bind) SERVER(3, CHECKED)

enum { MEMBERS = CLIENT, CALLS = 6, WAIT_MS = 20000 };

static const char *const addresses[] = {"127.0.0.11", "127.0.0.12", "127.0.0.13", "127.0.0.1"};
static struct fault_peer peers[NODES];
static struct session session;
static struct process members = {.pidfd = -1}, haproxy = {.pidfd = -1};

/* ---- the members ---- */

static int listen_on(const char *address, int port)
{
    struct sockaddr_in own = {.sin_family = AF_INET, .sin_port = htons((uint16_t) port)};
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    inet_pton(AF_INET, address, &own.sin_addr);
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    ck_assert(bind(fd, (struct sockaddr *) &own, sizeof own) == 0 && listen(fd, SOMAXCONN) == 0);
    return fd;
}

/* Patroni's API, and for a request that is not HTTP the result of pg_is_in_recovery(). */
static void answer_check(int fd, bool primary)
{
    char request[512] = "";

    if (recv(fd, request, sizeof request - 1, 0) <= 0)
        return;
    bool passes = (strstr(request, "/replica") == NULL) == primary;
    const char *reply = strstr(request, "HTTP") == NULL ? (primary ? "f" : "t")
                        : passes ? "HTTP/1.0 200 OK\r\n\r\nOK : master"
                                 : "HTTP/1.0 503 Service Unavailable\r\n\r\n" SECRET;
    send(fd, reply, strlen(reply), MSG_NOSIGNAL);
}

static int serve_checks(void *argument)
{
    struct pollfd *listeners = argument;

    while (poll(listeners, MEMBERS, -1) > 0)
        for (size_t i = 0; i < MEMBERS; i++) {
            OWNED_FD int fd = listeners[i].revents != 0 ? accept(listeners[i].fd, NULL, NULL) : -1;

            if (fd >= 0)
                answer_check(fd, i == PRIMARY);
        }
    return 1;
}

static void use_endpoint(const char *address)
{
    session.endpoint_address = topology.endpoint.address = address;
    topology.endpoint.port = session.endpoint_port = 5000;
}

static void setup(void)
{
    struct pollfd listeners[MEMBERS];

    arena = arena_new();
    make_healthy();
    for (size_t i = 0; i < NODES; i++) {
        nodes[i].address = addresses[i];
        peers[i] = (struct fault_peer){
            .name = nodes[i].name, .address = addresses[i], .lacks_database = i == CLIENT};
    }
    for (size_t i = 0; i < MEMBERS; i++) {
        listen_on(addresses[i], 5432); /* the kernel's queue holds the connections */
        listeners[i] = (struct pollfd){.fd = listen_on(addresses[i], 8008), .events = POLLIN};
    }
    nodes[CLIENT].roles |= ROLE_PROXY;
    session = (struct session){.node = "c1", .peer_count = NODES, .peers = peers};
    use_endpoint("127.0.0.100");
    ck_assert_int_eq(process_fork(serve_checks, listeners, &members, NULL), STATUS_OK);
}

/* ---- HAProxy ---- */

static void stop(void)
{
    struct daemon_processes found = {0};
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    if (haproxy.pidfd >= 0)
        kill(haproxy.pid, SIGTERM); /* a master ends its workers */
    while (daemon_find(arena, "haproxy", &found, NULL) == STATUS_OK)
        ck_assert(wait_more(deadline_ns, 5));
    process_kill(&haproxy);
}

static void teardown(void)
{
    stop();
    process_kill(&members);
    arena_free(arena);
}

/* `text` continues the section global. The first checks are not spread over their interval. */
static void write_config(const char *text)
{
    OWNED_FILE FILE *file = fopen(CONFIG, "we");

    fprintf(file, "global\n max-spread-checks 1\n nbthread 1\n maxconn 100\n%s", text);
}

/* "SEVERITY NODE: TEXT" for each finding of the proxy's rules. */
static const char *diagnose(void)
{
    json_t *config = host_daemon_config("haproxy", &session, deadline_in_ms(WAIT_MS));
    OWNED_MEMORY char *sent = json_dumps(config, 0);
    const char *all = "";

    if (config == NULL)
        return "not started";
    ck_assert_ptr_null(strstr(sent, SECRET));
    json_t *host = json_own(arena, json_deep_copy(facts->nodes[CLIENT].facts[FACT_HOST].json));
    json_object_set_new(host, "haproxy", config);
    facts->nodes[CLIENT].facts[FACT_HOST].json = host;
    const struct audit_findings findings = audit_all(facts);
    EACH (finding, findings) {
        bool decides = audit_is_cluster_error(finding) || finding->rule->takeover != TAKEOVER_WORKS;

        if (strncmp(finding->rule->id, "proxy-", 6) == 0)
            all = arena_printf(arena, "%s%s %s: %s\n", all,
                               !finding->checked ? "unchecked"
                               : decides         ? "error"
                                                 : "warning",
                               finding->node, finding->text);
    }
    return all;
}

static bool listens(void)
{
    const char *const argv[] = {"grep", "-q", ":1388 00000000:0000 0A", "/proc/net/tcp", NULL};

    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = WAIT_MS}, NULL, NULL) ==
           STATUS_OK;
}

static void start(const char *config, bool master)
{
    const char *const argv[] = {
        HAPROXY, "-q", "-db", "-f", CONFIG, master ? "-W" : NULL, "-S", "/tmp/master.sock,mode,600",
        NULL};
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    stop();
    write_config(config);
    ck_assert_int_eq(
        process_start(&(struct process_spec){.argv = argv, .inherit_output = true}, &haproxy, NULL),
        STATUS_OK);
    while (!listens())
        ck_assert_msg(wait_more(deadline_ns, 5), "HAProxy does not start with\n%s", config);
}

static void tell(const char *command)
{
    const struct sockaddr_un address = {.sun_family = AF_UNIX, .sun_path = STATS};
    OWNED_FD int fd = socket(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0);
    char reply[128] = "";

    ck_assert_int_eq(connect(fd, (const struct sockaddr *) &address, sizeof address), 0);
    dprintf(fd, "%s\n", command);
    ck_assert_int_gt(recv(fd, reply, sizeof reply - 1, MSG_WAITALL), 0);
    ck_assert_str_eq(reply, "\n");
}

/* The answer once HAProxy has checked each server. */
static const char *settled(void)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);
    const char *text;

    while (strstr(text = diagnose(), "has no result of its health check") != NULL)
        ck_assert_msg(wait_more(deadline_ns, 10), "%s", text);
    return text;
}

#define NO_SOCKET                                                                                  \
    "unchecked c1: HAProxy answers on no master socket, and on no `stats socket` of level "        \
    "operator or admin\n"
#define ERROR(why) "error n3: HAProxy on c1 never routes to it through port 5000: " why "\n"
#define WARNING(why)                                                                               \
    "warning n3: by its files, HAProxy on c1 would not route to it through port 5000: " why "\n"
#define DOUBT(why) "unchecked c1: HAProxy's route to n3: " why "\n"

/* ---- healthy set-ups ---- */

/* The first five follow the structure and the options of their sources, with other addresses. */
/* clang-format off */
static const struct {
    const char *source, *config;
    bool master;
} healthy[] = {
    {"github.com/patroni/patroni, extras/confd/templates/haproxy.tmpl; with a master socket",
     DEFAULTS "listen stats\n mode http\n bind *:7000\n stats enable\n stats uri /\n"
              "listen master\n bind *:5000\n option httpchk OPTIONS /master\n"
              " default-server inter 3s fall 3 rise 2 on-marked-down shutdown-sessions\n"
     SERVERS(":5432 maxconn 100 check port 8008")
     "listen replicas\n bind *:5001\n" REPLICA_CHECK SERVERS(CHECKED),
     true},
    {"github.com/vitabaks/autobase, automation/roles/haproxy/templates/haproxy.cfg.j2",
     " chroot /tmp\n stats socket " STATS " mode 660 level admin expose-fd listeners\n"
     " stats timeout 30s\n user nobody\n" DEFAULTS " timeout queue 5s\n"
     "listen master\n bind 127.0.0.100:5000\n" PRIMARY_CHECK
     " default-server inter 3s fastinter 1s fall 3 rise 4 on-marked-down shutdown-sessions\n"
     SERVERS(CHECKED)
     "listen replicas\n bind 127.0.0.100:5001\n balance roundrobin\n" REPLICA_CHECK
     SERVERS(CHECKED),
     false},
    {"github.com/pgsty/pigsty, roles/pgsql/templates/service.cfg; with a stats socket",
     SOCKET DEFAULTS "listen pg-test-primary\n bind *:5000\n balance roundrobin\n option httpchk\n"
     " http-check send meth OPTIONS uri /primary\n http-check expect status 200\n"
     " default-server inter 3s fastinter 1s downinter 5s rise 3 fall 3 on-marked-down"
     " shutdown-sessions slowstart 30s maxconn 3000 maxqueue 128 weight 100\n"
     SERVERS(":5432\t check port 8008 weight 100 "),
     false},
    {"github.com/gplv2/haproxy-postgresql, haproxy-example.cfg; with a shorter dialogue",
     "\tstats socket " STATS "\n" DEFAULTS " option redispatch\n"
     "listen statistics\n bind *:8182\n mode http\n stats enable\n stats auth admin:" SECRET "\n"
     "frontend front_pg\n bind *:5000\n acl single nbsrv(backend_pg) eq 1\n"
     " tcp-request connection reject if !single\n default_backend backend_pg\n"
     "backend backend_pg\n option tcp-check\n tcp-check connect\n tcp-check send-binary 51\n"
     " tcp-check expect binary 66 # f\n"
     SERVERS(":5432 check inter 5000 fastinter 2000 downinter 5000 rise 2 fall 3 port 8008 # x"),
     false},
    {"github.com/cossacklabs/acra-balancer-demo, _scripts/haproxy-pgsql/docker-entrypoint.sh; "
     "with a master socket",
     DEFAULTS "listen pgsql-rw\n bind *:5000\n option httpchk GET /\n"
     " http-check expect string OK\\ :\\ master\n balance roundrobin\n"
     " default-server port 8008 inter 2s downinter 5s rise 3 fall 2 slowstart 60s weight 100\n"
     SERVERS(":5432 check"),
     true},
    {"one port on two addresses",
     SOCKET DEFAULTS "listen reads\n bind 127.0.0.101:5000\n" REPLICA_CHECK SERVER(2, CHECKED)
     SERVER(3, CHECKED) THREE("127.0.0.100:5000"),
     false},
    {"a rule chooses the backend, and the stats socket is a port",
     " stats socket ipv4@127.0.0.1:9999\n" DEFAULTS
     "frontend in\n bind :5000\n use_backend writes if { dst 127.0.0.100 }\n"
     " default_backend reads\n"
     "backend reads\n" SERVER(1, CHECKED) "backend writes\n" PRIMARY_CHECK SERVERS(CHECKED),
     false},
};
/* clang-format on */

static void await_answer(const char *expected)
{
    int64_t deadline_ns = deadline_in_ms(WAIT_MS);

    for (const char *text; strcmp(text = diagnose(), expected) != 0;)
        ck_assert_msg(wait_more(deadline_ns, 10), "%s", text);
}

START_TEST(six_calls_find_nothing_in_healthy_set_ups)
{
    for (size_t i = 0; i < countof(healthy); i++) {
        int64_t deadline_ns = deadline_in_ms(WAIT_MS);
        const char *text;

        start(healthy[i].config, healthy[i].master);
        /* Until the first checks have ended, the route is not checked. It is never a finding. */
        while (strncmp(text = diagnose(), "unchecked", 9) == 0)
            ck_assert_msg(wait_more(deadline_ns, 10), "%s: %s", healthy[i].source, text);
        for (int call = 0; call < CALLS; call++, text = diagnose())
            ck_assert_msg(text[0] == '\0', "%s: %s", healthy[i].source, text);
    }
}
END_TEST

/* ---- what the running HAProxy shows ---- */

START_TEST(a_state_that_was_set_at_runtime_counts)
{
    static const char *const changes[][3] = {
        {"disable server pg/pg3", "enable server pg/pg3", ERROR("server pg/pg3 is in maintenance")},
        {"set server pg/pg3 state drain", "set server pg/pg3 state ready",
         ERROR("server pg/pg3 is drained or has the weight 0")},
        {"set weight pg/pg3 0", "set weight pg/pg3 1",
         ERROR("server pg/pg3 is drained or has the weight 0")},
        {"disable health pg/pg3", "enable health pg/pg3",
         ERROR("server pg/pg3 is down, and its health check is disabled")},
    };

    start(SOCKET TWO(":5000") SERVER(3, CHECKED " inter 50 disabled"), false);
    ck_assert_str_eq(settled(), changes[0][2]);
    for (size_t i = 0; i < countof(changes); i++) {
        tell("set server pg/pg3 health down"); /* as its next check would */
        tell(changes[i][0]);
        ck_assert_str_eq(settled(), changes[i][2]);
        tell(changes[i][1]);
        ck_assert_str_eq(settled(), "");
    }
}
END_TEST

START_TEST(a_server_counts_only_once_it_is_loaded)
{
    start(TWO(":5000") ".if defined(NOT_SET)\n" SERVER(3, CHECKED) ".endif\n", true);
    await_answer(ERROR("it has no server for it")); /* a new master opens its socket again */
    write_config(THREE(":5000"));
    ck_assert_str_eq(settled(), ERROR("it has no server for it"));
    facts->state.members[OTHER_STANDBY].never_promoted = true;
    ck_assert_str_eq(settled(), "");
    facts->state.members[OTHER_STANDBY].never_promoted = false;
    kill(haproxy.pid, SIGUSR2);
    await_answer("");
}
END_TEST

START_TEST(a_member_and_its_health_check_must_be_reachable)
{
    start(SOCKET TWO(":5000") SERVER(3, ":5432 check port 8009"), false);
    ck_assert_str_eq(settled(), ERROR("server pg/pg3 takes no connection for its health check"));
    start(SOCKET TWO(":5000") SERVER(3, CHECKED " check-ssl verify none"), false);
    ck_assert_str_eq(settled(), ERROR("server pg/pg3 fails the TLS handshake of its health check"));
    start(SOCKET TWO(":5000") SERVER(3, ":5433 check port 8008"), false);
    ck_assert_str_eq(settled(),
                     ERROR("server pg/pg3 takes no connection from that host on port 5433"));
    facts->state.members[OTHER_STANDBY].running = false;
    ck_assert_str_eq(settled(),
                     DOUBT("server pg/pg3 takes no connection from that host on port 5433"));
}
END_TEST

/* ---- what it does not show ---- */

START_TEST(what_may_be_meant_is_not_checked)
{
    start(SOCKET DEFAULTS "listen pg\n bind :5000\n" SERVER(1, CHECKED) SERVER(2, CHECKED)
              SERVER(3, ":5432 check port 8009"),
          false);
    ck_assert_str_eq(settled(), DOUBT("server pg/pg3 takes no connection for its health check"));
    start(SOCKET TWO(":5000") SERVER(4, CHECKED), false);
    ck_assert_str_eq(settled(), DOUBT("127.0.0.14 may be its address"));
    start(SOCKET DEFAULTS "listen pg\n bind :5000\n" SERVER(2, CHECKED), false);
    ck_assert_str_eq(settled(),
                     "unchecked c1: HAProxy's backend pg is not known to lead to the primary\n");
}
END_TEST

START_TEST(the_files_alone_only_warn)
{
    start(THREE(":5000"), false);
    for (int call = 0; call < CALLS; call++)
        ck_assert_str_eq(diagnose(), NO_SOCKET);
    start(" stats socket " STATS " level user\n" TWO(":5000"), false);
    ck_assert_str_eq(diagnose(), NO_SOCKET WARNING("it has no server for it"));
    start(DEFAULTS "listen other\n bind 127.0.0.101:5000\n" SERVER(1, CHECKED)
              THREE("127.0.0.100:5000"),
          false);
    ck_assert_str_eq(diagnose(), NO_SOCKET);
    use_endpoint("db.example"); /* either listener */
    ck_assert_str_eq(diagnose(), NO_SOCKET);
}
END_TEST

#define NO_LISTENER "unchecked c1: HAProxy has no listener on this host for 192.0.2.1 port 5000\n"

START_TEST(a_spare_proxy_is_asked_too)
{
    use_endpoint("192.0.2.1");
    start(SOCKET TWO(":5000"), false);
    ck_assert_str_eq(settled(), ERROR("it has no server for it"));
    must_shell("echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind");
    start(SOCKET THREE("192.0.2.1:5000"), false);
    ck_assert_str_eq(diagnose(), NO_LISTENER);
    tell("disable server pg/pg3");
    ck_assert_str_eq(diagnose(), NO_LISTENER WARNING("server pg/pg3 is in maintenance"));
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {six_calls_find_nothing_in_healthy_set_ups,
                                  a_state_that_was_set_at_runtime_counts,
                                  a_server_counts_only_once_it_is_loaded,
                                  a_member_and_its_health_check_must_be_reachable,
                                  what_may_be_meant_is_not_checked,
                                  the_files_alone_only_warn,
                                  a_spare_proxy_is_asked_too};

    return run_suite_unless(access(HAPROXY, X_OK) == 0 ? throwaway_isolate()
                                                       : "HAProxy is not installed",
                            "proxy routes", 60, setup, teardown, tests, countof(tests));
}

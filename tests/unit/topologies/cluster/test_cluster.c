/* SPDX-License-Identifier: MIT */
/* tier: fast */
/*
 * The cluster against a scripted agent: a real TLS server on loopback, in the same loop, that
 * answers as the test tells it to.
 */
#include <arpa/inet.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mount.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/version.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/rpc/rpc.h"
#include "lib/rpc/tls.h"
#include "tests/support/suite.h"
#include "tests/unit/topologies/cluster/fake_agent.h"
#include "topologies/cluster/cluster.h"

enum { AGENTS = 2, WAIT_MS = 5000 };

static char folder[64];
static struct fake fakes[AGENTS];
static struct topology_node nodes[AGENTS];
static struct topology topology;
static struct cluster *cluster;
static SSL_CTX *agent_tls[AGENTS];
static int connected, lost, clocks;
static int64_t last_offset_ns, last_error_ns, last_guardian_ns, slowest_ns[AGENTS];
static char last_notification[64];
static struct error invalid_reply;

static const struct rpc_events fake_events = {.message = on_fake_message, .closed = on_fake_closed};

static void on_accept(void *argument, short)
{
    struct fake *fake = argument;
    struct error err;
    int fd = accept4(fake->listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC);

    if (fd < 0)
        return;
    fake->connections++;
    rpc_free(fake->rpc);
    ck_assert_int_eq(rpc_new(cluster_loop(cluster), agent_tls[fake - fakes], fd, true, NULL, 3000,
                             &fake_events, fake, &fake->rpc, &err),
                     STATUS_OK);
}

/* ---- fixture ---- */

static const char *in_folder(const char *name)
{
    static char paths[8][128];
    static unsigned next;
    char *path = paths[next++ % 8];

    snprintf(path, sizeof paths[0], "%s/%s", folder, name);
    return path;
}

static void make_fake(int index, const char *name)
{
    struct fake *fake = &fakes[index];
    struct sockaddr_in address;
    socklen_t size = sizeof address;
    struct error err;
    char certificate[32], key[32];

    *fake = (struct fake){.name = name};
    ck_assert_int_eq(pki_issue(folder, name, TLS_AGENT, 1, &err), STATUS_OK);
    snprintf(certificate, sizeof certificate, "%s.crt", name);
    snprintf(key, sizeof key, "%s.key", name);
    struct tls_files files = {in_folder("ca.crt"), in_folder(certificate), in_folder(key)};
    ck_assert_int_eq(tls_context(TLS_AGENT, &files, &agent_tls[index], &err), STATUS_OK);
    ck_assert_int_eq(rpc_listen("127.0.0.1", 0, &fake->listener, &err), STATUS_OK);
    ck_assert_int_eq(getsockname(fake->listener, (struct sockaddr *) &address, &size), 0);
    fake->port = ntohs(address.sin_port);
    nodes[index] = (struct topology_node){
        .name = name, .address = "127.0.0.1", .agent_port = fake->port, .roles = ROLE_CLIENT};
}

static void setup(void)
{
    struct error err;

    signal(SIGPIPE, SIG_IGN);
    strcpy(folder, "/tmp/ordeal-cluster-XXXXXX");
    ck_assert_ptr_nonnull(mkdtemp(folder));
    ck_assert_int_eq(pki_init(folder, 1, &err), STATUS_OK);
    ck_assert_int_eq(pki_issue(folder, "orchestrator", TLS_ORCHESTRATOR, 1, &err), STATUS_OK);
    make_fake(0, "n1");
    make_fake(1, "n2");
    topology = (struct topology){.name = "test", .node_count = AGENTS, .nodes = nodes};
    topology.control.ca = in_folder("ca.crt");
    topology.control.certificate = in_folder("orchestrator.crt");
    topology.control.key = in_folder("orchestrator.key");
    connected = lost = clocks = 0;
    last_notification[0] = '\0';
}

static void teardown(void)
{
    const char *argv[] = {"rm", "-rf", folder, NULL};
    struct error err;

    cluster_free(cluster);
    cluster = NULL;
    for (int i = 0; i < AGENTS; i++) {
        close(fakes[i].listener);
        SSL_CTX_free(agent_tls[i]);
        json_decref(fakes[i].held);
        json_decref(fakes[i].session);
        json_decref(fakes[i].last_params);
    }
    ck_assert_int_eq(
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = 5000}, NULL, &err),
        STATUS_OK);
}

static void on_notification(void *, const struct topology_node *node, const char *method,
                            const json_t *params)
{
    snprintf(last_notification, sizeof last_notification, "%s %s %d", node->name, method,
             (int) json_number(params, "acked", -1));
}

static void on_connection(void *, const struct topology_node *, bool up, const struct error *reason)
{
    ck_assert(up == (reason == NULL));
    if (up)
        connected++;
    else
        lost++;
}

static void on_clock(void *, const struct topology_node *, int64_t offset_ns, int64_t error_ns)
{
    clocks++;
    last_offset_ns = offset_ns;
    last_error_ns = error_ns;
}

static void on_heartbeat(void *, const struct topology_node *node, int64_t took_ns,
                         int64_t guardian_ns)
{
    int64_t *slowest = &slowest_ns[node - nodes];

    if (guardian_ns >= 0)
        last_guardian_ns = guardian_ns;
    *slowest = took_ns > *slowest ? took_ns : *slowest;
}

static void on_invalid_reply(void *, const struct error *reason)
{
    invalid_reply = *reason;
}

static void start(void)
{
    struct cluster_options options = {.run = "r-1",
                                      .heartbeat_ms = 20,
                                      .events = {.notification = on_notification,
                                                 .connection = on_connection,
                                                 .clock = on_clock,
                                                 .heartbeat = on_heartbeat,
                                                 .invalid_reply = on_invalid_reply}};
    struct error err = {0};

    ck_assert_msg(cluster_new(&topology, &options, &cluster, &err) == STATUS_OK, "%s", err.message);
    for (int i = 0; i < AGENTS; i++)
        fakes[i].watch =
            loop_watch(cluster_loop(cluster), fakes[i].listener, POLLIN, on_accept, &fakes[i]);
}

static void start_connected(void)
{
    struct error err = {0};

    start();
    ck_assert_msg(cluster_wait_connected(cluster, NULL, deadline_in_ms(WAIT_MS), &err) == STATUS_OK,
                  "%s", err.message);
}

/* The fakes live in the same loop: when the cluster goes, their sockets must be gone before. */
static void stop(void)
{
    for (int i = 0; i < AGENTS; i++) {
        loop_remove(cluster_loop(cluster), fakes[i].watch);
        rpc_free(fakes[i].rpc);
        fakes[i].rpc = NULL;
    }
    cluster_free(cluster);
    cluster = NULL;
}

/* ---- tests ---- */

static bool clocks_known(void *)
{
    int64_t offset_ns, error_ns;
    struct error err;

    return cluster_clock(cluster, "n1", &offset_ns, &error_ns, &err) == STATUS_OK &&
           cluster_clock(cluster, "n2", &offset_ns, &error_ns, &err) == STATUS_OK;
}

START_TEST(connects_and_knows_the_clocks)
{
    struct error err = {0};
    int64_t offset_ns = 0, error_ns = 0;

    start_connected();
    ck_assert(cluster_connected(cluster, "n1"));
    ck_assert(!cluster_connected(cluster, "n9"));
    ck_assert_int_eq(connected, AGENTS);
    ck_assert_str_eq(cluster_run(cluster), "r-1");
    ck_assert_int_eq(cluster_wait(cluster, clocks_known, NULL, deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_int_ge(clocks, AGENTS);
    ck_assert_int_eq(cluster_clock(cluster, "n1", &offset_ns, &error_ns, &err), STATUS_OK);
    int64_t wrong_ns = llabs(offset_ns - SKEW_MS * NS_PER_MS);
    ck_assert_msg(wrong_ns <= error_ns, "off by %lld ns, said %lld", (long long) wrong_ns,
                  (long long) error_ns);
    ck_assert_int_lt(error_ns, 100 * NS_PER_MS);
    stop();
}
END_TEST

START_TEST(calls_and_jobs)
{
    OWNED_JSON json_t *echo = NULL;
    OWNED_JSON json_t *work = NULL;
    struct error err = {0};

    start_connected();
    ck_assert_int_eq(
        cluster_call(cluster, "n1", "echo", json_pack("{s:i}", "a", 5), 1000, &echo, &err),
        STATUS_OK);
    ck_assert_int_eq(json_number(echo, "a", 0), 5);
    ck_assert_int_eq(cluster_call(cluster, "n2", "work", NULL, 1000, &work, &err), STATUS_OK);
    ck_assert_str_eq(json_text(work, "done", ""), "yes");
    ck_assert_int_eq(cluster_call(cluster, "n1", "fail", NULL, 1000, NULL, &err), STATUS_DATABASE);
    ck_assert_str_eq(err.message, "n1: fail: relation is gone");
    ck_assert_int_eq(cluster_call(cluster, "n1", "work.fail", NULL, 1000, NULL, &err),
                     STATUS_TIMEOUT);
    ck_assert_str_eq(err.message, "n1: work.fail: too slow");
    OWNED_JSON json_t *effect = NULL;
    json_t *secret = json_pack("{s:s}", "text", "app.dsn is x, was sesame");
    ck_assert_int_eq(cluster_call(cluster, "n1", "echo", secret, 1000, &effect, &err), STATUS_OK);
    ck_assert_str_eq(json_text(effect, "text", ""), "app.dsn is [redacted]");
    stop();
}
END_TEST

START_TEST(a_call_has_a_deadline)
{
    struct error err = {0};
    int64_t before_ns;

    start_connected();
    before_ns = clock_boot_ns();
    ck_assert_int_eq(cluster_call(cluster, "n1", "hold", NULL, 100, NULL, &err), STATUS_TIMEOUT);
    ck_assert_int_ge(clock_boot_ns() - before_ns, 100 * NS_PER_MS);
    ck_assert_str_eq(err.message, "n1: hold: no answer within 100 ms");
    /* the answer that comes too late harms nobody */
    answer(&fakes[0], fakes[0].held, json_object());
    ck_assert_int_eq(cluster_call(cluster, "n1", "echo", NULL, 1000, NULL, &err), STATUS_OK);
    stop();
}
END_TEST

START_TEST(calls_go_out_together)
{
    struct cluster_request requests[] = {
        {.node = "n1", .method = "echo", .params = json_pack("{s:i}", "a", 1), .timeout_ms = 1000},
        {.node = "n2", .method = "fail", .timeout_ms = 1000},
        {.node = "n1", .method = "hold", .timeout_ms = 100},
        {.node = "n2", .method = "work", .timeout_ms = 1000},
    };

    start_connected();
    cluster_call_all(cluster, requests, 4);
    ck_assert_int_eq(requests[0].status, STATUS_OK);
    ck_assert_int_eq(json_number(requests[0].result, "a", 0), 1);
    ck_assert_int_eq(requests[1].status, STATUS_DATABASE);
    ck_assert_ptr_null(requests[1].result);
    ck_assert_int_eq(requests[2].status, STATUS_TIMEOUT);
    ck_assert_int_eq(requests[3].status, STATUS_OK);
    json_decref(requests[0].result);
    json_decref(requests[3].result);
    stop();
}
END_TEST

static int posted;
static enum status posted_status;

static void on_posted(void *, enum status status, const json_t *, const struct error *)
{
    posted++;
    posted_status = status;
}

static bool posted_once(void *)
{
    return posted == 1;
}

START_TEST(a_lost_connection_fails_requests_and_comes_back)
{
    struct error err = {0};

    start_connected();
    posted = 0;
    cluster_post(cluster, "n1", "hold", NULL, 10000, on_posted, NULL);
    ck_assert_int_eq(posted, 0);
    ck_assert_int_eq(cluster_call(cluster, "n1", "drop", NULL, 5000, NULL, &err),
                     STATUS_UNREACHABLE);
    ck_assert_int_eq(cluster_wait(cluster, posted_once, NULL, deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_int_eq(posted_status, STATUS_UNREACHABLE);
    ck_assert_int_eq(lost, 1);
    ck_assert(!cluster_connected(cluster, "n1"));
    ck_assert(cluster_connected(cluster, "n2"));
    /* The call does not wait for the next connection. */
    ck_assert_int_eq(cluster_call(cluster, "n1", "echo", NULL, 5000, NULL, &err),
                     STATUS_UNREACHABLE);
    ck_assert_int_eq(fakes[0].sessions, 1);
    ck_assert_int_eq(cluster_wait_connected(cluster, "n1", deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_int_eq(fakes[0].sessions, 2);
    ck_assert_int_eq(cluster_call(cluster, "n1", "echo", NULL, 5000, NULL, &err), STATUS_OK);
    stop();
}
END_TEST

static bool lost_one(void *)
{
    return lost == 1;
}

static void be_silent_once(struct fake *fake)
{
    struct error err = {0};

    fake->mute_heartbeats = true;
    ck_assert_int_eq(cluster_wait(cluster, lost_one, NULL, deadline_in_ms(20000), &err), STATUS_OK);
    fake->mute_heartbeats = false;
}

/* Its whole silence is told, although the heartbeat that it left unanswered has failed. */
START_TEST(silence_is_noticed)
{
    struct error err = {0};

    start_connected();
    be_silent_once(&fakes[1]);
    ck_assert_int_eq(cluster_wait_connected(cluster, "n2", deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_int_ge(slowest_ns[1], CLUSTER_SILENCE_MS * NS_PER_MS);
    ck_assert_int_lt(slowest_ns[0], CLUSTER_SILENCE_MS * NS_PER_MS);
    ck_assert_int_eq(last_guardian_ns, 42);
    stop();
}
END_TEST

START_TEST(a_node_that_booted_was_not_silent)
{
    struct error err = {0};

    start_connected();
    fakes[1].boot_id = "another";
    be_silent_once(&fakes[1]);
    ck_assert_int_eq(cluster_wait_connected(cluster, "n2", deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_int_lt(slowest_ns[1], CLUSTER_SILENCE_MS * NS_PER_MS);
    stop();
}
END_TEST

START_TEST(refusals_are_named_at_once)
{
    struct error err = {0};

    fakes[1].refuse_session = true;
    start();
    ck_assert_int_eq(cluster_wait_connected(cluster, NULL, deadline_in_ms(3600000), &err),
                     STATUS_CONFLICT);
    ck_assert_ptr_nonnull(strstr(err.message, "n2 at 127.0.0.1:"));
    ck_assert_ptr_nonnull(strstr(err.message, "run x is active here"));
    stop();
}
END_TEST

START_TEST(an_agent_of_another_release_gets_no_session)
{
    struct error err = {0};

    fakes[1].version = ORDEAL_VERSION "1+another";
    start();
    ck_assert_int_eq(cluster_wait_connected(cluster, NULL, deadline_in_ms(WAIT_MS), &err),
                     STATUS_REFUSED);
    ck_assert_ptr_nonnull(strstr(err.message, "release " ORDEAL_VERSION "1, and the orchestrator"));
    ck_assert_ptr_nonnull(strstr(err.hint, "`ordeal deploy"));
    ck_assert_int_eq(fakes[1].sessions, 0);
    stop();
}
END_TEST

START_TEST(an_invalid_reply_fails_its_call_and_is_reported)
{
    struct error err = {0};

    start_connected();
    ck_assert_int_eq(cluster_call(cluster, "n1", "file.list",
                                  json_pack("{s:[{s:s}]}", "files", "name", "x"), WAIT_MS, NULL,
                                  &err),
                     STATUS_PROTOCOL);
    ck_assert_ptr_nonnull(
        strstr(err.message, "n1: file.list: invalid reply: \"files[0].size\" is missing"));
    ck_assert_str_eq(invalid_reply.message, err.message);
    stop();
}
END_TEST

START_TEST(another_node_behind_the_address)
{
    struct error err = {0};

    fakes[0].hello_name = "n7";
    start();
    ck_assert_int_eq(cluster_wait_connected(cluster, "n1", deadline_in_ms(WAIT_MS), &err),
                     STATUS_PROTOCOL);
    ck_assert_ptr_nonnull(
        strstr(err.message, "the agent at this address identifies itself as \"n7\""));
    stop();
}
END_TEST

START_TEST(nobody_listens)
{
    struct error err = {0};

    nodes[0].agent_port = 1;
    start();
    ck_assert_int_eq(cluster_wait_connected(cluster, NULL, deadline_in_ms(700), &err),
                     STATUS_UNREACHABLE);
    ck_assert_ptr_nonnull(strstr(err.message, "n1 at 127.0.0.1:1"));
    ck_assert_ptr_nonnull(strstr(err.message, "refused"));
    ck_assert_ptr_null(strstr(err.message, "n2"));
    stop();
}
END_TEST

START_TEST(certificate_of_another_authority)
{
    struct error err = {0};
    char other[80];

    snprintf(other, sizeof other, "%s/other", folder);
    ck_assert_int_eq(pki_init(other, 1, &err), STATUS_OK);
    ck_assert_int_eq(pki_issue(other, "orchestrator", TLS_ORCHESTRATOR, 1, &err), STATUS_OK);
    topology.control.certificate = in_folder("other/orchestrator.crt");
    topology.control.key = in_folder("other/orchestrator.key");
    start();
    ck_assert_int_ne(cluster_wait_connected(cluster, NULL, deadline_in_ms(3000), &err), STATUS_OK);
    ck_assert_int_eq(fakes[0].sessions, 0);
    ck_assert_ptr_nonnull(strstr(err.message, "certificate"));
    stop();
}
END_TEST

static void abort_now(void *)
{
    struct error reason = {0};

    error_set(&reason, STATUS_ABORTED, "interrupted by SIGINT");
    cluster_abort(cluster, &reason);
}

START_TEST(an_abort_ends_every_wait_until_the_shield)
{
    struct error err = {0};

    start_connected();
    loop_at(cluster_loop(cluster), deadline_in_ms(50), abort_now, NULL);
    ck_assert_int_eq(cluster_call(cluster, "n1", "hold", NULL, 60000, NULL, &err), STATUS_ABORTED);
    ck_assert_str_eq(err.message, "interrupted by SIGINT");
    ck_assert_int_eq(cluster_call(cluster, "n1", "echo", NULL, 1000, NULL, &err), STATUS_ABORTED);
    cluster_shield(cluster);
    ck_assert_int_eq(cluster_call(cluster, "n1", "echo", NULL, 1000, NULL, &err), STATUS_OK);
    stop();
}
END_TEST

static enum status nested_status;

static void call_from_callback(void *)
{
    struct error err;

    nested_status = cluster_call(cluster, "n1", "echo", NULL, 1000, NULL, &err);
    posted = 1;
}

START_TEST(blocking_inside_a_callback_is_a_bug)
{
    struct error err = {0};

    start_connected();
    posted = 0;
    loop_at(cluster_loop(cluster), clock_boot_ns(), call_from_callback, NULL);
    ck_assert_int_eq(cluster_wait(cluster, posted_once, NULL, deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_int_eq(nested_status, STATUS_INTERNAL);
    stop();
}
END_TEST

static bool notified(void *)
{
    return last_notification[0] != '\0';
}

START_TEST(notifications_reach_the_run)
{
    struct error err = {0};

    start_connected();
    ck_assert_int_eq(cluster_call(cluster, "n2", "shout", NULL, 1000, NULL, &err), STATUS_OK);
    ck_assert_int_eq(cluster_wait(cluster, notified, NULL, deadline_in_ms(WAIT_MS), &err),
                     STATUS_OK);
    ck_assert_str_eq(last_notification, "n2 shouted 5");
    ck_assert_ptr_nonnull(strstr(invalid_reply.message, "n2: fault.undone: invalid reply"));
    stop();
}
END_TEST

START_TEST(a_closed_session_stays_closed)
{
    struct error err = {0};

    start_connected();
    ck_assert_int_eq(cluster_call(cluster, "n1", "session.close",
                                  json_pack("{s:s, s:b}", "run", "r-1", "purge", 1), 1000, NULL,
                                  &err),
                     STATUS_OK);
    ck_assert(!cluster_connected(cluster, "n1"));
    ck_assert_int_eq(cluster_call(cluster, "n1", "echo", NULL, 1000, NULL, &err),
                     STATUS_UNREACHABLE);
    ck_assert_ptr_nonnull(strstr(err.message, "session is closed"));
    ck_assert_int_eq(fakes[0].closed, 1);
    stop();
}
END_TEST

/* ---- host names ---- */

static void mount_text(const char *name, const char *text, const char *over)
{
    const char *path = in_folder(name);
    FILE *file = fopen(path, "we");

    ck_assert_ptr_nonnull(file);
    fputs(text, file);
    ck_assert_int_eq(fclose(file), 0);
    ck_assert_int_eq(mount(path, over, NULL, MS_BIND, NULL), 0);
}

/* Each test is a process, here with its own /etc/hosts and no DNS. */
static void setup_hosts(void)
{
    setup();
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    ck_assert_int_eq(mount(NULL, "/", NULL, MS_REC | MS_PRIVATE, NULL), 0);
    mount_text("nsswitch.conf", "hosts: files\n", "/etc/nsswitch.conf");
    mount_text("hosts",
               "127.0.0.1 one.test\n127.0.0.5 two.test\n::1 two.test\n127.0.0.1 two.test\n"
               "::1 gone.test\n127.0.0.7 gone.test\n127.0.0.8 etcd.test\n127.0.0.9 etcd.test\n",
               "/etc/hosts");
}

static void expect_no_sessions(const char *part)
{
    struct error err = {0};

    start();
    ck_assert_int_eq(cluster_wait_connected(cluster, NULL, deadline_in_ms(WAIT_MS), &err),
                     STATUS_UNREACHABLE);
    ck_assert_msg(strstr(err.message, part) != NULL, "%s", err.message);
}

static void expect_json(const json_t *json, const char *part)
{
    OWNED_MEMORY char *text = json_dumps(json, JSON_COMPACT);

    ck_assert_msg(strstr(text, part) != NULL, "%s", text);
}

START_TEST(agents_get_numeric_addresses)
{
    nodes[0].address = "one.test";
    nodes[1].address = "two.test";
    topology.ha.dcs = (const char *const[]){"etcd.test", "127.0.0.10", NULL};
    topology.endpoint.address = "etcd.test";
    start_connected();
    ck_assert_str_eq(cluster_address(cluster, "n2"), "127.0.0.1");
    expect_json(json_object_get(fakes[0].session, "node"), "\"127.0.0.1\"");
    expect_json(json_array_get(json_object_get(fakes[0].session, "peers"), 1), "\"127.0.0.1\"");
    expect_json(json_object_get(fakes[0].session, "ha"),
                "[\"127.0.0.8\",\"127.0.0.9\",\"127.0.0.10\"]");
    expect_json(json_object_get(fakes[0].session, "endpoint"), "etcd.test");
    stop();
}
END_TEST

START_TEST(ipv4_is_taken_when_no_agent_answers)
{
    nodes[1].address = "gone.test";
    start();
    ck_assert_str_eq(cluster_address(cluster, "n2"), "127.0.0.7");
    stop();
}
END_TEST

START_TEST(an_unknown_name_keeps_only_its_node_away)
{
    nodes[0].address = "typo.test";
    expect_no_sessions("could not resolve host name typo.test");
    ck_assert_ptr_null(cluster_address(cluster, "n1"));
    ck_assert(cluster_connected(cluster, "n2"));
    stop();
}
END_TEST

START_TEST(an_unknown_dcs_host_is_an_error)
{
    topology.ha.dcs = (const char *const[]){"typo.test", NULL};
    expect_no_sessions("ha.dcs: could not resolve host name typo.test");
    ck_assert(cluster_connected(cluster, "n1") && cluster_connected(cluster, "n2"));
    stop();
}
END_TEST

int main(void)
{
    const TTest *const tests[] = {connects_and_knows_the_clocks,
                                  calls_and_jobs,
                                  a_call_has_a_deadline,
                                  calls_go_out_together,
                                  a_lost_connection_fails_requests_and_comes_back,
                                  silence_is_noticed,
                                  a_node_that_booted_was_not_silent,
                                  refusals_are_named_at_once,
                                  an_agent_of_another_release_gets_no_session,
                                  an_invalid_reply_fails_its_call_and_is_reported,
                                  another_node_behind_the_address,
                                  nobody_listens,
                                  certificate_of_another_authority,
                                  an_abort_ends_every_wait_until_the_shield,
                                  blocking_inside_a_callback_is_a_bug,
                                  notifications_reach_the_run,
                                  a_closed_session_stays_closed};
    const TTest *const by_name[] = {
        agents_get_numeric_addresses, ipv4_is_taken_when_no_agent_answers,
        an_unknown_name_keeps_only_its_node_away, an_unknown_dcs_host_is_an_error};

    return run_suite("cluster", 60, setup, teardown, tests, countof(tests)) |
           run_suite_unless(geteuid() == 0 ? NULL : "a private /etc/hosts needs root", "host names",
                            60, setup_hosts, teardown, by_name, countof(by_name));
}

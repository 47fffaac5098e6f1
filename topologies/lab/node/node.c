/* SPDX-License-Identifier: MIT */
#include "topologies/lab/node/node.h"

#include <assert.h>
#include <errno.h>
#include <fcntl.h>
#include <linux/sched.h>
#include <poll.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/os/cgroup.h"
#include "lib/os/loop.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"
#include "lib/os/title.h"
#include "topologies/lab/node/node_mounts.h"
#include "topologies/lab/node/services.h"
#include "topologies/lab/node/switch.h"

enum {
    GO_TIMEOUT_MS = 20000,
    RESTART_MS = 500,
    CONDITION_MS = 50,
    PID_STEP = 1000,
    PID_STEPS = 30
};

struct service {
    struct lab_service is;
    struct process process;
    struct node *node;
};

struct node {
    const struct node_boot *boot;
    struct arena *arena;
    struct loop *loop;
    struct service services[LAB_SERVICES_MAX];
    size_t service_count;
};

static enum status join_cgroup(const struct node_boot *boot, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return cgroup_join(lab_cgroup(arena, boot->spec->name, boot->node->name, "agent"), getpid(),
                       err);
}

static enum status await_go(const struct node_boot *boot, struct error *err)
{
    struct pollfd fd = {.fd = boot->channel, .events = POLLIN};
    char text[16] = "";

    if (poll(&fd, 1, GO_TIMEOUT_MS) != 1 || recv(boot->channel, text, sizeof(text) - 1, 0) <= 0 ||
        strcmp(text, "go") != 0)
        return error_set(err, STATUS_TIMEOUT,
                         "the supervisor did not connect node %s to the network", boot->node->name);
    return STATUS_OK;
}

static enum status set_name(const struct node_boot *boot, struct error *err)
{
    if (sethostname(boot->node->name, strlen(boot->node->name)) < 0)
        return error_system(err, "could not set the host name %s", boot->node->name);
    return STATUS_OK;
}

static enum status set_kernel(const char *name, const char *value, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = open(arena_printf(arena, "/proc/sys/net/ipv4/%s", name + strlen("net.ipv4.")),
                           O_WRONLY | O_CLOEXEC);

    if (fd < 0 || write(fd, value, strlen(value)) < 0)
        return error_system(err, "could not set %s to %s", name, value);
    return STATUS_OK;
}

static enum status network_up(const struct node_boot *boot, struct error *err)
{
    const struct lab_settings *kernel = &boot->spec->kernel;

    for (size_t i = 0; (boot->node->roles & ROLE_DATABASE) != 0 && i < kernel->count; i++)
        TRY(set_kernel(kernel->names[i], kernel->values[i], err));
    TRY(switch_node_up(boot->node->address, err));
    return switch_limit("eth0", boot->node->link_rate, err);
}

/*
 * A fresh PID namespace begins at 2 again, and the pid in a postmaster.pid from before the power
 * failed would be somebody else's now: each boot begins elsewhere.
 */
static enum status advance_pids(const struct node_boot *boot, struct error *err)
{
    char text[24];
    OWNED_FD int fd = open("/proc/sys/kernel/ns_last_pid", O_WRONLY | O_CLOEXEC);

    snprintf(text, sizeof(text), "%lld", (long long) (1 + boot->boot_count % PID_STEPS) * PID_STEP);
    if (fd < 0 || write(fd, text, strlen(text)) < 0)
        return error_system(err, "could not advance ns_last_pid");
    return STATUS_OK;
}

/*
 * A node that booted at another time than the host: its boot and monotonic clocks are those of a
 * time namespace. It is for what this process starts, and this process waits with the host's.
 */
static enum status set_clocks(const struct node_boot *boot, struct error *err)
{
    long long s = boot->node->boot_clock_offset_ms / 1000;
    long long ns = boot->node->boot_clock_offset_ms % 1000 * 1000000;
    char text[128];

    if (boot->node->boot_clock_offset_ms == 0)
        return STATUS_OK;
    if (unshare(CLONE_NEWTIME) < 0)
        return error_system(err, "could not create a time namespace");
    OWNED_FD int fd = open("/proc/self/timens_offsets", O_WRONLY | O_CLOEXEC);
    snprintf(text, sizeof(text), "monotonic %lld %lld\nboottime %lld %lld\n", s, ns, s, ns);
    if (fd < 0 || write(fd, text, strlen(text)) < 0)
        return error_system(err, "could not set the clocks of node %s", boot->node->name);
    return STATUS_OK;
}

/* From here on what the node says goes to a log on its own volume. */
static enum status open_log(const struct node_boot *, struct error *err)
{
    OWNED_FD int fd =
        open(NODE_SYSTEM "/node.log", O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);

    if (fd < 0 || dup2(fd, 1) < 0 || dup2(fd, 2) < 0)
        return error_system(err, "could not open " NODE_SYSTEM "/node.log");
    return STATUS_OK;
}

static enum status (*const boot_steps[])(const struct node_boot *boot, struct error *err) = {
    join_cgroup, await_go, set_name, node_mount_all, network_up, advance_pids, set_clocks, open_log,
};

static void tell(const struct node_boot *boot, const char *text)
{
    if (send(boot->channel, text, strlen(text), MSG_NOSIGNAL) < 0)
        log_line(LOG_WARNING, "could not send a message to the supervisor: %s", text);
}

static enum status boot_node(const struct node_boot *boot, pid_t host_pid, struct error *err)
{
    char text[32];

    for (size_t i = 0; i < countof(boot_steps); i++)
        TRY(boot_steps[i](boot, err));
    snprintf(text, sizeof(text), "up %d", (int) host_pid);
    tell(boot, text);
    return STATUS_OK;
}

/* ---- services ---- */

const char *const *node_agent_argv(struct arena *arena, const struct lab_node *node,
                                   const char *program, const char *pki, const char *state)
{
    const char *argv[] = {
        program,
        "--node",
        node->name,
        "--listen",
        arena_printf(arena, "%s:%d", node->address, LAB_AGENT_PORT),
        "--ca",
        arena_printf(arena, "%s/ca.crt", pki),
        "--certificate",
        arena_printf(arena, "%s/%s.crt", pki, node->name),
        "--key",
        arena_printf(arena, "%s/%s.key", pki, node->name),
        "--state",
        state,
    };
    const char **copy = arena_array(arena, countof(argv) + 1, sizeof(char *));

    memcpy(copy, argv, sizeof(argv));
    return copy;
}

static void add_services(struct node *node)
{
    struct lab_service list[LAB_SERVICES_MAX];

    node->service_count = lab_services(node->arena, node->boot->spec, node->boot->node, list);
    assert(node->service_count <= LAB_SERVICES_MAX);
    for (size_t i = 0; i < node->service_count; i++)
        node->services[i] = (struct service){.is = list[i], .process.pidfd = -1, .node = node};
}

/* Secrets come to a service in no other way: its arguments are everybody's to read. */
static enum status read_environment(struct arena *arena, const char *path,
                                    const char *const **ret_environment, struct error *err)
{
    enum { LINES_MAX = 16 };
    const char **lines = arena_array(arena, LINES_MAX + 1, sizeof *lines);
    char line[1024];
    OWNED_FILE FILE *file = fopen(path, "re");

    if (file == NULL)
        return error_system(err, "could not open %s", path);
    for (size_t i = 0; i < LINES_MAX && fgets(line, sizeof line, file) != NULL; i++)
        lines[i] = arena_strndup(arena, line, strcspn(line, "\n"));
    *ret_environment = lines;
    return STATUS_OK;
}

static void start_service(void *argument)
{
    struct service *service = argument;
    struct error err = {0};

    if (service->process.pid > 0)
        return;
    if (service->is.condition != NULL && access(service->is.condition, F_OK) != 0) {
        loop_at(service->node->loop, deadline_in_ms(CONDITION_MS), start_service, service);
        return;
    }
    enum status status = STATUS_OK;
    if (service->is.environment != NULL && service->is.spec.env == NULL)
        status = read_environment(service->node->arena, service->is.environment,
                                  &service->is.spec.env, &err);
    if (status == STATUS_OK)
        status = process_start(&service->is.spec, &service->process, &err);
    if (status == STATUS_OK)
        return;
    log_error(&err);
    loop_at(service->node->loop, deadline_in_ms(RESTART_MS), start_service, service);
}

static void service_ended(struct service *service, int wait_status)
{
    log_line(LOG_WARNING, "%s exited with wait status 0x%x, restarting it", service->is.name,
             (unsigned) wait_status);
    close(service->process.pidfd);
    service->process = (struct process){.pidfd = -1};
    loop_at(service->node->loop, deadline_in_ms(RESTART_MS), start_service, service);
}

static void reap(void *argument, int)
{
    struct node *node = argument;
    int wait_status = 0;

    for (pid_t pid = waitpid(-1, &wait_status, WNOHANG); pid > 0;
         pid = waitpid(-1, &wait_status, WNOHANG))
        for (size_t i = 0; i < node->service_count; i++)
            if (pid == node->services[i].process.pid)
                service_ended(&node->services[i], wait_status);
}

static void on_channel(void *argument, short)
{
    struct node *node = argument;
    char text[16] = "";

    if (recv(node->boot->channel, text, sizeof(text) - 1, 0) <= 0) {
        loop_stop(node->loop); /* no supervisor, no node */
        return;
    }
    if (strcmp(text, "services") == 0)
        for (size_t i = 0; i < node->service_count; i++)
            start_service(&node->services[i]);
}

static enum status supervise(const struct node_boot *boot, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct node node = {.boot = boot, .arena = arena};
    enum status status = loop_new(&node.loop, err);

    if (status != STATUS_OK)
        return status;
    add_services(&node);
    loop_on_signal(node.loop, SIGCHLD, reap, &node);
    loop_watch(node.loop, boot->channel, POLLIN, on_channel, &node);
    if (boot->spec->ha.watchdog && (boot->node->roles & ROLE_DATABASE) != 0)
        status = boot->spec->ha.daemon->start_watchdog(arena, node.loop, err);
    if (status == STATUS_OK)
        status = loop_run(node.loop, err);
    loop_free(node.loop);
    return status;
}

/* The pid that the host knows: /proc of the host says it for this process. */
static pid_t find_host_pid(int host_proc)
{
    char text[24] = "";

    return readlinkat(host_proc, "self", text, sizeof(text) - 1) > 0
               ? (pid_t) strtol(text, NULL, 10)
               : -1;
}

static int by_number(const void *one, const void *other)
{
    return *(const int *) one - *(const int *) other;
}

/* The supervisor's other descriptors: a client of it must not wait for this process to close. */
static void close_others(const struct node_boot *boot)
{
    int kept[] = {
        2, boot->channel, boot->host_proc, boot->system_image, boot->data_image, boot->wal_image};
    enum { KEPT = countof(kept) };

    qsort(kept, KEPT, sizeof(kept[0]), by_number);
    for (int i = 0; i < KEPT; i++) {
        unsigned low = kept[i] < 2 ? 3 : (unsigned) kept[i] + 1;
        unsigned high = i + 1 < KEPT ? (unsigned) kept[i + 1] - 1 : ~0U;

        if (kept[i] >= 2 && low <= high)
            own_descriptors_close(low, high, CLOSE_NOW);
    }
}

int node_main(void *argument)
{
    const struct node_boot *boot = argument;
    struct error err = {0};
    char text[NODE_MESSAGE_MAX];
    pid_t host_pid = find_host_pid(boot->host_proc);

    close_others(boot);
    title_set("ordeal-node %s/%s", boot->spec->name, boot->node->name);
    log_init(boot->node->name, LOG_INFO);
    if (boot_node(boot, host_pid, &err) == STATUS_OK && supervise(boot, &err) == STATUS_OK)
        return 0;
    log_error(&err);
    snprintf(text, sizeof(text), "error %s", err.message);
    tell(boot, text);
    return 1;
}

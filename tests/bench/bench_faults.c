/* SPDX-License-Identifier: MIT */
/*
 * How long each fault takes: from the begin of its injection until its effect is seen (f0 to f1, by
 * the clock of who does it), and from the request to undo it until it is seen gone. Each is done
 * again and again to one standby of a lab whose primary writes, or from its client node.
 *
 * usage: bench_faults ORDEAL LAB [TIMES [PATTERN]]      (20 times each)
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "topologies/cluster/cluster.h"

enum { TIMES = 20, TIMES_MAX = 1000, HOLD_MS = 20000, CALL_MS = 60000, UID_SIZE = 32 };

#define RUN "bench-faults"
#define VICTIM "n3"
#define CLIENT "c1"
#define PRIMARY "n1"

/* In this order: an erased node has no server any more, and one without power does not say so. */
static const struct subject {
    const char *fault, *params; /* JSON with ' for " */
    bool served;                /* needs a server, which the one before may have ended */
} subjects[] = {
    {"network.partition", "{'peers': ['n2']}", true},
    {"node.isolate", "{}", true},
    {"process.freeze", "{'process': 'everything'}", true},
    {"cpu.burn", "{}", true},
    {"cpu.limit", "{'cpu': 1}", true},
    {"memory.limit", "{'memory': 67108864}", true},
    {"memory.pressure", "{'usage': '50%', 'ramp': 0}", true},
    {"postgres.settings", "{'settings': 'work_mem=64kB'}", true},
    {"postgres.terminate", "{'type': 'walsender', 'count': 1}", true},
    {"postgres.connect-storm", "{'clients': 4}", true},
    {"postgres.connections", "{'connections': 4, 'step': 4, 'hold': 1}", true},
    {"postgres.multixact", "{'clients': 4, 'updaters': 2, 'reach': 'multixacts'}", true},
    {"postgres.subtransactions", "{'clients': 2, 'readers': 2, 'pause': 50}", true},
    {"postgres.locks", "{'clients': 2, 'hold': 100, 'pause': 10}", true},
    {"postgres.wal", "{'rate': 1048576}", true},
    {"postgres.multixact-members", "{'holders': 3}", true},
    {"postgres.query-memory", "{'clients': 1, 'rows': 400000}", true},
    {"postgres.catalog", "{'clients': 1, 'relations': 2000}", true},
    {"postgres.vacuum", "{'rows': 1000}", true},
    {"postgres.update", "{'clients': 1, 'size': 134217728}", true},
    {"postgres.checkpoint", "{'clients': 1, 'every': 100}", true},
    {"postgres.long-transaction", "{'clients': 1}", true},
    {"postgres.cancel-commit", "{}", true},
    {"postgres.slot", "{}", true},
    {"postgres.logical-lag", "{'behind': 0}", true},
    {"disk.limit", "{'write-iops': 5}", true},
    {"archive.command", "{'kind': 'fail'}", true},
    {"disk.fill", "{}", true},
    {"disk.freeze", "{}", true},
    {"memory.oom", "{'process': 'checkpointer'}", true},
    {"process.kill", "{'process': 'everything'}", true},
    {"disk.shutdown", "{}", true},
    {"node.torn-write", "{}", true},
    {"disk.remove", "{}", true},
    {"node.reboot", "{}", true},
    {"node.erase", "{}", false},
    {"node.crash", "{'node': '" VICTIM "'}", false},
    {"node.power-loss", "{'node': '" VICTIM "'}", false},
};

struct times {
    size_t count, seen; /* seen: effects that were active */
    double effect_ms[TIMES_MAX], undo_ms[TIMES_MAX];
};

static struct cluster *cluster;
static int uids;

/* --- the load -------------------------------------------------------------------------------- */

static enum status pgbench(const char *ordeal, const char *lab, const char *const *rest,
                           struct process *ret_load, struct error *err)
{
    static const char *const head[] = {"/usr/lib/postgresql/15/bin/pgbench", "-U", "ordeal_admin"};
    const char *argv[24] = {ordeal, "lab", "exec", "--name", lab, "n1", "--"};
    size_t count = 7;

    for (size_t i = 0; i < sizeof head / sizeof head[0]; i++)
        argv[count++] = head[i];
    while (*rest != NULL)
        argv[count++] = *rest++;
    if (ret_load != NULL)
        return process_start(&(struct process_spec){.argv = argv}, ret_load, err);
    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = CALL_MS}, NULL, err);
}

/* --- one injection --------------------------------------------------------------------------- */

static json_t *inject_params(const struct subject *subject, const char *uid)
{
    char text[256];
    json_t *params = NULL;

    snprintf(text, sizeof text, "%s", subject->params);
    for (char *c = text; *c != '\0'; c++)
        if (*c == '\'')
            *c = '"';
    if (json_parse_text(text, strlen(text), &params, NULL) != STATUS_OK)
        abort(); /* the table above is wrong */
    return json_pack("{s:s, s:s, s:s, s:o, s:i}", "run", RUN, "uid", uid, "fault", subject->fault,
                     "params", params, "hold_ms", fault_find(subject->fault)->holds ? HOLD_MS : 0);
}

/* Again when it failed: a server that still dies of the fault before is no start of ours. */
static enum status serve(struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(CALL_MS);
    enum status status = cluster_wait_connected(cluster, VICTIM, deadline_ns, err);

    if (status != STATUS_OK)
        return status;
    do {
        status = cluster_call(cluster, VICTIM, "postgres.start", json_pack("{s:s}", "run", RUN),
                              CALL_MS, NULL, err);
    } while (status == STATUS_FAILED && !deadline_passed(deadline_ns));
    return status;
}

static double since_ms(int64_t begun_ns)
{
    return (double) (clock_boot_ns() - begun_ns) / NS_PER_MS;
}

static enum status undo(const char *agent, const char *uid, double *ret_ms, struct error *err)
{
    int64_t begun_ns = clock_boot_ns();
    enum status status =
        cluster_call(cluster, agent, "fault.undo", json_pack("{s:s, s:s}", "run", RUN, "uid", uid),
                     CALL_MS, NULL, err);

    *ret_ms = since_ms(begun_ns);
    return status;
}

static bool is_active(const json_t *effect)
{
    return strcmp(json_text(effect, "state", ""), "active") == 0;
}

/* An effect that builds up is looked at until it is there; any other was waited for. */
static enum status look(const struct fault *fault, const char *agent, const char *uid,
                        const json_t *result, struct times *times, struct error *err)
{
    int64_t f0_ns = json_number(result, "f0_ns", 0), f1_ns = json_number(result, "f1_ns", 0);
    int64_t begun_ns = clock_boot_ns(), deadline_ns = deadline_in_ms(HOLD_MS / 2);
    bool active = is_active(json_object_get(result, "effect"));

    while (fault_builds_up(fault) && !active && !deadline_passed(deadline_ns)) {
        OWNED_JSON json_t *effect = NULL;
        enum status status = cluster_call(cluster, agent, "fault.observe",
                                          json_pack("{s:s}", "uid", uid), CALL_MS, &effect, err);
        if (status != STATUS_OK)
            return status;
        active = is_active(effect);
    }
    times->seen += active;
    if (f1_ns != 0)
        times->effect_ms[times->count] = (double) (f1_ns - f0_ns) / NS_PER_MS;
    times->effect_ms[times->count] += since_ms(begun_ns);
    return STATUS_OK;
}

/* Clients are on a node of their own; and only a standby that is thrown out comes back by itself.
 */
static const char *node_of(const struct subject *subject)
{
    if (strcmp(subject->fault, "postgres.terminate") == 0)
        return PRIMARY;
    return strncmp(subject->fault, "postgres.connect", strlen("postgres.connect")) == 0 ? CLIENT
                                                                                        : VICTIM;
}

/* Again while nobody is there whom it is for: whom the one before has thrown out comes back. */
static enum status inject(const struct subject *subject, const char *agent, char uid[UID_SIZE],
                          json_t **ret_result, double *ret_ms, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(CALL_MS);
    enum status status;

    do {
        snprintf(uid, UID_SIZE, "bench-%d", ++uids);
        int64_t begun_ns = clock_boot_ns();
        status = cluster_call(cluster, agent, "fault.inject", inject_params(subject, uid), CALL_MS,
                              ret_result, err);
        *ret_ms = since_ms(begun_ns);
    } while (status == STATUS_NOT_FOUND && !deadline_passed(deadline_ns));
    return status;
}

static enum status once(const struct subject *subject, struct times *times, struct error *err)
{
    const struct fault *fault = fault_find(subject->fault);
    const char *agent = fault->executor == EXECUTE_POWER ? "p1" : node_of(subject);
    OWNED_JSON json_t *result = NULL;
    char uid[UID_SIZE];
    enum status status = subject->served ? serve(err) : STATUS_OK;

    if (status == STATUS_OK)
        status = cluster_wait_connected(cluster, VICTIM, deadline_in_ms(CALL_MS), err);
    if (status != STATUS_OK)
        return status;
    status = inject(subject, agent, uid, &result, &times->effect_ms[times->count], err);
    if (status == STATUS_UNREACHABLE && fault->reboots) { /* the answer went with the node */
        times->seen++;
        times->count++;
        return STATUS_OK;
    }
    if (status != STATUS_OK)
        return status;
    status = look(fault, agent, uid, result, times, err);
    if (status == STATUS_OK && fault->holds)
        status = undo(agent, uid, &times->undo_ms[times->count], err);
    times->count++;
    return status;
}

/* --- figures --------------------------------------------------------------------------------- */

static int by_value(const void *left, const void *right)
{
    double a = *(const double *) left, b = *(const double *) right;

    return (a > b) - (a < b);
}

/* Nearest rank. */
static double percentile(const double *sorted, size_t count, size_t percent)
{
    return sorted[(count * percent + 99) / 100 - 1];
}

static void print_times(const struct subject *subject, struct times *times)
{
    size_t count = times->count;

    qsort(times->effect_ms, count, sizeof times->effect_ms[0], by_value);
    qsort(times->undo_ms, count, sizeof times->undo_ms[0], by_value);
    printf("%-22s effect p50 %8.1f ms, p99 %8.1f ms", subject->fault,
           percentile(times->effect_ms, count, 50), percentile(times->effect_ms, count, 99));
    if (fault_find(subject->fault)->holds)
        printf("; undo p50 %8.1f ms, p99 %8.1f ms", percentile(times->undo_ms, count, 50),
               percentile(times->undo_ms, count, 99));
    else
        printf("; an instant: nothing is undone      ");
    printf("; seen active %zu of %zu\n", times->seen, count);
}

/* What this lab cannot do is told with its reason, and no failure. */
static enum status measure(const struct subject *subject, size_t wanted, struct error *err)
{
    static struct times times;
    enum status status = STATUS_OK;

    memset(&times, 0, sizeof times);
    while (status == STATUS_OK && times.count < wanted)
        status = once(subject, &times, err);
    if (status == STATUS_UNSUPPORTED) {
        printf("%-22s not measured: %s\n", subject->fault, err->message);
        error_clear(err);
        return STATUS_OK;
    }
    if (status == STATUS_OK)
        print_times(subject, &times);
    fflush(stdout);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "%s", subject->fault);
}

/* A fault that was added and has no line here. */
static void print_missing(void)
{
    for (const struct fault *const *list = fault_list(); *list != NULL; list++) {
        bool found = false;

        for (size_t i = 0; i < sizeof subjects / sizeof subjects[0]; i++)
            found = found || strcmp(subjects[i].fault, (*list)->name) == 0;
        if (!found)
            printf("%-22s not measured: no line in tests/bench/bench_faults.c\n", (*list)->name);
    }
}

static enum status join(struct arena *arena, const char *lab, struct error *err)
{
    const char *path = arena_printf(arena, "/var/lib/ordeal/labs/%s/topology.yaml", lab);
    struct yaml_errors errors = {.arena = arena, .file = path};
    const struct cluster_options options = {.run = RUN};
    struct topology *topology = NULL;
    enum status status = topology_load(arena, path, &topology, &errors, err);

    if (status == STATUS_OK)
        status = cluster_new(topology, &options, &cluster, err);
    return status == STATUS_OK ? cluster_wait_connected(cluster, NULL, deadline_in_ms(CALL_MS), err)
                               : status;
}

static enum status measure_all(size_t wanted, const char *pattern, struct error *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; i < sizeof subjects / sizeof subjects[0] && status == STATUS_OK; i++)
        if (strstr(subjects[i].fault, pattern) != NULL)
            status = measure(&subjects[i], wanted, err);
    return status;
}

int main(int argc, char **argv)
{
    static const char *const fill[] = {"-i", "-q", "-s", "5", "postgres", NULL};
    static const char *const write[] = {"-n", "-c", "2", "-T", "3600", "postgres", NULL};
    OWNED_ARENA struct arena *arena = arena_new();
    struct process load = {.pidfd = -1};
    struct error err = {0};
    long wanted = argc > 3 ? strtol(argv[3], NULL, 10) : TIMES;

    if (argc < 3 || access(argv[1], X_OK) != 0 || wanted < 1 || wanted > TIMES_MAX) {
        fprintf(stderr, "usage: bench_faults ORDEAL LAB [TIMES [PATTERN]]\n");
        return 64;
    }
    OWNED_MEMORY char *ordeal = realpath(argv[1], NULL); /* children begin in another folder */
    enum status status = pgbench(ordeal, argv[2], fill, NULL, &err);
    if (status == STATUS_OK)
        status = pgbench(ordeal, argv[2], write, &load, &err);
    if (status == STATUS_OK)
        status = join(arena, argv[2], &err);
    if (status == STATUS_OK)
        status = measure_all((size_t) wanted, argc > 4 ? argv[4] : "", &err);
    if (argc <= 4)
        print_missing();
    cluster_free(cluster);
    process_kill(&load);
    if (status != STATUS_OK)
        fprintf(stderr, "%s\n%s\n", err.message, err.detail);
    return status == STATUS_OK ? 0 : 1;
}

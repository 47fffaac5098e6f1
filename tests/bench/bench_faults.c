/* SPDX-License-Identifier: MIT */
/*
 * How long each fault takes: from the begin of its injection until its effect is seen (f0 to f1, by
 * the clock of who does it), and from the request to undo it until it is seen gone. Each is done
 * repeatedly to the target of its example, with its quick parameters, on a lab whose primary
 * writes.
 *
 * usage: bench_faults ORDEAL LAB [TIMES [PATTERN]]      (20 times each)
 *        bench_faults --list [PATTERN]                  (what would run, in order; needs no lab)
 */
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "faults/database.h"
#include "faults/disk/mapper.h"
#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "tests/support/postgres/postgres_version.h"
#include "topologies/cluster/cluster.h"

enum { TIMES = 20, TIMES_MAX = 1000, HOLD_MS = 20000, CALL_MS = 60000, UID_SIZE = 32 };

#define RUN "bench-faults"
#define VICTIM "n3"
#define PGBENCH test_postgres_program("pgbench")

/* Needs that the lab of the benchmark cannot meet. */
static const struct {
    enum fault_needs need;
    const char *reason;
} unmet[] = {
    {NEEDS_NVME, "lab nodes have no NVMe device"},
    {NEEDS_ARCHIVE, "this lab has no archive"},
    {NEEDS_PATRONI, "this lab has no Patroni"},
};

struct subject {
    const struct fault *fault;
    json_t *params;
};

struct times {
    size_t count, seen; /* seen: effects that were active */
    double effect_ms[TIMES_MAX], undo_ms[TIMES_MAX];
};

static struct cluster *cluster;
static int uids;

/* --- the load -------------------------------------------------------------------------------- */

/* node.torn-write tears only the table of a run's workload: pgbench's history becomes that. */
static const char history_sql[] =
    "CREATE SCHEMA ordeal; COMMENT ON SCHEMA ordeal IS '" POSTGRES_SCHEMA_MARK RUN "';"
    "CREATE TABLE ordeal.journal (LIKE pgbench_history); DROP TABLE pgbench_history;"
    "CREATE VIEW pgbench_history AS TABLE ordeal.journal";

static enum status on_primary(const char *ordeal, const char *lab, const char *const *command,
                              struct process *ret_load, struct error *err)
{
    const char *argv[24] = {ordeal, "lab", "exec", "--name", lab, "n1", "--"};
    size_t count = 7;

    while (*command != NULL)
        argv[count++] = *command++;
    argv[count++] = "--username=ordeal_admin";
    argv[count] = "ordeal";
    if (ret_load != NULL)
        return process_start(&(struct process_spec){.argv = argv}, ret_load, err);
    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = CALL_MS}, NULL, err);
}

/* --- one injection --------------------------------------------------------------------------- */

static json_t *inject_params(const struct subject *subject, const char *uid)
{
    return json_pack("{s:s, s:s, s:s, s:O, s:i}", "run", RUN, "uid", uid, "fault",
                     subject->fault->name, "params", subject->params, "hold_ms",
                     subject->fault->holds ? HOLD_MS : 0);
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

/*
 * Faults run in the order of this rank. Those of the power agent come last, because the connection
 * to a node that lost its power still looks open.
 */
enum { POWER_RANK = DESTROYS_DATA + 1 };

static int rank_of(const struct fault *fault)
{
    return fault->executor == EXECUTE_POWER ? POWER_RANK : (int) fault->destroys;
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
    const struct fault *fault = subject->fault;
    const char *agent = fault->executor == EXECUTE_POWER ? "p1" : fault->example.target;
    OWNED_JSON json_t *result = NULL;
    char uid[UID_SIZE];
    /* once its data is destroyed, the standby has no server to start */
    enum status status = rank_of(fault) < DESTROYS_DATA ? serve(err) : STATUS_OK;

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
    printf("%-22s effect p50 %8.1f ms, p99 %8.1f ms", subject->fault->name,
           percentile(times->effect_ms, count, 50), percentile(times->effect_ms, count, 99));
    if (subject->fault->holds)
        printf("; undo p50 %8.1f ms, p99 %8.1f ms", percentile(times->undo_ms, count, 50),
               percentile(times->undo_ms, count, 99));
    else
        printf("; one-shot fault, nothing to undo    ");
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
        printf("not run: %s: %s\n", subject->fault->name, err->message);
        error_clear(err);
        return STATUS_OK;
    }
    if (status == STATUS_OK)
        print_times(subject, &times);
    fflush(stdout);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "%s", subject->fault->name);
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

/* With `wanted` 0 the fault is only listed. */
static enum status run_fault(const struct fault *fault, size_t wanted, struct error *err)
{
    OWNED_JSON json_t *params = NULL;

    if ((fault->needs & NEEDS_DEVICE_MAPPER) != 0 && !mapper_available()) {
        printf("not run: %s: this kernel has no device-mapper\n", fault->name);
        return STATUS_OK;
    }
    for (size_t i = 0; i < countof(unmet); i++)
        if ((fault->needs & unmet[i].need) != 0) {
            printf("not run: %s: %s\n", fault->name, unmet[i].reason);
            return STATUS_OK;
        }
    enum status status =
        fault_example_params(fault, EXAMPLE_QUICK, (struct example_nodes){0}, &params, err);
    if (status != STATUS_OK)
        return status;
    if (wanted > 0)
        return measure(&(struct subject){fault, params}, wanted, err);
    OWNED_MEMORY char *text = json_dumps(params, JSON_COMPACT);
    printf("%s on %s: %s\n", fault->name, fault->example.target, text);
    return STATUS_OK;
}

static enum status measure_all(size_t wanted, const char *pattern, struct error *err)
{
    enum status status = STATUS_OK;

    for (int rank = 0; rank <= POWER_RANK; rank++)
        for (const struct fault *const *fault = fault_list(); *fault != NULL && status == STATUS_OK;
             fault++)
            if (rank_of(*fault) == rank && strstr((*fault)->name, pattern) != NULL)
                status = run_fault(*fault, wanted, err);
    return status;
}

static int exit_code(enum status status, const struct error *err)
{
    if (status != STATUS_OK)
        fprintf(stderr, "%s\n%s\n", err->message, err->detail);
    return status == STATUS_OK ? 0 : 1;
}

int main(int argc, char **argv)
{
    const char *const fill[] = {PGBENCH, "-i", "-q", "-s", "5", NULL};
    static const char *const history[] = {"psql", "-Xqc", history_sql, NULL};
    const char *const write[] = {PGBENCH, "-n", "-c", "2", "-T", "3600", NULL};
    OWNED_ARENA struct arena *arena = arena_new();
    struct process load = {.pidfd = -1};
    struct error err = {0};
    long wanted = argc > 3 ? strtol(argv[3], NULL, 10) : TIMES;

    if (argc > 1 && strcmp(argv[1], "--list") == 0)
        return exit_code(measure_all(0, argc > 2 ? argv[2] : "", &err), &err);
    if (argc < 3 || access(argv[1], X_OK) != 0 || wanted < 1 || wanted > TIMES_MAX) {
        fprintf(stderr, "usage: bench_faults ORDEAL LAB [TIMES [PATTERN]] | --list [PATTERN]\n");
        return 64;
    }
    OWNED_MEMORY char *ordeal = realpath(argv[1], NULL); /* children begin in another folder */
    enum status status = on_primary(ordeal, argv[2], fill, NULL, &err);
    if (status == STATUS_OK)
        status = on_primary(ordeal, argv[2], history, NULL, &err);
    if (status == STATUS_OK)
        status = on_primary(ordeal, argv[2], write, &load, &err);
    if (status == STATUS_OK)
        status = join(arena, argv[2], &err);
    if (status == STATUS_OK)
        status = measure_all((size_t) wanted, argc > 4 ? argv[4] : "", &err);
    cluster_free(cluster);
    process_kill(&load);
    return exit_code(status, &err);
}

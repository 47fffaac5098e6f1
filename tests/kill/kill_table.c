/* SPDX-License-Identifier: MIT */
/*
 * kill_table FOLDER LAB [PATTERN]    the table, on the lab LAB, whose programs lie in FOLDER
 * kill_table --list [PATTERN]        the cells and their parameters, without a lab
 * kill_table FOLDER --skip HOST...   until it is killed, every injection on these hosts is left out
 *
 * First one worker for each database node takes the cells of faults that the node's own agent
 * carries out. Then a worker on a client node takes those that change something on whoever is the
 * primary, while nobody takes that away, and one for the power node those that need the power
 * agent. In the other order every start of a standby would replay all that the stresses wrote.
 * PATTERN picks cells whose "fault, moment, victim" contains it; "|" separates alternatives. Prints
 * lines "summary: ..." and a last line in the form of Check.
 */
#include <fcntl.h>
#include <sched.h>
#include <stdatomic.h>
#include <stdcountof.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#include "faults/disk/mapper.h"
#include "faults/postgres/stress.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"
#include "lib/pg/pg.h"
#include "tests/kill/caller.h"
#include "tests/kill/cell.h"
#include "tests/kill/skip.h"
#include "topologies/lab/lab.h"

enum {
    CELLS_MAX = 4096,
    WORKERS_MAX = 8,
    WRONG_MAX = 6,
    AGAIN_TIMES = 3,
    LOOK_MS = 5000,
    POLL_MS = 100,
    RECONNECT_MS = 70000, /* a WAL sender keeps the slot of a lost standby for wal_sender_timeout */
    ROBBED_TIMES = 10
};

#define ROBBED 0.1 /* of one processor */

/* Who takes a cell: a client, nodes, the power node, and nodes when all others are done. */
enum queue { CLIENT_QUEUE, NODE_QUEUE, POWER_QUEUE, LAST_QUEUE };

/* Needs that this lab cannot meet. Each such fault counts as skipped; see tests/expected-skips. */
static const struct {
    enum fault_needs need;
    const char *reason;
} unmet[] = {
    {NEEDS_NVME, "lab nodes have no NVMe device"},
    {NEEDS_LOGICAL_SLOTS, "standbys have no logical slots before PostgreSQL 16"},
    {NEEDS_ARCHIVE, "this lab has no archive"},
    {NEEDS_PATRONI, "this lab has no Patroni"},
};

static const char crashed_node[] = "c1"; /* what power faults take away */
static const char client_node[] = "c2";  /* whose agent does what concerns a primary */

static const struct moment moments[] = {
    {.name = "record written", .point = "journal-written", .nth = 1},
    {.name = "record durable", .point = "journal-durable", .nth = 1},
    {.name = "before inject", .point = "before-inject", .nth = 1},
    {.name = "inside inject", .point = "inside-inject", .nth = 1},
    {.name = "after inject", .point = "after-inject", .nth = 1},
    {.name = "before observe", .point = "before-observe", .nth = 1},
    {.name = "holding", .holding_only = true},
    {.name = "before undo", .point = "before-undo", .nth = 1, .of_undo = true},
    {.name = "inside undo", .point = "inside-undo", .nth = 1, .of_undo = true},
    {.name = "before close", .point = "before-close", .nth = 1},
    {.name = "close written", .point = "journal-written", .nth = 2},
    {.name = "close durable", .point = "journal-durable", .nth = 2},
    {.name = "inside the return",
     .point = "while-returning",
     .nth = 1,
     .of_undo = true,
     .special = true},
};
enum { MOMENTS = countof(moments), INSIDE_INJECT = 3, AFTER_INJECT = 4 };

enum outcome { NOT_RUN, CLEAN, LATE, WRONG };

/* Shared by the workers. */
struct board {
    atomic_bool taken[CELLS_MAX];
    atomic_int again; /* cells that were late and were measured again */
    size_t count;
    struct cell cells[CELLS_MAX];
    struct {
        atomic_int outcome;
        int64_t ms;
    } results[CELLS_MAX];
};

static struct board *board;

/* Why this lab cannot inject the fault; NULL when it can. */
static const char *unmet_need(const struct fault *fault)
{
    if ((fault->needs & NEEDS_DEVICE_MAPPER) != 0 && !mapper_available())
        return "this kernel has no device-mapper";
    for (size_t i = 0; i < countof(unmet); i++)
        if ((fault->needs & unmet[i].need) != 0)
            return unmet[i].reason;
    return NULL;
}

static bool is_main_moment(const struct fault *fault, const struct moment *moment)
{
    return fault->holds ? moment->holding_only : moment == &moments[AFTER_INJECT];
}

/*
 * The death of a guardian, an orchestrator or a link is the same for all faults, so without
 * EXTENT=full only representative faults go through each at every moment. The others do while they
 * are active (a one-shot fault: after it), lose their agent and their node in turn at every moment,
 * and both inside their own code.
 *
 * Stress workloads share the code that starts and undoes them. The representative ones are treated
 * like an ordinary fault, and the others only lose their agent while they are active.
 */
static bool dies_of(const struct fault *fault, const struct moment *moment, enum victim victim)
{
    const char *extent = getenv("EXTENT");
    bool full = extent != NULL && strcmp(extent, "full") == 0;
    bool own_code = strncmp(moment->name, "inside", 6) == 0;
    enum victim in_turn = (moment - moments) % 2 == 0 ? VICTIM_AGENT : VICTIM_POWER;
    bool stress = fault->undo == stress_undo;

    if (!full && stress && !fault->tests.representative)
        return is_main_moment(fault, moment) && victim == VICTIM_AGENT;
    return full || victim == in_turn || is_main_moment(fault, moment) ||
           (own_code && (victim == VICTIM_AGENT || victim == VICTIM_POWER)) ||
           (fault->tests.representative && !stress);
}

static enum queue queue_of(const struct fault *fault)
{
    if (fault->executor == EXECUTE_POWER)
        return POWER_QUEUE;
    if (fault->undo == stress_undo) /* on whoever is the primary */
        return CLIENT_QUEUE;
    return fault->destroys == DESTROYS_DATA ? LAST_QUEUE : NODE_QUEUE;
}

static enum queue queue_for(const struct rig *rig)
{
    if ((rig->node->roles & ROLE_CLIENT) != 0)
        return CLIENT_QUEUE;
    return rig->place.power ? POWER_QUEUE : rig->without_server ? LAST_QUEUE : NODE_QUEUE;
}

/* A primary's clean shutdown would wait for a standby whose power another worker has cut. */
static bool takes(const struct rig *rig, const struct fault *fault)
{
    bool primary = rig->node == topology_first(rig->topology, ROLE_DATABASE);

    return queue_of(fault) == queue_for(rig) &&
           !(primary && fault == fault_find("postgres.restart"));
}

/* --- the cells ------------------------------------------------------------------------------- */

/* An injector that ends its node comes no further than to the middle of its work. */
static bool comes_to(const struct fault *fault, const struct moment *moment)
{
    if (moment->special)
        return fault->tests.kill_point != NULL &&
               strcmp(moment->point, fault->tests.kill_point) == 0;
    return !fault->reboots || moment <= &moments[INSIDE_INJECT];
}

/* The power node has no switch, and its supervisor is the lab's; an instant does not hold. */
static bool exists(const struct fault *fault, const struct moment *moment, enum victim victim)
{
    bool of_node = victim == VICTIM_POWER || victim == VICTIM_SUPERVISOR;

    return (!of_node || fault->executor != EXECUTE_POWER) &&
           (fault->holds || !moment->holding_only) && comes_to(fault, moment) &&
           dies_of(fault, moment, victim);
}

static void cell_title(const struct cell *cell, char *text, size_t size)
{
    snprintf(text, size, "%s, %s, %s", cell->fault->name, cell->moment->name,
             victim_name(cell->victim));
}

static bool matches(const char *title, const char *pattern)
{
    for (;; pattern++) {
        size_t length = strcspn(pattern, "|");
        if (memmem(title, strlen(title), pattern, length) != NULL)
            return true;
        pattern += length;
        if (*pattern == '\0')
            return false;
    }
}

static bool is_wanted(const struct cell *cell, const char *pattern)
{
    char title[128];

    cell_title(cell, title, sizeof title);
    return exists(cell->fault, cell->moment, cell->victim) &&
           (pattern == NULL || matches(title, pattern));
}

static bool has_wanted_cell(const struct fault *fault, const char *pattern)
{
    for (size_t m = 0; m < MOMENTS; m++)
        for (int victim = 0; victim < VICTIM_COUNT; victim++) {
            struct cell cell = {
                .fault = fault, .moment = &moments[m], .victim = (enum victim) victim};
            if (is_wanted(&cell, pattern))
                return true;
        }
    return false;
}

static enum status add_cell(struct cell cell, const char *pattern, struct error *err)
{
    const struct example_nodes nodes = {.powered = crashed_node, .peer = client_node};

    if (!is_wanted(&cell, pattern) || unmet_need(cell.fault) != NULL)
        return STATUS_OK;
    if (board->count == CELLS_MAX)
        return error_set(err, STATUS_INTERNAL, "the table has more than %d cells", CELLS_MAX);
    cell.number = (int) board->count + 1;
    enum status status =
        fault_example_params(cell.fault, EXAMPLE_MINIMAL, nodes, &cell.params, err);
    if (status == STATUS_OK)
        board->cells[board->count++] = cell;
    return status;
}

static enum status add_cells_needing(bool changed_pages, const char *pattern, struct error *err)
{
    for (size_t m = 0; m < MOMENTS; m++)
        for (int victim = 0; victim < VICTIM_COUNT; victim++)
            for (const struct fault *const *fault = fault_list(); *fault != NULL; fault++) {
                struct cell cell = {
                    .fault = *fault, .moment = &moments[m], .victim = (enum victim) victim};
                if (((cell.fault->needs & NEEDS_CHANGED_PAGES) != 0) == changed_pages)
                    TRY(add_cell(cell, pattern, err));
            }
    return STATUS_OK;
}

static enum status add_cells(const char *pattern, struct error *err)
{
    const struct fault *const *faults = fault_list();

    board = mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (board == MAP_FAILED) {
        board = NULL;
        return error_system(err, "allocating the board");
    }
    for (size_t f = 0; faults[f] != NULL; f++)
        if (unmet_need(faults[f]) != NULL && has_wanted_cell(faults[f], pattern))
            printf("not run: %s: %s\n", faults[f]->name, unmet_need(faults[f]));
    /* A standby has modified pages only until another fault makes it perform a restartpoint. */
    TRY(add_cells_needing(true, pattern, err));
    TRY(add_cells_needing(false, pattern, err));
    if (board->count == 0)
        return error_set(err, STATUS_USAGE, "no cell matches the pattern");
    return STATUS_OK;
}

static void free_cells(void)
{
    for (size_t i = 0; board != NULL && i < board->count; i++)
        json_decref(board->cells[i].params);
}

static enum status list_cells(const char *pattern, struct error *err)
{
    enum status status = add_cells(pattern, err);

    for (size_t i = 0; status == STATUS_OK && i < board->count; i++) {
        OWNED_MEMORY char *params = json_dumps(board->cells[i].params, JSON_COMPACT);
        char title[128];

        cell_title(&board->cells[i], title, sizeof title);
        printf("%s: %s\n", title, params);
    }
    return status;
}

/* --- the workers ----------------------------------------------------------------------------- */

static enum outcome run_one(struct rig *rig, size_t index)
{
    const struct cell *cell = &board->cells[index];
    char title[128];
    struct error err = {0};
    enum status status = cell_run(rig, cell, &board->results[index].ms, &err);
    enum outcome outcome = status == STATUS_OK ? CLEAN : status == STATUS_TIMEOUT ? LATE : WRONG;

    atomic_store(&board->results[index].outcome, (int) outcome);
    cell_title(cell, title, sizeof title);
    if (outcome != CLEAN)
        printf("%s on %s: %s: %s\n", outcome == LATE ? "late" : "wrong", rig->node->name, title,
               err.message);
    fflush(stdout);
    return outcome;
}

static int learn(struct rig *rig)
{
    struct error err = {0};

    if (rig_learn(rig, &err) == STATUS_OK)
        return 0;
    printf("worker of %s: %s\n", rig->node->name, err.message);
    return 1;
}

static int work(void *argument)
{
    struct rig *rig = argument;
    int wrong = 0; /* a node that does not come back would only be waited for again and again */

    if (learn(rig) != 0)
        return 1;
    for (size_t i = 0; wrong < WRONG_MAX && i < board->count; i++)
        if (takes(rig, board->cells[i].fault) && !atomic_exchange(&board->taken[i], true))
            wrong += run_one(rig, i) == WRONG;
    rig_forget(rig);
    return wrong;
}

/* Processor time of a virtual machine that its host gave to others, of all processors together. */
static double stolen_s(void)
{
    OWNED_FILE FILE *file = fopen("/proc/stat", "re");
    long long ticks = 0;

    if (file == NULL || fscanf(file, "cpu %*s %*s %*s %*s %*s %*s %*s %lld", &ticks) != 1)
        return 0;
    return (double) ticks / (double) sysconf(_SC_CLK_TCK);
}

/* A cell alone; one in which the machine did not have its processors says nothing when it is late.
 */
static enum outcome run_alone(struct rig *rig, size_t index)
{
    for (int robbed = 0;; robbed++) {
        double stolen = stolen_s();
        int64_t begun_ns = clock_boot_ns();
        enum outcome outcome = run_one(rig, index);
        double took_s = (double) (clock_boot_ns() - begun_ns) / (double) NS_PER_SECOND;

        if (outcome != LATE || robbed == ROBBED_TIMES || stolen_s() - stolen < took_s * ROBBED)
            return outcome;
    }
}

/*
 * What was late beside the others was measured with four nodes on one host: each of several times
 * alone must be in time, since the bound is of Ordeal and not of the machine.
 */
static int work_again(void *argument)
{
    struct rig *rig = argument;
    bool learnt = false;

    for (size_t i = 0; i < board->count; i++) {
        if (!takes(rig, board->cells[i].fault) || atomic_load(&board->results[i].outcome) != LATE)
            continue;
        if (!learnt && learn(rig) != 0)
            return 1;
        learnt = true;
        atomic_fetch_add(&board->again, 1);
        for (int time = 0; time < AGAIN_TIMES && run_alone(rig, i) == CLEAN; time++)
            continue;
    }
    rig_forget(rig);
    return 0;
}

static struct rig rig_of(const struct topology *topology, const struct topology_node *node,
                         const char *folder, const char *lab)
{
    bool power = (node->roles & ROLE_POWER) != 0;
    struct rig rig = {.topology = topology,
                      .lab = lab,
                      .folder = folder,
                      .node = node,
                      .place = {.lab = lab, .node = node->name, .power = power}};

    if (power) {
        rig.target = (struct place){.lab = lab, .node = crashed_node};
        rig.target_address = topology_node(topology, crashed_node)->address;
    }
    return rig;
}

static enum status run_rigs(struct rig *rigs, size_t count, struct error *err)
{
    struct process workers[WORKERS_MAX], again = {.pidfd = -1};
    /*
     * On one processor, workers only make each other late. The first would be the primary's, whose
     * standbys all log in again after a power cut, so the last one begins.
     */
    bool in_turn = sysconf(_SC_NPROCESSORS_ONLN) == 1;
    enum status status = STATUS_OK;

    for (size_t i = 0; status == STATUS_OK && i < count; i++) {
        status = process_fork(work, &rigs[in_turn ? count - 1 - i : i], &workers[i], err);
        if (status == STATUS_OK && in_turn)
            waitpid(workers[i].pid, NULL, 0);
    }
    for (size_t i = 0; status == STATUS_OK && !in_turn && i < count; i++)
        waitpid(workers[i].pid, NULL, 0);
    for (size_t i = 0; status == STATUS_OK && i < count; i++) {
        status = process_fork(work_again, &rigs[i], &again, err);
        if (status == STATUS_OK)
            waitpid(again.pid, NULL, 0);
    }
    return status;
}

/* By the server's own word: whose undo says that it is done may be wrong. */
static const char rest[] =
    "SELECT string_agg(what, ', ') FROM ("
    "SELECT 'schema ' || nspname AS what FROM pg_namespace WHERE nspname ~ '^ordeal_'"
    " UNION ALL "
    "SELECT 'prepared transaction ' || gid FROM pg_prepared_xacts WHERE gid ~ '^ordeal' UNION ALL "
    "SELECT 'slot ' || slot_name FROM pg_replication_slots WHERE slot_name ~ '^ordeal' UNION ALL "
    "SELECT 'session ' || application_name FROM pg_stat_activity WHERE usename = '" USER_LOAD "'"
    " OR application_name ~ '^ordeal '"
    ") AS left_behind";

/* Such a slot would retain the WAL of the stress workloads until the primary's volume is full. */
static const char lagging_slots[] =
    "SELECT string_agg('the lagging slot ' || slot_name, ', ') FROM pg_replication_slots"
    " WHERE NOT active OR restart_lsn < pg_current_wal_flush_lsn()";

/* `sql` names what the server should not have. */
static enum status look_for(const char *sql, const struct topology *topology,
                            const struct topology_node *node, const char *lab, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_PG PGconn *connection = NULL;
    struct pg_target target = {
        .host = node->address,
        .port = topology->database.port,
        .database = topology->database.workload.database,
        .user = topology->database.superuser.user,
        .password_file = arena_printf(arena, "%s/%s/secrets/admin.pass", LAB_ROOT, lab),
    };
    char names[256] = "";
    enum status status = pg_connect(&target, deadline_in_ms(LOOK_MS), &connection, err);

    if (status == STATUS_OK)
        status = pg_query_text(connection, sql, deadline_in_ms(LOOK_MS), names, sizeof names, err);
    if (status == STATUS_OK && names[0] != '\0')
        return error_set(err, STATUS_FAILED, "%s still has %s", node->name, names);
    return status;
}

/* A fault is over when nothing of it is left on the primary, too. */
static enum status run_client_and_power(const struct topology *topology, const char *folder,
                                        const char *lab, struct error *err)
{
    struct rig rigs[] = {rig_of(topology, topology_node(topology, client_node), folder, lab),
                         rig_of(topology, topology_first(topology, ROLE_POWER), folder, lab)};
    enum status status = run_rigs(rigs, countof(rigs), err);

    for (size_t i = 0; status == STATUS_OK && i < topology->node_count; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0)
            status = look_for(rest, topology, &topology->nodes[i], lab, err);
    return status;
}

/* The last cell of a node may have left its server dead. */
static enum status start_servers(struct rig *rigs, size_t count, struct error *err)
{
    enum status status = STATUS_OK;

    for (size_t i = 0; status == STATUS_OK && i < count; i++) {
        status = rig_learn(&rigs[i], err);
        rig_forget(&rigs[i]);
    }
    return status;
}

/*
 * A WAL receiver logs in without a timeout. If one cell has frozen the primary and then cut its
 * power, a standby that was logging in waits for two hours, until its TCP keepalives fail.
 */
static enum status restart_receiver(const struct rig *rig, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_RESULT struct process_result result = {0};
    const char *init = arena_printf(arena, "--target=%d", (int) rig->place.root);
    const char *const argv[] = {
        "nsenter", init, "--pid", "--mount", "pkill", "-f", "^postgres: .*walreceiver", NULL};
    enum status status =
        process_run(&(struct process_spec){.argv = argv, .timeout_ms = LOOK_MS}, &result, err);

    /* pkill finds none if the standby is between two attempts. */
    return result.exit_code == 1 && result.errors.length == 0 ? STATUS_OK : status;
}

static enum status await_standbys(const struct rig *primary, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(RECONNECT_MS);
    enum status status;

    do
        status = look_for(lagging_slots, primary->topology, primary->node, primary->lab, err);
    while (status != STATUS_OK && wait_more(deadline_ns, POLL_MS));
    return status;
}

static enum status run_workers(const struct topology *topology, const char *folder, const char *lab,
                               struct error *err)
{
    struct rig rigs[WORKERS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < topology->node_count && count < WORKERS_MAX; i++)
        if ((topology->nodes[i].roles & ROLE_DATABASE) != 0)
            rigs[count++] = rig_of(topology, &topology->nodes[i], folder, lab);
    enum status status = run_rigs(rigs, count, err);
    if (status == STATUS_OK)
        status = start_servers(rigs, count, err);
    for (size_t i = 1; status == STATUS_OK && i < count; i++)
        status = restart_receiver(&rigs[i], err);
    if (status == STATUS_OK)
        status = await_standbys(&rigs[0], err);
    if (status == STATUS_OK)
        status = run_client_and_power(topology, folder, lab, err);
    for (size_t i = 0; i < count; i++)
        rigs[i].without_server = true;
    return status == STATUS_OK ? run_rigs(rigs, count, err) : status;
}

/* --- the table ------------------------------------------------------------------------------- */

static bool find_cell(const struct fault *fault, const struct moment *moment, enum victim victim,
                      size_t *ret_index)
{
    for (size_t i = 0; i < board->count; i++)
        if (board->cells[i].fault == fault && board->cells[i].moment == moment &&
            board->cells[i].victim == victim) {
            *ret_index = i;
            return true;
        }
    return false;
}

static void print_row(const struct fault *fault, const struct moment *moment)
{
    bool any = false;
    char line[256] = "";

    for (int victim = 0; victim < VICTIM_COUNT; victim++) {
        char word[24] = "-";
        size_t index = 0;
        if (find_cell(fault, moment, (enum victim) victim, &index)) {
            any = true;
            int outcome = atomic_load(&board->results[index].outcome);
            if (outcome == CLEAN || outcome == LATE)
                snprintf(word, sizeof word, "%lld%s", (long long) board->results[index].ms,
                         outcome == LATE ? " LATE" : "");
            else
                snprintf(word, sizeof word, "%s", outcome == WRONG ? "WRONG" : "not run");
        }
        size_t length = strlen(line);
        snprintf(line + length, sizeof line - length, "%13s", word);
    }
    if (any)
        printf("summary: %-22s %-15s%s\n", fault->name, moment->name, line);
}

static void print_table(void)
{
    printf("summary: ms until a node is clean after a death at that moment (lease %d ms)\n",
           KILL_LEASE_MS);
    printf("summary: %-22s %-15s", "fault", "moment");
    for (int victim = 0; victim < VICTIM_COUNT; victim++)
        printf("%13s", victim_name((enum victim) victim));
    printf("\n");
    for (size_t f = 0; fault_list()[f] != NULL; f++)
        for (size_t m = 0; m < MOMENTS; m++)
            print_row(fault_list()[f], &moments[m]);
}

/* The last lines; the number of cells that were not clean. */
static size_t conclude(int64_t took_ns)
{
    size_t wrong = 0, worst = 0;
    char title[128] = "none";

    for (size_t i = 0; i < board->count; i++) {
        bool clean = atomic_load(&board->results[i].outcome) == CLEAN;
        wrong += !clean;
        if (clean && board->results[i].ms > board->results[worst].ms)
            worst = i;
    }
    if (board->count > 0)
        cell_title(&board->cells[worst], title, sizeof title);
    printf("summary: %zu of %zu clean within %d ms, worst %lld ms (%s), %d measured again alone, "
           "%lld s\n",
           board->count - wrong, board->count, KILL_LEASE_MS + KILL_GRACE_MS,
           (long long) board->results[worst].ms, title, atomic_load(&board->again),
           (long long) (took_ns / NS_PER_SECOND));
    printf("%zu%%: Checks: %zu, Failures: %zu, Errors: 0\n",
           board->count == 0 ? 0 : 100 * (board->count - wrong) / board->count, board->count,
           wrong);
    return wrong;
}

static enum status enter_lab(const struct topology *topology, struct error *err)
{
    OWNED_FD int fd = open(topology->control.network_namespace, O_RDONLY | O_CLOEXEC);

    if (fd < 0 || setns(fd, CLONE_NEWNET) != 0)
        return error_system(err, "entering %s", topology->control.network_namespace);
    return STATUS_OK;
}

static enum status run_table(const char *folder, const char *lab, const char *pattern,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct yaml_errors errors = {0};
    struct topology *topology = NULL;

    enum status status = topology_load(
        arena, arena_printf(arena, "%s/%s/topology.yaml", LAB_ROOT, lab), &topology, &errors, err);
    if (status == STATUS_OK)
        status = enter_lab(topology, err);
    if (status == STATUS_OK)
        status = add_cells(pattern, err);
    if (status != STATUS_OK)
        return status;
    printf("%zu cells, lease %d ms, bound %d ms\n", board->count, KILL_LEASE_MS,
           KILL_LEASE_MS + KILL_GRACE_MS);
    fflush(stdout);
    int64_t start_ns = clock_boot_ns();
    status = run_workers(topology, folder, lab, err);
    print_table();
    fflush(stdout);
    if (conclude(clock_boot_ns() - start_ns) > 0 && status == STATUS_OK)
        status = error_set(err, STATUS_FAILED, "not everything was clean");
    return status;
}

static enum status dispatch(int argc, char **argv, struct error *err)
{
    if ((argc == 2 || argc == 3) && strcmp(argv[1], "--list") == 0)
        return list_cells(argv[2], err);
    if (argc >= 4 && strcmp(argv[2], "--skip") == 0)
        return skip_injections(argv[1], argv + 3, err);
    if (argc == 3 || argc == 4)
        return run_table(argv[1], argv[2], argv[3], err);
    return error_set(err, STATUS_USAGE, "see the head of this source");
}

int main(int argc, char **argv)
{
    struct error err = {0};
    enum status status = dispatch(argc, argv, &err);

    free_cells();
    if (status != STATUS_OK)
        fprintf(stderr, "%s\n", err.message);
    return status == STATUS_OK ? 0 : 1;
}

/* SPDX-License-Identifier: MIT */
/* Sets up a run in a directory of its own, executes it, and keeps what a test may ask about. */
#include "tests/support/sim/sim_run.h"

#include <fcntl.h>
#include <ftw.h>
#include <setjmp.h>
#include <signal.h>
#include <sys/stat.h>

#include "orchestrator/analysis/analysis.h"
#include "orchestrator/base/directories.h"
#include "orchestrator/record/journal.h"
#include "orchestrator/reports/report.h"
#include "orchestrator/result/result.h"
#include "tests/support/sim/sim_inside.h"

enum { BOOT_MS = 1500, URL_CONNECTIONS = 100 };

static const char default_topology[] =
    "name: sim\n"
    "boot-time: 30s\n"
    "promise: { durability: quorum, failover: 10s }\n"
    "ha: { manager: manual, fence: power, detect: 500ms }\n"
    "control: { ca: /ca, certificate: /crt, key: /proc/version, via: direct }\n" /* any text */
    "database: { version: 17, data: /data, superuser: { user: admin, password-file: /p },\n"
    "  workload: { user: app, password-file: /p }, replication: { user: r, password-file: /p } }\n"
    "endpoint: { hosts: [n1, n2, n3], routing: manager }\n"
    "power: { 'off': [/p, '{node}'], cut: [/p, '{node}'], 'on': [/p, '{node}'] }\n" SIM_NODES(
        "  - { name: p1, address: 10.0.0.254, zone: a, roles: [power] }\n");
static const char default_scenario[] = "title: Simulated\n"
                                       "workload: { clients: 1, rate: 10/s }\n"
                                       "baseline: { for: 1s }\n"
                                       "recovery: { timeout: 15s, settle: 0s }\n"
                                       "checks: { durability: {}, recovery: {} }\n";

struct sim_run sim_run;
static struct arena *arena;
static const char *directory;
static int home; /* the working directory before the run */
static jmp_buf death;

/* ---- the directory ---- */

static bool is_kept(void)
{
    return getenv("SIM_KEEP") != NULL;
}

static void enter_directory(void)
{
    const char *parent = getenv("SIM_KEEP"), *temporary = getenv("TMPDIR");

    if (parent == NULL) {
        directory = mkdtemp(
            arena_printf(arena, "%s/ordeal-sim-XXXXXX", temporary != NULL ? temporary : "/tmp"));
    } else {
        const char *name = sim.forked != NULL ? sim.forked : tcase_name();

        mkdir(parent, 0755);
        directory = arena_printf(arena, "%s/%s", parent, name);
        for (int i = 2; mkdir(directory, 0755) != 0 && access(directory, F_OK) == 0; i++)
            directory = arena_printf(arena, "%s/%s.%d", parent, name, i);
    }
    home = open(".", O_PATH | O_CLOEXEC);
    SIM_REQUIRE(directory != NULL && chdir(directory) == 0, "could not create a directory");
    setenv("XDG_STATE_HOME", "/proc/self/cwd", 1);
}

static int remove_entry(const char *path, const struct stat *, int, struct FTW *)
{
    return remove(path);
}

void sim_remove(void)
{
    if (arena == NULL)
        return;
    sim_end();
    if (fchdir(home) == 0 && !is_kept())
        nftw(directory, remove_entry, 8, FTW_DEPTH | FTW_PHYS);
    close(home);
    free(sim_run.output);
    arena_free(arena);
    arena = NULL;
    sim_run = (struct sim_run){0};
}

static void write_input(const char *kind, const char *defaults, const char *text)
{
    OWNED_FILE FILE *file = fopen(arena_printf(arena, "%s.yaml", kind), "we");

    SIM_REQUIRE(file != NULL, "could not write the %s", kind);
    if (strstr(text, "ordeal/scenario-1") == NULL) {
        fprintf(file, "schema: ordeal/%s-1\n<<:\n", kind);
        for (const char *line = defaults; *line != '\0'; line += strcspn(line, "\n") + 1)
            fprintf(file, "  %.*s\n", (int) strcspn(line, "\n"), line);
    }
    fputs(text, file);
}

/* ---- the journal ---- */

static void (*show_event)(void *argument, const json_t *event);

static void on_event(void *argument, const json_t *event)
{
    json_t *copy = json_copy((json_t *) (uintptr_t) event);
    const char *name = json_text(copy, "event", "");

    json_array_append_new(sim_run.events, copy);
    if (same(name, "phase"))
        sim.phase = json_text(copy, "phase", "");
    sim_run.aborted |=
        same(name, "run.interrupted") || same(name, "stop-condition") || same(name, "node.halted");
    if (show_event != NULL)
        show_event(argument, event);
}

WRAPPED(journal_open);
enum status __wrap_journal_open(const char *folder, void (*watch)(void *, const json_t *),
                                void *argument, struct journal **ret_journal, struct error *err)
{
    show_event = watch;
    return __real_journal_open(folder, on_event, argument, ret_journal, err);
}

WRAPPED(journal_reopen);
enum status __wrap_journal_reopen(const char *folder, int64_t sequence,
                                  void (*watch)(void *, const json_t *), void *argument,
                                  struct journal **ret_journal, struct error *err)
{
    show_event = watch;
    return __real_journal_reopen(folder, sequence, on_event, argument, ret_journal, err);
}

struct sync {
    journal_synced *done;
    void *argument;
    size_t events;
    bool fails;
};

static void on_synced(void *argument)
{
    static const struct error failure = {.code = STATUS_SYSTEM, .message = "could not sync"};
    const struct sync *sync = argument;

    if (sim_event("run.end", NULL) != NULL)
        return;
    if (!sync->fails)
        sim_run.durable = MAX(sim_run.durable, sync->events);
    sync->done(sync->argument, sync->fails ? &failure : NULL);
}

WRAPPED(journal_sync);
void __wrap_journal_sync(struct journal *, struct loop *loop, journal_synced *done, void *argument)
{
    const struct sim_rule *rule = sim_local("journal.sync", json_object());
    struct sync *sync = arena_alloc(arena, sizeof *sync);

    *sync =
        (struct sync){done, argument, json_array_size(sim_run.events), rule->status != STATUS_OK};
    loop_at(loop, deadline_in_ms(2 * SIM_WAY_MS + rule->delay_ms), on_synced, sync);
}

/* ---- the run ---- */

WRAPPED(ha_of);
const struct ha_driver *__wrap_ha_of(const struct topology *topology, bool observe_only)
{
    return sim_run.driver != NULL ? sim_run.driver : __real_ha_of(topology, observe_only);
}

/* Runs are evaluated, but write their reports only if they are kept. */
WRAPPED(report_deliver);
enum status __wrap_report_deliver(const struct result *result, const struct report_format *printed,
                                  struct error *err)
{
    return is_kept() ? __real_report_deliver(result, printed, err) : STATUS_OK;
}

static void take_result(void *, struct result *result)
{
    const struct texts reasons = result_reasons(result);

    sim_run.reason = arena_strdup(arena, result->reason);
    if (result->analysis->record->events_lost)
        sim_run.defect = arena_strdup(arena, result->analysis->record->defects[0]);
    fprintf(stderr, "%s: %s\n", run_verdict_name(result->verdict), result->reason);
    EACH (reason, reasons)
        fprintf(stderr, "reason: %s\n", *reason);
    EACH (warning, result->warnings)
        fprintf(stderr, "warning: %s\n", *warning);
    EACH (check, result->checks)
        if (check->counts)
            fprintf(stderr, "%s: %s\n", check->check->name, check->result.text);
}

static bool on_send(const struct sim_message *message)
{
    sim_check_message(message);
    if (sim.forked == NULL)
        json_array_append_new(sim_run.messages,
                              json_pack("{s:I, s:s, s:s, s:s, s:o}", "t", (json_int_t) sim.now_ns,
                                        "phase", sim.phase, "node", message->agent->name, "method",
                                        message->method, "params",
                                        json_deep_copy(message->params)));
    return true;
}

void sim_prepare(const char *topology, const char *scenario)
{
    sim_remove();
    arena = arena_new();
    struct yaml_errors errors = {.arena = arena};
    struct scenario_file file = {0};
    struct error err = {0};
    const char *folder = NULL;

    enter_directory();
    write_input("topology",
                strstr(topology, "connection:") != NULL ? "name: sim\n" : default_topology,
                topology);
    write_input("scenario", default_scenario, scenario);
    if (topology_load(arena, "topology.yaml", &sim_run.topology, &errors, &err) != STATUS_OK ||
        scenario_load(arena, "scenario.yaml", sim_run.topology, &file, &errors, &err) !=
            STATUS_OK ||
        files_run_folder(arena, "run", "run", &folder, &err) != STATUS_OK)
        sim_fail("%s", errors.count > 0 ? errors.texts[0] : err.message);
    sim_run.topology->file = "/topology.yaml"; /* so that no journal depends on its directory */
    if (sim_run.topology->url != NULL)
        sim_run.topology->url->connections = URL_CONNECTIONS;
    sim_run.options = (struct engine_options){.topology = sim_run.topology,
                                              .scenario = file.scenario,
                                              .folder = folder,
                                              .seed = 1,
                                              .risk_all_data = true,
                                              .quiet = true,
                                              .take_result = take_result};
    sim_run.events = json_own(arena, json_array());
    sim_run.messages = json_own(arena, json_array());
    sim_begin(sim_run.topology);
    sim.boot_ms = BOOT_MS;
    sim.on_send = on_send;
    sim.trace = is_kept() ? fopen("trace.txt", "we") : NULL;
    sim_watch_leases(NULL);
}

void sim_interrupt(void *)
{
    sim_signal(SIGINT);
}

void sim_interrupt_twice(void *unused)
{
    sim_interrupt(unused);
    sim_signal(SIGTERM);
}

void sim_die(void *)
{
    longjmp(death, 1);
}

static enum status resume(struct error *err)
{
    const struct engine_options options = {.topology = sim_run.topology,
                                           .folder = sim_run.options.folder,
                                           .quiet = true,
                                           .take_result = take_result};

    sim_abandon_connections();
    sim_abandon_keepers();
    sim_pass(sim_run.dead_ms);
    return engine_resume(&options, &sim_run.result, err);
}

static enum status run_or_resume(struct error *err)
{
    if (setjmp(death) != 0)
        return resume(err);
    return engine_run(&sim_run.options, &sim_run.result, err);
}

/* A failed assert() of the product has written its message to the redirected stderr. */
static void on_abort(int)
{
    dprintf(STDOUT_FILENO, "%s", sim_run.output);
}

int sim_execute(void)
{
    static size_t size;
    FILE *original = stderr, *output = open_memstream(&sim_run.output, &size);
    struct error err = {0};
    sigset_t mask;

    SIM_REQUIRE(output != NULL, "out of memory");
    sigaction(SIGABRT, &(struct sigaction){.sa_handler = on_abort}, NULL);
    sigprocmask(SIG_BLOCK, NULL, &mask);
    stderr = sim_run.terminal != NULL ? sim_run.terminal : output;
    enum status status = run_or_resume(&err);
    stderr = original;
    fclose(output);
    engine_take_signals();
    sigprocmask(SIG_SETMASK, &mask, NULL);
    if (status == STATUS_OK && is_kept())
        status = json_write_text("output.txt", sim_run.output, &err);
    SIM_REQUIRE(status == STATUS_OK, "the run has no result: %s", err.message);
    if (sim_run.topology->url != NULL) /* cluster_free() ends an agent that is its child */
        sim_stop_services(sim.agents, sim.agents->services);
    sim_check_end();
    return sim_run.result.exit_code;
}

/* ---- what it did ---- */

bool sim_says(const char *text)
{
    return strstr(sim_run.output, text) != NULL;
}

static bool is_such(const json_t *item, const char *key, const char *name, const char *members)
{
    return same(json_text(item, key, ""), name) && sim_has(item, members);
}

static const json_t *last_such(const json_t *list, const char *key, const char *name,
                               const char *members)
{
    for (size_t i = json_array_size(list); i > 0; i--)
        if (is_such(json_array_get(list, i - 1), key, name, members))
            return json_array_get(list, i - 1);
    return NULL;
}

/* A misspelled name must not satisfy a test that expects none. */
int sim_count(const json_t *list, const char *key, const char *name, const char *members)
{
    int count = 0;

    SIM_REQUIRE(list == sim_run.events ? event_kind_of(name) != EVENT_KINDS
                                       : protocol_find(name) != NULL,
                "there is no %s %s", key, name);
    for (size_t i = 0; i < json_array_size(list); i++)
        count += is_such(json_array_get(list, i), key, name, members);
    return count;
}

const json_t *sim_event(const char *name, const char *members)
{
    return last_such(sim_run.events, "event", name, members);
}

const json_t *sim_sent(const char *method, const char *members)
{
    return last_such(sim_run.messages, "method", method, members);
}

int64_t sim_ms(const json_t *first, const json_t *second)
{
    SIM_REQUIRE(first != NULL && second != NULL, "the %s of two events is missing",
                first == NULL ? "first" : "second");
    return (json_number(second, "t", 0) - json_number(first, "t", 0)) / NS_PER_MS;
}

int64_t ms_between(const char *first, const char *second)
{
    return sim_ms(sim_event(first, NULL), sim_event(second, NULL));
}

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* takes: 30 s */
/* EXTENT=full: every scenario is disturbed in all phases, and at the messages of each node. */
/*
 * Disturbs simulated runs at each of their messages in turn, as curl's torture tests fail each
 * allocation. A scenario first runs undisturbed, and must pass. Its messages are grouped by phase,
 * method and subject, and the seed picks one of each group. For each of those and each kind of
 * disturbance, a child process repeats the run and checks the invariants (sim_invariants.c).
 * Each disturbance has one exit code, and any other needs a row in `exceptions`.
 *
 * A run's name says all about it: SCENARIO,DISTURBANCE,PHASE,NODE,METHOD,NUMBER,SEED.
 */
#include <assert.h>
#include <fnmatch.h>
#include <malloc.h>
#include <stdcountof.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "lib/data/random.h"
#include "tests/support/required_fields.h"
#include "tests/support/sim/sim_run.h"

static const struct subject {
    const char *name, *topology, *scenario;
    const char *messages; /* a pattern for "PHASE METHOD" that omits what `kill` has covered */
    const char *settings;
} subjects[] = {
    {"kill", "",
     "method: [" KILL_PRIMARY "]\n"
     "checks: { durability: {}, recovery: {}, replication: {}, integrity: {} }\n",
     "*", NULL},
    {"slow", "", "method: [" KILL_PRIMARY "]\n",
     "@(method|recovery) @(fault.*|postgres.state|load.status)", NULL},
    {"overlap", "",
     "method:\n"
     "  - { name: cut, fault: network.partition, target: n3, with: { peers: database }, for: 1s }\n"
     "  - { fault: process.freeze, target: { role: standby, mode: all, process: walreceiver },\n"
     "      at: cut + 300ms, for: 1s }\n",
     "@(method @(fault.*|journal.*|heartbeat)|recovery recover)", NULL},
    {"power-loss", "",
     "method: [{ fault: node.power-loss, target: primary, for: until-failover,\n"
     "           expect: { failover: yes } }]\n",
     "@(method|recovery) @(fault.*|node.*|power|session.open)", NULL},
    {"archive",
     "archive: { tool: wal-g, program: /wal-g, config: /w.yaml,\n"
     "           backup-within: 10s, restore-within: 10s }\n",
     "method: [{ fault: archive.command, target: primary, with: { kind: fail }, for: 1500ms }]\n"
     "checks: { archive: {}, restore: {} }\n",
     "* archive.*", NULL},
    {"action", OBSERVED WITH_ACTION, MOVE,
     "@(method|recovery) @(action.*|postgres.state|load.status)", NULL},
    {"conditions", WITH_SLOTS WITH_LOAD,
     "method: [{ pause: 100ms }]\n" USER_LOAD "checks: { change-stream: {}, reads: {} }\n",
     "@(!(preflight) fault.*|* @(consumers|user-load).@(start|stop))", "work_mem=64kB"},
    {"url", BY_URL WITH_ACTION, MOVE,
     "* @(postgres.preflight|postgres.tokens|load.prepare|action.*)", NULL},
};

static uint64_t random_state;
static const char *complaint; /* that the run must make, or NULL */
static int *run_count;        /* shared by all processes */

static void seed_from(const char *text)
{
    for (random_state = 0; *text != '\0'; text++)
        random_state = random_next(&random_state) + (unsigned char) *text;
}

static size_t choose(size_t count)
{
    return random_next(&random_state) % count;
}

static bool fits(const char *text, const char *pattern)
{
    return fnmatch(pattern, text, FNM_EXTMATCH) == 0;
}

/* ---- the disturbances ---- */

static void spoil(struct sim_message *message)
{
    const struct required_field *chosen = NULL;
    size_t count = 0;

    for (const struct required_field *field =
             required_of_reply(sim.arena, protocol_find(message->method), message->reply);
         field != NULL; field = field->next)
        if (choose(++count) == 0)
            chosen = field;
    assert(chosen != NULL);
    required_field_spoil(chosen, choose(2) == 0);
    complaint = arena_printf(sim.arena, "%s: invalid reply: \"%s\"", message->method, chosen->path);
    sim_run.aborted = true;
}

static bool can_be_spoiled(const char *method)
{
    for (const struct schema_field *field = protocol_find(method)->reply()->fields;
         field->key != NULL; field++)
        if (field->presence != SCHEMA_OPTIONAL)
            return true;
    return false;
}

/* From this reply on, for all observations of that fault. */
static void deny_effect(struct sim_message *message)
{
    json_t *effect = json_object_get(message->reply, "effect");
    const char *uid = json_text(message->params, "uid", "");

    json_object_update_new(effect != NULL ? effect : message->reply,
                           sim_json("{'state':'absent', 'text':'nothing happened'}"));
    complaint = "nothing happened";
    if (effect != NULL)
        SIM_RULE(.method = "fault.observe", .params = arena_printf(sim.arena, "{'uid':'%s'}", uid),
                 .edit = deny_effect);
}

static void interrupt_twice(void *agent)
{
    static const int64_t gaps_ms[] = {2, 6, 10, 30, 100, 500};

    sim_interrupt(agent);
    sim_after(gaps_ms[choose(countof(gaps_ms))], sim_interrupt, agent);
}

static void expect_abort(int code)
{
    SIM_REQUIRE(code == EXIT_ABORTED && sim_run.result.interrupted,
                "exit code %d after a signal: %s", code, sim_run.reason);
    sim_check_orderly();
}

/* The second signal may leave a failover unfinished, but no fault. */
static void expect_undone(int code)
{
    SIM_REQUIRE(code == EXIT_NOT_RECOVERED || model_is_healthy(),
                "exit code 3, but the cluster is not healthy");
    EACH (fault, sim.faults)
        SIM_REQUIRE(!fault->open, "%s is active after two signals", fault->name);
}

/* It leaves the consumers to the end of the session. */
static void expect_recovered(int code)
{
    SIM_REQUIRE(code == EXIT_ABORTED && sim_says("`ordeal recover` finished the run"),
                "exit code %d after `ordeal recover`: %s", code, sim_run.reason);
    SIM_REQUIRE(model_is_healthy(), "the cluster is not healthy after `ordeal recover`");
    SIM_REQUIRE((sim.unstopped & ~SIM_CONSUMERS) == 0,
                "`ordeal recover` did not stop the services %#x", sim.unstopped);
}

#define OF_AGENTS "* !(journal.sync|action.start)"

static const struct disturbance {
    const char *name;
    const char *messages; /* a pattern for "PHASE METHOD" */
    struct sim_rule rule; /* without after_ms, the seed decides whether the request arrives */
    void (*check)(int exit_code);
    int code;   /* the usual exit code; by default the run passes */
    bool extra; /* without EXTENT=full, only for the messages of the faults */
} disturbances[] = {
    {"lose", OF_AGENTS, .rule = {.lose = true}},
    {"delay", "* !(action.start)", .rule = {.delay_ms = 2000}},
    {"fail", "* !(action.start|*.status|load.ended)", {.status = STATUS_FAILED}, .extra = true},
    {"spoil", OF_AGENTS, .rule = {.edit = spoil}, .code = EXIT_ABORTED},
    {"no-effect", "@(* fault.inject|method fault.@(observe|witness))",
     .rule = {.edit = deny_effect}, .code = EXIT_INCONCLUSIVE},
    {"disconnect", OF_AGENTS, {.then = sim_disconnect}, .extra = true},
    {"reboot", OF_AGENTS, .rule = {.then = sim_reboot}},
    {"interrupt",
     "*",
     {.then = sim_interrupt, .after_ms = SIM_BEFORE_REPLY_MS},
     .check = expect_abort,
     .code = EXIT_ABORTED},
    {"interrupt-twice",
     "*",
     {.then = interrupt_twice},
     .check = expect_undone,
     .code = EXIT_ABORTED},
    {"die",
     "*",
     {.then = sim_die, .after_ms = SIM_BEFORE_REPLY_MS},
     .check = expect_recovered,
     .code = EXIT_ABORTED},
};

/* ---- the expected outcomes ---- */

#define NO_REPLY "@(lose|delay|fail|disconnect|reboot)"
#define NO_SESSION "@(disconnect|reboot)"

static const struct exception {
    const char *disturbances;
    const char *messages; /* a pattern for "PHASE NODE METHOD" */
    const char *reason;   /* a pattern for that of the verdict */
    int code;
    bool unconfirmed; /* the cleanup was disturbed, so code 5 needs no leftover in the model */
} exceptions[] = {
    /* The run cannot begin, or cannot record a fault. */
    {NO_REPLY, "preflight *", "*", .code = EXIT_REFUSED},
    {NO_REPLY, "prepare *", "*", .code = EXIT_ABORTED},
    {"no-effect", "prepare *", "*", .code = EXIT_ABORTED},
    {"reboot", "baseline *", "*", .code = EXIT_ABORTED},
    {"fail", "* journal.sync", "*could not sync*", .code = EXIT_ABORTED},

    /* A fault is not known to have had its effect. */
    {NO_REPLY, "* @(fault.@(supported|inject|observe)|node.permits|heartbeat)", "*",
     .code = EXIT_INCONCLUSIVE},
    /* The failover waited for the reply. */
    {NO_REPLY, "method * @(power|postgres.*|load.route)", "failover-time: too close*",
     .code = EXIT_INCONCLUSIVE},
    /* Evidence is missing. */
    {NO_REPLY, "recovery c1 @(load.stop|load.ended|user-load.stop|consumers.poll|file.read)", "*",
     .code = EXIT_INCONCLUSIVE},
    {NO_REPLY, "recovery endpoint load.ended", "*", .code = EXIT_INCONCLUSIVE},
    {NO_REPLY, "checks * @(file|postgres|archive).*", "*", .code = EXIT_INCONCLUSIVE},
    {NO_REPLY, "recovery * postgres.state", "Ordeal stopped its load early*",
     .code = EXIT_INCONCLUSIVE},
    /* One of the above, for another request to that node. */
    {NO_SESSION, "!(preflight *)", "*", .code = EXIT_INCONCLUSIVE},

    /* With two members down, no standby may be promoted. */
    {"reboot", "@(baseline|method) n? *", "failover-time: the expected failover did not*",
     .code = EXIT_FAIL},
    /* The error says that the backup cannot be restored. */
    {"fail", "* archive.restore", "restore: *", .code = EXIT_FAIL},

    /* A member stays down: it went down while no HA driver ran, or its repair was cut short. */
    {"reboot", "@(prepare|recovery|checks) *", "@(n? is not clean|the cluster did not recover)*",
     .code = EXIT_NOT_RECOVERED},
    {"@(lose|delay)", "recovery * postgres.@(rewind|relation-files)",
     "@(n? is not clean|the cluster did not recover)*", .code = EXIT_NOT_RECOVERED},
    {"interrupt-twice", "@(method|recovery) *", "*", .code = EXIT_NOT_RECOVERED},
    /* The removal of the stated load, a slot or the tables is not confirmed. */
    {"@(" NO_REPLY "|spoil)", "@(recovery * fault.undo|checks * load.prepare)", "*",
     EXIT_NOT_RECOVERED, .unconfirmed = true},
    /* The cleanup does not wait for an agent that has broken the protocol. */
    {"spoil", "* heartbeat", "could not *invalid reply*", EXIT_NOT_RECOVERED, .unconfirmed = true},
};

/* Without a node, of the whole cluster. No node is confirmed clean without a primary. */
static bool has_leftover(const char *node)
{
    if (node == NULL || !model_primary()->accepting)
        return sim.has_tables || !model_is_healthy();
    EACH (fault, sim.faults)
        if (fault->open && same(fault->agent->name, node))
            return true;
    return sim_agent(node)->off || (model_find(node) != NULL && !model_at(node)->accepting);
}

static void check_causes(void)
{
    const json_t *causes = json_object_get(sim_event("run.end", NULL), "unclean");

    SIM_REQUIRE(json_array_size(causes) > 0, "run.end has no cause for: %s", sim_run.reason);
    for (size_t i = 0; i < json_array_size(causes); i++) {
        const json_t *cause = json_array_get(causes, i);

        SIM_REQUIRE(has_leftover(json_text(cause, "node", NULL)),
                    "the model has no leftover for: %s", json_text(cause, "text", ""));
    }
}

static void check_outcome(const struct disturbance *disturbance, const char *message, int code)
{
    bool unedited = disturbance->rule.edit != NULL && complaint == NULL; /* its node was off */

    if (code == (unedited ? EXIT_PASS : disturbance->code))
        return;
    for (const struct exception *row = exceptions; row < exceptions + countof(exceptions); row++) {
        if (row->code != code || !fits(disturbance->name, row->disturbances) ||
            !fits(message, row->messages) || !fits(sim_run.reason, row->reason))
            continue;
        if (code == EXIT_NOT_RECOVERED && !row->unconfirmed)
            check_causes();
        return;
    }
    sim_fail("exit code %d instead of %d: %s", code, disturbance->code, sim_run.reason);
}

/* ---- one run ---- */

static void prepare(const struct subject *subject)
{
    sim_prepare(subject->topology, subject->scenario);
    sim_run.options.settings = subject->settings;
    model[0].log = "LOG:  checkpoint starting\n";
    SIM_RULE(.method = "action.start", .then = model_fail_over, .after_ms = 1);
    if (strcmp(subject->name, "slow") == 0)
        SIM_RULE(.method = "load.measure", .reply = "{'login_ms':900, 'statement_us':50}");
}

[[noreturn]] static void run_disturbed(const char *name)
{
    char scenario[32], kind[32], phase[32], node[32], method[32];
    const struct subject *subject = subjects;
    const struct disturbance *disturbance = disturbances;
    int number = 0;

    sim.forked = name;
    SIM_REQUIRE(sscanf(name, "%31[^,],%31[^,],%31[^,],%31[^,],%31[^,],%d", scenario, kind, phase,
                       node, method, &number) == 6,
                "that is not the name of a run");
    while (!same(subject->name, scenario))
        SIM_REQUIRE(++subject < subjects + countof(subjects), "unknown scenario");
    while (!same(disturbance->name, kind))
        SIM_REQUIRE(++disturbance < disturbances + countof(disturbances), "unknown disturbance");
    seed_from(name);
    prepare(subject);

    struct sim_rule *rule = sim_rule(&disturbance->rule);
    rule->phase = phase;
    rule->node = node;
    rule->method = method;
    rule->skip = number - 1;
    rule->times = 1;
    rule->delay_ms *= choose(4) == 0 ? 10 : 1;
    if (rule->after_ms == 0)
        rule->after_ms = choose(3) == 0 ? SIM_BEFORE_ARRIVAL_MS : SIM_BEFORE_REPLY_MS;
    sim_run.dead_ms = choose(2) == 0 ? 500 : 35000; /* within the leases, or after the sessions */

    int code = sim_execute();
    if (getenv("SIM_RUN") != NULL)
        dprintf(STDOUT_FILENO, "%s", sim_run.output);
    SIM_REQUIRE(rule->matches >= number, "the run has no such message");
    SIM_REQUIRE(complaint == NULL || (code != EXIT_PASS && sim_says(complaint)),
                "exit code %d (%s) despite: %s", code, sim_run.reason, complaint);
    check_outcome(disturbance, arena_printf(sim.arena, "%s %s %s", phase, node, method), code);
    if (disturbance->check != NULL)
        disturbance->check(code);
    *run_count += rule->edit == NULL || complaint != NULL; /* a node that is off does not reply */
    sim_remove();
    _exit(0);
}

static bool keeps_invariants(const char *name)
{
    int status = 0;

    fflush(NULL);
    pid_t child = fork();
    if (child == 0)
        run_disturbed(name);
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    if (WIFSIGNALED(status))
        dprintf(STDOUT_FILENO, "SIM_RUN=%s: %s\n", name, strsignal(WTERMSIG(status)));
    return status == 0;
}

/* ---- all runs ---- */

static const char *variable(const char *name, const char *otherwise)
{
    const char *value = getenv(name);

    return value != NULL ? value : otherwise;
}

/* What tells messages of one method apart: the step or condition, or the kind of file. */
static const char *topic_of(const json_t *params)
{
    const char *uid = json_text(params, "uid", ""), *last = strrchr(uid, '-');

    return last != NULL ? arena_strndup(sim.arena, uid, (size_t) (last - uid))
                        : strchrnul(json_text(params, "name", ""), '.');
}

static int increment(json_t *counts, const char *key)
{
    int count = (int) json_number(counts, key, 0) + 1;

    json_object_set_new(counts, key, json_integer(count));
    return count;
}

/* The name of one run for each group of the undisturbed run's messages. */
static json_t *choose_runs(const struct subject *subject, const struct disturbance *disturbance)
{
    OWNED_JSON json_t *numbers = json_object(), *sizes = json_object();
    const char *seed = variable("SIM_SEED", "1");
    bool full = same(variable("EXTENT", ""), "full");
    json_t *runs = json_object();

    for (size_t i = 0; i < json_array_size(sim_run.messages); i++) {
        const json_t *message = json_array_get(sim_run.messages, i);
        const char *phase = json_text(message, "phase", ""), *node = json_text(message, "node", "");
        const char *method = json_text(message, "method", "");
        const char *kind = arena_printf(sim.arena, "%s %s", phase, method);
        const char *place = arena_printf(sim.arena, "%s,%s,%s", phase, node, method);
        const char *name = arena_printf(sim.arena, "%s,%s,%s,%d,%s", subject->name,
                                        disturbance->name, place, increment(numbers, place), seed);
        const char *group = arena_printf(sim.arena, "%s %s", full ? place : kind,
                                         topic_of(json_object_get(message, "params")));

        bool usual =
            fits(kind, subject->messages) && (!disturbance->extra || fits(kind, "method fault.*"));

        seed_from(name);
        if (fits(kind, disturbance->messages) && (usual || full) &&
            sim_ms(message, sim_event("run.end", NULL)) > SIM_BEFORE_REPLY_MS &&
            (disturbance->rule.edit != spoil || can_be_spoiled(method)) &&
            choose((size_t) increment(sizes, group)) == 0)
            json_object_set_new(runs, group, json_string(name));
    }
    return runs;
}

START_TEST(invariants_hold)
{
    const struct subject *subject = &subjects[_i / countof(disturbances)];
    int broken = 0;

    prepare(subject);
    ASSERT_PASSES();
    sim_check_orderly();
    OWNED_JSON json_t *runs = choose_runs(subject, &disturbances[_i % countof(disturbances)]);
    sim_remove();
    EACH_KEY (group, (struct values){runs})
        broken += !keeps_invariants(json_text(runs, group, ""));
    ck_assert_msg(broken == 0, "%d of %zu runs break an invariant", broken, json_object_size(runs));
}
END_TEST

/* Runs that the default selection omits, and that once ended with a false verdict. */
START_TEST(rare_runs_keep_them)
{
    static const char *const names[] = {
        "power-loss,lose,method,c1,heartbeat,1,1",
        "overlap,disconnect,recovery,c1,load.stop,1,1",
        "kill,disconnect,checks,n3,postgres.state,2,1",
        "archive,disconnect,checks,n1,file.list,1,1",
    };

    for (size_t i = 0; i < countof(names); i++)
        ck_assert_msg(keeps_invariants(names[i]), "%s", names[i]);
}
END_TEST

int main(void)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *only = getenv("SIM_RUN");

    run_count =
        mmap(NULL, sizeof *run_count, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (run_count == MAP_FAILED)
        return 1;
    mallopt(M_MXFAST, 0); /* with many small JSON values, these save time */
    mallopt(M_TRIM_THRESHOLD, INT32_MAX);
    if (only != NULL)
        run_disturbed(only);
    Suite *suite = suite_create("disturbed runs");
    for (size_t i = 0; i < countof(subjects) * countof(disturbances); i++) {
        const char *name = arena_printf(arena, "%s,%s", subjects[i / countof(disturbances)].name,
                                        disturbances[i % countof(disturbances)].name);

        if (same(name, "url,die")) /* its agent dies too, and `ordeal recover` needs agents */
            continue;
        TCase *cases = tcase_create(name);
        tcase_set_timeout(cases, 600);
        tcase_add_loop_test(cases, invariants_hold, (int) i, (int) i + 1);
        suite_add_tcase(suite, cases);
    }
    TCase *rare = tcase_create("rare");
    tcase_set_timeout(rare, 600);
    tcase_add_test(rare, rare_runs_keep_them);
    suite_add_tcase(suite, rare);
    SRunner *runner = srunner_create(suite);
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    printf("table: %d disturbed runs kept the invariants, with SIM_SEED=%s\n", *run_count,
           variable("SIM_SEED", "1"));
    return failed == 0 ? 0 : 1;
}

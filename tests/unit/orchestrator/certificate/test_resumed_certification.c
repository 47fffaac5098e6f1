/* SPDX-License-Identifier: MIT */
/* tier: unit */
/*
 * A certification of the simulated cluster is interrupted at random points, by a signal or by the
 * death of the orchestrator, and resumed with --retry until it has a verdict. In some runs the
 * writes stop for too long, and their repetition would pass.
 *
 * The test knows for how long they had stopped at each interruption. Beyond the promise, the
 * verdict must be FAIL; within it, the rest of that outage must not count. SIM_SEED chooses other
 * points.
 */
#include <setjmp.h>
#include <signal.h>
#include <sys/mman.h>
#include <sys/wait.h>

#include "orchestrator/certificate/certification.h"
#include "orchestrator/certificate/verification.h"
#include "tests/support/pki.h"
#include "tests/support/sim/sim_inside.h"
#include "tests/support/sim/sim_run.h"

enum { PROMISE_MS = 2000, OUTAGE_MS = 7000, UNCERTAIN_MS = 1200, SPAN_MS = 10000 };
enum { CASES = 10, INTERRUPTIONS = 3, CALLS = 20 };

static struct {
    unsigned short random[3];
    jmp_buf death;
    int64_t stalled_ns;  /* since when no write is acknowledged; 0: they are */
    int64_t measured_ms; /* the longest stall up to its end, or up to an interruption */
    int stalls, doubts;  /* so many of the next runs have a stall, or a fault without effect */
    int *pending;        /* the signal that is to end the current call; others are outdated */
    bool interrupted;
    char *output; /* of the last call */
} test;

static struct tally {
    int passed, failed, failed_when_interrupted;
} *tally;

static int choose(int count)
{
    return (int) (nrand48(test.random) % count);
}

/* ---- the cluster ---- */

static void measure(void)
{
    if (test.stalled_ns != 0 && !test.interrupted)
        test.measured_ms = MAX(test.measured_ms, (sim.now_ns - test.stalled_ns) / NS_PER_MS);
}

static void end_stall(void *)
{
    if (sim.now_ns - test.stalled_ns < OUTAGE_MS * NS_PER_MS) /* that of an earlier run */
        return;
    measure();
    sim.stalled = sim.no_logins = false;
    test.stalled_ns = 0;
}

static void on_fault(void *)
{
    sim.rules[1].method = test.doubts-- > 0 ? "fault.observe" : NULL;
    if (test.stalls-- <= 0)
        return;
    sim.stalled = sim.no_logins = true;
    test.stalled_ns = sim.now_ns;
    sim_after(OUTAGE_MS, end_stall, NULL);
}

static void on_interruption(void *signal)
{
    if (signal != test.pending)
        return;
    measure();
    test.interrupted = true;
    if (*test.pending == SIGKILL)
        longjmp(test.death, 1);
    sim_signal(*test.pending);
}

/* The simulation keeps the faults and files of only one run. */
static enum status prepare_run(void *, const struct scenario *scenario,
                               struct engine_options *ret_options, struct error *)
{
    sim_load_reset();
    sim.faults.count = 0;
    sim.phase = "";
    sim.stalled = sim.no_logins = false;
    test.stalled_ns = 0;
    json_array_clear(sim_run.events);
    *ret_options = (struct engine_options){
        .topology = sim_run.topology, .scenario = scenario, .certifying = true, .seed = 1};
    return STATUS_OK;
}

/* OpenSSL compares certificates with the real date. */
static void go_to_today(void)
{
    struct timespec today;

    clock_gettime(CLOCK_REALTIME_COARSE, &today);
    sim.now_ns += (today.tv_sec - time(NULL)) * NS_PER_SECOND;
}

static void setup(void)
{
    go_to_today();
    test_pki_new();
}

static void prepare_cluster(const char *durability)
{
    char topology[512];

    snprintf(topology, sizeof topology,
             "promise: { durability: %s, failover: %dms }\n"
             "control: { ca: %s, certificate: %s, key: %s, via: direct }\n",
             durability, PROMISE_MS, test_pki_path("ca.crt"), test_pki_path("control.crt"),
             test_pki_path("control.key"));
    sim_prepare(topology, "method: [" FREEZE_STANDBY(
                              "for: 8s") "]\n"
                                         "checks: { durability: {}, failover-time: {} }\n");
    sim_run.topology->file = "topology.yaml";
    sim.on_send = NULL;
    go_to_today();
    SIM_RULE(.method = "fault.inject", .then = on_fault, .after_ms = 100);
    SIM_RULE(.method = "fault.observe", .reply = "{'state':'absent'}");
    SIM_RULE(.method = "node.facts", .reply = "{'kernel':'6.1'}");
    SIM_RULE(.method = "fault.undo", .delay_ms = 2000); /* an outage outlasts an interruption */
}

/* ---- ordeal certify ---- */

static enum status is_idle(void *, const char *, struct error *)
{
    return STATUS_OK;
}

static enum status agree(void *, struct error *)
{
    fputs("the first fault follows\n", stderr);
    return STATUS_OK;
}

static int certify_or_die(struct arena *arena, struct error *err)
{
    struct scenario *scenario = (struct scenario *) (uintptr_t) sim_run.options.scenario;
    struct certification_options options = {
        .topology = sim_run.topology,
        .profile = &(struct profile){.name = "sim", .title = "Sim", 1, &scenario},
        .directory = "certificate",
        .session = "certify",
        .waivers.by = "test",
        .days = 3650,
        .retry = true,
        .runs.prepare = prepare_run,
        .require_idle = is_idle,
        .confirm = agree};
    struct certificate certificate;
    int code = -1;

    (void) waivers_parse(
        arena, "swap,oom,multixact,connection-storm,node-kill,archive,durability,failover",
        &options.waivers, NULL);
    if (certification_run(arena, &options, &certificate, &code, err) != STATUS_OK)
        return code == EXIT_ABORTED || code == EXIT_FAIL ? EXIT_ABORTED : -1;
    fprintf(stderr, "verdict: %s\n", certificate.reason);
    return code;
}

static int certify_in(struct arena *arena, struct error *err)
{
    if (setjmp(test.death) == 0)
        return certify_or_die(arena, err);
    sim_abandon_connections();
    sim_pass(choose(2) == 0 ? 500 : 35000); /* within the leases, or after the sessions */
    return EXIT_ABORTED;
}

/* Returns EXIT_ABORTED if it has issued no certificate. `signal` 0: it is not interrupted. */
static int certify(int signal, int after_ms)
{
    OWNED_ARENA struct arena *arena = arena_new();
    static size_t size;
    struct error err = {0};
    FILE *original = stderr;

    free(test.output);
    stderr = open_memstream(&test.output, &size);
    test.interrupted = false;
    test.pending = arena_alloc(sim.arena, sizeof *test.pending);
    *test.pending = signal;
    if (signal != 0)
        sim_after(after_ms, on_interruption, test.pending);
    int code = certify_in(arena, &err);
    test.pending = NULL;
    test.stalled_ns = 0;
    sim.stalled = sim.no_logins = false;
    engine_take_signals();
    fclose(stderr);
    stderr = original;
    SIM_REQUIRE(code >= 0, "%s\n%s", err.message, test.output);
    return code;
}

static void expect_verdict(int code)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int actual = certify(0, 0);
    struct certificate certificate;
    struct error err = {0};

    SIM_REQUIRE(actual == code, "exit code %d, not %d:\n%s", actual, code, test.output);
    SIM_REQUIRE(verification_run(arena, "certificate", test_pki_path("ca.crt"), time(NULL), NULL,
                                 &certificate, &err) == STATUS_OK,
                "%s", err.message);
}

/* A death leaks the engine, so each certification has its own process. */
static void in_child(const char *name, void (*run)(void))
{
    int status = 0;

    fflush(NULL);
    pid_t child = fork();
    if (child == 0) {
        sim.forked = name;
        run();
        sim_remove();
        _exit(0);
    }
    ck_assert_int_eq(waitpid(child, &status, 0), child);
    ck_assert_msg(status == 0, "%s", name);
}

/* ---- tests ---- */

static void interrupt_at_random(void)
{
    static const int signals[] = {SIGINT, SIGTERM, SIGKILL, SIGKILL};
    int code = EXIT_ABORTED;
    bool cut = false;

    prepare_cluster("quorum");
    test.stalls = choose(4) > 0;
    test.doubts = choose(3);
    for (int call = 0; code != EXIT_PASS && code != EXIT_FAIL; call++) {
        int64_t before_ms = test.measured_ms;

        SIM_REQUIRE(call < CALLS, "there is no verdict:\n%s", test.output);
        code = certify(call < INTERRUPTIONS ? signals[choose(countof(signals))] : 0,
                       choose((call + 1) * SPAN_MS));
        cut |= test.measured_ms > before_ms && test.measured_ms < OUTAGE_MS;
    }
    SIM_REQUIRE(code == EXIT_FAIL ? test.measured_ms >= PROMISE_MS - 100
                                  : test.measured_ms <= PROMISE_MS + UNCERTAIN_MS,
                "exit code %d after an outage of %d ms:\n%s", code, (int) test.measured_ms,
                test.output);
    expect_verdict(code);
    tally->passed += code == EXIT_PASS;
    tally->failed += code == EXIT_FAIL;
    tally->failed_when_interrupted += code == EXIT_FAIL && cut;
}

START_TEST(no_recorded_failure_becomes_a_pass)
{
    const char *seed = getenv("SIM_SEED");
    char name[64];

    tally = mmap(NULL, sizeof *tally, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    ck_assert_ptr_ne(tally, MAP_FAILED);
    test.random[0] = (unsigned short) (seed != NULL ? strtoul(seed, NULL, 10) : 1);
    for (int i = 0; i < CASES; i++) {
        snprintf(name, sizeof name, "certification %d", i + 1);
        in_child(name, interrupt_at_random);
        for (int draws = 0; draws < 2 * CALLS; draws++) /* those of the child */
            choose(2);
    }
    printf("table: %d certifications passed and %d failed, %d of them in an interrupted outage\n",
           tally->passed, tally->failed, tally->failed_when_interrupted);
    fflush(stdout);
    ck_assert(seed != NULL || (tally->passed > 0 && tally->failed_when_interrupted > 0));
}
END_TEST

/* Releases up to 1.5 moved such a run to unfinished/, and repeated it. */
static void resume_an_earlier_release(void)
{
    json_t *state = NULL;

    prepare_cluster("quorum");
    test.stalls = 1;
    SIM_REQUIRE(certify(SIGTERM, 7000) == EXIT_ABORTED && test.measured_ms > 2 * PROMISE_MS,
                "it was not interrupted in the outage:\n%s", test.output);
    SIM_REQUIRE(json_read_file("certificate/state.json", &state, NULL) == STATUS_OK, "no state");
    json_object_update_new(state, sim_json("{'runs':{}, 'unfinished':{'unfinished/01-scenario.1':"
                                           "{'scenario':'scenario', 'reason':'interrupted'}}}"));
    SIM_REQUIRE(json_write_file("certificate/state.json", state, NULL) == STATUS_OK &&
                    rename("certificate/runs", "certificate/unfinished") == 0 &&
                    rename("certificate/unfinished/01-scenario",
                           "certificate/unfinished/01-scenario.1") == 0,
                "could not move the run");
    expect_verdict(EXIT_FAIL);
}

START_TEST(a_failure_that_was_set_aside_counts)
{
    in_child("an earlier release", resume_an_earlier_release);
}
END_TEST

static void expect_objection(const char *words)
{
    expect_verdict(EXIT_FAIL);
    const char *said = strstr(test.output, "cannot pass");
    const char *fault = strstr(test.output, "the first fault follows");
    SIM_REQUIRE(said != NULL && strstr(said, words) != NULL && strstr(said, words) < fault &&
                    strstr(strstr(fault, "verdict: "), words) != NULL,
                "no \"%s\" before the first fault, or in the verdict:\n%s", words, test.output);
}

static void certify_healthy(void)
{
    prepare_cluster("quorum");
    expect_verdict(EXIT_PASS);
    SIM_REQUIRE(strstr(test.output, "cannot pass") == NULL, "%s", test.output);
}

static void certify_without_barriers(void)
{
    prepare_cluster("quorum");
    sim.rules[2] = (struct sim_rule){
        .method = "node.facts",
        .reply =
            "{'kernel':'6.1', 'mounts':[{'point':'/data', 'type':'ext4', 'options':'rw,nobarrier', "
            "'drives':[{'name':'sda', 'volatile_cache':true}]}]}"};
    expect_objection("nobarrier");
}

static void certify_asynchronous(void)
{
    prepare_cluster("local");
    for (size_t i = 0; i < MODEL_NODES; i++)
        model[i].sync_set = "";
    expect_objection("asynchronous");
}

START_TEST(what_cannot_pass_is_said_first_and_fails)
{
    in_child("healthy", certify_healthy);
    in_child("nobarrier", certify_without_barriers);
    in_child("asynchronous", certify_asynchronous);
}
END_TEST

TEST_MAIN("resumed certification", 300, setup, test_pki_remove, no_recorded_failure_becomes_a_pass,
          a_failure_that_was_set_aside_counts, what_cannot_pass_is_said_first_and_fails)

/* SPDX-License-Identifier: MIT */
/* tier: fast */
/* takes: 120 s */
/*
 * The contract of faults/fault.h, held against every fault that is registered, on real processes
 * and a real network in namespaces of the test's own.
 *
 * Parameters and needs come from the descriptors. The node of the test is n1 (10.9.0.1); it runs a
 * PostgreSQL, has the peer n2 (10.9.0.2) and a power driver for n2, and an unused volume "data".
 *
 * usage: test_contract [FAULT]
 */
#include <check.h>
#include <ctype.h>
#include <glob.h>
#include <sched.h>
#include <signal.h>
#include <stdcountof.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "agents/fault/fault_record.h"
#include "faults/database.h"
#include "faults/disk/mapper.h"
#include "faults/fault.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "lib/pg/pg_processes.h"
#include "tests/support/agents/guardian_rig.h"
#include "tests/support/commands.h"
#include "tests/support/faults/disk_volume.h"
#include "tests/support/faults/fake_boot.h"
#include "tests/support/faults/fake_power.h"
#include "tests/support/faults/fault_drive.h"
#include "tests/support/faults/host_lacks.h"
#include "tests/support/faults/net_lab.h"
#include "tests/support/faults/net_traffic.h"
#include "tests/support/postgres/postgres_version.h"
#include "tests/support/postgres/throwaway_postgres.h"

enum { AGENT_PORT = 7432, CACHE_MIB = 40, LIMIT_BYTES = 256 * 1024 * 1024 };

/* Needs that this node cannot meet, and a word that the fault's refusal must contain. */
static const struct {
    enum fault_needs need;
    const char *word, *reason;
} unmet[] = {
    {NEEDS_NVME, "NVMe", "this host has no device for it"},
    {NEEDS_BUCKET, "bucket", "this host has no device for it"},
    {NEEDS_PATRONI, "Patroni", "this node has no Patroni"},
};

static const struct fault_peer peers[] = {{.name = "n1", .address = "10.9.0.1"},
                                          {.name = "n2", .address = "10.9.0.2"},
                                          {.name = "p1", .address = "10.9.0.254"}};
static struct fault_database database = {.port = THROWAWAY_PORT,
                                         .host_count = 1,
                                         .hosts = peers,
                                         .superuser = {.user = "postgres", .database = "postgres"},
                                         .workload = {.user = "postgres", .database = "postgres"}};
/* A repository with one segment, and a base backup that reads for ever. */
#define FILES "/tmp/repository"
static struct fault_archive archive = {
    .tool = "wal-g", .config = "/nowhere", .files = FILES, .wal = "wal_005", .backups = "backups"};
static const struct fault_volume volumes[] = {{"data", "/tmp/volume-xfs"}};
static struct disk_volume data;
static struct throwaway server;
static struct net_node n2;
static struct fake_power power;
static struct fault_context context;
static int agent;
static PGconn *busy;
static json_t *back_up;

static enum status restart(void *argument, int64_t deadline_ns, struct error *err)
{
    struct process_id postmaster;

    TRY(process_identify(pg_postmaster(server.data), &postmaster, err));
    kill(postmaster.pid, SIGINT);
    TRY(process_wait_gone(postmaster, deadline_ns, err));
    throwaway_restart(argument);
    return STATUS_OK;
}

static void setup(void)
{
    throwaway_start(&server);
    must_shell("mkdir -p " FILES "/wal_005; touch " FILES "/wal_005/000000010000000000000001.lz4");
    archive.back_up = back_up = json_pack("[s, s]", "cksum", "/dev/zero");
    disk_volume_up(&data);
    throwaway_limit(throwaway_own_group(&server, CACHE_MIB), LIMIT_BYTES);
    net_node_up(&n2, 2);
    net_listen(&n2, AGENT_PORT);
    agent = net_listen(NULL, AGENT_PORT);
    power = (struct fake_power){.node = &n2, .name = "n2", .port = AGENT_PORT};
    database.version = test_postgres_version();
    context = (struct fault_context){.node = "n1",
                                     .uid = "test-contract-1",
                                     .deadline_ns = deadline_in_ms(30000),
                                     .data_directory = server.data,
                                     .database_port = THROWAWAY_PORT,
                                     .database = &database,
                                     .archive = &archive,
                                     .control_address = "10.9.0.254",
                                     .control_port = AGENT_PORT,
                                     .peer_count = countof(peers),
                                     .peers = peers,
                                     .volume_count = countof(volumes),
                                     .volumes = volumes,
                                     .restart = restart,
                                     .restart_argument = &server,
                                     .power = fake_power,
                                     .argument = &power,
                                     .power_cuts = true};
}

static void teardown(void)
{
    drive_done();
    json_decref(back_up);
    PQfinish(busy);
    busy = NULL;
    close(agent);
    net_node_down(&n2);
    disk_volume_down(&data);
    throwaway_stop(&server);
}

/* The fault's parameters for this node as JSON text; valid until the next call. */
static const char *target_of(const struct fault *fault)
{
    static char text[512];
    const struct example_nodes nodes = {.powered = "n2", .peer = "n2"};
    OWNED_JSON json_t *params = NULL;
    struct error err = {0};

    if (fault_example_params(fault, EXAMPLE_SINGLE_SERVER, nodes, &params, &err) != STATUS_OK)
        ck_abort_msg("%s", err.message);
    size_t length = json_dumpb(params, text, sizeof text, JSON_COMPACT);
    ck_assert_uint_lt(length, sizeof text);
    text[length] = '\0';
    return text;
}

/* It must say why, and what to do instead. */
static void expect_reason(const struct fault *fault, const char *word)
{
    OWNED_JSON json_t *params = drive_params(fault, target_of(fault));
    struct error err = {0};

    ck_assert_int_eq(fault_call_supported(fault, &context, params, &err), STATUS_UNSUPPORTED);
    ck_assert_msg(strstr(err.message, word) != NULL && err.hint[0] != '\0', "%s", err.message);
}

/* Counted as skipped, whatever Check says of the case. */
static bool not_run(const struct fault *fault, const char *why)
{
    printf("not run: %s: %s\n", fault->name, why);
    fflush(stdout);
    return true;
}

static bool is_of_memory(const struct fault *fault)
{
    return (fault->needs & NEEDS_MEMORY_CGROUP) != 0;
}

static bool lacks_something(const struct fault *fault)
{
#ifdef __SANITIZE_ADDRESS__
    /* its processes are larger than the server's group here, and mlock() does nothing */
    if (is_of_memory(fault))
        return not_run(fault, "the sanitizer's memory does not fit");
#endif
    if ((fault->needs & NEEDS_DEVICE_MAPPER) != 0 && !mapper_available()) {
        expect_reason(fault, "device-mapper");
        return not_run(fault, "this kernel has no device-mapper");
    }
    for (size_t i = 0; i < countof(unmet); i++)
        if ((fault->needs & unmet[i].need) != 0) {
            expect_reason(fault, unmet[i].word);
            return not_run(fault, unmet[i].reason);
        }
    return false;
}

static void provide_load(const struct fault *fault)
{
    if ((fault->needs & (NEEDS_SESSION | NEEDS_CPU_LOAD)) != 0) {
        busy = throwaway_connect(&server);
        ck_assert_int_eq(PQsendQuery(busy, "DO 'BEGIN LOOP END LOOP; END'"), 1);
    }
    if ((fault->needs & NEEDS_CHANGED_PAGES) != 0)
        throwaway_write(&server);
}

static void inject(const struct fault *fault, const json_t *record)
{
    if (fault->reboots)
        fake_boot_inject(fault, &context, record);
    else
        drive_inject(fault, &context, record);
}

static json_t *prepared(const struct fault *fault)
{
    provide_load(fault);
    return drive_prepare(fault, &context, target_of(fault));
}

/* --- what needs no target -------------------------------------------------------------------- */

static bool is_name(const char *name)
{
    const char *dot = strchr(name, '.');

    return dot != NULL && dot != name && dot[1] != '\0' &&
           name[strspn(name, "abcdefghijklmnopqrstuvwxyz.-")] == '\0';
}

static bool is_line(const char *text)
{
    return text != NULL && *text != '\0' && text[strlen(text) - 1] != '.' &&
           strchr(text, '\n') == NULL;
}

START_TEST(the_descriptor_is_complete)
{
    const struct fault *fault = fault_list()[_i];

    ck_assert_int_eq(fault->abi, FAULT_ABI);
    ck_assert_msg(is_name(fault->name), "%s", fault->name);
    ck_assert_ptr_eq(fault_find(fault->name), fault);
    ck_assert(is_line(fault->summary) && is_line(fault->loses));
    ck_assert_msg(fault->reversible || is_line(fault->restores), "what restores service?");
    ck_assert_msg(!fault->holds || is_line(fault->leaves), "what is left without its undo?");
    ck_assert(fault->supported != NULL && fault->prepare != NULL && fault->inject != NULL &&
              fault->observe != NULL && fault->undo != NULL && fault->params != NULL);
    for (const struct param *param = fault->params; param->type != PARAM_END; param++)
        ck_assert_msg(is_line(param->help), "%s %s", fault->name, param->name);
}
END_TEST

START_TEST(it_is_found_under_its_name)
{
    const struct fault *fault = fault_list()[_i];
    char path[128];

    snprintf(path, sizeof path, "faults/*/%s.c", fault->name);
    for (char *c = path; c[2] != '\0'; c++)
        if (*c == '.' || *c == '-')
            *c = '_';
    glob_t sources;
    ck_assert_msg(glob(path, 0, NULL, &sources) == 0, "%s is missing", path);
    globfree(&sources);
}
END_TEST

static void expect_invalid(const struct fault *fault, json_t *params, const char *word)
{
    struct error err = {0};

    ck_assert_int_eq(fault_validate(fault, params, &err), STATUS_INVALID);
    ck_assert_msg(strstr(err.message, word) != NULL, "\"%s\" does not name %s", err.message, word);
    ck_assert_msg(strstr(err.message, fault->name) != NULL, "\"%s\"", err.message);
}

START_TEST(bad_parameters_are_refused_by_name)
{
    const struct fault *fault = fault_list()[_i];

    OWNED_JSON json_t *unknown = drive_params(fault, target_of(fault));
    json_object_set_new(unknown, "no-such-parameter", json_true());
    expect_invalid(fault, unknown, "no-such-parameter");
    for (const struct param *param = fault->params; param->type != PARAM_END; param++) {
        OWNED_JSON json_t *params = drive_params(fault, target_of(fault));
        json_object_set_new(params, param->name, json_object());
        expect_invalid(fault, params, param->name);
        if (!param->required)
            continue;
        json_object_del(params, param->name);
        expect_invalid(fault, params, param->name);
    }
}
END_TEST

START_TEST(a_record_that_is_none_is_refused)
{
    const struct fault *fault = fault_list()[_i];
    OWNED_JSON json_t *empty = json_object();
    struct observation observation = {0};
    struct error err = {0};
    struct fault_context bare = {.node = "n1", .uid = "x", .deadline_ns = deadline_in_ms(1000)};

    ck_assert_int_eq(fault_call_inject(fault, &bare, empty, &err), STATUS_INVALID);
    ck_assert_int_eq(fault_call_observe(fault, &bare, empty, &observation, &err), STATUS_INVALID);
    if (fault->holds) /* most of the others have nothing to undo */
        ck_assert_int_eq(fault_call_undo(fault, &bare, empty, &err), STATUS_INVALID);
    ck_assert_int_ne(err.message[0], '\0');
}
END_TEST

/* No database, no power driver, no programs: each fault needs some of it, and names what it lacks.
 */
START_TEST(a_node_without_means_is_told_what_is_missing)
{
    const struct fault *fault = fault_list()[_i];
    OWNED_JSON json_t *params = drive_params(fault, target_of(fault));
    struct fault_context bare = {
        .node = "n1", .uid = "x", .deadline_ns = deadline_in_ms(1000), .control_address = "::1"};
    struct error err = {0};

    setenv("PATH", "/nowhere", 1); /* of this test's own process */
    ck_assert_int_eq(fault_call_supported(fault, &bare, params, &err), STATUS_UNSUPPORTED);
    ck_assert_msg(err.message[0] != '\0' && err.hint[0] != '\0', "\"%s\", hint \"%s\"", err.message,
                  err.hint);
}
END_TEST

static const char *open_one(struct guardian_connection *connection, const struct fault *fault,
                            const char *uid)
{
    struct session session = {.run = "r", .node = "n1", .control_address = "::1"};
    OWNED_JSON json_t *json = fault_record_json(
        &session, uid, fault, drive_params(fault, target_of(fault)), json_object(), LEASE_MS);
    OWNED_MEMORY char *text = json_dumps(json, JSON_COMPACT);
    char request[128];

    snprintf(request, sizeof request, "open %s %d %zu", uid, LEASE_MS, strlen(text));
    return rig_ask(connection, request, text);
}

/* A guardian of the test's own, which records and injects nothing. */
START_TEST(a_second_one_on_the_same_target_is_refused)
{
    const struct fault *fault = fault_list()[_i];
    OWNED_GUARDIAN struct guardian_connection first = rig_dial(), second = rig_dial();

    ck_assert_msg(!fault->holds || fault->excludes != NULL, "%s holds and excludes nothing",
                  fault->name);
    ck_assert_str_eq(open_one(&first, fault, "f-1"), "");
    const char *said = open_one(&second, fault, "f-2");
    ck_assert_msg((fault->excludes != NULL) == (strstr(said, "conflicts with") != NULL), "\"%s\"",
                  said);
    /* an injector whose connection ends before that is killed: this process */
    ASK(&first, "", "injected f-1");
    if (fault->excludes == NULL)
        ASK(&second, "", "injected f-2");
}
END_TEST

/* --- the life of a fault --------------------------------------------------------------------- */

START_TEST(prepare_and_an_undo_without_inject_change_nothing)
{
    const struct fault *fault = fault_list()[_i];

    if (lacks_something(fault))
        return;
    OWNED_JSON json_t *record = prepared(fault);

    drive_expect(fault, &context, record, EFFECT_ABSENT);
    PQfinish(throwaway_connect(&server));
    ck_assert_int_eq(net_call(&n2, "10.9.0.1", AGENT_PORT), TCP_CONNECTED);
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", AGENT_PORT), TCP_CONNECTED);

    drive_undo(fault, &context, record);
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    PQfinish(throwaway_connect(&server));
    ck_assert_int_eq(net_call(NULL, "10.9.0.2", AGENT_PORT), TCP_CONNECTED);
    ck_assert_int_eq(power.offs + power.cuts, 0);
    /* an undo may ask for power that is there: a slow "off" may still be on its way */
    ck_assert(power.ons == 0 || fault->executor == EXECUTE_POWER);
}
END_TEST

/* An instant has no end: what it did is still seen after its (empty) undo. */
static enum effect effect_after_undo(const struct fault *fault, const json_t *record)
{
    bool returns_files = json_object_get(record, "erase") != NULL; /* from release 1.5 on */

    return fault->holds || returns_files ? EFFECT_ABSENT : EFFECT_ACTIVE;
}

/* This server has no write workload; the unit tests of such faults provide one. */
static enum effect effect_here(const struct fault *fault)
{
    return (fault->needs & NEEDS_WRITE_LOAD) != 0 ? EFFECT_PARTIAL : EFFECT_ACTIVE;
}

START_TEST(it_bites_and_is_undone)
{
    const struct fault *fault = fault_list()[_i];

    if (lacks_something(fault))
        return;
    OWNED_JSON json_t *record = prepared(fault);

    inject(fault, record);
    drive_expect(fault, &context, record, effect_here(fault));
    drive_expect(fault, &context, record, effect_here(fault)); /* looking does not change it */
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, effect_after_undo(fault, record));
    drive_undo(fault, &context, record);
    drive_expect(fault, &context, record, effect_after_undo(fault, record));
    if (fault->reversible)
        PQfinish(throwaway_connect(&server));
}
END_TEST

/* Every member that the undo claims not to use has the wrong type. */
static json_t *only_for_undo(struct arena *arena, const struct fault *fault, const json_t *record)
{
    const struct texts members = drive_members(arena, record);
    json_t *least = json_own(arena, json_deep_copy(record));

    EACH (path, members) {
        OWNED_JSON json_t *damaged = drive_damage(json_deep_copy(record), *path, false);

        if (drive_damage_of(fault, damaged) == SCHEMA_USABLE)
            drive_damage(least, *path, false);
    }
    if (fault->params_key != NULL)
        json_object_del(least, fault->params_key);
    return least;
}

static void undo_each_part(struct arena *arena, const struct fault *fault, const json_t *record)
{
    const struct texts members = drive_members(arena, record);

    EACH (path, members) {
        OWNED_JSON json_t *damaged = drive_damage(json_deep_copy(record), *path, false);

        if (drive_damage_of(fault, damaged) == SCHEMA_PARTLY_USABLE)
            ck_assert_int_eq(fault_call_undo(fault, &context, damaged, NULL), STATUS_INVALID);
    }
}

/* As the guardian's helper does it after a crash: nothing is known but the record and the power. */
START_TEST(undo_needs_only_the_record)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct fault *fault = fault_list()[_i];

    if (lacks_something(fault))
        return;
    OWNED_JSON json_t *record = prepared(fault);
    struct fault_context bare = {.node = "n1",
                                 .uid = context.uid,
                                 .deadline_ns = context.deadline_ns,
                                 .power = fake_power,
                                 .argument = &power};

    inject(fault, record);
    drive_undo(fault, &bare, only_for_undo(arena, fault, record));
    if (fault->executor == EXECUTE_POWER) { /* without the address it cannot wait for the node */
        ck_assert_int_eq(power.ons, 1);
        drive_undo(fault, &bare, record);
    }
    drive_expect(fault, &bare, record, effect_after_undo(fault, record));
    undo_each_part(arena, fault, record);
    drive_expect(fault, &bare, record, effect_after_undo(fault, record));
}
END_TEST

/* A record and its effect survive many looks by another node. */
START_TEST(a_witness_agrees)
{
    const struct fault *fault = fault_list()[_i];

    if (lacks_something(fault))
        return;
    OWNED_JSON json_t *record = prepared(fault);
    struct fault_context other = context;
    other.node = fault->executor == EXECUTE_POWER ? "p1" : "n2";
    struct net_node *stands = fault->executor == EXECUTE_POWER ? NULL : &n2;
    inject(fault, record);
    drive_expect(fault, &context, record, EFFECT_ACTIVE); /* who is asked first, as in a run */
    int back = net_enter(stands);
    drive_expect_witness(fault, &other, record, EFFECT_ACTIVE);
    net_leave(back);
    drive_undo(fault, &context, record);
}
END_TEST

/* --- an injection that fails ----------------------------------------------------------------- */

static bool is_fast_tier(void)
{
    const char *tier = getenv("TIER");

    return tier != NULL && strcmp(tier, "fast") == 0;
}

static void lack_logins(bool lacks)
{
    static PGconn *connection;

    if (lacks)
        connection = throwaway_connect(&server);
    PGresult *result =
        PQexec(connection, lacks ? "ALTER ROLE postgres NOLOGIN" : "ALTER ROLE postgres LOGIN");
    ck_assert(!lacks ||
              PQresultStatus(result) == PGRES_COMMAND_OK); /* a fault may end the session */
    PQclear(result);
    if (!lacks)
        PQfinish(connection);
}

/* What a node lacks for good. A server may refuse a login for a moment, so only inject() knows. */
static const struct lack {
    const char *name;
    void (*set)(bool lacks);
    bool foreseen; /* by supported() */
} lacks[] = {{"cgroups", lack_cgroups, true},
             {"writable cgroups", lack_writable_cgroups, true},
             {"programs", lack_programs, true},
             {"capabilities", lack_capabilities, true},
             {"logins", lack_logins, false}};

static enum status fail_to_restart(void *, int64_t, struct error *err)
{
    return error_set(err, STATUS_FAILED, "the server may not be restarted");
}

/* As the guardian's helper does it; without its success the record stays open. */
static void expect_undone(const struct fault *fault, const json_t *record, const char *lack)
{
    struct fault_record open = {.fault = fault, .record = record, .context = context};
    bool must_go = fault->holds || fault->reversible;
    struct observation seen = {0};
    struct error err = {0};
    enum status status = fault_call_undo(fault, &context, record, &err);

    open.context.undone = true;
    if (status == STATUS_OK)
        status = fault_observe_until(&open, EFFECT_ABSENT, must_go ? context.deadline_ns : 0, NULL,
                                     &seen, &err);
    json_decref(seen.numbers);
    ck_assert_msg(status == STATUS_OK && (!must_go || seen.effect == EFFECT_ABSENT),
                  "%s is not undone without %s: %s%s", fault->name, lack, err.message, seen.text);
}

static void expect_clean(const struct fault *fault, const json_t *record)
{
    drive_expect(fault, &context, record, EFFECT_ABSENT);
    PQfinish(throwaway_connect(&server));
    must_shell("! find /sys/fs/cgroup -name ordeal-%s 2>/dev/null | grep .", context.uid);
}

/* It loses every means after prepare(), and has them again for its undo. */
static void fail_at_once(const struct fault *fault)
{
    OWNED_JSON json_t *record = prepared(fault);
    struct fault_context failing = context;
    bool unchanged = false;

    failing.ret_unchanged = &unchanged;
    failing.restart = fail_to_restart;
    power.broken = true;
    lack_all_access(true);
    enum status status = fault_call_inject(fault, &failing, record, &(struct error){0});
    lack_all_access(false);
    power.broken = false;
    ck_assert_msg(status != STATUS_OK, "%s was injected without any means", fault->name);
    if (!unchanged)
        expect_undone(fault, record, "a change");
    expect_clean(fault, record);
}

/* It is refused, or it works, or it fails and needs no more for its undo. True if it works. */
static bool try_without(const struct fault *fault, const struct lack *lack)
{
    OWNED_JSON json_t *params = drive_params(fault, target_of(fault)), *record = NULL;
    struct fault_context trying = context;
    bool unchanged = false;
    struct error err = {0};

    trying.ret_unchanged = &unchanged;
    lack->set(true);
    enum status status = fault_call_supported(fault, &context, params, &err);
    bool refused = status == STATUS_UNSUPPORTED && err.hint[0] != '\0';
    if (status == STATUS_OK)
        status = fault_call_prepare(fault, &context, params, &record, &err);
    if (status == STATUS_OK && fault->reboots)
        inject(fault, record);
    else if (status == STATUS_OK)
        status = fault_call_inject(fault, &trying, record, &err);
    ck_assert_msg(status == STATUS_OK || refused || !lack->foreseen,
                  "%s is not refused without %s: %s", fault->name, lack->name, err.message);
    if (record != NULL && !unchanged)
        expect_undone(fault, record, lack->name);
    lack->set(false);
    if (record != NULL && status != STATUS_OK)
        expect_clean(fault, record);
    return status == STATUS_OK;
}

START_TEST(an_injection_that_changes_nothing_leaves_the_node_clean)
{
    const struct fault *fault = fault_list()[_i];

    if (lacks_something(fault))
        return;
    fail_at_once(fault);
    if (is_fast_tier() || fault->executor == EXECUTE_POWER) /* that driver is the test's own */
        return;
    for (size_t i = 0; i < countof(lacks); i++) {
        context.deadline_ns = deadline_in_ms(30000);
        if (!try_without(fault, &lacks[i]) || fault->destroys == DESTROYS_NOTHING)
            continue;
        teardown();
        setup();
        provide_load(fault);
    }
}
END_TEST

static void setup_own_mounts(void)
{
    ck_assert_int_eq(unshare(CLONE_NEWNS), 0);
    setup();
}

static TCase *failures(int first, int end)
{
    TCase *cases = tcase_create("failed injection");

    tcase_add_checked_fixture(cases, setup_own_mounts, teardown);
    tcase_set_timeout(cases, 120);
    tcase_add_loop_test(cases, an_injection_that_changes_nothing_leaves_the_node_clean, first, end);
    return cases;
}

static void add_life(TCase *cases, int fault)
{
    tcase_add_loop_test(cases, it_bites_and_is_undone, fault, fault + 1);
    if (is_fast_tier()) /* each case starts a server */
        return;
    tcase_add_loop_test(cases, prepare_and_an_undo_without_inject_change_nothing, fault, fault + 1);
    tcase_add_loop_test(cases, undo_needs_only_the_record, fault, fault + 1);
    if (fault_list()[fault]->witness != NULL)
        tcase_add_loop_test(cases, a_witness_agrees, fault, fault + 1);
}

static TCase *lives(const char *name, int first, int end, bool of_memory)
{
    TCase *cases = tcase_create(name);

    tcase_add_checked_fixture(cases, setup, teardown);
    tcase_set_timeout(cases, 60);
    if (of_memory) /* a busy host takes more victims than one */
        tcase_set_tags(cases, "alone");
    for (int i = first; i < end; i++)
        if (is_of_memory(fault_list()[i]) == of_memory)
            add_life(cases, i);
    return cases;
}

static Suite *suite(const char *skip_reason, int first, int end)
{
    Suite *result = suite_create("fault contract");
    TCase *pure = tcase_create("descriptors");
    TCase *guarded = tcase_create("exclusion");

    tcase_add_loop_test(pure, the_descriptor_is_complete, first, end);
    tcase_add_loop_test(pure, it_is_found_under_its_name, first, end);
    tcase_add_loop_test(pure, bad_parameters_are_refused_by_name, first, end);
    tcase_add_loop_test(pure, a_record_that_is_none_is_refused, first, end);
    tcase_add_loop_test(pure, a_node_without_means_is_told_what_is_missing, first, end);
    suite_add_tcase(result, pure);
    tcase_add_checked_fixture(guarded, rig_setup, rig_teardown);
    tcase_add_loop_test(guarded, a_second_one_on_the_same_target_is_refused, first, end);
    suite_add_tcase(result, guarded);
    if (skip_reason != NULL) {
        printf("not run with real targets: %s\n", skip_reason);
        return result;
    }
    suite_add_tcase(result, lives("life", first, end, false));
    suite_add_tcase(result, failures(first, end));
    suite_add_tcase(result, lives("life where memory ends", first, end, true));
    return result;
}

int main(int argc, char **argv)
{
    int first = 0, end = 0;

    while (fault_list()[end] != NULL)
        end++;
    if (argc > 1) {
        while (first < end && strcmp(fault_list()[first]->name, argv[1]) != 0)
            first++;
        if (first == end) {
            fprintf(stderr, "unknown fault %s\n", argv[1]);
            return 1;
        }
        end = first + 1;
    }
    net_link_queue_program();
    const char *skip_reason = throwaway_isolate();
    if (skip_reason == NULL) {
        net_hub_up();
        disk_volume_make("xfs", &data);
        data.layered = true;
        fake_boot_begin();
    }
    SRunner *runner = srunner_create(suite(skip_reason, first, end));
    srunner_run_all(runner, CK_NORMAL);
    int failed = srunner_ntests_failed(runner);
    srunner_free(runner);
    return failed == 0 ? 0 : 1;
}

/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* The cluster after the faults, and what makes a whole run worth nothing. */
#include <check.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "tests/support/runs/calibration.h"
#include "tests/support/runs/run_more.h"

static void before_end(struct run_builder *run, const char *event, json_t *members)
{
    run_event_in_time(run, 11850, event, members);
}

/* --- recovery --------------------------------------------------------------------------------- */

static void member_missing(struct run_builder *run)
{
    run_drop(run, "recovered");
    before_end(run, "recovery.timeout", json_pack("{s:[{s:s}]}", "missing", "node", "n3"));
}

static void stuck_replay(struct run_builder *run)
{
    before_end(run, "step.healthy",
               json_pack("{s:s, s:b, s:s}", "step", "replay", "ok", false, "text",
                         "its startup process waits on MultiXactOffsetSLRU"));
}

static void stuck_on_15_18(struct run_builder *run)
{
    stuck_replay(run);
    before_end(run, "member",
               json_pack("{s:s, s:s, s:s}", "node", "n3", "role", "standby", "version",
                         "15.18 (Debian 15.18-0+deb12u1)"));
}

static void rebuilt(struct run_builder *run)
{
    before_end(run, "ha.rejoin", json_pack("{s:s, s:s}", "node", "n3", "how", "rebuild"));
    before_end(run, "member.rebuilt",
               json_pack("{s:s, s:s, s:s}", "node", "n3", "file", "n3.log", "text", "FATAL"));
}

static void rebuilt_in_an_upgrade(struct run_builder *run)
{
    rebuilt(run);
    json_object_set_new(json_object_get(run_scenario(run), "checks"), "recovery",
                        json_pack("{s:i, s:b}", "max", 60000, "allow-rebuild", false));
}

static void too_late(struct run_builder *run)
{
    run_param(run, "recovery", "max", 3000);
}

static void just_in_time(struct run_builder *run)
{
    run_param(run, "recovery", "max", 3200);
}

static void recovery_not_recorded(struct run_builder *run)
{
    run_drop(run, "recovered");
}

/* Samples end 4.2 s after recovery began; a bound of 4 s has passed by then. */
static void swaps(struct run_builder *run, int64_t until_ms, int64_t bound_ms)
{
    run_memory(run, &(struct run_memory){.node = "n1"});
    run_memory(run, &(struct run_memory){.node = "n2", .until_ms = until_ms, .swap_in_mib = 10});
    run_memory(run, &(struct run_memory){.node = "n3", .left_mib = 30});
    run_param(run, "recovery", "max", bound_ms);
}

static void swaps_on(struct run_builder *run)
{
    swaps(run, 20000, 4000);
}

static void no_samples_of_the_recovery(struct run_builder *run)
{
    run_memory(run, &(struct run_memory){.node = "n2",
                                         .until_ms = 9000,
                                         .swap_in_mib = 10,
                                         .gap_from_ms = 6000,
                                         .gap_until_ms = 26000,
                                         .end_ms = 30000});
    run_param(run, "recovery", "max", 4000);
}

static void swaps_when_the_run_ends(struct run_builder *run)
{
    swaps(run, 20000, 60000);
}

static void swapped(struct run_builder *run)
{
    swaps(run, 9000, 4000);
}

static void waits_for_memory(struct run_builder *run)
{
    run_memory(run, &(struct run_memory){.node = "n2", .until_ms = 20000, .stalled_percent = 12});
    run_param(run, "recovery", "max", 4000);
}

/* --- replication ------------------------------------------------------------------------------ */

static json_t *standby(struct run_builder *run, const char *node)
{
    json_t *list = json_object_get(run_find(run, "replication"), "standbys");

    for (size_t i = 0; i < json_array_size(list); i++)
        if (strcmp(json_text(json_array_get(list, i), "node", ""), node) == 0)
            return json_array_get(list, i);
    ck_abort_msg("no standby %s", node);
}

/* The primary's view says streaming, the standby itself does not. */
static void receiver_stands_still(struct run_builder *run)
{
    json_object_set_new(standby(run, "n3"), "streaming", json_false());
}

static void follows_the_old_timeline(struct run_builder *run)
{
    json_object_set_new(standby(run, "n3"), "timeline", json_integer(1));
}

static void behind_by_its_own_word(struct run_builder *run)
{
    json_object_set_new(standby(run, "n3"), "own_receive_lsn", json_string("0/3FFFFFF"));
    json_object_set_new(standby(run, "n3"), "own_replay_lsn", json_string("0/3FFFFFF"));
}

/* It was restarted: what it received is forgotten, what it replayed is not. */
static void receives_anew(struct run_builder *run)
{
    json_object_set_new(standby(run, "n3"), "own_receive_lsn", json_string("0/3000000"));
}

static void waits_for_nobody(struct run_builder *run)
{
    json_object_set_new(run_find(run, "replication"), "sync_set", json_string(""));
}

static void commit_did_not_wait(struct run_builder *run)
{
    json_object_set_new(run_find(run, "quorum-wait"), "waited", json_false());
}

static void standby_not_asked(struct run_builder *run)
{
    json_t *list = json_object_get(run_find(run, "replication"), "standbys");

    json_array_remove(list, json_array_size(list) - 1);
}

static void slots(struct run_builder *run, const char *name, bool active)
{
    json_object_set_new(run_find(run, "replication"), "slots",
                        json_pack("[{s:s, s:b}]", "name", name, "active", active));
}

static void slot_inactive(struct run_builder *run)
{
    slots(run, "n3", false);
}

static void slot_of_somebody_else(struct run_builder *run)
{
    slots(run, "reporting", false);
}

/* --- integrity -------------------------------------------------------------------------------- */

static json_t *examination(struct run_builder *run, const char *method)
{
    return run_find_where(run, "integrity", "method", method);
}

static void bad_block(struct run_builder *run)
{
    json_t *event = examination(run, "pages");

    json_object_set_new(event, "ok", json_false());
    json_object_set_new(event, "problems", json_pack("[s]", "block 7 of base/5/16384"));
}

static void budget_exceeded(struct run_builder *run)
{
    json_object_set_new(examination(run, "amcheck"), "error",
                        json_pack("{s:s}", "message", "did not end within 120 s"));
}

static void standby_not_examined(struct run_builder *run)
{
    json_object_set_new(examination(run, "pages"), "node", json_string("n9"));
}

static void nothing_examined(struct run_builder *run)
{
    json_object_set_new(examination(run, "pages"), "examined", json_integer(0));
}

/* --- steady state ----------------------------------------------------------------------------- */

static void unhealthy(struct run_builder *run, const char *when)
{
    json_object_set_new(run_find_where(run, "steady-state", "when", when), "ok", json_false());
}

static void unhealthy_after(struct run_builder *run)
{
    unhealthy(run, "after");
}

static void unhealthy_before(struct run_builder *run)
{
    unhealthy(run, "before");
}

static void not_asked_after(struct run_builder *run)
{
    json_t *event = run_find_where(run, "steady-state", "when", "after");

    json_object_set_new(event, "when", json_string("before"));
}

/* --- memory ----------------------------------------------------------------------------------- */

static void judge_memory(struct run_builder *run)
{
    before_end(run, "baseline",
               json_pack("{s:I, s:I}", "from", (json_int_t) run_client_ns(1000), "to",
                         (json_int_t) run_client_ns(4000)));
    run_param(run, "memory", "excess", 32 << 20);
}

/* n2 takes over from n1 as ever; n3 stays a standby and holds so much when all is over. */
static void hold_memory(struct run_builder *run, double n3_mib)
{
    static const struct run_held held[] = {
        {.node = "n1", .to_ms = 5000, .held_mib = 40, .connections = 20},
        {.node = "n1", .from_ms = 8000, .to_ms = 10000, .held_mib = 20, .standby = true},
        {.node = "n2", .to_ms = 6800, .held_mib = 20, .standby = true},
        {.node = "n2", .from_ms = 6800, .to_ms = 10000, .held_mib = 400, .connections = 20},
        {.node = "n3", .to_ms = 6000, .held_mib = 20, .standby = true}};

    judge_memory(run);
    for (size_t i = 0; i < countof(held); i++)
        run_hold(run, held[i]);
    run_hold(
        run,
        (struct run_held){
            .node = "n3", .from_ms = 6000, .to_ms = 10000, .held_mib = n3_mib, .standby = true});
}

static void memory_given_back(struct run_builder *run)
{
    hold_memory(run, 50);
}

static void memory_not_given_back(struct run_builder *run)
{
    hold_memory(run, 54);
}

/* --- service ---------------------------------------------------------------------------------- */

static void judge_service(struct run_builder *run)
{
    run_param(run, "latency", "after", 200);
    run_param(run, "throughput", "after", 90);
}

static void serve_as_before(struct run_builder *run)
{
    judge_service(run);
    run_serve(run, &(struct run_service){.until_ms = 14000});
}

static void serve_late(struct run_builder *run)
{
    judge_service(run);
    run_serve(run, &(struct run_service){.until_ms = 14000, .late_every = 1, .late_ms = 20});
}

static void serve_fewer(struct run_builder *run)
{
    judge_service(run);
    run_serve(run, &(struct run_service){.until_ms = 14000, .kept_percent = 80});
}

/* n2 takes over at 6.8 s; from then on the superuser is refused for so long. */
static void refuse_superuser(struct run_builder *run, int64_t until_ms)
{
    before_end(run, "baseline",
               json_pack("{s:I, s:I}", "from", (json_int_t) run_client_ns(1000), "to",
                         (json_int_t) run_client_ns(4000)));
    run_param(run, "admin-access", "max", 1000);
    run_logins(run, &(struct run_logins){.until_ms = 7000});
    run_logins(run, &(struct run_logins){
                        .from_ms = 7000, .until_ms = until_ms, .took_ms = 3, .sqlstate = "53300"});
    run_logins(run, &(struct run_logins){.from_ms = until_ms, .until_ms = 10500});
}

static void refused_shortly(struct run_builder *run)
{
    refuse_superuser(run, 7500);
}

static void refused_long(struct run_builder *run)
{
    refuse_superuser(run, 8000);
}

static void nobody_logs_in(struct run_builder *run)
{
    run_param(run, "admin-access", "max", 1000);
}

/* --- the run ---------------------------------------------------------------------------------- */

static void effect_absent(struct run_builder *run)
{
    json_object_set_new(json_object_get(run_find(run, "fault.injected"), "effect"), "state",
                        json_string("absent"));
}

static void witness_sees_nothing(struct run_builder *run)
{
    json_t *witness = json_object_get(run_find(run, "fault.injected"), "witness");

    json_object_set_new(json_array_get(witness, 0), "state", json_string("absent"));
}

static void witness_cannot_tell(struct run_builder *run)
{
    json_t *witness = json_object_get(run_find(run, "fault.injected"), "witness");

    json_object_set_new(json_array_get(witness, 0), "state", json_string("unknown"));
}

static void step_skipped(struct run_builder *run)
{
    before_end(run, "step.skipped",
               json_pack("{s:s, s:s, s:b}", "step", "more", "reason", "no such file system",
                         "optional", 0));
}

/* Held for 1.8 s, was to hold for longer. */
static void hold_for(struct run_builder *run, int64_t hold_ms)
{
    run_expect(run, "writes", "stall");
    for (size_t i = 0; i < json_array_size(run->journal); i++) {
        json_t *event = json_array_get(run->journal, i);
        if (strcmp(json_text(event, "event", ""), "fault.injected") == 0)
            json_object_set_new(event, "hold_ms", json_integer((json_int_t) hold_ms));
    }
}

static void held_too_short(struct run_builder *run)
{
    hold_for(run, 5000);
}

static void held_long_enough(struct run_builder *run)
{
    hold_for(run, 1800);
}

static void guardian_silent_for(struct run_builder *run, int64_t ms)
{
    json_object_set_new(run_find(run, "fault.heartbeats"), "guardian_slowest_ns",
                        json_integer((json_int_t) (ms * NS_PER_MS)));
}

static void guardian_silent(struct run_builder *run)
{
    guardian_silent_for(run, 3100);
}

static void guardian_slow(struct run_builder *run)
{
    guardian_silent_for(run, 3000);
}

static void worker_reported_dead(struct run_builder *run)
{
    json_t *end = run_find(run, "load.end");

    json_object_set_new(end, "complete", json_false());
    json_object_set_new(end, "ledgers",
                        json_pack("[{s:s, s:b, s:s}, {s:s, s:b}]", "file", "c1-worker-0.ledger",
                                  "complete", 0, "error", "the worker was killed", "file",
                                  "c1-worker-1.ledger", "complete", 1));
}

static void node_not_clean(struct run_builder *run)
{
    json_t *event = run_find_where(run, "residue", "node", "n3");

    json_object_set_new(event, "clean", json_false());
    json_object_set_new(event, "differences",
                        json_pack("[{s:s, s:s, s:b}]", "key", "nft table ordeal_n3", "what",
                                  "nft table ordeal_n3", "ours", 1));
}

/* A fault that holds is looked at after its injection, and just before its undo. */
static void last_look(struct run_builder *run, const char *first, const char *last)
{
    json_t *injected = run_find(run, "fault.injected");
    json_t *end = json_incref(run_find(run, "run.end"));

    json_object_set_new(json_object_get(injected, "effect"), "state", json_string(first));
    run_drop(run, "run.end");
    run_event(run, RUN_END_MS, "fault.observed",
              json_pack("{s:O, s:{s:s, s:s}}", "uid", json_object_get(injected, "uid"), "effect",
                        "state", last, "text", "swap-in 12.1 MiB/s, set point 20.0 MiB/s"));
    json_array_append_new(run->journal, end);
}

static void set_point_reached(struct run_builder *run)
{
    last_look(run, "partial", "active");
}

static void set_point_not_reached(struct run_builder *run)
{
    last_look(run, "partial", "partial");
}

static void gone_before_its_end(struct run_builder *run)
{
    last_look(run, "active", "absent");
}

static void nobody_looked_at_the_end(struct run_builder *run)
{
    last_look(run, "active", "unknown");
}

/* A fence killed what was frozen. */
static void ended_by_a_fence(struct run_builder *run)
{
    last_look(run, "active", "absent");
    json_object_set_new(json_object_get(run_find(run, "fault.observed"), "effect"), "numbers",
                        json_pack("{s:b}", "over", 1));
}

/* It was asked in the moment in which it was killed, and once more after that. */
static void asked_while_it_ended(struct run_builder *run)
{
    ended_by_a_fence(run);
    json_t *over = json_deep_copy(run_find(run, "fault.observed"));
    json_t *effect = json_object_get(run_find(run, "fault.observed"), "effect");
    json_object_set_new(effect, "state", json_string("unknown"));
    json_object_del(effect, "numbers");
    json_t *end = json_incref(run_find(run, "run.end"));
    run_drop(run, "run.end");
    json_array_append_new(run->journal, over);
    json_array_append_new(run->journal, end);
}

static void orchestrator_died(struct run_builder *run)
{
    run_drop(run, "run.end");
}

/* --- the table -------------------------------------------------------------------------------- */

/* --- statistics and volumes ------------------------------------------------------------------- */

/* n1 was the primary before the fault, and n2 is it after. */
static void judge_views(struct run_builder *run, const char *check, struct run_views views)
{
    before_end(run, "baseline",
               json_pack("{s:I, s:I}", "from", (json_int_t) run_client_ns(1000), "to",
                         (json_int_t) run_client_ns(4000)));
    run_views(run, &(struct run_views){.node = "n1"});
    views.node = "n2";
    run_views(run, &views);
    json_object_set_new(json_object_get(run_scenario(run), "checks"), check, json_object());
}

static void views_calm(struct run_builder *run)
{
    judge_views(run, "slru", (struct run_views){0});
}

static void reads_go_on(struct run_builder *run)
{
    judge_views(run, "slru",
                (struct run_views){.reads_per_second = 5000, .reads_until_ms = RUN_END_MS});
}

static void horizon_held(struct run_builder *run)
{
    judge_views(run, "vacuum",
                (struct run_views){.holder = "forgotten, pid 12", .held_from_ms = 1000});
}

static void autovacuum_off(struct run_builder *run)
{
    judge_views(run, "vacuum", (struct run_views){.autovacuum_off = true});
}

static void volume_fills(struct run_builder *run)
{
    run_volume(run, "n3", 3);
    json_object_set_new(json_object_get(run_scenario(run), "checks"), "space", json_object());
}

/* The store is away, and the server keeps its WAL until there is no room. */
static void archive_backlog_fills(struct run_builder *run)
{
    volume_fills(run);
    run_views(run, &(struct run_views){.node = "n3", .waiting = 52});
}

static const struct calibration rows[] = {
    {.planted = "a standby does not replay between two steps",
     .plant = stuck_replay,
     FAILS("recovery", "step replay: ")},
    {.planted = "the same on a version with that defect",
     .plant = stuck_on_15_18,
     .verdict = RUN_FAIL,
     .words = "known defect multixact-replay-deadlock of PostgreSQL 15.18:"},
    {.planted = "a member is rebuilt", .plant = rebuilt, PASSES("recovery", "all members")},
    {.planted = "the same where that is not allowed",
     .plant = rebuilt_in_an_upgrade,
     FAILS("recovery", "n3 had to be rebuilt; n3.log: FATAL")},
    {.planted = "nothing (recovery)", PASSES("recovery", "recovered in 3.200 s")},
    {.planted = "a member does not come back", .plant = member_missing, FAILS("recovery", "n3")},
    {.planted = "back 200 ms too late", .plant = too_late, FAILS("recovery", "over the limit")},
    {.planted = "back at the bound", .plant = just_in_time, PASSES("recovery", ", limit")},
    {.planted = "recovery not recorded",
     .plant = recovery_not_recorded,
     PROVES_NOTHING("recovery", "was not recorded")},

    {.planted = "a standby swaps on, over the bound",
     .plant = swaps_on,
     FAILS("recovery", "n2 was still short of memory 4.2 s after")},
    {.planted = "a standby swaps when the run ends",
     .plant = swaps_when_the_run_ends,
     PROVES_NOTHING("recovery", "swap-in 10.0 MiB/s (0.0 before the faults)")},
    {.planted = "a standby swaps, and its sampler gap spans outage and recovery",
     .plant = no_samples_of_the_recovery,
     PROVES_NOTHING("recovery", "s have no samples")},
    {.planted = "it swapped, and pages of another are left in swap",
     .plant = swapped,
     PASSES("recovery", "n3 still has 30.0 MiB in swap")},
    {.planted = "a standby waits for memory all the time",
     .plant = waits_for_memory,
     FAILS("recovery", "memory pressure 12 %")},

    {.planted = "nothing (replication)", PASSES("replication", "2/2 standbys streaming")},
    {.planted = "a receiver that does not stream",
     .plant = receiver_stands_still,
     FAILS("replication", "WAL receiver of n3 is not streaming")},
    {.planted = "a standby on the old timeline",
     .plant = follows_the_old_timeline,
     FAILS("replication", "n3 follows timeline 1")},
    {.planted = "a standby behind by its own word",
     .plant = behind_by_its_own_word,
     FAILS("replication", "n3 is 1 byte behind")},
    {.planted = "a standby that was restarted",
     .plant = receives_anew,
     PASSES("replication", "2/2 standbys streaming")},
    {.planted = "empty sync set",
     .plant = waits_for_nobody,
     FAILS("replication", "for no standby")},
    {.planted = "a commit that did not wait",
     .plant = commit_did_not_wait,
     FAILS("replication", "did not wait")},
    {.planted = "an inactive slot", .plant = slot_inactive, FAILS("replication", "slot n3")},
    {.planted = "an inactive slot of somebody else",
     .plant = slot_of_somebody_else,
     PASSES("replication", "2/2 standbys streaming")},
    {.planted = "a standby nobody asked",
     .plant = standby_not_asked,
     PROVES_NOTHING("replication", "was not recorded")},

    {.planted = "nothing (integrity)", PASSES("integrity", "no corruption found")},
    {.planted = "a block with a wrong checksum",
     .plant = bad_block,
     FAILS("integrity", "block 7 of base/5/16384")},
    {.planted = "examination over its budget",
     .plant = budget_exceeded,
     PROVES_NOTHING("integrity", "did not finish")},
    {.planted = "a standby not examined",
     .plant = standby_not_examined,
     PROVES_NOTHING("integrity", "were not checked")},
    {.planted = "an examination of nothing",
     .plant = nothing_examined,
     PROVES_NOTHING("integrity", "examined nothing")},

    {.planted = "nothing (steady state)", PASSES("steady-state", "met before and after")},
    {.planted = "unhealthy after the method",
     .plant = unhealthy_after,
     FAILS("steady-state", "not healthy after")},
    {.planted = "unhealthy before the method",
     .plant = unhealthy_before,
     PROVES_NOTHING("steady-state", "not healthy before")},
    {.planted = "nobody asked after the method",
     .plant = not_asked_after,
     PROVES_NOTHING("steady-state", "0 after it")},

    {.planted = "memory that is given back",
     .plant = memory_given_back,
     PASSES("memory", "since the baseline 30.0 ±")},
    {.planted = "memory that is not given back",
     .plant = memory_not_given_back,
     FAILS("memory", "n3 uses 34.0 ± 0.0 MiB more")},
    {.planted = "memory that nobody sampled",
     .plant = judge_memory,
     PROVES_NOTHING("memory", "no samples were recorded")},

    {.planted = "a server whose statistics are as before",
     .plant = views_calm,
     PASSES("slru", "0 MultiXact")},
    {.planted = "buffers that are read until the end",
     .plant = reads_go_on,
     FAILS("slru", "5000 MultiXact")},
    {.planted = "a transaction that stays open",
     .plant = horizon_held,
     FAILS("vacuum", "session forgotten, pid 12 on n2 has held back vacuum")},
    {.planted = "autovacuum that was switched off",
     .plant = autovacuum_off,
     FAILS("vacuum", "autovacuum is off on n2")},
    {.planted = "a volume that fills",
     .plant = volume_fills,
     FAILS("space", "only 3.0 % free on volume data of n3")},
    {.planted = "pg_wal full because the store is away",
     .plant = archive_backlog_fills,
     FAILS("space", "52 WAL segments were waiting to be archived")},

    {.planted = "writes as before the faults",
     .plant = serve_as_before,
     PASSES("latency", "at the end")},
    {.planted = "writes that stay late after the recovery",
     .plant = serve_late,
     FAILS("latency", "at the end, limit 200 %")},
    {.planted = "fewer writes than in the baseline",
     .plant = serve_fewer,
     FAILS("throughput", "80 % ± 0 % of the baseline")},
    {.planted = "a superuser who is refused once",
     .plant = refused_shortly,
     PASSES("admin-access", "1 failed")},
    {.planted = "a superuser who is refused for too long",
     .plant = refused_long,
     FAILS("admin-access", "rejected with SQLSTATE 53300")},
    {.planted = "a run in which no superuser logged in",
     .plant = nobody_logs_in,
     PROVES_NOTHING("admin-access", "no superuser logins")},

    {.planted = "fault without effect",
     .plant = effect_absent,
     PROVES_NOTHING(NULL, "did not take effect")},
    {.planted = "effect that a witness does not see",
     .plant = witness_sees_nothing,
     PROVES_NOTHING(NULL, "as observed from c1")},
    {.planted = "a witness that cannot tell", .plant = witness_cannot_tell, PASSES(NULL, "")},
    {.planted = "pressure that reached its set point",
     .plant = set_point_reached,
     PASSES(NULL, "")},
    {.planted = "pressure that did not",
     .plant = set_point_not_reached,
     PROVES_NOTHING(NULL, "its effect is partial (swap-in 12.1 MiB/s, set point 20.0 MiB/s)")},
    {.planted = "a fault that was gone before its end",
     .plant = gone_before_its_end,
     PROVES_NOTHING(NULL, "did not last: just before its undo its effect was absent")},
    {.planted = "a fault whose last look got no answer",
     .plant = nobody_looked_at_the_end,
     PROVES_NOTHING(NULL, "did not last: just before its undo its effect was unknown")},
    {.planted = "a fault whose target a fence ended", .plant = ended_by_a_fence, PASSES(NULL, "")},
    {.planted = "a fault that was asked while a fence ended it",
     .plant = asked_while_it_ended,
     PASSES(NULL, "")},
    {.planted = "a skipped step",
     .plant = step_skipped,
     PROVES_NOTHING(NULL, "no such file system")},
    {.planted = "a fault undone too early",
     .plan = {.no_failover = true, .stall = true},
     .plant = held_too_short,
     PROVES_NOTHING(NULL, "was undone after 1.8 s of 5.0 s")},
    {.planted = "a fault held as long as it should",
     .plan = {.no_failover = true, .stall = true},
     .plant = held_long_enough,
     PASSES(NULL, "")},
    {.planted = "a guardian that was silent for longer than its bound",
     .plant = guardian_silent,
     PROVES_NOTHING(NULL, "the guardian did not answer for 3.1 s during process.kill on n1")},
    {.planted = "a guardian that was slow", .plant = guardian_slow, PASSES(NULL, "")},
    {.planted = "a load worker reported dead",
     .plant = worker_reported_dead,
     PROVES_NOTHING(NULL, "the worker was killed")},
    {.planted = "something left on a node",
     .plant = node_not_clean,
     .verdict = RUN_NOT_RECOVERED,
     .words = "nft table ordeal_n3"},
    {.planted = "the orchestrator died",
     .plant = orchestrator_died,
     .verdict = RUN_NOT_RECOVERED,
     .words = "the journal has no end"},
};

int main(void)
{
    return calibrate("calibration: state", rows, countof(rows));
}

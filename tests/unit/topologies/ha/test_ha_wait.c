/* SPDX-License-Identifier: MIT */
/* tier: unit */
/* How long a wait with a timeout of 60 s lasts, for a member whose state is a function of time. */
#include "lib/base/owned.h"
#include "tests/support/sim/ha_scene.h"

#define MIB (UINT64_C(1) << 20)
#define FIRST_LSN (100000 * MIB)

enum { FOR_EVER_S = 5000 };

static char shown[100];

static void show(void *, const char *node, const char *text)
{
    snprintf(shown, sizeof shown, "%s: %s", node, text);
}

/* The primary writes 200 MiB a second. */
static unsigned waited_s(void (*describe)(struct ha_member *, unsigned), int64_t stall_ms)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_WAIT struct ha_wait *wait = ha_wait_begin(&scene, stall_ms);
    int64_t deadline_ns = deadline_in_ms(60000);
    unsigned s = 0;

    scene.progress = show;
    for (; s < FOR_EVER_S && !ha_wait_over(&scene, deadline_ns); s++) {
        struct ha_state state = ha_list_members(scene.topology, arena);

        state.primary = state.members[0].node;
        state.members[0].running = state.members[0].primary = true;
        state.members[0].answer.segment_bytes = 16 * MIB;
        state.members[0].lsn = FIRST_LSN + 200 * MIB * s;
        describe(&state.members[1], s);
        ha_wait_observe(&scene, &state);
        sim.now_ns += NS_PER_SECOND;
    }
    return s;
}

static void replay_to(struct ha_member *member, uint64_t lsn)
{
    member->running = true;
    member->lsn = member->server.replay_lsn.value = lsn;
}

static void falls_behind(struct ha_member *member, unsigned s)
{
    replay_to(member, FIRST_LSN - 10000 * MIB + 100 * MIB * s);
}

static void catches_up_in_200_s(struct ha_member *member, unsigned s)
{
    replay_to(member, FIRST_LSN + 200 * MIB * s - 100 * MIB * (200 - MIN(s, 200)));
}

static void is_held_by_a_query(struct ha_member *member, unsigned)
{
    replay_to(member, FIRST_LSN - MIB);
    member->server.conflict_ms.value = 30000;
}

START_TEST(replay_counts_up_to_a_fixed_position)
{
    ck_assert_uint_eq(waited_s(falls_behind, HA_STALL_MS), 99 + 30);
    ck_assert_str_eq(shown, "n2: replaying WAL, 19900 MiB left");
    ck_assert_uint_eq(waited_s(catches_up_in_200_s, HA_STALL_MS), 199 + 30);
    ck_assert_uint_eq(waited_s(is_held_by_a_query, HA_STALL_MS), 60 + 30);
    ck_assert_uint_eq(waited_s(catches_up_in_200_s, 0), 60);
}
END_TEST

static void recover_segment(struct ha_member *member, const char *state, uint64_t segment)
{
    static char name[32];

    snprintf(name, sizeof name, "00000001%08X%08X", (unsigned) (segment / 256),
             (unsigned) (segment % 256));
    member->server.running = true;
    member->server.control_state = state;
    member->server.recovering = name;
    member->server.written_bytes.value = (int64_t) (segment * MIB);
}

static void recovers_for_300_s(struct ha_member *member, unsigned s)
{
    recover_segment(member, "in crash recovery", s < 3 ? 290 /* the checkpoint */ : MIN(s, 300));
}

static void crashes_every_20_s(struct ha_member *member, unsigned s)
{
    recover_segment(member, "in crash recovery", s % 20);
}

static void never_becomes_consistent(struct ha_member *member, unsigned s)
{
    recover_segment(member, "in archive recovery", (FIRST_LSN / MIB + 200 * (uint64_t) s) / 16 - 1);
}

START_TEST(a_start_counts_while_it_nears_its_end)
{
    ck_assert_uint_eq(waited_s(recovers_for_300_s, HA_STALL_MS), 300 + 30);
    ck_assert_uint_eq(waited_s(crashes_every_20_s, HA_STALL_MS), 60);
    ck_assert_uint_eq(waited_s(never_becomes_consistent, HA_STALL_MS), 60);
}
END_TEST

/* It archives for 100 s. Then each pg_basebackup fails after 100 s. */
static void is_repaired_by_its_manager(struct ha_member *member, unsigned s)
{
    static struct server_repair repair = {.what = "pg_basebackup"};

    repair.bytes = (int64_t) (s % 100 * MIB);
    member->server.unarchived = (struct opt_int){.known = true, .value = 100 - MIN(s, 100)};
    member->server.repair = s >= 100 ? &repair : NULL;
}

START_TEST(a_repair_counts_until_it_repeats_itself)
{
    ck_assert_uint_eq(waited_s(is_repaired_by_its_manager, HA_STALL_MS), 199 + 30);
    ck_assert_str_eq(shown, "n2: pg_basebackup, 99 MiB of I/O");
}
END_TEST

static void is_rebuilt_again_and_again(struct ha_member *member, unsigned s)
{
    if (s % 20 == 0)
        ha_wait_step(&scene, member->node, "postgres.rebuild");
}

START_TEST(a_step_counts_once)
{
    ck_assert_uint_eq(waited_s(is_rebuilt_again_and_again, HA_STALL_MS), 60);
}
END_TEST

static void setup(void)
{
    setup_scene();
    begin("manual");
}

static void write_checkpoint(struct ha_member *source, unsigned backup_pid, unsigned mib)
{
    source->running = source->primary = true;
    source->server.waiting_backup = (struct opt_int){backup_pid, backup_pid != 0};
    source->server.written_bytes.value = (int64_t) (mib * MIB);
}

static void hangs_after_270_s(struct ha_member *member, unsigned s)
{
    write_checkpoint(member, 7, MIN(s, 270));
}

static void gets_a_backup_every_100_s(struct ha_member *member, unsigned s)
{
    write_checkpoint(member, 1 + s / 100, s);
}

static void has_no_backup(struct ha_member *member, unsigned s)
{
    write_checkpoint(member, 0, s);
}

START_TEST(a_checkpoint_counts_while_a_base_backup_waits_for_it)
{
    ck_assert_uint_eq(waited_s(hangs_after_270_s, HA_STALL_MS), 270 + 30);
    ck_assert_uint_eq(waited_s(gets_a_backup_every_100_s, HA_STALL_MS), 299 + 30);
    ck_assert_uint_eq(waited_s(has_no_backup, HA_STALL_MS), 60);
}
END_TEST

TEST_MAIN("ha wait", 30, setup, end_scene, replay_counts_up_to_a_fixed_position,
          a_start_counts_while_it_nears_its_end, a_repair_counts_until_it_repeats_itself,
          a_step_counts_once, a_checkpoint_counts_while_a_base_backup_waits_for_it)

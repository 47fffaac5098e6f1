/* SPDX-License-Identifier: MIT */
/*
 * postgres.multixact-members: the space for members of multixacts is used up, at a rate, until a
 * share of all that there is.
 *
 * Prepared transactions hold a lock of one row. Whoever locks it, too, makes a multixact with all
 * of them as its members: one short transaction costs as many places as there are holders, and one.
 */
#include <inttypes.h>
#include <sys/param.h>

#include "faults/postgres/stress.h"

enum {
    SETTLE_MS = 4000,
    HOLDERS_MAX = 1000,
    TURNS = 4, /* in a second: between them it looks whether it may go on */
    REACHED_PERCENT = 80
};
static constexpr double SPACE = 4294967296.0; /* PostgreSQL counts members with 32 bits until 18 */

PARAMS(OPTIONAL(RATE, rate, .minimum = 1, .maximum = 1000000000,
                .help = "members created per second; by default as many as one session can create"),
       DEFAULT(PERCENTAGE, until, "10%", .minimum = 0, .maximum = 90,
               .help = "share of the member space in use at which the fault stops"),
       DEFAULT(INTEGER, holders, "100", .minimum = 1, .maximum = HOLDERS_MAX,
               .help = "prepared transactions that lock the row; max_prepared_transactions must "
                       "allow as many"),
       STORM_TARGET_PARAMS);

enum figure { USED, MADE, SPENT_US, WRAPAROUND, REPLAY_LAG, FIGURES };

/* --- the work -------------------------------------------------------------------------------- */

/*
 * What is between the oldest and the next member: the place of the oldest multixact is in a file,
 * and the control file has the next one of the last checkpoint, since which we have made so many.
 * When there was no multixact at that checkpoint, all that came since is in use.
 */
#define USED_FUNCTION                                                                              \
    "CREATE FUNCTION used() RETURNS bigint LANGUAGE plpgsql SECURITY DEFINER"                      \
    " SET search_path = %s, pg_temp AS $$ DECLARE control record; place bytea; oldest bigint;"     \
    " BEGIN SELECT oldest_multi_xid::text::bigint AS oldest, next_multixact_id::text::bigint AS"   \
    " next, next_multi_offset::text::bigint AS written,"                                           \
    " greatest(next_multi_offset::text::bigint, begun + members) AS members INTO control"          \
    " FROM pg_control_checkpoint(), made;"                                                         \
    " place := pg_read_binary_file('pg_multixact/offsets/' ||"                                     \
    " lpad(upper(to_hex(control.oldest / 65536)), 4, '0'), control.oldest %% 65536 * 4, 4, true);" \
    " IF control.oldest = control.next OR place IS NULL OR length(place) < 4 THEN"                 \
    " oldest := control.written; ELSE oldest := get_byte(place, 0) + (get_byte(place, 1) << 8)"    \
    " + (get_byte(place, 2) << 16) + (get_byte(place, 3)::bigint << 24); END IF;"                  \
    " RETURN (control.members - oldest) & 4294967295; END $$"

/* Of a turn, by what the server has: a lock makes a multixact only while there are holders. */
#define MADE_MEMBERS                                                                               \
    "least(done, (mxid_age('1') - age) & 4294967295) * (SELECT count(*) + least(count(*), 1)"      \
    " FROM pg_prepared_xacts WHERE starts_with(gid, current_schema || '_'))"

static const char *const *setup_of(struct arena *arena, const struct fault_context *context,
                                   int64_t holders)
{
    const char **setup = arena_array(arena, 3 * (size_t) holders + 7, sizeof *setup);
    size_t count = 0;

    setup[count++] = "CREATE TABLE held (id int PRIMARY KEY)";
    setup[count++] = "INSERT INTO held VALUES (1)";
    setup[count++] = "CREATE TABLE made (begun bigint, members bigint, spent interval)";
    setup[count++] = "CHECKPOINT";
    setup[count++] = "INSERT INTO made SELECT next_multi_offset::text::bigint, 0, '0'"
                     " FROM pg_control_checkpoint()";
    setup[count++] = arena_printf(arena, USED_FUNCTION, stress_schema(arena, context));
    for (int64_t i = 0; i < holders; i++) {
        setup[count++] = "BEGIN";
        setup[count++] = "SELECT FROM held FOR KEY SHARE";
        setup[count++] = arena_printf(arena, "PREPARE TRANSACTION '%s_%" PRId64 "'",
                                      stress_schema(arena, context), i);
    }
    setup[count] = NULL;
    return setup;
}

static struct stress plan_of(struct arena *arena, const struct fault_context *context,
                             const struct fault_params *params)
{
    int64_t holders = params->holders;
    double rate = params->rate.value;
    double until = params->until / 100 * SPACE;
    double locks = rate > 0 ? rate / TURNS / (double) (holders + 1) : SPACE;
    double per_second = MIN(TURNS * (MAX(locks, 1) + 1), SESSION_RATE);

    if (context->database->version >= 19) /* USED_FUNCTION would misread its offsets of 8 bytes */
        return (struct stress){
            .unsupported =
                "from PostgreSQL 19 on, the member space has 64 bits and cannot be used up"};
    return (struct stress){
        .title = "postgres.multixact-members",
        .setup = setup_of(arena, context, holders),
        .session = "SET synchronous_commit = off",
        .work_count = 1,
        .works = {{arena_printf(arena,
                                "DO $$ DECLARE start timestamptz := clock_timestamp();"
                                " age bigint := mxid_age('1'); turn timestamptz := start + interval"
                                " '1 s' / %d; done bigint := 0; BEGIN WHILE done < %.0f AND"
                                " clock_timestamp() < turn AND (done > 0 OR used() < %.0f) LOOP"
                                " PERFORM FROM held FOR KEY SHARE; COMMIT; done := done + 1;"
                                " END LOOP;"
                                " UPDATE made SET members = members + " MADE_MEMBERS ","
                                " spent = spent + (greatest(turn, clock_timestamp()) - start)"
                                " WHERE done > 0; COMMIT;"
                                " PERFORM pg_sleep(extract(epoch FROM turn - clock_timestamp()));"
                                " END $$",
                                TURNS, MAX(locks, 1), until),
                   1}},
        .uses = {.per_second = {per_second, per_second}, .is_purpose = true},
        .sample_sql =
            "SELECT used(), (SELECT members FROM made),"
            " (SELECT (extract(epoch FROM spent) * 1000000)::bigint FROM made),"
            " (SELECT count(*) FROM pg_stat_activity WHERE backend_type = 'autovacuum worker'"
            " AND query LIKE '%to prevent wraparound%'),"
            " (SELECT max(pg_wal_lsn_diff(pg_current_wal_lsn(), replay_lsn))::bigint"
            " FROM pg_stat_replication)",
        .figure_count = FIGURES,
    };
}

/* --- observe --------------------------------------------------------------------------------- */

static void describe(const struct fault_params *params, const int64_t *numbers, json_t *json,
                     struct observation *ret_observation)
{
    double wanted = params->rate.value;
    double spent_s =
        (double) stress_figure(numbers, SPENT_US).last / 1e6; /* not stopped at until */
    double made = spent_s > 0 ? (double) stress_figure(numbers, MADE).last / spent_s : 0;
    double used = (double) stress_figure(numbers, USED).last / SPACE * 100;
    double left_s = made > 0 ? (100 - used) / 100 * SPACE / made : 0;
    int64_t vacuums = stress_figure(numbers, WRAPAROUND).most;
    bool enough = made > 0 && 100 * made >= REACHED_PERCENT * wanted;

    json_object_update_new(json, json_pack("{s:f, s:f, s:f, s:I, s:I}", "members_per_second", made,
                                           "used_percent", used, "seconds_to_the_limit", left_s,
                                           "vacuums_against_wraparound", (json_int_t) vacuums,
                                           "replay_lag_bytes",
                                           (json_int_t) stress_figure(numbers, REPLAY_LAG).most));
    if (made <= 0) {
        observation_set(ret_observation, EFFECT_PARTIAL, json,
                        "no member was created: %.2f %% of the member space is in use, and the "
                        "fault stops at %.2f %%",
                        used, params->until);
        return;
    }
    observation_set(ret_observation, enough ? EFFECT_ACTIVE : EFFECT_PARTIAL, json,
                    "%.0f members/s, %.2f %% of the member space is in use; at this rate it is "
                    "exhausted in %.1f h; %" PRId64 " concurrent anti-wraparound vacuums",
                    made, used, left_s / 3600, vacuums);
}

STRESS_FUNCTIONS(plan_of, describe)

static const struct fault_metric totals[] = {
    {"members_per_second", "members created", "1/s", 1, .decimals = 0},
    {"used_percent", "member space in use", "%", 1, .decimals = 2},
    {"seconds_to_the_limit", "time to the limit", "h", 1.0 / 3600, .decimals = 1,
     .zero_is_unknown = true, .higher_is_better = true},
    {"vacuums_against_wraparound", "anti-wraparound vacuums", "", 1, .decimals = 0},
    {0},
};

static const char *const shown_params[] = {"holders", NULL};
static const struct fault_metrics metrics = {.params = shown_params, .totals = totals};

const struct fault fault_postgres_multixact_members = {
    STRESS_FAULT,
    .name = "postgres.multixact-members",
    .summary = "consume the multixact member space up to a given share",
    .loses = "nothing; the space is reclaimed only after vacuum has processed all tables",
    .excludes = "postgres-multixact",
    .settle_ms = SETTLE_MS,
    .metrics = &metrics,
    .manual =
        {.effect = "Prepared transactions lock one row, and each further lock uses holders + 1 "
                   "members. When all 4.3 billion are in use, statements that need a MultiXact "
                   "fail. The fault reports the time until then.",
         .verified =
             "It is partial below 80% of the rate, or if usage exceeded until from the start.",
         .requires = "PostgreSQL 18 or earlier.",
         .models = "hundreds of sessions whose inserts reference one hot row"},
    .example = {.target = "c1", .with = "holders=10 until=1%", .hold_ms = 5000},
    .tests = {.quick = "holders=3", .representative = true},
};

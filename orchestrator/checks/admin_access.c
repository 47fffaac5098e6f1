/* SPDX-License-Identifier: MIT */
/*
 * A superuser gets into the primary in time, all the time: when every connection is taken, and when
 * everybody comes at once, that is who puts it right. So does the replication user, where there is
 * one: standbys and base backups come as he does. Each is judged apart.
 */
#include <string.h>
#include <sys/param.h>

#include "lib/base/clock.h"
#include "lib/pg/fork_failure.h"
#include "orchestrator/analysis/outage/primaries.h"
#include "orchestrator/analysis/samples/samples.h"
#include "orchestrator/checks/check.h"

/* Logins begin on this schedule; one that takes longer skips a turn. */
static constexpr int64_t LOGIN_INTERVAL_NS = 500 * NS_PER_MS;

struct login {
    int64_t begun_ns, done_ns; /* client's clock */
    const char *sqlstate;      /* with which it was turned away last; NULL: it got in */
};

/* From when somebody wanted to get in until somebody was. */
struct wait {
    int64_t from_ns, to_ns, ns; /* ns: without the time in which there was no primary */
    int64_t due_ns;             /* when its first login should have begun */
    int64_t paused_ns;          /* for how long its other logins were overdue */
    const char *sqlstate;       /* of the last refusal in it, "", NULL: it was only slow */
    bool open;                  /* nobody got in until the end */
};

/* One of those who log in. */
struct door {
    const char *who, *stream;
    size_t count, refused;
    size_t barred; /* refused for who he is, and not for the state of the server */
    struct login *logins;
    struct series spacings, waits;
    struct wait longest;
    bool shut_out;         /* the last login did not get in */
    struct interval range; /* of the longest wait, had every login begun on time */
    int64_t failed_ns;     /* when a wait first exceeded the limit; 0: none did */
    int64_t pause_ns;      /* the longest time for which a login was overdue */
};

struct access {
    struct analysis *analysis;
    struct arena *arena;
    int64_t max_ns, from_ns;
    struct opt_int to_ns; /* unknown: the run was cut off */
    bool outages_known;
    struct {
        size_t count;
        struct outage_span *items;
    } failovers; /* the times without a primary */
    struct door admin, replication;
    struct reasons bad, doubtful;
};

/* --- the logins ------------------------------------------------------------------------------- */

static void take_login(struct arena *arena, struct door *door, int64_t client_ns,
                       const struct login_sample *sample)
{
    door->logins[door->count++] =
        (struct login){.begun_ns = client_ns,
                       .done_ns = client_ns + sample->took_us * 1000,
                       .sqlstate = sample->out == NULL ? NULL : arena_strdup(arena, sample->out)};
    door->refused += sample->out != NULL;
    door->barred += sample->barred.known && sample->barred.value != 0;
}

/* From the one node that logs in. False when the logins are unknown. */
static bool read_logins(struct access *access, struct door *door)
{
    struct record_stream *stream = samples_stream(access->analysis, NULL, door->stream);
    struct sample_cursor at =
        samples_in(stream, (struct sample_range){.from_ns = INT64_MIN, .to_ns = INT64_MAX});

    if (stream == NULL)
        return false;
    door->logins = arena_array(access->arena, stream->count, sizeof *door->logins);
    while (samples_next(&at))
        take_login(access->arena, door, at.ns, at.login);
    if (at.problem != NULL)
        reasons_add(&access->doubtful, "%s", at.problem);
    return at.problem == NULL;
}

/* --- waits ------------------------------------------------------------------------------------ */

/* A step took the primary away, and left it to the manager to restart it or to fail over. */
static bool follows_step(const struct analysis *analysis, const struct gap *gap)
{
    EACH (fault, analysis->faults)
        if (fault->placed && fault->f0_ns >= gap->begin_ns - NS_PER_SECOND &&
            fault->f0_ns <= gap->end_ns &&
            step_expects(analysis->record, fault->step).writes == WRITES_RETURN)
            return true;
    return false;
}

static bool has_all_ledgers(const struct record *record)
{
    for (size_t i = 0; i < record->ledger_count; i++)
        if (record->ledgers[i].problem != NULL)
            return false;
    return RECORD_FIRST(record, ledger_missing) == NULL;
}

static void find_failovers(struct access *access)
{
    struct analysis *analysis = access->analysis;
    const struct outage *outage = outage_of(analysis);

    access->outages_known = outage->count > 0 && has_all_ledgers(analysis->record);
    access->failovers.items =
        arena_array(access->arena, outage->gap_count, sizeof *access->failovers.items);
    for (size_t i = 0; i < outage->gap_count; i++) {
        const struct gap *gap = &outage->gaps[i];

        if (gap->to > gap->from || follows_step(analysis, gap))
            access->failovers.items[access->failovers.count++] = (struct outage_span){
                .begin_ns = gap->begin_ns, .end_ns = gap->end_ns, .open = gap->open};
    }
}

/* While there is no primary there is nobody to log in to: that time is failover-time's. */
static int64_t without_primary(const struct access *access, int64_t from_ns, int64_t to_ns)
{
    int64_t sum_ns = 0;

    EACH (span, access->failovers) {
        int64_t begin_ns = span->begin_ns > from_ns ? span->begin_ns : from_ns;
        int64_t end_ns = span->end_ns < to_ns ? span->end_ns : to_ns;
        if (end_ns > begin_ns)
            sum_ns += end_ns - begin_ns;
    }
    return sum_ns;
}

static int64_t with_primary(const struct access *access, int64_t from_ns, int64_t to_ns)
{
    return to_ns - from_ns - without_primary(access, from_ns, to_ns);
}

/* A login that was not made when it was due might have worked, or not. */
static void widen(const struct access *access, struct door *door, const struct wait *wait,
                  int64_t to_ns)
{
    door->range =
        interval_max(door->range, interval_of_time(wait->ns - wait->paused_ns,
                                                   with_primary(access, wait->due_ns, to_ns)));
}

static void end_wait(const struct access *access, struct door *door, struct wait *wait,
                     int64_t to_ns)
{
    wait->to_ns = to_ns;
    wait->ns = with_primary(access, wait->from_ns, to_ns);
    series_add(&door->waits, wait->ns);
    if (wait->ns - wait->paused_ns > access->max_ns && door->failed_ns == 0)
        door->failed_ns = to_ns - (wait->ns - wait->paused_ns - access->max_ns);
    if (wait->ns >= door->longest.ns)
        door->longest = *wait;
    widen(access, door, wait, to_ns);
}

static void add_login(const struct access *access, struct door *door, struct wait *wait,
                      const struct login *login, int64_t due_ns)
{
    due_ns = MIN(due_ns, login->begun_ns);
    door->pause_ns = MAX(door->pause_ns, login->begun_ns - due_ns);
    if (wait->from_ns == 0)
        *wait = (struct wait){.from_ns = login->begun_ns, .due_ns = due_ns};
    else
        wait->paused_ns += with_primary(access, due_ns, login->begun_ns);
    if (login->sqlstate != NULL) {
        wait->sqlstate = login->sqlstate;
        return;
    }
    end_wait(access, door, wait, login->done_ns);
    *wait = (struct wait){0};
}

/* The last wait, or one that would have begun with the next login, may last to the end. */
static void end_logins(const struct access *access, struct door *door, struct wait *wait,
                       int64_t last_ns, int64_t due_ns)
{
    door->pause_ns = MAX(door->pause_ns, access->to_ns.value - due_ns);
    wait->open = door->shut_out = wait->from_ns != 0;
    if (wait->open)
        end_wait(access, door, wait, last_ns);
    else
        wait->due_ns = due_ns;
    widen(access, door, wait, access->to_ns.value);
}

static void find_waits(const struct access *access, struct door *door)
{
    struct wait wait = {0};
    int64_t last_ns = access->from_ns, due_ns = last_ns + LOGIN_INTERVAL_NS;

    for (size_t i = 0; i < door->count; i++) {
        const struct login *login = &door->logins[i];
        if (login->done_ns < access->from_ns ||
            (access->to_ns.known && login->begun_ns > access->to_ns.value))
            continue;
        if (i > 0)
            series_add(&door->spacings, login->begun_ns - door->logins[i - 1].begun_ns);
        add_login(access, door, &wait, login, due_ns);
        last_ns = login->done_ns;
        due_ns = last_ns + LOGIN_INTERVAL_NS - (last_ns - login->begun_ns) % LOGIN_INTERVAL_NS;
    }
    if (access->to_ns.known) /* otherwise a failover may have been under way */
        end_logins(access, door, &wait, last_ns, due_ns);
}

/* --- judging ---------------------------------------------------------------------------------- */

/* From the baseline to the end of the load. */
static bool find_time(struct access *access)
{
    const struct record *record = access->analysis->record;
    const struct event_baseline *baseline = RECORD_LAST(record, baseline);
    const struct event_load_end *end = RECORD_LAST(record, load_end);

    if (baseline == NULL) {
        reasons_add(&access->doubtful, "the run has no baseline");
        return false;
    }
    access->from_ns = baseline->from;
    if (end != NULL)
        access->to_ns = record_time(record, &end->head);
    if (!access->to_ns.known)
        reasons_add(&access->doubtful, "the end of the load was not recorded");
    return true;
}

/* What the preflight has found about the server that had no slot for a superuser. */
static const char *slots_advice(const struct access *access, const struct door *door)
{
    const struct primaries primaries = primaries_find(access->analysis);
    const char *primary =
        primaries_owner(&primaries, outage_timeline_at(primaries.outage, door->longest.from_ns));

    if (door != &access->admin || strcmp(door->longest.sqlstate, "53300") != 0 || primary == NULL)
        return "";
    RECORD_EACH (access->analysis->record, server_size, server) {
        if (strcmp(server->node, primary) != 0 || server->superuser_reserved_connections == NULL)
            continue;
        if (server->workload_is_superuser)
            return ": the workload's role is a superuser, so its sessions can take the reserved "
                   "slots";
        return arena_printf(access->arena,
                            ": all connection slots were taken; raise "
                            "superuser_reserved_connections, which is %s on %s",
                            server->superuser_reserved_connections, primary);
    }
    return "";
}

static const char *why(const struct access *access, const struct door *door)
{
    const char *sqlstate = door->longest.sqlstate;

    if (sqlstate == NULL)
        return "";
    if (fork_failure_text(sqlstate) != NULL)
        return arena_printf(access->arena, " (the server %s)", fork_failure_text(sqlstate));
    return sqlstate[0] == '\0' ? " (no answer)"
                               : arena_printf(access->arena, " (rejected with SQLSTATE %s)%s",
                                              sqlstate, slots_advice(access, door));
}

static void judge_waits(struct access *access, struct door *door)
{
    const struct wait *longest = &door->longest;

    find_waits(access, door);
    enum limit_outcome outcome = interval_at_most(door->range, (double) access->max_ns);
    if (door->waits.count == 0)
        reasons_add(&access->doubtful, "no %s login between the baseline and the end of the load",
                    door->who);
    else if (outcome == LIMIT_EXCEEDED)
        reasons_add(access->outages_known ? &access->bad : &access->doubtful,
                    "the %s could not log in for %s%.3f s%s%s", door->who,
                    longest->open ? "the last " : "", in_ms(longest->ns) / 1000, why(access, door),
                    access->outages_known
                        ? ""
                        : "; without complete ledgers a failover cannot be ruled out");
    else if (door->shut_out)
        reasons_add(&access->doubtful, "the last %s login before the end of the load failed%s",
                    door->who, longest->open ? why(access, door) : "");
    else if (outcome == LIMIT_UNDECIDED)
        reasons_add(&access->doubtful,
                    "a %s login was overdue for %.1f s, so the longest wait is %s (if the client "
                    "host was busy, repeat the run with more CPU for the client node)",
                    door->who, in_ms(door->pause_ns) / 1000,
                    reasons_between(access->arena, door->range));
    series_sort(&door->waits);
    series_sort(&door->spacings);
}

static const char *door_text(const struct access *access, const struct door *door)
{
    return arena_printf(
        access->arena, "%s: %zu logins%s, median wait %.0f ms, longest %.0f ms", door->who,
        door->count,
        door->refused == 0 ? "" : arena_printf(access->arena, ", %zu failed", door->refused),
        in_ms(series_quantile(&door->waits, 50)), in_ms(door->longest.ns));
}

/* He need not exist, and the servers need not let him in from a client node. */
static const char *replication_text(const struct access *access)
{
    const struct door *door = &access->replication;

    if (door->count == 0)
        return "replication user: not tested";
    const char *sqlstate = door->logins[0].sqlstate;
    if (door->barred == door->count)
        return arena_printf(access->arena,
                            "replication user: not allowed from the client node (%s)",
                            sqlstate != NULL && sqlstate[0] != '\0' ? sqlstate : "no password");
    return door_text(access, door);
}

static void conclude(struct access *access, struct check_result *result)
{
    if (access->bad.count > 0)
        check_conclude(result, VERDICT_FAIL, "%s", reasons_text(&access->bad));
    else if (access->doubtful.count > 0)
        check_conclude(result, VERDICT_INCONCLUSIVE, "%s", reasons_text(&access->doubtful));
    else
        check_conclude(result, VERDICT_PASS, "%s; %s", door_text(access, &access->admin),
                       replication_text(access));
}

static void put_numbers(const struct access *access, struct check_result *result)
{
    const struct door *admin = &access->admin, *replication = &access->replication;

    result->unit = "ms";
    result->bound = ms_json(access->max_ns);
    result->evidence = "samples/";
    if (admin->waits.count == 0)
        return;
    result->value = ms_json(admin->longest.ns);
    int64_t error_ns = (int64_t) interval_error(admin->range, (double) admin->longest.ns);
    int64_t spacing_ns = series_quantile(&admin->spacings, 50);
    result->resolution = ms_json(MAX(error_ns, spacing_ns));
    check_detail(result, "logins", json_integer((json_int_t) admin->count));
    check_detail(result, "refused", json_integer((json_int_t) admin->refused));
    check_detail(result, "p50_ms", ms_json(series_quantile(&admin->waits, 50)));
    if (replication->waits.count > 0)
        check_detail(result, "replication",
                     json_pack("{s:I, s:I, s:o, s:o}", "logins", (json_int_t) replication->count,
                               "refused", (json_int_t) replication->refused, "p50_ms",
                               ms_json(series_quantile(&replication->waits, 50)), "longest_ms",
                               ms_json(replication->longest.ns)));
}

static void judge_doors(struct access *access)
{
    struct door *replication = &access->replication;
    bool knows_admin = read_logins(access, &access->admin);

    if (!knows_admin && access->doubtful.count == 0)
        reasons_add(&access->doubtful, "no superuser logins were recorded");
    if (!find_time(access))
        return;
    find_failovers(access);
    if (knows_admin)
        judge_waits(access, &access->admin);
    if (read_logins(access, replication) && replication->barred < replication->count)
        judge_waits(access, replication);
}

static enum status evaluate(struct analysis *analysis, struct values params,
                            struct check_result *result, struct error *)
{
    struct arena *arena = analysis->arena;
    const struct series none = {.arena = arena};
    struct access access = {
        .analysis = analysis,
        .arena = arena,
        .max_ns = values_int(params, "max").value * NS_PER_MS,
        .admin = {.who = "superuser", .stream = "logins", .spacings = none, .waits = none},
        .replication = {.who = "replication user",
                        .stream = "replication",
                        .spacings = none,
                        .waits = none},
        .bad.arena = arena,
        .doubtful.arena = arena};

    judge_doors(&access);
    put_numbers(&access, result);
    check_failed_by(result, access.admin.failed_ns);
    check_failed_by(result, access.replication.failed_ns);
    conclude(&access, result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "max",
     .type = PARAM_DURATION,
     .fallback = "3s",
     .minimum = 1,
     .maximum = 3600000,
     .help = "limit for the time that a superuser or replication login may take while there is a "
             "primary"},
    {.name = NULL},
};

const struct check check_admin_access = {
    .name = "admin-access",
    .summary = "the superuser and the replication user can always log in to the primary in time",
    .method = "A client node opens a new connection as each user twice a second. The value is the "
              "longest wait for a login.",
    .details = "The time of a failover does not count.",
    .advice = "Check superuser_reserved_connections and max_wal_senders, and that the workload's "
              "role is no superuser. If logins are only slow, add a pooler.",
    .negative_control =
        "tests/calibration/test_calibration_state.c: a superuser who is refused for too long",
    .params = params,
    .of_faults = true,
    .by_name = true,
    .limitation = "A lockout between two logins is not seen. Logins through the server's Unix "
                  "socket are not tried.",
    .example = "max=3s",
    .needs = CHECK_NEEDS_LOGINS,
    .needs_agents = true,
    .evaluate = evaluate,
};

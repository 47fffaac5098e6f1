/* SPDX-License-Identifier: MIT */
/*
 * A superuser gets into the primary in time, all the time: when every connection is taken, and when
 * everybody comes at once, that is who puts it right. So does the replication user, where there is
 * one: standbys and base backups come as he does. Each is judged apart.
 */
#include "lib/base/clock.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/evidence.h"
#include "orchestrator/analysis/outage/outage.h"
#include "orchestrator/checks/check.h"
#include "orchestrator/record/record_samples.h"

enum { PAUSE_MS = 2000 /* without a login: nobody knows */ };

struct login {
    int64_t begun_ns, done_ns; /* client's clock */
    const char *sqlstate;      /* with which it was turned away last; NULL: it got in */
};

/* From when somebody wanted to get in until somebody was. */
struct wait {
    int64_t from_ns, to_ns, ns; /* ns: without the time in which there was no primary */
    const char *sqlstate;       /* of the last refusal in it, "", NULL: it was only slow */
    bool open;                  /* nobody got in until the end */
};

/* One of those who log in. */
struct door {
    const char *who, *stream;
    size_t count, room, refused;
    size_t barred; /* refused for who he is, and not for the state of the server */
    struct login *logins;
    struct series spacings, waits;
    struct wait longest;
    bool shut_out;    /* the last login did not get in */
    int64_t pause_ns; /* the longest time in which nobody tried */
};

struct access {
    const struct record *record;
    struct arena *arena;
    int64_t max_ns, from_ns, to_ns;
    struct injections faults;
    const struct outage *outage;
    struct door admin, replication;
    struct reasons bad, doubtful;
};

struct taking {
    struct arena *arena;
    struct door *door;
};

/* --- the logins ------------------------------------------------------------------------------- */

static void take_login(void *argument, int64_t client_ns, const json_t *sample)
{
    const struct taking *taking = argument;
    struct door *door = taking->door;
    const char *sqlstate = json_text(sample, "out", NULL);

    if (door->count == door->room) {
        size_t room = door->room == 0 ? 256 : 2 * door->room;
        door->logins =
            arena_grow(taking->arena, door->logins, door->count, room, sizeof *door->logins);
        door->room = room;
    }
    door->logins[door->count++] =
        (struct login){.begun_ns = client_ns,
                       .done_ns = client_ns + json_number(sample, "took_us", 0) * 1000,
                       .sqlstate = sqlstate == NULL ? NULL : arena_strdup(taking->arena, sqlstate)};
    door->refused += sqlstate != NULL;
    door->barred += json_number(sample, "barred", 0) != 0;
}

/* Of the one node from which somebody logs in; NULL: nobody did. */
static const struct record_stream *find_stream(const struct record_samples *samples,
                                               const char *name)
{
    for (size_t i = 0; i < samples->count; i++)
        if (strcmp(samples->streams[i].name, name) == 0)
            return &samples->streams[i];
    return NULL;
}

/* False when nothing is known of him. */
static bool read_logins(struct access *access, const struct record_samples *samples,
                        struct door *door)
{
    const struct record_stream *stream = find_stream(samples, door->stream);
    struct taking taking = {access->arena, door};
    struct error error = {0};

    if (stream == NULL)
        return false;
    if (stream->problem == NULL &&
        record_samples_read(access->record, stream, take_login, &taking, &error) == STATUS_OK)
        return true;
    reasons_add(&access->doubtful, "%s", stream->problem != NULL ? stream->problem : error.message);
    return false;
}

/* --- waits ------------------------------------------------------------------------------------ */

/* A step took the primary away, and left it to the manager to restart it or to fail over. */
static bool follows_step(const struct access *access, const struct gap *gap)
{
    for (size_t i = 0; i < access->faults.count; i++) {
        const struct injected *fault = &access->faults.items[i];

        if (fault->placed && fault->f0_ns >= gap->begin_ns - NS_PER_SECOND &&
            fault->f0_ns <= gap->end_ns &&
            evidence_step_expects(access->record, fault->step, "writes", "return"))
            return true;
    }
    return false;
}

/* While there is no primary there is nobody to log in to: that time is failover-time's. */
static int64_t without_primary(const struct access *access, int64_t from_ns, int64_t to_ns)
{
    int64_t sum_ns = 0;

    for (size_t i = 0; i < access->outage->gap_count; i++) {
        const struct gap *gap = &access->outage->gaps[i];
        int64_t begin_ns = gap->begin_ns > from_ns ? gap->begin_ns : from_ns;
        int64_t end_ns = gap->end_ns < to_ns ? gap->end_ns : to_ns;
        if ((gap->to > gap->from || follows_step(access, gap)) && end_ns > begin_ns)
            sum_ns += end_ns - begin_ns;
    }
    return sum_ns;
}

static void end_wait(const struct access *access, struct door *door, struct wait *wait,
                     int64_t to_ns)
{
    wait->to_ns = to_ns;
    wait->ns = to_ns - wait->from_ns - without_primary(access, wait->from_ns, to_ns);
    series_add(&door->waits, wait->ns);
    if (wait->ns >= door->longest.ns)
        door->longest = *wait;
    *wait = (struct wait){0};
}

static void note_pause(struct door *door, int64_t from_ns, int64_t to_ns)
{
    if (to_ns - from_ns > door->pause_ns)
        door->pause_ns = to_ns - from_ns;
}

static void find_waits(const struct access *access, struct door *door)
{
    struct wait wait = {0};
    int64_t last_ns = access->from_ns;

    for (size_t i = 0; i < door->count; i++) {
        const struct login *login = &door->logins[i];
        if (login->done_ns < access->from_ns || login->begun_ns > access->to_ns)
            continue;
        note_pause(door, last_ns, login->begun_ns);
        last_ns = login->done_ns;
        if (i > 0)
            series_add(&door->spacings, login->begun_ns - door->logins[i - 1].begun_ns);
        if (wait.from_ns == 0)
            wait.from_ns = login->begun_ns;
        if (login->sqlstate != NULL)
            wait.sqlstate = login->sqlstate;
        else
            end_wait(access, door, &wait, login->done_ns);
    }
    note_pause(door, last_ns, access->to_ns);
    wait.open = door->shut_out = wait.from_ns != 0;
    if (wait.open)
        end_wait(access, door, &wait, last_ns);
}

/* --- judging ---------------------------------------------------------------------------------- */

/* From the baseline to the end of the load. */
static bool find_time(struct access *access)
{
    const json_t *end = record_last(access->record, "load.end");

    access->from_ns = json_number(record_last(access->record, "baseline"), "from", 0);
    if (access->from_ns != 0 && end != NULL &&
        evidence_instant(access->record, end, &access->to_ns))
        return true;
    reasons_add(&access->doubtful, "the run has no baseline or no end of its load");
    return false;
}

static const char *why(const struct access *access, const struct door *door)
{
    const char *sqlstate = door->longest.sqlstate;

    if (sqlstate == NULL)
        return "";
    return sqlstate[0] == '\0' ? ", nobody answered"
                               : arena_printf(access->arena, ", refused with %s", sqlstate);
}

static void judge_waits(struct access *access, struct door *door)
{
    const struct wait *longest = &door->longest;

    find_waits(access, door);
    if (door->waits.count == 0)
        reasons_add(&access->doubtful, "no %s logged in between baseline and end", door->who);
    else if (longest->ns > access->max_ns)
        reasons_add(&access->bad, "a %s did not get in for %.3f s%s%s", door->who,
                    in_ms(longest->ns) / 1000, longest->open ? ", nor until the end" : "",
                    why(access, door));
    else if (door->shut_out)
        reasons_add(&access->doubtful,
                    "the last login of a %s did not get in%s, and the load ended", door->who,
                    longest->open ? why(access, door) : "");
    if (door->pause_ns > PAUSE_MS * NS_PER_MS)
        reasons_add(&access->doubtful, "for %.1f s no %s tried to log in",
                    in_ms(door->pause_ns) / 1000, door->who);
    series_sort(&door->waits);
    series_sort(&door->spacings);
}

static const char *door_text(const struct access *access, const struct door *door)
{
    return arena_printf(access->arena,
                        "%zu logins of a %s, %zu refused; in within %.0f ms at the median, %.0f ms "
                        "at most",
                        door->count, door->who, door->refused,
                        in_ms(series_quantile(&door->waits, 50)), in_ms(door->longest.ns));
}

/* He need not exist, and the servers need not let him in from a client node. */
static const char *replication_text(const struct access *access)
{
    const struct door *door = &access->replication;

    if (door->count == 0)
        return "a replication user was not tried";
    if (door->barred == door->count)
        return arena_printf(access->arena, "no replication user may log in from there (%s)",
                            door->logins[0].sqlstate[0] != '\0' ? door->logins[0].sqlstate
                                                                : "no password");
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
    result->resolution = ms_json(series_quantile(&admin->spacings, 50));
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
    const struct record_samples *samples = record_samples_load(access->arena, access->record);
    struct door *replication = &access->replication;
    bool knows_admin = read_logins(access, samples, &access->admin);

    if (!knows_admin && access->doubtful.count == 0)
        reasons_add(&access->doubtful, "no superuser logged in during this run");
    if (!knows_admin || !find_time(access))
        return;
    access->faults = injections_find(access->record, access->arena);
    access->outage = outage_of(analysis_new(access->record, access->arena));
    judge_waits(access, &access->admin);
    if (read_logins(access, samples, replication) && replication->barred < replication->count)
        judge_waits(access, replication);
}

static enum status judge(const struct record *record, const json_t *params, struct arena *arena,
                         struct check_result *ret_result, struct error *err)
{
    const struct series none = {.arena = arena};
    struct access access = {
        .record = record,
        .arena = arena,
        .max_ns = json_number(params, "max", 0) * NS_PER_MS,
        .admin = {.who = "superuser", .stream = "logins", .spacings = none, .waits = none},
        .replication = {.who = "replication user",
                        .stream = "replication",
                        .spacings = none,
                        .waits = none},
        .bad.arena = arena,
        .doubtful.arena = arena};

    (void) err;
    judge_doors(&access);
    put_numbers(&access, ret_result);
    conclude(&access, ret_result);
    return STATUS_OK;
}

static const struct param params[] = {
    {.name = "max",
     .type = PARAM_DURATION,
     .fallback = "3s",
     .minimum = 1,
     .maximum = 3600000,
     .help = "the longest time that a superuser, and a replication user, may take to get in, while "
             "there is a primary"},
    {.name = NULL},
};

const struct check check_admin_access = {
    .name = "admin-access",
    .summary = "a superuser and a replication user get into the primary in time, all the time",
    .negative_control =
        "tests/calibration/test_calibration_state.c: a superuser who is refused for too long",
    .params = params,
    .by_name = true,
    .judge = judge,
};

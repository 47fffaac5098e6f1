/* SPDX-License-Identifier: MIT */
#include "faults/postgres/stress_inside.h"

#include <signal.h>
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "faults/common/needs.h"
#include "faults/connections/server_watch.h"
#include "lib/base/clock.h"
#include "lib/base/kill_point.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/os/process.h"
#include "lib/os/title.h"
#include "lib/pg/pg_guest.h"

static_assert((int) STRESS_NUMBERS <= (int) BURDEN_NUMBERS, "the figures do not fit on the board");

enum {
    PUBLISH_MS = 100,
    FILL_MARGIN_MS = 15000, /* of inject()'s deadline */
    FILL_MAX_S = 12 * 3600,
    SAMPLE_EVERY_MS = 250,
    SAMPLE_MS = 5000,
    IDS_EVERY_MS = 1000,
    TIMEOUT_MS = 10000, /* of an attempt to get a session */
    RETRY_MS = 100,
    DESERTED_MS = 5000, /* in which a primary has let the superuser in, and none of the sessions */
    STANDBYS_MS = 300   /* for standbys to have what was done */
};

const char *stress_schema(struct arena *arena, const struct fault_context *context)
{
    char *name = arena_printf(arena, "ordeal_%s", context->uid);

    for (char *at = name; *at != '\0'; at++)
        if (*at == '-')
            *at = '_';
    return name;
}

const char *stress_own(struct arena *arena, const struct fault_context *context, const char *table)
{
    return arena_printf(arena, "ALTER TABLE %s OWNER TO %s", table,
                        quote_identifier(arena, context->database->workload.user));
}

const char *stress_privileged(const char *expression)
{
    return pg_url_inherited() == NULL ? expression : "NULL";
}

/* --- where it works -------------------------------------------------------------------------- */

/*
 * Sessions of a stress go past the endpoint's address, unless `port` names it: a pooler would share
 * their settings, and they could take all of a proxy's connections.
 */
static enum status aim(struct arena *arena, const struct fault_context *context,
                       struct storm_route route, struct storm_target *target,
                       struct storm_plan *plan, struct error *err)
{
    route.direct = !route.port.known;
    *target = storm_target_read(arena, context, route);
    plan->kind = STORM_WORK;
    plan->timeout_ms = TIMEOUT_MS;
    plan->retry_ms = RETRY_MS;
    return storm_aim(arena, target, plan, err);
}

static size_t count_clients(const struct stress *stress)
{
    size_t clients = 0;

    for (size_t i = 0; i < stress->work_count; i++)
        clients += stress->works[i].clients;
    return clients;
}

/* Without these, a stress could be neither observed nor undone. */
static enum status check_catalogs(int64_t deadline_ns, struct error *err)
{
    static const char sql[] = "SELECT pg_terminate_backend(0) FROM pg_stat_activity,"
                              " pg_prepared_xacts, pg_class, pg_namespace, pg_database LIMIT 0";
    OWNED_PG PGconn *connection = NULL;
    struct error why = {0};

    TRY(pg_url_connect(pg_url_inherited(), "ordeal-watch", deadline_ns, &connection, err));
    if (pg_query(connection, sql, deadline_ns, NULL, &why) == STATUS_DATABASE)
        return error_set(err, STATUS_UNSUPPORTED, "%s", why.message);
    return STATUS_OK;
}

enum status stress_supported(const struct fault_context *context, const struct fault_params *params,
                             struct storm_route route, stress_plan *plan, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct storm_plan storm = {0};
    struct storm_target target;

    TRY(needs_endpoint(context, err));
    struct stress stress = plan(arena, context, params);
    if (stress.unsupported != NULL) {
        error_set(err, STATUS_UNSUPPORTED, "%s", stress.unsupported);
        error_hint(err, "Choose another test, or mark the step as optional in your own scenario.");
        return STATUS_UNSUPPORTED;
    }
    storm.clients = count_clients(&stress);
    TRY(aim(arena, context, route, &target, &storm, err));
    if (target.pooled) {
        error_set(err, STATUS_UNSUPPORTED,
                  "port %d belongs to a pooler, which shares sessions between clients",
                  target.port);
        error_hint(err, "A stress workload changes the settings of its sessions. Connect it "
                        "directly to the server.");
        return STATUS_UNSUPPORTED;
    }
    if (pg_url_inherited() != NULL)
        TRY(check_catalogs(context->deadline_ns, err));
    TRY(storm_can_hold(&storm, err));
    TRY(burden_supported(context, BURDEN_NODE, err));
    return id_space_supported(context, &stress.uses, err);
}

/* --- the schema ------------------------------------------------------------------------------ */

enum status stress_execute(PGconn *connection, const char *sql, int64_t deadline_ns,
                           struct error *err)
{
    OWNED_PG_RESULT PGresult *result = NULL;

    return pg_query(connection, sql, deadline_ns, &result, err);
}

enum status stress_execute_each(PGconn *connection, const char *query, int64_t deadline_ns,
                                struct error *err)
{
    OWNED_PG_RESULT PGresult *statements = NULL;

    TRY(pg_query(connection, query, deadline_ns, &statements, err));
    for (int i = 0; i < PQntuples(statements); i++)
        TRY(stress_execute(connection, PQgetvalue(statements, i, 0), deadline_ns, err));
    return STATUS_OK;
}

/* A publication of all tables forbids updates of a table without a replica identity. */
static enum status identify_rows(PGconn *connection, int64_t deadline_ns, struct error *err)
{
    return stress_execute_each(
        connection,
        "SELECT format('ALTER TABLE %s REPLICA IDENTITY FULL', oid::regclass) FROM pg_class AS c"
        " WHERE relnamespace = current_schema()::regnamespace AND relkind = 'r'"
        " AND relreplident = 'd' AND EXISTS (SELECT FROM pg_publication WHERE puballtables)"
        " AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indisprimary)",
        deadline_ns, err);
}

void stress_replicate(PGconn *connection)
{
    if (pg_url_inherited() != NULL) /* the message would reach the application's subscribers */
        return;
    enum status ignored = stress_execute(connection, "SET synchronous_commit = on",
                                         deadline_in_ms(STANDBYS_MS), NULL);

    if (ignored == STATUS_OK)
        ignored = stress_execute(connection, "SELECT pg_logical_emit_message(true, 'ordeal', '')",
                                 deadline_in_ms(STANDBYS_MS), NULL);
    (void) ignored;
}

/* In one transaction: the leftovers of a run are found by the comment. */
static const char *create_schema(struct arena *arena, const char *schema)
{
    const struct pg_url *url = pg_url_inherited();
    const char *create =
        arena_printf(arena, "CREATE SCHEMA %s; GRANT USAGE ON SCHEMA %s TO PUBLIC", schema, schema);

    if (url == NULL)
        return create;
    return arena_printf(
        arena, "%s; GRANT CREATE ON SCHEMA %s TO SESSION_USER; COMMENT ON SCHEMA %s IS %s", create,
        schema, schema,
        quote_literal(arena, arena_printf(arena, POSTGRES_SCHEMA_MARK "%s stress", url->run)));
}

/* Every role may use the schema, for its pg_dump, but not the superuser's functions in it. */
static const char *guarded(struct arena *arena, const char *sql, const char *schema,
                           const char *grantee)
{
    if (strstr(sql, "SECURITY DEFINER") == NULL)
        return sql;
    return arena_printf(arena,
                        "%s; REVOKE ALL ON ALL FUNCTIONS IN SCHEMA %s FROM PUBLIC;"
                        "GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA %s TO %s",
                        sql, schema, schema, grantee);
}

/*
 * Statements one by one, as one may be that no transaction block takes. The workload's user may
 * make nothing here, not even a trigger: the superuser would run it.
 */
static enum status fill_schema(struct arena *arena, PGconn *connection, const char *schema,
                               const char *user, const struct stress *stress, int64_t deadline_ns,
                               struct error *err)
{
    const char *grantee = quote_identifier(arena, user);
    const char *const frame[] = {
        "SET synchronous_commit = local",
        pg_as_creator(arena, connection, create_schema(arena, schema), deadline_ns),
        arena_printf(arena, "SET search_path = %s, pg_temp", schema),
        arena_printf(arena,
                     "ALTER DEFAULT PRIVILEGES IN SCHEMA %s GRANT"
                     " SELECT, INSERT, UPDATE, DELETE ON TABLES TO %s",
                     schema, grantee),
        arena_printf(arena,
                     "ALTER DEFAULT PRIVILEGES IN SCHEMA %s GRANT SELECT ON TABLES TO PUBLIC;"
                     "ALTER DEFAULT PRIVILEGES IN SCHEMA %s GRANT SELECT ON SEQUENCES TO PUBLIC",
                     schema, schema),
    };
    enum status status = STATUS_OK;

    for (size_t i = 0; i < countof(frame) && status == STATUS_OK; i++)
        status = stress_execute(connection, frame[i], deadline_ns, err);
    KILL_POINT("inside-inject");
    for (size_t i = 0; stress->setup[i] != NULL && status == STATUS_OK; i++)
        status = stress_execute(connection, guarded(arena, stress->setup[i], schema, grantee),
                                deadline_ns, err);
    if (status == STATUS_OK)
        status = identify_rows(connection, deadline_ns, err);
    if (status != STATUS_OK)
        return error_context(err, "could not prepare schema %s", schema);
    stress_replicate(connection);
    return STATUS_OK;
}

static enum status make_schema(struct arena *arena, const struct fault_context *context,
                               const struct stress *stress, struct ids_left *ret_left,
                               struct error *err)
{
    const struct fault_database *database = context->database;
    struct server_watch watch = {.database = database, .name = database->workload.database};
    struct server_look look;
    OWNED_PG PGconn *connection = server_enter(&watch, context->deadline_ns, &look);

    if (connection == NULL)
        return before_change(
            context,
            error_set(err, STATUS_UNREACHABLE, "could not log in to a primary as %s%s%s",
                      pg_url_inherited() != NULL ? database->workload.user : "the superuser",
                      look.refusal[0] != '\0' ? ": " : "", look.refusal));
    TRY(before_change(
        context, id_space_read(connection, &stress->uses, context->deadline_ns, ret_left, err)));
    TRY(before_change(context, id_space_check(&stress->uses, ret_left, err)));
    /* by this name the undo finds it, too */
    TRY(stress_execute(connection,
                       arena_printf(arena, "SET application_name = 'ordeal %s'", context->uid),
                       context->deadline_ns, err));
    return fill_schema(arena, connection, stress_schema(arena, context), database->workload.user,
                       stress, context->deadline_ns, err);
}

/* --- the looks ------------------------------------------------------------------------------- */

struct job {
    const struct stress *stress;
    const struct storm_plan *plan;
    const struct fault_database *database;
    const char *enter; /* what the superuser's session says first */
    bool standby;      /* the session samples a standby */
    int64_t due_ns;    /* inject() returns then at the latest, and the fault's time begins */
    struct ids_left ids_at_start;
    _Atomic int64_t *numbers;
};

struct stress_figure stress_figure(const int64_t *numbers, size_t column)
{
    struct stress_figure figure;

    memcpy(&figure, &numbers[STRESS_FIGURES + STRESS_FIGURE_CELLS * column], sizeof figure);
    return figure;
}

bool stress_drop_unknown(json_t *json, const char *key, const int64_t *numbers, size_t column)
{
    return pg_url_inherited() != NULL && stress_figure(numbers, column).looks == 0 &&
           json_object_del(json, key) == 0;
}

double stress_rate(const int64_t *numbers, size_t column)
{
    int64_t ms = numbers[STRESS_ELAPSED_MS];

    return (double) stress_figure(numbers, column).grown * 1000 / (double) (ms > 0 ? ms : 1);
}

double stress_mean(const int64_t *numbers, size_t column)
{
    struct stress_figure figure = stress_figure(numbers, column);

    return figure.looks > 0 ? (double) figure.sum / (double) figure.looks : 0;
}

double stress_worked(const int64_t *numbers, size_t work)
{
    int64_t ms = numbers[STRESS_ELAPSED_MS];

    return (double) numbers[STRESS_WORKED + work] * 1000 / (double) (ms > 0 ? ms : 1);
}

/* What the server said to the statements that failed; "" if none did. */
static const char *server_errors(struct arena *arena, const int64_t *numbers)
{
    const char *work = burden_text(arena, &numbers[STRESS_WORK_ERRORS]);
    const char *watch = burden_text(arena, &numbers[STRESS_WATCH_ERROR]);

    return arena_printf(arena, "%s%s%s", work, work[0] != '\0' && watch[0] != '\0' ? "; " : "",
                        watch);
}

json_t *stress_json(const int64_t *numbers)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *messages = server_errors(arena, numbers);

    return json_pack("{s:I, s:I, s:I, s:I, s:o, s:s*}", "open", (json_int_t) numbers[STRESS_OPEN],
                     "lost", (json_int_t) numbers[STRESS_LOST], "failed",
                     (json_int_t) numbers[STRESS_FAILED], "spoiled",
                     (json_int_t) numbers[STRESS_SPOILED], "errors",
                     storm_errors_json(&numbers[STRESS_FIRST_ERROR]), "messages",
                     messages[0] != '\0' ? messages : NULL);
}

/* The first one stays: after a failed fill, every look fails too. */
static bool succeeded(const struct job *job, enum status status, const struct error *error)
{
    if (status != STATUS_OK && atomic_load(&job->numbers[STRESS_WATCH_ERROR]) == 0)
        burden_put_text(&job->numbers[STRESS_WATCH_ERROR], error->message);
    return status == STATUS_OK;
}

/* What grew between the last look of a connection and the first of the next is not known. */
static void note_figure(_Atomic int64_t *cells, int64_t now, bool first, int64_t elapsed_ms)
{
#define CELL(member) (&cells[offsetof(struct stress_figure, member) / sizeof(int64_t)])
    int64_t last = atomic_load(CELL(last));

    if (!first && now > last) {
        if (atomic_load(CELL(grown)) == 0)
            atomic_store(CELL(grew_ms), elapsed_ms);
        atomic_fetch_add(CELL(grown), now - last);
    }
    atomic_store(CELL(last), now);
    if (now > atomic_load(CELL(most)))
        atomic_store(CELL(most), now);
    atomic_fetch_add(CELL(sum), now);
    atomic_fetch_add(CELL(looks), 1);
#undef CELL
}

static int64_t sample_deadline(void)
{
    /* an abandoned session would keep its slot, beyond the connections that the fault may use */
    return pg_url_inherited() != NULL ? INT64_MAX : deadline_in_ms(SAMPLE_MS);
}

/* The server does not tell who has used its IDs, so those of the application count too. */
static bool sample_ids(const struct job *job, PGconn *connection, int64_t *due_ns)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct id_use *uses = &job->stress->uses;
    struct ids_left left = {0};
    struct error error = {0};

    if (job->standby || !deadline_passed(*due_ns) || atomic_load(&job->numbers[STRESS_SPENT]) != 0)
        return true;
    if (!succeeded(job, id_space_read(connection, uses, sample_deadline(), &left, &error), &error))
        return false;
    const char *spent = id_space_spent(arena, uses, &job->ids_at_start, &left);
    if (spent != NULL)
        burden_put_text(&job->numbers[STRESS_SPENT], spent);
    *due_ns = deadline_in_ms(IDS_EVERY_MS);
    return true;
}

static bool sample_once(const struct job *job, PGconn *connection, bool first)
{
    const struct stress *stress = job->stress;
    const char *sql = job->standby ? stress->standby_sql : stress->sample_sql;
    size_t count = job->standby ? stress->standby_figure_count : stress->figure_count;
    _Atomic int64_t *cells = &job->numbers[STRESS_FIGURES];
    OWNED_PG_RESULT PGresult *result = NULL;
    struct error error = {0};

    if (!succeeded(job, pg_query(connection, sql, sample_deadline(), &result, &error), &error) ||
        PQntuples(result) != 1)
        return false;
    int64_t elapsed_ms = atomic_load(&job->numbers[STRESS_ELAPSED_MS]);
    if (job->standby)
        cells += STRESS_FIGURE_CELLS * stress->figure_count;
    for (int i = 0; i < (int) count; i++)
        if (!PQgetisnull(result, 0, i))
            note_figure(&cells[STRESS_FIGURE_CELLS * i],
                        strtoll(PQgetvalue(result, 0, i), NULL, 10), first, elapsed_ms);
    return true;
}

/* NULL when nobody lets the superuser in. */
static PGconn *enter(const struct job *job)
{
    struct server_watch admin = {.database = job->database,
                                 .name = job->database->workload.database,
                                 .standby = job->standby};
    struct server_look look;
    struct error error = {0};
    PGconn *connection = server_enter(&admin, deadline_in_ms(SAMPLE_MS), &look);
    enum status status =
        connection != NULL
            ? stress_execute(connection, job->enter, deadline_in_ms(SAMPLE_MS), &error)
            : error_set(&error, STATUS_UNREACHABLE, "%s", look.refusal);

    if (status == STATUS_OK && !job->standby)
        atomic_store(&job->numbers[STRESS_PRIMARY], (int64_t) look.host);
    if (succeeded(job, status, &error))
        return connection;
    PQfinish(connection);
    return NULL;
}

/* Once, and on one server: a table that is half full is none. */
static bool fill(const struct job *job, PGconn *connection)
{
    enum status status = connection != NULL ? STATUS_OK : STATUS_UNREACHABLE;
    struct error error = {0};

    for (const char *const *text = job->stress->fill; status == STATUS_OK && *text != NULL; text++)
        status = stress_execute(connection, *text, INT64_MAX, &error);
    if (status == STATUS_OK)
        status = identify_rows(connection, INT64_MAX, &error);
    return succeeded(job, status, &error);
}

/* `since_ns` is the last time at which that was not so. */
static void note_desertion(const struct job *job, bool looked, int64_t *since_ns)
{
    int64_t now_ns = clock_boot_ns();

    if (!looked || atomic_load(&job->numbers[STRESS_OPEN]) > 0 ||
        atomic_load(&job->numbers[STRESS_MOST_OPEN]) == 0)
        *since_ns = now_ns;
    atomic_store(&job->numbers[STRESS_DESERTED_MS], (now_ns - *since_ns) / NS_PER_MS);
}

[[noreturn]] static int watch(void *argument)
{
    const struct job *job = argument;
    PGconn *connection = enter(job);
    int64_t served_ns = clock_boot_ns(), ids_due_ns = served_ns;
    bool first = true;

    signal(SIGPIPE, SIG_IGN);
    title_set("ordeal stress, watching");
    if (!job->standby)
        atomic_store(&job->numbers[STRESS_FILLED],
                     job->stress->fill == NULL || fill(job, connection) ? 1 : -1);
    for (;;) {
        int64_t next_ns =
            deadline_in_ms(job->stress->sample_ms > 0 ? job->stress->sample_ms : SAMPLE_EVERY_MS);
        if (connection == NULL) {
            connection = enter(job);
            first = true;
        }
        if (connection != NULL &&
            !(sample_ids(job, connection, &ids_due_ns) && sample_once(job, connection, first))) {
            PQfinish(connection);
            connection = NULL;
        }
        if (!job->standby)
            note_desertion(job, connection != NULL && !first, &served_ns);
        first = false;
        sleep_until(next_ns + (connection == NULL ? job->stress->back_off_ms * NS_PER_MS : 0));
    }
}

/* --- the work -------------------------------------------------------------------------------- */

static void publish_messages(const struct job *job, const struct storm_counts *counts)
{
    OWNED_BUFFER struct buffer text = BUFFER(BURDEN_TEXT_NUMBERS * sizeof(int64_t));

    for (size_t i = 0; i < STORM_ERRORS; i++) {
        const char *message = counts->errors[i].text;
        if (strstr(buffer_text(&text), message) == NULL)
            buffer_printf(&text, "%s%s", text.length > 0 ? "; " : "", message);
    }
    burden_put_text(&job->numbers[STRESS_WORK_ERRORS], buffer_text(&text));
}

static void publish_counts(const struct job *job, const struct storm *storm, int64_t begun_ns)
{
    const struct storm_counts *counts = storm_counts(storm);

    atomic_store(&job->numbers[STRESS_OPEN], (int64_t) counts->open);
    if ((int64_t) counts->open > atomic_load(&job->numbers[STRESS_MOST_OPEN]))
        atomic_store(&job->numbers[STRESS_MOST_OPEN], (int64_t) counts->open);
    atomic_store(&job->numbers[STRESS_WANTED], (int64_t) job->plan->clients);
    atomic_store(&job->numbers[STRESS_LOST], counts->lost);
    atomic_store(&job->numbers[STRESS_FAILED], counts->failed);
    atomic_store(&job->numbers[STRESS_SPOILED], counts->spoiled);
    atomic_store(&job->numbers[STRESS_P50_US],
                 (int64_t) histogram_percentile(&counts->answers, 50));
    atomic_store(&job->numbers[STRESS_P99_US],
                 (int64_t) histogram_percentile(&counts->answers, 99));
    for (size_t i = 0; i < job->stress->work_count; i++)
        atomic_store(&job->numbers[STRESS_WORKED + i], storm_worked(storm, i));
    publish_messages(job, counts);
    storm_publish_errors(counts, &job->numbers[STRESS_FIRST_ERROR]);
    atomic_store(&job->numbers[STRESS_ELAPSED_MS], (clock_boot_ns() - begun_ns) / NS_PER_MS);
}

enum { TREND_MARKS = STRESS_TREND_MS / PUBLISH_MS + 1 };

struct trend {
    struct trend_mark {
        int64_t ms, worked;
    } marks[TREND_MARKS]; /* a ring, from the first text that was done */
    size_t count;
    int64_t early;
};

static void publish_trend(_Atomic int64_t *numbers, struct trend *trend)
{
    const struct trend_mark now = {atomic_load(&numbers[STRESS_ELAPSED_MS]),
                                   atomic_load(&numbers[STRESS_WORKED])};

    if (now.worked == 0)
        return;
    trend->marks[trend->count++ % TREND_MARKS] = now;
    const struct trend_mark *then = &trend->marks[trend->count % TREND_MARKS];
    if (trend->count < TREND_MARKS)
        return;
    int64_t rate = (now.worked - then->worked) * 60000 / MAX(now.ms - then->ms, 1);
    if (trend->count == TREND_MARKS)
        trend->early = rate;
    if (trend->count < 2 * TREND_MARKS)
        return;
    atomic_store(&numbers[STRESS_LATE], rate);
    atomic_store(&numbers[STRESS_EARLY], trend->early);
}

static int work(void *argument, struct burden_board *board)
{
    struct job job = *(const struct job *) argument;
    struct storm *storm = NULL;
    struct trend trend = {0};
    struct process child;

    signal(SIGPIPE, SIG_IGN);
    job.numbers = board->numbers;
    struct job beside = job;
    beside.standby = true;
    if (process_fork(watch, &job, &child, NULL) != STATUS_OK ||
        (job.stress->standby_sql != NULL && pg_url_inherited() == NULL &&
         process_fork(watch, &beside, &child, NULL) != STATUS_OK))
        return 1;
    while (atomic_load(&job.numbers[STRESS_FILLED]) != 1)
        sleep_ms(PUBLISH_MS / 10);
    if (deadline_passed(job.due_ns))
        atomic_store(&job.numbers[STRESS_LATE_MS], (clock_boot_ns() - job.due_ns) / NS_PER_MS);
    sleep_ms(job.stress->delay_ms);
    int64_t begun_ns = clock_boot_ns();
    if (storm_new(job.plan, &storm, NULL) != STATUS_OK)
        return 1;
    for (int64_t followed = 0;;) {
        int64_t primary = atomic_load(&job.numbers[STRESS_PRIMARY]);

        if (primary != followed && !job.plan->routed)
            storm_move(storm, (size_t) primary);
        followed = primary;
        if (atomic_load(&job.numbers[STRESS_SPENT]) != 0)
            storm_resize(storm, 0);
        storm_turn(storm, deadline_in_ms(PUBLISH_MS));
        publish_counts(&job, storm, begun_ns);
        publish_trend(job.numbers, &trend);
    }
}

/* Tables that take longer are filled while the fault holds, and it is partial until then. */
static enum status wait_filled(const struct fault_context *context, const struct burden *burden,
                               int64_t until_ns, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t numbers[BURDEN_NUMBERS] = {0};
    int64_t report_ns = deadline_in_ms(SAMPLE_MS);

    do {
        TRY(burden_read_board(burden, numbers, err));
        if (context->advanced != NULL && deadline_passed(report_ns)) {
            TRY(context->advanced(context->advanced_argument, err));
            report_ns = deadline_in_ms(SAMPLE_MS);
        }
    } while (numbers[STRESS_FILLED] == 0 && wait_more(until_ns, PUBLISH_MS / 10));
    if (numbers[STRESS_FILLED] < 0)
        return error_set(err, STATUS_FAILED, "could not fill the workload's tables: %s",
                         server_errors(arena, numbers));
    return STATUS_OK;
}

void stress_forecast_fill(int64_t bytes, struct forecast *forecast)
{
    enum { MIB_PER_SECOND = 20 }; /* of one session on a slow server */
    long long mib = bytes >> 20, seconds = mib / MIB_PER_SECOND;

    forecast->preparation_ms = 1000 * MIN(seconds, FILL_MAX_S);
    if (seconds > 0)
        forecast_add(forecast,
                     "before it takes effect, the server writes %lld MiB, in up to %lld s", mib,
                     seconds);
}

enum status stress_inject(const struct fault_context *context, const struct undo_record *record,
                          struct storm_route route, stress_plan *plan, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct burden *burden = &record->burden;
    struct storm_target target;

    TRY(needs_endpoint(context, err));
    const char *schema = stress_schema(arena, context);
    struct stress stress = plan(arena, context, context->params);
    struct storm_plan storm = {
        .works = stress.works,
        .clients = count_clients(&stress),
        .sql = arena_printf(arena, "SET search_path = %s, pg_catalog; %s", schema, stress.session)};
    struct job job = {
        .stress = &stress,
        .plan = &storm,
        .database = context->database,
        .due_ns = context->deadline_ns - FILL_MARGIN_MS * NS_PER_MS,
        .enter = arena_printf(arena,
                              "%sSET search_path = %s, pg_temp; SET synchronous_commit = local;"
                              " SET application_name = 'ordeal %s'",
                              storm_if_we_die(arena, context->database->version, "SET ", "; "),
                              schema, context->uid)};
    TRY(before_change(context, aim(arena, context, route, &target, &storm, err)));
    storm.retry_ms += stress.back_off_ms;
    TRY(make_schema(arena, context, &stress, &job.ids_at_start, err));
    TRY(burden_start(burden, stress.title, work, &job, context->deadline_ns, err));
    return wait_filled(context, burden, job.due_ns, err);
}

/* --- observe --------------------------------------------------------------------------------- */

/*
 * Class 42, such as a missing table, counts if no statement has succeeded. 54000 always counts,
 * since the server answers so before a wraparound. One that runs out of memory or time has done its
 * work.
 */
static const char *refusal_of(struct arena *arena, const int64_t *numbers)
{
    OWNED_JSON json_t *errors = storm_errors_json(&numbers[STRESS_FIRST_ERROR]);
    const char *sqlstate;
    const json_t *count;

    json_object_foreach(errors, sqlstate, count)
    {
        if ((strncmp(sqlstate, "42", 2) == 0 && numbers[STRESS_WORKED] == 0) ||
            strcmp(sqlstate, "54000") == 0)
            return arena_strdup(arena, sqlstate);
    }
    return NULL;
}

/* Whatever the server's figures are then, they are those of a smaller stress. NULL: it is whole. */
static const char *shortfall(struct arena *arena, const int64_t *numbers)
{
    if (numbers[STRESS_FILLED] != 1)
        return numbers[STRESS_FILLED] == 0
                   ? "the workload's tables are still being filled; increase `for`"
                   : "could not prepare the workload";
    if (numbers[STRESS_SPENT] != 0)
        return arena_printf(
            arena, "the workload stopped before it had used %s that were left; decrease `for`",
            burden_text(arena, &numbers[STRESS_SPENT]));
    if (numbers[STRESS_LATE_MS] > numbers[STRESS_ELAPSED_MS])
        return arena_printf(arena,
                            "filling the workload's tables took %.0f s, which is most of the "
                            "duration; increase `for`",
                            (double) numbers[STRESS_LATE_MS] / 1000);
    if (numbers[STRESS_FAILED] > 0 && 10 * numbers[STRESS_MOST_OPEN] < 9 * numbers[STRESS_WANTED])
        return arena_printf(arena, "the server accepted only %lld of the workload's %lld sessions",
                            (long long) numbers[STRESS_MOST_OPEN],
                            (long long) numbers[STRESS_WANTED]);
    const char *refusal = refusal_of(arena, numbers);
    if (refusal != NULL)
        return arena_printf(arena, "the server rejects the workload's statements with %s", refusal);
    if (numbers[STRESS_DESERTED_MS] >= DESERTED_MS)
        return arena_printf(arena, "the workload has had no session on the primary for %.0f s",
                            (double) numbers[STRESS_DESERTED_MS] / 1000);
    return NULL;
}

enum status stress_observe(const struct fault_params *params, const struct undo_record *record,
                           stress_describe *describe, struct observation *ret_observation,
                           struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    int64_t numbers[BURDEN_NUMBERS] = {0};

    TRY(storm_read_board(record, numbers, ret_observation, err));
    if (ret_observation->effect == EFFECT_ABSENT)
        return STATUS_OK;
    const char *lacking = shortfall(arena, numbers);
    if (lacking != NULL)
        observation_set(ret_observation, EFFECT_PARTIAL, stress_json(numbers), "%s", lacking);
    else
        describe(params, numbers, stress_json(numbers), ret_observation);
    const char *errors = server_errors(arena, numbers);
    if (ret_observation->effect != EFFECT_ACTIVE && errors[0] != '\0')
        observation_set(ret_observation, ret_observation->effect, ret_observation->numbers,
                        "%s: %s", arena_strdup(arena, ret_observation->text), errors);
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
/* Methods sample.start, .keep, .stop and .memory of the agent (lib/protocol/load.def). */
#include "agents/sampler/sampler.h"

#include "agents/core/step_times.h"
#include "agents/host/host_health.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/pg/pg_memory.h"

enum { PERIOD_MIN_MS = 10, PERIOD_MAX_MS = 60000, SURVEY_MS = 60000 };

/* A node is sampled once, and an agent is one process. */
static struct sampler *current;
static bool in_session;   /* the agent will tell us when it ends */
static int64_t logins_ms; /* as the sampler was last told */
static bool has_nvme;     /* when it was last started */

static void on_end(void)
{
    current = NULL;
}

static void on_session_end(void *)
{
    in_session = false;
    if (current != NULL)
        sampler_kill(current);
    current = NULL;
}

static json_t *files_of(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct sampler_order order = {
        .session = session, .logins_ms = logins_ms, .nvme = has_nvme};
    json_t *files = json_array();

    for (int i = 0; i < SAMPLER_STREAMS; i++) {
        const char *name = sampler_file(arena, &order, (enum sampler_stream) i);

        if (name != NULL)
            json_array_append_new(files, json_string(name));
    }
    return files;
}

static enum status read_period(const char *name, struct opt_int given, int64_t fallback,
                               int64_t *ret_ms, struct error *err)
{
    int64_t ms = given.known ? given.value : fallback;

    if (ms < PERIOD_MIN_MS || ms > PERIOD_MAX_MS)
        return error_set(err, STATUS_INVALID, "%s: %lld is not between %d and %d", name,
                         (long long) ms, PERIOD_MIN_MS, PERIOD_MAX_MS);
    *ret_ms = ms;
    return STATUS_OK;
}

static enum status read_order(const struct method_call *call, struct sampler_order *order,
                              struct error *err)
{
    const struct sample_start_request *request = call->request;

    order->processes =
        request->processes || !values_has((struct values){call->params}, "processes");
    TRY(read_period("period_ms", request->period_ms, SAMPLER_PERIOD_MS, &order->period_ms, err));
    TRY(read_period("views_ms", request->views_ms, SAMPLER_VIEWS_MS, &order->views_ms, err));
    TRY(read_period("memory_ms", request->memory_ms, SAMPLER_MEMORY_MS, &order->memory_ms, err));
    if (request->logins_ms.value == 0 || call->session->url != NULL)
        return STATUS_OK;
    if (!call->session->has_database || call->session->endpoint_count == 0)
        return error_set(err, STATUS_INVALID, "logins_ms: there is no server to log in to");
    return read_period("logins_ms", request->logins_ms, 0, &order->logins_ms, err);
}

/* Told again, as after a connection that was lost, it only answers. */
static enum status start(const struct method_call *call, json_t **ret_result, struct error *err)
{
    struct sampler_order order = {.session = call->session};
    bool already = current != NULL;

    TRY(read_order(call, &order, err));
    if (already && sampler_stopping(current))
        return error_set(err, STATUS_CONFLICT, "the sampler on %s is shutting down",
                         call->session->node);
    if (!already) {
        step_times()->count = 0;
        order.nvme = has_nvme =
            call->session->url == NULL && host_health_applies("", call->session);
        TRY(sampler_start(call->agent, &order, on_end, &current, err));
        logins_ms = order.logins_ms;
    }
    if (!in_session)
        agent_on_session_end(call->agent, on_session_end, NULL);
    in_session = true;
    *ret_result = json_pack("{s:o, s:b}", "files", files_of(call->session), "already", already);
    return STATUS_OK;
}

static enum status keep(const struct method_call *call, json_t **, struct error *)
{
    const struct sample_keep_request *request = call->request;
    size_t count = MIN(request->times.count, (size_t) STEP_TIMES_MAX);
    int64_t now_ms = clock_wall_ns() / NS_PER_MS;

    for (size_t i = 0; i < count; i++)
        step_times()->wall_ms[i] = now_ms - request->times.items[i].ago_ms;
    step_times()->count = count;
    return STATUS_OK;
}

/* Asked again until it says that nothing runs any more: the files are whole then. */
static enum status stop(const struct method_call *call, json_t **ret_result, struct error *)
{
    if (current != NULL)
        sampler_stop(current);
    *ret_result =
        json_pack("{s:b, s:o}", "running", current != NULL, "files", files_of(call->session));
    return STATUS_OK;
}

static json_t *sum_json(const struct pg_memory_sum *sum)
{
    const struct pg_memory *memory = &sum->memory;

    return json_pack(
        "{s:I, s:I, s:I, s:I, s:I, s:I, s:I}", "processes", (json_int_t) sum->processes, "read",
        (json_int_t) sum->read, "own_kib", (json_int_t) memory->own_kib, "swapped_kib",
        (json_int_t) memory->swapped_kib, "shared_kib", (json_int_t) memory->shared_kib, "file_kib",
        (json_int_t) memory->file_kib, "page_tables_kib", (json_int_t) memory->page_tables_kib);
}

/* All of it at once, whatever that takes; a job, so that nobody else waits. */
static enum status survey(const struct method_call *call, json_t **ret_result, struct error *err)
{
    struct pg_memory_sum sums[PG_CLASSES];

    if (!call->session->is_database)
        return error_set(err, STATUS_INVALID, "%s is not a database node", call->session->node);
    TRY(pg_memory_survey(call->session->database.data, sums, err));
    json_t *classes = json_object();
    for (int i = 0; i < PG_CLASSES; i++)
        if (sums[i].processes > 0)
            json_object_set_new(classes, pg_class_name((enum pg_class) i), sum_json(&sums[i]));
    *ret_result = json_pack("{s:I, s:I, s:o}", "at_ns", (json_int_t) clock_boot_ns(), "cpu_us",
                            (json_int_t) (clock_process_cpu_ns() / 1000), "classes", classes);
    return STATUS_OK;
}

extern const struct method sample_methods[];
const struct method sample_methods[] = {
    {.name = "sample.start", .call = start},
    {.name = "sample.keep", .call = keep},
    {.name = "sample.stop", .call = stop},
    {.name = "sample.memory", .timeout_ms = SURVEY_MS, .call = survey},
    {0},
};

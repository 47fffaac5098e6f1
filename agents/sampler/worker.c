/* SPDX-License-Identifier: MIT */
#include "agents/sampler/worker.h"

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/eventfd.h>
#include <sys/mman.h>
#include <unistd.h>

#include "agents/load/descriptors.h"
#include "agents/sampler/logins.h"
#include "agents/sampler/memory.h"
#include "agents/sampler/nvme_health.h"
#include "agents/sampler/processes.h"
#include "agents/sampler/stream.h"
#include "agents/sampler/views.h"
#include "agents/sampler/volumes.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"

enum {
    LINE_SIZE = 256 * 1024,
    WRITER_STACK_SIZE = 256 * 1024,
    MEMORY_STACK_SIZE = 128 * 1024,
    LOGINS_STACK_SIZE = 512 * 1024,
    VOLUMES_STACK_SIZE = 64 * 1024,
    VOLUMES_MS = 1000,
    WRITE_MS = 200, /* so much of the samples is lost at most when we are killed */
    JOIN_MS = 500
};

struct worker {
    const struct sampler_order *order;
    struct arena *arena;
    struct kernel kernel;
    struct processes processes;
    struct ticker search_ticker;
    bool has_database, has_processes;
    struct stream streams[SAMPLER_STREAMS]; /* those that there are: has_stream() */
    struct views views;
    struct roster roster;
    struct memory memory;
    struct ticker memory_ticker;
    struct volumes volumes;
    struct ticker volumes_ticker;
    struct nvme_health nvme;
    struct door {
        struct logins logins;
        struct ticker ticker;
    } doors[SAMPLER_STREAMS]; /* of those that is_door() */
    struct line line;
    pthread_t writer;
    atomic_bool ending;
};

static const char *const stream_names[] = {
    [SAMPLER_KERNEL] = "kernel", [SAMPLER_POSTGRES] = "postgres",
    [SAMPLER_MEMORY] = "memory", [SAMPLER_VOLUMES] = "volumes",
    [SAMPLER_LOGINS] = "logins", [SAMPLER_REPLICATION] = "replication",
    [SAMPLER_NVME] = "nvme"};

static bool has_stream(const struct sampler_order *order, enum sampler_stream stream)
{
    if (order->session->url != NULL)
        return stream == SAMPLER_POSTGRES;
    switch (stream) {
    case SAMPLER_POSTGRES:
    case SAMPLER_MEMORY:
        return order->session->is_database;
    case SAMPLER_VOLUMES:
        return order->session->is_database && json_object_size(order->session->volumes) > 0;
    case SAMPLER_LOGINS:
        return order->logins_ms > 0;
    case SAMPLER_REPLICATION:
        return order->logins_ms > 0 && order->session->database.replication != NULL;
    case SAMPLER_NVME:
        return order->nvme;
    case SAMPLER_KERNEL:
    case SAMPLER_STREAMS:
    default:
        return stream == SAMPLER_KERNEL;
    }
}

/* Is there somebody who logs in, and whose logins this stream has? */
static bool is_door(const struct sampler_order *order, int stream)
{
    return (stream == SAMPLER_LOGINS || stream == SAMPLER_REPLICATION) &&
           has_stream(order, (enum sampler_stream) stream);
}

const char *sampler_file(struct arena *arena, const struct sampler_order *order,
                         enum sampler_stream stream)
{
    if (!has_stream(order, stream))
        return NULL;
    return arena_printf(arena, "%s-%s.ndjson", order->session->node, stream_names[stream]);
}

/* --- the writer ------------------------------------------------------------------------------- */

static void *write_streams(void *argument)
{
    struct worker *worker = argument;
    const struct stream *views = worker->views.stream;
    const struct stream *nvme = &worker->streams[SAMPLER_NVME];
    int64_t synced_ns = 0, nvme_synced_ns = 0;

    while (!atomic_load(&worker->ending)) {
        sleep_ms(WRITE_MS);
        if (worker->order->nvme)
            nvme_health_collect(&worker->nvme);
        for (int i = 0; i < SAMPLER_STREAMS; i++)
            if (has_stream(worker->order, (enum sampler_stream) i))
                stream_write(&worker->streams[i]);
        /* The conditions at a power loss come from the last of these samples. */
        if (views->stored_ns != synced_ns && fdatasync(views->fd) == 0)
            synced_ns = views->stored_ns;
        if (worker->order->nvme && nvme->stored_ns != nvme_synced_ns && fdatasync(nvme->fd) == 0)
            nvme_synced_ns = nvme->stored_ns;
    }
    return NULL;
}

static enum status start_writer(struct worker *worker, struct error *err)
{
    pthread_attr_t attributes;

    pthread_attr_init(&attributes);
    pthread_attr_setstacksize(&attributes, WRITER_STACK_SIZE);
    errno = pthread_create(&worker->writer, &attributes, write_streams, worker);
    pthread_attr_destroy(&attributes);
    return errno == 0 ? STATUS_OK
                      : error_system(err, "could not start the thread that writes samples");
}

/* --- opening ---------------------------------------------------------------------------------- */

static enum status open_stream(struct worker *worker, enum sampler_stream which, int64_t period_ms,
                               struct error *err)
{
    static const size_t half_sizes[] = {
        [SAMPLER_KERNEL] = 512 * 1024, [SAMPLER_POSTGRES] = 256 * 1024,
        [SAMPLER_MEMORY] = 32 * 1024,  [SAMPLER_VOLUMES] = 8 * 1024,
        [SAMPLER_LOGINS] = 8 * 1024,   [SAMPLER_REPLICATION] = 8 * 1024,
        [SAMPLER_NVME] = 16 * 1024};
    const struct session *session = worker->order->session;
    char boot_id[BOOT_ID_SIZE];

    TRY(clock_boot_id(boot_id, err));
    const char *path = arena_printf(worker->arena, "%s/%s", session->spool,
                                    sampler_file(worker->arena, worker->order, which));
    const char *intro = arena_printf(
        worker->arena,
        "\"samples\":1,\"stream\":\"%s\",\"node\":\"%s\",\"run\":\"%s\",\"boot_id\":\"%s\","
        "\"period_ms\":%lld,\"page_bytes\":%ld,\"cgroup_version\":%d,\"boot_wall_ms\":%lld",
        stream_names[which], session->node, session->run, boot_id, (long long) period_ms,
        sysconf(_SC_PAGESIZE), (int) cgroup_version(),
        (long long) ((clock_wall_ns() - clock_boot_ns()) / NS_PER_MS));
    return stream_open(path, intro, period_ms, half_sizes[which], &worker->streams[which], err);
}

static enum status open_streams(struct worker *worker, struct error *err)
{
    const int64_t periods_ms[] = {[SAMPLER_KERNEL] = worker->order->period_ms,
                                  [SAMPLER_POSTGRES] = worker->order->views_ms,
                                  [SAMPLER_MEMORY] = worker->order->memory_ms,
                                  [SAMPLER_VOLUMES] = VOLUMES_MS,
                                  [SAMPLER_LOGINS] = LOGINS_PATIENCE_MS,
                                  [SAMPLER_REPLICATION] = LOGINS_PATIENCE_MS,
                                  [SAMPLER_NVME] = NVME_HEALTH_MS};
    for (int i = 0; i < SAMPLER_STREAMS; i++)
        if (has_stream(worker->order, (enum sampler_stream) i))
            TRY(open_stream(worker, (enum sampler_stream) i, periods_ms[i], err));
    return STATUS_OK;
}

/* The threads that look at PostgreSQL, which begin later. */
static void open_database(struct worker *worker)
{
    const struct sampler_order *order = worker->order;

    if (worker->has_processes)
        processes_open(&worker->processes, worker->arena, order->session->database.data);
    worker->search_ticker = (struct ticker){.stop = order->control,
                                            .period_ms = order->period_ms,
                                            .stack_bytes = MEMORY_STACK_SIZE,
                                            .tick = processes_search,
                                            .argument = &worker->processes};
    roster_open(&worker->roster, worker->arena);
    memory_open(&worker->memory, worker->arena, &worker->streams[SAMPLER_MEMORY], &worker->roster,
                order->backend, order->memory_ms);
    worker->memory_ticker = (struct ticker){.stop = order->control,
                                            .period_ms = order->memory_ms,
                                            .stack_bytes = MEMORY_STACK_SIZE,
                                            .tick = memory_sample,
                                            .argument = &worker->memory};
}

static void open_volumes(struct worker *worker)
{
    const struct sampler_order *order = worker->order;

    volumes_open(&worker->volumes, worker->arena, order->session,
                 &worker->streams[SAMPLER_VOLUMES]);
    worker->volumes_ticker = (struct ticker){.stop = order->control,
                                             .period_ms = VOLUMES_MS,
                                             .stack_bytes = VOLUMES_STACK_SIZE,
                                             .tick = volumes_sample,
                                             .argument = &worker->volumes};
}

static void open_door(struct worker *worker, int stream)
{
    const struct sampler_order *order = worker->order;
    struct door *door = &worker->doors[stream];

    logins_open(&door->logins, worker->arena, order->session, stream == SAMPLER_REPLICATION,
                &worker->streams[stream]);
    door->ticker = (struct ticker){.stop = order->control,
                                   .period_ms = order->logins_ms,
                                   .stack_bytes = LOGINS_STACK_SIZE,
                                   .tick = logins_sample,
                                   .argument = &door->logins};
}

static enum status open_all(struct worker *worker, struct error *err)
{
    const struct session *session = worker->order->session;

    worker->has_database = session->is_database;
    worker->has_processes = session->is_database && worker->order->processes;
    TRY(open_streams(worker, err));
    if (worker->order->nvme)
        TRY(nvme_health_start(&worker->nvme, worker->arena, session, &worker->streams[SAMPLER_NVME],
                              err));
    worker->line = (struct line){.data = arena_alloc(worker->arena, LINE_SIZE), .size = LINE_SIZE};
    kernel_open(&worker->kernel, worker->arena);
    if (session->is_database && session->database.cgroup != NULL) {
        worker->kernel.group_given = true;
        kernel_follow_group(&worker->kernel, session->database.cgroup);
    }
    if (worker->has_database)
        open_database(worker);
    if (has_stream(worker->order, SAMPLER_VOLUMES))
        open_volumes(worker);
    for (int i = 0; i < SAMPLER_STREAMS; i++)
        if (is_door(worker->order, i))
            open_door(worker, i);
    return STATUS_OK;
}

/* --- the kernel's thread ---------------------------------------------------------------------- */

static void sample(struct worker *worker)
{
    int64_t now = clock_boot_ns();
    struct line *line = &worker->line;

    stream_begin(line, now);
    kernel_sample(&worker->kernel, line);
    if (worker->has_processes) {
        processes_sample(&worker->processes, &worker->kernel, line);
        processes_list(&worker->processes, &worker->roster);
    }
    line_pair(line, "took_us", (clock_boot_ns() - now) / 1000);
    stream_put(&worker->streams[SAMPLER_KERNEL], now, true, line);
}

/* Samples that were missed are not made up: the gap says so. */
static void run(struct worker *worker)
{
    struct pollfd control = {.fd = worker->order->control, .events = POLLIN};
    int64_t due_ns = clock_boot_ns();

    while (poll(&control, 1, deadline_left_ms(due_ns)) <= 0) {
        if (!deadline_passed(due_ns))
            continue;
        sample(worker);
        while (deadline_passed(due_ns))
            due_ns += worker->order->period_ms * NS_PER_MS;
    }
}

/* The kernel's samples bear what the other threads did not: together it is all that we took. */
static void settle_cost(struct worker *worker)
{
    struct stream *streams = worker->streams;

    if (worker->has_database) {
        streams[SAMPLER_POSTGRES].cpu_ns = worker->views.ticker.cpu_ns;
        streams[SAMPLER_POSTGRES].server_cpu_ns =
            worker->views.past_server_ns + worker->views.server_ns;
        streams[SAMPLER_MEMORY].cpu_ns = worker->memory_ticker.cpu_ns;
    }
    if (has_stream(worker->order, SAMPLER_VOLUMES))
        streams[SAMPLER_VOLUMES].cpu_ns = worker->volumes_ticker.cpu_ns;
    for (int i = 0; i < SAMPLER_STREAMS; i++)
        if (is_door(worker->order, i))
            streams[i].cpu_ns = worker->doors[i].ticker.cpu_ns;
    streams[SAMPLER_KERNEL].cpu_ns = clock_process_cpu_ns();
    for (int i = SAMPLER_KERNEL + 1; i < SAMPLER_STREAMS; i++)
        streams[SAMPLER_KERNEL].cpu_ns -= streams[i].cpu_ns;
}

static void end(struct worker *worker)
{
    int64_t deadline_ns = deadline_in_ms(JOIN_MS);

    if (worker->order->nvme)
        nvme_health_end(&worker->nvme, deadline_ns);
    if (worker->has_database) {
        ticker_join(&worker->views.ticker, deadline_ns);
        ticker_join(&worker->memory_ticker, deadline_ns);
    }
    if (has_stream(worker->order, SAMPLER_VOLUMES))
        ticker_join(&worker->volumes_ticker, deadline_ns);
    for (int i = 0; i < SAMPLER_STREAMS; i++)
        if (is_door(worker->order, i))
            ticker_join(&worker->doors[i].ticker, deadline_ns);
    atomic_store(&worker->ending, true);
    pthread_join(worker->writer, NULL);
    settle_cost(worker);
    for (int i = 0; i < SAMPLER_STREAMS; i++)
        if (has_stream(worker->order, (enum sampler_stream) i))
            stream_end(&worker->streams[i], clock_boot_ns());
}

static enum status start_threads(struct worker *worker, struct error *err)
{
    enum status status = start_writer(worker, err);

    if (status == STATUS_OK && worker->has_processes)
        status = ticker_start(&worker->search_ticker, "looks for the postmaster", err);
    if (status == STATUS_OK && worker->has_database)
        status = views_start(&worker->views, err);
    if (status == STATUS_OK && worker->has_database)
        status = ticker_start(&worker->memory_ticker, "samples PostgreSQL's memory", err);
    if (status == STATUS_OK && has_stream(worker->order, SAMPLER_VOLUMES))
        status = ticker_start(&worker->volumes_ticker, "samples the volumes", err);
    for (int i = 0; i < SAMPLER_STREAMS && status == STATUS_OK; i++)
        if (is_door(worker->order, i))
            status = ticker_start(&worker->doors[i].ticker, "tests logins", err);
    return status;
}

static enum status work(struct worker *worker, struct error *err)
{
    TRY(open_all(worker, err));
    if (mlockall(MCL_CURRENT | MCL_FUTURE) != 0)
        log_line(LOG_WARNING, "could not lock the sampler's memory: %s", strerror(errno));
    TRY(start_threads(worker, err));
    run(worker);
    end(worker);
    return STATUS_OK;
}

/* With a connection string, this host is not the server's. */
static enum status work_on_views(struct worker *worker, struct error *err)
{
    struct pollfd control = {.fd = worker->order->control, .events = POLLIN};
    struct stream *stream = worker->views.stream;

    TRY(open_streams(worker, err));
    TRY(views_start(&worker->views, err));
    while (poll(&control, 1, WRITE_MS) <= 0)
        stream_write(stream);
    ticker_join(&worker->views.ticker, deadline_in_ms(JOIN_MS));
    stream->cpu_ns = clock_process_cpu_ns();
    stream_end(stream, clock_boot_ns());
    return STATUS_OK;
}

int sampler_worker_main(void *argument)
{
    const struct sampler_order *order = argument;
    OWNED_ARENA struct arena *arena = arena_new();
    struct worker *worker = arena_alloc(arena, sizeof *worker);
    struct error err = {0};

    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    descriptors_close_all_but(&order->control, 1);
    worker->order = order;
    worker->arena = arena;
    worker->views =
        (struct views){.session = order->session,
                       .stream = &worker->streams[SAMPLER_POSTGRES],
                       .backend = order->backend,
                       .ticker = {.stop = order->control, .period_ms = order->views_ms}};
    if ((order->session->url != NULL ? work_on_views(worker, &err) : work(worker, &err)) ==
        STATUS_OK)
        _exit(0); /* a thread that still waits for PostgreSQL uses this memory */
    log_line(LOG_WARNING, "sampler: %s", err.message);
    _exit(1);
}

/* SPDX-License-Identifier: MIT */
/*
 * Every node's PostgreSQL, HA manager, DCS and kernel log lines for the run, into logs/ of the run
 * directory. A log that cannot be had is journaled as logs.missing and never changes the verdict.
 */
#include <errno.h>
#include <fcntl.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <time.h>

#include "faults/manager.h"
#include "faults/policy_file.h"
#include "lib/base/owned.h"
#include "lib/base/redact.h"
#include "lib/data/json.h"
#include "lib/os/program_output.h"
#include "orchestrator/engine/parts/user_loads.h"

enum { MARK_MS = 4000, COLLECT_MS = 12000, STALL_MS = 10000, OUTPUT_BYTES = 16 * 1024 * 1024 };
enum { SOURCES = MANAGER_COUNT + 3 };

/* Of every HA manager, since one may run that the topology does not name. NULL: not on that node.
 */
static const char *source_of(const struct topology_node *node, size_t index)
{
    if (index == SOURCES - 1)
        return (node->roles & ROLE_DCS) != 0 ? "etcd" : NULL;
    return index == 0               ? "postgresql"
           : index <= MANAGER_COUNT ? manager_table[index - 1]->name
                                    : "kernel";
}

struct log_requests {
    size_t count;
    struct cluster_request *items;
    const char **sources;
};

static void journal_missing(struct engine *engine, const char *node, const char *source,
                            const char *text)
{
    JOURNAL(engine->journal, logs_missing, .node = node, .source = source, .text = text);
}

/* Asks for each source of each connected node at once. `stall_ms` is 0 for logs.mark. */
static struct log_requests call_all(struct engine *engine, const char *method, int64_t timeout_ms,
                                    int64_t stall_ms)
{
    size_t most = engine->topology->node_count * SOURCES;
    struct log_requests all = {.items = arena_array(engine->arena, most, sizeof *all.items),
                               .sources = arena_array(engine->arena, most, sizeof *all.sources)};

    for (size_t i = 0; i < engine->topology->node_count; i++) {
        const struct topology_node *node = &engine->topology->nodes[i];
        if (!cluster_connected(engine->cluster, node->name)) {
            journal_missing(engine, node->name, "all", "the node's agent is not connected");
            continue;
        }
        for (size_t j = 0; j < SOURCES; j++) {
            const char *source = source_of(node, j);

            if (source == NULL)
                continue;
            all.sources[all.count] = source;
            all.items[all.count++] = (struct cluster_request){
                .node = node->name,
                .method = method,
                .params = JSON_OF(logs_collect_request, .run = engine->run, .source = source,
                                  .stall_ms = {stall_ms, stall_ms > 0}),
                .timeout_ms = timeout_ms};
        }
    }
    cluster_call_all(engine->cluster, all.items, all.count);
    for (size_t i = 0; i < all.count; i++)
        if (all.items[i].status != STATUS_OK)
            journal_missing(engine, all.items[i].node, all.sources[i], all.items[i].error.message);
    return all;
}

static enum status logs_begin(struct engine *engine, struct error *)
{
    const struct log_requests all = call_all(engine, "logs.mark", MARK_MS, 0);

    EACH (request, all)
        json_decref(request->result);
    if (engine->ha.driver->uses_dcs && (topology_dcs_hosts(engine->topology) > 0 ||
                                        topology_first(engine->topology, ROLE_DCS) == NULL))
        journal_missing(engine, "the hosts of the DCS", "etcd", "no agent runs there");
    return STATUS_OK;
}

static enum status write_redacted(const char *path, int flags, const char *text, size_t length,
                                  struct error *err)
{
    OWNED_FD int fd = open(path, O_WRONLY | O_CREAT | O_CLOEXEC | flags, 0600);
    OWNED_FILE FILE *file = fd < 0 ? NULL : fdopen(fd, "w");

    if (file == NULL)
        return error_system(err, "could not create %s", path);
    take_fd(&fd); /* the stream has it */
    redact_write(text, length, (const char *const[]){NULL}, file);
    return fflush(file) == 0 && !ferror(file) ? STATUS_OK
                                              : error_system(err, "could not write %s", path);
}

/* Through memory, so that the run directory never holds the text as it came. */
static enum status collect_log(struct engine *engine, const char *node, const char *name,
                               const char *path, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_FD int fd = memfd_create("log", MFD_CLOEXEC);

    if (fd < 0)
        return error_system(err, "could not buffer %s", name);
    TRY(cluster_read_file(engine->cluster, node, name, fd, path, err));
    off_t length = lseek(fd, 0, SEEK_CUR);
    char *text = arena_alloc(arena, (size_t) length + 1);
    if (length < 0 || pread(fd, text, (size_t) length, 0) != length)
        return error_system(err, "could not buffer %s", name);
    return write_redacted(path, O_TRUNC, text, (size_t) length, err);
}

/* The name is built here: an agent does not choose what is written into the run directory. */
static enum status fetch(struct engine *engine, const char *node, const char *source,
                         struct error *err)
{
    const char *folder = arena_printf(engine->arena, "%s/logs", engine->options->folder);

    if (engine_hurried(engine))
        return error_set(err, STATUS_TIMEOUT, "fetching logs was interrupted");
    if (mkdir(folder, 0700) != 0 && errno != EEXIST)
        return error_system(err, "could not create %s", folder);
    const char *name = arena_printf(engine->arena, "%s-%s.log", node, source);
    return collect_log(engine, node, name, arena_printf(engine->arena, "%s/%s", folder, name), err);
}

/* Returns whether there was something to say about the node. */
static bool warn_of_policy(struct engine *engine, const char *node, const char *source,
                           const struct logs_collect_reply *reply)
{
    if (choice_is(reply->policy, POLICY_LOGS_NOTHING)) {
        journal_missing(engine, node, "all", "withheld by the node's policy");
        journal_warn(engine->journal, "%s withheld its logs: its policy says \"logs: nothing\"",
                     node);
        return true;
    }
    if (reply->file == NULL || strcmp(source, "kernel") == 0 ||
        !choice_is(reply->policy, POLICY_LOGS_EVERYTHING))
        return false;
    journal_warn(engine->journal,
                 "the logs of %s may hold applications' statements and values: its policy says "
                 "\"logs: everything\"",
                 node);
    return true;
}

static void logs_fetch(struct engine *engine)
{
    const struct log_requests all = call_all(engine, "logs.collect", COLLECT_MS, STALL_MS);
    const char *warned = NULL;

    for (size_t i = 0; i < all.count; i++) {
        OWNED_JSON json_t *result = all.items[i].result;
        const struct logs_collect_reply *reply = REPLY_OF(engine->arena, logs_collect, result);
        const char *node = all.items[i].node, *source = all.sources[i];
        struct error error = {0};

        if (reply != NULL && node != warned && warn_of_policy(engine, node, source, reply))
            warned = node;
        if (reply != NULL && reply->file != NULL &&
            fetch(engine, node, source, &error) != STATUS_OK)
            journal_missing(engine, node, source, error.message);
        else if (reply != NULL && reply->cut_bytes.value > 0)
            journal_warn(engine->journal,
                         "logs/%s-%s.log exceeds its size limit: %.1f MiB were omitted", node,
                         source, (double) reply->cut_bytes.value / 0x1p20);
    }
    EACH_USER_LOAD (load, engine) {
        const char *source = arena_printf(engine->arena, "load-%s", load->name);
        struct error error = {0};

        if (load->started && fetch(engine, load->node, source, &error) != STATUS_OK)
            journal_missing(engine, load->node, source, error.message);
    }
}

/* --- the output of programs that failed ------------------------------------------------------- */

static const char *with_time(struct arena *arena, const char *text)
{
    time_t now = time(NULL);
    struct tm utc;
    char stamp[32] = "";

    if (gmtime_r(&now, &utc) != NULL)
        (void) strftime(stamp, sizeof stamp, "%F %T", &utc);
    return arena_printf(arena, "[ordeal] %s UTC\n%s", stamp, text);
}

/* `node` is NULL for the orchestrator. */
void logs_keep_output(struct engine *engine, const char *node, const char *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct stat info;

    if (engine->journal == NULL)
        return;
    const char *folder = arena_printf(arena, "%s/logs", engine->options->folder);
    const char *path = node != NULL ? arena_printf(arena, "%s/%s-programs.log", folder, node)
                                    : arena_printf(arena, "%s/programs.log", folder);
    if (stat(path, &info) == 0 && info.st_size >= OUTPUT_BYTES)
        return;
    (void) mkdir(folder, 0700);
    struct error error = {0};
    text = with_time(arena, text);
    if (write_redacted(path, O_APPEND, text, strlen(text), &error) != STATUS_OK)
        journal_missing(engine, node != NULL ? node : "orchestrator", "programs", error.message);
}

static void keep_own(void *engine, const char *text)
{
    logs_keep_output(engine, NULL, text);
}

void logs_keep_own_output(struct engine *engine)
{
    program_output_keeper((struct program_keeper){.keep = keep_own, .argument = engine});
}

const struct run_part part_logs = {
    .begin = logs_begin,
    .collect = logs_fetch,
};

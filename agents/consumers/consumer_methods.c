/* SPDX-License-Identifier: MIT */
/* Methods consumers.* of the agent (lib/protocol/load.def). */
#include <signal.h>
#include <sys/mman.h>

#include "agents/consumers/consumers.h"
#include "agents/load/descriptors.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/os/process.h"

enum { CHILDREN_MAX = 2 * LEDGER_NODES_MAX + 1 }; /* the first is the consumer */

/* They are started once in a session, and an agent is one process. */
static struct process children[CHILDREN_MAX];
static struct consumer_status *statuses;

static void on_session_end(void *)
{
    for (size_t i = 0; i < CHILDREN_MAX; i++)
        if (children[i].pid != 0)
            process_kill(&children[i]);
    memset(children, 0, sizeof children);
    munmap(statuses, CHILDREN_MAX * sizeof *statuses);
    statuses = NULL;
}

static int child_main(void *argument)
{
    struct consumer *consumer = argument;
    struct error error = {0};

    signal(SIGPIPE, SIG_IGN);
    signal(SIGXFSZ, SIG_IGN);
    descriptors_close_all_but(NULL, 0);
    if (consumer_file_create(consumer, &error) == STATUS_OK &&
        (consumer->reader != NULL ? reader_run : change_stream_run)(consumer, &error) == STATUS_OK)
        return 0;
    consumer_complain(consumer, &error);
    log_error(&error);
    return 1;
}

static enum status start_child(const struct method_call *call, size_t index, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct consumers_start_request *request = call->request;
    const char *name = index == 0 ? CONSUMER_FILE : arena_printf(arena, READER_FILE, index);
    struct consumer consumer = {.session = call->session,
                                .request = request,
                                .reader = index == 0 ? NULL : &request->readers.items[index - 1],
                                .path = arena_printf(arena, "%s/%s", call->session->spool, name),
                                .status = &statuses[index]};

    return process_fork(child_main, &consumer, &children[index], err);
}

static enum status start(const struct method_call *call, json_t **ret_result, struct error *err)
{
    const struct consumers_start_request *request = call->request;

    if (statuses != NULL)
        return error_set(err, STATUS_CONFLICT, "they have already been started in this run");
    if (!call->session->has_database || call->session->endpoint_count == 0)
        return error_set(err, STATUS_INVALID, "the topology has no database to read");
    if (request->readers.count >= CHILDREN_MAX)
        return error_set(err, STATUS_INVALID, "at most %d readers are possible", CHILDREN_MAX - 1);
    void *memory = mmap(NULL, CHILDREN_MAX * sizeof *statuses, PROT_READ | PROT_WRITE,
                        MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    if (memory == MAP_FAILED)
        return error_system(err, "could not map shared memory");
    statuses = memory;
    agent_on_session_end(call->agent, on_session_end, NULL);
    for (size_t i = request->slot == NULL; i <= request->readers.count; i++)
        TRY(start_child(call, i, err));
    *ret_result = json_object();
    return STATUS_OK;
}

static bool is_running(struct process *child)
{
    int ended;

    if (child->pid != 0 && process_reap(child, 0, &ended, NULL) == STATUS_OK)
        child->pid = 0;
    return child->pid != 0;
}

static enum status poll_children(const struct method_call *call, json_t **ret_result,
                                 struct error *)
{
    const struct consumers_poll_request *request = call->request;
    const char *reader_problem = "";
    bool running = false;

    for (size_t i = 0; statuses != NULL && i < CHILDREN_MAX; i++) {
        if (request->stop)
            statuses[i].order = request->catch_up ? CONSUMER_CATCH_UP : CONSUMER_STOP;
        running |= is_running(&children[i]);
        if (i > 0 && !statuses[i].working && statuses[i].problem[0] != '\0')
            reader_problem = statuses[i].problem;
    }
    *ret_result = JSON_OF(consumers_poll_reply, .running = running,
                          .streaming = statuses != NULL && statuses[0].working,
                          .problem = statuses != NULL ? statuses[0].problem : "",
                          .reader_problem = reader_problem);
    return STATUS_OK;
}

extern const struct method consumer_methods[];
const struct method consumer_methods[] = {
    {.name = "consumers.start", .call = start},
    {.name = "consumers.poll", .call = poll_children},
    {0},
};

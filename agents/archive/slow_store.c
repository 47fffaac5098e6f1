/* SPDX-License-Identifier: MIT */
#include "agents/archive/slow_store.h"

#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>

#include "agents/postgres/postgres_local.h"
#include "faults/archive/store_way.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

static int serve(void *argument)
{
    struct slow_store *store = argument;

    return store_proxy_run(&store->proxy, store->board);
}

static enum status set_variables(const char *variables, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    char *rest = arena_strdup(arena, variables);

    for (char *value; (value = strsep(&rest, " ")) != NULL;) {
        const char *name = strsep(&value, "=");
        if (value != NULL && setenv(name, value, 1) != 0)
            return error_system(err, "could not set environment variable %s", name);
    }
    return STATUS_OK;
}

static enum status start(struct slow_store *store, int64_t deadline_ns, struct error *err)
{
    struct burden_board *board =
        mmap(NULL, sizeof *board, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (board == MAP_FAILED)
        return error_system(err, "could not map shared memory for the proxy");
    store->board = board;
    enum status status = process_fork(serve, store, &store->process, err);
    while (status == STATUS_OK && board->numbers[PROXY_READY] == 0 &&
           postgres_wait_turn(deadline_ns))
        continue;
    if (status == STATUS_OK && board->numbers[PROXY_READY] <= 0)
        return error_set(err, STATUS_SYSTEM,
                         "the proxy that throttles the object storage is not listening");
    return status;
}

enum status slow_store_begin(const struct session *session, int64_t bytes_per_second,
                             int64_t deadline_ns, struct slow_store *store, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct store_way way = {0};
    struct error why = {0};

    *store = (struct slow_store){.process.pidfd = -1};
    if (store_way_find(arena, json_text(session->archive, "tool", ""),
                       json_text(session->archive, "config", ""), &way, &why) != STATUS_OK)
        return error_set(err, STATUS_UNSUPPORTED, "only S3 object storage can be throttled: %s",
                         why.message);
    store->proxy = store_way_proxy(&way);
    store->proxy.rate = bytes_per_second;
    enum status status = start(store, deadline_ns, err);
    return status == STATUS_OK ? set_variables(way.through, err) : status;
}

int64_t slow_store_end(struct slow_store *store)
{
    process_kill(&store->process);
    if (store->board == NULL)
        return 0;
    int64_t bytes = store->board->numbers[PROXY_BYTES];
    munmap(store->board, sizeof *store->board);
    return bytes;
}

/* SPDX-License-Identifier: MIT */
#include "faults/archive/store_way.h"

#include <arpa/inet.h>
#include <limits.h>
#include <stdio.h>
#include <sys/socket.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/own_process.h"
#include "lib/os/process.h"

enum { REACH_MS = 10000 };

/* One that nobody listens on now. */
static enum status free_port(int *ret_port, struct error *err)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    OWNED_FD int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);

    if (fd < 0 || bind(fd, (struct sockaddr *) &address, size) != 0 ||
        getsockname(fd, (struct sockaddr *) &address, &size) != 0)
        return error_system(err, "could not find a free port");
    *ret_port = ntohs(address.sin_port);
    return STATUS_OK;
}

enum status store_way_find(struct arena *arena, const char *tool, const char *config,
                           struct store_way *way, struct error *err)
{
    OWNED_JSON json_t *answer = NULL;
    OWNED_RESULT struct process_result result = {0};
    char program[PATH_MAX], number[16];
    const char *const argv[] = {program, "reach", tool, config, number, NULL};
    int port = 0;

    TRY(free_port(&port, err));
    snprintf(number, sizeof number, "%d", port);
    TRY(own_program_beside(program, sizeof program, "ordeal-s3", err));
    TRY(process_run(&(struct process_spec){.argv = argv, .timeout_ms = REACH_MS}, &result, err));
    TRY(json_parse_text(buffer_text(&result.output), result.output.length, &answer, err));
    json_object_set_new(answer, "proxy", json_integer(port));
    return fault_read_struct(arena, store_way_schema(), answer, way, err);
}

struct store_proxy store_way_proxy(const struct store_way *way)
{
    return (struct store_proxy){.port = (int) way->proxy,
                                .sealed = way->through_tls,
                                .store_port = (int) way->port,
                                .store_tls = way->tls,
                                .ca = way->ca,
                                .kind = PROXY_SLOW,
                                .percent = 100};
}

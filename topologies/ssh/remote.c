/* SPDX-License-Identifier: MIT */
/* Requests to serve.sh, and its replies. */
#include "topologies/ssh/remote.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "lib/os/program_output.h"
#include "topologies/ssh/remote_link.h"

enum { DEFAULT_TIMEOUT_MS = 60000, MIB = 1024 * 1024 };

static void put_request(struct arena *arena, const struct remote_command *command)
{
    struct remote *remote = command->remote;

    link_begin(remote, command->timeout_ms > 0 ? command->timeout_ms : DEFAULT_TIMEOUT_MS);
    link_put_code(remote, arena_printf(arena, "run %s %zu %d", remote->marker, command->input_size,
                                       REMOTE_OUTPUT_MAX));
    link_put_word(remote, command->script);
    for (size_t i = 0; command->arguments != NULL && command->arguments[i] != NULL; i++)
        link_put_word(remote, command->arguments[i]);
    link_end_line(remote);
    remote->input = command->input;
    remote->input_left = command->input_size;
    buffer_printf(&remote->trailer, "%s\n", remote->marker);
}

/* False if the command has failed already. */
static bool begin(struct arena *arena, struct remote_command *command)
{
    error_clear(&command->error);
    command->exit_code = -1;
    command->output = command->errors = "";
    command->output_size = 0;
    if (command->remote == NULL || command->remote->stream.fd < 0) {
        error_set(&command->error, STATUS_UNREACHABLE, "the SSH connection to %s is closed",
                  command->remote != NULL ? command->remote->destination : "the host");
        return false;
    }
    put_request(arena, command);
    return true;
}

static void give_up(struct remote_command *command, enum status status)
{
    struct remote *remote = command->remote;

    if (status == STATUS_UNREACHABLE)
        ssh_failure(&remote->stream, &command->error);
    else if (status == STATUS_TIMEOUT)
        error_set(&command->error, status, "a script on %s made no progress for %" PRId64 " ms",
                  remote->destination, remote->timeout_ms);
    else
        error_set(&command->error, status, "a script on %s wrote more than %d MiB",
                  remote->destination, REMOTE_OUTPUT_MAX / MIB);
    remote_close(remote);
}

static char *copy_bytes(struct arena *arena, const char *from, const char *to)
{
    return memcpy(arena_alloc(arena, (size_t) (to - from) + 1), from, (size_t) (to - from));
}

/* Where the last line of the reply starts, or NULL if it has not arrived. */
static const char *find_end(const struct remote *remote)
{
    char line[REMOTE_MARKER_SIZE + sizeof " end\n"];
    size_t length = (size_t) snprintf(line, sizeof line, "%s end\n", remote->marker);

    if (remote->received.length < length)
        return NULL;
    const char *end = remote->received.data + remote->received.length - length;
    return memcmp(end, line, length) == 0 ? end : NULL;
}

static void describe_exit(struct arena *arena, struct remote_command *command, size_t errors_size)
{
    struct error said = {0};

    program_explain("", arena_strndup(arena, command->errors, errors_size), &said);
    const char *line = link_last_line(arena, said.message, strlen(said.message));
    if (line[0] != '\0')
        error_set(&command->error, STATUS_FAILED, "%s", line);
    else
        error_set(&command->error, STATUS_FAILED, "a script exited with code %d",
                  command->exit_code);
}

static void take_reply(struct arena *arena, struct remote_command *command, const char *end)
{
    const struct remote *remote = command->remote;
    const char *start = remote->received.data;
    const char *exit_line =
        memmem(start, (size_t) (end - start), remote->marker, strlen(remote->marker));
    char *errors = NULL;

    if (exit_line == NULL || exit_line - start > REMOTE_OUTPUT_MAX) {
        give_up(command, exit_line == NULL ? STATUS_UNREACHABLE : STATUS_PROTOCOL);
        return;
    }
    command->exit_code = (int) strtol(exit_line + strlen(remote->marker), &errors, 10);
    errors += errors < end;
    command->output = copy_bytes(arena, start, exit_line);
    command->output_size = (size_t) (exit_line - start);
    command->errors = copy_bytes(arena, errors, end);
    if (command->exit_code != 0)
        describe_exit(arena, command, (size_t) (end - errors));
    buffer_done(&command->remote->received);
}

/* True while the command runs. */
static bool advance(struct arena *arena, struct remote_command *command)
{
    enum status status = link_transfer(command->remote);
    const char *end = status == STATUS_OK ? find_end(command->remote) : NULL;

    if (status != STATUS_OK)
        give_up(command, status);
    else if (end != NULL)
        take_reply(arena, command, end);
    return status == STATUS_OK && end == NULL;
}

void remote_run_all(struct arena *arena, struct remote_command *commands, size_t count)
{
    struct remote **running = arena_array(arena, count, sizeof(struct remote *));
    size_t left = 0;

    for (size_t i = 0; i < count; i++)
        if (begin(arena, &commands[i])) {
            running[i] = commands[i].remote;
            left++;
        }
    while (left > 0) {
        link_wait(running, count);
        for (size_t i = 0; i < count; i++)
            if (running[i] != NULL && !advance(arena, &commands[i])) {
                running[i] = NULL;
                left--;
            }
    }
}

enum status remote_run(struct arena *arena, struct remote_command *command, struct error *err)
{
    remote_run_all(arena, command, 1);
    if (err != NULL && command->error.code != STATUS_OK)
        *err = command->error;
    return command->error.code;
}

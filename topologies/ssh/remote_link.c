/* SPDX-License-Identifier: MIT */
#include "topologies/ssh/remote_link.h"

#include <ctype.h>
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <sys/random.h>
#include <sys/socket.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"

enum { CHUNK = 64 * 1024 };

void link_begin(struct remote *remote, int64_t timeout_ms)
{
    uint64_t noise[2] = {(uint64_t) clock_boot_ns(), (uint64_t) clock_wall_ns()};
    ssize_t ignored = getrandom(noise, sizeof noise, 0); /* the clocks will do without it */

    (void) ignored;
    snprintf(remote->marker, sizeof remote->marker, "ordeal-%016" PRIx64 "%016" PRIx64, noise[0],
             noise[1]);
    remote->received.maximum = 2 * REMOTE_OUTPUT_MAX + CHUNK;
    remote->request.maximum = remote->trailer.maximum = REMOTE_OUTPUT_MAX;
    buffer_reset(&remote->received);
    remote->timeout_ms = timeout_ms;
    remote->deadline_ns = deadline_in_ms(timeout_ms);
}

static void put_byte(struct remote *remote, char byte)
{
    if (byte >= ' ' && byte <= '~' && byte != '\\')
        buffer_append(&remote->request, &byte, 1);
    else
        buffer_printf(&remote->request, "\\0%03o", (unsigned char) byte);
}

void link_put_code(struct remote *remote, const char *code)
{
    for (const char *c = code; *c != '\0'; c++)
        put_byte(remote, *c);
}

void link_put_word(struct remote *remote, const char *word)
{
    OWNED_ARENA struct arena *arena = arena_new();

    link_put_code(remote, " ");
    link_put_code(remote, quote_shell(arena, word));
}

void link_end_line(struct remote *remote)
{
    buffer_puts(&remote->request, "\n");
}

static bool has_to_send(const struct remote *remote)
{
    return remote->request.length + remote->input_left + remote->trailer.length > 0;
}

void link_wait(struct remote *const *remotes, size_t count)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pollfd *fds = arena_array(arena, count, sizeof *fds);
    int64_t deadline_ns = INT64_MAX;
    nfds_t used = 0;

    for (size_t i = 0; i < count; i++) {
        if (remotes[i] == NULL)
            continue;
        fds[used].fd = remotes[i]->stream.fd;
        fds[used++].events = has_to_send(remotes[i]) ? POLLIN | POLLOUT : POLLIN;
        if (remotes[i]->deadline_ns < deadline_ns)
            deadline_ns = remotes[i]->deadline_ns;
    }
    if (used > 0)
        poll(fds, used, deadline_left_ms(deadline_ns));
}

/* Errors are left to the receiving side, which first reads what the host still had to say. */
static size_t send_some(struct remote *remote, const char *data, size_t length)
{
    ssize_t sent = length > 0 ? send(remote->stream.fd, data, length, MSG_NOSIGNAL) : 0;

    if (sent <= 0)
        return 0;
    remote->deadline_ns = deadline_in_ms(remote->timeout_ms);
    return (size_t) sent;
}

static void send_buffer(struct remote *remote, struct buffer *buffer)
{
    size_t sent = send_some(remote, buffer->data, buffer->length);

    if (sent > 0)
        buffer_consume(buffer, sent);
}

static void send_next(struct remote *remote)
{
    send_buffer(remote, &remote->request);
    if (remote->request.length == 0 && remote->input_left > 0) {
        size_t sent = send_some(remote, remote->input, remote->input_left);

        remote->input += sent;
        remote->input_left -= sent;
    }
    if (remote->request.length == 0 && remote->input_left == 0)
        send_buffer(remote, &remote->trailer);
}

enum status link_transfer(struct remote *remote)
{
    char chunk[CHUNK];

    send_next(remote);
    ssize_t length = recv(remote->stream.fd, chunk, sizeof chunk, 0);
    if (length == 0 || (length < 0 && errno != EAGAIN && errno != EINTR))
        return STATUS_UNREACHABLE;
    if (length < 0)
        return deadline_passed(remote->deadline_ns) ? STATUS_TIMEOUT : STATUS_OK;
    remote->deadline_ns = deadline_in_ms(remote->timeout_ms);
    buffer_append(&remote->received, chunk, (size_t) length);
    return remote->received.overflow ? STATUS_PROTOCOL : STATUS_OK;
}

const char *link_last_line(struct arena *arena, const char *text, size_t length)
{
    while (length > 0 && isspace((unsigned char) text[length - 1]))
        length--;
    size_t start = length;
    while (start > 0 && text[start - 1] != '\n')
        start--;
    char *line = arena_alloc(arena, length - start + 1);
    for (size_t i = start; i < length; i++)
        line[i - start] = iscntrl((unsigned char) text[i]) ? ' ' : text[i];
    return line;
}

void remote_close(struct remote *remote)
{
    if (remote == NULL)
        return;
    ssh_close(&remote->stream);
    buffer_done(&remote->received);
    buffer_done(&remote->request);
    buffer_done(&remote->trailer);
    remote->input_left = 0;
}

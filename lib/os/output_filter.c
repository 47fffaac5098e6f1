/* SPDX-License-Identifier: MIT */
#include "lib/os/output_filter.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdio_ext.h>
#include <sys/ioctl.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include "lib/base/owned.h"
#include "lib/base/redact.h"

enum { CHUNK_BYTES = 16 * 1024, MESSAGE_BYTES = 1024 * 1024 };
enum { PIPE, OUTPUT = STDOUT_FILENO, CONTROL, DESCRIPTORS }; /* in the filter's process */

/* ---- in the filter's process ---- */

/* It must not keep its parent's locks and sockets, nor end with its parent's process group. */
static void detach(int fds[DESCRIPTORS])
{
    sigset_t all;

    sigfillset(&all);
    sigprocmask(SIG_SETMASK, &all, NULL);
    setsid();
    prctl(PR_SET_NAME, "ordeal-output");
    for (int i = 0; i < DESCRIPTORS; i++)
        fds[i] = fcntl(fds[i], F_DUPFD, DESCRIPTORS);
    for (int i = 0; i < DESCRIPTORS; i++)
        if (dup2(fds[i], i) != i)
            _exit(1);
    closefrom(DESCRIPTORS);
    __fpurge(stdout);
}

/* In `ordeal`, stdout replaces control characters. On a full disk, only the output is lost. */
static void write_ready(struct redact_stream *stream)
{
    fputs(buffer_text(&stream->ready), stdout);
    fflush(stdout);
    buffer_reset(&stream->ready);
}

/* Returns the bytes that were read, or -1 if there were none. Exits at the end of the pipe. */
static ssize_t copy_some(struct redact_stream *stream)
{
    char chunk[CHUNK_BYTES];
    ssize_t length = read(PIPE, chunk, sizeof chunk);

    if (length > 0)
        redact_stream_add(stream, chunk, (size_t) length);
    if (length == 0 && stream->mid_line)
        redact_stream_add(stream, "\n", 1);
    if (length == 0)
        redact_stream_flush(stream);
    write_ready(stream);
    if (length == 0)
        _exit(0);
    return length;
}

/* A daemon may write without pause, so this reads only a little more than is there now. */
static void catch_up(struct redact_stream *stream)
{
    int left = 0;

    ioctl(PIPE, FIONREAD, &left);
    for (ssize_t length; left >= 0 && (length = copy_some(stream)) > 0;)
        left -= (int) length;
    if (!stream->mid_line)
        redact_stream_flush(stream);
    write_ready(stream);
}

[[noreturn]] static void copy_all(void)
{
    struct redact_stream stream = redact_stream(MESSAGE_BYTES, NULL);
    struct pollfd fds[] = {{.fd = PIPE, .events = POLLIN}, {.fd = CONTROL, .events = POLLIN}};

    for (;;) {
        if (poll(fds, 2, -1) > 0 && fds[1].revents != 0) {
            catch_up(&stream);
            send(CONTROL, "", 1, MSG_NOSIGNAL); /* it stays for a daemon */
            fds[1].fd = -1;
        }
        copy_some(&stream);
    }
}

/* ---- in its parent ---- */

enum status output_filter_start(int output, struct output_filter *ret_filter, struct error *err)
{
    int ends[2];

    if (pipe2(ends, O_CLOEXEC) != 0)
        return error_system(err, "could not create a pipe");
    OWNED_FD int reader = ends[0];
    OWNED_FD int writer = ends[1];
    if (fcntl(reader, F_SETFL, O_NONBLOCK) != 0 ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC, 0, ends) != 0)
        return error_system(err, "could not create a socket pair");
    OWNED_FD int ours = ends[0];
    OWNED_FD int theirs = ends[1];
    pid_t pid = fork();
    if (pid < 0)
        return error_system(err, "could not fork");
    if (pid == 0) {
        detach((int[]){[PIPE] = reader, [OUTPUT] = output, [CONTROL] = theirs});
        copy_all();
    }
    *ret_filter = (struct output_filter){pid, take_fd(&writer), take_fd(&ours)};
    return STATUS_OK;
}

void output_filter_end(struct output_filter *filter)
{
    char stays;

    if (filter->pid == 0)
        return;
    close(filter->input);
    shutdown(filter->control, SHUT_WR);
    if (TEMP_FAILURE_RETRY(read(filter->control, &stays, 1)) == 0)
        waitpid(filter->pid, NULL, 0);
    close(filter->control);
    filter->pid = 0;
}

/* SPDX-License-Identifier: MIT */
/*
 * Linked into every program of a variant with sanitizers: what they print goes to tests/run, too.
 * Nobody reads the standard error of an agent in a lab, and a program lives on after undefined
 * behaviour.
 *
 * The way is a named pipe, since a node has namespaces and an environment of its own and sees the
 * host's files read-only. Without a reader nothing is sent.
 */
#include <errno.h>
#include <fcntl.h>
#include <stdcountof.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static const char pipe_path[] = "/var/cache/ordeal/sanitizer-reports"; /* as in reports.sh */

/* Hooks of the sanitizers' libraries; the names are theirs. */
void on_print(const char *text) __asm__("__sanitizer_on_print");
const char *ubsan_options(void) __asm__("__ubsan_default_options");

/* Bare system calls: the sanitizers intercept the C library's, and are in the midst of a report. */
void on_print(const char *text)
{
    static bool inside_line;
    int saved_errno = errno;
    size_t length = strlen(text);
    const struct {
        const char *base;
        size_t length;
    } parts[] = {
        {program_invocation_short_name, inside_line ? 0 : strlen(program_invocation_short_name)},
        {": ", inside_line ? 0 : 2},
        {text, length},
    };
    long fd = syscall(SYS_openat, AT_FDCWD, pipe_path, O_WRONLY | O_NONBLOCK | O_CLOEXEC);

    static_assert(sizeof parts[0] == sizeof(struct iovec), "an iovec of constant text");
    if (fd >= 0) {
        syscall(SYS_writev, fd, parts, countof(parts));
        syscall(SYS_close, fd);
    }
    if (length > 0)
        inside_line = text[length - 1] != '\n';
    errno = saved_errno;
}

const char *ubsan_options(void)
{
    return "print_stacktrace=1";
}

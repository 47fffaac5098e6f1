/* SPDX-License-Identifier: MIT */
#include "lib/base/kill_point.h"

#ifdef ORDEAL_KILL_POINTS

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

/* The folder of this program; its name may be longer than a socket's address can be. */
static int open_folder(void)
{
    char path[PATH_MAX];
    ssize_t length = readlink("/proc/self/exe", path, sizeof path - 1);

    if (length <= 0)
        return -1;
    path[length] = '\0';
    char *slash = strrchr(path, '/');
    if (slash == NULL)
        return -1;
    *slash = '\0';
    return open(path, O_PATH | O_DIRECTORY | O_CLOEXEC);
}

static int dial(void)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    char host[65] = "";
    int folder = open_folder();
    int fd = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
    bool named = folder >= 0 && fd >= 0 && gethostname(host, sizeof host - 1) == 0;

    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d/kill-points/%s", folder,
             host);
    bool connected = named && connect(fd, (struct sockaddr *) &address, sizeof address) == 0;
    if (folder >= 0)
        close(folder);
    if (!connected && fd >= 0)
        close(fd);
    return connected ? fd : -1;
}

bool kill_point(const char *name)
{
    char answer[8] = "";
    ssize_t count = -1;
    int errnum = errno, fd = dial();

    if (fd >= 0 && send(fd, name, strlen(name), MSG_NOSIGNAL) > 0)
        while ((count = recv(fd, answer, sizeof answer - 1, 0)) < 0 && errno == EINTR)
            ;
    if (fd >= 0)
        close(fd);
    errno = errnum;
    return count > 0 && strcmp(answer, "skip") == 0;
}

#endif

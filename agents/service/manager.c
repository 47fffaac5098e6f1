/* SPDX-License-Identifier: MIT */
#include "agents/service/manager.h"

#include <errno.h>
#include <stddef.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/schema/schema.h"

void manager_forget(void)
{
    unsetenv("NOTIFY_SOCKET");
}

void manager_notify(const char *status)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *path = getenv("NOTIFY_SOCKET");
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    size_t length = path != NULL ? strlen(path) : 0;

    if (length == 0 || length >= sizeof address.sun_path)
        return;
    memcpy(address.sun_path, path, length);
    manager_forget();
    if (address.sun_path[0] == '@') /* an abstract one */
        address.sun_path[0] = '\0';
    const char *text =
        arena_printf(arena, MANAGER_READY "%.*s", (int) strcspn(status, "\n"), status);
    OWNED_FD int fd = socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
    if (fd < 0 || sendto(fd, text, strlen(text), MSG_NOSIGNAL, (struct sockaddr *) &address,
                         (socklen_t) (offsetof(struct sockaddr_un, sun_path) + length)) < 0)
        log_line(LOG_WARNING, "could not notify the service manager of readiness: %s",
                 strerror(errno));
}

/* The variable alone may have been inherited into a container. */
static bool in_systemd_unit(void)
{
    char init[32];

    return getenv("INVOCATION_ID") != NULL && geteuid() == 0 &&
           file_read_text("/proc/1/comm", init, sizeof init) > 0 && strcmp(init, "systemd\n") == 0;
}

static const char *const *joined(struct arena *arena, const char *const *first,
                                 const char *const *second)
{
    size_t before = texts_of_argv(first).count, after = texts_of_argv(second).count;
    const char **words = arena_array(arena, before + after + 1, sizeof *words);

    for (size_t i = 0; i < before + after; i++)
        words[i] = i < before ? first[i] : second[i - before];
    return words;
}

/* Only root may create the scope, and its --uid omits supplementary groups such as ssl-cert. */
void manager_leave_unit(struct arena *arena, const char *description, struct process_spec *spec)
{
    const char *scope[] = {"systemd-run",   "--scope",   "--quiet", "--collect",
                           "--description", description, "--",      NULL};
    const char *as_user[] = {"runuser", "-u", spec->user, "--", NULL};

    if (spec->cgroup != NULL || !in_systemd_unit())
        return;
    if (spec->user != NULL)
        spec->argv = joined(arena, as_user, spec->argv);
    spec->argv = joined(arena, scope, spec->argv);
    spec->user = NULL;
}

/* SPDX-License-Identifier: MIT */
#include "agents/guardian/lever.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/inotify.h>
#include <unistd.h>

#include "agents/guardian/clients.h"
#include "agents/guardian/records.h"

enum { EVENTS_SIZE = 4096 };

static const char lever_name[] = "halt";

static void pull(struct guardian *guardian)
{
    if (!guardian->halted)
        say("emergency stop: undoing all active faults and rejecting new ones");
    guardian->halted = true;
    clients_lever(guardian, "pulled");
    records_undo_all(guardian, "lever");
}

static void release(struct guardian *guardian)
{
    if (guardian->halted)
        say("emergency stop released");
    guardian->halted = false;
    clients_lever(guardian, "released");
}

static void look(struct guardian *guardian)
{
    if (faccessat(guardian->folder_fd, lever_name, F_OK, AT_SYMLINK_NOFOLLOW) == 0)
        pull(guardian);
    else if (guardian->halted && errno == ENOENT)
        release(guardian);
}

/* Without its watch the lever would be pulled in vain: then nothing new begins either. */
static void lose(struct guardian *guardian, const char *why)
{
    say("could not watch the emergency stop file, so new faults are rejected: %s", why);
    if (guardian->lever_fd >= 0)
        close(guardian->lever_fd);
    guardian->lever_fd = -1;
}

static void heed(struct guardian *guardian, const struct inotify_event *event)
{
    if ((event->mask & IN_Q_OVERFLOW) != 0)
        look(guardian);
    else if ((event->mask & IN_IGNORED) != 0)
        lose(guardian, "the state directory was removed");
    else if (event->len == 0 || strcmp(event->name, lever_name) != 0)
        return;
    else if ((event->mask & (IN_CREATE | IN_MOVED_TO)) != 0)
        pull(guardian);
    else if ((event->mask & (IN_DELETE | IN_MOVED_FROM)) != 0)
        release(guardian);
    if ((event->mask & (IN_CLOSE_WRITE | IN_MOVED_TO)) != 0 && guardian->halted)
        clients_lever(guardian, "told"); /* its text is whole */
}

static void take_events(struct guardian *guardian)
{
    char events[EVENTS_SIZE] __attribute__((aligned(__alignof__(struct inotify_event))));
    ssize_t length;

    while (guardian->lever_fd >= 0 &&
           (length = read(guardian->lever_fd, events, sizeof events)) > 0)
        for (const char *at = events; at < events + length;) {
            const struct inotify_event *event = (const void *) at;
            at += sizeof *event + event->len;
            heed(guardian, event);
        }
}

static void on_events(struct guardian *guardian, void *, short)
{
    take_events(guardian);
}

void lever_begin(struct guardian *guardian)
{
    const uint32_t mask = IN_CREATE | IN_MOVED_TO | IN_DELETE | IN_MOVED_FROM | IN_CLOSE_WRITE |
                          IN_EXCL_UNLINK | IN_ONLYDIR;
    char folder[64];

    /* the folder that is open, whatever its name means by now */
    snprintf(folder, sizeof folder, "/proc/self/fd/%d", guardian->folder_fd);
    guardian->lever_fd = inotify_init1(IN_NONBLOCK | IN_CLOEXEC);
    if (guardian->lever_fd < 0 || inotify_add_watch(guardian->lever_fd, folder, mask) < 0)
        lose(guardian, strerror(errno));
    look(guardian);
}

void lever_watch(struct guardian *guardian, struct watches *watches)
{
    if (guardian->lever_fd >= 0)
        watch(watches, guardian->lever_fd, POLLIN, on_events, NULL);
}

const char *lever_refusal(struct guardian *guardian)
{
    take_events(guardian);
    if (guardian->halted)
        return "the emergency stop is active on this node";
    return guardian->lever_fd < 0 ? "the guardian cannot watch this node's emergency stop file; "
                                    "see its log for the reason"
                                  : NULL;
}

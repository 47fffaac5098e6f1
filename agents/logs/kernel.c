/* SPDX-License-Identifier: MIT */
#include "agents/logs/kernel.h"

#include <errno.h>
#include <string.h>
#include <time.h>

#include "agents/logs/journald.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/kernel/kmsg.h"

enum { NS_PER_US = 1000 };

json_t *kernel_log_mark(void)
{
    OWNED_FD int fd = kmsg_open();
    struct kmsg_record record = {.sequence = -1};

    while (fd >= 0 && kmsg_next(fd, &record))
        continue;
    return record.sequence < 0 ? NULL
                               : json_pack("{s:I, s:I}", "sequence", (json_int_t) record.sequence,
                                           "us", (json_int_t) record.us);
}

/* Records are stamped with the host's monotonic clock, which a time namespace shifts. */
static int64_t wall_ns_at_boot(void)
{
    OWNED_FILE FILE *offsets = fopen("/proc/self/timens_offsets", "re");
    struct timespec now = {0};
    int64_t shift_ns = 0;
    char line[128], *rest = NULL;

    if (offsets != NULL && fgets(line, sizeof line, offsets) != NULL) {
        shift_ns = strtoll(line + strcspn(line, " "), &rest, 10) * NS_PER_SECOND;
        shift_ns += strtoll(rest, NULL, 10);
    }
    clock_gettime(CLOCK_MONOTONIC, &now);
    return clock_wall_ns() - (now.tv_sec * NS_PER_SECOND + now.tv_nsec - shift_ns);
}

/* After a reboot the sequence starts again, so the time must match, too. */
static bool skip_to(int fd, const json_t *mark)
{
    struct kmsg_record record;

    while (mark != NULL && kmsg_next(fd, &record))
        if (record.sequence == json_number(mark, "sequence", -1))
            return record.us == json_number(mark, "us", -1);
    return false;
}

static void copy_rest(int fd, int64_t deadline_ns, struct excerpt *excerpt)
{
    int64_t boot_ns = wall_ns_at_boot();
    struct kmsg_record record;
    char when[WALL_TEXT_SIZE];

    while (!deadline_passed(deadline_ns) && kmsg_next(fd, &record)) {
        clock_wall_text(boot_ns + record.us * NS_PER_US, when);
        excerpt_add(excerpt, when, strlen(when));
        excerpt_add(excerpt, " ", 1);
        excerpt_add(excerpt, record.message, strlen(record.message));
        excerpt_add(excerpt, "\n", 1);
    }
    if (deadline_passed(deadline_ns))
        excerpt_note(excerpt, "reading /dev/kmsg timed out; later lines are missing");
}

enum status kernel_log_read(const json_t *mark, int64_t since_wall_ns, int64_t deadline_ns,
                            struct excerpt *excerpt, struct error *err)
{
    OWNED_FD int fd = kmsg_open();
    int problem = errno;
    bool complete = fd >= 0 && skip_to(fd, mark);

    if (!complete &&
        journald_read("_TRANSPORT=kernel", since_wall_ns, deadline_ns, excerpt, NULL) == STATUS_OK)
        return STATUS_OK;
    errno = problem;
    if (fd < 0 || (!complete && lseek(fd, 0, SEEK_SET) < 0))
        return error_system(err, "journald is not available; reading /dev/kmsg");
    excerpt_note(excerpt, "/dev/kmsg%s",
                 complete ? ""
                          : ": the node rebooted or the buffer wrapped; earlier lines are missing");
    copy_rest(fd, deadline_ns, excerpt);
    return STATUS_OK;
}

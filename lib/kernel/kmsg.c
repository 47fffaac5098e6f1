/* SPDX-License-Identifier: MIT */
#include "lib/kernel/kmsg.h"

#include <errno.h>
#include <fcntl.h>
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"

int kmsg_open(void)
{
    OWNED_FD int fd = open("/dev/kmsg", O_RDONLY | O_NONBLOCK | O_CLOEXEC);

    return fd >= 0 && lseek(fd, 0, SEEK_SET) == 0 ? take_fd(&fd) : -1;
}

/* Each read() gives "priority,sequence,microseconds,flags;message\n" and optional further lines. */
bool kmsg_next(int fd, struct kmsg_record *record)
{
    for (;;) {
        ssize_t length = read(fd, record->bytes, sizeof record->bytes - 1);

        if (length < 0 && (errno == EPIPE || errno == EINTR)) /* EPIPE: records were overwritten */
            continue;
        if (length <= 0)
            return false;
        record->bytes[length] = '\0';
        record->bytes[strcspn(record->bytes, "\n")] = '\0';
        const char *text = strchr(record->bytes, ';');
        if (text != NULL && sscanf(record->bytes, "%*d,%" SCNd64 ",%" SCNd64, &record->sequence,
                                   &record->us) == 2) {
            record->message = text + 1;
            return true;
        }
    }
}

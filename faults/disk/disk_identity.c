/* SPDX-License-Identifier: MIT */
#include "faults/disk/disk_identity.h"

#include <fcntl.h>
#include <stdcountof.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "lib/base/owned.h"

enum { HEAD_SIZE = 2048, UUID_BYTES = 16 };

/* Offsets from the beginning of the device: xfs_format.h's xfs_dsb, ext4.h's ext4_super_block. */
static const struct {
    const char *type, *magic;
    size_t magic_at, uuid_at;
} layouts[] = {{"xfs", "XFSB", 0, 32}, {"ext4", "\x53\xef", 1080, 1128}};

static void write_uuid(const uint8_t *bytes, char uuid[DISK_UUID_SIZE])
{
    size_t length = 0;

    for (size_t i = 0; i < UUID_BYTES; i++) {
        if (i == 4 || i == 6 || i == 8 || i == 10)
            uuid[length++] = '-';
        snprintf(uuid + length, DISK_UUID_SIZE - length, "%02x", bytes[i]);
        length += 2;
    }
}

enum status disk_identify(const char *device, const char *type, struct disk_identity *ret_identity,
                          struct error *err)
{
    OWNED_FD int fd = open(device, O_RDONLY | O_CLOEXEC);
    uint8_t head[HEAD_SIZE];
    size_t i = 0, count = countof(layouts);

    *ret_identity = (struct disk_identity){0};
    if (fd < 0 || pread(fd, head, sizeof head, 0) != sizeof head)
        return error_system(err, "could not read %s", device);
    while (i < count && strcmp(layouts[i].type, type) != 0)
        i++;
    if (i == count)
        return error_set(err, STATUS_INVALID, "this node has no file system named \"%s\"", type);
    if (memcmp(head + layouts[i].magic_at, layouts[i].magic, strlen(layouts[i].magic)) != 0)
        return STATUS_OK;
    write_uuid(head + layouts[i].uuid_at, ret_identity->uuid);
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
#include "lib/kernel/mounts.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"

enum { MOUNT_FIELDS_BEFORE = 6 };

const char *disk_unescape(char *text)
{
    char *to = text;

    for (const char *from = text; *from != '\0'; to++) {
        unsigned code = 0;
        if (*from == '\\' && sscanf(from + 1, "%3o", &code) == 1) {
            *to = (char) code;
            from += 4;
        } else
            *to = *from++;
    }
    *to = '\0';
    return text;
}

/* ID PARENT MAJOR:MINOR ROOT POINT OPTIONS [TAG]... - TYPE SOURCE SUPER-OPTIONS */
static bool parse_mount(char *line, struct disk_mount *mount)
{
    char *before[MOUNT_FIELDS_BEFORE] = {NULL};
    char *rest = strstr(line, " - ");

    if (rest == NULL)
        return false;
    *rest = '\0';
    rest += 3;
    rest[strcspn(rest, "\n")] = '\0';
    for (size_t i = 0; i < MOUNT_FIELDS_BEFORE; i++)
        before[i] = strsep(&line, " ");
    const char *type = strsep(&rest, " ");
    char *source = strsep(&rest, " ");
    if (before[MOUNT_FIELDS_BEFORE - 1] == NULL || source == NULL || rest == NULL)
        return false;
    *mount = (struct disk_mount){.device = before[2],
                                 .root = disk_unescape(before[3]),
                                 .point = disk_unescape(before[4]),
                                 .options = before[5],
                                 .type = type,
                                 .source = disk_unescape(source),
                                 .super = rest};
    return true;
}

enum status disk_read_mounts(struct arena *arena, struct disk_mount **ret_mounts, size_t *ret_count,
                             struct error *err)
{
    OWNED_FILE FILE *file = fopen("/proc/self/mountinfo", "re");
    OWNED_MEMORY char *line = NULL;
    struct disk_mount *mounts = NULL, mount;
    size_t capacity = 0, room = 0, count = 0;

    if (file == NULL)
        return error_system(err, "could not open /proc/self/mountinfo");
    while (getline(&line, &capacity, file) > 0) {
        if (!parse_mount(arena_strdup(arena, line), &mount))
            continue;
        if (count == room) {
            room = room == 0 ? 64 : 2 * room;
            mounts = arena_grow(arena, mounts, count, room, sizeof *mounts);
        }
        mounts[count++] = mount;
    }
    *ret_mounts = mounts;
    *ret_count = count;
    return STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
#include "lib/kernel/mounts.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/data/list.h"
#include "lib/kernel/proc.h"

enum { MOUNT_FIELDS_BEFORE = 6 };

/* In place. White space and backslashes in paths are written in octal, as in "\040". */
static const char *unescape(char *text)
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
static bool parse_mount(char *line, struct mount_entry *mount)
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
    *mount = (struct mount_entry){.device = before[2],
                                  .root = unescape(before[3]),
                                  .point = unescape(before[4]),
                                  .options = before[5],
                                  .type = type,
                                  .source = unescape(source),
                                  .super = rest};
    return true;
}

enum status mounts_read(struct arena *arena, struct mount_entry **ret_mounts, size_t *ret_count,
                        struct error *err)
{
    return mounts_of(arena, PROC_SELF, ret_mounts, ret_count, err);
}

enum status mounts_of(struct arena *arena, pid_t pid, struct mount_entry **ret_mounts,
                      size_t *ret_count, struct error *err)
{
    const char *path = pid == PROC_SELF ? "/proc/self/mountinfo"
                                        : arena_printf(arena, "/proc/%d/mountinfo", (int) pid);
    OWNED_FILE FILE *file = fopen(path, "re");
    OWNED_MEMORY char *line = NULL;
    LIST_OF(struct mount_entry) mounts = {0};
    struct mount_entry mount;
    size_t capacity = 0;

    if (file == NULL)
        return error_system(err, "could not open %s", path);
    while (getline(&line, &capacity, file) > 0)
        if (parse_mount(arena_strdup(arena, line), &mount))
            *LIST_ADD(arena, mounts) = mount;
    *ret_mounts = mounts.items;
    *ret_count = mounts.count;
    return STATUS_OK;
}

/* After a heading: "/swapfile file 1048572 0 -2". The fourth word is the current use. */
size_t swaps_read(struct arena *arena, struct swap_area **ret_areas)
{
    OWNED_FILE FILE *file = fopen("/proc/swaps", "re");
    OWNED_MEMORY char *line = NULL;
    LIST_OF(struct swap_area) areas = {0};
    size_t capacity = 0;

    for (bool heading = true; file != NULL && getline(&line, &capacity, file) > 0;
         heading = false) {
        char *words[5], *copy = arena_strdup(arena, line), *rest = NULL;

        for (size_t i = 0; i < 5; i++)
            words[i] = strtok_r(i == 0 ? copy : NULL, " \t\n", &rest);
        if (heading || words[4] == NULL)
            continue;
        LIST_ADD(arena, areas, unescape(words[0]), words[1], words[2], words[4]);
    }
    *ret_areas = areas.items;
    return areas.count;
}

/* SPDX-License-Identifier: MIT */
/* Mounts, the loop devices below them, and swap areas. */
#include <stdcountof.h>
#include <string.h>

#include "agents/fingerprint/fingerprint.h"
#include "faults/disk/disk.h"
#include "faults/disk/disk_device.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/text.h"

static const char own_prefix[] = "ordeal";

/* --- mounts ---------------------------------------------------------------------------------- */

static const char *backing_file(struct arena *arena, const char *device)
{
    return fingerprint_text(arena, arena_printf(arena, "/sys/block/%s/loop/backing_file", device));
}

static const char *mapper_name(struct arena *arena, const char *source)
{
    const char *name = fingerprint_text(
        arena, arena_printf(arena, "/sys/block/%s/dm/name", source + strlen("/dev/")));

    return name == NULL ? source : arena_printf(arena, "/dev/mapper/%s", name);
}

/* A loop device by its file, a mapped one by its name: numbers may be others after a boot. */
static const char *device_name(struct arena *arena, const char *source)
{
    if (strncmp(source, "/dev/dm-", 8) == 0)
        return mapper_name(arena, source);
    if (strncmp(source, "/dev/loop", 9) != 0)
        return source;
    const char *backing = backing_file(arena, source + strlen("/dev/"));
    return backing == NULL ? source : arena_printf(arena, "loop:%s", backing);
}

/* A device-mapper layer that was made by hand is gone after a boot, and its file system is not. */
static json_t *links_of(const char *name)
{
    return disk_name_can_change(name) || path_is_within(name, "/dev/mapper")
               ? disk_device_links(name)
               : NULL;
}

/* What comes and goes with logins, services and containers of others. */
static bool is_fleeting(const struct mount_entry *mount)
{
    static const char *const below[] = {"/run/user/", "/run/credentials/", "/run/netns/"};

    for (size_t i = 0; i < countof(below); i++)
        if (strncmp(mount->point, below[i], strlen(below[i])) == 0)
            return true;
    return strcmp(mount->type, "nsfs") == 0;
}

static void add_mount(struct arena *arena, json_t *mounts, const struct mount_entry *mount)
{
    /* the file system itself may have become read-only, whatever the mount says */
    const char *whole =
        strncmp(mount->super, "ro", 2) == 0 && (mount->super[2] == ',' || mount->super[2] == '\0')
            ? "ro"
            : "rw";

    fingerprint_add(mounts, mount->point,
                    json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:o*}", "root", mount->root, "type",
                              mount->type, "source", device_name(arena, mount->source), "options",
                              mount->options, "file_system", whole, "_device", mount->source,
                              "_links", links_of(mount->source)));
}

/* --- loop devices ---------------------------------------------------------------------------- */

static bool is_named_ours(const char *path)
{
    return text_starts_with(path_base(path), own_prefix);
}

/*
 * sysfs shows the loop devices of the whole host. This node's are those that are mounted here, and
 * those whose file lies in the agent's state folder or has a name of ours.
 */
static void add_loops(struct arena *arena, const char *state_folder, const json_t *mounted,
                      json_t *loops)
{
    OWNED_DIR DIR *folder = opendir("/sys/block");
    const struct dirent *entry;

    /* no sysfs: no loop devices that we could have made */
    while (folder != NULL && (entry = readdir(folder)) != NULL) {
        const char *backing = backing_file(arena, entry->d_name);
        if (backing != NULL && (json_object_get(mounted, entry->d_name) != NULL ||
                                path_is_within(backing, state_folder) || is_named_ours(backing)))
            fingerprint_add(loops, backing, json_pack("{s:s}", "_device", entry->d_name));
    }
}

enum status fingerprint_mounts(const struct method_call *call, json_t *fingerprint,
                               struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    OWNED_JSON json_t *mounted = json_object();
    json_t *all = fingerprint_of(fingerprint, "mounts");
    struct mount_entry *mounts = NULL;
    size_t count = 0;
    enum status status = mounts_read(arena, &mounts, &count, err);

    for (size_t i = 0; i < count; i++) {
        if (!is_fleeting(&mounts[i]))
            add_mount(arena, all, &mounts[i]);
        if (strncmp(mounts[i].source, "/dev/loop", 9) == 0)
            json_object_set_new(mounted, mounts[i].source + strlen("/dev/"), json_true());
    }
    if (status == STATUS_OK)
        add_loops(arena, call->state_folder, mounted, fingerprint_of(fingerprint, "loops"));
    return status;
}

/* --- swap ------------------------------------------------------------------------------------ */

/*
 * Negative priorities are the kernel's own, and it renumbers them. The swap of a lab comes and goes
 * with that lab, which need not be the lab of this node.
 */
enum status fingerprint_swaps(const struct method_call *, json_t *fingerprint, struct error *)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *swaps = fingerprint_of(fingerprint, "swaps");
    struct swap_area *areas = NULL;
    size_t count = swaps_read(arena, &areas);

    for (size_t i = 0; i < count; i++)
        if (!path_is_within(areas[i].path, "/var/lib/ordeal/labs"))
            fingerprint_add(swaps, areas[i].path,
                            json_pack("{s:s, s:s, s:s, s:o*}", "type", areas[i].type, "size_kib",
                                      areas[i].size_kib, "priority",
                                      areas[i].priority[0] == '-' ? "any" : areas[i].priority,
                                      "_links", links_of(areas[i].path)));
    return STATUS_OK;
}

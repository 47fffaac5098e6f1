/* SPDX-License-Identifier: MIT */
/* What a boot changes by itself: the kernel's state, and the names and numbers of disks. */
#include <stdcountof.h>
#include <stdlib.h>
#include <string.h>

#include "faults/disk/disk_device.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/residue/residue_class.h"

bool residue_rebooted(const struct residue_question *question)
{
    const char *now = json_text(question->after, "boot_id", "");

    return strcmp(json_text(question->before, "boot_id", now), now) != 0;
}

/* ---- the kernel's state ---- */

/* The memory that a kernel finds varies by a few pages, and so does a limit that is a share of it.
 */
static bool is_tighter(const struct residue_item *item)
{
    const double tolerance = 0.01;
    const char *old = residue_old(item, "value"), *new = residue_member(item, "value");

    if (strncmp(new, "max", strlen("max")) == 0 || new[0] == '-')
        return false;
    return strncmp(old, "max", strlen("max")) == 0 || old[0] == '-' ||
           strtod(new, NULL) < (1 - tolerance) * strtod(old, NULL);
}

/* A disk, an image or a server's export, as opposed to the kernel's file systems and containers'.
 */
static bool holds_storage(const json_t *mount)
{
    const char *source = json_text(mount, "source", "");

    return source[0] == '/' || strchr(source, ':') != NULL;
}

bool residue_is_of_boot(const char *class, const struct residue_item *item)
{
    static const char *const set_up_anew[] = {"sysctls", "nft", "iptables", "tc", "loops"};

    if (!residue_rebooted(item->question))
        return false;
    for (size_t i = 0; i < countof(set_up_anew); i++)
        if (strcmp(class, set_up_anew[i]) == 0)
            return true;
    if (strcmp(class, "mounts") == 0)
        return !holds_storage(item->before) && !holds_storage(item->after);
    if (strcmp(class, "cgroup_limits") == 0)
        return !is_tighter(item);
    return strcmp(class, "cgroup_io") == 0 && item->change == RESIDUE_REMOVED;
}

/* ---- disks ---- */

const char *residue_disk_link(const json_t *item)
{
    return json_string_value(json_array_get(json_object_get(item, "_links"), 0));
}

/* One link is enough: a new file system changes the UUID, and a virtual disk may have no serial. */
static bool share_link(const json_t *one, const json_t *other)
{
    const json_t *left = json_object_get(one, "_links"), *right = json_object_get(other, "_links");

    for (size_t i = 0; i < json_array_size(left); i++)
        for (size_t j = 0; j < json_array_size(right); j++)
            if (json_equal(json_array_get(left, i), json_array_get(right, j)))
                return true;
    return false;
}

/* Hosts without udev and earlier agents give no links. */
static bool both_have_links(const json_t *one, const json_t *other)
{
    return residue_disk_link(one) != NULL && residue_disk_link(other) != NULL;
}

static void rename_sources(json_t *mounts, const json_t *now)
{
    const char *point;
    json_t *old;

    json_object_foreach(mounts, point, old)
    {
        const json_t *new = json_object_get(now, point);
        bool same = both_have_links(old, new)
                        ? share_link(old, new)
                        : disk_name_can_change(json_text(old, "source", "")) &&
                              disk_name_can_change(json_text(new, "source", ""));
        if (same)
            json_object_set(old, "source", json_object_get(new, "source"));
        else if (residue_disk_link(old) != NULL)
            json_object_set_new(old, "source", json_string(residue_disk_link(old)));
    }
}

static bool same_member(const json_t *one, const json_t *other, const char *name)
{
    return strcmp(json_text(one, name, ""), json_text(other, name, "")) == 0;
}

/* Of a swap area or an I/O limit. Without links, what looks the same after a boot is the same. */
static bool is_same_item(const json_t *old, const json_t *new, bool rebooted)
{
    if (!same_member(old, new, "file"))
        return false;
    if (both_have_links(old, new))
        return share_link(old, new);
    return rebooted && same_member(old, new, "value") && same_member(old, new, "type") &&
           same_member(old, new, "size_kib") && same_member(old, new, "priority");
}

/* The key that it has now, which no other item has taken; NULL: it is not there. */
static const char *key_now(const json_t *old, const json_t *now, const json_t *taken, bool rebooted)
{
    const char *key;
    json_t *new;

    json_object_foreach((json_t *) (uintptr_t) now, key, new)
    {
        if (json_object_get(taken, key) == NULL && is_same_item(old, new, rebooted))
            return key;
    }
    return NULL;
}

/* What is not there any more must not be compared with the disk that has its name now. */
static const char *key_of_missing(struct arena *arena, const char *key, const json_t *old,
                                  bool rebooted)
{
    const char *link = residue_disk_link(old), *file = json_text(old, "file", NULL);

    if (link == NULL)
        return rebooted ? arena_printf(arena, "%s #before", key) : key;
    return file == NULL ? link : arena_printf(arena, "%s %s", file, link);
}

static void rename_keys(json_t *before, const json_t *after, const char *section, bool rebooted)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const json_t *now = json_object_get(after, section);
    const char *key;
    json_t *old;

    if (json_object_get(before, section) == NULL)
        return;
    json_t *renamed = json_object();
    json_object_foreach(json_object_get(before, section), key, old)
    {
        const char *name = key;
        if (json_object_get(old, "device") != NULL || disk_name_can_change(key)) {
            name = key_now(old, now, renamed, rebooted);
            name = name != NULL ? name : key_of_missing(arena, key, old, rebooted);
        }
        const json_t *new = json_object_get(now, name);
        json_object_set(old, "device", json_object_get(new, "device"));
        if (rebooted) /* zram takes a share of the memory */
            json_object_set(old, "size_kib", json_object_get(new, "size_kib"));
        json_object_set(renamed, name, old);
    }
    json_object_set_new(before, section, renamed);
}

json_t *residue_with_present_names(const struct residue_question *question)
{
    json_t *before = json_deep_copy(question->before);

    rename_sources(json_object_get(before, "mounts"), json_object_get(question->after, "mounts"));
    rename_keys(before, question->after, "swaps", residue_rebooted(question));
    rename_keys(before, question->after, "cgroup_io", residue_rebooted(question));
    return before;
}

/* SPDX-License-Identifier: MIT */
/*
 * Volumes under test that hang, are dead, or have a faulty device-mapper table: nothing else on the
 * node shows it before they are used.
 */
#include <string.h>

#include "agents/fingerprint/fingerprint.h"
#include "faults/disk/disk.h"
#include "faults/disk/disk_device.h"
#include "faults/disk/disk_health.h"
#include "faults/disk/mapper.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { TABLE_MAX = 64 * 1024 };

/* ---- device-mapper ---- */

/* "259:1 2048", with a path for the number: the text may be used after another boot. */
static void write_mapping(const char *params, struct buffer *text)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const char *offset = strchrnul(params, ' ');
    const char *number = arena_strndup(arena, params, (size_t) (offset - params));
    OWNED_JSON json_t *links = disk_number_links("/sys", number);

    /* the last is by serial number; a UUID may be that of the mapped device, too */
    buffer_printf(text, "%s%s\\n",
                  links == NULL
                      ? number
                      : json_string_value(json_array_get(links, json_array_size(links) - 1)),
                  offset);
}

/* As dmsetup reads it, with \n for the ends of lines; null when it has other targets, too. */
static json_t *linear_text(const json_t *table)
{
    OWNED_JSON json_t *linear = mapper_as_linear(table);
    OWNED_BUFFER struct buffer text = BUFFER(TABLE_MAX);

    for (size_t i = 0; i < json_array_size(linear); i++) {
        const json_t *segment = json_array_get(linear, i);
        buffer_printf(&text, "%lld %lld linear ", (long long) json_number(segment, "start", 0),
                      (long long) json_number(segment, "length", 0));
        write_mapping(json_text(segment, "params", ""), &text);
    }
    return linear == NULL || text.overflow ? json_null() : json_string(buffer_text(&text));
}

/* The mapping itself is not compared: it changes with lvextend, and its numbers with a boot. */
static void add_device(json_t *devices, const struct mapper_device *device, const char *point)
{
    const char *target = mapper_uses(device->live, "delay")    ? "delay"
                         : mapper_uses(device->live, "flakey") ? "flakey"
                                                               : NULL;
    bool inactive = json_array_size(device->inactive) > 0;
    const char *state = device->suspended ? "suspended" : inactive ? "inactive table" : "running";

    json_object_set_new(devices, device->name,
                        json_pack("{s:o, s:b, s:s*, s:o}", "value",
                                  target == NULL ? json_string(state)
                                                 : json_sprintf("%s, target %s", state, target),
                                  "_inactive", inactive, "_suspended_at",
                                  device->suspended ? point : NULL, "_linear",
                                  target == NULL ? json_null() : linear_text(device->live)));
}

/* ---- file systems ---- */

/* What is not mounted is told by the mounts. */
static enum status add_volume(json_t *fingerprint, const char *name, const char *path,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct disk_state state;
    struct mapper_device device = {0};
    struct mount_entry mount;

    TRY(disk_find_mount(arena, path, &mount, err));
    if (mapper_read(arena, mapper_number(mount.device), &device, NULL) == STATUS_OK)
        add_device(fingerprint_of(fingerprint, "device_mapper"), &device, mount.point);
    if (device.suspended) /* any access would block */
        return STATUS_OK;
    TRY(disk_look(mount.point, &state, err));
    json_object_set_new(
        fingerprint_of(fingerprint, "volumes"), mount.point,
        json_pack("{s:s, s:s}", "value", disk_health_text(state.health), "_volume", name));
    return STATUS_OK;
}

enum status fingerprint_volumes(const struct method_call *call, json_t *fingerprint,
                                struct error *err)
{
    const json_t *listed = call->session == NULL ? NULL : call->session->volumes;
    const char *name;
    json_t *path;

    fingerprint_of(fingerprint, "volumes");
    fingerprint_of(fingerprint, "device_mapper");
    json_object_foreach((json_t *) (uintptr_t) listed, name, path)
    {
        if (json_is_string(path))
            TRY(add_volume(fingerprint, name, json_string_value(path), err));
    }
    return STATUS_OK;
}

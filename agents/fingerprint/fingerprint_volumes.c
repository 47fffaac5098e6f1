/* SPDX-License-Identifier: MIT */
/* Volumes under test that hang or are dead: nothing else on the node shows it before it is used. */
#include "agents/fingerprint/fingerprint.h"
#include "faults/disk/disk.h"
#include "faults/disk/disk_health.h"
#include "lib/base/owned.h"

/* What is not mounted is told by the mounts. */
static enum status add_volume(json_t *volumes, const char *name, const char *path,
                              struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct disk_state state;
    struct disk_mount mount;
    enum status status = disk_find_mount(arena, path, &mount, err);

    if (status == STATUS_OK)
        status = disk_look(mount.point, &state, err);
    if (status == STATUS_OK)
        json_object_set_new(
            volumes, mount.point,
            json_pack("{s:s, s:s}", "value", disk_health_text(state.health), "_volume", name));
    return status;
}

enum status fingerprint_volumes(const struct method_call *call, json_t *fingerprint,
                                struct error *err)
{
    json_t *volumes = fingerprint_of(fingerprint, "volumes"), *path;
    const json_t *listed = call->session == NULL ? NULL : call->session->volumes;
    enum status status = STATUS_OK;
    const char *name;

    json_object_foreach((json_t *) (uintptr_t) listed, name, path)
    {
        if (status == STATUS_OK && json_is_string(path))
            status = add_volume(volumes, name, json_string_value(path), err);
    }
    return status;
}

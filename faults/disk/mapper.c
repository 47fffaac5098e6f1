/* SPDX-License-Identifier: MIT */
#include "faults/disk/mapper.h"

#include <errno.h>
#include <fcntl.h>
#include <linux/dm-ioctl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/sysmacros.h>

#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { REQUEST_BYTES = 256 * 1024, SEGMENT_ALIGNMENT = 8 };

static const char control_path[] = "/dev/mapper/control";

/* ---- requests ---- */

/* The header is followed by room for a table, of which `data_size` says how much is in use. */
static struct dm_ioctl *request_new(struct arena *arena, dev_t number, size_t size)
{
    struct dm_ioctl *request = arena_alloc(arena, size + 1);

    *request = (struct dm_ioctl){.version = {DM_VERSION_MAJOR},
                                 .data_size = (uint32_t) size,
                                 .data_start = sizeof *request,
                                 .dev = number};
    return request;
}

static struct dm_ioctl *request_named(struct arena *arena, const char *name)
{
    struct dm_ioctl *request = request_new(arena, 0, 2 * sizeof *request);

    snprintf(request->name, sizeof request->name, "%s", name);
    return request;
}

/* STATUS_NOT_FOUND: there is no such device, or no device-mapper. */
static enum status submit(unsigned long command, struct dm_ioctl *request, const char *action,
                          struct error *err)
{
    OWNED_FD int control = open(control_path, O_RDWR | O_CLOEXEC);

    if (control < 0 && (errno == ENOENT || errno == ENODEV))
        return error_set(err, STATUS_NOT_FOUND, "this kernel has no device-mapper");
    if (control < 0)
        return error_system(err, "could not open %s", control_path);
    if (ioctl(control, command, request) == 0)
        return STATUS_OK;
    if (errno == ENXIO && command != DM_TABLE_LOAD)
        return error_set(err, STATUS_NOT_FOUND, "device-mapper has no such device");
    return error_system(err, "device-mapper could not %s", action);
}

static enum status command_on(dev_t number, unsigned long command, uint32_t flags,
                              const char *action, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct dm_ioctl *request = request_new(arena, number, sizeof *request);

    request->flags = flags;
    return submit(command, request, action, err);
}

bool mapper_available(void)
{
    return command_on(0, DM_VERSION, 0, "report its version", NULL) == STATUS_OK;
}

bool mapper_has_target(const char *target)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return submit(DM_GET_TARGET_VERSION, request_named(arena, target), "find a target", NULL) ==
           STATUS_OK;
}

dev_t mapper_number(const char *device)
{
    char *colon = NULL, *end = NULL;
    unsigned long high = strtoul(device, &colon, 10);
    unsigned long low = *colon == ':' ? strtoul(colon + 1, &end, 10) : 0;

    return end != NULL && *end == '\0' ? makedev((unsigned) high, (unsigned) low) : 0;
}

/* ---- tables ---- */

static json_t *segment_new(json_int_t start, json_int_t length, const char *target,
                           const char *params)
{
    return json_pack("{s:I, s:I, s:s, s:s*}", "start", start, "length", length, "target", target,
                     "params", params);
}

json_t *mapper_linear(json_int_t start, json_int_t length, const char *params)
{
    return segment_new(start, length, "linear", params);
}

/* The parameters of these targets begin with "DEVICE OFFSET". */
static bool maps_linearly(const char *target)
{
    return strcmp(target, "linear") == 0 || strcmp(target, "delay") == 0 ||
           strcmp(target, "flakey") == 0;
}

json_t *mapper_as_linear(const json_t *table)
{
    OWNED_JSON json_t *linear = json_array();

    for (size_t i = 0; i < json_array_size(table); i++) {
        const json_t *segment = json_array_get(table, i);
        char device[32], offset[32], params[64];
        if (sscanf(json_text(segment, "params", ""), "%31s %31s", device, offset) != 2)
            return NULL;
        snprintf(params, sizeof params, "%s %s", device, offset);
        json_array_append_new(linear, mapper_linear(json_number(segment, "start", 0),
                                                    json_number(segment, "length", 0), params));
    }
    return json_incref(linear);
}

bool mapper_uses(const json_t *table, const char *target)
{
    for (size_t i = 0; i < json_array_size(table); i++)
        if (strcmp(json_text(json_array_get(table, i), "target", ""), target) == 0)
            return true;
    return false;
}

/* In a reply, `next` counts from the first segment. */
static json_t *parse_table(const struct dm_ioctl *reply)
{
    const char *first = (const char *) reply + reply->data_start;
    json_t *table = json_array();
    struct dm_target_spec spec = {0};

    for (uint32_t i = 0; i < reply->target_count; i++) {
        const char *at = first + spec.next;
        memcpy(&spec, at, sizeof spec);
        json_array_append_new(
            table,
            segment_new((json_int_t) spec.sector_start, (json_int_t) spec.length, spec.target_type,
                        maps_linearly(spec.target_type) ? at + sizeof spec : NULL));
    }
    return table;
}

/* `flags` choose the table. Of the reply only its header is kept. */
static enum status read_table(struct arena *arena, dev_t number, uint32_t flags,
                              struct dm_ioctl *ret_header, json_t **ret_table, struct error *err)
{
    struct dm_ioctl *request = request_new(arena, number, REQUEST_BYTES);

    request->flags = flags | DM_STATUS_TABLE_FLAG | DM_SECURE_DATA_FLAG;
    enum status status = submit(DM_TABLE_STATUS, request, "report a table", err);
    if (status == STATUS_OK && (request->flags & DM_BUFFER_FULL_FLAG) != 0)
        status = error_set(err, STATUS_UNSUPPORTED, "the table of %s exceeds %d bytes",
                           request->name, REQUEST_BYTES);
    if (status == STATUS_OK) {
        *ret_header = *request;
        *ret_table = json_own(arena, parse_table(request));
    }
    explicit_bzero(request, REQUEST_BYTES);
    return status;
}

enum status mapper_read(struct arena *arena, dev_t number, struct mapper_device *ret_device,
                        struct error *err)
{
    struct dm_ioctl header = {0};
    json_t *live = NULL, *inactive = NULL;

    TRY(read_table(arena, number, DM_QUERY_INACTIVE_TABLE_FLAG, &header, &inactive, err));
    TRY(read_table(arena, number, 0, &header, &live, err));
    *ret_device = (struct mapper_device){.name = arena_strdup(arena, header.name),
                                         .uuid = arena_strdup(arena, header.uuid),
                                         .suspended = (header.flags & DM_SUSPEND_FLAG) != 0,
                                         .read_only = (header.flags & DM_READONLY_FLAG) != 0,
                                         .live = live,
                                         .inactive = inactive};
    return STATUS_OK;
}

/* In a request, `next` counts from the segment itself. False: there is no room for it. */
static bool append_segment(struct dm_ioctl *request, const json_t *segment)
{
    const char *params = json_text(segment, "params", "");
    size_t length = strlen(params) + 1;
    size_t padded = (length + SEGMENT_ALIGNMENT - 1) / SEGMENT_ALIGNMENT * SEGMENT_ALIGNMENT;
    struct dm_target_spec spec = {.sector_start = (uint64_t) json_number(segment, "start", 0),
                                  .length = (uint64_t) json_number(segment, "length", 0),
                                  .next = (uint32_t) (sizeof spec + padded)};
    char *at = (char *) request + request->data_size;

    if (request->data_size + sizeof spec + padded > REQUEST_BYTES)
        return false;
    snprintf(spec.target_type, sizeof spec.target_type, "%s", json_text(segment, "target", ""));
    memcpy(at, &spec, sizeof spec);
    memcpy(at + sizeof spec, params, length);
    request->data_size += spec.next;
    request->target_count++;
    return true;
}

enum status mapper_load(dev_t number, const json_t *table, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct dm_ioctl *request = request_new(arena, number, REQUEST_BYTES);

    request->data_size = sizeof *request;
    for (size_t i = 0; i < json_array_size(table); i++)
        if (!append_segment(request, json_array_get(table, i)))
            return error_set(err, STATUS_UNSUPPORTED, "the table exceeds %d bytes", REQUEST_BYTES);
    return submit(DM_TABLE_LOAD, request, "load a table", err);
}

enum status mapper_resume(dev_t number, struct error *err)
{
    return command_on(number, DM_DEV_SUSPEND, DM_SKIP_LOCKFS_FLAG, "resume a device", err);
}

enum status mapper_suspend(dev_t number, struct error *err)
{
    return command_on(number, DM_DEV_SUSPEND, DM_SUSPEND_FLAG | DM_SKIP_LOCKFS_FLAG,
                      "suspend a device", err);
}

enum status mapper_clear(dev_t number, struct error *err)
{
    return command_on(number, DM_TABLE_CLEAR, 0, "drop an inactive table", err);
}

/* ---- devices ---- */

enum status mapper_create(const char *name, dev_t *ret_number, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct dm_ioctl *request = request_named(arena, name);

    snprintf(request->uuid, sizeof request->uuid, "%s", name);
    TRY(submit(DM_DEV_CREATE, request, "create a device", err));
    *ret_number = request->dev;
    return STATUS_OK;
}

enum status mapper_remove(const char *name, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct dm_ioctl *request = request_named(arena, name);

    request->flags = DM_DEFERRED_REMOVE;
    enum status status = submit(DM_DEV_REMOVE, request, "remove a device", err);
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

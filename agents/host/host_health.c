/* SPDX-License-Identifier: MIT */
#include "agents/host/host_health.h"

#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <linux/nvme_ioctl.h>
#include <stdcountof.h>
#include <string.h>

#include "agents/host/host_facts.h"
#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/utf8.h"
#include "lib/data/json.h"
#include "lib/kernel/kmsg.h"
#include "lib/os/container.h"

enum { GET_LOG_PAGE = 0x02, HEALTH_LOG = 0x02 };

/* ---- which devices ---- */

struct devices {
    struct arena *arena;
    const char *root;
    json_t *directories; /* its keys, in sysfs */
    const char *unknown;
};

static bool is_named(const char *directory, const char *pattern)
{
    return fnmatch(pattern, path_base(directory), 0) == 0;
}

static void add_devices(struct devices *found, const char *path)
{
    struct mount_entry mount;

    if (path == NULL || disk_find_mount(found->arena, path, &mount, NULL) != STATUS_OK)
        return;
    const struct texts below = host_mount_devices(found->arena, found->root, &mount);
    if (below.count == 0 && strcmp(mount.type, "tmpfs") != 0)
        found->unknown = arena_printf(found->arena, "sysfs shows no block device for %s (%s)",
                                      mount.point, mount.type);
    EACH (directory, below)
        if (is_named(*directory, "nvme*") || is_named(*directory, "md*"))
            json_object_set_new(found->directories, *directory, json_true());
}

static struct devices find_devices(struct arena *arena, const char *root,
                                   const struct session *session)
{
    struct devices found = {arena, root, json_own(arena, json_object()), NULL};
    const struct values volumes = {session->volumes};

    if (host_attribute(arena, root, "sys/block/{nvme,md}*/size")[0] == '\0')
        return found;
    if (session->is_database) {
        add_devices(&found, session->database.data);
        add_devices(&found, container_server_path(arena, session->database.data,
                                                  session->database.container_data, "pg_wal"));
    }
    EACH_KEY (volume, volumes)
        add_devices(&found, values_text(volumes, volume));
    return found;
}

bool host_health_applies(const char *root, const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct devices found = find_devices(arena, root, session);

    return json_object_size(found.directories) > 0 || found.unknown != NULL;
}

/* ---- drives and arrays ---- */

/* Little-endian. A counter of 128 bits stops at the largest integer. */
static int64_t field(const uint8_t *log, size_t offset, size_t bytes)
{
    int64_t value = 0;

    for (size_t i = bytes; i-- > 0;)
        value = value > INT64_MAX >> CHAR_BIT ? INT64_MAX : value << CHAR_BIT | log[offset + i];
    return value;
}

/* The drive counts both of the times in two levels of severity. */
struct sample_drive host_health_of_log(const uint8_t log[NVME_HEALTH_LOG_BYTES])
{
    return (struct sample_drive){.critical_warning = KNOWN(log[0]),
                                 .temperature_k = {field(log, 1, 2), field(log, 1, 2) != 0},
                                 .available_spare = KNOWN(log[3]),
                                 .spare_threshold = KNOWN(log[4]),
                                 .percentage_used = KNOWN(log[5]),
                                 .unsafe_shutdowns = KNOWN(field(log, 144, 16)),
                                 .media_errors = KNOWN(field(log, 160, 16)),
                                 .hot_minutes = KNOWN(field(log, 192, 4) + field(log, 196, 4)),
                                 .throttled_s = KNOWN(field(log, 224, 4) + field(log, 228, 4))};
}

/* The command has no timeout of its own: the kernel resets the controller when one expires. */
static struct sample_drive read_drive(struct arena *arena, const char *root, const char *directory)
{
    uint8_t log[NVME_HEALTH_LOG_BYTES] = {0};
    struct nvme_admin_cmd command = {.opcode = GET_LOG_PAGE,
                                     .nsid = UINT32_MAX, /* of the whole controller */
                                     .addr = (uintptr_t) log,
                                     .data_len = sizeof log,
                                     .cdw10 = (sizeof log / 4 - 1) << 16 | HEALTH_LOG};
    const char *name = path_base(directory);
    OWNED_FD int fd = open(arena_printf(arena, "%s/dev/%s", root, name), O_RDONLY | O_CLOEXEC);
    int result = fd < 0 ? -1 : ioctl(fd, NVME_IOCTL_ADMIN_CMD, &command);
    struct sample_drive drive = {.failure = KNOWN(result < 0 ? errno : EIO)};

    if (result == 0) /* above 0: the drive's status code */
        drive = host_health_of_log(log);
    drive.name = name;
    drive.serial = host_attribute(arena, directory, "device/serial");
    return drive;
}

/* RAID0 has no `degraded` or `sync_action`. Its state becomes "broken" when a member is gone. */
static struct sample_array read_array(struct arena *arena, const char *directory)
{
    return (struct sample_array){
        .name = path_base(directory),
        .state = host_attribute(arena, directory, "md/array_state"),
        .sync_action = host_attribute(arena, directory, "md/sync_action"),
        .degraded = strtol(host_attribute(arena, directory, "md/degraded"), NULL, 10)};
}

/* ---- the kernel's log ---- */

/*
 * The messages of drivers/nvme/host and of the block layer. Their severity does not help: a healthy
 * drive causes errors for commands that it lacks, and some timeouts are logged as information.
 */
static bool is_error_or_reset(const char *message)
{
    static const char *const patterns[] = {
        /* timeouts */
        "nvme*: I/O * timeout*",
        "nvme nvme*: queue *: timeout *",
        "nvme nvme*: io timeout*",
        "nvme nvme*: failed nvme_keep_alive*",
        "nvme nvme*: keep-alive failed*",
        /* resets, also after a PCIe error, and controllers that the driver gives up */
        "nvme nvme*: *reset controller*",
        "nvme nvme*: *resetting controller*",
        "nvme nvme*: controller is down*",
        "nvme nvme*: Device not ready*",
        "nvme nvme*: * state error detected*",
        "nvme nvme*: restart after slot reset*",
        "nvme nvme*: *[Rr]eset failure*",
        "nvme nvme*: Removing after probe failure*",
        "nvme nvme*: IO queues lost*",
        "nvme nvme*: invalid id * completed*",
        "nvme *: PCIe Bus Error: severity=Uncorrect*",
        /* lost connections and paths */
        "nvme nvme*: starting error recovery*",
        "nvme nvme*: Reconnecting in *",
        "nvme nvme*: controller connectivity lost*",
        "nvme nvme*: failfast expired*",
        "nvme nvme*: * digest error*",
        "block nvme*: no * path - *",
        /* media errors, and any failed read, write or flush */
        "nvme*: * @ LBA *(sct 0x2 /*",
        "* error, dev nvme*, sector * op 0x[012]:*",
    };

    for (size_t i = 0; i < countof(patterns); i++)
        if (fnmatch(patterns[i], message, 0) == 0)
            return true;
    return false;
}

/* Of every controller, since sysfs no longer relates one that has failed to its volume. */
static const struct nvme_message *read_messages(struct arena *arena, struct nvme_messages *messages)
{
    struct nvme_message *last = arena_alloc(arena, sizeof *last);
    struct kmsg_record record;

    if (messages->fd < 0)
        return NULL;
    while (kmsg_next(messages->fd, &record)) {
        if (!is_error_or_reset(record.message))
            continue;
        messages->us = record.us;
        utf8_print(messages->last, sizeof messages->last, "%s", record.message);
    }
    *last = (struct nvme_message){.text = arena_strdup(arena, messages->last), .us = messages->us};
    return last;
}

struct nvme_sample host_health(struct arena *arena, const char *root, const struct session *session,
                               struct nvme_messages *messages)
{
    const struct devices found = find_devices(arena, root, session);
    size_t most = json_object_size(found.directories) + 1;
    struct sample_drive *drives = arena_array(arena, most, sizeof *drives);
    struct sample_array *arrays = arena_array(arena, most, sizeof *arrays);
    struct nvme_sample sample = {
        .drives.items = drives, .arrays.items = arrays, .unknown = found.unknown};

    EACH_KEY (directory, (struct values){found.directories}) {
        if (is_named(directory, "md*"))
            arrays[sample.arrays.count++] = read_array(arena, directory);
        else
            drives[sample.drives.count++] = read_drive(arena, root, directory);
    }
    sample.kernel = read_messages(arena, messages);
    return sample;
}

/* SPDX-License-Identifier: MIT */
#include "agents/sampler/nvme_health.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/nvme_ioctl.h>
#include <signal.h>
#include <string.h>

#include "agents/host/host_facts.h"
#include "agents/load/descriptors.h"
#include "lib/base/clock.h"
#include "lib/base/file.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"

enum { GET_LOG_PAGE = 0x02, HEALTH_LOG = 0x02, DRIVES_MAX = 32, NAME_SIZE = 32, LINE_SIZE = 16384 };

/* Little-endian, as in the NVMe base specification. */
static const struct field {
    const char *key;
    size_t offset, bytes;
    bool zero_is_unknown;
} fields[] = {
    {"critical_warning", 0, 1, false}, {"temperature_k", 1, 2, true},
    {"available_spare", 3, 1, false},  {"spare_threshold", 4, 1, false},
    {"percentage_used", 5, 1, false},  {"media_errors", 160, 16, false},
};

/* What the child sends for each drive. A write of this size to a pipe is atomic. */
struct reading {
    int64_t t_ns; /* the same for all drives of a sample */
    bool first, last;
    int error; /* errno; 0: `log` is valid */
    char name[NAME_SIZE];
    uint8_t log[NVME_HEALTH_LOG_BYTES];
};
_Static_assert(sizeof(struct reading) <= PIPE_BUF, "readings must arrive in one piece");

/* ---- which drives ---- */

static void add_drives(struct arena *arena, const char *path, json_t *names)
{
    struct mount_entry mount;

    if (path == NULL || disk_find_mount(arena, path, &mount, NULL) != STATUS_OK)
        return;
    OWNED_JSON json_t *facts = host_mount_facts("", &mount);
    const json_t *drives = json_object_get(facts, "drives");
    for (size_t i = 0; i < json_array_size(drives) && json_object_size(names) < DRIVES_MAX; i++) {
        const char *name = json_text(json_array_get(drives, i), "name", "");
        if (strncmp(name, "nvme", strlen("nvme")) == 0)
            json_object_set_new(names, name, json_true());
    }
}

/* An object whose keys are names, such as "nvme0n1". */
static json_t *find_drives(const struct session *session)
{
    OWNED_ARENA struct arena *arena = arena_new();
    json_t *names = json_object(), *path;
    const char *volume;

    if (session->is_database)
        add_drives(arena, session->database.data, names);
    json_object_foreach((json_t *) (uintptr_t) session->volumes, volume, path)
    {
        add_drives(arena, json_string_value(path), names);
    }
    return names;
}

bool nvme_health_has_drive(const struct session *session)
{
    OWNED_JSON json_t *names = access("/sys/class/nvme", F_OK) == 0 ? find_drives(session) : NULL;

    return json_object_size(names) > 0;
}

/* ---- the child ---- */

/*
 * The command has no timeout of its own, because the kernel resets the controller when one expires.
 * Returns 0, or an errno.
 */
static int read_log(struct reading *reading)
{
    char path[PATH_MAX];
    struct nvme_admin_cmd command = {.opcode = GET_LOG_PAGE,
                                     .nsid = UINT32_MAX, /* of the whole controller */
                                     .addr = (uintptr_t) reading->log,
                                     .data_len = sizeof reading->log,
                                     .cdw10 = (sizeof reading->log / 4 - 1) << 16 | HEALTH_LOG};

    snprintf(path, sizeof path, "/dev/%s", reading->name);
    OWNED_FD int fd = open(path, O_RDONLY | O_CLOEXEC);
    int result = fd < 0 ? -1 : ioctl(fd, NVME_IOCTL_ADMIN_CMD, &command);
    return result < 0 ? errno : result > 0 ? EIO : 0; /* above 0: the drive's status code */
}

/* The drives are looked up each time: one that was removed may return under another name. */
static bool send_sample(const struct nvme_health *health)
{
    OWNED_JSON json_t *names = find_drives(health->session);
    int64_t t_ns = clock_boot_ns();
    size_t count = 0;
    bool sent = true;

    for (void *at = json_object_iter(names); at != NULL && sent;
         at = json_object_iter_next(names, at), count++) {
        struct reading reading = {
            .t_ns = t_ns, .first = count == 0, .last = count + 1 == json_object_size(names)};
        snprintf(reading.name, sizeof reading.name, "%s", json_object_iter_key(at));
        reading.error = read_log(&reading);
        sent = file_write_all(health->pipe[1], &reading, sizeof reading);
    }
    return sent;
}

static int reader_main(void *argument)
{
    const struct nvme_health *health = argument;
    int64_t due_ns = clock_boot_ns();

    descriptors_close_all_but(&health->pipe[1], 1);
    while (send_sample(health)) {
        while (deadline_passed(due_ns))
            due_ns += NVME_HEALTH_MS * NS_PER_MS;
        sleep_ms(deadline_left_ms(due_ns));
    }
    return 0;
}

/* ---- the sampler ---- */

enum status nvme_health_start(struct nvme_health *health, struct arena *arena,
                              const struct session *session, struct stream *stream,
                              struct error *err)
{
    *health =
        (struct nvme_health){.session = session,
                             .stream = stream,
                             .line = {.data = arena_alloc(arena, LINE_SIZE), .size = LINE_SIZE}};
    if (pipe2(health->pipe, O_CLOEXEC) != 0 || fcntl(health->pipe[0], F_SETFL, O_NONBLOCK) != 0)
        return error_system(err, "could not create a pipe");
    enum status status = process_fork(reader_main, health, &health->reader, err);
    close(take_fd(&health->pipe[1]));
    return status;
}

/* A counter of 128 bits stops at the largest integer. */
static int64_t value_of(const uint8_t *log, const struct field *field)
{
    int64_t value = 0;

    for (size_t i = field->bytes; i-- > 0;)
        value =
            value > INT64_MAX >> CHAR_BIT ? INT64_MAX : value << CHAR_BIT | log[field->offset + i];
    return value;
}

void nvme_health_write(struct line *line, const uint8_t log[NVME_HEALTH_LOG_BYTES])
{
    for (size_t i = 0; i < sizeof fields / sizeof fields[0]; i++) {
        int64_t value = value_of(log, &fields[i]);
        if (value != 0 || !fields[i].zero_is_unknown)
            line_pair(line, fields[i].key, value);
    }
}

static void write_drive(struct line *line, const struct reading *reading)
{
    line_open(line, '{');
    line_key(line, "name");
    line_string(line, reading->name);
    if (reading->error == 0)
        nvme_health_write(line, reading->log);
    else
        line_pair(line, "errno", reading->error);
    line_close(line, '}');
}

void nvme_health_collect(struct nvme_health *health)
{
    struct line *line = &health->line;
    struct reading reading;

    while (read(health->pipe[0], &reading, sizeof reading) == (ssize_t) sizeof reading) {
        if (reading.first) {
            stream_begin(line, reading.t_ns);
            line_key(line, "drives");
            line_open(line, '[');
        }
        write_drive(line, &reading);
        if (reading.last) {
            line_close(line, ']');
            stream_put(health->stream, reading.t_ns, true, line);
        }
    }
}

void nvme_health_end(struct nvme_health *health, int64_t deadline_ns)
{
    int outcome = 0;

    kill(health->reader.pid, SIGKILL);
    if (process_reap(&health->reader, deadline_ns, &outcome, NULL) != STATUS_OK)
        log_line(LOG_WARNING, "an NVMe drive does not answer the request for its health log");
}

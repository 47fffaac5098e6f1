/* SPDX-License-Identifier: MIT */
#include "agents/sampler/nvme_health.h"

#include <signal.h>
#include <sys/socket.h>

#include "agents/host/host_health.h"
#include "agents/load/descriptors.h"
#include "lib/base/clock.h"
#include "lib/base/log.h"
#include "lib/base/owned.h"
#include "lib/kernel/kmsg.h"

enum { LINE_SIZE = 16384 }; /* for about 60 drives */

struct nvme_packet {
    int64_t t_ns;
    size_t length;
    char members[LINE_SIZE]; /* of a JSON object */
};

/* ---- the child ---- */

/* The drives are looked up each time: one that was removed may return under another name. */
static bool send_sample(const struct nvme_health *health, struct nvme_messages *messages)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct nvme_sample sample = host_health(arena, "", health->session, messages);
    OWNED_JSON json_t *json = JSON_FROM(nvme_sample, &sample);
    struct nvme_packet *packet = health->packet;

    packet->t_ns = clock_boot_ns();
    packet->length = json_dumpb(json, packet->members, LINE_SIZE, JSON_COMPACT | JSON_EMBED);
    return packet->length <= LINE_SIZE &&
           send(health->sockets[1], packet, sizeof *packet, MSG_NOSIGNAL) > 0;
}

static int reader_main(void *argument)
{
    const struct nvme_health *health = argument;
    int64_t due_ns = clock_boot_ns();

    descriptors_close_all_but(&health->sockets[1], 1);
    OWNED_FD int fd = kmsg_open();
    struct nvme_messages messages = {.fd = fd};
    while (send_sample(health, &messages)) {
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
                             .packet = arena_alloc(arena, sizeof *health->packet),
                             .line = {.data = arena_alloc(arena, LINE_SIZE), .size = LINE_SIZE}};
    if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, health->sockets) != 0)
        return error_system(err, "could not create a socket pair");
    enum status status = process_fork(reader_main, health, &health->reader, err);
    close(take_fd(&health->sockets[1]));
    return status;
}

void nvme_health_collect(struct nvme_health *health)
{
    struct nvme_packet *packet = health->packet;

    while (recv(health->sockets[0], packet, sizeof *packet, MSG_DONTWAIT) > 0) {
        stream_begin(&health->line, packet->t_ns);
        line_json(&health->line, packet->members, packet->length);
        stream_put(health->stream, packet->t_ns, true, &health->line);
    }
}

void nvme_health_end(struct nvme_health *health, int64_t deadline_ns)
{
    int outcome = 0;

    kill(health->reader.pid, SIGKILL);
    if (process_reap(&health->reader, deadline_ns, &outcome, NULL) != STATUS_OK)
        log_line(LOG_WARNING, "an NVMe drive does not answer the request for its health log");
}

/* SPDX-License-Identifier: MIT */
#include "faults/network/queue/shaper.h"

#include <assert.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/queue.h>

#include "faults/network/packet_queue.h"
#include "faults/network/queue/resend.h"
#include "lib/base/clock.h"

enum { BATCH = 64, COPIES_MAX = 256 << 20 };

struct held {
    STAILQ_ENTRY(held) next;
    int64_t arrived_ns, due_ns;
    uint32_t id, device;
    int socket; /* for the copy in `data`; -1: the kernel holds the packet */
    size_t length;
    uint8_t data[];
};

struct shaper {
    const struct queue *queue;
    const struct shaper_settings *settings;
    _Atomic int64_t *numbers;
    STAILQ_HEAD(held_list, held) waiting;
    int64_t last_due_ns;
    size_t copied; /* bytes */
};

/* No packet is due before its predecessor, because TCP takes reordering for loss. */
static int64_t due_time(const struct shaper *shaper, int64_t now_ns, size_t length)
{
    const struct shaper_settings *settings = shaper->settings;
    double jitter_ns = (2 * drand48() - 1) * (double) (settings->jitter_ms * NS_PER_MS);
    int64_t due_ns = now_ns + settings->delay_ms * NS_PER_MS + (int64_t) jitter_ns;

    if (due_ns < shaper->last_due_ns)
        due_ns = shaper->last_due_ns;
    return settings->rate > 0 ? due_ns + (int64_t) length * NS_PER_SECOND / settings->rate : due_ns;
}

static bool hold(struct shaper *shaper, const struct packet *packet)
{
    int socket = resend_socket(packet);
    size_t copy = socket >= 0 ? packet->length : 0;
    int64_t now_ns = clock_boot_ns();
    struct held *held = shaper->copied + copy > COPIES_MAX ? NULL : malloc(sizeof *held + copy);

    if (held == NULL)
        return false;
    shaper->last_due_ns = due_time(shaper, now_ns, packet->length);
    *held = (struct held){.arrived_ns = now_ns,
                          .due_ns = shaper->last_due_ns,
                          .id = packet->id,
                          .device = packet->device,
                          .socket = socket,
                          .length = packet->length};
    if (socket >= 0) {
        memcpy(held->data, packet->data, copy);
        queue_drop(shaper->queue, packet->id);
    }
    shaper->copied += copy;
    shaper->numbers[QUEUE_WAITING]++;
    STAILQ_INSERT_TAIL(&shaper->waiting, held, next);
    return true;
}

static void take(struct shaper *shaper, const struct packet *packet)
{
    if (100 * drand48() >= shaper->settings->loss_percent &&
        shaper->numbers[QUEUE_WAITING] < shaper->settings->limit && hold(shaper, packet))
        return;
    shaper->numbers[QUEUE_DROPPED]++;
    queue_drop(shaper->queue, packet->id);
}

static bool send_on(struct shaper *shaper, const struct held *held)
{
    if (held->socket < 0) {
        queue_accept(shaper->queue, held->id);
        return true;
    }
    shaper->copied -= held->length;
    return resend(held->socket, held->device, held->data, held->length);
}

static void release(struct shaper *shaper, const struct held *held)
{
    int64_t held_us = (clock_boot_ns() - held->arrived_ns) / 1000;

    if (send_on(shaper, held)) {
        shaper->numbers[QUEUE_HELD_US] += held_us;
        shaper->numbers[QUEUE_SENT]++;
        shaper->numbers[QUEUE_BYTES] += (int64_t) held->length;
    } else {
        shaper->numbers[QUEUE_DROPPED]++;
    }
    shaper->numbers[QUEUE_WAITING]--;
}

static void release_until(struct shaper *shaper, int64_t time_ns)
{
    struct held *held;

    while ((held = STAILQ_FIRST(&shaper->waiting)) != NULL && held->due_ns <= time_ns) {
        STAILQ_REMOVE_HEAD(&shaper->waiting, next);
        release(shaper, held);
        free(held);
    }
}

/* For a packet to arrive or become due. False when it is time to stop. */
static bool await_work(const struct shaper *shaper, int stop_fd)
{
    struct pollfd fds[] = {{.fd = stop_fd, .events = POLLIN},
                           {.fd = queue_fd(shaper->queue), .events = POLLIN}};
    const struct held *first = STAILQ_FIRST(&shaper->waiting);
    int64_t left_ns = first == NULL ? 0 : first->due_ns - clock_boot_ns();
    struct timespec timeout = {0};

    if (left_ns > 0)
        timeout = (struct timespec){left_ns / NS_PER_SECOND, left_ns % NS_PER_SECOND};
    ppoll(fds, 2, first == NULL ? NULL : &timeout, NULL);
    return fds[0].revents == 0;
}

void shaper_run(const struct queue *queue, const struct shaper_settings *settings,
                struct burden_board *board, int stop_fd)
{
    struct shaper shaper = {.queue = queue, .settings = settings, .numbers = board->numbers};
    struct packet packet;

    STAILQ_INIT(&shaper.waiting);
    srand48(clock_boot_ns());
    while (await_work(&shaper, stop_fd)) {
        for (int i = 0; i < BATCH && queue_receive(queue, &packet); i++)
            take(&shaper, &packet);
        release_until(&shaper, clock_boot_ns());
    }
    release_until(&shaper, INT64_MAX);
    assert(STAILQ_EMPTY(&shaper.waiting));
    while (queue_receive(queue, &packet))
        queue_accept(queue, packet.id);
}

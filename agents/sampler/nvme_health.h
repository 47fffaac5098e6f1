/* SPDX-License-Identifier: MIT */
/*
 * Samples of the health of drives and arrays (agents/host/host_health.h).
 *
 * A command to a hung drive cannot be interrupted, and would keep its whole process from exiting.
 * So a child process reads the logs and sends them through a socket that is read without waiting.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_NVME_HEALTH_H
#define ORDEAL_AGENTS_SAMPLER_NVME_HEALTH_H

#include "agents/core/session.h"
#include "agents/sampler/stream.h"
#include "lib/os/process.h"

enum { NVME_HEALTH_MS = 5000 };

struct nvme_health {
    const struct session *session;
    struct stream *stream;
    struct line line;
    struct process reader;
    int sockets[2];
    struct nvme_packet *packet;
};

/* Forks, so it must precede the sampler's threads. */
enum status nvme_health_start(struct nvme_health *health, struct arena *arena,
                              const struct session *session, struct stream *stream,
                              struct error *err);
/* Puts the samples that have arrived into the stream. */
void nvme_health_collect(struct nvme_health *health);
/* Kills the child, and waits for it only until the deadline. */
void nvme_health_end(struct nvme_health *health, int64_t deadline_ns);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * The health of the NVMe drives and md arrays below PostgreSQL's data, its WAL and the volumes
 * under test, for node.facts and the sampler. `root` is "" except in tests.
 */
#ifndef ORDEAL_AGENTS_HOST_HEALTH_H
#define ORDEAL_AGENTS_HOST_HEALTH_H

#include "agents/core/session.h"
#include "lib/protocol/protocol.h"

enum { NVME_HEALTH_LOG_BYTES = 512, NVME_MESSAGE_SIZE = 256 };

/* A reader of the kernel's log, and the last error, timeout or reset that it has found. */
struct nvme_messages {
    int fd; /* of kmsg_open(), which may have failed */
    int64_t us;
    char last[NVME_MESSAGE_SIZE];
};

/* Could there be such a drive or array? This sends no command to a drive. */
bool host_health_applies(const char *root, const struct session *session);
/* Blocks for as long as a drive hangs. */
struct nvme_sample host_health(struct arena *arena, const char *root, const struct session *session,
                               struct nvme_messages *messages);
/* Of the SMART / Health Information log. */
struct sample_drive host_health_of_log(const uint8_t log[NVME_HEALTH_LOG_BYTES]);

#endif

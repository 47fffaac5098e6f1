/* SPDX-License-Identifier: MIT */
/* The main loop of ordeal-queue: drops or holds each packet, and releases them in order. */
#ifndef ORDEAL_FAULTS_QUEUE_SHAPER_H
#define ORDEAL_FAULTS_QUEUE_SHAPER_H

#include "faults/common/burden.h"
#include "faults/network/queue/netlink.h"

/* As in struct impairment. */
struct shaper_settings {
    int64_t delay_ms, jitter_ms, rate, limit;
    double loss_percent;
};

/* Until `stop_fd` is readable; then it releases all packets at once. Counts on the board. */
void shaper_run(const struct queue *queue, const struct shaper_settings *settings,
                struct burden_board *board, int stop_fd);

#endif

/* SPDX-License-Identifier: MIT */
/*
 * Impairment by the program ordeal-queue (queue/), which reads a netfilter queue. It is a program
 * of its own so that the agent does not need libnetfilter_queue. It runs as a burden (burden.h).
 * The queue rule has the flag bypass: without a reader, packets pass.
 */
#ifndef ORDEAL_FAULTS_PACKET_QUEUE_H
#define ORDEAL_FAULTS_PACKET_QUEUE_H

#include "faults/network/impairment_backend.h"

/* Owns the sockets by which delayed packets are sent, which must not be queued again. */
enum { QUEUE_GROUP = 65432 };

/* Numbers of the board. */
enum {
    QUEUE_READY, /* 1: it reads the queue */
    QUEUE_SENT,
    QUEUE_BYTES,   /* of those sent */
    QUEUE_HELD_US, /* sum over those sent */
    QUEUE_DROPPED,
    QUEUE_WAITING,
    QUEUE_ERROR /* a text: why it could not start */
};

extern const struct impairment_backend packet_queue_backend;

#endif

/* SPDX-License-Identifier: MIT */
/*
 * A child of this program that outlives it in order to clean up. It has a session of its own, heeds
 * no signal but SIGKILL, and shares nothing with its parent but one socket. The end of that socket
 * tells it to finish, whether the parent has asked for that or has died.
 */
#ifndef ORDEAL_LIB_OS_KEEPER_H
#define ORDEAL_LIB_OS_KEEPER_H

#include <stdint.h>
#include <sys/types.h>

#include "lib/base/error.h"

enum { KEEPER_SOCKET = 3 }; /* in the keeper */

struct keeper {
    pid_t pid; /* 0: none */
    int socket;
};

/* If the parent dies, `earlier` (or NULL) is dismissed only when this one has exited. */
enum status keeper_start(void (*run)(void *argument), void *argument, const struct keeper *earlier,
                         struct keeper *ret_keeper, struct error *err);
/* Blocks until the keeper's next keeper_tell(), and returns that outcome. */
enum status keeper_hear(const struct keeper *keeper, struct error *err);
/* Tells it to finish; it can still be heard. */
void keeper_dismiss(const struct keeper *keeper);
/* Dismisses it, and waits until it has exited. */
void keeper_end(struct keeper *keeper);

/* In the keeper. */
void keeper_tell(enum status status, const struct error *error);
/* Waits until it is dismissed (true), `fd` is readable, or the time is over; either may be -1. */
bool keeper_is_dismissed(int fd, int timeout_ms);

#endif

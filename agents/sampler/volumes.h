/* SPDX-License-Identifier: MIT */
/*
 * How much room the volumes under test have, once a second in a thread of its own: a file system
 * that hangs must delay no other sample.
 */
#ifndef ORDEAL_AGENTS_SAMPLER_VOLUMES_H
#define ORDEAL_AGENTS_SAMPLER_VOLUMES_H

#include "agents/core/session.h"
#include "agents/sampler/stream.h"
#include "lib/base/arena.h"

struct volumes {
    const struct session *session;
    struct stream *stream;
    struct line line;
};

void volumes_open(struct volumes *volumes, struct arena *arena, const struct session *session,
                  struct stream *stream);
/* One sample, for a ticker; `argument` is the struct volumes. */
void volumes_sample(void *argument);

#endif

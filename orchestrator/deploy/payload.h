/* SPDX-License-Identifier: MIT */
/* A file that `deploy` puts on a node. */
#ifndef ORDEAL_ORCHESTRATOR_DEPLOY_PAYLOAD_H
#define ORDEAL_ORCHESTRATOR_DEPLOY_PAYLOAD_H

#include <stddef.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

struct payload {
    const char *path; /* on the node */
    const char *mode; /* for chmod */
    const char *data;
    size_t size;
    const char *sha256; /* hexadecimal */
};

struct payloads {
    size_t count;
    struct payload *items;
};

/* `data` must live as long as the arena. */
void payloads_add(struct arena *arena, struct payloads *list, const char *path, const char *mode,
                  const char *data, size_t size);
enum status payloads_add_file(struct arena *arena, struct payloads *list, const char *path,
                              const char *mode, const char *source, struct error *err);
const struct payload *payloads_find(const struct payloads *list, const char *path);
const char *payload_sha256(struct arena *arena, const char *data, size_t size);

#endif

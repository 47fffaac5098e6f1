/* SPDX-License-Identifier: MIT */
/* The parts and promises that the user does without. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_WAIVERS_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_WAIVERS_H

#include <stdint.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

struct waiver {
    const char *name, *reason; /* the reason may be NULL */
    uint64_t conditions;       /* of a part, as in parts.h */
};

struct waivers {
    size_t count;
    const struct waiver *items;
    uint64_t conditions; /* of them all */
    const char *by;
};

/* Adds a value of --without: NAME[,NAME]...[=REASON]. STATUS_USAGE for an unknown name. */
enum status waivers_parse(struct arena *arena, const char *text, struct waivers *waivers,
                          struct error *err);
/* NULL if there is none. */
const struct waiver *waiver_named(const struct waivers *waivers, const char *name);
const struct waiver *waiver_covering(const struct waivers *waivers, uint64_t conditions);

#endif

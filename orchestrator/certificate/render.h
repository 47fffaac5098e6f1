/* SPDX-License-Identifier: MIT */
/* A certificate for people. Both forms read nothing but certificate.json. */
#ifndef ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_H
#define ORDEAL_ORCHESTRATOR_CERTIFICATE_RENDER_H

#include <jansson.h>

#include "lib/base/arena.h"
#include "lib/base/buffer.h"

/* The verdict, a table of the scenarios, and what was not tested. */
void certificate_text(const json_t *certificate, struct buffer *out);
/* Only the verdict and what was not tested. */
void certificate_brief(const json_t *certificate, struct buffer *out);
void certificate_html(const json_t *certificate, struct buffer *out);

/* Of an item of `scenarios`: "2.013 s", "no outage"; "-" if it was not measured. */
const char *rto_text(struct arena *arena, const json_t *scenario);
/* Of `rpo` or `unarchived`: "0 commits", "312 commits, 1.020 s"; "-" for null. */
const char *loss_text(struct arena *arena, const json_t *amount);
/* The member `key`, which has milliseconds. */
double seconds_of(const json_t *object, const char *key);

/* Iterates over the array `key` of an object. */
#define EACH_IN(item, object, key)                                                                 \
    for (size_t item##_index = 0, item##_once = 1; item##_once; item##_once = 0)                   \
        for (const json_t *item;                                                                   \
             (item = json_array_get(json_object_get(object, key), item##_index)) != NULL;          \
             item##_index++)

#endif

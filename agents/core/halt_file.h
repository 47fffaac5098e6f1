/* SPDX-License-Identifier: MIT */
/*
 * The lever as a file: while STATE/halt is there nothing new is done to this node.
 *
 * Whoever may write to the state folder pulls it, with whatever content: the first line is the
 * reason, a second one "by WHO" says whose it is. The guardian watches for it (guardian/lever.h);
 * here it is read, written and removed.
 */
#ifndef ORDEAL_AGENTS_HALT_FILE_H
#define ORDEAL_AGENTS_HALT_FILE_H

#include <jansson.h>

#include "lib/base/clock.h"
#include "lib/base/error.h"

struct halt {
    char reason[256], by[128]; /* "" and the owner of the file when it does not say */
    char since[WALL_TEXT_SIZE];
};

/* False when there is none. What cannot be looked at counts as one. */
bool halt_read(const char *state_folder, struct halt *ret_halt);
/* It counts from its creation on, also when the rest fails; durable when this returns STATUS_OK. */
enum status halt_write(const char *state_folder, const char *reason, const char *by,
                       struct error *err);
/* STATUS_OK also when there was none. */
enum status halt_remove(const char *state_folder, struct error *err);
/* {reason, by, since} */
json_t *halt_json(const struct halt *halt);

#endif

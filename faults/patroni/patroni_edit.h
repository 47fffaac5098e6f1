/* SPDX-License-Identifier: MIT */
/*
 * What a fault does to Patroni's dynamic configuration, as pure functions of the JSON document
 * (faults/README.md).
 *
 * A fault's changes are [{"key", "value", "prior"?, "depth"}]: `prior` is absent for a key that was
 * absent, and `depth` counts the parents of the key that existed. {"slot": NAME} is an entry of
 * ignore_slots. The fault writes that list into the document itself, under its own key (the claim),
 * so that faults on other nodes see whose value a key has.
 */
#ifndef ORDEAL_FAULTS_PATRONI_EDIT_H
#define ORDEAL_FAULTS_PATRONI_EDIT_H

#include <jansson.h>

#include "lib/base/arena.h"
#include "lib/base/error.h"

/* "ordeal_UID" */
const char *patroni_claim_key(struct arena *arena, const char *uid);
/* The key that a change touches, which is ignore_slots for a slot. */
const char *patroni_change_key(const json_t *change);
/* The value of a dotted key; NULL when it is absent or null. Borrowed. */
json_t *patroni_value(const json_t *config, const char *key);
/* As people write it, without quotes; "unset" for NULL. */
const char *patroni_value_text(struct arena *arena, const json_t *value);
/* Patroni does not tell 40 from "40". */
bool patroni_same_value(const json_t *one, const json_t *other);
/*
 * Adds what an undo needs to each of `changes`. A key that another fault has set to the same value
 * gets that fault's `prior`, and "shared": true. Set to another value, it is STATUS_CONFLICT.
 */
enum status patroni_edit_plan(const json_t *config, json_t *changes, struct error *err);

/* Is it a list that patroni_edit_plan() could have completed? */
bool patroni_edit_is_planned(const json_t *changes);

/* The document with the claim and its changes, and without them. The caller owns the result. */
typedef json_t *patroni_edit(const json_t *config, const char *claim, const json_t *changes);
patroni_edit patroni_edit_apply;
/* Changes nothing without the claim, and leaves a key alone that has got another value since. */
patroni_edit patroni_edit_revert;
/* The body of the PATCH that turns one document into the other; {} when they are equal. */
json_t *patroni_edit_patch(const json_t *from, const json_t *to);
/* An integer of the configuration, which may be written as text; `standard` when it is unset. */
int64_t patroni_config_integer(const json_t *config, const char *key, int64_t standard);

enum { PATRONI_TTL = 30, PATRONI_LOOP_WAIT = 10, PATRONI_RETRY_TIMEOUT = 10 }; /* its defaults */

#endif

/* SPDX-License-Identifier: MIT */
/*
 * A fault driven as the agent drives it, for tests: every step must succeed, else the test ends
 * with the fault's own words.
 *
 * With RELEASE_FAULTS=LIBRARY, an earlier release prepares and injects the faults that it has; see
 * tests/compatibility/undo.sh. With SAVE_RECORDS=FILE, each prepared record is appended to FILE.
 */
#ifndef ORDEAL_TESTS_SUPPORT_FAULT_DRIVE_H
#define ORDEAL_TESTS_SUPPORT_FAULT_DRIVE_H

#include "faults/fault.h"

/* JSON with ' for ": easier to write in C. `json` has room for all of it. */
void drive_quotes(const char *text, char *json);
/* Parameters from JSON text with ' for ", validated and completed. */
json_t *drive_params(const struct fault *fault, const char *text);
/* validate -> supported -> prepare; the record, as it comes back from a journal. */
json_t *drive_prepare(const struct fault *fault, const struct fault_context *context,
                      const char *params);
/* Parameters that are refused, with that word in the reason. */
void drive_expect_invalid(const struct fault *fault, const char *params, const char *word);
/* Valid parameters that this node cannot do: the reason has that word, and there is a hint. */
void drive_expect_unsupported(const struct fault *fault, const struct fault_context *context,
                              const char *params, const char *word);
void drive_inject(const struct fault *fault, const struct fault_context *context,
                  const json_t *record);
void drive_undo(const struct fault *fault, const struct fault_context *context,
                const json_t *record);
/* The effect, which must be the one that is expected. */
void drive_expect(const struct fault *fault, const struct fault_context *context,
                  const json_t *record, enum effect effect);
void drive_expect_witness(const struct fault *fault, const struct fault_context *context,
                          const json_t *record, enum effect effect);
/* The paths of all members of a record, such as "limits/settings/0/prior". */
struct texts drive_members(struct arena *arena, const json_t *record);
/* Removes that member, or gives it another type. Returns `record`. */
json_t *drive_damage(json_t *record, const char *path, bool removed);
enum schema_damage drive_damage_of(const struct fault *fault, const json_t *record);
/* A part of a record as its struct, which the arena owns. */
const void *drive_read(struct arena *arena, const struct schema *schema, const json_t *json);
/* A number of the last observation, which must have it. */
int64_t drive_number(const char *name);
bool drive_knows(const char *name); /* it has that number */
const char *drive_text(void);
void drive_done(void); /* drops what the last observation holds */

#endif

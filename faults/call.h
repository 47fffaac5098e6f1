/* SPDX-License-Identifier: MIT */
/* Calls a fault's callbacks with parameters and records in JSON; see fault.h for each of them. */
#ifndef ORDEAL_FAULTS_CALL_H
#define ORDEAL_FAULTS_CALL_H

#include "faults/context.h"
#include "faults/impact.h"

struct observation;

/* These take valid parameters. A callback that the fault lacks does nothing. */
enum status fault_call_supported(const struct fault *fault, const struct fault_context *context,
                                 const json_t *params, struct error *err);
enum status fault_call_touches(const struct fault *fault, const struct fault_context *context,
                               const json_t *params, json_t *paths, struct error *err);
void fault_call_forecast(const struct fault *fault, const struct fault_context *context,
                         const json_t *params, struct forecast *forecast);
enum status fault_call_prepare(const struct fault *fault, const struct fault_context *context,
                               const json_t *params, json_t **ret_record, struct error *err);
/* The fault must have fit_url(). */
enum status fault_fit_url(const struct fault *fault, json_t *params, int64_t connections,
                          struct error *err);

/* These return STATUS_INVALID for a damaged record. */
enum status fault_call_inject(const struct fault *fault, const struct fault_context *context,
                              const json_t *record, struct error *err);
enum status fault_call_witness(const struct fault *fault, const struct fault_context *context,
                               const json_t *record, struct observation *ret_observation,
                               struct error *err);
/* With context->undone, the observation is `unobservable` instead. */
enum status fault_call_observe(const struct fault *fault, const struct fault_context *context,
                               const json_t *record, struct observation *ret_observation,
                               struct error *err);
/* Undoes what it can, and fails only for damage to a member that the undo uses. */
enum status fault_call_undo(const struct fault *fault, const struct fault_context *context,
                            const json_t *record, struct error *err);

#endif

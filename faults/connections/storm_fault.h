/* SPDX-License-Identifier: MIT */
/*
 * What faults have in common whose effect is a process full of clients of PostgreSQL: where these
 * connect to, the record, the beginning and the end. Each has a plan and words of its own.
 */
#ifndef ORDEAL_FAULTS_STORM_FAULT_H
#define ORDEAL_FAULTS_STORM_FAULT_H

#include "faults/common/burden.h"
#include "faults/connections/storm.h"
#include "faults/connections/storm_process.h"
#include "faults/fault.h"

/* Of storm_target_read(). */
#define STORM_TARGET_PARAMS                                                                        \
    {.name = "tls",                                                                                \
     .type = PARAM_CHOICE,                                                                         \
     .choices = "topology|on|off|direct",                                                          \
     .fallback = "topology",                                                                       \
     .help = "topology: on if the topology has an ssl-root; direct: TLS without negotiation, "     \
             "PostgreSQL 17 and later"},                                                           \
    {                                                                                              \
        .name = "port", .type = PARAM_INTEGER, .minimum = 1, .maximum = UINT16_MAX,                \
        .help = "port on the database hosts; by default clients use the endpoint"                  \
    }

/*
 * For fault.supported, with a plan that has been aimed: may one process have so many files open,
 * and has the node as many ports for one of the servers? All clients may come to one.
 */
MUST_CHECK enum status storm_can_hold(const struct storm_plan *plan, struct error *err);
/* For fault.fit_url: STATUS_UNSUPPORTED if the condition holds. `what` names the parameter. */
MUST_CHECK enum status storm_refuse_url(bool condition, const char *what, const char *why,
                                        struct error *err);
/*
 * For fault.fit_url: lowers the parameters `first` and `second` (or NULL), which count sessions, in
 * proportion, and neither to 0. `fixed` is the number of the fault's other clients.
 */
MUST_CHECK enum status storm_fit_url(json_t *values, const char *first, const char *second,
                                     int64_t fixed, int64_t connections, struct error *err);
/* fault.prepare: the record is {"burden", "params"}. */
enum status storm_prepare(const struct fault_context *context, const json_t *values,
                          json_t **ret_record, struct error *err);
/* For fault.inject: both parts of the record, where there is an endpoint to go to. */
MUST_CHECK enum status storm_parts(const struct fault_context *context, const json_t *record,
                                   const json_t **ret_burden, const json_t **ret_values,
                                   struct error *err);
/*
 * For fault.observe: the numbers of the process as they are now. When it is gone, the observation
 * is complete: EFFECT_ABSENT.
 */
MUST_CHECK enum status storm_look(const json_t *record, int64_t ret_numbers[BURDEN_NUMBERS],
                                  struct observation *ret_observation, struct error *err);

/* The clients of one fault, as its parameters describe them. */
struct storm_clients {
    struct storm_target target;
    struct storm_plan plan;
    const json_t *values; /* the parameters */
};

/* What differs between faults that consist only of such clients. */
struct storm_fault {
    const char *name;
    struct storm_plan (*plan)(const json_t *values);       /* without its hosts */
    int (*run)(void *clients, struct burden_board *board); /* of a struct storm_clients */
    void (*describe)(const json_t *values, const int64_t *numbers, struct buffer *text);
    enum effect (*effect)(const json_t *values, const int64_t *numbers);
    json_t *(*numbers)(const json_t *values, const int64_t *numbers);
};

/* fault.supported, fault.inject and fault.observe of such a fault. */
MUST_CHECK enum status storm_fault_supported(const struct storm_fault *fault,
                                             const struct fault_context *context,
                                             const json_t *values, struct error *err);
MUST_CHECK enum status storm_fault_inject(const struct storm_fault *fault,
                                          const struct fault_context *context, const json_t *record,
                                          struct error *err);
MUST_CHECK enum status storm_fault_observe(const struct storm_fault *fault, const json_t *record,
                                           struct observation *ret_observation, struct error *err);

#endif

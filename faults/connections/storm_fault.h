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
    DEFAULT(CHOICE, tls, "topology", .choices = "topology|on|off|direct",                          \
            .help = "topology: on if the topology has an ssl-root or pg_hba.conf requires "        \
                    "TLS; direct: TLS without negotiation, PostgreSQL 17 and later"),              \
        OPTIONAL(INTEGER, port, .minimum = 1, .maximum = UINT16_MAX,                               \
                 .help = "port on the database hosts; by default storms use the endpoint, and "    \
                         "stress workloads the primary")

#define STORM_ROUTE(params) ((struct storm_route) {.tls = (params)->tls, .port = (params)->port})

/* Where the undo of a stress drops its schema. */
STRUCT(stress_database, REQUIRED(TEXT, name, UNDO_NEEDS), REQUIRED(BITS(16), port, UNDO_NEEDS),
       REQUIRED(TEXT, user, UNDO_NEEDS), OPTIONAL(TEXT, password_file, UNDO_NEEDS),
       OPTIONAL(TEXT, ssl_root, UNDO_NEEDS), REQUIRED(TEXTS, hosts, UNDO_NEEDS));

/* Only a stress has `database`, and only without a connection string. */
RECORD(REQUIRED(A(burden), burden, UNDO_NEEDS), OPTIONAL(A(stress_database), database, UNDO_PART));

/*
 * For fault.supported, with a plan that has been aimed: may one process have so many files open,
 * and has the node as many ports for one of the servers? All clients may come to one.
 */
enum status storm_can_hold(const struct storm_plan *plan, struct error *err);
/* For fault.supported, of clients that run a query of the user's own, which may write. */
enum status storm_can_write(const struct fault_context *context, struct error *err);
/* For fault.fit_url: STATUS_UNSUPPORTED if the condition holds. `what` names the parameter. */
enum status storm_refuse_url(bool condition, const char *what, const char *why, struct error *err);
/*
 * For fault.fit_url: lowers the parameters `first` and `second` (or NULL), which count sessions, in
 * proportion, and neither to 0. `fixed` is the number of the fault's other clients.
 */
enum status storm_fit_url(struct storm_route route, int64_t *first, int64_t *second, int64_t fixed,
                          int64_t connections, struct error *err);
/* fault.prepare and fault.undo. The descriptor's params_key is "params". */
enum status storm_prepare(const struct fault_context *context, const struct fault_params *params,
                          struct undo_record *record, struct error *err);
enum status storm_undo(const struct fault_context *context, const struct undo_record *record,
                       struct error *err);
/*
 * For fault.observe: the numbers of the process as they are now. When it is gone, the observation
 * is complete: EFFECT_ABSENT.
 */
enum status storm_read_board(const struct undo_record *record, int64_t ret_numbers[BURDEN_NUMBERS],
                             struct observation *ret_observation, struct error *err);

/* The clients of one fault, as its parameters describe them. */
struct storm_clients {
    struct storm_target target;
    struct storm_plan plan;
    const struct fault_params *params;
};

/* What differs between faults that consist only of such clients. */
struct storm_fault {
    const char *name;
    struct storm_plan (*plan)(const struct fault_params *params); /* without its hosts */
    int (*run)(void *clients, struct burden_board *board);        /* of a struct storm_clients */
    void (*describe)(const struct fault_params *params, const int64_t *numbers,
                     struct buffer *text);
    enum effect (*effect)(const struct fault_params *params, const int64_t *numbers);
    json_t *(*numbers)(const struct fault_params *params, const int64_t *numbers);
};

/* fault.supported, fault.inject and fault.observe of such a fault. */
enum status storm_fault_supported(const struct storm_fault *fault,
                                  const struct fault_context *context,
                                  const struct fault_params *params, struct storm_route route,
                                  struct error *err);
enum status storm_fault_inject(const struct storm_fault *fault, const struct fault_context *context,
                               const struct undo_record *record, struct storm_route route,
                               struct error *err);
enum status storm_fault_observe(const struct storm_fault *fault, const struct fault_params *params,
                                const struct undo_record *record,
                                struct observation *ret_observation, struct error *err);

/* For a ramp of `wanted` sessions that stay open. */
void storm_evaluate_sessions(struct fault_level *level, double wanted);
/* What has refused connections without being overloaded, or NULL. */
const char *storm_configured_limit(const json_t *numbers);

#endif

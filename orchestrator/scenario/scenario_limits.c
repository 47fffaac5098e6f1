/* SPDX-License-Identifier: MIT */
#include "orchestrator/scenario/scenario_limits.h"

#include <ctype.h>
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "lib/base/units.h"
#include "lib/data/param.h"

enum {
    PROMISE_MS = 30000,  /* where the topology promises no failover time */
    CYCLE_MS = 1000,     /* where the manager's settings are unknown */
    TIMEOUT_MS = 10000,  /* likewise */
    MARGIN_MS = 10000,   /* tells a late failover from none */
    RECOVERY_MS = 60000, /* beside the time that the manager takes to notice a member */
    SERVICE_MS = 600000, /* instead, for a managed service that promises nothing */
};

enum { MINUTE_MS = 60000, CHECKPOINT_LEAST_MS = 30 * MINUTE_MS };
enum { LEAST_WAL_RATE = 1 << 20, USUAL_WAL_RATE = 16 << 20 }; /* where none is stated */

static const char *const names[] = {
    "promise",   "failover-limit", "recovery-limit",   "manager-cycle", "manager-timeout",
    "boot-time", "staleness",      "checkpoint-limit", "alert-limit",   "build-up",
    NULL};

static int64_t failover_ms(const struct topology *topology, const struct ha_settings *settings,
                           int64_t promise_ms)
{
    if (settings == NULL && topology != NULL && ha_of(topology, false)->inspect != NULL)
        return promise_ms;
    if (settings == NULL || settings->failover_ms == 0)
        return 2 * promise_ms;
    return settings->failover_ms > promise_ms ? settings->failover_ms : promise_ms;
}

struct limits limits_of(const struct topology *topology, const struct ha_settings *settings)
{
    int64_t promise_ms = topology != NULL && topology->promise.failover_ms > 0
                             ? topology->promise.failover_ms
                             : PROMISE_MS;
    int64_t recovery_ms = RECOVERY_MS;

    if (topology != NULL && topology->url != NULL) /* an outage may begin at any time */
        recovery_ms = topology->promise.failover_ms > 0 ? RECOVERY_MS + promise_ms : SERVICE_MS;
    int64_t rebuild_ms = topology != NULL ? topology->ha.rebuild_ms : 0;
    int64_t promised_ms = topology != NULL ? topology->service.recovery_ms : 0;
    recovery_ms += (settings != NULL ? settings->rejoin_ms : 0) + rebuild_ms;
    return (struct limits){
        .promise_ms = promise_ms,
        .failover_ms = failover_ms(topology, settings, promise_ms) + MARGIN_MS,
        .recovery_ms = MAX(recovery_ms, promised_ms),
        .stated_recovery_ms = promised_ms > 0  ? promised_ms
                              : rebuild_ms > 0 ? recovery_ms
                                               : 0,
        .staleness_ms = topology != NULL ? topology->consumers.staleness_ms : 0,
        .checkpoint_ms = CHECKPOINT_LEAST_MS,
        .alert_ms = topology != NULL && topology->prometheus != NULL
                        ? topology->prometheus->alert_within_ms
                        : ALERT_WITHIN_MS,
        .timeout_ms = settings != NULL && settings->reaction_ms > 0
                          ? settings->cycle_ms + settings->reaction_ms
                          : TIMEOUT_MS,
        .boot_ms = topology != NULL ? topology->boot_ms : TOPOLOGY_BOOT_MS,
        .cycle_ms = settings != NULL && settings->cycle_ms > 0 ? settings->cycle_ms : CYCLE_MS};
}

/* By checkpoint_timeout, or by max_wal_size at that many bytes a second. */
static double redo_peak_ms(const struct capacity *capacity, double rate)
{
    return capacity != NULL ? fmin(capacity->redo_ms, 1000 * capacity->redo_bytes / rate) : 0;
}

int64_t limits_redo_peak_ms(const struct topology *topology, const struct capacity *capacity)
{
    double stated = (double) topology->load.wal_rate;

    return (int64_t) redo_peak_ms(capacity, stated > 0 ? stated : USUAL_WAL_RATE);
}

struct limits limits_for(const struct topology *topology, const struct ha_settings *settings,
                         const struct capacity *capacity)
{
    struct limits limits = limits_of(topology, settings);
    double stated = (double) topology->load.wal_rate;
    double slowest = stated > 0 ? 0.85 * stated : LEAST_WAL_RATE; /* that counts as reached */
    double minutes = round(redo_peak_ms(capacity, slowest) / MINUTE_MS) + 1;

    limits.checkpoint_ms = (int64_t) fmax(CHECKPOINT_LEAST_MS, minutes * MINUTE_MS);
    return limits;
}

int64_t limit_ms(const struct limits *limits, struct limit_use use, int64_t written_ms)
{
    const int64_t values[] = {
        [LIMIT_PROMISE] = limits->promise_ms,     [LIMIT_FAILOVER] = limits->failover_ms,
        [LIMIT_RECOVERY] = limits->recovery_ms,   [LIMIT_CYCLE] = limits->cycle_ms,
        [LIMIT_TIMEOUT] = limits->timeout_ms,     [LIMIT_BOOT] = limits->boot_ms,
        [LIMIT_STALENESS] = limits->staleness_ms, [LIMIT_CHECKPOINT] = limits->checkpoint_ms,
        [LIMIT_ALERT] = limits->alert_ms,         [LIMIT_BUILD_UP] = 0};

    return use.name == LIMIT_NONE ? written_ms : values[use.name] + use.plus_ms;
}

/* "NAME" or "NAME + DURATION". */
static enum status parse_named(struct arena *arena, const char *text, struct limit_use *use,
                               struct error *err)
{
    const char *name = arena_strndup(arena, text, strcspn(text, " +"));
    const char *rest = text + strlen(name);

    for (size_t i = 0; names[i] != NULL; i++)
        if (strcmp(names[i], name) == 0)
            use->name = (enum limit_name)(LIMIT_PROMISE + i);
    if (use->name == LIMIT_NONE)
        return error_set(err, STATUS_INVALID,
                         "%s is neither a duration such as 30s nor one of promise, "
                         "failover-limit, recovery-limit, manager-cycle, manager-timeout, "
                         "boot-time, staleness, checkpoint-limit, alert-limit and build-up",
                         name);
    rest += strspn(rest, " ");
    if (*rest == '\0')
        return STATUS_OK;
    if (*rest != '+')
        return error_set(err, STATUS_INVALID, "only `+ DURATION` can follow %s", name);
    rest++;
    return units_duration(rest + strspn(rest, " "), &use->plus_ms, err);
}

/* A number gets the same messages as any other duration of the file. */
static int64_t read_number(const struct yaml_node *node, const struct limit_field *field,
                           struct yaml_errors *errors)
{
    const struct yaml_field fields[] = {{.name = field->key,
                                         .type = YAML_DURATION,
                                         .minimum = field->minimum_ms,
                                         .maximum = field->maximum_ms},
                                        {.type = YAML_END}};
    struct yaml_node key = {
        .kind = YAML_SCALAR, .line = node->line, .column = node->column, .text = field->key};
    struct yaml_node value = *node, *keys = &key, *values = &value;
    const struct yaml_node mapping = {.kind = YAML_MAPPING,
                                      .line = node->line,
                                      .column = node->column,
                                      .count = 1,
                                      .items = &values,
                                      .keys = &keys};
    int64_t ms = 0;

    yaml_read(&mapping, fields, &ms, errors);
    return ms;
}

int64_t limit_read(const struct yaml_node *node, const struct limit_field *field,
                   const struct topology *topology, struct yaml_errors *errors,
                   struct limit_use *ret_use)
{
    const struct limits limits = limits_of(topology, NULL);
    struct limit_use use = {0};
    struct error error = {0};
    char most[32];

    *ret_use = use;
    if (node->kind != YAML_SCALAR || !isalpha((unsigned char) node->text[0]))
        return read_number(node, field, errors);
    if (parse_named(errors->arena, node->text, &use, &error) != STATUS_OK) {
        yaml_complain(errors, node, "%s: %s", field->key, error.message);
        return 0;
    }
    if (use.plus_ms > field->maximum_ms - limit_ms(&limits, (struct limit_use){use.name, 0}, 0)) {
        yaml_complain(errors, node, "%s: %s is longer than %s", field->key, node->text,
                      units_duration_text(field->maximum_ms, most, sizeof most));
        return 0;
    }
    *ret_use = use;
    return limit_ms(&limits, use, 0);
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/analysis/expectations.h"

#include <inttypes.h>
#include <string.h>

const struct run_step *step_named(const struct record *record, const char *name)
{
    EACH (step, record->scenario->method)
        if (strcmp(step->name, name) == 0)
            return step;
    return NULL;
}

const struct end_condition *step_ends(const struct record *record, const char *name)
{
    return end_condition_of(step_named(record, name));
}

struct run_expect step_expects(const struct record *record, const char *name)
{
    const struct run_step *step = step_named(record, name);
    struct run_expect expect = {.failover = FAILOVER_ANY, .writes = WRITES_ANY};

    if (step != NULL)
        expect = step->expect;
    RECORD_EACH (record, step_start, start)
        if (start->expect != NULL && strcmp(start->step, name) == 0)
            expect.writes = start->expect->writes;
    return expect;
}

bool step_is_ramp(const struct record *record, const char *name)
{
    return step_ends(record, name) == &end_conditions[END_OF_RAMP];
}

bool scenario_has_expectations(const struct record *record)
{
    EACH (step, record->scenario->method) {
        struct run_expect expect = step_expects(record, step->name);

        if (expect.failover != FAILOVER_ANY || expect.writes != WRITES_ANY ||
            expect.restart == RESTART_NO)
            return true;
    }
    return false;
}

bool scenario_plans_faults(const struct record *record)
{
    EACH (step, record->scenario->method)
        if (step->fault != NULL || step->action != NULL)
            return true;
    return false;
}

const char *const *database_nodes(const struct record *record, struct arena *arena)
{
    const char **names = arena_array(arena, record->topology->nodes.count + 1, sizeof *names);
    size_t count = 0;

    EACH (node, record->topology->nodes)
        if ((node->roles & 1U << NODE_DATABASE) != 0)
            names[count++] = node->name;
    return names;
}

const char *endpoint_address(const struct record *record, struct arena *arena)
{
    const struct run_endpoint *endpoint = &record->topology->endpoint;

    if (endpoint->address == NULL || !endpoint->port.known)
        return endpoint->address;
    return arena_printf(arena,
                        strchr(endpoint->address, ':') == NULL ? "%s:%" PRId64 : "[%s]:%" PRId64,
                        endpoint->address, endpoint->port.value);
}

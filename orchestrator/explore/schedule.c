/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/schedule.h"

#include <inttypes.h>
#include <stdcountof.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/base/units.h"

const char *moment_name(enum moment moment)
{
    static const char *const names[] = {[MOMENT_ANY] = "any",
                                        [MOMENT_ELECTION] = "election",
                                        [MOMENT_PROMOTION] = "promotion",
                                        [MOMENT_REJOIN] = "rejoin"};

    return names[moment];
}

static bool waits_for_manager(const struct scheduled *fault)
{
    return fault->moment == MOMENT_ELECTION || fault->moment == MOMENT_PROMOTION;
}

static int64_t start_ms(const struct schedule *schedule, size_t index, bool earliest)
{
    int64_t ms = 0;

    for (int at = (int) index; at >= 0; at = schedule->items[at].other) {
        const struct scheduled *fault = &schedule->items[at];

        ms += earliest && waits_for_manager(fault) ? 0 : fault->offset_ms;
        ms += fault->moment == MOMENT_REJOIN ? schedule->items[fault->other].hold_ms : 0;
    }
    return ms;
}

int64_t schedule_earliest_ms(const struct schedule *schedule, size_t index)
{
    return start_ms(schedule, index, true);
}

int64_t schedule_latest_ms(const struct schedule *schedule, size_t index)
{
    return start_ms(schedule, index, false);
}

/* ---- shrinking ---- */

/* It is timed from what `gone` was timed from. Without `gone` there is no election to wait for. */
static void retime(struct scheduled *fault, const struct scheduled *gone)
{
    int64_t own_ms = waits_for_manager(fault) ? 0 : fault->offset_ms;

    fault->offset_ms =
        gone->offset_ms + own_ms + (fault->moment == MOMENT_REJOIN ? gone->hold_ms : 0);
    fault->other = gone->other;
    fault->moment = gone->moment;
}

struct schedule schedule_without(const struct schedule *schedule, size_t index)
{
    struct schedule rest = {0};

    for (size_t i = 0; i < schedule->count; i++) {
        struct scheduled fault = schedule->items[i];

        if (i == index)
            continue;
        if (fault.other == (int) index)
            retime(&fault, &schedule->items[index]);
        fault.other -= fault.other > (int) index;
        rest.items[rest.count++] = fault;
    }
    return rest;
}

/* ---- for people ---- */

static const char *duration(struct arena *arena, int64_t ms)
{
    char text[32];

    return arena_strdup(arena, units_duration_text(ms, text, sizeof text));
}

static const char *nodes_text(struct arena *arena, const struct target *target)
{
    static const char *const plurals[][2] = {{"primary", "the primary"},
                                             {"standby", "the standbys"},
                                             {"dcs", "the DCS"},
                                             {"others", "all others"}};

    if (target->nth > 0)
        return arena_printf(arena, "%s %" PRId64,
                            target_has_role(target, "dcs") ? "DCS member" : target->role,
                            target->nth);
    for (size_t i = 0; i < countof(plurals); i++)
        if (target_has_role(target, plurals[i][0]))
            return plurals[i][1];
    return "the clients";
}

const char *scheduled_text(struct arena *arena, const struct scheduled *fault)
{
    const struct choice *choice = fault->choice;
    const char *text =
        arena_printf(arena, "%s%s%s on %s", choice->fault->name, choice->with[0] != '\0' ? " " : "",
                     choice->with, nodes_text(arena, &fault->target));

    if (fault->peers.role != NULL)
        text = arena_printf(arena, "%s toward %s", text, nodes_text(arena, &fault->peers));
    if (fault->moment != MOMENT_ANY)
        text = arena_printf(arena, "%s at the %s", text, moment_name(fault->moment));
    if (fault->until_failover)
        return arena_printf(arena, "%s, until a failover", text);
    return choice->fault->holds
               ? arena_printf(arena, "%s, for %s", text, duration(arena, fault->hold_ms))
               : text;
}

/* ---- as a scenario ---- */

const char *const *schedule_checks(struct arena *arena, const struct topology *topology,
                                   bool beyond_quorum)
{
    const struct {
        const char *name;
        bool applies;
    } all[] = {{"failover-time", !beyond_quorum && topology->promise.failover_ms > 0},
               {"recovery", !beyond_quorum},
               {"replication", !beyond_quorum},
               {"durability", true},
               {"single-writer", true},
               {"change-stream", !beyond_quorum && topology->consumers.slots != NULL},
               {"reads", !beyond_quorum && topology->consumers.has_staleness}};
    enum { COUNT = countof(all) };
    const char **names = arena_array(arena, COUNT + 1, sizeof *names);

    for (size_t i = 0, count = 0; i < COUNT; i++)
        if (all[i].applies)
            names[count++] = all[i].name;
    return names;
}

static void put_target(const struct target *target, struct buffer *out)
{
    buffer_printf(out, "{ role: %s", target->role);
    if (target->nth > 0)
        buffer_printf(out, ", nth: %" PRId64, target->nth);
    buffer_printf(out, "%s }", target->as_of_start ? ", as-of: start" : "");
}

static void put_params(struct arena *arena, const struct scheduled *fault, struct buffer *out)
{
    char *pairs = arena_strdup(arena, fault->choice->with), *rest = NULL;

    if (pairs[0] != '\0' || fault->peers.role != NULL)
        buffer_puts(out, "    with:\n");
    for (char *pair = strtok_r(pairs, " ", &rest); pair != NULL; pair = strtok_r(NULL, " ", &rest))
        buffer_printf(out, "      %.*s: %s\n", (int) strcspn(pair, "="), pair,
                      pair + strcspn(pair, "=") + 1);
    if (fault->peers.role == NULL)
        return;
    buffer_puts(out, "      peers: ");
    put_target(&fault->peers, out);
    buffer_puts(out, "\n");
}

static void put_times(struct arena *arena, const struct scheduled *fault, struct buffer *out)
{
    if (fault->other < 0)
        buffer_printf(out, "    at: %s\n", duration(arena, fault->offset_ms));
    else
        buffer_printf(out, "    %s: fault-%d + %s\n",
                      fault->moment == MOMENT_REJOIN ? "after" : "at", fault->other + 1,
                      duration(arena, fault->offset_ms));
    if (waits_for_manager(fault))
        buffer_printf(out, "    or-at: %s\n", moment_name(fault->moment));
    if (fault->choice->fault->holds)
        buffer_printf(out, "    for: %s\n",
                      fault->until_failover ? "until-failover" : duration(arena, fault->hold_ms));
}

static void put_step(struct arena *arena, const struct scheduled *fault, size_t index,
                     struct buffer *out)
{
    buffer_printf(out, "  - name: fault-%zu\n    fault: %s\n    target: ", index + 1,
                  fault->choice->fault->name);
    put_target(&fault->target, out);
    buffer_puts(out, "\n");
    put_params(arena, fault, out);
    put_times(arena, fault, out);
}

/* A fault may delay a failover for as long as it lasts. */
static int64_t allowance_ms(const struct schedule *schedule)
{
    int64_t ms = 0;

    EACH (fault, *schedule)
        ms += fault->until_failover ? 0 : fault->hold_ms;
    return ms;
}

static void put_check(struct arena *arena, const struct schedule *schedule, const char *name,
                      struct buffer *out)
{
    int64_t more_ms = allowance_ms(schedule);

    if (strcmp(name, "failover-time") == 0)
        buffer_printf(out, "  %s: { max: promise%s%s }\n", name, more_ms > 0 ? " + " : "",
                      more_ms > 0 ? duration(arena, more_ms) : "");
    else if (strcmp(name, "recovery") == 0)
        buffer_printf(out, "  %s: { max: recovery-limit + 30s }\n", name);
    else
        buffer_printf(out, "  %s: {}\n", name);
}

void schedule_yaml(const struct schedule *schedule, const char *const *checks, const char *title,
                   const char *description, struct buffer *out)
{
    OWNED_ARENA struct arena *arena = arena_new();

    buffer_printf(out, "schema: ordeal/scenario-1\ntitle: %s\n", quote_yaml(arena, title));
    if (description != NULL)
        buffer_printf(out, "description: %s\n", quote_yaml(arena, description));
    buffer_puts(out, "baseline: { for: 2s }\nmethod:\n");
    for (size_t i = 0; i < schedule->count; i++)
        put_step(arena, &schedule->items[i], i, out);
    buffer_puts(out, "recovery: { timeout: recovery-limit + 30s, settle: 2s }\nchecks:\n");
    for (; *checks != NULL; checks++)
        put_check(arena, schedule, *checks, out);
}

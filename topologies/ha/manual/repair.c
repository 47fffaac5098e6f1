/* SPDX-License-Identifier: MIT */
#include <string.h>

#include "topologies/ha/layout.h"
#include "topologies/ha/manual/decide.h"

enum { START_TRIES = 2, POINT_TRIES = 3 };

/* primary_conninfo may name the primary as the topology does, or by its numeric address. */
static bool points_to(const struct patient *patient, const struct ha_member *member,
                      const struct ha_member *primary)
{
    const char *host =
        member->server.primary_conninfo_host != NULL ? member->server.primary_conninfo_host : "";

    return (member->streaming && member->upstream == primary) ||
           strcasecmp(host, primary->node->address) == 0 ||
           strcasecmp(host, primary->node->name) == 0 ||
           (patient->primary_address != NULL && strcmp(host, patient->primary_address) == 0);
}

static bool uses_its_slot(const struct patient *patient, const struct ha_member *member)
{
    const char *slot = layout_slot(member);

    return patient->slot == NULL || slot == NULL || strcmp(slot, patient->slot) == 0;
}

bool repair_awaits_upstream(const struct patient *patient, const struct ha_member *primary)
{
    const struct ha_member *upstream = patient->upstream;

    if (upstream == NULL || upstream == primary || upstream->holding)
        return false;
    return primary == NULL || !upstream->streaming || upstream->timeline != primary->timeline;
}

/* A server that does not come up or does not follow: rewind it, and then build it anew. */
static enum repair harder(const struct patient *patient)
{
    bool copied =
        patient->copied || patient->last == REPAIR_REWIND || patient->last == REPAIR_REBUILD;

    return copied ? REPAIR_REBUILD : REPAIR_REWIND;
}

static enum repair repair_down(const struct patient *patient, const struct ha_member *member,
                               const struct ha_member *primary)
{
    if (member->server.blocked)
        return REPAIR_WAIT;
    if (primary == NULL)
        return patient->deposed || member->erased ? REPAIR_WAIT : REPAIR_START;
    if (member->erased)
        return REPAIR_REBUILD;
    if (patient->deposed)
        return harder(patient);
    return patient->failed < START_TRIES || patient->delayed ? REPAIR_START : harder(patient);
}

static enum repair repair_standby(const struct patient *patient, const struct ha_member *member,
                                  const struct ha_member *primary, bool fresh)
{
    const struct ha_member *source = patient->upstream != NULL ? patient->upstream : primary;

    if (patient->archive_only)
        return REPAIR_NOTHING;
    if (primary == NULL || repair_awaits_upstream(patient, primary))
        return REPAIR_WAIT;
    if (!points_to(patient, member, source) || !uses_its_slot(patient, member))
        return patient->failed < POINT_TRIES || patient->delayed ? REPAIR_POINT : harder(patient);
    if (member->holding || (member->streaming && member->timeline == primary->timeline))
        return REPAIR_NOTHING;
    return fresh || patient->delayed ? REPAIR_WAIT : harder(patient);
}

/* A server that runs, and neither accepts connections nor replays. */
static enum repair repair_stuck(const struct patient *patient, const struct ha_member *primary)
{
    return patient->copied && primary != NULL ? REPAIR_REBUILD : REPAIR_FENCE;
}

enum repair repair_next(const struct patient *patient, const struct ha_member *member,
                        const struct ha_member *primary, bool has_power, int64_t patience_ms)
{
    bool fresh = patient->since_ms < patience_ms;

    if (member == primary)
        return REPAIR_NOTHING;
    if (!member->reachable)
        return has_power && (patient->last != REPAIR_POWER_ON || !fresh) ? REPAIR_POWER_ON
                                                                         : REPAIR_WAIT;
    if (member->primary)
        return primary != NULL && member->timeline < primary->timeline ? REPAIR_FENCE : REPAIR_WAIT;
    if (member->running)
        return repair_standby(patient, member, primary, fresh);
    if (member->server.running)
        return fresh || (patient->delayed && ha_starting(member)) ? REPAIR_WAIT
                                                                  : repair_stuck(patient, primary);
    return repair_down(patient, member, primary);
}

const char *repair_name(enum repair repair)
{
    static const char *const names[] = {
        [REPAIR_NOTHING] = "nothing", [REPAIR_WAIT] = "wait",      [REPAIR_POWER_ON] = "power on",
        [REPAIR_FENCE] = "fence",     [REPAIR_START] = "start",    [REPAIR_POINT] = "streaming",
        [REPAIR_REWIND] = "rewind",   [REPAIR_REBUILD] = "rebuild"};

    return names[repair];
}

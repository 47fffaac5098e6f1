/* SPDX-License-Identifier: MIT */
/*
 * A run that passed or failed counts for one kind at most, and only if that failure happened. No
 * run destroys all nodes. That row has the restores from the archive, and what had not been
 * archived when the load ended.
 */
#include "orchestrator/certificate/failures.h"

#include <inttypes.h>
#include <math.h>
#include <string.h>
#include <sys/param.h>

#include "orchestrator/base/words.h"
#include "orchestrator/certificate/figure_text.h"
#include "orchestrator/certificate/flushes.h"
#include "orchestrator/certificate/parts.h"

/* ---- one run ---- */

static bool primary_had(const struct result *result, enum fault_failure failure)
{
    EACH (injected, result->faults) {
        const struct fault *fault = fault_find(injected->fault);

        if (fault != NULL && injected->effective && parts_hit_primary(result, injected) &&
            fault_failure_kind(fault, injected->params.json) == failure)
            return true;
    }
    return false;
}

/* Only the HA driver's prediction says that a partition has cut the primary off from all peers. */
static bool was_cut_off(const struct result *result)
{
    const struct event_ha_prediction *prediction = result->figures.availability.prediction;

    return prediction != NULL && strcmp(prediction->failure, "node") == 0;
}

/*
 * A server that is killed while its manager is frozen is not restarted, so its node is lost. A node
 * that came back within the limit, without a failover, was not.
 */
static enum failure_kind crash_or_loss(const struct result *result, uint64_t tested)
{
    bool crashed = primary_had(result, FAILURE_POSTGRES);
    bool came_back = !result->figures.availability.failover_ns.known &&
                     result_check(result, "failover-time")->result.verdict == VERDICT_PASS;

    if (primary_had(result, FAILURE_NODE) || was_cut_off(result) ||
        (crashed && primary_had(result, FAILURE_MANAGER)))
        return came_back ? failure_kind_is_absent : KIND_NODE;
    return crashed || (tested & CAUSES_OOM_KILL) != 0 ? KIND_CRASH : failure_kind_is_absent;
}

enum failure_kind failure_kind_of(const struct result *result, uint64_t tested)
{
    const struct availability *writes = &result->figures.availability;

    if (flushes_step(result) != NULL || result->lockout != NULL)
        return failure_kind_is_absent;
    if (writes->flapping != NULL)
        return (tested & TESTS_FLAPPING) != 0 ? KIND_FLAPPING : failure_kind_is_absent;
    if ((tested & TESTS_ZONE) != 0)
        return KIND_ZONE;
    if ((tested & TESTS_HUNG_DRIVE) != 0 ||
        ((tested & TESTS_DRIVE_STALL) != 0 && writes->failover_ns.known))
        return KIND_HUNG_DRIVE;
    if ((tested & (CAUSES_DRIVE_FAILURE | TESTS_WAL_DRIVE | TESTS_LOST_DRIVE)) != 0)
        return KIND_DRIVE;
    return writes->interrupted ? crash_or_loss(result, tested) : failure_kind_is_absent;
}

/* A failed drive ends either the server, which then does not start again, or its whole node. */
struct opt_int failure_allowed_ms(const struct result *result, enum failure_kind kind)
{
    const struct event_ha_settings *manager = RECORD_LAST(result->analysis->record, ha_settings);

    if (manager == NULL)
        return (struct opt_int){0};
    if (kind == KIND_NODE || kind == KIND_ZONE)
        return (struct opt_int){manager->failover_ms, manager->failover_ms > 0};
    if (kind == KIND_DRIVE)
        return (struct opt_int){MAX(manager->crash_ms.value, manager->failover_ms),
                                manager->crash_ms.known};
    return kind == KIND_CRASH ? manager->crash_ms : (struct opt_int){0};
}

/* ---- all runs ---- */

/* An outage that did not end by itself is worse than any that did. */
static double badness(const struct certified_rto *rto)
{
    return rto == NULL ? -1 : rto->ms + (rto->until_undo || !rto->resumed ? 1e15 : 0);
}

static void add_outages(struct certified_failure *row, const struct certified_scenario *scenario)
{
    const struct certified_rto *rto = scenario->rto;

    if (rto == NULL || !rto->outage)
        return;
    row->outages += scenario->flapping != NULL ? scenario->flapping->outages : 1;
    if (badness(rto) <= badness(row->rto))
        return;
    row->rto = rto;
    row->scenario = scenario->name;
    row->allowed_ms = scenario->allowed_ms;
    row->exceeds_settings =
        row->allowed_ms.known && rto->ms - rto->resolution_ms > (double) row->allowed_ms.value;
}

static struct certified_failure
row_of_outages(struct arena *arena, const struct certificate *certificate, enum failure_kind kind)
{
    struct certified_loss *lost = arena_alloc(arena, sizeof *lost);
    struct certified_failure row = {.kind = kind};
    bool verified = true;

    EACH (scenario, certificate->scenarios) {
        if (scenario->failure != kind)
            continue;
        LIST_ADD(arena, row.scenarios, scenario->name);
        add_outages(&row, scenario);
        verified = verified && scenario->rpo != NULL;
        if (scenario->rpo != NULL)
            *lost = (struct certified_loss){lost->transactions + scenario->rpo->transactions,
                                            lost->bytes + scenario->rpo->bytes,
                                            fmax(lost->ms, scenario->rpo->ms)};
    }
    /* A hung drive that did cause a failover has a limit that is not among the manager's settings.
     */
    row.unlimited =
        values_count(certificate->cluster.ha.settings) > 0 && row.rto != NULL &&
        (kind == KIND_FLAPPING || (kind == KIND_HUNG_DRIVE && !row.rto->failover_ms.known));
    row.rpo = verified && row.scenarios.count > 0 ? lost : NULL;
    return row;
}

static struct opt_int larger(struct opt_int one, struct opt_int other)
{
    return !one.known || (other.known && other.value > one.value) ? other : one;
}

/* Up to 1.5, only the verdict of the whole scenario is known. */
static bool is_decided(const struct certified_scenario *scenario)
{
    const struct certified_restore *restore = scenario->restore;

    return restore != NULL &&
           (restore->verdict != test_verdict_is_absent ? restore->verdict != TEST_INCONCLUSIVE
                                                       : scenario->verdict != TEST_INCONCLUSIVE);
}

static bool archive_failed(const struct certificate *certificate)
{
    EACH (part, certificate->parts)
        if (strcmp(part->name, "archive") == 0)
            return part->verdict == TEST_FAIL;
    return false;
}

/* 0 turns it off. */
static struct opt_int longer_timeout(struct opt_int one, struct opt_int other)
{
    if (one.known && one.value == 0)
        return one;
    return other.known && other.value == 0 ? other : larger(one, other);
}

static struct certified_failure row_of_restores(struct arena *arena,
                                                const struct certificate *certificate)
{
    struct certified_restore *worst = arena_alloc(arena, sizeof *worst);
    struct certified_failure row = {.kind = KIND_ALL_NODES};

    EACH (scenario, certificate->scenarios) {
        const struct certified_restore *restore = scenario->restore;

        if (!is_decided(scenario))
            continue;
        LIST_ADD(arena, row.scenarios, scenario->name);
        row.outages++;
        row.restore = worst;
        if (worst->verdict != TEST_FAIL &&
            (restore->verdict == TEST_FAIL || restore->took_ms >= worst->took_ms)) {
            row.scenario = scenario->name;
            worst->took_ms = restore->took_ms;
            worst->verdict = restore->verdict;
        }
        if (restore->unarchived != NULL &&
            (worst->unarchived == NULL || restore->unarchived->ms > worst->unarchived->ms))
            worst->unarchived = restore->unarchived;
        worst->archive_timeout_ms =
            longer_timeout(worst->archive_timeout_ms, restore->archive_timeout_ms);
        worst->archiver_delay_ms = larger(worst->archiver_delay_ms, restore->archiver_delay_ms);
    }
    row.rpo = worst->verdict == TEST_FAIL ? NULL : worst->unarchived;
    row.unlimited = archive_failed(certificate) ||
                    (worst->archive_timeout_ms.known && worst->archive_timeout_ms.value == 0);
    row.allowed_ms = (struct opt_int){
        worst->archive_timeout_ms.value + worst->archiver_delay_ms.value,
        !row.unlimited && worst->archive_timeout_ms.known && worst->archiver_delay_ms.known};
    row.exceeds_settings =
        row.allowed_ms.known && row.rpo != NULL && row.rpo->ms > (double) row.allowed_ms.value;
    return row;
}

struct certified_failure failure_row(struct arena *arena, const struct certificate *certificate,
                                     enum failure_kind kind)
{
    return kind == KIND_ALL_NODES ? row_of_restores(arena, certificate)
                                  : row_of_outages(arena, certificate, kind);
}

/* ---- in words ---- */

/* Rounded up, since it is a limit. */
static const char *limit_text(struct arena *arena, int64_t ms)
{
    return arena_printf(arena, "%.10g s", ceil((double) ms / 100) / 10);
}

static const char *worst_text(struct arena *arena, const struct certified_rto *rto)
{
    if (rto == NULL)
        return "none measured";
    if (rto->until_undo || !rto->resumed)
        return words_more_than(arena, rto->ms);
    return arena_printf(arena, "%s \u00b1 %s", seconds_text(arena, rto->ms, rto->resolution_ms),
                        resolution_text(arena, rto->resolution_ms));
}

static const char *outage_remark(struct arena *arena, const struct certified_failure *row)
{
    if (row->rto == NULL)
        return NULL;
    if (row->rto->until_undo || !row->rto->resumed)
        return arena_printf(arena, "The cluster did not recover by itself in %s.", row->scenario);
    if (!row->exceeds_settings)
        return NULL;
    return arena_printf(arena, "Longer than the settings allow, in %s; largest phase: %s.",
                        row->scenario, row->rto->phase != NULL ? row->rto->phase : "unknown");
}

static const char *bound_text(struct arena *arena, const struct certified_failure *row)
{
    const struct certified_restore *restore = row->restore;

    if (row->unlimited)
        return restore->archive_timeout_ms.known && restore->archive_timeout_ms.value == 0
                   ? "The RPO has no limit, since archive_timeout is off."
                   : "The RPO has no limit, since the part archive has failed.";
    if (!restore->archive_timeout_ms.known)
        return NULL;
    const char *timeout = limit_text(arena, restore->archive_timeout_ms.value);
    if (!row->allowed_ms.known)
        return arena_printf(arena,
                            "The RPO can reach archive_timeout (%s) plus the archiver's delay, "
                            "which was not measured.",
                            timeout);
    return arena_printf(arena, "%s archive_timeout (%s) plus the archiver's delay (%s).",
                        row->exceeds_settings ? "The RPO was above" : "The RPO's limit is", timeout,
                        limit_text(arena, restore->archiver_delay_ms.value));
}

static void put_restores(struct arena *arena, struct failure_cells *cells)
{
    const struct certified_failure *row = cells->row;

    cells->outages = "-";
    cells->allowed = "-";
    cells->rto =
        row->restore->verdict == TEST_FAIL
            ? "the restore failed"
            : arena_printf(arena, "%s to restore", limit_text(arena, row->restore->took_ms));
    cells->rpo =
        row->rpo == NULL ? "not measured" : arena_printf(arena, "%.1f s seen", row->rpo->ms / 1000);
    if (row->rpo != NULL && row->allowed_ms.known && !row->exceeds_settings)
        cells->rpo = arena_printf(arena, "up to %s; %s", limit_text(arena, row->allowed_ms.value),
                                  cells->rpo);
    cells->remark = row->restore->verdict == TEST_FAIL ? NULL : bound_text(arena, row);
}

struct failure_cells failure_cells(struct arena *arena, const struct certified_failure *row)
{
    static const char *const names[] = {[KIND_CRASH] = "crash of PostgreSQL",
                                        [KIND_NODE] = "lost node",
                                        [KIND_ZONE] = "lost zone",
                                        [KIND_DRIVE] = "failed drive",
                                        [KIND_HUNG_DRIVE] = "hung drive",
                                        [KIND_FLAPPING] = "flapping link",
                                        [KIND_ALL_NODES] = "loss of all nodes"};
    struct failure_cells cells = {names[row->kind], "-",  "not tested", "-",
                                  "not tested",     NULL, row};

    if (row->restore != NULL)
        put_restores(arena, &cells);
    if (row->scenarios.count == 0 || row->restore != NULL)
        return cells;
    cells.outages = arena_printf(arena, "%" PRId64, row->outages);
    cells.rto = worst_text(arena, row->rto);
    cells.allowed = row->allowed_ms.known ? limit_text(arena, row->allowed_ms.value)
                    : row->unlimited      ? "no limit"
                                          : "unknown";
    cells.rpo = row->rpo != NULL ? loss_text(arena, row->rpo) : "not verified";
    cells.remark = outage_remark(arena, row);
    return cells;
}

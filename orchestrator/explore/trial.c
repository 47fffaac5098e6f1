/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/trial.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/explore/health.h"

enum { UNFIT_IN_A_ROW_MAX = 20 };

/* ---- its verdict ---- */

static const struct part_check *check_of(const struct part *run, const char *name)
{
    EACH (check, run->checks)
        if (strcmp(check->name, name) == 0)
            return check;
    return NULL;
}

/* The checks of the data come last in the list, and count first. */
const struct part_check *trial_failure(const struct exploration *self, const struct part *run,
                                       const char *name)
{
    const struct part_check *failure = NULL;

    for (const char *const *judged = self->checks; *judged != NULL; judged++) {
        const struct part_check *check = check_of(run, *judged);

        if (check != NULL && check->verdict == VERDICT_FAIL &&
            (name == NULL || strcmp(name, *judged) == 0))
            failure = check;
    }
    return failure;
}

bool trial_passed(const struct exploration *self, const struct part *run)
{
    for (const char *const *judged = self->checks; *judged != NULL; judged++) {
        const struct part_check *check = check_of(run, *judged);

        if (check == NULL || (check->verdict != VERDICT_PASS && check->verdict != VERDICT_SKIPPED))
            return false;
    }
    return true;
}

/* ---- the run ---- */

static enum status load(struct exploration *self, const struct schedule *schedule, const char *name,
                        const struct scenario **ret_scenario, struct error *err)
{
    const char *file = arena_printf(self->arena, "scenarios/%s.yaml", name);
    struct yaml_errors errors = {.arena = self->arena};
    struct scenario_file loaded = {0};
    enum status status = exploration_write(
        self, schedule, file, arena_printf(self->arena, "Exploration, run %s", name), NULL, err);

    if (status == STATUS_OK)
        status = scenario_load(self->arena, exploration_path(self, file),
                               self->options->run.topology, &loaded, &errors, err);
    *ret_scenario = loaded.scenario;
    return errors.count > 0 ? error_set(err, STATUS_INTERNAL, "%s", errors.texts[0]) : status;
}

static void announce(const struct exploration *self, const struct schedule *schedule,
                     const char *name)
{
    int64_t seconds = (clock_boot_ns() - self->began_ns) / NS_PER_SECOND;

    fprintf(stderr, "== run %s, after %d:%02d\n", name, (int) (seconds / 60), (int) (seconds % 60));
    EACH (fault, *schedule)
        fprintf(stderr, "   %s\n", scheduled_text(self->arena, fault));
}

static enum status run_once(struct exploration *self, const struct schedule *schedule,
                            const char *purpose, struct part *ret_run, struct error *err)
{
    const char *name = arena_printf(self->arena, "%03zu-%s", self->runs + 1, purpose);
    struct engine_options options = self->options->run;
    struct engine_result result = {0};
    enum status status = load(self, schedule, name, &options.scenario, err);

    *ret_run = (struct part){0};
    if (status != STATUS_OK)
        return status;
    announce(self, schedule, name);
    options.damage = self->damage;
    status = part_run(self->arena, &options,
                      exploration_path(self, arena_printf(self->arena, "runs/%s", name)), ret_run,
                      &result, err);
    self->runs++;
    bool unfit = result.too_risky || (result.unsupported && ret_run->exit_code == EXIT_REFUSED);
    self->unfit_in_a_row = unfit ? self->unfit_in_a_row + 1 : 0;
    if (self->damage == NULL)
        self->damage = part_damage(self->arena, ret_run, 1);
    if (status == STATUS_OK)
        fprintf(stderr, "   %s: %s\n", ret_run->verdict, ret_run->reason);
    return status;
}

/*
 * The preflight asks more than health_await(), and may refuse for a while after a failover. Waiting
 * does not help a schedule that lacks --risk-all-data or has a fault that its node cannot inject,
 * so the exploration goes on without it.
 */
static bool run_when_ready(struct exploration *self, const struct schedule *schedule,
                           const char *purpose, struct part *ret_run)
{
    int64_t deadline_ns = health_deadline_ns(self);
    struct error error = {0};

    while (run_once(self, schedule, purpose, ret_run, &error) == STATUS_OK) {
        bool unfit = self->unfit_in_a_row > 0;

        if (ret_run->exit_code != EXIT_REFUSED ||
            (unfit && self->unfit_in_a_row < UNFIT_IN_A_ROW_MAX))
            return true;
        if (unfit || deadline_passed(deadline_ns)) {
            error_set(&self->ending, STATUS_REFUSED, "%s", ret_run->reason);
            return false;
        }
        if (ret_run->interrupted ||
            engine_take_signal(self->catalog->limits.cycle_ms + HEALTH_POLL_MS))
            return exploration_interrupted(self);
    }
    self->ending = error;
    return false;
}

bool trial_run(struct exploration *self, const struct schedule *schedule, const char *purpose,
               struct part *ret_run)
{
    if (!run_when_ready(self, schedule, purpose, ret_run))
        return false;
    if (part_rank(ret_run->exit_code) >= part_rank(EXIT_NOT_RECOVERED))
        return exploration_give_up(self, ret_run->reason);
    if (ret_run->interrupted)
        return exploration_interrupted(self);
    if (ret_run->exit_code == EXIT_ABORTED)
        error_set(&self->ending, STATUS_ABORTED, "%s", ret_run->reason);
    return ret_run->exit_code != EXIT_ABORTED;
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/trial.h"

#include <stdio.h>
#include <string.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "orchestrator/base/exit_code.h"

enum { POLL_MS = 1000 };

/* ---- a healthy cluster ---- */

static bool interrupted(struct exploration *self)
{
    error_set(&self->ending, STATUS_ABORTED, "interrupted");
    return false;
}

static enum status look(const struct exploration *self, struct arena *arena,
                        struct ha_state *ret_state, struct error *err)
{
    struct ha ha = *self->catalog->ha;
    enum status status = self->options->connect(self->options, &ha.cluster, err);

    if (status != STATUS_OK)
        return status;
    status = ha_ask(&ha, arena, ret_state, err);
    cluster_free(ha.cluster);
    return status == STATUS_OK && !ha_healthy(ret_state, err) ? STATUS_FAILED : status;
}

static bool give_up(struct exploration *self, const char *why)
{
    self->unrestored = self->runs > 0;
    error_set(&self->ending, STATUS_REFUSED, "%s%s",
              self->unrestored ? "the cluster could not be restored: " : "", why);
    return false;
}

/* Before the first run nothing is on its way back, so there is nothing to wait for. */
static int64_t patience_ns(const struct exploration *self)
{
    return deadline_in_ms(self->runs > 0 ? self->catalog->limits.recovery_ms : 0);
}

bool trial_await_health(struct exploration *self, struct arena *arena, struct ha_state *ret_state)
{
    int64_t deadline_ns = patience_ns(self);
    struct error why = {0};

    if (engine_take_signals())
        return interrupted(self);
    while (look(self, arena, ret_state, &why) != STATUS_OK) {
        if (deadline_passed(deadline_ns))
            return give_up(self, why.message);
        if (engine_take_signal(POLL_MS))
            return interrupted(self);
    }
    return true;
}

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

        if (check == NULL || check->verdict != VERDICT_PASS)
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
    status = part_run(self->arena, &options,
                      exploration_path(self, arena_printf(self->arena, "runs/%s", name)), ret_run,
                      &result, err);
    self->runs++;
    if (status == STATUS_OK)
        fprintf(stderr, "   %s: %s\n", ret_run->verdict, ret_run->reason);
    return status;
}

/* The preflight knows more than ha_healthy(): it refuses until the HA manager has settled, too. */
static bool run_when_ready(struct exploration *self, const struct schedule *schedule,
                           const char *purpose, struct part *ret_run)
{
    int64_t deadline_ns = patience_ns(self);
    bool first = self->runs == 0;
    struct error error = {0};

    while (run_once(self, schedule, purpose, ret_run, &error) == STATUS_OK) {
        if (ret_run->exit_code != EXIT_REFUSED)
            return true;
        if (first) {
            error_set(&self->ending, STATUS_REFUSED, "%s", ret_run->reason);
            return false;
        }
        if (deadline_passed(deadline_ns))
            return give_up(self, ret_run->reason);
        if (ret_run->interrupted || engine_take_signal(self->catalog->limits.cycle_ms + POLL_MS))
            return interrupted(self);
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
        return give_up(self, ret_run->reason);
    if (ret_run->interrupted)
        return interrupted(self);
    if (ret_run->exit_code == EXIT_ABORTED)
        error_set(&self->ending, STATUS_ABORTED, "%s", ret_run->reason);
    return ret_run->exit_code != EXIT_ABORTED;
}

/* SPDX-License-Identifier: MIT */
#include "orchestrator/explore/exploration.h"

#include <sys/stat.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/explore/draw.h"
#include "orchestrator/explore/health.h"
#include "orchestrator/explore/trial.h"

const char *exploration_path(const struct exploration *self, const char *file)
{
    return arena_printf(self->arena, "%s/%s", self->options->directory, file);
}

enum status exploration_write(const struct exploration *self, const struct schedule *schedule,
                              const char *file, const char *title, const char *description,
                              struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    schedule_yaml(schedule, self->checks, title, description, &text);
    return report_write_file(self->options->directory, file, &text, err);
}

bool exploration_interrupted(struct exploration *self)
{
    error_set(&self->ending, STATUS_ABORTED, "interrupted");
    return false;
}

bool exploration_give_up(struct exploration *self, const char *why)
{
    self->unrestored = self->runs > 0;
    error_set(&self->ending, STATUS_REFUSED, "%s%s",
              self->unrestored ? "the cluster could not be restored: " : "", why);
    return false;
}

static bool keep(struct exploration *self, const struct finding *finding, const char *file)
{
    const char *title =
        arena_printf(self->arena, "Found by ordeal explore: %s fails", finding->check);

    return exploration_write(self, &finding->schedule, file, title, finding->text, &self->ending) ==
           STATUS_OK;
}

static struct finding finding_of(const struct schedule *schedule, const struct part *run,
                                 const struct part_check *failure)
{
    return (struct finding){*schedule, failure->name, failure->text, run->folder};
}

/* ---- the search ---- */

static void count_run(struct exploration *self, const struct schedule *schedule,
                      const struct part *run)
{
    const struct part_check *failure = trial_failure(self, run, NULL);
    bool passed = trial_passed(self, run);

    if (run->checks.count == 0)
        return; /* it never began */
    self->schedules++;
    if (failure != NULL || passed)
        coverage_add(&self->coverage, run);
    if (failure != NULL) {
        self->found = finding_of(schedule, run, failure);
        self->found_ms = (clock_boot_ns() - self->began_ns) / NS_PER_MS;
    } else if (passed && run->exit_code != EXIT_INCONCLUSIVE) {
        self->passed++;
    } else {
        self->inconclusive++;
    }
}

static bool try_next(struct exploration *self, struct drawing *drawing)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    struct schedule schedule;
    struct part run = {0};

    if (!health_await(self, arena, &state))
        return false;
    if (!draw_schedule(drawing, &state, &schedule)) {
        error_set(&self->ending, STATUS_REFUSED, "no two of the faults fit together%s",
                  drawing->beyond_quorum
                      ? ""
                      : " within the cluster's promise; allow more faults, or use --beyond-quorum");
        return false;
    }
    bool going = trial_run(self, &schedule, "schedule", &run);
    count_run(self, &schedule, &run);
    return going;
}

static bool search(struct exploration *self)
{
    OWNED_JSON json_t *tried = json_object();
    struct drawing drawing = {self->catalog, self->options->beyond_quorum, self->options->run.seed,
                              tried};
    int64_t deadline_ns = self->began_ns + self->options->duration_ms * NS_PER_MS;
    bool going;

    do
        going = try_next(self, &drawing);
    while (going && self->found.check == NULL && !deadline_passed(deadline_ns));
    return self->found.check != NULL && keep(self, &self->found, EXPLORATION_FOUND) && going;
}

/* ---- shrinking ---- */

/* Sets `ret_again` if the same check fails. */
static bool retry(struct exploration *self, const struct schedule *schedule, const char *purpose,
                  bool *ret_again)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;
    struct part run = {0};
    bool going = health_await(self, arena, &state) && trial_run(self, schedule, purpose, &run);
    const struct part_check *failure = trial_failure(self, &run, self->found.check);

    *ret_again = failure != NULL;
    if (failure != NULL)
        self->minimal = finding_of(schedule, &run, failure);
    return going;
}

/* Removes one fault after the other, the last first, until each that is left has been needed. */
static bool shrink(struct exploration *self)
{
    struct schedule schedule = self->found.schedule;
    size_t index = schedule.count - 1;

    for (size_t needed = 0; schedule.count > 1 && needed < schedule.count;) {
        const struct schedule smaller = schedule_without(&schedule, index);
        bool again = false;

        if (!retry(self, &smaller, "shrink", &again))
            return false;
        needed = again ? 0 : needed + 1;
        if (again)
            schedule = smaller;
        index = (index + schedule.count - 1) % schedule.count;
    }
    if (self->minimal.check == NULL)
        self->minimal = self->found;
    self->shrunk = true;
    return true;
}

static void repeat(struct exploration *self)
{
    const struct schedule schedule = self->minimal.schedule;
    bool again = false;

    while (self->repeated < self->options->repeats && retry(self, &schedule, "repeat", &again)) {
        self->repeated++;
        self->reproduced += again;
    }
}

static void minimize(struct exploration *self)
{
    bool going = shrink(self);

    if (self->minimal.check != NULL && keep(self, &self->minimal, EXPLORATION_MINIMAL) && going)
        repeat(self);
}

/* ---- the whole ---- */

static void look_last(struct exploration *self)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct ha_state state;

    health_await(self, arena, &state);
}

static enum status check_catalog(const struct catalog *catalog, struct error *err)
{
    if (catalog->count > 0)
        return STATUS_OK;
    error_set(err, STATUS_REFUSED, "none of the faults can be used on this cluster");
    for (size_t i = 0; fault_list()[i] != NULL; i++)
        if (catalog->left_out[i] != NULL)
            error_detail(err, "%s: %s", fault_list()[i]->name, catalog->left_out[i]);
    error_hint(err, "`ordeal doctor` lists which faults work on each node.");
    return STATUS_REFUSED;
}

static enum status make_catalog(struct exploration *self, struct error *err)
{
    const struct exploration_options *options = self->options;
    struct catalog *catalog = catalog_of(self->arena,
                                         doctor_examine(self->arena, options->run.topology,
                                                        options->session, options->run.production),
                                         options->faults);
    struct cluster *cluster = NULL;

    TRY(options->connect(options, &cluster, err));
    catalog_ask_policies(self->arena, catalog, cluster);
    cluster_free(cluster);
    self->catalog = catalog;
    self->coverage = coverage_of(self->arena, catalog);
    return check_catalog(catalog, err);
}

enum status exploration_run(const struct exploration_options *options, struct exploration *self,
                            struct error *err)
{
    *self = (struct exploration){
        .arena = options->arena,
        .options = options,
        .checks = schedule_checks(options->arena, options->run.topology, options->beyond_quorum),
        .began_ns = clock_boot_ns()};

    TRY(make_catalog(self, err));
    if (mkdir(exploration_path(self, "scenarios"), 0700) != 0)
        return error_system(err, "could not create %s", exploration_path(self, "scenarios"));
    engine_block_signals(); /* between runs a signal waits, so that it ends nothing half-way */
    if (search(self))
        minimize(self);
    if (self->ending.code == STATUS_OK)
        look_last(self);
    return STATUS_OK;
}

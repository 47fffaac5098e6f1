/* SPDX-License-Identifier: MIT */
#include "orchestrator/certificate/certification.h"

#include <string.h>
#include <sys/param.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/version.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/terminal.h"
#include "orchestrator/certificate/certificate.h"
#include "orchestrator/certificate/first_page.h"
#include "orchestrator/certificate/manifest.h"
#include "orchestrator/certificate/preview.h"
#include "orchestrator/certificate/render.h"
#include "orchestrator/certificate/upgrade.h"
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/scenario/data_risk.h"

enum { SECONDS_PER_DAY = 86400 };

struct certification {
    struct arena *arena;
    const struct certification_options *options;
    struct state state;
    struct signer signer;
    struct sequence sequence;
    struct dry_runner runner;
    struct entries entries;          /* one for each run of the sequence */
    const struct facts *facts;       /* of the latest examination */
    const struct facts *first_facts; /* before the runs wrote their WAL and the load's table */
    bool not_recovered;              /* the last run */
};

static enum status resumable(enum status status, struct error *err)
{
    error_hint(err, "%sRun the same command again to resume the certification.",
               status == STATUS_ABORTED ? "" : "See `ordeal doctor`, and repair the cluster. ");
    return status;
}

/* ---- runs that are on disk ---- */

static const char *relative_run(const struct certification *self, size_t index)
{
    return arena_printf(self->arena, CERTIFICATE_RUNS "/%s",
                        path_base(self->sequence.parts[index].folder));
}

static bool has_run(const struct certification *self, size_t index)
{
    return access(self->sequence.parts[index].folder, F_OK) == 0;
}

/* Without a journal, the orchestrator died before it had changed anything. */
static bool has_journal(const struct certification *self, const char *folder)
{
    struct stat about;

    return stat(arena_printf(self->arena, "%s/journal.ndjson", folder), &about) == 0 &&
           about.st_size > 0;
}

static enum status read_run(struct certification *self, size_t index, const char **ret_died,
                            struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct entry *entry = &self->entries.items[index];
    struct part *part = &self->sequence.parts[index];
    struct result *result = NULL;

    TRY(result_evaluate(arena, part->folder, &result, err));
    entry_take(self->arena, entry, result);
    part_take(self->arena, part, result);
    part->exit_code = result->exit_code;
    part->seconds = in_ms(result->duration_ns) / 1000;
    *ret_died = result->ending.recorded ? NULL : arena_strdup(self->arena, result->run->run);
    return STATUS_OK;
}

static enum status recover_run(struct certification *self, const char *folder, const char *run,
                               struct engine_result *ret_result, struct error *err)
{
    const struct certification_options *options = self->options;

    TRY(options->require_idle(options->runs.argument, run, err));
    fprintf(stderr, "cleaning up after the interrupted run %s\n", folder);
    enum status status = engine_resume(
        &(struct engine_options){.topology = options->topology, .folder = folder, .quiet = true},
        ret_result, err);
    self->not_recovered = ret_result->exit_code == EXIT_NOT_RECOVERED;
    return status;
}

/* Finishes it first if its orchestrator died. */
static enum status take_run(struct certification *self, size_t index, struct error *err)
{
    const char *folder = self->sequence.parts[index].folder, *died = NULL;
    struct entry *entry = &self->entries.items[index];
    struct engine_result recovery = {0};

    TRY(read_run(self, index, &died, err));
    if (died != NULL) {
        TRY(recover_run(self, folder, died, &recovery, err));
        TRY(read_run(self, index, &died, err));
    }
    if (entry_is_final(entry))
        TRY(state_keep_run(&self->state, relative_run(self, index), entry, err));
    if (self->not_recovered)
        return resumable(error_set(err, STATUS_FAILED, "%s: %s", entry->name, entry->reason), err);
    if (recovery.interrupted)
        return resumable(error_set(err, STATUS_ABORTED, "interrupted"), err);
    return STATUS_OK;
}

static enum status take_earlier_runs(struct certification *self, struct error *err)
{
    for (size_t i = 0; i < self->entries.count; i++) {
        if (has_journal(self, self->sequence.parts[i].folder))
            TRY(take_run(self, i, err));
        else if (has_run(self, i))
            self->entries.items[i].reason = "interrupted before the run began";
    }
    return STATUS_OK;
}

/* An earlier release has repeated runs that had failed before their interruption. */
static enum status recall_failures(struct certification *self, struct error *err)
{
    const struct values attempts = {self->state.unfinished};

    EACH_KEY (directory, attempts) {
        OWNED_ARENA struct arena *arena = arena_new();
        const char *name = values_text(values_in(attempts, directory), "scenario");
        const char *folder = state_path(&self->state, directory);
        struct entry *entry = NULL;
        struct result *result = NULL;
        struct error unreadable = {0};

        EACH (other, self->entries)
            if (choice_is(name, other->name) && (entry == NULL || other->state == ENTRY_FAILED))
                entry = other;
        if (entry == NULL || entry->state == ENTRY_FAILED ||
            result_evaluate(arena, folder, &result, &unreadable) != STATUS_OK ||
            result->ending.failure == NULL)
            continue;
        entry_take(self->arena, entry, result);
        entry->directory = arena_strdup(self->arena, directory);
        TRY(manifest_sha256(self->arena, folder, &entry->sha256, err));
    }
    return STATUS_OK;
}

/* Runs that were set aside have written WAL, too, and may have taken the base backup. */
static enum status recall_archive(struct certification *self, struct error *err)
{
    struct archive_span *span = &self->sequence.archive;

    EACH_KEY (directory, (struct values){self->state.unfinished})
        archive_span_recall(span, state_path(&self->state, directory));
    for (size_t i = 0; i < self->entries.count; i++)
        archive_span_recall(span, self->sequence.parts[i].folder);
    return archive_report_load(self->arena, span->folder, &span->report, err);
}

/* ---- new runs ---- */

static void plan_run(struct certification *self, size_t index)
{
    const struct scenario *scenario = self->sequence.planned[index].scenario;

    self->entries.items[index] = entry_of_scenario(scenario);
    self->sequence.parts[index] = (struct part){
        .name = scenario->name, .folder = sequence_run_folder(&self->sequence, index)};
}

static enum status make_way(struct certification *self, size_t index, struct error *err)
{
    enum status status = certificate_withdraw(self->state.directory, err);

    junit_write_unfinished(self->state.directory, "certificate",
                           "the certification did not finish");
    if (status != STATUS_OK || !has_run(self, index))
        return status;
    TRY(state_set_aside(&self->state, relative_run(self, index), &self->entries.items[index], err));
    plan_run(self, index);
    return STATUS_OK;
}

static enum status dry_run(struct certification *self, size_t index, struct dry_run *ret_run,
                           struct error *err)
{
    const struct sequence_options *runs = &self->options->runs;
    struct engine_options options = {0};

    TRY(runs->prepare(runs->argument, self->sequence.planned[index].scenario, &options, err));
    options.risk_all_data = true; /* a finished run may have had that option */
    options.members_sound = true; /* the preview has the findings of doctor */
    options.known = self->facts;
    options.backed_up = self->sequence.archive.backed_up;
    options.folder = state_path(&self->state, CERTIFICATE_RUNS "/.preflight");
    mkdir(self->sequence.folder, 0700); /* a failure shows in the next step */
    return engine_dry_run(self->arena, &self->runner, options, self->facts, ret_run, err);
}

static const char *refused_risk(const struct certification *self, size_t index)
{
    const struct topology *topology = self->options->topology;

    return risk_refusal(
        self->arena,
        scenario_resolve(self->arena, self->sequence.planned[index].scenario, topology, NULL),
        topology, self->options->risk_all_data);
}

/* A failure stays, whatever has changed, and so does a run that cannot be repeated yet. */
static enum status set_aside_outdated(struct certification *self, struct error *err)
{
    bool same_profile = strcmp(self->state.saved.profile, self->state.profile_sha256) == 0;

    for (size_t i = 0; i < self->entries.count; i++) {
        struct entry *entry = &self->entries.items[i];
        struct dry_run now = {.scenario = entry->recorded};

        if (!entry_is_final(entry) || entry_has_failure(entry))
            continue;
        if (!same_profile || entry->old_page_check)
            TRY(dry_run(self, i, &now, err));
        if (!entry->old_page_check && upgrade_same_scenario(entry->recorded, now.scenario))
            continue;
        if (now.obstacle == NULL)
            now.obstacle = refused_risk(self, i);
        if (now.obstacle != NULL) {
            fprintf(stderr, "warning: keeping the earlier run of %s: %s\n", entry->name,
                    now.obstacle);
            continue;
        }
        entry->reason = arena_printf(self->arena, "the %s has changed since Ordeal %s",
                                     entry->old_page_check ? "check of the pages" : "scenario",
                                     self->state.saved.ordeal);
        fprintf(stderr, "repeating %s: %s\n", entry->name, entry->reason);
        TRY(make_way(self, i, err));
    }
    return STATUS_OK;
}

/* STATUS_ABORTED or STATUS_REFUSED if no other run may follow. */
static enum status run_scenario(struct certification *self, size_t index, struct error *err)
{
    struct sequence *sequence = &self->sequence;
    const struct entry *entry = &self->entries.items[index];
    const struct part *part = &sequence->parts[index];

    TRY(make_way(self, index, err));
    sequence->count = index;
    enum status status = sequence_run_next(sequence, &self->options->runs, err);
    if (status != STATUS_OK)
        return status == STATUS_ABORTED ? resumable(status, err) : status;
    TRY(take_run(self, index, err));
    self->not_recovered = part->exit_code == EXIT_NOT_RECOVERED;
    if (part->interrupted || (!entry_is_final(entry) && part->exit_code == EXIT_ABORTED))
        return resumable(error_set(err, STATUS_ABORTED, "interrupted in %s", entry->name), err);
    if (self->not_recovered || !entry_is_final(entry))
        return resumable(error_set(err, STATUS_REFUSED, "%s: %s", entry->name, part->reason), err);
    return STATUS_OK;
}

static const char *why_left_out(const struct certification *self, size_t index)
{
    if ((self->entries.items[index].aims & self->options->waivers.conditions) != 0)
        return "left out with --without";
    return refused_risk(self, index);
}

static void leave_out(struct certification *self)
{
    for (size_t i = 0; i < self->entries.count; i++) {
        struct entry *entry = &self->entries.items[i];

        if (entry_is_final(entry) || why_left_out(self, i) == NULL)
            continue;
        entry->state = ENTRY_LEFT_OUT;
        entry->reason = why_left_out(self, i);
    }
}

static bool is_due(const struct certification *self, size_t index)
{
    const struct entry *entry = &self->entries.items[index];

    return why_left_out(self, index) == NULL && !entry_has_failure(entry) &&
           !(self->options->retry ? entry_has_decided(entry) : entry_is_final(entry));
}

/* Each run decides for itself later, and records why it was refused. */
static enum status preview(struct certification *self, struct dry_run *runs, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    for (size_t i = 0; i < self->entries.count; i++) {
        enum status status = is_due(self, i) ? dry_run(self, i, &runs[i], err) : STATUS_OK;

        if (status == STATUS_OK)
            continue;
        error_context(err, "%s", self->entries.items[i].name);
        if (status != STATUS_ABORTED)
            err->code = STATUS_REFUSED;
        return err->hint[0] != '\0' ? err->code : resumable(err->code, err);
    }
    dry_runner_report(&self->runner);
    if (dry_runner_close(&self->runner))
        return resumable(error_set(err, STATUS_ABORTED, "interrupted"), err);
    preview_text(&self->entries, runs, &text);
    fputs(buffer_text(&text), stderr);
    return STATUS_OK;
}

static enum status confirm(const struct certification *self, const struct dry_run *runs,
                           struct error *err)
{
    const struct certification_options *options = self->options;
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);

    if (!preview_erasures(&self->sequence, options->topology, runs, &text))
        return STATUS_OK;
    fputs(buffer_text(&text), stderr);
    return options->confirm(options->runs.argument, err);
}

static enum status run_remaining(struct certification *self, struct error *err)
{
    struct dry_run *expected = arena_array(self->arena, self->entries.count + 1, sizeof *expected);
    size_t kept = json_object_size(self->state.runs);

    if (self->state.resumed)
        fprintf(stderr, "resuming; %zu of %zu scenarios of the profile %s are finished\n", kept,
                self->entries.count, self->sequence.name);
    TRY(preview(self, expected, err));
    TRY(confirm(self, expected, err));
    for (size_t i = 0; i < self->entries.count; i++) {
        const struct entry *entry = &self->entries.items[i];

        if (engine_take_signals())
            return resumable(error_set(err, STATUS_ABORTED, "interrupted"), err);
        if (is_due(self, i) && !(entry_is_final(entry) && expected[i].obstacle != NULL))
            TRY(run_scenario(self, i, err));
    }
    return STATUS_OK;
}

/* ---- the whole ---- */

static enum status examine(struct certification *self, struct error *err)
{
    const struct certification_options *options = self->options;

    fprintf(stderr, "examining the cluster\n");
    const struct diagnosis *diagnosis =
        doctor_examine(self->arena, options->topology, options->session, options->production);
    enum status status = state_take_cluster(&self->state, diagnosis, err);
    self->facts = diagnosis->facts;
    self->entries.findings = (struct audit_findings){0};
    EACH (finding, diagnosis->findings) /* find_wal_times() judges the space from before the runs */
        if (self->first_facts == NULL || strcmp(finding->rule->id, ARCHIVE_OUTAGE_RULE) != 0)
            *LIST_ADD(self->arena, self->entries.findings) = *finding;
    self->entries.promise = &self->state.saved.cluster.promise;
    self->entries.asynchronous = self->state.saved.at_start.asynchronous;
    self->entries.withholds_promotion =
        ha_may(ha_of(options->topology, false), HA_REPOINT) && !options->topology->ha.allow_loss;
    return status;
}

static void plan(struct certification *self)
{
    struct sequence *sequence = &self->sequence;

    *sequence = sequence_of_profile(self->arena, self->options->profile, 0,
                                    state_path(&self->state, CERTIFICATE_RUNS));
    self->entries = (struct entries){
        .count = sequence->wanted,
        .items = arena_array(self->arena, sequence->wanted, sizeof *self->entries.items),
        .waivers = self->options->waivers};
    for (size_t i = 0; i < sequence->wanted; i++) {
        const struct scenario *scenario = sequence->planned[i].scenario;

        for (size_t j = 0; j < scenario->step_count; j++)
            parts_waive(&scenario->steps[j], self->options->waivers.conditions);
        plan_run(self, i);
    }
}

/* Before any run, so that a host that cannot sign wastes none. */
static enum status prepare_signer(struct certification *self, struct error *err)
{
    const struct topology *topology = self->options->topology;
    const struct tls_files files = {topology->control.ca, topology->control.certificate,
                                    topology->control.key};
    time_t expires = self->state.started + self->options->days * SECONDS_PER_DAY;

    if (expires > time(NULL))
        return signer_create(self->arena, &files, expires, &self->signer, err);
    error_set(err, STATUS_REFUSED, "the certification in %s began on %s, and has expired",
              self->state.directory, certificate_time(self->arena, self->state.started));
    error_hint(err, "Begin a new certification in another directory.");
    return STATUS_REFUSED;
}

/* Those of the profile, and a junit.xml with the certificate's verdict. */
static enum status write_reports(struct certification *self, const struct certificate *certificate,
                                 struct error *err)
{
    struct sequence *sequence = &self->sequence;

    for (size_t i = 0; i < self->entries.count; i++) {
        const struct entry *entry = &self->entries.items[i];

        if (sequence->parts[i].verdict == NULL ||
            (!entry_has_decided(entry) && entry->state != ENTRY_INCONCLUSIVE))
            part_skip(self->arena, &sequence->parts[i], entry->reason, false);
    }
    sequence->count = sequence->wanted;
    sequence->exit_code = certificate_exit_code(certificate);
    sequence->reason =
        certificate->waivers.count == 0
            ? certificate->reason
            : arena_printf(self->arena, "%s: %s", first_page_of(self->arena, certificate).headline,
                           certificate->reason);
    mkdir(sequence->folder, 0700); /* for when nothing ran; a failure shows in the next step */
    TRY(sequence_write_reports(sequence, err));
    const struct junit_suite verdict =
        junit_of_exit_code(self->arena, "certificate", sequence->exit_code, sequence->reason);
    OWNED_BUFFER struct buffer text = BUFFER(REPORT_BYTES);
    certificate_text(certificate, &text);
    verdict.items[0].detail = buffer_text(&text);
    return junit_write(self->state.directory, "certificate", &verdict, 1, err);
}

/* The archiver's rate is that of the largest backlog. */
static void find_wal_times(struct certification *self)
{
    struct wal_measurements measured = {0};
    int64_t segments = 0;

    EACH (entry, self->entries) {
        const struct archiver_figures *rate = &entry->archiver_rate;

        measured.load = MAX(measured.load, rate->load_bytes_per_second);
        if (rate->segments <= segments)
            continue;
        segments = rate->segments;
        measured.archiver = rate->bytes_per_second;
        measured.archiver_text = rate->text;
    }
    self->entries.wal_rate_is_stated =
        self->options->topology->load.wal_rate > 0 || measured.load > 0;
    self->entries.wal_times = wal_times_of(self->first_facts, measured);
    self->entries.wal_shortfall = wal_times_shortfall(self->first_facts, self->entries.wal_times);
}

static enum status issue(struct certification *self, struct certificate *ret_certificate,
                         struct error *err)
{
    const struct state *state = &self->state;

    find_wal_times(self);
    TRY(certificate_create(state, self->options->profile, &self->entries, &self->signer,
                           ret_certificate, err));
    TRY(certificate_withdraw(state->directory, err));
    TRY(write_reports(self, ret_certificate, err));
    return certificate_issue(state->directory, ret_certificate, &self->signer, err);
}

static bool has_failed_run(const struct certification *self)
{
    EACH (entry, self->entries)
        if (entry->state == ENTRY_FAILED)
            return true;
    return false;
}

/* A cluster that has not recovered is left alone, and the archive counts as not checked. */
static enum status check_archive(struct certification *self, struct error *err)
{
    if (self->not_recovered)
        return STATUS_OK;
    TRY(certificate_withdraw(self->state.directory, err));
    enum status status = sequence_check_archive(&self->sequence, &self->options->runs, err);
    return status == STATUS_ABORTED ? resumable(status, err) : status;
}

/* A failure is certified even if it has left the cluster unable to go on, or changed. */
static enum status conduct(struct certification *self, struct certificate *ret_certificate,
                           struct error *err)
{
    const struct certification_options *options = self->options;

    TRY(state_open(self->arena, options->directory, options->topology, options->profile,
                   &self->state, err));
    plan(self);
    TRY(upgrade_find_runs(&self->sequence, err));
    TRY(prepare_signer(self, err));
    TRY(take_earlier_runs(self, err));
    TRY(recall_failures(self, err));
    TRY(recall_archive(self, err));
    TRY(examine(self, err));
    self->first_facts = self->facts;
    self->sequence.members_sound = verdict_objections(self->arena, &self->entries).count == 0;
    if (self->state.upgrading)
        TRY(set_aside_outdated(self, err));
    leave_out(self);
    find_wal_times(self);
    enum status status = run_remaining(self, err);
    if (status != STATUS_OK && !(status == STATUS_REFUSED && has_failed_run(self)))
        return status;
    if (status != STATUS_OK)
        fprintf(stderr, "the certification has stopped: %s\n  hint: %s\n",
                terminal_plain(err->message), terminal_plain(err->hint));
    TRY(check_archive(self, err));
    self->entries.archive = self->sequence.archive.report;
    /* An error stays although a reboot in a run may have removed it, as it does a mount option. */
    if (!has_failed_run(self) && !archive_report_fails(&self->entries.archive) &&
        verdict_objections(self->arena, &self->entries).count == 0)
        TRY(examine(self, err));
    return issue(self, ret_certificate, err);
}

/* An earlier process that was killed between two runs may have left it, too. */
static void drop_load_table(struct certification *self, bool issued)
{
    const struct certification_options *options = self->options;
    bool kept = self->sequence.kept_table_bytes > 0, generates = false;
    struct error error = {0};

    for (size_t i = 0; i < options->profile->count; i++)
        generates |= scenario_generates_wal(options->profile->scenarios[i], options->topology);
    if (!kept && !(generates && self->state.resumed && (issued || self->sequence.count > 0)))
        return;
    if (load_table_connect_and_drop(options->topology, options->session, options->production,
                                    &error) == STATUS_OK)
        return;
    fprintf(stderr, "%s; run `ordeal recover`\n", terminal_plain(error.message));
    self->not_recovered |= kept;
}

/* Between runs a signal waits, so that it ends the certification at a known point. */
enum status certification_run(struct arena *arena, const struct certification_options *options,
                              struct certificate *ret_certificate, int *ret_exit_code,
                              struct error *err)
{
    struct certification self = {.arena = arena, .options = options};

    engine_block_signals();
    enum status status = conduct(&self, ret_certificate, err);
    dry_runner_close(&self.runner);
    drop_load_table(&self, status == STATUS_OK);
    if (self.not_recovered)
        *ret_exit_code = EXIT_NOT_RECOVERED;
    else if (status == STATUS_OK)
        *ret_exit_code = certificate_exit_code(ret_certificate);
    else
        *ret_exit_code =
            status == STATUS_ABORTED && has_failed_run(&self) ? EXIT_FAIL : exit_code_of(err->code);
    return status;
}

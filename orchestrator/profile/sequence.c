/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/sequence.h"

#include <stdlib.h>

#include "lib/base/file.h"
#include "lib/base/version.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/base/hint.h"
#include "orchestrator/engine/dry_run.h"

static struct sequence with_parts(struct sequence sequence)
{
    sequence.archive = (struct archive_span){.arena = sequence.arena, .folder = sequence.folder};
    sequence.parts = arena_array(sequence.arena, sequence.wanted + 1, sizeof *sequence.parts);
    for (size_t i = 0; i < sequence.wanted; i++)
        sequence.parts[i] = (struct part){.name = sequence.planned[i].scenario->name,
                                          .folder = sequence_run_folder(&sequence, i)};
    return sequence;
}

struct sequence sequence_of_profile(struct arena *arena, const struct profile *profile,
                                    int64_t times, const char *folder)
{
    struct sequence sequence = {
        .arena = arena, .name = profile->name, .title = profile->title, .folder = folder};

    sequence.planned = part_plan(arena, profile, times, &sequence.wanted);
    return with_parts(sequence);
}

struct sequence sequence_of_repeats(struct arena *arena, const struct scenario *scenario,
                                    int64_t times, const char *folder)
{
    struct planned_part *planned = arena_array(arena, (size_t) times, sizeof *planned);

    for (int64_t i = 0; i < times; i++)
        planned[i] = (struct planned_part){scenario, scenario->spread_ms * i / times};
    return with_parts((struct sequence){.arena = arena,
                                        .name = scenario->name,
                                        .title = scenario->title,
                                        .folder = folder,
                                        .repeats = true,
                                        .wanted = (size_t) times,
                                        .planned = planned});
}

const char *sequence_run_folder(const struct sequence *sequence, size_t index)
{
    if (sequence->repeats)
        return arena_printf(sequence->arena, "%s/%02zu", sequence->folder, index + 1);
    return arena_printf(sequence->arena, "%s/%02zu-%s", sequence->folder, index + 1,
                        sequence->planned[index].scenario->name);
}

/* ---- one run ---- */

/*
 * What this cluster cannot do, and the profile goes on without. With --strict it counts, and a run
 * that does without something is inconclusive.
 */
static enum status skip_part(struct arena *arena, bool strict, struct part *part, struct error *err)
{
    part_skip(arena, part, part->reason, strict);
    /* for a CI system that collects every junit.xml below the profile's directory */
    return junit_write(part->folder, part->name, &part->junit, 1, err);
}

static bool is_skipped(const struct sequence *sequence, const struct scenario *scenario,
                       const struct engine_result *result)
{
    return result->unsupported && (scenario->optional || (result->too_risky && !sequence->repeats));
}

enum status sequence_run_next(struct sequence *sequence, const struct sequence_options *options,
                              struct error *err)
{
    const struct planned_part *planned = &sequence->planned[sequence->count];
    struct part *part = &sequence->parts[sequence->count];
    struct engine_options own = {0};
    struct engine_result result = {0};
    enum status status = options->prepare(options->argument, planned->scenario, &own, err);

    own.position = sequence->count + 1;
    own.count = sequence->wanted;
    own.backed_up = sequence->archive.backed_up;
    own.damage = part_damage(sequence->arena, sequence->parts, sequence->count);
    own.members_sound = sequence->members_sound;
    own.kept_table_bytes = own.certifying ? &sequence->kept_table_bytes : NULL;
    own.delay_ms = planned->delay_ms;
    if (status == STATUS_OK)
        status = archive_span_fill(&sequence->archive, &own, err);
    if (status == STATUS_OK)
        status = part_run(sequence->arena, &own, sequence_run_folder(sequence, sequence->count),
                          part, &result, err);
    if (status == STATUS_OK && is_skipped(sequence, planned->scenario, &result))
        status =
            skip_part(sequence->arena, own.strict && !planned->scenario->where_possible, part, err);
    if (status != STATUS_OK)
        return status;
    sequence->count++;
    return archive_span_add(&sequence->archive, &own, part->folder, err);
}

enum status sequence_check_archive(struct sequence *sequence,
                                   const struct sequence_options *options, struct error *err)
{
    struct engine_options own = {0};

    TRY(options->prepare(options->argument, sequence->planned[0].scenario, &own, err));
    return archive_span_check(&sequence->archive, &own, err);
}

/* After a refused repeat, the next one would be refused as well. */
static bool ends_sequence(const struct sequence *sequence, const struct part *part)
{
    return part_ends_all(part) || (sequence->repeats && part->exit_code == EXIT_REFUSED);
}

/* ---- the whole ---- */

/* Parts that a signal kept from being begun make it aborted, however good those before were. */
int sequence_worst(const struct sequence *sequence)
{
    const struct part *parts = sequence->parts;
    size_t count = sequence->count, wanted = sequence->wanted;
    int worst = EXIT_PASS;
    size_t skipped = 0;

    for (size_t i = 0; i < count; i++) {
        bool cut_short = parts[i].interrupted && count < wanted;
        int exit_code = cut_short && part_rank(parts[i].exit_code) < part_rank(EXIT_ABORTED)
                            ? EXIT_ABORTED
                            : parts[i].exit_code;

        skipped += parts[i].skipped != NULL;
        if (part_rank(exit_code) > part_rank(worst))
            worst = exit_code;
    }
    if (part_rank(worst) < part_rank(EXIT_FAIL) && archive_report_fails(&sequence->archive.report))
        return EXIT_FAIL;
    if (worst != EXIT_PASS)
        return worst;
    if (skipped == count || count < wanted)
        return EXIT_INCONCLUSIVE;
    return sequence->archive.report.pending ? EXIT_ABORTED : EXIT_PASS;
}

int sequence_exit_code_with(int exit_code, const struct error *err)
{
    return part_rank(exit_code) > part_rank(EXIT_INCONCLUSIVE) ? exit_code
                                                               : exit_code_of(err->code);
}

const char *sequence_reason(const struct sequence *sequence)
{
    size_t skipped = 0;

    if (sequence->reason != NULL)
        return sequence->reason;
    for (const struct part *part = sequence->parts; part < sequence->parts + sequence->count;
         part++) {
        if (part->exit_code != EXIT_PASS && part->exit_code == sequence->exit_code)
            return arena_printf(sequence->arena, "%s: %s", part->name, part->reason);
        skipped += part->skipped != NULL;
    }
    const char *gap = archive_report_failure(sequence->arena, &sequence->archive.report);
    if (gap != NULL)
        return gap;
    if (sequence->archive.report.pending && sequence->count == sequence->wanted)
        return "ended before the archive was checked";
    if (sequence->exit_code == EXIT_PASS)
        return skipped == 0
                   ? "all runs passed"
                   : arena_printf(sequence->arena, "all runs passed; %zu of %zu were skipped",
                                  skipped, sequence->count);
    return skipped == sequence->wanted ? "every scenario was skipped"
                                       : "ended before all runs were done";
}

const char *sequence_version(const struct sequence *sequence)
{
    for (size_t i = 0; i < sequence->count; i++)
        if (sequence->parts[i].ordeal != NULL)
            return sequence->parts[i].ordeal;
    return ordeal_version;
}

/* Each run decides for itself later, so a problem of the whole cluster is left to the first. */
static enum status preview(const struct sequence *sequence, const struct sequence_options *options,
                           struct error *err)
{
    struct dry_runner runner = {0};
    struct error ignored = {0};

    for (size_t i = 0; i < sequence->wanted; i++) {
        const struct scenario *scenario = sequence->planned[i].scenario;
        struct engine_options own = {0};

        if (i > 0 && scenario == sequence->planned[i - 1].scenario)
            continue;
        if (options->prepare(options->argument, scenario, &own, &ignored) != STATUS_OK ||
            own.topology->url != NULL)
            break;
        if (i == 0)
            fprintf(stderr, "checking what the scenarios need\n");
        own.folder = arena_printf(sequence->arena, "%s/.preflight", sequence->folder);
        if (engine_dry_run(sequence->arena, &runner, own, NULL, NULL, &ignored) != STATUS_OK)
            break;
    }
    dry_runner_report(&runner);
    return dry_runner_close(&runner) ? error_set(err, STATUS_ABORTED, "interrupted") : STATUS_OK;
}

static enum status dry_run_next(struct sequence *sequence, const struct sequence_options *options,
                                struct dry_runner *runner, const char *scratch, struct error *err)
{
    const struct scenario *scenario = sequence->planned[sequence->count].scenario;
    struct part *part = &sequence->parts[sequence->count];
    struct engine_options own = {0};

    TRY(options->prepare(options->argument, scenario, &own, err));
    own.folder = arena_printf(sequence->arena, "%s/preflight", scratch);
    own.position = sequence->count + 1;
    own.count = sequence->repeats ? 0 : sequence->wanted;
    runner->result.exit_code = EXIT_INTERNAL; /* stays if the preflight cannot even begin */
    enum status status = engine_dry_run(sequence->arena, runner, own, NULL, NULL, err);
    if (status == STATUS_ABORTED || runner->result.exit_code == EXIT_INTERNAL)
        return status;
    sequence->count++;
    part->exit_code = runner->result.exit_code;
    part->verdict = part->exit_code == EXIT_PASS ? "ready" : exit_code_verdict(part->exit_code);
    if (part->exit_code != EXIT_PASS)
        part->reason = error_with_hint(sequence->arena, &runner->refusal);
    if (is_skipped(sequence, scenario, &runner->result))
        part_skip(sequence->arena, part, part->reason, own.strict && !scenario->where_possible);
    else if (status != STATUS_OK)
        sequence->reason = part->reason;
    return STATUS_OK;
}

enum status sequence_dry_run(struct sequence *sequence, const struct sequence_options *options,
                             struct error *err)
{
    const char *parent = getenv("TMPDIR");
    char *scratch = arena_printf(sequence->arena, "%s/ordeal-dry-run-XXXXXX",
                                 parent != NULL && parent[0] == '/' ? parent : "/tmp");
    struct dry_runner runner = {.aloud = true};
    enum status status = STATUS_OK;

    engine_block_signals(); /* so that the temporary directory is always removed */
    if (mkdtemp(scratch) == NULL)
        return error_system(err, "could not create %s", scratch);
    while (status == STATUS_OK && sequence->count < sequence->wanted && sequence->reason == NULL)
        status = dry_run_next(sequence, options, &runner, scratch, err);
    dry_runner_report(&runner);
    if (dry_runner_close(&runner) || engine_take_signals())
        status = error_set(err, STATUS_ABORTED, "interrupted");
    file_remove_tree(scratch);
    sequence->exit_code = sequence_worst(sequence);
    return status;
}

/* runs.json follows the runs, so that `ordeal report` knows what a killed sequence had planned. */
static enum status run_all(struct sequence *sequence, const struct sequence_options *options,
                           struct error *err)
{
    enum status status = STATUS_OK;

    while (status == STATUS_OK && sequence->count < sequence->wanted) {
        sequence->exit_code = sequence_worst(sequence);
        status = sequence_record(sequence, err);
        if (status == STATUS_OK && sequence->count == 0 && !sequence->repeats)
            status = preview(sequence, options, err);
        if (status == STATUS_OK)
            status = sequence_run_next(sequence, options, err);
        if (status == STATUS_OK && ends_sequence(sequence, &sequence->parts[sequence->count - 1]))
            break;
    }
    if (status != STATUS_OK || sequence->count == 0 ||
        part_ends_all(&sequence->parts[sequence->count - 1]))
        return status;
    sequence->exit_code = sequence_worst(sequence);
    TRY(sequence_record(sequence, err));
    status = sequence_check_archive(sequence, options, err);
    return status == STATUS_ABORTED ? STATUS_OK : status; /* the report stays pending */
}

enum status sequence_run(struct sequence *sequence, const struct sequence_options *options,
                         struct error *err)
{
    junit_write_unfinished(sequence->folder, sequence->name,
                           sequence->repeats ? "the repeats did not finish"
                                             : "the profile did not finish");
    enum status status = run_all(sequence, options, err);

    sequence->exit_code = sequence_worst(sequence);
    if (status == STATUS_ABORTED && part_rank(sequence->exit_code) < part_rank(EXIT_ABORTED))
        sequence->exit_code = EXIT_ABORTED;
    if (status == STATUS_OK)
        return sequence_write_reports(sequence, err);
    struct sequence failed = *sequence;
    failed.exit_code = sequence_exit_code_with(sequence->exit_code, err);
    failed.reason = failed.exit_code == sequence->exit_code ? NULL : err->message;
    (void) sequence_write_reports(&failed, NULL); /* the first error is the one to report */
    return status;
}

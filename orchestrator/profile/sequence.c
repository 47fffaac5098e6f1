/* SPDX-License-Identifier: MIT */
#include "orchestrator/profile/sequence.h"

#include "orchestrator/base/exit_code.h"

struct sequence sequence_of_profile(struct arena *arena, const struct profile *profile,
                                    int64_t times, const char *folder)
{
    struct sequence sequence = {
        .arena = arena, .name = profile->name, .folder = folder, .profile = profile};

    sequence.planned = part_plan(arena, profile, times, &sequence.wanted);
    sequence.parts = arena_array(arena, sequence.wanted + 1, sizeof *sequence.parts);
    return sequence;
}

struct sequence sequence_of_repeats(struct arena *arena, const struct scenario *scenario,
                                    int64_t times, const char *folder)
{
    struct planned_part *planned = arena_array(arena, (size_t) times, sizeof *planned);

    for (int64_t i = 0; i < times; i++)
        planned[i] = (struct planned_part){scenario, scenario->spread_ms * i / times};
    return (struct sequence){.arena = arena,
                             .name = scenario->name,
                             .folder = folder,
                             .wanted = (size_t) times,
                             .planned = planned,
                             .parts = arena_array(arena, (size_t) times, sizeof(struct part))};
}

const char *sequence_run_folder(const struct sequence *sequence, size_t index)
{
    if (sequence->profile == NULL)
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
    *part = (struct part){.name = part->name,
                          .folder = part->folder,
                          .verdict = "skipped",
                          .skipped = part->reason,
                          .reason = part->reason,
                          .exit_code = strict ? EXIT_INCONCLUSIVE : EXIT_PASS,
                          .interrupted = part->interrupted,
                          .seconds = part->seconds};
    part->junit = strict ? junit_of_exit_code(arena, part->name, part->exit_code, part->reason)
                         : junit_skipped(arena, part->name, part->reason);
    /* for a CI system that collects every junit.xml below the profile's directory */
    return junit_write(part->folder, part->name, &part->junit, 1, err);
}

static enum status run_next(struct sequence *sequence, const struct sequence_options *how,
                            struct error *err)
{
    const struct planned_part *planned = &sequence->planned[sequence->count];
    struct part *part = &sequence->parts[sequence->count];
    struct engine_options options = {0};
    struct engine_result result = {0};
    enum status status = how->prepare(how->argument, planned->scenario, &options, err);

    options.position = sequence->count + 1;
    options.count = sequence->wanted;
    options.delay_ms = planned->delay_ms;
    if (status == STATUS_OK)
        status = part_run(sequence->arena, &options, sequence_run_folder(sequence, sequence->count),
                          part, &result, err);
    if (status == STATUS_OK && result.unsupported &&
        (planned->scenario->optional || result.unrecoverable))
        status = skip_part(sequence->arena, options.strict, part, err);
    sequence->count += status == STATUS_OK;
    return status;
}

/* After a refused repeat, the next one would be refused as well. */
static bool ends_sequence(const struct sequence *sequence, const struct part *part)
{
    return part_ends_all(part) || (sequence->profile == NULL && part->exit_code == EXIT_REFUSED);
}

/* ---- the whole ---- */

/* Parts that a signal kept from being begun make it aborted, however good those before were. */
static int worst_of(const struct part *parts, size_t count, size_t wanted)
{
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
    return worst == EXIT_PASS && skipped == count && count > 0 ? EXIT_INCONCLUSIVE : worst;
}

int sequence_exit_code_with(int exit_code, const struct error *err)
{
    return part_rank(exit_code) > part_rank(EXIT_INCONCLUSIVE) ? exit_code
                                                               : exit_code_of(err->code);
}

/* The scenarios of a profile that did not run. Ends with NULL. */
static const char *const *remaining_names(const struct sequence *sequence)
{
    const char **names = arena_array(sequence->arena, sequence->wanted + 1, sizeof *names);

    for (size_t i = sequence->count; sequence->profile != NULL && i < sequence->wanted; i++)
        names[i - sequence->count] = sequence->planned[i].scenario->name;
    return names;
}

/* Every report of a profile or of repeats is written here. */
static enum status write_reports(const struct sequence *sequence, int exit_code, struct error *err)
{
    return part_junit(sequence->folder, sequence->name, sequence->parts, sequence->count,
                      remaining_names(sequence), exit_code, err);
}

enum status sequence_run(struct sequence *sequence, const struct sequence_options *options,
                         struct error *err)
{
    enum status status = STATUS_OK;

    junit_write_unfinished(sequence->folder, sequence->name,
                           sequence->profile != NULL ? "the profile did not finish"
                                                     : "the repeats did not finish");
    while (status == STATUS_OK && sequence->count < sequence->wanted) {
        status = run_next(sequence, options, err);
        if (status == STATUS_OK && ends_sequence(sequence, &sequence->parts[sequence->count - 1]))
            break;
    }
    sequence->exit_code = worst_of(sequence->parts, sequence->count, sequence->wanted);
    if (status == STATUS_OK)
        return write_reports(sequence, sequence->exit_code, err);
    enum status ignored =
        write_reports(sequence, sequence_exit_code_with(sequence->exit_code, err), NULL);
    (void) ignored; /* the first error is the one to report */
    return status;
}

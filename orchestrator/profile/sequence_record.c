/* SPDX-License-Identifier: MIT */
/* runs.json, which holds what the directories of the runs do not: the plan, and how it ended. */
#include <ctype.h>
#include <string.h>
#include <sys/stat.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/data/json.h"
#include "orchestrator/base/exit_code.h"
#include "orchestrator/profile/sequence.h"
#include "orchestrator/record/recorded_verdict.h"

#define SCHEMA_FILE "orchestrator/profile/runs.def"
#include "lib/schema/schema_structs.def"
#define SCHEMA_FILE "orchestrator/profile/runs.def"
#include "lib/schema/schema_tables.def"

enum { MOST_RUNS = 100000 };

static const char record_file[] = "runs.json", record_schema[] = "ordeal/runs-1";

static const char *path_in(struct arena *arena, const char *folder, const char *name)
{
    return arena_printf(arena, "%s/%s", folder, name);
}

/* ---- writing ---- */

static json_t *run_json(const struct part *part, bool done)
{
    json_t *run =
        json_pack("{s:s, s:s}", "scenario", part->name, "directory", path_base(part->folder));

    if (done)
        json_object_set_new(
            run, "done",
            json_pack("{s:i, s:b, s:f, s:o*}", "exit_code", part->exit_code, "interrupted",
                      part->interrupted, "seconds", part->seconds, "skipped",
                      part->skipped == NULL ? NULL : json_lossy_string(part->skipped)));
    return run;
}

enum status sequence_record(const struct sequence *sequence, struct error *err)
{
    json_t *runs = json_array();
    OWNED_JSON json_t *record =
        json_pack("{s:s, s:s, s:s*, s:b, s:o, s:i, s:o*}", "schema", record_schema, "name",
                  sequence->name, "title", sequence->title, "repeats", sequence->repeats, "runs",
                  runs, "exit_code", sequence->exit_code, "reason",
                  sequence->reason == NULL ? NULL : json_lossy_string(sequence->reason));

    for (size_t i = 0; record != NULL && i < sequence->wanted; i++)
        json_array_append_new(runs, run_json(&sequence->parts[i], i < sequence->count));
    return json_write_file(path_in(sequence->arena, sequence->folder, record_file), record, err);
}

/* ---- one run ---- */

static bool has_journal(struct arena *arena, const char *folder)
{
    return access(path_in(arena, folder, "journal.ndjson"), F_OK) == 0;
}

/* A run that cannot be read is inconclusive. Only a report that cannot be written is an error. */
static enum status evaluate_part(struct arena *arena, struct part *part, bool rewrite,
                                 struct error *err)
{
    OWNED_ARENA struct arena *scratch = arena_new();
    struct result *result = NULL;
    struct error problem = {0};

    if (result_evaluate(scratch, part->folder, &result, &problem) != STATUS_OK) {
        part->verdict = "unknown";
        part->exit_code = EXIT_INCONCLUSIVE;
        part->reason = arena_printf(arena, "the run could not be evaluated: %s", problem.message);
        part->recorded_verdict = recorded_verdict_unless(arena, part->folder, part->verdict);
        return STATUS_OK;
    }
    part_take(arena, part, result);
    part->recorded_verdict = recorded_verdict_unless(arena, part->folder, part->verdict);
    result->recorded_verdict = part->recorded_verdict;
    part->name = part->name != NULL ? part->name : arena_strdup(arena, result->run->scenario.name);
    part->exit_code = result->exit_code;
    part->seconds = part->seconds > 0 ? part->seconds : in_ms(result->duration_ns) / 1000;
    return rewrite ? report_deliver(result, NULL, err) : STATUS_OK;
}

/* A run that had begun when the orchestrator died is evaluated as far as it goes. */
static enum status load_run(struct sequence *sequence, const struct listed_run *run, size_t index,
                            bool rewrite, struct error *err)
{
    struct part *part = &sequence->parts[index];
    const struct listed_end *done = run->done;

    if (!isdigit((unsigned char) run->directory[0]) || strchr(run->directory, '/') != NULL ||
        (done != NULL && index > sequence->count))
        return error_set(err, STATUS_USAGE, "%s: run %zu is not valid", record_file, index + 1);
    part->name = run->scenario;
    part->folder = path_in(sequence->arena, sequence->folder, run->directory);
    if (index > sequence->count || (done == NULL && !has_journal(sequence->arena, part->folder)))
        return STATUS_OK;
    sequence->count++;
    if (done != NULL) {
        part->exit_code = (int) done->exit_code;
        part->interrupted = done->interrupted;
        part->seconds = done->seconds;
    }
    if (done == NULL || done->skipped == NULL)
        return evaluate_part(sequence->arena, part, rewrite, err);
    part_skip(sequence->arena, part, done->skipped, part->exit_code != EXIT_PASS);
    return STATUS_OK;
}

/* ---- with a record ---- */

/* A reason in the record explains its exit code, which only a worse run replaces. */
static enum status load_recorded(struct sequence *sequence, bool rewrite, struct error *err)
{
    struct arena *arena = sequence->arena;
    OWNED_JSON json_t *json = NULL;
    struct run_list list;

    TRY(json_read_file(path_in(arena, sequence->folder, record_file), &json, err));
    TRY(schema_load(arena, run_list_schema(), json, record_file, false, &list, err));
    if (strcmp(list.schema, record_schema) != 0 || list.runs.count == 0)
        return error_set(err, STATUS_USAGE, "%s is not a list of runs in the format %s",
                         record_file, record_schema);
    sequence->name = list.name;
    sequence->title = list.title;
    sequence->repeats = list.repeats;
    sequence->exit_code = (int) list.exit_code;
    sequence->reason = list.reason;
    sequence->wanted = list.runs.count;
    sequence->parts = arena_array(arena, sequence->wanted + 1, sizeof *sequence->parts);
    for (size_t i = 0; i < sequence->wanted; i++)
        TRY(load_run(sequence, &list.runs.items[i], i, rewrite, err));
    TRY(archive_report_load(arena, sequence->folder, &sequence->archive.report, err));
    int worst = sequence_worst(sequence);
    if (sequence->reason == NULL || part_rank(worst) > part_rank(sequence->exit_code)) {
        if (worst != sequence->exit_code)
            sequence->recorded_verdict = exit_code_verdict(sequence->exit_code);
        sequence->exit_code = worst;
        sequence->reason = NULL;
    }
    return STATUS_OK;
}

/* ---- without one ---- */

/* "03" or "03-primary-kill"; 0 for any other name. */
static size_t number_of(const char *name)
{
    char *end = NULL;
    size_t number = isdigit((unsigned char) name[0]) ? strtoul(name, &end, 10) : 0;

    return number > 0 && number <= MOST_RUNS && (*end == '\0' || *end == '-') ? number : 0;
}

static void place_run(struct sequence *sequence, const char *name)
{
    size_t number = number_of(name);
    const char *folder = path_in(sequence->arena, sequence->folder, name),
               *hyphen = strchr(name, '-');
    struct stat about;

    if (number == 0 || stat(folder, &about) != 0 || !S_ISDIR(about.st_mode))
        return;
    while (number > sequence->wanted)
        sequence->parts = arena_append(sequence->arena, sequence->parts, sequence->wanted++,
                                       sizeof *sequence->parts, NULL);
    /* Of two directories with one number, neither can be trusted to be the run. */
    if (sequence->parts[number - 1].folder != NULL)
        sequence->reason =
            arena_printf(sequence->arena, "two directories have the number %zu", number);
    sequence->parts[number - 1] =
        (struct part){.name = hyphen == NULL ? NULL : arena_strdup(sequence->arena, hyphen + 1),
                      .folder = folder};
    sequence->repeats = hyphen == NULL;
}

/* A number that is missing is a run that cannot be evaluated. */
static struct sequence find_runs(struct arena *arena, const char *folder)
{
    OWNED_DIR DIR *directory = opendir(folder);
    OWNED_MEMORY char *real = realpath(folder, NULL);
    struct sequence sequence = {.arena = arena,
                                .name =
                                    arena_strdup(arena, path_base(real == NULL ? folder : real)),
                                .folder = folder,
                                .unrecorded = true};

    for (struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;)
        place_run(&sequence, entry->d_name);
    for (size_t i = 0; i < sequence.wanted; i++)
        if (sequence.parts[i].folder == NULL)
            sequence.parts[i].folder = arena_printf(arena, "%s/%02zu", folder, i + 1);
    return sequence;
}

static enum status load_unrecorded(struct sequence *sequence, bool rewrite, struct error *err)
{
    enum status status = STATUS_OK;

    *sequence = find_runs(sequence->arena, sequence->folder);
    if (sequence->reason != NULL)
        return error_set(err, STATUS_USAGE, "%s is not one profile: %s", sequence->folder,
                         sequence->reason);
    for (; status == STATUS_OK && sequence->count < sequence->wanted; sequence->count++) {
        struct part *part = &sequence->parts[sequence->count];

        status = evaluate_part(sequence->arena, part, rewrite, err);
        part->name = part->name != NULL ? part->name : "unknown";
    }
    if (status == STATUS_OK)
        status =
            archive_report_load(sequence->arena, sequence->folder, &sequence->archive.report, err);
    sequence->exit_code = sequence_worst(sequence);
    if (sequence->exit_code == EXIT_PASS)
        sequence->reason = "all runs in this directory passed; without runs.json, it is not known "
                           "whether more were planned";
    return status;
}

/* ---- either ---- */

/* A certification may repeat a run after later ones. If it dies there, that run has no result. */
const char *sequence_last_run(struct arena *arena, const char *folder)
{
    OWNED_DIR DIR *directory = has_journal(arena, folder) ? NULL : opendir(folder);
    const char *last = NULL;
    size_t highest = 0;

    for (struct dirent *entry; directory != NULL && (entry = readdir(directory)) != NULL;) {
        const char *run = path_in(arena, folder, entry->d_name);
        size_t rank = number_of(entry->d_name);

        if (rank == 0 || !has_journal(arena, run))
            continue;
        if (access(path_in(arena, run, "result.json"), F_OK) != 0)
            rank += MOST_RUNS;
        if (rank > highest) {
            highest = rank;
            last = run;
        }
    }
    return last;
}

bool sequence_is_in(const char *folder)
{
    OWNED_ARENA struct arena *arena = arena_new();

    return sequence_last_run(arena, folder) != NULL ||
           (!has_journal(arena, folder) && access(path_in(arena, folder, record_file), F_OK) == 0);
}

enum status sequence_load(struct arena *arena, const char *folder, bool rewrite,
                          struct sequence *ret_sequence, struct error *err)
{
    *ret_sequence = (struct sequence){.arena = arena, .folder = folder};
    if (access(path_in(arena, folder, record_file), F_OK) != 0)
        return load_unrecorded(ret_sequence, rewrite, err);
    return load_recorded(ret_sequence, rewrite, err);
}

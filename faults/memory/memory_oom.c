/* SPDX-License-Identifier: MIT */
/*
 * memory.oom: a control group runs out of memory, and the kernel kills the chosen process.
 *
 * For the moment of the fault the group's limit is just above what it uses without page cache, and
 * it may not swap more. The chosen process has the highest score, and a hog of ours takes what is
 * left; should the kernel need more than one, the hog is the next. All that was changed is put back
 * as soon as the kernel has counted a kill.
 */
#include <errno.h>
#include <inttypes.h>
#include <string.h>
#include <unistd.h>

#include "faults/common/burden.h"
#include "faults/common/group_settings.h"
#include "faults/common/needs.h"
#include "faults/common/process_set.h"
#include "faults/common/services.h"
#include "faults/memory/headroom.h"
#include "faults/memory/oom_hog.h"
#include "faults/memory/oom_log.h"
#include "faults/memory/oom_scores.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/kernel/proc.h"
#include "lib/os/cgroup.h"
#include "lib/os/cgroup_values.h"

static constexpr int64_t MIB = INT64_C(1024) * 1024;
/*
 * PostgreSQL works on until the end. And a score is a share of the limit, which must therefore
 * outweigh the programs and libraries that a process maps but that are charged to other cgroups.
 */
static constexpr int64_t ROOM_BYTES = 64 * MIB;
#define NAMED "named"

enum { PACE_MS = 1, REACTION_MS = 1000, COMM_SIZE = 32 };

PARAMS(
    REQUIRED(CHOICE, process,
             .choices = "postmaster|backend|checkpointer|walwriter|walsender|walreceiver|startup|"
                        "archiver|archive-command|named",
             .help = "process to kill, the oldest of its kind; archive-command: the command that "
                     "the archiver is running; named: a process outside PostgreSQL"),
    OPTIONAL(
        STRING, name,
        .help =
            "with named: the process name as ps -o comm shows it, such as that of an HA manager"));

/* `oom_kills` and `log_position` are those before the fault. `name` may be "". */
RECORD(EMBEDDED(process_record, target), REQUIRED(TEXT, name), REQUIRED(A(recorded_id), chosen),
       OPTIONAL(TRISTATE, unit_stops), REQUIRED(BITS(63), log_position),
       REQUIRED(A(headroom), limits, UNDO_PART), REQUIRED(INT, oom_kills),
       REQUIRED(A(oom_scores), scores, UNDO_PART), REQUIRED(A(burden), burden, UNDO_PART));

static bool is_named(const struct fault_params *params)
{
    return params->name != NULL;
}

static enum status validate(const struct fault_params *params, struct error *err)
{
    if (is_named(params) == choice_is(params->process, NAMED))
        return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     is_named(params) ? "name requires process: named"
                                      : "process: named requires the parameter name");
}

/* --- the chosen process ---------------------------------------------------------------------- */

/* The oldest of that name: a service's main process comes before its workers. */
static enum status find_named(const char *wanted, struct process_id *ret_id, struct error *err)
{
    OWNED_DIR DIR *proc = proc_open();
    struct process_id oldest = {0}, id;
    char name[COMM_SIZE];

    for (pid_t pid; (pid = proc_next(proc)) != 0;) {
        proc_read(pid, "comm", name, sizeof name);
        name[strcspn(name, "\n")] = '\0';
        if (strcmp(name, wanted) == 0 && process_identify(pid, &id, NULL) == STATUS_OK &&
            (oldest.pid == 0 || id.start_ticks < oldest.start_ticks))
            oldest = id;
    }
    if (oldest.pid == 0) {
        error_set(err, STATUS_NOT_FOUND, "no process is named \"%s\"", wanted);
        error_hint(err, "Use the name that ps -o comm shows, which has at most 15 characters.");
        return STATUS_NOT_FOUND;
    }
    *ret_id = oldest;
    return STATUS_OK;
}

static enum status find_chosen(struct arena *arena, const struct fault_context *context,
                               const struct fault_params *params, struct process_id *ret_id,
                               struct error *err)
{
    struct process_choice choice = {
        .process = params->process, .count = 1, .spared = context->own_session};
    struct pg_processes chosen = {0};

    if (is_named(params))
        TRY(find_named(params->name, ret_id, err));
    else
        TRY(process_choose(arena, context->data_directory, &choice, &chosen, err));
    if (chosen.count > 0)
        *ret_id = chosen.items[0].id;
    return process_signal(*ret_id, 0, err); /* may it be killed? */
}

/* --- supported ------------------------------------------------------------------------------- */

/* A setting that keeps the kernel from killing just one process. */
static enum status kills_one(struct arena *arena, const char *group, struct error *err)
{
    bool first = cgroup_version() == CGROUP_V1;
    const char *text = "";
    enum status status = cgroup_get(arena, "memory", group,
                                    first ? "memory.oom_control" : "memory.oom.group", &text, err);

    if (status == STATUS_NOT_FOUND)
        return STATUS_OK;
    if (status != STATUS_OK ||
        (first ? strstr(text, "oom_kill_disable 1") == NULL : text[0] == '0'))
        return status;
    error_set(err, STATUS_UNSUPPORTED, "cgroup %s %s", group,
              first ? "has the OOM killer disabled, so its processes would hang"
                    : "is killed as a whole when it runs out of memory");
    error_hint(err, "%s",
               first ? "Write 0 to its memory.oom_control."
                     : "Set OOMPolicy=continue in its systemd unit, or 0 in memory.oom.group.");
    return STATUS_UNSUPPORTED;
}

/* A node without such a process cannot do it: an optional step goes on without. */
static enum status there_is_one(struct arena *arena, const struct fault_context *context,
                                const struct fault_params *params, struct process_id *ret_id,
                                struct error *err)
{
    struct fault_params present = *params;

    /* The workload brings the backends, and an earlier step may start any other child. */
    if (context->in_advance && !is_named(params))
        present.process = pg_class_name(PG_POSTMASTER);
    enum status status = find_chosen(arena, context, &present, ret_id, err);
    if (status != STATUS_NOT_FOUND)
        return status;
    if (err != NULL)
        err->code = STATUS_UNSUPPORTED;
    return STATUS_UNSUPPORTED;
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct process_id chosen = {0};
    const char *group = NULL;
    int64_t position = 0;

    TRY(needs_database(context, err));
    TRY(needs_root(err));
    TRY(needs_pidfd(err));
    TRY(oom_log_position(&position, err));
    TRY(there_is_one(arena, context, params, &chosen, err));
    TRY(needs_group_of(arena, chosen.pid, is_named(params) ? params->name : "PostgreSQL", "memory",
                       &group, err));
    TRY(kills_one(arena, group, err));
    return burden_record_among(context, chosen.pid, &(struct burden){0}, err);
}

/* --- prepare --------------------------------------------------------------------------------- */

/* "walwriter", or the name of a named one. */
static const char *process_word(const struct fault_params *params)
{
    return is_named(params) ? params->name : params->process;
}

static const char *victim_of(const struct undo_record *record)
{
    return choice_is(record->target.process, NAMED) ? record->name : record->target.process;
}

static void forecast_service(const struct fault_context *context, const struct fault_params *params,
                             struct forecast *forecast)
{
    if (!is_named(params) || process_word_is_daemon(process_word(params)))
        service_forecast(context, process_word(params), UNIT_OUT_OF_MEMORY, forecast);
}

static void forecast(const struct fault_context *context, const struct fault_params *params,
                     struct forecast *ret_forecast)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct process_id named = {0};
    const char *group = NULL;
    enum status status = is_named(params) ? find_named(process_word(params), &named, NULL)
                                          : needs_own_group(arena, context, "memory", &group, NULL);

    service_forecast_oomd(context, ret_forecast);
    if (status == STATUS_OK && group == NULL)
        status = needs_group_of(arena, named.pid, "it", "memory", &group, NULL);
    forecast_service(context, params, ret_forecast);
    if (status == STATUS_OK)
        headroom_forecast(group, ROOM_BYTES, ret_forecast);
}

/* The other processes show how the server reacts, and there may be thousands of sessions. */
static void drop_sessions(struct pg_processes *all)
{
    size_t kept = 0;

    for (size_t i = 0; i < all->count; i++)
        if (all->items[i].class != PG_BACKEND)
            all->items[kept++] = all->items[i];
    all->count = kept;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    struct pg_processes all = {0};
    struct process_id chosen = {0};
    struct cgroup_memory now = {0};
    struct forecast service = {0};
    const char *group = NULL;

    TRY(find_chosen(context->arena, context, params, &chosen, err));
    TRY(pg_processes_list(context->arena, context->data_directory, &all, err));
    drop_sessions(&all);
    forecast_service(context, params, &service);
    *record = (struct undo_record){.target = process_record(context, params->process, &all),
                                   .name = is_named(params) ? params->name : "",
                                   .chosen = recorded_id_of(chosen),
                                   .unit_stops = KNOWN((service.impact & IMPACT_SERVER) != 0)};
    TRY(oom_log_position(&record->log_position, err));
    TRY(needs_group_of(context->arena, chosen.pid, "it", "memory", &group, err));
    TRY(cgroup_memory(group, &now, err));
    record->oom_kills = now.oom_kills;
    TRY(headroom_record(context->arena, group, ROOM_BYTES, 0, &record->limits, err));
    TRY(oom_scores_record(context->arena, group, chosen, &record->scores, err));
    return burden_record_among(context, chosen.pid, &record->burden, err);
}

/* --- inject and undo ------------------------------------------------------------------------- */

static const char *group_of(const struct undo_record *record)
{
    return record->limits.cgroup.group;
}

/* The limits go first, so that waiting processes get their memory and no other one is killed. */
static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    enum status limits = group_settings_restore(&record->limits.cgroup, err);
    struct pg_processes server;

    process_set_salvage(context->arena, &record->target, &server);
    if (!record->burden.damaged)
        TRY(burden_end(&record->burden, context->deadline_ns, err));
    if (group_settings_outlived(&record->limits.cgroup))
        return limits; /* no process has inherited a score */
    TRY(oom_scores_restore(&record->scores,
                           server.count > 0 ? server.items[0].id : (struct process_id){0}, err));
    return limits;
}

/* False if the cgroup is gone. */
static bool has_new_kill(const struct fault_context *context, const struct undo_record *record)
{
    struct cgroup_memory now = {0};
    int64_t poll_ns = clock_boot_ns();

    if (cgroup_memory(group_of(record), &now, NULL) != STATUS_OK)
        return false;
    if (now.oom_kills > record->oom_kills)
        return true;
    context_preparing(context, poll_ns);
    return false;
}

static enum status check_hog(const struct fault_context *context, const struct burden *burden,
                             bool *ret_ended, struct error *err)
{
    int64_t board[BURDEN_NUMBERS] = {0};
    enum status status = burden_read_board(burden, board, err);

    *ret_ended = status == STATUS_NOT_FOUND;
    errno = (int) board[OOM_HOG_ERRNO];
    if (errno != 0) {
        error_system(err, "the helper process failed after it had allocated %" PRId64 " MiB",
                     board[OOM_HOG_HELD_BYTES] / MIB);
        if (board[OOM_HOG_ERRNO] == ENOMEM)
            error_hint(err, "Compare Committed_AS with CommitLimit in /proc/meminfo.");
        return STATUS_SYSTEM;
    }
    if (status == STATUS_OK && deadline_passed(context->deadline_ns))
        return error_set(err, STATUS_TIMEOUT,
                         "the cgroup did not run out of memory after %" PRId64
                         " MiB were allocated",
                         board[OOM_HOG_HELD_BYTES] / MIB);
    return *ret_ended ? STATUS_OK : status;
}

static enum status start_hog(const struct fault_context *context, const struct undo_record *record,
                             struct error *err)
{
    struct cgroup_memory now = {0};

    TRY(cgroup_memory(group_of(record), &now, err));
    struct oom_hog hog = {.group = group_of(record),
                          .total_bytes =
                              now.limit_bytes + (now.swap_bytes > 0 ? now.swap_bytes : 0)};
    return burden_start(&record->burden, OOM_HOG_TITLE, oom_hog_run, &hog, context->deadline_ns,
                        err);
}

/* The lower limit alone may be enough for the kill. */
static enum status exhaust_memory(const struct fault_context *context,
                                  const struct undo_record *record, struct error *err)
{
    struct headroom_progress progress = {0};
    bool started = false, ended = false;
    enum status status = STATUS_OK;

    while (status == STATUS_OK && !ended && !has_new_kill(context, record)) {
        if (!progress.done) {
            status = headroom_step(context, &record->limits, &progress, err);
        } else if (!started) {
            status = start_hog(context, record, err);
            started = true;
        } else {
            status = check_hog(context, &record->burden, &ended, err);
            sleep_ms(PACE_MS);
        }
        oom_scores_spare_children(&record->scores);
    }
    return status;
}

struct reaction {
    bool postmaster_gone;
    bool recovering; /* the postmaster has begun anew, with a new startup process or checkpointer */
};

static enum status observe_server(const struct undo_record *record, struct reaction *ret_reaction,
                                  struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes before = {0}, now = {0};
    struct reaction reaction = {0};

    TRY(process_set_read(arena, &record->target, &before, err));
    TRY(pg_processes_list(arena, record->target.data_directory, &now, err));
    reaction.postmaster_gone = before.count > 0 && !process_alive(before.items[0].id);
    for (size_t i = 0; i < now.count; i++)
        if ((now.items[i].class == PG_STARTUP || now.items[i].class == PG_CHECKPOINTER) &&
            !process_set_has(&before, now.items[i].id))
            reaction.recovering = true;
    *ret_reaction = reaction;
    return STATUS_OK;
}

/* What PostgreSQL does about it begins within milliseconds, or not at all. */
static enum status await_reaction(const struct undo_record *record, struct error *err)
{
    int64_t deadline_ns = deadline_in_ms(REACTION_MS);
    struct reaction reaction = {0};

    do
        TRY(observe_server(record, &reaction, err));
    while (!reaction.postmaster_gone && !reaction.recovering && wait_more(deadline_ns, PACE_MS));
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    TRY(oom_scores_apply(&record->scores, err));
    TRY(exhaust_memory(context, record, err));
    /* the kill of another program is the whole effect, and the server may never react to it */
    if (context->ret_effect_ns != NULL && choice_is(record->target.process, NAMED))
        *context->ret_effect_ns = clock_boot_ns();
    TRY(undo(context, record, err));
    return await_reaction(record, err);
}

/* --- observe --------------------------------------------------------------------------------- */

static const char *reaction_text(const struct undo_record *record, const struct reaction *reaction)
{
    return record->unit_stops.value    ? "systemd is stopping PostgreSQL's unit"
           : reaction->postmaster_gone ? "the postmaster has exited"
           : reaction->recovering      ? "PostgreSQL ended all sessions and is recovering"
                                       : "PostgreSQL is still running";
}

/* The first was the chosen one, and any other the hog. */
static bool is_as_chosen(const struct oom_kill *kills, size_t count,
                         const struct oom_kill **ret_wrong)
{
    for (size_t i = 0; i < count; i++)
        if (i == 0 ? kills[i].score != OOM_SCORE_CHOSEN
                   : strcmp(kills[i].task, OOM_HOG_TASK) != 0) {
            *ret_wrong = &kills[i];
            return false;
        }
    return true;
}

static void describe(const struct undo_record *record, const struct oom_kill *kills, size_t count,
                     const struct reaction *reaction, struct observation *observation)
{
    const char *chosen = victim_of(record);
    const struct oom_kill *wrong = NULL;
    json_t *numbers = json_pack("{s:I, s:b, s:b}", "oom_kills", (json_int_t) count,
                                "postmaster_gone", reaction->postmaster_gone, "sessions_ended",
                                reaction->postmaster_gone || reaction->recovering);

    if (count == 0)
        observation_set(observation, EFFECT_ABSENT, numbers, "the OOM killer killed no process");
    else if (is_as_chosen(kills, count, &wrong) && !process_alive(process_id_of(&record->chosen)))
        observation_set(observation, EFFECT_ACTIVE, numbers, "the OOM killer killed %s%s; %s",
                        chosen, count > 1 ? ", then the fault's helper process" : "",
                        reaction_text(record, reaction));
    else if (wrong != NULL)
        observation_set(observation, EFFECT_PARTIAL, numbers,
                        "the OOM killer killed %s (host pid %d, score %d), but the only intended "
                        "victim was %s; %s",
                        wrong->task, (int) wrong->host_pid, wrong->score, chosen,
                        reaction_text(record, reaction));
    else
        observation_set(observation, EFFECT_PARTIAL, numbers,
                        "the OOM killer chose %s, but the process is still running", chosen);
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct oom_query query = {.group = group_of(record),
                              .position = record->log_position,
                              .kills_before = record->oom_kills};
    struct oom_kill *kills = NULL;
    struct reaction reaction = {0};
    size_t count = 0;

    TRY(observe_server(record, &reaction, err));
    TRY(oom_log_read(arena, &query, &kills, &count, err));
    describe(record, kills, count, &reaction, ret_observation);
    return STATUS_OK;
}

static enum status witness(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    return process_witness_death(context, &record->target, victim_of(record), ret_observation, err);
}

static enum fault_failure failure(const struct fault_params *params)
{
    if (is_named(params) && process_word_is_manager(params->name))
        return FAILURE_MANAGER_EXIT;
    return process_word_has_postmaster(params->process) ? FAILURE_POSTGRES : FAILURE_OTHER;
}

static unsigned causes(const struct fault_params *params, const json_t *)
{
    return !choice_is(params->process, "named") ? CAUSES_OOM_KILL : 0;
}

static unsigned impact(const struct fault_params *params)
{
    const char *name = params->name;

    if (name == NULL)
        return process_word_impact(params->process, true);
    return process_word_is_daemon(name) ? process_word_impact(name, true) : 0;
}

const struct fault fault_memory_oom = {
    .abi = FAULT_ABI,
    .name = "memory.oom",
    .summary =
        "exhaust the memory of PostgreSQL's cgroup so that the OOM killer kills a chosen process",
    .executor = EXECUTE_NODE,
    .holds = false,
    .reversible = false,
    .restores =
        "restart: by PostgreSQL itself if a child process died, otherwise by the HA manager",
    .leaves = "a memory limit, changed OOM scores, and a helper process in the fault's cgroup",
    .loses = "sessions and transactions in flight; with synchronous_commit = off also the last "
             "acknowledged commits",
    .excludes = "memory",
    FAULT_TABLES,
    .manual = {.effect =
                   "The process gets the highest OOM score, its cgroup's limit is lowered, and a "
                   "helper allocates the rest. The kernel first drops the page cache, which can "
                   "take minutes on a large host; the fault fails after 60 s without progress. On "
                   "cgroup v2, systemd's default OOMPolicy=stop then stops the whole unit. A "
                   "container ends if the victim is its first process.",
               .verified = "The kernel's log must name that process, which can fail if the agent "
                           "lacks CAP_SYS_RESOURCE. For the postmaster, another node confirms that "
                           "the port refuses connections.",
               .requires = "Read access to /dev/kmsg, and a cgroup without the agent and without "
                           "memory.oom.group (OOMPolicy=kill).",
               .undo = "The limits and scores are restored after the first kill.",
               .models = "work_mem times many connections, a leak in an extension"},
    .example = {.target = "n3", .with = "process=checkpointer"},
    .needs = NEEDS_MEMORY_CGROUP,
    .destroys = DESTROYS_PROCESSES,
    .tests = {.single_server = "process=postmaster"},
    .validate = validate,
    .supported = supported,
    .forecast = forecast,
    .prepare = prepare,
    .inject = inject,
    .reports_progress = true,
    .observe = observe,
    .undo = undo,
    .witness = witness,
    .failure = failure,
    .causes = causes,
    .impact = impact,
};

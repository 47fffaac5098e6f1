/* SPDX-License-Identifier: MIT */
/*
 * process.freeze: processes of PostgreSQL, or of a daemon beside it, stand still and go on later,
 * by SIGSTOP or in a freezer group of their own.
 *
 * The postmaster is stopped first, so that it forks no more. The processes are then listed again
 * until all have stopped. The record names the postmaster, so that the undo also finds the children
 * that it forked after prepare().
 */
#include <string.h>

#include "faults/common/local_server.h"
#include "faults/common/needs.h"
#include "faults/common/process_set.h"
#include "faults/common/tcp_probe.h"
#include "faults/fault.h"
#include "faults/process/freeze.h"
#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/kernel/proc.h"
#include "lib/os/cgroup.h"

enum { WITNESS_MS = 500 };
enum { FROZEN_QUERY_MS = 1000, THAWED_QUERY_MS = 3000, REFREEZES = 3 };

PARAMS(
    REQUIRED(
        CHOICE, process,
        .choices =
            "postmaster|backend|checkpointer|walwriter|walsender|walreceiver|archiver|startup|"
            "children|everything|" PROCESS_DAEMONS,
        .help = "all server processes of this kind, or a daemon; children: all but the postmaster; "
                "everything: postmaster and children; manager: the HA manager's daemon"),
    DEFAULT(CHOICE, method, "signal", .choices = "signal|cgroup",
            .help = "signal: SIGSTOP and SIGCONT; cgroup: a separate freezer cgroup"));

/* --- supported and prepare ------------------------------------------------------------------- */

/* The method cgroup moves the processes from `home` into `group`. */
RECORD(EMBEDDED(process_record, target, UNDO_PART), NULLABLE(A(recorded_id), postmaster, UNDO_PART),
       OPTIONAL(TEXT, home, UNDO_PART), OPTIONAL(TEXT, group, .filled = true, UNDO_NEEDS));

static bool uses_cgroup(const struct fault_params *params)
{
    return choice_is(params->method, "cgroup");
}

static enum status supported(const struct fault_context *context, const struct fault_params *params,
                             struct error *err)
{
    TRY(process_can_signal(context, params->process, err));
    if (uses_cgroup(params))
        TRY(needs_root(err));
    if (uses_cgroup(params) && !cgroup_has("freezer")) {
        error_set(err, STATUS_UNSUPPORTED, "node %s has no cgroup freezer", context->node);
        error_hint(err, "Mount cgroup2 or the freezer hierarchy, or use method: signal.");
        return STATUS_UNSUPPORTED;
    }
    return uses_cgroup(params) ? cgroup_writable_in("freezer", "", err) : STATUS_OK;
}

/* Also true when it has exited. */
static bool is_exiting(pid_t pid)
{
    enum { PF_EXITING = 0x4 };
    struct proc_stat process;

    return !proc_stat(pid, &process) || (process.flags & PF_EXITING) != 0;
}

/* One group in which all of them are: what undo brings them back to. */
static enum status find_home(struct arena *arena, const struct pg_processes *set,
                             const char **ret_home, struct error *err)
{
    const char *home = NULL, *other = NULL;

    for (size_t i = 0; i < set->count; i++) {
        enum status status = cgroup_of(arena, set->items[i].id.pid, &other, err);
        /* cgroup v1 shows a process that is exiting in the root group */
        if (status == STATUS_NOT_FOUND || is_exiting(set->items[i].id.pid))
            continue;
        if (status != STATUS_OK)
            return status;
        if (home != NULL && strcmp(home, other) != 0) {
            error_set(err, STATUS_UNSUPPORTED,
                      "the processes are in different cgroups: /%s and /%s", home, other);
            error_hint(err, "Use method: signal.");
            return STATUS_UNSUPPORTED;
        }
        home = other;
    }
    if (home == NULL)
        return error_set(err, STATUS_NOT_FOUND, "the processes to freeze have exited");
    *ret_home = home;
    return STATUS_OK;
}

static enum status prepare(const struct fault_context *context, const struct fault_params *params,
                           struct undo_record *record, struct error *err)
{
    const struct process_choice choice = {.process = params->process};
    struct pg_processes chosen = {0}, all = {0};

    TRY(process_word_needs(context, choice.process, err));
    if (!process_word_is_daemon(choice.process))
        TRY(pg_processes_list(context->arena, context->data_directory, &all, err));
    TRY(process_choose_on_node(context->arena, context, &choice, &chosen, err));
    record->target = process_record(context, choice.process, &chosen);
    if (all.count > 0 && all.items[0].class == PG_POSTMASTER) {
        struct recorded_id *postmaster = arena_alloc(context->arena, sizeof *postmaster);

        *postmaster = recorded_id_of(all.items[0].id);
        record->postmaster = postmaster;
    }
    if (!uses_cgroup(params))
        return STATUS_OK;
    record->home = "";
    TRY(find_home(context->arena, &chosen, &record->home, err));
    record->group = arena_printf(context->arena, "%s%sordeal-%s", record->home,
                                 record->home[0] == '\0' ? "" : "/", context->uid);
    return STATUS_OK;
}

/* All but the recorded processes. Later children count only if the record can identify them. */
static struct freeze freeze_of(const struct undo_record *record)
{
    const struct recorded_id *postmaster = record->postmaster;

    return (struct freeze){.process = record->target.process,
                           .data_directory = record->target.data_directory,
                           .group = record->group,
                           .home = record->home,
                           .tree = process_word_is_tree(record->target.process) &&
                                   record->target.data_directory != NULL &&
                                   (postmaster == NULL || !postmaster->damaged),
                           .has_postmaster = postmaster != NULL,
                           .postmaster = postmaster != NULL ? process_id_of(postmaster)
                                                            : (struct process_id){0}};
}

static enum status check_groups(const struct undo_record *record, struct error *err)
{
    if ((record->group == NULL) == (record->home == NULL))
        return STATUS_OK;
    return error_set(err, STATUS_INVALID,
                     "record: the freezer cgroup and the original cgroup must be given together");
}

static enum status freeze_read(struct arena *arena, const struct undo_record *record,
                               struct freeze *freeze, struct error *err)
{
    *freeze = freeze_of(record);
    TRY(check_groups(record, err));
    return process_set_read(arena, &record->target, &freeze->recorded, err);
}

/* --- inject and undo ------------------------------------------------------------------------- */

/* What HA managers and the agent ask a standby. False only if it hangs. */
static bool answers(const struct fault_context *context, int64_t within_ms)
{
    static const char sql[] = "SELECT pg_last_wal_replay_lsn(), pg_last_wal_receive_lsn(),"
                              " pg_control_checkpoint(), count(*) FROM pg_stat_wal_receiver";
    const struct local_server server = local_server_of(context);
    int64_t deadline_ns = deadline_within_ms(context->deadline_ns, within_ms);
    OWNED_PG PGconn *connection = NULL;
    enum status status = local_server_connect(&server, deadline_ns, &connection, NULL);

    if (status == STATUS_OK)
        status = pg_query(connection, sql, deadline_ns, NULL, NULL);
    return status == STATUS_OK || !deadline_passed(deadline_ns);
}

/* A startup process that stops with a lock held blocks queries, which lagging replay does not. */
static enum status free_queries(const struct fault_context *context, const struct freeze *freeze,
                                struct error *err)
{
    bool helps = true;

    for (int i = 0; i < REFREEZES && helps && !answers(context, FROZEN_QUERY_MS); i++) {
        TRY(freeze_release(freeze, context->deadline_ns, err));
        helps = answers(context, THAWED_QUERY_MS);
        TRY(freeze_apply(freeze, context->deadline_ns, err));
    }
    return STATUS_OK;
}

static enum status inject(const struct fault_context *context, const struct undo_record *record,
                          struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct freeze freeze;

    TRY(freeze_read(arena, record, &freeze, err));
    TRY(freeze_apply(&freeze, context->deadline_ns, err));
    if (strcmp(freeze.process, "startup") == 0)
        TRY(free_queries(context, &freeze, err));
    if (context->ret_silenced_ns != NULL && strcmp(freeze.process, PROCESS_EVERYTHING) == 0)
        *context->ret_silenced_ns = clock_boot_ns();
    return STATUS_OK;
}

static enum status undo(const struct fault_context *context, const struct undo_record *record,
                        struct error *err)
{
    struct freeze freeze = freeze_of(record);
    enum schema_damage damage =
        process_set_salvage(context->arena, &record->target, &freeze.recorded);

    TRY(freeze_release(&freeze, context->deadline_ns, err));
    if (freeze.group == NULL &&
        (damage == SCHEMA_UNUSABLE || freeze.tree != process_word_is_tree(freeze.process)))
        return error_set(err, STATUS_INVALID, "record: some stopped processes are unknown");
    return check_groups(record, err);
}

/* --- observe --------------------------------------------------------------------------------- */

/* A group that is not there holds nobody, and nobody is frozen in it. */
static enum status group_is_frozen(struct arena *arena, const char *group, bool *ret_frozen,
                                   struct error *err)
{
    pid_t *members = NULL;
    size_t count = 0;
    enum status status = cgroup_members_in(arena, "freezer", group, &members, &count, err);

    *ret_frozen = false;
    if (status == STATUS_NOT_FOUND)
        return STATUS_OK;
    return status == STATUS_OK ? cgroup_frozen(group, ret_frozen, err) : status;
}

static enum status is_at_rest(struct arena *arena, const struct freeze *freeze, bool group_frozen,
                              struct process_id id, bool *ret_rest, struct error *err)
{
    bool inside = false;

    *ret_rest = freeze_is_stopped(id);
    if (freeze->group == NULL)
        return STATUS_OK;
    enum status status = freeze_is_inside(arena, freeze, id, &inside, err);
    *ret_rest = group_frozen && inside;
    return status == STATUS_NOT_FOUND ? STATUS_OK : status;
}

static void describe(struct observation *observation, const struct freeze *freeze, size_t alive,
                     size_t frozen)
{
    size_t gone = 0;
    enum effect effect = frozen == 0      ? EFFECT_ABSENT
                         : frozen < alive ? EFFECT_PARTIAL
                                          : EFFECT_ACTIVE;

    for (size_t i = 0; i < freeze->recorded.count; i++)
        gone += !process_alive(freeze->recorded.items[i].id);
    json_t *numbers =
        json_pack("{s:I, s:I, s:I, s:b}", "alive", (json_int_t) alive, "frozen",
                  (json_int_t) frozen, "gone", (json_int_t) gone, "over", alive == 0 && gone > 0);
    observation_set(observation, effect, numbers,
                    "%zu of %zu processes are frozen (state %s), %zu have exited", frozen, alive,
                    freeze->group == NULL ? "T" : "frozen", gone);
}

static enum status observe(const struct fault_context *, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    OWNED_ARENA struct arena *arena = arena_new();
    struct pg_processes targets = {0};
    struct freeze freeze;
    bool group_frozen = false;
    size_t alive = 0, frozen = 0;

    TRY(freeze_read(arena, record, &freeze, err));
    if (freeze.group != NULL)
        TRY(group_is_frozen(arena, freeze.group, &group_frozen, err));
    TRY(freeze_targets(arena, &freeze, &targets, err));
    for (size_t i = 0; i < targets.count; i++) {
        bool rest = false;
        TRY(is_at_rest(arena, &freeze, group_frozen, targets.items[i].id, &rest, err));
        alive += rest || freeze_counts(&freeze, targets.items[i].id);
        frozen += rest;
    }
    describe(ret_observation, &freeze, alive, frozen);
    return STATUS_OK;
}

/* --- witness --------------------------------------------------------------------------------- */

/* The kernel still completes the handshake for a frozen postmaster; only an answer tells. */
static enum status witness(const struct fault_context *context, const struct undo_record *record,
                           struct observation *ret_observation, struct error *err)
{
    const char *address = record->target.address;
    int port = (int) record->target.port;
    enum tcp_outcome outcome = TCP_SILENT;
    bool answered = false;

    if (!process_word_has_postmaster(record->target.process) || address == NULL) {
        observation_set(ret_observation, EFFECT_UNKNOWN, NULL,
                        "%s cannot observe whether %s is frozen", context->node,
                        record->target.daemon != NULL ? record->target.daemon
                                                      : "a child of the postmaster");
        return STATUS_OK;
    }
    TRY(tcp_probe_postgres(address, port, WITNESS_MS, &outcome, &answered, err));
    bool mute = outcome == TCP_SILENT || (outcome == TCP_CONNECTED && !answered);
    observation_set(
        ret_observation,
        answered ? EFFECT_ABSENT
        : mute   ? EFFECT_ACTIVE
                 : EFFECT_UNKNOWN,
        json_pack("{s:s, s:b}", "connect", tcp_outcome_name(outcome), "answered", answered),
        "PostgreSQL at %s port %d: %s, %s within %d ms", address, port, tcp_outcome_name(outcome),
        answered ? "an answer" : "no answer", WITNESS_MS);
    return STATUS_OK;
}

static enum fault_failure failure(const struct fault_params *params)
{
    const char *process = params->process;

    if (process_word_is_manager(process))
        return FAILURE_MANAGER;
    if (strcmp(process, PROCESS_EVERYTHING) == 0)
        return FAILURE_HANG;
    return process_word_has_postmaster(process) ? FAILURE_PARTIAL_HANG : FAILURE_OTHER;
}

static unsigned impact(const struct fault_params *params)
{
    return process_word_impact(params->process, false);
}

const struct fault fault_process_freeze = {
    .abi = FAULT_ABI,
    .name = "process.freeze",
    .summary =
        "freeze processes of PostgreSQL, Patroni, etcd or a proxy, leaving their connections open",
    .executor = EXECUTE_NODE,
    .holds = true,
    .reversible = true,
    .leaves = "processes that are stopped, or frozen in the fault's cgroup",
    .loses = "nothing directly; sessions may time out, and an HA manager may promote another node "
             "while this one still acts as the primary",
    .excludes = "process",
    FAULT_TABLES,
    .limitation =
        "a frozen process keeps its connections open: the kernel still acknowledges their packets",
    .manual =
        {.effect =
             "The kernel still accepts connections and answers keepalives. A former primary "
             "resumes without knowing that it was replaced, which tests fencing. Processes that "
             "start later are not frozen. In a frozen v1 cgroup, even SIGKILL waits for the thaw.",
         .verified = "All chosen processes must be frozen. For the postmaster, a client also "
                     "confirms that the server does not answer.",
         .requires = "For `method: cgroup`, cgroup v2 or the v1 freezer.",
         .undo = "A server that was started meanwhile is not touched, and a container that its "
                 "engine has paused stays paused.",
         .models = "a paused virtual machine, a large core dump, extreme swapping"},
    .example = {.target = "n3", .with = "process=everything", .hold_ms = 3000},
    .tests = {.representative = true},
    .supported = supported,
    .prepare = prepare,
    .inject = inject,
    .observe = observe,
    .undo = undo,
    .witness = witness,
    .failure = failure,
    .impact = impact,
    .variants = FAULT_VARIANTS({"database", "process=everything"}, {"database", "process=manager"},
                               {"standby", "process=walreceiver"}, {"primary", "process=walsender"},
                               {"dcs", "process=etcd"}),
};

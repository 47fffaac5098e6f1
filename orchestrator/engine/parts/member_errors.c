/* SPDX-License-Identifier: MIT */
/* Why a member has not recovered, was rebuilt or does not archive, in the words of its logs. */
#include <stdio.h>
#include <string.h>

#include "faults/manager.h"
#include "lib/base/owned.h"
#include "lib/base/quote.h"
#include "lib/data/json.h"
#include "orchestrator/analysis/logs/log_cause.h"
#include "orchestrator/engine/parts/archive.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/scenario/data_risk.h"
#include "topologies/ha/role_text.h"

struct missing_member {
    const char *node;
    const char *repair;  /* that its state calls for, whatever its logs say; or NULL */
    const char *rebuild; /* how to rebuild it */
    const char *primary; /* or NULL */
    bool erased;
    bool catching_up, replaced;
};

struct member_errors_run {
    struct {
        size_t count;
        const struct missing_member *items;
    } missing;       /* those that did not recover */
    json_t *rebuilt; /* has a key for each member that was rebuilt */
};

static struct member_errors_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_member_errors);
}

/* Without a primary, a member's data may be the only copy. */
static const char *rebuild_text(struct engine *engine, const struct ha_state *state,
                                const struct topology_node *node)
{
    const struct ha_member *primary = ha_primary(state);
    const char *command = engine->ha.driver->rebuild_command;

    if (primary == NULL)
        return "";
    const char *scope = values_text(primary->server.settings, "cluster_name");
    if (command == NULL)
        return arena_printf(engine->arena,
                            ", or keep a copy of its data and rebuild it from a base backup of %s",
                            primary->node->name);
    return arena_printf(engine->arena,
                        ", or keep a copy of its data and rebuild it with `%s %s %s`", command,
                        quote_shell(engine->arena, scope != NULL ? scope : "CLUSTER"),
                        quote_shell(engine->arena, node->application_name));
}

/* Started as it is, it would be a second primary. */
static bool is_replaced(const struct ha_state *state, const struct ha_member *member)
{
    bool replaced = false;

    for (size_t i = 0; i < state->count; i++)
        replaced |= state->members[i].primary || state->members[i].timeline > member->timeline;
    return replaced && !member->running && !member->erased && !member->server.in_recovery;
}

#define REJOIN "make it a standby through its HA manager, `ordeal recover RUN` or pg_rewind"

static const char *repair_by_state(const struct ha_state *state, const struct ha_member *member)
{
    if (ha_locks_out(member))
        return "run `ordeal deploy`";
    if (role_is_stopping(member) && is_replaced(state, member))
        return "end it with `pg_ctl stop -m immediate`, and " REJOIN;
    if (role_is_stopping(member))
        return "end it with `pg_ctl stop -m immediate`, and start it unless its HA manager does";
    if (member->server.receiver_wait != NULL)
        return "check that it can reach the primary, and restart its PostgreSQL";
    return member->server.replay_paused ? "resume its replay" : NULL;
}

/* A standby starts its WAL receiver only when it has replayed pg_wal and the archive. */
bool member_is_catching_up(const struct ha_member *member)
{
    return member->running && !member->primary && member->server.receiver == NULL &&
           !member->answer.awaits_wal;
}

void member_errors_note(struct engine *engine, const struct ha_state *state,
                        const struct event_recovery_timeout *timeout)
{
    struct member_errors_run *self = state_of(engine);

    if (self == NULL)
        return;
    self->missing.count = 0;
    EACH (missing, timeout->missing) {
        const struct topology_node *node = topology_node(engine->topology, missing->node);
        const struct ha_member *member = ha_member_of(state, node);

        if (member != NULL && cluster_connected(engine->cluster, node->name))
            LIST_ADD(engine->arena, self->missing, .node = node->name,
                     .repair = repair_by_state(state, member),
                     .rebuild = rebuild_text(engine, state, node), .erased = member->erased,
                     .primary = state->primary != NULL ? state->primary->name : NULL,
                     .catching_up = member_is_catching_up(member),
                     .replaced = is_replaced(state, member));
    }
}

static void read_log(struct engine *engine, const char *node, const char *source,
                     struct log_cause *cause)
{
    const char *file = arena_printf(engine->arena, "logs/%s-%s.log", node, source);
    OWNED_FILE FILE *log =
        fopen(arena_printf(engine->arena, "%s/%s", engine->options->folder, file), "re");
    OWNED_MEMORY char *line = NULL;

    for (size_t size = 0; log != NULL && getline(&line, &size, log) > 0;)
        log_cause_read(cause, file, line);
}

static struct log_cause cause_on(struct engine *engine, const char *node)
{
    struct log_cause cause = {0};

    read_log(engine, node, "postgresql", &cause);
    EACH_MANAGER (manager)
        read_log(engine, node, manager->name, &cause);
    read_log(engine, node, "programs", &cause);
    return cause;
}

void member_errors_note_rejoin(struct engine *engine, const char *node, const char *how)
{
    struct member_errors_run *self = state_of(engine);

    if (self == NULL)
        return;
    if (self->rebuilt == NULL)
        self->rebuilt = json_own(engine->arena, json_object());
    if (strcmp(how, "rebuild") == 0)
        json_object_set_new(self->rebuilt, node, json_true());
}

static void journal_repair(struct engine *engine, const struct missing_member *member)
{
    if (member->repair != NULL) {
        JOURNAL(engine->journal, member_error, .node = member->node, .repair = member->repair);
        return;
    }
    struct log_cause cause = cause_on(engine, member->node);
    bool of_data = member->erased || log_cause_is_of_data(&cause);
    const char *repair = member->catching_up && cause.sign == NULL
                             ? "let it catch up from the archive, or speed up its restore_command"
                             : log_cause_repair(&cause);

    if (member->replaced)
        repair =
            cause.sign == NULL ? REJOIN : arena_printf(engine->arena, "%s, and " REJOIN, repair);
    /* The member's log has the error, but the file is the primary's. */
    if (member->primary != NULL && strcmp(member->primary, member->node) != 0 &&
        strstr(cause.text, "pg_hba.conf") != NULL) {
        repair = arena_printf(engine->arena, "let pg_hba.conf on %s accept it", member->primary);
        of_data = member->erased;
    }
    if (member->erased && log_cause_is_of_copy(&cause) &&
        engine->ha.driver->rebuild_command != NULL) {
        repair = arena_printf(engine->arena, "%s; %s then tries again by itself", repair,
                              engine->ha.driver->whose);
        of_data = false;
    }
    JOURNAL(engine->journal, member_error, .node = member->node, .file = cause.file,
            .text = cause.file != NULL ? cause.text : NULL,
            .repair = arena_printf(engine->arena, "%s%s", repair, of_data ? member->rebuild : ""));
}

static const char *unlogged_cause(const struct engine *engine, const char *node)
{
    EACH_INJECTION (injection, engine)
        if (injection->result != NULL && strcmp(injection->node->name, node) == 0 &&
            risk_takes_copy(injection->run->step))
            return arena_printf(engine->arena, "that followed %s", injection->fault->name);
    return "its logs show no error that explains it";
}

static void journal_rebuild(struct engine *engine, const char *node)
{
    const struct log_cause cause = cause_on(engine, node);

    if (cause.rebuilt || values_has((struct values){state_of(engine)->rebuilt}, node))
        JOURNAL(engine->journal, member_rebuilt, .node = node, .file = cause.file,
                .text = cause.file != NULL ? cause.text : unlogged_cause(engine, node));
}

static void journal_archiver(struct engine *engine)
{
    const struct archive_run *archive = archive_of(engine);

    if (archive->stalled_node == NULL)
        return;
    const struct log_cause cause = cause_on(engine, archive->stalled_node);
    JOURNAL(engine->journal, archiver_blocked, .node = archive->stalled_node,
            .segment = archive->stalled,
            .text = cause.archiver_error[0] != '\0' ? cause.archiver_error : NULL);
}

/* After the logs were fetched. */
static void journal_causes(struct engine *engine)
{
    for (size_t i = 0; i < engine->topology->node_count; i++)
        if ((engine->topology->nodes[i].roles & ROLE_DATABASE) != 0)
            journal_rebuild(engine, engine->topology->nodes[i].name);
    EACH (member, state_of(engine)->missing)
        journal_repair(engine, member);
    journal_archiver(engine);
}

const struct run_part part_member_errors = {
    .size = sizeof(struct member_errors_run),
    .collect = journal_causes,
};

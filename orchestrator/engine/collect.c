/* SPDX-License-Identifier: MIT */
/* Brings evidence from the nodes into the run directory: files of their spools, and table rows. */
#include <fcntl.h>
#include <string.h>

#include "lib/base/owned.h"
#include "lib/base/path.h"
#include "lib/base/units.h"
#include "lib/data/json.h"
#include "orchestrator/engine/engine_state.h"

enum { FILE_MS = 20000, TOKENS_STALL_MS = 120000 };

/* ---- files of the spool ---- */

enum status collect_file(struct engine *engine, const char *node, const char *name,
                         const char *folder, struct error *err)
{
    OWNED_BUFFER struct buffer path = BUFFER(8192);

    buffer_printf(&path, "%s/%s/%s", engine->options->folder, folder, path_base(name));
    OWNED_FD int fd = open(buffer_text(&path), O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (fd < 0)
        return error_system(err, "could not create %s", buffer_text(&path));
    return cluster_read_file(engine->cluster, node, name, fd, buffer_text(&path), err);
}

static bool has_suffix(const char *name, const char *suffix)
{
    const char *dot = strrchr(name, '.');

    return dot != NULL && strcmp(dot, suffix) == 0;
}

/* The events ledger.missing and samples.missing have the same members. */
static void journal_missing(struct engine *engine, enum event_kind kind, const char *node,
                            const char *file, const struct error *error)
{
    journal_event(
        engine->journal, kind,
        JSON_OF(event_ledger_missing, .node = node, .file = file, .text = error->message));
}

void collect_files(struct engine *engine, const char *node, const char *suffix, const char *folder,
                   enum event_kind missing)
{
    OWNED_ARENA struct arena *arena = arena_new();
    const struct file_list_reply *spool = NULL;
    struct error error = {0};

    if (CLUSTER_CALL(arena, engine->cluster, node, file_list, FILE_MS, &spool, &error,
                     .run = engine->run) != STATUS_OK) {
        journal_missing(engine, missing, node, "all", &error);
        return;
    }
    EACH (file, spool->files)
        if (has_suffix(file->name, suffix) &&
            collect_file(engine, node, file->name, folder, &error) != STATUS_OK)
            journal_missing(engine, missing, node, file->name, &error);
}

/* ---- present sets ---- */

/* A table that takes longer to read than the check allows is not evaluated. */
static enum status read_tokens(struct engine *engine, const char *node,
                               const struct postgres_tokens_reply **ret_reply, struct error *err)
{
    struct opt_int budget =
        values_int((struct values){engine->scenario->checks}, "durability.budget");
    const struct job_limits limits = engine_job_limits(engine, TOKENS_STALL_MS, budget.value);
    char words[32];
    enum status status = CLUSTER_CALL(engine->arena, engine->cluster, node, postgres_tokens,
                                      limits.call_ms, ret_reply, err, .run = engine->run,
                                      .timeout_ms = limits.timeout_ms, .stall_ms = limits.stall_ms);

    if (status == STATUS_TIMEOUT && budget.known)
        return error_context(err, "exceeded the time limit of %s",
                             units_duration_text(budget.value, words, sizeof words));
    return status;
}

bool collect_rows(struct engine *engine, const struct ha_member *member)
{
    const char *node = member->node->name;
    enum member_role role = member->primary ? MEMBER_PRIMARY : MEMBER_STANDBY;
    const struct postgres_tokens_reply *reply = NULL;
    struct error error = {0};

    if (read_tokens(engine, node, &reply, &error) != STATUS_OK ||
        collect_file(engine, node, reply->file, "ledger", &error) != STATUS_OK) {
        const struct run_error failure = journal_error(&error);

        JOURNAL(engine->journal, present, .node = node, .role = role, .error = &failure);
        return false;
    }
    const char *file = arena_printf(engine->arena, "ledger/%s", path_base(reply->file));
    JOURNAL(engine->journal, present, .node = node, .role = role, .timeline = member->timeline,
            .file = file, .tokens = reply->tokens, .agree = reply->agree);
    return true;
}

const struct ha_member *collect_primary(struct engine *engine)
{
    struct ha_state state;
    struct error error = {0};

    if (engine_members(engine, engine->arena, &state, &error) != STATUS_OK) {
        journal_note(engine->journal, "could not get the state of the members: %s", error.message);
        return NULL;
    }
    const struct ha_member *primary = ha_primary(&state);
    if (primary == NULL)
        journal_note(engine->journal, "no data was compared: there is no single primary");
    else /* even if it came too late for the recovery, the workload's tables are dropped there */
        snprintf(engine->final_primary, sizeof engine->final_primary, "%s", primary->node->name);
    return primary;
}

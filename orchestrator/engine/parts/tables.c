/* SPDX-License-Identifier: MIT */
/* The workload's tables, which the primary's agent creates and drops. */
#include "orchestrator/engine/parts/load_table.h"
#include "orchestrator/engine/parts/parts.h"
#include "orchestrator/record/record.h"

enum { PREPARE_MS = 30000 };

struct tables_run {
    bool may_exist;
    bool drops_kept; /* the load's table too, since its certification has died */
};

static struct tables_run *state_of(const struct engine *engine)
{
    return run_part_state(engine, &part_tables);
}

/* A signal waits for the reply: a job that still creates the tables could outlast their removal. */
enum status tables_create(struct engine *engine, struct error *err)
{
    const struct load_prepare_reply *reply = NULL;

    cluster_shield(engine->cluster);
    enum status status = CLUSTER_CALL(engine->arena, engine->cluster, engine->preflight.primary,
                                      load_prepare, PREPARE_MS, &reply, err, .run = engine->run,
                                      .publication = consumer_slot_name(engine));

    if (status == STATUS_OK && reply->kept != NULL) /* it is the evidence of a run that died */
        journal_note(engine->journal,
                     "run %s did not clean up: its table is kept in schema %s until you run "
                     "`ordeal recover RUN` with that run's directory",
                     reply->kept->run, reply->kept->schema);
    cluster_unshield(engine->cluster);
    return status == STATUS_OK ? STATUS_OK : error_context(err, "could not start the workload");
}

static enum status begin_tables(struct engine *engine, struct error *err)
{
    enum status status = tables_create(engine, err);

    state_of(engine)->may_exist = status != STATUS_REFUSED; /* also if it stopped half-way */
    return status;
}

static void resume_tables(struct engine *engine, const struct record *record)
{
    state_of(engine)->drops_kept = record->start->certifying;
    state_of(engine)->may_exist = true;
}

static enum status drop_tables(struct engine *engine, struct error *err)
{
    if (engine->final_primary[0] == '\0')
        return error_set(err, STATUS_NOT_FOUND, "there is no primary");
    TRY(cluster_call(engine->cluster, engine->final_primary,
                     REQUEST_OF(load_prepare, .run = engine->run, .drop = true,
                                .prefix = engine->prefix,
                                .publication = consumer_slot_name(engine)),
                     PREPARE_MS, NULL, err));
    return state_of(engine)->drops_kept ? load_table_drop(engine->cluster, engine->topology, err)
                                        : STATUS_OK;
}

static void end_tables(struct engine *engine)
{
    struct error error = {0};

    if (!state_of(engine)->may_exist || drop_tables(engine, &error) == STATUS_OK)
        return;
    const char *text =
        arena_printf(engine->arena, "could not drop the workload's tables: %s", error.message);
    journal_warn(engine->journal, "%s", text);
    engine_unclean(engine, NULL, text);
}

const struct run_part part_tables = {
    .size = sizeof(struct tables_run),
    .begin = begin_tables,
    .resume = resume_tables,
    .end = end_tables,
};

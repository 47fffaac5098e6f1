/* SPDX-License-Identifier: MIT */
/* PostgreSQL is made once, copied cold to the standbys, and started. */

#include "lib/base/owned.h"
#include "lib/os/namespace.h"
#include "lib/os/process.h"
#include "topologies/archive/archiver.h"
#include "topologies/lab/ops/tasks.h"
#include "topologies/lab/ops/up.h"
#include "topologies/topology.h"

/* ---- PostgreSQL ---- */

static enum status create_one(void *argument, struct error *err)
{
    const struct on_node *at = argument;

    TRY(namespace_enter(at->up->pids[at->index], NAMESPACE_INSIDE, err));
    return lab_postgres_create(at->up->spec, up_node(at), &at->up->passwords, err);
}

enum status up_create_primary(struct up *up, struct error *err)
{
    struct on_node at = {.up = up};
    const struct lab_node *primary = up_primary(up->spec, &at.index);
    const struct task task = {
        .what = arena_printf(up->arena, "initializing PostgreSQL on %s", primary->name),
        .run = create_one,
        .argument = &at};

    return tasks_run(&task, 1, NULL, up->deadline_ns, err);
}

static enum status copy_data(const struct on_node *from, const struct on_node *to,
                             struct error *err)
{
    struct arena *arena = to->up->arena;
    const char *parent = arena_printf(arena, NODE_DATA "/%d", (int) to->up->spec->version);
    const char *argv[] = {"cp", "-a", up_reach(from, lab_data(arena, to->up->spec)),
                          up_reach(to, parent), NULL};

    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = UP_TIMEOUT_MS}, NULL,
                       err);
}

/* The primary's slots are not the standby's. */
static enum status drop_slots(const struct on_node *at, struct error *err)
{
    struct arena *arena = at->up->arena;
    const char *slots =
        arena_printf(arena, "%s/pg_replslot", up_reach(at, lab_data(arena, at->up->spec)));
    const char *argv[] = {"find", slots, "-mindepth", "1", "-delete", NULL};

    return process_run(&(struct process_spec){.argv = argv, .timeout_ms = UP_ASK_MS}, NULL, err);
}

static enum status make_standby(const struct on_node *at, const struct lab_node *primary,
                                struct error *err)
{
    struct arena *arena = at->up->arena;
    const char *data = up_reach(at, lab_data(arena, at->up->spec));
    OWNED_BUFFER struct buffer text = BUFFER(UP_TEXT_MAX);
    struct file_owner postgres;

    TRY(drop_slots(at, err));
    if (at->up->spec->ha.daemon == NULL)
        lab_postgres_follow(at->up->spec, up_node(at), primary, &text);
    TRY(files_owner("postgres", &postgres, err));
    TRY(files_write(arena_printf(arena, "%s/standby.signal", data), "", 0600, postgres, err));
    return files_write(arena_printf(arena, "%s/postgresql.auto.conf", data), buffer_text(&text),
                       0600, postgres, err);
}

/* What was copied was not synced: a power cut right after `up` must not find it missing. */
static enum status start_one(void *argument, struct error *err)
{
    const struct on_node *at = argument;
    struct on_node from = {.up = at->up};
    const struct lab_node *primary = up_primary(at->up->spec, &from.index);

    if (up_node(at) != primary) {
        TRY(copy_data(&from, at, err));
        TRY(make_standby(at, primary, err));
    }
    TRY(up_sync(up_reach(at, NODE_DATA), err));
    return up_sync(up_reach(at, NODE_SYSTEM), err);
}

static enum status split_wal(const struct on_node *at, struct error *err)
{
    TRY(lab_postgres_move_wal(at->up->spec, err));
    TRY(up_sync(NODE_WAL, err));
    return up_sync(NODE_DATA, err);
}

static enum status run_one(void *argument, struct error *err)
{
    const struct on_node *at = argument;

    TRY(namespace_enter(at->up->pids[at->index], NAMESPACE_INSIDE, err));
    if (up_node(at)->wal_bytes > 0)
        TRY(split_wal(at, err));
    if (at->up->spec->ha.daemon != NULL)
        return STATUS_OK;
    clearenv(); /* as at every later start; the archiver would use the caller's credentials */
    setenv("PATH", LAB_SEARCH_PATH, 1);
    return lab_postgres_start(at->up->spec, up_node(at), err);
}

static enum status open_archive(void *argument, struct error *err)
{
    const struct on_node *at = argument;

    TRY(namespace_enter(at->up->pids[at->index], NAMESPACE_INSIDE, err));
    return lab_postgres_open_archive(at->up->spec, err);
}

enum status up_open_archive(struct up *up, struct error *err)
{
    struct on_node at = {.up = up};
    const struct lab_node *primary = up_primary(up->spec, &at.index);
    const struct task task = {
        .what = arena_printf(up->arena, "initializing the archive on %s", primary->name),
        .run = open_archive,
        .argument = &at};

    return tasks_run(&task, 1, NULL, up->deadline_ns, err);
}

enum status up_make_standbys(struct up *up, struct error *err)
{
    return up_on_nodes(up, ROLE_DATABASE, "preparing PostgreSQL on", start_one, err);
}

enum status up_start_servers(struct up *up, struct error *err)
{
    TRY(up_on_nodes(up, ROLE_DATABASE, "starting PostgreSQL on", run_one, err));
    return up->spec->ha.daemon != NULL ? up->spec->ha.daemon->start(up, err) : STATUS_OK;
}

/* SPDX-License-Identifier: MIT */
/* The supervisor starts, nodes boot and get their files, agents start. */
#include <stdcountof.h>
#include <unistd.h>

#include "lib/base/clock.h"
#include "lib/base/owned.h"
#include "lib/data/json.h"
#include "lib/os/process.h"
#include "topologies/archive/archiver.h"
#include "topologies/lab/node/supervisor.h"
#include "topologies/lab/ops/up.h"
#include "topologies/lab/services/etcd.h"
#include "topologies/lab/services/haproxy.h"
#include "topologies/lab/services/pooler.h"
#include "topologies/lab/services/store.h"
#include "topologies/lab/state.h"
#include "topologies/topology.h"

static enum status write_state(struct up *up, struct error *err)
{
    struct lab_state state = {.started_ns = up->started_ns};

    TRY(process_identify(up->supervisor, &state.supervisor, err));
    TRY(clock_boot_id(state.boot_id, err));
    return state_write(up->spec->name, &state, err);
}

enum status up_start_switch(struct up *up, struct error *err)
{
    struct process process = {.pidfd = -1};

    TRY(supervisor_start(up->spec, up->programs, &process, err));
    up->supervisor = process.pid;
    close(process.pidfd);
    return write_state(up, err);
}

/* ---- nodes ---- */

static enum status boot_one(void *argument, struct error *err)
{
    const struct on_node *at = argument;

    return supervisor_ask(at->up->spec->name,
                          json_pack("{s:s, s:s}", "request", "boot", "node", up_node(at)->name),
                          UP_ASK_MS, NULL, err);
}

static enum status note_pids(struct up *up, struct error *err)
{
    OWNED_JSON json_t *answer = NULL;
    enum status status = supervisor_ask(up->spec->name, json_pack("{s:s}", "request", "status"),
                                        UP_ASK_MS, &answer, err);
    size_t index = 0;
    json_t *node = NULL;

    if (status != STATUS_OK)
        return status;
    json_array_foreach(json_object_get(answer, "nodes"), index, node)
    {
        const struct lab_node *known = lab_spec_node(up->spec, json_text(node, "name", ""));

        if (known != NULL)
            up->pids[known - up->spec->nodes] = (pid_t) json_number(node, "pid", 0);
    }
    return STATUS_OK;
}

enum status up_boot_nodes(struct up *up, struct error *err)
{
    TRY(up_on_nodes(up, ALL_BUT_POWER, "booting", boot_one, err));
    return note_pids(up, err);
}

static const char own_policy[] = "schema: ordeal/policy-1\ntarget: yes\n";

struct placed {
    const char *from, *to; /* below the state folder; on the node */
    mode_t mode;
    bool postgres; /* owner */
};

static enum status place(const struct on_node *at, const struct placed *files, size_t count,
                         struct file_owner postgres, struct error *err)
{
    struct arena *arena = at->up->arena;

    for (size_t i = 0; i < count; i++)
        TRY(files_copy(lab_path(arena, at->up->spec->name, files[i].from),
                       up_reach(at, files[i].to), files[i].mode,
                       files[i].postgres ? postgres : FILES_ROOT, err));
    return STATUS_OK;
}

static enum status place_common(const struct on_node *at, struct file_owner postgres,
                                struct error *err)
{
    struct arena *arena = at->up->arena;
    const char *name = up_node(at)->name;
    const char *certificate = arena_printf(arena, "pki/%s.crt", name);
    const char *key = arena_printf(arena, "pki/%s.key", name);
    const struct placed files[] = {
        {"pki/ca.crt", NODE_PKI "/ca.crt", 0644, false},
        {certificate, arena_printf(arena, NODE_PKI "/%s.crt", name), 0644, false},
        {key, arena_printf(arena, NODE_PKI "/%s.key", name), 0600, false},
        {"secrets/load.pass", NODE_SECRETS "/load.pass", 0600, false},
        {"secrets/admin.pass", NODE_SECRETS "/admin.pass", 0600, false},
        {"secrets/replication.pass", NODE_SECRETS "/replication.pass", 0600, false},
    };
    const char *const folders[] = {NODE_PKI, NODE_SECRETS, NODE_AGENT};
    const mode_t modes[] = {0755, 0700, 0700};

    for (size_t i = 0; i < 3; i++)
        TRY(files_folder(up_reach(at, folders[i]), modes[i], FILES_ROOT, err));
    TRY(place(at, files, countof(files), postgres, err));
    if (at->up->spec->upgrade_bin != NULL &&
        symlink(lab_host_bin(arena, at->up->spec), up_reach(at, NODE_BIN)) != 0)
        return error_system(err, "could not create symbolic link " NODE_BIN);
    /* whoever brings up a lab owns its nodes */
    return files_write(up_reach(at, NODE_AGENT "/policy.yaml"), own_policy, 0600, FILES_ROOT, err);
}

static enum status place_settings(const struct on_node *at, struct file_owner postgres,
                                  struct error *err)
{
    struct arena *arena = at->up->arena;
    OWNED_BUFFER struct buffer text = BUFFER(UP_TEXT_MAX);

    lab_postgres_settings(at->up->spec, up_node(at), &text);
    TRY(files_write(up_reach(at, NODE_POSTGRES "/ordeal.conf"), buffer_text(&text), 0600, postgres,
                    err));
    return files_write(
        up_reach(at, NODE_POSTGRES "/replication.pgpass"),
        arena_printf(arena, "*:*:*:" USER_REPLICATION ":%s\n", at->up->passwords.replication.text),
        0600, postgres, err);
}

static enum status place_postgres(const struct on_node *at, struct file_owner postgres,
                                  struct error *err)
{
    struct arena *arena = at->up->arena;
    const char *name = up_node(at)->name;
    int version = (int) at->up->spec->version;
    const struct placed files[] = {
        {arena_printf(arena, "pki/postgresql-%s.crt", name), NODE_POSTGRES "/server.crt", 0644,
         true},
        {arena_printf(arena, "pki/postgresql-%s.key", name), NODE_POSTGRES "/server.key", 0600,
         true},
    };
    const char *const folders[] = {NODE_POSTGRES, NODE_DATA,
                                   arena_printf(arena, NODE_DATA "/%d", version),
                                   arena_printf(arena, NODE_DATA "/%d/log", version)};

    for (size_t i = 0; i < 4; i++)
        TRY(files_folder(up_reach(at, folders[i]), i == 0 ? 0700 : 0755, postgres, err));
    TRY(place(at, files, countof(files), postgres, err));
    return place_settings(at, postgres, err);
}

static enum status place_pooler(const struct on_node *at, struct file_owner postgres,
                                struct error *err)
{
    OWNED_BUFFER struct buffer settings = BUFFER(UP_TEXT_MAX), users = BUFFER(UP_TEXT_MAX);

    TRY(files_folder(up_reach(at, NODE_POOLER), 0700, postgres, err));
    lab_pooler_settings(at->up->spec, &settings);
    lab_pooler_users(&at->up->passwords, &users);
    TRY(files_write(up_reach(at, POOLER_SETTINGS), buffer_text(&settings), 0600, postgres, err));
    return files_write(up_reach(at, POOLER_USERS), buffer_text(&users), 0600, postgres, err);
}

static enum status place_store(const struct on_node *at, struct error *err)
{
    struct arena *arena = at->up->arena;
    const char *address = up_node(at)->address;
    const struct placed files[] = {
        {arena_printf(arena, "pki/%s.crt", address), NODE_STORE "/server.crt", 0644, false},
        {arena_printf(arena, "pki/%s.key", address), NODE_STORE "/server.key", 0600, false},
    };
    const struct archive_bucket bucket = lab_store_bucket(arena, at->up->spec, &at->up->passwords);
    const char *const folders[] = {NODE_STORE, NODE_STORE "/buckets",
                                   arena_printf(arena, NODE_STORE "/buckets/%s", bucket.bucket)};
    OWNED_BUFFER struct buffer environment = BUFFER(UP_TEXT_MAX);

    for (size_t i = 0; i < 3; i++)
        TRY(files_folder(up_reach(at, folders[i]), 0700, FILES_ROOT, err));
    TRY(place(at, files, countof(files), FILES_ROOT, err));
    lab_store_environment(&at->up->passwords, &environment);
    return files_write(up_reach(at, STORE_ENVIRONMENT), buffer_text(&environment), 0600, FILES_ROOT,
                       err);
}

static enum status place_archive(const struct on_node *at, struct file_owner postgres,
                                 struct error *err)
{
    const struct lab_spec *spec = at->up->spec;
    const struct archive_bucket bucket =
        spec->archive.s3 ? lab_store_bucket(at->up->arena, spec, &at->up->passwords)
                         : (struct archive_bucket){0};
    const struct archive_site site = {.files = spec->archive.s3 ? NULL : NODE_ARCHIVE,
                                      .bucket = &bucket,
                                      .data = lab_data(at->up->arena, spec),
                                      .stanza = ARCHIVE_STANZA,
                                      .socket = "/run/postgresql",
                                      .user = USER_ADMIN,
                                      .port = (int) spec->port};
    OWNED_BUFFER struct buffer config = BUFFER(UP_TEXT_MAX);

    spec->archive.archiver->write_config(&site, &config);
    return files_write(up_reach(at, lab_archive_use(at->up->arena, spec).config),
                       buffer_text(&config), 0600, postgres, err);
}

static enum status place_haproxy(const struct on_node *at, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(UP_TEXT_MAX);

    lab_haproxy_config(at->up->spec, &text);
    return files_write(up_reach(at, HAPROXY_CONFIG), buffer_text(&text), 0644, FILES_ROOT, err);
}

static enum status place_etcd(const struct on_node *at, struct error *err)
{
    OWNED_BUFFER struct buffer text = BUFFER(UP_TEXT_MAX);

    lab_etcd_config(at->up->spec, up_node(at), &text);
    TRY(files_folder(up_reach(at, NODE_ETCD), 0700, FILES_ROOT, err));
    return files_write(up_reach(at, ETCD_CONFIG), buffer_text(&text), 0644, FILES_ROOT, err);
}

static enum status furnish_one(void *argument, struct error *err)
{
    const struct on_node *at = argument;
    struct file_owner postgres;

    TRY(files_owner("postgres", &postgres, err));
    TRY(place_common(at, postgres, err));
    if ((up_node(at)->roles & ROLE_DATABASE) != 0)
        TRY(place_postgres(at, postgres, err));
    if (lab_has_pooler(at->up->spec, up_node(at)))
        TRY(place_pooler(at, postgres, err));
    if (lab_has_store(at->up->spec, up_node(at)))
        TRY(place_store(at, err));
    if (at->up->spec->archive.archiver != NULL)
        TRY(place_archive(at, postgres, err));
    if ((up_node(at)->roles & ROLE_PROXY) != 0)
        TRY(place_haproxy(at, err));
    if ((up_node(at)->roles & ROLE_DCS) != 0)
        TRY(place_etcd(at, err));
    return up_sync(up_reach(at, NODE_SYSTEM), err);
}

enum status up_furnish(struct up *up, struct error *err)
{
    return up_on_nodes(up, ALL_BUT_POWER, "writing files to", furnish_one, err);
}

enum status up_start_agents(struct up *up, struct error *err)
{
    for (size_t i = 0; i < up->spec->node_count; i++)
        TRY(supervisor_ask(
            up->spec->name,
            json_pack("{s:s, s:s}", "request", "agent", "node", up->spec->nodes[i].name), UP_ASK_MS,
            NULL, err));
    return STATUS_OK;
}
